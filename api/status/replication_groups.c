#include "api/status/replication_groups.h"

#include "api/status/group_read.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"

#include <stdio.h>
#include <string.h>

/* The count of a member's waiting changes is exact up to this number. */
enum { ROWS_MAX = 4096 };

struct walk {
    const struct view *view;
    int64_t now_ms;
    const struct replication_query *query;
    struct replication_report *report;
    const Redoubt__Group *group;
    const Redoubt__GroupLog *log;
    /* The members below describe the member that is being read. */
    struct replication_region *region;
    const Redoubt__GroupPeer *peer; /* may be NULL */
    uint64_t n_rows, last_stamp;
};

static bool is_worse(const struct replication_link *a, const struct replication_link *b) {
    return (a->status == LINK_FAILED) != (b->status == LINK_FAILED) ? a->status == LINK_FAILED
                                                                    : a->lag_ms > b->lag_ms;
}

/* Keeps the worst links first, and drops the last link of a full list. */
static void insert_link(struct replication_report *report, const struct replication_link *link) {
    size_t at = report->n_links;

    while (at > 0 && is_worse(link, &report->links[at - 1])) {
        at--;
    }
    if (report->n_links == REPLICATION_LINKS) {
        report->has_more = true;
        if (at == REPLICATION_LINKS) {
            return;
        }
        report->n_links--;
    }
    memmove(&report->links[at + 1], &report->links[at], (report->n_links - at) * sizeof(*link));
    report->links[at] = *link;
    report->n_links++;
}

/* The caller has set the status and the lag of `row`. `secret` is NULL if it was deleted. */
static void add_row(struct walk *walk, const char *name, const Redoubt__Secret *secret,
                    uint32_t failure, struct replication_link *row) {
    const Redoubt__GroupConfig *config = walk->group->config;
    const uint64_t cursor = group_member_cursor(walk->peer);
    Redoubt__Link link = REDOUBT__LINK__INIT;
    char key[LIMIT_GROUP_MAPPED_NAME + 1];
    const char *named = NULL;

    if (secret != NULL && secret->group != NULL) {
        row->revision = secret->group->stamp;
        if (!group_key_in(config, secret->group, walk->region->region, &named)) {
            named = secret->kms_key_id;
        }
    }
    (void)snprintf(key, sizeof(key), "%s", named != NULL ? named : "");
    link.region = walk->region->region;
    link.kms_key_id = named != NULL ? key : NULL;
    link.failure = failure;
    group_failure_message(name, &link, row->message);
    if (row->status == LINK_IN_SYNC) {
        (void)snprintf(row->message, sizeof(row->message), "%s", LINK_MESSAGE_IN_SYNC);
    }
    row->acked = row->status == LINK_IN_SYNC ? row->revision : cursor < row->revision ? cursor : 0;
    row->retry_ms = -1;
    (void)snprintf(row->account, sizeof(row->account), "%s", config->account);
    (void)snprintf(row->name, sizeof(row->name), "%s", name);
    memcpy(row->region, walk->region->region, sizeof(row->region));
    insert_link(walk->report, row);
}

static const Redoubt__GroupPending *find_pending(const Redoubt__GroupPeer *peer, const char *name) {
    for (size_t i = 0; peer != NULL && i < peer->n_names; i++) {
        if (strcmp(peer->names[i]->name, name) == 0) {
            return peer->names[i];
        }
    }
    return NULL;
}

static bool see_change(void *arg, uint64_t stamp, const Redoubt__GroupChange *change) {
    struct walk *walk = arg;

    walk->last_stamp = stamp;
    if (find_pending(walk->peer, change->name) != NULL) {
        return true; /* the member's count of pending names includes this secret */
    }
    if (walk->query->wants_unsynced && walk->n_rows <= REPLICATION_LINKS) {
        struct replication_link row = {
            .status = LINK_IN_PROGRESS,
            .revision = stamp,
            .lag_ms = change->changed_ms < walk->now_ms ? walk->now_ms - change->changed_ms : 0};
        add_row(walk, change->name, NULL, 0, &row);
    }
    return ++walk->n_rows < ROWS_MAX;
}

