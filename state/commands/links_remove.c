/* LINKS_REMOVE: regions leave the replication status at once; a delete notice stays in the outbox
 * until the replica is known to be gone. docs/reference/aws.md 4.2, replication/PROTOCOL.md. */
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/link_message.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/overwritten.h"

static bool remove_is_valid(const Redoubt__LinksRemove *remove) {
    if (!ref_is_valid(remove->ref) || remove->n_regions == 0 ||
        !time_is_valid(remove->has_now_ms, remove->now_ms)) {
        return false;
    }
    for (size_t i = 0; i < remove->n_regions; i++) {
        if (!region_name_is_valid(remove->regions[i])) {
            return false;
        }
    }
    return true;
}

void link_bury(struct txn *txn, const struct apply_context *context, const char *account,
               const Redoubt__Secret *secret, const Redoubt__Link *link) {
    AUTO(outbox_release)
    Redoubt__Outbox *present = state_outbox(txn, link->region, account, secret);
    Redoubt__Outbox entry;

    txn_delete_link(txn, account, secret->name, link->region);
    if (outbox_goes_first(present)) {
        return; /* the link waited behind it: nothing of it was ever shipped */
    }
    entry = outbox_entry(REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE, link->generation);
    outbox_date(&entry, present, context->now_ms);
    entry.has_epoch_ms = link->has_epoch_ms;
    entry.epoch_ms = link->epoch_ms;
    entry.has_is_only_copy = entry.is_only_copy =
        context->level >= LEVEL_OF_OVERWRITTEN && link_has_lost_change(link);
    txn_put_outbox(txn, link->region, account, secret->name, secret->suffix, &entry);
}

void links_remove_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__LinksRemove *remove, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const char *account;

    if (!remove_is_valid(remove)) {
        refuse_malformed(result);
        return;
    }
    if (remove->n_regions > LIMIT_REPLICAS) {
        refuse_too_many_regions(result);
        return;
    }
    secret = secret_find_writable(txn, remove->ref, result);
    if (secret == NULL) {
        return;
    }
    account = remove->ref->account;
    for (size_t i = 0; i < remove->n_regions; i++) {
        AUTO(link_release)
        Redoubt__Link *link = state_link(txn, account, secret->name, remove->regions[i]);
        if (link != NULL) {
            link_bury(txn, context, account, secret, link);
        }
    }
    if (group_remove_replicas(context, secret, remove->regions, remove->n_regions)) {
        secret_store(txn, context, account, secret);
    }
    result_set_secret(result, secret);
    result_set_links(txn, account, secret, result);
}
