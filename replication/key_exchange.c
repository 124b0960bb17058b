#include "replication/key_exchange.h"

#include "crypto/digest.h"
#include "model/secret_id.h"
#include "storage/groups/groups.h"
#include "storage/kms.h"
#include "storage/vault.h"

#include <stdio.h>
#include <string.h>

/* The proof names both regions, so that a receiver cannot pass it on as its own. */
static enum errc make_proof(const struct kms_site *site, const Redoubt__Key *key, const char *from,
                            const char *to, uint8_t out[KEYRING_TAG]) {
    const struct keyring_binding binding = kms_binding(site->account, key, key->versions[0]);
    char text[sizeof("proof  ") + 2 * (size_t)LIMIT_REGION_NAME];

    (void)snprintf(text, sizeof(text), "proof %s %s", from, to);
    const enum errc code = keyring_key_tag(site->keyring, &binding, text, out);

    return code == OK ? OK : err_default(site->err, code);
}

/* Copies only the fields that are shared, so that a new field stays in its region by default. */
static Redoubt__Key *shared_part(const struct kms_site *site, const Redoubt__Key *key) {
    Redoubt__Key part = REDOUBT__KEY__INIT;

    part.id = key->id;
    FIELD_SET(&part, state, key->state);
    part.versions = key->versions;
    part.n_versions = key->n_versions;
    part.rotations = key->rotations;
    part.n_rotations = key->n_rotations;
    part.has_rotation_days = key->has_rotation_days;
    part.rotation_days = key->rotation_days;
    part.has_next_rotation_ms = key->has_next_rotation_ms;
    part.next_rotation_ms = key->next_rotation_ms;
    part.multi_region = key->multi_region;
    Redoubt__Key *copy = kms_site_copy(site, &part);

    for (size_t i = 0; copy != NULL && i < copy->n_versions; i++) {
        copy->versions[i]->has_wrapped = copy->versions[i]->has_root = false;
    }
    for (size_t i = 0; copy != NULL && i < copy->multi_region->n_regions; i++) {
        copy->multi_region->regions[i]->has_confirmed = false;
    }
    return copy;
}

static enum errc add_material(const struct kms_site *site, const Redoubt__Key *key,
                              const Redoubt__KeyVersion *version, Redoubt__SharedKey *shared) {
    const struct keyring_binding binding = kms_binding(site->account, key, version);
    Redoubt__KeyMaterial *material = arena_alloc(site->arena, sizeof(*material));
    uint8_t *plaintext = arena_alloc(site->arena, KEYRING_KEY);
    const enum errc code = material != NULL && plaintext != NULL
                               ? keyring_unwrap_key(site->keyring, &binding, plaintext)
                               : ERR_NO_MEMORY;

    if (code != OK) {
        return err_default(site->err, code);
    }
    redoubt__key_material__init(material);
    FIELD_SET(material, number, version->number);
    FIELD_SET(material, plaintext, ((ProtobufCBinaryData){KEYRING_KEY, plaintext}));
    shared->materials[shared->n_materials++] = material;
    return OK;
}

enum errc shared_key_describe(const struct kms_site *site, const Redoubt__Key *key, const char *to,
                              const Redoubt__Key *known, Redoubt__SharedKey **ret) {
    Redoubt__SharedKey *shared = arena_alloc(site->arena, sizeof(*shared));
    uint8_t *proof = arena_alloc(site->arena, KEYRING_TAG);

    if (shared == NULL || proof == NULL) {
        return err_default(site->err, ERR_NO_MEMORY);
    }
    redoubt__shared_key__init(shared);
    shared->account = arena_strdup(site->arena, site->account);
    shared->key = shared_part(site, key);
    shared->materials = arena_alloc(site->arena, key->n_versions * sizeof(Redoubt__KeyMaterial *));
    FIELD_SET(shared, proof, ((ProtobufCBinaryData){KEYRING_TAG, proof}));
    enum errc code = site->arena->failed ? err_default(site->err, ERR_NO_MEMORY)
                                         : make_proof(site, key, site->region, to, proof);

    for (size_t i = 0; code == OK && known != NULL && i < key->n_versions; i++) {
        if (vault_key_version(known, key->versions[i]->number) == NULL) {
            code = add_material(site, key, key->versions[i], shared);
        }
    }
    *ret = shared;
    return code;
}

