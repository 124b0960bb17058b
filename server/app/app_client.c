#include "server/app/app_client.h"

#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "model/json_guard.h"
#include "model/secret_id.h"
#include "net/aws/aws_credentials.h"
#include "net/aws/aws_refusal.h"
#include "net/member_headers.h"
#include "net/signed_call.h"
#include "server/app/app_settings.h"
#include "server/app/secret_order.h"
#include "server/command/members.h"
#include "server/command/node_key.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* After a fallback, reads go to the fallback region first for this long. Then they try the
     * client's region again, so that they do not stay with a replica that is cut off. */
    FALLBACK_MS = 60 * 1000,
    ONCE_MS = 25 * 1000, /* longer than a node lets a write wait for a new primary */
    /* A single endpoint may be a balancer, which has another member for each new connection. */
    BALANCER_ROUNDS = 3,
    LENIENT_MS = 10 * 1000, /* after no current member was found, no call looks for one this long */
    NOTICE_MS = 60 * 1000,  /* a notice about members that are not current is not repeated sooner */
    BROKEN_ALIKE_MS = 1000,
    REGION = LIMIT_REGION_NAME + 1,
};

struct app_client {
    struct app_settings settings;
    struct endpoints_policy policy;
    struct http_connections *connections; /* owned */
    struct aws_credentials *credentials;  /* owned */
    bool is_healthy[ENDPOINTS_MAX];       /* the endpoint gave a response to its last request */
    bool is_region_guessed;   /* settings.region comes from another endpoint than the first */
    char lost_region[REGION]; /* the region that did not answer before the last fallback */
    uint64_t fallback_end_ms;
    char signed_region[REGION]; /* the last request was signed for it */
    bool is_fallback;
    bool has_named_region; /* the last request named its region, for example by an ARN */
    bool is_behind;        /* the last response came from a region that is not current */
    uint64_t broken_ms;    /* how long the last long poll that broke off had waited */
    uint64_t idle_limit_ms;
    uint64_t lenient_end_ms;
    uint64_t next_notice_ms[2]; /* indexed by `is_behind` */
};

static const char *unless_empty(const char *text) {
    return text[0] != '\0' ? text : NULL;
}

static void copy_region(char out[REGION], const char *region) {
    (void)snprintf(out, REGION, "%s", region);
}

static enum errc get_node_key(const char *path, struct aws_key *ret, struct err *err) {
    struct config *config = NULL;
    enum errc code = config_load(path, &config, err);

    code = code == OK ? node_key_get(config, ret, err) : code;
    config_free(config);
    return code;
}

