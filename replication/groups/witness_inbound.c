#include "replication/groups/witness_inbound.h"

#include "replication/groups/witness_items.h"
#include "replication/groups/witness_reports.h"
#include "replication/wire.h"
#include "state/commands/groups/group_valid.h"

/* Nothing proves that a witness has left out no row, so the page has no `complete`. The new epoch
 * then forks at the candidate's own position. A former primary that returns keeps the rows above
 * that fork as conflicts if the group lacks them. */
static Redoubt__GroupPage page_of(const Redoubt__GroupPage *told) {
    Redoubt__GroupPage page = REDOUBT__GROUP_PAGE__INIT;

    FIELD_SET(&page, after, told->after);
    FIELD_SET(&page, through, told->through);
    FIELD_SET(&page, is_last, told->is_last);
    page.suspects_after = told->suspects_after;
    page.suspects_through = told->suspects_through;
    return page;
}

enum errc witness_message_open(const struct view *view, struct keyring *keyring,
                               const Redoubt__WireBatch *batch, struct buf *out) {
    if (!group_report_is_valid(batch->group) || batch->n_items > 0 ||
        batch->n_group_items > LIMIT_GROUP_PAGE_CHANGES) {
        return ERR_ACCESS_DENIED;
    }
    AUTO(witness_seal_fini) struct witness_seal seal;
    Redoubt__WireBatch opened = REDOUBT__WIRE_BATCH__INIT;
    Redoubt__WireItem *items[LIMIT_GROUP_PAGE_CHANGES];
    Redoubt__GroupPage page;

    witness_seal_init(&seal, view, keyring, batch->group->id);
    opened.from_region = batch->from_region;
    opened.to_region = batch->to_region;
    opened.group = witness_report_open(&seal, batch->group);
    opened.group_items = items;
    if (batch->page != NULL) {
        page = page_of(batch->page);
        opened.page = &page;
    }
    for (size_t i = 0; i < batch->n_group_items; i++) {
        items[opened.n_group_items++] = witness_item_open(&seal, batch->group_items[i]);
    }
    return seal.code == OK && !wire_append(out, &opened.base) ? ERR_NO_MEMORY : seal.code;
}

enum errc witness_response_seal(const struct view *view, struct keyring *keyring,
                                const Redoubt__GroupReport *report, struct buf *out) {
    AUTO(witness_seal_fini) struct witness_seal seal;
    Redoubt__WireVerdicts response = REDOUBT__WIRE_VERDICTS__INIT;

    witness_seal_init(&seal, view, keyring, report->id);
    response.group = witness_report_seal(&seal, report);
    return seal.code == OK && !wire_append(out, &response.base) ? ERR_NO_MEMORY : seal.code;
}
