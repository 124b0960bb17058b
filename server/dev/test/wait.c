/* Test mode's `wait` request, with the conditions `ready` and `primary`. */
#include "server/dev/test/wait.h"

#include "server/dev/test/control_body.h"

#include <stdio.h>
#include <string.h>

enum {
    TIMEOUT_MS = 30 * 1000,
    TIMEOUT_MAX_MS = 60 * 60 * 1000,
    WORD_MAX = 64,
    REASON_MAX = 128,
};

/* The replies of one region in the current round. */
struct answer {
    bool has_leader;
    size_t leader;                         /* the index of the node that leads */
    char leaders[DEV_NODES_MAX][WORD_MAX]; /* the leader's id as each node knows it, or "" */
    int64_t n_groups;
    char group[LIMIT_GROUP_NAME + 1]; /* "" if the region is not a member */
    size_t primary;                   /* the region that this region takes for the primary */
    int64_t epoch;
    char why_not_writable[REASON_MAX];
};

struct wait {
    struct survey survey;
    struct sync_scope scope;
    const char *group; /* borrowed from the body; "" for the only group */
    uint64_t deadline_ms;
    control_step_fn *check;
    struct answer answers[DEV_REGIONS_MAX];
};

static enum errc finish(struct control_call *call) {
    member_set(call->answer, "waited_ms",
               json_integer((json_int_t)(dev_now_ms() - call->began_ms)));
    return OK;
}

/* Checks the condition again, or fails with `pending` if the time is up. */
static enum errc retry(struct control_call *call, const char *summary, const struct buf *pending) {
    struct wait *wait = call->work;

    memset(wait->answers, 0, sizeof(wait->answers));
    return dev_now_ms() < wait->deadline_ms
               ? control_pause(call, CONTROL_POLL_MS, wait->check)
               : err_set(&call->err, ERR_OUTCOME_UNKNOWN, "%s%.*s", summary, (int)pending->len,
                         pending->len > 0 ? (const char *)pending->data : "");
}

static enum errc check_sync(struct control_call *call) {
    const struct wait *wait = call->work;

    return wait_for_sync(call, &wait->scope, wait->deadline_ms, finish);
}

static enum errc check_rotated(struct control_call *call) {
    const struct wait *wait = call->work;

    return wait_for_rotations(call, &wait->scope, wait->deadline_ms, finish);
}

/* ---- ready ---- */

static bool must_be_ready(const struct control_call *call, size_t region) {
    const struct dev_region *own = &call->dev->regions[region];
    const struct dev_region *wanted = ((const struct wait *)call->work)->scope.region;
    bool is_running = false;

    for (size_t i = 0; i < call->dev->n_nodes; i++) {
        is_running = is_running || own->nodes[i].fault == DEV_NO_FAULT;
    }
    return wanted != NULL ? wanted == own : is_running;
}

static json_t *request_ready(struct control_call *call, size_t region) {
    return must_be_ready(call, region) ? MEMBERS("how", "ready") : NULL;
}

static void take_ready(struct control_call *call, size_t region, size_t node, const json_t *reply) {
    struct answer *answer = &((struct wait *)call->work)->answers[region];

    (void)snprintf(answer->leaders[node], WORD_MAX, "%s", member_text(reply, "leader"));
    if (member_bool(reply, "leads")) {
        answer->has_leader = true;
        answer->leader = node;
    }
}

/* A node that is cut off from the leader cannot serve, so it does not count. */
static void describe_unready(const struct control_call *call, size_t region, struct buf *out) {
    const struct dev_region *own = &call->dev->regions[region];
    const struct answer *answer = &((const struct wait *)call->work)->answers[region];
    const char *why_stopped = survey_why_stopped(call->dev, region);

    if (why_stopped != NULL || !answer->has_leader) {
        buf_printf(out, " %s %s.", own->name, why_stopped != NULL ? why_stopped : "has no leader");
        return;
    }
    for (size_t i = 0; i < call->dev->n_nodes; i++) {
        if (own->nodes[i].fault == DEV_NO_FAULT && survey_are_connected(own, i, answer->leader) &&
            (!own->nodes[i].is_serving ||
             strcmp(answer->leaders[i], answer->leaders[answer->leader]) != 0)) {
            buf_printf(out, " The node %s does not serve yet.", own->nodes[i].name);
        }
    }
}

static enum errc evaluate_ready(struct control_call *call) {
    AUTO(buf_fini) struct buf pending;