enum errc app_client_new(const struct app_options *options, struct app_client **ret,
                         struct err *err) {
    struct app_client *client = calloc(1, sizeof(*client));
    enum errc code;

    if (client == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    json_guard_setup();
    code = app_settings_find(options, &client->settings, err);
    if (code == OK) {
        const struct credential_options wanted = {
            .choice = {.name = options->profile},
            .ca = client->settings.ca,
            .source = client->settings.config != NULL ? get_node_key : NULL,
            .source_name = client->settings.config,
            .is_failover = true,
            .is_for_redoubt = true};
        client->policy = (struct endpoints_policy){.total_ms = options->timeout_ms,
                                                   .is_cancelled = options->is_cancelled};
        client->connections = http_connections_new();
        client->credentials = aws_credentials_new(&wanted, false);
        if (client->connections == NULL || client->credentials == NULL) {
            code = err_default(err, ERR_NO_MEMORY);
        }
    }
    if (code != OK) {
        app_client_free(client);
        return code;
    }
    *ret = client;
    return OK;
}

void app_client_free(struct app_client *client) {
    if (client != NULL) {
        aws_credentials_free(client->credentials);
        http_connections_free(client->connections);
        free(client);
    }
}

void app_client_release(struct app_client **client) {
    app_client_free(*client);
    *client = NULL;
}

void app_client_set_timeout(struct app_client *client, uint64_t timeout_ms) {
    client->policy.total_ms = timeout_ms;
}

struct app_origin app_client_origin(const struct app_client *client) {
    const struct endpoints *endpoints = &client->settings.endpoints;

    return (struct app_origin){.url = endpoints->all[endpoints->current].url,
                               .region = client->signed_region,
                               .is_fallback = client->is_fallback,
                               .is_behind = client->is_behind,
                               .idle_limit_ms = client->idle_limit_ms,
                               .is_region_guessed =
                                   client->is_region_guessed && !client->has_named_region};
}

/* --- choosing an endpoint --- */

static bool *health_of(struct app_client *client, const struct endpoint *endpoint) {
    return &client->is_healthy[endpoint - client->settings.endpoints.all];
}

static struct http_call prepare_call(const struct app_client *client,
                                     const struct endpoint_attempt *attempt,
                                     const atomic_bool *is_cancelled) {
    return (struct http_call){.url = attempt->endpoint->url,
                              .networks = HTTP_ANY_NETWORK,
                              .ca = unless_empty(client->settings.ca),
                              .timeout_ms = attempt->timeout_ms,
                              .is_cancelled = is_cancelled,
                              .connections = client->connections,
                              .is_direct = client->settings.config != NULL};
}

/* A probe finds a sealed or leaderless node at once, while a request would wait there for seconds.
 * After the first round such a node is tried anyway, because it may still serve stale reads. */
static enum errc probe(struct app_client *client, const struct endpoint_attempt *attempt,
                       const struct http_call *how, bool must_be_ready, struct err *err) {
    const bool has_choice = attempt->round == 0 && client->settings.endpoints.n > 1;
    bool is_ready = false;
    const enum errc code = must_be_ready ? endpoint_probe(attempt->endpoint, how, &is_ready, err)
                                         : endpoint_check(attempt, how, &is_ready, err);

    if (code == OK && client->settings.region[0] == '\0') {
        copy_region(client->settings.region, attempt->endpoint->region);
        client->is_region_guessed = attempt->endpoint != client->settings.endpoints.all;
    }
    *health_of(client, attempt->endpoint) = is_ready;
    return code == OK && !is_ready && (must_be_ready || has_choice)
               ? err_set(err, ERR_UNAVAILABLE, "the node is not ready")
               : code;
}

/* Without a region, the first endpoint decides it, so a faster one must not overtake that one. */
static enum errc try_endpoints(struct app_client *client, struct endpoints_policy policy,
                               endpoint_attempt_fn *attempt, void *arg, struct err *err) {
    const struct http_call probes = {.ca = unless_empty(client->settings.ca)};

    policy.probes = client->settings.region[0] != '\0' ? &probes : NULL;
    return endpoints_try(&client->settings.endpoints, &policy, attempt, arg, err);
}

struct foreign_try {
    struct app_client *client;
    app_attempt_fn *attempt;
    void *arg;
};

static enum errc attempt_foreign(void *arg, const struct endpoint_attempt *attempt,
                                 struct err *err) {
    const struct foreign_try *try = arg;
    const struct http_call call =
        prepare_call(try->client, attempt, try->client->policy.is_cancelled);
    const enum errc code = probe(try->client, attempt, &call, false, err);

    return code == OK ? try->attempt(try->arg, attempt->endpoint, &call, err) : code;
}

enum errc app_try(struct app_client *client, app_attempt_fn *attempt, void *arg, struct err *err) {
    struct foreign_try try = {.client = client, .attempt = attempt, .arg = arg};
    const enum errc code = try_endpoints(client, client->policy, attempt_foreign, &try, err);

    client->is_fallback = client->has_named_region = false;
    copy_region(client->signed_region, client->settings.region);
    return code;
}

/* --- ARNs in a request --- */

/* Returns the secret id with the index `i`, or NULL after the last. */
static json_t *id_at(const json_t *body, size_t i) {
    json_t *single = json_object_get(body, "SecretId");

    return single == NULL ? json_array_get(json_object_get(body, "SecretIdList"), i)
           : i == 0       ? single
                          : NULL;
}

static bool read_arn(const json_t *text, struct secret_id *ret) {
    return json_is_string(text) && secret_id_parse(json_string_value(text), ret, NULL) == OK &&
           ret->is_arn;
}

static void find_arn_region(const json_t *body, char out[REGION]) {
    struct secret_id id;

    for (size_t i = 0; out[0] == '\0' && id_at(body, i) != NULL; i++) {
        if (read_arn(id_at(body, i), &id)) {
            copy_region(out, id.region);
        }
    }
}

/* Returns the body as text, with the region `to` in all ARNs of the region `from`. A replica's ARN
 * differs from the primary's only in the region. The caller frees the text with wipe_free. */
static char *write_body(const json_t *body, const char *from, const char *to) {
    AUTO(json_text_release) json_t *copy = members_copy(body);
    char arn[ARN_MAX + 2 * REGION + 256];
    struct secret_id id;

    for (size_t i = 0; strcmp(from, to) != 0 && id_at(copy, i) != NULL; i++) {
        if (read_arn(id_at(copy, i), &id) && strcmp(id.region, from) == 0) {
            (void)snprintf(arn, sizeof(arn), "arn:%s:secretsmanager:%s:%s:secret:%s%s%s",
                           id.partition, to, id.account, id.name, id.suffix[0] != '\0' ? "-" : "",
                           id.suffix);
            if (json_string_set(id_at(copy, i), arn) != 0) {
                return NULL;
            }
        }
    }
    return json_guard_dump(copy, JSON_COMPACT);
}

/* --- one request --- */

struct calling {
    struct app_client *client;
    const struct app_request *request;
    const atomic_bool *is_cancelled;
    char region[REGION]; /* the request's own region; "" until a server has named it */
    bool may_fall_back, prefers_fallback;
    bool was_renewed;
    /* For each endpoint, the last round in which it gave no response or was not ready, plus 1. */
    unsigned failed_round[ENDPOINTS_MAX];
    char no_route[REGION];      /* a region that did not reach `region` in the first round */
    unsigned n_strict_rounds;   /* these rounds ask for a current member */
    bool has_left_member;       /* a member that is not current has refused the request */
    char behind_ms[HTTP_ASKED]; /* the response's MEMBER_BEHIND_HEADER */
    json_t *response;           /* owned */
};

/* The request as one attempt sends it. */
struct sending {
    const struct endpoint *endpoint;
    struct http_call how;
    const char *region;
    const char *same_as; /* the secret must be the one that this region has, or NULL */
    bool is_fallback;
    unsigned round;
};

static bool reads_value(const struct calling *calling) {
    const char *target = calling->request->target;

    return target != NULL && strcmp(target, "secretsmanager.GetSecretValue") == 0;
}

/* The next probe decides the region anew, so that the first endpoint counts when it is back. */
static void forget_region(struct calling *calling, const struct sending *sending) {
    struct app_client *client = calling->client;

    calling->failed_round[sending->endpoint - client->settings.endpoints.all] = sending->round + 1;
    calling->region[0] = client->settings.region[0] = '\0';
    client->is_region_guessed = false;
}

/* A server of a former release does not confirm a replica, and is treated as if it had none. */
static enum errc refuse_namesake(struct calling *calling, const struct sending *sending,
                                 struct err *err) {
    if (strcmp(sending->same_as, MEMBER_EVERY_REGION) != 0) {
        return err_set(
            err, ERR_UNAVAILABLE,
            "%s did not answer, and %s has no such secret or version that is known to be "
            "a replica. To read a secret of %s itself, use its name and --region %s",
            calling->region, sending->region, sending->region, sending->region);
    }
    (void)err_set(err, ERR_UNAVAILABLE,
                  "no region is set, and the first endpoint, which would decide it, does not "
                  "answer. %s has no such secret or version that all regions are known to share. "
                  "If you mean that region, use --region %s, or set AWS_REGION",
                  sending->region, SHELL(sending->region));
    forget_region(calling, sending);
    return ERR_UNAVAILABLE;
}

static enum errc take_response(struct calling *calling, const struct sending *sending,
                               const struct http_answer *answer, json_t *json, struct err *err) {
    const char *behind_ms = answer->asked[SIGNED_CALL_BEHIND];

    if (sending->same_as != NULL &&
        strcmp(answer->asked[SIGNED_CALL_SAME], sending->same_as) != 0) {
        return refuse_namesake(calling, sending, err);
    }
    if (reads_value(calling) &&
        !secret_order_admits(calling->request->body, json, answer->asked[SIGNED_CALL_POSITION],
                             behind_ms[0] == '\0') &&
        !(calling->request->may_go_back && sending->round > calling->n_strict_rounds)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this member has an older version than the one that was read before");
    }
    memcpy(calling->behind_ms, behind_ms, sizeof(calling->behind_ms));
    calling->response = json_incref(json);
    return OK;
}

static enum errc read_response(struct calling *calling, const struct sending *sending,
                               const struct http_answer *answer, struct err *err) {
    AUTO(json_text_release)
    json_t *json = answer->body.len > 0
                       ? json_guard_load(answer->body.data, answer->body.len, JSON_ALLOW_NUL, NULL)
                       : NULL;
    const struct aws_refusal refusal = aws_refusal_read(answer->status, json);
    const char *message =
        refusal.message != NULL && refusal.message[0] != '\0' ? refusal.message : refusal.name;
    const bool is_misplaced = refusal.code == ERR_INVALID_SIGNATURE &&
                              strstr(message, "should be scoped to a valid Region") != NULL;

    if (answer->status == 200 && json_is_object(json)) {
        return take_response(calling, sending, answer, json, err);
    }
    if (answer->status == MEMBER_REFUSAL_STATUS && answer->asked[SIGNED_CALL_BEHIND][0] != '\0') {
        calling->has_left_member = true;
        return err_set(err, ERR_UNAVAILABLE, "the region is not current");
    }
    if (is_misplaced) {
        return err_set(err,
                       calling->client->settings.endpoints.n > 1 ? ERR_UNAVAILABLE : refusal.code,
                       "the server does not serve the region %s. Choose its region with --region",
                       sending->region);
    }
    if (refusal.name[0] == '\0') {
        (void)err_set(err, ERR_UNAVAILABLE,
                      "the response is not from the API of a secret server (HTTP status %ld)",
                      answer->status);
    } else if (answer->status >= 500 || refusal.code == ERR_THROTTLING) {
        (void)err_set(err, ERR_UNAVAILABLE, "%s", message);
    } else if (sending->same_as != NULL && refusal.code == ERR_RESOURCE_NOT_FOUND) {
        (void)refuse_namesake(calling, sending, err);
    } else {
        (void)err_set(err, refusal.code, "%s", message);
    }
    if (err->code == ERR_UNAVAILABLE && calling->request->kind == APP_WRITE_ONCE &&
        answer->status >= 500) {
        err->code = ERR_OUTCOME_UNKNOWN;
    }
    return err->code;
}

/* Detects a balancer's idle timeout. A node's failure also interrupts a long poll, so only two
 * interruptions after about the same duration count. */
static void note_broken_wait(struct app_client *client, uint64_t took_ms) {
    if (took_ms < BROKEN_ALIKE_MS) {
        return;
    }
    if (took_ms < client->broken_ms + BROKEN_ALIKE_MS &&
        client->broken_ms < took_ms + BROKEN_ALIKE_MS) {
        client->idle_limit_ms = took_ms;
    }
    client->broken_ms = took_ms;
}

static enum errc post(struct calling *calling, const struct sending *sending,
                      const struct aws_key *key, struct err *err) {
    const struct app_request *request = calling->request;
    const bool is_once = request->kind == APP_WRITE_ONCE;
    const struct sigv4_signer signer = aws_key_signer(key);
    char *body = write_body(request->body, calling->region, sending->region);
    const char *text = request->form != NULL ? request->form : body;
    const struct signed_call call = {
        .endpoint = sending->endpoint->url,
        .target = request->target,
        .service = request->service != NULL ? request->service : "secretsmanager",
        .region = sending->region,
        .body = text,
        .len = text != NULL ? strlen(text) : 0,
        .ca = sending->how.ca,
        .timeout_ms = is_once ? ONCE_MS : sending->how.timeout_ms + request->wait_ms,
        .is_cancelled = calling->is_cancelled,
        .connections = sending->how.connections,
        .is_direct = sending->how.is_direct,
        .wants_json = request->form != NULL,
        .is_long_poll = request->wait_ms > 0,
        .needs_current = sending->round < calling->n_strict_rounds && !sending->is_fallback,
        .wants_position = reads_value(calling),
        .same_as = sending->same_as};
    const uint64_t began_ms = world_mono_ms(world_system());
    struct http_answer answer = {.status = 0};
    enum errc code;

    buf_init(&answer.body, LIMIT_FUNCTION_ANSWER);
    code =
        body != NULL ? signed_call(&call, &signer, &answer, err) : err_default(err, ERR_NO_MEMORY);
    *health_of(calling->client, sending->endpoint) = code == OK && answer.status < 500;
    /* If a long poll exceeds a balancer's idle timeout, the balancer answers 502 or 504, or closes
     * the connection. */
    if (request->wait_ms > 0 &&
        (code == ERR_UNAVAILABLE || answer.status == 502 || answer.status == 504) &&
        (calling->is_cancelled == NULL || !atomic_load(calling->is_cancelled))) {
        note_broken_wait(calling->client, world_mono_ms(world_system()) - began_ms);
    }
    if (code == OK) {
        code = read_response(calling, sending, &answer, err);
    } else if (code == ERR_UNAVAILABLE && is_once) {
        code = err->code = ERR_OUTCOME_UNKNOWN;
    }
    buf_fini(&answer.body);
    wipe_free(body);
    return code;
}

/* Callers must be able to tell a refusal of credentials from a refusal of the secret. */
static enum errc blame_credentials(enum errc code, struct err *err) {
    if (code != OK && code != ERR_UNAVAILABLE && code != ERR_NO_MEMORY) {
        code = err->code = ERR_MISSING_AUTHENTICATION;
    }
    return code;
}

static enum errc send_signed(struct calling *calling, const struct sending *sending,
                             struct err *err) {
    struct aws_credentials *credentials = calling->client->credentials;
    const char *place = unless_empty(sending->endpoint->region);
    enum errc code;

    aws_credentials_redirect(credentials, sending->endpoint->url,
                             place != NULL ? place : sending->region, sending->how.timeout_ms);
    for (;;) {
        AUTO(aws_key_fini) struct aws_key key = {.id = ""};
        struct err why;
        enum errc renewal;

        code = aws_credentials_get(credentials, calling->is_cancelled, &key, err);
        if (code != OK) {
            return blame_credentials(code, err);
        }
        code = post(calling, sending, &key, err);
        if ((code != ERR_EXPIRED_TOKEN && code != ERR_UNRECOGNIZED_CLIENT) ||
            calling->was_renewed) {
            return code;
        }
        renewal = aws_credentials_renew(credentials, &key, calling->is_cancelled, &why);
        if (renewal != OK) {
            /* If the source has no other key, the server's refusal is the better explanation. */
            return renewal == ERR_EXPIRED_TOKEN
                       ? code
                       : blame_credentials(err_set(err, renewal, "%s", why.message), err);
        }
        calling->was_renewed = true;
    }
}

/* Probes the endpoint if that is needed, and decides the request's region if it is unknown. */
static enum errc check_endpoint(struct calling *calling, const struct endpoint_attempt *attempt,
                                const struct http_call *how, struct err *err) {
    struct app_client *client = calling->client;
    const bool is_once = calling->request->kind == APP_WRITE_ONCE;
    const bool needs_region = calling->region[0] == '\0' ||
                              (calling->request->is_local && attempt->endpoint->region[0] == '\0');
    const bool is_doubtful =
        client->settings.endpoints.n > 1 && !*health_of(client, attempt->endpoint);
    const enum errc code =
        is_once || needs_region || is_doubtful ? probe(client, attempt, how, is_once, err) : OK;

    if (calling->region[0] == '\0') {
        copy_region(calling->region, client->settings.region);
    }
    /* The guess may be another region, where the same name means another secret. */
    if (code == OK && app_client_origin(client).is_region_guessed &&
        (calling->request->kind != APP_READ || calling->request->has_no_fallback)) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "no region is set, and the first endpoint, which would decide it, does not "
                       "answer. Another endpoint belongs to %s. If you mean that region, use "
                       "--region, or set AWS_REGION",
                       client->settings.region);
    }
    return code == OK && calling->region[0] == '\0'
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "no region is set, and %s does not name its region. Use --region, or set "
                         "AWS_REGION",
                         attempt->endpoint->url)
               : code;
}

