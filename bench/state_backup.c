/* Measures backups without a server: a full backup of a store to a folder, another after a
 * hundredth has changed, and a restore. The reference is a plain loop that copies and syncs the
 * same files.
 *
 *   state_backup [SECRETS]     (default 100000, of 1 KiB each)
 *
 * Folders lie in TMPDIR and are removed. */
#include "backup/rebuild.h"
#include "backup/take.h"
#include "bench/store.h"
#include "storage/open.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define REGION "us-east-1"

static uint64_t take(struct repository *repository, struct engine *engine, const char *what) {
    const struct take_options options = {.repository = repository, .engine = engine};
    struct taken taken;
    struct err err;

    step_begin();
    must(backup_take(&options, &taken, &err), &err);
    step_end(what, taken.sent_bytes);
    return taken.sent_bytes;
}

static void rebuild(struct repository *repository, struct engine *engine) {
    const struct path store = in("rebuilt");
    const struct rebuild_options options = {
        .repository = repository, .region = REGION, .path = store.text, .at_ms = REBUILD_LATEST};
    struct rebuilt rebuilt;
    struct err err;

    step_begin();
    must(state_rebuild(&options, &rebuilt, &err), &err);
    step_end("a store made of both", 0);
    CHECK(store_hash(rebuilt.engine) == store_hash(engine));
    engine_close(rebuilt.engine);
}

static void measure(struct repository *repository, struct engine *engine, uint64_t secrets) {
    const struct path target = in("target"), copy = in("copy");
    uint64_t index = store_fill(engine, 0, 1, secrets, 1), bytes, full;

    (void)printf("%" PRIu64 " secrets of %d bytes\n", secrets, STORE_VALUE);
    print_head();
    full = take(repository, engine, "the first backup");
    step_begin();
    bytes = copy_synced(target.text, copy.text);
    step_end("reference: files copied, synced", bytes);
    (void)store_fill(engine, index, 1, secrets, 100);
    bytes = take(repository, engine, "the next, 1 % changed");
    rebuild(repository, engine);
    (void)printf("the first %.1f MiB, the next %.1f MiB: 1 in %.0f\n", (double)full / 1048576,
                 (double)bytes / 1048576, (double)full / (double)bytes);
}

int main(int argc, char **argv) {
    static const uint8_t root[KEYRING_KEY] = {7};
    struct keyring *keyring = keyring_new(root, REGION, world_system());
    struct path store, target;
    struct engine_options options = {.path = store.text};
    struct repository_options place = {.target = {.place = target.text},
                                       .region = REGION,
                                       .keyring = keyring,
                                       .world = world_system()};
    struct repository *repository = NULL;
    struct engine *engine = NULL;
    struct err err;

    scratch_make();
    store = in("store");
    target = in("target");
    must(engine_open(&options, &engine, &err), &err);
    must(repository_open(&place, &repository, &err), &err);
    measure(repository, engine, argc > 1 ? strtoul(argv[1], NULL, 10) : 100000);
    repository_close(repository);
    engine_close(engine);
    keyring_free(keyring);
    scratch_remove();
    return 0;
}
