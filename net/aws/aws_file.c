#include "net/aws/aws_file.h"

#include "base/ini_file.h"
#include "base/limits.h"
#include "base/text_file.h"
#include "crypto/key_file.h"

#include <ctype.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_MAX = 8 * 1024 * 1024, SECTION_MAX = 512 };

static const char blanks[] = " \t\n\v\f";

struct aws_entry {
    struct aws_entry *previous;
    const char *section;
    const char *parent; /* name of the nested section, or NULL */
    const char *key;    /* NULL: the entry is the section's header */
    char *value;
};

/* --- splitting words --- */

/* Copies one shell-style word from *from to *to, without its quotes, and advances both pointers. */
static bool split_word(const char **from, char **to) {
    const char *at = *from;
    char quote = '\0';

    for (; *at != '\0' && (quote != '\0' || strchr(blanks, *at) == NULL); at++) {
        if (*at == '\\' && (quote == '\0' || (quote == '"' && (at[1] == '"' || at[1] == '\\')))) {
            if (*++at == '\0') {
                return false;
            }
            *(*to)++ = *at;
        } else if (*at == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*at == '"' || *at == '\'')) {
            quote = *at;
        } else {
            *(*to)++ = *at;
        }
    }
    *(*to)++ = '\0';
    *from = at;
    return quote == '\0';
}

bool aws_split_words(const char *text, char *room, const char **words, size_t max, size_t *ret_n) {
    *ret_n = 0;
    for (text += strspn(text, blanks); *text != '\0'; text += strspn(text, blanks)) {
        if (*ret_n == max) {
            return false;
        }
        words[(*ret_n)++] = room;
        if (!split_word(&text, &room)) {
            return false;
        }
    }
    return true;
}

/* --- lines --- */

struct parser {
    struct arena *arena;
    struct aws_file *file;
    const char *section;       /* NULL before the first section */
    struct aws_entry *setting; /* the setting that an indented line would continue, or NULL */
    size_t indent;             /* indentation of `setting` */
    char *value_end;           /* end of the value of `setting` */
};

static char *trim(char *text) {
    size_t len;

    text += strspn(text, blanks);
    for (len = strlen(text); len > 0 && strchr(blanks, text[len - 1]) != NULL; len--) {
        text[len - 1] = '\0';
    }
    return text;
}

static bool add(struct parser *parser, const char *parent, const char *key, char *value) {
    struct aws_entry *entry = arena_alloc(parser->arena, sizeof(*entry));

    if (entry != NULL) {
        *entry = (struct aws_entry){parser->file->last, parser->section, parent, key, value};
        parser->file->last = entry;
    }
    return entry != NULL;
}

static bool read_header(struct parser *parser, char *line) {
    char *end = strchr(line, ']');

    /* Both the section name and a trailing comment may contain "]". Use the first "]" if only a
     * comment or nothing follows it, and otherwise the last. */
    if (strchr(";#", end[1 + strspn(end + 1, blanks)]) == NULL) {
        end = strrchr(line, ']');
    }
    *end = '\0';
    parser->section = trim(line + 1);
    parser->setting = NULL;
    return add(parser, NULL, NULL, NULL);
}

static bool read_setting(struct parser *parser, const char *parent, char *line) {
    char *const delimiter = line + strcspn(line, "=:");

    if (*delimiter == '\0' || delimiter == line) {
        return false;
    }
    *delimiter = '\0';
    for (char *at = line; *at != '\0'; at++) {
        *at = (char)tolower((unsigned char)*at);
    }
    return parser->section == NULL || add(parser, parent, trim(line), trim(delimiter + 1));
}

static bool is_command(const struct aws_entry *entry) {
    return strcmp(entry->key, "credential_process") == 0;
}

/* Returns true if an indented line continues the previous setting's value. If that setting is
 * credential_process, every indented line continues it. For other settings, a line that looks like
 * a setting or a section header is not a continuation. */
static bool continues_value(const struct parser *parser, const char *line) {
    const size_t key_len = strcspn(line, "=: \t");
    const char *const after_key = line + key_len + strspn(line + key_len, blanks);

    return is_command(parser->setting) || (*line != '[' && *after_key != '=' && *after_key != ':');
}

/* Appends `line` to the current value in place. This is safe because the line comes after the value
 * in the same buffer. */
static void continue_value(struct parser *parser, const char *line) {
    const size_t len = strlen(line);

    *parser->value_end++ = '\n';
    memmove(parser->value_end, line, len + 1);
    parser->value_end += len;
}

