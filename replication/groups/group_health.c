#include "replication/groups/group_health.h"

#include "storage/engine/key.h"
#include "storage/groups/group_quorum.h"

#include <string.h>

struct contact contact_begin(uint64_t now_ms) {
    return (struct contact){.answered_ms = now_ms, .steady_ms = now_ms};
}

void contact_note(struct contact *contact, enum probe_outcome outcome, uint64_t now_ms) {
    if (outcome == PROBE_ANSWERED) {
        if (now_ms - contact->answered_ms >= HEALTH_SILENT_MS) {
            contact->steady_ms = now_ms;
        }
        contact->answered_ms = now_ms;
        contact->is_refusing = false;
    } else if (outcome == PROBE_REFUSED) {
        contact->first_refused_ms = contact->is_refusing ? contact->first_refused_ms : now_ms;
        contact->last_refused_ms = now_ms;
        contact->is_refusing = true;
    }
}

static uint64_t later(uint64_t a_ms, uint64_t b_ms) {
    return a_ms > b_ms ? a_ms : b_ms;
}

/* Evaluates only the probes after `since_ms`. */
static enum group_suspicion suspect_contact(const struct contact *contact, uint64_t since_ms,
                                            uint64_t now_ms) {
    if (contact->is_refusing &&
        contact->last_refused_ms >=
            later(contact->first_refused_ms, since_ms) + HEALTH_REFUSED_MS) {
        return SUSPICION_REFUSED;
    }
    return now_ms - later(contact->answered_ms, since_ms) >= HEALTH_SILENT_MS ? SUSPICION_SILENT
                                                                              : SUSPICION_NONE;
}

const struct group_sighting *group_find_sighting(const struct group_scene *scene,
                                                 const char *region) {
    for (size_t i = 0; i < scene->n_others; i++) {
        if (strcmp(scene->others[i].region, region) == 0) {
            return &scene->others[i];
        }
    }
    return NULL;
}

/* Returns the member's opinion if it is recent and about this region's promise, or else NULL. */
static const Redoubt__GroupOpinion *current_opinion(const struct group_scene *scene,
                                                    const struct group_sighting *other) {
    const Redoubt__GroupOpinion *opinion = other->opinion;

    return opinion != NULL && scene->now_ms - other->heard_ms <= HEALTH_FRESH_MS &&
                   group_epochs_share_reign(opinion->promised, scene->group->promised)
               ? opinion
               : NULL;
}

/* Returns the number of candidacies since the last takeover that this region knows. */
static uint64_t count_candidacies(const Redoubt__Group *group) {
    return group->promised->number > group->epoch->number
               ? group->promised->number - group->epoch->number
               : 0;
}

/* ---- This region is the primary or the candidate ---- */

/* Probes alone would miss a link that loses only large messages, and a disk that hangs. The primary
 * therefore also requires that it has recently committed a response of the member. */
static bool reaches_majority(struct group_watch *watch, const struct group_scene *scene) {
    size_t reached = 1;

    for (size_t i = 0; i < scene->n_others; i++) {
        const struct group_sighting *other = &scene->others[i];
        const Redoubt__GroupPeer *peer = group_peer(scene->log, other->region);
        const uint64_t heard_ms = other->opinion != NULL ? other->heard_ms : 0;
        if (peer == NULL) {
            continue;
        }
        if (other->is_paused || watch->exchanges[i].heard_ms != peer->heard_ms) {
            watch->exchanges[i].heard_ms = peer->heard_ms;
            watch->exchanges[i].changed_ms = scene->now_ms;
        }
        if (group_peer_acknowledges(scene->group, peer) &&
            scene->now_ms - later(heard_ms, watch->began_ms) < HEALTH_CUT_OFF_MS &&
            scene->now_ms - later(watch->exchanges[i].changed_ms, watch->began_ms) <
                HEALTH_EXCHANGE_MS) {
            reached++;
        }
    }
    return reached >= group_majority(scene->group->config);
}

