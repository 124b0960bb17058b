/* The job reads the due list in batches, proposes a command for each row that needs one, and waits
 * for the results. A row that cannot be handled yet gets no command, so it adds nothing to the log.
 */
#include "jobs/expiry.h"

#include "api/access/session_keys.h"
#include "base/allocator.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "jobs/clock_guard.h"
#include "jobs/expiry_events.h"
#include "jobs/future_dates.h"
#include "jobs/key_expiry.h"
#include "jobs/settled_conflicts.h"
#include "state/commands/secret_ops.h"
#include "storage/directory.h"
#include "storage/groups/group_role.h"
#include "storage/overwritten.h"
#include "storage/view.h"

#include <stdio.h>
#include <string.h>

enum {
    JOBS_REST_FACTOR = 9,
    JOBS_CATCH_UP_TRIES = 3, /* checks of a hurried job, if commands fail */
    /* Clients of a new region wait for its first session key. Until the job has created that key,
     * it checks more often, for up to JOBS_YOUNG_MS after the start. */
    JOBS_YOUNG_MS = 30000,
    JOBS_YOUNG_REST_MS = 250,
};

/* A copy of a row of the due list, which outlives the view. */
struct task {
    enum due_kind kind;
    int64_t due_ms;
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
};

/* Counts the commands of one pass over everything that is due. */
struct report {
    unsigned purged; /* secrets */
    unsigned pruned; /* secrets that lost versions */
    unsigned keys_rotated;
    unsigned keys_purged;
    unsigned failed; /* commands that were not decided, so that their work is still due */
};

struct batch {
    struct task tasks[LIMIT_JOBS_BATCH];
    size_t n;
};

struct jobs {
    struct expiry_options options;
    struct job *job;
    const struct job_host *host;
    /* The commands of the current batch, and the accounts that they belong to. */
    struct proposal *proposals[LIMIT_JOBS_BATCH];
    const char *accounts[LIMIT_JOBS_BATCH];
    size_t n_proposals;
    struct report report;
    struct batch batch;
    bool has_begun; /* the job has led, and has made sure that a session key exists */
    struct key_tasks keys;
    uint64_t conflicts_after; /* the id of the last conflict that this round has checked */
    uint64_t next_keys_ms;    /* monotonic; the time of the next scan of the KMS keys */
    struct clock_guard guard;
    struct future_dates dates;
};

/* ---- The table ---- */

/* Returns an owned proposal for the command that `secret` needs now. Returns NULL if it needs
 * none, or if memory runs out. `ref` names the secret, including the suffix of its ARN. */
typedef struct proposal *propose_fn(const struct jobs *jobs, const Redoubt__Secret *secret,
                                    Redoubt__SecretRef *ref, int64_t now_ms);

static struct proposal *propose_purge(const struct jobs *jobs, const Redoubt__Secret *secret,
                                      Redoubt__SecretRef *ref, int64_t now_ms) {
    Redoubt__SecretPurge purge = REDOUBT__SECRET_PURGE__INIT;

    if (secret->replica_of != NULL || !secret->has_deletion_ms || secret->deletion_ms > now_ms) {
        return NULL;
    }
    purge.ref = ref;
    purge.has_deletion_ms = true;
    purge.deletion_ms = secret->deletion_ms;
    purge.has_now_ms = true;
    purge.now_ms = now_ms;
    return proposal_new(COMMAND_SECRET_PURGE, &purge.base);
}

static struct proposal *propose_prune(const struct jobs *jobs, const Redoubt__Secret *secret,
                                      Redoubt__SecretRef *ref, int64_t now_ms) {
    const struct quotas *quotas = jobs->options.quotas;
    Redoubt__VersionsPrune prune = REDOUBT__VERSIONS_PRUNE__INIT;
    Redoubt__Quotas message;

    if (secret->replica_of != NULL || secret->has_deletion_ms ||
        versions_prunable(secret, now_ms, (size_t)quotas->versions_kept) == 0) {
        return NULL;
    }
    command_quotas(quotas, &message);
    prune.ref = ref;
    prune.has_now_ms = true;
    prune.now_ms = now_ms;
    prune.quotas = &message;
    return proposal_new(COMMAND_VERSIONS_PRUNE, &prune.base);
}

static propose_fn *const job_table[] = {
    [DUE_PURGE] = propose_purge,
    [DUE_PRUNE] = propose_prune,
};

/* ---- Proposals ---- */

