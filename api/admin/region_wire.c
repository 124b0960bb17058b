#include "api/admin/region_wire.h"

#include "base/wipe.h"

/* --- the list --- */

#define SELF struct region_row
static const struct json_member row_members[] = {
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"addresses", MEMBER_LONG, NEEDED(addresses), .max = LIMIT_PEERS * (LIMIT_ADDRESS + 1)},
    {"added", MEMBER_BOOL, AT(is_added)},
    {"paused", MEMBER_BOOL, AT(is_paused)},
    {"removed", MEMBER_BOOL, AT(is_removed)},
    {"isolated", MEMBER_FLAG, AT(is_isolated)},
    {"state", MEMBER_TEXT, AT(state)},
};
const struct json_struct region_row_json = JSON_STRUCT(row_members);
#undef SELF

#define SELF struct region_rows
static const struct json_member list_members[] = {
    {"region", MEMBER_TEXT, AT(region)},
    {"regions", MEMBER_LIST, NEEDED(rows), COUNT(n), .of = &region_row_json},
};
const struct json_struct region_rows_json = JSON_STRUCT(list_members);
#undef SELF

void region_rows_fini(struct region_rows *rows) {
    for (size_t i = 0; i < ARRAY_LEN(rows->rows); i++) {
        wipe_free(rows->rows[i].addresses);
    }
}

/* --- ties --- */

#define SELF struct region_ties
static const struct json_member ties_members[] = {
    {"links", MEMBER_COUNT, NEEDED(links)},
    {"replicas", MEMBER_COUNT, NEEDED(replicas)},
    {"notices", MEMBER_COUNT, NEEDED(notices)},
    {"next", MEMBER_TEXT, NEEDED(next)},
};
const struct json_struct region_ties_json = JSON_STRUCT(ties_members);
