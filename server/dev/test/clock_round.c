#include "server/dev/test/clock_round.h"

#include "base/iso_time.h"
#include "server/dev/test/survey.h"
#include "server/dev/test/test_mode.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    WATCH_MS = 1,      /* between two checks of the shared counter of rounds */
    ASK_AGAIN_MS = 25, /* the counter shows neither faults nor the pending work */
};

/* These members of RunDueWork's response keep their names in the answer. */
static const char *const count_names[CLOCK_COUNTS] = {"rotated", "failed", "deleted",
                                                      "keys_rotated", "keys_deleted"};

static control_step_fn ask_next_region;

/* ---- which regions take part ---- */

/* Returns NULL if the region has a leader, or can elect one. */
static const char *reason_to_skip(const struct dev *dev, size_t region) {
    const struct dev_node *nodes = dev->regions[region].nodes;

    if (survey_why_stopped(dev, region) == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < dev->n_nodes; i++) {
        if (nodes[i].fault == DEV_NO_FAULT || nodes[i].fault != nodes[0].fault) {
            return "no leader";
        }
    }
    return nodes[0].fault == DEV_KILLED ? "killed" : "paused";
}

/* Returns the request for the region that is being asked, as an owned object. */
static json_t *build_request(const struct dev *dev, const struct clock_round *round) {
    char names[SURVEY_LIST + 1];

    survey_list_unreachable(dev, round->at, names);
    json_t *request = MEMBERS("unreachable", names);

    member_set(request, "round", json_integer(round->number));
    return request;
}

/* ---- asking ---- */

static const struct dev_node *asked_node(const struct control_call *call) {
    const struct clock_round *round = call->work;

    return &call->dev->regions[round->at].nodes[round->regions[round->at].node];
}

/* A node's first response comes before it does any work for this call, and is the baseline. */
static void take_totals(struct control_call *call) {
    struct clock_round *round = call->work;
    const struct dev_node *node = asked_node(call);
    struct round_totals *totals = &round->totals[node - call->dev->all];
    const int64_t key_changes = member_int(call->reply, "key_changes");
    const bool has_baseline = totals->pid == node->pid;

    for (size_t i = 0; i < CLOCK_COUNTS; i++) {
        const int64_t total = member_int(call->reply, count_names[i]);
        round->counts[i] += has_baseline ? total - totals->counts[i] : 0;
        if (has_baseline && total != totals->counts[i] &&
            strcmp(count_names[i], "keys_deleted") == 0) {
            atomic_fetch_add(&call->dev->test->controls->n_deleted_keys, 1);
            round->has_changed_keys = true;
        }
        totals->counts[i] = total;
    }
    round->has_changed_keys |= has_baseline && key_changes != totals->key_changes;
    totals->key_changes = key_changes;
    totals->pid = node->pid;
}

static enum errc take_reply(struct control_call *call) {
    struct clock_round *round = call->work;
    struct round_region *region = &round->regions[round->at];
    const char *name = call->dev->regions[round->at].name;
    const char *pending = member_text(call->reply, "pending");
    const int64_t next_ms = member_int(call->reply, "next_due_ms");

    if (call->reply != NULL) {
        take_totals(call);
    }
    if (!member_bool(call->reply, "leads")) {
        region->node = (region->node + 1) % call->dev->n_nodes;
        round->asked_ms = 0; /* the next node may be the leader, and has no request yet */
        (void)snprintf(round->pending, sizeof(round->pending), "%s has no leader", name);
    } else if (member_bool(call->reply, "done")) {
        region->is_done = true;
        round->next_due_ms =
            next_ms != 0 && next_ms < round->next_due_ms ? next_ms : round->next_due_ms;
    } else {
        (void)snprintf(round->pending, sizeof(round->pending), "in %s, %s", name,
                       pending[0] != '\0' ? pending : "the due work has not begun");
    }
    round->at++;
    return ask_next_region(call);
}

