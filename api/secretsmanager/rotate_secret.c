/* RotateSecret: configure a secret's rotation, and begin one unless it is to wait.
 *
 * Prepare answers what needs no state of one moment: the rules, and whether the function can be
 * called, which the pipeline asks it. The rest is decided when the command is applied. */
#include "api/access/access_target.h"
#include "api/access/authorize.h"
#include "api/secretsmanager/op_support.h"
#include "api/secretsmanager/secret_value.h"
#include "model/function_arn.h"
#include "model/schedule.h"
#include "rotation/managed.h"
#include "storage/groups/group_functions.h"
#include "storage/rotation.h"

#include <string.h>

enum { ROLE_ARN_MIN = 20 };

#define IN(X)                                                                                      \
    OP_SECRET_ID(X)                                                                                \
    X(TOKEN, token, "ClientRequestToken", F_TOKEN_IP, LIMIT_TOKEN_MIN, LIMIT_TOKEN, NULL)          \
    X(STR, function_arn, "RotationLambdaARN", F_NONE, 0, LIMIT_FUNCTION_ARN, NULL)                 \
    OP_OF(X, STRUCT, rules, "RotationRules", op_rotation_rules_shape)                              \
    OP_OF(X, LIST, metadata, "ExternalSecretRotationMetadata", op_external_metadata_shape)         \
    X(STR, role_arn, "ExternalSecretRotationRoleArn", F_NONE, ROLE_ARN_MIN, LIMIT_ROLE_ARN, NULL)  \
    OP_PLAIN(X, BOOL, immediately, "RotateImmediately")

#define OUT(X)                                                                                     \
    OP_ARN(X)                                                                                      \
    OP_NAME(X)                                                                                     \
    OP_VERSION_ID(X)

OP_IN(IN)
OP_CHANGED(OUT)
OP_WRITES(in)

const struct op op_secretsmanager_rotate_secret = {
    WRITES(secretsmanager, "RotateSecret", in),
    .iam_besides = BESIDES(
        {.action = "lambda:InvokeFunction", .member = "RotationLambdaARN", .is_resource = true},
        {.action = "iam:PassRole", .member = "ExternalSecretRotationRoleArn", .is_resource = true}),
    .summary = "Configure rotation and start a rotation",
    .resource = RESOURCE_SECRET,
    .out = &out_shape,
    .errors = ERRS(ERR_RESOURCE_NOT_FOUND, ERR_INVALID_PARAMETER, ERR_INTERNAL_SERVICE,
                   ERR_INVALID_REQUEST),
    .reply = op_changed_reply,
};

static bool is_immediate(const struct in *in) {
    return !in->immediately.present || in->immediately.value;
}

/* --- What is wrong whatever the secret --- */

static enum errc prepare_rules(struct op_context *context, const struct op_rotation_rules *in,
                               Redoubt__Rotation **ret) {
    struct schedule_rules rules;
    struct schedule schedule;
    Redoubt__Rotation *out;
    enum errc rc;

    *ret = NULL;
    if (in == NULL || (!in->days.present && in->expression == NULL && in->duration == NULL)) {
        return OK;
    }
    rules = (struct schedule_rules){.days = in->days.present ? in->days.value : 0,
                                    .expression = in->expression,
                                    .duration = in->duration};
    rc = schedule_parse(&rules, &schedule, context->err);
    if (rc != OK) {
        return rc;
    }
    out = arena_alloc(context->arena, sizeof(*out));
    if (out == NULL) {
        return op_no_memory(context);
    }
    redoubt__rotation__init(out);
    out->has_automatically_after_days = in->days.present;
    out->automatically_after_days = rules.days;
    out->schedule_expression = op_lend(in->expression);
    out->duration = op_lend(in->duration);
    *ret = out;
    return OK;
}

static enum errc check_metadata(struct op_context *context, const struct shape_list *metadata) {
    const struct op_external_metadata *items = metadata->items;

