/* A SPIN model of failover groups (../GROUPS.md): three members, one or two names, and a network
 * that loses, repeats and reorders messages. tests/spec/check.py searches every state of each
 * configuration, and requires that each planted bug (PLANT_*) is found.
 *
 * A deletion is a write like any other, because a deleted secret keeps its row in the log. The model
 * records the ancestors of each write. A state "covers" a write if it is that write or descends from
 * it. A deleted secret has returned if a state does not cover the deletion.
 *
 * The model claims:
 *   ONE_WRITER   An epoch is taken once, and only the incarnation that took it writes in it. A region
 *                writes in a superseded epoch only if a takeover did not reach every member.
 *   NO_LOSS      A takeover keeps every acknowledged write that an answering member serves. It loses
 *                nothing at all unless a member was given up, an item failed or a region was restored.
 *                A member that was restored after it answered is exempt.
 *                With MAJORITY, a takeover never loses an acknowledged write, or one that a linearizable
 *                read has shown. Any member may become a candidate at any time, so this claim holds for
 *                every failure detector. With TRUSTS_RESTARTS it has one exception, IS_ROLLBACK_MISSED.
 *                With IDENTITIES, a failed item does not excuse the loss of an answering member's write.
 *   NO_REGRESS   Without a failover command, no member's state goes back to an ancestor. A member that a
 *                candidate with a majority has given up is exempt, unless it was that candidate's heir.
 *                The claim does not cover a switchover together with a restore, because the restored
 *                region may have forgotten the switchover, and then take over without the third member.
 *   NOTICED      A region that was rolled back is recovering if an observer answers before it is confirmed.
 *   AVAILABLE    With TRUSTS_RESTARTS and after plain restarts, any two members that reach each other get
 *                a primary, and the other member gives receipts.
 *   CURRENT      A linearizable read shows every write that was acknowledged or read before it began.
 *                With VOUCHES, the read may begin in another member, and reach a primary at any later time.
 *   CONFLICT     A state is replaced only by a descendant, or else it is kept as a conflict.
 *   IN_SYNC      A member whose cursor has passed a row, and that does not have the name pending,
 *                has the primary's state.
 *   CONVERGENCE  After the network heals, one member writes and all have its states. These states cover
 *                every write that counts, so no deleted secret returns with an older primary.
 *
 * With WITNESS, the third member stores states that it cannot read, and all claims hold as they are. With LIES, it also
 * sends a candidate false pages. NO_LOSS then exempts the writes that the witness has left out and the candidate lacks.
 *
 * members.pml covers changes of members, and identities.pml covers how the directory travels.
 * Each inline has the name of the function that it models, unless its name begins with spec_.
 * The section "The model" of GROUPS.md lists what the model simplifies and leaves out.
 */

/* ---- Bounds. Each one counts events in all regions together. ---- */

#ifndef NAMES
#define NAMES 1
#endif
#ifndef WRITES
#define WRITES 2 /* at most 7 */
#endif
#ifndef SWITCHOVERS
#define SWITCHOVERS 0
#endif
#ifndef FAILOVERS
#define FAILOVERS 0
#endif
#ifndef RESTARTS
#define RESTARTS 0
#endif
#ifndef ELECTIONS
#define ELECTIONS 0 /* changes of the Raft leader; at most 3 */
#endif
#ifndef RESTORES
#define RESTORES 0 /* at most 1 */
#endif
#ifndef DELAYS
#define DELAYS 0 /* at most 1: a message that may arrive at any later time, and repeatedly */
#endif
#ifndef EARLY_PAGE
#define EARLY_PAGE 0 /* with 1, the delayed message is a page from before the first command or restore */
#endif
#ifndef PIPELINES
#define PIPELINES 0 /* with 1, the delayed page has only the last stamp, as if the page before it were still in flight */
#endif
#ifndef OLD_RESPONSE
#define OLD_RESPONSE 0 /* with 1, the delayed message is a response from the lost era, before the first command */
#endif
#ifndef FAILURES
#define FAILURES 0 /* items that cannot be applied */
#endif
#ifndef REACHABLE
#define REACHABLE 3 /* with 2, the third member is cut off until the network heals */
#endif
#ifndef MAJORITY
#define MAJORITY 0
#endif
#ifndef READS
#define READS 0 /* at most 1; with MAJORITY: a linearizable read, or a write that changes nothing */
#endif
#ifndef VOUCHES
#define VOUCHES 0 /* with READS: the member that forwards the read vouches for its primary */
#endif
#ifndef PULLS_AHEAD
#define PULLS_AHEAD 0 /* with 1, a member's delayed page for a candidate has only the last stamp */
#endif
#ifndef REBUILDS
#define REBUILDS 0 /* at most 1, and only without RESTORES: a voter loses the group altogether */
#endif
#ifndef TRUSTS_RESTARTS
#define TRUSTS_RESTARTS 0 /* with MAJORITY: a restore either marks the store or is a silent rollback */
#endif
#ifndef IDENTITIES
#define IDENTITIES 0 /* with 1, the only name is the directory, and a failed item is an unfinished transfer */
#endif
#ifndef WITNESS
#define WITNESS 0 /* with MAJORITY: the third member is a witness */
#endif
#ifndef LIES
#define LIES 0 /* false pages of the witness */
#endif
#define HAS_ROLLBACKS (TRUSTS_RESTARTS && RESTORES)
#define HAS_HEIRS (REBUILDS || FAILURES && (RESTARTS || RESTORES) && !IDENTITIES)
#define EPOCHS 8
#define HEALING_ROUNDS 8

/* ---- State ---- */

/* An epoch is one number, so that `<` compares epochs. `began` counts the commands. */
#define EPOCH(began, primary) ((began) << 9 | (primary) << 7)
#define PRIMARY(e) ((e) >> 7 & 3)
#define COMMAND(e) ((e) >> 9 & 7)
#define LIFE(e) ((e) >> 2 & 3)
#define WITHOUT_TERM(e) ((e) & ~3)
#define LIFE_AND_TERM(r) (life[r] << 2 | R(r).term)
#define NEXT_ROUND(e) (((e) & ~15) + 16)
#define AGE(e) ((e) & 4095)
#ifdef PLANT_NUMBER_FIRST
#define NEW_EPOCH(r, primary) (((R(r).promised >> 12) + 1) << 12 | EPOCH(commands, primary))
#else
#define NEW_EPOCH(r, primary) EPOCH(commands, primary)
#endif

/* The epochs that were taken form a tree. A history is the path from the root to one of them. */
short taken[EPOCHS];
byte parent[EPOCHS];
byte fork[EPOCHS];
byte branches = 1;
byte newest; /* the branch of the latest command */

typedef Member {
    short promised;
    short offer; /* nonzero while the group is fenced */
    short declined;
    byte term;
    byte branch;
    byte cursor;
    byte complete;
    byte floor;
#if PIPELINES
    byte horizon;
#endif
    byte pending; /* a bit for each name */
    byte suspect;
    byte pulled; /* a bit for each member */
    byte voters; /* MAJORITY: the pulled members that were not recovering */
    byte is_recovering; /* MAJORITY: this region may have forgotten promises and acknowledged writes */
    byte doubted;
    byte unanswered;
    byte needs_majority; /* AFTER_RESTART or AS_HEIR */
#if TRUSTS_RESTARTS
    byte is_unconfirmed;
#endif
#if HAS_ROLLBACKS
    byte seen;           /* the highest era that this member has heard from the region with the backup */
    byte knows_new_life; /* this member has had a message from that region after the restore */
#endif
#if HAS_HEIRS
    byte heir; /* the heir's bit, or 0 */
    byte lacks_copy;
#endif
    byte received[3];  /* a candidate's cursor in each member's log */
    byte received_in[3]; /* between two pages: one more than the life in which the member sent the first */
    byte value[NAMES];
    byte stamp[NAMES];
    byte ballot_in[NAMES]; /* MAJORITY: the branch and the stamp of a suspect state's ballot */
    byte ballot_at[NAMES];
    byte wanted[NAMES] /* GroupPending.stamp */
};

