#include "replication/failover_report.h"

#include "base/check.h"

#include <stdlib.h>
#include <string.h>

#define SELF struct failover_row
static const struct json_member row_members[] = {
    {"account", MEMBER_TEXT, NEEDED(ref.account)},
    {"name", MEMBER_TEXT, AT(ref.name)},
    {"suffix", MEMBER_TEXT, AT(ref.suffix)},
    {"revision", MEMBER_POSITIVE, AT(revision)},
    {"changed_ms", MEMBER_POSITIVE, AT(changed_ms)},
    {"region", MEMBER_TEXT, AT(region)},
    {"revision_there", MEMBER_COUNT, AT(revision_there), HAS(is_told)},
    {"missed", MEMBER_COUNT, AT(missed), HAS(is_told)},
    {"promoted_ms", MEMBER_POSITIVE, AT(promoted_ms)},
    {"is_given", MEMBER_BOOL, AT(is_given), HAS(is_given)},
    {"is_kept", MEMBER_FLAG, AT(is_kept)},
    {"lost", MEMBER_TEXT, AT(lost)},
    {"replicas", MEMBER_TEXT, AT(replicas)},
    {"status", MEMBER_TEXT, AT(status)},
    {"reason", MEMBER_TEXT, AT(reason)},
};
static const struct json_struct row_json = JSON_STRUCT(row_members);
#undef SELF

#define SELF struct ship_unreadable_secret
static const struct json_member named_members[] = {
    {"name", MEMBER_TEXT, NEEDED(name)},
    {"reason", MEMBER_TEXT, AT(reason)},
};
static const struct json_struct named_json = JSON_STRUCT(named_members);
#undef SELF

#define SELF struct ship_unreadable
static const struct json_member unreadable_members[] = {
    {"count", MEMBER_POSITIVE, AT(n_outdated)},
    {"secrets", MEMBER_LIST, AT(named), COUNT(n_named), .of = &named_json},
};
static const struct json_struct unreadable_json = JSON_STRUCT(unreadable_members);
#undef SELF

#define SELF struct failover_page
static const struct json_member page_members[] = {
    {"answers", MEMBER_BOOL, AT(answers)},
    {"is_aws", MEMBER_BOOL, AT(is_aws), HAS(is_aws)},
    {"heard_ms", MEMBER_POSITIVE, AT(heard_ms)},
    {"complete_ms", MEMBER_POSITIVE, AT(complete_ms)},
    {"waiting", MEMBER_COUNT, AT(waiting), HAS(was_heard)},
    {"unreadable", MEMBER_STRUCT, AT(unreadable), .of = &unreadable_json},
    {"reached_by", MEMBER_TEXT, AT(reached_by)},
    {"unknown_witness", MEMBER_TEXT, AT(unknown_witness)},
    {"unknown_witnesses", MEMBER_POSITIVE, AT(unknown_witnesses)},
    {"may_omit_regions", MEMBER_BOOL, AT(may_omit_regions), HAS(may_omit_regions)},
    {"groups", MEMBER_TEXT, AT(groups)},
    {"grouped", MEMBER_POSITIVE, AT(n_grouped)},
    {"next", MEMBER_TEXT, AT(next)},
    {"secrets", MEMBER_LIST, NEEDED(rows), COUNT(n), .of = &row_json},
};
const struct json_struct failover_page_json = JSON_STRUCT(page_members);

/* ---- places and names ---- */

bool failover_place_read(const char *text, char account[LIMIT_ACCOUNT + 1], uint64_t *ret) {
    static const char digits[] = "0123456789";
    const char *number = text + LIMIT_ACCOUNT + 1;

    if (strspn(text, digits) != LIMIT_ACCOUNT || text[LIMIT_ACCOUNT] != ':' || *number == '\0' ||
        number[strspn(number, digits)] != '\0') {
        return false;
    }
    memcpy(account, text, LIMIT_ACCOUNT);
    account[LIMIT_ACCOUNT] = '\0';
    *ret = strtoull(number, NULL, 10);
    return true;
}

static bool read_ref(const char *text, size_t len, struct failover_ref *ret) {
    enum { AROUND = LIMIT_ACCOUNT + 1 + 1 + LIMIT_ARN_SUFFIX };
    const char *suffix = text + len - LIMIT_ARN_SUFFIX;

    if (len <= AROUND || len > FAILOVER_REF_TEXT || text[LIMIT_ACCOUNT] != ':' ||
        suffix[-1] != '-') {
        return false;
    }
    memcpy(ret->account, text, LIMIT_ACCOUNT);
    ret->account[LIMIT_ACCOUNT] = '\0';
    memcpy(ret->name, text + LIMIT_ACCOUNT + 1, len - AROUND);
    ret->name[len - AROUND] = '\0';
    memcpy(ret->suffix, suffix, LIMIT_ARN_SUFFIX);
    ret->suffix[LIMIT_ARN_SUFFIX] = '\0';
    return true;
}

enum errc failover_refs_read(const char *text, struct failover_page *ret) {
    while (*text != '\0') {
        size_t len = strcspn(text, "\n");
        if (ret->n == ARRAY_LEN(ret->rows) || !read_ref(text, len, &ret->rows[ret->n].ref)) {
            return ERR_MALFORMED;
        }
        ret->n++;
        text += len + (text[len] == '\n' ? 1 : 0);
    }
    return ret->n > 0 ? OK : ERR_MALFORMED;
}
