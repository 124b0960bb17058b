/* The protocol between two regions (../PROTOCOL.md) as a model for SPIN: one name, the secrets that are
 * made under it one after the other, and a network that loses, doubles and reorders.
 *
 * It says what the code does, under the code's names: every inline is a function of state/commands/,
 * replication/ or storage/, where a command's `_apply` is left out; those that begin with spec_ are the
 * model's own. tests/spec/check.py holds it to that, searches every state of each configuration there,
 * and sees to it that each planted bug (PLANT_*) is found.
 *
 * A transition is one command in one region's log, or the building of one batch of one item, so it is one
 * d_step. Everything is bounded by what clients may do. Left out: versions but the latest, and so parts; keys, recovery
 * windows, last reads, and verdicts that speak of something else than these two regions.
 *
 * What is claimed, of every state:
 *   IN_SYNC      a link that says InSync has a replica that equals the secret, unless the replica was
 *                promoted and the notice of that is on its way
 *   OVERWRITE    a standalone secret is overwritten only by force, not while it has replicas of its own, and
 *                if it was promoted only by force that was asked for since
 *   RESURRECTION a link brings nothing any more where its replica was removed or promoted, nor where a
 *                younger link of the same secret has been heard
 *   DUE          the outbox knows every link that is due or has failed, and no other (links.h)
 *   CONVERGENCE  when the network heals and clients rest, the outboxes are empty within ROUNDS exchanges;
 *                then each link has failed or is in sync, and each replica has a link that knows it
 */

/* ---- Bounds ---- */

#ifndef SECRETS
#define SECRETS 1 /* made under the name, in both regions together: 1 or 2 */
#endif
#ifndef LINKS_EAST
#define LINKS_EAST 2 /* made by the one region, at most 3 */
#endif
#ifndef LINKS_WEST
#define LINKS_WEST 0 /* made by the other */
#endif
#ifndef CHANGES
#define CHANGES 1 /* of all secrets, after they were made */
#endif
#ifndef FLIGHTS
#define FLIGHTS 2 /* items and answers on their way, from each region: 1 or 2 */
#endif
#define ROUNDS 8

/* ---- What is stored and what travels ---- */

/* enum OutboxKind; 0: no entry */
#define OUTBOX_UPSERT 1
#define OUTBOX_REMOVE 2
#define OUTBOX_PROMOTED 3
#define OUTBOX_FAILED 5

/* enum Verdict */
#define VERDICT_APPLIED 1
#define VERDICT_STALE 2
#define VERDICT_NEED_VALUES 9
#define VERDICT_NAME_TAKEN 3
#define VERDICT_OTHER_ARN 5
#define VERDICT_PROMOTED 6

#define REPLICA_OF 1
#define PROMOTED_FROM 2

/* The secret that has the name. Secrets are told apart by their suffix; 0: there is none. */
typedef Secret {
    unsigned suffix : 2;
    unsigned origin : 2;     /* REPLICA_OF, PROMOTED_FROM or 0 */
    unsigned generation : 2; /* of the origin */
    unsigned revision : 3;   /* of a replica: the origin's, too */
    unsigned value : 3
};

/* From that secret to the other region. generation 0: there is none. */
typedef Link {
    unsigned generation : 2;
    unsigned acked_revision : 3;
    unsigned force : 1;
    unsigned is_older : 1; /* the force than a promotion; for OVERWRITE alone */
    unsigned failure : 4   /* a verdict, or 0 */
};

typedef Outbox {
    unsigned kind : 3;
    unsigned generation : 2;
    unsigned delete_generation : 2 /* PROMOTED: of the delete notice that follows it, or 0 */
};

/* generation 0: there is none. */
typedef Tombstone {
    unsigned generation : 2;
    unsigned promoted : 1
};

/* For RESURRECTION alone: links of the other region up to this generation are over here. */
typedef Over {
    unsigned generation : 2
};

#define IS_ITEM 1
#define IS_ANSWER 2

