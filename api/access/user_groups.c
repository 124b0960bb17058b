#include "api/access/user_groups.h"

#include "api/operations/pending_changes.h"

#include <string.h>

enum errc group_find_by_id(struct pending_changes *pending, const struct view *view, const char *id,
                           Redoubt__DirectoryEntry **ret) {
    Redoubt__DirectoryEntry *place = NULL;
    struct directory_name name;
    enum errc code = OK;

    *ret = NULL;
    if (directory_name(&name, DIRECTORY_GROUP_ID, "", id)) {
        code = pending_changes_read(pending, view, name.text, &place);
    }
    if (place != NULL &&
        directory_name(&name, DIRECTORY_GROUP, place->group_id->account, place->group_id->name)) {
        code = pending_changes_read(pending, view, name.text, ret);
    }
    redoubt__directory_entry__free_unpacked(place, NULL);
    /* The group was found by name. If replication to this region lags, that name can still belong
     * to an older, deleted group, so compare the ids. */
    if (*ret != NULL && strcmp((*ret)->group->id, id) != 0) {
        redoubt__directory_entry__free_unpacked(*ret, NULL);
        *ret = NULL;
    }
    return code;
}

enum errc user_groups_read(struct op_context *context, const Redoubt__User *user,
                           struct user_groups *ret) {
    *ret = (struct user_groups){.n = 0};
    for (size_t i = 0; i < user->n_group_ids && i < LIMIT_USER_GROUPS; i++) {
        Redoubt__DirectoryEntry *entry = NULL;
        enum errc code =
            group_find_by_id(context->pending, context->view, user->group_ids[i], &entry);
        if (code != OK) {
            return err_default(context->err, code);
        }
        if (entry == NULL) {
            ret->n_missing++;
        } else if (!op_keep(context->arena, entry)) {
            return op_no_memory(context);
        } else {
            ret->items[ret->n++] = entry->group;
        }
    }
    return OK;
}
