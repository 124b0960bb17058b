/* DIRECTORY_FOLLOW makes a region follow a move of the identities' home (replication/PROTOCOL.md).
 * The move overrides the setting [identity] home until that setting changes. */
#include "model/secret_id.h"
#include "state/commands/apply.h"
#include "state/commands/directory_inner.h"
#include "state/commands/identities/identity_group.h"
#include "state/commands/identities/identity_losses.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"

#include <string.h>

static bool follow_is_valid(const Redoubt__DirectoryFollow *follow) {
    const Redoubt__DirectoryMove *move = follow->move;

    return move != NULL && region_name_is_valid(move->home) && region_name_is_valid(move->source) &&
           move->epoch > 1 && move->epoch <= INT64_MAX &&
           (follow->setting == NULL || region_name_is_valid(follow->setting));
}

/* Remembers how new this region's identities are, because another home resets the cursor. A forced
 * move needs this position if the present move does not finish. */
static void keep_reached(Redoubt__Directory *directory, const char *region, const char *next) {
    const bool keeps_cursor = strcmp(directory->home, next) == 0 && directory->place != NULL &&
                              directory->place->after == NULL && !directory_is_moving(directory);
    Redoubt__DirectoryPlace reached;
    const bool has_reached = directory_reached(directory, region, &reached);

    if (directory->reached != NULL) {
        redoubt__directory_place__free_unpacked(directory->reached, NULL);
    }
    directory->reached = has_reached && !keeps_cursor ? message_copy(&reached.base) : NULL;
}

static void adopt(Redoubt__Directory *directory, const char *region,
                  const Redoubt__DirectoryFollow *follow) {
    const Redoubt__DirectoryMove *move = follow->move;
    const bool is_target = strcmp(move->home, region) == 0;
    const bool is_under_way = directory->epoch < move->epoch;
    const char *next = is_target && is_under_way ? move->source : move->home;

    keep_reached(directory, region, next);
    if (strcmp(directory->home, next) != 0) {
        directory_set_home(directory, region, next);
    }
    if (strcmp(next, region) == 0) {
        directory->epoch = move->epoch;
    } else if (is_under_way && strcmp(move->source, region) == 0) {
        directory->has_handed_over = directory->handed_over = true;
    }
    /* When the move ends, a setting that still names this region must not make it take over. */
    directory->has_overruled = directory->overruled =
        !is_target && strcmp(follow->setting, region) == 0;
    if (directory->move != NULL) {
        redoubt__directory_move__free_unpacked(directory->move, NULL);
    }
    directory->move = message_copy(&move->base);
    text_set(&directory->overridden, follow->setting);
}

static bool may_apply(const Redoubt__Directory *directory, const char *region,
                      const Redoubt__DirectoryFollow *follow) {
    const Redoubt__DirectoryMove *move = follow->move;

    if (follow->setting == NULL) {
        return directory->move != NULL && directory->move->epoch == move->epoch &&
               strcmp(directory->move->home, move->home) == 0;
    }
    return directory_move_is_news(directory, move) &&
           (!follow->only_at_home || (strcmp(directory->home, region) == 0 &&
                                      !directory->is_waiting && directory->epoch < move->epoch));
}

/* A member of the group of the identities repeats that group's move to record its setting. */
static bool records_setting(const Redoubt__Directory *directory,
                            const Redoubt__DirectoryFollow *follow) {
    return directory->is_grouped && follow->move->is_of_group && follow->setting != NULL;
}

void directory_follow_apply(struct txn *txn, const struct apply_context *context,
                            const Redoubt__DirectoryFollow *follow, Redoubt__Result *result) {
    AUTO(directory_release) Redoubt__Directory *directory = NULL;

    if (!follow_is_valid(follow)) {
        refuse_malformed(result);
        return;
    }
    directory = state_directory(txn, context);
    if (records_setting(directory, follow)) {
        text_set(&directory->overridden, follow->setting);
        txn_put_directory(txn, directory);
        return;
    }
    if (!may_apply(directory, context->region, follow)) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    if (follow->setting != NULL && follow->move->is_of_group &&
        strcmp(follow->move->home, context->region) != 0) {
        identity_losses_note_incarnation(txn, context);
    }
    if (directory->is_grouped) {
        identities_dissolve(txn, context);
        directory_release(&directory);
        directory = state_directory(txn, context);
    }
    if (follow->setting != NULL) {
        adopt(directory, context->region, follow);
    } else {
        text_set(&directory->overridden, NULL);
    }
    txn_put_directory(txn, directory);
}
