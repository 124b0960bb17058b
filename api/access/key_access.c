#include "api/access/key_access.h"

#include "api/access/authorize.h"
#include "api/access/group_access.h"
#include "api/access/key_grants.h"
#include "api/access/kms_key.h"
#include "model/partition.h"
#include "model/secret_id.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/related_keys.h"

#include <string.h>

static const char *const to_open[] = {"kms:Decrypt", NULL};
static const char *const to_seal[] = {"kms:GenerateDataKey", NULL};
static const char *const to_write[] = {"kms:GenerateDataKey", "kms:Decrypt", NULL};
static const char *const to_replicate[] = {"kms:GenerateDataKey", "kms:Encrypt", NULL};

const char *const *key_purpose_actions(Redoubt__KeyPurpose purpose) {
    return purpose == REDOUBT__KEY_PURPOSE__KEY_TO_OPEN        ? to_open
           : purpose == REDOUBT__KEY_PURPOSE__KEY_TO_SEAL      ? to_seal
           : purpose == REDOUBT__KEY_PURPOSE__KEY_TO_REPLICATE ? to_replicate
                                                               : NULL;
}

static bool is_callers(const struct op_context *context) {
    return strcmp(context->account, context->caller->account) == 0;
}

enum strictness {
    NEEDS_ALLOW,
    NEEDS_ALLOW_EXPLAINED, /* a refusal has the message of KMS */
    NEEDS_NO_DENY,
};

static enum errc decide(struct op_context *there, const struct access_question *question,
                        enum strictness strictness) {
    bool is_allowed = true;

    if (strictness == NEEDS_ALLOW_EXPLAINED) {
        return authorize(there, question);
    }
    const enum errc rc = strictness == NEEDS_ALLOW
                             ? authorize_would_allow(there, question, &is_allowed)
                             : authorize_unless_denied(there, question);

    return rc == ERR_ACCESS_DENIED || (rc == OK && !is_allowed)
               ? err_set(there->err, ERR_ACCESS_DENIED, KEY_NOT_ALLOWED)
               : rc;
}

/* Checks one KMS action on a key in place->region. If that is another region, `copy` has the
 * aliases and grants that this region knows of. For a key of this region, `copy` is NULL. */
static enum errc ask(struct op_context *there, const char *action, const struct vault_place *place,
                     struct op_target target, const Redoubt__KeyCopy *copy,
                     enum strictness strictness) {
    static const char *const names[] = {"SecretARN", "SecretVersionId"};
    static const char *const yes = "true";
    static const char *const called = "secretsmanager.amazonaws.com";
    const char *const service =
        arena_printf(there->arena, "secretsmanager.%s.amazonaws.com", place->region);
    char arn[ARN_MAX + 1];
    const char *const secret = arn;
    const size_t n_names = place->version_id != NULL ? 2 : 1;
    const size_t n_aliases = copy != NULL ? copy->n_aliases : 0;
    const struct policy_key keys[] = {
        {.name = "kms:ResourceAliases",
         .values = n_aliases > 0 ? (const char *const *)copy->aliases : NULL,
         .n = n_aliases},
        {.name = "kms:ViaService", .values = &service, .n = 1},
        {.name = "kms:EncryptionContext:SecretARN", .values = &secret, .n = 1},
        {.name = "kms:EncryptionContextKeys", .values = names, .n = n_names},
        {.name = "aws:ViaAWSService", .values = &yes, .n = 1},
        {.name = "aws:CalledVia", .values = &called, .n = 1},
        {.name = "aws:CalledViaFirst", .values = &called, .n = 1},
        {.name = "aws:CalledViaLast", .values = &called, .n = 1},
        {.name = "aws:InvokedBy", .values = &called, .n = 1},
        {.name = "kms:EncryptionContext:SecretVersionId", .values = &place->version_id, .n = 1},
    };
    struct text_map_row pairs[] = {{names[0], arn}, {names[1], place->version_id}};
    const struct text_map encryption = {.present = true, .rows = pairs, .n = n_names};
    const size_t first = n_aliases > 0 ? 0 : 1;
    struct access_question question = {
        .action = action,
        .target = target,
        .more = keys + first,
        .n_more = ARRAY_LEN(keys) - first - (place->version_id == NULL ? 1 : 0),
    };

    if (there->arena->failed) {
        return op_no_memory(there);
    }
    secret_arn(arn, sizeof(arn), place->region, place->account, place->name, place->suffix);
    const enum errc rc =
        copy != NULL ? key_grants_add_copied(there, copy, &question, &encryption, &question.target)
                     : key_grants_add(there, target.key, &question, &encryption, &question.target);

    return rc == OK ? decide(there, &question, strictness) : rc;
}

