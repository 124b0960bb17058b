#include "api/status/replication_copies.h"

#include "storage/account_link.h"
#include "storage/view_names.h"

#include <stdio.h>
#include <string.h>

enum { ROWS_MAX = 4096 }; /* the cap on the counts of failed and of waiting copies */

struct walk {
    const struct view *view;
    int64_t now_ms;
    struct replication_report *report;
    uint64_t n;
    struct name_place places[REPLICATION_LINKS];
    int64_t lags_ms[REPLICATION_LINKS];
    size_t n_places;
};

void replication_copy_add(const char *account, const Redoubt__Secret *secret, int64_t lag_ms,
                          struct replication_report *report) {
    const Redoubt__AccountLink *link = secret->account_link;
    struct replication_copy *out = &report->copies[report->n_copies];
    const char *failure = NULL;

    if (link == NULL || report->n_copies == REPLICATION_LINKS) {
        report->has_more = report->has_more || link != NULL;
        return;
    }
    report->n_copies++;
    *out =
        (struct replication_copy){.status = account_link_shown(secret, &failure), .lag_ms = lag_ms};
    (void)snprintf(out->account, sizeof(out->account), "%s", account);
    (void)snprintf(out->name, sizeof(out->name), "%s", secret->name);
    (void)snprintf(out->to_account, sizeof(out->to_account), "%s", link->account);
    (void)snprintf(out->to_name, sizeof(out->to_name), "%s", link->name);
    (void)snprintf(out->message, sizeof(out->message), "%s", failure != NULL ? failure : "");
}

static bool see_row(void *arg, const struct name_place *place, int64_t since_ms) {
    struct walk *walk = arg;

    if (walk->n_places < REPLICATION_LINKS) {
        walk->places[walk->n_places] = *place;
        walk->lags_ms[walk->n_places] = since_ms < walk->now_ms ? walk->now_ms - since_ms : 0;
        walk->n_places++;
    }
    return ++walk->n < ROWS_MAX;
}

static enum errc add_rows(struct walk *walk, bool have_failed) {
    enum errc code;

    walk->n = 0;
    walk->n_places = 0;
    code = view_each_copying(walk->view, have_failed, NULL, see_row, walk);
    for (size_t i = 0; code == OK && i < walk->n_places; i++) {
        Redoubt__Secret *secret = NULL;
        code = view_secret(walk->view, walk->places[i].account, walk->places[i].name, &secret);
        if (secret != NULL) {
            replication_copy_add(walk->places[i].account, secret, walk->lags_ms[i], walk->report);
        }
        redoubt__secret__free_unpacked(secret, NULL);
    }
    return code;
}

enum errc replication_copies_fill(const struct view *view, int64_t now_ms,
                                  struct replication_report *report) {
    struct walk walk = {.view = view, .now_ms = now_ms, .report = report};
    enum errc code = add_rows(&walk, true);

    report->copies_failed = walk.n;
    if (code == OK) {
        code = add_rows(&walk, false);
        report->copies_waiting = walk.n;
    }
    return code;
}
