/* The decoded batch lives in wiped memory within a budget and is changed in place into what may be
 * stored: what belongs to the sender's region alone is dropped. The command is built of borrowed
 * pieces of it and of freshly sealed values, encoded, and everything is gone before this returns.
 */
#include "replication/inbound.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/text.h"
#include "base/wipe.h"
#include "model/secret_id.h"
#include "net/peer_regions.h"
#include "replication/directory_page.h"
#include "replication/groups/group_discovery.h"
#include "replication/groups/group_inbound.h"
#include "replication/groups/group_inbound_keys.h"
#include "replication/groups/witness_inbound.h"
#include "replication/groups/witness_seal.h"
#include "replication/identities/deactivation_exchange.h"
#include "replication/inbound_check.h"
#include "replication/inbound_values.h"
#include "replication/wire.h"
#include "state/commands/envelope.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/parts.h"
#include "storage/groups/group_role.h"
#include "storage/groups/groups.h"
#include "storage/groups/owned_keys.h"
#include "storage/lives.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

struct work {
    const struct inbound_context *context;
    struct wire_memory memory;
    Redoubt__WireBatch *wire; /* owned */
    struct view *view;        /* owned */
    bool takes_parts;         /* the region knows them */
    bool is_group; /* the batch is a failover group's message, and `items` are its page */
    unsigned region_level;
    Redoubt__InboundItem *items;
    Redoubt__InboundItem **item_ptrs;
    struct sealed_values *sealed;  /* one an item */
    struct proposal *prerequisite; /* owned: what must be in the state first */
    /* These members hold the only item of the group of the identities. */
    struct directory_answer directory;
    Redoubt__IdentityPart identities;
};

static void work_fini(struct work *work) {
    if (work->wire != NULL && work->sealed != NULL) {
        for (size_t i = 0; i < work->wire->n_items; i++) {
            if (work->sealed[i].key_name != NULL && work->items[i].secret != NULL) {
                work->items[i].secret->kms_key_id = NULL; /* it was borrowed */
            }
            sealed_values_fini(&work->sealed[i]);
            free(work->items != NULL ? work->items[i].keys : NULL);
        }
    }
    directory_answer_fini(&work->directory);
    free(work->items);
    free(work->item_ptrs);
    free(work->sealed);
    view_free(work->view);
    if (work->wire != NULL) {
        redoubt__wire_batch__free_unpacked(work->wire, &work->memory.allocator);
    }
    proposal_free(work->prerequisite);
}

/* ---- The head ---- */

static enum errc check_head(const struct work *work, const char *peer_region, struct err *err) {
    const Redoubt__WireBatch *wire = work->wire;

    if (wire->from_region == NULL || strcmp(wire->from_region, peer_region) != 0) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "the batch's sender does not match its certificate, which is for %s",
                       peer_region);
    }
    if (wire->to_region == NULL || strcmp(wire->to_region, work->context->region) != 0) {
        return err_set(err, ERR_MALFORMED, "the batch is not for this region");
    }
    if (wire->n_items > LIMIT_BATCH_ITEMS) {
        return err_set(err, ERR_MALFORMED, "a batch may have at most %d items", LIMIT_BATCH_ITEMS);
    }
    return OK;
}

/* If the region already has LIMIT_PEERS peers, the addresses of a new peer are ignored, so that the
 * batch which carried them is still applied. */
enum errc inbound_learn_addresses(const struct view *view, char *region, char *addresses,
                                  struct proposal **ret) {
    Redoubt__PeerSet command = REDOUBT__PEER_SET__INIT;
    Redoubt__Peer given = REDOUBT__PEER__INIT;
    Redoubt__Peer *known = NULL;
    struct err unused;
    size_t n = 0;

    *ret = NULL;
    if (peer_addresses_check(region, addresses, &unused) != OK) {
        return OK;
    }
    enum errc code = view_peer(view, region, &known);

    if (code == OK && known == NULL) {
        code = view_count_peers(view, &n);
    }
    const bool is_news =
        known == NULL
            ? n < LIMIT_PEERS
            : !known->removed && (known->learned == NULL || strcmp(known->learned, addresses) != 0);

    redoubt__peer__free_unpacked(known, NULL);
    if (code != OK || !is_news) {
        return code;
    }
    LOG_INFO("peers.learned", F_STR("region", region), F_STR("addresses", addresses));
    given.name = region;
    given.learned = addresses;
    command.peer = &given;
    *ret = proposal_new(COMMAND_PEER_SET, &command.base);
    return *ret != NULL ? OK : ERR_NO_MEMORY;
}

