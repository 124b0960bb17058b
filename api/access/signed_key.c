#include "api/access/signed_key.h"

#include "api/access/key_access.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"

#include <string.h>

/* Sets *ret to true if the signing region allows the use of its own key `key`. */
static enum errc ask_signed_region(struct op_context *context, const struct vault_place *place,
                                   Redoubt__KeyPurpose purpose, const char *key, bool *ret) {
    Redoubt__KeyQuestion question = {.purpose = REDOUBT__KEY_PURPOSE__KEY_TO_OPEN,
                                     .account = op_lend(place->account),
                                     .name = op_lend(place->name),
                                     .suffix = op_lend(place->suffix),
                                     .version_id = purpose == REDOUBT__KEY_PURPOSE__KEY_TO_OPEN
                                                       ? op_lend(place->version_id)
                                                       : NULL,
                                     .key = op_lend(key)};
    enum key_answer answer = KEY_UNKNOWN;
    enum errc code = key_questions_ask(context, context->signed_region, &question, &answer);

    if (code == OK && answer == KEY_ALLOWED && purpose != question.purpose) {
        question.purpose = purpose;
        code = key_questions_ask(context, context->signed_region, &question, &answer);
    }
    *ret = answer == KEY_ALLOWED;
    return code;
}

/* This member or the signing region has the secret under a key of its own. */
static enum errc check_regional(struct op_context *context, const Redoubt__Secret *secret,
                                const struct vault_place *place, Redoubt__KeyPurpose purpose,
                                bool *ret_is_decided) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc code = view_groups(context->view, &groups);
    const Redoubt__Group *group = groups_find_secret(groups, place->account, secret->name);
    const char *key = NULL;

    if (code != OK || group == NULL || group->config->fixed_home == NULL ||
        !group_key_in(group->config, secret->group, context->signed_region, &key)) {
        return code == OK ? OK : err_default(context->err, code);
    }
    const Redoubt__Version *version = version_find(secret, place->version_id);

    if (key != NULL || (version != NULL && version->former_key != NULL)) {
        return ask_signed_region(context, place, purpose, key, ret_is_decided);
    }
    *ret_is_decided = true;
    return key_access_by_guard(context, place, VAULT_DEFAULT_ALIAS, context->signed_region,
                               purpose);
}

static bool is_refusal(enum errc code) {
    return code == ERR_ACCESS_DENIED || code == ERR_ENCRYPTION_FAILURE;
}

/* With mapped keys, a write needed the key of whichever member was the primary, as that member
 * knows it. The signing region's key and the secret's own key therefore both allow the write. */
static enum errc check_counterparts(struct op_context *context, const Redoubt__Grouped *grouped,
                                    const struct vault_place *place,
                                    const Redoubt__RegionKey *guard, bool *ret_is_decided) {
    const char *region = context->signed_region;
    enum errc code =
        key_access_by_guard(context, place, guard->id, region, REDOUBT__KEY_PURPOSE__KEY_TO_SEAL);

    if (is_refusal(code) && grouped->key_id != NULL) {
        context->err->code = OK;
        context->signed_region = grouped->key->region;
        code = key_access_by_guard(context, place, grouped->key_id, grouped->key->region,
                                   REDOUBT__KEY_PURPOSE__KEY_TO_SEAL);
        context->signed_region = region;
    }
    *ret_is_decided = code == OK;
    return is_refusal(code) ? context->err->code = OK : code;
}

enum errc signed_key_check(struct op_context *context, const Redoubt__Secret *secret,
                           const struct vault_place *place, Redoubt__KeyPurpose purpose,
                           bool *ret_is_decided) {
    const char *region = context->signed_region;

    *ret_is_decided = false;
    if (secret == NULL || secret->group == NULL) {
        return OK;
    }
    const Redoubt__RegionKey *guard = grouped_guard(secret->group, region);

    if (guard != NULL && purpose == REDOUBT__KEY_PURPOSE__KEY_TO_OPEN) {
        *ret_is_decided = true;
        return key_access_by_guard(context, place, guard->id, region, purpose);
    }
    if (guard != NULL && guard->is_counterpart) {
        return check_counterparts(context, secret->group, place, guard, ret_is_decided);
    }
    if (secret->kms_key_id == NULL || strcmp(region, context->region) == 0 ||
        group_key_is_shared(secret->group, context->region) || context->key_questions == NULL) {
        return OK;
    }
    return check_regional(context, secret, place, purpose, ret_is_decided);
}
