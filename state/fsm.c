#include "state/fsm.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "state/commands/envelope.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/lives.h"
#include "storage/recent_changes.h"
#include "storage/txn.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FSM_RESULTS_FIRST = 64, FSM_BYTES_PER_WRITE = 4 * 1024 * 1024 };

struct fsm_result {
    uint64_t index;
    unsigned place;
    Redoubt__Result *result;
};

struct fsm {
    struct txn *txn;
    uint64_t applied;
    char region[LIMIT_REGION_NAME + 1]; /* of the state; empty before the first command */
    char own_region[LIMIT_REGION_NAME + 1];
    unsigned level;                  /* of the state; 0: to be looked up */
    uint64_t revisions, generations; /* as in apply_context */
    struct fsm_result
        *results; /* of the write that is being built; delivered once it is committed */
    size_t n_results;
    size_t room;
    char dirty[LIMIT_PEERS][LIMIT_REGION_NAME + 1];
    size_t n_dirty;
    bool dirty_overflow;
    struct due_entry due[TXN_DUE_MAX];
    bool has_new_peers, has_changed_secrets; /* in the write that is being built */
};

/* A state of a newer release may hold what this one would misread, and the log what it cannot
 * apply; one that is too old needs commands which this release has no more. */
enum errc fsm_check_level(const struct view *view, struct err *err) {
    Redoubt__Region *record = NULL;
    enum errc code = view_region(view, &record);
    unsigned level;

    if (code != OK) {
        return err_set(err, code, "cannot read the state: %s", errc_sentence(code));
    }
    if (record == NULL) {
        return OK;
    }
    level = record->level;
    redoubt__region__free_unpacked(record, NULL);
    if (level > command_levels.newest) {
        return err_set(err, ERR_LEVEL,
                       "the data folder is at level %u, but this release of Redoubt supports "
                       "levels up to %u. Nothing was changed. Start the newer release",
                       level, command_levels.newest);
    }
    if (level < command_levels.oldest) {
        return err_set(err, ERR_LEVEL,
                       "the data folder is at level %u, but this release of Redoubt needs at least "
                       "level %u. Nothing was changed. Start release %s on all nodes of the "
                       "region, run `redoubt node raise-level`, then start this release",
                       level, command_levels.oldest, command_levels.raised_by);
    }
    return OK;
}

/* What numbers the present life gives out. */
static enum errc learn_life(struct fsm *fsm) {
    Redoubt__Lives *lives = NULL;
    enum errc code = view_lives(txn_view(fsm->txn), &lives);

    if (lives != NULL && lives->n_items > 0) {
        const Redoubt__Life *life = lives->items[lives->n_items - 1];
        fsm->revisions = life->revisions;
        fsm->generations = life->generations;
    }
    redoubt__lives__free_unpacked(lives, NULL);
    return code;
}

static enum errc fsm_load(struct fsm *fsm, struct err *err) {
    const struct view *view = txn_view(fsm->txn);
    Redoubt__Region *record = NULL;
    enum errc code;

    code = view_applied(view, &fsm->applied);
    if (code == OK) {
        code = view_region(view, &record);
    }
    if (code != OK) {
        return err_set(err, code, "cannot read the state: %s", errc_sentence(code));
    }
    if (record != NULL) {
        (void)snprintf(fsm->region, sizeof(fsm->region), "%s", record->name ? record->name : "");
        redoubt__region__free_unpacked(record, NULL);
        if (strcmp(fsm->region, fsm->own_region) != 0) {
            return err_set(
                err, ERR_INVALID_PARAMETER,
                "the data folder belongs to region '%s', but this node is configured for '%s'",
                fsm->region, fsm->own_region);
        }
    }
    code = view_level(view, &fsm->level);
    if (code == OK) {
        code = learn_life(fsm);
    }
    if (code != OK) {
        return err_set(err, code, "cannot read the state: %s", errc_sentence(code));
    }
    return fsm_check_level(view, err);
}

enum errc fsm_open(struct engine *engine, const char *region, struct fsm **ret, struct err *err) {
    struct fsm *fsm = calloc(1, sizeof(*fsm));
    enum errc code;

