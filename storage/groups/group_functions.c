#include "storage/groups/group_functions.h"

#include "model/partition.h"

#include <stdio.h>
#include <string.h>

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
    return group_find_member(config, parts.region) != NULL || group_had_member(config, parts.region)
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
