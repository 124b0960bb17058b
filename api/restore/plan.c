#include "api/restore/plan.h"

#include "state/commands/groups/group_valid.h"
#include "state/commands/state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_CAPACITY = 16 };

void plan_check(struct plan *plan, enum errc code) {
    if (code != OK && plan->code == OK) {
        plan->code = err_default(plan->err, code);
    }
}

void plan_begin(struct plan *plan) {
    const struct restore_context *context = plan->context;

    plan->then = plan->past->secret;
    *plan->row = (struct restore_row){.outcome = RESTORE_UNCHANGED};
    plan_check(plan, view_secret(context->view, plan->past->account, plan->then->name, &plan->now));
    plan_check(plan,
               view_group_of(context->view, plan->past->account, plan->then->name, &plan->group));
    command_quotas(context->quotas, &plan->quotas);
    redoubt__secret_ref__init(&plan->ref);
    plan->ref.account = plan->past->account;
    plan->ref.name = plan->then->name;
    plan->ref.suffix = plan->now != NULL ? plan->now->suffix : plan->then->suffix;
}

bool plan_may_change(struct plan *plan) {
    const Redoubt__Group *group = plan->group.group;

    if (plan->group.role == GROUP_FOLLOWER) {
        plan_refuse(plan,
                    "The secret belongs to failover group %s. Run this command in the group's "
                    "primary region, %s.",
                    group->config->name, group->promised->region);
    } else if (plan->group.role == GROUP_WAITING) {
        plan_refuse(plan,
                    "The secret belongs to failover group %s, whose primary region or members are "
                    "changing. Run this command again when the change has finished.",
                    group->config->name);
    } else {
        return true;
    }
    return false;
}

enum errc plan_end(struct plan *plan) {
    group_lookup_fini(&plan->group);
    free(plan->versions);
    free(plan->key);
    redoubt__secret__free_unpacked(plan->now, NULL);
    return plan->code;
}

void restore_commands_fini(struct restore_commands *commands) {
    for (size_t i = 0; i < commands->n; i++) {
        proposal_free(commands->items[i]);
    }
    free(commands->items);
    free(commands->versions);
    *commands = (struct restore_commands){.items = NULL};
}

/* `value` may be NULL. */
static void note_version(struct plan *plan, const Redoubt__NewValue *value) {
    struct restore_commands *commands = plan->commands;

    if (value == NULL) {
        return;
    }
    if (commands->n_versions == commands->versions_room) {
        const size_t room = 2 * commands->versions_room + FIRST_CAPACITY;
        struct restore_version *versions =
            reallocarray(commands->versions, room, sizeof(*versions));
        if (versions == NULL) {
            plan_check(plan, ERR_NO_MEMORY);
            return;
        }
        commands->versions = versions;
        commands->versions_room = room;
    }
    struct restore_version *version = &commands->versions[commands->n_versions++];
    version->command = commands->n;
    (void)snprintf(version->id, sizeof(version->id), "%s", value->version_id);
}

static void note_versions(struct plan *plan, enum command_type type,
                          const ProtobufCMessage *command) {
    if (type == COMMAND_SECRET_PUT) {
        note_version(plan, ((const Redoubt__SecretPut *)command)->value);
    } else if (type == COMMAND_SECRET_CREATE) {
        note_version(plan, ((const Redoubt__SecretCreate *)command)->value);
    } else if (type == COMMAND_SECRET_IMPORT) {
        const Redoubt__SecretImport *import = (const Redoubt__SecretImport *)command;

        for (size_t i = 0; i < import->n_values; i++) {
            note_version(plan, import->values[i]);
        }
    }
}

void plan_add(struct plan *plan, enum command_type type, const ProtobufCMessage *command) {
    struct restore_commands *commands = plan->commands;

    plan->steps++;
    if (plan->code != OK || plan->context->is_dry_run) {
        return;
    }
    if (commands->n == commands->room) {
        const size_t room = commands->room > 0 ? 2 * commands->room : FIRST_CAPACITY;
        struct proposal **items = reallocarray(commands->items, room, sizeof(struct proposal *));
        if (items == NULL) {
            plan_check(plan, ERR_NO_MEMORY);
            return;
        }
        commands->items = items;
        commands->room = room;
    }
    note_versions(plan, type, command);
    commands->items[commands->n] = proposal_new(type, command);
    if (commands->items[commands->n] == NULL) {
        plan_check(plan, ERR_NO_MEMORY);
    } else {
        commands->n++;
    }
}

struct vault_place plan_place(const struct plan *plan, const char *version_id) {
    return (struct vault_place){.region = plan->context->region,
                                .account = plan->ref.account,
                                .name = plan->ref.name,
                                .suffix = plan->ref.suffix,
                                .version_id = version_id};
}

const Redoubt__WireValue *plan_find_value(const struct plan *plan, const char *version_id) {
    for (size_t i = 0; i < plan->past->n_values; i++) {
        if (strcmp(plan->past->values[i]->version_id, version_id) == 0) {
            return plan->past->values[i];
        }
    }
    return NULL;
}

bool plan_holds(struct plan *plan, const Redoubt__Version *present,
                const Redoubt__WireValue *value) {
    const struct vault_place place = plan_place(plan, present->id);
    const struct secret plain = {.data = value->plaintext.data, .len = value->plaintext.len};
    uint8_t bytes[DIGEST_SIZE];
    const ProtobufCBinaryData digest = {.data = bytes, .len = sizeof(bytes)};

    plan_check(plan, vault_digest(plan->context->keyring, &place, value->kind, &plain, bytes));
    return plan->code == OK && version_has_digest(present, &digest);
}

