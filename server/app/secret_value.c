#include "server/app/secret_value.h"

#include "crypto/digest.h"
#include "server/app/json_object_text.h"
#include "server/command/members.h"

#include <stdio.h>
#include <string.h>

enum errc secret_reference_parse(const char *text, struct secret_reference *ret, struct err *err) {
    const size_t len = strcspn(text, "#");
    struct secret_id id;

    *ret = (struct secret_reference){.key = text[len] == '#' ? text + len + 1 : NULL};
    if (len == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the secret's name is empty. Write NAME or NAME#KEY");
    }
    if (len > LIMIT_SECRET_ID) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the secret's name or ARN is longer than %d characters", LIMIT_SECRET_ID);
    }
    memcpy(ret->id, text, len);
    if (secret_id_parse(ret->id, &id, NULL) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "'%.600s' is not a secret's name or ARN. A name has letters, digits and the "
                       "characters /_+=.@-",
                       ret->id);
    }
    if (ret->key != NULL &&
        (ret->key[0] == '\0' || json_text_characters(ret->key, strlen(ret->key)) < 0)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the key after '%.600s#' is empty or is not UTF-8. Write NAME or NAME#KEY",
                       ret->id);
    }
    return OK;
}

static bool decode_binary(const json_t *text, struct secret *ret) {
    const size_t len = json_string_length(text);
    size_t decoded = 0;

    if (!secret_init(ret, len / 4 * 3 + 1) ||
        !base64_decode(json_string_value(text), len, ret->data, &decoded)) {
        return false;
    }
    ret->data[decoded] = '\0';
    ret->len = decoded;
    return true;
}

enum errc secret_value_of(const json_t *response, struct secret_value *ret, struct err *err) {
    const json_t *string = json_object_get(response, "SecretString");
    const json_t *binary = json_object_get(response, "SecretBinary");

    *ret = (struct secret_value){.is_binary = !json_is_string(string),
                                 .about = members_copy(response)};
    (void)json_object_del(ret->about, "SecretString");
    (void)json_object_del(ret->about, "SecretBinary");
    if (!ret->is_binary) {
        return secret_init_text(&ret->bytes, json_string_value(string), json_string_length(string))
                   ? OK
                   : err_default(err, ERR_NO_MEMORY);
    }
    return json_is_string(binary) && decode_binary(binary, &ret->bytes)
               ? OK
               : err_set(err, ERR_MALFORMED, "the server's response has no valid value");
}

enum errc secret_value_fetch(struct app_client *client, const struct secret_reference *reference,
                             struct secret_value *ret, struct err *err) {
    AUTO(json_text_release)
    json_t *body = MEMBERS("SecretId", reference->id, "VersionId", reference->version,
                           "VersionStage", reference->stage);
    AUTO(json_text_release) json_t *response = NULL;
    const struct app_request request = {.target = "secretsmanager.GetSecretValue",
                                        .body = body,
                                        .has_no_fallback = reference->has_no_fallback,
                                        .may_go_back = reference->may_go_back};
    struct err why;
    enum errc code = app_call(client, &request, &response, &why);

    *ret = (struct secret_value){.about = NULL};
    code = code == OK ? secret_value_of(response, ret, &why) : code;
    return code == OK
               ? OK
               : err_set(err, code, "cannot read %.600s: %.1400s", reference->id, why.message);
}

void secret_value_fini(struct secret_value *value) {
    secret_fini(&value->bytes);
    json_decref(value->about);
    *value = (struct secret_value){.about = NULL};
}

static enum errc read_object(const struct secret_value *value,
                             const struct secret_reference *reference, struct json_object_text *ret,
                             struct err *err) {
    struct err why;
    const enum errc code = json_object_text_read(&value->bytes, ret, &why);

    return code == OK ? OK
                      : err_set(err, code,
                                "the value of %.600s has no keys, because it is not a JSON object: "
                                "%.200s",
                                reference->id, why.message);
}

enum errc secret_value_select(const struct secret_value *value,
                              const struct secret_reference *reference, struct secret *ret,
                              struct err *err) {
    AUTO(json_object_text_fini) struct json_object_text object = {.spans = NULL};
    enum errc code;

    if (reference->key == NULL) {
        return secret_init_text(ret, value->bytes.data, value->bytes.len)
                   ? OK
                   : err_default(err, ERR_NO_MEMORY);
    }
    code = read_object(value, reference, &object, err);
    if (code != OK) {
        return code;
    }
    code = json_object_text_get(&object, reference->key, ret);
    if (code == ERR_RESOURCE_NOT_FOUND) {
        return err_set(err, code, "the value of %.600s has no key '%.600s'", reference->id,
                       reference->key);
    }
    return code == OK ? OK : err_default(err, code);
}

enum errc secret_value_each(const struct secret_value *value,
                            const struct secret_reference *reference, secret_member_fn *each,
                            void *arg, struct err *err) {
    AUTO(json_object_text_fini) struct json_object_text object = {.spans = NULL};
    enum errc code = read_object(value, reference, &object, err);

    for (void *at = json_object_iter(object.spans); code == OK && at != NULL;
         at = json_object_iter_next(object.spans, at)) {
        AUTO(secret_fini) struct secret text = {NULL, 0};
        const char *key = json_object_iter_key(at);

        code = json_object_text_get(&object, key, &text);
        code = code == OK ? each(arg, key, &text, err) : err_default(err, code);
    }
    return code;
}

enum errc secret_value_replace(const struct secret_value *value,
                               const struct secret_reference *reference, const struct secret *text,
                               struct buf *out, struct err *err) {
    AUTO(json_object_text_fini) struct json_object_text object = {.spans = NULL};
    const enum errc code = read_object(value, reference, &object, err);

    if (code == OK) {
        json_object_text_set(&object, reference->key, text, out);
    }
    return code == OK && out->failed ? err_set(err, ERR_INVALID_PARAMETER,
                                               "the new value of %.600s is longer than %zu bytes",
                                               reference->id, out->cap)
                                     : code;
}
