#include "api/access/page_token.h"

#include "api/access/session.h"
#include "api/operations/next_token.h"
#include "base/bytes.h"
#include "storage/groups/groups.h"

#include <string.h>

#define LABEL "redoubt page token"

/* A shared token is this character, the number of the session key in hexadecimal digits, and a
 * token of next_token.h. No token of that kind begins with this character. */
enum { SHARED = 'g', NUMBER_DIGITS = 8 };

static enum errc is_to_be_shared(const struct op_context *context, bool *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    unsigned level = 0;
    enum errc code = view_groups(context->view, &groups);

    *ret = false;
    code = code == OK && groups != NULL ? view_level(context->view, &level) : code;
    for (size_t i = 0; level >= LEVEL_OF_SHARED_TOKENS && i < groups->n_items; i++) {
        *ret = *ret || strcmp(groups->items[i]->config->account, context->account) == 0;
    }
    return code;
}

/* The key of a shared token is derived from a session key. A region that lacks the identities will
 * soon get other session keys, so it can neither issue nor check such a token. */
static enum errc check_session_keys(struct op_context *context, bool is_shared) {
    return is_shared && context->lacks_identities
               ? err_set(context->err, ERR_UNAVAILABLE,
                         "%s cannot continue a list until it has the identities. Try again, or "
                         "call another region.",
                         context->region)
               : OK;
}

/* `key` is NULL for a token that is not shared. */
static struct next_token_scope scope_of(const struct op_context *context, const char *operation,
                                        const char *query, const uint8_t *key) {
    return (struct next_token_scope){.operation = operation,
                                     .account = context->account,
                                     .region =
                                         key != NULL ? context->signed_region : context->region,
                                     .query = query,
                                     .key = key};
}

enum errc page_token_seal(struct op_context *context, const char *operation, const char *query,
                          const struct list_position *position, const char **ret) {
    uint8_t key[DIGEST_SIZE], bytes[NUMBER_DIGITS / 2];
    char text[NEXT_TOKEN_TEXT], digits[NUMBER_DIGITS + 1];
    uint32_t number = 0;
    bool is_shared = false;
    enum errc code = is_to_be_shared(context, &is_shared);

    if (check_session_keys(context, is_shared) != OK) {
        return ERR_UNAVAILABLE;
    }
    code = code == OK && is_shared ? session_derive_key(context, LABEL, &number, key) : code;
    if (code != OK) {
        return err_default(context->err, code);
    }
    const struct next_token_scope scope =
        scope_of(context, operation, query, is_shared ? key : NULL);

    code = next_token_seal(context->keyring, &scope, position, text, context->err);
    wipe(key, sizeof(key));
    if (code != OK) {
        return code;
    }
    put_le32(bytes, number);
    hex_encode(bytes, sizeof(bytes), digits);
    *ret = is_shared ? arena_printf(context->arena, "%c%s%s", SHARED, digits, text)
                     : arena_strdup(context->arena, text);
    return op_done(context);
}

static enum errc find_shared_key(struct op_context *context, const char *digits,
                                 uint8_t out[DIGEST_SIZE]) {
    uint8_t bytes[NUMBER_DIGITS / 2];
    const bool is_number = strnlen(digits, NUMBER_DIGITS) == NUMBER_DIGITS &&
                           hex_decode(digits, NUMBER_DIGITS, bytes, sizeof(bytes));
    uint32_t number = is_number ? get_le32(bytes) : 0;
    const enum errc code =
        number != 0 ? session_derive_key(context, LABEL, &number, out) : ERR_UNRECOGNIZED_CLIENT;

    return code == ERR_UNRECOGNIZED_CLIENT ? ERR_INVALID_NEXT_TOKEN : code;
}

enum errc page_token_open(struct op_context *context, const char *operation, const char *query,
                          const char *text, struct list_position *ret) {
    const bool is_shared = text[0] == SHARED;
    uint8_t key[DIGEST_SIZE];

    if (check_session_keys(context, is_shared) != OK) {
        return ERR_UNAVAILABLE;
    }
    enum errc code = is_shared ? find_shared_key(context, text + 1, key) : OK;

    if (code != OK) {
        return err_default(context->err, code);
    }
    const struct next_token_scope scope =
        scope_of(context, operation, query, is_shared ? key : NULL);

    code = next_token_open(context->keyring, &scope, is_shared ? text + 1 + NUMBER_DIGITS : text,
                           ret, context->err);
    wipe(key, sizeof(key));
    return code;
}
