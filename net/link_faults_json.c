#include "net/link_faults_json.h"

#include "model/json_struct.h"

#include <string.h>

#define LIST "a list of at most 64 links is expected"
#define EACH                                                                                       \
    "each link needs a region or a node, and may have \"to\" and \"from\" with cut, delay_ms (at " \
    "most 10000) and loss (at most 1000)"
_Static_assert(LIMIT_PEERS == 64 && LINK_DELAY_MS_MAX == 10000 && LINK_LOSS_MAX == 1000, EACH);

#define SELF struct link_fault
static const struct json_member fault_members[] = {
    {"cut", MEMBER_BOOL, AT(is_cut)},
    {"delay_ms", MEMBER_COUNT, AT(delay_ms), .max = LINK_DELAY_MS_MAX},
    {"loss", MEMBER_COUNT, AT(loss), .max = LINK_LOSS_MAX},
};
static const struct json_struct fault_json = JSON_STRUCT(fault_members);
#undef SELF

#define SELF struct link
static const struct json_member link_members[] = {
    {"region", MEMBER_TEXT, AT(region), .hint = EACH},
    {"node", MEMBER_ID, AT(node), .hint = EACH},
    {"to", MEMBER_STRUCT, AT(to), .of = &fault_json, .hint = EACH},
    {"from", MEMBER_STRUCT, AT(from), .of = &fault_json, .hint = EACH},
};
static const struct json_struct link_json = JSON_STRUCT(link_members);
#undef SELF

struct faults {
    struct link links[LIMIT_PEERS];
    size_t n;
};
#define SELF struct faults
static const struct json_member faults_members[] = {
    {"links", MEMBER_LIST, NEEDED(links), COUNT(n), .of = &link_json, .hint = LIST},
};
static const struct json_struct faults_json = JSON_STRUCT(faults_members);

void faults_write(struct buf *out, const struct link *links, size_t n) {
    struct faults faults = {.n = n};

    CHECK(n <= ARRAY_LEN(faults.links));
    memcpy(faults.links, links, n * sizeof(*links));
    json_struct_write(out, &faults_json, &faults);
}

enum errc faults_read(const uint8_t *data, size_t len, struct link *links, size_t *ret_n,
                      struct err *err) {
    struct faults faults;
    enum errc code = json_struct_read(&faults_json, data, len, &faults, err);

    for (*ret_n = 0; code == OK && *ret_n < faults.n; ++*ret_n) {
        links[*ret_n] = faults.links[*ret_n];
        if ((links[*ret_n].region[0] != '\0') == (links[*ret_n].node != 0)) {
            code = err_set(err, ERR_MALFORMED, "links: %s", EACH);
        }
    }
    return code;
}
