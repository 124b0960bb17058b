#include "transfer/files/secret_file.h"

#include "base/buf.h"
#include "base/text_file.h"
#include "model/json_text.h"
#include "transfer/files/file_reader.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

struct secret_file {
    struct source source;
    struct secret bytes; /* owned */
    char *prefix;        /* owned */
    char *as_one;        /* owned */
    char *columns;       /* owned */
    struct file_text text;
    struct file_reader *reader; /* owned */
    /* The first secret is read in advance, because a reader does its setup work in that call. */
    struct moved_secret *first; /* owned; NULL once it has been returned */
};

static struct file_reader *(*const readers[])(const struct file_text *text) = {
    [SECRET_FILE_ENV] = env_reader_new,
    [SECRET_FILE_JSON] = json_reader_new,
    [SECRET_FILE_CSV] = csv_reader_new,
    [SECRET_FILE_KUBERNETES] = kubernetes_reader_new,
};

static void reader_free(struct file_reader *reader) {
    if (reader != NULL) {
        reader->free(reader);
    }
}

struct seen {
    const char *name;
    size_t at; /* the name's offset in `text`, which may move while it grows */
    size_t line;
};

struct names {
    struct buf text; /* all names, each NUL-terminated */
    struct buf seen; /* an array of struct seen */
};

static bool add_name(struct names *names, const char *name, size_t line) {
    const struct seen seen = {.at = names->text.len, .line = line};

    buf_append(&names->seen, &seen, sizeof(seen));
    buf_append(&names->text, name, strlen(name) + 1);
    return !names->seen.failed && !names->text.failed;
}

static int compare_seen(const void *left, const void *right) {
    const struct seen *a = left, *b = right;
    const int order = strcmp(a->name, b->name);

    return order != 0 ? order : (a->at > b->at) - (a->at < b->at);
}

static enum errc check_names(struct names *names, struct err *err) {
    struct seen *seen = (void *)names->seen.data;
    const size_t n = names->seen.len / sizeof(*seen);
    const struct seen *first = NULL, *again = NULL;
    size_t count = 0;

    for (size_t i = 0; i < n; i++) {
        seen[i].name = (const char *)names->text.data + seen[i].at;
    }
    if (n > 1) {
        qsort(seen, n, sizeof(*seen), compare_seen);
    }
    for (size_t i = 1; i < n; i++) {
        const struct seen *one = &seen[i - 1], *other = &seen[i];
        if (one->name[0] != '\0' && strcmp(one->name, other->name) == 0) {
            count++;
            if (again == NULL || other->at < again->at) {
                first = one;
                again = other;
            }
        }
    }
    if (count == 0) {
        return OK;
    }
    if (first->line == again->line) {
        return err_set(err, ERR_MALFORMED, "line %zu names the same secret twice", first->line);
    }
    return err_set(err, ERR_MALFORMED,
                   "lines %zu and %zu name the same secret%s: rename or remove one of them",
                   first->line, again->line, count > 1 ? ", and there are more duplicates" : "");
}

static enum errc go_through(struct file_reader *reader, struct names *names, struct err *err) {
    struct moved_secret *secret = NULL;
    enum errc code;

    do {
        moved_secret_free(secret);
        secret = NULL;
        code = reader->next(reader, &secret, err);
        if (code == OK && secret != NULL && !add_name(names, secret->record->name, reader->line)) {
            code = err_default(err, ERR_NO_MEMORY);
        }
    } while (code == OK && secret != NULL);
    moved_secret_free(secret);
    return code;
}

