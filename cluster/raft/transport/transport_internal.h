/* What the files of transport.h share: the transport, its streams, and the members it dials.
 *
 * Handles of libuv are counted; the transport is closed when the last one is. A stream that has
 * ended (STREAM_CLOSED) only waits for its handle: nothing of it is delivered, and its memory stays
 * until a later callback of the loop, so that whoever called out of a stream looks at its phase
 * when he is back. */
#ifndef CLUSTER_RAFT_TRANSPORT_TRANSPORT_INTERNAL_H
#define CLUSTER_RAFT_TRANSPORT_TRANSPORT_INTERNAL_H

#include "base/buf.h"
#include "cluster/raft/transport/transport.h"
#include "cluster/raft/transport/transport_frame.h"
#include "cluster/raft/transport/transport_queue.h"
#include "net/resolver.h"

#include <sys/socket.h>

enum {
    TRANSPORT_READ = 256 * 1024,  /* what one read of a socket brings at most */
    TRANSPORT_KEEP = 1024 * 1024, /* a larger buffer is given back when it is not used */
    TRANSPORT_TICK_MS = 100,      /* deadlines are looked at so often */
    TRANSPORT_RECORD = 16 * 1024, /* plaintext that a TLS record holds at most */
    TRANSPORT_NODE_TEXT = 16 + 1, /* a node's id as text */
    TRANSPORT_GRACE_MS = 5000,    /* nodes that start together do not complain of each other */
    TRANSPORT_STEADY_MS = 1000,   /* a stream that lasted so long worked: redialled at once */
    TRANSPORT_WARN_MS = 1000,     /* between two lines on refused streams above debug */
    TRANSPORT_TWINS = 4 /* nodes of which two processes run; further ones only take turns */
};

enum stream_phase {
    STREAM_CONNECTING, /* TCP */
    STREAM_HANDSHAKE,  /* TLS */
    STREAM_HELLO,      /* waits for the other side's */
    STREAM_OPEN,
    STREAM_CLOSED
};

struct stream {
    struct transport *transport;
    struct stream *next, *prev; /* in the transport's list, until it is closed */
    struct peer *peer;          /* dialled ones: whom, until it is closed; NULL: accepted */
    uint64_t node;              /* the other side; 0: not known yet */
    enum stream_phase phase;
    uint16_t level_max;   /* that the other side knows, once its hello came */
    uint16_t version_max; /* of the protocol, likewise */
    uint64_t run;         /* of the other side's process, likewise */
    uint64_t rival_ms; /* accepted: since when a newer stream of another run stands; 0: none does */
    uint64_t talks_ms; /* since when something has come on it nevertheless; 0: nothing has */
    char address[LIMIT_ADDRESS + 1]; /* accepted: as its hello told */
    uv_tcp_t tcp;
    uv_connect_t connect;
    uv_write_t write;
    struct tls_stream *tls; /* owned */
    uint64_t since_ms;      /* it began, or was opened */
    /* Writing: plaintext waits in the queue; cipher is with the socket while is_writing. */
    struct queue plain;
    struct buf cipher;
    bool is_writing;
    size_t left_bytes; /* of cipher, and since when so many: to see that a write goes on */
    uint64_t left_ms;
    uint64_t
        unheard_ms; /* since when what was sent waits for any acknowledgement; 0: nothing does */
    /* Reading: what is not a whole frame yet. */
    struct buf in;
    bool was_large; /* more than TRANSPORT_KEEP of it was used since the last tick */
};

/* A member that is dialled. Its address never changes: another one is another peer. */
struct peer {
    struct transport *transport;
    uint64_t node;
    char listener[LIMIT_ADDRESS + 1]; /* "host:port" */
    struct stream *stream;            /* NULL: none now */
    uv_timer_t timer;                 /* the next attempt */
    bool is_looking_up;               /* the resolver tells when there is news */
    bool is_removed;                  /* no member any more: freed when the timer has ended */
    bool is_wanted;                   /* in the list that is being set */
    struct resolved addresses;        /* with ports */
    size_t next_address;
    union resolved_address worked; /* the last that was reached */
    unsigned backoff_ms;           /* 0: nothing has failed */
    uint64_t dropped;
    char error[128];
    bool has_worked; /* since it is a member */
    uint64_t added_ms;
    uint64_t told_ms; /* when the last line above debug was written; 0: none since it worked */
};

