#include "api/secretsmanager/op_reseal.h"

#include "api/access/key_access.h"
#include "api/access/remote_keys.h"
#include "model/stages.h"
#include "state/commands/reseals.h"
#include "storage/vault.h"

#include <string.h>

static bool is_in_use(const Redoubt__Version *version) {
    for (size_t i = 0; i < version->n_stages; i++) {
        const char *stage = version->stages[i];

        if (strcmp(stage, STAGE_CURRENT) == 0 || strcmp(stage, STAGE_PENDING) == 0 ||
            strcmp(stage, STAGE_PREVIOUS) == 0) {
            return true;
        }
    }
    return false;
}

/* Returns ERR_DECRYPTION_FAILURE if the value is missing or the caller cannot decrypt it. The call
 * does not fail for that reason, so no message is set. */
static enum errc reseal_open(struct op_context *context, const struct vault_place *place,
                             const char *key_id, struct secret *ret) {
    Redoubt__Sealed *sealed = NULL;
    Redoubt__Sealed allowed;
    enum errc rc =
        view_value(context->view, place->account, place->name, place->version_id, &sealed);

    if (rc == OK) {
        rc = sealed != NULL ? key_access_to_open(context, place, sealed, &allowed)
                            : ERR_DECRYPTION_FAILURE;
    }
    if (rc == OK) { /* the new encryption needs the caller's permission too */
        rc = key_access_to_encrypt(context, place, key_id);
    }
    if (rc == OK) {
        rc = key_access_to_seal(context, place, key_id);
    }
    if (rc == OK) {
        rc = vault_open(context->keyring, context->view, place, &allowed, ret, NULL);
    }
    redoubt__sealed__free_unpacked(sealed, NULL);
    if (rc == ERR_ACCESS_DENIED) {
        *context->err = (struct err){.code = OK};
        return ERR_DECRYPTION_FAILURE;
    }
    return rc == OK || rc == ERR_DECRYPTION_FAILURE ? rc : err_default(context->err, rc);
}

/* Leaves *ret unchanged if the value cannot be decrypted. */
static enum errc reseal_version(struct op_context *context, const Redoubt__SecretRef *ref,
                                const Redoubt__Version *version, const char *key_id,
                                Redoubt__Reseal **ret) {
    const struct vault_place place = op_place(context, ref->name, ref->suffix, version->id);
    Redoubt__Reseal *reseal = arena_alloc(context->arena, sizeof(*reseal));
    Redoubt__NewValue *sealed = NULL;
    struct secret bytes = {.data = NULL};
    const struct op_value value = {.bytes = &bytes, .kind = version->kind};
    enum errc rc = reseal_open(context, &place, key_id, &bytes);

    if (rc == OK) {
        rc = op_seal_own(context, ref, version->id, key_id, value, &sealed);
    }
    secret_fini(&bytes);
    if (rc != OK) {
        return rc == ERR_DECRYPTION_FAILURE ? OK : rc;
    }
    if (reseal == NULL) {
        return op_no_memory(context);
    }
    redoubt__reseal__init(reseal);
    reseal->version_id = sealed->version_id;
    reseal->sealed = sealed->sealed;
    reseal->has_digest = true;
    reseal->digest = sealed->digest;
    *ret = reseal;
    return OK;
}

enum errc op_check_copying(struct op_context *context, const Redoubt__Secret *secret,
                           bool keeps_default_key) {
    enum errc rc = key_access_to_copy(context, secret, keeps_default_key);

    rc = rc == OK ? key_access_past_guard(context, secret) : rc;
    return rc == OK ? remote_key_of_signed_region(context, secret, NULL) : rc;
}

enum errc op_reseal(struct op_context *context, const Redoubt__Secret *secret, const char *key_id,
                    Redoubt__Reseal ***ret, size_t *ret_n) {
    const Redoubt__SecretRef *ref = op_ref(context, secret->name, secret->suffix);
    Redoubt__Reseal **reseals =
        arena_alloc(context->arena, RESEALS_MAX * sizeof(Redoubt__Reseal *));
    size_t n = 0;

    if (ref == NULL || reseals == NULL) {
        return op_no_memory(context);
    }
    enum errc rc = op_check_key(context, ref, key_id);

    for (size_t i = 0; rc == OK && i < secret->n_versions && n < RESEALS_MAX; i++) {
        const Redoubt__Version *version = secret->versions[i];

        if (version->has_kind && is_in_use(version) &&
            (version->key_id == NULL || strcmp(version->key_id, key_id) != 0)) {
            reseals[n] = NULL;
            rc = reseal_version(context, ref, version, key_id, &reseals[n]);
            n += reseals[n] != NULL ? 1 : 0;
        }
    }
    *ret = reseals;
    *ret_n = n;
    return rc;
}
