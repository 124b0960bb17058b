/* Clients of a region: each has one wish after another, which a node that takes itself for the
 * leader prepares as the API's operations do: from its own state, with values really sealed. One
 * thread. */
#ifndef TESTS_SIM_WORLD_CLIENT_H
#define TESTS_SIM_WORLD_CLIENT_H

#include "base/wipe.h"
#include "storage/view.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct region;

#define WORLD_ACCOUNT "123456789012"
enum { REGION_CLIENTS = 3, WORLD_NAMES = 3, WORLD_TOKEN = 40, WORLD_VALUE = 48 };
extern const char *const secret_names[WORLD_NAMES];

struct client {
    struct region *region;
    bool is_waiting;
    unsigned name; /* of its newest wish */
    bool has_regrets;
};

/* What the version of this id holds, whoever writes it wherever. */
void value_of_token(const char *token, char ret[WORLD_VALUE]);

void client_start(struct region *region, struct client *client);
/* EVENT_CLIENT. */
void client_turn(struct client *client);
/* After healing: every link of the region that has failed is asked for again. */
void client_retry_failed(struct region *region);

#endif
