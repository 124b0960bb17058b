#include "api/restore/restore_plan.h"

#include "base/bytes.h"
#include "crypto/digest.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/rotation.h"
#include "storage/vault.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A version that had no label needs one to arrive, or it would become the current one. */
#define STAGE_ARRIVING "redoubt-restoring"

enum { OTHER_ID = 16, NOW_ROOM = 16 };

/* A version of then, and its place now. */
struct past_version {
    const Redoubt__Version *version;
    const Redoubt__WireValue *value; /* NULL: it is not in this part */
    char id[LIMIT_TOKEN + 1];        /* now; "": it does not come */
    bool is_there;
};

struct plan {
    const struct restore_context *context;
    const Redoubt__PastSecret *past;
    const Redoubt__Secret *then;
    Redoubt__Secret *now; /* owned; NULL: there is none */
    struct past_version *versions;
    struct past_version *current; /* among them; NULL: none had AWSCURRENT */
    struct stages stages;         /* as the commands leave them */
    const char *kms_key_id;       /* as the secret is to name it; NULL: the default one */
    char *key;                    /* owned: that seals; NULL: not looked for yet */
    Redoubt__SecretRef ref;
    Redoubt__Quotas quotas;
    struct restore_commands *commands;
    size_t steps;
    struct restore_row *row;
    enum errc code;
    struct err *err;
};

void restore_commands_fini(struct restore_commands *commands) {
    for (size_t i = 0; i < commands->n; i++) {
        proposal_free(commands->items[i]);
    }
    free(commands->items);
    *commands = (struct restore_commands){.items = NULL};
}

static void plan_fail(struct plan *plan, enum errc code) {
    if (plan->code == OK) {
        plan->code = err_default(plan->err, code);
    }
}

static void refuse_secret(struct plan *plan, enum restore_outcome outcome, const char *why) {
    plan->row->outcome = outcome;
    restore_row_note(plan->row, "%s", why);
}

bool restore_command_add(struct restore_commands *commands, enum command_type type,
                         const ProtobufCMessage *command) {
    if (commands->n == commands->room) {
        const size_t room = commands->room > 0 ? 2 * commands->room : NOW_ROOM;
        struct proposal **items = reallocarray(commands->items, room, sizeof(struct proposal *));
        if (items == NULL) {
            return false;
        }
        commands->items = items;
        commands->room = room;
    }
    commands->items[commands->n] = proposal_new(type, command);
    if (commands->items[commands->n] == NULL) {
        return false;
    }
    commands->n++;
    return true;
}

/* The command happens, or would in a dry run. */
static void step(struct plan *plan, enum command_type type, const ProtobufCMessage *command) {
    plan->steps++;
    if (plan->code == OK && !plan->context->is_dry_run &&
        !restore_command_add(plan->commands, type, command)) {
        plan_fail(plan, ERR_NO_MEMORY);
    }
}

/* A command's members that all have. */
#define ABOUT(plan, command)                                                                       \
    ((command).ref = &(plan)->ref, (command).has_now_ms = true,                                    \
     (command).now_ms = (plan)->context->now_ms)

/* --- versions --- */

static struct vault_place place_of(const struct plan *plan, const char *version_id) {
    return (struct vault_place){.region = plan->context->region,
                                .account = plan->ref.account,
                                .name = plan->ref.name,
                                .suffix = plan->ref.suffix,
                                .version_id = version_id};
}

/* The plaintext stays where it is. */
static struct secret plaintext_of(const Redoubt__WireValue *value) {
    return (struct secret){.data = value->plaintext.data, .len = value->plaintext.len};
}

/* The digest says it of a value that is here. Where the region's root key is another one than
 * then, that of the record does not. */
static bool holds(struct plan *plan, const Redoubt__Version *present,
                  const struct past_version *past) {
    const struct vault_place place = place_of(plan, present->id);
    uint8_t bytes[DIGEST_SIZE];
    ProtobufCBinaryData digest = past->version->digest;
    struct secret plain;
    enum errc code;

    if (past->value != NULL) {
        plain = plaintext_of(past->value);
        code = vault_digest(plan->context->keyring, &place, past->version->kind, &plain, bytes);
        if (code != OK) {
            plan_fail(plan, code);
        }
        digest = (ProtobufCBinaryData){.data = bytes, .len = sizeof(bytes)};
    }
    return plan->code == OK && present->kind == past->version->kind &&
           version_has_digest(present, &digest);
}

