#include "state/commands/promotion.h"

#include "base/limits.h"
#include "model/secret_id.h"
#include "state/commands/account_links.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_work.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation.h"
#include "state/commands/rotation_work.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/groups/group_role.h"
#include "storage/origin.h"
#include "storage/successors.h"

#include <stdlib.h>
#include <string.h>

/* The outbox holds one entry per secret and region, so the promotion notice replaces any existing
 * entry. That entry may be an unacknowledged delete notice from a time when this secret was the
 * primary. If so, its generation is saved in `notice`, and the delete notice is sent later. */
static void keep_delete_notice(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                               Redoubt__Outbox *notice) {
    AUTO(outbox_release)
    Redoubt__Outbox *present = state_outbox(txn, secret->promoted_from->region, account, secret);

    if (present == NULL) {
        return;
    }
    if (present->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE) {
        notice->has_delete_generation = true;
        notice->delete_generation = present->generation;
    } else if (present->has_delete_generation) {
        notice->has_delete_generation = true;
        notice->delete_generation = present->delete_generation;
    }
    notice->has_since_ms = notice->has_delete_generation && present->has_since_ms;
    notice->since_ms = notice->has_since_ms ? present->since_ms : 0;
}

static void tell_old_primary(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                             int64_t now_ms, bool lets_rotate) {
    const Redoubt__Origin *origin = secret->promoted_from;
    Redoubt__Outbox notice =
        outbox_entry(REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED, origin->generation);
    notice.has_revision = true;
    notice.revision = origin->revision;
    notice.has_promoted_ms = true;
    notice.promoted_ms = now_ms;
    notice.has_lets_rotate = notice.lets_rotate = lets_rotate;
    keep_delete_notice(txn, account, secret, &notice);
    txn_put_outbox(txn, origin->region, account, secret->name, secret->suffix, &notice);
}

/* Turns the replica into a standalone secret, records its origin, and queues a notice for the
 * former primary's region. Values and labels are unchanged. */
static void replica_promote(struct txn *txn, const char *account, Redoubt__Secret *secret,
                            int64_t now_ms, bool lets_rotate) {
    redoubt__origin__free_unpacked(secret->promoted_from, NULL);
    secret->promoted_from = secret->replica_of;
    secret->replica_of = NULL;
    secret->has_own_kms_key = false; /* only a replica can override its primary's choice of key */
    text_set(&secret->link_kms_key_id, NULL);
    rotation_leave_primary(secret);
    secret->has_changed_ms = true;
    secret->changed_ms = now_ms;
    txn_put_secret(txn, account, secret);
    tell_old_primary(txn, account, secret, now_ms, lets_rotate);
}

/* The primary may learn of a promotion from a PROMOTED verdict before the promotion notice arrives.
 * Only the notice has the revision and the time, so this function copies them from `told` into the
 * existing record `known`. Returns true if `known` has changed. */
static bool successor_complete(Redoubt__Successor *known, const Redoubt__Successor *told) {
    if (known->has_promoted_ms || !told->has_promoted_ms) {
        return false;
    }
    known->has_revision = told->has_revision;
    known->revision = told->revision;
    known->has_promoted_ms = true;
    known->promoted_ms = told->promoted_ms;
    known->has_lets_rotate = known->lets_rotate = told->lets_rotate;
    return true;
}

/* The successors of a secret as a flat list, while a command changes them. The list owns them. */
struct successor_list {
    Redoubt__Successor *items[SUCCESSORS_MAX];
    size_t n;
};

static void successors_take(Redoubt__Secret *secret, struct successor_list *ret) {
    Redoubt__Successor *first = secret->successor;

    ret->n = successors_count(secret);
    CHECK(ret->n <= SUCCESSORS_MAX);
    for (size_t i = 0; i < ret->n; i++) {
        ret->items[i] = successors_at(secret, i);
    }
    if (first != NULL) {
        free(first->others);
        first->others = NULL;
        first->n_others = 0;
    }
    secret->successor = NULL;
}

/* Moves the list into the secret. The successor with the highest revision becomes the first. */
static void successors_put(Redoubt__Secret *secret, const struct successor_list *list) {
    Redoubt__Successor *first = NULL;

    for (size_t i = 0; i < list->n; i++) {
        if (first == NULL || list->items[i]->revision > first->revision) {
            first = list->items[i];
        }
    }
    if (list->n > 1) {
        first->others = must_calloc(list->n - 1, sizeof(*first->others));
        for (size_t i = 0; i < list->n; i++) {
            if (list->items[i] != first) {
                first->others[first->n_others++] = list->items[i];
            }
        }
    }
    secret->successor = first;
}

