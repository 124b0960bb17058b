#include "backup/repository.h"

#include "backup/target/carriers.h"
#include "base/bytes.h"
#include "crypto/gcm.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* FORMAT.md describes the layout of an object. */
enum { OBJECT_VERSION = 1, OBJECT_HEAD = 8 + KEYRING_ROOT_ID };
static const uint8_t object_magic[4] = {'R', 'D', 'B', 'O'};

struct repository {
    struct target *target;
    struct carriers *carriers;
    struct keyring *keyring;
    const struct world *world;
    bool (*need_root)(void *arg, const uint8_t id[KEYRING_ROOT_ID]);
    void *need_root_arg;
    uint64_t received; /* bytes */
    char region[LIMIT_REGION_NAME + 1];
};

enum errc repository_open(const struct repository_options *options, struct repository **ret,
                          struct err *err) {
    struct repository *repository = calloc(1, sizeof(*repository));
    enum errc code;

    if (repository == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    CHECK(strlen(options->region) < sizeof(repository->region));
    memcpy(repository->region, options->region, strlen(options->region) + 1);
    repository->keyring = options->keyring;
    repository->world = options->world;
    repository->need_root = options->need_root;
    repository->need_root_arg = options->need_root_arg;
    code = target_open(&options->target, &repository->target, err);
    if (code == OK) {
        repository->carriers = carriers_new(&options->target);
        code = repository->carriers != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    if (code != OK) {
        repository_close(repository);
        return code;
    }
    *ret = repository;
    return OK;
}

void repository_close(struct repository *repository) {
    if (repository != NULL) {
        carriers_free(repository->carriers);
        target_close(repository->target);
        free(repository);
    }
}

const struct world *repository_world(const struct repository *repository) {
    return repository->world;
}

const char *repository_region(const struct repository *repository) {
    return repository->region;
}

/* Each region has its own folder, so that regions can share a target. */
static void full_name(const struct repository *repository, const char *name,
                      char out[TARGET_NAME]) {
    CHECK(snprintf(out, TARGET_NAME, "%s/%s", repository->region, name) < TARGET_NAME);
}

static struct gcm_binding binding_of(const struct repository *repository, const char *name) {
    return (struct gcm_binding){"redoubt backup", {repository->region, name}, 2, OBJECT_VERSION};
}

static enum errc seal_object(struct repository *repository, const char *name,
                             const struct buf *plain, struct buf *ret, struct err *err) {
    const struct gcm_binding binding = binding_of(repository, name);
    uint8_t root[KEYRING_ROOT_ID], key[KEYRING_KEY];
    enum errc code = keyring_derived_key(repository->keyring, KEYRING_FOR_BACKUPS, NULL, root, key);

    buf_init(ret, OBJECT_HEAD + plain->len + GCM_OVERHEAD);
    if (code != OK) {
        return err_default(err, code);
    }
    buf_append(ret, object_magic, sizeof(object_magic));
    buf_append_le32(ret, OBJECT_VERSION);
    buf_append(ret, root, sizeof(root));
    code = gcm_seal(repository->world, key, &binding, plain->data, plain->len, ret);
    wipe(key, sizeof(key));
    return code == OK && !ret->failed ? OK : err_default(err, code != OK ? code : ERR_NO_MEMORY);
}

enum errc repository_put(struct repository *repository, const char *name, const struct buf *plain,
                         struct err *err) {
    struct buf object;
    enum errc code = seal_object(repository, name, plain, &object, err);

    if (code == OK) {
        code = repository_put_sealed(repository, name, &object, err);
    }
    buf_fini(&object);
    return code;
}

uint64_t repository_put_retries(const struct repository *repository) {
    return repository->target->put_retries;
}

enum errc repository_send(struct repository *repository, const char *name, const struct buf *plain,
                          struct err *err) {
    char full[TARGET_NAME];
    struct buf object;
    enum errc code = seal_object(repository, name, plain, &object, err);

    full_name(repository, name, full);
    if (code == OK) {
        code = carriers_send(repository->carriers, full, &object, err);
    }
    buf_fini(&object);
    return code;
}

enum errc repository_end_sending(struct repository *repository, struct err *err) {
    return carriers_end(repository->carriers, err);
}

static enum errc read_head(const struct buf *object, const char *name, uint8_t ret[KEYRING_ROOT_ID],
                           struct err *err) {
    if (object->len < OBJECT_HEAD + GCM_OVERHEAD ||
        memcmp(object->data, object_magic, sizeof(object_magic)) != 0) {
        return err_set(err, ERR_CORRUPT, "%s in the target is not a backup object", name);
    }
    if (get_le32(object->data + 4) != OBJECT_VERSION) {
        return err_set(err, ERR_LEVEL, "%s in the target was written by a newer release", name);
    }
    memcpy(ret, object->data + 8, KEYRING_ROOT_ID);
    return OK;
}

static enum errc find_key(struct repository *repository, const char *name,
                          const uint8_t root[KEYRING_ROOT_ID], uint8_t ret_key[KEYRING_KEY],
                          struct err *err) {
    char id[2 * KEYRING_ROOT_ID + 1];
    enum errc code =
        keyring_derived_key(repository->keyring, KEYRING_FOR_BACKUPS, root, NULL, ret_key);

    if (code == ERR_CRYPTO && repository->need_root != NULL &&
        repository->need_root(repository->need_root_arg, root)) {
        code = keyring_derived_key(repository->keyring, KEYRING_FOR_BACKUPS, root, NULL, ret_key);
    }
    if (code == OK) {
        return OK;
    }
    hex_encode(root, KEYRING_ROOT_ID, id);
    return err_set(err, code,
                   "%s in the target is encrypted with root key %s, which is not available", name,
                   id);
}

static enum errc decrypt(const struct repository *repository, const char *name,
                         const uint8_t key[KEYRING_KEY], const struct buf *object,
                         struct buf *ret) {
    const struct gcm_binding binding = binding_of(repository, name);
    const size_t len = object->len - OBJECT_HEAD - GCM_OVERHEAD;
    uint8_t *plain = buf_reserve(ret, len > 0 ? len : 1);
    const enum errc code = plain == NULL ? ERR_NO_MEMORY
                                         : gcm_open(key, &binding, object->data + OBJECT_HEAD,
                                                    object->len - OBJECT_HEAD, plain);

    ret->len += code == OK ? len : 0;
    return code;
}

/* The header is not authenticated. If the header names an unknown version or root key, but the
 * content decrypts with a key of this keyring, then the header is damaged. */
static bool has_damaged_head(struct repository *repository, const char *name,
                             const struct buf *object, struct buf *scratch) {
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID], key[KEYRING_KEY];
    size_t in_force;
    const size_t n = keyring_roots(repository->keyring, ids, &in_force);
    bool opens = false;

    for (size_t i = 0; i < n && !opens; i++) {
        opens = keyring_derived_key(repository->keyring, KEYRING_FOR_BACKUPS, ids[i], NULL, key) ==
                    OK &&
                decrypt(repository, name, key, object, scratch) == OK;
    }
    wipe(key, sizeof(key));
    buf_reset(scratch);
    return opens;
}

static enum errc open_object(struct repository *repository, const char *name,
                             const struct buf *object, struct buf *ret, struct err *err) {
    uint8_t root[KEYRING_ROOT_ID], key[KEYRING_KEY];
    enum errc code = read_head(object, name, root, err);

    if (code == OK) {
        code = find_key(repository, name, root, key, err);
    }
    if ((code == ERR_LEVEL || code == ERR_CRYPTO) &&
        has_damaged_head(repository, name, object, ret)) {
        return err_set(err, ERR_CORRUPT, "%s in the target has a damaged header", name);
    }
    if (code != OK) {
        return code;
    }
    code = decrypt(repository, name, key, object, ret);
    wipe(key, sizeof(key));
    if (code == ERR_CRYPTO) {
        return err_set(err, ERR_CORRUPT,
                       "%s in the target is damaged, or was replaced by another object", name);
    }
    return code == OK ? OK : err_default(err, code);
}

bool object_is_damaged(enum errc code) {
    return code == ERR_RESOURCE_NOT_FOUND || code == ERR_CORRUPT || code == ERR_CRYPTO;
}

bool object_is_unreadable(enum errc code) {
    return object_is_damaged(code) || code == ERR_LEVEL;
}

enum errc repository_get(struct repository *repository, const char *name, struct buf *ret,
                         struct err *err) {
    char full[TARGET_NAME];
    struct buf object;
    enum errc code;

    full_name(repository, name, full);
    buf_reset(ret);
    buf_init(&object, ret->cap + OBJECT_HEAD + GCM_OVERHEAD);
    if (!carriers_take(repository->carriers, full, &object, &code, err)) {
        code = target_get(repository->target, full, &object, err);
    }
    repository->received += object.len;
    if (code == OK) {
        code = open_object(repository, name, &object, ret, err);
    }
    buf_fini(&object);
    return code;
}

uint64_t repository_received(const struct repository *repository) {
    return repository->received;
}

void repository_expect(struct repository *repository, const char *name, size_t cap) {
    char full[TARGET_NAME];

    full_name(repository, name, full);
    carriers_expect(repository->carriers, full, cap + OBJECT_HEAD + GCM_OVERHEAD);
}

void repository_expect_nothing(struct repository *repository) {
    carriers_forget(repository->carriers);
}

enum errc repository_put_sealed(struct repository *repository, const char *name,
                                const struct buf *sealed, struct err *err) {
    char full[TARGET_NAME];

    full_name(repository, name, full);
    return target_put(repository->target, full, sealed->data, sealed->len, err);
}

enum errc repository_get_sealed(struct repository *repository, const char *name, struct buf *ret,
                                struct err *err) {
    char full[TARGET_NAME];

    full_name(repository, name, full);
    buf_reset(ret);
    return target_get(repository->target, full, ret, err);
}

enum errc repository_root(struct repository *repository, const char *name,
                          uint8_t ret[KEYRING_ROOT_ID], struct err *err) {
    struct buf object;
    enum errc code;

    buf_init(&object, LIMIT_BACKUP_OBJECT);
    code = repository_get_sealed(repository, name, &object, err);
    if (code == OK) {
        code = read_head(&object, name, ret, err);
    }
    buf_fini(&object);
    return code;
}

enum errc repository_follow_root(struct repository *repository, const char *name, struct err *err) {
    uint8_t root[KEYRING_ROOT_ID];
    const enum errc code = repository_root(repository, name, root, err);

    if (code == OK && (repository->need_root == NULL ||
                       !repository->need_root(repository->need_root_arg, root))) {
        return err_set(err, ERR_CRYPTO, "the root key of %s is not available", name);
    }
    return code;
}

bool repository_root_in_force(struct repository *repository, uint8_t ret[KEYRING_ROOT_ID]) {
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID];
    size_t in_force;
    const bool is_there = keyring_roots(repository->keyring, ids, &in_force) > 0;

    if (is_there) {
        memcpy(ret, ids[in_force], KEYRING_ROOT_ID);
    }
    return is_there;
}

