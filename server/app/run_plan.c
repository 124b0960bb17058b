#include "server/app/run_plan.h"

#include "crypto/digest.h"
#include "server/app/variable_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* --- options --- */

static const struct run_binding *find_variable(const struct run_plan *plan, const char *name) {
    for (size_t i = 0; i < plan->n_bindings; i++) {
        if (plan->bindings[i]->kind == RUN_ENV && strcmp(plan->bindings[i]->target, name) == 0) {
            return plan->bindings[i];
        }
    }
    return NULL;
}

static enum errc check_target(const struct run_plan *plan, const struct run_binding *binding,
                              struct err *err) {
    if (binding->kind == RUN_ENV && !variable_name_is_valid(binding->target)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "'%.300s' is not the name of a variable. " VARIABLE_NAME_RULE,
                       binding->target);
    }
    if (binding->kind == RUN_ENV && find_variable(plan, binding->target) != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "--env sets %s twice", binding->target);
    }
    return binding->kind == RUN_FILE && plan->n_paths == RUN_FILES_MAX
               ? err_set(err, ERR_INVALID_PARAMETER, "a program can have at most %d files",
                         RUN_FILES_MAX)
               : OK;
}

/* A secret's name may contain "=", so the target ends at the first one. */
static enum errc parse_binding(const struct run_plan *plan, const char *text,
                               struct run_binding *binding, struct err *err) {
    const char *equals = strchr(text, '=');
    enum errc code;

    if (binding->kind == RUN_ENV_FROM) {
        return secret_reference_parse(text, &binding->reference, err);
    }
    if (equals == NULL || equals == text) {
        return err_set(err, ERR_INVALID_PARAMETER, "'%.600s' must have the form %s=SECRET[#KEY]",
                       text, binding->kind == RUN_ENV ? "--env NAME" : "--file PATH");
    }
    binding->target = strndup(text, (size_t)(equals - text));
    code = binding->target != NULL ? check_target(plan, binding, err)
                                   : err_default(err, ERR_NO_MEMORY);
    return code == OK ? secret_reference_parse(equals + 1, &binding->reference, err) : code;
}

static enum errc find_source(struct run_plan *plan, struct run_binding *binding, struct err *err) {
    while (binding->source < plan->n_ids &&
           strcmp(plan->ids[binding->source], binding->reference.id) != 0) {
        binding->source++;
    }
    if (binding->source == RUN_SECRETS_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER, "a program can have at most %d secrets",
                       RUN_SECRETS_MAX);
    }
    if (binding->source == plan->n_ids) {
        plan->ids[plan->n_ids++] = binding->reference.id;
    }
    return OK;
}

enum errc run_plan_add(struct run_plan *plan, enum run_kind kind, const char *text,
                       struct err *err) {
    struct run_binding *binding;
    enum errc code;

    if (plan->n_bindings == RUN_BINDINGS_MAX) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--env, --env-from and --file can be given at most %d times in total",
                       RUN_BINDINGS_MAX);
    }
    binding = calloc(1, sizeof(*binding));
    if (binding == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    binding->kind = kind;
    code = parse_binding(plan, text, binding, err);
    code = code == OK ? find_source(plan, binding, err) : code;
    if (code != OK) {
        free(binding->target);
        free(binding);
        return code;
    }
    plan->bindings[plan->n_bindings++] = binding;
    if (kind == RUN_FILE) {
        plan->paths[plan->n_paths++] = binding->target;
    }
    return OK;
}

void run_plan_fini(struct run_plan *plan) {
    for (size_t i = 0; i < plan->n_bindings; i++) {
        free(plan->bindings[i]->target);
        free(plan->bindings[i]);
    }
    *plan = (struct run_plan){.n_bindings = 0};
}

/* --- values --- */

struct building {
    const struct run_plan *plan;
    const struct run_binding *binding; /* the binding that is being added */
    struct run_values *values;
    json_t *names;   /* the set of the variables so far */
    size_t capacity; /* the allocated length of values->variables */
    size_t n_bytes;
    size_t n_files;
};

static enum errc check_variable(const struct building *building, const char *name,
                                const struct secret *text, struct err *err) {
    const char *id = building->binding->reference.id;

    if (text->len > 0 && memchr(text->data, '\0', text->len) != NULL) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the value for %s from %.600s contains a NUL byte, which a variable cannot "
                       "hold. Use --file",
                       name, id);
    }
    if (strlen(name) + 1 + text->len > RUN_VARIABLE_MAX) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the value for %s from %.600s is too long: a variable has at most %d bytes, "
                       "including its name. Use --file",
                       name, id, RUN_VARIABLE_MAX);
    }
    return building->n_bytes > building->plan->room
               ? err_set(err, ERR_INVALID_REQUEST,
                         "with %s from %.600s, the variables exceed the %zu bytes that the system "
                         "has left for them. Use --file for large values",
                         name, id, building->plan->room)
               : OK;
}

static bool reserve_variable(struct building *building) {
    struct run_values *values = building->values;
    struct secret *grown;

    if (values->n_variables < building->capacity) {
        return true;
    }
    grown = reallocarray(values->variables, 2 * building->capacity + 16, sizeof(*grown));
    if (grown != NULL) {
        values->variables = grown;
        building->capacity = 2 * building->capacity + 16;
    }
    return grown != NULL;
}

