#include "api/restore/import_plan.h"

#include "crypto/digest.h"
#include "model/json_guard.h"
#include "model/policy.h"
#include "model/policy_retarget.h"
#include "model/secret_id.h"
#include "replication/inbound_check.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/vault.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct plan {
    const struct restore_context *context;
    const Redoubt__PastSecret *past;
    const Redoubt__Secret *then;
    Redoubt__Secret retargeted; /* `then`, if its policy had to be changed; owns only that policy */
    bool names_other_arn;       /* a statement of the policy selects the secret in another region */
    Redoubt__Secret *now;       /* owned; NULL: there is none */
    char suffix[LIMIT_ARN_SUFFIX + 1];
    char *key;                       /* owned: that seals; NULL: not looked for yet */
    const char *kms_key_id;          /* as the secret is to name it; NULL: the default one */
    uint8_t (*digests)[DIGEST_SIZE]; /* owned: of the values that come */
    struct restore_commands *commands;
    struct restore_row *row;
    enum errc code;
    struct err *err;
};

static void plan_fail(struct plan *plan, enum errc code) {
    if (plan->code == OK) {
        plan->code = err_default(plan->err, code);
    }
}

/* --- what is here --- */

static struct vault_place place_of(const struct plan *plan, const char *version_id) {
    return (struct vault_place){.region = plan->context->region,
                                .account = plan->past->account,
                                .name = plan->then->name,
                                .suffix = plan->suffix,
                                .version_id = version_id};
}

/* The plaintext stays where it is. */
static struct secret plaintext_of(const Redoubt__WireValue *value) {
    return (struct secret){.data = value->plaintext.data, .len = value->plaintext.len};
}

static const Redoubt__WireValue *value_of(const struct plan *plan, const char *id,
                                          const uint8_t **ret_digest) {
    for (size_t i = 0; i < plan->past->n_values; i++) {
        if (strcmp(plan->past->values[i]->version_id, id) == 0) {
            *ret_digest = plan->digests[i];
            return plan->past->values[i];
        }
    }
    return NULL;
}

/* By the place that each value would have here. */
static void digest_values(struct plan *plan) {
    const size_t n = plan->past->n_values;

    plan->digests = calloc(n + 1, sizeof(*plan->digests));
    if (plan->digests == NULL) {
        plan_fail(plan, ERR_NO_MEMORY);
    }
    for (size_t i = 0; plan->code == OK && i < n; i++) {
        const Redoubt__WireValue *value = plan->past->values[i];
        const struct vault_place place = place_of(plan, value->version_id);
        const struct secret plain = plaintext_of(value);
        const enum errc code =
            vault_digest(plan->context->keyring, &place, value->kind, &plain, plan->digests[i]);
        if (code != OK) {
            plan_fail(plan, code);
        }
    }
}

/* A version without its value is known by its id. */
static bool holds(const struct plan *plan, const Redoubt__Version *present,
                  const Redoubt__Version *version) {
    const uint8_t *bytes = NULL;
    const Redoubt__WireValue *value = value_of(plan, version->id, &bytes);
    const ProtobufCBinaryData digest = {.data = (uint8_t *)(uintptr_t)bytes, .len = DIGEST_SIZE};

    return present->has_kind && present->kind == version->kind &&
           (value == NULL || version_has_digest(present, &digest));
}

static bool labels_are_equal(const Redoubt__Version *a, const Redoubt__Version *b) {
    bool is_equal = a->n_stages == b->n_stages;

    for (size_t i = 0; is_equal && i < a->n_stages; i++) {
        is_equal = version_carries(b, a->stages[i]);
    }
    return is_equal;
}

/* A version that is only here, because the other place has forgotten it, makes no difference: an
 * import would leave it as it is. */
