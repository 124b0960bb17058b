#include "jobs/recovery_keeper.h"

#include "api/access/session_keys.h"
#include "api/serving/recovery.h"
#include "base/log.h"
#include "jobs/peers_file.h"
#include "replication/groups/group_detector.h"
#include "replication/shipper.h"
#include "replication/wire.h"
#include "state/commands/state.h"
#include "storage/directory.h"

#include <stdlib.h>
#include <string.h>

/* These durations only pace the job. No conclusion depends on them. */
enum {
    PAUSE_DIVISOR = 16, /* the pause grows with the time for which the node has had a leader */
    PAUSE_MS = 100,     /* every change of a group wakes the job, so this limits its rate */
    REST_MS = 1000,
};

#define AWAITS_IDENTITIES (REASON(NO_SESSION_KEY) | REASON(NO_IDENTITIES))

/* Times are monotonic. */
struct keeper {
    struct job *job; /* NULL in recovery_keeper_begin */
    struct service *service;
    uint64_t led_ms;   /* when the node first knew a leader, or 0 */
    uint64_t asked_ms; /* when the silent peers and witnesses were last asked */
    bool has_copied;   /* a leader has sent its doubt, or this node has led */
    bool has_old_leader;
    struct buf saved; /* the text of the doubt's file */
    bool has_failed;  /* the last attempt to write a file has failed */
    bool may_save;    /* the node has been ready, so its state may replace the files */
    struct peers_file peers;
};

/* --- the identities --- */

static bool note_entry(void *arg, const char *name, const Redoubt__DirectoryEntry *entry) {
    *(bool *)arg = true;
    return false;
}

/* A full copy proceeds in order of name, so the session keys arrive before the users. A region that
 * repeats the copy still has its former entries after the current name. Returns true also if the
 * store cannot be read. */
static bool is_in_first_copy(const struct view *view) {
    AUTO(directory_release) Redoubt__Directory *head = NULL;
    bool has_former_entries = false;

    if (view_directory(view, &head) != OK || head == NULL) {
        return true;
    }
    if (head->place == NULL || head->place->after == NULL || head->reached != NULL) {
        return false;
    }
    return view_each_directory_entry(view, "", head->place->after, note_entry,
                                     &has_former_entries) != OK ||
           !has_former_entries;
}

/* An old copy counts, so the result does not depend on the home being reachable. The workers that
 * create or copy the identities would each wait for a timer, so the leader wakes them. */
static uint64_t obtain_identities(const struct service *service, const struct view *view) {
    const bool is_home =
        service->identity_home == NULL || strcmp(service->identity_home, service->region) == 0;

    if (session_keys_exist(view) && !is_in_first_copy(view)) {
        return 0;
    }
    if (node_is_leader(service->node) && is_home) {
        (void)scheduler_hurry(service->scheduler, JOB_EXPIRY);
    } else if (node_is_leader(service->node)) {
        shipper_hurry_directory(service->shipper);
    }
    return is_home ? REASON(NO_SESSION_KEY) : REASON(NO_IDENTITIES);
}

/* --- the leader's questions --- */

struct question {
    const struct service *service;
    char witness[REGION_TEXT];
};

/* Runs on the peer client's thread. A witness answers the probe only if it shares a group. */
static void witness_answered(struct peer_call *call) {
    struct question *question = call->arg;

    if (peer_call_has_succeeded(call)) {
        recovery_note_claim(question->service, question->witness);
    } else if (call->code == OK && call->status == 403) {
        recovery_note_answer(question->service, question->witness, "");
    }
    free(question);
    peer_call_free(call);
}

static void ask_witness(const struct service *service, const char witness[REGION_TEXT]) {
    struct question *question = malloc(sizeof(*question));
    struct peer_call *call =
        question != NULL ? peer_call_to("", GROUP_PROBE_PATH, WIRE_CONTENT_TYPE) : NULL;

    if (call != NULL) {
        question->service = service;
        memcpy(question->witness, witness, REGION_TEXT);
        call->region = question->witness;
        call->timeout_ms = LIMIT_PEER_CONNECT_MS;
        call->is_probe = call->may_be_to_witness = true;
        call->done_cb = witness_answered;
        call->arg = question;
    }
    if (call == NULL || peer_client_call(service->peers, call) != OK) {
        peer_call_free(call);
        free(question);
    }
}

/* Calls to a peer that was down wait for a retry delay. That delay is skipped if clients suffer
 * from it, or if the peer has called this region. */
