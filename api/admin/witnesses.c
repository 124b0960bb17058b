/* Probes a region, asks other regions to probe it, and answers such questions. */
#include "api/admin/witnesses.h"

#include "api/status/overview.h"
#include "base/check.h"
#include "replication/failover_pages.h"
#include "replication/wire.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    BODY = 1024,
    WORD = 16,
    /* A witness of a promotion probes again if a node hangs. A witness of the status probes once
     * and briefly, because somebody waits for the page. The asker waits longer than the witness. */
    PROBE_MS = 3000,
    PROBES = 2,
    QUESTION_MS = PROBES * PROBE_MS + LIMIT_PEER_CONNECT_MS,
    QUICK_PROBE_MS = 1200,
    QUICK_QUESTION_MS = 2000,
    /* Every silent region of an overview gets one witness before any gets a second one. */
    QUESTIONS_MAX = 4 * LIMIT_PEERS,
};

#define HOW_QUICK     "quick"
#define STATE_ALIVE   "alive"
#define STATE_UNSURE  "unsure"
#define STATE_SILENT  "silent"
#define STATE_UNKNOWN "unknown"

/* --- probing a region --- */

void probe_region(struct admin_request *admin, unsigned timeout_ms, admin_fn *then) {
    const struct region_question question = {.path = WIRE_PATH, .timeout_ms = timeout_ms};
    const struct wire_complete nothing = {.complete_ms = 0};
    struct buf body;

    admin->asks++;
    buf_init(&body, BODY);
    wire_write_head(&body, admin->service->region, admin->ask.region, &nothing);
    admin_ask_region(admin, admin->ask.region, &question, &body, then);
}

bool probe_says_alive(const struct peer_call *call) {
    return call->code == OK && call->status < 500;
}

bool probe_has_hung(const struct peer_call *call) {
    return call->code == ERR_REGION_UNREACHABLE && !call->is_unsent;
}

bool probe_was_not_made(const struct peer_call *call) {
    return call->code == ERR_BUSY || call->code == ERR_UNAVAILABLE;
}

bool probe_is_unsure(const struct admin_request *admin, int64_t heard_ms) {
    return admin->call != NULL && admin->call->code == OK &&
           heard_ms > world_wall_ms(admin->service->world) - PROBE_SILENT_MS;
}

/* --- asking the witnesses --- */

struct question {
    char witness[LIMIT_REGION_NAME + 1];
    char region[LIMIT_REGION_NAME + 1];
};

struct witnesses {
    struct question questions[QUESTIONS_MAX];
    struct peer_call *calls[QUESTIONS_MAX]; /* owned; one for each question */
    size_t n;
};

void witnesses_free(void *arg) {
    struct witnesses *witnesses = arg;

    for (size_t i = 0; witnesses != NULL && i < witnesses->n; i++) {
        peer_call_free(witnesses->calls[i]);
    }
    free(witnesses);
}

/* Takes `witnesses` and returns it. Without memory it is freed, and the result is NULL. */
static struct witnesses *add_question(struct witnesses *witnesses, const char *witness,
                                      const char *region, bool is_quick) {
    const struct region_question how = {.path = WITNESS_PATH,
                                        .timeout_ms = is_quick ? QUICK_QUESTION_MS : QUESTION_MS};
    struct admin_ask ask = {.id = 0};
    struct question *question;
    struct buf body;

    if (witnesses == NULL || witnesses->n == QUESTIONS_MAX) {
        return witnesses;
    }
    question = &witnesses->questions[witnesses->n];
    (void)snprintf(question->witness, sizeof(question->witness), "%s", witness);
    (void)snprintf(question->region, sizeof(question->region), "%s", region);
    (void)snprintf(ask.region, sizeof(ask.region), "%s", region);
    (void)snprintf(ask.how, sizeof(ask.how), "%s", is_quick ? HOW_QUICK : "");
    buf_init(&body, BODY);
    admin_ask_write(&body, &ask);
    witnesses->calls[witnesses->n] = admin_call_new(question->witness, &how, &body);
    if (witnesses->calls[witnesses->n] == NULL) {
        witnesses_free(witnesses);
        return NULL;
    }
    witnesses->n++;
    return witnesses;
}

struct peer_walk {
    struct witnesses *witnesses;
    const char *region;
};

static void add_peer(void *arg, const struct peer_region *peer) {
    struct peer_walk *walk = arg;

    if (peer_region_is_peer(peer) && !peer_region_is_cloud(peer) &&
        strcmp(peer->name, walk->region) != 0) {
        walk->witnesses = add_question(walk->witnesses, peer->name, walk->region, false);
    }
}

