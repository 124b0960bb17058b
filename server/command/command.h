/* A command of the `redoubt` program is one row of a table, in the file that has its code.
 *
 * The argument checks, the help, the man pages, the shell completion and docs/commands.md are all
 * derived from the rows. server/commands.def lists the tables. server/cli/key_cli.c is an example.
 * Everything in server/command/ runs on the main thread. */
#ifndef SERVER_COMMAND_COMMAND_H
#define SERVER_COMMAND_COMMAND_H

#include "server/command/args.h"
#include "server/command/client.h"
#include "server/command/members.h"
#include "server/command/output.h"

#include <stdio.h>

/* Exit statuses besides EXIT_SUCCESS and EXIT_FAILURE. */
enum {
    EXIT_WRONG_USAGE = 2,
    EXIT_FINDINGS = 3, /* the command worked, and found a problem or a pending change */
};

/* One run of a command. */
struct cli {
    const struct command *command;
    struct arg_value values[ARGS_MAX]; /* parallel to command->args; read them with arg_*() */
    /* Opened before `run` if the command has OPT_SERVER or OPT_NODE. Any other command may open it
     * with server_open. It is closed after `run`. */
    struct server server;
    json_t *request;  /* has a member for each given argument with `.member`; `run` may add more */
    FILE *out;        /* standard output, or the current page of --watch */
    bool is_json;     /* --json was given */
    int status;       /* the exit status if `run` returns OK; initially EXIT_SUCCESS */
    bool shows_usage; /* set by cli_usage */
    struct json_output json;
};

/* An error is printed as "redoubt: MESSAGE", and the program exits with 1. */
typedef enum errc command_fn(struct cli *cli, struct err *err);

/* A table of commands ends with {0}. */
struct command {
    const char *words;       /* "region promote" */
    const char *summary;     /* up to 76 characters, without a period; NULL hides the command */
    const char *description; /* optional sentences; "\n" starts a paragraph */
    const struct arg *args;  /* ARGS(...); NULL if there are none */
    const char *example;     /* the arguments that follow `words`; "\n" separates examples */

    /* Optional. Checks the arguments before the server is opened, and fails with cli_usage. */
    command_fn *check;
    /* With OPT_WATCH and --watch, `run` is called every second, and must print to cli->out. */
    command_fn *run;
    int failure_status; /* the exit status after an error, if that is not 1 */
    const void *data;   /* for a `run` function that several rows share */

    /* A command without `run` sends cli->request to `operation`. It then prints the response as
     * JSON, or as a table of `columns`, or it prints `success`. See cli_plain. */
    const char *operation;
    const char *success; /* a sentence for cli_sentence: "Paused replication to {region}." */
    const char *list;    /* the response's member that holds the rows */
    const struct column *columns;
};

/* Reports wrong usage: `return cli_usage(cli, err, "...")`. The message is followed by the
 * command's usage line, and the program exits with 2. */
enum errc cli_usage(struct cli *cli, struct err *err, const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Runs a row that has no `run` function. A `run` function can complete cli->request and then call
 * this. */
command_fn cli_plain;

/* Call this after writing to a node's data folder, even after a failure. Files that root has
 * created there are given to the folder's owner. A failure is printed. `data` may be NULL. */
void data_hand_over(const char *data);

/* Blocks the signals that stop or reload a server. Call this before any thread starts, so that only
 * sigwait receives them. */
void block_stop_signals(void);

/* Parses the arguments after the command's words, runs the command and returns the exit status. */
int command_execute(const struct command *command, int argc, char **argv);

#endif
