#include "server/command/full_disk_exit.h"

#include "base/log.h"
#include "base/self.h"
#include "base/world.h"
#include "storage/engine/damage.h"
#include "storage/engine/full_disk.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { RESTART_PAUSE_MS = 1000 }; /* minimum time between two starts */

static char **arguments;
static uint64_t started_ms;
static int parent_signal; /* the PR_SET_PDEATHSIG signal, which `redoubt dev` sets for its nodes */
static atomic_int exit_status;
static const char *_Atomic command_folder;

/* The handlers use _exit: exit would run RocksDB's destructors while its threads still run. */
static void end_command(const struct err *err) {
    const char *folder = atomic_load(&command_folder);

    if (folder != NULL) {
        (void)rmdir(folder);
    }
    (void)dprintf(STDERR_FILENO, "redoubt: %s\n", err->message);
    _exit(EXIT_FAILURE);
}

static void end_server(const struct err *err) {
    LOG_ERROR("server.disk_full", F_STR("error", err->message), F_STR("action", "exit"));
    _exit(atomic_load(&exit_status));
}

/* Returns only if the program cannot be executed. */
static void execute_again(void) {
    const char *program = self_started_program();
    const uint64_t ran_ms = world_mono_ms(world_system()) - started_ms;

    if (ran_ms < RESTART_PAUSE_MS) {
        (void)usleep((useconds_t)(RESTART_PAUSE_MS - ran_ms) * 1000);
    }
    /* The re-executed server must not inherit the listening sockets or the store's lock. */
    (void)close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
    /* The parent-death signal is a per-thread attribute, and this may not be the main thread. Set
     * it again so that it survives the exec. */
    (void)prctl(PR_SET_PDEATHSIG, parent_signal);
    if (program != NULL) {
        (void)execv(program, arguments);
    }
}

static void restart_server(const struct err *err) {
    LOG_ERROR("server.disk_full", F_STR("error", err->message), F_STR("action", "restart"));
    execute_again();
    end_server(err);
}

static void restart_damaged_server(const struct err *err) {
    execute_again();
    abort();
}

void full_disk_exit_init(char **argv) {
    arguments = argv;
    (void)prctl(PR_GET_PDEATHSIG, &parent_signal);
    started_ms = world_mono_ms(world_system());
    full_disk_set_handler(end_command);
}

void full_disk_exit_removes(const char *folder) {
    atomic_store(&command_folder, folder);
}

void full_disk_exit_with(int status) {
    atomic_store(&exit_status, status);
    full_disk_set_handler(end_server);
}

void full_disk_exit_by_restart(void) {
    full_disk_set_handler(restart_server);
}

void damage_exit_by_restart(void) {
    damage_set_handler(restart_damaged_server);
}
