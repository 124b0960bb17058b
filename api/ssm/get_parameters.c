/* GetParameters reads up to ten secrets through references (api/ssm/secret_reference.h).
 *
 * A name without a secret goes into InvalidParameters. Any other error, such as a refusal for one
 * of the names, fails the whole call. */
#include "api/access/authorize.h"
#include "api/ssm/secret_reference.h"

_Static_assert((int)PARAMETERS_MAX <= (int)LIMIT_BATCH_GET, "a request notes only so many reads");

static const struct str_rule name_rule = {.min = 1, .max = PARAMETER_NAME_MAX};

#define IN(X)                                                                                      \
    X(STRS, names, "Names", F_REQ, 1, PARAMETERS_MAX, &name_rule)                                  \
    OP_PLAIN(X, BOOL, decrypts, "WithDecryption")
#define OUT(X)                                                                                     \
    OP_OF(X, LIST, parameters, "Parameters", parameter_shape)                                      \
    OP_PLAIN(X, STRS, invalid, "InvalidParameters")

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

/* The pipeline authorizes the first name, and `run` the others. */
static enum errc target(struct op_context *context, const void *in, struct op_target *ret) {
    return secret_reference_target(context, ((const struct in *)in)->names.items[0], ret);
}

static const char *secret_at(const void *in, size_t index, char room[LIMIT_SECRET_ID + 1]) {
    const struct str_list *names = &((const struct in *)in)->names;

    return index < names->n ? secret_reference_name(names->items[index], room) : NULL;
}

const struct op op_ssm_get_parameters = {
    READS(ssm, "GetParameters", in, out),
    .summary = "The values of several secrets, named as /aws/reference/secretsmanager/NAME",
    .target = target,
    .secret_at = secret_at,
    .errors = ERRS_NONE,
    .each = "GetSecretValue",
};

static enum errc authorize_other_names(struct op_context *context, const struct str_list *names) {
    struct access_question question = {.action = context->op->iam_action};
    enum errc code = OK;

    for (size_t i = 1; code == OK && i < names->n; i++) {
        code = secret_reference_target(context, names->items[i], &question.target);
        code = code == OK ? authorize(context, &question) : code;
    }
    return code;
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct parameter *found = arena_alloc(context->arena, PARAMETERS_MAX * sizeof(*found));
    const char **missing = arena_alloc(context->arena, PARAMETERS_MAX * sizeof(*missing));

    if (found == NULL || missing == NULL) {
        return op_no_memory(context);
    }
    *out = (struct out){.parameters = {.present = true, .items = found},
                        .invalid = {.present = true, .items = missing}};

    enum errc code = authorize_other_names(context, &in->names);
    for (size_t i = 0; code == OK && i < in->names.n; i++) {
        const struct str_list earlier = {.items = in->names.items, .n = i};
        const char *name = in->names.items[i];

        if (str_list_has(&earlier, name)) {
            continue;
        }
        code = secret_reference_read(context, name, in->decrypts.value, &found[out->parameters.n]);
        if (code == OK) {
            out->parameters.n++;
        } else if (code == ERR_PARAMETER_NOT_FOUND) {
            missing[out->invalid.n++] = name;
            *context->err = (struct err){.code = OK};
            code = OK;
        }
    }
    return code;
}
