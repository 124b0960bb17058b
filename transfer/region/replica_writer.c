#include "transfer/region/replica_writer.h"

#include "base/log.h"
#include "state/commands/secret_ops.h"
#include "storage/lives.h"
#include "transfer/aws/service_lag.h"
#include "transfer/region/replica_writing.h"

#include <stdlib.h>
#include <string.h>

enum {
    RECOVERY_DAYS = 7, /* AWS's shortest recovery window, for removed replicas */
    /* Allows for stale reads after three writes: the previous item's, this item's, and one
     * correction. */
    WAITING_MAX_MS = 3 * SERVICE_LAG_MAX_MS,
};

/* --- deciding whether the replica may be written --- */

/* Returns true if the replica has a labelled version that we did not write. Our recent writes
 * (`memo->facts`) are checked too, because the primary may since have pruned a version. */
static bool has_strange_version(const struct writing *writing) {
    const Redoubt__Secret *there = writing->there->record, *ours = writing->item->secret;

    for (size_t i = 0; ours != NULL && i < there->n_versions; i++) {
        if (there->versions[i]->n_stages > 0 &&
            version_find(ours, there->versions[i]->id) == NULL &&
            !replica_facts_have_version(&writing->memo->facts, there->versions[i]->id)) {
            return true;
        }
    }
    return false;
}

/* Returns true if somebody else has changed the replica, and the result differs from what we want
 * to write. While our own change is unfinished, REPLICA_TAG holds no fingerprint to compare with,
 * so only the versions are checked. */
static bool is_changed(const struct writing *writing) {
    char found[REPLICA_FINGERPRINT + 1];

    if (writing->mark.fingerprint[0] == '\0') {
        return has_strange_version(writing);
    }
    replica_fingerprint(writing->there->record, found);
    return strcmp(found, writing->mark.fingerprint) != 0 && strcmp(found, writing->wanted) != 0;
}

static void judge_copy(struct writing *writing) {
    char found[REPLICA_FINGERPRINT + 1];

    if (writing_is_ours(writing) && writing->mark.generation == COPY_GENERATION) {
        return; /* an earlier copy was interrupted */
    }
    replica_fingerprint(writing->there->record, found);
    if (strcmp(writing->wanted, found) == 0 && !writing->there->record->has_deletion_ms) {
        writing->verdict = writing->memo->has_written ? REDOUBT__VERDICT__VERDICT_APPLIED
                                                      : REDOUBT__VERDICT__VERDICT_STALE;
    } else if (!writing->item->force) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_NAME_TAKEN;
    }
}

/* Returns true if the replica already has the item's revision, or all or part of a later revision.
 * The replica can be ahead if this region was restored from an older backup. */
static bool is_up_to_date(const struct writing *writing) {
    const struct replica_mark *mark = &writing->mark;
    const Redoubt__WireItem *item = writing->item;
    const bool is_later = mark->generation > item->generation ||
                          (mark->generation == item->generation && mark->revision > item->revision);
    const bool is_same = mark->generation == item->generation && mark->revision == item->revision;

    return writing_is_ours(writing) && !writing->there->record->has_deletion_ms &&
           (is_later || (is_same && mark->fingerprint[0] != '\0' && !is_changed(writing)));
}

static void say_up_to_date(struct writing *writing, Redoubt__ItemVerdict *ret) {
    const struct replica_mark *mark = &writing->mark;

    writing->verdict = REDOUBT__VERDICT__VERDICT_STALE;
    ret->has_have_generation = true;
    ret->have_generation = mark->generation;
    if (mark->fingerprint[0] != '\0') {
        ret->has_have_revision = true;
        ret->have_revision = mark->revision;
    } else {
        ret->has_part_revision = true;
        ret->part_revision = mark->revision;
    }
}

