/* Tells users and programs that `redoubt dev` is ready, and where: by the env file, and by a text
 * or a line of JSON on standard output. */
#include "server/dev/dev_internal.h"

#include "base/folder.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/wipe.h"
#include "model/json_text.h"
#include "server/cli/client_env.h"
#include "server/cli/console_cli.h"
#include "server/dev/dev_client.h"
#include "server/dev/test/test_folder.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { JSON_LINE_MAX = 128 * 1024, FIRST_LINE_MAX = 512 };

/* ---- before the start ---- */

/* The JSON line gets the original standard output for itself. All other output, that of the nodes
 * too, goes to standard error. */
static enum errc divert_output(struct dev *dev, struct err *err) {
    dev->json_fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    return dev->json_fd >= 0 && dup2(STDERR_FILENO, STDOUT_FILENO) >= 0
               ? OK
               : err_set(err, ERR_IO, "--json: cannot use standard output: %s", strerror(errno));
}

/* Other commands print similar exports, which may be the only copy of a real access key. Only our
 * file ends its first line with DEV_ENDPOINT_VARIABLE. An empty file is accepted, because mktemp
 * creates one. */
static bool may_replace(const char *path) {
    static const char ending[] = " " DEV_ENDPOINT_VARIABLE "\n";
    char start[FIRST_LINE_MAX] = "";
    struct stat st;
    bool is_ours;
    int fd;

    if (lstat(path, &st) != 0) {
        return errno == ENOENT;
    }
    fd = S_ISREG(st.st_mode) ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return false;
    }
    (void)!read(fd, start, sizeof(start) - 1);
    (void)close(fd);
    is_ours = strncmp(start, "unset ", strlen("unset ")) == 0 &&
              memmem(start, strcspn(start, "\n") + 1, ending, strlen(ending)) != NULL;
    wipe(start, sizeof(start));
    return st.st_size == 0 || is_ours;
}

static enum errc resolve_env_file(struct dev *dev, const char *given, struct err *err) {
    const char *slash = strrchr(given, '/');
    char copy[DEV_PATH], folder[DEV_PATH];

    (void)snprintf(copy, sizeof(copy), "%s", given);
    if (realpath(dirname(copy), folder) == NULL || access(folder, W_OK | X_OK) != 0) {
        return err_set(err, ERR_IO, "--env-file: cannot create %.200s: %s", given, strerror(errno));
    }
    if (folder_path(dev->env_file, folder, slash != NULL ? slash + 1 : given, NULL, NULL) != OK ||
        !may_replace(dev->env_file)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--env-file: %.200s is not an env file of `redoubt dev`, and would be "
                       "deleted. Remove it, or give another path",
                       given);
    }
    return OK;
}

enum errc dev_announce_open(struct dev *dev, struct err *err) {
    const enum errc code = dev->options->is_json ? divert_output(dev, err) : OK;

    if (code != OK) {
        return code;
    }
    dev_path(dev->env_file, dev->folder, "env");
    /* --test removes this file at exit, so the user may have taken the name since the last run. */
    if (dev->options->is_test && !may_replace(dev->env_file)) {
        return test_folder_refuse_entry(dev, "env", err);
    }
    return dev->options->env_file != NULL ? resolve_env_file(dev, dev->options->env_file, err) : OK;
}

void dev_announce_withdraw(const struct dev *dev, bool is_exit) {
    char path[DEV_PATH];

    if (dev->options->env_file != NULL) {
        (void)unlink(dev->env_file);
    }
    if (!is_exit || dev->options->is_test) {
        dev_path(path, dev->folder, "env");
        (void)unlink(path);
    }
}

/* ---- for people ---- */

/* Anybody who has the console link can sign in with it, so it is printed only to a terminal. */
static void print_console(const struct dev *dev) {
    const struct dev_node *node = &dev->all[0];
    AUTO(server_close) struct server server = {.config = NULL};
    char path[DEV_PATH], link[DEV_PATH];
    struct err err;

    dev_path(path, node->folder, "redoubt.conf");
    if (isatty(STDOUT_FILENO) == 1 && server_open_local(&server, path, &err) == OK &&
        console_link_ask(&server, dev->endpoint, link, sizeof(link), &err) == OK) {
        print(stdout,
              "\nOpen the console with this link. It works once, within five minutes:\n  %s\n",
              link);
        wipe(link, sizeof(link));
    } else {
        print(stdout, "\nFor a link to the console: redoubt console --config %s\n", SHELL(path));
    }
}

