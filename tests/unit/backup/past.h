/* A node whose log and backups go to a folder: what the tests of backups have in common. Random,
 * from a seed. */
#ifndef TESTS_UNIT_BACKUP_PAST_H
#define TESTS_UNIT_BACKUP_PAST_H

#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"

#include "backup/archive.h"
#include "backup/take.h"
#include "state/fsm.h"
#include "storage/engine/log_store.h"
#include "tests/unit/storage/scratch.h"

#include <inttypes.h>

enum { STEPS = 600, MOST = STEPS + 16, NAMES = 12 };

/* The node, beside the machine that gives it its commands. */
struct past {
    struct machine m;
    struct buf tape;
    struct engine *engine;
    struct fsm *fsm;
    struct keyring *keyring;
    struct repository *repository;
    struct archive *archive;
    struct archive
        *former; /* of a leader that does not know yet that it is none any more; or NULL */
    char folder[SCRATCH_PATH];
    uint64_t rng;
    uint64_t hashes[MOST]; /* of the state, by index */
    int64_t dates[MOST];
    int jump;                 /* so many changes are still dated by a clock that is ahead */
    uint64_t backed_up[MOST]; /* indexes of backups */
    size_t n_backups;
};

static inline void expect_ok_or_say(enum errc code, const struct err *err) {
    if (code != OK) {
        fail_msg("%s: %s", errc_name(code), err->message);
    }
}

static inline int below(struct past *past, unsigned n) {
    uint64_t z = (past->rng += 0x9e3779b97f4a7c15u);

    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return (int)((z ^ (z >> 31)) % n);
}

static inline void drop_result(void *arg, uint64_t index, unsigned place, Redoubt__Result *result) {
    command_result_free(result);
}

static inline void ignore_dirty(void *arg, const char *region) {
}

enum { JUMP_MS = 3600 * 1000 };

/* What the machine has just applied goes through the node's log and state machine. */
static inline void follow(struct past *past) {
    static const struct fsm_callbacks callbacks = {.result = drop_result, .dirty = ignore_dirty};
    const uint64_t index = past->m.index;
    const struct core_entry entry = {
        .term = 1, .type = CORE_COMMAND, .data = past->tape.data + 4, .len = past->tape.len - 4};
    const struct log_entry row = {
        .term = 1, .type = CORE_COMMAND, .data = entry.data, .len = entry.len};
    struct log_batch *batch = log_batch_new(past->engine);
    struct view *view;
    struct err err;

    log_batch_append(batch, index, &row, 1);
    expect_ok_or_say(log_batch_commit(batch, &err), &err);
    log_batch_free(batch);
    fsm_apply(past->fsm, index, &entry, 1, &callbacks);
    view = view_new(past->engine);
    assert_int_equal(view_state_hash(view, &past->hashes[index]), OK);
    view_free(view);
    past->dates[index] = past->m.now_ms;
    buf_reset(&past->tape);
}

/* --- what happens --- */

static inline void change(struct past *past) {
    static const char *const names[NAMES] = {"a", "b", "c", "d", "e", "f",
                                             "g", "h", "i", "j", "k", "l"};
    char token[32], text[32];
    struct call call = {.name = names[below(past, NAMES)], .suffix = "AbCdEf", .token = token};

    (void)snprintf(token, sizeof(token), "token-%d-%" PRIu64, below(past, 1000), past->m.index);
    (void)snprintf(text, sizeof(text), "text-%d", below(past, 1000));
    call.text = text;
    past->m.now_ms += 1 + below(past, below(past, 10) == 0 ? 30000 : 1000);
    switch (below(past, 4)) {
    case 0:
        call.deletion_ms = past->m.now_ms; /* at once */
        command_result_free(do_delete(&past->m, &call));
        break;
    case 1:
        command_result_free(do_put(&past->m, &call));
        break;
    default:
        command_result_free(do_create(&past->m, &call));
    }
    follow(past);
    if (past->jump > 0 && --past->jump == 0) {
        past->m.now_ms -= JUMP_MS;
    }
}