static bool versions_are_equal(const struct plan *plan) {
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

static bool tags_are_equal(const Redoubt__Secret *a, const Redoubt__Secret *b) {
    bool is_equal = a->n_tags == b->n_tags;

    for (size_t i = 0; is_equal && i < a->n_tags; i++) {
        is_equal = false;
        for (size_t k = 0; !is_equal && k < b->n_tags; k++) {
            is_equal = strcmp(a->tags[i]->key, b->tags[k]->key) == 0 &&
                       texts_are_equal(a->tags[i]->value, b->tags[k]->value);
        }
    }
    return is_equal;
}

/* Nobody has changed it here since, and what comes is not older. */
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

/* Of a list, which does not say what versions without labels there are. */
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

/* Where only a list was read, the date stands for values and policy. Some services have dates of
 * whole seconds, or do not change them with labels and tags. */
static bool is_as_there(const struct plan *plan) {
    const Redoubt__Secret *now = plan->now, *then = plan->then;

    if (!texts_are_equal(now->description, then->description) || !tags_are_equal(now, then)) {
        return false;
    }
    return plan->past->is_bare
               ? is_as_imported(plan) && then->changed_ms == now->imported_ms &&
                     all_labels_are_equal(now, then)
               : texts_are_equal(now->policy, then->policy) && versions_are_equal(plan);
}

/* --- what cannot come --- */

static void refuse_secret(struct plan *plan, const char *fmt, ...) PRINTF_LIKE(2, 3);
static void refuse_secret(struct plan *plan, const char *fmt, ...) {
    char text[RESTORE_NOTE];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    plan->row->outcome = RESTORE_REFUSED;
    restore_row_note(plan->row, "%s", text);
}

/* What the service would not take in a call. */
static bool is_sound(struct plan *plan) {
    const char *policy = plan->then->policy;
    struct policy *compiled = NULL;
    enum policy_fault fault = POLICY_SOUND;

    if (!inbound_place_is_valid(plan->past->account, plan->then->name)) {
        refuse_secret(plan, "A secret cannot have this name: letters, digits and /_+=.@- alone.");
        return false;
    }
    for (size_t i = 0; i < plan->past->n_values; i++) {
        const size_t len = plan->past->values[i]->plaintext.len;
        if (len == 0 || len > (size_t)plan->context->quotas->value_bytes) {
            refuse_secret(plan, "One of its values has %zu bytes, and %" PRId64 " are allowed.",
                          len, plan->context->quotas->value_bytes);
            return false;
        }
    }
    if (policy != NULL) {
        fault = policy_parse(POLICY_OF_SECRET, policy, strlen(policy), &compiled);
        policy_free(compiled);
    }
    if (fault != POLICY_SOUND) {
        refuse_secret(plan, "Its resource policy cannot be used here: %s",
                      policy_fault_sentence(fault));
    }
    return fault == POLICY_SOUND;
}

/* What is here may be replaced. */
static bool is_free(struct plan *plan) {
    const Redoubt__Secret *now = plan->now;
    const char *suffix = plan->then->suffix;
    const bool is_other = suffix != NULL && suffix[0] != '\0' && strcmp(now->suffix, suffix) != 0;

    if (now->replica_of != NULL) {
        refuse_secret(plan, "Its name is that of a replica from %s here.", now->replica_of->region);
    } else if (now->has_deletion_ms) {
        refuse_secret(plan, "A secret of this name is scheduled for deletion here: restore it, or "
                            "delete it without recovery.");
    } else if (plan->context->takes_namesake ||
               (!is_other && (plan->past->is_bare || is_as_imported(plan)))) {
        return true;
    } else if (is_other) {
        refuse_secret(plan,
                      "Another secret has its name here, %.100s-%s. To bring the versions "
                      "into that one: --replace",
                      now->name, now->suffix);
    } else {
        refuse_secret(plan, "It is not the same here. To make it what it is there: --replace");
    }
    return false;
}

/* --- the record --- */

/* The key that it has there, if there is one of that name here. The default one may have to be
 * made. */
static void choose_key(struct plan *plan) {
    const char *wanted = kms_key_or_default(plan->then->kms_key_id);
    enum errc code = ERR_INVALID_PARAMETER;

    if (wanted != NULL) {
        code = vault_resolve_any_key(plan->context->view, plan->past->account, wanted, &plan->key,
                                     plan->err);
    }
    if (code == OK) {
        plan->kms_key_id = wanted;
        return;
    }
    if (wanted != NULL && code != ERR_INVALID_PARAMETER) {
        plan->code = code;
        return;
    }
    if (wanted != NULL) {
        restore_row_note(
            plan->row,
            "KMS key %.200s is not here: the secret gets the default key. Make a key, and "
            "name it with update-secret --kms-key-id.",
            wanted);
    }
    if (!plan->context->is_dry_run) {
        plan->code = vault_resolve_any_key(plan->context->view, plan->past->account, NULL,
                                           &plan->key, plan->err);
    }
}

/* Of one secret, while its command is made. */
struct making {
    Redoubt__Secret secret;         /* a shallow copy */
    Redoubt__Version *versions;     /* owned, shallow copies */
    Redoubt__Version **ptrs;        /* owned */
    Redoubt__NewValue *values;      /* owned, with their `sealed` */
    Redoubt__NewValue **value_ptrs; /* owned */
    size_t n_values;
    Redoubt__Rotation rotation;
    Redoubt__ReplicaTarget targets[LIMIT_REPLICAS];
    Redoubt__ReplicaTarget *target_ptrs[LIMIT_REPLICAS];
    size_t n_targets;
};

static void making_fini(struct making *making) {
    for (size_t i = 0; i < making->n_values; i++) {
        redoubt__sealed__free_unpacked(making->values[i].sealed, NULL);
    }
    free(making->versions);
    free(making->ptrs);
    free(making->values);
    free(making->value_ptrs);
}

static bool making_init(const struct plan *plan, struct making *making) {
    const size_t n = plan->then->n_versions + (plan->now != NULL ? plan->now->n_versions : 0) + 1;

    *making = (struct making){.secret = *plan->then,
                              .versions = calloc(n, sizeof(*making->versions)),
                              .ptrs = calloc(n, sizeof(*making->ptrs)),
                              .values = calloc(n, sizeof(*making->values)),
                              .value_ptrs = calloc(n, sizeof(*making->value_ptrs))};
    return making->versions != NULL && making->ptrs != NULL && making->values != NULL &&
           making->value_ptrs != NULL;
}

static void add_version(const struct plan *plan, struct making *making,
                        const Redoubt__Version *version) {
    const size_t n = making->secret.n_versions++;
    Redoubt__Version *added = &making->versions[n];

    *added = *version;
    making->ptrs[n] = added;
    added->has_revision = true;
    added->revision = 1; /* the command gives it its own */
    if (!added->has_created_ms) {
        added->has_created_ms = true;
        added->created_ms = plan->context->now_ms;
    }
}

static void seal(struct plan *plan, struct making *making, size_t at) {
    const Redoubt__WireValue *value = plan->past->values[at];
    const struct vault_place place = place_of(plan, value->version_id);
    const struct secret plain = plaintext_of(value);
    Redoubt__NewValue *out = &making->values[making->n_values];

    redoubt__new_value__init(out);
    plan->code = vault_seal(plan->context->keyring, plan->context->view, &place, plan->key,
                            value->kind, &plain, &out->sealed, plan->digests[at], plan->err);
    if (plan->code != OK) {
        return;
    }
    out->version_id = value->version_id;
    out->has_kind = true;
    out->kind = value->kind;
    out->has_digest = true;
    out->digest = (ProtobufCBinaryData){.data = plan->digests[at], .len = DIGEST_SIZE};
    making->value_ptrs[making->n_values++] = out;
}

/* Versions that are only here stay, without the labels that versions of there have now. */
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
        if (version != NULL && (present == NULL || !holds(plan, present, version))) {
            seal(plan, making, i);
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

/* Two regions that rotate one database user would lock each other out. */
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
        restore_row_note(
            plan->row,
            "It rotates there, and not here: rotate-secret turns that on when nothing there "
            "does it any more.");
    }
    making->rotation.has_enabled = true;
    making->rotation.enabled = false;
    making->secret.rotation = &making->rotation;
}

