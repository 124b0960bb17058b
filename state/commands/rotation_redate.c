/* ROTATION_REDATE repairs a rotation's schedule that a wrong clock has moved into the future. The
 * result names the secret if it has changed. */
#include "state/commands/apply.h"
#include "state/commands/links.h"
#include "state/commands/refuse.h"
#include "state/commands/rotation.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

void rotation_redate_apply(struct txn *txn, const struct apply_context *context,
                           const Redoubt__RotationRedate *command, Redoubt__Result *result) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (!ref_is_valid(command->ref) || command->ref->suffix == NULL ||
        !time_is_valid(command->has_now_ms, command->now_ms)) {
        refuse_malformed(result);
        return;
    }
    secret = secret_find(txn, command->ref);
    if (secret != NULL && rotation_is_misdated(secret, command->now_ms)) {
        rotation_redate(secret, command->now_ms);
        secret_put_changed(txn, context, command->ref->account, secret, secret->changed_ms);
        result_set_secret(result, secret);
    }
}
