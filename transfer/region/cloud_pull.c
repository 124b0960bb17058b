#include "transfer/region/cloud_pull.h"

#include "base/log.h"
#include "cluster/raft/decide.h"
#include "model/stages.h"
#include "replication/inbound.h"
#include "replication/wire.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/origin.h"
#include "transfer/aws/service_secret.h"
#include "transfer/moved_item.h"
#include "transfer/region/replica_mark.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static enum errc deliver(const struct cloud_context *context, const struct buf *body,
                         Redoubt__Verdict *ret, struct err *err) {
    const struct inbound_context inbound = {.region = context->region,
                                            .engine = context->engine,
                                            .keyring = context->keyring,
                                            .world = context->world};
    bool is_prerequisite = true;
    enum errc code = OK;

    while (code == OK && is_prerequisite) {
        struct proposal *proposal = NULL;
        code = inbound_prepare(&inbound, context->name, body->data, body->len, &proposal,
                               &is_prerequisite, err);
        if (code == OK && node_decide(context->node, proposal) != OK) {
            code = err_set(err, ERR_UNAVAILABLE, "%s", errc_sentence(proposal->code));
        }
        if (code == OK && !is_prerequisite && proposal->result->n_verdicts > 0) {
            *ret = proposal->result->verdicts[0]->verdict;
        }
        proposal_free(proposal);
    }
    return code;
}

/* `item` may be NULL, which sends an empty batch. */
static enum errc send(const struct cloud_context *context, Redoubt__WireItem *item,
                      const struct wire_complete *complete, Redoubt__Verdict *ret,
                      struct err *err) {
    Redoubt__WireBatch batch = REDOUBT__WIRE_BATCH__INIT;
    struct buf body;
    uint8_t *at;
    enum errc code = ERR_NO_MEMORY;

    *ret = REDOUBT__VERDICT__VERDICT_APPLIED;
    buf_init(&body, LIMIT_PEER_BODY);
    wire_write_head(&body, context->name, context->region, complete);
    batch.items = &item;
    batch.n_items = item != NULL ? 1 : 0;
    at = buf_reserve(&body, redoubt__wire_batch__get_packed_size(&batch));
    if (at != NULL) {
        body.len += redoubt__wire_batch__pack(&batch, at);
        code = deliver(context, &body, ret, err);
    } else {
        (void)err_default(err, code);
    }
    buf_fini(&body);
    return code;
}

static enum errc read_local(const struct cloud_context *context, const char *account,
                            const char *name, const char *suffix, Redoubt__Secret **ret,
                            uint64_t *ret_generation) {
    struct view *view = view_new(context->engine);
    Redoubt__Tombstone *dead = NULL;
    enum errc code = view != NULL ? view_secret(view, account, name, ret) : ERR_NO_MEMORY;

    if (code == OK) {
        code = view_tombstone(view, account, name, suffix, &dead);
    }
    /* A replica that is recreated after its removal needs a higher generation than its tombstone.
     * The exception is a replica that was promoted and then deleted: it must stay deleted, so we
     * reuse the tombstone's generation, which makes the region reject the new replica. */
    *ret_generation = 1;
    for (size_t i = 0; dead != NULL && i <= dead->n_others; i++) {
        const Redoubt__Tombstone *one = i == 0 ? dead : dead->others[i - 1];
        if (strcmp(one->region, context->name) == 0) {
            *ret_generation = one->promoted ? one->generation : one->generation + 1;
        }
    }
    redoubt__tombstone__free_unpacked(dead, NULL);
    view_free(view);
    return code;
}

/* Compares staging labels. The replica may lack the AWSPENDING version, which is not copied until
 * it has a value. */
static bool labels_are_equal(const Redoubt__Secret *local, const Redoubt__Secret *there) {
    size_t n = 0;

    for (size_t i = 0; i < there->n_versions; i++) {
        const Redoubt__Version *version = there->versions[i];
        const Redoubt__Version *mine = version_find(local, version->id);
        for (size_t k = 0; k < version->n_stages; k++) {
            if (mine != NULL ? !version_carries(mine, version->stages[k])
                             : strcmp(version->stages[k], STAGE_PENDING) != 0) {
                return false;
            }
        }
        if (mine != NULL && mine->n_stages != version->n_stages) {
            return false;
        }
        n += mine != NULL ? 1 : 0;
    }
    return n == local->n_versions;
}

