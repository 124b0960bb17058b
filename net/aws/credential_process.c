#include "net/aws/credential_process.h"

#include "base/child.h"
#include "base/ini_file.h"
#include "model/json_guard.h"
#include "net/aws/aws_file.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TIMEOUT_MS = 60 * 1000, PROMPT_TIMEOUT_MS = 10 * 60 * 1000, OUTPUT_MAX = 64 * 1024 };

static const char *text_of(const json_t *object, const char *name) {
    return json_string_value(json_object_get(object, name));
}

static enum errc read_output(const struct secret *output, struct aws_key *ret, struct err *err) {
    const char *id, *secret;
    const json_t *version;
    json_t *json;
    enum errc code;

    json_guard_setup();
    json = json_is_modest(output->data, output->len)
               ? json_guard_load(output->data, output->len, 0, NULL)
               : NULL;
    version = json_object_get(json, "Version");
    id = text_of(json, "AccessKeyId");
    secret = text_of(json, "SecretAccessKey");
    if (id == NULL || id[0] == '\0' || secret == NULL) {
        code = err_set(err, ERR_INVALID_REQUEST,
                       "it printed no JSON object with AccessKeyId and SecretAccessKey");
    } else if (version != NULL && json_integer_value(version) != 1) {
        code = err_set(err, ERR_INVALID_PARAMETER, "its output must have \"Version\": 1");
    } else {
        code = aws_key_set(ret, id, secret, text_of(json, "SessionToken"),
                           text_of(json, "Expiration"), "its output", err);
    }
    json_decref(json);
    return code;
}

static enum errc run_program(const struct child_run *run, struct aws_key *ret, struct err *err) {
    struct secret output = {NULL, 0};
    enum errc code = child_run(run, &output, err);

    code = code == OK ? read_output(&output, ret, err) : code;
    secret_fini(&output);
    return code;
}

/* Searches PATH as execvp does. */
static bool find_program(const char *name, char ret[PATH_MAX]) {
    const char *at = getenv("PATH") != NULL ? getenv("PATH") : "/bin:/usr/bin";

    if (strchr(name, '/') != NULL) {
        return snprintf(ret, PATH_MAX, "%s", name) < PATH_MAX;
    }
    for (;; at++) {
        const int len = (int)strcspn(at, ":");
        struct stat file;
        if (snprintf(ret, PATH_MAX, "%.*s%s%s", len, at, len > 0 ? "/" : "", name) < PATH_MAX &&
            stat(ret, &file) == 0 && S_ISREG(file.st_mode) && access(ret, X_OK) == 0) {
            return true;
        }
        at += len;
        if (*at == '\0') {
            return false;
        }
    }
}

/* Splits `command` into arguments and runs it without a shell. `room` is a scratch buffer as large
 * as `command`. Returns ERR_IO if no program was started. */
static enum errc run_words(struct child_run run, const char *command, char *room,
                           struct aws_key *ret, struct err *err) {
    const char *words[CHILD_ARGUMENTS_MAX + 1] = {NULL};
    char path[PATH_MAX];
    size_t n;

    if (!aws_split_words(command, room, words, CHILD_ARGUMENTS_MAX, &n) || n == 0) {
        return err_set(err, ERR_IO,
                       "the command is empty, or has an unclosed quote or more than %d words",
                       CHILD_ARGUMENTS_MAX);
    }
    if (!find_program(words[0], path)) {
        return err_set(err, ERR_IO, "its program is not in PATH");
    }
    run.path = path;
    run.arguments = words + 1;
    return run_program(&run, ret, err);
}

enum errc credential_process_run(const char *command, bool may_prompt,
                                 const atomic_bool *is_cancelled, struct aws_key *ret,
                                 struct err *err) {
    struct child_run run = {.output_max = OUTPUT_MAX,
                            .timeout_ms = may_prompt ? PROMPT_TIMEOUT_MS : TIMEOUT_MS,
                            .is_cancelled = is_cancelled,
                            .is_part_of_server = true,
                            .is_interactive = may_prompt};
    char *const room = wipe_strdup(command);
    struct err why, shell_why = {.message = ""};
    enum errc code;

    if (room == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = run_words(run, command, room, ret, &why);
    /* Retry with a shell, which can also run built-in commands and scripts without "#!". */
    if (code == ERR_IO || (code == ERR_INVALID_REQUEST && strpbrk(command, "$`|&;<>~*#") != NULL)) {
        memcpy(room, command, strlen(command) + 1);
        const char *const arguments[] = {"-c", ini_file_unquote(room), NULL};
        run.path = "/bin/sh";
        run.arguments = arguments;
        code = run_program(&run, ret, &shell_why);
    }
    wipe_free(room);
    return code == OK
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "the profile's credential_process gave no credentials: %.200s%s%.200s",
                         why.message, shell_why.message[0] != '\0' ? "; run by /bin/sh: " : "",
                         shell_why.message);
}
