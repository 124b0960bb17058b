#include "api/protocol/cure.h"

#include "base/shell.h"
#include "model/secret_id.h"

#include <stdio.h>
#include <string.h>

#define COPY(member, text) (void)snprintf(member, sizeof(member), "%s", text)

#define SELF               struct cure_step
static const struct json_member step_members[] = {
    {"act", MEMBER_TEXT, NEEDED(act)},
    {"answer", MEMBER_TEXT, AT(answer)},
    {"place", MEMBER_TEXT, AT(place)},
    {"region", MEMBER_TEXT, AT(region)},
    {"node", MEMBER_ID, AT(node)},
    {"peer", MEMBER_TEXT, AT(peer)},
    {"command", MEMBER_TEXT, AT(command)},
    {"blanks", MEMBER_TEXT, AT(blanks)},
    {"seconds", MEMBER_POSITIVE, AT(seconds)},
    {"text", MEMBER_TEXT, AT(text)},
};
static const struct json_struct step_json = JSON_STRUCT(step_members);
#undef SELF

#define SELF struct cure
static const struct json_member cure_members[] = {
    {"steps", MEMBER_ITEMS, AT(steps), COUNT(n_steps), .max = CURE_STEPS, .of = &step_json},
    {"question", MEMBER_TEXT, AT(question)},
    {"question_text", MEMBER_TEXT, AT(question_text)},
    {"subject", MEMBER_TEXT, AT(subject)},
};
const struct json_struct cure_json = JSON_STRUCT(cure_members);
#undef SELF

struct cure_step *cure_add(struct cure *cure, enum cure_act act) {
    static const char *const names[] = {
#define X(symbol, name) name,
#include "api/protocol/cure_acts.def"
#undef X
    };

    CHECK(cure->n_steps < CURE_STEPS);
    struct cure_step *step = &cure->steps[cure->n_steps++];

    *step = (struct cure_step){.node = 0};
    (void)snprintf(step->act, sizeof(step->act), "%s", names[act]);
    return step;
}

void cure_set_command(struct cure_step *step, const char *fmt, va_list args) {
    (void)!shell_format(step->command, sizeof(step->command), fmt, args);
    for (const char *at = fmt; *at != '\0'; at += strspn(at, " =:")) {
        const size_t len = strcspn(at, " =:"), used = strlen(step->blanks);

        if (len > 0 && strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == len) {
            (void)snprintf(step->blanks + used, sizeof(step->blanks) - used, "%s%.*s",
                           used > 0 ? "," : "", (int)len, at);
        }
        at += len;
    }
}

/* A command is never cut short, because the rest of it could mean something else. */
void cure_write(const struct cure *cure, char *out, size_t size) {
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < cure->n_steps; i++) {
        const struct cure_step *step = &cure->steps[i];
        const char *gap = i == 0 ? "" : cure->steps[i - 1].command[0] != '\0' ? ". " : " ";
        const size_t added = (size_t)snprintf(out + len, size - len, "%s%s%s%s", gap, step->text,
                                              step->command[0] != '\0' ? ": " : "", step->command);

        if (added >= size - len) {
            out[len] = '\0';
            return;
        }
        len += added;
    }
}

bool cure_has_inner_command(const struct cure *cure) {
    for (size_t i = 0; i + 1 < cure->n_steps; i++) {
        if (cure->steps[i].command[0] != '\0') {
            return true;
        }
    }
    return false;
}

void cure_write_advice(struct buf *out, const struct advice *advice) {
    if (advice->kind == ADVICE_NONE) {
        return;
    }
    const struct advice_row *row = advice_row_of(advice->kind);
    struct cure_step steps[2];
    struct cure cure = {.steps = steps};
    struct cure_step *run = cure_add(&cure, ACT_RUN);

    COPY(run->place, CURE_IN_REGION);
    COPY(run->region, advice->region);
    COPY(run->command, advice->command);
    (void)snprintf(run->text, sizeof(run->text), "%s, run in %s", row->lead, advice->region);
    if (row->repeats) {
        struct cure_step *repeat = cure_add(&cure, ACT_REPEAT);

        COPY(repeat->text, "Repeat the refused command.");
    }
    if (row->question[0] != '\0') {
        COPY(cure.question, CURE_IS_WANTED);
        COPY(cure.question_text, row->question);
        for (size_t i = 0; i < cure.n_steps; i++) {
            COPY(steps[i].answer, "yes");
        }
    }
    buf_printf(out, ",\"kind\":\"%s\",\"cure\":", row->name);
    json_struct_write(out, &cure_json, &cure);
}

void cure_read_advice(const json_t *refusal, struct advice *ret) {
    static const char program[] = "redoubt ";
    const json_t *steps = json_object_get(json_object_get(refusal, "cure"), "steps");
    const json_t *run = json_array_get(steps, 0);
    const char *kind = json_string_value(json_object_get(refusal, "kind"));
    const char *region = json_string_value(json_object_get(run, "region"));
    const char *command = json_string_value(json_object_get(run, "command"));

    ret->kind = ADVICE_NONE;
    if (kind != NULL && region != NULL && region_name_is_valid(region) && command != NULL &&
        strncmp(command, program, strlen(program)) == 0 && strlen(command) < sizeof(ret->command)) {
        ret->kind = advice_kind_of(kind);
        COPY(ret->region, region);
        COPY(ret->command, command);
    }
}
