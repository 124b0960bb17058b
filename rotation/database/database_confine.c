#include "rotation/database/database_confine.h"

#include "base/check.h"
#include "base/self.h"

#include <fcntl.h>
#include <linux/landlock.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum {
    KNOWS_SCOPES = 6, /* version of Landlock */
    /* To abstract sockets and by signals; the header may be older than the kernel. */
    ALL_SCOPES = 3,
};

#define READ_FILES   LANDLOCK_ACCESS_FS_READ_FILE
#define READ_FOLDERS (READ_FILES | LANDLOCK_ACCESS_FS_READ_DIR | LANDLOCK_ACCESS_FS_EXECUTE)
/* All that its first version knows. */
#define ALL_ACCESS   (LANDLOCK_ACCESS_FS_MAKE_SYM * 2 - 1)

struct rules {
    uint64_t files;
    uint64_t network;
    uint64_t scopes;
};

static void allow(int rules, const char *path) {
    struct landlock_path_beneath_attr rule = {.parent_fd = open(path, O_PATH | O_CLOEXEC)};
    struct stat file;

    if (rule.parent_fd < 0) {
        return; /* what is not there needs no rule */
    }
    if (fstat(rule.parent_fd, &file) == 0) {
        rule.allowed_access = S_ISDIR(file.st_mode) ? READ_FOLDERS : READ_FILES;
        (void)syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &rule, 0);
    }
    (void)close(rule.parent_fd);
}

static long landlock_version(void) {
    return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

bool database_can_confine(void) {
    return landlock_version() > 0;
}

void database_confine(const char *ca) {
    static const char *const readable[] = {"/usr",
                                           "/lib",
                                           "/lib64",
                                           "/etc/ssl",
                                           "/etc/pki",
                                           "/etc/crypto-policies",
                                           "/etc/gnutls",
                                           "/etc/ld.so.cache",
                                           "/etc/nsswitch.conf",
                                           "/etc/passwd",
                                           "/etc/group",
                                           "/etc/localtime",
                                           "/dev/urandom",
                                           "/dev/null"};
    const struct rules wanted = {.files = ALL_ACCESS,
                                 .scopes = landlock_version() >= KNOWS_SCOPES ? ALL_SCOPES : 0};
    const int rules = (int)syscall(SYS_landlock_create_ruleset, &wanted, sizeof(wanted), 0);

    if (rules < 0) {
        return;
    }
    for (size_t i = 0; i < ARRAY_LEN(readable); i++) {
        allow(rules, readable[i]);
    }
    allow(rules, ca);
    if (self_bundled_libraries() != NULL) {
        allow(rules, self_bundled_libraries());
    }
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0) {
        (void)syscall(SYS_landlock_restrict_self, rules, 0);
    }
    (void)close(rules);
}
