/* CreateGrant: allows a principal some operations on a key, in addition to what policies allow. */
#include "api/kms/op_kms_grants.h"
#include "base/bytes.h"
#include "model/json_text.h"

#include <stdio.h>
#include <string.h>

#define CONSTRAINTS(X)                                                                             \
    KMS_CONSTRAINTS(X)                                                                             \
    SHAPE_REFUSED(X, source_arn, "SourceArn")

#define IN(X)                                                                                      \
    KMS_KEY_OF_GRANT(X, F_REQ)                                                                     \
    KMS_PRINCIPAL(X, grantee, "GranteePrincipal", F_REQ)                                           \
    KMS_PRINCIPAL(X, retiring, "RetiringPrincipal", F_NONE)                                        \
    X(STRS, operations, "Operations", F_REQ, 0, SHAPE_NO_MAX, &operation_rule)                     \
    OP_OF(X, STRUCT, constraints, "Constraints", part_shape)                                       \
    KMS_GRANT_TOKENS(X)                                                                            \
    X(STR, name, "Name", F_NONE, 1, LIMIT_GRANT_NAME, &kms_alias_rule)                             \
    OP_PLAIN(X, BOOL, dry_run, "DryRun")                                                           \
    SHAPE_REFUSED(X, grantee_service, "GranteeServicePrincipal")                                   \
    SHAPE_REFUSED(X, retiring_service, "RetiringServicePrincipal")

#define OUT(X)                                                                                     \
    X(STR, token, "GrantToken", F_UNTOLD, 0, SHAPE_NO_MAX, NULL)                                   \
    OP_PLAIN(X, STR, id, "GrantId")

/* Only the first OF_SYMMETRIC entries of operations[] are valid for symmetric keys. */
enum { OF_SYMMETRIC = 11 };
static const char *const operations[] = {"Decrypt",
                                         "Encrypt",
                                         "GenerateDataKey",
                                         "GenerateDataKeyWithoutPlaintext",
                                         "ReEncryptFrom",
                                         "ReEncryptTo",
                                         "CreateGrant",
                                         "RetireGrant",
                                         "DescribeKey",
                                         "GenerateDataKeyPair",
                                         "GenerateDataKeyPairWithoutPlaintext",
                                         "Sign",
                                         "Verify",
                                         "GetPublicKey",
                                         "GenerateMac",
                                         "VerifyMac",
                                         "DeriveSharedSecret",
                                         NULL};
static const struct str_rule operation_rule = {.values = operations, .max = SHAPE_NO_MAX};

OP_PART(CONSTRAINTS)
OP_IN(IN)
OP_OUT(OUT)
OP_WRITES(in)
static op_reply_fn reply;

const struct op op_kms_create_grant = {
    WRITES(kms, "CreateGrant", in),
    .summary = "Allow a principal to use a key, in addition to policies",
    .resource = RESOURCE_KEY,
    .out = &out_shape,
    .errors =
        ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_DISABLED, ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_GRANT_TOKEN,
             ERR_KMS_LIMIT_EXCEEDED, ERR_KMS_INVALID_STATE, ERR_KMS_DRY_RUN),
    .reply = reply,
};

/* Removes duplicates and uses a fixed order, so that equal requests produce equal grants. */
static enum errc set_operations(struct op_context *context, const struct in *in,
                                Redoubt__Grant *grant) {
    grant->operations = arena_alloc(context->arena, sizeof(operations));
    if (grant->operations == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; operations[i] != NULL; i++) {
        if (!str_list_has(&in->operations, operations[i])) {
            continue;
        }
        if (i >= OF_SYMMETRIC) {
            return err_set(context->err, ERR_VALIDATION,
                           "Operation %s is incompatible with key spec SYMMETRIC_DEFAULT.",
                           operations[i]);
        }
        grant->operations[grant->n_operations++] = op_lend(operations[i]);
    }
    return grant->n_operations > 0 ? OK
                                   : err_set(context->err, ERR_VALIDATION,
                                             "Operations must name at least one operation.");
}

static enum errc check_pairs(struct op_context *context, const struct text_map *pairs) {
    size_t len = 0;

    if (pairs->n > LIMIT_GRANT_PAIRS) {
        return err_set(context->err, ERR_VALIDATION,
                       "A grant constraint can't have more than %d encryption context pairs.",
                       LIMIT_GRANT_PAIRS);
    }
    for (size_t i = 0; i < pairs->n; i++) {
        const char *value = pairs->rows[i].value;
        len += strlen(pairs->rows[i].name);
        if (json_text_characters(value, strlen(value)) > LIMIT_GRANT_VALUE) {
            return err_set(context->err, ERR_VALIDATION,
                           "A value of a grant constraint can't be longer than %d characters.",
                           LIMIT_GRANT_VALUE);
        }
    }
    return len <= LIMIT_KMS_CONTEXT
               ? OK
               : err_set(context->err, ERR_VALIDATION,
                         "An encryption context can't be longer than %d bytes.", LIMIT_KMS_CONTEXT);
}

