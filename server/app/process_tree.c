#include "server/app/process_tree.h"

#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The numbers of the fields in /proc/PID/stat, from proc(5). */
enum { FIELD_PARENT = 4, FIELD_GROUP = 5, FIELD_THREADS = 20, FIELD_START = 22 };
enum { STAT_TEXT = 1024, PATH_TEXT = 32 };

struct process {
    pid_t pid, parent, group;
    long long start; /* tells the process from a later one with the same id */
    bool is_member;
};

/* Returns false if the process has ended. */
static bool read_process(pid_t pid, struct process *ret) {
    long long fields[FIELD_START + 1];
    char path[PATH_TEXT], text[STAT_TEXT], *at;
    bool is_zombie;
    ssize_t len;
    int fd;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    len = read(fd, text, sizeof(text) - 1);
    (void)close(fd);
    text[len > 0 ? len : 0] = '\0';
    /* The command's name may contain any character, and ends at the last parenthesis. */
    at = strrchr(text, ')');
    if (at == NULL || strlen(at) < strlen(") S ")) {
        return false;
    }
    is_zombie = at[2] == 'Z';
    at += strlen(") S");
    for (int i = FIELD_PARENT; i <= FIELD_START; i++) {
        fields[i] = strtoll(at, &at, 10);
    }
    *ret = (struct process){.pid = pid,
                            .parent = (pid_t)fields[FIELD_PARENT],
                            .group = (pid_t)fields[FIELD_GROUP],
                            .start = fields[FIELD_START]};
    /* A process keeps its files and ports until its last thread has ended. */
    return !is_zombie || fields[FIELD_THREADS] > 1;
}

static bool is_our_proc(void) {
    char text[PATH_TEXT] = "";

    return readlink("/proc/self", text, sizeof(text) - 1) > 0 && strtol(text, NULL, 10) == getpid();
}

static int compare_pids(const void *a, const void *b) {
    return ((const struct process *)a)->pid - ((const struct process *)b)->pid;
}

/* Lists all processes in the order of their ids. The caller frees *ret. */
static size_t list_processes(struct process **ret) {
    DIR *proc = is_our_proc() ? opendir("/proc") : NULL;
    size_t n = 0, capacity = 0;

    for (const struct dirent *entry; proc != NULL && (entry = readdir(proc)) != NULL;) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);

        if (n == capacity) {
            struct process *grown = reallocarray(*ret, 2 * capacity + 256, sizeof(*grown));

            if (grown == NULL) {
                break;
            }
            *ret = grown;
            capacity = 2 * capacity + 256;
        }
        n += pid > 0 && read_process(pid, &(*ret)[n]) ? 1 : 0;
    }
    if (proc != NULL) {
        (void)closedir(proc);
    }
    if (n > 0) {
        qsort(*ret, n, sizeof(**ret), compare_pids);
    }
    return n;
}

static struct process *find(struct process *all, size_t n, pid_t pid) {
    const struct process wanted = {.pid = pid};

    return n > 0 ? bsearch(&wanted, all, n, sizeof(*all), compare_pids) : NULL;
}

void process_tree_update(struct process_tree *tree, pid_t root) {
    struct process *all = NULL;
    const size_t n = list_processes(&all);

    for (size_t i = 0; i < n; i++) {
        const struct process *known = find(tree->members, tree->n_members, all[i].pid);

        all[i].is_member = all[i].pid == root ||
                           (tree->group != 0 && all[i].group == tree->group) ||
                           (known != NULL && known->start == all[i].start);
    }
    /* Ids wrap around, so a child may precede its parent. */
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (size_t i = 0; i < n; i++) {
            const struct process *parent = all[i].is_member ? NULL : find(all, n, all[i].parent);

            if (parent != NULL && parent->is_member) {
                all[i].is_member = has_grown = true;
            }
        }
    }
    free(tree->members);
    tree->members = all;
    tree->n_members = 0;
    for (size_t i = 0; i < n; i++) {
        if (all[i].is_member && all[i].pid != root) {
            all[tree->n_members++] = all[i];
        }
    }
}

void process_tree_signal(const struct process_tree *tree, int number) {
    for (size_t i = 0; i < tree->n_members; i++) {
        struct process now;

        if (read_process(tree->members[i].pid, &now) && now.start == tree->members[i].start) {
            (void)kill(now.pid, number);
        }
    }
}

void process_tree_fini(struct process_tree *tree) {
    free(tree->members);
    *tree = (struct process_tree){.members = NULL};
}
