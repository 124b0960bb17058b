/* A report reads a bounded part of each outbox, so it takes no longer after a day's outage. The
 * shipper's status table has counted the rest. */
#include "api/status/replication_read.h"

#include "api/status/replication_copies.h"
#include "api/status/replication_groups.h"
#include "state/commands/link_message.h"
#include "storage/lives.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A report reads at most so many waiting entries of a region, and as many failed entries. */
enum { SCAN_MAX = 4096 };
_Static_assert((int)LIMIT_REPLICAS <= (int)REPLICATION_LINKS, "all replicas of one secret fit");

/* The outbox entry of a link that is not InSync. */
struct candidate {
    struct outbox_key key;
    const char *region; /* in the report */
    int64_t since_ms;
};

struct look {
    const struct service *service;
    const struct view *view;
    int64_t now_ms;
    struct replication_report *report;
    struct candidate worst[REPLICATION_LINKS];
    size_t n_worst;
    bool wants_links;
    /* The members below describe the region that is being scanned. */
    struct replication_region *region;
    struct outbox_sum sum;
    size_t n_seen;
    bool is_cut;
    struct ship_unreadable unreadable;
};

static int64_t age_of(const struct look *look, int64_t since_ms) {
    return since_ms != 0 && since_ms < look->now_ms ? look->now_ms - since_ms : 0;
}

/* --- The regions --- */

static bool add_region(void *arg, const char *region) {
    struct replication_report *report = arg;
    size_t at = 0;

    while (at < report->n_regions && strcmp(report->regions[at].region, region) < 0) {
        at++;
    }
    if ((at < report->n_regions && strcmp(report->regions[at].region, region) == 0) ||
        strlen(region) > LIMIT_REGION_NAME) {
        return true;
    }
    if (report->n_regions == REPLICATION_REGIONS) {
        report->has_more = true;
        return false;
    }
    memmove(&report->regions[at + 1], &report->regions[at],
            (report->n_regions - at) * sizeof(report->regions[0]));
    report->regions[at] = (struct replication_region){.waiting = 0};
    (void)snprintf(report->regions[at].region, sizeof(report->regions[at].region), "%s", region);
    report->n_regions++;
    return true;
}

static void add_peer(void *arg, const struct peer_region *region) {
    if (peer_region_is_peer(region)) {
        (void)add_region(arg, region->name);
    }
}

/* Finds the peers, and every other region that has entries in the outbox. */
static enum errc find_regions(struct look *look, const char *only) {
    const struct service *service = look->service;

    if (only[0] != '\0') {
        (void)add_region(look->report, only);
        return OK;
    }
    if (service->regions != NULL) {
        peer_regions_each(service->regions, add_peer, look->report);
    }
    return view_each_outbox_region(look->view, add_region, look->report);
}

/* --- One region's outbox --- */

/* Failed links sort first, followed by the links that have waited longest. */
static bool is_worse(const struct candidate *a, const struct candidate *b) {
    bool a_failed = a->key.kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED;
    bool b_failed = b->key.kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED;

    return a_failed != b_failed ? a_failed : a->since_ms < b->since_ms;
}

static void add_candidate(struct look *look, const struct candidate *candidate) {
    size_t at = look->n_worst;

    while (at > 0 && is_worse(candidate, &look->worst[at - 1])) {
        at--;
    }
    if (look->n_worst == REPLICATION_LINKS) {
        look->report->has_more = true;
        if (at == REPLICATION_LINKS) {
            return;
        }
        look->n_worst--;
    }
    memmove(&look->worst[at + 1], &look->worst[at], (look->n_worst - at) * sizeof(look->worst[0]));
    look->worst[at] = *candidate;
    look->n_worst++;
}

static bool see_entry(struct look *look, const struct outbox_key *key,
                      const Redoubt__Outbox *entry) {
    if (look->n_seen == SCAN_MAX) {
        look->is_cut = true;
        return false;
    }
    look->n_seen++;
    if (look->wants_links && (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT ||
                              key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED)) {
        const struct candidate candidate = {
            .key = *key, .region = look->region->region, .since_ms = entry->since_ms};
        add_candidate(look, &candidate);
    }
    return true;
}

static bool see_waiting(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct look *look = arg;

    if (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_FAILED || !see_entry(look, key, entry)) {
        return false;
    }
    look->sum.waiting++;
    if (entry->since_ms != 0 && (look->sum.since_ms == 0 || entry->since_ms < look->sum.since_ms)) {
        look->sum.since_ms = entry->since_ms;
    }
    return true;
}

static bool see_failed(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct look *look = arg;
    Redoubt__Link *link = NULL;

    if (!see_entry(look, key, entry)) {
        return false;
    }
    look->sum.failed++;
    if (view_link(look->view, key->account, key->name, look->region->region, &link) == OK &&
        link != NULL && link_has_lost_change(link)) {
        look->region->lost_changes++;
    }
    redoubt__link__free_unpacked(link, NULL);
    return true;
}

