#include "api/admin/witnesses.h"

#include "api/admin/admin.h"
#include "api/status/overview.h"
#include "replication/failover_pages.h"
#include "replication/wire.h"
#include "replication/witness.h"

#include <stdio.h>
#include <string.h>

enum {
    BODY = 1024,
    WORD = 16,
    /* Before a promotion, a witness sends at most PROBES probes. For a status report it sends one
     * short probe (QUICK_*), because a user is waiting. QUESTION_MS and QUICK_QUESTION_MS limit the
     * asking region's wait for a witness, so they must exceed the time for the probes. */
    PROBE_MS = 3000,
    PROBES = 2,
    QUESTION_MS = PROBES * PROBE_MS + LIMIT_PEER_CONNECT_MS,
    QUICK_PROBE_MS = 1200,
    QUICK_QUESTION_MS = 2000,
    /* The limit on calls to witnesses. The calls are spread evenly over the regions to probe. */
    QUESTIONS_MAX = 4 * LIMIT_PEERS,
};

#define IN(X)  IN_REGION(X, F_NONE) IN_HOW(X, F_NONE)
#define OUT(X) OUT_MEMBER(X, STR, state)
OP_IN(IN)
OP_OUT(OUT)

/* --- Probing a region --- */

enum errc probe_region(struct task *task, const char *region, unsigned timeout_ms, task_fn *then) {
    struct buf body;
    const struct task_call spec = {
        .region = region, .path = WIRE_PATH, .body = &body, .timeout_ms = timeout_ms};

    buf_init(&body, BODY);
    wire_write_head(&body, task->service->region, region, &(struct wire_complete){0});
    return task_call(task, &spec, then);
}

bool probe_says_alive(const struct peer_call *call) {
    return call != NULL && call->code == OK && call->status < 500;
}

bool probe_has_hung(const struct peer_call *call) {
    return call->code == ERR_REGION_UNREACHABLE && !call->is_unsent;
}

bool probe_was_not_made(const struct peer_call *call) {
    return call->code == ERR_BUSY || call->code == ERR_UNAVAILABLE;
}

bool probe_is_unsure(const struct task *task, int64_t heard_ms) {
    return task->call != NULL && task->call->code == OK &&
           heard_ms > world_wall_ms(task->service->world) - PROBE_SILENT_MS;
}

/* --- Asking the witnesses --- */

struct witnesses {
    struct task *task;
    struct in question;
    struct peer_call *calls[QUESTIONS_MAX];
    const char *about[QUESTIONS_MAX]; /* the region that each call asks about */
    size_t n;
};

static void add_question(struct witnesses *witnesses, const char *witness) {
    const struct task_call spec = {.region = witness,
                                   .op = &op_admin_probe_region,
                                   .in = &witnesses->question,
                                   .may_be_to_witness = true,
                                   .timeout_ms = witnesses->question.how != NULL ? QUICK_QUESTION_MS
                                                                                 : QUESTION_MS};

    if (witnesses->n < QUESTIONS_MAX) {
        witnesses->about[witnesses->n] = witnesses->question.region;
        witnesses->calls[witnesses->n++] = task_call_new(witnesses->task, &spec);
    }
}

static void add_peer(void *arg, const struct peer_region *peer) {
    struct witnesses *witnesses = arg;

    if (peer_region_can_be_called(peer) && !peer_region_is_cloud(peer) &&
        strcmp(peer->name, witnesses->question.region) != 0) {
        add_question(witnesses, peer->name);
    }
}

enum errc witnesses_ask(struct task *task, const char *region, struct witnesses **ret,
                        task_fn *then) {
    struct witnesses *witnesses = *ret = arena_alloc(task->arena, sizeof(*witnesses));

    if (witnesses == NULL) {
        return ERR_NO_MEMORY;
    }
    witnesses->task = task;
    witnesses->question.region = region;
    peer_regions_each(task->service->regions, add_peer, witnesses);
    return task_call_all(task, witnesses->calls, witnesses->n, then);
}

enum errc witnesses_ask_about_silent(struct task *task, const struct overview *overview,
                                     struct witnesses **ret, task_fn *then) {
    struct witnesses *witnesses = *ret = arena_alloc(task->arena, sizeof(*witnesses));

    if (witnesses == NULL) {
        return ERR_NO_MEMORY;
    }
    witnesses->task = task;
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *witness = &overview->regions[i];
        const bool can_testify = witness->answers && strcmp(witness->region, overview->region) != 0;

        for (size_t k = 0; can_testify && k < overview->n_regions; k++) {
            if (!overview->regions[k].answers && !overview->regions[k].is_witness) {
                witnesses->question = (struct in){overview->regions[k].region, WITNESS_QUICK};
                add_question(witnesses, witness->region);
            }
        }
    }
    return task_call_all(task, witnesses->calls, witnesses->n, then);
}

static void take_answer(const struct peer_call *call, struct testimony *ret) {
    char state[WORD];
    char *name = ret->unknown;

    /* A witness on a release without ProbeRegion responds with 404. */
    if (call->code != OK || call->status != 200 ||
        !admin_text_read(&call->response, "state", state, sizeof(state))) {
        state[0] = '\0';
    }
    if (strcmp(state, WITNESS_SILENT) == 0) {
        return;
    }
    if (strcmp(state, WITNESS_ALIVE) == 0) {
        name = ret->reached_by;
    } else if (strcmp(state, WITNESS_UNSURE) == 0) {
        name = ret->unsure;
    } else {
        ret->n_unknown++;
    }
    if (name[0] == '\0') {
        (void)snprintf(name, LIMIT_REGION_NAME + 1, "%s", call->region);
    }
}

void witnesses_read(const struct witnesses *witnesses, const char *region, struct testimony *ret) {
    *ret = (struct testimony){.n_unknown = 0};
    for (size_t i = 0; witnesses != NULL && i < witnesses->n; i++) {
        if (strcmp(witnesses->about[i], region) == 0) {
            take_answer(witnesses->calls[i], ret);
        }
    }
}

/* --- Being a witness --- */

static enum errc testify(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    unsigned *probes = task->work;

    if (probe_has_hung(task->call) && strcmp(in->how, WITNESS_QUICK) != 0 && ++*probes < PROBES) {
        return probe_region(task, in->region, PROBE_MS, testify);
    }
    if (probe_says_alive(task->call)) {
        out->state = WITNESS_ALIVE;
    } else if (!probe_was_not_made(task->call)) {
        struct failover_page *page = arena_alloc(task->arena, sizeof(*page));

        if (page != NULL && failover_heard_load(task->view, in->region, page) == OK) {
            out->state = probe_is_unsure(task, page->heard_ms) ? WITNESS_UNSURE : WITNESS_SILENT;
        }
    }
    return OK;
}

static enum errc probe_for_peer(struct task *task) {
    const struct in *in = task->in;

    ((struct out *)task->out)->state = "unknown";
    if (task_work_new(task, sizeof(unsigned), NULL) == NULL) {
        return ERR_NO_MEMORY;
    }
    return peer_regions_know(task->service->regions, in->region)
               ? probe_region(task, in->region,
                              strcmp(in->how, WITNESS_QUICK) == 0 ? QUICK_PROBE_MS : PROBE_MS,
                              testify)
               : OK;
}

const struct op op_admin_probe_region = {
    ADMIN_OP(READ, "ProbeRegion", "POST " WITNESS_PATH, VIA_PEER),
    .summary = "Probe a region for a peer, and answer alive, unsure, silent or unknown",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = probe_for_peer,
};