static enum errc set_constraint(struct op_context *context, const struct in *in,
                                Redoubt__Grant *grant) {
    const struct part *constraints = in->constraints;
    const struct text_map *pairs;
    enum errc code;

    if (constraints == NULL || constraints->equals.n + constraints->subset.n == 0) {
        return OK;
    }
    if (constraints->equals.n > 0 && constraints->subset.n > 0) {
        return err_set(context->err, ERR_VALIDATION, "More than one constraint supplied");
    }
    grant->has_is_whole = grant->is_whole = constraints->equals.n > 0;
    pairs = grant->is_whole ? &constraints->equals : &constraints->subset;
    code = check_pairs(context, pairs);
    grant->context = arena_alloc(context->arena, pairs->n * sizeof(*grant->context));
    if (code != OK || grant->context == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    for (size_t i = 0; i < pairs->n; i++) {
        grant->context[grant->n_context++] =
            op_new_tag(context->arena, pairs->rows[i].name, pairs->rows[i].value);
    }
    return op_done(context);
}

static enum errc set_principals(struct op_context *context, const struct in *in,
                                Redoubt__Grant *grant) {
    char id[GRANT_ID + 1];
    uint8_t random[(GRANT_ID - GRANT_ID_BEGIN) / 2];
    struct policy_principal principal;
    struct grant_who who;
    const char *known = NULL;
    enum errc code = kms_find_principal(context, in->grantee, &principal, &known);

    if (code != OK) {
        return code;
    }
    CHECK(grant_who(&principal, &who));
    grant_id_begin(&who, id);
    world_random(context->world, random, sizeof(random));
    hex_encode(random, sizeof(random), id + GRANT_ID_BEGIN);
    grant->id = arena_strdup(context->arena, id);
    grant->grantee = op_lend(in->grantee);
    grant->grantee_id = op_lend(known);
    if (in->retiring != NULL) {
        code = kms_find_principal(context, in->retiring, &principal, &known);
        grant->retiring = op_lend(in->retiring);
        grant->retiring_id = op_lend(known);
    }
    return code == OK ? op_done(context) : code;
}

static enum errc fill(struct op_context *context, const struct in *in, Redoubt__Grant *grant) {
    enum errc code;

    redoubt__grant__init(grant);
    grant->name = op_lend(in->name);
    grant->has_created_ms = true;
    grant->created_ms = context->now_ms;
    grant->issuer = op_lend(context->caller->account);
    code = set_operations(context, in, grant);
    if (code == OK) {
        code = set_constraint(context, in, grant);
    }
    return code == OK ? set_principals(context, in, grant) : code;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__GrantCreate *create = arena_alloc(context->arena, sizeof(*create));
    Redoubt__Grant *grant = arena_alloc(context->arena, sizeof(*grant));
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_enabled(context, in, &key);

    if (code == OK) {
        code = kms_check_grant_tokens(context, &in->grant_tokens);
    }
    if (code == OK && (create == NULL || grant == NULL)) {
        code = op_no_memory(context);
    }
    if (code == OK) {
        code = fill(context, in, grant);
    }
    if (code == OK && in->dry_run.value) {
        code = err_default(context->err, ERR_KMS_DRY_RUN);
    }
    if (code != OK) {
        return code;
    }
    redoubt__grant_create__init(create);
    create->account = arena_strdup(context->arena, context->account);
    create->key_id = key->id;
    create->grant = grant;
    grant->region = key->region;
    create->has_now_ms = true;
    create->now_ms = context->now_ms;
    code = op_propose(context, COMMAND_GRANT_CREATE, &create->base, ret);
    ret->made = key;
    return code;
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out_any) {
    struct out *out = out_any;
    const Redoubt__Key *key = context->made;
    struct grant_place place;

    (void)snprintf(place.account, sizeof(place.account), "%s", context->account);
    (void)snprintf(place.key_id, sizeof(place.key_id), "%s", key->id);
    (void)snprintf(place.grant_id, sizeof(place.grant_id), "%s", result->name);
    out->id = arena_strdup(context->arena, result->name);
    return kms_grant_token(context, key, &place, &out->token);
}
