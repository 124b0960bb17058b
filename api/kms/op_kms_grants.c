#include "api/kms/op_kms_grants.h"

#include "api/access/principals.h"
#include "api/operations/next_token.h"
#include "base/bytes.h"
#include "crypto/digest.h"
#include "model/partition.h"
#include "model/policy_principal.h"
#include "state/commands/state.h"
#include "storage/kms.h"
#include "storage/related_keys.h"

#include <stdio.h>
#include <string.h>

#define SHAPE_SELF struct kms_constraints
DEFINE_SHAPE(kms_constraints, KMS_CONSTRAINTS)
#undef SHAPE_SELF
#define SHAPE_SELF struct kms_grant
DEFINE_SHAPE(kms_grant, KMS_GRANT)
#undef SHAPE_SELF
#define SHAPE_SELF struct kms_grants_out
DEFINE_SHAPE(kms_grants_out, KMS_GRANTS_OUT)
#undef SHAPE_SELF

static bool principal_matches(const char *text) {
    return op_is_made_of(text, WORD_CHARACTERS "+=,.@:/-");
}

const struct str_rule kms_principal_rule = {.matches = principal_matches,
                                            .pattern = "^[\\w+=,.@:/-]+$"};

static bool is_callers(const struct op_context *context, const struct policy_principal *principal) {
    return strcmp(principal->account, context->caller->account) == 0;
}

enum errc kms_find_principal(struct op_context *context, const char *arn,
                             struct policy_principal *ret, const char **ret_id) {
    struct grant_who who;
    bool is_there = false;
    enum errc code = OK;

    *ret_id = NULL;
    if (strncmp(arn, "arn:", 4) == 0 && policy_principal_read(arn, ret) && grant_who(ret, &who)) {
        code = principals_find(context, ret, &is_there, ret_id);
        context->lacks_principal = code == OK && !is_there && is_callers(context, ret);
        /* Accept any principal of another account, so as not to reveal whether it exists. */
        is_there = is_there || !is_callers(context, ret);
    }
    if (code != OK || is_there) {
        return code;
    }
    return err_set(context->err, ERR_KMS_INVALID_ARN, "ARN does not refer to a valid principal: %s",
                   arn);
}

/* Sets *ret to the principal's ARN. If a principal of the caller's account has been deleted, *ret
 * is its unique id instead, even if a new principal has the same name. */
static enum errc show_principal(struct op_context *context, const char *arn, const char *id,
                                const char **ret) {
    struct policy_principal principal;
    const char *present = NULL;
    bool is_there = true;
    enum errc code = OK;

    if (id != NULL && policy_principal_read(arn, &principal) && is_callers(context, &principal)) {
        code = principals_find(context, &principal, &is_there, &present);
        is_there = is_there && present != NULL && strcmp(present, id) == 0;
    }
    *ret = arena_strdup(context->arena, is_there ? arn : id);
    return code;
}

enum { PLACE_GRANT = LIMIT_ACCOUNT + 1, PLACE_KEY = PLACE_GRANT + GRANT_ID + 1 };

const char *kms_write_place(struct op_context *context, const struct grant_place *place) {
    return arena_printf(context->arena, "%s/%s/%s", place->account, place->grant_id, place->key_id);
}

bool kms_read_place(const char *text, struct grant_place *ret) {
    const size_t len = strlen(text);

    if (len <= PLACE_KEY || len - PLACE_KEY > LIMIT_ALIAS) {
        return false;
    }
    *ret = (struct grant_place){.account = ""};
    memcpy(ret->account, text, LIMIT_ACCOUNT);
    memcpy(ret->grant_id, text + PLACE_GRANT, GRANT_ID);
    memcpy(ret->key_id, text + PLACE_KEY, len - PLACE_KEY);
    return true;
}

/* A grant token is not bound to an account, because the grantee may be in any account. */
static struct next_token_scope token_scope(const struct op_context *context) {
    return (struct next_token_scope){
        .operation = "kms:CreateGrant", .account = "", .region = context->region, .query = ""};
}

/* The token for a failover group's key is "TAG.NONCE.PLACE". The key itself authenticates the text
 * after the tag, so every member accepts the token. No other token has a dot. */
