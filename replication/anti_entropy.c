/* Periodically compares this region's secrets with their replicas in other regions. A link is the
 * replication of one secret to one region, and a round is one pass over all links to a region.
 *
 * One state machine serves all peer regions. It computes the digest of a range of links, sends it
 * to the peer, evaluates the response, and proposes repairs. Then it turns to the next due
 * region. */
#include "replication/anti_entropy.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "replication/compare.h"
#include "replication/wire.h"
#include "storage/lives.h"
#include "storage/view.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TURN_MS = 5,            /* pause between two slices of reading a range */
    WAIT_MS = 50,           /* poll interval while a command is pending */
    AGAIN_MS = 10 * 1000,   /* first retry delay if a region is busy or silent */
    REGIONS_MS = 10 * 1000, /* interval for refreshing the list of peer regions */
    CONTACTS_MS = 250,      /* interval for checking whether a region was restored */
    TOLD = 100,             /* at most this many differences per round are logged */
    REQUEST_MS = 1000,      /* minimum time between rounds that `redoubt status` requests */
    REQUEST_REST = 10,      /* REQUEST_MS is extended by this many times the last round's time */
};

enum state {
    RESTING,
    GATHERING, /* the range is being read, in several slices */
    ASKED,     /* the peer client owns `call` */
    ANSWERED,  /* `call` has completed */
    PROPOSED,  /* the node owns `proposal`, a LINKS_RENEW */
    CONCLUDED, /* the node owns `proposal`, a REGION_COMPARED */
};

/* The current or next round with one region. All times are monotonic. */
struct round {
    char region[LIMIT_REGION_NAME + 1];
    struct name_place after; /* cursor; "": start of the round */
    uint64_t began_ms;
    uint64_t due_ms;   /* when the next range is compared */
    uint64_t again_ms; /* current retry delay; 0 after a success */
    unsigned n_found;
    unsigned n_open;          /* differences that need an operator's decision */
    uint64_t compare;         /* nonzero (Contact.compare) if a restore triggered this round */
    bool has_result;          /* a round has ended since this node became leader */
    bool has_open;            /* the last round found differences that need a decision */
    bool is_requested;        /* `redoubt status` wants a new result */
    bool is_repeat;           /* this round only checks whether known differences remain */
    uint64_t request_from_ms; /* earliest time at which `is_requested` may start a round */
};

struct anti_entropy {
    struct anti_entropy_options options;
    enum state state;
    bool is_leading;
    uint64_t regions_at_ms;
    uint64_t contacts_at_ms;
    uint64_t rest_until_ms;
    struct round rounds[LIMIT_PEERS];
    size_t n_rounds;
    /* The remaining members belong to the range that is being compared. */
    struct round *round;
    struct compare_range range;
    struct differences found;
    struct peer_call *call;    /* owned, except while the state is ASKED */
    struct proposal *proposal; /* owned, except while it is pending at the node */
    unsigned n_renewed;
    struct mailbox *recorded; /* receives the completed proposal */
};

static uint64_t now_ms(const struct anti_entropy *anti_entropy) {
    return world_mono_ms(anti_entropy->options.world);
}

static unsigned place_of(const struct round *round) {
    return metrics_place(METRIC_BY_REGION, round->region);
}

/* ---- Scheduling ---- */

static struct round *find_round(struct anti_entropy *anti_entropy, const char *region) {
    for (size_t i = 0; i < anti_entropy->n_rounds; i++) {
        if (strcmp(anti_entropy->rounds[i].region, region) == 0) {
            return &anti_entropy->rounds[i];
        }
    }
    return NULL;
}

static void add_round(void *arg, const struct peer_region *region) {
    struct anti_entropy *anti_entropy = arg;
    struct round *round = &anti_entropy->rounds[anti_entropy->n_rounds];
    uint64_t wait_ms = anti_entropy->options.interval_ms < LIMIT_COMPARE_FIRST_MS
                           ? anti_entropy->options.interval_ms
                           : LIMIT_COMPARE_FIRST_MS;

    /* Skip AWS Secrets Manager regions, which the code in transfer/region/ compares. */
    if (!peer_region_is_peer(region) || peer_region_is_cloud(region) ||
        anti_entropy->n_rounds == LIMIT_PEERS || find_round(anti_entropy, region->name) != NULL) {
        return;
    }
    *round = (struct round){.due_ms = anti_entropy->options.interval_ms == 0
                                          ? UINT64_MAX
                                          : now_ms(anti_entropy) + wait_ms};
    (void)snprintf(round->region, sizeof(round->region), "%s", region->name);
    anti_entropy->n_rounds++;
}

