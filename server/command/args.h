/* The options and operands of a command: how a struct command declares them, and how its `run`
 * function reads them.
 *
 * An option is "--name VALUE" or "--name=VALUE". Its name may be shortened to any unique prefix. A
 * switch is "--name", "--name yes" or "--name no". Operands may come before or after options, and
 * everything after "--" is an operand. An invalid value is refused before the command runs. */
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
    ARG_SECRET,   /* a secret's name, pattern or ARN; an operand may start with a single "-" */
    ARG_FILE,     /* a file path; a repeated operand may start with a single "-" */
    ARG_FOLDER,   /* a path, for which shell completion offers folders */
    ARG_NUMBER,   /* from `min` to `max` */
    ARG_DURATION, /* 90, 90s, 15m, 1h, 30d or 2w; arg_number, `min` and `max` are in seconds */
    ARG_TIME,     /* see time_option.h; arg_number returns milliseconds since 1970 */
    ARG_ACCOUNT,
    ARG_REGION,
    ARG_ID,       /* 16 hexadecimal digits, not all zero */
    ARG_CHOICE,   /* one of the alternatives in `placeholder`, such as "bash|zsh|fish" */
    ARG_ENDPOINT, /* an http:// or https:// URL */
    ARG_CONFIG,   /* a configuration file; if required, it defaults to default_config() */
    ARG_NODE,     /* see OPT_NODE */
    ARG_SERVER,   /* see OPT_SERVER */
};

