#include "api/status/key_drift.h"

#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/key_copies.h"
#include "storage/vault.h"

#include <stdio.h>
#include <string.h>

void key_drift_checker_fini(struct key_drift_checker *checker) {
    while (checker->n_members > 0) {
        key_copies_release(&checker->members[--checker->n_members].copies);
    }
}

static enum errc find_copies(struct key_drift_checker *checker, const struct view *view,
                             const char *region, const Redoubt__KeyCopies **ret) {
    size_t at = 0;
    enum errc code = OK;

    while (at < checker->n_members && strcmp(checker->members[at].region, region) != 0) {
        at++;
    }
    if (at == checker->n_members && at < ARRAY_LEN(checker->members)) {
        (void)snprintf(checker->members[at].region, sizeof(checker->members[at].region), "%s",
                       region);
        code = view_key_copies(view, region, &checker->members[checker->n_members++].copies);
    }
    *ret = at < checker->n_members ? checker->members[at].copies : NULL;
    return code;
}

static bool differs(const Redoubt__Key *key, const Redoubt__KeyCopies *copies,
                    const Redoubt__KeyCopy *copy) {
    return copy != NULL &&
           (copy->state != key->state ||
            !texts_are_equal(key->policy,
                             copy->has_policy ? copies->policies[copy->policy] : NULL));
}

enum errc key_drift_check(struct key_drift_checker *checker, const struct view *view,
                          const char *here, const Redoubt__GroupConfig *config,
                          const Redoubt__Secret *secret, bool *ret) {
    AUTO(text_release) char *key_id = NULL;
    AUTO(key_release) Redoubt__Key *key = NULL;
    struct err unused;

    *ret = false;
    if (secret->kms_key_id == NULL || secret->group->key_id != NULL ||
        vault_resolve_key(view, config->account, secret->kms_key_id, &key_id, &unused) != OK) {
        return OK;
    }
    enum errc code = view_key(view, config->account, key_id, &key);

    for (size_t i = 0; code == OK && key != NULL && !*ret && i < config->n_members; i++) {
        const char *region = config->members[i]->region;
        const Redoubt__KeyCopies *copies = NULL;
        const char *name = NULL;

        if (!group_key_in(config, secret->group, region, &name)) {
            name = secret->kms_key_id;
        }
        if (name != NULL && strcmp(region, here) != 0) {
            code = find_copies(checker, view, region, &copies);
            *ret = differs(key, copies,
                           key_copies_find(copies, config->account, group_key_short(name)));
        }
    }
    return code;
}
