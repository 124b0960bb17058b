#include "replication/groups/group_detector.h"

#include "base/bytes.h"
#include "base/log.h"
#include "base/shifted_world.h"
#include "replication/groups/group_audit.h"
#include "replication/groups/group_probes.h"
#include "replication/wire.h"
#include "storage/engine/key.h"
#include "storage/groups/group_role.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    IDLE_MS = 60 * 1000,
    POLL_MS = 100,
    HURRIED_POLL_MS = 25,
    /* After a longer gap between two rounds, this node may have missed responses itself. */
    STALL_MS = 1000,
    /* A region whose sync takes longer says that it cannot serve. The others believe that only
     * after HEALTH_UNABLE_MS, so a single slow sync causes no failover. */
    SYNC_MS = 1500,
    RETRY_MS = 1000,
    PROPOSALS_MAX = 2 * ALL_GROUPS_MAX,
    PROPOSAL_WAIT_MS = 100,
};

/* This leader's memory of one group. Times are monotonic. */
struct watched_group {
    uint64_t id;
    struct group_watch watch;
    struct currency_watch currency;
    uint64_t order_at_ms; /* no candidacy is proposed before this time */
    /* The latest takeover that this node has reported. Its region is the own one, or NULL if there
     * is no such takeover. */
    Redoubt__GroupEpoch audited;
    uint64_t step_at_ms; /* `audited` is not proposed again before this time */
};

/* The result of one round, from which other threads answer probes. */
struct bulletin {
    bool is_able;
    uint64_t made_ms;
    uint32_t position;       /* see GroupOpinions */
    Redoubt__Groups *groups; /* owned; the opinions borrow from it */
    Redoubt__GroupOpinion opinions[ALL_GROUPS_MAX];
    size_t n_opinions;
    struct region_verdict verdict;
};

struct group_detector {
    const struct shipper_options *options;
    void (*wake)(void *arg);
    void *arg;
    struct group_probes probes;
    struct watched_group groups[ALL_GROUPS_MAX];
    size_t n_groups;
    struct mailbox *applied; /* proposals that are back */
    size_t n_proposals;
    bool was_leader;
    bool has_work;        /* another round is needed */
    bool has_votes;       /* the next round should not wait for POLL_MS */
    struct node *leader;  /* valid during a tick */
    uint64_t round_ms;    /* the time of the current or last round */
    pthread_mutex_t lock; /* protects `bulletin` */
    struct bulletin bulletin;
};

static void on_vote(void *arg) {
    struct group_detector *detector = arg;

    detector->has_votes = true;
    detector->wake(detector->arg);
}

struct group_detector *group_detector_new(const struct shipper_options *options,
                                          void (*wake)(void *arg), void *arg) {
    struct group_detector *detector = calloc(1, sizeof(*detector));

    if (detector == NULL) {
        return NULL;
    }
    detector->options = options;
    detector->wake = wake;
    detector->arg = arg;
    detector->probes =
        (struct group_probes){.options = options, .on_vote = on_vote, .arg = detector};
    detector->applied = mailbox_new(1);
    if (detector->applied == NULL) {
        free(detector);
        return NULL;
    }
    CHECK(pthread_mutex_init(&detector->lock, NULL) == 0);
    return detector;
}

/* Runs on the Raft thread. The result is not needed, because the next round reads the state. */
static void proposal_done(struct proposal *proposal) {
    const struct group_detector *detector = proposal->arg;

    mailbox_push_reply(detector->applied, &proposal->message);
}

static void propose(struct group_detector *detector, enum command_type type,
                    const ProtobufCMessage *command) {
    struct proposal *proposal =
        detector->n_proposals < PROPOSALS_MAX ? proposal_new(type, command) : NULL;

    if (proposal == NULL) {
        return;
    }
    proposal->done_cb = proposal_done;
    proposal->arg = detector;
    if (node_propose(detector->leader, proposal) == OK) {
        detector->n_proposals++;
    } else {
        proposal_free(proposal);
    }
}

