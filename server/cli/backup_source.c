#include "server/cli/backup_source.h"

#include "base/bytes.h"
#include "base/iso_time.h"
#include "base/locked.h"
#include "base/ticker.h"
#include "base/world.h"
#include "crypto/root_key/root_source.h"
#include "net/proxy.h"
#include "server/cli/typed.h"
#include "server/command/progress.h"
#include "server/config/stored_settings.h"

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

static enum errc fetch_roots(const char *place, const char *passphrase, struct recovered *ret,
                             struct err *err) {
    struct root_keys *keys = locked_new(sizeof(*keys));
    struct root_source source;
    enum errc code;

    if (keys == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    root_source_read(place, passphrase, &source);
    code = root_source_is_typed(&source) ? take_typed(&source, keys, err)
                                         : root_source_fetch(&source, NULL, keys, err);
    for (size_t i = 0; code == OK && i < keys->n && ret->n < ARRAY_LEN(ret->roots); i++) {
        memcpy(ret->roots[ret->n].key, keys->keys[i], KEYRING_KEY);
        keyring_root_id(keys->keys[i], ret->roots[ret->n++].id);
    }
    locked_free(keys, sizeof(*keys));
    return code;
}

static enum errc recover_roots(struct backup_source *source, struct err *err) {
    struct recovery_key *key = NULL;
    enum errc code = recovery_key_open(source->recovery_key, true, &key, err);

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

/* Loads source->roots[first] and [second] into the keyring. `first` becomes the active key. */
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

/* Loads the root key `id` into the keyring. Keys are loaded on demand because a keyring holds only
 * two, while the backups may be encrypted under many different root keys. */
static bool need_root(void *arg, const uint8_t id[KEYRING_ROOT_ID]) {
    struct backup_source *source = arg;
    const size_t at = find_root(source->roots, id);

    source->lacks_root = source->lacks_root || at == source->roots->n;
    return at < source->roots->n && hold(source, at, at) == OK;
}

static struct target_options target_of(const struct backup_source *source) {
    return (struct target_options){
        .place = source->from != NULL ? source->from : source->config->backup_target,
        .credentials = source->config->backup_credentials,
        .is_keys_only = source->request != NULL ? source->request->is_keys_only
                                                : stored_settings_name_credentials(source->config),
        .must_exist = true};
}

enum errc backup_source_open(struct backup_source *source, struct err *err) {
    const struct config *config = source->config;

    source->region = source->region != NULL ? source->region : config->region;
    struct repository_options repository = {.target = target_of(source),
                                            .region = source->region,
                                            .world = world_system(),
                                            .need_root = source->request == NULL ? need_root : NULL,
                                            .need_root_arg = source};
    struct err why;
    enum errc code;

    proxy_fall_back_to_settings(config->outbound_proxy, config->outbound_no_proxy);
    repository.keyring = source->keyring = keyring_new_sealed(source->region, world_system());
    source->roots = locked_new(sizeof(*source->roots));
    if (source->keyring == NULL || source->roots == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (repository.target.place[0] == '\0') {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "the location of the backups is unknown. Use --from TARGET, or set [backup] target");
    }
    code = repository_open(&repository, &source->repository, err);
    if (source->request != NULL) {
        keyring_import(source->keyring, &source->request->keys);
        return code;
    }
    if (code == OK && source->recovery_key != NULL) {
        code = recover_roots(source, err);
    } else if (code == OK &&
               fetch_roots(config->root_key, config->passphrase, source->roots, &why) != OK) {
        code = err_set(err, why.code, "%s. If the root key is lost, use --recovery-key FILE",
                       why.message);
    }
    if (code == OK && source->former_key != NULL) {
        code = fetch_roots(source->former_key, "", source->roots, err);
    }
    if (code == OK) {
        code = hold(source, 0, source->roots->n - 1);
        code = code == OK ? OK : err_default(err, code);
    }
    return code;
}

/* --- advice after a failure --- */

enum { LOOKED_AT = 32 }; /* the most folders to inspect; a bucket may have many unrelated ones */

struct folders {
    char names[LOOKED_AT][TARGET_NAME];
    size_t n;
};

static bool keep_folder(void *arg, const char *name) {
    struct folders *folders = arg;

    if (strchr(name, '/') != NULL) {
        (void)snprintf(folders->names[folders->n++], TARGET_NAME, "%s", name);
    }
    return folders->n < LOOKED_AT;
}

static bool note_backup(void *arg, const char *name) {
    uint64_t number;

    *(bool *)arg = numbered_name_read(name, &number, NULL);
    return !*(bool *)arg;
}

/* `folder` must either be empty or end with '/'. */
static bool has_backups(struct target *target, const char *folder) {
    char name[TARGET_NAME + sizeof(BACKUPS_FOLDER)];
    struct err ignored;
    bool is_there = false;

    (void)snprintf(name, sizeof(name), "%s" BACKUPS_FOLDER, folder);
    return target_list(target, name, note_backup, &is_there, &ignored) == OK && is_there;
}

static void list_regions(struct target *target, char *out, size_t room) {
    struct folders folders = {.n = 0};
    struct err ignored;
    size_t len = 0;

    out[0] = '\0';
    if (target_list(target, "", keep_folder, &folders, &ignored) != OK) {
        return;
    }
    for (size_t i = 0; i < folders.n && len < room; i++) {
        const char *name = folders.names[i];
        if (has_backups(target, name)) {
            len += (size_t)snprintf(out + len, room - len, "%s%.*s", len > 0 ? ", " : "",
                                    (int)strlen(name) - 1, name);
        }
    }
}

static bool is_empty(const struct backup_source *source) {
    struct name_list list = {.n = 0};
    struct err ignored;
    const bool is_known = source->repository != NULL &&
                          name_list_read(source->repository, BACKUPS_FOLDER, &list, &ignored) == OK;
    const size_t n = list.n;

    name_list_free(&list);
    return is_known && n == 0;
}

/* Adds advice to `err` when the target has no backups of this region. The usual causes are a path
 * that is one level too deep, or the wrong region in the configuration. */
static void advise_target(const struct backup_source *source, struct err *err) {
    const struct target_options options = target_of(source);
    const struct err why = *err;
    struct target *target = NULL;
    struct err ignored;
    char regions[512];

    if (target_open(&options, &target, &ignored) != OK) {
        return;
    }
    list_regions(target, regions, sizeof(regions));
    if (has_backups(target, "")) {
        (void)err_set(err, why.code,
                      "%s. The target is a region's own folder: use its parent folder instead",
                      why.message);
    } else if (regions[0] != '\0') {
        (void)err_set(err, why.code, "%s. The target has backups of %s: check %s", why.message,
                      regions, source->region == source->config->region ? "[node] region" : "--of");
    }
    target_close(target);
}

enum errc backup_source_close(struct backup_source *source, enum errc code, struct err *err) {
    if (code == ERR_CRYPTO && source->lacks_root) {
        const struct err why = *err;
        code = err_set(
            err, code, "%s. %s", why.message,
            source->recovery_key == NULL && source->region != source->config->region
                ? "Name that region's root key with --root-key FILE, or use --recovery-key FILE"
            : source->recovery_key == NULL
                ? "Provide that root key in [keys] root_key, or use --recovery-key "
                  "FILE. For a former key's file, use --root-key FILE"
                : "This recovery key does not decrypt that root key. Leave out "
                  "--recovery-key, and provide the key in [keys] root_key");
    } else if (code == ERR_RESOURCE_NOT_FOUND && is_empty(source)) {
        advise_target(source, err);
    }
    repository_close(source->repository);
    keyring_free(source->keyring);
    locked_free(source->roots, sizeof(*source->roots));
    return code;
}

/* --- the state at a point in time --- */

enum { CLOCK_SKEW_MS = 60 * 1000, PROGRESS_MS = 250 };

int64_t backup_time(const struct cli *cli) {
    return arg_given(cli, "at") ? arg_number(cli, "at") : REBUILD_LATEST;
}

enum errc backup_check_time(struct cli *cli, struct err *err) {
    const int64_t now_ms = world_wall_ms(world_system());
    char at[ISO_TIME], now[ISO_TIME];

    if (arg_number(cli, "at") <= now_ms + CLOCK_SKEW_MS) {
        return OK;
    }
    iso_time(arg_number(cli, "at"), at);
    iso_time(now_ms, now);
    return cli_usage(cli, err,
                     "--at is in the future: it means %s, and the time now is %s. A time is in UTC "
                     "unless it has a zone, as in \"2026-12-23 14:05 +02:00\"",
                     at, now);
}

/* Runs on the ticker's thread. The main thread prints nothing during a rebuild. */
static uint64_t show_progress(void *arg) {
    const struct rebuild_progress *progress = arg;
    const int64_t moment_ms = atomic_load(&progress->moment_ms);
    char moment[ISO_TIME], unit[ISO_TIME + 32] = "rows";

    if (moment_ms > 0) {
        iso_time(moment_ms, moment);
        (void)snprintf(unit, sizeof(unit), "rows, log at %s", moment);
    }
    progress_show(unit, atomic_load(&progress->rows),
                  moment_ms > 0 ? 0 : atomic_load(&progress->all_rows));
    return PROGRESS_MS;
}

enum errc backup_source_rebuild(struct backup_source *source, struct rebuild_options options,
                                struct rebuilt *ret, struct detour *ret_detour, struct err *err) {
    struct rebuild_progress progress = {.rows = 0};
    struct ticker ticker = {.is_there = false};
    enum errc code;

    options.repository = source->repository;
    options.region = source->region;
    options.progress = &progress;
    ticker_start(&ticker, "progress", PROGRESS_MS, show_progress, &progress);
    code = state_rebuild_around(&options, ret, ret_detour, err);
    ticker_join(&ticker);
    progress_clear();
    return code;
}

/* --- root keys of a state --- */

static enum errc no_root(struct backup_source *source, const uint8_t id[KEYRING_ROOT_ID],
                         struct err *err) {
    char text[2 * KEYRING_ROOT_ID + 1];

    source->lacks_root = true;
    hex_encode(id, KEYRING_ROOT_ID, text);
    return err_set(err, ERR_CRYPTO, "the restored state needs root key %s, which is not available",
                   text);
}

enum errc backup_source_roots(struct backup_source *source, struct engine *engine,
                              struct root_keys *ret, uint64_t *ret_lost, struct err *err) {
    const struct root_key_manager_options look = {.region = source->region,
                                                  .keyring = source->keyring,
                                                  .engine = engine,
                                                  .world = world_system()};
    struct root_key_status status = {.lost = 0};
    uint64_t least = UINT64_MAX;
    size_t first, best;

    root_key_look(&look, &status);
    if (!status.is_named) { /* a new region has one root key, whose id is not recorded yet */
        size_t in_force;
        (void)keyring_roots(source->keyring, status.ids, &in_force);
        memcpy(status.in_force, status.ids[in_force], KEYRING_ROOT_ID);
    }
    first = best = find_root(source->roots, status.in_force);
    if (first == source->roots->n) {
        return no_root(source, status.in_force, err);
    }
    for (size_t i = 0; least > 0 && i < source->roots->n; i++) {
        /* Try the active key alone, then with each other key. A second key is needed if the backup
         * was taken during a root key rotation. */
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
                                  : backup_source_roots(source, engine, keys, &lost, err);

    locked_free(keys, sizeof(*keys));
    return code;
}
