/* Decides when a region should become a candidate in an automatic failover group (GROUPS.md,
 * "Automatic failover"). The functions do no I/O and read no clock. All times but `wall_ms` are
 * monotonic. */
#ifndef REPLICATION_GROUPS_GROUP_HEALTH_H
#define REPLICATION_GROUPS_GROUP_HEALTH_H

#include "base/limits.h"
#include "replication/group_probe.pb-c.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    HEALTH_REFUSED_MS = 500,
    HEALTH_SILENT_MS =
        1500, /* outlasts a stall of one second, which may begin between two probes */
    HEALTH_CUT_OFF_MS = 2000, /* a region stops relying on a member that is silent for this long */
    HEALTH_UNABLE_MS = 6000,  /* covers several rounds of an election with the default timeout */
    HEALTH_UNABLE_MAX_MS = 60 * 1000, /* for a region with a higher timeout */
    /* A member first needs the time to learn that the group was changed or deleted. */
    HEALTH_ABSENT_MS = 2 * LIMIT_GROUP_SILENCE_MS + 1000,
    HEALTH_STUCK_MS = 5000, /* doubles with each further candidate, up to HEALTH_STUCK_MAX_MS */
    HEALTH_STUCK_MAX_MS = 40 * 1000,
    HEALTH_CANDIDACY_MAX_MS = 5 * 60 * 1000,
    HEALTH_FENCED_MS = 10 * 1000,
    HEALTH_EXCHANGE_MS = 25 * 1000, /* longer than the timeout of a call with a full page */
    HEALTH_FRESH_MS = 1000,         /* an older opinion is ignored */
    HEALTH_TURN_MS = 1500,          /* the head start of each member that ranks higher */
};

enum probe_outcome {
    PROBE_LOST,
    PROBE_REFUSED,  /* no node of the region has accepted a connection */
    PROBE_ANSWERED, /* with any HTTP status */
};

/* The history of the probes to one region. */
struct contact {
    uint64_t answered_ms; /* the last response, or the beginning of the observation */
    uint64_t steady_ms;   /* the region has not been silent since this time */
    bool is_refusing;     /* there was a refusal after the last response */
    uint64_t first_refused_ms, last_refused_ms;
};

struct contact contact_begin(uint64_t now_ms);
void contact_note(struct contact *contact, enum probe_outcome outcome, uint64_t now_ms);

/* This region's observation of another member. The pointers are borrowed. */
struct group_sighting {
    const char *region;
    struct contact contact;
    const Redoubt__GroupOpinion *opinion; /* the latest one, or NULL */
    uint64_t asked_ms, heard_ms;          /* when its probe was sent, and was answered */
    bool is_absent;                       /* the region says that it does not share the group */
    bool is_paused;                       /* an operator has paused the replication to it */
};

struct group_scene {
    const char *region;
    const Redoubt__Group *group;
    const Redoubt__GroupLog *log;
    uint64_t head;
    uint64_t now_ms;
    int64_t wall_ms; /* the clock with which this region checks signatures */
    struct group_sighting others[LIMIT_GROUP_MEMBERS];
    size_t n_others;
    bool leads_model; /* the group has the identities, and this region is its model's primary */
};

/* Returns NULL if `region` is this region, or no member. */
const struct group_sighting *group_find_sighting(const struct group_scene *scene,
                                                 const char *region);

enum group_suspicion {
    SUSPICION_NONE,
    SUSPICION_REFUSED,
    SUSPICION_SILENT,
    SUSPICION_UNABLE,
    SUSPICION_ABSENT,
    SUSPICION_STUCK,
    SUSPICION_FENCED, /* this region is the primary, and its switchover does not end */
};

/* The memory of one group between evaluations. Zeroing it begins a new grace period. */
struct group_watch {
    bool has_begun;
    uint64_t reign; /* a digest of the promise that is being watched */
    uint64_t began_ms;
    uint64_t served_ms; /* the watched region last served, or made progress as a candidate */
    uint64_t progress;
    uint64_t unfenced_ms;
    enum group_suspicion suspicion;
    uint64_t suspected_ms; /* valid with a suspicion */
    bool has_votes;
    uint64_t voted_ms; /* valid with `has_votes` */
    struct {
        int64_t heard_ms; /* GroupPeer.heard_ms, of which only the changes matter */
        uint64_t changed_ms;
    } exchanges[LIMIT_GROUP_MEMBERS];
};

/* Updates `watch`, and sets *ret to this region's opinion, which borrows from scene->group. Returns
 * true if this region should become a candidate now; watch->suspicion then gives the reason. */
bool group_health_evaluate(struct group_watch *watch, const struct group_scene *scene,
                           Redoubt__GroupOpinion *ret);

/* Returns a static word for the log. */
const char *group_suspicion_name(enum group_suspicion suspicion);

#endif