/* Schedules a delayed first round for new peers, and drops the rounds of removed peers. */
static void look_at_regions(struct anti_entropy *anti_entropy) {
    const struct anti_entropy_options *options = &anti_entropy->options;

    anti_entropy->regions_at_ms = now_ms(anti_entropy) + REGIONS_MS;
    for (size_t i = 0; i < anti_entropy->n_rounds;) {
        if (peer_client_knows(options->client, anti_entropy->rounds[i].region)) {
            i++;
        } else {
            metric_unset_at(METRIC_COMPARE_OPEN, place_of(&anti_entropy->rounds[i]));
            anti_entropy->rounds[i] = anti_entropy->rounds[--anti_entropy->n_rounds];
        }
    }
    if (options->regions != NULL) {
        peer_regions_each(options->regions, add_round, anti_entropy);
    }
}

/* Restarts the comparison immediately if this region or the peer was restored from an older copy.
 * No replica in the peer region has the status InSync until that comparison ends. */
static void look_at_contact(struct anti_entropy *anti_entropy, const struct view *view,
                            struct round *round) {
    Redoubt__Contact *contact = NULL;

    if (view_contact(view, round->region, &contact) != OK || contact == NULL ||
        contact->compare == round->compare) {
        redoubt__contact__free_unpacked(contact, NULL);
        return;
    }
    round->compare = contact->compare;
    if (round->compare != 0) {
        LOG_WARN(
            "region.went_back",
            F_STR("region", contact->lost != NULL ? anti_entropy->options.region : round->region),
            F_STR("other", contact->lost != NULL ? round->region : anti_entropy->options.region),
            F_STR("detail",
                  "the region has lost changes that the other region has seen, probably in a "
                  "restore. All replicas between the two regions are being compared"));
        metric_add_at(METRIC_REGION_WENT_BACK, place_of(round), 1);
        round->after = (struct name_place){.name = ""};
        round->is_repeat = false;
        round->again_ms = 0;
        round->due_ms = now_ms(anti_entropy);
    }
    redoubt__contact__free_unpacked(contact, NULL);
}

static void look_at_contacts(struct anti_entropy *anti_entropy) {
    struct view *view = view_new(anti_entropy->options.engine);

    anti_entropy->contacts_at_ms = now_ms(anti_entropy) + CONTACTS_MS;
    for (size_t i = 0; view != NULL && i < anti_entropy->n_rounds; i++) {
        look_at_contact(anti_entropy, view, &anti_entropy->rounds[i]);
    }
    view_free(view);
}

/* Starts a comparison ahead of its schedule when `redoubt status` asks for one. Otherwise the
 * status would have no result for a minute after an election, and would report differences for an
 * hour after they were resolved. */
static void serve_requests(struct anti_entropy *anti_entropy) {
    const bool is_requested = ship_board_take_comparison_request(anti_entropy->options.board);
    const uint64_t now = now_ms(anti_entropy);

    if (is_requested) {
        look_at_regions(anti_entropy);
    }
    for (size_t i = 0; i < anti_entropy->n_rounds; i++) {
        struct round *round = &anti_entropy->rounds[i];
        const bool is_needed =
            round->has_result ? round->has_open : anti_entropy->options.interval_ms != 0;
        round->is_requested = is_needed && (round->is_requested || is_requested);
        if (round->is_requested && now >= round->request_from_ms && now < round->due_ms) {
            round->is_requested = false;
            round->is_repeat = round->has_result && round->compare == 0;
            round->request_from_ms = now + REQUEST_MS;
            round->due_ms = now;
        }
    }
}

static struct round *next_round(struct anti_entropy *anti_entropy) {
    struct round *next = NULL;

    for (size_t i = 0; i < anti_entropy->n_rounds; i++) {
        struct round *round = &anti_entropy->rounds[i];
        if (next == NULL || round->due_ms < next->due_ms) {
            next = round;
        }
    }
    return next;
}

/* ---- Finishing a range ---- */

static bool is_proposed(const struct anti_entropy *anti_entropy) {
    return anti_entropy->state == PROPOSED || anti_entropy->state == CONCLUDED;
}

