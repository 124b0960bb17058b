#include "net/peer_pools.h"

#include "base/open_files.h"
#include "base/world.h"

enum {
    SLOW_MS = 25, /* a commit inside a region takes less */
    SHARED_FORWARDS = 4,
    FILES_MIN = 2048,
    FILES_SHARE = 32,
};

size_t peer_pools_growth_max(void) {
    const size_t files = open_files_limit();
    const size_t share = files >= FILES_MIN ? files / FILES_SHARE : 0;

    return share < LIMIT_PEER_CALLS_FORWARDED ? share : LIMIT_PEER_CALLS_FORWARDED;
}

static bool pool_init(CURLSH **ret) {
    *ret = curl_share_init();
    return *ret != NULL &&
           curl_share_setopt(*ret, CURLSHOPT_SHARE, CURL_LOCK_DATA_CONNECT) == CURLSHE_OK;
}

static bool set_limit(struct peer_pools *pools, size_t limit) {
    pools->limit = limit;
    return curl_multi_setopt(pools->multi, CURLMOPT_MAX_HOST_CONNECTIONS, (long)limit) == CURLM_OK;
}

bool peer_pools_init(struct peer_pools *pools, CURLM *multi, const atomic_bool *one_connection) {
    pools->one_connection = one_connection;
    pools->multi = multi;
    pools->growth_max = peer_pools_growth_max();
    return pool_init(&pools->probes) && pool_init(&pools->forwards) &&
           set_limit(pools, LIMIT_PEER_CONNECTIONS) &&
           curl_multi_setopt(multi, CURLMOPT_MAXCONNECTS, (long)LIMIT_PEER_CALLS) == CURLM_OK;
}

void peer_pools_fini(struct peer_pools *pools) {
    CHECK(pools->probes == NULL || curl_share_cleanup(pools->probes) == CURLSHE_OK);
    CHECK(pools->forwards == NULL || curl_share_cleanup(pools->forwards) == CURLSHE_OK);
}

bool peer_pools_assign(const struct peer_pools *pools, const struct transfer *transfer,
                       struct transfer *const *active, size_t n) {
    const struct peer_call *call = transfer->call;
    size_t forwards = 0;

    for (size_t i = 0; call->is_forward && i < n && forwards < SHARED_FORWARDS; i++) {
        forwards += active[i]->call->is_forward ? 1 : 0;
    }
    CURLSH *pool = call->is_probe                ? pools->probes
                   : forwards == SHARED_FORWARDS ? pools->forwards
                                                 : NULL;

    return curl_easy_setopt(transfer->easy, CURLOPT_SHARE, pool) == CURLE_OK;
}

void peer_pools_adjust(struct peer_pools *pools, struct transfer *const *active, size_t n) {
    const uint64_t now_ms = world_mono_ms(world_system());
    size_t slow = 0;

    for (size_t i = 0; i < n && slow < pools->growth_max; i++) {
        const struct transfer *transfer = active[i];
        if (transfer->call->is_forward && !transfer->call->is_optional &&
            transfer->hold == HOLD_NONE && transfer->is_begun &&
            now_ms - transfer->begun_ms >= SLOW_MS) {
            slow++;
        }
    }
    const bool is_one = pools->one_connection != NULL && atomic_load(pools->one_connection);
    const size_t limit = is_one ? 1 : LIMIT_PEER_CONNECTIONS + slow;
    if (limit != pools->limit) {
        CHECK(set_limit(pools, limit));
    }
}
