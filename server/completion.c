/* `redoubt completion`: scripts for bash, zsh and fish, derived from the option tables. */
#include "server/command/help.h"
#include "server/commands.h"

#include <string.h>

enum { SCRIPT_MAX = 1024 * 1024 };

#define HELP_SUMMARY "Show the help of a command"

/* Writes `text` for use inside single quotes, replacing each single quote with `quote`. */
static void put_quoted(struct buf *out, const char *text, const char *quote) {
    for (; *text != '\0'; text++) {
        if (*text == '\'') {
            buf_append_str(out, quote);
        } else {
            buf_append_u8(out, (uint8_t)*text);
        }
    }
}

/* The completion candidates for one argument. */
struct offer {
    bool has_files, has_folders;
    char choices[HELP_TEXT]; /* separated by spaces */
};

/* If the argument's placeholder in the help lists alternatives, as in "1|3|5" or "aws|URL", adds
 * them as completion candidates. Upper-case alternatives such as "URL" are skipped. */
static void add_offer(struct offer *offer, const struct arg *arg) {
    const bool has_choices = arg->kind != ARG_SWITCH && strchr(arg->placeholder, '|') != NULL;

    offer->has_files |= arg->kind == ARG_FILE || arg->kind == ARG_CONFIG || arg->kind == ARG_NODE ||
                        arg->kind == ARG_SERVER;
    offer->has_folders |= arg->kind == ARG_FOLDER;
    for (const char *at = has_choices ? arg->placeholder : ""; *at != '\0'; at += strspn(at, "|")) {
        const size_t len = strcspn(at, "|"), used = strlen(offer->choices);
        if (*at != '-' && strspn(at, "abcdefghijklmnopqrstuvwxyz0123456789-") == len) {
            (void)snprintf(offer->choices + used, sizeof(offer->choices) - used, "%s%.*s",
                           used > 0 ? " " : "", (int)len, at);
        }
        at += len;
    }
}

static struct offer offer_of(const struct arg *arg) {
    struct offer offer = {.has_files = false};

    add_offer(&offer, arg);
    return offer;
}

static struct offer operands_offer(const struct command *command) {
    struct offer offer = {.has_files = false};

    for (const struct arg *arg = args_of(command); arg->name != NULL; arg++) {
        if (arg->is_operand && !arg->is_hidden) {
            add_offer(&offer, arg);
        }
    }
    return offer;
}

static const struct arg *option_next(const struct command *command, const struct arg *after) {
    const struct arg *arg = after != NULL ? after + 1 : args_of(command);

    while (arg->name != NULL && (arg->is_operand || !arg_is_listed(command, arg))) {
        arg++;
    }
    return arg->name != NULL ? arg : NULL;
}

/* Commands of two words come first, because "export secrets" must match before "export". */
static void put_commands(struct buf *out, void (*put)(struct buf *, const struct command *)) {
    for (int pass = 0; pass < 2; pass++) {
        for (const struct command *at = NULL; (at = command_next(NULL, at)) != NULL;) {
            if ((command_verb(at) != NULL) == (pass == 0)) {
                put(out, at);
            }
        }
    }
}

/* ---- bash ---- */

static void bash_put_offer(struct buf *out, struct offer offer) {
    buf_printf(out, "'%s:%s'",
               offer.has_files     ? "file"
               : offer.has_folders ? "directory"
                                   : "",
               offer.choices);
}

static void bash_put_command(struct buf *out, const struct command *command) {
    buf_printf(out, "    '%s '*)\n        options='", command->words);
    for (const struct arg *option = NULL; (option = option_next(command, option)) != NULL;) {
        buf_printf(out, "--%s ", option->name);
    }
    buf_append_str(out, "--help' offer=");
    bash_put_offer(out, operands_offer(command));
    buf_append_str(out, "\n        values=(");
    for (const struct arg *option = NULL; (option = option_next(command, option)) != NULL;) {
        if (option->kind != ARG_SWITCH) {
            buf_printf(out, " [--%s]=", option->name);
            bash_put_offer(out, offer_of(option));
        }
    }
    buf_append_str(out, " ) ;;\n");
}

static void bash_put_names(struct buf *out) {
    buf_append_str(out, "    case ${typed#help } in\n    '') names='help");
    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        buf_printf(out, " %s", family->word);
    }
    buf_append_str(out, "' ;;\n");
    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        const char *first = family->word;
        buf_printf(out, "    '%s ') names='", first);
        for (const struct command *at = NULL; (at = command_next(first, at)) != NULL;) {
            buf_printf(out, "%s ", command_verb(at) != NULL ? command_verb(at) : "");
        }
        buf_append_str(out, "' ;;\n");
    }
    buf_append_str(out, "    esac\n");
}

