#include "rotation/database/database_secret.h"

#include "base/buf.h"
#include "base/limits.h"
#include "model/json_guard.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define CLONE_TAIL "_clone"

enum {
    PORT_MAX = 65535,
    POSTGRES_NAME_MAX = 63, /* bytes; a longer one would be cut, and be another user's */
};

static const struct {
    const char *name;
    enum database_engine engine;
} engines[] = {
    {"postgres", DATABASE_POSTGRES},
    {"postgresql", DATABASE_POSTGRES},
    {"aurora-postgresql", DATABASE_POSTGRES},
    {"mysql", DATABASE_MYSQL},
    {"mariadb", DATABASE_MYSQL},
    {"aurora-mysql", DATABASE_MYSQL},
};
static const unsigned usual_ports[] = {[DATABASE_POSTGRES] = 5432, [DATABASE_MYSQL] = 3306};

/* --- reading --- */

/* A text of the object; NULL with `err` set where it is wrong. */
static enum errc read_text(const json_t *json, const char *key, bool is_needed, const char **ret,
                           struct err *err) {
    const json_t *value = json_object_get(json, key);

    if ((value == NULL || json_is_null(value)) && !is_needed) {
        *ret = NULL;
        return OK;
    }
    if (!json_is_string(value) || json_string_length(value) == 0) {
        return err_set(err, ERR_INVALID_REQUEST, "the secret's JSON needs a string \"%s\"", key);
    }
    if (json_string_length(value) > DATABASE_TEXT_MAX) {
        return err_set(err, ERR_INVALID_REQUEST, "\"%s\" in the secret's JSON is too long", key);
    }
    *ret = json_string_value(value);
    return OK;
}

static enum errc read_engine(const json_t *json, struct database_secret *ret, struct err *err) {
    const char *name = NULL;
    enum errc code = read_text(json, "engine", true, &name, err);

    for (size_t i = 0; code == OK && i < ARRAY_LEN(engines); i++) {
        if (strcasecmp(name, engines[i].name) == 0) {
            ret->engine = engines[i].engine;
            return OK;
        }
    }
    return code != OK ? code
                      : err_set(err, ERR_INVALID_REQUEST,
                                "\"engine\" in the secret's JSON must be postgres, mysql or "
                                "mariadb");
}

/* A number, or one in a text, as the console writes it. */
static enum errc read_port(const json_t *json, struct database_secret *ret, struct err *err) {
    const json_t *value = json_object_get(json, "port");
    const char *text = json_string_value(value);
    long long port = json_is_integer(value) ? json_integer_value(value) : 0;
    char *end = NULL;

    if (value == NULL || json_is_null(value)) {
        ret->port = usual_ports[ret->engine];
        return OK;
    }
    if (text != NULL && *text >= '0' && *text <= '9') {
        port = strtoll(text, &end, 10);
        port = *end == '\0' ? port : 0;
    }
    if (port < 1 || port > PORT_MAX) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "\"port\" in the secret's JSON is not a valid port number");
    }
    ret->port = (unsigned)port;
    return OK;
}

static enum errc read_tls(const json_t *json, struct database_secret *ret, struct err *err) {
    const json_t *value = json_object_get(json, "ssl");
    const char *text = json_string_value(value);

    if (value == NULL || json_is_null(value)) {
        ret->tls = DATABASE_TLS_TRY;
    } else if (json_is_true(value) || (text != NULL && strcasecmp(text, "true") == 0)) {
        ret->tls = DATABASE_TLS_VERIFIED;
    } else if (json_is_false(value) || (text != NULL && strcasecmp(text, "false") == 0)) {
        ret->tls = DATABASE_TLS_NONE;
    } else {
        return err_set(err, ERR_INVALID_REQUEST,
                       "\"ssl\" in the secret's JSON must be true or false");
    }
    return OK;
}

/* People put whole URLs there, passwords and all: none gets to the resolver, which wipes nothing,
 * or to a client library, which has a language of its own for hosts. */
static enum errc check_host(const char *host, struct err *err) {
    static const char letters[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._:";

    return host[strspn(host, letters)] == '\0'
               ? OK
               : err_set(err, ERR_INVALID_REQUEST,
                         "\"host\" in the secret's JSON must be only a host name or an IP address");
}

enum errc database_secret_take(struct json_t *json, struct database_secret *ret, struct err *err) {
    struct database_secret secret = {.json = json};
    const struct {
        const char *key;
        bool is_needed;
        const char **at;
    } texts[] = {{"host", true, &secret.host},
                 {"username", true, &secret.username},
                 {"password", true, &secret.password},
                 {"dbname", false, &secret.database},
                 {"masterarn", false, &secret.master}};
    enum errc code = json_is_object(json) ? read_engine(json, &secret, err)
                                          : err_set(err, ERR_INVALID_REQUEST,
                                                    "the secret's value must be a JSON object");

