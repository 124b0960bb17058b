#include "storage/kms_regions.h"

#include "base/bytes.h"
#include "model/secret_id.h"
#include "storage/groups/groups.h"
#include "storage/kms.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

#include <string.h>

enum { ID_BYTES = KMS_MULTI_REGION_DIGITS / 2, DAYS_MAX = 100000, FIRST_VERSION = 1 };

static const int64_t DAY_MS = 24LL * 60 * 60 * 1000;
static const int64_t TIME_MAX_MS = 253402300799999; /* the end of the year 9999 */

static char *lend(const char *text) {
    return (char *)(uintptr_t)text;
}

/* --- Reading --- */

static bool is_time(int64_t ms) {
    return ms >= 0 && ms <= TIME_MAX_MS;
}

static bool is_caller(const char *arn) {
    return arn == NULL || strlen(arn) <= LIMIT_SECRET_ID;
}

static bool is_region(const char *name) {
    return name != NULL && region_name_is_valid(name);
}

static Redoubt__KeyRotation *rotation_to(const Redoubt__Key *key, uint32_t number) {
    for (size_t i = 0; i < key->n_rotations; i++) {
        if (key->rotations[i]->version == number) {
            return key->rotations[i];
        }
    }
    return NULL;
}

static bool versions_are_valid(const Redoubt__Key *key) {
    bool is_valid = key->n_versions > 0 && key->n_versions <= LIMIT_KEY_VERSIONS &&
                    key->n_rotations < key->n_versions && key->versions[0]->number == FIRST_VERSION;

    for (size_t i = 0; is_valid && i < key->n_versions; i++) {
        const Redoubt__KeyVersion *version = key->versions[i];
        is_valid = vault_key_version(key, version->number) == version &&
                   version->fingerprint.len == KEYRING_TAG && is_time(version->started_ms);
    }
    for (size_t i = 0; is_valid && i < key->n_rotations; i++) {
        const Redoubt__KeyRotation *rotation = key->rotations[i];
        is_valid = rotation->version != FIRST_VERSION && is_time(rotation->rotated_ms) &&
                   rotation_to(key, rotation->version) == rotation &&
                   vault_key_version(key, rotation->version) != NULL;
    }
    return is_valid;
}

bool kms_shared_is_valid(const Redoubt__Key *key) {
    const Redoubt__MultiRegion *shared = key->multi_region;
    bool is_valid = shared != NULL && key->id != NULL && kms_id_is_multi_region(key->id) &&
                    is_region(shared->primary) && is_caller(shared->moved_by) &&
                    is_caller(shared->changed_by) && is_time(shared->changed_ms) &&
                    shared->n_regions <= LIMIT_KEY_REGIONS && is_time(key->next_rotation_ms) &&
                    key->rotation_days >= (key->has_next_rotation_ms ? 1 : 0) &&
                    key->rotation_days <= DAYS_MAX && key->pending_window_days >= 0 &&
                    key->pending_window_days <= DAYS_MAX;

    for (size_t i = 0; is_valid && i < shared->n_regions; i++) {
        const Redoubt__KeyRegion *entry = shared->regions[i];
        is_valid = is_region(entry->name) && is_caller(entry->added_by) &&
                   (i == 0 || strcmp(shared->regions[i - 1]->name, entry->name) < 0);
    }
    return is_valid && kms_region_find(key, shared->primary) != NULL && versions_are_valid(key);
}

static uint64_t mix(uint64_t hash, uint64_t number) {
    uint8_t bytes[sizeof(number)];

    put_le64(bytes, number);
    return fnv1a(hash, bytes, sizeof(bytes));
}