/* An item on its way to the other region, or the verdict on its way back. */
typedef Flight {
    unsigned state : 2; /* 0: nothing */
    unsigned kind : 3;
    unsigned suffix : 2;
    unsigned generation : 2;
    unsigned revision : 3;
    unsigned force : 1;
    unsigned is_older : 1; /* as the link's */
    unsigned has_value : 1;
    unsigned value : 3;
    unsigned verdict : 4;
    unsigned have_generation : 2;
    unsigned have_revision : 3
};

typedef Region {
    Secret secret;
    Link link;
    Outbox outbox[SECRETS + 1]; /* by suffix, as the next two */
    Tombstone tombstone[SECRETS + 1];
    Over over[SECRETS + 1];
    Flight flight[FLIGHTS]; /* newest first */
    unsigned last_generation : 2
};

Region region[2];
byte last_suffix;
byte last_value;
byte changes;
byte written_at[SECRETS + CHANGES + 1]; /* a value's revision, which it keeps wherever it goes */
bool is_over;

/* Results of inlines, and counters: no part of the state. A search in breadth cannot leave them out. */
#ifdef TELL
#define SCRATCH
#else
#define SCRATCH hidden
#endif
SCRATCH byte verdict;
SCRATCH byte at;
SCRATCH byte which;
SCRATCH byte round;
SCRATCH byte flag;
SCRATCH byte has_moved;

#define SECRET(here) region[here].secret
#define LINK(here) region[here].link
#define OUTBOX(here, arn) region[here].outbox[arn]
#define TOMBSTONE(here, arn) region[here].tombstone[arn]
#define OVER(here, arn) region[here].over[arn].generation
#define OTHER(here) (1 - (here))
#define IS_WRITABLE(here) (SECRET(here).suffix != 0 && SECRET(here).origin != REPLICA_OF)
#define IS_IN_SYNC(here) \
    (LINK(here).generation != 0 && LINK(here).failure == 0 && \
     LINK(here).acked_revision == SECRET(here).revision)
#define IS_IN_PROGRESS(here) \
    (LINK(here).generation != 0 && LINK(here).failure == 0 && \
     LINK(here).acked_revision != SECRET(here).revision)

/* ---- The model's own steps: what is gone is all zero, so that equal states are one ---- */

inline spec_forget_secret(here) {
    SECRET(here).suffix = 0;
    SECRET(here).origin = 0;
    SECRET(here).generation = 0;
    SECRET(here).revision = 0;
    SECRET(here).value = 0
}

inline spec_forget_link(here) {
    LINK(here).generation = 0;
    LINK(here).acked_revision = 0;
    LINK(here).force = 0;
    LINK(here).is_older = 0;
    LINK(here).failure = 0
}

inline spec_forget_entry(here, arn) {
    OUTBOX(here, arn).kind = 0;
    OUTBOX(here, arn).generation = 0;
    OUTBOX(here, arn).delete_generation = 0
}

inline spec_forget_flight(item) {
    item.state = 0;
    item.kind = 0;
    item.suffix = 0;
    item.generation = 0;
    item.revision = 0;
    item.force = 0;
    item.is_older = 0;
    item.has_value = 0;
    item.value = 0;
    item.verdict = 0;
    item.have_generation = 0;
    item.have_revision = 0
}

inline spec_links_are_over(here, arn, link_generation) {
    if
    :: OVER(here, arn) < link_generation -> OVER(here, arn) = link_generation
    :: else -> skip
    fi
}

/* The other region has just promoted a secret: what was forced before did not mean it. */
inline spec_force_is_older(here) {
    LINK(here).is_older = LINK(here).force;
    region[here].flight[0].is_older = region[here].flight[0].force;
#if FLIGHTS > 1
    region[here].flight[1].is_older = region[here].flight[1].force;
#endif
}

/* ---- tombstones.c ---- */

/* Leaves in `verdict` what is answered to a link that is dead here, or 0. */
inline tombstone_judge(here, arn, link_generation) {
    if
    :: TOMBSTONE(here, arn).generation < link_generation -> verdict = 0
    :: else -> verdict = (TOMBSTONE(here, arn).promoted -> VERDICT_PROMOTED : VERDICT_STALE)
    fi
}

