#include "storage/secret_tags.h"

#include "base/text.h"

const Redoubt__Tag *secret_find_tag(const Redoubt__Secret *secret, const char *key) {
    for (size_t i = 0; i < secret->n_tags; i++) {
        if (texts_are_equal(secret->tags[i]->key, key)) {
            return secret->tags[i];
        }
    }
    return NULL;
}

bool secret_has_tag(const Redoubt__Secret *secret, const Redoubt__Tag *tag) {
    const Redoubt__Tag *own = secret_find_tag(secret, tag->key);

    return own != NULL && texts_are_equal(own->value, tag->value);
}

bool secret_tags_are_equal(const Redoubt__Secret *a, const Redoubt__Secret *b) {
    bool is_equal = a->n_tags == b->n_tags;

    for (size_t i = 0; is_equal && i < a->n_tags; i++) {
        is_equal = secret_has_tag(b, a->tags[i]);
    }
    return is_equal;
}