/* Each region keeps the versions in the order of their arrival, so their order must not count. */
uint64_t kms_shared_digest(const Redoubt__Key *key) {
    const Redoubt__MultiRegion *shared = key->multi_region;
    uint64_t hash = 0;

    for (size_t i = 0; i < key->n_versions; i++) {
        hash += mix(get_le64(key->versions[i]->fingerprint.data), key->versions[i]->number);
    }
    for (size_t i = 0; i < key->n_rotations; i++) {
        hash = mix(mix(hash, key->rotations[i]->version), (uint64_t)key->rotations[i]->rotated_ms);
    }
    for (size_t i = 0; i < shared->n_regions; i++) {
        const Redoubt__KeyRegion *entry = shared->regions[i];
        hash = fnv1a(hash, entry->name, strlen(entry->name) + 1);
        hash = mix(mix(hash, entry->generation), entry->is_deleted ? 1 : 0);
    }
    hash = mix(fnv1a(hash, shared->primary, strlen(shared->primary) + 1), shared->epoch);
    hash = mix(mix(hash, (uint64_t)shared->changed_ms), (uint64_t)key->rotation_days);
    return mix(hash, key->has_next_rotation_ms ? (uint64_t)key->next_rotation_ms : 0);
}

Redoubt__KeyRegion *kms_region_find(const Redoubt__Key *key, const char *region) {
    for (size_t i = 0; i < key->multi_region->n_regions; i++) {
        if (strcmp(key->multi_region->regions[i]->name, region) == 0) {
            return key->multi_region->regions[i];
        }
    }
    return NULL;
}

/* A region that is only missing from the configuration still counts, and so does a region whose
 * record cannot be read. A mistake then delays rotations and deletions, and loses nothing. */
bool kms_region_counts(const struct view *view, const Redoubt__KeyRegion *entry) {
    Redoubt__Peer *peer = NULL;

    if (entry == NULL || entry->is_deleted) {
        return false;
    }
    const bool is_removed =
        view_peer(view, entry->name, &peer) == OK && peer != NULL && peer->removed;

    redoubt__peer__free_unpacked(peer, NULL);
    return !is_removed;
}

bool kms_awaits_primary(const struct kms_site *site, const Redoubt__Key *key) {
    return key->state == REDOUBT__KEY_STATE__KEY_CREATING &&
           kms_region_counts(site->view, kms_region_find(key, key->multi_region->primary));
}

const Redoubt__KeyVersion *kms_pending_version(const Redoubt__Key *key) {
    for (size_t i = 1; key_is_exchanged(key) && i < key->n_versions; i++) {
        if (rotation_to(key, key->versions[i]->number) == NULL) {
            return key->versions[i];
        }
    }
    return kms_awaited_version(key);
}

/* Counts the other regions that have the key. With `unconfirmed`, it counts only the regions that
 * are not known to have this region's shared state. */
static size_t count_others(const struct kms_site *site, const Redoubt__Key *key, bool unconfirmed) {
    const uint64_t state = kms_shared_digest(key);
    size_t n = 0;

    for (size_t i = 0; i < key->multi_region->n_regions; i++) {
        const Redoubt__KeyRegion *entry = key->multi_region->regions[i];
        if (strcmp(entry->name, site->region) != 0 && (!unconfirmed || entry->confirmed != state) &&
            kms_region_counts(site->view, entry)) {
            n++;
        }
    }
    return n;
}

static Redoubt__KeyState settled_state(const struct kms_site *site, const Redoubt__Key *key) {
    if (!kms_is_scheduled(key)) {
        return key->state;
    }
    return kms_is_primary(key, site->region) && key->n_related + count_others(site, key, false) > 0
               ? REDOUBT__KEY_STATE__KEY_PENDING_REPLICA_DELETION
               : REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
}

static bool can_complete(const struct kms_site *site, const Redoubt__Key *key) {
    return kms_is_primary(key, site->region) && kms_pending_version(key) != NULL &&
           count_others(site, key, true) == 0;
}

static bool is_due(const struct kms_site *site, const Redoubt__Key *key) {
    return kms_is_primary(key, site->region) && !site->is_early &&
           (kms_is_exposed(key, site->exposed_ms, site->now_ms) ||
            (key->state == REDOUBT__KEY_STATE__KEY_ENABLED && key->has_next_rotation_ms &&
             key->next_rotation_ms <= site->now_ms)) &&
           key->n_versions < LIMIT_KEY_VERSIONS && kms_pending_version(key) == NULL;
}

bool kms_regions_have_work(const struct kms_site *site, const Redoubt__Key *key) {
    return settled_state(site, key) != key->state || can_complete(site, key) || is_due(site, key);
}

/* --- Copies in the arena --- */

static enum errc no_memory(const struct kms_site *site) {
    return err_default(site->err, ERR_NO_MEMORY);
}

