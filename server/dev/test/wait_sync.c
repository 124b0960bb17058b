/* Waits until no region's leader reports pending work (api/status/pending_work.h).
 *
 * A pass ends when every region has finished the work that it had at its first report in that pass.
 * The regions answer at different times, and a change that arrives can cause work in its turn: a
 * member of a failover group, for example, then updates a copy. Further passes cover that work. */
#include "api/status/pending_work.h"
#include "server/dev/test/wait.h"

#include <stdio.h>
#include <string.h>

enum {
    SYNC_PASSES = 3,
    RESUME_MS = 50, /* a retry of the nodes waits at most this long while a call waits for it */
};

/* The latest report of a region in the current pass. */
struct report {
    bool is_present;
    bool is_done;
    bool lacks_identities;
    int64_t n_pending;
    char reason[PENDING_TEXT + 1];
    size_t other; /* the region that `reason` concerns, or dev->n_regions */
    char mark[PENDING_MARK + 1];
    bool has_secret;
    size_t home; /* the home of its identities, or dev->n_regions if it has no complete copy */
    int64_t epoch, revision, deactivations;
    int64_t first_revision; /* at the first report with this home and epoch */
};

struct sync {
    struct survey survey;
    struct sync_scope scope;
    bool is_about_rotations;
    uint64_t deadline_ms;
    control_step_fn *next;
    unsigned n_passes_left;
    bool resumes; /* the requests of this round end the nodes' retry delays */
    uint64_t resume_ms;
    struct report reports[DEV_REGIONS_MAX];
};

static bool is_receiver(const struct control_call *call, size_t region) {
    const struct sync *sync = call->work;

    return sync->scope.region == NULL || sync->scope.region == &call->dev->regions[region];
}

/* Returns true if `other` does not count from the viewpoint of `region`. */
static bool is_ignored(const struct control_call *call, size_t region, size_t other) {
    const struct sync_scope *scope = &((const struct sync *)call->work)->scope;

    return scope->skips_faults
               ? !survey_can_reach(call->dev, region, other)
               : scope->is_running_only && survey_why_stopped(call->dev, other) != NULL;
}

/* ---- One round of queries ---- */

static json_t *make_request(struct control_call *call, size_t region) {
    const struct dev *dev = call->dev;
    const struct sync *sync = call->work;
    const struct report *report = &sync->reports[region];
    char how[64], stopped[SURVEY_LIST + 1], ignored[SURVEY_LIST + 1];
    uint32_t stopped_bits = 0;
    uint32_t ignored_bits = 0;

    if (report->is_done || survey_why_stopped(dev, region) != NULL ||
        (sync->is_about_rotations && !is_receiver(call, region))) {
        return NULL;
    }
    for (size_t i = 0; i < dev->n_regions; i++) {
        stopped_bits |= (uint32_t)(survey_why_stopped(dev, i) != NULL) << i;
        ignored_bits |= (uint32_t)is_ignored(call, region, i) << i;
    }
    survey_list(dev, stopped_bits, stopped);
    survey_list(dev, ignored_bits, ignored);
    (void)snprintf(how, sizeof(how), "%s%s%s%s", sync->is_about_rotations ? "rotations" : "sync",
                   sync->scope.skips_faults ? " ignore-faults" : "", sync->resumes ? " resume" : "",
                   report->lacks_identities ? " identities" : "");
    return MEMBERS("how", how, "secret", sync->scope.secret, "region",
                   sync->scope.region != NULL ? sync->scope.region->name : "", "stopped", stopped,
                   "ignored", ignored, "mark", report->mark);
}