static void print_region(const struct dev *dev, const struct dev_region *region) {
    print(stdout, "  %-16s", region->name);
    if (region->is_witness || dev->options->is_test) {
        print(stdout, " %s\n", region->is_witness ? "a witness, without an API" : dev->endpoint);
        return;
    }
    for (size_t i = 0; i < dev->n_nodes; i++) {
        print(stdout, " %s://%s:%u", dev->scheme,
              dev->options->tls ? dev->api_host : dev->options->bind, region->nodes[i].ports.api);
    }
    print(stdout, "\n");
}

static void print_text(const struct dev *dev) {
    print(stdout, "\nAll regions serve:\n");
    for (size_t i = 0; i < dev->n_regions; i++) {
        print_region(dev, &dev->regions[i]);
    }
    print(stdout, "\nPaste this into another shell (it is also in %s):\n\n", dev->env_file);
    dev_env_print(stdout, dev, NULL, NULL);
    print_console(dev);
    if (dev->is_temporary) {
        print(stdout, "\nCtrl-C stops everything, and removes the data.\n");
    } else {
        print(stdout, "\nCtrl-C stops everything; the data stays in %s.\n", dev->folder);
    }
}

/* ---- for programs ---- */

static void write_text(struct buf *line, const char *before, const char *text) {
    json_text_behind(line, before, text, strlen(text));
}

static void write_json(struct buf *line, const struct dev *dev) {
    char text[DEV_PATH];

    write_text(line, "{\"ready\":true,\"endpoint\":", dev->endpoint);
    buf_printf(line, ",\"port\":%u", dev->port);
    for (size_t i = 0; i < dev->n_serving; i++) {
        write_text(line, i == 0 ? ",\"regions\":[" : ",", dev->regions[i].name);
    }
    for (size_t i = 0; i < dev->n_serving; i++) {
        write_text(line, i == 0 ? "],\"endpoints\":{" : ",", dev->regions[i].name);
        write_text(line, ":", dev_region_url(dev, &dev->regions[i], text));
    }
    write_text(line, "},\"account\":", dev->account);
    if (dev->options->witness != NULL) {
        write_text(line, ",\"witness\":", dev->options->witness);
    }
    write_text(line, ",\"data\":", dev->folder);
    write_text(line, ",\"env\":", dev->env_file);
    buf_printf(line, ",\"pid\":%ld", (long)getpid());
    if (dev->options->tls) {
        dev_path(text, dev->folder, "ca.crt");
        write_text(line, ",\"ca_bundle\":", text);
    }
    if (dev->options->is_test) {
        buf_append_str(line, ",\"access_key_id\":\"" TEST_ACCESS_KEY "\""
                             ",\"secret_access_key\":\"" TEST_ACCESS_KEY "\"");
    }
    buf_append_str(line, "}\n");
}

/* The descriptor is closed afterwards, so that a reader such as `$(...)` sees the end. */
static enum errc print_json_line(const struct dev *dev, struct err *err) {
    AUTO(buf_fini) struct buf line;

    buf_init(&line, JSON_LINE_MAX);
    write_json(&line, dev);
    if (line.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (!file_write_all(dev->json_fd, line.data, line.len)) {
        return err_set(err, ERR_IO, "--json: cannot write to standard output: %s", strerror(errno));
    }
    (void)close(dev->json_fd);
    return OK;
}

enum errc dev_announce(struct dev *dev, struct err *err) {
    char path[DEV_PATH];
    enum errc code;

    dev_path(path, dev->folder, "aws-config");
    code = dev_write_file(path, dev_env_print_profile, dev, NULL, NULL, err);
    dev_path(path, dev->folder, "env");
    if (code == OK) {
        code = dev_write_file(path, dev_env_print, dev, NULL, NULL, err);
    }
    if (code == OK && strcmp(path, dev->env_file) != 0) {
        code = dev_write_file(dev->env_file, dev_env_print, dev, NULL, NULL, err);
    }
    if (code == OK && dev->options->is_json) {
        code = print_json_line(dev, err);
    } else if (code == OK) {
        print_text(dev);
    }
    dev->announced = code == OK;
    return code;
}
