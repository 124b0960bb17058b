#include "jobs/last_time.h"

#include "base/folder.h"
#include "crypto/key_file.h"

#include <inttypes.h>
#include <stdio.h>

int64_t last_time_read(const char *data) {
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

bool last_time_write(const char *data, int64_t time_ms) {
    char path[PATH_MAX], text[32];
    const int len = snprintf(text, sizeof(text), "%" PRId64 "\n", time_ms);
    struct err err;

    return folder_path(path, data, "region-time", NULL, &err) == OK &&
           key_file_replace(path, KEY_FILE_PRIVATE, text, (size_t)len, &err) == OK;
}
