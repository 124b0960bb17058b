#include "replication/outgoing.h"

#include "base/limits.h"
#include "base/wipe.h"
#include "model/replication_status.h"
#include "model/stages.h"
#include "replication/replicated_fields.h"
#include "replication/standing.h"
#include "replication/wire.h"
#include "state/commands/parts.h"
#include "state/commands/replica_key.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

enum {
    /* Upper bound of the field heads and the id around one value. */
    VALUE_OVERHEAD = LIMIT_TOKEN + 32,
    /* Upper bound of tag and length around one item. */
    ITEM_OVERHEAD = 16,
};

struct builder {
    const struct outgoing_request *request;
    size_t items_max, bytes_soft, bytes_max;
    /* Entries found by the scan, in order; `generation` and `key` are set. */
    struct outgoing_item *found;
    size_t n_found;
    bool is_full;     /* the scan stopped because `found` is */
    bool has_notices; /* something towards the region may go before upserts of its name */
    bool in_parts;    /* both regions know them */
    struct outgoing_cursor cursor;
    struct outgoing out;
};

/* What is loaded for one upsert; dies with it. */
struct upsert {
    Redoubt__Secret *secret;
    Redoubt__Link *link;
    /* Of the versions to send; arrays of secret->n_versions. */
    Redoubt__Sealed **sealed;
    struct secret *plaintexts;
    const Redoubt__Version **versions;
    size_t n;
    /* Of those that are left for the next part; owned until they are handed over. */
    char (*lacks)[LIMIT_TOKEN + 1];
    size_t n_lacks;
    /* The same as a message; members are borrowed from the above. */
    Redoubt__WireValue *wire_values;
    Redoubt__WireValue **wire_value_ptrs;
    struct replicated_fields replicated_fields;
    Redoubt__Gaps *gaps;
    Redoubt__Gap *later_gaps[GAPS_MAX]; /* borrowed from them */
};

static void upsert_fini(struct upsert *upsert) {
    for (size_t i = 0; i < upsert->n; i++) {
        secret_fini(&upsert->plaintexts[i]);
        redoubt__sealed__free_unpacked(upsert->sealed[i], NULL);
    }
    free(upsert->sealed);
    free(upsert->plaintexts);
    free(upsert->versions);
    free(upsert->lacks);
    free(upsert->wire_values);
    free(upsert->wire_value_ptrs);
    replicated_fields_fini(&upsert->replicated_fields);
    redoubt__gaps__free_unpacked(upsert->gaps, NULL);
    redoubt__secret__free_unpacked(upsert->secret, NULL);
    redoubt__link__free_unpacked(upsert->link, NULL);
}

/* ---- The scan ---- */

static void item_find(struct outgoing_item *item, const struct outbox_key *key,
                      const Redoubt__Outbox *entry) {
    item->key = *key;
    item->key.kind = entry->kind;
    item->generation = entry->generation;
    item->since_ms = entry->since_ms;
    if (entry->kind == REDOUBT__OUTBOX_KIND__OUTBOX_READ) {
        item->revision = (uint64_t)entry->last_accessed_day;
        item->key_choice = entry->key_choice;
    }
    item->noted_revision = entry->revision;
    item->promoted_ms = entry->promoted_ms;
    item->lets_rotate = entry->lets_rotate;
    item->is_only_copy = entry->is_only_copy;
    item->epoch_ms = entry->epoch_ms;
}

static bool scan_entry(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct builder *builder = arg;
    const struct outgoing_request *request = builder->request;

    if (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED &&
        !(request->tries_again && request->to_is_known)) {
        return false; /* they come last, and are not sent */
    }
    if (request->skip == NULL || !request->skip(request->arg, key)) {
        struct outgoing_item *item = &builder->found[builder->n_found];
        if (builder->n_found == builder->items_max) {
            builder->is_full = true;
            return false;
        }
        item_find(item, key, entry);
        builder->n_found++;
    } else if (builder->n_found == 0) {
        /* What is skipped in front is behind us for good; in between, the next item's key covers
           it. */
        builder->cursor.key = *key;
        builder->cursor.is_set = true;
    }
    return true;
}

/* Single entries cost a look each, where the scan would pass what was deleted before them. */
static enum errc find_due(struct builder *builder) {
    const struct outgoing_request *request = builder->request;
    enum errc code = OK;

