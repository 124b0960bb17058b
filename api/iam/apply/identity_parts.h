/* Splits a document of identities (identity_plan.h) that is too large for one commit into smaller
 * documents. Everything that an entry refers to is in the same part or in an earlier part. Used by
 * the command line. Any thread. */
#ifndef API_IAM_APPLY_IDENTITY_PARTS_H
#define API_IAM_APPLY_IDENTITY_PARTS_H

#include "model/json_text.h"

/* Reads a JSON file, or standard input for "-". Returns the document and its text as a JSON string,
 * both owned; either pointer may be NULL. A syntax error names its line and column. */
MUSTCHECK enum errc identity_file_read(const char *path, size_t max, json_t **ret_document,
                                       json_t **ret_text, struct err *err);
/* Checks the top level of a document, which the server does not see when it receives parts. */
MUSTCHECK enum errc identity_parts_check(json_t *document, struct err *err);

/* The next two functions return an owned array of documents, or NULL without memory. `wanted` is
 * the account's entry in the whole document. */

/* Returns the parts that create and change entries. With `is_alone` every part repeats the entries
 * that it refers to, because a dry run does not keep the effects of earlier parts. */
json_t *identity_parts_divide(const char *account, json_t *wanted, bool is_alone);
/* Returns the parts that delete entries of `existing`, the exported account: the entries that are
 * null in `wanted`, and with `prunes` also those that `wanted` omits. Unless `changes` is NULL, the
 * deletions are appended to it as the server would report them. */
json_t *identity_parts_remove(const char *account, json_t *wanted, const json_t *existing,
                              bool prunes, json_t *changes);

#endif
