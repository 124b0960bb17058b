/* Certificate revocation lists (CRLs). A trust anchor lists the ids of its CRLs, so that
 * CreateSession reads only those. Both entries change in one command. */
#include "api/rolesanywhere/anywhere_resource.h"
#include "crypto/pki/pki_trust.h"

#include <string.h>

enum { CRLS_PER_ANCHOR = 2, CRL_BYTES_MAX = 300000 }; /* AWS's quotas */

static const struct shape detail_shape =
    ANYWHERE_SHAPE(struct anywhere_detail, ANYWHERE_SHOWN_COMMON("crl"),
                   ANYWHERE_SHOWN(BLOB, crl_data, "crlData", NULL),
                   ANYWHERE_SHOWN(STR, anchor_arn, "trustAnchorArn", NULL));
static const struct shape reply_shape =
    ANYWHERE_SHAPE(struct anywhere_reply, ANYWHERE_ANSWER(STRUCT, detail, "crl", &detail_shape));

static void describe(struct op_context *context, const Redoubt__DirectoryEntry *entry,
                     struct anywhere_detail *ret) {
    const Redoubt__RevocationList *crl = entry->revocation_list;

    ret->anchor_arn = crl->trust_anchor_arn;
    ret->crl_data = arena_alloc(context->arena, sizeof(*ret->crl_data));
    if (ret->crl_data != NULL) {
        *ret->crl_data = (struct secret){.data = crl->data.data, .len = crl->data.len};
    }
}

const struct anywhere_kind anywhere_crls = {
    .kind = DIRECTORY_REVOCATION_LIST, .word = "crl", .noun = "CRL", .describe = describe};

/* Reads the trust anchor as a part of the item's change. */
static enum errc read_anchor(struct op_context *context, const struct anywhere_item *item,
                             const char *arn, Redoubt__DirectoryEntry **ret) {
    struct anywhere_arn named;
    enum errc code = OK;

    *ret = NULL;
    if (anywhere_arn_parse(arn, &named) && named.kind == DIRECTORY_TRUST_ANCHOR &&
        strcmp(named.account, context->account) == 0) {
        code = iam_read(context, item->change, DIRECTORY_TRUST_ANCHOR, named.id, ret);
    }
    if (code == OK && *ret == NULL) {
        (void)err_set(context->err, ERR_VALIDATION,
                      "Account %s has no trust anchor with the ARN %s.", context->account, arn);
        return ERR_VALIDATION;
    }
    return code;
}

static enum errc set_data(struct op_context *context, const struct secret *data,
                          const Redoubt__TrustAnchor *anchor, Redoubt__RevocationList *crl) {
    crl->has_data = true;
    crl->data = (ProtobufCBinaryData){.data = data->data, .len = data->len};
    return pki_crl_check(data->data, data->len, anchor->certificates, context->err);
}

