#include "api/iam/iam_replies.h"

#include "api/iam/aws_policy_uses.h"
#include "api/iam/iam_policies.h"
#include "api/iam/iam_resources.h"

#include <string.h>

static bool is_unreserved(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           (c != '\0' && strchr("-._~", c) != NULL);
}

const char *iam_document_out(struct op_context *context, const char *document) {
    static const char digits[] = "0123456789ABCDEF";
    size_t len = 0;
    char *out;

    if (document == NULL) {
        return NULL;
    }
    out = arena_alloc(context->arena, 3 * strlen(document) + 1);
    if (out == NULL) {
        return NULL;
    }
    for (const char *at = document; *at != '\0'; at++) {
        unsigned char byte = (unsigned char)*at;
        if (is_unreserved(*at)) {
            out[len++] = *at;
        } else {
            out[len++] = '%';
            out[len++] = digits[byte >> 4];
            out[len++] = digits[byte & 15];
        }
    }
    return out;
}

struct shape_list iam_tags_out(struct op_context *context, Redoubt__Tag *const *tags, size_t n) {
    struct op_tag *out = n > 0 ? arena_alloc(context->arena, n * sizeof(*out)) : NULL;

    if (out == NULL) {
        return (struct shape_list){0};
    }
    for (size_t i = 0; i < n; i++) {
        out[i] = (struct op_tag){.key = tags[i]->key, .value = tags[i]->value};
    }
    return (struct shape_list){.present = true, .items = out, .n = n};
}

static struct iam_entity *boundary_out(struct op_context *context,
                                       const Redoubt__Permissions *permissions) {
    struct iam_entity *out;

    if (permissions == NULL || permissions->boundary == NULL) {
        return NULL;
    }
    out = arena_alloc(context->arena, sizeof(*out));
    if (out != NULL) {
        out->type = "Policy";
        out->arn = iam_arn_shown(context, permissions->boundary);
    }
    return out;
}

void iam_entry_out(struct op_context *context, const Redoubt__DirectoryEntry *entry, bool is_listed,
                   struct iam_entity *ret) {
    const struct iam_resource from = iam_resource_of(entry);

    *ret = (struct iam_entity){
        .path = from.path,
        .name = from.name,
        .id = from.id,
        .arn = iam_arn(context, from.account, from.word, from.path, from.name),
        .created = from.created,
    };
    if (!is_listed) {
        ret->boundary = boundary_out(context, from.permissions);
        ret->tags = from.tags != NULL ? iam_tags_out(context, *from.tags, *from.n_tags)
                                      : (struct shape_list){0};
    }
    if (from.kind == DIRECTORY_ROLE) {
        ret->document = iam_document_out(context, entry->role->trust_policy);
        ret->description = entry->role->description;
        ret->max_session =
            (struct opt_int){.present = true, .value = entry->role->max_session_seconds};
    } else if (from.kind == DIRECTORY_POLICY) {
        const Redoubt__ManagedPolicy *policy = entry->policy;
        ret->version = iam_version_id(context, policy->default_version);
        ret->attachments = op_int(policy->attachments);
        ret->boundaries = op_int(policy->boundaries);
        ret->is_attachable = (struct opt_bool){.present = true, .value = true};
        ret->description = policy->description;
        ret->changed = op_time(policy->has_changed_ms, policy->changed_ms);
    }
}

/* Works like iam_entry_out, and also reads the role of an instance profile. */
static enum errc describe(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                          bool is_listed, struct iam_entity *ret) {
    Redoubt__DirectoryEntry *role = NULL;
    enum errc code = OK;

    iam_entry_out(context, entry, is_listed, ret);
    ret->roles.present = entry->who_case == REDOUBT__DIRECTORY_ENTRY__WHO_INSTANCE_PROFILE;
    if (ret->roles.present && entry->instance_profile->role != NULL) {
        code = iam_read(context, NULL, DIRECTORY_ROLE, entry->instance_profile->role, &role);
    }
    if (code != OK || role == NULL) { /* the role may not have replicated to this region yet */
        return code;
    }
    ret->roles.items = arena_alloc(context->arena, sizeof(struct iam_entity));
    if (ret->roles.items == NULL) {
        return op_no_memory(context);
    }
    iam_entry_out(context, role, true, ret->roles.items);
    ret->roles.n = 1;
    return OK;
}

struct page {
    const struct iam_listing *listing;
    struct iam_entity *items;
    size_t n;
    enum errc code;
};

static bool add_entry(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    struct page *page = arg;
    const Redoubt__DirectoryEntry *copy;

    if (page->code != OK || !page->listing->is_wanted(page->listing->arg, entry)) {
        return false;
    }
    copy = iam_copy(context, entry);
    page->code = copy != NULL ? describe(context, copy, true, &page->items[page->n++])
                              : op_no_memory(context);
    return true;
}

enum errc iam_list(struct op_context *context, const struct iam_listing *listing,
                   struct iam_reply *out) {
    struct page page = {.listing = listing,
                        .items = arena_alloc(context->arena, listing->max * sizeof(*page.items))};
    const struct iam_walk walk = {.kind = listing->kind,
                                  .after = listing->after,
                                  .max = listing->max,
                                  .show = add_entry,
                                  .arg = &page};
    const enum errc code =
        page.items != NULL ? iam_walk(context, &walk, &out->marker) : op_no_memory(context);

    out->list = (struct shape_list){.present = true, .items = page.items, .n = page.n};
    out->is_truncated = (struct opt_bool){.present = true, .value = out->marker != NULL};
    return code == OK ? page.code : code;
}

static enum errc show(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                      struct iam_reply *out) {
    struct iam_entity *entity = arena_alloc(context->arena, sizeof(*entity));
    const enum errc code =
        entity != NULL ? describe(context, entry, false, entity) : op_no_memory(context);

    out->entity = entity;
    return code == OK ? op_done(context) : code;
}

static enum errc show_of_aws(struct op_context *context, const struct iam_request *in,
                             const struct aws_policy_uses *uses, struct iam_reply *out) {
    Redoubt__DirectoryEntry *entry = NULL;
    const enum errc code = iam_policy_find(context, NULL, in->arn, &entry);

    if (code != OK) {
        return code;
    }
    aws_policy_uses_fill(uses, in->arn, entry->policy);
    return show(context, entry, out);
}

enum errc iam_get(struct op_context *context, const void *in, void *out) {
    struct iam_resource resource;
    enum errc code = iam_find(context, in, &resource);

    if (code == OK && resource.kind == DIRECTORY_POLICY &&
        !iam_policy_is_own(resource.entry->policy)) {
        return aws_policy_uses_count(context, in, out, show_of_aws);
    }
    code = code == OK ? show(context, resource.entry, out) : code;
    return code == OK && resource.kind == DIRECTORY_ROLE
               ? iam_role_last_used(context, resource.entry, ((struct iam_reply *)out)->entity)
               : code;
}

enum errc iam_reply_entry(struct op_context *context, const void *in, const Redoubt__Result *result,
                          void *out) {
    return show(context, context->made, out);
}
