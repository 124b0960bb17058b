#include "server/dev/fault_play.h"

#include "base/check.h"
#include "base/print.h"
#include "base/text_file.h"
#include "base/world.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
    PLAY_TEXT = 1024, /* a line of the file, including its comment */
    PLAY_BYTES = 1024 * 1024,
    PLAY_ANSWER = 1024,
    PLAY_MS_MAX = 7 * 24 * 3600 * 1000,
};

/* ---- reading ---- */

/* Reads a time such as "+10s". Returns the text after it, or NULL if there is no such time. */
static const char *read_time(const char *text, uint64_t *ret_ms) {
    static const struct {
        const char *name;
        uint64_t ms;
    } units[] = {{"ms", 1}, {"s", 1000}, {"m", 60 * 1000}, {"h", 3600 * 1000}};
    const size_t digits = text[0] == '+' ? strspn(text + 1, "0123456789") : 0;
    const char *unit = text + 1 + digits;
    const size_t len = digits > 0 ? strcspn(unit, " \t\r\n") : 0;

    for (size_t i = 0; digits > 0 && digits <= 9 && i < ARRAY_LEN(units); i++) {
        if (strlen(units[i].name) == len && memcmp(unit, units[i].name, len) == 0) {
            *ret_ms = strtoull(text + 1, NULL, 10) * units[i].ms;
            return *ret_ms <= PLAY_MS_MAX ? unit + len : NULL;
        }
    }
    return NULL;
}

/* Copies the words with single spaces and a final newline. False if they are too long. */
static bool copy_words(const char *text, char out[FAULT_LINE]) {
    size_t len = 0;

    for (text += strspn(text, " \t\r\n"); *text != '\0'; text += strspn(text, " \t\r\n")) {
        const size_t word = strcspn(text, " \t\r\n");
        if (len + word + 2 >= FAULT_LINE) {
            return false;
        }
        memcpy(out + len, text, word);
        len += word;
        out[len++] = ' ';
        text += word;
    }
    if (len > 0) {
        out[len - 1] = '\n';
    }
    out[len] = '\0';
    return true;
}

enum errc play_read_line(struct play *play, const char *text, unsigned number, struct err *err) {
    struct play_step *step = &play->steps[play->n];
    char plain[PLAY_TEXT];
    const char *at = plain, *rest;

    (void)snprintf(plain, sizeof(plain), "%.*s", (int)strcspn(text, "#"), text);
    at += strspn(at, " \t\r\n");
    if (*at == '\0') {
        return OK;
    }
    if (play->n == PLAY_STEPS_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER, "line %u: a timetable has at most %d steps",
                       number, PLAY_STEPS_MAX);
    }
    rest = read_time(at, &step->at_ms);
    if (rest == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "line %u: each line begins with a time such as +10s (units: ms, s, m, h; at "
                       "most one week)",
                       number);
    }
    if (play->n > 0 && step->at_ms < play->steps[play->n - 1].at_ms) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "line %u: the time is earlier than the one before", number);
    }
    if (!copy_words(rest, step->line) || step->line[0] == '\0') {
        return err_set(
            err, ERR_INVALID_PARAMETER,
            "line %u: a fault must follow the time, such as: partition us-east-1 eu-west-1",
            number);
    }
    step->number = number;
    play->n++;
    return OK;
}

static enum errc read_steps(struct secret *text, struct play *play, struct err *err) {
    enum errc code = OK;
    char *rest = (char *)text->data;

    text_plain(text);
    for (unsigned number = 1; code == OK && rest != NULL; number++) {
        const char *line = strsep(&rest, "\n");
        code = strlen(line) >= PLAY_TEXT
                   ? err_set(err, ERR_INVALID_PARAMETER, "line %u: the line is too long", number)
                   : play_read_line(play, line, number, err);
    }
    return code == OK && play->n == 0 ? err_set(err, ERR_INVALID_PARAMETER, "the file has no steps")
                                      : code;
}

static enum errc check_steps(const struct play *play, const char *folder, struct err *err) {
    char line[FAULT_LINE + 8], answer[PLAY_ANSWER];

    for (size_t i = 0; i < play->n; i++) {
        struct err why;
        (void)snprintf(line, sizeof(line), "check %s", play->steps[i].line);
        if (strlen(line) >= FAULT_LINE) {
            return err_set(err, ERR_INVALID_PARAMETER, "line %u: the line is too long",
                           play->steps[i].number);
        }
        if (fault_ask(folder, line, answer, sizeof(answer), &why) != OK) {
            return err_set(err, why.code, "line %u: %s", play->steps[i].number, why.message);
        }
    }
    return OK;
}

