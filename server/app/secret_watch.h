/* Follows changes of secrets through the change feed (docs/reference/change-feed.md).
 *
 * The watch fails over with its client, and backs off with jitter after errors. It polls instead if
 * the server has no feed or refuses the watch. Once the first event has been returned, every later
 * change of a current value is followed by an event, so a caller that reads after each event ends
 * up with the latest values. An event does not prove that a value differs.
 *
 * Calls block, so a watch usually has a thread and a client of its own. */
#ifndef SERVER_APP_SECRET_WATCH_H
#define SERVER_APP_SECRET_WATCH_H

#include "server/app/app_client.h"

enum { SECRET_WATCH_POLL_MS = 10 * 1000 };

/* The strings are copied. */
struct secret_watch_options {
    const char *const *ids; /* names or ARNs; duplicates are allowed */
    size_t n_ids;
    const char *prefix; /* is used if `n_ids` is 0; NULL or "" selects all secrets */
    const char *cursor; /* from secret_watch_cursor of an earlier watch, or NULL */
    bool has_metadata;  /* also report "Metadata", which a watch of a prefix always does */
    /* Behind a load balancer, a read can reach a member of a failover group that lacks the change
     * which another member has reported. With this option, a reset then follows each event. */
    bool repeats_events;
    unsigned poll_ms; /* the interval without a feed; 0 means SECRET_WATCH_POLL_MS */
    /* When the flag is set, secret_watch_next returns ERR_UNAVAILABLE within LIMIT_CANCEL_LOOK_MS.
     * The watch can be used again after the flag is cleared. It must outlive the watch, and may be
     * NULL. */
    const atomic_bool *is_cancelled;
};

struct secret_watch;

/* Sends no request. Borrows `client` until the watch is freed. The caller owns *ret. */
MUSTCHECK enum errc secret_watch_new(struct app_client *client,
                                     const struct secret_watch_options *options,
                                     struct secret_watch **ret, struct err *err);
/* Accepts NULL. */
void secret_watch_free(struct secret_watch *watch);
/* Frees *watch and sets it to NULL. This is the cleanup function for AUTO(). */
void secret_watch_release(struct secret_watch **watch);

struct secret_watch_change {
    const char *id;   /* the element of `ids` as it was given, or the name under a prefix */
    const char *type; /* "Value", "Deleted" or "Metadata" */
};

/* The members are borrowed until the next call. */
struct secret_watch_event {
    /* The watch cannot tell what has changed, so the caller must read all its secrets. The first
     * event is of this kind, unless the watch resumes from a cursor. */
    bool is_reset;
    const struct secret_watch_change *changes; /* at least one, unless `is_reset` is set */
    size_t n_changes;
};

/* Waits for the next event. An error is only a report: log it, check the cancellation flag, and
 * call again. The next call waits for the backoff first, and no change is lost. ERR_UNAVAILABLE
 * means that no endpoint answered. A refusal, such as ERR_ACCESS_DENIED, is returned once when the
 * watch begins to poll, and again whenever the polling itself fails. */
MUSTCHECK enum errc secret_watch_next(struct secret_watch *watch, struct secret_watch_event *ret,
                                      struct err *err);

/* Returns true while the watch polls instead of using the feed. */
bool secret_watch_is_polling(const struct secret_watch *watch);
/* Returns the position after the last event, or NULL if there is none, as while the watch polls.
 * The text is borrowed until the next call of secret_watch_next. */
const char *secret_watch_cursor(const struct secret_watch *watch);

#endif