bool repository_root_has_changed(struct repository *repository,
                                 const uint8_t before[KEYRING_ROOT_ID]) {
    uint8_t now[KEYRING_ROOT_ID];

    return repository_root_in_force(repository, now) && memcmp(now, before, sizeof(now)) != 0;
}

enum errc repository_is_current(struct repository *repository, const char *name, bool *ret,
                                struct err *err) {
    uint8_t root[KEYRING_ROOT_ID], in_force[KEYRING_ROOT_ID];
    enum errc code = repository_root(repository, name, root, err);

    *ret = code == OK && repository_root_in_force(repository, in_force) &&
           memcmp(in_force, root, KEYRING_ROOT_ID) == 0;
    return code;
}

enum errc repository_remove(struct repository *repository, const char *name, struct err *err) {
    char full[TARGET_NAME];

    full_name(repository, name, full);
    return target_remove(repository->target, full, err);
}

struct listing {
    size_t room; /* bytes left for a name in a buffer that also holds the folder's name */
    target_list_fn *each;
    void *arg;
};

/* Skips names that are too long for our buffers, since Redoubt cannot have written them. */
static bool pass_on(void *arg, const char *name) {
    const struct listing *listing = arg;

    return strlen(name) >= listing->room || listing->each(listing->arg, name);
}

