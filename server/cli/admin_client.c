#include "server/cli/admin_client.h"

#include "api/admin/admin_request.h"
#include "base/print.h"
#include "model/json_guard.h"
#include "server/command/client.h"
#include "server/command/signed_client.h"

#include <string.h>

void print_json_row(const char *comma, const struct json_struct *table, const void *row) {
    struct buf text;

    buf_init(&text, ADMIN_ANSWER_MAX);
    json_struct_write(&text, table, row);
    print(stdout, "%s\n%.*s", comma, (int)text.len, (const char *)text.data);
    buf_fini(&text);
}

enum errc admin_client_ask(const char *place, const char *path, const struct admin_ask *ask,
                           bool *ret_is_unclear, struct buf *answer, struct err *err) {
    static struct config config;
    const struct admin_row *row = admin_row_find(ask != NULL ? "POST" : "GET", path, strlen(path));
    const char *name = row->op != NULL      ? row->op->name
                       : row->event != NULL ? row->event
                                            : "ListInvitations";
    struct server server = {.config = &config,
                            .endpoint = signed_client_is_for(place) ? place : NULL};
    AUTO(json_text_release) json_t *request = NULL;
    AUTO(json_text_release) json_t *response = NULL;
    enum errc code;

    (void)snprintf(config.data, sizeof(config.data), "%s", place);
    buf_init(answer, ADMIN_ANSWER_MAX);
    if (ask != NULL) {
        admin_ask_write(answer, ask);
        request = json_guard_load(answer->data, answer->len, 0, NULL);
        buf_reset(answer);
        if (request == NULL) {
            return err_set(err, ERR_INVALID_PARAMETER, "the input is too long for one request");
        }
    }
    code = (ret_is_unclear != NULL ? server_retry : server_call)(&server, name, request, &response,
                                                                 err);
    if (server.is_unclear && ret_is_unclear != NULL) {
        *ret_is_unclear = true;
    }
    if (code == OK && !json_text_write(answer, response, JSON_COMPACT)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

enum errc admin_client_fetch(const char *place, const char *path, const struct admin_ask *ask,
                             bool *ret_is_unclear, const struct json_struct *table, void *ret,
                             struct err *err) {
    struct buf answer;
    enum errc code = admin_client_ask(place, path, ask, ret_is_unclear, &answer, err);

    if (code == OK && json_struct_read(table, answer.data, answer.len, ret, NULL) != OK) {
        code = err_set(err, ERR_MALFORMED, "the server's answer cannot be read");
    }
    buf_fini(&answer);
    return code;
}

enum errc admin_client_print(const char *place, const char *path, const struct admin_ask *ask,
                             bool *ret_is_unclear, FILE *out, struct err *err) {
    struct buf answer;
    enum errc code = admin_client_ask(place, path, ask, ret_is_unclear, &answer, err);

    if (code == OK && out != NULL) {
        print_json(out, answer.data, answer.len);
    }
    buf_fini(&answer);
    return code;
}