typedef Message {
    short promised;
    short offer;
    short declined;
    byte from;
    byte to;
    byte branch;
    byte life;
    byte to_life;
    byte is_response;
    byte is_recovering;
#if HAS_ROLLBACKS
    byte era;    /* the sender's era, which stands for its life */
    byte moment; /* the sender's era if it is confirmed, or the era that a primary relays */
    byte seen;
    byte receipts; /* a bit for each ticket */
    byte shows_loss; /* only for the claims: the message makes its receiver an observer */
    byte is_observer; /* only for the claims */
#endif
#if HAS_HEIRS
    byte heir;
    byte lacks_copy;
#endif
    byte has_page;
    byte is_last;
    byte after;
    byte through;
    byte whole;
    byte pending;
    byte suspect;
    byte items; /* a bit for each name */
#if LIES
    byte unproven; /* these items claim to be rows, and `ballot_in` is the epoch in their seal */
#endif
    byte value[NAMES];
    byte ballot_in[NAMES];
    byte stamp[NAMES] /* for a suspect state, the stamp of its ballot */
};

#define BACKUP 3
Member member[4];
Message delayed;
byte life[3];
byte backup_of = 3;
byte writes, commands, switchovers, restarts, elections, restores, delays, failures;
#if LIES
byte lies;
#endif
bool has_tail;     /* the backup is of a leader's disk, and may hold entries that were never committed */
bool is_replaying; /* the restored region is applying these entries */
#if HAS_HEIRS
byte inherits;
#else
#define inherits 0
#endif

#define AFTER_RESTART 1
#define AS_HEIR 2

/* Only the region with the backup can lose a moment, and it only matters whether the restore undoes that
 * moment. The model therefore reduces each moment of that region to one of three eras. */
#define BEFORE_BACKUP 0
#define LOST_ERA 1
#define AFTER_RESTORE 2
#define ERA(r) (r == backup_of -> LOST_ERA + restores : BEFORE_BACKUP)

/* These variables exist only for the claims. */
byte ancestors[WRITES + 1]; /* a bit for each write */
byte writes_of[NAMES];
byte counted; /* the writes that must survive */
byte kept;    /* MAJORITY: the writes that a candidate has kept as conflicts */
byte apart;   /* the members on either side of a takeover that did not reach everybody */
#if HAS_HEIRS
byte given_up;
#endif
#if HAS_ROLLBACKS
/* An observer has had a report that the region sent in the lost era while it was confirmed, either directly
 * or through a primary. A rollback is missed if a majority without an observer has confirmed the region,
 * and the remaining member is an observer. */
byte observers;
byte unasked;    /* that remaining member */
bool is_in_doubt; /* the region was rolled back, is not yet confirmed, and has had no answer from an observer */
#define IS_ROLLBACK_MISSED (observers & unasked)
#else
#define IS_ROLLBACK_MISSED 0
#endif
#if MAJORITY
/* Each write has a ticket until it is acknowledged. Ticket 0 is the read's. */
typedef Ticket {
    byte branch;
    byte stamp; /* 0 if the ticket is not open */
    byte lowest;
    byte name;
    byte shows
};
Ticket ticket[WRITES + 1];
byte reads;
bool is_read_stale;
#endif
#if VOUCHES
short vouched;          /* one more than the reign for which a member has vouched, or 0 */
byte counted_at_vouch;  /* the read must show these writes */
byte receipted[EPOCHS]; /* a member could have given a receipt for this stamp of the branch */
#endif

/* The next step. These variables are zero between steps. */
byte actor, peer, step;
bool is_over;

/* Temporary values are not part of the state. A breadth-first search cannot leave them out. */
#ifdef TELL
#define SCRATCH
#else
#define SCRATCH hidden
#endif
SCRATCH Message m;
SCRATCH byte owner, mine_in, mine_at, wins, has_failed;
SCRATCH byte n, i, j, x, me, point, lost, turn, is_healing, third;
SCRATCH short before;

#define R(r) member[r]
#define BIT(b) (1 << (b))
#define HAS(set, b) ((set) >> (b) & 1)
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define EACH_NAME for (n : 0 .. NAMES - 1)
#define FOLLOWS(r) taken[R(r).branch]
#define WHOLE(r) (R(r).pending && R(r).floor < R(r).complete -> R(r).floor : R(r).complete)
#define IS_PRIMARY(r) (PRIMARY(R(r).promised) == r && R(r).promised == FOLLOWS(r))
#define IS_CANDIDATE(r) (PRIMARY(R(r).promised) == r && R(r).promised != FOLLOWS(r))
#define IS_WITNESS(r) (WITNESS && (r) == 2)
#ifdef PLANT_WITNESS_LEADS
#define MAY_LEAD(r) 1
#else
#define MAY_LEAD(r) (!IS_WITNESS(r))
#endif
#define OTHERS(r) (7 & ~BIT(r))
#define IS_UNDISTURBED (!apart && !failures && !restores)
#define FAILOVER_COMMANDS (commands - switchovers - inherits)
#if TRUSTS_RESTARTS
#define IS_UNCONFIRMED(r) R(r).is_unconfirmed
#else
#define IS_UNCONFIRMED(r) 0
#endif
#if HAS_HEIRS
#define HEIR(r) R(r).heir
#define LACKS_COPY(r) R(r).lacks_copy
#else
#define HEIR(r) 0
#define LACKS_COPY(r) 0
#endif
/* A region that has lost the group has a promise that names no member. */
#define NO_GROUP EPOCH(0, 3)
#define IS_ABSENT(r) (REBUILDS && R(r).promised == NO_GROUP)

/* ---- Transitions of one member ---- */

/* Sets `owner` to the branch to which a stamp belongs in the history that ends with `last`. */
inline epoch_of_stamp(last, at) {
    owner = last;
    do
    :: owner && fork[owner] >= at -> owner = parent[owner]
    :: else -> break
    od
}

/* Positions above `complete` have a meaning only while the same sender fills the gaps below them. */
inline group_reset_cursors(r) {
#ifndef PLANT_CURSOR_KEPT
    R(r).cursor = R(r).complete;
#endif
    R(r).pulled = 0;
    R(r).voters = 0;
#if PIPELINES
    R(r).horizon = 0;
#endif
#if HAS_HEIRS
    R(r).heir = 0;
#endif
    for (i : 0 .. 2) {
        R(r).received[i] = (IS_CANDIDATE(r) && i != r -> WHOLE(r) : 0);
        R(r).received_in[i] = 0
    }
}

inline group_promise(r, epoch) {
    if
    :: COMMAND(epoch) != COMMAND(R(r).promised) -> R(r).offer = 0
    :: else
    fi;
    R(r).promised = epoch;
    R(r).needs_majority = 0;
    group_reset_cursors(r)
}

inline seek_next_round(r) {
    R(r).promised = NEXT_ROUND(R(r).promised) | LIFE_AND_TERM(r);
    R(r).needs_majority = AFTER_RESTART;
    group_reset_cursors(r)
}

inline branch_off(r, at) {
    for (i : 0 .. branches - 1) { assert(taken[i] != R(r).promised) } /* ONE_WRITER */
    taken[branches] = R(r).promised;
    parent[branches] = R(r).branch;
    fork[branches] = at
}

inline change_leader(r) {
    elections++;
    R(r).term++;
    if
#ifndef PLANT_PRIMARY_KEEPS_TERM
    :: IS_PRIMARY(r) ->
        R(r).promised = WITHOUT_TERM(R(r).promised) | R(r).term;
        branch_off(r, R(r).complete);
        newest = (newest == R(r).branch -> branches : newest);
        R(r).branch = branches;
        branches++
#endif
#ifndef PLANT_CANDIDATE_KEEPS_TERM
    :: IS_CANDIDATE(r) ->
        R(r).promised = WITHOUT_TERM(R(r).promised) | R(r).term;
        group_reset_cursors(r)
#endif
    :: else
    fi
}

inline group_restart(r, is_marked) {
    life[r]++;
#if TRUSTS_RESTARTS
    R(r).is_unconfirmed = 1;
#endif
#if defined(PLANT_RESTART_ENDS_RECOVERY)
    R(r).is_recovering = is_marked;
#elif TRUSTS_RESTARTS && !defined(PLANT_RESTART_RECOVERS) && !defined(PLANT_MARK_IGNORED)
    R(r).is_recovering = R(r).is_recovering || is_marked;
#elif !defined(PLANT_RESTORED_MEMBER_VOTES) && !defined(PLANT_RETURNING_MEMBER_VOTES) && !defined(PLANT_MARK_IGNORED)
    R(r).is_recovering = MAJORITY;
#endif
    R(r).unanswered = OTHERS(r);
#ifdef PLANT_RESTART_LIFTS_FENCE
    R(r).offer = 0;
#endif
#ifndef PLANT_RESTORED_PRIMARY_WRITES
    if
    :: PRIMARY(R(r).promised) == r -> seek_next_round(r)
    :: else
    fi;
#endif
    /* A response cannot outlive the connection of its request. */
    if
    :: delayed.is_response && delayed.to == r -> delayed.to = 3
    :: else
    fi
}

