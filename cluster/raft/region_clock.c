#include "cluster/raft/region_clock.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/node_id.h"
#include "base/shifted_world.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

enum { CALL_MS = 2000 };
#define UNKNOWN INT64_MIN

/* Times are kept as what they are ahead of this node's monotonic clock. */
struct region_clock {
    struct node *node;
    struct peer_client *peers;
    const struct world *world;
    bool is_shared;                  /* all nodes read one shifted clock, which is believed */
    _Atomic int64_t region_ahead_ms; /* as it was last asked for; UNKNOWN: never */
    atomic_bool is_believed;
    pthread_mutex_t lock;      /* of the next two */
    int64_t least_ahead_ms[2]; /* of the wall clock, in this period and the one before */
    uint64_t period_ms;        /* when this one began */
    /* The asking thread's. */
    struct mailbox *back; /* calls with their answers */
    bool is_apart;        /* and the log has it */
};

/* What was heard in one round. */
struct round {
    size_t voters;
    size_t under_way;
    size_t n;
    int64_t times_ms[LIMIT_PEERS];
};

struct region_clock *region_clock_new(struct node *node, struct peer_client *peers,
                                      const struct world *world) {
    struct region_clock *clock = calloc(1, sizeof(*clock));

    if (clock == NULL) {
        return NULL;
    }
    clock->back = mailbox_new(1); /* replies only: no bound of its own */
    if (clock->back == NULL) {
        free(clock);
        return NULL;
    }
    clock->node = node;
    clock->peers = peers;
    clock->world = world;
    clock->is_shared = world_is_shifted(world);
    clock->region_ahead_ms = UNKNOWN;
    clock->period_ms = world_mono_ms(world);
    clock->least_ahead_ms[0] = world_wall_ms(world) - (int64_t)clock->period_ms;
    clock->least_ahead_ms[1] = clock->least_ahead_ms[0];
    CHECK(pthread_mutex_init(&clock->lock, NULL) == 0);
    return clock;
}

void region_clock_free(struct region_clock *clock) {
    if (clock != NULL) {
        CHECK(pthread_mutex_destroy(&clock->lock) == 0);
        mailbox_free(clock->back);
        free(clock);
    }
}

/* ---- This node's clock ---- */

/* The least of two periods: what the wall clock is ahead now counts when it was so for one of them
 * from its beginning to its end. */
int64_t region_clock_own_ms(struct region_clock *clock) {
    int64_t *least = clock->least_ahead_ms;
    uint64_t mono_ms;
    int64_t ahead_ms;

    if (clock->is_shared) {
        return world_wall_ms(clock->world);
    }
    CHECK(pthread_mutex_lock(&clock->lock) == 0);
    mono_ms = world_mono_ms(clock->world);
    ahead_ms = world_wall_ms(clock->world) - (int64_t)mono_ms;
    if (mono_ms - clock->period_ms >= LIMIT_CLOCK_HOLD_MS) {
        clock->period_ms = mono_ms;
        least[1] = least[0];
        least[0] = ahead_ms;
    } else if (ahead_ms < least[0]) {
        least[0] = ahead_ms;
    }
    ahead_ms = least[0] < least[1] ? least[0] : least[1];
    CHECK(pthread_mutex_unlock(&clock->lock) == 0);
    return (int64_t)mono_ms + ahead_ms;
}

int64_t region_clock_date_ms(const struct region_clock *clock) {
    int64_t wall_ms = world_wall_ms(clock->world);
    int64_t ahead_ms = atomic_load(&clock->region_ahead_ms);
    int64_t region_ms =
        ahead_ms == UNKNOWN ? wall_ms : (int64_t)world_mono_ms(clock->world) + ahead_ms;

    return region_ms > wall_ms ? region_ms : wall_ms;
}

bool region_clock_reaches(const struct region_clock *clock, int64_t date_ms) {
    int64_t ahead_ms = atomic_load(&clock->region_ahead_ms);

    if (ahead_ms == UNKNOWN) {
        return clock->is_shared && date_ms <= world_wall_ms(clock->world) + LIMIT_CLOCK_APART_MS;
    }
    return date_ms <= (int64_t)world_mono_ms(clock->world) + ahead_ms + LIMIT_CLOCK_APART_MS;
}

