/* ListKeyRotations: lists the completed rotations of a key, oldest first. */
#include "api/kms/op_kms.h"

enum { LIMIT_USUAL = 100 };

#define IN(X)                                                                                      \
    KMS_KEY_ITSELF(X)                                                                              \
    KMS_PAGE(X)                                                                                    \
    SHAPE_REFUSED(X, material, "IncludeKeyMaterial")

#define ENTRY(X)                                                                                   \
    OP_PLAIN(X, STR, key_id, "KeyId")                                                              \
    OP_PLAIN(X, TIME, rotated, "RotationDate")                                                     \
    OP_PLAIN(X, STR, type, "RotationType") OP_PLAIN(X, STR, material_id, "KeyMaterialId")

#define OUT(X)                                                                                     \
    OP_OF(X, LIST, rotations, "Rotations", part_shape)                                             \
    KMS_PAGE_OUT(X)

OP_IN(IN)
OP_PART(ENTRY)
OP_OUT(OUT)
OP_READS(in, out)

const struct op op_kms_list_key_rotations = {
    READS(kms, "ListKeyRotations", in, out),
    .summary = "When a key was rotated",
    .resource = RESOURCE_KEY,
    .errors = ERRS(ERR_KMS_NOT_FOUND, ERR_KMS_INVALID_ARN, ERR_KMS_INVALID_MARKER),
};

static enum errc run(struct op_context *context, const struct in *in, struct out *out) {
    struct kms_page page;
    Redoubt__Key *key = NULL;
    struct part *entry;
    enum errc code = kms_find_key(context, in, &key);

    if (code == OK) {
        code = kms_page_open(context, key->id, in->limit, LIMIT_USUAL, in->marker,
                             sizeof(struct part), &page);
    }
    if (code != OK) {
        return code;
    }
    for (size_t i = page.from.seq; i < key->n_rotations && (entry = kms_page_add(&page)); i++) {
        const Redoubt__KeyRotation *rotation = key->rotations[i];
        entry->key_id = key->id;
        entry->material_id = kms_material_id(context, key, rotation->version);
        entry->rotated = op_time(true, rotation->rotated_ms);
        entry->type = rotation->on_demand ? "ON_DEMAND" : "AUTOMATIC";
    }
    return kms_page_close(&page, &out->rotations, &out->next_marker, &out->truncated);
}
