/* Finds the problems of a deployment, each with a fix, for the terminal, the console and programs.
 */
#include "api/status/overview.h"
#include "base/check.h"
#include "base/print.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The thresholds follow packaging/monitoring/alerts.yml. */
enum {
    MINUTE_MS = 60 * 1000,
    SOON_S = 14 * 24 * 60 * 60, /* a certificate is to be replaced by then */
    SLOW_MS = MINUTE_MS,        /* of replication, while nothing says why */
    BACKUP_LATE_MS = 5 * MINUTE_MS,
    FIRST_PROOF_MS = 60 * MINUTE_MS, /* after the first backup */
    IDENTITIES_STALE_MS = 5 * MINUTE_MS,
    CLOUD_STALE_MS = 30 * MINUTE_MS,
    LITTLE = 10,         /* a disk with less than a tenth is filling up */
    RESERVES = 3,        /* so is a disk with less than three times its reserve */
    LEADER_CHANGES = 5,  /* in 15 minutes */
    UNSERVED_SHARE = 20, /* more than one request in 20 must not fail */
    UNSERVED_MIN = 10,   /* fewer failures are the normal cost of an election */
};

enum severity { SEVERITY_NOTICE, SEVERITY_WARNING, SEVERITY_URGENT };

static const struct {
    const char *name;
    enum severity severity;
} kinds[PROBLEM_KINDS] = {
#define X(symbol, name, severity) {name, SEVERITY_##severity},
#include "api/status/overview_problems.def"
#undef X
};

const char *problem_kind_name(enum problem_kind kind) {
    return kinds[kind].name;
}

struct judge {
    struct overview *overview;
    const struct overview_region *region;
};

/* Urgent problems come first. If the list is full, the last problem is only counted. */
static void insert_problem(struct overview *overview, const struct overview_problem *problem) {
    size_t at = overview->n_problems;

    while (problem->is_urgent && at > 0 && !overview->problems[at - 1].is_urgent) {
        at--;
    }
    if (overview->n_problems == OVERVIEW_PROBLEMS) {
        overview->n_omitted++;
        if (at == OVERVIEW_PROBLEMS) {
            return;
        }
        overview->n_problems--;
    }
    memmove(&overview->problems[at + 1], &overview->problems[at],
            (overview->n_problems - at) * sizeof(*problem));
    overview->problems[at] = *problem;
    overview->n_problems++;
}

static void add(struct judge *judge, enum problem_kind kind, uint64_t node, const char *fix,
                const char *fmt, ...) PRINTF_LIKE(5, 6);

static void add(struct judge *judge, enum problem_kind kind, uint64_t node, const char *fix,
                const char *fmt, ...) {
    struct overview *overview = judge->overview;
    struct overview_problem problem = {.is_urgent = kinds[kind].severity == SEVERITY_URGENT,
                                       .node = node};
    va_list args;

    (void)snprintf(problem.kind, sizeof(problem.kind), "%s", kinds[kind].name);
    (void)snprintf(problem.region, sizeof(problem.region), "%s", judge->region->region);
    (void)snprintf(problem.fix, sizeof(problem.fix), "%s", fix);
    va_start(args, fmt);
    (void)vsnprintf(problem.what, sizeof(problem.what), fmt, args);
    va_end(args);
    if (kinds[kind].severity != SEVERITY_NOTICE) {
        insert_problem(overview, &problem);
    } else if (overview->n_notices < OVERVIEW_PROBLEMS) {
        overview->notices[overview->n_notices++] = problem;
    }
}

/* --- nodes --- */

static void judge_certificate(struct judge *judge, const struct overview_node *node) {
    const int64_t left_s = node->ends_s - judge->overview->now_ms / 1000;
    char fix[OVERVIEW_SENTENCE];

    if (node->ends_s == 0 || left_s > SOON_S) {
        return;
    }
    (void)snprintf(fix, sizeof(fix),
                   strcmp(node->certificate, "peer") == 0
                       ? "create a new one: redoubt region cert --node %016" PRIx64
                         " --region %s ...; then send its server SIGHUP"
                       : "install a new one, and send its server SIGHUP",
                   node->id, judge->region->region);
    add(judge, left_s <= 0 ? PROBLEM_CERTIFICATE_EXPIRED : PROBLEM_CERTIFICATE_EXPIRING, node->id,
        fix,
        left_s <= 0 ? "its certificate (%s) has expired"
                    : "its certificate (%s) expires in %" PRId64 " days",
        node->certificate, left_s / (24 * 60 * 60));
}

