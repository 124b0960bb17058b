#include "transfer/region/cloud_check.h"

#include "base/log.h"
#include "cluster/raft/decide.h"
#include "storage/successors.h"
#include "storage/view.h"
#include "transfer/aws/service_secret.h"
#include "transfer/region/cloud_pull.h"
#include "transfer/region/replica_mark.h"

#include <stdio.h>
#include <string.h>

/* The generation that is reported for a promotion if the replication link no longer exists. */
enum { ANY_GENERATION = 1 };

struct pair {
    Redoubt__Secret *secret; /* owned; the primary, or NULL */
    Redoubt__Link *link;     /* owned; its link to the service, or NULL */
};

static void pair_fini(struct pair *pair) {
    redoubt__secret__free_unpacked(pair->secret, NULL);
    redoubt__link__free_unpacked(pair->link, NULL);
}

static enum errc pair_read(const struct cloud_context *context, const char *account,
                           const char *name, struct pair *ret) {
    struct view *view = view_new(context->engine);
    enum errc code = view != NULL ? view_secret(view, account, name, &ret->secret) : ERR_NO_MEMORY;

    if (code == OK) {
        code = view_link(view, account, name, context->name, &ret->link);
    }
    view_free(view);
    return code;
}

/* Returns true if the link is "settled": AWS has acknowledged the primary's latest revision. Only
 * then do we know what the replica should contain. Otherwise the next write checks the replica. */
static bool is_settled(const struct pair *pair) {
    return pair->secret != NULL && pair->link != NULL && !pair->link->has_failure &&
           pair->link->acked_revision == pair->secret->revision;
}

