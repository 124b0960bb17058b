/* Shows, seals, unseals and rotates root keys (cluster/root_key/root_key_manager.h). */
#include "api/admin/admin.h"
#include "api/status/key_report.h"
#include "base/log.h"

#include <inttypes.h>
#include <string.h>

#define UNSEAL_IN(X) IN_TEXT(X, typed, F_UNTOLD, LIMIT_ROOT_TEXT)
#define IN(X)        UNSEAL_IN(X) IN_FORCE(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(unseal, UNSEAL_IN)
OP_IN_SUBSET(rotate, IN_FORCE)

static enum errc reply_status(struct task *task) {
    const struct root_ask *root = &task->root;

    *(struct root_key_status *)task->out = root->status;
    return root->code == OK || root->code == ERR_UNAVAILABLE
               ? root->code
               : err_set(task->err, root->code, "%s", root->status.why);
}

static enum errc read_root_keys(struct task *task) {
    return task_root(task, ROOT_LOOK, "", reply_status);
}

const struct op op_admin_read_root_keys = {
    ADMIN_OP(READ, "ReadRootKeys", "GET /v1/key/status", FOR_ADMINISTRATORS),
    .summary = "List the root keys of the node, and count the KMS keys that they encrypt",
    .in = &op_nothing_shape,
    .admin.report = &key_status_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = read_root_keys,
};

static enum errc unseal_node(struct task *task) {
    const struct in *in = task->in;

    return task_root(task, ROOT_UNSEAL, in->typed, reply_status);
}

const struct op op_admin_unseal_node = {
    ADMIN_OP(WRITE, "UnsealNode", "POST /v1/key/unseal", FOR_SOCKET),
    .summary = "Give the node its passphrase or root key",
    .in = &unseal_shape,
    .admin.report = &key_status_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = unseal_node,
};

static enum errc seal_node(struct task *task) {
    return task_root(task, ROOT_SEAL, "", reply_status);
}

const struct op op_admin_seal_node = {
    ADMIN_OP(WRITE, "SealNode", "POST /v1/key/seal", FOR_ADMINISTRATORS),
    .summary = "Make the node forget its root key until somebody unseals it",
    .in = &op_nothing_shape,
    .admin.report = &key_status_json,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = seal_node,
};

/* --- Rotation --- */

struct rotation {
    uint8_t from[KEYRING_ROOT_ID], to[KEYRING_ROOT_ID];
    struct peer_call *calls[LIMIT_PEERS]; /* one call to each other node of the region */
    size_t n_calls;
};

static enum errc reply_rotated(struct task *task) {
    return task->root.code == OK ? reply_status(task)
                                 : err_set(task->err, ERR_OUTCOME_UNKNOWN,
                                           "The region has its new root key, but this node cannot "
                                           "report the state of its keys. See redoubt key status.");
}

static enum errc root_is_set(struct task *task) {
    LOG_INFO("root.rotated");
    return task_root(task, ROOT_LOOK, "", reply_rotated);
}

static enum errc set_root(struct task *task) {
    struct rotation *rotation = task->work;
    Redoubt__RootSet set = REDOUBT__ROOT_SET__INIT;
    struct buf origin;

    buf_init(&origin, KEYRING_ORIGIN);
    enum errc code = keyring_seal_origin(task->service->keyring, rotation->to, &origin);
    set.has_was = set.has_id = set.has_origin = set.has_now_ms = true;
    set.was = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = rotation->from};
    set.id = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = rotation->to};
    set.origin = (ProtobufCBinaryData){.len = origin.len, .data = origin.data};
    set.now_ms = task->context->now_ms;
    code = code == OK ? task_propose(task, COMMAND_ROOT_SET, &set.base, root_is_set)
                      : err_set(task->err, ERR_UNAVAILABLE, "%s", errc_sentence(code));
    buf_fini(&origin);
    return code;
}

static enum errc check_members(struct task *task) {
    const struct in *in = task->in;
    const struct rotation *rotation = task->work;

    for (size_t i = 0; i < rotation->n_calls; i++) {
        const struct peer_call *call = rotation->calls[i];
        struct root_key_status status;
        const bool has_answered = task_call_read(call, &key_status_json, &status);

        if (!has_answered && !in->force.value) {
            return err_set(
                task->err, ERR_INVALID_REQUEST,
                "Node %016" PRIx64 " did not report whether it has the new root key. "
                "Try again when it is up, or use --force if you know that it has the key.",
                call->node);
        }
        if (has_answered && !key_status_has(&status, rotation->to)) {
            return err_set(task->err, ERR_INVALID_REQUEST,
                           "Node %016" PRIx64
                           " does not have the new root key. Nothing was changed.",
                           call->node);
        }
    }
    return set_root(task);
}

/* Returns NULL, or the reason why the region's root key cannot be changed now. */
static const char *find_next_key(const struct root_key_status *status, struct rotation *rotation) {
    if (status->is_sealed) {
        return "The leader of the region is sealed.";
    }
    if (!status->is_named) {
        return "The region has not recorded its root key yet. Try again in a moment.";
    }
    if (status->behind + status->lost > 0) {
        return "Some keys are still encrypted under a former root key. See redoubt key status.";
    }
    memcpy(rotation->from, status->in_force, KEYRING_ROOT_ID);
    for (size_t i = 0; i < status->n_roots; i++) {
        if (memcmp(status->ids[i], status->in_force, KEYRING_ROOT_ID) != 0) {
            memcpy(rotation->to, status->ids[i], KEYRING_ROOT_ID);
            return NULL;
        }
    }
    return "There is no new root key. Install one on every node of the region (redoubt key next), "
           "and try again.";
}

static enum errc ask_members(struct task *task) {
    const struct node_status *status = task_status(task);
    struct rotation *rotation = arena_alloc(task->arena, sizeof(*rotation));

    if (rotation == NULL || task->root.code != OK) {
        return rotation == NULL ? ERR_NO_MEMORY : reply_status(task);
    }
    const char *obstacle = find_next_key(&task->root.status, rotation);
    if (obstacle != NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST, "%s", obstacle);
    }
    for (size_t i = 0; i < status->n_members; i++) {
        const struct task_call spec = {.node = status->members[i].id,
                                       .op = &op_admin_read_root_keys};

        if (!status->members[i].is_self) {
            rotation->calls[rotation->n_calls++] = task_call_new(task, &spec);
        }
    }
    task->work = rotation;
    return task_call_all(task, rotation->calls, rotation->n_calls, check_members);
}

static enum errc rotate_root_key(struct task *task) {
    return task_root(task, ROOT_LOOK, "", ask_members);
}

const struct op op_admin_rotate_root_key = {
    ADMIN_OP(WRITE, "RotateRootKey", "POST /v1/key/rotate", FOR_ADMINISTRATORS),
    .summary = "Switch the region to the next root key. Every node must have it already",
    .in = &rotate_shape,
    .admin.report = &key_status_json,
    .admin.skips_barrier = true,
    .admin.run = rotate_root_key,
};
