#include "api/admin/emergency_endpoint.h"

#include "api/sts/sts_session.h"
#include "base/iso_time.h"
#include "model/secret_id.h"

#include <stdio.h>
#include <string.h>

enum { LIFETIME_S = 60 * 60 }; /* the longest session that STS gives to a root */

#define SELF struct emergency_key
static const struct json_member key_members[] = {
    {"Version", MEMBER_COUNT, NEEDED(version)},
    {"AccessKeyId", MEMBER_LONG, NEEDED(id), .max = SIGV4_KEY_ID_MAX},
    {"SecretAccessKey", MEMBER_LONG, NEEDED(secret), .max = SIGV4_TOKEN_MAX},
    {"SessionToken", MEMBER_LONG, NEEDED(token), .max = SIGV4_TOKEN_MAX},
    {"Expiration", MEMBER_TEXT, NEEDED(expiration)},
    {"AccountId", MEMBER_TEXT, NEEDED(account)},
};
const struct json_struct emergency_key_json = JSON_STRUCT(key_members);
#undef SELF

void emergency_key_fini(struct emergency_key *key) {
    wipe_free(key->id);
    wipe_free(key->secret);
    wipe_free(key->token);
    *key = (struct emergency_key){.id = NULL};
}

/* The texts in *ret are in the context's arena. */
static enum errc issue(struct op_context *context, const char *account, struct emergency_key *ret) {
    const struct caller root = {.kind = CALLER_ROOT, .account = account};
    Redoubt__Session session = REDOUBT__SESSION__INIT;
    struct sts_issued *issued = NULL;
    enum errc code;

    context->caller = &root;
    session.account = op_lend(account);
    /* Like a root in the console, and unlike one with GetSessionToken, it may repair identities. */
    session.has_person = true;
    session.person = true;
    code = sts_issue(context, &session, LIFETIME_S, &issued);
    context->caller = NULL;
    if (code != OK) {
        return code;
    }
    ret->id = op_lend(issued->credentials.access_key_id);
    ret->token = op_lend(issued->credentials.token);
    ret->secret = arena_strndup(context->arena, (const char *)issued->credentials.secret->data,
                                issued->credentials.secret->len);
    (void)snprintf(ret->account, sizeof(ret->account), "%s", account);
    iso_time(issued->credentials.expiration.value, ret->expiration);
    return ret->secret != NULL ? OK : err_default(context->err, ERR_NO_MEMORY);
}

/* Returns the account; NULL: answered. */
static const char *check_request(struct admin_request *admin) {
    const struct service *service = admin->service;
    const char *usual = credentials_account(service->credentials);

    if (admin->ask.account[0] == '\0' && usual != NULL) {
        (void)snprintf(admin->ask.account, sizeof(admin->ask.account), "%s", usual);
    }
    /* A node that is sealed must not be able to get a key from one that is not. */
    if (admin->is_forwarded) {
        admin_fail(admin, ERR_ACCESS_DENIED, "A node gives emergency keys at its own socket only.");
    } else if (!account_is_valid(admin->ask.account)) {
        admin_fail(admin, ERR_INVALID_PARAMETER,
                   "An emergency key needs an account of twelve digits: run `redoubt access-key "
                   "emergency --account ID`.");
    } else if (keyring_is_sealed(service->keyring)) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "This node is sealed. Run `redoubt key unseal`, or ask another node.");
    } else {
        return admin->ask.account;
    }
    return NULL;
}

void emergency_key_look(struct admin_request *admin) {
    const char *account = check_request(admin);
    struct emergency_key key = {.version = 1};
    struct op_context context;
    struct view *view;
    struct arena arena;
    struct err err = {.code = OK};
    enum errc code;

    if (account == NULL) {
        return;
    }
    admin->event.account = account;
    view = view_new(admin->service->engine);
    arena_init(&arena, LIMIT_REQUEST_ARENA);
    context = admin_context(admin, view, &arena, &err);
    code = view != NULL ? issue(&context, account, &key) : ERR_NO_MEMORY;
    if (code != OK) {
        admin_fail(admin, code, "%s", err.code != OK ? err.message : errc_sentence(code));
    } else {
        buf_init(&admin->event.done, LIMIT_ADMIN_BODY);
        buf_printf(&admin->event.done, "{\"accessKeyId\":\"%s\",\"expiration\":\"%s\"}\n", key.id,
                   key.expiration);
        admin_reply_json(admin, &emergency_key_json, &key);
    }
    arena_fini(&arena);
    view_free(view);
}