    if (fsm == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    (void)snprintf(fsm->own_region, sizeof(fsm->own_region), "%s", region);
    fsm->txn = txn_new(engine);
    code = fsm_load(fsm, err);
    if (code != OK) {
        fsm_close(fsm);
        return code;
    }
    *ret = fsm;
    return OK;
}

void fsm_close(struct fsm *fsm) {
    if (fsm == NULL) {
        return;
    }
    txn_free(fsm->txn);
    free(fsm->results);
    free(fsm);
}

uint64_t fsm_applied(const struct fsm *fsm) {
    return fsm->applied;
}

unsigned fsm_level(const struct fsm *fsm) {
    return fsm->level;
}

bool fsm_has_region(const struct fsm *fsm) {
    return fsm->region[0] != '\0';
}

static void keep_result(struct fsm *fsm, uint64_t index, unsigned place, Redoubt__Result *result) {
    if (fsm->n_results == fsm->room) {
        size_t room = fsm->room ? fsm->room * 2 : FSM_RESULTS_FIRST;
        struct fsm_result *results = realloc(fsm->results, room * sizeof(*results));
        CHECK(results != NULL);
        fsm->results = results;
        fsm->room = room;
    }
    fsm->results[fsm->n_results++] = (struct fsm_result){index, place, result};
}

static void keep_dirty(void *arg, const char *region) {
    struct fsm *fsm = arg;

    if (fsm->n_dirty == LIMIT_PEERS) {
        fsm->dirty_overflow = true; /* then everything is called dirty */
        return;
    }
    (void)snprintf(fsm->dirty[fsm->n_dirty++], sizeof(fsm->dirty[0]), "%s", region);
}

/* A command that this release cannot apply: going on would make this node's state differ from its
 * peers'. */
static void stop_before_fork(enum errc code, uint64_t index, unsigned place) {
    LOG_ERROR("fsm.cannot_apply", F_U64("index", index), F_U64("place", place),
              F_STR("reason", code == ERR_LEVEL
                                  ? "the log holds a command that this release does not support. "
                                    "Install the release that wrote the log"
                                  : "a committed command does not match its checksum or format"));
    abort();
}

/* Known but behind a command that changes it. */
static unsigned region_level(struct fsm *fsm) {
    if (fsm->level == 0) {
        CHECK(view_level(txn_view(fsm->txn), &fsm->level) == OK);
    }
    return fsm->level;
}

static struct apply_context context_at(struct fsm *fsm, uint64_t index, unsigned place) {
    struct apply_context context = {
        .region = fsm->region, .level = region_level(fsm), .seq = index << SEQ_PLACE_BITS | place};

