#include "api/admin/events_endpoint.h"

#include "audit/events_merge.h"
#include "audit/events_scan.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SCAN_MS = 3000, /* that a node reads for one page */
    NODE_MS = 2 * SCAN_MS,
};

/* "how" of a request to another node: the asking node understands positions as cursors. */
#define HOW_POSITIONS "positions"
#define NO_FILE       "keeps its audit trail in no file ([audit] to_file)"

struct search {
    struct events_scan *scan; /* owned: of this node's trail */
    uint64_t until_ms;
    /* The members below are used only at the node that received the client's request. */
    struct events_source sources[LIMIT_PEERS];
    size_t n_sources;
    struct events_source *own;            /* NULL if the page has no part from this node */
    struct peer_call *calls[LIMIT_PEERS]; /* owned */
    struct events_source *called[LIMIT_PEERS];
    size_t n_calls;
    struct events_page page;
};

static void search_free(void *arg) {
    struct search *search = arg;

    for (size_t i = 0; i < search->n_calls; i++) {
        peer_call_free(search->calls[i]);
    }
    for (size_t i = 0; i < search->n_sources; i++) {
        events_free(search->sources[i].part.events, search->sources[i].part.n);
    }
    events_scan_free(search->scan);
    events_free(search->page.events, search->page.n);
    free(search);
}

static void note_missing(struct events_source *source, const char *why) {
    (void)snprintf(source->missing, sizeof(source->missing), "%s", why);
}

/* --- the answer --- */

static void take_part(const struct peer_call *call, struct events_source *source) {
    struct events_part *part = &source->part;
    char reason[EVENTS_WHY];

    if (call->code != OK) {
        note_missing(source, "it does not answer");
    } else if (call->status != 200) {
        note_missing(source, admin_text_read(&call->response, "reason", reason, sizeof(reason))
                                 ? reason
                                 : "it has refused the search");
    } else if (json_struct_read(&events_part_json, call->response.data, call->response.len, part,
                                NULL) != OK) {
        events_free(part->events, part->n);
        *part = (struct events_part){.events = NULL};
        note_missing(source, "its answer cannot be read");
    }
}

static void reply_page(struct admin_request *admin) {
    struct search *search = admin->work;

    for (size_t i = 0; i < search->n_calls; i++) {
        take_part(search->calls[i], search->called[i]);
    }
    if (events_merge(search->sources, search->n_sources, &search->page) != OK) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else {
        admin_reply_json(admin, &events_page_json, &search->page);
    }
}

/* --- this node's trail --- */

static void read_on(struct admin_request *admin) {
    struct search *search = admin->work;
    struct events_part part;

    if (!events_scan_turn(search->scan, world_mono_ms(admin->service->world) >= search->until_ms)) {
        admin_pause(admin, read_on);
    } else if (search->own != NULL) {
        events_scan_take(search->scan, &search->own->part);
        reply_page(admin);
    } else {
        events_scan_take(search->scan, &part);
        admin_reply_json(admin, &events_part_json, &part);
        events_free(part.events, part.n);
    }
}

static const char *given(const char *text) {
    return text[0] != '\0' ? text : NULL;
}

static void read_trail(struct admin_request *admin) {
    const struct admin_terms *terms = &admin->ask.terms;
    struct search *search = admin->work;
    const char *cursor = search->own != NULL ? search->own->cursor : admin->ask.after;
    const bool is_for_former = admin->is_forwarded && strcmp(admin->ask.how, HOW_POSITIONS) != 0;
    const struct events_scan_options options = {
        .path = admin->service->audit_file,
        .files = admin->service->audit_files,
        .terms = {.since = given(terms->since),
                  .until = given(terms->until),
                  .user = given(terms->user),
                  .event = given(terms->event),
                  .error = given(terms->error),
                  .request = given(terms->request),
                  .secret = given(admin->ask.secret)},
        .cursor = cursor,
        .by_time = is_for_former || (cursor[0] != '\0' && cursor[0] != EVENTS_POSITION)};

    search->until_ms = world_mono_ms(admin->service->world) + SCAN_MS;
    search->scan = events_scan_new(&options);
    if (search->scan == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else {
        read_on(admin);
    }
}

/* --- the other nodes --- */

static void ask_node(struct admin_request *admin, struct events_source *source) {
    struct search *search = admin->work;
    struct admin_ask *ask = &admin->ask;
    char after[sizeof(ask->after)];
    char how[sizeof(ask->how)];
    struct peer_call *call;

    memcpy(after, ask->after, sizeof(after));
    memcpy(how, ask->how, sizeof(how));
    (void)snprintf(ask->after, sizeof(ask->after), "%s", source->cursor);
    (void)snprintf(ask->how, sizeof(ask->how), HOW_POSITIONS);
    call = admin_call_of(admin, source->node, NODE_MS);
    memcpy(ask->after, after, sizeof(after));
    memcpy(ask->how, how, sizeof(how));
    if (call == NULL) {
        note_missing(source, "there was no memory to ask it");
        return;
    }
    search->called[search->n_calls] = source;
    search->calls[search->n_calls++] = call;
}

static void plan_source(struct admin_request *admin, struct events_source *source) {
    const struct node_status *status = admin->seen;
    struct search *search = admin->work;

    if (source->node == status->id && admin->service->audit_file == NULL) {
        note_missing(source, "it " NO_FILE);
        return;
    }
    if (source->node == status->id) {
        search->own = source;
        return;
    }
    /* A member that seems to be down is asked too, because it may have started a moment ago. */
    if (node_status_member(status, source->node) != NULL) {
        ask_node(admin, source);
    } else {
        note_missing(source, "it is no node of this region");
    }
}

static void gather(struct admin_request *admin) {
    const struct node_status *status = admin->seen;
    struct search *search = admin->work;
    uint64_t nodes[LIMIT_PEERS + 1] = {status->id};
    size_t n_nodes = 1;

    for (size_t i = 0; i < status->n_members; i++) {
        if (!status->members[i].is_self) {
            nodes[n_nodes++] = status->members[i].id;
        }
    }
    if (!events_sources_read(admin->ask.after, nodes, n_nodes, search->sources,
                             &search->n_sources)) {
        admin_fail(admin, ERR_MALFORMED,
                   "\"after\" must be the \"next\" value of the previous response.");
        return;
    }
    for (size_t i = 0; i < search->n_sources; i++) {
        if (search->sources[i].is_asked) {
            plan_source(admin, &search->sources[i]);
        }
    }
    admin_ask_all(admin, search->calls, search->n_calls,
                  search->own != NULL ? read_trail : reply_page);
}

void events_read(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);

    if (status == NULL) {
        return;
    }
    if (admin->service->audit_file == NULL && (admin->is_forwarded || status->n_members <= 1)) {
        admin_fail(admin, ERR_INVALID_REQUEST, "This node " NO_FILE ".");
        return;
    }
    admin->work = calloc(1, sizeof(struct search));
    admin->work_free = search_free;
    if (admin->work == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else if (admin->is_forwarded) {
        read_trail(admin);
    } else {
        gather(admin);
    }
}