static void question_fini(struct anti_entropy *anti_entropy) {
    CHECK(anti_entropy->state != ASKED && !is_proposed(anti_entropy));
    compare_range_fini(&anti_entropy->range);
    free(anti_entropy->found.items);
    anti_entropy->found = (struct differences){.items = NULL};
    peer_call_free(anti_entropy->call);
    proposal_free(anti_entropy->proposal);
    anti_entropy->call = NULL;
    anti_entropy->proposal = NULL;
    anti_entropy->rest_until_ms =
        now_ms(anti_entropy) + (anti_entropy->round->compare != 0 ? 0 : LIMIT_COMPARE_PAUSE_MS);
    anti_entropy->round = NULL;
    anti_entropy->state = RESTING;
}

/* Retries the range with exponential backoff, up to the interval between rounds. */
static void question_fail(struct anti_entropy *anti_entropy, const char *reason) {
    struct round *round = anti_entropy->round;
    const uint64_t interval_ms = anti_entropy->options.interval_ms;
    uint64_t most_ms = round->compare != 0 || interval_ms == 0 ? AGAIN_MS : interval_ms;

    LOG_DEBUG("compare.failed", F_STR("to", round->region), F_STR("reason", reason));
    round->again_ms = round->again_ms == 0 ? AGAIN_MS : round->again_ms * 2;
    round->again_ms = round->again_ms < most_ms ? round->again_ms : most_ms;
    round->due_ms = now_ms(anti_entropy) + round->again_ms;
    question_fini(anti_entropy);
}

static void round_end(struct anti_entropy *anti_entropy, struct round *round) {
    uint64_t now = now_ms(anti_entropy);
    uint64_t next_ms = anti_entropy->options.interval_ms == 0
                           ? UINT64_MAX
                           : round->began_ms + anti_entropy->options.interval_ms;

    metric_set_at(METRIC_COMPARE_OPEN, place_of(round), round->n_open);
    metric_add_at(METRIC_COMPARE_ROUNDS, place_of(round), 1);
    if (round->n_found > 0) {
        LOG_WARN("compare.round", F_STR("to", round->region), F_U64("differences", round->n_found),
                 F_U64("need_a_decision", round->n_open),
                 F_STR("detail", "see redoubt region diff"));
    }
    round->has_result = true;
    round->has_open = round->n_open > 0;
    round->is_repeat = false;
    round->request_from_ms = now + REQUEST_MS + (now - round->began_ms) * REQUEST_REST;
    round->after = (struct name_place){.name = ""};
    round->n_found = 0;
    round->n_open = 0;
    round->due_ms = next_ms > now ? next_ms : now;
}

static void tell(const struct round *round, const struct difference *difference, bool is_cured) {
    LOG_WARN("compare.difference", F_STR("to", round->region),
             F_STR("kind", difference_name(difference->kind)),
             F_STR("account", difference->place.account), F_STR("secret", difference->place.name),
             F_U64("revision", difference->revision),
             F_U64("replica_revision", difference->replica_revision),
             F_STR("then", is_cured ? "it is sent again" : "it needs a decision"));
}

static void count(struct anti_entropy *anti_entropy) {
    struct round *round = anti_entropy->round;

    for (size_t i = 0; i < anti_entropy->found.n; i++) {
        const struct difference *difference = &anti_entropy->found.items[i];
        bool is_cured = difference_is_curable(difference->kind);
        round->n_open += is_cured ? 0 : 1;
        if (round->is_repeat && !is_cured) {
            continue; /* the web console requests repeats, which would flood the log */
        }
        if (round->n_found++ < TOLD) {
            tell(round, difference, is_cured);
        }
        metric_add_at(METRIC_COMPARE_DIFFERENCES, place_of(round), 1);
    }
}

/* Advances the cursor, and ends the round after the last range. */
static void question_end(struct anti_entropy *anti_entropy) {
    struct round *round = anti_entropy->round;

    count(anti_entropy);
    round->again_ms = 0;
    round->after = anti_entropy->found.next;
    if (anti_entropy->found.is_done && round->compare != 0) {
        anti_entropy->options.try_again(anti_entropy->options.arg, round->region);
    }
    if (anti_entropy->found.is_done) {
        round_end(anti_entropy, round);
    }
    question_fini(anti_entropy);
}

/* ---- The steps ---- */

