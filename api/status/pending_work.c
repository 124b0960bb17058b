#include "api/status/pending_work.h"

#include "api/due_board.h"
#include "net/test_controls.h"
#include "replication/key_use_page.h"
#include "replication/ship_board.h"
#include "state/commands/groups/group_step.h"
#include "state/commands/link_message.h"
#include "state/commands/state.h"
#include "storage/access_key_uses.h"
#include "storage/groups/group_quorum.h"
#include "storage/kms_regions.h"
#include "storage/lives.h"
#include "storage/related_keys.h"
#include "storage/rotation.h"
#include "storage/view_names.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct search {
    const struct service *service;
    const struct test_holds *holds; /* NULL outside test mode */
    const struct view *view;
    const struct pending_query *query;
    struct pending_work *work;
    const char *to;    /* the region whose outbox is being read */
    int64_t cutoff_ms; /* later changes do not count */
    int64_t latest_ms; /* the cutoff for the result's mark */
    struct buf heads;  /* the groups' part of that mark */
    enum errc code;
};

/* `region` is the other region that the item concerns, or "". */
PRINTF_LIKE(3, 4)
static void add(const struct search *search, const char *region, const char *format, ...) {
    struct pending_work *work = search->work;
    va_list args;

    if (work->n++ == 0) {
        va_start(args, format);
        (void)vsnprintf(work->first, sizeof(work->first), format, args);
        va_end(args);
        (void)snprintf(work->region, sizeof(work->region), "%s", region);
    }
}

/* Keeps the first error. Returns true if there has been none. */
static bool check(struct search *search, enum errc code) {
    search->code = search->code != OK ? search->code : code;
    return search->code == OK;
}

static bool is_listed(const char *list, const char *region) {
    const size_t len = strlen(region);

    for (const char *at = list; *at != '\0'; at += strspn(at, ",")) {
        if (strncmp(at, region, len) == 0 && (at[len] == ',' || at[len] == '\0')) {
            return true;
        }
        at += strcspn(at, ",");
    }
    return false;
}

/* Returns true if the changes that `region` has to receive count. */
static bool counts(const struct search *search, const char *region) {
    const struct pending_query *query = search->query;

    return (query->region[0] == '\0' || strcmp(query->region, region) == 0) &&
           !is_listed(query->ignored, region);
}

static bool has_filter(const struct search *search) {
    return search->query->name[0] != '\0';
}

static bool matches(const struct search *search, const char *name) {
    return !has_filter(search) || strcmp(search->query->name, name) == 0;
}

/* Handles a change that a test's fault keeps from `to`. Returns false if there is no such fault. */
static bool add_if_blocked(const struct search *search, const char *name, const char *to) {
    const char *from = search->service->region;

    if (!test_holds_block(search->holds, name, from, to)) {
        return false;
    }
    if (!search->query->ignores_faults) {
        add(search, to, "%s has not replicated from %s to %s%s", name, from, to,
            test_holds_has(search->holds, name, to) ? ", because it is held" : "");
    }
    return true;
}

static void add_failure(const struct search *search, const char *name, const Redoubt__Link *link,
                        bool is_member) {
    char message[LINK_MESSAGE + 1];

    if (!search->query->ignores_faults) {
        (is_member ? group_failure_message : link_failure_message)(name, link, message);
        add(search, link->region, "The replica of %s in %s is Failed (%s)", name, link->region,
            message);
    }
}

/* ---- Links ---- */

static void add_unsent(const struct search *search, const struct outbox_key *key) {
    const char *from = search->service->region;
    const char *subject = key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE     ? "The removal of "
                          : key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_PROMOTED ? "The promotion of "
                          : key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_READ     ? "The KMS key of "
                                                                               : "";

    if (!peer_regions_is_paused(search->service->regions, search->to)) {
        add(search, search->to, "%s%s has not replicated from %s to %s", subject, key->name, from,
            search->to);
    } else if (!search->query->ignores_faults) {
        add(search, search->to, "%s%s waits, because %s has paused its replication to %s", subject,
            key->name, from, search->to);
    }
}

