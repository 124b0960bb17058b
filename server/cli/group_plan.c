#include "server/cli/group_plan.h"

#include "base/pause.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/world.h"
#include "server/cli/client_env.h"
#include "storage/groups/groups.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { LINE_MAX_BYTES = 64 * 1024, POLL_MS = 100, LEAVING_MS = 5 * 60 * 1000 };

extern const struct command failover_group_commands[], group_move_commands[];

/* The members of a description. `reported` is the name in DescribeFailoverGroup. */
static const struct {
    const char *name, *reported;
    json_type type; /* JSON_TRUE stands for both booleans */
} members[] = {
    {"account", "account", JSON_STRING},
    {"prefix", "prefix", JSON_STRING},
    {"regions", "regions", JSON_ARRAY},
    {"witnesses", "witnesses", JSON_ARRAY},
    {"acks", "acks", JSON_STRING},
    {"automatic", "automatic", JSON_TRUE},
    {"prefer", "preferred", JSON_ARRAY},
    {"reads", "reads", JSON_STRING},
    {"take_keys", "takes_keys", JSON_TRUE},
    {"map_keys", "keys", JSON_ARRAY},
    {"map_functions", "functions", JSON_ARRAY},
};
static const char *const states[] = {"primary",     "owns_keys",     "kept_names",
                                     "keeps_names", "fixed_regions", "gathers"};
static const char *const mappings[][2] = {{"map_keys", "--map-key"},
                                          {"map_functions", "--map-function"}};

/* --- lists of texts --- */

bool texts_have(const json_t *texts, const char *text) {
    for (size_t i = 0; i < json_array_size(texts); i++) {
        if (strcmp(json_string_value(json_array_get(texts, i)), text) == 0) {
            return true;
        }
    }
    return false;
}

void texts_add_missing(json_t *texts, const json_t *others) {
    const json_t *other;
    size_t i;

    json_array_foreach(others, i, other) {
        if (!texts_have(texts, json_string_value(other))) {
            group_plan_add_word(texts, json_string_value(other));
        }
    }
}

static const char *text_at(const json_t *texts, size_t i) {
    return json_string_value(json_array_get(texts, i));
}

json_t *texts_split(const char *text, const char *separators) {
    json_t *texts = json_array();

    for (size_t len; *text != '\0'; text += len + (text[len] != '\0' ? 1 : 0)) {
        len = strcspn(text, separators);
        CHECK(json_array_append_new(texts, json_stringn(text, len)) == 0);
    }
    return texts;
}

json_t *texts_join(const json_t *texts, const char *separator) {
    AUTO(buf_fini) struct buf list;

    buf_init(&list, LINE_MAX_BYTES);
    for (size_t i = 0; i < json_array_size(texts); i++) {
        buf_printf(&list, "%s%s", i > 0 ? separator : "", text_at(texts, i));
    }
    buf_append_u8(&list, '\0');
    return json_string(list.failed ? "(too long)" : (const char *)list.data);
}

static void add_list(json_t *step, const json_t *texts) {
    CHECK(json_array_append_new(step, texts_join(texts, ",")) == 0);
}

/* The order of a mapping's pairs has no meaning. */
static bool has_mapping(const json_t *texts, const char *mapping) {
    AUTO(json_text_release) json_t *pairs = texts_split(mapping, ",");
    bool is_found = false;

    for (size_t i = 0; !is_found && i < json_array_size(texts); i++) {
        AUTO(json_text_release) json_t *others = texts_split(text_at(texts, i), ",");

        is_found = json_array_size(others) == json_array_size(pairs);
        for (size_t k = 0; k < json_array_size(pairs); k++) {
            is_found = is_found && texts_have(others, text_at(pairs, k));
        }
    }
    return is_found;
}

/* --- descriptions --- */

