/* The cure of a refusal, or of a finding of `redoubt status`: a list of steps that a person or a
 * program can follow. docs/reference/cures.md describes the JSON. Any thread may call these
 * functions. */
#ifndef API_PROTOCOL_CURE_H
#define API_PROTOCOL_CURE_H

#include "base/advice.h"
#include "base/check.h"
#include "base/limits.h"
#include "model/json_struct.h"
#include "model/json_text.h"

#include <stdarg.h>

enum {
    CURE_STEPS = 16,
    CURE_TEXT = 512,
    CURE_COMMAND = ADVICE_COMMAND,
    CURE_WORD = 24, /* the JSON has acts, places and questions as text, so releases can add more */
};

enum cure_act {
#define X(symbol, name) ACT_##symbol,
#include "api/protocol/cure_acts.def"
#undef X
};

/* The kinds of question. Each has the answers "yes" and "no". */
#define CURE_WILL_RETURN "will_return" /* the region or node is not lost for good */
#define CURE_IS_BRIEF    "is_brief"    /* clients can wait for the end of the outage */
#define CURE_IS_WANTED   "is_wanted"   /* the operator makes a choice */

/* The kinds of place at which a step is carried out. */
#define CURE_IN_REGION   "region"       /* any node of the step's region */
#define CURE_ON_NODE     "node"         /* the step's node, and no other */
#define CURE_WITH_CA_KEY "ca_key"       /* the machine of the step's region that has ca.key */
#define CURE_EVERYWHERE  "every_region" /* each region other than the step's `peer` */
#define CURE_NEW_MACHINE "new_machine"  /* the machine that an earlier step has provided */

struct cure_step {
    char act[CURE_WORD];
    char answer[4]; /* the step applies only after this answer; "" if it always applies */
    char place[CURE_WORD];
    char region[LIMIT_REGION_NAME + 1];
    uint64_t node;
    char peer[LIMIT_REGION_NAME + 1]; /* the other end of a connection */
    char command[CURE_COMMAND];       /* shell_format writes it */
    char blanks[2 * CURE_WORD];       /* the words of the command that the operator must fill in */
    uint64_t seconds;                 /* the length of a wait, if it is known */
    char text[CURE_TEXT];             /* a sentence; with a command, the words before the colon */
};

struct cure {
    struct cure_step *steps; /* owned */
    size_t n_steps;
    char question[CURE_WORD]; /* "" if the cure has no question */
    char question_text[CURE_TEXT];
    char
        subject[LIMIT_REGION_NAME + 1]; /* the region that the question is about, if there is one */
};

extern const struct json_struct cure_json;

/* Appends a step that has only its act. `cure->steps` must have room for the step. */
struct cure_step *cure_add(struct cure *cure, enum cure_act act);
/* Sets the command to "redoubt" and the formatted words. Each word of `fmt` in capital letters is a
 * blank, also beside "=" or ":". */
void cure_set_command(struct cure_step *step, const char *fmt, va_list args) PRINTF_LIKE(2, 0);
/* Writes the steps as one paragraph. A text that does not fit ends after the last step that does.
 */
void cure_write(const struct cure *cure, char *out, size_t size);
/* Returns true if a step other than the last one has a command. */
bool cure_has_inner_command(const struct cure *cure);

/* Appends the members "kind" and "cure" of a refusal, each after a comma. ADVICE_NONE has none. */
void cure_write_advice(struct buf *out, const struct advice *advice);
/* Reads these members back. The kind is ADVICE_NONE if they are missing or unknown. */
void cure_read_advice(const json_t *refusal, struct advice *ret);

#endif
