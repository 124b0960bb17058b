#include "rotation/due_list.h"

#include "base/metrics.h"

#include <stdio.h>
#include <stdlib.h>

enum { REST = 49 }; /* times as long as it took */

bool due_list_init(struct due_list *list) {
    *list = (struct due_list){.n = 0};
    list->items = calloc(LIMIT_ROTATION_WAITING, sizeof(*list->items));
    return list->items != NULL;
}

void due_list_fini(struct due_list *list) {
    free(list->items);
    list->items = NULL;
}

void due_list_forget(struct due_list *list) {
    list->n = list->n_gone = 0;
    list->is_cut = list->has_last = false;
    list->next_us = 0;
}

static void copy(struct due_item *item, const struct due *due) {
    (void)snprintf(item->account, sizeof(item->account), "%s", due->account);
    (void)snprintf(item->name, sizeof(item->name), "%s", due->name);
    item->due = (struct due){due->kind, due->due_ms, item->account, item->name};
    item->is_taken = false;
}

struct refill {
    struct due_list *list;
    bool (*is_wanted)(void *arg, const struct due *due);
    void *arg;
};

/* What others see to must not hide what is behind it. */
static bool keep(void *arg, const struct due *due) {
    const struct refill *refill = arg;
    struct due_list *list = refill->list;

    if (due->kind != DUE_ROTATE || !refill->is_wanted(refill->arg, due)) {
        return true;
    }
    list->is_cut = list->n == LIMIT_ROTATION_WAITING;
    if (!list->is_cut) {
        copy(&list->items[list->n++], due);
    }
    return !list->is_cut;
}

enum errc due_list_refresh(struct due_list *list, const struct view *view, int64_t now_ms,
                           bool (*is_wanted)(void *arg, const struct due *due), void *arg,
                           int *ret_rest_ms) {
    struct refill refill = {.list = list, .is_wanted = is_wanted, .arg = arg};
    const uint64_t began_us = metric_clock_us();
    enum errc code;

    while (list->n_gone < list->n && list->items[list->n_gone].is_taken) {
        list->n_gone++;
    }
    *ret_rest_ms = 0;
    if (list->n_gone < list->n && began_us < list->next_us) {
        *ret_rest_ms = (int)((list->next_us - began_us) / 1000) + 1;
        return OK;
    }
    list->n = list->n_gone = 0;
    list->is_cut = false;
    code = view_each_due(view, now_ms, NULL, keep, &refill);
    list->next_us = metric_clock_us() + REST * (metric_clock_us() - began_us);
    return code;
}

struct walk {
    struct due_list *list;
    size_t seen;
    bool is_over;
    bool (*each)(void *arg, const struct due *due);
    void *arg;
};

static bool see(void *arg, const struct due *due) {
    struct walk *walk = arg;

    if (due->kind == DUE_ROTATE) {
        walk->is_over = !walk->each(walk->arg, due) || ++walk->seen == LIMIT_ROTATION_LOOK;
    }
    if (walk->is_over) {
        copy(&walk->list->last, due);
    }
    return !walk->is_over;
}

enum errc due_list_behind(struct due_list *list, const struct view *view, int64_t now_ms,
                          bool (*each)(void *arg, const struct due *due), void *arg) {
    struct walk walk = {.list = list, .each = each, .arg = arg};
    const uint64_t began_us = metric_clock_us();
    struct due_item after;
    enum errc code;

    if (!list->is_cut) {
        list->has_last = false;
        return OK;
    }
    copy(&after, list->has_last ? &list->last.due : &list->items[list->n - 1].due);
    code = view_each_due(view, now_ms, &after.due, see, &walk);
    list->next_us += REST * (metric_clock_us() - began_us);
    list->has_last = code == OK && walk.is_over;
    return code;
}
