#include "jobs/clock_guard.h"

#include "base/folder.h"
#include "base/log.h"
#include "crypto/key_file.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    HOUR_MS = 60 * 60 * 1000,
    LEAP_MS = 24 * HOUR_MS,
    DOUBT_MS = 10 * 60 * 1000,
    SAVE_MS = HOUR_MS,
};

/* Returns 0 if no time is saved. */
static int64_t read_time(const char *data) {
    char path[PATH_MAX];
    struct err err;
    FILE *file =
        folder_path(path, data, "region-time", NULL, &err) == OK ? fopen(path, "re") : NULL;
    int64_t time_ms = 0;

    if (file == NULL) {
        return 0;
    }
    if (fscanf(file, "%" SCNd64, &time_ms) != 1 || time_ms < 0) {
        time_ms = 0;
    }
    (void)fclose(file);
    return time_ms;
}

static bool write_time(const char *data, int64_t time_ms) {
    char path[PATH_MAX], text[32];
    const int len = snprintf(text, sizeof(text), "%" PRId64 "\n", time_ms);
    struct err err;

    return folder_path(path, data, "region-time", NULL, &err) == OK &&
           key_file_replace(path, KEY_FILE_PRIVATE, text, (size_t)len, &err) == OK;
}

static void believe(struct clock_guard *guard, int64_t now_ms, uint64_t mono_ms, bool has_leapt) {
    guard->ahead_ms = now_ms - (int64_t)mono_ms;
    guard->has_believed = true;
    guard->has_warned = false;
    guard->leap_ms = 0;
    if (has_leapt || mono_ms >= guard->saves_ms) {
        guard->saves_ms = mono_ms + SAVE_MS;
        if (!write_time(guard->data, now_ms)) {
            LOG_WARN("jobs.region_time",
                     F_STR("error", "cannot write the file 'region-time' in the data folder"));
        }
    }
}

/* A doubted time is not saved, so a restart begins the doubt again. */
void clock_guard_update(struct clock_guard *guard, int64_t now_ms, uint64_t mono_ms, bool leads) {
    if (guard->data == NULL) {
        return;
    }
    if (!guard->is_loaded) {
        const int64_t saved_ms = read_time(guard->data);

        guard->ahead_ms = (saved_ms != 0 ? saved_ms : now_ms) - (int64_t)mono_ms;
        guard->is_loaded = true;
    }
    const int64_t leap_ms = now_ms - (int64_t)mono_ms - guard->ahead_ms;
    /* While a node runs, the region's clock has already held a jump ahead back for an hour. */
    const bool has_leapt = leap_ms < -LEAP_MS || (leap_ms > LEAP_MS && !guard->has_believed);

    if (has_leapt && guard->leap_ms == 0) {
        guard->until_ms = mono_ms + DOUBT_MS;
    }
    if (!has_leapt || mono_ms >= guard->until_ms) {
        believe(guard, now_ms, mono_ms, has_leapt);
        return;
    }
    guard->leap_ms = leap_ms;
    if (leads && leap_ms > 0 && !guard->has_warned) {
        LOG_WARN("clock.leap", F_I64("ahead_hours", leap_ms / HOUR_MS),
                 F_U64("removes_in_s", (guard->until_ms - mono_ms) / 1000));
        guard->has_warned = true;
    }
}
