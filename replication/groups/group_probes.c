#include "replication/groups/group_probes.h"

#include "replication/groups/group_detector.h"
#include "replication/wire.h"
#include "state/commands/groups/group_valid.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A probe does not wait for the previous one, so a slow link still delivers a steady stream of
 * responses. */
enum {
    INTERVAL_MS = 200,
    CALM_INTERVAL_MS = 700, /* keeps an opinion younger than HEALTH_FRESH_MS */
    HURRIED_INTERVAL_MS = 100,
    DOWN_INTERVAL_MS = 500,
    OVERDUE_MS = 500, /* after this silence the probes go round the region's nodes */
    HURRY_MS = HEALTH_CUT_OFF_MS + 500,
    CALL_MS = 4000, /* a link that is too slow for a probe is also too slow for a page */
    REFUSAL_MS = LIMIT_PEER_CONNECT_MS / 2, /* a later failure to connect may be a timeout */
    CALLS_MAX = LIMIT_PEER_CONNECTIONS,     /* for one region */
    ALL_CALLS_MAX = LIMIT_PEER_CALLS / 3,
    RESPONSE_MAX = 64 * 1024,
};

struct probe {
    struct probed_region *to; /* NULL if the slot is free */
    uint64_t sent_ms;
    uint32_t known; /* the digest that the request names, or 0 */
    char path[GROUP_PROBE_PATH_MAX];
};

struct probed_region {
    struct group_probes *probes;
    char region[LIMIT_REGION_NAME + 1];
    bool is_used, was_used; /* it is included in the next round, and was in the last one */
    bool is_attended;       /* in this round */
    bool is_calm;           /* in the last round */
    bool rests;             /* it was calm when it last answered, so a longer silence is normal */
    struct contact contact;
    Redoubt__GroupOpinions *opinions; /* owned; NULL before the first response of a leader */
    bool is_rejecting;                /* the last response had a 4xx status */
    /* The times at which `opinions` was requested and received, or the observation began. */
    uint64_t asked_ms, heard_ms;
    uint64_t sent_ms;
    uint64_t suspected_ms; /* the beginning of the latest suspicion, or 0 */
    unsigned address;
    struct probe calls[CALLS_MAX];
    size_t n_calls;
};

static void region_restart(struct probed_region *to, uint64_t now_ms) {
    redoubt__group_opinions__free_unpacked(to->opinions, NULL);
    to->opinions = NULL;
    to->contact = contact_begin(now_ms);
    to->is_rejecting = to->is_calm = to->rests = false;
    to->asked_ms = to->heard_ms = now_ms;
}

static void region_free(struct probed_region *to) {
    redoubt__group_opinions__free_unpacked(to->opinions, NULL);
    free(to);
}

static struct probed_region *region_find(const struct group_probes *probes, const char *region) {
    for (size_t i = 0; i < probes->n_regions; i++) {
        if (strcmp(probes->regions[i]->region, region) == 0) {
            return probes->regions[i];
        }
    }
    return NULL;
}

/* Returns NULL if the region is not a peer, or there is no room. */
static struct probed_region *region_use(struct group_probes *probes, const char *region,
                                        uint64_t now_ms) {
    struct probed_region *to = region_find(probes, region);

    if (to == NULL && probes->n_regions < LIMIT_PEERS &&
        (peer_client_knows(probes->options->client, region) ||
         peer_regions_have_witness(probes->options->regions, region))) {
        to = calloc(1, sizeof(*to));
        if (to != NULL) {
            to->probes = probes;
            (void)snprintf(to->region, sizeof(to->region), "%.*s", LIMIT_REGION_NAME, region);
            probes->regions[probes->n_regions++] = to;
        }
    }
    if (to != NULL) {
        if (!to->is_used && !to->was_used) {
            region_restart(to, now_ms);
        }
        to->is_used = true;
    }
    return to;
}

struct group_sighting group_probes_sighting(struct group_probes *probes, uint64_t id,
                                            const char *region, uint64_t now_ms) {
    const struct probed_region *to = region_use(probes, region, now_ms);
    struct group_sighting other = {
        .region = region, .is_paused = peer_client_is_paused(probes->options->client, region)};

    if (to == NULL) {
        return other;
    }
    other.contact = to->contact;
    other.asked_ms = to->asked_ms;
    other.heard_ms = to->heard_ms;
    for (size_t i = 0; to->opinions != NULL && i < to->opinions->n_items; i++) {
        if (to->opinions->items[i]->id == id) {
            other.opinion = to->opinions->items[i];
        }
    }
    other.is_absent = to->is_rejecting || (to->opinions != NULL && other.opinion == NULL);
    return other;
}

