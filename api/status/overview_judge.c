/* Builds the lists of findings, and checks each region's nodes and secrets. */
#include "api/status/overview_judge.h"

#include "api/peer/duplicate_endpoint.h"
#include "base/print.h"
#include "model/levels.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The thresholds follow packaging/monitoring/alerts.yml. */
enum {
    DAY_S = 24 * 60 * 60,
    CERTIFICATE_WARNING_S = 14 * DAY_S,
    AUTHORITY_WARNING_S = 365 * DAY_S,
    LOW_DISK_SHARE = 10,   /* a disk is low if less than a tenth is free */
    LOW_DISK_RESERVES = 3, /* a disk is also low if less than three times its reserve is free */
    LEADER_CHANGES = 5,    /* more changes than this in 15 minutes are a problem */
    UNSERVED_SHARE = 20,   /* at most one request in 20 may fail */
    UNSERVED_MIN = 10,     /* fewer failures are ignored, as an election can cause them */
};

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

/* --- findings --- */

/* Takes the problem, and keeps urgent problems first. If the list overflows, its last entry is
 * dropped and counted in `n_omitted`. */
static void insert_problem(struct overview *overview, const struct overview_problem *problem) {
    size_t at = overview->n_problems;

    while (problem->is_urgent && at > 0 && !overview->problems[at - 1].is_urgent) {
        at--;
    }
    if (overview->n_problems == OVERVIEW_PROBLEMS) {
        overview->n_omitted++;
        if (at == OVERVIEW_PROBLEMS) {
            free(problem->cure.steps);
            return;
        }
        free(overview->problems[--overview->n_problems].cure.steps);
    }
    memmove(&overview->problems[at + 1], &overview->problems[at],
            (overview->n_problems - at) * sizeof(*problem));
    overview->problems[at] = *problem;
    overview->n_problems++;
}

static void store_draft(struct judge *judge) {
    struct overview *overview = judge->overview;
    struct overview_problem *draft = &judge->draft;
    const size_t size = draft->cure.n_steps * sizeof(*draft->cure.steps);

    if (draft->kind[0] == '\0') {
        return;
    }
    cure_write(&draft->cure, draft->fix, sizeof(draft->fix));
    draft->cure.steps = malloc(size + 1); /* malloc(0) may return NULL */
    if (draft->cure.steps == NULL) {
        judge->lacks_memory = true;
        return;
    }
    memcpy(draft->cure.steps, judge->steps, size);
    if (judge->severity >= SEVERITY_WARNING) {
        insert_problem(overview, draft);
    } else if (judge->severity == SEVERITY_NOTICE && overview->n_notices < OVERVIEW_PROBLEMS) {
        overview->notices[overview->n_notices++] = *draft;
    } else if (judge->severity == SEVERITY_LOSS && overview->n_losses < OVERVIEW_PROBLEMS) {
        overview->losses[overview->n_losses++] = *draft;
    } else {
        free(draft->cure.steps);
    }
}

struct overview_problem *judge_begin(struct judge *judge, enum problem_kind kind) {
    struct overview_problem *draft = &judge->draft;

    store_draft(judge);
    judge->severity = kinds[kind].severity;
    *draft = (struct overview_problem){.is_urgent = kinds[kind].severity == SEVERITY_URGENT,
                                       .node = judge->node,
                                       .cure.steps = judge->steps};
    judge->answer = "";
    (void)snprintf(draft->kind, sizeof(draft->kind), "%s", kinds[kind].name);
    (void)snprintf(draft->region, sizeof(draft->region), "%s", judge->region->region);
    return draft;
}

void judge_append(char text[OVERVIEW_SENTENCE], const char *fmt, ...) {
    const size_t len = strlen(text);
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text + len, OVERVIEW_SENTENCE - len, fmt, args);
    va_end(args);
}

/* --- nodes --- */

static bool lacks_quorum(const struct judge *judge) {
    return judge->region->leader == 0 && judge->working <= judge->voters / 2;
}

/* Call this after reporting a node that cannot vote. If losing one more voter would cost the region
 * its quorum, marks the problem as urgent and adds a warning to its description. */
static void explain_quorum(struct judge *judge, const struct overview_node *node) {
    if (node->is_voter && judge->region->leader != 0 && judge->working == judge->voters / 2 + 1) {
        judge->draft.is_urgent = true;
        EXPLAIN(judge, " Only %u of %u voters work, so the region stops if another one fails.",
                judge->working, judge->voters);
    }
}

