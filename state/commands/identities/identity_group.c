#include "state/commands/identities/identity_group.h"

#include "state/commands/directory_inner.h"
#include "state/commands/groups/group_changes.h"
#include "state/commands/groups/group_epochs.h"
#include "state/commands/groups/group_majority.h"
#include "state/commands/identities/identity_transfer.h"
#include "state/commands/state.h"

#include <string.h>

enum { MARKS_MAX = 16 };

/* --- Marks --- */

/* An older mark can stand in for any mark, at the price of a longer transfer. The mark that goes is
 * the one that leaves the smallest gap for its age, so the marks thin out towards the past. */
static void drop_mark(Redoubt__IdentityLog *log) {
    Redoubt__IdentityMark **marks = log->marks;
    const uint64_t newest = marks[log->n_marks - 1]->stamp;
    uint64_t best = 0;
    size_t at = 1;

    for (size_t i = 1; i + 1 < log->n_marks; i++) {
        const uint64_t score =
            (newest - marks[i]->stamp) / (marks[i + 1]->stamp - marks[i - 1]->stamp + 1);

        at = score > best ? i : at;
        best = score > best ? score : best;
    }
    redoubt__identity_mark__free_unpacked(marks[at], NULL);
    log->n_marks--;
    memmove(marks + at, marks + at + 1, (log->n_marks - at) * sizeof(Redoubt__IdentityMark *));
}

void identities_mark(struct group_work *work, uint64_t stamp, uint64_t revision) {
    Redoubt__IdentityLog *log = work->log->identities;
    Redoubt__IdentityMark *mark = message_new(&redoubt__identity_mark__descriptor);

    FIELD_SET(mark, stamp, stamp);
    FIELD_SET(mark, revision, revision);
    if (log->n_marks == MARKS_MAX) {
        drop_mark(log);
    }
    log->marks = must_realloc(log->marks, log->n_marks + 1, sizeof(Redoubt__IdentityMark *));
    log->marks[log->n_marks++] = mark;
    log->has_agreed = false;
}

void identities_forget_marks(struct group_work *work) {
    Redoubt__IdentityLog *log = work->log->identities;

    while (log->n_marks > 0) {
        redoubt__identity_mark__free_unpacked(log->marks[--log->n_marks], NULL);
    }
}

/* --- Histories --- */

void identities_weigh_history(struct group_work *work, const Redoubt__GroupReport *report) {
    const Redoubt__Group *group = work->group;
    bool may_lose = !group->config->acks_majority;

    if (!work_is_of_identities(work)) {
        return;
    }
    for (size_t i = 0; i < report->n_history; i++) {
        may_lose |= report->history[i]->may_lose &&
                    group_epoch_compare(report->history[i]->epoch, group->epoch) > 0;
    }
    FIELD_SET(work->log->identities, may_lose, may_lose);
}

void identities_rewind(struct group_work *work) {
    Redoubt__IdentityLog *log = work->log->identities;
    const Redoubt__IdentityMark *mark = identity_mark_at(log, work->group->rewind_to);

    if (log->may_lose) {
        FIELD_SET(log, lost_after, mark != NULL ? mark->revision : 0);
    }
    if (mark != NULL) {
        FIELD_SET(log, agreed, mark->revision);
    }
    identities_forget_marks(work);
}

/* --- The directory's head --- */

/* Regions outside the group follow moves. The time of an epoch orders them as the group does. */
static void follow_primary(Redoubt__Directory *directory, const Redoubt__GroupEpoch *epoch) {
    if (directory->move == NULL) {
        directory->move = message_new(&redoubt__directory_move__descriptor);
    }
    text_set(&directory->move->home, epoch->region);
    text_set(&directory->move->source, epoch->region);
    FIELD_SET(directory->move, epoch, (uint64_t)epoch->began_ms);
    FIELD_SET(directory->move, is_of_group, true);
    text_set(&directory->home, epoch->region);
    FIELD_SET(directory, epoch, (uint64_t)epoch->began_ms);
    FIELD_SET(directory, is_grouped, true);
    directory->has_handed_over = directory->handed_over = false;
    directory->has_overruled = directory->overruled = false;
    if (directory->overridden == NULL) {
        text_set(&directory->overridden, ""); /* the leader records the setting later */
    }
}

