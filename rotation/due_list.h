/* The rotations that are due, as the runner goes through them: with each one that ends, so the
 * first of them are read together and kept for a moment. The runner's thread. */
#ifndef ROTATION_DUE_LIST_H
#define ROTATION_DUE_LIST_H

#include "base/limits.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct due_item {
    struct due due; /* its texts are the next two */
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    bool is_taken; /* the runner's mark */
};

struct due_list {
    struct due_item *items; /* the oldest first; LIMIT_ROTATION_WAITING of them */
    size_t n;
    size_t n_gone;        /* the first so many are taken */
    bool is_cut;          /* more are due */
    uint64_t next_us;     /* monotonic: it is not read again before, unless all are taken */
    struct due_item last; /* of what is behind, how far that was seen */
    bool has_last;
};

/* False: no memory. */
MUSTCHECK bool due_list_init(struct due_list *list);
void due_list_fini(struct due_list *list);
/* What was kept is out of date: this node did not lead. */
void due_list_forget(struct due_list *list);

/* Reads anew unless that was done just now: of one core this takes a fiftieth, however much is due.
 * *ret_rest_ms: so long the list is kept; 0: it is new. Rotations that `is_wanted` rejects take no
 * room in the list. */
MUSTCHECK enum errc due_list_refresh(struct due_list *list, const struct view *view, int64_t now_ms,
                                     bool (*is_wanted)(void *arg, const struct due *due), void *arg,
                                     int *ret_rest_ms);
/* Those behind the list, LIMIT_ROTATION_LOOK of them with each call, again and again from its end
 * on: whoever has very many that are due and cannot begin hides nobody. Until the callback says
 * false. */
MUSTCHECK enum errc due_list_behind(struct due_list *list, const struct view *view, int64_t now_ms,
                                    bool (*each)(void *arg, const struct due *due), void *arg);

#endif
