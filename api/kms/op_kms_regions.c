#include "api/kms/op_kms_regions.h"

#include "api/access/writer.h"
#include "api/protocol/admin_wire.h"
#include "crypto/digest.h"
#include "model/partition.h"
#include "model/secret_id.h"
#include "replication/wire.h"
#include "storage/groups/groups.h"
#include "storage/related_keys.h"

#include <string.h>

const struct str_rule kms_region_rule = {.matches = region_name_matches,
                                         .pattern = "^([a-z]+-){2,3}\\d+$"};

struct kms_site kms_site_of(struct op_context *context) {
    return (struct kms_site){.region = kms_region(context),
                             .account = context->account,
                             .view = context->view,
                             .keyring = context->keyring,
                             .world = context->world,
                             .arena = context->arena,
                             .now_ms = context->now_ms,
                             .err = context->err};
}

enum errc kms_make_changeable(struct op_context *context, Redoubt__Key **key) {
    const struct kms_site site = kms_site_of(context);

    if ((*key)->multi_region != NULL) {
        *key = kms_site_copy(&site, *key);
    }
    return *key != NULL ? OK : op_no_memory(context);
}

enum errc kms_refuse_replica(struct op_context *context, const Redoubt__Key *key) {
    return kms_refuse(context, ERR_KMS_UNSUPPORTED, key, "is not a multi-Region primary key.");
}

enum errc kms_find_rotatable(struct op_context *context, const void *in, Redoubt__Key **ret) {
    const enum errc code = kms_find_enabled(context, in, ret);

    if (code != OK || (*ret)->multi_region == NULL) {
        return code;
    }
    if (!kms_is_primary(*ret, kms_region(context))) {
        return kms_refuse_replica(context, *ret);
    }
    return key_is_exchanged(*ret) ? kms_make_changeable(context, ret) : OK;
}

enum errc kms_put_rotation(struct op_context *context, Redoubt__Key *key, struct op_command *ret) {
    const struct kms_site site = kms_site_of(context);

    if (key_is_exchanged(key)) {
        kms_regions_note_change(&site, key, context->caller->arn);
    }
    return kms_put(context, key, false, ret);
}

struct op_context kms_context_in(const struct op_context *context, const char *region) {
    struct op_context there = *context;

    there.signed_region = region;
    return there;
}

/* --- The encoding of messages --- */

static const char *keep_text(struct arena *arena, struct buf *text) {
    const char *kept =
        text->failed ? NULL : arena_strndup(arena, (const char *)text->data, text->len);

    buf_fini(text);
    return kept;
}

const char *key_exchange_encode(struct arena *arena, const Redoubt__KeyExchange *message) {
    struct buf packed;
    struct buf text;

    buf_init(&packed, LIMIT_HTTP_BODY);
    buf_init(&text, LIMIT_HTTP_BODY);
    buf_append_str(&text, "{\"document\":\"");
    if (wire_append(&packed, &message->base)) {
        base64_encode(&text, packed.data, packed.len);
    } else {
        text.failed = true;
    }
    buf_append_str(&text, "\"}");
    buf_fini(&packed);
    return keep_text(arena, &text);
}

Redoubt__KeyExchange *key_exchange_decode(struct arena *arena, const char *document) {
    ProtobufCAllocator allocator = op_allocator(arena);
    size_t len = strlen(document);
    uint8_t *packed = arena_alloc(arena, len + 1);

    return packed != NULL && base64_decode(document, len, packed, &len)
               ? redoubt__key_exchange__unpack(&allocator, len, packed)
               : NULL;
}

static enum errc explain_failure(const struct peer_call *call, struct err *err) {
    struct err theirs = {.code = OK};

    if (call->code != OK) {
        return err_set(err, call->is_unsent ? ERR_REGION_UNREACHABLE : ERR_OUTCOME_UNKNOWN,
                       call->is_unsent ? "The region %s cannot be reached. Try again."
                                       : "The region %s did not answer. Check with DescribeKey "
                                         "whether the change was made, and try again.",
                       call->region);
    }
    if (call->status == 404) {
        return err_set(err, ERR_KMS_UNSUPPORTED,
                       "The region %s runs a release without multi-Region keys. Upgrade it.",
                       call->region);
    }
    if (call->response.len == 0 || call->response.data[0] != '{') {
        return err_set(err, call->status == 403 ? ERR_KMS_UNSUPPORTED : ERR_OUTCOME_UNKNOWN,
                       "The region %s refused the request with HTTP status %d. Check that the two "
                       "regions are peers and share their identities.",
                       call->region, call->status);
    }
    (void)admin_error_read(call->status, &call->response, &theirs);
    return err_set(err, call->status < 500 ? ERR_KMS_UNSUPPORTED : ERR_OUTCOME_UNKNOWN,
                   "The request failed in the region %s: %.800s", call->region, theirs.message);
}