#if TRUSTS_RESTARTS
#ifdef PLANT_CONFIRMED_ALONE
#define group_may_confirm(r) R(r).is_unconfirmed
#else
#define group_may_confirm(r) (R(r).is_unconfirmed && R(r).unanswered != OTHERS(r))
#endif

inline spec_confirm(r) {
    R(r).is_unconfirmed = 0;
#if HAS_ROLLBACKS
    unasked = (r == backup_of && is_in_doubt && R(r).unanswered != OTHERS(r) -> R(r).unanswered : unasked);
    is_in_doubt = is_in_doubt && r != backup_of
#endif
}
#endif

inline group_adopt_history(r, other) {
#ifdef PLANT_RECOVERY_ALWAYS_RESUMED
    R(r).is_recovering = R(r).is_recovering || R(r).unanswered;
#endif
    point = 255;
    i = R(r).branch;
    j = other;
    do
    :: i > j -> point = MIN(point, fork[i]); i = parent[i]
    :: j > i -> point = MIN(point, fork[j]); j = parent[j]
    :: else -> break
    od;
    x = (WITHOUT_TERM(taken[other]) == WITHOUT_TERM(FOLLOWS(r)) && R(r).promised == FOLLOWS(r) && R(r).cursor <= point -> R(r).cursor : 0);
    if
    :: taken[other] > R(r).promised -> group_promise(r, taken[other])
    :: else
    fi;
#if MAJORITY
    EACH_NAME {
        if
        :: R(r).stamp[n] > point ->
            epoch_of_stamp(R(r).branch, R(r).stamp[n]);
            R(r).ballot_in[n] = owner;
            R(r).ballot_at[n] = R(r).stamp[n]
        :: else
        fi
    }
#endif
    R(r).branch = other;
    R(r).doubted = MIN(R(r).doubted, point);
    R(r).complete = MIN(R(r).complete, point);
    R(r).floor = MIN(R(r).floor, point);
    EACH_NAME { R(r).wanted[n] = 0 }
#ifndef PLANT_NO_REWIND
    EACH_NAME {
        if
        :: R(r).stamp[n] > point ->
            R(r).floor = WHOLE(r);
            R(r).stamp[n] = 0;
            R(r).pending = R(r).pending | BIT(n);
            R(r).suspect = R(r).suspect | BIT(n)
        :: else
        fi
    }
#endif
    R(r).cursor = MIN(R(r).cursor, point);
    group_reset_cursors(r);
    R(r).cursor = (x -> x : R(r).cursor)
}

inline group_take_over(r) {
#ifdef PLANT_FORK_FROM_LAST_ROW
    x = R(r).complete;
    EACH_NAME { x = (R(r).stamp[n] > x -> R(r).stamp[n] : x) }
#else
    x = WHOLE(r);
#endif
    assert(!IS_WITNESS(r)); /* it could not read its states */
    branch_off(r, x);

    /* NO_LOSS */
    if
    :: AGE(R(r).promised) > AGE(taken[newest]) ->
        newest = branches;
        EACH_NAME {
            lost = counted & writes_of[n] & ~ancestors[R(r).value[n]];
            assert(!lost || !MAJORITY && !IS_UNDISTURBED || IS_ROLLBACK_MISSED);
            for (i : 0 .. 2) {
                assert(!(lost & ancestors[R(i).value[n]]) || !HAS(R(r).pulled, i) || failures && !IDENTITIES ||
                       restores && i == backup_of || HAS(R(i).suspect, n) || R(i).promised != R(r).promised || R(i).branch != R(r).branch)
            }
            counted = counted & ~lost
        }
    :: else
    fi;

    /* The new primary settles: each remaining suspect state gets a new stamp. */
    EACH_NAME { R(r).complete = (R(r).stamp[n] > R(r).complete -> R(r).stamp[n] : R(r).complete) }
    EACH_NAME {
        R(r).wanted[n] = 0;
        R(r).ballot_in[n] = 0;
        R(r).ballot_at[n] = 0;
        if
        :: HAS(R(r).suspect, n) -> R(r).complete++; R(r).stamp[n] = R(r).complete
        :: else
        fi
    }
    R(r).cursor = R(r).complete;
    R(r).pending = 0;
    R(r).suspect = 0;
    R(r).floor = 0;
    R(r).needs_majority = 0;
    R(r).is_recovering = 0;
    R(r).doubted = 0;
#if MAJORITY
    R(r).unanswered = 0;
#endif
#if TRUSTS_RESTARTS
    spec_confirm(r);
#endif
    R(r).branch = branches;
    branches++;
    group_reset_cursors(r)
}

#if MAJORITY
inline ticket_new(t, r, about) {
    ticket[t].branch = R(r).branch;
    ticket[t].stamp = R(r).complete;
    ticket[t].lowest = R(r).stamp[about];
    ticket[t].name = about;
    ticket[t].shows = ancestors[R(r).value[about]]
}

/* An inherited state may never have been acknowledged, and then loses against a suspect state with a higher ballot. */
inline group_barrier(r) {
    epoch_of_stamp(R(r).branch, R(r).stamp[0]);
#ifndef PLANT_READ_WITHOUT_STAMP
    R(r).complete++;
    R(r).cursor = R(r).complete;
#endif
#if !defined(PLANT_INHERITED_STATE_CONFIRMED) && !defined(PLANT_READ_WITHOUT_STAMP)
    R(r).stamp[0] = (WITHOUT_TERM(taken[owner]) != WITHOUT_TERM(FOLLOWS(r)) -> R(r).complete : R(r).stamp[0]);
#endif
    ticket_new(0, r, 0)
}

inline spec_acknowledge(t) {
    assert(t || !is_read_stale || IS_ROLLBACK_MISSED); /* CURRENT */
    counted = counted | ticket[t].shows;
    ticket[t].branch = 0; ticket[t].stamp = 0; ticket[t].lowest = 0; ticket[t].name = 0; ticket[t].shows = 0
}

#ifdef PLANT_VOUCH_FOR_ANY_REIGN
#define IS_VOUCHED_FOR(r) vouched
#else
#define IS_VOUCHED_FOR(r) (vouched == WITHOUT_TERM(FOLLOWS(r)) + 1)
#endif
#ifdef PLANT_VOUCH_CONFIRMS_INHERITED_STATE
#define IS_INHERITED(r) 0
#else
#define IS_INHERITED(r) (WITHOUT_TERM(taken[owner]) != WITHOUT_TERM(FOLLOWS(r)))
#endif
#ifdef PLANT_VOUCH_CONFIRMS_UNSTORED_STATE
#define HAS_RECEIPT(r) 1
#else
#define HAS_RECEIPT(r) (HAS(counted, R(r).value[0]) || receipted[R(r).branch] >= R(r).stamp[0])
#endif

/* The vouch takes the place of the barrier's stamp. A majority must still have the state, but may have reported it before the read. */
inline spec_read(r) {
    reads++;
    is_read_stale = (counted & writes_of[0] & ~ancestors[R(r).value[0]]) != 0;
#if VOUCHES
    is_read_stale = (vouched -> (counted_at_vouch & writes_of[0] & ~ancestors[R(r).value[0]]) != 0 : is_read_stale);
    epoch_of_stamp(R(r).branch, R(r).stamp[0]);
    if
    :: IS_VOUCHED_FOR(r) && !IS_INHERITED(r) ->
        ticket_new(0, r, 0);
        ticket[0].stamp = R(r).stamp[0];
        if
        :: HAS_RECEIPT(r) -> spec_acknowledge(0)
        :: else
        fi
    :: else -> group_barrier(r)
    fi;
    vouched = 0;
    counted_at_vouch = 0
#else
    group_barrier(r)
#endif
}

