#include "api/access/web_discovery.h"

#include "model/json_guard.h"
#include "model/json_text.h"

#include <stdio.h>
#include <string.h>

#define HTTPS "https://"

enum { QUOTED_MAX = 255 };

void web_discovery_url(const char *issuer, char ret[WEB_PLACE_MAX + 1]) {
    const size_t len = strlen(issuer);

    /* Drop the issuer's trailing slash, so that the URL has no double slash. */
    (void)snprintf(ret, WEB_PLACE_MAX + 1, HTTPS "%.*s/.well-known/openid-configuration",
                   (int)(len > 0 && issuer[len - 1] == '/' ? len - 1 : len), issuer);
}

/* Returns NULL unless the member is an https URL of visible ASCII characters, without a fragment.
 */
static const char *url_of(const json_t *json, const char *member) {
    const char *url = json_string_value(json_object_get(json, member));

    if (url == NULL || strlen(url) > WEB_PLACE_MAX || strncmp(url, HTTPS, strlen(HTTPS)) != 0) {
        return NULL;
    }
    for (const char *at = url; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~' || *at == '#') {
            return NULL;
        }
    }
    return url;
}

/* Dex and Kanidm send groups only for the scope "groups", and other providers refuse that scope. */
static void choose_scopes(const json_t *supported, struct web_endpoints *ret) {
    (void)snprintf(ret->scopes, sizeof(ret->scopes), "openid%s%s%s",
                   supported == NULL || json_text_is_listed(supported, "profile") ? " profile" : "",
                   supported == NULL || json_text_is_listed(supported, "email") ? " email" : "",
                   json_text_is_listed(supported, "groups") ? " groups" : "");
}

static enum errc read_document(const json_t *json, const char *issuer, bool needs_flow,
                               struct web_endpoints *ret, struct err *err) {
    const json_t *methods = json_object_get(json, "token_endpoint_auth_methods_supported");
    const char *named = url_of(json, "issuer");
    const struct {
        const char *member;
        char *url;
    } rows[] = {{"authorization_endpoint", ret->authorization},
                {"token_endpoint", ret->token},
                {"jwks_uri", ret->keys},
                {"userinfo_endpoint", ret->userinfo}};

    if (named == NULL) {
        return err_set(err, ERR_CORRUPT, "the response is not a discovery document");
    }
    if (strcmp(named, issuer) != 0) {
        return err_set(err, ERR_CORRUPT,
                       "the provider calls itself %.*s, so \"issuer\" must be exactly that",
                       QUOTED_MAX, named);
    }
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const char *url = url_of(json, rows[i].member);
        if (url == NULL && rows[i].url != ret->userinfo &&
            (needs_flow || rows[i].url == ret->keys)) {
            return err_set(err, ERR_CORRUPT, "the discovery document has no https URL in \"%s\"",
                           rows[i].member);
        }
        (void)snprintf(rows[i].url, WEB_PLACE_MAX + 1, "%s", url != NULL ? url : "");
    }
    choose_scopes(json_object_get(json, "scopes_supported"), ret);
    ret->posts_secret = json_text_is_listed(methods, "client_secret_post") &&
                        !json_text_is_listed(methods, "client_secret_basic");
    ret->names_issuer =
        json_is_true(json_object_get(json, "authorization_response_iss_parameter_supported"));
    return OK;
}

enum errc web_discovery_read(const void *text, size_t len, const char *issuer, bool needs_flow,
                             struct web_endpoints *ret, struct err *err) {
    json_t *json = len > 0 && json_is_modest(text, len)
                       ? json_guard_load(text, len, JSON_REJECT_DUPLICATES, NULL)
                       : NULL;
    const enum errc code = read_document(json, issuer, needs_flow, ret, err);

    json_decref(json);
    return code;
}
