#include "server/command/help.h"

#include "base/print.h"

#include <string.h>

enum { ITEM_COLUMN_MAX = 30, WORD_MAX = 32, EXAMPLES_MAX = 4096 };

const char *help_arg_form(const struct arg *arg, char out[HELP_TEXT]) {
    if (arg->is_operand) {
        (void)snprintf(out, HELP_TEXT, "%s%s", arg->placeholder, arg->is_repeated ? "..." : "");
    } else if (arg->kind == ARG_SWITCH) {
        const bool is_on = arg->initial != NULL && strcmp(arg->initial, "yes") == 0;
        (void)snprintf(out, HELP_TEXT, "--%s%s", arg->name, is_on ? " no" : "");
    } else {
        (void)snprintf(out, HELP_TEXT, "--%s %s", arg->name, arg->placeholder);
    }
    return out;
}

const char *help_arg_text(const struct arg *arg, char out[HELP_TEXT]) {
    const char *initial = arg_has_default_config(arg) ? "$REDOUBT_CONFIG, or else " CONFIG_FOLDER
                                                        "/redoubt.conf"
                          : arg->kind != ARG_SWITCH ? arg->initial
                                                    : NULL;

    if (initial != NULL) {
        (void)snprintf(out, HELP_TEXT, "%s (default: %s).", arg->help, initial);
    } else {
        (void)snprintf(out, HELP_TEXT, "%s.", arg->help);
    }
    return out;
}

static void append(char out[HELP_TEXT], const char *text) {
    const size_t used = strlen(out);

    (void)snprintf(out + used, HELP_TEXT - used, "%s", text);
}

const char *help_synopsis(const struct command *command, char out[HELP_TEXT]) {
    char form[HELP_TEXT];

    out[0] = '\0';
    for (const struct arg *arg = args_of(command); arg->name != NULL; arg++) {
        const char *brackets = !arg_is_required(arg) ? "[]" : arg->group != 0 ? "()" : "\0";
        if (arg->is_hidden) {
            continue;
        }
        append(out, out[0] != '\0' ? " " : "");
        append(out, arg->ends_options ? "-- " : "");
        append(out, (char[]){brackets[0], '\0'});
        append(out, help_arg_form(arg, form));
        while (arg->group != 0 && arg[1].group == arg->group) {
            append(out, " | ");
            append(out, help_arg_form(++arg, form));
        }
        append(out, (char[]){brackets[1], '\0'});
    }
    return out;
}

void help_examples(struct buf *out, const struct command *command, const char *before) {
    for (const char *at = command->example; at != NULL;) {
        const int len = (int)strcspn(at, "\n");
        buf_printf(out, "%sredoubt %s%s%.*s\n", before, command->words, len > 0 ? " " : "", len,
                   at);
        at = at[len] != '\0' ? at + len + 1 : NULL;
    }
}

/* Returns the length of the next piece of `text` that must stay on one line. That is normally a
 * word, but a usage line also keeps an option together with its value. */
static size_t unbreakable_len(const char *text, bool is_usage) {
    size_t len = strcspn(text, " \n");

    while (is_usage && text[len] == ' ' && strchr("-[(", text[len + 1]) == NULL) {
        len += 1 + strcspn(text + len + 1, " \n");
    }
    return len;
}

/* Prints `text` up to its first newline, with word wrap. Continuation lines start at column
 * `indent`, where the cursor must already be. */
static void print_wrapped(FILE *out, const char *text, size_t indent, bool is_usage) {
    size_t column = indent;

    while (*text != '\0' && *text != '\n') {
        const size_t len = unbreakable_len(text, is_usage);
        if (column > indent && column + 1 + len > HELP_WIDTH) {
            print(out, "\n%*s", (int)indent, "");
            column = indent;
        }
        print(out, "%s%.*s", column > indent ? " " : "", (int)len, text);
        column += len + (column > indent ? 1 : 0);
        text += len + strspn(text + len, " ");
    }
    print(out, "\n");
}

void help_print_usage(FILE *out, const struct command *command) {
    char synopsis[HELP_TEXT];

    (void)help_synopsis(command, synopsis);
    print(out, "usage: redoubt %s%s", command->words, synopsis[0] != '\0' ? " " : "");
    print_wrapped(out, synopsis, strlen("usage: redoubt  ") + strlen(command->words), true);
}

void help_print_item(FILE *out, const char *name, size_t column, const char *text) {
    if (strlen(name) + 4 > column) {
        print(out, "  %s\n%*s", name, (int)column, "");
    } else {
        print(out, "  %-*s", (int)column - 2, name);
    }
    print_wrapped(out, text, column, false);
}

static void print_args(FILE *out, const struct command *command) {
    char form[HELP_TEXT], text[HELP_TEXT];
    size_t column = 0;

    for (const struct arg *arg = args_of(command); arg->name != NULL; arg++) {
        const size_t end = strlen(help_arg_form(arg, form)) + 4;
        column =
            arg_is_listed(command, arg) && end > column && end <= ITEM_COLUMN_MAX ? end : column;
    }
    if (column > 0) {
        print(out, "\nArguments:\n");
    }
    for (const struct arg *arg = args_of(command); arg->name != NULL; arg++) {
        if (arg_is_listed(command, arg)) {
            help_print_item(out, help_arg_form(arg, form), column, help_arg_text(arg, text));
        }
    }
}

void help_print(FILE *out, const struct command *command) {
    AUTO(buf_fini) struct buf examples;

    buf_init(&examples, EXAMPLES_MAX);
    help_print_usage(out, command);
    print(out, "\n%s.\n", command->summary);
    for (const char *at = command->description; at != NULL && *at != '\0';) {
        print(out, "\n");
        print_wrapped(out, at, 0, false);
        at += strcspn(at, "\n");
        at += strspn(at, "\n");
    }
    print_args(out, command);
    help_examples(&examples, command, "  ");
    if (examples.len > 0) {
        print(out, "\nExample:\n");
        (void)print_bytes(out, examples.data, examples.len);
    }
}

static size_t smaller(size_t a, size_t b) {
    return a < b ? a : b;
}

/* Returns the optimal string alignment distance, which is like the Levenshtein distance but counts
 * a swap of two adjacent characters as one edit. */
static size_t edit_distance(const char *a, size_t a_len, const char *b, size_t b_len) {
    size_t cost[WORD_MAX + 1][WORD_MAX + 1];

    for (size_t i = 0; i <= a_len; i++) {
        for (size_t j = 0; j <= b_len; j++) {
            size_t best = i + j;
            if (i > 0 && j > 0) {
                best = smaller(smaller(cost[i - 1][j], cost[i][j - 1]) + 1,
                               cost[i - 1][j - 1] + (a[i - 1] != b[j - 1] ? 1 : 0));
            }
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
                best = smaller(best, cost[i - 2][j - 2] + 1);
            }
            cost[i][j] = best;
        }
    }
    return cost[a_len][b_len];
}

bool suggestion_consider(struct suggestion *suggestion, const char *candidate) {
    const size_t len = smaller(strcspn(suggestion->word, " ="), WORD_MAX);
    const size_t candidate_len = smaller(strcspn(candidate, " "), WORD_MAX);
    const size_t allowed = len <= 4 ? 1 : 2;
    size_t distance = edit_distance(suggestion->word, len, candidate, candidate_len);

    if (len > 1 && strncmp(suggestion->word, candidate, len) == 0) {
        distance = smaller(distance, allowed);
    }
    if (distance > allowed || (suggestion->best != NULL && distance >= suggestion->distance)) {
        return false;
    }
    suggestion->best = candidate;
    suggestion->distance = distance;
    return true;
}
