#include "rotation/database/database.h"

#include "base/child.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/self.h"
#include "rotation/database/database_confine.h"
#include "rotation/database/database_wire.h"

#include <errno.h>
#include <string.h>

enum { ANSWER_MAX = 128 };

/* The child has no log. It inherits this process's filters, so both get the same answer. */
static void warn_if_unconfined(void) {
    static atomic_flag has_checked = ATOMIC_FLAG_INIT;

    if (!atomic_flag_test_and_set(&has_checked) && !database_can_confine()) {
        LOG_WARN("rotation.unconfined", F_STR("error", strerrordesc_np(errno)),
                 F_STR("detail", "Landlock is not available, so the process that connects to "
                                 "databases can read the server's files"));
    }
}

enum errc database_ask(const struct database_task *task, unsigned timeout_ms,
                       const atomic_bool *is_cancelled, struct database_answer *ret,
                       struct err *err) {
    static const char *const arguments[] = {DATABASE_CHILD, NULL};
    struct child_run run = {.path = self_running_program(),
                            .arguments = arguments,
                            .output_max = ANSWER_MAX,
                            .timeout_ms = timeout_ms,
                            .is_cancelled = is_cancelled};
    struct secret order = {NULL, 0}, heard = {NULL, 0};
    struct err why;
    enum errc code;
    bool is_answer;

    if (!database_task_write(task, &order)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    warn_if_unconfined();
    run.input = order.data;
    run.input_len = order.len;
    code = child_run(&run, &heard, &why);
    secret_fini(&order);
    if (code != OK) {
        return err_set(err, code == ERR_NO_MEMORY ? code : ERR_UNAVAILABLE,
                       "the database client process failed: %s", why.message);
    }
    is_answer = database_answer_read(heard.data, heard.len, ret);
    secret_fini(&heard);
    return is_answer ? OK
                     : err_set(err, ERR_UNAVAILABLE,
                               "the database client process ended without a result");
}

enum errc database_run(const struct database_task *task, const atomic_bool *is_cancelled,
                       struct err *err) {
    struct database_answer answer;
    const enum errc code = database_ask(task, LIMIT_DATABASE_MS, is_cancelled, &answer, err);

    return code == OK ? database_answer_judge(&answer, err) : code;
}
