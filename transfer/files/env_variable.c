#include "transfer/files/env_variable.h"

#include <string.h>

#define LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_"
#define BLANKS  " \t"

static const char *behind(const char *at, const char *characters) {
    return at + strspn(at, characters);
}

static bool begins(const char *at, const char *words) {
    return strncmp(at, words, strlen(words)) == 0;
}

/* Returns true if a shell or an interpolating dotenv program would expand the text at `at`. */
static bool is_expansion(const char *at) {
    return (*at == '$' && at[1] != '\0' && strchr(LETTERS "0123456789{(?$!@*#-", at[1]) != NULL) ||
           *at == '`';
}

/* Records a syntax error in the variable, unless it already has one. */
static void blame(struct env_variable *variable, const char *fault) {
    variable->fault = variable->fault != NULL ? variable->fault : fault;
}

/* --- values in quotes --- */

/* `at` points just after the closing quote. */
static const char *end_quoted(const char *at, struct env_variable *variable) {
    const char *end = behind(at, BLANKS);

    if (*end == ';') {
        end = behind(end + 1, BLANKS); /* a shell command may end with a semicolon */
    }
    if (*end != '\0' && *end != '\n' && (*end != '#' || end == at)) {
        blame(variable, "text follows the value's closing quote: put the whole value between one "
                        "pair of quotes, and write \\\" for a quote in it");
    }
    return end + strcspn(end, "\n");
}

static const char *read_single(const char *at, struct env_variable *variable) {
    const char *end = strchr(at, '\'');

    if (end == NULL) {
        blame(variable, "the value has no closing quote");
        return at + strcspn(at, "\n");
    }
    buf_append(&variable->value, at, (size_t)(end - at));
    if (end > at && end[-1] == '\\') {
        blame(variable, "parsers disagree on what \\' means in single quotes: write the value in "
                        "double quotes, with \\\\ for a backslash");
    }
    return end_quoted(end + 1, variable);
}

static const char *read_escape(const char *at, struct env_variable *variable) {
    static const char letters[] = "nrt\\\"$`", meanings[] = "\n\r\t\\\"$`";
    const char *letter = at[1] != '\0' ? strchr(letters, at[1]) : NULL;

    if (letter == NULL) {
        blame(variable, "parsers disagree on what this backslash means in double quotes: write it "
                        "as \\\\, or put the value in single quotes");
        return at + 1;
    }
    variable->has_breaks = variable->has_breaks || *letter == 'n';
    buf_append_u8(&variable->value, (uint8_t)meanings[letter - letters]);
    return at + 2;
}

static const char *read_double(const char *at, struct env_variable *variable) {
    while (*at != '"') {
        const size_t n = strcspn(at, "\"\\$`");
        buf_append(&variable->value, at, n);
        at += n;
        if (*at == '\0') {
            blame(variable, "the value has no closing quote");
            return at;
        }
        if (*at == '\\') {
            at = read_escape(at, variable);
        } else if (*at != '"') {
            if (is_expansion(at)) {
                blame(variable, "some programs expand $ and ` in double quotes, others do not: put "
                                "the value in single quotes, or write \\$");
            }
            buf_append_u8(&variable->value, (uint8_t)*at++);
        }
    }
    return end_quoted(at + 1, variable);
}

/* --- values without quotes --- */

/* Returns true if a shell would see another command or variable inside the value. */
static bool is_command(const char *value, size_t len, bool is_exported) {
    const char *at = value;

    while (at < value + len) {
        const char *name = behind(at, BLANKS);
        const char *end = name > at ? behind(name, LETTERS "0123456789") : name;
        if (*at == ';' || begins(at, "&&") || begins(at, "||") ||
            (is_exported && strchr(" \t&|<>()", *at) != NULL) || (end > name && *end == '=')) {
            return true;
        }
        at = end > at ? end : at + 1;
    }
    return false;
}

