#include "server/cli/audit_trails.h"

#include "base/print.h"
#include "server/command/signed_client.h"

#include <string.h>

struct trail_reader {
    char region[REGION_TEXT]; /* "" for the region of the server */
    json_t *page;             /* owned; NULL before the first page */
    size_t at;                /* the next event of `page` */
    bool is_over;             /* no further page follows */
};

/* If several pages report a gap, the first reason is kept, because it is the most specific. */
static void note_gap(struct audit_trails *trails, const char *place, const char *why) {
    if (json_object_get(trails->gaps, place) == NULL) {
        member_set(trails->gaps, place, json_string(why));
    }
}

static void note_missing_nodes(struct audit_trails *trails, const struct trail_reader *reader) {
    const json_t *gap;
    size_t i;

    json_array_foreach(member_get(reader->page, "missing"), i, gap) {
        char place[2 * REGION_TEXT];

        (void)snprintf(place, sizeof(place), "node %.16s%s%s", member_text(gap, "node"),
                       reader->region[0] != '\0' ? " of " : "", reader->region);
        note_gap(trails, place, member_text(gap, "why"));
    }
}

static enum errc read_page(struct cli *cli, struct audit_trails *trails,
                           struct trail_reader *reader, const char *own, struct err *err) {
    AUTO(json_text_release) json_t *request = members_copy(cli->request);
    const bool is_other = reader->region[0] != '\0';

    if (reader->page != NULL) {
        member_set_text(request, "after", member_text(reader->page, "next"));
    }
    if (is_other && cli->server.endpoint != NULL) {
        signed_client_move(reader->region);
    } else if (is_other) {
        member_set_text(request, "region", reader->region);
    }
    const enum errc code = (is_other ? server_call : server_retry)(&cli->server, "LookupEvents",
                                                                   request, &reader->page, err);
    const char *after = member_text(request, "after"), *next = member_text(reader->page, "next");
    const bool is_old = code == OK && member_get(reader->page, "missing") == NULL;

    if (is_other && cli->server.endpoint != NULL) {
        signed_client_move(own);
    }
    /* On a large trail, release 0.2.0 can return a cursor that does not advance. */
    reader->is_over = next[0] == '\0' || (is_old && after[0] != '\0' && strcmp(next, after) >= 0);
    reader->at = 0;
    trails->is_from_old_node |= is_old;
    note_missing_nodes(trails, reader);
    if (code != OK && is_other) {
        note_gap(trails, reader->region,
                 cli->server.has_lost_region ? "it does not answer" : err->message);
    }
    return is_other ? OK : code;
}

static const json_t *next_event(const struct trail_reader *reader) {
    return json_array_get(member_get(reader->page, "events"), reader->at);
}

enum errc audit_trails_read(struct cli *cli, struct audit_trails *trails, struct err *err) {
    struct trail_reader readers[LIMIT_PEERS + 1] = {{.page = NULL}};
    const char *rest = trails->other_members;
    char own[REGION_TEXT];
    size_t n = 1;

    trails->gaps = json_object();
    enum errc code = read_page(cli, trails, &readers[0], "", err);

    cli->server.works_anywhere = false; /* no other region has a member's records */
    (void)snprintf(own, sizeof(own), "%s", member_text(readers[0].page, "region"));
    (void)snprintf(trails->other_members, REGION_LIST, "%s",
                   member_text(readers[0].page, "other_members"));
    while (trails->has_members && n < ARRAY_LEN(readers) &&
           region_list_take(&rest, readers[n].region)) {
        n++;
    }
    for (bool goes_on = true; code == OK && goes_on;) {
        struct trail_reader *newest = NULL;

        for (struct trail_reader *reader = readers; reader < readers + n; reader++) {
            while (code == OK && next_event(reader) == NULL && !reader->is_over) {
                code = read_page(cli, trails, reader, own, err);
            }
            if (next_event(reader) != NULL &&
                (newest == NULL || strcmp(member_text(next_event(reader), "time"),
                                          member_text(next_event(newest), "time")) > 0)) {
                newest = reader;
            }
        }
        goes_on = code == OK && newest != NULL &&
                  trails->record_cb(trails->arg, member_text(next_event(newest), "record"));
        if (goes_on) {
            newest->at++;
        }
    }
    for (size_t i = 0; i < n; i++) {
        json_decref(readers[i].page);
    }
    return code;
}

bool audit_trails_print_gaps(const struct audit_trails *trails) {
    const char *place;
    json_t *why;

    json_object_foreach(trails->gaps, place, why) {
        print(stderr, "redoubt: the result lacks records of %s: %s\n", place,
              json_string_value(why));
    }
    if (trails->is_from_old_node) {
        print(stderr, "redoubt: the result may be incomplete, because the node that answered runs "
                      "an older release. Run the search on an upgraded node.\n");
    }
    return json_object_size(trails->gaps) == 0 && !trails->is_from_old_node;
}
