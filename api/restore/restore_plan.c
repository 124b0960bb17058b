#include "api/restore/restore_plan.h"

#include "api/restore/plan.h"
#include "api/restore/policy_changes.h"
#include "base/bytes.h"
#include "base/iso_time.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/rotation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A version that has no labels in the backup is restored under this temporary label. Otherwise it
 * would become AWSCURRENT, the default for a new version. */
#define STAGE_ARRIVING "redoubt-restoring"

enum { OTHER_ID = 16 };

/* A version in the backup, and what becomes of it in the region. */
struct past_version {
    const Redoubt__Version *version;
    const Redoubt__WireValue *value; /* NULL if this request does not carry the value */
    char id[LIMIT_TOKEN + 1];        /* its id in the region; "" if it is not restored */
    bool is_there;                   /* the region has the version already */
    bool lacks_key;                  /* its former key keeps it out of the failover group */
    const char *key; /* its former key in the region, or NULL for the secret's key */
};

/* --- versions --- */

/* Returns whether `present` has the same value as the backed-up version `past`. The digest in the
 * backup is only a fallback for a request that omits the value, because digests depend on the root
 * key, which may have changed since the backup. */
static bool holds(struct plan *plan, const Redoubt__Version *present,
                  const struct past_version *past) {
    return plan->code == OK && present->kind == past->version->kind &&
           (past->value != NULL ? plan_holds(plan, present, past->value)
                                : version_has_digest(present, &past->version->digest));
}

/* Derives a new id for a backed-up version if the region now stores a different value under the
 * original id. The new id is deterministic, so that a repeated restore adds no duplicate. */
static void write_other_id(const Redoubt__Version *version, char out[LIMIT_TOKEN + 1]) {
    uint8_t digest[DIGEST_SIZE];

    digest_hmac(version->id, strlen(version->id), version->digest.data, version->digest.len,
                digest);
    hex_encode(digest, OTHER_ID, out);
}

static void place_version(struct plan *plan, struct past_version *past) {
    const Redoubt__Version *version = past->version;
    const Redoubt__Version *present =
        plan->now != NULL ? version_find(plan->now, version->id) : NULL;

    if (!version->has_kind) {
        return; /* a rotation created this version, but has not stored its value */
    }
    (void)snprintf(past->id, sizeof(past->id), "%s", version->id);
    if (present != NULL && present->has_kind) {
        past->is_there = holds(plan, present, past);
        if (!past->is_there) {
            write_other_id(version, past->id);
            past->is_there = version_find(plan->now, past->id) != NULL;
        }
    }
    past->lacks_key =
        !past->is_there && past->value != NULL && !plan_find_former_key(plan, version, &past->key);
    if (!past->is_there && (past->value == NULL || past->lacks_key)) {
        past->id[0] = '\0';
    }
}

static void place_versions(struct plan *plan) {
    plan->versions = calloc(plan->then->n_versions + 1, sizeof(*plan->versions));
    if (plan->versions == NULL) {
        plan_check(plan, ERR_NO_MEMORY);
        return;
    }
    for (size_t i = 0; i < plan->then->n_versions; i++) {
        struct past_version *past = &plan->versions[i];
        past->version = plan->then->versions[i];
        past->value = plan_find_value(plan, past->version->id);
        place_version(plan, past);
        if (version_carries(past->version, STAGE_CURRENT)) {
            plan->current = past;
        }
    }
}

/* --- labels --- */

/* The AWSPENDING label of an unfinished rotation is not restored, because it would block every new
 * rotation. */
static bool is_label_restored(const struct plan *plan, const char *label) {
    return strcmp(label, STAGE_PENDING) != 0 || rotation_run(plan->then) == NULL;
}

static void stages_failed(struct plan *plan, enum errc code, const struct err *err) {
    if (code != OK && plan->code == OK) {
        plan->code = err_set(plan->err, code, "%s", err->message);
    }
}

