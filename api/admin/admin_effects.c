#include "api/admin/admin_effects.h"

#include "api/access/authorize.h"
#include "api/admin/admin_operation.h"
#include "api/admin/admin_secret.h"
#include "model/partition.h"
#include "model/secret_id.h"
#include "replication/failover_report.h"

#include <stdlib.h>
#include <string.h>

enum { KEYS_MAX = 2 };

/* Fills in the condition keys that the equivalent request to Secrets Manager would have. */
static size_t request_keys(const char *action, const struct admin_in *in,
                           struct policy_key ret[KEYS_MAX]) {
    static const char *const yes = "true";
    static const char *const window_days = "30";

    if (strcmp(action, "secretsmanager:ReplicateSecretToRegions") == 0 && in->region != NULL) {
        ret[0] = (struct policy_key){
            .name = "secretsmanager:AddReplicaRegions", .values = &in->region, .n = 1};
        ret[1] = (struct policy_key){
            .name = "secretsmanager:ForceOverwriteReplicaSecret", .values = &yes, .n = 1};
        return 2;
    }
    if (strcmp(action, "secretsmanager:RotateSecret") == 0) {
        ret[0] =
            (struct policy_key){.name = "secretsmanager:RotateImmediately", .values = &yes, .n = 1};
        return 1;
    }
    if (strcmp(action, "secretsmanager:DeleteSecret") == 0) {
        ret[0] = (struct policy_key){
            .name = "secretsmanager:RecoveryWindowInDays", .values = &window_days, .n = 1};
        return 1;
    }
    return 0;
}

/* Policies see the secret's own ARN, however the request has spelled it. The suffix "??????" stands
 * in if the secret does not exist, as it does for CreateSecret. */
static enum errc check_secret(struct op_context *context, const char *action,
                              const struct admin_in *in, const char *account, const char *name) {
    struct policy_key keys[KEYS_MAX];
    struct access_question question = {
        .action = action, .more = keys, .n_more = request_keys(action, in, keys)};
    Redoubt__Secret *secret = NULL;
    const char *arn = NULL;
    enum errc code = strlen(name) <= LIMIT_NAME && account_is_valid(account)
                         ? view_secret_labelled(context->view, account, name, &secret)
                         : OK;

    if (code != OK) {
        return err_default(context->err, code);
    }
    arn = arena_printf(context->arena, "arn:%s:secretsmanager:%s:%s:secret:%s-%s",
                       partition_of_region(context->region), context->region, account, name,
                       secret != NULL ? secret->suffix : "??????");
    question.target = (struct op_target){.arn = arn, .account = account, .use = POLICY_OF_SECRET};
    if (secret != NULL) {
        question.target.policy = secret->policy;
        question.target.tags = secret->tags;
        question.target.n_tags = secret->n_tags;
        question.target.secret = secret;
    }
    code = arn != NULL ? authorize_unless_denied(context, &question) : op_no_memory(context);
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

static enum errc check_one(struct op_context *context, const struct service *service,
                           const char *action, struct admin_in *in) {
    struct secret_id id;

    if (in->secret == NULL || secret_id_parse(in->secret, &id, NULL) != OK) {
        return OK; /* the operation refuses it */
    }
    if (id.is_arn) {
        return check_secret(context, action, in, id.account, id.name);
    }
    /* The leader could have another default, so the request names the account that was checked. */
    if (in->account == NULL || in->account[0] == '\0') {
        in->account = admin_default_account(service);
    }
    return check_secret(context, action, in, in->account, id.name);
}

static enum errc check_list(struct op_context *context, const char *action,
                            const struct admin_in *in) {
    struct failover_page *page = calloc(1, sizeof(*page));
    enum errc code = OK;

    if (page == NULL) {
        return op_no_memory(context);
    }
    /* The operation reads the list with the same function, and refuses a malformed one. */
    if (in->secrets != NULL && failover_refs_read(in->secrets, page) == OK) {
        for (size_t i = 0; code == OK && i < page->n; i++) {
            const struct failover_ref *ref = &page->rows[i].ref;
            code = check_secret(context, action, in, ref->account, ref->name);
        }
    }
    free(page);
    return code;
}

enum errc admin_effects_check(struct op_context *context, const struct service *service, void *in) {
    enum errc code = OK;

    for (const struct op_effect *effect = context->op->effects;
         code == OK && effect != NULL && effect->action != NULL; effect++) {
        if (effect->member != NULL) {
            code = strcmp(effect->member, "secrets") == 0
                       ? check_list(context, effect->action, in)
                       : check_one(context, service, effect->action, in);
        }
    }
    return code;
}
