/* The commands that handle values: `redoubt secret get`, `put` and `edit`. */
#include "server/cli/secret_cli.h"

#include "base/folder.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/text_file.h"
#include "crypto/digest.h"
#include "server/app/editor.h"
#include "server/app/json_object_text.h"
#include "server/app/secret_save.h"
#include "server/cli/cancelling.h"
#include "server/cli/typed.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/* An escape takes at most six bytes for each byte of the value. */
enum { SHOWN_MAX = 8 * LIMIT_VALUE_MOST };

/* --- get --- */

/* Stdio is avoided, because its buffer would keep a copy of the value. */
static enum errc write_out(const void *data, size_t len, struct err *err) {
    return file_write_all(STDOUT_FILENO, data, len) || errno == EPIPE
               ? OK
               : err_set(err, ERR_IO, "the value could not be written completely: %s",
                         strerror(errno));
}

/* Keeps line breaks and tabs, and escapes all other control characters. */
static enum errc show_on_terminal(const struct secret *text, struct err *err) {
    const char *const begin = (const char *)text->data;
    AUTO(buf_fini) struct buf shown;

    buf_init(&shown, SHOWN_MAX);
    if (!secret_is_text(text)) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the value is binary, and is not shown on a terminal. Redirect the output, "
                       "or use --json for base64");
    }
    for (const char *at = begin; *at != '\0';) {
        const size_t len = strcspn(at, "\n\t"), blank = strspn(at + len, "\n\t");

        print_append(&shown, at, len);
        buf_append(&shown, at + len, blank);
        at += len + blank;
    }
    if (text->len == 0 || begin[text->len - 1] != '\n') {
        buf_append_u8(&shown, '\n');
    }
    return shown.failed ? err_default(err, ERR_NO_MEMORY) : write_out(shown.data, shown.len, err);
}

static enum errc show_json(struct cli *cli, const struct secret_value *value, const char *key,
                           const struct secret *part, struct err *err) {
    AUTO(json_text_release) json_t *document = members_copy(value->about);
    AUTO(buf_fini) struct buf text;

    buf_init(&text, SHOWN_MAX);
    member_set_text(document, "Key", key);
    if (key != NULL || !value->is_binary) {
        member_set(document, key != NULL ? "Value" : "SecretString",
                   json_stringn((const char *)part->data, part->len));
    } else {
        base64_encode(&text, part->data, part->len);
        member_set(document, "SecretBinary",
                   json_stringn(text.len > 0 ? (const char *)text.data : "", text.len));
    }
    if (text.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    out_json(cli, document);
    return OK;
}

enum errc secret_cli_get(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(secret_value_fini) struct secret_value value = {.about = NULL};
    AUTO(secret_fini) struct secret part = {NULL, 0};
    struct secret_reference reference;
    enum errc code = secret_cli_open(cli, true, NULL, &reference, &client, err);

    if (code != OK) {
        return code;
    }
    reference.version = arg_text(cli, "version");
    reference.stage = arg_text(cli, "stage");
    code = secret_value_fetch(client, &reference, &value, err);
    if (code != OK) {
        return code;
    }
    secret_cli_note_fallback(client);
    code = secret_value_select(&value, &reference, &part, err);
    if (code != OK) {
        return code;
    }
    if (cli->is_json) {
        return show_json(cli, &value, reference.key, &part, err);
    }
    return isatty(STDOUT_FILENO) != 0 ? show_on_terminal(&part, err)
                                      : write_out(part.data, part.len, err);
}

/* --- put --- */

static enum errc explain_failure(const char *id, const struct err *why, struct err *err) {
    return err_set(err, why->code, "cannot write %.600s: %.1200s%s", id, why->message,
                   why->code == ERR_UNAVAILABLE
                       ? ". If a server received the request, the value may have been stored"
                       : "");
}

static void report_saved(struct cli *cli, const struct app_client *client,
                         const struct secret_saved *saved) {
    const char *name = member_text(saved->response, "Name");
    const char *version = member_text(saved->response, "VersionId");

    if (cli->is_json) {
        OUT_COPY(cli, saved->response, "ARN", "Name", "VersionId");
        out_member(cli, "Created", json_boolean(saved->is_created));
    } else if (saved->is_created) {
        print(cli->out, "Created %s in %s, with the version %s.\n", name,
              app_client_origin(client).region, version);
    } else {
        print(cli->out, "Stored the version %s of %s.\n", version, name);
    }
    if (saved->replaced[0] != '\0') {
        print(stderr,
              "redoubt: somebody else wrote the version %s at the same moment, and yours has "
              "replaced it. Read it with `redoubt secret get --version`.\n",
              saved->replaced);
        cli->status = EXIT_FINDINGS;
    }
}

static size_t line_end_of(const struct secret *bytes) {
    if (bytes->len == 0 || bytes->data[bytes->len - 1] != '\n') {
        return 0;
    }
    return bytes->len > 1 && bytes->data[bytes->len - 2] == '\r' ? 2 : 1;
}

static enum errc read_input(const struct cli *cli, const struct secret_reference *reference,
                            struct secret_value *ret, struct err *err) {
    const char *file = arg_text(cli, "file") != NULL ? arg_text(cli, "file") : "-";
    const enum errc code = strcmp(file, "-") == 0 && isatty(STDIN_FILENO) != 0
                               ? typed_line("Value", LIMIT_VALUE_MOST, &ret->bytes, err)
                               : text_file_read_bytes(file, LIMIT_VALUE_MOST, &ret->bytes, err);

    if (code != OK) {
        return code;
    }
    ret->bytes.len -= arg_on(cli, "trim") ? line_end_of(&ret->bytes) : 0;
    ret->is_binary = arg_on(cli, "binary") || !secret_is_text(&ret->bytes);
    /* Empty input usually means that an earlier command of the pipe has failed. */
    if (ret->bytes.len == 0) {
        return err_set(err, ERR_INVALID_PARAMETER, "the input is empty, so nothing was stored");
    }
    return ret->is_binary && reference->key != NULL
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "a key of a JSON value can hold only UTF-8 text. Encode the input, for "
                         "example with base64")
               : OK;
}