inline tombstone_raise(here, arn, link_generation, is_promoted) {
#ifndef PLANT_NO_GRAVE
    if
    :: TOMBSTONE(here, arn).generation > link_generation -> skip
    :: TOMBSTONE(here, arn).generation == link_generation ->
        TOMBSTONE(here, arn).promoted = TOMBSTONE(here, arn).promoted || is_promoted
    :: else ->
        TOMBSTONE(here, arn).generation = link_generation;
        TOMBSTONE(here, arn).promoted = is_promoted
    fi
#else
    skip
#endif
}

inline secret_bury(here) {
    if
    :: SECRET(here).origin == PROMOTED_FROM ->
        tombstone_raise(here, SECRET(here).suffix, SECRET(here).generation, 1)
    :: else -> skip
    fi;
    spec_forget_secret(here)
}

/* ---- links.c ---- */

#define outbox_goes_first(entry) (entry.kind == OUTBOX_REMOVE || entry.kind == OUTBOX_PROMOTED)

inline link_enqueue(here) {
    if
#ifdef PLANT_TOMBSTONE_REPLACED
    :: OUTBOX(here, SECRET(here).suffix).kind == OUTBOX_PROMOTED -> skip
#else
    :: outbox_goes_first(OUTBOX(here, SECRET(here).suffix)) -> skip
#endif
    :: else ->
        OUTBOX(here, SECRET(here).suffix).kind = OUTBOX_UPSERT;
        OUTBOX(here, SECRET(here).suffix).generation = LINK(here).generation
    fi
}

inline link_put_dirty(here) {
    LINK(here).failure = 0;
    link_enqueue(here)
}

inline link_create(here, with_force) {
    region[here].last_generation++;
    LINK(here).generation = region[here].last_generation;
    LINK(here).force = with_force;
    link_put_dirty(here)
}

#define entry_of_link(here, arn) \
    (OUTBOX(here, arn).generation == LINK(here).generation && \
     (OUTBOX(here, arn).kind == OUTBOX_UPSERT || OUTBOX(here, arn).kind == OUTBOX_FAILED))

inline link_settle(here, arn) {
    if
    :: entry_of_link(here, arn) -> spec_forget_entry(here, arn)
    :: else -> skip
    fi
}

inline link_settle_failed(here, arn) {
    if
    :: entry_of_link(here, arn) -> OUTBOX(here, arn).kind = OUTBOX_FAILED
    :: else -> skip
    fi
}

inline link_lose_force(here) {
    LINK(here).force = 0;
    LINK(here).is_older = 0
}

inline put_delete_notice_back(here, arn) {
    OUTBOX(here, arn).kind = OUTBOX_REMOVE;
    OUTBOX(here, arn).generation = OUTBOX(here, arn).delete_generation;
    OUTBOX(here, arn).delete_generation = 0
}

inline outbox_end(here, arn) {
    if
    :: OUTBOX(here, arn).delete_generation != 0 -> put_delete_notice_back(here, arn)
    :: else ->
        spec_forget_entry(here, arn);
        if
        :: IS_IN_PROGRESS(here) -> link_enqueue(here)
        :: else -> skip
        fi
    fi
}

inline secret_put_changed(here) {
    changes++;
    SECRET(here).revision++;
    if
    :: LINK(here).generation != 0 -> link_put_dirty(here)
    :: else -> skip
    fi
}

/* ---- What clients ask for: a command a file. When it is refused is said where it is called ---- */

inline spec_new_value(here) {
    last_value++;
    SECRET(here).value = last_value;
    written_at[last_value] = SECRET(here).revision
}

inline secret_create(here) {
    last_suffix++;
    SECRET(here).suffix = last_suffix;
    SECRET(here).revision = 1;
    spec_new_value(here)
}

inline secret_put(here) {
    secret_put_changed(here);
    spec_new_value(here)
}

