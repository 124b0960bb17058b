#include "transfer/aws/service_client.h"

#include "base/world.h"
#include "model/json_guard.h"
#include "model/json_text.h"
#include "net/aws/aws_refusal.h"
#include "net/signed_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CALL_MS = 30 * 1000,
    TRIES = 6,
    FIRST_WAIT_MS = 100, /* doubles with each attempt; half of the wait is random */
    TARGET = 128,
    SENTENCE = 600,
};

struct service_client {
    struct service *service;
    struct http_connections *connections; /* owned */
    service_guard_fn *guard;              /* may be NULL */
    void *guard_arg;
};

struct service_client *service_client_new(struct service *service) {
    struct service_client *client = calloc(1, sizeof(*client));

    if (client != NULL) {
        client->service = service;
        client->connections = http_connections_new();
        if (client->connections == NULL) {
            free(client);
            return NULL;
        }
    }
    return client;
}

void service_client_free(struct service_client *client) {
    if (client != NULL) {
        http_connections_free(client->connections);
        free(client);
    }
}

void service_client_guard(struct service_client *client, service_guard_fn *guard, void *arg) {
    client->guard = guard;
    client->guard_arg = arg;
}

const char *service_client_region(const struct service_client *client) {
    return service_call_template(client->service)->region;
}

static enum errc post(struct service_client *client, const char *operation, const char *body,
                      const struct aws_key *key, struct http_answer *answer, struct err *err) {
    const struct sigv4_signer signer = aws_key_signer(key);
    char target[TARGET];
    struct signed_call call = *service_call_template(client->service);

    (void)snprintf(target, sizeof(target), "secretsmanager.%s", operation);
    call.target = target;
    call.body = body;
    call.len = strlen(body);
    call.timeout_ms = CALL_MS;
    call.connections = client->connections;
    return signed_call(&call, &signer, answer, err);
}

static enum errc read_refusal(const char *operation, const struct http_answer *answer,
                              const json_t *body, struct err *err) {
    const struct aws_refusal refusal = aws_refusal_read(answer->status, body);
    const char *message = refusal.message;

    return err_set(err, refusal.code, "%s: %s%s%.*s", operation,
                   refusal.name[0] != '\0' ? refusal.name
                                           : "the response is not from Secrets Manager",
                   message != NULL ? ": " : "", SENTENCE, message != NULL ? message : "");
}

static enum errc try_once(struct service_client *client, const char *operation, const char *body,
                          struct aws_key *key, json_t **ret, struct err *err) {
    struct http_answer answer = {.status = 0};
    struct err why;
    json_t *json = NULL;
    enum errc code;

    buf_init(&answer.body, LIMIT_FUNCTION_ANSWER);
    code = post(client, operation, body, key, &answer, err);
    if (code == OK && json_text_parse(answer.body.data, answer.body.len, &json, &why) != OK) {
        json = NULL;
    }
    if (code == OK && answer.status == 200 && json != NULL) {
        *ret = json_incref(json);
    } else if (code == OK) {
        code = read_refusal(operation, &answer, json, err);
    } else {
        struct err cause = *err;
        code = err_set(err, ERR_UNAVAILABLE, "%.300s: %.600s",
                       service_call_template(client->service)->endpoint, cause.message);
    }
    json_decref(json);
    buf_fini(&answer.body);
    return code;
}

static bool may_pass(enum errc code) {
    return code == ERR_THROTTLING || code == ERR_UNAVAILABLE || code == ERR_INTERNAL_SERVICE;
}

static uint64_t wait_ms(unsigned tries) {
    const uint64_t most = (uint64_t)FIRST_WAIT_MS << tries;
    uint32_t random;

    world_random(world_system(), &random, sizeof(random));
    return most / 2 + random % (most / 2);
}

static enum errc try_often(struct service_client *client, const char *operation, const char *body,
                           json_t **ret, struct err *err) {
    struct service *service = client->service;
    const atomic_bool *is_cancelled = service_call_template(service)->is_cancelled;
    bool was_renewed = false;
    enum errc code = OK;

    for (unsigned tries = 0; tries < TRIES; tries++) {
        struct aws_key key;
        if (!service_pace_take(service_pace(service))) {
            return err_set(err, ERR_THROTTLING,
                           "the budget of calls to this service is used up for now");
        }
        if ((tries > 0 && may_pass(code) && !service_pace_sleep(wait_ms(tries), is_cancelled)) ||
            !service_pace_wait(service_pace(service), operation, is_cancelled)) {
            return err_set(err, ERR_UNAVAILABLE, "cancelled");
        }
        code = client->guard != NULL ? client->guard(client->guard_arg, err) : OK;
        if (code != OK) {
            return code;
        }
        code = service_key_get(service, &key, err);
        if (code == OK) {
            code = try_once(client, operation, body, &key, ret, err);
        }
        if ((code == ERR_EXPIRED_TOKEN || code == ERR_UNRECOGNIZED_CLIENT) && key.id[0] != '\0' &&
            !was_renewed) {
            struct err why;
            was_renewed = true;
            if (service_key_renew(service, &key, &why) != OK) {
                code = err_set(err, ERR_EXPIRED_TOKEN, "%s", why.message);
                aws_key_fini(&key);
                break;
            }
            aws_key_fini(&key);
            continue;
        }
        aws_key_fini(&key);
        if (!may_pass(code)) {
            break;
        }
    }
    if (code == ERR_INTERNAL_SERVICE) {
        err->code = code = ERR_UNAVAILABLE;
    }
    return code;
}

enum errc service_call(struct service_client *client, const char *operation, json_t *in,
                       json_t **ret, struct err *err) {
    char *body = in != NULL ? json_guard_dump(in, JSON_COMPACT) : NULL;
    enum errc code = body != NULL ? try_often(client, operation, body, ret, err)
                                  : err_default(err, ERR_NO_MEMORY);

    wipe_free(body);
    json_decref(in);
    return code;
}

enum errc service_do(struct service_client *client, const char *operation, json_t *in,
                     struct err *err) {
    json_t *answer = NULL;
    enum errc code = service_call(client, operation, in, &answer, err);

    json_decref(answer);
    return code;
}
