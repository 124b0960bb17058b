#include "state/commands/identities/identity_chain.h"

#include "state/commands/identities/identity_group.h"
#include "state/commands/identities/identity_transfer.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/sealed_items.h"

/* A chain has at most this many parts for each page of its whole copy. The primary therefore sends
 * an eighth of a page more for each change, and a candidate needs few round trips. */
enum { PARTS_PER_PAGE = 8 };

/* A candidate can verify a chain only if all of its parts were sealed in one epoch. */
bool identity_chain_is_closed(const Redoubt__GroupLog *log) {
    const Redoubt__IdentityChain *chain = log->identities->chain;

    return chain != NULL && (chain->branch != log->branch ||
                             chain->end - chain->first >= PARTS_PER_PAGE * (chain->whole + 1));
}

static void delete_parts(const struct group_work *work, uint64_t first, uint64_t end) {
    for (uint64_t position = first; position < end; position++) {
        txn_put_sealed_part(work->txn, work->group->id, chain_tag_at(position).bytes, NULL);
    }
}

/* Differences must begin exactly at the chain's end, because their seal names that stamp. */
static bool fits(const struct group_work *work, const Redoubt__InboundItem *item) {
    const Redoubt__IdentityPart *part = item->identities;
    const Redoubt__IdentityMark *mark = identity_mark_at(work->log->identities, UINT64_MAX);

    return part != NULL && part->to != NULL &&
           text_is_at_most(part->to->after, LIMIT_GROUP_ITEM_NAME) && item->sealed->n_parts == 1 &&
           (!part->is_first || !part->has_since ||
            (mark != NULL && mark->stamp == part->since && !identity_chain_is_closed(work->log)));
}

static void commit(struct group_work *work, uint64_t stamp) {
    Redoubt__IdentityChain *chain = work->log->identities->chain;

    if (work->log->identities->transfer->is_whole) {
        delete_parts(work, chain->first, chain->end);
        identities_forget_marks(work);
        FIELD_SET(chain, first, chain->end);
        FIELD_SET(chain, whole, chain->staged);
        FIELD_SET(chain, branch, work->log->branch);
    }
    FIELD_SET(chain, end, chain->end + chain->staged);
    FIELD_SET(chain, staged, 0);
    identities_drop_transfer(work);
    identities_mark(work, stamp, chain->end);
}

bool identity_chain_extend(struct group_work *work, const Redoubt__GroupPeer *sender,
                           const Redoubt__InboundItem *item) {
    Redoubt__IdentityLog *log = work->log->identities;

    if (!fits(work, item) || !identities_admit_part(work, sender, item->identities)) {
        return false;
    }
    if (log->chain == NULL) {
        log->chain = message_new(&redoubt__identity_chain__descriptor);
    }
    Redoubt__IdentityChain *chain = log->chain;

    if (item->identities->is_first) {
        delete_parts(work, chain->end, chain->end + chain->staged);
        chain->staged = 0;
    }
    txn_put_sealed_part(work->txn, work->group->id, chain_tag_at(chain->end + chain->staged).bytes,
                        item->sealed->parts[0]);
    FIELD_SET(chain, staged, chain->staged + 1);
    identities_note_part(work, sender, item->identities);
    if (item->identities->is_last) {
        commit(work, item->generation);
    }
    return item->identities->is_last;
}

void identity_chain_delete(struct group_work *work) {
    Redoubt__IdentityLog *log = work->log->identities;

    if (log->chain != NULL) {
        delete_parts(work, log->chain->first, log->chain->end + log->chain->staged);
    }
    redoubt__identity_chain__free_unpacked(log->chain, NULL);
    log->chain = NULL;
    identities_forget_marks(work);
    identities_drop_transfer(work);
}
