#include "server/command/signed_client.h"

#include "net/aws/aws_credentials.h"
#include "net/aws/endpoints.h"
#include "net/signed_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TIMEOUT_MS = LIMIT_ADMIN_MS + 10 * 1000, TARGET = 128, STS_TEXT = 16 * 1024 };

static struct aws_profile_choice choice;
static struct aws_profile profile;
static const char *given_ca;
static enum { UNREAD, READ } state;
static struct err profile_err; /* why the profile could not be read */
/* Cached, because a credential_process may take seconds or prompt for an MFA code. */
static struct aws_credentials *credentials;

static void forget(void) {
    aws_credentials_free(credentials);
}

static enum errc read_profile(struct err *err) {
    if (state == UNREAD) {
        state = READ;
        profile_err.code = aws_profile_read(&choice, &profile, &profile_err);
    }
    if (profile_err.code != OK) {
        *err = profile_err;
    }
    return profile_err.code;
}

enum errc signed_client_configure(const char *profile_name, const char *region, const char *ca,
                                  struct err *err) {
    choice.name = profile_name != NULL ? profile_name : choice.name;
    given_ca = ca != NULL ? ca : given_ca;
    const enum errc code = profile_name != NULL || region != NULL ? read_profile(err) : OK;

    if (code == OK && region != NULL) {
        signed_client_move(region);
    }
    return code;
}

const char *signed_client_ca(void) {
    struct err ignored;

    if (given_ca != NULL) {
        return given_ca;
    }
    return read_profile(&ignored) == OK && profile.ca[0] != '\0' ? profile.ca : NULL;
}

const char *signed_client_endpoint(void) {
    struct err ignored;

    if (aws_variable(ENDPOINTS_VARIABLE) != NULL &&
        signed_client_is_for(aws_variable(ENDPOINTS_VARIABLE))) {
        return aws_variable(ENDPOINTS_VARIABLE);
    }
    return read_profile(&ignored) == OK && profile.endpoint[0] != '\0' ? profile.endpoint : NULL;
}

enum errc signed_client_region(const char **ret, struct err *err) {
    enum errc code = read_profile(err);

    if (code == OK && profile.region[0] == '\0') {
        code = err_set(
            err, ERR_INVALID_PARAMETER,
            "no region is set. Use --region, or set AWS_REGION, or `region` in the AWS profile");
    }
    *ret = profile.region;
    return code;
}

void signed_client_move(const char *region) {
    (void)snprintf(profile.region, sizeof(profile.region), "%s", region);
}

static const char *without_region(const char *place) {
    const size_t len = strcspn(place, "=:/");

    return place[len] == '=' ? place + len + 1 : place;
}

bool signed_client_is_for(const char *place) {
    const char *url = without_region(place);

    return strncmp(url, "http://", 7) == 0 || strncmp(url, "https://", 8) == 0;
}

/* The first round looks for a node that is ready. Later rounds accept any node, because many
 * commands exist to repair a region that is not ready. A second pass accepts the nodes of other
 * regions, which forward a request or name their region instead. */
static enum errc check_node(void *arg, const struct endpoint_attempt *attempt, struct err *err) {
    const struct http_call how = {.ca = signed_client_ca(), .timeout_ms = attempt->timeout_ms};
    const char *region = attempt->endpoint->region;
    bool is_ready = false;
    enum errc code = OK;

    if (attempt->pass > 0 || region[0] == '\0' || strcmp(region, profile.region) == 0) {
        code = endpoint_check(attempt, &how, &is_ready, err);
    }
    if (code == OK && attempt->pass == 0 && strcmp(region, profile.region) != 0) {
        return err_set(err, ERR_UNAVAILABLE, "it is not a node of %s", profile.region);
    }
    return code == OK && !is_ready && attempt->round == 0
               ? err_set(err, ERR_UNAVAILABLE, "the node is not ready")
               : code;
}