static bool notes_are_equal(const Redoubt__Secret *local, const Redoubt__Secret *there) {
    Redoubt__Secret mine = *local, theirs = *there;
    char found[REPLICA_FINGERPRINT + 1], wanted[REPLICA_FINGERPRINT + 1];

    mine.n_versions = theirs.n_versions = 0;
    replica_fingerprint(&mine, found);
    replica_fingerprint(&theirs, wanted);
    return strcmp(found, wanted) == 0;
}

/* Comparing the last-changed date is not enough: some services round the date to seconds, or do not
 * update it when labels or tags change. */
static bool is_as_listed(const Redoubt__Secret *local, const Redoubt__Secret *there) {
    return local->changed_ms == there->changed_ms && labels_are_equal(local, there) &&
           notes_are_equal(local, there);
}

static bool is_as_read(const Redoubt__Secret *local, const Redoubt__Secret *there) {
    return is_as_listed(local, there) && local->n_versions == there->n_versions &&
           strcmp(local->policy != NULL ? local->policy : "",
                  there->policy != NULL ? there->policy : "") == 0;
}

struct bringing {
    const Redoubt__Secret *local;    /* the secret's replica, or NULL */
    const Redoubt__Secret *other;    /* the replica of a former secret of that name, or NULL */
    char account[LIMIT_ACCOUNT + 1]; /* the local account */
    bool wants_all;
    uint64_t generation;                  /* for a new replica */
    int64_t listed_ms;                    /* the date of the listed change */
    char listed[REPLICA_FINGERPRINT + 1]; /* the listed fingerprint; "" if unknown */
};

static const Redoubt__Version *stored(const struct bringing *bringing, const char *id) {
    const Redoubt__Version *version =
        bringing->local != NULL && !bringing->wants_all ? version_find(bringing->local, id) : NULL;

    return version != NULL && version->has_kind ? version : NULL;
}

static bool wants(void *arg, const Redoubt__Version *version) {
    return stored(arg, version->id) == NULL;
}

/* Fills in the fields that a replication item requires. A version whose value was not read again
 * takes its kind and date from the local replica. */
static void complete_record(const struct bringing *bringing, Redoubt__Secret *record,
                            uint64_t revision, int64_t now_ms) {
    for (size_t i = 0; i < record->n_versions; i++) {
        Redoubt__Version *version = record->versions[i];
        const Redoubt__Version *mine = stored(bringing, version->id);
        version->has_kind = true;
        if (mine != NULL) {
            version->kind = mine->kind;
            version->created_ms = mine->created_ms;
        }
        version->has_created_ms = true;
        version->created_ms = version->created_ms > 0 ? version->created_ms : now_ms;
        version->has_revision = true;
        version->revision = revision;
    }
    record->has_revision = true;
    record->revision = revision;
    if (!record->has_created_ms) {
        record->has_created_ms = true;
        record->created_ms = now_ms;
    }
    if (!record->has_changed_ms) {
        record->has_changed_ms = true;
        record->changed_ms = record->created_ms;
    }
}

static enum errc send_secret(const struct cloud_context *context, struct moved_secret *secret,
                             const struct bringing *bringing, Redoubt__Verdict *ret,
                             struct err *err) {
    const struct wire_complete unsaid = {.complete_ms = 0};
    const Redoubt__Origin *origin = bringing->local != NULL ? bringing->local->replica_of : NULL;
    struct moved_item moved;
    enum errc code = ERR_NO_MEMORY;

    if (moved_item_init(&moved, secret)) {
        moved.item.account = (char *)(uintptr_t)bringing->account;
        moved.item.generation = origin != NULL ? origin->generation : bringing->generation;
        moved.item.revision = origin != NULL ? origin->revision + 1 : 1;
        complete_record(bringing, secret->record, moved.item.revision,
                        world_wall_ms(context->world));
        code = send(context, &moved.item, &unsaid, ret, err);
    } else {
        (void)err_default(err, code);
    }
    moved_item_fini(&moved);
    return code;
}

/* Removes REPLICA_TAG, which has no meaning in this region. Returns true if the secret had it. */
static bool take_mark_off(Redoubt__Secret *record) {
    for (size_t i = 0; i < record->n_tags; i++) {
        if (strcmp(record->tags[i]->key, REPLICA_TAG) == 0) {
            redoubt__tag__free_unpacked(record->tags[i], NULL);
            record->tags[i] = record->tags[--record->n_tags];
            return true;
        }
    }
    return false;
}

/* Creates or updates the local replica of `secret`. No replica is created for a secret that is
 * itself a replica of another Redoubt region's secret, because that region should replicate it
 * directly. An existing local replica is still updated. */
