/* BatchGetSecretValue: the current values of many secrets, named one by one or found by filters.
 *
 * Each secret is read as GetSecretValue reads it; one that cannot be read becomes an entry of
 * Errors with the code and the sentence of that operation, and the call succeeds. What is the
 * service's own fault (5xx) fails the call, which can be repeated. All first reads of a day are
 * noted by one command. */
#include "api/secretsmanager/list_page.h"
#include "api/secretsmanager/op_support.h"
#include "api/secretsmanager/secret_value.h"

static const struct str_rule secret_id_rule = {.min = 1, .max = LIMIT_SECRET_ID};

#define IN(X)                                                                                      \
    X(STRS, secret_ids, "SecretIdList", F_NONE, 1, LIMIT_BATCH_GET, &secret_id_rule)               \
    X(LIST, filters, "Filters", F_NONE, 0, LIMIT_FILTERS, &list_filter_shape)                      \
    X(INT, max_results, "MaxResults", F_NONE, 1, LIMIT_BATCH_GET, NULL)                            \
    X(STR, next_token, "NextToken", F_NONE, 1, LIMIT_NEXT_TOKEN, NULL)

#define FAILURE(X)                                                                                 \
    OP_PLAIN(X, STR, secret_id, "SecretId")                                                        \
    OP_PLAIN(X, STR, code, "ErrorCode")                                                            \
    OP_PLAIN(X, STR, message, "Message")

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, values, "SecretValues", secret_value_shape)                                     \
    OP_PLAIN(X, STR, next_token, "NextToken")                                                      \
    OP_OF(X, LIST, failures, "Errors", part_shape)

OP_IN(IN)
OP_PART(FAILURE)
OP_OUT(OUT)
OP_READS(in, out)

static const char *secret_at(const void *in, size_t index, char room[LIMIT_SECRET_ID + 1]) {
    const struct str_list *ids = &((const struct in *)in)->secret_ids;

    return index < ids->n ? ids->items[index] : NULL;
}

const struct op op_secretsmanager_batch_get_secret_value = {
    READS(secretsmanager, "BatchGetSecretValue", in, out),
    .iam_besides = BESIDES({.action = "secretsmanager:ListSecrets", .member = "Filters"}),
    .summary = "The current values of many secrets",
    .resource = RESOURCE_ANY,
    .secret_at = secret_at,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_PARAMETER, ERR_INVALID_REQUEST,
                   ERR_DECRYPTION_FAILURE, ERR_INTERNAL_SERVICE, ERR_INVALID_NEXT_TOKEN),
    .each = "GetSecretValue",
};

/* What the call has read so far. */
struct batch {
    struct op_context *context;
    struct out *out;
    const char *ids[LIMIT_BATCH_GET]; /* of the secrets to read, in order */
    size_t n_ids;
    struct secret_value values[LIMIT_BATCH_GET];
    size_t n_values;
    struct part failures[LIMIT_BATCH_GET];
    size_t n_failures;
};

static enum errc check_members(struct op_context *context, const struct in *in) {
    bool by_filters = in->filters.n > 0;

    if (in->secret_ids.present && by_filters) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "Either 'SecretIdList' or 'Filters' must be provided, but not both.");
    }
    if (in->max_results.present && !by_filters) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "'Filters' not specified. 'Filters' must also be specified when "
                       "'MaxResults' is provided.");
    }
    if (in->next_token != NULL && !by_filters) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "'Filters' not specified. 'Filters' must also be specified when "
                       "'NextToken' is provided.");
    }
    if (!in->secret_ids.present && !by_filters) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "Either 'SecretIdList' or 'Filters' must be provided, but not both.");
    }
    return OK;
}

static enum errc read_value(struct batch *batch, const char *secret_id) {
    struct op_context *context = batch->context;
    const Redoubt__Secret *secret = NULL;
    const Redoubt__Version *version = NULL;
    /* Reading a value is GetSecretValue's business, for each secret anew. */
    enum errc rc = secret_value_admit(context, secret_id, NULL, &secret);

    if (rc == OK) {
        rc = secret_value_find(context, secret, NULL, NULL, &version);
    }
    if (rc == OK) {
        rc = secret_value_read(context, secret, version, &batch->values[batch->n_values]);
    }
    if (rc == OK) {
        rc = secret_value_note_read(context, secret, version);
    }
    if (rc == OK) {
        batch->n_values++;
    }
    return rc;
}

static enum errc read_values(struct batch *batch) {
    struct op_context *context = batch->context;

    for (size_t i = 0; i < batch->n_ids; i++) {
        enum errc rc = read_value(batch, batch->ids[i]);

        if (rc != OK && errc_http_status(rc) >= 500) {
            return rc;
        }
        if (rc != OK) {
            batch->failures[batch->n_failures++] = (struct part){
                .secret_id = batch->ids[i],
                .code = errc_name(rc),
                .message = arena_strdup(context->arena, context->err->message),
            };
        }
    }
    *context->err = (struct err){.code = OK};
    return op_done(context);
}

/* The ARN: exactly the secret that was found. */
static enum errc found(void *arg, const Redoubt__Secret *secret, const char *primary_region) {
    struct batch *batch = arg;
    const char *arn = op_arn(batch->context, secret->name, secret->suffix);

    batch->ids[batch->n_ids++] = arn;
    return arn != NULL ? OK : op_no_memory(batch->context);
}

static enum errc reply(void *arg, const char *next_token) {
    struct batch *batch = arg;
    const enum errc rc = read_values(batch);

    if (rc != OK) {
        return rc;
    }
    *batch->out = (struct out){
        .values = {.present = true, .items = batch->values, .n = batch->n_values},
        .next_token = next_token,
        .failures = {.present = true, .items = batch->failures, .n = batch->n_failures},
    };
    return OK;
}

static enum errc find(struct batch *batch, const struct in *in) {
    struct op_context *context = batch->context;
    struct list_page page = {
        .operation = "BatchGetSecretValue",
        .order = LIST_BY_CREATED,
        .max = in->max_results.present ? (size_t)in->max_results.value : LIMIT_BATCH_GET,
        .show = found,
        .done = reply,
        .arg = batch,
    };
    enum errc rc = list_filters_in(context, &in->filters, &page.filters);

    if (rc != OK) {
        return rc;
    }
    return list_page_walk(context, &page, in->next_token);
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct batch *batch = arena_alloc(context->arena, sizeof(*batch));
    enum errc rc = check_members(context, in);

    if (rc != OK) {
        return rc;
    }
    if (batch == NULL) {
        return op_no_memory(context);
    }
    batch->context = context;
    batch->out = out;
    for (size_t i = 0; i < in->secret_ids.n; i++) {
        batch->ids[batch->n_ids++] = in->secret_ids.items[i];
    }
    return in->secret_ids.present ? reply(batch, NULL) : find(batch, in);
}
