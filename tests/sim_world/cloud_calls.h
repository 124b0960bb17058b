/* A peer region that is AWS Secrets Manager itself: in some seeds there is one.
 *
 * The product's own threads for such a region run here (transfer/region/), on virtual time; this is
 * what they take for the service's client. A call can be lost before or after it took effect, be
 * tried twice, be refused because there are too many, and outlive who made it; the service can be
 * away for long, its lists and other reads are behind, and others are at work there. One thread. */
#ifndef TESTS_SIM_WORLD_CLOUD_CALLS_H
#define TESTS_SIM_WORLD_CLOUD_CALLS_H

#include "client.h"
#include "cloud.h"
#include "net/peer_client.h"
#include "tests/sim_kit/queue.h"

#include <stdbool.h>
#include <stdint.h>

struct sim_world;
struct sim_server;
struct region;
struct cloud_call;
struct cloud_lag;
struct cloud_watch;

/* Its place in region_names; other places behind the last region mean one that nobody knows. */
enum { CLOUD_REGION = 6, CLOUD_LAG_MS = 150 };

struct cloud_side {
    struct cloud cloud;
    struct dice dice;
    bool is_known[4]; /* by region: it has this peer */
    uint64_t away_until_us;
    uint64_t list_us;          /* when what lists say was so */
    int64_t ahead_ms;          /* of the service's clock: weeks that have passed */
    unsigned others_every_ms;  /* they do something, at most */
    struct cloud_call **calls; /* owned: under way */
    size_t n;
    size_t room;
    struct cloud_watch *watch; /* owned */
    struct cloud_lag *lag;     /* owned */
    /* How many calls lag: of DescribeSecret, and of the other reads of single secrets. */
    unsigned describe_lag_per_mille, get_lag_per_mille;
};

/* NULL: the seed has none. Before the regions begin. */
struct cloud_side *cloud_side_new(struct sim_world *world);
void cloud_side_free(struct cloud_side *side); /* takes NULL too */

/* The words of the peer for a region's configuration. */
const char *cloud_side_address(void);
/* The server's process begins and ends. */
void cloud_peer_open(struct sim_server *server);
void cloud_peer_close(struct sim_server *server);
/* A batch of the shipper's for it. */
void cloud_peer_call(struct sim_server *server, struct peer_call *call);

/* EVENT_REQUEST of the world's queue: a call has come to the service. */
void cloud_side_arrive(struct sim_world *world, uint64_t id);
/* EVENT_CLIENT of it: somebody who is none of us does something there. */
void cloud_side_others(struct sim_world *world);
/* The service's clock says what time it is there. */
void cloud_side_date(struct sim_world *world);
/* The service may have changed; `who` is as for cloud_watch_done. */
void cloud_side_changed(struct sim_world *world, unsigned who);
/* Instead of a fault between regions. */
void cloud_side_fault(struct sim_world *world);
void cloud_side_pass(struct sim_world *world, int64_t ms);
void cloud_side_heal(struct sim_world *world);

#endif
