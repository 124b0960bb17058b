/* Keeps a restored version under the KMS key that it had, if its secret named another key. */
#include "api/restore/plan.h"
#include "base/shell.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/former_keys.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"

#include <string.h>

static bool has_marks(struct plan *plan) {
    unsigned level = 0;

    plan_check(plan, view_level(plan->context->view, &level));
    return level >= LEVEL_OF_FORMER_KEYS;
}

static bool has_key(struct plan *plan, const char *name) {
    AUTO(text_release) char *key_id = NULL;
    struct err ignored;

    return name != NULL && vault_resolve_any_key(plan->context->view, plan->ref.account, name,
                                                 &key_id, &ignored) == OK;
}

/* Sets *ret to this region's key if every member has a counterpart of the version's former key. */
static bool group_can_keep(struct plan *plan, const Redoubt__Version *version, const char **ret) {
    static const Redoubt__Grouped empty = REDOUBT__GROUPED__INIT;
    const Redoubt__Group *group = plan->group.group;
    const Redoubt__Grouped former = grouped_under_former_key(&empty, version);
    AUTO(key_release) Redoubt__Key *owned = NULL;

    plan_check(plan, view_owned_key(plan->context->view, group, *ret, NULL, &owned));
    bool can_keep = owned != NULL || has_marks(plan);

    for (size_t i = 0; can_keep && owned == NULL && i < group->config->n_members; i++) {
        const char *region = group->config->members[i]->region, *name = NULL;

        can_keep = group_key_in(group->config, &former, region, &name);
        if (*ret == NULL && strcmp(region, plan->context->region) == 0 && has_key(plan, name)) {
            *ret = name;
        }
    }
    return can_keep && *ret != NULL;
}

bool plan_keeps_former_key(const Redoubt__Version *version) {
    const Redoubt__RegionalName *former = version->former_key;

    return former != NULL && former_key_is_valid(former) &&
           kms_key_or_default(former->name) != NULL;
}

bool plan_find_former_key(struct plan *plan, const Redoubt__Version *version, const char **ret) {
    const Redoubt__RegionalName *former = version->former_key;

    *ret = NULL;
    if (!plan_keeps_former_key(version)) {
        return true;
    }
    *ret = has_key(plan, version->key_id) ? version->key_id : NULL;
    if (plan->group.group != NULL ? group_can_keep(plan, version, ret) : *ret != NULL) {
        return true;
    }
    if (strstr(plan->row->note, former->name) != NULL) {
        return false; /* an earlier version had the same key */
    }
    if (plan->group.group != NULL) {
        restore_row_note(plan->row,
                         "Versions under the former KMS key %.200s are not restored, because not "
                         "every member has that key. Add or map it with `redoubt failover-group "
                         "update %s`, and restore the secret again.",
                         former->name, SHELL(plan->group.group->config->name));
    } else {
        restore_row_note(plan->row,
                         "Versions under the former KMS key %.200s are not restored, because that "
                         "key does not exist. Get it back with `redoubt backup undo`, and restore "
                         "the secret again.",
                         former->name);
    }
    return false;
}

Redoubt__NewValue plan_seal_version(struct plan *plan, const Redoubt__Version *version,
                                    const char *key, const char *version_id,
                                    const Redoubt__WireValue *value, uint8_t digest[DIGEST_SIZE]) {
    const struct restore_context *context = plan->context;

    if (key == NULL || context->is_dry_run || plan->code != OK) {
        return plan_seal(plan, version_id, value, digest);
    }
    const struct vault_place place = plan_place(plan, version_id);
    const struct secret plain = {.data = value->plaintext.data, .len = value->plaintext.len};
    Redoubt__NewValue sealed = REDOUBT__NEW_VALUE__INIT;
    AUTO(text_release) char *key_id = NULL;

    sealed.version_id = (char *)(uintptr_t)version_id;
    sealed.former_key = plan->group.group != NULL && has_marks(plan) ? version->former_key : NULL;
    FIELD_SET(&sealed, kind, value->kind);
    FIELD_SET(&sealed, digest, ((ProtobufCBinaryData){.data = digest, .len = DIGEST_SIZE}));
    plan_check(plan,
               vault_resolve_any_key(context->view, plan->ref.account, key, &key_id, plan->err));
    if (plan->code == OK) {
        plan_check(plan, vault_seal_former(context->keyring, context->view, &place, key_id, &plain,
                                           &sealed.sealed));
        plan_check(plan, vault_digest(context->keyring, &place, value->kind, &plain, digest));
    }
    return sealed;
}
