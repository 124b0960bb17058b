#include "replication/failover_pages.h"

#include "base/check.h"
#include "model/levels.h"
#include "replication/compare_report.h"
#include "state/commands/command.pb-c.h"
#include "state/commands/link_message.h"
#include "storage/lives.h"
#include "storage/origin.h"
#include "storage/successors.h"
#include "storage/view_names.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct walk {
    const struct view *view;
    enum failover_list list;
    const char *region;
    struct failover_page *page;
    /* The position of the last secret that was scanned. */
    char account[LIMIT_ACCOUNT + 1];
    bool is_by_seq;
    struct list_position at;
    unsigned looked_at;
    uint64_t effort; /* how much more scanning view_list may do for this page */
    bool is_full;
    enum errc code;
};

/* ---- one secret ---- */

/* A primary that is scheduled for deletion is not listed, because the operator has nothing left to
 * decide about it. It reappears in the list after RestoreSecret. */
static bool is_listed(enum failover_list list, const char *region, const Redoubt__Secret *secret) {
    switch (list) {
    case FAILOVER_REPLICAS:
        return origin_is(secret->replica_of, region);
    case FAILOVER_STALE:
        return secret->successor != NULL && !secret->has_deletion_ms;
    case FAILOVER_PROMOTED:
        return secret->replica_of == NULL && !secret->has_deletion_ms &&
               origin_is(secret->promoted_from, region);
    case FAILOVER_CHANGED:
        break;
    }
    return false;
}

/* Writes as many region names as fit, followed by "and N more" for the rest. */
static void list_regions(const struct view_links *links, char out[FAILOVER_TEXT]) {
    enum { MORE = 24 };
    size_t len = 0;

    for (size_t i = 0; i < links->n; i++) {
        const char *region = links->items[i]->region;
        if (len + strlen(region) + 2 + MORE > FAILOVER_TEXT) {
            (void)snprintf(out + len, FAILOVER_TEXT - len, " and %zu more", links->n - i);
            return;
        }
        len += (size_t)snprintf(out + len, FAILOVER_TEXT - len, "%s%s", i > 0 ? ", " : "", region);
    }
}

/* Counts the secret's changes after revision `since`, excluding revision numbers never used. */
static enum errc count_changes(const struct walk *walk, const Redoubt__Secret *secret,
                               uint64_t since, uint64_t *ret) {
    Redoubt__Gaps *gaps = NULL;
    enum errc code = view_gaps(walk->view, walk->account, secret->name, &gaps);

    *ret = since < secret->revision ? secret->revision - since : 0;
    for (size_t i = 0; *ret > 0 && gaps != NULL && i < gaps->n_items; i++) {
        const Redoubt__Gap *gap = gaps->items[i];
        uint64_t after = gap->after > since ? gap->after : since;
        *ret -= gap->before > after + 1 ? gap->before - after - 1 : 0;
    }
    redoubt__gaps__free_unpacked(gaps, NULL);
    return code;
}

static enum errc add_successor(const struct walk *walk, const Redoubt__Secret *secret,
                               const Redoubt__Successor *successor, struct failover_row *row) {
    struct view_links links = {.n = 0};
    enum errc code = view_links(walk->view, walk->account, secret->name, &links);

    (void)snprintf(row->region, sizeof(row->region), "%s", successor->region);
    row->is_told = successor->has_revision;
    row->revision_there = successor->revision;
    row->promoted_ms = successor->promoted_ms;
    if (code == OK) {
        list_regions(&links, row->replicas);
        view_links_free(&links);
        code = count_changes(walk, secret, successor->revision, &row->missed);
    }
    return code;
}

/* Adds the status of the replication back to the region that held the primary before. */
static enum errc add_link(const struct walk *walk, const Redoubt__Secret *secret,
                          struct failover_row *row) {
    Redoubt__Link *link = NULL;
    char message[LINK_MESSAGE + 1];
    enum errc code = view_link(walk->view, walk->account, secret->name, walk->region, &link);

    if (code == OK && link != NULL) {
        enum link_status status = view_link_status(walk->view, secret, link);
        (void)snprintf(row->status, sizeof(row->status), "%s", link_status_name(status));
        link_failure_message(secret->name, link, message);
        (void)snprintf(row->reason, sizeof(row->reason), "%.*s", (int)sizeof(row->reason) - 1,
                       message);
    }
    redoubt__link__free_unpacked(link, NULL);
    return code;
}

static struct failover_row *add_row(struct walk *walk, const Redoubt__Secret *secret) {
    struct failover_row *row = &walk->page->rows[walk->page->n++];

    memset(row, 0, sizeof(*row));
    (void)snprintf(row->ref.account, sizeof(row->ref.account), "%s", walk->account);
    (void)snprintf(row->ref.name, sizeof(row->ref.name), "%s", secret->name);
    (void)snprintf(row->ref.suffix, sizeof(row->ref.suffix), "%s", secret->suffix);
    row->revision = secret->revision;
    row->changed_ms = secret->changed_ms;
    return row;
}