static void judge_disk(struct judge *judge, const struct overview_node *node) {
    static const char fix[] = "free space on its data disk";
    const uint64_t held = node->checks.emergency_bytes, target = node->checks.emergency_target;

    if (held < target) {
        add(judge, node->is_disk_full ? PROBLEM_DISK_FULL : PROBLEM_DISK_LOW, node->id, fix,
            "%s, and it holds only %" PRIu64 " of its %" PRIu64 " MiB of emergency space",
            node->is_disk_full ? "its disk is full, so it takes no writes" : "its disk is low",
            held >> 20, target >> 20);
    } else if (node->is_disk_full) {
        add(judge, PROBLEM_DISK_FULL, node->id, fix, "its disk is full, so it takes no writes");
    } else if (node->disk_free != UINT64_MAX && node->disk_free < node->disk_size / LITTLE) {
        add(judge, PROBLEM_DISK_LOW, node->id, fix, "%" PRIu64 " %% of its disk is free",
            node->disk_free * 100 / node->disk_size);
    } else if (node->disk_free / RESERVES < node->checks.disk_reserve) {
        add(judge, PROBLEM_DISK_LOW, node->id, fix,
            "%" PRIu64 " MiB of its disk are free, and it stops taking writes at %" PRIu64 " MiB",
            node->disk_free >> 20, node->checks.disk_reserve >> 20);
    }
    if (node->checks.store_errors > 0) {
        add(judge, PROBLEM_STORE_ERRORS, node->id,
            "repair the disk and restart the node. If its store is damaged: redoubt node rebuild",
            "its store has failed to write its tables");
    }
}

static void judge_audit(struct judge *judge, const struct overview_node *node) {
    static const char fix[] = "repair the sink. The log event audit.sink_failed gives the reason";
    const struct overview_node_checks *checks = &node->checks;
    char many[COUNT_TEXT];

    if (checks->failing_sinks[0] != '\0') {
        add(judge, PROBLEM_AUDIT_SINK_FAILING, node->id, fix,
            "an audit sink (%s) has failed in the last minute", checks->failing_sinks);
    }
    if (checks->records_missed > 0) {
        add(judge, PROBLEM_AUDIT_RECORDS_LOST, node->id,
            "repair the sink, and save the missing records from the node's other sinks",
            "an audit sink has missed %s in the last 15 minutes",
            count_text(many, checks->records_missed, "record", "records"));
    }
    if (checks->unrecorded > 0) {
        add(judge, PROBLEM_AUDIT_REFUSING, node->id, fix,
            "it has refused %s in the last 5 minutes, because no audit sink worked",
            count_text(many, checks->unrecorded, "request", "requests"));
    }
}

static void judge_node_checks(struct judge *judge, const struct overview_node *node) {
    const struct overview_node_checks *checks = &node->checks;
    const bool is_explained = node->is_sealed || node->is_outdated || node->has_twin ||
                              node->is_disk_full || judge->region->leader == 0;

    /* If the region's own checks are missing, one problem covers all of its nodes. */
    if (!checks->is_there && judge->region->checks.is_there) {
        const bool is_former = node->version[0] != '\0';
        add(judge, PROBLEM_UNCHECKED, node->id,
            is_former ? "upgrade the node" : "check its peer port, and upgrade it if it is older",
            is_former ? "it was only partly checked, because it runs a former release"
                      : "it was not checked: it runs, but did not report its state");
    }
    if (checks->not_ready[0] != '\0' && !is_explained) {
        add(judge, PROBLEM_NODE_NOT_READY, node->id, "read its log if this lasts",
            "it serves no requests: %s", checks->not_ready);
    }
    if (checks->refused_certificates[0] != '\0') {
        add(judge, PROBLEM_CERTIFICATE_REFUSED, node->id,
            "correct the files. The log event server.certificate_kept gives the reason",
            "it has refused a new certificate (%s), and still uses the old one",
            checks->refused_certificates);
    }
    if (checks->is_reload_refused) {
        add(judge, PROBLEM_RELOAD_REFUSED, node->id,
            "redoubt config check, on that node; then correct the errors and reload",
            "it has refused its new configuration, and still uses the old one");
    }
    judge_audit(judge, node);
}

