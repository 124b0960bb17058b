#include "backup/recovery.h"

#include "base/bytes.h"
#include "base/crashpoint.h"

#include <semaphore.h>
#include <stdio.h>
#include <string.h>

/* FORMAT.md describes the layout of the objects in keys/. */
enum {
    SEALED_VERSION = 1,
    SEALED_HEAD = 8,
    SEALED_MIN = 256, /* the ciphertext size of a 2048-bit RSA key */
    SEALED_NAME = 2 * KEYRING_ROOT_ID + 2 * RECOVERY_KEY_ID + 2
};
static const uint8_t sealed_magic[4] = {'R', 'D', 'B', 'K'};

static void sealed_name(const uint8_t root[KEYRING_ROOT_ID], const struct recovery_key *key,
                        char out[SEALED_NAME]) {
    uint8_t id[RECOVERY_KEY_ID];

    recovery_key_id(key, id);
    hex_encode(root, KEYRING_ROOT_ID, out);
    out[2 * KEYRING_ROOT_ID] = '-';
    hex_encode(id, sizeof(id), out + 2 * KEYRING_ROOT_ID + 1);
}

/* --- writing --- */

static void on_sealed(struct root_ask *ask) {
    CHECK(sem_post(ask->arg) == 0);
}

static enum errc ask_manager(struct root_key_manager *manager, struct root_ask *ask,
                             struct err *err) {
    sem_t done;
    enum errc code;

    CHECK(sem_init(&done, 0, 0) == 0);
    ask->done_cb = on_sealed;
    ask->arg = &done;
    code = root_key_manager_ask(manager, ask);
    if (code == OK) {
        while (sem_wait(&done) != 0) {
        }
        code = ask->code;
    }
    CHECK(sem_destroy(&done) == 0);
    if (code == OK && ask->status.n_roots == 0) {
        code = ERR_SEALED;
    }
    return code == OK ? OK
                      : err_set(err, code, "cannot encrypt the root keys with the recovery key: %s",
                                errc_sentence(code));
}

static enum errc put_key(struct recovery *recovery, const char *name, const struct buf *key,
                         struct err *err) {
    struct recovery_written *written = &recovery->written;
    char object[sizeof(written->keys[0].object)];
    struct buf content;
    enum errc code;

    (void)snprintf(object, sizeof(object), KEYS_FOLDER "%s", name);
    buf_init(&content, SEALED_HEAD + RECOVERY_SEALED_MAX);
    buf_append(&content, sealed_magic, sizeof(sealed_magic));
    buf_append_le32(&content, SEALED_VERSION);
    buf_append(&content, key->data, key->len);
    code = content.failed ? err_default(err, ERR_NO_MEMORY)
                          : repository_put_sealed(recovery->repository, object, &content, err);
    if (code == OK) {
        memcpy(written->keys[written->n].object, object, strlen(object) + 1);
        digest_sha256(content.data, content.len, written->keys[written->n++].digest);
    }
    buf_fini(&content);
    return code;
}

static bool is_in_target(struct repository *repository, const char *name) {
    char object[TARGET_NAME];
    struct buf content;
    struct err ignored;
    enum errc code;

    (void)snprintf(object, sizeof(object), KEYS_FOLDER "%s", name);
    buf_init(&content, SEALED_HEAD + RECOVERY_SEALED_MAX);
    code = repository_get_sealed(repository, object, &content, &ignored);
    buf_fini(&content);
    return code == OK;
}

static bool is_renewal_due(const struct recovery *recovery) {
    return recovery->renew_ms != 0 &&
           world_mono_ms(repository_world(recovery->repository)) >= recovery->renew_ms;
}

/* Writes the sealed root keys that the target lacks. Keys that are already in the target may be
 * damaged, which only the private recovery key could reveal, so they are overwritten too. The
 * overwriting is deferred to a call at least LIMIT_TARGET_REWRITE_MS later, because another node
 * may have just written the same object. */
static enum errc keep_all(struct recovery *recovery, const struct recovery_key *key,
                          struct err *err) {
    struct root_ask ask = {.kind = ROOT_RECOVERY, .recovery_key = key};
    const bool may_replace = is_renewal_due(recovery);
    bool has_found = false;
    char name[SEALED_NAME];
    enum errc code = ask_manager(recovery->manager, &ask, err);

    recovery->written.n = 0;
    for (size_t i = 0; code == OK && i < ask.status.n_roots; i++) {
        sealed_name(ask.status.ids[i], key, name);
        if (!may_replace && is_in_target(recovery->repository, name)) {
            has_found = true;
            continue;
        }
        code = put_key(recovery, name, &ask.sealed[i], err);
        CRASHPOINT(BACKUP_KEY_SENT);
    }
    if (code == OK) {
        const uint64_t now_ms = world_mono_ms(repository_world(recovery->repository));
        recovery->renew_ms = has_found ? now_ms + LIMIT_TARGET_REWRITE_MS : 0;
        recovery->n_kept = ask.status.n_roots;
        memcpy(recovery->kept, ask.status.ids, sizeof(recovery->kept));
    }
    for (size_t i = 0; i < KEYRING_ROOTS; i++) {
        buf_fini(&ask.sealed[i]);
    }
    return code;
}

