#include "replication/groups/group_page.h"

#include "replication/directory_page.h"
#include "replication/groups/group_page_keys.h"
#include "replication/groups/witness_items.h"
#include "replication/groups/witness_page.h"
#include "replication/groups/witness_reports.h"
#include "replication/identities/deactivation_exchange.h"
#include "replication/replicated_fields.h"
#include "replication/wire.h"
#include "state/commands/groups/group_report.h"
#include "state/commands/state.h"
#include "storage/groups/group_key_hints.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/owned_keys.h"
#include "storage/vault.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct writer {
    const struct group_message *message;
    const struct group_sources *sources;
    struct group_sent *sent;
    struct buf *out;             /* sent->body */
    struct group_sent_item item; /* the item that is being written */
    bool is_primary;
    Redoubt__GroupPage page;
    char last_suspect[LIMIT_GROUP_ITEM_NAME + 1]; /* the storage for page.suspects_through */
    size_t n_items;
    enum errc code;
    /* The names of the KMS key that the last secret used. Most secrets of a page share it. */
    char *key; /* owned; as the secret names it */
    struct group_key_hints hints;
    struct page_keys keys;
    struct witness_seal *seal; /* NULL unless the message is for a witness */
};

/* The decrypted values of one secret. */
struct values {
    struct secret plaintexts[LIMIT_VERSIONS];
    Redoubt__WireValue wire[LIMIT_VERSIONS];
    Redoubt__WireValue *ptrs[LIMIT_VERSIONS];
    size_t n;
};

static void values_fini(struct values *values) {
    for (size_t i = 0; i < values->n; i++) {
        secret_fini(&values->plaintexts[i]);
    }
}

static void forget_hints(struct writer *writer) {
    free(writer->key);
    writer->key = NULL;
    group_key_hints_fini(&writer->hints);
}

/* Without hints the receiver may not find its key. The name is then pending and sent again, so an
 * error here needs no handling. */
static void find_hints(struct writer *writer, const char *key) {
    const struct view *view = writer->message->view;
    const char *account = writer->message->group->config->account;

    if (texts_are_equal(writer->key, key)) {
        return;
    }
    forget_hints(writer);
    writer->key = strdup(key);
    (void)group_key_hints_find(view, account, key, &writer->hints);
}

static enum errc open_value(struct writer *writer, const Redoubt__Secret *secret,
                            const Redoubt__Version *version, struct values *values) {
    const struct group_message *message = writer->message;
    const struct vault_place place = {.region = message->region,
                                      .account = message->group->config->account,
                                      .name = secret->name,
                                      .suffix = secret->suffix,
                                      .version_id = version->id};
    struct secret *plaintext = &values->plaintexts[values->n];
    Redoubt__WireValue *wire = &values->wire[values->n];
    AUTO(sealed_release) Redoubt__Sealed *sealed = NULL;
    enum errc code = view_value(message->view, place.account, place.name, version->id, &sealed);

    if (code != OK || sealed == NULL) {
        return code != OK ? code : ERR_DECRYPTION_FAILURE;
    }
    redoubt__wire_value__init(wire);
    *plaintext = (struct secret){.data = NULL};
    const bool is_former = version->former_key != NULL;

    if (is_former) {
        code = page_keys_fill_former(&writer->keys, sealed, wire);
    } else if (message->group->config->owns_keys) {
        code = page_keys_fill_value(&writer->keys, secret, sealed, wire);
    }
    if (code == OK && !wire->is_destroyed) {
        code = (is_former ? vault_open_former : vault_open_copy)(message->keyring, message->view,
                                                                 &place, sealed, plaintext);
    }
    if (code != OK) {
        return code;
    }
    wire->version_id = version->id;
    FIELD_SET(wire, kind, version->kind);
    wire->has_plaintext = true;
    wire->plaintext = (ProtobufCBinaryData){.len = plaintext->len, .data = plaintext->data};
    values->ptrs[values->n++] = wire;
    return OK;
}