bool region_clock_may_remove(const struct region_clock *clock, int64_t date_ms) {
    return (clock->is_shared || atomic_load(&clock->is_believed)) &&
           region_clock_reaches(clock, date_ms);
}

void region_clock_allow_removals(struct region_clock *clock, bool is_believed) {
    atomic_store(&clock->is_believed, is_believed);
}

/* ---- The others' ---- */

/* The client's thread: pass on, nothing else. */
static void call_done(struct peer_call *call) {
    struct region_clock *clock = call->arg;

    mailbox_push_reply(clock->back, &call->message);
}

/* False: nothing will come back. */
static bool ask_voter(struct region_clock *clock, uint64_t id) {
    struct peer_call *call = peer_call_new();

    if (call == NULL) {
        return false;
    }
    call->node = id;
    call->path = "/v1/clock";
    call->content_type = "application/octet-stream";
    call->timeout_ms = CALL_MS;
    call->done_cb = call_done;
    call->arg = clock;
    if (peer_client_call(clock->peers, call) != OK) {
        peer_call_free(call);
        return false;
    }
    return true;
}

static void take_answer(struct round *round, struct peer_call *call) {
    if (call->code == OK && call->status == 200 && call->response.len == REGION_CLOCK_ANSWER) {
        round->times_ms[round->n++] = (int64_t)get_be64(call->response.data);
    } else {
        LOG_DEBUG("clock.no_answer", F_NODE("node", call->node), F_I64("status", call->status),
                  F_STR("error", call->error));
    }
    round->under_way--;
    peer_call_free(call);
}

static void wait_for_answers(struct region_clock *clock, struct round *round) {
    struct pollfd box = {.fd = mailbox_fd(clock->back), .events = POLLIN};

    while (round->under_way > 0) {
        struct message *message;
        (void)poll(&box, 1, -1);
        message = mailbox_drain(clock->back);
        while (message != NULL) {
            struct peer_call *call = CONTAINER_OF(message, struct peer_call, message);
            message = message->next;
            take_answer(round, call);
        }
    }
}

static void ask_voters(struct region_clock *clock, struct round *round) {
    struct node_status status;

    node_status(clock->node, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        const struct node_member *member = &status.members[i];
        round->voters += member->is_voter ? 1 : 0;
        if (member->is_voter && member->is_self) {
            round->times_ms[round->n++] = region_clock_own_ms(clock);
        } else if (member->is_voter && ask_voter(clock, member->id)) {
            round->under_way++;
        }
    }
    wait_for_answers(clock, round);
}

/* ---- The region's ---- */

static int latest_first(const void *a, const void *b) {
    int64_t left = *(const int64_t *)a, right = *(const int64_t *)b;

    return (left < right) - (left > right);
}

/* Somebody should look at this machine's clock; said once. */
static void note_apart(struct region_clock *clock, int64_t region_ms) {
    int64_t ahead_ms = world_wall_ms(clock->world) - region_ms;
    bool is_apart = ahead_ms > LIMIT_CLOCK_APART_MS || ahead_ms < -LIMIT_CLOCK_APART_MS;

    if (is_apart && !clock->is_apart) {
        LOG_WARN("clock.apart", F_I64("ahead_ms", ahead_ms));
    }
    clock->is_apart = is_apart;
}

bool region_clock_ask(struct region_clock *clock, int64_t *ret_ms) {
    struct round round = {.n = 0};
    size_t majority;

    if (clock->is_shared) {
        *ret_ms = world_wall_ms(clock->world);
        return true;
    }
    ask_voters(clock, &round);
    majority = round.voters / 2 + 1;
    if (round.n < majority) {
        return false;
    }
    qsort(round.times_ms, round.n, sizeof(round.times_ms[0]), latest_first);
    *ret_ms = round.times_ms[majority - 1];
    atomic_store(&clock->region_ahead_ms, *ret_ms - (int64_t)world_mono_ms(clock->world));
    note_apart(clock, *ret_ms);
    return true;
}