static bool has_signer(const struct overview_region *region) {
    for (size_t i = 0; i < region->n_nodes; i++) {
        if (region->nodes[i].checks.has_ca_key) {
            return true;
        }
    }
    return false;
}

static void judge_certificate(struct judge *judge, const struct overview_node *node) {
    const int64_t left_s = node->ends_s - overview_real_ms(judge->overview) / 1000;
    char many[COUNT_TEXT];

    if (node->checks.settings.is_renewal_failing) {
        REPORT(judge, PROBLEM_RENEWAL_FAILING, "The node cannot renew one of its certificates.");
        if (has_signer(judge->region)) {
            ADVISE(judge, REMOVE_CAUSE,
                   "A node of the region has [peer] ca_key. The log event server.renewal_failed "
                   "says why it has not signed.");
        } else {
            ADVISE(judge, EDIT_SETTINGS,
                   "Start a node that has [peer] ca_key. If there is none, set it on a node that "
                   "has the authority's key, and reload that node. "
                   "The log event server.renewal_failed gives the reason.");
        }
    }
    if (node->ends_s == 0 || left_s > CERTIFICATE_WARNING_S) {
        return;
    }
    if (left_s <= 0) {
        REPORT(judge, PROBLEM_CERTIFICATE_EXPIRED, "The node's %s certificate has expired.",
               node->certificate);
    } else {
        REPORT(judge, PROBLEM_CERTIFICATE_EXPIRING, "The node's %s certificate expires in %s.",
               node->certificate, count_text(many, (uint64_t)left_s / DAY_S, "day", "days"));
    }
    if (strcmp(node->certificate, "peer") == 0) {
        RUN(judge, WITH_CA_KEY, "To create a certificate",
            "region cert --node %016" PRIx64
            " --region %s%s%s --ca-cert CA_CERT --ca-key CA_KEY --cert CERT --key KEY",
            node->id, judge->region->region, judge->region->is_witness ? " --witness" : "",
            node->checks.generation != 0 ? SAYING(" --generation %" PRIu64, node->checks.generation)
                                         : "");
    }
    ADVISE(judge, INSTALL_CERTIFICATE, "Install a new certificate, and send SIGHUP to the server.");
}

static void judge_disk(struct judge *judge, const struct overview_node *node) {
    const uint64_t held = node->checks.emergency_bytes, target = node->checks.emergency_target;

    if (node->checks.lacks_inodes) {
        REPORT(judge, node->is_disk_full ? PROBLEM_DISK_FULL : PROBLEM_DISK_LOW,
               "The disk has inodes for only %" PRId64 " more files%s.", node->checks.free_inodes,
               node->is_disk_full ? ", so the node accepts no writes" : "");
        ADVISE(judge, FREE_SPACE,
               "Delete other files from the disk that holds the node's data folder. `df -i` shows "
               "its inodes.");
        return;
    }
    if (node->is_disk_full) {
        REPORT(judge, PROBLEM_DISK_FULL, "The disk is full, so the node accepts no writes.");
    } else if (held < target) {
        REPORT(judge, PROBLEM_DISK_LOW, "The disk is almost full.");
    } else if (node->disk_free != UINT64_MAX &&
               node->disk_free < node->disk_size / LOW_DISK_SHARE) {
        REPORT(judge, PROBLEM_DISK_LOW, "Only %" PRIu64 "%% of the disk is free.",
               node->disk_free * 100 / node->disk_size);
    } else if (node->disk_free / LOW_DISK_RESERVES < node->checks.disk_reserve) {
        REPORT(judge, PROBLEM_DISK_LOW,
               "Only %" PRIu64 " MiB of the disk are free. Writes stop at %" PRIu64 " MiB.",
               node->disk_free >> 20, node->checks.disk_reserve >> 20);
    } else {
        return;
    }
    if (held < target) {
        EXPLAIN(judge, " Only %" PRIu64 " of its %" PRIu64 " MiB of emergency space are left.",
                held >> 20, target >> 20);
    }
    ADVISE(judge, FREE_SPACE, "Free space on the disk that holds the node's data folder.");
}

