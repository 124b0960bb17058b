/* The targets of a KMS alias, as its record and a failover group's page have them.
 *
 * An ordinary alias has the id of its key. An alias of a failover group can have a target for each
 * signing region, in the form "REGION=ID,REGION=ID". The first target is the default for all other
 * regions. An empty ID says that the region has deleted its alias. From level 14 on, an ID can be
 * followed by the target's dates, in the form "@CREATED:UPDATED". These functions are pure. */
#ifndef STORAGE_ALIAS_TARGETS_H
#define STORAGE_ALIAS_TARGETS_H

#include "base/limits.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    ALIAS_TARGETS_MAX = 3 * LIMIT_GROUP_MEMBERS, /* members, kept names and former members */
    ALIAS_DATES_TEXT = 2 * sizeof("-9223372036854775808"),
    ALIAS_TARGETS_TEXT =
        ALIAS_TARGETS_MAX * (LIMIT_REGION_NAME + LIMIT_ALIAS + ALIAS_DATES_TEXT + 2),
};

/* Both are milliseconds since 1970, or 0 if the date is unknown. */
struct alias_dates {
    int64_t created_ms;
    int64_t updated_ms;
};

struct alias_target {
    char region[LIMIT_REGION_NAME + 1]; /* "" for the target of an ordinary alias */
    char key_id[LIMIT_ALIAS + 1];
    struct alias_dates dates;
};

struct alias_targets {
    size_t n; /* 0 if the alias does not exist */
    struct alias_target items[ALIAS_TARGETS_MAX];
};

/* Returns false if the text is malformed. */
bool alias_targets_read(const char *text, size_t len, struct alias_targets *ret);
/* Returns false, and writes nothing, if no target has a key. */
bool alias_targets_write(const struct alias_targets *targets, char ret[ALIAS_TARGETS_TEXT]);

/* Returns true if the alias has a target for each region, rather than one for all. */
bool alias_targets_are_regional(const struct alias_targets *targets);
/* Returns the region's own target, or NULL. */
struct alias_target *alias_targets_find(const struct alias_targets *targets, const char *region);
/* Returns the target that counts for the region, or NULL if the region has no such alias. */
struct alias_target *alias_targets_resolve(const struct alias_targets *targets, const char *region);
/* Gives the region a target of its own. Returns false if there is no room. */
bool alias_targets_put(struct alias_targets *targets, const char *region, const char *key_id,
                       struct alias_dates dates);
/* Returns true if the alias names different keys in different regions. */
bool alias_targets_differ(const struct alias_targets *targets);

#endif
