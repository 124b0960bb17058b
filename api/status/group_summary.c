#include "api/status/group_summary.h"

#include <string.h>

#define SELF struct group_member_summary
static const struct json_member member_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"witness", MEMBER_FLAG, AT(is_witness)},
    {"in_sync", MEMBER_BOOL, AT(is_in_sync)},
    {"joining", MEMBER_BOOL, AT(is_joining)},
    {"silent", MEMBER_BOOL, AT(is_silent)},
    {"refusal", MEMBER_TEXT, AT(refusal)},
    {"failed", MEMBER_COUNT, AT(failed)},
    {"lag_ms", MEMBER_COUNT, AT(lag_ms)},
    {"recovering", MEMBER_BOOL, AT(is_recovering)},
    {"awaits_answers", MEMBER_FLAG, AT(awaits_answers)},
};
static const struct json_struct member_json = JSON_STRUCT(member_members);
#undef SELF

#define SELF struct group_summary
static const struct json_member report_members[] = {
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"id", MEMBER_ID, AT(id)},
    {"role", MEMBER_TEXT, NEEDED(role)},
    {"primary", MEMBER_TEXT, AT(primary)},
    {"epoch", MEMBER_POSITIVE, AT(epoch)},
    {"epoch_began_ms", MEMBER_POSITIVE, AT(began_ms)},
    {"writable", MEMBER_BOOL, AT(is_writable)},
    {"switching_to", MEMBER_TEXT, AT(switching_to)},
    {"conflicts", MEMBER_COUNT, AT(conflicts)},
    {"acks", MEMBER_TEXT, AT(acks)},
    {"automatic", MEMBER_BOOL, AT(is_automatic)},
    {"from_protect", MEMBER_FLAG, AT(is_from_protect)},
    {"gathers", MEMBER_FLAG, AT(gathers)},
    {"whole_account", MEMBER_FLAG, AT(has_whole_account)},
    {"distrusts_restarts", MEMBER_FLAG, AT(distrusts_restarts)},
    {"voters", MEMBER_POSITIVE, AT(voters)},
    {"joining", MEMBER_FLAG, AT(is_joining)},
    {"recovering", MEMBER_FLAG, AT(is_recovering)},
    {"failed", MEMBER_POSITIVE, AT(failed)},
    {"has_majority", MEMBER_BOOL, AT(has_majority)},
    {"spare_members", MEMBER_COUNT, AT(spare)},
    {"can_fail_over", MEMBER_BOOL, AT(can_fail_over)},
    {"takeover_cause", MEMBER_TEXT, AT(cause)},
    {"former_primary", MEMBER_TEXT, AT(deposed)},
    {"members", MEMBER_LIST, AT(members), COUNT(n_members), .of = &member_json},
};
const struct json_struct group_summary_json = JSON_STRUCT(report_members);
#undef SELF

bool group_summary_is(const struct group_summary *report, const char *role) {
    return strcmp(report->role, role) == 0;
}

bool group_summary_is_member(const struct group_summary *report) {
    return !group_summary_is(report, GROUP_IS_LEAVING) && !group_summary_is(report, GROUP_IS_LEFT);
}

bool group_summary_needs_majority(const struct group_summary *report) {
    return strcmp(report->acks, "majority") == 0;
}

bool group_summary_lists(const struct group_summary *report, const char *region) {
    for (size_t i = 0; i < report->n_members; i++) {
        if (strcmp(report->members[i].region, region) == 0) {
            return true;
        }
    }
    return false;
}

void group_member_add_vote(const struct group_member_summary *member, struct group_votes *votes) {
    if (!member->is_joining && !member->is_silent && member->refusal[0] == '\0') {
        group_votes_add(votes, (struct group_voter){.awaits_answers = member->awaits_answers,
                                                    .is_recovering = member->is_recovering,
                                                    .has_failures = member->failed > 0});
    }
}

void group_summary_conclude(struct group_summary *report, const struct group_votes *votes,
                            bool has_primary) {
    report->has_majority = group_votes_suffice(votes, has_primary);
    report->spare = group_votes_spare(votes);
    report->can_fail_over = report->is_automatic && group_votes_allow_failover(votes, has_primary);
}