static const char *fault_of(const char *value, size_t len, bool is_exported) {
    static const char *const typographic[] = {"\xE2\x80\x98", "\xE2\x80\x99", "\xE2\x80\x9C",
                                              "\xE2\x80\x9D", "\xE2\x80\x9E", "\xC2\xAB"};

    for (size_t i = 0; i < ARRAY_LEN(typographic); i++) {
        if (begins(value, typographic[i])) {
            return "a word processor has changed the quotes: write the plain \" or '";
        }
    }
    if (begins(value, "-----BEGIN ") && memmem(value, len, "-----END ", 9) == NULL) {
        return "a value of several lines needs double quotes";
    }
    for (size_t i = 0; i < len; i++) {
        switch (value[i]) {
        case '\'':
        case '"':
            return "some programs take quotes out of the middle of a value, others do not: put the "
                   "whole value in single quotes, or in double quotes with \\\" for each quote";
        case '\\':
            return "parsers disagree on what an unquoted backslash means: put the value in single "
                   "quotes";
        case '#':
            return "some programs begin a comment at the #, others do not: put the value in "
                   "quotes, and a comment on a line of its own";
        case '$':
        case '`':
            if (is_expansion(value + i)) {
                return "some programs expand $ and `, others do not: put the value in single "
                       "quotes";
            }
            break;
        default:
            break;
        }
    }
    if (*value == '~' || is_command(value, len, is_exported)) {
        return "a shell would expand this value or read a command in it: put the value in single "
               "quotes";
    }
    return NULL;
}

static const char *read_plain(const char *at, bool is_exported, struct env_variable *variable) {
    const size_t whole = strcspn(at, "\n");
    size_t len = whole;

    while (len > 0 && strchr(BLANKS, at[len - 1]) != NULL) {
        len--;
    }
    variable->has_blanks = variable->has_blanks || (len > 0 && len < whole);
    variable->fault = fault_of(at, len, is_exported);
    buf_append(&variable->value, at, len);
    return at + whole;
}

/* --- wrapped base64 --- */

/* `echo "KEY=$(openssl rand -base64 64)"` writes two lines. The second ends with `=` padding, so it
 * parses as a variable, and part of the key would be exposed as a name. We refuse such a file
 * instead of joining the lines, because programs that read it have been using only the first
 * line. */
#define BASE64 LETTERS "0123456789+/-"

static const char wrapped_fault[] =
    "this value is base64 that continues on the next line, as `openssl rand -base64` and `base64` "
    "wrap it, and programs read only its first line: join the lines, or put the value in double "
    "quotes. If the next line is a variable, put an empty line before it";
static const char orphan_fault[] = "this line is the end of a base64 value and not a variable: "
                                   "join it to the beginning of that value, or remove it";

static bool has_any(const char *text, size_t len, char first, char last) {
    for (size_t i = 0; i < len; i++) {
        if (text[i] >= first && text[i] <= last) {
            return true;
        }
    }
    return false;
}

static bool has_both_cases(const char *text, size_t len) {
    return has_any(text, len, 'a', 'z') && has_any(text, len, 'A', 'Z');
}

/* Returns the number of = signs that end a line of base64, or -1 if the line is not base64. */
static int padding_of(const char *line, size_t *ret_len) {
    const size_t len = strspn(line, BASE64), n = strspn(line + len, "=");
    const char *end = behind(line + len + n, BLANKS);

    *ret_len = len;
    if (len == 0 || n > 2 || (*end != '\n' && *end != '\0')) {
        return -1;
    }
    /* The last character before the padding has unused bits, which encoders set to zero. */
    return n == 0 || ((len + n) % 4 == 0 &&
                      strchr(n == 1 ? "AEIMQUYcgkosw048" : "AQgw", line[len - 1]) != NULL)
               ? (int)n
               : -1;
}

/* Returns true if the value ends with a full line of base64, as common encoders wrap it. */
static bool fills_line(const struct buf *value) {
    size_t n = 0;

    while (n < value->len && strchr(BASE64, value->data[value->len - n - 1]) != NULL) {
        n++;
    }
    return (n == 60 || n == 64 || n == 72 || n == 76) &&
           has_both_cases((const char *)value->data + value->len - n, n);
}