static enum errc check(struct file_text text, enum secret_file_format format, uint64_t *ret_n,
                       struct err *err) {
    struct names names;
    struct file_reader *reader;
    enum errc code;

    text.prefix = ""; /* a common prefix does not affect duplicates */
    reader = readers[format](&text);
    if (reader == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    buf_init(&names.text, SIZE_MAX);
    buf_init(&names.seen, SIZE_MAX);
    code = go_through(reader, &names, err);
    if (code == OK) {
        code = check_names(&names, err);
    }
    *ret_n = names.seen.len / sizeof(struct seen);
    buf_fini(&names.text);
    buf_fini(&names.seen);
    reader_free(reader);
    return code;
}

/* Rejects encrypted, compressed and other unsupported formats, identified by their first bytes. */
static enum errc check_kind(const struct secret *bytes, struct err *err) {
    static const struct {
        const char *start;
        const char *fault;
    } kinds[] = {
        {"$ANSIBLE_VAULT", "it is encrypted by ansible-vault: `ansible-vault view` decrypts it"},
        {"-----BEGIN PGP MESSAGE", "it is encrypted with OpenPGP: `gpg --decrypt` decrypts it"},
        {"-----BEGIN AGE ENCRYPTED", "it is encrypted by age: `age --decrypt` decrypts it"},
        {"age-encryption.org/", "it is encrypted by age: `age --decrypt` decrypts it"},
        {"redoubt-secrets ", "it is a sealed export: `redoubt import file` reads it"},
        {"\x03\xD9\xA2\x9A", "it is a KeePass database: open it, and export it as CSV"},
        {"PK\x03\x04",
         "it is a ZIP archive, such as .xlsx or .1pux: unpack it, or export it as CSV"},
        {"\xD0\xCF\x11\xE0", "it is an Excel workbook: save it as \"CSV UTF-8\""},
        {"\x1F\x8B", "it is compressed by gzip: `gunzip` unpacks it"},
        {"<?xml", "it is XML, which cannot be imported: export it as CSV"},
    };

    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        const size_t len = strlen(kinds[i].start);
        if (bytes->len >= len && memcmp(bytes->data, kinds[i].start, len) == 0) {
            return err_set(err, ERR_MALFORMED, "%s", kinds[i].fault);
        }
    }
    return OK;
}

/* Recognizes the metadata that sops adds to a .env, INI or YAML file. This comes before the syntax,
 * because a reader would first stumble over that metadata, or over a format that it does not know.
 */
static enum errc check_sops(const char *text, enum secret_file_format format, struct err *err) {
    const bool is_yaml = strstr(text, "\nsops:\n") != NULL && strstr(text, " mac: ENC[") != NULL;
    const bool is_ini = strstr(text, "\n[sops]\n") != NULL && strstr(text, "= ENC[") != NULL;
    const bool is_json = text[0] == '{' && strstr(text, "\n\t\t\"mac\": \"ENC[") != NULL;

    if (strstr(text, "\nsops_mac=ENC[") != NULL) {
        return err_set(err, ERR_MALFORMED, FILE_IS_SOPS("", "env"));
    }
    if (format == SECRET_FILE_KUBERNETES && (is_yaml || is_json)) {
        return err_set(err, ERR_MALFORMED, FILE_IS_SOPS("", "kubernetes"));
    }
    if (is_json && strstr(text, "{\n\t\"data\": \"ENC[") == text) { /* any other kind of file */
        return err_set(err, ERR_MALFORMED,
                       "the file is encrypted by sops: import what `sops decrypt FILE` prints");
    }
    return is_yaml || is_ini || is_json
               ? err_set(err, ERR_MALFORMED, FILE_IS_SOPS("--output-type json ", "json"))
               : OK;
}

static enum errc check_characters(const struct secret *text, struct err *err) {
    size_t line = 1;

    for (size_t at = 0, n; at < text->len; at += n) {
        n = json_text_sequence(text->data + at, text->len - at);
        if (n == 0) {
            return err_set(err, ERR_MALFORMED, "line %zu: " FILE_IS_NOT_UTF8, line);
        }
        line += text->data[at] == '\n' ? 1 : 0;
    }
    return OK;
}

static bool has_mixed_line_ends(const char *text) {
    const char *at = strchr(text, '\n');

    while (at != NULL && at > text && at[-1] == '\r') {
        at = strchr(at + 1, '\n');
    }
    return at != NULL && strchr(text, '\r') != NULL;
}

