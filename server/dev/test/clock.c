/* The test clock advances in steps, and does the due work at each step (jobs/due_times.h).
 * A single jump would miss rotation windows, and would rotate once for several periods. */
#include "server/dev/test/clock.h"

#include "base/iso_time.h"
#include "base/print.h"
#include "crypto/key_file.h"
#include "server/dev/test/clock_round.h"
#include "server/dev/test/control_body.h"
#include "server/dev/test/test_mode.h"
#include "server/dev/test/wait.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OFFSET_FILE "clock-offset"

enum {
    OFFSET_DAYS_MAX = 36500,
    OFFSET_TEXT = 32,
    TIME_TEXT_MAX = 64,
    TIMEOUT_MS = 60 * 1000,
    TIMEOUT_MS_MAX = 10 * 60 * 1000,
};
static const int64_t offset_ms_max = (int64_t)OFFSET_DAYS_MAX * 24 * 60 * 60 * 1000;

struct advance {
    struct clock_round round;
    const struct dev *dev; /* NULL until this call may move the clock */
    int64_t by_ms;
    int64_t to_ms; /* the requested time; INT64_MIN if `by_ms` applies */
    bool is_saved; /* the file has the target */
};

static bool is_advancing; /* calls move the clock one after the other */

static int64_t offset_of(const struct dev *dev) {
    return atomic_load(&dev->test->controls->clock_offset_ms);
}

static void set_offset(const struct dev *dev, int64_t offset_ms) {
    atomic_store(&dev->test->controls->clock_offset_ms, offset_ms);
}

/* ---- the file ---- */

static enum errc save_offset(const struct dev *dev, int64_t offset_ms, struct err *err) {
    char path[DEV_PATH], text[OFFSET_TEXT];
    const int len = snprintf(text, sizeof(text), "%" PRId64 "\n", offset_ms);

    if (dev->options->data == NULL) {
        return OK; /* a temporary folder is never used again */
    }
    dev_path(path, dev->folder, OFFSET_FILE);
    if (offset_ms != 0) {
        return key_file_replace(path, KEY_FILE_PRIVATE, text, (size_t)len, err);
    }
    return unlink(path) == 0 || errno == ENOENT
               ? OK
               : err_set(err, ERR_IO, "cannot remove %s: %s", path, strerror(errno));
}

enum errc clock_load(const struct dev *dev, struct err *err) {
    char path[DEV_PATH], text[OFFSET_TEXT] = "", *end;

    dev_path(path, dev->folder, OFFSET_FILE);
    FILE *file = fopen(path, "re");

    if (file == NULL) {
        return errno == ENOENT ? OK
                               : err_set(err, ERR_IO, "cannot read %s: %s", path, strerror(errno));
    }
    (void)!fread(text, 1, sizeof(text) - 1, file);
    (void)fclose(file);
    const long long offset_ms = strtoll(text, &end, 10);

    if (end == text || strspn(end, "\r\n") != strlen(end) || offset_ms < 0 ||
        offset_ms > offset_ms_max) {
        return err_set(err, ERR_IO,
                       "%s does not hold the clock's offset in milliseconds. To return to real "
                       "time, remove the file",
                       path);
    }
    set_offset(dev, offset_ms);
    return OK;
}

enum errc clock_reset(const struct dev *dev, struct err *err) {
    set_offset(dev, 0);
    return save_offset(dev, 0, err);
}

/* ---- advancing ---- */

static enum errc report_time(struct control_call *call) {
    const int64_t offset_ms = offset_of(call->dev);
    char now[ISO_TIME];

    iso_time_ms(world_wall_ms(world_system()) + offset_ms, now);
    member_set_text(call->answer, "now", now);
    member_set(call->answer, "offset_ms", json_integer(offset_ms));
    return OK;
}

static enum errc finish(struct control_call *call) {
    clock_round_report(call);
    return report_time(call);
}

static enum errc take_step(struct control_call *call) {
    const struct advance *advance = call->work;
    const int64_t offset_ms = offset_of(call->dev);
    const int64_t due_ms = advance->round.next_due_ms - world_wall_ms(world_system());

    if (offset_ms == advance->round.target_ms) {
        const struct sync_scope scope = {.skips_faults = true,
                                         .preamble = "The clock has reached the requested time. "};
        return wait_for_sync(call, &scope, advance->round.deadline_ms, finish);
    }
    if (due_ms > offset_ms) {
        set_offset(call->dev,
                   due_ms < advance->round.target_ms ? due_ms : advance->round.target_ms);
    }
    return clock_round_run(call, take_step);
}

