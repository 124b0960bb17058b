#include "server/app/editor.h"

#include "base/folder.h"
#include "base/limits.h"
#include "base/print.h"
#include "base/text_file.h"
#include "crypto/key_file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statfs.h>
#include <sys/wait.h>
#include <unistd.h>

#define MARK "\xEF\xBB\xBF" /* the byte order mark of UTF-8 */

enum { COMMAND_MAX = 4096, EXIT_NOT_RUN = 127 };

/* Vim would otherwise keep registers, search patterns, undo steps and backups in the home folder.
 */
#define VIM_OPTIONS " -n -i NONE -c 'set noundofile nobackup nowritebackup'"

static const char *variable(const char *name) {
    const char *value = getenv(name);

    return value != NULL && value[0] != '\0' ? value : NULL;
}

static bool is_in_memory(const char *path) {
    struct statfs about;

    return path != NULL && path[0] == '/' && statfs(path, &about) == 0 &&
           (about.f_type == TMPFS_MAGIC || (uint32_t)about.f_type == RAMFS_MAGIC);
}

static enum errc create_file(struct editor *editor, const char *name, const struct secret *text,
                             struct err *err) {
    const char *const places[] = {variable("XDG_RUNTIME_DIR"), "/dev/shm", variable("TMPDIR"),
                                  "/tmp"};
    char folder[PATH_MAX];
    enum errc code;
    int fd;

    for (size_t i = 0; editor->folder[0] == '\0' && i < ARRAY_LEN(places); i++) {
        if (is_in_memory(places[i]) &&
            folder_path(folder, places[i], "redoubt-edit-XXXXXX", NULL, NULL) == OK &&
            mkdtemp(folder) != NULL) {
            memcpy(editor->folder, folder, sizeof(folder));
        }
    }
    if (editor->folder[0] == '\0') {
        return err_set(err, ERR_IO,
                       "the editor's file must not lie on a disk, and /dev/shm is not a writable "
                       "tmpfs. Set XDG_RUNTIME_DIR to a folder on a tmpfs");
    }
    code = folder_path(editor->file, editor->folder, name, NULL, err);
    if (code != OK) {
        return code;
    }
    fd = open(editor->file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 || !file_write_all(fd, text->data, text->len)) {
        code = err_set(err, ERR_IO, "cannot write %.600s: %s", editor->file, strerror(errno));
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    return code;
}

/* Resolves the first word of `command` as the shell would, and follows links such as vi -> vim. */
static bool find_program(const char *command, char out[PATH_MAX]) {
    const int len = (int)strcspn(command, " \t");
    char path[PATH_MAX];

    if (memchr(command, '/', (size_t)len) != NULL) {
        (void)snprintf(path, sizeof(path), "%.*s", len, command);
        return realpath(path, out) != NULL;
    }
    for (const char *at = variable("PATH"); at != NULL && *at != '\0'; at += strspn(at, ":")) {
        const int folder = (int)strcspn(at, ":");

        (void)snprintf(path, sizeof(path), "%.*s/%.*s", folder, at, len, command);
        if (access(path, X_OK) == 0 && realpath(path, out) != NULL) {
            return true;
        }
        at += folder;
    }
    return false;
}

static bool is_vim(const char *command) {
    char path[PATH_MAX];
    const char *name = find_program(command, path) ? strrchr(path, '/') + 1 : "";

    name += name[0] == 'n' || name[0] == 'g' ? 1 : 0;
    return strcmp(name, "vim") == 0 || strncmp(name, "vim.", strlen("vim.")) == 0;
}

static const char *choose_editor(void) {
    char path[PATH_MAX];

    return variable("VISUAL") != NULL     ? variable("VISUAL")
           : variable("EDITOR") != NULL   ? variable("EDITOR")
           : find_program("editor", path) ? "editor"
                                          : "vi";
}

/* Returns the editor's wait status, or -1. The terminal sends SIGINT and SIGQUIT to the editor too,
 * which decides what they mean. Other signals end the edit. */
static int wait_for(pid_t pid, const sigset_t *signals) {
    bool is_ended = false;
    int status = 0;
    pid_t found;

    while ((found = waitpid(pid, &status, WNOHANG)) == 0) {
        const int number = sigwaitinfo(signals, NULL);

        if (number == SIGTERM || number == SIGHUP) {
            (void)kill(pid, is_ended ? SIGKILL : number);
            is_ended = true;
        }
    }
    return found < 0 || is_ended ? -1 : status;
}

/* The setting is a shell command, as for git. The path is an argument, and is never expanded. */
static enum errc run_program(const char *file, const sigset_t *signals, const sigset_t *before,
                             struct err *err) {
    const char *command = choose_editor();
    char line[COMMAND_MAX];
    int status;
    pid_t pid;

    if (snprintf(line, sizeof(line), "%s%s%s \"$1\"", strpbrk(command, "=;&|(") ? "" : "exec ",
                 command, is_vim(command) ? VIM_OPTIONS : "") >= (int)sizeof(line)) {
        return err_set(err, ERR_INVALID_PARAMETER, "the editor's command is too long");
    }
    (void)signal(SIGCHLD, SIG_DFL);
    pid = fork();
    if (pid == 0) {
        (void)signal(SIGPIPE, SIG_DFL);
        (void)sigprocmask(SIG_SETMASK, before, NULL);
        (void)execl("/bin/sh", "sh", "-c", line, "sh", file, (char *)NULL);
        _exit(EXIT_NOT_RUN);
    }
    status = pid > 0 ? wait_for(pid, signals) : -1;
    if (status != -1 && WIFEXITED(status) && WEXITSTATUS(status) == EXIT_NOT_RUN) {
        return err_set(err, ERR_INVALID_REQUEST, "the editor '%.300s' cannot be run. Set EDITOR",
                       command);
    }
    return status == 0
               ? OK
               : err_set(err, ERR_INVALID_REQUEST,
                         "the editor '%.300s' failed or was interrupted, so nothing was saved",
                         command);
}

static bool ends_line(const struct secret *text) {
    return text->len > 0 && text->data[text->len - 1] == '\n';
}

static bool has_mark(const struct secret *text) {
    return text->len >= strlen(MARK) && memcmp(text->data, MARK, strlen(MARK)) == 0;
}

/* Removes the byte order mark and the final newline that an editor has added to `text`. */
static void drop_additions(const struct secret *text, struct secret *edited) {
    if (has_mark(edited) && !has_mark(text)) {
        edited->len -= strlen(MARK);
        memmove(edited->data, edited->data + strlen(MARK), edited->len);
        wipe(edited->data + edited->len, strlen(MARK));
    }
    if (ends_line(edited) && !ends_line(text)) {
        edited->len--;
        if (edited->len > 0 && edited->data[edited->len - 1] == '\r' &&
            (text->len == 0 || text->data[text->len - 1] != '\r')) {
            edited->len--;
        }
    }
}

static enum errc read_edit(struct editor *editor, const struct secret *text, struct secret *ret,
                           struct err *err) {
    const enum errc code =
        text_file_read_bytes(editor->file, LIMIT_VALUE_MOST + sizeof(MARK "\r\n"), ret, err);

    editor->is_kept = code != OK && access(editor->file, F_OK) == 0;
    if (code != OK) {
        return code;
    }
    const size_t written = ret->len;

    drop_additions(text, ret);
    /* If the file is kept, it must hold exactly the value that would have been saved. */
    return ret->len == written
               ? OK
               : key_file_replace(editor->file, KEY_FILE_PRIVATE, ret->data, ret->len, err);
}

enum errc editor_run(struct editor *editor, const char *name, const struct secret *text,
                     struct secret *ret, struct err *err) {
    static const int numbers[] = {SIGCHLD, SIGINT, SIGQUIT, SIGTERM, SIGHUP};
    const struct timespec now = {0, 0};
    sigset_t signals, before;
    enum errc code;

    (void)sigemptyset(&signals);
    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        (void)sigaddset(&signals, numbers[i]);
    }
    (void)sigprocmask(SIG_BLOCK, &signals, &before);
    code = create_file(editor, name, text, err);
    code = code == OK ? run_program(editor->file, &signals, &before, err) : code;
    code = code == OK ? read_edit(editor, text, ret, err) : code;
    /* A signal that was meant for the editor must not end this process and leave the file. */
    while (sigtimedwait(&signals, NULL, &now) > 0) {
    }
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return code;
}

void editor_fini(struct editor *editor) {
    struct err err;

    if (editor->folder[0] != '\0' && !editor->is_kept &&
        folder_remove(editor->folder, &err) != OK) {
        print(stderr, "redoubt: %s\n", err.message);
    }
    editor->folder[0] = '\0';
}
