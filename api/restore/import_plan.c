#include "api/restore/import_plan.h"

#include "api/restore/plan.h"
#include "base/shell.h"
#include "model/json_guard.h"
#include "model/policy.h"
#include "model/policy_retarget.h"
#include "model/secret_id.h"
#include "replication/inbound_check.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/secret_tags.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- comparison with the present secret --- */

/* Returns whether the stored version `present` has the same value as the incoming `version`. If the
 * request omits the incoming value, the values are assumed to be equal. */
static bool holds(struct plan *plan, const Redoubt__Version *present,
                  const Redoubt__Version *version) {
    const Redoubt__WireValue *value = plan_find_value(plan, version->id);

    return present->has_kind && present->kind == version->kind &&
           (value == NULL || plan_holds(plan, present, value));
}

static bool labels_are_equal(const Redoubt__Version *a, const Redoubt__Version *b) {
    bool is_equal = a->n_stages == b->n_stages;

    for (size_t i = 0; is_equal && i < a->n_stages; i++) {
        is_equal = version_carries(b, a->stages[i]);
    }
    return is_equal;
}

/* Unlabelled versions that exist only in this region are ignored, because an import would leave
 * them unchanged. */
static bool versions_are_equal(struct plan *plan) {
    for (size_t i = 0; i < plan->then->n_versions; i++) {
        const Redoubt__Version *version = plan->then->versions[i];
        const Redoubt__Version *present = version_find(plan->now, version->id);
        if (version->has_kind && (present == NULL || !holds(plan, present, version) ||
                                  !labels_are_equal(present, version))) {
            return false;
        }
    }
    for (size_t i = 0; i < plan->now->n_versions; i++) {
        const Redoubt__Version *present = plan->now->versions[i];
        const Redoubt__Version *version = version_find(plan->then, present->id);
        if (version == NULL ? present->n_stages > 0 : !version->has_kind) {
            return false;
        }
    }
    return true;
}

/* Returns true if this region's secret has not changed since it was imported, and the incoming
 * secret is at least as new as that import. */
static bool is_as_imported(const struct plan *plan) {
    const Redoubt__Secret *now = plan->now;

    return now->has_imported_ms && now->imported_ms == now->changed_ms &&
           plan->then->has_changed_ms && plan->then->changed_ms >= now->imported_ms;
}

static size_t count_labelled(const Redoubt__Secret *secret) {
    size_t n = 0;

    for (size_t i = 0; i < secret->n_versions; i++) {
        n += secret->versions[i]->n_stages > 0 ? 1 : 0;
    }
    return n;
}

/* Compares only labelled versions, because ListSecrets does not return the others. */
static bool all_labels_are_equal(const Redoubt__Secret *now, const Redoubt__Secret *listed) {
    for (size_t i = 0; i < listed->n_versions; i++) {
        const Redoubt__Version *version = listed->versions[i];
        const Redoubt__Version *present = version_find(now, version->id);
        if (version->n_stages > 0 && (present == NULL || !labels_are_equal(present, version))) {
            return false;
        }
    }
    return count_labelled(now) == count_labelled(listed);
}

/* If `is_bare` is set, the request carries only the output of ListSecrets, without values or
 * policy. Values and policy are then assumed to match if the last-changed dates match. Labels and
 * tags are still compared, because some services round that date to seconds, or do not update it
 * when labels or tags change. */
static bool matches_source(struct plan *plan) {
    const Redoubt__Secret *now = plan->now, *then = plan->then;

    if (!texts_are_equal(now->description, then->description) ||
        !secret_tags_are_equal(now, then)) {
        return false;
    }
    return plan->past->is_bare
               ? is_as_imported(plan) && then->changed_ms == now->imported_ms &&
                     all_labels_are_equal(now, then)
               : texts_are_equal(now->policy, then->policy) && versions_are_equal(plan);
}

/* --- refusals --- */

