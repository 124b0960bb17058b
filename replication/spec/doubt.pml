/* A SPIN model of a region's doubt about its own state (../GROUPS.md, "The doubt of a region").
 *
 * The region has three peers. The first two are the other members of its two groups, which are those of
 * the secrets and of the identities. The third peer is in no group. A set of groups or peers has a bit
 * for each. Any peer may stay silent for ever. groups.pml covers what happens after a group has returned.
 *
 * The model claims:
 *   REFUSES  A region that lacks a group which its file lists serves nothing.
 *   CURRENT  A region that lacks a group is current only if nothing has shown it a loss, and it has either
 *            started in a group or heard a peer.
 *   ENDS     No doubt outlasts the answers of all peers.
 *   QUICK    A member that has lost nothing needs no answer.
 *
 * Each inline has the name of the function that it models, unless its name begins with spec_.
 */

#ifndef LOSSES
#define LOSSES 1
#endif
#ifndef RESTARTS
#define RESTARTS 2
#endif

#define MEMBERS 3
#define PEERS 7

byte existing, deleted; /* the groups that count on the region, and those that did */
byte stored, left;      /* the groups that the store has, and those that it knows to have left */
byte aware;             /* the peers that have seen a state which the region has lost */
bool is_marked;         /* Contact.went_back names the present life */

/* The file beside the store. */
byte remembered;
bool went_back;

/* The memory of the process. */
byte answered;
bool is_examined, is_settled;

/* Only the claims read these variables. */
byte listed;
bool was_shown, began_in_group;
byte losses, restarts;

#define spec_lacking (existing & ~stored)
#define spec_refuses ((remembered & ~stored) != 0)
#define spec_is_current (is_settled && !spec_refuses)

inline remember_groups() {
#ifdef PLANT_ANY_PEER_RELEASES
    remembered = (answered != 0 -> 0 : remembered);
#elif !defined(PLANT_NEVER_RELEASED)
    remembered = ((answered & MEMBERS) == MEMBERS -> 0 : remembered);
#endif
    remembered = (remembered & ~left) | stored;
    listed = listed | stored
}

#ifdef PLANT_ANY_PEER_SETTLES
#define spec_is_trusting true
#else
#define spec_is_trusting (!went_back)
#endif
#ifdef PLANT_RETURNED_GROUP_SETTLES
#define spec_is_member (stored != 0)
#else
#define spec_is_member (stored != 0 && !is_examined)
#endif
#define has_heard_enough() (answered == PEERS || (stored != 0 && (answered & MEMBERS) != 0) || (spec_is_trusting && (answered != 0 || spec_is_member)))

inline doubt_advance() {
    remember_groups();
    went_back = went_back || is_marked || spec_refuses;
    is_settled = (is_settled && !went_back) || has_heard_enough();
    went_back = went_back && !is_settled;
    is_examined = true;

    was_shown = was_shown && spec_lacking != 0;
    assert((spec_lacking & listed) == 0 || spec_refuses);                                              /* REFUSES */
    assert(spec_lacking == 0 || !spec_is_current || (!was_shown && (began_in_group || answered != 0))); /* CURRENT */
    assert(answered != PEERS || spec_is_current);                                                      /* ENDS */
    assert(losses > 0 || !began_in_group || spec_is_current)                                           /* QUICK */
}

/* The region joins the peer's groups and records its standing before the answer counts. */
inline doubt_note_answer(peer) {
#ifndef PLANT_ANSWER_BEFORE_JOIN
    stored = stored | ((peer & MEMBERS) != 0 -> existing : 0);
#endif
    is_marked = is_marked || (aware & peer) != 0;
    was_shown = was_shown || is_marked;
    aware = aware & ~peer;
    answered = answered | peer
}

inline spec_start() {
    answered = 0;
    is_marked = false;
    is_examined = false;
    is_settled = false;
    began_in_group = stored != 0
}

inline spec_lose_store() {
    losses++;
    left = 0;
    if
    :: stored = 0
    :: stored = stored & 1
    :: stored = deleted
    fi;
    if
    :: aware = PEERS
    :: aware = MEMBERS
    fi;
    if
    :: skip /* the file survives */
    :: remembered = 0; listed = 0; went_back = true; was_shown = true /* `backup restore` on a new machine */
    :: remembered = stored; listed = stored; went_back = false; was_shown = false /* a snapshot of the whole disk */
    fi
}

active proctype region() {
end:
    do
    :: atomic {
        if
        :: existing != 3 && deleted == 0 && spec_lacking == 0 -> existing = 2 * existing + 1; stored = existing
        :: existing != 0 -> deleted = existing; existing = 0; left = stored; stored = 0
        :: stored = stored | (existing & 1) /* a member returns one group unasked */
        :: stored = stored | (existing & 2)
        :: doubt_note_answer(1)
        :: doubt_note_answer(2)
        :: doubt_note_answer(4)
        :: losses < LOSSES -> spec_lose_store(); spec_start()
        :: restarts < RESTARTS ->
            restarts++;
#ifdef PLANT_RESTART_FORGETS
            went_back = false;
#endif
            spec_start()
        fi;
        doubt_advance()
    }
    od
}
