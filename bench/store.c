#include "bench/store.h"

#include "base/check.h"
#include "base/folder.h"
#include "base/limits.h"
#include "base/world.h"
#include "storage/txn.h"

#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define ACCOUNT "123456789012"

enum { BATCH = 64, PIECE = 1024 * 1024 };

/* --- a folder --- */

static char scratch[256];

void scratch_make(void) {
    const char *tmp = getenv("TMPDIR");

    (void)snprintf(scratch, sizeof(scratch), "%s/redoubt-bench-XXXXXX", tmp ? tmp : "/tmp");
    CHECK(mkdtemp(scratch) != NULL);
}

void scratch_remove(void) {
    struct err err;

    must(folder_remove(scratch, &err), &err);
}

void scratch_use(const char *folder) {
    (void)snprintf(scratch, sizeof(scratch), "%s", folder);
}

const char *scratch_folder(void) {
    return scratch;
}

struct path in(const char *name) {
    struct path path;

    (void)snprintf(path.text, sizeof(path.text), "%s/%s", scratch, name);
    return path;
}

void must(enum errc code, const struct err *err) {
    if (code != OK) {
        (void)fprintf(stderr, "%s\n", err->message);
        exit(1);
    }
}

/* --- rows --- */

/* Resident memory, MiB. */
static unsigned peak_mib(void) {
    FILE *file = fopen("/proc/self/status", "r");
    char line[256];
    unsigned long kib = 0;

    CHECK(file != NULL);
    while (fgets(line, sizeof(line), file) != NULL) {
        if (strncmp(line, "VmHWM:", 6) == 0) {
            kib = strtoul(line + 6, NULL, 10);
        }
    }
    (void)fclose(file);
    return (unsigned)(kib / 1024);
}

static void reset_peak(void) {
    int fd = open("/proc/self/clear_refs", O_WRONLY | O_CLOEXEC);

    CHECK(fd >= 0 && write(fd, "5", 1) == 1);
    (void)close(fd);
}

/* Returns this process's CPU time, which a busy machine distorts less than the wall clock. */
static uint64_t cpu_ms(void) {
    struct timespec used;

    CHECK(clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0);
    return (uint64_t)used.tv_sec * 1000 + (uint64_t)used.tv_nsec / 1000000;
}

static struct { uint64_t ms, cpu_ms; } begun;

void step_begin(void) {
    reset_peak();
    begun.ms = world_mono_ms(world_system());
    begun.cpu_ms = cpu_ms();
}

void step_end(const char *what, uint64_t bytes) {
    const uint64_t ms = world_mono_ms(world_system()) - begun.ms;

    (void)printf("%-34s %8" PRIu64 " ms %8" PRIu64 " ms", what, ms, cpu_ms() - begun.cpu_ms);
    if (bytes > 0) {
        (void)printf(" %7.0f MiB/s", (double)bytes / 1048576 * 1000 / (double)(ms ? ms : 1));
    } else {
        (void)printf(" %13s", "");
    }
    (void)printf(" %6u MiB\n", peak_mib());
    (void)fflush(stdout);
}

void print_head(void) {
    (void)printf("%-34s %11s %11s %13s %10s\n", "", "time", "processor", "", "peak");
}

/* --- a store --- */

static void put(struct txn *txn, uint64_t number) {
    static uint8_t value[STORE_VALUE];
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Sealed sealed = REDOUBT__SEALED__INIT;
    char suffix[] = "AbCdEf";
    char description[] = "Credentials of the service's database";
    char name[64];

    (void)snprintf(name, sizeof(name), "prod/service-%" PRIu64 "/database", number);
    world_random(world_system(), value, sizeof(value));
    secret.name = name;
    secret.suffix = suffix;
    secret.description = description;
    secret.has_created_seq = 1;
    secret.created_seq = number;
    sealed.has_ciphertext = 1;
    sealed.ciphertext.data = value;
    sealed.ciphertext.len = sizeof(value);
    txn_put_secret(txn, ACCOUNT, &secret);
    txn_put_value(txn, ACCOUNT, name, "11111111-2222-3333-4444-555555555555", &sealed);
}

uint64_t store_fill(struct engine *engine, uint64_t index, uint64_t first, uint64_t last,
                    uint64_t step) {
    struct txn *txn = txn_new(engine);
    uint64_t waiting = 0;

    for (uint64_t number = first; number <= last; number += step) {
        put(txn, number);
        if (++waiting == BATCH) {
            txn_commit(txn, ++index);
            waiting = 0;
        }
    }
    txn_commit(txn, ++index);
    txn_free(txn);
    return index;
}

uint64_t store_hash(struct engine *engine) {
    struct view *view = view_new(engine);
    uint64_t hash = 0;

    CHECK(view_state_hash(view, &hash) == OK);
    view_free(view);
    return hash;
}

/* --- the reference --- */

static struct {
    size_t from_len;
    const char *to;
    uint64_t bytes;
} copying;

static void copy_file(const char *from, const char *to) {
    char *piece = malloc(PIECE);
    int in_fd = open(from, O_RDONLY | O_CLOEXEC);
    int out_fd = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t got;

    CHECK(piece != NULL && in_fd >= 0 && out_fd >= 0);
    while ((got = read(in_fd, piece, PIECE)) > 0) {
        CHECK(file_write_all(out_fd, piece, (size_t)got));
        copying.bytes += (uint64_t)got;
    }
    CHECK(got == 0 && fsync(out_fd) == 0);
    (void)close(in_fd);
    (void)close(out_fd);
    free(piece);
}

static int copy_one(const char *path, const struct stat *status, int type, struct FTW *walk) {
    char to[PATH_MAX];

    (void)status, (void)walk;
    (void)snprintf(to, sizeof(to), "%s%s", copying.to, path + copying.from_len);
    if (type == FTW_D) {
        CHECK(mkdir(to, 0700) == 0);
    } else {
        copy_file(path, to);
    }
    return 0;
}

uint64_t copy_synced(const char *from, const char *to) {
    copying.from_len = strlen(from);
    copying.to = to;
    copying.bytes = 0;
    CHECK(nftw(from, copy_one, 16, FTW_PHYS) == 0);
    return copying.bytes;
}
