#include "server/disk_reserve.h"

#include "base/disk_space.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/world.h"
#include "cluster/raft/node.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define RESERVE_FOLDER "reserve"

enum {
    PIECES = 8,
    START_PIECES = 2, /* this many pieces (reserve files) are kept for the next startup */
    POLL_MS = 250,
    RETRY_MS = 10 * 1000,    /* delay after a failed allocation */
    BLOCK = 64 * 1024,       /* the size of a reserve file is a multiple of this */
    STAT_BLOCK = 512,        /* the unit of st_blocks */
    AUDIT_LOW = 1024 * 1024, /* the audit file needs space if less than this is preallocated */
    /* At startup, RocksDB flushes up to 64 MiB of write-ahead log and allocates a new log. */
    START_BYTES = 128 * 1024 * 1024,
    /* The store and the audit trail preallocate about this much at their first writes. For
     * SETTLE_MS after startup, refill() leaves that much extra space free for them. */
    SETTLE_BYTES = 64 * 1024 * 1024,
    SETTLE_MS = 1000,
};

uint64_t disk_reserve_size(const struct disk_reserve *reserve) {
    return PIECES * reserve->piece;
}

static bool piece_path(const struct disk_reserve *reserve, unsigned number, char out[PATH_MAX]) {
    const char name[] = {(char)('0' + number), '\0'};

    return folder_path(out, reserve->data, RESERVE_FOLDER, name, NULL) == OK;
}

static uint64_t piece_bytes(const struct disk_reserve *reserve, unsigned number) {
    UNZEROED char path[PATH_MAX];
    struct stat file;
    uint64_t allocated;

    if (!piece_path(reserve, number, path) || lstat(path, &file) != 0) {
        return 0;
    }
    /* Use the file's size if it is larger, because ZFS updates st_blocks seconds after a write. */
    allocated = (uint64_t)file.st_blocks * STAT_BLOCK;
    return allocated > (uint64_t)file.st_size ? allocated : (uint64_t)file.st_size;
}

static bool has_piece(const struct disk_reserve *reserve, unsigned number) {
    return reserve->piece > 0 && piece_bytes(reserve, number) >= reserve->piece;
}

static void remove_piece(const struct disk_reserve *reserve, unsigned number) {
    char path[PATH_MAX];

    if (piece_path(reserve, number, path)) {
        (void)unlink(path);
    }
}

/* Counts the reserve files on disk, because an operator may have deleted some of them. */
static unsigned count_pieces(struct disk_reserve *reserve) {
    unsigned held = 0;

    for (unsigned number = 0; number < PIECES; number++) {
        held += has_piece(reserve, number);
    }
    atomic_store(&reserve->held, held);
    metric_set(METRIC_DISK_HELD, (int64_t)(held * reserve->piece));
    return held;
}

/* The fallback if fallocate reserves no space. The bytes are random, so that a compressing file
 * system cannot shrink them. */
static bool write_random(int fd, uint64_t size) {
    uint8_t block[BLOCK];
    bool is_done = true;

    for (uint64_t at = 0; is_done && at < size; at += sizeof(block)) {
        world_random(world_system(), block, sizeof(block));
        is_done = file_write_all(fd, block, sizeof(block));
    }
    return is_done;
}

/* FALLOC_FL_KEEP_SIZE leaves the file's length at 0, so that copies of the data folder do not
 * include the reserve. Returns 0 or an errno. */
static int add_piece(const struct disk_reserve *reserve, unsigned number) {
    char path[PATH_MAX], folder[PATH_MAX];
    int fd, error = 0;

    if (!piece_path(reserve, number, path) ||
        folder_path(folder, reserve->data, RESERVE_FOLDER, NULL, NULL) != OK) {
        return ENAMETOOLONG;
    }
    (void)mkdir(folder, 0700); /* open() below reports a failure */
    (void)unlink(path);
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return errno;
    }
    if ((fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)reserve->piece) != 0 &&
         errno != EOPNOTSUPP) ||
        (!has_piece(reserve, number) && !write_random(fd, reserve->piece))) {
        error = errno;
        (void)unlink(path);
    }
    (void)close(fd);
    return error;
}

/* Creates reserve files until `wanted` exist, leaving `keep_free` bytes. Returns 0 or an errno. */
static int grow(struct disk_reserve *reserve, unsigned wanted, uint64_t keep_free) {
    unsigned held = count_pieces(reserve);
    int error = 0;

    for (unsigned number = 0; number < PIECES && held < wanted && error == 0; number++) {
        if (!has_piece(reserve, number) &&
            disk_free_bytes(reserve->data) >= keep_free + reserve->piece) {
            error = add_piece(reserve, number);
            held = count_pieces(reserve);
        }
    }
    return error;
}

static void log_release(const struct disk_reserve *reserve, uint64_t bytes, const char *purpose) {
    char mount[PATH_MAX];

    LOG_WARN("node.reserve_released", F_STR("disk", disk_mount_point(reserve->data, mount)),
             F_U64("bytes", bytes), F_STR("for", purpose),
             F_STR("detail", "the disk is full, so the node is using its emergency space. Free "
                             "some space on this disk"));
}

/* Deletes one reserve file. Returns false instead if only the files kept for startup are left. The
 * caller holds the lock. */