static json_t *describe(const json_t *reported) {
    json_t *group = json_object();

    for (size_t i = 0; i < ARRAY_LEN(members); i++) {
        const char *key = members[i].reported;
        json_t *value = member_get(reported, key);

        member_set(group, members[i].name,
                   members[i].type == JSON_STRING ? json_string(member_text(reported, key))
                   : members[i].type == JSON_TRUE ? json_boolean(json_is_true(value))
                   : json_is_array(value)         ? json_incref(value)
                                                  : texts_split(member_text(reported, key),
                                                        strcmp(key, "regions") == 0 ? "," : " "));
    }
    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        if (member_get(reported, states[i]) != NULL) {
            member_set(group, states[i], json_incref(member_get(reported, states[i])));
        }
    }
    return group;
}

enum errc group_plan_read(struct cli *cli, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *list = NULL;
    enum errc code = server_retry(&cli->server, "ListFailoverGroups", NULL, &list, err);
    const json_t *rows = member_get(list, "groups");

    *ret = json_object();
    for (size_t i = 0; code == OK && i < json_array_size(rows); i++) {
        const char *name = member_text(json_array_get(rows, i), "name");
        AUTO(json_text_release) json_t *request = MEMBERS("group", name);
        AUTO(json_text_release) json_t *reported = NULL;

        if (member_bool(json_array_get(rows, i), "is_leaving") ||
            strcmp(name, IDENTITY_GROUP) == 0) {
            continue;
        }
        code = server_retry(&cli->server, "DescribeFailoverGroup", request, &reported, err);
        member_set(*ret, name, describe(reported));
    }
    return code;
}

void group_plan_strip(json_t *group) {
    for (size_t i = 0; i < ARRAY_LEN(states); i++) {
        (void)json_object_del(group, states[i]);
    }
}

static bool has_type(const json_t *value, json_type type) {
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!json_is_string(json_array_get(value, i))) {
            return false;
        }
    }
    return type == JSON_TRUE ? json_is_boolean(value) : json_typeof(value) == type;
}

enum errc group_plan_check(const char *name, json_t *wanted, struct err *err) {
    const char *key;
    json_t *value;

    if (!json_is_object(wanted) || name[0] == '-') {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "failover_groups.%.64s: This must be the name of a group, with an object.",
                       name);
    }
    json_object_foreach(wanted, key, value) {
        size_t i = 0;

        while (i < ARRAY_LEN(members) && strcmp(members[i].name, key) != 0) {
            i++;
        }
        if (i == ARRAY_LEN(members)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "failover_groups.%.64s: Unknown member \"%.64s\". The allowed members "
                           "are: account prefix regions witnesses acks automatic prefer reads "
                           "take_keys map_keys map_functions.",
                           name, key);
        }
        /* YAML reads an account, and the 1 of "acks", as a number. */
        if (members[i].type == JSON_STRING && json_is_integer(value)) {
            member_set(wanted, key,
                       json_sprintf("%" JSON_INTEGER_FORMAT, json_integer_value(value)));
        } else if (!has_type(value, members[i].type)) {
            return err_set(err, ERR_INVALID_PARAMETER, "failover_groups.%.64s.%s: This must be %s.",
                           name, key,
                           members[i].type == JSON_STRING ? "a string"
                           : members[i].type == JSON_TRUE ? "true or false"
                                                          : "a list of strings");
        }
    }
    return OK;
}

/* --- planning --- */

void group_plan_add_word(json_t *step, const char *word) {
    CHECK(json_array_append_new(step, json_string(word)) == 0);
}

json_t *group_plan_step(json_t *plan, const char *const *words) {
    json_t *step = json_array();

    for (; *words != NULL; words++) {
        group_plan_add_word(step, *words);
    }
    CHECK(json_array_append_new(plan, step) == 0);
    return step;
}

#define UPDATE(plan, ...) PLAN_STEP(plan, "failover-group", "update", __VA_ARGS__)

/* Removes the last step again if it is an update without options. */
static void drop_if_empty(json_t *plan) {
    const size_t last = json_array_size(plan) - 1;

    if (json_array_size(json_array_get(plan, last)) == 3) {
        CHECK(json_array_remove(plan, last) == 0);
    }
}

