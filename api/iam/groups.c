/* IAM groups. A group's policies apply to its members.
 *
 * A user's entry lists the user's groups, but a group's entry stores only the number of members.
 * Joining therefore costs the same for any group size, and concurrent joins do not conflict. */
#include "api/iam/iam_policies.h"
#include "api/iam/iam_replies.h"
#include "api/iam/iam_resources.h"

#include "api/access/user_groups.h"

#include <string.h>
#include <strings.h>

/* Reads the entry that maps a group's id to its name. *ret is NULL for a new group. */
static enum errc read_id(struct op_context *context, const struct iam_resource *group,
                         Redoubt__DirectoryEntry **ret) {
    return iam_read(context, group->change, DIRECTORY_GROUP_ID, group->id, ret);
}

static enum errc put_id(struct op_context *context, const struct iam_resource *group) {
    Redoubt__DirectoryEntry *former = NULL;
    Redoubt__DirectoryEntry *entry = arena_alloc(context->arena, sizeof(*entry));
    Redoubt__GroupId *group_id = arena_alloc(context->arena, sizeof(*group_id));
    enum errc code = read_id(context, group, &former);

    if (code != OK || entry == NULL || group_id == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    redoubt__group_id__init(group_id);
    group_id->id = group->entry->group->id;
    group_id->account = group->entry->group->account;
    group_id->name = group->entry->group->name;
    redoubt__directory_entry__init(entry);
    entry->who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP_ID;
    entry->group_id = group_id;
    iam_put(group->change, entry);
    return OK;
}

static enum errc create(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    Redoubt__UserGroup group = REDOUBT__USER_GROUP__INIT;
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    struct iam_resource made;
    enum errc code;

    IAM_SET_IDENTITY(context, group, in->group, in->path, "AGPA");
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP;
    entry.group = &group;
    code = iam_create(context, &entry, &made);
    if (code == OK) {
        code = put_id(context, &made);
    }
    return code == OK ? iam_save(context, &made, ret) : code;
}

/* A renamed group keeps its id, and with it its members and policies. */
static enum errc update(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct iam_request *in = in_any;
    struct iam_resource group;
    enum errc code = iam_edit(context, in, &group);

    if (code == OK) {
        code = iam_may_become(context, in, &group);
    }
    if (code != OK) {
        return code;
    }
    if (in->path != NULL) {
        group.entry->group->path = op_lend(in->path);
    }
    if (in->new_name != NULL && strcasecmp(group.name, in->new_name) != 0) {
        code = iam_check_free(context, group.change, &group, in->new_name);
        iam_delete(group.change, group.entry);
    }
    if (in->new_name != NULL && code == OK) {
        group.entry->group->name = op_lend(in->new_name);
        code = put_id(context, &group);
    }
    return code == OK ? iam_save(context, &group, ret) : code;
}

static enum errc delete_group(struct op_context *context, const void *in, struct op_command *ret) {
    Redoubt__DirectoryEntry *group_id = NULL;
    const char *to_do = NULL;
    struct iam_resource group;
    enum errc code = iam_edit(context, in, &group);

    if (code != OK) {
        return code;
    }
    if (group.entry->group->members > 0) {
        to_do = "remove users from group";
    } else if (group.permissions->n_attached > 0) {
        to_do = "detach all policies";
    } else if (group.permissions->n_inline_policies > 0) {
        to_do = "delete policies";
    }
    if (to_do != NULL) {
        return err_set(context->err, ERR_DELETE_CONFLICT, "Cannot delete entity, must %s first.",
                       to_do);
    }
    code = read_id(context, &group, &group_id);
    if (code == OK && group_id != NULL) {
        iam_delete(group.change, group_id);
    }
    return code == OK ? iam_remove(context, &group, ret) : code;
}

const struct op op_iam_create_group =
    IAM_OP("CreateGroup", "Create a group", .class = OP_WRITE, .target = iam_target_new,
           .in = IAM_IN(IAM_PATH("Path", &iam_path_rule), IAM_GROUP),
           .out = IAM_OUT_ONE("Group", &iam_group_shape),
           .errors = ERRS(ERR_IAM_LIMIT_EXCEEDED, ERR_ENTITY_EXISTS), .prepare = create,
           .reply = iam_reply_entry);
const struct op op_iam_update_group =
    IAM_WRITE("UpdateGroup", "Change the name or path of a group", update,
              IAM_IN(IAM_GROUP, IAM_PATH("NewPath", &iam_path_rule),
                     IAM_TEXT(new_name, "NewGroupName", F_NONE, 1, 128, &iam_name_rule)),
              ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED, ERR_ENTITY_EXISTS);
const struct op op_iam_delete_group =
    IAM_WRITE("DeleteGroup", "Delete a group that has neither members nor policies", delete_group,
              IAM_IN(IAM_GROUP), ERR_NO_SUCH_ENTITY, ERR_DELETE_CONFLICT, ERR_IAM_LIMIT_EXCEEDED);

static bool is_member(const void *group_id, const Redoubt__DirectoryEntry *entry) {
    const Redoubt__User *user = entry->user;

    return iam_text_index(user->group_ids, user->n_group_ids, group_id) < user->n_group_ids;
}

/* Finds the group and the user. Normally the change does not require the group's entry to be
 * unmodified at commit, so concurrent membership changes do not conflict. In a batch
 * (context->pending) it does, because iam_count_member then rewrites the group's entry. */
static enum errc find_both(struct op_context *context, const struct iam_request *in,
                           struct iam_resource *ret_group, struct iam_resource *ret_user) {
    struct iam_change *change = iam_change_new(context);
    enum errc code = change == NULL ? op_no_memory(context)
                                    : iam_find_named(context, context->pending ? change : NULL,
                                                     DIRECTORY_GROUP, in->group, ret_group);

