/* Concludes for each ordered pair of regions whether the first one reaches the second. Both ends
 * contribute evidence, because a one-way cut makes the requests of both fail: one end loses its
 * requests, and the other end loses the responses. */
#include "api/status/overview.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* Evidence that is older than this has missed two probes, so it no longer counts. */
    STALE_MS = 3 * OVERVIEW_PROBE_INTERVAL_MS,
    /* A region whose probes fail repeats them at least this often. */
    RETRY_STALE_MS = 5000,
    /* A failed request for the status outweighs a successful probe that is older than this. */
    OUTWEIGHED_MS = 2000,
};

/* Returns the region's own report, even if a witness has relayed it, or NULL. */
static const struct overview_region *find_report(const struct overview *overview,
                                                 const char *name) {
    for (size_t i = 0; i < overview->n_regions + overview->n_relayed; i++) {
        const struct overview_region *region = i < overview->n_regions
                                                   ? &overview->regions[i]
                                                   : &overview->relayed[i - overview->n_regions];
        if (region->answers && strcmp(region->region, name) == 0) {
            return region;
        }
    }
    return NULL;
}

const struct overview_probe *overview_find_probe(const struct overview_region *region,
                                                 const char *peer) {
    for (size_t i = 0; region != NULL && i < region->n_probes; i++) {
        if (strcmp(region->probes[i].region, peer) == 0) {
            return &region->probes[i];
        }
    }
    return NULL;
}

const struct replication_region *overview_find_replication(const struct overview_region *region,
                                                           const char *peer) {
    for (size_t i = 0; region != NULL && i < region->n_others; i++) {
        if (region->others[i].is_peer && strcmp(region->others[i].region, peer) == 0) {
            return &region->others[i];
        }
    }
    return NULL;
}

struct region_risks overview_last_risks(const struct overview *overview, const char *region) {
    const struct overview_probe *latest = NULL;

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_probe *probe = overview_find_probe(&overview->regions[i], region);

        if (probe != NULL && probe->risks.is_there &&
            (latest == NULL || probe->arrived_ms < latest->arrived_ms)) {
            latest = probe;
        }
    }
    return latest != NULL ? latest->risks : (struct region_risks){.is_there = false};
}

void overview_merge_arrivals(struct overview_region *region, const struct overview_probe *probes,
                             size_t n) {
    for (size_t i = 0; i < region->n_probes; i++) {
        struct overview_probe *own = &region->probes[i];
        for (size_t k = 0; k < n; k++) {
            if (strcmp(probes[k].region, own->region) == 0 && probes[k].arrived_ms >= 0 &&
                (own->arrived_ms < 0 || probes[k].arrived_ms < own->arrived_ms)) {
                own->arrived_ms = probes[k].arrived_ms;
                own->is_arrival_retry = probes[k].is_arrival_retry;
                own->risks = probes[k].risks;
            }
        }
    }
}

static void conclude(struct overview_link *link, const char *state, const char *evidence,
                     int64_t age_ms, const char *error) {
    (void)snprintf(link->state, sizeof(link->state), "%s", state);
    (void)snprintf(link->evidence, sizeof(link->evidence), "%s", evidence);
    (void)snprintf(link->error, sizeof(link->error), "%.*s", (int)sizeof(link->error) - 1, error);
    link->age_ms = age_ms;
}

/* Uses the sender's probes, and the receiver's record of them. Returns false without a result. */
static bool conclude_from_probes(struct overview_link *link, const struct overview_probe *sent,
                                 const struct overview_probe *received) {
    const bool has_result = sent != NULL && sent->age_ms >= 0 && sent->age_ms <= STALE_MS;

    if (has_result && sent->is_refused) {
        conclude(link, LINK_UNREACHABLE, LINK_BY_PROBE, sent->age_ms,
                 "the receiver does not accept the sender as a peer");
    } else if (has_result && sent->failures == 0) {
        conclude(link, LINK_REACHABLE, LINK_BY_PROBE, sent->age_ms, "");
        link->round_trip_ms = sent->round_trip_ms;
    } else if (received != NULL && received->is_arrival_retry && received->arrived_ms >= 0 &&
               received->arrived_ms <= RETRY_STALE_MS) {
        conclude(link, LINK_REACHABLE, LINK_BY_ARRIVAL, received->arrived_ms, "");
        link->is_unanswered = true;
    } else if (has_result && sent->failures >= OVERVIEW_PROBE_FAILURES) {
        conclude(link, LINK_UNREACHABLE, LINK_BY_PROBE, sent->age_ms, sent->error);
    } else {
        return false;
    }
    return true;
}

