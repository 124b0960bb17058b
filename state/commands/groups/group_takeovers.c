#include "state/commands/groups/group_takeovers.h"

#include "state/commands/state.h"

#include <string.h>

static void drop_oldest(Redoubt__GroupLog *log) {
    redoubt__group_takeover__free_unpacked(log->unaudited[0], NULL);
    log->n_unaudited--;
    memmove(log->unaudited, log->unaudited + 1,
            log->n_unaudited * sizeof(Redoubt__GroupTakeover *));
}

void group_takeover_note(struct group_work *work) {
    const Redoubt__Group *group = work->group;
    Redoubt__GroupLog *log = work->log;

    /* A new group has no cause, and neither has a region below LEVEL_OF_MAJORITIES. A primary that
     * continues after a restart has not moved. */
    if (!log->has_cause || (log->cause == REDOUBT__GROUP_CAUSE__GROUP_CAUSE_RESTART &&
                            strcmp(group->epoch->region, work->context->region) == 0)) {
        return;
    }
    Redoubt__GroupTakeover *takeover = message_new(&redoubt__group_takeover__descriptor);

    group_epoch_set(&takeover->epoch, group->promised);
    text_set(&takeover->former, group->epoch->region);
    FIELD_SET(takeover, cause, log->cause);
    FIELD_SET(takeover, is_forced, log->is_forced);
    FIELD_SET(takeover, time_ms, work->context->now_ms);
    if (log->n_unaudited == GROUP_UNAUDITED_MAX) {
        drop_oldest(log);
    }
    log->unaudited =
        must_realloc(log->unaudited, log->n_unaudited + 1, sizeof(Redoubt__GroupTakeover *));
    log->unaudited[log->n_unaudited++] = takeover;
}

void group_takeovers_drop(struct group_work *work, const Redoubt__GroupEpoch *audited) {
    while (work->log->n_unaudited > 0 &&
           group_epoch_compare(work->log->unaudited[0]->epoch, audited) <= 0) {
        drop_oldest(work->log);
    }
}
