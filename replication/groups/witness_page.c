#include "replication/groups/witness_page.h"

#include "storage/groups/sealed_items.h"

#include <stdlib.h>

/* Returns the position at which a candidate's transfer begins: after the newest state that the
 * candidate is known to have, or else at the whole copy. */
static uint64_t first_position(const Redoubt__IdentityLog *log, uint64_t marked) {
    uint64_t position = log->chain->first;

    for (size_t i = 0; i < log->n_marks; i++) {
        if (log->marks[i]->stamp <= marked && log->marks[i]->revision < log->chain->end) {
            position = log->marks[i]->revision;
        }
    }
    return position;
}

static enum errc add_chain_part(const struct group_message *message, struct stored_item *stored) {
    const Redoubt__IdentityLog *log = message->log->identities;
    const Redoubt__DirectoryPlace *staged =
        group_peer_agrees(message->group, message->to) ? message->to->staged : NULL;
    Redoubt__SealedItem *sealed = stored->sealed;

    if (log->chain == NULL || sealed->n_parts != 0) {
        return ERR_CORRUPT;
    }
    const bool continues = staged != NULL && staged->revision > log->chain->first &&
                           staged->revision < log->chain->end;
    const uint64_t position =
        continues ? staged->revision : first_position(log, message->to->marked);

    redoubt__identity_part__init(&stored->part);
    redoubt__directory_place__init(&stored->from);
    redoubt__directory_place__init(&stored->to);
    FIELD_SET(&stored->from, revision, position);
    FIELD_SET(&stored->to, revision, position + 1);
    stored->part.from = continues ? &stored->from : NULL;
    stored->part.to = &stored->to;
    sealed->parts = calloc(1, sizeof(Redoubt__SealedPart *));
    if (sealed->parts == NULL) {
        return ERR_NO_MEMORY;
    }
    sealed->n_parts = 1;
    return view_sealed_part(message->view, message->group->id, chain_tag_at(position).bytes,
                            &sealed->parts[0]);
}

static enum errc load_parts(const struct group_message *message, Redoubt__SealedItem *sealed) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < sealed->n_parts; i++) {
        Redoubt__SealedPart *listed = sealed->parts[i];

        code = listed->tag.len == SEALED_TAG ? view_sealed_part(message->view, message->group->id,
                                                                listed->tag.data, &sealed->parts[i])
                                             : ERR_CORRUPT;
        if (sealed->parts[i] != listed) {
            redoubt__sealed_part__free_unpacked(listed, NULL);
        }
    }
    return code;
}

enum errc witness_page_fill(const struct group_message *message, struct stored_item *stored,
                            Redoubt__WireItem *item) {
    const enum errc code =
        view_sealed_item(message->view, message->group->id, item->name, &stored->sealed);

    if (code != OK || stored->sealed == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    item->sealed = stored->sealed;
    if (message->log->identities == NULL) {
        return load_parts(message, stored->sealed);
    }
    item->identities = &stored->part;
    return add_chain_part(message, stored);
}

void stored_item_fini(struct stored_item *stored) {
    sealed_item_release(&stored->sealed);
}
