/* Commands for join tokens, which allow a new node to join the region. */
#include "base/limits.h"
#include "crypto/digest.h"
#include "state/commands/apply.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <stdlib.h>
#include <string.h>

/* Returns the token with this digest, borrowed from `tokens`, or NULL. */
static Redoubt__JoinToken *join_token_find(Redoubt__JoinTokens *tokens,
                                           const ProtobufCBinaryData *digest) {
    for (size_t i = 0; i < tokens->n_tokens; i++) {
        Redoubt__JoinToken *token = tokens->tokens[i];
        if (token->digest.len == digest->len &&
            digest_equal(token->digest.data, digest->data, digest->len)) {
            return token;
        }
    }
    return NULL;
}

/* JOIN_TOKEN_SET adds a token and removes the expired tokens. */

static bool set_is_valid(const Redoubt__JoinTokenSet *set) {
    return token_digest_is_valid(set->has_digest, &set->digest) &&
           time_is_valid(set->has_expires_ms, set->expires_ms) &&
           time_is_valid(set->has_now_ms, set->now_ms) && set->expires_ms > set->now_ms;
}

static void prune(Redoubt__JoinTokens *tokens, int64_t now_ms) {
    size_t kept = 0;

    for (size_t i = 0; i < tokens->n_tokens; i++) {
        Redoubt__JoinToken *token = tokens->tokens[i];
        if (token->expires_ms <= now_ms) {
            redoubt__join_token__free_unpacked(token, NULL);
        } else {
            tokens->tokens[kept++] = token;
        }
    }
    tokens->n_tokens = kept;
}

static Redoubt__JoinToken *token_new(const Redoubt__JoinTokenSet *set) {
    Redoubt__JoinToken *token = message_new(&redoubt__join_token__descriptor);

    token->has_digest = true;
    bytes_set(&token->digest, &set->digest);
    token->has_expires_ms = true;
    token->expires_ms = set->expires_ms;
    return token;
}

void join_token_set_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__JoinTokenSet *set, Redoubt__Result *result) {
    AUTO(join_tokens_release) Redoubt__JoinTokens *tokens = NULL;

    if (!set_is_valid(set)) {
        refuse_malformed(result);
        return;
    }
    tokens = state_join_tokens(txn);
    prune(tokens, set->now_ms);
    if (join_token_find(tokens, &set->digest) != NULL) {
        refuse(result, ERR_RESOURCE_EXISTS, "This join token already exists.");
        return;
    }
    if (tokens->n_tokens >= LIMIT_JOIN_TOKENS) {
        refuse(result, ERR_LIMIT_EXCEEDED,
               "The region has %d join tokens that have not expired, which is the limit. Wait "
               "until one expires.",
               LIMIT_JOIN_TOKENS);
        return;
    }
    tokens->tokens =
        must_realloc(tokens->tokens, tokens->n_tokens + 1, sizeof(Redoubt__JoinToken *));
    tokens->tokens[tokens->n_tokens++] = token_new(set);
    txn_put_join_tokens(txn, tokens);
}

/* JOIN_TOKEN_USE binds a token to the first node that presents it. That node may present the token
 * again until it expires, because the first response may have been lost. */

static bool use_is_valid(const Redoubt__JoinTokenUse *use) {
    return token_digest_is_valid(use->has_digest, &use->digest) &&
           time_is_valid(use->has_now_ms, use->now_ms) && use->has_node && use->node != 0 &&
           text_is_within(use->address, 1, LIMIT_ADDRESS);
}

void join_token_use_apply(struct txn *txn, const struct apply_context *context,
                          const Redoubt__JoinTokenUse *use, Redoubt__Result *result) {
    AUTO(join_tokens_release) Redoubt__JoinTokens *tokens = NULL;
    Redoubt__JoinToken *token;

    if (!use_is_valid(use)) {
        refuse_malformed(result);
        return;
    }
    tokens = state_join_tokens(txn);
    token = join_token_find(tokens, &use->digest);
    if (token == NULL) {
        refuse(result, ERR_ACCESS_DENIED,
               "The join token is unknown: it has expired, or belongs to another region.");
    } else if (token->expires_ms <= use->now_ms) {
        refuse(result, ERR_ACCESS_DENIED, "The join token has expired.");
    } else if (token->has_used_by && token->used_by != use->node) {
        refuse(result, ERR_ACCESS_DENIED, "The join token was used by another node.");
    } else if (!token->has_used_by) {
        token->has_used_by = true;
        token->used_by = use->node;
        text_set(&token->used_address, use->address);
        txn_put_join_tokens(txn, tokens);
    }
}