/* A single line that ends with a newline is usually a password from `echo`. */
static bool has_doubtful_newline(const struct secret_value *value) {
    AUTO(json_object_text_fini) struct json_object_text object = {.spans = NULL};

    return !value->is_binary && line_end_of(&value->bytes) > 0 &&
           memchr(value->bytes.data, '\n', value->bytes.len - 1) == NULL &&
           json_object_text_read(&value->bytes, &object, NULL) != OK;
}

/* Windows programs begin a text file with such a mark, and PowerShell writes UTF-16. */
static void warn_of_mark(const struct secret *bytes) {
    static const char *const marks[] = {"\xEF\xBB\xBF", "\xFF\xFE", "\xFE\xFF"};

    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        if (bytes->len >= strlen(marks[i]) &&
            memcmp(bytes->data, marks[i], strlen(marks[i])) == 0) {
            print(stderr,
                  "redoubt: the input begins with the byte order mark of %s, which is now part of "
                  "the value. To store plain text, save the input as UTF-8 without the mark, and "
                  "run the command again.\n",
                  i == 0 ? "UTF-8" : "UTF-16");
        }
    }
}

enum errc secret_cli_put(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(secret_value_fini) struct secret_value value = {.about = NULL};
    AUTO(secret_saved_fini) struct secret_saved saved = {.response = NULL};
    struct secret_reference reference;
    struct err why;
    enum errc code;

    if (arg_given(cli, "value")) {
        return cli_usage(cli, err,
                         "the value cannot be an argument, because other users can see arguments. "
                         "Give it on standard input, or with --file");
    }
    code = secret_cli_open(cli, true, NULL, &reference, &client, err);
    code = code == OK ? read_input(cli, &reference, &value, err) : code;
    if (code != OK) {
        return code;
    }
    code = reference.key != NULL
               ? secret_save_member(client, &reference, &value.bytes, &saved, &why)
               : secret_save(client, reference.id, &value, &saved, &why);
    if (code != OK) {
        return explain_failure(reference.id, &why, err);
    }
    report_saved(cli, client, &saved);
    if (!arg_on(cli, "binary")) {
        warn_of_mark(&value.bytes);
    }
    if (!arg_given(cli, "trim") && has_doubtful_newline(&value)) {
        print(stderr, "redoubt: the input ends with a newline, which is now part of the value. To "
                      "store it without, run the command again with --trim.\n");
    }
    return OK;
}

