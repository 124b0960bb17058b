/* Periodically compares this region's secrets with their replicas in other regions. A link is the
 * replication of one secret to one region, and a round is one pass over all links to a region.
 *
 * The job computes the digest of a range of links, sends it to the peer, evaluates the response,
 * and proposes repairs. Then it turns to the next due region. */
#include "replication/anti_entropy.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "replication/compare.h"
#include "replication/wire.h"
#include "storage/lives.h"
#include "storage/view.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    TURN_MS = 5,            /* pause between two slices of reading a range */
    AGAIN_MS = 10 * 1000,   /* first retry delay if a region is busy or silent */
    REGIONS_MS = 10 * 1000, /* interval for refreshing the list of peer regions */
    CONTACTS_MS = 250,      /* interval for checking whether a region was restored */
    TOLD = 100,             /* at most this many differences per round are logged */
    REQUEST_MS = 1000,      /* minimum time between rounds that `redoubt status` requests */
    REQUEST_REST = 10,      /* REQUEST_MS is extended by this many times a round's usual time */
};

/* The current or next round with one region. All times are monotonic. */
struct round {
    char region[LIMIT_REGION_NAME + 1];
    struct name_place after; /* cursor; "": start of the round */
    uint64_t began_ms;
    uint64_t took_ms;  /* the duration of the last complete round */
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
    struct job *job;
    const struct job_host *host;
    const struct anti_entropy_options *options;
    uint64_t regions_at_ms;
    uint64_t rest_until_ms;
    struct round rounds[LIMIT_PEERS];
    size_t n_rounds;
};

/* The comparison of one range. */
struct question {
    struct anti_entropy *anti_entropy;
    struct round *round;
    struct compare_range range;
    struct differences found;
    struct peer_call *call; /* owned */
    struct err err;
};

static uint64_t now_ms(const struct anti_entropy *anti_entropy) {
    return job_now_ms(anti_entropy->job);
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
    uint64_t wait_ms = anti_entropy->options->interval_ms < LIMIT_COMPARE_FIRST_MS
                           ? anti_entropy->options->interval_ms
                           : LIMIT_COMPARE_FIRST_MS;

    /* Skip AWS Secrets Manager regions, which the code in transfer/region/ compares. */
    if (!peer_region_is_peer(region) || peer_region_is_cloud(region) ||
        anti_entropy->n_rounds == LIMIT_PEERS || find_round(anti_entropy, region->name) != NULL) {
        return;
    }
    *round = (struct round){.due_ms = anti_entropy->options->interval_ms == 0
                                          ? UINT64_MAX
                                          : now_ms(anti_entropy) + wait_ms};
    (void)snprintf(round->region, sizeof(round->region), "%s", region->name);
    anti_entropy->n_rounds++;
}

