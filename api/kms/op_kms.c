#include "api/kms/op_kms.h"

#include "api/access/authorize.h"
#include "api/access/group_access.h"
#include "api/access/page_token.h"
#include "api/kms/op_kms_grants.h"
#include "model/partition.h"
#include "model/tags.h"
#include "state/commands/state.h"
#include "storage/kms.h"
#include "storage/kms_regions.h"
#include "storage/related_keys.h"

#include <stdio.h>
#include <string.h>

/* --- Aliases -------------------------------------------------------------------------------- */

/* An alias has no policy: the caller's own have to allow it. */
enum errc kms_authorize_alias(struct op_context *context, const void *in, const char *action,
                              const char *alias) {
    struct access_question question = {.action = action,
                                       .target = {.arn = kms_alias_arn(context, alias)},
                                       .shape = context->op->in,
                                       .in = in};
    struct alias_targets targets;
    Redoubt__Key *key = NULL;
    const enum errc code = view_alias_targets(context->view, context->account, alias, &targets);

    if (code != OK) {
        return err_default(context->err, code);
    }
    /* A region without a target of its own would change the alias of other regions. */
    const bool is_own = targets.n == 0 || strcmp(context->op->name, "CreateAlias") == 0 ||
                        alias_targets_find(&targets, kms_region(context)) != NULL;

    /* The operation itself reports a missing key. */
    if (kms_find_key(context, in, &key) == OK) {
        question.target.is_group_key = key->group != NULL && !key->group->is_released &&
                                       !(is_own && group_key_is_at_home(key, kms_region(context)));
    }
    context->err->code = OK;
    return question.target.arn != NULL ? authorize(context, &question) : op_no_memory(context);
}

enum errc kms_check_alias(struct op_context *context, const void *in, const char *alias) {
    if (strncmp(alias, "alias/", 6) != 0) {
        return err_set(context->err, ERR_VALIDATION,
                       "Alias must start with the prefix \"alias/\". Please see "
                       "https://docs.aws.amazon.com/kms/latest/developerguide/kms-alias.html");
    }
    if (strncmp(alias, "alias/aws/", 10) == 0) {
        return err_set(context->err, ERR_ACCESS_DENIED,
                       "User: %s is not authorized to perform: %s on resource: "
                       "arn:%s:kms:%s:%s:%s: aliases that begin with alias/aws/ are reserved",
                       context->caller->arn, context->op->iam_action,
                       partition_of_region(kms_region(context)), kms_region(context),
                       context->account, alias);
    }
    if (alias[strlen("alias/")] == '\0' || strchr(alias, ':') != NULL) {
        return err_set(context->err, ERR_VALIDATION, "%s contains invalid characters for an alias",
                       alias);
    }
    return kms_authorize_alias(context, in, context->op->iam_action, alias);
}

/* --- What may be done with it --------------------------------------------------------------- */

enum errc kms_check_customers(struct op_context *context, const Redoubt__Key *key) {
    if (key->is_customers) {
        return OK;
    }
    return err_set(context->err, ERR_ACCESS_DENIED,
                   "User: %s is not authorized to perform: %s on resource: "
                   "arn:%s:kms:%s:%s:key/%s because no resource-based policy allows the %s action",
                   context->caller->arn, context->op->iam_action,
                   partition_of_region(kms_region(context)), kms_region(context), context->account,
                   key->id, context->op->iam_action);
}

enum errc kms_check_changeable(struct op_context *context, const Redoubt__Key *key) {
    enum errc code = kms_check_customers(context, key);

    if (code != OK || !kms_is_scheduled(key)) {
        return code;
    }
    return kms_refuse(context, ERR_KMS_INVALID_STATE, key,
                      key->has_deletion_ms ? "is pending deletion."
                                           : "is pending replica deletion.");
}

static enum errc check_created(struct op_context *context, const Redoubt__Key *key) {
    return key->state == REDOUBT__KEY_STATE__KEY_CREATING
               ? kms_refuse(context, ERR_KMS_INVALID_STATE, key, "is creating.")
               : OK;
}

enum errc kms_find_changeable(struct op_context *context, const void *in, Redoubt__Key **ret) {
    enum errc code = kms_find_key(context, in, ret);

    return code == OK ? kms_check_changeable(context, *ret) : code;
}

