/* Writes man pages with the man(7) macros. All text is escaped, so it cannot become a roff request.
 * The functions only append to `out`. */
#ifndef SERVER_ROFF_H
#define SERVER_ROFF_H

#include "base/buf.h"

/* Writes the title line and the NAME section. `date` is YYYY-MM-DD. */
void roff_begin(struct buf *out, const char *name, int section, const char *date,
                const char *summary);
void roff_heading(struct buf *out, const char *title);
void roff_subheading(struct buf *out, const char *title);
/* Writes wrapped text and a final newline. Text in backticks is set in bold. */
void roff_text(struct buf *out, const char *text);
/* Writes text in the format of struct reference_chapter. Call this directly after a heading. */
void roff_paragraphs(struct buf *out, const char *text);
/* Writes an indented list item. `tag` must be one line. Both texts may use backticks. */
void roff_item(struct buf *out, const char *tag, const char *text);
/* Writes "redoubt WORDS ARGUMENTS", with options in bold and placeholders in italics. */
void roff_synopsis(struct buf *out, const char *words, const char *arguments);

#endif