static bool differs(const json_t *present, const json_t *wanted, const char *member) {
    return member_get(wanted, member) != NULL &&
           json_equal(member_get(wanted, member), member_get(present, member)) == 0;
}

static void add_option(json_t *step, const char *option, const char *value) {
    group_plan_add_word(step, option);
    group_plan_add_word(step, value);
}

static void add_mappings(json_t *step, const json_t *present, const json_t *wanted) {
    for (size_t i = 0; i < ARRAY_LEN(mappings); i++) {
        const json_t *all = member_get(wanted, mappings[i][0]);

        for (size_t k = 0; k < json_array_size(all); k++) {
            if (!has_mapping(member_get(present, mappings[i][0]), text_at(all, k))) {
                add_option(step, mappings[i][1], text_at(all, k));
            }
        }
    }
}

/* A single pair removes the mapping that has it. */
static void remove_mappings(json_t *step, const json_t *present, const json_t *wanted) {
    for (size_t i = 0; i < ARRAY_LEN(mappings); i++) {
        const json_t *all = member_get(present, mappings[i][0]);
        const json_t *kept = member_get(wanted, mappings[i][0]);

        for (size_t k = 0; kept != NULL && k < json_array_size(all); k++) {
            AUTO(json_text_release) json_t *pairs = texts_split(text_at(all, k), ",");

            if (!has_mapping(kept, text_at(all, k))) {
                add_option(step, mappings[i][1], text_at(pairs, 0));
            }
        }
    }
}

static void add_options(json_t *step, const json_t *present, const json_t *wanted) {
    if (differs(present, wanted, "acks")) {
        add_option(step, "--acks", member_text(wanted, "acks"));
    }
    if (differs(present, wanted, "automatic") && member_bool(wanted, "automatic")) {
        group_plan_add_word(step, "--automatic");
    }
    if (differs(present, wanted, "reads")) {
        add_option(step, "--reads", member_text(wanted, "reads"));
    }
    if (!differs(present, wanted, "prefer")) {
        return;
    }
    if (json_array_size(member_get(wanted, "prefer")) > 0) {
        group_plan_add_word(step, "--prefer");
        add_list(step, member_get(wanted, "prefer"));
    } else if (present != NULL) {
        add_option(step, "--prefer", "none");
    }
}

static void add_key_rule(json_t *step, const json_t *present, const json_t *wanted) {
    if (differs(present, wanted, "take_keys")) {
        group_plan_add_word(step,
                            member_bool(wanted, "take_keys") ? "--take-keys" : "--no-take-keys");
    }
}

/* Appends one update with `option` for each text that `of` has and `without` lacks. */
static void plan_each(json_t *plan, const char *name, const char *option, const json_t *of,
                      const json_t *without) {
    for (size_t i = 0; without != NULL && i < json_array_size(of); i++) {
        if (!texts_have(without, text_at(of, i))) {
            (void)UPDATE(plan, name, option, text_at(of, i));
        }
    }
}

static void plan_creation(json_t *plan, const char *name, const json_t *wanted) {
    json_t *step = PLAN_STEP(plan, "failover-group", "create", name, "--regions");
    const json_t *witnesses = member_get(wanted, "witnesses");

    add_list(step, member_get(wanted, "regions"));
    if (json_array_size(witnesses) > 0) {
        add_option(step, "--witness", text_at(witnesses, 0));
    }
    if (member_get(wanted, "account") != NULL) {
        add_option(step, "--account", member_text(wanted, "account"));
    }
    if (member_text(wanted, "prefix")[0] != '\0') {
        add_option(step, "--prefix", member_text(wanted, "prefix"));
    }
    add_options(step, NULL, wanted);
    add_key_rule(step, NULL, wanted);
    add_mappings(step, NULL, wanted);
    for (size_t i = 1; i < json_array_size(witnesses); i++) {
        (void)UPDATE(plan, name, "--add-witness", text_at(witnesses, i));
    }
}

