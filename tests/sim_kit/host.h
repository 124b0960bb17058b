/* What the program around a simulated group says to it and hears of it. Each program that links
 * this folder defines these functions; they borrow what they are given. One thread.
 *
 * An attempt is the program's number for a command or a read; 0 is the region's first command,
 * which the leader proposes of itself. */
#ifndef TESTS_SIM_KIT_HOST_H
#define TESTS_SIM_KIT_HOST_H

#include "base/buf.h"
#include "base/errc.h"
#include "cluster/raft/core/core.h"
#include "failure.h"
#include "state/commands/command.h"

#include <stdint.h>

struct sim_group;
struct sim_node;
struct pending;
struct event;

/* The leader resolves what varies, and appends the enveloped command to `out`. */
void host_encode(struct sim_group *group, struct sim_node *node, uint64_t attempt, struct buf *out);
/* The command of `pending` was applied, on the node that had proposed it. */
void host_done(struct sim_group *group, struct sim_node *node, const struct pending *pending,
               const Redoubt__Result *result);
/* It was not, as far as this node knows: ERR_NOT_LEADER, nothing happened; ERR_OUTCOME_UNKNOWN. A
 * node that dies says nothing. */
void host_answer(struct sim_group *group, uint64_t attempt, enum errc code);
/* The node's state may be read for `attempt`. */
void host_readable(struct sim_group *group, struct sim_node *node, uint64_t attempt);

void host_leads(struct sim_group *group, struct sim_node *node, uint64_t term);
/* The node is about to apply this; this is what its state machine answered; its state is that after
 * `index`, a multiple of group->compare_every. */
void host_apply(struct sim_group *group, struct sim_node *node, uint64_t index,
                const struct core_entry *entry);
void host_result(struct sim_group *group, struct sim_node *node, uint64_t index, unsigned place,
                 const Redoubt__Result *result);
void host_applied(struct sim_group *group, struct sim_node *node, uint64_t index);
/* The outbox towards a region has new entries. */
void host_dirty(struct sim_group *group, struct sim_node *node, const char *region);
/* The node's store and state machine are there; and are about to go. */
void host_opened(struct sim_group *group, struct sim_node *node);
void host_closing(struct sim_group *group, struct sim_node *node);

/* EVENT_TICK; EVENT_REQUEST, also where the node is down; EVENT_REPLY and EVENT_CLIENT. */
void host_tick(struct sim_group *group, struct sim_node *node, const struct event *event);
void host_request(struct sim_group *group, struct sim_node *node, const struct event *event);
void host_event(struct sim_group *group, const struct event *event);

#endif
