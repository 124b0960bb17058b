#include "server/config/service_user.h"

#include <errno.h>
#include <grp.h>
#include <libgen.h>
#include <limits.h>
#include <linux/capability.h>
#include <pwd.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool find_owner(const char *data, struct stat *ret) {
    char copy[PATH_MAX];

    (void)snprintf(copy, sizeof(copy), "%s", data);
    return data[0] != '\0' && (stat(data, ret) == 0 || stat(dirname(copy), ret) == 0);
}

/* Drops all capabilities except those that packaging/programs.conf grants to a server that runs
 * rotation programs. These give no file access, and child programs do not inherit them. */
static void keep_capabilities_for_programs(void) {
    const uint32_t wanted = 1U << CAP_SETUID | 1U << CAP_SETGID | 1U << CAP_KILL;
    struct __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3};
    struct __user_cap_data_struct had[2] = {{0}}, kept[2] = {{0}};

    CHECK(syscall(SYS_capget, &header, had) == 0);
    kept[0].permitted = kept[0].effective = had[0].permitted & wanted;
    CHECK(syscall(SYS_capset, &header, kept) == 0);
}

enum errc service_user_become(const char *data, char out[SERVICE_USER_NAME], struct err *err) {
    const struct passwd *entry;
    struct stat st;
    gid_t group;

    out[0] = '\0';
    if (geteuid() != 0 || !find_owner(data, &st) || st.st_uid == 0) {
        return OK;
    }
    entry = getpwuid(st.st_uid);
    group = entry != NULL ? entry->pw_gid : st.st_gid;
    if (entry != NULL) {
        (void)snprintf(out, SERVICE_USER_NAME, "%s", entry->pw_name);
    } else {
        (void)snprintf(out, SERVICE_USER_NAME, "%ju", (uintmax_t)st.st_uid);
    }
    if ((entry != NULL ? initgroups(out, group) : setgroups(0, NULL)) != 0 ||
        prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0) != 0 || setresgid(group, group, group) != 0 ||
        setresuid(st.st_uid, st.st_uid, st.st_uid) != 0) {
        return err_set(err, ERR_ACCESS_DENIED,
                       "cannot switch to the user %s, who owns the data folder: %s", out,
                       strerror(errno));
    }
    keep_capabilities_for_programs();
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* changing the user resets this flag */
    return OK;
}
