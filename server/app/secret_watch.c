#include "server/app/secret_watch.h"

#include "base/pause.h"
#include "base/world.h"
#include "server/app/secret_poll.h"

#include <stdlib.h>
#include <string.h>

enum {
    WAIT_S = 20,
    WAIT_MAX_S = 600,
    BACKOFF_FIRST_MS = 200,
    BACKOFF_MAX_MS = 5000,
    /* A server that answers without news sooner than this is called no more often. */
    ROUND_MIN_MS = 200,
    /* A server that does not understand the request is asked again only after this time. */
    UNSUPPORTED_MS = 5 * 60 * 1000,
    /* A wait that broke off may have met the idle timeout of a proxy. Waits are then shorter for
     * this long. */
    SHORT_WAITS_MS = 60 * 60 * 1000,
    /* A healthy member has a change after this time, even if the first page with it was lost. */
    REPEAT_S = 5,
};

struct secret_watch {
    struct app_client *client;
    const atomic_bool *is_cancelled;
    bool has_metadata;
    bool repeats_events;
    unsigned poll_ms;
    json_t *request; /* owned; the selection, and the cursor if there is one */
    unsigned wait_s;
    unsigned short_wait_s;

    bool is_polling;
    json_t *states; /* owned; the result of the last poll, or NULL */
    /* These times are monotonic. */
    uint64_t next_round_ms;
    uint64_t next_feed_ms;
    uint64_t short_waits_end_ms;
    uint64_t repeat_ms;      /* when the next repetition is due, or 0 */
    uint64_t last_repeat_ms; /* when the repetition of the latest event is due */
    unsigned n_failures;     /* in a row */
    unsigned n_resets;       /* in a row */

    json_t *response;                    /* owned; holds the texts of `changes` */
    struct secret_watch_change *changes; /* owned */
};

static uint64_t now_ms(void) {
    return world_mono_ms(world_system());
}

/* Returns a time between half of `ms` and one and a half times `ms`. */
static uint64_t with_jitter(uint64_t ms) {
    uint16_t chance;

    world_random(world_system(), &chance, sizeof(chance));
    return ms / 2 + ms * chance / UINT16_MAX;
}

static uint64_t backoff_ms(unsigned n) {
    uint64_t ms = BACKOFF_FIRST_MS;

    for (; n > 1 && ms < BACKOFF_MAX_MS; n--) {
        ms *= 2;
    }
    return with_jitter(ms < BACKOFF_MAX_MS ? ms : BACKOFF_MAX_MS);
}

/* --- creating --- */

static json_t *ids_new(const struct secret_watch_options *options) {
    AUTO(json_text_release) json_t *ids = json_array();

    for (size_t i = 0; i < options->n_ids; i++) {
        bool is_repeated = false;

        for (size_t k = 0; k < i; k++) {
            is_repeated = is_repeated || strcmp(options->ids[k], options->ids[i]) == 0;
        }
        if (!is_repeated && json_array_append_new(ids, json_string(options->ids[i])) != 0) {
            return NULL;
        }
    }
    return json_incref(ids);
}

enum errc secret_watch_new(struct app_client *client, const struct secret_watch_options *options,
                           struct secret_watch **ret, struct err *err) {
    const char *prefix = options->prefix != NULL ? options->prefix : "";
    json_t *request =
        options->n_ids > 0
            ? json_pack("{soss*}", "SecretIdList", ids_new(options), "Cursor", options->cursor)
            : json_pack("{ssss*}", "Prefix", prefix, "Cursor", options->cursor);
    struct secret_watch *watch = request != NULL ? calloc(1, sizeof(*watch)) : NULL;

    if (request == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "The secrets to watch are not named in UTF-8.");
    }
    if (watch == NULL) {
        json_decref(request);
        return err_default(err, ERR_NO_MEMORY);
    }
    *watch = (struct secret_watch){
        .client = client,
        .is_cancelled = options->is_cancelled,
        /* Under a prefix, new tags can reveal a secret whose value has changed in the meantime. */
        .has_metadata = options->has_metadata || options->n_ids == 0,
        .repeats_events = options->repeats_events,
        .poll_ms = options->poll_ms != 0 ? options->poll_ms : SECRET_WATCH_POLL_MS,
        .request = request,
        .wait_s = WAIT_S};
    *ret = watch;
    return OK;
}

void secret_watch_free(struct secret_watch *watch) {
    if (watch != NULL) {
        json_decref(watch->request);
        json_decref(watch->states);
        json_decref(watch->response);
        free(watch->changes);
        free(watch);
    }
}