static void bash_put(struct buf *out) {
    buf_append_str(
        out, "# Completion of redoubt for bash. Load it with: source <(redoubt completion bash)\n"
             "# An offer is KIND:CHOICES, where KIND is file, directory or empty.\n"
             "_redoubt() {\n"
             "    local word=$2 before=$3 typed='' names='' options='--help' offer=: i\n"
             "    local -A values=()\n"
             "    for ((i = 1; i < COMP_CWORD; i++)); do typed+=\"${COMP_WORDS[i]} \"; done\n"
             "    [[ $before == = ]] && before=${COMP_WORDS[COMP_CWORD - 2]}\n");
    bash_put_names(out);
    buf_append_str(out, "    case $typed in\n    '') options='--help --version' ;;\n");
    put_commands(out, bash_put_command);
    buf_append_str(out, "    esac\n"
                        "    if [[ $before == --* && -n ${values[$before]-} ]]; then\n"
                        "        offer=${values[$before]}\n"
                        "    elif [[ $word == -* ]]; then\n"
                        "        offer=:$options\n"
                        "    elif [[ -n ${names// /} ]]; then\n"
                        "        offer=:$names\n"
                        "    elif [[ $offer == : ]]; then\n"
                        "        offer=:$options\n"
                        "    fi\n"
                        "    mapfile -t COMPREPLY < <(compgen -W \"${offer#*:}\" -- \"$word\")\n"
                        "    if [[ $offer != :* ]]; then\n"
                        "        compopt -o filenames\n"
                        "        mapfile -t -O \"${#COMPREPLY[@]}\" COMPREPLY < <(compgen -A "
                        "\"${offer%%:*}\" -- \"$word\")\n"
                        "    fi\n"
                        "}\n"
                        "complete -F _redoubt redoubt\n");
}

/* ---- zsh ---- */

static bool has_offer(struct offer offer) {
    return offer.has_files || offer.has_folders || offer.choices[0] != '\0';
}

/* Writes the "message:action" part of a specification for zsh's _arguments function. */
static void zsh_put_offer(struct buf *out, const char *message, struct offer offer) {
    for (; *message != '\0'; message++) {
        buf_printf(out, "%s%c", *message == ':' ? "\\" : "", *message);
    }
    if (offer.has_files || offer.has_folders) {
        buf_append_str(out, offer.has_files ? ":_files" : ":_files -/");
    } else if (offer.choices[0] != '\0') {
        buf_printf(out, ":(%s)", offer.choices);
    } else {
        buf_append_str(out, ": ");
    }
}

static void zsh_put_command(struct buf *out, const struct command *command) {
    buf_printf(out, "    '%s '*) depth=%d specs=(", command->words,
               command_verb(command) != NULL ? 2 : 1);
    for (const struct arg *option = NULL; (option = option_next(command, option)) != NULL;) {
        buf_printf(out, "'--%s", option->name);
        if (option->kind != ARG_SWITCH) {
            buf_append_str(out, ":");
            zsh_put_offer(out, option->placeholder, offer_of(option));
        }
        buf_append_str(out, "' ");
    }
    if (has_offer(operands_offer(command))) {
        buf_append_str(out, "'*:");
        zsh_put_offer(out, "argument", operands_offer(command));
        buf_append_str(out, "'");
    } else {
        buf_append_str(out, "'*: :'");
    }
    buf_append_str(out, ") ;;\n");
}

static void zsh_put_name(struct buf *out, const char *name, const char *summary) {
    buf_printf(out, "        '%s:", name);
    put_quoted(out, summary, "'\\''");
    buf_append_str(out, "'\n");
}

static void zsh_put_names(struct buf *out) {
    buf_append_str(out, "    case ${typed#help } in\n    '') names=(\n");
    zsh_put_name(out, "help", HELP_SUMMARY);
    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        zsh_put_name(out, family->word, family_summary(family));
    }
    buf_append_str(out, "    ) ;;\n");
    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        const char *first = family->word;
        buf_printf(out, "    '%s ') names=(\n", first);
        for (const struct command *at = NULL; (at = command_next(first, at)) != NULL;) {
            if (command_verb(at) != NULL) {
                zsh_put_name(out, command_verb(at), at->summary);
            }
        }
        buf_append_str(out, "    ) ;;\n");
    }
    buf_append_str(out, "    esac\n");
}

