/* Plans a restored secret's resource policy, tags, replicas and rotation.
 *
 * A secret that exists keeps all of these unless the operator asks for them, because taking any of
 * them back can give somebody access again. */
#include "api/restore/plan.h"
#include "api/restore/policy_changes.h"
#include "base/text.h"
#include "storage/secret_tags.h"

#include <stdio.h>
#include <string.h>

/* Returns false, and adds the setting to plan->left, unless the operator has asked for it. */
static bool may_restore(struct plan *plan, const char *setting, const char *detail) {
    const size_t len = strlen(plan->left);

    if (!plan->past->restores_settings) {
        (void)snprintf(plan->left + len, sizeof(plan->left) - len, "%s%s%s", len > 0 ? ", " : "",
                       setting, detail);
    }
    return plan->past->restores_settings;
}

/* --- replicas --- */

/* Returns true for a former member that is no longer a peer, and so cannot hold a replica. */
static bool has_left(const struct plan *plan, const Redoubt__Link *link) {
    return plan->past->region != NULL && !peer_regions_know(plan->context->regions, link->region);
}

/* A replica's own region may have chosen another key than the link has asked for. */
static char *key_of_link(const Redoubt__Link *link) {
    return link->replica_key != NULL ? link->replica_key->kms_key_id : link->kms_key_id;
}

void plan_find_targets(struct plan *plan, struct plan_targets *ret) {
    ret->n = 0;
    for (size_t i = 0; i < plan->past->n_links && ret->n < LIMIT_REPLICAS; i++) {
        const Redoubt__Link *link = plan->past->links[i];

        if (strcmp(link->region, plan->context->region) == 0) {
            continue;
        }
        if (plan_group_serves(plan, link->region)) {
            /* The members get a new secret in any case, and their keys may differ. */
            if (plan->now == NULL) {
                plan_add_target(ret, link->region, key_of_link(link));
            }
        } else if (!has_left(plan, link) &&
                   (plan->now == NULL || !plan_has_link(plan, link->region)) &&
                   may_restore(plan, "replica in ", link->region)) {
            plan_add_target(ret, link->region, key_of_link(link));
            restore_row_note(plan->row, "+ replica in %s, with all versions.", link->region);
        }
    }
}

static bool had_link(const struct plan *plan, const char *region) {
    for (size_t i = 0; i < plan->past->n_links; i++) {
        if (strcmp(plan->past->links[i]->region, region) == 0) {
            return true;
        }
    }
    return false;
}

/* With `forces_links`, a link that has failed is requested again with the key that it has now. */
static void restore_links(struct plan *plan) {
    Redoubt__LinksAdd add = REDOUBT__LINKS_ADD__INIT;
    struct view_links present = {.n = 0};
    struct plan_targets targets;

    plan_find_targets(plan, &targets);
    if (plan->context->forces_links) {
        plan_check(plan,
                   view_links(plan->context->view, plan->ref.account, plan->ref.name, &present));
    }
    for (size_t i = 0; i < present.n && targets.n < LIMIT_REPLICAS; i++) {
        const Redoubt__Link *link = present.items[i];

        if (link->has_failure && had_link(plan, link->region) && !has_left(plan, link) &&
            !plan_group_serves(plan, link->region)) {
            plan_add_target(&targets, link->region, key_of_link(link));
        }
    }
    if (targets.n > 0) {
        PLAN_COMMAND(plan, add);
        add.targets = targets.ptrs;
        add.n_targets = targets.n;
        add.has_force_overwrite = true;
        add.force_overwrite = plan->context->forces_links;
        plan_add(plan, COMMAND_LINKS_ADD, &add.base);
    }
    view_links_free(&present);
}

/* --- policy and tags --- */

static void note_statement(void *arg, char sign, const char *text) {
    restore_row_note(arg, "%c resource policy: %s.", sign, text);
}

/* A secret with a policy is created without a value, and gets its policy first. If it still has no
 * version, an earlier restore was interrupted. */
