#include "server/dev/dev_client.h"

#include "base/local_socket.h"
#include "model/json_guard.h"
#include "net/http_call.h"
#include "server/command/members.h"
#include "server/command/time_option.h"
#include "server/dev/dev.h"
#include "server/dev/fault.h"
#include "server/dev/test/test_folder.h"

#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    /* The dev process may wait for an earlier change of a node, and then for the requested one. */
    ASK_MS = 2 * DEV_CHANGE_MS + 10 * 1000,
    PROBE_MS = 4000,         /* for a question that the dev process answers at once */
    CALL_MS = 5 * 60 * 1000, /* added to a call's own "timeout"; no verb's default is longer */
    TIMEOUT_MS_MAX = 7 * 24 * 3600 * 1000,
    LISTED_MAX = 8,
    HTTP_OK = 200,
    HTTP_UNAVAILABLE = 503,
};

bool dev_client_is_test(const struct dev_client *client) {
    return client->endpoint[0] != '\0';
}

/* ---- the dev socket ---- */

/* Returns false unless a whole response arrives. */
static bool exchange(int fd, const char *line, struct buf *response) {
    char piece[8192];
    ssize_t got;

    if (send(fd, line, strlen(line), MSG_NOSIGNAL) != (ssize_t)strlen(line)) {
        return false;
    }
    while ((got = recv(fd, piece, sizeof(piece), 0)) > 0 && !response->failed) {
        buf_append(response, piece, (size_t)got);
    }
    return got == 0 && !response->failed && response->len > strlen("ok ") &&
           response->data[response->len - 1] == '\n';
}