static bool check_entry(void *arg, const struct outbox_key *key, const Redoubt__Outbox *entry) {
    struct search *search = arg;
    const bool is_change = key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT ||
                           key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_REMOVE;
    AUTO(link_release) Redoubt__Link *link = NULL;

    search->latest_ms = entry->since_ms > search->latest_ms ? entry->since_ms : search->latest_ms;
    /* A report that a replica was read is no change. */
    if (!matches(search, key->name) ||
        (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_READ && entry->key_choice == 0) ||
        (key->kind == REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT && entry->since_ms > search->cutoff_ms)) {
        return true;
    }
    if (!check(search, view_link(search->view, key->account, key->name, search->to, &link))) {
        return false;
    }
    if (link != NULL && link->failure != 0) {
        add_failure(search, key->name, link, false);
    } else if (link == NULL && !peer_client_knows(search->service->peers, search->to)) {
        return true; /* a notice to a region that does not exist waits for ever */
    } else if (!is_change || !add_if_blocked(search, key->name, search->to)) {
        add_unsent(search, key);
    }
    return search->work->n < PENDING_COUNTED;
}

static bool check_outbox(void *arg, const char *region) {
    struct search *search = arg;

    search->to = region;
    return !counts(search, region) ||
           check(search, view_each_outbox(search->view, region, NULL, check_entry, search));
}

/* Finds the reasons for which no replica in `to` can be called InSync. */
static void check_destination(struct search *search, const char *to) {
    const char *from = search->service->region;
    bool is_confirmed = false;

    if (search->service->is_witness || !counts(search, to) ||
        !peer_client_knows(search->service->peers, to)) {
        return;
    }
    if (test_holds_failure(search->holds, from, to, NULL) && !search->query->ignores_faults) {
        add(search, to, "The replicas from %s to %s are Failed", from, to);
    } else if (is_listed(search->query->stopped, to)) {
        add(search, to, "%s cannot confirm the replicas in %s", from, to);
    } else if (check(search, view_is_confirmed(search->view, to, &is_confirmed)) && !is_confirmed &&
               !peer_regions_is_paused(search->service->regions, to)) {
        add(search, to, "%s has not confirmed the replicas in %s since a restart", from, to);
    }
}

static void check_peers(struct search *search) {
    char region[LIMIT_REGION_NAME + 1] = "";
    char next[LIMIT_REGION_NAME + 1];

    for (peer_regions_next(search->service->regions, region, next); next[0] != '\0';
         peer_regions_next(search->service->regions, region, next)) {
        memcpy(region, next, sizeof(region));
        check_destination(search, region);
    }
}

/* Returns true if the region may have work that it cannot report, and the query includes it. */
static bool is_unknown(const struct pending_query *query, const char *region) {
    return is_listed(query->stopped, region) && !is_listed(query->ignored, region);
}

static void check_source(const struct search *search, const char *from, const char *to) {
    if (counts(search, to) && strcmp(from, to) != 0 && is_unknown(search->query, from)) {
        add(search, from, "%s may have changes of %s that %s lacks", from, search->query->name, to);
    }
}

/* With a filter, only the regions that share the secret matter. */
static bool check_account(void *arg, const char *account) {
    struct search *search = arg;
    const char *name = search->query->name;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    AUTO(view_links_free) struct view_links links = {.n = 0};

    if (!check(search, view_secret_labelled(search->view, account, name, &secret)) ||
        secret == NULL || !check(search, view_links(search->view, account, name, &links))) {
        return search->code == OK;
    }
    search->work->has_secret = true;
    /* A region whose replica has not arrived yet cannot name the primary, so this one does. */
    if (secret->replica_of != NULL) {
        const char *wanted = search->query->region;
        check_source(search, secret->replica_of->region,
                     wanted[0] != '\0' ? wanted : search->service->region);
    }
    for (size_t i = 0; i < links.n; i++) {
        check_destination(search, links.items[i]->region);
    }
    return search->code == OK;
}

/* ---- Failover groups ---- */

/* Returns the stamp that the members have to reach, and adds it to the result's mark. */
static uint64_t target_stamp(struct search *search, uint64_t id, uint64_t present) {
    char key[24];

    (void)snprintf(key, sizeof(key), ",%" PRIx64 "=", id);
    const char *at = strstr(search->query->mark, key);
    const uint64_t marked = at != NULL ? strtoull(at + strlen(key), NULL, 10) : present;
    const uint64_t target = marked < present ? marked : present; /* a failover can rewind */

    buf_printf(&search->heads, "%s%" PRIu64, key, target);
    return target;
}