struct witnesses *witnesses_of_region(const struct service *service, const char *region) {
    struct peer_walk walk = {.witnesses = calloc(1, sizeof(struct witnesses)), .region = region};

    peer_regions_each(service->regions, add_peer, &walk);
    return walk.witnesses;
}

struct witnesses *witnesses_of_overview(const struct overview *overview) {
    struct witnesses *witnesses = calloc(1, sizeof(*witnesses));

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *witness = &overview->regions[i];
        if (!witness->answers || strcmp(witness->region, overview->region) == 0) {
            continue;
        }
        for (size_t k = 0; k < overview->n_regions; k++) {
            const struct overview_region *silent = &overview->regions[k];
            if (!silent->answers) {
                witnesses = add_question(witnesses, witness->region, silent->region, true);
            }
        }
    }
    return witnesses;
}

void witnesses_ask(struct admin_request *admin, struct witnesses *witnesses, admin_fn *then) {
    if (witnesses == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
    } else if (witnesses->n == 0) {
        then(admin);
    } else {
        admin_ask_all(admin, witnesses->calls, witnesses->n, then);
    }
}

static void take_answer(const struct peer_call *call, const char *witness, struct testimony *ret) {
    char state[WORD];
    char *name = ret->unknown;

    /* A former release answers 404. */
    if (call->code != OK || call->status != 200 ||
        !admin_text_read(&call->response, "state", state, sizeof(state))) {
        state[0] = '\0';
    }
    if (strcmp(state, STATE_SILENT) == 0) {
        return;
    }
    if (strcmp(state, STATE_ALIVE) == 0) {
        name = ret->reached_by;
    } else if (strcmp(state, STATE_UNSURE) == 0) {
        name = ret->unsure;
    } else {
        ret->n_unknown++;
    }
    if (name[0] == '\0') {
        (void)snprintf(name, LIMIT_REGION_NAME + 1, "%s", witness);
    }
}

void witnesses_read(const struct witnesses *witnesses, const char *region, struct testimony *ret) {
    *ret = (struct testimony){.n_unknown = 0};
    for (size_t i = 0; witnesses != NULL && i < witnesses->n; i++) {
        if (strcmp(witnesses->questions[i].region, region) == 0) {
            take_answer(witnesses->calls[i], witnesses->questions[i].witness, ret);
        }
    }
}

void witnesses_fill_overview(const struct witnesses *witnesses, struct overview *overview) {
    for (size_t i = 0; i < overview->n_regions; i++) {
        struct overview_region *region = &overview->regions[i];
        struct testimony testimony;
        witnesses_read(witnesses, region->region, &testimony);
        (void)snprintf(region->reached_by, sizeof(region->reached_by), "%s", testimony.reached_by);
    }
}

/* --- being a witness --- */

static void reply_state(struct admin_request *admin, const char *state) {
    struct buf answer;

    buf_init(&answer, BODY);
    buf_printf(&answer, "{\"state\":\"%s\"}", state);
    admin_reply(admin, &answer);
    buf_fini(&answer);
}

/* The probe did not find the region alive. */
static const char *state_of_silence(struct admin_request *admin) {
    struct view *view = view_new(admin->service->engine);
    struct failover_page *page = calloc(1, sizeof(*page));
    const char *state = STATE_UNKNOWN;

    if (view != NULL && page != NULL && failover_heard_load(view, admin->ask.region, page) == OK) {
        state = probe_is_unsure(admin, page->heard_ms) ? STATE_UNSURE : STATE_SILENT;
    }
    free(page);
    view_free(view);
    return state;
}

static bool is_quick(const struct admin_request *admin) {
    return strcmp(admin->ask.how, HOW_QUICK) == 0;
}

static void testify(struct admin_request *admin) {
    const struct peer_call *call = admin->call;

    if (probe_has_hung(call) && !is_quick(admin) && admin->asks < PROBES) {
        probe_region(admin, PROBE_MS, testify);
    } else if (probe_was_not_made(call)) {
        reply_state(admin, STATE_UNKNOWN);
    } else {
        reply_state(admin, probe_says_alive(call) ? STATE_ALIVE : state_of_silence(admin));
    }
}

void witness_read(struct admin_request *admin) {
    if (peer_regions_know(admin->service->regions, admin->ask.region)) {
        probe_region(admin, is_quick(admin) ? QUICK_PROBE_MS : PROBE_MS, testify);
    } else {
        reply_state(admin, STATE_UNKNOWN);
    }
}

void witness_handle(struct exchange *exchange, const struct service *service) {
    const struct admin_row *row = admin_row_find("POST", WITNESS_PATH, strlen(WITNESS_PATH));

    CHECK(row != NULL);
    admin_take(exchange, service, row, &exchange_request(exchange)->body, 0, false);
}
