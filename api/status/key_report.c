#include "api/status/key_report.h"

#include <string.h>

static const struct json_member id_members[] = {{.kind = MEMBER_HEX, .size = KEYRING_ROOT_ID}};
static const struct json_struct id_json = {KEYRING_ROOT_ID, id_members, 1};

#define SELF struct root_key_status
static const struct json_member status_members[] = {
    {"sealed", MEMBER_BOOL, AT(is_sealed)},
    {"closed", MEMBER_BOOL, AT(is_closed)},
    {"roots", MEMBER_LIST, NEEDED(ids), COUNT(n_roots), .of = &id_json},
    {"in_force", MEMBER_HEX, AT(in_force), HAS(is_named)},
    {"keys", MEMBER_COUNT, NEEDED(keys)},
    {"behind", MEMBER_COUNT, NEEDED(behind)},
    {"lost", MEMBER_COUNT, NEEDED(lost)},
    {"why", MEMBER_TEXT, AT(why)},
};
const struct json_struct key_status_json = JSON_STRUCT(status_members);

bool key_status_has(const struct root_key_status *status, const uint8_t id[KEYRING_ROOT_ID]) {
    for (size_t i = 0; i < status->n_roots; i++) {
        if (memcmp(status->ids[i], id, KEYRING_ROOT_ID) == 0) {
            return true;
        }
    }
    return false;
}
