#include "api/restore/policy_changes.h"

#include "base/limits.h"
#include "model/json_guard.h"
#include "model/json_text.h"

#include <string.h>

/* Returns an owned array. A document that is not JSON counts as one statement, its whole text. */
static json_t *statements_of(const char *text) {
    AUTO(json_text_release)
    json_t *document = text != NULL ? json_guard_load(text, strlen(text), 0, NULL) : NULL;
    json_t *statement = json_object_get(document, "Statement");

    if (text == NULL || json_is_array(statement)) {
        return json_incref(statement);
    }
    return statement != NULL ? json_pack("[O]", statement) : json_pack("[s]", text);
}

/* Appends the strings of a value, separated by commas. The keys of an object are left out. */
static void write_texts(struct buf *out, const json_t *value, const char **separator) {
    const json_t *part;
    const char *key;
    size_t i;

    if (json_is_string(value)) {
        buf_printf(out, "%s%s", *separator, json_string_value(value));
        *separator = ", ";
    }
    json_array_foreach(value, i, part) {
        write_texts(out, part, separator);
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, part) {
        write_texts(out, part, separator);
    }
}

static void write_statement(struct buf *out, const json_t *statement) {
    static const char *const parts[][2] = {
        {"Effect", ""},
        {"Action", " "},
        {"NotAction", " everything but "},
        {"Resource", " on "},
        {"NotResource", " on everything but "},
        {"Principal", " to "},
        {"NotPrincipal", " to everybody but "},
    };
    const json_t *condition = json_object_get(statement, "Condition");

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        const char *separator = parts[i][1];

        write_texts(out, json_object_get(statement, parts[i][0]), &separator);
    }
    if (condition != NULL) {
        buf_append_str(out, " if ");
        (void)json_text_write(out, condition, JSON_COMPACT | JSON_ENCODE_ANY);
    }
    buf_append_u8(out, '\0');
}

static bool has_statement(const json_t *statements, const json_t *wanted) {
    const json_t *statement;
    size_t i;

    json_array_foreach(statements, i, statement) {
        if (json_equal(statement, wanted)) {
            return true;
        }
    }
    return false;
}

void policy_changes_each(const char *then, const char *now,
                         void (*each)(void *arg, char sign, const char *text), void *arg) {
    json_t *sides[] = {statements_of(then), statements_of(now)};
    const json_t *statement;
    size_t i;

    for (size_t side = 0; side < 2; side++) {
        json_array_foreach(sides[side], i, statement) {
            AUTO(buf_fini) struct buf text;

            buf_init(&text, 4 * (size_t)LIMIT_POLICY_MOST);
            if (!has_statement(sides[1 - side], statement)) {
                write_statement(&text, statement);
                each(arg, "+-"[side],
                     text.len > 1 && !text.failed ? (const char *)text.data
                                                  : "a statement that cannot be shown");
            }
        }
    }
    json_decref(sides[0]);
    json_decref(sides[1]);
}
