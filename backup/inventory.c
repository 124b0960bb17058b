#include "backup/inventory.h"

#include "base/bytes.h"

#include <stdlib.h>
#include <string.h>

#define CHECKED_OBJECT "checked"

/* FORMAT.md describes the layout. */
enum { SAVED_VERSION = 1, SAVED_HEAD = 16, ROW_HEAD = 28 };
static const size_t saved_max = SAVED_HEAD + 4 * (size_t)LIMIT_BACKUP_FINDINGS +
                                (size_t)LIMIT_BACKUP_INVENTORY * (ROW_HEAD + INVENTORY_NAME);

void inventory_fini(struct inventory *inventory) {
    free(inventory->objects);
    *inventory = (struct inventory){.n = 0};
}

static size_t lower_bound(const struct inventory *inventory, const char *name) {
    size_t low = 0, high = inventory->sorted;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (strcmp(inventory->objects[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct inventory_object *inventory_find(const struct inventory *inventory, const char *name) {
    struct inventory_object *object = inventory_next(inventory, name, NULL);

    return object != NULL && strcmp(object->name, name) == 0 ? object : NULL;
}

struct inventory_object *inventory_next(const struct inventory *inventory, const char *prefix,
                                        const struct inventory_object *after) {
    const size_t at =
        after != NULL ? (size_t)(after - inventory->objects) + 1 : lower_bound(inventory, prefix);

    if (at >= inventory->sorted ||
        strncmp(inventory->objects[at].name, prefix, strlen(prefix)) != 0) {
        return NULL;
    }
    return &inventory->objects[at];
}

static bool make_room(struct inventory *inventory) {
    const size_t room = 2 * inventory->room + 64;
    void *objects;

    if (inventory->n < inventory->room) {
        return true;
    }
    objects = reallocarray(inventory->objects, room, sizeof(*inventory->objects));
    if (objects != NULL) {
        inventory->objects = objects;
        inventory->room = room;
    }
    return objects != NULL;
}

struct inventory_object *inventory_add(struct inventory *inventory, const char *name) {
    struct inventory_object *object = inventory_find(inventory, name);

    if (object != NULL) {
        return object;
    }
    if (strlen(name) >= INVENTORY_NAME || inventory->n == LIMIT_BACKUP_INVENTORY ||
        !make_room(inventory)) {
        inventory->is_full = true;
        return NULL;
    }
    object = &inventory->objects[inventory->n++];
    *object = (struct inventory_object){.state = OBJECT_UNREAD};
    memcpy(object->name, name, strlen(name) + 1);
    return object;
}

static int by_name(const void *left, const void *right) {
    const struct inventory_object *a = left, *b = right;

    return strcmp(a->name, b->name);
}

enum errc inventory_sort(struct inventory *inventory, struct err *err) {
    struct inventory_object *objects = inventory->objects;
    const bool was_full = inventory->is_full;

    if (inventory->sorted < inventory->n) {
        size_t n = 1;
        qsort(objects, inventory->n, sizeof(*objects), by_name);
        for (size_t i = 1; i < inventory->n; i++) {
            if (by_name(&objects[n - 1], &objects[i]) != 0) {
                objects[n++] = objects[i];
            } else {
                objects[n - 1].is_recent = objects[n - 1].is_recent || objects[i].is_recent;
            }
        }
        inventory->sorted = inventory->n = n;
    }
    inventory->is_full = false;
    return was_full ? err_set(err, ERR_NO_MEMORY,
                              "the target cannot be checked, because its objects do not fit into "
                              "memory (the limit is %d). Lower [backup] keep_days",
                              LIMIT_BACKUP_INVENTORY)
                    : OK;
}

void inventory_prune(struct inventory *inventory) {
    size_t n = 0;

    for (size_t i = 0; i < inventory->n; i++) {
        if (inventory->objects[i].is_needed) {
            inventory->objects[n++] = inventory->objects[i];
        }
    }
    inventory->sorted = inventory->n = n;
}

static void merge_object(struct inventory *inventory, const struct inventory_object *saved) {
    struct inventory_object *object = inventory_add(inventory, saved->name);

    if (object != NULL && object->state == OBJECT_UNREAD) {
        *object = *saved;
    } else if (object != NULL && saved->state != OBJECT_UNREAD && saved->state != object->state) {
        object->read_ms = 0;
    }
}

static void merge_rows(struct inventory *inventory, const uint8_t *row, size_t left) {
    struct inventory_object saved = {.name = ""};

    while (left >= ROW_HEAD) {
        const size_t shared = row[0], rest = row[1];
        if (shared > strlen(saved.name) || shared + rest >= INVENTORY_NAME ||
            left - ROW_HEAD < rest || row[2] > OBJECT_DAMAGED) {
            return;
        }
        memcpy(saved.name + shared, row + ROW_HEAD, rest);
        saved.name[shared + rest] = '\0';
        saved.state = (enum object_state)row[2];
        saved.is_settled = row[3] != 0;
        saved.read_ms = (int64_t)get_le64(row + 4);
        saved.end = get_le64(row + 12);
        saved.last_ms = (int64_t)get_le64(row + 20);
        merge_object(inventory, &saved);
        row += ROW_HEAD + rest;
        left -= ROW_HEAD + rest;
    }
}

static void merge(struct inventory *inventory, const struct buf *saved) {
    size_t n;

    if (saved->len < SAVED_HEAD || get_le32(saved->data) != SAVED_VERSION) {
        return;
    }
    n = get_le32(saved->data + 4);
    if (n > LIMIT_BACKUP_FINDINGS || saved->len < SAVED_HEAD + 4 * n) {
        return;
    }
    if (inventory->found_ms == 0) {
        inventory->found_ms = (int64_t)get_le64(saved->data + 8);
        inventory->n_reported = n;
        for (size_t i = 0; i < n; i++) {
            inventory->reported[i] = get_le32(saved->data + SAVED_HEAD + 4 * i);
        }
    }
    merge_rows(inventory, saved->data + SAVED_HEAD + 4 * n, saved->len - SAVED_HEAD - 4 * n);
}

enum errc inventory_load(struct inventory *inventory, struct repository *repository,
                         struct err *err) {
    struct buf saved;
    enum errc code;

    buf_init(&saved, saved_max);
    code = repository_get(repository, CHECKED_OBJECT, &saved, err);
    if (code == OK) {
        merge(inventory, &saved);
    }
    buf_fini(&saved);
    /* Ignore read errors other than ERR_UNAVAILABLE. For example, another user may have run `backup
     * verify` and saved an inventory that this process has no permission to read. */
    return code == ERR_UNAVAILABLE ? code : inventory_sort(inventory, err);
}

static void append_row(struct buf *out, const struct inventory_object *object, const char *before) {
    size_t shared = 0;

    while (before[shared] != '\0' && before[shared] == object->name[shared]) {
        shared++;
    }
    buf_append_u8(out, (uint8_t)shared);
    buf_append_u8(out, (uint8_t)strlen(object->name + shared));
    /* States after OBJECT_DAMAGED depend on this process's keys and permissions, so they are saved
     * as OBJECT_UNREAD. */
    buf_append_u8(out, (uint8_t)(object->state <= OBJECT_DAMAGED ? object->state : OBJECT_UNREAD));
    buf_append_u8(out, object->is_settled);
    buf_append_le64(out, (uint64_t)object->read_ms);
    buf_append_le64(out, object->end);
    buf_append_le64(out, (uint64_t)object->last_ms);
    buf_append_str(out, object->name + shared);
}

enum errc inventory_save(struct inventory *inventory, struct repository *repository,
                         struct err *err) {
    struct buf saved;
    enum errc code;

    buf_init(&saved, saved_max);
    buf_append_le32(&saved, SAVED_VERSION);
    buf_append_le32(&saved, (uint32_t)inventory->n_reported);
    buf_append_le64(&saved, (uint64_t)inventory->found_ms);
    for (size_t i = 0; i < inventory->n_reported; i++) {
        buf_append_le32(&saved, inventory->reported[i]);
    }
    for (size_t i = 0; i < inventory->n; i++) {
        append_row(&saved, &inventory->objects[i], i > 0 ? inventory->objects[i - 1].name : "");
    }
    code = saved.failed ? err_default(err, ERR_NO_MEMORY)
                        : repository_put(repository, CHECKED_OBJECT, &saved, err);
    inventory->has_changed = inventory->has_changed && code != OK;
    buf_fini(&saved);
    return code;
}