static enum errc add_variable(struct building *building, const char *name,
                              const struct secret *text, struct err *err) {
    const size_t start = strlen(name) + 1, len = start + text->len;
    struct secret entry;
    enum errc code;

    building->n_bytes += len + 1 + sizeof(char *);
    code = check_variable(building, name, text, err);
    if (code != OK) {
        return code;
    }
    if (json_object_set_new(building->names, name, json_true()) != 0 ||
        !reserve_variable(building) || !secret_init(&entry, len + 1)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    (void)snprintf((char *)entry.data, start + 1, "%s=", name);
    memcpy(entry.data + start, text->data, text->len + 1);
    entry.len = len;
    building->values->variables[building->values->n_variables++] = entry;
    return OK;
}

/* Returns true if an --env gives this key a name of the user's choice. */
static bool is_named_by_user(const struct building *building, const char *key) {
    for (size_t i = 0; building->binding->reference.key == NULL && i < building->plan->n_bindings;
         i++) {
        const struct run_binding *named = building->plan->bindings[i];

        if (named->kind == RUN_ENV && named->source == building->binding->source &&
            named->reference.key != NULL && strcmp(named->reference.key, key) == 0) {
            return true;
        }
    }
    return false;
}

static enum errc add_member(void *arg, const char *key, const struct secret *text,
                            struct err *err) {
    struct building *building = arg;
    const char *id = building->binding->reference.id, *prefix = building->plan->prefix;
    char name[VARIABLE_NAME_MAX + 2];

    (void)snprintf(name, sizeof(name), "%s%s", prefix != NULL ? prefix : "", key);
    const bool is_valid = variable_name_is_valid(name);
    const char *danger = is_valid ? variable_name_danger(name) : NULL;

    if (json_object_get(building->names, name) != NULL ||
        ((!is_valid || danger != NULL) && is_named_by_user(building, key))) {
        return OK;
    }
    if (!is_valid) {
        (void)snprintf(
            building->values->omission, RUN_OMISSION_TEXT,
            "the key '%.64s' of %.600s cannot be the name of a variable, and is left out. "
            "Give it a name with --env",
            key, id);
        return OK;
    }
    if (danger != NULL) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "a key of %.600s may not set %s, because that variable %s. Remove the key, "
                       "use --prefix, or choose the variable yourself with --env",
                       id, name, danger);
    }
    return add_variable(building, name, text, err);
}

static enum errc add_binding(struct building *building, const struct secret_value *source,
                             struct err *err) {
    const struct run_binding *binding = building->binding;
    AUTO(secret_value_fini) struct secret_value part = {.about = NULL};
    struct secret *selected =
        binding->kind == RUN_FILE ? &building->values->files[building->n_files++] : &part.bytes;
    const enum errc code = secret_value_select(source, &binding->reference, selected, err);

    if (code != OK || binding->kind == RUN_FILE) {
        return code;
    }
    return binding->kind == RUN_ENV
               ? add_variable(building, binding->target, selected, err)
               : secret_value_each(&part, &binding->reference, add_member, building, err);
}

/* Names are unique, so the comparison ends before it reaches a value. */
static int compare_entries(const void *a, const void *b) {
    return strcmp((const char *)((const struct secret *)a)->data,
                  (const char *)((const struct secret *)b)->data);
}

enum errc run_values_build(const struct run_plan *plan, const struct secret_value *sources,
                           struct run_values *ret, struct err *err) {
    AUTO(json_text_release) json_t *names = json_object();
    struct building building = {.plan = plan, .values = ret, .names = names};
    enum errc code = OK;

    *ret = (struct run_values){.variables = NULL};
    /* The first source of a name wins, so each --env comes first, and then the last --env-from. */
    for (size_t i = 0; code == OK && i < 2 * plan->n_bindings; i++) {
        const bool is_back = i >= plan->n_bindings;

        building.binding = plan->bindings[is_back ? 2 * plan->n_bindings - 1 - i : i];
        if ((building.binding->kind == RUN_ENV_FROM) == is_back) {
            code = add_binding(&building, &sources[building.binding->source], err);
        }
    }
    if (ret->n_variables > 0) {
        qsort(ret->variables, ret->n_variables, sizeof(*ret->variables), compare_entries);
    }
    return code;
}

void run_values_fini(struct run_values *values) {
    for (size_t i = 0; i < values->n_variables; i++) {
        secret_fini(&values->variables[i]);
    }
    for (size_t i = 0; i < RUN_FILES_MAX; i++) {
        secret_fini(&values->files[i]);
    }
    free(values->variables);
    *values = (struct run_values){.variables = NULL};
}

bool run_values_has(const struct run_values *values, const char *entry) {
    const size_t len = strcspn(entry, "=");

    for (size_t i = 0; i < values->n_variables; i++) {
        const char *own = (const char *)values->variables[i].data;

        if (strncmp(own, entry, len) == 0 && own[len] == '=') {
            return true;
        }
    }
    return false;
}

static bool is_same(const struct secret *a, const struct secret *b) {
    return a->len == b->len && (a->len == 0 || digest_equal(a->data, b->data, a->len));
}

bool run_values_same_variables(const struct run_values *a, const struct run_values *b) {
    bool is_equal = a->n_variables == b->n_variables;

    for (size_t i = 0; is_equal && i < a->n_variables; i++) {
        is_equal = is_same(&a->variables[i], &b->variables[i]);
    }
    return is_equal;
}

bool run_values_same_file(const struct run_values *a, const struct run_values *b, size_t index) {
    return is_same(&a->files[index], &b->files[index]);
}
