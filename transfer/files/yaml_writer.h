/* Writes the nodes of a YAML document as JSON, and resolves anchors, aliases and merge keys on the
 * way. transfer/files/yaml_json.h describes the result.
 *
 * An anchor keeps a copy of its node's JSON, and an alias inserts that copy. All copies together
 * are bounded, so that a few nested aliases cannot fill the memory. One thread. */
#ifndef TRANSFER_FILES_YAML_WRITER_H
#define TRANSFER_FILES_YAML_WRITER_H

#include "base/buf.h"

#include <stdbool.h>
#include <stddef.h>

struct yaml_writer;

/* Borrows both arguments. The caller owns the result, which is NULL if memory runs out. */
struct yaml_writer *yaml_writer_new(struct buf *out, const char *const *lenient);
void yaml_writer_free(struct yaml_writer *writer);

/* `line` is the node's first line. `anchor` may be NULL. */
void yaml_writer_open(struct yaml_writer *writer, size_t line, const char *anchor, bool is_mapping);
void yaml_writer_close(struct yaml_writer *writer);
/* `json` is the scalar's JSON. `is_merge_key` is true for a << without quotes. */
void yaml_writer_scalar(struct yaml_writer *writer, size_t line, const char *anchor,
                        const struct buf *json, bool is_merge_key);
void yaml_writer_alias(struct yaml_writer *writer, size_t line, const char *anchor);
/* Forgets the anchors, which are valid in one document only. */
void yaml_writer_end_document(struct yaml_writer *writer);

/* Returns true if the next node is the key of a mapping. */
bool yaml_writer_expects_key(const struct yaml_writer *writer);
/* Returns a static error text for the last node, or NULL. Write nothing more after an error. */
const char *yaml_writer_fault(const struct yaml_writer *writer);
/* Returns true if memory ran out. Write nothing more in that case. */
bool yaml_writer_has_failed(const struct yaml_writer *writer);

#endif
