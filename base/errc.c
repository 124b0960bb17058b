#include "base/errc.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

struct errc_row {
    enum errc code;
    int status;
    const char *name;
    const char *sentence;
};

static const struct errc_row rows[] = {
#define X(symbol, number, name, status, sentence) {symbol, status, name, sentence},
#include "base/err.def"
#undef X
};

static const struct errc_row *row_of(int number) {
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if ((int)rows[i].code == number) {
            return &rows[i];
        }
    }
    return NULL;
}

const char *errc_name(enum errc code) {
    const struct errc_row *row = row_of((int)code);

    if (code == OK) {
        return "OK";
    }
    return row ? row->name : "InternalFailure";
}

enum errc errc_of_name(const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (strcmp(rows[i].name, name) == 0) {
            return rows[i].code;
        }
    }
    return OK;
}

int errc_http_status(enum errc code) {
    const struct errc_row *row = row_of((int)code);
    return row ? row->status : 500;
}

const char *errc_sentence(enum errc code) {
    const struct errc_row *row = row_of((int)code);
    return row ? row->sentence : "";
}

bool errc_is_modelled(enum errc code) {
    return code != OK && (int)code < ERRC_FRONT_END_FIRST;
}

bool errc_is_known(int number) {
    return number == OK || row_of(number) != NULL;
}

enum errc err_set(struct err *err, enum errc code, const char *fmt, ...) {
    char text[sizeof(err->message)]; /* an argument may point into the former message */
    va_list args;

    if (err == NULL) {
        return code;
    }
    err->code = code;
    err->advice.kind = ADVICE_NONE;
    va_start(args, fmt);
    text[0] = '\0';
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    memcpy(err->message, text, strlen(text) + 1);
    return code;
}

enum errc err_default(struct err *err, enum errc code) {
    return err_set(err, code, "%s", errc_sentence(code));
}

enum errc err_add_advice(struct err *err, const struct advice *advice) {
    if (advice->kind != ADVICE_NONE) {
        const size_t len = strlen(err->message), room = sizeof(err->message) - len;

        /* A command is never cut short, because the rest of it could mean something else. */
        if ((size_t)snprintf(err->message + len, room, "%s %s, run in %s: %s",
                             len > 0 && err->message[len - 1] != '.' ? "." : "",
                             advice_row_of(advice->kind)->lead, advice->region,
                             advice->command) >= room) {
            err->message[len] = '\0';
        }
        err->advice = *advice;
    }
    return err->code;
}

enum errc err_advise(struct err *err, enum advice_kind kind, const char *region, const char *fmt,
                     ...) {
    struct advice advice;
    va_list args;

    va_start(args, fmt);
    advice_vset(&advice, kind, region, fmt, args);
    va_end(args);
    return err_add_advice(err, &advice);
}