/* The leader's clock goes ahead, and comes back after some changes. */
static inline void jump(struct past *past) {
    if (past->jump == 0) {
        past->m.now_ms += JUMP_MS;
        past->jump = 1 + below(past, 10);
    }
}

/* The log loses its beginning, as behind a snapshot: also what was not sent yet. */
static inline void cut_log(struct past *past) {
    const struct log_snapshot snapshot = {.index = past->m.index, .term = 1};
    struct log_batch *batch = log_batch_new(past->engine);
    struct err err;

    log_batch_snapshot(batch, &snapshot, snapshot.index + 1);
    assert_int_equal(log_batch_commit(batch, &err), OK);
    log_batch_free(batch);
}

static inline void take_in(struct past *past, const char *series) {
    const struct take_options options = {
        .repository = past->repository, .engine = past->engine, .series = series};
    struct taken taken;
    struct err err;

    expect_ok_or_say(backup_take(&options, &taken, &err), &err);
    assert_int_equal(taken.index, past->m.index);
    past->backed_up[past->n_backups++] = taken.index;
}

static inline void take(struct past *past) {
    take_in(past, archive_series(past->archive));
}

static inline void send_of(struct past *past, struct archive *archive) {
    char series[NUMBERED_NAME];
    struct err err;

    (void)snprintf(series, sizeof(series), "%s", archive_series(archive));
    expect_ok_or_say(archive_send(archive, &err), &err);
    assert_int_equal(archive_sent(archive), past->m.index);
    if (strcmp(series, archive_series(archive)) != 0) {
        take_in(past, archive_series(archive)); /* another history begins with a backup */
    }
}

static inline void send_log(struct past *past) {
    send_of(past, past->archive);
}

/* Another node leads, and goes on with what it finds. */
static inline void change_leader(struct past *past) {
    archive_free(past->former);
    past->former = past->archive;
    past->archive = archive_new(past->repository, past->engine);
}

/* --- its beginning and end --- */

static inline int64_t wall_ms(void *ctx) {
    return ((const struct past *)ctx)->m.now_ms;
}

static inline uint64_t mono_ms(void *ctx) {
    const struct past *past = ctx;

    return (uint64_t)(past->m.now_ms - (past->jump > 0 ? JUMP_MS : 0));
}

static inline void random_bytes(void *ctx, void *out, size_t len) {
    for (size_t i = 0; i < len; i++) {
        ((uint8_t *)out)[i] = (uint8_t)below(ctx, 256);
    }
}

/* The region has not applied its first command yet. */
static inline void past_open(struct past *past, struct world *world, uint64_t seed) {
    static const uint8_t root[KEYRING_KEY] = {7};
    char target[SCRATCH_PATH + 16];
    struct repository_options options = {
        .target = {.place = target}, .region = EAST, .world = world};
    struct err err;

    *past = (struct past){.rng = seed};
    *world = (struct world){wall_ms, mono_ms, random_bytes, past};
    scratch_make(past->folder);
    (void)snprintf(target, sizeof(target), "%s/target", past->folder);
    past->keyring = keyring_new(root, EAST, world_system());
    options.keyring = past->keyring;
    expect_ok_or_say(repository_open(&options, &past->repository, &err), &err);
    (void)snprintf(target, sizeof(target), "%s/node", past->folder);
    past->engine = scratch_open(target);
    assert_int_equal(fsm_open(past->engine, EAST, &past->fsm, &err), OK);
    buf_init(&past->tape, LIMIT_COMMAND);
    machine_open(&past->m);
    past->m.tape = &past->tape;
    past->archive = archive_new(past->repository, past->engine);
}

static inline void past_init(struct past *past, struct world *world, uint64_t seed) {
    past_open(past, world, seed);
    machine_begin(&past->m, EAST);
    follow(past);
    send_log(past);
}

static inline void past_fini(struct past *past) {
    archive_free(past->former);
    archive_free(past->archive);
    fsm_close(past->fsm);
    engine_close(past->engine);
    repository_close(past->repository);
    keyring_free(past->keyring);
    machine_fini(&past->m);
    buf_fini(&past->tape);
    scratch_remove(past->folder);
}

#endif
