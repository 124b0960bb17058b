#include "api/admin/admin_wire.h"

#include "base/wipe.h"
#include "model/json_text.h"

#include <stdlib.h>
#include <string.h>

enum { REQUEST_TEXT = 8192 }; /* a request for a certificate has some 500 bytes */

/* --- a node and its group, as the node sees them --- */

static const char *role_word(unsigned value) {
    static const char *const roles[] = {"leader", "follower", "candidate", "unknown"};

    return value < ARRAY_LEN(roles) ? roles[value] : NULL;
}

#define SELF struct node_member
static const struct json_member node_members[] = {
    {"id", MEMBER_ID, NEEDED(id)},
    {"address", MEMBER_TEXT, NEEDED(address)},
    {"voter", MEMBER_BOOL, AT(is_voter)},
    {"leader", MEMBER_BOOL, AT(is_leader)},
    {"self", MEMBER_BOOL, AT(is_self)},
    {"live", MEMBER_BOOL, AT(is_live)},
    {"installing", MEMBER_BOOL, AT(is_installing)},
    {"disk_full", MEMBER_BOOL, AT(is_disk_full)},
    {"sealed", MEMBER_BOOL, AT(is_sealed)},
    {"outdated", MEMBER_BOOL, AT(is_outdated)},
    {"twin", MEMBER_BOOL, AT(has_twin)},
    {"connected", MEMBER_BOOL, AT(is_connected)},
    {"match", MEMBER_COUNT, AT(match)},
    {"heard_ago_ms", MEMBER_KNOWN, AT(heard_ago_ms)},
    {"level_max", MEMBER_COUNT, AT(level_max)},
};
static const struct json_struct node_json = JSON_STRUCT(node_members);
#undef SELF

#define SELF struct admin_status
static const struct json_member status_members[] = {
    {"region", MEMBER_TEXT, NEEDED(region)},
    {"node", MEMBER_ID, NEEDED(status.id)},
    {"leader", MEMBER_ID, AT(status.leader)},
    {"role", MEMBER_STATIC, AT(status.role), .word = role_word},
    {"term", MEMBER_COUNT, AT(status.term)},
    {"commit", MEMBER_COUNT, AT(status.commit)},
    {"applied", MEMBER_COUNT, AT(status.applied)},
    {"first", MEMBER_COUNT, AT(status.first)},
    {"last", MEMBER_COUNT, AT(status.last)},
    {"log_bytes", MEMBER_COUNT, AT(status.log_bytes)},
    {"snapshot", MEMBER_COUNT, AT(status.snapshot)},
    {"age_ms", MEMBER_KNOWN, AT(status.age_ms)},
    {"level", MEMBER_COUNT, AT(status.level)},
    {"ready", MEMBER_BOOL, AT(status.ready)},
    {"voter", MEMBER_BOOL, AT(status.is_voter)},
    {"disk_full", MEMBER_BOOL, AT(status.is_disk_full)},
    {"installing", MEMBER_BOOL, AT(status.is_installing)},
    {"sealed", MEMBER_BOOL, AT(status.is_sealed)},
    {"outdated", MEMBER_BOOL, AT(status.is_outdated)},
    {"disk_free", MEMBER_KNOWN, AT(status.disk_free)},
    {"queued_bytes", MEMBER_COUNT, AT(status.queued_bytes)},
    {"members", MEMBER_LIST, AT(status.members), COUNT(status.n_members), .of = &node_json},
};
const struct json_struct admin_status_json = JSON_STRUCT(status_members);
#undef SELF

void admin_status_write(struct buf *out, const char *region, const struct node_status *status,
                        const char *more) {
    struct admin_status answer = {.status = *status};

    (void)snprintf(answer.region, sizeof(answer.region), "%s", region);
    buf_append_str(out, "{");
    json_struct_write_members(out, &admin_status_json, &answer);
    buf_append_str(out, more != NULL ? more : "");
    buf_append_str(out, "}");
}

/* --- what is asked --- */