static bool release_piece(struct disk_reserve *reserve, const char *purpose) {
    unsigned number = PIECES - 1;

    if (count_pieces(reserve) <= START_PIECES) {
        return false;
    }
    while (number > 0 && !has_piece(reserve, number)) {
        number--;
    }
    remove_piece(reserve, number);
    (void)count_pieces(reserve);
    log_release(reserve, reserve->piece, purpose);
    return true;
}

bool disk_reserve_has_spare(void *arg) {
    const struct disk_reserve *reserve = arg;

    return atomic_load(&reserve->held) > START_PIECES;
}

/* Makes room for a Raft log entry of `bytes`. The entry needs twice its size, because it is first
 * logged and then applied to the store. The store's flushes need another 1.5 times the size of a
 * reserve file. If less is free, one reserve file is deleted. More are deleted only while the entry
 * itself does not fit. */
void disk_reserve_spend(void *arg, uint64_t bytes) {
    struct disk_reserve *reserve = arg;
    const uint64_t free_bytes = disk_free_bytes(reserve->data);
    uint64_t freed = 0;

    if (free_bytes >= 2 * bytes + reserve->piece / 2 * 3) {
        return;
    }
    CHECK(pthread_mutex_lock(&reserve->lock) == 0);
    while ((freed == 0 || free_bytes + freed < 2 * bytes) && release_piece(reserve, "log")) {
        freed += reserve->piece;
    }
    CHECK(pthread_mutex_unlock(&reserve->lock) == 0);
}

/* Recreates missing reserve files, but leaves 150% of `threshold` free. A node that ran low on
 * space accepts writes again at 125%, so refilling never keeps it from accepting writes. */
static int refill(struct disk_reserve *reserve) {
    const bool is_settled = world_mono_ms(world_system()) >= reserve->started_ms + SETTLE_MS;
    const uint64_t keep_free = reserve->threshold / 2 * 3;
    const int error = is_settled ? 0 : grow(reserve, START_PIECES, keep_free);

    return error != 0 ? error : grow(reserve, PIECES, keep_free + (is_settled ? 0 : SETTLE_BYTES));
}

static uint64_t poll_disk(void *arg) {
    struct disk_reserve *reserve = arg;
    const bool was_short = atomic_load(&reserve->held) < PIECES;
    int error;

    CHECK(pthread_mutex_lock(&reserve->lock) == 0);
    if (metric_now(METRIC_AUDIT_RESERVED, AUDIT_LOW) < AUDIT_LOW &&
        disk_free_bytes(reserve->data) < reserve->piece / 2) {
        (void)release_piece(reserve, "audit");
    }
    error = refill(reserve);
    CHECK(pthread_mutex_unlock(&reserve->lock) == 0);
    if (error != 0 && !reserve->has_failed) {
        LOG_WARN("node.reserve_failed", F_STR("folder", reserve->data),
                 F_STR("error", strerrordesc_np(error)));
    }
    reserve->has_failed = error != 0;
    if (was_short && atomic_load(&reserve->held) == PIECES) {
        LOG_INFO("node.reserve_complete", F_U64("bytes", disk_reserve_size(reserve)));
    }
    return error != 0 ? RETRY_MS : POLL_MS;
}

void disk_reserve_open(struct disk_reserve *reserve, const char *data, uint64_t threshold) {
    const uint64_t piece = node_deletion_floor(threshold) / 4 / BLOCK * BLOCK;
    const bool is_needed =
        disk_free_bytes(data) < (threshold < START_BYTES ? threshold : (uint64_t)START_BYTES);
    uint64_t freed = 0;

    *reserve = (struct disk_reserve){.data = data, .threshold = threshold, .piece = piece};
    CHECK(pthread_mutex_init(&reserve->lock, NULL) == 0);
    for (unsigned number = 0; number < PIECES; number++) {
        const uint64_t bytes = piece_bytes(reserve, number);
        /* A reserve file is too large if disk_reserve_mib was lowered since the last run. */
        if (bytes > 0 && (is_needed || bytes >= piece + BLOCK)) {
            reserve->held_at_start += has_piece(reserve, number);
            remove_piece(reserve, number);
            freed += bytes;
        }
    }
    if (is_needed && freed > 0) {
        log_release(reserve, freed, "start");
    }
}

void disk_reserve_start(struct disk_reserve *reserve) {
    metric_set(METRIC_DISK_HELD_TARGET, (int64_t)disk_reserve_size(reserve));
    reserve->started_ms = world_mono_ms(world_system());
    /* Recreate as many of the files that disk_reserve_open deleted as fit on the disk, because the
     * next startup may need them too. */
    (void)grow(reserve, reserve->held_at_start, reserve->piece / 2);
    if (reserve->piece > 0) {
        (void)refill(reserve); /* if this fails, poll_disk retries and logs the error */
        ticker_start(&reserve->ticker, "disk-reserve", POLL_MS, poll_disk, reserve);
    }
}

void disk_reserve_close(struct disk_reserve *reserve) {
    if (reserve->data != NULL) {
        ticker_join(&reserve->ticker);
        CHECK(pthread_mutex_destroy(&reserve->lock) == 0);
    }
}
