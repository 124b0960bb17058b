/* The "mark" is the tag that identifies a secret in AWS as a Redoubt replica. It holds the
 * primary's identity, the revision, and a fingerprint of the replica's content. Comparing that
 * fingerprint with the content detects changes by others, without any state in this region.
 * The functions have no side effects. */
#ifndef TRANSFER_REGION_REPLICA_MARK_H
#define TRANSFER_REGION_REPLICA_MARK_H

#include "base/limits.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REPLICA_TAG "redoubt:replica-of"

enum { REPLICA_FINGERPRINT = 16, REPLICA_KEY = 8, REPLICA_MARK = 256 };

struct replica_mark {
    char region[LIMIT_REGION_NAME + 1]; /* the primary's region */
    char account[LIMIT_ACCOUNT + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1];
    uint64_t generation, revision; /* the link's generation, the replica's revision */
    /* The hexadecimal fingerprint is empty during a change, and after an interrupted change. */
    char fingerprint[REPLICA_FINGERPRINT + 1];
    /* A hexadecimal hash of the KMS key that Redoubt last set on the replica; "" if unknown. */
    char key[REPLICA_KEY + 1];
    int64_t epoch_ms; /* Link.epoch_ms of a failover group's secret; otherwise 0 */
};

/* Returns false if the secret has no mark, or the mark is malformed. */
bool replica_mark_read(const Redoubt__Secret *secret, struct replica_mark *ret);
void replica_mark_write(const struct replica_mark *mark, char out[REPLICA_MARK]);

/* Hashes a KMS key id, ARN or alias without resolving it. NULL means the default key. */
void replica_key(const char *kms_key_id, char out[REPLICA_KEY + 1]);
/* Hashes the labels with their version ids, the description, and all tags except the mark. */
void replica_fingerprint(const Redoubt__Secret *secret, char out[REPLICA_FINGERPRINT + 1]);
/* Returns a short hash of one attribute of a secret, such as a tag. `kind` is its type. */
uint32_t replica_fact(char kind, const char *name, const char *value);

#endif
