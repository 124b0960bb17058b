#include "api/iam/iam_replies.h"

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
        out->type = "PermissionsBoundaryPolicy";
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
        const bool is_own = iam_policy_is_own(policy); /* AWS managed policies have no counts */
        ret->version = iam_version_id(context, policy->default_version);
        ret->attachments = (struct opt_int){.present = is_own, .value = policy->attachments};
        ret->boundaries = (struct opt_int){.present = is_own, .value = policy->boundaries};
        ret->is_attachable = (struct opt_bool){.present = true, .value = true};
        ret->description = policy->description;
        ret->changed = op_time(policy->has_changed_ms, policy->changed_ms);
    }
}

static enum errc show(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                      struct iam_reply *out) {
    out->entity = arena_alloc(context->arena, sizeof(struct iam_entity));
    if (out->entity != NULL) {
        iam_entry_out(context, entry, false, out->entity);
    }
    return op_done(context);
}

enum errc iam_get(struct op_context *context, const void *in, void *out) {
    struct iam_resource resource;
    enum errc code = iam_find(context, in, &resource);

    return code == OK ? show(context, resource.entry, out) : code;
}

enum errc iam_reply_entry(struct op_context *context, const void *in, const Redoubt__Result *result,
                          void *out) {
    return show(context, context->made, out);
}
