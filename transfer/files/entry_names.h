/* Derives secret names for the entries of a password manager, whose titles are free text and need
 * not be unique.
 *
 * A title that is a valid name and occurs once is the name. Any other entry gets the first of these
 * names that no other entry has:
 *
 *   TITLE   GROUP/TITLE   GROUP/TITLE/USER   GROUP/TITLE/USER/HOST   GROUP/TITLE/USER_1, _2, ...
 *
 * Each part is reduced to the characters that names allow, and a missing part is left out. The host
 * replaces a missing title. Only the numbers depend on the order of the entries. Users rely on
 * these names, so the rules must not change. One thread. */
#ifndef TRANSFER_FILES_ENTRY_NAMES_H
#define TRANSFER_FILES_ENTRY_NAMES_H

#include "base/buf.h"
#include "base/limits.h"

#include <stdbool.h>
#include <stddef.h>

/* Each member is borrowed UTF-8, or "" if the entry lacks it. The title must be trimmed. */
struct entry_label {
    const char *title, *group, *user, *url;
};

enum entry_name_origin {
    ENTRY_NAME_IS_TITLE,
    ENTRY_NAME_FROM_TITLE, /* the title is not a valid name */
    ENTRY_NAME_UNTITLED,
    ENTRY_NAME_EXTENDED, /* the group, the user or the host was added */
    ENTRY_NAME_NUMBERED,
};

struct entry_names {
    struct buf text;    /* the longest name of each entry */
    struct buf entries; /* an array of a private struct */
};

void entry_names_init(struct entry_names *names);
void entry_names_fini(struct entry_names *names);
void entry_names_add(struct entry_names *names, const struct entry_label *label);
/* Call once, after adding all entries. Returns false if memory ran out, now or while adding. */
MUSTCHECK bool entry_names_assign(struct entry_names *names);
/* `index` is the entry's position, from 0, in the order of the entry_names_add calls. */
enum entry_name_origin entry_names_get(const struct entry_names *names, size_t index,
                                       char out[LIMIT_NAME + 1]);

#endif
