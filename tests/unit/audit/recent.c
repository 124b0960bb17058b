/* Lines from the newest back are those from the oldest on, however long, in however many files,
 * also while one is put aside. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "audit/files.h"
#include "audit/recent.h"
#include "tests/unit/storage/scratch.h"
#include "tests/unit/support/seed.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { FILES = 4, LINES = 40, LONG = 600 * 1024 };

static char folder[SCRATCH_PATH];
static char path[SCRATCH_PATH + 8];

static int setup(void **state) {
    scratch_make(folder);
    (void)snprintf(path, sizeof(path), "%s/log", folder);
    return 0;
}

static int teardown(void **state) {
    scratch_remove(folder);
    return 0;
}

static size_t lengths[LINES];

/* Each line is one letter, again and again. */
static void assert_line(const struct audit_line *line, unsigned number) {
    const char letter[] = {(char)('a' + number % 26), '\0'};

    assert_int_equal(line->len, lengths[number]);
    assert_int_equal(strspn(line->text, letter), line->len);
}

static void write_files(unsigned seed) {
    unsigned line = 0;

    for (unsigned file = FILES; file-- > 0;) {
        char name[AUDIT_PATH];
        FILE *out;
        audit_file_name(path, file, name);
        out = fopen(name, "w");
        assert_non_null(out);
        for (; line < (FILES - file) * LINES / FILES; line++) {
            lengths[line] = 1 + (size_t)rand_r(&seed) % (rand_r(&seed) % 8 == 0 ? LONG : 300);
            for (size_t i = 0; i < lengths[line]; i++) {
                assert_true(fputc('a' + (int)(line % 26), out) >= 0);
            }
            assert_true(fputc('\n', out) >= 0);
        }
        assert_int_equal(fclose(out), 0);
    }
}

static void test_back_to_the_first(void **state) {
    const unsigned seed = (unsigned)fresh_seed();
    struct audit_recent *recent;
    struct audit_line line;

    write_files(seed);
    recent = audit_recent_new(path, FILES);
    for (unsigned i = LINES; i-- > 0;) {
        assert_true(audit_recent_line(recent, &line));
        assert_line(&line, i);
        if (i == LINES - 2) { /* the trail goes on in a new file */
            char from[AUDIT_PATH], to[AUDIT_PATH];
            for (unsigned file = FILES; file-- > 0;) {
                audit_file_name(path, file, from);
                audit_file_name(path, file + 1, to);
                assert_int_equal(rename(from, to), 0);
            }
            assert_int_equal(fclose(fopen(path, "w")), 0);
        }
        if (i == LINES / FILES) {
            break; /* the oldest file is beyond what is kept now */
        }
    }
    assert_false(audit_recent_line(recent, &line));
    audit_recent_free(recent);
}

static void test_nothing_there(void **state) {
    struct audit_recent *recent = audit_recent_new("/nowhere/at/all", FILES);
    struct audit_line line;

    assert_false(audit_recent_line(recent, &line));
    assert_false(audit_recent_line(recent, &line));
    audit_recent_free(recent);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_back_to_the_first, setup, teardown),
        cmocka_unit_test(test_nothing_there)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
