#include "api/admin/kept_secrets.h"

#include "state/commands/secret_ops.h"

#include <inttypes.h>

struct opt_int kept_count_missing(const Redoubt__Overwritten *entry,
                                  const Redoubt__Secret *present) {
    int64_t n = 0;

    for (size_t i = 0; i < entry->secret->n_versions; i++) {
        const Redoubt__Version *version = entry->secret->versions[i];

        n += version->has_kind && !kept_value_is_in(version, present) ? 1 : 0;
    }
    return op_int(n);
}

enum errc kept_conflict_read(struct task *task, const char *id, Redoubt__Overwritten **ret) {
    const enum errc code = view_overwritten(task->view, admin_id(id), ret);

    if (code != OK || (*ret != NULL && !op_keep(task->arena, *ret))) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (*ret == NULL || (*ret)->group == NULL) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "%s keeps no conflict with the id %s. To see the ids: redoubt "
                       "failover-group conflicts",
                       task->service->region, id);
    }
    return OK;
}

struct listing {
    struct task *task;
    const struct kept_list *list;
    struct shape_list *rows;
    const char **next;
    unsigned scanned;
    enum errc code;
};

static bool list_entry(void *arg, const Redoubt__Overwritten *entry) {
    struct listing *listing = arg;
    const struct kept_list *list = listing->list;
    struct shape_list *rows = listing->rows;

    if ((entry->group != NULL) != list->has_conflicts) { /* conflicts follow all other entries */
        return false;
    }
    if (list->is_wanted(listing->task, entry)) {
        listing->code = list->fill_row(listing->task, entry,
                                       (char *)rows->items + rows->n++ * list->row_shape->size);
    }
    if (rows->n < LIMIT_BATCH_ITEMS && ++listing->scanned < LIMIT_LIST_SCAN) {
        return listing->code == OK;
    }
    *listing->next = arena_printf(listing->task->arena, "%016" PRIx64, entry->id);
    return false;
}

enum errc kept_list_read(struct task *task, const struct kept_list *list, const char *after,
                         struct shape_list *ret_rows, const char **ret_next) {
    const uint64_t first = list->has_conflicts ? OVERWRITTEN_CONFLICTS : 0;
    struct listing listing = {.task = task, .list = list, .rows = ret_rows, .next = ret_next};

    if (after[0] != '\0' && admin_id(after) <= first) {
        return admin_bad_cursor(task);
    }
    enum errc code = admin_list_new(task, ret_rows, list->row_shape, LIMIT_BATCH_ITEMS);
    if (code == OK) {
        code = view_each_overwritten(task->view, after[0] != '\0' ? admin_id(after) : first,
                                     list_entry, &listing);
    }
    return code == OK ? listing.code : code;
}