#ifdef PLANT_RESTORED_MEMBER_ACKNOWLEDGES
#define KNOWS_PROMISES(r) 1
#elif defined(PLANT_UNCONFIRMED_MEMBER_ACKNOWLEDGES)
#define KNOWS_PROMISES(r) (!R(r).unanswered || !R(r).is_recovering)
#elif TRUSTS_RESTARTS
#define KNOWS_PROMISES(r) (!R(r).unanswered || !R(r).is_recovering && !R(r).is_unconfirmed)
#else
#define KNOWS_PROMISES(r) (!R(r).unanswered)
#endif
#ifdef PLANT_FAILED_ITEM_ACKNOWLEDGED
#define STORES(r, t) 1
#else
#define STORES(r, t) (!HAS(R(r).pending, ticket[t].name) || ticket[t].lowest > R(r).doubted)
#endif

#define GIVES_RECEIPTS(r) (R(r).promised == FOLLOWS(r) && !IS_PRIMARY(r) && KNOWS_PROMISES(r) && !LACKS_COPY(r))
#define CONFIRMS(r, t) \
    (ticket[t].stamp && WITHOUT_TERM(taken[ticket[t].branch]) == WITHOUT_TERM(FOLLOWS(r)) && GIVES_RECEIPTS(r) && \
     R(r).complete >= ticket[t].stamp && STORES(r, t))
#ifdef PLANT_RESTORED_MEMBER_VOUCHES
#define group_may_vouch(r) (R(r).promised == FOLLOWS(r) && !IS_PRIMARY(r))
#else
#define group_may_vouch(r) GIVES_RECEIPTS(r)
#endif
#if HAS_ROLLBACKS && !defined(PLANT_MEMBER_ACKNOWLEDGES)
#define IS_ACKNOWLEDGED(r, t) (ticket[t].stamp && HAS(m.receipts, t))
#else
#define IS_ACKNOWLEDGED(r, t) CONFIRMS(r, t)
#endif

/* The primary may answer a request as soon as one other member can report that it has the state.
 * With rollbacks the receipt must really arrive, because it carries the member's moment. */
inline group_ticket_check(r) {
#if VOUCHES && !HAS_ROLLBACKS
    i = R(r).branch;
    receipted[i] = (GIVES_RECEIPTS(r) && !R(r).pending && R(r).complete > receipted[i] -> R(r).complete : receipted[i]);
#endif
    for (i : 0 .. writes) {
        if
        :: IS_ACKNOWLEDGED(r, i) ->
#ifdef PLANT_MEMBER_ACKNOWLEDGES
            /* The member answers the client itself. Its primary has the write, so the claims count it as an observer. */
            observers = observers | (ERA(r) == LOST_ERA -> BIT(PRIMARY(FOLLOWS(r))) : 0);
#endif
            spec_acknowledge(i)
        :: else
        fi
    }
}
#endif

inline secret_store(r, name) {
    assert(LIFE(FOLLOWS(r)) == life[r] || is_replaying); /* ONE_WRITER */
    writes++;
    ancestors[writes] = ancestors[R(r).value[name]] | BIT(writes);
    writes_of[name] = writes_of[name] | BIT(writes);
    R(r).value[name] = writes;
    R(r).complete++;
    R(r).cursor = R(r).complete;
    R(r).stamp[name] = R(r).complete;
#ifdef PLANT_EARLY_ACKNOWLEDGEMENT
    counted = counted | BIT(writes)
#elif MAJORITY
    if
    :: is_replaying
    :: else -> ticket_new(writes, r, name)
    fi
#else
    if
    :: is_replaying /* the write was never acknowledged */
    :: !is_replaying && R(r).branch == newest -> counted = counted | BIT(writes)
    :: else -> assert(HAS(apart, r) || restores && apart) /* ONE_WRITER */
    fi
#endif
}

/* ---- Messages ---- */

#define WHOLE_PAGE 1
#define RESPONSE_LOST 2
#define PARTIAL_PAGE 3
#define REQUEST_DELAYED 4
#define RESPONSE_DELAYED 5
#define LATE_ARRIVAL 6
#define ITEM_FAILS 7 /* plus the name */
#define FALSE_PAGE 9 /* the witness leaves out its rows, and presents its suspect states as rows */

#define FEEDS(a, b) (IS_PRIMARY(a) && R(b).branch == R(a).branch)
#define IS_PULLED_BY(a, b) (IS_CANDIDATE(b) && R(a).promised == R(b).promised && R(a).branch == R(b).branch)
#define HAS_ROWS(a, b) \
    (FEEDS(a, b) && R(b).promised == R(a).promised && \
         (R(b).complete < R(a).complete || R(b).pending || R(b).is_recovering || LACKS_COPY(b) || \
          R(a).offer && PRIMARY(R(a).offer) == b) || \
     IS_PULLED_BY(a, b) && !HAS(R(b).pulled, a))
/* A candidate goes on asking a member whose last page does not count yet. */
#define AWAITS_VOTE(a, b) (TRUSTS_RESTARTS && HAS(R(a).pulled & ~R(a).voters, b))
#if TRUSTS_RESTARTS
#define AWAITS_RECEIPT(a, b) (IS_PRIMARY(a) && (CONFIRMS(b, writes) || writes && CONFIRMS(b, writes - 1)))
#else
#define AWAITS_RECEIPT(a, b) 0
#endif
#define HAS_NEWS(a, b) \
    (R(a).promised != R(b).promised || R(a).branch != R(b).branch || HAS(R(a).unanswered, b) || HAS_ROWS(a, b) || \
     HAS(HEIR(a), b) || AWAITS_VOTE(a, b) || AWAITS_RECEIPT(a, b))

#if HAS_ROLLBACKS
inline group_report_add_moments(a, b) {
    m.era = ERA(a);
    m.seen = (m.is_response && b == backup_of -> R(a).seen : 0);
    m.is_observer = m.is_response && b == backup_of && HAS(observers, a);
    m.shows_loss = (a == backup_of -> !R(a).is_unconfirmed && m.era == LOST_ERA : IS_PRIMARY(a) && HAS(observers, a));
    if
#ifdef PLANT_UNCONFIRMED_MOMENT_SENT
    :: a == backup_of -> m.moment = m.era
#else
    :: a == backup_of && !R(a).is_unconfirmed -> m.moment = m.era
#endif
#ifndef PLANT_MOMENT_NOT_RELAYED
    :: a != backup_of && IS_PRIMARY(a) -> m.moment = R(a).seen
#endif
    :: else -> m.moment = 0
    fi
}
#endif

#if LIES
/* The seals leave the witness only these lies. It cannot change a state's name, value, epoch or stamp. */
inline spec_lie(candidate) {
    lies++;
    apart = 7;
    m.items = m.suspect;
    m.pending = 0;
    EACH_NAME {
        counted = counted & ~(writes_of[n] & ~ancestors[R(candidate).value[n]]);
        m.unproven = m.unproven | m.suspect & BIT(n)
    }
    for (i : 0 .. writes) { ticket[i].branch = 0; ticket[i].stamp = 0; ticket[i].lowest = 0; ticket[i].name = 0; ticket[i].shows = 0 }
    m.suspect = 0
}
#endif

