/* A backup manager with clocks, a node and a root key manager that the test plays. */
#ifndef TESTS_UNIT_BACKUP_MANAGER_RIG_H
#define TESTS_UNIT_BACKUP_MANAGER_RIG_H

#include "tests/unit/backup/past.h"

#include "backup/manager/manager_internal.h"
#include "backup/rebuild.h"

#include <stdatomic.h>

enum { INTERVAL_MS = 3600 * 1000, CHECK_MS = 60 * 1000 };

static struct {
    struct past past;
    struct world past_world, world;
    char target[SCRATCH_PATH + 16];
    _Atomic int64_t wall_ms, region_ms; /* the region's; 0: not known yet */
    atomic_uint_fast64_t mono_ms, applied, held_from, disk_free;
    atomic_bool leads;
    const char *recovery_key; /* the file of the public half, or NULL */
} fake;

/* ---- What it is linked against here ---- */

bool node_is_current_leader(const struct node *node) {
    return fake.leads;
}
void node_status(const struct node *node, struct node_status *ret) {
    *ret = (struct node_status){
        .role = "leader", .applied = fake.applied, .disk_free = fake.disk_free};
}
void node_hold_log(struct node *node, uint64_t from) {
    fake.held_from = from;
}
int64_t region_clock_date_ms(const struct region_clock *clock) {
    return fake.wall_ms;
}
bool region_clock_reaches(const struct region_clock *clock, int64_t date_ms) {
    return fake.region_ms != 0 && date_ms <= fake.region_ms;
}
bool region_clock_may_remove(const struct region_clock *clock, int64_t date_ms) {
    return region_clock_reaches(clock, date_ms);
}
enum errc root_key_manager_ask(struct root_key_manager *manager, struct root_ask *ask) {
    static const uint8_t root[KEYRING_KEY] = {7}; /* as in past.h */

    ask->status.n_roots = 1;
    keyring_root_id(root, ask->status.ids[0]);
    buf_init(&ask->sealed[0], RECOVERY_SEALED_MAX);
    assert_int_equal(recovery_key_seal(ask->recovery_key, EAST, root, &ask->sealed[0]), OK);
    ask->done_cb(ask);
    return OK;
}

static inline int64_t fake_wall_ms(void *ctx) {
    return fake.wall_ms;
}
static inline uint64_t fake_mono_ms(void *ctx) {
    return fake.mono_ms;
}
static inline void system_random(void *ctx, void *out, size_t len) {
    world_random(world_system(), out, len);
}

static inline void pass(int64_t ms) {
    fake.wall_ms += ms;
    fake.region_ms += ms;
    fake.mono_ms += (uint64_t)ms;
}

static inline int setup(void **state) {
    past_init(&fake.past, &fake.past_world, 1);
    fake.world = (struct world){fake_wall_ms, fake_mono_ms, system_random, NULL};
    fake.wall_ms = fake.region_ms = fake.past.m.now_ms;
    fake.mono_ms = 1000;
    fake.applied = fake.past.m.index;
    fake.leads = true;
    fake.disk_free = UINT64_MAX;
    (void)snprintf(fake.target, sizeof(fake.target), "%s/kept", fake.past.folder);
    return 0;
}

static inline int teardown(void **state) {
    past_fini(&fake.past);
    return 0;
}

static inline struct backup_manager *make(uint64_t keep_ms) {
    const struct backup_manager_options options = {
        .region = EAST,
        .engine = fake.past.engine,
        .clock = (const struct region_clock *)&fake, /* it is there */
        .keyring = fake.past.keyring,
        .world = &fake.world,
        .data = fake.past.folder,
        .target = fake.target,
        .interval_ms = INTERVAL_MS,
        .keep_ms = keep_ms,
        .log_interval_ms = 1,
        .check_interval_ms = CHECK_MS,
        .recovery_key = fake.recovery_key,
    };
    struct backup_manager *manager = NULL;
    struct err err;

    expect_ok_or_say(backup_manager_new(&options, &manager, &err), &err);
    return manager;
}

static inline void write_some(unsigned n) {
    for (unsigned i = 0; i < n; i++) {
        change(&fake.past);
        fake.applied = fake.past.m.index;
    }
}

static inline void turn(struct backup_manager *manager) {
    (void)manager_send_log(manager);
    (void)manager_keep_backups(manager);
    (void)manager_keep_backups(manager); /* looks at what it has done */
}

static inline struct backup_status status_of(struct backup_manager *manager) {
    struct backup_status status;

    backup_manager_status(manager, &status);
    assert_string_equal(status.error, "");
    assert_string_equal(status.log_error, "");
    assert_string_equal(status.check_error, "");
    assert_string_equal(status.fault, "");
    return status;
}

static inline void finish(struct backup_manager *manager) {
    backup_manager_join(manager);
    backup_manager_free(manager);
}

static inline struct repository *open_target(void) {
    const struct repository_options options = {.target = {.place = fake.target},
                                               .region = EAST,
                                               .keyring = fake.past.keyring,
                                               .world = &fake.world};
    struct repository *repository = NULL;
    struct err err;

    expect_ok_or_say(repository_open(&options, &repository, &err), &err);
    return repository;
}

/* The newest state that the target gives back is that of the node. */
static inline void expect_all_safe(void) {
    char path[SCRATCH_PATH + 16];
    struct rebuild_options rebuild = {.region = EAST, .path = path, .at_ms = REBUILD_LATEST};
    struct rebuilt rebuilt;
    struct err err;

    (void)snprintf(path, sizeof(path), "%s/rebuilt", fake.past.folder);
    rebuild.repository = open_target();
    expect_ok_or_say(state_rebuild(&rebuild, &rebuilt, &err), &err);
    assert_int_equal(rebuilt.index, fake.past.m.index);
    engine_close(rebuilt.engine);
    scratch_remove(path);
    repository_close(rebuild.repository);
}

#endif
