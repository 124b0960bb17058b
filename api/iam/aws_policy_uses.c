#include "api/iam/aws_policy_uses.h"

#include "api/iam/iam_resources.h"
#include "model/aws_policies.h"

static const enum directory_kind kinds[] = {DIRECTORY_GROUP, DIRECTORY_USER, DIRECTORY_ROLE};

struct aws_policy_uses {
    uint32_t *attachments; /* both arrays follow the order of aws_policies */
    uint32_t *boundaries;
    size_t kind;       /* the index in `kinds` at which the scan continues */
    const char *after; /* the last name of that kind that has been counted, or NULL */
    const struct iam_request *in;
    struct iam_reply *out;
    aws_policy_uses_fn *then;
};

static void count_arn(uint32_t *counts, const char *arn) {
    const struct aws_policy *policy = arn != NULL ? aws_policy_find(arn) : NULL;

    if (policy != NULL) {
        counts[policy - aws_policies]++;
    }
}

static bool count_entry(struct op_context *context, void *arg,
                        const Redoubt__DirectoryEntry *entry) {
    const Redoubt__Permissions *permissions = iam_resource_of(entry).permissions;
    struct aws_policy_uses *uses = arg;

    if (permissions != NULL) {
        for (size_t i = 0; i < permissions->n_attached; i++) {
            count_arn(uses->attachments, permissions->attached[i]);
        }
        count_arn(uses->boundaries, permissions->boundary);
    }
    return false;
}

static enum errc count_more(struct op_context *context, void *arg) {
    struct aws_policy_uses *uses = arg;

    for (; uses->kind < ARRAY_LEN(kinds); uses->kind++) {
        const struct iam_walk walk = {.kind = kinds[uses->kind],
                                      .after = uses->after,
                                      .max = SIZE_MAX,
                                      .show = count_entry,
                                      .arg = uses};
        const enum errc code = iam_walk(context, &walk, &uses->after);

        if (code != OK) {
            return code;
        }
        if (uses->after != NULL && context->is_last_turn) {
            return err_set(context->err, ERR_UNAVAILABLE,
                           "The uses of AWS managed policies were not counted in time. Try again.");
        }
        if (uses->after != NULL) {
            context->next_turn = (struct op_turn){.run = count_more, .arg = uses};
            return OK;
        }
    }
    return uses->then(context, uses->in, uses, uses->out);
}

enum errc aws_policy_uses_count(struct op_context *context, const struct iam_request *in,
                                struct iam_reply *out, aws_policy_uses_fn *then) {
    struct aws_policy_uses *uses = arena_alloc(context->arena, sizeof(*uses));
    uint32_t *counts = arena_alloc(context->arena, 2 * aws_policies_len * sizeof(*counts));

    if (uses == NULL || counts == NULL) {
        return op_no_memory(context);
    }
    *uses = (struct aws_policy_uses){.attachments = counts,
                                     .boundaries = counts + aws_policies_len,
                                     .in = in,
                                     .out = out,
                                     .then = then};
    return count_more(context, uses);
}

void aws_policy_uses_fill(const struct aws_policy_uses *uses, const char *arn,
                          Redoubt__ManagedPolicy *policy) {
    const ptrdiff_t index = aws_policy_find(arn) - aws_policies;

    policy->attachments = uses->attachments[index];
    policy->boundaries = uses->boundaries[index];
}
