/* `redoubt node label`: the sidecar that makes a Service prefer current members, and that lets
 * regions of one node restart in turn.
 *
 * Readiness can do neither. A region that is behind must stay reachable for its peers, and the last
 * region must go on serving reads. A region that is cut off cannot tell whether it is the last one,
 * but the Kubernetes API can.
 *
 * An upgrade deletes one pod of every region at once, which only a region of one node notices. The
 * sidecar of such a pod therefore stays until the other regions serve, and the server's preStop
 * command, `redoubt node await-turn`, waits for the sidecar's end. The pod's grace period must
 * outlast that wait, so the same command also sets the time limit for the server's shutdown. */
#include "base/pause.h"
#include "base/print.h"
#include "base/shell.h"
#include "base/text_file.h"
#include "server/cli/cancelling.h"
#include "server/command/command.h"
#include "server/kubernetes/pods.h"
#include "server/node/kubernetes_api.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

enum {
    REST_MS = 1000,
    /* The way must be clear this often in a row. An upgrade deletes the pods of different regions
     * a moment apart, and a pod is absent for a moment before its successor is created. */
    CLEAR_POLLS = 3,
};

/* The containers of a pod share the names of abstract sockets, and a name is free as soon as its
 * process ends. Returns the socket, or -1 with errno EADDRINUSE while the sidecar runs. */
static int take_sidecar_name(void) {
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = "\0redoubt-sidecar"};
    const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd >= 0 && bind(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        const int cause = errno;

        (void)close(fd);
        errno = cause;
        return -1;
    }
    return fd;
}

/* --- the labels --- */

static enum errc find_current_pod(const struct cli *cli, bool *ret, struct err *err) {
    AUTO(json_text_release) json_t *list = NULL;
    /* resourceVersion=0 lets the API server answer from its cache. */
    const enum errc code = kubernetes_call(
        (struct kubernetes_call){.ret = &list}, err,
        PODS_OF_RELEASE LABEL_CURRENT "%%3Dtrue&resourceVersion=0", arg_text(cli, "release"));
    const json_t *pod;
    size_t i;

    json_array_foreach(member_get(list, "items"), i, pod) {
        *ret = *ret || (pod_is_steady(pod) && strcmp(pod_name(pod), arg_text(cli, "pod")) != 0);
    }
    return code;
}

static enum errc set_labels(const struct cli *cli, json_t *labels, struct err *err) {
    json_t *patch = json_pack("{s:{s:O}}", "metadata", "labels", labels);

    return kubernetes_call((struct kubernetes_call){.method = "PATCH", .body = patch}, err,
                           "pods/%s", arg_text(cli, "pod"));
}

/* Sets the pod's labels from the node's health. *labels holds the labels that were last written, so
 * that an unchanged state needs no patch. */
static enum errc update(const struct cli *cli, json_t **labels, struct err *err) {
    const bool is_current = pod_passes(arg_text(cli, "url"));
    bool has_better = false;
    enum errc code = is_current ? OK : find_current_pod(cli, &has_better, err);
    AUTO(json_text_release)
    json_t *wanted = MEMBERS(LABEL_CURRENT, is_current ? "true" : "false", LABEL_SERVES,
                             has_better ? "false" : "true");

    if (code != OK || json_equal(wanted, *labels) != 0) {
        return code;
    }
    json_decref(*labels);
    code = set_labels(cli, wanted, err);
    *labels = code == OK ? json_incref(wanted) : NULL;
    if (code == OK) {
        print(stdout, "This node is %s.\n",
              is_current   ? "current"
              : has_better ? "not current, but another pod is"
                           : "not current, and neither is any other pod");
    }
    return code;
}

/* --- the turn --- */

struct turn {
    unsigned clear_polls;
    char awaited[256];
};

/* Returns true if the upgrade has restartDegraded. The ConfigMap must come from the API, because
 * the kubelet does not update the volumes of a deleted pod. */
static bool is_forced(const struct cli *cli) {
    AUTO(json_text_release) json_t *map = NULL;
    const char *name = arg_text(cli, "configmap");
    struct err ignored;

    return name != NULL &&
           kubernetes_call((struct kubernetes_call){.ret = &map}, &ignored, "configmaps/%s",
                           name) == OK &&
           member_get(map, "data.restart-degraded") != NULL;
}

/* Returns true if the deleted pod may stop. If Kubernetes denies the list of pods, the release was
 * uninstalled, and the other regions will not come back. */
static bool has_turn(const struct cli *cli, struct turn *turn) {
    AUTO(json_text_release) json_t *list = NULL;
    const char *name = arg_text(cli, "pod");
    struct err ignored;

    if (arg_text(cli, "regions") == NULL || is_forced(cli)) {
        return true;
    }
    const enum errc code = kubernetes_call((struct kubernetes_call){.ret = &list}, &ignored,
                                           PODS_OF_RELEASE LABEL_REGION, arg_text(cli, "release"));
    const json_t *pods = member_get(list, "items");
    const json_t *awaited = pods_find_awaited(pods, name, arg_text(cli, "regions"));

    if (code == ERR_ACCESS_DENIED || pods_have_sibling(pods, name)) {
        return true;
    }
    turn->clear_polls = code == OK && awaited == NULL ? turn->clear_polls + 1 : 0;
    if (awaited != NULL && strcmp(turn->awaited, pod_name(awaited)) != 0) {
        (void)snprintf(turn->awaited, sizeof(turn->awaited), "%s", pod_name(awaited));
        print(stdout,
              "This pod serves until %s is ready and current. To restart it anyway: kubectl label "
              "pod %s " LABEL_LEAVING "=true\n",
              turn->awaited, SHELL(name));
    }
    return turn->clear_polls >= CLEAR_POLLS;
}