static enum errc scan_region(struct look *look) {
    /* This key sorts before every failed link, because no name begins with a space. */
    static const struct outbox_key before_failed = {.account = "000000000000",
                                                    .name = " ",
                                                    .suffix = "000000",
                                                    .kind = REDOUBT__OUTBOX_KIND__OUTBOX_FAILED};
    enum errc code;

    look->sum = (struct outbox_sum){.waiting = 0};
    look->is_cut = false;
    look->n_seen = 0;
    code = view_each_outbox(look->view, look->region->region, NULL, see_waiting, look);
    if (code == OK) {
        look->n_seen = 0;
        code = view_each_outbox(look->view, look->region->region, &before_failed, see_failed, look);
    }
    return code;
}

/* The counts in the status table are older, but they are complete. */
static void take_larger(struct outbox_sum *sum, const struct outbox_sum *counted) {
    sum->waiting = counted->waiting > sum->waiting ? counted->waiting : sum->waiting;
    sum->failed = counted->failed > sum->failed ? counted->failed : sum->failed;
    if (counted->since_ms != 0 && (sum->since_ms == 0 || counted->since_ms < sum->since_ms)) {
        sum->since_ms = counted->since_ms;
    }
}

static void fill_unreadable(struct look *look) {
    struct replication_report *report = look->report;
    const struct ship_unreadable *unreadable = &look->unreadable;

    ship_board_read_unreadable(look->service->board, look->region->region, &look->unreadable);
    look->region->unreadable = unreadable->n;
    for (size_t i = 0; i < unreadable->n_named && report->n_unreadable < REPLICATION_LINKS; i++) {
        struct replication_unreadable *out = &report->unreadable[report->n_unreadable++];
        memcpy(out->region, look->region->region, sizeof(out->region));
        memcpy(out->name, unreadable->named[i].name, sizeof(out->name));
        (void)snprintf(out->reason, sizeof(out->reason), "%s", unreadable->named[i].reason);
    }
}

static enum errc fill_region(struct look *look) {
    struct replication_region *region = look->region;
    const struct service *service = look->service;
    uint64_t mono_ms = world_mono_ms(service->world);
    Redoubt__Peer *peer = NULL;
    struct ship_state state;
    bool is_confirmed = false;
    enum errc code = scan_region(look);

    if (code == OK) {
        code = view_is_confirmed(look->view, region->region, &is_confirmed);
    }
    if (code == OK) {
        code = view_peer(look->view, region->region, &peer);
    }
    if (code != OK) {
        return code;
    }
    region->is_peer = peer_client_knows(service->peers, region->region);
    region->is_removed = peer != NULL && peer->removed;
    region->is_paused = peer != NULL && peer->paused;
    region->is_unconfirmed = !is_confirmed;
    redoubt__peer__free_unpacked(peer, NULL);
    ship_board_read(service->board, region->region, &state);
    if (look->is_cut) {
        take_larger(&look->sum, &state.sum);
        look->report->has_more = look->report->has_more || look->wants_links;
    }
    region->waiting = look->sum.waiting;
    region->failed = look->sum.failed;
    region->lag_ms = age_of(look, look->sum.since_ms);
    region->outage_ms = region->retry_ms = region->error_ms = -1;
    region->seen_ms = state.seen_ms != 0 ? age_of(look, state.seen_ms) : -1;
    region->calls_today =
        state.calls_today != 0 || state.seen_ms != 0 ? (int64_t)state.calls_today : -1;
    (void)snprintf(region->outage, sizeof(region->outage), "%s", outage_name(state.outage));
    (void)snprintf(region->error, sizeof(region->error), "%s", state.error);
    if (state.outage != OUTAGE_NONE) {
        region->outage_ms = age_of(look, state.since_ms);
        region->retry_ms = state.retry_at_ms > mono_ms ? (int64_t)(state.retry_at_ms - mono_ms) : 0;
    }
    if (state.error[0] != '\0') {
        region->error_ms = age_of(look, state.error_ms);
    }
    fill_unreadable(look);
    return OK;
}

static enum errc fill_regions(struct look *look, const char *only) {
    enum errc code = find_regions(look, only);

    for (size_t i = 0; code == OK && i < look->report->n_regions; i++) {
        look->region = &look->report->regions[i];
        code = fill_region(look);
    }
    return code;
}

/* --- Links --- */