static void put_version(struct plan *plan, struct past_version *past) {
    char *labels[LIMIT_STAGES_MOST + 1];
    uint8_t digest[DIGEST_SIZE];
    Redoubt__SecretPut put = REDOUBT__SECRET_PUT__INIT;
    Redoubt__NewValue value =
        plan_seal_version(plan, past->version, past->key, past->id, past->value, digest);
    struct err err;

    put.stages = labels;
    for (size_t i = 0; i < past->version->n_stages && i < LIMIT_STAGES_MOST; i++) {
        if (is_label_restored(plan, past->version->stages[i])) {
            labels[put.n_stages++] = past->version->stages[i];
        }
    }
    if (put.n_stages == 0) {
        labels[put.n_stages++] = (char *)(uintptr_t)STAGE_ARRIVING;
    }
    stages_failed(plan,
                  stages_put(&plan->stages, past->id, (const char *const *)labels, put.n_stages,
                             false, LIMIT_STAGES_MOST, &err),
                  &err);
    PLAN_COMMAND(plan, put);
    put.value = &value;
    put.quotas = &plan->quotas;
    plan_add(plan, COMMAND_SECRET_PUT, &put.base);
    redoubt__sealed__free_unpacked(value.sealed, NULL);
}

/* Moves `label` to the version with id `to`, or removes the label if `to` is NULL. */
static void move_label(struct plan *plan, const char *label, const char *to) {
    const char *at = stages_find(&plan->stages, label);
    Redoubt__StageUpdate update = REDOUBT__STAGE_UPDATE__INIT;
    struct err err;

    if (to == NULL ? at == NULL : at != NULL && strcmp(at, to) == 0) {
        return;
    }
    update.stage = (char *)(uintptr_t)label;
    update.remove_from = (char *)(uintptr_t)at;
    update.move_to = (char *)(uintptr_t)to;
    stages_failed(plan, stages_update(&plan->stages, label, at, to, LIMIT_STAGES_MOST, &err), &err);
    PLAN_COMMAND(plan, update);
    update.quotas = &plan->quotas;
    plan_add(plan, COMMAND_STAGE_UPDATE, &update.base);
}

/* AWSCURRENT is restored before the other versions, so that no client reads one of those as the
 * current value. AWSPENDING is removed, because a rotation in progress is based on the value that
 * is being replaced. */
static void restore_current(struct plan *plan) {
    struct past_version *current = plan->current;
    const char *before = stages_find(&plan->stages, STAGE_CURRENT);
    const char *pending;

    if (current == NULL || current->id[0] == '\0' ||
        (before != NULL && strcmp(before, current->id) == 0)) {
        return;
    }
    if (!current->is_there) {
        put_version(plan, current);
        current->is_there = true;
        return;
    }
    move_label(plan, STAGE_CURRENT, current->id);
    pending = stages_find(&plan->stages, STAGE_PENDING);
    if (pending != NULL && strcmp(pending, current->id) != 0) {
        move_label(plan, STAGE_PENDING, NULL);
    }
}

static void restore_versions(struct plan *plan) {
    const size_t n = plan->then->n_versions;

    restore_current(plan);
    for (size_t i = 0; i < n; i++) {
        struct past_version *past = &plan->versions[i];
        if (past->id[0] != '\0' && !past->is_there) {
            put_version(plan, past);
        }
    }
    for (size_t i = 0; i < n; i++) {
        const struct past_version *past = &plan->versions[i];
        for (size_t k = 0; past->id[0] != '\0' && k < past->version->n_stages; k++) {
            if (is_label_restored(plan, past->version->stages[k])) {
                move_label(plan, past->version->stages[k], past->id);
            }
        }
    }
    move_label(plan, STAGE_ARRIVING, NULL);
}

/* --- links --- */

/* Returns true for a former member that is no longer a peer, and so cannot hold a replica. */
static bool has_left(const struct plan *plan, const Redoubt__Link *link) {
    return plan->past->region != NULL && !peer_regions_know(plan->context->regions, link->region);
}