static enum errc append_item(struct writer *writer, Redoubt__WireItem *item) {
    Redoubt__WireBatch batch = REDOUBT__WIRE_BATCH__INIT;

    if (writer->seal != NULL) {
        const Redoubt__GroupLog *log = writer->message->log;

        item->origin = epoch_of_stamp(log->history, log->n_history, item->generation);
        item = witness_item_seal(writer->seal, writer->message->group->epoch, item);
    }
    if (item == NULL) {
        return writer->seal->code;
    }
    batch.group_items = &item;
    batch.n_group_items = 1;
    writer->n_items++;
    return wire_append(writer->out, &batch.base) ? OK : ERR_NO_MEMORY;
}

static enum errc append_stored(struct writer *writer, Redoubt__WireItem *item) {
    AUTO(stored_item_fini) struct stored_item stored = {.sealed = NULL};
    enum errc code = witness_page_fill(writer->message, &stored, item);

    code = code == OK ? append_item(writer, item) : code;
    item->identities = NULL;
    return code;
}

/* Records that the item has the value of this stamp only if the stamp is above `known`. */
static void narrow_known(struct group_sent_item *item, uint64_t stamp, uint64_t known) {
    if (stamp > known && stamp - 1 < item->known_max) {
        item->known_max = stamp - 1;
    } else if (stamp <= known && stamp > item->known_min) {
        item->known_min = stamp;
    }
}

/* An item that relies on a key in the same page is useless in another member's page. */
static void narrow_to_keys(struct writer *writer) {
    if (writer->keys.newest > writer->keys.known) {
        writer->item.known_min = 1;
        writer->item.known_max = 0;
    } else {
        narrow_known(&writer->item, writer->keys.newest, writer->keys.known);
    }
}

/* Completes `item` with the state of a KMS key, an alias or a grant. */
static enum errc append_key_item(struct writer *writer, Redoubt__WireItem *item) {
    page_keys_begin_item(&writer->keys, item, 0);
    const enum errc code = page_keys_fill_item(&writer->keys);

    narrow_to_keys(writer);
    return code == OK ? append_item(writer, item) : code;
}

/* Replaces the first versions of the item by their hashes, as far as they have no label and the
 * member has them. A secret can have a hundred such versions, which would be most of each page.
 * Only a group of level 12 trusts restarts. A member below that level asks for the whole item. */
static void abridge(const struct writer *writer, Redoubt__WireItem *item, uint64_t known,
                    uint64_t hashes[LIMIT_VERSIONS]) {
    Redoubt__Secret *secret = item->secret;
    size_t n = 0;

    if (writer->seal != NULL || !writer->message->group->config->trusts_restarts || known == 0 ||
        known == UINT64_MAX) {
        return;
    }
    for (; n < secret->n_versions; n++) {
        const Redoubt__Version *version = secret->versions[n];
        if (version->n_stages > 0 || !version->has_kind || version->group_stamp > known ||
            version->former_key != NULL) {
            break;
        }
        hashes[n] = group_version_hash(version);
    }
    if (n > 0) {
        secret->versions += n;
        secret->n_versions -= n;
        item->older_versions = hashes;
        item->n_older_versions = n;
        FIELD_SET(item, failure, REDOUBT__VERDICT__VERDICT_NEED_VALUES);
    }
}

