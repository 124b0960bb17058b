/* Commands for the grants of KMS keys. The key's record holds the number of its grants, so creating
 * or deleting a grant raises the key's revision. A concurrent change of the key then fails with
 * ERR_OUTDATED and is retried. */
#include "state/commands/grants.h"

#include "base/limits.h"
#include "model/policy_principal.h"
#include "state/commands/apply.h"
#include "state/commands/groups/group_key_changes.h"
#include "state/commands/refuse.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"
#include "storage/grants.h"
#include "storage/related_keys.h"

#include <stdlib.h>
#include <string.h>

enum { OPERATIONS_MAX = 32, OPERATION_MAX = 64, UTF8_MAX = 4 };

Redoubt__Grant *state_grant(struct txn *txn, const char *account, const char *key_id,
                            const char *grant_id) {
    Redoubt__Grant *grant = NULL;

    CHECK(view_grant(txn_view(txn), account, key_id, grant_id, &grant) == OK);
    return grant;
}

static bool principal_is_valid(const char *text, struct grant_who *ret) {
    struct policy_principal principal;

    return text_is_within(text, 1, LIMIT_GRANT_PRINCIPAL) &&
           policy_principal_read(text, &principal) && grant_who(&principal, ret);
}

static bool context_is_valid(const Redoubt__Grant *grant) {
    bool is_valid = grant->n_context <= LIMIT_GRANT_PAIRS;

    for (size_t i = 0; is_valid && i < grant->n_context; i++) {
        is_valid = text_is_within(grant->context[i]->key, 0, LIMIT_KMS_CONTEXT) &&
                   text_is_within(grant->context[i]->value, 0, UTF8_MAX * LIMIT_GRANT_VALUE);
    }
    return is_valid;
}

static bool operations_are_valid(const Redoubt__Grant *grant) {
    bool are_valid = grant->n_operations > 0 && grant->n_operations <= OPERATIONS_MAX;

    for (size_t i = 0; are_valid && i < grant->n_operations; i++) {
        are_valid = text_is_within(grant->operations[i], 1, OPERATION_MAX);
    }
    return are_valid;
}

bool grant_is_valid(const Redoubt__Grant *grant) {
    char begin[GRANT_ID_BEGIN + 1];
    struct grant_who grantee;
    struct grant_who retiring;

    if (grant == NULL || !grant_id_is_valid(grant->id) ||
        !principal_is_valid(grant->grantee, &grantee) ||
        (grant->retiring != NULL && !principal_is_valid(grant->retiring, &retiring))) {
        return false;
    }
    grant_id_begin(&grantee, begin);
    return strncmp(grant->id, begin, GRANT_ID_BEGIN) == 0 && account_is_valid(grant->issuer) &&
           time_is_valid(grant->has_created_ms, grant->created_ms) &&
           text_is_at_most(grant->name, LIMIT_GRANT_NAME) &&
           text_is_at_most(grant->grantee_id, LIMIT_GRANT_PRINCIPAL) &&
           text_is_at_most(grant->retiring_id, LIMIT_GRANT_PRINCIPAL) &&
           (grant->region == NULL || region_name_is_valid(grant->region)) &&
           operations_are_valid(grant) && context_is_valid(grant);
}

/* --- GRANT_CREATE --- */

static bool messages_are_equal(const ProtobufCMessage *a, const ProtobufCMessage *b) {
    const size_t size = protobuf_c_message_get_packed_size(a);
    uint8_t *bytes;
    bool are_equal;

    if (protobuf_c_message_get_packed_size(b) != size) {
        return false;
    }
    bytes = must_calloc(2, size);
    (void)protobuf_c_message_pack(a, bytes);
    (void)protobuf_c_message_pack(b, bytes + size);
    are_equal = memcmp(bytes, bytes + size, size) == 0;
    free(bytes);
    return are_equal;
}

struct search {
    const Redoubt__Grant *wanted;
    size_t n;
    char same[GRANT_ID + 1]; /* the id of an equivalent existing grant, or "" */
};