static void tell_trail(const struct jobs *jobs, const struct proposal *proposal,
                       const char *account) {
    const struct job_event event = {.world = jobs->host->world,
                                    .region = jobs->host->region,
                                    .account = account,
                                    .type = proposal->type,
                                    .result = proposal->result};

    if (jobs->options.trail != NULL) {
        job_event_tell(jobs->options.trail, &event);
    }
}

/* Counts and audits the outcome of a command. A command that has removed something has that
 * thing's name in its result. */
static void settle(struct jobs *jobs, const struct proposal *proposal, const char *account) {
    if (proposal->code != OK) {
        jobs->report.failed++;
    } else if (proposal->result->code == ERR_OUTDATED ||
               proposal->result->code == ERR_UNAVAILABLE) {
        /* A client has changed the key meanwhile, or the identities' home has moved. The next
         * check reads the new state. */
        jobs->report.failed++;
    } else if (proposal->result->code == ERR_NOT_PRIMARY) {
        /* The failover group's primary has moved since the scan, and the new one does the work. */
        LOG_DEBUG("jobs.not_primary",
                  F_STR("command", command_kind_find((uint16_t)proposal->type)->name));
    } else if (proposal->result->code != OK) {
        LOG_ERROR("jobs.refused",
                  F_STR("command", command_kind_find((uint16_t)proposal->type)->name),
                  F_STR("error", errc_name((enum errc)proposal->result->code)));
    } else if (proposal->result->name != NULL) {
        tell_trail(jobs, proposal, account);
        jobs->report.purged += proposal->type == COMMAND_SECRET_PURGE ? 1 : 0;
        jobs->report.pruned += proposal->type == COMMAND_VERSIONS_PRUNE ? 1 : 0;
        jobs->report.keys_purged += proposal->type == COMMAND_KEY_PURGE ? 1 : 0;
    } else if (!job_begins_rotation(proposal->result)) {
        tell_trail(jobs, proposal, account);
        jobs->report.keys_rotated +=
            proposal->type == COMMAND_KEY_PUT && !job_ends_requested_rotation(proposal->result);
    }
}

/* Adds a command to the batch, and takes it. Accepts NULL. `account` may be NULL, and is borrowed
 * until commit_batch. */
static void submit(struct jobs *jobs, struct proposal *proposal, const char *account) {
    if (proposal != NULL) {
        CHECK(jobs->n_proposals < ARRAY_LEN(jobs->proposals));
        jobs->accounts[jobs->n_proposals] = account;
        jobs->proposals[jobs->n_proposals++] = proposal;
    }
}

/* Proposes the batch. Returns false if a command of this check has failed, or the job is over. */
static bool commit_batch(struct jobs *jobs) {
    const size_t n_tried = job_propose_all(jobs->job, jobs->proposals, jobs->n_proposals);

    for (size_t i = 0; i < jobs->n_proposals; i++) {
        if (i < n_tried) {
            settle(jobs, jobs->proposals[i], jobs->accounts[i]);
        }
        proposal_free(jobs->proposals[i]);
    }
    jobs->n_proposals = 0;
    return jobs->report.failed == 0 && job_may_continue(jobs->job);
}

static void propose(struct jobs *jobs, const struct task *task, const Redoubt__Secret *secret,
                    int64_t now_ms) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;

    ref.account = (char *)(uintptr_t)task->account;
    ref.name = secret->name;
    ref.suffix = secret->suffix;
    submit(jobs, job_table[task->kind](jobs, secret, &ref, now_ms), task->account);
}

/* ---- A look ---- */

static bool kind_is_known(enum due_kind kind) {
    return (size_t)kind < ARRAY_LEN(job_table) && job_table[kind] != NULL;
}

static bool read_task(void *arg, const struct due *due) {
    struct batch *batch = arg;
    struct task *task = &batch->tasks[batch->n];

    if (!kind_is_known(due->kind)) {
        return true; /* other jobs handle this kind of row */
    }
    batch->n++;
    task->kind = due->kind;
    task->due_ms = due->due_ms;
    (void)snprintf(task->account, sizeof(task->account), "%s", due->account);
    (void)snprintf(task->name, sizeof(task->name), "%s", due->name);
    return batch->n < LIMIT_JOBS_BATCH;
}

/* Every member of a failover group has the rows of its secrets, but only the primary acts on
 * them. */
static bool is_ours(const Redoubt__Groups *groups, const char *account,
                    const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(groups, account, secret->name);
    const enum group_role role =
        group != NULL ? group_role(group, groups->region, secret) : GROUP_OUTSIDE;

    return role == GROUP_OUTSIDE || role == GROUP_PRIMARY;
}

