/* Carries the messages of one failover group to one member, and records the responses with
 * GROUP_ANSWERED. The driver decides what is sent and when (group_driver.h). All functions run on
 * the peer client's thread. */
#ifndef REPLICATION_GROUPS_GROUP_LANE_H
#define REPLICATION_GROUPS_GROUP_LANE_H

#include "replication/groups/group_page.h"
#include "replication/groups/group_window.h"
#include "replication/shipper.h"

enum { GROUP_POLL_MS = 100 }; /* between two checks of a group's timeouts, or two failed attempts */

/* The environment that all lanes of a driver share. */
struct group_lanes {
    const struct shipper_options *options;
    void (*wake)(void *arg);
    void *arg;
    struct mailbox *applied; /* proposals that are back */
    /* These members are valid during a tick. */
    struct node *leader; /* NULL unless this node leads */
    uint64_t now_ms;
};

struct group_call;

/* The lane of a group's own steps has an empty region, and only proposes. Times are monotonic. */
struct group_lane {
    struct group_lanes *lanes;
    uint64_t id;
    char region[LIMIT_REGION_NAME + 1];
    struct group_window window;
    struct group_call *calls; /* owned; the latest first */
    /* A lane has one proposal at a time, so that its responses are applied in order. */
    bool is_proposing;
    struct proposal *next; /* owned; records the newest response that has arrived meanwhile */
    bool is_failing;
    uint64_t ended_ms; /* when a call or a proposal last ended */
    unsigned backoff_ms;
    /* The remaining members are the driver's. */
    bool is_used;        /* the last scan of the groups has met this lane */
    uint64_t sent_ms;    /* when a message was last attempted */
    int64_t shift_ms;    /* world_shift_ms at that time */
    uint64_t pending_ms; /* when the member's pending names were last sent */
    uint64_t warmed_ms;  /* when the connections were last kept open */
    uint64_t head;       /* the group's latest stamp when the last message was sent */
    uint64_t epoch, stance, situation, news; /* digests of the state at that time */
    uint64_t changed_ms;                     /* when a message last had a new situation or news */
};

/* Returns owned, or NULL if memory runs out. */
struct group_lane *group_lane_new(struct group_lanes *lanes, uint64_t id, const char *region);
/* The lane must have no proposal at the node, and all of its calls must be back. */
void group_lane_free(struct group_lane *lane);

/* Returns true if the lane waits for nothing, and the state shows its latest response. */
bool group_lane_is_idle(const struct group_lane *lane);
/* Returns the latest message that is still in flight, or NULL. It is borrowed during the tick. */
const struct group_sent *group_lane_latest(const struct group_lane *lane);

/* Sends the message. The window must have room. `address` becomes peer_call.address.
 * Returns false if the call could not begin. */
bool group_lane_send(struct group_lane *lane, const struct group_message *message,
                     const struct group_sources *sources, unsigned address);
/* The lane must not be proposing. */
void group_lane_propose(struct group_lane *lane, enum command_type type,
                        const ProtobufCMessage *command);

/* Ends the proposals that are back. */
void group_lanes_take_applied(struct group_lanes *lanes);
/* Ends the calls that are back. Only the leader records their responses. */
void group_lane_take_answers(struct group_lane *lane);

#endif
