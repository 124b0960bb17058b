/* The verb `faults` of the control API (docs/reference/test-mode.md). It translates the body into a
 * request line of server/dev/fault.h, so that the API and the dev socket share one implementation.
 * Unlike the socket, it accepts a fault that is in force already, and it waits for started nodes.
 */
#include "net/test_holds.h"
#include "server/dev/dev_faults.h"
#include "server/dev/fault.h"
#include "server/dev/fault_play.h"
#include "server/dev/test/control.h"
#include "server/dev/test/control_body.h"
#include "server/dev/test/holds.h"
#include "server/dev/test/timetable.h"

#include <math.h>
#include <string.h>

enum {
    SERVE_MS = 60 * 1000, /* the default time for nodes to serve after `start` or `resume` */
    SERVE_MS_MAX = 10 * 60 * 1000,
    TIMETABLE_POLL_MS = 10,
    SECRET_ID_MAX = 800, /* longer than any ARN of a secret */
    WORD_MAX = 100,      /* longer than any node's name, and short enough for a request line */
};

struct work {
    const struct action *action;
    bool is_dry_run;
    int64_t timeout_ms;
    struct dev_change change;
    json_t *holds;      /* the held secrets before the action */
    size_t next;        /* the index of the node that is being asked */
    unsigned timetable; /* the number of the timetable that this call has started */
};

/* The member that names an action also holds its operands. */
struct action {
    const char *name;
    control_step_fn *begin;
    const char *const *members; /* all that the body may have */
    control_step_fn *then;      /* follows a change of nodes or links */
};

/* ---- the answer ---- */

static json_t *describe_node(const struct dev *dev, size_t i) {
    const struct dev_node *node = &dev->all[i];
    char url[DEV_PATH];
    json_t *row;

    (void)snprintf(url, sizeof(url), "%s://%s:%u", dev->scheme, dev->api_host, node->ports.api);
    row = MEMBERS("node", node->name, "region", dev->regions[i / dev->n_nodes].name, "state",
                  dev_node_state(node), "url", url);
    if (node->pid != 0) {
        member_set(row, "pid", json_integer(node->pid));
    }
    return row;
}

static void add_link(const struct dev_link *link, void *links) {
    json_t *row =
        MEMBERS("link", link->name, "fault", link->description, "from", link->from, "to", link->to);

    member_set_text(row, "message", link->failure);
    member_set(row, "one_way", json_boolean(link->is_one_way));
    member_set(row, "cut", json_boolean(link->fault.is_cut));
    member_set(row, "delay_ms", json_integer(link->fault.delay_ms));
    member_set(row, "drop_percent",
               link->fault.loss % 10 == 0 ? json_integer(link->fault.loss / 10)
                                          : json_real(link->fault.loss / 10.0));
    (void)json_array_append_new(links, row);
}

static json_t *list_links(struct dev *dev) {
    json_t *links = json_array();

    dev_links_each(dev, add_link, links);
    return links;
}

static void add_timetable(json_t *answer) {
    const struct timetable_progress progress = timetable_progress();
    json_t *row;

    if (progress.n_steps == 0) {
        return;
    }
    row = members_copy(NULL);
    member_set(answer, "timetable", row);
    member_set(row, "playing", json_boolean(progress.is_playing));
    member_set(row, "steps", json_integer((json_int_t)progress.n_steps));
    member_set(row, "done", json_integer((json_int_t)progress.n_done));
    member_set(row, "failures", members_copy(progress.failures));
}

static enum errc answer(struct control_call *call, const char *message, bool is_changed) {
    json_t *nodes = json_array();

    for (size_t i = 0; i < call->dev->n_all; i++) {
        (void)json_array_append_new(nodes, describe_node(call->dev, i));
    }
    member_set_text(call->answer, "message", message);
    member_set(call->answer, "changed", json_boolean(is_changed));
    member_set(call->answer, "nodes", nodes);
    member_set(call->answer, "links", list_links(call->dev));
    member_set(call->answer, "holds", holds_list(call->dev));
    add_timetable(call->answer);
    return OK;
}

