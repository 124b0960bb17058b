/* Files of settings: any bytes are read as a node's configuration, as the list of rotation
 * functions and as a file of AWS's profiles. What is taken is whole; what is refused is refused
 * with a sentence that names the file. */
#include "base/check.h"
#include "net/aws/aws_file.h"
#include "server/config/config.h"
#include "server/config/function_file.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_refusal(enum errc code, const struct err *err, const char *path) {
    CHECK(code != ERR_NO_MEMORY && err->code == code);
    CHECK(strncmp(err->message, path, strlen(path)) == 0);
    CHECK(memchr(err->message, '\0', sizeof(err->message)) != NULL);
}

static void read_config(const char *path) {
    struct config *config = NULL;
    struct err err;
    enum errc code = config_load(path, &config, &err);

    if (code != OK) {
        check_refusal(code, &err, path);
        return;
    }
    CHECK(config->region[0] != '\0' && config->data[0] != '\0' && config->api_listen[0] != '\0');
    CHECK(config->workers >= 0 && config->n_peers <= LIMIT_PEERS);
    for (size_t i = 0; i < config->n_peers; i++) {
        CHECK(strcmp(config->peers[i].region, config->region) != 0);
        CHECK(config->peers[i].address[0] != '\0');
    }
    config_free(config);
}

static void read_functions(const char *path) {
    struct function_file functions = {0};
    struct err err;
    enum errc code = function_file_load(path, &functions, &err);

    if (code != OK) {
        check_refusal(code, &err, path);
        return;
    }
    function_file_free(&functions);
}

static void read_profiles(const char *path) {
    struct aws_file file;
    struct arena arena;
    struct err err;
    enum errc code;

    arena_init(&arena, SIZE_MAX / 2);
    code = aws_file_read(path, false, &arena, &file, &err);
    if (code != OK) {
        check_refusal(code, &err, path);
    } else {
        const char *region =
            aws_file_get(&file, aws_file_section(&file, "profile", "a b"), NULL, "region");
        CHECK(region == NULL || region[0] != '\0');
    }
    arena_fini(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    char path[64];
    int file = memfd_create("settings", MFD_CLOEXEC);

    CHECK(file >= 0 && write(file, data, size) == (ssize_t)size);
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
    read_config(path);
    read_functions(path);
    read_profiles(path);
    (void)close(file);
    return 0;
}
