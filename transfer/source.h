/* The interface through which an import reads secrets from another service or a file. Each
 * implementation embeds it as the first member of its own struct. One thread. */
#ifndef TRANSFER_SOURCE_H
#define TRANSFER_SOURCE_H

#include "base/errc.h"
#include "transfer/moved_secret.h"

#include <stddef.h>
#include <stdint.h>

struct source {
    /* Returns the next secret, owned, or NULL after the last. An error ends the source. A failure
     * that affects only one secret is reported in that secret's `problem`. */
    enum errc (*next)(struct source *source, struct moved_secret **ret, struct err *err);
    /* NULL if `next` returns complete secrets. Otherwise `next` returns only metadata, and `fill`
     * replaces `n` such secrets with complete ones. It skips secrets that have a problem. */
    enum errc (*fill)(struct source *source, struct moved_secret **secrets, size_t n,
                      struct err *err);
    /* Reads only the policies, for a dry run. A source with `fill` must have this too. */
    enum errc (*fill_policies)(struct source *source, struct moved_secret **secrets, size_t n,
                               struct err *err);
    void (*free)(struct source *source);
    uint64_t n_expected; /* the total number of secrets known so far; 0 if unknown */
};

static inline void source_free(struct source *source) {
    if (source != NULL) {
        source->free(source);
    }
}

#endif