static enum errc answer_change(struct control_call *call) {
    const struct work *work = call->work;
    AUTO(json_text_release) json_t *holds = holds_list(call->dev);

    return answer(call, work->change.message,
                  work->change.is_changed || json_equal(holds, work->holds) == 0);
}

static enum errc answer_valid(struct control_call *call) {
    return answer(call, "the request is valid", false);
}

/* Replication would otherwise continue only after its back-off. */
static enum errc resume_replication(struct control_call *call) {
    return holds_settle(call, answer_change);
}

/* ---- the list ---- */

static control_step_fn ask_for_role;

static enum errc note_role(struct control_call *call) {
    struct work *work = call->work;

    member_set_text(json_array_get(member_get(call->answer, "nodes"), work->next++), "role",
                    member_text(call->reply, "role"));
    return ask_for_role(call);
}

static enum errc ask_for_role(struct control_call *call) {
    const struct work *work = call->work;

    return work->next < call->dev->n_all
               ? control_ask_node(call, &call->dev->all[work->next], "ReadNode", NULL, note_role)
               : OK;
}

static enum errc begin_list(struct control_call *call) {
    (void)answer(call, "nothing was changed", false);
    return ask_for_role(call);
}

/* ---- waiting until nodes serve ---- */

/* Returns false if the faults in force can keep the nodes of `region` from finding a leader. */
static bool can_serve(const struct dev *dev, const struct dev_region *region) {
    size_t n_running = 0;

    for (size_t i = 0; i < dev->n_nodes; i++) {
        n_running += region->nodes[i].fault == DEV_NO_FAULT ? 1 : 0;
        for (size_t j = 0; j < dev->n_nodes; j++) {
            if (link_fault_is_lossy(&region->links[i][j]) || region->links[i][j].delay_ms > 0) {
                return false;
            }
        }
    }
    return n_running > dev->n_nodes / 2;
}

static control_step_fn ask_for_service;

static enum errc check_service(struct control_call *call) {
    struct work *work = call->work;
    const struct dev_target *target = &work->change.target;
    const struct dev_node *node = &target->first[work->next];

    if (call->reply != NULL && node->told == call->dev->links_number &&
        (member_bool(call->reply, "ready") || !can_serve(call->dev, target->region))) {
        work->next++;
        return ask_for_service(call);
    }
    if (dev_now_ms() > call->began_ms + (uint64_t)work->timeout_ms) {
        return err_set(&call->err, ERR_OUTCOME_UNKNOWN,
                       "%s does not serve yet. The output of redoubt dev may show the reason.",
                       node->name);
    }
    return control_pause(call, CONTROL_POLL_MS, ask_for_service);
}

static enum errc ask_for_service(struct control_call *call) {
    struct work *work = call->work;
    const struct dev_target *target = &work->change.target;

    while (work->next < target->n && target->first[work->next].fault != DEV_NO_FAULT) {
        work->next++;
    }
    return work->next < target->n
               ? control_ask_node(call, &target->first[work->next], "ReadNode", NULL, check_service)
               : resume_replication(call);
}

/* ---- nodes and links ---- */

static enum errc poll_change(struct control_call *call) {
    struct work *work = call->work;
    const struct dev_change *change = &work->change;

    if (dev_change_poll(call->dev, &work->change, &call->err) != OK) {
        return call->err.code;
    }
    if (!change->is_done) {
        return control_pause(call, CONTROL_POLL_MS, poll_change);
    }
    if (change->late != NULL) {
        return err_set(&call->err, ERR_OUTCOME_UNKNOWN,
                       "%s is not responding. It will get the change of links when it responds.",
                       change->late->name);
    }
    return work->is_dry_run ? answer_valid(call) : work->action->then(call);
}

static enum errc begin_line(struct control_call *call, const char *line) {
    struct work *work = call->work;

    return dev_change_begin(call->dev, line, work->is_dry_run, &work->change, &call->err) == OK
               ? poll_change(call)
               : call->err.code;
}

/* Returns NULL unless `value` is a string that can be one word of a request line. */
static const char *word_of(const json_t *value) {
    const char *text = json_string_value(value);
    const size_t len = json_string_length(value);

    return len > 0 && len <= WORD_MAX && strcspn(text, " \n") == len ? text : NULL;
}