/* Prepares the commands for the batch's rows. Returns false if a secret cannot be read. */
static bool run_batch(struct jobs *jobs, const struct view *view, const Redoubt__Groups *groups,
                      int64_t now_ms) {
    for (size_t i = 0; i < jobs->batch.n; i++) {
        struct task *task = &jobs->batch.tasks[i];
        Redoubt__Secret *secret = NULL;
        enum errc code = view_secret(view, task->account, task->name, &secret);
        if (code != OK) {
            LOG_ERROR("jobs.read", F_STR("error", errc_sentence(code)));
            return false;
        }
        if (secret != NULL && is_ours(groups, task->account, secret)) {
            propose(jobs, task, secret, now_ms);
        }
        redoubt__secret__free_unpacked(secret, NULL);
    }
    return true;
}

/* Handles one batch of the rows after `after`, or of the first rows if `after` is NULL. Returns
 * true if another batch should follow. */
static bool look_behind(struct jobs *jobs, const struct due *after, int64_t now_ms) {
    struct view *view = view_new(jobs->host->engine);
    Redoubt__Groups *groups = NULL;
    enum errc code;
    bool goes_on;

    jobs->batch.n = 0;
    code =
        view == NULL ? ERR_NO_MEMORY : view_each_due(view, now_ms, after, read_task, &jobs->batch);
    if (code == OK) {
        code = view_groups(view, &groups);
    }
    if (code != OK) {
        LOG_ERROR("jobs.read", F_STR("error", errc_sentence(code)));
    }
    goes_on = code == OK && run_batch(jobs, view, groups, now_ms);
    groups_release(&groups);
    view_free(view);
    return commit_batch(jobs) && goes_on && jobs->batch.n == LIMIT_JOBS_BATCH &&
           node_is_leader(jobs->host->node);
}

/* Creates and removes the keys of session tokens. Returns false if the region has applied no
 * command yet, or if a command of this check has failed. */
static bool look_at_session_keys(struct jobs *jobs, int64_t now_ms) {
    const struct session_keys_maker maker = {.region = jobs->host->region,
                                             .identity_home = jobs->options.identity_home,
                                             .keyring = jobs->host->keyring,
                                             .world = jobs->host->world};
    struct view *view = view_new(jobs->host->engine);
    struct proposal *proposal = NULL;
    unsigned level = 0;
    const bool is_sealed = keyring_is_sealed(jobs->host->keyring);
    enum errc code =
        view == NULL ? ERR_NO_MEMORY : session_keys_propose(&maker, view, now_ms, &proposal);

    if (code == OK) {
        code = view_level(view, &level);
    }
    if (code != OK && !is_sealed) { /* the root key manager reports a sealed node */
        LOG_ERROR("jobs.session_keys", F_STR("error", errc_sentence(code)));
    }
    submit(jobs, proposal, NULL);
    view_free(view);
    return commit_batch(jobs) && level > 0;
}

/* Handles one batch of KMS keys. Returns true if another batch should follow. */
static bool look_at_some_keys(struct jobs *jobs, int64_t now_ms) {
    struct view *view = view_new(jobs->host->engine);
    enum errc code = view == NULL ? ERR_NO_MEMORY : key_jobs_find(view, now_ms, &jobs->keys);

    if (code != OK) {
        LOG_ERROR("jobs.read", F_STR("error", errc_sentence(code)));
    }
    for (size_t i = 0; code == OK && i < jobs->keys.n; i++) {
        const struct key_task *task = &jobs->keys.items[i];
        submit(jobs, key_jobs_propose(view, jobs->host->keyring, jobs->host->world, task, now_ms),
               task->account);
    }
    view_free(view);
    return commit_batch(jobs) && code == OK && jobs->keys.n == LIMIT_JOBS_BATCH;
}

/* KMS keys become due after days, so they are scanned only once a minute, also after a failure. */
static void look_at_keys(struct jobs *jobs, int64_t now_ms) {
    uint64_t mono_ms = world_mono_ms(jobs->host->world);

    if (mono_ms < jobs->next_keys_ms) {
        return;
    }
    jobs->next_keys_ms = mono_ms + LIMIT_JOBS_KEYS_MS;
    while (look_at_some_keys(jobs, now_ms)) {
    }
    if (jobs->keys.has_awaited) {
        jobs->next_keys_ms = mono_ms; /* the next round may complete the rotation */
    }
}

struct expiry {
    struct jobs *jobs;
    int64_t now_ms;
    const struct view *view;
    size_t n_read;
};

