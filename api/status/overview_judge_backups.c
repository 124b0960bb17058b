/* Evaluates a region's backups. */
#include "api/status/overview_judge.h"

/* The thresholds follow packaging/monitoring/alerts.yml. */
enum {
    BACKUP_LATE_MS = 5 * MINUTE_MS,
    FIRST_VERIFICATION_MS = 60 * MINUTE_MS, /* time allowed for the first test restore */
};

/* Reports an overdue backup or test restore. If `is_failing` is set, the caller has just reported
 * that backups are failing, and the findings are appended to that problem. */
static void judge_backup_ages(struct judge *judge, bool is_failing) {
    const struct backup_brief *backup = &judge->region->backup;
    const struct overview_checks *checks = &judge->region->checks;
    const int64_t now_ms = judge->overview->now_ms;
    const bool is_unverified = backup->proven_ms != 0
                                   ? (now_ms - backup->proven_ms) / 2 > checks->verify_interval_ms
                                   : checks->first_backup_ms != 0 &&
                                         now_ms - checks->first_backup_ms > FIRST_VERIFICATION_MS;

    if (backup->newest_ms == 0 || (now_ms - backup->newest_ms) / 2 > checks->backup_interval_ms) {
        if (is_failing) {
            EXPLAIN(judge, " The next backup is overdue.");
        } else {
            REPORT(judge, PROBLEM_BACKUP_OVERDUE,
                   "No backup was taken within twice the backup interval.");
            RUN(judge, HERE, "Unless `redoubt backup status` shows a running backup, start one",
                "backup create");
        }
    }
    if (checks->verify_interval_ms > 0 && is_unverified) {
        if (is_failing) {
            EXPLAIN(judge, " The next test restore is overdue.");
        } else {
            REPORT(judge, PROBLEM_BACKUP_UNPROVEN,
                   "No test restore has succeeded within twice the verify interval.");
            RUN(judge, HERE, "`redoubt backup status` shows why. To test now", "backup verify");
        }
    }
}

static void judge_backup_objects(struct judge *judge) {
    const struct backup_brief *backup = &judge->region->backup;

    if (backup->is_unrepaired) {
        REPORT(judge, PROBLEM_BACKUP_DAMAGED,
               "The newest backup needs an object that is missing or damaged.");
        ADVISE(judge, WAIT, "The server repairs this itself.");
        LOOK(judge, HERE, "To follow progress", "backup status");
    } else if (backup->is_damaged) {
        REPORT(judge, PROBLEM_BACKUP_DAMAGED,
               "Missing or damaged objects were found in the backup target in the last hour. The "
               "newest backup is intact.");
        ADVISE(judge, REMOVE_CAUSE, "Find the cause.");
        ADVISE_WAIT(judge, 60, "The problem ends an hour after the last damage.");
        LOOK(judge, HERE, "To see what can be restored", "backup list");
    } else if (backup->faults > 0) {
        REPORT(judge, PROBLEM_BACKUP_GAPS, "Objects of older backups are missing or damaged.");
        LOOK(judge, HERE, "To see what can be restored", "backup list");
        ADVISE(judge, DECIDE,
               "Only you can put the objects back from a copy. Otherwise the notice ends when "
               "those backups expire.");
    }
    if (backup->locked > 0) {
        REPORT(judge, PROBLEM_BACKUP_LOCKED,
               "The server cannot check older backups, because they need a former root key.");
        LOOK(judge, HERE, "To check them", "backup verify --recovery-key FILE");
        ADVISE(judge, WAIT, "The notice ends when those backups expire.");
    }
}

void judge_backup(struct judge *judge) {
    const struct backup_brief *backup = &judge->region->backup;
    const struct overview_checks *checks = &judge->region->checks;
    const bool is_late = backup->lag_ms != UINT64_MAX && backup->lag_ms > BACKUP_LATE_MS;
    const bool is_failing = backup->is_there && (backup->is_failing || is_late);
    const bool is_unknown =
        checks->has_backup_target && (!checks->is_backup_known || backup->lag_ms == UINT64_MAX);

    if (is_failing && backup->lacks_only_recovery_key && !is_late) {
        REPORT(judge, PROBLEM_BACKUP_FAILING,
               "The backups go on, but the recovery key cannot open them. Only the region's root "
               "key can.");
        LOOK(judge, HERE, "To see the reason", "backup status");
        ADVISE(judge, REMOVE_CAUSE,
               "Copy the file that [backup] recovery_key names to each node of the region.");
    } else if (is_failing) {
        REPORT(judge, PROBLEM_BACKUP_FAILING,
               "Backups are failing, so recent writes may be missing from the backup target.");
        LOOK(judge, HERE, "To see the reason", "backup status");
        ADVISE(judge, REMOVE_CAUSE, "Repair the target. The region then catches up by itself.");
    } else if ((is_unknown || backup->is_unchecked) && !judge_has_sealed_leader(judge->region)) {
        REPORT(judge, PROBLEM_UNCHECKED,
               is_unknown ? "Backups were not checked, because the target has not answered yet."
                          : "Backups were only partly checked, because the leader is still reading "
                            "the target.");
        ADVISE(judge, WAIT, "Try again.");
        LOOK(judge, HERE, "To see the details", "backup status");
    }
    if (checks->is_backup_known) {
        judge_backup_ages(judge, is_failing);
    }
    judge_backup_objects(judge);
    if (checks->is_there && !checks->has_backup_target) {
        REPORT(judge, PROBLEM_NO_BACKUPS, "The region has no backups.");
        RUN(judge, HERE, "To begin them", "config set backup.target=PLACE");
    }
}