/* Returns ERR_UNAVAILABLE if no process listens. */
static enum errc ask(const char *folder, const char *line, unsigned timeout_ms, struct buf *answer,
                     struct err *err) {
    AUTO(buf_fini) struct buf response;
    char path[PATH_MAX + sizeof(FAULT_SOCKET)];
    struct err why;
    bool is_complete;
    int fd;

    buf_init(answer, FAULT_ANSWER);
    buf_init(&response, FAULT_ANSWER);
    (void)snprintf(path, sizeof(path), "%s/" FAULT_SOCKET, folder);
    if (local_socket_connect(path, timeout_ms, &fd, &why) != OK) {
        return why.code == ERR_UNAVAILABLE || access(path, F_OK) != 0
                   ? err_set(err, ERR_UNAVAILABLE, "no redoubt dev runs on %s", folder)
                   : err_set(err, ERR_IO, "cannot connect to redoubt dev: %s", why.message);
    }
    is_complete = exchange(fd, line, &response);
    (void)close(fd);
    if (!is_complete) {
        return err_set(err, ERR_IO, "the redoubt dev on %s does not answer", folder);
    }
    response.data[response.len - 1] = '\0';
    if (memcmp(response.data, "ok ", strlen("ok ")) != 0) {
        return err_set(err, ERR_INVALID_REQUEST, "%s", (char *)response.data + strlen("no "));
    }
    buf_append(answer, response.data + strlen("ok "), response.len - strlen("ok "));
    return answer->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

enum errc dev_client_ask(const struct dev_client *client, const char *line, struct buf *answer,
                         struct err *err) {
    return ask(client->folder, line, ASK_MS, answer, err);
}

/* ---- the port ---- */

static enum errc explain_silence(const struct dev_client *client, const struct err *why,
                                 struct err *err) {
    return err_set(err, ERR_IO, "the request to %.200s failed: %.400s. %s", client->endpoint,
                   why->message,
                   strstr(why->message, "certificate") != NULL
                       ? "Set AWS_CA_BUNDLE to ca.crt of the instance's data folder"
                       : "Check that `redoubt dev --test` runs there, and that --endpoint or "
                         "$" DEV_ENDPOINT_VARIABLE " is its current URL");
}

/* Sends GET if `body` is NULL. *ret is NULL if the response is not JSON. */
static enum errc send_http(const struct dev_client *client, const char *verb,
                           const struct buf *body, unsigned timeout_ms, long *ret_status,
                           json_t **ret, struct err *err) {
    char url[2 * PATH_MAX], ca[2 * PATH_MAX];
    const char *bundle = getenv("AWS_CA_BUNDLE");
    struct http_call call = {.method = body != NULL ? "POST" : "GET",
                             .url = url,
                             .headers =
                                 (const char *const[]){"Content-Type: application/json", NULL},
                             .body = body != NULL ? body->data : NULL,
                             .len = body != NULL ? body->len : 0,
                             .networks = HTTP_ANY_NETWORK,
                             .ca = bundle != NULL && bundle[0] != '\0' ? bundle : NULL,
                             .timeout_ms = timeout_ms,
                             .is_cancelled = client->is_cancelled,
                             .is_direct = true};
    struct http_answer answer = {.status = 0};
    struct err why;
    enum errc code;

    (void)snprintf(url, sizeof(url), "%s/_redoubt/%s", client->endpoint, verb);
    (void)snprintf(ca, sizeof(ca), "%s/ca.crt", client->folder);
    call.ca = client->folder[0] != '\0' ? ca : call.ca;
    buf_init(&answer.body, FAULT_ANSWER);
    code = http_call(&call, &answer, &why) == OK ? OK : explain_silence(client, &why, err);
    *ret_status = answer.status;
    *ret = code == OK && answer.body.len > 0
               ? json_guard_load(answer.body.data, answer.body.len, 0, NULL)
               : NULL;
    buf_fini(&answer.body);
    return code;
}

/* Every failure of the control API has the member "error". */
static enum errc explain_status(const struct dev_client *client, long status, const json_t *answer,
                                struct err *err) {
    if (!member_is(answer, "error", "")) {
        return err_set(err, ERR_INVALID_REQUEST, "%s", member_text(answer, "error"));
    }
    return err_set(err, ERR_INVALID_REQUEST,
                   "%.200s has no control API (HTTP status %ld). Only `redoubt dev --test` has "
                   "one. To reach a `redoubt dev` without --test, give --data",
                   client->endpoint, status);
}

enum errc dev_client_is_ready(const struct dev_client *client, bool *ret, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    long status;

    if (send_http(client, "health", NULL, PROBE_MS, &status, &answer, err) != OK) {
        return err->code;
    }
    *ret = status == HTTP_OK && member_bool(answer, "ready");
    return *ret || (status == HTTP_UNAVAILABLE && member_get(answer, "ready") != NULL)
               ? OK
               : explain_status(client, status, answer, err);
}

/* ---- the control API ---- */

static enum errc call_by_socket(const struct dev_client *client, const char *verb,
                                const struct buf *body, unsigned timeout_ms, json_t **ret,
                                struct err *err) {
    AUTO(buf_fini) struct buf line;
    AUTO(buf_fini) struct buf answer = {.data = NULL};

    buf_init(&line, FAULT_LINE + FAULT_CALL_MAX);
    buf_printf(&line, FAULT_CALL "%s ", verb);
    buf_append(&line, body->data, body->len);
    buf_append(&line, "\n", sizeof("\n"));
    if (line.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (ask(client->folder, (const char *)line.data, timeout_ms, &answer, err) != OK) {
        return err->code;
    }
    *ret = json_guard_load(answer.data, answer.len - 1, 0, NULL);
    return *ret != NULL ? OK : err_set(err, ERR_MALFORMED, "the answer of redoubt dev is not JSON");
}

enum errc dev_client_call(const struct dev_client *client, const char *verb, const json_t *body,
                          json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *answer = NULL;
    AUTO(buf_fini) struct buf text;
    unsigned timeout_ms = CALL_MS;
    int64_t own_ms;
    long status;

    buf_init(&text, FAULT_CALL_MAX);
    if (!json_text_write(&text, body, JSON_COMPACT)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the arguments must be UTF-8, and fit into %d bytes of JSON",
                       FAULT_CALL_MAX);
    }
    if (time_span_read(member_text(body, "timeout"), &own_ms) && own_ms <= TIMEOUT_MS_MAX) {
        timeout_ms += (unsigned)own_ms;
    }
    if (client->folder[0] != '\0') {
        return call_by_socket(client, verb, &text, timeout_ms, ret, err);
    }
    if (send_http(client, verb, &text, timeout_ms, &status, &answer, err) != OK) {
        return err->code;
    }
    if (status != HTTP_OK || !json_is_object(answer)) {
        return explain_status(client, status, answer, err);
    }
    *ret = json_incref(answer);
    return OK;
}

/* ---- choosing the instance ---- */

static enum errc open_endpoint(struct dev_client *client, const char *source, const char *endpoint,
                               struct err *err) {
    struct http_url url;
    size_t len = strlen(endpoint);

    if (http_url_read(endpoint, &url, NULL) != OK || url.has_query || len >= PATH_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s must be a URL such as http://127.0.0.1:7401, but it is '%.200s'", source,
                       endpoint);
    }
    while (endpoint[len - 1] == '/') {
        len--;
    }
    *client = (struct dev_client){.folder = ""};
    (void)snprintf(client->endpoint, sizeof(client->endpoint), "%.*s", (int)len, endpoint);
    return OK;
}