/* Adds a copy of `told`. If the list already has `max` entries, only those with the highest
 * revisions are kept. Returns false if nothing changed. */
static bool successors_add(struct successor_list *list, size_t max,
                           const Redoubt__Successor *told) {
    size_t lowest = 0;

    if (list->n < max) {
        list->items[list->n++] = message_copy(&told->base);
        return true;
    }
    for (size_t i = 1; i < list->n; i++) {
        lowest = list->items[i]->revision < list->items[lowest]->revision ? i : lowest;
    }
    if (told->revision <= list->items[lowest]->revision) {
        return false;
    }
    redoubt__successor__free_unpacked(list->items[lowest], NULL);
    list->items[lowest] = message_copy(&told->base);
    return true;
}

/* An isolated region must not be able to keep a password valid by stopping its rotation. */
static bool lets_rotate(struct txn *txn, const struct apply_context *context,
                        const Redoubt__Successor *told) {
    Redoubt__Peer *peer = state_peer(txn, told->region);
    const bool is_isolated = peer != NULL && peer->isolated;

    redoubt__peer__free_unpacked(peer, NULL);
    return context->level >= LEVEL_OF_PLAIN_PROMOTIONS && (told->lets_rotate || is_isolated);
}

bool successor_note(struct txn *txn, const struct apply_context *context, const char *account,
                    Redoubt__Secret *secret, const Redoubt__Successor *reported, bool has_ended) {
    Redoubt__Successor told = *reported;
    const bool keeps_all = context->level >= LEVEL_OF_SUCCESSORS;
    Redoubt__Successor *known = successors_find(secret, told.region);
    /* Below LEVEL_OF_SUCCESSORS a secret records only one successor, so an earlier notice from
     * this region may have been discarded. A later notice may therefore still add that region. */
    const bool may_add = has_ended || (!keeps_all && secret->successor != NULL);
    struct successor_list list;
    bool is_changed;

    if (secret->replica_of != NULL || (known == NULL && !may_add)) {
        return false;
    }
    told.has_lets_rotate = told.lets_rotate = lets_rotate(txn, context, reported);
    successors_take(secret, &list);
    is_changed = known != NULL ? successor_complete(known, &told)
                               : successors_add(&list, keeps_all ? SUCCESSORS_MAX : 1, &told);
    successors_put(secret, &list);
    if (is_changed) {
        txn_put_secret(txn, account, secret);
    }
    return is_changed;
}

void successor_remove(struct txn *txn, const char *account, Redoubt__Secret *secret,
                      const char *region) {
    Redoubt__Successor *known = successors_find(secret, region);
    struct successor_list list;
    size_t n = 0;

    if (known == NULL) {
        return;
    }
    successors_take(secret, &list);
    for (size_t i = 0; i < list.n; i++) {
        if (list.items[i] != known) {
            list.items[n++] = list.items[i];
        }
    }
    list.n = n;
    redoubt__successor__free_unpacked(known, NULL);
    successors_put(secret, &list);
    txn_put_secret(txn, account, secret);
}

void successor_give(const struct apply_context *context, Redoubt__Secret *secret, bool is_given) {
    for (size_t i = 0; context->level >= LEVEL_OF_GIFTS && i < successors_count(secret); i++) {
        Redoubt__Successor *successor = successors_at(secret, i);
        successor->has_given = successor->given = is_given && i == 0;
    }
}

static void successors_forget(struct txn *txn, const char *account, Redoubt__Secret *secret) {
    if (secret->successor != NULL) {
        redoubt__successor__free_unpacked(secret->successor, NULL);
        secret->successor = NULL;
        txn_put_secret(txn, account, secret);
    }
}

/* SECRET_PROMOTE turns a replica into a standalone secret. It works while the primary's region is
 * down. See docs/reference/aws.md 4.6 and replication/PROTOCOL.md. */