static bool is_fenced(const struct group_scene *scene) {
    return group_is_led_by(scene->group, scene->region) && scene->group->handover != NULL &&
           scene->group->handover->is_fenced;
}

static enum group_suspicion suspect_handover(const struct group_watch *watch,
                                             const struct group_scene *scene) {
    const struct group_sighting *target =
        group_find_sighting(scene, scene->group->handover->epoch->region);
    const bool is_lost = target == NULL || suspect_contact(&target->contact, watch->unfenced_ms,
                                                           scene->now_ms) != SUSPICION_NONE;

    return is_lost || scene->now_ms - watch->unfenced_ms >= HEALTH_FENCED_MS ? SUSPICION_FENCED
                                                                             : SUSPICION_NONE;
}

static uint64_t candidate_progress(const struct group_scene *scene) {
    const uint64_t own[] = {scene->head, scene->log->pending};
    uint64_t digest = key_hash(0, own, sizeof(own));

    for (size_t i = 0; i < scene->log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = scene->log->peers[i];
        const uint64_t numbers[] = {peer->received, (uint64_t)peer->is_pulled};
        digest = key_hash(digest, numbers, sizeof(numbers));
        if (peer->suspects_received != NULL) {
            digest = key_hash(digest, peer->suspects_received, strlen(peer->suspects_received));
        }
    }
    return digest;
}

/* ---- The region that the promise names ---- */

static enum group_suspicion suspect_candidate(struct group_watch *watch,
                                              const struct group_scene *scene, uint64_t progress) {
    uint64_t grace_ms = HEALTH_STUCK_MS;

    if (progress != watch->progress) {
        watch->progress = progress;
        watch->served_ms = scene->now_ms;
    }
    for (uint64_t n = count_candidacies(scene->group); n > 1 && grace_ms < HEALTH_STUCK_MAX_MS;
         n--) {
        grace_ms *= 2;
    }
    return scene->now_ms - watch->served_ms >= grace_ms ||
                   scene->now_ms - watch->began_ms >= HEALTH_CANDIDACY_MAX_MS
               ? SUSPICION_STUCK
               : SUSPICION_NONE;
}

/* A round of an election takes up to two timeouts, and the first round may have no winner. */
static uint64_t unable_grace_ms(const struct group_sighting *other) {
    const uint64_t election_ms =
        other->opinion != NULL ? 4 * (uint64_t)other->opinion->election_ms : 0;

    return election_ms < HEALTH_UNABLE_MAX_MS ? later(election_ms, HEALTH_UNABLE_MS)
                                              : HEALTH_UNABLE_MAX_MS;
}

static bool clock_is_within(const struct group_scene *scene, const Redoubt__GroupOpinion *opinion,
                            int64_t ms) {
    return opinion->wall_ms >= scene->wall_ms - ms && opinion->wall_ms <= scene->wall_ms + ms;
}

/* A primary with a wrong clock refuses every signature. A majority must agree on the time, because
 * members whose clocks all differ would depose each other forever. */
static bool has_wrong_clock(const struct group_scene *scene, const Redoubt__GroupOpinion *primary) {
    size_t n_agreeing = 1;

    for (size_t i = 0; i < scene->n_others; i++) {
        const Redoubt__GroupOpinion *opinion = current_opinion(scene, &scene->others[i]);

        n_agreeing += opinion != NULL && clock_is_within(scene, opinion, LIMIT_CLOCK_OFF_MS);
    }
    return primary->has_wall_ms && !clock_is_within(scene, primary, LIMIT_CLOCK_APART_MS) &&
           n_agreeing >= group_majority(scene->group->config);
}