void secret_watch_release(struct secret_watch **watch) {
    secret_watch_free(*watch);
    *watch = NULL;
}

bool secret_watch_is_polling(const struct secret_watch *watch) {
    return watch->is_polling;
}

const char *secret_watch_cursor(const struct secret_watch *watch) {
    return json_string_value(json_object_get(watch->request, "Cursor"));
}

/* --- one round --- */

/* Fills the event from a list in the form of WatchSecrets' Changes. */
static enum errc take_changes(struct secret_watch *watch, json_t *list,
                              struct secret_watch_event *ret, struct err *err) {
    json_decref(watch->response);
    watch->response = json_incref(list);
    free(watch->changes);
    watch->changes = calloc(json_array_size(list) + 1, sizeof(*watch->changes));
    if (list == NULL || watch->changes == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    ret->changes = watch->changes;
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *row = json_array_get(list, i);
        const struct secret_watch_change change = {
            .id = json_string_value(json_object_get(row, "SecretId")),
            .type = json_string_value(json_object_get(row, "Type"))};

        if (change.id == NULL || change.type == NULL) {
            ret->is_reset = true;
        } else if (watch->has_metadata || strcmp(change.type, "Metadata") != 0) {
            watch->changes[ret->n_changes++] = change;
        }
    }
    return OK;
}

/* Follows the server's suggestion as far as the path to the server allows. Returns true if the last
 * wait was too long for that path. */
static bool choose_wait(struct secret_watch *watch, const json_t *response, uint64_t took_ms) {
    const struct app_origin origin = app_client_origin(watch->client);
    const json_int_t suggested =
        json_integer_value(json_object_get(response, "SuggestedWaitSeconds"));
    const unsigned took_s =
        took_ms / 1000 < watch->wait_s ? (unsigned)(took_ms / 1000) : watch->wait_s;
    const unsigned allowed_s = (unsigned)(origin.idle_limit_ms * 3 / 4 / 1000);
    const bool was_too_long = allowed_s > 0 && origin.idle_limit_ms < watch->wait_s * 1000 + 500;

    if (was_too_long) {
        watch->short_wait_s = allowed_s;
        watch->short_waits_end_ms = now_ms() + SHORT_WAITS_MS;
    } else if (response == NULL && took_s > WAIT_S) {
        watch->short_wait_s = took_s * 3 / 4 > WAIT_S ? took_s * 3 / 4 : WAIT_S;
        watch->short_waits_end_ms = now_ms() + SHORT_WAITS_MS;
    }
    /* The watch looks for a current member between two waits at a member that is not current. */
    watch->wait_s = suggested > WAIT_S && suggested <= WAIT_MAX_S && !origin.is_behind
                        ? (unsigned)suggested
                        : WAIT_S;
    if (now_ms() < watch->short_waits_end_ms && watch->wait_s > watch->short_wait_s) {
        watch->wait_s = watch->short_wait_s;
    }
    return was_too_long;
}

/* Turns the event into a reset if an earlier one has to be repeated now. */
static void repeat_event(struct secret_watch *watch, const json_t *response,
                         struct secret_watch_event *event) {
    const uint64_t at_ms = now_ms();
    const bool is_due = watch->repeat_ms != 0 && at_ms >= watch->repeat_ms;

    if (watch->repeats_events && json_is_true(json_object_get(response, "Roaming")) &&
        (event->is_reset || event->n_changes > 0)) {
        watch->last_repeat_ms = at_ms + (uint64_t)REPEAT_S * 1000;
    }
    if (is_due || watch->repeat_ms == 0) {
        watch->repeat_ms = watch->last_repeat_ms > at_ms ? watch->last_repeat_ms : 0;
    }
    event->is_reset = event->is_reset || is_due;
}