static void judge_node(struct judge *judge, const struct overview_node *node) {
    char fix[OVERVIEW_SENTENCE];

    if (!node->answers) {
        (void)snprintf(fix, sizeof(fix),
                       "start its server. If the node is lost: redoubt node remove %016" PRIx64,
                       node->id);
        add(judge, PROBLEM_NODE_DOWN, node->id, fix, "no answer (%s)", node->address);
        return;
    }
    if (node->has_twin) {
        add(judge, PROBLEM_NODE_DUPLICATE, node->id, "stop one of them",
            "two processes run as this node");
    } else if (node->is_outdated) {
        add(judge, PROBLEM_NODE_OUTDATED, node->id,
            "redoubt node rebuild --config FILE, on that node",
            "its disk lost acknowledged writes, so it neither votes nor serves");
    }
    if (node->is_sealed) {
        add(judge, PROBLEM_NODE_SEALED, node->id, "redoubt key unseal --config FILE, on that node",
            "it is sealed, and serves no secrets");
    }
    judge_disk(judge, node);
    judge_certificate(judge, node);
    judge_node_checks(judge, node);
}

/* --- the nodes of a region together --- */

static void judge_levels(struct judge *judge) {
    const struct overview_region *region = judge->region;
    uint16_t all = UINT16_MAX;

    for (size_t i = 0; i < region->n_nodes; i++) {
        all = region->nodes[i].level_max < all ? region->nodes[i].level_max : all;
    }
    if (region->n_nodes > 0 && all > region->level) {
        add(judge, PROBLEM_LEVEL_BEHIND, 0, "redoubt node raise-level",
            "it uses level %u, and all of its nodes support level %u", (unsigned)region->level,
            (unsigned)all);
    }
}

static void judge_group(struct judge *judge) {
    const struct overview_region *region = judge->region;
    uint64_t voters = 0, live = 0, changes = 0, requests = 0, unserved = 0;

    for (size_t i = 0; i < region->n_nodes; i++) {
        const struct overview_node *node = &region->nodes[i];
        voters += node->is_voter;
        live += node->is_voter && node->answers && !node->is_outdated && !node->has_twin;
        changes = node->checks.leader_changes > changes ? node->checks.leader_changes : changes;
        requests += node->checks.requests;
        unserved += node->checks.unserved;
    }
    if (region->leader != 0 && live < voters && live == voters / 2 + 1) {
        add(judge, PROBLEM_QUORUM_AT_RISK, 0, "bring the other voters back, or replace them",
            "only %" PRIu64 " of its %" PRIu64 " voters work, so it stops if another one fails",
            live, voters);
    }
    if (changes > LEADER_CHANGES) {
        add(judge, PROBLEM_LEADER_FLAPPING, 0,
            "look for a slow disk, a starved processor or packet loss between its nodes",
            "its leader has changed %" PRIu64 " times in the last 15 minutes", changes);
    }
    if (unserved >= UNSERVED_MIN && unserved > requests / UNSERVED_SHARE) {
        add(judge, PROBLEM_REQUESTS_FAILING, 0,
            "the label \"reason\" of the metric redoubt_requests_unserved_total names the cause",
            "it has answered %" PRIu64 " of %" PRIu64 " requests with a 5xx in the last minute",
            unserved, requests);
    }
}

/* --- backups --- */

