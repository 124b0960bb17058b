#include "api/access/member_keys.h"

#include "api/access/key_questions.h"
#include "state/commands/secret_ops.h"
#include "storage/groups/group_key_hints.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_quorum.h"
#include "storage/key_copies.h"
#include "storage/kms_regions.h"
#include "storage/vault.h"

#include <string.h>

struct check {
    struct op_context *context;
    const Redoubt__SecretRef *ref;
    const Redoubt__GroupConfig *config;
    const Redoubt__Grouped *grouped;
    struct group_key_hints hints; /* a page would send these names to the members */
};

static void check_fini(struct check *check) {
    group_key_hints_fini(&check->hints);
}

/* Finds no hints if this region lacks the key too. The operation refuses that itself. */
static enum errc find_hints(struct check *check) {
    struct op_context *context = check->context;
    const char *key = NULL;

    if (!group_key_in(check->config, check->grouped, context->region, &key) || key == NULL) {
        return OK;
    }
    const enum errc code =
        group_key_hints_find(context->view, check->ref->account, key, &check->hints);

    return code == OK ? OK : err_default(context->err, code);
}

/* Leaves *ret as it is unless this region has a copy of the member's keys. */
static enum errc look_in_copies(const struct check *check, const char *region, const char *key,
                                bool *ret) {
    AUTO(key_copies_release) Redoubt__KeyCopies *copies = NULL;
    char owner[LIMIT_ACCOUNT + 1];
    const enum errc code = view_key_copies(check->context->view, region, &copies);

    if (copies != NULL && !copies->is_too_large && kms_key_or_default(key) != NULL) {
        *ret = key_copies_find(copies, vault_account_of(key, owner) ? owner : check->ref->account,
                               group_key_short(key)) != NULL;
    }
    return code == OK ? OK : err_default(check->context->err, code);
}

/* Sets *ret to false only if the member says, or has last said, that it has no key of that name. */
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
    return code == OK && answer == KEY_SILENT ? look_in_copies(check, region, key, ret) : code;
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
    for (size_t i = 0; code == OK && !*ret && i < check->hints.n; i++) {
        const char *hint = check->hints.names[i];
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
    AUTO(check_fini)
    struct check check = {.context = context, .ref = ref, .config = config, .grouped = grouped};
    enum errc code = config->acks_majority && can_ask(context) ? find_hints(&check) : OK;
    size_t n_able = group_count_voters(config);
    const char *unable = NULL;

    for (size_t i = 0; code == OK && check.hints.n > 0 && i < config->n_members; i++) {
        const char *region = config->members[i]->region;
        bool is_able = true;

        if (group_has_voter(config, region) && strcmp(region, context->region) != 0) {
            code = may_store(&check, region, &is_able);
        }
        unable = unable == NULL && !is_able ? region : unable;
        n_able -= is_able ? 0 : 1;
    }
    /* A witness stores every secret, so each full member may have to take it over from there. */
    const bool needs_all = config->n_witnesses > 0;

    if (code != OK || unable == NULL || (!needs_all && n_able >= group_majority(config))) {
        return code;
    }
    return err_set(
        context->err, ERR_INVALID_PARAMETER,
        "Nothing was written, because %s of failover group %s could store the "
        "secret. KMS key %.200s has no counterpart in region %s. Use a multi-Region key "
        "or an alias that exists in every member region, or add the key to the group with "
        "redoubt failover-group update --add-key, or map it with --map-key.",
        needs_all ? "not every full member" : "no majority", config->name, grouped->key->name,
        unable);
}
