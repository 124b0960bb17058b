#include "api/operations/pending_changes.h"

#include "api/operations/op.h"

#include <stdlib.h>
#include <string.h>

enum { BYTES_MAX = LIMIT_COMMAND / 2 };

/* A directory entry that an operation has read. */
struct row {
    struct directory_name name;
    bool was_there; /* the view has the entry, at `revision` */
    uint64_t revision;
    bool is_changed;
    uint8_t *packed; /* owned; the entry with all changes so far, or NULL if it does not exist */
    size_t len;
};

struct pending_changes {
    struct row *rows[LIMIT_DIRECTORY_COMMAND]; /* sorted by name */
    size_t n;
    size_t bytes;
};

struct pending_changes *pending_changes_new(void) {
    return calloc(1, sizeof(struct pending_changes));
}

void pending_changes_free(struct pending_changes *pending) {
    for (size_t i = 0; pending != NULL && i < pending->n; i++) {
        free(pending->rows[i]->packed);
        free(pending->rows[i]);
    }
    free(pending);
}

/* Returns the index of the entry, or the index at which to insert it. */
static size_t index_of(const struct pending_changes *pending, const char *name,
                       bool *ret_is_there) {
    size_t from = 0;
    size_t to = pending->n;

    *ret_is_there = false;
    while (from < to) {
        size_t middle = from + (to - from) / 2;
        int order = strcmp(pending->rows[middle]->name.text, name);
        if (order == 0) {
            *ret_is_there = true;
            return middle;
        }
        if (order < 0) {
            from = middle + 1;
        } else {
            to = middle;
        }
    }
    return from;
}

/* A NULL `entry` deletes the row's entry. */
static enum errc set(struct pending_changes *pending, struct row *row,
                     const Redoubt__DirectoryEntry *entry) {
    size_t len = entry != NULL ? redoubt__directory_entry__get_packed_size(entry) : 0;
    uint8_t *packed = entry != NULL ? malloc(len) : NULL;

    if (entry != NULL && packed == NULL) {
        return ERR_NO_MEMORY;
    }
    if (packed != NULL) {
        (void)redoubt__directory_entry__pack(entry, packed);
    }
    free(row->packed);
    pending->bytes += len;
    pending->bytes -= row->len;
    row->packed = packed;
    row->len = len;
    return pending->bytes > BYTES_MAX ? ERR_LIMIT_EXCEEDED : OK;
}

static enum errc bring(struct pending_changes *pending, const struct view *view, const char *name,
                       size_t at) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct row *row;
    enum errc code;

    if (pending->n == LIMIT_DIRECTORY_COMMAND) {
        return ERR_LIMIT_EXCEEDED;
    }
    code = view_directory_entry(view, name, &entry);
    if (code != OK) {
        return code;
    }
    row = calloc(1, sizeof(*row));
    if (row == NULL) {
        redoubt__directory_entry__free_unpacked(entry, NULL);
        return ERR_NO_MEMORY;
    }
    memcpy(row->name.text, name, strlen(name) + 1);
    row->was_there = entry != NULL;
    row->revision = entry != NULL ? entry->revision : 0;
    memmove(&pending->rows[at + 1], &pending->rows[at], (pending->n - at) * sizeof(*pending->rows));
    pending->rows[at] = row;
    pending->n++;
    code = set(pending, row, entry);
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return code;
}

enum errc pending_changes_read(struct pending_changes *pending, const struct view *view,
                               const char *name, Redoubt__DirectoryEntry **ret) {
    const struct row *row;
    bool is_there;
    size_t at;
    enum errc code;

    if (pending == NULL) {
        return view_directory_entry(view, name, ret);
    }
    *ret = NULL;
    at = index_of(pending, name, &is_there);
    code = is_there ? OK : bring(pending, view, name, at);
    if (code != OK) {
        return code;
    }
    row = pending->rows[at];
    if (row->packed != NULL) {
        *ret = redoubt__directory_entry__unpack(NULL, row->len, row->packed);
        return *ret != NULL ? OK : ERR_NO_MEMORY;
    }
    return OK;
}

static enum errc change(struct pending_changes *pending, const char *name,
                        const Redoubt__DirectoryEntry *entry) {
    bool is_there;
    size_t at = index_of(pending, name, &is_there);

    CHECK(is_there); /* an operation reads every entry before changing it */
    pending->rows[at]->is_changed = true;
    return set(pending, pending->rows[at], entry);
}

enum errc pending_changes_take(struct pending_changes *pending,
                               const Redoubt__DirectoryChange *from) {
    enum errc code = OK;

    for (size_t i = 0; i < from->n_deletes && code == OK; i++) {
        code = change(pending, from->deletes[i], NULL);
    }
    for (size_t i = 0; i < from->n_puts && code == OK; i++) {
        struct directory_name name;
        CHECK(directory_name_of(&name, from->puts[i]));
        code = change(pending, name.text, from->puts[i]);
    }
    return code;
}

/* --- the command --- */

static Redoubt__DirectoryExpected *expectation(const struct row *row, struct arena *arena) {
    Redoubt__DirectoryExpected *expected = arena_alloc(arena, sizeof(*expected));

    if (expected != NULL) {
        redoubt__directory_expected__init(expected);
        expected->name = arena_strdup(arena, row->name.text);
        expected->has_revision = row->was_there;
        expected->revision = row->revision;
    }
    return expected;
}

static void add(const struct row *row, struct arena *arena, Redoubt__DirectoryChange *command) {
    ProtobufCAllocator allocator = op_allocator(arena);
    Redoubt__DirectoryExpected *expected = expectation(row, arena);
    Redoubt__DirectoryEntry *entry;

    command->expected[command->n_expected++] = expected;
    if (!row->is_changed || expected == NULL) {
        return;
    }
    if (row->packed == NULL) {
        if (row->was_there) {
            command->deletes[command->n_deletes++] = expected->name;
        }
        return;
    }
    entry = redoubt__directory_entry__unpack(&allocator, row->len, row->packed);
    if (entry != NULL) {
        entry->has_revision = false;
        entry->has_epoch = false;
    }
    command->puts[command->n_puts++] = entry;
}

enum errc pending_changes_command(const struct pending_changes *pending, int64_t now_ms,
                                  struct arena *arena, Redoubt__DirectoryChange **ret) {
    Redoubt__DirectoryChange *command = arena_alloc(arena, sizeof(*command));
    void *expected = arena_alloc(arena, (pending->n + 1) * sizeof(*command->expected));
    void *puts = arena_alloc(arena, (pending->n + 1) * sizeof(*command->puts));
    void *deletes = arena_alloc(arena, (pending->n + 1) * sizeof(*command->deletes));

    if (arena->failed) {
        return ERR_NO_MEMORY;
    }
    redoubt__directory_change__init(command);
    command->has_now_ms = true;
    command->now_ms = now_ms;
    command->expected = expected;
    command->puts = puts;
    command->deletes = deletes;
    for (size_t i = 0; i < pending->n && !arena->failed; i++) {
        add(pending->rows[i], arena, command);
    }
    *ret = command->n_puts + command->n_deletes > 0 ? command : NULL;
    return arena->failed ? ERR_NO_MEMORY : OK;
}
