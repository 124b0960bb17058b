/* The options of a subcommand, in any order: "--name VALUE", and flags, which are "--name" alone
 * (or
 * "--name yes", for scripts that write every option with a value). */
#ifndef SERVER_CLI_OPTIONS_H
#define SERVER_CLI_OPTIONS_H

#include "base/errc.h"
#include "server/command/args.h"

#include <stdbool.h>
#include <stddef.h>

/* A subcommand: `name` is its last word, argv[0] is passed over. The exit status; CLI_USAGE: the
 * words are wrong, say how it is called. */
typedef int cli_fn(const char *name, int argc, char **argv);
enum { CLI_USAGE = -1 };

/* Says why, on standard error. Returns the exit status. */
int cli_fail(const struct err *err);
/* The same unless it is OK. */
int cli_end(enum errc code, const struct err *err);
/* Ends a command that has written to a data folder (NULL: none), whatever its `status`: what root
 * has made there becomes the server's. Returns `status`. */
int cli_hand_over(const char *data, int status);

/* The word behind the verb, which takes the verb's place at argv[0]; NULL: there is none. */
const char *take_word(int *argc, char ***argv);

/* OPTION_SERVER: "config", a file, or "endpoint", a URL, in the same place; without either, the URL
 * that AWS's tools would ask (server/cli/server_place.h). */
enum option_kind { OPTION_FREE, OPTION_NEEDED, OPTION_FLAG, OPTION_SERVER };

struct option_slot {
    const char *name;
    const char **value; /* borrowed from argv; of a flag that is given: "yes" */
    enum option_kind kind;
};

enum { OPTIONS_MAX = 12 };

/* For a "config" that is needed and not given: the file that REDOUBT_CONFIG names, else the
 * service's where it exists; NULL. */
const char *usual_config(void);

/* False and a message when there is anything else, or one that is needed is not there. argv[0] is
 * passed over. */
bool read_options(int argc, char **argv, const struct option_slot *slots, size_t n);

/* The value of an option that is "yes" or "no"; `text` NULL: `usual`. False and a message for any
 * other. */
bool read_yes_or_no(const char *option, const char *text, bool usual, bool *ret);

#endif