enum errc key_access_ask(struct op_context *there, const char *action,
                         const struct vault_place *place, const Redoubt__Key *key, bool explains) {
    return ask(there, action, place, kms_target_of(there, key), NULL,
               explains ? NEEDS_ALLOW_EXPLAINED : NEEDS_ALLOW);
}

enum errc key_access_guess(struct op_context *context, const char *action,
                           const struct vault_place *place, const char *key_name,
                           bool needs_allow) {
    const char *name = key_name != NULL ? group_key_short(key_name) : NULL;
    const bool is_alias = name != NULL && strncmp(name, "alias/", strlen("alias/")) == 0;
    const char *arn = arena_printf(
        context->arena, "arn:%s:kms:%s:%s:key/%s", partition_of_region(place->region),
        place->region, place->account, name == NULL || is_alias ? GROUP_UNKNOWN_KEY : name);
    char *alias = op_lend(name);
    const Redoubt__KeyCopy known = {.aliases = &alias, .n_aliases = is_alias ? 1 : 0};
    struct op_context there = *context;

    there.signed_region = place->region;
    return ask(&there, action, place, (struct op_target){.arn = arn}, &known,
               needs_allow ? NEEDS_ALLOW : NEEDS_NO_DENY);
}

enum errc key_access_to_open_elsewhere(struct op_context *context, const struct vault_place *place,
                                       const Redoubt__KeyCopies *copies,
                                       const Redoubt__KeyCopy *copy) {
    Redoubt__MultiRegion regions = {.primary = copy->primary};
    const Redoubt__Key key = {.id = copy->id,
                              .is_customers = true,
                              .policy = copy->has_policy ? copies->policies[copy->policy] : NULL,
                              .tags = copy->tags,
                              .n_tags = copy->n_tags,
                              .multi_region = copy->primary != NULL ? &regions : NULL};
    struct op_context there = *context;

    there.region = there.signed_region = place->region;
    there.account = copy->account;
    struct op_target target = kms_target_of(&there, &key);

    target.is_elsewhere = true;
    return ask(&there, to_open[0], place, target, copy, NEEDS_ALLOW);
}

/* The root of an account may use its keys by way of the service, unless somebody has given them
 * policies of their own. That a key is missing is said when it is used. */
static bool needs_no_asking(const struct op_context *there, const Redoubt__Key *key) {
    return key == NULL ||
           (there->caller->kind == CALLER_ROOT && is_callers(there) && key->policy == NULL);
}

/* For the audit trail; the service's own keys are not worth a record at each read. */
static enum errc note(struct op_context *context, struct op_context *there,
                      const struct vault_place *place, const Redoubt__Key *key,
                      const char *operation) {
    struct op_key_use *use;
    UNZEROED char arn[ARN_MAX + 1];

    if (!key->is_customers) {
        return OK;
    }
    use = arena_alloc(context->arena, sizeof(*use));
    if (use == NULL) {
        return op_no_memory(context);
    }
    secret_arn(arn, sizeof(arn), place->region, place->account, place->name, place->suffix);
    *use = (struct op_key_use){.before = context->key_uses,
                               .operation = operation,
                               .key = kms_key_arn(there, key->id),
                               .secret = arena_strdup(context->arena, arn),
                               .version_id = arena_strdup(context->arena, place->version_id)};
    context->key_uses = use;
    return op_done(context);
}

/* A write for another member also meets the Denies that name this region. */
static enum errc check_action(struct op_context *there, const struct vault_place *place,
                              const Redoubt__Key *key, const char *action) {
    const enum errc rc = key_access_ask(there, action, place, key, false);

    if (rc != OK || there->op == NULL || there->op->class != OP_WRITE ||
        strcmp(there->signed_region, there->region) == 0) {
        return rc;
    }
    struct op_context here = *there;

    here.signed_region = here.region;
    return ask(&here, action, place, kms_target_of(&here, key), NULL, NEEDS_NO_DENY);
}

