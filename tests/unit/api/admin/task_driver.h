/* Runs one administrative operation without the request pipeline. The request is decoded by the
 * operation's shape, and commands are applied to the test's state machine at once.
 *
 * This header defines functions of api/task.h, so only one file of a program can include it. */
#ifndef TESTS_UNIT_API_ADMIN_TASK_DRIVER_H
#define TESTS_UNIT_API_ADMIN_TASK_DRIVER_H

#include "tests/unit/state/commands/commands.h"

#include "api/admin/admin.h"
#include "model/json_struct.h"

static struct {
    struct machine *machine; /* NULL if the operation needs no state */
    enum errc probe_code;    /* the outcome of every probe of a rotation function */
    unsigned probes;

    struct task task;
    struct op_context context;
    struct arena arena;
    struct http_request http;
    bool waits_for_test; /* the test sets the outcomes of task.proposals, and then resumes */

    enum errc code;
    struct err err;
    struct buf body;
} driver;

/* --- Fakes of api/task.h --- */

/* These tests have no failover group that needs a majority. */
enum errc task_depend_on(struct task *task, const struct view *view, const char *account,
                         const char *name) {
    return OK;
}

void *task_work_new(struct task *task, size_t size, void (*fini)(void *work)) {
    task->work = arena_alloc(task->arena, size);
    assert_non_null(task->work);
    assert_true(fini == NULL || arena_at_end(task->arena, fini, task->work));
    return task->work;
}

char *task_keep_text(struct task *task, struct buf *text) {
    char *kept = arena_strndup(task->arena, (const char *)text->data, text->len);

    assert_false(text->failed);
    buf_fini(text);
    return kept;
}

enum errc task_require_level(struct task *task, unsigned level, const char *feature) {
    return OK;
}

enum errc task_pause(struct task *task, unsigned ms, task_fn *then) {
    task->then = then;
    return OK;
}

/* The table of operations links tasks that call other nodes. No test of this driver runs them. */
const struct node_status *task_status(struct task *task) {
    fail();
    return NULL;
}

struct peer_call *task_call_new(struct task *task, const struct task_call *spec) {
    fail();
    return NULL;
}

enum errc task_call_all(struct task *task, struct peer_call **calls, size_t n, task_fn *then) {
    fail();
    return ERR_UNAVAILABLE;
}

static void driver_free_result(void *result) {
    command_result_free(result);
}

enum errc task_propose(struct task *task, enum command_type type, const ProtobufCMessage *command,
                       task_fn *then) {
    Redoubt__Result *result = machine_apply(driver.machine, type, command);

    assert_true(arena_at_end(task->arena, driver_free_result, result));
    if (result->code != OK) {
        return err_set(task->err, (enum errc)result->code, "%s", admin_refusal_text(result));
    }
    task->result = result;
    task->is_committed = true;
    task->then = then;
    return OK;
}

enum errc task_submit_all(struct task *task, struct proposal **proposals, size_t n, task_fn *then) {
    task->proposals = proposals;
    task->n_proposals = n;
    task->then = then;
    driver.waits_for_test = true;
    return OK;
}

enum errc task_probe(struct task *task, const char *account, const char *function, task_fn *then) {
    task->probe = (struct function_probe){
        .name = {.arn = arena_strdup(task->arena, function), .account = account},
        .code = driver.probe_code};
    task->then = then;
    driver.probes++;
    return OK;
}

/* --- Running a task --- */

/* Frees everything that the last request has left. */
static inline void driver_fini(void) {
    arena_fini(&driver.arena);
    buf_fini(&driver.task.record.results);
    buf_fini(&driver.task.record.events);
    buf_fini(&driver.http.body);
    buf_fini(&driver.body);
}

static inline void driver_encode_answer(void) {
    const struct op *op = driver.context.op;

    if (op->admin.report != NULL) {
        json_struct_write(&driver.body, op->admin.report, driver.task.out);
    } else if (op->out != NULL) {
        shape_encode(op->out, driver.task.out, &driver.body);
    }
    assert_false(driver.body.failed || driver.arena.failed);
}

/* Runs the task's functions, each with a new view, until it ends or waits for the test. */
static inline enum errc driver_resume(void) {
    struct task *task = &driver.task;

    driver.waits_for_test = false;
    while (driver.code == OK && task->then != NULL && !driver.waits_for_test) {
        task_fn *next = task->then;

        task->then = NULL;
        task->view = driver.machine != NULL ? view_new(task->service->engine) : NULL;
        driver.context.view = task->view;
        driver.context.now_ms = world_wall_ms(task->service->world);
        driver.code = next(task);
        view_free(task->view);
        driver.context.view = task->view = NULL;
    }
    if (driver.code == OK && !driver.waits_for_test) {
        driver_encode_answer();
    }
    return driver.code;
}

/* The pipeline turns missing texts into "". */
static inline void driver_decode(const struct shape *shape) {
    const struct buf *json = &driver.http.body;
    char *in = driver.task.in = arena_alloc(&driver.arena, shape->size);

    assert_int_equal(
        shape_decode(shape, json->data, json->len, &quotas_default, &driver.arena, in, &driver.err),
        OK);
    for (size_t i = 0; i < shape->n_fields; i++) {
        const char **text = shape_member(shape, in, shape->fields[i].wire);

        if (text != NULL && *text == NULL) {
            *text = "";
        }
    }
}

/* Sends `json` to the operation as if it had come through the socket. The outcome stays in `driver`
 * until the next request. */
static inline enum errc driver_run(const struct service *service, const struct op *op,
                                   const char *json) {
    driver_fini();
    arena_init(&driver.arena, LIMIT_ADMIN_ARENA);
    buf_init(&driver.body, LIMIT_ADMIN_REPLY);
    buf_init(&driver.http.body, LIMIT_HTTP_BODY);
    buf_append_str(&driver.http.body, json);
    driver.err = (struct err){.code = OK};
    driver.probes = 0;
    driver.context = (struct op_context){
        .op = op, .arena = &driver.arena, .quotas = &quotas_default, .err = &driver.err};
    driver.task = (struct task){.service = service,
                                .context = &driver.context,
                                .arena = &driver.arena,
                                .err = &driver.err,
                                .http = &driver.http,
                                .body = &driver.body,
                                .via = VIA_SOCKET,
                                .then = op->admin.run};
    buf_init(&driver.task.record.results, LIMIT_AUDIT_EVENTS);
    buf_init(&driver.task.record.events, LIMIT_AUDIT_EVENTS);
    if (op->in != NULL) {
        driver_decode(op->in);
    }
    if (op->admin.report != NULL || op->out != NULL) {
        driver.task.out = arena_alloc(
            &driver.arena, op->admin.report != NULL ? op->admin.report->size : op->out->size);
    }
    driver.code = op->admin.check != NULL ? op->admin.check(&driver.task) : OK;
    return driver_resume();
}

/* Reads the answer in the way that the command line does. */
static inline void driver_read_report(void *ret) {
    assert_int_equal(json_struct_read(driver.context.op->admin.report, driver.body.data,
                                      driver.body.len, ret, NULL),
                     OK);
}

/* Returns a copy that lives until the next request. */
static inline const char *driver_text(const struct buf *text) {
    return arena_strndup(&driver.arena, text->len > 0 ? (const char *)text->data : "", text->len);
}

#endif