static void take_applied(struct group_detector *detector) {
    struct message *message = detector->n_proposals > 0 ? mailbox_drain(detector->applied) : NULL;

    while (message != NULL) {
        struct proposal *proposal = CONTAINER_OF(message, struct proposal, message);
        message = message->next;
        proposal_free(proposal);
        detector->n_proposals--;
    }
}

static void order_failover(struct group_detector *detector, struct watched_group *watched,
                           const Redoubt__Group *group) {
    const enum group_suspicion suspicion = watched->watch.suspicion;
    const Redoubt__GroupEpoch *suspect =
        suspicion == SUSPICION_FENCED ? group->handover->epoch : group->promised;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    if (config_is_of_identities(group->config)) {
        LOG_WARN("directory.candidate", F_STR("suspect", suspect->region),
                 F_STR("reason", group_suspicion_name(suspicion)));
    } else {
        LOG_WARN("group.candidate", F_STR("group", group->config->name),
                 F_STR("suspect", suspect->region),
                 F_STR("reason", group_suspicion_name(suspicion)));
    }
    FIELD_SET(&order, kind, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER);
    FIELD_SET(&order, id, group->id);
    FIELD_SET(&order, is_automatic, true);
    FIELD_SET(&order, now_ms, world_wall_ms(detector->options->world));
    order.above = group->promised;
    watched->order_at_ms = detector->round_ms + RETRY_MS;
    propose(detector, COMMAND_GROUP_ORDER, &order.base);
}

/* Only the region that the promise names is watched. The other members matter when it fails, and
 * until they have agreed on its successor. */
static bool needs_attention(const struct group_scene *scene, const Redoubt__GroupOpinion *own,
                            const struct group_sighting *other) {
    const Redoubt__Group *group = scene->group;
    const Redoubt__GroupOpinion *theirs = other->opinion;

    return strcmp(other->region, group->promised->region) == 0 || group->handover != NULL ||
           own->is_missing || own->misses_primary || !own->is_voter || theirs == NULL ||
           theirs->is_missing || theirs->misses_primary || !theirs->is_voter ||
           !group_epochs_share_reign(theirs->promised, group->promised);
}

static void watch_group(struct group_detector *detector, struct watched_group *watched,
                        struct group_scene *scene, struct bulletin *bulletin) {
    const Redoubt__GroupConfig *config = scene->group->config;

    for (size_t i = 0; i < group_count_participants(config) && i < LIMIT_GROUP_MEMBERS; i++) {
        const char *region = group_participant(config, i)->region;

        if (strcmp(region, scene->region) != 0) {
            struct group_sighting *other = &scene->others[scene->n_others++];

            *other = group_probes_sighting(&detector->probes, watched->id, region, scene->now_ms);
            other->is_paused = other->is_paused && !config_is_of_identities(config);
        }
    }
    /* The group of the identities comes last, so its model has been evaluated. */
    for (size_t i = 0; config_is_of_identities(config) && i < bulletin->n_opinions; i++) {
        scene->leads_model |=
            bulletin->opinions[i].id == config->model && bulletin->opinions[i].has_head;
    }
    Redoubt__GroupOpinion *opinion = &bulletin->opinions[bulletin->n_opinions++];
    const bool is_due = group_health_evaluate(&watched->watch, scene, opinion);

    bulletin->verdict.groups[bulletin->verdict.n_groups++] =
        group_currency_evaluate(&watched->currency, scene, opinion);
    for (size_t i = 0; i < scene->n_others; i++) {
        if (needs_attention(scene, opinion, &scene->others[i])) {
            group_probes_attend(&detector->probes, scene->others[i].region);
        }
    }
    if (!config->is_automatic) {
        opinion->is_missing = false;
        watched->watch = (struct group_watch){0};
        return;
    }
    FIELD_SET(opinion, election_ms, detector->options->election_timeout_ms);
    for (size_t i = 0; watched->watch.suspicion != SUSPICION_NONE && i < scene->n_others; i++) {
        group_probes_hurry(&detector->probes, scene->others[i].region, watched->watch.suspected_ms);
    }
    if (is_due && bulletin->is_able && scene->now_ms >= watched->order_at_ms) {
        order_failover(detector, watched, scene->group);
    }
}