/* Regions that it is replicated to there, and that are peers here. */
static void add_targets(struct plan *plan, struct making *making) {
    for (size_t i = 0; i < plan->past->n_links && making->n_targets < LIMIT_REPLICAS; i++) {
        const char *region = plan->past->links[i]->region;
        Redoubt__ReplicaTarget *target = &making->targets[making->n_targets];
        Redoubt__Link *link = NULL;
        if (strcmp(region, plan->context->region) == 0) {
            continue;
        }
        if (!peer_regions_know(plan->context->regions, region)) {
            restore_row_note(plan->row,
                             "It is replicated to %s there, which is no region of this deployment.",
                             region);
            continue;
        }
        if (view_link(plan->context->view, plan->past->account, plan->then->name, region, &link) !=
            OK) {
            plan_fail(plan, ERR_IO);
        }
        if (link == NULL) {
            redoubt__replica_target__init(target);
            target->region = (char *)(uintptr_t)region;
            making->target_ptrs[making->n_targets++] = target;
        }
        redoubt__link__free_unpacked(link, NULL);
    }
}

static void note_lockout(struct plan *plan) {
    const struct restore_context *context = plan->context;
    Redoubt__Secret secret = *plan->then;
    struct lockout lockout;

    secret.suffix = plan->suffix;
    secret.replica_of = NULL;
    const enum errc code =
        lockout_check(context->lockouts, context->view, plan->past->account, &secret, &lockout);
    if (code != OK) {
        plan_fail(plan, code);
    } else if (lockout.kind != LOCKOUT_NONE) {
        restore_row_note(plan->row, "%s %s", lockout.why,
                         context->is_dry_run ? "To leave policies out: --without-policies."
                                             : "To remove it: redoubt resource-policy remove.");
    }
}

