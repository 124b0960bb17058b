/* TagResource: adds tags to a secret or replaces their values. The state machine checks the limit
 * on the total number of tags. */
#include "api/secretsmanager/op_support.h"

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(LIST, tags, "Tags", F_REQ, 0, SHAPE_NO_MAX, &op_tag_shape)

OP_IN(IN)
OP_WRITES(in)

const struct op op_secretsmanager_tag_resource = {
    WRITES(secretsmanager, "TagResource", in),
    .summary = "Add tags to a secret, or change their values",
    .resource = RESOURCE_SECRET,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_REQUEST, ERR_INVALID_PARAMETER,
                   ERR_INTERNAL_SERVICE),
};

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Secret *secret = NULL;
    Redoubt__TagsSet *set;
    Redoubt__Tag **tags;
    size_t n;
    enum errc rc = op_tags_in(context, &in->tags, &tags, &n);

    if (rc == OK) {
        rc = op_find_secret(context, in->secret_id, &secret);
    }
    if (rc != OK) {
        return rc;
    }
    set = op_command_about(context, COMMAND_TAGS_SET, secret->name, secret->suffix, ret);
    if (set == NULL) {
        return op_no_memory(context);
    }
    set->tags = tags;
    set->n_tags = n;
    return OK;
}
