/* Reads CSV files that have a name and a value in each row, or the entries of a password manager.
 *
 * The rows are read twice, because choosing unique names requires the titles of all rows. A
 * malformed row is reported by its line number and does not stop the import. Its fields are never
 * shown, because any of them may be a secret value. */
#include "model/json_text.h"
#include "model/secret_id.h"
#include "transfer/files/csv_entry.h"
#include "transfer/files/entry_names.h"
#include "transfer/files/file_reader.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct csv_file {
    struct file_reader reader;
    const struct file_text *text;
    struct csv_rows rows;
    struct csv_header header;
    struct entry_names names;
    size_t n_entries; /* entries returned so far */
    bool has_begun;
};

struct row {
    size_t line, last_line; /* `line` is 0 after the last row */
    const char *fault;      /* a static text, or NULL if the row is a valid entry */
    char *title;            /* owned (wipe_free); the entry's title */
};

/* Files that were concatenated with `cat` repeat the header, perhaps after a byte order mark. */
static bool repeats_header(const struct csv_header *header, const struct csv_rows *rows) {
    for (size_t i = 0; i < header->n_columns; i++) {
        size_t len;
        const char *field = csv_field(rows, i, &len);
        if (i == 0 && strncmp(field, "\xEF\xBB\xBF", 3) == 0) {
            const size_t n_quotes = len >= 5 && field[3] == '"' ? 1 : 0;
            field += 3 + n_quotes;
            len -= 3 + 2 * n_quotes;
        }
        if (len != strlen(header->titles[i]) || strncmp(field, header->titles[i], len) != 0) {
            return false;
        }
    }
    return header->n_columns > 1;
}

static bool is_folder(const struct csv_header *header, const struct csv_rows *rows) {
    const char *type = csv_text(rows, header->columns[CSV_TYPE]);

    if (!header->has_folder_rows || *csv_text(rows, header->columns[CSV_PASSWORD]) != '\0') {
        return false;
    }
    /* Older NordPass exports have no type column; there, a row with only a name is a folder. */
    return strcmp(type, "folder") == 0 || strcmp(type, "group") == 0 ||
           (rows->n_filled == 1 && rows->n_fields > 1 &&
            *csv_text(rows, header->columns[CSV_NAME]) != '\0');
}

static const char *fault_of_fields(const struct csv_header *header, const struct csv_rows *rows,
                                   const char *title) {
    const size_t password = header->columns[CSV_PASSWORD];
    const bool is_short = password != CSV_NO_COLUMN && rows->n_fields <= password;

    if (json_text_characters(rows->text.data, rows->text.len) < 0) {
        return "The row is not UTF-8. Save the file as UTF-8 (in a spreadsheet: \"CSV UTF-8\").";
    }
    for (size_t i = header->n_columns; i < rows->n_fields; i++) {
        if (header->extra == CSV_EXTRA_MISTAKE && *csv_text(rows, i) != '\0') {
            return "The row has more fields than the header. Put a value that contains the "
                   "delimiter in double quotes.";
        }
    }
    if (header->guessed != NULL && rows->n_filled == 1 && *title == '\0') {
        return "The row has one field and no title, so it is not an entry. Remove it.";
    }
    /* A short row may be the rest of an unquoted multi-line value, which must not become a name. */
    if (*rows->row_at != '"' &&
        (rows->n_fields == 1 || (is_short && !secret_name_is_valid(title)))) {
        return "The row has fewer fields than the header. If it continues the value of the "
               "previous line, put that value in double quotes.";
    }
    return NULL;
}

/* Reads the next row that is not empty, a folder or a header. Returns false if memory runs out. */
static bool read_row(const struct csv_header *header, struct csv_rows *rows, struct row *ret) {
    size_t len;
    const char *title;

    *ret = (struct row){.line = 0};
    do {
        if (!csv_rows_next(rows) || rows->text.failed) {
            return !rows->text.failed;
        }
    } while (rows->fault == NULL &&
             (rows->n_filled == 0 || repeats_header(header, rows) || is_folder(header, rows)));
    ret->line = ret->last_line = rows->row_line;
    ret->fault = rows->fault;
    if (ret->fault != NULL) {
        /* Skip to the next complete row. Allow one missing field: Chrome omits an empty last
         * one. */
        ret->last_line =
            csv_rows_recover(rows, header->n_columns - (header->n_columns > 3 ? 1 : 0));
        return !rows->text.failed;
    }
    title = csv_field(rows, header->columns[CSV_NAME], &len);
    ret->title = file_word(title, len);
    if (ret->title != NULL) {
        ret->fault = fault_of_fields(header, rows, ret->title);
    }
    return ret->title != NULL;
}

