/* Evaluates the connections and the replication between regions. */
#include "api/status/overview_judge.h"
#include "base/print.h"

#include <inttypes.h>
#include <string.h>

/* The thresholds follow packaging/monitoring/alerts.yml. */
enum {
    LAG_MAX_MS = MINUTE_MS,
    KEY_FAILURE_MAX_MS = MINUTE_MS,
    IDENTITIES_STALE_MS = 5 * MINUTE_MS,
    CLOUD_STALE_MS = 30 * MINUTE_MS
};

/* --- causes that reach other regions --- */

const struct overview_region *judge_find_region(const struct overview *overview, const char *name) {
    for (size_t i = 0; i < overview->n_regions; i++) {
        if (strcmp(overview->regions[i].region, name) == 0) {
            return &overview->regions[i];
        }
    }
    return NULL;
}

/* A region reports level 0 until it has applied its first command. */
const struct overview_region *judge_find_region_below(const struct overview *overview,
                                                      unsigned level) {
    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *region = &overview->regions[i];

        if (region->answers && region->level != 0 && region->level < level) {
            return region;
        }
    }
    return NULL;
}

static bool may_have_replicas(const struct overview_region *region, const char *lost) {
    for (size_t i = 0; region != NULL && i < region->checks.n_peers; i++) {
        if (strcmp(region->checks.peers[i].region, lost) == 0) {
            return !region->checks.peers[i].has_no_replicas;
        }
    }
    return region != NULL && region->answers && !region->is_witness &&
           region->checks.n_peers == 0 && !judge_is_out_of_service(region);
}

const struct overview_region *judge_find_replicas(const struct overview *overview,
                                                  const char *lost) {
    const struct overview_region *found = judge_find_region(overview, overview->region);

    for (size_t i = 0; !may_have_replicas(found, lost); i++) {
        if (i == overview->n_regions) {
            return NULL;
        }
        found = &overview->regions[i];
    }
    return found;
}

/* Returns the replication status from region `from` to region `to` if `from` reports `to` as
 * unreachable, and NULL otherwise. */
static const struct replication_region *find_broken_link(const struct overview_region *from,
                                                         const char *to) {
    for (size_t i = 0; from != NULL && i < from->n_others; i++) {
        const struct replication_region *link = &from->others[i];
        if (strcmp(link->region, to) == 0 && link->is_peer && !link->is_paused &&
            strcmp(link->outage, "unreachable") == 0) {
            return link;
        }
    }
    return NULL;
}

bool judge_has_sealed_leader(const struct overview_region *region) {
    for (size_t i = 0; i < region->n_nodes; i++) {
        if (region->nodes[i].is_leader && region->nodes[i].answers && region->nodes[i].is_sealed) {
            return true;
        }
    }
    return false;
}

static bool has_stuck_leader(const struct overview_region *region) {
    for (size_t i = 0; i < region->n_nodes; i++) {
        if (region->nodes[i].is_leader && region->nodes[i].checks.is_stuck) {
            return true;
        }
    }
    return false;
}

bool judge_is_out_of_service(const struct overview_region *region) {
    if (region == NULL) {
        return false;
    }
    return region->answers
               ? region->leader == 0 || judge_has_sealed_leader(region) || has_stuck_leader(region)
               : !region->is_running && region->reached_by[0] == '\0';
}

/* Returns the largest clock offset of any region's leader. Status reports each as clock_off. */
static int64_t largest_clock_error_ms(const struct overview *overview) {
    int64_t largest_ms = 0;

    for (size_t i = 0; i < overview->n_regions; i++) {
        for (size_t k = 0; k < overview->regions[i].n_nodes; k++) {
            const struct overview_node *node = &overview->regions[i].nodes[k];
            const int64_t off_ms = node->checks.clock_ahead_ms + node->checks.clock_behind_ms;

            largest_ms = node->is_leader && off_ms > largest_ms ? off_ms : largest_ms;
        }
    }
    return largest_ms;
}

