/* What the commands on one secret share: finding it, the refusals of its state, its versions and
 * their labels. Works on records in memory; nothing is written here but by version_prune. Raft
 * thread. */
#ifndef STATE_COMMANDS_SECRET_OPS_H
#define STATE_COMMANDS_SECRET_OPS_H

#include "model/levels.h"
#include "model/stages.h"
#include "state/commands/command.pb-c.h"
#include "storage/txn.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* The secret that a (valid) ref means: its name, and its suffix where the ref has one. Owned by
 * the caller; NULL when there is none. */
Redoubt__Secret *secret_find(struct txn *txn, const Redoubt__SecretRef *ref);
/* The same for a change: NULL with the refusal in `result` when it is missing, a replica, or
 * scheduled for deletion. */
Redoubt__Secret *secret_find_own(struct txn *txn, const Redoubt__SecretRef *ref,
                                 Redoubt__Result *result);
/* Besides, for a change of what a copy of another account's secret takes from there: it is none. */
Redoubt__Secret *secret_find_writable(struct txn *txn, const Redoubt__SecretRef *ref,
                                      Redoubt__Result *result);
void refuse_replica(Redoubt__Result *result);
void refuse_scheduled(Redoubt__Result *result);
/* The account has as many secrets as it may, and one more is refused. */
bool secret_quota_refuses(struct txn *txn, const char *account, const Redoubt__Quotas *message,
                          Redoubt__Result *result);
/* `arn` is built from the region of this state. */
void refuse_token_in_use(Redoubt__Result *result, const char *region, const char *account,
                         const Redoubt__Secret *secret, const char *token);

/* NULL for the default key in any spelling of the API, else `kms_key_id`. */
const char *kms_key_or_default(const char *kms_key_id);

/* Borrowed from the secret; NULL when there is none. */
Redoubt__Version *version_find(const Redoubt__Secret *secret, const char *id);
/* A new, empty version behind the others. Borrowed from the secret. */
Redoubt__Version *version_add(Redoubt__Secret *secret, const char *id, int64_t now_ms);
/* The version has a value, and it is this one. */
bool version_holds(const Redoubt__Version *version, const Redoubt__NewValue *value);
/* The version has a value, and this is its digest. */
bool version_has_digest(const Redoubt__Version *version, const ProtobufCBinaryData *digest);
/* The version says that these keys open its value; NULL: none do. */
void version_set_keys(Redoubt__Version *version, const Redoubt__Sealed *sealed);
/* Replaces Version.former_key by a copy of `key`, which may be NULL. */
void version_set_former_key(Redoubt__Version *version, const Redoubt__RegionalName *key);
/* The version's value is this one from now on. */
void version_set_value(Redoubt__Version *version, const Redoubt__NewValue *value,
                       uint64_t revision);
bool secret_has_value(const Redoubt__Secret *secret);
/* How many versions versions_prune would drop at this time. Pure. */
size_t versions_prunable(const Redoubt__Secret *secret, int64_t now_ms, size_t kept);
/* The one that carries the label. Borrowed from the secret; NULL: none does. */
const Redoubt__Version *version_labelled(const Redoubt__Secret *secret, const char *label);
bool version_carries(const Redoubt__Version *version, const char *label);
/* Drop versions without labels that are older than a day, oldest first, while there are more than
 * `kept`; their values go from the state. False (nothing done) when more than LIMIT_VERSIONS would
 * remain. */
MUSTCHECK bool versions_prune(struct txn *txn, const char *account, Redoubt__Secret *secret,
                              int64_t now_ms, size_t kept);

/* The version goes with its labels and its value; nothing happens if there is none. */
void version_drop(struct txn *txn, const char *account, Redoubt__Secret *secret, const char *id);

/* The labels of all versions as one table, borrowing from the secret, and back again: after
 * labels_store the table's texts are gone. */
void labels_load(const Redoubt__Secret *secret, struct stages *ret);
void labels_store(Redoubt__Secret *secret, const struct stages *stages);

/* Returns true if a version of `secret`, which may be NULL, has the value of `version`. */
static inline bool kept_value_is_in(const Redoubt__Version *version,
                                    const Redoubt__Secret *secret) {
    for (size_t i = 0; secret != NULL && i < secret->n_versions; i++) {
        if (version_has_digest(secret->versions[i], &version->digest)) {
            return true;
        }
    }
    return false;
}

/* The restore of a conflict gives its new version a UUID of version 8, which RFC 9562 leaves to
 * private uses. Every member can thus tell that version from one that a client has written. */
enum { UUID_LEN = 36, UUID_VERSION_AT = 14, UUID_VERSION_RESTORED = '8' };

static inline bool version_is_restored(const Redoubt__Version *version) {
    return strlen(version->id) == UUID_LEN &&
           version->id[UUID_VERSION_AT] == UUID_VERSION_RESTORED &&
           version->id[UUID_VERSION_AT - 1] == '-';
}

#endif