/* FAILOVER_STALE has a row for each region that promoted the secret. Other lists have one row. */
static enum errc add_rows(struct walk *walk, const Redoubt__Secret *secret) {
    enum errc code = OK;

    if (walk->list != FAILOVER_STALE) {
        struct failover_row *row = add_row(walk, secret);
        return walk->list == FAILOVER_PROMOTED ? add_link(walk, secret, row) : OK;
    }
    if (successors_count(secret) > SUCCESSORS_MAX) {
        return ERR_CORRUPT;
    }
    for (size_t i = 0; code == OK && i < successors_count(secret); i++) {
        code = add_successor(walk, secret, successors_at(secret, i), add_row(walk, secret));
    }
    return code;
}

static bool look_at(void *arg, const Redoubt__Secret *secret, const char *primary_region) {
    struct walk *walk = arg;
    /* A secret's rows are never split across pages, so reserve room for the next secret's rows. */
    const size_t next_rows = walk->list == FAILOVER_STALE ? SUCCESSORS_MAX : 1;

    walk->at.when = secret->created_ms;
    walk->at.seq = secret->created_seq;
    walk->at.rank = list_rank_of(secret);
    walk->looked_at++;
    if (is_listed(walk->list, walk->region, secret)) {
        walk->code = add_rows(walk, secret);
    }
    walk->is_full = walk->page->n + next_rows > ARRAY_LEN(walk->page->rows) ||
                    walk->looked_at >= LIMIT_LIST_SCAN;
    return walk->code == OK && !walk->is_full;
}

/* ---- changes that were lost here ---- */

struct changes_walk {
    const struct view *view;
    struct failover_page *page;
    struct name_place at; /* the last name that was scanned */
    unsigned looked_at;
    bool is_full;
    enum errc code;
};

static enum errc add_change(struct changes_walk *walk, const struct name_place *place,
                            const Redoubt__Link *link) {
    struct failover_row *row = &walk->page->rows[walk->page->n];
    char message[LINK_MESSAGE + 1];
    Redoubt__Secret *secret = NULL;
    enum errc code = view_secret(walk->view, place->account, place->name, &secret);

    if (code != OK || secret == NULL) {
        return code;
    }
    *row = (struct failover_row){.revision = secret->revision, .changed_ms = secret->changed_ms};
    (void)snprintf(row->ref.account, sizeof(row->ref.account), "%s", place->account);
    (void)snprintf(row->ref.name, sizeof(row->ref.name), "%s", place->name);
    (void)snprintf(row->ref.suffix, sizeof(row->ref.suffix), "%s", secret->suffix);
    (void)snprintf(row->region, sizeof(row->region), "%s", link->region);
    (void)snprintf(row->lost, sizeof(row->lost), "%s",
                   link->failure == REDOUBT__VERDICT__VERDICT_STALE ? "removal" : "change");
    link_failure_message(place->name, link, message);
    (void)snprintf(row->reason, sizeof(row->reason), "%.*s", (int)sizeof(row->reason) - 1, message);
    walk->page->n++;
    redoubt__secret__free_unpacked(secret, NULL);
    return OK;
}

/* A page ends only between two secrets, so that all rows of a secret are on one page. */
static bool look_at_link(void *arg, const struct name_place *place, const Redoubt__Link *link) {
    struct changes_walk *walk = arg;

    walk->is_full = (walk->looked_at >= LIMIT_LIST_SCAN ||
                     walk->page->n + LIMIT_REPLICAS > ARRAY_LEN(walk->page->rows)) &&
                    name_place_compare(place, &walk->at) != 0;
    if (walk->is_full) {
        return false;
    }
    walk->looked_at++;
    walk->at = *place;
    if (link_has_lost_change(link)) {
        walk->code = add_change(walk, place, link);
    }
    return walk->code == OK;
}

enum errc lost_changes_load(const struct view *view, const char *after, struct failover_page *ret) {
    struct changes_walk walk = {.view = view, .page = ret, .code = OK};
    struct name_place from;
    enum errc code;

    ret->n = 0;
    ret->next[0] = '\0';
    if (!compare_place_of(after, &from)) {
        return ERR_MALFORMED;
    }
    code = view_each_link(view, after[0] != '\0' ? &from : NULL, look_at_link, &walk);
    if (code == OK && walk.is_full) {
        compare_place_write(&walk.at, ret->next);
    }
    return walk.code == OK ? code : walk.code;
}

/* ---- all accounts ---- */

