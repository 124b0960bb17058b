#include "api/access/web_keys.h"

#include "base/check.h"
#include "base/limits.h"
#include "model/json_guard.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

enum {
    ID_MAX = 256,
    /* The maximum number of keys tried for one token. Several keys may share an id (RFC 7517, 4.5),
     * and unauthenticated clients must not be able to cause unbounded work. */
    TRIES_MAX = 4,
};

static const char *const rsa_algorithms[] = {"RS256", "RS384", "RS512"};

/* A key for one algorithm. An RSA key without "alg" gets one row for each RSA algorithm. */
struct row {
    struct jwt_key *key; /* owned */
    char id[ID_MAX + 1]; /* empty if the key has no "kid" */
};

struct web_keys {
    size_t n;
    struct row rows[];
};

static const char *text_of(const json_t *key, const char *member) {
    const char *text = json_string_value(json_object_get(key, member));

    return text != NULL ? text : "";
}

static bool is_or_absent(const json_t *key, const char *member, const char *value) {
    return json_object_get(key, member) == NULL || strcmp(text_of(key, member), value) == 0;
}

/* Takes ownership of `key`. */
static void add_row(struct web_keys *keys, struct jwt_key *key, const char *id) {
    struct row *row = &keys->rows[keys->n++];

    row->key = key;
    memcpy(row->id, id, strlen(id) + 1);
}

static enum errc read_rsa(const json_t *json, const char *id, struct web_keys *keys) {
    enum errc code = ERR_CRYPTO;

    for (size_t i = 0; i < ARRAY_LEN(rsa_algorithms); i++) {
        struct jwt_key *key = NULL;
        if (!is_or_absent(json, "alg", rsa_algorithms[i])) {
            continue;
        }
        code = jwt_key_rsa(text_of(json, "n"), text_of(json, "e"), rsa_algorithms[i], &key);
        if (code != OK) {
            return code;
        }
        add_row(keys, key, id);
    }
    return code;
}

static enum errc read_ec(const json_t *json, const char *id, struct web_keys *keys) {
    struct jwt_key *key = NULL;
    enum errc code = jwt_key_ec(text_of(json, "crv"), text_of(json, "x"), text_of(json, "y"), &key);

    if (code != OK) {
        return code;
    }
    if (!is_or_absent(json, "alg", jwt_key_algorithm(key))) {
        jwt_key_free(key);
        return ERR_CRYPTO;
    }
    add_row(keys, key, id);
    return OK;
}

/* Returns ERR_CRYPTO for a key that cannot be used to verify tokens. */
static enum errc read_key(const json_t *json, struct web_keys *keys) {
    const char *type = text_of(json, "kty");
    const char *id = text_of(json, "kid");

    if (!is_or_absent(json, "use", "sig") || strlen(id) > ID_MAX) {
        return ERR_CRYPTO;
    }
    if (strcmp(type, "RSA") == 0) {
        return read_rsa(json, id, keys);
    }
    return strcmp(type, "EC") == 0 ? read_ec(json, id, keys) : ERR_CRYPTO;
}

static bool is_repeated(const json_t *key, const json_t *const *earlier, size_t n) {
    static const char *const members[] = {"kid", "kty", "alg", "n", "e", "crv", "x", "y"};
    bool is_same = false;

    for (size_t i = 0; i < n && !is_same; i++) {
        is_same = true;
        for (size_t k = 0; k < ARRAY_LEN(members) && is_same; k++) {
            is_same = strcmp(text_of(key, members[k]), text_of(earlier[i], members[k])) == 0;
        }
    }
    return is_same;
}

static enum errc read_keys(const json_t *list, struct web_keys *keys, struct err *err) {
    const json_t *used[LIMIT_WEB_KEY_COUNT];
    size_t n_used = 0;

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *key = json_array_get(list, i);
        const enum errc code = is_repeated(key, used, n_used) ? ERR_CRYPTO : read_key(key, keys);
        if (code == ERR_NO_MEMORY) {
            return err_default(err, code);
        }
        if (code == OK && n_used == LIMIT_WEB_KEY_COUNT) {
            return err_set(err, ERR_CORRUPT, "the key set has more than %d keys",
                           LIMIT_WEB_KEY_COUNT);
        }
        if (code == OK) {
            used[n_used++] = key;
        }
    }
    return OK;
}

/* Allows for one key more than LIMIT_WEB_KEY_COUNT, because a key is parsed and stored before the
 * limit is checked. Unusable keys do not count towards the limit. */
static struct web_keys *keys_new(size_t listed) {
    const size_t n = listed <= LIMIT_WEB_KEY_COUNT ? listed : LIMIT_WEB_KEY_COUNT + 1;

    return calloc(1, sizeof(struct web_keys) + n * ARRAY_LEN(rsa_algorithms) * sizeof(struct row));
}

enum errc web_keys_read(const void *text, size_t len, struct web_keys **ret, struct err *err) {
    json_t *json =
        json_is_modest(text, len) ? json_guard_load(text, len, JSON_REJECT_DUPLICATES, NULL) : NULL;
    const json_t *list = json_object_get(json, "keys");
    struct web_keys *keys = keys_new(json_array_size(list));
    enum errc code;

    if (keys == NULL) {
        code = err_default(err, ERR_NO_MEMORY);
    } else if (!json_is_array(list)) {
        code = err_set(err, ERR_CORRUPT, "the document is not a key set (JWKS)");
    } else {
        code = read_keys(list, keys, err);
    }
    json_decref(json);
    if (code != OK) {
        web_keys_free(keys);
        return code;
    }
    *ret = keys;
    return OK;
}

void web_keys_free(struct web_keys *keys) {
    for (size_t i = 0; keys != NULL && i < keys->n; i++) {
        jwt_key_free(keys->rows[i].key);
    }
    free(keys);
}

size_t web_keys_count(const struct web_keys *keys) {
    return keys->n;
}

bool web_keys_know(const struct web_keys *keys, const char *id) {
    for (size_t i = 0; i < keys->n; i++) {
        if (strcmp(keys->rows[i].id, id) == 0) {
            return true;
        }
    }
    return false;
}

bool web_keys_verify(const struct web_keys *keys, const struct web_signature *signature) {
    const struct jwt_key *found[TRIES_MAX];
    size_t n = 0;

    for (size_t i = 0; i < keys->n && n < TRIES_MAX; i++) {
        const struct row *row = &keys->rows[i];
        if (strcmp(jwt_key_algorithm(row->key), signature->algorithm) == 0 &&
            (signature->id == NULL || strcmp(row->id, signature->id) == 0)) {
            found[n++] = row->key;
        }
    }
    if (signature->id == NULL && n > 1) {
        return false; /* the token must name its key (OpenID Connect Core 10.1) */
    }
    for (size_t i = 0; i < n; i++) {
        if (jwt_key_signed(found[i], signature->text, signature->text_len, signature->bytes,
                           signature->len)) {
            return true;
        }
    }
    return false;
}