    while (code == OK && builder->out.n_due < request->n_due &&
           builder->n_found < builder->items_max) {
        const struct outbox_key *key = &request->due[builder->out.n_due];
        struct outgoing_item *item = &builder->found[builder->n_found];
        Redoubt__Outbox *entry = NULL;
        if (request->skip == NULL || !request->skip(request->arg, key)) {
            code = view_outbox(request->view, request->to, key->account, key->name, key->suffix,
                               &entry);
        }
        if (entry != NULL && entry->kind != REDOUBT__OUTBOX_KIND__OUTBOX_FAILED) {
            item_find(item, key, entry);
            item->place = builder->out.n_due;
            builder->n_found++;
        }
        redoubt__outbox__free_unpacked(entry, NULL);
        builder->out.n_due++;
    }
    return code;
}

/* ---- One entry ---- */

/* `item` must be one of `found`; it is copied. */
static void builder_push(struct outgoing_list *list, const struct outgoing_item *item) {
    list->items[list->n++] = *item;
}

static void builder_decide(struct builder *builder, struct outgoing_item *item,
                           Redoubt__Verdict verdict) {
    item->verdict = (uint32_t)verdict;
    builder_push(&builder->out.decided, item);
}

/* Encoded messages end to end are one message with the repeated fields of both: each item is packed
 * into the body as a batch of one and forgotten, so that only one item is ever held in clear twice.
 */
static enum errc builder_append(struct builder *builder, Redoubt__WireItem *item) {
    Redoubt__WireBatch batch = REDOUBT__WIRE_BATCH__INIT;

    batch.items = &item;
    batch.n_items = 1;
    return wire_append(&builder->out.body, &batch.base) ? OK : ERR_NO_MEMORY;
}

/* The record's memory is borrowed as char *; protobuf-c has no const members. */
static void wire_item_init(Redoubt__WireItem *wire, struct outgoing_item *item) {
    redoubt__wire_item__init(wire);
    wire->has_kind = true;
    wire->kind = outgoing_kind(item);
    wire->account = item->key.account;
    wire->name = item->key.name;
    wire->suffix = item->key.suffix;
    wire->has_generation = true;
    wire->generation = item->generation;
}

static bool upsert_alloc(struct upsert *upsert, size_t n_versions) {
    size_t n = n_versions == 0 ? 1 : n_versions;

    upsert->sealed = calloc(n, sizeof(*upsert->sealed));
    upsert->plaintexts = calloc(n, sizeof(*upsert->plaintexts));
    upsert->versions = calloc(n, sizeof(*upsert->versions));
    upsert->wire_values = calloc(n, sizeof(*upsert->wire_values));
    upsert->wire_value_ptrs = calloc(n, sizeof(*upsert->wire_value_ptrs));
    return upsert->sealed && upsert->plaintexts && upsert->versions && upsert->wire_values &&
           upsert->wire_value_ptrs;
}

/* Secret and link as of the view. *ret_is_due is false when there is nothing to send: the entry has
 * no link (any more); or a notice of another secret of this name has not been answered yet. Batches
 * overtake each other, and the peer would find the name taken by what is about to go. The outcome
 * of what goes first puts the entry into the outbox again. */
static enum errc upsert_load(struct builder *builder, const struct outgoing_item *item,
                             struct upsert *upsert, bool *ret_is_due) {
    const struct view *view = builder->request->view;
    enum errc code = view_secret(view, item->key.account, item->key.name, &upsert->secret);
    const Redoubt__Secret *secret = upsert->secret;
    bool is_behind = false;

    if (code == OK) {
        code =
            view_link(view, item->key.account, item->key.name, builder->request->to, &upsert->link);
    }
    if (code == OK && builder->has_notices) {
        code = view_outbox_has_notice(view, builder->request->to, item->key.account, item->key.name,
                                      &is_behind);
    }
    if (is_behind && item->key.kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED) {
        builder->out.tries_later = true; /* no command puts it into the outbox then */
    }
    if (code == OK) {
        *ret_is_due = !is_behind && secret != NULL && upsert->link != NULL &&
                      upsert->link->generation == item->generation && secret->suffix != NULL &&
                      strcmp(secret->suffix, item->key.suffix) == 0 &&
                      (item->key.kind != REDOUBT__OUTBOX_KIND__OUTBOX_FAILED ||
                       upsert->link->failure == REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION ||
                       upsert->link->failure == REDOUBT__VERDICT__VERDICT_LOST_CHANGE ||
                       outgoing_is_refusal(upsert->link->failure));
    }
    return code;
}

