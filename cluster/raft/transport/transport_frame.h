/* The bytes on a stream between nodes (transport.h), inside TLS. Frames, little endian:
 *
 *   0 u32 length of the payload   4 u8 kind   5 u8[3] zero   8 payload
 *
 *   1 HELLO    u8[8] "RDBTNODE", u16 oldest and newest version of this protocol that the sender
 *              speaks, u16 level that others must know, u16 newest that it knows, u64 sender, u64
 *              whom it believes to talk to, u8 length, region, u16 length, address (member.h, may
 *              be empty). Since version 3: u64 run of the sender's process; what it remembers of
 *              the other side's promises (promises.h), u64 run, term, index, twice, and u64 term,
 *              index; what it knows of the group's past (core.h), u64 term, index, index's term;
 *              u16 length, address of another process that runs as the other side, if one does.
 *              What follows was added by a later release and is passed over
 *   2 MESSAGE  1 to CORE_MESSAGE_MAX bytes of core_message.h
 *   3 PLACE    since version 2: u64 another node, and the address that it has told the sender
 *   4 REPORT   since version 3: u8 flags of the sender (enum frame_flags), u64 its leader or 0;
 *              from a leader, for each member what that has promised: u64 node, run, term, index
 *   5 HEARTBEAT  since version 4: one enveloped command that the leader has deferred
 *
 * A stream is spoken in the newest version of both. Each side's first frame is its hello and there
 * is no second one; the side that was dialled sends nothing else. Pure. */
#ifndef CLUSTER_RAFT_TRANSPORT_TRANSPORT_FRAME_H
#define CLUSTER_RAFT_TRANSPORT_TRANSPORT_FRAME_H

#include "base/check.h"
#include "base/errc.h"
#include "base/limits.h"
#include "cluster/raft/core/core_message.h"
#include "cluster/raft/transport/promises.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum frame_kind {
    FRAME_HELLO = 1,
    FRAME_MESSAGE = 2,
    FRAME_PLACE = 3,
    FRAME_REPORT = 4,
    FRAME_HEARTBEAT = 5
};

/* On the wire: for ever. */
enum frame_flags {
    FRAME_IS_SEALED = 1,   /* it has no root key */
    FRAME_IS_OUTDATED = 2, /* its store is older than its promises */
    FRAME_HAS_TWIN = 4,    /* the receiver has: another process runs with its identity */
    FRAME_IS_NEW = 8,      /* its log was empty when its process began */
    FRAME_IS_DAMAGED = 16, /* a table of its store has failed a checksum */
    FRAME_IS_AILING = 32,  /* its disk is full, or a sync is taking long */
    FRAME_IS_UNFIT = 64,   /* it should not lead */
};

enum {
    FRAME_VERSION = 1, /* the oldest that this release speaks */
    FRAME_VERSION_PLACES = 2,
    FRAME_VERSION_REPORTS = 3,
    FRAME_VERSION_HEARTBEATS = 4,
    FRAME_VERSION_NEWEST = FRAME_VERSION_HEARTBEATS,
    FRAME_HEADER = 8,
    FRAME_HELLO_MAX = 1024, /* with room for what comes */
    FRAME_PLACE_MAX = 8 + LIMIT_ADDRESS,
    FRAME_REPORT_HEAD = 1 + 8,
    FRAME_REPORT_ROW = 4 * 8,
    FRAME_REPORT_MAX = FRAME_REPORT_HEAD + LIMIT_PEERS * FRAME_REPORT_ROW,
    FRAME_HEARTBEAT_MAX = 16 * 1024,
    FRAME_MAX = FRAME_HEADER + CORE_MESSAGE_MAX
};

void frame_header_encode(enum frame_kind kind, size_t payload_len, uint8_t out[FRAME_HEADER]);

/* Looks at the bytes that have arrived: a hello is expected, or with FRAME_MESSAGE anything that
 * may follow it, of which frame_kind_of tells the kind once the frame is there. *ret_size: of the
 * whole frame, header included; or FRAME_HEADER while that is not whole. The frame is there when
 * `len` is not less. ERR_MALFORMED: no frame begins like this, or not one of the kind that is
 * expected now. */
MUSTCHECK enum errc frame_peek(const uint8_t *data, size_t len, enum frame_kind expected,
                               size_t *ret_size);

enum frame_kind frame_kind_of(const uint8_t header[FRAME_HEADER]);

struct frame_hello {
    uint16_t version_min, version_max;
    uint16_t level_min, level_max;
    uint64_t node;   /* the sender */
    uint64_t target; /* whom it talks to */
    char region[LIMIT_REGION_NAME + 1];
    char address[LIMIT_ADDRESS + 1];
    /* Since FRAME_VERSION_REPORTS; else zeros. */
    uint64_t run;
    struct promises promises; /* the target's */
    struct core_past past;
    char twin[LIMIT_ADDRESS + 1];
};

/* A whole frame; returns its size. */
size_t frame_hello_encode(const struct frame_hello *hello,
                          uint8_t out[FRAME_HEADER + FRAME_HELLO_MAX]);
/* The payload of one. ERR_MALFORMED. Both texts are printable ASCII without spaces. */
MUSTCHECK enum errc frame_hello_decode(struct core_bytes payload, struct frame_hello *ret);

struct frame_place {
    uint64_t node;
    char address[LIMIT_ADDRESS + 1]; /* not empty */
};

/* As for hellos. */
size_t frame_place_encode(const struct frame_place *place,
                          uint8_t out[FRAME_HEADER + FRAME_PLACE_MAX]);
MUSTCHECK enum errc frame_place_decode(struct core_bytes payload, struct frame_place *ret);

struct frame_report {
    uint8_t flags;
    uint64_t leader; /* 0: none is known to the sender */
    size_t n_members;
    struct {
        uint64_t node, run;
        struct promise made;
    } members[LIMIT_PEERS];
};

size_t frame_report_encode(const struct frame_report *report,
                           uint8_t out[FRAME_HEADER + FRAME_REPORT_MAX]);
/* Rows beyond LIMIT_PEERS are malformed, flags that are not known are passed on. */
MUSTCHECK enum errc frame_report_decode(struct core_bytes payload, struct frame_report *ret);

#endif
