#include "api/access/access_target.h"

#include "api/access/kms_key.h"
#include "model/partition.h"
#include "model/secret_id.h"

#include <string.h>

/* *ret NULL: there is none. */
static enum errc find(struct op_context *context, const char *account, const struct secret_id *id,
                      bool only_labelled, const Redoubt__Secret **ret) {
    Redoubt__Secret *secret = NULL;
    enum errc rc;

    *ret = NULL;
    if (strlen(id->name) > LIMIT_NAME ||
        (id->is_arn && !partition_fits_region(id->partition, id->region))) {
        return OK;
    }
    rc = (only_labelled ? view_secret_labelled : view_secret)(context->view, account, id->name,
                                                              &secret);
    if (rc != OK) {
        return err_default(context->err, rc);
    }
    if (secret == NULL) {
        return OK;
    }
    if (!op_keep(context->arena, secret)) {
        return op_no_memory(context);
    }
    if (id->suffix[0] == '\0' || strcmp(id->suffix, secret->suffix) == 0) {
        *ret = secret;
    }
    return OK;
}

/* The suffix of a secret that does not exist yet is unknown. A policy's pattern therefore matches
 * this target only if the pattern leaves the suffix open. */
static enum errc of_name(struct op_context *context, const char *name, struct op_target *ret) {
    const char *arn = arena_printf(context->arena, "arn:%s:secretsmanager:%s:%s:secret:%s-??????",
                                   partition_of_region(context->signed_region),
                                   context->signed_region, context->caller->account, name);

    *ret = (struct op_target){.arn = arn, .shown = name};
    return arn == NULL ? op_no_memory(context) : OK;
}

static enum errc of_secret(struct op_context *context, const char *secret_id, bool only_labelled,
                           struct op_target *ret) {
    const char *account = context->caller->account;
    const Redoubt__Secret *secret;
    UNZEROED struct secret_id id;
    UNZEROED char arn[ARN_MAX + 1];
    enum errc rc;

    *ret = (struct op_target){.arn = secret_id, .use = POLICY_OF_SECRET};
    if (secret_id == NULL || secret_id_parse(secret_id, &id, NULL) != OK) {
        return OK; /* what is no SecretId is for the operation to say */
    }
    if (id.is_arn) {
        account = arena_strdup(context->arena, id.account);
        if (account == NULL) {
            return op_no_memory(context);
        }
        ret->account = account;
    }
    rc = find(context, account, &id, only_labelled, &secret);
    if (rc == OK && secret == NULL && !id.is_arn) {
        /* A caller whose policy covers the name must get ResourceNotFoundException, because
         * clients rely on that error to create the secret or to use a default. */
        return of_name(context, secret_id, ret);
    }
    if (rc != OK || secret == NULL) {
        return rc;
    }
    secret_arn(arn, sizeof(arn), context->signed_region, account, secret->name, secret->suffix);
    ret->arn = arena_strdup(context->arena, arn);
    ret->shown = strcmp(account, context->caller->account) == 0 ? NULL : secret_id;
    ret->policy = secret->policy;
    ret->tags = secret->tags;
    ret->n_tags = secret->n_tags;
    ret->secret = secret;
    return ret->arn == NULL ? op_no_memory(context) : OK;
}

enum errc access_target_of_secret(struct op_context *context, const char *secret_id,
                                  struct op_target *ret) {
    return of_secret(context, secret_id, false, ret);
}

enum errc access_target_of_labelled(struct op_context *context, const char *secret_id,
                                    struct op_target *ret) {
    return of_secret(context, secret_id, true, ret);
}

struct op_target access_target_of_record(const char *arn, const char *account,
                                         const Redoubt__Secret *secret) {
    return (struct op_target){.arn = arn,
                              .account = account,
                              .use = POLICY_OF_SECRET,
                              .policy = secret->policy,
                              .tags = secret->tags,
                              .n_tags = secret->n_tags,
                              .secret = secret};
}

bool access_target_has_version(const Redoubt__Secret *secret, const char *id) {
    for (size_t i = 0; secret != NULL && id != NULL && i < secret->n_versions; i++) {
        if (strcmp(secret->versions[i]->id, id) == 0) {
            return true;
        }
    }
    return false;
}

enum errc access_target_find(struct op_context *context, const struct op *op, const void *in,
                             struct op_target *ret) {
    *ret = (struct op_target){.arn = NULL};
    if (op->target != NULL) {
        return op->target(context, in, ret);
    }
    switch (op->resource) {
    case RESOURCE_SECRET:
        return of_secret(context, shape_text(op->in, in, F_SECRET_ID),
                         op->looks_at_labelled != NULL && op->looks_at_labelled(in), ret);
    case RESOURCE_NAME:
        return of_name(context, shape_text(op->in, in, F_NAME), ret);
    case RESOURCE_KEY:
        return kms_target(context, in, ret);
    case RESOURCE_ANY:
        break;
    }
    return OK;
}
