#include "api/secretsmanager/cross_account.h"

#include "api/access/copy_access.h"
#include "api/access/kms_key.h"
#include "api/secretsmanager/op_group.h"
#include "model/partition.h"
#include "state/commands/link_message.h"
#include "storage/account_link.h"
#include "storage/groups/group_role.h"

#include <stdlib.h>
#include <string.h>

static const char *arn_in(struct op_context *context, const char *account, const char *name,
                          const char *suffix) {
    char arn[ARN_MAX + 1];

    secret_arn(arn, sizeof(arn), context->region, account, name, suffix);
    return arena_strdup(context->arena, arn);
}

static const char *primary_arn(struct op_context *context, const Redoubt__Secret *copy) {
    const Redoubt__AccountOrigin *origin = copy->account_origin;

    return arn_in(context, origin->account, origin->name, origin->suffix);
}

const char *copy_policy(struct op_context *context, const Redoubt__Secret *secret) {
    const char *arn = secret->account_origin != NULL ? primary_arn(context, secret) : NULL;

    return arn == NULL
               ? NULL
               : arena_printf(context->arena,
                              "{\"Version\":\"2012-10-17\",\"Statement\":[{"
                              "\"Sid\":\"CrossAccountReplication\",\"Effect\":\"Allow\","
                              "\"Principal\":{\"AWS\":\"arn:%s:iam::%s:root\"},"
                              "\"Action\":\"secretsmanager:AcceptCrossAccountReplication\","
                              "\"Resource\":\"*\",\"Condition\":{\"ForAnyValue:StringEquals\":{"
                              "\"aws:InvokedBy\":\"" COPY_SERVICE "\"},\"ArnEquals\":{"
                              "\"secretsmanager:CrossAccountPrimaryARN\":\"%s\"}}}]}",
                              partition_of_region(context->region), secret->account_origin->account,
                              arn);
}

enum errc copy_read_arn(struct op_context *context, const char *text, const char *what,
                        const char *region, struct secret_id *ret) {
    if (secret_id_parse(text, ret, NULL) != OK || !ret->is_arn || ret->suffix[0] == '\0' ||
        strlen(ret->name) > LIMIT_NAME || (region != NULL && strcmp(ret->region, region) != 0) ||
        !partition_fits_region(ret->partition, ret->region) ||
        strcmp(ret->account, context->caller->account) == 0) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "Invalid ARN for cross account %s secret", what);
    }
    return OK;
}

enum errc copy_find_primary(struct op_context *context, const char *text,
                            const Redoubt__Secret **ret) {
    enum errc code = op_find_secret(context, text, ret);

    if (code == OK && strcmp(context->account, context->caller->account) != 0) {
        return err_set(context->err, ERR_INVALID_REQUEST,
                       "Only the account that owns a secret can replicate it to another account.");
    }
    return code == OK ? op_check_writable(context, *ret) : code;
}

/* A copy needs a customer managed key, because another account cannot use the default key. */
static enum errc check_key(struct op_context *context, const char *kms_key_id,
                           struct op_command *ret) {
    char account[LIMIT_ACCOUNT + 1];
    struct op_context there = *context;
    Redoubt__Key *key = NULL;
    const char *name = NULL;
    enum errc code = OK;

    if (kms_key_id != NULL) {
        code = op_resolve_key(context, kms_key_id, &name, ret);
    }
    if (code == OK && name != NULL) {
        name = vault_key_of(context->account, name, account);
        there.account = account;
        code = kms_read_key(&there, name, &key);
    }
    if (code == OK && (key == NULL || !key->is_customers)) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "You must specify a customer managed KMS key for a cross-account replica "
                       "secret.");
    }
    return code;
}

enum errc copy_prepare(struct op_context *context, const struct copy_wish *wish,
                       struct op_command *ret) {
    Redoubt__SecretCreate *create = (Redoubt__SecretCreate *)(uintptr_t)ret->message;
    Redoubt__CopyCreate *copy = arena_alloc(context->arena, sizeof(*copy));
    Redoubt__AccountOrigin *origin = arena_alloc(context->arena, sizeof(*origin));
    struct secret_id id;

    /* The request has come to the primary of a failover group that covers the copy's name. */
    if (op_is_for_other_member(context)) {
        return err_set(context->err, ERR_INVALID_REQUEST,
                       "A cross-account replica exists in one region, but this name belongs to a "
                       "failover group whose "
                       "primary region is %s. Create the replica in that region, or choose a name "
                       "outside the group.",
                       context->region);
    }
    enum errc code = copy_read_arn(context, wish->primary, "primary", context->region, &id);

    if (code == OK && wish->excess != NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "You can't specify %s for a cross-account replica secret.", wish->excess);
    }
    if (code == OK) {
        code = check_key(context, wish->kms_key_id, ret);
    }
    if (code != OK || copy == NULL || origin == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    redoubt__account_origin__init(origin);
    origin->account = arena_strdup(context->arena, id.account);
    origin->name = arena_strdup(context->arena, id.name);
    origin->suffix = arena_strdup(context->arena, id.suffix);
    redoubt__copy_create__init(copy);
    copy->create = create;
    copy->primary = origin;
    copy->has_now_ms = true;
    copy->now_ms = context->now_ms;
    ret->type = COMMAND_COPY_CREATE;
    ret->message = &copy->base;
    return op_done(context);
}