static enum errc check_enabled(struct op_context *context, const Redoubt__Key *key) {
    enum errc code = kms_check_changeable(context, key);

    code = code == OK ? check_created(context, key) : code;
    return code == OK && key->state != REDOUBT__KEY_STATE__KEY_ENABLED
               ? kms_refuse(context, ERR_KMS_DISABLED, key, "is disabled.")
               : code;
}

enum errc kms_find_enabled(struct op_context *context, const void *in, Redoubt__Key **ret) {
    enum errc code = kms_find_key(context, in, ret);

    return code == OK ? check_enabled(context, *ret) : code;
}

enum errc kms_check_use(struct op_context *context, const Redoubt__Key *key, const char *algorithm,
                        const struct str_list *grant_tokens, bool is_dry_run) {
    enum errc code = check_enabled(context, key);

    if (code == OK) {
        code = kms_check_grant_tokens(context, grant_tokens);
    }
    if (code != OK) {
        return code;
    }
    if (algorithm != NULL && strcmp(algorithm, "SYMMETRIC_DEFAULT") != 0) {
        return err_set(context->err, ERR_KMS_INVALID_KEY_USAGE,
                       "Algorithm %s is incompatible with key spec SYMMETRIC_DEFAULT.", algorithm);
    }
    return is_dry_run ? err_default(context->err, ERR_KMS_DRY_RUN) : OK;
}

/* --- Its record ----------------------------------------------------------------------------- */

enum errc kms_put(struct op_context *context, const Redoubt__Key *key, bool is_new,
                  struct op_command *ret) {
    Redoubt__KeyPut *put = arena_alloc(context->arena, sizeof(*put));
    Redoubt__Key *copy = arena_alloc(context->arena, sizeof(*copy));

    if (put == NULL || copy == NULL) {
        return op_no_memory(context);
    }
    *copy = *key;
    copy->has_revision = true;
    copy->revision = key->revision + 1;
    redoubt__key_put__init(put);
    put->account = arena_strdup(context->arena, context->account);
    put->key = copy;
    put->has_from_revision = !is_new;
    put->from_revision = key->revision;
    put->has_now_ms = true;
    put->now_ms = context->now_ms;
    return op_propose(context, COMMAND_KEY_PUT, &put->base, ret);
}

enum errc kms_put_state(struct op_context *context, const void *in, Redoubt__KeyState state,
                        struct op_command *ret) {
    Redoubt__Key *key = NULL;
    enum errc code = kms_find_changeable(context, in, &key);

    code = code == OK ? check_created(context, key) : code;
    if (code != OK) {
        return code;
    }
    key->state = state;
    return kms_put(context, key, false, ret);
}

char *kms_other_region(const struct op_context *context) {
    return strcmp(kms_region(context), context->region) != 0 ? op_lend(kms_region(context)) : NULL;
}

enum errc kms_put_alias(struct op_context *context, const void *in, const char *alias, bool is_new,
                        struct op_command *ret) {
    Redoubt__AliasPut *put = arena_alloc(context->arena, sizeof(*put));
    Redoubt__Key *key = NULL;
    char region[LIMIT_REGION_NAME + 1];
    unsigned level = 0;
    bool is_owned = false;
    enum errc code = kms_find_changeable(context, in, &key);

    code = code == OK ? kms_is_owned(context, key, &is_owned) : code;
    if (code != OK) {
        return code;
    }
    if (put == NULL) {
        return op_no_memory(context);
    }
    redoubt__alias_put__init(put);
    put->account = arena_strdup(context->arena, context->account);
    put->alias = arena_strdup(context->arena, alias);
    put->key_id = key->id;
    put->region = kms_other_region(context);
    put->has_is_new = true;
    put->is_new = is_new;
    put->has_now_ms = true;
    put->now_ms = context->now_ms;
    /* A member at a lower level would drop the dates, and then differ from the other members. */
    if (!is_owned ||
        !peer_regions_find_below(context->regions, LEVEL_OF_ALIAS_DATES, region, &level)) {
        put->has_created_ms = is_new;
        put->has_updated_ms = true;
        put->created_ms = put->updated_ms = context->now_ms;
    }
    return op_propose(context, COMMAND_ALIAS_PUT, &put->base, ret);
}