/* Must be called right after judge_disk, because it may append to the "disk full" problem. */
static void judge_audit(struct judge *judge, const struct overview_node *node) {
    const struct overview_node_checks *checks = &node->checks;
    const bool has_failed = checks->failing_sinks[0] != '\0';
    char many[COUNT_TEXT];

    if (has_failed || checks->unrecorded > 0) {
        if (node->is_disk_full && strcmp(checks->failing_sinks, "file") == 0) {
            EXPLAIN(judge, " The node cannot write its audit file.");
        } else {
            REPORT(judge,
                   checks->unrecorded > 0 ? PROBLEM_AUDIT_REFUSING : PROBLEM_AUDIT_SINK_FAILING,
                   "An audit sink has failed%s%s.", has_failed ? " in the last minute: " : "",
                   checks->failing_sinks);
            ADVISE(judge, REMOVE_CAUSE,
                   "Repair the sink. The log event audit.sink_failed gives the reason.");
        }
    }
    if (checks->unrecorded > 0) {
        EXPLAIN(judge, " The node has refused %s in the last 5 minutes, because no sink worked.",
                count_text(many, checks->unrecorded, "request", "requests"));
        ADVISE_WAIT(judge, 5, "The refusals are then reported for 5 more minutes.");
    }
    if (checks->records_missed > 0) {
        REPORT(judge, PROBLEM_AUDIT_RECORDS_LOST,
               "An audit sink has missed %s in the last 15 minutes.",
               count_text(many, checks->records_missed, "record", "records"));
        ADVISE(judge, REMOVE_CAUSE,
               "Repair the sink, and copy the missing records from the node's other sinks.");
        ADVISE_WAIT(judge, 15, "The problem ends 15 minutes after the last missed record.");
    }
}

/* Returns true if the node's failing requests are explained by a problem reported elsewhere. */
static bool is_failure_explained(const struct judge *judge, const struct overview_node *node) {
    return node->checks.is_stuck || node->checks.is_damaged || node->checks.has_wrong_clock ||
           node->is_sealed || node->is_outdated || node->has_twin || node->is_disk_full ||
           (node->checks.unrecorded > 0 && node->checks.failing_sinks[0] != '\0') ||
           (node->checks.awaited_regions[0] != '\0' && judge_is_recovering(judge->region)) ||
           judge->region->leader == 0;
}

static void judge_node_checks(struct judge *judge, const struct overview_node *node) {
    const struct overview_node_checks *checks = &node->checks;

    /* If the leader reported no health data either, one problem covers the whole region. */
    if (!checks->is_there && judge->region->checks.is_there) {
        const bool is_older = node->version[0] != '\0';
        REPORT(judge, PROBLEM_UNCHECKED,
               is_older ? "The node was only partly checked, because it runs an older release."
                        : "The node is running, but did not report its state.");
        if (is_older) {
            ADVISE(judge, UPGRADE, "Upgrade the node.");
        } else {
            ADVISE(judge, REMOVE_CAUSE,
                   "Check its peer port. If it runs an older release, upgrade it.");
        }
    }
    if (checks->not_ready[0] != '\0' && checks->endpoint.refusal[0] == '\0' &&
        !is_failure_explained(judge, node)) {
        REPORT(judge, PROBLEM_NODE_NOT_READY, "The node is not ready: %s", checks->not_ready);
        ADVISE(judge, WAIT, "If this lasts, read the node's log.");
    }
    if (checks->store_errors > 0) {
        REPORT(judge, PROBLEM_STORE_ERRORS, "The node's store has failed to write to the disk.");
        ADVISE(judge, STOP, "Stop the server.");
        ADVISE(judge, REPAIR_DISK, "Repair the disk.");
        ADVISE(judge, START,
               "Start the server again. If it refuses to start, its message says how to rebuild "
               "the node.");
    }
    if (checks->refused_certificates[0] != '\0') {
        REPORT(judge, PROBLEM_CERTIFICATE_REFUSED,
               "The node has refused a new certificate (%s), and still uses the old one.",
               checks->refused_certificates);
        ADVISE(judge, INSTALL_CERTIFICATE,
               "Correct the files. The log event server.certificate_kept gives the reason.");
    }
    if (checks->is_reload_refused) {
        REPORT(judge, PROBLEM_RELOAD_REFUSED,
               "The node has refused its new configuration, and still uses the old one.");
        LOOK(judge, ON_NODE, "To list the errors", "config check");
        ADVISE(judge, EDIT_SETTINGS, "Correct them.");
        ADVISE(judge, RELOAD, "Reload the server.");
    }
}

