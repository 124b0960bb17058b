/* What somebody has taken from a target, or damaged there: it is told, costs no more than it must,
 * and is no reason for the next backup to fail. */
#include "tests/unit/backup/past.h"

#include "backup/rebuild.h"
#include "backup/retention.h"
#include "backup/series.h"
#include "base/iso_time.h"
#include "state/commands/envelope.h"

#include <unistd.h>

static char found[SCRATCH_PATH * 2];
static const char *wanted;
static int skipped;

static int find_one(const char *path, const struct stat *status, int type, struct FTW *walk) {
    if (type == FTW_F && strstr(path, wanted) != NULL && skipped-- == 0) {
        (void)snprintf(found, sizeof(found), "%s", path);
    }
    return 0;
}

static int by_name(const void *a, const void *b) {
    return strcmp(a, b);
}

/* The object whose path has this in it, number `n` in order of name, from the last if negative. */
static const char *object(const struct past *past, const char *part, int n) {
    static char all[64][sizeof(found)];
    char target[SCRATCH_PATH + 16];
    size_t count = 0;

    (void)snprintf(target, sizeof(target), "%s/target", past->folder);
    wanted = part;
    for (;; count++) {
        found[0] = '\0';
        skipped = (int)count;
        assert_int_equal(nftw(target, find_one, 16, FTW_PHYS), 0);
        if (found[0] == '\0') {
            break;
        }
        assert_true(count < ARRAY_LEN(all));
        memcpy(all[count], found, sizeof(found));
    }
    qsort(all, count, sizeof(all[0]), by_name);
    n = n < 0 ? (int)count + n : n;
    assert_true(n >= 0 && n < (int)count);
    return all[n];
}

static void damage(const char *path) {
    FILE *file = fopen(path, "r+b");

    assert_non_null(file);
    assert_int_equal(fseek(file, -1, SEEK_END), 0);
    assert_int_equal(fputc('x', file), 'x');
    assert_int_equal(fclose(file), 0);
}

/* The index of the state, or 0 and the error. */
static uint64_t rebuild(struct past *past, int64_t at_ms, struct err *err) {
    char path[SCRATCH_PATH + 16];
    const struct rebuild_options options = {
        .repository = past->repository, .region = EAST, .path = path, .at_ms = at_ms};
    struct rebuilt rebuilt;
    struct view *view;
    uint64_t hash;

    (void)snprintf(path, sizeof(path), "%s/rebuilt", past->folder);
    if (state_rebuild(&options, &rebuilt, err) != OK) {
        assert_int_not_equal(access(path, F_OK), 0);
        return 0;
    }
    view = view_new(rebuilt.engine);
    assert_int_equal(view_state_hash(view, &hash), OK);
    assert_true(hash == past->hashes[rebuilt.index]);
    view_free(view);
    engine_close(rebuilt.engine);
    scratch_remove(path);
    return rebuilt.index;
}

/* Some minutes of it: pieces of the log behind one backup. */
static void live(struct past *past, int changes) {
    for (int i = 0; i < changes; i++) {
        change(past);
        if (i % 10 == 9) {
            past->m.now_ms += LIMIT_SEGMENT_MS;
            send_log(past);
        }
    }
}

static void a_gap_in_the_log_is_told(void **state) {
    static struct past past;
    struct world world;
    uint64_t before;
    struct err err;
    char moment[ISO_TIME];

    for (int how = 0; how < 2; how++) {
        past_init(&past, &world, 7);
        live(&past, 60);
        if (how == 0) {
            assert_int_equal(remove(object(&past, "/log/", 3)), 0);
        } else {
            damage(object(&past, "/log/", 3));
        }
        assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), 0);
        assert_int_equal(err.code, how == 0 ? ERR_RESOURCE_NOT_FOUND : ERR_CORRUPT);
        /* The sentence says what to do instead, and that is right. */
        for (before = past.m.index; before > 0; before--) {
            iso_time_ms(past.dates[before], moment);
            if (strstr(err.message, moment) != NULL) {
                break;
            }
        }
        assert_true(before > 10 && before < past.m.index);
        assert_int_equal(rebuild(&past, past.dates[before], &err), before);
        assert_int_equal(rebuild(&past, past.dates[before - 5], &err), before - 5);
        take(&past); /* heals what comes */
        live(&past, 10);
        assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
        past_fini(&past);
    }
}

