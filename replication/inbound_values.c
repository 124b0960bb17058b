#include "replication/inbound_values.h"

#include "replication/groups/group_inbound.h"
#include "replication/groups/group_inbound_keys.h"
#include "state/commands/inbound.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/former_keys.h"
#include "storage/groups/group_role.h"
#include "storage/origin.h"
#include "storage/overwritten.h"

#include <stdlib.h>
#include <string.h>

/* An item whose values are being encrypted. */
struct arrival {
    const struct inbound_batch *batch;
    size_t at;
    const Redoubt__WireItem *item;
    /* The following members are owned. */
    char *key_id;                  /* the secret's key in this region; may be NULL in a group */
    Redoubt__Secret *local;        /* NULL if this region lacks the secret, or it is not needed */
    struct secret_keys local_keys; /* set only if `local` is a standalone secret */
};

static void arrival_fini(struct arrival *arrival) {
    free(arrival->key_id);
    secret_release(&arrival->local);
    secret_keys_fini(&arrival->local_keys);
}

void sealed_values_fini(struct sealed_values *sealed) {
    for (size_t i = 0; i < sealed->n; i++) {
        redoubt__sealed__free_unpacked(sealed->values[i].sealed, NULL);
        redoubt__regional_name__free_unpacked(sealed->values[i].former_key, NULL);
    }
    free(sealed->values);
    free(sealed->ptrs);
    free(sealed->digests);
    free(sealed->key_name);
}

static bool sealed_values_alloc(struct sealed_values *sealed, size_t n) {
    sealed->values = calloc(n, sizeof(*sealed->values));
    sealed->ptrs = calloc(n, sizeof(*sealed->ptrs));
    sealed->digests = calloc(n, sizeof(*sealed->digests));
    return sealed->values && sealed->ptrs && sealed->digests;
}

/* Returns this region's own copy of the version, or NULL. */
static const Redoubt__Version *stored_version(const struct arrival *arrival, const char *id) {
    const Redoubt__Secret *local = arrival->local;
    const Redoubt__Version *version =
        local != NULL && strcmp(local->suffix, arrival->item->suffix) == 0 ? version_find(local, id)
                                                                           : NULL;

    return version != NULL && version->key_id != NULL ? version : NULL;
}

/* Encrypts a value under a former key. If that key has been deleted, the value stays unreadable. */
static enum errc seal_former(const struct value_destination *to, const char *key_id,
                             const Redoubt__WireValue *value, Redoubt__NewValue *ret) {
    const struct secret plaintext = {.data = value->plaintext.data, .len = value->plaintext.len};
    const enum errc code =
        vault_seal_former(to->keyring, to->view, to->place, key_id, &plaintext, &ret->sealed);

    if (code == ERR_ENCRYPTION_FAILURE) {
        return group_inbound_keep_destroyed(to, key_id, &ret->sealed, ret->digest.data);
    }
    return code == OK
               ? vault_digest(to->keyring, to->place, value->kind, &plaintext, ret->digest.data)
               : code;
}

/* --- Failover groups --- */

static enum errc find_group_key(struct arrival *arrival, char **ret_name, struct err *err) {
    const struct inbound_batch *batch = arrival->batch;
    const Redoubt__WireItem *item = arrival->item;
    bool has_former = false;

    for (size_t i = 0; i < item->secret->n_versions; i++) {
        if (!former_key_is_valid(item->secret->versions[i]->former_key)) {
            return err_default(err, ERR_INVALID_PARAMETER);
        }
        has_former = has_former || item->secret->versions[i]->former_key != NULL;
    }
    const enum errc code =
        has_former && item->n_values > 0
            ? view_secret(batch->view, item->account, item->name, &arrival->local)
            : OK;

    return code == OK
               ? group_inbound_key(batch->view, batch->wire, item, ret_name, &arrival->key_id, err)
               : err_default(err, code);
}

/* A witness keeps a value as it first got it. The value's list may therefore have "", which stood
 * for a key that the secret no longer names. */
static bool lists_only_keys(const Redoubt__WireValue *value) {
    for (size_t i = 0; i < value->n_key_ids; i++) {
        if (value->key_ids[i][0] == '\0') {
            return false;
        }
    }
    return value->n_key_ids > 0;
}

/* The sender says that version `id` belongs under a former key. Returns this region's copy of the
 * version, whose key the caller then uses again. Returns NULL if there is no copy, or if an older
 * release has stored it under the secret's present key. The caller must then look the key up. */
static const Redoubt__Version *version_to_keep(const struct arrival *arrival, const char *id) {
    const Redoubt__Version *mine = stored_version(arrival, id);

    if (mine == NULL || mine->former_key != NULL || arrival->local->group == NULL) {
        return mine;
    }
    return texts_are_equal(mine->key_id, arrival->key_id) ||
                   texts_are_equal(mine->key_id, arrival->item->secret->group->key_id)
               ? NULL
               : mine;
}

static enum errc seal_in_group(const struct arrival *arrival, const struct value_destination *to,
                               const Redoubt__WireValue *value, Redoubt__NewValue *ret) {
    const Redoubt__Version *theirs = version_find(arrival->item->secret, value->version_id);

    if (theirs == NULL || theirs->former_key == NULL || to->has_named_key ||
        lists_only_keys(value)) {
        return group_inbound_seal(to, value, &ret->sealed, ret->digest.data);
    }
    const Redoubt__Version *mine = version_to_keep(arrival, value->version_id);
    AUTO(text_release) char *key_id = NULL;
    const enum errc code = mine == NULL ? group_inbound_former_key(to->view, arrival->batch->wire,
                                                                   arrival->item, value, &key_id)
                                        : OK;

    return code == OK ? seal_former(to, mine != NULL ? mine->key_id : key_id, value, ret) : code;
}

