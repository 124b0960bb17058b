/* Serves another region's exchange of multi-Region keys, and performs this region's part of
 * ReplicateKey and UpdatePrimaryRegion ("Multi-Region keys" in replication/PROTOCOL.md). */
#include "api/access/writer.h"
#include "api/admin/admin.h"
#include "api/audit_identity.h"
#include "api/audit_resource.h"
#include "api/audit_shape.h"
#include "api/kms/op_kms_regions.h"
#include "api/peer/key_changes.h"
#include "model/secret_id.h"
#include "state/commands/valid.h"
#include "storage/groups/groups.h"

#define IN(X) IN_DOCUMENT(X) IN_TEXT(X, principal, F_LOCAL, LIMIT_REGION_NAME)
OP_IN(IN)

struct work {
    const char *from;
    const Redoubt__KeyExchange *message;
    Redoubt__SharedKey responses[LIMIT_KEY_EXCHANGE]; /* each holds a refusal, or is empty */
    struct key_change changes[LIMIT_KEY_EXCHANGE];
    struct proposal *proposals[LIMIT_KEY_EXCHANGE];
    struct op_context client; /* for KeyExchange.request */
};

static struct kms_site site_of(struct task *task, size_t i) {
    const struct work *work = task->work;
    struct kms_site site = kms_site_of(task->context);

    site.account = work->message->keys[i]->account;
    return site;
}

static void refuse_key(struct task *task, size_t i, enum errc code) {
    struct work *work = task->work;

    FIELD_SET(&work->responses[i], refusal, (uint32_t)code);
    work->responses[i].reason = arena_strdup(
        task->arena, task->err->code == code ? task->err->message : errc_sentence(code));
}

/* The response describes the keys as they are stored, whatever became of the commands. A key that
 * was not refused has a sender that has proved to hold it, and may therefore get its material. */
static enum errc respond(struct task *task) {
    struct work *work = task->work;
    Redoubt__KeyExchange response = REDOUBT__KEY_EXCHANGE__INIT;
    Redoubt__SharedKey *keys[LIMIT_KEY_EXCHANGE];

    for (size_t i = 0; i < work->message->n_keys; i++) {
        const Redoubt__Key *theirs = work->message->keys[i]->key;
        const struct kms_site site = site_of(task, i);
        const bool is_proved = work->changes[i].key != NULL && !work->responses[i].has_refusal;
        Redoubt__Key *key = NULL;
        enum errc code = is_proved ? kms_site_read(&site, theirs->id, &key) : OK;

        keys[i] = &work->responses[i];
        if (key != NULL) {
            code = shared_key_describe(&site, key, work->from, theirs, &keys[i]);
        }
        if (code != OK) {
            keys[i] = &work->responses[i];
            refuse_key(task, i, code);
        }
    }
    response.keys = keys;
    response.n_keys = work->message->n_keys;
    const char *body = key_exchange_encode(task->arena, &response);

    if (body == NULL) {
        return ERR_NO_MEMORY;
    }
    buf_append_str(task->body, body);
    return OK;
}

/* --- An exchange --- */

static enum errc keys_stored(struct task *task) {
    const struct work *work = task->work;

    for (size_t i = 0; i < work->message->n_keys; i++) {
        (void)key_change_report(task->service, &work->changes[i]);
    }
    return respond(task);
}

static enum errc merge_keys(struct task *task) {
    struct work *work = task->work;
    size_t n = 0;

    for (size_t i = 0; i < work->message->n_keys; i++) {
        const Redoubt__SharedKey *shared = work->message->keys[i];
        const struct kms_site site = site_of(task, i);
        struct key_change *change = &work->changes[i];
        enum errc code = key_change_begin(&site, shared->key->id, change);

        if (code == OK && change->key != NULL) {
            code = shared_key_accept(&site, change->key, work->from, shared);
            code = code == OK ? key_change_propose(&site, change) : code;
        }
        if (code != OK) {
            refuse_key(task, i, code);
        } else if (change->proposal != NULL) {
            work->proposals[n++] = change->proposal;
        }
    }
    return n > 0 ? task_submit_all(task, work->proposals, n, keys_stored) : respond(task);
}

/* --- A client's request --- */

/* Makes the audit record that of the client's call. `code` is the refusal, or OK. */
static enum errc record_call(struct task *task, enum errc code) {
    const struct work *work = task->work;
    const Redoubt__KeyRequest *request = work->message->request;
    struct caller caller = *work->client.caller;
    struct buf text;

    caller.access_key_id = request->access_key_id;
    buf_init(&text, LIMIT_SIGNER);
    buf_append_str(&text, "\"userIdentity\":");
    audit_identity_write(&text, &(struct audit_identity){.caller = &caller});
    audit_member_write(&text, ",\"sourceIPAddress\":", request->caller->client);
    audit_member_write(&text, ",\"requestID\":", request->request_id);
    audit_resource_write(&text, work->client.target);
    if (code != OK) {
        audit_member_write(
            &text, ",\"errorCode\":", code == ERR_ACCESS_DENIED ? "AccessDenied" : errc_name(code));
        audit_member_write(&text, ",\"errorMessage\":", work->responses[0].reason);
    }
    task->signer = task_keep_text(task, &text);
    task->from_region = work->from;
    task->record.is_skipped = false;
    task->record.account = work->client.account;
    return task->signer != NULL ? OK : ERR_NO_MEMORY;
}

static enum errc refuse_request(struct task *task, enum errc code) {
    refuse_key(task, 0, code);
    code = record_call(task, code);
    return code == OK ? respond(task) : code;
}

static enum errc request_stored(struct task *task) {
    const struct work *work = task->work;
    const struct proposal *proposal = work->proposals[0];

