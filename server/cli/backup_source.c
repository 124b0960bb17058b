#include "server/cli/backup_source.h"

#include "base/bytes.h"
#include "base/iso_time.h"
#include "base/locked.h"
#include "base/print.h"
#include "base/world.h"
#include "crypto/root_key/root_source.h"
#include "net/proxy.h"
#include "server/cli/time_option.h"
#include "server/cli/typed.h"

#include <string.h>

/* --- root keys --- */

static enum errc take_typed(const struct root_source *source, struct root_keys *ret,
                            struct err *err) {
    struct typed *typed = locked_new(sizeof(*typed));
    enum errc code = typed == NULL ? err_default(err, ERR_NO_MEMORY)
                                   : typed_read("Passphrase or root key", typed, err);

    if (code == OK) {
        const struct secret text = {.data = (uint8_t *)typed->text, .len = typed->len};
        code = root_source_take(source, &text, ret, err);
    }
    locked_free(typed, sizeof(*typed));
    return code;
}

static enum errc fetch_roots(const struct config *config, struct recovered *ret, struct err *err) {
    struct root_keys *keys = locked_new(sizeof(*keys));
    struct root_source source;
    enum errc code;

    if (keys == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    root_source_read(config->root_key, config->passphrase, &source);
    code = root_source_is_typed(&source) ? take_typed(&source, keys, err)
                                         : root_source_fetch(&source, NULL, keys, err);
    for (size_t i = 0; code == OK && i < keys->n; i++) {
        memcpy(ret->roots[ret->n].key, keys->keys[i], KEYRING_KEY);
        keyring_root_id(keys->keys[i], ret->roots[ret->n++].id);
    }
    locked_free(keys, sizeof(*keys));
    return code;
}

static enum errc recover_roots(struct backup_source *source, const char *path, struct err *err) {
    struct recovery_key *key = NULL;
    enum errc code = recovery_key_open(path, true, &key, err);

    if (code == OK) {
        code = recovery_read(source->repository, key, source->roots, err);
    }
    recovery_key_free(key);
    return code;
}

static size_t find_root(const struct recovered *roots, const uint8_t id[KEYRING_ROOT_ID]) {
    size_t i = 0;

    while (i < roots->n && memcmp(roots->roots[i].id, id, KEYRING_ROOT_ID) != 0) {
        i++;
    }
    return i;
}

/* The keyring gets the root keys of these places, the first as the one in force. */
static enum errc hold(const struct backup_source *source, size_t first, size_t second) {
    const struct recovered *roots = source->roots;
    struct root_keys keys = {.n = first == second ? 1 : 2};
    enum errc code;

    memcpy(keys.keys[0], roots->roots[first].key, KEYRING_KEY);
    memcpy(keys.keys[1], roots->roots[second].key, KEYRING_KEY);
    code = keyring_unseal(source->keyring, &keys, 0, NULL, 0);
    wipe(&keys, sizeof(keys));
    return code;
}

/* A keyring holds two root keys, and a target may have objects of many. */
static bool need_root(void *arg, const uint8_t id[KEYRING_ROOT_ID]) {
    struct backup_source *source = arg;
    const size_t at = find_root(source->roots, id);

    source->lacks_root = source->lacks_root || at == source->roots->n;
    return at < source->roots->n && hold(source, at, at) == OK;
}

enum errc backup_source_open(const struct backup_source_options *options, struct backup_source *ret,
                             struct err *err) {
    const struct config *config = options->config;
    const char *place = options->from != NULL ? options->from : config->backup_target;
    struct repository_options repository = {
        .target = {.place = place, .credentials = config->backup_credentials, .must_exist = true},
        .region = config->region,
        .world = world_system(),
        .need_root = need_root,
        .need_root_arg = ret};
    struct err why;
    enum errc code;

