#include "api/secretsmanager/secret_value.h"

#include "api/access/authorize.h"
#include "api/access/key_access.h"
#include "api/access/remote_keys.h"
#include "api/access/signed_key.h"
#include "api/secretsmanager/op_support.h"
#include "model/stages.h"
#include "state/commands/secret_ops.h"
#include "storage/vault.h"

#include <string.h>

#define SHAPE_SELF struct secret_value
DEFINE_SHAPE(secret_value, SECRET_VALUE)
#undef SHAPE_SELF

/* --- Which version -------------------------------------------------------------------------- */

static enum errc find_by_id(struct op_context *context, const Redoubt__Secret *secret,
                            const char *version_id, const char *stage,
                            const Redoubt__Version **ret) {
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];

        if (strcmp(version->id, version_id) != 0) {
            continue;
        }
        if (stage != NULL && !version_carries(version, stage)) {
            return err_set(context->err, ERR_INVALID_REQUEST,
                           "You provided a VersionStage that is not associated to the provided "
                           "VersionId.");
        }
        if (version->has_kind) {
            *ret = version;
            return OK;
        }
        break; /* begun by a rotation, without a value yet */
    }
    return err_set(context->err, ERR_RESOURCE_NOT_FOUND,
                   "Secrets Manager can't find the specified secret value for VersionId: %s",
                   version_id);
}

static const Redoubt__Version *version_at(const Redoubt__Secret *secret, const char *stage) {
    const Redoubt__Version *version = version_labelled(secret, stage);

    return version != NULL && version->has_kind ? version : NULL;
}

static enum errc find_by_stage(struct op_context *context, const Redoubt__Secret *secret,
                               const char *stage, const Redoubt__Version **ret) {
    *ret = version_at(secret, stage);
    if (*ret != NULL) {
        return OK;
    }
    return err_set(context->err, ERR_RESOURCE_NOT_FOUND,
                   "Secrets Manager can't find the specified secret value for staging label: %s",
                   stage);
}

const Redoubt__Version *secret_value_current(const Redoubt__Secret *secret) {
    return version_at(secret, STAGE_CURRENT);
}

enum errc secret_value_admit(struct op_context *context, const char *secret_id,
                             const char *selector, const Redoubt__Secret **ret) {
    const enum errc rc =
        authorize_secret(context, "secretsmanager:GetSecretValue", secret_id, selector);

    if (rc != OK) {
        return rc;
    }
    if (context->read_ids == NULL) {
        context->read_ids = arena_alloc(context->arena, LIMIT_BATCH_GET * sizeof(const char *));
    }
    const char *id = arena_strdup(context->arena, secret_id);
    if (context->read_ids == NULL || id == NULL) {
        return op_no_memory(context);
    }
    CHECK(context->n_read_ids < LIMIT_BATCH_GET);
    context->read_ids[context->n_read_ids++] = id;
    return op_find_secret(context, secret_id, ret);
}

enum errc secret_value_find(struct op_context *context, const Redoubt__Secret *secret,
                            const char *version_id, const char *stage,
                            const Redoubt__Version **ret) {
    enum errc rc;

    if (secret->has_deletion_ms) {
        return err_set(context->err, ERR_INVALID_REQUEST, OP_SENTENCE_MARKED);
    }
    rc = key_access_across(context, secret);
    if (rc != OK) {
        return rc;
    }
    rc = version_id != NULL
             ? find_by_id(context, secret, version_id, stage, ret)
             : find_by_stage(context, secret, stage != NULL ? stage : STAGE_CURRENT, ret);
    if (rc != OK && secret->group != NULL) {
        context->lacks_version = secret;
    }
    return rc;
}

/* --- Its plaintext -------------------------------------------------------------------------- */

static enum errc open_for_caller(struct op_context *context, const Redoubt__Secret *secret,
                                 const Redoubt__Version *version, const Redoubt__Sealed *sealed,
                                 struct secret *ret) {
    const struct vault_place place = op_place(context, secret->name, secret->suffix, version->id);
    Redoubt__Sealed allowed;
    bool is_decided = false;
    enum errc rc =
        signed_key_check(context, secret, &place, REDOUBT__KEY_PURPOSE__KEY_TO_OPEN, &is_decided);

    if (rc == OK && is_decided) {
        rc = vault_open_copy(context->keyring, context->view, &place, sealed, ret);
        return rc == OK ? OK : err_default(context->err, rc);
    }
    rc = rc == OK ? key_access_to_open(context, &place, sealed, &allowed) : rc;
    rc = rc == OK ? remote_key_of_signed_region(context, secret, version) : rc;
    return rc == OK
               ? vault_open(context->keyring, context->view, &place, &allowed, ret, context->err)
               : rc;
}