/* The age of a region's copy of the identities depends on wall clocks, so a wrong clock inflates
 * it. The offset is subtracted, or status would advise `move-home --force` for a healthy home. */
static bool has_stale_identities(const struct overview *overview,
                                 const struct overview_checks *checks) {
    return checks->copies_identities &&
           (checks->identity_age_ms < 0 ||
            checks->identity_age_ms - IDENTITIES_STALE_MS > largest_clock_error_ms(overview));
}

/* Status reports do not name the home, so it is inferred: it is the only peer that does not copy
 * identities itself. */
const struct overview_region *judge_find_failed_home(const struct overview *overview,
                                                     const struct overview_region *region) {
    const struct overview_region *home = NULL;
    size_t n_candidates = 0;

    for (size_t i = 0;
         region != NULL && region->checks.copies_identities && i < region->checks.n_peers; i++) {
        const struct overview_region *peer =
            judge_find_region(overview, region->checks.peers[i].region);
        if (!region->checks.peers[i].is_cloud &&
            (peer == NULL || !peer->checks.copies_identities)) {
            home = peer;
            n_candidates++;
        }
    }
    return n_candidates == 1 && judge_is_out_of_service(home) ? home : NULL;
}

static void explain_waiting(struct judge *judge, const char *from,
                            const struct replication_region *link) {
    char many[COUNT_TEXT];

    if (link != NULL && link->waiting > 0) {
        EXPLAIN(judge, " %s cannot send %s to %s.", from,
                count_text(many, link->waiting, "change", "changes"), link->region);
    }
}

void judge_explain_waiting_changes(struct judge *judge, const char *from, const char *to) {
    explain_waiting(judge, from, find_broken_link(judge_find_region(judge->overview, from), to));
}

static bool has_key_failure(const struct overview_checks *checks, const char *region) {
    for (size_t i = 0; i < checks->n_key_failures; i++) {
        if (strcmp(checks->key_failures[i].region, region) == 0) {
            return checks->key_failures[i].failing_ms > KEY_FAILURE_MAX_MS;
        }
    }
    return false;
}

void judge_explain_effects(struct judge *judge) {
    const struct overview *overview = judge->overview;

    for (size_t i = 0; i < overview->n_regions; i++) {
        const struct overview_region *peer = &overview->regions[i];
        judge_explain_waiting_changes(judge, peer->region, judge->region->region);
        if (has_stale_identities(overview, &peer->checks) &&
            judge_find_failed_home(overview, peer) == judge->region) {
            EXPLAIN(judge, " %s cannot update its users, keys and policies from this home region.",
                    peer->region);
        }
        if (has_key_failure(&peer->checks, judge->region->region)) {
            EXPLAIN(judge, " %s cannot exchange multi-Region KMS keys with %s.", peer->region,
                    judge->region->region);
        }
    }
    judge_explain_group_effects(judge);
}

/* --- other regions --- */

static void judge_cloud(struct judge *judge, const struct replication_region *to,
                        const struct overview_peer *peer) {
    const int64_t age_ms = overview_real_ms(judge->overview) - peer->cloud_seen_ms;
    char many[COUNT_TEXT];

    if (to->unreadable > 0) {
        REPORT(judge, PROBLEM_CLOUD_UNREADABLE,
               "%s in AWS Secrets Manager (%s) cannot be copied, so replicas are missing, out of "
               "date or unchecked.",
               count_text(many, to->unreadable, "secret", "secrets"), peer->region);
        LOOK(judge, HERE, "To see the names and the reasons", "region status");
        ADVISE(judge, REMOVE_CAUSE, "Remove those causes.");
    }
    if (peer->cloud_seen_ms == 0) {
        REPORT(judge, PROBLEM_CLOUD_STALE, "AWS Secrets Manager (%s) has not been read yet.",
               peer->region);
    } else if (peer->cloud_seen_ms > 0 && age_ms - CLOUD_STALE_MS > peer->cloud_delay_ms) {
        REPORT(judge, PROBLEM_CLOUD_STALE,
               "Replicas from AWS Secrets Manager (%s) may be %" PRId64 " minutes out of date.",
               peer->region, age_ms / MINUTE_MS);
    } else {
        return;
    }
    LOOK(judge, HERE, "To see the last error", "region status");
    ADVISE(judge, REMOVE_CAUSE, "Check the credentials, and the daily budget of calls.");
}