/* Applies the checks that the API would apply to the name, the values and the policy. */
static bool is_sound(struct plan *plan) {
    const char *policy = plan->then->policy;
    struct policy *compiled = NULL;
    enum policy_fault fault = POLICY_SOUND;

    if (!inbound_place_is_valid(plan->past->account, plan->then->name) ||
        !(plan->context->is_test_double || secret_name_is_valid(plan->then->name))) {
        plan_refuse(plan, "A secret cannot have this name. Use only letters, digits and /_+=.@-");
        return false;
    }
    for (size_t i = 0; i < plan->past->n_values; i++) {
        const size_t len = plan->past->values[i]->plaintext.len;
        if (len == 0 || len > (size_t)plan->context->quotas->value_bytes) {
            plan_refuse(plan,
                        "One of the secret's values has %zu bytes. A value must have 1 to %" PRId64
                        " bytes.",
                        len, plan->context->quotas->value_bytes);
            return false;
        }
    }
    if (policy != NULL) {
        fault = policy_parse(POLICY_OF_SECRET, policy, strlen(policy), &compiled);
        policy_free(compiled);
    }
    if (fault != POLICY_SOUND) {
        plan_refuse(plan, "The secret's resource policy is not valid in this region: %s",
                    policy_fault_sentence(fault));
    }
    return fault == POLICY_SOUND;
}

/* Returns whether the import may overwrite plan->now. If not, records the refusal in plan->row. */
static bool may_replace(struct plan *plan) {
    const Redoubt__Secret *now = plan->now;
    const char *suffix = plan->then->suffix;
    const bool is_other = suffix != NULL && suffix[0] != '\0' && strcmp(now->suffix, suffix) != 0;

    if (now->replica_of != NULL) {
        plan_refuse(plan, "A replica from %s already has this name.", now->replica_of->region);
    } else if (now->has_deletion_ms) {
        plan_refuse(plan, "A secret with this name is scheduled for deletion. Restore that secret, "
                          "or delete it without recovery.");
    } else if (plan->context->takes_namesake ||
               (!is_other && (plan->past->is_bare || is_as_imported(plan)))) {
        return true;
    } else if (is_other) {
        plan_refuse(plan,
                    "Another secret, %.100s-%s, already has this name. Use --replace to import the "
                    "versions into that secret.",
                    now->name, now->suffix);
    } else {
        plan_refuse(
            plan, "The secret exists and differs from the source. Use --replace to overwrite it.");
    }
    return false;
}

/* --- the command --- */

/* Writes the alias by which an operator names the local key that stands for a key of the source.
 * Returns false if no alias can have that name. */
static bool write_stand_in(const char *key, char out[LIMIT_ALIAS + 1]) {
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_-";
    const char *name = group_key_short(key);

    name += strncmp(name, "alias/", strlen("alias/")) == 0 ? strlen("alias/") : 0;
    return name[strspn(name, allowed)] == '\0' &&
           snprintf(out, LIMIT_ALIAS + 1, "alias/imported/%s", name) <= LIMIT_ALIAS;
}

static bool try_key(struct plan *plan, const char *key) {
    free(plan->key);
    plan->key = NULL;
    plan->kms_key_id = key;
    return plan_key_is_usable(plan);
}

/* Returns false, and refuses the secret, if its present key cannot encrypt. */
static bool keep_key(struct plan *plan) {
    const bool is_usable = try_key(plan, plan->now->kms_key_id);

    if (!is_usable) {
        plan_refuse_key(plan, plan->kms_key_id);
    }
    return is_usable;
}

/* A secret keeps the customer key that it has. Otherwise it gets the source's key, or the key that
 * stands for it. Returns false if the secret is refused. */
static bool choose_key(struct plan *plan) {
    const char *named = plan->then->kms_key_id;
    const char *wanted =
        named != NULL && kms_key_or_default(group_key_short(named)) != NULL ? named : NULL;
    const char *present = plan->now != NULL ? plan->now->kms_key_id : NULL;
    const bool has_stand_in = wanted != NULL && write_stand_in(wanted, plan->stand_in);

    if (present != NULL) {
        if (!texts_are_equal(present, wanted) && strcmp(present, plan->stand_in) != 0) {
            restore_row_note(plan->row, "The secret keeps its present key, %.100s.", present);
        }
        return keep_key(plan);
    }
    if (try_key(plan, wanted) || (has_stand_in && try_key(plan, plan->stand_in))) {
        return true;
    }
    plan_refuse(plan, "KMS key %.120s " PLAN_NO_FALLBACK, wanted);
    if (has_stand_in) {
        restore_row_note(plan->row,
                         "Name the key that guards its secrets in this region, and import again: "
                         "aws kms create-alias --alias-name %s --target-key-id KEY",
                         SHELL(plan->stand_in));
    } else {
        restore_row_note(plan->row, "Create the secret with a customer key, and use --replace.");
    }
    return false;
}