/* Returns the region for which a caller has named the key of a stored version. */
static const char *naming_region(struct op_context *context, const Redoubt__Secret *secret,
                                 const char *version_id) {
    const Redoubt__Version *version = version_id != NULL ? version_find(secret, version_id) : NULL;
    const Redoubt__RegionalName *named =
        version != NULL && version->former_key != NULL ? version->former_key
        : secret->group != NULL && group_key_is_shared(secret->group, context->region)
            ? secret->group->key
            : NULL;
    char region[LIMIT_REGION_NAME + 1];

    return named == NULL
               ? context->region
               : arena_strdup(context->arena,
                              vault_region_of(named->name, region) ? region : named->region);
}

/* Selects the related key that decides: that of `region`, or else of the region for which the key
 * was named. Sets *key to NULL if that key has been deleted. */
static enum errc select_related(struct op_context *context, const struct vault_place *place,
                                const char *region, Redoubt__Key **key) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const enum errc rc =
        region == NULL ? view_secret(context->view, place->account, place->name, &secret) : OK;

    if (region == NULL) {
        region =
            secret != NULL ? naming_region(context, secret, place->version_id) : context->region;
    }
    if (rc != OK || region == NULL) {
        return err_default(context->err, rc != OK ? rc : ERR_NO_MEMORY);
    }
    *key = key_select(*key, key_region_for_secrets(*key, region)) ? *key : NULL;
    return OK;
}

/* Every member decides about a group's key as the signing region would. With fixed regions, that
 * also holds for the default key. */
static enum errc is_decided_as_signed(struct op_context *there, const struct vault_place *place,
                                      const Redoubt__Key *key, bool *ret) {
    return key != NULL && !key->is_customers && strcmp(there->signed_region, there->region) != 0
               ? group_access_is_fixed(there, place->account, place->name, ret)
               : kms_is_owned(there, key, ret);
}

/* One use of a key for a secret. */
struct key_use {
    const char *key_name;
    const char *const *actions; /* ends with NULL */
    const char *guarded; /* the region whose guard the key is, or NULL if it encrypts the value */
    bool is_noted;       /* the audit trail has its KMS event, or is to get none */
};

/* If use->is_noted is false and the key is enabled, this also records the first action as a KMS
 * event for the audit trail. The vault reports a key that is not enabled, but it knows nothing of
 * guards and of related keys. This function therefore reports those. */
static enum errc check_use(struct op_context *context, const struct vault_place *place,
                           struct key_use *use) {
    char account[LIMIT_ACCOUNT + 1];
    struct op_context there = *context;
    struct vault_place signed_place = *place;
    Redoubt__Key *key = NULL;
    bool is_signed = false;

    if (use->key_name == NULL) { /* the value is older than KMS keys */
        return OK;
    }
    const char *key_id = vault_key_of(place->account, use->key_name, account);

    there.account = account;
    enum errc rc = kms_read_key(&there, key_id, &key);
    const bool checks_state = use->guarded != NULL || (key != NULL && key->region != NULL);

    if (rc == OK && key != NULL && key->region != NULL) {
        rc = select_related(context, place,
                            use->guarded != NULL      ? use->guarded
                            : use->actions != to_open ? context->sealing_region
                                                      : NULL,
                            &key);
    }
    rc = rc == OK ? is_decided_as_signed(&there, place, key, &is_signed) : rc;
    if (is_signed) {
        there.region = signed_place.region = context->signed_region;
        place = &signed_place;
    }
    for (size_t i = 0; rc == OK && !needs_no_asking(&there, key) && use->actions[i] != NULL; i++) {
        rc = check_action(&there, place, key, use->actions[i]);
    }
    if (rc == OK && (key == NULL || key->state != REDOUBT__KEY_STATE__KEY_ENABLED)) {
        return checks_state
                   ? err_default(context->err, use->actions == to_open ? ERR_DECRYPTION_FAILURE
                                                                       : ERR_ENCRYPTION_FAILURE)
                   : OK;
    }
    if (rc != OK || use->is_noted) {
        return rc;
    }
    use->is_noted = true;
    return note(context, &there, place, key, use->actions[0] + strlen("kms:"));
}

/* Checks only the permissions. A key that cannot be used refuses nobody. */
static enum errc check_unnoted(struct op_context *context, const struct vault_place *place,
                               const char *key_name, const char *const *actions) {
    const enum errc rc =
        check_use(context, place,
                  &(struct key_use){.key_name = key_name, .actions = actions, .is_noted = true});

    if (rc == ERR_DECRYPTION_FAILURE || rc == ERR_ENCRYPTION_FAILURE) {
        return context->err->code = OK;
    }
    return rc;
}

