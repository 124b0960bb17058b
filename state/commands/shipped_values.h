/* Values that travel with the record of their secret: those of a replica, and of a secret that is
 * imported. Pure. */
#ifndef STATE_COMMANDS_SHIPPED_VALUES_H
#define STATE_COMMANDS_SHIPPED_VALUES_H

#include "state/commands/command.pb-c.h"

#include <stdbool.h>
#include <stddef.h>

/* The value of this version among them; NULL: it does not come. Borrowed. */
const Redoubt__NewValue *shipped_value(Redoubt__NewValue *const *values, size_t n, const char *id);
/* Each belongs to a version that the record lists with that kind, and to one of its own: of two,
 * one's digest would stand beside the other's ciphertext. */
bool shipped_values_are_valid(const Redoubt__Secret *secret, Redoubt__NewValue *const *values,
                              size_t n);
/* The version of `base` (may be NULL) that has the value of `shipped` already. Borrowed. */
const Redoubt__Version *shipped_stored(const Redoubt__Secret *base,
                                       const Redoubt__Version *shipped);
/* What is known of the value of `mine` holds for `version` too: its digest and its keys. */
void shipped_keep_value(Redoubt__Version *version, const Redoubt__Version *mine);

/* No value of this version comes, and `base` (may be NULL) has none. */
bool shipped_is_missing(Redoubt__NewValue *const *values, size_t n, const Redoubt__Version *version,
                        const Redoubt__Secret *base);
/* Versions whose values have yet to come are not listed, nor are their labels: who reads the secret
 * finds a value behind all that it shows. Returns how many there were. */
size_t shipped_leave_out_missing(Redoubt__Secret *secret, Redoubt__NewValue *const *values,
                                 size_t n, const Redoubt__Secret *base);
/* What is known better here than where the version comes from: its digest, keys and last read.
 * `value` NULL: that of `base` stays. */
void shipped_localize(Redoubt__Version *version, const Redoubt__NewValue *value,
                      const Redoubt__Secret *base);

#endif
