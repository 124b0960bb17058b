#include "transfer/files/csv_entry.h"

#include "model/json_text.h"
#include "transfer/files/file_reader.h"
#include "transfer/files/spreadsheet.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Enpass marks the label of a sensitive field with a star. */
static const char *label_at(const struct csv_rows *rows, size_t column) {
    const char *label = csv_text(rows, column);

    return *label == '*' ? label + 1 : label;
}

const char *csv_entry_field(const struct csv_header *header, const struct csv_rows *rows,
                            enum csv_role role) {
    if (header->columns[role] == CSV_NO_COLUMN && header->extra == CSV_EXTRA_PAIRS) {
        for (size_t i = header->n_columns; i + 1 < rows->n_fields; i += 2) {
            if (*csv_text(rows, i + 1) != '\0' && csv_title_has_role(csv_text(rows, i), role)) {
                return csv_text(rows, i + 1);
            }
        }
    }
    return csv_text(rows, header->columns[role]);
}

static void note_damage(struct moved_secret *secret, const char *title, const char *cell,
                        size_t len) {
    const char *damage = spreadsheet_damage(cell, len);

    if (damage != NULL) {
        moved_secret_note(secret, "Its %.40s looks like %s: compare it with the original.", title,
                          damage);
    }
    if (len > 0 && (*cell == ' ' || cell[len - 1] == ' ')) {
        moved_secret_note(secret, "Its %.40s begins or ends with a blank.", title);
    }
}

/* Parses tags such as "team=db, eu", separated by commas, semicolons or line breaks. */
static bool set_tags(struct moved_secret *secret, const char *field) {
    bool is_good = true;

    while (is_good && *field != '\0') {
        const size_t len = strcspn(field, ",;\r\n");
        char *tag = strndup(field, len);
        char *value = tag != NULL ? strchr(tag, '=') : NULL;
        char *key = tag;
        if (tag == NULL) {
            return false;
        }
        if (value != NULL) {
            *value++ = '\0';
        }
        key += strspn(key, " ");
        if (*key != '\0') {
            is_good = file_secret_tag(secret, key, value != NULL ? value : "");
        }
        free(tag);
        field += len + (field[len] != '\0' ? 1 : 0);
    }
    return is_good;
}

static bool set_value(const struct csv_header *header, const struct csv_rows *rows,
                      struct moved_secret *secret) {
    const size_t *columns = header->columns;
    const char *description = csv_text(rows, columns[CSV_DESCRIPTION]);
    size_t len;
    const char *value = csv_field(rows, columns[CSV_VALUE], &len);

    note_damage(secret, "value", value, len);
    if (header->has_crlf && strstr(value, "\r\n") != NULL) {
        moved_secret_note(secret, "Its value keeps its CR LF line breaks. If an editor has added "
                                  "the CRs, save the file with LF line ends.");
    }
    for (size_t i = 0; i < rows->n_fields; i++) {
        if (*csv_text(rows, i) != '\0' && i != columns[CSV_NAME] && i != columns[CSV_VALUE] &&
            i != columns[CSV_DESCRIPTION] && i != columns[CSV_TAGS]) {
            moved_secret_note(secret, "Its %.40s is left out.",
                              i < header->n_columns && header->titles[i][0] != '\0'
                                  ? header->titles[i]
                                  : "field without a title");
        }
    }
    return file_secret_set_value(secret, NULL, false, value, len) &&
           (*description == '\0' || file_secret_describe(secret, description)) &&
           set_tags(secret, csv_text(rows, columns[CSV_TAGS]));
}

struct object {
    struct buf json;
    bool may_repeat; /* two fields may have the same key, so keys must be compared */
    size_t n_keys;
    struct {
        size_t at, len; /* in `json`, without the closing quote */
    } keys[CSV_COLUMNS_MAX];
};