static enum errc open_folder(struct dev_client *client, const char *folder, unsigned timeout_ms,
                             struct err *err) {
    AUTO(buf_fini) struct buf endpoint = {.data = NULL};
    const enum errc code = ask(folder, "endpoint\n", timeout_ms, &endpoint, err);

    *client = (struct dev_client){.endpoint = ""};
    (void)snprintf(client->folder, sizeof(client->folder), "%s", folder);
    if (code == OK) {
        (void)snprintf(client->endpoint, sizeof(client->endpoint), "%s", (char *)endpoint.data);
    }
    return code == ERR_INVALID_REQUEST ? OK : code; /* a refusal means that --test is off */
}

struct search {
    size_t n;
    struct dev_client found;
    struct err failure; /* set if the instance runs, but does not answer */
    struct buf choices;
};

static bool is_same_folder(const char *a, const char *b) {
    struct stat st_a, st_b;

    return stat(a, &st_a) == 0 && stat(b, &st_b) == 0 && st_a.st_dev == st_b.st_dev &&
           st_a.st_ino == st_b.st_ino;
}

/* An instance that does not answer counts too, so that a command never goes to the wrong one. */
static void consider(const char *folder, void *arg) {
    struct search *search = arg;
    struct dev_client client;
    struct err why = {.code = OK};
    const enum errc code = open_folder(&client, folder, PROBE_MS, &why);

    if (code == ERR_UNAVAILABLE || (code == OK && !dev_client_is_test(&client)) ||
        is_same_folder(folder, search->found.folder)) {
        return;
    }
    if (++search->n <= LISTED_MAX) {
        buf_printf(&search->choices, "%s--%s %.200s", search->n > 1 ? ", " : "",
                   code == OK ? "endpoint" : "data", code == OK ? client.endpoint : folder);
    }
    search->found = client;
    search->failure = why;
}

static enum errc open_only_instance(struct dev_client *client, struct err *err) {
    struct search search = {.n = 0};

    buf_init(&search.choices, ERR_MESSAGE_MAX);
    test_folder_each(consider, &search);
    *client = search.found;
    *err = search.failure;
    if (search.n == 0) {
        (void)err_set(err, ERR_RESOURCE_NOT_FOUND, "this user runs no `redoubt dev --test`");
    } else if (search.n > 1) {
        (void)err_set(err, ERR_INVALID_REQUEST,
                      "this user runs %zu instances of `redoubt dev --test`. Choose one with "
                      "$" DEV_ENDPOINT_VARIABLE " or, for `redoubt fault`, with an option: %.*s%s",
                      search.n, (int)search.choices.len, (const char *)search.choices.data,
                      search.n > LISTED_MAX ? ", ..." : "");
    }
    buf_fini(&search.choices);
    return err->code;
}

static const char *endpoint_from_environment(void) {
    const char *endpoint = getenv(DEV_ENDPOINT_VARIABLE);

    return endpoint != NULL && endpoint[0] != '\0' ? endpoint : NULL;
}

enum errc dev_client_open_test(struct dev_client *client, struct err *err) {
    const char *endpoint = endpoint_from_environment();

    return endpoint != NULL ? open_endpoint(client, "$" DEV_ENDPOINT_VARIABLE, endpoint, err)
                            : open_only_instance(client, err);
}

enum errc dev_client_open(struct dev_client *client, const char *endpoint, const char *folder,
                          struct err *err) {
    enum errc code = ERR_UNAVAILABLE;

    if (endpoint != NULL) {
        return open_endpoint(client, "--endpoint", endpoint, err);
    }
    if (folder != NULL) {
        return open_folder(client, folder, ASK_MS, err);
    }
    if (endpoint_from_environment() == NULL) {
        code = open_folder(client, DEV_DEFAULT_DATA, ASK_MS, err);
    }
    code = code == ERR_UNAVAILABLE ? dev_client_open_test(client, err) : code;
    return code != ERR_RESOURCE_NOT_FOUND
               ? code
               : err_set(err, code,
                         "no redoubt dev runs on " DEV_DEFAULT_DATA
                         ", and this user runs no `redoubt dev --test`. Give --data or --endpoint");
}
