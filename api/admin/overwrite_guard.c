/* Both ends of the check that precedes a forced overwrite by an administrator. */
#include "api/admin/overwrite_guard.h"

#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/origin.h"
#include "storage/overwritten.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The target region may have to wait for an election before it can read its state. */
enum { CHECK_MS = LIMIT_ELECTION_WAIT_MS + LIMIT_PEER_CONNECT_MS, CHECK_TRIES = 3 };

/* The secret that has the name in the target region. All members are empty if there is none. */
struct target {
    char suffix[LIMIT_ARN_SUFFIX + 1];
    uint64_t revision;
    char kms_key_id[LIMIT_KMS_KEY_ID + 1]; /* empty for the default key and for a replica */
    char copy_account[LIMIT_ACCOUNT + 1];  /* of its copy in another account */
};

struct check {
    bool is_keeping;
    struct target targets[LIMIT_BATCH_ITEMS];
    size_t n;
};

#define SELF struct target
static const struct json_member target_members[] = {
    {"revision", MEMBER_COUNT, AT(revision)},
    {"suffix", MEMBER_TEXT, AT(suffix)},
    {"kms_key_id", MEMBER_TEXT, AT(kms_key_id)},
    {"copy_account", MEMBER_TEXT, AT(copy_account)},
};
static const struct json_struct target_json = JSON_STRUCT(target_members);
#undef SELF

#define SELF struct check
static const struct json_member check_members[] = {
    {"is_keeping", MEMBER_BOOL, NEEDED(is_keeping)},
    {"secrets", MEMBER_LIST, NEEDED(targets), COUNT(n), .of = &target_json},
};
static const struct json_struct check_json = JSON_STRUCT(check_members);
#undef SELF

/* --- The target region --- */

static enum errc describe(const struct view *view, const struct failover_ref *ref,
                          struct target *ret) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const enum errc code = view_secret(view, ref->account, ref->name, &secret);

    if (code != OK || secret == NULL) {
        return code;
    }
    (void)snprintf(ret->suffix, sizeof(ret->suffix), "%s", secret->suffix);
    ret->revision = secret->revision;
    if (strcmp(secret->suffix, ref->suffix) != 0) {
        return OK; /* the asking region learns nothing more about an unrelated secret */
    }
    if (secret->replica_of == NULL && kms_key_or_default(secret->kms_key_id) != NULL) {
        (void)snprintf(ret->kms_key_id, sizeof(ret->kms_key_id), "%s", secret->kms_key_id);
    }
    if (secret->account_link != NULL) {
        (void)snprintf(ret->copy_account, sizeof(ret->copy_account), "%s",
                       secret->account_link->account);
    }
    return OK;
}

static enum errc fill_check(const struct view *view, const struct failover_page *page,
                            struct check *check) {
    unsigned level = 0;
    enum errc code = view_level(view, &level);

    check->is_keeping = level >= LEVEL_OF_OVERWRITTEN;
    for (; code == OK && !check->is_keeping && check->n < page->n; check->n++) {
        code = describe(view, &page->rows[check->n].ref, &check->targets[check->n]);
    }
    return code;
}

static void answer_check(struct admin_request *admin) {
    struct failover_page *page = calloc(1, sizeof(*page));
    struct check *check = calloc(1, sizeof(*check));
    struct view *view = view_new(admin->service->engine);
    enum errc code = ERR_NO_MEMORY;

    if (page != NULL && check != NULL && view != NULL) {
        code = failover_refs_read(admin->ask.secrets != NULL ? admin->ask.secrets : "", page);
    }
    if (code == OK) {
        code = fill_check(view, page, check);
    }
    view_free(view);
    if (code == OK) {
        admin_reply_json(admin, &check_json, check);
    } else {
        admin_fail(admin, code, "%s", errc_sentence(code));
    }
    free(check);
    free(page);
}

void overwrite_check_read(struct admin_request *admin) {
    admin_read(admin, answer_check);
}

void overwrite_check_handle(struct exchange *exchange, const struct service *service) {
    const struct admin_row *row =
        admin_row_find("POST", OVERWRITE_CHECK_PATH, strlen(OVERWRITE_CHECK_PATH));
    const struct buf *body = &exchange_request(exchange)->body;
    struct admin_ask sent;
    struct err err;
    const enum errc code = admin_ask_read(body->data, body->len, &sent, &err);

    CHECK(row != NULL);
    if (code != OK) {
        admin_refuse(exchange, code, err.message);
        return;
    }
    /* Another region may set no other member, such as the caller's identity. */
    struct admin_ask ask = {.secrets = sent.secrets};
    sent.secrets = NULL;
    admin_ask_fini(&sent);
    admin_begin(exchange, service, row, &ask, false);
}

/* --- The sender --- */