static enum errc begin_nodes(struct control_call *call) {
    const char *name = ((const struct work *)call->work)->action->name;
    const char *target = word_of(member_get(call->body, name));
    char line[FAULT_LINE];

    if (target == NULL) {
        return err_set(&call->err, ERR_INVALID_PARAMETER,
                       "\"%s\" must name a region or a node, such as \"%s\" or \"%s/0\".", name,
                       call->dev->regions[0].name, call->dev->regions[0].name);
    }
    (void)snprintf(line, sizeof(line), "%s %s", name, target);
    return begin_line(call, line);
}

static enum errc read_ends(struct control_call *call, const char *ret[2]) {
    const char *name = ((const struct work *)call->work)->action->name;
    const json_t *ends = member_get(call->body, name);

    ret[0] = word_of(json_array_get(ends, 0));
    ret[1] = word_of(json_array_get(ends, 1));
    if (json_array_size(ends) != 2 || ret[0] == NULL || ret[1] == NULL) {
        (void)err_set(&call->err, ERR_INVALID_PARAMETER,
                      "\"%s\" must be %sa list of the link's two ends, such as [\"us-east-1\", "
                      "\"eu-west-1\"].",
                      name, strcmp(name, "heal") == 0 ? "true, or " : "");
        return ERR_INVALID_PARAMETER;
    }
    return OK;
}

/* `value` is "", or a space and the word that follows the ends. */
static enum errc begin_link(struct control_call *call, const char *value) {
    const char *ends[2];
    char line[FAULT_LINE];
    bool is_one_way = false;

    if (read_ends(call, ends) != OK ||
        body_bool(call->body, "one_way", &is_one_way, &call->err) != OK) {
        return call->err.code;
    }
    (void)snprintf(line, sizeof(line), "%s %s %s%s%s",
                   ((const struct work *)call->work)->action->name, ends[0], ends[1], value,
                   is_one_way ? " --one-way" : "");
    return begin_line(call, line);
}

static enum errc begin_partition(struct control_call *call) {
    return begin_link(call, "");
}

static enum errc begin_delay(struct control_call *call) {
    int64_t ms = -1;
    char value[32];

    if (body_duration(call->body, "time", LINK_DELAY_MS_MAX, &ms, &call->err) != OK) {
        return call->err.code;
    }
    if (ms < 0) {
        return err_set(&call->err, ERR_INVALID_PARAMETER,
                       "\"delay\" needs the member \"time\", such as \"200ms\".");
    }
    (void)snprintf(value, sizeof(value), " %ums", (unsigned)ms);
    return begin_link(call, value);
}

static enum errc begin_drop(struct control_call *call) {
    const json_t *percent = member_get(call->body, "percent");
    const double exact = json_number_value(percent) * 10;
    const unsigned per_mille = exact >= 0 && exact <= LINK_LOSS_MAX ? (unsigned)(exact + 0.5) : 0;
    char value[32];

    if (!json_is_number(percent) || fabs(exact - per_mille) > 1e-6) {
        return err_set(&call->err, ERR_INVALID_PARAMETER,
                       "\"drop\" needs the member \"percent\": a number from 0 to 100, with at "
                       "most one decimal place.");
    }
    (void)snprintf(value, sizeof(value), " %u.%u%%", per_mille / 10, per_mille % 10);
    return begin_link(call, value);
}

static enum errc begin_heal(struct control_call *call) {
    return member_bool(call->body, "heal") ? begin_line(call, "heal") : begin_link(call, "");
}

/* ---- held secrets and failed links ---- */

struct held {
    const char *secret, *to;
};

/* Also writes the message of the answer: the secret, `result`, and the region. */
static enum errc read_held(struct control_call *call, const char *result, struct held *ret) {
    struct work *work = call->work;
    struct err *err = &call->err;

    *ret = (struct held){.secret = NULL};
    if (body_text(call->body, work->action->name, SECRET_ID_MAX, &ret->secret, err) != OK ||
        body_text(call->body, "to", WORD_MAX, &ret->to, err) != OK ||
        holds_check_secret(call->dev, ret->secret, ret->to, err) != OK) {
        return err->code;
    }
    (void)snprintf(work->change.message, sizeof(work->change.message), "%s%s%s: %s", ret->secret,
                   ret->to != NULL ? " -> " : "", ret->to != NULL ? ret->to : "", result);
    return OK;
}

