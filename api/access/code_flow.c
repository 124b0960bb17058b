#include "api/access/code_flow.h"

#include "api/operations/op.h"
#include "base/log.h"
#include "base/world.h"
#include "crypto/digest.h"
#include "crypto/sigv4/sigv4_query.h"
#include "model/json_guard.h"
#include "net/http_call.h"

#include <string.h>

enum { ERROR_CODE_MAX = 64 };

static void append_encoded(struct buf *out, const char *before, const char *text) {
    buf_append_str(out, before);
    for (; *text != '\0'; text++) {
        query_encode_byte(out, (uint8_t)*text);
    }
}

static bool has_word(const char *list, const char *word) {
    while (*list != '\0') {
        const size_t len = strcspn(list, " ");
        if (len == strlen(word) && memcmp(list, word, len) == 0) {
            return true;
        }
        list += len + strspn(list + len, " ");
    }
    return false;
}

void code_flow_write_redirect(const struct web_providers *providers, const struct code_flow *flow,
                              const struct web_endpoints *endpoints, struct buf *out) {
    buf_append_str(out, flow->redirect_uri);
    if (endpoints->names_issuer || !web_providers_have_other_console(providers, flow->provider)) {
        return;
    }
    buf_append_str(out, "?from=");
    for (const char *at = flow->provider->issuer + strlen("https://"); *at != '\0'; at++) {
        if (*at == '/' || *at == ':') {
            buf_append_u8(out, (uint8_t)*at);
        } else {
            query_encode_byte(out, (uint8_t)*at);
        }
    }
}

void code_flow_write_url(const struct code_flow *flow, const struct web_endpoints *endpoints,
                         struct buf *out) {
    const struct sign_in_settings *settings = &flow->provider->console;
    const char *scopes = settings->scopes != NULL ? settings->scopes : endpoints->scopes;
    uint8_t challenge[DIGEST_SIZE];

    buf_append_str(out, endpoints->authorization);
    buf_append_str(out, strchr(endpoints->authorization, '?') != NULL ? "&" : "?");
    append_encoded(out, "response_type=code&client_id=", settings->client_id);
    append_encoded(out, "&redirect_uri=", flow->redirect_uri);
    append_encoded(out, has_word(scopes, "openid") ? "&scope=" : "&scope=openid%20", scopes);
    append_encoded(out, "&state=", flow->state);
    append_encoded(out, "&nonce=", flow->nonce);
    buf_append_str(out, "&code_challenge_method=S256&code_challenge=");
    digest_sha256(flow->verifier, strlen(flow->verifier), challenge);
    base64url_encode(out, challenge, sizeof(challenge));
}

/* Reports a failure that the person cannot repair, so the log gets it too. */
static enum errc fail(const struct web_provider *provider, const char *reason, struct err *err) {
    LOG_WARN("identity.sign_in", F_STR("issuer", provider->issuer), F_STR("error", reason));
    return err_set(err, ERR_UNAVAILABLE,
                   "The sign-in with %s failed: %s. Try again, or tell an administrator.",
                   provider->issuer, reason);
}

enum errc code_flow_discover(struct web_providers *providers, const struct web_provider *provider,
                             const atomic_bool *is_cancelled, struct web_endpoints *ret,
                             struct err *err) {
    struct err why = {.code = OK};

    if (web_providers_endpoints(providers, provider, ret)) {
        return OK;
    }
    if (web_providers_update(providers, provider, is_cancelled, &why) != OK) {
        return fail(provider, why.message, err);
    }
    CHECK(web_providers_endpoints(providers, provider, ret));
    return OK;
}

/* --- Redeeming a code --- */

struct redemption {
    struct web_providers *providers;
    const struct code_flow *flow;
    const struct web_provider *provider;
    const atomic_bool *is_cancelled;
    struct web_endpoints endpoints;
    struct err *err;
};

/* Posts `form`, or makes a GET request if `form` is NULL. `header` may be empty. *ret is owned, and
 * is NULL if the response is not JSON. */