/* In the service's `own` name, or by the keys that the caller may use. */
static enum errc open_value(struct op_context *context, const Redoubt__Secret *secret,
                            const Redoubt__Version *version, bool own, struct secret **ret) {
    const struct vault_place place = op_place(context, secret->name, secret->suffix, version->id);
    struct secret *value = op_new_secret(context->arena, 0);
    Redoubt__Sealed *sealed = NULL;
    enum errc rc;

    if (value == NULL) {
        return op_no_memory(context);
    }
    rc = view_value(context->view, context->account, secret->name, version->id, &sealed);
    if (rc == OK && sealed == NULL) {
        rc = ERR_CORRUPT; /* the version says that it has one */
    }
    if (rc != OK) {
        return err_default(context->err, rc);
    }
    rc = own ? vault_open(context->keyring, context->view, &place, sealed, value, context->err)
             : open_for_caller(context, secret, version, sealed, value);
    redoubt__sealed__free_unpacked(sealed, NULL);
    if (rc == OK) {
        *ret = value;
    }
    return rc;
}

enum errc secret_value_read(struct op_context *context, const Redoubt__Secret *secret,
                            const Redoubt__Version *version, struct secret_value *ret) {
    struct secret *value = NULL;
    enum errc rc = open_value(context, secret, version, false, &value);

    if (rc != OK) {
        return rc;
    }
    *ret = (struct secret_value){
        .arn = op_arn(context, secret->name, secret->suffix),
        .name = arena_strdup(context->arena, secret->name),
        .version_id = arena_strdup(context->arena, version->id),
        .stages = op_strings_out(context, version->stages, version->n_stages),
        .created = op_time(version->has_created_ms, version->created_ms),
    };
    if (version->kind == REDOUBT__VALUE_KIND__VALUE_BINARY) {
        ret->binary = value;
    } else {
        ret->string = value;
    }
    return op_done(context);
}

/* --- A copy of it --------------------------------------------------------------------------- */

enum errc secret_value_copy(struct op_context *context, const Redoubt__Secret *secret,
                            const Redoubt__Version *version, const char *version_id,
                            Redoubt__NewValue **ret) {
    const Redoubt__SecretRef *ref = op_ref(context, secret->name, secret->suffix);
    struct op_value value = {.kind = version->kind};
    struct secret *bytes = NULL;
    enum errc rc;

    *ret = NULL;
    if (ref == NULL) {
        return op_no_memory(context);
    }
    rc = open_value(context, secret, version, true, &bytes);
    if (rc == OK) {
        value.bytes = bytes;
        rc = op_seal_own(context, ref, version_id, version->key_id, value, ret);
    }
    if (rc == ERR_DECRYPTION_FAILURE || rc == ERR_ENCRYPTION_FAILURE) {
        *context->err = (struct err){.code = OK};
        return OK;
    }
    return rc;
}

/* --- The note that it was read -------------------------------------------------------------- */

/* A day that lies behind is raised; a clock that lags never takes one back. */
static bool is_before(protobuf_c_boolean present, int64_t day, int64_t today) {
    return !present || day < today;
}

static Redoubt__SecretsTouch *new_first_reads(struct arena *arena) {
    Redoubt__SecretsTouch *reads = arena_alloc(arena, sizeof(*reads));

    if (reads != NULL) {
        redoubt__secrets_touch__init(reads);
        reads->items = arena_alloc(arena, LIMIT_BATCH_GET * sizeof(reads->items[0]));
    }
    return reads;
}

enum errc secret_value_note_read(struct op_context *context, const Redoubt__Secret *secret,
                                 const Redoubt__Version *version) {
    int64_t today = context->now_ms / OP_DAY_MS;
    Redoubt__SecretTouch *read;

    if (!is_before(secret->has_last_accessed_day, secret->last_accessed_day, today) &&
        !is_before(version->has_last_accessed_day, version->last_accessed_day, today)) {
        return OK;
    }
    if (context->first_reads == NULL) {
        context->first_reads = new_first_reads(context->arena);
    }
    read = arena_alloc(context->arena, sizeof(*read));
    if (context->arena->failed) {
        return op_no_memory(context);
    }
    redoubt__secret_touch__init(read);
    read->ref = op_ref(context, secret->name, secret->suffix);
    read->version_id = arena_strdup(context->arena, version->id);
    read->has_day = true;
    read->day = today;
    if (context->arena->failed) {
        return op_no_memory(context);
    }
    CHECK(context->first_reads->n_items < LIMIT_BATCH_GET);
    context->first_reads->items[context->first_reads->n_items++] = read;
    return OK;
}