static bool assign_names(struct csv_file *file) {
    const struct csv_header *header = &file->header;
    struct csv_rows rows;
    struct row row;
    bool is_good;

    csv_rows_init_copy(&rows, &file->rows);
    while ((is_good = read_row(header, &rows, &row)) && row.line != 0) {
        if (row.fault == NULL) {
            const char *user = csv_entry_field(header, &rows, CSV_USER);
            const struct entry_label label = {
                .title = row.title,
                .group = csv_entry_field(header, &rows, CSV_GROUP),
                .user = *user != '\0' ? user : csv_entry_field(header, &rows, CSV_EMAIL),
                .url = csv_entry_field(header, &rows, CSV_URL)};
            entry_names_add(&file->names, &label);
        }
        wipe_free(row.title);
    }
    csv_rows_fini(&rows);
    return is_good && entry_names_assign(&file->names);
}

static struct moved_secret *refuse_row(const struct row *row) {
    char name[64];
    struct moved_secret *secret;

    if (row->last_line > row->line) {
        (void)snprintf(name, sizeof(name), "(lines %zu to %zu)", row->line, row->last_line);
    } else {
        (void)snprintf(name, sizeof(name), "(line %zu)", row->line);
    }
    secret = moved_secret_new(name);
    if (secret != NULL) {
        moved_secret_refuse(secret, "%s", row->fault);
    }
    return secret;
}

static void note_dialect(const struct csv_file *file, struct moved_secret *secret) {
    const struct csv_rows *rows = &file->rows;

    if (file->header.guessed != NULL) {
        moved_secret_note(secret,
                          "The file has no header and is read as an export of %s. If that is "
                          "wrong, name the columns with --columns.",
                          file->header.guessed);
    }
    if (rows->n_escapes > 0) {
        moved_secret_note(secret, "KeePass's escapes, such as \\\\ and \\\", are decoded.");
    }
    if (file->header.is_keepass && !rows->has_escapes &&
        memmem(rows->text.data, rows->text.len, "\\\\", 2) != NULL) {
        moved_secret_note(secret, "Each \\\\ stays two backslashes, because the file does not use "
                                  "KeePass's escaping. Check the value against the original.");
    }
}

static struct moved_secret *read_entry(struct csv_file *file, const struct row *row) {
    static const char *const reasons[] = {
        [ENTRY_NAME_FROM_TITLE] = "is not a valid name",
        [ENTRY_NAME_UNTITLED] = "is missing",
        [ENTRY_NAME_EXTENDED] = "is not unique",
        [ENTRY_NAME_NUMBERED] =
            "is not unique, so a number is appended that depends on the order of the rows",
    };
    char name[LIMIT_NAME + 1];
    const enum entry_name_origin origin = entry_names_get(&file->names, file->n_entries++, name);
    const bool is_derived = origin != ENTRY_NAME_IS_TITLE;
    struct moved_secret *secret = file_secret_new(file->text, name);

    if (secret == NULL) {
        return NULL;
    }
    if (is_derived) {
        moved_secret_note(secret, "The name is derived: the title in line %zu %s.", row->line,
                          row->title[0] == '\0' && origin == ENTRY_NAME_EXTENDED
                              ? reasons[ENTRY_NAME_UNTITLED]
                              : reasons[origin]);
    }
    note_dialect(file, secret);
    if (!csv_entry_fill(&file->header, &file->rows, is_derived || file->rows.n_filled == 1,
                        secret)) {
        moved_secret_free(secret);
        return NULL;
    }
    return secret;
}

static enum errc begin(struct csv_file *file, struct err *err) {
    const enum errc code =
        csv_header_find(file->text->data, file->text->columns, &file->rows, &file->header, err);

    if (code != OK) {
        return code;
    }
    file->has_begun = true;
    entry_names_init(&file->names);
    return assign_names(file) ? OK : err_default(err, ERR_NO_MEMORY);
}

static enum errc next(struct file_reader *reader, struct moved_secret **ret, struct err *err) {
    struct csv_file *file = CONTAINER_OF(reader, struct csv_file, reader);
    const enum errc code = file->has_begun ? OK : begin(file, err);
    struct row row;

    *ret = NULL;
    if (code != OK) {
        return code;
    }
    if (!read_row(&file->header, &file->rows, &row)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (row.line == 0) {
        return OK;
    }
    reader->line = row.line;
    *ret = row.fault != NULL ? refuse_row(&row) : read_entry(file, &row);
    wipe_free(row.title);
    return *ret != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

static void free_file(struct file_reader *reader) {
    struct csv_file *file = CONTAINER_OF(reader, struct csv_file, reader);

    if (file->has_begun) {
        csv_rows_fini(&file->rows);
        csv_header_fini(&file->header);
        entry_names_fini(&file->names);
    }
    free(file);
}

struct file_reader *csv_reader_new(const struct file_text *text) {
    struct csv_file *file = calloc(1, sizeof(*file));

    if (file != NULL) {
        file->reader = (struct file_reader){.next = next, .free = free_file, .line = 1};
        file->text = text;
    }
    return file != NULL ? &file->reader : NULL;
}
