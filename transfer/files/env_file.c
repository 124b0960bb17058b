#include "model/json_text.h"
#include "transfer/files/env_variable.h"
#include "transfer/files/file_reader.h"
#include "transfer/files/stand_ins.h"

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct env_file {
    struct file_reader reader;
    const struct file_text *text;
    const char *at;
    size_t line;
    struct env_variable variable;
    bool has_ended;
};

enum { FAULTS_TOLD = 8 };

/* Also lists other lines with the same fault, so that the user can fix them together. */
static enum errc tell_faults(struct env_file *file, struct err *err) {
    struct env_variable *variable = &file->variable;
    const char *fault = variable->fault;
    const size_t first = variable->line;
    char others[FAULTS_TOLD * 24] = "";
    size_t n = 0;

    while (n < FAULTS_TOLD && env_variable_next(&file->at, &file->line, variable)) {
        if (variable->fault == fault) {
            const size_t len = strlen(others);
            (void)snprintf(others + len, sizeof(others) - len, "%s%zu",
                           n++ == 0 ? " (also in line " : ", ", variable->line);
        }
    }
    return err_set(err, ERR_MALFORMED, "line %zu: %s%s%s", first, fault, others, n > 0 ? ")" : "");
}

/* Reads the next variable. Sets *ret to false if there is none left. */
static enum errc read_variable(struct env_file *file, bool *ret, struct err *err) {
    *ret = env_variable_next(&file->at, &file->line, &file->variable);
    if (file->variable.value.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (!*ret || file->variable.fault == NULL) {
        return OK;
    }
    /* Advice about quotes would not help with a stand-in, which would be refused next. */
    const struct buf *value = &file->variable.value;
    const char *phrase = stand_in_find((const char *)value->data, value->len);

    return phrase != NULL ? err_set(err, ERR_MALFORMED, "line %zu: the value is %s",
                                    file->variable.line, phrase)
                          : tell_faults(file, err);
}

/* Adds a warning to the secret if its value may not have been parsed as the user intended. */
static void note(struct moved_secret *secret, const struct env_file *file) {
    static const char pem[] = "-----BEGIN ";
    const struct env_variable *variable = &file->variable;
    const struct buf *value = &variable->value;

    if (variable->may_continue) {
        moved_secret_note(secret,
                          "Line %zu is read as an empty variable. If it is the end of the base64 "
                          "value before it, join the two lines.",
                          variable->line + 1);
    }
    if (variable->spans_lines && file->text->had_mixed_line_ends) {
        moved_secret_note(secret,
                          "The file mixes line ends, and the line breaks of the value in line %zu "
                          "are stored as LF. Write \\r in double quotes for a CR.",
                          variable->line);
    }
    if (variable->has_blanks) {
        moved_secret_note(
            secret,
            "Blanks around the value in line %zu were removed. Quote the value to keep them.",
            variable->line);
    }
    if (variable->has_breaks &&
        (value->len < strlen(pem) || memcmp(value->data, pem, strlen(pem)) != 0)) {
        moved_secret_note(
            secret,
            "Each \\n in line %zu became a line break. Use single quotes to keep it literally.",
            variable->line);
    }
}

static enum errc next(struct file_reader *reader, struct moved_secret **ret, struct err *err) {
    struct env_file *file = CONTAINER_OF(reader, struct env_file, reader);
    const struct env_variable *variable = &file->variable;
    struct moved_secret *secret;
    bool is_there;
    char *name;
    enum errc code = read_variable(file, &is_there, err);

    *ret = NULL;
    if (code != OK || !is_there) {
        return code;
    }
    reader->line = variable->line;
    name = strndup(variable->name, variable->name_len);
    secret = name != NULL ? file_secret_new(file->text, name) : NULL;
    free(name);
    if (secret == NULL ||
        !file_secret_set_value(secret, NULL, false, variable->value.data, variable->value.len)) {
        moved_secret_free(secret);
        return err_default(err, ERR_NO_MEMORY);
    }
    note(secret, file);
    *ret = secret;
    return OK;
}

/* Returns one secret whose value is a JSON object of all variables. */
static enum errc next_as_one(struct file_reader *reader, struct moved_secret **ret,
                             struct err *err) {
    struct env_file *file = CONTAINER_OF(reader, struct env_file, reader);
    const struct env_variable *variable = &file->variable;
    struct moved_secret *secret;
    struct buf object;
    bool is_there = true;
    enum errc code = OK;

    *ret = NULL;
    if (file->has_ended) {
        return OK;
    }
    file->has_ended = true;
    secret = file_secret_new(file->text, file->text->as_one);
    if (secret == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    buf_init(&object, SIZE_MAX);
    while (code == OK && is_there) {
        code = read_variable(file, &is_there, err);
        if (code == OK && is_there) {
            json_text_behind(&object, object.len == 0 ? "{" : ",", variable->name,
                             variable->name_len);
            json_text_behind(&object, ":", variable->value.data, variable->value.len);
            note(secret, file);
        }
    }
    buf_append_str(&object, object.len == 0 ? "{}" : "}");
    if (code == OK &&
        (object.failed || !file_secret_set_value(secret, NULL, false, object.data, object.len))) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    buf_fini(&object);
    if (code != OK) {
        moved_secret_free(secret);
        return code;
    }
    *ret = secret;
    return OK;
}

static void free_file(struct file_reader *reader) {
    struct env_file *file = CONTAINER_OF(reader, struct env_file, reader);

    buf_fini(&file->variable.value);
    free(file);
}

struct file_reader *env_reader_new(const struct file_text *text) {
    struct env_file *file = calloc(1, sizeof(*file));

    if (file == NULL) {
        return NULL;
    }
    *file = (struct env_file){
        .reader = {.next = text->as_one != NULL ? next_as_one : next, .free = free_file, .line = 1},
        .text = text,
        .at = text->data,
        .line = 1};
    buf_init(&file->variable.value, SIZE_MAX);
    return &file->reader;
}
