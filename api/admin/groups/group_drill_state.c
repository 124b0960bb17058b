/* The drill's checks of a member's replication, recovery, service, level and identities. */
#include "api/admin/groups/group_drill.h"
#include "api/status/failover_callers.h"
#include "base/metrics.h"
#include "base/shell.h"
#include "replication/directory_page.h"
#include "storage/groups/group_quorum.h"

#include <inttypes.h>

enum {
    /* Under load a member always lacks the latest writes. It is in time if it gets the changes that
     * the primary had at the survey within this wait. */
    CATCH_UP_MS = LIMIT_GROUP_HEARTBEAT_MS,
    IDENTITIES_AGE_MAX_MS = 10 * LIMIT_DIRECTORY_ASK_MS,
};

struct drill_lag {
    const struct member_state *primary; /* NULL unless the primary answers and takes writes */
    uint64_t began_ms;
    task_fn *then;
};

static void check_level(struct task *task) {
    const struct drill *drill = task->work;
    const struct member_state *primary = drill->lag->primary;
    const unsigned level = task_status(task)->level;
    unsigned needed =
        drill->survey.newest->config->acks_majority ? LEVEL_OF_MAJORITIES : LEVEL_OF_GROUPS;

    needed = primary != NULL && primary->level > needed ? primary->level : needed;
    if (level < needed) {
        DRILL_ADD(task, "level", DRILL_FAILED,
                  "The region is at level %u, and the group and its primary need level %u. Upgrade "
                  "its nodes, then run `redoubt node raise-level` in that region.",
                  level, needed);
    } else {
        DRILL_ADD(task, "level", DRILL_OK, "The region is at level %u.", level);
    }
}

static void check_recovery(struct task *task, const Redoubt__Group *group,
                           const Redoubt__GroupLog *log) {
    if (group->config->acks_majority ? group_is_recovering(group, log) : !group->is_confirmed) {
        DRILL_ADD(task, "recovery", DRILL_FAILED,
                  "The region is recovering from a restart or a restore. That ends when all other "
                  "members have answered it, and it has stored every secret.");
    } else {
        DRILL_ADD(task, "recovery", DRILL_OK, "The region is not recovering from a restart.");
    }
}

/* A region in either state keeps its copy, but the failure detector never lets it take over. */
static void check_service(struct task *task) {
    const struct trail *trail = task->service->trail;

    if (task_status(task)->is_disk_full) {
        DRILL_ADD(task, "service", DRILL_FAILED,
                  "The leader's disk is full, so the region takes no writes. Free some space.");
    } else if (trail != NULL && !trail_is_working(trail)) {
        DRILL_ADD(task, "service", DRILL_FAILED,
                  "The leader cannot write its audit trail, so the region refuses every request. "
                  "Repair the audit file or the collector.");
    } else {
        DRILL_ADD(task, "service", DRILL_OK,
                  "The leader has free disk space, and its audit trail has not failed.");
    }
}

static enum errc check_identities(struct task *task) {
    const char *region = task->service->region;
    const int64_t age_ms = metric_now(METRIC_DIRECTORY_AGE, -1);
    Redoubt__Directory *head = NULL;
    Redoubt__DirectoryPlace reached;
    const enum errc code = directory_head(task->view, region, &head);

    if (code != OK) {
        return code;
    }
    if (directory_awaits_setting(head, region, task->service->identity_home) ||
        !directory_reached(head, region, &reached)) {
        DRILL_ADD(task, "identities", DRILL_FAILED,
                  "The region has no complete copy of the identities. Its log says why, under "
                  "directory.copy.");
    } else if (strcmp(head->home, region) == 0) {
        DRILL_ADD(task, "identities", DRILL_OK, "The region is the home of the identities.");
    } else if (age_ms < 0 || age_ms > IDENTITIES_AGE_MAX_MS) {
        DRILL_ADD(task, "identities", DRILL_UNKNOWN,
                  "The region has a copy of the identities, but has not compared it with the home "
                  "%s in the last %d s. The copy may lack changes.",
                  head->home, IDENTITIES_AGE_MAX_MS / 1000);
    } else {
        DRILL_ADD(task, "identities", DRILL_OK,
                  "The region has a current copy of the identities of %s.", head->home);
    }
    redoubt__directory__free_unpacked(head, NULL);
    return OK;
}

/* Returns what keeps the region from taking over whatever its lag is, or NULL. */
static const char *find_obstacle(struct task *task, const Redoubt__Group *group,
                                 const Redoubt__GroupLog *log) {
    const struct drill *drill = task->work;
    const char *region = task->service->region;
    const Redoubt__GroupConfig *config = drill->survey.newest->config;
    const Redoubt__GroupMember *member = group_find_member(config, region);

    if (group->is_leaving || member == NULL) {
        return "The region is leaving the group.";
    }
    if (log->failed > 0) {
        return arena_printf(task->arena,
                            "The region cannot store %" PRIu64 " of the secrets, for example "
                            "because a KMS key is missing. To see them: redoubt failover-group "
                            "show %s",
                            log->failed, SHELL(config->name));
    }
    return member->is_joining || !group->has_copy ? "The region has not finished its first copy."
                                                  : NULL;
}

