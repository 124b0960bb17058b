#include "api/access/web_provider.h"

#include "crypto/key_file.h"
#include "model/json_text.h"
#include "model/secret_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { AUDIENCES_MAX = 100 };

#define HTTPS "https://"

static bool copy_text(const json_t *json, char *out, size_t max) {
    const char *text = json_string_value(json);
    size_t len = text != NULL ? json_string_length(json) : 0;

    if (len == 0 || len > max || strlen(text) != len) {
        return false;
    }
    memcpy(out, text, len + 1);
    return true;
}

bool web_place_is_url(const char *place) {
    return strncmp(place, HTTPS, sizeof(HTTPS) - 1) == 0;
}

/* Copies a URL or a path. A relative path is resolved against the folder of the file `path`. */
static bool copy_place(const json_t *json, const char *path, char out[WEB_PLACE_MAX + 1]) {
    const char *text = json_string_value(json);
    const char *slash = strrchr(path, '/');
    int folder = slash != NULL && text != NULL && text[0] != '/' && !web_place_is_url(text)
                     ? (int)(slash - path) + 1
                     : 0;

    return text != NULL && text[0] != '\0' &&
           snprintf(out, WEB_PLACE_MAX + 1, "%.*s%s", folder, path, text) <= WEB_PLACE_MAX;
}

static bool read_audiences(const json_t *list, struct web_provider *provider) {
    size_t n = json_array_size(list);

    if (n == 0 || n > AUDIENCES_MAX) {
        return false;
    }
    provider->audiences = calloc(n, sizeof(*provider->audiences));
    for (size_t i = 0; provider->audiences != NULL && i < n; i++) {
        if (!copy_text(json_array_get(list, i), provider->audiences[i], WEB_AUDIENCE_MAX)) {
            return false;
        }
    }
    provider->n_audiences = n;
    return provider->audiences != NULL;
}

static enum errc read_console(const json_t *json, const char *path, struct web_provider *provider,
                              struct err *err) {
    struct sign_in_settings *console = &provider->console;
    struct err why;

    if (sign_in_settings_read(json, provider->account, console, &why) != OK) {
        return err_set(err, ERR_CORRUPT, "%s: %s: %s", path, provider->issuer, why.message);
    }
    if (provider->sign_in[0] != '\0') {
        return err_set(err, ERR_CORRUPT,
                       "%s: %s has both \"console\" (the code flow) and \"sign_in\" (the implicit "
                       "flow). Remove \"sign_in\" and \"role\"",
                       path, provider->issuer);
    }
    for (size_t i = 0; i < provider->n_audiences; i++) {
        if (strcmp(provider->audiences[i], console->client_id) == 0) {
            return err_set(err, ERR_CORRUPT,
                           "%s: %s lists the console's client id in \"audiences\", so people could "
                           "choose their own role and session name with AssumeRoleWithWebIdentity. "
                           "Remove it from \"audiences\", or give the console its own client",
                           path, provider->issuer);
        }
    }
    if (console->secret_file != NULL &&
        !copy_place(json_object_get(json, "client_secret_file"), path, provider->secret)) {
        return err_set(err, ERR_CORRUPT, "%s: the path in \"client_secret_file\" is too long",
                       path);
    }
    return OK;
}

enum errc web_provider_read(const json_t *json, const char *path, struct web_provider *ret,
                            struct err *err) {
    const json_t *audiences = json_object_get(json, "audiences");
    const json_t *keys = json_object_get(json, "keys");
    const json_t *ca = json_object_get(json, "ca");
    const json_t *bearer = json_object_get(json, "bearer_token_file");
    const json_t *sign_in = json_object_get(json, "sign_in");
    const json_t *console = json_object_get(json, "console");

    if (!copy_text(json_object_get(json, "issuer"), ret->issuer, WEB_ISSUER_MAX) ||
        !web_place_is_url(ret->issuer) ||
        !copy_text(json_object_get(json, "account"), ret->account, LIMIT_ACCOUNT) ||
        !account_is_valid(ret->account) ||
        ((audiences != NULL || console == NULL) && !read_audiences(audiences, ret)) ||
        (keys != NULL && !copy_place(keys, path, ret->place)) ||
        (ca != NULL && !copy_place(ca, path, ret->ca))) {
        return err_set(err, ERR_CORRUPT,
                       "%s: a provider needs \"issuer\" (https://...), \"account\" (12 digits) "
                       "and, without \"console\", \"audiences\" (a list of strings). \"keys\" must "
                       "be a file or an https URL, or be left out",
                       path);
    }
    if (bearer != NULL &&
        (!copy_place(bearer, path, ret->bearer) || !web_place_is_url(ret->place))) {
        return err_set(
            err, ERR_CORRUPT,
            "%s: \"bearer_token_file\" must name a file, and needs an https URL in \"keys\"", path);
    }
    if (sign_in != NULL &&
        (!copy_text(sign_in, ret->sign_in, WEB_PLACE_MAX) || !web_place_is_url(ret->sign_in) ||
         !copy_text(json_object_get(json, "role"), ret->role, WEB_PLACE_MAX))) {
        return err_set(err, ERR_CORRUPT,
                       "%s: a provider with \"sign_in\" (an https URL) also needs \"role\" (the "
                       "ARN of the role that console users assume)",
                       path);
    }
    return console != NULL ? read_console(console, path, ret, err) : OK;
}

void web_provider_fini(struct web_provider *provider) {
    free(provider->audiences);
    sign_in_settings_fini(&provider->console);
}

static void write_member(struct buf *out, const char *before, const char *text) {
    if (text != NULL) {
        json_text_behind(out, before, text, strlen(text));
    }
}

bool web_provider_write(const struct web_provider *provider, const char *before, struct buf *out) {
    if (provider->console.json == NULL && provider->sign_in[0] == '\0') {
        return false;
    }
    buf_append_str(out, before);
    write_member(out, "{\"issuer\":", provider->issuer);
    if (provider->console.json != NULL) {
        write_member(out, ",\"account\":", provider->account);
        write_member(out, ",\"label\":", provider->console.label);
    } else {
        write_member(out, ",\"url\":", provider->sign_in);
        write_member(out, ",\"client\":", provider->audiences[0]);
        write_member(out, ",\"role\":", provider->role);
    }
    buf_append_u8(out, '}');
    return true;
}

static enum errc read_word(const char *path, enum key_file_kind kind, const char *noun,
                           struct secret *ret, struct err *err) {
    size_t len = 0;

    if (path[0] == '\0') {
        return OK;
    }
    const enum errc code = key_file_read(path, kind, LIMIT_WEB_TOKEN, ret, err);
    if (code != OK) {
        return code;
    }
    while (len < ret->len && ret->data[len] > ' ' && ret->data[len] <= '~') {
        len++;
    }
    if (len == 0 || len + strspn((const char *)ret->data + len, " \t\r\n") != ret->len) {
        return err_set(err, ERR_CORRUPT, "%s must hold one %s, on one line and without spaces",
                       path, noun);
    }
    ret->data[len] = '\0';
    return OK;
}

/* Kubernetes makes the token's file world-readable, so its permissions are not checked. */
enum errc web_provider_bearer_token(const struct web_provider *provider, struct secret *ret,
                                    struct err *err) {
    return read_word(provider->bearer, KEY_FILE_PUBLIC, "bearer token", ret, err);
}

enum errc web_provider_client_secret(const struct web_provider *provider, struct secret *ret,
                                     struct err *err) {
    return read_word(provider->secret, KEY_FILE_PRIVATE, "client secret", ret, err);
}