bool shared_key_is_valid(const Redoubt__SharedKey *shared, const char *from) {
    bool is_valid = shared->account != NULL && account_is_valid(shared->account) &&
                    shared->key != NULL && kms_shared_is_valid(shared->key) &&
                    shared->proof.len == KEYRING_TAG &&
                    shared->n_materials <= shared->key->n_versions &&
                    kms_region_find(shared->key, from) != NULL;

    for (size_t i = 0; is_valid && i < shared->n_materials; i++) {
        is_valid = shared->materials[i]->plaintext.len == KEYRING_KEY &&
                   vault_key_version(shared->key, shared->materials[i]->number) != NULL;
    }
    return is_valid;
}

static enum errc not_related(const struct kms_site *site, const Redoubt__Key *key,
                             const char *from) {
    return err_set(site->err, ERR_MALFORMED, "%s has not shown that it has a key related to %s.",
                   from, key->id);
}

enum errc shared_key_accept(const struct kms_site *site, Redoubt__Key *key, const char *from,
                            const Redoubt__SharedKey *shared) {
    uint8_t proof[KEYRING_TAG];
    enum errc code = OK;

    if (!shared_key_is_valid(shared, from) || strcmp(shared->key->id, key->id) != 0) {
        return not_related(site, key, from);
    }
    for (size_t i = 0; code == OK && i < shared->n_materials; i++) {
        const Redoubt__KeyMaterial *material = shared->materials[i];
        if (vault_key_version(key, material->number) == NULL) {
            code =
                kms_regions_add_version(site, key, vault_key_version(shared->key, material->number),
                                        material->plaintext.data);
        }
    }
    if (code != OK) {
        return code;
    }
    if (key->n_versions == 0 || key->versions[0]->number != shared->key->versions[0]->number) {
        return not_related(site, key, from);
    }
    code = make_proof(site, key, from, site->region, proof);
    if (code == OK && !digest_equal(proof, shared->proof.data, sizeof(proof))) {
        code = not_related(site, key, from);
    }
    return code == OK ? kms_regions_merge(site, key, from, shared->key) : code;
}

enum errc shared_key_refusal(const Redoubt__SharedKey *response, struct err *err) {
    if (response->refusal == OK) {
        return OK;
    }
    return err_set(err,
                   errc_is_known((int)response->refusal) ? (enum errc)response->refusal
                                                         : ERR_INTERNAL_SERVICE,
                   "%s", response->reason != NULL ? response->reason : "");
}

enum errc shared_key_accept_response(const struct kms_site *site, Redoubt__Key *key,
                                     const Redoubt__Key *sent, const char *from,
                                     const Redoubt__SharedKey *response) {
    const Redoubt__KeyRegion *asked = kms_region_find(sent, from);
    Redoubt__KeyRegion *entry = kms_region_find(key, from);
    const enum errc code = shared_key_refusal(response, site->err);

    if (code != OK || response->key != NULL) {
        return code == OK ? shared_key_accept(site, key, from, response) : code;
    }
    /* The response says nothing about a replica key that was created after the request. */
    if (asked != NULL && entry != NULL && asked->generation == entry->generation) {
        FIELD_SET(entry, is_deleted, true);
        kms_regions_settle(site, key);
    }
    return OK;
}

bool shared_key_lacks_version(const Redoubt__Key *theirs, const Redoubt__Key *key) {
    for (size_t i = 0; i < key->n_versions; i++) {
        if (vault_key_version(theirs, key->versions[i]->number) == NULL) {
            return true;
        }
    }
    return false;
}