static enum errc add_pending(struct walk *walk) {
    const Redoubt__GroupPeer *peer = walk->peer;
    enum errc code = OK;

    walk->region->failed += peer->failed;
    walk->region->waiting += peer->pending > peer->failed ? peer->pending - peer->failed : 0;
    if (!walk->query->wants_unsynced) {
        return OK;
    }
    walk->report->has_more = walk->report->has_more || peer->pending > peer->n_names;
    for (size_t i = 0; code == OK && i < peer->n_names; i++) {
        const Redoubt__GroupPending *pending = peer->names[i];
        struct replication_link row = {.status =
                                           pending->failure != 0 ? LINK_FAILED : LINK_IN_PROGRESS};
        Redoubt__Secret *secret = NULL;
        code =
            view_secret_labelled(walk->view, walk->group->config->account, pending->name, &secret);
        add_row(walk, pending->name, secret, pending->failure, &row);
        redoubt__secret__free_unpacked(secret, NULL);
    }
    return code;
}

static enum errc add_backlog(struct walk *walk, const Redoubt__GroupMember *member) {
    struct replication_region *region = walk->region;
    struct group_member_summary state;
    uint64_t head = 0;
    enum errc code =
        group_member_summary_read(walk->view, walk->group, walk->log, member, walk->now_ms, &state);

    walk->n_rows = 0;
    if (code == OK) {
        code = view_each_group_change(walk->view, walk->group->id, group_member_cursor(walk->peer),
                                      see_change, walk);
    }
    /* Beyond the bound, the number of stamps is an upper limit for the number of rows. */
    if (code == OK && walk->n_rows == ROWS_MAX) {
        code = view_group_head(walk->view, walk->group->id, &head);
        walk->n_rows += head > walk->last_stamp ? head - walk->last_stamp : 0;
    }
    region->waiting += walk->n_rows;
    region->lag_ms = state.lag_ms > region->lag_ms ? state.lag_ms : region->lag_ms;
    return code == OK && walk->peer != NULL ? add_pending(walk) : code;
}

static enum errc add_secret(struct walk *walk) {
    const Redoubt__Secret *secret = walk->query->secret;
    AUTO(group_change_release) Redoubt__GroupChange *change = NULL;
    const enum errc code =
        view_group_change(walk->view, walk->group->id, secret->group->stamp, &change);
    uint32_t failure = 0;
    struct replication_link row = {
        .status = group_secret_status(walk->group, walk->log, walk->report->region, secret,
                                      walk->region->region, walk->now_ms, &failure)};

    if (row.status != LINK_IN_SYNC && change != NULL && change->changed_ms < walk->now_ms) {
        row.lag_ms = walk->now_ms - change->changed_ms;
    }
    add_row(walk, secret->name, secret, failure, &row);
    return code;
}

static enum errc add_group(struct walk *walk, bool has_secret) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    const bool is_primary = strcmp(walk->group->promised->region, walk->report->region) == 0;
    enum errc code = view_group_log(walk->view, walk->group->id, &log);

    walk->log = log;
    for (size_t i = 0; code == OK && log != NULL && i < walk->report->n_regions; i++) {
        const Redoubt__GroupMember *member =
            group_find_member(walk->group->config, walk->report->regions[i].region);
        if (member == NULL) {
            continue;
        }
        walk->region = &walk->report->regions[i];
        walk->peer = group_peer(log, member->region);
        code = is_primary ? add_backlog(walk, member) : OK;
        code = code == OK && has_secret ? add_secret(walk) : code;
    }
    return code;
}

enum errc replication_groups_fill(const struct view *view, int64_t now_ms,
                                  const struct replication_query *query,
                                  struct replication_report *report) {
    struct walk walk = {.view = view, .now_ms = now_ms, .query = query, .report = report};
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(view, &groups);
    const Redoubt__Group *of_secret =
        query->secret != NULL && query->secret->group != NULL
            ? groups_find_secret(groups, query->account, query->secret->name)
            : NULL;

    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        walk.group = groups->items[i];
        code = walk.group->is_leaving ? OK : add_group(&walk, walk.group == of_secret);
    }
    return code;
}
