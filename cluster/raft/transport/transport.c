#include "cluster/raft/transport/transport.h"

#include "base/log.h"
#include "base/shell.h"
#include "cluster/raft/transport/member.h"
#include "cluster/raft/transport/transport_internal.h"
#include "net/listening.h"
#include "state/commands/command.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BACKLOG = 128 };

uint64_t transport_now(const struct transport *transport) {
    return uv_now(transport->options.loop);
}

unsigned transport_attempt_ms(const struct transport *transport) {
    unsigned half = transport->options.silence_ms / 2;

    return half < LIMIT_TRANSPORT_RETRY_MS_MAX ? half : LIMIT_TRANSPORT_RETRY_MS_MAX;
}

void transport_node_text(uint64_t node, char out[TRANSPORT_NODE_TEXT]) {
    (void)snprintf(out, TRANSPORT_NODE_TEXT, "%016" PRIx64, node);
}

/* --- identity --- */

enum errc transport_identity_load(const struct tls_files *files, const char *region, uint64_t node,
                                  struct tls_context **ret, struct err *err) {
    const char *path = files->cert_path;
    struct tls_context *tls = NULL;
    struct tls_name name;
    char self[TRANSPORT_NODE_TEXT];
    enum errc errc = tls_node_context_new(files, &tls, err);

    if (errc != OK) {
        return errc;
    }
    transport_node_text(node, self);
    if (!tls_context_name(tls, &name)) {
        errc = err_set(err, ERR_INVALID_PARAMETER, "%s: the certificate names no region", path);
    } else if (strcmp(name.region, region) != 0) {
        errc = err_set(err, ERR_INVALID_PARAMETER,
                       "%s: the certificate is for region %s, but this node is in %s", path,
                       name.region, region);
    } else if (name.node != node) {
        errc = err_set(err, ERR_INVALID_PARAMETER,
                       "%s: the certificate names %s node. Create a certificate for this node with "
                       "`redoubt region cert --node %s`",
                       path, name.node == 0 ? "no" : "another", SHELL(self));
    }
    if (errc == OK) {
        *ret = tls;
    } else {
        tls_context_free(tls);
    }
    return errc;
}

enum errc transport_reload(struct transport *transport, const struct tls_files *files,
                           struct err *err) {
    struct tls_context *tls = NULL;
    enum errc errc =
        transport_identity_load(files, transport->region, transport->options.self, &tls, err);

    if (errc == OK) {
        tls_context_free(transport->tls); /* its streams keep what they need */
        transport->tls = tls;
    }
    return errc;
}

/* --- listening --- */

static void on_connection(uv_stream_t *listener, int status) {
    struct transport *transport = listener->data;
    size_t i = (size_t)((uv_tcp_t *)listener - transport->listeners);

    if (status == 0 && !stream_accept(transport, listener)) {
        transport->is_waiting[i] = true;
    }
}

static enum errc listen_at(const char *address, struct listening *ret, struct err *err) {
    char host[LIMIT_ADDRESS + 1], port[6];
    struct err why = {.message = "the address must be host:port"};
    enum errc code = ERR_INVALID_PARAMETER;

    if (member_address_split(address, host, port)) {
        code = listening_open(host, (unsigned)strtoul(port, NULL, 10), BACKLOG, ret, &why);
    }
    return code == OK
               ? OK
               : err_set(err, code, "[raft] listen: cannot listen on %s: %s", address, why.message);
}

static void adopt_listeners(struct transport *transport, const int *fds, size_t n) {
    for (size_t i = 0; i < n; i++) {
        uv_tcp_t *listener = &transport->listeners[i];
        CHECK(uv_tcp_init(transport->options.loop, listener) == 0);
        listener->data = transport;
        CHECK(uv_tcp_open(listener, fds[i]) == 0);
        CHECK(uv_listen((uv_stream_t *)listener, BACKLOG, on_connection) == 0);
        transport->n_handles++;
    }
    transport->n_listeners = n;
}

/* --- the turns of the loop --- */

/* In front of the wait: whatever was sent since the last one shares records and system calls. */
static void on_prepare(uv_prepare_t *prepare) {
    struct transport *transport = prepare->data;
    struct stream *next;

    if (!transport->has_queued) {
        return;
    }
    transport->has_queued = false;
    for (struct stream *stream = transport->streams; stream != NULL; stream = next) {
        next = stream->next;
        stream_flush(stream);
    }
}