static bool has_kept(const struct recovery *recovery, const uint8_t id[KEYRING_ROOT_ID]) {
    for (size_t i = 0; i < recovery->n_kept; i++) {
        if (memcmp(recovery->kept[i], id, KEYRING_ROOT_ID) == 0) {
            return true;
        }
    }
    return false;
}

bool recovery_is_kept(const struct recovery *recovery, struct keyring *keyring) {
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID];
    size_t in_force;
    const size_t n = keyring_roots(keyring, ids, &in_force);
    bool is_kept = n > 0;

    for (size_t i = 0; i < n; i++) {
        is_kept = is_kept && has_kept(recovery, ids[i]);
    }
    return is_kept;
}

enum errc recovery_keep(struct recovery *recovery, struct err *err) {
    struct recovery_key *key = NULL;
    enum errc code;

    if (recovery->key_path == NULL || recovery->key_path[0] == '\0') {
        return OK;
    }
    if (recovery_is_kept(recovery, recovery->keyring) && !is_renewal_due(recovery)) {
        return OK;
    }
    code = recovery_key_open(recovery->key_path, false, &key, err);
    if (code == OK) {
        code = keep_all(recovery, key, err);
    }
    recovery_key_free(key);
    return code;
}

/* --- checking --- */

bool recovery_is_key_name(const char *name) {
    return strlen(name) == SEALED_NAME - 1 && name[2 * KEYRING_ROOT_ID] == '-';
}

bool recovery_looks_intact(const struct recovery_written *written, const char *object,
                           const struct buf *content, uint64_t size) {
    uint8_t digest[DIGEST_SIZE];

    if (content->len < SEALED_HEAD + SEALED_MIN ||
        memcmp(content->data, sealed_magic, sizeof(sealed_magic)) != 0 ||
        get_le32(content->data + 4) != SEALED_VERSION) {
        return false;
    }
    for (size_t i = 0; written != NULL && i < written->n; i++) {
        if (strcmp(written->keys[i].object, object) == 0) {
            digest_sha256(content->data, content->len, digest);
            return digest_equal(digest, written->keys[i].digest, sizeof(digest));
        }
    }
    return size == 0 || content->len == size;
}

/* --- reading --- */

struct search {
    const char *ending; /* the name suffix that identifies the recovery key */
    size_t n, others;
    char names[RECOVERED_MAX][SEALED_NAME];
};

static bool keep_name(void *arg, const char *name) {
    struct search *search = arg;

    if (!recovery_is_key_name(name)) {
        return true;
    }
    if (strcmp(name + 2 * KEYRING_ROOT_ID, search->ending) != 0) {
        search->others++;
        return true;
    }
    memcpy(search->names[search->n++], name, SEALED_NAME);
    return search->n < RECOVERED_MAX;
}

static enum errc read_key(struct repository *repository, const char *name,
                          const struct recovery_key *key, struct recovered *ret, struct err *err) {
    uint8_t *root = ret->roots[ret->n].key, *id = ret->roots[ret->n].id;
    char object[TARGET_NAME], text[2 * KEYRING_ROOT_ID + 1];
    struct buf content;
    enum errc code;

    (void)snprintf(object, sizeof(object), KEYS_FOLDER "%s", name);
    buf_init(&content, SEALED_HEAD + RECOVERY_SEALED_MAX);
    code = repository_get_sealed(repository, object, &content, err);
    if (code == OK) {
        code =
            content.len < SEALED_HEAD || memcmp(content.data, sealed_magic, 4) != 0 ? ERR_CORRUPT
            : get_le32(content.data + 4) != SEALED_VERSION
                ? ERR_LEVEL
                : recovery_key_unseal(key, repository_region(repository),
                                      content.data + SEALED_HEAD, content.len - SEALED_HEAD, root);
        if (code == OK) {
            keyring_root_id(root, id);
            hex_encode(id, KEYRING_ROOT_ID, text);
            code = strncmp(text, name, strlen(text)) == 0 ? OK : ERR_CORRUPT;
        }
        ret->n += code == OK ? 1 : 0;
        if (code != OK) {
            (void)err_set(err, ERR_CORRUPT,
                          "%s in the target is damaged, or was written by a newer release", object);
        }
    }
    buf_fini(&content);
    return code;
}

enum errc recovery_read(struct repository *repository, const struct recovery_key *key,
                        struct recovered *ret, struct err *err) {
    static const uint8_t none[KEYRING_ROOT_ID];
    char name[SEALED_NAME];
    struct search search = {.ending = name + 2 * KEYRING_ROOT_ID};
    enum errc code, last = OK;

    sealed_name(none, key, name);
    code = repository_list(repository, KEYS_FOLDER, keep_name, &search, err);
    ret->n = 0;
    for (size_t i = 0; code == OK && i < search.n; i++) {
        /* A damaged key must not prevent reading the other keys. */
        const enum errc one = read_key(repository, search.names[i], key, ret, err);
        last = one != OK ? one : last;
    }
    if (code == OK && ret->n == 0 && last != OK) {
        code = last;
    } else if (code == OK && ret->n == 0) {
        code = err_set(err, ERR_RESOURCE_NOT_FOUND,
                       search.others > 0
                           ? "wrong recovery key: the root keys of region %s in the target "
                             "are sealed to another recovery key"
                           : "the target holds no root keys of region %s, because [backup] "
                             "recovery_key was not set when the backups were taken",
                       repository_region(repository));
    }
    return code;
}