static void check_pending_names(const struct search *search, const Redoubt__GroupPeer *peer) {
    for (size_t i = 0; i < peer->n_names; i++) {
        const char *name = peer->names[i]->name;
        Redoubt__Link link = REDOUBT__LINK__INIT;

        link.region = peer->region;
        link.failure = peer->names[i]->failure;
        if (!matches(search, name) || add_if_blocked(search, name, peer->region)) {
            continue;
        }
        if (link.failure != 0) {
            link.kms_key_id = (char *)(uintptr_t) "that the secret needs";
            add_failure(search, name, &link, true);
        } else {
            add(search, peer->region, "%s has not replicated from %s to %s", name,
                search->service->region, peer->region);
        }
    }
    if (peer->pending > peer->n_names && !search->query->ignores_faults) {
        add(search, peer->region, "%s lacks %" PRIu64 " secrets of a failover group", peer->region,
            peer->pending);
    }
}

static void check_member(struct search *search, const Redoubt__Group *group,
                         const Redoubt__GroupPeer *peer, uint64_t target) {
    const struct pending_query *query = search->query;
    const Redoubt__GroupMember *member = group_find_participant(group->config, peer->region);
    const char *name = group->config->name;

    if (has_filter(search)) {
        check_destination(search, peer->region);
    }
    check_pending_names(search, peer);
    if (peer->refusal != NULL) {
        if (!query->ignores_faults) {
            add(search, peer->region, "%s refuses failover group %s (%s)", peer->region, name,
                peer->refusal);
        }
    } else if (member == NULL || !group_peer_agrees(group, peer) || peer->is_busy ||
               peer->version != group->config->version || peer->complete < target) {
        add(search, peer->region, "%s lacks changes of failover group %s", peer->region, name);
    } else if (!has_filter(search) && !query->ignores_faults && query->ignored[0] == '\0' &&
               (member->is_joining || (group->config->acks_majority && peer->is_recovering))) {
        add(search, peer->region, "%s does not count for a majority of failover group %s yet",
            peer->region, name);
    }
}

/* A member's DescribeSecret shows InSync only after the primary has reported on the others. */
static void check_as_member(struct search *search, const Redoubt__Group *group,
                            const Redoubt__GroupLog *log) {
    const char *self = search->service->region;
    const char *primary = group->epoch->region;
    const uint64_t target = target_stamp(search, group->id, log->complete);

    if (has_filter(search)) {
        check_source(search, primary, self);
    }
    if (has_filter(search) || search->query->ignores_faults || !counts(search, self)) {
        return;
    }
    for (size_t i = 0; i < log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = log->peers[i];
        if (strcmp(peer->region, primary) != 0 && counts(search, peer->region) &&
            group_find_member(group->config, peer->region) != NULL &&
            (!group_peer_agrees(group, peer) || peer->cursor < target || peer->pending > 0)) {
            add(search, primary, "%s has not heard that %s is in sync with failover group %s", self,
                peer->region, group->config->name);
        }
    }
}

static bool is_changing(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                        const char *self) {
    return group_epoch_compare(group->epoch, group->promised) != 0 || !group->is_confirmed ||
           group->handover != NULL || group_is_busy(group, log) ||
           (group_is_led_by(group, self) && (log->has_scan || log->claim_after != NULL));
}

static void check_group(struct search *search, const Redoubt__Group *group) {
    const struct pending_query *query = search->query;
    const char *self = search->service->region;
    const char *prefix = group->config->prefix;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    uint64_t head = 0;

    if ((has_filter(search) && strncmp(query->name, prefix, strlen(prefix)) != 0) ||
        is_listed(query->ignored, group->promised->region) ||
        !check(search, view_group_log(search->view, group->id, &log)) ||
        !check(search,
               log != NULL ? view_group_head(search->view, group->id, &head) : ERR_CORRUPT)) {
        return;
    }
    if (is_changing(group, log, self)) {
        /* The change may need one of the ignored regions, and would then never end. */
        if (!query->ignores_faults || query->ignored[0] == '\0') {
            add(search, "", "Failover group %s is changing its primary or its members in %s",
                group->config->name, self);
        }
    } else if (!group_is_led_by(group, self)) {
        check_as_member(search, group, log);
    } else {
        const uint64_t target = target_stamp(search, group->id, head);
        for (size_t i = 0; i < log->n_peers; i++) {
            const Redoubt__GroupPeer *peer = log->peers[i];
            if (!peer->has_left && counts(search, peer->region) &&
                !(query->ignores_faults &&
                  peer_regions_is_paused(search->service->regions, peer->region))) {
                check_member(search, group, peer, target);
            }
        }
    }
}