static void on_tick(uv_timer_t *timer) {
    struct transport *transport = timer->data;
    struct stream *next;

    for (struct stream *stream = transport->streams; stream != NULL; stream = next) {
        next = stream->next;
        stream_tick(stream);
    }
    queue_pool_trim(&transport->pool);
    for (size_t i = 0; i < transport->n_listeners; i++) {
        if (transport->is_waiting[i]) {
            transport->is_waiting[i] =
                !stream_accept(transport, (uv_stream_t *)&transport->listeners[i]);
        }
    }
}

/* One of the resolver's threads. */
static void on_names_changed(void *arg) {
    struct transport *transport = arg;

    CHECK(uv_async_send(&transport->names) == 0);
}

static void on_names(uv_async_t *names) {
    struct transport *transport = names->data;

    for (size_t i = 0; i < transport->n_peers; i++) {
        peer_names_changed(transport->peers[i]);
    }
}

static void start_turns(struct transport *transport) {
    uv_loop_t *loop = transport->options.loop;

    CHECK(uv_prepare_init(loop, &transport->prepare) == 0);
    CHECK(uv_timer_init(loop, &transport->tick) == 0);
    transport->prepare.data = transport;
    transport->tick.data = transport;
    CHECK(uv_async_init(loop, &transport->names, on_names) == 0);
    transport->names.data = transport;
    transport->n_handles += 3;
    transport->watcher =
        (struct resolver_watcher){.changed_cb = on_names_changed, .arg = transport};
    resolver_watch(&transport->watcher);
    CHECK(uv_prepare_start(&transport->prepare, on_prepare) == 0);
    CHECK(uv_timer_start(&transport->tick, on_tick, TRANSPORT_TICK_MS, TRANSPORT_TICK_MS) == 0);
}

/* --- life --- */

static void copy_options(struct transport *transport, const struct transport_options *options) {
    transport->options = *options;
    (void)snprintf(transport->region, sizeof(transport->region), "%s", options->region);
    (void)snprintf(transport->address, sizeof(transport->address), "%s",
                   options->address != NULL ? options->address : "");
    transport->options.region = transport->region;
    transport->options.address = transport->address;
    transport->options.listen = NULL;
    transport->options.tls = (struct tls_files){.ca_path = NULL};
    if (options->silence_ms == 0 || options->silence_ms > LIMIT_TRANSPORT_STALL_MS) {
        transport->options.silence_ms = LIMIT_TRANSPORT_STALL_MS;
    } else if (options->silence_ms < LIMIT_TRANSPORT_SILENCE_MS_MIN) {
        transport->options.silence_ms = LIMIT_TRANSPORT_SILENCE_MS_MIN;
    }
    if (options->level_max == 0) {
        transport->options.level_min = command_levels.oldest;
        transport->options.level_max = command_levels.newest;
    }
}