static bool lacks_first_value(const struct plan *plan) {
    return plan->now == NULL ||
           (plan->now->n_versions == 0 && plan->now->policy == NULL && plan->current != NULL &&
            strcmp(plan->now->suffix, plan->then->suffix) == 0);
}

static void restore_policy(struct plan *plan) {
    const char *present = plan->now != NULL ? plan->now->policy : NULL;
    Redoubt__PolicySet set = REDOUBT__POLICY_SET__INIT;

    if (!texts_are_equal(present, plan->then->policy) &&
        (lacks_first_value(plan) || may_restore(plan, "resource policy", ""))) {
        policy_changes_each(plan->then->policy, present, note_statement, plan->row);
        PLAN_COMMAND(plan, set);
        set.policy = plan->then->policy;
        plan_add(plan, COMMAND_POLICY_SET, &set.base);
    }
}

static void restore_tags(struct plan *plan) {
    Redoubt__TagsRemove remove = REDOUBT__TAGS_REMOVE__INIT;
    Redoubt__TagsSet set = REDOUBT__TAGS_SET__INIT;
    char *keys[LIMIT_TAGS_MOST];
    Redoubt__Tag *tags[LIMIT_TAGS_MOST];

    if (secret_tags_are_equal(plan->now, plan->then) || !may_restore(plan, "tags", "")) {
        return;
    }
    for (size_t i = 0; i < plan->now->n_tags && i < LIMIT_TAGS_MOST; i++) {
        if (secret_find_tag(plan->then, plan->now->tags[i]->key) == NULL) {
            keys[remove.n_keys++] = plan->now->tags[i]->key;
            restore_row_note(plan->row, "- tag %s.", plan->now->tags[i]->key);
        }
    }
    for (size_t i = 0; i < plan->then->n_tags && i < LIMIT_TAGS_MOST; i++) {
        Redoubt__Tag *tag = plan->then->tags[i];

        if (!secret_has_tag(plan->now, tag)) {
            tags[set.n_tags++] = tag;
            restore_row_note(plan->row, "+ tag %s=%s.", tag->key,
                             tag->value != NULL ? tag->value : "");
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

void plan_restore_access(struct plan *plan) {
    if (plan->now != NULL) {
        restore_tags(plan);
    }
    restore_policy(plan);
    if (plan->now != NULL) {
        restore_links(plan);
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

/* Rotation settings stay even after a cancellation. A secret that has lost them is therefore one
 * whose restore was interrupted. */
static bool may_restore_rotation(struct plan *plan) {
    const Redoubt__Secret *now = plan->now;

    if (now == NULL || (now->rotation == NULL && strcmp(now->suffix, plan->then->suffix) == 0)) {
        return true;
    }
    if (plan->past->restores_settings) {
        restore_row_note(plan->row, "Its rotation gets its former settings.");
    }
    return may_restore(plan, "rotation", "");
}

void plan_restore_rotation(struct plan *plan) {
    const Redoubt__Rotation *then = plan->then->rotation;
    const Redoubt__Rotation *now = plan->now != NULL ? plan->now->rotation : NULL;
    const bool was_on = then != NULL && then->enabled, is_on = now != NULL && now->enabled;
    const bool sets = then != NULL && stages_find(&plan->stages, STAGE_CURRENT) != NULL &&
                      (now == NULL || !is_set_alike(then, now) || (was_on && !is_on));
    const bool cancels = (is_on || sets) && !was_on;
    Redoubt__RotationCancel cancel = REDOUBT__ROTATION_CANCEL__INIT;

    if ((!sets && !cancels) || !may_restore_rotation(plan)) {
        return;
    }
    if (sets) {
        set_rotation(plan, then);
    }
    if (cancels) {
        PLAN_COMMAND(plan, cancel);
        plan_add(plan, COMMAND_ROTATION_CANCEL, &cancel.base);
    }
}
