/* Loads the states of real nodes that tests/fuzz/record has saved beside a corpus, so that a
 * recorded request meets the state and the keys that it met in its world.
 *
 * The file is a sequence of rows: the lengths of the key (u16) and of the value (u32) in little
 * endian, the key, and the value. Each state is written as its difference from the state before it,
 * in which an empty value is a deletion. A row without a key ends a state, and its value is a
 * state_trailer. */
#ifndef TESTS_FUZZ_SUPPORT_STATES_H
#define TESTS_FUZZ_SUPPORT_STATES_H

#include "base/limits.h"
#include "crypto/keyring.h"
#include "storage/engine/engine.h"

enum { STATE_ROW_HEAD = 6 };

/* The worlds have this account, and give their witness this name. */
#define WORLD_ACCOUNT "123456789012"
#define WORLD_WITNESS "eu-north-1"

struct state_trailer {
    uint8_t is_whole; /* the rows are not a difference, but the whole state */
    uint8_t now_ms[8];
    uint8_t root_key[KEYRING_KEY];
};

struct recorded_state {
    char region[LIMIT_REGION_NAME + 1];
    struct engine *engine; /* must not be written to */
    struct keyring *keyring;
};

/* The clock begins at the time of the state, and the random bytes repeat for each input. */
extern const struct world recorded_world;
void recorded_world_advance(unsigned ms);

/* Returns the state with this number, modulo the number of states, and resets recorded_world. The
 * result is borrowed until the next call. */
const struct recorded_state *recorded_state_get(uint32_t number);

#endif
