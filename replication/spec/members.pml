/* A SPIN model of the changes of members in a group with majority acknowledgements (../GROUPS.md, "Voters").
 *
 * It has four regions and one register, and is more abstract than groups.pml. A page carries the whole
 * state. A request or its response may be lost, but no message is delayed. Every restore marks the store.
 *
 * The model claims:
 *   NO_LOSS   The takeover with the highest epoch has every write that was acknowledged in a lower epoch.
 *             One exception applies. A voter was removed after it had confirmed a write, and the only
 *             remaining voter with that write was restored.
 *
 * Each inline has the name of the function that it models, unless its name begins with spec_.
 */

/* ---- Bounds. A set of regions has a bit for each region. Region 0 is the first primary. ---- */

#ifndef VOTERS
#define VOTERS 7 /* the first voters */
#endif
#ifndef JOINING
#define JOINING 0 /* members that have a copy at first, but are not yet voters */
#endif
#ifndef ADDITIONS
#define ADDITIONS 0
#endif
#ifndef REMOVALS
#define REMOVALS 0
#endif
#ifndef WRITES
#define WRITES 1
#endif
#ifndef FAILOVERS
#define FAILOVERS 1
#endif
#ifndef CANDIDATES
#define CANDIDATES 15 /* the regions that may get a failover command */
#endif
#ifndef LATER_CANDIDATES
#define LATER_CANDIDATES CANDIDATES /* this set replaces CANDIDATES after the first failover */
#endif
#ifndef WRITERS
#define WRITERS 15
#endif
#ifndef REMOVABLE
#define REMOVABLE 15
#endif
#ifndef RESTORABLE
#define RESTORABLE 0 /* one of these regions may be restored, once */
#endif
#ifndef EARLY_BACKUP
#define EARLY_BACKUP 0 /* with 1, the backup is from before the first change of any kind */
#endif

/* ---- State ---- */

/* An epoch is one number, so that `<` compares epochs. */
#define EPOCH(command, primary) ((command) << 3 | (primary) << 1)
#define PRIMARY(e) ((e) >> 1 & 3)
#define NEXT_ROUND(e) ((e) | 1)

typedef Region {
    byte promised;
    byte epoch;
    byte version;
    byte members; /* empty if the region does not know the group */
    byte joining;
    byte removing;
    byte value;
    byte has_copy;
    byte is_recovering;
    byte took_shortcut; /* the region has ended its recovery as a joining member, without all answers */
    byte unanswered;
    byte pulled;
    byte votes;      /* the pulled members that had a copy and were not recovering */
    byte confirming; /* the members that have confirmed the primary's present configuration */
    byte anchor;
    byte through[4] /* one more than the write that each voter's receipt covers, or 0 */
};

#define BACKUP 4
Region region[5];
byte backup_of = 4;
byte writes, failovers, additions, removals;
bool is_restored;
byte ever_added = VOTERS | JOINING;
byte written_in[WRITES + 1]; /* a state's ballot is this epoch, and then the number of the write */

/* These variables exist only for the claim. */
byte ancestors[WRITES + 1]; /* a bit for each write */
byte counted;
byte newest_epoch, newest_value; /* the takeover with the highest epoch, and the state that it began with */
byte before_removal;             /* the writes that were acknowledged before the latest removal */
byte remaining;                  /* the voters that this removal has left */
byte excused;

/* The next step. These variables are zero between steps. */
byte actor, peer, step;
bool has_page, has_response;

/* Temporary values are not part of the state. A breadth-first search cannot leave them out. */
#ifdef TELL
#define SCRATCH
#else
#define SCRATCH hidden
#endif
SCRATCH byte i, w, set;

