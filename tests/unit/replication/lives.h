/* Two regions whose states may go back in time, and what they say to each other then.
 *
 * Included by the programs tests/unit/replication_lives*.c. */
#ifndef TESTS_UNIT_REPLICATION_LIVES_H
#define TESTS_UNIT_REPLICATION_LIVES_H

#include "tests/unit/replication/comparing.h"

#include "replication/standing.h"

enum { TAPE = 16 * 1024 * 1024 };

struct pair {
    struct region east, west;
    struct buf tapes[2];
    uint64_t last_life;
};

/* On a tape: it stands where the length of a command would. */
static const uint32_t TAPE_LIFE = UINT32_MAX;

static inline void begin_life(struct pair *pair, struct region *r) {
    struct core_life life;

    r->m.now_ms += 1000;
    life = (struct core_life){
        .id = ++pair->last_life, .began_ms = r->m.now_ms, .since = r->m.index + 1};
    buf_append(r->m.tape, &TAPE_LIFE, sizeof(TAPE_LIFE));
    buf_append(r->m.tape, &life, sizeof(life));
    apply_life(r, &life);
}

static inline void raise_level(struct region *r) {
    Redoubt__SetLevel command = REDOUBT__SET_LEVEL__INIT;

    command.has_level = true;
    command.level = LEVEL_OF_LIVES;
    expect_ok(machine_apply(&r->m, COMMAND_SET_LEVEL, &command.base));
}

static inline void pair_init(struct pair *pair) {
    *pair = (struct pair){.last_life = 0};
    region_init(&pair->east, EAST);
    region_init(&pair->west, WEST);
    for (int i = 0; i < 2; i++) {
        struct region *r = i == 0 ? &pair->east : &pair->west;
        buf_init(&pair->tapes[i], TAPE);
        r->m.tape = &pair->tapes[i];
        raise_level(r);
    }
}

static inline void pair_fini(struct pair *pair) {
    region_fini(&pair->east);
    region_fini(&pair->west);
    buf_fini(&pair->tapes[0]);
    buf_fini(&pair->tapes[1]);
}

/* Rebuilds the region as it was when its tape had this length. */
static inline void replay(struct region *r, size_t len) {
    struct buf *tape = r->m.tape;
    int64_t now_ms = r->m.now_ms;
    char name[LIMIT_REGION_NAME + 1];

    (void)snprintf(name, sizeof(name), "%s", r->m.region);
    machine_fini(&r->m);
    machine_init(&r->m, name);
    for (size_t at = 0; at < len;) {
        uint32_t size;
        memcpy(&size, tape->data + at, sizeof(size));
        at += sizeof(size);
        if (size == TAPE_LIFE) {
            struct core_life life;
            memcpy(&life, tape->data + at, sizeof(life));
            apply_life(r, &life);
            size = sizeof(life);
        } else {
            command_result_free(machine_apply_bytes(&r->m, tape->data + at, size));
        }
        at += size;
    }
    tape->len = len;
    r->m.tape = tape;
    r->m.now_ms = now_ms;
}

/* The region as it was when its tape had this length, in a life that it begins now. */
static inline void go_back(struct pair *pair, struct region *r, size_t len) {
    replay(r, len);
    begin_life(pair, r);
}

/* As the peer listener does: a key first where one is missing, then the batch. False: it was not
 * taken, because the sender may have begun another life since. */
static inline bool receive(struct region *from, struct region *to, const struct buf *batch,
                           struct buf *answer) {
    const struct inbound_context context = {.region = to->m.region,
                                            .peer_region = from->m.region,
                                            .engine = to->m.engines[0],
                                            .keyring = to->keyring,
                                            .world = world_system()};
    bool is_prerequisite = true, is_taken = true;

    while (is_prerequisite) {
        struct proposal *proposal = NULL;
        Redoubt__Result *result;
        struct err err;
        assert_int_equal(inbound_prepare(&context, from->m.region, batch->data, batch->len,
                                         &proposal, &is_prerequisite, &err),
                         OK);
        result = region_propose(to, proposal);
        is_taken = result->code != ERR_UNAVAILABLE;
        assert_true(result->code == OK || !is_taken);
        if (!is_prerequisite && is_taken) {
            assert_int_equal(inbound_answer(&context, result, answer), OK);
        }
        command_result_free(result);
    }
    return is_taken;
}

