#include "state/commands/reseals.h"

#include "base/limits.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <stdlib.h>
#include <string.h>

bool reseals_are_valid(Redoubt__Reseal *const *reseals, size_t n) {
    bool is_valid = n <= RESEALS_MAX;

    for (size_t i = 0; is_valid && i < n; i++) {
        is_valid = reseal_is_valid(reseals[i]);
    }
    return is_valid;
}

/* Appends `former` to the ciphertexts that `sealed` keeps, unless it is under the same key or the
 * list is full. Takes ownership of `former`. */
static void keep_one(Redoubt__Sealed *sealed, Redoubt__Sealed *former) {
    if (strcmp(former->key_id, sealed->key_id) == 0 || sealed->n_others == LIMIT_FORMER_KEYS) {
        redoubt__sealed__free_unpacked(former, NULL);
    } else {
        sealed->others[sealed->n_others++] = former;
    }
}

/* Keeps the value's earlier ciphertexts, newest first. Takes ownership of `former`. */
static void keep_former(Redoubt__Sealed *sealed, Redoubt__Sealed *former) {
    Redoubt__Sealed **others = former->others;
    size_t n = former->n_others;

    former->others = NULL;
    former->n_others = 0;
    sealed->others = must_calloc(LIMIT_FORMER_KEYS, sizeof(*sealed->others));
    keep_one(sealed, former);
    for (size_t i = 0; i < n; i++) {
        keep_one(sealed, others[i]);
    }
    free(others);
}

/* Skips a version that is gone, has another value by now, or is already under this key. */
static void reseal(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                   const Redoubt__Reseal *reseal) {
    Redoubt__Version *version = version_find(secret, reseal->version_id);
    AUTO(sealed_release) Redoubt__Sealed *sealed = NULL;
    Redoubt__Sealed *former;

    if (version == NULL || !version_has_digest(version, &reseal->digest)) {
        return;
    }
    former = state_value(txn, account, secret->name, version->id);
    if (former == NULL || strcmp(former->key_id, reseal->sealed->key_id) == 0) {
        redoubt__sealed__free_unpacked(former, NULL);
        return;
    }
    sealed = message_copy(&reseal->sealed->base);
    keep_former(sealed, former);
    version_set_keys(version, sealed);
    version_set_former_key(version, NULL);
    txn_put_value(txn, account, secret->name, version->id, sealed);
}

void reseals_apply(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                   Redoubt__Reseal *const *reseals, size_t n) {
    for (size_t i = 0; i < n; i++) {
        reseal(txn, account, secret, reseals[i]);
    }
}