/* Sets a verdict if the secret in AWS must not be overwritten. */
static void judge(struct writing *writing, Redoubt__ItemVerdict *ret) {
    const Redoubt__WireItem *item = writing->item;
    const bool is_deleted = writing->there->record->has_deletion_ms;

    if (writing->write->is_copy) {
        judge_copy(writing);
        return;
    }
    if (writing->is_marked && strcmp(writing->mark.region, writing->write->region) != 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY; /* even with force */
    } else if (writing_is_ours(writing) &&
               gaps_have(item->gaps, item->n_gaps, writing->mark.revision)) {
        /* The replica has a revision that the primary no longer has, for example after a restore.
         * To overwrite it, a client must force the replication again, which removes the revision
         * from `item->gaps`. */
        writing->verdict = REDOUBT__VERDICT__VERDICT_LOST_CHANGE;
    } else if (is_up_to_date(writing)) {
        say_up_to_date(writing, ret);
    } else if (item->force) {
        return;
    } else if (!writing->is_marked) {
        writing->verdict = !writing->write->was_there ? REDOUBT__VERDICT__VERDICT_NAME_TAKEN
                           : is_deleted               ? REDOUBT__VERDICT__VERDICT_CHANGED_THERE
                                                      : REDOUBT__VERDICT__VERDICT_PROMOTED;
    } else if (!writing_is_ours(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_OTHER_ARN;
    } else if (is_changed(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    } else if (writing->mark.generation < item->generation) {
        return; /* replication was removed and added again: restore the replica */
    } else if (is_deleted) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    }
}

static bool is_under_way(const struct writing *writing) {
    return writing_is_ours(writing) && writing->mark.fingerprint[0] == '\0';
}

/* Leaves somebody else's change in place and reports the conflict. If our own change is unfinished,
 * we put the intended content's fingerprint into REPLICA_TAG. It does not match the replica, so
 * later attempts detect the conflict too. A deleted secret cannot be tagged. */
static enum errc give_way(struct writing *writing) {
    enum errc code = OK;

    writing->verdict = 0;
    if (is_under_way(writing) && !writing->there->record->has_deletion_ms) {
        code = writing_mark(writing, writing->wanted);
    }
    if (writing->verdict == 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE;
    }
    return code;
}

/* Returns true if somebody else changed the replica so recently that the last read may be stale. */
static bool may_hide_others(const struct writing *writing) {
    const struct replica_memo *memo = writing->memo;

    return memo->has_seen_others && writing->read_ms < memo->others_ms + writing->write->lag_ms;
}

/* Calls judge, but postpones the item if the read may be stale. No conflict is reported within
 * `lag_ms` of our own last write, and nothing is written within `lag_ms` of seeing a change by
 * somebody else. */
static enum errc judge_patiently(struct writing *writing, Redoubt__ItemVerdict *ret) {
    if (writing->there != NULL) {
        judge(writing, ret);
    } else if (writing->write->was_there && !writing->item->force) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_CHANGED_THERE; /* deleted permanently */
    }
    if (writing->verdict == REDOUBT__VERDICT__VERDICT_CHANGED_THERE) {
        writing->memo->has_seen_others = true;
        writing->memo->others_ms = writing_now_ms(writing);
        if (!writing_may_lag(writing)) {
            return give_way(writing);
        }
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
    } else if (writing->verdict == 0 && !writing->item->force && may_hide_others(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
    }
    return OK;
}

/* Records the replica's present and target attributes in memo->facts, so that any other attribute
 * must have come from somebody else. Earlier entries are kept while our change is unfinished. */
static void note_facts(struct writing *writing) {
    struct replica_memo *memo = writing->memo;

    if (memo->facts.n == 0 || !is_under_way(writing)) {
        /* Reads may not show all of our interrupted change yet, so the set may be incomplete. */
        memo->facts =
            (struct replica_facts){.is_partial = is_under_way(writing) && writing_may_lag(writing)};
        if (writing->there != NULL) {
            replica_facts_add(&memo->facts, writing->there->record);
        }
    }
    replica_facts_add(&memo->facts, &writing->target);
}

static enum errc meet_others(struct writing *writing) {
    const struct replica_facts *facts = &writing->memo->facts;

    if (writing->verdict != 0 || writing->write->is_copy) {
        return OK;
    }
    const bool has_others = facts->is_partial
                                ? !writing->item->force && has_strange_version(writing)
                                : replica_facts_are_exceeded(facts, writing->there->record);
    return has_others ? give_way(writing) : OK;
}

/* Reads the secret again if we have tried to change it since the last read. If the secret or its
 * mark tag has disappeared, the item is postponed and the next attempt handles that case. */
static enum errc look_again(struct writing *writing) {
    enum errc code;

    if (writing->verdict != 0 || !writing->has_changed) {
        return OK;
    }
    code = writing_look(writing);
    if (code == OK && writing->verdict == 0 &&
        (writing->write->is_copy ? writing->there == NULL : !writing_is_ours(writing))) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
    }
    return code == OK ? meet_others(writing) : code;
}

