#include "server/app/run_program.h"

#include "base/shell.h"
#include "server/app/run_plan.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    FDS_MAX = 1024, /* this process opens far fewer files, and each gets the lowest free number */
    GROUPS_MAX = 65536,
    USER_TEXT = 256,
    PID_ENTRY = 32,
    /* The kernel also stores the program's path, and the interpreter's line of a script. */
    EXEC_RESERVE = 2 * PATH_MAX,
};

static struct {
    char **variables; /* NULL if memory ran out */
    size_t n_variables;
    mode_t umask;
    sigset_t blocked, ignored;
    bool is_open[FDS_MAX];
} inherited;

void run_program_note_inheritance(void) {
    while (environ[inherited.n_variables] != NULL) {
        inherited.n_variables++;
    }
    inherited.variables = calloc(inherited.n_variables + 1, sizeof(char *));
    if (inherited.variables != NULL) {
        memcpy(inherited.variables, environ, inherited.n_variables * sizeof(char *));
    }
    inherited.umask = umask(077);
    (void)sigprocmask(SIG_BLOCK, NULL, &inherited.blocked);
    (void)sigemptyset(&inherited.ignored);
    for (int number = 1; number < NSIG; number++) {
        struct sigaction action;

        if (sigaction(number, NULL, &action) == 0 && action.sa_handler == SIG_IGN) {
            (void)sigaddset(&inherited.ignored, number);
        }
    }
    /* The kernel discards the status of children while SIGCHLD is ignored. */
    (void)signal(SIGCHLD, SIG_DFL);
    for (int fd = 0; fd < FDS_MAX; fd++) {
        inherited.is_open[fd] = fcntl(fd, F_GETFD) >= 0;
    }
}

/* --- the user --- */

/* The largest id is excluded, because setresuid takes it to mean "no change". */
static bool read_id(const char *text, unsigned *ret) {
    const size_t len = strspn(text, "0123456789");
    const unsigned long long id = strtoull(text, NULL, 10);

    *ret = (unsigned)id;
    return len > 0 && text[len] == '\0' && id < UINT_MAX;
}

static bool set_user_variables(struct run_user *user, const char *name, const char *home) {
    const char *const entries[][2] = {{"HOME", home}, {"USER", name}, {"LOGNAME", name}};

    for (size_t i = 0; i < ARRAY_LEN(entries); i++) {
        if (asprintf(&user->variables[i], "%s=%s", entries[i][0], entries[i][1]) < 0) {
            user->variables[i] = NULL;
            return false;
        }
    }
    return true;
}

static enum errc find_groups(const char *group, const struct passwd *account, struct run_user *user,
                             struct err *err) {
    const struct group *entry = group != NULL ? getgrnam(group) : NULL;
    int n = GROUPS_MAX;

    if (group == NULL) {
        user->gid = account->pw_gid;
        user->groups = calloc(GROUPS_MAX, sizeof(gid_t));
        if (user->groups == NULL ||
            getgrouplist(account->pw_name, user->gid, user->groups, &n) < 0) {
            return err_default(err, ERR_NO_MEMORY);
        }
        user->n_groups = (size_t)n;
    } else if (entry != NULL) {
        user->gid = entry->gr_gid;
    } else if (!read_id(group, &user->gid)) {
        return err_set(err, ERR_INVALID_PARAMETER, "this machine has no group '%.300s'", group);
    }
    return OK;
}

enum errc run_user_find(const char *text, struct run_user *ret, struct err *err) {
    const size_t len = strcspn(text, ":");
    const char *group = text[len] == ':' ? text + len + 1 : NULL;
    const struct passwd *account;
    char name[USER_TEXT];

    *ret = (struct run_user){.is_set = true};
    (void)snprintf(name, sizeof(name), "%.*s", (int)len, text);
    account = getpwnam(name);
    if (account == NULL && !read_id(name, &ret->uid)) {
        return err_set(err, ERR_INVALID_PARAMETER, "this machine has no user '%s'", name);
    }
    account = account != NULL ? account : getpwuid(ret->uid);
    if (account == NULL && group == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the user %s has no account, so its group is unknown. Use --user %s:GROUP",
                       name, SHELL(name));
    }
    ret->uid = account != NULL ? account->pw_uid : ret->uid;
    if (!set_user_variables(ret, account != NULL ? account->pw_name : name,
                            account != NULL ? account->pw_dir : "/")) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return find_groups(group, account, ret, err);
}

