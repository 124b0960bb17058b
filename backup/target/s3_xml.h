/* A minimal reader for S3's XML responses, which extracts the text of leaf elements. The functions
 * have no side effects. */
#ifndef BACKUP_TARGET_S3_XML_H
#define BACKUP_TARGET_S3_XML_H

#include "base/check.h"

#include <stdbool.h>
#include <stddef.h>

/* Writes the decoded, NUL-terminated text of the first <name> element before `end`. Writes "" and
 * returns false if the element is missing or its text does not fit. */
bool s3_xml_text(const char *xml, const char *end, const char *name, char *out, size_t size);
/* Returns the content of the next <name> element from *at on, or NULL. Sets *ret_end to the end of
 * the content, and advances *at past the element. */
const char *s3_xml_next(const char **at, const char *name, const char **ret_end);

#endif
