/* PutSecretValue is unconditional, but UpdateSecretVersionStage moves AWSCURRENT only if a given
 * version still has it. A conditional save therefore writes its version under a draft label, moves
 * AWSCURRENT, and removes the label. console/src/current_version.ts does the same. */
#include "server/app/secret_save.h"

#include "base/pause.h"
#include "crypto/digest.h"
#include "server/command/members.h"

#include <stdio.h>
#include <string.h>

/* All saves use one label, so that interrupted saves leave at most one label behind. */
#define DRAFT   "redoubt-cli-draft"
#define CURRENT "AWSCURRENT"

enum { MEMBER_TRIES = 12, MEMBER_PAUSE_MS = 60, BASE64_MAX = 2 * LIMIT_VALUE_MOST };

void secret_saved_fini(struct secret_saved *saved) {
    json_decref(saved->response);
    *saved = (struct secret_saved){.response = NULL};
}

bool secret_is_text(const struct secret *bytes) {
    return bytes->len == 0 || (memchr(bytes->data, '\0', bytes->len) == NULL &&
                               json_text_characters(bytes->data, bytes->len) >= 0);
}

static json_t *json_of(const struct secret_value *value) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, BASE64_MAX);
    if (!value->is_binary) {
        return json_stringn((const char *)value->bytes.data, value->bytes.len);
    }
    base64_encode(&text, value->bytes.data, value->bytes.len);
    return text.failed ? NULL : json_stringn((const char *)text.data, text.len);
}

/* One new version. Its id is the ClientRequestToken of every request that writes it. */
struct version {
    struct app_client *client;
    const char *secret;
    const struct secret_value *value;
    char id[UUID_TEXT];
};

static struct version new_version(struct app_client *client, const char *secret,
                                  const struct secret_value *value) {
    struct version version = {.client = client, .secret = secret, .value = value};

    world_uuid(world_system(), version.id);
    return version;
}

/* Takes ownership of `body`. */
static enum errc send_value(const struct version *version, const char *target, json_t *body,
                            struct secret_saved *ret, struct err *err) {
    const struct app_request request = {.target = target, .body = body, .kind = APP_WRITE};
    enum errc code;

    member_set_text(body, "ClientRequestToken", version->id);
    member_set(body, version->value->is_binary ? "SecretBinary" : "SecretString",
               json_of(version->value));
    secret_saved_fini(ret);
    code = app_call(version->client, &request, &ret->response, err);
    json_decref(body);
    return code;
}

static enum errc put(const struct version *version, const char *label, struct secret_saved *ret,
                     struct err *err) {
    json_t *body = MEMBERS("SecretId", version->secret);

    if (label != NULL) {
        member_set(body, "VersionStages", json_pack("[s]", label));
    }
    return send_value(version, "secretsmanager.PutSecretValue", body, ret, err);
}

static enum errc create(const struct version *version, struct secret_saved *ret, struct err *err) {
    const enum errc code = send_value(version, "secretsmanager.CreateSecret",
                                      MEMBERS("Name", version->secret), ret, err);

    ret->is_created = code == OK;
    return code;
}

static bool is_name(const char *id) {
    return strchr(id, ':') == NULL;
}

enum errc secret_save(struct app_client *client, const char *id, const struct secret_value *value,
                      struct secret_saved *ret, struct err *err) {
    const struct version version = new_version(client, id, value);
    enum errc code = put(&version, NULL, ret, err);

    if (code == ERR_RESOURCE_NOT_FOUND && is_name(id)) {
        code = create(&version, ret, err);
        code = code == ERR_RESOURCE_EXISTS ? put(&version, NULL, ret, err) : code;
    }
    return code;
}

/* --- conditional saves --- */

static enum errc move_label(const struct version *version, const char *label, const char *from,
                            const char *to, struct err *err) {
    AUTO(json_text_release)
    json_t *body = MEMBERS("SecretId", version->secret, "VersionStage", label,
                           "RemoveFromVersionId", from, "MoveToVersionId", to);
    const struct app_request request = {
        .target = "secretsmanager.UpdateSecretVersionStage", .body = body, .kind = APP_WRITE};

    return app_call(version->client, &request, NULL, err);
}

/* Uses GetSecretValue, because the caller has that permission but may lack DescribeSecret. */
static enum errc find_label(const struct version *version, const char *label,
                            char out[LIMIT_TOKEN + 1], struct err *err) {
    struct secret_reference reference = {.stage = label, .has_no_fallback = true};
    AUTO(secret_value_fini) struct secret_value value = {.about = NULL};
    enum errc code;

    (void)snprintf(reference.id, sizeof(reference.id), "%s", version->secret);
    code = secret_value_fetch(version->client, &reference, &value, err);
    (void)snprintf(out, LIMIT_TOKEN + 1, "%s", member_text(value.about, "VersionId"));
    return code;
}

static bool has_label(const struct secret_value *value, const char *label) {
    const json_t *labels = member_get(value->about, "VersionStages");

    for (size_t i = 0; i < json_array_size(labels); i++) {
        const char *text = json_string_value(json_array_get(labels, i));
        if (text != NULL && strcmp(text, label) == 0) {
            return true;
        }
    }
    return false;
}

static enum errc report_conflict(struct err *err) {
    return err_set(err, ERR_PRECONDITION_NOT_MET, "somebody else has changed it in the meantime");
}

/* Moves AWSCURRENT on condition that `from` has it. The API has one error for a failed condition
 * and for other causes, such as a replica, so the label's place decides. A repeated request is
 * refused too if the first one has succeeded. */