/* The record is written before the state forgets the takeover. If the leader changes in between,
 * the next leader writes the record again. */
static void audit_takeovers(struct group_detector *detector, struct watched_group *watched,
                            const struct group_scene *scene) {
    Redoubt__GroupStep step = REDOUBT__GROUP_STEP__INIT;

    for (size_t i = 0; i < scene->log->n_unaudited; i++) {
        const Redoubt__GroupTakeover *takeover = scene->log->unaudited[i];
        if (watched->audited.region == NULL ||
            group_epoch_compare(takeover->epoch, &watched->audited) > 0) {
            group_audit_takeover(&detector->options->auditor, scene->group, takeover);
            watched->audited = *takeover->epoch;
            watched->audited.region = (char *)(uintptr_t)scene->region;
            watched->step_at_ms = scene->now_ms + POLL_MS; /* the trail writes in the background */
        }
    }
    if (scene->now_ms >= watched->step_at_ms) {
        FIELD_SET(&step, id, watched->id);
        FIELD_SET(&step, now_ms, world_wall_ms(detector->options->world));
        step.audited = scene->log->unaudited[scene->log->n_unaudited - 1]->epoch;
        watched->step_at_ms = scene->now_ms + RETRY_MS;
        propose(detector, COMMAND_GROUP_STEP, &step.base);
    }
}

static enum errc visit_group(struct group_detector *detector, const struct view *view, size_t index,
                             struct bulletin *bulletin) {
    struct watched_group *watched = &detector->groups[index];
    const Redoubt__Group *group = bulletin->groups->items[index];
    const struct world *world = detector->options->world;
    struct group_scene scene = {.region = detector->options->region,
                                .group = group,
                                .now_ms = detector->round_ms,
                                .wall_ms = world_wall_ms(world) - world_shift_ms(world)};
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    enum errc code = view_group_log(view, group->id, &log);

    if (code == OK) {
        code = log != NULL ? view_group_head(view, group->id, &scene.head) : ERR_CORRUPT;
    }
    if (code != OK) {
        return code;
    }
    scene.log = log;
    if (log->n_unaudited > 0 && bulletin->is_able) {
        audit_takeovers(detector, watched, &scene);
    }
    detector->has_work = detector->has_work || log->n_unaudited > 0;
    if (!group->is_leaving) {
        watch_group(detector, watched, &scene, bulletin);
        detector->has_work = true;
    } else {
        watched->watch = (struct group_watch){0};
    }
    return OK;
}

/* Gives detector->groups the order of `groups`, which may be NULL. */
static void align_groups(struct group_detector *detector, const Redoubt__Groups *groups) {
    const size_t n = groups != NULL ? groups->n_items : 0;

    CHECK(n <= ALL_GROUPS_MAX);
    for (size_t i = 0; i < n; i++) {
        const uint64_t id = groups->items[i]->id;
        size_t at = i;
        while (at < detector->n_groups && detector->groups[at].id != id) {
            at++;
        }
        detector->groups[i] =
            at < detector->n_groups ? detector->groups[at] : (struct watched_group){.id = id};
    }
    detector->n_groups = n;
}

/* Takes ownership of bulletin->groups. */
static void publish(struct group_detector *detector, const struct bulletin *bulletin) {
    Redoubt__Groups *former = detector->bulletin.groups;

    CHECK(pthread_mutex_lock(&detector->lock) == 0);
    detector->bulletin = *bulletin;
    CHECK(pthread_mutex_unlock(&detector->lock) == 0);
    groups_release(&former);
}