enum {
    TOKEN_NONCE = 8,
    TOKEN_TEXT = 2 * KEYRING_TAG + 1,
    TOKEN_PLACE = TOKEN_TEXT + 2 * TOKEN_NONCE + 1
};

bool kms_shared_token_place(const char *token, struct grant_place *ret) {
    return strlen(token) > TOKEN_PLACE && token[TOKEN_TEXT - 1] == '.' &&
           kms_read_place(token + TOKEN_PLACE, ret);
}

static enum errc tag_token(struct op_context *context, const char *account, const Redoubt__Key *key,
                           const char *text, char out[TOKEN_TEXT]) {
    const struct keyring_binding binding = kms_binding(account, key, key->versions[0]);
    const char *labelled = arena_printf(context->arena, "grant token %s", text);
    uint8_t tag[KEYRING_TAG];
    const enum errc code = labelled != NULL
                               ? keyring_key_tag(context->keyring, &binding, labelled, tag)
                               : ERR_NO_MEMORY;

    if (code != OK) {
        return err_default(context->err, code);
    }
    hex_encode(tag, sizeof(tag), out);
    return OK;
}

static enum errc issue_shared_token(struct op_context *context, const Redoubt__Key *key,
                                    const char *place, const char **ret) {
    uint8_t nonce[TOKEN_NONCE];
    char digits[2 * TOKEN_NONCE + 1];
    char tag[TOKEN_TEXT];

    world_random(context->world, nonce, sizeof(nonce));
    hex_encode(nonce, sizeof(nonce), digits);
    const char *text = arena_printf(context->arena, "%s.%s", digits, place);
    const enum errc code =
        text != NULL ? tag_token(context, context->account, key, text, tag) : op_no_memory(context);

    if (code != OK) {
        return code;
    }
    *ret = arena_printf(context->arena, "%s.%s", tag, text);
    return op_done(context);
}

static enum errc check_shared_token(struct op_context *context, const char *token,
                                    const struct grant_place *place) {
    AUTO(key_release) Redoubt__Key *key = NULL;
    char tag[TOKEN_TEXT];
    enum errc code = view_key(context->view, place->account, place->key_id, &key);

    if (code != OK || key == NULL || key->group == NULL) {
        return err_default(context->err, code != OK ? code : ERR_KMS_INVALID_GRANT_TOKEN);
    }
    code = tag_token(context, place->account, key, token + TOKEN_TEXT, tag);
    return code != OK || digest_equal(tag, token, TOKEN_TEXT - 1)
               ? code
               : err_default(context->err, ERR_KMS_INVALID_GRANT_TOKEN);
}

enum errc kms_grant_token(struct op_context *context, const Redoubt__Key *key,
                          const struct grant_place *place, const char **ret) {
    const struct next_token_scope scope = token_scope(context);
    struct list_position position = {.is_set = true};
    const char *name = kms_write_place(context, place);
    char text[NEXT_TOKEN_TEXT];
    enum errc code;

    if (name == NULL) {
        return op_no_memory(context);
    }
    if (key->group != NULL) {
        return issue_shared_token(context, key, name, ret);
    }
    world_random(context->world, &position.seq, sizeof(position.seq)); /* makes each token unique */
    (void)snprintf(position.name, sizeof(position.name), "%s", name);
    code = next_token_seal(context->keyring, &scope, &position, text, context->err);
    if (code == OK) {
        *ret = arena_strdup(context->arena, text);
        code = op_done(context);
    }
    return code;
}

enum errc kms_read_grant_token(struct op_context *context, const char *token,
                               struct grant_place *ret) {
    const struct next_token_scope scope = token_scope(context);
    struct list_position position;

    if (kms_shared_token_place(token, ret)) {
        return check_shared_token(context, token, ret);
    }
    enum errc code = next_token_open(context->keyring, &scope, token, &position, context->err);

    if (code != OK) {
        return code == ERR_INVALID_NEXT_TOKEN
                   ? err_default(context->err, ERR_KMS_INVALID_GRANT_TOKEN)
                   : code;
    }
    CHECK(kms_read_place(position.name, ret)); /* cannot fail: this region issued the token */
    return OK;
}

