#include "backup/target/folder_worker.h"

#include "base/child.h"
#include "base/limits.h"
#include "base/self.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* Both ends are the same program, so the messages are plain structs. A request to put is followed
 * by the object. A reply is followed by an object, or by names that each end with a zero byte. */
enum operation { OPERATION_PUT, OPERATION_GET, OPERATION_REMOVE, OPERATION_LIST, OPERATION_CHECK };

struct request {
    enum operation operation;
    size_t len;       /* size of the object that follows */
    size_t reply_max; /* the most bytes that may follow the reply */
    char name[4 * TARGET_NAME];
};

struct reply {
    struct err err;
    size_t len;
};

/* --- the child --- */

/* Even a blocking call may transfer only a part, for example if the process is suspended. */
static bool receive_all(void *data, size_t len) {
    for (size_t done = 0; done < len;) {
        const ssize_t n = recv(STDIN_FILENO, (char *)data + done, len - done, 0);

        if (n <= 0) {
            return false;
        }
        done += (size_t)n;
    }
    return true;
}

static bool send_all(const void *data, size_t len) {
    for (size_t done = 0; done < len;) {
        const ssize_t n = send(STDIN_FILENO, (const char *)data + done, len - done, MSG_NOSIGNAL);

        if (n <= 0) {
            return false;
        }
        done += (size_t)n;
    }
    return true;
}

static bool append_name(void *arg, const char *name) {
    buf_append(arg, name, strlen(name) + 1);
    return true;
}

static enum errc perform(struct target *folder, const struct request *request, const void *object,
                         struct buf *out, struct err *err) {
    switch (request->operation) {
    case OPERATION_PUT:
        return target_put(folder, request->name, object, request->len, err);
    case OPERATION_GET:
        return target_get(folder, request->name, out, err);
    case OPERATION_REMOVE:
        return target_remove(folder, request->name, err);
    case OPERATION_LIST:
        return target_list(folder, request->name, append_name, out, err);
    case OPERATION_CHECK:
        return target_check(folder, request->name, err);
    }
    return err_default(err, ERR_INVALID_PARAMETER);
}

/* Returns false when the parent has gone. */
static bool serve(struct target *folder, const struct request *request) {
    void *object = malloc(request->len + 1);
    struct reply reply = {.len = 0};
    struct buf out;
    bool is_served = object != NULL && receive_all(object, request->len);

    buf_init(&out, request->reply_max);
    if (is_served) {
        reply.err.code = perform(folder, request, object, &out, &reply.err);
        if (reply.err.code == OK && out.failed) {
            (void)err_default(&reply.err, ERR_NO_MEMORY);
        }
        reply.len = reply.err.code == OK ? out.len : 0;
        is_served = send_all(&reply, sizeof(reply)) && send_all(out.data, reply.len);
    }
    buf_fini(&out);
    free(object);
    return is_served;
}

int folder_worker_run(const char *path) {
    const struct target_options options = {.place = path};
    struct target *folder = NULL;
    struct request request;
    struct err err;

    if (folder_target_open(&options, &folder, &err) != OK) {
        return EXIT_FAILURE;
    }
    /* systemd sends SIGTERM to all processes of a stopping service. Ignore it, because the parent
     * may still need the worker, and ends the worker itself. */
    (void)signal(SIGTERM, SIG_IGN);
    while (receive_all(&request, sizeof(request)) && serve(folder, &request)) {
    }
    target_close(folder);
    return EXIT_SUCCESS;
}

/* --- the parent --- */

struct folder_worker {
    struct target target;
    char path[PATH_MAX];
    const atomic_bool *is_cancelled; /* borrowed; may be NULL */
    struct child_service child;
    /* `timeout_ms` is the time left for the current operation. `grace_ms` is the time left after a
     * cancellation. Both decrease by a fixed step for each poll() that times out, rather than by
     * the clock, so that suspending this process does not cause a timeout. */
    int64_t timeout_ms, grace_ms;
};

static enum errc wait_for(struct folder_worker *worker, short events, struct err *err) {
    struct pollfd watched = {.fd = worker->child.socket, .events = events};

    while (poll(&watched, 1, LIMIT_CANCEL_LOOK_MS) == 0) {
        worker->timeout_ms -= LIMIT_CANCEL_LOOK_MS;
        if (worker->is_cancelled != NULL && atomic_load(worker->is_cancelled)) {
            worker->grace_ms -= LIMIT_CANCEL_LOOK_MS;
        }
        if (worker->timeout_ms <= 0 || worker->grace_ms <= 0) {
            return err_set(err, ERR_UNAVAILABLE,
                           "the file system of %s does not respond. Check its mount and its server",
                           worker->path);
        }
    }
    return OK;
}

/* Sends `len` bytes if `events` is POLLOUT, and receives them if it is POLLIN. */
static enum errc transfer(struct folder_worker *worker, short events, void *data, size_t len,
                          struct err *err) {
    const int socket = worker->child.socket;
    enum errc code = OK;

    for (size_t done = 0; code == OK && done < len;) {
        char *at = (char *)data + done;
        const ssize_t n = events == POLLOUT
                              ? send(socket, at, len - done, MSG_DONTWAIT | MSG_NOSIGNAL)
                              : recv(socket, at, len - done, MSG_DONTWAIT);
        if (n > 0) {
            done += (size_t)n;
        } else if (n < 0 && (errno == EAGAIN || errno == EINTR)) {
            code = wait_for(worker, events, err);
        } else {
            code = err_set(err, ERR_UNAVAILABLE, "the process that accesses %s ended unexpectedly",
                           worker->path);
        }
    }
    return code;
}