/* Runs on the peer client's thread. */
static void call_done(struct peer_call *call) {
    struct anti_entropy *anti_entropy = call->arg;

    CHECK(anti_entropy->state == ASKED);
    anti_entropy->state = ANSWERED;
    peer_client_wake(anti_entropy->options.client);
}

static void ask(struct anti_entropy *anti_entropy) {
    struct peer_call *call = peer_call_new();
    enum errc code;

    if (call == NULL) {
        question_fail(anti_entropy, errc_sentence(ERR_NO_MEMORY));
        return;
    }
    call->region = anti_entropy->round->region;
    call->path = COMPARE_PATH;
    call->content_type = WIRE_CONTENT_TYPE;
    call->body = anti_entropy->range.body;
    buf_init(&anti_entropy->range.body, 0);
    call->done_cb = call_done;
    call->arg = anti_entropy;
    anti_entropy->call = call;
    anti_entropy->state = ASKED;
    code = peer_client_call(anti_entropy->options.client, call);
    if (code != OK) {
        anti_entropy->state = ANSWERED;
        question_fail(anti_entropy, errc_sentence(code));
    }
}

static void gather(struct anti_entropy *anti_entropy) {
    struct round *round = anti_entropy->round;
    struct view *view = view_new(anti_entropy->options.engine);
    const struct compare_eyes eyes = {
        .region = anti_entropy->options.region, .other = round->region, .view = view};
    enum errc code = view == NULL ? ERR_NO_MEMORY : OK;
    struct err err = {.message = "out of memory"};

    if (code == OK && peer_client_is_paused(anti_entropy->options.client, round->region)) {
        code = err_set(&err, ERR_UNAVAILABLE, "replication to the region is paused");
    }
    if (code == OK) {
        code = compare_ask(&eyes, &anti_entropy->range, &err);
    }
    view_free(view);
    if (code != OK) {
        question_fail(anti_entropy, err.message);
    } else if (anti_entropy->range.is_ready) {
        ask(anti_entropy);
    }
}

static void begin(struct anti_entropy *anti_entropy, struct round *round) {
    uint64_t now = now_ms(anti_entropy);

    if (anti_entropy->options.is_busy(anti_entropy->options.arg, round->region)) {
        round->due_ms = now + (round->compare != 0 ? LIMIT_SHIP_BACKOFF_MS_MAX : AGAIN_MS);
        return;
    }
    if (round->after.account[0] == '\0') {
        round->began_ms = now;
        round->n_found = 0;
        round->n_open = 0;
    }
    anti_entropy->round = round;
    anti_entropy->state = GATHERING;
    if (!compare_range_init(&anti_entropy->range,
                            round->after.account[0] != '\0' ? &round->after : NULL, NULL)) {
        question_fail(anti_entropy, errc_sentence(ERR_NO_MEMORY));
        return;
    }
    gather(anti_entropy);
}

/* Runs on the Raft thread. */
static void proposal_done(struct proposal *proposal) {
    struct anti_entropy *anti_entropy = proposal->arg;

    mailbox_push_reply(anti_entropy->recorded, &proposal->message);
}

/* Submits the proposal and enters `state`. If the node refuses it, the state stays ANSWERED. */
static enum errc hand_over(struct anti_entropy *anti_entropy, struct node *node, enum state state) {
    enum errc code;

    anti_entropy->proposal->done_cb = proposal_done;
    anti_entropy->proposal->arg = anti_entropy;
    /* Set the state first, because the proposal may complete before node_propose returns. */
    anti_entropy->state = state;
    code = node_propose(node, anti_entropy->proposal);
    if (code != OK) {
        anti_entropy->state = ANSWERED;
    }
    return code;
}

/* Proposes to resend the replicas that differ. If there are none, the state does not change. */
static enum errc propose(struct anti_entropy *anti_entropy, struct node *node) {
    struct renewal *renewal;

    if (anti_entropy->found.n == 0) {
        return OK;
    }
    renewal = malloc(sizeof(*renewal));
    if (renewal == NULL) {
        return ERR_NO_MEMORY;
    }
    compare_renewal(&anti_entropy->found, anti_entropy->round->region,
                    world_wall_ms(anti_entropy->options.world), false, renewal);
    anti_entropy->n_renewed = (unsigned)renewal->command.n_items;
    if (anti_entropy->n_renewed > 0) {
        anti_entropy->proposal = proposal_new(COMMAND_LINKS_RENEW, &renewal->command.base);
    }
    free(renewal);
    if (anti_entropy->n_renewed == 0) {
        return OK;
    }
    if (anti_entropy->proposal == NULL) {
        return ERR_NO_MEMORY;
    }
    return hand_over(anti_entropy, node, PROPOSED);
}