static void judge_backup_ages(struct judge *judge) {
    const struct backup_brief *backup = &judge->region->backup;
    const struct overview_checks *checks = &judge->region->checks;
    const int64_t now_ms = judge->overview->now_ms;
    const bool is_unproven =
        backup->proven_ms != 0
            ? (now_ms - backup->proven_ms) / 2 > checks->verify_interval_ms
            : checks->first_backup_ms != 0 && now_ms - checks->first_backup_ms > FIRST_PROOF_MS;

    if (backup->newest_ms == 0 || (now_ms - backup->newest_ms) / 2 > checks->backup_interval_ms) {
        add(judge, PROBLEM_BACKUP_OVERDUE, 0,
            "redoubt backup status shows whether one is being taken; else redoubt backup create",
            "it has no backup within twice its backup interval");
    }
    if (checks->verify_interval_ms > 0 && is_unproven) {
        add(judge, PROBLEM_BACKUP_UNPROVEN, 0,
            "redoubt backup status shows the reason, and redoubt backup verify tries it now",
            "no backup was restored as a test within twice its verify interval");
    }
}

static void judge_backup_objects(struct judge *judge) {
    const struct backup_brief *backup = &judge->region->backup;

    if (backup->is_unrepaired) {
        add(judge, PROBLEM_BACKUP_DAMAGED, 0,
            "the server replaces it, and redoubt backup status shows how far that is",
            "an object that its newest backup needs is missing or damaged");
    } else if (backup->is_damaged) {
        add(judge, PROBLEM_BACKUP_DAMAGED, 0,
            "find the cause. redoubt backup list shows what can be restored",
            "missing or damaged objects were found in its backup target in the last hour. Its "
            "newest backup is intact");
    } else if (backup->faults > 0) {
        add(judge, PROBLEM_BACKUP_GAPS, 0, "redoubt backup list shows what can be restored",
            "objects of its older backups are missing or damaged");
    }
    if (backup->locked > 0) {
        add(judge, PROBLEM_BACKUP_LOCKED, 0,
            "redoubt backup verify --recovery-key FILE checks them",
            "it cannot check its older backups, because they need a former root key");
    }
}

static void judge_backup(struct judge *judge) {
    static const char fix[] = "redoubt backup status shows the reason";
    const struct backup_brief *backup = &judge->region->backup;
    const struct overview_checks *checks = &judge->region->checks;

    if (backup->is_there &&
        (backup->is_failing || (backup->lag_ms != UINT64_MAX && backup->lag_ms > BACKUP_LATE_MS))) {
        add(judge, PROBLEM_BACKUP_FAILING, 0, fix,
            "its backups fail, so new writes are on its own disks alone");
    } else if (checks->has_backup_target &&
               (!checks->is_backup_known || backup->lag_ms == UINT64_MAX)) {
        add(judge, PROBLEM_UNCHECKED, 0, fix,
            "its backups were not checked, because the target has not answered yet");
    } else if (backup->is_unchecked) {
        add(judge, PROBLEM_UNCHECKED, 0, fix,
            "its backups were only partly checked, because the leader is still reading the target");
    }
    judge_backup_objects(judge);
    if (checks->is_backup_known) {
        judge_backup_ages(judge);
    }
    if (checks->is_there && !checks->has_backup_target) {
        add(judge, PROBLEM_NO_BACKUPS, 0, "set [backup] target on its nodes", "it has no backups");
    }
}

/* --- other regions --- */

static const struct overview_peer *find_peer(const struct judge *judge, const char *name) {
    const struct overview_checks *checks = &judge->region->checks;

    for (size_t i = 0; i < checks->n_peers; i++) {
        if (strcmp(checks->peers[i].region, name) == 0) {
            return &checks->peers[i];
        }
    }
    return NULL;
}

static bool was_asked(const struct overview *overview, const char *name) {
    for (size_t i = 0; i < overview->n_regions; i++) {
        if (strcmp(overview->regions[i].region, name) == 0) {
            return true;
        }
    }
    return false;
}

