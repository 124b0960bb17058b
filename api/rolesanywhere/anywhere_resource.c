#include "api/rolesanywhere/anywhere_resource.h"

#include "base/format.h"
#include "model/partition.h"
#include "model/secret_id.h"

#include <string.h>

enum { PAGE_MAX = 250 };

static const struct anywhere_kind *const kinds[] = {&anywhere_trust_anchors, &anywhere_profiles,
                                                    &anywhere_crls};

static const struct anywhere_kind *kind_of(enum directory_kind kind) {
    size_t i = 0;

    while (kinds[i]->kind != kind) {
        i++;
        CHECK(i < ARRAY_LEN(kinds));
    }
    return kinds[i];
}

/* --- names --- */

static bool is_id(const char *text) {
    return strlen(text) == ANYWHERE_ID &&
           op_is_made_of(text, "abcdefghijklmnopqrstuvwxyz0123456789-");
}

static bool is_name(const char *text) {
    return text[strspn(text, WORD_CHARACTERS " -")] == '\0';
}

const struct str_rule anywhere_id_rule = {
    .matches = is_id, .pattern = ".*[a-f0-9]{8}-([a-z0-9]{4}-){3}[a-z0-9]{12}.*"};
const struct str_rule anywhere_name_rule = {.matches = is_name, .pattern = "[ a-zA-Z0-9-_]*"};

const struct shape anywhere_list_shape =
    ANYWHERE_SHAPE(struct anywhere_request,
                   ANYWHERE_MEMBER(STR, next_token, "nextToken", F_IN_QUERY, 1, 10000, NULL),
                   ANYWHERE_MEMBER(INT, page_size, "pageSize", F_IN_QUERY, 1, SHAPE_NO_MAX, NULL));

bool anywhere_arn_parse(const char *text, struct anywhere_arn *ret) {
    static const char service[] = "rolesanywhere:";
    const char *at = arn_behind_partition(text);

    if (at == NULL || strncmp(at, service, strlen(service)) != 0) {
        return false;
    }
    at = strchr(at + strlen(service), ':');
    if (at == NULL || strspn(at + 1, "0123456789") != LIMIT_ACCOUNT ||
        at[1 + LIMIT_ACCOUNT] != ':') {
        return false;
    }
    memcpy(ret->account, at + 1, LIMIT_ACCOUNT);
    ret->account[LIMIT_ACCOUNT] = '\0';
    at += LIMIT_ACCOUNT + 2;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        const size_t len = strlen(kinds[i]->word);

        if (strncmp(at, kinds[i]->word, len) == 0 && at[len] == '/' && is_id(at + len + 1)) {
            ret->kind = kinds[i]->kind;
            memcpy(ret->id, at + len + 1, ANYWHERE_ID + 1);
            return true;
        }
    }
    return false;
}

/* Builds an ARN in the region that the request is signed for, which need not be the home. */
static char *new_arn(struct op_context *context, enum directory_kind kind, const char *id) {
    const char *claimed = context->claimed_region;
    const char *region =
        claimed != NULL && region_name_is_valid(claimed) ? claimed : context->region;

    return arena_printf(context->arena, "arn:%s:rolesanywhere:%s:%s:%s/%s",
                        partition_of_region(region), region, context->account, kind_of(kind)->word,
                        id);
}

/* --- finding --- */

/* Returns false if the request has a malformed ARN. */
static bool named_by(const struct op_context *context, const struct anywhere_request *in,
                     struct anywhere_arn *ret) {
    if (in->resource_arn != NULL) {
        return anywhere_arn_parse(in->resource_arn, ret);
    }
    const char *id = in->anchor_id != NULL    ? in->anchor_id
                     : in->profile_id != NULL ? in->profile_id
                                              : in->crl_id;

    ret->kind = in->anchor_id != NULL    ? DIRECTORY_TRUST_ANCHOR
                : in->profile_id != NULL ? DIRECTORY_ANYWHERE_PROFILE
                                         : DIRECTORY_REVOCATION_LIST;
    (void)format_text(ret->account, sizeof(ret->account), "%s", context->caller->account);
    (void)format_text(ret->id, sizeof(ret->id), "%s", id);
    return true;
}