static bool has_caught_up(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                          const struct member_state *primary) {
    return group_epochs_share_reign(group->epoch, primary->group->epoch) && !group->has_rewind_to &&
           !log->has_scan && log->pending == 0 && log->complete >= primary->own->cursor;
}

static void check_primary(struct task *task, const Redoubt__Group *group,
                          const Redoubt__GroupLog *log) {
    if (group->handover != NULL || group->is_settling || log->has_scan) {
        DRILL_ADD(
            task, "replication", DRILL_UNKNOWN,
            "The region is the primary, but is still adopting secrets, taking over or handing "
            "over. Run the drill again when it has finished.");
    } else {
        DRILL_ADD(task, "replication", DRILL_OK, "The region is the primary.");
    }
}

static void check_lag(struct task *task, const Redoubt__Group *group, const Redoubt__GroupLog *log,
                      uint64_t waited_ms) {
    const struct member_state *primary = ((const struct drill *)task->work)->lag->primary;
    const Redoubt__GroupPeer *seen = group_peer(primary->log, task->service->region);

    if (!has_caught_up(group, log, primary)) {
        const uint64_t head = primary->own->cursor;

        DRILL_ADD(task, "replication", DRILL_FAILED,
                  "The region has not caught up with %s in %d s. Missing changes: up to %" PRIu64
                  ". Pending secrets: %" PRIu64 ".",
                  primary->region, CATCH_UP_MS / 1000,
                  head > log->complete ? head - log->complete : 0, log->pending);
    } else if (seen == NULL ||
               group_has_waited(seen->heard_ms, primary->now_ms, LIMIT_GROUP_SILENCE_MS)) {
        DRILL_ADD(task, "replication", DRILL_FAILED,
                  "The region has all changes, but %s does not reach it, so it will miss the next "
                  "ones. Check the link, and whether replication is paused.",
                  primary->region);
    } else {
        DRILL_ADD(task, "replication", DRILL_OK,
                  "The region had all changes of %s after %.1f s, and no secret is pending.",
                  primary->region, (double)waited_ms / 1000);
    }
}

static enum errc check_access(struct task *task, const Redoubt__Group *group) {
    struct failover_callers affected;
    const enum errc code =
        failover_callers_find(task->view, task->service->region, group->config, &affected);

    if (code == OK && affected.n > 0) {
        DRILL_ADD(task, "access", DRILL_FAILED,
                  "A failover would change what some callers may do, because their policies name "
                  "regions: %s (%" PRIu64 " in all). `redoubt status` says how to prevent that.",
                  affected.names, affected.n);
    }
    return code;
}

static enum errc poll_state(struct task *task) {
    const struct drill *drill = task->work;
    const struct member_state *primary = drill->lag->primary;
    const uint64_t waited_ms = world_mono_ms(task->service->world) - drill->lag->began_ms;
    const bool leads = primary != NULL && strcmp(primary->region, task->service->region) == 0;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    enum errc code = view_groups(task->view, &groups);
    const Redoubt__Group *group = groups_find_id(groups, drill->survey.newest->id);

    code = code == OK && group != NULL ? view_group_log(task->view, group->id, &log) : code;
    if (code != OK || log == NULL) {
        return code != OK ? code
                          : err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                                    "%s has just left the group.", task->service->region);
    }
    const char *obstacle = find_obstacle(task, group, log);

    if (obstacle != NULL) {
        DRILL_ADD(task, "replication", DRILL_FAILED, "%s", obstacle);
    } else if (primary == NULL) {
        DRILL_ADD(task, "replication", DRILL_UNKNOWN,
                  "The region reaches no primary, so its lag is not known. Pending secrets: "
                  "%" PRIu64 ".",
                  log->pending);
    } else if (leads) {
        check_primary(task, group, log);
    } else if (!has_caught_up(group, log, primary) && waited_ms < CATCH_UP_MS) {
        return task_pause(task, GROUP_POLL_MS, poll_state);
    } else {
        check_lag(task, group, log, waited_ms);
    }
    check_recovery(task, group, log);
    check_service(task);
    check_level(task);
    code = check_identities(task);
    code = code == OK && !leads ? check_access(task, group) : code;
    return code == OK ? drill->lag->then(task) : code;
}

enum errc drill_check_state(struct task *task, task_fn *then) {
    struct drill *drill = task->work;
    const struct group_survey *survey = &drill->survey;
    const char *primary = survey->newest->epoch->region;

    drill->lag = arena_alloc(task->arena, sizeof(*drill->lag));
    if (drill->lag == NULL) {
        return ERR_NO_MEMORY;
    }
    *drill->lag = (struct drill_lag){.primary = group_survey_is_led_by(survey, primary)
                                                    ? group_survey_state(survey, primary)
                                                    : NULL,
                                     .began_ms = world_mono_ms(task->service->world),
                                     .then = then};
    return poll_state(task);
}