    buf_init(&pending, (size_t)DEV_REGIONS_MAX * ERR_MESSAGE_MAX);
    for (size_t i = 0; i < call->dev->n_regions; i++) {
        if (must_be_ready(call, i)) {
            describe_unready(call, i, &pending);
        }
    }
    return pending.len == 0 && !pending.failed
               ? finish(call)
               : retry(call, "The regions have not become ready in time.", &pending);
}

static enum errc check_ready(struct control_call *call) {
    static const struct survey_plan plan = {
        .request = request_ready, .take_node = take_ready, .then = evaluate_ready};

    return survey_begin(call, &plan);
}

/* ---- primary ---- */

static json_t *request_primary(struct control_call *call, size_t region) {
    const struct dev *dev = call->dev;
    char ignored[SURVEY_LIST + 1];

    if (survey_why_stopped(dev, region) != NULL) {
        return NULL;
    }
    survey_list_unreachable(dev, region, ignored);
    return MEMBERS("how", "primary", "group", ((const struct wait *)call->work)->group, "ignored",
                   ignored);
}

static void take_primary(struct control_call *call, size_t region, const json_t *reply) {
    struct answer *answer = &((struct wait *)call->work)->answers[region];

    answer->has_leader = reply != NULL;
    answer->n_groups = member_int(reply, "groups");
    answer->primary = survey_find_region(call->dev, member_text(reply, "region"));
    answer->epoch = member_int(reply, "epoch");
    (void)snprintf(answer->group, sizeof(answer->group), "%s", member_text(reply, "group"));
    (void)snprintf(answer->why_not_writable, REASON_MAX, "%s", member_text(reply, "reason"));
}

/* Sets *ret to the answer with the latest epoch, or to NULL if no member has answered. */
static enum errc find_latest(struct control_call *call, const struct answer **ret) {
    const struct wait *wait = call->work;
    const struct answer *latest = NULL;
    bool have_all_answered = true;

    for (size_t i = 0; i < call->dev->n_regions; i++) {
        const struct answer *answer = &wait->answers[i];
        have_all_answered = have_all_answered && answer->has_leader;
        if (answer->group[0] == '\0') {
            continue;
        }
        if (wait->group[0] == '\0' &&
            (answer->n_groups > 1 ||
             (latest != NULL && strcmp(latest->group, answer->group) != 0))) {
            return err_set(&call->err, ERR_INVALID_PARAMETER,
                           "There are several failover groups. Name one in \"group\".");
        }
        latest = latest == NULL || answer->epoch > latest->epoch ? answer : latest;
    }
    *ret = latest;
    return latest != NULL || !have_all_answered
               ? OK
               : err_set(&call->err, ERR_INVALID_REQUEST, "There is no failover group%s%s.",
                         wait->group[0] != '\0' ? " " : "", wait->group);
}

/* The members that reach the primary must know it too, so that they forward writes to it. */
static void describe_no_primary(const struct control_call *call, size_t primary, struct buf *out) {
    const struct dev *dev = call->dev;
    const struct wait *wait = call->work;
    const struct answer *answer = &wait->answers[primary];
    const char *name = dev->regions[primary].name;

    if (survey_why_stopped(dev, primary) != NULL) {
        buf_printf(out, " The primary %s %s, and no other member has taken over.", name,
                   survey_why_stopped(dev, primary));
    } else if (!answer->has_leader) {
        buf_printf(out, " The primary %s has no leader.", name);
    } else if (answer->group[0] == '\0' || answer->why_not_writable[0] != '\0') {
        buf_printf(out, " The primary %s %s.", name,
                   answer->group[0] != '\0' ? answer->why_not_writable : "has left the group");
    } else if (wait->scope.region != NULL && wait->scope.region != &dev->regions[primary]) {
        buf_printf(out, " The primary is %s.", name);
    }
    for (size_t i = 0; out->len == 0 && i < dev->n_regions; i++) {
        const struct answer *other = &wait->answers[i];
        if (survey_can_reach(dev, i, primary) &&
            (!other->has_leader || (other->group[0] != '\0' && other->primary != primary))) {
            buf_printf(out, " %s does not know yet that %s is the primary.", dev->regions[i].name,
                       name);
        }
    }
}

static enum errc evaluate_primary(struct control_call *call) {
    const struct answer *latest = NULL;
    const enum errc code = find_latest(call, &latest);
    AUTO(buf_fini) struct buf pending;

