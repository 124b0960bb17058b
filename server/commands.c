#include "server/commands.h"

#include "base/print.h"
#include "base/shell.h"
#include "server/command/help.h"

#include <stdlib.h>
#include <string.h>

#define TABLE(name) extern const struct command name[];
#include "server/commands.def"
#undef TABLE

static const struct command *const tables[] = {
#define TABLE(name) name,
#include "server/commands.def"
#undef TABLE
};

#define SAFETY     "Keep secrets safe"
#define START      "Set up"
#define USE        "Use secrets"
#define OPERATE    "Operate a region"
#define REGIONS    "Replicate and fail over"
#define IDENTITIES "Control access"

/* `redoubt --help` lists the families in this order, and must fit into 55 lines. It names the
 * families that have no section together, in its line "More". */
static const struct command_family families[] = {
    {"protect", SAFETY, NULL},
    {"backup", SAFETY, "Create, verify and restore backups"},
    {"status", SAFETY, NULL},
    {"init", START, NULL},
    {"invite", START, NULL},
    {"join", START, NULL},
    {"dev", START, NULL},
    {"secret", USE, "Read, write and list secrets"},
    {"run", USE, NULL},
    {"agent", USE, NULL},
    {"login", USE, NULL},
    {"logout", USE, NULL},
    {"machine", USE, "Enrol machines, so that they need no permanent key"},
    {"import", USE, "Import secrets from other services and from files"},
    {"export", USE, "Export secrets or identities"},
    {"console", OPERATE, NULL},
    {"health", OPERATE, NULL},
    {"server", OPERATE, NULL},
    {"config", OPERATE, "Change, show and check the settings"},
    {"node", OPERATE, "Add, remove and repair the nodes of a region"},
    {"key", OPERATE, "Manage the region's root key, and seal or unseal a node"},
    {"rekey", OPERATE, "Shut a stolen node out, and replace the keys that it had"},
    {"rotation", OPERATE, "Rotate secrets, and show the results of rotations"},
    {"audit", OPERATE, "Search and verify the audit trail"},
    {"failover-group", REGIONS, "Keep secrets in several regions, with a primary that can move"},
    {"switchover", REGIONS, NULL},
    {"failover", REGIONS, NULL},
    {"region", REGIONS, "Connect, compare and fail over regions"},
    {"replication", REGIONS, "Show the state of replicas"},
    {"overwritten", REGIONS, "Recover secrets lost to `region return` or to forced replication"},
    {"fault", REGIONS, "Cause faults in a running `redoubt dev`, and control one that has --test"},
    {"account", IDENTITIES, "Manage accounts"},
    {"user", IDENTITIES, "Manage users"},
    {"group", IDENTITIES, "Manage groups of users"},
    {"role", IDENTITIES, "Manage roles"},
    {"policy", IDENTITIES, "Manage policies, and attach them to users, groups and roles"},
    {"access-key", IDENTITIES, "Manage the access keys of users and of an account's root"},
    {"apply", IDENTITIES, "Load identities, settings and failover groups from a file"},
    {"access", IDENTITIES,
     "Grant access to secrets, and explain why a request is allowed or denied"},
    {"resource-policy", IDENTITIES, "Find and remove resource policies that lock everybody out"},
    {"authority", NULL, "Choose the certificate authorities that clients trust"},
    {"certificate", NULL, "Give the API a certificate from another authority"},
    {"completion", NULL, NULL},
    {"invitation", NULL, "List and revoke invitations"},
    {"manual", NULL, NULL},
    {"metrics", NULL, NULL},
    {"operations", NULL, NULL},
    {"version", NULL, NULL},
    {"whoami", NULL, NULL},
};

/* ---- Iterating ---- */

/* Iterates over all commands, including hidden ones. */
static const struct command *row_next(const struct command *after) {
    bool is_next = after == NULL;

    if (after != NULL && after[1].words != NULL) {
        return after + 1;
    }
    for (size_t i = 0; i < ARRAY_LEN(tables); i++) {
        for (const struct command *row = tables[i]; row->words != NULL; row++) {
            if (is_next) {
                return row;
            }
            is_next = row == after;
        }
    }
    return NULL;
}

static bool starts_with(const struct command *command, const char *word) {
    const size_t len = strcspn(command->words, " ");

    return strncmp(command->words, word, len) == 0 && word[len] == '\0';
}

const char *command_verb(const struct command *command) {
    const char *space = strchr(command->words, ' ');

    return space != NULL ? space + 1 : NULL;
}