    if (context.level >= LEVEL_OF_LIVES) {
        context.revisions = fsm->revisions;
        context.generations = fsm->generations;
    }
    return context;
}

/* The command runs at the applied index, so its response names no log position that may be lost. */
enum rehearsal fsm_rehearse(struct fsm *fsm, const uint8_t *data, size_t len,
                            Redoubt__Result **ret) {
    size_t used = 0;

    *ret = NULL;
    if (!fsm_has_region(fsm)) {
        return REHEARSAL_NEWS;
    }
    const struct apply_context context = context_at(fsm, fsm->applied, 0);

    txn_begin_rehearsal(fsm->txn);
    const enum errc code = command_apply(fsm->txn, &context, data, len, &used, ret);
    const enum rehearsal change = txn_end_rehearsal(fsm->txn);

    if (change != REHEARSAL_NEWS && code == OK && (*ret)->code == OK) {
        return change;
    }
    command_result_free(*ret);
    *ret = NULL;
    return REHEARSAL_NEWS;
}

static void apply_commands(struct fsm *fsm, uint64_t index, const struct core_entry *entry) {
    size_t at = 0;
    unsigned place = 0;

    while (at < entry->len) {
        const struct apply_context context = context_at(fsm, index, place);
        Redoubt__Result *result = NULL;
        size_t used = 0;
        const enum errc code =
            command_apply(fsm->txn, &context, entry->data + at, entry->len - at, &used, &result);

        if (code != OK) {
            stop_before_fork(code, index, place);
        }
        metric_add_at(METRIC_FSM_COMMANDS, envelope_type(entry->data + at), 1);
        keep_result(fsm, index, place, result);
        if (envelope_type(entry->data + at) == COMMAND_SET_LEVEL ||
            envelope_type(entry->data + at) == COMMAND_REGION_INIT) {
            fsm->level = 0;
        }
        fsm->has_new_peers = fsm->has_new_peers ||
                             envelope_type(entry->data + at) == COMMAND_PEER_SET ||
                             envelope_type(entry->data + at) == COMMAND_KNOWN_NODES_SET ||
                             envelope_type(entry->data + at) == COMMAND_PEER_REMOVE;
        at += used;
        place++;
    }
    metric_observe(METRIC_LOG_ENTRY_COMMANDS, place);
}

/* A leader's first entry of its term. A region of a former level has no lives; one that has no name
 * yet begins, and another region of its name may have been there before. */
static void open_term(struct fsm *fsm, uint64_t index, const struct core_entry *entry) {
    struct core_life life;
    const bool is_new_life = core_entry_life(entry, &life) &&
                             (!fsm_has_region(fsm) || region_level(fsm) >= LEVEL_OF_LIVES);

    if (is_new_life) {
        life_begin(fsm->txn, index, &life);
        CHECK(learn_life(fsm) == OK);
    }
    groups_begin_term(fsm->txn, entry->term, fsm->revisions,
                      !is_new_life                          ? TERM_AFTER_ELECTION
                      : core_life_is_restored(&life, index) ? TERM_AFTER_RESTORE
                                                            : TERM_AFTER_RESTART);
}

/* The region's name is a constant of the state once its first command was applied; its level
 * changes with few commands. */
static void learn_region(struct fsm *fsm) {
    Redoubt__Region *record = NULL;

    if (!fsm_has_region(fsm)) {
        CHECK(view_region(txn_view(fsm->txn), &record) == OK);
        if (record != NULL) {
            (void)snprintf(fsm->region, sizeof(fsm->region), "%s",
                           record->name ? record->name : "");
            redoubt__region__free_unpacked(record, NULL);
        }
        fsm->level = 0;
    }
    (void)region_level(fsm);
}

static void commit(struct fsm *fsm, uint64_t index, const struct fsm_callbacks *callbacks) {
    const char *group_changes = txn_group_changes(fsm->txn);
    size_t n_due = 0;

    if (callbacks->due == NULL || !txn_due_entries(fsm->txn, fsm->due, &n_due)) {
        txn_each_dirty_region(fsm->txn, keep_dirty, fsm);
    }
    txn_commit(fsm->txn, index);
    fsm->applied = index;
    if (fsm->has_new_peers && callbacks->peers != NULL) {
        callbacks->peers(callbacks->arg);
    }
    fsm->has_new_peers = false;
    if (fsm->has_changed_secrets && callbacks->secrets != NULL) {
        callbacks->secrets(callbacks->arg);
    }
    fsm->has_changed_secrets = false;
    for (size_t i = 0; i < fsm->n_results; i++) {
        struct fsm_result *kept = &fsm->results[i];
        callbacks->result(callbacks->arg, kept->index, kept->place, kept->result);
    }
    fsm->n_results = 0;
    for (size_t i = 0; i < n_due; i++) {
        callbacks->due(callbacks->arg, fsm->due[i].region, &fsm->due[i].key);
    }
    if (fsm->dirty_overflow) {
        callbacks->dirty(callbacks->arg, NULL);
    }
    for (size_t i = 0; i < fsm->n_dirty; i++) {
        callbacks->dirty(callbacks->arg, fsm->dirty[i]);
    }
    if (group_changes != NULL) {
        callbacks->dirty(callbacks->arg, group_changes);
    }
    fsm->n_dirty = 0;
    fsm->dirty_overflow = false;
}

void fsm_apply(struct fsm *fsm, uint64_t first, const struct core_entry *entries, size_t n,
               const struct fsm_callbacks *callbacks) {
    uint64_t began_us = metric_clock_us();
    size_t bytes = 0;

    CHECK(first == fsm->applied + 1);
    for (size_t i = 0; i < n; i++) {
        if (entries[i].type == CORE_COMMAND) {
            apply_commands(fsm, first + i, &entries[i]);
            learn_region(fsm);
            bytes += entries[i].len;
        } else if (entries[i].type == CORE_BARRIER) {
            open_term(fsm, first + i, &entries[i]);
        }
        if (callbacks->secrets != NULL && recent_end_entry(fsm->txn, first + i)) {
            fsm->has_changed_secrets = true;
        }
        if (bytes >= FSM_BYTES_PER_WRITE || i + 1 == n) {
            commit(fsm, first + i, callbacks);
            bytes = 0;
        }
    }
    metric_observe_us(METRIC_FSM_APPLY_SECONDS, metric_clock_us() - began_us);
}