    if (metadata->n > LIMIT_EXTERNAL_ITEMS) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "You can't specify more than %d items in ExternalSecretRotationMetadata.",
                       LIMIT_EXTERNAL_ITEMS);
    }
    for (size_t i = 0; i < metadata->n; i++) {
        if (items[i].key == NULL || items[i].value == NULL) {
            return err_set(context->err, ERR_INVALID_PARAMETER,
                           "An item of ExternalSecretRotationMetadata must have a key and a "
                           "value.");
        }
        for (size_t k = 0; k < i; k++) {
            if (strcmp(items[k].key, items[i].key) == 0) {
                return err_set(context->err, ERR_INVALID_PARAMETER,
                               "You can't use the same key more than once in "
                               "ExternalSecretRotationMetadata.");
            }
        }
    }
    return OK;
}

/* --- What is wrong with this secret --- */

static enum errc cannot_invoke(struct op_context *context) {
    return err_set(context->err, ERR_ACCESS_DENIED, OP_SENTENCE_NO_FUNCTION);
}

/* The caller was authorized only for the function that the request names, if it names one. A Deny
 * on the function that this region will call refuses the request too. */
static enum errc check_denies(const struct op_context *context, const struct in *in,
                              const char *function) {
    struct op_context here = *context;
    struct in local = *in;
    char arn[FUNCTION_ARN_ROOM];
    struct access_question question = {
        .action = context->op->iam_action, .shape = &in_shape, .in = &local};
    enum errc code = access_target_find(&here, context->op, in, &question.target);

    here.signed_region = here.region;
    function = function_arn_complete(function, here.region, here.account, arn) ? arn : function;
    local.function_arn = function;
    if (code == OK && op_given(in->function_arn) != NULL) {
        code = authorize_unless_denied(&here, &question);
    }
    question.action = "lambda:InvokeFunction";
    question.target = (struct op_target){.arn = function};
    return code == OK ? authorize_unless_denied(&here, &question) : code;
}

/* The secret stores the function as the caller named it. In a failover group, this region calls
 * its own counterpart of that function. */
static enum errc probe_function(struct op_context *context, const struct in *in,
                                const Redoubt__Secret *secret, const char *function,
                                const char **ret_probe) {
    char mapped[FUNCTION_ARN_ROOM];
    enum errc code =
        group_function_map(context->view, context->account, secret->name, &function, mapped);

    code = code == OK ? check_denies(context, in, function) : err_default(context->err, code);
    if (code != OK || managed_is(function)) {
        return code;
    }
    if (context->probed == NULL || strcmp(context->probed, function) != 0) {
        *ret_probe = arena_strdup(context->arena, function);
        return op_done(context);
    }
    return context->probe_code == OK ? OK : cannot_invoke(context);
}

/* Whether the function that would be called is there; a stored one may have gone. *ret_probe: it
 * has to be asked first. That there is none at all is said when the command is applied. */
static enum errc check_function(struct op_context *context, const struct in *in,
                                const Redoubt__Secret *secret, const char **ret_probe) {
    const Redoubt__Rotation *rotation = secret->rotation;
    const char *function = op_given(in->function_arn);

    if (in->role_arn != NULL || in->metadata.n > 0) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "You can't specify ExternalSecretRotationRoleArn or "
                       "ExternalSecretRotationMetadata for a secret that isn't a managed external "
                       "secret.");
    }
    if (function == NULL && rotation != NULL) {
        function = rotation->function_arn;
    }
    if (function == NULL) {
        return OK;
    }
    if (!managed_is(function) && !function_arn_is_valid(function)) {
        return cannot_invoke(context);
    }
    return probe_function(context, in, secret, function, ret_probe);
}

/* A managed external secret is rotated by a partner of AWS, in a role instead of by a function.
 * That cannot be done here: what is said of it is kept and shown, and no rotation begins. */
