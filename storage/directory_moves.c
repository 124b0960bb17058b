/* Compares moves of the identities' home, and reads and writes the records of deactivated access
 * keys (storage/directory.h). */
#include "storage/directory.h"

#include "storage/txn_inner.h"

#include <stdlib.h>
#include <string.h>

bool directory_awaits_setting(const Redoubt__Directory *head, const char *region,
                              const char *setting) {
    return directory_move(head) == NULL && strcmp(head->home, region) == 0 && setting != NULL &&
           strcmp(setting, region) != 0;
}

bool directory_move_is_news(const Redoubt__Directory *head, const Redoubt__DirectoryMove *move) {
    const Redoubt__DirectoryMove *known = head->move;

    if (move == NULL || move->home == NULL || move->source == NULL || move->epoch < head->epoch) {
        return false;
    }
    /* A member learns of its group's takeovers from the group. A later move by command ends it. */
    if (head->is_grouped) {
        return !move->is_of_group && move->epoch > head->epoch;
    }
    return known == NULL || move->epoch > known->epoch ||
           (move->epoch == known->epoch && strcmp(move->home, known->home) < 0);
}

bool directory_reached(const Redoubt__Directory *head, const char *region,
                       Redoubt__DirectoryPlace *ret) {
    const Redoubt__DirectoryPlace *place = head->place;

    redoubt__directory_place__init(ret);
    ret->has_epoch = ret->has_revision = true;
    if (strcmp(head->home, region) == 0) {
        ret->epoch = head->epoch;
        ret->revision = head->revision;
        return true;
    }
    /* During a move, `place` may count the revisions of a source that was not the home. */
    if (place == NULL || place->after != NULL ||
        (directory_is_moving(head) && head->reached != NULL)) {
        place = head->reached;
    }
    if (place != NULL) {
        ret->epoch = place->epoch;
        ret->revision = place->revision;
    }
    return place != NULL;
}

enum errc view_deactivations(const struct view *view, Redoubt__Deactivations **ret) {
    struct key key;
    enum errc code;

    key_begin(&key, KEY_SPACE_INACTIVE);
    *ret = view_get(view, true, &key, RECORD_DEACTIVATIONS, &code);
    return code;
}

void txn_put_deactivations(struct txn *txn, const Redoubt__Deactivations *all) {
    struct key key;

    key_begin(&key, KEY_SPACE_INACTIVE);
    txn_put(txn, &key, RECORD_DEACTIVATIONS, &all->base);
}

static int compare_key_id(const void *key_id, const void *item) {
    return strcmp(key_id, (*(Redoubt__Deactivation *const *)item)->key_id);
}

Redoubt__Deactivation *deactivation_find(const Redoubt__Deactivations *all, const char *key_id) {
    Redoubt__Deactivation **found = all != NULL && all->n_items > 0
                                        ? bsearch(key_id, all->items, all->n_items,
                                                  sizeof(Redoubt__Deactivation *), compare_key_id)
                                        : NULL;

    return found != NULL ? *found : NULL;
}

/* All regions forget records in this order, so their lists converge even when they are full. */
static bool is_forgotten_before(const Redoubt__Deactivation *a, const Redoubt__Deactivation *b) {
    if (a->is_deleted != b->is_deleted) {
        return a->is_deleted;
    }
    const uint64_t of_a = a->is_deleted ? a->deletion : a->stamp;
    const uint64_t of_b = b->is_deleted ? b->deletion : b->stamp;

    return of_a != of_b ? of_a < of_b : strcmp(a->key_id, b->key_id) < 0;
}

size_t deactivations_find_least(const Redoubt__Deactivations *all) {
    size_t least = 0;

    for (size_t i = 1; i < all->n_items; i++) {
        least = is_forgotten_before(all->items[i], all->items[least]) ? i : least;
    }
    return least;
}

bool deletion_is_newer(const Redoubt__Deactivation *item, const Redoubt__Deactivation *known) {
    return item->deletion != known->deletion ? item->deletion > known->deletion
                                             : item->is_deleted && !known->is_deleted;
}

bool deactivation_is_news(const Redoubt__Deactivations *all, const Redoubt__Deactivation *item) {
    const Redoubt__Deactivation *known = deactivation_find(all, item->key_id);

    if (known != NULL) {
        return item->stamp > known->stamp || item->lifted > known->lifted ||
               deletion_is_newer(item, known);
    }
    return all == NULL || all->n_items < DEACTIVATIONS_MAX ||
           is_forgotten_before(all->items[deactivations_find_least(all)], item);
}
