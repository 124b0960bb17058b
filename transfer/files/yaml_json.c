#include "transfer/files/yaml_json.h"

#include "base/wipe.h"
#include "model/json_text.h"
#include "transfer/files/file_reader.h"
#include "transfer/files/yaml_writer.h"
#include "transfer/raw_json.h"

#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <yaml.h>

#define BINARY_TAG "tag:yaml.org,2002:binary"
#define MERGE_TAG  "tag:yaml.org,2002:merge"

enum { DIRECTIVES_MAX = 100, DIRECTIVE_BYTES_MAX = 1024, INTEGER_DIGITS_MAX = 18 };

enum typing { AS_TEXT, AS_JSON, AS_SETTINGS }; /* in the order of the functions in the header */

/* These definitions override libyaml's own allocator functions, so that its memory is wiped. */
void *yaml_malloc(size_t size);
void *yaml_realloc(void *ptr, size_t size);
void yaml_free(void *ptr);
yaml_char_t *yaml_strdup(const yaml_char_t *text);

void *yaml_malloc(size_t size) {
    return wipe_malloc(size);
}

void *yaml_realloc(void *ptr, size_t size) {
    return wipe_realloc(ptr, size == 0 ? 1 : size);
}

void yaml_free(void *ptr) {
    wipe_free(ptr);
}

yaml_char_t *yaml_strdup(const yaml_char_t *text) {
    return text != NULL ? (yaml_char_t *)wipe_strdup((const char *)text) : NULL;
}

/* Returns true if the scalar has neither quotes nor a tag, and is one of the `words`. */
static bool is_one_of(const yaml_event_t *event, const char *const *words) {
    for (; *words != NULL; words++) {
        if (event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && event->data.scalar.tag == NULL &&
            strcmp((const char *)event->data.scalar.value, *words) == 0) {
            return true;
        }
    }
    return false;
}

#define IS_ONE_OF(event, ...) is_one_of(event, (const char *const[]){__VA_ARGS__, NULL})

/* Returns true if a scalar with this tag is kept as a string. */
static bool is_plain_tag(const char *tag) {
    static const char *const tags[] = {"!",           YAML_STR_TAG,   YAML_INT_TAG,
                                       YAML_BOOL_TAG, YAML_FLOAT_TAG, YAML_TIMESTAMP_TAG,
                                       MERGE_TAG};

    for (size_t i = 0; tag != NULL && i < ARRAY_LEN(tags); i++) {
        if (strcmp(tag, tags[i]) == 0) {
            return true;
        }
    }
    return tag == NULL;
}

static bool is_json_literal(const yaml_event_t *event) {
    struct raw_json value;

    return event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && event->data.scalar.tag == NULL &&
           raw_json_check(event->data.scalar.value, event->data.scalar.length, &value, NULL) == OK;
}

/* Returns the JSON for a value that is not to become a string, or NULL. */
static const char *literal_of(const yaml_event_t *event, enum typing typing) {
    const char *text = (const char *)event->data.scalar.value;
    const char *digits = text + (text[0] == '-' && text[1] != '0' ? 1 : 0);
    const size_t n_digits = strspn(digits, "0123456789");

    if (typing == AS_JSON) {
        return is_json_literal(event) ? text : NULL;
    }
    if (IS_ONE_OF(event, "", "~", "null", "Null", "NULL")) {
        return "null";
    }
    return typing == AS_TEXT                             ? NULL
           : IS_ONE_OF(event, "true", "True", "TRUE")    ? "true"
           : IS_ONE_OF(event, "false", "False", "FALSE") ? "false"
           : digits[n_digits] == '\0' && n_digits <= INTEGER_DIGITS_MAX && is_json_literal(event)
               ? text
               : NULL;
}

static void format_binary(const struct secret *text, bool is_typed, struct buf *json) {
    struct secret bytes;

    if (!file_decode(text, &bytes)) {
        json->failed = true;
        return;
    }
    if (!is_typed && bytes.data != NULL && json_text_characters(bytes.data, bytes.len) >= 0) {
        json_text_string(json, bytes.data, bytes.len);
    } else {
        json_text_behind(json, "{\"" YAML_JSON_BINARY "\":", text->data, text->len);
        buf_append_u8(json, '}');
    }
    secret_fini(&bytes);
}

