#include "transfer/files/csv_header.h"

#include "model/json_text.h"
#include "transfer/files/csv_layouts.h"
#include "transfer/files/file_reader.h"

#include <stdint.h>
#include <string.h>
#include <strings.h>

static const char delimiters[] = ",;\t|";

static size_t find_title(const struct csv_header *header, const char *word) {
    for (size_t column = 0; column < header->n_columns; column++) {
        if (csv_title_is(header->titles[column], word)) {
            return column;
        }
    }
    return CSV_NO_COLUMN;
}

static bool has_title(const struct csv_header *header, const char *word) {
    return find_title(header, word) != CSV_NO_COLUMN;
}

static bool has_role(const struct csv_header *header, enum csv_role role) {
    return header->columns[role] != CSV_NO_COLUMN;
}

/* Returns the only titled column other than the name column, or CSV_NO_COLUMN if there is no such
 * column or more than one. */
static size_t find_other(const struct csv_header *header) {
    size_t other = CSV_NO_COLUMN;

    for (size_t column = 0; column < header->n_columns; column++) {
        if (column != header->columns[CSV_NAME] && header->titles[column][0] != '\0') {
            if (other != CSV_NO_COLUMN) {
                return CSV_NO_COLUMN;
            }
            other = column;
        }
    }
    return other;
}

/* Finds the column for each role (name, value, ...), and returns how many were found. */
static size_t find_roles(struct csv_header *header, enum csv_vocabulary vocabulary) {
    size_t n = 0;

    for (enum csv_role role = 0; role < CSV_ROLES; role++) {
        header->columns[role] = csv_titles_find((const char *const *)header->titles,
                                                header->n_columns, role, vocabulary);
        n += has_role(header, role) ? 1 : 0;
    }
    return n;
}

/* Decides from the titles which column holds what. Returns false if they are not a valid header. */
static bool find_columns(struct csv_header *header, enum csv_vocabulary vocabulary) {
    const size_t n_roles = find_roles(header, vocabulary);
    size_t *value = &header->columns[CSV_VALUE];

    /* A data row could match one of CSV_ALL_TITLES by chance, so require two matches. */
    if (vocabulary == CSV_ALL_TITLES && n_roles < 2) {
        return false;
    }
    if (!has_role(header, CSV_NAME)) { /* Firefox's entries have no name. */
        *value = CSV_NO_COLUMN;
        return vocabulary == CSV_ALL_TITLES && has_role(header, CSV_PASSWORD) &&
               (has_role(header, CSV_URL) || has_role(header, CSV_USER) ||
                has_role(header, CSV_EMAIL));
    }
    if (*value == CSV_NO_COLUMN) {
        *value = find_other(header);
    }
    if (*value == CSV_NO_COLUMN) {
        /* A column titled "secret" is the value only if the table has no other data, such as a user
         * name. */
        const size_t known = 2U + (has_role(header, CSV_DESCRIPTION) ? 1U : 0U) +
                             (has_role(header, CSV_TAGS) ? 1U : 0U);
        *value = header->n_columns <= known ? find_title(header, "secret") : CSV_NO_COLUMN;
    }
    if (has_title(header, "title") && *value == find_title(header, "note")) {
        *value = CSV_NO_COLUMN; /* a Dashlane secure note: store the whole row as a JSON object */
    }
    /* The value column may have a title such as "url" that also gives it another role. Clear that
     * role, because roles such as CSV_URL are used to build names, which must not reveal values. */
    for (enum csv_role role = CSV_USER; role < CSV_ROLES; role++) {
        header->columns[role] =
            header->columns[role] == *value ? CSV_NO_COLUMN : header->columns[role];
    }
    /* A table of only names and descriptions, or names and tags, has no values. */
    return *value == CSV_NO_COLUMN ||
           (*value != header->columns[CSV_DESCRIPTION] && *value != header->columns[CSV_TAGS]);
}

static bool take_titles(const struct csv_rows *rows, struct csv_header *header) {
    *header = (struct csv_header){.n_columns = 0};
    for (size_t i = 0; i < rows->n_fields; i++) {
        size_t len;
        const char *title = csv_field(rows, i, &len);
        header->titles[i] = file_word(title, len);
        if (header->titles[i] == NULL) {
            csv_header_fini(header);
            return false;
        }
        header->n_columns++;
    }
    while (header->n_columns > 0 && header->titles[header->n_columns - 1][0] == '\0') {
        wipe_free(header->titles[--header->n_columns]);
    }
    return true;
}

/* If the titles have spaces around them, as in `name, value`, the data fields probably do too. */
static bool is_padded(const struct csv_rows *rows) {
    for (size_t i = 0; i < rows->n_fields; i++) {
        size_t len;
        const char *title = csv_field(rows, i, &len);
        if (len > 0 && (*title == ' ' || title[len - 1] == ' ')) {
            return true;
        }
    }
    return false;
}

