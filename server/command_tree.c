#include "server/command_tree.h"

#include <stdio.h>
#include <string.h>

const char *command_first_word(const struct subcommand *command) {
    return command->group != NULL ? command->group : command->name;
}

const char *command_words(const struct subcommand *command, char out[COMMAND_WORDS]) {
    (void)snprintf(out, COMMAND_WORDS, "%s%s%s", command->group != NULL ? command->group : "",
                   command->group != NULL ? " " : "", command->name);
    return out;
}

const struct subcommand *command_next(const char *first_word, const struct subcommand *after) {
    size_t n;
    const struct subcommand *all = subcommands_all(&n);

    for (const struct subcommand *at = after != NULL ? after + 1 : all; at < all + n; at++) {
        if (at->summary != NULL &&
            (first_word == NULL || strcmp(command_first_word(at), first_word) == 0)) {
            return at;
        }
    }
    return NULL;
}

const struct subcommand *command_next_head(const struct subcommand *after) {
    const struct subcommand *at = command_next(NULL, after);

    while (at != NULL && command_next(command_first_word(at), NULL) != at) {
        at = command_next(NULL, at);
    }
    return at;
}

/* A group that is missing here is described by its first command. */
const char *command_head_summary(const struct subcommand *head) {
    static const struct {
        const char *word, *summary;
    } groups[] = {
        {"access-key", "Manage the access keys of users and accounts' roots"},
        {"account", "Manage accounts"},
        {"apply", "Load accounts, users, roles and policies from a file"},
        {"audit", "Verify and search the audit trail"},
        {"backup", "Create, verify and restore backups"},
        {"config", "Check a configuration file, and describe the settings"},
        {"export", "Export secrets or identities"},
        {"fault", "Break nodes and links of a running redoubt dev"},
        {"group", "Manage groups of users"},
        {"import", "Import secrets from other services and from files"},
        {"invitation", "List and revoke invitations"},
        {"key", "Manage the region's root key"},
        {"node", "Manage the nodes of a region"},
        {"policy", "Manage policies and attach them"},
        {"region", "Connect, compare and fail over regions"},
        {"replication", "Show the state of replicas"},
        {"role", "Manage roles"},
        {"rotation", "Run rotations and show their state"},
        {"status", "Show the state of all regions"},
        {"user", "Manage users"},
    };

    for (size_t i = 0; i < ARRAY_LEN(groups); i++) {
        if (strcmp(groups[i].word, command_first_word(head)) == 0) {
            return groups[i].summary;
        }
    }
    return head->summary;
}