const struct command *command_next(const char *word, const struct command *after) {
    const struct command *row = row_next(after);

    while (row != NULL && (row->summary == NULL || (word != NULL && !starts_with(row, word)))) {
        row = row_next(row);
    }
    return row;
}

const struct command_family *family_next(const struct command_family *after) {
    const struct command_family *family = after != NULL ? after + 1 : families;

    return family < families + ARRAY_LEN(families) ? family : NULL;
}

const char *family_summary(const struct command_family *family) {
    return family->summary != NULL ? family->summary : command_next(family->word, NULL)->summary;
}

/* Looks up the command that the NULL-terminated arguments `words` begin with. The longer match
 * wins: "export secrets" is preferred to "export". */
static const struct command *find_command(char **words) {
    const struct command *found = NULL;

    for (const struct command *row = NULL; words[0] != NULL && (row = row_next(row)) != NULL;) {
        const char *verb = command_verb(row);
        if (starts_with(row, words[0]) && verb == NULL) {
            found = row;
        } else if (starts_with(row, words[0]) && words[1] != NULL && strcmp(verb, words[1]) == 0) {
            return row;
        }
    }
    return found;
}

/* ---- Help ---- */

enum { FAMILY_COLUMN = 19 };

static void print_overview(FILE *out) {
    const char *section = "", *separator = "\nMore: ";

    print(out, "usage: redoubt COMMAND [ARGUMENTS]\n");
    for (const struct command_family *at = NULL; (at = family_next(at)) != NULL;) {
        if (at->section == NULL) {
            (void)print_bytes(out, separator, strlen(separator));
            print(out, "%s", at->word);
            separator = ", ";
            continue;
        }
        if (strcmp(section, at->section) != 0) {
            print(out, section[0] != '\0' ? "\n%s:\n" : "%s:\n", at->section);
            section = at->section;
        }
        help_print_item(out, at->word, FAMILY_COLUMN, family_summary(at));
    }
    print(out, "\nRun `redoubt COMMAND --help` for a command's options and an example.\n");
}

static void print_verbs(FILE *out, const char *word) {
    size_t column = 0;

    for (const struct command *at = NULL; (at = command_next(word, at)) != NULL;) {
        const size_t end = command_verb(at) != NULL ? strlen(command_verb(at)) + 4 : 0;
        column = end > column ? end : column;
    }
    if (column > 0) {
        print(out, "\nCommands:\n");
    }
    for (const struct command *at = NULL; (at = command_next(word, at)) != NULL;) {
        if (command_verb(at) != NULL) {
            help_print_item(out, command_verb(at), column, at->summary);
        }
    }
}

static void print_family(FILE *out, const struct command_family *family) {
    print(out, "usage: redoubt %s COMMAND [ARGUMENTS]\n\n%s.\n", family->word,
          family_summary(family));
    print_verbs(out, family->word);
    print(out, "\nRun `redoubt %s COMMAND --help` for a command's options and an example.\n",
          family->word);
}

static int print_command(const struct command *command) {
    help_print(stdout, command);
    if (command_verb(command) == NULL) {
        print_verbs(stdout, command->words);
    }
    return EXIT_SUCCESS;
}

/* ---- Dispatch ---- */

static const struct command_family *find_family(const char *word) {
    const struct command_family *family = family_next(NULL);

    while (family != NULL && strcmp(family->word, word) != 0) {
        family = family_next(family);
    }
    return family;
}

/* Fixed suggestions for unknown commands whose closest match by spelling would be the wrong one. */
static const struct {
    const char *family, *word, *meant;
} synonyms[] = {
    {"", "rotate", "rotation run"},
    {"", "get", "secret get"},
    {"", "read", "secret get"},
    {"", "put", "secret put"},
    {"", "set", "secret put"},
    {"", "write", "secret put"},
    {"", "create", "secret put"},
    {"", "list", "secret list"},
    {"", "ls", "secret list"},
    {"", "show", "secret show"},
    {"", "history", "secret history"},
    {"", "delete", "secret delete"},
    {"", "secrets", "secret"},
    {"user", "grant", "access grant"},
    {"", "drill", "failover-group test"},
    {"secret", "rotate", "rotation run"},
    {"secret", "create", "secret put"},
    {"secret", "set", "secret put"},
    {"secret", "describe", "secret show"},
    {"secret", "versions", "secret history"},
    {"rotation", "on", "rotation enable"},
    {"rotation", "off", "rotation disable"},
};