static bool can_serve(const struct group_detector *detector, uint32_t *ret_position) {
    struct node_status status = {0};

    node_status(detector->leader, &status);
    const uint64_t numbers[] = {status.term, status.applied};

    *ret_position = (uint32_t)key_hash(0, numbers, sizeof(numbers)) | 1;
    return status.ready && status.stalled_ms < SYNC_MS && !status.is_disk_full &&
           !status.commits_hang && region_auditor_is_working(&detector->options->auditor);
}

static void run_round(struct group_detector *detector) {
    struct bulletin bulletin = {.made_ms = detector->round_ms};
    struct view *view = view_new(detector->options->engine);
    enum errc code = view != NULL ? view_all_groups(view, &bulletin.groups) : ERR_NO_MEMORY;

    detector->has_work = false;
    if (code == OK) {
        bulletin.is_able = bulletin.groups == NULL || can_serve(detector, &bulletin.position);
        align_groups(detector, bulletin.groups);
    }
    for (size_t i = 0; code == OK && i < detector->n_groups; i++) {
        code = visit_group(detector, view, i, &bulletin);
    }
    view_free(view);
    /* The driver logs a state that cannot be read. */
    bulletin.is_able = bulletin.is_able && code == OK;
    detector->has_work = detector->has_work || code != OK;
    group_probes_list_silent(&detector->probes, detector->round_ms, &bulletin.verdict);
    publish(detector, &bulletin);
    group_probes_send(&detector->probes, detector->round_ms);
}

static void restart_observation(struct group_detector *detector, uint64_t now_ms) {
    group_probes_restart(&detector->probes, now_ms);
    for (size_t i = 0; i < detector->n_groups; i++) {
        detector->groups[i].watch = (struct group_watch){0};
        detector->groups[i].currency = (struct currency_watch){0};
    }
}

static unsigned poll_ms(const struct group_detector *detector, uint64_t now_ms) {
    return group_probes_are_hurried(&detector->probes, now_ms) ? HURRIED_POLL_MS : POLL_MS;
}

unsigned group_detector_tick(struct group_detector *detector, struct node *leader,
                             bool has_changed) {
    const bool was_leader = detector->was_leader;

    take_applied(detector);
    detector->leader = leader;
    detector->was_leader = leader != NULL;
    detector->has_work = leader != NULL && (detector->has_work || has_changed || !was_leader);
    if (was_leader && leader == NULL) {
        publish(detector, &(struct bulletin){.is_able = false});
    }
    if (!detector->has_work) {
        return IDLE_MS;
    }
    const uint64_t now_ms = world_mono_ms(detector->options->world);
    const uint64_t passed_ms = now_ms - detector->round_ms;

    if (!was_leader || passed_ms > STALL_MS) {
        restart_observation(detector, now_ms);
    } else if (passed_ms < poll_ms(detector, now_ms) && !detector->has_votes) {
        return (unsigned)(poll_ms(detector, now_ms) - passed_ms);
    }
    detector->round_ms = now_ms;
    detector->has_votes = false;
    run_round(detector);
    return detector->has_work ? poll_ms(detector, now_ms) : IDLE_MS;
}

#define KNOWN_QUERY "?k="

void group_probe_path(char out[GROUP_PROBE_PATH_MAX], const char *path, uint32_t known) {
    (void)snprintf(out, GROUP_PROBE_PATH_MAX, "%s" KNOWN_QUERY "%08" PRIx32, path, known);
    if (known == 0) {
        out[strlen(path)] = '\0';
    }
}