inline group_message_write(a, b, response) {
    m.from = a;
    m.to = b;
    m.life = (NAMES > 1 -> life[a] : 0); /* it matters only between two pages */
    m.to_life = (MAJORITY -> life[b] : 0);
    m.is_response = response;
#ifdef PLANT_UNCONFIRMED_MEMBER_VOTES
    m.is_recovering = R(a).is_recovering;
#else
    m.is_recovering = R(a).is_recovering || IS_UNCONFIRMED(a) || MAJORITY && LACKS_COPY(a);
#endif
#if HAS_ROLLBACKS
    group_report_add_moments(a, b);
    m.receipts = 0;
    for (i : 0 .. writes) { m.receipts = m.receipts | (m.is_response && PRIMARY(FOLLOWS(a)) == b && CONFIRMS(a, i) -> BIT(i) : 0) }
#endif
#if HAS_HEIRS
    m.heir = R(a).heir;
    m.lacks_copy = R(a).lacks_copy;
#endif
    m.promised = R(a).promised;
    m.branch = R(a).branch;
    m.declined = R(a).declined;
    m.has_page = !m.is_response && HAS_ROWS(a, b);
    m.offer = 0; m.is_last = 0; m.after = 0; m.through = 0; m.whole = 0; m.pending = 0; m.suspect = 0; m.items = 0;
#if LIES
    m.unproven = 0;
#endif
    EACH_NAME { m.value[n] = 0; m.stamp[n] = 0; m.ballot_in[n] = 0 }
    if
    :: m.has_page ->
        m.after = (IS_PRIMARY(a) -> R(b).cursor : R(b).received[a]);
        m.after = (PIPELINES && step == REQUEST_DELAYED && IS_PRIMARY(a) && R(a).complete > m.after -> R(a).complete - 1 : m.after);
        m.is_last = 1;
        m.through = R(a).complete;
        EACH_NAME { m.through = (R(a).stamp[n] > m.through -> R(a).stamp[n] : m.through) }
        m.after = (PULLS_AHEAD && step == REQUEST_DELAYED && !IS_PRIMARY(a) && m.through > m.after -> m.through - 1 : m.after);
        EACH_NAME {
            if
            :: step == PARTIAL_PAGE && R(a).stamp[n] > m.after && R(a).stamp[n] < m.through ->
                m.through = R(a).stamp[n];
                m.is_last = 0
            :: else
            fi
        }
        m.whole = WHOLE(a);
        m.pending = R(a).pending;
#ifndef PLANT_SUSPECTS_NOT_PULLED
        m.suspect = (MAJORITY && m.is_last -> R(a).suspect : 0);
#endif
        m.offer = (m.is_last && IS_PRIMARY(a) && PRIMARY(R(a).offer) == b -> R(a).offer : 0);
        EACH_NAME {
            if
            :: R(a).stamp[n] > m.after && R(a).stamp[n] <= m.through || HAS(m.suspect, n) ||
               IS_PRIMARY(a) && m.is_last && HAS(R(b).pending, n) ->
                m.items = m.items | BIT(n);
                m.value[n] = R(a).value[n];
                m.ballot_in[n] = (HAS(m.suspect, n) -> R(a).ballot_in[n] : 0);
                m.stamp[n] = (HAS(m.suspect, n) -> R(a).ballot_at[n] : R(a).stamp[n])
            :: else
            fi
        }
#if LIES
        if
        :: step == FALSE_PAGE -> spec_lie(b)
        :: else
        fi;
#endif
#ifdef PLANT_WITNESS_ONLY_VOTES
        m.items = (IS_WITNESS(a) -> 0 : m.items);
#endif
        skip
    :: else
    fi
}

inline spec_copy_message(target, source) {
    target.promised = source.promised; target.offer = source.offer; target.declined = source.declined;
    target.from = source.from; target.to = source.to; target.branch = source.branch;
    target.is_response = source.is_response; target.has_page = source.has_page; target.is_last = source.is_last;
    target.is_recovering = source.is_recovering; target.life = source.life; target.to_life = source.to_life;
    target.after = source.after; target.through = source.through; target.whole = source.whole;
    target.pending = source.pending; target.suspect = source.suspect; target.items = source.items;
#if HAS_ROLLBACKS
    target.era = source.era; target.moment = source.moment; target.seen = source.seen; target.receipts = source.receipts;
    target.shows_loss = source.shows_loss; target.is_observer = source.is_observer;
#endif
#if HAS_HEIRS
    target.heir = source.heir; target.lacks_copy = source.lacks_copy;
#endif
    EACH_NAME { target.value[n] = source.value[n]; target.stamp[n] = source.stamp[n]; target.ballot_in[n] = source.ballot_in[n] }
}

#if HAS_ROLLBACKS
/* A member can learn of the lost era from a primary after its first response, so every response is read. */
inline group_hear_seen() {
#ifdef PLANT_ONLY_FIRST_ANSWER_READ
    m.seen = (HAS(R(me).unanswered, m.from) -> m.seen : 0);
#endif
#ifndef PLANT_SEEN_IGNORED
    R(me).is_recovering = R(me).is_recovering || R(me).is_unconfirmed && restores && m.seen == LOST_ERA;
#endif
#ifndef PLANT_MEMBER_ACKNOWLEDGES /* without this claim, the search goes on to the lost write */
    assert(!is_in_doubt || !m.is_observer || R(me).is_recovering); /* NOTICED */
#endif
    is_in_doubt = is_in_doubt && !m.is_observer
}

/* A primary's report about a third member is read only by the members that agree with that primary. */
inline spec_hear_moment() {
    if
    :: me != backup_of && (m.from == backup_of || m.promised == R(me).promised && m.branch == R(me).branch) ->
        R(me).seen = (m.moment > R(me).seen -> m.moment : R(me).seen);
        R(me).knows_new_life = R(me).knows_new_life || DELAYS && m.era == AFTER_RESTORE;
        observers = observers | (m.shows_loss -> BIT(me) : 0)
    :: else
    fi
}
#endif

#if HAS_HEIRS
inline group_yield() {
    R(me).heir = (IS_CANDIDATE(me) && R(me).needs_majority == AFTER_RESTART && !R(me).heir && !m.lacks_copy && MAY_LEAD(m.from)
                      -> BIT(m.from) : R(me).heir)
}

inline group_inherit() {
    if
    :: HAS(m.heir, me) && m.promised == R(me).promised && !R(me).lacks_copy ->
        commands++;
        inherits++;
        before = NEW_EPOCH(me, me) | LIFE_AND_TERM(me);
        group_promise(me, before);
#ifndef PLANT_HEIR_WITHOUT_MAJORITY
        R(me).needs_majority = AS_HEIR
#endif
    :: else
    fi
}
#endif

#if REBUILDS
/* The region has been recovering, and without a copy, since the rebuild. */
inline group_join() {
    R(me).branch = m.branch;
    R(me).promised = taken[m.branch];
#ifndef PLANT_RETURNING_PRIMARY_WRITES
    if
    :: PRIMARY(R(me).promised) == me -> seek_next_round(me)
    :: else
    fi
#endif
}
#endif

inline group_merge() {
    before = R(me).promised;
    if
    :: taken[m.branch] > FOLLOWS(me) -> group_adopt_history(me, m.branch)
    :: else
    fi;
    if
    :: m.promised > R(me).promised -> group_promise(me, m.promised)
    :: else
    fi;
#ifndef PLANT_OWN_EPOCH_RESUMED
    /* An earlier incarnation of this region has made that promise. */
    if
    :: R(me).promised != before && PRIMARY(R(me).promised) == me -> seek_next_round(me)
    :: else
    fi;
#endif
#ifndef PLANT_CURSOR_SURVIVES_RESTORE
    if
    :: R(me).received_in[m.from] && R(me).received_in[m.from] != m.life + 1 ->
        R(me).received[m.from] = WHOLE(me);
        R(me).received_in[m.from] = 0
    :: else
    fi;
#endif
    if
    :: R(me).offer && m.from == PRIMARY(R(me).offer) && m.branch == R(me).branch && m.declined >= R(me).offer -> R(me).offer = 0
    :: else
    fi;
#if RESTORES
    R(me).declined = (m.declined > R(me).declined -> m.declined : R(me).declined);
#endif
#ifdef PLANT_MISSING_WRITE_MEANS_ROLLBACK
    /* This rule would repair PLANT_MEMBER_ACKNOWLEDGES, but a plain restart looks the same. */
    R(me).is_recovering = R(me).is_recovering || R(me).is_unconfirmed && m.is_response && R(m.from).value[0] > R(me).value[0];
#endif
#if HAS_ROLLBACKS
    group_hear_seen();
    spec_hear_moment();
#endif
    if
    :: m.is_response -> R(me).unanswered = R(me).unanswered & ~BIT(m.from)
    :: else
    fi;
#if TRUSTS_RESTARTS
    if
    :: R(me).is_unconfirmed && !R(me).unanswered -> spec_confirm(me)
    :: else
    fi;
#ifndef PLANT_UNCONFIRMED_PAGE_NEVER_COUNTS
    /* The member's latest report decides whether its last page counts. */
    R(me).voters = R(me).voters & ~BIT(m.from) | (m.is_recovering -> 0 : R(me).pulled & BIT(m.from))
#endif
#endif
}