static void *arena_take(void *arena, size_t size) {
    return arena_alloc(arena, size);
}

static void arena_leave(void *arena, void *at) {
}

Redoubt__Key *kms_site_copy(const struct kms_site *site, const Redoubt__Key *key) {
    ProtobufCAllocator allocator = {
        .alloc = arena_take, .free = arena_leave, .allocator_data = site->arena};
    uint8_t *packed = arena_alloc(site->arena, redoubt__key__get_packed_size(key) + 1);

    return packed != NULL
               ? redoubt__key__unpack(&allocator, redoubt__key__pack(key, packed), packed)
               : NULL;
}

enum errc kms_site_read(const struct kms_site *site, const char *key_id, Redoubt__Key **ret) {
    Redoubt__Key *key = NULL;
    const enum errc code = view_key(site->view, site->account, key_id, &key);
    const bool exists = key != NULL && key_is_exchanged(key);

    *ret = exists ? kms_site_copy(site, key) : NULL;
    redoubt__key__free_unpacked(key, NULL);
    if (code != OK) {
        return err_default(site->err, code);
    }
    return exists && *ret == NULL ? no_memory(site) : OK;
}

/* Returns a copy of an array of `n` pointers with room for one more, or NULL. */
static void *grown(const struct kms_site *site, const void *items, size_t n) {
    void *copy = arena_alloc(site->arena, (n + 1) * sizeof(void *));

    if (copy != NULL && n > 0) {
        memcpy(copy, items, n * sizeof(void *));
    }
    return copy;
}

/* --- Versions and rotations --- */

/* Appends a version with the number and the origin of `like`, and computes its fingerprint. */
static enum errc append_version(const struct kms_site *site, Redoubt__Key *key,
                                const Redoubt__KeyVersion *like,
                                const uint8_t material[KEYRING_KEY]) {
    struct stored_version {
        Redoubt__KeyVersion record;
        uint8_t wrapped[KEYRING_KEY + KEYRING_OVERHEAD];
        uint8_t root[KEYRING_ROOT_ID];
        uint8_t fingerprint[KEYRING_TAG];
    } *new = arena_alloc(site->arena, sizeof(*new));
    Redoubt__KeyVersion **versions = grown(site, key->versions, key->n_versions);
    struct buf wrapped;

    if (key->n_versions >= LIMIT_KEY_VERSIONS) {
        return err_set(site->err, ERR_KMS_LIMIT_EXCEEDED, "A key can't have more than %d versions.",
                       LIMIT_KEY_VERSIONS);
    }
    if (new == NULL || versions == NULL) {
        return no_memory(site);
    }
    Redoubt__KeyVersion *version = &new->record;

    redoubt__key_version__init(version);
    FIELD_SET(version, number, like->number);
    FIELD_SET(version, started_ms, like->started_ms);
    FIELD_SET(version, on_demand, like->on_demand);
    FIELD_SET(version, wrapped, ((ProtobufCBinaryData){sizeof(new->wrapped), new->wrapped}));
    FIELD_SET(version, root, ((ProtobufCBinaryData){sizeof(new->root), new->root}));
    FIELD_SET(version, fingerprint, ((ProtobufCBinaryData){KEYRING_TAG, new->fingerprint}));
    const struct keyring_binding binding = kms_binding(site->account, key, version);

    buf_init(&wrapped, sizeof(new->wrapped));
    enum errc code = keyring_wrap_key(site->keyring, &binding, material, &wrapped, new->root);

    if (code == OK) {
        memcpy(new->wrapped, wrapped.data, sizeof(new->wrapped));
        code = keyring_key_tag(site->keyring, &binding, "fingerprint", new->fingerprint);
    }
    buf_fini(&wrapped);
    if (code != OK) {
        return err_default(site->err, code);
    }
    versions[key->n_versions++] = version;
    key->versions = versions;
    return OK;
}

static enum errc check_same(const struct kms_site *site, const Redoubt__Key *key,
                            const Redoubt__KeyVersion *theirs) {
    const Redoubt__KeyVersion *ours = vault_key_version(key, theirs->number);

    if (ours == NULL ||
        memcmp(ours->fingerprint.data, theirs->fingerprint.data, KEYRING_TAG) == 0) {
        return OK;
    }
    return err_set(site->err, ERR_MALFORMED,
                   "The regions have different material for version %u of the key %s.",
                   theirs->number, key->id);
}

