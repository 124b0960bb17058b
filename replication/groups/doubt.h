/* Decides whether this region may have lost a failover group (GROUPS.md, "The doubt of a region").
 * The functions read no clock, and take no lock. spec/doubt.pml is their model. */
#ifndef REPLICATION_GROUPS_DOUBT_H
#define REPLICATION_GROUPS_DOUBT_H

#include "model/json_struct.h"
#include "net/peer_regions.h"
#include "storage/groups/groups.h"

/* A list of regions is one text, with commas between the names. */
enum { REGION_TEXT = LIMIT_REGION_NAME + 1, REGION_LIST = LIMIT_PEERS * REGION_TEXT };

/* Copies the next name to `out`, and moves *at past it. Returns false at the end of the list. */
bool region_list_take(const char **at, char out[REGION_TEXT]);
bool region_list_has(const char *list, const char *region);
/* Ignores a region that the list has already, or has no room for. */
void region_list_add(char *list, size_t size, const char *region);

struct remembered_group {
    uint64_t id, version;
    char members[LIMIT_GROUP_MEMBERS * REGION_TEXT]; /* the other full members */
    /* One of `members` has answered since this process started. The flag is never saved. */
    bool is_confirmed;
};

struct doubt {
    /* The file <data>/doubt has these members, so they outlast the store. */
    char region[REGION_TEXT];
    struct remembered_group groups[ALL_GROUPS_MAX];
    size_t n_groups;
    bool went_back;             /* the region was restored, rebuilt or rolled back */
    char claimant[REGION_TEXT]; /* it counts this region as a member of an unknown group */
    bool is_new;      /* the region has not been in a group yet, or was removed from one */
    bool is_accepted; /* the operator lets the region serve before its groups have returned */
    /* While `is_new` is set, the peers protect an account for clients that sign for these names. */
    char protected_names[REGION_LIST];

    /* Any start may follow a rollback, so the remaining members begin afresh with the process. */
    char answered[REGION_LIST]; /* the peers and witnesses that have named this region's groups */
    char sponsor[REGION_TEXT];  /* a peer that has sent `protected_names` */
    bool is_examined;           /* doubt_advance has run */
    bool is_settled;            /* enough peers have answered */
    bool is_recovered; /* the region has settled after a loss, whose signs no longer count */
    uint64_t applied;  /* only for a follower: the leader's applied index */
};

/* The leader sends all members to its followers in this form. */
extern const struct json_struct doubt_json;

/* The inputs of the decision. doubt_facts_read takes them from the store and the peer table. */
struct doubt_facts {
    const struct view *view;     /* borrowed */
    Redoubt__Groups *groups;     /* owned; may be NULL */
    bool can_have_groups;        /* the region shares its identities, and has the level */
    bool went_back;              /* a peer has seen a state that this life of the region lacks */
    bool is_confirmed;           /* every peer that is not paused knows the present life */
    char peers[REGION_LIST];     /* the peers that are trusted and not paused */
    char confirmed[REGION_LIST]; /* the `peers` that know the present life */
    char removed[REGION_LIST];   /* the regions that were removed or isolated */
    char refusing[REGION_LIST];  /* the peers whose latest answer to a probe was a refusal */
    char witnesses[REGION_LIST], configured_witnesses[REGION_LIST];
};

/* The caller releases ret->groups, also after an error. */
MUSTCHECK enum errc doubt_facts_read(const struct view *view, struct peer_regions *regions,
                                     bool shares_identities, struct doubt_facts *ret);

enum doubt_cause {
    DOUBT_NONE,
    DOUBT_LOST_GROUP, /* the file, a claimant or a configured witness points to a missing group */
    DOUBT_WENT_BACK,  /* the region has lost data, which may have included a group */
    DOUBT_NEWCOMER,   /* a group answers for the region's clients, but the region is no member */
    DOUBT_UNHEARD,    /* no peer has answered since the start */
};

enum doubt_cause doubt_cause(const struct doubt *doubt, const struct doubt_facts *facts);
/* Lists the regions whose answers would end the doubt. */
void doubt_list_owing(const struct doubt *doubt, const struct doubt_facts *facts, char *out,
                      size_t size);

/* Updates `doubt` from the facts. facts->view must show every committed command, and must have been
 * taken after the last call of doubt_note_answer. */
void doubt_advance(struct doubt *doubt, const struct doubt_facts *facts);
/* Call this after the store has the groups and the standing from the peer's response. */
void doubt_note_answer(struct doubt *doubt, const char *peer, const char *protected_names);
void doubt_note_claim(struct doubt *doubt, const char *claimant);
/* Ends the doubt without the peers' answers, for `redoubt region accept-state`. */
void doubt_dismiss(struct doubt *doubt);

/* A missing file means no doubt. A file that cannot be read counts as a loss of data. */
void doubt_load(const char *data, const char *region, struct doubt *ret);
/* Appends the text of the file. */
void doubt_write(const struct doubt *doubt, struct buf *out);
MUSTCHECK enum errc doubt_save(const char *data, const struct buf *text, struct err *err);
/* Records in the file of a stopped node that its store is about to go back in time. A site that
 * replaces a lost one names its inviter as the `claimant`, and so serves nothing before an answer.
 * Otherwise `claimant` is NULL. */
MUSTCHECK enum errc doubt_note_loss(const char *data, const char *region, const char *claimant,
                                    struct err *err);

#endif
