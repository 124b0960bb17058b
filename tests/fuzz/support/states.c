#include "tests/fuzz/support/states.h"

#include "base/bytes.h"
#include "base/log.h"
#include "storage/index.h"
#include "storage/open.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MAX = 256 * 1024 * 1024, STATES_MAX = 4096, OPEN_MAX = 64, MONO_START_MS = 1000000 };

struct row {
    const uint8_t *key, *value;
    size_t key_len, value_len;
};

/* The rows of a state begin with those of the latest whole state. */
static struct span {
    size_t begin, end;
    const struct state_trailer *trailer;
} spans[STATES_MAX];
static size_t n_spans;
static struct buf file;

static struct slot {
    const struct span *span;
    struct recorded_state state;
} slots[OPEN_MAX];

/* --- The world --- */

static int64_t began_ms;
static unsigned passed_ms, random_state;

static int64_t wall_ms(void *unused) {
    return began_ms + passed_ms;
}

static uint64_t mono_ms(void *unused) {
    return (uint64_t)MONO_START_MS + passed_ms;
}

static void random_bytes(void *unused, void *out, size_t len) {
    for (size_t i = 0; i < len; i++) {
        ((uint8_t *)out)[i] = (uint8_t)rand_r(&random_state);
    }
}

const struct world recorded_world = {
    .wall_ms = wall_ms, .mono_ms = mono_ms, .random = random_bytes};

void recorded_world_advance(unsigned ms) {
    passed_ms += ms;
}

/* --- The file --- */

static struct row next_row(size_t *at) {
    CHECK(*at + STATE_ROW_HEAD <= file.len);
    struct row row = {.key = file.data + *at + STATE_ROW_HEAD,
                      .key_len = get_le16(file.data + *at),
                      .value_len = get_le32(file.data + *at + 2)};

    row.value = row.key + row.key_len;
    *at += STATE_ROW_HEAD + row.key_len + row.value_len;
    CHECK(*at <= file.len);
    return row;
}

/* tests/fuzz/record sets the variable while it chooses a new corpus. */
static void read_file(void) {
    const char *path = getenv("REDOUBT_FUZZ_STATES");
    FILE *in = fopen(path != NULL ? path : FUZZ_STATES, "rb");
    uint8_t chunk[4096];

    CHECK(in != NULL);
    buf_init(&file, FILE_MAX);
    for (size_t n; (n = fread(chunk, 1, sizeof(chunk), in)) > 0;) {
        buf_append(&file, chunk, n);
    }
    CHECK(fclose(in) == 0 && !file.failed);
    for (size_t at = 0, whole = 0, begin = 0; at < file.len;) {
        const struct row row = next_row(&at);

        if (row.key_len == 0) {
            const struct state_trailer *trailer = (const void *)row.value;

            CHECK(row.value_len == sizeof(*trailer) && n_spans < STATES_MAX);
            whole = trailer->is_whole ? begin : whole;
            spans[n_spans++] = (struct span){.begin = whole, .end = at, .trailer = trailer};
            begin = at;
        }
    }
    CHECK(n_spans > 0);
}

/* --- States --- */

static void load_rows(struct engine *engine, const struct span *span) {
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    rocksdb_column_family_handle_t *family = engine->families[FAMILY_STATE];
    char *message = NULL;
    struct err err;

    for (size_t at = span->begin; at < span->end;) {
        const struct row row = next_row(&at);

        if (row.key_len > 0 && row.value_len > 0) {
            rocksdb_writebatch_put_cf(batch, family, (const char *)row.key, row.key_len,
                                      (const char *)row.value, row.value_len);
        } else if (row.key_len > 0) {
            rocksdb_writebatch_delete_cf(batch, family, (const char *)row.key, row.key_len);
        }
    }
    rocksdb_write(engine->db, engine->write, batch, &message);
    rocksdb_writebatch_destroy(batch);
    CHECK(message == NULL && index_open(engine, NULL, NULL, &err) == OK);
}

static void open_state(struct recorded_state *state, const struct span *span) {
    const struct engine_options options = {.path = "/fuzz", .in_memory = true};
    Redoubt__Region *region = NULL;
    struct err err;

    CHECK(engine_open_live(&options, &state->engine, &err) == OK);
    load_rows(state->engine, span);
    struct view *view = view_new(state->engine);

    CHECK(view != NULL && view_region(view, &region) == OK && region != NULL);
    (void)snprintf(state->region, sizeof(state->region), "%s", region->name);
    redoubt__region__free_unpacked(region, NULL);
    view_free(view);
    state->keyring = keyring_new(span->trailer->root_key, state->region, &recorded_world);
    CHECK(state->keyring != NULL);
}

const struct recorded_state *recorded_state_get(uint32_t number) {
    if (n_spans == 0) {
        log_setup(LOG_LEVEL_ERROR, "fuzz");
        read_file();
    }
    const struct span *span = &spans[number % n_spans];
    struct slot *slot = &slots[number % n_spans % OPEN_MAX];

    if (slot->span != span) {
        engine_close(slot->state.engine);
        keyring_free(slot->state.keyring);
        open_state(&slot->state, span);
        slot->span = span;
    }
    began_ms = (int64_t)get_le64(span->trailer->now_ms);
    passed_ms = random_state = 0;
    return &slot->state;
}
