#include "replication/groups/witness_items.h"

#include "base/bytes.h"
#include "state/commands/state.h"

#include <string.h>

/* A seal shows only that some holder of the key has written the item. This function therefore
 * checks the fields that this file reads, and the receiver checks the others as in any page. */
static Redoubt__WireItem *open_item(struct witness_seal *seal, enum seal_purpose purpose,
                                    const uint8_t *tag, ProtobufCBinaryData sealed) {
    Redoubt__WireItem *item =
        witness_open_message(seal, purpose, tag, &redoubt__wire_item__descriptor, sealed);
    bool is_valid = item != NULL && (item->identities == NULL || item->identities->to != NULL);

    for (size_t i = 0; is_valid && i < item->n_keys; i++) {
        is_valid = item->keys[i]->key != NULL && item->keys[i]->key->id != NULL;
    }
    return witness_seal_require(seal, is_valid) ? item : NULL;
}

/* `sealed` must have room for the part. `plain` is NULL if the witness has the part already. */
static void add_part(struct witness_seal *seal, Redoubt__SealedItem *sealed,
                     ProtobufCBinaryData tag, const Redoubt__WireItem *plain) {
    Redoubt__SealedPart *part = witness_message_new(seal, &redoubt__sealed_part__descriptor);

    if (part == NULL) {
        return;
    }
    FIELD_SET(part, tag, tag);
    if (plain != NULL) {
        FIELD_SET(part, data, witness_seal_message(seal, SEAL_PART, tag.data, &plain->base));
    }
    sealed->parts[sealed->n_parts++] = part;
}

/* --- Secrets --- */

/* The tag names one value of one secret, so the witness can keep the value for later states. */
static ProtobufCBinaryData value_tag(struct witness_seal *seal, const Redoubt__WireItem *item,
                                     const Redoubt__Version *version) {
    Redoubt__WireItem place = REDOUBT__WIRE_ITEM__INIT;
    Redoubt__WireValue value = REDOUBT__WIRE_VALUE__INIT, *values = &value;

    place.name = item->name;
    place.suffix = item->suffix;
    FIELD_SET(&place, generation, version->group_stamp);
    FIELD_SET(&place, epoch_ms, version->created_ms);
    value.version_id = version->id;
    place.values = &values;
    place.n_values = 1;
    return witness_digest(seal, SEAL_VALUE_TAG, &place.base);
}

/* Each value is a part of its own, together with the KMS keys that a candidate may need for it. */
static void seal_values(struct witness_seal *seal, Redoubt__WireItem *body,
                        Redoubt__SealedItem *ret) {
    size_t next = 0; /* the item's values have the order of their versions */

    for (size_t i = 0; seal->code == OK && i < body->secret->n_versions; i++) {
        const Redoubt__Version *version = body->secret->versions[i];
        Redoubt__WireItem part = REDOUBT__WIRE_ITEM__INIT;
        const bool is_sent =
            next < body->n_values && strcmp(body->values[next]->version_id, version->id) == 0;

        if (is_sent) {
            part.values = &body->values[next++];
            part.n_values = 1;
            part.keys = body->keys;
            part.n_keys = body->n_keys;
        }
        if (version->has_kind) {
            add_part(seal, ret, value_tag(seal, body, version), is_sent ? &part : NULL);
        }
    }
    body->n_values = body->n_keys = 0;
}

static void add_keys(struct witness_seal *seal, Redoubt__WireItem *body,
                     const Redoubt__WireItem *part) {
    Redoubt__WireKey **keys =
        witness_alloc(seal, (body->n_keys + part->n_keys) * sizeof(Redoubt__WireKey *));
    size_t n = 0;

    for (; keys != NULL && n < body->n_keys; n++) {
        keys[n] = body->keys[n];
    }
    for (size_t i = 0; keys != NULL && i < part->n_keys; i++) {
        size_t at = 0;

        while (at < n && strcmp(keys[at]->key->id, part->keys[i]->key->id) != 0) {
            at++;
        }
        keys[at] = part->keys[i];
        n += at == n ? 1 : 0;
    }
    body->keys = keys;
    body->n_keys = n;
}

