#include "server/command/args.h"

#include "audit/search.h"
#include "base/node_id.h"
#include "base/world.h"
#include "model/secret_id.h"
#include "server/command/command.h"
#include "server/command/help.h"
#include "server/command/signed_client.h"
#include "server/command/time_option.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LABEL = 80, WORDS_TEXT = 256 };

const struct arg *args_of(const struct command *command) {
    static const struct arg none = {.name = NULL};

    return command->args != NULL ? command->args : &none;
}

bool arg_is_required(const struct arg *arg) {
    return arg->is_required || (arg->is_operand && !arg->is_optional && arg->group == 0);
}

bool arg_has_default_config(const struct arg *arg) {
    return arg->is_required &&
           (arg->kind == ARG_CONFIG || arg->kind == ARG_NODE || arg->kind == ARG_SERVER);
}

const char *default_config(void) {
    static const char service_file[] = CONFIG_FOLDER "/redoubt.conf";
    const char *named = getenv("REDOUBT_CONFIG");

    if (named != NULL && named[0] != '\0') {
        return named;
    }
    return access(service_file, F_OK) == 0 || errno == EACCES ? service_file : NULL;
}

/* ---- Reading the result ---- */

static const struct arg_value absent = {.text = NULL};

static const struct arg_value *find_value(const struct cli *cli, const char *name,
                                          bool is_for_signing) {
    const struct arg *args = args_of(cli->command);

    for (size_t i = 0; args[i].name != NULL; i++) {
        if (strcmp(args[i].name, name) == 0 && args[i].is_for_signing == is_for_signing) {
            return &cli->values[i];
        }
    }
    return &absent;
}

static const struct arg_value *value_of(const struct cli *cli, const char *name) {
    return find_value(cli, name, false);
}

bool arg_is_declared(const struct cli *cli, const char *name) {
    return value_of(cli, name) != &absent;
}

const char *arg_text(const struct cli *cli, const char *name) {
    return value_of(cli, name)->text;
}

bool arg_on(const struct cli *cli, const char *name) {
    return value_of(cli, name)->number != 0;
}

bool arg_given(const struct cli *cli, const char *name) {
    return value_of(cli, name)->is_given;
}

int64_t arg_number(const struct cli *cli, const char *name) {
    return value_of(cli, name)->number;
}

uint64_t arg_id(const struct cli *cli, const char *name) {
    return (uint64_t)value_of(cli, name)->number;
}

char *const *arg_words(const struct cli *cli, const char *name, size_t *ret_n) {
    *ret_n = value_of(cli, name)->n_words;
    return value_of(cli, name)->words;
}

/* ---- Checking values ---- */

/* Writes the argument's name as error messages show it: "--region" or "REGION". Returns `out`. */
static const char *label(const struct arg *arg, char out[LABEL]) {
    (void)snprintf(out, LABEL, "%s%s", arg->is_operand ? "" : "--",
                   arg->is_operand ? arg->placeholder : arg->name);
    return out;
}

static bool is_yes_or_no(const char *text) {
    return strcmp(text, "yes") == 0 || strcmp(text, "no") == 0;
}

static const struct {
    const char *suffix;
    int64_t seconds;
} units[] = {{"w", 604800}, {"d", 86400}, {"h", 3600}, {"m", 60}, {"s", 1}, {"", 1}};

static bool read_quantity(const struct arg *arg, const char *text, int64_t *ret) {
    enum { DIGITS_MAX = 12 }; /* so that multiplying by a unit's seconds cannot overflow */
    const size_t digits = strspn(text, "0123456789");

    for (size_t i = 0; digits > 0 && digits <= DIGITS_MAX && i < ARRAY_LEN(units); i++) {
        if (strcmp(text + digits, units[i].suffix) == 0 &&
            (arg->kind == ARG_DURATION || text[digits] == '\0')) {
            *ret = strtoll(text, NULL, 10) * units[i].seconds;
            return *ret >= arg->min && (arg->max == 0 || *ret <= arg->max);
        }
    }
    return false;
}

/* Formats the minimum or maximum of `arg` as a user would type it, such as "30d". Returns `out`. */
static const char *bound_text(const struct arg *arg, int64_t bound, char out[LABEL]) {
    size_t unit = arg->kind == ARG_DURATION && bound != 0 ? 1 : ARRAY_LEN(units) - 1;

    while (bound % units[unit].seconds != 0) {
        unit++;
    }
    (void)snprintf(out, LABEL, "%" PRId64 "%s", bound / units[unit].seconds, units[unit].suffix);
    return out;
}

