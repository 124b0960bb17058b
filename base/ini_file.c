#include "base/ini_file.h"

#include "base/text_file.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { FILE_MOST = 8 * 1024 * 1024 }; /* enough for thousands of functions or regions */

static const char blanks[] = " \t";

static char *skip_blanks(char *at) {
    return at + strspn(at, blanks);
}

static void drop_blanks_behind(char *text) {
    size_t len = strlen(text);

    while (len > 0 && strchr(blanks, text[len - 1]) != NULL) {
        text[--len] = '\0';
    }
}

static bool is_comment(const char *at) {
    return *at == ';' || *at == '#';
}

/* --- values --- */

/* Returns the closing quote that matches the start of `value`, or NULL if the value is not quoted.
 * Typographic quotes count too, because word processors insert them. */
static const char *closing_quote(const char *value, size_t *ret_len) {
    static const char *const pairs[][2] = {{"\"", "\""},
                                           {"'", "'"},
                                           {"\xe2\x80\x9c", "\xe2\x80\x9d"},  /* U+201C, U+201D */
                                           {"\xe2\x80\x9e", "\xe2\x80\x9c"},  /* U+201E, U+201C */
                                           {"\xe2\x80\x98", "\xe2\x80\x99"}}; /* U+2018, U+2019 */

    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        *ret_len = strlen(pairs[i][0]);
        if (strncmp(value, pairs[i][0], *ret_len) == 0) {
            return pairs[i][1];
        }
    }
    return NULL;
}

static enum errc read_quoted(char *value, const char *closing, size_t quote,
                             struct ini_setting *ret, struct err *err) {
    char *end = strstr(value + quote, closing);
    char *rest;

    if (end == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "[%s] %s: the closing quote is missing",
                       ret->section, ret->key);
    }
    rest = skip_blanks(end + strlen(closing));
    if (*rest != '\0' && !is_comment(rest)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[%s] %s: unexpected text after the closing quote", ret->section, ret->key);
    }
    *end = '\0';
    ret->value = value + quote;
    return OK;
}

char *ini_file_unquote(char *value) {
    struct ini_setting setting = {.section = "", .key = ""};
    size_t quote;
    const char *closing = closing_quote(value, &quote);

    return closing != NULL && read_quoted(value, closing, quote, &setting, NULL) == OK
               ? value + quote
               : value;
}

/* Reads an unquoted value. If a comment follows, the value without it is copied to `room`. */
static void read_plain(const char *value, char *room, struct ini_setting *ret) {
    const char *at = value + strcspn(value, blanks);

    ret->value = value;
    while (*at != '\0' && !(is_comment(at) && strchr(blanks, at[-1]) != NULL)) {
        at++;
    }
    if (*at == '\0') {
        return;
    }
    memcpy(room, value, (size_t)(at - value));
    room[at - value] = '\0';
    drop_blanks_behind(room);
    ret->value = room;
    ret->whole = value;
    ret->is_comment = at[1] == '\0' || strchr(blanks, at[1]) != NULL || is_comment(at + 1);
}

/* --- lines --- */

struct reading {
    const char *section;
    char *room; /* scratch buffer, as large as the file */
    ini_file_fn *take;
    void *arg;
};

static enum errc read_section(struct reading *reading, char *line, struct err *err) {
    char *end = strchr(line, ']');
    const char *rest = end != NULL ? skip_blanks(end + 1) : "";

    if (end == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER, "the section name does not end with ]");
    }
    if (!is_comment(rest) && strpbrk(rest, "=:") != NULL) { /* other trailing text is ignored */
        return err_set(err, ERR_INVALID_PARAMETER,
                       "unexpected text after [section]: put each setting on its own line");
    }
    *end = '\0';
    reading->section = skip_blanks(line + 1);
    drop_blanks_behind(line + 1);
    return OK;
}

