#include "storage/successors.h"

#include "base/check.h"

#include <stdio.h>
#include <string.h>

size_t successors_count(const Redoubt__Secret *secret) {
    return secret->successor != NULL ? 1 + secret->successor->n_others : 0;
}

Redoubt__Successor *successors_at(const Redoubt__Secret *secret, size_t at) {
    CHECK(at < successors_count(secret));
    return at == 0 ? secret->successor : secret->successor->others[at - 1];
}

Redoubt__Successor *successors_find(const Redoubt__Secret *secret, const char *region) {
    for (size_t i = 0; i < successors_count(secret); i++) {
        Redoubt__Successor *successor = successors_at(secret, i);
        if (successor->region != NULL && strcmp(successor->region, region) == 0) {
            return successor;
        }
    }
    return NULL;
}

bool successors_pause(const Redoubt__Secret *secret) {
    for (size_t i = 0; i < successors_count(secret); i++) {
        if (!successors_at(secret, i)->lets_rotate) {
            return true;
        }
    }
    return false;
}

void successors_write(const Redoubt__Secret *secret, char out[SUCCESSORS_TEXT]) {
    enum { ROOM_FOR_MORE = 24 };
    const size_t n = successors_count(secret);
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < n; i++) {
        const char *region = successors_at(secret, i)->region;
        if (len + 2 + strlen(region) + ROOM_FOR_MORE > SUCCESSORS_TEXT) {
            (void)snprintf(out + len, SUCCESSORS_TEXT - len, " and %zu more", n - i);
            return;
        }
        len +=
            (size_t)snprintf(out + len, SUCCESSORS_TEXT - len, "%s%s", i > 0 ? ", " : "", region);
    }
}