enum errc key_access_to_seal(struct op_context *context, const struct vault_place *place,
                             const char *key_name) {
    return check_use(context, place, &(struct key_use){.key_name = key_name, .actions = to_write});
}

enum errc key_access_by_guard(struct op_context *context, const struct vault_place *place,
                              const char *guard_id, const char *region,
                              Redoubt__KeyPurpose purpose) {
    struct key_use use = {.key_name = guard_id,
                          .actions = purpose == REDOUBT__KEY_PURPOSE__KEY_TO_SEAL
                                         ? to_write
                                         : key_purpose_actions(purpose),
                          .guarded = region,
                          .is_noted = purpose == REDOUBT__KEY_PURPOSE__KEY_TO_REPLICATE};

    if (strcmp(guard_id, VAULT_DEFAULT_ALIAS) != 0) {
        return check_use(context, place, &use);
    }
    /* This region need not have a default key, and the policy of every default key is the same. */
    const Redoubt__Key key = {.id = op_lend(GROUP_UNKNOWN_KEY)};
    struct vault_place signed_place = *place;
    struct op_context there = *context;
    enum errc rc = OK;

    there.region = signed_place.region = region;
    there.account = place->account;
    for (size_t i = 0; rc == OK && !needs_no_asking(&there, &key) && use.actions[i] != NULL; i++) {
        rc = key_access_ask(&there, use.actions[i], &signed_place, &key, false);
    }
    return rc;
}

enum errc key_access_to_encrypt(struct op_context *context, const struct vault_place *place,
                                const char *key_name) {
    return check_unnoted(context, place, key_name, to_replicate);
}

enum errc key_access_to_open(struct op_context *context, const struct vault_place *place,
                             const Redoubt__Sealed *sealed, Redoubt__Sealed *ret) {
    const size_t n = 1 + sealed->n_others;
    Redoubt__Sealed **may = arena_alloc(context->arena, n * sizeof(Redoubt__Sealed *));
    size_t n_may = 0;
    struct key_use use = {.actions = to_open};
    enum errc refusal = ERR_ACCESS_DENIED;

    if (may == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < n; i++) {
        const Redoubt__Sealed *one = i == 0 ? sealed : sealed->others[i - 1];

        use.key_name = one->key_id;
        const enum errc rc = check_use(context, place, &use);

        if (rc == OK) {
            may[n_may++] = (Redoubt__Sealed *)(uintptr_t)one;
        } else if (rc == ERR_DECRYPTION_FAILURE) {
            refusal = rc;
        } else if (rc != ERR_ACCESS_DENIED) {
            return rc;
        }
    }
    if (n_may == 0) {
        return refusal == ERR_ACCESS_DENIED ? refusal : err_default(context->err, refusal);
    }
    context->err->code = OK;
    *ret = *may[0];
    ret->others = may + 1;
    ret->n_others = n_may - 1;
    return OK;
}

/* --- checks that decrypt nothing --- */

static struct vault_place place_of(const struct op_context *context, const Redoubt__Secret *secret,
                                   const char *version_id) {
    return (struct vault_place){.region = context->region,
                                .account = context->account,
                                .name = secret->name,
                                .suffix = secret->suffix,
                                .version_id = version_id};
}

/* A secret can have hundreds of versions, so each check frees its memory. */
enum errc key_access_to_version(struct op_context *context, const Redoubt__Secret *secret,
                                const Redoubt__Version *version) {
    const struct vault_place place = place_of(context, secret, version->id);
    struct op_context own = *context;
    struct arena arena;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    own.arena = &arena;
    enum errc rc = check_unnoted(&own, &place, version->key_id, to_open);

    for (size_t i = 0; rc == ERR_ACCESS_DENIED && i < version->n_other_key_ids; i++) {
        context->err->code = OK;
        rc = check_unnoted(&own, &place, version->other_key_ids[i], to_open);
    }
    rc = arena.failed ? op_no_memory(context) : rc;
    arena_fini(&arena);
    return rc;
}

