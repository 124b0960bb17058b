#include "replication/groups/group_currency.h"

#include "storage/engine/key.h"
#include "storage/groups/group_quorum.h"

#include <string.h>

uint64_t group_currency_stance(const Redoubt__Group *group) {
    return key_hash(group_reign_digest(group->promised), &group->config->version,
                    sizeof(group->config->version));
}

static uint64_t later(uint64_t a_ms, uint64_t b_ms) {
    return a_ms > b_ms ? a_ms : b_ms;
}

static bool is_within(const struct group_scene *scene, uint64_t then_ms, uint64_t limit_ms) {
    return then_ms != 0 && scene->now_ms < then_ms + limit_ms;
}

/* --- this region is the primary or the candidate --- */

typedef uint64_t sighting_time_fn(const struct group_scene *scene,
                                  const struct group_sighting *other);

/* Returns the latest time that a majority of the voters has reached, this region included. */
static uint64_t majority_time(const struct group_scene *scene, sighting_time_fn *time_of) {
    const size_t majority = group_majority(scene->group->config);
    uint64_t times[LIMIT_GROUP_MEMBERS], best_ms = majority <= 1 ? scene->now_ms : 0;
    size_t n = 0;

    for (size_t i = 0; i < scene->n_others; i++) {
        if (group_has_voter(scene->group->config, scene->others[i].region)) {
            times[n++] = time_of(scene, &scene->others[i]);
        }
    }
    for (size_t i = 0; i < n; i++) {
        size_t n_reached = 1;

        for (size_t k = 0; k < n; k++) {
            n_reached += times[k] >= times[i] ? 1 : 0;
        }
        best_ms = n_reached >= majority ? later(best_ms, times[i]) : best_ms;
    }
    return best_ms;
}

static uint64_t answered_time(const struct group_scene *scene, const struct group_sighting *other) {
    return other->contact.answered_ms;
}

/* Release 0.3.0 has no opinion about a group without --automatic. Its reports lack `owns_keys`. */
static bool may_lack_opinion(const struct group_scene *scene, const char *region) {
    const Redoubt__GroupPeer *peer = group_peer(scene->log, region);

    return !scene->group->config->is_automatic && peer != NULL && !peer->has_owns_keys;
}

/* A member that has lost the group or its promises may have voted for a newer primary. */
static uint64_t support_time(const struct group_scene *scene, const struct group_sighting *other,
                             uint64_t time_ms) {
    const Redoubt__GroupOpinion *opinion = other->opinion;
    const bool needs_votes = scene->group->config->acks_majority;

    if (other->is_absent) {
        return !needs_votes || may_lack_opinion(scene, other->region) ? other->contact.answered_ms
                                                                      : 0;
    }
    return opinion != NULL && !(needs_votes && opinion->doubts_promises) &&
                   group_epochs_share_reign(opinion->promised, scene->group->promised)
               ? time_ms
               : 0;
}

static uint64_t support_heard_time(const struct group_scene *scene,
                                   const struct group_sighting *other) {
    return support_time(scene, other, other->heard_ms);
}

static uint64_t support_asked_time(const struct group_scene *scene,
                                   const struct group_sighting *other) {
    return support_time(scene, other, other->asked_ms);
}

/* Returns true if this region is the only voter that it knows of, and no other member has answered.
 * A group's creator is its only voter until the other members have joined. After a restore to that
 * time, the region must not count itself as a majority, because the others may now have another
 * primary. The group's log records a restore only after the first evaluation, which is too late. */
static bool may_lack_voters(const struct group_scene *scene) {
    bool is_alone = scene->n_others > 0;

    for (size_t i = 0; i < scene->n_others; i++) {
        is_alone = is_alone && scene->others[i].opinion == NULL && !scene->others[i].is_absent;
    }
    return is_alone && group_count_voters(scene->group->config) <= 1;
}

static void lead(struct currency_watch *watch, const struct group_scene *scene,
                 Redoubt__GroupOpinion *opinion) {
    const bool is_in_doubt = may_lack_voters(scene);
    const uint64_t heard_ms = is_in_doubt ? 0 : majority_time(scene, support_heard_time);
    const uint64_t asked_ms = is_in_doubt ? 0 : majority_time(scene, support_asked_time);

    watch->served_ms = scene->now_ms;
    watch->caught_up_ms = later(watch->caught_up_ms, heard_ms);
    watch->fresh_ms = later(watch->fresh_ms, asked_ms);
    if (is_within(scene, heard_ms, HEALTH_CUT_OFF_MS)) {
        FIELD_SET(opinion, head, scene->head);
        FIELD_SET(opinion, age_ms, scene->now_ms - asked_ms);
    }
}

/* --- another region is the primary or the candidate --- */

static bool has_reached(const struct group_scene *scene, uint64_t head) {
    const Redoubt__Group *group = scene->group;

    return group->has_copy && !group->has_rewind_to &&
           group_epochs_share_reign(group->epoch, group->promised) &&
           scene->log->pending == scene->log->failed && scene->log->complete >= head;
}

static void check_target(struct currency_watch *watch, const struct group_scene *scene) {
    if (watch->target.stance != group_currency_stance(scene->group)) {
        watch->target.heard_ms = 0;
    }
    if (watch->target.heard_ms != 0 && has_reached(scene, watch->target.head)) {
        watch->caught_up_ms = later(watch->caught_up_ms, watch->target.heard_ms);
        watch->fresh_ms = later(watch->fresh_ms, watch->target.fresh_ms);
        watch->target.heard_ms = 0;
    }
}