    buf_init(&pending, ERR_MESSAGE_MAX);
    if (code != OK) {
        return code;
    }
    if (latest == NULL || latest->primary == call->dev->n_regions) {
        buf_append_str(&pending, " No running region is a member of the group.");
    } else {
        describe_no_primary(call, latest->primary, &pending);
        if (pending.len == 0 && !pending.failed) {
            member_set_text(call->answer, "group", latest->group);
            member_set_text(call->answer, "region", call->dev->regions[latest->primary].name);
            return finish(call);
        }
    }
    return retry(call, "The awaited primary has not taken over in time.", &pending);
}

static enum errc check_primary(struct control_call *call) {
    static const struct survey_plan plan = {
        .request = request_primary, .take_leader = take_primary, .then = evaluate_primary};

    return survey_begin(call, &plan);
}

/* ---- The verb ---- */

#define ALLOWED(...) ((const char *const[]){"until", "timeout", "region", __VA_ARGS__})

static const struct condition {
    const char *name;
    control_step_fn *check;
    const char *const *members;
} conditions[] = {
    {"in-sync", check_sync, ALLOWED("secret", "running_only", NULL)},
    {"ready", check_ready, ALLOWED(NULL)},
    {"primary", check_primary, ALLOWED("group", NULL)},
    {"rotated", check_rotated, ALLOWED("secret", "running_only", NULL)},
};

static enum errc read_condition(struct control_call *call, struct wait *wait) {
    const char *until = conditions[0].name;
    const enum errc code = body_text(call->body, "until", WORD_MAX, &until, &call->err);

    for (size_t i = 0; code == OK && i < ARRAY_LEN(conditions); i++) {
        if (strcmp(until, conditions[i].name) == 0) {
            wait->check = conditions[i].check;
            return body_allows_only(call->body, conditions[i].members, &call->err);
        }
    }
    return code != OK ? code
                      : err_set(&call->err, ERR_INVALID_PARAMETER,
                                "\"until\" must be in-sync, ready, primary or rotated, not \"%s\".",
                                until);
}

static enum errc read_filters(struct control_call *call, struct wait *wait) {
    struct err *err = &call->err;
    const char *secret = NULL;
    const char *region = NULL;
    size_t index = 0;
    enum errc code = body_text(call->body, "secret", LIMIT_SECRET_ID, &secret, err);

    wait->group = "";
    code = code == OK ? body_text(call->body, "region", LIMIT_REGION_NAME, &region, err) : code;
    code = code == OK ? body_text(call->body, "group", LIMIT_GROUP_NAME, &wait->group, err) : code;
    if (code == OK && secret != NULL) {
        code = survey_secret_name(secret, wait->scope.secret, err);
    }
    if (code == OK && region != NULL) {
        code = survey_region(call->dev, region, &index, err);
        wait->scope.region = code == OK ? &call->dev->regions[index] : NULL;
    }
    return code == OK ? body_bool(call->body, "running_only", &wait->scope.is_running_only, err)
                      : code;
}

/* During a start or a reset, the regions do not have their seed yet. */
static enum errc await_start(struct control_call *call) {
    const struct wait *wait = call->work;

    if (call->dev->is_ready) {
        return wait->check(call);
    }
    return dev_now_ms() < wait->deadline_ms
               ? control_pause(call, CONTROL_POLL_MS, await_start)
               : err_set(&call->err, ERR_OUTCOME_UNKNOWN,
                         "The start or the reset of the regions has not finished in time.");
}

static enum errc read_body(struct control_call *call, struct wait *wait) {
    int64_t timeout_ms = TIMEOUT_MS;
    enum errc code = read_condition(call, wait);

    code = code == OK ? read_filters(call, wait) : code;
    if (code == OK) {
        code = body_duration(call->body, "timeout", TIMEOUT_MAX_MS, &timeout_ms, &call->err);
    }
    wait->deadline_ms = call->began_ms + (uint64_t)timeout_ms;
    return code;
}

enum errc wait_check(struct dev *dev, json_t *body, struct err *err) {
    struct control_call call = {.dev = dev, .body = body};
    struct wait unused = {.check = NULL};
    const enum errc code = read_body(&call, &unused);

    return code == OK ? OK : err_set(err, code, "%s", call.err.message);
}

enum errc control_wait(struct control_call *call) {
    struct wait *wait = control_work_new(call, sizeof(*wait), NULL);
    const enum errc code = wait != NULL ? read_body(call, wait) : ERR_NO_MEMORY;

    return code == OK ? await_start(call) : code;
}
