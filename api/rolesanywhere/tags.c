/* Tags of trust anchors, profiles and revocation lists. Keys are case-sensitive. */
#include "model/tags.h"
#include "api/rolesanywhere/anywhere_resource.h"

#include <string.h>

#define TAG_PATTERN "[ a-zA-Z0-9_.:/=+@-]*"

enum { TAGS_MAX = 50 };

static bool is_tag_text(const char *text) {
    return text[strspn(text, WORD_CHARACTERS " .:/=+@-")] == '\0';
}

static const struct str_rule text_rule = {.matches = is_tag_text, .pattern = TAG_PATTERN};
static const struct str_rule key_rule = {
    .matches = is_tag_text, .pattern = TAG_PATTERN, .min = 1, .max = LIMIT_TAG_KEY};

const struct shape anywhere_tag_shape = ANYWHERE_SHAPE(
    struct op_tag,
    ANYWHERE_FIELD(struct op_tag, STR, key, "key", F_REQ, 1, LIMIT_TAG_KEY, &text_rule),
    ANYWHERE_FIELD(struct op_tag, STR, value, "value", F_REQ, 0, LIMIT_TAG_VALUE, &text_rule));

/* Returns the number of tags if the resource has no tag with this key. */
static size_t index_of(const Redoubt__AnywhereResource *resource, const char *key) {
    size_t i = 0;

    while (i < resource->n_tags && strcmp(resource->tags[i]->key, key) != 0) {
        i++;
    }
    return i;
}

enum errc anywhere_add_tags(struct op_context *context, const struct shape_list *tags,
                            Redoubt__AnywhereResource *resource) {
    const struct op_tag *items = tags->items;

    for (size_t i = 0; i < tags->n; i++) {
        const size_t at = index_of(resource, items[i].key);

        if (tag_key_is_reserved(items[i].key)) {
            return err_set(context->err, ERR_VALIDATION,
                           "The tag key %s is not allowed, because the prefix aws: is reserved.",
                           items[i].key);
        }
        if (at >= TAGS_MAX) {
            return err_set(context->err, ERR_TOO_MANY_TAGS,
                           "A resource can have at most %d tags. Remove some tags first.",
                           TAGS_MAX);
        }
        if (at == resource->n_tags) {
            resource->tags = iam_with_room(context, resource->tags, resource->n_tags++);
        }
        Redoubt__Tag *tag = op_new_tag(context->arena, items[i].key, items[i].value);

        if (resource->tags == NULL || tag == NULL) {
            return op_no_memory(context);
        }
        resource->tags[at] = tag;
    }
    return OK;
}

static enum errc tag(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    struct anywhere_item item;
    enum errc code = anywhere_find(context, in, &item);

    code = code == OK ? anywhere_add_tags(context, &in->tags, item.resource) : code;
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc untag(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    struct anywhere_item item;
    const enum errc code = anywhere_find(context, in, &item);

    for (size_t i = 0; code == OK && i < in->tag_keys.n; i++) {
        const size_t at = index_of(item.resource, in->tag_keys.items[i]);

        if (at < item.resource->n_tags) {
            iam_drop(item.resource->tags, &item.resource->n_tags, at);
        }
    }
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc list(struct op_context *context, const void *in, void *out) {
    struct anywhere_item item;
    const enum errc code = anywhere_find(context, in, &item);

    if (code != OK) {
        return code;
    }
    const size_t n = item.resource->n_tags;
    struct op_tag *items = arena_alloc(context->arena, (n + 1) * sizeof(*items));

    for (size_t i = 0; items != NULL && i < n; i++) {
        items[i] = (struct op_tag){item.resource->tags[i]->key, item.resource->tags[i]->value};
    }
    ((struct anywhere_reply *)out)->list =
        (struct shape_list){.present = true, .items = items, .n = n};
    return op_done(context);
}

#define RESOURCE(place)                                                                            \
    ANYWHERE_MEMBER(STR, resource_arn, "resourceArn", F_REQ | (place), 1, ANYWHERE_ARN_MAX, NULL)

const struct op op_rolesanywhere_tag_resource = ANYWHERE_OP(
    "TagResource", "POST /TagResource", "Add tags to a trust anchor, a profile or a CRL",
    .class = OP_WRITE, .rest.status = 201, .target = anywhere_target,
    .in = ANYWHERE_IN(RESOURCE(F_NONE), ANYWHERE_TAGS(F_REQ)),
    .errors = ERRS(ERR_ANYWHERE_NOT_FOUND, ERR_TOO_MANY_TAGS), .prepare = tag);
const struct op op_rolesanywhere_untag_resource = ANYWHERE_OP(
    "UntagResource", "POST /UntagResource", "Remove tags from a trust anchor, a profile or a CRL",
    .class = OP_WRITE, .target = anywhere_target,
    .in = ANYWHERE_IN(RESOURCE(F_NONE),
                      ANYWHERE_MEMBER(STRS, tag_keys, "tagKeys", F_REQ, 0, 200, &key_rule)),
    .errors = ERRS(ERR_ANYWHERE_NOT_FOUND), .prepare = untag);
const struct op op_rolesanywhere_list_tags_for_resource =
    ANYWHERE_OP("ListTagsForResource", "GET /ListTagsForResource",
                "The tags of a trust anchor, a profile or a CRL", .class = OP_READ,
                .target = anywhere_target, .in = ANYWHERE_IN(RESOURCE(F_IN_QUERY)),
                .out = ANYWHERE_OUT(ANYWHERE_ANSWER(LIST, list, "tags", &anywhere_tag_shape)),
                .errors = ERRS(ERR_ANYWHERE_NOT_FOUND), .read = list);