/* The batch's task holds the account. */
static void submit_purge(struct jobs *jobs, const Redoubt__Overwritten *entry, int64_t now_ms) {
    Redoubt__OverwrittenPurge purge = REDOUBT__OVERWRITTEN_PURGE__INIT;
    struct task *task = &jobs->batch.tasks[jobs->batch.n++];

    (void)snprintf(task->account, sizeof(task->account), "%s", entry->account);
    purge.has_id = purge.has_now_ms = true;
    purge.id = entry->id;
    purge.now_ms = now_ms;
    purge.has_is_early = purge.is_early = entry->group != NULL;
    submit(jobs, proposal_new(COMMAND_OVERWRITTEN_PURGE, &purge.base), task->account);
}

/* Entries are ordered by their expiry, so the scan stops at the first one that is not due. It
 * skips an entry that a wrong clock has dated in the future, because later ones may be due. The
 * conflicts of failover groups come last, and never expire. */
static bool purge_if_expired(void *arg, const Redoubt__Overwritten *entry) {
    const struct expiry *expiry = arg;

    if (entry->group != NULL || entry->expires_ms > expiry->now_ms) {
        return entry->group == NULL && entry->overwritten_ms > expiry->now_ms + LIMIT_FUTURE_MS;
    }
    submit_purge(expiry->jobs, entry, expiry->now_ms);
    return expiry->jobs->batch.n < LIMIT_JOBS_BATCH;
}

static bool purge_if_settled(void *arg, const Redoubt__Overwritten *entry) {
    struct expiry *expiry = arg;
    struct jobs *jobs = expiry->jobs;

    jobs->conflicts_after = entry->id;
    if (conflict_is_settled(expiry->view, entry)) {
        submit_purge(jobs, entry, expiry->now_ms);
    }
    return ++expiry->n_read < LIMIT_JOBS_BATCH;
}

/* Checks one batch of conflicts, and purges those that need no decision. Returns true if there may
 * be more. */
static bool purge_some_conflicts(struct jobs *jobs, int64_t now_ms) {
    struct view *view = view_new(jobs->host->engine);
    struct expiry expiry = {.jobs = jobs, .now_ms = now_ms, .view = view};

    jobs->batch.n = 0;
    const bool is_read = view != NULL && view_each_overwritten(view, jobs->conflicts_after,
                                                               purge_if_settled, &expiry) == OK;

    view_free(view);
    return commit_batch(jobs) && is_read && expiry.n_read == LIMIT_JOBS_BATCH;
}

/* Purges one batch of expired overwritten secrets. Returns true if there may be more. */
static bool purge_some_overwritten(struct jobs *jobs, int64_t now_ms) {
    struct expiry expiry = {.jobs = jobs, .now_ms = now_ms};
    struct view *view = view_new(jobs->host->engine);
    enum errc code;

    jobs->batch.n = 0;
    code = view == NULL ? ERR_NO_MEMORY : view_each_overwritten(view, 0, purge_if_expired, &expiry);
    view_free(view);
    if (code != OK) {
        LOG_ERROR("jobs.read", F_STR("error", errc_sentence(code)));
    }
    return commit_batch(jobs) && code == OK && jobs->batch.n == LIMIT_JOBS_BATCH;
}

/* Removes the records of ended sessions and of used authorization codes that have expired. */
static void expire_sign_outs(struct jobs *jobs, int64_t now_ms) {
    Redoubt__SignOutsMerge command = REDOUBT__SIGN_OUTS_MERGE__INIT;
    struct view *view = view_new(jobs->host->engine);
    Redoubt__Directory *head = NULL;

    if (view != NULL && view_directory(view, &head) == OK && head != NULL &&
        head->has_sign_outs_due_ms && head->sign_outs_due_ms <= now_ms) {
        command.has_expired_ms = true;
        command.expired_ms = now_ms;
        submit(jobs, proposal_new(COMMAND_SIGN_OUTS_MERGE, &command.base), NULL);
    }
    redoubt__directory__free_unpacked(head, NULL);
    view_free(view);
    (void)commit_batch(jobs);
}

/* Returns false while the region's time has leapt ahead and is doubted. The verdict also holds for
 * the backups and for the commands that prune versions. */
static bool may_remove(struct jobs *jobs, int64_t now_ms, bool leads) {
    clock_guard_update(&jobs->guard, now_ms, world_mono_ms(jobs->host->world), leads);
    region_clock_allow_removals(jobs->options.clock, jobs->guard.leap_ms <= 0);
    return jobs->guard.leap_ms <= 0;
}

/* Does everything that is due. A removal cannot be undone, so it follows the time that a majority
 * of the nodes agrees on, and nothing is due without such a time. Followers fetch that time too,
 * because they need it as soon as they become the leader.
 *
 * The leader needs no read barrier. Each command carries its preconditions, and a deposed leader
 * cannot commit. */
