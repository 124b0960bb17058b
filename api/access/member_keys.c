#include "api/access/member_keys.h"

#include "api/access/key_questions.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_quorum.h"
#include "storage/kms_regions.h"
#include "storage/vault.h"

#include <string.h>

struct check {
    struct op_context *context;
    const Redoubt__SecretRef *ref;
    const Redoubt__GroupConfig *config;
    const Redoubt__Grouped *grouped;
    /* The id of this region's key and then its aliases, as a page sends them to the members. */
    const char *hints[LIMIT_GROUP_KEY_HINTS];
    size_t n_hints;
};

static bool add_alias(void *arg, const char *alias, const char *key_id) {
    struct check *check = arg;

    if (strcmp(key_id, check->hints[0]) == 0) {
        check->hints[check->n_hints++] = arena_strdup(check->context->arena, alias);
    }
    return check->n_hints < LIMIT_GROUP_KEY_HINTS;
}

/* Finds no hints if this region lacks the key too. The operation refuses that itself. */
static enum errc find_hints(struct check *check) {
    struct op_context *context = check->context;
    AUTO(text_release) char *key_id = NULL;
    const char *key = NULL;
    struct err ignored;

    if (!group_key_in(check->config, check->grouped, context->region, &key) || key == NULL ||
        vault_resolve_any_key(context->view, check->ref->account, key, &key_id, &ignored) != OK) {
        return OK;
    }
    check->hints[check->n_hints++] = arena_strdup(context->arena, key_id);
    const enum errc code =
        check->hints[0] != NULL
            ? view_each_alias(context->view, check->ref->account, "", add_alias, check)
            : OK;

    return code == OK ? op_done(context) : err_default(context->err, code);
}

/* Sets *ret to false only if the member says that it has no key of that name. */
static enum errc may_have(const struct check *check, const char *region, const char *key,
                          bool *ret) {
    const Redoubt__KeyQuestion question = {.purpose = REDOUBT__KEY_PURPOSE__KEY_TO_SEAL,
                                           .account = check->ref->account,
                                           .name = check->ref->name,
                                           .suffix = check->ref->suffix,
                                           .key = op_lend(key)};
    enum key_answer answer = KEY_ALLOWED;
    const enum errc code = key_questions_ask(check->context, region, &question, &answer);

    *ret = answer != KEY_UNKNOWN;
    return code;
}

/* Sets `*ret` to true if the member `region` may have a KMS key for the secret. It asks for the
 * same key IDs and aliases that the member would try in replication/groups/group_inbound.c. The
 * aliases count because a group from release 0.3.0 may have matched its keys by alias. */
static enum errc may_store(const struct check *check, const char *region, bool *ret) {
    const char *key = NULL;
    const bool is_derived = group_key_in(check->config, check->grouped, region, &key);
    enum errc code = OK;

    *ret = is_derived && key == NULL;
    if (is_derived && key != NULL) {
        code = may_have(check, region, key, ret);
        if (!group_key_is_implied(check->grouped, region, key)) {
            return code;
        }
    }
    for (size_t i = 0; code == OK && !*ret && i < check->n_hints; i++) {
        const char *hint = check->hints[i];
        const char *mapped = group_key_mapped(check->config, check->context->region, hint, region);

        if (mapped != NULL || i > 0 || kms_id_is_multi_region(hint)) {
            code = may_have(check, region, mapped != NULL ? mapped : hint, ret);
        }
    }
    return code;
}

static bool can_ask(const struct op_context *context) {
    return context->key_questions != NULL && context->shares_identities;
}

enum errc member_keys_check(struct op_context *context, const Redoubt__SecretRef *ref,
                            const Redoubt__GroupConfig *config, const Redoubt__Grouped *grouped) {
    struct check check = {.context = context, .ref = ref, .config = config, .grouped = grouped};
    enum errc code = config->acks_majority && can_ask(context) ? find_hints(&check) : OK;
    size_t n_able = group_count_voters(config);
    const char *unable = NULL;

    for (size_t i = 0; code == OK && check.n_hints > 0 && i < config->n_members; i++) {
        const char *region = config->members[i]->region;
        bool is_able = true;

        if (group_has_voter(config, region) && strcmp(region, context->region) != 0) {
            code = may_store(&check, region, &is_able);
        }
        unable = unable == NULL && !is_able ? region : unable;
        n_able -= is_able ? 0 : 1;
    }
    if (code != OK || n_able >= group_majority(config)) {
        return code;
    }
    return err_set(context->err, ERR_INVALID_PARAMETER,
                   "Nothing was written, because no majority of failover group %s could store the "
                   "secret. KMS key %.200s has no counterpart in region %s. Use a multi-Region key "
                   "or an alias that exists in every member region, or map the key with redoubt "
                   "failover-group update --map-key.",
                   config->name, grouped->key->name, unable);
}