static bool is_foreign(const struct calling *calling, const struct endpoint *endpoint) {
    return endpoint->region[0] != '\0' && strcmp(endpoint->region, calling->region) != 0;
}

static enum errc attempt_call(void *arg, const struct endpoint_attempt *attempt, struct err *err) {
    struct calling *calling = arg;
    struct app_client *client = calling->client;
    const struct endpoint *endpoint = attempt->endpoint;
    unsigned *failed_round = &calling->failed_round[endpoint - client->settings.endpoints.all];
    struct sending sending = {.endpoint = endpoint,
                              .round = attempt->round,
                              .how = prepare_call(client, attempt, calling->is_cancelled),
                              .is_fallback = calling->may_fall_back &&
                                             (attempt->pass == 0) == calling->prefers_fallback};
    enum errc code;

    /* The request's own region lives, and is asked again before another region's replica is. */
    if (sending.is_fallback && calling->has_left_member &&
        attempt->round < calling->n_strict_rounds) {
        return ERR_UNAVAILABLE;
    }
    /* Each of these attempts could cost a timeout, and would fail like an earlier one. */
    if (*failed_round == attempt->round + 1 ||
        (sending.is_fallback && !is_foreign(calling, endpoint)) ||
        (!sending.is_fallback && attempt->round == 0 && calling->no_route[0] != '\0' &&
         strcmp(calling->no_route, endpoint->region) == 0)) {
        return ERR_UNAVAILABLE;
    }
    code = check_endpoint(calling, attempt, &sending.how, err);
    if (code != OK) {
        *failed_round = attempt->round + 1;
        return code;
    }
    sending.region =
        (sending.is_fallback || calling->request->is_local) && is_foreign(calling, endpoint)
            ? endpoint->region
            : calling->region;
    if (json_object_get(calling->request->body, "SecretId") != NULL) {
        sending.same_as = app_client_origin(client).is_region_guessed ? MEMBER_EVERY_REGION
                          : sending.is_fallback                       ? calling->region
                                                                      : NULL;
    }
    code = send_signed(calling, &sending, err);
    if (code != ERR_UNAVAILABLE) {
        copy_region(client->signed_region, sending.region);
        client->is_fallback = sending.is_fallback;
    } else if (calling->may_fall_back && !sending.is_fallback && calling->region[0] != '\0' &&
               is_foreign(calling, endpoint)) {
        copy_region(calling->no_route, endpoint->region);
    }
    return code;
}

