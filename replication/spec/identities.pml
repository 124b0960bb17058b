/* A SPIN model of how the identities travel between the members of their group (../GROUPS.md).
 *
 * The whole directory is one item of the group, so groups.pml with IDENTITIES decides which state wins.
 * This model covers the transfer of that item: deltas, full copies, marks and staging. Promises, takeovers
 * and rewinds are single steps, and a candidate may take over at any time.
 *
 * An entry is one bit, which says whether the entry exists. A change creates or deletes one or two entries.
 * A sender may choose any of its marks, or none. That covers dropped marks and an outdated report.
 * With RECORDS, each entry is an access key, whose deletion leaves a record. The model leaves out the
 * exchange of records outside the pages, because a region may be lost before anybody has asked it.
 *
 * The model claims:
 *   ATOMIC   A member's directory is always a state that some primary had.
 *   EXACT    After a commit, the receiver has the directory that the sender had when it wrote the last page.
 *   RECORDED A member has the record of every deletion that has led to its directory.
 *
 * Each inline has the name of the function that it models, unless its name begins with spec_.
 */

/* ---- Bounds. Each one counts events in all regions together. ---- */

#ifndef ENTRIES
#define ENTRIES 2 /* with 3, a change touches either the first entry or both of the others */
#endif
#ifndef CHANGES
#define CHANGES 2
#endif
#ifndef CANDIDACIES
#define CANDIDACIES 1
#endif
#ifndef RESTORES
#define RESTORES 0 /* at most 1 */
#endif
#ifndef DELAYS
#define DELAYS 0 /* at most 1: a page that may arrive at any later time, and repeatedly */
#endif
#ifndef MEMBERS
#define MEMBERS 3
#endif
#ifndef RECORDS
#define RECORDS 0
#endif
#define STAMPS (CHANGES + CANDIDACIES + 1)

/* ---- State ---- */

/* Epochs are numbered in their order. Member 0 is the primary of epoch 0. */
typedef Epoch {
    byte primary;
    byte life;
    byte parent;
    byte fork
};

/* A transfer continues with the entries from `next_entry` on, and then with the rows above `after`. */
typedef Transfer {
    byte is_open;
    byte sender;
    byte life;
    byte is_copy;
    byte next_entry;
    byte after;
    byte names; /* a bit for each entry that has been sent */
    byte values
};

typedef Member {
    byte promised;
    byte epoch;
    byte stamp; /* for a suspect state, the stamp up to which the member agrees with its history */
    byte ballot;
    byte is_suspect;
    byte directory;
    byte deleted; /* only for the claims: a bit for each entry that was deleted on the way to `directory` */
    byte records; /* a bit for each entry whose deletion has a record */
    byte revision;
    byte row[ENTRIES]; /* the local revision of the entry's latest change */
    byte mark[STAMPS]; /* one more than the local revision, or 0 */
    Transfer staged
};

typedef Page {
    byte to;
    byte promised;
    byte epoch;
    byte stamp;
    byte ballot;
    byte is_suspect;
    byte is_first;
    byte is_last;
    byte base;       /* the stamp of the sender's mark, on the first page of a delta */
    byte from_entry; /* the position at which a later page begins */
    byte from_row;
    byte records;
    byte directory; /* only for the claims */
    byte deleted;   /* only for the claims */
    Transfer part
};

#define BACKUP MEMBERS
Epoch epochs[CANDIDACIES + 1];
Member member[MEMBERS + RESTORES];
#if DELAYS
Page delayed;
#endif
byte backup_of = MEMBERS;
byte changes, candidacies, restores, delays;
byte states_of_primaries; /* only for the claims: a bit for each directory */

/* The next step. These variables are zero between steps. */
byte actor, peer, step, choice;
bool is_partial, is_delayed;

/* Temporary values are not part of the state. A breadth-first search cannot leave them out. */
#ifdef TELL
#define SCRATCH
#else
#define SCRATCH hidden
#endif
SCRATCH Page m;
SCRATCH byte i, j, n, point, recorded;