/* A node as which two processes run. */
struct twins {
    uint64_t node;    /* 0: the place is free */
    uint64_t seen_ms; /* both, last */
    struct {
        uint64_t run;
        char address[LIMIT_ADDRESS + 1];
    } runs[2];
};

struct transport {
    struct transport_options options; /* texts are ours */
    char region[LIMIT_REGION_NAME + 1];
    char address[LIMIT_ADDRESS + 1];
    struct tls_context *tls; /* owned */
    uv_tcp_t listeners[RESOLVED_MAX];
    bool is_waiting[RESOLVED_MAX]; /* a connection there found no memory */
    size_t n_listeners;
    uv_prepare_t prepare; /* the end of a turn: what was queued goes out */
    uv_timer_t tick;
    uv_async_t names; /* a look-up is over */
    struct resolver_watcher watcher;
    struct stream *streams; /* all that are not closed */
    struct queue_pool pool; /* of the streams' queues */
    struct peer *peers[LIMIT_PEERS];
    size_t n_peers;
    size_t n_handles;
    bool has_queued; /* something waits for the end of the turn */
    bool is_closing;
    struct twins twins[TRANSPORT_TWINS];
    uint64_t told_ms; /* of refused streams */
    void (*closed_cb)(void *arg);
    uint8_t read_buffer[TRANSPORT_READ];
};

/* --- transport_stream.c --- */

/* Dials; tells peer_stream_ended when it does not work out, possibly at once. */
void stream_dial(struct peer *peer, const union resolved_address *address);
/* Takes the connection that waits at the listener; false without memory: it still waits, and the
 * listener with it. */
MUSTCHECK bool stream_accept(struct transport *transport, uv_stream_t *listener);
/* Queues; false when it does not fit. */
MUSTCHECK bool stream_send(struct stream *stream, struct core_bytes message);
/* False also when the other side's release knows no places, or no reports. */
MUSTCHECK bool stream_send_place(struct stream *stream, const struct frame_place *place);
MUSTCHECK bool stream_send_report(struct stream *stream, const struct frame_report *report);
bool stream_send_heartbeat(struct stream *stream, struct core_bytes command);
/* Hands what is queued to the socket as far as it takes it. May close the stream. */
void stream_flush(struct stream *stream);
/* Ends it if the other side does not know the level that we need. */
void stream_look_at_level(struct stream *stream);
/* Ends it; the reason goes to the log and, for a dialled one, to its peer. */
void stream_close(struct stream *stream, const char *reason);
/* Deadlines, and memory that is not needed any more. May close the stream. */
void stream_tick(struct stream *stream);
/* Bytes of messages that the socket has not taken yet. */
size_t stream_queued(const struct stream *stream);

/* --- transport_peer.c --- */

/* NULL: none. */
struct peer *peer_find(const struct transport *transport, uint64_t node);
/* The other side's hello came. */
void peer_stream_opened(struct peer *peer);
/* Its stream is no more; dials again at its time. */
void peer_stream_ended(struct peer *peer, bool was_open, uint64_t lived_ms, const char *reason);
/* It has dialled us, so it can be reached again: no waiting. */
void peer_is_back(struct peer *peer);
/* A look-up is over, perhaps its own. */
void peer_names_changed(struct peer *peer);
/* Ends the stream and the attempts; frees it when libuv knows it no more. */
void peer_remove(struct peer *peer);

/* --- transport_twins.c --- */

/* An accepted stream is open now: ends older ones of its node, unless they are another process's,
 * of which is looked whether it lives. */
void twins_begin(struct stream *stream);
/* Something came on an accepted stream. False: it is not listened to. May close the stream. */
bool twins_hear(struct stream *stream);
/* May close the stream. */
void twins_tick(struct stream *stream);
/* The address of the process that runs as `node` besides this run; "" when none does. */
const char *twins_other(const struct transport *transport, uint64_t node, uint64_t run);
/* Two processes run as this node, or perhaps do. */
bool twins_exist(const struct transport *transport, uint64_t node);

/* --- transport.c --- */

/* A handle has ended; closes the transport with the last one. */
void transport_handle_closed(struct transport *transport);
/* How long one attempt to reach a peer, or the pause behind it, may last. */
unsigned transport_attempt_ms(const struct transport *transport);
uint64_t transport_now(const struct transport *transport);
void transport_node_text(uint64_t node, char out[TRANSPORT_NODE_TEXT]);

/* An open stream that `node` has dialled. */
bool transport_is_accepted(const struct transport *transport, uint64_t node);

#endif
