#include "net/peer_watch.h"

#include "base/log.h"
#include "base/world.h"

#include <stdio.h>
#include <string.h>

enum {
    CHECK_MS = 100,
    SUSPECT_MS = 500,  /* a call waits this long before its node is probed */
    COMPARE_MS = 400,  /* the probe waits this long before another node is probed */
    GIVE_UP_MS = 1100, /* the least time that the suspect has for its answer */
    PROBE_MS = 1500,
    AVOID_MS = 5000, /* long enough for the silent node's region to elect another leader */
};
enum { SUSPECT, OTHER };

static size_t address_of(const struct transfer *transfer) {
    return (transfer->turn.first + transfer->turn.tried - 1) % transfer->turn.n;
}

static bool has_alternatives(const struct transfer *transfer) {
    return transfer->call->node == 0 && transfer->turn.n > 1 && transfer->turn.tried > 0;
}

static bool is_watched(const struct transfer *transfer) {
    return has_alternatives(transfer) && !transfer->call->is_probe && transfer->hold == HOLD_NONE;
}

static bool is_unused(const struct watched_region *region) {
    return region->began_ms == 0 && region->probes[SUSPECT] == NULL &&
           region->probes[OTHER] == NULL;
}

/* Returns the entry of the region `name`, or NULL. If there is none and `may_add` is set, the entry
 * that has been unused for longest is given to that region. */
static struct watched_region *find_region(struct peer_watch *watch, const char *name,
                                          bool may_add) {
    struct watched_region *oldest = NULL;

    for (size_t i = 0; i < ARRAY_LEN(watch->regions); i++) {
        struct watched_region *region = &watch->regions[i];

        if (strcmp(region->name, name) == 0) {
            return region;
        }
        if (may_add && is_unused(region) &&
            (oldest == NULL || region->cleared_ms < oldest->cleared_ms)) {
            oldest = region;
        }
    }
    if (oldest != NULL) {
        *oldest = (struct watched_region){.cleared_ms = 0};
        (void)snprintf(oldest->name, sizeof(oldest->name), "%s", name);
    }
    return oldest;
}

static void clear(struct watched_region *region) {
    region->began_ms = 0;
    region->cleared_ms = world_mono_ms(world_system());
}

/* A 503 and a repeated message both move on to the next address. Without this check they can return
 * to the silent node at once, and wait for it a second time. */
bool peer_watch_avoids(struct peer_watch *watch, const struct transfer *transfer) {
    const struct watched_region *region = transfer->turn.tried == 1 && !transfer->call->is_pinned
                                              ? find_region(watch, transfer->call->region, false)
                                              : NULL;

    return region != NULL && region->silent == address_of(transfer) &&
           world_mono_ms(world_system()) < region->silent_until_ms;
}

void peer_watch_note_answer(struct peer_watch *watch, const struct transfer *transfer) {
    struct watched_region *region = watch->due_ms != 0 && has_alternatives(transfer)
                                        ? find_region(watch, transfer->call->region, false)
                                        : NULL;

    if (region != NULL && region->began_ms != 0 && address_of(transfer) == region->suspect) {
        clear(region);
    }
}

/* A former release answers 404, which also shows that it runs. The suspect's answer has already
 * passed through peer_watch_note_answer. */
static void probe_done(struct peer_call *call) {
    struct watched_region *region = call->arg;
    const size_t which = call == region->probes[SUSPECT] ? SUSPECT : OTHER;

    region->probes[which] = NULL;
    if (which == OTHER && call->code == OK && call->status != 503) {
        region->has_alternative = true;
    } else if (which == SUSPECT && call->code == ERR_BUSY) {
        clear(region);
    }
    peer_call_free(call);
}

static void send_probe(struct peer_watch *watch, struct watched_region *region, size_t which,
                       size_t address) {
    struct peer_call *call = region->probes[which] == NULL ? peer_call_new() : NULL;

    if (call == NULL) {
        return;
    }
    call->region = region->name;
    call->path = PEER_VITALS_PATH;
    call->content_type = "application/octet-stream";
    call->timeout_ms = PROBE_MS;
    call->address = (unsigned)address + 1;
    call->is_probe = call->is_pinned = true;
    call->done_cb = probe_done;
    call->arg = region;
    if (peer_client_call(watch->client, call) == OK) {
        region->probes[which] = call;
    } else {
        peer_call_free(call);
    }
}

static void begin_suspicion(struct peer_watch *watch, const struct transfer *transfer,
                            uint64_t now_ms) {
    struct watched_region *region = find_region(watch, transfer->call->region, true);

    if (region != NULL && region->began_ms == 0 && now_ms - region->cleared_ms >= SUSPECT_MS) {
        region->began_ms = now_ms;
        region->suspect = address_of(transfer);
        region->n_addresses = transfer->turn.n;
        region->has_alternative = false;
    }
}

/* Returns true if the calls to the suspect should be given up. */
static bool pursue(struct peer_watch *watch, struct watched_region *region, uint64_t now_ms) {
    const uint64_t waited_ms = now_ms - region->began_ms;

    if (region->has_alternative && waited_ms >= GIVE_UP_MS) {
        return true;
    }
    if (waited_ms >= GIVE_UP_MS + PROBE_MS) { /* no node answers, so the link may be down */
        clear(region);
        return false;
    }
    send_probe(watch, region, SUSPECT, region->suspect);
    if (waited_ms >= COMPARE_MS && !region->has_alternative && region->probes[OTHER] == NULL) {
        send_probe(watch, region, OTHER,
                   region->suspect + 1 + region->others_asked++ % (region->n_addresses - 1));
    }
    return false;
}

uint64_t peer_watch_run(struct peer_watch *watch, struct transfer *const *active, size_t n,
                        void (*give_up)(void *arg, struct transfer *transfer), void *arg) {
    const uint64_t now_ms = world_mono_ms(world_system());
    bool has_work = false;

    if (now_ms < watch->due_ms) {
        return watch->due_ms;
    }
    for (size_t i = 0; i < n; i++) {
        has_work = has_work || is_watched(active[i]);
        if (is_watched(active[i]) && now_ms - active[i]->routed_ms >= SUSPECT_MS) {
            begin_suspicion(watch, active[i], now_ms);
        }
    }
    for (size_t i = 0; (has_work || watch->due_ms != 0) && i < ARRAY_LEN(watch->regions); i++) {
        struct watched_region *region = &watch->regions[i];

        has_work = has_work || region->began_ms != 0;
        if (region->began_ms == 0 || !pursue(watch, region, now_ms)) {
            continue;
        }
        LOG_WARN("peer_client.node_silent", F_STR("region", region->name),
                 F_STR("detail", "a node of that region does not answer, so calls go to another"));
        clear(region);
        region->silent = region->suspect;
        region->silent_until_ms = now_ms + AVOID_MS;
        for (size_t k = n; k > 0; k--) {
            struct transfer *transfer = active[k - 1];

            if (is_watched(transfer) && address_of(transfer) == region->suspect &&
                strcmp(transfer->call->region, region->name) == 0) {
                give_up(arg, transfer);
            }
        }
        break; /* `n` is out of date, so any other region waits for the next check */
    }
    watch->due_ms = has_work ? now_ms + CHECK_MS : 0;
    return has_work ? watch->due_ms : UINT64_MAX;
}