/* Finds the regions in which the secret had a replica at the time of the backup, but has none now.
 * If `forces_links` is set, regions whose link has failed are included too. */
static void find_targets(struct plan *plan, struct plan_targets *ret) {
    ret->n = 0;
    for (size_t i = 0; i < plan->past->n_links && ret->n < LIMIT_REPLICAS; i++) {
        const Redoubt__Link *link = plan->past->links[i];
        /* A secret that is created again must name the members too, because their keys may differ.
         */
        if (strcmp(link->region, plan->context->region) == 0 ||
            (plan_group_serves(plan, link->region) ? plan->now != NULL : has_left(plan, link))) {
            continue;
        }
        if (plan->now == NULL || !plan_has_link(plan, link->region, !plan->context->forces_links)) {
            plan_add_target(ret, link->region, link->kms_key_id);
        }
    }
}

static void restore_links(struct plan *plan) {
    Redoubt__LinksAdd add = REDOUBT__LINKS_ADD__INIT;
    struct plan_targets targets;

    find_targets(plan, &targets);
    if (targets.n > 0) {
        PLAN_COMMAND(plan, add);
        add.targets = targets.ptrs;
        add.n_targets = targets.n;
        add.has_force_overwrite = true;
        add.force_overwrite = plan->context->forces_links;
        plan_add(plan, COMMAND_LINKS_ADD, &add.base);
    }
}

/* --- policy, tags and description --- */

static void note_statement(void *arg, char sign, const char *text) {
    restore_row_note(arg, "%c resource policy: %s.", sign, text);
}

static void restore_policy(struct plan *plan) {
    Redoubt__PolicySet set = REDOUBT__POLICY_SET__INIT;

    if (!texts_are_equal(plan->now != NULL ? plan->now->policy : NULL, plan->then->policy)) {
        policy_changes_each(plan->then->policy, plan->now != NULL ? plan->now->policy : NULL,
                            note_statement, plan->row);
        PLAN_COMMAND(plan, set);
        set.policy = plan->then->policy;
        plan_add(plan, COMMAND_POLICY_SET, &set.base);
    }
}

static const char *tag_value(const Redoubt__Secret *secret, const char *key) {
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (strcmp(secret->tags[i]->key, key) == 0) {
            return secret->tags[i]->value;
        }
    }
    return NULL;
}

static void restore_tags(struct plan *plan) {
    Redoubt__TagsRemove remove = REDOUBT__TAGS_REMOVE__INIT;
    Redoubt__TagsSet set = REDOUBT__TAGS_SET__INIT;
    char *keys[LIMIT_TAGS_MOST];
    Redoubt__Tag *tags[LIMIT_TAGS_MOST];

    for (size_t i = 0; i < plan->now->n_tags && i < LIMIT_TAGS_MOST; i++) {
        if (tag_value(plan->then, plan->now->tags[i]->key) == NULL) {
            keys[remove.n_keys++] = plan->now->tags[i]->key;
        }
    }
    for (size_t i = 0; i < plan->then->n_tags && i < LIMIT_TAGS_MOST; i++) {
        Redoubt__Tag *tag = plan->then->tags[i];
        if (!texts_are_equal(tag_value(plan->now, tag->key), tag->value)) {
            tags[set.n_tags++] = tag;
        }
    }
    if (remove.n_keys > 0) {
        PLAN_COMMAND(plan, remove);
        remove.keys = keys;
        plan_add(plan, COMMAND_TAGS_REMOVE, &remove.base);
    }
    if (set.n_tags > 0) {
        PLAN_COMMAND(plan, set);
        set.tags = tags;
        set.quotas = &plan->quotas;
        plan_add(plan, COMMAND_TAGS_SET, &set.base);
    }
}

/* In a SecretUpdate, NULL leaves a member unchanged and "" clears it. */
static char *text_or_none(char *text) {
    static char none[] = "";

    return text != NULL ? text : none;
}

