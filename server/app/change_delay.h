/* Decides when `redoubt run` and the agent act on changed secrets (docs/run.md, "Changes"). */
#ifndef SERVER_APP_CHANGE_DELAY_H
#define SERVER_APP_CHANGE_DELAY_H

#include "base/world.h"
#include "server/command/args.h"

/* The options of both commands. */
#define OPT_CHANGE_DELAY                                                                           \
    OPT(ARG_DURATION, "settle", "DURATION",                                                        \
        "If a program has several secrets, wait this long for a further change", .initial = "2s",  \
        .max = 600),                                                                               \
        OPT(ARG_DURATION, "spread", "DURATION",                                                    \
            "Wait for a random time up to this long, so that a fleet does not restart at once",    \
            .max = 86400)

struct change_delay {
    uint64_t settle_ms, spread_ms;
};

static inline struct change_delay change_delay_of(const struct cli *cli) {
    return (struct change_delay){.settle_ms = (uint64_t)arg_number(cli, "settle") * 1000,
                                 .spread_ms = (uint64_t)arg_number(cli, "spread") * 1000};
}

/* Returns the time from which the program gets a change that has arrived at `now_ms`. The caller
 * keeps *earliest_ms, which is 0 if no other change waits. A stream of changes postpones the time
 * by at most four times --settle. */
static inline uint64_t change_delay_due(const struct change_delay *delay, size_t n_secrets,
                                        uint64_t now_ms, uint64_t *earliest_ms) {
    const uint64_t settle_ms = n_secrets > 1 ? delay->settle_ms : 0;
    uint64_t chance;

    if (*earliest_ms == 0) {
        world_random(world_system(), &chance, sizeof(chance));
        *earliest_ms = now_ms + settle_ms + chance % (delay->spread_ms + 1);
    }
    const uint64_t quiet_ms = now_ms + settle_ms, latest_ms = *earliest_ms + 4 * settle_ms;

    return quiet_ms < *earliest_ms ? *earliest_ms : quiet_ms < latest_ms ? quiet_ms : latest_ms;
}

#endif
