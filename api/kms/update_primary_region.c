/* UpdatePrimaryRegion: makes a replica key the primary key.
 *
 * The replica key's region authorizes the caller and takes over. This region then learns of that
 * from the response, or else in the next exchange. Two primaries do no harm meanwhile, because the
 * changes of both are merged (storage/kms_regions.h).
 *
 * Unlike in AWS, a replica key can also take over by itself if its primary key is gone. */
#include "api/access/authorize.h"
#include "api/kms/op_kms_regions.h"
#include "storage/related_keys.h"

#include <string.h>

#define IN(X)                                                                                      \
    KMS_KEY_ITSELF(X)                                                                              \
    KMS_REGION(X, "PrimaryRegion")

OP_IN(IN)
OP_WRITES(in)

const struct op op_kms_update_primary_region = {
    WRITES(kms, "UpdatePrimaryRegion", in),
    .summary = "Make a replica of a multi-Region key its primary key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_DISABLED, ERR_KMS_INVALID_STATE,
                   ERR_KMS_UNSUPPORTED),
};

/* --- In the replica key's region --- */

/* A rotation waits until the primary has heard from every region of the key, so it would never end
 * at a primary that cannot talk to one of them. A pause is temporary, so it is accepted. */
static enum errc check_other_regions(struct op_context *context, const Redoubt__Key *key) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < key->multi_region->n_regions; i++) {
        const Redoubt__KeyRegion *entry = key->multi_region->regions[i];
        if (strcmp(entry->name, context->region) != 0 && kms_region_counts(context->view, entry) &&
            !peer_regions_is_paused(context->regions, entry->name)) {
            code = kms_check_region(context, entry->name);
        }
    }
    return code;
}

enum errc kms_take_over(struct op_context *context, const void *in, const char *from,
                        const Redoubt__SharedKey *shared, struct op_command *ret) {
    const struct kms_site site = kms_site_of(context);
    Redoubt__Key *key = NULL;
    enum errc code = kms_authorize(context, in, context->op->iam_action, shared->key->id);

    code = code == OK ? kms_find_named(context, shared->key->id, F_NO_ALIAS, &key) : code;
    code = code == OK ? kms_check_use(context, key, NULL, &(struct str_list){0}, false) : code;
    code = code == OK ? kms_make_changeable(context, &key) : code;
    code = code == OK ? shared_key_accept(&site, key, from, shared) : code;
    if (code != OK) {
        return code;
    }
    if (kms_is_primary(key, from)) {
        code = check_other_regions(context, key);
        kms_regions_take_over(&site, key, context->caller->arn);
    } else if (!kms_is_primary(key, context->region)) {
        struct op_context there = *context;
        there.region = from;
        return kms_refuse_replica(&there, key);
    }
    return code == OK ? kms_put(context, key, false, ret) : code;
}

/* --- In the region that the client calls --- */

static enum errc replace_lost_primary(struct op_context *context, const struct in *in,
                                      Redoubt__Key *key, struct op_command *ret) {
    const struct kms_site site = kms_site_of(context);

    if (key->multi_region == NULL || strcmp(in->region, context->region) != 0 ||
        kms_region_counts(context->view, kms_region_find(key, key->multi_region->primary))) {
        return kms_refuse_replica(context, key);
    }
    if (key->state == REDOUBT__KEY_STATE__KEY_CREATING) {
        key->state = REDOUBT__KEY_STATE__KEY_ENABLED;
    }
    const enum errc code = kms_check_use(context, key, NULL, &(struct str_list){0}, false);

    kms_regions_take_over(&site, key, context->caller->arn);
    return code == OK ? kms_put(context, key, false, ret) : code;
}

static enum errc lacks_replica(struct op_context *context, const Redoubt__Key *key,
                               const char *region) {
    return err_set(context->err, ERR_KMS_NOT_FOUND,
                   "The key %s has no replica in %s. Create one with ReplicateKey.", key->id,
                   region);
}

static enum errc ask_replica(struct op_context *context, const struct in *in,
                             const Redoubt__Key *key, struct op_command *ret) {
    enum errc code = kms_check_use(context, key, NULL, &(struct str_list){0}, false);

    if (code != OK || strcmp(in->region, context->region) == 0) {
        return code != OK ? code : kms_put(context, key, false, ret);
    }
    if (!kms_region_counts(context->view, kms_region_find(key, in->region))) {
        return lacks_replica(context, key, in->region);
    }
    code = kms_check_region(context, in->region);
    return code == OK ? kms_call_region(context, in->region, key, NULL, in, ret) : code;
}

/* The primary of the key's failover group checks both regions' keys. */
static enum errc move_in_group(struct op_context *context, const struct in *in, Redoubt__Key *key,
                               struct op_command *ret) {
    struct op_context there = kms_context_in(context, in->region);
    const struct kms_site site = kms_site_of(&there);
    const bool has_primary = key_part_of(key, key->multi_region->primary) != NULL;

    if (!kms_is_primary(key, kms_region(context)) &&
        (has_primary || strcmp(in->region, kms_region(context)) != 0)) {
        return kms_refuse_replica(context, key);
    }
    enum errc code = kms_check_use(context, key, NULL, &(struct str_list){0}, false);

    if (code == OK && !key_select(key, in->region)) {
        code = lacks_replica(context, key, in->region);
    }
    code = code == OK ? kms_authorize(&there, in, context->op->iam_action, key->id) : code;
    code = code == OK ? kms_check_use(&there, key, NULL, &(struct str_list){0}, false) : code;
    kms_regions_take_over(&site, key, context->caller->arn);
    return code == OK ? kms_put(context, key, false, ret) : code;
}

static enum errc prepare(struct op_context *context, const struct in *in, struct op_command *ret) {
    const Redoubt__Key *theirs = NULL;
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_key(context, in, &key);

    code = code == OK ? kms_make_changeable(context, &key) : code;
    if (code != OK) {
        return code;
    }
    if (key->region != NULL) {
        return move_in_group(context, in, key, ret);
    }
    if (context->n_answers > 0) {
        code = kms_merge_answer(context, in->region, key, &theirs);
        return code == OK ? kms_put(context, key, false, ret) : code;
    }
    return kms_is_primary(key, context->region) ? ask_replica(context, in, key, ret)
                                                : replace_lost_primary(context, in, key, ret);
}
