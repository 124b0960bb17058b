/* Stores the policies of another member's KMS keys (jobs/key_copy_sender.h). */
#include "storage/key_copies.h"

#include "api/admin/admin.h"
#include "api/peer/key_changes.h"
#include "base/text.h"

#include <string.h>

#define IN(X)                                                                                      \
    IN_TEXT(X, document, F_REQ | F_UNTOLD, 2 * KEY_COPIES_BYTES_MAX)                               \
    IN_TEXT(X, principal, F_LOCAL, LIMIT_REGION_NAME)
OP_IN(IN)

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
    /* Only the region that owns the keys may replace a stored copy. A copy that another member
     * passes on may be older. */
    const bool is_owner = strcmp(copies->region, in->principal) == 0;
    const bool is_news =
        stored == NULL ||
        (is_owner && !texts_are_equal(op_pack(task->arena, &stored->base), in->document));

    return code == OK && is_news
               ? task_propose(task, COMMAND_KEY_COPIES_SET, &copies->base, task_done)
               : code;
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
    .summary = "Store the policies of a trusted peer's KMS keys",
    .in = &in_shape,
    .admin.check = admit_region,
    .admin.run = store_key_copies,
};