/* A target stays until it is reached. A member would never catch up with a target that moves. */
static void follow(struct currency_watch *watch, const struct group_scene *scene,
                   const struct group_sighting *primary) {
    const Redoubt__GroupOpinion *opinion = primary->opinion;

    check_target(watch, scene);
    if (!opinion->has_head ||
        !group_epochs_share_reign(opinion->promised, scene->group->promised)) {
        return;
    }
    watch->served_ms = later(watch->served_ms, primary->heard_ms);
    if (watch->target.heard_ms == 0 || has_reached(scene, opinion->head)) {
        watch->target.stance = group_currency_stance(scene->group);
        watch->target.head = opinion->head;
        watch->target.heard_ms = primary->heard_ms;
        watch->target.fresh_ms =
            primary->asked_ms > opinion->age_ms ? primary->asked_ms - opinion->age_ms : 0;
        check_target(watch, scene);
    }
}

/* A primary of any release looks absent until it has answered a probe about a new group. */
static bool is_former_release(const struct group_scene *scene,
                              const struct group_sighting *primary) {
    return primary->opinion != NULL
               ? !primary->opinion->has_misses_primary
               : primary->is_absent && may_lack_opinion(scene, primary->region);
}

/* A primary of release 0.3.0 does not report its head, so its heartbeats have to do. They are the
 * weaker evidence, because a page can have waited in a socket while this node was frozen. */
static void follow_heartbeats(struct currency_watch *watch, const struct group_scene *scene) {
    if (watch->complete_ms != scene->log->complete_ms && has_reached(scene, 0)) {
        watch->served_ms = watch->caught_up_ms = scene->now_ms + LIMIT_GROUP_HEARTBEAT_MS;
        watch->fresh_ms = scene->now_ms;
    }
}

/* Returns true if a majority of the voters, and this region, have lost contact with the primary. No
 * write is acknowledged then, so this member falls no further behind and stays current. Otherwise
 * all members would leave the balancer during a failover. */
static bool majority_misses_primary(const struct group_scene *scene,
                                    const Redoubt__GroupOpinion *own) {
    size_t n = group_has_voter(scene->group->config, scene->region) ? 1 : 0;

    for (size_t i = 0; i < scene->n_others; i++) {
        const struct group_sighting *other = &scene->others[i];
        const Redoubt__GroupOpinion *opinion = other->opinion;

        n += opinion != NULL && is_within(scene, other->heard_ms, HEALTH_FRESH_MS) &&
             group_has_voter(scene->group->config, other->region) &&
             (opinion->has_misses_primary
                  ? opinion->misses_primary
                  : opinion->duty != REDOUBT__GROUP_DUTY__GROUP_DUTY_PRIMARY);
    }
    return own->misses_primary && n >= group_majority(scene->group->config);
}

/* Returns when a write could last have succeeded, as far as the network is concerned. */
static uint64_t reached_time(const struct group_scene *scene,
                             const struct group_sighting *primary) {
    if (strcmp(scene->group->promised->region, scene->region) == 0) {
        return scene->group->config->acks_majority ? majority_time(scene, answered_time)
                                                   : scene->now_ms;
    }
    if (primary == NULL) {
        return scene->now_ms; /* a removed region is the candidate, and gets no probes */
    }
    return primary->opinion != NULL && primary->opinion->is_cut_off &&
                   is_within(scene, primary->heard_ms, HEALTH_FRESH_MS)
               ? 0
               : primary->contact.answered_ms;
}

struct group_verdict group_currency_evaluate(struct currency_watch *watch,
                                             const struct group_scene *scene,
                                             Redoubt__GroupOpinion *opinion) {
    const Redoubt__Group *group = scene->group;
    const struct group_sighting *primary = group_find_sighting(scene, group->promised->region);
    /* Without an automatic failover, a write may as well wait for a primary that restarts. */
    const uint64_t patience_ms =
        group->config->is_automatic ? HEALTH_CUT_OFF_MS : LIMIT_GROUP_SILENCE_MS;

    if (watch->began_ms == 0) {
        watch->began_ms = scene->now_ms;
    } else if (primary != NULL && is_former_release(scene, primary)) {
        follow_heartbeats(watch, scene);
    }
    watch->complete_ms = scene->log->complete_ms;
    if (group_is_led_by(group, scene->region)) {
        lead(watch, scene, opinion);
    } else if (primary != NULL && primary->opinion != NULL) {
        follow(watch, scene, primary);
    }
    FIELD_SET(opinion, doubts_promises, !group_knows_promises(group, scene->log));
    FIELD_SET(opinion, misses_primary, !is_within(scene, watch->served_ms, HEALTH_FRESH_MS));
    if (majority_misses_primary(scene, opinion) &&
        is_within(scene, later(watch->served_ms, watch->began_ms), CURRENCY_FAILOVER_MS)) {
        watch->excused_ms = scene->now_ms;
    }
    const uint64_t reached_ms =
        later(reached_time(scene, primary), later(watch->excused_ms, watch->began_ms));
    const uint64_t until_ms = later(watch->caught_up_ms, watch->excused_ms) + CURRENCY_LAG_MS;
    /* The limit bounds the age of this member's copy, so it counts from `fresh_ms`. `caught_up_ms`
     * is the arrival time of a probe's answer, which the network can delay by seconds. */
    const uint64_t limit_ms = watch->fresh_ms + CURRENCY_FAILOVER_MS;

    FIELD_SET(opinion, is_cut_off, !is_within(scene, reached_ms, patience_ms));
    return (struct group_verdict){.id = group->id,
                                  .stance = group_currency_stance(group),
                                  .until_ms = watch->caught_up_ms == 0 ? 0
                                              : until_ms < limit_ms    ? until_ms
                                                                       : limit_ms,
                                  .fresh_ms = watch->fresh_ms,
                                  .is_incomplete = scene->log->failed > 0,
                                  .is_cut_off = opinion->is_cut_off};
}
