#include "api/status/group_summary.h"

#include <string.h>

#define SELF struct group_member_summary
static const struct json_member member_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},  {"in_sync", MEMBER_BOOL, AT(is_in_sync)},
    {"joining", MEMBER_BOOL, AT(is_joining)}, {"silent", MEMBER_BOOL, AT(is_silent)},
    {"refusal", MEMBER_TEXT, AT(refusal)},    {"failed", MEMBER_COUNT, AT(failed)},
    {"lag_ms", MEMBER_COUNT, AT(lag_ms)},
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