struct making {
    Redoubt__Secret secret;          /* a shallow copy */
    Redoubt__Version *versions;      /* owned, shallow copies */
    Redoubt__Version **ptrs;         /* owned */
    Redoubt__NewValue *values;       /* owned, including each member `sealed` */
    Redoubt__NewValue **value_ptrs;  /* owned */
    uint8_t (*digests)[DIGEST_SIZE]; /* owned */
    size_t n_values;
    Redoubt__Rotation rotation;
    struct plan_targets targets;
};

static void making_fini(struct making *making) {
    for (size_t i = 0; i < making->n_values; i++) {
        redoubt__sealed__free_unpacked(making->values[i].sealed, NULL);
    }
    free(making->versions);
    free(making->ptrs);
    free(making->values);
    free(making->value_ptrs);
    free(making->digests);
}

static bool making_init(const struct plan *plan, struct making *making) {
    const size_t n = plan->then->n_versions + plan->past->n_values +
                     (plan->now != NULL ? plan->now->n_versions : 0) + 1;

    *making = (struct making){.secret = *plan->then,
                              .versions = calloc(n, sizeof(*making->versions)),
                              .ptrs = calloc(n, sizeof(*making->ptrs)),
                              .values = calloc(n, sizeof(*making->values)),
                              .value_ptrs = calloc(n, sizeof(*making->value_ptrs)),
                              .digests = calloc(n, sizeof(*making->digests))};
    return making->versions != NULL && making->ptrs != NULL && making->values != NULL &&
           making->value_ptrs != NULL && making->digests != NULL;
}

static void add_version(const struct plan *plan, struct making *making,
                        const Redoubt__Version *version) {
    const size_t n = making->secret.n_versions++;
    Redoubt__Version *added = &making->versions[n];

    *added = *version;
    making->ptrs[n] = added;
    added->has_group_stamp = false;
    added->group_stamp = 0;
    added->has_revision = true;
    added->revision = 1; /* a placeholder: the command assigns the real revision */
    if (!added->has_created_ms) {
        added->has_created_ms = true;
        added->created_ms = plan->context->now_ms;
    }
}

/* Versions that exist in this region but not in the source are kept, without their labels. */
static void add_versions(struct plan *plan, struct making *making) {
    making->secret.versions = making->ptrs;
    making->secret.n_versions = 0;
    for (size_t i = 0; plan->now != NULL && i < plan->now->n_versions; i++) {
        if (version_find(plan->then, plan->now->versions[i]->id) == NULL) {
            add_version(plan, making, plan->now->versions[i]);
            making->versions[making->secret.n_versions - 1].n_stages = 0;
        }
    }
    for (size_t i = 0; i < plan->then->n_versions; i++) {
        if (plan->then->versions[i]->has_kind) {
            add_version(plan, making, plan->then->versions[i]);
        }
    }
    for (size_t i = 0; plan->code == OK && i < plan->past->n_values; i++) {
        const Redoubt__WireValue *value = plan->past->values[i];
        const Redoubt__Version *version = version_find(plan->then, value->version_id);
        const Redoubt__Version *present =
            plan->now != NULL ? version_find(plan->now, value->version_id) : NULL;
        if (version != NULL && (present == NULL || !holds(plan, present, version) ||
                                (plan->kms_key_id != NULL && !plan_key_guards(plan, present)))) {
            const size_t n = making->n_values++;
            making->values[n] = plan_seal(plan, value->version_id, value, making->digests[n]);
            making->value_ptrs[n] = &making->values[n];
        }
    }
}

static void add_dates(const struct plan *plan, Redoubt__Secret *secret) {
    const int64_t now_ms = plan->context->now_ms;

    if (!secret->has_created_ms || secret->created_ms > now_ms) {
        secret->has_created_ms = true;
        secret->created_ms = now_ms;
    }
    if (!secret->has_changed_ms || secret->changed_ms > now_ms) {
        secret->has_changed_ms = true;
        secret->changed_ms = now_ms;
    }
}

/* The rotation settings are imported, but rotation is turned off. If both the source and this
 * region rotated the same database password, each would invalidate the other's value. */
