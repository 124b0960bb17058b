/* Says what the loss of each region would cost now. If there is no finding, `redoubt status` says
 * that the loss would cost nothing. Whatever could not be checked must therefore be a finding. */
#include "api/status/overview_judge.h"
#include "base/print.h"

#include <string.h>

static size_t count_sites(const struct overview *overview) {
    size_t n = 0;

    for (size_t i = 0; i < overview->n_regions; i++) {
        n += overview->regions[i].is_witness ? 0 : 1;
    }
    return n;
}

static void advise_protection(struct judge *judge) {
    if (count_sites(judge->overview) < 2) {
        judge_advise_invitation(judge, "Provide a machine for a second region.", NULL);
    }
    RUN(judge, IN(judge->region->region), "", "protect");
}

static bool has_working_backups(const struct overview_region *region) {
    const struct backup_brief *backup = &region->backup;

    return region->checks.has_backup_target && region->checks.is_backup_known &&
           backup->newest_ms != 0 && (!backup->is_failing || backup->lacks_only_recovery_key) &&
           !backup->is_unrepaired;
}

static void judge_data(struct judge *judge) {
    const struct region_risks *risks = &judge->region->checks.risks;
    const char *fate =
        has_working_backups(judge->region) ? "would be left only in the backups" : "would be lost";
    char many[COUNT_TEXT];

    if (risks->secrets > 0) {
        REPORT(judge, PROBLEM_LOSS_OF_SECRETS, "%s %s.",
               count_text(many, risks->secrets, "secret", "secrets"), fate);
        advise_protection(judge);
    }
    if (risks->keys > 0) {
        REPORT(judge, PROBLEM_LOSS_OF_KEYS, "%s %s, and clients could not decrypt with %s.",
               count_text(many, risks->keys, "KMS key", "KMS keys"), fate,
               risks->keys == 1 ? "it" : "them");
        advise_protection(judge);
    }
    if (risks->replicated > 0) {
        REPORT(judge, PROBLEM_LOSS_OF_PRIMARIES,
               "%s would be left only as replicas, which have other ARNs and need a promotion.",
               count_text(many, risks->replicated, "secret", "secrets"));
        advise_protection(judge);
    }
}

static bool has_complete_member(const struct group_summary *group) {
    for (size_t i = 0; i < group->n_members; i++) {
        const struct group_member_summary *member = &group->members[i];

        if (!member->is_witness && !member->is_joining && !member->is_silent &&
            member->refusal[0] == '\0' && member->failed == 0) {
            return true;
        }
    }
    return false;
}

/* Advises how to make the group survive the loss of a site. If it has automatic failover already,
 * it is at risk only because one of its members does not work. */
static void advise_group(struct judge *judge, const struct group_summary *group) {
    if (group->is_automatic) {
        LOOK(judge, IN(group->primary), "To see which member is missing", "failover-group show %s",
             group->name);
        ADVISE(judge, CURE_OTHERS, "The problems say how to bring it back.");
        return;
    }
    if (judge->overview->n_regions < 3) {
        judge_advise_invitation(judge, "Provide a machine for a third region or a witness.", NULL);
    }
    RUN(judge, IN(group->primary), "For an automatic failover", "protect");
}

static void judge_group(struct judge *judge, const struct group_summary *group) {
    const bool is_primary = strcmp(group->primary, judge->region->region) == 0;
    const bool needs_majority = group_summary_needs_majority(group);

    if (is_primary && !has_complete_member(group)) {
        REPORT(judge, PROBLEM_LOSS_OF_GROUP,
               "No other region is known to have all secrets of the failover group %s.",
               group->name);
        LOOK(judge, HERE, "To see what is missing", "failover-group show %s", group->name);
        ADVISE(judge, CURE_OTHERS, "The problems say how to repair that.");
    } else if (is_primary ? !group->can_fail_over : needs_majority && group->spare == 0) {
        REPORT(judge, PROBLEM_LOSS_OF_WRITES,
               "The failover group %s would take no writes until somebody intervenes%s.",
               group->name, needs_majority ? "" : ", and could lose the latest ones");
        advise_group(judge, group);
    }
}