/* Schedules a delayed first round for new peers, and drops the rounds of removed peers. */
static void look_at_regions(struct anti_entropy *anti_entropy) {
    const struct job_host *host = anti_entropy->host;

    anti_entropy->regions_at_ms = now_ms(anti_entropy) + REGIONS_MS;
    for (size_t i = 0; i < anti_entropy->n_rounds;) {
        if (peer_client_knows(host->peers, anti_entropy->rounds[i].region)) {
            i++;
        } else {
            metric_unset_at(METRIC_COMPARE_OPEN, place_of(&anti_entropy->rounds[i]));
            anti_entropy->rounds[i] = anti_entropy->rounds[--anti_entropy->n_rounds];
        }
    }
    if (host->regions != NULL) {
        peer_regions_each(host->regions, add_round, anti_entropy);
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
            F_STR("region", contact->lost != NULL ? anti_entropy->host->region : round->region),
            F_STR("other", contact->lost != NULL ? round->region : anti_entropy->host->region),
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
    struct view *view = view_new(anti_entropy->host->engine);

    for (size_t i = 0; view != NULL && i < anti_entropy->n_rounds; i++) {
        look_at_contact(anti_entropy, view, &anti_entropy->rounds[i]);
    }
    view_free(view);
}

/* Starts a comparison ahead of its schedule when `redoubt status` asks for one. Otherwise the
 * status would have no result for a minute after an election, and would report differences for an
 * hour after they were resolved. */
static void serve_requests(struct anti_entropy *anti_entropy) {
    const bool is_requested = job_is_hurried(anti_entropy->job);
    const uint64_t now = now_ms(anti_entropy);

    if (is_requested) {
        job_caught_up(anti_entropy->job);
        look_at_regions(anti_entropy);
    }
    for (size_t i = 0; i < anti_entropy->n_rounds; i++) {
        struct round *round = &anti_entropy->rounds[i];
        const bool is_needed =
            round->has_result ? round->has_open : anti_entropy->options->interval_ms != 0;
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

/* Retries the range with exponential backoff, up to the interval between rounds. */
static void question_fail(struct anti_entropy *anti_entropy, struct round *round,
                          const char *reason) {
    const uint64_t interval_ms = anti_entropy->options->interval_ms;
    uint64_t most_ms = round->compare != 0 || interval_ms == 0 ? AGAIN_MS : interval_ms;

    LOG_DEBUG("compare.failed", F_STR("to", round->region), F_STR("reason", reason));
    round->again_ms = round->again_ms == 0 ? AGAIN_MS : round->again_ms * 2;
    round->again_ms = round->again_ms < most_ms ? round->again_ms : most_ms;
    round->due_ms = now_ms(anti_entropy) + round->again_ms;
}

static void round_end(struct anti_entropy *anti_entropy, struct round *round) {
    uint64_t now = now_ms(anti_entropy);
    uint64_t next_ms = anti_entropy->options->interval_ms == 0
                           ? UINT64_MAX
                           : round->began_ms + anti_entropy->options->interval_ms;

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
    round->request_from_ms =
        now + REQUEST_MS +
        job_usual_duration(&round->took_ms, now - round->began_ms) * REQUEST_REST;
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

static void count(struct round *round, const struct differences *found) {
    for (size_t i = 0; i < found->n; i++) {
        const struct difference *difference = &found->items[i];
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
static void question_end(struct question *question) {
    struct anti_entropy *anti_entropy = question->anti_entropy;
    struct round *round = question->round;

    count(round, &question->found);
    round->again_ms = 0;
    round->after = question->found.next;
    if (question->found.is_done && round->compare != 0) {
        /* Links that have failed because of the restore may work now. */
        shipper_dirty(anti_entropy->options->shipper, NULL);
    }
    if (question->found.is_done) {
        round_end(anti_entropy, round);
    }
}

/* ---- Comparing a range ---- */

static struct compare_eyes eyes_of(const struct question *question, const struct view *view) {
    return (struct compare_eyes){.region = question->anti_entropy->host->region,
                                 .other = question->round->region,
                                 .view = view};
}

static enum errc gather(void *arg, struct view *view, bool *ret_has_more) {
    struct question *question = arg;
    const struct compare_eyes eyes = eyes_of(question, view);
    const enum errc code =
        peer_client_is_paused(question->anti_entropy->host->peers, eyes.other)
            ? err_set(&question->err, ERR_UNAVAILABLE, "replication to the region is paused")
            : compare_ask(&eyes, &question->range, &question->err);

    *ret_has_more = !question->range.is_ready;
    return code;
}

static enum errc ask(struct question *question) {
    struct anti_entropy *anti_entropy = question->anti_entropy;
    struct peer_call *call = peer_call_to(question->round->region, COMPARE_PATH, WIRE_CONTENT_TYPE);

    if (call == NULL) {
        return ERR_NO_MEMORY;
    }
    question->call = call;
    call->body = question->range.body;
    buf_init(&question->range.body, 0);
    if (!job_call(anti_entropy->job, &call, 1)) {
        return ERR_UNAVAILABLE;
    }
    if (peer_call_has_succeeded(call)) {
        return OK;
    }
    if (call->code == OK) {
        peer_call_refusal(call, call->error, sizeof(call->error));
    }
    if (call->code == OK && call->status >= 400 && call->status < 500) {
        /* The peer probably runs an older release, so wait a whole interval before retrying. */
        question->round->again_ms = anti_entropy->options->interval_ms;
    }
    return err_set(&question->err, ERR_REGION_UNREACHABLE, "%s", call->error);
}

static enum errc judge(void *arg, struct view *view, bool *ret_has_more) {
    struct question *question = arg;
    const struct compare_eyes eyes = eyes_of(question, view);
    const struct buf *response = &question->call->response;

    return compare_judge(&eyes, &question->range, response->data, response->len, &question->found,
                         &question->err);
}

static enum errc propose(const struct question *question, enum command_type type,
                         const ProtobufCMessage *command) {
    struct proposal *proposal = proposal_new(type, command);
    const enum errc code = job_propose(question->anti_entropy->job, proposal);

    proposal_free(proposal);
    return code;
}

/* Proposes to resend the replicas that differ. */
static enum errc renew(const struct question *question, struct renewal *renewal) {
    compare_renewal(&question->found, question->round->region,
                    world_wall_ms(question->anti_entropy->host->world), false, renewal);
    if (renewal->command.n_items == 0) {
        return OK;
    }
    const enum errc code = propose(question, COMMAND_LINKS_RENEW, &renewal->command.base);

    if (code == OK) {
        metric_add_at(METRIC_COMPARE_RENEWED, place_of(question->round),
                      (int64_t)renewal->command.n_items);
    }
    return code;
}

/* Proposes REGION_COMPARED, which marks a link as failed if its replica has changes that this
 * region lost in a restore. After the last range, the command lets the other links be InSync
 * again. */
static enum errc conclude(struct question *question, struct renewal *renewal) {
    Redoubt__RegionCompared command = REDOUBT__REGION_COMPARED__INIT;

    if (question->found.is_unsure) {
        return err_set(&question->err, ERR_UNAVAILABLE,
                       "the region has not yet reported all of its promotions");
    }
    compare_newer(&question->found, question->round->region,
                  world_wall_ms(question->anti_entropy->host->world), renewal);
    command.region = renewal->region;
    command.has_compare = true;
    command.compare = question->round->compare;
    command.newer = renewal->command.items;
    command.n_newer = renewal->command.n_items;
    command.has_is_done = true;
    command.is_done = question->found.is_done;
    command.has_now_ms = true;
    command.now_ms = renewal->command.now_ms;
    return command.n_newer > 0 || command.is_done
               ? propose(question, COMMAND_REGION_COMPARED, &command.base)
               : OK;
}

static enum errc repair(struct question *question) {
    struct renewal *renewal = malloc(sizeof(*renewal));
    enum errc code = renewal != NULL ? renew(question, renewal) : ERR_NO_MEMORY;

    if (code == OK && question->round->compare != 0) {
        code = conclude(question, renewal);
    }
    free(renewal);
    return code;
}

static void compare_next_range(struct anti_entropy *anti_entropy, struct round *round) {
    struct question question = {.anti_entropy = anti_entropy, .round = round};
    const bool is_first = round->after.account[0] == '\0';
    enum errc code = compare_range_init(&question.range, is_first ? NULL : &round->after, NULL)
                         ? OK
                         : ERR_NO_MEMORY;

    if (is_first) {
        round->began_ms = now_ms(anti_entropy);
        round->n_found = 0;
        round->n_open = 0;
    }
    code = code == OK ? job_scan(anti_entropy->job, TURN_MS, gather, &question) : code;
    code = code == OK ? ask(&question) : code;
    code = code == OK ? job_scan(anti_entropy->job, 0, judge, &question) : code;
    code = code == OK ? repair(&question) : code;
    if (code == OK) {
        question_end(&question);
    } else {
        question_fail(anti_entropy, round,
                      question.err.code != OK ? question.err.message : errc_sentence(code));
    }
    compare_range_fini(&question.range);
    free(question.found.items);
    peer_call_free(question.call);
    anti_entropy->rest_until_ms =
        now_ms(anti_entropy) + (round->compare != 0 ? TURN_MS : LIMIT_COMPARE_PAUSE_MS);
}

/* ---- The job ---- */

/* Compares one range if that is due, and returns the time until the next turn. */
static uint64_t turn(struct anti_entropy *anti_entropy) {
    if (now_ms(anti_entropy) >= anti_entropy->regions_at_ms) {
        look_at_regions(anti_entropy);
    }
    look_at_contacts(anti_entropy);
    serve_requests(anti_entropy);
    struct round *round = next_round(anti_entropy);
    const uint64_t now = now_ms(anti_entropy);

    if (round == NULL) {
        return REGIONS_MS;
    }
    const uint64_t at_ms =
        round->due_ms > anti_entropy->rest_until_ms ? round->due_ms : anti_entropy->rest_until_ms;

    if (now < at_ms) {
        return at_ms - now < CONTACTS_MS ? at_ms - now : CONTACTS_MS;
    }
    if (shipper_is_busy(anti_entropy->options->shipper, round->region)) {
        round->due_ms = now + (round->compare != 0 ? LIMIT_SHIP_BACKOFF_MS_MAX : AGAIN_MS);
    } else {
        compare_next_range(anti_entropy, round);
    }
    return 0;
}

void anti_entropy_job(struct job *job, void *options) {
    struct anti_entropy anti_entropy = {.job = job, .host = job_host(job), .options = options};

    while (job_sleep(job, turn(&anti_entropy))) {
    }
    metric_unset(METRIC_COMPARE_OPEN);
}