static void add_rotation(struct plan *plan, struct making *making) {
    const Redoubt__Rotation *then = plan->then->rotation;

    if (then == NULL && plan->now != NULL) {
        then = plan->now->rotation;
    }
    if (then == NULL) {
        making->secret.rotation = NULL;
        return;
    }
    making->rotation = *then;
    if (then->has_enabled && then->enabled && plan->then->rotation != NULL) {
        restore_row_note(plan->row, "Rotation is off in this region. Turn it on with rotate-secret "
                                    "once the source has stopped rotating the secret.");
    }
    making->rotation.has_enabled = true;
    making->rotation.enabled = false;
    making->secret.rotation = &making->rotation;
}

/* Replicates a new secret to those of the source's replica regions that are peers of this region.
 * A secret that exists gets no replica, because its owner may have removed that region. */
static void add_targets(struct plan *plan, struct plan_targets *targets) {
    for (size_t i = 0; i < plan->past->n_links && targets->n < LIMIT_REPLICAS; i++) {
        char *region = plan->past->links[i]->region;
        if (strcmp(region, plan->context->region) == 0 || plan_group_serves(plan, region)) {
            continue;
        }
        if (!peer_regions_know(plan->context->regions, region)) {
            restore_row_note(
                plan->row,
                "The source replicates the secret to %s, which is not a region of this deployment.",
                region);
        } else if (plan->now == NULL) {
            plan_add_target(targets, region, NULL);
        } else if (!plan_has_link(plan, region)) {
            restore_row_note(plan->row,
                             "The source has a replica in %s. To get one too, use "
                             "replicate-secret-to-regions.",
                             region);
        }
    }
}

static void note_lockout(struct plan *plan) {
    const struct restore_context *context = plan->context;
    Redoubt__Secret secret = *plan->then;
    struct lockout lockout;

    secret.suffix = plan->ref.suffix;
    secret.replica_of = NULL;
    const enum errc code =
        lockout_check(context->lockouts, context->view, plan->past->account, &secret, &lockout);
    plan_check(plan, code);
    if (code == OK && lockout.kind != LOCKOUT_NONE) {
        restore_row_note(plan->row, "%s %s", lockout.why,
                         context->is_dry_run
                             ? "Use --without-policies to leave policies out."
                             : "Remove the policy with redoubt resource-policy remove.");
    }
}

static void import(struct plan *plan) {
    Redoubt__SecretImport command = REDOUBT__SECRET_IMPORT__INIT;
    struct making making;

    if (plan->context->lockouts != NULL) {
        note_lockout(plan);
    }
    if (plan->then != plan->past->secret) {
        restore_row_note(plan->row,
                         "Restrictions in the secret's resource policy now name its new ARN.");
    }
    if (plan->names_other_arn) {
        restore_row_note(plan->row, "The resource policy grants access under another ARN, so that "
                                    "grant has no effect in this region.");
    }
    if (!choose_key(plan) || plan->context->is_dry_run) {
        return;
    }
    plan_resolve_key(plan);
    if (plan->code != OK) {
        return;
    }
    if (!making_init(plan, &making)) {
        making_fini(&making);
        plan_check(plan, ERR_NO_MEMORY);
        return;
    }
    add_versions(plan, &making);
    add_dates(plan, &making.secret);
    add_rotation(plan, &making);
    add_targets(plan, &making.targets);
    making.secret.kms_key_id = (char *)(uintptr_t)plan->kms_key_id;
    making.secret.suffix = plan->ref.suffix;
    making.secret.group = NULL;
    PLAN_COMMAND(plan, command);
    command.secret = &making.secret;
    command.values = making.value_ptrs;
    command.n_values = making.n_values;
    command.targets = making.targets.ptrs;
    command.n_targets = making.targets.n;
    command.has_from_revision = plan->now != NULL;
    command.from_revision = plan->now != NULL ? plan->now->revision : 0;
    command.quotas = &plan->quotas;
    plan_add(plan, COMMAND_SECRET_IMPORT, &command.base);
    making_fini(&making);
}

/* --- secrets that have only a name and a value --- */

static bool has_value(struct plan *plan) {
    const Redoubt__Version *present = version_labelled(plan->now, STAGE_CURRENT);

    return present != NULL && plan->then->n_versions == 1 &&
           holds(plan, present, plan->then->versions[0]);
}