static void judge_duplicates(struct judge *judge, const struct overview_peer *peer) {
    const char *own = judge->region->region, *unchecked = peer->duplicates_unchecked;
    char many[COUNT_TEXT];
    const char *secrets = count_text(many, peer->duplicates, "secret was", "secrets were");

    if (peer->duplicates > 0 && unchecked[0] == '\0') {
        REPORT(judge, PROBLEM_DUPLICATE_PRIMARIES,
               "Two writable primaries: %s promoted in %s and can also be written in %s.", secrets,
               own, peer->region);
        judge_ask(
            judge, CURE_IS_WANTED, peer->region,
            SAYING("Did %s have the primaries, and should they become replicas?", peer->region));
        LOOK(judge, IN(peer->region), SAYING("If %s had the primaries", peer->region),
             "region rejoin");
        RUN(judge, IN(own), "To replace the listed secrets with replicas",
            "region return %s --overwrite NAMES", peer->region);
        OTHERWISE(judge);
        ADVISE(judge, DECIDE,
               "Otherwise write in one region only, and delete the other secret. The log event "
               "primaries.duplicate names the secrets.");
    } else if (peer->duplicates > 0) {
        REPORT(judge, PROBLEM_DUPLICATE_PRIMARIES,
               "Two writable primaries: %s promoted in %s and can still be written in %s, if that "
               "region is running (%s).",
               secrets, own, peer->region, unchecked);
        ADVISE_AT(judge, IN(peer->region), DIVERT_CLIENTS, "Keep clients away from %s.",
                  peer->region);
        ADVISE(judge, CURE_OTHERS, "Bring it back.");
        LOOK(judge, IN(peer->region), "Then", "region rejoin");
    } else if (unchecked[0] != '\0' &&
               !judge_is_out_of_service(judge_find_region(judge->overview, peer->region))) {
        REPORT(judge, PROBLEM_UNCHECKED,
               "%s was not checked for writable duplicates of the secrets promoted in %s: %s.",
               peer->region, own, unchecked);
        ADVISE_AT(judge, BETWEEN(own, peer->region), REPAIR_LINK,
                  "If this lasts, check the connection.");
        LOOK(judge, IN(peer->region), "To check that region now", "region rejoin");
    }
    if (peer->kept > 0) {
        REPORT(judge, PROBLEM_KEPT_PRIMARIES,
               "%s promoted in %s and also kept in %s. Both regions accept writes.",
               count_text(many, peer->kept, "secret was", "secrets were"), own, peer->region);
        ADVISE(judge, DECIDE,
               "No action is needed if the secrets are meant to be independent. Otherwise delete "
               "one of each pair.");
    }
}

static void advise_newer_replicas(struct judge *judge, const char *peer, bool may_have_orphans) {
    const char *own = judge->region->region;

    judge_ask(judge, CURE_IS_WANTED, own, SAYING("Is the state in %s the right one?", own));
    RUN(judge, HERE,
        "Only you can tell which side is right. To overwrite the replicas that are newer",
        "region rejoin --send-all");
    if (may_have_orphans) {
        RUN(judge, HERE, "To delete the replicas that have no primary",
            "region diff %s %s --remove-orphans", own, peer);
    }
    OTHERWISE(judge);
    ADVISE_AT(judge, IN(peer), DECIDE,
              "To keep a replica's state instead, promote it with StopReplicationToReplica.");
}