static Redoubt__AnywhereResource *resource_of(const Redoubt__DirectoryEntry *entry) {
    enum directory_kind kind;

    return (Redoubt__AnywhereResource *)(uintptr_t)directory_anywhere_resource(entry, &kind);
}

enum errc anywhere_target(struct op_context *context, const void *in_any, struct op_target *ret) {
    const struct anywhere_request *in = in_any;
    Redoubt__DirectoryEntry *entry = NULL;
    struct anywhere_arn named;

    ret->arn = in->resource_arn;
    if (!named_by(context, in, &named)) {
        return OK;
    }
    if (strcmp(named.account, context->caller->account) != 0) {
        ret->account = arena_strdup(context->arena, named.account);
        return op_done(context);
    }
    const enum errc code = iam_read(context, NULL, named.kind, named.id, &entry);

    if (entry == NULL) {
        ret->arn = new_arn(context, named.kind, named.id);
        return code == OK ? op_done(context) : code;
    }
    const Redoubt__AnywhereResource *resource = resource_of(entry);

    *ret = (struct op_target){
        .arn = resource->arn, .tags = resource->tags, .n_tags = resource->n_tags};
    return code;
}

enum errc anywhere_find(struct op_context *context, const struct anywhere_request *in,
                        struct anywhere_item *ret) {
    struct anywhere_arn named;

    *ret = (struct anywhere_item){.change = context->op->class == OP_WRITE ? iam_change_new(context)
                                                                           : NULL};
    if (!named_by(context, in, &named)) {
        (void)err_set(context->err, ERR_VALIDATION,
                      "%s is not the ARN of a trust anchor, a profile or a CRL.", in->resource_arn);
        return ERR_VALIDATION;
    }
    enum errc code = op_done(context);

    if (code == OK && strcmp(named.account, context->account) == 0) {
        code = iam_read(context, ret->change, named.kind, named.id, &ret->entry);
    }
    if (code != OK) {
        return code;
    }
    if (ret->entry == NULL) {
        (void)err_set(context->err, ERR_ANYWHERE_NOT_FOUND, "Account %s has no %s with the id %s.",
                      context->account, kind_of(named.kind)->noun, named.id);
        return ERR_ANYWHERE_NOT_FOUND;
    }
    ret->resource = resource_of(ret->entry);
    return OK;
}

/* --- changing --- */

static bool count_one(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    (*(size_t *)arg)++;
    return true;
}

/* Concurrent requests can exceed the quota by their own number, as in IAM. */
static enum errc check_quota(struct op_context *context, const struct anywhere_kind *kind) {
    size_t count = 0;
    const struct iam_walk walk = {
        .kind = kind->kind, .max = kind->quota, .show = count_one, .arg = &count};
    const char *last;
    const enum errc code = iam_walk(context, &walk, &last);

    if (code != OK || count < kind->quota) {
        return code;
    }
    return err_set(context->err, ERR_VALIDATION,
                   "An account can have at most %zu %ss. Delete a %s that is no longer used.",
                   kind->quota, kind->noun, kind->noun);
}

enum errc anywhere_begin(struct op_context *context, const struct anywhere_kind *kind,
                         const struct anywhere_request *in, struct anywhere_item *ret) {
    Redoubt__AnywhereResource *resource = arena_alloc(context->arena, sizeof(*resource));
    Redoubt__DirectoryEntry *entry = arena_alloc(context->arena, sizeof(*entry));
    char *id = arena_alloc(context->arena, UUID_TEXT);

    *ret = (struct anywhere_item){iam_change_new(context), entry, resource, NULL};
    if (resource == NULL || entry == NULL || id == NULL || ret->change == NULL) {
        (void)err_default(context->err, ERR_NO_MEMORY);
        return ERR_NO_MEMORY;
    }
    redoubt__directory_entry__init(entry);
    redoubt__anywhere_resource__init(resource);
    world_uuid(context->world, id);
    id = in->chosen_id != NULL ? op_lend(in->chosen_id) : id;
    resource->account = op_lend(context->account);
    resource->id = id;
    resource->arn = new_arn(context, kind->kind, id);
    resource->name = op_lend(in->name);
    resource->has_enabled = resource->has_created_ms = resource->has_updated_ms = true;
    resource->enabled = in->enabled.value;
    resource->created_ms = resource->updated_ms = context->now_ms;
    enum errc code = iam_read(context, ret->change, kind->kind, id, &ret->replaced);

    if (ret->replaced != NULL &&
        in->chosen_id == NULL) { /* it is prepared again, with another id */
        return err_default(context->err, ERR_OUTDATED);
    }
    if (ret->replaced != NULL) {
        resource->arn = resource_of(ret->replaced)->arn;
        resource->created_ms = resource_of(ret->replaced)->created_ms;
    } else if (code == OK && kind->quota > 0) {
        code = check_quota(context, kind);
    }
    code = code == OK ? anywhere_add_tags(context, &in->tags, resource) : code;
    return code == OK ? op_done(context) : code;
}