static enum errc start_child(struct folder_worker *worker, struct err *err) {
    const char *const arguments[] = {FOLDER_WORKER, worker->path, NULL};
    const struct child_run run = {
        .path = self_running_program(), .arguments = arguments, .is_part_of_server = true};
    struct err why;
    const enum errc code = child_service_start(&run, &worker->child, &why);

    if (code == ERR_BUSY) {
        return err_set(
            err, ERR_UNAVAILABLE,
            "the file system of %s still does not respond. Check its mount and its server",
            worker->path);
    }
    return code == OK
               ? OK
               : err_set(err, ERR_UNAVAILABLE, "cannot start the process that accesses %s: %s",
                         worker->path, why.message);
}

/* Sends a request to the child and receives the reply. Returns an error only if that communication
 * fails. The result of the file operation is in `reply`. */
static enum errc exchange(struct folder_worker *worker, struct request *request, const void *object,
                          struct reply *reply, struct buf *out, struct err *err) {
    enum errc code = transfer(worker, POLLOUT, request, sizeof(*request), err);
    uint8_t *room;

    if (code == OK) {
        code = transfer(worker, POLLOUT, (void *)(uintptr_t)object, request->len, err);
    }
    if (code == OK) {
        code = transfer(worker, POLLIN, reply, sizeof(*reply), err);
    }
    if (code != OK || reply->len == 0) {
        return code;
    }
    room = out != NULL ? buf_reserve(out, reply->len) : NULL;
    if (room == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = transfer(worker, POLLIN, room, reply->len, err);
    out->len += code == OK ? reply->len : 0;
    return code;
}

static enum errc call(struct target *target, enum operation operation, const char *name,
                      const void *object, size_t len, struct buf *out, struct err *err) {
    struct folder_worker *worker = (struct folder_worker *)target;
    struct request request;
    struct reply reply;
    enum errc code = OK;

    memset(&request, 0, sizeof(request)); /* the struct's padding is sent too */
    request.operation = operation;
    request.len = len;
    request.reply_max = out != NULL ? out->cap - out->len : 0;
    if (snprintf(request.name, sizeof(request.name), "%s", name) >= (int)sizeof(request.name)) {
        return err_set(err, ERR_INVALID_PARAMETER, "the name of the object is too long");
    }
    /* Extend the timeout by the time that the object takes at the minimum transfer speed. */
    const size_t bytes = operation == OPERATION_GET ? request.reply_max : len;
    worker->timeout_ms = LIMIT_FOLDER_STALL_MS + (int64_t)(bytes / LIMIT_TARGET_BYTES_S) * 1000;
    worker->grace_ms = LIMIT_FOLDER_GRACE_MS;
    if (!child_service_is_running(&worker->child)) {
        code = start_child(worker, err);
    }
    if (code == OK) {
        code = exchange(worker, &request, object, &reply, out, err);
    }
    if (code != OK) {
        child_service_stop(&worker->child);
        return code;
    }
    return reply.err.code == OK ? OK : err_set(err, reply.err.code, "%s", reply.err.message);
}

static enum errc worker_put(struct target *target, const char *name, const void *data, size_t len,
                            struct err *err) {
    return call(target, OPERATION_PUT, name, data, len, NULL, err);
}

static enum errc worker_get(struct target *target, const char *name, struct buf *ret,
                            struct err *err) {
    return call(target, OPERATION_GET, name, NULL, 0, ret, err);
}

static enum errc worker_remove(struct target *target, const char *name, struct err *err) {
    return call(target, OPERATION_REMOVE, name, NULL, 0, NULL, err);
}

static enum errc worker_check(struct target *target, const char *folder, struct err *err) {
    return call(target, OPERATION_CHECK, folder, NULL, 0, NULL, err);
}

static enum errc worker_list(struct target *target, const char *folder, target_list_fn *each,
                             void *arg, struct err *err) {
    struct buf names;
    enum errc code;

    buf_init(&names, LIMIT_TARGET_NAMES);
    code = call(target, OPERATION_LIST, folder, NULL, 0, &names, err);
    for (size_t at = 0; code == OK && at < names.len;) {
        const char *name = (const char *)names.data + at;
        at = each(arg, name) ? at + strlen(name) + 1 : names.len;
    }
    buf_fini(&names);
    return code;
}

static void worker_close(struct target *target) {
    child_service_stop(&((struct folder_worker *)target)->child);
    free(target);
}

enum errc folder_worker_open(const struct target_options *options, struct target **ret,
                             struct err *err) {
    static const struct target_kind kind = {.put = worker_put,
                                            .get = worker_get,
                                            .remove = worker_remove,
                                            .list = worker_list,
                                            .check = worker_check,
                                            .close = worker_close};
    struct target *folder = NULL;
    struct folder_worker *worker;
    const enum errc code = folder_target_open(options, &folder, err); /* only validates the path */

    target_close(folder);
    if (code != OK) {
        return code;
    }
    worker = calloc(1, sizeof(*worker));
    if (worker == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    worker->target.kind = &kind;
    worker->is_cancelled = options->is_cancelled;
    (void)snprintf(worker->path, sizeof(worker->path), "%s", options->place);
    *ret = &worker->target;
    return OK;
}