void secret_promote_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__SecretPromote *promote, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!ref_is_valid(promote->ref) || !time_is_valid(promote->has_now_ms, promote->now_ms)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find(txn, promote->ref);
    if (secret == NULL) {
        refuse_default(result, ERR_RESOURCE_NOT_FOUND);
        return;
    }
    if (secret->account_origin != NULL) {
        account_copy_promote(txn, promote->ref->account, secret, promote->now_ms);
        result_set_secret(result, secret);
        return;
    }
    if (secret->replica_of == NULL && secret->has_deletion_ms) {
        refuse_scheduled(result);
        return;
    }
    if (secret->replica_of == NULL) {
        refuse(result, ERR_INVALID_PARAMETER,
               "Operation permitted only on a replica secret. Call must be made in the replica's "
               "region.");
        return;
    }
    result->ended_rotation = rotation_tell_promoted(secret, promote->now_ms);
    replica_promote(txn, promote->ref->account, secret, promote->now_ms,
                    context->level >= LEVEL_OF_PLAIN_PROMOTIONS);
    result_set_secret(result, secret);
}

/* SECRETS_PROMOTE promotes a page of replicas whose primary region is lost.
 *
 * Each secret gets a verdict: APPLIED if it was promoted now, PROMOTED if it was promoted earlier,
 * and REFUSED if it is not a replica from that region. So a page can safely be repeated or race
 * with other commands. A name that belongs to a failover group is REFUSED too, because only the
 * group's primary may have a writable secret of that name. */

static bool promote_is_valid(const struct apply_context *context,
                             const Redoubt__SecretsPromote *promote) {
    bool is_valid = region_name_is_valid(promote->from_region) &&
                    strcmp(promote->from_region, context->region) != 0 && promote->n_refs > 0 &&
                    refs_are_valid(promote->refs, promote->n_refs) &&
                    time_is_valid(promote->has_now_ms, promote->now_ms);

    for (size_t i = 0; is_valid && i < promote->n_refs; i++) {
        is_valid = promote->refs[i]->suffix != NULL;
    }
    return is_valid;
}

static Redoubt__ItemVerdict *promote_one(struct txn *txn, const Redoubt__SecretsPromote *promote,
                                         const Redoubt__SecretRef *ref, Redoubt__Result *result) {
    Redoubt__ItemVerdict *verdict = message_new(&redoubt__item_verdict__descriptor);
    AUTO(secret_release) Redoubt__Secret *secret = secret_find(txn, ref);
    AUTO(groups_release) Redoubt__Groups *groups = state_groups(txn);
    const Redoubt__Group *group = groups_find_secret(groups, ref->account, ref->name);

    verdict->has_verdict = true;
    if (secret != NULL && origin_is(secret->replica_of, promote->from_region) &&
        (group == NULL || group->is_leaving)) {
        rotation_add_ended(result, ref->account, secret,
                           rotation_tell_promoted(secret, promote->now_ms));
        replica_promote(txn, ref->account, secret, promote->now_ms, false);
        verdict->verdict = REDOUBT__VERDICT__VERDICT_APPLIED;
    } else if (secret != NULL && origin_is(secret->promoted_from, promote->from_region)) {
        verdict->verdict = REDOUBT__VERDICT__VERDICT_PROMOTED;
    } else {
        verdict->verdict = REDOUBT__VERDICT__VERDICT_REFUSED;
    }
    return verdict;
}

void secrets_promote_apply(struct txn *txn, const struct apply_context *context,
                           const Redoubt__SecretsPromote *promote, Redoubt__Result *result) {
    if (!promote_is_valid(context, promote)) {
        refuse_malformed(result);
        return;
    }
    result->verdicts = must_calloc(promote->n_refs, sizeof(*result->verdicts));
    for (size_t i = 0; i < promote->n_refs; i++) {
        result->verdicts[i] = promote_one(txn, promote, promote->refs[i], result);
        result->n_verdicts++;
    }
}

/* SECRETS_KEEP records an operator's decision to keep using primaries although another region has
 * promoted their replicas. It deletes their Successor records, and skips secrets that have none. */

void secrets_keep_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__SecretsKeep *keep, Redoubt__Result *result) {
    if (keep->n_refs == 0 || !refs_are_valid(keep->refs, keep->n_refs) ||
        !time_is_valid(keep->has_now_ms, keep->now_ms)) {
        refuse_malformed(result);
        return;
    }
    for (size_t i = 0; i < keep->n_refs; i++) {
        AUTO(secret_release) Redoubt__Secret *secret = secret_find(txn, keep->refs[i]);
        if (secret != NULL) {
            successors_forget(txn, keep->refs[i]->account, secret);
        }
    }
}
