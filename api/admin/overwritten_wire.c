/* The tables of the JSON about overwritten secrets. */
#include "api/admin/overwritten_wire.h"

#include "base/node_id.h"

#define SELF struct overwritten_row
static const struct json_member row_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"account", MEMBER_TEXT, NEEDED(account)},
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"suffix", MEMBER_TEXT, AT(suffix)},
    {"by_region", MEMBER_TEXT, AT(by_region)},
    {"overwritten_ms", MEMBER_POSITIVE, AT(overwritten_ms)},
    {"expires_ms", MEMBER_POSITIVE, AT(expires_ms)},
    {"values", MEMBER_COUNT, AT(values)},
    {"missing", MEMBER_COUNT, AT(missing)},
    {"name_is_taken", MEMBER_BOOL, AT(name_is_taken)},
    {"primary_region", MEMBER_TEXT, AT(primary_region)},
};
const struct json_struct overwritten_row_json = JSON_STRUCT(row_members);
#undef SELF

#define SELF struct overwritten_page
static const struct json_member page_members[] = {
    {"is_keeping", MEMBER_BOOL, AT(is_keeping)},
    {"next", MEMBER_ID, AT(next)},
    {"secrets", MEMBER_LIST, NEEDED(rows), COUNT(n), .of = &overwritten_row_json},
};
const struct json_struct overwritten_page_json = JSON_STRUCT(page_members);
#undef SELF

bool overwritten_id_read(const char *text, uint64_t *ret) {
    _Static_assert((int)OVERWRITTEN_ID_DIGITS == (int)NODE_ID_TEXT, "both ids have one format");
    return node_id_read(text, ret);
}
