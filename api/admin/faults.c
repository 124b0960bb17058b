/* Injects faults for tests: into the regions that `redoubt dev` runs, or into this node's links. */
#include "api/admin/admin.h"
#include "base/local_socket.h"
#include "net/link_faults_json.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum { CONNECT_MS = 1000, POLL_MS = 20, ANSWER_MAX = 64 * 1024 };

#define IN(X)  IN_HOW(X, F_NONE)
#define OUT(X) OUT_MEMBER(X, STR, answer)
OP_IN(IN)
OP_OUT(OUT)

struct dev_connection {
    int fd;
    size_t len;
    char answer[ANSWER_MAX + 1];
};

static void close_connection(void *arg) {
    const struct dev_connection *dev = arg;

    if (dev->fd > 0) {
        (void)close(dev->fd);
    }
}

/* `redoubt dev` answers "ok ..." or "no ...", and then closes the connection. */
static enum errc read_answer(struct task *task) {
    struct dev_connection *dev = task->work;
    const ssize_t got = recv(dev->fd, dev->answer + dev->len, ANSWER_MAX - dev->len, 0);
    const char *text = dev->answer + strlen("ok ");

    if (got > 0) {
        dev->len += (size_t)got;
        return task_pause(task, 0, read_answer);
    }
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        return task_pause(task, POLL_MS, read_answer);
    }
    if (dev->len < strlen("ok ")) {
        return err_set(task->err, ERR_OUTCOME_UNKNOWN, "redoubt dev has not answered.");
    }
    ((struct out *)task->out)->answer = text;
    return strncmp(dev->answer, "ok ", strlen("ok ")) == 0
               ? OK
               : err_set(task->err, ERR_INVALID_REQUEST, "%.*s", (int)strcspn(text, "\n"), text);
}

static enum errc inject_fault(struct task *task) {
    const struct in *in = task->in;
    const char *path = task->service->dev_socket;
    const char *line = arena_printf(task->arena, "%.*s\n", (int)strcspn(in->how, "\n"), in->how);
    struct dev_connection *dev = task_work_new(task, sizeof(*dev), close_connection);

    if (path == NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST, "This region is not run by redoubt dev.");
    }
    if (line == NULL || dev == NULL) {
        return ERR_NO_MEMORY;
    }
    task->record.is_skipped = strcmp(in->how, "list") == 0;
    if (local_socket_connect(path, CONNECT_MS, &dev->fd, task->err) != OK ||
        send(dev->fd, line, strlen(line), MSG_NOSIGNAL) != (ssize_t)strlen(line) ||
        fcntl(dev->fd, F_SETFL, O_NONBLOCK) != 0) {
        return err_set(task->err, ERR_UNAVAILABLE, "redoubt dev cannot be reached.");
    }
    return read_answer(task);
}

const struct op op_admin_inject_fault = {
    ADMIN_OP(WRITE, "InjectFault", "POST /v1/dev/fault", FOR_ADMINISTRATORS),
    .summary = "Cause a fault in regions that `redoubt dev` runs. `how` takes the words that "
               "follow `redoubt fault` ([faults.md](reference/faults.md))",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = inject_fault,
};

static enum errc set_link_faults(struct task *task) {
    const struct service *service = task->service;
    struct link links[LIMIT_PEERS];
    size_t n = 0;

    if (service->faults == NULL) {
        return err_set(task->err, ERR_ACCESS_DENIED,
                       "The configuration of this node does not allow injected faults.");
    }
    enum errc code = faults_read(task->http->body.data, task->http->body.len, links, &n, task->err);
    for (size_t i = 0; code == OK && i < n; i++) {
        if (links[i].node == 0 && !peer_client_knows(service->peers, links[i].region) &&
            !peer_regions_have_witness(service->regions, links[i].region)) {
            code = err_set(task->err, ERR_INVALID_PARAMETER, "%s is not a peer of this region.",
                           links[i].region);
        }
    }
    code = code == OK ? link_faults_set(service->faults, links, n, task->err) : code;
    peer_client_wake(service->peers);
    return code;
}

/* This counts as a read, because it changes no stored state and needs no audit record. */
const struct op op_admin_set_link_faults = {
    ADMIN_OP(READ, "SetLinkFaults", "POST /v1/faults", VIA_SOCKET),
    .summary = "Replace the table of faults on this node's links",
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = set_link_faults,
};
