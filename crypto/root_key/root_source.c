#include "crypto/root_key/root_source.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "base/text_file.h"
#include "crypto/key_file.h"
#include "crypto/root_key/root_source_inner.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define CREDENTIAL "credential:"

static const char *const prefixes[] = {
    [ROOT_FILE] = "file:",
    [ROOT_PASSPHRASE] = "passphrase:",
    [ROOT_PROGRAM] = "program:",
    [ROOT_TOKEN] = "pkcs11:",
};

void root_source_read(const char *setting, const char *passphrase, struct root_source *ret) {
    *ret = (struct root_source){.kind = ROOT_FILE, .place = setting, .passphrase = passphrase};
    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        size_t len = strlen(prefixes[i]);
        if (strncmp(setting, prefixes[i], len) == 0) {
            ret->kind = (enum root_source_kind)i;
            ret->place = setting + len;
        }
    }
}

static bool needs_passphrase(const struct root_source *source) {
    return source->kind == ROOT_PASSPHRASE || source->kind == ROOT_TOKEN;
}

bool root_source_is_typed(const struct root_source *source) {
    return needs_passphrase(source) && source->passphrase[0] == '\0';
}

/* --- a file --- */

static bool add_line(const char *line, struct root_keys *ret) {
    const char *digits = line + strspn(line, " \t");
    const size_t len = strcspn(digits, " \t");

    if (len == 0) {
        return true;
    }
    if (digits[len + strspn(digits + len, " \t")] != '\0' || ret->n == KEYRING_ROOTS ||
        !hex_decode(digits, len, ret->keys[ret->n], KEYRING_KEY)) {
        return false;
    }
    ret->n++;
    return true;
}

enum errc root_lines_read(struct secret *text, const char *what, struct root_keys *ret,
                          struct err *err) {
    char *rest = NULL;
    bool is_good = text_decode(text, NULL) == OK;

    ret->n = 0;
    if (is_good) {
        text_plain(text);
        for (char *line = strtok_r((char *)text->data, "\n", &rest); is_good && line != NULL;
             line = strtok_r(NULL, "\n", &rest)) {
            is_good = add_line(line, ret);
        }
    }
    if (!is_good || ret->n == 0) {
        wipe(ret, sizeof(*ret));
        return err_set(err, ERR_CORRUPT,
                       "%s is not a root key: expected 64 hexadecimal digits on each line, and at "
                       "most %d lines",
                       what, KEYRING_ROOTS);
    }
    return OK;
}

static enum errc read_file(const char *path, struct root_keys *ret, struct err *err) {
    struct secret text = {NULL, 0};
    enum errc code = key_file_read(path, KEY_FILE_PRIVATE, LIMIT_ROOT_TEXT, &text, err);

    if (code == OK) {
        code = root_lines_read(&text, path, ret, err);
    }
    secret_fini(&text);
    return code;
}

/* --- a passphrase --- */

/* Editors end a file with a newline, people an input. */
static void drop_newline(struct secret *text) {
    while (text->len > 0 &&
           (text->data[text->len - 1] == '\n' || text->data[text->len - 1] == '\r')) {
        text->data[--text->len] = '\0';
    }
}

/* Systemd gives a service its credentials as files that only this service can read; their modes are
 * its own affair. */
static enum errc read_passphrase(const char *place, struct secret *ret, struct err *err) {
    const size_t prefix = sizeof(CREDENTIAL) - 1;
    const char *folder = getenv("CREDENTIALS_DIRECTORY");
    enum key_file_kind kind = KEY_FILE_PRIVATE;
    char path[PATH_MAX];
    int len = snprintf(path, sizeof(path), "%s", place);
    enum errc code;

    if (strncmp(place, CREDENTIAL, prefix) == 0) {
        if (folder == NULL) {
            return err_set(err, ERR_IO, "systemd has passed no credentials to this service");
        }
        kind = KEY_FILE_PUBLIC;
        len = snprintf(path, sizeof(path), "%s/%s", folder, place + prefix);
    }
    if (len >= (int)sizeof(path)) {
        return err_set(err, ERR_IO, "the path of the passphrase file is too long");
    }
    code = key_file_read_bytes(path, kind, LIMIT_ROOT_TEXT, ret, err);
    if (code == OK) {
        drop_newline(ret);
    }
    return code;
}

static enum errc open_with(const struct root_source *source, const struct secret *passphrase,
                           struct root_keys *ret, struct err *err) {
    return source->kind == ROOT_TOKEN ? root_token_open(source->place, passphrase, ret, err)
                                      : root_passphrase_open(source->place, passphrase, ret, err);
}

/* --- all of them --- */

static enum errc run_program(const char *path, const atomic_bool *is_cancelled,
                             struct root_keys *ret, struct err *err) {
    struct secret text = {NULL, 0};
    enum errc code = root_program_run(path, is_cancelled, &text, err);

    if (code == OK) {
        code = root_lines_read(&text, "the program's output", ret, err);
    }
    secret_fini(&text);
    return code;
}

