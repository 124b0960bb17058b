/* What `redoubt backup restore` tells at its end: how the region is, what came back that should not
 * stay, and what to do next. */
#ifndef SERVER_CLI_RESTORED_TEXT_H
#define SERVER_CLI_RESTORED_TEXT_H

#include "backup/detour.h"
#include "backup/since.h"
#include "server/config/config.h"
#include "state/settle.h"

struct restored {
    int64_t at_ms; /* that was asked for; REBUILD_LATEST */
    struct rebuilt rebuilt;
    struct detour detour;
    uint64_t lost; /* keys and secrets under root keys that are not here */
    struct settled settled;
    struct since since;
    char since_why[ERR_MESSAGE_MAX]; /* not all that came behind the moment can be read */
    int64_t last_ms;                 /* of the last change in the target */
    int64_t gap_ms; /* the log ends before the moment, and a later state is of then; 0: no */
};

/* To the standard output. `node`: this one's id. */
void restored_print(const struct restored *restored, const struct config *config,
                    const char *config_path, uint64_t node);
/* The same facts as JSON, without the advice. */
void restored_print_json(const struct restored *restored, const struct config *config,
                         uint64_t node);

#endif