/* Proposes REGION_COMPARED, which marks a link as failed if its replica has changes that this
 * region lost in a restore. After the last range, the command lets the other links be InSync
 * again. */
static enum errc propose_conclusion(struct anti_entropy *anti_entropy, struct node *node) {
    struct renewal *renewal = malloc(sizeof(*renewal));
    Redoubt__RegionCompared command = REDOUBT__REGION_COMPARED__INIT;

    if (renewal == NULL) {
        return ERR_NO_MEMORY;
    }
    compare_newer(&anti_entropy->found, anti_entropy->round->region,
                  world_wall_ms(anti_entropy->options.world), renewal);
    command.region = renewal->region;
    command.has_compare = true;
    command.compare = anti_entropy->round->compare;
    command.newer = renewal->command.items;
    command.n_newer = renewal->command.n_items;
    command.has_is_done = true;
    command.is_done = anti_entropy->found.is_done;
    command.has_now_ms = true;
    command.now_ms = renewal->command.now_ms;
    if (command.n_newer > 0 || command.is_done) {
        anti_entropy->proposal = proposal_new(COMMAND_REGION_COMPARED, &command.base);
    }
    free(renewal);
    if (command.n_newer == 0 && !command.is_done) {
        return OK;
    }
    return anti_entropy->proposal == NULL ? ERR_NO_MEMORY
                                          : hand_over(anti_entropy, node, CONCLUDED);
}

/* Finishes the range. After a restore, the findings are first committed through Raft. */
static void conclude(struct anti_entropy *anti_entropy, struct node *node) {
    enum errc code = OK;

    if (anti_entropy->round->compare != 0 && anti_entropy->found.is_unsure) {
        question_fail(anti_entropy, "the region has not yet reported all of its promotions");
        return;
    }
    if (anti_entropy->round->compare != 0) {
        code = propose_conclusion(anti_entropy, node);
    }
    if (code != OK) {
        question_fail(anti_entropy, errc_sentence(code));
    } else if (anti_entropy->state == ANSWERED) {
        question_end(anti_entropy);
    }
}

static enum errc judge(struct anti_entropy *anti_entropy, struct err *err) {
    const struct peer_call *call = anti_entropy->call;
    struct view *view = view_new(anti_entropy->options.engine);
    const struct compare_eyes eyes = {
        .region = anti_entropy->options.region, .other = anti_entropy->round->region, .view = view};
    enum errc code = view == NULL ? err_default(err, ERR_NO_MEMORY)
                                  : compare_judge(&eyes, &anti_entropy->range, call->response.data,
                                                  call->response.len, &anti_entropy->found, err);

    view_free(view);
    return code;
}

static void take_answer(struct anti_entropy *anti_entropy, struct node *node) {
    const struct peer_call *call = anti_entropy->call;
    struct err err;
    char reason[sizeof(call->error)];
    enum errc code;

    if (call->code != OK) {
        question_fail(anti_entropy, call->error);
        return;
    }
    if (call->status != 200) {
        peer_call_refusal(call, reason, sizeof(reason));
        if (call->status >= 400 && call->status < 500) {
            /* The peer probably runs an older release, so wait a whole interval before retrying. */
            anti_entropy->round->again_ms = anti_entropy->options.interval_ms;
        }
        question_fail(anti_entropy, reason);
        return;
    }
    code = judge(anti_entropy, &err);
    if (code != OK) {
        question_fail(anti_entropy, err.message);
        return;
    }
    code = propose(anti_entropy, node);
    if (code != OK) {
        question_fail(anti_entropy, errc_sentence(code));
        return;
    }
    if (anti_entropy->state == ANSWERED) {
        conclude(anti_entropy, node);
    }
}