#define R(r) member[r]
#define BIT(b) (1 << (b))
#define HAS(set, b) ((set) >> (b) & 1)
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define EACH_ENTRY for (n : 0 .. ENTRIES - 1)
#define EACH_STAMP for (i : 0 .. STAMPS - 1)
#define LIFE(r) (r == backup_of -> restores : 0)
#define OWNS_PROMISE(r) (epochs[R(r).promised].primary == r && epochs[R(r).promised].life == LIFE(r))
#define IS_PRIMARY(r) (OWNS_PROMISE(r) && R(r).promised == R(r).epoch)
#define IS_CANDIDATE(r) (OWNS_PROMISE(r) && R(r).promised != R(r).epoch)

inline spec_copy_transfer(target, source) {
    target.is_open = source.is_open; target.sender = source.sender; target.life = source.life; target.is_copy = source.is_copy;
    target.next_entry = source.next_entry; target.after = source.after; target.names = source.names; target.values = source.values
}

inline spec_clear_transfer(t) {
    t.is_open = 0; t.sender = 0; t.life = 0; t.is_copy = 0; t.next_entry = 0; t.after = 0; t.names = 0; t.values = 0
}

/* ---- Transitions of one member ---- */

inline identities_drop_transfer(r) {
    spec_clear_transfer(R(r).staged)
}

inline spec_clear_marks(r) {
    EACH_STAMP { R(r).mark[i] = 0 }
}

inline spec_write_rows(r, entries) {
    EACH_ENTRY {
        if
        :: HAS(entries, n) -> R(r).revision++; R(r).row[n] = R(r).revision
        :: else
        fi
    }
}

inline spec_stamp(r) {
    R(r).stamp++;
    R(r).ballot = R(r).epoch * STAMPS + R(r).stamp;
    R(r).mark[R(r).stamp] = R(r).revision + 1
}

inline spec_change(r, entries) {
    changes++;
#if RECORDS
    R(r).deleted = R(r).deleted | R(r).directory & entries;
    R(r).records = R(r).records | R(r).directory & entries;
#endif
    R(r).directory = R(r).directory ^ entries;
    states_of_primaries = states_of_primaries | BIT(R(r).directory);
    spec_write_rows(r, entries);
    spec_stamp(r)
}

inline group_promise(r, e) {
    R(r).promised = e;
#ifndef PLANT_STAGING_SURVIVES_PROMISE
    identities_drop_transfer(r)
#endif
}

inline identities_rewind(r) {
    R(r).stamp = point;
    R(r).is_suspect = 1;
#ifndef PLANT_REWIND_KEEPS_MARKS
    spec_clear_marks(r);
#endif
    identities_drop_transfer(r)
}

inline group_adopt_history(r, other) {
    point = 255;
    i = R(r).epoch;
    j = other;
    do
    :: i > j -> point = MIN(point, epochs[i].fork); i = epochs[i].parent
    :: j > i -> point = MIN(point, epochs[j].fork); j = epochs[j].parent
    :: else -> break
    od;
    R(r).epoch = other;
    if
    :: R(r).stamp > point -> identities_rewind(r)
    :: else
    fi
}

inline group_merge(r, other) {
    if
    :: R(other).promised > R(r).promised -> group_promise(r, R(other).promised)
    :: else
    fi;
    if
    :: R(other).epoch > R(r).epoch -> group_adopt_history(r, R(other).epoch)
    :: else
    fi
}

/* The new primary settles: a suspect state gets a new stamp. */
inline group_take_over(r) {
    epochs[R(r).promised].parent = R(r).epoch;
    epochs[R(r).promised].fork = R(r).stamp;
    R(r).epoch = R(r).promised;
    identities_drop_transfer(r);
    if
    :: R(r).is_suspect -> R(r).is_suspect = 0; spec_stamp(r)
    :: else
    fi
}

/* ---- Transfers ---- */

/* A page begins a delta from the mark with the stamp `choice`, or does one of the following. */
#define BEGIN_COPY STAMPS
#define CONTINUE (STAMPS + 1)

/* The first page of a copy has all records, and every other page has those of its names. */
inline deactivation_page_add(a) {
#if defined(PLANT_COPY_WITHOUT_RECORDS)
    m.records = R(a).records & m.part.names
#elif defined(PLANT_CHANGES_WITHOUT_RECORDS)
    m.records = (choice == BEGIN_COPY -> R(a).records : 0)
#else
    m.records = (choice == BEGIN_COPY -> R(a).records : R(a).records & m.part.names)
#endif
}