/* Completes `item` with the secret's state, and with the values whose stamps are above `known`. */
static enum errc append_secret(struct writer *writer, Redoubt__WireItem *item,
                               const Redoubt__Secret *secret, uint64_t known) {
    AUTO(replicated_fields_fini) struct replicated_fields fields = {.versions = NULL};
    struct values values;
    uint64_t hashes[LIMIT_VERSIONS];
    enum errc code = OK;

    if (secret->n_versions > LIMIT_VERSIONS || !replicated_fields_init(&fields, secret)) {
        return ERR_NO_MEMORY;
    }
    Redoubt__Grouped grouped = *secret->group;

    grouped.has_is_suspect = false; /* the item's ballot says so */
    fields.secret.group = &grouped;
    fields.secret.rotation_work = secret->rotation_work;
    fields.secret.has_imported_ms = secret->has_imported_ms;
    values.n = 0;
    page_keys_begin_item(&writer->keys, item, known);
    for (size_t i = 0; code == OK && i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        fields.versions[i].has_group_stamp = version->has_group_stamp;
        fields.versions[i].former_key = version->former_key;
        if (version->has_kind) {
            narrow_known(&writer->item, version->group_stamp, known);
        }
        if (version->has_kind && (known == 0 || version->group_stamp > known)) {
            code = open_value(writer, secret, version, &values);
        }
    }
    narrow_to_keys(writer);
    FIELD_SET(item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT);
    FIELD_SET(item, revision, secret->revision);
    item->suffix = secret->suffix;
    if (code == ERR_DECRYPTION_FAILURE) {
        FIELD_SET(item, failure, REDOUBT__VERDICT__VERDICT_VALUE_UNREADABLE);
        code = OK;
    } else {
        item->secret = &fields.secret;
        item->values = values.ptrs;
        item->n_values = values.n;
        abridge(writer, item, known, hashes);
    }
    if (code == OK && secret->kms_key_id != NULL && secret->group->key_id == NULL) {
        find_hints(writer, secret->kms_key_id);
        item->key_hints = writer->hints.names;
        item->n_key_hints = writer->hints.n;
    }
    code = code == OK ? append_item(writer, item) : code;
    values_fini(&values);
    item->secret = NULL;
    item->values = NULL;
    item->older_versions = NULL;
    return code;
}

/* A takeover needs every change, so a test holds back nothing from a candidate or from the target
 * of a switchover. */
static bool is_held(const struct writer *writer, const char *name) {
    const struct group_message *message = writer->message;
    const Redoubt__GroupHandover *handover = message->group->handover;

    return writer->is_primary && message->log->identities == NULL && !name_is_of_key_item(name) &&
           test_holds_block(message->holds, name, message->region, message->to->region) &&
           (handover == NULL || strcmp(handover->epoch->region, message->to->region) != 0);
}

/* The member treats this item like one whose values are missing. The name becomes pending, so no
 * status, receipt or takeover counts the change as received. */
static enum errc append_held(struct writer *writer, uint64_t stamp, char *name) {
    Redoubt__WireItem item = REDOUBT__WIRE_ITEM__INIT;

    item.account = writer->message->group->config->account;
    item.name = name;
    FIELD_SET(&item, generation, stamp);
    FIELD_SET(&item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT);
    FIELD_SET(&item, failure, REDOUBT__VERDICT__VERDICT_NEED_VALUES);
    writer->item.known_min = 1; /* no other member's page may copy the item */
    writer->item.known_max = 0;
    return append_item(writer, &item);
}

/* Adds the records of access keys to `page`, and appends the item with that page. */
static enum errc append_directory_page(struct writer *writer, Redoubt__WireItem *item,
                                       struct buf *page) {
    const struct group_message *message = writer->message;
    AUTO(directory_answer_fini) struct directory_answer written = {.page = NULL};
    enum errc code = directory_answer_read(&written, message->region, page->data, page->len);

    code = code == OK ? deactivation_page_add(message->view, written.page, page) : code;
    if (code != OK) {
        return code;
    }
    FIELD_SET(item, directory_page, ((ProtobufCBinaryData){.len = page->len, .data = page->data}));
    /* A witness cannot read the page, so its part also says where the page leads. */
    if (writer->seal != NULL) {
        directory_page_place(written.page, item->identities);
        item->identities->since = message->to->marked;
    }
    return append_item(writer, item);
}

/* Completes `item` with the next page of the identities: the member's unfinished transfer, or the
 * changes since its newest mark, or else the beginning of a whole copy. */
