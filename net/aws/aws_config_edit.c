#include "net/aws/aws_config_edit.h"

#include "base/buf.h"
#include "base/text_file.h"
#include "crypto/key_file.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

enum { FILE_MAX = 8 * 1024 * 1024 };

static enum errc find_file(char out[PATH_MAX], struct stat *ret, struct err *err) {
    char path[PATH_MAX];
    const enum errc code = aws_path_expand("AWS_CONFIG_FILE", "~/.aws/config", path, err);

    ret->st_mode = 0;
    if (code != OK) {
        return code;
    }
    if (realpath(path, out) == NULL) {
        memcpy(out, path, sizeof(path));
    }
    return stat(out, ret) == 0 && !S_ISREG(ret->st_mode)
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "AWS's config file %.600s is not a regular file. Set AWS_CONFIG_FILE", out)
               : OK;
}

enum errc aws_config_check(const char *profile, struct err *err) {
    char path[PATH_MAX];
    struct stat file;

    for (const char *at = profile; at == profile || *at != '\0'; at++) {
        if ((unsigned char)*at < ' ' || strchr("[]'\"\\", *at) != NULL) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "a profile's name cannot be empty, or contain brackets, quotes, "
                           "backslashes or control characters");
        }
    }
    return find_file(path, &file, err);
}

static const char *next_line(const char *line) {
    const char *end = strchrnul(line, '\n');

    return *end != '\0' ? end + 1 : end;
}

static size_t indent_of(const char *line) {
    return strspn(line, " \t");
}

static bool is_blank(const char *line) {
    return strchr("\n#;", line[indent_of(line)]) != NULL;
}

static bool is_header(const char *line) {
    return line[indent_of(line)] == '[';
}

/* Returns the line after the last header of `section`, or NULL. */
static const char *find_section(const char *text, const char *section) {
    const char *found = NULL;

    for (const char *line = text; section != NULL && *line != '\0'; line = next_line(line)) {
        const char *name = is_header(line) ? line + indent_of(line) + 1 : NULL;

        if (name != NULL && strncmp(name + indent_of(name), section, strlen(section)) == 0) {
            name += indent_of(name) + strlen(section);
            found = name[indent_of(name)] == ']' ? next_line(line) : found;
        }
    }
    return found;
}

static bool is_replaced(const char *line, const struct aws_setting *settings, size_t n) {
    const char *key = line + indent_of(line);
    const size_t len = strcspn(key, "=: \t\n");

    for (size_t i = 0; i < n; i++) {
        if (settings[i].value != NULL && strlen(settings[i].key) == len &&
            strncasecmp(key, settings[i].key, len) == 0) {
            return true;
        }
    }
    return false;
}

static void end_line(struct buf *out) {
    if (out->len > 0 && out->data[out->len - 1] != '\n') {
        buf_append_u8(out, '\n');
    }
}

/* Writes the new settings first, and then the rest of the file without their former lines. A line
 * that is indented further than a setting belongs to that setting, so the new lines are indented
 * like the line that follows them. */
static void write_section(const char *body, const struct aws_setting *settings, size_t n,
                          struct buf *out) {
    const char *line = body;
    bool is_dropped = false;
    size_t indent;

    while (*line != '\0' && is_blank(line)) {
        line = next_line(line);
    }
    indent = indent_of(line);
    for (size_t i = 0; i < n; i++) {
        if (settings[i].value != NULL) {
            buf_append(out, line, indent);
            buf_printf(out, "%s = %s\n", settings[i].key, settings[i].value);
        }
    }
    for (line = body; *line != '\0' && !is_header(line); line = next_line(line)) {
        if (!is_blank(line) && indent_of(line) <= indent) {
            indent = indent_of(line);
            is_dropped = is_replaced(line, settings, n);
        }
        if (is_blank(line) || !is_dropped) {
            buf_append(out, line, (size_t)(next_line(line) - line));
        }
    }
    buf_append_str(out, line);
}

static void write_file(const char *text, const struct aws_files *files,
                       const struct aws_setting *settings, size_t n, struct buf *out) {
    const char *body = find_section(text, aws_file_section(&files->config, "profile", files->name));
    const char *quote = strchr(files->name, ' ') != NULL ? "'" : "";

    buf_append(out, text, body != NULL ? (size_t)(body - text) : strlen(text));
    end_line(out);
    if (body == NULL) {
        buf_printf(out, "%s[%s%s%s%s]\n", out->len > 0 ? "\n" : "",
                   strcmp(files->name, "default") == 0 ? "" : "profile ", quote, files->name,
                   quote);
    }
    write_section(body != NULL ? body : "", settings, n, out);
}

/* The result has "\n" between its lines. A byte order mark is dropped for good, because AWS's tools
 * cannot read a file that has one. */
static enum errc read_file(const char *path, struct secret *ret, bool *ret_has_crlf,
                           struct err *err) {
    enum errc code = text_file_read_bytes(path, FILE_MAX, ret, err);

    code = code == OK ? text_decode_characters(ret, err) : code;
    if (code == OK) {
        *ret_has_crlf = strstr((const char *)ret->data, "\r\n") != NULL;
        text_unify_lines(ret);
    }
    return code;
}

static enum errc replace_file(const char *path, const struct buf *text, bool has_crlf,
                              struct err *err) {
    AUTO(buf_fini) struct buf bytes;

    buf_init(&bytes, FILE_MAX);
    for (size_t i = 0; i < text->len; i++) {
        if (has_crlf && text->data[i] == '\n') {
            buf_append_u8(&bytes, '\r');
        }
        buf_append_u8(&bytes, text->data[i]);
    }
    return text->failed || bytes.failed
               ? err_set(err, ERR_IO, "%.600s would become too long", path)
               : key_file_replace(path, KEY_FILE_PRIVATE, bytes.data, bytes.len, err);
}

enum errc aws_config_set(const struct aws_files *files, const struct aws_setting *settings,
                         size_t n, struct err *err) {
    AUTO(secret_fini) struct secret text = {NULL, 0};
    AUTO(buf_fini) struct buf changed;
    char path[PATH_MAX];
    struct stat file;
    bool has_crlf = false, has_change = false;
    enum errc code = find_file(path, &file, err);

    buf_init(&changed, FILE_MAX);
    for (size_t i = 0; code == OK && i < n; i++) {
        has_change = has_change || settings[i].value != NULL;
        if (settings[i].value != NULL && strpbrk(settings[i].value, "\r\n") != NULL) {
            code = err_set(err, ERR_INVALID_PARAMETER, "the value of %s has a line break",
                           settings[i].key);
        }
    }
    if (code == OK) {
        code = file.st_mode != 0 ? read_file(path, &text, &has_crlf, err)
                                 : aws_path_prepare(path, err);
    }
    if (code != OK || !has_change) {
        return code;
    }
    write_file(text.len > 0 ? (const char *)text.data : "", files, settings, n, &changed);
    code = replace_file(path, &changed, has_crlf, err);
    if (code == OK && file.st_mode != 0) {
        (void)chmod(path, file.st_mode & 0777);
    }
    return code;
}
