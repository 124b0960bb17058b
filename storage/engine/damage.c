#include "storage/engine/damage.h"

#include "base/folder.h"
#include "base/log.h"
#include "storage/engine/engine_inner.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#define DAMAGE_FILE "DAMAGED"
/* DAMAGE_FILE holds one line, "WORD: error message". The program reads only the word. */
static const char *const words[] = {[DAMAGE_FOUND] = "damaged", [DAMAGE_FATAL] = "fatal"};

static _Atomic(damage_fn *) handler;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* serializes the writers of the file */

static int open_file(const char *path, int flags) {
    char file[PATH_MAX];
    struct err ignored;

    return folder_path(file, path, DAMAGE_FILE, NULL, &ignored) == OK
               ? open(file, flags | O_CLOEXEC, 0600)
               : -1;
}

enum damage damage_read(const char *path) {
    const int fd = open_file(path, O_RDONLY);
    char first = '\0';

    if (fd < 0) {
        return DAMAGE_NONE;
    }
    (void)!read(fd, &first, 1);
    (void)close(fd);
    return first == words[DAMAGE_FATAL][0] ? DAMAGE_FATAL : DAMAGE_FOUND;
}

bool damage_record(const char *path, enum damage damage, const struct err *cause) {
    if (damage_read(path) >= damage) {
        return false;
    }
    const int fd = open_file(path, O_WRONLY | O_CREAT | O_TRUNC);
    struct err ignored;
    const bool is_recorded = fd >= 0 &&
                             dprintf(fd, "%s: %s\n", words[damage], cause->message) > 0 &&
                             fsync(fd) == 0 && folder_sync(path, &ignored) == OK;

    if (fd >= 0) {
        (void)close(fd);
    }
    LOG_ERROR("storage.damaged", F_STR("error", cause->message),
              F_STR("detail", "a table of this node's store is damaged. The node rebuilds itself "
                              "if its region has healthy nodes. Otherwise restore a backup"));
    return is_recorded;
}

void engine_note_damage(struct engine *engine, enum damage damage, const struct err *cause) {
    damage_fn *const run = atomic_load(&handler);

    if (cause->code != ERR_CORRUPT || engine->path == NULL ||
        (atomic_exchange(&engine->is_damaged, true) && damage != DAMAGE_FATAL)) {
        return;
    }
    CHECK(pthread_mutex_lock(&lock) == 0);
    if (damage_record(engine->path, damage, cause) && damage == DAMAGE_FATAL && run != NULL) {
        run(cause);
    }
    CHECK(pthread_mutex_unlock(&lock) == 0);
}

bool engine_is_damaged(const struct engine *engine) {
    return atomic_load(&engine->is_damaged);
}

void damage_set_handler(damage_fn *new_handler) {
    atomic_store(&handler, new_handler);
}
