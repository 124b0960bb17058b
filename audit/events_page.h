/* The pages of LookupEvents. Each node of the region contributes a "part" from its own audit trail,
 * and the parts are merged into a page. Does no I/O. Any thread may call these functions. */
#ifndef AUDIT_EVENTS_PAGE_H
#define AUDIT_EVENTS_PAGE_H

#include "base/iso_time.h"
#include "base/limits.h"
#include "base/world.h"
#include "model/json_struct.h"

enum {
    EVENTS_MAX = 100,          /* events in a page or a part */
    EVENTS_BYTES = 768 * 1024, /* size limit of a page; a single record may exceed it */
    EVENTS_CURSOR = ISO_TIME + UUID_TEXT + 1, /* the size of a cursor into one node's trail */
    EVENTS_WHY = 160,
};

/* A cursor into one node's trail is either "", which starts at the newest record, or
 * EVENTS_POSITION followed by a position in the node's files. Releases 0.2.0 and earlier use
 * cursors of the form "TIME ID" instead, which select all records that sort before that text. */
#define EVENTS_POSITION 'p'

struct event {
    char time[ISO_TIME];
    char id[UUID_TEXT];
    char *record;               /* owned: JSON, as it was written */
    char cursor[EVENTS_CURSOR]; /* resumes the node's trail at this event; not sent to clients */
};

struct events_part {
    struct event *events; /* owned: the newest first */
    size_t n;
    char next[EVENTS_CURSOR]; /* "" if the trail was read to its beginning */
    char reached[ISO_TIME];   /* time of the last record read, if `next` is a file position */
    char failure[EVENTS_WHY]; /* why records are left out; "" if none are */
};

/* A node whose records are partly or wholly missing from the result. */
struct events_gap {
    uint64_t node;
    char why[EVENTS_WHY];
};

struct events_page {
    struct event *events; /* owned: the newest first */
    size_t n;
    char next[LIMIT_ADMIN_CURSOR + 1]; /* "" on the last page */
    struct events_gap missing[LIMIT_PEERS];
    size_t n_missing;
    bool has_missing; /* false in responses from releases 0.2.0 and earlier */
    /* These two members are set only if the region shares a failover group with other regions. */
    char region[LIMIT_REGION_NAME + 1];
    char other_members[LIMIT_PEERS * (LIMIT_REGION_NAME + 1)]; /* separated by commas */
};

extern const struct json_struct events_part_json, events_page_json;

/* Frees the array and its records. Accepts NULL. */
void events_free(struct event *events, size_t n);
/* Writes the event's cursor of the form "TIME ID". Returns `out`. */
const char *event_time_cursor(const struct event *event, char out[EVENTS_CURSOR]);

#endif