static void take_report(struct control_call *call, size_t region, const json_t *reply) {
    struct report *report = &((struct sync *)call->work)->reports[region];
    const size_t home = survey_find_region(call->dev, member_text(reply, "home"));

    report->is_present = reply != NULL;
    if (reply == NULL) {
        return;
    }
    report->n_pending = member_int(reply, "pending");
    (void)snprintf(report->reason, sizeof(report->reason), "%s", member_text(reply, "reason"));
    (void)snprintf(report->mark, sizeof(report->mark), "%s", member_text(reply, "mark"));
    report->other = survey_find_region(call->dev, member_text(reply, "region"));
    report->has_secret = member_bool(reply, "exists");
    report->revision = member_int(reply, "revision");
    report->deactivations = member_int(reply, "deactivations");
    if (report->home != home || report->epoch != member_int(reply, "epoch")) {
        report->first_revision = report->revision;
    }
    report->home = home;
    report->epoch = member_int(reply, "epoch");
}

/* ---- Evaluating a round ---- */

static bool lacks_identities(const struct control_call *call, size_t region) {
    const struct dev *dev = call->dev;
    const struct sync *sync = call->work;
    const struct report *own = &sync->reports[region];
    bool ignores_any = false;

    if (sync->is_about_rotations || sync->scope.secret[0] != '\0' || !is_receiver(call, region) ||
        dev->regions[region].is_witness) {
        return false;
    }
    for (size_t i = 0; i < dev->n_regions; i++) {
        const struct report *other = &sync->reports[i];
        ignores_any = ignores_any || is_ignored(call, region, i);
        /* A region that has not heard of a move of the home yet must not count as current. */
        if (other->is_present && !is_ignored(call, region, i) && other->home < dev->n_regions &&
            !is_ignored(call, region, other->home) &&
            (other->epoch > own->epoch ||
             (other->epoch == own->epoch && other->home != own->home))) {
            return true;
        }
    }
    if (own->home == dev->n_regions) {
        return !ignores_any;
    }
    const struct report *home = &sync->reports[own->home];

    return home->is_present && !is_ignored(call, region, own->home) &&
           (home->home != own->home || own->revision < home->first_revision ||
            own->deactivations != home->deactivations);
}

static bool has_found_secret(const struct control_call *call) {
    const struct sync *sync = call->work;

    for (size_t i = 0; i < call->dev->n_regions; i++) {
        if (sync->reports[i].has_secret) {
            return true;
        }
    }
    return false;
}

/* A stopped region cannot say which changes it has. The regions that share a secret with it report
 * that themselves. */
static bool needs_stopped(const struct control_call *call, size_t region) {
    const struct sync *sync = call->work;

    return sync->scope.region == &call->dev->regions[region] ||
           (!is_ignored(call, region, region) && !has_found_secret(call));
}

/* Appends sentences about the region's pending work. Returns false if it has none. */
static bool describe_pending(struct control_call *call, size_t region, struct buf *out) {
    const struct dev *dev = call->dev;
    const struct sync *sync = call->work;
    const struct report *report = &sync->reports[region];
    const char *name = dev->regions[region].name;
    const char *why_stopped = survey_why_stopped(dev, region);

    if (sync->is_about_rotations && !is_receiver(call, region)) {
        return false;
    }
    if (why_stopped != NULL) {
        if (!needs_stopped(call, region)) {
            return false;
        }
        buf_printf(out, " %s %s, so its state is unknown. Bring it back%s.", name, why_stopped,
                   sync->scope.region == &dev->regions[region]
                       ? ""
                       : ", or set \"running_only\" to leave it out");
    } else if (!report->is_present) {
        buf_printf(out, " %s has no leader.", name);
    } else if (report->n_pending > 0) {
        buf_printf(out, " %s.", report->reason);
        /* A stopped region may have a sentence of its own. */
        if (report->other == dev->n_regions || survey_why_stopped(dev, report->other) == NULL ||
            !needs_stopped(call, report->other)) {
            survey_explain(dev, region, report->other, out);
        }
        if (report->n_pending > 1) {
            buf_printf(out, " %s reports %s%lld more pending.", name,
                       report->n_pending >= PENDING_COUNTED ? "at least " : "",
                       (long long)report->n_pending - 1);
        }
    } else if (report->lacks_identities) {
        buf_printf(out, " %s does not have the current IAM identities.", name);
        survey_explain(dev, region, report->home, out);
    } else {
        return false;
    }
    return true;
}