static enum errc replace(const struct cloud_context *context, struct moved_secret *secret,
                         struct bringing *bringing, Redoubt__Verdict *ret, struct err *err) {
    const bool is_replica = take_mark_off(secret->record);
    enum errc code = OK;

    if (bringing->other != NULL) {
        code = cloud_drop(context, bringing->account, bringing->other, err);
        bringing->other = NULL;
    }
    *ret = REDOUBT__VERDICT__VERDICT_STALE;
    if (bringing->local != NULL && !bringing->wants_all &&
        is_as_read(bringing->local, secret->record)) {
        return code;
    }
    return code == OK && (!is_replica || bringing->local != NULL)
               ? send_secret(context, secret, bringing, ret, err)
               : code;
}

static void fail(struct cloud_pull *pull, enum cloud_pull_outcome outcome, const char *reason) {
    pull->outcome = outcome;
    (void)snprintf(pull->reason, sizeof(pull->reason), "%s", reason);
}

/* Returns false if `secret` is incomplete or stale, and so must not replace the local replica. An
 * unreadable policy makes it incomplete, because the replica would lose the Deny statements. */
static bool is_usable(const struct cloud_context *context, struct moved_secret *secret,
                      const struct bringing *bringing, struct cloud_pull *pull) {
    const Redoubt__Secret *here = bringing->local != NULL ? bringing->local : bringing->other;

    pull->lacks_pending = secret->lacks_pending;
    pull->is_missing = secret->is_behind || secret->record->has_deletion_ms;
    if (context->address->is_without_policies) {
        free(secret->record->policy);
        secret->record->policy = NULL;
    } else if (secret->is_policy_unknown) {
        moved_secret_refuse(secret, "%s", secret->note);
    }
    if (secret->problem[0] != '\0') {
        fail(pull, pull->is_missing ? PULL_BEHIND : PULL_REFUSED, secret->problem);
    } else if (!pull->accepts_older && here != NULL &&
               secret->record->changed_ms < here->changed_ms) {
        fail(pull, PULL_BEHIND, "The service returns an older state than the replica has.");
    }
    return pull->outcome == PULL_READ;
}

static bool lacks_listed_change(const Redoubt__Secret *read, const struct bringing *bringing) {
    char found[REPLICA_FINGERPRINT + 1];

    replica_fingerprint(read, found);
    return read->changed_ms < bringing->listed_ms && strcmp(found, bringing->listed) != 0;
}

/* These verdicts mean that another local secret has the name, which is not a failure. */
static bool is_name_kept(Redoubt__Verdict verdict) {
    return verdict == REDOUBT__VERDICT__VERDICT_NAME_TAKEN ||
           verdict == REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY ||
           verdict == REDOUBT__VERDICT__VERDICT_PROMOTED;
}

static bool is_name_of_group(const struct cloud_context *context, const char *account,
                             const char *name) {
    AUTO(group_lookup_fini) struct group_lookup lookup = {.groups = NULL};
    struct view *view = view_new(context->engine);
    const bool is_owned =
        view != NULL && view_group_of(view, account, name, &lookup) == OK && lookup.group != NULL;

    view_free(view);
    return is_owned;
}

static void judge_verdict(const struct cloud_context *context, const char *account,
                          const char *name, Redoubt__Verdict verdict, struct cloud_pull *pull) {
    pull->is_changed = verdict == REDOUBT__VERDICT__VERDICT_APPLIED;
    if (pull->is_changed || verdict == REDOUBT__VERDICT__VERDICT_STALE) {
        return;
    }
    LOG_WARN("cloud.not_taken", F_STR("region", context->name), F_STR("secret", name),
             F_U64("verdict", verdict));
    if (verdict == REDOUBT__VERDICT__VERDICT_KEY_UNUSABLE) {
        fail(pull, PULL_REFUSED, "The replica's KMS key in this region cannot be used.");
    } else if (verdict == REDOUBT__VERDICT__VERDICT_NAME_TAKEN &&
               is_name_of_group(context, account, name)) {
        fail(pull, PULL_REFUSED,
             "A failover group owns this name. Add account= with an unprotected account to the "
             "peer's address, or import the secret.");
    } else if (!is_name_kept(verdict)) {
        fail(pull, PULL_REFUSED, "This region does not accept the secret (cloud.not_taken).");
    }
}