enum errc key_exchange_response(struct arena *arena, const struct peer_call *call, size_t n,
                                Redoubt__KeyExchange **ret, struct err *err) {
    if (call->code != OK || call->status != 200) {
        return explain_failure(call, err);
    }
    char *document = arena_alloc(arena, call->response.len + 1);

    *ret = document != NULL &&
                   admin_text_read(&call->response, "document", document, call->response.len + 1)
               ? key_exchange_decode(arena, document)
               : NULL;
    return *ret != NULL && (*ret)->n_keys == n
               ? OK
               : err_set(err, ERR_OUTCOME_UNKNOWN, "The response of the region %s cannot be read.",
                         call->region);
}

/* --- Requests that another region takes part in --- */

enum errc kms_check_region(struct op_context *context, const char *region) {
    const char *reason = NULL;

    if (!peer_regions_know(context->regions, region)) {
        reason = "it is not a peer of this region. Add it with: redoubt region add";
    } else if (peer_regions_have_cloud(context->regions, region)) {
        reason = "it is AWS, which cannot take the key material. Choose a Redoubt region.";
    } else if (strcmp(partition_of_region(region), partition_of_region(context->region)) != 0) {
        reason = "it is in another partition. Choose a region of the key's partition.";
    } else if (!context->shares_identities || peer_regions_is_isolated(context->regions, region)) {
        reason = "the two regions do not share their identities. Set [identity] home in both.";
    } else if (peer_regions_is_paused(context->regions, region)) {
        reason = "replication to it is paused. Resume it with: redoubt region resume";
    }
    return reason == NULL ? OK
                          : err_set(context->err, ERR_KMS_UNSUPPORTED,
                                    "%s cannot share a multi-Region key with %s, because %s",
                                    context->region, region, reason);
}

static void describe_request(struct op_context *context, const void *in,
                             Redoubt__KeyRequest *request) {
    struct buf parameters;

    buf_init(&parameters, LIMIT_HTTP_BODY);
    shape_encode(context->op->in, in, &parameters);
    request->operation = op_lend(context->op->name);
    request->parameters = op_lend(keep_text(context->arena, &parameters));
    request->caller = writer_of(context);
    request->access_key_id = op_lend(context->caller->access_key_id);
    request->request_id = op_lend(context->request_id);
    FIELD_SET(request, now_ms, context->now_ms);
}

enum errc kms_call_region(struct op_context *context, const char *region, const Redoubt__Key *key,
                          const Redoubt__Key *known, const void *in, struct op_command *ret) {
    const struct kms_site site = kms_site_of(context);
    struct op_call *call = arena_alloc(context->arena, sizeof(*call));
    Redoubt__KeyExchange message = REDOUBT__KEY_EXCHANGE__INIT;
    Redoubt__KeyRequest request = REDOUBT__KEY_REQUEST__INIT;
    Redoubt__SharedKey *shared = NULL;
    const enum errc code = shared_key_describe(&site, key, region, known, &shared);

    if (code != OK || call == NULL) {
        return code != OK ? code : op_no_memory(context);
    }
    message.keys = &shared;
    message.n_keys = 1;
    if (in != NULL) {
        describe_request(context, in, &request);
        message.request = &request;
    }
    *call = (struct op_call){.region = region,
                             .path = KEY_EXCHANGE_PATH,
                             .body = key_exchange_encode(context->arena, &message),
                             .timeout_ms = LIMIT_KEY_CALL_MS};
    *ret = (struct op_command){.call = call};
    return call->body != NULL ? op_done(context) : op_no_memory(context);
}

enum errc kms_merge_answer(struct op_context *context, const char *region, Redoubt__Key *key,
                           const Redoubt__Key **ret) {
    const struct kms_site site = kms_site_of(context);
    Redoubt__KeyExchange *response = NULL;
    enum errc code =
        key_exchange_response(context->arena, context->answer, 1, &response, context->err);

    context->target = kms_key_arn(context, key->id);
    code = code == OK ? shared_key_refusal(response->keys[0], context->err) : code;
    code = code == OK ? shared_key_accept(&site, key, region, response->keys[0]) : code;
    if (code == OK) {
        *ret = response->keys[0]->key;
    }
    return code == ERR_MALFORMED ? (context->err->code = ERR_KMS_INVALID_STATE) : code;
}