static enum errc decode(struct secret *bytes, enum secret_file_format format,
                        struct file_text *text, struct err *err) {
    enum errc code = check_kind(bytes, err);

    code = code == OK ? text_decode_characters(bytes, err) : code;
    code = code == OK ? check_kind(bytes, err) : code; /* again, now without BOM or UTF-16 */
    if (code != OK) {
        return code;
    }
    text->data = (const char *)bytes->data;
    if (bytes->len == strspn(text->data, " \t\r\n")) {
        return err_set(err, ERR_MALFORMED, "the file is empty");
    }
    if (format != SECRET_FILE_CSV) {
        text->had_mixed_line_ends = has_mixed_line_ends(text->data);
        text_unify_lines(bytes);
        code = check_characters(bytes, err);
    }
    text->len = bytes->len;
    return code;
}

enum errc secret_file_decode(struct secret *bytes, struct err *err) {
    struct file_text text;

    return decode(bytes, SECRET_FILE_JSON, &text, err);
}

size_t secret_file_line(struct source *source) {
    return CONTAINER_OF(source, struct secret_file, source)->reader->line;
}

static enum errc next(struct source *source, struct moved_secret **ret, struct err *err) {
    struct secret_file *file = CONTAINER_OF(source, struct secret_file, source);

    if (file->first != NULL) {
        *ret = file->first;
        file->first = NULL;
        return OK;
    }
    return file->reader->next(file->reader, ret, err);
}

static void free_file(struct source *source) {
    struct secret_file *file = CONTAINER_OF(source, struct secret_file, source);

    moved_secret_free(file->first);
    reader_free(file->reader);
    secret_fini(&file->bytes);
    free(file->prefix);
    free(file->as_one);
    free(file->columns);
    free(file);
}

static enum errc prepare(struct secret_file *file, const struct secret_file_options *options,
                         struct err *err) {
    struct file_text each;
    uint64_t n = 0;
    enum errc code;

    file->prefix = strdup(options->prefix != NULL ? options->prefix : "");
    file->as_one = options->as_one != NULL ? strdup(options->as_one) : NULL;
    file->columns = options->columns != NULL ? strdup(options->columns) : NULL;
    if (file->prefix == NULL || (options->as_one != NULL && file->as_one == NULL) ||
        (options->columns != NULL && file->columns == NULL)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    file->text = (struct file_text){.prefix = file->prefix,
                                    .as_one = file->as_one,
                                    .is_for_one = file->as_one != NULL,
                                    .columns = file->columns};
    code = decode(&file->bytes, options->format, &file->text, err);
    code = code == OK ? check_sops(file->text.data, options->format, err) : code;
    /* Validate each value as a separate secret first, even with `as_one`, so that duplicate names
     * are detected in that mode too. */
    each = file->text;
    each.as_one = NULL;
    if (code == OK) {
        code = check(each, options->format, &n, err);
    }
    if (code == OK && file->as_one != NULL) {
        code = check(file->text, options->format, &n, err);
    }
    if (code != OK) {
        return code;
    }
    file->source.n_expected = n;
    file->reader = readers[options->format](&file->text);
    return file->reader != NULL ? file->reader->next(file->reader, &file->first, err)
                                : err_default(err, ERR_NO_MEMORY);
}

enum errc secret_file_open(const struct secret_file_options *options, struct source **ret,
                           struct err *err) {
    const bool is_input = strcmp(options->path, "-") == 0;
    struct secret_file *file;
    struct err why;
    enum errc code;

    if (options->as_one != NULL && options->format != SECRET_FILE_ENV &&
        options->format != SECRET_FILE_JSON) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "only .env files and JSON objects can become one secret");
    }
    file = calloc(1, sizeof(*file));
    if (file == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    file->source = (struct source){.next = next, .free = free_file};
    if (options->bytes == NULL) {
        code = text_file_read_bytes(options->path, SECRET_FILE_MAX, &file->bytes, err);
    } else {
        code = secret_init_copy(&file->bytes, options->bytes->data, options->bytes->len)
                   ? OK
                   : err_default(err, ERR_NO_MEMORY);
    }
    if (code == OK) {
        code = prepare(file, options, &why);
        if (code == ERR_MALFORMED) {
            code = err_set(err, ERR_INVALID_PARAMETER, "%s: %s",
                           is_input ? "standard input" : options->path, why.message);
        } else if (code != OK) {
            code = err_set(err, code, "%s", why.message);
        }
    }
    if (code != OK) {
        free_file(&file->source);
        return code;
    }
    *ret = &file->source;
    return OK;
}
