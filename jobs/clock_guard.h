/* Decides whether to trust the region's clock after it has jumped by more than a day.
 *
 * A server believes its clock at its start. If all clocks of a region were wrongly days ahead, it
 * would delete secrets and backups too early. The guard therefore compares the region's time with
 * the last one that it has believed, which it saves in the data folder. It doubts a difference of
 * more than a day for ten minutes, so that an operator can correct the clocks. One thread at a
 * time.
 */
#ifndef JOBS_CLOCK_GUARD_H
#define JOBS_CLOCK_GUARD_H

#include <stdbool.h>
#include <stdint.h>

/* The caller zeroes the struct, and sets `data`. */
struct clock_guard {
    const char *data;  /* borrowed: the data folder; NULL if any time is believed */
    int64_t leap_ms;   /* the doubted leap, which is negative if it goes back; otherwise 0 */
    int64_t ahead_ms;  /* the believed time, minus the monotonic clock */
    uint64_t until_ms; /* monotonic; the doubt ends at this time */
    uint64_t saves_ms; /* monotonic; the believed time is saved again at this time */
    bool is_loaded, has_believed, has_warned;
};

/* Takes a new reading of the region's time, and sets guard->leap_ms. Only a leader logs a leap. */
void clock_guard_update(struct clock_guard *guard, int64_t now_ms, uint64_t mono_ms, bool leads);

#endif
