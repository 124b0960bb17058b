/* The settings reference, from which docs/configuration.md and redoubt.conf(5) are generated. */
#ifndef SERVER_CONFIG_REFERENCE_H
#define SERVER_CONFIG_REFERENCE_H

#include "server/config/settings.h"

#include <stdio.h>

/* `text` uses a subset of Markdown: one-line paragraphs, `code`, and examples that are indented by
 * four spaces. */
struct reference_chapter {
    const char *title, *text;
};

/* The chapters that precede the settings. A NULL title ends the array. */
extern const struct reference_chapter reference_chapters[];
/* Describes the [peers] section, which has no rows in the settings table. */
extern const char reference_peers[];

struct reference_row {
    char initial[32];   /* the default, or "" if there is none */
    char values[96];    /* a number's range and unit, or the type's description */
    const char *reload; /* "yes", "no" or "path only" */
};
void reference_describe(const struct setting *setting, struct reference_row *ret);

void reference_print_markdown(FILE *out);

#endif
