#include "audit/events_page.h"

#include "base/wipe.h"

#include <stdio.h>
#include <stdlib.h>

enum { RECORD = 1024 * 1024 };

#define SELF struct event
static const struct json_member event_members[] = {
    {"time", MEMBER_TEXT, NEEDED(time)},
    {"id", MEMBER_TEXT, NEEDED(id)},
    {"record", MEMBER_LONG, NEEDED(record), .max = RECORD},
    {"cursor", MEMBER_TEXT, AT(cursor)},
};
static const struct json_struct part_event_json = JSON_STRUCT(event_members);
/* Clients do not get the last member, "cursor". */
static const struct json_struct event_json = {sizeof(SELF), event_members,
                                              ARRAY_LEN(event_members) - 1};
#undef SELF

#define SELF struct events_part
static const struct json_member part_members[] = {
    {"events", MEMBER_ITEMS, NEEDED(events), COUNT(n), .max = EVENTS_MAX, .of = &part_event_json},
    {"next", MEMBER_TEXT, AT(next)},
    {"reached", MEMBER_TEXT, AT(reached)},
    {"failure", MEMBER_TEXT, AT(failure)},
};
const struct json_struct events_part_json = JSON_STRUCT(part_members);
#undef SELF

#define SELF struct events_gap
static const struct json_member gap_members[] = {
    {"node", MEMBER_ID, NEEDED(node)},
    {"why", MEMBER_TEXT, NEEDED(why)},
};
static const struct json_struct gap_json = JSON_STRUCT(gap_members);
#undef SELF

#define SELF struct events_page
static const struct json_member page_members[] = {
    {"events", MEMBER_ITEMS, NEEDED(events), COUNT(n), .max = EVENTS_MAX, .of = &event_json},
    {"next", MEMBER_TEXT, AT(next)},
    {"missing", MEMBER_LIST, AT(missing), COUNT(n_missing), HAS(has_missing), .of = &gap_json},
    {"region", MEMBER_TEXT, AT(region)},
    {"other_members", MEMBER_TEXT, AT(other_members)},
};
const struct json_struct events_page_json = JSON_STRUCT(page_members);
#undef SELF

void events_free(struct event *events, size_t n) {
    for (size_t i = 0; events != NULL && i < n; i++) {
        wipe_free(events[i].record);
    }
    free(events);
}

const char *event_time_cursor(const struct event *event, char out[EVENTS_CURSOR]) {
    (void)snprintf(out, EVENTS_CURSOR, "%s %s", event->time, event->id);
    return out;
}