/* ---- Dropping what is not ours to store ---- */

/* Fields of a later release. They would be kept in records for ever without a limit of their own.
 */
static void drop_unknown(struct work *work, ProtobufCMessage *message) {
    for (unsigned i = 0; i < message->n_unknown_fields; i++) {
        work->memory.allocator.free(&work->memory, message->unknown_fields[i].data);
    }
    message->n_unknown_fields = 0;
}

static void drop_text(struct work *work, char **text) {
    if (*text != NULL) {
        work->memory.allocator.free(&work->memory, *text);
        *text = NULL;
    }
}

static void clean_rotation(struct work *work, Redoubt__Rotation *rotation) {
    if (rotation == NULL) {
        return;
    }
    drop_unknown(work, &rotation->base);
    for (size_t i = 0; i < rotation->n_external_metadata; i++) {
        drop_unknown(work, &rotation->external_metadata[i]->base);
    }
}

static void clean_secret(struct work *work, Redoubt__Secret *secret) {
    drop_unknown(work, &secret->base);
    drop_text(work, &secret->kms_key_id);
    drop_text(work, &secret->link_kms_key_id);
    redoubt__origin__free_unpacked(secret->replica_of, &work->memory.allocator);
    redoubt__origin__free_unpacked(secret->promoted_from, &work->memory.allocator);
    redoubt__successor__free_unpacked(secret->successor, &work->memory.allocator);
    if (!work->is_group) {
        redoubt__rotation_work__free_unpacked(secret->rotation_work, &work->memory.allocator);
        redoubt__grouped__free_unpacked(secret->group, &work->memory.allocator);
        secret->rotation_work = NULL;
        secret->group = NULL;
        secret->has_imported_ms = false;
    }
    secret->replica_of = NULL;
    secret->promoted_from = NULL;
    secret->successor = NULL;
    secret->has_last_accessed_day = false;
    secret->has_created_seq = false;
    secret->has_own_kms_key = false;
    for (size_t i = 0; i < secret->n_tags; i++) {
        drop_unknown(work, &secret->tags[i]->base);
    }
    clean_rotation(work, secret->rotation);
    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        drop_unknown(work, &version->base);
        drop_text(work, &version->key_id);
        for (size_t k = 0; k < version->n_other_key_ids; k++) {
            drop_text(work, &version->other_key_ids[k]);
        }
        version->n_other_key_ids = 0;
        if (!work->is_group || work->region_level < LEVEL_OF_FORMER_KEYS) {
            redoubt__regional_name__free_unpacked(version->former_key, &work->memory.allocator);
            version->former_key = NULL;
        }
        version->has_digest = false;
        version->has_group_stamp = version->has_group_stamp && work->is_group;
        version->has_last_accessed_day = false;
    }
}

/* ---- Items ---- */

static enum errc make_prerequisite(struct work *work, const char *account, struct err *err) {
    Redoubt__KeyCreate command = REDOUBT__KEY_CREATE__INIT;
    char alias[] = VAULT_DEFAULT_ALIAS;
    char account_copy[LIMIT_ACCOUNT + 1];
    enum errc code =
        vault_new_key(work->context->keyring, work->context->world, account, &command.key, err);

    if (code != OK) {
        return code;
    }
    memcpy(account_copy, account, sizeof(account_copy)); /* checked: twelve digits */
    command.account = account_copy;
    command.alias = alias;
    work->prerequisite = proposal_new(COMMAND_KEY_CREATE, &command.base);
    redoubt__key__free_unpacked(command.key, NULL);
    return work->prerequisite == NULL ? err_default(err, ERR_NO_MEMORY) : OK;
}

