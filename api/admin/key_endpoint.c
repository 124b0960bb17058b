#include "api/admin/key_endpoint.h"

#include "api/response.h"
#include "api/status/key_report.h"
#include "base/log.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { QUESTION_MAX = 1024 };

void root_handle(struct exchange *exchange, const struct service *service) {
    const uint8_t answer = keyring_is_sealed(service->keyring) ? 0 : 1;

    response_send_raw(exchange, &answer, sizeof(answer));
}

/* --- this node --- */

static void reply_status(struct admin_request *admin) {
    const struct root_ask *ask = &admin->root;

    if (ask->code != OK) {
        admin_fail(admin, ask->code, "%s",
                   ask->code == ERR_UNAVAILABLE ? errc_sentence(ask->code) : ask->status.why);
    } else {
        admin_reply_json(admin, &key_status_json, &ask->status);
    }
}

void key_status_read(struct admin_request *admin) {
    admin_root(admin, ROOT_LOOK, reply_status);
}

void key_unseal_read(struct admin_request *admin) {
    admin_root(admin, ROOT_UNSEAL, reply_status);
}

void key_seal_read(struct admin_request *admin) {
    admin_root(admin, ROOT_SEAL, reply_status);
}

/* --- another root key for the region --- */

/* What is decided before anything is changed. */
struct rotation {
    uint8_t from[KEYRING_ROOT_ID], to[KEYRING_ROOT_ID];
    size_t asked; /* members, of admin->seen */
};

static void reply_rotated(struct admin_request *admin) {
    if (admin->root.code != OK) {
        admin_fail(admin, ERR_OUTCOME_UNKNOWN,
                   "The region has its new root key, but this node cannot tell how it stands with "
                   "it. See redoubt key status.");
        return;
    }
    reply_status(admin);
}

static void on_set(struct admin_request *admin) {
    LOG_INFO("root.rotated");
    admin_root(admin, ROOT_LOOK, reply_rotated);
}

static void set_root(struct admin_request *admin) {
    struct rotation *rotation = admin->work;
    Redoubt__RootSet set = REDOUBT__ROOT_SET__INIT;
    struct buf origin;
    enum errc code;

    buf_init(&origin, KEYRING_ORIGIN);
    code = keyring_seal_origin(admin->service->keyring, rotation->to, &origin);
    if (code != OK) {
        admin_fail(admin, ERR_UNAVAILABLE, "%s", errc_sentence(code));
    } else {
        set.has_was = set.has_id = set.has_origin = set.has_now_ms = true;
        set.was = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = rotation->from};
        set.id = (ProtobufCBinaryData){.len = KEYRING_ROOT_ID, .data = rotation->to};
        set.origin = (ProtobufCBinaryData){.len = origin.len, .data = origin.data};
        set.now_ms = world_wall_ms(admin->service->world);
        admin_propose(admin, COMMAND_ROOT_SET, &set.base, on_set);
    }
    buf_fini(&origin);
}

static void ask_next_member(struct admin_request *admin);

static void on_member(struct admin_request *admin) {
    struct rotation *rotation = admin->work;
    const struct node_member *member = &admin->seen->members[rotation->asked];
    const struct peer_call *call = admin->call;
    struct root_key_status status;

    if (call->code != OK || call->status != 200 ||
        json_struct_read(&key_status_json, call->response.data, call->response.len, &status,
                         NULL) != OK) {
        if (!admin->ask.force) {
            admin_fail(admin, ERR_INVALID_REQUEST,
                       "Node %016" PRIx64 " cannot be asked whether it has the new root key. Ask "
                       "again when it runs, or with --force when it is known to have it.",
                       member->id);
            return;
        }
    } else if (!key_status_has(&status, rotation->to)) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "Node %016" PRIx64 " does not have the new root key. Nothing was changed.",
                   member->id);
        return;
    }
    rotation->asked++;
    ask_next_member(admin);
}

/* As its own administrator would ask it (admin_forwarded_handle). */
static void ask_next_member(struct admin_request *admin) {
    struct rotation *rotation = admin->work;
    const struct node_status *seen = admin->seen;
    struct region_question question = {.path = ADMIN_FORWARD_PATH};
    struct buf body;

    while (rotation->asked < seen->n_members && seen->members[rotation->asked].is_self) {
        rotation->asked++;
    }
    if (rotation->asked == seen->n_members) {
        set_root(admin);
        return;
    }
    buf_init(&body, QUESTION_MAX);
    buf_append_str(&body,
                   "GET " KEY_STATUS_PATH " HTTP/1.1\r\nHost: node\r\nContent-Length: 2\r\n\r\n{}");
    question.node = seen->members[rotation->asked].id;
    admin_ask_region(admin, admin->service->region, &question, &body, on_member);
}

/* NULL, or why the region's root key cannot be changed now. */
static const char *find_next(const struct root_key_status *status, struct rotation *rotation) {
    if (status->is_sealed) {
        return "The leader of the region is sealed.";
    }
    if (!status->is_named) {
        return "The region has not noted its root key yet. Try again in a moment.";
    }
    if (status->behind + status->lost > 0) {
        return "Keys still lie under a former root key. See redoubt key status.";
    }
    memcpy(rotation->from, status->in_force, KEYRING_ROOT_ID);
    for (size_t i = 0; i < status->n_roots; i++) {
        if (memcmp(status->ids[i], status->in_force, KEYRING_ROOT_ID) != 0) {
            memcpy(rotation->to, status->ids[i], KEYRING_ROOT_ID);
            return NULL;
        }
    }
    return "There is no new root key. Give a second one to every node of the region (redoubt key "
           "next), then ask again.";
}

static void on_own_keys(struct admin_request *admin) {
    struct rotation *rotation;
    const char *why;

    if (admin->root.code != OK) {
        reply_status(admin);
        return;
    }
    free(admin->work); /* of a former leader */
    admin->work = rotation = calloc(1, sizeof(*rotation));
    admin->work_free = free;
    if (rotation == NULL || admin_look(admin) == NULL) {
        if (rotation == NULL) {
            admin_fail(admin, ERR_NO_MEMORY, "out of memory");
        }
        return;
    }
    why = find_next(&admin->root.status, rotation);
    if (why != NULL) {
        admin_fail(admin, ERR_INVALID_REQUEST, "%s", why);
        return;
    }
    ask_next_member(admin);
}

void key_rotate_run(struct admin_request *admin) {
    admin_root(admin, ROOT_LOOK, on_own_keys);
}
