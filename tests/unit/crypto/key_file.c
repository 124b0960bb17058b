/* Files of keys: who may read them besides us, and who not. */
#include "crypto/key_file.h"

#include "tests/unit/support/skip.h"

#include <endian.h>
#include <errno.h>
#include <linux/posix_acl_xattr.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <cmocka.h>

static char path[] = "/tmp/redoubt-key-XXXXXX";

static int setup(void **state) {
    int fd = mkstemp(path);

    return fd >= 0 && write(fd, "key", 3) == 3 ? close(fd) : -1;
}

static int teardown(void **state) {
    return unlink(path);
}

static enum errc read_it(enum key_file_kind kind) {
    struct secret content = {NULL, 0};
    struct err err;
    enum errc code = key_file_read(path, kind, 16, &content, &err);

    if (code == OK) {
        assert_int_equal(content.len, 3);
        assert_memory_equal(content.data, "key", 3);
        secret_fini(&content);
    }
    return code;
}

/* What the file's group may read is fine where the file belongs to root. */
static void test_modes(void **state) {
    static const struct {
        mode_t mode;
        enum errc of_root, of_another;
    } rows[] = {{0600, OK, OK},         {0400, OK, OK},         {0440, OK, ERR_IO},
                {0640, OK, ERR_IO},     {0660, ERR_IO, ERR_IO}, {0650, ERR_IO, ERR_IO},
                {0604, ERR_IO, ERR_IO}, {0620, ERR_IO, ERR_IO}, {0601, ERR_IO, ERR_IO},
                {0444, ERR_IO, ERR_IO}, {0644, ERR_IO, ERR_IO}};

    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        assert_int_equal(chmod(path, rows[i].mode), 0);
        assert_int_equal(read_it(KEY_FILE_PRIVATE),
                         geteuid() == 0 ? rows[i].of_root : rows[i].of_another);
        assert_int_equal(read_it(KEY_FILE_PUBLIC), OK);
        if (geteuid() == 0) {
            assert_int_equal(chown(path, 12345, 0), 0);
            assert_int_equal(read_it(KEY_FILE_PRIVATE), rows[i].of_another);
            assert_int_equal(chown(path, 0, 0), 0);
        }
    }
    assert_int_equal(chmod(path, 0600), 0);
}

enum { OWNER = 0x01, USER = 0x02, GROUP_OWNER = 0x04, GROUP = 0x08, MASK = 0x10, OTHER = 0x20 };

/* False where this file system has no access lists. */
static bool give_list(uint32_t user, unsigned group_owner, unsigned group) {
    struct {
        struct posix_acl_xattr_header header;
        struct posix_acl_xattr_entry entries[6];
    } list = {{htole32(POSIX_ACL_XATTR_VERSION)},
              {{htole16(OWNER), htole16(4), 0},
               {htole16(USER), htole16(4), htole32(user)},
               {htole16(GROUP_OWNER), htole16((uint16_t)group_owner), 0},
               {htole16(GROUP), htole16((uint16_t)group), htole32(12345)},
               {htole16(MASK), htole16(4), 0},
               {htole16(OTHER), 0, 0}}};

    if (setxattr(path, "system.posix_acl_access", &list, sizeof(list), 0) != 0) {
        assert_int_equal(errno, EOPNOTSUPP);
        return false;
    }
    return true;
}

/* As systemd gives a service its credentials: the mode looks like 0440. */
static void test_access_lists(void **state) {
    struct stat st;

    if (!give_list(geteuid(), 0, 0)) {
        skip_because("this file system has no access control lists");
    }
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0440);
    assert_int_equal(read_it(KEY_FILE_PRIVATE), OK);
    assert_true(give_list(geteuid() + 1, 0, 0));
    assert_int_equal(read_it(KEY_FILE_PRIVATE), ERR_IO);
    assert_true(give_list(geteuid(), 4, 0));
    assert_int_equal(read_it(KEY_FILE_PRIVATE), geteuid() == 0 ? OK : ERR_IO);
    assert_true(give_list(geteuid(), 0, 4));
    assert_int_equal(read_it(KEY_FILE_PRIVATE), ERR_IO);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_modes),
        cmocka_unit_test(test_access_lists),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
