#include "server/agent/follower.h"

#include "base/ticker.h"
#include "base/world.h"
#include "server/agent/unit_restart.h"
#include "server/app/secret_watch.h"

#include <stdlib.h>

enum {
    IDLE_MS = 60 * 60 * 1000,
    RETRY_MS = 5000,
    /* A watch that fails for this long is reported, and gets a client with the present settings. */
    FAILING_MS = 60 * 1000,
};

/* The checks use the watch's client. Another client might read from a region that has not yet
 * received the change which the watch has reported, and no further event would follow. */
struct follower {
    struct ticker thread;
    /* These members belong to `thread`. */
    struct unit_restarter restarter;
    struct secret_watch *watch; /* owned; borrows the restarter's client */
    json_t *watched;            /* owned; its keys are the ids of `watch` */
    uint64_t first_error_ms, last_error_ms;

    struct ticker alarm; /* interrupts the watch when a check is due */
    _Atomic uint64_t alarm_ms;
    atomic_bool is_interrupted;
};

static uint64_t now_ms(void) {
    return world_mono_ms(world_system());
}

static uint64_t ring_alarm(void *arg) {
    struct follower *follower = arg;
    const uint64_t at_ms = now_ms(), alarm_ms = atomic_load(&follower->alarm_ms);

    if (at_ms < alarm_ms) {
        return alarm_ms - at_ms;
    }
    atomic_store(&follower->is_interrupted, true);
    return IDLE_MS;
}

static void end_watch(struct follower *follower) {
    secret_watch_release(&follower->watch);
    json_decref(follower->watched);
    follower->watched = NULL;
    follower->last_error_ms = 0;
}

/* A new watch begins with a reset, so no change is lost between two watches. */
static enum errc begin_watch(struct follower *follower, json_t *followed, struct err *err) {
    const char **ids = calloc(json_object_size(followed), sizeof(*ids)), *id;
    struct secret_watch_options options = {
        .ids = ids, .repeats_events = true, .is_cancelled = &follower->is_interrupted};
    const json_t *unused;
    enum errc code;

    end_watch(follower);
    if (ids == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    json_object_foreach(followed, id, unused) {
        ids[options.n_ids++] = id;
    }
    code = unit_restarter_connect(&follower->restarter, err);
    if (code == OK) {
        code = secret_watch_new(follower->restarter.client, &options, &follower->watch, err);
    }
    follower->watched = code == OK ? json_incref(followed) : NULL;
    free(ids);
    return code;
}

/* Fails only after the watch has failed for FAILING_MS. A success without a change is not visible,
 * so errors count as one failure unless they are far apart. */
static enum errc await_event(struct follower *follower, struct err *err) {
    struct deliveries *deliveries = follower->restarter.deliveries;
    struct secret_watch_event event;
    const enum errc code = secret_watch_next(follower->watch, &event, err);
    const uint64_t at_ms = now_ms();

    if (code == OK) {
        if (event.is_reset) {
            deliveries_suspect(deliveries, NULL);
        }
        for (size_t i = 0; !event.is_reset && i < event.n_changes; i++) {
            deliveries_suspect(deliveries, event.changes[i].id);
        }
        follower->last_error_ms = 0;
    }
    if (code == OK || atomic_load(&follower->is_interrupted)) {
        return OK;
    }
    if (follower->last_error_ms == 0 || at_ms - follower->last_error_ms > FAILING_MS) {
        follower->first_error_ms = at_ms;
    }
    follower->last_error_ms = at_ms;
    return at_ms - follower->first_error_ms < FAILING_MS ? OK : code;
}

/* Watches for at most `wait_ms`. Returns the time until the next turn. */
static uint64_t watch_secrets(struct follower *follower, uint64_t wait_ms) {
    AUTO(json_text_release) json_t *followed = deliveries_followed(follower->restarter.deliveries);
    struct err why;
    enum errc code = OK;

    if (json_object_size(followed) > 0) {
        atomic_store(&follower->alarm_ms, now_ms() + wait_ms);
        ticker_wake(&follower->alarm);
        if (json_equal(followed, follower->watched) == 0) {
            code = begin_watch(follower, followed, &why);
        }
        code = code == OK ? await_event(follower, &why) : code;
        if (code == OK) {
            return 0;
        }
        agent_report(LOG_LEVEL_WARN, NULL,
                     "The agent cannot watch for changes of secrets, and will try again: %s",
                     why.message);
    }
    end_watch(follower);
    app_client_release(&follower->restarter.client);
    return code != OK && wait_ms > RETRY_MS ? RETRY_MS : wait_ms;
}

static uint64_t follow(void *arg) {
    struct follower *follower = arg;
    AUTO(unit_check_fini) struct unit_check check = {.credentials = NULL};
    uint64_t wait_ms;

    /* The flag is cleared before the state is read, so no interruption is lost. */
    atomic_store(&follower->is_interrupted, false);
    if (atomic_load(&follower->thread.is_stopping)) {
        return 0;
    }
    if (!deliveries_next_check(follower->restarter.deliveries, &check, &wait_ms)) {
        return watch_secrets(follower, wait_ms);
    }
    unit_restart_if_changed(&follower->restarter, &check);
    return 0;
}

enum errc follower_start(const struct agent_options *options, struct deliveries *deliveries,
                         struct follower **ret, struct err *err) {
    struct follower *follower = calloc(1, sizeof(*follower));

    if (follower == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    follower->restarter = (struct unit_restarter){.options = options,
                                                  .deliveries = deliveries,
                                                  .is_cancelled = &follower->thread.is_stopping};
    ticker_start(&follower->alarm, "alarm", IDLE_MS, ring_alarm, follower);
    ticker_start(&follower->thread, "follower", 0, follow, follower);
    *ret = follower;
    return OK;
}

void follower_update(struct follower *follower) {
    atomic_store(&follower->is_interrupted, true);
    ticker_wake(&follower->thread);
}

void follower_stop(struct follower *follower) {
    if (follower != NULL) {
        ticker_stop(&follower->thread);
        atomic_store(&follower->is_interrupted, true);
        ticker_join(&follower->thread);
        ticker_join(&follower->alarm);
        end_watch(follower);
        app_client_free(follower->restarter.client);
        free(follower);
    }
}
