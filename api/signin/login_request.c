#include "api/signin/login_request.h"

#include "api/protocol/query.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define CALLBACK_PATH     "/oauth/callback"
#define CONFIRMATION_PATH "/v1/sessions/confirmation"

enum { CHALLENGE_TEXT = 43, WORD_MAX = 64 };

/* Returns the text after `prefix`, or NULL. */
static const char *after(const char *text, const char *prefix) {
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

/* Returns the length of an authority without `port`, which clients may leave out of Host. */
static size_t without_port(const char *text, size_t len, const char *port) {
    const size_t n = strlen(port);

    return len > n && memcmp(text + len - n, port, n) == 0 ? len - n : len;
}

bool login_url_is(const char *url, struct login_host host, const char *path) {
    const char *secure = after(url, "https://");
    const char *authority = secure != NULL ? secure : after(url, "http://");
    const char *usual_port = secure != NULL ? ":443" : ":80";

    if (authority == NULL || host.text == NULL) {
        return false;
    }
    const size_t whole = strcspn(authority, "/");
    const size_t len = without_port(authority, whole, usual_port);

    return len > 0 && len == without_port(host.text, host.len, usual_port) &&
           strncasecmp(authority, host.text, len) == 0 && strcmp(authority + whole, path) == 0;
}

/* The name "localhost" is refused, because it need not resolve to this device (RFC 8252, 8.3). */
static bool is_loopback_callback(const char *url) {
    const char *port = after(url, "http://127.0.0.1:");

    port = port != NULL ? port : after(url, "http://[::1]:");
    if (port == NULL || port[0] == '0') {
        return false;
    }
    const size_t digits = strspn(port, "0123456789");

    return digits >= 1 && digits <= 5 && strtol(port, NULL, 10) <= UINT16_MAX &&
           strcmp(port + digits, CALLBACK_PATH) == 0;
}

static bool has_word(const struct query_text *query, const char *name, const char *word) {
    char text[WORD_MAX];

    return query_get(query, name, text, sizeof(text)) == QUERY_FOUND && strcmp(text, word) == 0;
}

static enum errc refuse(struct err *err, const char *name, const char *rule) {
    return err_set(err, ERR_VALIDATION,
                   "This login request is not valid: it needs exactly one %s, which must be %s. "
                   "Run the login command again, and open the complete address that it prints.",
                   name, rule);
}

static enum errc read_client(const struct query_text *query, struct login_host host,
                             struct login_request *ret, struct err *err) {
    const bool has_redirect = query_get(query, "redirect_uri", ret->redirect_uri,
                                        sizeof(ret->redirect_uri)) == QUERY_FOUND;

    ret->is_remote = has_word(query, "client_id", LOGIN_CLIENT_REMOTE);
    if (ret->is_remote) {
        return has_redirect && login_url_is(ret->redirect_uri, host, CONFIRMATION_PATH)
                   ? OK
                   : refuse(err, "redirect_uri", CONFIRMATION_PATH " at this server");
    }
    if (!has_word(query, "client_id", LOGIN_CLIENT_LOCAL)) {
        return refuse(err, "client_id", LOGIN_CLIENT_LOCAL " or " LOGIN_CLIENT_REMOTE);
    }
    return has_redirect && is_loopback_callback(ret->redirect_uri)
               ? OK
               : refuse(err, "redirect_uri", "http://127.0.0.1:PORT" CALLBACK_PATH);
}

static enum errc read_challenge(const struct query_text *query, struct login_request *ret,
                                struct err *err) {
    char text[CHALLENGE_TEXT + 1];
    size_t len = 0;

    /* The AWS CLI names the method differently from RFC 7636. */
    if (!has_word(query, "code_challenge_method", "SHA-256") &&
        !has_word(query, "code_challenge_method", "S256")) {
        return refuse(err, "code_challenge_method", "SHA-256 or S256");
    }
    if (query_get(query, "code_challenge", text, sizeof(text)) != QUERY_FOUND ||
        !base64url_decode(text, strlen(text), ret->challenge, &len) || len != DIGEST_SIZE) {
        return refuse(err, "code_challenge", "a SHA-256 digest in base64url");
    }
    return OK;
}

enum errc login_request_parse(const char *text, size_t len, struct login_host host,
                              struct login_request *ret, struct err *err) {
    const struct query_text query = {.text = text, .len = len, .is_form = true};

    *ret = (struct login_request){.is_remote = false};
    if (len > LOGIN_QUERY_MAX) {
        return err_set(err, ERR_VALIDATION,
                       "This login request is not valid: its query has more than %d bytes.",
                       LOGIN_QUERY_MAX);
    }
    const enum errc code = read_client(&query, host, ret, err);

    if (code != OK) {
        return code;
    }
    if (!has_word(&query, "response_type", "code")) {
        return refuse(err, "response_type", "code");
    }
    if (!has_word(&query, "scope", "openid")) {
        return refuse(err, "scope", "openid");
    }
    if (query_get(&query, "state", ret->state, sizeof(ret->state)) != QUERY_FOUND ||
        ret->state[0] == '\0' || ret->state[strspn(ret->state, LOGIN_PLAIN_CHARACTERS)] != '\0') {
        return refuse(err, "state", "1 to 128 letters, digits or characters of -._~");
    }
    return read_challenge(&query, ret, err);
}