static enum errc move_current(const struct version *version, const char *from, const char *to,
                              struct err *err) {
    char current[LIMIT_TOKEN + 1];
    struct err refusal;
    enum errc code = move_label(version, CURRENT, from, to, &refusal);

    if (code != ERR_INVALID_PARAMETER) {
        return code == OK ? OK : err_set(err, code, "%s", refusal.message);
    }
    code = find_label(version, CURRENT, current, err);
    if (code != OK) {
        return code;
    }
    if (strcmp(current, from) == 0) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s", refusal.message);
    }
    return strcmp(current, to) == 0 ? OK : report_conflict(err);
}

/* Without a draft, somebody can write between the check and PutSecretValue. */
static enum errc check_and_put(const struct version *version, const char *seen,
                               struct secret_saved *ret, struct err *err) {
    char id[LIMIT_TOKEN + 1];
    struct err ignored;
    enum errc code = find_label(version, CURRENT, id, err);

    if (code == OK && strcmp(id, seen) != 0) {
        return report_conflict(err);
    }
    code = code == OK ? put(version, NULL, ret, err) : code;
    if (code == OK && find_label(version, "AWSPREVIOUS", id, &ignored) == OK &&
        strcmp(id, seen) != 0 && strcmp(id, version->id) != 0) {
        memcpy(ret->replaced, id, sizeof(id));
    }
    return code;
}

static enum errc publish(const struct version *version, const struct secret_value *seen,
                         struct err *err) {
    const char *seen_id = member_text(seen->about, "VersionId");
    struct err ignored;
    enum errc code;

    /* A finished rotation may leave AWSPENDING on the current version. Without AWSCURRENT beside
     * it, that label would mark an unfinished rotation. */
    if (has_label(seen, "AWSPENDING")) {
        (void)move_label(version, "AWSPENDING", seen_id, NULL, &ignored);
    }
    code = move_current(version, seen_id, version->id, err);
    /* This fails if another save has taken the label. A leftover label does not affect readers. */
    if (code != ERR_UNAVAILABLE) {
        (void)move_label(version, DRAFT, version->id, NULL, &ignored);
    }
    return code;
}

enum errc secret_save_over(struct app_client *client, const struct secret_value *seen,
                           const struct secret_value *value, struct secret_saved *ret,
                           struct err *err) {
    /* The ARN excludes another secret that has taken the name in the meantime. */
    const struct version version = new_version(client, member_text(seen->about, "ARN"), value);
    const char *seen_id = member_text(seen->about, "VersionId");
    /* This move changes nothing. It tests the permission, and finds most conflicts early. */
    enum errc code = move_current(&version, seen_id, seen_id, err);

    code = code == OK ? put(&version, DRAFT, ret, err) : code;
    if (code == ERR_ACCESS_DENIED || code == ERR_LIMIT_EXCEEDED) {
        return check_and_put(&version, seen_id, ret, err);
    }
    return code == OK ? publish(&version, seen, err) : code;
}

/* --- one member --- */

/* Creates the secret, or gives a first value to a secret that has none. */
static enum errc save_first(struct app_client *client, const char *id,
                            const struct secret_value *value, struct secret_saved *ret,
                            struct err *err) {
    const struct version version = new_version(client, id, value);
    char current[LIMIT_TOKEN + 1];
    /* A secret's first version becomes current under any label, and a later version does not. */
    enum errc code = put(&version, DRAFT, ret, err);
    struct err ignored;

    if (code == ERR_RESOURCE_NOT_FOUND && is_name(id)) {
        code = create(&version, ret, err);
        return code == ERR_RESOURCE_EXISTS ? report_conflict(err) : code;
    }
    if (code != OK) {
        return code;
    }
    code = find_label(&version, CURRENT, current, err);
    (void)move_label(&version, DRAFT, version.id, NULL, &ignored);
    return code == OK && strcmp(current, version.id) != 0 ? report_conflict(err) : code;
}

static enum errc try_member(struct app_client *client, const struct secret_reference *reference,
                            const struct secret *text, struct secret_saved *ret, struct err *err) {
    static uint8_t braces[] = "{}";
    const struct secret_value empty = {.bytes = {braces, sizeof(braces) - 1}};
    AUTO(secret_value_fini) struct secret_value seen = {.about = NULL};
    AUTO(buf_fini) struct buf changed;
    enum errc code = secret_value_fetch(client, reference, &seen, err);
    const bool is_first = code == ERR_RESOURCE_NOT_FOUND;

    buf_init(&changed, LIMIT_VALUE_MOST);
    if (code == OK || is_first) {
        code = secret_value_replace(is_first ? &empty : &seen, reference, text, &changed, err);
    }
    if (code != OK) {
        return code;
    }
    const struct secret_value value = {.bytes = {changed.data, changed.len},
                                       .is_binary = seen.is_binary};
    return is_first ? save_first(client, reference->id, &value, ret, err)
                    : secret_save_over(client, &seen, &value, ret, err);
}

enum errc secret_save_member(struct app_client *client, const struct secret_reference *reference,
                             const struct secret *text, struct secret_saved *ret, struct err *err) {
    struct secret_reference own = *reference;
    enum errc code = ERR_PRECONDITION_NOT_MET;

    own.has_no_fallback = true;
    for (unsigned tries = 0; code == ERR_PRECONDITION_NOT_MET && tries < MEMBER_TRIES; tries++) {
        uint32_t random;

        world_random(world_system(), &random, sizeof(random));
        pause_for(random % (tries * tries * MEMBER_PAUSE_MS + 1), NULL);
        code = try_member(client, &own, text, ret, err);
    }
    return code;
}
