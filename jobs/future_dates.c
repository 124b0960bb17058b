#include "jobs/future_dates.h"

#include "base/limits.h"
#include "base/log.h"
#include "jobs/expiry_events.h"
#include "state/commands/rotation.h"
#include "state/commands/state.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/kms.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"

#include <stdio.h>
#include <string.h>

enum {
    DAY_MS = 24 * 60 * 60 * 1000,
    PAGE_ROWS = 1000,
    /* A group's primary may not have taken over yet. The pause grows with the cost of a scan. */
    RETRY_MS = 2000,
    RETRY_FACTOR = 100,
};

struct scan_state {
    struct job *job;
    struct trail *trail;
    int64_t now_ms;
    size_t n_repaired, n_left;
    /* These members describe the present page. */
    const struct view *view;
    const Redoubt__Groups *groups;
    size_t n_rows;
    struct proposal *proposals[LIMIT_JOBS_BATCH];
    char accounts[LIMIT_JOBS_BATCH][LIMIT_ACCOUNT + 1];
    size_t n;
    enum errc code;
    /* The next page begins after this row. `account` is "" before the first page. */
    struct due due;
    char account[LIMIT_ACCOUNT + 1], name[LIMIT_NAME + 1];
};

/* Takes `proposal`, which is NULL if this region cannot repair the row now. */
static void add_repair(struct scan_state *scan, struct proposal *proposal) {
    if (proposal == NULL) {
        scan->n_left++;
        return;
    }
    memcpy(scan->accounts[scan->n], scan->account, sizeof(scan->account));
    scan->proposals[scan->n++] = proposal;
}

static void begin_row(struct scan_state *scan, const char *account, const char *name) {
    (void)snprintf(scan->account, sizeof(scan->account), "%s", account);
    (void)snprintf(scan->name, sizeof(scan->name), "%s", name);
    scan->n_rows++;
}

static bool has_room(const struct scan_state *scan) {
    return scan->code == OK && scan->n < LIMIT_JOBS_BATCH && scan->n_rows < PAGE_ROWS;
}

/* --- secrets --- */

static struct proposal *redate_secret(struct scan_state *scan, const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(scan->groups, scan->account, secret->name);
    const enum group_role role =
        group != NULL ? group_role(group, scan->groups->region, secret) : GROUP_OUTSIDE;
    Redoubt__RotationRedate command = REDOUBT__ROTATION_REDATE__INIT;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    unsigned level = 0;

    scan->code = view_level(scan->view, &level);
    ref.account = scan->account;
    ref.name = secret->name;
    ref.suffix = secret->suffix;
    command.ref = &ref;
    FIELD_SET(&command, now_ms, scan->now_ms);
    return level >= LEVEL_OF_REDATING && (role == GROUP_OUTSIDE || role == GROUP_PRIMARY)
               ? proposal_new(COMMAND_ROTATION_REDATE, &command.base)
               : NULL;
}

static bool visit_due(void *arg, const struct due *due) {
    struct scan_state *scan = arg;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    begin_row(scan, due->account, due->name);
    scan->due = (struct due){due->kind, due->due_ms, scan->account, scan->name};
    if (due->kind == DUE_ROTATE && due->due_ms > scan->now_ms + LIMIT_FUTURE_MS) {
        scan->code = view_secret_labelled(scan->view, due->account, due->name, &secret);
    }
    if (secret != NULL && rotation_is_misdated(secret, scan->now_ms)) {
        add_repair(scan, redate_secret(scan, secret));
    }
    return has_room(scan);
}

static enum errc visit_secrets(struct scan_state *scan, const char *account, const char *name) {
    const struct due after = {scan->due.kind, scan->due.due_ms, account, name};

    return view_each_due(scan->view, INT64_MAX, account[0] != '\0' ? &after : NULL, visit_due,
                         scan);
}

/* --- KMS keys --- */

static int64_t period_ms(const Redoubt__Key *key) {
    return (key->is_customers ? key->rotation_days : KMS_ROTATION_DAYS) * (int64_t)DAY_MS;
}

static struct proposal *redate_key(struct scan_state *scan, const Redoubt__Key *stored) {
    const struct kms_site site = {.region = job_host(scan->job)->region, .now_ms = scan->now_ms};
    const Redoubt__Group *group = groups_find_owner(scan->groups, stored);
    AUTO(key_release) Redoubt__Key *key = message_copy(&stored->base);
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;