/* The last backup cannot be built on any more, whatever of it is damaged. */
static void the_next_backup_is_whole(void **state) {
    static const char *const parts[] = {"/digests-", "/backups/"};
    static struct past past;
    struct world world;
    struct err err;

    for (size_t i = 0; i < 2 * ARRAY_LEN(parts); i++) {
        past_init(&past, &world, 8);
        live(&past, 20);
        take(&past);
        if (i % 2 == 0) {
            assert_int_equal(remove(object(&past, parts[i / 2], -1)), 0);
        } else {
            damage(object(&past, parts[i / 2], -1));
        }
        live(&past, 20);
        take(&past);
        assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
        past_fini(&past);
    }
}

/* An entry of the log as a newer release writes it, and one behind it. `ahead_ms`: by how much the
 * first one's clock was ahead. */
static void send_newer(struct past *past, int64_t ahead_ms) {
    struct core_entry entry = {.term = 1, .type = CORE_COMMAND};
    char name[TARGET_NAME];
    struct buf command, segment;
    struct err err;

    buf_init(&command, LIMIT_COMMAND);
    buf_init(&segment, LIMIT_BACKUP_OBJECT);
    envelope_append(&command, COMMAND_SECRET_PUT, command_levels.newest + 1, NULL, 0);
    entry.data = command.data;
    entry.len = command.len;
    segment_begin(&segment, past->m.index + 1);
    segment_append(&segment, &entry, past->m.now_ms + 10 + ahead_ms);
    segment_append(&segment, &entry, past->m.now_ms + 20);
    segment_object(name, archive_series(past->archive), past->m.index + 1, 1);
    expect_ok_or_say(repository_put(past->repository, name, &segment, &err), &err);
    buf_fini(&segment);
    buf_fini(&command);
}

/* Nothing of it is applied, and what lies before it comes back. */
static void a_newer_release_is_told(void **state) {
    static const int64_t ahead_ms[] = {0, JUMP_MS};
    static struct past past;
    struct world world;
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(ahead_ms); i++) {
        past_init(&past, &world, 9);
        live(&past, 20);
        send_newer(&past, ahead_ms[i]);
        assert_int_equal(rebuild(&past, past.m.now_ms + 20, &err), 0);
        assert_int_equal(err.code, ERR_LEVEL);
        assert_int_equal(rebuild(&past, past.m.now_ms, &err), past.m.index);
        past_fini(&past);
    }
}

/* Where the first backup that would be kept is damaged, the one before it is what brings back the
 * moments behind both. */
static void what_a_damaged_backup_rests_on_stays(void **state) {
    static struct past past;
    struct world world;
    struct retained retained;
    struct err err;

    past_init(&past, &world, 10);
    live(&past, 20);
    take(&past);
    damage(object(&past, "/backups/", -1));
    live(&past, 20);
    expect_ok_or_say(
        retention_apply(past.repository, past.m.now_ms, past.m.now_ms, &retained, &err), &err);
    assert_int_equal(retained.backups, 2);
    assert_int_equal(remove(object(&past, "/backups/", -1)), 0);
    assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
    past_fini(&past);
}

/* Somebody's file in a folder of ours, with a name that no object can have. */
static void a_strange_name_stays(void **state) {
    static struct past past;
    struct world world;
    struct retained retained;
    char strange[SCRATCH_PATH * 2 + TARGET_NAME];
    const char *layer;
    struct err err;
    FILE *file;

    past_init(&past, &world, 11);
    layer = object(&past, "/state/", 0);
    (void)snprintf(strange, sizeof(strange), "%.*s/%0250d", (int)(strrchr(layer, '/') - layer),
                   layer, 0);
    file = fopen(strange, "w");
    assert_non_null(file);
    assert_int_equal(fclose(file), 0);
    past.m.now_ms += INT64_C(48) * 3600 * 1000;
    live(&past, 20);
    take(&past);
    expect_ok_or_say(
        retention_apply(past.repository, past.m.now_ms, past.m.now_ms, &retained, &err), &err);
    assert_int_equal(retained.removed, 1);
    assert_int_equal(access(strange, F_OK), 0);
    assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
    past_fini(&past);
}

/* Another series of the log begins long before its first backup is there: until then the moments
 * are those of the backup before. */
