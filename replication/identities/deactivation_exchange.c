#include "replication/identities/deactivation_exchange.h"

#include <stdlib.h>
#include <string.h>

/* Returns the number of access keys that the page stores or deletes. `ret` borrows their ids. */
static size_t list_named_keys(const Redoubt__DirectoryPage *page,
                              const char *ret[2 * LIMIT_DIRECTORY_PAGE]) {
    size_t n = 0;

    CHECK(page->n_puts <= LIMIT_DIRECTORY_PAGE && page->n_deletes <= LIMIT_DIRECTORY_PAGE);
    for (size_t i = 0; i < page->n_puts; i++) {
        if (page->puts[i]->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY) {
            ret[n++] = page->puts[i]->access_key->id;
        }
    }
    for (size_t i = 0; i < page->n_deletes; i++) {
        if (directory_kind_of(page->deletes[i]) == DIRECTORY_ACCESS_KEY) {
            ret[n++] = strchr(page->deletes[i], '/') + 1;
        }
    }
    return n;
}

enum errc deactivation_page_add(const struct view *view, const Redoubt__DirectoryPage *page,
                                struct buf *out) {
    const char *key_ids[2 * LIMIT_DIRECTORY_PAGE];
    Redoubt__Deactivation *records[ARRAY_LEN(key_ids)];
    Redoubt__Deactivations named = REDOUBT__DEACTIVATIONS__INIT;
    Redoubt__Deactivations *all = NULL;
    Redoubt__DirectoryPage more = REDOUBT__DIRECTORY_PAGE__INIT;
    const size_t n_keys = list_named_keys(page, key_ids);
    const enum errc code = page->anew || n_keys > 0 ? view_deactivations(view, &all) : OK;

    if (all == NULL) {
        return code;
    }
    named.items = records;
    for (size_t i = 0; i < n_keys; i++) {
        Redoubt__Deactivation *record = deactivation_find(all, key_ids[i]);

        if (record != NULL) {
            records[named.n_items++] = record;
        }
    }
    more.deactivations = page->anew ? all : &named;
    const bool is_added = more.deactivations->n_items == 0 || wire_append(out, &more.base);

    redoubt__deactivations__free_unpacked(all, NULL);
    return is_added ? OK : ERR_NO_MEMORY;
}

/* A home outside a group undoes its own deletion when it hears of it again, because it must have
 * been restored. A group keeps the deletion instead. A home that has gone back to before its group
 * does not know yet that it is a member, so the record must not name it. */
static Redoubt__Deactivation record_to_merge(const Redoubt__Deactivation *item,
                                             const Redoubt__DirectoryPage *page,
                                             const char *region) {
    Redoubt__Deactivation record = *item;

    if (page->is_grouped && item->deleted_by != NULL && strcmp(item->deleted_by, region) == 0) {
        record.deleted_by = NULL;
    }
    return record;
}

enum errc deactivation_page_take(const struct view *view, const char *region,
                                 const Redoubt__DirectoryPage *page, struct proposal **ret) {
    const Redoubt__Deactivations *theirs = page->deactivations;
    Redoubt__Deactivations command = REDOUBT__DEACTIVATIONS__INIT;
    Redoubt__Deactivations *own = NULL;

    *ret = NULL;
    if (theirs == NULL || theirs->n_items == 0) {
        return OK;
    }
    if (theirs->n_items > DEACTIVATIONS_MAX) {
        return ERR_MALFORMED;
    }
    Redoubt__Deactivation *records = calloc(theirs->n_items, sizeof(*records));

    command.items = calloc(theirs->n_items, sizeof(Redoubt__Deactivation *));
    enum errc code =
        records != NULL && command.items != NULL ? view_deactivations(view, &own) : ERR_NO_MEMORY;

    for (size_t i = 0; code == OK && i < theirs->n_items; i++) {
        if (theirs->items[i]->key_id != NULL && deactivation_is_news(own, theirs->items[i])) {
            records[i] = record_to_merge(theirs->items[i], page, region);
            command.items[command.n_items++] = &records[i];
        }
    }
    if (command.n_items > 0) {
        *ret = proposal_new(COMMAND_DIRECTORY_MERGE, &command.base);
        code = *ret != NULL ? OK : ERR_NO_MEMORY;
    }
    redoubt__deactivations__free_unpacked(own, NULL);
    free(command.items);
    free(records);
    return code;
}