/* Returns the command that the mistyped `word` most resembles, or NULL. If `family` is not NULL,
 * only that family's commands are considered. Otherwise `word` is compared with both words of every
 * command name, so that "promote" yields "region promote". */
static const char *suggest(const struct command_family *family, const char *word) {
    struct suggestion suggestion = {.word = word};
    const char *best = NULL;

    for (size_t i = 0; i < ARRAY_LEN(synonyms); i++) {
        if (strcmp(synonyms[i].family, family != NULL ? family->word : "") == 0 &&
            strcmp(synonyms[i].word, word) == 0) {
            return synonyms[i].meant;
        }
    }
    for (const struct command_family *at = NULL;
         family == NULL && (at = family_next(at)) != NULL;) {
        best = suggestion_consider(&suggestion, at->word) ? at->word : best;
    }
    for (const struct command *at = NULL;
         (at = command_next(family != NULL ? family->word : NULL, at)) != NULL;) {
        if (command_verb(at) != NULL && suggestion_consider(&suggestion, command_verb(at))) {
            best = at->words;
        }
    }
    return best;
}

/* Returns the command whose second word is `verb` and whose first resembles `word`, or NULL. */
static const char *suggest_with_verb(const char *word, char *verb) {
    struct suggestion suggestion = {.word = word};
    const char *best = NULL;

    for (const struct command_family *at = NULL; (at = family_next(at)) != NULL;) {
        const struct command *command =
            find_command((char *[]){(char *)(uintptr_t)at->word, verb, NULL});

        if (command != NULL && command->summary != NULL && command_verb(command) != NULL &&
            suggestion_consider(&suggestion, at->word)) {
            best = command->words;
        }
    }
    return best;
}

/* `next` is the argument after the unknown `word`, or NULL. */
static int refuse_typo(const struct command_family *family, const char *word, char *next) {
    const char *first = family != NULL ? family->word : "", *space = family != NULL ? " " : "";
    const char *best = family == NULL ? suggest_with_verb(word, next) : NULL;

    best = best != NULL ? best : suggest(family, word);
    print(stderr, "redoubt: there is no command '%s%s%s'. ", first, space, word);
    if (best != NULL) {
        print(stderr, "Did you mean `redoubt %s`?\n", SHELL_QUOTED(best));
    } else {
        print(stderr, "See `redoubt %s%s--help`\n", SHELL_QUOTED(first), SHELL_QUOTED(space));
    }
    return EXIT_WRONG_USAGE;
}

static bool is_help_option(const char *word) {
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

static bool has_help_option(char **words, char **end) {
    for (; words < end && strcmp(*words, "--") != 0; words++) {
        if (is_help_option(*words)) {
            return true;
        }
    }
    return false;
}

/* Handles arguments that name no command, by reporting a typo or printing help. The help goes to
 * standard error unless the user asked for it. */
static int explain(char **words, bool wants_help) {
    const struct command_family *family = words[0] != NULL ? find_family(words[0]) : NULL;
    const char *unknown = words[family != NULL ? 1 : 0];

    if (unknown != NULL && !(unknown[0] == '-' && wants_help)) {
        return refuse_typo(family, unknown, words[family != NULL ? 2 : 1]);
    }
    if (family != NULL) {
        print_family(wants_help ? stdout : stderr, family);
    } else {
        print_overview(wants_help ? stdout : stderr);
    }
    return wants_help ? EXIT_SUCCESS : EXIT_WRONG_USAGE;
}

int commands_dispatch(int argc, char **argv) {
    static char version[] = "version";
    char **words = argv + (argc > 0 ? 1 : 0), **end = argv + argc;
    const bool is_help =
        words[0] != NULL && (strcmp(words[0], "help") == 0 || is_help_option(words[0]));
    const struct command *command;

    words += is_help ? 1 : 0;
    if (argc == 2 && !is_help &&
        (strcmp(words[0], "--version") == 0 || strcmp(words[0], "-V") == 0)) {
        return command_execute(find_command((char *[]){version, NULL}), 0, end);
    }
    command = find_command(words);
    if (command == NULL) {
        return explain(words, is_help || has_help_option(words, end));
    }
    words += command_verb(command) != NULL ? 2 : 1;
    if (command->summary != NULL &&
        (is_help ||
         has_help_option(words, words + args_own_count(command, (int)(end - words), words)))) {
        return print_command(command);
    }
    return command_execute(command, (int)(end - words), words);
}