static const char *state_name(Redoubt__KeyState state) {
    switch (state) {
    case REDOUBT__KEY_STATE__KEY_ENABLED:
        return "Enabled";
    case REDOUBT__KEY_STATE__KEY_DISABLED:
        return "Disabled";
    case REDOUBT__KEY_STATE__KEY_CREATING:
        return "Creating";
    case REDOUBT__KEY_STATE__KEY_PENDING_REPLICA_DELETION:
        return "PendingReplicaDeletion";
    case REDOUBT__KEY_STATE__KEY_PENDING_DELETION:
    case _REDOUBT__KEY_STATE_IS_INT_SIZE:
        break;
    }
    return "PendingDeletion";
}

static const char *description(const Redoubt__Key *key) {
    if (!key->is_customers) {
        return "Default key that protects my Secrets Manager data when no other key is defined";
    }
    return key->description != NULL ? key->description : "";
}

static struct kms_related_key related_key(struct op_context *context, const Redoubt__Key *key,
                                          const char *region) {
    struct op_context there = *context;

    there.region = there.signed_region = arena_strdup(context->arena, region);
    return (struct kms_related_key){
        .arn = there.region != NULL ? kms_key_arn(&there, key->id) : NULL, .region = there.region};
}

static struct kms_related_keys *related_keys(struct op_context *context, const Redoubt__Key *key) {
    const Redoubt__MultiRegion *shared = key->multi_region;
    struct kms_related_keys *out = arena_alloc(context->arena, sizeof(*out));
    struct kms_related_key *keys =
        arena_alloc(context->arena, (shared->n_regions + 1) * sizeof(*keys));
    size_t n = 0;

    if (out == NULL || keys == NULL) {
        return NULL;
    }
    keys[0] = related_key(context, key, shared->primary);
    for (size_t i = 0; i < shared->n_regions; i++) {
        const Redoubt__KeyRegion *entry = shared->regions[i];
        /* The reply of CreateKey has no view, but a new key has no replicas either. */
        if (!kms_is_primary(key, entry->name) &&
            (key->region != NULL ? !entry->is_deleted : kms_region_counts(context->view, entry))) {
            keys[++n] = related_key(context, key, entry->name);
        }
    }
    *out = (struct kms_related_keys){.type = kms_is_primary(key, kms_region(context)) ? "PRIMARY"
                                                                                      : "REPLICA",
                                     .primary = &keys[0],
                                     .replicas = {.present = true, .items = &keys[1], .n = n}};
    return out;
}

struct kms_key_metadata *kms_metadata(struct op_context *context, const Redoubt__Key *key) {
    static const char *algorithms[] = {"SYMMETRIC_DEFAULT"};
    struct kms_key_metadata *out = arena_alloc(context->arena, sizeof(*out));

    if (out == NULL) {
        return NULL;
    }
    *out = (struct kms_key_metadata){
        .account = context->account,
        .key_id = arena_strdup(context->arena, key->id),
        .arn = kms_key_arn(context, key->id),
        .created = op_time(key->has_created_ms, key->created_ms),
        .enabled = {.present = true, .value = key->state == REDOUBT__KEY_STATE__KEY_ENABLED},
        .description = arena_strdup(context->arena, description(key)),
        .usage = "ENCRYPT_DECRYPT",
        .state = state_name(key->state),
        .deletion = op_time(key->has_deletion_ms, key->deletion_ms),
        .origin = "AWS_KMS",
        .manager = key->is_customers ? "CUSTOMER" : "AWS",
        .former_spec = "SYMMETRIC_DEFAULT",
        .spec = "SYMMETRIC_DEFAULT",
        .algorithms = {.present = true, .items = algorithms, .n = ARRAY_LEN(algorithms)},
        .multi_region = op_bool(key->multi_region != NULL),
        .related = key->multi_region != NULL ? related_keys(context, key) : NULL,
        .pending_days = {.present = key->state == REDOUBT__KEY_STATE__KEY_PENDING_REPLICA_DELETION,
                         .value = key->pending_window_days},
        .material_id = kms_current_material_id(context, key),
    };
    return context->arena->failed ? NULL : out;
}