enum errc kms_regions_add_version(const struct kms_site *site, Redoubt__Key *key,
                                  const Redoubt__KeyVersion *theirs,
                                  const uint8_t material[KEYRING_KEY]) {
    const enum errc code = append_version(site, key, theirs, material);

    return code == OK ? check_same(site, key, theirs) : code;
}

/* The numbers after the first are random. A counter would give a number a second time after the
 * primary's region was restored from a backup. */
static enum errc add_new_version(const struct kms_site *site, Redoubt__Key *key, bool on_demand) {
    Redoubt__KeyVersion like = {
        .number = FIRST_VERSION, .started_ms = site->now_ms, .on_demand = on_demand};
    uint8_t material[KEYRING_KEY];

    while (vault_key_version(key, like.number) != NULL) {
        world_random(site->world, &like.number, sizeof(like.number));
    }
    world_random(site->world, material, sizeof(material));
    const enum errc code = append_version(site, key, &like, material);

    wipe(material, sizeof(material));
    return code;
}

static bool is_before(const Redoubt__KeyRotation *a, const Redoubt__KeyRotation *b) {
    return a->rotated_ms != b->rotated_ms ? a->rotated_ms < b->rotated_ms : a->version < b->version;
}

/* Keeps the rotations in the order of time. If two primaries have completed the same rotation, the
 * earlier time counts. */
static enum errc put_rotation(const struct kms_site *site, Redoubt__Key *key,
                              const Redoubt__KeyVersion *version, int64_t rotated_ms) {
    Redoubt__KeyRotation *rotation = rotation_to(key, version->number);

    if (rotation == NULL) {
        Redoubt__KeyRotation **rotations = grown(site, key->rotations, key->n_rotations);
        rotation = arena_alloc(site->arena, sizeof(*rotation));
        if (rotations == NULL || rotation == NULL) {
            return no_memory(site);
        }
        redoubt__key_rotation__init(rotation);
        FIELD_SET(rotation, version, version->number);
        FIELD_SET(rotation, on_demand, version->on_demand);
        rotations[key->n_rotations++] = rotation;
        key->rotations = rotations;
    } else if (rotation->rotated_ms <= rotated_ms) {
        return OK;
    }
    FIELD_SET(rotation, rotated_ms, rotated_ms);
    for (size_t i = key->n_rotations - 1; i > 0; i--) {
        if (key->rotations[i] == rotation && is_before(rotation, key->rotations[i - 1])) {
            key->rotations[i] = key->rotations[i - 1];
            key->rotations[i - 1] = rotation;
        }
    }
    return OK;
}

static int64_t later_than(const struct kms_site *site, int64_t ms) {
    return site->now_ms > ms ? site->now_ms : ms + 1;
}

void kms_regions_note_change(const struct kms_site *site, Redoubt__Key *key, const char *by) {
    FIELD_SET(key->multi_region, changed_ms, later_than(site, key->multi_region->changed_ms));
    key->multi_region->changed_by = lend(by);
}

enum errc kms_regions_begin_rotation(const struct kms_site *site, Redoubt__Key *key,
                                     const char *by) {
    if (by == NULL && key->has_next_rotation_ms) {
        key->next_rotation_ms = site->now_ms + key->rotation_days * DAY_MS;
    }
    kms_regions_note_change(site, key, by);
    return add_new_version(site, key, by != NULL);
}

void kms_regions_settle(const struct kms_site *site, Redoubt__Key *key) {
    const Redoubt__KeyState state = settled_state(site, key);

    if (state != key->state) {
        key->state = state;
        key->has_deletion_ms = state == REDOUBT__KEY_STATE__KEY_PENDING_DELETION;
        key->deletion_ms = site->now_ms + key->pending_window_days * DAY_MS;
    }
}