static const char *message_of(struct op_context *context, enum account_status status,
                              const char *failure) {
    if (status == ACCOUNT_IN_SYNC) {
        return LINK_MESSAGE_IN_SYNC;
    }
    return failure != NULL ? arena_strdup(context->arena, failure) : NULL;
}

/* The copy of a group's secret is InSync only if this region has the group's latest state. */
static enum errc limit_status(struct op_context *context, const char *account, const char *name,
                              enum account_status *status) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    Redoubt__Secret *secret = NULL;
    uint32_t failure = 0;
    enum errc code = *status == ACCOUNT_IN_SYNC ? view_groups(context->view, &groups) : OK;
    const Redoubt__Group *group = groups_find_secret(groups, account, name);

    if (group != NULL) {
        code = view_group_log(context->view, group->id, &log);
        code = code == OK ? view_secret_labelled(context->view, account, name, &secret) : code;
    }
    if (log != NULL && secret != NULL && secret->group != NULL &&
        group_secret_status(group, log, context->region, secret, context->region, context->now_ms,
                            &failure) != LINK_IN_SYNC) {
        *status = ACCOUNT_IN_PROGRESS;
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

static enum errc describe_copy(struct op_context *context, const Redoubt__Secret *copy,
                               struct op_summary *out) {
    struct op_account_primary *primary = arena_alloc(context->arena, sizeof(*primary));
    enum account_status status;
    char *failure;
    enum errc code = account_copy_status(context->view, context->account, copy, &status, &failure);

    if (code == OK) {
        code = limit_status(context, copy->account_origin->account, copy->account_origin->name,
                            &status);
    }
    if (code != OK) {
        free(failure);
        return err_default(context->err, code);
    }
    if (primary != NULL) {
        *primary = (struct op_account_primary){.arn = primary_arn(context, copy),
                                               .status = account_status_name(status),
                                               .message = message_of(context, status, failure)};
        out->account_primary = primary;
    }
    free(failure);
    return op_done(context);
}

static struct op_account_replica describe_remote(struct op_context *context,
                                                 const Redoubt__GroupCopy *entry) {
    char arn[ARN_MAX + 1];

    secret_arn(arn, sizeof(arn), entry->region, entry->account, entry->name, entry->suffix);
    return (struct op_account_replica){
        .arn = arena_strdup(context->arena, arn),
        .role = entry->role_arn != NULL ? arena_strdup(context->arena, entry->role_arn) : NULL,
        .status = account_status_name(ACCOUNT_IN_PROGRESS),
        .message = arena_printf(
            context->arena, "Region %s has this replica. Its status is known only in that region.",
            entry->region)};
}

enum errc copy_describe(struct op_context *context, const Redoubt__Secret *secret,
                        struct op_summary *out) {
    const Redoubt__AccountLink *link = secret->account_link;
    const size_t n_entries = secret->group != NULL ? secret->group->n_copies : 0;
    size_t n = 0;

    if (secret->account_origin != NULL) {
        return describe_copy(context, secret, out);
    }
    if (link == NULL && n_entries == 0) {
        return OK;
    }
    struct op_account_replica *replicas =
        arena_alloc(context->arena, (n_entries + 1) * sizeof(*replicas));
    if (replicas == NULL) {
        return op_no_memory(context);
    }
    if (link != NULL) {
        const char *failure = NULL;
        enum account_status status = account_link_shown(secret, &failure);
        const enum errc code = limit_status(context, context->account, secret->name, &status);
        if (code != OK) {
            return err_default(context->err, code);
        }
        replicas[n++] = (struct op_account_replica){
            .arn = arn_in(context, link->account, link->name, link->suffix),
            .role = link->role_arn != NULL ? arena_strdup(context->arena, link->role_arn) : NULL,
            .status = account_status_name(status),
            .message = message_of(context, status, failure)};
    }
    for (size_t i = 0; i < n_entries; i++) {
        if (strcmp(secret->group->copies[i]->region, context->region) != 0) {
            replicas[n++] = describe_remote(context, secret->group->copies[i]);
        }
    }
    out->account_replicas = (struct shape_list){.present = n > 0, .items = replicas, .n = n};
    return op_done(context);
}