static bool compare(void *arg, const Redoubt__Grant *grant) {
    struct search *search = arg;
    Redoubt__Grant other = *grant;

    search->n++;
    other.id = search->wanted->id;
    other.created_ms = search->wanted->created_ms;
    if (grant->name != NULL && messages_are_equal(&other.base, &search->wanted->base)) {
        memcpy(search->same, grant->id, sizeof(search->same));
    }
    return search->same[0] == '\0';
}

static void search_begin(struct txn *txn, const Redoubt__GrantCreate *create,
                         struct search *search) {
    char begin[GRANT_ID_BEGIN + 1] = "";

    *search = (struct search){.wanted = create->grant};
    memcpy(begin, create->grant->id, GRANT_ID_BEGIN);
    CHECK(view_each_grant(txn_view(txn), create->account, create->key_id, begin, "", compare,
                          search) == OK);
}

static bool has_room(const Redoubt__Key *key, const struct search *search,
                     Redoubt__Result *result) {
    if (key->grants >= LIMIT_KEY_GRANTS) {
        refuse(result, ERR_KMS_LIMIT_EXCEEDED, "The key has reached the limit of %d grants.",
               LIMIT_KEY_GRANTS);
        return false;
    }
    if (search->n >= LIMIT_GRANTS_OF_GRANTEE) {
        refuse(result, ERR_KMS_LIMIT_EXCEEDED,
               "The grantee principal has reached the limit of %d grants for this key.",
               LIMIT_GRANTS_OF_GRANTEE);
        return false;
    }
    return true;
}

static void count(struct txn *txn, const char *account, Redoubt__Key *key, uint32_t grants) {
    key->has_grants = true;
    key->grants = grants;
    key->has_revision = true;
    key->revision++;
    txn_put_key(txn, account, key);
}

void grant_create_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__GrantCreate *create, Redoubt__Result *result) {
    AUTO(key_release) Redoubt__Key *key = NULL;
    AUTO(grant_release) Redoubt__Grant *same_id = NULL;
    struct search search;

    if (!account_is_valid(create->account) || !kms_name_is_valid(create->key_id) ||
        !grant_is_valid(create->grant)) {
        refuse_malformed(result);
        return;
    }
    key = state_key(txn, create->account, create->key_id);
    same_id = state_grant(txn, create->account, create->key_id, create->grant->id);
    if (key == NULL ||
        !key_select(key, create->grant->region != NULL ? create->grant->region : "") ||
        key->state != REDOUBT__KEY_STATE__KEY_ENABLED || same_id != NULL) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    search_begin(txn, create, &search);
    if (search.same[0] != '\0') {
        text_set(&result->name, search.same);
        return;
    }
    if (has_room(key, &search, result)) {
        txn_put_grant(txn, create->account, create->key_id, create->grant);
        count(txn, create->account, key, key->grants + 1);
        group_log_key_item(txn, context, context->group,
                           key_item_of_grant(key->id, create->grant->id));
        text_set(&result->name, create->grant->id);
    }
}

/* GRANT_DELETE deletes a grant. If the grant no longer exists, the result is ERR_OUTDATED. The API
 * operation then retries, finds no grant, and returns the proper error to the client. */

void grant_delete_apply(struct txn *txn, const struct apply_context *context,
                        const Redoubt__GrantDelete *delete, Redoubt__Result *result) {
    AUTO(key_release) Redoubt__Key *key = NULL;
    AUTO(grant_release) Redoubt__Grant *grant = NULL;

    if (!account_is_valid(delete->account) || !kms_name_is_valid(delete->key_id) ||
        !grant_id_is_valid(delete->grant_id)) {
        refuse_malformed(result);
        return;
    }
    key = state_key(txn, delete->account, delete->key_id);
    grant = state_grant(txn, delete->account, delete->key_id, delete->grant_id);
    if (key == NULL || grant == NULL) {
        refuse_default(result, ERR_OUTDATED);
        return;
    }
    txn_delete_grant(txn, delete->account, delete->key_id, grant);
    count(txn, delete->account, key, key->grants - 1);
    group_log_key_item(txn, context, context->group, key_item_of_grant(key->id, grant->id));
}