static void write_scalar(struct yaml_writer *writer, size_t line, const yaml_event_t *event,
                         enum typing typing, struct buf *json) {
    const char *literal = yaml_writer_expects_key(writer) ? NULL : literal_of(event, typing);
    const struct secret text = {.data = event->data.scalar.value, .len = event->data.scalar.length};
    const char *tag = (const char *)event->data.scalar.tag;
    const bool is_merge_key = strcmp((const char *)text.data, "<<") == 0 &&
                              (tag != NULL ? strcmp(tag, MERGE_TAG) == 0
                                           : event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE);

    buf_reset(json);
    if (literal != NULL) {
        buf_append_str(json, literal);
    } else if (tag != NULL && strcmp(tag, YAML_NULL_TAG) == 0) {
        buf_append_str(json, "null");
    } else if (is_plain_tag(tag)) {
        json_text_string(json, text.data, text.len);
    } else if (strcmp(tag, BINARY_TAG) == 0) {
        format_binary(&text, typing != AS_TEXT, json);
    } else {
        buf_append_str(json, "{\"" YAML_JSON_UNKNOWN "\":null}");
    }
    if (!json->failed) {
        yaml_writer_scalar(writer, line, (const char *)event->data.scalar.anchor, json,
                           is_merge_key);
    }
}

static void write_event(struct yaml_writer *writer, const yaml_event_t *event, enum typing typing,
                        struct buf *json) {
    const size_t line = event->start_mark.line + 1;

    switch (event->type) {
    case YAML_MAPPING_START_EVENT:
        yaml_writer_open(writer, line, (const char *)event->data.mapping_start.anchor, true);
        break;
    case YAML_SEQUENCE_START_EVENT:
        yaml_writer_open(writer, line, (const char *)event->data.sequence_start.anchor, false);
        break;
    case YAML_MAPPING_END_EVENT:
    case YAML_SEQUENCE_END_EVENT:
        yaml_writer_close(writer);
        break;
    case YAML_SCALAR_EVENT:
        write_scalar(writer, line, event, typing, json);
        break;
    case YAML_ALIAS_EVENT:
        yaml_writer_alias(writer, line, (const char *)event->data.alias.anchor);
        break;
    case YAML_DOCUMENT_END_EVENT:
    case YAML_STREAM_END_EVENT: /* so that an empty stream still yields a text */
        yaml_writer_end_document(writer);
        break;
    case YAML_NO_EVENT:
    case YAML_STREAM_START_EVENT:
    case YAML_DOCUMENT_START_EVENT:
        break;
    }
}

/* Adds a hint if the text contains "{{", because unrendered templates often cause YAML errors. */
static enum errc fail(const char *text, size_t line, const char *fault, struct err *err) {
    return err_set(
        err, ERR_MALFORMED, "line %zu: %s%s", line, fault,
        strstr(text, "{{") != NULL
            ? "; if this is a template, render it first, for example with `helm template`"
            : "");
}

/* libyaml compares each %TAG directive with all earlier ones of the document, and copies a
 * directive's prefix into every tag that uses it. Both take quadratic time, and the first happens
 * inside a single call, so the directives are bounded before libyaml sees them. */
static enum errc check_directives(const char *text, struct err *err) {
    size_t line = 1, n = 0;

    for (const char *at = text; *at != '\0'; at++) {
        /* YAML also ends lines at U+0085, U+2028 and U+2029. To be safe, treat every non-ASCII byte
         * as a line end. */
        const bool begins_line = at == text || at[-1] == '\n' || (uint8_t)at[-1] >= 0x80;
        if (*at == '\n') {
            line++;
            n = strncmp(at, "\n---", 4) == 0 && strchr(" \n", at[4]) != NULL ? 0 : n;
        } else if (begins_line && *at == '%' && strncmp(at, "%TAG", 4) == 0 &&
                   strchr(" \t", at[4]) != NULL &&
                   (++n > DIRECTIVES_MAX || strcspn(at, "\n") > DIRECTIVE_BYTES_MAX)) {
            return err_set(err, ERR_MALFORMED,
                           "line %zu: a document may have at most %d %%TAG directives of at most "
                           "%d bytes each; Kubernetes needs none",
                           line, DIRECTIVES_MAX, DIRECTIVE_BYTES_MAX);
        }
    }
    return OK;
}

static size_t line_of_problem(const yaml_parser_t *parser, const char *text, size_t len) {
    size_t line = 1;

    if (parser->error != YAML_READER_ERROR) {
        return parser->problem_mark.line + 1;
    }
    for (size_t i = 0; i < parser->problem_offset && i < len; i++) {
        line += text[i] == '\n' ? 1 : 0;
    }
    return line;
}

