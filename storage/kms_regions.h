/* The rules for multi-Region KMS keys ("Multi-Region keys" in replication/PROTOCOL.md).
 *
 * Related keys share their versions, rotations, rotation settings and Key.multi_region. Two copies
 * of this shared state can be merged in any order, any number of times, with the same result. A
 * merge never drops a version, so a restored region cannot take material away from another one.
 *
 * Functions that change a key need a copy in the site's arena (kms_site_read, kms_site_copy). The
 * caller stores the copy with KEY_PUT. Any thread may call these functions. */
#ifndef STORAGE_KMS_REGIONS_H
#define STORAGE_KMS_REGIONS_H

#include "base/arena.h"
#include "base/world.h"
#include "crypto/keyring.h"
#include "model/levels.h"
#include "storage/view.h"

#include <string.h>

#define KMS_MULTI_REGION_PREFIX "mrk-"
enum { KMS_MULTI_REGION_DIGITS = 32 };

/* The region and the account whose key is changed. All members are borrowed. */
struct kms_site {
    const char *region;
    const char *account;
    const struct view *view;
    struct keyring *keyring;
    const struct world *world;
    struct arena *arena;
    int64_t now_ms;
    bool is_early;      /* the region's clock does not confirm `now_ms`, so no rotation is due */
    int64_t exposed_ms; /* see kms_is_exposed */
    struct err *err;
};

/* --- Reading --- */

static inline bool kms_id_is_multi_region(const char *key_id) {
    const size_t len = strlen(KMS_MULTI_REGION_PREFIX);

    return strncmp(key_id, KMS_MULTI_REGION_PREFIX, len) == 0 &&
           strspn(key_id + len, "0123456789abcdef") == KMS_MULTI_REGION_DIGITS &&
           key_id[len + KMS_MULTI_REGION_DIGITS] == '\0';
}

/* Checks the shared state of a multi-Region key, which may come from another region. */
bool kms_shared_is_valid(const Redoubt__Key *key);
/* Equal shared states have equal digests. */
uint64_t kms_shared_digest(const Redoubt__Key *key);

/* Returns false for a replica key and for a single-Region key. `region` is the key's region. */
static inline bool kms_is_primary(const Redoubt__Key *key, const char *region) {
    return key->multi_region != NULL && strcmp(key->multi_region->primary, region) == 0;
}

/* Returns the entry of `region`, which may be marked as deleted, or NULL. */
Redoubt__KeyRegion *kms_region_find(const Redoubt__Key *key, const char *region);
/* Returns true if the region has a related key, and no administrator has removed it as a peer.
 * `entry` may be NULL. */
bool kms_region_counts(const struct view *view, const Redoubt__KeyRegion *entry);
/* Returns true for a replica key that is Creating, unless its primary key is known to be gone. */
bool kms_awaits_primary(const struct kms_site *site, const Redoubt__Key *key);
/* Returns a version that no region encrypts with yet, because its rotation is not complete. */
const Redoubt__KeyVersion *kms_pending_version(const Redoubt__Key *key);
/* Returns true if kms_regions_advance would change the key. */
bool kms_regions_have_work(const struct kms_site *site, const Redoubt__Key *key);

/* --- Changing --- */

/* Returns NULL if memory runs out. */
Redoubt__Key *kms_site_copy(const struct kms_site *site, const Redoubt__Key *key);
/* Sets *ret to NULL if the account has no multi-Region key with this id, or if a group owns it. */
MUSTCHECK enum errc kms_site_read(const struct kms_site *site, const char *key_id,
                                  Redoubt__Key **ret);
/* Returns an enabled key without versions and regions, or NULL if memory runs out. */
Redoubt__Key *kms_regions_empty_key(const struct kms_site *site, const char *key_id);
/* Creates a primary key. `by` is the caller's ARN, and is borrowed by the key. */
MUSTCHECK enum errc kms_regions_create(const struct kms_site *site, const char *by,
                                       Redoubt__Key **ret);
/* Adds this region to the key's regions, in a new generation. */
MUSTCHECK enum errc kms_regions_join(const struct kms_site *site, Redoubt__Key *key,
                                     const char *by);
/* Makes this region the primary. */
void kms_regions_take_over(const struct kms_site *site, Redoubt__Key *key, const char *by);
/* Must follow each change of the rotation settings, so that the change wins every merge. */
void kms_regions_note_change(const struct kms_site *site, Redoubt__Key *key, const char *by);
/* Adds a pending version. `by` is NULL for a rotation that is due. ERR_KMS_LIMIT_EXCEEDED. */
MUSTCHECK enum errc kms_regions_begin_rotation(const struct kms_site *site, Redoubt__Key *key,
                                               const char *by);
/* Chooses between PendingDeletion and PendingReplicaDeletion, if the key is in one of them. */
void kms_regions_settle(const struct kms_site *site, Redoubt__Key *key);
/* Settles the key. At the primary, it also completes a rotation whose version every region has
 * confirmed, or else begins a rotation that is due. */
MUSTCHECK enum errc kms_regions_advance(const struct kms_site *site, Redoubt__Key *key);

/* Adds a version of another region, wrapped under this region's root key. Returns ERR_MALFORMED if
 * the material does not match the version's fingerprint. */
MUSTCHECK enum errc kms_regions_add_version(const struct kms_site *site, Redoubt__Key *key,
                                            const Redoubt__KeyVersion *theirs,
                                            const uint8_t material[KEYRING_KEY]);
/* Merges the valid shared state of the region `from`, except for versions, and for the rotations to
 * versions that `key` lacks. The key borrows from `theirs`. Returns ERR_MALFORMED if the regions
 * have different material under one number. */
MUSTCHECK enum errc kms_regions_merge(const struct kms_site *site, Redoubt__Key *key,
                                      const char *from, const Redoubt__Key *theirs);

#endif
