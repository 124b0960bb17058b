#include "state/commands/deletion.h"

#include "state/commands/command.h"
#include "state/commands/envelope.h"

bool command_makes_room(uint16_t type) {
    return type == COMMAND_SECRET_DELETE || type == COMMAND_SECRET_PURGE ||
           type == COMMAND_VERSIONS_PRUNE || type == COMMAND_KEY_PURGE ||
           type == COMMAND_GRANT_DELETE || type == COMMAND_OVERWRITTEN_PURGE ||
           /* removing replicas is a prerequisite for deleting a secret */
           type == COMMAND_LINKS_REMOVE;
}

bool entry_makes_room(struct core_bytes entry) {
    while (entry.len > 0) {
        struct envelope envelope;
        size_t used;
        if (envelope_next(entry.data, entry.len, &envelope, &used) != OK ||
            !command_makes_room(envelope.type)) {
            return false;
        }
        entry.data += used;
        entry.len -= used;
    }
    return true;
}