struct arg {
    enum arg_kind kind;
    const char *name;        /* without the leading "--"; operands need a name too, for arg_*() */
    const char *placeholder; /* stands for the value in the help, as in "FILE"; NULL for a switch */
    const char *help;        /* starts with a capital letter, and has no final period */
    /* The default value, as a user would type it. A switch that defaults to "yes" is listed in the
     * help as "--name no", so its `help` must describe turning it off. */
    const char *initial;
    /* If not NULL, the JSON key under which the value is stored in cli->request. A switch that is
     * on is stored as `true`, a number or duration as an integer, and anything else as a string. A
     * time is stored as "2026-01-31T23:59:59" or a prefix of that form, such as "2026-01". The user
     * may also type such a prefix. */
    const char *member;
    /* if not NULL, a switch appends this keyword to its JSON string instead of storing `true` */
    const char *word;
    int64_t min, max; /* a `max` of 0 means no upper bound */
    /* Arguments with the same non-zero group exclude each other. They must be adjacent. If the
     * first has IS_REQUIRED, one of them must be given. */
    unsigned group;
    bool is_operand, is_required, is_optional, is_repeated, is_hidden, is_ignored;
    bool exits_1; /* a bad value exits with 1 instead of 2, as it did in earlier releases */
    /* An ambiguous abbreviation means this option, because it did before the others were added. */
    bool keeps_abbreviations;
    /* The option says how requests to --endpoint are signed. If the command has an option of its
     * own with the same name or abbreviation, that option takes precedence. */
    bool is_for_signing;
    /* The operand is another program's command line, so its first word ends our options. The
     * array that arg_words returns for it ends with NULL. */
    bool ends_options;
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
/* A hidden option that is accepted and ignored, for compatibility with earlier releases. If the
 * same name appears earlier in ARGS(), that option takes precedence. */
#define OPT_IGNORED(kind, name)  OPT(kind, name, "VALUE", "", IS_HIDDEN, .is_ignored = true)

#define IS_REQUIRED              .is_required = true /* an option is optional unless it has this */
#define IS_OPTIONAL              .is_optional = true /* an operand is required unless it has this */
#define IS_REPEATED              .is_repeated = true /* an option, or the last operand, may repeat */
#define IS_HIDDEN                .is_hidden = true

#define CONFIG_FOLDER            "/etc/redoubt"

/* Declares --region, --profile and --ca for a command that has --endpoint. The parser hands their
 * values directly to the HTTP client (signed_client.h), so a command cannot read them itself. */
#define OPT_SIGNING                                                                                \
    OPT(ARG_REGION, "region", "REGION",                                                            \
        "The server's region, instead of the one in AWS's settings", IS_FOR_SIGNING),              \
        OPT(ARG_TEXT, "profile", "NAME", "The AWS profile, instead of AWS_PROFILE",                \
            IS_FOR_SIGNING),                                                                       \
        OPT(ARG_FILE, "ca", "FILE", "The authorities that sign the server's certificate",          \
            IS_FOR_SIGNING)
#define IS_FOR_SIGNING .is_for_signing = true, IS_HIDDEN
/* Declares --config and --endpoint, of which one is used. cli->server is opened before `run`. */
#define OPT_SERVER                                                                                 \
    OPT(ARG_SERVER, "config", "FILE", "Use the local node that has this configuration file",       \
        IS_REQUIRED, .group = GROUP_SERVER),                                                       \
        OPT(ARG_ENDPOINT, "endpoint", "URL",                                                       \
            "Use the server at this URL, with credentials found as the AWS CLI finds them",        \
            .group = GROUP_SERVER),                                                                \
        OPT_SIGNING
/* Declares only --config. cli->server is opened with it, but the node need not be running. */
#define OPT_NODE             OPT(ARG_NODE, "config", "FILE", "The node's configuration file", IS_REQUIRED)
/* Declares --config for a command that reads the file itself. cli->server is not opened. */
#define OPT_CONFIG           OPT(ARG_CONFIG, "config", "FILE", "The node's configuration file", IS_REQUIRED)
#define OPT_JSON             OPT_SWITCH("json", "Print JSON")
#define OPT_WATCH            OPT_SWITCH("watch", "Refresh every second until interrupted")
#define OPT_DRY_RUN          OPT_SWITCH("dry-run", "Show what would change, and change nothing")
#define OPT_IF_MISSING(help) OPT_SWITCH("if-missing", help)
#define OPT_ACCOUNT                                                                                \
    OPT(ARG_ACCOUNT, "account", "ACCOUNT", "The account, as twelve digits", .member = "account")

enum { ARGS_MAX = 40, GROUP_SERVER = 100 };

struct arg_value {
    const char *text; /* borrowed from argv, or from the argument's default */
    int64_t number;
    bool is_given;
    char **words; /* a repeated argument's values; the array is owned, its strings are not */
    size_t n_words;
};

/* If the command declares no argument called `name`, the functions below behave as if it was not
 * given. This lets several commands share code. */

/* Returns the value as it was typed, or else the default. Returns NULL if there is neither. */
const char *arg_text(const struct cli *cli, const char *name);
bool arg_on(const struct cli *cli, const char *name);
/* Whether the argument is on the command line. This is also true for "--name no". */
bool arg_given(const struct cli *cli, const char *name);
bool arg_is_declared(const struct cli *cli, const char *name);
/* The value of a number, duration or time, or the index of a choice. 0 if there is no value. */
int64_t arg_number(const struct cli *cli, const char *name);
/* The value of an ARG_ID, or 0. */
uint64_t arg_id(const struct cli *cli, const char *name);
/* Returns the values of a repeated argument. The array is borrowed. */
char *const *arg_words(const struct cli *cli, const char *name, size_t *ret_n);

/* Returns $REDOUBT_CONFIG, or else CONFIG_FOLDER/redoubt.conf if that exists, or else NULL. */
const char *default_config(void);

/* Reports as wrong usage that there is no default_config(). `options` names what the user can give.
 */
enum errc args_refuse_no_config(struct cli *cli, const char *options, struct err *err);

/* Returns the rule for a region's name, and suggests a name in place of `text`. The result follows
 * the words "must be". */
enum { REGION_ADVICE = 320 };
const char *args_explain_region(const char *text, char out[REGION_ADVICE]);

/* Fills cli->values and cli->request. `argv` starts after the command's name. */
MUSTCHECK enum errc args_parse(struct cli *cli, int argc, char **argv, struct err *err);
/* Returns the index in `argv` at which another program's command line begins, or else `argc`. */
int args_own_count(const struct command *command, int argc, char **argv);
void args_fini(struct cli *cli);
/* Returns the command's arguments, ending with an entry whose `name` is NULL. Never NULL. */
const struct arg *args_of(const struct command *command);
/* Whether the help lists the argument, and shell completion offers it. */
bool arg_is_listed(const struct command *command, const struct arg *arg);
bool arg_is_required(const struct arg *arg);
bool arg_has_default_config(const struct arg *arg);

#endif