/* Repeats the region's outage in a waiting link, for programs that read only that link. */
static void fill_wait(const struct replication_report *report, struct replication_link *link) {
    link->retry_ms = -1;
    for (size_t i = 0; i < report->n_regions && link->status == LINK_IN_PROGRESS; i++) {
        const struct replication_region *region = &report->regions[i];
        if (region->outage[0] != '\0' && strcmp(region->region, link->region) == 0) {
            memcpy(link->error, region->error, sizeof(link->error));
            link->retry_ms = region->retry_ms;
        }
    }
}

static void fill_link(struct look *look, const char *account, const Redoubt__Secret *secret,
                      const Redoubt__Link *link, int64_t since_ms) {
    struct replication_link *out = &look->report->links[look->report->n_links++];
    char message[LINK_MESSAGE + 1];

    out->status = view_link_status(look->view, secret, link);
    out->acked = link->acked_revision;
    out->revision = secret->revision;
    out->lag_ms = age_of(look, since_ms);
    link_failure_message(secret->name, link, message);
    (void)snprintf(out->message, sizeof(out->message), "%s",
                   out->status == LINK_IN_SYNC ? LINK_MESSAGE_IN_SYNC : message);
    (void)snprintf(out->account, sizeof(out->account), "%s", account);
    (void)snprintf(out->name, sizeof(out->name), "%s", secret->name);
    (void)snprintf(out->region, sizeof(out->region), "%s", link->region);
    fill_wait(look->report, out);
}

/* Skips a link that no longer exists, or that belongs to another secret with the same name. */
static enum errc fill_candidate(struct look *look, const struct candidate *candidate) {
    const struct outbox_key *key = &candidate->key;
    Redoubt__Secret *secret = NULL;
    Redoubt__Link *link = NULL;
    enum errc code = view_secret(look->view, key->account, key->name, &secret);

    if (code == OK) {
        code = view_link(look->view, key->account, key->name, candidate->region, &link);
    }
    if (code == OK && secret != NULL && link != NULL && strcmp(secret->suffix, key->suffix) == 0) {
        fill_link(look, key->account, secret, link, candidate->since_ms);
    }
    redoubt__secret__free_unpacked(secret, NULL);
    redoubt__link__free_unpacked(link, NULL);
    return code;
}

static enum errc fill_links_of(struct look *look, const char *account,
                               const Redoubt__Secret *secret, const char *only) {
    struct view_links links;
    enum errc code = view_links(look->view, account, secret->name, &links);

    if (code != OK) {
        return code;
    }
    for (size_t i = 0; code == OK && i < links.n; i++) {
        const Redoubt__Link *link = links.items[i];
        Redoubt__Outbox *entry = NULL;
        if (only[0] != '\0' && strcmp(only, link->region) != 0) {
            continue;
        }
        code = view_outbox(look->view, link->region, account, secret->name, secret->suffix, &entry);
        if (code == OK) {
            fill_link(look, account, secret, link, entry != NULL ? entry->since_ms : 0);
        }
        redoubt__outbox__free_unpacked(entry, NULL);
    }
    view_links_free(&links);
    return code;
}

/* --- The report --- */

static enum errc fill_report(struct look *look, const struct replication_query *query) {
    const bool has_all_regions = query->region[0] == '\0';
    enum errc code = fill_regions(look, query->region);

    for (size_t i = 0; code == OK && i < look->n_worst; i++) {
        code = fill_candidate(look, &look->worst[i]);
    }
    if (code == OK && query->wants_unsynced && has_all_regions) {
        code = replication_copies_fill(look->view, look->now_ms, look->report);
    }
    if (code == OK && query->secret != NULL) {
        code = fill_links_of(look, query->account, query->secret, query->region);
    }
    if (code == OK && query->secret != NULL && has_all_regions) {
        replication_copy_add(query->account, query->secret, -1, look->report);
    }
    if (code == OK && !query->skips_groups) {
        code = replication_groups_fill(look->view, look->now_ms, query, look->report);
    }
    return code;
}

enum errc replication_read(const struct service *service, const struct view *view,
                           const struct replication_query *query, struct replication_report *ret) {
    struct look *look = calloc(1, sizeof(*look));

    if (look == NULL) {
        return ERR_NO_MEMORY;
    }
    look->service = service;
    look->view = view;
    look->now_ms = world_wall_ms(service->world);
    look->report = ret;
    look->wants_links = query->wants_unsynced;
    (void)snprintf(ret->region, sizeof(ret->region), "%s", service->region);
    const enum errc code = fill_report(look, query);
    free(look);
    return code;
}

enum errc replication_regions_read(const struct service *service, struct replication_report *ret) {
    struct view *view = view_new(service->engine);

    memset(ret, 0, sizeof(*ret));
    const enum errc code =
        view != NULL
            ? replication_read(service, view,
                               &(struct replication_query){.region = "", .skips_groups = true}, ret)
            : ERR_NO_MEMORY;
    view_free(view);
    return code;
}
