#include "api/access/copy_access.h"

#include "api/access/key_access.h"
#include "api/access/kms_key.h"
#include "api/access/writer.h"
#include "state/commands/shipped_values.h"
#include "storage/former_keys.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

/* Finds the KMS key that would encrypt the secret's next value, and sets there->account to the
 * key's owner. *ret is NULL if the key is missing or not enabled. */
static enum errc find_key(struct op_context *there, const char *account,
                          const Redoubt__Secret *secret, Redoubt__Key **ret) {
    char owner[LIMIT_ACCOUNT + 1];
    char *name = NULL;
    enum errc code = vault_resolve_key_of(there->view, account, secret, &name, there->err);

    *ret = NULL;
    if (code != OK) {
        return errc_http_status(code) >= 500 ? code : OK;
    }
    if (!arena_at_end(there->arena, free, name)) {
        return op_no_memory(there);
    }
    name = (char *)(uintptr_t)vault_key_of(account, name, owner);
    there->account = arena_strdup(there->arena, owner);
    code = there->account != NULL ? kms_read_key(there, name, ret) : op_no_memory(there);
    if (*ret != NULL && (*ret)->state != REDOUBT__KEY_STATE__KEY_ENABLED) {
        *ret = NULL;
    }
    return code;
}

enum errc copy_access_ask(struct op_context *context, const char *action, const char *account,
                          const Redoubt__Secret *secret) {
    const struct vault_place place = {.region = context->region,
                                      .account = account,
                                      .name = secret->name,
                                      .suffix = secret->suffix};
    struct op_context there = *context;
    Redoubt__Key *key = NULL;
    enum errc code = find_key(&there, account, secret, &key);

    if (code != OK) {
        return code;
    }
    if (key == NULL) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "KMS key %s does not exist, is disabled or is to be deleted.",
                       secret->kms_key_id != NULL ? secret->kms_key_id : VAULT_DEFAULT_ALIAS);
    }
    return key_access_ask(&there, action, &place, key, true);
}

/* A version that the copy has already needs no permission, so that a former key can be retired. */
static enum errc ask_former_keys(struct op_context *context, const Redoubt__Secret *primary,
                                 const Redoubt__Secret *copy) {
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};
    enum errc code = view_secret_keys(context->view, context->account, primary, &keys);

    code = code == OK ? OK : err_default(context->err, code);
    for (size_t i = 0; code == OK && i < primary->n_versions; i++) {
        const Redoubt__Version *version = primary->versions[i];

        if (version_former_key(&keys, version) != NULL && shipped_stored(copy, version) == NULL) {
            code = key_access_to_version(context, primary, version);
        }
    }
    return code;
}

enum errc copy_access_ask_both(struct op_context *context, const Redoubt__Secret *primary,
                               const char *copy_account, const Redoubt__Secret *copy) {
    enum errc code = copy_access_ask(context, "kms:Decrypt", context->account, primary);

    code = code == OK ? ask_former_keys(context, primary, copy) : code;
    return code == OK ? copy_access_ask(context, "kms:Encrypt", copy_account, copy) : code;
}

static void *place_of_leave(const struct op_command *command) {
    ProtobufCMessage *message = (ProtobufCMessage *)(uintptr_t)command->message;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(message->descriptor, "copy_leave");

    return field != NULL ? (char *)message + field->offset : NULL;
}

static enum errc ask_both(struct op_context *context, const Redoubt__Secret *secret) {
    const Redoubt__AccountLink *link = secret->account_link;
    Redoubt__Secret *copy = NULL;
    enum errc code = view_secret(context->view, link->account, link->name, &copy);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (copy == NULL) {
        return OK; /* a missing copy is handled when the change is replicated */
    }
    if (!op_keep(context->arena, copy)) {
        return op_no_memory(context);
    }
    return copy_access_ask_both(context, secret, link->account, copy);
}

/* Returns true if a member of the secret's failover group has a copy without a role. */
static bool needs_writer(const Redoubt__Secret *secret) {
    for (size_t i = 0; secret->group != NULL && i < secret->group->n_copies; i++) {
        if (secret->group->copies[i]->role_arn == NULL) {
            return true;
        }
    }
    return false;
}

enum errc copy_access_note(struct op_context *context, struct op_command *command) {
    const Redoubt__Secret *secret = context->secret;
    const Redoubt__AccountLink *link = secret != NULL ? secret->account_link : NULL;
    /* If link->role_arn is set, replication uses that role's permissions. */
    const bool checks_link = link != NULL && !link->detached && link->role_arn == NULL;
    const bool notes_writer = secret != NULL && needs_writer(secret);
    void *place =
        (checks_link || notes_writer) && command->message != NULL ? place_of_leave(command) : NULL;
    Redoubt__CopyLeave *leave;
    enum errc code = OK;

    if (place == NULL) {
        return OK;
    }
    leave = arena_alloc(context->arena, sizeof(*leave));
    if (leave == NULL) {
        return op_no_memory(context);
    }
    redoubt__copy_leave__init(leave);
    leave->writer = notes_writer ? writer_of(context) : NULL;
    if (notes_writer && leave->writer == NULL) {
        return op_no_memory(context);
    }
    if (checks_link) {
        leave->has_generation = true;
        leave->generation = link->generation;
        code = ask_both(context, secret);
    }
    if (code == ERR_ACCESS_DENIED) {
        leave->refusal = arena_printf(context->arena, COPY_FAILED "%.*s", COPY_REASON_MAX,
                                      context->err->message);
        *context->err = (struct err){.code = OK};
        code = leave->refusal != NULL ? OK : op_no_memory(context);
    }
    memcpy(place, &leave, sizeof(leave));
    return code;
}
