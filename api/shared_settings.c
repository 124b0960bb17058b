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

bool setting_is_for_witness(const char *name) {
    return strncmp(name, "metrics.", strlen("metrics.")) == 0 ||
           strncmp(name, "node.log_", strlen("node.log_")) == 0;
}

static void narrow_entry(Redoubt__DirectoryEntry *entry) {
    size_t n = 0;

    for (size_t i = 0; entry != NULL && i < entry->settings->n_values; i++) {
        Redoubt__Tag *pair = entry->settings->values[i];

        if (setting_is_for_witness(pair->key)) {
            entry->settings->values[n++] = pair;
        } else {
            protobuf_c_message_free_unpacked(&pair->base, NULL);
        }
    }
    if (entry != NULL) {
        entry->settings->n_values = n;
    }
}

void shared_settings_narrow(struct shared_settings *settings) {
    narrow_entry(settings->of_all);
    narrow_entry(settings->of_region);
}

void settings_board_init(struct settings_board *board) {
    board->has_received = false;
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

void settings_board_receive(struct settings_board *board, const uint8_t *data, size_t len) {
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    board->has_received = len <= sizeof(board->received);
    board->received_len = board->has_received ? len : 0;
    if (board->received_len > 0) {
        memcpy(board->received, data, len);
    }
    CHECK(pthread_mutex_unlock(&board->lock) == 0);
}

static bool is_complete(const Redoubt__DirectoryEntry *entry) {
    bool is = entry == NULL || entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_SETTINGS;

    for (size_t i = 0; is && entry != NULL && i < entry->settings->n_values; i++) {
        is = entry->settings->values[i]->key != NULL && entry->settings->values[i]->value != NULL;
    }
    return is;
}

bool settings_board_read_received(struct settings_board *board, struct shared_settings *ret) {
    CHECK(pthread_mutex_lock(&board->lock) == 0);
    Redoubt__WitnessSettings *message =
        board->has_received
            ? redoubt__witness_settings__unpack(NULL, board->received_len, board->received)
            : NULL;

    CHECK(pthread_mutex_unlock(&board->lock) == 0);
    const bool is_valid =
        message != NULL && is_complete(message->of_all) && is_complete(message->of_region);

    if (is_valid) {
        *ret = (struct shared_settings){message->of_all, message->of_region};
        message->of_all = message->of_region = NULL;
        shared_settings_narrow(ret);
    }
    redoubt__witness_settings__free_unpacked(message, NULL);
    return is_valid;
}
