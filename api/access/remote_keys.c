#include "api/access/remote_keys.h"

#include "api/access/authorize.h"
#include "api/access/key_access.h"
#include "api/access/key_questions.h"
#include "model/secret_id.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/former_keys.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/key_copies.h"

#include <string.h>

static Redoubt__KeyQuestion question_about(const Redoubt__SecretRef *ref,
                                           Redoubt__KeyPurpose purpose, const char *key) {
    return (Redoubt__KeyQuestion){.purpose = purpose,
                                  .account = ref->account,
                                  .name = ref->name,
                                  .suffix = ref->suffix,
                                  .key = op_lend(key)};
}

static enum errc refuse(struct op_context *context, const char *region, enum key_answer answer) {
    if (answer == KEY_SILENT) {
        return err_set(context->err, ERR_REGION_UNREACHABLE,
                       "Region %s does not answer, and only that region can tell whether you may "
                       "use its KMS key for this secret. Try again.",
                       region);
    }
    return err_set(context->err, ERR_ACCESS_DENIED, KEY_NOT_ALLOWED);
}

static struct vault_place place_in(const char *region, const Redoubt__KeyQuestion *question) {
    return (struct vault_place){.region = region,
                                .account = question->account,
                                .name = question->name,
                                .suffix = question->suffix,
                                .version_id = question->version_id};
}

/* If the key's region cannot tell, the caller's own policies decide. Without `needs_allow`, only an
 * explicit Deny refuses. */
static enum errc check_without_answer(struct op_context *context, const char *region,
                                      const Redoubt__KeyQuestion *question, enum key_answer answer,
                                      bool needs_allow) {
    const struct vault_place place = place_in(region, question);
    enum errc code = answer == KEY_REFUSED ? ERR_ACCESS_DENIED : OK;

    for (const char *const *action = key_purpose_actions(question->purpose);
         code == OK && *action != NULL; action++) {
        code = key_access_guess(context, *action, &place, question->key, needs_allow);
    }
    return code;
}

static enum errc check(struct op_context *context, const char *region,
                       const Redoubt__KeyQuestion *question, bool needs_allow) {
    enum key_answer answer = KEY_UNKNOWN;
    enum errc code = key_questions_ask(context, region, question, &answer);

    if (code == OK && answer != KEY_ALLOWED) {
        code = check_without_answer(context, region, question, answer, needs_allow);
    }
    return code == ERR_ACCESS_DENIED ? refuse(context, region, answer) : code;
}

enum errc remote_keys_of_replicas(struct op_context *context, const Redoubt__SecretRef *ref,
                                  Redoubt__ReplicaTarget *const *targets, size_t n) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < n; i++) {
        const Redoubt__KeyQuestion question =
            question_about(ref, REDOUBT__KEY_PURPOSE__KEY_TO_REPLICATE, targets[i]->kms_key_id);
        enum key_answer answer = KEY_UNKNOWN;

        if (question.key == NULL) {
            continue;
        }
        if (strcmp(targets[i]->region, context->region) != 0) {
            code = check(context, targets[i]->region, &question, true);
            continue;
        }
        /* The caller has signed for another member. The operation refuses a missing key. */
        code = key_access_answer(context, &question, &answer);
        code =
            code == OK && answer == KEY_REFUSED ? refuse(context, context->region, answer) : code;
    }
    return code;
}

enum errc remote_keys_of_members(struct op_context *context, const Redoubt__SecretRef *ref,
                                 const Redoubt__GroupConfig *config,
                                 const Redoubt__Grouped *grouped) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < config->n_members; i++) {
        const char *region = config->members[i]->region;
        const Redoubt__GroupReplica *replica = grouped_replica(grouped, region);
        const char *key = NULL;

        if (strcmp(region, context->region) != 0 &&
            (replica == NULL || replica->kms_key_id == NULL) &&
            group_key_in(config, grouped, region, &key) && key != NULL) {
            const Redoubt__KeyQuestion question =
                question_about(ref, REDOUBT__KEY_PURPOSE__KEY_TO_SEAL, key);

            code = check(context, region, &question, false);
        }
    }
    return code;
}

/* --- the key of the signing region --- */

/* Returns OK if this region would give the caller the version on a request that is signed for this
 * region. The signing region's key then has nothing to protect. */
