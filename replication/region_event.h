/* Carries a decision that a region has made by itself from the shipper's tick to the audit trail.
 */
#ifndef REPLICATION_REGION_EVENT_H
#define REPLICATION_REGION_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct region_event_detail {
    const char *name;  /* a JSON key that needs no escaping */
    const char *value; /* NULL leaves the member out */
};

/* All members are borrowed. */
struct region_event {
    const char *name;
    const char *account;    /* NULL if the event concerns no single account */
    const char *request_id; /* is equal in all records of one decision; may be NULL */
    int64_t time_ms;
    const struct region_event_detail *details;
    size_t n_details;
};

/* The functions run on the peer client's thread, and do not block. Both are NULL in tests that have
 * no audit trail. */
struct region_auditor {
    /* Returns false while no sink of the trail works. The node refuses requests during that time.
     */
    bool (*is_working)(void *arg);
    void (*write)(void *arg, const struct region_event *event);
    void *arg;
};

static inline bool region_auditor_is_working(const struct region_auditor *auditor) {
    return auditor->is_working == NULL || auditor->is_working(auditor->arg);
}

static inline void region_auditor_write(const struct region_auditor *auditor,
                                        const struct region_event *event) {
    if (auditor->write != NULL) {
        auditor->write(auditor->arg, event);
    }
}

#endif