    for (size_t i = 0; code == OK && i < ARRAY_LEN(texts); i++) {
        code = read_text(json, texts[i].key, texts[i].is_needed, texts[i].at, err);
    }
    if (code == OK) {
        code = check_host(secret.host, err);
    }
    if (code == OK) {
        code = read_port(json, &secret, err);
    }
    if (code == OK) {
        code = read_tls(json, &secret, err);
    }
    if (code != OK) {
        json_decref(json);
        return code;
    }
    *ret = secret;
    return OK;
}

enum errc database_secret_read(const void *text, size_t len, struct database_secret *ret,
                               struct err *err) {
    return database_secret_take(
        json_is_modest(text, len) ? json_guard_load(text, len, JSON_REJECT_DUPLICATES, NULL) : NULL,
        ret, err);
}

void database_secret_fini(struct database_secret *secret) {
    json_decref(secret->json);
    *secret = (struct database_secret){.json = NULL};
}

bool database_secret_is_same_server(const struct database_secret *a,
                                    const struct database_secret *b) {
    return a->engine == b->engine && a->port == b->port && strcasecmp(a->host, b->host) == 0;
}

bool database_secret_is_same_user(const struct database_secret *a,
                                  const struct database_secret *b) {
    return database_secret_is_same_server(a, b) && strcmp(a->username, b->username) == 0;
}

/* --- changing --- */

bool database_secret_is_clone(const struct database_secret *secret) {
    const size_t len = strlen(secret->username);
    const size_t tail = strlen(CLONE_TAIL);

    return len > tail && strcmp(secret->username + len - tail, CLONE_TAIL) == 0;
}

enum errc database_other_name(const struct database_secret *secret, char **ret, struct err *err) {
    const size_t len = strlen(secret->username);
    const size_t tail = strlen(CLONE_TAIL);
    const bool is_clone = database_secret_is_clone(secret);
    const size_t other = is_clone ? len - tail : len + tail;
    char *name;

    if (secret->engine == DATABASE_POSTGRES && other > POSTGRES_NAME_MAX) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the username is too long: there is no room to append " CLONE_TAIL
                       " for the second user's name");
    }
    name = wipe_malloc(other + 1);
    if (name == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    (void)snprintf(name, other + 1, "%.*s%s", is_clone ? (int)other : (int)len, secret->username,
                   is_clone ? "" : CLONE_TAIL);
    *ret = name;
    return OK;
}

/* Where a value stands in its text. */
struct span {
    size_t from, to;
};

/* Behind the string that begins at `at`. */
static size_t string_end(const char *text, size_t at) {
    for (at++; text[at] != '"'; at++) {
        at += text[at] == '\\' ? 1 : 0;
    }
    return at + 1;
}

static size_t behind_spaces(const char *text, size_t len, size_t at) {
    while (at < len && strchr(" \t\r\n", text[at]) != NULL) {
        at++;
    }
    return at;
}

/* The text that member `key` of the outermost object has. What is read is known to be JSON, without
 * NULs, and to have such a member; false: its key is written in an unusual way. */
static bool find_member(const char *text, size_t len, const char *key, struct span *ret) {
    const size_t key_len = strlen(key);
    int depth = 0;
    size_t at = 0;

    while (at < len) {
        const size_t from = at;
        size_t next;
        if (text[at] != '"') {
            depth += text[at] == '{' || text[at] == '[' ? 1 : 0;
            depth -= text[at] == '}' || text[at] == ']' ? 1 : 0;
            at++;
            continue;
        }
        at = string_end(text, at);
        next = behind_spaces(text, len, at);
        if (depth == 1 && next < len && text[next] == ':' && at - from == key_len + 2 &&
            memcmp(text + from + 1, key, key_len) == 0) {
            ret->from = behind_spaces(text, len, next + 1);
            ret->to = string_end(text, ret->from);
            return true;
        }
    }
    return false;
}

static void append_json_text(struct buf *out, const char *value) {
    json_t *string = json_string(value);
    char *text = string != NULL ? json_guard_dump(string, JSON_ENCODE_ANY) : NULL;

    if (text != NULL) {
        buf_append_str(out, text);
    } else {
        out->failed = true;
    }
    wipe_free(text);
    json_decref(string);
}

static bool replace(struct buf *text, const char *key, const char *value) {
    struct span span;
    struct buf out;

    if (!find_member((const char *)text->data, text->len, key, &span)) {
        return false;
    }
    buf_init(&out, text->cap);
    buf_append(&out, text->data, span.from);
    append_json_text(&out, value);
    buf_append(&out, text->data + span.to, text->len - span.to);
    buf_fini(text);
    *text = out;
    return true;
}

enum errc database_secret_change(const void *text, size_t len, const char *username,
                                 const char *password, struct secret *ret, struct err *err) {
    struct buf out;
    bool is_found;

    buf_init(&out, LIMIT_VALUE);
    buf_append(&out, text, len);
    is_found = !out.failed && replace(&out, "password", password) &&
               (username == NULL || (!out.failed && replace(&out, "username", username)));
    if (!is_found || out.failed) {
        const bool failed = out.failed;
        buf_fini(&out);
        return failed ? err_set(err, ERR_INVALID_REQUEST, "the secret's JSON would be too long")
                      : err_set(err, ERR_INVALID_REQUEST,
                                "cannot replace \"username\" or \"password\" in the secret's JSON, "
                                "because the key contains escape sequences");
    }
    buf_take(&out, &ret->data, &ret->len);
    return OK;
}
