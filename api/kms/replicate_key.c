/* ReplicateKey: creates a key with the id and the material of a primary key in another region.
 *
 * 1. The other region authorizes the caller, and stores the replica key in the state Creating.
 * 2. This region stores that the replica key exists. From then on, each rotation waits for it.
 * 3. This region reports that to the other region, which enables the replica key.
 *
 * If the request fails after step 1, the regions complete it in their next exchange
 * (jobs/key_syncer.h). A key that a failover group owns needs only one command at its primary. */
#include "api/access/authorize.h"
#include "api/kms/op_kms_regions.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/related_keys.h"

#include <string.h>

#define IN(X)                                                                                      \
    KMS_KEY_ITSELF(X)                                                                              \
    KMS_REGION(X, "ReplicaRegion")                                                                 \
    KMS_POLICY(X, F_NONE)                                                                          \
    X(STR, description, "Description", F_NONE, 0, LIMIT_KEY_DESCRIPTION, NULL)                     \
    OP_OF(X, LIST, tags, "Tags", kms_tag_shape)

#define OUT(X)                                                                                     \
    OP_OF(X, STRUCT, metadata, "ReplicaKeyMetadata", kms_key_metadata_shape)                       \
    OP_PLAIN(X, STR, policy, "ReplicaPolicy")                                                      \
    OP_OF(X, LIST, tags, "ReplicaTags", kms_tag_shape)

OP_IN(IN)
OP_OUT(OUT)
OP_WRITES(in)
static op_reply_fn reply;

const struct op op_kms_replicate_key = {
    WRITES(kms, "ReplicateKey", in),
    .summary = "Create a replica of a multi-Region key in another region",
    .resource = RESOURCE_KEY,
    .out = &out_shape,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_DISABLED, ERR_KMS_INVALID_STATE,
                   ERR_KMS_UNSUPPORTED, ERR_KMS_ALREADY_EXISTS, ERR_KMS_MALFORMED_POLICY,
                   ERR_KMS_LIMIT_EXCEEDED, ERR_KMS_TAG),
    .reply = reply,
};

static enum errc already_exists(struct op_context *context, const Redoubt__Key *key) {
    return kms_refuse(context, ERR_KMS_ALREADY_EXISTS, key, "already exists.");
}

/* --- In the replica key's region --- */

static enum errc authorize_creation(struct op_context *context, const struct in *in) {
    struct access_question question = {.action = "kms:CreateKey", .shape = &in_shape, .in = in};
    const enum errc code = authorize(context, &question);

    question.action = "kms:TagResource";
    return code == OK && in->tags.n > 0 ? authorize(context, &question) : code;
}

enum errc kms_create_replica(struct op_context *context, const void *in_any, const char *from,
                             const Redoubt__SharedKey *shared, struct op_command *ret) {
    const struct in *in = in_any;
    const struct kms_site site = kms_site_of(context);
    Redoubt__Key *key = NULL;
    enum errc code = authorize_creation(context, in);

    code = code == OK ? kms_site_read(&site, shared->key->id, &key) : code;
    if (code != OK || key != NULL) {
        return code != OK ? code : already_exists(context, key);
    }
    key = kms_regions_empty_key(&site, shared->key->id);
    code = key != NULL ? shared_key_accept(&site, key, from, shared) : ERR_NO_MEMORY;
    code = code == OK ? kms_regions_join(&site, key, context->caller->arn) : code;
    code = code == OK ? kms_set_tags(context, &in->tags, key) : code;
    if (code == OK && in->policy != NULL) {
        code = kms_check_policy(context, key, in->policy, in->bypass.value);
    }
    if (code != OK) {
        return code;
    }
    key->state = REDOUBT__KEY_STATE__KEY_CREATING;
    key->description = op_lend(in->description);
    key->policy = op_lend(in->policy);
    return kms_put(context, key, true, ret);
}

/* --- In the primary of the key's failover group --- */

static enum errc check_member(struct op_context *context, const Redoubt__Key *key,
                              const char *region) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(context->view, &groups);
    const Redoubt__Group *group = groups_find_owner(groups, key);

    if (code != OK || group == NULL) {
        return err_default(context->err, code != OK ? code : ERR_NOT_PRIMARY);
    }
    if (!group_has_name(group->config, region)) {
        return err_set(context->err, ERR_KMS_UNSUPPORTED,
                       "The key belongs to the failover group %s, and %s is not a member. To add "
                       "that region, run: redoubt protect",
                       group->config->name, region);
    }
    return OK;
}