static bool look_at_account(void *arg, const char *account) {
    struct walk *walk = arg;
    const struct filter filter = {
        .key = FILTER_PRIMARY_REGION, .values = &walk->region, .n_values = 1};
    const struct list_query query = {.order = LIST_BY_CREATED,
                                     .is_by_seq = walk->is_by_seq,
                                     .with_scheduled = true,
                                     .filters = &filter,
                                     .n_filters = walk->list == FAILOVER_REPLICAS ? 1 : 0};
    struct list_cursor cursor = {.effort = walk->effort};
    enum errc code;

    if (strcmp(walk->account, account) == 0) { /* the previous page ended in this account */
        cursor.at = walk->at;
        cursor.at.is_set = true;
    }
    (void)snprintf(walk->account, sizeof(walk->account), "%s", account);
    code = view_list(walk->view, account, &query, &cursor, look_at, walk);
    walk->code = walk->code == OK ? code : walk->code;
    walk->effort = cursor.effort;
    if (cursor.has_more && !walk->is_full) { /* the budget ran out before the page was full */
        walk->at = cursor.at;
        walk->is_full = true;
    }
    return walk->code == OK && !walk->is_full;
}

/* A cursor is "ACCOUNT:SEQ/TIME/RANK". It ends before the first slash if the list follows the
 * order of releases before level 12, as it must while their nodes may get the next request. */
static enum errc read_place(struct walk *walk, const char *text) {
    const size_t len = strcspn(text, "/");
    char start[FAILOVER_PLACE_TEXT + 1];
    char *rest = NULL;

    (void)snprintf(start, sizeof(start), "%.*s", (int)len, text);
    if (len > FAILOVER_PLACE_TEXT || !failover_place_read(start, walk->account, &walk->at.seq)) {
        return ERR_MALFORMED;
    }
    walk->is_by_seq = text[len] == '\0';
    if (walk->is_by_seq) {
        return OK;
    }
    walk->at.when = (int64_t)strtoull(text + len + 1, &rest, 16);
    if (*rest != '/') {
        return ERR_MALFORMED;
    }
    walk->at.rank = strtoull(rest + 1, &rest, 16);
    return *rest == '\0' ? OK : ERR_MALFORMED;
}

enum errc failover_page_load(const struct view *view, enum failover_list list, const char *region,
                             const char *after, struct failover_page *ret) {
    struct walk walk = {.view = view,
                        .list = list,
                        .region = region,
                        .page = ret,
                        .effort = LIMIT_LIST_EFFORT,
                        .code = OK};
    char first[LIMIT_ACCOUNT + 1];
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    ret->n = 0;
    ret->next[0] = '\0';
    walk.is_by_seq = level < LEVEL_OF_LIST_ORDER;
    if (code != OK || (after[0] != '\0' && (code = read_place(&walk, after)) != OK)) {
        return code;
    }
    /* Finish the account in which the previous page ended, even if it has been deleted since. */
    (void)snprintf(first, sizeof(first), "%s", walk.account);
    if (first[0] == '\0' || look_at_account(&walk, first)) {
        code = view_each_account(view, first, look_at_account, &walk);
    }
    code = walk.code == OK ? code : walk.code;
    if (code == OK && walk.is_full) {
        (void)snprintf(ret->next, sizeof(ret->next), "%s:%" PRIu64 "/%" PRIx64 "/%" PRIx64,
                       walk.account, walk.at.seq, (uint64_t)walk.at.when, walk.at.rank);
        ret->next[walk.is_by_seq ? strcspn(ret->next, "/") : strlen(ret->next)] = '\0';
    }
    return code;
}

enum errc failover_row_find(const struct view *view, enum failover_list list, const char *region,
                            struct failover_row *row, bool *ret) {
    const struct failover_ref *ref = &row->ref;
    Redoubt__Secret *secret = NULL;
    Redoubt__Link *link = NULL;
    enum errc code = view_secret(view, ref->account, ref->name, &secret);

    *ret = code == OK && secret != NULL && strcmp(secret->suffix, ref->suffix) == 0;
    if (*ret && list == FAILOVER_CHANGED) {
        code = view_link(view, ref->account, ref->name, region, &link);
        *ret = code == OK && link != NULL && link_has_lost_change(link);
        redoubt__link__free_unpacked(link, NULL);
    } else {
        *ret = *ret && is_listed(list, region, secret);
    }
    if (*ret && list == FAILOVER_STALE) {
        (void)snprintf(row->region, sizeof(row->region), "%s", secret->successor->region);
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

enum errc failover_heard_load(const struct view *view, const char *region,
                              struct failover_page *ret) {
    Redoubt__Watermark *watermark = NULL;
    enum errc code = view_watermark(view, region, &watermark);

    if (code == OK && watermark != NULL) {
        ret->was_heard = watermark->heard_ms > 0;
        ret->heard_ms = watermark->heard_ms;
        ret->complete_ms = watermark->complete_ms;
        ret->waiting = watermark->waiting;
    }
    redoubt__watermark__free_unpacked(watermark, NULL);
    return code;
}