static enum errc check_signed_here(const struct op_context *context, const Redoubt__Secret *secret,
                                   const Redoubt__Version *version) {
    struct op_context here = *context;
    char arn[ARN_MAX + 1];

    here.signed_region = here.region;
    secret_arn(arn, sizeof(arn), here.region, here.account, secret->name, secret->suffix);
    const enum errc code =
        authorize_secret(&here, "secretsmanager:GetSecretValue", arn, version->id);

    return code == OK ? key_access_to_version(&here, secret, version) : code;
}

/* Decides a read for which this region has no copy of the key policies of `region`. If `region` is
 * in the group of the identities or is a kept name, a copy should exist, so the read is refused.
 * Any other region may run a former release, which sends no copies. */
static enum errc check_missing_copy(struct op_context *context, const char *region) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_all_groups(context->view, &groups);

    if (code != OK) {
        return err_default(context->err, code);
    }
    for (size_t i = 0; groups != NULL && i < groups->n_items; i++) {
        const Redoubt__GroupConfig *config = groups->items[i]->config;

        if (config_is_of_identities(config) ? group_has_name(config, region)
                                            : group_keeps_name(config, region)) {
            return ERR_ACCESS_DENIED;
        }
    }
    return OK;
}

/* Checks the caller against this region's stored copy of the policy and grants of the signing
 * region's key. Sets *ret to KEY_ALLOWED if they permit the read, and returns ERR_ACCESS_DENIED if
 * they refuse it. Leaves *ret unchanged if the signing region has no key of that name. */
static enum errc check_copy(struct op_context *context, const Redoubt__KeyQuestion *question,
                            enum key_answer *ret) {
    AUTO(key_copies_release) Redoubt__KeyCopies *copies = NULL;
    const struct vault_place place = place_in(context->signed_region, question);
    char owner[LIMIT_ACCOUNT + 1];
    enum errc code = view_key_copies(context->view, place.region, &copies);

    if (code != OK || question->key == NULL || kms_key_or_default(question->key) == NULL) {
        return code != OK ? err_default(context->err, code) : OK;
    }
    if (copies == NULL) {
        return check_missing_copy(context, place.region);
    }
    const Redoubt__KeyCopy *copy =
        key_copies_find(copies, vault_account_of(question->key, owner) ? owner : place.account,
                        group_key_short(question->key));

    if (copy == NULL) {
        return copies->is_too_large ? ERR_ACCESS_DENIED : OK;
    }
    code = key_access_to_open_elsewhere(context, &place, copies, copy);
    *ret = code == OK ? KEY_ALLOWED : *ret;
    return code;
}

/* Without a copy of the signing region's key, this region's key stands in for it. The caller's
 * policies must then permit the use of a key in this region. */
static enum errc check_stand_in(const struct op_context *context, const Redoubt__Secret *secret,
                                const Redoubt__Version *version) {
    struct op_context here = *context;

    here.signed_region = here.region;
    return version != NULL ? key_access_to_version(&here, secret, version)
                           : key_access_to_copy(&here, secret, false);
}

/* Sets *ret_has_key to false if the secret has the default key in both regions. *ret_key is NULL if
 * this region does not know the name of the other key. */
static enum errc find_signed_key(struct op_context *context, const Redoubt__Secret *secret,
                                 bool *ret_has_key, const char **ret_key) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const Redoubt__GroupReplica *replica = grouped_replica(secret->group, context->signed_region);
    const char *key = NULL;

    *ret_has_key = secret->kms_key_id != NULL || (replica != NULL && replica->kms_key_id != NULL) ||
                   (secret->group != NULL && secret->group->key != NULL);
    if (!*ret_has_key || secret->group == NULL) {
        return OK;
    }
    const enum errc code = view_groups(context->view, &groups);
    const Redoubt__Group *group = groups_find_secret(groups, context->account, secret->name);

    if (group != NULL && group_key_in(group->config, secret->group, context->signed_region, &key)) {
        *ret_key = arena_strdup(context->arena, key != NULL ? key : VAULT_DEFAULT_ALIAS);
    } else if (group != NULL && secret->kms_key_id != NULL) {
        /* This region has found its own key by a hint, and the same way leads to the other key. */
        key = group_key_mapped(group->config, context->region, secret->kms_key_id,
                               context->signed_region);
        key = key == NULL && group_key_is_unconfirmed(group->config, secret, context->region)
                  ? secret->kms_key_id
                  : key;
        *ret_key = key != NULL ? arena_strdup(context->arena, key) : NULL;
    }
    return code != OK ? err_default(context->err, code) : op_done(context);
}