static void item_decide(Redoubt__InboundItem *item, Redoubt__Verdict verdict) {
    item->has_verdict = true;
    item->verdict = verdict;
    item->secret = NULL;
    item->values = NULL;
    item->n_values = 0;
}

/* Borrows from `wire`. */
static void item_identify(Redoubt__InboundItem *item, const Redoubt__WireItem *wire,
                          bool keeps_names) {
    item->has_kind = wire->has_kind;
    item->kind = wire->kind;
    item->has_generation = wire->has_generation;
    item->generation = wire->generation;
    item->has_revision = wire->has_revision;
    item->revision = wire->revision;
    item->has_promoted_ms = wire->has_promoted_ms;
    item->promoted_ms = wire->promoted_ms;
    item->has_lets_rotate = item->lets_rotate = wire->lets_rotate;
    item->has_force = wire->has_force;
    item->force = wire->force && !keeps_names;
    item->gaps = wire->gaps;
    item->n_gaps = wire->n_gaps;
    item->has_last_accessed_day = wire->has_last_accessed_day;
    item->last_accessed_day = wire->last_accessed_day;
    if (inbound_item_is_named(wire)) {
        item->account = wire->account;
        item->name = wire->name;
        item->suffix = wire->suffix;
    }
}

static enum errc take_upsert(struct work *work, size_t at, struct err *err) {
    Redoubt__WireItem *wire = work->wire->items[at];
    Redoubt__InboundItem *item = &work->items[at];
    struct sealed_values *sealed = &work->sealed[at];
    const struct inbound_batch batch = {.context = work->context,
                                        .view = work->view,
                                        .wire = work->wire,
                                        .is_group = work->is_group,
                                        .region_level = work->region_level,
                                        .items = work->items};
    const enum errc code = inbound_values_seal(&batch, at, sealed, err);

    if (code == ERR_RESOURCE_NOT_FOUND) {
        return make_prerequisite(work, wire->account, err);
    }
    if (code == ERR_OUTDATED) { /* the repetition of a pending name brings its keys along */
        item_decide(item, REDOUBT__VERDICT__VERDICT_NEED_VALUES);
        return OK;
    }
    if (code == ERR_INVALID_PARAMETER || code == ERR_ENCRYPTION_FAILURE ||
        code == ERR_ACCESS_DENIED) {
        item_decide(item, code == ERR_ACCESS_DENIED ? REDOUBT__VERDICT__VERDICT_DENIED_THERE
                                                    : REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE);
        return OK;
    }
    if (code != OK) {
        return code;
    }
    clean_secret(work, wire->secret);
    if (work->is_group) {
        wire->secret->kms_key_id = sealed->key_name;
    } else {
        wire->secret->kms_key_id = wire->kms_key_id; /* handed over */
        wire->kms_key_id = NULL;
    }
    item->secret = wire->secret;
    item->values = sealed->ptrs;
    item->n_values = sealed->n;
    return OK;
}

static bool is_part(const Redoubt__WireItem *wire) {
    return wire->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PART;
}

/* The sender's failure must not replace the record that the name needs a mapping. NEED_VALUES comes
 * with a secret that `redoubt dev --test` holds, and with an abridged item. */
static enum errc take_failure(struct work *work, size_t at, struct err *err) {
    const Redoubt__WireItem *wire = work->wire->items[at];
    bool awaits_mapping = false;
    const enum errc code =
        group_inbound_awaits_mapping(work->view, work->wire, wire, &awaits_mapping);

    item_decide(&work->items[at], awaits_mapping ? REDOUBT__VERDICT__VERDICT_DENIED_THERE
                                  : wire->failure == REDOUBT__VERDICT__VERDICT_NEED_VALUES
                                      ? REDOUBT__VERDICT__VERDICT_NEED_VALUES
                                      : REDOUBT__VERDICT__VERDICT_VALUE_UNREADABLE);
    return code == OK ? OK : err_default(err, code);
}

