#include "server/command/client.h"

#include "api/listeners/admin_listener.h"
#include "api/protocol/admin_wire.h"
#include "api/protocol/cure.h"
#include "base/print.h"
#include "base/world.h"
#include "model/json_guard.h"
#include "model/secret_id.h"
#include "net/member_headers.h"
#include "server/command/members.h"
#include "server/command/signed_client.h"
#include "server/command/socket_client.h"

#include <string.h>
#include <time.h>

enum {
    TRIES = 20,
    MOVES_MAX = 3,
    RETRY_MS = 500,
    LOST_REGION_MS = TRIES * RETRY_MS, /* each try at a lost region can take seconds */
    HTTP_UNAVAILABLE = 503,
};

static const struct op *find_operation(const char *name) {
    for (const struct op *const *op = admin_ops; *op != NULL; op++) {
        if (((*op)->admin.via & VIA_SOCKET) != 0 && strcmp((*op)->name, name) == 0) {
            return *op;
        }
    }
    return NULL;
}

bool server_has_operation(const char *operation) {
    return find_operation(operation) != NULL;
}

enum errc server_open_local(struct server *server, const char *path, struct err *err) {
    struct config *config = NULL;
    const enum errc code = config_load(path, &config, err);

    *server = code == OK ? SERVER_OF(config) : (struct server){.region = NULL};
    return code;
}

enum errc server_open(struct server *server, const char *place, bool works_anywhere,
                      struct err *err) {
    if (!signed_client_is_for(place)) {
        return server_open_local(server, place, err);
    }
    *server = (struct server){.endpoint = place, .works_anywhere = works_anywhere};
    const enum errc code = signed_client_region(&server->region, err);

    return code == OK ? signed_client_choose(place, works_anywhere, &server->endpoint,
                                             &server->had_choice, err)
                      : code;
}

void server_close(struct server *server) {
    config_free(server->config);
    *server = (struct server){.region = NULL};
}

/* Strings are written with json_text_string, because jansson would refuse invalid UTF-8.
 * json_text_string replaces the invalid bytes. */
static void write_request(struct buf *out, const json_t *request) {
    AUTO(json_text_release) json_t *members = members_copy(request);
    const char *separator = "", *name;
    const json_t *value;

    buf_append_str(out, "{");
    json_object_foreach(members, name, value) {
        buf_printf(out, "%s\"%s\":", separator, name);
        if (json_is_string(value)) {
            json_text_string(out, json_string_value(value), json_string_length(value));
        } else if (!json_text_write(out, value, JSON_COMPACT | JSON_ENCODE_ANY)) {
            out->failed = true;
        }
        separator = ",";
    }
    buf_append_str(out, "}");
}

static bool is_get(const struct op *op) {
    return strncmp(op->admin.route, "GET ", 4) == 0;
}

static enum errc refuse_long_input(struct err *err) {
    return err_set(err, ERR_INVALID_PARAMETER, "the input is too long for one request");
}

enum errc server_write_local(struct buf *out, const char *operation, const json_t *request,
                             struct err *err) {
    AUTO(buf_fini) struct buf body;
    const struct op *op = find_operation(operation);

    CHECK(op != NULL);
    buf_init(&body, LIMIT_HTTP_BODY);
    write_request(&body, request);
    admin_client_write(out, is_get(op) ? "GET" : "POST", op_admin_path(op),
                       is_get(op) ? NULL : &body);
    return body.failed || out->failed ? refuse_long_input(err) : OK;
}

static enum errc send_local(const struct server *server, const struct op *op,
                            const struct buf *body, struct http_answer *answer, struct err *err) {
    const char *data = server->config->data;
    char socket_path[PATH_MAX];
    int status = 0;
    enum errc code;

    if (!admin_client_path(data, socket_path, sizeof(socket_path))) {
        return err_set(err, ERR_IO, "the path of the data folder is too long");
    }
    code = admin_client_call(socket_path, is_get(op) ? "GET" : "POST", op_admin_path(op),
                             is_get(op) ? NULL : body, &answer->body, &status, err);
    answer->status = status;
    return code == ERR_UNAVAILABLE
               ? err_set(err, code,
                         "no server runs on the data folder %s. Start the node, and try again",
                         data)
               : code;
}

static enum errc send_request(const struct server *server, const char *operation,
                              const json_t *request, struct http_answer *answer, struct err *err) {
    AUTO(buf_fini) struct buf body;
    const struct op *op = find_operation(operation);

    CHECK(op != NULL);
    buf_init(&body, LIMIT_HTTP_BODY);
    write_request(&body, request);
    if (body.failed) {
        return refuse_long_input(err);
    }
    if (server->endpoint == NULL) {
        return send_local(server, op, &body, answer, err);
    }
    if ((op->admin.via & VIA_SIGNATURE) == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "this command does not work through --endpoint. Run it on a node, with "
                       "--config FILE");
    }
    if (server->had_choice && op->class == OP_WRITE && op->admin.site == RUNS_HERE &&
        strcmp(operation, "CreateConsoleLink") != 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "this command changes the node that receives it. Give exactly one URL "
                       "with --endpoint");
    }
    return signed_client_call(server->endpoint, operation, &body, answer, err);
}

/* Returns NULL unless the response names a region that answers in place of the request's own. */
static const char *alternative_in(const json_t *response) {
    const char *region = member_text(response, MEMBER_ALTERNATIVE);

    return region_name_is_valid(region) ? region : NULL;
}