static void ask_again(struct keeper *keeper, const struct doubt *doubt,
                      const struct doubt_facts *facts, bool is_recovering) {
    const bool is_due = job_now_ms(keeper->job) >= keeper->asked_ms + REST_MS;
    const char *confirmed = facts->confirmed, *witnesses = facts->witnesses;
    bool is_urgent = is_due && is_recovering;
    char region[REGION_TEXT];

    while (region_list_take(&confirmed, region)) {
        is_urgent = is_urgent || !region_list_has(doubt->answered, region);
    }
    if (is_urgent) {
        (void)scheduler_hurry(keeper->service->scheduler, JOB_WATERMARKS);
    }
    while (is_due && doubt->n_groups == 0 && region_list_take(&witnesses, region)) {
        if (!region_list_has(doubt->answered, region)) {
            ask_witness(keeper->service, region);
        }
    }
    keeper->asked_ms = is_due ? job_now_ms(keeper->job) : keeper->asked_ms;
}

/* --- a follower's copy --- */

/* The leader's conclusions hold only for a store that has applied as much as the leader's. */
static bool catches_up(const struct keeper *keeper, uint64_t index) {
    struct node_status status;
    unsigned pause_ms = 1;

    do {
        node_status(keeper->service->node, &status);
    } while (status.applied < index && pause_ms < PAUSE_MS &&
             job_pause(keeper->job, pause_ms *= 2));
    return status.applied >= index;
}

static void copy_from_leader(struct keeper *keeper, uint64_t leader) {
    const struct service *service = keeper->service;
    struct peer_call *call = peer_call_to(service->region, RECOVERY_PATH, WIRE_CONTENT_TYPE);
    struct doubt copy;
    struct err err;

    if (call == NULL) {
        return;
    }
    call->node = leader;
    call->timeout_ms = REST_MS;
    call->is_probe = true;
    if (job_call(keeper->job, &call, 1) && peer_call_has_succeeded(call) &&
        json_struct_read(&doubt_json, call->response.data, call->response.len, &copy, &err) == OK &&
        catches_up(keeper, copy.applied)) {
        *recovery_lock(service) = copy;
        recovery_unlock(service);
        keeper->has_copied = true;
    }
    keeper->has_old_leader = call->code == OK && call->status == 404;
    keeper->has_copied |= keeper->has_old_leader;
    peer_call_free(call);
}

/* --- a round --- */

static uint64_t reasons_of(const struct doubt *doubt, const struct doubt_facts *facts) {
    const enum doubt_cause cause = doubt_cause(doubt, facts);
    const bool was_removed =
        cause == DOUBT_NEWCOMER && region_list_has(doubt->protected_names, doubt->region);
    uint64_t reasons = REASON_IF(LOST_GROUP, cause == DOUBT_LOST_GROUP) |
                       REASON_IF(EXPELLED, was_removed && facts->refusing[0] != '\0') |
                       REASON_IF(WENT_BACK, cause == DOUBT_WENT_BACK) |
                       REASON_IF(NEWCOMER, cause == DOUBT_NEWCOMER) |
                       REASON_IF(UNHEARD, cause == DOUBT_UNHEARD);

    for (size_t i = 0; facts->groups != NULL && i < facts->groups->n_items; i++) {
        const Redoubt__Group *group = facts->groups->items[i];

        if (group->is_returning && !group->is_leaving && !doubt->is_accepted) {
            reasons |= config_is_of_identities(group->config) ? REASON(IDENTITIES_RETURNING)
                                                              : REASON(SECRETS_RETURNING);
        }
    }
    return reasons;
}

/* The caller holds the lock. `is_ready` means that the view shows every committed command. */
static void conclude(struct keeper *keeper, struct doubt *doubt, const struct doubt_facts *facts,
                     bool is_ready) {
    struct service *service = keeper->service;
    const uint64_t former = atomic_load(&service->doubts);

    if (keeper->has_old_leader) { /* it reports no answers, so the confirmations have to do */
        memcpy(doubt->answered, facts->confirmed, sizeof(doubt->answered));
    }
    if (is_ready) {
        doubt_advance(doubt, facts);
    }
    /* Until its peers know of this start, they report their replicas in this region as InSync
     * (replication/PROTOCOL.md, "When a region goes back in time"). */
    const bool is_confirmed = is_ready && facts->is_confirmed && doubt->is_settled;
    const uint64_t reasons =
        reasons_of(doubt, facts) |
        REASON_IF(UNINFORMED,
                  !keeper->has_copied && facts->can_have_groups && facts->groups == NULL) |
        ((former & AWAITS_IDENTITIES) ? obtain_identities(service, facts->view) : 0) |
        (former & REASON_IF(UNCONFIRMED, !is_confirmed));
    const bool is_recovering = reasons & (REASON(LOST_GROUP) | REASON(WENT_BACK));

    doubt_list_owing(doubt, facts, service->recovery->owing, sizeof(service->recovery->owing));
    atomic_store(&service->doubts, reasons);
    if (is_ready && node_is_leader(service->node) && (is_recovering || !doubt->is_settled)) {
        ask_again(keeper, doubt, facts, is_recovering);
    }
}

/* The view is taken under the lock, so it shows the groups of every peer that has answered. If the
 * store cannot be read, the last result stays, but the wait for the peers still ends. */