    if (proposal->code != OK) {
        return proposal->code;
    }
    const enum errc code = (enum errc)proposal->result->code;

    if (code == OK || code == ERR_OUTDATED) {
        return code == OK ? respond(task) : code;
    }
    return refuse_request(task,
                          err_set(task->err, code, "%s", admin_refusal_text(proposal->result)));
}

static enum errc propose_request(struct task *task, const struct op_command *command) {
    struct work *work = task->work;

    work->changes[0].key = ((const Redoubt__KeyPut *)(const void *)command->message)->key;
    work->proposals[0] = proposal_new(command->type, command->message);
    if (work->proposals[0] == NULL ||
        !arena_at_end(task->arena, proposal_release, work->proposals[0]) ||
        record_call(task, OK) != OK) {
        return ERR_NO_MEMORY;
    }
    return task_submit_all(task, work->proposals, 1, request_stored);
}

static bool request_is_valid(const Redoubt__KeyExchange *message) {
    const Redoubt__KeyRequest *request = message->request;

    return message->n_keys == 1 && request->operation != NULL && request->parameters != NULL &&
           (strcmp(request->operation, "ReplicateKey") == 0 ||
            strcmp(request->operation, "UpdatePrimaryRegion") == 0) &&
           request->caller != NULL && writer_is_valid(request->caller) &&
           strcmp(request->caller->account, message->keys[0]->account) == 0 &&
           time_is_valid(request->has_now_ms, request->now_ms);
}

static enum errc perform_request(struct task *task) {
    struct work *work = task->work;
    const Redoubt__KeyRequest *request = work->message->request;
    const Redoubt__SharedKey *shared = work->message->keys[0];
    const bool is_creation = strcmp(request->operation, "ReplicateKey") == 0;
    struct op_context *client = &work->client;
    struct op_command command = {.message = NULL};
    struct buf parameters;

    *client = *task->context;
    client->op = op_find(AWS_KMS, request->operation);
    client->account = shared->account;
    client->target = kms_key_arn(client, shared->key->id);
    void *in = arena_alloc(task->arena, client->op->in->size);

    if (in == NULL || client->target == NULL) {
        return ERR_NO_MEMORY;
    }
    enum errc code =
        shape_decode(client->op->in, (const uint8_t *)request->parameters,
                     strlen(request->parameters), client->quotas, task->arena, in, task->err);

    code = code == OK ? writer_become(client, request->caller) : code;
    if (code != OK) {
        refuse_key(task, 0,
                   code != ERR_ACCESS_DENIED
                       ? code
                       : err_set(task->err, code,
                                 "User: %.600s does not exist in %s. If the user or role is new, "
                                 "try again.",
                                 request->caller->arn, client->region));
        return respond(task);
    }
    client->signed_region = client->region;
    buf_init(&parameters, LIMIT_AUDIT_EVENTS);
    audit_shape_write(&parameters, client->op->in, in);
    task->record.parameters = task_keep_text(task, &parameters);
    task->record.as = is_creation ? op_find(AWS_KMS, "CreateKey") : client->op;
    if (task->record.parameters == NULL) {
        return ERR_NO_MEMORY;
    }
    code = (is_creation ? kms_create_replica : kms_take_over)(client, in, work->from, shared,
                                                              &command);
    if (code != OK) {
        return refuse_request(task, code);
    }
    if (is_creation) { /* the primary's region reports this date in its reply */
        ((const Redoubt__KeyPut *)(const void *)command.message)->key->created_ms = request->now_ms;
    }
    return propose_request(task, &command);
}

/* --- The operation --- */

static bool message_is_valid(const Redoubt__KeyExchange *message, const char *from) {
    bool is_valid = message != NULL && message->n_keys > 0 && message->n_keys <= LIMIT_KEY_EXCHANGE;

    for (size_t i = 0; is_valid && i < message->n_keys; i++) {
        is_valid = shared_key_is_valid(message->keys[i], from);
    }
    return is_valid && (message->request == NULL || request_is_valid(message));
}

static enum errc exchange_keys(struct task *task) {
    const struct in *in = task->in;
    struct work *work = task_work_new(task, sizeof(*work), NULL);
    const enum errc code =
        task_require_level(task, LEVEL_OF_MULTI_REGION_KEYS, "A multi-Region key");

    if (code != OK || work == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    work->from = in->principal;
    work->message = key_exchange_decode(task->arena, in->document);
    if (!message_is_valid(work->message, work->from)) {
        return err_set(task->err, ERR_MALFORMED, "\"document\" must describe multi-Region keys.");
    }
    for (size_t i = 0; i < work->message->n_keys; i++) {
        redoubt__shared_key__init(&work->responses[i]);
    }
    return work->message->request != NULL ? perform_request(task) : merge_keys(task);
}

/* An exchange is not recorded as a call, because most exchanges change nothing. */
static enum errc admit_region(struct task *task) {
    struct in *in = task->in;

    in->principal = task->via == VIA_PEER ? task->peer_region : in->principal;
    task->record.is_skipped = task->record.is_quiet = true;
    return service_shares_identities(task->service, in->principal)
               ? OK
               : err_set(task->err, ERR_ACCESS_DENIED,
                         "%s does not share its identities with the calling region, so the two "
                         "cannot share a multi-Region key. Set [identity] home in both.",
                         task->service->region);
}

const struct op op_admin_exchange_keys = {
    ADMIN_OP(WRITE, "ExchangeKeys", "POST " KEY_EXCHANGE_PATH, FOR_PEERS),
    .summary = "Create, take over or update multi-Region keys for a trusted peer",
    .in = &in_shape,
    .admin.needs_audit_sink = true,
    .admin.check = admit_region,
    .admin.run = exchange_keys,
};