static const char *describe_problem(const yaml_parser_t *parser) {
    if (parser->problem == NULL) {
        return "this is not valid YAML";
    }
    return strstr(parser->problem, "cannot start any token") == NULL
               ? parser->problem
               : "YAML does not allow this character here: indent with blanks instead of tabs, and "
                 "put a value that begins with @, ` or % in quotes";
}

/* A typed text has one document. Returns why the event cannot be part of it, or NULL. Sets
 * *ret_is_skipped for an empty document, which a `---` at the end of a file makes. */
static const char *judge_typed(const yaml_event_t *event, yaml_event_type_t previous,
                               enum typing typing, unsigned *n_documents, bool *ret_is_skipped) {
    const bool is_empty = event->type == YAML_SCALAR_EVENT && IS_ONE_OF(event, "");

    *ret_is_skipped = is_empty && previous == YAML_DOCUMENT_START_EVENT;
    if (!*ret_is_skipped && previous == YAML_DOCUMENT_START_EVENT && ++*n_documents > 1) {
        return "a second document begins here, but the file may have only one";
    }
    return typing == AS_SETTINGS && is_empty && !*ret_is_skipped
               ? "a value is missing. Write null to delete an entry, \"\" for an empty text, or {} "
                 "for an empty object"
               : NULL;
}

static enum errc convert(yaml_parser_t *parser, struct yaml_writer *writer, const char *text,
                         size_t len, enum typing typing, struct err *err) {
    yaml_event_type_t previous = YAML_NO_EVENT;
    unsigned n_documents = 0;
    struct buf json;
    enum errc code = OK;
    bool is_last = false;

    buf_init(&json, SIZE_MAX);
    while (code == OK && !is_last) {
        yaml_event_t event;
        if (!yaml_parser_parse(parser, &event)) {
            code =
                parser->error == YAML_MEMORY_ERROR
                    ? err_default(err, ERR_NO_MEMORY)
                    : fail(text, line_of_problem(parser, text, len), describe_problem(parser), err);
            break;
        }
        bool is_skipped = false;
        const char *fault = typing != AS_TEXT
                                ? judge_typed(&event, previous, typing, &n_documents, &is_skipped)
                                : NULL;

        if (fault == NULL && !is_skipped) {
            write_event(writer, &event, typing, &json);
            fault = yaml_writer_fault(writer);
        }
        if (json.failed || yaml_writer_has_failed(writer)) {
            code = err_default(err, ERR_NO_MEMORY);
        } else if (fault != NULL) {
            code = fail(text, event.start_mark.line + 1, fault, err);
        }
        previous = event.type;
        is_last = event.type == YAML_STREAM_END_EVENT;
        yaml_event_delete(&event);
    }
    buf_fini(&json);
    return code == OK && typing == AS_SETTINGS && n_documents == 0
               ? err_set(err, ERR_MALFORMED, "line 1: the file has no entries")
               : code;
}

static enum errc convert_text(const char *text, size_t len, const char *const *lenient,
                              enum typing typing, struct buf *out, struct err *err) {
    struct yaml_writer *writer;
    yaml_parser_t parser;
    enum errc code = check_directives(text, err);

    if (code != OK) {
        return code;
    }
    if (!yaml_parser_initialize(&parser)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    yaml_parser_set_encoding(&parser, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string(&parser, (const yaml_char_t *)text, len);
    writer = yaml_writer_new(out, lenient);
    if (writer != NULL) {
        code = convert(&parser, writer, text, len, typing, err);
        yaml_writer_free(writer);
    } else {
        code = err_default(err, ERR_NO_MEMORY);
    }
    yaml_parser_delete(&parser);
    return code;
}

enum errc yaml_json(const char *text, size_t len, const char *const *lenient, struct buf *out,
                    struct err *err) {
    return convert_text(text, len, lenient, AS_TEXT, out, err);
}

enum errc yaml_json_typed(const char *text, size_t len, struct buf *out, struct err *err) {
    return convert_text(text, len, (const char *const[]){NULL}, AS_JSON, out, err);
}

enum errc yaml_json_settings(const char *text, size_t len, struct buf *out, struct err *err) {
    return convert_text(text, len, (const char *const[]){NULL}, AS_SETTINGS, out, err);
}