static void judge_store(struct judge *judge, const struct overview_node_checks *checks) {
    if (checks->is_damaged) {
        REPORT(judge, PROBLEM_STORE_DAMAGED, "A table of the node's store is damaged.");
        ADVISE(judge, REPAIR_DISK, "Check its disk.");
        if (judge->region->n_nodes > 1) {
            ADVISE(judge, WAIT,
                   "The node rebuilds itself as soon as the other voters are a majority. Start or "
                   "add a node if they are not.");
        } else {
            ADVISE(judge, DECIDE,
                   "Restore the region from a backup or from its failover groups. Only you can "
                   "tell which of them has its secrets. Undamaged secrets can still be read.");
        }
    } else if (checks->has_store_check_failed) {
        REPORT(judge, PROBLEM_UNCHECKED, "The node could not check its store for damage.");
        ADVISE(judge, REMOVE_CAUSE, "Read the event storage.check_failed in the node's log.");
    } else if (checks->is_store_unchecked) {
        REPORT(judge, PROBLEM_STORE_UNCHECKED,
               "The node has not finished the first check of its store since it started.");
        ADVISE(judge, WAIT, "Wait. The check reads 4 MiB a second.");
    }
}

/* The nodes can only compare their clocks. If most clocks are wrong alike, the finding is about a
 * node whose clock is right. */
static void advise_clocks(struct judge *judge) {
    const char *own = judge->region->region;
    const bool has_other_nodes = judge->region->n_nodes > 1;

    ADVISE(judge, SET_CLOCK,
           "Check the time synchronization of its machine. A node refuses signatures that are "
           "more than 15 minutes off.");
    if (has_other_nodes) {
        ADVISE_AT(judge, IN(own), SET_CLOCK, "If its clock is right, check the other nodes of %s.",
                  own);
    }
    if (judge->overview->n_regions > 1) {
        ADVISE_AT(judge, EVERYWHERE_BUT(own), SET_CLOCK, "%s",
                  has_other_nodes ? "If those are right too, check the other regions."
                                  : "If its clock is right, check the other regions.");
    }
}

static void judge_vitals(struct judge *judge, const struct overview_node *node) {
    const struct overview_node_checks *checks = &node->checks;
    const int64_t off_ms = checks->clock_ahead_ms + checks->clock_behind_ms; /* one of them is 0 */

    if (checks->is_stuck) {
        REPORT(judge, PROBLEM_NODE_STUCK, "The node is stuck: %s.", checks->not_ready);
        judge->draft.is_urgent = node->is_voter && judge->working <= judge->voters / 2;
        explain_quorum(judge, node);
        if (node->is_leader) {
            judge_explain_effects(judge);
        }
        ADVISE(judge, REPAIR_DISK, "Check the node's disk. If the disk works, restart the node.");
    } else if (checks->is_disk_slow) {
        REPORT(judge, PROBLEM_DISK_SLOW, "The node's disk takes more than a second for each sync.");
        EXPLAIN(judge, "%s", node->is_leader ? " It is the leader, so all writes are slow." : "");
        ADVISE(judge, REPAIR_DISK, "Find what else uses the disk, or replace the disk.");
    }
    judge_store(judge, checks);
    if (off_ms != 0) {
        REPORT(judge, PROBLEM_CLOCK_OFF,
               "The node's clock is %" PRId64 " minutes %s the other nodes.",
               (off_ms + MINUTE_MS / 2) / MINUTE_MS,
               checks->clock_ahead_ms != 0 ? "ahead of" : "behind");
        EXPLAIN(judge, "%s", checks->has_wrong_clock ? " The node is not ready." : "");
        advise_clocks(judge);
    }
}

/* A rebuild needs a leader, and sets aside a store that a region without a quorum may still need.
 */
static void advise_rebuild(struct judge *judge) {
    if (lacks_quorum(judge)) {
        ADVISE(judge, CURE_OTHERS,
               "The node cannot be rebuilt until its region has a leader again.");
        return;
    }
    judge_ask(judge, CURE_IS_BRIEF, "", "Does the node rebuild itself within a minute?");
    ADVISE(judge, WAIT, "The node rebuilds itself as soon as its region has a leader.");
    OTHERWISE(judge);
    ADVISE(judge, STOP, "If it does not, stop its server.");
    RUN(judge, ON_NODE, "", "node rebuild");
    ADVISE(judge, START, "Start the server again.");
}

