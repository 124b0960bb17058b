/* Splits a document of identities (identity_plan.h) that is too large for one commit into smaller
 * documents. Everything that an entry refers to is in the same part or in an earlier part. Used by
 * the command line. Any thread may call these functions. */
#ifndef API_IAM_APPLY_IDENTITY_PARTS_H
#define API_IAM_APPLY_IDENTITY_PARTS_H

#include "model/json_text.h"

/* Parses the JSON of the file `path`. The caller owns *ret. The message for a syntax error includes
 * the line and column. */
MUSTCHECK enum errc identity_text_parse(const char *path, const void *text, size_t len,
                                        json_t **ret, struct err *err);
/* Reads a JSON file, or standard input if `path` is "-", and checks its syntax. Sets *ret to an
 * owned JSON string with the unparsed text. */
MUSTCHECK enum errc identity_file_read(const char *path, size_t max, json_t **ret, struct err *err);
/* Checks that the document's only member is the object "accounts". The client must check this
 * before splitting, because the server receives only the parts. */
MUSTCHECK enum errc identity_parts_check(json_t *document, struct err *err);

/* The next two functions return an array of documents that the caller owns, or NULL if memory runs
 * out. `wanted` is the account's JSON object in the original document. */

/* Returns the parts that create and change entries. Set `is_alone` for a dry run, which discards
 * the effects of earlier parts: each part then includes all entries that it refers to. */
json_t *identity_parts_divide(const char *account, json_t *wanted, bool is_alone);
/* Returns the parts that delete entries. `existing` is an export of the account's current state. An
 * entry is deleted if it is null in `wanted`, or if `prunes` is set and `wanted` omits it. Unless
 * `changes` is NULL, each deletion is appended to it in the format of the server's reply. */
json_t *identity_parts_remove(const char *account, json_t *wanted, const json_t *existing,
                              bool prunes, json_t *changes);

#endif
