#include "base/advice.h"

#include "base/shell.h"

#include <stdio.h>
#include <string.h>

static const struct advice_row rows[] = {
#define X(symbol, name, repeats, lead, question)                                                   \
    [ADVICE_##symbol] = {name, lead, question, repeats},
#include "base/advice.def"
#undef X
};

const struct advice_row *advice_row_of(enum advice_kind kind) {
    CHECK(kind != ADVICE_NONE && kind < ARRAY_LEN(rows));
    return &rows[kind];
}

enum advice_kind advice_kind_of(const char *name) {
    for (size_t i = ADVICE_NONE + 1; i < ARRAY_LEN(rows); i++) {
        if (strcmp(rows[i].name, name) == 0) {
            return (enum advice_kind)i;
        }
    }
    return ADVICE_NONE;
}

void advice_vset(struct advice *advice, enum advice_kind kind, const char *region, const char *fmt,
                 va_list args) {
    const bool fits = shell_format(advice->command, sizeof(advice->command), fmt, args);

    (void)snprintf(advice->region, sizeof(advice->region), "%s", region);
    advice->kind = fits ? kind : ADVICE_NONE;
}

void advice_set(struct advice *advice, enum advice_kind kind, const char *region, const char *fmt,
                ...) {
    va_list args;

    va_start(args, fmt);
    advice_vset(advice, kind, region, fmt, args);
    va_end(args);
}