static bool has_automatic_group(const struct overview_region *region) {
    for (size_t i = 0; i < region->n_groups; i++) {
        if (region->groups[i].is_automatic) {
            return true;
        }
    }
    return false;
}

static void judge_home(struct judge *judge) {
    const struct overview_checks *checks = &judge->region->checks;
    const struct group_summary *group = judge_find_identities(judge->overview);

    if (count_sites(judge->overview) > 1 &&
        (group != NULL ? strcmp(group->primary, judge->region->region) == 0 && !group->can_fail_over
                       : !checks->copies_identities)) {
        REPORT(judge, PROBLEM_LOSS_OF_HOME,
               "Users, keys and policies could not be changed until somebody moves their home.");
        if (group != NULL && has_automatic_group(judge->region)) {
            judge_advise_automatic_identities(judge, group);
        } else if (group != NULL) {
            advise_group(judge, group);
        } else {
            advise_protection(judge);
        }
    }
}

static void judge_backups(struct judge *judge) {
    if (!judge->region->checks.has_backup_target) {
        REPORT(judge, PROBLEM_LOSS_WITHOUT_BACKUP, "There would be no backup to restore.");
        RUN(judge, HERE, "Name a place outside the site", "config set backup.target=PLACE");
    } else if (!has_working_backups(judge->region)) {
        REPORT(judge, PROBLEM_LOSS_WITHOUT_BACKUP, "No backup is known to have the latest writes.");
        LOOK(judge, HERE, "To see why", "backup status");
        ADVISE(judge, CURE_OTHERS, "The problems say how to repair that.");
    }
}

static void judge_audit_copies(struct judge *judge) {
    bool lacks_copy = false, is_failing = false, is_unknown = false;

    for (size_t i = 0; i < judge->region->n_nodes; i++) {
        const struct overview_node_checks *checks = &judge->region->nodes[i].checks;

        is_unknown |= !checks->settings.is_there;
        lacks_copy |= checks->settings.is_there && !checks->settings.has_audit_copy;
        is_failing |=
            checks->failing_sinks[0] != '\0' && strcmp(checks->failing_sinks, "file") != 0;
    }
    if (lacks_copy) {
        REPORT(judge, PROBLEM_LOSS_OF_AUDIT, "The audit trail would be lost.");
        RUN(judge, HERE, "Send it to another site", "config set audit.syslog=tcp:HOST:514");
    } else if (is_failing || is_unknown) {
        REPORT(judge, PROBLEM_LOSS_OF_AUDIT, "A part of the audit trail could be lost, because %s.",
               is_failing ? "a sink fails" : "a node has not reported its sinks");
        ADVISE(judge, CURE_OTHERS, "The problems say how to repair that.");
    }
}

void judge_losses(struct judge *judge) {
    const struct overview_region *region = judge->region;
    const bool is_counted = region->checks.counted_ms != 0 && region->checks.risks.is_there;

    if (!region->answers || (!region->is_witness && !is_counted)) {
        REPORT(judge, PROBLEM_LOSS_UNKNOWN, "The cost is unknown, because the region %s.",
               region->answers ? "was not checked completely" : "does not answer");
        ADVISE(judge, CURE_OTHERS, "The problems say why.");
        return;
    }
    if (!region->is_witness) {
        judge_data(judge);
    }
    for (size_t i = 0; i < region->n_groups; i++) {
        const struct group_summary *source =
            overview_group_source(judge->overview, &region->groups[i]);

        if (source != NULL && group_summary_is_member(&region->groups[i])) {
            judge_group(judge, source);
        }
    }
    if (!region->is_witness) {
        judge_home(judge);
        judge_backups(judge);
        judge_audit_copies(judge);
    }
}