static void judge_node(struct judge *judge, const struct overview_node *node) {
    if (!node->answers) {
        if (!node->is_voter || !lacks_quorum(judge)) { /* else judge_leadership reports it */
            REPORT(judge, PROBLEM_NODE_DOWN, "The node does not answer (%s).", node->address);
            explain_quorum(judge, node);
            judge_ask(judge, CURE_WILL_RETURN, "", "Will the node come back?");
            ADVISE(judge, START, "Start its server.");
            OTHERWISE(judge);
            RUN(judge, HERE, "If it is lost for good", "node remove %016" PRIx64, node->id);
        }
        return;
    }
    if (node->has_twin) {
        REPORT(judge, PROBLEM_NODE_DUPLICATE, "Two processes run with this node's identity.");
        explain_quorum(judge, node);
        ADVISE(judge, STOP_DUPLICATE, "Stop one of the two processes.");
    } else if (node->is_outdated && !node->checks.is_damaged) {
        REPORT(judge, PROBLEM_NODE_OUTDATED,
               "The node's disk has lost acknowledged writes, so it neither votes nor serves.");
        explain_quorum(judge, node);
        advise_rebuild(judge);
    }
    if (node->checks.copy_address[0] != '\0') {
        REPORT(judge, PROBLEM_NODE_CLONED,
               "A clone of the node's machine was started at %s, and has stopped its server.",
               node->checks.copy_address);
        ADVISE(judge, STOP_DUPLICATE,
               "Delete the clone's data folder and keys. If it started while this node is down, it "
               "would serve its older state.");
        ADVISE_WAIT(judge, DUPLICATE_NOTICE_MINUTES,
                    "The notice ends 15 minutes after the clone's last start.");
    }
    if (node->is_sealed) {
        REPORT(judge, PROBLEM_NODE_SEALED, "The node is sealed, so it serves no secrets.");
        if (node->is_leader) {
            EXPLAIN(judge, " It is the leader, so the region was only partly checked.");
            judge_explain_effects(judge);
        }
        RUN(judge, ON_NODE, "", "key unseal");
    }
    judge_vitals(judge, node);
    judge_disk(judge, node);
    judge_audit(judge, node);
    judge_certificate(judge, node);
    judge_node_checks(judge, node);
    judge_settings(judge, &node->checks.settings);
    judge_node_endpoint(judge, node);
    /* If the leader fails too, the target is the cause, and judge_backup reports it. */
    if (node->checks.is_backup_target_unusable && judge->region->checks.is_backup_known &&
        !judge->region->backup.is_failing) {
        REPORT(judge, PROBLEM_BACKUP_TARGET_UNUSABLE,
               "The node cannot write to the backup target, so backups would stop if it became "
               "the leader.");
        ADVISE(judge, REMOVE_CAUSE,
               "Give it access. The log event backup.target_unusable gives the reason.");
    }
}

/* --- the nodes of a region together --- */

static void judge_leadership(struct judge *judge) {
    const struct overview_region *region = judge->region;

    judge->voters = judge->working = 0;
    for (size_t i = 0; i < region->n_nodes; i++) {
        const struct overview_node *node = &region->nodes[i];
        judge->voters += node->is_voter;
        judge->working += node->is_voter && node->answers && !node->is_outdated &&
                          !node->has_twin && !node->checks.is_stuck;
    }
    if (region->leader != 0) {
        return;
    }
    REPORT(judge, PROBLEM_NO_LEADER, "The region has no leader, so it accepts no writes.");
    if (!lacks_quorum(judge)) {
        ADVISE_AT(judge, BETWEEN(region->region, region->region), REPAIR_LINK,
                  "If this lasts, check the connections between its nodes.");
    } else {
        EXPLAIN(judge, " It needs %u of its %u voters, and has %u.", judge->voters / 2 + 1,
                judge->voters, judge->working);
        judge_ask(judge, CURE_WILL_RETURN, region->region, "Will the missing voters come back?");
        ADVISE(judge, START, "Start or repair the missing voters.");
        OTHERWISE(judge);
        LOOK(judge, HERE, "If they are lost for good, see", "node recover --help");
        ADVISE(judge, DECIDE,
               "Only you can choose the node that goes on alone, and accept the loss of the writes "
               "that it lacks.");
    }
    for (size_t i = 0; lacks_quorum(judge) && i < region->n_nodes; i++) {
        const struct overview_node *node = &region->nodes[i];
        char name[OVERVIEW_NODE_NAME];
        if (node->is_voter && !node->answers) {
            EXPLAIN(judge, " Node %s does not answer.", overview_node_name(node, name));
        }
    }
    judge_explain_effects(judge);
}