static enum errc take_identities(struct work *work, struct err *err) {
    const Redoubt__WireItem *wire = work->wire->items[0];
    const char *writer = wire->sealer != NULL ? wire->sealer : work->wire->from_region;
    Redoubt__IdentityPart *part = &work->identities;
    unsigned level = 0;

    if (work->wire->n_items != 1 || !texts_are_equal(wire->name, IDENTITY_GROUP) ||
        !texts_are_equal(wire->account, "") || wire->generation > INT64_MAX ||
        directory_answer_read(&work->directory, writer, wire->directory_page.data,
                              wire->directory_page.len) != OK ||
        work->directory.page->to == NULL) {
        return err_set(err, ERR_MALFORMED, "the page of the identities is malformed");
    }
    const Redoubt__DirectoryPage *page = work->directory.page;
    /* Store the page's list of deleted and deactivated access keys before its other changes. If the
     * sending region is lost after our acknowledgement, this region still knows of those keys. */
    enum errc code =
        deactivation_page_take(work->view, work->context->region, page, &work->prerequisite);

    if (work->prerequisite != NULL) {
        return OK;
    }
    code = code == OK ? view_level(work->view, &level) : code;
    code =
        code == OK ? directory_answer_seal(work->context->keyring, level, &work->directory) : code;
    *part = *wire->identities;
    if (wire->sealer == NULL) { /* a page from a witness has its place in the witness's chain */
        directory_page_place(page, part);
    }
    part->puts = page->puts;
    part->n_puts = page->n_puts;
    part->deletes = page->deletes;
    part->n_deletes = page->n_deletes;
    work->items[0].account = wire->account;
    work->items[0].name = wire->name;
    work->items[0].ballot = wire->ballot;
    work->items[0].identities = part;
    return code == OK ? OK : err_default(err, code);
}

static enum errc take_group_item(struct work *work, size_t at, struct err *err) {
    const Redoubt__WireItem *wire = work->wire->items[at];
    Redoubt__InboundItem *item = &work->items[at];

    if (work->context->is_witness) {
        item->name = wire->name;
        item->sealed = wire->sealed;
        item->identities = wire->identities;
        return wire->has_failure && wire->name != NULL ? take_failure(work, at, err) : OK;
    }
    item->origin = wire->origin;
    if (wire->identities != NULL) {
        return take_identities(work, err);
    }
    struct key_item place;
    const bool is_of_key =
        wire->name != NULL && key_item_parse(wire->name, &place) && account_is_valid(wire->account);

    if (!(is_of_key || inbound_place_is_valid(wire->account, wire->name)) ||
        wire->generation > INT64_MAX) {
        return err_set(err, ERR_MALFORMED, "an item of the page has an invalid name or stamp");
    }
    item->account = wire->account;
    item->name = wire->name;
    item->force = wire->force;
    item->ballot = wire->ballot;
    item->alias_target = wire->alias_target;
    item->dated_alias_target = wire->dated_alias_target;
    item->grant = wire->grant;
    const enum errc code =
        group_inbound_wrap_keys(work->context->keyring, &work->memory.allocator, wire, item);

    if (code != OK || is_of_key) {
        return code;
    }
    if (wire->n_older_versions > 0 && work->region_level >= LEVEL_OF_ABRIDGED_ITEMS) {
        item->older_versions = wire->older_versions;
        item->n_older_versions = wire->n_older_versions;
    } else if (wire->has_failure) {
        return take_failure(work, at, err);
    }
    if (wire->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT && inbound_item_is_valid(wire) &&
        grouped_is_valid(wire->secret->group)) {
        return take_upsert(work, at, err);
    }
    if (wire->kind != REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE) {
        item_decide(item, REDOUBT__VERDICT__VERDICT_REFUSED);
    }
    return OK;
}

/* Ends early, with work->prerequisite set, when another command must be applied first. */
static enum errc take_items(struct work *work, struct err *err) {
    size_t n = work->wire->n_items;
    size_t room = n == 0 ? 1 : n;

