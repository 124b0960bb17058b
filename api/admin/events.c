/* Searches the audit trail of a region.
 *
 * Each node stores the audit records of its own requests. The node that receives a search therefore
 * queries the other nodes too, and merges their results. Each page has a time limit of a few
 * seconds, so a page can be empty and still have a `next` cursor.
 *
 * Each member of a failover group records the reads that it answers. A caller at the socket can
 * name such a member in `region`. A caller who signs must sign for that member, so that its
 * policies are evaluated for that region. */
#include "api/admin/admin.h"
#include "audit/events_merge.h"
#include "audit/events_scan.h"
#include "replication/groups/doubt.h"

#include <stdio.h>
#include <string.h>

enum { SCAN_MS = 3000, NODE_MS = 2 * SCAN_MS, MEMBER_MS = 4 * SCAN_MS };

/* A node sends this in `how` to show that it accepts cursors that are positions in the audit file.
 * Former releases accept only timestamps as cursors. */
#define HOW_POSITIONS "positions"
#define NO_FILE       "does not write its audit trail to a file ([audit] to_file)"

#define IN(X)                                                                                      \
    IN_TEXT(X, since, F_NONE, 23)                                                                  \
    IN_TEXT(X, until, F_NONE, 23)                                                                  \
    IN_TEXT(X, user, F_NONE, 511)                                                                  \
    IN_TEXT(X, event, F_NONE, 63)                                                                  \
    IN_TEXT(X, error, F_NONE, 63)                                                                  \
    IN_TEXT(X, request_id, F_NONE, 63)                                                             \
    IN_SECRET(X, F_NONE) IN_AFTER(X) IN_HOW(X, F_LOCAL) IN_REGION(X, F_LOCAL)
OP_IN(IN)

struct search {
    struct events_scan *scan; /* owned; it reads this node's trail */
    uint64_t until_ms;
    /* The members below are used only at the node that received the client's request. */
    struct events_source sources[LIMIT_PEERS];
    size_t n_sources;
    /* this node's entry in `sources`; NULL if its trail is not scanned */
    struct events_source *own;
    struct peer_call *calls[LIMIT_PEERS];
    struct events_source *called[LIMIT_PEERS];
    size_t n_calls;
    struct events_page *page;
};

static void search_fini(void *arg) {
    struct search *search = arg;

    for (size_t i = 0; i < search->n_sources; i++) {
        events_free(search->sources[i].part.events, search->sources[i].part.n);
    }
    events_scan_free(search->scan);
    if (search->page != NULL) {
        events_free(search->page->events, search->page->n);
    }
}

static void note_missing(struct events_source *source, const char *why) {
    (void)snprintf(source->missing, sizeof(source->missing), "%s", why);
}

static void take_part(const struct peer_call *call, struct events_source *source) {
    struct events_part *part = &source->part;
    char reason[EVENTS_WHY];

    if (call->code != OK) {
        note_missing(source, "it does not answer");
    } else if (call->status != 200) {
        note_missing(source, admin_text_read(&call->response, "reason", reason, sizeof(reason))
                                 ? reason
                                 : "it has refused the search");
    } else if (!task_call_read(call, &events_part_json, part)) {
        events_free(part->events, part->n);
        *part = (struct events_part){.events = NULL};
        note_missing(source, "its answer cannot be read");
    }
}

static enum errc merge_parts(struct task *task) {
    struct search *search = task->work;

    for (size_t i = 0; i < search->n_calls; i++) {
        take_part(search->calls[i], search->called[i]);
    }
    search->page = task->out;
    return events_merge(search->sources, search->n_sources, search->page);
}

static enum errc scan_turn(struct task *task) {
    struct search *search = task->work;
    struct events_part part;

    if (!events_scan_turn(search->scan, world_mono_ms(task->service->world) >= search->until_ms)) {
        return task_pause(task, 0, scan_turn);
    }
    if (search->own != NULL) {
        events_scan_take(search->scan, &search->own->part);
        return merge_parts(task);
    }
    events_scan_take(search->scan, &part);
    json_struct_write(task->body, &events_part_json, &part);
    events_free(part.events, part.n);
    return OK;
}

static enum errc scan_own_trail(struct task *task) {
    const struct in *in = task->in;
    struct search *search = task->work;
    const char *cursor = search->own != NULL ? search->own->cursor : in->after;
    const bool is_for_former_release = task->via == VIA_NODE && strcmp(in->how, HOW_POSITIONS) != 0;
    const struct events_scan_options options = {
        .path = task->service->audit_file,
        .files = task->service->audit_files,
        .terms = {.since = admin_text_or_null(in->since),
                  .until = admin_text_or_null(in->until),
                  .user = admin_text_or_null(in->user),
                  .event = admin_text_or_null(in->event),
                  .error = admin_text_or_null(in->error),
                  .request = admin_text_or_null(in->request_id),
                  .secret = admin_text_or_null(in->secret)},
        .cursor = cursor,
        .by_time = is_for_former_release || (cursor[0] != '\0' && cursor[0] != EVENTS_POSITION)};

    search->until_ms = world_mono_ms(task->service->world) + SCAN_MS;
    search->scan = events_scan_new(&options);
    return search->scan != NULL ? scan_turn(task) : ERR_NO_MEMORY;
}

