#include "api/copies/copy_right.h"

#include "api/access/copy_access.h"
#include "api/access/writer.h"
#include "api/sts/sts_session.h"
#include "model/partition.h"
#include "model/secret_id.h"

#include <string.h>

/* AWS's name for its session of the replication role. The copy's account is appended. */
#define SESSION "SecretsManagerCrossAccountReplication-"

static enum errc become_account(struct op_context *context) {
    struct caller *caller = arena_alloc(context->arena, sizeof(*caller));

    if (caller == NULL) {
        return op_no_memory(context);
    }
    *caller = (struct caller){.kind = CALLER_ROOT,
                              .account = context->account,
                              .user_id = context->account,
                              .partition = partition_of_region(context->region)};
    caller->arn =
        arena_printf(context->arena, "arn:%s:iam::%s:root", caller->partition, context->account);
    context->caller = caller;
    return op_done(context);
}

/* The role's trust policy must let Secrets Manager assume it for this secret. */
static bool role_admits(struct op_context *context, const Redoubt__Secret *primary,
                        const Redoubt__Role *role) {
    static const char *const service = COPY_SERVICE, *const yes = "true";
    char text[ARN_MAX + 1];
    const char *const arn = text;
    const struct policy_key keys[] = {
        {.name = "aws:SourceArn", .values = &arn, .n = 1},
        {.name = "aws:SourceAccount", .values = &context->account, .n = 1},
        {.name = "aws:PrincipalIsAWSService", .values = &yes, .n = 1},
        {.name = "aws:PrincipalServiceName", .values = &service, .n = 1},
    };
    const struct sts_asker asker = {.principal = {.kind = PRINCIPAL_SERVICE, .text = COPY_SERVICE},
                                    .keys = keys,
                                    .n_keys = ARRAY_LEN(keys)};

    secret_arn(text, sizeof(text), context->region, context->account, primary->name,
               primary->suffix);
    return sts_role_admits(context, role, &asker, "sts:AssumeRole");
}

static enum errc become_role(struct op_context *context, const Redoubt__Secret *primary) {
    const char *arn = primary->account_link->role_arn;
    struct caller *caller = arena_alloc(context->arena, sizeof(*caller));
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    const Redoubt__Role *role = NULL;
    struct caller_tag *tags;
    enum errc code = sts_find_role(context, arn, &role, &session);

    if (code != OK) {
        return code;
    }
    if (role == NULL || strcmp(role->account, context->account) != 0 ||
        !role_admits(context, primary, role)) {
        return context->arena->failed ? op_no_memory(context)
                                      : err_set(context->err, ERR_ACCESS_DENIED,
                                                "Secrets Manager failed to assume role %s", arn);
    }
    tags = arena_alloc(context->arena, (role->n_tags + 1) * sizeof(*tags));
    if (caller == NULL || tags == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < role->n_tags; i++) {
        tags[i] = (struct caller_tag){role->tags[i]->key, role->tags[i]->value};
    }
    *caller = (struct caller){.kind = CALLER_ROLE,
                              .account = context->account,
                              .partition = partition_of_region(context->region),
                              .name = role->name,
                              .entry = session.entry,
                              .is_temporary = true,
                              .issued_ms = context->now_ms,
                              .issuer_id = role->id,
                              .issuer_arn = arn,
                              .tags = tags,
                              .n_tags = role->n_tags};
    caller->session_name =
        arena_printf(context->arena, SESSION "%s", primary->account_link->account);
    caller->user_id = arena_printf(context->arena, "%s:%s", role->id, caller->session_name);
    caller->arn =
        arena_printf(context->arena, "arn:%s:sts::%s:assumed-role/%s/%s", caller->partition,
                     context->account, role->name, caller->session_name);
    context->caller = caller;
    return op_done(context);
}

/* Refuses a primary under the default key: a role cannot use aws/secretsmanager directly. */
static enum errc check_own_key(struct op_context *context, const Redoubt__Secret *primary) {
    if (primary->kms_key_id != NULL) {
        return OK;
    }
    return err_set(context->err, ERR_ACCESS_DENIED,
                   "User: %s is not authorized to perform: kms:Decrypt on the key "
                   "aws/secretsmanager because no resource-based policy allows the kms:Decrypt "
                   "action",
                   context->caller->arn);
}

enum errc copy_right_ask(struct op_context *context, const Redoubt__Secret *primary,
                         const Redoubt__Secret *copy) {
    const Redoubt__AccountLink *link = primary->account_link;
    enum errc code;

    if (link->role_arn != NULL) {
        code = become_role(context, primary);
        code = code == OK ? check_own_key(context, primary) : code;
        return code == OK ? copy_access_ask_both(context, primary, link->account, copy) : code;
    }
    if (link->by_writer && primary->group != NULL && primary->group->writer != NULL) {
        code = writer_become(context, primary->group->writer);
        return code == OK ? copy_access_ask_both(context, primary, link->account, copy) : code;
    }
    if (link->by_writer) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "The secret has left its failover group, so the permissions for its last "
                       "change cannot be checked. Call AssociateCrossAccountReplica again.");
    }
    code = become_account(context);
    return code == OK && link->by_service
               ? copy_access_ask(context, "kms:Encrypt", link->account, copy)
               : code;
}