static void judge_cloud(struct judge *judge, const struct replication_region *to,
                        const struct overview_peer *peer) {
    const int64_t age_ms = judge->overview->now_ms - peer->cloud_seen_ms;
    static const char fix[] = "redoubt region status shows the last error";
    char many[COUNT_TEXT];

    if (to->unreadable > 0) {
        add(judge, PROBLEM_CLOUD_UNREADABLE, 0,
            "redoubt region status shows their names and AWS's reasons",
            "%s of AWS Secrets Manager in %s cannot be read, so replicas are missing, out of date "
            "or unchecked",
            count_text(many, to->unreadable, "secret", "secrets"), peer->region);
    }
    if (peer->cloud_seen_ms == 0) {
        add(judge, PROBLEM_CLOUD_STALE, 0, fix, "it has not read AWS Secrets Manager in %s yet",
            peer->region);
    } else if (peer->cloud_seen_ms > 0 && age_ms - CLOUD_STALE_MS > peer->cloud_delay_ms) {
        add(judge, PROBLEM_CLOUD_STALE, 0, fix,
            "its replicas from AWS Secrets Manager in %s may lack the changes of %" PRId64
            " minutes",
            peer->region, age_ms / MINUTE_MS);
    }
}

static void judge_duplicates(struct judge *judge, const struct overview_peer *peer) {
    char fix[OVERVIEW_SENTENCE], many[COUNT_TEXT];
    const char *secrets = count_text(many, peer->duplicates, "secret was", "secrets were");

    (void)snprintf(fix, sizeof(fix),
                   "write in one region only, and delete or overwrite the other secret. If it was "
                   "promoted from that region: redoubt region return %s. The log event "
                   "primaries.duplicate names the secrets",
                   peer->region);
    if (peer->duplicates > 0 && peer->duplicates_unchecked[0] == '\0') {
        add(judge, PROBLEM_DUPLICATE_PRIMARIES, 0, fix,
            "two writable primaries: %s promoted here and can be written in %s too", secrets,
            peer->region);
    } else if (peer->duplicates > 0) {
        add(judge, PROBLEM_DUPLICATE_PRIMARIES, 0,
            "keep clients away from that region. When it is back, run redoubt region rejoin there",
            "two writable primaries: %s promoted here and can still be written in %s if that "
            "region runs (%s)",
            secrets, peer->region, peer->duplicates_unchecked);
    } else if (peer->duplicates_unchecked[0] != '\0') {
        add(judge, PROBLEM_UNCHECKED, 0, "run redoubt region rejoin in that region",
            "it was not checked whether secrets that were promoted here are writable in %s too: %s",
            peer->region, peer->duplicates_unchecked);
    }
    if (peer->kept > 0) {
        add(judge, PROBLEM_KEPT_PRIMARIES, 0,
            "nothing needs to be done if they are meant to differ",
            "%s promoted here and kept in %s too, and both can be written",
            count_text(many, peer->kept, "secret was", "secrets were"), peer->region);
    }
}

static void judge_replicas(struct judge *judge, const struct replication_region *to,
                           const struct overview_peer *peer) {
    const bool is_reached = !to->is_paused && to->outage[0] == '\0';
    char fix[OVERVIEW_SENTENCE], many[COUNT_TEXT];

    (void)snprintf(fix, sizeof(fix), "redoubt region diff %s %s lists the differences",
                   judge->region->region, to->region);
    if (peer != NULL && peer->differences > 0) {
        add(judge, PROBLEM_REPLICAS_DIFFER, 0, fix, "in %s, %s, and somebody must decide",
            to->region,
            count_text(many, (uint64_t)peer->differences, "replica differs", "replicas differ"));
    }
    if (is_reached && to->is_unconfirmed) {
        add(judge, PROBLEM_REPLICAS_UNCONFIRMED, 0, fix,
            "its replicas in %s are still being verified after a restart or a restore", to->region);
    } else if (is_reached && peer != NULL && !peer->is_cloud && peer->differences < 0) {
        if (judge->region->checks.compares) {
            add(judge, PROBLEM_UNCHECKED, 0, fix,
                "its leader has not finished comparing the replicas in %s", to->region);
        } else {
            add(judge, PROBLEM_NO_COMPARISONS, 0, fix,
                "its replicas in %s are not compared, because [peer] compare_interval is 0",
                to->region);
        }
    }
}

