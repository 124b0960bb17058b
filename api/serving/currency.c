#include "api/serving/currency.h"

#include "base/check.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct currency {
    const struct world *world;
    _Atomic uint64_t until_ms; /* UINT64_MAX if the region has no duties */
    _Atomic uint64_t held_ms;  /* when the node was last found current, or 0 */
    atomic_bool has_cut;
    pthread_mutex_t lock;        /* protects the following members */
    struct region_verdict known; /* has one row for each duty */
    bool is_in_doubt;
};

struct currency *currency_new(const struct world *world) {
    struct currency *currency = calloc(1, sizeof(*currency));

    if (currency != NULL) {
        currency->world = world;
        currency->is_in_doubt = true;
        CHECK(pthread_mutex_init(&currency->lock, NULL) == 0);
    }
    return currency;
}

void currency_free(struct currency *currency) {
    if (currency != NULL) {
        CHECK(pthread_mutex_destroy(&currency->lock) == 0);
        free(currency);
    }
}

static bool currency_holds(struct currency *currency) {
    const uint64_t until_ms = currency != NULL ? atomic_load(&currency->until_ms) : UINT64_MAX;

    return until_ms == UINT64_MAX || world_mono_ms(currency->world) < until_ms;
}

/* If the verdict has no such row, returns one that is current until `until_ms`. */
static struct group_verdict find(const struct region_verdict *verdict, uint64_t id,
                                 uint64_t until_ms) {
    for (size_t i = 0; i < verdict->n_groups; i++) {
        if (verdict->groups[i].id == id) {
            return verdict->groups[i];
        }
    }
    return (struct group_verdict){.id = id, .until_ms = until_ms};
}

bool currency_update(struct currency *currency, const struct currency_duties *duties,
                     const struct region_verdict *verdict) {
    const uint64_t now_ms = world_mono_ms(currency->world);
    /* Creating a group must not take all its members out of the balancer. */
    const uint64_t grace_ms = currency_holds(currency) ? now_ms + CURRENCY_LAG_MS : 0;
    struct region_verdict next = *verdict;
    uint64_t until_ms = duties->is_in_doubt ? 0 : UINT64_MAX;
    bool has_cut = false, has_new_cut = false;

    CHECK(pthread_mutex_lock(&currency->lock) == 0);
    for (size_t i = 0; i < duties->n_ids; i++) {
        const struct group_verdict former = find(&currency->known, duties->ids[i], grace_ms);
        struct group_verdict row = find(verdict, duties->ids[i], 0);

        /* A new leader begins without observations, and the former leader's stay true. */
        row.until_ms = row.until_ms > former.until_ms ? row.until_ms : former.until_ms;
        row.fresh_ms = row.fresh_ms > former.fresh_ms ? row.fresh_ms : former.fresh_ms;
        row.is_incomplete = row.stance != 0 ? row.is_incomplete : former.is_incomplete;
        row.until_ms = row.is_cut_off ? 0 : row.until_ms;
        until_ms = row.is_incomplete ? 0 : row.until_ms < until_ms ? row.until_ms : until_ms;
        has_cut = has_cut || row.is_cut_off;
        has_new_cut = has_new_cut || (row.is_cut_off && !former.is_cut_off);
        next.groups[i] = row;
    }
    next.n_groups = duties->n_ids;
    currency->known = next;
    currency->is_in_doubt = duties->is_in_doubt;
    atomic_store(&currency->until_ms, until_ms);
    atomic_store(&currency->has_cut, has_cut);
    if (now_ms < until_ms) {
        atomic_store(&currency->held_ms, now_ms);
    }
    CHECK(pthread_mutex_unlock(&currency->lock) == 0);
    return has_new_cut;
}

const _Atomic uint64_t *currency_deadline(const struct currency *currency) {
    return currency != NULL ? &currency->until_ms : NULL;
}

uint64_t currency_lapse_ms(const struct currency *currency) {
    const uint64_t held_ms = currency != NULL ? atomic_load(&currency->held_ms) : 0;

    return currency != NULL ? world_mono_ms(currency->world) - held_ms : 0;
}

uint64_t currency_reasons(struct currency *currency) {
    if (currency_holds(currency)) {
        return 0;
    }
    const uint64_t now_ms = world_mono_ms(currency->world);

    CHECK(pthread_mutex_lock(&currency->lock) == 0);
    uint64_t reasons = REASON_IF(UNHEARD, currency->is_in_doubt);

    for (size_t i = 0; i < currency->known.n_groups; i++) {
        const struct group_verdict *row = &currency->known.groups[i];

        reasons |= REASON_IF(CUT_OFF, row->is_cut_off) | REASON_IF(INCOMPLETE, row->is_incomplete);
        if (now_ms >= row->until_ms) {
            reasons |=
                row->id == CURRENCY_IDENTITY_COPY_ID ? REASON(BEHIND_HOME) : REASON(BEHIND_PRIMARY);
        }
    }
    CHECK(pthread_mutex_unlock(&currency->lock) == 0);
    return reasons;
}

uint64_t currency_age_ms(struct currency *currency) {
    if (currency == NULL) {
        return 0;
    }
    const uint64_t now_ms = world_mono_ms(currency->world);

    CHECK(pthread_mutex_lock(&currency->lock) == 0);
    uint64_t fresh_ms = currency->is_in_doubt ? 0 : now_ms;

    for (size_t i = 0; i < currency->known.n_groups; i++) {
        const struct group_verdict *row = &currency->known.groups[i];

        fresh_ms = row->is_incomplete ? 0 : row->fresh_ms < fresh_ms ? row->fresh_ms : fresh_ms;
    }
    CHECK(pthread_mutex_unlock(&currency->lock) == 0);
    return fresh_ms != 0 ? now_ms - fresh_ms : UINT64_MAX;
}

static struct group_verdict read_row(struct currency *currency, uint64_t id) {
    CHECK(pthread_mutex_lock(&currency->lock) == 0);
    const struct group_verdict row = find(&currency->known, id, 0);

    CHECK(pthread_mutex_unlock(&currency->lock) == 0);
    return row;
}

bool currency_has_cut(const struct currency *currency) {
    return currency != NULL && atomic_load(&currency->has_cut);
}

bool currency_is_cut_off(struct currency *currency, const Redoubt__Group *group) {
    if (group == NULL || !currency_has_cut(currency)) {
        return false;
    }
    const struct group_verdict row = read_row(currency, group->id);

    return row.is_cut_off && row.stance == group_currency_stance(group);
}

bool currency_is_behind(struct currency *currency, uint64_t id) {
    if (currency_holds(currency)) {
        return false;
    }
    const struct group_verdict row = read_row(currency, id);

    return row.fresh_ms != 0 && world_mono_ms(currency->world) >= row.until_ms;
}

bool currency_is_silent(struct currency *currency, const char *region) {
    bool is_silent = false;

    if (currency == NULL) {
        return false;
    }
    CHECK(pthread_mutex_lock(&currency->lock) == 0);
    for (size_t i = 0; i < currency->known.n_silent; i++) {
        is_silent = is_silent || strcmp(currency->known.silent[i], region) == 0;
    }
    CHECK(pthread_mutex_unlock(&currency->lock) == 0);
    return is_silent;
}