static enum group_suspicion suspect_other(struct group_watch *watch,
                                          const struct group_scene *scene) {
    const struct group_sighting *other = group_find_sighting(scene, scene->group->promised->region);

    /* A region that was removed from the group can be a candidate. It gets no probes. */
    if (other == NULL) {
        return scene->now_ms - watch->began_ms >= HEALTH_ABSENT_MS ? SUSPICION_ABSENT
                                                                   : SUSPICION_NONE;
    }
    const Redoubt__GroupOpinion *opinion = current_opinion(scene, other);
    const enum group_suspicion lost =
        suspect_contact(&other->contact, watch->began_ms, scene->now_ms);

    if (opinion != NULL && opinion->duty == REDOUBT__GROUP_DUTY__GROUP_DUTY_PRIMARY &&
        !has_wrong_clock(scene, opinion)) {
        watch->served_ms = later(watch->served_ms, other->heard_ms);
    }
    if (lost != SUSPICION_NONE) {
        return lost;
    }
    if (opinion != NULL && opinion->duty == REDOUBT__GROUP_DUTY__GROUP_DUTY_CANDIDATE) {
        return suspect_candidate(watch, scene, opinion->progress);
    }
    if (other->is_absent) {
        return scene->now_ms - watch->served_ms >= HEALTH_ABSENT_MS ? SUSPICION_ABSENT
                                                                    : SUSPICION_NONE;
    }
    return scene->now_ms - watch->served_ms >= unable_grace_ms(other) ? SUSPICION_UNABLE
                                                                      : SUSPICION_NONE;
}

/* ---- The pre-vote, and the order of the candidates ---- */

static bool is_voter(const struct group_scene *scene, const struct group_sighting *other) {
    const Redoubt__GroupOpinion *opinion = current_opinion(scene, other);

    return opinion != NULL && opinion->is_voter &&
           group_has_voter(scene->group->config, other->region);
}

/* If one of two sites has the secrets and the other the identities, a cut between them would leave
 * neither current. The identities then move to the secrets, although the witness reaches both. */
static bool claims_identities(const struct group_watch *watch, const struct group_scene *scene) {
    return scene->leads_model && scene->group->config->n_members == 2 &&
           (watch->suspicion == SUSPICION_SILENT || watch->suspicion == SUSPICION_REFUSED);
}

/* A vote must answer a probe that was sent after the suspicion began. A paused link cannot carry
 * the member's promise. After a partition the links return one by one, so a member that has just
 * been silent does not count either. */
static bool supports(const struct group_watch *watch, const struct group_scene *scene,
                     const struct group_sighting *other) {
    return is_voter(scene, other) && other->asked_ms >= watch->suspected_ms && !other->is_paused &&
           scene->now_ms - other->contact.steady_ms >= HEALTH_CUT_OFF_MS &&
           (other->opinion->is_missing || watch->suspicion == SUSPICION_FENCED ||
            claims_identities(watch, scene));
}

static bool wins_pre_vote(const struct group_watch *watch, const struct group_scene *scene) {
    size_t votes = 1;

    for (size_t i = 0; i < scene->n_others; i++) {
        votes += supports(watch, scene, &scene->others[i]) ? 1 : 0;
    }
    return votes >= group_majority(scene->group->config);
}

enum { POSITIONS = 2 * LIMIT_GROUP_MEMBERS };

static size_t position_of(const Redoubt__GroupConfig *config, const char *region) {
    for (size_t i = 0; i < config->n_preferred; i++) {
        if (strcmp(config->preferred[i], region) == 0) {
            return i;
        }
    }
    for (size_t i = 0; i < config->n_members; i++) {
        if (strcmp(config->members[i]->region, region) == 0) {
            return LIMIT_GROUP_MEMBERS + i;
        }
    }
    return POSITIONS - 1;
}

/* The member with the lowest rank tries first. After two failed candidacies the turn goes round all
 * members, because the two best ones would otherwise alternate for ever. */
static size_t rank_of(const Redoubt__Group *group, const char *region, bool has_failed) {
    const size_t position = position_of(group->config, region);

    if (count_candidacies(group) >= 2) {
        return (position + POSITIONS - position_of(group->config, group->promised->region)) %
               POSITIONS;
    }
    return has_failed ? POSITIONS + position : position;
}