static enum errc append_identities(struct writer *writer, Redoubt__WireItem *item) {
    const struct group_message *message = writer->message;
    const struct directory_eyes eyes = {.region = message->region,
                                        .view = message->view,
                                        .keyring = message->keyring,
                                        .is_for_witness = writer->seal != NULL};
    const Redoubt__IdentityMark *mark =
        identity_mark_at(message->log->identities, message->to->marked);
    Redoubt__DirectoryPlace marked = REDOUBT__DIRECTORY_PLACE__INIT;
    Redoubt__IdentityPart part = REDOUBT__IDENTITY_PART__INIT;
    AUTO(buf_fini) struct buf page;

    buf_init(&page, DIRECTORY_PAGE_MAX);
    part.from = group_peer_agrees(message->group, message->to) ? message->to->staged : NULL;
    if (part.from == NULL && mark != NULL) {
        FIELD_SET(&part, since, mark->stamp);
        marked.revision = mark->revision;
    }
    const enum errc code = directory_page_write(&eyes, part.has_since ? &marked : part.from, &page);

    item->identities = &part;
    writer->item.known_min = 1; /* no other member's page may copy the item */
    writer->item.known_max = 0;
    const enum errc appended = code == OK ? append_directory_page(writer, item, &page) : code;

    item->identities = NULL;
    return appended;
}

