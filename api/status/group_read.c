#include "api/status/group_read.h"

#include "base/metrics.h"
#include "storage/groups/group_quorum.h"
#include "storage/overwritten.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* An open view keeps obsolete table files, so one view reads only this many conflicts. */
enum { CONFLICTS_PER_VIEW = 1024 };

/* --- conflicts --- */

struct conflict_scan {
    struct group_conflicts *conflicts;
    uint64_t last_id;
    size_t n_in_view;
};

static bool count_conflict(void *arg, const Redoubt__Overwritten *entry) {
    struct conflict_scan *scan = arg;
    struct group_conflicts *conflicts = scan->conflicts;
    size_t at = 0;

    scan->last_id = entry->id;
    while (entry->group != NULL && at < conflicts->n &&
           strcmp(conflicts->groups[at].name, entry->group) != 0) {
        at++;
    }
    if (entry->group != NULL && at < ARRAY_LEN(conflicts->groups)) {
        (void)snprintf(conflicts->groups[at].name, sizeof(conflicts->groups[at].name), "%s",
                       entry->group);
        conflicts->groups[at].count++;
        conflicts->n += at == conflicts->n ? 1 : 0;
    }
    return ++scan->n_in_view < CONFLICTS_PER_VIEW;
}

enum errc group_conflicts_count(struct engine *engine, struct group_conflicts *ret) {
    struct conflict_scan scan = {.conflicts = ret, .last_id = OVERWRITTEN_CONFLICTS};
    enum errc code;

    memset(ret, 0, sizeof(*ret));
    do {
        struct view *view = view_new(engine);
        scan.n_in_view = 0;
        code = view != NULL ? view_each_overwritten(view, scan.last_id, count_conflict, &scan)
                            : ERR_NO_MEMORY;
        view_free(view);
    } while (code == OK && scan.n_in_view == CONFLICTS_PER_VIEW);
    return code;
}

/* --- members --- */

/* A member that has never answered is silent once the epoch is old enough. */
static bool is_silent(const Redoubt__Group *group, const Redoubt__GroupPeer *peer, int64_t now_ms) {
    const int64_t since_ms =
        peer != NULL && peer->heard_ms != 0 ? peer->heard_ms : group->promised->began_ms;

    return since_ms == 0 || group_has_waited(since_ms, now_ms, LIMIT_GROUP_SILENCE_MS);
}

uint64_t group_member_cursor(const Redoubt__GroupPeer *peer) {
    return peer != NULL ? peer->cursor : 0;
}

static bool note_first_change(void *arg, uint64_t stamp, const Redoubt__GroupChange *change) {
    (void)stamp;
    *(int64_t *)arg = change->changed_ms;
    return false;
}

/* Returns the time at which the member last stopped being the primary, or 0. */
static int64_t deposed_ms(const Redoubt__GroupLog *log, const char *region) {
    for (size_t i = log->n_history; i > 1; i--) {
        if (strcmp(log->history[i - 2]->epoch->region, region) == 0) {
            return log->history[i - 1]->epoch->began_ms;
        }
    }
    return 0;
}

