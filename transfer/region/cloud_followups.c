#include "transfer/region/cloud_followups.h"

#include "base/log.h"
#include "transfer/region/cloud_budget.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void followups_clear(struct followups *followups) {
    for (size_t i = 0; i < followups->n; i++) {
        free(followups->items[i]);
    }
    memset(followups, 0, sizeof(*followups));
}

struct followup *followups_find(const struct followups *followups, const char *account,
                                const char *name) {
    for (size_t i = 0; i < followups->n; i++) {
        struct followup *followup = followups->items[i];
        if (strcmp(followup->name, name) == 0 && strcmp(followup->account, account) == 0) {
            return followup;
        }
    }
    return NULL;
}

/* Returns true if the secret's local replica is missing or out of date. */
static bool followup_is_outdated(const struct followup *followup) {
    return followup->kind == FOLLOWUP_PULL || followup->kind == FOLLOWUP_DROP;
}

struct followup *followups_start(struct followups *followups, const struct cloud_context *context,
                                 const char *account, const char *name, enum followup_kind kind) {
    const uint64_t now_ms = world_mono_ms(context->world);
    struct followup *followup = followups_find(followups, account, name);
    struct followup started = {.kind = kind,
                               .since_ms = now_ms,
                               .due_ms = now_ms + cloud_read_lag_ms(context),
                               .complete_ms = followups->listed_ms};

    (void)snprintf(started.account, sizeof(started.account), "%s", account);
    (void)snprintf(started.name, sizeof(started.name), "%s", name);
    if (followup != NULL && followup_is_outdated(followup)) {
        started.complete_ms = followup->complete_ms;
    }
    if (followup == NULL && followups->n < FOLLOWUPS_MAX) {
        followup = malloc(sizeof(*followup));
        followups->items[followups->n] = followup;
        followups->n += followup != NULL ? 1 : 0;
    }
    if (followup != NULL) {
        *followup = started;
    } else if (followup_is_outdated(&started) && !followups->has_untracked) {
        followups->has_untracked = true;
        followups->untracked_complete_ms = started.complete_ms;
    }
    return followup;
}

void followups_end(struct followups *followups, struct followup *followup) {
    for (size_t i = 0; followup != NULL && i < followups->n; i++) {
        if (followups->items[i] == followup) {
            followups->items[i] = followups->items[--followups->n];
            free(followup);
            return;
        }
    }
}

static size_t count_refused(const struct followups *followups) {
    size_t n = 0;

    for (size_t i = 0; i < followups->n; i++) {
        n += followups->items[i]->n_refusals > 0 ? 1 : 0;
    }
    return n;
}

void followups_refuse(struct followups *followups, const struct cloud_context *context,
                      struct followup *followup, const char *reason) {
    if (followup->n_refusals == 0 || strncmp(followup->reason, reason, SHIP_ERROR) != 0) {
        LOG_WARN("cloud.unreadable", F_STR("region", context->name),
                 F_STR("secret", followup->name), F_STR("reason", reason));
    }
    (void)snprintf(followup->reason, sizeof(followup->reason), "%.*s", (int)SHIP_ERROR, reason);
    followup->n_refusals++;
    followup->due_ms =
        world_mono_ms(context->world) +
        cloud_budget_retry_ms(context->address, followup->n_refusals, count_refused(followups));
}

int64_t followups_complete_ms(const struct followups *followups) {
    int64_t complete_ms = followups->listed_ms;

    if (followups->has_untracked && followups->untracked_complete_ms < complete_ms) {
        complete_ms = followups->untracked_complete_ms;
    }
    for (size_t i = 0; i < followups->n; i++) {
        const struct followup *followup = followups->items[i];
        if (followup_is_outdated(followup) && followup->complete_ms < complete_ms) {
            complete_ms = followup->complete_ms;
        }
    }
    return complete_ms;
}

/* Secrets with an outdated replica are listed first, because they block a promotion. */
void followups_report(const struct followups *followups, struct ship_unreadable *ret) {
    ret->n = count_refused(followups) + followups->n_untracked_refused;
    ret->n_outdated = followups->n_untracked_refused;
    ret->n_named = 0;
    for (int turn = 0; turn < 2; turn++) {
        for (size_t i = 0; i < followups->n; i++) {
            const struct followup *followup = followups->items[i];
            const bool is_outdated = followup_is_outdated(followup);
            if (followup->n_refusals == 0 || is_outdated != (turn == 0)) {
                continue;
            }
            ret->n_outdated += is_outdated ? 1 : 0;
            if (ret->n_named < SHIP_UNREADABLE_NAMES) {
                struct ship_unreadable_secret *secret = &ret->named[ret->n_named++];
                memcpy(secret->name, followup->name, sizeof(secret->name));
                memcpy(secret->reason, followup->reason, sizeof(secret->reason));
            }
        }
    }
}
