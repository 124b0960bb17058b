#include "replication/groups/group_window.h"

#include <stdio.h>
#include <string.h>

enum {
    BURST_GAP_MS = 1,   /* writes that were committed together still share a page */
    SPACING_MIN_MS = 4, /* on a short link, more pages would only cost commits and connections */
    LOADED_BYTES = 64 * 1024, /* in flight */
    UNKNOWN_ROUND_TRIP_MS = 250,
    OVERDUE_MARGIN_MS = 40,
    OVERDUE_BYTES_PER_MS = 256,
    OVERDUE_DOUBLINGS_MAX = 3,
    HUNG_MS = 400, /* TCP has repeated a lost packet by then */
};

static const struct group_flight *oldest_awaited(const struct group_window *window) {
    for (size_t i = 0; i < window->n; i++) {
        if (window->flights[i].number > window->overtaken) {
            return &window->flights[i];
        }
    }
    return NULL;
}

size_t group_window_awaited(const struct group_window *window) {
    const struct group_flight *oldest = oldest_awaited(window);

    return oldest != NULL ? window->n - (size_t)(oldest - window->flights) : 0;
}

size_t group_window_bytes(const struct group_window *window) {
    size_t bytes = 0;

    for (size_t i = 0; i < window->n; i++) {
        bytes += window->flights[i].bytes;
    }
    return bytes;
}

bool group_window_has_room(const struct group_window *window) {
    return window->n < GROUP_WINDOW_CALLS && group_window_bytes(window) < GROUP_WINDOW_BYTES;
}

static uint64_t round_trip_ms(const struct group_window *window) {
    return window->round_trip_ms > 0 ? window->round_trip_ms : UNKNOWN_ROUND_TRIP_MS;
}

static bool is_loaded(const struct group_window *window) {
    return window->n > GROUP_WINDOW_BURST && group_window_bytes(window) > LOADED_BYTES;
}

/* Pages are spread evenly over a round trip, because a burst would fill the window and delay later
 * writes. Under load the interval doubles, because each page costs two commits. */
uint64_t group_window_next_ms(const struct group_window *window, size_t awaited, size_t groups) {
    const uint64_t spacing_ms =
        round_trip_ms(window) * groups * (is_loaded(window) ? 2 : 1) / GROUP_WINDOW_PAGES;
    const bool is_full = awaited >= GROUP_WINDOW_PAGES + GROUP_WINDOW_BURST;

    if (awaited < GROUP_WINDOW_BURST) {
        return window->latest.sent_ms + BURST_GAP_MS;
    }
    /* A member that is overdue may be overloaded, and each further page would cost it a handshake.
     */
    if ((is_full || window->repeats > 0) && oldest_awaited(window) != NULL) {
        return UINT64_MAX;
    }
    return window->latest.sent_ms + (spacing_ms > SPACING_MIN_MS ? spacing_ms : SPACING_MIN_MS);
}

uint64_t group_window_after(const struct group_window *window, uint64_t cursor, bool has_backlog) {
    const uint64_t overlap =
        !has_backlog && window->latest.bytes <= GROUP_WINDOW_SMALL_BYTES ? GROUP_WINDOW_OVERLAP : 0;
    const bool is_chained = window->through > cursor + overlap;

    return is_chained ? window->through - overlap : cursor;
}

static void restart_chain(struct group_window *window, uint64_t through) {
    window->chain = window->latest.number;
    window->through = through;
}

void group_window_give_up(struct group_window *window) {
    window->overtaken = window->latest.number;
    window->repeats = 0;
    restart_chain(window, 0);
}

uint64_t group_window_overdue_ms(const struct group_window *window) {
    const struct group_flight *oldest = oldest_awaited(window);
    const unsigned doublings =
        window->repeats < OVERDUE_DOUBLINGS_MAX ? window->repeats : OVERDUE_DOUBLINGS_MAX;

    if (oldest == NULL) {
        return UINT64_MAX;
    }
    /* A repeat has all changes that are in flight. Under load it would take several round trips on
     * its one connection, so TCP gets the time to repeat the lost packet instead. */
    const uint64_t wait_ms = round_trip_ms(window) * (is_loaded(window) ? 9 : 3) / 2 +
                             OVERDUE_MARGIN_MS + oldest->bytes / OVERDUE_BYTES_PER_MS;

    return (window->repeats > 0 ? window->repeated_ms : oldest->sent_ms) + (wait_ms << doublings);
}

unsigned group_window_repeat(struct group_window *window, uint64_t now_ms) {
    const struct group_flight *oldest = oldest_awaited(window);

    window->repeats++;
    window->repeated_ms = now_ms;
    restart_chain(window, 0);
    return oldest != NULL && window->repeats > 1 && now_ms - oldest->sent_ms >= HUNG_MS
               ? window->repeats
               : 0;
}