static enum errc begin_hold(struct control_call *call) {
    const struct work *work = call->work;
    struct held held;
    enum errc code = read_held(call, "held", &held);

    if (code != OK || work->is_dry_run) {
        return code == OK ? answer_valid(call) : code;
    }
    code = holds_hold(call->dev, held.secret, held.to, &call->err);
    return code == OK ? resume_replication(call) : code;
}

static enum errc begin_release(struct control_call *call) {
    const struct work *work = call->work;
    struct held held;
    enum errc code = read_held(call, "released", &held);

    if (code != OK || work->is_dry_run) {
        return code == OK ? answer_valid(call) : code;
    }
    code = holds_release(call->dev, held.secret, held.to, &call->err);
    return code == OK ? resume_replication(call) : code;
}

static enum errc begin_step(struct control_call *call) {
    struct work *work = call->work;
    struct held held;
    const enum errc code = read_held(call, "one change replicated", &held);

    if (code != OK || work->is_dry_run) {
        return code == OK ? answer_valid(call) : code;
    }
    work->change.is_changed = true;
    return holds_step(call, held.secret, held.to, answer_change);
}

static enum errc begin_fail(struct control_call *call) {
    AUTO(json_text_release) json_t *before = NULL;
    AUTO(json_text_release) json_t *after = NULL;
    struct work *work = call->work;
    const char *ends[2], *message = NULL;

    if (read_ends(call, ends) != OK ||
        body_text(call->body, "message", TEST_FAILURE_TEXT, &message, &call->err) != OK ||
        holds_check_link(call->dev, ends[0], ends[1], message, &call->err) != OK) {
        return call->err.code;
    }
    if (work->is_dry_run) {
        return answer_valid(call);
    }
    before = list_links(call->dev);
    if (holds_fail(call->dev, ends[0], ends[1], message, &call->err) != OK) {
        return call->err.code;
    }
    after = list_links(call->dev);
    work->change.is_changed = json_equal(before, after) == 0;
    (void)snprintf(work->change.message, sizeof(work->change.message), "%s -> %s: failed", ends[0],
                   ends[1]);
    return resume_replication(call);
}

/* ---- timetables ---- */

static enum errc await_timetable(struct control_call *call) {
    const struct timetable_progress progress = timetable_progress();
    const bool waits_for_end = member_bool(call->body, "wait");
    const char *failure = json_string_value(json_array_get(progress.failures, 0));

    if (progress.number != ((const struct work *)call->work)->timetable) {
        return err_set(&call->err, ERR_INVALID_REQUEST, "Another timetable has been started.");
    }
    if (progress.is_playing && (waits_for_end || !progress.has_begun)) {
        return control_pause(call, waits_for_end ? TIMETABLE_POLL_MS : CONTROL_POLL_MS,
                             await_timetable);
    }
    if (failure != NULL) {
        return err_set(&call->err, ERR_INVALID_REQUEST, "A step of the timetable has failed%s: %s",
                       progress.is_playing ? ", and the later steps continue" : "", failure);
    }
    if (!progress.is_playing && progress.n_done < progress.n_steps) {
        return err_set(&call->err, ERR_INVALID_REQUEST, "Another call has stopped the timetable.");
    }
    return answer(
        call, progress.is_playing ? "the timetable is playing" : "the timetable has ended", true);
}

static enum errc begin_play(struct control_call *call) {
    struct work *work = call->work;
    const char *text = NULL;
    bool waits_for_end = false;

