#include "audit/events_merge.h"

#include "base/node_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool read_entry(const char *entry, size_t len, struct events_source *ret) {
    char id[NODE_ID_TEXT + 1];
    const char *cursor;
    bool has_gap;

    if (len <= NODE_ID_TEXT || entry[NODE_ID_TEXT] != '=') {
        return false;
    }
    cursor = entry + NODE_ID_TEXT + 1;
    has_gap = cursor[0] == '!';
    cursor += has_gap ? 1 : 0;
    len -= (size_t)(cursor - entry);
    *ret = (struct events_source){.is_asked = !has_gap || len > 0};
    if (has_gap) {
        (void)snprintf(ret->missing, sizeof(ret->missing),
                       "an earlier page left out records of this node that could not be read");
    }
    (void)snprintf(id, sizeof(id), "%.*s", NODE_ID_TEXT, entry);
    (void)snprintf(ret->cursor, sizeof(ret->cursor), "%.*s", (int)len, cursor);
    return node_id_read(id, &ret->node) && ret->node != 0 && len < sizeof(ret->cursor);
}

bool events_sources_read(const char *after, const uint64_t *nodes, size_t n_nodes,
                         struct events_source ret[LIMIT_PEERS], size_t *ret_n) {
    const char *at = strchr(after, '~');

    *ret_n = 0;
    if (at == NULL) { /* the first page, or an older release's "TIME ID" cursor */
        for (; *ret_n < n_nodes && *ret_n < LIMIT_PEERS; (*ret_n)++) {
            ret[*ret_n] = (struct events_source){.node = nodes[*ret_n], .is_asked = true};
            (void)snprintf(ret[*ret_n].cursor, sizeof(ret->cursor), "%s", after);
        }
        return after[0] == '\0' || (after[0] >= '0' && after[0] <= '9' &&
                                    strlen(after) < EVENTS_CURSOR && strchr(after, ',') == NULL);
    }
    do {
        const size_t len = strcspn(++at, ",");
        if (*ret_n == LIMIT_PEERS || !read_entry(at, len, &ret[*ret_n])) {
            return false;
        }
        for (size_t i = 0; i < *ret_n; i++) {
            if (ret[i].node == ret[*ret_n].node) {
                return false;
            }
        }
        (*ret_n)++;
        at += len;
    } while (*at == ',');
    return true;
}

static void give_up(struct events_source *source, const char *why) {
    (void)snprintf(source->missing, sizeof(source->missing), "%s", why);
    source->part.next[0] = '\0';
}

static void check_part(struct events_source *source) {
    struct events_part *part = &source->part;

    if (part->failure[0] != '\0') {
        memcpy(source->missing, part->failure, sizeof(source->missing));
    }
    if (part->next[0] == '\0' || part->next[0] == EVENTS_POSITION) {
        return;
    }
    (void)snprintf(part->reached, sizeof(part->reached), "%.*s", (int)strcspn(part->next, " "),
                   part->next);
    /* A node that runs an older release rereads its audit trail from the newest record for each
     * page, and times out after a few seconds. If its cursor did not advance in this attempt, later
     * attempts will not advance it either. */
    if (source->cursor[0] != '\0' && strcmp(part->next, source->cursor) >= 0) {
        give_up(source, "the node runs an older release, which cannot read this far back");
    }
}

/* Returns the time of the newest record that the source may still have, or NULL if it has none. */
static const char *newest_left(const struct events_source *source) {
    const struct events_part *part = &source->part;

    if (source->n_taken < part->n) {
        return part->events[source->n_taken].time;
    }
    return part->next[0] != '\0' ? part->reached : NULL;
}

/* Returns the source with the newest remaining record. On a tie, prefers a source that has an event
 * ready over a source that must first read more of its trail. */
static struct events_source *newest_source(struct events_source *sources, size_t n) {
    struct events_source *newest = NULL;

    for (size_t i = 0; i < n; i++) {
        const char *time = newest_left(&sources[i]);
        const int order = time == NULL     ? -1
                          : newest == NULL ? 1
                                           : strcmp(time, newest_left(newest));
        if (order > 0 || (order == 0 && newest->n_taken == newest->part.n)) {
            newest = &sources[i];
        }
    }
    return newest;
}

/* Moves events into the page, newest first. The page ends early if the next event could be in a
 * section of a node's trail that has not been read yet. */
static void take_events(struct events_source *sources, size_t n, struct events_page *page) {
    size_t bytes = 0;

    while (page->n < EVENTS_MAX) {
        struct events_source *source = newest_source(sources, n);
        struct event *event;
        if (source == NULL || source->n_taken == source->part.n) {
            return;
        }
        event = &source->part.events[source->n_taken];
        bytes += strlen(event->record);
        if (page->n > 0 && bytes > EVENTS_BYTES) {
            return;
        }
        page->events[page->n++] = *event;
        event->record = NULL;
        source->n_taken++;
    }
}

static const char *next_cursor(const struct events_source *source, char out[EVENTS_CURSOR]) {
    const struct events_part *part = &source->part;

    if (source->n_taken == part->n) {
        return part->next;
    }
    if (part->events[source->n_taken].cursor[0] != '\0') {
        return part->events[source->n_taken].cursor;
    }
    if (source->n_taken > 0) {
        return event_time_cursor(&part->events[source->n_taken - 1], out);
    }
    if (source->cursor[0] != '\0') {
        return source->cursor;
    }
    /* "z" sorts after every id, so the next page starts exactly at the node's newest event. */
    (void)snprintf(out, EVENTS_CURSOR, "%s z", part->events[0].time);
    return out;
}

static void write_next(struct events_source *sources, size_t n, struct events_page *page) {
    const struct events_source *newest = newest_source(sources, n);
    const char *separator = "";
    size_t len;

    if (newest == NULL) {
        return;
    }
    len = (size_t)snprintf(page->next, sizeof(page->next), "%s~", newest_left(newest));
    for (size_t i = 0; i < n; i++) {
        char text[EVENTS_CURSOR];
        const char *cursor = next_cursor(&sources[i], text);
        const char *mark = sources[i].missing[0] != '\0' ? "!" : "";
        const size_t room = sizeof(page->next) - len;
        int added;
        if (cursor[0] == '\0' && mark[0] == '\0') {
            continue;
        }
        added = snprintf(page->next + len, room, "%s%016" PRIx64 "=%s%s", separator,
                         sources[i].node, mark, cursor);
        if ((size_t)added < room) {
            len += (size_t)added;
            separator = ",";
        } else {
            page->next[len] = '\0';
            give_up(&sources[i],
                    "the region has too many nodes, so later pages leave this node out");
        }
    }
}

enum errc events_merge(struct events_source *sources, size_t n, struct events_page *ret) {
    ret->events = calloc(EVENTS_MAX, sizeof(struct event));
    ret->n = ret->n_missing = 0;
    ret->next[0] = '\0';
    ret->has_missing = true;
    if (ret->events == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < n; i++) {
        check_part(&sources[i]);
    }
    take_events(sources, n, ret);
    write_next(sources, n, ret);
    for (size_t i = 0; i < n; i++) {
        if (sources[i].missing[0] != '\0') {
            struct events_gap *gap = &ret->missing[ret->n_missing++];
            gap->node = sources[i].node;
            memcpy(gap->why, sources[i].missing, sizeof(gap->why));
        }
    }
    return OK;
}