    work->items = calloc(room, sizeof(*work->items));
    work->item_ptrs = calloc(room, sizeof(*work->item_ptrs));
    work->sealed = calloc(room, sizeof(*work->sealed));
    if (!work->items || !work->item_ptrs || !work->sealed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < n && work->prerequisite == NULL; i++) {
        const Redoubt__WireItem *wire = work->wire->items[i];
        enum errc code = OK;
        redoubt__inbound_item__init(&work->items[i]);
        work->item_ptrs[i] = &work->items[i];
        item_identify(&work->items[i], wire, work->context->keeps_names);
        work->items[i].has_is_only_copy = work->items[i].is_only_copy =
            wire->force && work->region_level >= LEVEL_OF_OVERWRITTEN;
        if (work->region_level >= LEVEL_OF_GROUPS && wire->epoch_ms > 0) {
            FIELD_SET(&work->items[i], epoch_ms, wire->epoch_ms);
            work->items[i].feeders = wire->feeders;
            work->items[i].n_feeders = wire->n_feeders;
        }
        if (work->is_group) {
            code = take_group_item(work, i, err);
        } else if (!inbound_item_is_valid(wire) || (is_part(wire) && !work->takes_parts)) {
            item_decide(&work->items[i], REDOUBT__VERDICT__VERDICT_REFUSED);
        } else if (is_part(wire) || wire->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT) {
            code = take_upsert(work, i, err);
        } else if (wire->kind == REDOUBT__OUTBOX_KIND__OUTBOX_READ &&
                   work->region_level >= LEVEL_OF_REPLICA_KEYS && wire->replica_key != NULL) {
            drop_unknown(work, &wire->replica_key->base);
            work->items[i].replica_key = wire->replica_key;
        }
        if (code != OK) {
            return code;
        }
    }
    return OK;
}

static enum errc make_proposal(struct work *work, struct proposal **ret, struct err *err) {
    Redoubt__InboundBatch command = REDOUBT__INBOUND_BATCH__INIT;
    Redoubt__GroupReceive receive = REDOUBT__GROUP_RECEIVE__INIT;
    const ProtobufCMessage *message = work->is_group ? &receive.base : &command.base;
    struct proposal *proposal;

    command.from_region = work->wire->from_region;
    command.items = work->item_ptrs;
    command.n_items = work->wire->n_items;
    command.has_now_ms = true;
    command.now_ms = world_wall_ms(work->context->world);
    command.has_complete_ms = work->wire->has_complete_ms;
    command.complete_ms = work->wire->complete_ms;
    command.has_waiting = work->wire->has_waiting;
    command.waiting = work->wire->waiting;
    command.standing = work->wire->standing;
    receive.from_region = command.from_region;
    receive.report = work->wire->group;
    receive.page = work->wire->page;
    receive.items = command.items;
    receive.n_items = command.n_items;
    FIELD_SET(&receive, now_ms, command.now_ms);
    /* Sealing adds about 200 bytes a value. A sender that keeps LIMIT_BATCH_BYTES cannot come near.
     */
    if (protobuf_c_message_get_packed_size(message) > LIMIT_COMMAND - ENVELOPE_SIZE) {
        return err_set(err, ERR_MALFORMED, "the batch is too large for one command");
    }
    proposal =
        proposal_new(work->is_group ? COMMAND_GROUP_RECEIVE : COMMAND_INBOUND_BATCH, message);
    if (proposal == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    proposal->is_backlog = true; /* clients of this region go first */
    /* An empty batch without a watermark asks whether this region can commit. */
    if (work->wire->n_items == 0 && (work->is_group || command.has_complete_ms) &&
        (receive.page == NULL || receive.page->after == receive.page->through)) {
        proposal->heartbeat_stream = wire_heartbeat_stream(proposal->type, command.from_region,
                                                           work->is_group ? receive.report : NULL);
    }
    *ret = proposal;
    return OK;
}

/* What this region says it speaks: not more than all of its nodes do. */
static enum errc level_of_answers(const struct view *view, uint32_t *ret) {
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    *ret = level >= LEVEL_OF_PARTS ? WIRE_LEVEL : WIRE_LEVEL_OF_PARTS - 1;
    return code;
}

/* Puts the page of a failover group's message in the place of the batch's items. */
static enum errc take_group(struct work *work, unsigned level, struct err *err) {
    Redoubt__WireBatch *wire = work->wire;
    const Redoubt__GroupConfig *config = wire->group->config;