inline secret_delete(here) {
    secret_bury(here)
}

inline keep_delete_notice(here, arn) {
#ifndef PLANT_TOMBSTONE_REPLACED
    if
    :: OUTBOX(here, arn).kind == OUTBOX_REMOVE ->
        OUTBOX(here, arn).delete_generation = OUTBOX(here, arn).generation
    :: else -> skip
    fi
#else
    skip
#endif
}

inline secret_promote(here) {
    SECRET(here).origin = PROMOTED_FROM;
    spec_force_is_older(OTHER(here));
    spec_links_are_over(here, SECRET(here).suffix, SECRET(here).generation);
    keep_delete_notice(here, SECRET(here).suffix);
    OUTBOX(here, SECRET(here).suffix).kind = OUTBOX_PROMOTED;
    OUTBOX(here, SECRET(here).suffix).generation = SECRET(here).generation
}

inline link_retry(here, with_force) {
    if
    :: with_force && !LINK(here).force ->
        LINK(here).force = 1;
        LINK(here).is_older = 0;
        secret_put_changed(here)
    :: else -> link_put_dirty(here)
    fi
}

inline links_add(here, with_force) {
    if
    :: LINK(here).generation == 0 -> link_create(here, with_force)
    :: else -> link_retry(here, with_force)
    fi
}

inline link_bury(here) {
    if
    :: outbox_goes_first(OUTBOX(here, SECRET(here).suffix)) -> skip
    :: else ->
        OUTBOX(here, SECRET(here).suffix).kind = OUTBOX_REMOVE;
        OUTBOX(here, SECRET(here).suffix).generation = LINK(here).generation
    fi;
    spec_forget_link(here)
}

inline links_remove(here) {
    link_bury(here)
}

/* ---- The receiver: inbound.c, inbound_batch.c. The item comes from OTHER(here) ---- */

#define secret_is_replica_of_item(here, item) \
    (SECRET(here).suffix == item.suffix && SECRET(here).origin == REPLICA_OF)
#define secret_is_promoted_from_item(here, item) \
    (SECRET(here).suffix == item.suffix && SECRET(here).origin == PROMOTED_FROM)

inline apply_upsert(here, item) {
    if
    :: !item.has_value && SECRET(here).value != item.value -> verdict = VERDICT_NEED_VALUES
    :: else ->
        assert(item.generation > OVER(here, item.suffix)); /* RESURRECTION */
        SECRET(here).suffix = item.suffix;
        SECRET(here).origin = REPLICA_OF;
        SECRET(here).generation = item.generation;
        SECRET(here).revision = item.revision;
        SECRET(here).value = item.value;
        verdict = VERDICT_APPLIED
    fi
}

inline judge_standalone(here, item) {
    if
    :: secret_is_promoted_from_item(here, item) && SECRET(here).generation >= item.generation ->
        verdict = VERDICT_PROMOTED
#ifndef PLANT_OVERWRITE
    :: !item.force || LINK(here).generation != 0 -> verdict = VERDICT_NAME_TAKEN
#endif
    :: else ->
        if
        :: !item.has_value -> verdict = VERDICT_NEED_VALUES
        :: else ->
            assert(item.force && LINK(here).generation == 0 &&
                   !(SECRET(here).origin == PROMOTED_FROM && item.is_older)); /* OVERWRITE */
            secret_bury(here);
            apply_upsert(here, item)
        fi
    fi
}

inline inbound_upsert(here, item) {
    tombstone_judge(here, item.suffix, item.generation);
    if
    :: verdict != 0 -> skip
    :: else ->
        if
        :: SECRET(here).suffix == 0 -> apply_upsert(here, item)
        :: IS_WRITABLE(here) -> judge_standalone(here, item)
        :: SECRET(here).origin == REPLICA_OF && SECRET(here).suffix != item.suffix ->
            verdict = VERDICT_OTHER_ARN
#ifndef PLANT_NO_GENERATION_CHECK
        :: secret_is_replica_of_item(here, item) &&
           (item.generation < SECRET(here).generation ||
            (item.generation == SECRET(here).generation && item.revision <= SECRET(here).revision)) ->
            verdict = VERDICT_STALE
#endif
        :: else -> apply_upsert(here, item)
        fi;
        spec_links_are_over(here, item.suffix, item.generation - 1)
    fi
}