static void open_values(struct witness_seal *seal, const Redoubt__SealedItem *sealed,
                        Redoubt__WireItem *body) {
    body->values = witness_alloc(seal, body->secret->n_versions * sizeof(Redoubt__WireValue *));
    for (size_t i = 0; seal->code == OK && i < body->secret->n_versions; i++) {
        const Redoubt__Version *version = body->secret->versions[i];

        if (version->has_kind && witness_seal_require(seal, body->n_values < sealed->n_parts)) {
            const Redoubt__WireItem *part =
                open_item(seal, SEAL_PART, value_tag(seal, body, version).data,
                          sealed->parts[body->n_values]->data);

            if (part != NULL && witness_seal_require(seal, part->n_values == 1)) {
                body->values[body->n_values++] = part->values[0];
                add_keys(seal, body, part);
            }
        }
    }
}

/* --- The identities --- */

/* A link names a state of the directory in one epoch: the state at a stamp if `place` is NULL, and
 * otherwise a place within a transfer. Each part is sealed with the link that it follows and the
 * link that it leads to. A witness therefore cannot leave out, repeat or reorder parts. */
static Redoubt__DirectoryPlace *link_new(struct witness_seal *seal,
                                         const Redoubt__GroupEpoch *epoch, uint64_t stamp,
                                         Redoubt__DirectoryPlace *place) {
    Redoubt__DirectoryPlace *link =
        witness_message_new(seal, &redoubt__directory_place__descriptor);
    Redoubt__IdentityPart part = REDOUBT__IDENTITY_PART__INIT;
    Redoubt__WireItem state = REDOUBT__WIRE_ITEM__INIT;

    part.has_since = place == NULL;
    part.since = stamp;
    part.to = place;
    state.identities = &part;
    state.origin = (Redoubt__GroupEpoch *)(uintptr_t)epoch;
    const ProtobufCBinaryData digest = witness_digest(seal, SEAL_CHAIN_LINK, &state.base);

    if (seal->code != OK) {
        return NULL;
    }
    FIELD_SET(link, epoch, get_be64(digest.data));
    return link;
}

static Redoubt__DirectoryPlace *hide_place(struct witness_seal *seal,
                                           const Redoubt__DirectoryPlace *place) {
    Redoubt__DirectoryPlace *copy = place != NULL ? witness_alloc(seal, sizeof(*copy)) : NULL;

    if (copy != NULL) {
        *copy = *place;
        copy->after = witness_hide_name(seal, place->after);
    }
    return copy;
}

/* The parts of the identities are bound to their links, and need no tag. */
static const uint8_t no_tag[SEALED_TAG];

static void seal_identities(struct witness_seal *seal, const Redoubt__GroupEpoch *epoch,
                            Redoubt__WireItem *body, Redoubt__WireItem *ret) {
    const Redoubt__IdentityPart *part = body->identities;
    Redoubt__IdentityPart linked = *part;
    Redoubt__WireItem page = REDOUBT__WIRE_ITEM__INIT;
    Redoubt__DirectoryPlace *end = link_new(seal, epoch, body->generation, NULL);

    linked.from = part->is_first && !part->has_since
                      ? NULL
                      : link_new(seal, epoch, part->since, part->is_first ? NULL : part->from);
    linked.to = part->is_last ? end : link_new(seal, epoch, 0, part->to);
    page.identities = &linked;
    FIELD_SET(&page, directory_page, body->directory_page);
    add_part(seal, ret->sealed, (ProtobufCBinaryData){SEALED_TAG, (uint8_t *)(uintptr_t)no_tag},
             &page);
    ret->identities = witness_alloc(seal, sizeof(*ret->identities));
    body->identities = witness_message_new(seal, &redoubt__identity_part__descriptor);
    body->has_directory_page = false;
    if (seal->code == OK) {
        *ret->identities = *part;
        ret->identities->from = hide_place(seal, part->from);
        ret->identities->to = hide_place(seal, part->to);
        body->identities->to = end;
    }
}

