/* SECRET_TOUCH and SECRETS_TOUCH record the day on which a secret was last read. */
#include "base/limits.h"
#include "model/levels.h"
#include "state/commands/apply.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

static bool touch_is_valid(const Redoubt__SecretTouch *touch) {
    return ref_is_valid(touch->ref) && day_is_valid(touch->has_day, touch->day) &&
           text_is_at_most(touch->version_id, LIMIT_TOKEN);
}

/* Raises the last access day of the secret and of the version. The day is local to the region, so
 * the revision does not change. A replica also reports the day to its primary's region. A secret or
 * version that no longer exists is ignored. */
static void touch_note(struct txn *txn, const Redoubt__SecretTouch *touch) {
    AUTO(secret_release) Redoubt__Secret *secret = secret_find(txn, touch->ref);
    Redoubt__Version *version;
    bool is_first, changed;

    if (secret == NULL) {
        return;
    }
    is_first = day_raise(&secret->has_last_accessed_day, &secret->last_accessed_day, touch->day);
    changed = is_first;
    version = touch->version_id == NULL ? NULL : version_find(secret, touch->version_id);
    if (version != NULL &&
        day_raise(&version->has_last_accessed_day, &version->last_accessed_day, touch->day)) {
        changed = true;
    }
    if (changed) {
        txn_put_secret(txn, touch->ref->account, secret);
    }
    if (is_first && secret->replica_of != NULL) {
        replica_tell_primary(txn, touch->ref->account, secret);
    }
}

void secret_touch_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__SecretTouch *touch, Redoubt__Result *result) {
    if (!touch_is_valid(touch)) {
        refuse_malformed(result);
        return;
    }
    touch_note(txn, touch);
}

/* SECRETS_TOUCH covers all secrets of one batch read, or a page of another member's days. */

static bool touches_are_valid(const struct apply_context *context,
                              const Redoubt__SecretsTouch *touches) {
    const size_t n_max = context->level >= LEVEL_OF_SHARED_DAYS ? LIMIT_TOUCHES : LIMIT_BATCH_GET;

    if (touches->n_items == 0 || touches->n_items > n_max) {
        return false;
    }
    for (size_t i = 0; i < touches->n_items; i++) {
        if (!touch_is_valid(touches->items[i])) {
            return false;
        }
    }
    return true;
}

void secrets_touch_apply(struct txn *txn, const struct apply_context *context,
                         const Redoubt__SecretsTouch *touches, Redoubt__Result *result) {
    if (!touches_are_valid(context, touches)) {
        refuse_malformed(result);
        return;
    }
    for (size_t i = 0; i < touches->n_items; i++) {
        touch_note(txn, touches->items[i]);
    }
}
