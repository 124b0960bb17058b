/* Reads and compares the tags of secrets. Any thread may call these functions. */
#ifndef STORAGE_SECRET_TAGS_H
#define STORAGE_SECRET_TAGS_H

#include "storage/record.pb-c.h"

#include <stdbool.h>

/* Returns NULL if the secret has no tag with this key. The result is borrowed from `secret`. */
const Redoubt__Tag *secret_find_tag(const Redoubt__Secret *secret, const char *key);
/* Returns true if the secret has a tag with the same key and value. */
bool secret_has_tag(const Redoubt__Secret *secret, const Redoubt__Tag *tag);
/* The order of the tags does not matter. */
bool secret_tags_are_equal(const Redoubt__Secret *a, const Redoubt__Secret *b);

#endif