static enum errc run_call(struct calling *calling, struct err *err) {
    struct app_client *client = calling->client;
    struct endpoints_policy policy = client->policy;

    policy.is_cancelled = calling->is_cancelled;
    policy.n_passes = calling->may_fall_back ? 2 : 1;
    client->is_fallback = false;
    return try_endpoints(client, policy, attempt_call, calling, err);
}

static void note_member(const struct calling *calling, uint64_t now_ms) {
    struct app_client *client = calling->client;
    const char *url = app_client_origin(client).url;
    const unsigned long long age_s = strtoull(calling->behind_ms, NULL, 10) / 1000;

    client->is_behind = calling->behind_ms[0] != '\0';
    if (client->is_behind && calling->has_left_member) {
        client->lenient_end_ms = now_ms + LENIENT_MS;
    }
    if (!calling->has_left_member || now_ms < client->next_notice_ms[client->is_behind]) {
        return;
    }
    client->next_notice_ms[client->is_behind] = now_ms + NOTICE_MS;
    if (!client->is_behind) {
        print(stderr, "redoubt: a region was not current, so another member answers at %s.\n", url);
    } else if (age_s > 0) {
        print(stderr,
              "redoubt: no current region answers. The answer of %s may be %llu seconds old.\n",
              url, age_s);
    } else {
        print(stderr, "redoubt: no current region answers. The answer of %s may be outdated.\n",
              url);
    }
}

