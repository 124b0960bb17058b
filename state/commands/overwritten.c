/* Saves overwritten secrets, and implements OVERWRITTEN_RESTORE and OVERWRITTEN_PURGE. */
#include "state/commands/overwritten.h"

#include "state/commands/apply.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_gate.h"
#include "state/commands/links.h"
#include "state/commands/lives.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/seq.h"
#include "state/commands/state.h"
#include "state/commands/tombstones.h"
#include "state/commands/valid.h"

#include <inttypes.h>
#include <string.h>

enum { IDS_PER_MS = 1000 };
static const int64_t KEPT_MS = LIMIT_OVERWRITTEN_DAYS * 24LL * 60 * 60 * 1000;

static Redoubt__Overwritten *state_overwritten(struct txn *txn, uint64_t id) {
    Redoubt__Overwritten *entry = NULL;

    CHECK(view_overwritten(txn_view(txn), id, &entry) == OK);
    return entry;
}

static void refuse_unknown(Redoubt__Result *result, uint64_t id) {
    refuse(result, ERR_RESOURCE_NOT_FOUND,
           "No overwritten secret has the id %016" PRIx64
           ". It may have expired, or been restored or discarded.",
           id);
}

bool overwritten_has_room(struct txn *txn, const char *account) {
    uint64_t count = 0;

    CHECK(view_overwritten_count(txn_view(txn), account, &count) == OK);
    return count < LIMIT_OVERWRITTEN;
}

/* Ids increase with time, so that the entries are stored in the order in which they expire. */
static uint64_t unused_id(struct txn *txn, uint64_t base, int64_t now_ms, size_t place) {
    for (uint64_t id = base + (uint64_t)now_ms * IDS_PER_MS + place + 1;; id++) {
        AUTO(overwritten_release) Redoubt__Overwritten *entry = state_overwritten(txn, id);
        if (entry == NULL) {
            return id;
        }
    }
}

/* `group` is the name of the failover group for a conflict, and otherwise NULL. */
static size_t keep(struct txn *txn, const struct apply_context *context, const char *account,
                   const Redoubt__Secret *secret, const char *by_region, char *group,
                   size_t place) {
    Redoubt__Overwritten entry = REDOUBT__OVERWRITTEN__INIT;
    size_t bytes = 0;

    entry.has_id = entry.has_overwritten_ms = entry.has_expires_ms = true;
    entry.id = unused_id(txn, group != NULL ? OVERWRITTEN_CONFLICTS : 0, context->now_ms, place);
    entry.account = (char *)(uintptr_t)account;
    entry.secret = (Redoubt__Secret *)(uintptr_t)secret;
    entry.by_region = (char *)(uintptr_t)by_region;
    entry.overwritten_ms = context->now_ms;
    entry.expires_ms = group != NULL ? INT64_MAX : context->now_ms + KEPT_MS;
    entry.group = group;
    entry.has_is_deletion = entry.is_deletion = group != NULL && !secret->has_revision;
    txn_add_overwritten(txn, &entry);
    for (size_t i = 0; i < secret->n_versions; i++) {
        const char *version_id = secret->versions[i]->id;
        AUTO(sealed_release)
        Redoubt__Sealed *sealed = secret->versions[i]->has_kind
                                      ? state_value(txn, account, secret->name, version_id)
                                      : NULL;
        if (sealed != NULL) {
            txn_put_overwritten_value(txn, entry.id, version_id, sealed);
            bytes += redoubt__sealed__get_packed_size(sealed);
        }
    }
    return bytes;
}

size_t overwritten_keep(struct txn *txn, const struct apply_context *context, const char *account,
                        const Redoubt__Secret *secret, const char *by_region, size_t place) {
    return keep(txn, context, account, secret, by_region, NULL, place);
}

size_t conflict_keep(struct txn *txn, const struct apply_context *context,
                     const Redoubt__Group *group, const Redoubt__Secret *secret, size_t place) {
    return keep(txn, context, group->config->account, secret, group->epoch->region,
                group->config->name, place);
}

/* OVERWRITTEN_RESTORE swaps a saved secret with the secret that now has its name. Other regions
 * need no special handling: to them it looks as if a replica was promoted and deleted, and a new
 * secret was created. */

/* Refuses to replace a secret that has replicas or a copy, or that is a copy. Replicas and copies
 * would keep serving a secret that no longer exists. */
static bool refuse_bound(struct txn *txn, const char *account, const Redoubt__Secret *present,
                         Redoubt__Result *result) {
    const char *why = NULL;

    if (secret_has_links(txn, account, present->name)) {
        why = "has replicas. Call RemoveRegionsFromReplication";
    } else if (present->account_link != NULL) {
        why = "has a copy in another account. Call DisassociateCrossAccountReplica";
    } else if (present->account_origin != NULL) {
        why = "is a copy of another account's secret. Call StopReplicationToReplica";
    } else {
        return false;
    }
    refuse(result, ERR_INVALID_REQUEST, "The current secret named %s %s first.", present->name,
           why);
    return true;
}

/* Promotes the replica *present before it is replaced, because a promotion notifies the primary's
 * region. Otherwise that region would still show the replica as InSync. */
static void promote_replica(struct txn *txn, const struct apply_context *context, char *account,
                            Redoubt__Secret **present, Redoubt__Result *result) {
    Redoubt__SecretPromote promote = REDOUBT__SECRET_PROMOTE__INIT;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__Secret *promoted = NULL;

    ref.account = account;
    ref.name = (*present)->name;
    promote.ref = &ref;
    promote.has_now_ms = true;
    promote.now_ms = context->now_ms;
    secret_promote_apply(txn, context, &promote, result);
    promoted = state_secret(txn, account, ref.name);
    secret_release(present);
    *present = promoted;
}