/* All that is due. */
static inline void ship_all(struct region *from, struct region *to) {
    size_t n;

    do {
        struct outgoing out = region_build(from, to->m.region);
        struct buf answer;
        struct err err;
        n = out.sent.n;
        buf_init(&answer, LIMIT_PEER_BODY);
        if (n > 0) {
            assert_true(receive(from, to, &out.body, &answer));
            assert_int_equal(
                outgoing_take_answer(&out.sent, to->m.region, answer.data, answer.len, &err), OK);
            region_record(from, to->m.region, &out.sent);
        }
        buf_fini(&answer);
        outgoing_fini(&out);
    } while (n > 0);
}

/* `from` says how it stands, hears the answer, and records it if that is news. */
static inline void say_hello(struct region *from, struct region *to) {
    const struct wire_complete nothing = {.complete_ms = 0};
    struct proposal *proposal;
    struct buf hello, answer;

    buf_init(&hello, LIMIT_PEER_BODY);
    buf_init(&answer, LIMIT_PEER_BODY);
    wire_write_head(&hello, from->m.region, to->m.region, &nothing);
    assert_int_equal(standing_write(machine_view(&from->m), to->m.region, &hello), OK);
    assert_true(receive(from, to, &hello, &answer));
    proposal = standing_heard(machine_view(&from->m), to->m.region, answer.data, answer.len,
                              from->m.now_ms);
    if (proposal != NULL) {
        expect_ok(region_propose(from, proposal));
    }
    buf_fini(&hello);
    buf_fini(&answer);
}

/* After one of the two has gone back: as the leader's anti-entropy does it. */
struct comparing {
    struct region *from, *to;
    uint64_t compare;
};

static inline void conclude(void *arg, const struct differences *found) {
    const struct comparing *comparing = arg;
    Redoubt__RegionCompared command = REDOUBT__REGION_COMPARED__INIT;
    struct renewal *renewal = malloc(sizeof(*renewal));

    assert_non_null(renewal);
    (void)region_renew(comparing->from, comparing->to, found, false);
    compare_newer(found, comparing->to->m.region, comparing->from->m.now_ms, renewal);
    command.region = renewal->region;
    command.has_compare = true;
    command.compare = comparing->compare;
    command.newer = renewal->command.items;
    command.n_newer = renewal->command.n_items;
    command.has_is_done = true;
    command.is_done = found->is_done;
    command.has_now_ms = true;
    command.now_ms = renewal->command.now_ms;
    expect_ok(machine_apply(&comparing->from->m, COMMAND_REGION_COMPARED, &command.base));
    free(renewal);
}

static inline uint64_t must_compare(struct region *r, const char *other) {
    Redoubt__Contact *contact = NULL;
    uint64_t compare;

    assert_int_equal(view_contact(machine_view(&r->m), other, &contact), OK);
    compare = contact == NULL ? 0 : contact->compare;
    redoubt__contact__free_unpacked(contact, NULL);
    return compare;
}

static inline int told_status(struct region *r, const char *name, const char *to) {
    Redoubt__Secret *secret = machine_secret(&r->m, name);
    Redoubt__Link *link = machine_link(&r->m, name, to);
    int status = (int)view_link_status(machine_view(&r->m), secret, link);

    redoubt__secret__free_unpacked(secret, NULL);
    redoubt__link__free_unpacked(link, NULL);
    return status;
}

static inline uint64_t revision_of(struct region *r, const char *name) {
    Redoubt__Secret *secret = machine_secret(&r->m, name);
    uint64_t revision = secret->revision;

    redoubt__secret__free_unpacked(secret, NULL);
    return revision;
}

static const struct call first = {.name = "a",
                                  .suffix = "AbCdEf",
                                  .token = "00000000-0000-0000-0000-000000000001",
                                  .text = "v1",
                                  .targets = {WEST}};

static inline void compare_all(struct region *from, struct region *to) {
    struct comparing comparing = {
        .from = from, .to = to, .compare = must_compare(from, to->m.region)};

    if (comparing.compare != 0) {
        (void)region_compare(from, to, NULL, conclude, &comparing, NULL);
    }
}

#endif
