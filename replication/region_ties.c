#include "replication/region_ties.h"

#include "storage/origin.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    PAGE_SCAN = 2000, /* secrets scanned per page, which takes about 20 ms */
    NOTICES_MAX = 100 * 1000,
};

struct scan {
    const struct view *view;
    const char *region;
    struct arena *arena;
    struct ties_page *page;
    const char *account;
    uint64_t after; /* the scan resumes after this position in the account's list of secrets */
    size_t scanned;
    enum errc code;
};

static enum errc add_ref(struct scan *scan, const Redoubt__Secret *secret) {
    Redoubt__SecretRef *ref = arena_alloc(scan->arena, sizeof(*ref));

    if (ref != NULL) {
        redoubt__secret_ref__init(ref);
        ref->account = arena_strdup(scan->arena, scan->account);
        ref->name = arena_strdup(scan->arena, secret->name);
        scan->page->refs[scan->page->n_refs++] = ref;
    }
    return scan->arena->failed ? ERR_NO_MEMORY : OK;
}

static bool scan_secret(void *arg, const Redoubt__Secret *secret) {
    struct scan *scan = arg;
    struct ties_page *page = scan->page;
    Redoubt__Link *link = NULL;

    if (secret->replica_of != NULL) {
        page->replicas += origin_is(secret->replica_of, scan->region);
    } else {
        scan->code = view_link(scan->view, scan->account, secret->name, scan->region, &link);
    }
    if (link != NULL) {
        page->links++;
        scan->code = scan->arena != NULL ? add_ref(scan, secret) : OK;
        redoubt__link__free_unpacked(link, NULL);
    }
    if (++scan->scanned < PAGE_SCAN && page->n_refs < LIMIT_BATCH_ITEMS) {
        return scan->code == OK;
    }
    (void)snprintf(page->next, sizeof(page->next), "%s:%" PRIu64, scan->account,
                   secret->created_seq);
    return false;
}

static bool scan_account(void *arg, const char *account) {
    struct scan *scan = arg;

    scan->account = account;
    const enum errc code = view_each_secret(scan->view, account, scan->after, scan_secret, scan);
    scan->after = 0;
    scan->code = scan->code == OK ? code : scan->code;
    return scan->code == OK && scan->page->next[0] == '\0';
}

/* Removal and promotion notices sort first in the outbox, so the scan stops at any other kind. */
static bool count_notice(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct ties_page *page = arg;

    return (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE ||
            key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED) &&
           ++page->notices < NOTICES_MAX;
}

enum errc region_ties_read(const struct view *view, const char *region, const char *after,
                           struct arena *arena, struct ties_page *ret) {
    struct scan scan = {.view = view, .region = region, .arena = arena, .page = ret};
    char account[LIMIT_ACCOUNT + 1] = "";
    enum errc code = OK;

    if (after[0] != '\0' && !failover_place_read(after, account, &scan.after)) {
        return ERR_MALFORMED;
    }
    /* Read `after` before clearing *ret, because the caller may pass `ret->next` as `after`. */
    const bool is_first = after[0] == '\0';
    *ret = (struct ties_page){.links = 0};
    if (is_first) {
        code = view_each_outbox(view, region, NULL, count_notice, ret);
    } else if (!scan_account(&scan, account)) {
        return scan.code;
    }
    code = code == OK ? view_each_account(view, account, scan_account, &scan) : code;
    return scan.code != OK ? scan.code : code;
}
