#include "api/signin/login_grant.h"

#include "api/http/http_parse.h"
#include "model/secret_id.h"
#include "storage/sign_outs.h"

#include <string.h>

#define REFRESH_PREFIX "ASOR"

enum errc login_check_level(struct op_context *context) {
    unsigned level = 0;
    const enum errc code = view_level(context->view, &level);

    if (code != OK) {
        return err_default(context->err, code);
    }
    if (level < LEVEL_OF_SIGN_OUTS) {
        return err_set(context->err, ERR_UNAVAILABLE,
                       "The region %s is at level %u, but logins and sign-outs need level %d. "
                       "Upgrade all nodes of the region, then run: redoubt node raise-level",
                       context->region, level, LEVEL_OF_SIGN_OUTS);
    }
    return OK;
}

struct login_host login_host_of(const struct http_request *http) {
    struct login_host host = {.len = 0};

    host.text = http != NULL ? http_header(http, "Host", &host.len) : NULL;
    return host;
}

const char *login_client_arn(struct op_context *context, const char *account, bool is_remote) {
    return arena_printf(context->arena, "arn:%s:signin:%s:%s:oauth2/public-client/%s",
                        op_partition(context), context->region, account,
                        is_remote ? "remote" : "localhost");
}

enum errc login_refuse(struct op_context *context, const char *detail, const char *message) {
    context->error_detail = detail;
    return err_set(context->err, ERR_ACCESS_DENIED, "%s", message);
}

/* A code's label has its region, so that nobody can redeem it again by changing its prefix. */
static const char *label_of(struct op_context *context, enum login_grant_kind kind) {
    return kind == LOGIN_CODE ? arena_printf(context->arena, "login code of %s", context->region)
                              : "refresh token";
}

static const char *prefix_of(struct op_context *context, enum login_grant_kind kind) {
    return kind == LOGIN_CODE ? arena_printf(context->arena, "%s.", context->region)
                              : REFRESH_PREFIX;
}

enum errc login_grant_seal(struct op_context *context, enum login_grant_kind kind,
                           const Redoubt__LoginGrant *grant, const char **ret) {
    const size_t size = redoubt__login_grant__get_packed_size(grant);
    uint8_t *plain = arena_alloc(context->arena, size);
    const char *label = label_of(context, kind);
    const char *prefix = prefix_of(context, kind);
    AUTO(buf_fini) struct buf sealed;
    AUTO(buf_fini) struct buf text;

    buf_init(&sealed, LOGIN_TEXT_MAX);
    buf_init(&text, LOGIN_TEXT_MAX);
    if (context->arena->failed) {
        return op_no_memory(context);
    }
    (void)redoubt__login_grant__pack(grant, plain);
    const enum errc code = session_seal_bytes(context, label, plain, size, &sealed);

    if (code != OK) {
        return code;
    }
    buf_append_str(&text, prefix);
    base64url_encode(&text, sealed.data, sealed.len);
    *ret = text.failed ? NULL : arena_strndup(context->arena, (const char *)text.data, text.len);
    return *ret != NULL ? OK : op_no_memory(context);
}

static enum errc unseal(struct op_context *context, enum login_grant_kind kind,
                        const struct secret *text, Redoubt__LoginGrant **ret) {
    ProtobufCAllocator allocator = op_allocator(context->arena);
    uint8_t *sealed = arena_alloc(context->arena, text->len + 2);
    const char *label = label_of(context, kind);
    const char *prefix = prefix_of(context, kind);
    uint8_t *plain = NULL;
    size_t len = 0;

    if (context->arena->failed) {
        return ERR_NO_MEMORY;
    }
    const size_t skipped = strlen(prefix);

    if (text->len < skipped || memcmp(text->data, prefix, skipped) != 0 ||
        !base64url_decode((const char *)text->data + skipped, text->len - skipped, sealed, &len)) {
        return ERR_UNRECOGNIZED_CLIENT;
    }
    const enum errc code = session_open_bytes(context->view, context->keyring, label, sealed, len,
                                              context->arena, &plain, &len);

    if (code != OK) {
        return code;
    }
    *ret = redoubt__login_grant__unpack(&allocator, len, plain);
    if (*ret == NULL) {
        return context->arena->failed ? ERR_NO_MEMORY : ERR_UNRECOGNIZED_CLIENT;
    }
    return (*ret)->session != NULL && (*ret)->session->has_login ? OK : ERR_UNRECOGNIZED_CLIENT;
}

enum errc login_grant_open(struct op_context *context, enum login_grant_kind kind,
                           const struct secret *text, Redoubt__LoginGrant **ret) {
    const enum errc code = unseal(context, kind, text, ret);

    if (code != ERR_UNRECOGNIZED_CLIENT) {
        return code == OK ? OK : err_default(context->err, code);
    }
    return kind == LOGIN_CODE
               ? login_refuse(context, "INVALID_REQUEST",
                              "The authorization code is damaged, or it comes from a region that "
                              "does not share this region's identities. Log in again.")
               : login_refuse(context, "TOKEN_EXPIRED",
                              "The refresh token is damaged or comes from another deployment, or "
                              "an administrator has ended all sessions. Log in again.");
}

bool login_code_region(const struct secret *code, char ret[LIMIT_REGION_NAME + 1]) {
    const uint8_t *dot = memchr(code->data, '.', code->len);
    const size_t len = dot != NULL ? (size_t)(dot - code->data) : 0;

    if (len > LIMIT_REGION_NAME) {
        return false;
    }
    memcpy(ret, code->data, len);
    ret[len] = '\0';
    return strlen(ret) == len && region_name_is_valid(ret);
}