static void judge_replicas(struct judge *judge, const struct replication_region *to,
                           const struct overview_peer *peer) {
    const struct overview_region *other = judge_find_region(judge->overview, to->region);
    const char *own = judge->region->region;
    const bool can_compare =
        !to->is_paused && to->outage[0] == '\0' && find_broken_link(other, own) == NULL &&
        !judge_is_out_of_service(judge->region) && !judge_is_out_of_service(other);
    char many[COUNT_TEXT];

    if (peer != NULL && peer->differences > 0) {
        REPORT(judge, PROBLEM_REPLICAS_DIFFER, "In %s, %s and cannot be repaired automatically.",
               to->region,
               count_text(many, (uint64_t)peer->differences, "replica differs from its primary",
                          "replicas differ from their primaries"));
        LOOK(judge, HERE, "To list the differences", "region diff %s %s", own, to->region);
        advise_newer_replicas(judge, to->region, true);
    }
    if (can_compare && to->is_unconfirmed) {
        REPORT(judge, PROBLEM_REPLICAS_UNCONFIRMED,
               "The replicas in %s are still being verified after a restart or a restore.",
               to->region);
        ADVISE(judge, WAIT, "The verification ends by itself.");
        LOOK(judge, HERE, "If it lasts, look for differences or an error", "region diff %s %s", own,
             to->region);
        return;
    }
    if (!can_compare || peer == NULL || peer->is_cloud || peer->differences >= 0) {
        return;
    }
    if (judge->region->checks.compares) {
        REPORT(judge, PROBLEM_UNCHECKED,
               "The leader has not finished comparing the replicas in %s.", to->region);
        ADVISE(judge, WAIT, "Try again.");
    } else {
        REPORT(judge, PROBLEM_NO_COMPARISONS,
               "The replicas in %s are not compared, because [peer] compare_interval is 0.",
               to->region);
        ADVISE(judge, EDIT_SETTINGS, "Remove that setting, and restart the nodes one by one.");
    }
    LOOK(judge, HERE, "To compare them now", "region diff %s %s", own, to->region);
}

static void judge_peer(struct judge *judge, const struct replication_region *to) {
    const struct overview_checks *checks = &judge->region->checks;
    const struct overview_peer *peer = NULL;

    for (size_t i = 0; i < checks->n_peers; i++) {
        peer = strcmp(checks->peers[i].region, to->region) == 0 ? &checks->peers[i] : peer;
    }
    judge_replicas(judge, to, peer);
    if (peer != NULL && peer->is_cloud) {
        judge_cloud(judge, to, peer);
    } else if (peer != NULL) {
        judge_duplicates(judge, peer);
        if (judge_find_region(judge->overview, to->region) == NULL) {
            REPORT(judge, PROBLEM_NOT_ASKED, "The peer %s is not part of this report.", to->region);
            LOOK(judge, IN(to->region), "", "status");
            ADVISE(judge, DECIDE,
                   "To include it in this report, make it a peer of %s with `redoubt region add`.",
                   judge->overview->region);
        }
    }
}

/* A peer that is not part of the report may have been removed in the other regions. */
static void advise_reconnection(struct judge *judge, const char *peer) {
    const char *own = judge->region->region;
    const bool is_unknown = judge_find_region(judge->overview, peer) == NULL;

    if (is_unknown) {
        judge_ask(judge, CURE_WILL_RETURN, peer, SAYING("Will %s come back?", peer));
    }
    ADVISE_AT(judge, BETWEEN(own, peer), REPAIR_LINK,
              "Repair the connection. Waiting changes are then sent automatically.");
    if (is_unknown) {
        OTHERWISE(judge);
        RUN(judge, IN(own), SAYING("If %s is lost for good", peer), "region remove %s --force",
            peer);
    }
}

