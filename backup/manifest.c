#include "backup/manifest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MANIFEST_MAX = 64 * 1024 };

struct naming {
    struct name_list *list;
    bool failed; /* memory ran out, so the list is incomplete */
};

static bool keep_name(void *arg, const char *name) {
    struct naming *naming = arg;
    struct name_list *list = naming->list;
    uint64_t number;

    if (!numbered_name_read(name, &number, NULL)) {
        return true;
    }
    if (list->n == list->room) {
        const size_t room = list->room > 0 ? 2 * list->room : 64;
        void *names = reallocarray(list->names, room, sizeof(*list->names));
        naming->failed = names == NULL;
        if (names == NULL) {
            return false;
        }
        list->names = names;
        list->room = room;
    }
    (void)snprintf(list->names[list->n], NUMBERED_NAME, "%.*s", (int)strcspn(name, "/"), name);
    list->n++;
    return true;
}

enum errc name_list_read(struct repository *repository, const char *folder, struct name_list *ret,
                         struct err *err) {
    struct naming naming = {.list = ret};
    enum errc code;

    *ret = (struct name_list){.n = 0};
    code = repository_list(repository, folder, keep_name, &naming, err);
    if (code == OK && naming.failed) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code != OK) {
        name_list_free(ret);
    }
    return code;
}

void name_list_free(struct name_list *list) {
    free(list->names);
    *list = (struct name_list){.n = 0};
}

uint64_t name_list_next(const struct name_list *list) {
    uint64_t number = 0;

    return list->n > 0 && numbered_name_read(list->names[list->n - 1], &number, NULL) ? number + 1
                                                                                      : 1;
}

size_t name_list_find(const struct name_list *list, const char *name) {
    size_t at = 0;

    while (at < list->n && strcmp(list->names[at], name) != 0) {
        at++;
    }
    return at;
}

size_t name_list_until(const struct name_list *list, int64_t at_ms) {
    size_t n = list->n;

    while (n > 0 && numbered_name_ms(list->names[n - 1]) > at_ms) {
        n--;
    }
    return n;
}

void backup_object(char out[TARGET_NAME], const char *name) {
    (void)snprintf(out, TARGET_NAME, BACKUPS_FOLDER "%s", name);
}

/* Checks the required fields, because a missing field would be read as 0 or as empty. */
static bool is_whole(const Redoubt__Backup *backup) {
    bool is_whole = backup->has_made_ms && backup->has_index && backup->has_state_hash &&
                    backup->n_layers > 0 && backup->n_layers <= LIMIT_BACKUP_LAYERS;

    for (size_t i = 0; is_whole && i < backup->n_layers; i++) {
        const Redoubt__BackupLayer *layer = backup->layers[i];
        is_whole = layer->id != NULL && target_part_is_valid(layer->id, strlen(layer->id)) &&
                   layer->has_row_pages && layer->has_digest_pages;
    }
    return is_whole;
}

enum errc backup_read(struct repository *repository, const char *name, Redoubt__Backup **ret,
                      struct err *err) {
    char object[TARGET_NAME];
    Redoubt__Backup *backup;
    struct buf plain;
    enum errc code;

    backup_object(object, name);
    buf_init(&plain, MANIFEST_MAX);
    code = repository_get(repository, object, &plain, err);
    if (code == OK) {
        backup = redoubt__backup__unpack(NULL, plain.len, plain.data);
        if (backup == NULL || !is_whole(backup)) {
            redoubt__backup__free_unpacked(backup, NULL);
            code = err_set(err, ERR_CORRUPT, "the manifest of backup %s is malformed", name);
        } else {
            *ret = backup;
        }
    }
    buf_fini(&plain);
    return code;
}

enum errc backup_write(struct repository *repository, const char *name,
                       const Redoubt__Backup *backup, struct err *err) {
    char object[TARGET_NAME];
    uint8_t *room;
    struct buf plain;
    enum errc code;

    backup_object(object, name);
    buf_init(&plain, MANIFEST_MAX);
    room = buf_reserve(&plain, redoubt__backup__get_packed_size(backup));
    if (room == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    plain.len = redoubt__backup__pack(backup, room);
    code = repository_put(repository, object, &plain, err);
    buf_fini(&plain);
    return code;
}

uint64_t backup_bytes(const Redoubt__Backup *backup) {
    uint64_t bytes = 0;

    for (size_t i = 0; i < backup->n_layers; i++) {
        bytes += backup->layers[i]->bytes;
    }
    return bytes;
}
