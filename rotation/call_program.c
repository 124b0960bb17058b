/* Functions that are programs on this machine: the event is their input. */
#include "rotation/function_way.h"

static enum errc open_program(struct function *function, struct err *err) {
    const struct function_setting *setting = &function->setting;
    struct err why = {.message = ""};
    enum errc code;

    if (setting->user[0] == '\0') {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "a program needs a user to run as, which should differ from the server's user");
    }
    if (setting->target[0] != '/') {
        return err_set(err, ERR_INVALID_PARAMETER, "a program needs an absolute path");
    }
    code = child_user_find(setting->user, &function->user, err);
    if (code == OK && child_check(setting->target, &function->user, &why) != OK) {
        code = err_set(err, ERR_INVALID_PARAMETER, "%s cannot be run as %s: %s", setting->target,
                       setting->user, why.message);
    }
    return code;
}

static void close_program(struct function *function) {
}

static enum errc call_program(const struct function *function, const struct function_turn *turn,
                              struct err *err) {
    const struct child_run run = {.path = function->setting.target,
                                  .input = turn->call->event,
                                  .input_len = turn->call->len,
                                  .timeout_ms = turn->timeout_ms,
                                  .is_cancelled = turn->call->is_cancelled,
                                  .user = &function->user};
    enum errc code = turn->call->event != NULL ? child_run(&run, NULL, err)
                                               : child_check(run.path, run.user, err);

    return code == ERR_IO ? ERR_ACCESS_DENIED : code; /* it was there when this process began */
}

const struct function_way_row function_way_program = {open_program, close_program, call_program};
