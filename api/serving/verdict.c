#include "api/serving/verdict.h"

#include "api/request.h"
#include "api/serving/currency.h"
#include "base/metrics.h"

#include <string.h>

_Static_assert(SERVING_REASONS <= 64, "a set of reasons must fit into 64 bits");

static const struct obstacle obstacles[] = {
#define X(symbol, state, effects, sentence) {REASON_##symbol, state, sentence},
#include "api/serving/serving.def"
#undef X
};

static const struct obstacle *first_of(uint64_t reasons) {
    return reasons != 0 ? &obstacles[__builtin_ctzll(reasons)] : NULL;
}

static const char *sentence_of(const struct obstacle *obstacle) {
    return obstacle != NULL ? obstacle->sentence : NULL;
}

/* Returns 0 if the Raft layer reports the node as ready. Otherwise returns every cause that
 * applies, and always LEADER_SILENT as the fallback. */
static uint64_t raft_reasons(const struct node_status *status, bool is_refused) {
    if (status->ready) {
        return 0;
    }
    return REASON_IF(DAMAGED, status->is_damaged) | REASON_IF(OUTDATED, status->is_outdated) |
           REASON_IF(INSTALLING, status->is_installing) |
           REASON_IF(REMOVED, status->leader == 0 && is_refused) |
           REASON_IF(NO_MAJORITY, strcmp(status->role, "leader") == 0) |
           REASON_IF(NO_LEADER, status->leader == 0) | REASON_IF(DISK_FULL, status->is_disk_full) |
           REASON_IF(APPLYING, status->applied < status->commit) |
           REASON_IF(READS_HANG, status->reads_hang) | REASON(LEADER_SILENT);
}

static uint64_t node_reasons(const struct service *service, const struct node_status *status) {
    const struct vitals *vitals = &service->vitals;
    const uint64_t checked_ms = atomic_load(&vitals->checked_ms);
    const bool has_stuck_thread =
        checked_ms != 0 && (atomic_load(&vitals->has_stuck_thread) ||
                            world_mono_ms(service->world) > checked_ms + LIMIT_STUCK_MS);

    return REASON_IF(DISK_STUCK, status->is_stuck && status->is_disk_stuck) |
           REASON_IF(RAFT_STUCK, status->is_stuck) | REASON_IF(THREAD_STUCK, has_stuck_thread) |
           REASON_IF(WRONG_CLOCK, atomic_load(&vitals->has_wrong_clock)) |
           REASON_IF(MISSES_LEADER, atomic_load(&vitals->misses_leader)) |
           raft_reasons(status, atomic_load(&vitals->is_refused));
}

const struct obstacle *serving_find(const struct service *service, const struct node_status *status,
                                    uint64_t wanted) {
    uint64_t reasons = atomic_load(&service->doubts) | atomic_load(&service->own_reasons);

    /* A region without a leader contacts no peer, and its requests fail for the lack of one. */
    if ((reasons & REASON(UNCONFIRMED)) && node_leader(service->node) == 0) {
        reasons &= ~REASON(UNCONFIRMED);
    }
    if (status != NULL) {
        reasons |= node_reasons(service, status);
    }
    if ((wanted & REASON(UNAUDITED)) && service->trail != NULL) {
        reasons |= REASON_IF(UNAUDITED, !trail_is_working(service->trail));
    }
    if (wanted & REASON(SEALED)) {
        reasons |= REASON_IF(SEALED, keyring_is_sealed(service->keyring));
    }
    if (wanted & CURRENCY_REASONS) {
        reasons |= currency_reasons(service->currency);
    }
    return first_of(reasons & wanted);
}

bool serving_has_old_settings(const struct service *service) {
    enum { COPY_AGE_MAX_MS = 10 * 1000 };

    const uint64_t reasons =
        serving_reasons_with(DOUBTS_CALLERS | LACKS_SETTINGS) | REASON(UNHEARD);

    return serving_find(service, NULL, reasons) != NULL ||
           (metric_now(METRIC_DIRECTORY_HOME, 1) == 0 &&
            metric_now(METRIC_DIRECTORY_AGE, INT64_MAX) > COPY_AGE_MAX_MS);
}

const char *serving_sentence(enum serving_reason reason) {
    return obstacles[reason].sentence;
}

const char *serving_not_ready(const struct service *service, const struct node_status *status) {
    return sentence_of(serving_verdict(service, status, FAILS_READY));
}

const char *serving_explain_status(const struct node_status *status, bool is_sealed) {
    return sentence_of(first_of(raft_reasons(status, false) | REASON_IF(SEALED, is_sealed)));
}

const char *serving_state(const struct service *service, const struct node_status *status) {
    const struct obstacle *obstacle = serving_verdict(service, status, FAILS_CURRENT);

    return obstacle != NULL ? obstacle->state : "current";
}