/* --- Ordinary replicas --- */

static bool uses_local_key(const struct inbound_batch *batch, const Redoubt__WireItem *wire,
                           const Redoubt__Secret *local) {
    const char *from = batch->wire->from_region;

    if (local->replica_of == NULL) {
        return batch->region_level >= LEVEL_OF_OVERWRITTEN &&
               replica_inherits_key(local, from, wire->suffix, wire->kms_key_id) &&
               ((wire->force && !batch->context->keeps_names) || name_is_given(local, from));
    }
    return strcmp(local->suffix, wire->suffix) == 0 &&
           (origin_is(local->replica_of, from) ||
            origin_yields_to(local->replica_of, from, wire->epoch_ms)) &&
           replica_keeps_own_key(local, wire->kms_key_id);
}

/* A replica has the link's key, unless this region has chosen another one. */
static enum errc find_replica_key(struct arrival *arrival, struct err *err) {
    const struct view *view = arrival->batch->view;
    const Redoubt__WireItem *item = arrival->item;
    enum errc code = view_secret(view, item->account, item->name, &arrival->local);
    const Redoubt__Secret *local = arrival->local;

    if (code == OK && local != NULL && local->replica_of == NULL) {
        code = view_secret_keys(view, item->account, local, &arrival->local_keys);
    }
    if (code != OK) {
        return err_default(err, code);
    }
    /* The caller who chose the local key was authorized for it, also in another account. */
    return local != NULL && uses_local_key(arrival->batch, item, local)
               ? vault_resolve_any_key(view, item->account, local->kms_key_id, &arrival->key_id,
                                       err)
               : vault_resolve_key(view, item->account, item->kms_key_id, &arrival->key_id, err);
}

/* Sets *ret to the former key under which this region has the version, or to NULL. A replica has
 * such a key if it was in a failover group, or if it has replaced its own former primary. */
static enum errc find_kept_key(const struct arrival *arrival, const Redoubt__Version *mine,
                               const char **ret) {
    bool exists = false;

    *ret = mine != NULL && mine->former_key != NULL ? mine->former_key->name : NULL;
    if (mine == NULL || *ret != NULL || arrival->local->replica_of != NULL) {
        return OK;
    }
    const enum errc code =
        view_has_key(arrival->batch->view, arrival->item->account, mine->key_id, &exists);

    *ret = exists ? version_former_key(&arrival->local_keys, mine) : NULL;
    return code;
}

static enum errc seal_in_replica(const struct arrival *arrival, const struct value_destination *to,
                                 const Redoubt__WireValue *value, Redoubt__NewValue *ret,
                                 struct err *err) {
    const struct secret plaintext = {.data = value->plaintext.data, .len = value->plaintext.len};
    const Redoubt__Version *mine = stored_version(arrival, value->version_id);
    Redoubt__RegionalName former = REDOUBT__REGIONAL_NAME__INIT;
    const char *kept = NULL;
    const enum errc code = find_kept_key(arrival, mine, &kept);

    if (code != OK || kept == NULL) {
        return code != OK ? code
                          : vault_seal(to->keyring, to->view, to->place, to->own_key, value->kind,
                                       &plaintext, &ret->sealed, ret->digest.data, err);
    }
    former.region = (char *)(uintptr_t)to->place->region;
    former.name = (char *)(uintptr_t)kept;
    if (arrival->batch->region_level >= LEVEL_OF_FORMER_KEYS) {
        ret->former_key =
            message_copy(mine->former_key != NULL ? &mine->former_key->base : &former.base);
    }
    return seal_former(to, mine->key_id, value, ret);
}

/* --- Both --- */

static enum errc seal_value(const struct arrival *arrival, const Redoubt__WireValue *value,
                            struct sealed_values *sealed, struct err *err) {
    const struct inbound_batch *batch = arrival->batch;
    const Redoubt__WireItem *item = arrival->item;
    const struct vault_place place = {.region = batch->context->region,
                                      .account = item->account,
                                      .name = item->name,
                                      .suffix = item->suffix,
                                      .version_id = value->version_id};
    const Redoubt__GroupReplica *replica = grouped_replica(item->secret->group, place.region);
    const struct value_destination to = {.keyring = batch->context->keyring,
                                         .view = batch->view,
                                         .place = &place,
                                         .own_key = arrival->key_id,
                                         .has_named_key =
                                             replica != NULL && replica->kms_key_id != NULL,
                                         .items = batch->items,
                                         .n_items = arrival->at + 1};
    const size_t at = sealed->n++;
    Redoubt__NewValue *out = sealed->ptrs[at] = &sealed->values[at];

    redoubt__new_value__init(out);
    out->version_id = value->version_id;
    FIELD_SET(out, kind, value->kind);
    FIELD_SET(out, digest,
              ((ProtobufCBinaryData){sizeof(sealed->digests[at]), sealed->digests[at]}));
    return batch->is_group ? seal_in_group(arrival, &to, value, out)
                           : seal_in_replica(arrival, &to, value, out, err);
}

enum errc inbound_values_seal(const struct inbound_batch *batch, size_t at,
                              struct sealed_values *ret, struct err *err) {
    const Redoubt__WireItem *item = batch->wire->items[at];
    AUTO(arrival_fini) struct arrival arrival = {.batch = batch, .at = at, .item = item};

    if (item->n_values > 0 && !sealed_values_alloc(ret, item->n_values)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    enum errc code = batch->is_group      ? find_group_key(&arrival, &ret->key_name, err)
                     : item->n_values > 0 ? find_replica_key(&arrival, err)
                                          : OK;

    for (size_t i = 0; code == OK && i < item->n_values; i++) {
        code = seal_value(&arrival, item->values[i], ret, err);
    }
    return code;
}