static bool last_key_repeats(const struct object *object, size_t at) {
    const size_t len = object->json.len - at;

    for (size_t i = 0; object->may_repeat && i < object->n_keys; i++) {
        if (object->keys[i].len == len &&
            memcmp(object->json.data + object->keys[i].at, object->json.data + at, len) == 0) {
            return true;
        }
    }
    return false;
}

/* A duplicate key gets its column number appended, so that no field is lost. */
static void add_member(struct object *object, const char *key, size_t column, const char *value) {
    struct buf *json = &object->json;
    const size_t at = json->len + 1;

    json_text_behind(json, json->len == 0 ? "{" : ",", key, strlen(key));
    if (json->failed) {
        return;
    }
    json->len--; /* removes the closing quote */
    while (!json->failed && last_key_repeats(object, at)) {
        buf_printf(json, " (column %zu)", column + 1);
    }
    object->keys[object->n_keys].at = at;
    object->keys[object->n_keys++].len = json->len - at;
    json_text_behind(json, "\":", value, strlen(value));
}

/* Returns the JSON key for the field in `column`, or "" if the field has no title. Returns NULL if
 * the field is not a value but the label of the next field. */
static const char *key_of(const struct csv_header *header, const struct csv_rows *rows,
                          size_t column) {
    if (column < header->n_columns) {
        return header->titles[column];
    }
    if (header->extra != CSV_EXTRA_PAIRS) {
        return "";
    }
    if ((column - header->n_columns) % 2 == 1) {
        return label_at(rows, column - 1);
    }
    if (header->n_columns > 1) { /* Keeper, which has a fixed column for notes */
        return column + 1 == rows->n_fields ? "" : NULL;
    }
    /* In an Enpass row, an unpaired last field is the entry's note. Empty fields after it are
     * ignored, because spreadsheets pad short rows. As a harmless side effect, a last label with an
     * empty value is stored as a note, unless a leading `*` identifies it as a label. */
    for (size_t i = column + 1; i < rows->n_fields; i++) {
        if (*csv_text(rows, i) != '\0') {
            return NULL;
        }
    }
    return column + 1 < rows->n_fields && *csv_text(rows, column) == '*' ? NULL : "Note";
}

static bool set_object(const struct csv_header *header, const struct csv_rows *rows,
                       bool keeps_title, struct moved_secret *secret) {
    struct object object;
    bool is_good;

    buf_init(&object.json, SIZE_MAX);
    object.n_keys = 0;
    object.may_repeat = header->has_repeated_titles;
    for (size_t i = 0; i < rows->n_fields; i++) {
        char numbered[32];
        size_t len;
        const char *field = csv_field(rows, i, &len);
        const char *key = len > 0 ? key_of(header, rows, i) : NULL;
        const bool is_title = i == header->columns[CSV_NAME];
        bool has_title;
        if (key == NULL || (is_title && !keeps_title)) {
            continue;
        }
        /* Custom field labels are user data and may be sensitive, so messages use the column
         * number. */
        has_title = i < header->n_columns && *key != '\0';
        if (!has_title) {
            (void)snprintf(numbered, sizeof(numbered), "column %zu", i + 1);
            object.may_repeat = true;
        }
        if (!is_title) {
            note_damage(secret, has_title ? key : numbered, field, len);
        }
        add_member(&object, *key != '\0' ? key : numbered, i, field);
    }
    if (object.json.len > 0) {
        buf_append_u8(&object.json, '}');
    }
    is_good = !object.json.failed &&
              file_secret_set_value(secret, NULL, false, object.json.data, object.json.len);
    buf_fini(&object.json);
    return is_good;
}

bool csv_entry_fill(const struct csv_header *header, const struct csv_rows *rows, bool keeps_title,
                    struct moved_secret *secret) {
    return header->columns[CSV_VALUE] != CSV_NO_COLUMN
               ? set_value(header, rows, secret)
               : set_object(header, rows, keeps_title, secret);
}
