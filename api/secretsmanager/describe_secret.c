/* DescribeSecret: everything about a secret but its values.
 *
 * Works on a secret that is scheduled for deletion, too. */
#include "api/secretsmanager/cross_account.h"
#include "api/secretsmanager/op_group.h"

OP_IN(OP_SECRET_ID)
OP_READS(in, op_summary)

const struct op op_secretsmanager_describe_secret = {
    READS(secretsmanager, "DescribeSecret", in, op_summary),
    .summary = "The metadata of a secret, without its values",
    .resource = RESOURCE_SECRET,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INTERNAL_SERVICE, ERR_INVALID_PARAMETER),
};

/* A replica names its primary (op_summary); a primary with replicas names itself and them. */
static enum errc describe_replication(struct op_context *context, const Redoubt__Secret *secret,
                                      struct op_summary *out) {
    struct view_links links;
    enum errc rc;

    if (secret->replica_of != NULL) {
        return OK;
    }
    rc = view_links(context->view, context->account, secret->name, &links);
    if (rc != OK) {
        return err_default(context->err, rc);
    }
    if (links.n > 0) {
        out->primary_region = context->region;
        out->replication = op_links_out(context, secret, &links);
    }
    view_links_free(&links);
    return OK;
}

static enum errc run(struct op_context *context, const struct in *in, struct op_summary *out) {
    const Redoubt__Secret *secret = NULL;
    enum errc rc = op_find_secret(context, in->secret_id, &secret);

    if (rc != OK) {
        return rc;
    }
    rc = op_group_describe(context, secret, out);
    if (rc == OK && out->primary_region == NULL) {
        rc = describe_replication(context, secret, out);
    }
    if (rc != OK) {
        return rc;
    }
    rc = copy_describe(context, secret, out);
    return rc == OK ? op_summary(context, secret, out) : rc;
}