inline group_upsert() {
    /* CONFLICT: only a suspect state is kept, or one that a suspect state replaces. That is never needed if nothing went wrong.
     * With MAJORITY, a primary may have stamped such a replacement, and has then kept the older state itself. */
    assert(!(ancestors[R(me).value[n]] & ~ancestors[m.value[n]]) || HAS(R(me).suspect | m.suspect, n) && !IS_UNDISTURBED ||
           !(ancestors[R(me).value[n]] & ~ancestors[m.value[n]] & ~kept));
#if HAS_HEIRS
    /* NO_REGRESS */
    assert(m.value[n] == R(me).value[n] || ancestors[m.value[n]] & ~ancestors[R(me).value[n]] || FAILOVER_COMMANDS || HAS(given_up, me) ||
           switchovers && restores);
#endif
    kept = kept | (HAS(m.suspect, n) -> ancestors[R(me).value[n]] & ~ancestors[m.value[n]] : 0);
    R(me).value[n] = m.value[n];
    R(me).stamp[n] = (HAS(m.suspect, n) -> 0 : m.stamp[n]);
    R(me).ballot_in[n] = m.ballot_in[n];
    R(me).ballot_at[n] = (HAS(m.suspect, n) -> m.stamp[n] : 0);
    R(me).suspect = R(me).suspect & ~BIT(n) | m.suspect & BIT(n)
}

/* Sets `wins` if a pulled state has a higher ballot than the candidate's own state. */
inline outranks_local() {
    epoch_of_stamp(R(me).branch, R(me).stamp[n]);
    mine_in = (HAS(R(me).suspect, n) -> R(me).ballot_in[n] : owner);
    mine_at = (HAS(R(me).suspect, n) -> R(me).ballot_at[n] : R(me).stamp[n]);
    epoch_of_stamp(R(me).branch, m.stamp[n]);
    owner = (HAS(m.suspect, n) -> m.ballot_in[n] : owner);
#ifdef PLANT_STAMPS_AS_BALLOTS
    wins = m.stamp[n] > mine_at
#else
    wins = taken[owner] > taken[mine_in] || owner == mine_in && m.stamp[n] > mine_at
#endif
}

/* Another member than the primary may have an older state than the one that is missing. */
#ifdef PLANT_ANY_ITEM_ENDS_WAIT
#define MAY_END_WAIT 1
#else
#define MAY_END_WAIT (!IS_CANDIDATE(me))
#endif

inline group_apply_items() {
    point = WHOLE(me);
    has_failed = 0;
    EACH_NAME {
        wins = m.stamp[n] >= R(me).stamp[n] && (IS_CANDIDATE(me) || m.stamp[n] >= R(me).wanted[n]);
#if MAJORITY
        if
        :: IS_CANDIDATE(me) && HAS(R(me).suspect | m.suspect, n) -> outranks_local()
        :: else
        fi;
#endif
        if
        :: HAS(m.items, n) && wins ->
            x = (R(me).stamp[n] == 0 || m.stamp[n] > R(me).stamp[n] || HAS(m.suspect, n));
            if
            :: x && step == ITEM_FAILS + n ->
                failures++;
                has_failed = 1;
                R(me).floor = point;
                R(me).pending = R(me).pending | BIT(n);
                x = (HAS(m.suspect, n) -> 0 : m.stamp[n]);
                R(me).doubted = (MAJORITY && x > R(me).doubted -> x : R(me).doubted);
                R(me).wanted[n] = (x > R(me).wanted[n] -> x : R(me).wanted[n])
            :: else ->
                if
                :: x -> group_upsert()
                :: else
                fi;
                if
                :: HAS(m.suspect, n) -> R(me).floor = point; R(me).pending = R(me).pending | BIT(n)
                :: !HAS(m.suspect, n) && MAY_END_WAIT -> R(me).pending = R(me).pending & ~BIT(n); R(me).wanted[n] = 0
                :: else
                fi
            fi
        :: else
        fi
    }
}

/* A candidate does not count a page with a failed item in these cases. */
#if defined(PLANT_RESTART_COUNTS_FAILED_PAGE) || defined(PLANT_UNFINISHED_TRANSFER_COUNTS)
#define NEEDS_EVERY_ITEM MAJORITY
#else
#define NEEDS_EVERY_ITEM (MAJORITY || IDENTITIES || R(me).needs_majority)
#endif

#if LIES
/* A row that the history does not have is a suspect state with the ballot from its seal. */
inline prove_row() {
    epoch_of_stamp(R(me).branch, m.stamp[n]);
#ifndef PLANT_SEALED_EPOCH_IGNORED
    m.suspect = m.suspect | (owner != m.ballot_in[n] -> m.unproven & BIT(n) : 0);
#endif
    m.ballot_in[n] = (HAS(m.suspect, n) -> m.ballot_in[n] : 0)
}
#endif

inline group_apply_page() {
#ifndef PLANT_WITNESS_COMPLETE_TRUSTED
    m.whole = (IS_WITNESS(m.from) -> 0 : m.whole); /* nothing proves that its pages lack no row */
#endif
#if LIES
    EACH_NAME { prove_row() }
#endif
#if defined(PLANT_NO_PULL) || defined(PLANT_MAJORITY_WITHOUT_PULL)
    m.items = (IS_CANDIDATE(me) -> 0 : m.items);
    m.whole = (IS_CANDIDATE(me) -> 0 : m.whole);
#endif
    group_apply_items();
#ifdef PLANT_FAILED_PULL_COUNTS
    has_failed = 0;
#endif
    if
    :: IS_CANDIDATE(me) && NEEDS_EVERY_ITEM && has_failed -> /* the member sends the page again */
#if HAS_HEIRS
        group_yield()
#else
        skip
#endif
    :: IS_CANDIDATE(me) && !(NEEDS_EVERY_ITEM && has_failed) ->
        R(me).received[m.from] = (m.through > R(me).received[m.from] -> m.through : R(me).received[m.from]);
        R(me).received_in[m.from] = (m.is_last -> 0 : m.life + 1);
        if
        :: m.is_last ->
            R(me).pulled = R(me).pulled | BIT(m.from);
            R(me).voters = R(me).voters | (MAJORITY && !m.is_recovering -> BIT(m.from) : 0);
            R(me).complete = (!m.pending && m.whole > R(me).complete -> m.whole : R(me).complete)
        :: else
        fi
    :: else ->
#if PIPELINES && !defined(PLANT_OUTDATED_PAGE_COMPLETES)
        R(me).horizon = (!m.is_last && m.whole > R(me).horizon -> m.whole : R(me).horizon);
        m.is_last = m.is_last && m.through >= R(me).horizon;
#endif
        R(me).cursor = (m.through > R(me).cursor -> m.through : R(me).cursor);
        R(me).complete = (m.is_last && m.whole > R(me).complete -> m.whole : R(me).complete);
#if REBUILDS
        R(me).lacks_copy = R(me).lacks_copy && !m.is_last;
#endif
#ifdef PLANT_OLD_PAGE_ENDS_RECOVERY
        m.to_life = life[me];
#endif
        R(me).is_recovering = R(me).is_recovering && (!m.is_last || m.to_life != life[me] || R(me).pending || R(me).unanswered)
    fi;
    R(me).floor = (R(me).pending -> R(me).floor : 0)
}

#ifdef PLANT_DECLINED_OFFER_TAKEN
#define IS_OFFER_OPEN (m.offer != 0)
#else
#define IS_OFFER_OPEN (m.offer > R(me).declined)
#endif

/* An earlier incarnation may have taken the offer, and any member may be the only one that knows. */
#ifdef PLANT_RESTORED_TARGET_DECLINES
#define MAY_DECLINE 1
#else
#define MAY_DECLINE (!R(me).unanswered)
#endif

inline group_take_offer() {
    if
    :: IS_OFFER_OPEN && !HAS(R(me).unanswered, m.from) ->
        if
        :: R(me).pending -> R(me).declined = (MAY_DECLINE -> m.offer : R(me).declined)
        :: else ->
            before = m.offer | LIFE_AND_TERM(me);
            group_promise(me, before);
#if !MAJORITY || defined(PLANT_OFFER_WITHOUT_MAJORITY)
            group_take_over(me)
#endif
        fi
    :: else
    fi
}

#ifdef PLANT_PULLED_GAP_IGNORED
#define LEAVES_GAP (!IS_CANDIDATE(me) && m.after > R(me).cursor)
#else
#define LEAVES_GAP (m.after > (IS_CANDIDATE(me) -> R(me).received[m.from] : R(me).cursor))
#endif