static enum errc call(const struct redemption *self, const char *url, struct buf *header,
                      const struct buf *form, long *ret_status, json_t **ret) {
    const bool has_header = header->len > 0;
    struct http_answer answer;
    struct err why, reason;

    buf_append_u8(header, '\0');
    if (header->failed || (form != NULL && form->failed)) {
        return err_default(self->err, ERR_NO_MEMORY);
    }
    const char *const headers[] = {"Accept: application/json",
                                   has_header ? (const char *)header->data : NULL, NULL};
    const struct http_call request = {.method = form != NULL ? NULL : "GET",
                                      .url = url,
                                      .headers = headers,
                                      .body = form != NULL ? form->data : NULL,
                                      .len = form != NULL ? form->len : 0,
                                      .networks = HTTP_ANY_NETWORK,
                                      .ca =
                                          self->provider->ca[0] != '\0' ? self->provider->ca : NULL,
                                      .timeout_ms = CODE_FLOW_CALL_MS,
                                      .is_cancelled = self->is_cancelled};
    buf_init(&answer.body, CODE_FLOW_ANSWER + 1);
    enum errc code = http_call(&request, &answer, &why);
    if (code == OK && answer.body.len > CODE_FLOW_ANSWER) {
        code = err_set(&why, ERR_UNAVAILABLE, "the response exceeds %d bytes", CODE_FLOW_ANSWER);
    }
    if (code == OK && answer.body.len > 0 && json_is_modest(answer.body.data, answer.body.len)) {
        *ret = json_guard_load(answer.body.data, answer.body.len, JSON_REJECT_DUPLICATES, NULL);
    }
    *ret_status = answer.status;
    buf_fini(&answer.body);
    if (code != OK) {
        (void)err_set(&reason, code, "%s: %s", url, why.message);
        return fail(self->provider, reason.message, self->err);
    }
    return OK;
}

/* Identifies the client as RFC 6749, 2.3.1 describes. */
static enum errc authenticate(const struct redemption *self, struct buf *header, struct buf *form) {
    const char *client = self->provider->console.client_id;
    struct secret secret = {NULL, 0};
    struct buf pair;
    struct err why;

    if (web_provider_client_secret(self->provider, &secret, &why) != OK) {
        secret_fini(&secret);
        return fail(self->provider, why.message, self->err);
    }
    if (secret.data == NULL || self->endpoints.posts_secret) {
        append_encoded(form, "&client_id=", client);
    }
    if (secret.data != NULL && self->endpoints.posts_secret) {
        append_encoded(form, "&client_secret=", (const char *)secret.data);
    } else if (secret.data != NULL) {
        buf_init(&pair, CODE_FLOW_REQUEST);
        append_encoded(&pair, "", client);
        append_encoded(&pair, ":", (const char *)secret.data);
        buf_append_str(header, "Authorization: Basic ");
        base64_encode(header, pair.data, pair.len);
        header->failed = header->failed || pair.failed;
        buf_fini(&pair);
    }
    secret_fini(&secret);
    return OK;
}

/* Only the error's code is repeated, because a description may quote the request. */
static enum errc explain_refusal(const struct redemption *self, long status, const json_t *answer) {
    const char *error = json_string_value(json_object_get(answer, "error"));
    struct err reason;

    if (error == NULL || strlen(error) > ERROR_CODE_MAX || !op_is_made_of(error, WORD_CHARACTERS)) {
        error = "no ID token";
    }
    if (strcmp(error, "invalid_grant") == 0) {
        return err_set(self->err, ERR_ACCESS_DENIED,
                       "The identity provider refused the code (invalid_grant). It was used "
                       "already, has expired, or belongs to another sign-in. Sign in again.");
    }
    const bool is_about_client =
        strcmp(error, "invalid_client") == 0 || strcmp(error, "unauthorized_client") == 0;
    (void)err_set(&reason, ERR_UNAVAILABLE,
                  "its token endpoint answered with HTTP status %ld (%s)%s", status, error,
                  is_about_client ? ", so \"client_id\" or \"client_secret_file\" is wrong" : "");
    return fail(self->provider, reason.message, self->err);
}

/* The caller releases *ret even after an error. */
static enum errc fetch_tokens(const struct redemption *self, json_t **ret) {
    struct buf header, form;
    long status = 0;

    buf_init(&header, CODE_FLOW_REQUEST);
    buf_init(&form, CODE_FLOW_REQUEST);
    append_encoded(&form, "grant_type=authorization_code&code=", self->flow->code);
    append_encoded(&form, "&redirect_uri=", self->flow->redirect_uri);
    append_encoded(&form, "&code_verifier=", self->flow->verifier);
    enum errc code = authenticate(self, &header, &form);
    code = code == OK ? call(self, self->endpoints.token, &header, &form, &status, ret) : code;
    buf_fini(&header);
    buf_fini(&form);
    if (code == OK &&
        (status != 200 || json_string_length(json_object_get(*ret, "id_token")) == 0)) {
        return explain_refusal(self, status, *ret);
    }
    return code;
}

/* The token comes straight from the provider, so an unknown key justifies a fetch of the keys. */
static enum errc verify(const struct redemption *self, const json_t *text, json_t **ret) {
    const struct secret token = {(uint8_t *)op_lend(json_string_value(text)),
                                 json_string_length(text)};
    const int64_t now_ms = world_wall_ms(world_system());
    const char *nonce = self->flow->nonce;
    struct err why, fetching;
    enum errc code = web_identity_check_console(self->providers, self->provider, &token, nonce,
                                                now_ms, ret, &why);

