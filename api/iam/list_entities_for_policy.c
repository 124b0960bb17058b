/* ListEntitiesForPolicy: lists the groups, users and roles that use a managed policy, each in name
 * order. It scans all entities of the account, a page at a time. The pagination Marker consists of
 * a prefix for the entity kind and the last name scanned. The name is empty at the start of a
 * kind. */
#include "api/iam/iam_policies.h"
#include "api/iam/iam_resources.h"
#include "model/partition.h"

#include <stddef.h>
#include <string.h>

static const char *const filters[] = {
    "User", "Role", "Group", "LocalManagedPolicy", "AWSManagedPolicy", NULL};
static const struct str_rule kind_rule = {.values = filters};

struct page {
    const struct iam_request *in;
    struct iam_entity *items;
    size_t n;
};

static bool has_policy(const struct iam_request *in, const Redoubt__Permissions *permissions) {
    bool wants_attached = in->usage == NULL || strcmp(in->usage, "PermissionsPolicy") == 0;
    bool wants_boundary = in->usage == NULL || !wants_attached;

    if (permissions == NULL) {
        return false;
    }
    for (size_t i = 0; i < permissions->n_attached && wants_attached; i++) {
        if (arn_is_same(permissions->attached[i], in->arn)) {
            return true;
        }
    }
    return wants_boundary && permissions->boundary != NULL &&
           arn_is_same(permissions->boundary, in->arn);
}

static bool show(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    const struct iam_resource of = iam_resource_of(entry);
    struct page *page = arg;
    const char *prefix = page->in->path_prefix != NULL ? page->in->path_prefix : "/";

    if (!has_policy(page->in, of.permissions) || strncmp(of.path, prefix, strlen(prefix)) != 0) {
        return false;
    }
    page->items[page->n++] = (struct iam_entity){.name = arena_strdup(context->arena, of.name),
                                                 .id = arena_strdup(context->arena, of.id)};
    return true;
}

/* The kinds, in the order in which they are scanned. */
static const struct kind {
    enum directory_kind kind;
    const char *filter;
    const char *marker; /* the prefix of a Marker */
    size_t list;        /* the list's offset in struct iam_reply */
} kinds[] = {
    {DIRECTORY_GROUP, "Group", "group/", offsetof(struct iam_reply, groups)},
    {DIRECTORY_USER, "User", "user/", offsetof(struct iam_reply, list)},
    {DIRECTORY_ROLE, "Role", "role/", offsetof(struct iam_reply, roles)},
};

static bool begins(const struct iam_request *in, const struct kind *kind) {
    return in->marker != NULL && strncmp(in->marker, kind->marker, strlen(kind->marker)) == 0;
}

/* Returns the name in the Marker, or NULL if the scan of this kind starts at the beginning. */
static const char *seen_last(const struct iam_request *in, const struct kind *kind) {
    const char *name = begins(in, kind) ? in->marker + strlen(kind->marker) : "";

    return name[0] != '\0' ? name : NULL;
}

static enum errc show_kind(struct op_context *context, const struct iam_request *in,
                           const struct kind *kind, size_t max, struct shape_list *ret,
                           const char **ret_marker) {
    struct page page = {.in = in,
                        .items = arena_alloc(context->arena, (max + 1) * sizeof(*page.items))};
    const struct iam_walk walk = {
        .kind = kind->kind, .after = seen_last(in, kind), .max = max, .show = show, .arg = &page};
    const char *last = NULL;
    enum errc code = page.items != NULL ? iam_walk(context, &walk, &last) : op_no_memory(context);

    *ret = (struct shape_list){.present = true, .items = page.items, .n = page.n};
    *ret_marker = last != NULL ? arena_printf(context->arena, "%s%s", kind->marker, last) : NULL;
    return code;
}

static size_t first_kind(const struct iam_request *in) {
    size_t i = 0;

    while (i < ARRAY_LEN(kinds) && !begins(in, &kinds[i])) {
        i++;
    }
    return i < ARRAY_LEN(kinds) ? i : 0;
}

static enum errc look(struct op_context *context, const void *in_any, void *out_any) {
    const struct iam_request *in = in_any;
    struct iam_reply *out = out_any;
    size_t room = iam_max_items(in);
    Redoubt__DirectoryEntry *entry = NULL;
    enum errc code = iam_policy_find(context, NULL, in->arn, &entry);

    out->groups.present = out->list.present = out->roles.present = true;
    for (size_t i = first_kind(in); i < ARRAY_LEN(kinds) && code == OK && out->marker == NULL;
         i++) {
        struct shape_list *list = (void *)((char *)out + kinds[i].list);
        if (in->entities != NULL && strcmp(in->entities, kinds[i].filter) != 0) {
            continue;
        }
        if (room == 0) {
            out->marker = kinds[i].marker;
            break;
        }
        code = show_kind(context, in, &kinds[i], room, list, &out->marker);
        room -= list->n;
    }
    out->is_truncated = (struct opt_bool){.present = true, .value = out->marker != NULL};
    return code == OK ? op_done(context) : code;
}

const struct op op_iam_list_entities_for_policy = IAM_READ(
    "ListEntitiesForPolicy",
    "Groups, users and roles that have a managed policy attached or as their boundary", look,
    IAM_IN(IAM_ARN, IAM_WORD(entities, "EntityFilter", &kind_rule), IAM_PATH_PREFIX(&iam_path_rule),
           IAM_USAGE, IAM_PAGE),
    IAM_OUT(IAM_ANSWER(LIST, groups, "PolicyGroups", &iam_group_name_shape),
            IAM_ANSWER(LIST, list, "PolicyUsers", &iam_user_name_shape),
            IAM_ANSWER(LIST, roles, "PolicyRoles", &iam_role_name_shape), IAM_PAGE_END),
    ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT);
