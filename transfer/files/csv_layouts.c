#include "transfer/files/csv_layouts.h"

#include "transfer/files/csv_titles.h"

#include <string.h>
#include <strings.h>

enum { SAMPLE_ROWS = 1000, KEEPER_COLUMNS = 7, PLAIN_COLUMNS = 5 };

static const struct csv_layout layouts[] = {
    {"Enpass", "Title", true, CSV_NO_COLUMN},
    {"Keeper", "Folder,Title,Login,Password,Website Address,Notes,Shared Folder", true, 4},
    {"Dashlane", "title,url,username,password,note", false, 1},
    {"UPM", "title,username,password,url,note", false, 3},
};

const struct csv_layout *csv_layout_named(const char *program) {
    for (size_t i = 0; i < ARRAY_LEN(layouts); i++) {
        if (strcasecmp(program, layouts[i].program) == 0) {
            return &layouts[i];
        }
    }
    return NULL;
}

/* Enpass puts a star before the label of each sensitive field, as in "*Password" or "*PIN". */
static bool has_starred_label(const struct csv_rows *rows, bool of_password) {
    for (size_t i = 1; i + 1 < rows->n_fields; i += 2) {
        const char *label = csv_text(rows, i);
        if (*label == '*' && (!of_password || csv_title_has_role(label + 1, CSV_PASSWORD))) {
            return true;
        }
    }
    return false;
}

static bool has_shape(const struct csv_layout *layout, const struct csv_rows *rows) {
    const size_t n = rows->n_fields;
    const char *url = csv_text(rows, layout->url_column);

    if (rows->fault != NULL || (*url != '\0' && strpbrk(url, ".:") == NULL)) {
        return false;
    }
    if (layout->url_column == CSV_NO_COLUMN) {
        return true;
    }
    return layout->has_pairs ? n >= KEEPER_COLUMNS && (n % 2 == 1 || *csv_text(rows, n - 1) == '\0')
                             : n == PLAIN_COLUMNS;
}

static bool is_typical(const struct csv_layout *layout, const struct csv_rows *rows) {
    return layout->url_column == CSV_NO_COLUMN
               ? has_starred_label(rows, true)
               : strstr(csv_text(rows, layout->url_column), "://") != NULL;
}

/* Returns true if the row looks like a header rather than an entry of this layout. */
static bool may_be_header(const struct csv_layout *layout, const struct csv_rows *rows) {
    const size_t n_fixed = layout->has_pairs ? KEEPER_COLUMNS : PLAIN_COLUMNS;

    if (layout->url_column == CSV_NO_COLUMN) {
        return csv_title_has_role(csv_text(rows, 0), CSV_NAME) ||
               (rows->n_fields > 2 && !has_starred_label(rows, false));
    }
    for (size_t i = 0; i < n_fixed && !is_typical(layout, rows); i++) {
        if (csv_title_has_role(csv_text(rows, i), CSV_NAME)) {
            return true;
        }
    }
    return false;
}

/* Returns true if the first row and at least two thirds of the sampled rows match the layout. A
 * first row that does not match could be a header whose titles we do not recognize. */
static bool fits(const struct csv_layout *layout, const struct csv_rows *from) {
    struct csv_rows rows;
    size_t n = 0, n_fitting = 0, n_typical = 0;

    csv_rows_init_copy(&rows, from);
    while (n < SAMPLE_ROWS && csv_rows_next(&rows)) {
        if (rows.n_filled < 2) {
            continue;
        }
        if (n++ == 0 && (!has_shape(layout, &rows) || may_be_header(layout, &rows))) {
            break;
        }
        if (has_shape(layout, &rows)) {
            n_fitting++;
            n_typical += is_typical(layout, &rows) ? 1 : 0;
        }
    }
    csv_rows_fini(&rows);
    return n_typical > 0 && 3 * n_fitting >= 2 * n;
}

const struct csv_layout *csv_layout_guess(const struct csv_rows *rows) {
    for (size_t i = 0; i < ARRAY_LEN(layouts); i++) {
        if (fits(&layouts[i], rows)) {
            return &layouts[i];
        }
    }
    return NULL;
}