/* The target is saved before the first step, so the clock cannot go back after a crash. */
static enum errc save_target(struct control_call *call) {
    struct advance *advance = call->work;
    const enum errc code = save_offset(call->dev, advance->round.target_ms, &call->err);

    advance->is_saved = code == OK;
    return code == OK ? take_step(call) : code;
}

static enum errc choose_target(struct control_call *call) {
    struct advance *advance = call->work;
    const int64_t offset_ms = offset_of(call->dev), real_ms = world_wall_ms(world_system());
    char now[ISO_TIME];

    advance->round.target_ms =
        advance->to_ms != INT64_MIN ? advance->to_ms - real_ms : offset_ms + advance->by_ms;
    if (advance->round.target_ms < offset_ms) {
        iso_time_ms(real_ms + offset_ms, now);
        return err_set(&call->err, ERR_INVALID_PARAMETER,
                       "\"set\" must be later than the clock's time, which is %s. The clock only "
                       "moves forwards, and a reset returns it to real time.",
                       now);
    }
    if (advance->round.target_ms > offset_ms_max) {
        return err_set(&call->err, ERR_INVALID_PARAMETER,
                       "The clock cannot be more than %d days ahead of real time.",
                       OFFSET_DAYS_MAX);
    }
    /* The first round finishes the work that is under way, before the clock moves. */
    return clock_round_run(call, save_target);
}

static enum errc await_turn(struct control_call *call) {
    struct advance *advance = call->work;

    if (!is_advancing && call->dev->is_ready) {
        is_advancing = true;
        advance->dev = call->dev;
        return choose_target(call);
    }
    if (dev_now_ms() >= advance->round.deadline_ms) {
        return err_set(&call->err, ERR_OUTCOME_UNKNOWN,
                       "The clock was not advanced, because %s within the timeout.",
                       is_advancing ? "another call did not finish advancing it"
                                    : "the regions did not become ready");
    }
    return control_pause(call, CONTROL_POLL_MS, await_turn);
}

static void end_advance(void *work) {
    const struct advance *advance = work;
    struct err err;

    if (advance->dev == NULL) {
        return;
    }
    is_advancing = false;
    if (advance->is_saved && offset_of(advance->dev) != advance->round.target_ms &&
        save_offset(advance->dev, offset_of(advance->dev), &err) != OK) {
        print(stderr, "redoubt: %s\n", err.message);
    }
}

static enum errc read_body(json_t *body, uint64_t began_ms, struct advance *advance,
                           struct err *err) {
    int64_t timeout_ms = TIMEOUT_MS;
    const char *time = NULL;
    enum errc code = body_allows(body, err, "advance", "set", "timeout");

    advance->by_ms = -1;
    advance->to_ms = INT64_MIN;
    if (code == OK && member_text(body, "advance")[0] == '-') {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "\"advance\" must not be negative. The clock only moves forwards, and a "
                       "reset returns it to real time.");
    }
    code = code == OK ? body_duration(body, "advance", offset_ms_max, &advance->by_ms, err) : code;
    code = code == OK ? body_text(body, "set", TIME_TEXT_MAX, &time, err) : code;
    code = code == OK ? body_duration(body, "timeout", TIMEOUT_MS_MAX, &timeout_ms, err) : code;
    advance->round.deadline_ms = began_ms + (uint64_t)timeout_ms;
    if (code != OK || time == NULL) {
        return code;
    }
    if (advance->by_ms >= 0) {
        return err_set(err, ERR_INVALID_PARAMETER, "Give either \"advance\" or \"set\", not both.");
    }
    return iso_time_read(time, &advance->to_ms)
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "\"set\" must be a time such as \"2040-01-31T12:00:00Z\".");
}

enum errc clock_check(json_t *body, struct err *err) {
    struct advance unused;

    return read_body(body, 0, &unused, err);
}

enum errc control_clock(struct control_call *call) {
    struct advance *advance = control_work_new(call, sizeof(*advance), end_advance);
    const enum errc code = advance != NULL
                               ? read_body(call->body, call->began_ms, advance, &call->err)
                               : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    return advance->by_ms < 0 && advance->to_ms == INT64_MIN ? report_time(call) : await_turn(call);
}
