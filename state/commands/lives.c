#include "state/commands/lives.h"

#include "base/limits.h"
#include "state/commands/state.h"

#include <string.h>

/* Each incarnation derives its first revision and its first link generation from its start time in
 * milliseconds. Both are therefore higher than those of any earlier incarnation, even one that a
 * restore has erased. This assumes that, on average, a secret changes at most once per millisecond,
 * and the log grows by at most one entry per millisecond. */
enum { GENERATIONS_A_MS_BITS = 22 }; /* each log entry has 2^22 generations to assign */
/* Generations count from 2020-01-01 instead of 1970, so that they fit into 63 bits. */
static const int64_t generations_begin_ms = 1577836800000;
static const int64_t revision_max = INT64_C(1) << 53; /* JSON parsers round larger integers */
/* If the clock shows a time before the start of the previous incarnation, the new incarnation is
 * assumed to start 1 to HOURS_APART hours after that start. The number of hours comes from the new
 * incarnation's random id, so that two restores of one backup are unlikely to share revisions. */
static const uint64_t life_of_unknown_length = 3600 * 1000;
enum { HOURS_APART = 4096 };

Redoubt__Lives *state_lives(struct txn *txn) {
    Redoubt__Lives *lives = NULL;

    CHECK(view_lives(txn_view(txn), &lives) == OK);
    return lives;
}

Redoubt__Life *lives_add(Redoubt__Lives *lives, uint64_t id, uint64_t since) {
    Redoubt__Life *life = message_new(&redoubt__life__descriptor);

    life->has_id = true;
    life->id = id;
    life->has_since = true;
    life->since = since;
    if (lives->n_items == LIVES_MAX) {
        redoubt__life__free_unpacked(lives->items[0], NULL);
        lives->n_items--;
        memmove(lives->items, lives->items + 1, lives->n_items * sizeof(struct Redoubt__Life *));
    }
    lives->items = must_realloc(lives->items, lives->n_items + 1, sizeof(struct Redoubt__Life *));
    lives->items[lives->n_items++] = life;
    return life;
}

/* Returns the offset to add to link generations. It gives a link created at log position `index` a
 * higher generation than any link created before `now_ms`, even one that a restore has erased. */
static uint64_t generations_at(uint64_t index, int64_t now_ms, uint64_t former) {
    uint64_t from = now_ms <= generations_begin_ms
                        ? 0
                        : (uint64_t)(now_ms - generations_begin_ms) << GENERATIONS_A_MS_BITS;
    uint64_t grown = index << GENERATIONS_A_MS_BITS;
    uint64_t added = from > grown ? from - grown : 0;

    return added > former ? added : former;
}

/* Records a skipped range of revisions. If the list is full, merges the two oldest ranges. */
static void add_gap(Redoubt__Gap ***items, size_t *n, uint64_t after, uint64_t before) {
    Redoubt__Gap *gap = message_new(&redoubt__gap__descriptor);

    gap->has_after = true;
    gap->after = after;
    gap->has_before = true;
    gap->before = before;
    if (*n >= GAPS_MAX) {
        (*items)[1]->after = (*items)[0]->after;
        redoubt__gap__free_unpacked((*items)[0], NULL);
        (*n)--;
        memmove(*items, *items + 1, *n * sizeof(struct Redoubt__Gap *));
    }
    *items = must_realloc(*items, *n + 1, sizeof(struct Redoubt__Gap *));
    (*items)[(*n)++] = gap;
}

void directory_raise_revision(Redoubt__Directory *directory, uint64_t revisions) {
    uint64_t former = directory->revision;

    directory->has_revision = true;
    directory->revision = former + 1 > revisions ? former + 1 : revisions;
    add_gap(&directory->gaps, &directory->n_gaps, former, directory->revision);
}

/* Raises the revision of the IAM identities (the "directory") as soon as an incarnation begins,
 * without waiting for a change. If another region then polls with a revision inside the skipped
 * range, it learns that its copy contains changes that a restore has erased in this region. */
