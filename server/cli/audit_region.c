#include "server/cli/audit_region.h"

#include "api/admin/events_endpoint.h"
#include "base/print.h"
#include "server/cli/admin_client.h"
#include "server/cli/server_place.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static bool copy_term(char *out, size_t size, const char *term) {
    return term == NULL || snprintf(out, size, "%s", term) < (int)size;
}

static bool copy_terms(const struct search_terms *terms, struct admin_ask *ask) {
    struct admin_terms *out = &ask->terms;

    return copy_term(out->since, sizeof(out->since), terms->since) &&
           copy_term(out->until, sizeof(out->until), terms->until) &&
           copy_term(out->user, sizeof(out->user), terms->user) &&
           copy_term(out->event, sizeof(out->event), terms->event) &&
           copy_term(out->error, sizeof(out->error), terms->error) &&
           copy_term(out->request, sizeof(out->request), terms->request) &&
           copy_term(ask->secret, sizeof(ask->secret), terms->secret);
}

/* The first page that names a node has the most exact reason. */
static void note_gaps(const struct events_page *page, struct audit_gaps *gaps) {
    gaps->is_unknown = gaps->is_unknown || !page->has_missing;
    for (size_t i = 0; i < page->n_missing; i++) {
        size_t at = 0;
        while (at < gaps->n && gaps->nodes[at].node != page->missing[i].node) {
            at++;
        }
        if (at == gaps->n && at < ARRAY_LEN(gaps->nodes)) {
            gaps->nodes[gaps->n++] = page->missing[i];
        }
    }
}

static bool show_page(const struct events_page *page, audit_line_fn *fn, void *arg) {
    bool goes_on = true;

    for (size_t i = 0; goes_on && i < page->n; i++) {
        const char *record = page->events[i].record;
        const struct audit_line line = {.file = "", .text = record, .len = strlen(record)};
        goes_on = fn(arg, &line);
    }
    return goes_on;
}

enum errc audit_region_each(const char *place, const struct search_terms *terms, audit_line_fn *fn,
                            void *arg, struct audit_gaps *gaps, struct err *err) {
    struct admin_ask ask = {.id = 0};
    struct config *config = NULL;
    enum errc code = copy_terms(terms, &ask)
                         ? server_place_open(place, &config, err)
                         : err_set(err, ERR_INVALID_PARAMETER, "a search term is too long");
    bool goes_on = code == OK;

    while (goes_on) {
        struct events_page page = {.n = 0};
        code = admin_client_fetch(config->data, EVENTS_PATH, &ask, NULL, &events_page_json, &page,
                                  err);
        goes_on = code == OK && show_page(&page, fn, arg) && page.next[0] != '\0';
        if (code == OK) {
            note_gaps(&page, gaps);
        }
        /* The cursor of a former release can turn back on a large trail. */
        if (!page.has_missing && ask.after[0] != '\0' && strcmp(page.next, ask.after) >= 0) {
            goes_on = false;
        }
        memcpy(ask.after, page.next, sizeof(ask.after));
        events_free(page.events, page.n);
    }
    config_free(config);
    return code;
}

bool audit_gaps_print(const struct audit_gaps *gaps) {
    for (size_t i = 0; i < gaps->n; i++) {
        print(stderr, "redoubt: the result lacks records of node %016" PRIx64 ": %s\n",
              gaps->nodes[i].node, gaps->nodes[i].why);
    }
    if (gaps->is_unknown) {
        print(stderr, "redoubt: the result may be incomplete, because the node that answered runs "
                      "a former release. Ask an upgraded node.\n");
    }
    return gaps->n == 0 && !gaps->is_unknown;
}

/* Programs that read JSON from `redoubt audit search 2>&1` must keep working. */
static bool shares_pipe_or_file(void) {
    struct stat out;
    struct stat errors;

    return isatty(STDERR_FILENO) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
           fstat(STDERR_FILENO, &errors) == 0 && out.st_dev == errors.st_dev &&
           out.st_ino == errors.st_ino;
}

void audit_other_nodes_print(const char *config_path, bool is_json) {
    struct admin_status *seen;
    struct config *config = NULL;
    struct err err;

    if (is_json && shares_pipe_or_file()) {
        return;
    }
    seen = calloc(1, sizeof(*seen));
    if (seen == NULL || server_place_open(config_path, &config, &err) != OK ||
        admin_client_fetch(config->data, "/v1/status", NULL, NULL, &admin_status_json, seen,
                           &err) != OK) {
        print(stderr, "redoubt: these are the records of this node only. Its server did not say "
                      "whether the region has other nodes, which keep their own records.\n");
    } else if (seen->status.n_members > 1) {
        print(stderr, "redoubt: these are the records of this node only. Add --all-nodes to "
                      "search the other nodes too:");
        for (size_t i = 0; i < seen->status.n_members; i++) {
            if (!seen->status.members[i].is_self) {
                print(stderr, " %016" PRIx64, seen->status.members[i].id);
            }
        }
        print(stderr, "\n");
    }
    config_free(config);
    free(seen);
}
