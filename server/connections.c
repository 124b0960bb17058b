#include "server/connections.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/open_files.h"
#include "net/peer_pools.h"

enum {
    API_MIN = 16,   /* the fewest useful API connections per worker */
    PEER_SHARE = 4, /* the peer listener gets a quarter of a worker's connections */
    /* The admin and metrics listeners each get 1/64 of the open-file limit, clamped to between 4
     * and 16 connections per worker. */
    OTHERS_SHARE = 64,
    OTHERS_MIN = 4,
    OTHERS_MAX = 16,
    REGIONS_MIN = 3, /* budget for at least this many peers, as more can be added at run time */
    /* Warn if fewer API connections are possible. This allows for 100 SDK clients with a pool of
     * ten connections each. */
    CLIENTS_USEFUL = 1000,
};

static size_t between(size_t least, size_t n, size_t most) {
    return n < least ? least : n > most ? most : n;
}

/* Returns the maximum number of API connections of one worker. */
static size_t clients_max(size_t workers) {
    return between(LIMIT_HTTP_CONNECTIONS, LIMIT_HTTP_CLIENTS / workers, LIMIT_HTTP_CLIENTS);
}

static void tell(size_t clients, size_t limit) {
    if (clients < CLIENTS_USEFUL) {
        LOG_WARN("server.few_connections", F_U64("connections", clients),
                 F_U64("open_files", limit),
                 F_STR("detail", "raise the hard limit of open files: set LimitNOFILE= in the "
                                 "systemd unit, or --ulimit nofile= for a container"));
    } else {
        LOG_INFO("server.connections", F_U64("connections", clients), F_U64("open_files", limit));
    }
}

enum errc connections_share(size_t workers, size_t regions, struct connections *ret,
                            struct err *err) {
    const size_t limit = open_files_limit();
    const size_t others = between(OTHERS_MIN, limit / OTHERS_SHARE / workers, OTHERS_MAX);
    const size_t own = open_files_of_store() + open_files_of_node() +
                       (regions > REGIONS_MIN ? regions : REGIONS_MIN) * LIMIT_PEER_CONNECTIONS +
                       peer_pools_growth_max() + 2 * others * workers;
    const size_t needed = own + workers * API_MIN * PEER_SHARE / (PEER_SHARE - 1) + workers;
    size_t each, peer;

    if (limit < needed) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the limit of open files is %zu; at least %zu are needed", limit, needed);
    }
    each = (limit - own) / workers;
    peer = between(1, each / PEER_SHARE, LIMIT_HTTP_CONNECTIONS);
    *ret = (struct connections){
        .api = (unsigned)between(1, each - peer, clients_max(workers)),
        .peer = (unsigned)peer,
        .admin = (unsigned)others,
        .metrics = (unsigned)others,
    };
    tell(ret->api * workers, limit);
    return OK;
}