static void judge_group(struct judge *judge) {
    const struct overview_region *region = judge->region;
    uint64_t changes = 0, requests = 0, unserved = 0;
    uint16_t level = UINT16_MAX;

    for (size_t i = 0; i < region->n_nodes; i++) {
        const struct overview_node *node = &region->nodes[i];
        level = node->level_max < level ? node->level_max : level;
        changes = node->checks.leader_changes > changes ? node->checks.leader_changes : changes;
        if (!is_failure_explained(judge, node) && !judge_has_sealed_leader(region)) {
            requests += node->checks.requests;
            unserved += node->checks.unserved;
        }
    }
    if (changes > LEADER_CHANGES) {
        REPORT(judge, PROBLEM_LEADER_FLAPPING,
               "The leader has changed %" PRIu64 " times in the last 15 minutes.", changes);
        ADVISE(judge, REMOVE_CAUSE,
               "Look for a slow disk, an overloaded CPU, or packet loss between the nodes.");
        ADVISE_WAIT(judge, 15, "The problem ends up to 15 minutes after its cause.");
    }
    if (unserved >= UNSERVED_MIN && unserved > requests / UNSERVED_SHARE) {
        REPORT(judge, PROBLEM_REQUESTS_FAILING,
               "%" PRIu64 " of %" PRIu64 " requests failed with a 5xx status in the last minute.",
               unserved, requests);
        ADVISE(judge, CURE_OTHERS, "Repair the other problems first.");
        ADVISE_WAIT(judge, 1,
                    "If this one lasts another minute, search the logs of the region's nodes for "
                    "request.unavailable and request.failed, which give the causes.");
    }
    if (region->n_nodes > 0 && level > region->level) {
        REPORT(judge, PROBLEM_LEVEL_BEHIND,
               "The region runs at level %u, although all of its nodes support level %u.",
               (unsigned)region->level, (unsigned)level);
        RUN(judge, IN(region->region), "To finish the upgrade", "node raise-level");
    }
}

/* The nodes share the authority, so the region gets one notice. */
static void judge_authority(struct judge *judge) {
    for (size_t i = 0; i < judge->region->n_nodes; i++) {
        const int64_t ends_s = judge->region->nodes[i].checks.authority_ends_s;
        const int64_t left_s = ends_s - overview_real_ms(judge->overview) / 1000;
        char many[COUNT_TEXT];

        if (ends_s != 0 && left_s > CERTIFICATE_WARNING_S && left_s < AUTHORITY_WARNING_S) {
            REPORT(judge, PROBLEM_AUTHORITY_ENDING,
                   "The certificate authority ends in %s, and so do all its certificates.",
                   count_text(many, (uint64_t)left_s / DAY_S, "day", "days"));
            if (judge->region->nodes[i].checks.rekey.obstacle[0] == '\0') {
                RUN(judge, HERE, "To replace it", "rekey authority");
            } else {
                ADVISE(judge, INSTALL_CERTIFICATE,
                       "Replace the authority with the tool that manages the certificates.");
            }
            return;
        }
    }
}

/* --- the region --- */

static void advise_rotations(struct judge *judge) {
    LOOK(judge, HERE, "To list the secrets", "rotation status --failing");
    ADVISE(judge, REMOVE_CAUSE, "Remove each cause.");
    RUN(judge, HERE, "Then try again", "rotation run SECRET --retry");
}

static void advise_lockouts(struct judge *judge) {
    LOOK(judge, IN(judge->region->region), "To see the reasons", "resource-policy lockouts");
    ADVISE(
        judge, DECIDE,
        "Only you can tell who should have access. Change each policy, take its change back with "
        "`redoubt backup undo`, or remove it with `redoubt resource-policy remove`.");
}

static void judge_key_policies(struct judge *judge) {
    const struct overview_checks *checks = &judge->region->checks;
    char many[COUNT_TEXT];

    if (checks->keys_locked > 0) {
        REPORT(judge, PROBLEM_KEYS_LOCKED,
               "Key policies prevent everybody from decrypting with %s, and from reading the "
               "secrets that depend on that.",
               count_text(many, checks->keys_locked, "KMS key", "KMS keys"));
        advise_lockouts(judge);
    }
    if (checks->keys_partly_locked > 0) {
        REPORT(judge, PROBLEM_KEYS_PARTLY_LOCKED, "%s a policy that nobody may change.",
               count_text(many, checks->keys_partly_locked, "KMS key has", "KMS keys have"));
        advise_lockouts(judge);
    }
}