static bool is_nested(const struct parser *parser, const char *line, size_t indent) {
    /* For compatibility with earlier releases, endpoint_url in a [services NAME] section is treated
     * as nested even if it is not indented. */
    return parser->setting != NULL && parser->setting->value[0] == '\0' && *line != '[' &&
           (indent > parser->indent || (strncmp(parser->section, "services ", 9) == 0 &&
                                        strncmp(line, "endpoint_url", 12) == 0));
}

static bool read_line(struct parser *parser, char *whole) {
    char *const line = trim(whole);
    const size_t indent = (size_t)(line - whole);

    if (*line == '\0' || *line == '#' || *line == ';') {
        return true;
    }
    if (is_nested(parser, line, indent)) {
        return read_setting(parser, parser->setting->key, line);
    }
    if (parser->setting != NULL && indent > parser->indent && continues_value(parser, line)) {
        continue_value(parser, line);
        return true;
    }
    if (*line == '[' && strchr(line, ']') != NULL) {
        return read_header(parser, line);
    }
    if (!read_setting(parser, NULL, line)) {
        parser->setting = NULL;
        return false;
    }
    if (parser->section != NULL) {
        parser->setting = parser->file->last;
        parser->indent = indent;
        parser->value_end = parser->setting->value + strlen(parser->setting->value);
    }
    return true;
}

/* Removes the quotes around values. credential_process keeps its quotes for aws_split_words. */
static void unquote_values(struct aws_file *file) {
    for (struct aws_entry *entry = file->last; entry != NULL; entry = entry->previous) {
        if (entry->key != NULL && !is_command(entry)) {
            entry->value = ini_file_unquote(entry->value);
        }
    }
}

/* --- files --- */

static bool can_read(const char *path) {
    struct stat file;

    return stat(path, &file) == 0 && !S_ISDIR(file.st_mode) && access(path, R_OK) == 0;
}

enum errc aws_file_read(const char *path, bool is_own_file, struct arena *arena,
                        struct aws_file *ret, struct err *err) {
    struct parser parser = {.arena = arena, .file = ret};
    struct secret text = {NULL, 0};
    enum errc code;
    char *rest;

    *ret = (struct aws_file){.last = NULL};
    if (!is_own_file && !can_read(path)) {
        return OK;
    }
    code = is_own_file ? key_file_read(path, KEY_FILE_PRIVATE, LIMIT_TARGET_KEY, &text, err)
                       : text_file_read(path, FILE_MAX, &text, err);
    if (code != OK) {
        return code;
    }
    text_plain(&text);
    rest = arena_strndup(arena, text.len > 0 ? (const char *)text.data : "", text.len);
    secret_fini(&text);
    for (int number = 1; rest != NULL; number++) {
        if (!read_line(&parser, strsep(&rest, "\n")) && !is_own_file && !arena->failed) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s:%d: the line is neither [section] nor key = value", path, number);
        }
    }
    unquote_values(ret);
    return arena->failed ? err_default(err, ERR_NO_MEMORY) : OK;
}

static bool is_section(const char *section, const char *kind, const char *name) {
    char room[SECTION_MAX];
    const char *words[2];
    size_t n;

    if (kind == NULL || (strcmp(kind, "profile") == 0 && strcmp(section, "default") == 0)) {
        return strcmp(section, name) == 0;
    }
    if (strncmp(section, kind, strlen(kind)) != 0 || strlen(section) >= sizeof(room)) {
        return false;
    }
    if (aws_split_words(section, room, words, ARRAY_LEN(words), &n)) {
        return n == 2 && strcmp(words[1], name) == 0;
    }
    /* For compatibility with earlier releases, accept an unquoted name that contains spaces. */
    section += strlen(kind);
    return *section == ' ' && strcmp(section + strspn(section, blanks), name) == 0;
}

const char *aws_file_section(const struct aws_file *file, const char *kind, const char *name) {
    for (const struct aws_entry *entry = file->last; entry != NULL; entry = entry->previous) {
        if (entry->key == NULL && is_section(entry->section, kind, name)) {
            return entry->section;
        }
    }
    return NULL;
}

static const char *find(const struct aws_file *file, const char *section, const char *parent,
                        const char *key) {
    for (const struct aws_entry *entry = file->last; entry != NULL; entry = entry->previous) {
        if (entry->key != NULL && strcmp(entry->key, key) == 0 &&
            strcmp(entry->section, section) == 0 &&
            strcmp(entry->parent != NULL ? entry->parent : "", parent != NULL ? parent : "") == 0) {
            return entry->value;
        }
    }
    return NULL;
}

const char *aws_file_get(const struct aws_file *file, const char *section, const char *parent,
                         const char *key) {
    const char *value = section != NULL ? find(file, section, parent, key) : NULL;

    if (section != NULL && value == NULL) {
        value = find(file, "DEFAULT", parent, key);
    }
    return value != NULL && value[0] != '\0' ? value : NULL;
}
