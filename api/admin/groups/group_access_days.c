#include "api/admin/groups/group_access_days.h"

#include "api/admin/admin.h"
#include "state/commands/secret_ops.h"
#include "storage/groups/group_role.h"

enum { DOCUMENT_MAX = 2 * 1024 * LIMIT_TOUCHES }; /* an item has under 1 KiB, in hexadecimal */

#define IN(X) IN_TEXT(X, document, F_REQ | F_UNTOLD, DOCUMENT_MAX)
OP_IN(IN)

static bool is_later(const Redoubt__SecretTouch *touch, bool has_day, int64_t day) {
    return !has_day || touch->day > day;
}

static bool raises_day(const Redoubt__SecretTouch *touch, const Redoubt__Secret *secret) {
    if (touch->version_id == NULL) {
        return is_later(touch, secret->has_last_accessed_day, secret->last_accessed_day);
    }
    const Redoubt__Version *version = version_find(secret, touch->version_id);

    return version != NULL &&
           is_later(touch, version->has_last_accessed_day, version->last_accessed_day);
}

/* A day can never be lowered, so a day from a clock that is far ahead must not spread. */
static enum errc is_news(const struct task *task, const Redoubt__SecretTouch *touch, bool *ret) {
    const Redoubt__SecretRef *ref = touch->ref;
    Redoubt__Secret *secret = NULL;
    enum errc code = OK;

    if (ref != NULL && ref->account != NULL && ref->name != NULL &&
        touch->day <= task->context->now_ms / OP_DAY_MS + 1) {
        code = view_secret(task->context->view, ref->account, ref->name, &secret);
    }
    *ret = secret != NULL && secret->group != NULL && raises_day(touch, secret);
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

static enum errc store_access_days(struct task *task) {
    const struct in *in = task->in;
    const Redoubt__SecretsTouch *days =
        op_unpack(task->arena, &redoubt__secrets_touch__descriptor, in->document);
    Redoubt__SecretTouch *items[LIMIT_TOUCHES];
    Redoubt__SecretsTouch news = REDOUBT__SECRETS_TOUCH__INIT;
    enum errc code = task_require_level(task, LEVEL_OF_SHARED_DAYS, "A shared LastAccessedDate");

    if (code == OK && (days == NULL || days->n_items > LIMIT_TOUCHES)) {
        return err_set(task->err, ERR_MALFORMED, "\"document\" must list at most %d days.",
                       LIMIT_TOUCHES);
    }
    news.items = items;
    for (size_t i = 0; code == OK && i < days->n_items; i++) {
        bool is_kept = false;

        code = is_news(task, days->items[i], &is_kept);
        if (is_kept) {
            items[news.n_items++] = days->items[i];
        }
    }
    return code == OK && news.n_items > 0
               ? task_propose(task, COMMAND_SECRETS_TOUCH, &news.base, task_done)
               : code;
}

/* The sender's audit trail has each read, with its caller. */
static enum errc skip_record(struct task *task) {
    task->record.is_skipped = task->record.is_quiet = true;
    return OK;
}

const struct op op_admin_store_access_days = {
    ADMIN_OP(WRITE, "StoreAccessDays", "POST " ACCESS_DAYS_PATH, FOR_PEERS),
    .summary = "Store the days on which a trusted peer has read the secrets of failover groups",
    .in = &in_shape,
    .admin.check = skip_record,
    .admin.run = store_access_days,
};
