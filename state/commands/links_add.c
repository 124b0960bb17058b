/* LINKS_ADD: replicates a secret to regions, and tries again where that failed.
 * docs/reference/aws.md 4. */
#include "state/commands/apply.h"
#include "state/commands/groups/group_replicas.h"
#include "state/commands/links.h"
#include "state/commands/lives.h"
#include "state/commands/parts.h"
#include "state/commands/refuse.h"
#include "state/commands/reseals.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

static bool add_is_valid(const Redoubt__LinksAdd *add) {
    return ref_is_valid(add->ref) && add->n_targets > 0 &&
           reseals_are_valid(add->reseals, add->n_reseals) &&
           time_is_valid(add->has_now_ms, add->now_ms);
}

/* How many of the targets are no replica regions yet. */
static size_t count_new(struct txn *txn, const Redoubt__LinksAdd *add) {
    size_t n = 0;

    for (size_t i = 0; i < add->n_targets; i++) {
        AUTO(link_release)
        Redoubt__Link *link =
            state_link(txn, add->ref->account, add->ref->name, add->targets[i]->region);
        n += link == NULL ? 1 : 0;
    }
    return n;
}

/* A region that is linked already: try again. Generation and what was acknowledged stay. True when
 * what is asked of the link is not what it was. */
static bool link_retry(struct txn *txn, const struct apply_context *context, const char *account,
                       const Redoubt__Secret *secret, Redoubt__Link *link,
                       const Redoubt__ReplicaTarget *target, bool force) {
    const char *kms_key_id = kms_key_or_default(target->kms_key_id);
    bool changed = false;

    /* In a region that has gone back the force that stands may be of before. */
    if (force && (!link->force || context->level >= LEVEL_OF_LIVES)) {
        link->has_force = true;
        link->force = true;
        changed = true;
    }
    if (!texts_are_equal(link->kms_key_id, kms_key_id)) {
        link_change_key(link, kms_key_id, secret->revision + 1);
        changed = true;
    }
    link_put_dirty(txn, context, account, secret, link);
    return changed;
}

/* The replica was removed in a time that this region has lost: it is dead for this link, and force
 * asks for another one. */
static bool link_is_dead(const struct apply_context *context, const Redoubt__Link *link) {
    return context->level >= LEVEL_OF_LIVES && link->failure == REDOUBT__VERDICT__VERDICT_STALE;
}

/* True when the secret must count as changed: a link that is asked for something else (another key,
 * force) needs a new revision. The replica would call the same revision stale and not seal anew;
 * and a verdict on what was sent before, still under way, would be taken for the new attempt's.
 * A new link needs one too where the secret has not changed in this life. The region may have lost
 * a former link, whose replica has a lost change: the receiver knows by the secret's gap alone. */
static bool add_links(struct txn *txn, const struct apply_context *context,
                      const Redoubt__LinksAdd *add, const Redoubt__Secret *secret) {
    const char *account = add->ref->account;
    bool force = add->has_force_overwrite && add->force_overwrite;
    bool changed = false;

    for (size_t i = 0; i < add->n_targets; i++) {
        const Redoubt__ReplicaTarget *target = add->targets[i];
        AUTO(link_release)
        Redoubt__Link *link = state_link(txn, account, secret->name, target->region);
        if (group_serves_region(context, target->region)) {
            continue;
        }
        if (link != NULL && force && link_is_dead(context, link)) {
            link_bury(txn, context, account, secret, link);
            link_create(txn, context, account, secret, target, i, force);
        } else if (link == NULL) {
            link_create(txn, context, account, secret, target, i, force);
            changed = changed || secret->revision < context->revisions;
        } else if (link_retry(txn, context, account, secret, link, target, force)) {
            changed = true;
        }
    }
    return changed;
}

void links_add_apply(struct txn *txn, const struct apply_context *context,
                     const Redoubt__LinksAdd *add, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    struct view_links links;
    const char *account;
    size_t n_links;
    bool is_changed;

    if (!add_is_valid(add)) {
        refuse_malformed(result);
        return;
    }
    if (targets_are_refused(context, add->targets, add->n_targets, result)) {
        return;
    }
    secret = secret_find_writable(txn, add->ref, result);
    if (secret == NULL) {
        return;
    }
    account = add->ref->account;
    links = secret_links(txn, account, secret);
    n_links = links.n;
    view_links_free(&links);
    if (n_links + count_new(txn, add) > LIMIT_REPLICAS ||
        group_replicas_overflow(context, secret, add->targets, add->n_targets)) {
        refuse_too_many_regions(result);
        return;
    }
    is_changed = group_add_replicas(context, secret, add->targets, add->n_targets);
    if (is_changed) {
        reseals_apply(txn, account, secret, add->reseals, add->n_reseals);
    }
    is_changed = add_links(txn, context, add, secret) || is_changed;
    links = secret_links(txn, account, secret);
    if (is_changed) {
        secret_put_changed_with(txn, context, account, secret, secret->changed_ms, &links);
    }
    for (size_t i = 0; add->force_overwrite && i < add->n_targets; i++) {
        secret_discard_lost(txn, account, secret, add->targets[i]->region);
    }
    result_set_secret(result, secret);
    result_set_links_of(txn, secret, &links, result);
    view_links_free(&links);
}