#define R(r) region[r]
#define BIT(b) (1 << (b))
#define HAS(set, b) ((set) >> (b) & 1)
#define COUNT(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3))
#define EACH_REGION for (i : 0 .. 3)
#define IS_MEMBER(r) HAS(R(r).members, r)
#define IS_PRIMARY(r) (IS_MEMBER(r) && PRIMARY(R(r).promised) == r && R(r).promised == R(r).epoch)
#define IS_CANDIDATE(r) (IS_MEMBER(r) && PRIMARY(R(r).promised) == r && R(r).promised != R(r).epoch)
#define VOTERS_OF(r) (R(r).members & ~R(r).joining)
#ifdef PLANT_REMOVED_VOTER_NOT_ASKED
#define PEERS(r) (R(r).members & ~BIT(r))
#else
#define PEERS(r) ((R(r).members | R(r).removing) & ~BIT(r))
#endif
#define group_majority(r) (COUNT(VOTERS_OF(r)) / 2 + 1)
#define group_is_answered_by_all(r) (!(R(r).unanswered & PEERS(r)))
#define group_knows_promises(r) (!R(r).is_recovering || group_is_answered_by_all(r))
#define group_peer_agrees(r, other) (IS_MEMBER(other) && R(other).epoch == R(r).epoch && R(other).promised == R(r).promised)
#define group_is_older(r, other) (R(r).epoch < R(other).epoch || R(r).epoch == R(other).epoch && R(r).version < R(other).version)
#ifdef PLANT_JOINING_PRIMARY_COUNTS
#define count_own_vote(r) 1
#else
#define count_own_vote(r) HAS(VOTERS_OF(r), r)
#endif

/* ---- Transitions of one region ---- */

inline group_reset_cursors(r) {
    R(r).pulled = 0;
    R(r).votes = 0;
    R(r).confirming = 0;
    R(r).anchor = 0;
    EACH_REGION { R(r).through[i] = 0 }
}

/* A promise that names this region, and that it learns from another, is from an earlier life. */
inline group_promise(r, e) {
    if
    :: e > R(r).promised -> R(r).promised = (PRIMARY(e) == r -> NEXT_ROUND(e) : e); group_reset_cursors(r)
    :: else
    fi
}

inline group_restart(r) {
    R(r).is_recovering = 1;
    R(r).took_shortcut = 0;
    R(r).unanswered = 15 & ~BIT(r);
    R(r).promised = (IS_MEMBER(r) && PRIMARY(R(r).promised) == r -> NEXT_ROUND(R(r).promised) : R(r).promised);
    group_reset_cursors(r)
}

inline group_config_set(r, other) {
    R(r).version = R(other).version;
    R(r).members = R(other).members;
    R(r).joining = R(other).joining;
    R(r).removing = R(other).removing
}

inline resume_recovery(r) {
#ifndef PLANT_RECOVERY_NOT_RESUMED
    R(r).is_recovering = R(r).is_recovering || R(r).took_shortcut && R(r).unanswered & VOTERS_OF(r)
#else
    skip
#endif
}

inline group_end_recovery(r) {
    if
    :: R(r).is_recovering && (group_is_answered_by_all(r) || HAS(R(r).joining, r)) ->
        R(r).is_recovering = 0;
        R(r).took_shortcut = !group_is_answered_by_all(r);
        R(r).unanswered = (R(r).took_shortcut -> R(r).unanswered : 0)
    :: else
    fi
}

/* A new member joins from the report of a primary or a candidate, because a candidate may need its last page.
 * A voter that has lost the group joins from any member's report. */
inline group_join(r, other) {
    if
    :: !R(r).members && HAS(R(other).members, r) && (IS_PRIMARY(other) || IS_CANDIDATE(other) || HAS(VOTERS_OF(other), r)) ->
        group_config_set(r, other);
        R(r).epoch = R(other).epoch;
        R(r).promised = R(other).epoch;
        group_restart(r)
    :: else
    fi
}

/* A candidate pulls again after a change of the configuration. A joining member may have sent its last page,
 * and then have been restored and made a voter without learning of its promise. */
inline group_merge(r, other) {
    if
    :: IS_MEMBER(r) && R(other).members ->
        if
        :: group_is_older(r, other) ->
            group_config_set(r, other);
#ifndef PLANT_PAGE_SURVIVES_PROMOTION
            group_reset_cursors(r)
#endif
        :: else
        fi;
        if
        :: R(other).epoch > R(r).epoch -> R(r).epoch = R(other).epoch; resume_recovery(r); group_reset_cursors(r)
        :: else
        fi;
        group_promise(r, R(other).promised)
    :: else
    fi
}