void run_user_fini(struct run_user *user) {
    for (size_t i = 0; i < ARRAY_LEN(user->variables); i++) {
        free(user->variables[i]);
    }
    free(user->groups);
    *user = (struct run_user){.is_set = false};
}

/* --- the environment --- */

static size_t size_of(char *const *texts, size_t n_max) {
    size_t size = 0;

    for (size_t i = 0; texts != NULL && i < n_max && texts[i] != NULL; i++) {
        size += strlen(texts[i]) + 1 + sizeof(char *);
    }
    return size;
}

size_t run_program_room(const struct run_program *program) {
    const size_t limit = (size_t)sysconf(_SC_ARG_MAX);
    const size_t used = EXEC_RESERVE + size_of(program->arguments, SIZE_MAX) +
                        size_of(inherited.variables, SIZE_MAX) +
                        size_of(program->user.variables, ARRAY_LEN(program->user.variables));

    return limit > used ? limit - used : 0;
}

static bool has_same_name(const char *entry, const char *other) {
    const size_t len = strcspn(entry, "=");

    return len == strcspn(other, "=") && strncmp(entry, other, len) == 0;
}

/* Another user must not get our access key. The key is also dropped if a secret supplies one,
 * because our session token would spoil that key. */
static bool is_inherited(const struct run_program *program, const struct run_values *values,
                         const char *entry) {
    static const char *const access_key[] = {"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY",
                                             "AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN",
                                             "AWS_CREDENTIAL_EXPIRATION"};

    for (size_t i = 0; i < ARRAY_LEN(access_key); i++) {
        if (has_same_name(entry, access_key[i]) &&
            (program->user.is_set || run_values_has(values, access_key[0]))) {
            return false;
        }
    }
    for (size_t i = 0; program->user.is_set && i < ARRAY_LEN(program->user.variables); i++) {
        if (has_same_name(entry, program->user.variables[i])) {
            return false;
        }
    }
    return !run_values_has(values, entry);
}

/* The caller frees the array, whose strings are borrowed. Returns NULL if memory runs out. */
static char **environment_new(const struct run_program *program, const struct run_values *values) {
    const struct run_user *user = &program->user;
    const size_t n_max = inherited.n_variables + ARRAY_LEN(user->variables) + values->n_variables;
    char **entries = inherited.variables != NULL ? calloc(n_max + 1, sizeof(char *)) : NULL;
    size_t n = 0;

    if (entries == NULL) {
        return NULL;
    }
    for (size_t i = 0; i < inherited.n_variables; i++) {
        if (is_inherited(program, values, inherited.variables[i])) {
            entries[n++] = inherited.variables[i];
        }
    }
    for (size_t i = 0; user->is_set && i < ARRAY_LEN(user->variables); i++) {
        if (!run_values_has(values, user->variables[i])) {
            entries[n++] = user->variables[i];
        }
    }
    for (size_t i = 0; i < values->n_variables; i++) {
        entries[n++] = (char *)values->variables[i].data;
    }
    return entries;
}

/* --- becoming the program; this may follow a fork, so it takes no lock and allocates nothing ---
 */

struct failure {
    bool is_about_user;
    int error;
};

/* systemd addresses its sockets and its watchdog to a process id. */
static void readdress(char **entries, const char *name, pid_t parent, char out[PID_ENTRY]) {
    (void)snprintf(out, PID_ENTRY, "%s=%d", name, (int)parent);
    for (; *entries != NULL; entries++) {
        if (strcmp(*entries, out) == 0) {
            (void)snprintf(out, PID_ENTRY, "%s=%d", name, (int)getpid());
            *entries = out;
            return;
        }
    }
}

static bool become_user(const struct run_user *user) {
    if (!user->is_set || (geteuid() != 0 && user->uid == geteuid() && user->gid == getegid())) {
        return true;
    }
    /* A caller that is not root would pass on the capability to change the user back. */
    (void)prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
    return setgroups(user->n_groups, user->groups) == 0 &&
           setresgid(user->gid, user->gid, user->gid) == 0 &&
           setresuid(user->uid, user->uid, user->uid) == 0;
}