uint64_t group_window_add(struct group_window *window, uint64_t now_ms, uint64_t through,
                          size_t bytes) {
    CHECK(window->n < GROUP_WINDOW_CALLS);
    window->latest = (struct group_flight){
        .number = window->latest.number + 1, .sent_ms = now_ms, .through = through, .bytes = bytes};
    window->flights[window->n++] = window->latest;
    window->through = through > window->through ? through : window->through;
    return window->latest.number;
}

static struct group_flight take_flight(struct group_window *window, uint64_t number) {
    size_t at = 0;

    while (at < window->n && window->flights[at].number != number) {
        at++;
    }
    CHECK(at < window->n);
    const struct group_flight flight = window->flights[at];

    window->n--;
    memmove(window->flights + at, window->flights + at + 1, (window->n - at) * sizeof(flight));
    return flight;
}

/* A long sample often includes a handshake or a lost packet, so the estimate rises slowly. If not
 * even a repeat was answered earlier, the link has become slower. */
static void measure(struct group_window *window, uint64_t sample_ms) {
    const uint64_t former_ms = window->repeats == 0 ? window->round_trip_ms : 0;
    const uint64_t mean_ms = former_ms == 0          ? sample_ms
                             : sample_ms < former_ms ? (former_ms + sample_ms) / 2
                                                     : (7 * former_ms + sample_ms + 7) / 8;

    window->round_trip_ms = mean_ms > 0 ? (unsigned)mean_ms : 1;
}

static void keep_epoch(const Redoubt__GroupEpoch *epoch, Redoubt__GroupEpoch *ret,
                       char ret_region[LIMIT_REGION_NAME + 1]) {
    *ret = epoch != NULL ? *epoch : (Redoubt__GroupEpoch)REDOUBT__GROUP_EPOCH__INIT;
    (void)snprintf(ret_region, LIMIT_REGION_NAME + 1, "%s", ret->region != NULL ? ret->region : "");
    ret->region = NULL;
}

static struct group_progress progress_of(const Redoubt__GroupPeer *report) {
    struct group_progress progress = {.life = report->life,
                                      .version = report->version,
                                      .cursor = report->cursor,
                                      .complete = report->complete};

    keep_epoch(report->promised, &progress.promised, progress.promised_region);
    keep_epoch(report->epoch, &progress.epoch, progress.epoch_region);
    return progress;
}

static int compare_numbers(uint64_t a, uint64_t b) {
    return (a > b) - (a < b);
}

static int compare_progress(struct group_progress a, struct group_progress b) {
    a.promised.region = a.promised_region;
    b.promised.region = b.promised_region;
    a.epoch.region = a.epoch_region;
    b.epoch.region = b.epoch_region;
    const int orders[] = {
        compare_numbers(a.life, b.life),         group_epoch_compare(&a.promised, &b.promised),
        group_epoch_compare(&a.epoch, &b.epoch), compare_numbers(a.version, b.version),
        compare_numbers(a.cursor, b.cursor),     compare_numbers(a.complete, b.complete),
    };

    for (size_t i = 0; i < ARRAY_LEN(orders); i++) {
        if (orders[i] != 0) {
            return orders[i];
        }
    }
    return 0;
}

/* The member may handle two messages that are in flight together in either order. Only their
 * contents then tell which report is newer. */
static bool accept_report(struct group_window *window, uint64_t number,
                          const Redoubt__GroupPeer *report) {
    const struct group_progress progress = progress_of(report);
    const int order = number > window->horizon ? 1 : compare_progress(progress, window->progress);

    if (order < 0 || (order == 0 && number < window->accepted)) {
        return false;
    }
    window->progress = progress;
    window->accepted = number;
    window->horizon = window->latest.number;
    return true;
}

bool group_window_answer(struct group_window *window, uint64_t number, uint64_t now_ms,
                         const Redoubt__GroupPeer *report) {
    const struct group_flight flight = take_flight(window, number);
    const bool is_accepted = accept_report(window, number, report);

    if (number > window->overtaken) {
        window->overtaken = number;
        measure(window, now_ms - flight.sent_ms);
        window->repeats = 0;
    }
    if (number > window->chain && window->progress.cursor < flight.through) {
        restart_chain(window, window->progress.cursor);
    }
    return is_accepted;
}

bool group_window_fail(struct group_window *window, uint64_t number) {
    (void)take_flight(window, number);
    if (number <= window->overtaken) {
        return false;
    }
    group_window_give_up(window);
    return true;
}