static void raise_directory(struct txn *txn, uint64_t revisions) {
    Redoubt__Directory *directory = NULL;

    CHECK(view_directory(txn_view(txn), &directory) == OK);
    if (directory != NULL) {
        directory_raise_revision(directory, revisions);
        txn_put_directory(txn, directory);
        redoubt__directory__free_unpacked(directory, NULL);
    }
}

void life_begin(struct txn *txn, uint64_t index, const struct core_life *begun) {
    AUTO(lives_release) Redoubt__Lives *lives = state_lives(txn);
    uint64_t revisions, generations;
    Redoubt__Life *life;

    if (lives == NULL) {
        lives = message_new(&redoubt__lives__descriptor);
        (void)lives_add(lives, 0, 0);
    }
    life = lives->items[lives->n_items - 1];
    /* No revision of the previous incarnation may be reused, even if the clock was set back. */
    revisions =
        begun->began_ms > 0 && begun->began_ms < revision_max ? (uint64_t)begun->began_ms : 0;
    if (revisions <= life->revisions) {
        revisions = life->revisions + (1 + begun->id % HOURS_APART) * life_of_unknown_length;
    }
    generations = generations_at(index, (int64_t)revisions, life->generations);
    life = lives_add(lives, begun->id, begun->since);
    life->has_revisions = true;
    life->revisions = revisions;
    life->has_generations = true;
    life->generations = generations;
    txn_put_lives(txn, lives);
    raise_directory(txn, revisions);
}

void secret_raise_revision(struct txn *txn, const struct apply_context *context,
                           const char *account, Redoubt__Secret *secret) {
    AUTO(gaps_release) Redoubt__Gaps *gaps = NULL;
    uint64_t former = secret->revision;

    secret->has_revision = true;
    secret->revision = revision_after(context, former);
    if (secret->revision == former + 1) {
        return;
    }
    CHECK(view_gaps(txn_view(txn), account, secret->name, &gaps) == OK);
    if (gaps == NULL) {
        gaps = message_new(&redoubt__gaps__descriptor);
    }
    add_gap(&gaps->items, &gaps->n_items, former, secret->revision);
    txn_put_gaps(txn, account, secret->name, gaps);
}

static Redoubt__Discard *discard_of(Redoubt__Gaps *gaps, const char *region) {
    Redoubt__Discard *discard;

    for (size_t i = 0; i < gaps->n_discards; i++) {
        if (strcmp(gaps->discards[i]->region, region) == 0) {
            return gaps->discards[i];
        }
    }
    /* A secret has at most LIMIT_REPLICAS links, so a full list has a record of a removed link.
     * Make room by dropping the oldest record. */
    if (gaps->n_discards == LIMIT_REPLICAS) {
        redoubt__discard__free_unpacked(gaps->discards[0], NULL);
        gaps->n_discards--;
        memmove(gaps->discards, gaps->discards + 1,
                gaps->n_discards * sizeof(struct Redoubt__Discard *));
    }
    discard = message_new(&redoubt__discard__descriptor);
    text_set(&discard->region, region);
    gaps->discards =
        must_realloc(gaps->discards, gaps->n_discards + 1, sizeof(struct Redoubt__Discard *));
    gaps->discards[gaps->n_discards++] = discard;
    return discard;
}

void secret_discard_lost(struct txn *txn, const char *account, const Redoubt__Secret *secret,
                         const char *region) {
    AUTO(gaps_release) Redoubt__Gaps *gaps = NULL;
    Redoubt__Discard *discard;

    CHECK(view_gaps(txn_view(txn), account, secret->name, &gaps) == OK);
    if (gaps == NULL) {
        return;
    }
    discard = discard_of(gaps, region);
    discard->has_revision = true;
    discard->revision = secret->revision;
    txn_put_gaps(txn, account, secret->name, gaps);
}

uint64_t revision_after(const struct apply_context *context, uint64_t revision) {
    return revision + 1 > context->revisions ? revision + 1 : context->revisions;
}