inline spec_write_page(a, b) {
    m.to = b; m.promised = R(a).promised; m.epoch = R(a).epoch;
    m.stamp = R(a).stamp; m.ballot = R(a).ballot; m.is_suspect = R(a).is_suspect; m.directory = R(a).directory;
    m.is_first = (choice != CONTINUE);
    m.base = (choice < STAMPS -> choice : 0);
    m.part.is_open = 1; m.part.sender = a; m.part.life = LIFE(a); m.part.names = 0;
    if
    :: choice == CONTINUE -> m.part.is_copy = R(b).staged.is_copy; m.from_entry = R(b).staged.next_entry; m.from_row = R(b).staged.after
    :: choice == BEGIN_COPY -> m.part.is_copy = 1; m.from_entry = 0; m.from_row = R(a).revision
    :: else -> m.part.is_copy = 0; m.from_entry = ENTRIES; m.from_row = R(a).mark[choice] - 1
    fi;

    /* A partial page has one entry or one row. */
    m.part.next_entry = (is_partial && m.from_entry < ENTRIES -> m.from_entry + 1 : ENTRIES);
    m.part.after = (is_partial && m.from_entry < ENTRIES -> m.from_row : R(a).revision);
    EACH_ENTRY { m.part.after = (is_partial && R(a).row[n] > m.from_row -> MIN(m.part.after, R(a).row[n]) : m.part.after) }
    m.is_last = (m.part.next_entry == ENTRIES && m.part.after == R(a).revision);
#ifdef PLANT_COPY_WITHOUT_CHANGES
    m.is_last = m.is_last || m.part.is_copy && m.part.next_entry == ENTRIES;
#endif
    EACH_ENTRY {
        if
        :: n >= m.from_entry && n < m.part.next_entry && HAS(R(a).directory, n) || R(a).row[n] > m.from_row && R(a).row[n] <= m.part.after ->
            m.part.names = m.part.names | BIT(n)
        :: else
        fi
    }
    m.part.values = R(a).directory & m.part.names;
    m.deleted = R(a).deleted;
    deactivation_page_add(a)
}

/* Adds the earlier pages to `m.part`, which then holds the whole transfer. */
inline identities_stage(r) {
    if
    :: !m.is_first ->
        m.part.values = m.part.values | R(r).staged.values & ~m.part.names;
        m.part.names = m.part.names | R(r).staged.names
    :: else
    fi;
    if
    :: !m.is_last ->
        spec_copy_transfer(R(r).staged, m.part);
#ifdef PLANT_PAGES_NOT_STAGED
        R(r).directory = R(r).directory & ~m.part.names | m.part.values
#endif
    :: else
    fi
}

/* Each received name gets a row, even if the entry does not change. Another member may have a state
 * from between the two marks, in which the entry is different. */
inline identities_commit(r) {
    recorded = m.part.names;
#if defined(PLANT_UNKNOWN_DELETION_FORGOTTEN)
    recorded = recorded & (R(r).directory | m.part.values);
#elif defined(PLANT_EQUAL_ENTRY_FORGOTTEN)
    recorded = recorded & ~(R(r).directory & m.part.values);
#endif
    if
    :: m.part.is_copy ->
        R(r).directory = m.part.values;
        R(r).revision++;
        EACH_ENTRY { R(r).row[n] = 0 }
#ifndef PLANT_COPY_KEEPS_MARKS
        spec_clear_marks(r)
#endif
    :: else ->
        R(r).directory = R(r).directory & ~m.part.names | m.part.values;
        spec_write_rows(r, recorded)
    fi;
    assert(R(r).directory == m.directory); /* EXACT */
    R(r).deleted = m.deleted;
    assert((R(r).deleted & ~R(r).records) == 0); /* RECORDED */
    R(r).ballot = m.ballot;
    R(r).is_suspect = m.is_suspect;

    /* A suspect state has no stamp in this history, so it gets no mark. */
    if
    :: !m.is_suspect -> R(r).stamp = m.stamp; R(r).mark[m.stamp] = R(r).revision + 1
#ifdef PLANT_SUSPECT_STATE_MARKED
    :: m.is_suspect -> R(r).mark[m.stamp] = R(r).revision + 1
#else
    :: else
#endif
    fi;
    if
#ifdef PLANT_STAGING_SURVIVES_ITEM
    :: m.is_first
#endif
    :: else -> identities_drop_transfer(r)
    fi
}