static enum errc run_label(struct cli *cli, struct err *err) {
    AUTO(json_text_release) json_t *labels = NULL;
    AUTO(json_text_release) json_t *leaving = MEMBERS(LABEL_SERVES, "false", LABEL_LEAVING, "true");
    const atomic_bool *is_cancelled = cancel_on_signals();
    const int name = take_sidecar_name();
    struct turn turn = {.clear_polls = 0};
    bool has_failed = false;
    struct err why;

    if (name < 0) {
        return err_set(err, ERR_IO, "cannot bind the sidecar's socket: %s", strerror(errno));
    }
    (void)setvbuf(stdout, NULL, _IOLBF, 0);
    while (!atomic_load(is_cancelled) || !has_turn(cli, &turn)) {
        const bool fails = update(cli, &labels, &why) != OK;

        if (fails && !has_failed) {
            print(stderr, "redoubt: %s\n", why.message);
        }
        has_failed = fails;
        pause_for(REST_MS, atomic_load(is_cancelled) ? NULL : is_cancelled);
    }
    if (turn.clear_polls > 0) {
        (void)!set_labels(cli, leaving, &why);
    }
    (void)close(name);
    return OK;
}

/* --- the server's end --- */

/* Returns the process of `redoubt server --config=CONFIG`, or 0. A hanging server may have no
 * socket and no lock, so only its command line identifies it. */
static pid_t find_server(const char *config) {
    char words[PATH_MAX + 32], path[NAME_MAX + 16];
    const size_t len =
        (size_t)snprintf(words, sizeof(words), "%cserver%c--config=%s", 0, 0, config) + 1;
    DIR *processes = len <= sizeof(words) ? opendir("/proc") : NULL;
    const struct dirent *entry;
    pid_t found = 0;

    while (processes != NULL && found == 0 && (entry = readdir(processes)) != NULL) {
        AUTO(secret_fini) struct secret line = {NULL, 0};
        struct err ignored;

        (void)snprintf(path, sizeof(path), "/proc/%s/cmdline", entry->d_name);
        if (text_file_read_bytes(path, 2 * sizeof(words), &line, &ignored) == OK &&
            line.len >= len && memcmp(line.data + line.len - len, words, len) == 0) {
            found = (pid_t)strtol(entry->d_name, NULL, 10);
        }
    }
    if (processes != NULL) {
        (void)closedir(processes);
    }
    return found;
}

/* Leaves a child that kills the server after `seconds`. The child ends with the container if the
 * server stops in time. The pod must share its processes, or the server would be PID 1, which no
 * process of its container can kill. */
static enum errc kill_server_later(unsigned seconds, struct err *err) {
    const char *config = default_config();
    const pid_t server = config != NULL ? find_server(config) : 0;

    if (server <= 0) {
        return err_set(err, ERR_INVALID_REQUEST, "no server runs with $REDOUBT_CONFIG");
    }
    const pid_t child = fork();

    if (child == 0) {
        /* The kubelet takes the command for unfinished while its output is open. */
        (void)close(STDOUT_FILENO);
        (void)close(STDERR_FILENO);
        (void)sleep(seconds);
        (void)kill(server, SIGKILL);
        _exit(EXIT_SUCCESS);
    }
    return child > 0 ? OK : err_set(err, ERR_IO, "cannot start a process: %s", strerror(errno));
}

/* Kubernetes also runs this command before it restarts a server that is stuck. The sidecar then
 * stays, but a server that is not ready has no reason to wait. */
static enum errc run_await_turn(struct cli *cli, struct err *err) {
    int name;

    while ((name = take_sidecar_name()) < 0 && errno == EADDRINUSE &&
           pod_passes(arg_text(cli, "url"))) {
        pause_for(REST_MS / 4, NULL);
    }
    if (name >= 0) {
        (void)close(name);
    }
    pause_for((unsigned)arg_number(cli, "seconds") * 1000, NULL);
    return arg_given(cli, "kill-after")
               ? kill_server_later((unsigned)arg_number(cli, "kill-after"), err)
               : OK;
}

const struct command label_commands[] = {
    {.words = "node label",
     .args = ARGS(OPT(ARG_TEXT, "pod", "NAME", "This pod", IS_REQUIRED),
                  OPT(ARG_TEXT, "release", "NAME", "The Helm release", IS_REQUIRED),
                  OPT(ARG_TEXT, "url", "URL", "The node's /readyz?current", IS_REQUIRED),
                  OPT(ARG_TEXT, "regions", "REGION,...", "The regions that restart in turn"),
                  OPT(ARG_TEXT, "configmap", "NAME", "Its key restart-degraded ends the wait")),
     .run = run_label},
    {.words = "node await-turn",
     .args = ARGS(OPT(ARG_TEXT, "url", "URL", "The node's /readyz", IS_REQUIRED),
                  OPT(ARG_NUMBER, "seconds", "N", "Wait this long after the sidecar's end",
                      IS_REQUIRED, .max = 3600),
                  OPT(ARG_NUMBER, "kill-after", "SECONDS",
                      "Then kill the server unless it stops in this time", .max = 3600)),
     .run = run_await_turn},
    {0}};