    if ((group != NULL && group_role(group, site.region, NULL) != GROUP_PRIMARY) ||
        (key_is_exchanged(key) && !kms_is_primary(key, site.region))) {
        return NULL;
    }
    if (key->is_customers) {
        key->next_rotation_ms = scan->now_ms + period_ms(key);
    } else { /* the service's key counts from its last rotation, or from its creation */
        *(key->n_rotations > 0 ? &key->rotations[key->n_rotations - 1]->rotated_ms
                               : &key->created_ms) = scan->now_ms;
    }
    Redoubt__MultiRegion shared;
    Redoubt__Key changed = *key;

    if (key->multi_region != NULL) { /* the copy keeps the record's own texts for their release */
        shared = *key->multi_region;
        changed.multi_region = &shared;
        kms_regions_note_change(&site, &changed, NULL);
    }
    FIELD_SET(&changed, revision, key->revision + 1);
    put.account = scan->account;
    put.key = &changed;
    FIELD_SET(&put, from_revision, key->revision);
    FIELD_SET(&put, now_ms, scan->now_ms);
    return proposal_new(COMMAND_KEY_PUT, &put.base);
}

static bool visit_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct scan_state *scan = arg;
    int64_t next_ms = 0;

    begin_row(scan, account, key->id);
    if (kms_next_rotation(key, &next_ms) &&
        next_ms > scan->now_ms + period_ms(key) + LIMIT_FUTURE_MS) {
        add_repair(scan, redate_key(scan, key));
    }
    return has_room(scan);
}

static enum errc visit_keys(struct scan_state *scan, const char *account, const char *name) {
    return account[0] == '\0' ? view_each_key(scan->view, NULL, "", visit_key, scan)
                              : view_each_key_behind(scan->view, account, name, visit_key, scan);
}

/* --- the scan --- */

static void commit_page(struct scan_state *scan) {
    const struct job_host *host = job_host(scan->job);
    const size_t n_tried = job_propose_all(scan->job, scan->proposals, scan->n);

    for (size_t i = 0; i < scan->n; i++) {
        const struct proposal *proposal = scan->proposals[i];
        const bool is_repaired =
            i < n_tried && proposal->code == OK && proposal->result->code == OK;

        scan->n_repaired += is_repaired ? 1 : 0;
        scan->n_left += is_repaired ? 0 : 1;
        if (is_repaired && scan->trail != NULL) {
            job_event_tell(scan->trail, &(struct job_event){.world = host->world,
                                                            .region = host->region,
                                                            .account = scan->accounts[i],
                                                            .type = proposal->type,
                                                            .is_repair = true,
                                                            .result = proposal->result});
        }
        proposal_free(scan->proposals[i]);
    }
}

/* Each page has a view of its own, which ends before the page's commands are proposed. */
static enum errc scan_pages(struct scan_state *scan,
                            enum errc (*visit)(struct scan_state *, const char *account,
                                               const char *name)) {
    char account[sizeof(scan->account)] = "", name[sizeof(scan->name)] = "";
    enum errc code = OK;

    do {
        struct view *view = view_new(job_host(scan->job)->engine);
        AUTO(groups_release) Redoubt__Groups *groups = NULL;

        code = view != NULL ? view_groups(view, &groups) : ERR_NO_MEMORY;
        scan->view = view;
        scan->groups = groups;
        scan->n = scan->n_rows = 0;
        code = code == OK ? visit(scan, account, name) : code;
        code = code == OK ? scan->code : code;
        view_free(view);
        commit_page(scan);
        memcpy(account, scan->account, sizeof(account));
        memcpy(name, scan->name, sizeof(name));
    } while (code == OK && !has_room(scan) && job_may_continue(scan->job));
    return code;
}

void future_dates_repair(struct future_dates *dates, struct job *job, struct trail *trail,
                         int64_t now_ms) {
    const uint64_t began_ms = job_now_ms(job);

    if (began_ms < dates->next_ms && now_ms > dates->scanned_ms - LIMIT_FUTURE_MS) {
        return;
    }
    struct scan_state scan = {.job = job, .trail = trail, .now_ms = now_ms};
    enum errc code = scan_pages(&scan, visit_secrets);

    code = code == OK ? scan_pages(&scan, visit_keys) : code;
    if (code != OK) {
        LOG_ERROR("jobs.read", F_STR("error", errc_sentence(code)));
    }
    if (scan.n_repaired > 0 || scan.n_left > dates->n_left) {
        LOG_WARN("clock.future_dates", F_U64("repaired", scan.n_repaired),
                 F_U64("waiting", scan.n_left));
    }
    const uint64_t ended_ms = job_now_ms(job);

    dates->scanned_ms = now_ms;
    dates->n_left = scan.n_left;
    dates->next_ms =
        ended_ms +
        (code == OK && scan.n_left == 0 ? DAY_MS : RETRY_MS + RETRY_FACTOR * (ended_ms - began_ms));
}