/* `source` is a member or a page. */
#define AGREES(source, r) (source.promised == R(r).promised && source.epoch == R(r).epoch)
#define WINS(source, r) (IS_CANDIDATE(r) -> source.ballot > R(r).ballot : !IS_PRIMARY(r) && (R(r).is_suspect || source.stamp > R(r).stamp))

#ifdef PLANT_ANY_SENDER_CONTINUES
#define IS_STAGED_BY(r, a) R(r).staged.is_open
#else
#define IS_STAGED_BY(r, a) (R(r).staged.is_open && R(r).staged.sender == a)
#endif
#ifdef PLANT_STAGING_SURVIVES_RESTORE
#define IS_SAME_LIFE(r) 1
#else
#define IS_SAME_LIFE(r) (R(r).staged.life == m.part.life)
#endif
/* Two copies from one sender differ in the revision at which they began, so that revision is compared too. */
#ifdef PLANT_COPIES_MIXED
#define IS_SAME_ROW(r) (m.from_entry < ENTRIES || R(r).staged.after == m.from_row)
#else
#define IS_SAME_ROW(r) (R(r).staged.after == m.from_row)
#endif
#define CONTINUES(r) \
    (IS_STAGED_BY(r, m.part.sender) && IS_SAME_LIFE(r) && R(r).staged.is_copy == m.part.is_copy && \
     R(r).staged.next_entry == m.from_entry && IS_SAME_ROW(r))

/* The records are merged first, also if the page is then refused. */
inline spec_receive_page(r) {
    R(r).records = R(r).records | m.records;
    j = m.part.is_copy;
    EACH_STAMP { j = j || R(r).mark[i] && i >= m.base }
#ifdef PLANT_BASE_NOT_CHECKED
    j = 1;
#endif
    if
    :: AGREES(m, r) && WINS(m, r) && (m.is_first -> j : CONTINUES(r)) ->
        identities_stage(r);
        if
        :: m.is_last -> identities_commit(r)
        :: else
        fi
    :: else
    fi
}

/* ---- Steps ---- */

#define CHANGE 1
#define SEEK 2
#define TAKE_OVER 3
#define REPORT 4
#define PAGE 5
#define LATE_ARRIVAL 6
#define BACK_UP 7
#define RESTORE 8
#define IDLE 9

inline spec_copy_page(target, source) {
    target.to = source.to; target.promised = source.promised; target.epoch = source.epoch; target.stamp = source.stamp;
    target.ballot = source.ballot; target.is_suspect = source.is_suspect; target.is_first = source.is_first;
    target.is_last = source.is_last; target.base = source.base; target.from_entry = source.from_entry;
    target.from_row = source.from_row; target.directory = source.directory; target.deleted = source.deleted;
    target.records = source.records;
    spec_copy_transfer(target.part, source.part)
}

inline spec_copy_member(target, source) {
    R(target).promised = R(source).promised; R(target).epoch = R(source).epoch; R(target).stamp = R(source).stamp;
    R(target).ballot = R(source).ballot; R(target).is_suspect = R(source).is_suspect;
    R(target).directory = R(source).directory; R(target).revision = R(source).revision;
    R(target).deleted = R(source).deleted; R(target).records = R(source).records;
    EACH_ENTRY { R(target).row[n] = R(source).row[n] }
    EACH_STAMP { R(target).mark[i] = R(source).mark[i] }
    spec_copy_transfer(R(target).staged, R(source).staged)
}

