#include "api/restore/past_secrets.h"

#include "api/restore/past_secrets.pb-c.h"
#include "base/limits.h"
#include "model/stages.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/former_keys.h"
#include "storage/groups/group_role.h"
#include "storage/vault.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VALUE_OVERHEAD = LIMIT_TOKEN + 32, ITEM_OVERHEAD = 64 };

/* The order in which a secret's values are sent. If they need several requests, the values that
 * clients are most likely to read arrive first. */
enum rank { RANK_CURRENT, RANK_LABELLED, RANK_OTHER, RANKS };

/* The secret that is being encoded. Each array has room for all of its versions. */
struct writing {
    const struct past_source *source;
    Redoubt__PastSecret past; /* borrows from the members below */
    Redoubt__Secret *secret;
    struct view_links links;
    const Redoubt__Version **versions; /* the versions with a value, in sending order */
    size_t n_versions;
    struct secret *plaintexts;
    Redoubt__WireValue *values;
    Redoubt__WireValue **ptrs;
};

static void writing_fini(struct writing *writing) {
    for (size_t i = 0; i < writing->past.n_values; i++) {
        secret_fini(&writing->plaintexts[i]);
    }
    free(writing->plaintexts);
    free(writing->values);
    free(writing->ptrs);
    free(writing->versions);
    view_links_free(&writing->links);
    redoubt__secret__free_unpacked(writing->secret, NULL);
    redoubt__grouped__free_unpacked(writing->past.regions, NULL);
}

static enum rank rank_of(const Redoubt__Version *version) {
    for (size_t i = 0; i < version->n_stages; i++) {
        if (strcmp(version->stages[i], STAGE_CURRENT) == 0) {
            return RANK_CURRENT;
        }
    }
    return version->n_stages > 0 ? RANK_LABELLED : RANK_OTHER;
}

static bool has_link(const struct view_links *links, const char *region) {
    for (size_t i = 0; i < links->n; i++) {
        if (strcmp(links->items[i]->region, region) == 0) {
            return true;
        }
    }
    return false;
}

/* A region has no links to the other members of a failover group, nor to the replicas that another
 * member feeds. They are listed as links, so that a restore knows their regions and KMS keys. */
static enum errc add_group_links(struct writing *writing, const char *account) {
    const Redoubt__Grouped *grouped = writing->secret->group;
    struct view_links *links = &writing->links;
    struct group_lookup lookup;
    const enum errc code =
        view_group_of(writing->source->view, account, writing->secret->name, &lookup);

    for (size_t i = 0; lookup.group != NULL && i < grouped->n_replicas && links->n < LIMIT_REPLICAS;
         i++) {
        const Redoubt__GroupReplica *replica = grouped->replicas[i];
        if ((strcmp(replica->region, writing->source->region) == 0 &&
             !writing->source->may_travel) ||
            (replica->is_unlisted && replica->kms_key_id == NULL) ||
            has_link(links, replica->region) ||
            (replica->via == NULL &&
             group_find_member(lookup.group->config, replica->region) == NULL)) {
            continue;
        }
        Redoubt__Link *link = message_new(&redoubt__link__descriptor);
        text_set(&link->region, replica->region);
        text_set(&link->kms_key_id, replica->guard != NULL
                                        ? kms_key_or_default(replica->guard->name)
                                        : replica->kms_key_id);
        links->items = must_realloc(links->items, links->n + 1, sizeof(Redoubt__Link *));
        links->items[links->n++] = link;
    }
    group_lookup_fini(&lookup);
    return code;
}

