/* ListResourcePolicies: lists the names of a secret's resource policies. There are at most two: the
 * default policy, and the cross-account replication policy of a copy. */
#include "api/access/page_token.h"
#include "api/secretsmanager/cross_account.h"

enum { POLICIES_MAX = 2 };

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(INT, max_results, "MaxResults", F_NONE, 1, LIMIT_LIST_PAGE, NULL)                            \
    X(STR, next_token, "NextToken", F_NONE, 1, LIMIT_NEXT_TOKEN, NULL)

#define POLICY(X) OP_POLICY_NAME_OUT(X)

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, policies, "ResourcePolicies", part_shape)                                       \
    OP_PLAIN(X, STR, next_token, "NextToken")

OP_IN(IN)
OP_PART(POLICY)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_secretsmanager_list_resource_policies = {
    READS(secretsmanager, "ListResourcePolicies", in, out),
    .summary = "The names of a secret's resource policies",
    .resource = RESOURCE_SECRET,
    .errors = ERRS(ERR_INTERNAL_SERVICE, ERR_INVALID_NEXT_TOKEN, ERR_INVALID_PARAMETER,
                   ERR_INVALID_REQUEST, ERR_RESOURCE_NOT_FOUND),
};

/* Returns the names of the secret's policies, starting at index `first`. */
static struct shape_list names_of(struct op_context *context, const Redoubt__Secret *secret,
                                  size_t first) {
    const char *const names[POLICIES_MAX] = {
        secret->policy != NULL ? OP_POLICY_DEFAULT : NULL,
        secret->account_origin != NULL ? COPY_POLICY : NULL,
    };
    struct part *items = arena_alloc(context->arena, POLICIES_MAX * sizeof(*items));
    size_t n = 0;

    for (size_t i = first; items != NULL && i < POLICIES_MAX; i++) {
        if (names[i] != NULL) {
            items[n++].policy_name = names[i];
        }
    }
    return (struct shape_list){.present = true, .items = items, .n = n};
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    const size_t max = in->max_results.present ? (size_t)in->max_results.value : LIMIT_LIST_PAGE;
    struct list_position at = {.is_set = false};
    const Redoubt__Secret *secret = NULL;
    enum errc code = op_find_secret(context, in->secret_id, &secret);

    if (code != OK) {
        return code;
    }
    if (secret->has_deletion_ms) {
        return err_set(context->err, ERR_INVALID_REQUEST, OP_SENTENCE_MARKED);
    }
    const char *query = op_arn(context, secret->name, secret->suffix);
    if (query == NULL) {
        return op_no_memory(context);
    }
    if (in->next_token != NULL) {
        code = page_token_open(context, "ListResourcePolicies", query, in->next_token, &at);
    }
    if (code != OK) {
        return code;
    }
    out->policies = names_of(context, secret, at.is_set ? (size_t)at.when : 0);
    if (out->policies.n > max) {
        out->policies.n = max;
        at = (struct list_position){.is_set = true, .when = POLICIES_MAX - 1};
        return page_token_seal(context, "ListResourcePolicies", query, &at, &out->next_token);
    }
    return op_done(context);
}