inline group_apply_page(r, other) {
    if
    :: IS_PRIMARY(other) ->
        R(r).value = R(other).value;
        R(r).has_copy = 1;
        group_end_recovery(r)
    :: IS_CANDIDATE(r) && HAS(PEERS(r), other) ->
        w = R(other).value;
        R(r).value = (written_in[w] > written_in[R(r).value] || written_in[w] == written_in[R(r).value] && w > R(r).value -> w : R(r).value);
        R(r).pulled = R(r).pulled | BIT(other);
        R(r).votes = R(r).votes | (R(other).has_copy && !R(other).is_recovering -> BIT(other) : 0)
    :: else
    fi
}

/* A restored primary may have made a joining member a voter, and that member may not know it yet.
 * The last pages of the voters alone are therefore not enough without a majority that is not recovering. */
#ifdef PLANT_JOINING_MEMBER_NOT_PULLED
#define HAS_PULLED_ALL(r) (!(VOTERS_OF(r) & ~R(r).pulled & ~BIT(r)))
#else
#define HAS_PULLED_ALL(r) (!(R(r).members & ~R(r).pulled & ~BIT(r)))
#endif
#define has_pulled_quorum(r) \
    (R(r).is_recovering -> HAS_PULLED_ALL(r) && group_is_answered_by_all(r) \
                         : HAS_PULLED_ALL(r) || COUNT(R(r).votes & VOTERS_OF(r)) + count_own_vote(r) >= group_majority(r))

inline group_take_over(r) {
    if
    :: R(r).promised > newest_epoch ->
        assert(!(counted & ~excused & ~ancestors[R(r).value])); /* NO_LOSS */
        newest_epoch = R(r).promised;
        newest_value = R(r).value
    :: else
    fi;
    R(r).epoch = R(r).promised;
    R(r).is_recovering = 0;
    group_reset_cursors(r);
    R(r).anchor = R(r).value
}

/* ---- The primary ---- */

/* Sets `set` to the other voters whose receipts cover the write. */
inline spec_find_receipts(r, write) {
    set = 0;
    EACH_REGION { set = set | (R(r).through[i] > write -> BIT(i) : 0) }
}

inline group_ticket_check(r) {
    for (w : 1 .. writes) {
        spec_find_receipts(r, w);
        if
        :: written_in[w] == R(r).epoch && set && COUNT(set) + count_own_vote(r) >= group_majority(r) ->
            assert(R(r).epoch >= newest_epoch || HAS(ancestors[newest_value] | excused, w)); /* NO_LOSS */
            counted = counted | ancestors[w]
        :: else
        fi
    }
}

#ifdef PLANT_CHANGE_BEFORE_CATCH_UP
#define HAS_ANCHOR(r, other) BIT(other)
#else
#define HAS_ANCHOR(r, other) (R(r).through[other] > R(r).anchor -> BIT(other) : 0)
#endif
#define ANCHORED(r) (HAS_ANCHOR(r, 0) | HAS_ANCHOR(r, 1) | HAS_ANCHOR(r, 2) | HAS_ANCHOR(r, 3))
#ifdef PLANT_CHANGE_WITHOUT_MAJORITY
#define group_may_change_voters(r) (!R(r).removing)
#else
#define group_may_change_voters(r) \
    (!R(r).removing && COUNT(R(r).confirming & ANCHORED(r)) + count_own_vote(r) >= group_majority(r))
#endif

inline spec_raise_version(r) {
    R(r).version++;
    R(r).confirming = 0
}

/* The anchor moves only when the set of receipts changes, and the primary has no receipt of its own. */
inline make_voter(r, other) {
    if
    :: HAS(R(r).joining, other) && group_may_change_voters(r) ->
        R(r).joining = R(r).joining & ~BIT(other);
        R(r).anchor = (other != r -> R(r).value : R(r).anchor);
        spec_raise_version(r)
    :: else
    fi
}