/* Only the source can tell which key the secret's alias meant at that time. */
static enum errc note_keys(struct writing *writing, const char *account) {
    const struct past_source *source = writing->source;
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};
    const enum errc code = view_secret_keys(source->view, account, writing->secret, &keys);

    if (source->returns_cb != NULL && keys.present != NULL) {
        char owner[LIMIT_ACCOUNT + 1], item[sizeof("key//") + LIMIT_ACCOUNT + LIMIT_ALIAS];
        const char *id = vault_key_of(account, keys.present, owner);

        (void)snprintf(item, sizeof(item), "key/%s/%s", owner, id);
        FIELD_SET(&writing->past, key_returns, source->returns_cb(source->returns_arg, item));
    }
    for (size_t i = 0; code == OK && i < writing->secret->n_versions; i++) {
        Redoubt__Version *version = writing->secret->versions[i];
        Redoubt__RegionalName former = REDOUBT__REGIONAL_NAME__INIT;

        former.region = (char *)(uintptr_t)writing->source->region;
        former.name = (char *)(uintptr_t)version_former_key(&keys, version);
        if (former.name != NULL && version->former_key == NULL) {
            version_set_former_key(version, &former);
        }
    }
    return code;
}

static enum errc load(struct writing *writing, const char *account, const char *name) {
    const struct view *view = writing->source->view;
    enum errc code = view_secret(view, account, name, &writing->secret);
    size_t n;

    if (code == OK && writing->secret == NULL) {
        code = ERR_RESOURCE_NOT_FOUND;
    }
    if (code == OK) {
        code = view_links(view, account, name, &writing->links);
    }
    if (code == OK && writing->secret->group != NULL) {
        code = add_group_links(writing, account);
    }
    code = code == OK ? note_keys(writing, account) : code;
    if (code != OK) {
        return code;
    }
    if (writing->secret->group != NULL) {
        writing->past.regions = writing->secret->group;
        writing->past.regions->has_is_suspect = writing->past.regions->is_suspect = false;
        writing->secret->group = NULL;
    }
    group_strip(writing->secret); /* stamps mean nothing outside the history that gave them */
    n = writing->secret->n_versions + 1;
    writing->versions = calloc(n, sizeof(*writing->versions));
    writing->plaintexts = calloc(n, sizeof(*writing->plaintexts));
    writing->values = calloc(n, sizeof(*writing->values));
    writing->ptrs = calloc(n, sizeof(*writing->ptrs));
    if (!writing->versions || !writing->plaintexts || !writing->values || !writing->ptrs) {
        return ERR_NO_MEMORY;
    }
    for (enum rank rank = RANK_CURRENT; rank < RANKS; rank++) {
        for (size_t i = 0; i < writing->secret->n_versions; i++) {
            const Redoubt__Version *version = writing->secret->versions[i];
            if (version->has_kind && rank_of(version) == rank) {
                writing->versions[writing->n_versions++] = version;
            }
        }
    }
    return OK;
}

/* A value that is missing or cannot be decrypted is skipped, and counted in past.unreadable. */
static enum errc open_value(struct writing *writing, const Redoubt__Version *version,
                            const Redoubt__Sealed *sealed, struct err *err) {
    const struct past_source *source = writing->source;
    const struct vault_place place = {.region = source->region,
                                      .account = writing->past.account,
                                      .name = writing->secret->name,
                                      .suffix = writing->secret->suffix,
                                      .version_id = version->id};
    const size_t n = writing->past.n_values;
    Redoubt__WireValue *value = &writing->values[n];
    enum errc code = sealed == NULL ? ERR_DECRYPTION_FAILURE
                                    : vault_open(source->keyring, source->view, &place, sealed,
                                                 &writing->plaintexts[n], err);

    if (code == ERR_DECRYPTION_FAILURE) {
        writing->past.unreadable++;
        return OK;
    }
    if (code != OK) {
        return code;
    }
    redoubt__wire_value__init(value);
    value->version_id = version->id;
    value->has_kind = true;
    value->kind = version->kind;
    value->has_plaintext = true;
    value->plaintext.data = writing->plaintexts[n].data;
    value->plaintext.len = writing->plaintexts[n].len;
    writing->ptrs[n] = value;
    writing->past.n_values++;
    return OK;
}