static void plan_removals(json_t *plan, const char *name, const json_t *present,
                          const json_t *wanted) {
    const json_t *regions = member_get(wanted, "regions");

    if (member_bool(present, "automatic") && json_is_false(member_get(wanted, "automatic"))) {
        (void)UPDATE(plan, name, "--no-automatic");
    }
    if (json_array_size(regions) > 0 && !texts_have(regions, member_text(present, "primary"))) {
        (void)PLAN_STEP(plan, "switchover", "--group", name, "--to", text_at(regions, 0));
    }
    plan_each(plan, name, "--remove-region", member_get(present, "regions"), regions);
    plan_each(plan, name, "--remove-witness", member_get(present, "witnesses"),
              member_get(wanted, "witnesses"));
}

/* Members are added before others are removed, so that the group is never weaker than at the end. A
 * new region may need the new mappings, and a witness needs a majority. The majority is turned on
 * after the removals, because lost members would count against it. */
static void plan_members(json_t *plan, const char *name, const json_t *present,
                         const json_t *wanted) {
    const bool gains_majority =
        differs(present, wanted, "acks") && member_is(wanted, "acks", "majority");
    const size_t first = json_array_size(plan);

    plan_each(plan, name, "--add-region", member_get(wanted, "regions"),
              member_get(present, "regions"));
    add_mappings(json_array_size(plan) > first ? json_array_get(plan, first) : UPDATE(plan, name),
                 present, wanted);
    drop_if_empty(plan);
    if (gains_majority) {
        plan_removals(plan, name, present, wanted);
        (void)UPDATE(plan, name, "--acks", "majority");
    }
    plan_each(plan, name, "--add-witness", member_get(wanted, "witnesses"),
              member_get(present, "witnesses"));
    if (!gains_majority) {
        plan_removals(plan, name, present, wanted);
    }
}

void group_plan_change(json_t *plan, const char *name, const json_t *present,
                       const json_t *wanted) {
    if (present == NULL) {
        plan_creation(plan, name, wanted);
        return;
    }
    AUTO(json_text_release) json_t *between = members_copy(present);

    remove_mappings(UPDATE(plan, name), present, wanted);
    drop_if_empty(plan);
    plan_members(plan, name, present, wanted);
    if (member_is(wanted, "acks", "majority")) {
        member_set_text(between, "acks", "majority");
    }
    add_options(UPDATE(plan, name), between, wanted);
    drop_if_empty(plan);
    json_t *step = UPDATE(plan, name);

    if (differs(present, wanted, "prefix") && member_text(wanted, "prefix")[0] != '\0') {
        add_option(step, "--prefix", member_text(wanted, "prefix"));
    } else if (differs(present, wanted, "prefix")) {
        group_plan_add_word(step, "--whole-account");
    }
    add_key_rule(step, present, wanted);
    drop_if_empty(plan);
}

/* --- running --- */

const char *group_plan_command(struct buf *line, const json_t *step) {
    buf_init(line, LINE_MAX_BYTES);
    buf_append_str(line, "redoubt");
    for (size_t i = 0; i < json_array_size(step); i++) {
        buf_append_u8(line, ' ');
        shell_word_write(line, text_at(step, i), strlen(text_at(step, i)));
    }
    buf_append_u8(line, '\0');
    return line->failed ? "redoubt" : (const char *)line->data;
}

void group_plan_print(FILE *out, const json_t *step) {
    AUTO(buf_fini) struct buf line = {};

    print(out, "  %s\n", group_plan_command(&line, step));
}

static const struct command *command_of(const json_t *step) {
    const bool is_move = strcmp(text_at(step, 0), "switchover") == 0;
    const struct command *command = is_move ? group_move_commands : failover_group_commands;
    char words[64];

    (void)snprintf(words, sizeof(words), is_move ? "%s" : "%s %s", text_at(step, 0),
                   text_at(step, 1));
    while (strcmp(command->words, words) != 0) {
        command++;
    }
    return command;
}

