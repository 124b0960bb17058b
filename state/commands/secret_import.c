/* SECRET_IMPORT stores a secret from another system with its ARN suffix, its metadata, and all its
 * versions with their ids, labels and dates.
 *
 * To replace an existing secret, the proposer names the revision that it has seen. The secret's
 * replicas stay and receive the new state. */
#include "state/commands/account_links.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/links.h"
#include "state/commands/lives.h"
#include "state/commands/refuse.h"
#include "state/commands/secret_ops.h"
#include "state/commands/seq.h"
#include "state/commands/shipped_values.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/rotation.h"

#include <string.h>

static bool import_is_valid(const Redoubt__SecretImport *import) {
    return ref_is_valid(import->ref) && import->ref->suffix != NULL &&
           suffix_is_valid(import->ref->suffix) && shipped_secret_is_valid(import->secret) &&
           shipped_values_are_valid(import->secret, import->values, import->n_values) &&
           time_is_valid(import->has_now_ms, import->now_ms);
}

/* Moves the fields that an import must not change from `present` to `secret`. */
static void keep_own(Redoubt__Secret *secret, Redoubt__Secret *present) {
    secret->has_created_seq = present->has_created_seq;
    secret->created_seq = present->created_seq;
    secret->has_last_accessed_day = present->has_last_accessed_day;
    secret->last_accessed_day = present->last_accessed_day;
    secret->revision = present->revision;
    secret->promoted_from = present->promoted_from;
    present->promoted_from = NULL;
    secret->group = present->group;
    present->group = NULL;
    secret->successor = present->successor;
    present->successor = NULL;
    secret->account_link = present->account_link;
    present->account_link = NULL;
    if (secret->rotation != NULL) {
        secret->rotation_work = present->rotation_work;
        present->rotation_work = NULL;
    }
}

/* Gives each version its imported or already stored value, and drops versions with neither. */
static void place_versions(const Redoubt__SecretImport *import, const Redoubt__Secret *present,
                           Redoubt__Secret *secret) {
    size_t n = 0;

    for (size_t i = 0; i < secret->n_versions; i++) {
        Redoubt__Version *version = secret->versions[i];
        const Redoubt__NewValue *value =
            shipped_value(import->values, import->n_values, version->id);
        const Redoubt__Version *mine = shipped_stored(present, version);
        if (value == NULL && mine == NULL) {
            redoubt__version__free_unpacked(version, NULL);
            continue;
        }
        if (value != NULL) {
            version_set_value(version, value, secret->revision + (present != NULL ? 1 : 0));
        } else {
            shipped_keep_value(version, mine);
            version->revision = mine->revision;
        }
        version->has_last_accessed_day = mine != NULL && mine->has_last_accessed_day;
        version->last_accessed_day = mine != NULL ? mine->last_accessed_day : 0;
        secret->versions[n++] = version;
    }
    secret->n_versions = n;
}

/* Returns false and sets the refusal in `result` if an import must not replace `present`. */
static bool is_replaceable(const Redoubt__Secret *present, Redoubt__Result *result) {
    if (present->replica_of != NULL) {
        refuse_replica(result);
    } else if (present->account_origin != NULL) {
        refuse_copy(result);
    } else if (present->has_deletion_ms) {
        refuse_scheduled(result);
    } else if (rotation_run(present) != NULL) {
        refuse(result, ERR_INVALID_REQUEST, "A rotation of the secret is under way.");
    } else {
        return true;
    }
    return false;
}

static Redoubt__Secret *secret_record(const struct apply_context *context,
                                      const Redoubt__SecretImport *import,
                                      Redoubt__Secret *present) {
    Redoubt__Secret *secret = message_copy(&import->secret->base);

    text_set(&secret->name, import->ref->name);
    text_set(&secret->suffix, import->ref->suffix);
    group_strip(secret);
    secret->has_revision = true;
    if (present != NULL) {
        keep_own(secret, present);
    } else {
        secret->revision = revision_after(context, 0);
        secret->has_created_seq = true;
        secret->created_seq = created_seq_of(context, 0);
    }
    if (secret->rotation != NULL) {
        secret->rotation->enabled = false; /* a later ROTATION_SET turns rotation on */
    }
    if (secret->rotation_work != NULL) {
        secret->rotation_work->has_due_ms = false;
    }
    place_versions(import, present, secret);
    secret->has_imported_ms = true;
    secret->imported_ms = secret->changed_ms;
    return secret;
}

static void store_values(struct txn *txn, const Redoubt__SecretImport *import,
                         const Redoubt__Secret *present, const Redoubt__Secret *secret) {
    const char *account = import->ref->account;

    for (size_t i = 0; present != NULL && i < present->n_versions; i++) {
        const Redoubt__Version *mine = present->versions[i];
        if (mine->has_kind && version_find(secret, mine->id) == NULL) {
            txn_delete_value(txn, account, secret->name, mine->id);
        }
    }
    for (size_t i = 0; i < import->n_values; i++) {
        txn_put_value(txn, account, secret->name, import->values[i]->version_id,
                      import->values[i]->sealed);
    }
}

/* Returns true if the secret was created, changed or deleted since the command was prepared. */
static bool is_outdated(const Redoubt__SecretImport *import, const Redoubt__Secret *present) {
    return present == NULL
               ? import->has_from_revision
               : !import->has_from_revision || present->revision != import->from_revision ||
                     strcmp(present->suffix, import->ref->suffix) != 0;
}

void secret_import_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__SecretImport *import, Redoubt__Result *result) {
    const char *account;
    AUTO(secret_release) Redoubt__Secret *present = NULL;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!import_is_valid(import)) {
        refuse_malformed(result);
        return;
    }
    if (targets_are_refused(context, import->targets, import->n_targets, result)) {
        return;
    }
    account = import->ref->account;
    present = state_secret(txn, account, import->ref->name);
    if (is_outdated(import, present)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    if (present != NULL ? !is_replaceable(present, result)
                        : secret_quota_refuses(txn, account, import->quotas, result)) {
        return;
    }
    if (group_replicas_overflow(context, present, import->targets, import->n_targets)) {
        refuse_too_many_regions(result);
        return;
    }
    secret = secret_record(context, import, present);
    store_values(txn, import, present, secret);
    if (present == NULL) {
        group_note_key(txn, context, secret, NULL);
    } else if (!texts_are_equal(present->kms_key_id, secret->kms_key_id)) {
        group_change_key(txn, context, secret, NULL);
    }
    (void)group_add_replicas(context, secret, import->targets, import->n_targets);
    if (present == NULL) {
        secret_store(txn, context, account, secret);
    } else {
        secret_put_changed(txn, context, account, secret, secret->changed_ms);
    }
    for (size_t i = 0; i < import->n_targets; i++) {
        if (!group_serves_region(context, import->targets[i]->region)) {
            link_create(txn, context, account, secret, import->targets[i], i,
                        import->has_force_overwrite && import->force_overwrite);
        }
    }
    result_set_secret(result, secret);
    result_set_links(txn, account, secret, result);
}