uint32_t group_probe_known(const char *target, size_t len) {
    const char *query = memmem(target, len, KNOWN_QUERY, strlen(KNOWN_QUERY));
    const char *digits = query != NULL ? query + strlen(KNOWN_QUERY) : NULL;
    uint8_t bytes[sizeof(uint32_t)];

    return digits != NULL && (size_t)(target + len - digits) == 2 * sizeof(bytes) &&
                   hex_decode(digits, 2 * sizeof(bytes), bytes, sizeof(bytes))
               ? (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 |
                     bytes[3]
               : 0;
}

/* Sets the digest, and puts the times that it leaves out into *times, whose array has room. */
static void split_off_times(Redoubt__GroupOpinions *answer, Redoubt__GroupOpinions *times) {
    AUTO(buf_fini) struct buf packed;

    buf_init(&packed, LIMIT_HTTP_BODY);
    for (size_t i = 0; i < answer->n_items; i++) {
        Redoubt__GroupOpinion timeless = *answer->items[i];

        FIELD_SET(times, wall_ms, timeless.wall_ms);
        if (timeless.has_age_ms) {
            times->ages_ms[times->n_ages_ms++] = timeless.age_ms;
        }
        timeless.wall_ms = 0;
        timeless.age_ms = 0;
        (void)wire_append(&packed, &timeless.base);
    }
    if (!packed.failed && packed.len > 0) {
        FIELD_SET(answer, digest,
                  (uint32_t)key_hash(answer->position, packed.data, packed.len) | 1);
    }
}

static int answer_from(struct bulletin *bulletin, const char *from, uint32_t known, uint64_t now_ms,
                       struct buf *out) {
    Redoubt__GroupOpinion *items[ALL_GROUPS_MAX];
    uint64_t ages_ms[ALL_GROUPS_MAX];
    Redoubt__GroupOpinions answer = REDOUBT__GROUP_OPINIONS__INIT, times = answer;

    answer.items = items;
    times.ages_ms = ages_ms;
    FIELD_SET(&answer, position, bulletin->position);
    for (size_t i = 0; i < bulletin->n_opinions; i++) {
        const Redoubt__Group *group = groups_find_id(bulletin->groups, bulletin->opinions[i].id);
        if (group_find_participant(group->config, from) != NULL) {
            items[answer.n_items++] = &bulletin->opinions[i];
        }
    }
    if (bulletin->is_able && answer.n_items == 0) {
        return 403;
    }
    split_off_times(&answer, &times);
    return bulletin->is_able && now_ms <= bulletin->made_ms + STALL_MS &&
                   wire_append(out,
                               known != 0 && known == answer.digest ? &times.base : &answer.base)
               ? 200
               : 503;
}

int group_detector_answer(struct group_detector *detector, const char *from, uint32_t known,
                          struct buf *out) {
    const uint64_t now_ms = world_mono_ms(detector->options->world);

    CHECK(pthread_mutex_lock(&detector->lock) == 0);
    const int status = answer_from(&detector->bulletin, from, known, now_ms, out);

    CHECK(pthread_mutex_unlock(&detector->lock) == 0);
    return status;
}

void group_detector_read_verdict(struct group_detector *detector, struct region_verdict *ret) {
    const uint64_t now_ms = world_mono_ms(detector->options->world);

    CHECK(pthread_mutex_lock(&detector->lock) == 0);
    *ret = detector->bulletin.verdict;
    if (now_ms > detector->bulletin.made_ms + STALL_MS) {
        ret->n_groups = ret->n_silent = 0;
    }
    CHECK(pthread_mutex_unlock(&detector->lock) == 0);
}

void group_detector_free(struct group_detector *detector) {
    if (detector == NULL) {
        return;
    }
    struct pollfd applied = {.fd = mailbox_fd(detector->applied), .events = POLLIN};

    for (take_applied(detector); detector->n_proposals > 0; take_applied(detector)) {
        (void)poll(&applied, 1, PROPOSAL_WAIT_MS);
    }
    group_probes_fini(&detector->probes);
    groups_release(&detector->bulletin.groups);
    mailbox_free(detector->applied);
    CHECK(pthread_mutex_destroy(&detector->lock) == 0);
    free(detector);
}