inline group_confirm_removal(r) {
    if
#ifdef PLANT_REMOVAL_CONFIRMED_AT_ONCE
    :: R(r).removing ->
#else
    :: R(r).removing && COUNT(R(r).confirming) + count_own_vote(r) >= group_majority(r) ->
#endif
        R(r).removing = 0;
        spec_raise_version(r)
    :: else
    fi
}

#define GIVES_RECEIPTS(r, other) (HAS(VOTERS_OF(r), other) && R(other).has_copy && group_knows_promises(other))

inline hear_answer(r, other) {
    R(r).unanswered = R(r).unanswered & ~BIT(other);
    if
    :: IS_PRIMARY(r) && HAS(R(r).members, other) && group_peer_agrees(r, other) ->
        R(r).confirming = R(r).confirming & ~BIT(other) | (GIVES_RECEIPTS(r, other) -> BIT(other) : 0);
        group_confirm_removal(r);
        if
        :: R(other).has_copy && group_knows_promises(other) -> make_voter(r, other)
        :: else
        fi;
        if
        :: GIVES_RECEIPTS(r, other) && R(other).value == R(r).value -> R(r).through[other] = R(r).value + 1
        :: else
        fi;
        make_voter(r, r);
        group_ticket_check(r)
    :: else
    fi
}

/* ---- Steps ---- */

#define EXCHANGE 1
#define WRITE 2
#define FAILOVER 3
#define TAKE_OVER 4
#define ADD 5
#define REMOVE 6
#define BACK_UP 7
#define RESTORE 8
#define IDLE 9

inline spec_copy_region(target, source) {
    R(target).promised = R(source).promised; R(target).epoch = R(source).epoch;
    R(target).value = R(source).value; R(target).has_copy = R(source).has_copy;
    group_config_set(target, source)
}

inline spec_exchange() {
    group_join(peer, actor);
    group_merge(peer, actor);
    if
    :: has_page && group_peer_agrees(actor, peer) -> group_apply_page(peer, actor)
    :: else
    fi;
    if
    :: has_response -> group_merge(actor, peer); hear_answer(actor, peer)
    :: else
    fi
}

/* PLANT_NO_EXCEPTION shows that the claim is false without its exception. */
inline spec_restore(r) {
#ifndef PLANT_NO_EXCEPTION
    set = (HAS(remaining, r) -> before_removal : 0);
    EACH_REGION { set = set & ~(i != r && HAS(remaining, i) -> ancestors[R(i).value] : 0) }
    excused = set;
#endif
    is_restored = 1;
    spec_copy_region(r, BACKUP);
    group_restart(r);

    /* Forgetting the backup saves states. */
    R(BACKUP).promised = 0; R(BACKUP).epoch = 0; R(BACKUP).value = 0; R(BACKUP).has_copy = 0;
    R(BACKUP).version = 0; R(BACKUP).members = 0; R(BACKUP).joining = 0; R(BACKUP).removing = 0
}

inline spec_take_step() {
    if
    :: step == EXCHANGE -> spec_exchange()
    :: step == WRITE ->
        writes++;
        written_in[writes] = R(actor).epoch;
        ancestors[writes] = ancestors[R(actor).value] | BIT(writes);
        R(actor).value = writes
    :: step == FAILOVER -> failovers++; R(actor).promised = EPOCH(failovers, actor); group_reset_cursors(actor)
    :: step == TAKE_OVER -> group_take_over(actor)
    :: step == ADD ->
        additions++;
        ever_added = ever_added | BIT(peer);
        R(actor).members = R(actor).members | BIT(peer);
        R(actor).joining = R(actor).joining | BIT(peer);
        spec_raise_version(actor)
    :: step == REMOVE ->
        removals++;
        R(actor).members = R(actor).members & ~BIT(peer);
        R(actor).removing = BIT(peer);
        R(actor).through[peer] = 0;
        R(actor).anchor = R(actor).value;
        spec_raise_version(actor);
        before_removal = (RESTORABLE -> counted : 0);
        remaining = (RESTORABLE -> VOTERS_OF(actor) : 0);
        group_ticket_check(actor)
    :: step == BACK_UP -> backup_of = actor; spec_copy_region(BACKUP, actor)
    :: step == RESTORE -> spec_restore(actor)
    :: else
    fi
}