static void take_recorded(struct anti_entropy *anti_entropy, struct node *node) {
    struct message *message = mailbox_drain(anti_entropy->recorded);
    const struct proposal *proposal = anti_entropy->proposal;
    bool is_concluded = anti_entropy->state == CONCLUDED;

    if (message == NULL) {
        return;
    }
    CHECK(is_proposed(anti_entropy) && message == &proposal->message && message->next == NULL);
    anti_entropy->state = ANSWERED;
    if (proposal->code != OK || proposal->result->code != OK) {
        question_fail(anti_entropy, errc_sentence(proposal->code));
        return;
    }
    if (!is_concluded) {
        metric_add_at(METRIC_COMPARE_RENEWED, place_of(anti_entropy->round),
                      anti_entropy->n_renewed);
    }
    if (node == NULL) { /* no longer the leader, and the shipper may be shutting down */
        question_fini(anti_entropy);
    } else if (is_concluded) {
        question_end(anti_entropy);
    } else {
        proposal_free(anti_entropy->proposal);
        anti_entropy->proposal = NULL;
        conclude(anti_entropy, node);
    }
}

/* ---- The tick ---- */

/* Drops all progress, because this node is not the leader. The next leader starts over. */
static void follow(struct anti_entropy *anti_entropy) {
    if (anti_entropy->state == GATHERING || anti_entropy->state == ANSWERED) {
        question_fini(anti_entropy);
    }
    if (anti_entropy->state == RESTING) {
        anti_entropy->n_rounds = 0;
        anti_entropy->regions_at_ms = 0;
        if (anti_entropy->is_leading) {
            metric_unset(METRIC_COMPARE_OPEN);
        }
        anti_entropy->is_leading = false;
    }
}

static uint64_t rest(struct anti_entropy *anti_entropy) {
    uint64_t now = now_ms(anti_entropy);
    struct round *round;

    if (now >= anti_entropy->regions_at_ms) {
        look_at_regions(anti_entropy);
    }
    if (now >= anti_entropy->contacts_at_ms) {
        look_at_contacts(anti_entropy);
    }
    serve_requests(anti_entropy);
    now = now_ms(anti_entropy);
    round = next_round(anti_entropy);
    if (round == NULL) {
        return anti_entropy->regions_at_ms > now ? anti_entropy->regions_at_ms - now : 0;
    }
    if (now < round->due_ms || now < anti_entropy->rest_until_ms) {
        uint64_t at = round->due_ms > anti_entropy->rest_until_ms ? round->due_ms
                                                                  : anti_entropy->rest_until_ms;
        at = at < anti_entropy->contacts_at_ms ? at : anti_entropy->contacts_at_ms;
        return at > now ? at - now : 0;
    }
    begin(anti_entropy, round);
    return anti_entropy->state == ASKED ? UINT64_MAX : TURN_MS;
}

uint64_t anti_entropy_tick(struct anti_entropy *anti_entropy, struct node *node) {
    take_recorded(anti_entropy, node);
    if (node == NULL) {
        follow(anti_entropy);
        return is_proposed(anti_entropy) ? WAIT_MS : UINT64_MAX;
    }
    anti_entropy->is_leading = true;
    switch (anti_entropy->state) {
    case RESTING:
        return rest(anti_entropy);
    case GATHERING:
        gather(anti_entropy);
        return TURN_MS;
    case ANSWERED:
        take_answer(anti_entropy, node);
        return WAIT_MS;
    case PROPOSED:
    case CONCLUDED:
        return WAIT_MS;
    case ASKED:
        break;
    }
    return UINT64_MAX;
}

/* ---- Construction ---- */

struct anti_entropy *anti_entropy_new(const struct anti_entropy_options *options) {
    struct anti_entropy *anti_entropy = calloc(1, sizeof(*anti_entropy));

    if (anti_entropy == NULL) {
        return NULL;
    }
    anti_entropy->options = *options;
    ship_board_set_compares(options->board, options->interval_ms != 0);
    anti_entropy->recorded = mailbox_new(1); /* mailbox_push_reply ignores the capacity */
    if (anti_entropy->recorded == NULL) {
        free(anti_entropy);
        return NULL;
    }
    return anti_entropy;
}

void anti_entropy_free(struct anti_entropy *anti_entropy) {
    struct pollfd recorded;

    if (anti_entropy == NULL) {
        return;
    }
    recorded = (struct pollfd){.fd = mailbox_fd(anti_entropy->recorded), .events = POLLIN};
    for (take_recorded(anti_entropy, NULL); is_proposed(anti_entropy);
         take_recorded(anti_entropy, NULL)) {
        (void)poll(&recorded, 1, WAIT_MS);
    }
    if (anti_entropy->state != RESTING) {
        question_fini(anti_entropy);
    }
    mailbox_free(anti_entropy->recorded);
    free(anti_entropy);
}