/* Where not all go at once, those go first that readers ask for. */
enum rank { RANK_CURRENT, RANK_LABELLED, RANK_OTHER, RANKS };

static enum rank rank_of(const Redoubt__Version *version) {
    for (size_t i = 0; i < version->n_stages; i++) {
        if (strcmp(version->stages[i], STAGE_CURRENT) == 0) {
            return RANK_CURRENT;
        }
    }
    return version->n_stages > 0 ? RANK_LABELLED : RANK_OTHER;
}

static bool leave_for_later(struct upsert *upsert, const Redoubt__Version *version) {
    if (upsert->lacks == NULL) {
        upsert->lacks = calloc(upsert->secret->n_versions, sizeof(*upsert->lacks));
    }
    if (upsert->lacks == NULL) {
        return false;
    }
    CHECK(strlen(version->id) <= LIMIT_TOKEN);
    memcpy(upsert->lacks[upsert->n_lacks++], version->id, strlen(version->id) + 1);
    return true;
}

/* `bytes`: of all values so far. */
static enum errc upsert_load_value(const struct builder *builder, const struct outgoing_item *item,
                                   struct upsert *upsert, const Redoubt__Version *version,
                                   size_t *bytes) {
    Redoubt__Sealed *sealed = NULL;
    enum errc code;

    if (upsert->n_lacks > 0) {
        return leave_for_later(upsert, version) ? OK : ERR_NO_MEMORY;
    }
    code =
        view_value(builder->request->view, item->key.account, item->key.name, version->id, &sealed);
    if (code != OK) {
        return code;
    }
    if (sealed == NULL) {
        return ERR_DECRYPTION_FAILURE;
    }
    *bytes += sealed->ciphertext.len + VALUE_OVERHEAD;
    if (builder->in_parts && upsert->n > 0 && *bytes > builder->bytes_soft) {
        redoubt__sealed__free_unpacked(sealed, NULL);
        return leave_for_later(upsert, version) ? OK : ERR_NO_MEMORY;
    }
    upsert->sealed[upsert->n] = sealed;
    upsert->versions[upsert->n++] = version;
    return OK;
}

/* The sealed values that the replica lacks, or as many as go into one batch.
 * ERR_DECRYPTION_FAILURE: one is not there. That is damage, but this secret's: it must not keep all
 * the others from their replicas. */
static enum errc upsert_load_values(const struct builder *builder, const struct outgoing_item *item,
                                    struct upsert *upsert) {
    const Redoubt__Secret *secret = upsert->secret;
    enum errc code = OK;
    size_t bytes = 0;

    if (!upsert_alloc(upsert, secret->n_versions)) {
        return ERR_NO_MEMORY;
    }
    for (enum rank rank = RANK_CURRENT; rank < RANKS; rank++) {
        for (size_t i = 0; code == OK && i < secret->n_versions; i++) {
            const Redoubt__Version *version = secret->versions[i];
            if (version->has_kind && rank_of(version) == rank &&
                link_lacks(upsert->link, version)) {
                code = upsert_load_value(builder, item, upsert, version, &bytes);
            }
        }
    }
    return code;
}

/* Revisions that the replica cannot have come by from this history. What it has acknowledged, it
 * has from here; what its owner has discarded, nobody asks for. */
static enum errc upsert_add_gaps(const struct builder *builder, struct upsert *upsert,
                                 Redoubt__WireItem *wire) {
    uint64_t known = upsert->link->acked_revision;
    enum errc code = view_gaps(builder->request->view, wire->account, wire->name, &upsert->gaps);
    const Redoubt__Gaps *gaps = upsert->gaps;

    if (code != OK || gaps == NULL) {
        return code;
    }
    for (size_t i = 0; i < gaps->n_discards; i++) {
        const Redoubt__Discard *discard = gaps->discards[i];
        if (strcmp(discard->region, builder->request->to) == 0 && discard->revision > known) {
            known = discard->revision;
        }
    }
    for (size_t i = 0; i < gaps->n_items; i++) {
        Redoubt__Gap *gap = gaps->items[i];
        if (gap->before > known && wire->n_gaps < GAPS_MAX) {
            gap->after = gap->after > known ? gap->after : known;
            upsert->later_gaps[wire->n_gaps++] = gap;
        }
    }
    wire->gaps = upsert->later_gaps;
    return OK;
}