static void judge_outage(struct judge *judge, const struct replication_region *to) {
    const char *own = judge->region->region;
    const struct overview_region *peer = judge_find_region(judge->overview, to->region);
    const struct replication_region *back = find_broken_link(peer, own);

    if (strcmp(to->outage, "unreachable") != 0) {
        REPORT(judge, PROBLEM_PEER_UNREACHABLE,
               strcmp(to->outage, "refused") == 0
                   ? "%s refuses changes from %s (%.300s)."
                   : "Replication to %s fails because %s cannot send (%.300s).",
               to->region, own, to->error);
        explain_waiting(judge, own, to);
        ADVISE(judge, REMOVE_CAUSE,
               "Remove the cause.%s Waiting changes are then sent automatically.",
               strcmp(to->outage, "refused") == 0
                   ? SAYING(" If %s does not know this region, run `redoubt region add` there.",
                            to->region)
                   : "");
        return;
    }
    /* Avoid reporting an outage twice. A peer is reported separately if it is out of service, or
     * unreachable from the region that produces this overview. A connection that is broken in both
     * directions is reported only for the region whose name sorts first. */
    if (judge_is_out_of_service(peer) ||
        (peer != NULL && peer->reached_by[0] != '\0' &&
         strcmp(own, judge->overview->region) == 0) ||
        (back != NULL && strcmp(own, to->region) > 0 && !judge_is_out_of_service(judge->region))) {
        return;
    }
    back = judge_is_out_of_service(judge->region) ? NULL : back;
    REPORT(judge, PROBLEM_PEER_UNREACHABLE,
           back != NULL ? "%s and %s cannot reach each other (%.300s)."
                        : "%s cannot reach %s (%.300s).",
           own, to->region, to->error);
    explain_waiting(judge, own, to);
    explain_waiting(judge, to->region, back);
    advise_reconnection(judge, to->region);
}

static const struct overview_probe *find_failing_probe(const struct overview_region *from,
                                                       const char *to) {
    const struct overview_probe *probe = overview_find_probe(from, to);

    return probe != NULL && probe->failures >= OVERVIEW_PROBE_FAILURES ? probe : NULL;
}

/* Reports a broken connection that only the probes have noticed, because it carries no changes. It
 * is reported once, under the same rules as in judge_outage. */
static void judge_probes(struct judge *judge, const struct replication_region *to) {
    const char *own = judge->region->region;
    const struct overview_region *peer = judge_find_region(judge->overview, to->region);
    const struct overview_probe *probe = find_failing_probe(judge->region, to->region);
    const bool is_mutual = find_failing_probe(peer, own) != NULL;

    if (probe == NULL || judge_is_out_of_service(peer) || find_broken_link(peer, own) != NULL ||
        (peer != NULL && !peer->answers && strcmp(own, judge->overview->region) == 0) ||
        (is_mutual && strcmp(own, to->region) > 0)) {
        return;
    }
    REPORT(judge, PROBLEM_PEER_UNREACHABLE,
           is_mutual ? "%s and %s cannot reach each other (%s)." : "%s cannot reach %s (%s).", own,
           to->region, probe->error);
    explain_waiting(judge, own, to);
    advise_reconnection(judge, to->region);
}