static enum errc bring(const struct cloud_context *context, struct moved_secret **secret,
                       struct bringing *bringing, struct cloud_pull *pull, struct err *err) {
    Redoubt__Verdict verdict = REDOUBT__VERDICT__VERDICT_NEED_VALUES;

    bringing->listed_ms = (*secret)->record->changed_ms;
    if (!pull->is_follow_up) {
        replica_fingerprint((*secret)->record, bringing->listed);
    }
    pull->outcome = PULL_READ;
    for (int turn = 0; turn < 2 && verdict == REDOUBT__VERDICT__VERDICT_NEED_VALUES; turn++) {
        bringing->wants_all = turn > 0;
        enum errc code = service_secret_fill(context->client, secret, wants, bringing, err);
        if (code != OK || !is_usable(context, *secret, bringing, pull)) {
            return code;
        }
        code = replace(context, *secret, bringing, &verdict, err);
        if (code != OK) {
            return code;
        }
    }
    judge_verdict(context, bringing->account, (*secret)->record->name, verdict, pull);
    if (pull->outcome == PULL_READ && !pull->accepts_older &&
        lacks_listed_change((*secret)->record, bringing)) {
        fail(pull, PULL_BEHIND,
             "The service lists a recent change, but still returns the older state.");
    }
    return OK;
}

enum errc cloud_tell_promotion(const struct cloud_context *context,
                               const struct cloud_promotion *promotion, struct err *err) {
    const struct wire_complete unsaid = {.complete_ms = 0};
    Redoubt__WireItem item = REDOUBT__WIRE_ITEM__INIT;
    Redoubt__Verdict verdict;

    item.has_kind = item.has_generation = item.has_promoted_ms = true;
    item.kind = REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED;
    item.account = (char *)(uintptr_t)promotion->account;
    item.name = promotion->primary->name;
    item.suffix = promotion->primary->suffix;
    item.generation = promotion->generation;
    item.has_revision = promotion->revision != 0;
    item.revision = promotion->revision;
    item.promoted_ms = promotion->promoted_ms;
    return send(context, &item, &unsaid, &verdict, err);
}

enum errc cloud_drop(const struct cloud_context *context, const char *account,
                     const Redoubt__Secret *replica, struct err *err) {
    const struct wire_complete unsaid = {.complete_ms = 0};
    Redoubt__WireItem item = REDOUBT__WIRE_ITEM__INIT;
    Redoubt__Verdict verdict;

    item.has_kind = item.has_generation = true;
    item.kind = REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE;
    item.account = (char *)(uintptr_t)account;
    item.name = replica->name;
    item.suffix = replica->suffix;
    item.generation = replica->replica_of->generation;
    LOG_INFO("cloud.removed", F_STR("region", context->name), F_STR("secret", replica->name));
    return send(context, &item, &unsaid, &verdict, err);
}

enum errc cloud_say_complete(const struct cloud_context *context, int64_t complete_ms,
                             struct err *err) {
    const struct wire_complete complete = {.complete_ms = complete_ms};
    Redoubt__Verdict verdict;

    return send(context, NULL, &complete, &verdict, err);
}

enum errc cloud_pull(const struct cloud_context *context, struct moved_secret **listed,
                     struct cloud_pull *pull, struct err *err) {
    const Redoubt__Secret *there = (*listed)->record;
    struct bringing bringing = {.local = NULL};
    struct replica_mark mark;
    Redoubt__Secret *local = NULL;
    enum errc code;

    (void)snprintf(bringing.account, sizeof(bringing.account), "%s",
                   cloud_account(context, (*listed)->account));
    code = read_local(context, bringing.account, there->name, there->suffix, &local,
                      &bringing.generation);
    const bool is_replica = local != NULL && origin_is(local->replica_of, context->name);
    const bool is_same = is_replica && strcmp(local->suffix, there->suffix) == 0;

    pull->outcome = PULL_SKIPPED;
    if (code != OK) {
        return err_default(err, code);
    }
    if (local != NULL && !is_replica && name_is_given(local, context->name)) {
        if (origin_is(local->promoted_from, context->name) &&
            local->promoted_from->generation >= bringing.generation) {
            bringing.generation = local->promoted_from->generation + 1;
        }
        code = bring(context, listed, &bringing, pull, err);
    } else if (is_same ? pull->rereads || !is_as_listed(local, there) ||
                             (context->address->is_without_policies && local->policy != NULL)
                       : is_replica || (local == NULL && !replica_mark_read(there, &mark))) {
        bringing.local = is_same ? local : NULL;
        bringing.other = is_same ? NULL : local;
        code = bring(context, listed, &bringing, pull, err);
    }
    redoubt__secret__free_unpacked(local, NULL);
    return code;
}
