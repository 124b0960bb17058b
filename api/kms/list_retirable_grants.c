/* ListRetirableGrants: lists the grants that a principal of the caller's account may retire, for
 * keys in any account. */
#include "api/kms/op_kms_grants.h"
#include "model/partition.h"

#include <string.h>

#define IN(X)                                                                                      \
    KMS_PAGE(X)                                                                                    \
    KMS_PRINCIPAL(X, retiring, "RetiringPrincipal", F_REQ)                                         \
    SHAPE_REFUSED(X, retiring_service, "RetiringServicePrincipal")

OP_IN(IN)
OP_READS(in, kms_grants_out)
static op_target_fn target;

const struct op op_kms_list_retirable_grants = {
    READS(kms, "ListRetirableGrants", in, kms_grants_out),
    .summary = "The grants that a principal may retire",
    .resource = RESOURCE_ANY,
    .target = target,
    .errors = ERRS(ERR_KMS_INVALID_MARKER, ERR_KMS_INVALID_ARN),
};

/* The request is authorized with the retiring principal's ARN as its resource. */
static enum errc target(struct op_context *context, const void *in, struct op_target *ret) {
    *ret = (struct op_target){.arn = ((const struct in *)in)->retiring};
    return OK;
}

/* The maximum number of grants examined for one page. A limit is needed because the scan may have
 * to skip many grants of a deleted principal that had the same name as the requested one. */
enum { LOOKS = 1000 };

struct walk {
    struct kms_page page;
    const struct in *in;
    const char *id; /* the principal's unique id */
    unsigned looks;
    enum errc code;
};

static bool is_meant(const struct walk *walk, const Redoubt__Grant *grant) {
    return arn_is_same(grant->retiring, walk->in->retiring) &&
           (grant->retiring_id == NULL || walk->id == NULL ||
            strcmp(grant->retiring_id, walk->id) == 0);
}

/* Returns false if the page is full or an error occurred. */
static bool show(struct walk *walk, const struct grant_place *place, const Redoubt__Grant *grant) {
    struct op_context there = *walk->page.context;
    struct kms_grant *entry = kms_page_add(&walk->page);

    if (entry == NULL) {
        return false;
    }
    there.account = arena_strdup(there.arena, place->account);
    walk->code = there.account != NULL ? kms_show_grant(&there, place->key_id, grant, entry)
                                       : op_no_memory(&there);
    return walk->code == OK;
}

static bool look_at(void *arg, const struct grant_place *place) {
    struct walk *walk = arg;
    struct op_context *context = walk->page.context;
    Redoubt__Grant *grant = NULL;
    bool goes_on = true;

    if (walk->looks++ == LOOKS) {
        walk->page.has_more = true;
        return false;
    }
    walk->code = view_grant(context->view, place->account, place->key_id, place->grant_id, &grant);
    if (walk->code == OK && grant != NULL && is_meant(walk, grant) &&
        !kms_page_skips(&walk->page, place->account, place->key_id, grant)) {
        goes_on = show(walk, place, grant);
    }
    redoubt__grant__free_unpacked(grant, NULL);
    if (goes_on) {
        walk->page.name = kms_write_place(context, place);
    }
    return goes_on && walk->code == OK && !context->arena->failed;
}

static enum errc run(struct op_context *context, const struct in *in, struct kms_grants_out *out) {
    struct walk walk = {.in = in};
    struct policy_principal principal;
    struct grant_place after;
    struct grant_who who;
    enum errc code = kms_find_principal(context, in->retiring, &principal, &walk.id);

    if (code == OK && strcmp(principal.account, context->caller->account) != 0) {
        code = err_set(context->err, ERR_KMS_INVALID_ARN,
                       "RetiringPrincipal must belong to your own account: %s", in->retiring);
    }
    if (code == OK) {
        code = kms_open_grants(context, in->retiring, in->limit, in->marker, &walk.page);
    }
    if (code != OK) {
        return code;
    }
    CHECK(grant_who(&principal, &who));
    code = view_each_retirable(context->view, &who,
                               kms_read_place(walk.page.from.name, &after) ? &after : NULL, look_at,
                               &walk);
    code = code != OK ? code : walk.code;
    return code == OK ? kms_page_close(&walk.page, &out->grants, &out->next_marker, &out->truncated)
                      : err_default(context->err, code);
}