/* An upper bound of the packed item, known before anything is opened. */
static size_t upsert_bound(const struct upsert *upsert, const Redoubt__WireItem *wire) {
    size_t size = redoubt__wire_item__get_packed_size(wire) + ITEM_OVERHEAD;

    for (size_t i = 0; i < upsert->n; i++) {
        size += upsert->sealed[i]->ciphertext.len + VALUE_OVERHEAD;
    }
    return size;
}

static enum errc upsert_open(const struct builder *builder, const struct outgoing_item *item,
                             struct upsert *upsert, struct err *err) {
    for (size_t i = 0; i < upsert->n; i++) {
        const struct vault_place place = {.region = builder->request->region,
                                          .account = item->key.account,
                                          .name = item->key.name,
                                          .suffix = item->key.suffix,
                                          .version_id = upsert->versions[i]->id};
        Redoubt__WireValue *value = &upsert->wire_values[i];
        const enum errc code =
            upsert->versions[i]->former_key != NULL
                ? vault_open_former(builder->request->keyring, builder->request->view, &place,
                                    upsert->sealed[i], &upsert->plaintexts[i])
                : vault_open(builder->request->keyring, builder->request->view, &place,
                             upsert->sealed[i], &upsert->plaintexts[i], err);
        if (code != OK) {
            return err_default(err, code);
        }
        redoubt__wire_value__init(value);
        value->version_id = upsert->versions[i]->id;
        value->has_kind = true;
        value->kind = upsert->versions[i]->kind;
        value->has_plaintext = true;
        value->plaintext.data = upsert->plaintexts[i].data;
        value->plaintext.len = upsert->plaintexts[i].len;
        upsert->wire_value_ptrs[i] = value;
    }
    return OK;
}

/* *ret_is_full: the item does not fit any more and belongs to the next batch. */
static enum errc add_loaded_upsert(struct builder *builder, struct outgoing_item *item,
                                   struct upsert *upsert, bool *ret_is_full, struct err *err) {
    Redoubt__WireItem wire;
    enum errc code = upsert_load_values(builder, item, upsert);
    size_t bound;

    if (code == ERR_DECRYPTION_FAILURE) {
        builder_decide(builder, item, REDOUBT__VERDICT__VERDICT_VALUE_UNREADABLE);
        return OK;
    }
    if (code != OK) {
        return code;
    }
    wire_item_init(&wire, item);
    if (upsert->n_lacks > 0) {
        wire.kind = REDOUBT__OUTBOX_KIND__OUTBOX_PART;
    }
    wire.has_revision = true;
    wire.revision = item->revision;
    wire.has_force = upsert->link->has_force;
    wire.force = upsert->link->force;
    wire.kms_key_id = upsert->link->kms_key_id;
    wire.has_epoch_ms = upsert->link->has_epoch_ms;
    wire.epoch_ms = upsert->link->epoch_ms;
    wire.feeders = upsert->link->feeders;
    wire.n_feeders = upsert->link->n_feeders;
    if (!replicated_fields_init(&upsert->replicated_fields, upsert->secret)) {
        return ERR_NO_MEMORY;
    }
    wire.secret = &upsert->replicated_fields.secret;
    code = upsert_add_gaps(builder, upsert, &wire);
    if (code != OK) {
        return code;
    }

    bound = upsert_bound(upsert, &wire);
    if (bound > builder->bytes_max - builder->out.body.len) {
        if (builder->out.sent.n > 0) {
            *ret_is_full = true;
            return OK;
        }
        builder_decide(builder, item, REDOUBT__VERDICT__VERDICT_TOO_LARGE);
        return OK;
    }
    if (builder->out.sent.n > 0 && builder->out.body.len + bound > builder->bytes_soft) {
        *ret_is_full = true;
        return OK;
    }
    code = upsert_open(builder, item, upsert, err);
    if (code == ERR_DECRYPTION_FAILURE) {
        builder_decide(builder, item, REDOUBT__VERDICT__VERDICT_VALUE_UNREADABLE);
        return OK;
    }
    if (code != OK) {
        return code;
    }
    wire.values = upsert->wire_value_ptrs;
    wire.n_values = upsert->n;
    code = builder_append(builder, &wire);
    if (code == OK) {
        item->lacks = upsert->lacks;
        item->n_lacks = upsert->n_lacks;
        upsert->lacks = NULL;
        builder_push(&builder->out.sent, item);
    }
    return code;
}

