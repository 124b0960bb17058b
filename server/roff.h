/* Writes man pages in the man(7) macros. All text is escaped, so it cannot become a roff request.
 * Pure. */
#ifndef SERVER_ROFF_H
#define SERVER_ROFF_H

#include "base/buf.h"

/* The title line and the section NAME. `date` is YYYY-MM-DD. */
void roff_begin(struct buf *out, const char *name, int section, const char *date,
                const char *summary);
/* A section's heading, in capitals. */
void roff_heading(struct buf *out, const char *title);
void roff_subheading(struct buf *out, const char *title);
/* Running text, which ends its line. `Code` becomes bold. */
void roff_text(struct buf *out, const char *text);
/* Paragraphs and examples, as in struct reference_chapter. Call this directly after a heading. */
void roff_paragraphs(struct buf *out, const char *text);
/* An indented item: `tag` is one line. Both texts may contain `code`. */
void roff_item(struct buf *out, const char *tag, const char *text);
/* "redoubt WORDS ARGUMENTS" with a hanging indent: options are bold, placeholders italic. */
void roff_synopsis(struct buf *out, const char *words, const char *arguments);

#endif
