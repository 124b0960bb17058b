/* Lists the KMS keys and secrets that `redoubt protect` must bring into a failover group. */
#include "api/admin/groups/group_survey.h"
#include "api/status/at_risk.h"
#include "model/secret_id.h"
#include "state/commands/secret_ops.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"

enum { PAGE = 1000 }; /* keys or secrets that one request examines */

#define IN(X) IN_ACCOUNT(X) IN_REGION(X, F_NONE) IN_AFTER(X) OP_PLAIN(X, BOOL, all, "all")
OP_IN(IN)

/* `key` is the id or the alias by which the secret names its key. With `all`, the list also has the
 * secrets of the groups whose primary is the region, each with its `group`, and the replicas, each
 * with its `primary`. That is "account" for a copy of another account's secret. */
#define SECRET(X)                                                                                  \
    OUT_MEMBER(X, STR, name)                                                                       \
    OUT_MEMBER(X, STR, key) OUT_MEMBER(X, STR, group) OUT_MEMBER(X, STR, primary)
DECLARE_SHAPE_STRUCT(part, SECRET)
OP_SHAPE(secret, struct part, OP_FIELD_PART, SECRET)

/* `grants` has each key's number of grants, as text. */
#define KEYS_OUT(X)    OUT_MEMBER(X, STRS, keys) OUT_MEMBER(X, STRS, grants) OUT_MEMBER(X, STR, next)
#define SECRETS_OUT(X) OUT_LIST(X, secrets, secret_shape) OUT_MEMBER(X, STR, next)
#define OUT(X)         KEYS_OUT(X) OUT_LIST(X, secrets, secret_shape)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(keys, KEYS_OUT)
OP_OUT_SUBSET(secrets, SECRETS_OUT)

struct listing {
    struct task *task;
    Redoubt__Groups *groups;
    size_t n_seen;
};

static bool goes_on(struct listing *listing, const char *name) {
    struct out *out = listing->task->out;

    out->next = ++listing->n_seen == PAGE ? name : NULL;
    return name != NULL && out->next == NULL;
}

/* `all` adds the multi-Region keys, and the keys that are scheduled for deletion. */
static bool list_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct listing *listing = arg;
    struct out *out = listing->task->out;
    const char *id = arena_strdup(listing->task->arena, key->id);

    if (((const struct in *)listing->task->in)->all.value
            ? key->is_customers && group_lacks_key(groups_find_owner(listing->groups, key), key,
                                                   listing->task->service->region)
            : key_is_at_risk(listing->groups, account, key) && key->multi_region == NULL) {
        out->keys.items[out->keys.n++] = id;
        out->grants.items[out->grants.n++] = arena_printf(listing->task->arena, "%u", key->grants);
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
    out->grants = (struct str_list){.present = true,
                                    .items = arena_alloc(task->arena, PAGE * sizeof(const char *))};
    if (code == OK && !task->arena->failed) {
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
    .admin.check = group_check_account,
    .admin.run = list_keys,
};

static bool list_secret(void *arg, const Redoubt__Secret *secret) {
    struct listing *listing = arg;
    struct task *task = listing->task;
    const struct in *in = task->in;
    struct shape_list *list = &((struct out *)task->out)->secrets;
    const char *name = arena_strdup(task->arena, secret->name);
    const char *key = kms_key_or_default(secret->kms_key_id);
    const Redoubt__Group *group = groups_find_secret(listing->groups, in->account, secret->name);
    const bool is_grouped = secret->group != NULL && group != NULL;
    const char *primary = secret->account_origin != NULL ? "account"
                          : secret->replica_of != NULL   ? secret->replica_of->region
                                                         : NULL;

    if (in->all.value ? !is_grouped || strcmp(group->epoch->region, task->service->region) == 0
                      : primary == NULL && group == NULL) {
        ((struct part *)list->items)[list->n++] = (struct part){
            .name = name,
            .key = key != NULL ? arena_strdup(task->arena, group_key_short(key)) : NULL,
            .group = is_grouped ? group->config->name : NULL,
            .primary = primary != NULL ? arena_strdup(task->arena, primary) : NULL};
    }
    return goes_on(listing, name);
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
    .admin.check = group_check_account,
    .admin.run = list_secrets,
};