static void zsh_put(struct buf *out) {
    buf_append_str(out,
                   "#compdef redoubt\n"
                   "# Completion of redoubt for zsh. Save it as _redoubt in a folder of $fpath,\n"
                   "# or load it after compinit with: source <(redoubt completion zsh)\n"
                   "_redoubt() {\n"
                   "    local typed='' depth=0 i\n"
                   "    local -a names specs\n"
                   "    for ((i = 2; i < CURRENT; i++)); do typed+=\"$words[i] \"; done\n");
    zsh_put_names(out);
    buf_append_str(out, "    if (( $#names )) && [[ $PREFIX != -* ]]; then\n"
                        "        _describe command names\n"
                        "        return\n"
                        "    fi\n"
                        "    case $typed in\n"
                        "    '') specs=(--version) ;;\n");
    put_commands(out, zsh_put_command);
    buf_append_str(out, "    esac\n"
                        "    shift $depth words\n"
                        "    (( CURRENT -= depth ))\n"
                        "    _arguments : --help $specs\n"
                        "}\n"
                        "if [[ $funcstack[1] == _redoubt ]]; then\n"
                        "    _redoubt \"$@\"\n"
                        "else\n"
                        "    compdef _redoubt redoubt\n"
                        "fi\n");
}

/* ---- fish ---- */

static void fish_put_offer(struct buf *out, struct offer offer) {
    if (offer.has_files) {
        buf_append_str(out, " -F");
    } else if (offer.has_folders) {
        buf_append_str(out, " -f -a '(__fish_complete_directories)'");
    } else if (offer.choices[0] != '\0') {
        buf_printf(out, " -f -a '%s'", offer.choices);
    } else {
        buf_append_str(out, " -f");
    }
    buf_append_str(out, "\n");
}

static void fish_put_command(struct buf *out, const struct command *command) {
    for (const struct arg *option = NULL; (option = option_next(command, option)) != NULL;) {
        buf_printf(out, "complete -c redoubt -n '__redoubt_runs %s' -l %s%s -d '", command->words,
                   option->name, option->kind != ARG_SWITCH ? " -r" : "");
        put_quoted(out, option->help, "\\'");
        buf_append_str(out, "'");
        fish_put_offer(out, offer_of(option));
    }
    if (has_offer(operands_offer(command))) {
        buf_printf(out, "complete -c redoubt -n '__redoubt_runs %s", command->words);
        for (const struct arg *option = NULL; (option = option_next(command, option)) != NULL;) {
            if (option->kind != ARG_SWITCH) { /* the word after such an option is not an operand */
                buf_printf(out, "; and not __fish_prev_arg_in --%s", option->name);
            }
        }
        buf_append_str(out, "'");
        fish_put_offer(out, operands_offer(command));
    }
}

static void fish_put_name(struct buf *out, const char *group, const char *name,
                          const char *summary) {
    buf_printf(out, "complete -c redoubt -n '__redoubt_after \"%s\"' -a %s -d '", group, name);
    put_quoted(out, summary, "\\'");
    buf_append_str(out, "'\n");
}

static void fish_put(struct buf *out) {
    buf_append_str(
        out, "# Completion of redoubt for fish. Load it with: redoubt completion fish | source\n"
             "function __redoubt_after\n"
             "    set -l typed (commandline -opc)[2..]\n"
             "    test \"$typed[1]\" = help; and set -e typed[1]\n"
             "    test \"$typed\" = \"$argv\"\n"
             "end\n"
             "function __redoubt_runs\n"
             "    set -l typed (commandline -opc)[2..3]\n"
             "    contains -- \"$typed\" $__redoubt_pairs; or set typed $typed[1]\n"
             "    test \"$typed\" = \"$argv\"\n"
             "end\n"
             "set -g __redoubt_pairs");
    for (const struct command *at = NULL; (at = command_next(NULL, at)) != NULL;) {
        if (command_verb(at) != NULL) {
            buf_printf(out, " '%s'", at->words);
        }
    }
    buf_append_str(out, "\ncomplete -c redoubt -f\n"
                        "complete -c redoubt -l help\n"
                        "complete -c redoubt -n '__redoubt_after \"\"' -l version\n");
    fish_put_name(out, "", "help", HELP_SUMMARY);
    for (const struct command_family *family = NULL; (family = family_next(family)) != NULL;) {
        fish_put_name(out, "", family->word, family_summary(family));
        for (const struct command *at = NULL; (at = command_next(family->word, at)) != NULL;) {
            if (command_verb(at) != NULL) {
                fish_put_name(out, family->word, command_verb(at), at->summary);
            }
        }
    }
    put_commands(out, fish_put_command);
}

static enum errc print_script(struct cli *cli, struct err *err) {
    static void (*const shells[])(struct buf * out) = {bash_put, zsh_put, fish_put};
    AUTO(buf_fini) struct buf script;

    buf_init(&script, SCRIPT_MAX);
    shells[arg_number(cli, "shell")](&script);
    return out_page(cli, &script, err);
}

const struct command completion_commands[] = {
    {.words = "completion",
     .summary = "Print the completion script for a shell",
     .args = ARGS(OPERAND(ARG_CHOICE, "shell", "bash|zsh|fish", "The shell")),
     .example = "bash > /etc/bash_completion.d/redoubt",
     .run = print_script},
    {0},
};
