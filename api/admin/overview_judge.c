/* Finds the problems of a deployment, each with a fix, for the terminal, the console and programs.
 */
#include "api/admin/overview_wire.h"
#include "base/check.h"
#include "base/print.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    SOON_S = 14 * 24 * 60 * 60, /* a certificate is to be replaced by then */
    SLOW_MS = 60 * 1000,        /* of replication, while nothing says why */
    BACKUP_LATE_MS = 5 * 60 * 1000,
    LITTLE = 10, /* a disk with less than a tenth is filling up */
};

struct judge {
    struct overview *overview;
    const struct overview_region *region;
};

static void add(struct judge *judge, bool is_urgent, uint64_t node, const char *fix,
                const char *fmt, ...) PRINTF_LIKE(5, 6);

static void add(struct judge *judge, bool is_urgent, uint64_t node, const char *fix,
                const char *fmt, ...) {
    struct overview *overview = judge->overview;
    struct overview_problem problem = {.is_urgent = is_urgent, .node = node};
    size_t at = overview->n_problems;
    va_list args;

    if (overview->n_problems == OVERVIEW_PROBLEMS) {
        return; /* nobody reads on */
    }
    (void)snprintf(problem.region, sizeof(problem.region), "%s", judge->region->region);
    (void)snprintf(problem.fix, sizeof(problem.fix), "%s", fix);
    va_start(args, fmt);
    (void)vsnprintf(problem.what, sizeof(problem.what), fmt, args);
    va_end(args);
    while (is_urgent && at > 0 && !overview->problems[at - 1].is_urgent) {
        overview->problems[at] = overview->problems[at - 1];
        at--;
    }
    overview->problems[at] = problem;
    overview->n_problems++;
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
    add(judge, left_s <= 0, node->id, fix,
        left_s <= 0 ? "its certificate (%s) has expired"
                    : "its certificate (%s) expires in %" PRId64 " days",
        node->certificate, left_s / (24 * 60 * 60));
}

static void judge_node(struct judge *judge, const struct overview_node *node) {
    char fix[OVERVIEW_SENTENCE];

    if (!node->answers) {
        (void)snprintf(fix, sizeof(fix),
                       "start its server. If the node is lost: redoubt node remove %016" PRIx64,
                       node->id);
        add(judge, false, node->id, fix, "no answer (%s)", node->address);
        return;
    }
    if (node->has_twin) {
        add(judge, true, node->id, "stop one of them", "two processes run as this node");
    } else if (node->is_outdated) {
        add(judge, true, node->id, "redoubt node rebuild --config FILE, on that node",
            "its disk lost acknowledged writes, so it neither votes nor serves");
    }
    if (node->is_sealed) {
        add(judge, true, node->id, "redoubt key unseal --config FILE, on that node",
            "it is sealed, and serves no secrets");
    }
    if (node->is_disk_full) {
        add(judge, true, node->id, "free space on its data disk",
            "its disk is full, so it takes no writes");
    } else if (node->disk_free != UINT64_MAX && node->disk_free < node->disk_size / LITTLE) {
        add(judge, false, node->id, "free space on its data disk",
            "%" PRIu64 " %% of its disk is free", node->disk_free * 100 / node->disk_size);
    }
    judge_certificate(judge, node);
}

/* --- the region --- */

static void judge_levels(struct judge *judge) {
    const struct overview_region *region = judge->region;
    uint16_t all = UINT16_MAX;

    for (size_t i = 0; i < region->n_nodes; i++) {
        all = region->nodes[i].level_max < all ? region->nodes[i].level_max : all;
    }
    if (region->n_nodes > 0 && all > region->level) {
        add(judge, false, 0, "redoubt node raise-level",
            "it uses level %u, and all of its nodes support level %u", (unsigned)region->level,
            (unsigned)all);
    }
}

static void judge_backup(struct judge *judge) {
    const struct backup_brief *backup = &judge->region->backup;

    if (backup->is_there &&
        (backup->is_failing || (backup->lag_ms != UINT64_MAX && backup->lag_ms > BACKUP_LATE_MS))) {
        add(judge, true, 0, "redoubt backup status shows the reason",
            "its backups fail, so new writes are on its own disks alone");
    }
}

static void judge_link(struct judge *judge, const struct replication_region *to) {
    char fix[OVERVIEW_SENTENCE], many[COUNT_TEXT];

    if (!to->is_peer) {
        if (to->waiting + to->failed > 0) {
            add(judge, false, 0, "redoubt replication status lists them",
                "%s for %s, which is not a peer",
                count_text(many, to->waiting + to->failed, "secret is", "secrets are"), to->region);
        }
        return;
    }
    if (to->is_paused) {
        (void)snprintf(fix, sizeof(fix), "redoubt region resume %s", to->region);
        add(judge, false, 0, fix, "replication to %s is paused", to->region);
    } else if (to->outage[0] != '\0') {
        add(judge, true, 0, "repair the connection. Changes that wait are sent then",
            "%s is %s from here%s%s: %.300s", to->region, to->outage, to->waiting > 0 ? ", " : "",
            to->waiting > 0 ? count_text(many, to->waiting, "change waits", "changes wait") : "",
            to->error);
    } else if (to->lag_ms > SLOW_MS) {
        add(judge, false, 0, "redoubt replication status --region NAME lists the secrets",
            "%s is %" PRId64 " s behind", to->region, to->lag_ms / 1000);
    }
    if (to->failed > 0) {
        add(judge, false, 0, "redoubt replication status shows the reasons", "%s in %s",
            count_text(many, to->failed, "replica has failed", "replicas have failed"), to->region);
    }
}

/* A promotion is advised only if no other region reaches the silent one. */
static void judge_silence(struct judge *judge) {
    const struct overview *overview = judge->overview;
    const struct overview_region *region = judge->region;
    char fix[OVERVIEW_SENTENCE];
    size_t n_answering = 0;

    if (region->reached_by[0] != '\0') {
        (void)snprintf(fix, sizeof(fix),
                       "check the connection between %s and %s. Do not promote its replicas",
                       overview->region, region->region);
        add(judge, true, 0, fix, "no answer, but it is not lost: %s reaches it (%s)",
            region->reached_by, region->why);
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
    add(judge, true, 0, fix, "no answer: %s", region->why);
}

static void judge_region(struct judge *judge) {
    const struct overview_region *region = judge->region;
    char many[COUNT_TEXT];

    if (!region->answers) {
        judge_silence(judge);
        return;
    }
    if (region->leader == 0) {
        add(judge, true, 0, "start more of its nodes: more than half must run",
            "it has no leader, so it takes no writes");
    }
    for (size_t i = 0; i < region->n_nodes; i++) {
        judge_node(judge, &region->nodes[i]);
    }
    judge_levels(judge);
    judge_backup(judge);
    for (size_t i = 0; i < region->n_others; i++) {
        judge_link(judge, &region->others[i]);
    }
    if (region->overdue > 0) {
        add(judge, false, 0, "redoubt rotation status --failing lists them", "%s",
            count_text(many, region->overdue, "rotation is overdue", "rotations are overdue"));
    }
}

enum errc overview_judge(struct overview *overview) {
    struct judge judge = {.overview = overview};

    overview->n_problems = 0;
    overview->problems = calloc(OVERVIEW_PROBLEMS, sizeof(*overview->problems));
    if (overview->problems == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < overview->n_regions; i++) {
        judge.region = &overview->regions[i];
        judge_region(&judge);
    }
    return OK;
}
