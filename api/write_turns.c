#include "api/write_turns.h"

#include "base/check.h"
#include "state/commands/envelope.h"
#include "storage/engine/key.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

enum { WORD_BITS = 64, WORDS = 32 };

/* The records of a command, with one bit for the hash of each name. If two names share a bit, a
 * write only waits without need. */
struct footprint {
    uint64_t expected[WORDS]; /* the command fails if one of these records has changed */
    uint64_t counted[WORDS];  /* the command changes a counter in these, whatever their revision */
};

struct write_turn {
    struct write_turns *turns;
    struct write_turn *next;
    struct footprint footprint;
    void (*begin_cb)(void *arg); /* NULL once the turn has begun */
    void *arg;
};

/* The list is in the order of arrival. It is bounded, because a request has at most one turn. */
struct write_turns {
    pthread_mutex_t lock;
    struct write_turn *first;
    bool is_stopped;
};

struct write_turns *write_turns_new(void) {
    struct write_turns *turns = calloc(1, sizeof(*turns));

    if (turns != NULL) {
        CHECK(pthread_mutex_init(&turns->lock, NULL) == 0);
    }
    return turns;
}

void write_turns_free(struct write_turns *turns) {
    if (turns != NULL) {
        CHECK(pthread_mutex_destroy(&turns->lock) == 0);
        free(turns);
    }
}

static void mark(uint64_t bits[WORDS], const char *name) {
    const uint64_t hash = name != NULL ? key_hash(0, name, strlen(name)) : 0;

    bits[hash / WORD_BITS % WORDS] |= UINT64_C(1) << hash % WORD_BITS;
}

static void mark_entries(struct footprint *footprint, const ProtobufCMessage *command) {
    const Redoubt__DirectoryChange *change = (const Redoubt__DirectoryChange *)command;

    for (size_t i = 0; i < change->n_expected; i++) {
        mark(footprint->expected, change->expected[i]->name);
    }
    for (size_t i = 0; i < change->n_counts; i++) {
        mark(footprint->counted, change->counts[i]->name);
    }
}

static void mark_key(struct footprint *footprint, const ProtobufCMessage *command) {
    const Redoubt__Key *key = ((const Redoubt__KeyPut *)command)->key;

    mark(footprint->expected, key != NULL ? key->id : NULL);
}

static void mark_new_grant(struct footprint *footprint, const ProtobufCMessage *command) {
    mark(footprint->counted, ((const Redoubt__GrantCreate *)command)->key_id);
}

static void mark_deleted_grant(struct footprint *footprint, const ProtobufCMessage *command) {
    mark(footprint->counted, ((const Redoubt__GrantDelete *)command)->key_id);
}

struct write_turn *write_turn_new(struct write_turns *turns, const struct proposal *proposal) {
    const enum command_type type = proposal->type;
    void (*mark_records)(struct footprint *, const ProtobufCMessage *) =
        type == COMMAND_DIRECTORY_CHANGE ? mark_entries
        : type == COMMAND_KEY_PUT        ? mark_key
        : type == COMMAND_GRANT_CREATE   ? mark_new_grant
        : type == COMMAND_GRANT_DELETE   ? mark_deleted_grant
                                         : NULL;

    if (turns == NULL || mark_records == NULL) {
        return NULL;
    }
    ProtobufCMessage *command = protobuf_c_message_unpack(
        command_kind_find((uint16_t)type)->descriptor, NULL, proposal->command.len - ENVELOPE_SIZE,
        proposal->command.data + ENVELOPE_SIZE);
    struct write_turn *turn = command != NULL ? calloc(1, sizeof(*turn)) : NULL;

    if (turn != NULL) {
        turn->turns = turns;
        mark_records(&turn->footprint, command);
    }
    protobuf_c_message_free_unpacked(command, NULL);
    return turn;
}

static bool conflict(const struct footprint *a, const struct footprint *b) {
    uint64_t common = 0;

    for (size_t i = 0; i < WORDS; i++) {
        common |=
            (a->expected[i] & (b->expected[i] | b->counted[i])) | (a->counted[i] & b->expected[i]);
    }
    return common != 0;
}

static void add_footprint(struct footprint *sum, const struct footprint *footprint) {
    for (size_t i = 0; i < WORDS; i++) {
        sum->expected[i] |= footprint->expected[i];
        sum->counted[i] |= footprint->counted[i];
    }
}

bool write_turn_enter(struct write_turn *turn, void (*begin_cb)(void *arg), void *arg) {
    struct write_turns *turns = turn->turns;
    struct write_turn **end = &turns->first;
    bool waits = false;

    CHECK(pthread_mutex_lock(&turns->lock) == 0);
    for (; *end != NULL; end = &(*end)->next) {
        waits = waits || (!turns->is_stopped && conflict(&(*end)->footprint, &turn->footprint));
    }
    turn->begin_cb = waits ? begin_cb : NULL;
    turn->arg = arg;
    *end = turn;
    CHECK(pthread_mutex_unlock(&turns->lock) == 0);
    return !waits;
}

static void begin_free_turns(struct write_turns *turns) {
    struct footprint earlier = {.expected = {0}};

    for (struct write_turn *turn = turns->first; turn != NULL; turn = turn->next) {
        if (turn->begin_cb != NULL &&
            (turns->is_stopped || !conflict(&earlier, &turn->footprint))) {
            turn->begin_cb(turn->arg);
            turn->begin_cb = NULL;
        }
        add_footprint(&earlier, &turn->footprint);
    }
}

void write_turns_stop(struct write_turns *turns) {
    CHECK(pthread_mutex_lock(&turns->lock) == 0);
    turns->is_stopped = true;
    begin_free_turns(turns);
    CHECK(pthread_mutex_unlock(&turns->lock) == 0);
}

void write_turn_leave(struct write_turn *turn) {
    struct write_turns *turns = turn->turns;
    struct write_turn **link = &turns->first;

    CHECK(pthread_mutex_lock(&turns->lock) == 0);
    CHECK(turn->begin_cb == NULL);
    while (*link != turn) {
        link = &(*link)->next;
    }
    *link = turn->next;
    begin_free_turns(turns);
    CHECK(pthread_mutex_unlock(&turns->lock) == 0);
    free(turn);
}