/* Sets *ret to false, and refuses nothing, if this region has no key of that name. */
static enum errc check_named(struct op_context *context, const struct vault_place *place,
                             const char *name, const char *region, const char *const *actions,
                             bool *ret) {
    AUTO(text_release) char *key_id = NULL;
    struct err ignored;
    const enum errc rc =
        region != NULL
            ? vault_resolve_key_in(context->view, place->account, name, region, &key_id, &ignored)
            : vault_resolve_any_key(context->view, place->account, name, &key_id, &ignored);

    *ret = rc == OK;
    if (rc != OK) {
        return errc_http_status(rc) >= 500 ? err_default(context->err, rc) : OK;
    }
    return check_unnoted(context, place, key_id, actions);
}

enum errc key_access_to_copy(struct op_context *context, const Redoubt__Secret *secret,
                             bool keeps_default_key) {
    AUTO(text_release) char *exempt = NULL;
    const struct vault_place place = place_of(context, secret, KEY_CHECK_VERSION);
    bool exists = false;
    enum errc rc = keeps_default_key && !is_callers(context)
                       ? view_alias(context->view, context->account, VAULT_DEFAULT_ALIAS, &exempt)
                       : OK;

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    for (size_t i = 0; rc == OK && i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];

        if (version->has_kind && version->key_id != NULL &&
            (exempt == NULL || strcmp(version->key_id, exempt) != 0)) {
            rc = key_access_to_version(context, secret, version);
        }
    }
    /* Later versions will be copied too. */
    return rc == OK && secret->kms_key_id != NULL
               ? check_named(context, &place, secret->kms_key_id, vault_naming_region(secret),
                             to_open, &exists)
               : rc;
}

enum errc key_access_past_guard(struct op_context *context, const Redoubt__Secret *secret) {
    const Redoubt__RegionKey *guard = grouped_guard(secret->group, context->signed_region);
    const struct vault_place place = place_of(context, secret, KEY_CHECK_VERSION);

    if (guard == NULL || strcmp(guard->id, VAULT_DEFAULT_ALIAS) == 0) {
        return OK;
    }
    struct key_use use = {.key_name = guard->id,
                          .actions = to_open,
                          .guarded = context->signed_region,
                          .is_noted = true};
    const enum errc rc = check_use(context, &place, &use);

    if (rc != ERR_DECRYPTION_FAILURE) {
        return rc;
    }
    context->err->code = OK;
    return err_set(context->err, ERR_ACCESS_DENIED,
                   "KMS key %.200s guards the secret in region %s, and is not enabled. Enable the "
                   "key, or sign the request for another member of the failover group.",
                   guard->name, context->signed_region);
}

static enum errc check_stored(struct op_context *context, const Redoubt__Secret *secret,
                              const char *version_id) {
    const Redoubt__Version *version = version_id != NULL ? version_find(secret, version_id) : NULL;

    return version != NULL && version->has_kind ? key_access_to_version(context, secret, version)
                                                : key_access_to_copy(context, secret, false);
}

enum errc key_access_answer(struct op_context *context, const Redoubt__KeyQuestion *question,
                            enum key_answer *ret) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const struct vault_place place = {
        .region = context->region,
        .account = question->account,
        .name = question->name,
        .suffix = question->suffix,
        .version_id = question->version_id != NULL ? question->version_id : KEY_CHECK_VERSION};
    bool exists = false;
    enum errc rc = question->purpose == REDOUBT__KEY_PURPOSE__KEY_TO_OPEN
                       ? view_secret(context->view, place.account, place.name, &secret)
                       : OK;

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    if (secret != NULL && strcmp(secret->suffix, place.suffix) == 0) {
        exists = true;
        rc = check_stored(context, secret, question->version_id);
    } else if (question->key != NULL) {
        rc = check_named(context, &place, question->key, NULL,
                         key_purpose_actions(question->purpose), &exists);
    }
    *ret = rc != OK ? KEY_REFUSED : exists ? KEY_ALLOWED : KEY_UNKNOWN;
    if (rc == ERR_ACCESS_DENIED) {
        context->err->code = rc = OK;
    }
    return rc;
}

enum errc key_access_across(struct op_context *context, const Redoubt__Secret *secret) {
    const Redoubt__RegionKey *guard = grouped_guard(secret->group, context->signed_region);

    if (secret->kms_key_id != NULL || is_callers(context) ||
        (guard != NULL && strcmp(guard->id, VAULT_DEFAULT_ALIAS) != 0)) {
        return OK;
    }
    return err_set(context->err, ERR_INVALID_REQUEST,
                   "You can't access a secret from a different AWS account if you encrypt the "
                   "secret with the default KMS service key.");
}
