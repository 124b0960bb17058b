/* Formats secrets as environment variables or JSON, for `redoubt export secrets --as`. One thread.
 */
#ifndef TRANSFER_FILES_PLAIN_OUTPUT_H
#define TRANSFER_FILES_PLAIN_OUTPUT_H

#include "base/buf.h"
#include "base/errc.h"
#include "transfer/moved_secret.h"

#include <stdbool.h>

enum plain_format { PLAIN_ENV, PLAIN_JSON };

struct plain_output {
    enum plain_format format;
    bool has_begun;
    bool has_collision; /* two secrets would set the same variable */
    void *variables;    /* owned: a search tree of the variables that secrets have claimed */
};
void plain_output_fini(struct plain_output *output);

/* Fails unless standard output is a pipe or a socket, so that plaintext reaches no terminal or
 * file. */
MUSTCHECK enum errc plain_check_output(struct err *err);

/* Appends the secret's current value as a line NAME='value', or as a JSON member. The caller checks
 * out->failed. If the secret cannot be written safely, this appends nothing, sets the secret's
 * `problem` and returns false.
 *
 * Pass every selected secret, even one that already has a problem. Such a secret still claims its
 * variable, so that no other secret can set that variable. */
bool plain_write(struct plain_output *output, struct moved_secret *secret, struct buf *out);

#endif