enum errc group_member_summary_read(const struct view *view, const Redoubt__Group *group,
                                    const Redoubt__GroupLog *log,
                                    const Redoubt__GroupMember *member, int64_t now_ms,
                                    struct group_member_summary *ret) {
    const Redoubt__GroupPeer *peer = group_peer(log, member->region);
    int64_t since_ms = -1;
    const enum errc code = view_each_group_change(view, group->id, group_member_cursor(peer),
                                                  note_first_change, &since_ms);
    const bool is_behind = since_ms >= 0;

    *ret = (struct group_member_summary){
        .is_witness = group_find_witness(group->config, member->region) != NULL,
        .is_joining = member->is_joining,
        .is_silent = is_silent(group, peer, now_ms)};
    (void)snprintf(ret->region, sizeof(ret->region), "%s", member->region);
    /* The log keeps only the latest change of each secret. If a secret keeps changing while the
     * member is silent, the first missing row is therefore younger than the member's state. */
    if (is_behind && ret->is_silent && peer != NULL && peer->complete_ms != 0 &&
        peer->complete_ms < since_ms) {
        since_ms = peer->complete_ms;
    }
    /* A primary reports no cursor, but has had every change until it was deposed. */
    if (is_behind && ret->is_silent && deposed_ms(log, member->region) > since_ms) {
        since_ms = deposed_ms(log, member->region);
    }
    ret->lag_ms = since_ms > 0 && since_ms < now_ms ? now_ms - since_ms : 0;
    if (peer == NULL) {
        return code;
    }
    if (peer->refusal != NULL || peer->has_left) {
        (void)snprintf(ret->refusal, sizeof(ret->refusal), "%s",
                       peer->refusal != NULL ? peer->refusal : "The region has left the group.");
    }
    ret->failed = peer->failed;
    ret->is_recovering = group->config->acks_majority && peer->is_recovering;
    ret->awaits_answers = group->config->acks_majority && !peer->knows_promises;
    ret->is_in_sync = !is_behind && !ret->is_silent && !ret->is_joining && !log->has_scan &&
                      ret->refusal[0] == '\0' && group_peer_agrees(group, peer) &&
                      peer->pending == 0 && !peer->is_busy && !ret->is_recovering;
    return code;
}

/* --- groups --- */

static const char *role_of(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                           const char *self) {
    const enum group_role role = group_role(group, self, NULL);

    if (group->is_leaving) {
        return GROUP_IS_LEAVING;
    }
    if (role != GROUP_WAITING) {
        return role == GROUP_PRIMARY ? GROUP_IS_PRIMARY : GROUP_IS_FOLLOWER;
    }
    if (group_is_sought_by(group, self)) {
        return log->needs_majority ? GROUP_IS_RESTARTED : GROUP_IS_CANDIDATE;
    }
    return group->is_settling ? GROUP_IS_CANDIDATE : GROUP_IS_FENCED;
}

/* A region that answers is not the primary yet if it has lost the group or reports another epoch.
 */
static bool hears_primary(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                          int64_t now_ms) {
    const Redoubt__GroupPeer *primary = group_peer(log, group->promised->region);

    return primary != NULL && group_is_led_by(group, primary->region) && primary->refusal == NULL &&
           group_peer_agrees(group, primary) && !is_silent(group, primary, now_ms);
}

const char *group_cause_word(const Redoubt__GroupLog *log) {
    static const char *const words[] = {
        [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_RESTART] = GROUP_BY_RESTART,
        [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_SWITCHOVER] = GROUP_BY_SWITCHOVER,
        [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_FAILOVER] = GROUP_BY_FAILOVER,
        [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC] = GROUP_BY_AUTOMATIC};

    return log->has_cause && (size_t)log->cause < ARRAY_LEN(words) ? words[log->cause] : NULL;
}

static struct group_votes primary_votes(const struct group_summary *report) {
    struct group_votes votes = {.voters = report->voters};

    group_votes_add(&votes, (struct group_voter){0});
    for (size_t i = 0; i < report->n_members; i++) {
        group_member_add_vote(&report->members[i], &votes);
    }
    return votes;
}

/* *ret has the region's role and its members already. */
static void read_mode(const Redoubt__Group *group, const Redoubt__GroupLog *log, const char *self,
                      struct group_summary *ret) {
    const Redoubt__GroupConfig *config = group->config;
    const Redoubt__GroupMember *own = group_find_participant(config, self);

    (void)snprintf(ret->acks, sizeof(ret->acks), "%s", config->acks_majority ? "majority" : "1");
    ret->is_automatic = config->is_automatic;
    ret->gathers = config->gathers;
    ret->has_whole_account =
        config->prefix[0] == '\0' && !config_is_of_identities(config) && !config_is_sealed(config);
    ret->is_from_protect =
        strcmp(config->name, "all") == 0 && config->prefix[0] == '\0' && config->owns_keys;
    if (group_is_led_by(group, self) && group_cause_word(log) != NULL) {
        (void)snprintf(ret->cause, sizeof(ret->cause), "%s", group_cause_word(log));
        (void)snprintf(ret->deposed, sizeof(ret->deposed), "%s",
                       log->deposed != NULL ? log->deposed : "");
    }
    if (!config->acks_majority) {
        return;
    }
    ret->voters = group_count_voters(config);
    ret->distrusts_restarts = !config->has_trusts_restarts;
    ret->is_joining = own == NULL || own->is_joining || !group->has_copy;
    ret->is_recovering = group_is_recovering(group, log);
    ret->failed = log->failed;
    if (group_summary_is(ret, GROUP_IS_PRIMARY)) {
        const struct group_votes votes = primary_votes(ret);

        group_summary_conclude(ret, &votes, true);
        ret->is_writable = ret->has_majority;
    }
}