static enum errc check_signed_key(struct op_context *context, const Redoubt__Secret *secret,
                                  const Redoubt__Version *version,
                                  const Redoubt__KeyQuestion *question) {
    const char *region = context->signed_region;
    enum key_answer answer = KEY_UNKNOWN;
    enum errc code = key_questions_ask(context, region, question, &answer);

    /* If the key's region does not answer, or is a former member that is no longer a peer, this
     * region's copy of the key policy decides. */
    if (code == OK && (answer == KEY_SILENT || !peer_regions_know(context->regions, region))) {
        code = check_copy(context, question, &answer);
    }
    if (code == OK && answer != KEY_ALLOWED) {
        /* The default key refuses nobody, so it cannot stand in for a customer key. */
        code = check_without_answer(context, region, question, answer, secret->kms_key_id == NULL);
        code = code == OK ? check_stand_in(context, secret, version) : code;
    }
    return code == ERR_ACCESS_DENIED ? refuse(context, region, answer) : code;
}

static enum errc check_under_named_key(struct op_context *context, const Redoubt__Secret *secret,
                                       const Redoubt__Version *version) {
    const char *region = context->signed_region;
    const char *key = NULL;
    bool has_key = false;

    if (group_key_is_shared(secret->group, region) &&
        group_key_is_shared(secret->group, context->region)) {
        return OK;
    }
    enum errc code = find_signed_key(context, secret, &has_key, &key);
    if (code != OK || !has_key) {
        return code;
    }
    code = version != NULL ? check_signed_here(context, secret, version) : ERR_ACCESS_DENIED;
    if (code != ERR_ACCESS_DENIED) {
        return code;
    }
    const Redoubt__KeyQuestion question = {.purpose = REDOUBT__KEY_PURPOSE__KEY_TO_OPEN,
                                           .account = op_lend(context->account),
                                           .name = secret->name,
                                           .suffix = secret->suffix,
                                           .version_id = version != NULL ? version->id : NULL,
                                           .key = op_lend(key)};
    context->err->code = OK;
    return check_signed_key(context, secret, version, &question);
}

static bool has_former_key(const Redoubt__Secret *secret, const Redoubt__Version *version) {
    return secret->group != NULL && version->former_key != NULL && version->key_id != NULL;
}

/* Checks the version as if its secret still named the former key. */
static enum errc check_under_former_key(struct op_context *context, const Redoubt__Secret *secret,
                                        const Redoubt__Version *version) {
    AUTO(key_release) Redoubt__Key *key = NULL;
    Redoubt__Grouped grouped = grouped_under_former_key(secret->group, version);
    Redoubt__Secret former = *secret;
    bool is_owned = false;
    enum errc code = view_key(context->view, context->account, version->key_id, &key);

    code = code == OK ? view_key_is_owned(context->view, key, &is_owned) : code;
    grouped.key_id = is_owned ? version->key_id : NULL;
    former.group = &grouped;
    former.kms_key_id = key == NULL || key->is_customers ? version->key_id : NULL;
    return code == OK ? check_under_named_key(context, &former, version)
                      : err_default(context->err, code);
}

enum errc remote_key_of_signed_region(struct op_context *context, const Redoubt__Secret *secret,
                                      const Redoubt__Version *version) {
    if (strcmp(context->signed_region, context->region) == 0) {
        return OK;
    }
    if (version != NULL && has_former_key(secret, version)) {
        return check_under_former_key(context, secret, version);
    }
    enum errc code = check_under_named_key(context, secret, version);
    const char *checked = NULL;

    /* A check may need a call to the signing region, so consecutive versions under the same key
     * are checked only once. */
    for (size_t i = 0; code == OK && version == NULL && i < secret->n_versions; i++) {
        const Redoubt__Version *old = secret->versions[i];

        if (has_former_key(secret, old) && !texts_are_equal(checked, old->key_id)) {
            checked = old->key_id;
            code = check_under_former_key(context, secret, old);
        }
    }
    return code;
}
