#include "server/dev/test/front.h"

#include "api/http/http_origin.h"
#include "base/open_files.h"
#include "server/dev/test/front_internal.h"
#include "server/dev/test/test_mode.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

enum {
    CLOSE_GRACE_MS = 200, /* requests in progress may take this long when the process stops */
    CONNECTIONS_MIN = 16,
};

static bool is_control_path(const struct http_request *request) {
    const size_t len = strlen(FRONT_CONTROL_PATH);

    return request->path_len >= len && memcmp(request->target, FRONT_CONTROL_PATH, len) == 0 &&
           (request->path_len == len || request->target[len] == '/');
}

static void handle(struct exchange *exchange, void *front) {
    if (!http_origin_admit(exchange)) {
        return;
    }
    if (is_control_path(exchange_request(exchange))) {
        front_control(front, exchange);
    } else if (!front_others_take(front, exchange)) {
        front_relay(front, exchange);
    }
}

/* Each client may need a second descriptor, for a node. Without this limit, a relay that found no
 * descriptor would make a living region look dead. */
static unsigned connections_max(void) {
    const size_t reserved = open_files_of_node() + RELAY_IDLE_MAX;
    const size_t limit = open_files_limit();
    const size_t count =
        limit > reserved + 2 * CONNECTIONS_MIN ? (limit - reserved) / 2 : CONNECTIONS_MIN;

    return count < LIMIT_HTTP_CONNECTIONS ? (unsigned)count : LIMIT_HTTP_CONNECTIONS;
}

enum errc front_open(struct dev *dev, struct err *err) {
    static struct front front;
    char address[LIMIT_ADDRESS + sizeof(":65535")];
    struct listener_options options = {
        .address = address, .body_max = LIMIT_HTTP_BODY, .handler = handle, .arg = &front};
    struct err why;
    enum errc code = open_files_raise(err);

    if (code == OK && dev->options->other_services != NULL) {
        options.body_max = RELAY_RESPONSE_MAX; /* for the objects of S3 */
        code = front_others_open(&front, dev->options->other_services, err);
    }
    if (code == OK) {
        options.connections_max = connections_max();
        code = http_server_new(1, &front.server, err);
    }
    if (code != OK) {
        return code;
    }
    (void)snprintf(address, sizeof(address), "%.*s:%u", LIMIT_ADDRESS, dev->options->bind,
                   dev->options->port);
    code = http_server_listen(front.server, &options, &why);
    if (code != OK) {
        http_server_stop(front.server, 0);
        return err_set(err, code,
                       "%s. Check --bind, or choose another --port; --port 0 takes any free port",
                       why.message);
    }
    dev->front = &front;
    return OK;
}

unsigned front_port(const struct front *front) {
    return http_server_port(front->server, 0);
}

/* ---- TLS ---- */

static void add_host(char hosts[TLS_HOSTS_MAX], const char *host) {
    const size_t len = strlen(hosts);

    if (tls_host_is_valid(host, strlen(host))) {
        (void)snprintf(hosts + len, TLS_HOSTS_MAX - len, ",%s", host);
    }
}

/* The certificate is created at every start, because the machine's name may have changed. */
static enum errc open_tls(struct front *front, const struct dev *dev, struct err *err) {
    char hosts[TLS_HOSTS_MAX] = "localhost,127.0.0.1,[::1],host.docker.internal";
    char machine[HOST_NAME_MAX + 1] = "";
    char ca_cert[DEV_PATH];
    char ca_key[DEV_PATH];
    char cert[DEV_PATH];
    char key[DEV_PATH];
    const struct tls_order order = {.ca_cert_path = ca_cert,
                                    .ca_key_path = ca_key,
                                    .region = dev->regions[0].name,
                                    .hosts = hosts};

    (void)gethostname(machine, sizeof(machine) - 1);
    add_host(hosts, machine);
    dev_path(ca_cert, dev->folder, "ca.crt");
    dev_path(ca_key, dev->folder, "ca.key");
    dev_path(cert, dev->folder, "front.crt");
    dev_path(key, dev->folder, "front.key");
    (void)unlink(cert);
    (void)unlink(key);
    enum errc code = tls_pair_create(&order, cert, key, err);
    if (code == OK) {
        code = tls_server_new(&(struct tls_files){.cert_path = cert, .key_path = key}, &front->tls,
                              err);
    }
    if (code == OK) {
        tls_allow_1_2(front->tls);
        http_server_set_tls(front->server, 0, front->tls);
    }
    return code;
}

/* ---- running ---- */

enum errc front_start(struct dev *dev, struct err *err) {
    struct front *front = dev->front;
    enum errc code = routing_init(&front->routing, dev, err);

    if (code == OK && dev->options->tls) {
        code = open_tls(front, dev, err);
    }
    if (code == OK) {
        front->control = dev->test->control;
        code = http_server_start(front->server, err);
    }
    return code;
}

void front_update(const struct dev *dev) {
    if (dev->front != NULL && dev->front->control != NULL) {
        routing_update(&dev->front->routing, dev);
    }
}

void front_close(struct dev *dev) {
    struct front *front = dev->front;

    if (front != NULL) {
        atomic_store(&front->is_closing, true);
        http_server_stop(front->server, CLOSE_GRACE_MS);
        tls_context_free(front->tls);
        dev->front = NULL;
    }
}
