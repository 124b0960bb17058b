/* The options and operands of a command: how a row declares them, and how `run` reads them.
 *
 * An option is "--name VALUE" or "--name=VALUE", and its name may be shortened while it stays
 * unambiguous. A switch is "--name", "--name yes" or "--name no". Operands may stand before or
 * after options, and everything after "--" is an operand. A value that does not fit its kind is
 * refused before the command runs. */
#ifndef SERVER_COMMAND_ARGS_H
#define SERVER_COMMAND_ARGS_H

#include "base/errc.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cli;
struct command;

enum arg_kind {
    ARG_SWITCH,
    ARG_TEXT,
    ARG_SECRET,   /* a secret's name, pattern or ARN; as an operand it may start with one dash */
    ARG_FILE,     /* completed as a file; as a repeated operand it may start with one dash */
    ARG_FOLDER,   /* completed as a folder */
    ARG_NUMBER,   /* from `min` to `max` */
    ARG_DURATION, /* 90, 90s, 15m, 1h, 30d or 2w; its number, `min` and `max` are seconds */
    ARG_TIME,     /* see time_option.h; its number is milliseconds since 1970 */
    ARG_ACCOUNT,
    ARG_REGION,
    ARG_ID,       /* 16 hexadecimal digits, not all zero */
    ARG_CHOICE,   /* one of the words in the placeholder, such as "bash|zsh|fish" */
    ARG_ENDPOINT, /* an http:// or https:// URL */
    ARG_CONFIG,   /* a configuration file; if required, it defaults to default_config() */
    ARG_NODE,     /* see OPT_NODE */
    ARG_SERVER,   /* see OPT_SERVER */
};

struct arg {
    enum arg_kind kind;
    const char *name;        /* without dashes; arg_*() finds operands by this name too */
    const char *placeholder; /* "FILE"; NULL for a switch */
    const char *help;        /* starts with a capital letter, and has no final period */
    /* A switch whose default is "yes" is shown as "--name no", and its help describes that form. */
    const char *initial; /* the default, as a user would type it; the help shows it */
    /* The member of cli->request that gets the value. A switch that is on becomes `true`, a number
     * or duration an integer, a time a prefix of "2026-01-31T23:59:59", and the rest a string. Such
     * a time may also be typed as a prefix, for example "2026-01". */
    const char *member;
    const char *word; /* a switch with `member` adds this word to that string instead: "how" */
    int64_t min, max; /* a `max` of 0 means no upper bound */
    /* Arguments with the same non-zero group exclude each other. They must be adjacent. If the
     * first has IS_REQUIRED, one of them must be given. */
    unsigned group;
    bool is_operand, is_required, is_optional, is_repeated, is_hidden, is_ignored;
    bool exits_1; /* a bad value exits with 1 instead of 2, as it did in earlier releases */
};

/* The help text comes last in these macros. Designators of struct arg and IS_* may follow it:
 *
 *   .args = ARGS(OPERAND(ARG_REGION, "region", "REGION", "The lost region", .member = "region"),
 *                OPT_SERVER, OPT_SWITCH("force", "Promote even if ...", .member = "force"),
 *                OPT(ARG_FILE, "out", "FILE", "Where to write ...", IS_REQUIRED), OPT_JSON)
 */
#define ARGS(...) ((const struct arg[]){__VA_ARGS__, {.name = NULL}})
#define OPT(kind_, name_, placeholder_, ...)                                                       \
    { .kind = (kind_), .name = (name_), .placeholder = (placeholder_), .help = __VA_ARGS__ }
#define OPT_SWITCH(name, ...)    OPT(ARG_SWITCH, name, NULL, __VA_ARGS__)
#define OPERAND(kind, name, ...) OPT(kind, name, __VA_ARGS__, .is_operand = true)
/* An option that earlier releases accepted and ignored. It stays accepted, and is not shown. An
 * earlier option of the same name takes precedence. */
#define OPT_IGNORED(kind, name)  OPT(kind, name, "VALUE", "", IS_HIDDEN, .is_ignored = true)

#define IS_REQUIRED              .is_required = true /* an option is optional unless it has this */
#define IS_OPTIONAL              .is_optional = true /* an operand is required unless it has this */
#define IS_REPEATED              .is_repeated = true /* the last operand takes all remaining words */
#define IS_HIDDEN                .is_hidden = true

#define CONFIG_FOLDER            "/etc/redoubt"

/* --config or --endpoint, with their defaults. cli->server is opened before the command runs. */
#define OPT_SERVER                                                                                 \
    OPT(ARG_SERVER, "config", "FILE", "Use the local node that has this configuration file",       \
        IS_REQUIRED, .group = GROUP_SERVER),                                                       \
        OPT(ARG_ENDPOINT, "endpoint", "URL",                                                       \
            "Use the server at this URL, with credentials found as the AWS CLI finds them",        \
            .group = GROUP_SERVER)
/* --config alone. cli->server is opened and has a configuration. The node need not be running. */
#define OPT_NODE    OPT(ARG_NODE, "config", "FILE", "The node's configuration file", IS_REQUIRED)
/* --config for a command that reads the file itself. */
#define OPT_CONFIG  OPT(ARG_CONFIG, "config", "FILE", "The node's configuration file", IS_REQUIRED)
#define OPT_JSON    OPT_SWITCH("json", "Print JSON")
#define OPT_WATCH   OPT_SWITCH("watch", "Refresh every second until interrupted")
#define OPT_DRY_RUN OPT_SWITCH("dry-run", "Show what would change, and change nothing")
#define OPT_ACCOUNT                                                                                \
    OPT(ARG_ACCOUNT, "account", "ACCOUNT", "The account, as twelve digits", .member = "account")

enum { ARGS_MAX = 24, GROUP_SERVER = 100 };

struct arg_value {
    const char *text; /* borrowed from argv or the row */
    int64_t number;
    bool is_given;
    char **words; /* all words of a repeated operand; owned, but the words are borrowed */
    size_t n_words;
};

/* The functions below treat a name that the row lacks as an argument that was not given, so that
 * several commands can share code. */

/* The value as it was typed, or the default, or NULL. */
const char *arg_text(const struct cli *cli, const char *name);
/* Whether a switch is on. */
bool arg_on(const struct cli *cli, const char *name);
/* Whether the argument is on the command line. This is also true for "--name no". */
bool arg_given(const struct cli *cli, const char *name);
/* The value of a number, duration or time, or the index of a choice. 0 if there is no value. */
int64_t arg_number(const struct cli *cli, const char *name);
/* The value of an ARG_ID, or 0. */
uint64_t arg_id(const struct cli *cli, const char *name);
/* The words of a repeated operand. Borrowed. */
char *const *arg_words(const struct cli *cli, const char *name, size_t *ret_n);

/* The file that REDOUBT_CONFIG names, or else the service's file if it exists, or else NULL. */
const char *default_config(void);

/* Fills cli->values and cli->request from the arguments that follow the command's words. */
MUSTCHECK enum errc args_parse(struct cli *cli, int argc, char **argv, struct err *err);
void args_fini(struct cli *cli);
/* The command's arguments, up to one without a name. Never NULL. */
const struct arg *args_of(const struct command *command);
bool arg_is_required(const struct arg *arg);
bool arg_has_default_config(const struct arg *arg);

#endif
