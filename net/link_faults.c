#include "net/link_faults.h"

#include "base/check.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

struct link_faults {
    const struct world *world;
    uint64_t made_ms;
    atomic_uint version; /* 0: there was no table yet */
    pthread_mutex_t lock;
    struct link links[LIMIT_PEERS];
    size_t n;
};

struct link_faults *link_faults_new(const struct world *world) {
    struct link_faults *faults = calloc(1, sizeof(*faults));

    if (faults != NULL) {
        faults->world = world;
        faults->made_ms = world_mono_ms(world);
        CHECK(pthread_mutex_init(&faults->lock, NULL) == 0);
    }
    return faults;
}

void link_faults_free(struct link_faults *faults) {
    if (faults != NULL) {
        CHECK(pthread_mutex_destroy(&faults->lock) == 0);
        free(faults);
    }
}

static bool fault_is_possible(const struct link_fault *fault) {
    return fault->delay_ms <= LINK_DELAY_MS_MAX && fault->loss <= LINK_LOSS_MAX;
}

static enum errc check_links(const struct link *links, size_t n, struct err *err) {
    if (n > LIMIT_PEERS) {
        return err_set(err, ERR_INVALID_PARAMETER, "at most %d links", LIMIT_PEERS);
    }
    for (size_t i = 0; i < n; i++) {
        if ((links[i].region[0] == '\0') == (links[i].node == 0)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "a link must name either a region or a node");
        }
        if (!fault_is_possible(&links[i].to) || !fault_is_possible(&links[i].from)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "a delay must be at most %d ms, and a loss at most %d per mille",
                           LINK_DELAY_MS_MAX, LINK_LOSS_MAX);
        }
        for (size_t j = 0; j < i; j++) {
            if (links[i].node == links[j].node && strcmp(links[i].region, links[j].region) == 0) {
                return err_set(err, ERR_INVALID_PARAMETER, "a link is listed twice");
            }
        }
    }
    return OK;
}

enum errc link_faults_set(struct link_faults *faults, const struct link *links, size_t n,
                          struct err *err) {
    enum errc code = check_links(links, n, err);

    if (code != OK) {
        return code;
    }
    CHECK(pthread_mutex_lock(&faults->lock) == 0);
    if (n > 0) {
        memcpy(faults->links, links, n * sizeof(*links));
    }
    faults->n = n;
    if (atomic_fetch_add(&faults->version, 1) == UINT32_MAX) {
        atomic_store(&faults->version, 1);
    }
    CHECK(pthread_mutex_unlock(&faults->lock) == 0);
    return OK;
}

struct link link_faults_find(struct link_faults *faults, const char *region, uint64_t node) {
    struct link found = {.region = ""};

    if (faults == NULL) {
        return found;
    }
    CHECK(pthread_mutex_lock(&faults->lock) == 0);
    for (size_t i = 0; i < faults->n; i++) {
        const struct link *link = &faults->links[i];
        if (link->node == node && (node != 0 || strcmp(link->region, region) == 0)) {
            found = faults->links[i];
        }
    }
    CHECK(pthread_mutex_unlock(&faults->lock) == 0);
    return found;
}

unsigned link_faults_wait_ms(const struct link_faults *faults) {
    uint64_t age_ms;

    if (faults == NULL || atomic_load(&faults->version) != 0) {
        return 0;
    }
    age_ms = world_mono_ms(faults->world) - faults->made_ms;
    return age_ms < LINK_FIRST_TABLE_MS ? (unsigned)(LINK_FIRST_TABLE_MS - age_ms) : 0;
}

unsigned link_faults_version(const struct link_faults *faults) {
    return faults != NULL ? atomic_load(&faults->version) : 0;
}

bool link_faults_lose(const struct link_faults *faults, const struct link_fault *fault) {
    uint32_t chance;

    if (fault->is_cut || fault->loss == 0) {
        return fault->is_cut;
    }
    world_random(faults->world, &chance, sizeof(chance));
    return chance % LINK_LOSS_MAX < fault->loss;
}

bool link_fault_is_lossy(const struct link_fault *fault) {
    return fault->is_cut || fault->loss > 0;
}
