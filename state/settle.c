#include "state/settle.h"

#include "state/commands/state.h"
#include "storage/view.h"

enum { PER_WRITE = 256 };

struct settle {
    struct txn *txn;
    uint64_t applied;
    int64_t now_ms;
    unsigned pending; /* changes that have not been committed yet */
    struct settled *ret;
};

static void count_change(struct settle *settle) {
    if (++settle->pending == PER_WRITE) {
        txn_commit(settle->txn, settle->applied);
        settle->pending = 0;
    }
}

static int64_t end_of_window(const struct settle *settle) {
    return settle->now_ms + (int64_t)SETTLE_WINDOW_DAYS * 24 * 60 * 60 * 1000;
}

static void drop_tokens(struct settle *settle) {
    AUTO(join_tokens_release) Redoubt__JoinTokens *tokens = state_join_tokens(settle->txn);
    Redoubt__JoinTokens none = REDOUBT__JOIN_TOKENS__INIT;

    settle->ret->join_tokens = tokens->n_tokens;
    if (tokens->n_tokens > 0) {
        txn_put_join_tokens(settle->txn, &none);
        count_change(settle);
    }
}

/* Postpones a secret's purge. The deletion date is not replicated, so the revision is unchanged. */
static bool keep_secret(void *arg, const struct due *due) {
    struct settle *settle = arg;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (due->kind != DUE_PURGE) {
        return true;
    }
    secret = state_secret(settle->txn, due->account, due->name);
    if (secret != NULL && secret->has_deletion_ms) {
        secret->deletion_ms = end_of_window(settle);
        txn_put_secret(settle->txn, due->account, secret);
        settle->ret->secrets++;
        count_change(settle);
    }
    return true;
}

static bool keep_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct settle *settle = arg;
    AUTO(key_release) Redoubt__Key *kept = NULL;

    if (key->state != REDOUBT__KEY_STATE__KEY_PENDING_DELETION || !key->has_deletion_ms ||
        key->deletion_ms > settle->now_ms) {
        return true;
    }
    kept = message_copy(&key->base);
    kept->deletion_ms = end_of_window(settle);
    kept->has_revision = true;
    kept->revision++;
    txn_put_key(settle->txn, account, kept);
    settle->ret->keys++;
    count_change(settle);
    return true;
}

enum errc state_settle(struct engine *engine, int64_t now_ms, struct settled *ret,
                       struct err *err) {
    struct view *view = view_new(engine); /* a snapshot, unaffected by the writes below */
    struct settle settle = {.txn = txn_new(engine), .now_ms = now_ms, .ret = ret};
    enum errc code = view == NULL ? ERR_NO_MEMORY : view_applied(view, &settle.applied);

    *ret = (struct settled){.secrets = 0};
    if (code == OK) {
        drop_tokens(&settle);
        code = view_each_due(view, now_ms, NULL, keep_secret, &settle);
    }
    if (code == OK) {
        code = view_each_key(view, NULL, "", keep_key, &settle);
    }
    if (code == OK && settle.pending > 0) {
        txn_commit(settle.txn, settle.applied);
    }
    txn_free(settle.txn);
    view_free(view);
    return code == OK ? OK
                      : err_set(err, code, "the state cannot be read: %s", errc_sentence(code));
}