static enum errc refuse_quantity(struct cli *cli, const struct arg *arg, struct err *err) {
    char name[LABEL], min[LABEL], max[LABEL];

    return cli_usage(cli, err, "%s must be a %s from %s %s%s%s", label(arg, name),
                     arg->kind == ARG_DURATION ? "duration" : "number",
                     bound_text(arg, arg->min, min), arg->max != 0 ? "to " : "upwards",
                     arg->max != 0 ? bound_text(arg, arg->max, max) : "",
                     arg->kind == ARG_DURATION ? ". Write it as 90 (seconds), 15m, 1h or 30d" : "");
}

static bool read_choice(const char *choices, const char *text, int64_t *ret_index) {
    for (*ret_index = 0; *choices != '\0'; ++*ret_index) {
        const size_t len = strcspn(choices, "|");
        if (len == strlen(text) && strncmp(choices, text, len) == 0) {
            return true;
        }
        choices += len + strspn(choices + len, "|");
    }
    return false;
}

/* Returns NULL if `text` is valid for `arg`. Otherwise returns a description of the valid
 * values. */
static const char *read_value(const struct arg *arg, const char *text, int64_t *ret_number) {
    uint64_t id = 0;

    switch (arg->kind) {
    case ARG_SWITCH:
        *ret_number = strcmp(text, "yes") == 0;
        return is_yes_or_no(text) ? NULL : "yes or no";
    case ARG_NUMBER:
    case ARG_DURATION:
        return read_quantity(arg, text, ret_number) ? NULL : "a number";
    case ARG_TIME:
        return time_option_read(text, world_wall_ms(world_system()), ret_number) ||
                       (arg->member != NULL && search_time_is_valid(text))
                   ? NULL
                   : TIME_OPTION_FORMS;
    case ARG_ACCOUNT:
        return account_is_valid(text) ? NULL : "an account of twelve digits";
    case ARG_REGION:
        return region_name_is_valid(text) ? NULL : "a region";
    case ARG_ID:
        *ret_number = node_id_read(text, &id) ? (int64_t)id : 0;
        return id != 0 ? NULL : "an id of 16 hexadecimal digits";
    case ARG_CHOICE:
        return read_choice(arg->placeholder, text, ret_number) ? NULL : arg->placeholder;
    case ARG_ENDPOINT:
        return signed_client_is_for(text) ? NULL
                                          : "a URL: https://HOST[:PORT] or http://HOST[:PORT]";
    case ARG_TEXT:
    case ARG_SECRET:
    case ARG_FILE:
    case ARG_FOLDER:
    case ARG_CONFIG:
    case ARG_NODE:
    case ARG_SERVER:
        break;
    }
    return NULL;
}

const char *args_explain_region(const char *text, char out[REGION_ADVICE]) {
    char name[LIMIT_REGION_NAME + 8] = "";
    const char *digits = "1";
    size_t len = 0;

    /* The suggestion has the text's words, and its last number. */
    for (const char *at = text; *at != '\0' && len < LIMIT_REGION_NAME / 2; at++) {
        if (isalpha((unsigned char)*at)) {
            name[len++] = (char)tolower((unsigned char)*at);
        } else if (len > 0 && name[len - 1] != '-') {
            name[len++] = '-';
        }
        if (isdigit((unsigned char)*at) && (at == text || !isdigit((unsigned char)at[-1]))) {
            digits = at;
        }
    }
    const size_t n_digits = strspn(digits, "0123456789");

    (void)snprintf(out, REGION_ADVICE,
                   "a name such as us-east-1: words in small letters and then a number, joined by "
                   "hyphens. The name is part of every ARN, and AWS's clients refuse other forms. "
                   "Try %s%s%.*s",
                   len > 0 ? name : "site", len > 0 && name[len - 1] == '-' ? "" : "-",
                   n_digits < 9 ? (int)n_digits : 9, digits);
    return out;
}

