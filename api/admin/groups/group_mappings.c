#include "api/admin/groups/group_mappings.h"

#include "storage/groups/group_role.h"

#include <string.h>

static const Redoubt__RegionalName *name_in(const Redoubt__GroupMapping *mapping,
                                            const char *region) {
    for (size_t i = 0; i < mapping->n_names; i++) {
        if (strcmp(mapping->names[i]->region, region) == 0) {
            return mapping->names[i];
        }
    }
    return NULL;
}

/* Splits `text` in place. */
static enum errc read_mapping(struct task *task, const Redoubt__GroupConfig *config, char *text,
                              Redoubt__GroupMapping **ret) {
    struct {
        Redoubt__GroupMapping mapping;
        Redoubt__RegionalName names[LIMIT_GROUP_MEMBERS], *pointers[LIMIT_GROUP_MEMBERS];
    } *room = arena_alloc(task->arena, sizeof(*room));

    if (room == NULL) {
        return ERR_NO_MEMORY;
    }
    redoubt__group_mapping__init(&room->mapping);
    room->mapping.names = room->pointers;
    for (char *name = strsep(&text, ","); name != NULL; name = strsep(&text, ",")) {
        char *region = strsep(&name, "=");

        if (name == NULL || name[0] == '\0' || strlen(name) > LIMIT_GROUP_MAPPED_NAME ||
            !group_has_name(config, region) || name_in(&room->mapping, region) != NULL ||
            room->mapping.n_names == LIMIT_GROUP_MEMBERS) {
            return err_set(task->err, ERR_INVALID_PARAMETER,
                           "A mapping is invalid at \"%s\". Write it as REGION=NAME,REGION=NAME, "
                           "and name each member of the group at most once.",
                           region);
        }
        Redoubt__RegionalName *item = &room->names[room->mapping.n_names];
        redoubt__regional_name__init(item);
        item->region = region;
        item->name = name;
        room->pointers[room->mapping.n_names++] = item;
    }
    *ret = &room->mapping;
    return OK;
}

static bool mappings_intersect(const Redoubt__GroupMapping *a, const Redoubt__GroupMapping *b) {
    for (size_t i = 0; i < a->n_names; i++) {
        const Redoubt__RegionalName *other = name_in(b, a->names[i]->region);

        if (other != NULL && strcmp(other->name, a->names[i]->name) == 0) {
            return true;
        }
    }
    return false;
}

static enum errc merge_mappings(struct task *task, const Redoubt__GroupConfig *config,
                                const char *given, Redoubt__GroupMapping **items, size_t *n) {
    char *text = arena_strdup(task->arena, given);

    for (char *word = strsep(&text, " "); word != NULL; word = strsep(&text, " ")) {
        Redoubt__GroupMapping *mapping = NULL;
        const enum errc code = word[0] != '\0' ? read_mapping(task, config, word, &mapping) : OK;
        const size_t before = *n;

        if (code != OK) {
            return code;
        }
        if (mapping == NULL) {
            continue;
        }
        *n = 0;
        for (size_t i = 0; i < before; i++) {
            if (!mappings_intersect(mapping, items[i])) {
                items[(*n)++] = items[i];
            }
        }
        if (mapping->n_names == 1 && *n == before) {
            return err_set(task->err, ERR_INVALID_PARAMETER,
                           "No mapping has %s=%s. A new mapping needs at least two regions.",
                           mapping->names[0]->region, mapping->names[0]->name);
        }
        if (*n == LIMIT_GROUP_MAPPINGS) {
            return err_set(task->err, ERR_LIMIT_EXCEEDED,
                           "A failover group maps at most %d keys and as many functions. Use the "
                           "same aliases and names in all regions instead.",
                           LIMIT_GROUP_MAPPINGS);
        }
        if (mapping->n_names > 1) {
            items[(*n)++] = mapping;
        }
    }
    return op_done(task->context);
}

enum errc group_mappings_merge(struct task *task, Redoubt__GroupConfig *config, const char *keys,
                               const char *functions) {
    const enum errc code = merge_mappings(task, config, keys, config->keys, &config->n_keys);

    return code == OK
               ? merge_mappings(task, config, functions, config->functions, &config->n_functions)
               : code;
}

void group_mappings_forget(struct task *task, Redoubt__GroupConfig *config, const char *region) {
    Redoubt__GroupMapping **items = config->keys;
    size_t *n = &config->n_keys;
    const size_t before = *n;

    *n = 0;
    for (size_t i = 0; i < before; i++) {
        Redoubt__GroupMapping *copy = op_unpack(task->arena, &redoubt__group_mapping__descriptor,
                                                op_pack(task->arena, &items[i]->base));
        size_t kept = 0;

        for (size_t k = 0; copy != NULL && k < copy->n_names; k++) {
            if (strcmp(copy->names[k]->region, region) != 0) {
                copy->names[kept++] = copy->names[k];
            }
        }
        if (kept > 1) {
            copy->n_names = kept;
            items[(*n)++] = copy;
        }
    }
}