inline apply_remove(here, item) {
    if
    :: secret_is_replica_of_item(here, item) && SECRET(here).generation > item.generation ->
        verdict = VERDICT_STALE
    :: else ->
        verdict = (secret_is_promoted_from_item(here, item) -> VERDICT_PROMOTED : VERDICT_APPLIED);
        if
        :: secret_is_replica_of_item(here, item) -> spec_forget_secret(here)
        :: else -> skip
        fi;
        tombstone_raise(here, item.suffix, item.generation, 0);
        spec_links_are_over(here, item.suffix, item.generation)
    fi
}

inline apply_promoted(here, item) {
    if
    :: SECRET(here).suffix == item.suffix && LINK(here).generation <= item.generation ->
        spec_forget_link(here)
    :: else -> skip
    fi;
    if
    :: OUTBOX(here, item.suffix).kind != 0 && OUTBOX(here, item.suffix).kind != OUTBOX_PROMOTED &&
       OUTBOX(here, item.suffix).generation <= item.generation ->
        link_lose_force(here);
        outbox_end(here, item.suffix)
    :: else -> skip
    fi;
    verdict = VERDICT_APPLIED
}

inline verdict_new(here, item) {
    item.state = IS_ANSWER;
    item.force = 0;
    item.is_older = 0;
    item.has_value = 0;
    item.value = 0;
    item.verdict = verdict;
    if
    :: secret_is_replica_of_item(here, item) ->
        item.have_generation = SECRET(here).generation;
        item.have_revision = SECRET(here).revision
    :: else -> skip
    fi
}

/* The item becomes its answer. Or it stays what it is: the answer is lost, or the item comes again. */
inline inbound_batch(here, item, is_answered) {
    if
    :: item.kind == OUTBOX_UPSERT -> inbound_upsert(here, item)
    :: item.kind == OUTBOX_REMOVE -> apply_remove(here, item)
    :: item.kind == OUTBOX_PROMOTED -> apply_promoted(here, item)
    fi;
    if
    :: is_answered -> verdict_new(here, item)
    :: else -> skip
    fi
}

/* ---- The sender: outgoing.c, outcome_batch.c ---- */

/* Makes flight 0 free. What was in `place` is lost. */
inline spec_lose(here, place) {
#if FLIGHTS > 1
    if
    :: place == 1 ->
        region[here].flight[1].state = region[here].flight[0].state;
        region[here].flight[1].kind = region[here].flight[0].kind;
        region[here].flight[1].suffix = region[here].flight[0].suffix;
        region[here].flight[1].generation = region[here].flight[0].generation;
        region[here].flight[1].revision = region[here].flight[0].revision;
        region[here].flight[1].force = region[here].flight[0].force;
        region[here].flight[1].is_older = region[here].flight[0].is_older;
        region[here].flight[1].has_value = region[here].flight[0].has_value;
        region[here].flight[1].value = region[here].flight[0].value;
        region[here].flight[1].verdict = region[here].flight[0].verdict;
        region[here].flight[1].have_generation = region[here].flight[0].have_generation;
        region[here].flight[1].have_revision = region[here].flight[0].have_revision
    :: else -> skip
    fi;
#endif
    spec_forget_flight(region[here].flight[0])
}

/* Of this name, whatever the suffix. Leaves it in `flag`. */
inline view_outbox_has_notice(here) {
    flag = 0;
    at = 1;
    do
    :: at > SECRETS -> break
    :: else ->
        flag = flag || outbox_goes_first(OUTBOX(here, at));
        at++
    od
}

