/* Unpacks a secret's record without its unlabelled versions. A rotated secret soon has a hundred
 * such versions, and most requests need none of them. Cutting them out of the packed record is much
 * cheaper than unpacking them. The functions have no side effects. */
#ifndef STORAGE_SECRET_LABELLED_H
#define STORAGE_SECRET_LABELLED_H

#include "base/errc.h"
#include "storage/record.pb-c.h"

#include <stddef.h>
#include <stdint.h>

/* Works like record_unpack. The caller owns *ret, which is incomplete and must never be stored. */
MUSTCHECK enum errc secret_unpack_labelled(const uint8_t *data, size_t len, Redoubt__Secret **ret);

#endif
