#include "transfer/vault/vault_place.h"

#include "base/text_file.h"
#include "transfer/vault/vault_tls.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { TOKEN = 8 * 1024 }; /* a batch token is long, because it carries its own state */
#define DEFAULT_URL "https://127.0.0.1:8200"

static enum errc set_url(struct vault_place *place, const char *address, struct err *err) {
    struct http_url url;
    struct err reason;

    if (address == NULL) {
        address = vault_variable("ADDR");
    }
    if (address == NULL) {
        address = DEFAULT_URL;
    }
    if (http_url_read(address, &url, &reason) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER, "Vault's address %s", reason.message);
    }
    if (url.has_query) {
        return err_set(err, ERR_INVALID_PARAMETER, "Vault's address must not contain '?'");
    }
    (void)snprintf(place->url, sizeof(place->url), "%s://%s%s", url.is_https ? "https" : "http",
                   url.host, url.path);
    return OK;
}

/* VAULT_PROXY_ADDR and VAULT_HTTP_PROXY override HTTPS_PROXY, and NO_PROXY does not affect them. */
static void set_proxy(struct vault_place *place) {
    const char *const address = vault_variable("PROXY_ADDR"), *const older =
                                                                  vault_variable("HTTP_PROXY");

    if (address != NULL) {
        proxy_read(address, "VAULT_PROXY_ADDR", &place->proxy);
    } else if (older != NULL) {
        proxy_read(older, "VAULT_HTTP_PROXY", &place->proxy);
    }
}

/* Returns true if the text is safe in an HTTP header: printable ASCII without blanks. */
static bool is_one_word(const char *text) {
    size_t len = 0;

    while (text[len] > ' ' && text[len] <= '~') {
        len++;
    }
    return len > 0 && text[len] == '\0';
}

static bool add_header(struct vault_place *place, const char *name, const char *value) {
    const size_t size = strlen(name) + strlen(value) + 3;
    size_t i = 0;

    while (place->lines[i] != NULL) {
        i++;
    }
    place->lines[i] = wipe_malloc(size);
    if (place->lines[i] != NULL) {
        (void)snprintf(place->lines[i], size, "%s: %s", name, value);
    }
    place->headers[i] = place->lines[i];
    return place->lines[i] != NULL;
}

/* Reads the file that `vault login` writes. */
static enum errc read_token_file(struct secret *ret, struct err *err) {
    const char *const home = getenv("HOME");
    char path[1024];

    if (home == NULL ||
        snprintf(path, sizeof(path), "%s/.vault-token", home) >= (int)sizeof(path) ||
        access(path, F_OK) != 0) {
        return err_set(err, ERR_MISSING_AUTHENTICATION,
                       "there is no token for Vault: set VAULT_TOKEN, or run `vault login`");
    }
    return text_line_read(path, TOKEN, ret, err);
}

static enum errc set_token(struct vault_place *place, const struct secret *given, struct err *err) {
    const char *const variable = given == NULL ? vault_variable("TOKEN") : NULL;
    struct secret token = {.len = 0};
    enum errc code = OK;

    if (given == NULL && variable == NULL) {
        code = read_token_file(&token, err);
    } else if (!secret_init_copy(&token, given != NULL ? given->data : (const void *)variable,
                                 given != NULL ? given->len : strlen(variable))) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK) {
        place->token = wipe_malloc(token.len + 1);
        code = place->token != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK) {
        memcpy(place->token, token.data, token.len);
        place->token[token.len] = '\0';
        if (strlen(place->token) != token.len || !is_one_word(place->token)) {
            code = err_set(err, ERR_INVALID_PARAMETER,
                           "Vault's token is empty or contains invalid characters");
        }
    }
    secret_fini(&token);
    return code;
}

static enum errc set_headers(struct vault_place *place, const char *name_space, struct err *err) {
    if (name_space != NULL && !is_one_word(name_space)) {
        return err_set(err, ERR_INVALID_PARAMETER, "Vault's namespace contains invalid characters");
    }
    /* Vault Agent can require X-Vault-Request as a defence against forged requests. */
    if (!add_header(place, "X-Vault-Request", "true") ||
        !add_header(place, "X-Vault-Token", place->token) ||
        (name_space != NULL && !add_header(place, "X-Vault-Namespace", name_space))) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return OK;
}

enum errc vault_place_init(struct vault_place *ret, const struct vault_source_options *options,
                           struct err *err) {
    const char *const ca = options->ca != NULL ? options->ca : vault_variable("CACERT");
    const char *const name_space =
        options->vault_namespace != NULL ? options->vault_namespace : vault_variable("NAMESPACE");
    enum errc code;

    *ret = (struct vault_place){.ca = ca != NULL ? strdup(ca) : NULL};
    if (ca != NULL && ret->ca == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    set_proxy(ret);
    code = set_url(ret, options->address, err);
    if (code == OK && strncmp(ret->url, "https:", strlen("https:")) == 0) {
        code = vault_tls_read(ca != NULL, &ret->tls, err);
    }
    if (code == OK) {
        code = set_token(ret, options->token, err);
    }
    return code == OK ? set_headers(ret, name_space, err) : code;
}

void vault_place_fini(struct vault_place *place) {
    for (size_t i = 0; i < ARRAY_LEN(place->lines); i++) {
        wipe_free(place->lines[i]);
    }
    wipe_free(place->token);
    free(place->ca);
    vault_tls_fini(&place->tls);
    wipe(&place->proxy, sizeof(place->proxy));
    *place = (struct vault_place){.ca = NULL};
}