/* Sends the request, and parses the response into *ret if it is JSON. */
static enum errc exchange(struct server *server, const char *operation, const json_t *request,
                          struct http_answer *answer, json_t **ret, struct err *err) {
    buf_reset(&answer->body);
    const enum errc code = send_request(server, operation, request, answer, err);

    json_decref(*ret);
    *ret = code == OK && answer->body.len > 0
               ? json_guard_load(answer->body.data, answer->body.len, JSON_ALLOW_NUL, NULL)
               : NULL;
    server->has_lost_region = answer->status / 100 != 2 && alternative_in(*ret) != NULL;
    return code;
}

/* The error text is in "reason" on the admin socket, and in "Message" or "message" on the API. */
static enum errc describe_refusal(const struct server *server, const struct http_answer *answer,
                                  const json_t *response, struct err *err) {
    static const char *const names[] = {"Message", "message", "reason"};

    if (server->has_lost_region) {
        const char *other = alternative_in(response);

        return err_set(
            err, ERR_INVALID_REQUEST,
            "%s cannot be reached from %s. To run this command in %s instead, set AWS_REGION=%s",
            server->region, other, other, other);
    }
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (member_text(response, names[i])[0] != '\0') {
            (void)err_set(err, ERR_INVALID_REQUEST, "%s", member_text(response, names[i]));
            if (err != NULL) {
                cure_read_advice(response, &err->advice);
            }
            return ERR_INVALID_REQUEST;
        }
    }
    if (server->endpoint == NULL) {
        return err_set(err, ERR_INVALID_REQUEST, "the server refused the request (HTTP status %ld)",
                       answer->status);
    }
    return err_set(
        err, ERR_INVALID_REQUEST,
        "%s does not accept administrative requests (HTTP status %ld). Check that the URL is the "
        "API of a Redoubt node, and check the node's setting [api] administrators",
        server->endpoint, answer->status);
}

/* *ret_status is the HTTP status, or 0 if there was no response. */
static enum errc call_once(struct server *server, const char *operation, const json_t *request,
                           json_t **ret, long *ret_status, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    struct http_answer answer = {.status = 0};
    enum errc code;

    buf_init(&answer.body, ADMIN_ANSWER_MAX);
    code = exchange(server, operation, request, &answer, &response, err);
    /* Behind a balancer, the first alternative may itself be cut off from the next node. */
    for (unsigned n = 0; n < MOVES_MAX && server->has_lost_region && server->works_anywhere; n++) {
        print(stderr, "redoubt: %s cannot be reached, so the command runs in %s.\n", server->region,
              alternative_in(response));
        signed_client_move(alternative_in(response));
        code = exchange(server, operation, request, &answer, &response, err);
    }
    *ret_status = code == OK ? answer.status : 0;
    (void)snprintf(server->refusal, sizeof(server->refusal), "%s",
                   answer.status / 100 != 2 ? member_text(response, "error") : "");
    if (code == OK && answer.status / 100 != 2) {
        code = describe_refusal(server, &answer, response, err);
    } else if (code == OK && !json_is_object(response)) {
        code = err_set(err, ERR_MALFORMED, "the server's response is not a JSON object");
    }
    if (ret != NULL) {
        json_decref(*ret);
        *ret = code == OK ? json_incref(response) : NULL;
    }
    buf_fini(&answer.body);
    return code;
}

enum errc server_call(struct server *server, const char *operation, const json_t *request,
                      json_t **ret, struct err *err) {
    long status;

    return call_once(server, operation, request, ret, &status, err);
}

/* `refusal` is the response's "error" member, and takes precedence over the HTTP status because the
 * API reports some temporary errors as 4xx. `refusal` is empty if the server rejected the request
 * before running the operation, for example during startup. */
static bool is_temporary(const char *refusal, long status) {
    static const char *const words[] = {"busy", "disk_full", "unavailable", "outcome_unknown"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcmp(refusal, words[i]) == 0) {
            return true;
        }
    }
    return refusal[0] == '\0' ? status / 100 == 5
                              : strcmp(refusal, "failed") == 0 && status == HTTP_UNAVAILABLE;
}

enum errc server_retry(struct server *server, const char *operation, const json_t *request,
                       json_t **ret, struct err *err) {
    enum { RETRIES_MS = 30 * 1000 }; /* the server may take seconds for each refusal */
    const struct timespec pause = {.tv_nsec = RETRY_MS * 1000L * 1000L};
    const uint64_t began_ms = world_mono_ms(world_system());

    for (unsigned tries = 1;; tries++) {
        long status;
        const enum errc code = call_once(server, operation, request, ret, &status, err);
        const uint64_t limit_ms = server->has_lost_region ? LOST_REGION_MS : RETRIES_MS;

        if (code == OK || !is_temporary(server->refusal, status) || tries == TRIES ||
            world_mono_ms(world_system()) - began_ms >= limit_ms || nanosleep(&pause, NULL) != 0) {
            return code;
        }
        server->is_unclear |= strcmp(server->refusal, "outcome_unknown") == 0;
    }
}

enum errc server_fetch(struct server *server, const char *operation, const json_t *request,
                       const struct json_struct *table, void *ret, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const enum errc code = server_call(server, operation, request, &response, err);

    return code == OK ? members_read(response, table, ret, err) : code;
}