/* The candidate stages the chain like any other transfer. Each place of that transfer is a link
 * together with the witness's position, so the usual check of the places verifies the chain. */
static void open_identities(struct witness_seal *seal, const Redoubt__WireItem *item,
                            Redoubt__WireItem *body) {
    const Redoubt__IdentityPart *told = item->identities;

    if (!witness_seal_require(seal,
                              told != NULL && told->to != NULL && item->sealed->n_parts == 1)) {
        return;
    }
    const Redoubt__WireItem *page =
        open_item(seal, SEAL_PART, no_tag, item->sealed->parts[0]->data);
    Redoubt__IdentityPart *part = page != NULL ? page->identities : NULL;

    if (part == NULL ||
        !witness_seal_require(seal, told->from == NULL ? part->is_first : part->from != NULL)) {
        return;
    }
    FIELD_SET(part, is_first, told->from == NULL);
    FIELD_SET(part, is_last, part->to->epoch == body->identities->to->epoch);
    FIELD_SET(part->to, revision, told->to->revision);
    if (part->is_first) {
        part->from = NULL;
    } else {
        FIELD_SET(part->from, revision, told->from->revision);
    }
    body->identities = part;
    FIELD_SET(body, directory_page, page->directory_page);
}

/* --- Items --- */

Redoubt__WireItem *witness_item_seal(struct witness_seal *seal, const Redoubt__GroupEpoch *epoch,
                                     const Redoubt__WireItem *item) {
    Redoubt__WireItem *ret = witness_message_new(seal, &redoubt__wire_item__descriptor);
    Redoubt__SealedItem *sealed = witness_message_new(seal, &redoubt__sealed_item__descriptor);
    const size_t n_parts = item->secret != NULL ? item->secret->n_versions : 1;
    Redoubt__SealedPart **parts = witness_alloc(seal, n_parts * sizeof(Redoubt__SealedPart *));
    Redoubt__WireItem body = *item;

    if (seal->code != OK) {
        return NULL;
    }
    ret->name = witness_hide_name(seal, item->name);
    FIELD_SET(ret, generation, item->generation);
    ret->has_failure = item->has_failure;
    ret->failure = item->failure;
    if (!item->has_failure && item->generation != 0) {
        ret->sealed = sealed;
        sealed->parts = parts;
        body.sealer = epoch->region;
        if (item->identities != NULL) {
            seal_identities(seal, epoch, &body, ret);
        } else if (item->secret != NULL) {
            seal_values(seal, &body, sealed);
        }
        FIELD_SET(sealed, body, witness_seal_message(seal, SEAL_BODY, NULL, &body.base));
    }
    return seal->code == OK ? ret : NULL;
}

Redoubt__WireItem *witness_item_open(struct witness_seal *seal, const Redoubt__WireItem *item) {
    Redoubt__WireItem *body = witness_seal_require(seal, item->sealed != NULL)
                                  ? open_item(seal, SEAL_BODY, NULL, item->sealed->body)
                                  : NULL;

    if (body == NULL ||
        !witness_seal_require(
            seal, body->generation == item->generation &&
                      texts_are_equal(body->name, witness_reveal_name(seal, item->name)))) {
        return NULL;
    }
    if (body->identities != NULL) {
        open_identities(seal, item, body);
    } else if (body->secret != NULL) {
        open_values(seal, item->sealed, body);
    }
    /* The witness only says that a state is suspect. The ballot comes from the seal. */
    body->ballot =
        item->ballot != NULL ? witness_message_new(seal, &redoubt__group_ballot__descriptor) : NULL;
    if (body->ballot != NULL) {
        body->ballot->epoch = body->origin;
        FIELD_SET(body->ballot, stamp, body->generation);
    }
    return seal->code == OK ? body : NULL;
}
