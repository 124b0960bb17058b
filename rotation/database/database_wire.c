#include "rotation/database/database_wire.h"

#include "model/json_guard.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

static const char *const engine_names[] = {
    [DATABASE_POSTGRES] = "postgres", [DATABASE_MYSQL] = "mysql"};
static const char *const part_names[] = {"next", "current", "previous", "master"};

/* --- the task --- */

/* What the child needs of a secret, in the form that secrets have; not what else is in it. */
static json_t *pack_secret(const struct database_secret *secret) {
    json_t *json =
        json_pack("{s:s, s:s, s:i, s:s, s:s, s:s*}", "engine", engine_names[secret->engine], "host",
                  secret->host, "port", (int)secret->port, "username", secret->username, "password",
                  secret->password, "dbname", secret->database);

    if (json != NULL && secret->tls != DATABASE_TLS_TRY &&
        json_object_set_new(json, "ssl", json_boolean(secret->tls == DATABASE_TLS_VERIFIED)) != 0) {
        json_decref(json);
        return NULL;
    }
    return json;
}

bool database_task_write(const struct database_task *task, struct secret *ret) {
    const struct database_secret *const parts[] = {task->next, task->current, task->previous,
                                                   task->master};
    json_t *json;
    char *text = NULL;
    bool is_whole;

    json_guard_setup();
    json = json_pack("{s:i, s:s, s:s}", "act", (int)task->act, "address", task->address, "ca",
                     task->ca);
    is_whole = json != NULL;
    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        is_whole =
            is_whole && (parts[i] == NULL ||
                         json_object_set_new(json, part_names[i], pack_secret(parts[i])) == 0);
    }
    if (is_whole) {
        text = json_guard_dump(json, JSON_COMPACT);
    }
    json_decref(json);
    if (text == NULL) {
        return false;
    }
    *ret = (struct secret){.data = (uint8_t *)text, .len = strlen(text)};
    return true;
}

static bool read_parts(struct database_order *order) {
    const struct database_secret **const places[] = {&order->task.next, &order->task.current,
                                                     &order->task.previous, &order->task.master};

    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        json_t *part = json_object_get(order->json, part_names[i]);
        if (part == NULL) {
            continue;
        }
        if (database_secret_take(json_incref(part), &order->secrets[i], NULL) != OK) {
            return false;
        }
        *places[i] = &order->secrets[i];
    }
    return order->task.next != NULL;
}

bool database_task_read(const void *text, size_t len, struct database_order *ret) {
    int act = -1;

    *ret =
        (struct database_order){.json = json_guard_load(text, len, JSON_REJECT_DUPLICATES, NULL)};
    if (ret->json == NULL ||
        json_unpack(ret->json, "{s:i, s:s, s:s}", "act", &act, "address", &ret->task.address, "ca",
                    &ret->task.ca) != 0 ||
        act < 0 || act >= DATABASE_ACTS || !read_parts(ret)) {
        database_order_fini(ret);
        return false;
    }
    ret->task.act = (enum database_act)act;
    return true;
}

void database_order_fini(struct database_order *order) {
    for (size_t i = 0; i < ARRAY_LEN(order->secrets); i++) {
        database_secret_fini(&order->secrets[i]);
    }
    json_decref(order->json);
    *order = (struct database_order){.json = NULL};
}

/* --- the answer --- */

void database_answer_write(const struct database_answer *answer, char *out, size_t size) {
    (void)snprintf(out, size, "{\"outcome\":%d,\"code\":\"%s\"}\n", (int)answer->outcome,
                   answer->code);
}

static bool code_is_good(const char *code) {
    return strlen(code) <= DATABASE_CODE &&
           code[strspn(code, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ")] == '\0';
}

bool database_answer_read(const void *text, size_t len, struct database_answer *ret) {
    int outcome = -1;
    const char *code = "";
    json_t *json;
    bool is_good;

    json = json_guard_load(text, len, JSON_REJECT_DUPLICATES, NULL);
    is_good = json != NULL &&
              json_unpack(json, "{s:i, s:s}", "outcome", &outcome, "code", &code) == 0 &&
              outcome >= 0 && outcome < DATABASE_OUTCOMES && code_is_good(code);
    if (is_good) {
        ret->outcome = (enum database_outcome)outcome;
        (void)snprintf(ret->code, sizeof(ret->code), "%s", code);
    }
    json_decref(json);
    return is_good;
}

enum errc database_answer_judge(const struct database_answer *answer, struct err *err) {
    static const struct {
        enum errc code;
        const char *sentence;
    } outcomes[DATABASE_OUTCOMES] = {
#define X(symbol, error, text) [DATABASE_##symbol] = {error, text},
#include "rotation/database/database_outcome.def"
#undef X
    };
    const enum errc code = outcomes[answer->outcome].code;

    return code == OK ? OK
                      : err_set(err, code, "%s%s%s%s", outcomes[answer->outcome].sentence,
                                answer->code[0] != '\0' ? " (database error " : "", answer->code,
                                answer->code[0] != '\0' ? ")" : "");
}