/* The same in every run, so that it is found again. */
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
        return; /* a rotation had begun, and it has no value yet */
    }
    (void)snprintf(past->id, sizeof(past->id), "%s", version->id);
    if (present != NULL && present->has_kind) {
        past->is_there = holds(plan, present, past);
        if (!past->is_there) {
            write_other_id(version, past->id);
            past->is_there = version_find(plan->now, past->id) != NULL;
        }
    }
    if (!past->is_there && past->value == NULL) {
        past->id[0] = '\0';
    }
}

static const Redoubt__WireValue *value_of(const Redoubt__PastSecret *past, const char *id) {
    for (size_t i = 0; i < past->n_values; i++) {
        if (strcmp(past->values[i]->version_id, id) == 0) {
            return past->values[i];
        }
    }
    return NULL;
}

static void place_versions(struct plan *plan) {
    plan->versions = calloc(plan->then->n_versions + 1, sizeof(*plan->versions));
    if (plan->versions == NULL) {
        plan_fail(plan, ERR_NO_MEMORY);
        return;
    }
    for (size_t i = 0; i < plan->then->n_versions; i++) {
        struct past_version *past = &plan->versions[i];
        past->version = plan->then->versions[i];
        past->value = value_of(plan->past, past->version->id);
        place_version(plan, past);
        if (version_carries(past->version, STAGE_CURRENT)) {
            plan->current = past;
        }
    }
}

/* The default key may have to be made. */
static void find_key(struct plan *plan) {
    enum errc code;

    if (plan->key != NULL || plan->code != OK) {
        return;
    }
    code = vault_resolve_any_key(plan->context->view, plan->ref.account, plan->kms_key_id,
                                 &plan->key, plan->err);
    if (code != OK) {
        plan->code = code;
    }
}

/* `digest` is the caller's memory. The value is owned: its `sealed`. */
static Redoubt__NewValue seal(struct plan *plan, const struct past_version *past,
                              uint8_t digest[DIGEST_SIZE]) {
    const struct vault_place place = place_of(plan, past->id);
    const struct secret plain = plaintext_of(past->value);
    Redoubt__NewValue value = REDOUBT__NEW_VALUE__INIT;

    value.version_id = (char *)(uintptr_t)past->id;
    value.has_kind = true;
    value.kind = past->version->kind;
    if (plan->context->is_dry_run) {
        return value;
    }
    find_key(plan);
    if (plan->code == OK) {
        plan->code = vault_seal(plan->context->keyring, plan->context->view, &place, plan->key,
                                value.kind, &plain, &value.sealed, digest, plan->err);
    }
    value.has_digest = true;
    value.digest = (ProtobufCBinaryData){.data = digest, .len = DIGEST_SIZE};
    return value;
}

/* --- labels --- */

/* AWSPENDING of a rotation that was under way: it would keep every other one from beginning. */
static bool comes_back(const struct plan *plan, const char *label) {
    return strcmp(label, STAGE_PENDING) != 0 || rotation_run(plan->then) == NULL;
}

static void stages_failed(struct plan *plan, enum errc code, struct err *err) {
    if (code != OK && plan->code == OK) {
        plan->code = err_set(plan->err, code, "%s", err->message);
    }
}

