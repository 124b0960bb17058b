/* Reads a secret as the AWS CLI prints it: an object with Name, SecretString or SecretBinary, and
 * optionally Description, Tags and VersionId. It also accepts {"name": …, "value": …}, and
 * Infisical's {"key": …, "value": …} with its secretPath, comment and tags. */
#ifndef TRANSFER_FILES_JSON_ENTRY_H
#define TRANSFER_FILES_JSON_ENTRY_H

#include "transfer/files/file_reader.h"
#include "transfer/raw_json.h"

/* Returns a secret that the caller owns, or NULL if memory runs out. If the entry is invalid, the
 * secret's `problem` says why. */
struct moved_secret *json_entry_read(const struct file_text *text, const struct raw_json *entry);
/* Returns a refused secret for an element of BatchGetSecretValue's Errors. */
struct moved_secret *json_entry_missing(const struct file_text *text, const struct raw_json *error);
/* Sets *ret to the decoded content of a JSON string, or to the source text of any other value. *ret
 * is owned and NUL-terminated. Returns false if memory runs out. */
MUSTCHECK bool json_text_of(const struct raw_json *value, struct secret *ret);
/* Creates a secret named by a JSON string. Any other value yields a refused secret without a
 * name. */
struct moved_secret *json_secret_new(const struct file_text *text, const struct raw_json *name);

#endif