static void check_groups(struct search *search) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;

    (void)check(search, view_groups(search->view, &groups));
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        check_group(search, groups->items[i]);
    }
}

/* ---- Copies and keys ---- */

static bool check_stale_copy(void *arg, const struct name_place *place, int64_t since_ms) {
    struct search *search = arg;

    search->latest_ms = since_ms > search->latest_ms ? since_ms : search->latest_ms;
    if (matches(search, place->name) && since_ms <= search->cutoff_ms) {
        add(search, "", "The cross-account copy of %s in %s is behind", place->name,
            search->service->region);
    }
    return true;
}

static bool check_failed_copy(void *arg, const struct name_place *place, int64_t since_ms) {
    const struct search *search = arg;

    if (matches(search, place->name) && !search->query->ignores_faults) {
        add(search, "", "The cross-account copy of %s in %s is Failed", place->name,
            search->service->region);
    }
    return true;
}

static bool check_key(void *arg, const char *account, const Redoubt__Key *key) {
    const struct search *search = arg;
    const char *self = search->service->region;
    const size_t before = search->work->n;

    if (!key_is_exchanged(key)) {
        return true;
    }
    for (size_t i = 0; i < key->multi_region->n_regions; i++) {
        const Redoubt__KeyRegion *entry = key->multi_region->regions[i];
        if (strcmp(entry->name, self) != 0 && counts(search, entry->name) &&
            kms_region_counts(search->view, entry) && entry->confirmed != kms_shared_digest(key) &&
            !(search->query->ignores_faults &&
              peer_regions_is_paused(search->service->regions, entry->name))) {
            add(search, entry->name, "KMS key %s has not replicated from %s to %s", key->id, self,
                entry->name);
        }
    }
    /* Both steps need the other regions of the key. */
    if (search->query->ignored[0] == '\0' && counts(search, self) &&
        (key->state == REDOUBT__KEY_STATE__KEY_CREATING || kms_pending_version(key) != NULL)) {
        add(search, "", "KMS key %s is being created or rotated in %s", key->id, self);
    }
    if (search->service->due_board != NULL && search->query->ignored[0] == '\0' &&
        counts(search, self) && key->multi_region->n_regions > 1 &&
        atomic_load(&search->service->due_board->n_compared_deletions) !=
            atomic_load(&search->service->test->n_deleted_keys)) {
        add(search, "", "%s has not checked whether the related keys of %s still exist", self,
            key->id);
    }
    search->work->has_keys = search->work->has_keys || search->work->n > before;
    return true;
}

/* GetAccessKeyLastUsed fails for a key that is not new until each region has reported once. Only an
 * advance of the clock makes a key old that quickly. */
static void check_key_uses(struct search *search) {
    Redoubt__AccessKeyUseHead *head = NULL;
    char peer[LIMIT_REGION_NAME + 1] = "";

    if (search->service->test == NULL || !search->query->ignores_faults ||
        search->service->is_witness || search->service->identity_home == NULL ||
        !key_uses_have_subject(search->view) ||
        !check(search, view_access_key_use_head(search->view, &head))) {
        return;
    }
    while (key_uses_next_peer(search->service->regions, peer)) {
        if (counts(search, peer) && access_key_use_source(head, peer) == NULL) {
            add(search, peer, "%s has not reported its uses of access keys to %s", peer,
                search->service->region);
            search->work->has_key_uses = true;
        }
    }
    redoubt__access_key_use_head__free_unpacked(head, NULL);
}