enum errc repository_list(struct repository *repository, const char *folder, target_list_fn *each,
                          void *arg, struct err *err) {
    struct listing listing = {.each = each, .arg = arg};
    char full[TARGET_NAME];

    full_name(repository, folder, full);
    listing.room = sizeof(full) - strlen(full);
    return target_list(repository->target, full, pass_on, &listing, err);
}

void numbered_name(char out[NUMBERED_NAME], uint64_t number, int64_t at_ms,
                   const struct world *world) {
    uint32_t random = 0;

    world_random(world, &random, sizeof(random));
    (void)snprintf(out, NUMBERED_NAME, "%08" PRIx64 "-%012" PRIx64 "-%08" PRIx32, number,
                   (uint64_t)at_ms, random);
}

int64_t numbered_name_ms(const char *name) {
    uint64_t number;
    int64_t at_ms = 0;

    return numbered_name_read(name, &number, &at_ms) ? at_ms : 0;
}

bool numbered_name_read(const char *name, uint64_t *ret_number, int64_t *ret_at_ms) {
    static const char digits[] = "0123456789abcdef";
    static const size_t most[] = {16, 15, 8};
    uint64_t values[3];

    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        size_t len = strspn(name, digits);
        if (len == 0 || len > most[i] || (i < 2 && name[len] != '-')) {
            return false;
        }
        values[i] = strtoull(name, NULL, 16);
        name += len + (i < 2 ? 1 : 0);
    }
    *ret_number = values[0];
    if (ret_at_ms != NULL) {
        *ret_at_ms = (int64_t)values[1];
    }
    return name[0] == '\0' || strcmp(name, "/") == 0;
}