static enum errc ask_region(struct control_call *call) {
    struct clock_round *round = call->work;
    struct round_region *region = &round->regions[round->at];
    AUTO(json_text_release) json_t *request = build_request(call->dev, round);

    while (asked_node(call)->fault != DEV_NO_FAULT) { /* the region has a node without a fault */
        region->node = (region->node + 1) % call->dev->n_nodes;
    }
    return control_ask_node(call, asked_node(call), "RunDueWork", request, take_reply);
}

/* Repeating the call would advance too far, so the message names the remaining duration. */
static enum errc time_out(struct control_call *call, const char *cause) {
    const struct clock_round *round = call->work;
    const int64_t offset_ms = atomic_load(&call->dev->test->controls->clock_offset_ms);
    char now[ISO_TIME];

    iso_time(world_wall_ms(world_system()) + offset_ms, now);
    return err_set(&call->err, ERR_OUTCOME_UNKNOWN,
                   "The clock has stopped advancing at %s, because the timeout has passed: %s. "
                   "To continue, advance it by \"%" PRId64 "ms\".",
                   now, cause, round->target_ms - offset_ms);
}

static enum errc begin_cycle(struct control_call *call) {
    struct clock_round *round = call->work;

    round->at = 0;
    round->n_finished = atomic_load(&call->dev->test->controls->n_due_rounds);
    round->asked_ms = dev_now_ms();
    return ask_next_region(call);
}

static enum errc await_progress(struct control_call *call) {
    const struct clock_round *round = call->work;

    return atomic_load(&call->dev->test->controls->n_due_rounds) != round->n_finished ||
                   dev_now_ms() >= round->asked_ms + ASK_AGAIN_MS
               ? begin_cycle(call)
               : control_pause(call, WATCH_MS, await_progress);
}

static enum errc end_cycle(struct control_call *call) {
    struct clock_round *round = call->work;

    for (size_t i = 0; i < call->dev->n_serving; i++) {
        if (!round->regions[i].is_done && round->regions[i].skipped == NULL) {
            return dev_now_ms() < round->deadline_ms ? control_pause(call, WATCH_MS, await_progress)
                                                     : time_out(call, round->pending);
        }
    }
    /* A change of a multi-Region key can create work in a region that had finished already. */
    return round->has_changed_keys ? clock_round_run(call, round->then)
                                   : control_pause(call, 0, round->then);
}

/* The regions are asked in turn, and work at the same time. */
static enum errc ask_next_region(struct control_call *call) {
    struct clock_round *round = call->work;

    for (; round->at < call->dev->n_serving; round->at++) {
        struct round_region *region = &round->regions[round->at];
        if (!region->is_done) {
            region->skipped = reason_to_skip(call->dev, round->at);
        }
        if (!region->is_done && region->skipped == NULL) {
            return ask_region(call);
        }
    }
    return end_cycle(call);
}

enum errc clock_round_run(struct control_call *call, control_step_fn *then) {
    static int64_t last_number;
    struct clock_round *round = call->work;

    if (round->number != 0 && dev_now_ms() >= round->deadline_ms) {
        return time_out(call, "more work becomes due before the requested time");
    }
    round->then = then;
    round->number = ++last_number;
    round->next_due_ms = INT64_MAX;
    round->has_changed_keys = false;
    for (size_t i = 0; i < call->dev->n_serving; i++) {
        round->regions[i].is_done = false;
    }
    return control_pause(call, 0, begin_cycle);
}

void clock_round_report(const struct control_call *call) {
    const struct clock_round *round = call->work;
    json_t *skipped = members_copy(NULL);

    for (size_t i = 0; i < CLOCK_COUNTS; i++) {
        member_set(call->answer, count_names[i], json_integer(round->counts[i]));
    }
    for (size_t i = 0; i < call->dev->n_serving; i++) {
        member_set_text(skipped, call->dev->regions[i].name, round->regions[i].skipped);
    }
    member_set(call->answer, "skipped", skipped);
}