static void put_version(struct plan *plan, struct past_version *past) {
    char *labels[LIMIT_STAGES_MOST + 1];
    uint8_t digest[DIGEST_SIZE];
    Redoubt__SecretPut put = REDOUBT__SECRET_PUT__INIT;
    Redoubt__NewValue value = seal(plan, past, digest);
    struct err err;

    put.stages = labels;
    for (size_t i = 0; i < past->version->n_stages && i < LIMIT_STAGES_MOST; i++) {
        if (comes_back(plan, past->version->stages[i])) {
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
    ABOUT(plan, put);
    put.value = &value;
    put.quotas = &plan->quotas;
    step(plan, COMMAND_SECRET_PUT, &put.base);
    redoubt__sealed__free_unpacked(value.sealed, NULL);
}

/* `to` NULL: the label goes. */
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
    ABOUT(plan, update);
    update.quotas = &plan->quotas;
    step(plan, COMMAND_STAGE_UPDATE, &update.base);
}

/* AWSCURRENT first: nobody reads an older value on the way. A rotation that is under way now began
 * with a value that is not the current one any more. */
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
            if (comes_back(plan, past->version->stages[k])) {
                move_label(plan, past->version->stages[k], past->id);
            }
        }
    }
    move_label(plan, STAGE_ARRIVING, NULL);
}

/* --- links --- */

static bool is_linked(struct plan *plan, const char *region) {
    Redoubt__Link *link = NULL;
    enum errc code = plan->now == NULL ? OK
                                       : view_link(plan->context->view, plan->ref.account,
                                                   plan->ref.name, region, &link);
    /* Whoever forces means those that have failed. */
    const bool is_linked = link != NULL && !(plan->context->forces_links && link->has_failure);

    redoubt__link__free_unpacked(link, NULL);
    if (code != OK) {
        plan_fail(plan, code);
    }
    return is_linked;
}

/* Regions that the secret was replicated to, and is not now. */
struct targets {
    Redoubt__ReplicaTarget items[LIMIT_REPLICAS];
    Redoubt__ReplicaTarget *ptrs[LIMIT_REPLICAS];
    size_t n;
};

static void find_targets(struct plan *plan, struct targets *ret) {
    ret->n = 0;
    for (size_t i = 0; i < plan->past->n_links && ret->n < LIMIT_REPLICAS; i++) {
        const Redoubt__Link *link = plan->past->links[i];
        if (!is_linked(plan, link->region)) {
            Redoubt__ReplicaTarget *target = &ret->items[ret->n];
            redoubt__replica_target__init(target);
            target->region = link->region;
            target->kms_key_id = link->kms_key_id;
            ret->ptrs[ret->n++] = target;
        }
    }
}

static void restore_links(struct plan *plan) {
    Redoubt__LinksAdd add = REDOUBT__LINKS_ADD__INIT;
    struct targets targets;

    find_targets(plan, &targets);
    if (targets.n > 0) {
        ABOUT(plan, add);
        add.targets = targets.ptrs;
        add.n_targets = targets.n;
        add.has_force_overwrite = true;
        add.force_overwrite = plan->context->forces_links;
        step(plan, COMMAND_LINKS_ADD, &add.base);
    }
}

/* --- what is beside the versions --- */

static void restore_policy(struct plan *plan) {
    Redoubt__PolicySet set = REDOUBT__POLICY_SET__INIT;

    if (!texts_are_equal(plan->now != NULL ? plan->now->policy : NULL, plan->then->policy)) {
        ABOUT(plan, set);
        set.policy = plan->then->policy;
        step(plan, COMMAND_POLICY_SET, &set.base);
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
        ABOUT(plan, remove);
        remove.keys = keys;
        step(plan, COMMAND_TAGS_REMOVE, &remove.base);
    }
    if (set.n_tags > 0) {
        ABOUT(plan, set);
        set.tags = tags;
        set.quotas = &plan->quotas;
        step(plan, COMMAND_TAGS_SET, &set.base);
    }
}

