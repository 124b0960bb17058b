/* Lists of view.h: the rows of the order are walked, and their summaries (index_rows.h) looked at.
 * Only what satisfies the filters is read. */
#include "base/bytes.h"
#include "base/limits.h"
#include "storage/groups/group_role.h"
#include "storage/index.h"
#include "storage/view.h"
#include "storage/view_inner.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    /* In tenths of a microsecond, as measured: a row, a filter by words for each 32 bytes of it,
       any other one, a secret that is read. */
    EFFORT_ROW = 10,
    EFFORT_WORDS = 2,
    EFFORT_PREFIX = 1,
    EFFORT_READ = 60,
    /* Secrets whose names begin as a filter wants it: so many are sorted, instead of walking past
       all others. */
    NAMED_MAX = 1000,
};

struct list {
    const struct view *view;
    const char *account;
    const struct list_query *query;
    struct list_cursor *cursor;
    list_fn *each;
    void *arg;
    size_t prefixes; /* values of the filters */
    size_t words;
    bool filters_by_primary;
    const Redoubt__Groups *groups; /* NULL if there are none, or the query names no region */
    struct index_summary summary;  /* of the secret that is looked at */
};

/* ---- one secret ---- */

static void spend(struct list *list, uint64_t effort) {
    uint64_t *left = &list->cursor->effort;

    *left = *left > effort ? *left - effort : 0;
}

/* Of looking at a summary of this length. */
static uint64_t effort_of(const struct list *list, size_t len) {
    return EFFORT_ROW + list->prefixes * EFFORT_PREFIX + list->words * EFFORT_WORDS * len / 32;
}

static bool matches(const struct list *list, const struct filter_subject *subject) {
    return filters_match(list->query->filters, list->query->n_filters, subject);
}

/* The summary does not say whether a secret under a group's prefix belongs to the group. Such a
 * secret is wanted if either primary region matches, and give() decides from the record. */
static bool is_wanted(const struct list *list) {
    struct filter_subject subject = list->summary.subject;

    if (!list->query->with_scheduled && list->summary.is_scheduled) {
        return false;
    }
    if (matches(list, &subject)) {
        return true;
    }
    const Redoubt__Group *group =
        list->filters_by_primary ? groups_find_secret(list->groups, list->account, subject.name)
                                 : NULL;
    if (group == NULL) {
        return false;
    }
    subject.primary_region = group->epoch->region;
    return matches(list, &subject);
}

/* Gives a group's secret the group's primary region. Returns false if the secret is not listed. */
static bool apply_group(const struct list *list, const Redoubt__Secret *secret,
                        struct filter_subject *subject) {
    const Redoubt__Group *group = groups_find_secret(list->groups, list->account, secret->name);

    if (group == NULL) {
        return true;
    }
    if (secret->group != NULL) {
        subject->primary_region = group->epoch->region;
    }
    return !group_suspects(group, secret) && (!list->filters_by_primary || matches(list, subject));
}

/* A row without its secret is damage. */
static enum errc give(struct list *list, bool *ret_is_taken) {
    struct filter_subject *subject = &list->summary.subject;
    Redoubt__Secret *secret = NULL;
    enum errc code = view_secret(list->view, list->account, subject->name, &secret);

    if (code == OK && secret == NULL) {
        return ERR_CORRUPT;
    }
    *ret_is_taken = code == OK && (!apply_group(list, secret, subject) ||
                                   list->each(list->arg, secret, subject->primary_region));
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

/* A secret's place in an order by time. */
struct place {
    int64_t when;
    uint64_t tie;
    uint64_t seq; /* only where look_at_place follows */
};

static enum errc look_at(struct list *list, const struct place *place, const uint8_t *summary,
                         size_t len) {
    struct list_cursor *cursor = list->cursor;
    bool is_taken = true;
    enum errc code = OK;

    if (cursor->effort == 0) {
        cursor->has_more = true;
        return OK;
    }
    if (!index_summary_decode(summary, len, list->query->region, &list->summary)) {
        return ERR_CORRUPT;
    }
    spend(list, effort_of(list, len));
    if (is_wanted(list)) {
        spend(list, EFFORT_READ);
        code = give(list, &is_taken);
    }
    if (!is_taken) {
        cursor->has_more = true;
        return code;
    }
    cursor->at = (struct list_position){.is_set = true, .when = place->when};
    if (list->query->order == LIST_BY_NAME) {
        (void)snprintf(cursor->at.name, sizeof(cursor->at.name), "%s", list->summary.subject.name);
    } else {
        cursor->at.seq = list->summary.seq;
        cursor->at.rank = place->tie != list->summary.seq ? place->tie : 0;
    }
    return code;
}

/* ---- along the rows of the order ---- */

static const enum index_space spaces[] = {
    [LIST_BY_CREATED] = INDEX_SPACE_CREATED,
    [LIST_BY_CHANGED] = INDEX_SPACE_CHANGED,
    [LIST_BY_ACCESSED] = INDEX_SPACE_ACCESSED,
    [LIST_BY_NAME] = INDEX_SPACE_NAME,
};

static bool has_latest_first(enum list_order order) {
    return order == LIST_BY_CHANGED || order == LIST_BY_ACCESSED;
}

static bool key_of(const struct list *list, const struct list_position *at, struct key *ret) {
    const enum list_order order = list->query->order;

    if (order == LIST_BY_NAME) {
        return index_key_name(ret, list->account, at->name);
    }
    return index_key_when(ret, spaces[order], list->account, at->when,
                          index_tie(at->rank, at->seq));
}

static enum errc look_at_row(struct list *list, struct scan *scan) {
    struct place place = {.when = 0};
    size_t len;
    const uint8_t *value = scan_value(scan, &len);

