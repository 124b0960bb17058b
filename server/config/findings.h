/* Counts and shows the problems of a configuration, for `redoubt config check` and for a reload.
 *
 * An error prevents a node from starting, serving or backing up; a warning does not. At most
 * FINDINGS_SHOWN problems are shown, but all are counted. Not thread-safe. */
#ifndef SERVER_CONFIG_FINDINGS_H
#define SERVER_CONFIG_FINDINGS_H

#include "base/errc.h"

#include <stddef.h>

enum { FINDINGS_SHOWN = 50 }; /* more problems than this suggest that the wrong file was given */

struct findings {
    void (*show_cb)(bool is_error, const char *text);
    size_t errors, warnings;
};

void findings_error(struct findings *findings, const char *fmt, ...) PRINTF_LIKE(2, 3);
void findings_warning(struct findings *findings, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Returns true if `code` is OK. Otherwise reports `err` under `setting`, e.g. "[api] tls_key". */
bool findings_pass(struct findings *findings, const char *setting, enum errc code,
                   const struct err *err);
/* Reports `problem`. This is a config_problem_cb, whose first argument is a struct findings. */
void findings_on_problem(void *findings, const struct err *problem);

#endif