static enum errc set_value(struct cli *cli, const struct arg *arg, const char *text,
                           struct err *err) {
    struct arg_value *value = &cli->values[arg - cli->command->args];
    const char *expected = read_value(arg, text, &value->number);
    char name[LABEL];

    value->text = text;
    if (expected == NULL || arg->is_ignored) {
        return OK;
    }
    if (arg->kind == ARG_NUMBER || arg->kind == ARG_DURATION) {
        (void)refuse_quantity(cli, arg, err);
    } else if (arg->kind == ARG_CHOICE) {
        (void)cli_usage(cli, err, "'%s' is not one of %s", text, expected);
    } else if (arg->kind == ARG_REGION) {
        (void)cli_usage(cli, err, "%s must be %s", label(arg, name),
                        args_explain_region(text, (char[REGION_ADVICE]){""}));
    } else {
        (void)cli_usage(cli, err, "%s must be %s", label(arg, name), expected);
    }
    cli->status = arg->exits_1 ? EXIT_FAILURE : cli->status;
    return err->code;
}

static enum errc give_value(struct cli *cli, const struct arg *arg, const char *text,
                            struct err *err) {
    const size_t at = (size_t)(arg - cli->command->args);

    /* If both --config and --endpoint are given, the later one overrides the earlier one. */
    if (arg->group == GROUP_SERVER) {
        cli->values[arg->kind == ARG_SERVER ? at + 1 : at - 1] = (struct arg_value){.text = NULL};
    }
    cli->values[at].is_given = true;
    return set_value(cli, arg, text, err);
}

/* ---- Splitting the command line ---- */

struct input {
    char **at, **end;
};

static enum errc refuse_option(struct cli *cli, const char *word, struct err *err) {
    struct suggestion suggestion = {.word = word + strspn(word, "-")};
    const int len = (int)strcspn(word, "=");

    for (const struct arg *arg = args_of(cli->command); arg->name != NULL; arg++) {
        if (!arg->is_operand && arg_is_listed(cli->command, arg)) {
            suggestion_consider(&suggestion, arg->name);
        }
    }
    /* Avoid cli_usage, which would print the usage line. These messages include their own hint. */
    cli->status = EXIT_WRONG_USAGE;
    if (suggestion.best != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "unrecognized option '%.*s'. Did you mean --%s?",
                       len, word, suggestion.best);
    }
    return err_set(err, ERR_INVALID_PARAMETER,
                   "unrecognized option '%.*s'. See `redoubt %s --help`", len, word,
                   cli->command->words);
}

/* Finds the option named by the first `len` characters of `name`, which may be a unique prefix. */
static const struct arg *find_option(const struct command *command, const char *name, size_t len) {
    const struct arg *found = NULL, *older = NULL, *signing = NULL;
    size_t n_found = 0;

    for (const struct arg *arg = args_of(command); arg->name != NULL && len > 0; arg++) {
        if (!arg->is_operand && strncmp(arg->name, name, len) == 0) {
            if (arg->is_for_signing) {
                signing = arg;
                continue;
            }
            if (arg->name[len] == '\0') {
                return arg;
            }
            if (found == NULL || strcmp(found->name, arg->name) != 0) {
                found = arg;
                n_found++;
            }
            older = arg->keeps_abbreviations ? arg : older;
        }
    }
    if (n_found == 0 || (signing != NULL && signing->name[len] == '\0' && found->is_ignored)) {
        return signing;
    }
    return n_found == 1 ? found : older;
}

bool arg_is_listed(const struct command *command, const struct arg *arg) {
    return arg->is_for_signing ? find_option(command, arg->name, strlen(arg->name)) == arg
                               : !arg->is_hidden;
}