static void judge_peer(struct judge *judge, const struct replication_region *to) {
    const struct overview_peer *peer = find_peer(judge, to->region);

    judge_replicas(judge, to, peer);
    if (peer == NULL) {
        return;
    }
    if (peer->is_cloud) {
        judge_cloud(judge, to, peer);
        return;
    }
    judge_duplicates(judge, peer);
    if (!was_asked(judge->overview, to->region)) {
        add(judge, PROBLEM_NOT_ASKED, 0, "run redoubt status in that region",
            "its peer %s is not part of this report", to->region);
    }
}

static void judge_link(struct judge *judge, const struct replication_region *to) {
    char fix[OVERVIEW_SENTENCE], many[COUNT_TEXT];

    if (!to->is_peer) {
        if (to->waiting + to->failed > 0) {
            add(judge, PROBLEM_REPLICATION_WITHOUT_PEER, 0, "redoubt replication status lists them",
                "%s for %s, which is not a peer",
                count_text(many, to->waiting + to->failed, "secret is", "secrets are"), to->region);
        }
        return;
    }
    if (to->is_paused) {
        (void)snprintf(fix, sizeof(fix), "redoubt region resume %s", to->region);
        add(judge, PROBLEM_REPLICATION_PAUSED, 0, fix, "replication to %s is paused", to->region);
    } else if (to->outage[0] != '\0') {
        add(judge, PROBLEM_PEER_UNREACHABLE, 0,
            "repair the connection. Changes that wait are sent then",
            "%s is %s from here%s%s: %.300s", to->region, to->outage, to->waiting > 0 ? ", " : "",
            to->waiting > 0 ? count_text(many, to->waiting, "change waits", "changes wait") : "",
            to->error);
    } else if (to->lag_ms > SLOW_MS) {
        add(judge, PROBLEM_REPLICATION_LAG, 0,
            "redoubt replication status --region NAME lists the secrets",
            "%s is %" PRId64 " s behind", to->region, to->lag_ms / 1000);
    }
    if (to->failed > 0) {
        add(judge, PROBLEM_REPLICATION_FAILED, 0, "redoubt replication status shows the reasons",
            "%s in %s", count_text(many, to->failed, "replica has failed", "replicas have failed"),
            to->region);
    }
    judge_peer(judge, to);
}

/* --- the region --- */

static void judge_lockouts(struct judge *judge) {
    static const char fix[] =
        "redoubt resource-policy lockouts, in this region, lists them with the reasons";
    const struct overview_checks *checks = &judge->region->checks;
    char many[COUNT_TEXT];

    if (checks->locked > 0) {
        add(judge, PROBLEM_SECRETS_LOCKED, 0, fix, "%s a resource policy that lets nobody read%s%s",
            count_text(many, checks->locked, "secret has", "secrets have"),
            checks->locked_names[0] != '\0' ? ", such as " : "", checks->locked_names);
    }
    if (checks->partly_locked > 0) {
        add(judge, PROBLEM_SECRETS_PARTLY_LOCKED, 0, fix,
            "%s a resource policy that denies some actions to everybody",
            count_text(many, checks->partly_locked, "secret has", "secrets have"));
    }
}

static void judge_secrets(struct judge *judge) {
    static const char rotations[] = "redoubt rotation status --failing lists them";
    const struct overview_checks *checks = &judge->region->checks;
    char many[COUNT_TEXT];

    if (checks->promoted_elsewhere > 0) {
        add(judge, PROBLEM_PROMOTED_ELSEWHERE, 0,
            "redoubt region rejoin, in this region, lists them and the choices",
            "%s promoted in another region and can still be written here, so there may be two "
            "writable primaries",
            count_text(many, checks->promoted_elsewhere, "secret was", "secrets were"));
    }
    if (checks->copies_failed > 0) {
        add(judge, PROBLEM_COPIES_FAILED, 0, "redoubt replication status shows the reasons", "%s",
            count_text(many, checks->copies_failed, "copy in another account has failed",
                       "copies in other accounts have failed"));
    }
    if (checks->rotations_failing > 0) {
        add(judge, PROBLEM_ROTATIONS_FAILING, 0, rotations, "%s",
            count_text(many, checks->rotations_failing, "rotation is failing",
                       "rotations are failing"));
    }
    if (judge->region->overdue > 0) {
        add(judge, PROBLEM_ROTATIONS_OVERDUE, 0, rotations, "%s",
            count_text(many, judge->region->overdue, "rotation is overdue",
                       "rotations are overdue"));
    }
}