/* The entry goes out as flight 0, if it is due. */
inline outgoing_build(here, arn, item, place) {
    view_outbox_has_notice(here);
    if
    :: OUTBOX(here, arn).kind == OUTBOX_UPSERT &&
       (flag || SECRET(here).suffix != arn || LINK(here).generation != OUTBOX(here, arn).generation) ->
        skip
    :: else ->
        spec_lose(here, place);
        item.state = IS_ITEM;
        item.kind = OUTBOX(here, arn).kind;
        item.suffix = arn;
        item.generation = OUTBOX(here, arn).generation;
        if
        :: item.kind == OUTBOX_UPSERT ->
            item.revision = SECRET(here).revision;
            item.force = LINK(here).force;
            item.is_older = LINK(here).is_older;
            item.value = SECRET(here).value;
            item.has_value = written_at[SECRET(here).value] > LINK(here).acked_revision
        :: else -> skip
        fi
#ifdef PLANT_TOMBSTONE_DROPPED
        ;
        if
        :: item.kind == OUTBOX_REMOVE -> outbox_end(here, arn)
        :: else -> skip
        fi
#endif
    fi
}

#define outcome_is_settled(here, item) \
    ((OUTBOX(here, item.suffix).kind == 0 || OUTBOX(here, item.suffix).kind == OUTBOX_FAILED) && \
     LINK(here).acked_revision >= item.revision)

inline record_failure(here, item, what) {
    if
    :: SECRET(here).revision > item.revision || outcome_is_settled(here, item) -> skip
    :: else ->
        LINK(here).failure = what;
        link_settle_failed(here, item.suffix)
    fi
}

inline record_success(here, item, replica_revision) {
    if
    :: LINK(here).acked_revision < replica_revision ->
        LINK(here).acked_revision = replica_revision;
        link_settle(here, item.suffix)
    :: else -> skip
    fi;
#ifdef PLANT_WRONG_REVISION
    LINK(here).acked_revision = SECRET(here).revision;
#endif
    link_lose_force(here);
    LINK(here).failure = 0;
    if
    :: LINK(here).acked_revision == SECRET(here).revision -> link_settle(here, item.suffix)
    :: else -> link_enqueue(here)
    fi
}

inline record_have(here, item) {
    at = (item.have_revision != 0 -> item.have_revision : item.revision);
    if
    :: (item.have_generation == LINK(here).generation ||
        (item.verdict == VERDICT_APPLIED && item.have_generation == 0)) &&
       at <= SECRET(here).revision -> record_success(here, item, at)
    :: else -> record_failure(here, item, VERDICT_STALE)
    fi
}

inline record_promoted(here, item) {
    link_settle(here, item.suffix);
    spec_forget_link(here)
}

inline record_need(here, item) {
    if
    :: LINK(here).acked_revision > item.revision -> skip
    :: else ->
        LINK(here).acked_revision = 0;
        link_put_dirty(here)
    fi
}

inline outcome_upsert(here, item) {
    if
    :: SECRET(here).suffix != item.suffix || LINK(here).generation != item.generation -> skip
    :: else ->
        if
        :: item.verdict == VERDICT_APPLIED || item.verdict == VERDICT_STALE -> record_have(here, item)
        :: item.verdict == VERDICT_PROMOTED -> record_promoted(here, item)
        :: item.verdict == VERDICT_NEED_VALUES -> record_need(here, item)
        :: else -> record_failure(here, item, item.verdict)
        fi
    fi
}

inline outcome_entry(here, item) {
    if
    :: OUTBOX(here, item.suffix).kind == item.kind &&
       OUTBOX(here, item.suffix).generation == item.generation ->
        if
        :: item.verdict == VERDICT_PROMOTED -> link_lose_force(here)
        :: else -> skip
        fi;
        outbox_end(here, item.suffix)
    :: else -> skip
    fi
}

/* The answer stays on its way: another leader may record it again, however late. */
inline outcome_batch(here, item) {
    if
    :: item.kind == OUTBOX_UPSERT -> outcome_upsert(here, item)
    :: else -> outcome_entry(here, item)
    fi
}

/* ---- What is claimed ---- */

