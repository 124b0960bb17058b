/* Recognizes the column titles that spreadsheets and password managers use. The functions have no
 * side effects. */
#ifndef TRANSFER_FILES_CSV_TITLES_H
#define TRANSFER_FILES_CSV_TITLES_H

#include <stdbool.h>
#include <stddef.h>

enum csv_role {
    CSV_NAME,
    CSV_VALUE,
    CSV_DESCRIPTION,
    CSV_TAGS,
    CSV_PASSWORD,
    CSV_USER,
    CSV_EMAIL,
    CSV_URL,
    CSV_GROUP,
    CSV_TYPE,
    CSV_ROLES
};

/* CSV_BASIC_TITLES is the smaller set of titles that version 0.2.0 recognized. It is tried first,
 * so that a file which that version could import still yields the same names and values. */
enum csv_vocabulary { CSV_BASIC_TITLES, CSV_ALL_TITLES };

/* Compares a title with `word`, ignoring case and the title's blanks, hyphens and underscores. */
bool csv_title_is(const char *title, const char *word);
/* Returns the index of the title that fits the role best, or CSV_NO_COLUMN. */
size_t csv_titles_find(const char *const *titles, size_t n, enum csv_role role,
                       enum csv_vocabulary vocabulary);
bool csv_title_has_role(const char *title, enum csv_role role);

#endif