static void note_retargeting(struct plan *plan) {
    if (plan->retargeted.policy != NULL) {
        restore_row_note(plan->row, "Restrictions in its resource policy now name its new ARN.");
    }
    if (plan->names_other_arn) {
        restore_row_note(
            plan->row,
            "Its resource policy grants access under another ARN, which does not apply here.");
    }
}

static void push(struct plan *plan, enum command_type type, const ProtobufCMessage *command) {
    if (plan->code == OK && !restore_command_add(plan->commands, type, command)) {
        plan_fail(plan, ERR_NO_MEMORY);
    }
}

static void import(struct plan *plan) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__SecretImport command = REDOUBT__SECRET_IMPORT__INIT;
    Redoubt__Quotas quotas;
    struct making making;

    if (plan->context->lockouts != NULL) {
        note_lockout(plan);
    }
    note_retargeting(plan);
    choose_key(plan);
    if (plan->context->is_dry_run || plan->code != OK) {
        return;
    }
    if (!making_init(plan, &making)) {
        making_fini(&making);
        plan_fail(plan, ERR_NO_MEMORY);
        return;
    }
    add_versions(plan, &making);
    add_dates(plan, &making.secret);
    add_rotation(plan, &making);
    add_targets(plan, &making);
    making.secret.kms_key_id = (char *)(uintptr_t)plan->kms_key_id;
    making.secret.suffix = plan->suffix;
    command_quotas(plan->context->quotas, &quotas);
    ref.account = plan->past->account;
    ref.name = plan->then->name;
    ref.suffix = plan->suffix;
    command.ref = &ref;
    command.secret = &making.secret;
    command.values = making.value_ptrs;
    command.n_values = making.n_values;
    command.targets = making.target_ptrs;
    command.n_targets = making.n_targets;
    command.has_from_revision = plan->now != NULL;
    command.from_revision = plan->now != NULL ? plan->now->revision : 0;
    command.has_now_ms = true;
    command.now_ms = plan->context->now_ms;
    command.quotas = &quotas;
    push(plan, COMMAND_SECRET_IMPORT, &command.base);
    making_fini(&making);
}

/* --- a name and a value --- */

/* Its value is the current one here. */
static bool has_value(const struct plan *plan) {
    const Redoubt__Version *present = version_labelled(plan->now, STAGE_CURRENT);

    return present != NULL && plan->then->n_versions == 1 &&
           holds(plan, present, plan->then->versions[0]);
}

static void put_value(struct plan *plan) {
    char *labels[] = {(char[]){STAGE_CURRENT}};
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__SecretPut put = REDOUBT__SECRET_PUT__INIT;
    Redoubt__Quotas quotas;
    struct making making;

    if (plan->context->is_dry_run || plan->past->n_values != 1) {
        return;
    }
    plan->code = vault_resolve_any_key(plan->context->view, plan->past->account,
                                       plan->now->kms_key_id, &plan->key, plan->err);
    if (plan->code != OK) {
        return;
    }
    if (making_init(plan, &making)) {
        seal(plan, &making, 0);
    } else {
        plan_fail(plan, ERR_NO_MEMORY);
    }
    command_quotas(plan->context->quotas, &quotas);
    ref.account = plan->past->account;
    ref.name = plan->then->name;
    ref.suffix = plan->suffix;
    put.ref = &ref;
    put.value = plan->code == OK ? &making.values[0] : NULL;
    put.stages = labels;
    put.n_stages = 1;
    put.has_now_ms = true;
    put.now_ms = plan->context->now_ms;
    put.quotas = &quotas;
    push(plan, COMMAND_SECRET_PUT, &put.base);
    making_fini(&making);
}