    return code == OK ? iam_find_named(context, change, DIRECTORY_USER, in->user, ret_user) : code;
}

/* Adding a user who is already a member succeeds. */
static enum errc join(struct op_context *context, const void *in, struct op_command *ret) {
    struct iam_resource group, member;
    Redoubt__User *user;
    enum errc code = find_both(context, in, &group, &member);

    if (code != OK) {
        return code;
    }
    user = member.entry->user;
    if (is_member(group.id, member.entry)) {
        return iam_propose(context, member.change, NULL, ret);
    }
    if (user->n_group_ids == LIMIT_USER_GROUPS) {
        return err_set(context->err, ERR_IAM_LIMIT_EXCEEDED,
                       "Cannot exceed quota for GroupsPerUser: %d", LIMIT_USER_GROUPS);
    }
    user->group_ids = iam_with_room(context, user->group_ids, user->n_group_ids);
    if (user->group_ids == NULL) {
        return op_no_memory(context);
    }
    user->group_ids[user->n_group_ids++] = group.entry->group->id;
    code = iam_count_member(context, member.change, group.entry, 1);
    return code == OK ? iam_save(context, &member, ret) : code;
}

/* Removing a user who is not a member succeeds. */
static enum errc leave(struct op_context *context, const void *in, struct op_command *ret) {
    struct iam_resource group, member;
    Redoubt__User *user;
    enum errc code = find_both(context, in, &group, &member);
    size_t at;

    if (code != OK) {
        return code;
    }
    user = member.entry->user;
    at = iam_text_index(user->group_ids, user->n_group_ids, group.id);
    if (at == user->n_group_ids) {
        return iam_propose(context, member.change, NULL, ret);
    }
    iam_drop(user->group_ids, &user->n_group_ids, at);
    code = iam_count_member(context, member.change, group.entry, -1);
    return code == OK ? iam_save(context, &member, ret) : code;
}

const struct op op_iam_add_user_to_group =
    IAM_WRITE("AddUserToGroup", "Add a user to a group", join,
              IAM_IN(IAM_GROUP, IAM_USER(F_REQ, 128)), ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED);
const struct op op_iam_remove_user_from_group =
    IAM_WRITE("RemoveUserFromGroup", "Remove a user from a group", leave,
              IAM_IN(IAM_GROUP, IAM_USER(F_REQ, 128)), ERR_NO_SUCH_ENTITY, ERR_IAM_LIMIT_EXCEEDED);

/* Finds the members by scanning the account's users in name order. On the first page, the scan
 * stops early once it has found as many members as the group has. */
static enum errc get(struct op_context *context, const void *in_any, void *out_any) {
    const struct iam_request *in = in_any;
    struct iam_reply *out = out_any;
    struct iam_listing users = {.kind = DIRECTORY_USER,
                                .after = in->marker,
                                .max = iam_max_items(in),
                                .is_wanted = is_member};
    struct iam_resource group;
    enum errc code = iam_find(context, in, &group);
    size_t most;

    if (code != OK) {
        return code;
    }
    most = group.entry->group->members;
    out->entity = arena_alloc(context->arena, sizeof(struct iam_entity));
    if (out->entity == NULL) {
        return op_no_memory(context);
    }
    iam_entry_out(context, group.entry, false, out->entity);
    users.arg = group.id;
    users.max = in->marker == NULL && most < users.max ? most : users.max;
    code = users.max > 0 ? iam_list(context, &users, out) : OK;
    if (in->marker == NULL && out->list.n == most) {
        out->marker = NULL;
    }
    out->list.present = true;
    out->is_truncated = (struct opt_bool){.present = true, .value = out->marker != NULL};
    return code == OK ? op_done(context) : code;
}

/* Lists the groups in the order in which the user joined them. */
static enum errc list_of_user(struct op_context *context, const void *in, void *out_any) {
    struct iam_reply *out = out_any;
    struct user_groups groups;
    struct iam_entity *items;
    struct iam_resource user;
    struct iam_span span;
    enum errc code = iam_find(context, in, &user);

    if (code == OK) {
        code = user_groups_read(context, user.entry->user, &groups);
    }
    if (code == OK) {
        code = iam_span(context, in, groups.n, out, &span);
    }
    if (code != OK) {
        return code;
    }
    items = arena_alloc(context->arena, (span.n + 1) * sizeof(*items));
    for (size_t i = 0; items != NULL && i < span.n; i++) {
        Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
        entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_GROUP;
        entry.group =
            (Redoubt__UserGroup *)(uintptr_t)groups.items[span.from + i]; /* not modified */
        iam_entry_out(context, &entry, true, &items[i]);
    }
    out->list = (struct shape_list){.present = true, .items = items, .n = span.n};
    return op_done(context);
}

const struct op op_iam_get_group =
    IAM_READ("GetGroup", "A group and the users that are in it", get, IAM_IN(IAM_GROUP, IAM_PAGE),
             IAM_OUT(IAM_ANSWER(STRUCT, entity, "Group", &iam_group_shape),
                     IAM_ANSWER(LIST, list, "Users", &iam_user_shape), IAM_PAGE_END),
             ERR_NO_SUCH_ENTITY);
const struct op op_iam_list_groups_for_user =
    IAM_READ("ListGroupsForUser", "Groups that a user is in", list_of_user,
             IAM_IN(IAM_USER(F_REQ, 128), IAM_PAGE), IAM_OUT_LIST("Groups", &iam_group_shape),
             ERR_NO_SUCH_ENTITY);
