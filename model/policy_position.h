/* Locates a statement in a policy document, as AWS's policy simulator reports it. The functions
 * have no side effects. */
#ifndef MODEL_POLICY_POSITION_H
#define MODEL_POLICY_POSITION_H

#include "base/check.h"

#include <stdbool.h>
#include <stddef.h>

/* Lines and columns count characters from 1. */
struct policy_position {
    size_t line;
    size_t column;
};

/* Finds statement `index`, counted from 0. *ret_start is just after the preceding bracket or comma,
 * or after the opening brace if the statement is not in an array. *ret_end is just after the
 * closing brace. Returns false if there is no such statement, or if the JSON key "Statement" is
 * written with escape sequences. */
MUSTCHECK bool policy_statement_position(const char *document, size_t index,
                                         struct policy_position *ret_start,
                                         struct policy_position *ret_end);

#endif
