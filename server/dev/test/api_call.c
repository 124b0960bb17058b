#include "server/dev/test/api_call.h"

#include "api/listeners/admin_listener.h"
#include "api/operations/op_route.h"
#include "api/protocol/wire.h"
#include "api/ssm/secret_reference.h"
#include "model/json_text.h"
#include "model/secret_id.h"

#include <stdlib.h>
#include <string.h>

enum {
    SECRET_ACCESS_KEY_LEN = 40,
    ATTEMPT_DIGITS_MAX = 6,
    QUERY_JSON_MAX = 8 * LIMIT_HTTP_BODY, /* one byte of a query can become an escape of six */
};

/* Booleans and integers are always kept. Any other parameter is kept only if it is listed. Free
 * text, such as descriptions, tags and policies, is missing on purpose, and so are ExternalId and
 * the tokens of pagination. */
static const char *const allowed_members[] = {
    /* Secrets Manager */
    "AddReplicaRegions", "ClientRequestToken", "Duration", "KmsKeyId", "MoveToVersionId", "Name",
    "Region", "RemoveFromVersionId", "RemoveReplicaRegions", "RotationLambdaARN", "RotationRules",
    "ScheduleExpression", "SecretId", "SecretIdList", "SortBy", "SortOrder", "TagKeys", "VersionId",
    "VersionStage", "VersionStages",
    /* SSM */
    "Names",
    /* KMS */
    "AliasName", "DestinationKeyId", "KeyId", "KeySpec", "PrimaryRegion", "ReplicaRegion",
    "SourceKeyId", "TargetKeyId",
    /* STS and IAM */
    "GroupName", "PolicyArn", "PolicyName", "RoleArn", "RoleName", "RoleSessionName", "UserName",
    /* IAM Roles Anywhere */
    "crlId", "profileArn", "profileId", "resourceArn", "roleArn", "trustAnchorArn", "trustAnchorId",
    /* administration */
    "group", "region", "secret"};

/* The parts of a description, before they are copied into one allocation. */
struct draft {
    struct api_call call;
    struct wire wire;
    struct sigv4_claim claim;
    json_t *parameters;
    const char *secrets[LIMIT_BATCH_GET];
    char references[PARAMETERS_MAX][LIMIT_SECRET_ID + 1]; /* the secrets of a call to SSM */
};

/* ---- parameters ---- */

static bool names_secret(const struct field *field) {
    return (field->flags & (F_SECRET_ID | F_NAME)) != 0 ||
           strcmp(field->wire, "SecretIdList") == 0 || strcmp(field->wire, "secret") == 0;
}

bool api_call_can_name_secret(const struct op *op) {
    for (size_t i = 0; op->in != NULL && i < op->in->n_fields; i++) {
        if (names_secret(&op->in->fields[i])) {
            return true;
        }
    }
    return op->service == AWS_SSM;
}