static void set_origin(Redoubt__Secret *secret, Redoubt__Origin **origin) {
    redoubt__origin__free_unpacked(secret->promoted_from, NULL);
    secret->promoted_from = *origin;
    *origin = NULL;
}

/* Rotation is turned off, because another region may be rotating the same credentials by now. */
static void make_standalone(Redoubt__Secret *secret) {
    if (secret->replica_of != NULL) {
        set_origin(secret, &secret->replica_of);
        secret->has_own_kms_key = secret->own_kms_key = false;
        text_set(&secret->link_kms_key_id, NULL);
        rotation_leave_primary(secret);
    }
    if (secret->rotation != NULL) {
        secret->rotation->has_enabled = true;
        secret->rotation->enabled = false;
    }
    if (secret->rotation_work != NULL) {
        secret->rotation_work->has_due_ms = false;
    }
    group_strip(secret);
    redoubt__successor__free_unpacked(secret->successor, NULL);
    secret->successor = NULL;
    redoubt__account_link__free_unpacked(secret->account_link, NULL);
    secret->account_link = NULL;
    secret->has_deletion_ms = false;
    secret->deletion_ms = 0;
}

/* Saves `present` as an overwritten secret, and deletes it. If `restored` has the same ARN, it
 * takes over present->promoted_from and the higher of the two revisions. */
static void set_aside(struct txn *txn, const struct apply_context *context, const char *account,
                      Redoubt__Secret *present, Redoubt__Secret *restored) {
    (void)overwritten_keep(txn, context, account, present, context->region, 0);
    secret_bury(txn, account, present, context->now_ms);
    if (strcmp(present->suffix, restored->suffix) != 0) {
        return;
    }
    if (present->promoted_from != NULL) {
        set_origin(restored, &present->promoted_from);
    }
    if (restored->revision < present->revision) {
        restored->revision = present->revision;
    }
}

static void put_restored(struct txn *txn, const struct apply_context *context,
                         const Redoubt__Overwritten *entry) {
    Redoubt__Secret *secret = entry->secret;

    secret->has_revision = secret->has_created_seq = secret->has_changed_ms = true;
    secret->revision = revision_after(context, secret->revision);
    secret->created_seq = created_seq_of(context, 0);
    secret->changed_ms = context->now_ms;
    txn_put_secret(txn, entry->account, secret);
    for (size_t i = 0; i < secret->n_versions; i++) {
        const char *version_id = secret->versions[i]->id;
        AUTO(sealed_release) Redoubt__Sealed *sealed = NULL;
        CHECK(view_overwritten_value(txn_view(txn), entry->id, version_id, &sealed) == OK);
        if (sealed != NULL) {
            txn_put_value(txn, entry->account, secret->name, version_id, sealed);
        }
    }
}

void overwritten_restore_apply(struct txn *txn, const struct apply_context *context,
                               const Redoubt__OverwrittenRestore *restore,
                               Redoubt__Result *result) {
    AUTO(overwritten_release) Redoubt__Overwritten *entry = NULL;
    AUTO(secret_release) Redoubt__Secret *present = NULL;

    if (!restore->has_id || !time_is_valid(restore->has_now_ms, restore->now_ms)) {
        refuse_malformed(result);
        return;
    }
    entry = state_overwritten(txn, restore->id);
    if (entry == NULL) {
        refuse_unknown(result, restore->id);
        return;
    }
    if (group_refuses_name(txn, entry->account, entry->secret->name, result)) {
        return;
    }
    if (entry->is_deletion) {
        refuse(result, ERR_INVALID_REQUEST,
               "The conflict is a deletion, and has no value to restore.");
        return;
    }
    present = state_secret(txn, entry->account, entry->secret->name);
    if (present != NULL ? refuse_bound(txn, entry->account, present, result)
                        : secret_quota_refuses(txn, entry->account, restore->quotas, result)) {
        return;
    }
    make_standalone(entry->secret);
    if (present != NULL && present->replica_of != NULL) {
        promote_replica(txn, context, entry->account, &present, result);
    } else if (present != NULL) {
        rotation_work_end(
            txn, entry->account, present, REDOUBT__ROTATION_OUTCOME__ROTATION_ABANDONED,
            "an overwritten secret was restored in its place", context->now_ms, result);
    }
    if (present != NULL) {
        rotation_add_ended(result, entry->account, present, result->ended_rotation);
        result->ended_rotation = NULL;
        set_aside(txn, context, entry->account, present, entry->secret);
    }
    put_restored(txn, context, entry);
    txn_delete_overwritten(txn, entry);
    result_set_secret(result, entry->secret);
}

/* OVERWRITTEN_PURGE deletes a saved secret. The result names the secret if it was deleted. */

void overwritten_purge_apply(struct txn *txn, const struct apply_context *context,
                             const Redoubt__OverwrittenPurge *purge, Redoubt__Result *result) {
    AUTO(overwritten_release) Redoubt__Overwritten *entry = NULL;

    if (!purge->has_id || !time_is_valid(purge->has_now_ms, purge->now_ms)) {
        refuse_malformed(result);
        return;
    }
    entry = state_overwritten(txn, purge->id);
    if (entry == NULL && purge->is_early) {
        refuse_unknown(result, purge->id);
    } else if (entry != NULL && (purge->is_early || purge->now_ms >= entry->expires_ms)) {
        txn_delete_overwritten(txn, entry);
        result_set_secret(result, entry->secret);
    }
}
