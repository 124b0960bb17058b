/* Lists the KMS keys that `redoubt protect` must add to a failover group. */
#include "api/admin/admin.h"
#include "api/status/at_risk.h"
#include "model/secret_id.h"

enum { PAGE = 1000 }; /* keys that one request examines */

#define IN(X)  IN_ACCOUNT(X) IN_AFTER(X)
#define OUT(X) OUT_MEMBER(X, STRS, keys) OUT_MEMBER(X, STR, next)
OP_IN(IN)
OP_OUT(OUT)

struct listing {
    struct task *task;
    const Redoubt__Groups *groups;
    size_t n_seen;
};

/* A multi-Region key cannot join a group. */
static bool list_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct listing *listing = arg;
    struct out *out = listing->task->out;
    const char *id = arena_strdup(listing->task->arena, key->id);

    if (key_is_at_risk(listing->groups, key) && key->multi_region == NULL) {
        out->keys.items[out->keys.n++] = id;
    }
    out->next = ++listing->n_seen == PAGE ? id : NULL;
    return id != NULL && out->next == NULL;
}

static enum errc list_keys(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc code = view_groups(task->view, &groups);
    struct listing listing = {.task = task, .groups = groups};

    if (!account_is_valid(in->account)) {
        return err_set(task->err, ERR_INVALID_PARAMETER, "\"account\" must be twelve digits.");
    }
    out->keys = (struct str_list){.present = true,
                                  .items = arena_alloc(task->arena, PAGE * sizeof(const char *))};
    if (code == OK && out->keys.items != NULL) {
        code = view_each_key(task->view, in->account, in->after, list_key, &listing);
    }
    return code == OK ? op_done(task->context) : code;
}

const struct op op_admin_list_regional_keys = {
    ADMIN_OP(READ, "ListRegionalKeys", "POST /v1/groups/regional-keys", FOR_ADMINISTRATORS),
    .summary = "List the ids of an account's KMS keys that only this region has, and that could "
               "join a failover group",
    .in = &in_shape,
    .out = &out_shape,
    .admin.run = list_keys,
};
