/* Each command of the `redoubt` program is a struct command, in a table next to its code.
 *
 * The argument checks, the help, the man pages, the shell completion and docs/commands.md are all
 * derived from these tables, which server/commands.def lists. server/cli/key_cli.c is an example.
 * Everything in server/command/ runs on the main thread. */
#ifndef SERVER_COMMAND_COMMAND_H
#define SERVER_COMMAND_COMMAND_H

#include "server/command/args.h"
#include "server/command/client.h"
#include "server/command/members.h"
#include "server/command/output.h"

#include <stdio.h>

enum {
    EXIT_WRONG_USAGE = 2,
    EXIT_FINDINGS = 3, /* the command worked, and found a problem or a pending change */
};

/* One run of a command. */
struct cli {
    const struct command *command;
    struct arg_value values[ARGS_MAX]; /* parallel to command->args; read them with arg_*() */
    /* Opened before the command runs if it declares OPT_SERVER or OPT_NODE. Any other command may
     * open it with server_open. It is closed automatically when the command ends. */
    struct server server;
    /* The JSON request for the server. It starts out with the command-line values whose struct arg
     * names a JSON key in `member`. The command may add more keys. */
    json_t *request;
    FILE *out;        /* standard output; with --watch, a buffer for the next screen */
    bool is_json;     /* --json was given */
    int status;       /* the exit status if the command returns OK; initially EXIT_SUCCESS */
    bool shows_usage; /* set by cli_usage */
    struct json_output json;
};

/* If the function fails, its error is printed as "redoubt: MESSAGE" and the exit status is 1. */
typedef enum errc command_fn(struct cli *cli, struct err *err);

/* A table of commands ends with {0}. */
struct command {
    const char *words;       /* the command's name, such as "region promote" */
    const char *summary;     /* at most 76 characters, without a period; NULL hides the command */
    const char *description; /* optional sentences; "\n" starts a paragraph */
    const struct arg *args;  /* ARGS(...); NULL if there are none */
    const char *example;     /* example arguments without the name; one example per line */

    /* Optional. Checks the arguments before the server is opened, and fails with cli_usage. */
    command_fn *check;
    /* With OPT_WATCH and --watch, `run` is called every second, and must print to cli->out. */
    command_fn *run;
    int failure_status; /* the exit status after an error; 0 selects the default, which is 1 */
    bool has_own_watch; /* the command's --watch is not OPT_WATCH, and `run` is called once */
    /* The command means the same in every region that shares the identities. If the caller's
     * region is lost, it signs for the region that answers instead. */
    bool works_anywhere;
    const void *data; /* a parameter for a `run` function that several commands share */

    /* A command without `run` calls the server's `operation` with cli->request. With --json it
     * prints the response. Otherwise it prints a table of `columns`, or the `success` text. */
    const char *operation;
    const char *success; /* a sentence for cli_sentence: "Paused replication to {region}." */
    const char *list;    /* the response's member that holds the rows */
    const struct column *columns;
};

/* Prints a failure to standard error: as JSON if REDOUBT_ERROR_FORMAT asks for that. */
void cli_print_error(const struct err *err);

/* Reports wrong usage: `return cli_usage(cli, err, "...")`. The message is followed by the
 * command's usage line, and the program exits with 2. */
enum errc cli_usage(struct cli *cli, struct err *err, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* The default for a command without `run`: calls `operation` and prints the result. A `run`
 * function may also call this, after adding to cli->request. */
command_fn cli_plain;

/* Changes the owner of files that root created in the data folder `data` to the folder's owner.
 * Call this after every attempt to write there. Errors are only printed. `data` may be NULL. */
void data_hand_over(const char *data);

/* Blocks the signals that stop or reload a server. Call this before any thread starts, so that only
 * sigwait receives them. */
void block_stop_signals(void);

/* Runs the command and returns the exit status. `argv` starts after the command's name. */
int command_execute(const struct command *command, int argc, char **argv);

#endif