static void put_value(struct plan *plan) {
    char *labels[] = {(char[]){STAGE_CURRENT}};
    Redoubt__SecretPut put = REDOUBT__SECRET_PUT__INIT;
    uint8_t digest[DIGEST_SIZE];
    Redoubt__NewValue value;

    if (plan->past->n_values != 1 || !keep_key(plan)) {
        return;
    }
    value = plan_seal(plan, plan->past->values[0]->version_id, plan->past->values[0], digest);
    PLAN_COMMAND(plan, put);
    put.value = &value;
    put.stages = labels;
    put.n_stages = 1;
    put.quotas = &plan->quotas;
    plan_add(plan, COMMAND_SECRET_PUT, &put.base);
    redoubt__sealed__free_unpacked(value.sealed, NULL);
}

/* --- the secret --- */

/* Plans the import if this region already has a secret with the same name. A large secret is sent
 * in several requests, so an earlier request of this import may have created that secret. */
static void import_present(struct plan *plan) {
    const bool is_plain = plan->past->is_plain;

    if (plan->now->replica_of == NULL && !plan->now->has_deletion_ms &&
        (is_plain ? has_value(plan) : matches_source(plan))) {
        plan->row->outcome = RESTORE_UNCHANGED;
        return;
    }
    plan->row->outcome = RESTORE_CHANGED;
    if (is_plain && !plan->context->takes_namesake && plan->now->replica_of == NULL &&
        !plan->now->has_deletion_ms) {
        plan_refuse(plan,
                    "The secret exists with another value. Use --replace to add the new value.");
    } else if (may_replace(plan)) {
        if (is_plain) {
            put_value(plan);
        } else {
            import(plan);
        }
    }
}

static void choose_suffix(struct plan *plan, char suffix[LIMIT_ARN_SUFFIX + 1]) {
    uint8_t random[32];

    if (plan->ref.suffix != NULL && plan->ref.suffix[0] != '\0') {
        (void)snprintf(suffix, LIMIT_ARN_SUFFIX + 1, "%s", plan->ref.suffix);
    } else {
        world_random(plan->context->world, random, sizeof(random));
        secret_suffix(random, suffix);
    }
    plan->ref.suffix = suffix;
}

/* Adapts the resource policy to the secret's ARN in this region, which may differ from its ARN in
 * the source. If the policy changes, plan->then is pointed at `copy`, a shallow copy of the secret
 * that owns only the new policy. */
static void retarget_policy(struct plan *plan, Redoubt__Secret *copy) {
    const Redoubt__Secret *then = plan->then;
    char from[ARN_MAX];
    char to[ARN_MAX];
    struct retargeting retargeting = {.from = from, .to = to};
    json_t *policy = json_guard_load(then->policy, strlen(then->policy), 0, NULL);

    (void)snprintf(from, sizeof(from), "%s-%s", then->name,
                   then->suffix != NULL ? then->suffix : "");
    secret_arn(to, sizeof(to), plan->context->region, plan->past->account, then->name,
               plan->ref.suffix);
    policy_retarget(policy, &retargeting);
    plan->names_other_arn = retargeting.has_skipped;
    if (retargeting.has_changed) {
        *copy = *then;
        copy->policy = json_guard_dump(policy, JSON_COMPACT);
        plan->then = copy;
    }
    if (policy == NULL || retargeting.has_failed || plan->then->policy == NULL) {
        plan_check(plan, ERR_NO_MEMORY);
    }
    json_decref(policy);
}

enum errc import_plan(const struct restore_context *context, const Redoubt__PastSecret *past,
                      struct restore_commands *commands, struct restore_row *row, struct err *err) {
    struct plan plan = {
        .context = context, .past = past, .commands = commands, .row = row, .err = err};
    Redoubt__Secret retargeted = REDOUBT__SECRET__INIT;
    char suffix[LIMIT_ARN_SUFFIX + 1];

    plan_begin(&plan);
    choose_suffix(&plan, suffix);
    row->outcome = RESTORE_RECREATED;
    restore_row_fill(row, past->account, suffix, plan.then, plan.now);
    const bool is_accepted = plan.code == OK && is_sound(&plan) && plan_may_change(&plan);
    if (is_accepted && plan.then->policy != NULL) {
        retarget_policy(&plan, &retargeted);
    }
    if (is_accepted && plan.code == OK) {
        if (plan.now != NULL) {
            import_present(&plan);
        } else if (past->is_rest && !context->is_dry_run) {
            plan_refuse(&plan, "The secret was deleted while it was being imported.");
        } else {
            import(&plan);
        }
    }
    wipe_free(retargeted.policy);
    return plan_end(&plan);
}