static void check(struct jobs *jobs) {
    uint64_t began_us = metric_clock_us();
    int64_t now_ms = 0;
    struct task last;
    struct due after;
    bool has_time = region_clock_ask(jobs->options.clock, &now_ms);
    bool leads = has_time && node_is_leader(jobs->host->node);
    bool removes = has_time && may_remove(jobs, now_ms, leads) && leads;
    bool goes_on = removes;
    bool is_first = true;

    memset(&jobs->report, 0, sizeof(jobs->report));
    while (goes_on) {
        goes_on = look_behind(jobs, is_first ? NULL : &after, now_ms);
        if (goes_on) {
            last = jobs->batch.tasks[jobs->batch.n - 1];
            after = (struct due){last.kind, last.due_ms, last.account, last.name};
            is_first = false;
        }
    }
    if (removes) {
        while (purge_some_overwritten(jobs, now_ms)) {
        }
        for (jobs->conflicts_after = OVERWRITTEN_CONFLICTS; purge_some_conflicts(jobs, now_ms);) {
        }
        look_at_keys(jobs, now_ms);
        expire_sign_outs(jobs, now_ms);
    }
    /* A region needs a session key even during the wait after a leap. The keys then age by the
     * time before the leap, because clients may still have sessions under the older keys. */
    if (leads && (!jobs->options.makes_session_keys ||
                  look_at_session_keys(jobs, now_ms - jobs->guard.leap_ms))) {
        jobs->has_begun = true;
    }
    if (!leads) {
        jobs->dates = (struct future_dates){.scanned_ms = 0};
    } else if (jobs->guard.leap_ms == 0) {
        future_dates_repair(&jobs->dates, jobs->job, jobs->options.trail, now_ms);
    }
    if (jobs->report.purged + jobs->report.pruned > 0) {
        LOG_INFO("jobs.done", F_U64("purged", jobs->report.purged),
                 F_U64("pruned", jobs->report.pruned));
    }
    if (jobs->report.keys_purged + jobs->report.keys_rotated > 0) {
        LOG_INFO("jobs.keys", F_U64("purged", jobs->report.keys_purged),
                 F_U64("rotated", jobs->report.keys_rotated));
    }
    metric_add(METRIC_JOBS_PURGED, jobs->report.purged);
    metric_add(METRIC_JOBS_PRUNED, jobs->report.pruned);
    metric_add(METRIC_JOBS_KEYS_PURGED, jobs->report.keys_purged);
    metric_add(METRIC_JOBS_KEYS_ROTATED, jobs->report.keys_rotated);
    metric_add(METRIC_JOBS_FAILED, jobs->report.failed);
    metric_observe_us(METRIC_JOBS_SECONDS, metric_clock_us() - began_us);
    LOG_DEBUG("jobs.look", F_I64("now_ms", now_ms), F_U64("failed", jobs->report.failed));
}

/* ---- The job ---- */

static unsigned rest_ms(const struct jobs *jobs, uint64_t age_ms, uint64_t took_ms) {
    uint64_t rest = took_ms * JOBS_REST_FACTOR;

    if (!jobs->has_begun && age_ms < JOBS_YOUNG_MS &&
        jobs->options.interval_ms > JOBS_YOUNG_REST_MS) {
        return JOBS_YOUNG_REST_MS;
    }
    if (rest > LIMIT_JOBS_REST_MS) {
        rest = LIMIT_JOBS_REST_MS;
    }
    return rest > jobs->options.interval_ms ? (unsigned)rest : jobs->options.interval_ms;
}

void expiry_job(struct job *job, void *options) {
    struct jobs jobs = {
        .options = *(const struct expiry_options *)options, .job = job, .host = job_host(job)};
    enum job_wakeup wakeup = JOB_TIMEOUT;
    uint64_t began_ms;

    jobs.guard.data = jobs.options.data;
    do {
        const bool is_hurried = job_is_hurried(job);
        unsigned tries = is_hurried ? JOBS_CATCH_UP_TRIES : 1;

        began_ms = job_now_ms(job);
        do {
            jobs.next_keys_ms = is_hurried || wakeup == JOB_WOKEN ? 0 : jobs.next_keys_ms;
            check(&jobs);
        } while (jobs.report.failed > 0 && --tries > 0);
        job_caught_up(job);
        if (!is_hurried) {
            allocator_release(); /* an idle allocator returns no memory by itself */
        }
        wakeup = job_sleep(job, rest_ms(&jobs, job_uptime_ms(job), job_now_ms(job) - began_ms));
    } while (wakeup != JOB_OVER);
}