static enum errc check_tag(struct op_context *context, const struct kms_tag *tags, size_t i) {
    if (tag_key_is_reserved(tags[i].key)) {
        return err_set(context->err, ERR_KMS_TAG, "Tags beginning with aws: are reserved");
    }
    if (!tag_text_is_valid(tags[i].key) || !tag_text_is_valid(tags[i].value)) {
        return err_set(context->err, ERR_KMS_TAG,
                       "Tags may hold letters, digits, white space and _.:/=+-@ only");
    }
    for (size_t j = 0; j < i; j++) {
        if (strcmp(tags[j].key, tags[i].key) == 0) {
            return err_set(context->err, ERR_KMS_TAG, "Duplicate tag keys");
        }
    }
    return OK;
}

enum errc kms_set_tags(struct op_context *context, const struct shape_list *tags,
                       Redoubt__Key *key) {
    const struct kms_tag *items = tags->items;
    Redoubt__Tag **out =
        arena_alloc(context->arena, (key->n_tags + tags->n) * sizeof(Redoubt__Tag *));
    size_t n = key->n_tags;

    if (out == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < n; i++) {
        out[i] = key->tags[i];
    }
    for (size_t i = 0; i < tags->n; i++) {
        enum errc code = check_tag(context, items, i);
        size_t at = 0;
        if (code != OK) {
            return code;
        }
        while (at < n && strcmp(out[at]->key, items[i].key) != 0) {
            at++;
        }
        out[at] = op_new_tag(context->arena, items[i].key, items[i].value);
        n += at == n ? 1 : 0;
        if (context->arena->failed) {
            return op_no_memory(context);
        }
    }
    if (n > LIMIT_KEY_TAGS) {
        return err_set(context->err, ERR_KMS_TAG, "Too many tags");
    }
    key->tags = out;
    key->n_tags = n;
    return OK;
}

/* --- Pages of lists ------------------------------------------------------------------------- */

enum errc kms_page_open(struct op_context *context, const char *about, struct opt_int limit,
                        size_t usual, const char *marker, size_t size, struct kms_page *ret) {
    enum errc code = OK;

    *ret = (struct kms_page){.context = context,
                             .about = about,
                             .max = limit.present ? (size_t)limit.value : usual,
                             .size = size,
                             .name = ""};
    if (marker != NULL) {
        code = page_token_open(context, context->op->iam_action, about, marker, &ret->from);
    }
    if (code != OK) {
        return code == ERR_INVALID_NEXT_TOKEN ? err_default(context->err, ERR_KMS_INVALID_MARKER)
                                              : code;
    }
    ret->entries.present = true;
    ret->entries.items = arena_alloc(context->arena, ret->max * size);
    return ret->entries.items != NULL ? OK : op_no_memory(context);
}

bool kms_page_skips(struct kms_page *page, const char *account, const char *key_id,
                    const Redoubt__Grant *grant) {
    bool is_visible = false;
    AUTO(key_release) Redoubt__Key *key = NULL;
    const char *region = kms_region(page->context);

    page->code =
        page->code == OK ? kms_is_visible(page->context, account, key_id, &is_visible) : page->code;
    if (page->code == OK && is_visible && kms_id_is_multi_region(key_id)) {
        page->code = view_key(page->context->view, account, key_id, &key);
        is_visible = key != NULL && (key_select(key, region) || key_awaits_part(key, region)) &&
                     (grant == NULL || key_has_grant(key, grant));
    }
    return !is_visible;
}

void *kms_page_add(struct kms_page *page) {
    if (page->entries.n == page->max) {
        page->has_more = true;
        return NULL;
    }
    return (char *)page->entries.items + page->entries.n++ * page->size;
}

enum errc kms_page_close(const struct kms_page *page, struct shape_list *ret,
                         const char **ret_marker, struct opt_bool *ret_truncated) {
    struct op_context *context = page->context;
    struct list_position position = {.is_set = true};

    *ret = page->entries;
    *ret_truncated = (struct opt_bool){.present = true, .value = page->has_more};
    if (page->code != OK || context->arena->failed) {
        return page->code != OK ? page->code : op_no_memory(context);
    }
    if (!page->has_more) {
        return OK;
    }
    position.seq = page->name[0] == '\0' ? page->from.seq + page->entries.n : 0;
    (void)snprintf(position.name, sizeof(position.name), "%s", page->name);
    return page_token_seal(context, context->op->iam_action, page->about, &position, ret_marker);
}