static void examine(struct keeper *keeper, bool is_ready) {
    struct service *service = keeper->service;
    struct doubt *doubt = recovery_lock(service);
    struct view *view = view_new(service->engine);
    UNZEROED struct doubt_facts facts;

    if (view != NULL) {
        if (doubt_facts_read(view, service->regions, service->identity_home != NULL, &facts) ==
            OK) {
            conclude(keeper, doubt, &facts, is_ready);
        }
        groups_release(&facts.groups);
    }
    recovery_unlock(service);
    view_free(view);
    if (keeper->led_ms != 0 && world_mono_ms(service->world) >= service->starting_until_ms) {
        service->doubts &= ~REASON(UNCONFIRMED);
    }
}

static void save_files(struct keeper *keeper) {
    const struct service *service = keeper->service;
    AUTO(buf_fini) struct buf text;
    struct err err;
    enum errc code = OK;

    buf_init(&text, LIMIT_HTTP_BODY);
    doubt_write(recovery_lock(service), &text);
    recovery_unlock(service);
    if (service->identity_home != NULL && !text.failed &&
        (text.len != keeper->saved.len || memcmp(text.data, keeper->saved.data, text.len) != 0)) {
        code = doubt_save(service->data, &text, &err);
        buf_reset(&keeper->saved);
        buf_append(&keeper->saved, text.data, code == OK ? text.len : 0);
    }
    code = code == OK ? peers_file_save(&keeper->peers, service, &err) : code;
    if (code != OK && !keeper->has_failed) {
        LOG_WARN("region.doubt_file", F_STR("error", err.message));
    }
    keeper->has_failed = code != OK;
}

static void run_round(struct keeper *keeper) {
    struct service *service = keeper->service;
    UNZEROED struct node_status status;

    node_status(service->node, &status);
    const bool leads = status.leader == status.id;
    bool is_ready = status.ready && status.level > 0;

    if (keeper->led_ms == 0 && status.leader != 0 && !keyring_is_sealed(service->keyring)) {
        keeper->led_ms = job_now_ms(keeper->job);
        atomic_store(&service->starting_until_ms, keeper->led_ms + LIMIT_CONFIRMATION_MS);
    }
    if (is_ready && leads) {
        keeper->has_copied = true;
        keeper->has_old_leader = false;
        is_ready = peers_file_restore(&keeper->peers, keeper->job, service);
    } else if (is_ready && service->identity_home != NULL &&
               (!keeper->has_copied || atomic_load(&service->doubts) != 0)) {
        copy_from_leader(keeper, status.leader);
    }
    if (!service->is_witness) {
        examine(keeper, is_ready);
    }
    /* An ordinary start writes the files only after its wait for the peers, because fsync would
     * prolong that wait. A node of test mode never loses its store, and needs no files. */
    const struct doubt *doubt = recovery_lock(service);
    const bool may_wait =
        (service->doubts & REASON(UNCONFIRMED)) && !doubt->is_new && !doubt->went_back;

    recovery_unlock(service);
    keeper->may_save |= is_ready && service->test == NULL;
    if (is_ready && keeper->may_save && !may_wait) {
        save_files(keeper);
    }
}

void recovery_keeper_begin(struct service *service) {
    if (!service->is_witness) {
        service->starting_until_ms = world_mono_ms(service->world) + LIMIT_CONFIRMATION_MS;
        service->doubts = REASON(NO_SESSION_KEY) | REASON(UNCONFIRMED);
        examine(&(struct keeper){.service = service}, false);
    }
}

static bool rest(const struct keeper *keeper) {
    struct job *job = keeper->job;
    const uint64_t since_ms =
        keeper->led_ms != 0 ? job_now_ms(job) - keeper->led_ms : job_uptime_ms(job);
    const bool is_starting = keeper->service->doubts & (REASON(UNINFORMED) | REASON(UNCONFIRMED));
    const uint64_t max_ms = is_starting ? PAUSE_MS / 4 : REST_MS;
    const uint64_t wanted_ms =
        keeper->service->doubts != 0 ? 1 + since_ms / PAUSE_DIVISOR : REST_MS;
    const uint64_t ms = wanted_ms < max_ms ? wanted_ms : max_ms;
    const enum job_wakeup wakeup = job_pause(job, ms < PAUSE_MS ? ms : PAUSE_MS);

    return wakeup == JOB_TIMEOUT && ms > PAUSE_MS ? job_sleep(job, ms - PAUSE_MS) : wakeup;
}

void recovery_keeper_job(struct job *job, void *service) {
    struct keeper keeper = {.job = job, .service = service};

    buf_init(&keeper.saved, LIMIT_HTTP_BODY);
    do {
        run_round(&keeper);
        job_caught_up(job);
    } while (rest(&keeper));
    if (keeper.may_save) { /* a peer may have been added since the last round */
        save_files(&keeper);
    }
    buf_fini(&keeper.saved);
}
