/* Finds the KMS keys whose policy locks everybody out, and gives such keys the default policy. */
#include "api/access/lockout.h"
#include "api/admin/restore_route.h"
#include "model/json_text.h"
#include "replication/compare_report.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"
#include "storage/related_keys.h"
#include "storage/vault.h"

/* The maximum number of keys scanned for one page. Each may need its policies compiled. */
enum { PAGE_SCAN = 200 };

#define LIST_IN(X)   IN_ACCOUNT(X) IN_AFTER(X)
#define REMOVE_IN(X) IN_TEXT(X, key, F_REQ, LIMIT_SECRET_ID) IN_ROUTE(X)
#define IN(X)        LIST_IN(X) REMOVE_IN(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(remove, REMOVE_IN)

#define ROW(X) OUT_MEMBER(X, STR, arn) OUT_MEMBER(X, BOOL, denies_reads) OUT_MEMBER(X, STR, why)
OP_PART(ROW)

#define PAGE_OUT(X)    OUT_MEMBER(X, STR, next) OUT_LIST(X, keys, part_shape)
#define REMOVAL_OUT(X) OUT_MEMBER(X, STR, key) OUT_MEMBER(X, STR, policy)
#define OUT(X)         PAGE_OUT(X) REMOVAL_OUT(X)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(page, PAGE_OUT)
OP_OUT_SUBSET(removal, REMOVAL_OUT)

/* --- ListLockedKeys --- */

struct listing {
    struct task *task;
    struct lockout_checker checker;
    unsigned scanned;
    enum errc code;
};

static bool list_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct listing *listing = arg;
    struct task *task = listing->task;
    struct out *out = task->out;
    const bool is_wanted = admin_filter_matches(((const struct in *)task->in)->account, account);

    for (size_t i = 0; is_wanted && listing->code == OK && i < key_count_parts(key); i++) {
        struct lockout lockout;
        char arn[ARN_MAX];

        listing->code =
            lockout_check_key(&listing->checker, task->view, account, key, i, arn, &lockout);
        if (lockout.kind != LOCKOUT_NONE) {
            ((struct part *)out->keys.items)[out->keys.n++] =
                (struct part){.arn = arena_strdup(task->arena, arn),
                              .denies_reads = op_bool(lockout.kind == LOCKOUT_READS),
                              .why = arena_strdup(task->arena, lockout.why)};
        }
    }
    if (out->keys.n < PAGE_SCAN && ++listing->scanned < PAGE_SCAN) {
        return listing->code == OK;
    }
    out->next = arena_printf(task->arena, "%s/%s", account, key->id);
    return false;
}

static enum errc list_locked_keys(struct task *task) {
    const struct service *service = task->service;
    const struct in *in = task->in;
    struct listing listing = {
        .task = task,
        .checker = {.region = service->region, .principals.credentials = service->credentials}};
    struct name_place after;

    if (!compare_place_of(in->after, &after)) {
        return admin_bad_cursor(task);
    }
    enum errc code = admin_list_new(task, &((struct out *)task->out)->keys, &part_shape,
                                    PAGE_SCAN + LIMIT_KEY_REGIONS);

    if (code == OK) {
        view_spare_cache(task->view);
        code = in->after[0] != '\0'
                   ? view_each_key_behind(task->view, after.account, after.name, list_key, &listing)
                   : view_each_key(task->view, NULL, "", list_key, &listing);
    }
    lockout_checker_fini(&listing.checker);
    return code == OK ? listing.code : code;
}

const struct op op_admin_list_locked_keys = {
    ADMIN_OP(READ, "ListLockedKeys", "POST /v1/key-policies/lockouts", FOR_ADMINISTRATORS),
    .summary = "List the KMS keys whose policy lets nobody decrypt, or nobody change the policy. A "
               "page can be empty and have a `next`",
    .in = &list_shape,
    .out = &page_shape,
    .admin.run = list_locked_keys,
};

/* --- RemoveKeyPolicy --- */

struct removal {
    char account[LIMIT_ACCOUNT + 1];
    Redoubt__Key *key; /* in the arena, with the related key of the ARN's region selected */
};

/* The audit record includes the removed policy, so that it can be put back. */
static enum errc record_removal(struct task *task) {
    const struct out *out = task->out;
    struct buf *result = &task->record.results;

    json_text_behind(result, "{\"keyId\":", out->key, strlen(out->key));
    if (out->policy != NULL) {
        json_text_behind(result, ",\"policy\":", out->policy, strlen(out->policy));
    }
    buf_append_str(result, "}\n");
    return OK;
}

static enum errc remove_policy(struct task *task) {
    struct removal *removal = task->work;
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;
    Redoubt__Key key = *removal->key;

    *(struct out *)task->out =
        (struct out){.key = ((const struct in *)task->in)->key, .policy = key.policy};
    task->record.account = put.account = removal->account;
    FIELD_SET(&put, from_revision, key.revision);
    FIELD_SET(&put, now_ms, task->context->now_ms);
    FIELD_SET(&key, revision, key.revision + 1);
    key.policy = NULL;
    put.key = &key;
    return removal->key->policy != NULL
               ? task_propose(task, COMMAND_KEY_PUT, &put.base, record_removal)
               : record_removal(task);
}

/* A key of a failover group has an ARN in every member, and changes at the primary. */
static enum errc remove_key_policy(struct task *task) {
    struct in *in = task->in;
    struct removal *removal = task_work_new(task, sizeof(*removal), NULL);
    char region[LIMIT_REGION_NAME + 1];
    Redoubt__Groups *groups = NULL;
    enum errc code = removal != NULL ? group_read_all(task, &groups) : ERR_NO_MEMORY;

    if (code != OK) {
        return code;
    }
    if (!vault_account_of(in->key, removal->account) || !vault_region_of(in->key, region) ||
        strchr(group_key_short(in->key), '/') != NULL ||
        strlen(group_key_short(in->key)) > LIMIT_ALIAS) {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "\"key\" must be the ARN of a KMS key, as `redoubt resource-policy lockouts` "
            "lists it.");
    }
    code = view_key(task->view, removal->account, group_key_short(in->key), &removal->key);
    if (code != OK || (removal->key != NULL && !op_keep(task->arena, removal->key))) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    const Redoubt__Group *owner = groups_find_owner(groups, removal->key);

    if (removal->key == NULL || !removal->key->is_customers || !key_select(removal->key, region) ||
        (owner == NULL && strcmp(region, task->service->region) != 0)) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND, "%s has no such customer key.",
                       task->service->region);
    }
    in->group = owner != NULL ? owner->config->name : "";
    return restore_route(task, remove_policy);
}

const struct op op_admin_remove_key_policy = {
    ADMIN_OP(WRITE, "RemoveKeyPolicy", "POST /v1/key-policies/remove", FOR_SOCKET | VIA_PEER),
    .summary = "Give a KMS key the default policy, even if its policy forbids that",
    .in = &remove_shape,
    .out = &removal_shape,
    .admin.needs_audit_sink = true,
    .admin.check = restore_admit,
    .admin.run = remove_key_policy,
};