/* --- edit --- */

static enum errc check_edit(const struct secret_value *edited, bool must_be_object,
                            struct err *err) {
    AUTO(json_object_text_fini) struct json_object_text object = {.spans = NULL};
    struct err why;

    if (!edited->is_binary && !secret_is_text(&edited->bytes)) {
        return err_set(err, ERR_INVALID_PARAMETER, "the edited value is not UTF-8 text");
    }
    return must_be_object && json_object_text_read(&edited->bytes, &object, &why) != OK
               ? err_set(err, ERR_INVALID_PARAMETER,
                         "the edited value is no longer a JSON object: %.200s", why.message)
               : OK;
}

static enum errc edit_value(struct cli *cli, struct app_client *client,
                            const struct secret_value *seen, struct editor *editor,
                            struct err *err) {
    AUTO(json_object_text_fini) struct json_object_text object = {.spans = NULL};
    AUTO(secret_value_fini) struct secret_value edited = {.is_binary = seen->is_binary};
    AUTO(secret_saved_fini) struct secret_saved saved = {.response = NULL};
    const bool is_object = json_object_text_read(&seen->bytes, &object, NULL) == OK;
    struct err why;
    enum errc code = editor_run(editor, is_object ? "secret.json" : "secret.txt", &seen->bytes,
                                &edited.bytes, err);

    if (code != OK) {
        return code;
    }
    if (edited.bytes.len == 0) {
        return err_set(err, ERR_INVALID_PARAMETER, "the file is empty, so nothing was saved");
    }
    if (edited.bytes.len == seen->bytes.len &&
        digest_equal(edited.bytes.data, seen->bytes.data, seen->bytes.len)) {
        print(cli_notes(cli), "The value is unchanged.\n");
        OUT_COPY(cli, seen->about, "ARN", "Name", "VersionId");
        out_member(cli, "Unchanged", json_true());
        return OK;
    }
    (void)cancel_on_signals();
    code = check_edit(&edited, is_object, &why);
    code = code == OK ? secret_save_over(client, seen, &edited, &saved, &why) : code;
    if (code != OK) {
        editor->is_kept = true;
        return explain_failure(member_text(seen->about, "Name"), &why, err);
    }
    report_saved(cli, client, &saved);
    return OK;
}

enum errc secret_cli_edit(struct cli *cli, struct err *err) {
    AUTO(app_client_release) struct app_client *client = NULL;
    AUTO(secret_value_fini) struct secret_value seen = {.about = NULL};
    AUTO(editor_fini) struct editor editor = {.is_kept = false};
    struct secret_reference reference;
    struct err why;
    enum errc code = secret_cli_open(cli, false, cancel_flag(), &reference, &client, err);

    if (code != OK) {
        return code;
    }
    reference.has_no_fallback = true;
    code = secret_value_fetch(client, &reference, &seen, err);
    if (code != OK) {
        return code;
    }
    if (!secret_is_text(&seen.bytes)) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the value of %.600s is binary. Replace it with `redoubt secret put --file`",
                       reference.id);
    }
    code = edit_value(cli, client, &seen, &editor, &why);
    if (code != OK && editor.is_kept) {
        return err_set(err, code,
                       "%.800s. Your edit is kept in memory, in %.300s. To replace the current "
                       "value with it, run `redoubt secret put --file %s %s`. "
                       "Afterwards remove the folder %.300s",
                       why.message, editor.file, SHELL(editor.file), SHELL_OPERAND(reference.id),
                       editor.folder);
    }
    return code == OK ? OK : err_set(err, code, "%s", why.message);
}