/* Removes the text from `start` on if it occurs earlier. Several regions can report one cause. */
static void drop_repetition(struct buf *text, size_t start) {
    if (text->len > start &&
        memmem(text->data, start, text->data + start, text->len - start) != NULL) {
        text->len = start;
    }
}

static enum errc begin_round(struct control_call *call);

static enum errc begin_pass(struct control_call *call) {
    struct sync *sync = call->work;

    for (size_t i = 0; i < call->dev->n_regions; i++) {
        sync->reports[i] = (struct report){.home = call->dev->n_regions};
    }
    sync->n_passes_left--;
    sync->resumes = false;
    return begin_round(call);
}

static enum errc finish(struct control_call *call) {
    const struct sync *sync = call->work;
    control_step_fn *next = sync->next;

    if (sync->scope.secret[0] != '\0') {
        member_set(call->answer, "exists", json_boolean(has_found_secret(call)));
    }
    control_work_pop(call);
    return next(call);
}

static enum errc end_round(struct control_call *call) {
    struct sync *sync = call->work;
    const size_t n_regions = call->dev->n_regions;
    const uint64_t now_ms = dev_now_ms();
    AUTO(buf_fini) struct buf pending;
    bool is_pending = false;
    bool lacks_any = false;

    buf_init(&pending, (size_t)DEV_REGIONS_MAX * ERR_MESSAGE_MAX);
    for (size_t i = 0; i < n_regions; i++) {
        struct report *report = &sync->reports[i];
        report->lacks_identities = report->is_present && lacks_identities(call, i);
        lacks_any = lacks_any || report->lacks_identities;
    }
    for (size_t i = 0; i < n_regions; i++) {
        const size_t before = pending.len;
        const bool has_work = describe_pending(call, i, &pending);

        drop_repetition(&pending, before);
        /* A comparison of identities needs current reports of both sides. */
        sync->reports[i].is_done = !has_work && !lacks_any && sync->reports[i].is_present;
        is_pending = is_pending || has_work;
    }
    if (!is_pending) {
        return sync->n_passes_left > 0 ? begin_pass(call) : finish(call);
    }
    if (now_ms >= sync->deadline_ms) {
        return err_set(&call->err, ERR_OUTCOME_UNKNOWN, "%s%s in time.%.*s",
                       sync->scope.preamble != NULL ? sync->scope.preamble : "",
                       sync->is_about_rotations ? "The rotations have not finished"
                                                : "Replication has not settled",
                       (int)pending.len, pending.len > 0 ? (const char *)pending.data : "");
    }
    sync->resumes = now_ms >= sync->resume_ms && !sync->is_about_rotations;
    sync->resume_ms = sync->resumes ? now_ms + RESUME_MS : sync->resume_ms;
    return control_pause(call, CONTROL_POLL_MS, begin_round);
}

static enum errc begin_round(struct control_call *call) {
    static const struct survey_plan plan = {
        .request = make_request, .take_leader = take_report, .then = end_round};

    return survey_begin(call, &plan);
}

static enum errc begin(struct control_call *call, const struct sync_scope *scope,
                       bool is_about_rotations, uint64_t deadline_ms, control_step_fn *next) {
    struct sync *sync = control_work_push(call, sizeof(*sync));

    if (sync == NULL) {
        return ERR_NO_MEMORY;
    }
    sync->scope = *scope;
    sync->is_about_rotations = is_about_rotations;
    sync->deadline_ms = deadline_ms;
    sync->next = next;
    sync->n_passes_left = is_about_rotations ? 1 : SYNC_PASSES;
    return begin_pass(call);
}

enum errc wait_for_sync(struct control_call *call, const struct sync_scope *scope,
                        uint64_t deadline_ms, control_step_fn *next) {
    return begin(call, scope, false, deadline_ms, next);
}

enum errc wait_for_rotations(struct control_call *call, const struct sync_scope *scope,
                             uint64_t deadline_ms, control_step_fn *next) {
    return begin(call, scope, true, deadline_ms, next);
}
