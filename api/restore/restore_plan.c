#include "api/restore/restore_plan.h"

#include "api/restore/plan.h"
#include "api/restore/policy_changes.h"
#include "base/bytes.h"
#include "base/iso_time.h"
#include "base/shell.h"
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
    Redoubt__Version marked; /* a shallow copy with a former key, if `version` points to it */
    Redoubt__RegionalName former_key; /* the storage for that key */
    const Redoubt__WireValue *value;  /* NULL if this request does not carry the value */
    char id[LIMIT_TOKEN + 1];         /* its id in the region; "" if it is not restored */
    bool is_there;                    /* the region has the version already */
    bool lacks_key;                   /* it cannot be stored under its former key */
    bool is_copy;    /* the region has the value, but not under the secret's present key */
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

/* Derives another id for a backed-up version if the version that has its id cannot stand for it.
 * The new id is deterministic, so that a repeated restore adds no duplicate. */
static void derive_id(struct past_version *past) {
    const Redoubt__Version *version = past->version;
    uint8_t digest[DIGEST_SIZE];

    digest_hmac(past->id, strlen(past->id), version->digest.data, version->digest.len, digest);
    hex_encode(digest, OTHER_ID, past->id);
}

/* The AWSPENDING label of an unfinished rotation is not restored, because it would block every new
 * rotation. */
static bool is_label_restored(const struct plan *plan, const char *label) {
    return strcmp(label, STAGE_PENDING) != 0 || rotation_run(plan->then) == NULL;
}

static bool gets_label(const struct plan *plan, const struct past_version *past,
                       const Redoubt__Version *present) {
    for (size_t i = 0; i < past->version->n_stages; i++) {
        const char *label = past->version->stages[i];

        if (is_label_restored(plan, label) && !version_carries(present, label)) {
            return true;
        }
    }
    return false;
}

/* The backup of another member names that member's key, of which this region has a counterpart. The
 * result is NULL for the default key. */
static const char *former_key_here(const struct plan *plan) {
    const Redoubt__PastSecret *past = plan->past;
    const char *here = plan->context->region, *name = NULL;

    return kms_key_or_default(
        past->region != NULL && strcmp(past->region, here) != 0 && plan->group.group != NULL &&
                grouped_is_valid(past->regions) &&
                group_key_in(plan->group.group->config, past->regions, here, &name)
            ? name
            : plan->then->kms_key_id);
}

/* If the secret has moved to the default key since, a restored value stays under the customer key
 * that it had. That key then is the version's former key. */
static void keep_customer_key(const struct plan *plan, struct past_version *past) {
    const Redoubt__Grouped *regions = plan->past->regions;

    if (plan->now == NULL || plan->kms_key_id != NULL || past->version->former_key != NULL ||
        past->version->key_id == NULL || former_key_here(plan) == NULL) {
        return;
    }
    redoubt__regional_name__init(&past->former_key);
    past->former_key.region =
        plan->past->region != NULL ? plan->past->region : (char *)(uintptr_t)plan->context->region;
    past->former_key.name = past->version->key_id;
    past->marked = *past->version;
    past->marked.former_key =
        regions != NULL && regions->key != NULL ? regions->key : &past->former_key;
    past->version = &past->marked;
}

/* A label must not move to a version that can be read without the secret's key. The keys of a
 * stored version cannot be removed, so the label goes to a copy of the value. */
static bool needs_copy(struct plan *plan, const struct past_version *past,
                       const Redoubt__Version *present) {
    return plan->kms_key_id != NULL && !plan_keeps_former_key(past->version) &&
           gets_label(plan, past, present) && !plan_key_returns(plan) &&
           !plan_key_guards(plan, present);
}