#define IS_EQUAL(here, there) \
    (SECRET(there).suffix == SECRET(here).suffix && SECRET(there).origin == REPLICA_OF && \
     SECRET(there).generation == LINK(here).generation && \
     SECRET(there).revision == SECRET(here).revision && SECRET(there).value == SECRET(here).value)
#define IS_PROMOTION_UNHEARD(here, there) \
    (OUTBOX(there, SECRET(here).suffix).kind == OUTBOX_PROMOTED && \
     OUTBOX(there, SECRET(here).suffix).generation >= LINK(here).generation)
#define HAS_ENTRY(here, entry_kind) \
    (outbox_goes_first(OUTBOX(here, SECRET(here).suffix)) || \
     (OUTBOX(here, SECRET(here).suffix).kind == entry_kind && \
      OUTBOX(here, SECRET(here).suffix).generation == LINK(here).generation))

inline spec_check(here) {
    assert(!IS_IN_SYNC(here) || IS_EQUAL(here, OTHER(here)) ||
           IS_PROMOTION_UNHEARD(here, OTHER(here))); /* IN_SYNC */
    assert(!IS_IN_PROGRESS(here) || HAS_ENTRY(here, OUTBOX_UPSERT)); /* DUE */
    assert(LINK(here).failure == 0 || HAS_ENTRY(here, OUTBOX_FAILED)); /* DUE */
    at = 1;
    do
    :: at > SECRETS -> break
    :: else ->
        assert(OUTBOX(here, at).kind == 0 || outbox_goes_first(OUTBOX(here, at)) ||
               (SECRET(here).suffix == at && LINK(here).generation != 0)); /* DUE */
        at++
    od;
    skip /* a d_step must not end with a loop */
}

/* Every entry that is to be sent is brought and answered, once. */
inline spec_exchange(here) {
    which = 1;
    do
    :: which > SECRETS -> break
    :: else ->
        if
        :: OUTBOX(here, which).kind != 0 && OUTBOX(here, which).kind != OUTBOX_FAILED ->
            has_moved = 1;
            outgoing_build(here, which, region[here].flight[0], 0);
            if
            :: region[here].flight[0].state == IS_ITEM ->
                inbound_batch(OTHER(here), region[here].flight[0], 1);
                outcome_batch(here, region[here].flight[0]);
                spec_forget_flight(region[here].flight[0])
            :: else -> skip
            fi
        :: else -> skip
        fi;
        which++
    od
}

inline spec_check_truth(here) {
    assert(!IS_IN_PROGRESS(here));
    assert(!IS_IN_SYNC(here) || IS_EQUAL(here, OTHER(here)));
    assert(SECRET(here).origin != REPLICA_OF ||
           (SECRET(OTHER(here)).suffix == SECRET(here).suffix &&
            LINK(OTHER(here)).generation == SECRET(here).generation))
}

inline spec_forget_flights(here) {
    at = 0;
    do
    :: at == FLIGHTS -> break
    :: else ->
        spec_forget_flight(region[here].flight[at]);
        at++
    od
}

/* What is on its way is lost, and from here on nothing is. */
inline spec_heal() {
    spec_forget_flights(0);
    spec_forget_flights(1);
    round = 0;
    has_moved = 1;
    do
    :: !has_moved || round == ROUNDS -> break
    :: else ->
        has_moved = 0;
        spec_exchange(0);
        spec_exchange(1);
        round++
    od;
    assert(!has_moved); /* CONVERGENCE */
    spec_check_truth(0);
    spec_check_truth(1)
}

inline spec_forget_region(here) {
    spec_forget_secret(here);
    spec_forget_link(here);
    at = 1;
    do
    :: at > SECRETS -> break
    :: else ->
        spec_forget_entry(here, at);
        TOMBSTONE(here, at).generation = 0;
        TOMBSTONE(here, at).promoted = 0;
        OVER(here, at) = 0;
        at++
    od;
    region[here].last_generation = 0
}

