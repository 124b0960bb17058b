#include "transfer/files/plain_output.h"

#include "base/check.h"
#include "model/json_text.h"
#include "state/commands/secret_ops.h"
#include "transfer/files/env_names.h"

#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum errc plain_check_output(struct err *err) {
    struct stat st;

    return fstat(STDOUT_FILENO, &st) == 0 && (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode))
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "plaintext secrets are only written to a pipe. Pipe the output into "
                         "another program, or use --out FILE with --passphrase or --public-key");
}

static const struct moved_value *current_of(const struct moved_secret *secret) {
    const Redoubt__Version *version = version_labelled(secret->record, STAGE_CURRENT);

    for (size_t i = 0; version != NULL && i < secret->n_values; i++) {
        if (strcmp(secret->values[i].version_id, version->id) == 0) {
            return &secret->values[i];
        }
    }
    return NULL;
}

/* Turns "app/db-password" into APP_DB_PASSWORD. */
static void variable_of(const char *name, char out[LIMIT_NAME + 2]) {
    size_t len = 0;

    if (name[0] >= '0' && name[0] <= '9') {
        out[len++] = '_';
    }
    for (const char *at = name; *at != '\0' && len <= LIMIT_NAME; at++) {
        const bool is_small = *at >= 'a' && *at <= 'z';
        const bool is_kept = (*at >= 'A' && *at <= 'Z') || (*at >= '0' && *at <= '9');
        out[len++] = (char)(is_small ? *at - 'a' + 'A' : is_kept ? *at : '_');
    }
    out[len] = '\0';
}

/* Returns true if shells, dotenv and Docker Compose all read `text` literally between `quote`
 * characters. They disagree on a backslash before another backslash or before the closing quote,
 * and on special characters between double quotes. */
static bool can_be_quoted(const char *text, size_t len, char quote) {
    for (size_t i = 0; i < len; i++) {
        if ((quote == '"' && strchr("\"$\\`!", text[i]) != NULL) ||
            (text[i] == '\\' && (i + 1 == len || text[i + 1] == '\\'))) {
            return false;
        }
    }
    return true;
}

/* Docker ends a variable at a line break even between quotes, and reads the next line as another
 * variable. Other readers also end lines at further control characters, and at U+0085, U+2028 and
 * U+2029. */
static bool is_one_line(const char *text, size_t len) {
    static const char *const separators[] = {"\xC2\x85", "\xE2\x80\xA8", "\xE2\x80\xA9"};

    for (size_t i = 0; i < len; i++) {
        if ((uint8_t)text[i] < ' ' && text[i] != '\t') {
            return false;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(separators); i++) {
        if (memmem(text, len, separators[i], strlen(separators[i])) != NULL) {
            return false;
        }
    }
    return true;
}

/* python-dotenv replaces ${NAME} with another variable, even between single quotes. */
static bool has_reference(const char *text, size_t len) {
    const char *start = memmem(text, len, "${", 2);

    return start != NULL && memchr(start, '}', len - (size_t)(start - text)) != NULL;
}

static void write_line(struct moved_secret *secret, const char *variable,
                       const struct secret *value, struct buf *out) {
    const char *text = value->len > 0 ? (const char *)value->data : "";
    const char quote = memchr(text, '\'', value->len) != NULL ? '"' : '\'';

    if (env_name_is_reserved(variable)) {
        moved_secret_refuse(secret,
                            "It would set %.200s, which controls how programs run or connect. Give "
                            "the secret another name, or use --as plain-json.",
                            variable);
    } else if (!is_one_line(text, value->len)) {
        moved_secret_refuse(secret, "Its value has a line break or a control character, which "
                                    "could set another variable. Use --as plain-json.");
    } else if (has_reference(text, value->len)) {
        moved_secret_refuse(secret, "Its value contains ${...}, which some programs replace with "
                                    "another variable. Use --as plain-json.");
    } else if (!can_be_quoted(text, value->len, quote)) {
        moved_secret_refuse(secret, "Its value has quotes or backslashes that programs interpret "
                                    "differently. Use --as plain-json.");
    } else {
        buf_printf(out, "%s=%c", variable, quote);
        buf_append(out, text, value->len);
        buf_printf(out, "%c\n", quote);
    }
}

/* --- collisions between variables --- */

static int compare_names(const void *a, const void *b) {
    return strcmp(a, b);
}

/* Reserves the variable for this secret, or reports a collision. Each entry of the tree
 * `output->variables` is the variable's name followed by the secret's name, both NUL-terminated. */
static void claim_variable(struct plain_output *output, struct moved_secret *secret,
                           const char *variable) {
    const size_t variable_size = strlen(variable) + 1, name_size = strlen(secret->record->name) + 1;
    char *entry = malloc(variable_size + name_size);
    char *const *found;

    CHECK(entry != NULL);
    memcpy(entry, variable, variable_size);
    memcpy(entry + variable_size, secret->record->name, name_size);
    found = tsearch(entry, &output->variables, compare_names);
    CHECK(found != NULL);
    if (*found != entry) {
        free(entry);
        output->has_collision = true;
        secret->problem[0] = '\0'; /* replace any earlier problem: a collision stops the export */
        moved_secret_refuse(secret, "This secret and %.200s would both set %.200s.",
                            *found + variable_size, variable);
    }
}

void plain_output_fini(struct plain_output *output) {
    tdestroy(output->variables, free);
    output->variables = NULL;
}

/* --- one secret --- */

static void write_member(struct plain_output *output, const char *name, const struct secret *value,
                         struct buf *out) {
    buf_append_str(out, output->has_begun ? ",\n  " : "\n  ");
    json_text_string(out, name, strlen(name));
    buf_append_str(out, ": ");
    json_text_string(out, value->data, value->len);
}

bool plain_write(struct plain_output *output, struct moved_secret *secret, struct buf *out) {
    const struct moved_value *value = current_of(secret);
    const char *name = secret->record->name;
    char variable[LIMIT_NAME + 2];

    variable_of(name, variable);
    if (output->format == PLAIN_ENV) {
        claim_variable(output, secret, variable);
    }
    if (secret->problem[0] != '\0') {
        return false;
    }
    if (value == NULL || value->kind != REDOUBT__VALUE_KIND__VALUE_STRING) {
        moved_secret_refuse(secret, value == NULL
                                        ? "It has no current value."
                                        : "Its value is binary, and this format holds only text.");
    } else if (output->format == PLAIN_JSON) {
        write_member(output, name, &value->plain, out);
    } else {
        write_line(secret, variable, &value->plain, out);
    }
    output->has_begun = output->has_begun || secret->problem[0] == '\0';
    return secret->problem[0] == '\0';
}