/* A member that seems to be down is asked too, because it may have started a moment ago. */
static void plan_source(struct task *task, const struct node_status *status,
                        struct events_source *source) {
    struct search *search = task->work;
    struct in in = *(const struct in *)task->in;
    const struct task_call spec = {
        .node = source->node, .op = &op_admin_lookup_events, .in = &in, .timeout_ms = NODE_MS};

    in.after = source->cursor;
    in.how = HOW_POSITIONS;
    if (source->node == status->id && task->service->audit_file == NULL) {
        note_missing(source, "it " NO_FILE);
    } else if (source->node == status->id) {
        search->own = source;
    } else if (node_status_member(status, source->node) == NULL) {
        note_missing(source, "it is not a node of this region");
    } else {
        search->called[search->n_calls] = source;
        search->calls[search->n_calls++] = task_call_new(task, &spec);
    }
}

/* Times are compared as text, and clients rely on that to send fractions of a second, "0" or "now".
 * So a text is refused only if it does not begin like a date. */
static enum errc check_time(struct task *task, const char *member, const char *text) {
    char date[] = "0000-00-00";

    memcpy(date, text, strnlen(text, strlen(date)));
    if (search_time_is_valid(date) || (strcmp(member, "until") == 0 && strcmp(text, "now") == 0)) {
        return OK;
    }
    return err_set(task->err, ERR_INVALID_PARAMETER,
                   "\"%s\" must be a time in UTC such as 2026-01-31T12:30:00Z, or its beginning.",
                   member);
}

static enum errc search_region(struct task *task) {
    const struct in *in = task->in;
    const struct node_status *status = task_status(task);
    struct search *search = task->work;
    uint64_t nodes[LIMIT_PEERS + 1] = {status->id};
    size_t n_nodes = 1;

    if (task->service->audit_file == NULL && (task->via == VIA_NODE || status->n_members <= 1)) {
        return err_set(task->err, ERR_INVALID_REQUEST, "This node " NO_FILE ".");
    }
    if (task->via == VIA_NODE) {
        return scan_own_trail(task);
    }
    if (check_time(task, "since", in->since) != OK || check_time(task, "until", in->until) != OK) {
        return ERR_INVALID_PARAMETER;
    }
    for (size_t i = 0; i < status->n_members; i++) {
        if (!status->members[i].is_self) {
            nodes[n_nodes++] = status->members[i].id;
        }
    }
    if (!events_sources_read(in->after, nodes, n_nodes, search->sources, &search->n_sources)) {
        return admin_bad_cursor(task);
    }
    for (size_t i = 0; i < search->n_sources; i++) {
        if (search->sources[i].is_asked) {
            plan_source(task, status, &search->sources[i]);
        }
    }
    return task_call_all(task, search->calls, search->n_calls,
                         search->own != NULL ? scan_own_trail : merge_parts);
}

static enum errc list_members(const struct task *task, char members[REGION_LIST]) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(task->view, &groups);

    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;

        for (size_t k = 0; !groups->items[i]->is_leaving && k < config->n_members; k++) {
            if (strcmp(config->members[k]->region, task->service->region) != 0) {
                region_list_add(members, REGION_LIST, config->members[k]->region);
            }
        }
    }
    return code;
}

static enum errc member_answered(struct task *task) {
    struct search *search = task->work;
    char reason[EVENTS_WHY];

    search->page = task->out;
    if (task_call_read(task->call, &events_page_json, search->page)) {
        return OK;
    }
    return err_set(task->err, ERR_INVALID_REQUEST, "%s",
                   task->call->code != OK ? "it does not answer"
                   : task->call->status == 404
                       ? "it runs an older release, so search on one of its nodes"
                   : admin_text_read(&task->call->response, "reason", reason, sizeof(reason))
                       ? reason
                       : "it has refused the search");
}

static enum errc lookup_events(struct task *task) {
    struct in in = *(const struct in *)task->in;
    const char *other = task->via == VIA_PEER ? task->peer_region : in.region;
    const struct task_call spec = {
        .region = other, .op = &op_admin_lookup_events, .in = &in, .timeout_ms = MEMBER_MS};
    struct events_page *page = task->out;

    if (task_work_new(task, sizeof(struct search), search_fini) == NULL) {
        return ERR_NO_MEMORY;
    }
    if (task->via == VIA_NODE) {
        return search_region(task);
    }
    /* The trail must stay searchable on a node whose store is damaged. */
    if (list_members(task, page->other_members) == OK && page->other_members[0] != '\0') {
        (void)snprintf(page->region, sizeof(page->region), "%s", task->service->region);
    }
    if (other[0] == '\0' || strcmp(other, task->service->region) == 0) {
        return search_region(task);
    }
    if (!region_list_has(page->other_members, other)) {
        return err_set(task->err, ERR_ACCESS_DENIED, "%s and %s share no failover group.", other,
                       task->service->region);
    }
    in.region = NULL;
    return task->via == VIA_PEER ? search_region(task) : task_call(task, &spec, member_answered);
}

const struct op op_admin_lookup_events = {
    ADMIN_OP(READ, "LookupEvents", "POST /v1/audit/events", FOR_ADMINISTRATORS | VIA_PEER),
    .summary =
        "Search the region's audit trail, newest records first. Set `error` to `any` to "
        "find every refused request. `missing` names each node whose records are left out, and "
        "`other_members` names the regions that share a failover group with this one",
    .in = &in_shape,
    .admin.report = &events_page_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = lookup_events,
};