static enum errc give_option(struct cli *cli, const struct arg *arg, const char *text,
                             struct err *err) {
    struct arg_value *value = &cli->values[arg - cli->command->args];

    if (arg->is_repeated) {
        char **words = realloc(value->words, (value->n_words + 1) * sizeof(char *));

        if (words == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        value->words = words;
        value->words[value->n_words++] = (char *)(uintptr_t)text;
    }
    return give_value(cli, arg, text, err);
}

static enum errc take_option(struct cli *cli, const char *word, struct input *input,
                             struct err *err) {
    const char *name = word + 2, *equals = strchrnul(name, '=');
    const struct arg *arg = find_option(cli->command, name, (size_t)(equals - name));
    const bool has_next = input->at < input->end;

    if (arg == NULL) {
        return refuse_option(cli, word, err);
    }
    if (*equals == '=') {
        return give_option(cli, arg, equals + 1, err);
    }
    if (arg->kind == ARG_SWITCH && !(has_next && is_yes_or_no(*input->at))) {
        return give_value(cli, arg, "yes", err);
    }
    return has_next ? give_option(cli, arg, *input->at++, err)
                    : cli_usage(cli, err, "--%s needs a value: %s", arg->name, arg->placeholder);
}

/* `is_literal` means that `word` came after "--", and is an operand even if it starts with "-". */
static enum errc take_operand(struct cli *cli, char *word, bool is_literal, size_t words_max,
                              struct err *err) {
    const struct arg *arg = args_of(cli->command);
    struct arg_value *value = cli->values;

    while (arg->name != NULL && (!arg->is_operand || (value->is_given && !arg->is_repeated))) {
        arg++;
        value++;
    }
    if (!is_literal && word[0] == '-' && word[1] != '\0' &&
        (arg->name == NULL ||
         (arg->kind != ARG_SECRET && !(arg->kind == ARG_FILE && arg->is_repeated)))) {
        return refuse_option(cli, word, err);
    }
    if (arg->name == NULL) {
        return cli_usage(cli, err, "unexpected argument '%s'", word);
    }
    if (arg->is_repeated) {
        if (value->words == NULL &&
            (value->words = calloc(words_max + 1, sizeof(char *))) == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        value->words[value->n_words++] = word;
    }
    return give_value(cli, arg, word, err);
}

/* ---- Defaults and combinations ---- */

static bool is_present(const struct arg *arg, const struct arg_value *value) {
    return value->text != NULL && (arg->kind != ARG_SWITCH || value->number != 0);
}

/* Checks a group of mutually exclusive arguments, of which `first` is the first. */
static enum errc check_group(struct cli *cli, const struct arg *first, struct err *err) {
    const struct arg *chosen = NULL;
    char all[WORDS_TEXT] = "", one[LABEL], other[LABEL];

    for (const struct arg *arg = first; arg->group == first->group; arg++) {
        const struct arg_value *value = &cli->values[arg - cli->command->args];
        const size_t used = strlen(all);
        (void)snprintf(all + used, sizeof(all) - used, "%s%s", used > 0 ? ", " : "",
                       label(arg, one));
        if (value->is_given && is_present(arg, value)) {
            if (chosen != NULL) {
                return cli_usage(cli, err, "%s and %s cannot be used together", label(chosen, one),
                                 label(arg, other));
            }
            chosen = arg;
        }
    }
    return chosen == NULL && first->is_required ? cli_usage(cli, err, "give one of %s", all) : OK;
}

enum errc args_refuse_no_config(struct cli *cli, const char *options, struct err *err) {
    return cli_usage(cli, err,
                     "%s is missing, and this machine has no " CONFIG_FOLDER
                     "/redoubt.conf. To set up a node, run `redoubt init`",
                     options);
}

/* Picks the server if --config was not given. values[0] belongs to --config. With OPT_SERVER,
 * values[1] belongs to --endpoint, and an endpoint from the user's AWS settings takes precedence
 * over the default configuration file. */
static enum errc find_default_server(struct cli *cli, const struct arg *arg,
                                     struct arg_value *values, struct err *err) {
    if (arg->kind == ARG_SERVER && values[1].text == NULL) {
        values[1].text = signed_client_endpoint();
    }
    if (arg->kind == ARG_SERVER && values[1].text != NULL) {
        return OK;
    }
    values[0].text = default_config();
    return values[0].text != NULL
               ? OK
               : args_refuse_no_config(
                     cli, arg->kind == ARG_SERVER ? "--config or --endpoint" : "--config", err);
}

/* Some commands read files, a node or an endpoint, and declare these three as one group. Returns
 * true if `arg` is such an --endpoint, and the user has chosen none of them and cannot read a
 * node's configuration. The endpoint from the user's AWS settings then applies. */
static bool needs_default_endpoint(const struct cli *cli, const struct arg *arg) {
    if (arg->kind != ARG_ENDPOINT || arg == cli->command->args || arg[-1].kind != ARG_CONFIG) {
        return false;
    }
    for (const struct arg *other = cli->command->args; other < arg; other++) {
        if (other->group == arg->group && cli->values[other - cli->command->args].is_given) {
            return false;
        }
    }
    const char *config = default_config();

    return config == NULL || access(config, R_OK) != 0;
}

static enum errc complete(struct cli *cli, const struct arg *arg, struct err *err) {
    struct arg_value *value = &cli->values[arg - cli->command->args];
    char name[LABEL];

    if (arg->group != 0 && arg->group != GROUP_SERVER &&
        (arg == cli->command->args || arg[-1].group != arg->group) &&
        check_group(cli, arg, err) != OK) {
        return err->code;
    }
    if (value->text != NULL) {
        return OK;
    }
    if (arg->initial != NULL) {
        return set_value(cli, arg, arg->initial, err);
    }
    if (arg_has_default_config(arg)) {
        return find_default_server(cli, arg, value, err);
    }
    value->text = needs_default_endpoint(cli, arg) ? signed_client_endpoint() : NULL;
    return arg_is_required(arg) && arg->group == 0
               ? cli_usage(cli, err, "%s is missing", label(arg, name))
               : OK;
}

/* A local node needs no signature, so these options would be ignored without an endpoint. */
static enum errc check_signing(struct cli *cli, struct err *err) {
    const struct arg *args = args_of(cli->command);

    for (size_t i = 0; args[i].name != NULL && arg_text(cli, "endpoint") == NULL; i++) {
        if (args[i].is_for_signing && cli->values[i].is_given) {
            return cli_usage(cli, err,
                             "--%s applies to a server at a URL. Add --endpoint URL, or leave out "
                             "--%s to use the local node",
                             args[i].name, args[i].name);
        }
    }
    return OK;
}

static void fill_member(json_t *request, const struct arg *arg, const struct arg_value *value) {
    char text[WORDS_TEXT];

    if (arg->word != NULL) {
        const char *before = member_text(request, arg->member);
        (void)snprintf(text, sizeof(text), "%s%s%s", before, before[0] != '\0' ? " " : "",
                       arg->word);
        member_set_text(request, arg->member, text);
    } else if (arg->kind == ARG_SWITCH) {
        member_set(request, arg->member, json_true());
    } else if (arg->kind == ARG_NUMBER || arg->kind == ARG_DURATION) {
        member_set(request, arg->member, json_integer(value->number));
    } else if (arg->kind == ARG_ID) {
        member_set_text(request, arg->member, node_id_text((uint64_t)value->number, text));
    } else if (arg->kind == ARG_TIME && !search_time_is_valid(value->text) &&
               time_option_prefix(value->text, world_wall_ms(world_system()), text)) {
        member_set_text(request, arg->member, text);
    } else {
        member_set_text(request, arg->member, value->text);
    }
}

int args_own_count(const struct command *command, int argc, char **argv) {
    const struct arg *arg = args_of(command);

    while (arg->name != NULL && !arg->ends_options) {
        arg++;
    }
    for (int i = 0; arg->name != NULL && i < argc; i++) {
        const struct arg *option = NULL;

        if (argv[i][0] != '-') {
            return i;
        }
        if (strcmp(argv[i], "--") == 0) {
            return i + 1;
        }
        if (argv[i][1] == '-' && strchr(argv[i], '=') == NULL) {
            option = find_option(command, argv[i] + 2, strlen(argv[i] + 2));
        }
        if (option != NULL && i + 1 < argc &&
            (option->kind != ARG_SWITCH || is_yes_or_no(argv[i + 1]))) {
            i++;
        }
    }
    return argc;
}

enum errc args_parse(struct cli *cli, int argc, char **argv, struct err *err) {
    const struct arg *args = args_of(cli->command);
    struct input input = {argv, argv + argc};
    char **const foreign = argv + args_own_count(cli->command, argc, argv);
    bool is_literal = false;
    enum errc code = OK;

    for (size_t i = 0; args[i].name != NULL; i++) {
        CHECK(i < ARGS_MAX);
    }
    cli->request = members_copy(NULL);
    while (code == OK && input.at < input.end) {
        char *word = *input.at++;
        is_literal = is_literal || input.at > foreign;
        if (is_literal || strncmp(word, "--", 2) != 0) {
            code = take_operand(cli, word, is_literal, (size_t)argc, err);
        } else if (word[2] == '\0') {
            is_literal = true;
        } else {
            code = take_option(cli, word, &input, err);
        }
    }
    if (code == OK) {
        code = signed_client_configure(find_value(cli, "profile", true)->text,
                                       find_value(cli, "region", true)->text,
                                       find_value(cli, "ca", true)->text, err);
    }
    for (size_t i = 0; code == OK && args[i].name != NULL; i++) {
        code = complete(cli, &args[i], err);
        if (code == OK && args[i].member != NULL && is_present(&args[i], &cli->values[i])) {
            fill_member(cli->request, &args[i], &cli->values[i]);
        }
    }
    return code == OK ? check_signing(cli, err) : code;
}

void args_fini(struct cli *cli) {
    for (size_t i = 0; i < ARGS_MAX; i++) {
        free(cli->values[i].words);
    }
    json_decref(cli->request);
}