static enum errc read_setting(struct reading *reading, char *line, struct err *err) {
    char *equals = line + strcspn(line, "=:");
    struct ini_setting setting = {.section = reading->section, .key = line};
    const char *closing;
    size_t quote;
    enum errc code = OK;

    if (*equals == '\0' || equals == line) {
        return err_set(err, ERR_INVALID_PARAMETER, "not a setting: key = value is expected");
    }
    *equals = '\0';
    drop_blanks_behind(line);
    line = skip_blanks(equals + 1);
    if (is_comment(line)) {
        *line = '\0';
    }
    closing = closing_quote(line, &quote);
    if (closing != NULL) {
        code = read_quoted(line, closing, quote, &setting, err);
    } else {
        read_plain(line, reading->room, &setting);
    }
    return code == OK ? reading->take(reading->arg, &setting, err) : code;
}

static enum errc read_line(struct reading *reading, char *line, struct err *err) {
    line = skip_blanks(line);
    drop_blanks_behind(line);
    if (*line == '\0' || is_comment(line)) {
        return OK;
    }
    return *line == '[' ? read_section(reading, line, err) : read_setting(reading, line, err);
}

/* --- files --- */

/* Prefixes the message with the path, and with the line number if `line` is positive. */
static enum errc say_where(const char *path, int line, enum errc code, struct err *err) {
    char text[sizeof(err->message)];

    (void)snprintf(text, sizeof(text), "%s", err->message);
    return line > 0 ? err_set(err, code, "%s:%d: %s", path, line, text)
                    : err_set(err, code, "%s: %s", path, text);
}

enum errc ini_file_blame(const char *path, enum errc code, struct err *err) {
    return say_where(path, 0, code, err);
}

enum errc ini_file_read(const char *path, ini_file_fn *take, void *arg, struct err *err) {
    return ini_file_read_all(path, take, NULL, arg, err);
}

enum errc ini_file_read_all(const char *path, ini_file_fn *take, ini_file_refused_fn *refused,
                            void *arg, struct err *err) {
    struct reading reading = {.section = "", .take = take, .arg = arg};
    struct secret text = {NULL, 0};
    enum errc code = text_file_read(path, FILE_MOST, &text, err);
    char *rest;

    if (code != OK) {
        return code;
    }
    text_plain(&text);
    reading.room = wipe_malloc(text.len + 1);
    if (reading.room == NULL) {
        secret_fini(&text);
        return err_default(err, ERR_NO_MEMORY);
    }
    rest = (char *)text.data;
    for (int number = 1; code == OK && rest != NULL; number++) {
        char *line = skip_blanks(strsep(&rest, "\n"));
        const bool is_section = *line == '[';
        code = read_line(&reading, line, err);
        code = code == OK ? OK : say_where(path, number, code, err);
        if (code != OK && refused != NULL && !is_section) {
            refused(arg, err);
            code = OK;
        }
    }
    wipe_free(reading.room);
    secret_fini(&text);
    return code;
}

/* --- paths --- */

bool ini_file_beside(const char *file, const char *path, char *out, size_t room) {
    const char *slash = strrchr(file, '/');
    int len;

    if (path[0] == '/' || slash == NULL) {
        len = snprintf(out, room, "%s", path);
    } else {
        len = snprintf(out, room, "%.*s/%s", (int)(slash - file), file, path);
    }
    return path[0] != '\0' && (size_t)len < room;
}

static bool is_there(const char *file, const char *path) {
    char whole[PATH_MAX];

    return ini_file_beside(file, path, whole, sizeof(whole)) && access(whole, F_OK) == 0;
}

const char *ini_file_path(const char *file, const struct ini_setting *setting, size_t from) {
    if (setting->whole == NULL) {
        return setting->value;
    }
    if (is_there(file, setting->whole + from)) {
        return setting->whole;
    }
    return setting->is_comment || is_there(file, setting->value + from) ? setting->value : NULL;
}
