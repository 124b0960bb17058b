/* A result maps the id of each secret that has a value to its ARN and its current version. */
#include "server/app/secret_poll.h"

#include "model/stages.h"

#include <string.h>

static enum errc put_state(json_t *states, const char *id, const json_t *secret,
                           const char *version, struct err *err) {
    json_t *state = json_pack("[s?s?]", json_string_value(json_object_get(secret, "ARN")), version);

    return json_object_set_new(states, id, state) == 0 ? OK : err_default(err, ERR_NO_MEMORY);
}

/* GetSecretValue is the one operation that every reader of a secret may call. */
static enum errc poll_one(struct app_client *client, const char *id,
                          const atomic_bool *is_cancelled, json_t *states, struct err *err) {
    AUTO(json_text_release) json_t *body = json_pack("{ss}", "SecretId", id);
    AUTO(json_text_release) json_t *value = NULL;
    const struct app_request request = {
        .target = "secretsmanager.GetSecretValue", .body = body, .is_cancelled = is_cancelled};
    const enum errc code =
        body != NULL ? app_call(client, &request, &value, err) : err_default(err, ERR_NO_MEMORY);

    if (code == ERR_RESOURCE_NOT_FOUND || code == ERR_INVALID_REQUEST) {
        return OK; /* the secret is missing, or scheduled for deletion */
    }
    return code == OK ? put_state(states, id, value,
                                  json_string_value(json_object_get(value, "VersionId")), err)
                      : code;
}

/* A secret that cannot be read keeps its former state, so that it hides no change of the others. */
static enum errc poll_list(struct app_client *client, const json_t *ids, const json_t *former,
                           const atomic_bool *is_cancelled, json_t *states, struct err *err) {
    size_t n_refused = 0;
    enum errc code = OK;

    for (size_t i = 0; i < json_array_size(ids); i++) {
        const char *id = json_string_value(json_array_get(ids, i));
        json_t *state = json_object_get(former, id);

        code = poll_one(client, id, is_cancelled, states, err);
        if (code != OK && code != ERR_ACCESS_DENIED && code != ERR_DECRYPTION_FAILURE) {
            return code;
        }
        if (code != OK && state != NULL && json_object_set(states, id, state) != 0) {
            return err_default(err, ERR_NO_MEMORY);
        }
        n_refused += code != OK ? 1 : 0;
    }
    return n_refused == json_array_size(ids) ? code : OK;
}

static const char *current_version(const json_t *entry) {
    json_t *versions = json_object_get(entry, "SecretVersionsToStages");
    const char *id;
    json_t *labels;

    json_object_foreach(versions, id, labels) {
        for (size_t i = 0; i < json_array_size(labels); i++) {
            const char *label = json_string_value(json_array_get(labels, i));

            if (label != NULL && strcmp(label, STAGE_CURRENT) == 0) {
                return id;
            }
        }
    }
    return NULL;
}

static enum errc add_page(const json_t *page, const char *prefix, json_t *states, struct err *err) {
    const json_t *entries = json_object_get(page, "SecretList");
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < json_array_size(entries); i++) {
        const json_t *entry = json_array_get(entries, i);
        const char *name = json_string_value(json_object_get(entry, "Name"));

        if (name != NULL && strncmp(name, prefix, strlen(prefix)) == 0) {
            code = put_state(states, name, entry, current_version(entry), err);
        }
    }
    return code;
}

static enum errc poll_prefix(struct app_client *client, const char *prefix,
                             const atomic_bool *is_cancelled, json_t *states, struct err *err) {
    AUTO(json_text_release)
    json_t *body = prefix[0] == '\0'
                       ? json_object()
                       : json_pack("{s[{sss[s]}]}", "Filters", "Key", "name", "Values", prefix);
    const struct app_request request = {
        .target = "secretsmanager.ListSecrets", .body = body, .is_cancelled = is_cancelled};

    while (body != NULL) {
        AUTO(json_text_release) json_t *page = NULL;
        enum errc code = app_call(client, &request, &page, err);
        json_t *token = json_object_get(page, "NextToken");

        code = code == OK ? add_page(page, prefix, states, err) : code;
        if (code != OK || !json_is_string(token)) {
            return code;
        }
        if (json_object_set(body, "NextToken", token) != 0) {
            break;
        }
    }
    return err_default(err, ERR_NO_MEMORY);
}

enum errc secret_poll(struct app_client *client, const json_t *selection, const json_t *former,
                      const atomic_bool *is_cancelled, json_t **ret, struct err *err) {
    AUTO(json_text_release) json_t *states = json_object();
    const json_t *ids = json_object_get(selection, "SecretIdList");
    const char *prefix = json_string_value(json_object_get(selection, "Prefix"));

    if (states == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    const enum errc code = ids != NULL ? poll_list(client, ids, former, is_cancelled, states, err)
                                       : poll_prefix(client, prefix, is_cancelled, states, err);
    *ret = code == OK ? json_incref(states) : NULL;
    return code;
}

/* Appends a change for each secret of `states` that `other` lacks or, with `compares`, has in
 * another state. */
static bool add_changes(json_t *changes, const json_t *states, const json_t *other, bool compares,
                        const char *type) {
    json_t *iterated = (json_t *)(uintptr_t)states; /* the library's iterator takes no const */
    const char *id;
    json_t *state;

    json_object_foreach(iterated, id, state) {
        const json_t *known = json_object_get(other, id);

        if ((known == NULL || (compares && !json_equal(known, state))) &&
            json_array_append_new(changes, json_pack("{ssss}", "SecretId", id, "Type", type)) !=
                0) {
            return false;
        }
    }
    return true;
}

json_t *secret_poll_changes(const json_t *former, const json_t *present) {
    AUTO(json_text_release) json_t *changes = json_array();

    return add_changes(changes, present, former, true, "Value") &&
                   add_changes(changes, former, present, false, "Deleted")
               ? json_incref(changes)
               : NULL;
}