    if (body_bool(call->body, "wait", &waits_for_end, &call->err) != OK) {
        return call->err.code;
    }
    if (json_is_false(member_get(call->body, "play"))) {
        return !work->is_dry_run && timetable_stop()
                   ? answer(call, "the timetable is stopped", true)
                   : answer(call, "nothing was changed", false);
    }
    if (body_text(call->body, "play", PLAY_BYTES, &text, NULL) != OK || text == NULL) {
        return err_set(
            &call->err, ERR_INVALID_PARAMETER,
            "\"play\" must be the text of a timetable, such as \"+0s kill %s\", or false "
            "to stop the timetable.",
            call->dev->regions[0].name);
    }
    if (timetable_begin(call->dev, text, work->is_dry_run, &call->err) != OK) {
        return call->err.code;
    }
    work->timetable = timetable_progress().number;
    return work->is_dry_run ? answer_valid(call) : await_timetable(call);
}

/* ---- choosing the action ---- */

#define NAMES(...) ((const char *const[]){__VA_ARGS__, "dry_run", NULL})

static const struct action actions[] = {
    {"kill", begin_nodes, NAMES("kill"), answer_change},
    {"start", begin_nodes, NAMES("start", "timeout"), ask_for_service},
    {"pause", begin_nodes, NAMES("pause"), answer_change},
    {"resume", begin_nodes, NAMES("resume", "timeout"), ask_for_service},
    {"partition", begin_partition, NAMES("partition", "one_way"), answer_change},
    {"delay", begin_delay, NAMES("delay", "time", "one_way"), answer_change},
    {"drop", begin_drop, NAMES("drop", "percent", "one_way"), answer_change},
    {"heal", begin_heal, NAMES("heal"), resume_replication},
    {"hold", begin_hold, NAMES("hold", "to"), NULL},
    {"step", begin_step, NAMES("step", "to"), NULL},
    {"release", begin_release, NAMES("release", "to"), NULL},
    {"fail", begin_fail, NAMES("fail", "message"), NULL},
    {"play", begin_play, NAMES("play", "wait"), NULL},
};

/* *ret is NULL if the body is empty. */
static enum errc find_action(json_t *body, const struct action **ret, struct err *err) {
    const char *names[ARRAY_LEN(actions) + 1] = {NULL};

    *ret = NULL;
    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        names[i] = actions[i].name;
        if (body_has(body, names[i]) && *ret != NULL) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "\"%s\" and \"%s\" cannot be used together. Make a call for each.",
                           (*ret)->name, names[i]);
        }
        *ret = body_has(body, names[i]) ? &actions[i] : *ret;
    }
    if (body_allows_only(body, *ret != NULL ? (*ret)->members : names, err) != OK) {
        return err->code;
    }
    return *ret != NULL || json_object_size(body) == 0
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER, "\"%s\" must not be null.",
                         json_object_iter_key(json_object_iter(body)));
}

static enum errc read_body(json_t *body, struct work *work, struct err *err) {
    enum errc code = find_action(body, &work->action, err);

    work->timeout_ms = SERVE_MS;
    code = code == OK ? body_bool(body, "dry_run", &work->is_dry_run, err) : code;
    return code == OK ? body_duration(body, "timeout", SERVE_MS_MAX, &work->timeout_ms, err) : code;
}

/* A dry run never pauses, so it needs no runner. */
enum errc faults_check(struct dev *dev, json_t *body, struct err *err) {
    AUTO(json_text_release) json_t *ignored = members_copy(NULL);
    struct work work = {.is_dry_run = true};
    struct control_call call = {.dev = dev, .body = body, .answer = ignored, .work = &work};
    enum errc code = read_body(body, &work, &call.err);

    code = code == OK && work.action != NULL ? work.action->begin(&call) : code;
    return code == OK ? OK : err_set(err, code, "%s", call.err.message);
}

static void release_work(void *work) {
    json_decref(((struct work *)work)->holds);
}

enum errc control_faults(struct control_call *call) {
    struct work *work = control_work_new(call, sizeof(*work), release_work);
    const enum errc code = work != NULL ? read_body(call->body, work, &call->err) : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    if (work->action == NULL) {
        return begin_list(call);
    }
    /* Calls wait for a reset, so an instance that is not ready has had a reset that failed. */
    if (!call->dev->is_ready) {
        return err_set(&call->err, ERR_INVALID_REQUEST,
                       "Nothing was changed, because the last reset has failed. Reset again.");
    }
    work->holds = holds_list(call->dev);
    return work->action->begin(call);
}