static enum errc append_change(struct writer *writer, uint64_t stamp,
                               const Redoubt__GroupChange *change, uint64_t known) {
    const struct group_message *message = writer->message;
    Redoubt__WireItem item = REDOUBT__WIRE_ITEM__INIT;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    item.account = message->group->config->account;
    item.name = change->name;
    FIELD_SET(&item, generation, stamp);
    if (config_is_sealed(message->group->config)) {
        return append_stored(writer, &item);
    }
    if (message->log->identities != NULL) {
        return writer->n_items == 0 ? append_identities(writer, &item) : OK;
    }
    if (name_is_of_key_item(item.name)) {
        FIELD_SET(&item, force, change->is_contested);
        return append_key_item(writer, &item);
    }
    if (change->is_deleted) {
        FIELD_SET(&item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE);
        FIELD_SET(&item, force, change->is_contested);
        return append_item(writer, &item);
    }
    const enum errc code = view_secret(message->view, item.account, item.name, &secret);

    if (code != OK || secret == NULL || secret->group == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    return append_secret(writer, &item, secret, known);
}

static bool has_room(const struct writer *writer) {
    return writer->out->len + writer->keys.former_bytes < LIMIT_GROUP_PAGE_BYTES;
}

static bool is_full(const struct writer *writer) {
    const size_t share = writer->message->share;

    return writer->n_items == LIMIT_GROUP_PAGE_CHANGES || !has_room(writer) ||
           (share > 0 && writer->n_items >= share && writer->out->len >= GROUP_PAGE_FLIGHT_BYTES);
}

/* Returns the stamp up to which the member is expected to have the secret's values. A candidate
 * gets all values, because it cannot ask this region again. */
static uint64_t known_stamp(const struct writer *writer, const Redoubt__GroupChange *change) {
    const Redoubt__GroupPeer *to = writer->message->to;

    for (size_t i = 0; writer->is_primary && i < change->n_replicated_to; i++) {
        if (strcmp(change->replicated_to[i], to->region) == 0) {
            return UINT64_MAX;
        }
    }
    return writer->is_primary ? to->complete : 0;
}

static int compare_stamps(const void *key, const void *element) {
    const uint64_t stamp = *(const uint64_t *)key;
    const struct group_sent_item *item = element;

    return (stamp > item->stamp) - (stamp < item->stamp);
}

/* Returns false if no page for another member has the item that this member needs. */
static bool copy_item(struct writer *writer, uint64_t stamp, uint64_t known) {
    for (size_t i = 0; i < writer->sources->n; i++) {
        const struct group_sent *page = writer->sources->pages[i];
        const struct group_sent_item *item =
            bsearch(&stamp, page->items, page->n_items, sizeof(*item), compare_stamps);
        if (item != NULL && item->known_min <= known && known <= item->known_max) {
            buf_append(writer->out, page->body->data + item->offset, item->len);
            writer->code = writer->out->failed ? ERR_NO_MEMORY : OK;
            writer->item = *item;
            writer->n_items++;
            return true;
        }
    }
    return false;
}

static bool add_change(void *arg, uint64_t stamp, const Redoubt__GroupChange *change) {
    struct writer *writer = arg;
    const uint64_t known = known_stamp(writer, change);
    const size_t offset = writer->out->len;
    const bool shares_items = writer->is_primary && writer->seal == NULL;

    if (is_full(writer)) {
        writer->page.is_last = false;
        return false;
    }
    writer->item = (struct group_sent_item){.stamp = stamp, .known_max = UINT64_MAX};
    if (is_held(writer, change->name)) {
        writer->code = append_held(writer, stamp, change->name);
    } else if (!shares_items || !copy_item(writer, stamp, known)) {
        writer->code = append_change(writer, stamp, change, known);
    }
    if (shares_items) {
        writer->item.offset = offset;
        writer->item.len = writer->out->len - offset;
        writer->sent->items[writer->sent->n_items++] = writer->item;
    }
    writer->page.through = stamp;
    return writer->code == OK;
}

static enum errc add_pending(struct writer *writer, char *name) {
    const struct group_message *message = writer->message;
    const uint64_t id = message->group->id;
    Redoubt__GroupChange absent = REDOUBT__GROUP_CHANGE__INIT;
    AUTO(group_change_release) Redoubt__GroupChange *change = NULL;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    uint64_t stamp = 0;
    enum errc code =
        view_secret_labelled(message->view, message->group->config->account, name, &secret);

    if (secret != NULL && secret->group != NULL) {
        stamp = secret->group->stamp;
    } else if (code == OK) {
        code = view_group_tombstone(message->view, id, name, &stamp);
    }
    if (code == OK && stamp != 0) {
        code = view_group_change(message->view, id, stamp, &change);
    }
    absent.name = name;
    absent.is_deleted = true;
    if (code != OK || (stamp != 0 && change == NULL)) {
        return code != OK ? code : ERR_CORRUPT;
    }
    return is_held(writer, name)
               ? append_held(writer, stamp, name)
               : append_change(writer, stamp, change != NULL ? change : &absent, 0);
}

/* A name without a secret of the group is a suspect deletion. */
static enum errc append_suspect(struct writer *writer, const Redoubt__GroupPending *pending) {
    const struct group_message *message = writer->message;
    Redoubt__WireItem item = REDOUBT__WIRE_ITEM__INIT;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    item.account = message->group->config->account;
    item.name = pending->name;
    item.ballot = pending->ballot;
    FIELD_SET(&item, generation, pending->ballot->stamp);
    if (config_is_sealed(message->group->config)) {
        return append_stored(writer, &item);
    }
    if (message->log->identities != NULL) {
        return append_identities(writer, &item);
    }
    if (name_is_of_key_item(item.name)) {
        FIELD_SET(&item, force, true);
        return append_key_item(writer, &item);
    }
    const enum errc code = view_secret(message->view, item.account, item.name, &secret);

    if (code != OK) {
        return code;
    }
    if (secret != NULL && secret->group != NULL) {
        return append_secret(writer, &item, secret, 0);
    }
    FIELD_SET(&item, kind, REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE);
    FIELD_SET(&item, force, true);
    return append_item(writer, &item);
}

static bool add_suspect(void *arg, const Redoubt__GroupPending *pending) {
    struct writer *writer = arg;

    if (is_full(writer)) {
        writer->page.is_last = false;
        return false;
    }
    if (pending->ballot != NULL) {
        writer->code = append_suspect(writer, pending);
    }
    (void)snprintf(writer->last_suspect, sizeof(writer->last_suspect), "%s", pending->name);
    writer->page.suspects_through = writer->last_suspect;
    return writer->code == OK;
}

/* After a rewind, a suspect state can be the only copy of an acknowledged write. */
static enum errc write_suspects(struct writer *writer) {
    const struct group_message *message = writer->message;
    char *after = message->to->suspects_cursor;
    const enum errc code = view_each_group_pending(message->view, message->group->id,
                                                   after != NULL ? after : "", add_suspect, writer);

    writer->page.suspects_after = after;
    return code != OK ? code : writer->code;
}

static enum errc write_page(struct writer *writer) {
    const struct group_message *message = writer->message;
    const Redoubt__GroupPeer *to = message->to;
    const Redoubt__GroupLog *log = message->log;
    Redoubt__GroupPage *page = &writer->page;
    enum errc code;

    FIELD_SET(page, after, message->after);
    FIELD_SET(page, through, message->after);
    FIELD_SET(page, is_last, true);
    code = view_each_group_change(message->view, message->group->id, message->after, add_change,
                                  writer);
    code = code != OK ? code : writer->code;
    page->through = page->is_last ? message->head : page->through;
    if (code == OK && page->is_last && !writer->is_primary &&
        message->group->config->acks_majority) {
        code = write_suspects(writer);
    }
    if (!page->is_last) {
        return code;
    }
    FIELD_SET(page, life, to->life);
    /* A member with pending names lacks states that the candidate would then claim to have. */
    FIELD_SET(page, complete,
              writer->is_primary ? message->head : (log->pending > 0 ? 0 : log->complete));
    FIELD_SET(page, complete_ms,
              strcmp(message->group->epoch->region, message->region) == 0 ? message->now_ms
                                                                          : log->complete_ms);
    for (size_t i = 0; code == OK && message->sends_pending && i < to->n_names && has_room(writer);
         i++) {
        const char *prefix = message->group->config->prefix;
        if (name_is_of_key_item(to->names[i]->name) ||
            strncmp(to->names[i]->name, prefix, strlen(prefix)) == 0) {
            code = add_pending(writer, to->names[i]->name);
        }
    }
    return code;
}

static enum errc write_message(const struct group_message *message,
                               const struct group_sources *sources, struct witness_seal *seal,
                               struct group_sent *sent) {
    struct buf *out = sent->body;
    const struct wire_complete unsaid = {.complete_ms = 0};
    struct writer writer = {.message = message,
                            .sources = sources,
                            .sent = sent,
                            .out = out,
                            .seal = seal,
                            .is_primary = group_is_led_by(message->group, message->region),
                            .page = REDOUBT__GROUP_PAGE__INIT};
    Redoubt__WireBatch batch = REDOUBT__WIRE_BATCH__INIT;
    struct group_report report;
    uint64_t applied = 0;
    enum errc code = OK;

    wire_write_head(out, message->region, message->to->region, &unsaid);
    if (message->has_page) {
        page_keys_init(&writer.keys, message);
        code = write_page(&writer);
        page_keys_fini(&writer.keys);
        batch.page = &writer.page;
        sent->through = writer.page.through;
    }
    forget_hints(&writer);
    group_report_init(&report, message->group, message->log, message->region, message->head,
                      message->to->region, message->to);
    code = code == OK ? view_applied(message->view, &applied) : code;
    group_report_add_moments(&report, message->group, message->log, applied, NULL);
    batch.group = seal != NULL ? witness_report_seal(seal, &report.message) : &report.message;
    code = code == OK && seal != NULL ? seal->code : code;
    return code == OK && !wire_append(out, &batch.base) ? ERR_NO_MEMORY : code;
}

enum errc group_message_write(const struct group_message *message,
                              const struct group_sources *sources, struct group_sent *sent) {
    if (!message->is_to_witness) {
        return write_message(message, sources, NULL, sent);
    }
    AUTO(witness_seal_fini) struct witness_seal seal;

    witness_seal_init(&seal, message->view, message->keyring, message->group->id);
    return seal.code == OK ? write_message(message, sources, &seal, sent) : seal.code;
}