/* `at` is the end of an unquoted value's line. If wrapped base64 continues on the next lines,
 * records a fault and returns the end of those lines. Otherwise returns `at`. */
static const char *check_wrapping(const char *at, struct env_variable *variable) {
    size_t len;
    int padding = *at == '\n' && fills_line(&variable->value) ? padding_of(at + 1, &len) : -1;

    /* A next line such as "TIMEOUT=" is valid base64, but unless it mixes upper and lower case it
     * is more likely an empty variable. */
    if (padding == 1 && !has_both_cases(at + 1, len) && strspn(at + 1, LETTERS) > 0 &&
        strspn(at + 1, LETTERS "0123456789") == len) {
        variable->may_continue = true;
        return at;
    }
    while (padding >= 0) {
        blame(variable, wrapped_fault);
        at += 1 + strcspn(at + 1, "\n");
        padding = padding == 0 && *at == '\n' ? padding_of(at + 1, &len) : -1;
    }
    return at;
}

static bool is_orphan(const char *line) {
    size_t len;

    return padding_of(line, &len) == 2 && len >= 10 && has_both_cases(line, len);
}

/* --- lines --- */

/* Skips blank lines, comments and indentation. */
static const char *find_variable(const char *at, size_t *line) {
    for (;;) {
        at = behind(at, BLANKS);
        if (*at == '#' || *at == ';') {
            at += strcspn(at, "\n");
        }
        if (*at != '\n') {
            return at;
        }
        at++;
        (*line)++;
    }
}

static const char *fault_of_name(const struct env_variable *variable, char next) {
    if (next != '=') {
        return "there is no = in this line: a variable is written NAME=VALUE, and a value of "
               "several lines needs double quotes";
    }
    if (variable->name_len == 0) {
        return "there is no name before the =";
    }
    for (size_t i = 0; i < variable->name_len; i++) {
        if (strchr(BLANKS, variable->name[i]) != NULL) {
            return "the name contains a blank: a variable is written NAME=VALUE";
        }
    }
    return variable->name[variable->name_len - 1] == '+'
               ? "only shells can append to a variable with +=: assign the whole value with = "
                 "instead"
               : NULL;
}

bool env_variable_next(const char **text, size_t *line, struct env_variable *variable) {
    static const char *const prefixes[] = {"export", "declare -x"};
    const char *at = find_variable(*text, line);
    const char *begin = at;
    bool is_exported = false;

    buf_reset(&variable->value);
    variable->has_blanks = variable->has_breaks = variable->may_continue = false;
    variable->fault = NULL;
    variable->line = *line;
    for (size_t i = 0; i < ARRAY_LEN(prefixes) && !is_exported; i++) {
        const char *name = at + strlen(prefixes[i]);
        is_exported = begins(at, prefixes[i]) && strchr(BLANKS, *name) != NULL && *name != '\0' &&
                      *behind(name, BLANKS) != '=';
        at = is_exported ? behind(name, BLANKS) : at;
    }
    variable->name = at;
    at += strcspn(at, "=\n");
    variable->name_len = (size_t)(at - variable->name);
    while (variable->name_len > 0 &&
           strchr(BLANKS, variable->name[variable->name_len - 1]) != NULL) {
        variable->name_len--;
    }
    variable->fault = is_orphan(begin) ? orphan_fault : fault_of_name(variable, *at);
    if (variable->fault != NULL) {
        at += strcspn(at, "\n");
    } else {
        /* "NAME = VALUE" is a common style, but in "NAME= VALUE" the blank may be intended. */
        variable->has_blanks = at[-1] != ' ' && at[1] == ' ';
        at = behind(at + 1, BLANKS);
        at = *at == '"'    ? read_double(at + 1, variable)
             : *at == '\'' ? read_single(at + 1, variable)
                           : check_wrapping(read_plain(at, is_exported, variable), variable);
    }
    for (const char *c = begin; c < at; c++) {
        *line += *c == '\n' ? 1 : 0;
    }
    variable->spans_lines = *line > variable->line;
    *text = at;
    return *begin != '\0';
}