static bool is_allowed(const struct field *field) {
    if (field->kind == FIELD_BOOL || field->kind == FIELD_INT) {
        return true;
    }
    if (field_is_sensitive(field) || (field->flags & F_UNTOLD) != 0) {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(allowed_members); i++) {
        if (strcmp(field->wire, allowed_members[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* A text that cannot be what its member stands for may be a value in the wrong argument. */
static bool is_plausible_text(const struct field *field, const json_t *value) {
    const char *text = json_string_value(value);
    const size_t len = json_string_length(value);
    struct secret_id id;

    if (text == NULL || len > LIMIT_SECRET_ID || strlen(text) != len) {
        return false;
    }
    if (field->kind != FIELD_STRS && json_text_characters(text, len) > field->max) {
        return false;
    }
    return !names_secret(field) || secret_id_parse(text, &id, NULL) == OK;
}

static json_t *keep_object(struct draft *draft, const struct shape *shape, const json_t *object);

/* Returns the array of those elements that may be kept. */
static json_t *keep_elements(struct draft *draft, const struct field *field, const json_t *array) {
    json_t *kept = json_array();

    for (size_t i = 0; i < json_array_size(array); i++) {
        json_t *element = json_array_get(array, i);

        if (field->kind == FIELD_LIST && json_is_object(element)) {
            (void)json_array_append_new(kept, keep_object(draft, field->extra, element));
        } else if (field->kind == FIELD_STRS && is_plausible_text(field, element)) {
            (void)json_array_append(kept, element);
        } else {
            draft->call.is_truncated = true;
        }
    }
    return kept;
}

/* Returns owned; NULL if the value does not have the member's type. */
static json_t *keep_value(struct draft *draft, const struct field *field, json_t *value) {
    switch (field->kind) {
    case FIELD_BOOL:
        return json_is_boolean(value) ? json_incref(value) : NULL;
    case FIELD_INT:
        return json_is_number(value) ? json_incref(value) : NULL;
    case FIELD_STR:
    case FIELD_TOKEN:
        return is_plausible_text(field, value) ? json_incref(value) : NULL;
    case FIELD_STRS:
    case FIELD_LIST:
        return json_is_array(value) ? keep_elements(draft, field, value) : NULL;
    case FIELD_STRUCT:
        return json_is_object(value) ? keep_object(draft, field->extra, value) : NULL;
    case FIELD_SECRET:
    case FIELD_BLOB:
    case FIELD_TIME:
    case FIELD_STAGES:
    case FIELD_TEXTS:
        break;
    }
    return NULL;
}

/* The depth of the recursion is that of the shape, which is a static table. */
static json_t *keep_object(struct draft *draft, const struct shape *shape, const json_t *object) {
    json_t *kept = json_object();

    for (size_t i = 0; i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        json_t *value = json_object_get(object, field->wire);

        if (value != NULL && !json_is_null(value) && is_allowed(field) &&
            json_object_set_new(kept, field->wire, keep_value(draft, field, value)) != 0) {
            draft->call.is_truncated = true;
        }
    }
    return kept;
}

/* Returns all parameters of the request, in whichever form they came, or NULL. */
static json_t *read_parameters(const struct http_request *http, const struct wire *wire,
                               const struct shape *shape) {
    AUTO(arena_fini) struct arena arena;
    AUTO(buf_fini) struct buf text;
    struct err err;
    json_t *all = NULL;

    arena_init(&arena, LIMIT_REQUEST_ARENA);
    buf_init(&text, QUERY_JSON_MAX);
    if (wire->has_json) {
        return json_text_parse(http->body.data, http->body.len, &all, &err) == OK ? all : NULL;
    }
    if (wire_to_json(wire, http, shape, &arena, &text, &err) != OK) {
        return NULL;
    }
    return json_text_parse(text.data, text.len, &all, &err) == OK ? all : NULL;
}

static void add_secret(struct draft *draft, const json_t *value) {
    const bool is_reference = draft->call.op->service == AWS_SSM;
    const char *text = json_string_value(value);
    const size_t n = draft->call.n_secrets;

    if (text != NULL && n < (is_reference ? PARAMETERS_MAX : ARRAY_LEN(draft->secrets))) {
        draft->secrets[n] = is_reference ? secret_reference_name(text, draft->references[n]) : text;
        draft->call.n_secrets++;
    }
}

static void describe_parameters(struct draft *draft, const struct http_request *http) {
    const struct shape *shape = draft->call.op->in;
    AUTO(json_text_release) json_t *all = read_parameters(http, &draft->wire, shape);

    draft->call.is_truncated = all == NULL;
    draft->parameters = keep_object(draft, shape, all);
    for (size_t i = 0; i < shape->n_fields; i++) {
        const json_t *value = json_object_get(draft->parameters, shape->fields[i].wire);

        if (names_secret(&shape->fields[i]) || draft->call.op->service == AWS_SSM) {
            add_secret(draft, value);
            for (size_t k = 0; k < json_array_size(value); k++) {
                add_secret(draft, json_array_get(value, k));
            }
        }
    }
}

/* ---- the head ---- */

static const char *word_or_empty(const char *text, const char *characters) {
    return op_is_made_of(text, characters) ? text : "";
}

/* A client that confuses its two credentials sends the secret key in place of the key's id. */
static const char *access_key_of(const struct sigv4_claim *claim) {
    return strlen(claim->access_key_id) == SECRET_ACCESS_KEY_LEN
               ? ""
               : word_or_empty(claim->access_key_id, WORD_CHARACTERS "-.@");
}

/* SDKs send a header such as "amz-sdk-request: attempt=2; max=3". */
static unsigned attempt_of(const struct http_request *http) {
    static const char key[] = "attempt=";
    size_t len = 0;
    const char *header = http_header(http, "amz-sdk-request", &len);
    const char *at = header != NULL ? memmem(header, len, key, sizeof(key) - 1) : NULL;
    unsigned attempt = 0;

    if (at == NULL) {
        return 0;
    }
    at += sizeof(key) - 1;
    for (int i = 0; i < ATTEMPT_DIGITS_MAX && at < header + len && *at >= '0' && *at <= '9'; i++) {
        attempt = attempt * 10 + (unsigned)(*at++ - '0');
    }
    return attempt;
}

/* Returns false if nothing in the request says that it is meant for an API. */
static bool describe_head(struct draft *draft, const struct http_request *http) {
    struct api_call *call = &draft->call;
    const struct wire *wire = &draft->wire;
    struct sigv4_request view;

    wire_signed(http, &view);
    const bool is_signed = sigv4_parse(&view, &draft->claim, NULL) == OK;
    const bool is_named =
        wire_read(http, &draft->wire, NULL) == OK || op_find_route(http, &draft->wire) != NULL;

    call->access_key = is_signed ? access_key_of(&draft->claim) : "";
    call->service = is_named    ? aws_services[wire->service].name
                    : is_signed ? word_or_empty(draft->claim.service, LETTERS_AND_DIGITS "-")
                                : "";
    call->operation = is_named ? word_or_empty(wire->op_name, LETTERS_AND_DIGITS) : "";
    call->wants_json = wire->wants_json;
    call->attempt = attempt_of(http);
    if (is_named) {
        call->op = wire->service == AWS_REDOUBT ? op_find_signed(admin_ops, wire->op_name, false)
                                                : op_find(wire->service, wire->op_name);
    }
    return is_signed || is_named || (http->path_len == 1 && strcmp(http->method, "POST") == 0);
}

/* ---- the allocation ---- */

static const char *copy_text(char **room, const char *text) {
    const char *copy = *room;

    *room = stpcpy(*room, text) + 1;
    return copy;
}

static struct api_call *pack(const struct draft *draft) {
    const struct api_call *from = &draft->call;
    const size_t head = sizeof(*from) + from->n_secrets * sizeof(from->secrets[0]);
    const char *const texts[] = {from->region, from->service, from->operation, from->access_key,
                                 from->parameters};
    size_t size = head;

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        size += strlen(texts[i]) + 1;
    }
    for (size_t i = 0; i < from->n_secrets; i++) {
        size += strlen(draft->secrets[i]) + 1;
    }
    struct api_call *call = malloc(size);
    if (call == NULL) {
        return NULL;
    }
    char *room = (char *)call + head;

    *call = *from;
    call->size = size;
    call->secrets = (const char **)(call + 1);
    call->region = copy_text(&room, from->region);
    call->service = copy_text(&room, from->service);
    call->operation = copy_text(&room, from->operation);
    call->access_key = copy_text(&room, from->access_key);
    call->parameters = copy_text(&room, from->parameters);
    for (size_t i = 0; i < from->n_secrets; i++) {
        call->secrets[i] = copy_text(&room, draft->secrets[i]);
    }
    return call;
}

struct api_call *api_call_describe(const struct http_request *http, const char *region) {
    struct draft draft = {
        .call = {.region = word_or_empty(region, LETTERS_AND_DIGITS "-"), .parameters = ""}};
    AUTO(buf_fini) struct buf parameters;
    struct api_call *call = NULL;

    buf_init(&parameters, API_CALL_PARAMETERS_MAX + 1);
    if (describe_head(&draft, http)) {
        if (draft.call.op != NULL && draft.call.op->in != NULL) {
            describe_parameters(&draft, http);
            const bool fits = json_text_write(&parameters, draft.parameters, JSON_COMPACT);

            buf_append_u8(&parameters, 0);
            if (fits && !parameters.failed) {
                draft.call.parameters = (const char *)parameters.data;
            } else {
                draft.call.is_truncated = true;
            }
        }
        call = pack(&draft);
    }
    json_decref(draft.parameters);
    return call;
}