static void judge_link(struct judge *judge, const struct replication_region *to) {
    char many[COUNT_TEXT];

    if (!to->is_peer) {
        if (replication_region_stranded(to) > 0) {
            REPORT(judge, PROBLEM_REPLICATION_WITHOUT_PEER,
                   "%s set to replicate to %s, which is not a peer.",
                   count_text(many, replication_region_stranded(to), "secret is", "secrets are"),
                   to->region);
            LOOK(judge, HERE, "To list the secrets", "replication status --region %s", to->region);
            judge_ask(judge, CURE_WILL_RETURN, to->region,
                      SAYING("Will %s be a peer again?", to->region));
            ADVISE(judge, REMOVE_CAUSE, "Add the region with `redoubt region add`.");
            OTHERWISE(judge);
            ADVISE_AT(
                judge, BETWEEN(judge->region->region, to->region), REMOVE_REPLICAS,
                "If it is gone for good, call RemoveRegionsFromReplication for those secrets.");
            RUN(judge, HERE, "Then", "region remove %s --force", to->region);
        }
        return;
    }
    if (to->is_paused) {
        REPORT(judge, PROBLEM_REPLICATION_PAUSED, "Replication to %s is paused.", to->region);
        RUN(judge, HERE, "To resume it", "region resume %s", to->region);
    } else if (to->outage[0] != '\0') {
        judge_outage(judge, to);
    } else if (to->lag_ms > LAG_MAX_MS) {
        REPORT(judge, PROBLEM_REPLICATION_LAG, "Replication to %s is %" PRId64 " s behind.",
               to->region, to->lag_ms / 1000);
        judge_advise_lag(judge, to->region);
    }
    if (!to->is_paused && to->outage[0] == '\0') {
        judge_probes(judge, to);
    }
    if (to->failed > 0) {
        REPORT(judge, PROBLEM_REPLICATION_FAILED, "%s in %s.",
               count_text(many, to->failed, "replica has failed", "replicas have failed"),
               to->region);
        if (to->lost_changes > 0) {
            EXPLAIN(judge, " %s a change that %s has lost.",
                    count_text(many, to->lost_changes, "replica has", "replicas have"),
                    judge->region->region);
            LOOK(judge, HERE, "To list such replicas", "region rejoin");
            advise_newer_replicas(judge, to->region, false);
        } else {
            LOOK(judge, HERE, "To see the reasons", "replication status");
            ADVISE(judge, REMOVE_CAUSE, "Each reason says how to go on.");
        }
    }
    judge_peer(judge, to);
}

static void judge_key_failure(struct judge *judge, const struct overview_key_failure *failure) {
    const char *own = judge->region->region;

    if (failure->failing_ms <= KEY_FAILURE_MAX_MS ||
        judge_is_out_of_service(judge_find_region(judge->overview, failure->region))) {
        return;
    }
    REPORT(judge, PROBLEM_KEY_EXCHANGE_FAILING,
           "The exchange of multi-Region KMS keys with %s has been failing for %" PRId64
           " s. Rotations and new replica keys may be waiting for it.",
           failure->region, failure->failing_ms / 1000);
    judge_ask(judge, CURE_WILL_RETURN, failure->region,
              SAYING("Will %s come back?", failure->region));
    ADVISE_AT(judge, BETWEEN(own, failure->region), REPAIR_LINK,
              "The event keys.exchange in the leader's log names a key and the reason. Check that "
              "%s answers, and is a peer that shares its identities with %s.",
              failure->region, own);
    OTHERWISE(judge);
    RUN(judge, HERE, "If it is lost for good", "region remove %s --force", failure->region);
}

static void report_stale_identities(struct judge *judge) {
    const char *own = judge->region->region, *missing = judge->region->checks.missing_home;

    REPORT(judge, PROBLEM_IDENTITIES_STALE,
           "The region cannot update its users, keys and policies from their home region.");
    judge_ask(judge, CURE_WILL_RETURN, missing, "Will the home region come back?");
    if (missing[0] != '\0') {
        EXPLAIN(judge, " That region, %s, is not a peer of %s.", missing, own);
        ADVISE(judge, REMOVE_CAUSE, "Add it with `redoubt region add`.");
    } else {
        ADVISE_AT(judge, EVERYWHERE_BUT(own), START,
                  "Start or reconnect the home region. The leader's log gives the reason.");
    }
    OTHERWISE(judge);
    RUN(judge, IN(own), "If it is lost", "region move-home %s --force", own);
}

void judge_peers(struct judge *judge) {
    const struct overview_checks *checks = &judge->region->checks;

    if (checks->missing_home[0] != '\0' ||
        (has_stale_identities(judge->overview, checks) &&
         judge_find_failed_home(judge->overview, judge->region) == NULL)) {
        report_stale_identities(judge);
    }
    for (size_t i = 0; i < checks->n_key_failures; i++) {
        judge_key_failure(judge, &checks->key_failures[i]);
    }
    for (size_t i = 0; i < judge->region->n_others; i++) {
        judge_link(judge, &judge->region->others[i]);
    }
}