enum errc kms_regions_advance(const struct kms_site *site, Redoubt__Key *key) {
    kms_regions_settle(site, key);
    if (can_complete(site, key)) {
        const int64_t last_ms =
            key->n_rotations > 0 ? key->rotations[key->n_rotations - 1]->rotated_ms : 0;
        return put_rotation(site, key, kms_pending_version(key), later_than(site, last_ms));
    }
    return is_due(site, key) ? kms_regions_begin_rotation(site, key, NULL) : OK;
}

/* --- Regions --- */

/* Finds the entry of a region, or inserts one of generation 0. */
static enum errc need_region(const struct kms_site *site, Redoubt__Key *key, const char *name,
                             Redoubt__KeyRegion **ret) {
    Redoubt__MultiRegion *shared = key->multi_region;

    *ret = kms_region_find(key, name);
    if (*ret != NULL) {
        return OK;
    }
    if (shared->n_regions == LIMIT_KEY_REGIONS) {
        (void)err_set(site->err, ERR_KMS_LIMIT_EXCEEDED,
                      "A key can't be replicated to more than %d regions, including former ones.",
                      LIMIT_KEY_REGIONS - 1);
        return ERR_KMS_LIMIT_EXCEEDED;
    }
    Redoubt__KeyRegion **regions = grown(site, shared->regions, shared->n_regions);
    size_t at = shared->n_regions;

    *ret = arena_alloc(site->arena, sizeof(**ret));
    if (regions == NULL || *ret == NULL) {
        (void)no_memory(site);
        return ERR_NO_MEMORY;
    }
    redoubt__key_region__init(*ret);
    (*ret)->name = lend(name);
    for (; at > 0 && strcmp(regions[at - 1]->name, name) > 0; at--) {
        regions[at] = regions[at - 1];
    }
    regions[at] = *ret;
    shared->regions = regions;
    shared->n_regions++;
    return OK;
}

enum errc kms_regions_join(const struct kms_site *site, Redoubt__Key *key, const char *by) {
    Redoubt__KeyRegion *entry = NULL;
    const enum errc code = need_region(site, key, site->region, &entry);

    if (code == OK) {
        FIELD_SET(entry, generation, entry->generation + 1);
        FIELD_SET(entry, is_deleted, false);
        entry->added_by = lend(by);
    }
    return code;
}

void kms_regions_take_over(const struct kms_site *site, Redoubt__Key *key, const char *by) {
    key->multi_region->primary = lend(site->region);
    key->multi_region->moved_by = lend(by);
    FIELD_SET(key->multi_region, epoch, key->multi_region->epoch + 1);
}

Redoubt__Key *kms_regions_empty_key(const struct kms_site *site, const char *key_id) {
    Redoubt__Key *key = arena_alloc(site->arena, sizeof(*key));
    Redoubt__MultiRegion *shared = arena_alloc(site->arena, sizeof(*shared));

    if (key == NULL || shared == NULL || key_id == NULL) {
        return NULL;
    }
    redoubt__key__init(key);
    redoubt__multi_region__init(shared);
    key->id = lend(key_id);
    key->multi_region = shared;
    shared->primary = lend(site->region); /* at epoch 0, which every merge replaces */
    FIELD_SET(key, state, REDOUBT__KEY_STATE__KEY_ENABLED);
    FIELD_SET(key, created_ms, site->now_ms);
    FIELD_SET(key, is_customers, true);
    return key;
}

enum errc kms_regions_create(const struct kms_site *site, const char *by, Redoubt__Key **ret) {
    uint8_t bytes[ID_BYTES];
    char digits[2 * ID_BYTES + 1];

    world_random(site->world, bytes, sizeof(bytes));
    hex_encode(bytes, sizeof(bytes), digits);
    *ret = kms_regions_empty_key(site,
                                 arena_printf(site->arena, KMS_MULTI_REGION_PREFIX "%s", digits));
    if (*ret == NULL) {
        return no_memory(site);
    }
    kms_regions_take_over(site, *ret, by);
    const enum errc code = kms_regions_join(site, *ret, by);

    return code == OK ? add_new_version(site, *ret, false) : code;
}

/* --- Merging --- */

static void merge_primary(Redoubt__MultiRegion *ours, const Redoubt__MultiRegion *theirs) {
    if (theirs->epoch != ours->epoch ? theirs->epoch > ours->epoch
                                     : strcmp(theirs->primary, ours->primary) < 0) {
        FIELD_SET(ours, epoch, theirs->epoch);
        ours->primary = theirs->primary;
        ours->moved_by = theirs->moved_by;
    }
}