    if (!work->context->is_trusted && !work->context->is_from_witness) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "only regions that share their identities can be in a failover group");
    }
    if (wire->n_items > 0 || !group_report_is_valid(wire->group) ||
        wire->n_group_items > LIMIT_GROUP_PAGE_CHANGES + LIMIT_GROUP_PAGE_PENDING) {
        return err_set(err, ERR_MALFORMED, "the message of the failover group is malformed");
    }
    if (config != NULL && (config_is_sealed(config) != work->context->is_witness ||
                           (work->context->is_witness ? group_find_member : group_find_witness)(
                               config, work->context->region) != NULL)) {
        return err_set(err, ERR_MALFORMED, "the group mistakes this region for a %s",
                       work->context->is_witness ? "full member" : "witness");
    }
    /* Nodes of an earlier release would apply such a message differently. */
    if (config != NULL && config->n_witnesses > 0 && level < LEVEL_OF_WITNESSES) {
        return err_set(err, ERR_MALFORMED, "the region's level is too low for a witness");
    }
    if (config != NULL && config->owns_keys && group_has_alias_targets(config) &&
        level < LEVEL_OF_ALIAS_TARGETS) {
        return err_set(err, ERR_MALFORMED, "the region's level is too low for the group's aliases");
    }
    if (config != NULL && config->fixed_home != NULL && level < LEVEL_OF_FIXED_REGIONS) {
        return err_set(err, ERR_MALFORMED, "the region's level is too low for fixed regions");
    }
    if (config != NULL && config_is_of_identities(config) && level < LEVEL_OF_IDENTITY_GROUP) {
        return err_set(err, ERR_MALFORMED,
                       "the region's level is too low for the group of the identities");
    }
    if ((wire->group->self->owns_keys || wire->group->self->has_prefix_length) &&
        level < LEVEL_OF_GROUP_KEYS) {
        return err_set(err, ERR_MALFORMED,
                       "the region's level is too low for a group with keys or a widened prefix");
    }
    wire->items = wire->group_items;
    wire->n_items = wire->n_group_items;
    wire->group_items = NULL;
    wire->n_group_items = 0;
    work->is_group = true;
    if (work->context->position != NULL) {
        *work->context->position = page_position_of(wire->group, wire->page);
    }
    return OK;
}

/* Replaces a witness's batch by the batch that a full member would have sent. */
static enum errc open_witness_batch(struct work *work, struct err *err) {
    AUTO(buf_fini) struct buf opened;

    buf_init(&opened, LIMIT_PEER_BODY);
    const enum errc code =
        witness_message_open(work->view, work->context->keyring, work->wire, &opened);

    if (code != OK) {
        metric_add(METRIC_WITNESS_REJECTED, code == ERR_CRYPTO ? 1 : 0);
        return err_set(err,
                       code == ERR_CRYPTO               ? ERR_ACCESS_DENIED
                       : code == ERR_RESOURCE_NOT_FOUND ? ERR_UNAVAILABLE
                                                        : code,
                       "%s", witness_seal_failure(code));
    }
    redoubt__wire_batch__free_unpacked(work->wire, &work->memory.allocator);
    work->wire = NULL;
    wire_memory_init(&work->memory, LIMIT_PEER_DECODE);
    return wire_read_batch(&work->memory, opened.data, opened.len, &work->wire);
}