static enum errc add_related_key(struct op_context *context, const struct in *in, Redoubt__Key *key,
                                 struct op_command *ret) {
    struct op_context there = kms_context_in(context, in->region);
    const struct kms_site site = kms_site_of(&there);
    Redoubt__Key *part = arena_alloc(context->arena, sizeof(*part));
    Redoubt__Key **related =
        arena_alloc(context->arena, (key->n_related + 1) * sizeof(Redoubt__Key *));
    struct out *out = arena_alloc(context->arena, sizeof(*out));
    enum errc code = check_member(context, key, in->region);

    code = code == OK ? authorize_creation(&there, in) : code;
    if (code == OK && (key_part_of(key, in->region) != NULL || key_awaits_part(key, in->region))) {
        code = already_exists(&there, key);
    }
    code = code == OK ? kms_make_changeable(context, &key) : code;
    if (code != OK || part == NULL || related == NULL || out == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    redoubt__key__init(part);
    part->region = op_lend(in->region);
    FIELD_SET(part, state, REDOUBT__KEY_STATE__KEY_ENABLED);
    FIELD_SET(part, created_ms, context->now_ms);
    for (size_t i = 0; i < key->n_related; i++) {
        related[i] = key->related[i];
    }
    related[key->n_related++] = part;
    key->related = related;
    key_swap_parts(key, part);
    code = kms_regions_join(&site, key, context->caller->arn);
    code = code == OK ? kms_set_tags(&there, &in->tags, key) : code;
    if (code == OK && in->policy != NULL) {
        code = kms_check_policy(&there, key, in->policy, in->bypass.value);
    }
    key->description = op_lend(in->description);
    key->policy = op_lend(in->policy);
    *out = (struct out){
        .metadata = kms_metadata(&there, key), .policy = kms_policy(&there, key), .tags = in->tags};
    code = code == OK ? kms_put(context, key, false, ret) : code;
    ret->made = out;
    return code == OK ? op_done(context) : code;
}

/* --- In the primary key's region --- */

static enum errc ask_for_replica(struct op_context *context, const struct in *in,
                                 struct op_command *ret) {
    static const Redoubt__Key nothing = REDOUBT__KEY__INIT;
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_enabled(context, in, &key);

    if (code != OK) {
        return code;
    }
    if (!kms_is_primary(key, kms_region(context))) {
        return kms_refuse(context, ERR_KMS_UNSUPPORTED, key, "is not a multi-region primary key.");
    }
    if (strcmp(in->region, kms_region(context)) == 0) {
        return already_exists(context, key);
    }
    if (key->region != NULL) {
        return add_related_key(context, in, key, ret);
    }
    code = kms_check_region(context, in->region);
    return code == OK ? kms_call_region(context, in->region, key, &nothing, in, ret) : code;
}

static enum errc list_replica(struct op_context *context, const struct in *in, Redoubt__Key *key,
                              struct op_command *ret) {
    const Redoubt__KeyRegion *entry = kms_region_find(key, in->region);
    const uint64_t listed = entry != NULL ? entry->generation : 0;
    const Redoubt__Key *theirs = NULL;
    enum errc code = kms_merge_answer(context, in->region, key, &theirs);

    if (code != OK) {
        return code;
    }
    if (listed >= kms_region_find(theirs, in->region)->generation) {
        return kms_call_region(context, in->region, key, theirs, NULL, ret);
    }
    code = kms_put(context, key, false, ret);
    ret->prerequisite = true;
    return code;
}

/* The replica key exists even if the last call has failed. The reply then shows it as Creating. */
static enum errc finish(struct op_context *context, const struct in *in, Redoubt__Key *key,
                        struct op_command *ret) {
    Redoubt__Key *merged = key;
    const Redoubt__Key *theirs = NULL;
    struct out *out = arena_alloc(context->arena, sizeof(*out));
    struct op_context there = *context;

    if (out == NULL || kms_make_changeable(context, &merged) != OK) {
        return op_no_memory(context);
    }
    if (kms_merge_answer(context, in->region, merged, &theirs) == OK) {
        key = merged;
    }
    const Redoubt__Key replica = {.id = key->id,
                                  .state = theirs != NULL ? theirs->state
                                                          : REDOUBT__KEY_STATE__KEY_CREATING,
                                  .has_created_ms = true,
                                  .created_ms = context->now_ms,
                                  .description = op_lend(in->description),
                                  .is_customers = true,
                                  .policy = op_lend(in->policy),
                                  .multi_region = key->multi_region};

    context->err->code = OK;
    there.region = there.signed_region = in->region;
    *out = (struct out){.metadata = kms_metadata(&there, &replica),
                        .policy = kms_policy(&there, &replica),
                        .tags = in->tags};
    const enum errc code = kms_put(context, key, false, ret);

    ret->made = out;
    return code;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    Redoubt__Key *key = NULL;

    if (context->n_answers == 0) {
        return ask_for_replica(context, in, ret);
    }
    enum errc code = kms_find_key(context, in, &key);

    code = code == OK ? kms_make_changeable(context, &key) : code;
    if (code != OK) {
        return code;
    }
    return context->n_answers == 1 ? list_replica(context, in, key, ret)
                                   : finish(context, in, key, ret);
}

static enum errc reply(struct op_context *context, const void *in, const Redoubt__Result *result,
                       void *out) {
    *(struct out *)out = *(const struct out *)context->made;
    return OK;
}