static void restore_description(struct plan *plan) {
    Redoubt__SecretUpdate update = REDOUBT__SECRET_UPDATE__INIT;

    if (!texts_are_equal(plan->now->description, plan->then->description)) {
        update.description = text_or_none(plan->then->description);
    }
    if (!texts_are_equal(plan->now->type, plan->then->type)) {
        update.type = text_or_none(plan->then->type);
    }
    if (!texts_are_equal(plan->now->kms_key_id, plan->kms_key_id) ||
        !texts_are_equal(vault_naming_region(plan->now), plan_naming_region(plan))) {
        update.regions = plan_regions(plan);
        update.kms_key_id = text_or_none((char *)(uintptr_t)plan->kms_key_id);
    }
    if (update.description != NULL || update.type != NULL || update.kms_key_id != NULL) {
        PLAN_COMMAND(plan, update);
        update.quotas = &plan->quotas;
        plan_add(plan, COMMAND_SECRET_UPDATE, &update.base);
    }
}

/* --- rotation --- */

static bool is_set_alike(const Redoubt__Rotation *a, const Redoubt__Rotation *b) {
    return texts_are_equal(a->function_arn, b->function_arn) &&
           texts_are_equal(a->external_role_arn, b->external_role_arn) &&
           texts_are_equal(a->schedule_expression, b->schedule_expression) &&
           texts_are_equal(a->duration, b->duration) &&
           (a->schedule_expression != NULL ||
            a->automatically_after_days == b->automatically_after_days);
}

/* Restores the rotation settings, with a schedule that starts now. The command passes the current
 * version's id as its request token. A rotation with that token is treated as already complete, so
 * the command starts no rotation. */
static void set_rotation(struct plan *plan, const Redoubt__Rotation *then) {
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__Rotation rules = REDOUBT__ROTATION__INIT;

    rules.schedule_expression = then->schedule_expression;
    rules.duration = then->duration;
    if (then->schedule_expression == NULL) {
        rules.has_automatically_after_days = then->has_automatically_after_days;
        rules.automatically_after_days = then->automatically_after_days;
    }
    PLAN_COMMAND(plan, set);
    set.token = (char *)(uintptr_t)stages_find(&plan->stages, STAGE_CURRENT);
    set.has_immediately = set.immediately = true;
    set.function_arn = then->function_arn;
    set.external_role_arn = then->external_role_arn;
    set.external_metadata = then->external_metadata;
    set.n_external_metadata = then->n_external_metadata;
    set.rules = &rules;
    set.quotas = &plan->quotas;
    plan_add(plan, COMMAND_ROTATION_SET, &set.base);
}

static void restore_rotation(struct plan *plan) {
    const Redoubt__Rotation *then = plan->then->rotation;
    const Redoubt__Rotation *now = plan->now != NULL ? plan->now->rotation : NULL;
    const bool was_on = then != NULL && then->enabled;
    bool is_on = now != NULL && now->enabled;
    Redoubt__RotationCancel cancel = REDOUBT__ROTATION_CANCEL__INIT;

    if (then != NULL && stages_find(&plan->stages, STAGE_CURRENT) != NULL &&
        (now == NULL || !is_set_alike(then, now) || (was_on && !is_on))) {
        set_rotation(plan, then);
        is_on = true;
    }
    if (is_on && !was_on) {
        PLAN_COMMAND(plan, cancel);
        plan_add(plan, COMMAND_ROTATION_CANCEL, &cancel.base);
    }
}

/* --- the secret --- */

static bool brings_values(const struct plan *plan) {
    for (size_t i = 0; i < plan->then->n_versions; i++) {
        if (plan->versions[i].id[0] != '\0' && !plan->versions[i].is_there) {
            return true;
        }
    }
    return false;
}

/* The backup of another member names that member's key, of which this region has a counterpart. */
static const char *former_key_here(const struct plan *plan) {
    const Redoubt__PastSecret *past = plan->past;
    const char *here = plan->context->region, *name = NULL;

    return past->region != NULL && strcmp(past->region, here) != 0 && plan->group.group != NULL &&
                   grouped_is_valid(past->regions) &&
                   group_key_in(plan->group.group->config, past->regions, here, &name)
               ? name
               : plan->then->kms_key_id;
}