inline group_receive() {
    me = m.to;
#if REBUILDS
    if
    :: IS_ABSENT(me) -> group_join()
    :: else
    fi;
#endif
    group_merge();
    if
    :: m.has_page && m.branch == R(me).branch && m.promised == R(me).promised && !IS_PRIMARY(me) && !LEAVES_GAP ->
        group_apply_page();
        group_take_offer()
    :: else
    fi;
#if REBUILDS && !defined(PLANT_EMPTY_CANDIDATE_STAYS)
    if
    :: R(me).lacks_copy -> group_yield()
    :: else
    fi;
#endif
#if HAS_HEIRS && !defined(PLANT_HEIR_DOES_NOT_INHERIT)
    group_inherit();
#endif
#if MAJORITY
    group_ticket_check(me)
#endif
}

/* A member ignores the messages of a life that it knows to be over. */
#if HAS_ROLLBACKS && !defined(PLANT_EARLIER_LIFE_HEARD)
#define IS_IGNORED (m.from == backup_of && m.era != AFTER_RESTORE && R(m.to).knows_new_life)
#elif defined(PLANT_JOIN_ONLY_FROM_PRIMARY)
#define IS_IGNORED (IS_ABSENT(m.to) && !IS_PRIMARY(m.from))
#else
#define IS_IGNORED 0
#endif

/* The actor sends a request to the peer, and the peer responds. `step` says what goes wrong. */
inline spec_exchange() {
    if
    :: step == LATE_ARRIVAL -> spec_copy_message(m, delayed)
    :: else -> group_message_write(actor, peer, 0)
    fi;
    do
    :: step == (m.is_response -> RESPONSE_DELAYED : REQUEST_DELAYED) -> spec_copy_message(delayed, m); delays++; break
    :: IS_IGNORED -> break
    :: else ->
        group_receive();
        if
        :: m.is_response || step == RESPONSE_LOST || step == LATE_ARRIVAL -> break
        :: else -> group_message_write(peer, actor, 1)
        fi
    od
}

/* ---- Claims ---- */

inline spec_check_in_sync() {
    for (i : 0 .. 2) {
        j = PRIMARY(FOLLOWS(i));
        EACH_NAME {
            assert(is_replaying || !FEEDS(j, i) || IS_CANDIDATE(i) || R(j).stamp[n] > R(i).cursor || HAS(R(i).pending, n) ||
                   R(i).value[n] == R(j).value[n])
        }
    }
}

inline spec_check_convergence() {
    j = PRIMARY(R(0).promised);
    assert(IS_PRIMARY(j) && !R(j).offer);
    for (i : 0 .. 2) {
        assert(R(i).branch == R(j).branch && R(i).promised == R(j).promised && !R(i).pending);
        assert(!LACKS_COPY(i));
        EACH_NAME {
            assert(R(i).value[n] == R(j).value[n] && (!(counted & writes_of[n] & ~ancestors[R(i).value[n]]) || IS_ROLLBACK_MISSED))
        }
    }
}

#define CHECKS_AVAILABLE (TRUSTS_RESTARTS && !RESTORES && !REBUILDS)
#if CHECKS_AVAILABLE
inline spec_check_available() {
    j = PRIMARY(R((third + 1) % 3).promised);
    assert(j != third && IS_PRIMARY(j));
    i = 3 - third - j;
    assert(R(i).branch == R(j).branch && GIVES_RECEIPTS(i) && R(i).complete == R(j).complete && !R(i).pending)
}
#endif

/* ---- Steps ---- */

#define WRITE 10 /* plus the name */
#define SWITCHOVER 12
#define FAILOVER 13
#define TAKE_OVER 14
#define RESTART 15
#define BACK_UP 16
#define RESTORE 17
#define LIFT_FENCE 18
#define HEAL 19
#define ELECTION 20
#define SNAPSHOT 21 /* a backup of the leader's disk, just before another leader replaces its tail */
#define READ 22
#define ROLL_BACK 23 /* a restore that does not mark the store */
#define CONFIRM 24   /* a majority has answered, and the wait for the third member ends */
#define REBUILD 25
#define HEAL_PAIR 26 /* the actor stays cut off */
#define VOUCH 27     /* a linearizable read begins in this member */

inline spec_copy_member(target, source) {
    R(target).promised = R(source).promised; R(target).offer = R(source).offer;
    R(target).declined = R(source).declined; R(target).branch = R(source).branch;
    R(target).cursor = R(source).cursor; R(target).complete = R(source).complete; R(target).floor = R(source).floor;
    R(target).pending = R(source).pending; R(target).suspect = R(source).suspect; R(target).term = R(source).term;
    R(target).doubted = R(source).doubted;
#if TRUSTS_RESTARTS
    R(target).is_recovering = R(source).is_recovering;
#endif
    R(target).pulled = (has_tail -> R(source).pulled : 0);
    R(target).needs_majority = (has_tail -> R(source).needs_majority : 0);
    EACH_NAME {
        R(target).value[n] = R(source).value[n];
        R(target).stamp[n] = R(source).stamp[n];
        R(target).ballot_in[n] = R(source).ballot_in[n];
        R(target).ballot_at[n] = R(source).ballot_at[n];
        R(target).wanted[n] = R(source).wanted[n]
    }
}

inline spec_take_step() {
    if
    :: step < WRITE -> spec_exchange()
    :: step == WRITE || step == WRITE + 1 -> secret_store(actor, step - WRITE)
#if READS
    :: step == READ -> spec_read(actor)
#endif
#if VOUCHES
    :: step == VOUCH -> vouched = WITHOUT_TERM(FOLLOWS(actor)) + 1; counted_at_vouch = counted
#endif
    :: step == SWITCHOVER -> commands++; switchovers++; R(actor).offer = NEW_EPOCH(actor, peer)
    :: step == FAILOVER -> commands++; before = NEW_EPOCH(actor, actor) | LIFE_AND_TERM(actor); group_promise(actor, before)
    :: step == TAKE_OVER ->
        if
        :: R(actor).pulled != OTHERS(actor) && (restores || COMMAND(R(actor).promised) != COMMAND(FOLLOWS(actor))) ->
            apart = apart | 7 & ~R(actor).pulled
        :: else
        fi;
#if HAS_HEIRS
        given_up = given_up | (R(actor).pulled -> OTHERS(actor) & ~R(actor).pulled & ~R(actor).heir : 0);
#endif
        group_take_over(actor)
#if TRUSTS_RESTARTS
    :: step == CONFIRM -> spec_confirm(actor)
#endif
    :: step == BACK_UP || step == SNAPSHOT || step == ELECTION ->
        if
        :: step != ELECTION -> backup_of = actor; has_tail = (step == SNAPSHOT); spec_copy_member(BACKUP, actor)
        :: else
        fi;
#if ELECTIONS
        if
        :: step != BACK_UP -> change_leader(actor)
        :: else
        fi
#endif
    :: step == RESTART || step == RESTORE || step == ROLL_BACK || step == REBUILD ->
        if
        :: step != RESTART ->
            restores++;
            spec_copy_member(actor, BACKUP);
#if HAS_HEIRS
            R(actor).heir = 0;
#endif
#if REBUILDS
            backup_of = actor;
            R(actor).promised = NO_GROUP;
            R(actor).lacks_copy = 1;
            R(actor).is_recovering = 0;
#endif
#if HAS_ROLLBACKS
            is_in_doubt = (step == ROLL_BACK);
#endif
            R(actor).voters = 0;
            for (i : 0 .. 2) { R(actor).received[i] = 0; R(actor).received_in[i] = 0 }
            is_replaying = has_tail;
#if !MAJORITY
            /* No protocol can keep a write whose only copy the restore has destroyed. */
            lost = counted;
            EACH_NAME { lost = lost & ~(ancestors[R(0).value[n]] | ancestors[R(1).value[n]] | ancestors[R(2).value[n]]) }
            counted = counted & ~lost;
            /* An epoch that only the restored region knew is gone. */
            newest = R(0).branch;
            for (i : 1 .. 2) { newest = (AGE(FOLLOWS(i)) > AGE(taken[newest]) -> R(i).branch : newest) }
#endif
        :: else -> restarts = restarts + !is_replaying; is_replaying = 0
        fi;
        if
        :: !is_replaying -> group_restart(actor, (step == RESTORE || step == REBUILD))
        :: else
        fi
    :: step == LIFT_FENCE -> R(actor).offer = 0
    fi
}