enum errc signed_client_choose(const char *place, bool takes_any_region, const char **ret,
                               bool *ret_had_choice, struct err *err) {
    const struct http_call probes = {.ca = signed_client_ca()};
    const struct endpoints_policy policy = {.n_passes = takes_any_region ? 2 : 1,
                                            .probes = &probes};
    static struct endpoints endpoints;
    enum errc code;

    *ret = place;
    *ret_had_choice = false;
    if (strpbrk(place, ", \t\n") == NULL && without_region(place) == place) {
        return OK;
    }
    endpoints.n = endpoints.current = 0;
    endpoints.has_answered = false;
    code = endpoints_add(&endpoints, place, err);
    *ret_had_choice = endpoints.n > 1;
    if (code == OK && endpoints.n > 1) {
        code = endpoints_try(&endpoints, &policy, check_node, NULL, err);
    }
    *ret = endpoints.all[endpoints.current].url;
    return code;
}

static enum errc get_key(const char *endpoint, struct aws_key *ret, struct err *err) {
    const struct credential_options options = {.choice = choice,
                                               .endpoint = endpoint,
                                               .ca = given_ca,
                                               .region = profile.region,
                                               .is_for_redoubt = true};
    enum errc code;

    if (credentials == NULL) {
        credentials = aws_credentials_new(&options, false);
        if (credentials == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        (void)atexit(forget);
    }
    code = aws_credentials_get(credentials, NULL, ret, err);
    /* Replace the error code, or callers would take a code such as ERR_UNAVAILABLE to mean that the
     * server is down. */
    if (code != OK && code != ERR_NO_MEMORY) {
        err->code = code = ERR_INVALID_PARAMETER;
    }
    return code;
}

/* `target` is the X-Amz-Target header, or NULL for AWS's Query protocol, which STS uses. */
static enum errc send_signed(const char *endpoint, const char *service, const char *target,
                             const struct buf *body, struct http_answer *answer, struct err *err) {
    const struct signed_call call = {.endpoint = endpoint,
                                     .target = target,
                                     .service = service,
                                     .region = profile.region,
                                     .body = body->data,
                                     .len = body->len,
                                     .ca = signed_client_ca(),
                                     .timeout_ms = TIMEOUT_MS};
    AUTO(aws_key_fini) struct aws_key key = {.id = ""};
    struct sigv4_signer signer;
    struct http_url url;
    struct err why;
    enum errc code = get_key(endpoint, &key, err);

    if (code != OK) {
        return code;
    }
    if (http_url_read(endpoint, &url, err) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--endpoint %s: must be https://HOST[:PORT] or http://HOST[:PORT]",
                       endpoint);
    }
    signer = aws_key_signer(&key);
    code = signed_call(&call, &signer, answer, &why);
    return code == OK ? OK : err_set(err, code, "%s: %.400s", endpoint, why.message);
}

enum errc signed_client_call(const char *endpoint, const char *operation, const struct buf *body,
                             struct http_answer *answer, struct err *err) {
    char target[TARGET];

    (void)snprintf(target, sizeof(target), "redoubt.%s", operation);
    return send_signed(endpoint, "redoubt", target, body, answer, err);
}

/* Copies the text that follows the first `tag` in `xml`. Returns false if there is none. */
static bool read_element(const struct buf *xml, const char *tag, char *out, size_t size) {
    const char *at = xml->failed ? NULL : strstr((const char *)xml->data, tag);

    at = at != NULL ? at + strlen(tag) : "";
    (void)snprintf(out, size, "%.*s", (int)strcspn(at, "<"), at);
    return out[0] != '\0';
}

enum errc signed_client_account(const char *endpoint, char out[LIMIT_ACCOUNT + 1],
                                struct err *err) {
    struct http_answer answer = {.status = 0};
    AUTO(buf_fini) struct buf body;
    char message[512];
    enum errc code;

    buf_init(&body, STS_TEXT);
    buf_init(&answer.body, STS_TEXT);
    buf_append_str(&body, "Action=GetCallerIdentity&Version=2011-06-15");
    code = send_signed(endpoint, "sts", NULL, &body, &answer, err);
    buf_append_u8(&answer.body, '\0');
    if (code == OK && !read_element(&answer.body, "<Account>", out, LIMIT_ACCOUNT + 1)) {
        (void)read_element(&answer.body, "<Message>", message, sizeof(message));
        code = err_set(err, ERR_INVALID_REQUEST,
                       "%s did not name the account of the access key (HTTP status %ld). %s",
                       endpoint, answer.status, message);
    }
    buf_fini(&answer.body);
    return code;
}
