#include "api/admin/overview_wire.h"

#include <stdlib.h>

#define SELF struct overview_node
static const struct json_member node_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"address", MEMBER_TEXT, AT(address)},
    {"answers", MEMBER_BOOL, AT(answers)},
    {"voter", MEMBER_BOOL, AT(is_voter)},
    {"leader", MEMBER_BOOL, AT(is_leader)},
    {"sealed", MEMBER_BOOL, AT(is_sealed)},
    {"disk_full", MEMBER_BOOL, AT(is_disk_full)},
    {"outdated", MEMBER_BOOL, AT(is_outdated)},
    {"twin", MEMBER_BOOL, AT(has_twin)},
    {"installing", MEMBER_BOOL, AT(is_installing)},
    {"level_max", MEMBER_COUNT, AT(level_max)},
    {"version", MEMBER_TEXT, AT(version)},
    {"disk_free", MEMBER_KNOWN, AT(disk_free)},
    {"disk_size", MEMBER_KNOWN, AT(disk_size)},
    {"certificate", MEMBER_TEXT, AT(certificate)},
    {"certificate_ends", MEMBER_POSITIVE, AT(ends_s)},
};
const struct json_struct overview_node_json = JSON_STRUCT(node_members);
#undef SELF

#define SELF struct overview_region
static const struct json_member region_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"answers", MEMBER_BOOL, AT(answers)},
    {"why", MEMBER_TEXT, AT(why)},
    {"reached_by", MEMBER_TEXT, AT(reached_by)},
    {"leader", MEMBER_ID, AT(leader)},
    {"level", MEMBER_COUNT, AT(level)},
    {"nodes", MEMBER_LIST, AT(nodes), COUNT(n_nodes), .of = &overview_node_json},
    {"replication", MEMBER_ITEMS, AT(others), COUNT(n_others), .max = REPLICATION_REGIONS,
     .of = &replication_region_json},
    {"backup", MEMBER_STRUCT, AT(backup), HAS(backup.is_there), .of = &backup_brief_json},
    {"rotations_overdue", MEMBER_COUNT, AT(overdue)},
};
const struct json_struct overview_region_json = JSON_STRUCT(region_members);
#undef SELF

#define SELF struct overview_problem
static const struct json_member problem_members[] = {
    {"urgent", MEMBER_BOOL, AT(is_urgent)}, {"region", MEMBER_TEXT, NEEDED(region)},
    {"node", MEMBER_ID, AT(node)},          {"what", MEMBER_TEXT, NEEDED(what)},
    {"fix", MEMBER_TEXT, AT(fix)},
};
static const struct json_struct problem_json = JSON_STRUCT(problem_members);
#undef SELF

#define SELF struct overview
static const struct json_member overview_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"now_ms", MEMBER_COUNT, AT(now_ms)},
    {"dev", MEMBER_FLAG, AT(is_dev)},
    {"regions", MEMBER_ITEMS, AT(regions), COUNT(n_regions), .max = OVERVIEW_REGIONS,
     .of = &overview_region_json},
    {"problems", MEMBER_ITEMS, AT(problems), COUNT(n_problems), .max = OVERVIEW_PROBLEMS,
     .of = &problem_json},
};
const struct json_struct overview_json = JSON_STRUCT(overview_members);
#undef SELF

void overview_region_fini(struct overview_region *region) {
    free(region->others);
}

void overview_fini(struct overview *overview) {
    for (size_t i = 0; overview->regions != NULL && i < overview->n_regions; i++) {
        overview_region_fini(&overview->regions[i]);
    }
    free(overview->regions);
    free(overview->problems);
}