/* Returns an owned copy of the step, with the option that names the server of `cli`. */
static json_t *with_server(const struct cli *cli, const json_t *step) {
    const bool is_local = cli->server.endpoint == NULL;
    json_t *words = json_deep_copy(step);

    add_option(words, is_local ? "--config" : "--endpoint",
               is_local ? cli->server.config->path : cli->server.endpoint);
    return words;
}

/* Returns an owned array of the words after the command's name. It borrows from `words`. */
static char **arguments_of(const struct command *command, const json_t *words, int *ret_n) {
    const size_t skipped = strchr(command->words, ' ') != NULL ? 2 : 1;
    const size_t n = json_array_size(words) - skipped;
    char **argv = calloc(n + 1, sizeof(*argv));

    CHECK(argv != NULL);
    for (size_t i = 0; i < n; i++) {
        argv[i] = (char *)(uintptr_t)text_at(words, skipped + i);
    }
    *ret_n = (int)n;
    return argv;
}

enum errc group_plan_check_step(const struct cli *cli, const json_t *step, struct err *err) {
    AUTO(json_text_release) json_t *words = with_server(cli, step);
    struct cli trial = {.command = command_of(step), .out = stdout};
    struct err why;
    int n;
    char **argv = arguments_of(trial.command, words, &n);
    const enum errc code = args_parse(&trial, n, argv, &why);

    args_fini(&trial);
    free(argv);
    return code == OK ? OK
                      : err_set(err, ERR_INVALID_PARAMETER, "failover_groups.%.64s: %.900s",
                                text_at(step, 2), why.message);
}

static bool is_listed_in(struct cli *cli, const char *region, const char *name) {
    AUTO(json_text_release) json_t *request = MEMBERS("region", region);
    AUTO(json_text_release) json_t *list = NULL;
    const json_t *row;
    struct err ignored;
    size_t i;

    if (server_call(&cli->server, "ListFailoverGroups", request, &list, &ignored) != OK) {
        return false;
    }
    json_array_foreach(member_get(list, "groups"), i, row) {
        if (member_is(row, "name", name)) {
            return true;
        }
    }
    return false;
}

/* The members release a deleted group's secrets in the background, and no other group can take them
 * before. A member that does not answer is left to the next step, which reports it. */
static void await_deletion(struct cli *cli, const char *name) {
    AUTO(json_text_release) json_t *peers = NULL;
    const uint64_t until_ms = world_mono_ms(world_system()) + LEAVING_MS;
    struct err ignored;
    const size_t n = server_call(&cli->server, "ListRegions", NULL, &peers, &ignored) == OK
                         ? json_array_size(member_get(peers, "regions"))
                         : 0;

    /* The last turn has no peer, and so asks this region. */
    for (size_t i = 0; i <= n; i++) {
        const char *region = member_text(json_array_get(member_get(peers, "regions"), i), "name");

        while (is_listed_in(cli, region, name) && world_mono_ms(world_system()) < until_ms) {
            pause_for(POLL_MS, NULL);
        }
    }
}

int group_plan_run(struct cli *cli, const json_t *step, bool is_dry) {
    const struct command *command = command_of(step);
    AUTO(json_text_release) json_t *words = with_server(cli, step);
    int n;

    if (is_dry) {
        group_plan_add_word(words, "--dry-run");
    }
    char **argv = arguments_of(command, words, &n);

    (void)fflush(stdout);
    const int saved = cli->is_json ? dup(STDOUT_FILENO) : -1;

    CHECK(saved < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) >= 0);
    const int status = command_execute(command, n, argv);

    (void)fflush(stdout);
    CHECK(saved < 0 || (dup2(saved, STDOUT_FILENO) >= 0 && close(saved) == 0));
    free(argv);
    if (status == 0 && strcmp(command->words, "failover-group delete") == 0) {
        await_deletion(cli, text_at(step, 2));
    }
    return status;
}