static enum errc add_values(struct writing *writing, struct past_place *place, size_t room,
                            struct err *err) {
    enum errc code = OK;

    while (code == OK && place->values < writing->n_versions) {
        const Redoubt__Version *version = writing->versions[place->values];
        Redoubt__Sealed *sealed = NULL;
        size_t size;
        code = view_value(writing->source->view, writing->past.account, writing->secret->name,
                          version->id, &sealed);
        size = sealed != NULL ? sealed->ciphertext.len + VALUE_OVERHEAD : 0;
        if (code != OK || size > room) {
            redoubt__sealed__free_unpacked(sealed, NULL);
            break;
        }
        room -= size;
        code = open_value(writing, version, sealed, err);
        redoubt__sealed__free_unpacked(sealed, NULL);
        place->values++;
    }
    return code;
}

/* Appends `past` as a PastSecrets message with one element. Protobuf decodes concatenated messages
 * as a single message and joins their repeated fields, so `out` stays one valid list. */
static enum errc append(struct buf *out, Redoubt__PastSecret *past) {
    Redoubt__PastSecrets list = REDOUBT__PAST_SECRETS__INIT;
    size_t size;
    uint8_t *at;

    list.secrets = &past;
    list.n_secrets = 1;
    size = redoubt__past_secrets__get_packed_size(&list);
    at = buf_reserve(out, size);
    if (at == NULL) {
        return ERR_NO_MEMORY;
    }
    CHECK(redoubt__past_secrets__pack(&list, at) == size);
    out->len += size;
    return OK;
}

static enum errc write_part(struct writing *writing, bool is_bare, struct past_place *place,
                            struct buf *out, struct err *err) {
    Redoubt__PastSecret *past = &writing->past;
    const size_t before = place->values;
    size_t size;
    enum errc code = OK;

    past->secret = writing->secret;
    past->links = writing->links.items;
    past->n_links = writing->links.n;
    past->values = writing->ptrs;
    past->has_unreadable = true;
    past->has_is_rest = past->is_rest = before > 0;
    size = redoubt__past_secret__get_packed_size(past) + ITEM_OVERHEAD;
    if (size > out->cap - out->len) {
        return OK;
    }
    if (!is_bare) {
        code = add_values(writing, place, out->cap - out->len - size, err);
    }
    if (code != OK || (!is_bare && place->values == before && writing->n_versions > before)) {
        return code;
    }
    place->is_done = is_bare || place->values == writing->n_versions;
    return append(out, past);
}

static void note_later_changes(Redoubt__PastSecret *past, const struct later_guards *later,
                               const char *name) {
    const struct later_change *change = later_guards_find(later, past->account, name);

    FIELD_SET(past, lacks_later_log, later->is_incomplete);
    if (change != NULL) {
        FIELD_SET(past, later_change_ms, change->last_ms);
        FIELD_SET(past, got_new_key, change->has_new_key);
    }
}

enum errc past_secret_write(const struct past_source *source, const char *account, const char *name,
                            bool is_bare, struct past_place *place, struct buf *out,
                            struct err *err) {
    struct writing writing = {.source = source, .past = REDOUBT__PAST_SECRET__INIT};
    struct err cause = {.code = OK};
    enum errc code = load(&writing, account, name);

    writing.past.account = (char *)(uintptr_t)account;
    writing.past.region = source->may_travel ? (char *)(uintptr_t)source->region : NULL;
    FIELD_SET(&writing.past, restores_settings, source->restores_settings);
    if (source->later != NULL) {
        note_later_changes(&writing.past, source->later, name);
    }
    if (code == OK) {
        code = write_part(&writing, is_bare, place, out, &cause);
    }
    writing_fini(&writing);
    if (code == OK) {
        return OK;
    }
    return cause.code == code ? err_set(err, code, "%s", cause.message) : err_default(err, code);
}