static void judge_secrets(struct judge *judge) {
    const struct overview_checks *checks = &judge->region->checks;
    const char *own = judge->region->region;
    char many[COUNT_TEXT];

    if (checks->promoted_elsewhere > 0) {
        REPORT(judge, PROBLEM_PROMOTED_ELSEWHERE,
               "%s promoted in another region and can still be written in %s, so there may be two "
               "writable primaries.",
               count_text(many, checks->promoted_elsewhere, "secret was", "secrets were"), own);
        LOOK(judge, IN(own), "To list the secrets", "region rejoin");
        judge_ask(judge, CURE_IS_WANTED, own, SAYING("Should these secrets stay in %s?", own));
        RUN(judge, HERE, "Only you can tell which of two secrets is right. To keep both",
            "region rejoin --keep NAMES");
        OTHERWISE(judge);
        RUN(judge, HERE, "To keep only the promoted secret", "region rejoin --delete NAMES");
    }
    if (checks->copies_failed > 0) {
        REPORT(judge, PROBLEM_COPIES_FAILED, "%s failed.",
               count_text(many, checks->copies_failed, "copy to another account has",
                          "copies to other accounts have"));
        LOOK(judge, HERE, "To see the reasons", "replication status");
        ADVISE(judge, REMOVE_CAUSE, "Remove each cause, or stop that copy.");
    }
    if (checks->rotations_failing > 0) {
        REPORT(judge, PROBLEM_ROTATIONS_FAILING, "%s failing.",
               count_text(many, checks->rotations_failing, "rotation is", "rotations are"));
        advise_rotations(judge);
    }
    if (judge->region->overdue > 0) {
        REPORT(judge, PROBLEM_ROTATIONS_OVERDUE, "%s overdue.",
               count_text(many, judge->region->overdue, "rotation is", "rotations are"));
        advise_rotations(judge);
    }
    if (checks->locked > 0) {
        REPORT(judge, PROBLEM_SECRETS_LOCKED,
               "Resource policies prevent everybody from reading %s%s%s",
               count_text(many, checks->locked, "secret", "secrets"),
               checks->locked_names[0] != '\0' ? ", such as " : ".", checks->locked_names);
        advise_lockouts(judge);
    }
    if (checks->keys_differ > 0) {
        REPORT(judge, PROBLEM_GROUP_KEYS_DIFFER,
               "%s KMS keys whose state or policy differs between the members, so the answer to a "
               "read depends on the member.",
               count_text(many, checks->keys_differ, "secret of a failover group has",
                          "secrets of failover groups have"));
        ADVISE(judge, DECIDE,
               "Only you can tell who should read them. Give the keys one state and policy. To "
               "have one key instead, run `redoubt failover-group update GROUP --take-keys`, "
               "create a key, and name it in UpdateSecret.");
    }
    if (checks->ungrouped > 0 && !judge_is_gathering(judge->region)) {
        REPORT(judge, PROBLEM_GROUP_SECRETS_OUTSIDE,
               "%s the prefix of a failover group, but not the group's protection.",
               count_text(many, checks->ungrouped, "secret has", "secrets have"));
        RUN(judge, HERE, "If a failover has interrupted the creation or widening of the group",
            "switchover --to %s --group GROUP", own);
        RUN(judge, HERE, "Then name the group's prefix again",
            "failover-group update GROUP --prefix PREFIX");
    }
    if (checks->partly_locked > 0) {
        REPORT(judge, PROBLEM_SECRETS_PARTLY_LOCKED,
               "%s a resource policy that denies some actions to everybody.",
               count_text(many, checks->partly_locked, "secret has", "secrets have"));
        advise_lockouts(judge);
    }
}

/* Reports rotations that a wrong clock has postponed, and versions that an older release has copied
 * to a group's members under the wrong KMS key. */