/* ---- undoing ---- */

void play_undo_of(const char *line, char out[FAULT_LINE]) {
    static const struct {
        const char *verb, *undo;
        int words; /* how many operands the undo repeats */
    } undos[] = {{"kill ", "start ", 1},
                 {"pause ", "resume ", 1},
                 {"partition ", "heal ", 2},
                 {"delay ", "heal ", 2},
                 {"drop ", "heal ", 2}};

    out[0] = '\0';
    for (size_t i = 0; i < ARRAY_LEN(undos); i++) {
        const size_t verb = strlen(undos[i].verb);
        if (strncmp(line, undos[i].verb, verb) == 0) {
            size_t len = strcspn(line + verb, " \n");
            if (undos[i].words == 2) {
                len += 1 + strcspn(line + verb + len + 1, " \n");
            }
            (void)snprintf(out, FAULT_LINE, "%s%.*s\n", undos[i].undo, (int)len, line + verb);
        }
    }
}

/* Undoes the steps in reverse order. Undoing a fault that has already ended does no harm. */
static void undo(const struct play *play, size_t done, const char *folder) {
    char line[FAULT_LINE], before[FAULT_LINE], answer[PLAY_ANSWER];
    struct err err;

    for (size_t i = done; i > 0; i--) {
        bool is_repeated = false;
        play_undo_of(play->steps[i - 1].line, line);
        for (size_t j = i; j < done && !is_repeated; j++) {
            play_undo_of(play->steps[j].line, before);
            is_repeated = strcmp(line, before) == 0;
        }
        if (line[0] != '\0' && !is_repeated &&
            fault_ask(folder, line, answer, sizeof(answer), &err) == OK) {
            print(stdout, "ended   %s\n", answer);
        }
    }
}

/* ---- playing ---- */

/* Returns false if a signal arrives first. */
static bool wait_until(uint64_t at_ms, const sigset_t *signals) {
    for (;;) {
        const uint64_t now_ms = world_mono_ms(world_system());
        const uint64_t left_ms = at_ms > now_ms ? at_ms - now_ms : 0;
        const struct timespec timeout = {.tv_sec = (time_t)(left_ms / 1000),
                                         .tv_nsec = (long)(left_ms % 1000) * 1000000};
        if (sigtimedwait(signals, NULL, &timeout) > 0) {
            return false;
        }
        if (left_ms == 0) {
            return true;
        }
    }
}

static void print_time(uint64_t ms) {
    char text[32];

    if (ms % 1000 == 0) {
        (void)snprintf(text, sizeof(text), "+%" PRIu64 "s", ms / 1000);
    } else {
        (void)snprintf(text, sizeof(text), "+%" PRIu64 "ms", ms);
    }
    print(stdout, "%-7s ", text);
}

static int play_steps(const struct play *play, const char *folder) {
    const uint64_t begin_ms = world_mono_ms(world_system());
    char answer[PLAY_ANSWER];
    int status = EXIT_SUCCESS;
    sigset_t signals;

    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGINT) == 0 &&
          sigaddset(&signals, SIGTERM) == 0 && sigprocmask(SIG_BLOCK, &signals, NULL) == 0);
    for (size_t i = 0; i < play->n; i++) {
        const struct play_step *step = &play->steps[i];
        struct err err;
        if (!wait_until(begin_ms + step->at_ms, &signals)) {
            undo(play, i, folder);
            return EXIT_FAILURE;
        }
        print_time(step->at_ms);
        if (fault_ask(folder, step->line, answer, sizeof(answer), &err) == OK) {
            print(stdout, "%s\n", answer);
        } else {
            print(stdout, "failed: %.*s: %s\n", (int)strcspn(step->line, "\n"), step->line,
                  err.message);
            status = EXIT_FAILURE;
        }
        (void)fflush(stdout);
    }
    return status;
}

enum errc fault_play(const char *path, const char *folder, int *ret_status, struct err *err) {
    static struct play play; /* too large for the stack */
    struct secret text = {NULL, 0};
    struct err why;
    enum errc code = text_file_read(path, PLAY_BYTES, &text, err);

    if (code != OK) {
        return code;
    }
    code = read_steps(&text, &play, &why);
    secret_fini(&text);
    if (code != OK || check_steps(&play, folder, &why) != OK) {
        return err_set(err, why.code, "%s: %s", path, why.message);
    }
    *ret_status = play_steps(&play, folder);
    return OK;
}