static size_t count_ahead(const struct group_scene *scene) {
    const size_t rank = rank_of(scene->group, scene->region, scene->log->failed > 0);
    size_t n = 0;

    for (size_t i = 0; i < scene->n_others; i++) {
        const struct group_sighting *other = &scene->others[i];
        if (is_voter(scene, other) &&
            group_find_member(scene->group->config, other->region) != NULL &&
            strcmp(other->region, scene->group->promised->region) != 0 &&
            rank_of(scene->group, other->region, other->opinion->has_failed) < rank) {
            n++;
        }
    }
    return n;
}

/* Fills in the duty and the progress. */
static enum group_suspicion observe(struct group_watch *watch, const struct group_scene *scene,
                                    Redoubt__GroupOpinion *opinion) {
    FIELD_SET(opinion, duty, REDOUBT__GROUP_DUTY__GROUP_DUTY_NONE);
    if (!is_fenced(scene)) {
        watch->unfenced_ms = scene->now_ms;
    }
    if (group_is_led_by(scene->group, scene->region)) {
        if (reaches_majority(watch, scene)) {
            opinion->duty = REDOUBT__GROUP_DUTY__GROUP_DUTY_PRIMARY;
        }
        return is_fenced(scene) ? suspect_handover(watch, scene) : SUSPICION_NONE;
    }
    if (group_is_sought_by(scene->group, scene->region)) {
        opinion->duty = REDOUBT__GROUP_DUTY__GROUP_DUTY_CANDIDATE;
        FIELD_SET(opinion, progress, candidate_progress(scene));
        return suspect_candidate(watch, scene, opinion->progress);
    }
    return suspect_other(watch, scene);
}

bool group_health_evaluate(struct group_watch *watch, const struct group_scene *scene,
                           Redoubt__GroupOpinion *ret) {
    const Redoubt__Group *group = scene->group;
    /* An election in the primary's region must not prolong its grace, so the term is left out. */
    const uint64_t reign = group_reign_digest(group->promised);
    const uint64_t now_ms = scene->now_ms;

    if (!watch->has_begun || watch->reign != reign) {
        *watch = (struct group_watch){.has_begun = true,
                                      .reign = reign,
                                      .began_ms = now_ms,
                                      .served_ms = now_ms,
                                      .unfenced_ms = now_ms};
    }
    redoubt__group_opinion__init(ret);
    const enum group_suspicion suspicion = observe(watch, scene, ret);

    watch->suspected_ms = watch->suspicion != SUSPICION_NONE ? watch->suspected_ms : now_ms;
    watch->suspicion = suspicion;
    ret->promised = group->promised;
    FIELD_SET(ret, id, group->id);
    FIELD_SET(ret, is_voter,
              group->has_copy && group_has_voter(group->config, scene->region) &&
                  !group_is_recovering(group, scene->log));
    FIELD_SET(ret, wall_ms, scene->wall_ms);
    FIELD_SET(ret, has_failed, scene->log->failed > 0);
    FIELD_SET(ret, is_missing, suspicion != SUSPICION_NONE && suspicion != SUSPICION_FENCED);

    /* A stuck candidate votes against itself, and leaves the next attempt to another member. A
     * witness only votes. */
    const bool has_votes = suspicion != SUSPICION_NONE && ret->is_voter &&
                           !config_is_sealed(group->config) &&
                           !group_is_sought_by(group, scene->region) && wins_pre_vote(watch, scene);

    watch->voted_ms = watch->has_votes ? watch->voted_ms : now_ms;
    watch->has_votes = has_votes;
    return has_votes && (suspicion == SUSPICION_FENCED ||
                         now_ms - watch->voted_ms >= count_ahead(scene) * HEALTH_TURN_MS);
}

const char *group_suspicion_name(enum group_suspicion suspicion) {
    static const char *const names[] = {
        [SUSPICION_NONE] = "none",     [SUSPICION_REFUSED] = "refused",
        [SUSPICION_SILENT] = "silent", [SUSPICION_UNABLE] = "unable",
        [SUSPICION_ABSENT] = "absent", [SUSPICION_STUCK] = "stuck",
        [SUSPICION_FENCED] = "fenced",
    };

    return names[suspicion];
}
