#include "transfer/vault/vault_engine.h"

#include "transfer/raw_json.h"

#include <stdio.h>
#include <string.h>

enum { MOUNT_ANSWER = 64 * 1024, PATH = 2 * HTTP_PATH };

/* Parses `data`, Vault's description of the secrets engine that contains `path`. */
static enum errc take_engine(const struct raw_json *data, const char *path,
                             struct vault_engine *ret, const char **ret_rest, struct err *err) {
    struct raw_json mount, type, options, version;
    struct secret text = {.len = 0};
    size_t len;

    if (!raw_json_member(data, "path", &mount) || raw_json_kind(&mount) != RAW_STRING ||
        !raw_json_member(data, "type", &type)) {
        return err_set(err, ERR_UNAVAILABLE, "Vault's response does not describe the engine at %s",
                       path);
    }
    if (!raw_json_string(&mount, &text)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    len = (size_t)snprintf(ret->mount, sizeof(ret->mount), "%s", (const char *)text.data);
    secret_fini(&text);
    if (len == 0 || len >= sizeof(ret->mount) || strncmp(ret->mount, path, len - 1) != 0) {
        return err_set(err, ERR_UNAVAILABLE, "Vault reports a mount path that does not match %s",
                       path);
    }
    if (!raw_json_is(&type, "kv") && !raw_json_is(&type, "generic")) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the engine at %s has no secrets to import: it is not a key/value engine",
                       ret->mount);
    }
    ret->has_versions = raw_json_member(data, "options", &options) &&
                        raw_json_member(&options, "version", &version) &&
                        raw_json_is(&version, "2");
    *ret_rest = path + len - 1 + strspn(path + len - 1, "/");
    return OK;
}

enum errc vault_engine_find(struct vault_client *client, const char *path, struct vault_engine *ret,
                            const char **ret_rest, struct err *err) {
    char place[PATH];
    struct buf answer;
    const struct vault_read read = {.path = place, .answer = &answer};
    struct raw_json data;
    struct err reason;
    enum errc code;

    buf_init(&answer, MOUNT_ANSWER);
    (void)snprintf(place, sizeof(place), "sys/internal/ui/mounts/%s", path);
    code = vault_client_read(client, &read, &data, &reason);
    if (code == ERR_ACCESS_DENIED) {
        code = err_set(err, code,
                       "Vault has no engine at %s, or the token has expired, or its policies allow "
                       "nothing in that engine (%s)",
                       path, reason.message);
    } else if (code == ERR_RESOURCE_NOT_FOUND || code == ERR_INVALID_REQUEST) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "the server at %s is not Vault, or expects another address (%s)",
                       client->place->url, reason.message);
    } else if (code != OK) {
        *err = reason;
    } else {
        code = take_engine(&data, path, ret, ret_rest, err);
    }
    buf_fini(&answer);
    return code;
}

static bool add_name(const char *folder, const struct raw_json *name, struct buf *folders,
                     struct buf *secrets) {
    struct secret text = {.len = 0};
    bool is_good = raw_json_kind(name) == RAW_STRING && raw_json_string(name, &text) &&
                   text.len > 0 && strlen((const char *)text.data) == text.len;

    if (is_good) {
        struct buf *const out = text.data[text.len - 1] == '/' ? folders : secrets;
        buf_append_str(out, folder);
        buf_append(out, text.data, text.len + 1);
        is_good = !out->failed;
    }
    secret_fini(&text);
    return is_good;
}

enum errc vault_engine_list(struct vault_client *client, const struct vault_engine *engine,
                            const char *folder, struct buf *folders, struct buf *secrets,
                            struct err *err) {
    char place[PATH];
    struct buf answer;
    const struct vault_read read = {.path = place, .query = "list=true", .answer = &answer};
    struct raw_json data, keys = {.len = 0}, each;
    struct raw_json_items items;
    enum errc code;

    if (snprintf(place, sizeof(place), "%s%s%s", engine->mount,
                 engine->has_versions ? "metadata/" : "", folder) >= (int)sizeof(place)) {
        return err_set(err, ERR_LIMIT_EXCEEDED, "the path is too long");
    }
    buf_init(&answer, LIMIT_VAULT_LIST);
    code = vault_client_read(client, &read, &data, err);
    if (code == OK && raw_json_member(&data, "keys", &keys)) {
        items = raw_json_items(&keys);
        while (code == OK && raw_json_next(&items, NULL, &each)) {
            if (!add_name(folder, &each, folders, secrets)) {
                code = err_set(err, ERR_LIMIT_EXCEEDED, "%s: there are too many names", place);
            }
        }
    }
    buf_fini(&answer);
    return code;
}
