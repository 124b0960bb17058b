/* The keys of the state family: hand-encoded, order-preserving, for ever (FORMAT.md).
 *
 * A builder returns false when a part does not fit its limit: nothing of that name can be stored.
 * Pure, any thread. */
#ifndef STORAGE_KEYS_H
#define STORAGE_KEYS_H

#include "base/check.h"
#include "base/limits.h"
#include "storage/engine/key.h"
#include "storage/view.h"
#include "storage/view_names.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The key of a space that has one, and what all keys of any other begin with. */
void key_begin(struct key *out, enum key_space space);
/* Appends 1 to `max` bytes of text. Returns false for any other length. */
MUSTCHECK bool key_add_text(struct key *key, const char *text, size_t max);
MUSTCHECK bool key_secret(struct key *out, const char *account, const char *name);
MUSTCHECK bool key_gaps(struct key *out, const char *account, const char *name);
MUSTCHECK bool key_copying(struct key *out, bool has_failed, const char *account, const char *name);
MUSTCHECK bool key_order(struct key *out, const char *account, uint64_t created_seq);
MUSTCHECK bool key_value(struct key *out, const char *account, const char *name,
                         const char *version_id);
MUSTCHECK bool key_link(struct key *out, const char *account, const char *name, const char *region);
MUSTCHECK bool key_tombstone(struct key *out, const char *account, const char *name,
                             const char *suffix);
MUSTCHECK bool key_kms(struct key *out, const char *account, const char *key_id);
MUSTCHECK bool key_alias(struct key *out, const char *account, const char *alias);
MUSTCHECK bool key_outbox(struct key *out, const char *region, Redoubt__OutboxKind kind,
                          const char *account, const char *name, const char *suffix);
MUSTCHECK bool key_peer(struct key *out, const char *region);
MUSTCHECK bool key_watermark(struct key *out, const char *region);
MUSTCHECK bool key_contact(struct key *out, const char *region);
MUSTCHECK bool key_directory_entry(struct key *out, const char *name);
void key_directory_change(struct key *out, bool is_deleted, uint64_t revision);

/* What all keys of one kind and owner begin with. */
MUSTCHECK bool key_kms_prefix(struct key *out, const char *account);
MUSTCHECK bool key_alias_prefix(struct key *out, const char *account);
MUSTCHECK bool key_order_prefix(struct key *out, const char *account);
MUSTCHECK bool key_value_prefix(struct key *out, const char *account, const char *name);
MUSTCHECK bool key_link_prefix(struct key *out, const char *account, const char *name);
MUSTCHECK bool key_outbox_prefix(struct key *out, const char *region);
MUSTCHECK bool key_outbox_kind_prefix(struct key *out, const char *region,
                                      Redoubt__OutboxKind kind);
MUSTCHECK bool key_outbox_name_prefix(struct key *out, const char *region, Redoubt__OutboxKind kind,
                                      const char *account, const char *name);
void key_copying_prefix(struct key *out, bool has_failed);
void key_directory_changes(struct key *out, bool is_deleted);
/* The first key behind all that begin with `prefix`. */
void key_prefix_end(struct key *out, const struct key *prefix);
/* The first key behind all of this region's outbox. */
MUSTCHECK bool key_outbox_behind_region(struct key *out, const char *region);

/* The kinds in the order in which a region's entries are read: delete notices first, and last what
 * is not sent. */
enum { KEY_OUTBOX_KINDS = 5 };
extern const Redoubt__OutboxKind key_outbox_order[KEY_OUTBOX_KINDS];
/* The order in which to look for the one entry that a secret has: the likeliest first. */
extern const Redoubt__OutboxKind key_outbox_likely[KEY_OUTBOX_KINDS];

/* The other way. False for bytes that none of the builders makes. `region` has room for
 * LIMIT_REGION_NAME + 1 bytes. */
MUSTCHECK bool key_parse_outbox(const uint8_t *data, size_t len, char *region,
                                struct outbox_key *ret);
MUSTCHECK bool key_parse_secret(const uint8_t *data, size_t len, struct name_place *ret);
MUSTCHECK bool key_parse_copying(const uint8_t *data, size_t len, struct name_place *ret);
MUSTCHECK bool key_parse_link(const uint8_t *data, size_t len, char *region,
                              struct name_place *ret);
MUSTCHECK bool key_parse_directory_change(const uint8_t *data, size_t len, uint64_t *ret_revision);

#endif