/* Builds the state to write. Unlabelled versions are left out, since AWS prunes them by itself. */
static bool make_target(struct writing *writing) {
    const Redoubt__Secret *secret = writing->item->secret;

    writing->target = *secret;
    writing->versions = calloc(secret->n_versions + 1, sizeof(*writing->versions));
    writing->target.versions = writing->versions;
    writing->target.n_versions = 0;
    for (size_t i = 0; writing->versions != NULL && i < secret->n_versions; i++) {
        if (secret->versions[i]->has_kind && secret->versions[i]->n_stages > 0) {
            writing->versions[writing->target.n_versions++] = secret->versions[i];
        }
    }
    replica_fingerprint(&writing->target, writing->wanted);
    return writing->versions != NULL;
}

/* While a standalone copy is written, its temporary mark tag counts against AWS's tag limit. If the
 * secret is at that limit, its last tag is held back until the mark tag has been removed. */
static void make_room_for_mark(struct writing *writing) {
    const bool gets_mark =
        writing->there != NULL ? writing->is_marked : !writing_is_single(writing);

    if (writing->write->is_copy && gets_mark && writing->target.n_tags == LIMIT_TAGS) {
        writing->target.n_tags--;
        replica_fingerprint(&writing->target, writing->wanted);
    }
}

static enum errc add_last_tag(struct writing *writing) {
    const Redoubt__Secret *secret = writing->item->secret;

    if (writing->target.n_tags == secret->n_tags) {
        return OK;
    }
    const Redoubt__Tag *tag = secret->tags[secret->n_tags - 1];
    return writing_require(writing, "TagResource",
                           json_pack("{s:s,s:[{s:s,s:s}]}", "SecretId", secret->name, "Tags", "Key",
                                     tag->key, "Value", tag->value));
}

static enum errc create(struct writing *writing, Redoubt__ItemVerdict *ret) {
    bool is_made = false;
    enum errc code;

    note_facts(writing);
    code = writing_create(writing, &is_made);
    if (code != OK || writing->verdict != 0) {
        return code;
    }
    if (is_made && writing->write->is_copy && writing_is_single(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_APPLIED;
        return OK;
    }
    writing->was_ours = is_made;
    if (!is_made) {
        writing->memo->facts.n = 0;
    }
    code = writing_look(writing);
    if (code == OK && writing->verdict == 0 && writing->there == NULL) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
    } else if (code == OK && writing->verdict == 0 && !(is_made && writing_is_ours(writing))) {
        judge(writing, ret); /* somebody else created the secret first */
    }
    return code;
}

/* Returns true if the mark tag shows this item in progress. Such a read is recent enough to include
 * all writes for earlier items. */
static bool has_own_mark(const struct writing *writing) {
    return is_under_way(writing) && writing->mark.generation == writing->item->generation &&
           writing->mark.revision == writing->item->revision;
}

/* PutSecretValue also moves labels, so the secret is read again before its labels are corrected. */
static enum errc put_versions(struct writing *writing) {
    const bool had_changed = writing->has_changed;
    enum errc code;

    writing->has_changed = false;
    code = writing_put_versions(writing);
    if (code == OK && writing->has_changed) {
        return look_again(writing);
    }
    writing->has_changed = had_changed;
    return code;
}

