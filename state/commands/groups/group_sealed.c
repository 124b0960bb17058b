#include "state/commands/groups/group_sealed.h"

#include "state/commands/identities/identity_chain.h"
#include "state/commands/state.h"
#include "storage/groups/sealed_items.h"

#include <stdlib.h>

/* The caller owns the result, which may be NULL. */
static Redoubt__SealedItem *stored_item(const struct group_work *work, const char *name) {
    Redoubt__SealedItem *item = NULL;

    CHECK(view_sealed_item(txn_view(work->txn), work->group->id, name, &item) == OK);
    return item;
}

static bool lists_part(const Redoubt__SealedItem *item, const Redoubt__SealedPart *part) {
    for (size_t i = 0; item != NULL && i < item->n_parts; i++) {
        if (bytes_are_equal(&item->parts[i]->tag, &part->tag)) {
            return true;
        }
    }
    return false;
}

/* Replaces `stored` by `item`. Each of the two may be NULL. */
static void replace(struct group_work *work, const char *name, const Redoubt__SealedItem *stored,
                    const Redoubt__SealedItem *item) {
    const uint64_t id = work->group->id;
    AUTO(sealed_item_release) Redoubt__SealedItem *record = NULL;

    for (size_t i = 0; stored != NULL && i < stored->n_parts; i++) {
        if (!lists_part(item, stored->parts[i])) {
            txn_put_sealed_part(work->txn, id, stored->parts[i]->tag.data, NULL);
        }
    }
    record = item != NULL ? message_copy(&item->base) : NULL;
    for (size_t i = 0; record != NULL && i < record->n_parts; i++) {
        Redoubt__SealedPart *part = record->parts[i];

        if (part->has_data) {
            txn_put_sealed_part(work->txn, id, part->tag.data, part);
        }
        part->has_data = false;
    }
    txn_put_sealed_item(work->txn, id, name, record);
}

static bool is_valid(const Redoubt__SealedItem *item) {
    bool are_parts_valid = item != NULL && item->n_parts <= LIMIT_VERSIONS;

    for (size_t i = 0; are_parts_valid && i < item->n_parts; i++) {
        are_parts_valid = item->parts[i]->tag.len == SEALED_TAG;
    }
    return are_parts_valid && item->has_body;
}

/* Two histories can give one tag different values, so the parts of a suspect item do not count. */
static bool lacks_parts(const Redoubt__SealedItem *stored, const Redoubt__SealedItem *item,
                        bool is_suspect) {
    for (size_t i = 0; i < item->n_parts; i++) {
        if (!item->parts[i]->has_data && (is_suspect || !lists_part(stored, item->parts[i]))) {
            return true;
        }
    }
    return false;
}

Redoubt__Verdict group_sealed_apply(struct group_work *work, const Redoubt__GroupPeer *sender,
                                    const Redoubt__InboundItem *item, bool is_suspect) {
    if (item->generation == 0) { /* the primary's history has never had the name */
        group_sealed_delete(work, item->name);
        return REDOUBT__VERDICT__VERDICT_APPLIED;
    }
    if (!is_valid(item->sealed)) {
        return REDOUBT__VERDICT__VERDICT_REFUSED;
    }
    AUTO(sealed_item_release) Redoubt__SealedItem *stored = stored_item(work, item->name);
    Redoubt__SealedItem sealed = *item->sealed;

    if (work_is_of_identities(work) ? !identity_chain_extend(work, sender, item)
                                    : lacks_parts(stored, &sealed, is_suspect)) {
        return REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    }
    sealed.n_parts = work_is_of_identities(work) ? 0 : sealed.n_parts;
    replace(work, item->name, stored, &sealed);
    return REDOUBT__VERDICT__VERDICT_APPLIED;
}

void group_sealed_delete(struct group_work *work, const char *name) {
    if (!config_is_sealed(work->group->config)) {
        return;
    }
    AUTO(sealed_item_release) Redoubt__SealedItem *stored = stored_item(work, name);

    replace(work, name, stored, NULL);
    if (work_is_of_identities(work)) {
        identity_chain_delete(work);
    }
}
