/* Secrets as plain text, for another program: never to a terminal or a file. One thread. */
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

/* Standard output is a pipe or a socket; else *err says what to do. */
MUSTCHECK enum errc plain_check_output(struct err *err);

/* Appends the secret's current value (look at out->failed): a line NAME='value', or a member
 * "name": "value" with a comma where it is not the first. Returns false and appends nothing if the
 * secret cannot be written safely; its `problem` then says why.
 *
 * Pass every chosen secret, also one that has a problem already. Such a secret still claims its
 * variable, so that no other secret can take its place. */
bool plain_write(struct plain_output *output, struct moved_secret *secret, struct buf *out);

#endif
