/* Reads and applies the stored commands of tests/golden/v1/commands. */
#ifndef TESTS_UNIT_STATE_COMMANDS_GOLDEN_COMMANDS_H
#define TESTS_UNIT_STATE_COMMANDS_GOLDEN_COMMANDS_H

#include "base/bytes.h"
#include "tests/unit/state/commands/commands.h"

enum { GOLDEN_MAX = 4096 };

static uint8_t golden[GOLDEN_MAX];

/* The bytes of NAME.hex, in `golden`. */
static inline size_t load(const char *name) {
    char path[256];
    char text[2 * GOLDEN_MAX + 2];
    FILE *file;
    size_t len;

    (void)snprintf(path, sizeof(path), "tests/golden/v1/commands/%s.hex", name);
    file = fopen(path, "r");
    if (file == NULL) {
        fail_msg("%s is missing", path);
        return 0;
    }
    len = fread(text, 1, sizeof(text) - 1, file);
    (void)fclose(file);
    while (len > 0 && text[len - 1] == '\n') {
        len--;
    }
    assert_int_equal(len % 2, 0);
    assert_true(hex_decode(text, len, golden, len / 2));
    return len / 2;
}

static inline Redoubt__Result *apply_golden(struct machine *m, const char *name) {
    size_t len = load(name);
    return machine_apply_bytes(m, golden, len);
}

#endif