/* A row that contains a URL is data, even if another field looks like a column title. */
static bool has_address(const struct csv_rows *rows) {
    for (size_t i = 0; i < rows->n_fields; i++) {
        const char *field = csv_text(rows, i);
        if (strncmp(field, "https://", 8) == 0 || strncmp(field, "http://", 7) == 0) {
            return true;
        }
    }
    return false;
}

/* Reads the header into `header`, skipping rows with fewer than two non-blank fields. Returns false
 * if the first remaining row is not a header. If memory runs out, it also returns false, and sets
 * `rows->text.failed`. */
static bool read_header(struct csv_rows *rows, enum csv_vocabulary vocabulary,
                        struct csv_header *header) {
    bool is_there;

    do {
        is_there = csv_rows_next(rows) && rows->fault == NULL;
    } while (is_there && rows->n_filled < 2);
    if (!is_there || rows->text.failed || has_address(rows)) {
        return false;
    }
    if (!take_titles(rows, header)) {
        rows->text.failed = true;
        return false;
    }
    rows->is_padded = is_padded(rows);
    if (!find_columns(header, vocabulary)) {
        csv_header_fini(header);
        return false;
    }
    return true;
}

/* Tries each of `candidates` as the delimiter. Returns ERR_MALFORMED if none yields a header. */
static enum errc search(const char *text, size_t line, const char *candidates,
                        struct csv_rows *rows, struct csv_header *header) {
    for (enum csv_vocabulary words = CSV_BASIC_TITLES; words <= CSV_ALL_TITLES; words++) {
        for (const char *delimiter = candidates; *delimiter != '\0'; delimiter++) {
            bool is_out_of_memory;
            csv_rows_init(rows, text, line, *delimiter);
            if (read_header(rows, words, header)) {
                return OK;
            }
            is_out_of_memory = rows->text.failed;
            csv_rows_fini(rows);
            if (is_out_of_memory) {
                return ERR_NO_MEMORY;
            }
        }
    }
    return ERR_MALFORMED;
}

/* --- files without a header --- */

static enum errc use_layout(const struct csv_layout *layout, struct csv_header *header) {
    struct csv_rows rows;
    bool is_good;

    csv_rows_init(&rows, layout->header, 1, ',');
    is_good = csv_rows_next(&rows) && !rows.text.failed && take_titles(&rows, header);
    csv_rows_fini(&rows);
    if (!is_good) {
        return ERR_NO_MEMORY;
    }
    (void)find_roles(header, CSV_BASIC_TITLES);
    header->extra = layout->has_pairs ? CSV_EXTRA_PAIRS : CSV_EXTRA_FIELDS;
    return OK;
}

static enum errc guess(const char *text, size_t line, const char *candidates, struct csv_rows *rows,
                       struct csv_header *header) {
    for (const char *delimiter = candidates; *delimiter != '\0'; delimiter++) {
        const struct csv_layout *layout;
        csv_rows_init(rows, text, line, *delimiter);
        layout = csv_layout_guess(rows);
        if (layout == NULL) {
            continue;
        }
        if (use_layout(layout, header) != OK) {
            return ERR_NO_MEMORY;
        }
        header->guessed = layout->program;
        if (!layout->has_pairs) {
            /* This layout was guessed from only five columns, so the guess may be wrong. Keep the
             * "user" column out of secret names, because it might really hold passwords. */
            header->columns[CSV_USER] = CSV_NO_COLUMN;
        }
        return OK;
    }
    return ERR_MALFORMED;
}

/* Uses `columns` as the header. The delimiter is `told` (from a "sep=" line) if that is set, and
 * otherwise the delimiter that `columns` uses. */
static enum errc use_given(const char *columns, const char *text, size_t line, char told,
                           struct csv_rows *rows, struct csv_header *header) {
    const struct csv_layout *layout = csv_layout_named(columns);
    const enum errc code =
        layout != NULL ? use_layout(layout, header) : search(columns, 1, delimiters, rows, header);
    char delimiter = ',';

    if (code != OK) {
        return code;
    }
    if (layout == NULL) {
        delimiter = rows->delimiter;
        csv_rows_fini(rows);
    }
    csv_rows_init(rows, text, line, told != '\0' ? told : delimiter);
    return OK;
}

/* --- dialects --- */

static size_t count_misfits(const struct csv_rows *from, bool has_escapes) {
    struct csv_rows rows;
    size_t n = 0;

    csv_rows_init_copy(&rows, from);
    rows.has_escapes = has_escapes;
    while (csv_rows_next(&rows)) {
        n += rows.fault != NULL || rows.has_stray_backslash ? 1 : 0;
    }
    csv_rows_fini(&rows);
    return n;
}

/* KeePass escapes with backslashes, but other programs write the same header above ordinary CSV.
 * The file is parsed both ways, and the dialect that yields fewer malformed rows is chosen. */
