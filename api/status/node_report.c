#include "api/status/node_report.h"

#include <stdio.h>

static const char *role_word(unsigned value) {
    static const char *const roles[] = {"leader", "follower", "candidate", "unknown"};

    return value < ARRAY_LEN(roles) ? roles[value] : NULL;
}

#define SELF struct node_member
static const struct json_member node_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"address", MEMBER_TEXT, NEEDED(address)},
    {"voter", MEMBER_BOOL, AT(is_voter)},
    {"leader", MEMBER_BOOL, AT(is_leader)},
    {"self", MEMBER_BOOL, AT(is_self)},
    {"live", MEMBER_BOOL, AT(is_live)},
    {"installing", MEMBER_BOOL, AT(is_installing)},
    {"disk_full", MEMBER_BOOL, AT(is_disk_full)},
    {"sealed", MEMBER_BOOL, AT(is_sealed)},
    {"outdated", MEMBER_BOOL, AT(is_outdated)},
    {"twin", MEMBER_BOOL, AT(has_twin)},
    {"connected", MEMBER_BOOL, AT(is_connected)},
    {"match", MEMBER_COUNT, AT(match)},
    {"heard_ago_ms", MEMBER_KNOWN, AT(heard_ago_ms)},
    {"level_max", MEMBER_COUNT, AT(level_max)},
};
static const struct json_struct node_json = JSON_STRUCT(node_members);
#undef SELF

#define SELF struct admin_status
static const struct json_member status_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"node", MEMBER_ID, NEEDED(status.id)},
    {"leader", MEMBER_ID, AT(status.leader)},
    {"role", MEMBER_STATIC, AT(status.role), .word = role_word},
    {"term", MEMBER_COUNT, AT(status.term)},
    {"commit", MEMBER_COUNT, AT(status.commit)},
    {"applied", MEMBER_COUNT, AT(status.applied)},
    {"first", MEMBER_COUNT, AT(status.first)},
    {"last", MEMBER_COUNT, AT(status.last)},
    {"log_bytes", MEMBER_COUNT, AT(status.log_bytes)},
    {"snapshot", MEMBER_COUNT, AT(status.snapshot)},
    {"age_ms", MEMBER_KNOWN, AT(status.age_ms)},
    {"level", MEMBER_COUNT, AT(status.level)},
    {"ready", MEMBER_BOOL, AT(status.ready)},
    {"not_ready", MEMBER_TEXT, AT(not_ready)},
    {"voter", MEMBER_BOOL, AT(status.is_voter)},
    {"disk_full", MEMBER_BOOL, AT(status.is_disk_full)},
    {"installing", MEMBER_BOOL, AT(status.is_installing)},
    {"sealed", MEMBER_BOOL, AT(status.is_sealed)},
    {"outdated", MEMBER_BOOL, AT(status.is_outdated)},
    {"disk_free", MEMBER_KNOWN, AT(status.disk_free)},
    {"queued_bytes", MEMBER_COUNT, AT(status.queued_bytes)},
    {"members", MEMBER_LIST, AT(status.members), COUNT(status.n_members), .of = &node_json},
};
const struct json_struct admin_status_json = JSON_STRUCT(status_members);
#undef SELF

void admin_status_fill(struct admin_status *out, const struct service *service,
                       const struct node_status *status) {
    const char *reason = serving_not_ready(service, status);

    (void)snprintf(out->region, sizeof(out->region), "%s", service->region);
    (void)snprintf(out->not_ready, sizeof(out->not_ready), "%s", reason != NULL ? reason : "");
    out->status = *status;
    out->status.ready = reason == NULL;
}