enum errc kms_check_grant_tokens(struct op_context *context, const struct str_list *tokens) {
    struct grant_place place;
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < tokens->n; i++) {
        code = kms_read_grant_token(context, tokens->items[i], &place);
    }
    return code;
}

enum errc kms_open_grants(struct op_context *context, const char *about, struct opt_int limit,
                          const char *marker, struct kms_page *ret) {
    /* Page sizes are small, because listing a grant requires looking up its principals. */
    enum { USUAL = 50, MOST = 100 };

    limit.value = limit.value < MOST ? limit.value : MOST;
    return kms_page_open(context, about, limit, USUAL, marker, sizeof(struct kms_grant), ret);
}

enum errc kms_find_grant(struct op_context *context, const Redoubt__Key *key, const char *grant_id,
                         Redoubt__Grant **ret) {
    enum errc code = view_grant(context->view, context->account, key->id, grant_id, ret);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (*ret != NULL && !op_keep(context->arena, *ret)) {
        return op_no_memory(context);
    }
    return *ret != NULL && key_has_grant(key, *ret)
               ? OK
               : err_set(context->err, ERR_KMS_NOT_FOUND, "Grant ID %s not found", grant_id);
}

enum errc kms_end_grant(struct op_context *context, const char *key_id, const char *grant_id,
                        struct op_command *ret) {
    Redoubt__GrantDelete *delete = arena_alloc(context->arena, sizeof(*delete));

    if (delete == NULL) {
        return op_no_memory(context);
    }
    redoubt__grant_delete__init(delete);
    delete->account = arena_strdup(context->arena, context->account);
    delete->key_id = arena_strdup(context->arena, key_id);
    delete->grant_id = arena_strdup(context->arena, grant_id);
    delete->has_now_ms = true;
    delete->now_ms = context->now_ms;
    return op_propose(context, COMMAND_GRANT_DELETE, &delete->base, ret);
}

static struct kms_constraints *show_constraints(struct arena *arena, const Redoubt__Grant *grant) {
    struct kms_constraints *constraints = arena_alloc(arena, sizeof(*constraints));
    struct text_map map = {.present = true,
                           .rows = arena_alloc(arena, grant->n_context * sizeof(*map.rows)),
                           .n = grant->n_context};

    if (constraints == NULL || map.rows == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < map.n; i++) {
        map.rows[i].name = arena_strdup(arena, grant->context[i]->key);
        map.rows[i].value = arena_strdup(arena, grant->context[i]->value);
    }
    *(grant->is_whole ? &constraints->equals : &constraints->subset) = map;
    return constraints;
}

static struct str_list show_operations(struct arena *arena, const Redoubt__Grant *grant) {
    struct str_list list = {.present = true,
                            .items = arena_alloc(arena, grant->n_operations * sizeof(char *))};

    for (size_t i = 0; list.items != NULL && i < grant->n_operations; i++) {
        list.items[list.n++] = arena_strdup(arena, grant->operations[i]);
    }
    return list;
}

enum errc kms_show_grant(struct op_context *there, const char *key_id, const Redoubt__Grant *grant,
                         struct kms_grant *ret) {
    struct arena *arena = there->arena;
    enum errc code;

    *ret = (struct kms_grant){
        .key = kms_key_arn(there, key_id),
        .id = arena_strdup(arena, grant->id),
        .name = arena_strdup(arena, grant->name != NULL ? grant->name : ""),
        .created = op_time(true, grant->created_ms),
        .issuer = arena_printf(arena, "arn:%s:iam::%s:root", partition_of_region(there->region),
                               grant->issuer),
        .operations = show_operations(arena, grant),
        .constraints = grant->n_context > 0 ? show_constraints(arena, grant) : NULL,
    };
    code = show_principal(there, grant->grantee, grant->grantee_id, &ret->grantee);
    if (code == OK && grant->retiring != NULL) {
        code = show_principal(there, grant->retiring, grant->retiring_id, &ret->retiring);
    }
    return code == OK ? op_done(there) : code;
}