void group_probes_attend(struct group_probes *probes, const char *region) {
    struct probed_region *to = region_find(probes, region);

    if (to != NULL) {
        to->is_attended = true;
    }
}

void group_probes_hurry(struct group_probes *probes, const char *region, uint64_t since_ms) {
    struct probed_region *to = region_find(probes, region);

    if (to != NULL && since_ms > to->suspected_ms) {
        to->suspected_ms = since_ms;
    }
}

void group_probes_list_silent(const struct group_probes *probes, uint64_t now_ms,
                              struct region_verdict *verdict) {
    for (size_t i = 0; i < probes->n_regions; i++) {
        const struct probed_region *to = probes->regions[i];
        const bool refuses =
            to->contact.is_refusing && now_ms - to->contact.last_refused_ms < HEALTH_CUT_OFF_MS;

        if (to->is_used && !refuses && now_ms - to->contact.answered_ms >= HEALTH_CUT_OFF_MS) {
            memcpy(verdict->silent[verdict->n_silent++], to->region, sizeof(to->region));
        }
    }
}

static bool awaits_vote(const struct probed_region *to, uint64_t now_ms) {
    return to->suspected_ms != 0 && now_ms - to->suspected_ms < HURRY_MS;
}

/* Returns an owned message, or NULL if the response is malformed. */
static Redoubt__GroupOpinions *read_opinions(const struct buf *response) {
    Redoubt__GroupOpinions *opinions =
        response->len <= RESPONSE_MAX
            ? redoubt__group_opinions__unpack(NULL, response->len, response->data)
            : NULL;

    for (size_t i = 0; opinions != NULL && i < opinions->n_items; i++) {
        if (!group_epoch_is_valid(opinions->items[i]->promised)) {
            redoubt__group_opinions__free_unpacked(opinions, NULL);
            return NULL;
        }
    }
    return opinions;
}

/* Puts the times of a short response into the opinions that the request has named. Returns false if
 * another response has replaced those opinions. */
static bool refresh_opinions(Redoubt__GroupOpinions *kept, const Redoubt__GroupOpinions *times,
                             uint32_t known) {
    size_t next = 0;

    if (kept == NULL || known == 0 || kept->digest != known) {
        return false;
    }
    for (size_t i = 0; i < kept->n_items; i++) {
        kept->items[i]->wall_ms = times->wall_ms;
        if (kept->items[i]->has_age_ms && next < times->n_ages_ms) {
            kept->items[i]->age_ms = times->ages_ms[next++];
        }
    }
    return true;
}

static void take_response(const struct probe *probe, const struct peer_call *call,
                          uint64_t now_ms) {
    struct probed_region *to = probe->to;
    Redoubt__GroupOpinions *opinions = call->status == 200 ? read_opinions(&call->response) : NULL;
    bool is_heard = opinions != NULL;

    to->is_rejecting = call->status >= 400 && call->status < 500;
    if (is_heard && opinions->has_wall_ms) {
        is_heard = refresh_opinions(to->opinions, opinions, probe->known);
        redoubt__group_opinions__free_unpacked(opinions, NULL);
    } else if (is_heard) {
        redoubt__group_opinions__free_unpacked(to->opinions, NULL);
        to->opinions = opinions;
    }
    if (is_heard) {
        to->asked_ms = probe->sent_ms;
        to->heard_ms = now_ms;
        to->rests = to->is_calm;
    }
    if (to->probes->options->regions != NULL) {
        peer_regions_note_position(to->probes->options->regions, to->region,
                                   is_heard ? to->opinions->position : 0, now_ms);
    }
}

static void probe_done(struct peer_call *call) {
    struct probe *probe = call->arg;
    struct probed_region *to = probe->to;
    const uint64_t now_ms = world_mono_ms(to->probes->options->world);

    if (call->code == OK) {
        contact_note(&to->contact, PROBE_ANSWERED, now_ms);
        if (probe->sent_ms >= to->asked_ms) { /* responses can overtake each other */
            take_response(probe, call, now_ms);
        }
    } else if (call->code == ERR_REGION_UNREACHABLE && call->is_unsent &&
               now_ms - probe->sent_ms < REFUSAL_MS) {
        contact_note(&to->contact, PROBE_REFUSED, now_ms);
    }
    if (call->status == 200 && awaits_vote(to, now_ms)) {
        to->probes->on_vote(to->probes->arg);
    }
    probe->to = NULL;
    to->n_calls--;
    peer_call_free(call);
}

