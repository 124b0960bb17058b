/* Helpers for values that arrive together with their secret's record, by replication or import.
 * `base` is the secret that is already stored, and may be NULL. The functions have no side effects.
 */
#ifndef STATE_COMMANDS_SHIPPED_VALUES_H
#define STATE_COMMANDS_SHIPPED_VALUES_H

#include "state/commands/command.pb-c.h"

#include <stdbool.h>
#include <stddef.h>

/* Returns the value of version `id`, borrowed from `values`, or NULL. */
const Redoubt__NewValue *shipped_value(Redoubt__NewValue *const *values, size_t n, const char *id);
/* Checks that each value belongs to a version of `secret` with the same kind (string or binary).
 * Also rejects two values for one version, as the stored digest might then not match the value. */
bool shipped_values_are_valid(const Redoubt__Secret *secret, Redoubt__NewValue *const *values,
                              size_t n);
/* Returns the version of `base` that already holds the value of `shipped`, borrowed, or NULL. */
const Redoubt__Version *shipped_stored(const Redoubt__Secret *base,
                                       const Redoubt__Version *shipped);
/* Copies the digest and the KMS key ids from the stored version `mine` to `version`. */
void shipped_keep_value(Redoubt__Version *version, const Redoubt__Version *mine);

/* Returns true if the version's value is neither in `values` nor in `base`. */
bool shipped_is_missing(Redoubt__NewValue *const *values, size_t n, const Redoubt__Version *version,
                        const Redoubt__Secret *base);
/* Removes the versions whose values have not arrived, so that every version and label that a client
 * sees has a value. Returns the number of versions removed. */
size_t shipped_leave_out_missing(Redoubt__Secret *secret, Redoubt__NewValue *const *values,
                                 size_t n, const Redoubt__Secret *base);
/* Sets a version's region-local fields: digest, KMS key ids and last access day. If `value` is
 * NULL, the value stored in `base` is kept. */
void shipped_localize(Redoubt__Version *version, const Redoubt__NewValue *value,
                      const Redoubt__Secret *base);

#endif