inline spec_take_step() {
    if
    :: step == CHANGE -> spec_change(actor, choice)
    :: step == SEEK ->
        candidacies++;
        epochs[candidacies].primary = actor;
        epochs[candidacies].life = LIFE(actor);
        group_promise(actor, candidacies)
    :: step == TAKE_OVER -> group_take_over(actor)
    :: step == REPORT -> group_merge(peer, actor)
    :: step == PAGE && !is_delayed -> spec_write_page(actor, peer); spec_receive_page(peer)
#if DELAYS
    :: step == PAGE && is_delayed -> spec_write_page(actor, peer); spec_copy_page(delayed, m); delays++
    :: step == LATE_ARRIVAL -> spec_copy_page(m, delayed); spec_receive_page(actor)
#endif
#if RESTORES
    :: step == BACK_UP -> backup_of = actor; spec_copy_member(BACKUP, actor)
    :: step == RESTORE -> restores++; spec_copy_member(actor, BACKUP)
#endif
    :: else
    fi
}

#ifdef TELL
inline spec_tell() {
    printf("step %d of member %d with member %d, choice %d, partial %d, delayed %d\n", step, actor, peer, choice, is_partial, is_delayed);
    for (i : 0 .. MEMBERS - 1) {
        printf("    %d: epoch %d promised %d stamp %d suspect %d directory %d revision %d staged %d\n", i, R(i).epoch, R(i).promised,
               R(i).stamp, R(i).is_suspect, R(i).directory, R(i).revision, R(i).staged.is_open)
    }
    m.to = 0; m.promised = 0; m.epoch = 0; m.stamp = 0; m.ballot = 0; m.is_suspect = 0; m.is_first = 0; m.is_last = 0;
    m.base = 0; m.from_entry = 0; m.from_row = 0; m.directory = 0; m.deleted = 0; m.records = 0;
    spec_clear_transfer(m.part);
    i = 0; j = 0; n = 0; point = 0; recorded = 0
}
#else
#define spec_tell() skip
#endif

inline spec_choose_page() {
    step = PAGE;
    if
    :: choice = BEGIN_COPY
    :: IS_STAGED_BY(peer, actor) && (R(peer).staged.is_copy || !R(actor).is_suspect) -> choice = CONTINUE
    :: !R(actor).is_suspect ->
        choice = R(actor).stamp;
        do
        :: choice -> choice--
        :: break
        od;
        choice = (R(actor).mark[choice] -> choice : BEGIN_COPY)
    fi;
    if
    :: is_partial = 1
    :: skip
    fi;
    if
    :: delays < DELAYS -> is_delayed = 1
    :: skip
    fi
}

inline spec_choose_step() {
    if
    :: actor = 0
    :: actor = 1
    :: MEMBERS > 2 -> actor = 2
    fi;
    if
    :: if
       :: peer = (actor + 1) % MEMBERS
       :: MEMBERS > 2 -> peer = (actor + 2) % MEMBERS
       fi;
       if
       :: R(actor).promised > R(peer).promised || R(actor).epoch > R(peer).epoch -> step = REPORT
       :: AGREES(R(actor), peer) && (IS_PRIMARY(actor) || IS_CANDIDATE(peer)) && WINS(R(actor), peer) -> spec_choose_page()
       :: else -> step = IDLE
       fi
    :: IS_PRIMARY(actor) && changes < CHANGES ->
        step = CHANGE;
        if
        :: choice = 1
        :: ENTRIES == 2 -> choice = 2
        :: choice = (ENTRIES == 2 -> 3 : 6)
        fi
    :: !OWNS_PROMISE(actor) && candidacies < CANDIDACIES -> step = SEEK
    :: IS_CANDIDATE(actor) -> step = TAKE_OVER
    :: RESTORES && backup_of == MEMBERS -> step = BACK_UP
    :: restores < RESTORES && backup_of == actor -> step = RESTORE
#if DELAYS
    :: delays && delayed.to == actor -> step = LATE_ARRIVAL
#endif
    fi
}

active proctype Identities() {
    /* At first only entry 0 exists. */
    d_step {
        for (i : 0 .. MEMBERS - 1) { R(i).directory = 1; R(i).mark[0] = 1 }
        states_of_primaries = BIT(1)
    }
    do
    :: atomic {
        spec_choose_step();
        d_step {
            spec_take_step();
            for (i : 0 .. MEMBERS - 1) { assert(HAS(states_of_primaries, R(i).directory)) } /* ATOMIC */
            spec_tell();
            actor = 0; peer = 0; step = 0; choice = 0; is_partial = 0; is_delayed = 0
        }
    }
    od
}