/* The evidence is tried from the most direct to the least direct. */
static void conclude_link(const struct overview *overview, const struct overview_region *target,
                          struct overview_link *link) {
    const struct overview_region *sender = find_report(overview, link->from);
    const struct overview_probe *sent = overview_find_probe(sender, link->to);
    const struct overview_probe *received =
        overview_find_probe(find_report(overview, link->to), link->from);
    const struct replication_region *replication = overview_find_replication(sender, link->to);
    const bool was_asked = target != NULL && strcmp(link->from, overview->region) == 0;
    const bool has_responded = was_asked && (target->answers || target->is_running);
    const bool is_outweighed = was_asked && !has_responded && sent != NULL && sent->failures == 0 &&
                               sent->age_ms > OUTWEIGHED_MS;

    if (conclude_from_probes(link, is_outweighed ? NULL : sent, received)) {
        return;
    }
    if (was_asked) {
        conclude(link, has_responded ? LINK_REACHABLE : LINK_UNREACHABLE, LINK_BY_STATUS, 0,
                 has_responded ? "" : target->why);
    } else if (replication != NULL && strcmp(replication->outage, "unreachable") == 0) {
        conclude(link, LINK_UNREACHABLE, LINK_BY_REPLICATION, replication->error_ms,
                 replication->error);
    } else if (replication != NULL && replication->seen_ms >= 0 && replication->outage[0] == '\0') {
        conclude(link, LINK_REACHABLE, LINK_BY_REPLICATION, replication->seen_ms, "");
    } else if (sender == NULL && received != NULL && received->arrived_ms > STALE_MS) {
        conclude(link, LINK_UNREACHABLE, LINK_BY_SILENCE, received->arrived_ms, "");
    } else {
        conclude(link, LINK_UNKNOWN, "", -1, sent != NULL ? sent->error : "");
    }
}

static void add_link(struct overview *overview, const char *from, const char *to) {
    const struct overview_region *target = NULL;

    if (overview->n_links == OVERVIEW_LINKS) {
        return;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        target = strcmp(overview->regions[i].region, to) == 0 ? &overview->regions[i] : target;
    }
    struct overview_link *link = &overview->links[overview->n_links++];
    *link = (struct overview_link){.round_trip_ms = -1};
    (void)snprintf(link->from, sizeof(link->from), "%s", from);
    (void)snprintf(link->to, sizeof(link->to), "%s", to);
    conclude_link(overview, target, link);
}

/* A leader lists its peers. Without that list, a region is assumed to be a peer of every region
 * that does not say otherwise. */
static void add_links_from(struct overview *overview, const char *from) {
    const struct overview_region *sender = find_report(overview, from);

    if (sender != NULL && sender->n_others > 0) {
        for (size_t i = 0; i < sender->n_others; i++) {
            if (sender->others[i].is_peer) {
                add_link(overview, from, sender->others[i].region);
            }
        }
        for (size_t i = 0; i < overview->n_regions; i++) {
            const char *to = overview->regions[i].region;

            if (overview->regions[i].is_witness && overview_find_probe(sender, to) != NULL) {
                add_link(overview, from, to);
            }
        }
        return;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        const char *to = overview->regions[i].region;
        const struct overview_region *receiver = find_report(overview, to);
        if (strcmp(from, to) != 0 && (receiver == NULL || receiver->n_others == 0 ||
                                      overview_find_replication(receiver, from) != NULL ||
                                      overview_find_probe(receiver, from) != NULL)) {
            add_link(overview, from, to);
        }
    }
}

enum errc overview_conclude_links(struct overview *overview) {
    /* No region has more than LIMIT_PEERS peers, but its report comes from another process. */
    overview->links = malloc(OVERVIEW_LINKS * sizeof(*overview->links));
    overview->n_links = 0;
    if (overview->links == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        add_links_from(overview, overview->regions[i].region);
    }
    return OK;
}
