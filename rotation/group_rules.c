#include "rotation/group_rules.h"

#include "model/partition.h"
#include "state/commands/secret_ops.h"

#include <stdio.h>
#include <string.h>

/* --- Which region rotates --- */

bool group_lets_step(const struct group_lookup *lookup) {
    return lookup->role == GROUP_OUTSIDE || lookup->role == GROUP_PRIMARY;
}

bool group_lets_begin(const struct group_lookup *lookup) {
    return lookup->role == GROUP_OUTSIDE ||
           (lookup->role == GROUP_PRIMARY && lookup->group->handover == NULL);
}

/* --- The second region --- */

/* Returns true if the peer has the secret as it was at `stamp`, or a later state. The peer's cursor
 * proves this only for the secret's latest stamp, because a page omits the secrets that changed
 * again later. An earlier stamp must be covered by `complete`. */
static bool peer_has(const Redoubt__Group *group, const Redoubt__GroupLog *log, const char *self,
                     const Redoubt__GroupPeer *peer, const Redoubt__Secret *secret, uint64_t stamp,
                     int64_t now_ms) {
    Redoubt__Secret then = *secret;
    Redoubt__Grouped grouped = *secret->group;
    uint32_t failure;

    if (peer->complete >= stamp) {
        grouped.stamp = stamp;
    }
    then.group = &grouped;
    return peer->is_confirmed && group_secret_status(group, log, self, &then, peer->region, now_ms,
                                                     &failure) == LINK_IN_SYNC;
}

/* Returns the stamp of the change that a second region needs, or 0 if the secret has not been
 * adopted yet. A function may leave the version without a value until a later step. */
static uint64_t needed_stamp(const Redoubt__Secret *secret, const char *version_id) {
    const Redoubt__Version *version = version_find(secret, version_id);

    if (secret->group == NULL) {
        return 0;
    }
    return version != NULL && version->group_stamp != 0 ? version->group_stamp
                                                        : secret->group->stamp;
}

enum second_region group_second_region(const Redoubt__Group *group, const Redoubt__GroupLog *log,
                                       const char *self, const Redoubt__Secret *secret,
                                       const char *version_id, int64_t now_ms) {
    const Redoubt__GroupConfig *config = group->config;
    const uint64_t stamp = needed_stamp(secret, version_id);
    enum second_region ret = SECOND_REGION_SILENT;

    if (config->n_members == 1) {
        return SECOND_REGION_HAS_IT;
    }
    for (size_t i = 0; i < config->n_members; i++) {
        const char *region = config->members[i]->region;
        const Redoubt__GroupPeer *peer = group_peer(log, region);
        /* A silent member may be destroyed, whatever it has confirmed before. */
        if (strcmp(region, self) == 0 ||
            (peer != NULL && group_has_waited(peer->heard_ms, now_ms, LIMIT_GROUP_SILENCE_MS))) {
            continue;
        }
        if (peer != NULL && stamp != 0 && peer_has(group, log, self, peer, secret, stamp, now_ms)) {
            return SECOND_REGION_HAS_IT;
        }
        ret = SECOND_REGION_AWAITED;
    }
    return ret;
}

/* --- The function --- */

static const char *or_else(const char *text, const char *fallback) {
    return text[0] != '\0' ? text : fallback;
}

/* Returns true if an entry of a mapping names the function. An entry without a qualifier names all
 * versions and aliases. A function without a region may have been named in any member. */
static bool entry_names(const Redoubt__RegionalName *entry, const char *account,
                        const struct function_parts *function) {
    struct function_parts named;

    return function_arn_parse(entry->name, &named) && strcmp(named.name, function->name) == 0 &&
           strcmp(or_else(named.account, account), or_else(function->account, account)) == 0 &&
           (named.qualifier[0] == '\0' || strcmp(named.qualifier, function->qualifier) == 0) &&
           (function->region[0] == '\0' ||
            strcmp(or_else(named.region, entry->region), function->region) == 0);
}

/* Sets *ret to the mapping's function in `region`. Returns false if the mapping does not name both
 * `function` and a function in `region`. */
static bool map_function(const Redoubt__GroupMapping *mapping, const char *account,
                         const struct function_parts *function, const char *region,
                         struct function_parts *ret) {
    const Redoubt__RegionalName *from = NULL, *to = NULL;

    for (size_t i = 0; i < mapping->n_names; i++) {
        const Redoubt__RegionalName *entry = mapping->names[i];
        from = entry_names(entry, account, function) ? entry : from;
        to = strcmp(entry->region, region) == 0 ? entry : to;
    }
    if (from == NULL || to == NULL || !function_arn_parse(to->name, ret)) {
        return false;
    }
    struct function_parts named;

    if (ret->qualifier[0] == '\0' && function_arn_parse(from->name, &named) &&
        named.qualifier[0] == '\0') {
        memcpy(ret->qualifier, function->qualifier, sizeof(ret->qualifier));
    }
    return true;
}

static const char *write_arn(const struct function_parts *parts, const char *region,
                             const char *account, char room[FUNCTION_ARN_ROOM]) {
    (void)snprintf(room, FUNCTION_ARN_ROOM, "arn:%s:lambda:%s:%s:function:%s%s%s",
                   partition_of_region(region), region, or_else(parts->account, account),
                   parts->name, parts->qualifier[0] != '\0' ? ":" : "", parts->qualifier);
    return room;
}

const char *group_function_in(const Redoubt__GroupConfig *config, const char *function,
                              const char *region, char room[FUNCTION_ARN_ROOM]) {
    struct function_parts parts, mapped;

    if (!function_arn_parse(function, &parts) || strcmp(parts.region, region) == 0) {
        return function;
    }
    for (size_t i = 0; i < config->n_functions; i++) {
        if (map_function(config->functions[i], config->account, &parts, region, &mapped)) {
            return write_arn(&mapped, or_else(mapped.region, region), config->account, room);
        }
    }
    return group_find_member(config, parts.region) != NULL
               ? write_arn(&parts, region, config->account, room)
               : function;
}

enum errc group_function_map(const struct view *view, const char *account, const char *name,
                             const char **function, char room[FUNCTION_ARN_ROOM]) {
    struct group_lookup lookup;
    const enum errc code = view_group_of(view, account, name, &lookup);

    if (code == OK && lookup.group != NULL) {
        *function = group_function_in(lookup.group->config, *function, lookup.groups->region, room);
    }
    group_lookup_fini(&lookup);
    return code;
}