static void judge_leftovers(struct judge *judge) {
    const struct overview_checks *checks = &judge->region->checks;
    const char *own = judge->region->region;
    char many[COUNT_TEXT];

    if (checks->misdated > 0) {
        REPORT(judge, PROBLEM_CLOCK_OFF, "%s scheduled by a clock that was far ahead of this one.",
               count_text(many, checks->misdated, "rotation was", "rotations were"));
        if (judge->region->level < LEVEL_OF_REDATING) {
            ADVISE(judge, UPGRADE, "Upgrade the region's nodes.");
            RUN(judge, IN(own), "", "node raise-level");
        } else {
            ADVISE(judge, SET_CLOCK, "Check the clocks.");
            ADVISE_WAIT(judge, 10, "The leader repairs the schedules, usually within ten minutes.");
        }
    }
    if (checks->unguarded > 0) {
        REPORT(judge, PROBLEM_GROUP_VERSIONS_UNGUARDED,
               "%s versions under a former KMS key. The other members of the group %s may serve "
               "them to callers whom that key refuses.",
               count_text(many, checks->unguarded, "secret has", "secrets have"),
               checks->unguarded_group);
        LOOK(judge, IN(own), "To see what the repair needs",
             "failover-group update %s --former-keys --dry-run", checks->unguarded_group);
        ADVISE(judge, REMOVE_CAUSE, "Add or map the keys that it names.");
        RUN(judge, HERE, "Then", "failover-group update %s --former-keys", checks->unguarded_group);
    }
}

static void judge_leader_checks(struct judge *judge) {
    const struct overview_checks *checks = &judge->region->checks;

    if (!checks->is_there && judge->region->leader != 0) {
        REPORT(judge, PROBLEM_UNCHECKED,
               "The region was only partly checked: its leader did not answer, or a node runs an "
               "older release.");
        ADVISE(judge, WAIT, "Try again.");
        ADVISE(judge, UPGRADE, "If this lasts, upgrade all of the region's nodes.");
    } else if (checks->is_there && (checks->counted_ms == 0 || !checks->is_overdue_known) &&
               !judge_has_sealed_leader(judge->region)) {
        REPORT(judge, PROBLEM_UNCHECKED,
               "The leader has not finished checking the secrets and their rotations.");
        ADVISE(judge, WAIT, "Try again. If this lasts, read the leader's log.");
    }
}

static void judge_nodes_and_backups(struct judge *judge) {
    const struct overview_region *region = judge->region;

    judge_leadership(judge);
    for (size_t i = 0; i < region->n_nodes; i++) {
        judge->node = region->nodes[i].id;
        judge_node(judge, &region->nodes[i]);
    }
    judge->node = 0;
    judge_group(judge);
    judge_authority(judge);
    if (!region->is_witness) {
        judge_leader_checks(judge);
        judge_backup(judge);
    }
}

static void judge_region(struct judge *judge) {
    if (!judge->region->answers) {
        (judge->region->is_witness ? judge_witness_silence : judge_silence)(judge);
        return;
    }
    judge_nodes_and_backups(judge);
    if (judge->region->is_witness) {
        judge_witness_links(judge);
        return;
    }
    judge_doubts(judge);
    judge_peers(judge);
    judge_failover_groups(judge);
    judge_identities(judge);
    judge_secrets(judge);
    judge_key_policies(judge);
    judge_leftovers(judge);
}

enum errc overview_judge(struct overview *overview) {
    struct judge judge = {.overview = overview};

    overview->n_problems = overview->n_notices = overview->n_losses = overview->n_omitted = 0;
    overview->has_notices = overview->has_losses = true;
    overview->losses = calloc(OVERVIEW_PROBLEMS, sizeof(*overview->losses));
    overview->problems = calloc(OVERVIEW_PROBLEMS, sizeof(*overview->problems));
    overview->notices = calloc(OVERVIEW_PROBLEMS, sizeof(*overview->notices));
    if (overview->problems == NULL || overview->notices == NULL || overview->losses == NULL) {
        return ERR_NO_MEMORY;
    }
    judge_conclude_groups(overview);
    for (size_t i = 0; i < overview->n_regions; i++) {
        judge.region = &overview->regions[i];
        judge_region(&judge);
        judge_losses(&judge);
    }
    /* The links and groups of these regions are covered by the problem that reports the silence. */
    for (size_t i = 0; i < overview->n_relayed; i++) {
        judge.region = &overview->relayed[i];
        judge_nodes_and_backups(&judge);
        judge_secrets(&judge);
        judge_leftovers(&judge);
    }
    judge_endpoint(&judge);
    judge_theft(&judge);
    store_draft(&judge);
    judge_summarize(overview);
    return judge.lacks_memory ? ERR_NO_MEMORY : OK;
}