static void restore_inheritance(void) {
    /* libcurl opens some descriptors without O_CLOEXEC. */
    for (int fd = 0; fd < FDS_MAX; fd++) {
        if (!inherited.is_open[fd]) {
            (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
        }
    }
    (void)umask(inherited.umask);
    for (int number = 1; number < NSIG; number++) {
        (void)signal(number, sigismember(&inherited.ignored, number) == 1 ? SIG_IGN : SIG_DFL);
    }
    (void)sigprocmask(SIG_SETMASK, &inherited.blocked, NULL);
}

static bool is_on_path(const char *name) {
    char path[PATH_MAX];

    for (const char *at = getenv("PATH"); at != NULL;) {
        const int len = (int)strcspn(at, ":");

        (void)snprintf(path, sizeof(path), "%.*s%s%s", len, at, len > 0 ? "/" : "", name);
        if (access(path, F_OK) == 0) {
            return true;
        }
        at = at[len] == ':' ? at + len + 1 : NULL;
    }
    return false;
}

/* `parent` is 0 if this process has not forked. execvpe searches our PATH, not that of `entries`.
 */
static struct failure become_program(const struct run_program *program, char **entries,
                                     pid_t parent) {
    const char *name = program->arguments[0];
    int error;

    if (!become_user(&program->user)) {
        return (struct failure){.is_about_user = true, .error = errno};
    }
    /* A change of the user clears this setting, so it comes afterwards. */
    if (parent != 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)) {
        return (struct failure){.error = ESRCH};
    }
    restore_inheritance();
    (void)execvpe(name, program->arguments, entries);
    error = errno;
    /* execvpe also reports EACCES if it merely could not search a folder. */
    return (struct failure){
        .error =
            error == EACCES && strchr(name, '/') == NULL && !is_on_path(name) ? ENOENT : error};
}

/* --- starting --- */

static int explain(const struct run_program *program, struct failure failure, struct err *err) {
    if (failure.is_about_user) {
        (void)err_set(err, ERR_ACCESS_DENIED, "cannot change to the user %u: %s. --user needs root",
                      (unsigned)program->user.uid, strerror(failure.error));
        return RUN_EXIT_FAILED;
    }
    (void)err_set(err, ERR_IO, "cannot run '%.600s': %s", program->arguments[0],
                  strerror(failure.error));
    return failure.error == ENOENT || failure.error == ENOTDIR ? RUN_EXIT_NOT_FOUND
                                                               : RUN_EXIT_NOT_EXECUTABLE;
}

int run_program_exec(const struct run_program *program, const struct run_values *values,
                     struct err *err) {
    char **entries = environment_new(program, values);
    const struct failure failure =
        entries != NULL ? become_program(program, entries, 0) : (struct failure){.error = ENOMEM};

    free(entries);
    return explain(program, failure, err);
}

static _Noreturn void run_child(const struct run_program *program, char **entries, pid_t parent,
                                int report) {
    char listen_pid[PID_ENTRY], watchdog_pid[PID_ENTRY];
    struct failure failure;

    readdress(entries, "LISTEN_PID", parent, listen_pid);
    readdress(entries, "WATCHDOG_PID", parent, watchdog_pid);
    failure = become_program(program, entries, parent);
    (void)!write(report, &failure, sizeof(failure));
    _exit(RUN_EXIT_FAILED);
}

int run_program_spawn(const struct run_program *program, const struct run_values *values,
                      bool has_own_group, _Atomic(pid_t) *victim, pid_t *ret, struct err *err) {
    char **entries = environment_new(program, values);
    const pid_t parent = getpid();
    struct failure failure = {.error = 0};
    int report[2];
    pid_t child;

    if (entries == NULL || pipe2(report, O_CLOEXEC) != 0) {
        failure.error = entries == NULL ? ENOMEM : errno;
        free(entries);
        return explain(program, failure, err);
    }
    child = fork();
    if (child == 0) {
        if (has_own_group) {
            (void)setpgid(0, 0);
        }
        atomic_store(victim, has_own_group ? -getpid() : getpid());
        run_child(program, entries, parent, report[1]);
    }
    failure.error = child < 0 ? errno : 0;
    free(entries);
    (void)close(report[1]);
    /* A successful exec closes the pipe without a report. */
    if (child > 0 && read(report[0], &failure, sizeof(failure)) > 0) {
        (void)waitpid(child, NULL, 0);
    }
    (void)close(report[0]);
    *ret = failure.error == 0 ? child : 0;
    return failure.error == 0 ? 0 : explain(program, failure, err);
}
