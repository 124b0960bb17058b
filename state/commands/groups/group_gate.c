#include "state/commands/groups/group_gate.h"

#include "state/commands/groups/group_adoption.h"
#include "state/commands/groups/group_key_changes.h"
#include "state/commands/groups/group_majority.h"
#include "state/commands/identities/identity_group.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <string.h>

/* These commands change only fields that each member keeps for itself. */
static bool is_local(uint16_t type) {
    return type == COMMAND_SECRET_TOUCH || type == COMMAND_COPY_PUT;
}

/* Every command that changes one secret names it in the field `ref`. A new command is therefore
 * fenced unless is_local exempts it. */
static const Redoubt__SecretRef *ref_of(const struct command_kind *kind,
                                        const ProtobufCMessage *command) {
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(command->descriptor, "ref");
    const Redoubt__SecretRef *ref = NULL;

    if (field == NULL || is_local(kind->type)) {
        return NULL;
    }
    CHECK(field->descriptor == &redoubt__secret_ref__descriptor);
    memcpy(&ref, (const uint8_t *)command + field->offset, sizeof(const Redoubt__SecretRef *));
    return ref_is_valid(ref) ? ref : NULL;
}

static void refuse_promotion(const Redoubt__Group *group, Redoubt__Result *result) {
    refuse(result, ERR_INVALID_REQUEST,
           "The secret's name belongs to failover group %s, whose secrets have one primary region. "
           "To move it, run redoubt switchover or redoubt failover.",
           group->config->name);
}

/* A promoted replica or copy is a standalone secret, which only the primary can adopt. */
static void promote(struct txn *txn, const struct apply_context *context,
                    const struct command_kind *kind, const ProtobufCMessage *command,
                    const Redoubt__Group *group, Redoubt__Result *result) {
    const uint64_t former_head = state_group_head(txn, group->id);

    kind->apply(txn, context, command, result);
    if (result->code == OK) {
        AUTO(secret_release)
        Redoubt__Secret *secret = state_secret(txn, group->config->account, result->name);
        group_adopt_secret(txn, context, group, secret);
        if (group->config->acks_majority) {
            group_ticket_for_write(txn, context, group, result->name, former_head, result);
        }
    }
}

static const char *signed_region_of(const struct apply_context *context,
                                    const Redoubt__SecretRef *ref) {
    const Redoubt__GroupConfig *config = context->group->config;
    const char *region = ref->signed_region;

    return region != NULL &&
                   (group_find_member(config, region) != NULL ||
                    (context->level >= LEVEL_OF_KEPT_NAMES && group_keeps_name(config, region)))
               ? region
               : context->region;
}

static void apply_in_group(struct txn *txn, struct apply_context *context,
                           const struct command_kind *kind, const ProtobufCMessage *command,
                           const Redoubt__Group *group, Redoubt__Result *result) {
    const Redoubt__SecretRef *ref = ref_of(kind, command);
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    enum group_role role;

    CHECK(view_secret_labelled(txn_view(txn), ref->account, ref->name, &secret) == OK);
    role = group_role(group, context->region, secret);
    if (kind->type == COMMAND_SECRET_PROMOTE && secret != NULL && !group->is_leaving) {
        if (role == GROUP_OUTSIDE && group_role(group, context->region, NULL) == GROUP_PRIMARY) {
            promote(txn, context, kind, command, group, result);
        } else {
            refuse_promotion(group, result);
        }
        return;
    }
    if (role == GROUP_FOLLOWER || role == GROUP_WAITING) {
        refuse_default(result, ERR_NOT_PRIMARY);
        return;
    }
    const bool needs_ticket = role == GROUP_PRIMARY && group->config->acks_majority;
    const uint64_t former_head = needs_ticket ? state_group_head(txn, group->id) : 0;

    /* The scan that adopts or releases the secrets may not have reached this one yet. */
    if (secret != NULL &&
        ((role == GROUP_PRIMARY) != (secret->group != NULL) || group_must_claim(group, secret))) {
        AUTO(secret_release) Redoubt__Secret *whole = state_secret(txn, ref->account, ref->name);
        (role == GROUP_PRIMARY ? group_adopt_secret : group_release_secret)(txn, context, group,
                                                                            whole);
    }
    if (role == GROUP_PRIMARY) {
        context->group = group;
        context->signed_region = signed_region_of(context, ref);
    }
    kind->apply(txn, context, command, result);
    if (needs_ticket && result->code == OK) {
        group_ticket_for_write(txn, context, group, ref->name, former_head, result);
    }
    if (role == GROUP_PRIMARY) {
        FIELD_SET(result, group_id, group->id);
        FIELD_SET(result, group_stamp, state_group_head(txn, group->id));
    }
}

static void apply_to_key(struct txn *txn, struct apply_context *context,
                         const struct command_kind *kind, const ProtobufCMessage *command,
                         struct key_item_name item, Redoubt__Result *result) {
    const Redoubt__Group *group = context->group;
    const uint64_t former_head = state_group_head(txn, group->id);

    if (group_role(group, context->region, NULL) != GROUP_PRIMARY) {
        refuse_default(result, ERR_NOT_PRIMARY);
        return;
    }
    kind->apply(txn, context, command, result);
    if (kind->type == COMMAND_GRANT_CREATE && result->code == OK) {
        /* A repeated request gets the id of the existing grant. */
        item = key_item_of_grant(((const Redoubt__GrantCreate *)command)->key_id, result->name);
    }
    if (group->config->acks_majority && result->code == OK) {
        group_ticket_for_write(txn, context, group, item.text, former_head, result);
    }
    FIELD_SET(result, group_id, group->id);
    FIELD_SET(result, group_stamp, state_group_head(txn, group->id));
}

static bool changes_directory(uint16_t type) {
    return type == COMMAND_DIRECTORY_CHANGE || type == COMMAND_DIRECTORY_DEACTIVATE ||
           type == COMMAND_DIRECTORY_MERGE;
}

void group_gate_apply(struct txn *txn, struct apply_context *context,
                      const struct command_kind *kind, const ProtobufCMessage *command,
                      Redoubt__Result *result) {
    AUTO(groups_release)
    Redoubt__Groups *groups = context->level >= LEVEL_OF_GROUPS ? state_groups(txn) : NULL;
    const Redoubt__SecretRef *ref = groups != NULL ? ref_of(kind, command) : NULL;
    const Redoubt__Group *group =
        ref != NULL ? groups_find_secret(groups, ref->account, ref->name) : NULL;
    struct key_item_name item;

    context->group =
        groups != NULL ? group_of_key_command(txn, groups, kind->type, command, &item) : NULL;
    if (context->group != NULL) {
        apply_to_key(txn, context, kind, command, item, result);
    } else if (group != NULL) {
        apply_in_group(txn, context, kind, command, group, result);
    } else if (context->level >= LEVEL_OF_IDENTITY_GROUP && changes_directory(kind->type)) {
        identities_gate_apply(txn, context, kind, command, result);
    } else {
        kind->apply(txn, context, command, result);
    }
}

bool group_refuses_name(struct txn *txn, const char *account, const char *name,
                        Redoubt__Result *result) {
    AUTO(groups_release) Redoubt__Groups *groups = state_groups(txn);
    const Redoubt__Group *group = groups_find_secret(groups, account, name);

    if (group != NULL) {
        refuse(result, ERR_INVALID_REQUEST,
               "The name %s belongs to failover group %s. Use redoubt failover-group conflicts to "
               "make a kept secret current.",
               name, group->config->name);
    }
    return group != NULL;
}