enum errc anywhere_edit(struct op_context *context, const struct anywhere_request *in,
                        struct anywhere_item *ret) {
    const enum errc code = anywhere_find(context, in, ret);

    if (code == OK) {
        ret->resource->name = in->name != NULL ? op_lend(in->name) : ret->resource->name;
        ret->resource->updated_ms = context->now_ms;
    }
    return code;
}

enum errc anywhere_save(struct op_context *context, const struct anywhere_item *item,
                        struct op_command *ret) {
    iam_put(item->change, item->entry);
    return iam_propose(context, item->change, item->entry, ret);
}

static enum errc set_enabled(struct op_context *context, const struct anywhere_request *in,
                             bool enabled, struct op_command *ret) {
    struct anywhere_item item;
    const enum errc code = anywhere_edit(context, in, &item);

    if (code != OK) {
        return code;
    }
    item.resource->enabled = enabled;
    return anywhere_save(context, &item, ret);
}

enum errc anywhere_enable(struct op_context *context, const void *in, struct op_command *ret) {
    return set_enabled(context, in, true, ret);
}

enum errc anywhere_disable(struct op_context *context, const void *in, struct op_command *ret) {
    return set_enabled(context, in, false, ret);
}

/* --- replies --- */

static void describe(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                     struct anywhere_detail *ret) {
    enum directory_kind kind;
    const Redoubt__AnywhereResource *resource = directory_anywhere_resource(entry, &kind);

    *ret = (struct anywhere_detail){.id = resource->id,
                                    .arn = resource->arn,
                                    .name = resource->name,
                                    .enabled = op_bool(resource->enabled),
                                    .created = op_int(resource->created_ms),
                                    .updated = op_int(resource->updated_ms)};
    kind_of(kind)->describe(context, entry, ret);
}

static enum errc reply_with(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                            struct anywhere_reply *out) {
    out->detail = arena_alloc(context->arena, sizeof(struct anywhere_detail));
    if (out->detail != NULL) {
        describe(context, entry, out->detail);
    }
    return op_done(context);
}

enum errc anywhere_reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                         void *out) {
    context->target = resource_of(context->made)->arn; /* a new resource had no ARN before */
    return reply_with(context, context->made, out);
}

enum errc anywhere_get(struct op_context *context, const void *in, void *out) {
    struct anywhere_item item;
    const enum errc code = anywhere_find(context, in, &item);

    return code == OK ? reply_with(context, item.entry, out) : code;
}

static bool show(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry) {
    struct shape_list *list = arg;
    const Redoubt__DirectoryEntry *copy = iam_copy(context, entry);

    if (copy != NULL) {
        describe(context, copy, (struct anywhere_detail *)list->items + list->n++);
    }
    return true;
}

enum errc anywhere_list(struct op_context *context, const struct anywhere_kind *kind,
                        const struct anywhere_request *in, struct anywhere_reply *out) {
    const bool is_short = in->page_size.present && in->page_size.value < PAGE_MAX;
    const struct iam_walk walk = {.kind = kind->kind,
                                  .after = in->next_token,
                                  .max = is_short ? (size_t)in->page_size.value : PAGE_MAX,
                                  .show = show,
                                  .arg = &out->list};

    if (in->next_token != NULL && !is_id(in->next_token)) {
        return err_set(context->err, ERR_VALIDATION,
                       "nextToken must be the nextToken of the previous response.");
    }
    out->list.present = true;
    out->list.items = arena_alloc(context->arena, walk.max * sizeof(struct anywhere_detail));
    return out->list.items != NULL ? iam_walk(context, &walk, &out->next_token)
                                   : op_no_memory(context);
}