    proxy_fall_back_to_settings(config->outbound_proxy, config->outbound_no_proxy);
    *ret = (struct backup_source){.options = *options,
                                  .keyring = keyring_new_sealed(config->region, world_system()),
                                  .roots = locked_new(sizeof(*ret->roots))};
    if (ret->keyring == NULL || ret->roots == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (place[0] == '\0') {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "say where the backups are: --from TARGET, or [backup] target");
    }
    repository.keyring = ret->keyring;
    code = repository_open(&repository, &ret->repository, err);
    if (code == OK && options->recovery_key != NULL) {
        code = recover_roots(ret, options->recovery_key, err);
    } else if (code == OK && fetch_roots(config, ret->roots, &why) != OK) {
        code = err_set(err, why.code, "%s. A recovery key opens backups too: --recovery-key FILE",
                       why.message);
    }
    if (code == OK) {
        code = hold(ret, 0, ret->roots->n - 1);
        code = code == OK ? OK : err_default(err, code);
    }
    return code;
}

void backup_source_close(struct backup_source *source) {
    repository_close(source->repository);
    keyring_free(source->keyring);
    locked_free(source->roots, sizeof(*source->roots));
}

/* --- a moment --- */

enum { AHEAD_MS = 60 * 1000 }; /* another machine's clock */

bool backup_source_moment(const char *text, int64_t *ret_ms) {
    const int64_t now_ms = world_wall_ms(world_system());
    char moment[ISO_TIME], now[ISO_TIME];

    *ret_ms = REBUILD_LATEST;
    if (text == NULL) {
        return true;
    }
    if (!time_option_read(text, now_ms, ret_ms)) {
        print(stderr, "redoubt: --at must be " TIME_OPTION_FORMS "\n");
        return false;
    }
    if (*ret_ms > now_ms + AHEAD_MS) {
        iso_time(*ret_ms, moment);
        iso_time(now_ms, now);
        print(
            stderr,
            "redoubt: --at is in the future: %s, and it is %s. A time without a zone is UTC; with "
            "one it is \"2026-12-23 14:05 +02:00\"\n",
            moment, now);
        return false;
    }
    return true;
}

/* --- root keys of a state --- */

static enum errc no_root(struct backup_source *source, const uint8_t id[KEYRING_ROOT_ID],
                         struct err *err) {
    char text[2 * KEYRING_ROOT_ID + 1];

    source->lacks_root = true;
    hex_encode(id, KEYRING_ROOT_ID, text);
    return err_set(err, ERR_CRYPTO, "the region's root key was %s then, which is not here", text);
}

enum errc backup_source_roots(struct backup_source *source, const struct config *config,
                              struct engine *engine, struct root_keys *ret, uint64_t *ret_lost,
                              struct err *err) {
    const struct root_key_manager_options look = {.region = config->region,
                                                  .keyring = source->keyring,
                                                  .engine = engine,
                                                  .world = world_system()};
    struct root_key_status status = {.lost = 0};
    uint64_t least = UINT64_MAX;
    size_t first, best;

    root_key_look(&look, &status);
    if (!status.is_named) { /* a region that has only just begun has one */
        size_t in_force;
        (void)keyring_roots(source->keyring, status.ids, &in_force);
        memcpy(status.in_force, status.ids[in_force], KEYRING_ROOT_ID);
    }
    first = best = find_root(source->roots, status.in_force);
    if (first == source->roots->n) {
        return no_root(source, status.in_force, err);
    }
    for (size_t i = 0; least > 0 && i < source->roots->n; i++) {
        /* Alone first; while a region's root key is changed another one is needed beside it. */
        const size_t second = i == 0 ? first : i <= first ? i - 1 : i;
        struct root_key_status with = {.lost = 0};
        if (hold(source, first, second) != OK) {
            return err_default(err, ERR_NO_MEMORY);
        }
        root_key_look(&look, &with);
        if (with.lost < least) {
            least = with.lost;
            best = second;
        }
    }
    *ret_lost = least;
    ret->n = best == first ? 1 : 2;
    memcpy(ret->keys[0], source->roots->roots[first].key, KEYRING_KEY);
    memcpy(ret->keys[1], source->roots->roots[best].key, KEYRING_KEY);
    return hold(source, first, best) == OK ? OK : err_default(err, ERR_NO_MEMORY);
}

enum errc backup_source_hold_roots(void *arg, struct engine *engine, struct err *err) {
    struct backup_source *source = arg;
    struct root_keys *keys = locked_new(sizeof(*keys));
    uint64_t lost;
    enum errc code = keys == NULL ? err_default(err, ERR_NO_MEMORY)
                                  : backup_source_roots(source, source->options.config, engine,
                                                        keys, &lost, err);

    locked_free(keys, sizeof(*keys));
    return code;
}
