/* Compares a rebuilt state with the running one, and restores the differences. Identities,
 * machines, settings and keys go through api/restore/undo/undo_plan.h, and secrets through the
 * operation of `backup restore-secret`. */
#ifndef SERVER_CLI_UNDO_RUN_H
#define SERVER_CLI_UNDO_RUN_H

#include "api/restore/undo/undo_plan.h"
#include "server/cli/backup_past.h"
#include "storage/view_names.h"

struct undo {
    /* The caller sets these three members, which are borrowed, and zeroes the rest. */
    struct server *server;
    struct backup_past *past;
    const struct undo_choice *choice;

    json_t *rows;     /* the plan, in the format of undo_plan.h */
    json_t *failures; /* rows of the plan that the server has refused after all */
    int64_t began_ms; /* the region's time just before the first change; 0 until then */

    struct undo_plan plan;
    struct name_place *secrets; /* the secrets that differ */
    size_t n_secrets, secrets_room;
};

/* Sets undo->rows. This changes nothing. */
MUSTCHECK enum errc undo_survey(struct undo *undo, struct err *err);
/* Makes the changes of the rows, and no others. Identities come first, and secrets last. */
MUSTCHECK enum errc undo_apply(struct undo *undo, struct err *err);
void undo_fini(struct undo *undo);

#endif
