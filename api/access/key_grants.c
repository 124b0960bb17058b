#include "api/access/key_grants.h"

#include "api/access/grant_request.h"
#include "api/access/policy_join.h"
#include "model/policy_principal.h"
#include "storage/grants.h"
#include "storage/related_keys.h"

#include <string.h>
#include <strings.h>

/* Returns whether the encryption context contains `pair`. Only the value is case-sensitive. If
 * several names in the context differ only in case, all of them must have the pair's value. */
static bool has_pair(const struct text_map *encryption, const Redoubt__Tag *pair) {
    bool has = false;

    for (size_t i = 0; i < encryption->n; i++) {
        if (strcasecmp(encryption->rows[i].name, pair->key) != 0) {
            continue;
        }
        if (strcmp(encryption->rows[i].value, pair->value) != 0) {
            return false;
        }
        has = true;
    }
    return has;
}

static bool fits_context(const Redoubt__Grant *grant, const struct text_map *encryption) {
    if (grant->n_context == 0) {
        return true;
    }
    if (encryption == NULL || (grant->is_whole && encryption->n != grant->n_context)) {
        return false;
    }
    for (size_t i = 0; i < grant->n_context; i++) {
        if (!has_pair(encryption, grant->context[i])) {
            return false;
        }
    }
    return true;
}

/* Returns whether `grant` permits the CreateGrant request in `question`. The new grant must have a
 * subset of the operations of `grant`, and a constraint that is at least as strict. */
static bool covers(const Redoubt__Grant *grant, const struct access_question *question) {
    const char *type = NULL;
    const struct text_map *constraint = grant_request_constraint(question, &type);
    const struct str_list *operations = grant_request_operations(question);

    for (size_t i = 0; operations != NULL && i < operations->n; i++) {
        if (!grant_has_operation(grant, operations->items[i])) {
            return false;
        }
    }
    return operations != NULL && fits_context(grant, constraint) &&
           (!grant->is_whole || strcmp(type, "EncryptionContextEquals") == 0);
}

static bool allows(const Redoubt__Grant *grant, const struct access_question *question,
                   const struct text_map *encryption) {
    const char *operation = question->action + strlen("kms:");

    if (!grant_has_operation(grant, operation)) {
        return false;
    }
    if (strcmp(operation, "CreateGrant") == 0) {
        return covers(grant, question);
    }
    return strcmp(operation, "DescribeKey") == 0 || fits_context(grant, encryption);
}

bool key_grant_means(const char *principal, const char *id, const struct caller *caller) {
    struct policy_principal meant;
    struct policy_principal asks;

    return policy_principal_read(principal, &meant) && authorize_principal(caller, &asks) &&
           policy_principal_covers(&meant, &asks) &&
           (id == NULL || strcmp(id, caller->user_id) == 0 ||
            (caller->issuer_id != NULL && strcmp(id, caller->issuer_id) == 0));
}

const char *key_grant_policy(struct arena *arena, const char *principal, const char *action) {
    return arena_printf(arena,
                        "{\"Statement\":{\"Effect\":\"Allow\",\"Principal\":{\"AWS\":\"%s\"},"
                        "\"Action\":\"%s\",\"Resource\":\"*\"}}",
                        principal, action);
}

struct search {
    const struct caller *caller;
    const struct access_question *question;
    const struct text_map *encryption;
    struct arena *arena;
    const Redoubt__Key *key; /* NULL for the copy of another region's key */
    const char *principal;   /* the grantee of a matching grant; NULL until one is found */
};

static bool look_at(void *arg, const Redoubt__Grant *grant) {
    struct search *search = arg;

    if ((search->key == NULL || key_has_grant(search->key, grant)) &&
        allows(grant, search->question, search->encryption) &&
        key_grant_means(grant->grantee, grant->grantee_id, search->caller)) {
        search->principal = arena_strdup(search->arena, grant->grantee);
        return false;
    }
    return true;
}

static enum errc add_found(struct op_context *there, const struct search *search,
                           struct op_target *target) {
    if (search->principal != NULL) {
        const char *more =
            key_grant_policy(there->arena, search->principal, search->question->action);
        target->policy = more != NULL ? policy_join(there->arena, target->policy, more) : NULL;
    }
    return search->principal != NULL && target->policy == NULL ? op_no_memory(there)
                                                               : op_done(there);
}

enum errc key_grants_add_copied(struct op_context *there, const Redoubt__KeyCopy *copy,
                                const struct access_question *question,
                                const struct text_map *encryption, struct op_target *target) {
    struct search search = {.caller = there->caller,
                            .question = question,
                            .encryption = encryption,
                            .arena = there->arena};

    for (size_t i = 0; i < copy->n_grants && look_at(&search, copy->grants[i]); i++) {
    }
    return add_found(there, &search, target);
}

enum errc key_grants_add(struct op_context *there, const Redoubt__Key *key,
                         const struct access_question *question, const struct text_map *encryption,
                         struct op_target *target) {
    struct search search = {.caller = there->caller,
                            .question = question,
                            .encryption = encryption,
                            .arena = there->arena,
                            .key = key};
    struct grant_who who[GRANT_WHO_OF_CALLER];
    struct policy_principal caller;
    size_t n = 0;

    if (key->grants > 0 && target->policy != NULL && authorize_principal(there->caller, &caller)) {
        n = grant_who_of_caller(&caller, who);
    }
    for (size_t i = 0; i < n && search.principal == NULL; i++) {
        char begin[GRANT_ID_BEGIN + 1];
        enum errc code;
        grant_id_begin(&who[i], begin);
        code = view_each_grant(there->view, there->account, key->id, begin, "", look_at, &search);
        if (code != OK) {
            return err_default(there->err, code);
        }
    }
    return add_found(there, &search, target);
}