/* --- the whole --- */

/* The rest of a secret whose first values are here. */
static void import_present(struct plan *plan) {
    const bool is_plain = plan->past->is_plain;

    if (plan->now->replica_of == NULL && !plan->now->has_deletion_ms &&
        (is_plain ? has_value(plan) : is_as_there(plan))) {
        plan->row->outcome = RESTORE_UNCHANGED;
        return;
    }
    plan->row->outcome = RESTORE_CHANGED;
    if (is_plain && !plan->context->takes_namesake && plan->now->replica_of == NULL &&
        !plan->now->has_deletion_ms) {
        refuse_secret(plan, "It has another value here. To add the new one: --replace");
    } else if (is_free(plan)) {
        if (is_plain) {
            put_value(plan);
        } else {
            import(plan);
        }
    }
}

static void choose_suffix(struct plan *plan) {
    const char *suffix = plan->now != NULL ? plan->now->suffix : plan->then->suffix;
    uint8_t random[32];

    if (suffix != NULL && suffix[0] != '\0') {
        (void)snprintf(plan->suffix, sizeof(plan->suffix), "%s", suffix);
    } else {
        world_random(plan->context->world, random, sizeof(random));
        secret_suffix(random, plan->suffix);
    }
}

/* The secret's ARN changes if this region, the account or the suffix is not that of the source. */
static void retarget_policy(struct plan *plan) {
    const Redoubt__Secret *then = plan->then;
    char from[ARN_MAX];
    char to[ARN_MAX];
    struct retargeting retargeting = {.from = from, .to = to};
    json_t *policy = json_guard_load(then->policy, strlen(then->policy), 0, NULL);

    (void)snprintf(from, sizeof(from), "%s-%s", then->name,
                   then->suffix != NULL ? then->suffix : "");
    secret_arn(to, sizeof(to), plan->context->region, plan->past->account, then->name,
               plan->suffix);
    policy_retarget(policy, &retargeting);
    plan->names_other_arn = retargeting.has_skipped;
    if (retargeting.has_changed) {
        plan->retargeted = *then;
        plan->retargeted.policy = json_guard_dump(policy, JSON_COMPACT);
        plan->then = &plan->retargeted;
    }
    if (policy == NULL || retargeting.has_failed || plan->then->policy == NULL) {
        plan_fail(plan, ERR_NO_MEMORY);
    }
    json_decref(policy);
}

enum errc import_plan(const struct restore_context *context, const Redoubt__PastSecret *past,
                      struct restore_commands *commands, struct restore_row *row, struct err *err) {
    struct plan plan = {.context = context,
                        .past = past,
                        .then = past->secret,
                        .commands = commands,
                        .row = row,
                        .err = err};

    *row = (struct restore_row){.outcome = RESTORE_RECREATED};
    plan.code = view_secret(context->view, past->account, past->secret->name, &plan.now);
    if (plan.code != OK) {
        return err_default(err, plan.code);
    }
    choose_suffix(&plan);
    restore_row_fill(row, past->account, plan.suffix, plan.then, plan.now);
    digest_values(&plan);
    const bool may_come = plan.code == OK && is_sound(&plan);
    if (may_come && plan.then->policy != NULL) {
        retarget_policy(&plan);
    }
    if (may_come && plan.code == OK) {
        if (plan.now != NULL) {
            import_present(&plan);
        } else if (past->is_rest && !context->is_dry_run) {
            refuse_secret(&plan, "It was deleted while it came.");
        } else {
            import(&plan);
        }
    }
    wipe_free(plan.retargeted.policy);
    free(plan.digests);
    free(plan.key);
    redoubt__secret__free_unpacked(plan.now, NULL);
    return plan.code;
}
