#include "cluster/raft/pace.h"

enum {
    MS_US = 1000,
    /* The clock has millisecond resolution and a commit may be faster, so samples are averaged. */
    AVERAGE_OF = 16,
};

static uint64_t gap_us(const struct pace *pace) {
    const uint64_t us = pace->commit_us * pace->commits,
                   max_us = (uint64_t)pace->gap_max_ms * MS_US;

    return us < max_us ? us : max_us;
}

/* A sample is capped at `gap_max_ms`, so that the average recovers quickly after a stall. */
void pace_note_commit(struct pace *pace, uint64_t took_ms) {
    const uint64_t us = (took_ms < pace->gap_max_ms ? took_ms : pace->gap_max_ms) * MS_US;

    pace->commit_us = (pace->commit_us * (AVERAGE_OF - 1) + us) / AVERAGE_OF;
}

/* The wait is rounded down to milliseconds. The fraction remains in `work->until_us`, and is added
 * to a later wait. */
unsigned pace_wait_ms(const struct pace *pace, const struct paced *work, uint64_t now_ms) {
    const uint64_t allowed_us = now_ms * MS_US + pace->burst * gap_us(pace);

    return work->until_us > allowed_us ? (unsigned)((work->until_us - allowed_us) / MS_US) : 0;
}

void pace_begin(const struct pace *pace, struct paced *work, uint64_t now_ms) {
    const uint64_t now_us = now_ms * MS_US;

    work->until_us = (work->until_us > now_us ? work->until_us : now_us) + gap_us(pace);
}
