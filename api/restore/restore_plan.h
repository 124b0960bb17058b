/* What brings a secret back as it was at a moment of the past: commands that the region has anyway,
 * so that a region of any level takes them.
 *
 * Labels, description, tags, policy, KMS key and rotation become what they were. What is there now
 * stays as versions, and so do links to regions that the secret had not. A version keeps its id,
 * unless another value has it by now. Of a secret that is as it was nothing comes: a repeated run
 * adds nothing twice. */
#ifndef API_RESTORE_RESTORE_PLAN_H
#define API_RESTORE_RESTORE_PLAN_H

#include "api/access/lockout.h"
#include "api/restore/past_secrets.pb-c.h"
#include "api/restore/restore_report.h"
#include "base/errc.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "storage/view.h"

#include <stdbool.h>

/* All borrowed. */
struct restore_context {
    const struct view *view; /* of the region as it is */
    struct keyring *keyring;
    const char *region;
    const struct quotas *quotas;
    const struct world *world;        /* of an import: new secrets need an ARN */
    struct peer_regions *regions;     /* likewise: that replicas can be in */
    struct lockout_checker *lockouts; /* likewise; NULL: policies are not checked */
    int64_t now_ms;
    bool is_dry_run;     /* nothing is sealed, and no command made */
    bool takes_namesake; /* another secret that has the name now gets the versions */
    bool forces_links;   /* replicas may take the place of what has the name in their region */
};

/* Of several secrets, one behind the other. */
struct restore_commands {
    struct proposal **items; /* owned, as they are */
    size_t n, room;
};
void restore_commands_fini(struct restore_commands *commands);
/* Behind the others. False without memory. */
MUSTCHECK bool restore_command_add(struct restore_commands *commands, enum command_type type,
                                   const ProtobufCMessage *command);

/* Appends what is to be done; `row` tells it, or why nothing is. ERR_RESOURCE_NOT_FOUND: the
 * account's default KMS key has to be made first, and `commands` are to be forgotten. */
MUSTCHECK enum errc restore_plan(const struct restore_context *context,
                                 const Redoubt__PastSecret *past, struct restore_commands *commands,
                                 struct restore_row *row, struct err *err);

#endif