Redoubt__Grouped *plan_regions(const struct plan *plan) {
    return plan->group.group != NULL && plan->group.group->config->fixed_home != NULL &&
                   grouped_is_valid(plan->past->regions)
               ? plan->past->regions
               : NULL;
}

const char *plan_naming_region(const struct plan *plan) {
    const Redoubt__Grouped *then = plan_regions(plan);

    if (plan->now != NULL) {
        return texts_are_equal(plan->now->kms_key_id, plan->kms_key_id)
                   ? vault_naming_region(plan->now)
                   : NULL;
    }
    return then != NULL && then->key_id != NULL &&
                   texts_are_equal(then->key->name, plan->kms_key_id)
               ? then->key->region
               : NULL;
}

void plan_resolve_key(struct plan *plan) {
    const struct view *view = plan->context->view;
    const char *region = plan_naming_region(plan), *account = plan->ref.account;

    if (plan->key == NULL && plan->code == OK) {
        plan->code = region != NULL ? vault_resolve_key_in(view, account, plan->kms_key_id, region,
                                                           &plan->key, plan->err)
                                    : vault_resolve_any_key(view, account, plan->kms_key_id,
                                                            &plan->key, plan->err);
    }
}

/* Returns false if plan->kms_key_id names no key. That is not an error of the plan. */
static bool find_key(struct plan *plan) {
    if (plan->code == OK) {
        plan_resolve_key(plan);
        plan->code = plan->code == ERR_INVALID_PARAMETER ? OK : plan->code;
    }
    return plan->key != NULL;
}

bool plan_can_use_key(struct plan *plan, const char *key) {
    const struct vault_place place = plan_place(plan, "RequestToValidateKeyAccess");
    struct err ignored;
    const enum errc code =
        vault_check_key(plan->context->keyring, plan->context->view, &place, key, &ignored);

    if (code != ERR_ENCRYPTION_FAILURE && code != ERR_DECRYPTION_FAILURE) {
        plan_check(plan, code);
    }
    return code == OK;
}

bool plan_key_is_usable(struct plan *plan) {
    return plan->kms_key_id == NULL || (find_key(plan) && plan_can_use_key(plan, plan->key));
}

bool plan_key_guards(struct plan *plan, const Redoubt__Version *present) {
    return find_key(plan) && texts_are_equal(present->key_id, plan->key) &&
           present->n_other_key_ids == 0;
}

bool plan_key_returns(const struct plan *plan) {
    return plan->context->is_dry_run && plan->past->key_returns &&
           (plan->now == NULL || texts_are_equal(plan->now->kms_key_id, plan->then->kms_key_id));
}

void plan_refuse_key(struct plan *plan, const char *key) {
    plan_refuse(plan,
                "KMS key %.120s " PLAN_NO_FALLBACK " Use `aws kms enable-key` if that key exists. "
                "Or give the secret another customer key with `aws secretsmanager update-secret "
                "--kms-key-id`, and run this command again.",
                key);
}

Redoubt__NewValue plan_seal(struct plan *plan, const char *version_id,
                            const Redoubt__WireValue *value, uint8_t digest[DIGEST_SIZE]) {
    const struct vault_place place = plan_place(plan, version_id);
    const struct secret plain = {.data = value->plaintext.data, .len = value->plaintext.len};
    Redoubt__NewValue sealed = REDOUBT__NEW_VALUE__INIT;

    sealed.version_id = (char *)(uintptr_t)version_id;
    sealed.has_kind = true;
    sealed.kind = value->kind;
    if (plan->context->is_dry_run) {
        return sealed;
    }
    plan_resolve_key(plan);
    if (plan->code == OK) {
        plan->code = vault_seal(plan->context->keyring, plan->context->view, &place, plan->key,
                                value->kind, &plain, &sealed.sealed, digest, plan->err);
    }
    sealed.has_digest = true;
    sealed.digest = (ProtobufCBinaryData){.data = digest, .len = DIGEST_SIZE};
    return sealed;
}

bool plan_group_serves(const struct plan *plan, const char *region) {
    const Redoubt__GroupReplica *replica =
        grouped_replica(plan->now != NULL ? plan->now->group : NULL, region);

    /* The primary takes a replica over from the former primary before it changes the secret. */
    return plan->group.group != NULL &&
           (group_find_member(plan->group.group->config, region) != NULL ||
            (replica != NULL && !texts_are_equal(replica->via, plan->context->region)));
}

bool plan_has_link(struct plan *plan, const char *region) {
    Redoubt__Link *link = NULL;
    bool has_link;

    plan_check(plan,
               view_link(plan->context->view, plan->ref.account, plan->ref.name, region, &link));
    has_link = link != NULL;
    redoubt__link__free_unpacked(link, NULL);
    return has_link;
}

void plan_add_target(struct plan_targets *targets, char *region, char *kms_key_id) {
    Redoubt__ReplicaTarget *target = &targets->items[targets->n];

    redoubt__replica_target__init(target);
    target->region = region;
    target->kms_key_id = kms_key_id;
    targets->ptrs[targets->n++] = target;
}
