/* Implements the check before a forced overwrite, for both the sender and the target region. */
#include "api/admin/overwrite_guard.h"

#include "api/admin/admin.h"
#include "base/shell.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/origin.h"
#include "storage/overwritten.h"

#include <stdio.h>
#include <string.h>

/* The target region may have to wait for an election before it can read its state. */
enum { CHECK_MS = LIMIT_ELECTION_WAIT_MS + LIMIT_PEER_CONNECT_MS, CHECK_TRIES = 3 };

OP_IN(IN_SECRETS)

/* Describes a secret in the target region that would be overwritten. All members are empty if the
 * target region has no secret of the requested name. */
struct target {
    char suffix[LIMIT_ARN_SUFFIX + 1];
    uint64_t revision;
    char kms_key_id[LIMIT_KMS_KEY_ID + 1]; /* empty for the default key and for a replica */
    char copy_account[LIMIT_ACCOUNT + 1];  /* the account of its cross-account copy */
};

/* The target region's reasons against overwriting one secret. */
struct objection {
    bool is_kept;       /* the secret is in use, and waits for no decision about the sender's */
    bool needs_consent; /* the sender is isolated, and has not been given the name */
};

struct check {
    bool is_keeping;
    struct objection objections[LIMIT_BATCH_ITEMS]; /* release 0.4.0 sends none */
    size_t n_objections;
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

#define SELF struct objection
static const struct json_member objection_members[] = {
    {"is_kept", MEMBER_FLAG, AT(is_kept)},
    {"needs_consent", MEMBER_FLAG, AT(needs_consent)},
};
static const struct json_struct objection_json = JSON_STRUCT(objection_members);
#undef SELF

#define SELF struct check
static const struct json_member check_members[] = {
    {"is_keeping", MEMBER_BOOL, NEEDED(is_keeping)},
    {"secrets", MEMBER_LIST, NEEDED(targets), COUNT(n), .of = &target_json},
    {"objections", MEMBER_LIST, AT(objections), COUNT(n_objections), .of = &objection_json},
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
        return OK; /* the name matches but the ARN does not, so reveal nothing more */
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

/* A primary that still has its link to the sender has not heard of the promotion yet. */
static enum errc find_objection(const struct task *task, const struct failover_ref *ref,
                                struct objection *ret) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    AUTO(link_release) Redoubt__Link *link = NULL;
    const char *sender = task->peer_region;
    enum errc code = view_secret(task->view, ref->account, ref->name, &secret);

    if (code != OK || secret == NULL || secret->replica_of != NULL) {
        return code;
    }
    code = view_link(task->view, ref->account, ref->name, sender, &link);
    ret->is_kept =
        !secret->has_deletion_ms && link == NULL && successors_find(secret, sender) == NULL;
    ret->needs_consent =
        peer_regions_is_isolated(task->service->regions, sender) && !name_is_given(secret, sender);
    return code;
}

static enum errc check_overwrite(struct task *task) {
    const struct in *in = task->in;
    struct check *check = task->out;
    struct failover_page *page = arena_alloc(task->arena, sizeof(*page));
    unsigned level = 0;
    enum errc code = page != NULL ? failover_refs_read(in->secrets, page) : ERR_NO_MEMORY;

    code = code == OK ? view_level(task->view, &level) : code;
    check->is_keeping = level >= LEVEL_OF_OVERWRITTEN;
    for (; code == OK && !check->is_keeping && check->n < page->n; check->n++) {
        code = describe(task->view, &page->rows[check->n].ref, &check->targets[check->n]);
    }
    for (size_t i = 0; code == OK && i < page->n; i++) {
        code = find_objection(task, &page->rows[i].ref, &check->objections[check->n_objections++]);
    }
    return code;
}

const struct op op_admin_check_overwrite = {
    ADMIN_OP(READ, "CheckOverwrite", "POST /v1/overwritten/check", VIA_PEER),
    .summary =
        "Report whether this region keeps overwritten secrets. If not, describe the named secrets",
    .in = &in_shape,
    .admin.report = &check_json,
    .admin.site = RUNS_HERE,
    .admin.run = check_overwrite,
};

/* --- The sender --- */

struct guard {
    struct overwrite overwrite;
    task_fn *then;
    unsigned tries;
    struct check check;
};

char *overwrite_guard_key(const struct task *task, size_t row) {
    struct guard *guard = task->work;
    char *key = guard->check.targets[row].kms_key_id;

    return row < guard->check.n && key[0] != '\0' ? key : NULL;
}

/* Returns true if `secret` was promoted from `region`, and its former primary in that region
 * (`target`) still has the revision that was promoted. */
static bool is_unchanged(const Redoubt__Secret *secret, const char *region,
                         const struct target *target) {
    return secret != NULL && origin_is(secret->promoted_from, region) &&
           strcmp(secret->suffix, target->suffix) == 0 &&
           secret->promoted_from->revision == target->revision;
}

static enum errc guard_row(const struct view *view, const struct overwrite *overwrite,
                           const struct target *target, struct failover_row *row) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const enum errc code = view_secret(view, row->ref.account, row->ref.name, &secret);