struct guard {
    admin_fn *then;
    unsigned tries;
    struct check check;
};

char *overwrite_guard_key(const struct admin_request *admin, const struct failover_row *row) {
    struct guard *guard = admin->work;
    const size_t i = (size_t)(row - admin->page->rows);

    return i < guard->check.n && guard->check.targets[i].kms_key_id[0] != '\0'
               ? guard->check.targets[i].kms_key_id
               : NULL;
}

/* The target has not changed since this region promoted its replica of it. */
static bool is_unchanged(const Redoubt__Secret *secret, const char *region,
                         const struct target *target) {
    return secret != NULL && origin_is(secret->promoted_from, region) &&
           strcmp(secret->suffix, target->suffix) == 0 &&
           secret->promoted_from->revision == target->revision;
}

static enum errc guard_row(const struct view *view, const struct admin_ask *ask,
                           const struct target *target, struct failover_row *row) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const enum errc code = view_secret(view, row->ref.account, row->ref.name, &secret);

    if (target->copy_account[0] != '\0') {
        (void)snprintf(row->reason, sizeof(row->reason),
                       "The secret in %s has a copy in account %s. Call "
                       "DisassociateCrossAccountReplica there, or run `redoubt node raise-level` "
                       "there.",
                       ask->region, target->copy_account);
    } else if (!ask->force && !is_unchanged(secret, ask->region, target)) {
        (void)snprintf(row->reason, sizeof(row->reason),
                       "The secret in %s has changes that this region lacks, and %s is below level "
                       "%d and cannot keep them. Run `redoubt node raise-level` there, or destroy "
                       "them with --force.",
                       ask->region, ask->region, LEVEL_OF_OVERWRITTEN);
    }
    return code;
}

static void guard_rows(struct admin_request *admin) {
    const struct guard *guard = admin->work;
    struct view *view = view_new(admin->service->engine);
    enum errc code = view != NULL ? OK : ERR_NO_MEMORY;

    for (size_t i = 0; code == OK && i < guard->check.n; i++) {
        struct failover_row *row = &admin->page->rows[i];
        if (row->reason[0] == '\0' && guard->check.targets[i].suffix[0] != '\0') {
            code = guard_row(view, &admin->ask, &guard->check.targets[i], row);
        }
    }
    view_free(view);
    if (code == OK) {
        guard->then(admin);
    } else {
        admin_fail(admin, code, "%s", errc_sentence(code));
    }
}

static bool read_check(const struct admin_request *admin, struct check *ret) {
    const struct peer_call *call = admin->call;
    struct err err;

    if (call->code == OK && call->status == 200 &&
        json_struct_read(&check_json, call->response.data, call->response.len, ret, &err) == OK &&
        ret->n == (ret->is_keeping ? 0 : admin->page->n)) {
        return true;
    }
    ret->n = 0;
    return false;
}

static void ask_target(struct admin_request *admin);

static void target_answered(struct admin_request *admin) {
    struct guard *guard = admin->work;
    const bool is_former_release = admin->call->code == OK && admin->call->status == 404;

    if (read_check(admin, &guard->check)) {
        guard_rows(admin);
    } else if (!is_former_release && guard->tries < CHECK_TRIES) {
        ask_target(admin); /* the next call goes to another node of the region */
    } else if (admin->ask.force) {
        guard->then(admin);
    } else {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "Region %s %s. Below level %d it destroys the secrets that are overwritten, and "
                   "replaces their KMS keys by the default key. %s, or accept that with --force.",
                   admin->ask.region,
                   is_former_release ? "runs an earlier release" : "did not report its level",
                   LEVEL_OF_OVERWRITTEN,
                   is_former_release ? "Upgrade it" : "Try again when it answers");
    }
}

static void ask_target(struct admin_request *admin) {
    static const struct region_question question = {.path = OVERWRITE_CHECK_PATH,
                                                    .timeout_ms = CHECK_MS};
    const struct admin_ask ask = {.secrets = admin->ask.secrets};
    struct guard *guard = admin->work;
    struct buf body;

    guard->tries++;
    buf_init(&body, ADMIN_ANSWER_MAX);
    admin_ask_write(&body, &ask);
    admin_ask_region(admin, admin->ask.region, &question, &body, target_answered);
}

void overwrite_guard(struct admin_request *admin, admin_fn *then) {
    struct guard *guard = calloc(1, sizeof(*guard));

    if (guard == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        return;
    }
    if (admin->work != NULL) {
        admin->work_free(admin->work);
    }
    admin->work = guard;
    admin->work_free = free;
    guard->then = then;
    if (peer_regions_have_cloud(admin->service->regions, admin->ask.region)) {
        then(admin); /* AWS Secrets Manager keeps the former values as versions without labels */
    } else {
        ask_target(admin);
    }
}
