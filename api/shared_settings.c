#include "api/shared_settings.h"

#include <string.h>

static enum errc read_entry(const struct view *view, const char *scope,
                            Redoubt__DirectoryEntry **ret) {
    struct directory_name name;

    return directory_name(&name, DIRECTORY_SETTINGS, "", scope)
               ? view_directory_entry(view, name.text, ret)
               : OK;
}

enum errc shared_settings_read(const struct view *view, const char *region,
                               struct shared_settings *ret) {
    *ret = (struct shared_settings){.of_all = NULL};
    const enum errc code = read_entry(view, SETTINGS_OF_ALL, &ret->of_all);

    return code == OK ? read_entry(view, region, &ret->of_region) : code;
}

void shared_settings_fini(struct shared_settings *settings) {
    redoubt__directory_entry__free_unpacked(settings->of_all, NULL);
    redoubt__directory_entry__free_unpacked(settings->of_region, NULL);
    *settings = (struct shared_settings){.of_all = NULL};
}

const char *settings_entry_find(const Redoubt__DirectoryEntry *entry, const char *name) {
    for (size_t i = 0; entry != NULL && i < entry->settings->n_values; i++) {
        if (strcmp(entry->settings->values[i]->key, name) == 0) {
            return entry->settings->values[i]->value;
        }
    }
    return NULL;
}

const char *shared_settings_find(const struct shared_settings *settings, const char *name) {
    const char *value = settings_entry_find(settings->of_region, name);

    return value != NULL ? value : settings_entry_find(settings->of_all, name);
}

void settings_board_init(struct settings_board *board) {
    board->report = (struct settings_report){.is_there = false};
    CHECK(pthread_mutex_init(&board->lock, NULL) == 0);
}

void settings_board_fini(struct settings_board *board) {
    CHECK(pthread_mutex_destroy(&board->lock) == 0);
}

void settings_board_publish(struct settings_board *board, const struct settings_report *report) {
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    board->report = *report;
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
}

void settings_board_read(struct settings_board *board, struct settings_report *ret) {
    if (board == NULL) {
        *ret = (struct settings_report){.is_there = false};
        return;
    }
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    *ret = board->report;
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
}