/* Every state ends once, and all ends are one state. */
inline spec_end() {
    spec_heal();
    spec_forget_region(0);
    spec_forget_region(1);
    last_suffix = 0;
    last_value = 0;
    changes = 0;
    at = 1;
    do
    :: at > SECRETS + CHANGES -> break
    :: else ->
        written_at[at] = 0;
        at++
    od;
    is_over = 1
}

/* ---- What a trail tells when it is played back ---- */

#ifdef TELL
inline spec_tell(here) {
    printf("    %d: secret %d@%d value %d origin %d/%d; link %d acked %d force %d failure %d;",
           here, SECRET(here).suffix, SECRET(here).revision, SECRET(here).value, SECRET(here).origin,
           SECRET(here).generation, LINK(here).generation, LINK(here).acked_revision,
           LINK(here).force, LINK(here).failure);
    printf(" outbox %d/%d %d/%d\n", OUTBOX(here, 1).kind, OUTBOX(here, 1).generation,
           OUTBOX(here, SECRETS).kind, OUTBOX(here, SECRETS).generation)
}
#define DID(what) \
    printf(what, ME); \
    spec_tell(0); \
    spec_tell(1); \
    spec_check(0); \
    spec_check(1)
#else
#define DID(what) \
    spec_check(0); \
    spec_check(1)
#endif

/* ---- Two regions ---- */

#define ME _pid
#define MAY_LINK (region[ME].last_generation < (ME == 0 -> LINKS_EAST : LINKS_WEST))
#define IS_DUE(arn) (OUTBOX(ME, arn).kind != 0 && OUTBOX(ME, arn).kind != OUTBOX_FAILED)

#define SEND(i, arn) \
    :: d_step { !is_over && IS_DUE(arn) -> \
           outgoing_build(ME, arn, region[ME].flight[0], i); DID("%d sends\n") }
#define CARRY(i) \
    :: d_step { !is_over && region[ME].flight[i].state == IS_ITEM -> \
           inbound_batch(OTHER(ME), region[ME].flight[i], 1); DID("an item of %d comes\n") } \
    :: d_step { !is_over && region[ME].flight[i].state == IS_ITEM -> \
           inbound_batch(OTHER(ME), region[ME].flight[i], 0); DID("an item of %d comes, not for the last time\n") } \
    :: d_step { !is_over && region[ME].flight[i].state == IS_ANSWER -> \
           outcome_batch(ME, region[ME].flight[i]); DID("%d records an answer\n") }

active [2] proctype Member() {
end:
    do
    :: d_step { !is_over && SECRET(ME).suffix == 0 && last_suffix < SECRETS ->
           secret_create(ME); DID("%d secret_create\n") }
    :: d_step { !is_over && IS_WRITABLE(ME) && changes < CHANGES ->
           secret_put(ME); DID("%d secret_put\n") }
    :: d_step { !is_over && IS_WRITABLE(ME) && LINK(ME).generation == 0 ->
           secret_delete(ME); DID("%d secret_delete\n") }
    :: d_step { !is_over && IS_WRITABLE(ME) && (LINK(ME).generation != 0 || MAY_LINK) ->
           links_add(ME, 0); DID("%d links_add\n") }
    :: d_step { !is_over && IS_WRITABLE(ME) &&
                (LINK(ME).generation == 0 -> MAY_LINK : !LINK(ME).force && changes < CHANGES) ->
           links_add(ME, 1); DID("%d links_add with force\n") }
    :: d_step { !is_over && LINK(ME).generation != 0 ->
           links_remove(ME); DID("%d links_remove\n") }
    :: d_step { !is_over && SECRET(ME).origin == REPLICA_OF ->
           secret_promote(ME); DID("%d secret_promote\n") }
    SEND(0, 1)
    CARRY(0)
#if SECRETS > 1
    SEND(0, 2)
#endif
#if FLIGHTS > 1
    SEND(1, 1)
    CARRY(1)
#if SECRETS > 1
    SEND(1, 2)
#endif
#endif
    :: d_step { ME == 0 && !is_over -> spec_end() }
    od
}