/* An absent text of the update means that it stays. */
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
    if (!texts_are_equal(plan->now->kms_key_id, plan->kms_key_id)) {
        update.kms_key_id = text_or_none((char *)(uintptr_t)plan->kms_key_id);
    }
    if (update.description != NULL || update.type != NULL || update.kms_key_id != NULL) {
        ABOUT(plan, update);
        update.quotas = &plan->quotas;
        step(plan, COMMAND_SECRET_UPDATE, &update.base);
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

/* The schedule counts from now on. With the id of the current version nothing begins. */
static void set_rotation(struct plan *plan, const Redoubt__Rotation *then) {
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__Rotation rules = REDOUBT__ROTATION__INIT;

    rules.schedule_expression = then->schedule_expression;
    rules.duration = then->duration;
    if (then->schedule_expression == NULL) {
        rules.has_automatically_after_days = then->has_automatically_after_days;
        rules.automatically_after_days = then->automatically_after_days;
    }
    ABOUT(plan, set);
    set.token = (char *)(uintptr_t)stages_find(&plan->stages, STAGE_CURRENT);
    set.has_immediately = set.immediately = true;
    set.function_arn = then->function_arn;
    set.external_role_arn = then->external_role_arn;
    set.external_metadata = then->external_metadata;
    set.n_external_metadata = then->n_external_metadata;
    set.rules = &rules;
    set.quotas = &plan->quotas;
    step(plan, COMMAND_ROTATION_SET, &set.base);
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
        ABOUT(plan, cancel);
        step(plan, COMMAND_ROTATION_CANCEL, &cancel.base);
    }
}

/* --- the whole --- */

static bool brings_values(const struct plan *plan) {
    for (size_t i = 0; i < plan->then->n_versions; i++) {
        if (plan->versions[i].id[0] != '\0' && !plan->versions[i].is_there) {
            return true;
        }
    }
    return false;
}

/* The key of then, if values can still be sealed under it. A secret that has it and gets no value
 * keeps it: whoever cancels the key's deletion has the secret as it was. */
static void choose_key(struct plan *plan) {
    const struct vault_place place = place_of(plan, "RequestToValidateKeyAccess");
    const char *wanted = kms_key_or_default(plan->then->kms_key_id);
    enum errc code;

    if (wanted == NULL) {
        return;
    }
    if (plan->now != NULL && texts_are_equal(plan->now->kms_key_id, wanted) &&
        !brings_values(plan)) {
        plan->kms_key_id = wanted;
        return;
    }
    code = vault_resolve_any_key(plan->context->view, plan->ref.account, wanted, &plan->key,
                                 plan->err);
    if (code == OK) {
        code = vault_check_key(plan->context->keyring, plan->context->view, &place, plan->key,
                               plan->err);
    }
    if (code == OK) {
        plan->kms_key_id = wanted;
        return;
    }
    free(plan->key);
    plan->key = NULL;
    if (code != ERR_INVALID_PARAMETER && code != ERR_ENCRYPTION_FAILURE &&
        code != ERR_DECRYPTION_FAILURE) {
        plan->code = code;
        return;
    }
    if (plan->now == NULL || plan->now->kms_key_id != NULL || brings_values(plan)) {
        restore_row_note(plan->row,
                         "KMS key %.300s cannot be used: the secret gets the default key.", wanted);
    }
}

