/* Builds the cure of the finding that the judge is drafting. */
#include "api/status/overview_judge.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define COPY(member, text) (void)snprintf(member, sizeof(member), "%s", text)

static struct cure_step *add_step(struct judge *judge, enum cure_act act, struct place place) {
    struct cure_step *step = cure_add(&judge->draft.cure, act);
    const bool is_on_node = place.kind == NULL
                                ? judge->node != 0 && act != ACT_RUN && act != ACT_LOOK
                                : strcmp(place.kind, CURE_ON_NODE) == 0;

    COPY(step->answer, judge->answer);
    COPY(step->place, is_on_node ? CURE_ON_NODE : place.kind != NULL ? place.kind : CURE_IN_REGION);
    COPY(step->region, place.region != NULL ? place.region : judge->region->region);
    COPY(step->peer, place.peer != NULL ? place.peer : "");
    step->node = is_on_node ? judge->node : 0;
    return step;
}

struct cure_step *judge_add_act(struct judge *judge, enum cure_act act, struct place place,
                                const char *fmt, ...) {
    struct cure_step *step = add_step(judge, act, place);
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(step->text, sizeof(step->text), fmt, args);
    va_end(args);
    return step;
}

/* Writes the words before a command, such as "To list them, run in us-east-1". */
static void write_lead(struct cure_step *step, struct place place, const char *lead) {
    const size_t size = sizeof(step->text);
    const char *run = lead[0] != '\0' ? ", run" : "Run";

    if (place.kind == NULL) {
        COPY(step->text, lead);
    } else if (strcmp(place.kind, CURE_ON_NODE) == 0) {
        (void)snprintf(step->text, size, "%s%s on that node", lead, run);
    } else if (strcmp(place.kind, CURE_EVERYWHERE) == 0) {
        (void)snprintf(step->text, size, "%s%s in every other region", lead, run);
    } else {
        (void)snprintf(step->text, size, "%s%s %sin %s", lead, run,
                       strcmp(place.kind, CURE_WITH_CA_KEY) == 0 ? "on the machine with ca.key "
                                                                 : "",
                       step->region);
    }
}

void judge_add_command(struct judge *judge, enum cure_act act, struct place place, const char *lead,
                       const char *fmt, ...) {
    struct cure_step *step = add_step(judge, act, place);
    va_list args;

    write_lead(step, place, lead);
    va_start(args, fmt);
    cure_set_command(step, fmt, args);
    va_end(args);
}

void judge_ask(struct judge *judge, const char *question, const char *subject, const char *text) {
    struct cure *cure = &judge->draft.cure;

    CHECK(cure->question[0] == '\0');
    COPY(cure->question, question);
    COPY(cure->subject, subject);
    COPY(cure->question_text, text);
    judge->answer = "yes";
}

const char *judge_format(char out[CURE_TEXT], const char *fmt, ...) {
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(out, CURE_TEXT, fmt, args);
    va_end(args);
    return out;
}

void judge_advise_invitation(struct judge *judge, const char *lead,
                             const struct overview_region *lost) {
    const struct place inviter = {CURE_WITH_CA_KEY, judge->overview->region, NULL};

    ADVISE_AT(judge, NEW_MACHINE, PROVIDE_MACHINE, "%s", lead);
    if (lost != NULL && judge_find_region_below(judge->overview, LEVEL_OF_GENERATIONS) == NULL) {
        RUN(judge, inviter, "", "invite %s%s=HOST --replace", lost->is_witness ? "--witness " : "",
            lost->region);
    } else if (lost != NULL) {
        RUN(judge, inviter, "", "invite --witness %s=HOST", lost->region);
    } else {
        RUN(judge, inviter, "", "invite NEW_REGION=HOST");
    }
    ADVISE_AT(judge, NEW_MACHINE, PASTE_INVITATION, "Paste the printed line on the new machine.");
}

void judge_advise_lag(struct judge *judge, const char *peer) {
    LOOK(judge, HERE, "To list the secrets", "replication status --region %s", peer);
    ADVISE_AT(judge, BETWEEN(judge->region->region, peer), REPAIR_LINK,
              "If the lag grows, check the connection, and the disks of %s.", peer);
}