static enum errc check_role(struct op_context *context, const struct in *in,
                            const Redoubt__Secret *secret) {
    const Redoubt__Rotation *rotation = secret->rotation;
    const char *role = in->role_arn;

    if (op_given(in->function_arn) != NULL) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "You can't specify a Lambda rotation function for a managed external "
                       "secret.");
    }
    if (role == NULL && rotation != NULL) {
        role = rotation->external_role_arn;
    }
    if (role != NULL && (is_immediate(in) || !role_arn_is_valid(role))) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "Secrets Manager cannot assume the specified role. Ensure that the role's "
                       "trust policy grants access to the principal "
                       "secretsmanager.amazonaws.com.");
    }
    return OK;
}

/* --- The command --- */

static Redoubt__Tag **metadata_in(struct arena *arena, const struct shape_list *metadata) {
    const struct op_external_metadata *items = metadata->items;
    Redoubt__Tag **out = arena_alloc(arena, metadata->n * sizeof(*out));

    for (size_t i = 0; out != NULL && i < metadata->n; i++) {
        out[i] = op_new_tag(arena, items[i].key, items[i].value);
    }
    return out;
}

/* What begins, if anything: a rotation, or a test of the function with a copy of the current value.
 * Where that does not open, the function finds none. */
static enum errc prepare_beginning(struct op_context *context, const struct in *in,
                                   const Redoubt__Secret *secret, Redoubt__RotationSet *set,
                                   const struct rotation_event **ret) {
    const Redoubt__Version *current = secret_value_current(secret);
    const Redoubt__RotationRun *run = rotation_run(secret);
    const bool is_repeated = (current != NULL && strcmp(current->id, in->token) == 0) ||
                             (run != NULL && strcmp(run->token, in->token) == 0);
    struct rotation_event *event = arena_alloc(context->arena, sizeof(*event));

    if (event == NULL) {
        return op_no_memory(context);
    }
    *event = (struct rotation_event){
        .news = ROTATION_NEWS_STARTED, .is_test = !is_immediate(in), .token = in->token};
    *ret = is_repeated || secret->type != NULL ? NULL : event;
    if (is_immediate(in) || secret->type != NULL || current == NULL) {
        return OK;
    }
    set->test_of = arena_strdup(context->arena, current->id);
    return secret_value_copy(context, secret, current, in->token, &set->test);
}

static enum errc prepare_command(struct op_context *context, const struct in *in,
                                 const Redoubt__Secret *secret, Redoubt__Rotation *rules,
                                 struct op_command *ret) {
    Redoubt__RotationSet *set =
        op_command_about(context, COMMAND_ROTATION_SET, secret->name, secret->suffix, ret);

    if (set == NULL) {
        return op_no_memory(context);
    }
    set->token = op_lend(in->token);
    set->function_arn = op_lend(op_given(in->function_arn));
    set->rules = rules;
    set->has_immediately = true;
    set->immediately = is_immediate(in);
    set->external_role_arn = op_lend(in->role_arn);
    set->external_metadata = metadata_in(context->arena, &in->metadata);
    set->n_external_metadata = in->metadata.n;
    return context->arena->failed ? op_no_memory(context)
                                  : prepare_beginning(context, in, secret, set, &ret->begins);
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Secret *secret = NULL;
    Redoubt__Rotation *rules = NULL;
    enum errc rc = op_check_token(context, in->token);

    if (rc == OK) {
        rc = prepare_rules(context, in->rules, &rules);
    }
    if (rc == OK) {
        rc = check_metadata(context, &in->metadata);
    }
    if (rc == OK) {
        rc = op_find_secret(context, in->secret_id, &secret);
    }
    if (rc == OK) {
        rc = op_check_writable(context, secret);
    }
    if (rc == OK && secret->type == NULL) {
        rc = rotation_check_paused(context->view, secret, context->err);
    }
    if (rc == OK) {
        rc = secret->type != NULL ? check_role(context, in, secret)
                                  : check_function(context, in, secret, &ret->probe);
    }
    return rc == OK && ret->probe == NULL ? prepare_command(context, in, secret, rules, ret) : rc;
}