/* Clears the variables that no later step can read, which saves states. */
inline spec_forget_unused() {
    EACH_REGION {
        if
        :: R(i).members && !IS_MEMBER(i) -> R(i).value = 0; R(i).has_copy = 0; R(i).is_recovering = 0; R(i).took_shortcut = 0; R(i).unanswered = 0
        :: else
        fi;
        if
        :: additions == ADDITIONS && removals == REMOVALS && !R(i).joining && !R(i).removing -> R(i).confirming = 0; R(i).anchor = 0
        :: else
        fi
    }
}

#ifdef TELL
inline spec_tell() {
    printf("step %d of region %d with region %d, page %d, response %d: counted %d\n", step, actor, peer, has_page, has_response, counted);
    EACH_REGION {
        printf("    %d: epoch %d promised %d version %d members %d joining %d removing %d value %d recovering %d unanswered %d pulled %d\n",
               i, R(i).epoch, R(i).promised, R(i).version, R(i).members, R(i).joining, R(i).removing, R(i).value, R(i).is_recovering,
               R(i).unanswered, R(i).pulled)
    }
    i = 0; w = 0; set = 0
}
#else
#define spec_tell() skip
#endif

#define HAS_CHANGED (writes || failovers || R(0).version)

inline spec_choose_step() {
    if
    :: actor = 0
    :: actor = 1
    :: actor = 2
    :: actor = 3
    fi;
    if
    :: IS_MEMBER(actor) ->
        if
        :: peer = (actor + 1) % 4
        :: peer = (actor + 2) % 4
        :: peer = (actor + 3) % 4
        fi;
        if
        :: HAS(PEERS(actor), peer) ->
            step = EXCHANGE;
            if
            :: IS_PRIMARY(actor) || PRIMARY(R(actor).promised) == peer && IS_CANDIDATE(peer) -> has_page = 1
            :: skip
            fi;
            if
            :: IS_PRIMARY(actor) || HAS(R(actor).unanswered, peer) || !IS_MEMBER(peer) || !HAS(PEERS(peer), actor) -> has_response = 1
            :: skip
            fi
        :: IS_PRIMARY(actor) && additions < ADDITIONS && !HAS(ever_added, peer) -> step = ADD
        :: IS_PRIMARY(actor) && removals < REMOVALS && HAS(VOTERS_OF(actor) & REMOVABLE, peer) && COUNT(R(actor).members) > 2 &&
           group_may_change_voters(actor) -> step = REMOVE
        :: else -> step = IDLE
        fi
    :: IS_PRIMARY(actor) && HAS(WRITERS, actor) && writes < WRITES -> step = WRITE
    :: IS_MEMBER(actor) && !IS_PRIMARY(actor) && R(actor).has_copy && failovers < FAILOVERS &&
       HAS((failovers -> LATER_CANDIDATES : CANDIDATES), actor) -> step = FAILOVER
    :: IS_CANDIDATE(actor) && R(actor).has_copy && has_pulled_quorum(actor) -> step = TAKE_OVER
    :: HAS(RESTORABLE, actor) && backup_of == 4 && !(EARLY_BACKUP && HAS_CHANGED) -> step = BACK_UP
    :: backup_of == actor && !is_restored -> step = RESTORE
    :: else -> step = IDLE
    fi
}

active proctype Members() {
    d_step {
        EACH_REGION {
            if
            :: HAS(ever_added, i) -> R(i).members = ever_added; R(i).joining = JOINING; R(i).has_copy = 1
            :: else
            fi
        }
        i = 0
    }
    do
    :: atomic {
        spec_choose_step();
        d_step {
            spec_take_step();
            spec_forget_unused();
            spec_tell();
            actor = 0; peer = 0; step = 0; has_page = 0; has_response = 0
        }
    }
    od
}