typedef enum errc step_fn(struct writing *writing);

static enum errc make_equal(struct writing *writing) {
    static step_fn *const steps[] = {writing_protect,     put_versions,
                                     writing_move_labels, writing_change_description,
                                     writing_change_tags, look_again};
    enum errc code = meet_others(writing);

    if (code == OK && writing->there->record->has_deletion_ms) {
        code = writing_change(writing, "RestoreSecret",
                              json_pack("{s:s}", "SecretId", writing->item->name));
    }
    if (code == OK && writing->verdict == 0) {
        code = writing_change_key(writing); /* first, so an unusable key leaves no partial change */
    }
    if (code == OK && !has_own_mark(writing)) {
        code = writing_mark(writing, "");
    }
    for (size_t i = 0; code == OK && writing->verdict == 0 && i < ARRAY_LEN(steps); i++) {
        code = steps[i](writing);
    }
    return code;
}

/* The replica is read back and compared with the target before the mark tag declares it complete,
 * because somebody else may have changed the replica meanwhile. */
static enum errc write_all(struct writing *writing) {
    char found[REPLICA_FINGERPRINT + 1];
    enum errc code;

    note_facts(writing);
    code = make_equal(writing);
    if (code != OK || writing->verdict != 0) {
        return code;
    }
    replica_fingerprint(writing->there->record, found);
    if (strcmp(found, writing->wanted) != 0 || writing->there->record->has_deletion_ms ||
        !(writing->write->is_copy || has_own_mark(writing))) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
        return OK;
    }
    code = writing_mark(writing, writing->wanted);
    return code == OK ? add_last_tag(writing) : code;
}

static enum errc upsert(struct writing *writing, Redoubt__ItemVerdict *ret) {
    enum errc code =
        make_target(writing) ? writing_look(writing) : err_default(writing->err, ERR_NO_MEMORY);

    if (code == OK && writing->verdict == 0) {
        code = judge_patiently(writing, ret);
        make_room_for_mark(writing);
    }
    if (code == OK && writing->verdict == 0 && writing->there == NULL) {
        code = create(writing, ret);
    }
    if (code == OK && writing->verdict == 0) {
        code = write_all(writing);
    }
    if (code == OK && writing->verdict == 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_APPLIED;
        ret->has_have_generation = ret->has_have_revision = true;
        ret->have_generation = writing->item->generation;
        ret->have_revision = writing->item->revision;
    }
    return code;
}

/* If our last change was interrupted, REPLICA_TAG has no fingerprint, so write one before deleting
 * the replica. If the replica is later restored, the fingerprint reveals changes by others. */
static enum errc delete_replica(struct writing *writing) {
    char found[REPLICA_FINGERPRINT + 1];
    enum errc code = OK;

    if (is_under_way(writing)) {
        replica_fingerprint(writing->there->record, found);
        code = writing_mark(writing, found);
    }
    return code == OK ? writing_require(writing, "DeleteSecret",
                                        json_pack("{s:s,s:i}", "SecretId", writing->item->name,
                                                  "RecoveryWindowInDays", RECOVERY_DAYS))
                      : code;
}

/* Deletes the replica after its replication link was removed. If somebody else has changed the
 * replica, it is kept and only its mark tag is removed. */
static enum errc remove_replica(struct writing *writing) {
    const struct replica_facts *facts = &writing->memo->facts;
    const char *name = writing->item->name;
    enum errc code = writing_look(writing);