static void create(struct plan *plan) {
    Redoubt__SecretCreate create = REDOUBT__SECRET_CREATE__INIT;
    uint8_t digest[DIGEST_SIZE];
    Redoubt__NewValue value = REDOUBT__NEW_VALUE__INIT;
    struct targets targets;

    ABOUT(plan, create);
    create.token = plan->ref.suffix; /* any text, where there is no value */
    create.description = plan->then->description;
    create.kms_key_id = (char *)(uintptr_t)plan->kms_key_id;
    create.type = plan->then->type;
    create.has_created_ms = plan->then->has_created_ms;
    create.created_ms = plan->then->created_ms;
    create.tags = plan->then->tags;
    create.n_tags = plan->then->n_tags;
    if (plan->current != NULL) {
        value = seal(plan, plan->current, digest);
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
    step(plan, COMMAND_SECRET_CREATE, &create.base);
    redoubt__sealed__free_unpacked(value.sealed, NULL);
}

static void restore_present(struct plan *plan) {
    Redoubt__SecretRestore restore = REDOUBT__SECRET_RESTORE__INIT;

    labels_load(plan->now, &plan->stages);
    if (plan->now->has_deletion_ms) {
        ABOUT(plan, restore);
        step(plan, COMMAND_SECRET_RESTORE, &restore.base);
        restore_row_note(plan->row, "It was to be deleted.");
    }
    restore_description(plan);
    restore_tags(plan);
}

/* False: the row says why it does not come back. */
static bool is_restorable(struct plan *plan) {
    const Redoubt__Secret *now = plan->now;
    char text[RESTORE_NOTE];

    if (plan->then->replica_of != NULL) {
        (void)snprintf(text, sizeof(text), "It was a replica: restore it in its region, %s.",
                       plan->then->replica_of->region);
        refuse_secret(plan, RESTORE_LEFT, text);
    } else if (now != NULL && now->replica_of != NULL) {
        (void)snprintf(text, sizeof(text), "Its name is that of a replica from %s now.",
                       now->replica_of->region);
        refuse_secret(plan, RESTORE_REFUSED, text);
    } else if (now != NULL && strcmp(now->suffix, plan->then->suffix) != 0 &&
               !plan->context->takes_namesake) {
        (void)snprintf(text, sizeof(text),
                       "Another secret has its name now, %.100s-%s. To add the versions to that "
                       "one: --into-namesakes",
                       now->name, now->suffix);
        refuse_secret(plan, RESTORE_REFUSED, text);
    } else {
        return true;
    }
    return false;
}

/* What was in force cannot come: nothing older takes its place unasked. */
static bool lacks_current(const struct plan *plan) {
    return plan->current != NULL && plan->current->version->has_kind &&
           plan->current->id[0] == '\0' && !plan->past->is_rest && plan->past->unreadable > 0;
}

static void restore_all(struct plan *plan) {
    if (plan->now == NULL && plan->past->is_rest) {
        refuse_secret(plan, plan->context->is_dry_run ? RESTORE_RECREATED : RESTORE_REFUSED, "");
        return;
    }
    place_versions(plan);
    if (plan->code != OK) {
        return;
    }
    if (lacks_current(plan)) {
        refuse_secret(plan, RESTORE_REFUSED,
                      "The KMS key of its current value was disabled or scheduled for deletion "
                      "then. Name an earlier time with --at.");
        return;
    }
    if (plan->current != NULL && plan->current->id[0] == '\0') {
        plan->current = NULL;
    }
    choose_key(plan);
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
        restore_row_note(plan->row,
                         "Older versions are missing: their KMS key could not be used then.");
    }
    plan->row->outcome = plan->now == NULL  ? RESTORE_RECREATED
                         : plan->steps == 0 ? RESTORE_UNCHANGED
                                            : RESTORE_CHANGED;
}

static void plan_init(struct plan *plan) {
    const struct restore_context *context = plan->context;
    Redoubt__Quotas *quotas = &plan->quotas;

    command_quotas(context->quotas, quotas);
    /* What was there then was within the quotas. Old versions go by and by, as always. */
    quotas->versions_kept = (uint32_t)quotas_most.versions_kept;
    quotas->labels = (uint32_t)quotas_most.labels;
    quotas->tags = (uint32_t)quotas_most.tags;
    redoubt__secret_ref__init(&plan->ref);
    plan->ref.account = plan->past->account;
    plan->ref.name = plan->then->name;
    plan->ref.suffix = plan->now != NULL ? plan->now->suffix : plan->then->suffix;
    restore_row_fill(plan->row, plan->ref.account, plan->ref.suffix, plan->then, plan->now);
    plan->row->is_deleted = plan->now == NULL || plan->now->has_deletion_ms ||
                            strcmp(plan->now->suffix, plan->then->suffix) != 0;
}

enum errc restore_plan(const struct restore_context *context, const Redoubt__PastSecret *past,
                       struct restore_commands *commands, struct restore_row *row,
                       struct err *err) {
    struct plan plan = {.context = context,
                        .past = past,
                        .then = past->secret,
                        .commands = commands,
                        .row = row,
                        .err = err};

    *row = (struct restore_row){.outcome = RESTORE_UNCHANGED};
    plan.code = view_secret(context->view, past->account, past->secret->name, &plan.now);
    if (plan.code != OK) {
        return err_default(err, plan.code);
    }
    plan_init(&plan);
    if (is_restorable(&plan)) {
        restore_all(&plan);
    }
    free(plan.versions);
    free(plan.key);
    redoubt__secret__free_unpacked(plan.now, NULL);
    return plan.code;
}