    if (list->query->order != LIST_BY_NAME &&
        !index_parse_when(scan->key, scan->key_len, &place.when, &place.tie)) {
        return ERR_CORRUPT;
    }
    return look_at(list, &place, value, len);
}

static enum errc walk_order(struct list *list, const struct key *prefix) {
    bool has_from = list->cursor->at.is_set;
    bool is_backwards = list->query->descending;
    struct key from;
    struct scan scan;

    if (has_latest_first(list->query->order)) {
        is_backwards = !is_backwards;
    }
    if (has_from && !key_of(list, &list->cursor->at, &from)) {
        return OK;
    }
    scan_begin_in(&scan, list->view, FAMILY_INDEX, prefix, has_from ? &from : NULL, is_backwards);
    while (!list->cursor->has_more && scan_row(&scan)) {
        if (!has_from || key_compare(scan.key, scan.key_len, from.data, from.len) != 0) {
            scan.code = look_at_row(list, &scan);
        }
    }
    return scan_outcome(&scan, "listing secrets");
}

/* ---- by the beginning of the name ---- */

/* The longest beginning that a filter demands of all names; "": none does. */
static const char *wanted_name(const struct list_query *query) {
    const char *longest = "";

    for (size_t i = 0; i < query->n_filters; i++) {
        const struct filter *filter = &query->filters[i];
        if (filter->key == FILTER_NAME && filter->n_values == 1 && filter->values[0][0] != '!' &&
            strlen(filter->values[0]) > strlen(longest)) {
            longest = filter->values[0];
        }
    }
    return longest;
}

static int place_compare(const void *a, const void *b) {
    const struct place *left = a;
    const struct place *right = b;

    if (left->when != right->when) {
        return left->when < right->when ? -1 : 1;
    }
    return left->tie < right->tie ? -1 : left->tie > right->tie ? 1 : 0;
}

static enum errc read_when(const struct list *list, struct place *place) {
    struct index_secret row;
    bool found = false;
    enum errc code = index_find(list->view, list->account, place->seq, &row, &found);

    if (code != OK || !found) {
        return code != OK ? code : ERR_CORRUPT;
    }
    place->when = index_when_of(spaces[list->query->order], &row);
    place->tie = index_tie(row.rank, place->seq);
    return OK;
}

static enum errc look_at_place(struct list *list, const struct place *place) {
    struct held held = {.data = NULL};
    struct key key;
    enum errc code;