    if (code != OK || writing->verdict != 0) {
        return code;
    }
    const bool is_there = writing_is_ours(writing) &&
                          writing->mark.generation <= writing->item->generation &&
                          !writing->there->record->has_deletion_ms;
    const bool is_theirs =
        is_there && (is_under_way(writing)
                         ? facts->n > 0 && replica_facts_are_exceeded(facts, writing->there->record)
                         : is_changed(writing));
    const bool is_intact = is_there && !is_theirs && !is_under_way(writing);
    if (is_intact ? may_hide_others(writing) : writing_may_lag(writing)) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_LATER;
    } else if (is_there && !is_theirs) {
        code = delete_replica(writing);
    } else if (is_there) {
        LOG_WARN("cloud.left", F_STR("region", service_client_region(writing->write->client)),
                 F_STR("secret", name),
                 F_STR("detail", "somebody has changed the replica in AWS, so it is not deleted"));
        code = writing_require(writing, "UntagResource",
                               json_pack("{s:s,s:[s]}", "SecretId", name, "TagKeys", REPLICA_TAG));
    }
    if (code == OK && writing->verdict == 0) {
        writing->verdict = REDOUBT__VERDICT__VERDICT_APPLIED;
    }
    return code;
}

/* --- attempts and retries --- */

/* Returns how long a refused call is retried. "Not found" gets the longest time, because AWS can
 * take that long to find a secret that was just created. */
static uint64_t doubt_ms(const struct writing *writing) {
    return writing->doubted.code == ERR_RESOURCE_NOT_FOUND ? SERVICE_LAG_MAX_MS
                                                           : writing->write->lag_ms;
}

/* Limits how long an item is postponed. The item fails if AWS keeps refusing it for longer than
 * doubt_ms(), or if reads still do not show an accepted change after WAITING_MAX_MS. */
static enum errc limit_waiting(struct writing *writing) {
    struct replica_memo *memo = writing->memo;
    const uint64_t now_ms = writing_now_ms(writing);

    if (!memo->is_waiting) {
        memo->is_waiting = true;
        memo->waiting_ms = now_ms;
    }
    if (writing->doubted_operation != NULL && !memo->was_refused) {
        memo->was_refused = true;
        memo->refused_ms = now_ms;
    } else if (writing->doubted_operation != NULL &&
               now_ms >= memo->refused_ms + doubt_ms(writing)) {
        *writing->err = writing->doubted;
        return writing_refuse(writing, writing->doubted_operation, writing->doubted.code);
    }
    if (now_ms < memo->waiting_ms + WAITING_MAX_MS) {
        return OK;
    }
    return writing_refuse(
        writing, "DescribeSecret",
        err_set(writing->err, ERR_INVALID_REQUEST,
                "the service accepted the changes, but reads still return the old state"));
}

static enum errc attempt(const struct replica_write *write, Redoubt__ItemVerdict *ret,
                         struct err *err) {
    struct replica_memo *memo = write->memo;
    struct writing writing = {.write = write, .item = write->item, .memo = memo, .err = err};
    enum errc code;

    redoubt__item_verdict__init(ret);
    code = write->item->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE ? remove_replica(&writing)
                                                                    : upsert(&writing, ret);
    if (code == OK && writing.verdict == REDOUBT__VERDICT__VERDICT_LATER) {
        code = limit_waiting(&writing);
    }
    if (code != OK || writing.verdict != REDOUBT__VERDICT__VERDICT_LATER) {
        memo->is_waiting = memo->was_refused = false;
    }
    ret->has_verdict = true;
    ret->verdict = writing.verdict;
    free(writing.versions);
    moved_secret_free(writing.there);
    return code;
}

/* Blocks until AWS's reads catch up, which is safe because only a CLI command writes copies. */
static enum errc write_copy(const struct replica_write *write, Redoubt__ItemVerdict *ret,
                            struct err *err) {
    struct replica_memo memo = {.has_written = false};
    struct replica_write copy = *write;
    enum errc code;

    copy.memo = &memo;
    copy.world = world_system();
    copy.lag_ms = SERVICE_LAG_MIN_MS;
    while ((code = attempt(&copy, ret, err)) == OK &&
           ret->verdict == REDOUBT__VERDICT__VERDICT_LATER) {
        (void)service_pace_sleep(service_lag_pause_ms(world_mono_ms(copy.world) - memo.waiting_ms),
                                 NULL);
    }
    return code;
}

enum errc replica_write(const struct replica_write *write, Redoubt__ItemVerdict *ret,
                        struct err *err) {
    return write->is_copy ? write_copy(write, ret, err) : attempt(write, ret, err);
}