#define SELF struct admin_ask
static const struct json_member ask_members[] = {
    {"id", MEMBER_ID, AT(id), .hint = "16 hexadecimal digits"},
    {"lifetime", MEMBER_POSITIVE, AT(lifetime_s), .max = LIMIT_JOIN_TOKEN_S,
     .hint = "a number of seconds, a week at most"},
    {"address", MEMBER_TEXT, AT(address), .hint = "a text"},
    {"token", MEMBER_TEXT, AT(token), .hint = "as it was printed"},
    {"request", MEMBER_LONG, AT(request), .max = REQUEST_TEXT,
     .hint = "a request for a certificate"},
    {"region", MEMBER_TEXT, AT(region), .hint = "a name"},
    {"account", MEMBER_TEXT, AT(account), .hint = "twelve digits"},
    {"secret", MEMBER_TEXT, AT(secret), .hint = "a name or an ARN"},
    {"after", MEMBER_TEXT, AT(after), .hint = "as it was answered"},
    {"addresses", MEMBER_LONG, AT(addresses), .max = LIMIT_PEER_ADDRESSES,
     .hint = "host:port, or several between commas"},
    {"secrets", MEMBER_LONG, AT(secrets), .max = LIMIT_ADMIN_BODY, .hint = "lines of names"},
    {"document", MEMBER_LONG, AT(document), .max = LIMIT_IDENTITY_DOCUMENT,
     .hint = "JSON, as a text of 1 MiB at most"},
    {"target", MEMBER_LONG, AT(target), .max = LIMIT_BACKUP_TARGET - 1,
     .hint = "a folder, or s3://BUCKET/PREFIX"},
    {"backup", MEMBER_ID, AT(backup), .hint = "16 hexadecimal digits"},
    {"how", MEMBER_TEXT, AT(how), .hint = "words"},
    {"typed", MEMBER_LONG, AT(typed), .max = LIMIT_ROOT_TEXT, .hint = "a text"},
    {"by", MEMBER_TEXT, AT(by), .hint = "a text"},
    {"principal", MEMBER_TEXT, AT(principal), .hint = "the ARN of a user or role"},
    {"action", MEMBER_TEXT, AT(action), .hint = "such as secretsmanager:GetSecretValue"},
    {"resource", MEMBER_TEXT, AT(resource), .hint = "an ARN, or the name of a secret"},
    {"since", MEMBER_TEXT, AT(terms.since), .hint = "the beginning of 2026-01-31T23:59:59Z"},
    {"until", MEMBER_TEXT, AT(terms.until), .hint = "the beginning of 2026-01-31T23:59:59Z"},
    {"user", MEMBER_TEXT, AT(terms.user), .hint = "an ARN, a name, an account or an access key"},
    {"event", MEMBER_TEXT, AT(terms.event), .hint = "a name"},
    {"error", MEMBER_TEXT, AT(terms.error), .hint = "a code, or any"},
    {"request_id", MEMBER_TEXT, AT(terms.request), .hint = "an id"},
    {"signer", MEMBER_LONG, AT(signer), .max = LIMIT_SIGNER, .hint = "a text"},
    {"force", MEMBER_FLAG, AT(force)},
};
const struct json_struct admin_ask_json = JSON_STRUCT(ask_members);
#undef SELF

void admin_ask_write(struct buf *out, const struct admin_ask *ask) {
    json_struct_write(out, &admin_ask_json, ask);
}

enum errc admin_ask_read(const uint8_t *data, size_t len, struct admin_ask *ret, struct err *err) {
    enum errc code = json_struct_read(&admin_ask_json, data, len, ret, err);

    if (code != OK) {
        admin_ask_fini(ret);
    }
    return code;
}

void admin_ask_fini(struct admin_ask *ask) {
    wipe_free(ask->request);
    wipe_free(ask->addresses);
    wipe_free(ask->secrets);
    wipe_free(ask->typed);
    wipe_free(ask->document);
    wipe_free(ask->target);
    wipe_free(ask->signer);
    wipe(ask, sizeof(*ask));
}

/* --- errors --- */

static const struct {
    enum errc code;
    int status;
    const char *name;
} errors[] = {
    {ERR_INVALID_PARAMETER, 400, "refused"}, {ERR_INVALID_REQUEST, 409, "refused"},
    {ERR_MALFORMED, 400, "malformed"},       {ERR_RESOURCE_NOT_FOUND, 404, "not_found"},
    {ERR_RESOURCE_EXISTS, 409, "exists"},    {ERR_LIMIT_EXCEEDED, 409, "too_many"},
    {ERR_ACCESS_DENIED, 403, "denied"},      {ERR_LEVEL, 409, "level"},
    {ERR_NO_QUORUM, 409, "no_quorum"},       {ERR_BUSY, 503, "busy"},
    {ERR_NOT_LEADER, 421, "not_leader"},     {ERR_OUTCOME_UNKNOWN, 504, "outcome_unknown"},
    {ERR_DISK_FULL, 503, "disk_full"},       {ERR_UNAVAILABLE, 503, "unavailable"},
};

int admin_status_of(enum errc code) {
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        if (errors[i].code == code) {
            return errors[i].status;
        }
    }
    return 503;
}

const char *admin_error_name(enum errc code) {
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        if (errors[i].code == code) {
            return errors[i].name;
        }
    }
    return "failed";
}

int admin_error_status(const char *name, int usual) {
    int status = 0;

    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        if (strcmp(errors[i].name, name) == 0) {
            status = status == 0 || status == errors[i].status ? errors[i].status : usual;
        }
    }
    return status != 0 ? status : usual;
}

enum errc admin_error_code(int status, const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(errors); i++) {
        if (errors[i].status == status && strcmp(errors[i].name, name) == 0) {
            return errors[i].code;
        }
    }
    return ERR_INTERNAL_SERVICE;
}

void admin_error_write(struct buf *out, enum errc code, const char *reason) {
    buf_printf(out, "{\"error\":\"%s\",\"reason\":", admin_error_name(code));
    json_text_string(out, reason, strlen(reason));
    buf_append_str(out, "}");
}

bool admin_text_read(const struct buf *body, const char *member, char *out, size_t size) {
    AUTO(json_text_release) json_t *object = NULL;
    const char *text = NULL;

    if (json_text_parse(body->data, body->len, &object, NULL) == OK) {
        text = json_string_value(json_object_get(object, member));
    }
    if (text == NULL || snprintf(out, size, "%s", text) >= (int)size) {
        out[0] = '\0';
        return false;
    }
    return true;
}
