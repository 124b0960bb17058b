/* ListResourceTags: the tags of a key. */
#include "api/kms/op_kms.h"

#define IN(X)                                                                                      \
    KMS_KEY_ITSELF(X)                                                                              \
    KMS_PAGE(X)

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, tags, "Tags", kms_tag_shape)                                                    \
    KMS_PAGE_OUT(X)

OP_IN(IN)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_list_resource_tags = {
    READS(kms, "ListResourceTags", in, out),
    .summary = "The tags of a key",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_MARKER),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct kms_page page;
    Redoubt__Key *key = NULL;
    struct kms_tag *tag;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_page_open(context, key->id, in->limit, LIMIT_KEY_TAGS, in->marker, sizeof(*tag),
                             &page);
    }
    if (code != OK) {
        return code;
    }
    for (size_t i = page.from.seq; i < key->n_tags && (tag = kms_page_add(&page)); i++) {
        /* The strings need no copy, because `key` lives as long as the request. */
        *tag = (struct kms_tag){.key = key->tags[i]->key, .value = key->tags[i]->value};
    }
    return kms_page_close(&page, &out->tags, &out->next_marker, &out->truncated);
}
