#include "state/commands/parts.h"

#include "state/commands/state.h"

#include <stdlib.h>
#include <string.h>

bool link_lacks(const Redoubt__Link *link, const Redoubt__Version *version) {
    if (link->part_revision == 0) {
        return version->revision > link->acked_revision;
    }
    if (version->revision > link->part_revision) {
        return true;
    }
    for (size_t i = 0; i < link->n_lacks; i++) {
        if (strcmp(link->lacks[i], version->id) == 0) {
            return true;
        }
    }
    return false;
}

static void forget_parts(Redoubt__Link *link) {
    texts_free(&link->lacks, &link->n_lacks);
    link->has_part_revision = false;
    link->part_revision = 0;
}

void link_note_part(Redoubt__Link *link, uint64_t revision, char *const *lacks, size_t n) {
    forget_parts(link);
    link->has_part_revision = true;
    link->part_revision = revision;
    link->lacks = must_calloc(n, sizeof(*link->lacks));
    for (size_t i = 0; i < n; i++) {
        link->lacks[link->n_lacks++] = text_dup(lacks[i]);
    }
}

void link_end_parts(Redoubt__Link *link, uint64_t revision) {
    if (link->part_revision <= revision) {
        forget_parts(link);
    }
}

void link_forget_acked(Redoubt__Link *link) {
    link->has_acked_revision = true;
    link->acked_revision = 0;
    forget_parts(link);
}