static bool is_overdue(const struct probed_region *to, uint64_t now_ms) {
    return now_ms - to->heard_ms >= OVERDUE_MS + (to->rests ? CALM_INTERVAL_MS - INTERVAL_MS : 0U);
}

static void probe_send(struct probed_region *to, uint64_t now_ms) {
    struct peer_call *call = peer_call_new();
    struct probe *probe = to->calls;

    to->sent_ms = now_ms;
    if (call == NULL) {
        return;
    }
    while (probe->to != NULL) {
        probe++;
    }
    *probe = (struct probe){
        .to = to, .sent_ms = now_ms, .known = to->opinions != NULL ? to->opinions->digest : 0};
    group_probe_path(probe->path, GROUP_PROBE_PATH, probe->known);
    to->n_calls++;
    call->region = to->region;
    call->path = probe->path;
    call->content_type = WIRE_CONTENT_TYPE;
    call->timeout_ms = CALL_MS;
    call->is_probe = call->may_be_to_witness = true;
    /* One node that hangs must not make its whole region look silent. */
    call->address = is_overdue(to, now_ms) ? ++to->address : 0;
    call->done_cb = probe_done;
    call->arg = probe;
    if (peer_client_call(to->probes->options->client, call) != OK) {
        probe->to = NULL;
        to->n_calls--;
        peer_call_free(call);
    }
}

/* Returns true if the region has just stopped answering, or if a pre-vote waits for it. */
static bool is_hurried(const struct probed_region *to, uint64_t now_ms) {
    const uint64_t quiet_ms = now_ms - to->heard_ms;

    return quiet_ms < HURRY_MS &&
           (is_overdue(to, now_ms) || to->contact.is_refusing || awaits_vote(to, now_ms));
}

bool group_probes_are_hurried(const struct group_probes *probes, uint64_t now_ms) {
    for (size_t i = 0; i < probes->n_regions; i++) {
        if (is_hurried(probes->regions[i], now_ms)) {
            return true;
        }
    }
    return false;
}

static bool probe_is_due(const struct probed_region *to, uint64_t now_ms) {
    const uint64_t since_ms = now_ms - to->sent_ms;

    if (to->n_calls >= CALLS_MAX || to->n_calls >= ALL_CALLS_MAX / to->probes->n_regions) {
        return false;
    }
    if (is_hurried(to, now_ms)) {
        return since_ms >= HURRIED_INTERVAL_MS || to->sent_ms < to->suspected_ms;
    }
    return since_ms >= (now_ms - to->heard_ms >= HURRY_MS ? DOWN_INTERVAL_MS
                        : to->is_calm && to->rests        ? CALM_INTERVAL_MS
                                                          : INTERVAL_MS);
}

/* The first sign of trouble in any region ends the calm, well before a pre-vote can begin. */
static bool all_answer(const struct group_probes *probes, uint64_t now_ms) {
    for (size_t i = 0; i < probes->n_regions; i++) {
        const struct probed_region *to = probes->regions[i];

        if (to->is_used && (is_overdue(to, now_ms) || to->contact.is_refusing)) {
            return false;
        }
    }
    return true;
}

void group_probes_send(struct group_probes *probes, uint64_t now_ms) {
    const bool may_be_calm = all_answer(probes, now_ms);
    size_t n = 0;

    for (size_t i = 0; i < probes->n_regions; i++) {
        struct probed_region *to = probes->regions[i];

        to->is_calm = may_be_calm && !to->is_attended;
        to->is_attended = false;
        if (to->is_used && probe_is_due(to, now_ms)) {
            probe_send(to, now_ms);
        }
        to->was_used = to->is_used;
        to->is_used = false;
        if (to->was_used || to->n_calls > 0) {
            probes->regions[n++] = to;
        } else {
            region_free(to);
        }
    }
    probes->n_regions = n;
}

void group_probes_restart(struct group_probes *probes, uint64_t now_ms) {
    for (size_t i = 0; i < probes->n_regions; i++) {
        region_restart(probes->regions[i], now_ms);
    }
}

void group_probes_fini(struct group_probes *probes) {
    for (size_t i = 0; i < probes->n_regions; i++) {
        region_free(probes->regions[i]);
    }
}
