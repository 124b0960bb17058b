/* A secret in transit. Every import source produces this struct, and every destination consumes it.
 * Values are kept only in wiped memory; names, labels and dates are in ordinary memory. One
 * thread. */
#ifndef TRANSFER_MOVED_SECRET_H
#define TRANSFER_MOVED_SECRET_H

#include "base/check.h"
#include "base/limits.h"
#include "base/wipe.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { MOVED_NOTE = 512 };

struct moved_value {
    char version_id[LIMIT_TOKEN + 1];
    Redoubt__ValueKind kind;
    struct secret plain; /* owned */
};

struct moved_secret {
    char account[LIMIT_ACCOUNT + 1]; /* the owning account at the source, or "" if none */
    /* The source has only a name and a value, so an existing secret keeps its other attributes. */
    bool is_plain;
    bool restores_settings;     /* a restore must add the replicas too, as an import does */
    bool is_policy_unknown;     /* the source withheld the resource policy; `note` says why */
    bool is_behind;             /* a part was not found, perhaps because the source's reads lag */
    bool lacks_pending;         /* its AWSPENDING version has no value, and is left out */
    Redoubt__Secret *record;    /* owned; has no ARN suffix if the source has none */
    struct moved_value *values; /* owned */
    size_t n_values;
    char **regions; /* owned; the regions of its replicas */
    size_t n_regions;
    char problem[MOVED_NOTE]; /* why the secret cannot be moved; "" if it can */
    char note[MOVED_NOTE];    /* sentences for the operator */
};

/* Returns NULL if memory runs out. A name that is too long sets the secret's `problem`. */
struct moved_secret *moved_secret_new(const char *name);
/* Accepts NULL. */
void moved_secret_free(struct moved_secret *secret);

/* Generates a version id or a client request token. */
void moved_random_id(char out[LIMIT_TOKEN + 1]);

/* All pointers are borrowed. */
struct moved_version {
    const char *id; /* NULL generates a random id */
    const char *const *labels;
    size_t n_labels;
    int64_t created_ms; /* 0 if unknown */
    bool is_binary;
    const void *data; /* NULL adds the version without its value */
    size_t len;
};
/* These functions return false if memory runs out. Versions are added from the oldest to the
 * newest. */
MUSTCHECK bool moved_secret_add(struct moved_secret *secret, const struct moved_version *version);
/* Adds the secret's only version, as AWSCURRENT. An empty value sets `problem`. */
MUSTCHECK bool moved_secret_set_value(struct moved_secret *secret, bool is_binary, const void *data,
                                      size_t len);
MUSTCHECK bool moved_secret_describe(struct moved_secret *secret, const char *description);
MUSTCHECK bool moved_secret_tag(struct moved_secret *secret, const char *key, const char *value);
MUSTCHECK bool moved_secret_add_region(struct moved_secret *secret, const char *region);
/* Sets `problem`, unless the secret already has one. */
void moved_secret_refuse(struct moved_secret *secret, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Appends a sentence to `note`, if it fits. */
void moved_secret_note(struct moved_secret *secret, const char *fmt, ...) PRINTF_LIKE(2, 3);

#endif
