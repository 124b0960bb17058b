/* Checks the messages of failover groups, as valid.h does for other commands. These functions have
 * no side effects. */
#ifndef STATE_COMMANDS_GROUPS_GROUP_VALID_H
#define STATE_COMMANDS_GROUPS_GROUP_VALID_H

#include "state/commands/command.pb-c.h"

#include <stdbool.h>

enum { GROUP_REFUSAL_MAX = 512 };

/* A name has letters, digits, hyphens and underscores. */
bool group_name_is_valid(const char *name);
bool group_epoch_is_valid(const Redoubt__GroupEpoch *epoch);
bool group_config_is_valid(const Redoubt__GroupConfig *config);
bool group_report_is_valid(const Redoubt__GroupReport *report);
bool group_page_is_valid(const Redoubt__GroupPage *page);
bool group_ballot_is_valid(const Redoubt__GroupBallot *ballot);
/* Checks the state and the values of a secret in a page. */
bool group_upsert_is_valid(const Redoubt__InboundItem *item);
/* Accepts NULL. */
bool guard_is_valid(const Redoubt__RegionKey *guard);
bool grouped_is_valid(const Redoubt__Grouped *grouped);

/* Returns the region level that all nodes need in order to apply the order alike. */
uint16_t group_order_level(const Redoubt__GroupOrder *order);

#endif