/* Chooses the KMS key that the secret had in the backup, or another key (plan_replace_key) if that
 * key can no longer encrypt. If the secret still uses the backup's key and no value needs to be
 * encrypted, the key is kept even if it is unusable, because its deletion may yet be cancelled.
 * Returns false if the secret is refused. */
static bool choose_key(struct plan *plan) {
    const struct vault_place place = plan_place(plan, "RequestToValidateKeyAccess");
    const char *wanted = kms_key_or_default(former_key_here(plan));
    enum errc code;

    plan->kms_key_id = wanted;
    if (wanted == NULL || (plan->context->is_dry_run && plan->past->key_returns)) {
        return true;
    }
    if (plan->now != NULL && texts_are_equal(plan->now->kms_key_id, wanted) &&
        !brings_values(plan)) {
        return true;
    }
    plan_resolve_key(plan);
    code = plan->code;
    plan->code = OK;
    if (code == OK) {
        code = vault_check_key(plan->context->keyring, plan->context->view, &place, plan->key,
                               plan->err);
    }
    if (code == OK) {
        return true;
    }
    free(plan->key);
    plan->key = NULL;
    if (code != ERR_INVALID_PARAMETER && code != ERR_ENCRYPTION_FAILURE &&
        code != ERR_DECRYPTION_FAILURE) {
        plan->code = code;
        return false;
    }
    if (!plan_replace_key(plan)) {
        return false;
    }
    if (plan->kms_key_id == NULL &&
        (plan->now == NULL || plan->now->kms_key_id != NULL || brings_values(plan))) {
        restore_row_note(plan->row,
                         "KMS key %.300s cannot be used, so the secret gets the default key.",
                         wanted);
    }
    return true;
}

static void create(struct plan *plan) {
    Redoubt__SecretCreate create = REDOUBT__SECRET_CREATE__INIT;
    uint8_t digest[DIGEST_SIZE];
    Redoubt__NewValue value = REDOUBT__NEW_VALUE__INIT;
    struct plan_targets targets;

    PLAN_COMMAND(plan, create);
    create.token = plan->ref.suffix; /* without a value, the request token is arbitrary */
    create.description = plan->then->description;
    create.kms_key_id = (char *)(uintptr_t)plan->kms_key_id;
    create.regions = plan_regions(plan);
    create.type = plan->then->type;
    create.has_created_ms = plan->then->has_created_ms;
    create.created_ms = plan->then->created_ms;
    create.tags = plan->then->tags;
    create.n_tags = plan->then->n_tags;
    if (plan->current != NULL) {
        value = plan_seal_version(plan, plan->current->version, plan->current->key,
                                  plan->current->id, plan->current->value, digest);
        create.value = &value;
        create.token = value.version_id;
        plan->current->is_there = true;
        stages_attach(&plan->stages, STAGE_CURRENT, plan->current->id);
    }
    find_targets(plan, &targets);
    create.targets = targets.ptrs;
    create.n_targets = targets.n;
    create.has_force_overwrite = true;
    create.force_overwrite = plan->context->forces_links;
    create.quotas = &plan->quotas;
    plan_add(plan, COMMAND_SECRET_CREATE, &create.base);
    redoubt__sealed__free_unpacked(value.sealed, NULL);
}

static void restore_present(struct plan *plan) {
    Redoubt__SecretRestore restore = REDOUBT__SECRET_RESTORE__INIT;

    labels_load(plan->now, &plan->stages);
    if (plan->now->has_deletion_ms) {
        PLAN_COMMAND(plan, restore);
        plan_add(plan, COMMAND_SECRET_RESTORE, &restore.base);
        restore_row_note(plan->row, "The secret was scheduled to be deleted.");
    }
    restore_description(plan);
    restore_tags(plan);
}