static enum errc read_group(const struct view *view, const Redoubt__Group *group, const char *self,
                            int64_t now_ms, struct group_summary *ret) {
    const Redoubt__GroupConfig *config = group->config;
    const char *primary = group->promised->region;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    enum errc code = view_group_log(view, group->id, &log);

    if (code != OK || log == NULL) {
        return code != OK ? code : ERR_INTERNAL_SERVICE;
    }
    ret->id = group->id;
    ret->epoch = group->promised->number;
    ret->began_ms = group->promised->began_ms;
    (void)snprintf(ret->name, sizeof(ret->name), "%s", config->name);
    (void)snprintf(ret->role, sizeof(ret->role), "%s", role_of(group, log, self));
    (void)snprintf(ret->primary, sizeof(ret->primary), "%s", primary);
    if (group->handover != NULL) {
        (void)snprintf(ret->switching_to, sizeof(ret->switching_to), "%s",
                       group->handover->epoch->region);
    }
    ret->is_writable =
        group_summary_is(ret, GROUP_IS_PRIMARY) ||
        (group_summary_is(ret, GROUP_IS_FOLLOWER) && hears_primary(group, log, now_ms));
    for (size_t i = 0;
         code == OK && group_is_led_by(group, self) && i < group_count_participants(config); i++) {
        const Redoubt__GroupMember *member = group_participant(config, i);

        if (strcmp(member->region, self) != 0 && ret->n_members < LIMIT_GROUP_MEMBERS) {
            code = group_member_summary_read(view, group, log, member, now_ms,
                                             &ret->members[ret->n_members++]);
        }
    }
    read_mode(group, log, self, ret);
    return code;
}

/* Conflicts outlive their group, so this function may add reports. */
static void add_conflicts(const struct group_conflicts *conflicts, struct group_summary *reports,
                          size_t *n) {
    for (size_t i = 0; i < conflicts->n; i++) {
        size_t at = 0;
        while (at < *n && strcmp(reports[at].name, conflicts->groups[i].name) != 0) {
            at++;
        }
        if (at == *n) {
            reports[(*n)++] = (struct group_summary){.role = GROUP_IS_LEFT};
            memcpy(reports[at].name, conflicts->groups[i].name, sizeof(reports[at].name));
        }
        reports[at].conflicts = conflicts->groups[i].count;
    }
}

enum errc group_summaries_read(struct engine *engine, const struct group_conflicts *conflicts,
                               int64_t now_ms, struct group_summary **ret, size_t *ret_n) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(engine);
    enum errc code = view != NULL ? view_groups(view, &groups) : ERR_NO_MEMORY;
    const size_t n_groups = groups != NULL ? groups->n_items : 0;

    *ret = NULL;
    *ret_n = 0;
    if (code == OK && n_groups + conflicts->n > 0) {
        *ret = calloc(n_groups + conflicts->n, sizeof(**ret));
        code = *ret != NULL ? OK : ERR_NO_MEMORY;
    }
    for (size_t i = 0; code == OK && *ret != NULL && i < n_groups; i++) {
        code = read_group(view, groups->items[i], groups->region, now_ms, &(*ret)[(*ret_n)++]);
    }
    if (code == OK && *ret != NULL) {
        add_conflicts(conflicts, *ret, ret_n);
    }
    view_free(view);
    return code;
}

