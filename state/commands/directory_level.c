#include "state/commands/directory_level.h"

#include "storage/directory.h"

/* Returns 0 for an invalid name, because applying the command rejects such a name anyway. */
static unsigned level_of_name(const char *name) {
    const enum directory_kind kind = name != NULL ? directory_kind_of(name) : DIRECTORY_KINDS;

    return kind != DIRECTORY_KINDS ? directory_kind_level(kind) : 0;
}

static unsigned higher(unsigned a, unsigned b) {
    return a > b ? a : b;
}

/* Checking change->expected is enough, because it lists every entry that is written or deleted. */
unsigned directory_change_level(const Redoubt__DirectoryChange *change) {
    unsigned level = change->n_counts > 0 ? directory_kind_level(DIRECTORY_GROUP) : 0;

    for (size_t i = 0; i < change->n_expected; i++) {
        level = higher(level, level_of_name(change->expected[i]->name));
    }
    return level;
}

unsigned directory_copy_level(const Redoubt__DirectoryCopy *copy) {
    unsigned level = copy->to != NULL ? copy->to->level : 0;
    struct directory_name name;

    for (size_t i = 0; i < copy->n_puts; i++) {
        if (directory_name_of(&name, copy->puts[i])) {
            level = higher(level, level_of_name(name.text));
        }
    }
    for (size_t i = 0; i < copy->n_deletes; i++) {
        level = higher(level, level_of_name(copy->deletes[i]));
    }
    return level;
}