enum errc root_source_fetch(const struct root_source *source, const atomic_bool *is_cancelled,
                            struct root_keys *ret, struct err *err) {
    struct secret passphrase = {NULL, 0};
    enum errc code;

    ret->n = 0;
    if (root_source_is_typed(source)) {
        return err_set(err, ERR_SEALED, "the root key must be entered with `redoubt key unseal`");
    }
    if (source->kind == ROOT_FILE) {
        return read_file(source->place, ret, err);
    }
    if (source->kind == ROOT_PROGRAM) {
        return run_program(source->place, is_cancelled, ret, err);
    }
    code = read_passphrase(source->passphrase, &passphrase, err);
    if (code == OK) {
        code = open_with(source, &passphrase, ret, err);
    }
    secret_fini(&passphrase);
    return code;
}

enum errc root_source_take(const struct root_source *source, const struct secret *typed,
                           struct root_keys *ret, struct err *err) {
    struct secret text = {NULL, 0};
    enum errc code;

    ret->n = 0;
    if (typed->len == 0 || !secret_init_copy(&text, typed->data, typed->len)) {
        return err_set(err, ERR_INVALID_PARAMETER, "the input is empty");
    }
    drop_newline(&text);
    if (needs_passphrase(source)) {
        code = open_with(source, &text, ret, err);
    } else if (root_lines_read(&text, "the input", ret, err) != OK) {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "the input is not a root key: expected 64 hexadecimal digits");
    } else {
        code = OK;
    }
    secret_fini(&text);
    return code;
}

/* --- making one --- */

static enum errc new_line(const struct secret *passphrase, const struct world *world,
                          struct buf *out, struct err *err) {
    uint8_t root[KEYRING_KEY];
    char text[2 * KEYRING_KEY + 1];

    if (passphrase != NULL) {
        return root_passphrase_line(passphrase, world, out, err);
    }
    world_random(world, root, sizeof(root));
    hex_encode(root, sizeof(root), text);
    buf_append_str(out, text);
    buf_append_str(out, "\n");
    wipe(root, sizeof(root));
    wipe(text, sizeof(text));
    return OK;
}

/* The one line that is there, appended. */
static enum errc old_line(const char *path, struct buf *out, struct err *err) {
    struct secret text = {NULL, 0};
    enum errc code = key_file_read(path, KEY_FILE_PRIVATE, LIMIT_ROOT_TEXT, &text, err);

    if (code != OK) {
        return code;
    }
    while (text.len > 0 && isspace(text.data[text.len - 1]) != 0) {
        text.len--;
    }
    if (text.len == 0 || memchr(text.data, '\n', text.len) != NULL) {
        code = err_set(err, ERR_INVALID_REQUEST,
                       "%s must hold exactly one root key. Finish the previous key change and "
                       "remove the old key before you add another",
                       path);
    } else {
        buf_append(out, text.data, text.len);
        buf_append_str(out, "\n");
    }
    secret_fini(&text);
    return code;
}

enum errc root_source_make(const char *path, const struct secret *passphrase, bool is_next,
                           const struct world *world, struct err *err) {
    struct buf text;
    enum errc code;

    buf_init(&text, LIMIT_ROOT_TEXT);
    code = is_next ? old_line(path, &text, err) : OK;
    if (code == OK) {
        code = new_line(passphrase, world, &text, err);
    }
    if (code == OK && text.failed) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK) {
        code = is_next ? key_file_replace(path, KEY_FILE_PRIVATE, text.data, text.len, err)
                       : key_file_create(path, KEY_FILE_PRIVATE, text.data, text.len, err);
    }
    buf_fini(&text);
    return code;
}

/* --- keeping what was found elsewhere --- */

static bool have(const struct root_keys *keys, const uint8_t key[KEYRING_KEY]) {
    for (size_t i = 0; i < keys->n; i++) {
        if (memcmp(keys->keys[i], key, KEYRING_KEY) == 0) {
            return true;
        }
    }
    return false;
}

static enum errc write_keys(const char *path, const struct root_keys *keys, struct err *err) {
    char text[KEYRING_ROOTS * (2 * KEYRING_KEY + 1) + 1];
    size_t len = 0;
    enum errc code;

    for (size_t i = 0; i < keys->n; i++) {
        hex_encode(keys->keys[i], KEYRING_KEY, text + len);
        len += 2 * (size_t)KEYRING_KEY;
        text[len++] = '\n';
    }
    code = key_file_replace(path, KEY_FILE_PRIVATE, text, len, err);
    wipe(text, sizeof(text));
    return code;
}

enum errc root_source_keep(const char *path, const struct root_keys *keys, struct err *err) {
    struct root_keys all = {.n = 0};
    enum errc code = access(path, F_OK) == 0 ? read_file(path, &all, err) : OK;
    bool is_new = false;

    for (size_t i = 0; code == OK && i < keys->n; i++) {
        if (have(&all, keys->keys[i])) {
            continue;
        }
        is_new = true;
        if (all.n == KEYRING_ROOTS) {
            code = err_set(
                err, ERR_INVALID_REQUEST,
                "%s already holds %d other root keys. Move the file away, or name another file",
                path, KEYRING_ROOTS);
        } else {
            memcpy(all.keys[all.n++], keys->keys[i], KEYRING_KEY);
        }
    }
    if (code == OK && is_new) {
        code = write_keys(path, &all, err);
    }
    wipe(&all, sizeof(all));
    return code;
}
