/* Detects twins: two processes with the same node identity, for example after a machine was cloned.
 * See transport.h.
 *
 * A second stream from a node usually means that the node has restarted, and that its old stream
 * only appears to be open. So the old stream is watched for a while. Data that a dead process had
 * buffered may still arrive in one burst, but only a live process keeps sending. */
#include "base/log.h"
#include "cluster/raft/transport/transport_internal.h"

#include <stdio.h>

enum {
    UNDERWAY_MS = 300, /* time for frames that were in flight on the old stream to arrive */
    TALK_MS = 250,     /* two frames that arrive this far apart show that the sender is alive */
    /* A stream that a newer stream may replace is watched for this long, and then closed. A live
     * member sends ten status reports in that time. */
    WATCH_MS = 1000,
    FORGET_MS = 5000 /* a twin is forgotten after it has been disconnected for this long */
};

/* Returns the node's index in transport->twins, or TRANSPORT_TWINS if it has no known twin. */
static size_t place_of(const struct transport *transport, uint64_t node) {
    size_t i = 0;

    while (i < TRANSPORT_TWINS && transport->twins[i].node != node) {
        i++;
    }
    return i;
}

static bool are_known(const struct transport *transport, uint64_t node) {
    return place_of(transport, node) < TRANSPORT_TWINS;
}

static struct stream *find_other(const struct stream *stream) {
    for (struct stream *other = stream->transport->streams; other != NULL; other = other->next) {
        if (other != stream && other->peer == NULL && other->phase == STREAM_OPEN &&
            other->node == stream->node) {
            return other;
        }
    }
    return NULL;
}

static void tell(const struct twins *twins) {
    char node[TRANSPORT_NODE_TEXT];

    transport_node_text(twins->node, node);
    LOG_WARN("transport.twins", F_STR("node", node), F_STR("address", twins->runs[0].address),
             F_STR("other", twins->runs[1].address),
             F_STR("detail", "two processes run with this node's identity. Both are ignored until "
                             "you stop one of them"));
}

/* Records that two processes share a node id, and closes both of their streams. Each process learns
 * about the other when it reconnects. */
static void note(struct stream *older, struct stream *newer) {
    struct transport *transport = older->transport;
    const struct stream *const streams[] = {older, newer};
    const uint64_t now = transport_now(transport);

    for (size_t i = 0; i < TRANSPORT_TWINS; i++) {
        struct twins *twins = &transport->twins[i];
        if (twins->node != 0 && now - twins->seen_ms < FORGET_MS) {
            continue;
        }
        *twins = (struct twins){.node = older->node, .seen_ms = now};
        for (size_t j = 0; j < ARRAY_LEN(streams); j++) {
            twins->runs[j].run = streams[j]->run;
            (void)snprintf(twins->runs[j].address, sizeof(twins->runs[j].address), "%s",
                           streams[j]->address);
        }
        tell(twins);
        break;
    }
    stream_close(newer, "another process runs with this node's identity");
    stream_close(older, "another process runs with this node's identity");
}

void twins_begin(struct stream *stream) {
    const uint64_t now = transport_now(stream->transport);
    struct stream *next;

    for (struct stream *other = stream->transport->streams; other != NULL; other = next) {
        next = other->next;
        if (other == stream || other->peer != NULL || other->phase != STREAM_OPEN ||
            other->node != stream->node) {
            continue;
        }
        if (other->run == stream->run || other->run == 0 || stream->run == 0) {
            stream_close(other, "a newer stream of this node replaced it");
        } else if (!are_known(stream->transport, stream->node)) {
            other->rival_ms = now;
            other->talks_ms = 0;
        }
    }
}

bool twins_hear(struct stream *stream) {
    const struct transport *transport = stream->transport;
    const uint64_t now = transport_now(transport);
    struct stream *other;

    if (stream->run == 0 || are_known(transport, stream->node)) {
        return stream->run == 0;
    }
    other = find_other(stream);
    if (other == NULL) {
        return true;
    }
    if (stream->rival_ms == 0 || now - stream->rival_ms < UNDERWAY_MS) {
        return false;
    }
    if (stream->talks_ms == 0) {
        stream->talks_ms = now;
    } else if (now - stream->talks_ms >= TALK_MS) {
        note(stream, other);
    }
    return false;
}

void twins_tick(struct stream *stream) {
    struct transport *transport = stream->transport;
    const uint64_t now = transport_now(transport);
    const size_t place = place_of(transport, stream->node);

    if (stream->peer != NULL) {
        return;
    }
    if (stream->rival_ms != 0 && now - stream->rival_ms >= WATCH_MS) {
        stream_close(stream, "a newer stream of this node replaced it");
    } else if (place < TRANSPORT_TWINS && find_other(stream) != NULL) {
        transport->twins[place].seen_ms = now;
    } else if (place < TRANSPORT_TWINS && now - transport->twins[place].seen_ms >= FORGET_MS) {
        transport->twins[place].node = 0;
        /* One of the two processes with this node id is gone. Force the remaining process to
         * reconnect, so that our hello frame tells it which term and index its duplicate had
         * acknowledged. */
        stream_close(stream, "the other process with this node's identity is gone");
    }
}

const char *twins_other(const struct transport *transport, uint64_t node, uint64_t run) {
    const size_t place = place_of(transport, node);

    if (place == TRANSPORT_TWINS || run == 0) {
        return "";
    }
    return transport->twins[place].runs[transport->twins[place].runs[0].run == run].address;
}

bool twins_exist(const struct transport *transport, uint64_t node) {
    const struct stream *first = NULL;

    if (are_known(transport, node)) {
        return true;
    }
    for (const struct stream *at = transport->streams; at != NULL; at = at->next) {
        if (at->peer == NULL && at->phase == STREAM_OPEN && at->node == node) {
            if (first != NULL) {
                return true;
            }
            first = at;
        }
    }
    return false;
}
