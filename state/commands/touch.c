/* That a version was read: what SECRET_TOUCH notes once and SECRETS_TOUCH many times. */
#include "base/limits.h"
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

/* The day of the last read, on the secret and on the version that was read. Local to the region, so
 * no revision; never moves back; a secret or a version that is gone meanwhile is no error. A
 * replica's primary is told of the day. The touch is valid. */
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

/* SECRET_TOUCH: the first read of a day. */

void secret_touch_apply(struct txn *txn, const struct apply_context *context,
                        const ProtobufCMessage *command, Redoubt__Result *result) {
    const Redoubt__SecretTouch *touch = (const Redoubt__SecretTouch *)command;

    if (!touch_is_valid(touch)) {
        refuse_malformed(result);
        return;
    }
    touch_note(txn, touch);
}

/* SECRETS_TOUCH: the first reads of a day by one call that read many secrets, at most as many as
 * such a call may name. */

static bool touches_are_valid(const Redoubt__SecretsTouch *touches) {
    if (touches->n_items == 0 || touches->n_items > LIMIT_BATCH_GET) {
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
                         const ProtobufCMessage *command, Redoubt__Result *result) {
    const Redoubt__SecretsTouch *touches = (const Redoubt__SecretsTouch *)command;

    if (!touches_are_valid(touches)) {
        refuse_malformed(result);
        return;
    }
    for (size_t i = 0; i < touches->n_items; i++) {
        touch_note(txn, touches->items[i]);
    }
}