static enum errc import(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    Redoubt__RevocationList *crl = arena_alloc(context->arena, sizeof(*crl));
    Redoubt__DirectoryEntry *entry = NULL;
    struct anywhere_item item;
    enum errc code = anywhere_begin(context, &anywhere_crls, in, &item);

    code = code == OK ? read_anchor(context, &item, in->anchor_arn, &entry) : code;
    if (code != OK || crl == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    Redoubt__TrustAnchor *anchor = entry->trust_anchor;

    if (anchor->n_crl_ids >= CRLS_PER_ANCHOR) {
        return err_set(context->err, ERR_VALIDATION,
                       "A trust anchor can have at most %d CRLs. Replace the data of a CRL with "
                       "UpdateCrl, or delete a CRL.",
                       CRLS_PER_ANCHOR);
    }
    redoubt__revocation_list__init(crl);
    crl->resource = item.resource;
    crl->trust_anchor_id = anchor->resource->id;
    crl->trust_anchor_arn = anchor->resource->arn;
    item.entry->who_case = REDOUBT__DIRECTORY_ENTRY__WHO_REVOCATION_LIST;
    item.entry->revocation_list = crl;
    code = set_data(context, in->crl_data, anchor, crl);
    anchor->crl_ids = iam_with_room(context, anchor->crl_ids, anchor->n_crl_ids);
    if (code != OK || anchor->crl_ids == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    anchor->crl_ids[anchor->n_crl_ids++] = item.resource->id;
    /* The CRL comes first, so that other regions copy it before the anchor that lists it. */
    iam_put(item.change, item.entry);
    iam_put(item.change, entry);
    return iam_propose(context, item.change, item.entry, ret);
}

static enum errc update(struct op_context *context, const void *in_any, struct op_command *ret) {
    const struct anywhere_request *in = in_any;
    struct anywhere_item item;
    enum errc code = anywhere_edit(context, in, &item);

    if (code == OK && in->crl_data != NULL) {
        Redoubt__RevocationList *crl = item.entry->revocation_list;
        Redoubt__DirectoryEntry *anchor = NULL;

        code = read_anchor(context, &item, crl->trust_anchor_arn, &anchor);
        code = code == OK ? set_data(context, in->crl_data, anchor->trust_anchor, crl) : code;
    }
    return code == OK ? anywhere_save(context, &item, ret) : code;
}

static enum errc delete_crl(struct op_context *context, const void *in, struct op_command *ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct anywhere_item item;
    enum errc code = anywhere_find(context, in, &item);

    if (code == OK) {
        code = iam_read(context, item.change, DIRECTORY_TRUST_ANCHOR,
                        item.entry->revocation_list->trust_anchor_id, &entry);
    }
    if (code != OK) {
        return code;
    }
    if (entry != NULL) { /* a region that took over an incomplete copy may lack the anchor */
        Redoubt__TrustAnchor *anchor = entry->trust_anchor;
        const size_t at = iam_text_index(anchor->crl_ids, anchor->n_crl_ids, item.resource->id);

        if (at < anchor->n_crl_ids) {
            iam_drop(anchor->crl_ids, &anchor->n_crl_ids, at);
            iam_put(item.change, entry);
        }
    }
    iam_delete(item.change, item.entry);
    return iam_propose(context, item.change, item.entry, ret);
}

static enum errc list(struct op_context *context, const void *in, void *out) {
    return anywhere_list(context, &anywhere_crls, in, out);
}

#define ID          ANYWHERE_ID_IN(F_IN_PATH, crl_id, "crlId")
#define DATA(flags) ANYWHERE_MEMBER(BLOB, crl_data, "crlData", flags, 1, CRL_BYTES_MAX, NULL)
#define PATH        "/crl/{crlId}"

static const struct shape id_shape = ANYWHERE_SHAPE(struct anywhere_request, ID);

const struct op op_rolesanywhere_import_crl = ANYWHERE_CREATE(
    "ImportCrl", "POST /crls", "Add a certificate revocation list to a trust anchor", import,
    ANYWHERE_IN(
        ANYWHERE_NAME(F_REQ), ANYWHERE_ALIAS, DATA(F_REQ), ANYWHERE_FLAG(enabled, "enabled"),
        ANYWHERE_TAGS(F_NONE),
        ANYWHERE_MEMBER(STR, anchor_arn, "trustAnchorArn", F_REQ, 1, ANYWHERE_ARN_MAX, NULL)),
    &reply_shape);
const struct op op_rolesanywhere_get_crl =
    ANYWHERE_GET("GetCrl", "GET " PATH, "A CRL and its data", &id_shape, &reply_shape);
const struct op op_rolesanywhere_list_crls =
    ANYWHERE_LIST("ListCrls", "GET /crls", "The CRLs of the account", list,
                  ANYWHERE_OUT_LIST("crls", &detail_shape));
const struct op op_rolesanywhere_update_crl = ANYWHERE_CHANGE(
    "UpdateCrl", "PATCH " PATH, "Change the name or the data of a CRL", update,
    ANYWHERE_IN(ID, ANYWHERE_NAME(F_NONE), ANYWHERE_ALIAS, DATA(F_NONE)), &reply_shape);
const struct op op_rolesanywhere_enable_crl =
    ANYWHERE_CHANGE("EnableCrl", "POST " PATH "/enable", "Refuse the certificates that a CRL lists",
                    anywhere_enable, &id_shape, &reply_shape);
const struct op op_rolesanywhere_disable_crl =
    ANYWHERE_CHANGE("DisableCrl", "POST " PATH "/disable", "Ignore a CRL", anywhere_disable,
                    &id_shape, &reply_shape);
const struct op op_rolesanywhere_delete_crl = ANYWHERE_CHANGE(
    "DeleteCrl", "DELETE " PATH, "Delete a CRL", delete_crl, &id_shape, &reply_shape);
