/* Polls AWS for changes. A poll updates the local replicas of AWS's secrets, and checks this
 * region's replicas in AWS.
 *
 * The list is sorted by last change, so one call usually shows that nothing has changed. Deletions
 * are found only by reading the list to its end. That happens in every poll if the list has one
 * page, and less often the more pages it has. One thread; calls block. */
#ifndef TRANSFER_REGION_CLOUD_LOOK_H
#define TRANSFER_REGION_CLOUD_LOOK_H

#include "transfer/region/cloud_context.h"
#include "transfer/region/cloud_followups.h"

#include <stdatomic.h>
#include <stdbool.h>

/* The state between two polls. If it is zeroed, the next poll is a full scan. */
struct cloud_look {
    int64_t since_ms; /* the date of the newest change seen, by the service's clock */
    /* The monotonic times of the next read to the list's end, and of the next full scan. */
    uint64_t end_at_ms, whole_at_ms;
    uint64_t names;      /* a checksum of the names, from the last read to the list's end */
    int64_t complete_ms; /* all changes before this time have been applied locally */
    bool cannot_sort;
    uint64_t audit_at_ms;       /* monotonic time of the next re-read of some replicas */
    size_t n_listed;            /* the length of the list when it was last read to its end */
    uint64_t n_brought;         /* replicas that the last poll created or changed */
    struct followups followups; /* owned */
};

/* Forgets everything, and frees what `look` owns. */
void cloud_look_reset(struct cloud_look *look);
/* Makes the next poll a full scan that also retries all refused secrets. */
void cloud_look_hurry(struct cloud_look *look);

MUSTCHECK enum errc cloud_look(const struct cloud_context *context, struct cloud_look *look,
                               const atomic_bool *is_stopping, struct err *err);

#endif
