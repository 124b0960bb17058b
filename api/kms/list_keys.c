/* ListKeys: the account's keys in this region, in order of their ids. */
#include "api/kms/op_kms.h"

enum { LIMIT_USUAL = 100 };

#define IN(X)                                                                                      \
    KMS_PAGE(X)                                                                                    \
    SHAPE_REFUSED(X, owners, "ResourceOwners")

#define ENTRY(X)                                                                                   \
    OP_PLAIN(X, STR, key_id, "KeyId")                                                              \
    OP_PLAIN(X, STR, arn, "KeyArn")

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, keys, "Keys", part_shape)                                                       \
    KMS_PAGE_OUT(X)

OP_IN(IN)
OP_PART(ENTRY)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_list_keys = {
    READS(kms, "ListKeys", in, out),
    .summary = "The keys of the account",
    .resource = RESOURCE_ANY,
    .errors = ERRS(ERR_KMS_INVALID_MARKER),
};

static bool add_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct kms_page *page = arg;

    if (kms_page_skips(page, account, key->id, NULL)) {
        return page->code == OK;
    }
    struct part *entry = kms_page_add(page);

    if (entry == NULL) {
        return false;
    }
    entry->key_id = arena_strdup(page->context->arena, key->id);
    entry->arn = kms_key_arn(page->context, key->id);
    page->name = entry->key_id;
    return !page->context->arena->failed;
}

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct kms_page page;
    enum errc code =
        kms_page_open(context, "", in->limit, LIMIT_USUAL, in->marker, sizeof(struct part), &page);

    if (code != OK) {
        return code;
    }
    code = view_each_key(context->view, context->account, page.from.name, add_key, &page);
    return code == OK ? kms_page_close(&page, &out->keys, &out->next_marker, &out->truncated)
                      : err_default(context->err, code);
}