/* Submits the proposal, waits for its result, and frees it. */
static enum errc decide(const struct cloud_context *context, struct proposal *proposal,
                        struct err *err) {
    enum errc code;

    if (proposal == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = node_decide(context->node, proposal);
    proposal_free(proposal);
    return code == OK ? OK : err_set(err, ERR_UNAVAILABLE, "%s", errc_sentence(code));
}

/* Records that the replica in AWS is newer than its primary, which happens after this region was
 * restored from a backup. This reuses COMMAND_REGION_COMPARED, which serves Redoubt peers too. */
static enum errc tell_newer(const struct cloud_context *context, const char *account,
                            const struct pair *pair, const Redoubt__ItemVerdict *verdict,
                            struct err *err) {
    Redoubt__RenewItem item = REDOUBT__RENEW_ITEM__INIT;
    Redoubt__RegionCompared compared = REDOUBT__REGION_COMPARED__INIT;
    Redoubt__RenewItem *items = &item;

    item.account = (char *)(uintptr_t)account;
    item.name = pair->secret->name;
    item.suffix = pair->secret->suffix;
    item.has_generation = item.has_revision = true;
    item.generation = pair->link->generation;
    item.revision = pair->link->acked_revision;
    item.has_replica_generation = item.has_replica_revision = true;
    item.replica_generation = verdict->have_generation;
    item.replica_revision = verdict->have_revision;
    compared.region = (char *)(uintptr_t)context->name;
    compared.has_compare = compared.has_now_ms = true;
    compared.newer = &items;
    compared.n_newer = 1;
    compared.now_ms = world_wall_ms(context->world);
    return decide(context, proposal_new(COMMAND_REGION_COMPARED, &compared.base), err);
}

static enum errc tell_promotion(const struct cloud_context *context, const char *account,
                                const struct pair *pair, const Redoubt__Secret *there,
                                struct err *err) {
    const struct cloud_promotion promotion = {
        .account = account,
        .primary = pair->secret,
        .generation = pair->link != NULL ? pair->link->generation : ANY_GENERATION,
        .revision = pair->link != NULL ? pair->link->acked_revision : 0,
        .promoted_ms = there->changed_ms > 0 ? there->changed_ms : world_wall_ms(context->world)};

    return cloud_tell_promotion(context, &promotion, err);
}

/* Records the verdict as if AWS had returned it for a write of the secret's current revision. */
static enum errc tell_answer(const struct cloud_context *context, const char *account,
                             const struct pair *pair, const Redoubt__ItemVerdict *verdict,
                             struct err *err) {
    Redoubt__OutcomeItem item = REDOUBT__OUTCOME_ITEM__INIT;
    Redoubt__OutcomeBatch batch = REDOUBT__OUTCOME_BATCH__INIT;
    Redoubt__OutcomeItem *items = &item;

    item.has_kind = item.has_generation = item.has_sent_revision = true;
    item.kind = REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT;
    item.account = (char *)(uintptr_t)account;
    item.name = pair->secret->name;
    item.suffix = pair->secret->suffix;
    item.generation = pair->link->generation;
    item.sent_revision = pair->secret->revision;
    item.verdict = (Redoubt__ItemVerdict *)(uintptr_t)verdict;
    batch.region = (char *)(uintptr_t)context->name;
    batch.items = &items;
    batch.n_items = 1;
    batch.has_now_ms = true;
    batch.now_ms = world_wall_ms(context->world);
    return decide(context, proposal_new(COMMAND_OUTCOME_BATCH, &batch.base), err);
}

static enum errc tell(const struct cloud_context *context, const char *account,
                      const struct pair *pair, const Redoubt__Secret *there,
                      const Redoubt__ItemVerdict *verdict, struct err *err) {
    LOG_WARN("cloud.found", F_STR("region", context->name), F_STR("secret", pair->secret->name),
             F_STR("detail", verdict->verdict == REDOUBT__VERDICT__VERDICT_PROMOTED
                                 ? "the replica in AWS has become a standalone secret"
                             : verdict->verdict == REDOUBT__VERDICT__VERDICT_CHANGED_THERE
                                 ? "somebody has changed or deleted the replica in AWS"
                                 : "the replica in AWS has an unexpected revision"));
    return verdict->verdict == REDOUBT__VERDICT__VERDICT_STALE
               ? tell_newer(context, account, pair, verdict, err)
           : verdict->verdict == REDOUBT__VERDICT__VERDICT_PROMOTED
               ? tell_promotion(context, account, pair, there, err)
               : tell_answer(context, account, pair, verdict, err);
}

/* Returns true, with a verdict in *ret, if the replica in AWS (`there`, NULL if missing) differs
 * from what this region last wrote. The revision in the replica's REPLICA_TAG can differ from the
 * last acknowledged revision if this region or AWS was restored from a backup. */
static bool judge(const struct cloud_context *context, const struct pair *pair,
                  const Redoubt__Secret *there, Redoubt__ItemVerdict *ret) {
    struct replica_mark mark;
    char found[REPLICA_FINGERPRINT + 1];

    redoubt__item_verdict__init(ret);
    ret->has_verdict = true;
    ret->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    if (there == NULL || there->has_deletion_ms) {
        return true;
    }
    if (!replica_mark_read(there, &mark)) {
        ret->verdict = REDOUBT__VERDICT__VERDICT_PROMOTED;
        return true;
    }
    replica_fingerprint(there, found);
    if (mark.epoch_ms != 0 && mark.epoch_ms < pair->link->epoch_ms) {
        /* A write of the failover group's former primary has arrived late. */
        ret->verdict = REDOUBT__VERDICT__VERDICT_NEED_VALUES;
        return true;
    }
    if (strcmp(mark.region, context->region) != 0 ||
        strcmp(mark.suffix, pair->secret->suffix) != 0 ||
        (mark.fingerprint[0] != '\0' && strcmp(found, mark.fingerprint) != 0)) {
        return true;
    }
    if (mark.generation > pair->link->generation ||
        (mark.generation == pair->link->generation && mark.revision > pair->link->acked_revision)) {
        ret->verdict = REDOUBT__VERDICT__VERDICT_STALE;
        ret->has_have_generation = ret->has_have_revision = true;
        ret->have_generation = mark.generation;
        ret->have_revision = mark.revision;
        return true;
    }
    ret->verdict = REDOUBT__VERDICT__VERDICT_NEED_VALUES;
    return mark.generation < pair->link->generation || mark.revision < pair->link->acked_revision ||
           mark.fingerprint[0] == '\0';
}

/* Returns true if no write has happened since `followup` was scheduled: the primary still has the
 * same revision, and AWS has acknowledged it. */
static bool is_unchanged(const struct pair *pair, const struct followup *followup) {
    return followup != NULL && followup->kind == FOLLOWUP_CHECK && is_settled(pair) &&
           pair->secret->revision == followup->revision &&
           pair->link->generation == followup->generation;
}

/* Returns how long a difference in the replica must persist before it is reported, to rule out a
 * stale read. A newer revision cannot be a stale read, so it is reported at once. An older revision
 * is most likely a stale read, so it gets the longest wait. */
static uint64_t doubt_ms(const struct cloud_context *context, const Redoubt__ItemVerdict *verdict) {
    if (verdict->verdict == REDOUBT__VERDICT__VERDICT_STALE) {
        return 0;
    }
    return verdict->verdict == REDOUBT__VERDICT__VERDICT_NEED_VALUES ? SERVICE_LAG_MAX_MS
                                                                     : cloud_read_lag_ms(context);
}

static void doubt(const struct cloud_context *context, struct followups *followups,
                  const char *account, const struct pair *pair,
                  const Redoubt__ItemVerdict *verdict) {
    struct followup *followup = followups_find(followups, account, pair->secret->name);

    if (is_unchanged(pair, followup)) {
        return;
    }
    followup = followups_start(followups, context, account, pair->secret->name, FOLLOWUP_CHECK);
    if (followup != NULL) {
        followup->generation = pair->link->generation;
        followup->revision = pair->secret->revision;
        followup->due_ms = doubt_ms(context, verdict) > 0 ? followup->due_ms : 0;
    }
}

static enum errc confirm(const struct cloud_context *context, struct followups *followups,
                         struct followup *followup, struct err *err) {
    const uint64_t read_ms = world_mono_ms(context->world);
    struct moved_secret *there = NULL;
    struct pair pair = {.secret = NULL};
    Redoubt__ItemVerdict verdict;
    enum errc code = service_secret_describe(context->client, followup->name, &there, err);

    code = code == ERR_RESOURCE_NOT_FOUND ? OK : code;
    if (code != OK && !service_ends_all(code)) {
        followups_refuse(followups, context, followup, err->message);
        return OK;
    }
    if (code == OK && pair_read(context, followup->account, followup->name, &pair) != OK) {
        code = err_default(err, ERR_IO);
    }
    const Redoubt__Secret *record = there != NULL ? there->record : NULL;
    const bool differs =
        code == OK && is_unchanged(&pair, followup) && judge(context, &pair, record, &verdict);
    if (differs && read_ms < followup->since_ms + doubt_ms(context, &verdict)) {
        followup->due_ms = read_ms + (read_ms - followup->since_ms);
    } else if (code == OK) {
        code = differs ? tell(context, followup->account, &pair, record, &verdict, err) : OK;
        followups_end(followups, code == OK ? followup : NULL);
    }
    pair_fini(&pair);
    moved_secret_free(there);
    return code;
}

enum errc cloud_check_again(const struct cloud_context *context, struct followups *followups,
                            struct followup *followup, struct err *err) {
    struct pair pair = {.secret = NULL};
    enum errc code = pair_read(context, followup->account, followup->name, &pair);

    if (code != OK) {
        (void)err_default(err, code);
    } else if (is_unchanged(&pair, followup)) {
        code = confirm(context, followups, followup, err);
    } else {
        followups_end(followups, followup);
    }
    pair_fini(&pair);
    return code;
}

/* Returns true if a write has found the replica promoted, but the promotion's time is unknown. */
static bool is_undated(const struct cloud_context *context, const struct pair *pair,
                       const Redoubt__Secret *listed) {
    const Redoubt__Successor *successor =
        pair->secret != NULL ? successors_find(pair->secret, context->name) : NULL;
    struct replica_mark mark;

    return pair->link == NULL && successor != NULL && !successor->has_promoted_ms &&
           listed != NULL && !replica_mark_read(listed, &mark);
}

enum errc cloud_check(const struct cloud_context *context, struct followups *followups,
                      const char *account, const char *name, const Redoubt__Secret *listed,
                      bool *ret_is_own, struct err *err) {
    struct pair pair = {.secret = NULL};
    Redoubt__ItemVerdict verdict;
    enum errc code = pair_read(context, account, name, &pair);

    *ret_is_own = pair.link != NULL;
    if (code != OK) {
        (void)err_default(err, code);
    } else if (is_settled(&pair) && judge(context, &pair, listed, &verdict)) {
        doubt(context, followups, account, &pair, &verdict);
    } else if (is_undated(context, &pair, listed)) {
        code = tell_promotion(context, account, &pair, listed, err);
    }
    pair_fini(&pair);
    return code;
}
