/* Lists the KMS keys and secrets that `redoubt protect` must bring into a failover group. */
#include "api/admin/groups/group_survey.h"
#include "api/status/at_risk.h"
#include "model/secret_id.h"
#include "state/commands/secret_ops.h"
#include "storage/former_keys.h"
#include "storage/groups/group_keys.h"
#include "storage/kms_regions.h"

enum { PAGE = 1000 }; /* keys or secrets that one request examines */

#define IN(X) IN_ACCOUNT(X) IN_REGION(X, F_NONE) IN_AFTER(X)
OP_IN(IN)

/* `key` is the id or the alias by which the secret names its key. `former_keys` has the ids of the
 * account's other single-Region keys under which the secret has versions. */
#define SECRET(X) OUT_MEMBER(X, STR, name) OUT_MEMBER(X, STR, key) OUT_MEMBER(X, STRS, former_keys)
DECLARE_SHAPE_STRUCT(part, SECRET)
OP_SHAPE(secret, struct part, OP_FIELD_PART, SECRET)

#define KEYS_OUT(X)    OUT_MEMBER(X, STRS, keys) OUT_MEMBER(X, STR, next)
#define SECRETS_OUT(X) OUT_LIST(X, secrets, secret_shape) OUT_MEMBER(X, STR, next)
#define OUT(X)         KEYS_OUT(X) OUT_LIST(X, secrets, secret_shape)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(keys, KEYS_OUT)
OP_OUT_SUBSET(secrets, SECRETS_OUT)

struct listing {
    struct task *task;
    Redoubt__Groups *groups;
    size_t n_seen;
    enum errc code;
};

static enum errc check_request(struct task *task) {
    return account_is_valid(((const struct in *)task->in)->account)
               ? group_check_region(task)
               : err_set(task->err, ERR_INVALID_PARAMETER, "\"account\" must be twelve digits.");
}

static bool goes_on(struct listing *listing, const char *name) {
    struct out *out = listing->task->out;

    out->next = ++listing->n_seen == PAGE ? name : NULL;
    return name != NULL && out->next == NULL;
}

/* A multi-Region key cannot join a group. */
static bool list_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct listing *listing = arg;
    struct out *out = listing->task->out;
    const char *id = arena_strdup(listing->task->arena, key->id);

    if (key_is_at_risk(listing->groups, key) && key->multi_region == NULL) {
        out->keys.items[out->keys.n++] = id;
    }
    return goes_on(listing, id);
}

static enum errc list_keys(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct listing listing = {.task = task};

    if (group_is_for_peer(task)) {
        return group_relay_read(task);
    }
    enum errc code = group_read_all(task, &listing.groups);

    out->keys = (struct str_list){.present = true,
                                  .items = arena_alloc(task->arena, PAGE * sizeof(const char *))};
    if (code == OK && out->keys.items != NULL) {
        code = view_each_key(task->view, in->account, in->after, list_key, &listing);
    }
    return code == OK ? op_done(task->context) : code;
}

const struct op op_admin_list_regional_keys = {
    ADMIN_OP(READ, "ListRegionalKeys", "POST /v1/groups/regional-keys",
             FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "List the ids of an account's KMS keys that only this region or the peer `region` "
               "has, and that could join a failover group",
    .in = &in_shape,
    .out = &keys_shape,
    .admin.check = check_request,
    .admin.run = list_keys,
};

static enum errc add_former_key(struct task *task, const char *key_id, struct str_list *list) {
    bool exists = false;

    for (size_t i = 0; i < list->n; i++) {
        if (strcmp(list->items[i], key_id) == 0) {
            return OK;
        }
    }
    const enum errc code =
        view_has_key(task->view, ((const struct in *)task->in)->account, key_id, &exists);

    if (exists && !list->present) {
        list->items = arena_alloc(task->arena, LIMIT_GROUP_MAPPINGS * sizeof(const char *));
        list->present = list->items != NULL;
    }
    if (exists && list->present && list->n < LIMIT_GROUP_MAPPINGS) {
        list->items[list->n++] = arena_strdup(task->arena, key_id);
    }
    return code == OK ? op_done(task->context) : code;
}

static enum errc list_former_keys(struct task *task, const Redoubt__Secret *secret,
                                  struct str_list *ret) {
    AUTO(secret_keys_fini) struct secret_keys keys = {.present = NULL};
    enum errc code =
        view_secret_keys(task->view, ((const struct in *)task->in)->account, secret, &keys);

    for (size_t i = 0; code == OK && i < secret->n_versions; i++) {
        const char *key = kms_key_or_default(version_former_key(&keys, secret->versions[i]));

        if (key != NULL && strchr(key, ':') == NULL && !kms_id_is_multi_region(key)) {
            code = add_former_key(task, key, ret);
        }
    }
    return code;
}

static bool list_secret(void *arg, const Redoubt__Secret *secret) {
    struct listing *listing = arg;
    struct task *task = listing->task;
    struct shape_list *list = &((struct out *)task->out)->secrets;
    const char *name = arena_strdup(task->arena, secret->name);
    const char *key = kms_key_or_default(secret->kms_key_id);

    if (secret->replica_of == NULL && secret->account_origin == NULL &&
        groups_find_secret(listing->groups, ((const struct in *)task->in)->account, secret->name) ==
            NULL) {
        struct part *row = &((struct part *)list->items)[list->n++];

        *row = (struct part){.name = name,
                             .key = key != NULL ? arena_strdup(task->arena, group_key_short(key))
                                                : NULL};
        listing->code = list_former_keys(task, secret, &row->former_keys);
    }
    return listing->code == OK && goes_on(listing, name);
}

static enum errc list_secrets(struct task *task) {
    const struct in *in = task->in;
    struct listing listing = {.task = task};

    if (group_is_for_peer(task)) {
        return group_relay_read(task);
    }
    enum errc code = group_read_all(task, &listing.groups);

    code = code == OK
               ? admin_list_new(task, &((struct out *)task->out)->secrets, &secret_shape, PAGE)
               : code;
    code = code == OK
               ? view_each_prefixed(task->view, in->account, "", in->after != NULL ? in->after : "",
                                    list_secret, &listing)
               : code;
    code = code == OK ? listing.code : code;
    return code == OK ? op_done(task->context) : code;
}

const struct op op_admin_list_regional_secrets = {
    ADMIN_OP(READ, "ListRegionalSecrets", "POST /v1/groups/regional-secrets",
             FOR_ADMINISTRATORS | VIA_PEER),
    .summary = "List an account's secrets that are in no failover group, and whose primary is this "
               "region or the peer `region`",
    .in = &in_shape,
    .out = &secrets_shape,
    .effects = EFFECTS(ON_ANY("ListSecrets", NULL)),
    .admin.check = check_request,
    .admin.run = list_secrets,
};
