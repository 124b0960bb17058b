#include "net/aws/login_session.h"

#include "base/bytes.h"
#include "base/folder.h"
#include "base/iso_time.h"
#include "base/text_file.h"
#include "base/world.h"
#include "crypto/digest.h"
#include "crypto/dpop_key.h"
#include "crypto/key_file.h"
#include "model/json_guard.h"
#include "model/json_text.h"
#include "net/aws/aws_profile.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LOG_IN_AGAIN "Run `redoubt login`"

enum {
    TEXT_MAX = 64 * 1024,
    URL_MAX = AWS_PROFILE_URL + 32,
    TIMEOUT_MS = 20 * 1000,
    REFRESH_BEFORE_MS = 5 * 60 * 1000, /* the value that botocore uses */
    USABLE_MS = 10 * 1000,
    SECONDS_MAX = 7 * 24 * 3600,
};

static const char *text_of(const json_t *object, const char *name) {
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

/* --- the cache --- */

static enum errc find_file(const char *session, char out[PATH_MAX], struct err *err) {
    char folder[PATH_MAX], hex[2 * DIGEST_SIZE + 1], name[sizeof(hex) + sizeof(".json")];
    uint8_t hash[DIGEST_SIZE];
    const enum errc code =
        aws_path_expand("AWS_LOGIN_CACHE_DIRECTORY", "~/.aws/login/cache", folder, err);

    digest_sha256(session, strlen(session), hash);
    hex_encode(hash, sizeof(hash), hex);
    (void)snprintf(name, sizeof(name), "%s.json", hex);
    return code == OK ? folder_path(out, folder, name, NULL, err) : code;
}

static bool is_login(const json_t *login) {
    const json_t *key = json_object_get(login, "accessToken");

    return text_of(key, "accessKeyId")[0] != '\0' && text_of(key, "secretAccessKey")[0] != '\0' &&
           text_of(key, "sessionToken")[0] != '\0' && text_of(login, "refreshToken")[0] != '\0' &&
           text_of(login, "dpopKey")[0] != '\0' && text_of(login, "clientId")[0] != '\0';
}

enum errc login_cache_read(const char *session, json_t **ret, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(json_text_release) json_t *login = NULL;
    char path[PATH_MAX];
    enum errc code = find_file(session, path, err);

    if (code == OK && access(path, F_OK) != 0 && errno == ENOENT) {
        return err_set(err, ERR_RESOURCE_NOT_FOUND, "%.600s is not logged in. " LOG_IN_AGAIN,
                       session);
    }
    code = code == OK ? text_file_read_bytes(path, TEXT_MAX, &text, err) : code;
    if (code != OK) {
        return code;
    }
    if (json_text_parse(text.data, text.len, &login, NULL) != OK || !is_login(login)) {
        return err_set(err, ERR_CORRUPT, "the cached login %.600s is damaged. " LOG_IN_AGAIN, path);
    }
    *ret = json_incref(login);
    return OK;
}

enum errc login_cache_write(const char *session, const json_t *login, struct err *err) {
    AUTO(buf_fini) struct buf text;
    char path[PATH_MAX];
    enum errc code = find_file(session, path, err);

    buf_init(&text, TEXT_MAX);
    if (code == OK && !json_text_write(&text, login, JSON_COMPACT)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    code = code == OK ? aws_path_prepare(path, err) : code;
    return code == OK ? key_file_replace(path, KEY_FILE_PRIVATE, text.data, text.len, err) : code;
}

enum errc login_cache_remove(const char *session, struct err *err) {
    char path[PATH_MAX];
    const enum errc code = find_file(session, path, err);

    return code == OK && unlink(path) != 0 && errno != ENOENT
               ? err_set(err, ERR_IO, "cannot remove %.600s: %s", path, strerror(errno))
               : code;
}

/* --- calls --- */

static enum errc explain_refusal(long status, const json_t *response, struct err *err) {
    const char *message = text_of(response, "message");
    const bool is_temporary = status >= 500 || status == 429;

    /* During an upgrade, another endpoint may support logins. */
    if (message[0] == '\0') {
        return err_set(err, ERR_UNAVAILABLE, "the server does not support logins (HTTP status %ld)",
                       status);
    }
    return err_set(err,
                   is_temporary                                               ? ERR_UNAVAILABLE
                   : strcmp(text_of(response, "error"), "TOKEN_EXPIRED") == 0 ? ERR_EXPIRED_TOKEN
                                                                              : ERR_ACCESS_DENIED,
                   "%.600s", message);
}

/* Appends the DPoP header, with its NUL. */
static bool write_proof(const char *pem, const char *url, struct buf *out) {
    AUTO(buf_fini) struct buf claims;
    char id[UUID_TEXT];
    bool is_signed;

    world_uuid(world_system(), id);
    buf_init(&claims, TEXT_MAX);
    buf_printf(&claims, "{\"htm\":\"POST\",\"jti\":\"%s\",\"iat\":%" PRId64, id,
               world_wall_ms(world_system()) / 1000);
    json_text_behind(&claims, ",\"htu\":", url, strlen(url));
    buf_append_str(&claims, "}");
    buf_append_str(out, "DPoP: ");
    is_signed = dpop_key_sign(pem, &claims, out);
    buf_append_u8(out, '\0');
    return is_signed && !out->failed;
}

/* Takes ownership of `request`. The request has a proof unless `pem` is NULL. */
static enum errc post(const struct http_call *how, const char *path, const char *pem,
                      json_t *request, json_t **ret, struct err *err) {
    AUTO(buf_fini) struct buf proof;
    AUTO(buf_fini) struct buf body;
    struct http_answer answer = {.status = 0};
    const char *headers[] = {"Content-Type: application/json", NULL, NULL};
    struct http_call call = *how;
    size_t len = strlen(how->url);
    char url[URL_MAX];
    enum errc code = OK;

    len -= len > 0 && how->url[len - 1] == '/' ? 1 : 0;
    (void)snprintf(url, sizeof(url), "%.*s%s", (int)len, how->url, path);
    buf_init(&proof, TEXT_MAX);
    buf_init(&body, TEXT_MAX);
    buf_init(&answer.body, TEXT_MAX);
    if (request == NULL || !json_text_write(&body, request, JSON_COMPACT)) {
        code = err_default(err, ERR_NO_MEMORY);
    } else if (pem != NULL && !write_proof(pem, url, &proof)) {
        code = err_set(err, ERR_CORRUPT, "the login's key is damaged");
    }
    json_decref(request);
    headers[1] = (const char *)proof.data;
    call.url = url;
    call.headers = headers;
    call.body = body.data;
    call.len = body.len;
    call.networks = HTTP_ANY_NETWORK;
    call.timeout_ms = how->timeout_ms != 0 ? how->timeout_ms : TIMEOUT_MS;
    code = code == OK ? http_call(&call, &answer, err) : code;
    if (code == OK && (json_text_parse(answer.body.data, answer.body.len, ret, NULL) != OK ||
                       answer.status != 200)) {
        code = explain_refusal(answer.status, *ret, err);
    }
    buf_fini(&answer.body);
    return code;
}

/* Copies the credentials of a response to the login. */
static enum errc take_response(json_t *login, const json_t *response, const char *account,
                               struct err *err) {
    const json_t *given = json_object_get(response, "accessToken");
    const json_int_t seconds = json_integer_value(json_object_get(response, "expiresIn"));
    char expires[ISO_TIME];

    iso_time(world_wall_ms(world_system()) +
                 (seconds > 0 && seconds < SECONDS_MAX ? seconds * 1000 : 0),
             expires);
    if (json_object_set_new(login, "accessToken",
                            json_pack("{ssssssssss}", "accessKeyId", text_of(given, "accessKeyId"),
                                      "secretAccessKey", text_of(given, "secretAccessKey"),
                                      "sessionToken", text_of(given, "sessionToken"), "accountId",
                                      account, "expiresAt", expires)) != 0 ||
        json_object_set(login, "refreshToken", json_object_get(response, "refreshToken")) != 0 ||
        !is_login(login)) {
        return err_set(err, ERR_MALFORMED, "the server's response has no credentials");
    }
    return OK;
}

/* The ARN is written to the config file, so it must be one word. The token came straight from the
 * server, so its signature need not be checked (OpenID Connect Core, section 3.1.3.7). */
static bool read_subject(const char *id_token, char out[LOGIN_SESSION_ARN]) {
    const char *part = strchr(id_token, '.');
    const size_t len = part != NULL ? strcspn(++part, ".") : 0;
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(json_text_release) json_t *claims = NULL;
    const char *subject;

    if (len == 0 || !secret_init(&text, len + 2) ||
        !base64url_decode(part, len, text.data, &text.len) ||
        json_text_parse(text.data, text.len, &claims, NULL) != OK) {
        return false;
    }
    subject = text_of(claims, "sub");
    for (const char *at = subject; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~') {
            return false;
        }
    }
    return strncmp(subject, "arn:", 4) == 0 &&
           snprintf(out, LOGIN_SESSION_ARN, "%s", subject) < LOGIN_SESSION_ARN;
}

static const char *account_of(const char *arn, char out[LIMIT_ACCOUNT + 1]) {
    for (int field = 0; field < 4 && strchr(arn, ':') != NULL; field++) {
        arn = strchr(arn, ':') + 1;
    }
    (void)snprintf(out, LIMIT_ACCOUNT + 1, "%.*s", (int)strspn(arn, "0123456789"), arn);
    return out;
}

enum errc login_redeem(const struct http_call *how, const struct login_code *code, json_t **ret,
                       char ret_session[LOGIN_SESSION_ARN], struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    AUTO(json_text_release) json_t *login = NULL;
    AUTO(buf_fini) struct buf pem;
    char account[LIMIT_ACCOUNT + 1];
    enum errc result;

    json_guard_setup();
    buf_init(&pem, TEXT_MAX);
    pem.failed = !dpop_key_create(&pem);
    buf_append_u8(&pem, '\0');
    if (pem.failed) {
        return err_set(err, ERR_CRYPTO, "cannot create a key for the login");
    }
    result = post(how, "/v1/token", (const char *)pem.data,
                  json_pack("{ssssssssss}", "clientId", code->client_id, "grantType",
                            "authorization_code", "code", code->code, "codeVerifier",
                            code->verifier, "redirectUri", code->redirect_uri),
                  &response, err);
    if (result != OK) {
        return result;
    }
    if (!read_subject(text_of(response, "idToken"), ret_session)) {
        return err_set(err, ERR_MALFORMED, "the server's response does not name the session");
    }
    login = json_pack("{ssssssss}", "tokenType", text_of(response, "tokenType"), "clientId",
                      code->client_id, "idToken", text_of(response, "idToken"), "dpopKey",
                      (const char *)pem.data);
    result = take_response(login, response, account_of(ret_session, account), err);
    *ret = result == OK ? json_incref(login) : NULL;
    return result;
}

static enum errc refresh(const struct http_call *how, const char *session, json_t *login,
                         struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    char account[LIMIT_ACCOUNT + 1];
    struct err why;
    enum errc code =
        post(how, "/v1/token", text_of(login, "dpopKey"),
             json_pack("{ssssss}", "clientId", text_of(login, "clientId"), "grantType",
                       "refresh_token", "refreshToken", text_of(login, "refreshToken")),
             &response, &why);

    code = code == OK ? take_response(login, response, account_of(session, account), &why) : code;
    if (code == OK) {
        /* The credentials work without the cache, for example in a read-only home folder. */
        const enum errc ignored = login_cache_write(session, login, &why);
        (void)ignored;
        return OK;
    }
    return code == ERR_UNAVAILABLE
               ? err_set(err, code, "cannot refresh the login: %.600s", why.message)
               : err_set(
                     err, ERR_ACCESS_DENIED,
                     "the login of %.300s cannot be refreshed at %.300s (%.600s). " LOG_IN_AGAIN,
                     session, how->url, why.message);
}

enum errc login_key_get(const struct http_call *how, const char *session, bool was_refused,
                        struct aws_key *ret, struct err *err) {
    AUTO(json_text_release) json_t *login = NULL;
    enum errc code = login_cache_read(session, &login, err);
    int64_t expires_ms = 0;
    const json_t *key;

    if (code != OK) {
        return err->code = ERR_MISSING_AUTHENTICATION;
    }
    if (was_refused ||
        !iso_time_read(text_of(json_object_get(login, "accessToken"), "expiresAt"), &expires_ms) ||
        expires_ms - world_wall_ms(world_system()) <= REFRESH_BEFORE_MS) {
        code =
            how->url != NULL
                ? refresh(how, session, login, err)
                : err_set(err, ERR_INVALID_PARAMETER,
                          "the login of %.600s must be refreshed, and its server is unknown. Set "
                          "AWS_ENDPOINT_URL_SIGNIN, or run any command of the AWS CLI first",
                          session);
    }
    /* After a refusal `expires_ms` is 0, so the cached key is not used again. */
    if (code == ERR_ACCESS_DENIED ||
        (code != OK && expires_ms - world_wall_ms(world_system()) < USABLE_MS)) {
        return code;
    }
    key = json_object_get(login, "accessToken");
    return aws_key_set(ret, text_of(key, "accessKeyId"), text_of(key, "secretAccessKey"),
                       text_of(key, "sessionToken"), text_of(key, "expiresAt"), "the cached login",
                       err);
}

enum errc login_revoke(const struct http_call *how, const json_t *login, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;

    return post(how, "/v1/revoke", NULL, json_pack("{ss}", "token", text_of(login, "refreshToken")),
                &response, err);
}