static void place_version(struct plan *plan, struct past_version *past) {
    if (!past->version->has_kind) {
        return; /* a rotation created this version, but has not stored its value */
    }
    keep_customer_key(plan, past);
    (void)snprintf(past->id, sizeof(past->id), "%s", past->version->id);
    for (size_t i = 0; plan->now != NULL && i < plan->now->n_versions; i++) {
        const Redoubt__Version *present = version_find(plan->now, past->id);

        if (present == NULL || !present->has_kind) {
            break;
        }
        if (holds(plan, present, past)) {
            past->is_there = !needs_copy(plan, past, present);
            past->is_copy = !past->is_there;
        }
        if (past->is_there) {
            return;
        }
        derive_id(past);
    }
    past->lacks_key = past->value != NULL && !plan_find_former_key(plan, past->version, &past->key);
    if (past->value == NULL || past->lacks_key) {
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

/* --- description --- */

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
    if (update.description != NULL || update.type != NULL) {
        PLAN_COMMAND(plan, update);
        update.quotas = &plan->quotas;
        plan_add(plan, COMMAND_SECRET_UPDATE, &update.base);
    }
}

/* --- the secret --- */

/* Returns true if the plan encrypts a value under the secret's own key. */
static bool brings_values(const struct plan *plan) {
    for (size_t i = 0; i < plan->then->n_versions; i++) {
        const struct past_version *past = &plan->versions[i];

        if (past->id[0] != '\0' && !past->is_there && past->key == NULL) {
            return true;
        }
    }
    return false;
}

/* Returns false if the secret is refused. A secret that exists and gets no value may have an
 * unusable key, because that key may yet be enabled again. */
static bool check_key(struct plan *plan) {
    if (plan_key_returns(plan) || (plan->now != NULL && !brings_values(plan)) ||
        plan_key_is_usable(plan)) {
        return true;
    }
    if (plan->now != NULL) {
        plan_refuse_key(plan, plan->kms_key_id);
    } else {
        plan_refuse(plan,
                    "KMS key %.120s " PLAN_NO_FALLBACK " Use `aws kms enable-key` or `redoubt "
                    "backup undo` to get the key back. Or create the secret with another customer "
                    "key, and restore it with --into-namesakes --replace.",
                    plan->kms_key_id);
    }
    return false;
}

/* Returns false, and refuses the secret, if its current value would be under a disabled key that
 * the secret has given up. Nobody could read the secret then. */
static bool check_kept_key(struct plan *plan) {
    const struct past_version *current = plan->current;

    if (current == NULL || current->version != &current->marked ||
        (plan->context->is_dry_run && plan->past->key_returns)) {
        return true;
    }
    const Redoubt__Version *present = version_find(plan->now, current->id);
    const char *key = current->is_there ? present->key_id : current->key;

    if ((current->is_there &&
         (version_carries(present, STAGE_CURRENT) || present->n_other_key_ids > 0)) ||
        key == NULL || plan_can_use_key(plan, key)) {
        return true;
    }
    plan_refuse_key(plan, key);
    return false;
}

static void note_key(struct plan *plan) {
    const char *former = former_key_here(plan);
    bool has_copy = false;

    for (size_t i = 0; i < plan->then->n_versions; i++) {
        has_copy = has_copy || (plan->versions[i].is_copy && plan->versions[i].id[0] != '\0');
    }
    if (plan->kms_key_id != NULL && (has_copy || !texts_are_equal(former, plan->kms_key_id))) {
        restore_row_note(plan->row, "The secret keeps its present KMS key, %.100s.%s",
                         plan->kms_key_id,
                         has_copy ? " The labels go to copies of the values under that key. The "
                                    "original versions stay as readable as they are."
                                  : "");
    } else if (plan->kms_key_id == NULL && former != NULL) {
        restore_row_note(plan->row,
                         "The secret keeps the default key. It had KMS key %.100s, and no value is "
                         "taken from under that key. To guard later values too, use `aws "
                         "secretsmanager update-secret --kms-key-id`.",
                         former);
    }
}

/* The value of a secret with a resource policy follows later, so that it is never stored without
 * that policy. */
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
    if (plan->current != NULL && plan->then->policy == NULL) {
        value = plan_seal_version(plan, plan->current->version, plan->current->key,
                                  plan->current->id, plan->current->value, digest);
        create.value = &value;
        create.token = value.version_id;
        plan->current->is_there = true;
        stages_attach(&plan->stages, STAGE_CURRENT, plan->current->id);
    }
    plan_find_targets(plan, &targets);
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
    note_key(plan);
}

/* Returns false, and refuses the secret, if it was deleted for good after somebody had changed who
 * may read it. Only the operator can tell which of the two states is the mistake. */
static bool may_recreate(struct plan *plan) {
    const Redoubt__PastSecret *past = plan->past;
    char time[ISO_TIME];

    iso_time_ms(past->later_change_ms, time);
    if (past->got_new_key) {
        plan_refuse(plan,
                    "The secret got another KMS key before it was deleted. Restore it with --at %s "
                    "first. Then run this command again to get the earlier value.",
                    SHELL(time));
    } else if (past->has_later_change_ms && !past->restores_settings) {
        plan_refuse(plan,
                    "The secret's resource policy or tags changed before it was deleted. Use --at "
                    "%s to get the later ones, or --replace to get the earlier ones.",
                    SHELL(time));
    } else if (past->lacks_later_log && !past->restores_settings) {
        plan_refuse(plan, "The backed-up log after that time cannot be read completely, so the "
                          "secret may have been restricted before it was deleted. Use --replace "
                          "to restore it with the key, policy and tags of that time.");
    } else {
        return true;
    }
    return false;
}

static void find_denial(void *arg, char sign, const char *text) {
    *(bool *)arg = *(bool *)arg || (sign == '+' && strncmp(text, "Deny", strlen("Deny")) == 0);
}

/* Returns false, and refuses the secret, if the values would lose a Deny that has guarded them. */
static bool may_enter_namesake(struct plan *plan) {
    bool lacks_denial = false;

    if (strcmp(plan->now->suffix, plan->then->suffix) != 0 && !plan->past->restores_settings) {
        policy_changes_each(plan->then->policy, plan->now->policy, find_denial, &lacks_denial);
    }
    if (lacks_denial) {
        plan_refuse(plan, "The secret that now has this name lacks a Deny of the former resource "
                          "policy. Add --replace to restore that policy too.");
    }
    return !lacks_denial;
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
        return now != NULL ? may_enter_namesake(plan) : may_recreate(plan);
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
    plan->kms_key_id = plan->now != NULL ? plan->now->kms_key_id : former_key_here(plan);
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
    if (!check_key(plan) || !check_kept_key(plan)) {
        return;
    }
    if (plan->now == NULL) {
        create(plan);
    } else {
        restore_present(plan);
    }
    plan_restore_access(plan);
    restore_versions(plan);
    plan_restore_rotation(plan);
    if (plan->left[0] != '\0') {
        restore_row_note(plan->row, "Not restored without --replace: its %s.", plan->left);
    }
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