static enum errc add_upsert(struct builder *builder, struct outgoing_item *item, bool *ret_is_full,
                            struct err *err) {
    struct upsert upsert = {0};
    bool is_due = false;
    enum errc code = upsert_load(builder, item, &upsert, &is_due);

    if (code == OK && is_due) {
        item->revision = upsert.secret->revision;
        if (builder->request->to_is_known) {
            code = add_loaded_upsert(builder, item, &upsert, ret_is_full, err);
        } else {
            builder_decide(builder, item, REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION);
        }
    }
    upsert_fini(&upsert);
    return code;
}

/* A notice waits for a region that nobody knows. The link behind it must not wait unseen. */
static enum errc decide_link_behind(struct builder *builder, const struct outgoing_item *notice) {
    const struct view *view = builder->request->view;
    struct outgoing_item item = *notice;
    Redoubt__Secret *secret = NULL;
    Redoubt__Link *link = NULL;
    enum errc code = view_secret(view, item.key.account, item.key.name, &secret);

    if (code == OK) {
        code = view_link(view, item.key.account, item.key.name, builder->request->to, &link);
    }
    if (code == OK && secret != NULL && link != NULL &&
        strcmp(secret->suffix, item.key.suffix) == 0 &&
        link_status(link->failure, link->acked_revision, secret->revision) == LINK_IN_PROGRESS) {
        item.key.kind = REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT;
        item.generation = link->generation;
        item.revision = secret->revision;
        builder_decide(builder, &item, REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION);
    }
    redoubt__secret__free_unpacked(secret, NULL);
    redoubt__link__free_unpacked(link, NULL);
    return code;
}

/* Every READ reports a key that this region has chosen, so the daily one repairs a lost report. */
static enum errc append_read(struct builder *builder, const struct outgoing_item *item,
                             Redoubt__WireItem *wire) {
    const struct view *view = builder->request->view;
    Redoubt__Secret *replica = NULL;
    Redoubt__ReplicaKey key;
    unsigned level = 0;
    enum errc code = view_secret_labelled(view, item->key.account, item->key.name, &replica);

    wire->has_last_accessed_day = item->revision != 0 || item->key_choice == 0;
    wire->last_accessed_day = (int64_t)item->revision;
    if (replica != NULL && replica_key_report(replica, &key) &&
        strcmp(replica->suffix, item->key.suffix) == 0 &&
        replica->replica_of->generation == item->generation) {
        code = view_level(view, &level);
        wire->replica_key = level >= LEVEL_OF_REPLICA_KEYS ? &key : NULL;
    }
    if (code == OK) {
        code = builder_append(builder, wire);
    }
    wire->replica_key = NULL;
    redoubt__secret__free_unpacked(replica, NULL);
    return code;
}

/* A notice says all in its generation, and a READ in its day. For a region nobody knows the first
 * waits; the day of a read is not worth it. */
static enum errc add_notice(struct builder *builder, struct outgoing_item *item) {
    bool is_read = item->key.kind == REDOUBT__OUTBOX_KIND__OUTBOX_READ;
    Redoubt__WireItem wire;
    enum errc code;

    if (!builder->request->to_is_known) {
        if (!is_read) {
            return decide_link_behind(builder, item);
        }
        builder_decide(builder, item, REDOUBT__VERDICT__VERDICT_UNKNOWN_REGION);
        return OK;
    }
    wire_item_init(&wire, item);
    wire.has_force = wire.force = item->is_only_copy;
    wire.has_epoch_ms = item->epoch_ms != 0;
    wire.epoch_ms = item->epoch_ms;
    if (item->promoted_ms != 0) {
        wire.has_revision = true;
        wire.revision = item->noted_revision;
        wire.has_promoted_ms = true;
        wire.promoted_ms = item->promoted_ms;
        wire.has_lets_rotate = wire.lets_rotate = item->lets_rotate;
    }
    code = is_read ? append_read(builder, item, &wire) : builder_append(builder, &wire);
    if (code == OK) {
        builder_push(&builder->out.sent, item);
    }
    return code;
}