    CHECK(index_key_when(&key, spaces[list->query->order], list->account, place->when, place->tie));
    code = view_hold(list->view, FAMILY_INDEX, &key, &held);
    if (code == OK) {
        code = held.data != NULL ? look_at(list, place, held.data, held.len) : ERR_CORRUPT;
    }
    view_release(&held);
    return code;
}

/* Those that are wanted; *ret_is_all false: there are more names than NAMED_MAX, or to look at them
 * takes more than LIMIT_LIST_EFFORT. */
static enum errc read_named(struct list *list, const struct key *prefix, struct place *ret,
                            size_t *ret_n, bool *ret_is_all) {
    struct scan scan;
    size_t seen = 0;
    uint64_t effort = 0;

    *ret_n = 0;
    *ret_is_all = true;
    scan_begin_in(&scan, list->view, FAMILY_INDEX, prefix, NULL, false);
    while (*ret_is_all && scan_row(&scan)) {
        size_t len;
        const uint8_t *value = scan_value(&scan, &len);
        effort += effort_of(list, len);
        *ret_is_all = seen++ < NAMED_MAX && effort <= LIMIT_LIST_EFFORT;
        if (!index_summary_decode(value, len, list->query->region, &list->summary)) {
            scan.code = ERR_CORRUPT;
        } else if (*ret_is_all && is_wanted(list)) {
            ret[(*ret_n)++] = (struct place){.seq = list->summary.seq};
        }
    }
    return scan_outcome(&scan, "listing secrets");
}

static enum errc walk_places(struct list *list, struct place *places, size_t n) {
    bool descending = list->query->descending;
    const struct list_position *at = &list->cursor->at;
    const struct place after = {.when = at->when, .tie = index_tie(at->rank, at->seq)};
    bool has_after = at->is_set;
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < n; i++) {
        code = read_when(list, &places[i]);
    }
    qsort(places, n, sizeof(*places), place_compare);
    for (size_t i = 0; code == OK && !list->cursor->has_more && i < n; i++) {
        const struct place *place = &places[descending ? n - 1 - i : i];
        int side = place_compare(place, &after);
        if (!has_after || (descending ? side < 0 : side > 0)) {
            code = look_at_place(list, place);
        }
    }
    return code;
}

/* ---- by created_seq ---- */

static enum errc walk_seqs(struct list *list) {
    const bool has_from = list->cursor->at.is_set;
    struct key prefix, from;
    struct scan scan;

    if (!index_key_prefix(&prefix, INDEX_SPACE_SECRET, list->account) ||
        !index_key_seq(&from, list->account, list->cursor->at.seq)) {
        return OK;
    }
    scan_begin_in(&scan, list->view, FAMILY_INDEX, &prefix, has_from ? &from : NULL,
                  list->query->descending);
    while (!list->cursor->has_more && scan_row(&scan)) {
        if (!has_from || key_compare(scan.key, scan.key_len, from.data, from.len) != 0) {
            struct place place = {.seq = get_be64(scan.key + scan.key_len - sizeof(uint64_t))};

            scan.code = read_when(list, &place);
            scan.code = scan.code == OK ? look_at_place(list, &place) : scan.code;
        }
    }
    return scan_outcome(&scan, "listing secrets");
}

/* ---- which way ---- */

static enum errc walk(struct list *list) {
    bool is_by_name = list->query->order == LIST_BY_NAME;
    const char *name = wanted_name(list->query);
    struct place places[NAMED_MAX];
    struct key names;
    struct key all;
    bool is_all = false;
    size_t n = 0;
    enum errc code = OK;

    if (list->query->is_by_seq) {
        return walk_seqs(list);
    }
    if (!index_key_prefix(&all, spaces[list->query->order], list->account) ||
        !index_key_name_prefix(&names, list->account, name)) {
        return OK;
    }
    if (!is_by_name && name[0] != '\0' && !list->cursor->has_many_names) {
        code = read_named(list, &names, places, &n, &is_all);
        list->cursor->has_many_names = !is_all;
    }
    if (code != OK || is_all) {
        return code != OK ? code : walk_places(list, places, n);
    }
    return walk_order(list, is_by_name ? &names : &all);
}

enum errc view_list(const struct view *view, const char *account, const struct list_query *query,
                    struct list_cursor *cursor, list_fn *each, void *arg) {
    struct list list = {.view = view,
                        .account = account,
                        .query = query,
                        .cursor = cursor,
                        .each = each,
                        .arg = arg};
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = query->region != NULL ? view_groups(view, &groups) : OK;

    for (size_t i = 0; i < query->n_filters; i++) {
        const struct filter *filter = &query->filters[i];
        bool by_words = filter->key == FILTER_ALL || filter->key == FILTER_DESCRIPTION;
        *(by_words ? &list.words : &list.prefixes) += filter->n_values;
        list.filters_by_primary = list.filters_by_primary || filter->key == FILTER_PRIMARY_REGION;
    }
    list.groups = groups;
    cursor->has_more = false;
    return code != OK ? code : view_outcome(view, walk(&list), "listing secrets");
}

enum errc view_has_foreign(const struct view *view, const char *account, const char *name,
                           bool is_prefix, bool *ret) {
    struct key prefix;
    struct scan scan;

    *ret = false;
    if (!index_key_foreign(&prefix, account, name)) {
        return OK;
    }
    scan_begin_in(&scan, view, FAMILY_INDEX, &prefix, NULL, false);
    *ret = scan_row(&scan) && (is_prefix || scan.key_len == prefix.len);
    return scan_outcome(&scan, "looking for replicas and copies");
}