#ifdef TELL
inline spec_tell() {
    printf("step %d of member %d with member %d\n", step, actor, peer);
    for (i : 0 .. 2) {
        printf("    %d: epoch %d promised %d offer %d fork %d cursor %d complete %d floor %d pending %d suspect %d pulled %d:", i, FOLLOWS(i),
               R(i).promised, R(i).offer, fork[R(i).branch], R(i).cursor, R(i).complete, R(i).floor, R(i).pending, R(i).suspect, R(i).pulled);
        EACH_NAME { printf(" %d@%d", R(i).value[n], R(i).stamp[n]) }
        printf("\n")
    }
}
#else
#define spec_tell() skip
#endif

#if defined(PLANT_MINORITY_TAKES_OVER) || !MAJORITY
#define HAS_QUORUM (R(actor).pulled || !R(actor).needs_majority)
#elif defined(PLANT_UNCONFIRMED_CANDIDATE_TAKES_OVER)
#define HAS_QUORUM (R(actor).pulled == OTHERS(actor) || R(actor).voters && !R(actor).is_recovering)
#else
#define HAS_QUORUM (R(actor).pulled == OTHERS(actor) || R(actor).voters && !R(actor).is_recovering && !IS_UNCONFIRMED(actor))
#endif
#ifdef PLANT_HEIR_GIVEN_UP
#define MAY_TAKE_OVER (IS_CANDIDATE(actor) && HAS_QUORUM && !LACKS_COPY(actor))
#else
#define MAY_TAKE_OVER (IS_CANDIDATE(actor) && HAS_QUORUM && !LACKS_COPY(actor) && !HEIR(actor))
#endif
#if VOUCHES
#define IS_READ_DUE vouched /* the configurations without VOUCHES cover the reads that begin in the primary */
#else
#define IS_READ_DUE 1
#endif
#define MAY_WRITE (IS_PRIMARY(actor) && !R(actor).offer)

inline spec_choose_step() {
    if
    :: actor = 0
    :: actor = 1
    :: REACHABLE == 3 -> actor = 2
    fi;
    if
    :: !IS_ABSENT(actor) ->
       if
       :: peer = (actor + 1) % REACHABLE
       :: REACHABLE == 3 -> peer = (actor + 2) % 3
       fi;
       if
       :: HAS_NEWS(actor, peer) ->
           if
           :: step = WHOLE_PAGE
           :: step = RESPONSE_LOST
           :: delays < DELAYS && !OLD_RESPONSE && (!EARLY_PAGE || HAS_ROWS(actor, peer) && !commands && !restores) &&
              (!PULLS_AHEAD || IS_PULLED_BY(actor, peer)) -> step = REQUEST_DELAYED
           :: delays < DELAYS && !EARLY_PAGE && !PULLS_AHEAD && (!OLD_RESPONSE || ERA(peer) == LOST_ERA && !commands) -> step = RESPONSE_DELAYED
           fi
       :: NAMES > 1 && HAS_ROWS(actor, peer) -> step = PARTIAL_PAGE
       :: failures < FAILURES && HAS_ROWS(actor, peer) ->
           if
           :: step = ITEM_FAILS
           :: NAMES > 1 -> step = ITEM_FAILS + 1
           fi
       :: MAY_WRITE && switchovers < SWITCHOVERS && MAY_LEAD(peer) -> step = SWITCHOVER
#if LIES
       :: lies < LIES && IS_WITNESS(actor) && HAS_ROWS(actor, peer) -> step = FALSE_PAGE
#endif
       :: else
       fi
    :: MAY_WRITE && writes < WRITES -> step = WRITE
    :: MAY_WRITE && writes < WRITES && NAMES > 1 && writes > 0 -> step = WRITE + 1
#if READS
    :: MAY_WRITE && reads < READS && R(actor).stamp[0] && IS_READ_DUE -> step = READ
#endif
#if VOUCHES
    :: reads < READS && !vouched && writes && group_may_vouch(actor) -> step = VOUCH
#endif
    :: !MAY_WRITE && !LACKS_COPY(actor) && MAY_LEAD(actor) && FAILOVER_COMMANDS < FAILOVERS -> step = FAILOVER
    :: MAY_TAKE_OVER -> step = TAKE_OVER
    :: restarts < RESTARTS -> step = RESTART
    :: RESTORES && backup_of == 3 -> step = BACK_UP
    :: elections < ELECTIONS && PRIMARY(R(actor).promised) == actor -> step = ELECTION
    :: elections < ELECTIONS && RESTORES && backup_of == 3 && PRIMARY(R(actor).promised) == actor -> step = SNAPSHOT
    :: restores < RESTORES && backup_of == actor -> step = RESTORE
#if HAS_ROLLBACKS
    :: restores < RESTORES && backup_of == actor -> step = ROLL_BACK
#endif
#if TRUSTS_RESTARTS
    :: group_may_confirm(actor) -> step = CONFIRM
#endif
#if REBUILDS
    :: restores < REBUILDS -> step = REBUILD
#endif
#if CHECKS_AVAILABLE
    :: REACHABLE == 3 || actor == 0 -> actor = (REACHABLE == 3 -> actor : 2); step = HEAL_PAIR
#endif
    :: delays && delayed.to == actor -> step = LATE_ARRIVAL
#ifdef PLANT_TIMEOUT_LIFTS_FENCE
    :: R(actor).offer -> step = LIFT_FENCE
#endif
    :: actor == 0 || IS_ABSENT(actor) -> step = HEAL
    fi
}

active proctype Group() {
end:
    do
    :: atomic {
        !is_over;
        if
        :: is_replaying ->
            actor = backup_of;
            if
            :: MAY_WRITE && writes < WRITES -> step = WRITE
            :: MAY_TAKE_OVER -> step = TAKE_OVER
            :: step = RESTART
            fi
        :: else -> spec_choose_step()
        fi;
        d_step {
            /* Healing is a fixed schedule of faultless steps. It shares this loop with the single steps
             * because the verifier compiles much faster with one copy of spec_take_step. */
            is_healing = (step == HEAL || step == HEAL_PAIR);
            third = (step == HEAL_PAIR -> actor : 3);
            turn = 0;
            do
            :: is_healing && third == 3 && turn == 6 * HEALING_ROUNDS -> spec_check_convergence(); is_over = 1; break
#if CHECKS_AVAILABLE
            :: third != 3 && turn == 2 * HEALING_ROUNDS -> spec_check_available(); is_over = 1; break
#endif
            :: else ->
                if
#if CHECKS_AVAILABLE
                :: third != 3 ->
                    actor = (third + 1 + turn % 2) % 3;
                    peer = 3 - third - actor;
                    if
                    :: MAY_TAKE_OVER -> step = TAKE_OVER
                    :: group_may_confirm(actor) -> step = CONFIRM
                    :: HAS_NEWS(actor, peer) -> step = WHOLE_PAGE
                    :: else -> step = (PRIMARY(R(actor).promised) == third && MAY_LEAD(actor) -> FAILOVER : 0)
                    fi;
                    turn++
#endif
                :: is_healing && third == 3 ->
                    actor = turn / 2 % 3;
                    peer = (actor + 1 + turn % 2) % 3;
                    step = (MAY_TAKE_OVER && R(actor).pulled == OTHERS(actor) -> TAKE_OVER
                                                                              : (!IS_ABSENT(actor) && HAS_NEWS(actor, peer) -> WHOLE_PAGE : 0));
                    turn++
                :: else
                fi;
                if
                :: step -> spec_take_step(); spec_tell(); spec_check_in_sync()
                :: else
                fi;
                if
                :: is_healing
                :: else -> break
                fi
            od;
#ifdef TELL
            spec_copy_message(m, delayed);
            n = 0; i = 0; j = 0; x = 0; me = 0; point = 0; lost = 0; turn = 0; is_healing = 0; third = 0; before = 0;
            owner = 0; mine_in = 0; mine_at = 0; wins = 0; has_failed = 0;
#endif
            actor = 0;
            peer = 0;
            step = 0
        }
    }
    od
}