static void the_beginning_of_a_series_stays(void **state) {
    static struct past past;
    struct world world;
    struct retained retained;
    uint64_t from, index;
    struct err err;

    past_init(&past, &world, 13);
    live(&past, 20);
    from = past.m.index;
    archive_begin_anew(past.archive);
    expect_ok_or_say(archive_send(past.archive, &err), &err);
    live(&past, 20);
    index = past.m.index;
    live(&past, 20);
    take(&past);
    live(&past, 20);
    assert_int_equal(rebuild(&past, past.dates[index], &err), index);
    expect_ok_or_say(
        retention_apply(past.repository, past.dates[from], past.m.now_ms, &retained, &err), &err);
    assert_int_equal(retained.backups, 2);
    assert_int_equal(rebuild(&past, past.dates[index], &err), index);
    past_fini(&past);
}

/* ---- Segments that a restore does not need ---- */

/* Offsets in an object: its version, the id of its root key, and its ciphertext. */
static const long places[] = {4, 8, 40};

static void flip_bit(const char *path, long offset) {
    FILE *file = fopen(path, "r+b");
    int byte;

    assert_non_null(file);
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    byte = fgetc(file) ^ 2;
    assert_int_equal(fseek(file, offset, SEEK_SET), 0);
    assert_int_equal(fputc(byte, file), byte);
    assert_int_equal(fclose(file), 0);
}

/* The names of a former leader's segments do not tell where the last one ends. */
static void a_former_leaders_last_segment_is_not_needed(void **state) {
    static struct past past;
    struct world world;
    struct retained retained;
    char last[sizeof(found)];
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        past_init(&past, &world, 14);
        live(&past, 20);
        memcpy(last, object(&past, "/log/", -1), sizeof(last));
        change_leader(&past);
        live(&past, 20);
        take(&past);
        flip_bit(last, places[i]);
        assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
        live(&past, 20);
        assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
        assert_int_equal(rebuild(&past, past.m.now_ms, &err), past.m.index);
        expect_ok_or_say(
            retention_apply(past.repository, past.m.now_ms, past.m.now_ms, &retained, &err), &err);
        assert_int_not_equal(access(last, F_OK), 0);
        past_fini(&past);
    }
}

static void a_former_series_is_not_needed(void **state) {
    static struct past past;
    struct world world;
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        past_init(&past, &world, 15);
        live(&past, 20);
        flip_bit(object(&past, "/log/", -1), places[i]);
        archive_begin_anew(past.archive);
        live(&past, 20);
        assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
        past_fini(&past);
    }
}

/* After a quiet minute the next entry looks like one of a clock that jumped, so the restore scans
 * the log beyond the moment. */
static void the_log_after_the_moment_is_not_needed(void **state) {
    static struct past past;
    struct world world;
    uint64_t index;
    struct err err;

    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        past_init(&past, &world, 16);
        live(&past, 20);
        index = past.m.index;
        past.m.now_ms += JUMP_MS;
        live(&past, 20);
        flip_bit(object(&past, "/log/", -1), places[i]);
        assert_int_equal(rebuild(&past, past.dates[index] + JUMP_MS / 2, &err), index);
        assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), 0);
        past_fini(&past);
    }
}

struct needed {
    size_t n;
    char names[64][TARGET_NAME];
};

static bool note_needed(void *arg, const struct series_segment *segment) {
    struct needed *needed = arg;

    assert_true(needed->n < ARRAY_LEN(needed->names));
    (void)snprintf(needed->names[needed->n++], TARGET_NAME, "%s", segment->name);
    return true;
}

/* Damages each segment in turn. The restore fails if and only if series_needs names the segment. */
static void expect_needs(struct past *past, int64_t at_ms, uint64_t index, uint64_t to) {
    enum { SEGMENTS = 9 };
    struct needed needed = {.n = 0};
    size_t failures = 0;
    struct err err;

    expect_ok_or_say(series_needs(past->repository, archive_series(past->archive),
                                  past->backed_up[past->n_backups - 1] + 1, to, note_needed,
                                  &needed, &err),
                     &err);
    for (int i = 0; i < SEGMENTS; i++) {
        const char *path = object(past, "/log/", i);
        bool is_needed = false;
        for (size_t j = 0; j < needed.n; j++) {
            is_needed = is_needed || strstr(path, needed.names[j]) != NULL;
        }
        flip_bit(path, places[(size_t)i % ARRAY_LEN(places)]);
        assert_int_equal(rebuild(past, at_ms, &err), is_needed ? 0 : index);
        flip_bit(path, places[(size_t)i % ARRAY_LEN(places)]);
        failures += is_needed;
    }
    assert_true(failures == needed.n && failures > 0 && failures < SEGMENTS);
}