/* Two primaries can change the settings in the same millisecond, so their values break a tie. */
static bool has_newer_settings(const Redoubt__Key *a, const Redoubt__Key *b) {
    const int64_t a_next_ms = a->has_next_rotation_ms ? a->next_rotation_ms : 0;
    const int64_t b_next_ms = b->has_next_rotation_ms ? b->next_rotation_ms : 0;

    if (a->multi_region->changed_ms != b->multi_region->changed_ms) {
        return a->multi_region->changed_ms > b->multi_region->changed_ms;
    }
    return a_next_ms != b_next_ms ? a_next_ms > b_next_ms : a->rotation_days > b->rotation_days;
}

static void merge_settings(Redoubt__Key *key, const Redoubt__Key *theirs) {
    if (has_newer_settings(theirs, key)) {
        FIELD_SET(key->multi_region, changed_ms, theirs->multi_region->changed_ms);
        key->multi_region->changed_by = theirs->multi_region->changed_by;
        key->has_rotation_days = theirs->has_rotation_days;
        key->rotation_days = theirs->rotation_days;
        key->has_next_rotation_ms = theirs->has_next_rotation_ms;
        key->next_rotation_ms = theirs->next_rotation_ms;
    }
}

static enum errc merge_region(const struct kms_site *site, Redoubt__Key *key,
                              const Redoubt__KeyRegion *theirs) {
    Redoubt__KeyRegion *ours = NULL;
    const enum errc code = need_region(site, key, theirs->name, &ours);

    if (code == OK && (theirs->generation > ours->generation ||
                       (theirs->generation == ours->generation && theirs->is_deleted))) {
        FIELD_SET(ours, generation, theirs->generation);
        FIELD_SET(ours, is_deleted, theirs->is_deleted);
        ours->added_by = theirs->added_by;
    }
    return code;
}

/* A new replica key becomes usable when the primary lists it, because the primary then waits for
 * it in every rotation. */
static bool is_listed(const struct kms_site *site, const Redoubt__Key *key, const char *from,
                      const Redoubt__Key *theirs) {
    const Redoubt__KeyRegion *entry = kms_region_find(theirs, site->region);
    bool ret = kms_is_primary(key, from) && entry != NULL &&
               entry->generation == kms_region_find(key, site->region)->generation;

    for (size_t i = 0; ret && i < theirs->n_rotations; i++) {
        ret = rotation_to(key, theirs->rotations[i]->version) != NULL;
    }
    return ret;
}

enum errc kms_regions_merge(const struct kms_site *site, Redoubt__Key *key, const char *from,
                            const Redoubt__Key *theirs) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < theirs->n_versions; i++) {
        code = check_same(site, key, theirs->versions[i]);
    }
    for (size_t i = 0; code == OK && i < theirs->n_rotations; i++) {
        const Redoubt__KeyVersion *version = vault_key_version(key, theirs->rotations[i]->version);
        if (version != NULL) {
            code = put_rotation(site, key, version, theirs->rotations[i]->rotated_ms);
        }
    }
    for (size_t i = 0; code == OK && i < theirs->multi_region->n_regions; i++) {
        code = merge_region(site, key, theirs->multi_region->regions[i]);
    }
    const Redoubt__KeyRegion *own = kms_region_find(key, site->region);
    Redoubt__KeyRegion *sender = kms_region_find(key, from);

    /* This region has the key although others list it as deleted, for example after a restore. */
    if (code == OK && own != NULL && own->is_deleted) {
        code = kms_regions_join(site, key, own->added_by);
    }
    if (code != OK) {
        return code;
    }
    merge_primary(key->multi_region, theirs->multi_region);
    merge_settings(key, theirs);
    if (sender != NULL) {
        FIELD_SET(sender, confirmed, kms_shared_digest(theirs));
    }
    if (key->state == REDOUBT__KEY_STATE__KEY_CREATING && is_listed(site, key, from, theirs)) {
        key->state = REDOUBT__KEY_STATE__KEY_ENABLED;
    }
    kms_regions_settle(site, key);
    return OK;
}