    if (target->copy_account[0] != '\0') {
        (void)snprintf(row->reason, sizeof(row->reason),
                       "The secret in %s has a copy in account %s. Call "
                       "DisassociateCrossAccountReplica there, or run `redoubt node raise-level` "
                       "there.",
                       overwrite->region, target->copy_account);
    } else if (!overwrite->is_forced && !is_unchanged(secret, overwrite->region, target)) {
        (void)snprintf(row->reason, sizeof(row->reason),
                       "The secret in %s has changes that this region lacks, and %s is below level "
                       "%d and cannot keep them. Run `redoubt node raise-level` there, or destroy "
                       "them with --force.",
                       overwrite->region, overwrite->region, LEVEL_OF_OVERWRITTEN);
    }
    return code;
}

static void heed_objection(const struct task *task, const struct objection *objection,
                           struct failover_row *row) {
    const struct overwrite *overwrite = &((const struct guard *)task->work)->overwrite;

    row->is_kept = objection->is_kept && overwrite->spares_kept;
    if (row->is_kept) {
        (void)snprintf(row->reason, sizeof(row->reason),
                       "It was skipped, because %s keeps an independent secret of this name. To "
                       "replace that secret: redoubt region return %s --overwrite %s",
                       overwrite->region, SHELL(overwrite->region), SHELL(row->ref.name));
    } else if (objection->needs_consent) {
        (void)snprintf(
            row->reason, sizeof(row->reason),
            "%s is isolated, so %s has to consent by deleting its secret. Then repeat the "
            "return. A kept or unrelated secret must be deleted without a recovery window. For a "
            "former primary, run in %s: redoubt region rejoin --delete %s",
            task->service->region, overwrite->region, overwrite->region, SHELL(row->ref.name));
    }
}

static enum errc guard_rows(struct task *task) {
    const struct guard *guard = task->work;
    struct failover_page *page = task->out;
    enum errc code = OK;

    if (guard->check.n_objections != page->n && guard->overwrite.spares_kept &&
        !guard->overwrite.is_forced) {
        return err_set(
            task->err, ERR_INVALID_REQUEST,
            "Region %s runs an earlier release, and cannot report which secrets it has "
            "kept. Upgrade that region, name the secrets with --overwrite, or use --force "
            "to overwrite the kept ones too.",
            guard->overwrite.region);
    }
    for (size_t i = 0; i < guard->check.n_objections && i < page->n; i++) {
        if (page->rows[i].reason[0] == '\0') {
            heed_objection(task, &guard->check.objections[i], &page->rows[i]);
        }
    }
    for (size_t i = 0; code == OK && i < guard->check.n; i++) {
        if (page->rows[i].reason[0] == '\0' && guard->check.targets[i].suffix[0] != '\0') {
            code =
                guard_row(task->view, &guard->overwrite, &guard->check.targets[i], &page->rows[i]);
        }
    }
    return code == OK ? guard->then(task) : code;
}

static task_fn target_answered;

static enum errc ask_target(struct task *task) {
    const struct guard *guard = task->work;
    const struct task_call spec = {.region = guard->overwrite.region,
                                   .op = &op_admin_check_overwrite,
                                   .in = &(struct in){guard->overwrite.secrets},
                                   .timeout_ms = CHECK_MS};

    return task_call(task, &spec, target_answered);
}

static enum errc target_answered(struct task *task) {
    struct guard *guard = task->work;
    const struct failover_page *page = task->out;
    const bool is_former_release = task->call->code == OK && task->call->status == 404;

    if (task_call_read(task->call, &check_json, &guard->check) &&
        guard->check.n == (guard->check.is_keeping ? 0 : page->n)) {
        return guard_rows(task);
    }
    guard->check.n = 0;
    if (!is_former_release && ++guard->tries < CHECK_TRIES) {
        return ask_target(task); /* the next call goes to another node of the region */
    }
    if (guard->overwrite.is_forced) {
        return guard->then(task);
    }
    return err_set(
        task->err, ERR_INVALID_REQUEST,
        "Region %s %s. A region below level %d keeps no copy of overwritten secrets, and switches "
        "them to its default KMS key. %s, or use --force to overwrite anyway.",
        guard->overwrite.region,
        is_former_release ? "runs an earlier release" : "did not report its level",
        LEVEL_OF_OVERWRITTEN,
        is_former_release ? "Upgrade that region" : "Try again when that region answers");
}

enum errc overwrite_guard(struct task *task, const struct overwrite *overwrite, task_fn *then) {
    struct guard *guard = task_work_new(task, sizeof(*guard), NULL);

    if (guard == NULL) {
        return ERR_NO_MEMORY;
    }
    guard->overwrite = *overwrite;
    guard->then = then;
    /* AWS needs no check, because it keeps overwritten values as unlabelled versions. */
    return peer_regions_have_cloud(task->service->regions, overwrite->region) ? then(task)
                                                                              : ask_target(task);
}