static void the_needed_segments_are_named(void **state) {
    static struct past past;
    struct world world;
    uint64_t index;
    struct err err;

    past_init(&past, &world, 17);
    live(&past, 20);
    change_leader(&past);
    live(&past, 20);
    take(&past);
    live(&past, 20);
    index = past.m.index - 3;
    change_leader(&past);
    expect_ok_or_say(archive_send(past.archive, &err), &err); /* without taking a backup */
    live(&past, 20);
    expect_needs(&past, REBUILD_LATEST, past.m.index, UINT64_MAX);
    expect_needs(&past, past.dates[index] + 1, index, index + 1);
    past_fini(&past);
}

/* ---- Root keys ---- */

static struct keyring *changing;

/* The second one that it has is in force. */
static void change_root(struct keyring *keyring, int first, int second) {
    struct root_keys keys = {.n = 2, .keys = {{(uint8_t)first}, {(uint8_t)second}}};

    assert_int_equal(keyring_unseal(keyring, &keys, 1, NULL, 0), OK);
}

/* A backup draws its name when it has looked at the one before. */
static void random_and_change(void *ctx, void *out, size_t len) {
    random_bytes(ctx, out, len);
    if (changing != NULL) {
        change_root(changing, 7, 8);
    }
}

static void a_backup_opens_with_one_root_key(void **state) {
    static struct past past;
    struct world world;
    struct err err;

    past_init(&past, &world, 12);
    live(&past, 20);
    world.random = random_and_change;
    changing = past.keyring;
    take(&past);
    changing = NULL;
    live(&past, 20);
    change_root(past.keyring, 9, 8); /* without the former one */
    assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
    past_fini(&past);
}

/* The server has only the newest key, and the oldest backup that it keeps is never under that key.
 */
static void backups_under_former_root_keys_expire(void **state) {
    enum { ROOTS = 10, KEPT_ROOT = 8, BACKUPS_EACH = 3, DAY_MS = 24 * 3600 * 1000 };
    static struct past past;
    struct world world;
    struct retained retained;
    char segment[sizeof(found)], page[sizeof(found)];
    int64_t from_ms = 0;
    uint64_t index = 0;
    struct err err;

    past_init(&past, &world, 18);
    memcpy(segment, object(&past, "/log/", 0), sizeof(segment));
    memcpy(page, object(&past, "/state/", 0), sizeof(page));
    for (int root = 1; root <= ROOTS; root++) {
        change_root(past.keyring, 100, 100 + root);
        live(&past, 10);
        for (int i = 0; i < BACKUPS_EACH; i++) {
            past.m.now_ms += DAY_MS;
            take(&past);
            live(&past, 10);
            if (root == KEPT_ROOT && i == 1) {
                index = past.m.index - 1;
                from_ms = past.dates[index];
            }
        }
    }
    expect_ok_or_say(retention_apply(past.repository, from_ms, past.m.now_ms, &retained, &err),
                     &err);
    assert_int_equal(retained.backups, 2 + (ROOTS - KEPT_ROOT) * BACKUPS_EACH);
    assert_int_not_equal(access(segment, F_OK), 0);
    assert_int_not_equal(access(page, F_OK), 0);
    assert_int_equal(rebuild(&past, REBUILD_LATEST, &err), past.m.index);
    change_root(past.keyring, 100, 100 + KEPT_ROOT);
    assert_int_equal(rebuild(&past, from_ms, &err), index);
    past_fini(&past);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gap_in_the_log_is_told),
        cmocka_unit_test(a_former_leaders_last_segment_is_not_needed),
        cmocka_unit_test(a_former_series_is_not_needed),
        cmocka_unit_test(the_log_after_the_moment_is_not_needed),
        cmocka_unit_test(the_needed_segments_are_named),
        cmocka_unit_test(the_next_backup_is_whole),
        cmocka_unit_test(a_newer_release_is_told),
        cmocka_unit_test(what_a_damaged_backup_rests_on_stays),
        cmocka_unit_test(a_strange_name_stays),
        cmocka_unit_test(the_beginning_of_a_series_stays),
        cmocka_unit_test(backups_under_former_root_keys_expire),
        cmocka_unit_test(a_backup_opens_with_one_root_key)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