    if (code == ERR_IDP_COMMUNICATION) {
        const enum errc fetched =
            web_providers_update(self->providers, self->provider, self->is_cancelled, &fetching);
        code = web_identity_check_console(self->providers, self->provider, &token, nonce, now_ms,
                                          ret, &why);
        if (code == ERR_IDP_COMMUNICATION && fetched != OK) {
            return fail(self->provider, fetching.message, self->err);
        }
    }
    return code == OK ? OK
                      : err_set(self->err, ERR_ACCESS_DENIED,
                                "The identity provider's ID token was refused. %s. Sign in again, "
                                "or tell an administrator.",
                                why.message);
}

/* Copies a claim that the ID token lacks. An email address and its verification stay together. */
static bool copy_claim(json_t *claims, const json_t *info, const char *name) {
    json_t *value = (json_t *)(uintptr_t)sign_in_claim(info, name);
    json_t *verified = json_object_get(info, "email_verified");

    if (value == NULL || sign_in_claim(claims, name) != NULL) {
        return true;
    }
    if (strcmp(name, "email") == 0 && verified != NULL &&
        json_object_set(claims, "email_verified", verified) != 0) {
        return false;
    }
    return json_object_set(claims, name, value) == 0;
}

static bool is_header_safe(const char *token) {
    while (*token > ' ' && *token <= '~') {
        token++;
    }
    return *token == '\0';
}

/* A provider may keep the claims of scopes out of the ID token (OpenID Connect Core 5.4). */
static enum errc complete_claims(const struct redemption *self, const char *access_token,
                                 json_t *claims) {
    const struct sign_in_settings *settings = &self->provider->console;
    struct buf header;
    json_t *info = NULL;
    long status = 0;

    if (self->endpoints.userinfo[0] == '\0' || access_token == NULL ||
        !is_header_safe(access_token) ||
        (sign_in_claim(claims, settings->name_claim) != NULL &&
         sign_in_claim(claims, settings->groups_claim) != NULL)) {
        return OK;
    }
    buf_init(&header, CODE_FLOW_REQUEST);
    buf_append_str(&header, "Authorization: Bearer ");
    buf_append_str(&header, access_token);
    enum errc code = call(self, self->endpoints.userinfo, &header, NULL, &status, &info);
    buf_fini(&header);
    if (code == OK && (status != 200 ||
                       !json_equal(json_object_get(info, "sub"), json_object_get(claims, "sub")))) {
        code = fail(self->provider,
                    "the ID token lacks the claim for the name or the groups, and the UserInfo "
                    "endpoint did not answer with the person's claims in JSON",
                    self->err);
    }
    if (code == OK &&
        !(copy_claim(claims, info, settings->name_claim) &&
          copy_claim(claims, info, settings->groups_claim) && copy_claim(claims, info, "email"))) {
        code = err_default(self->err, ERR_NO_MEMORY);
    }
    json_decref(info);
    return code;
}

enum errc code_flow_redeem(struct web_providers *providers, const struct code_flow *flow,
                           const atomic_bool *is_cancelled, json_t **ret, struct err *err) {
    struct redemption self = {.providers = providers,
                              .flow = flow,
                              .provider = flow->provider,
                              .is_cancelled = is_cancelled,
                              .err = err};
    json_t *tokens = NULL;
    json_t *claims = NULL;
    enum errc code =
        code_flow_discover(providers, flow->provider, is_cancelled, &self.endpoints, err);

    /* Never send one provider's code to another provider (RFC 9207). A dishonest provider
     * could send the browser on to another one, and would not promise to name itself. */
    const bool needs_issuer =
        self.endpoints.names_issuer || web_providers_have_other_console(providers, flow->provider);
    if (code == OK && (needs_issuer || flow->issuer[0] != '\0') &&
        strcmp(flow->issuer, flow->provider->issuer) != 0) {
        return err_set(
            err, ERR_ACCESS_DENIED,
            "The response does not come from %s, where this sign-in began. Sign in again.",
            flow->provider->issuer);
    }
    code = code == OK ? fetch_tokens(&self, &tokens) : code;
    code = code == OK ? verify(&self, json_object_get(tokens, "id_token"), &claims) : code;
    if (code == OK) {
        code = complete_claims(&self, json_string_value(json_object_get(tokens, "access_token")),
                               claims);
    }
    json_decref(tokens);
    if (code != OK) {
        json_decref(claims);
        return code;
    }
    *ret = claims;
    return OK;
}
