/* Starts the program of `redoubt run`. Main thread only.
 *
 * The program inherits what this process inherited: the environment, open files, the umask, and
 * ignored and blocked signals. base/child.h does the opposite, for the server's own helpers. */
#ifndef SERVER_APP_RUN_PROGRAM_H
#define SERVER_APP_RUN_PROGRAM_H

#include "base/errc.h"

#include <stddef.h>
#include <sys/types.h>

/* env, timeout and the shells use the same statuses. */
enum { RUN_EXIT_FAILED = 125, RUN_EXIT_NOT_EXECUTABLE = 126, RUN_EXIT_NOT_FOUND = 127 };

struct run_values;

/* Call this once, before the process changes any of its settings or opens a file that a
 * program would inherit. */
void run_program_note_inheritance(void);

/* A zeroed struct means that the user does not change. */
struct run_user {
    bool is_set;
    uid_t uid;
    gid_t gid;
    gid_t *groups; /* owned */
    size_t n_groups;
    char *variables[3]; /* owned; the entries for HOME, USER and LOGNAME */
};

/* Looks up USER or USER:GROUP, each of which is a name or a number. Call run_user_fini on *ret,
 * even after an error. */
MUSTCHECK enum errc run_user_find(const char *text, struct run_user *ret, struct err *err);
void run_user_fini(struct run_user *user);

/* The owner and mode of the files of --file. */
struct run_access {
    const struct run_user *owner; /* borrowed */
    mode_t mode;
};

struct run_program {
    char *const *arguments; /* borrowed; ends with NULL */
    struct run_user user;
    struct run_access files;
};

/* Returns how many bytes the system leaves for further variables. */
size_t run_program_room(const struct run_program *program);

/* Replaces this process. If that fails, returns the exit status and fills `err`. */
int run_program_exec(const struct run_program *program, const struct run_values *values,
                     struct err *err);

/* Starts a child, which is killed if this process dies. The caller must have blocked all signals.
 * Before the program runs, the child writes its id to the shared memory *victim, or the negative id
 * if it has its own group. Returns 0, or else the exit status for a failure that `err` describes.
 */
int run_program_spawn(const struct run_program *program, const struct run_values *values,
                      bool has_own_group, _Atomic(pid_t) *victim, pid_t *ret, struct err *err);

#endif
