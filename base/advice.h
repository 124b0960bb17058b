/* The command that cures a refusal, as data. An error carries its advice (base/errc.h), and the
 * administrative protocol sends the advice as a cure (api/protocol/cure.h). Any thread may call
 * these functions. */
#ifndef BASE_ADVICE_H
#define BASE_ADVICE_H

#include "base/check.h"
#include "base/limits.h"

#include <stdarg.h>
#include <stdbool.h>

enum advice_kind {
    ADVICE_NONE,
#define X(symbol, name, repeats, lead, question) ADVICE_##symbol,
#include "base/advice.def"
#undef X
};

enum { ADVICE_COMMAND = 2 * LIMIT_REGION_NAME + LIMIT_GROUP_NAME };

/* The other members are undefined if `kind` is ADVICE_NONE. */
struct advice {
    enum advice_kind kind;
    char region[LIMIT_REGION_NAME + 1]; /* the command runs on any node of this region */
    char command[ADVICE_COMMAND];
};

struct advice_row {
    const char *name, *lead, *question;
    bool repeats;
};

/* `kind` must not be ADVICE_NONE. */
const struct advice_row *advice_row_of(enum advice_kind kind);
/* Returns ADVICE_NONE for an unknown name, which a later release may send. */
enum advice_kind advice_kind_of(const char *name);

/* Sets the command to "redoubt" and the formatted words (shell_format). If the command
 * does not fit, the kind becomes ADVICE_NONE: a part of a command could mean something else. */
void advice_set(struct advice *advice, enum advice_kind kind, const char *region, const char *fmt,
                ...) PRINTF_LIKE(4, 5);
void advice_vset(struct advice *advice, enum advice_kind kind, const char *region, const char *fmt,
                 va_list args) PRINTF_LIKE(4, 0);

#endif