static enum errc call_feed(struct secret_watch *watch, struct secret_watch_event *ret,
                           struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    const uint64_t began_ms = now_ms();
    const unsigned wait_s =
        watch->repeat_ms != 0 && watch->wait_s > REPEAT_S ? REPEAT_S + 1 : watch->wait_s;
    const struct app_request request = {.target = "secretsmanager.WatchSecrets",
                                        .body = watch->request,
                                        .wait_ms =
                                            secret_watch_cursor(watch) != NULL ? wait_s * 1000 : 0,
                                        .is_cancelled = watch->is_cancelled};
    enum errc code = json_object_set_new(watch->request, "WaitSeconds", json_integer(wait_s)) == 0
                         ? app_call(watch->client, &request, &response, err)
                         : err_default(err, ERR_NO_MEMORY);
    json_t *cursor = json_object_get(response, "Cursor");
    json_t *changes = json_object_get(response, "Changes");

    if (choose_wait(watch, response, now_ms() - began_ms) && code == ERR_UNAVAILABLE) {
        return OK; /* the next round waits less */
    }
    if (code == OK && (!json_is_string(cursor) || !json_is_array(changes))) {
        code = err_set(err, ERR_UNKNOWN_OPERATION, "The server has no change feed.");
    }
    ret->is_reset = json_is_true(json_object_get(response, "Reset"));
    code = code == OK ? take_changes(watch, changes, ret, err) : code;
    if (code != OK) {
        return code;
    }
    if (json_object_set(watch->request, "Cursor", cursor) != 0) {
        return err_default(err, ERR_NO_MEMORY);
    }
    watch->is_polling = false;
    json_decref(watch->states);
    watch->states = NULL;
    /* Resets repeat if a load balancer alternates between regions that share no group. */
    watch->n_resets = ret->is_reset ? watch->n_resets + 1 : 0;
    watch->next_round_ms = watch->n_resets > 1 ? now_ms() + backoff_ms(watch->n_resets - 1)
                           : ret->is_reset || ret->n_changes > 0 ? 0
                                                                 : began_ms + ROUND_MIN_MS;
    repeat_event(watch, response, ret);
    return OK;
}

/* The first poll has nothing to compare with, so it is a reset. It also outdates the cursor. */
static enum errc poll_once(struct secret_watch *watch, struct secret_watch_event *ret,
                           struct err *err) {
    AUTO(json_text_release) json_t *states = NULL;
    enum errc code = secret_poll(watch->client, watch->request, watch->states, watch->is_cancelled,
                                 &states, err);

    *ret = (struct secret_watch_event){.is_reset = watch->states == NULL};
    if (code == OK && watch->states != NULL) {
        AUTO(json_text_release) json_t *changes = secret_poll_changes(watch->states, states);

        code = take_changes(watch, changes, ret, err);
    }
    if (code == OK) {
        json_decref(watch->states);
        watch->states = json_incref(states);
        (void)json_object_del(watch->request, "Cursor");
        watch->next_round_ms = now_ms() + with_jitter(watch->poll_ms);
    }
    return code;
}

static bool is_cancelled(const struct secret_watch *watch) {
    return watch->is_cancelled != NULL && atomic_load(watch->is_cancelled);
}

/* One unanswered call is no reason to poll. A second one may mean that the nodes have no room for
 * watchers. */
static enum errc run_round(struct secret_watch *watch, struct secret_watch_event *ret,
                           struct err *err) {
    if (!watch->is_polling || now_ms() >= watch->next_feed_ms) {
        const bool was_polling = watch->is_polling;
        const enum errc code = call_feed(watch, ret, err);

        if (code == OK || is_cancelled(watch) || code == ERR_MISSING_AUTHENTICATION ||
            (code == ERR_UNAVAILABLE && !was_polling && watch->n_failures == 0)) {
            return code;
        }
        const bool is_passing = code == ERR_UNAVAILABLE || code == ERR_ACCESS_DENIED ||
                                code == ERR_UNRECOGNIZED_CLIENT || code == ERR_EXPIRED_TOKEN;

        watch->is_polling = true;
        watch->next_feed_ms = is_passing ? 0 : now_ms() + with_jitter(UNSUPPORTED_MS);
        if (!was_polling && code != ERR_UNKNOWN_OPERATION && code != ERR_UNAVAILABLE) {
            return code;
        }
    }
    return poll_once(watch, ret, err);
}

/* Returns false if the watch was cancelled. */
static bool await_round(const struct secret_watch *watch) {
    const uint64_t at_ms = now_ms();

    pause_for(watch->next_round_ms > at_ms ? watch->next_round_ms - at_ms : 0, watch->is_cancelled);
    return !is_cancelled(watch);
}

enum errc secret_watch_next(struct secret_watch *watch, struct secret_watch_event *ret,
                            struct err *err) {
    do {
        *ret = (struct secret_watch_event){.is_reset = false};
        if (!await_round(watch)) {
            return err_set(err, ERR_UNAVAILABLE, "The watch was cancelled.");
        }
        const enum errc code = run_round(watch, ret, err);
        if (code != OK) {
            if (!is_cancelled(watch)) {
                watch->next_round_ms = now_ms() + backoff_ms(++watch->n_failures);
            }
            return code;
        }
        watch->n_failures = 0;
    } while (!ret->is_reset && ret->n_changes == 0);
    return OK;
}