enum errc group_summary_of_identities(struct engine *engine, int64_t now_ms,
                                      struct identities_summary *ret) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(lost_changes_release) Redoubt__LostChanges *lost = NULL;
    struct view *view = view_new(engine);
    enum errc code = view != NULL ? view_identity_group(view, &groups) : ERR_NO_MEMORY;

    code = code == OK ? view_lost_changes(view, &lost) : code;
    *ret =
        (struct identities_summary){.is_grouped = groups != NULL && !groups->items[0]->is_leaving,
                                    .lost_changes = lost != NULL ? lost->count : 0,
                                    .lost_withdrawals = lost != NULL ? lost->withdrawals : 0};
    if (code == OK && ret->is_grouped) {
        code = read_group(view, groups->items[0], groups->region, now_ms, &ret->group);
    }
    view_free(view);
    return code;
}

/* --- metrics --- */

static void set_member_metrics(const struct group_summary *report, unsigned place) {
    int64_t absent = 0, joining = 0, recovering = 0, failed = 0, witnesses = 0, lag_ms = 0;

    for (size_t i = 0; i < report->n_members; i++) {
        const struct group_member_summary *member = &report->members[i];
        absent += member->is_silent || member->refusal[0] != '\0' ? 1 : 0;
        witnesses += member->is_witness ? 1 : 0;
        joining += member->is_joining ? 1 : 0;
        recovering += member->is_recovering && !member->is_silent ? 1 : 0;
        failed += (int64_t)member->failed;
        lag_ms = member->lag_ms > lag_ms ? member->lag_ms : lag_ms;
    }
    metric_set_at(METRIC_GROUP_ABSENT, place, absent);
    metric_set_at(METRIC_GROUP_WITNESSES, place, witnesses);
    metric_set_at(METRIC_GROUP_JOINING, place, joining);
    metric_set_at(METRIC_GROUP_FAILED, place, failed);
    metric_set_at(METRIC_GROUP_LAG, place, lag_ms);
    if (group_summary_needs_majority(report) && group_summary_is(report, GROUP_IS_PRIMARY)) {
        metric_set_at(METRIC_GROUP_NO_MAJORITY, place, !report->has_majority);
        metric_set_at(METRIC_GROUP_RECOVERING, place, recovering);
        metric_set_at(METRIC_GROUP_SPARE, place, (int64_t)report->spare);
        metric_set_at(METRIC_GROUP_CAN_FAIL_OVER, place, report->can_fail_over);
    }
}

void group_metrics_set(const struct group_summary *reports, size_t n) {
    static const enum metric gauges[] = {
        METRIC_GROUP_PRIMARY,   METRIC_GROUP_EPOCH,         METRIC_GROUP_NO_PRIMARY,
        METRIC_GROUP_ABSENT,    METRIC_GROUP_JOINING,       METRIC_GROUP_FAILED,
        METRIC_GROUP_LAG,       METRIC_GROUP_CONFLICTS,     METRIC_GROUP_ACKS_MAJORITY,
        METRIC_GROUP_AUTOMATIC, METRIC_GROUP_NO_MAJORITY,   METRIC_GROUP_RECOVERING,
        METRIC_GROUP_SPARE,     METRIC_GROUP_CAN_FAIL_OVER, METRIC_GROUP_WITNESSES};

    for (size_t i = 0; i < ARRAY_LEN(gauges); i++) {
        metric_unset(gauges[i]);
    }
    for (unsigned i = 0; i < n; i++) {
        const struct group_summary *report = &reports[i];
        metrics_label(METRIC_BY_GROUP, i, report->name);
        metric_set_at(METRIC_GROUP_CONFLICTS, i, (int64_t)report->conflicts);
        if (group_summary_is_member(report)) {
            const bool is_primary = group_summary_is(report, GROUP_IS_PRIMARY);

            metric_set_at(METRIC_GROUP_PRIMARY, i, is_primary && report->is_writable);
            metric_set_at(METRIC_GROUP_EPOCH, i, (int64_t)report->epoch);
            metric_set_at(METRIC_GROUP_NO_PRIMARY, i, !is_primary && !report->is_writable);
            metric_set_at(METRIC_GROUP_ACKS_MAJORITY, i, group_summary_needs_majority(report));
            metric_set_at(METRIC_GROUP_AUTOMATIC, i, report->is_automatic);
        }
        if (report->n_members > 0) {
            set_member_metrics(report, i);
        }
    }
}
