/* Stores the policies of another member's KMS keys (jobs/key_copy_sender.h), or answers with the
 * multi-Region keys that the member has lost. */
#include "storage/key_copies.h"

#include "api/admin/admin.h"
#include "api/kms/op_kms_regions.h"
#include "api/peer/key_changes.h"
#include "api/peer/lost_keys.h"
#include "base/text.h"

#include <string.h>

#define IN(X)                                                                                      \
    IN_TEXT(X, document, F_REQ | F_UNTOLD, 2 * KEY_COPIES_BYTES_MAX)                               \
    IN_TEXT(X, principal, F_LOCAL, LIMIT_REGION_NAME)
OP_IN(IN)

/* Returns false if the copies differ from the stored ones only in the log position at which they
 * were made. */
static bool are_news(struct task *task, const Redoubt__KeyCopies *stored,
                     const Redoubt__KeyCopies *copies) {
    Redoubt__KeyCopies undated = *copies;

    undated.moment = stored->moment;
    return !texts_are_equal(op_pack(task->arena, &stored->base),
                            op_pack(task->arena, &undated.base));
}

/* The stored copies stay until the member has all its keys again. */
static enum errc replace_copies(struct task *task, const Redoubt__KeyCopies *stored,
                                const Redoubt__KeyCopies *copies) {
    struct kms_site site = kms_site_of(task->context);
    Redoubt__KeyExchange response = REDOUBT__KEY_EXCHANGE__INIT;
    const enum errc code = service_shares_identities(task->service, copies->region)
                               ? lost_keys_describe(&site, stored, copies, &response)
                               : OK;

    if (code != OK || response.n_keys == 0) {
        return code == OK && are_news(task, stored, copies)
                   ? task_propose(task, COMMAND_KEY_COPIES_SET, &copies->base, task_done)
                   : code;
    }
    const char *body = key_exchange_encode(task->arena, &response);

    if (body == NULL) {
        return ERR_NO_MEMORY;
    }
    buf_append_str(task->body, body);
    return OK;
}

static enum errc store_key_copies(struct task *task) {
    const struct in *in = task->in;
    const Redoubt__KeyCopies *copies =
        op_unpack(task->arena, &redoubt__key_copies__descriptor, in->document);
    AUTO(key_copies_release) Redoubt__KeyCopies *stored = NULL;
    enum errc code = task_require_level(task, LEVEL_OF_KEY_COPIES, "A copy of a key's policy");

    if (code != OK) {
        return code;
    }
    if (!key_copies_are_valid(copies) || in->principal == NULL ||
        strcmp(copies->region, task->service->region) == 0) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"document\" must describe the keys of another region.");
    }
    code = view_key_copies(task->context->view, copies->region, &stored);
    if (code != OK || stored == NULL) {
        return code == OK ? task_propose(task, COMMAND_KEY_COPIES_SET, &copies->base, task_done)
                          : code;
    }
    /* Only the region that owns the keys may replace a stored copy. A copy that another member
     * passes on may be older. */
    return strcmp(copies->region, in->principal) == 0 ? replace_copies(task, stored, copies) : OK;
}

/* The sender's audit trail has each change of a key, with its caller. */
static enum errc admit_region(struct task *task) {
    struct in *in = task->in;

    in->principal = task->via == VIA_PEER ? task->peer_region : in->principal;
    task->record.is_skipped = task->record.is_quiet = true;
    return OK;
}

const struct op op_admin_store_key_copies = {
    ADMIN_OP(WRITE, "StoreKeyCopies", "POST " KEY_COPIES_PATH, FOR_PEERS),
    .summary = "Store the policies of a trusted peer's KMS keys, or return the multi-Region keys "
               "that it has lost",
    .in = &in_shape,
    .admin.check = admit_region,
    .admin.run = store_key_copies,
};
