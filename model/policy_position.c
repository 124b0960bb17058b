#include "model/policy_position.h"

#include <string.h>

static const char *behind_space(const char *at) {
    return at + strspn(at, " \t\r\n");
}

/* `at` points to the opening quote. */
static const char *behind_string(const char *at) {
    for (at++; *at != '\0' && *at != '"'; at++) {
        at += *at == '\\' && at[1] != '\0' ? 1 : 0;
    }
    return *at == '"' ? at + 1 : at;
}

static const char *behind_value(const char *at) {
    size_t depth = 0;

    if (*at == '"') {
        return behind_string(at);
    }
    if (*at != '{' && *at != '[') {
        return at + strcspn(at, ",]} \t\r\n");
    }
    do {
        if (*at == '"') {
            at = behind_string(at);
            continue;
        }
        depth += *at == '{' || *at == '[' ? 1 : 0;
        depth -= *at == '}' || *at == ']' ? 1 : 0;
        at++;
    } while (depth > 0 && *at != '\0');
    return at;
}

static const char *find_statements(const char *document) {
    static const char name[] = "\"Statement\"";
    const char *at = behind_space(document);

    while (*at == '{' || *at == ',') {
        const char *key = behind_space(at + 1);
        at = *key == '"' ? behind_space(behind_string(key)) : key;
        if (*at != ':') {
            return NULL;
        }
        at = behind_space(at + 1);
        if (strncmp(key, name, sizeof(name) - 1) == 0) {
            return at;
        }
        at = behind_space(behind_value(at));
    }
    return NULL;
}

static struct policy_position position_of(const char *document, const char *at) {
    struct policy_position position = {.line = 1, .column = 1};

    for (; document < at; document++) {
        if (*document == '\n') {
            position.line++;
            position.column = 1;
        } else if (((unsigned char)*document & 0xC0) != 0x80) { /* not a UTF-8 continuation byte */
            position.column++;
        }
    }
    return position;
}

/* Finds element `index` of the JSON array at `list`, and the bracket or comma before it. */
static bool find_element(const char *list, size_t index, const char **ret_before,
                         const char **ret_value) {
    const char *before = list;

    for (size_t i = 0;; i++) {
        const char *value = behind_space(before + 1);
        if (*value != '{') {
            return false;
        }
        if (i == index) {
            *ret_before = before;
            *ret_value = value;
            return true;
        }
        before = behind_space(behind_value(value));
        if (*before != ',') {
            return false;
        }
    }
}

bool policy_statement_position(const char *document, size_t index,
                               struct policy_position *ret_start, struct policy_position *ret_end) {
    const char *value = find_statements(document);
    const char *before = value;

    if (value == NULL || (*value == '[' ? !find_element(value, index, &before, &value)
                                        : *value != '{' || index > 0)) {
        return false;
    }
    *ret_start = position_of(document, before + 1);
    *ret_end = position_of(document, behind_value(value));
    return true;
}