static void find_keepass(struct csv_rows *rows, struct csv_header *header) {
    header->is_keepass = has_title(header, "account") && has_title(header, "loginname");
    if (header->is_keepass && rows->row_at != NULL && *rows->row_at == '"') {
        rows->comments_column = find_title(header, "comments");
        rows->has_escapes = count_misfits(rows, true) <= count_misfits(rows, false);
    }
}

static void find_dialect(struct csv_rows *rows, struct csv_header *header) {
    if (header->n_columns >= 5 && header->columns[CSV_NAME] == 0 &&
        csv_title_is(header->titles[1], "field") && csv_title_is(header->titles[3], "field")) {
        /* Enpass 5 writes "Title","Field","Value","Field","Value",.........,"Note". */
        while (header->n_columns > 1) {
            wipe_free(header->titles[--header->n_columns]);
        }
        (void)find_roles(header, CSV_BASIC_TITLES);
        header->extra = CSV_EXTRA_PAIRS;
    } else if (has_title(header, "rffields") || has_title(header, "rffieldsv2") ||
               (has_title(header, "secreturl") && header->n_columns == 3 &&
                !has_role(header, CSV_VALUE))) {
        header->extra = CSV_EXTRA_FIELDS;
    } else if (has_title(header, "sharedfolder") && has_title(header, "websiteaddress")) {
        header->extra = CSV_EXTRA_PAIRS; /* Keeper's CSV import template */
    }
    header->has_folder_rows = has_title(header, "cardholdername") || has_title(header, "!type");
    find_keepass(rows, header);
}

/* The first line break that is not inside a field shows how the file's lines end. */
static void find_line_ends(const char *text, struct csv_rows *rows, struct csv_header *header) {
    struct csv_rows first;

    csv_rows_init(&first, text, 1, rows->delimiter);
    if (csv_rows_next(&first)) {
        rows->cr_is_line_feed = first.at[-1] == '\r';
        header->has_crlf = first.at - text >= 2 && memcmp(first.at - 2, "\r\n", 2) == 0;
    }
    csv_rows_fini(&first);
}

static enum errc check_titles(struct csv_header *header, size_t line, struct err *err) {
    for (size_t i = 0; i < header->n_columns; i++) {
        const char *title = header->titles[i];
        if (json_text_characters(title, strlen(title)) < 0) {
            return err_set(err, ERR_MALFORMED, "line %zu: " FILE_IS_NOT_UTF8, line);
        }
        for (size_t other = 0; other < i; other++) {
            if (strcasecmp(title, header->titles[other]) != 0) {
                continue;
            }
            header->has_repeated_titles = true;
            if (has_role(header, CSV_VALUE) &&
                (other == header->columns[CSV_NAME] || other == header->columns[CSV_VALUE])) {
                return err_set(err, ERR_MALFORMED,
                               "line %zu: the columns %zu and %zu have the same title: rename the "
                               "column that should be ignored",
                               line, other + 1, i + 1);
            }
        }
    }
    return OK;
}

/* Reads Excel's delimiter line, such as "sep=;". Returns the text after it, or `text` if there is
 * none. */
static const char *read_separator_line(const char *text, char *ret) {
    const char *at = text + (*text == '"' ? 1 : 0);
    const char *end;

    if (strncasecmp(at, "sep=", 4) != 0 || strchr("\r\n", at[4]) != NULL) {
        return text;
    }
    end = at + 5 + strspn(at + 5, "\"");
    if (*end != '\n' && *end != '\r') {
        return text;
    }
    *ret = at[4];
    return end + (end[0] == '\r' && end[1] == '\n' ? 2 : 1);
}

enum errc csv_header_find(const char *text, const char *columns, struct csv_rows *rows,
                          struct csv_header *header, struct err *err) {
    char told[2] = "";
    const char *begin = read_separator_line(text, told);
    const char *candidates = begin != text ? told : delimiters;
    const size_t line = begin != text ? 2 : 1;
    enum errc code = columns != NULL ? use_given(columns, begin, line, told[0], rows, header)
                                     : guess(begin, line, candidates, rows, header);

    if (code == ERR_MALFORMED && columns == NULL) {
        code = search(begin, line, candidates, rows, header);
    }
    if (code == ERR_MALFORMED) {
        return err_set(err, code, "%s",
                       columns != NULL
                           ? "--columns must name a column for the name and at least one for "
                             "values, as in --columns name,username,password"
                           : "there is no header with a column for names and one for values, such "
                             "as `name,value` or `title,username,password`. If the file has no "
                             "header, name its columns with --columns");
    }
    if (code != OK) {
        return err_default(err, code);
    }
    find_dialect(rows, header);
    find_line_ends(text, rows, header);
    code = check_titles(header, rows->row_line > 0 ? rows->row_line : 1, err);
    if (code != OK) {
        csv_rows_fini(rows);
        csv_header_fini(header);
    }
    return code;
}

void csv_header_fini(struct csv_header *header) {
    for (size_t i = 0; i < header->n_columns; i++) {
        wipe_free(header->titles[i]);
    }
    header->n_columns = 0;
}
