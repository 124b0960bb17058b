#include "api/status/replication_report.h"

static const char *status_word(unsigned value) {
    return value <= LINK_FAILED ? link_status_name((enum link_status)value) : NULL;
}

#define SELF struct replication_region
static const struct json_member region_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"peer", MEMBER_BOOL, AT(is_peer)},
    {"removed", MEMBER_FLAG, AT(is_removed)},
    {"paused", MEMBER_BOOL, AT(is_paused)},
    {"waiting", MEMBER_COUNT, AT(waiting)},
    {"failed", MEMBER_COUNT, AT(failed)},
    {"lost_changes", MEMBER_POSITIVE, AT(lost_changes)},
    {"unconfirmed", MEMBER_FLAG, AT(is_unconfirmed)},
    {"lag_ms", MEMBER_KNOWN, AT(lag_ms)},
    {"outage", MEMBER_TEXT, AT(outage)},
    {"outage_ms", MEMBER_KNOWN, AT(outage_ms)},
    {"retry_ms", MEMBER_KNOWN, AT(retry_ms)},
    {"error", MEMBER_TEXT, AT(error)},
    {"error_ms", MEMBER_KNOWN, AT(error_ms)},
    {"seen_ms", MEMBER_KNOWN, AT(seen_ms)},
    {"calls_today", MEMBER_KNOWN, AT(calls_today)},
    {"unreadable", MEMBER_POSITIVE, AT(unreadable)},
};
const struct json_struct replication_region_json = JSON_STRUCT(region_members);
#undef SELF

#define SELF struct replication_link
static const struct json_member link_members[] = {
    {"account", MEMBER_TEXT, AT(account)},
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"region", MEMBER_TEXT, AT(region)},
    {"status", MEMBER_WORD, NEEDED(status), .word = status_word},
    {"message", MEMBER_TEXT, AT(message)},
    {"acknowledged", MEMBER_COUNT, AT(acked)},
    {"revision", MEMBER_COUNT, AT(revision)},
    {"lag_ms", MEMBER_KNOWN, AT(lag_ms)},
    {"error", MEMBER_TEXT, AT(error)},
    {"retry_ms", MEMBER_KNOWN, AT(retry_ms)},
};
static const struct json_struct link_json = JSON_STRUCT(link_members);
#undef SELF

static const char *copy_word(unsigned value) {
    return value <= ACCOUNT_DETACHED ? account_status_name((enum account_status)value) : NULL;
}

#define SELF struct replication_copy
static const struct json_member copy_members[] = {
    {"account", MEMBER_TEXT, AT(account)},
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"to_account", MEMBER_TEXT, AT(to_account)},
    {"to_name", MEMBER_TEXT, AT(to_name)},
    {"status", MEMBER_WORD, NEEDED(status), .word = copy_word},
    {"message", MEMBER_TEXT, AT(message)},
    {"lag_ms", MEMBER_KNOWN, AT(lag_ms)},
};
static const struct json_struct copy_json = JSON_STRUCT(copy_members);
#undef SELF

#define SELF struct replication_unreadable
static const struct json_member unreadable_members[] = {
    {"region", MEMBER_TEXT, AT(region)},
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"reason", MEMBER_TEXT, AT(reason)},
};
static const struct json_struct unreadable_json = JSON_STRUCT(unreadable_members);
#undef SELF

#define SELF struct replication_report
static const struct json_member report_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"regions", MEMBER_LIST, AT(regions), COUNT(n_regions), .of = &replication_region_json},
    {"links", MEMBER_LIST, AT(links), COUNT(n_links), .of = &link_json},
    {"copies", MEMBER_LIST, AT(copies), COUNT(n_copies), .of = &copy_json},
    {"copies_waiting", MEMBER_COUNT, AT(copies_waiting)},
    {"copies_failed", MEMBER_COUNT, AT(copies_failed)},
    {"unreadable", MEMBER_LIST, AT(unreadable), COUNT(n_unreadable), .of = &unreadable_json},
    {"more", MEMBER_BOOL, AT(has_more)},
    {"backup", MEMBER_STRUCT, AT(backup), .of = &backup_brief_json},
};
const struct json_struct replication_json = JSON_STRUCT(report_members);