/* When the machine's files have changed, the kept connections are closed, because they cache the
 * former authorities. */
static void follow_machine(struct app_client *client) {
    if (app_settings_refresh(&client->settings)) {
        memset(client->is_healthy, 0, sizeof(client->is_healthy));
        http_connections_free(client->connections);
        client->connections = http_connections_new(); /* with NULL, no connection is kept */
    }
}

enum errc app_call(struct app_client *client, const struct app_request *request, json_t **ret,
                   struct err *err) {
    follow_machine(client);

    const struct endpoints *endpoints = &client->settings.endpoints;
    struct calling calling = {
        .client = client,
        .request = request,
        .is_cancelled =
            request->is_cancelled != NULL ? request->is_cancelled : client->policy.is_cancelled,
        .may_fall_back = request->kind == APP_READ && request->region == NULL &&
                         !request->has_no_fallback && !request->is_local &&
                         (endpoints->n > 1 || endpoints->all[0].is_labelled)};
    struct err why;
    enum errc code;

    client->idle_limit_ms = 0;
    copy_region(calling.region, request->region != NULL ? request->region : "");
    find_arn_region(request->body, calling.region);
    client->has_named_region = calling.region[0] != '\0' || request->is_local;
    if (calling.region[0] == '\0') {
        copy_region(calling.region, client->settings.region);
    }
    calling.prefers_fallback = calling.may_fall_back &&
                               strcmp(calling.region, client->lost_region) == 0 &&
                               world_mono_ms(world_system()) < client->fallback_end_ms;
    if (world_mono_ms(world_system()) >= client->lenient_end_ms) {
        calling.n_strict_rounds = endpoints->n > 1 ? 1 : BALANCER_ROUNDS;
    }
    code = run_call(&calling, &why);
    /* Another region's refusal counts only after the request's own region has been tried. */
    if (code != OK && code != ERR_UNAVAILABLE && client->is_fallback && calling.prefers_fallback) {
        calling.prefers_fallback = false;
        memset(calling.failed_round, 0, sizeof(calling.failed_round));
        code = run_call(&calling, &why);
    }
    if (code == OK && client->is_fallback && !calling.prefers_fallback) {
        copy_region(client->lost_region, calling.region);
        client->fallback_end_ms = world_mono_ms(world_system()) + FALLBACK_MS;
    } else if (code == OK && !client->is_fallback && calling.prefers_fallback) {
        client->fallback_end_ms = 0;
    }
    if (code == OK) {
        note_member(&calling, world_mono_ms(world_system()));
    }
    if (ret != NULL && code == OK) {
        *ret = json_incref(calling.response);
    }
    json_decref(calling.response);
    return code == OK ? OK : err_set(err, code, "%s", why.message);
}
