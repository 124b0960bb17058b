#include "replication/compare_report.h"

#include "model/secret_id.h"
#include "replication/inbound_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void compare_place_write(const struct name_place *place, char out[FAILOVER_NEXT_TEXT + 1]) {
    (void)snprintf(out, FAILOVER_NEXT_TEXT + 1, "%s%s%s", place->account,
                   place->account[0] != '\0' ? "/" : "", place->name);
}

bool compare_place_of(const char *after, struct name_place *ret) {
    memset(ret, 0, sizeof(*ret));
    if (after[0] == '\0') {
        return true;
    }
    if (strspn(after, "0123456789") != LIMIT_ACCOUNT || after[LIMIT_ACCOUNT] != '/' ||
        after[LIMIT_ACCOUNT + 1] == '\0' || strlen(after) > LIMIT_ACCOUNT + 1 + LIMIT_NAME) {
        return false;
    }
    memcpy(ret->account, after, LIMIT_ACCOUNT);
    memcpy(ret->name, after + LIMIT_ACCOUNT + 1, strlen(after) - LIMIT_ACCOUNT - 1);
    return true;
}

/* --- pages --- */

static const char *kind_word(unsigned value) {
    return value < DIFFERENCE_KINDS ? difference_name((enum difference_kind)value) : NULL;
}

#define SELF struct difference
static const struct json_member difference_members[] = {
    {"kind", MEMBER_WORD, NEEDED(kind), .word = kind_word},
    {"account", MEMBER_TEXT, NEEDED(place.account)},
    {"name", MEMBER_TEXT, NEEDED(place.name)},
    {"suffix", MEMBER_TEXT, NEEDED(suffix)},
    {"revision", MEMBER_POSITIVE, AT(revision)},
    {"replica_revision", MEMBER_POSITIVE, AT(replica_revision)},
};
static const struct json_struct difference_json = JSON_STRUCT(difference_members);
#undef SELF

#define SELF struct compare_page
static const struct json_member page_members[] = {
    {"from", MEMBER_TEXT, NEEDED(from)},
    {"to", MEMBER_TEXT, NEEDED(to)},
    {"links", MEMBER_COUNT, AT(links)},
    {"renewed", MEMBER_COUNT, AT(renewed)},
    {"waiting", MEMBER_COUNT, AT(unsettled.waiting), HAS(has_unsettled)},
    {"failed", MEMBER_COUNT, AT(unsettled.failed), HAS(has_unsettled)},
    {"groups", MEMBER_COUNT, AT(groups), HAS(has_groups)},
    {"next", MEMBER_TEXT, AT(after), HAS(has_next)},
    {"differences", MEMBER_ITEMS, AT(items), COUNT(n), .max = RENEWAL_ITEMS,
     .of = &difference_json},
};
const struct json_struct compare_page_json = JSON_STRUCT(page_members);
/* Only "from" and "to", the first two JSON members. Each difference repeats them. */
static const struct json_struct ends_json = {sizeof(SELF), page_members, 2};
/* All members except the differences. */
static const struct json_struct head_json = {sizeof(SELF), page_members,
                                             ARRAY_LEN(page_members) - 1};

static void difference_write(struct buf *out, const struct compare_page *page,
                             const struct difference *difference) {
    buf_append_str(out, "{");
    json_struct_write_members(out, &ends_json, page);
    buf_append_str(out, ",");
    json_struct_write_members(out, &difference_json, difference);
    buf_append_str(out, "}");
}

void compare_page_write(struct buf *out, const struct compare_page *page) {
    struct compare_page head = *page;

    head.has_next = !page->is_done;
    compare_place_write(&page->next, head.after);
    buf_append_str(out, "{");
    json_struct_write_members(out, &head_json, &head);
    buf_append_str(out, ",\"differences\":[");
    for (size_t i = 0; i < page->n; i++) {
        buf_append_str(out, i > 0 ? "," : "");
        difference_write(out, page, &page->items[i]);
    }
    buf_append_str(out, "]}");
}

/* The page may come from another region and is shown on a terminal, so its names are validated. */
static bool names_are_valid(const struct compare_page *page) {
    for (size_t i = 0; i < page->n; i++) {
        const struct difference *difference = &page->items[i];
        if (!inbound_place_is_valid(difference->place.account, difference->place.name) ||
            !inbound_suffix_is_valid(difference->suffix)) {
            return false;
        }
    }
    return region_name_is_valid(page->from) && region_name_is_valid(page->to);
}

enum errc compare_page_read(const uint8_t *data, size_t len, struct compare_page *ret) {
    enum errc code = json_struct_read(&compare_page_json, data, len, ret, NULL);

    ret->is_done = !ret->has_next;
    if (code == OK && names_are_valid(ret) && compare_place_of(ret->after, &ret->next) &&
        ret->has_next == (ret->after[0] != '\0')) {
        return OK;
    }
    compare_page_fini(ret);
    return code != OK ? code : ERR_MALFORMED;
}

void compare_page_fini(struct compare_page *page) {
    free(page->items);
    page->items = NULL;
    page->n = 0;
}