/* Returns false if the secret cannot be restored, and records the reason in plan->row. */
static bool is_restorable(struct plan *plan) {
    const Redoubt__Secret *now = plan->now;

    if (plan->then->replica_of != NULL) {
        plan->row->outcome = RESTORE_LEFT;
        restore_row_note(plan->row,
                         "The secret was a replica. Restore it in its primary region, %s.",
                         plan->then->replica_of->region);
    } else if (now != NULL && now->replica_of != NULL) {
        plan_refuse(plan, "A replica from %s now has this name.", now->replica_of->region);
    } else if (now != NULL && strcmp(now->suffix, plan->then->suffix) != 0 &&
               !plan->context->takes_namesake) {
        char time[ISO_TIME];

        iso_time(now->created_ms, time);
        plan_refuse(plan,
                    "Another secret, %.100s-%s, now has this name. It was created at %s. Use "
                    "--into-namesakes to add the versions to that secret.",
                    now->name, now->suffix, time);
    } else {
        return true;
    }
    return false;
}

/* Returns whether the current value in the backup cannot be decrypted. The secret is then refused,
 * so that an older value does not silently become the current one. */
static bool lacks_current(const struct plan *plan) {
    return plan->current != NULL && plan->current->version->has_kind &&
           plan->current->id[0] == '\0' && !plan->past->is_rest && plan->past->unreadable > 0;
}

static void restore_all(struct plan *plan) {
    if (plan->now == NULL && plan->past->is_rest) {
        plan->row->outcome = plan->context->is_dry_run ? RESTORE_RECREATED : RESTORE_REFUSED;
        return;
    }
    place_versions(plan);
    if (plan->code != OK) {
        return;
    }
    if (plan->current != NULL && plan->current->lacks_key) {
        plan->row->outcome = RESTORE_REFUSED;
        return;
    }
    if (lacks_current(plan)) {
        plan_refuse(plan,
                    "At the time being restored, the KMS key of the current value was disabled or "
                    "scheduled for deletion. Use --at to choose an earlier time.");
        return;
    }
    if (plan->current != NULL && plan->current->id[0] == '\0') {
        plan->current = NULL;
    }
    if (!choose_key(plan)) {
        return;
    }
    if (plan->now == NULL) {
        create(plan);
    } else {
        restore_present(plan);
        restore_links(plan);
    }
    restore_policy(plan);
    restore_versions(plan);
    restore_rotation(plan);
    if (plan->past->unreadable > 0) {
        restore_row_note(plan->row, "Some older versions are not restored, because their KMS key "
                                    "was unusable at the time being restored.");
    }
    plan->row->outcome = plan->now == NULL  ? RESTORE_RECREATED
                         : plan->steps == 0 ? RESTORE_UNCHANGED
                                            : RESTORE_CHANGED;
}

enum errc restore_plan(const struct restore_context *context, const Redoubt__PastSecret *past,
                       struct restore_commands *commands, struct restore_row *row,
                       struct err *err) {
    struct plan plan = {
        .context = context, .past = past, .commands = commands, .row = row, .err = err};

    plan_begin(&plan);
    if (plan.code != OK) {
        return plan_end(&plan);
    }
    /* The configured quotas may have been higher at the time of the backup, so enforce only the
     * highest values that can be configured. Later writes prune old versions as usual. */
    plan.quotas.versions_kept = (uint32_t)quotas_most.versions_kept;
    plan.quotas.labels = (uint32_t)quotas_most.labels;
    plan.quotas.tags = (uint32_t)quotas_most.tags;
    restore_row_fill(row, plan.ref.account, plan.ref.suffix, plan.then, plan.now);
    row->is_deleted = plan.now == NULL || plan.now->has_deletion_ms ||
                      strcmp(plan.now->suffix, plan.then->suffix) != 0;
    if (plan_may_change(&plan) && is_restorable(&plan)) {
        restore_all(&plan);
    }
    return plan_end(&plan);
}
