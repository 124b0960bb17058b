/* The simulation has three names, so the product's limits for failover groups would never be
 * reached. CMakeLists.txt compiles the sources that use these limits once more, with this header in
 * front of them. */
#ifndef TESTS_SIM_WORLD_SMALL_LIMITS_H
#define TESTS_SIM_WORLD_SMALL_LIMITS_H

#include "base/limits.h"
#include "replication/groups/group_page.h" /* its arrays keep the product's sizes */

#include <stddef.h>

/* Each seed chooses these limits. They never exceed the product's. */
struct small_limits {
    size_t page_changes;
    size_t history;
};
extern struct small_limits small_limits;

#ifdef WITH_SMALL_LIMITS
#define LIMIT_GROUP_STEP         2
#define LIMIT_GROUP_PAGE_PENDING 2
#define LIMIT_GROUP_HISTORY      small_limits.history
#endif
/* Only the writer of pages can use a variable: the receiver has a static assertion. */
#ifdef WITH_SMALL_PAGES
#define LIMIT_GROUP_PAGE_CHANGES small_limits.page_changes
#endif

#endif