static struct search search_begin(const struct service *service, const struct view *view,
                                  const struct pending_query *query, struct pending_work *work) {
    *work = (struct pending_work){.n = 0};
    return (struct search){.service = service,
                           .holds = service->test != NULL ? &service->test->holds : NULL,
                           .view = view,
                           .query = query,
                           .work = work,
                           .cutoff_ms =
                               query->mark[0] != '\0' ? strtoll(query->mark, NULL, 10) : INT64_MAX,
                           .latest_ms = query->now_ms};
}

enum errc pending_replication(const struct service *service, const struct view *view,
                              const struct pending_query *query, struct pending_work *ret) {
    struct search search = search_begin(service, view, query, ret);

    buf_init(&search.heads, PENDING_MARK);
    (void)check(&search, view_each_outbox_region(view, check_outbox, &search));
    check_groups(&search);
    if (counts(&search, service->region)) {
        (void)check(&search, view_each_copying(view, false, NULL, check_stale_copy, &search));
        (void)check(&search, view_each_copying(view, true, NULL, check_failed_copy, &search));
    }
    if (has_filter(&search)) {
        (void)check(&search, view_each_account(view, "", check_account, &search));
    } else {
        (void)check(&search, view_each_key(view, NULL, "", check_key, &search));
        check_peers(&search);
        check_key_uses(&search);
    }
    (void)snprintf(ret->mark, sizeof(ret->mark), "%" PRId64 "%.*s",
                   search.cutoff_ms != INT64_MAX ? search.cutoff_ms : search.latest_ms,
                   (int)search.heads.len, search.heads.len > 0 ? (char *)search.heads.data : "");
    buf_fini(&search.heads);
    return search.code;
}

/* ---- Rotations ---- */

static bool check_rotation(void *arg, const struct due *due) {
    struct search *search = arg;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    AUTO(group_lookup_fini) struct group_lookup lookup = {.role = GROUP_OUTSIDE};

    if (due->kind != DUE_ROTATE || !matches(search, due->name)) {
        return true;
    }
    if (!check(search, view_secret_labelled(search->view, due->account, due->name, &secret)) ||
        !check(search, view_group_of(search->view, due->account, due->name, &lookup)) ||
        secret == NULL || lookup.role == GROUP_FOLLOWER) {
        return search->code == OK;
    }
    const Redoubt__RotationRun *run = rotation_run(secret);
    const char *self = search->service->region;

    if (run == NULL && due->due_ms > search->query->now_ms) {
        return true;
    }
    if (rotation_is_paused(secret)) {
        add(search, "", "The rotation of %s in %s is paused, because a replica was promoted",
            due->name, self);
    } else if (run != NULL && run->failures > 0 && run->reason != NULL) {
        add(search, "", "The rotation of %s in %s has failed, and waits for its next attempt (%s)",
            due->name, self, run->reason);
    } else {
        add(search, "", "The rotation of %s in %s has not finished", due->name, self);
    }
    return true;
}

/* Only the secret's primary region knows whether a rotation is under way. */
static bool check_rotating_region(void *arg, const char *account) {
    struct search *search = arg;
    const char *name = search->query->name;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    AUTO(group_lookup_fini) struct group_lookup lookup = {.role = GROUP_OUTSIDE};

    if (!check(search, view_secret_labelled(search->view, account, name, &secret)) ||
        secret == NULL || !check(search, view_group_of(search->view, account, name, &lookup))) {
        return search->code == OK;
    }
    const char *primary = secret->replica_of != NULL      ? secret->replica_of->region
                          : lookup.role == GROUP_FOLLOWER ? lookup.group->promised->region
                                                          : NULL;

    search->work->has_secret = true;
    if (primary != NULL && counts(search, primary) && is_unknown(search->query, primary)) {
        add(search, primary, "%s may be rotating %s", primary, name);
    }
    return true;
}

enum errc pending_rotations(const struct service *service, const struct view *view,
                            const struct pending_query *query, struct pending_work *ret) {
    struct search search = search_begin(service, view, query, ret);

    /* A failed attempt is due again only later, so the scan cannot stop at the present time. */
    (void)check(&search, view_each_due(view, INT64_MAX, NULL, check_rotation, &search));
    if (has_filter(&search)) {
        (void)check(&search, view_each_account(view, "", check_rotating_region, &search));
    }
    return search.code;
}