enum errc transport_new(const struct transport_options *options, struct transport **ret,
                        struct err *err) {
    struct transport *transport = calloc(1, sizeof(*transport));
    struct listening listening = {.n = 0};
    enum errc errc;

    CHECK(options->self != 0 && options->tls.ca_path != NULL);
    if (transport == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    copy_options(transport, options);
    errc = transport_identity_load(&options->tls, transport->region, options->self, &transport->tls,
                                   err);
    if (errc == OK && options->listen != NULL) {
        errc = listen_at(options->listen, &listening, err);
    }
    if (errc != OK) {
        transport_free(transport);
        return errc;
    }
    /* Handles, which only the loop can take back, come when nothing can fail any more. */
    adopt_listeners(transport, listening.fds, listening.n);
    start_turns(transport);
    *ret = transport;
    return OK;
}

void transport_handle_closed(struct transport *transport) {
    CHECK(transport->n_handles > 0);
    transport->n_handles--;
    if (transport->n_handles == 0 && transport->closed_cb != NULL) {
        transport->closed_cb(transport->options.arg);
    }
}

static void on_own_closed(uv_handle_t *handle) {
    transport_handle_closed(handle->data);
}

void transport_close(struct transport *transport, void (*closed_cb)(void *arg)) {
    CHECK(!transport->is_closing && closed_cb != NULL);
    transport->is_closing = true;
    transport->closed_cb = closed_cb;
    for (size_t i = 0; i < transport->n_peers; i++) {
        peer_remove(transport->peers[i]);
    }
    transport->n_peers = 0;
    while (transport->streams != NULL) {
        stream_close(transport->streams, "this node is stopping");
    }
    for (size_t i = 0; i < transport->n_listeners; i++) {
        uv_close((uv_handle_t *)&transport->listeners[i], on_own_closed);
    }
    resolver_unwatch(&transport->watcher);
    uv_close((uv_handle_t *)&transport->names, on_own_closed);
    uv_close((uv_handle_t *)&transport->prepare, on_own_closed);
    uv_close((uv_handle_t *)&transport->tick, on_own_closed);
}

void transport_free(struct transport *transport) {
    if (transport == NULL) {
        return;
    }
    CHECK(transport->n_handles == 0);
    tls_context_free(transport->tls);
    queue_pool_fini(&transport->pool);
    free(transport);
}

/* --- sending and looking --- */

void transport_set_level(struct transport *transport, uint16_t level) {
    struct stream *next;

    if (level <= transport->options.level_min) {
        return;
    }
    transport->options.level_min = level;
    for (struct stream *stream = transport->streams; stream != NULL; stream = next) {
        next = stream->next;
        stream_look_at_level(stream);
    }
}

bool transport_send(struct transport *transport, uint64_t to, struct core_bytes message) {
    struct peer *peer = peer_find(transport, to);

    CHECK(message.len > 0 && message.len <= CORE_MESSAGE_MAX);
    if (peer == NULL) {
        return false;
    }
    if (peer->stream == NULL || peer->stream->phase != STREAM_OPEN ||
        !stream_send(peer->stream, message)) {
        peer->dropped++;
        return false;
    }
    return true;
}

bool transport_send_place(struct transport *transport, uint64_t to, uint64_t node,
                          const char *address) {
    const struct peer *peer = peer_find(transport, to);
    struct frame_place place = {.node = node};

    CHECK(node != 0 && address[0] != '\0');
    (void)snprintf(place.address, sizeof(place.address), "%s", address);
    return peer != NULL && peer->stream != NULL && peer->stream->phase == STREAM_OPEN &&
           stream_send_place(peer->stream, &place);
}

bool transport_send_report(struct transport *transport, uint64_t to, struct frame_report *report) {
    const struct peer *peer = peer_find(transport, to);

    report->flags = (uint8_t)((report->flags & ~(unsigned)FRAME_HAS_TWIN) |
                              (twins_exist(transport, to) ? FRAME_HAS_TWIN : 0U));
    return peer != NULL && peer->stream != NULL && peer->stream->phase == STREAM_OPEN &&
           stream_send_report(peer->stream, report);
}

void transport_send_heartbeat(struct transport *transport, uint64_t to, struct core_bytes command) {
    struct peer *peer = peer_find(transport, to);

    if (peer != NULL && peer->stream != NULL && peer->stream->phase == STREAM_OPEN) {
        stream_send_heartbeat(peer->stream, command);
    }
}

bool transport_takes_heartbeats(const struct transport *transport) {
    for (const struct stream *stream = transport->streams; stream != NULL; stream = stream->next) {
        if (stream->phase == STREAM_OPEN && stream->version_max < FRAME_VERSION_HEARTBEATS) {
            return false;
        }
    }
    return true;
}

bool transport_is_accepted(const struct transport *transport, uint64_t node) {
    for (const struct stream *stream = transport->streams; stream != NULL; stream = stream->next) {
        if (stream->peer == NULL && stream->phase == STREAM_OPEN && stream->node == node) {
            return true;
        }
    }
    return false;
}

size_t transport_peers(const struct transport *transport, struct transport_peer *out, size_t most) {
    size_t n = transport->n_peers < most ? transport->n_peers : most;

    for (size_t i = 0; i < n; i++) {
        const struct peer *peer = transport->peers[i];
        bool is_connected = peer->stream != NULL && peer->stream->phase == STREAM_OPEN;
        out[i] = (struct transport_peer){
            .node = peer->node,
            .is_connected = is_connected,
            .is_accepted = transport_is_accepted(transport, peer->node),
            .has_twin = twins_exist(transport, peer->node),
            .queued_bytes = is_connected ? stream_queued(peer->stream) : 0,
            .dropped = peer->dropped,
        };
        (void)snprintf(out[i].error, sizeof(out[i].error), "%s", peer->error);
    }
    return n;
}
