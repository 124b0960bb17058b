/* The variables and files that `redoubt run` gives to its program, and the secrets behind them.
 * Nothing in this file does I/O. */
#ifndef SERVER_APP_RUN_PLAN_H
#define SERVER_APP_RUN_PLAN_H

#include "server/app/secret_value.h"

enum {
    RUN_BINDINGS_MAX = 256,
    RUN_SECRETS_MAX = 100,
    RUN_OMISSION_TEXT = 1024,
    RUN_FILES_MAX = 64,               /* each file keeps three descriptors open */
    RUN_VARIABLE_MAX = 128 * 1024 - 1 /* Linux's limit on the text NAME=VALUE */
};

enum run_kind { RUN_ENV, RUN_ENV_FROM, RUN_FILE };

/* One --env, --env-from or --file. */
struct run_binding {
    enum run_kind kind;
    char *target; /* owned; the variable's name or the file's path, or NULL for RUN_ENV_FROM */
    struct secret_reference reference;
    size_t source; /* the index in `ids` */
};

/* A zeroed struct is empty. */
struct run_plan {
    struct run_binding *bindings[RUN_BINDINGS_MAX]; /* owned */
    size_t n_bindings;
    /* Each secret is listed once, so that all its keys come from one version. */
    const char *ids[RUN_SECRETS_MAX];
    size_t n_ids;
    const char *paths[RUN_FILES_MAX];
    size_t n_paths;
    const char *prefix; /* borrowed; precedes the names that --env-from sets; may be NULL */
    size_t room;        /* the bytes that are left for variables, including their pointers */
};

/* Parses the value of an option, and borrows `text`. Returns ERR_INVALID_PARAMETER. */
MUSTCHECK enum errc run_plan_add(struct run_plan *plan, enum run_kind kind, const char *text,
                                 struct err *err);
void run_plan_fini(struct run_plan *plan);

/* A zeroed struct is empty. All members are owned. */
struct run_values {
    struct secret *variables; /* sorted texts of the form NAME=VALUE, each followed by a NUL */
    size_t n_variables;
    struct secret files[RUN_FILES_MAX]; /* parallel to the plan's `paths` */
    char omission[RUN_OMISSION_TEXT];   /* a sentence about a key that can be no variable, or "" */
};

/* `sources` is parallel to the plan's `ids`. An error names secrets and keys, but never a value.
 * Call run_values_fini on *ret, even after an error. */
MUSTCHECK enum errc run_values_build(const struct run_plan *plan,
                                     const struct secret_value *sources, struct run_values *ret,
                                     struct err *err);
void run_values_fini(struct run_values *values);

/* Returns true if `values` sets the variable of `entry`, which is NAME or NAME=VALUE. */
bool run_values_has(const struct run_values *values, const char *entry);
bool run_values_same_variables(const struct run_values *a, const struct run_values *b);
bool run_values_same_file(const struct run_values *a, const struct run_values *b, size_t index);

#endif