static void judge_leader_checks(struct judge *judge) {
    const struct overview_checks *checks = &judge->region->checks;

    if (!checks->is_there && judge->region->leader != 0) {
        add(judge, PROBLEM_UNCHECKED, 0, "upgrade all of its nodes, or try again",
            "it was only partly checked: its leader did not answer, or a node runs a former "
            "release");
    } else if (checks->is_there && (checks->counted_ms == 0 || !checks->is_overdue_known)) {
        add(judge, PROBLEM_UNCHECKED, 0, "try again, and read its leader's log if this lasts",
            "its leader has not finished checking the secrets and their rotations");
    }
    if (checks->copies_identities &&
        (checks->identity_age_ms < 0 || checks->identity_age_ms > IDENTITIES_STALE_MS)) {
        add(judge, PROBLEM_IDENTITIES_STALE, 0,
            "its leader's log gives the reason. If the home region is lost, choose another home",
            "it gets no changes of users, keys and policies from their home region");
    }
}

/* A promotion is advised only if no other region reaches the silent one. */
static void judge_silence(struct judge *judge) {
    const struct overview *overview = judge->overview;
    const struct overview_region *region = judge->region;
    char fix[OVERVIEW_SENTENCE];
    size_t n_answering = 0;

    if (region->is_running) {
        add(judge, PROBLEM_UNCHECKED, 0, "run redoubt status or redoubt node list in that region",
            "it runs, but was not checked: %s", region->why);
        return;
    }
    if (region->reached_by[0] != '\0') {
        (void)snprintf(fix, sizeof(fix),
                       "check the connection between %s and %s. Do not promote its replicas",
                       overview->region, region->region);
        add(judge, PROBLEM_PEER_UNREACHABLE, 0, fix,
            "no answer, but it is not lost: %s reaches it (%s)", region->reached_by, region->why);
        return;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        n_answering += overview->regions[i].answers ? 1 : 0;
    }
    (void)snprintf(fix, sizeof(fix),
                   "%scheck its nodes. If the region is lost: redoubt region promote %s",
                   overview->n_regions > 2 && n_answering == 1
                       ? "no peer answers, so the region that was asked may be the one that is cut "
                         "off. Ask another region, and "
                       : "",
                   region->region);
    add(judge, PROBLEM_REGION_DOWN, 0, fix, "no answer: %s", region->why);
}

static void judge_region(struct judge *judge) {
    const struct overview_region *region = judge->region;

    if (!region->answers) {
        judge_silence(judge);
        return;
    }
    if (region->leader == 0) {
        add(judge, PROBLEM_NO_LEADER, 0, "start more of its nodes: more than half must run",
            "it has no leader, so it takes no writes");
    }
    for (size_t i = 0; i < region->n_nodes; i++) {
        judge_node(judge, &region->nodes[i]);
    }
    judge_group(judge);
    judge_levels(judge);
    judge_leader_checks(judge);
    judge_backup(judge);
    for (size_t i = 0; i < region->n_others; i++) {
        judge_link(judge, &region->others[i]);
    }
    judge_secrets(judge);
    judge_lockouts(judge);
}

enum errc overview_judge(struct overview *overview) {
    struct judge judge = {.overview = overview};

    overview->n_problems = overview->n_notices = overview->n_omitted = 0;
    overview->has_notices = true;
    overview->problems = calloc(OVERVIEW_PROBLEMS, sizeof(*overview->problems));
    overview->notices = calloc(OVERVIEW_PROBLEMS, sizeof(*overview->notices));
    if (overview->problems == NULL || overview->notices == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        judge.region = &overview->regions[i];
        judge_region(&judge);
    }
    return OK;
}
