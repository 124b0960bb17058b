/* Brings failover groups into a wanted state, for `redoubt protect` and `redoubt apply`.
 *
 * A plan is a JSON array of steps, and each step is the array of a command's words. The user can
 * therefore read a plan, and every step has the checks and the audit record of its command. A group
 * is described by the object that a file for `redoubt apply` has (docs/apply.md). */
#ifndef SERVER_CLI_GROUP_PLAN_H
#define SERVER_CLI_GROUP_PLAN_H

#include "server/command/command.h"

/* Sets *ret to an owned object with this region's groups by their names. Each description also has
 * members such as "primary", "owns_keys" and "kept_names", which no file has. */
MUSTCHECK enum errc group_plan_read(struct cli *cli, json_t **ret, struct err *err);
/* Removes those members from a description. */
void group_plan_strip(json_t *group);
/* Checks the form of a description from a file. */
MUSTCHECK enum errc group_plan_check(const char *name, json_t *wanted, struct err *err);

/* Appends the steps that turn `present` into `wanted`. `present` is NULL for a new group. The
 * members that `wanted` omits stay as they are. */
void group_plan_change(json_t *plan, const char *name, const json_t *present, const json_t *wanted);

/* Appends a step, and returns it. The plan owns it. */
#define PLAN_STEP(plan, ...) group_plan_step(plan, (const char *const[]){__VA_ARGS__, NULL})
json_t *group_plan_step(json_t *plan, const char *const *words);
void group_plan_add_word(json_t *step, const char *word);

/* Returns true if the array has this text. Accepts NULL. */
bool texts_have(const json_t *texts, const char *text);
void texts_add_missing(json_t *texts, const json_t *others);
/* These two functions return an owned array, and an owned string. */
json_t *texts_split(const char *text, const char *separators);
json_t *texts_join(const json_t *texts, const char *separator);

/* Returns a step as a command line. Initializes `line`, which owns the text. */
const char *group_plan_command(struct buf *line, const json_t *step);
/* Prints a step as a command line, with an indentation. */
void group_plan_print(FILE *out, const json_t *step);
/* Checks a step's arguments as its command would, without calling a server. */
MUSTCHECK enum errc group_plan_check_step(const struct cli *cli, const json_t *step,
                                          struct err *err);
/* Runs a step against the server of `cli`, and returns its exit status. With --json, the step
 * prints to standard error. */
int group_plan_run(struct cli *cli, const json_t *step, bool is_dry);

#endif