/* ---- The batch ---- */

static enum errc builder_begin_body(struct builder *builder) {
    const struct outgoing_request *request = builder->request;
    const struct wire_complete unsaid = {.complete_ms = 0}; /* watermarks.h says it */

    enum errc code;

    wire_write_head(&builder->out.body, request->region, request->to, &unsaid);
    code = standing_write(request->present != NULL ? request->present : request->view, request->to,
                          &builder->out.body);
    return code == OK && builder->out.body.failed ? ERR_NO_MEMORY : code;
}

static enum errc build_items(struct builder *builder, struct err *err) {
    const struct outgoing_request *request = builder->request;
    bool is_full = false;
    enum errc code = OK;

    /* Mostly there are none: then each item is spared the search. */
    if (request->to_is_known && builder->n_found > 0 && request->present == NULL) {
        builder->has_notices =
            view_outbox_may_have_notice(builder->request->view, builder->request->to);
    }
    for (size_t i = 0; code == OK && i < builder->n_found; i++) {
        struct outgoing_item *item = &builder->found[i];
        if (request->is_held == NULL || !request->is_held(request->arg, &item->key)) {
            code = outgoing_kind(item) == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT
                       ? add_upsert(builder, item, &is_full, err)
                       : add_notice(builder, item);
        }
        if (code != OK) {
            break;
        }
        if (is_full) {
            builder->is_full = true;
            builder->out.n_due = item->place;
            break;
        }
        builder->cursor.key = item->key;
        builder->cursor.is_set = true;
    }
    return code;
}

static bool builder_init(struct builder *builder, const struct outgoing_request *request) {
    builder->request = request;
    builder->items_max = request->items_max == 0 ? LIMIT_BATCH_ITEMS_SENT : request->items_max;
    builder->bytes_soft = request->bytes_soft == 0 ? LIMIT_BATCH_BYTES : request->bytes_soft;
    builder->bytes_max = request->bytes_max == 0 ? LIMIT_PEER_BODY : request->bytes_max;
    buf_init(&builder->out.body, builder->bytes_max);
    builder->out.sent.picture_ms = request->now_ms;
    builder->out.decided.picture_ms = request->now_ms;
    builder->found = calloc(builder->items_max, sizeof(*builder->found));
    builder->out.sent.items = calloc(builder->items_max, sizeof(*builder->found));
    builder->out.decided.items = calloc(builder->items_max, sizeof(*builder->found));
    return builder->found && builder->out.sent.items && builder->out.decided.items;
}

static enum errc build(struct builder *builder, struct err *err) {
    const struct outgoing_request *request = builder->request;
    enum errc code = builder_begin_body(builder);
    unsigned level = 0;

    if (code == OK && request->takes_parts) {
        code = view_level(request->view, &level);
        builder->in_parts = level >= LEVEL_OF_PARTS;
    }
    if (code == OK && request->n_due > 0) {
        code = find_due(builder);
    } else if (code == OK) {
        code = view_each_outbox(request->view, request->to,
                                builder->cursor.is_set ? &builder->cursor.key : NULL, scan_entry,
                                builder);
    }
    if (code == OK) {
        code = build_items(builder, err);
    }
    return code;
}

enum errc outgoing_build(const struct outgoing_request *request, struct outgoing_cursor *cursor,
                         struct outgoing *ret, struct err *err) {
    struct builder builder = {.cursor = *cursor};
    struct err cause = {0};
    enum errc code = ERR_NO_MEMORY;

    if (builder_init(&builder, request)) {
        code = build(&builder, &cause);
    }
    free(builder.found);
    if (code != OK) {
        outgoing_fini(&builder.out);
        return cause.code == code ? err_set(err, code, "%s", cause.message)
                                  : err_default(err, code);
    }
    if (builder.out.sent.n == 0) {
        buf_fini(&builder.out.body);
    }
    builder.out.is_exhausted = !builder.is_full;
    if (request->n_due == 0) {
        *cursor = builder.cursor;
    }
    *ret = builder.out;
    return OK;
}