static enum errc prepare(struct work *work, const char *peer_region, const uint8_t *data,
                         size_t len, struct proposal **ret, struct err *err) {
    enum errc code = wire_read_batch(&work->memory, data, len, &work->wire);
    uint32_t level;
    unsigned region_level = 0;

    if (code != OK) {
        return err_set(err, code, "the batch cannot be decoded");
    }
    code = check_head(work, peer_region, err);
    if (code != OK) {
        return code;
    }
    work->view = view_new(work->context->engine);
    if (work->view == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (work->context->is_witness && work->wire->group == NULL) {
        return err_set(err, ERR_ACCESS_DENIED, "a witness stores no replicas");
    }
    code = work->context->is_from_witness ? open_witness_batch(work, err) : OK;
    if (code != OK) {
        return code;
    }
    code = level_of_answers(work->view, &level);
    if (code == OK) {
        code = view_level(work->view, &region_level);
    }
    if (code != OK) {
        return err_default(err, code);
    }
    if (work->context->wants_groups != NULL) {
        *work->context->wants_groups = work->wire->wants_groups && work->context->is_trusted;
    }
    work->region_level = region_level;
    work->takes_parts = level >= WIRE_LEVEL_OF_PARTS;
    if (work->wire->group != NULL && region_level >= LEVEL_OF_GROUPS) {
        code = take_group(work, region_level, err);
    } else if (level >= WIRE_LEVEL && work->wire->addresses != NULL) {
        code = inbound_learn_addresses(work->view, work->wire->from_region, work->wire->addresses,
                                       &work->prerequisite);
    }
    if (code == OK && work->prerequisite == NULL) {
        code = take_items(work, err);
    }
    if (code == OK && work->prerequisite == NULL) {
        code = make_proposal(work, ret, err);
    }
    return code;
}

enum errc inbound_prepare(const struct inbound_context *context, const char *peer_region,
                          const uint8_t *data, size_t len, struct proposal **ret,
                          bool *ret_prerequisite, struct err *err) {
    struct work work = {.context = context};
    struct err cause = {0};
    enum errc code;

    if (keyring_is_sealed(context->keyring)) {
        return err_default(err, ERR_SEALED);
    }
    if (len > LIMIT_PEER_BODY) {
        return err_set(err, ERR_MALFORMED, "the batch exceeds the size limit");
    }
    wire_memory_init(&work.memory, LIMIT_PEER_DECODE);
    code = prepare(&work, peer_region, data, len, ret, &cause);
    if (code == OK) {
        *ret_prerequisite = work.prerequisite != NULL;
        if (work.prerequisite != NULL) {
            *ret = work.prerequisite;
            work.prerequisite = NULL;
        }
    } else if (cause.code == code) {
        (void)err_set(err, code, "%s", cause.message);
    } else {
        (void)err_default(err, code);
    }
    work_fini(&work);
    return code;
}

enum errc inbound_answer(const struct inbound_context *context, const Redoubt__Result *result,
                         struct buf *out) {
    Redoubt__WireVerdicts answer = REDOUBT__WIRE_VERDICTS__INIT;
    char region[LIMIT_REGION_NAME + 1];
    struct view *view;
    enum errc code;

    if (result->code != OK) {
        return errc_is_known((int)result->code) ? (enum errc)result->code : ERR_CORRUPT;
    }
    CHECK(strlen(context->region) < sizeof(region));
    memcpy(region, context->region, strlen(context->region) + 1);
    answer.region = region;
    answer.verdicts = result->verdicts;
    answer.n_verdicts = result->n_verdicts;
    answer.group = result->group_report;
    view = view_new(context->engine);
    if (view == NULL) {
        return ERR_NO_MEMORY;
    }
    code = level_of_answers(view, &answer.level);
    if (code == OK && context->is_from_witness && answer.group != NULL) {
        code = witness_response_seal(view, context->keyring, answer.group, out);
        answer.group = NULL;
    }
    if (code == OK && context->peer_region != NULL && !context->is_from_witness) {
        code = standing_load(view, context->peer_region, &answer.standing);
    }
    if (code == OK && context->wants_groups != NULL && *context->wants_groups) {
        code = group_discovery_answer(view, context->peer_region, out);
    }
    view_free(view);
    if (code != OK) {
        redoubt__standing__free_unpacked(answer.standing, NULL);
        return code;
    }
    answer.has_level = true;
    (void)wire_append(out, &answer.base);
    redoubt__standing__free_unpacked(answer.standing, NULL);
    return out->failed ? ERR_NO_MEMORY : OK;
}