/* The last takeover stays in force as an ordinary move. */
static void end_membership(Redoubt__Directory *directory, const Redoubt__Group *group,
                           const char *region) {
    directory->has_is_grouped = directory->is_grouped = false;
    directory->has_is_waiting = directory->is_waiting = false;
    directory->move->has_is_of_group = directory->move->is_of_group = !group->config->is_deleted;
    FIELD_SET(directory, overruled,
              strcmp(directory->home, region) != 0 &&
                  texts_are_equal(directory->overridden, region));
}

/* A new epoch and a restart get a stamp too. The members then report the same place as the home. */
static void stamp_changes(struct group_work *work, const Redoubt__Directory *directory,
                          bool has_moved) {
    const Redoubt__IdentityMark *mark = identity_mark_at(work->log->identities, UINT64_MAX);
    const Redoubt__GroupChange change =
        group_change_of(IDENTITY_GROUP, work->context->now_ms, true);

    if (has_moved || mark == NULL || mark->revision != directory->revision) {
        group_log_append(work->txn, work->group->id, &change, NULL);
        identities_mark(work, state_group_head(work->txn, work->group->id), directory->revision);
        work->log->identities->has_lost_after = false;
    }
}

void identities_sync(struct group_work *work) {
    if (!work_is_of_identities(work) || config_is_sealed(work->group->config)) {
        return;
    }
    AUTO(directory_release)
    Redoubt__Directory *directory = state_directory(work->txn, work->context);
    const Redoubt__Group *group = work->group;
    const char *region = work->context->region;
    const enum group_role role = group_role(group, region, NULL);
    const bool is_waiting = role == GROUP_WAITING || !group_is_led_by(group, group->epoch->region);
    const bool has_moved =
        !directory->is_grouped || directory->epoch != (uint64_t)group->epoch->began_ms ||
        strcmp(directory->home, group->epoch->region) != 0 || directory->is_waiting != is_waiting;

    if (group->is_leaving) {
        identities_drop_transfer(work);
        if (directory->is_grouped) {
            end_membership(directory, group, region);
            txn_put_directory(work->txn, directory);
        }
        return;
    }
    if (has_moved) {
        follow_primary(directory, group->epoch);
        FIELD_SET(directory, is_waiting, is_waiting);
        txn_put_directory(work->txn, directory);
    }
    if (role == GROUP_PRIMARY) {
        stamp_changes(work, directory, has_moved);
    }
}

/* --- Commands --- */

/* The command itself refuses a change unless this region is the home and is not waiting. */
void identities_gate_apply(struct txn *txn, const struct apply_context *context,
                           const struct command_kind *kind, const ProtobufCMessage *command,
                           Redoubt__Result *result) {
    kind->apply(txn, context, command, result);
    AUTO(group_work_fini) struct group_work work = group_work_open_identities(txn, context);

    if (result->code != OK || group_role(work.group, context->region, NULL) != GROUP_PRIMARY) {
        return;
    }
    const uint64_t former_head = state_group_head(txn, work.group->id);

    identities_sync(&work);
    if (kind->type == COMMAND_DIRECTORY_CHANGE && work.group->config->acks_majority) {
        group_ticket_for_write(txn, context, work.group, IDENTITY_GROUP, former_head, result);
    }
    group_work_save(&work);
}

void identities_dissolve(struct txn *txn, const struct apply_context *context) {
    AUTO(group_work_fini) struct group_work work = group_work_open_identities(txn, context);

    group_delete(&work);
    identities_sync(&work);
    group_work_save(&work);
}
