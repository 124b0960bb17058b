#include "api/access/web_conditions.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define DIGITS "0123456789"

static bool is_one_of(const char *text, size_t len, const char *const *names, size_t n) {
    for (size_t i = 0; i < n; i++) {
        if (strncasecmp(text, names[i], len) == 0 && names[i][len] == '\0') {
            return true;
        }
    }
    return false;
}

/* Returns whether the text starts with a port number, as in "8443:sub" or "8443/realm:sub". */
static bool begins_with_port(const char *text) {
    const size_t len = strspn(text, DIGITS);

    return len > 0 && (text[len] == '\0' || text[len] == ':' || text[len] == '/');
}

/* Returns true if the condition key ISSUER:CLAIM could be mistaken for a service's key. For
 * example, the claim "SourceIp" of the issuer https://aws would become aws:SourceIp. Returns false
 * for the claims "sub" and "aud", and for an issuer with a port or a path. */
static bool poses_as_service(const char *issuer, const char *claim) {
    static const char *const services[] = {"aws", "iam", "kms", "redoubt", "secretsmanager", "sts"};
    const size_t len = strcspn(issuer, ":");

    if (!is_one_of(issuer, len, services, ARRAY_LEN(services))) {
        return false;
    }
    return issuer[len] == ':' ? !begins_with_port(issuer + len + 1)
                              : strcmp(claim, "sub") != 0 && strcmp(claim, "aud") != 0;
}

/* Returns true if the condition key could be mistaken for another provider's. For example, the
 * claim "8443:groups" from https://example.com and the claim "groups" from https://example.com:8443
 * would both become example.com:8443:groups. */
static bool poses_as_other_port(const char *issuer, const char *claim) {
    return strpbrk(issuer, ":/") == NULL && strchr(claim, ':') != NULL && begins_with_port(claim);
}

/* Returns true if the claim could forge a standard condition key such as ISSUER:sub. The claim
 * "SUB" could, because key names are case-insensitive. The claim "x:sub" could forge the subject of
 * a provider whose URL is ISSUER:x. */
static bool poses_as_mapped(const char *claim) {
    static const char *const identifying[] = {"aud", "oaud", "sub"};
    static const char *const standard[] = {"amr", "azp", "email"};
    const char *colon = strrchr(claim, ':');
    const char *last = colon != NULL ? colon + 1 : claim;

    for (size_t i = 0; i < ARRAY_LEN(standard); i++) {
        if (strcasecmp(claim, standard[i]) == 0) {
            return strcmp(claim, standard[i]) != 0;
        }
    }
    return is_one_of(last, strlen(last), identifying, ARRAY_LEN(identifying));
}

/* Returns NULL if the value is null, an array or an object. */
static const char *scalar_text(const json_t *value, struct arena *arena) {
    if (json_is_string(value)) {
        return arena_strdup(arena, json_string_value(value));
    }
    if (json_is_integer(value)) {
        return arena_printf(arena, "%" JSON_INTEGER_FORMAT, json_integer_value(value));
    }
    if (json_is_real(value)) {
        return arena_printf(arena, "%.15g", json_real_value(value));
    }
    if (json_is_boolean(value)) {
        return json_is_true(value) ? "true" : "false";
    }
    return NULL;
}

struct claim {
    const char *name;
    const json_t *value;
};

static size_t count_elements(const json_t *value) {
    return json_is_array(value) ? json_array_size(value) : 1;
}

/* Builds one condition key from `n` claims whose names differ only in case. The caller sets the
 * key's name. With more than one claim, a policy could mean any of them, so a Deny applies if any
 * value matches, and an Allow only if all values match. */
static struct policy_key key_of(const struct claim *claims, size_t n, struct arena *arena) {
    struct policy_key key = {.is_doubtful = n > 1};
    const char **values;
    size_t room = n;

    for (size_t i = 0; i < n; i++) {
        room += count_elements(claims[i].value);
    }
    values = arena_alloc(arena, room * sizeof(*values));
    for (size_t i = 0; values != NULL && i < n; i++) {
        const json_t *value = claims[i].value;
        const size_t before = key.n;
        for (size_t k = 0; k < count_elements(value); k++) {
            values[key.n] =
                scalar_text(json_is_array(value) ? json_array_get(value, k) : value, arena);
            key.n += values[key.n] != NULL ? 1 : 0;
        }
        if (key.is_doubtful && key.n == before) {
            /* Represent a claim that has no values by "", so that an Allow cannot ignore it. */
            values[key.n++] = "";
        }
    }
    key.values = values;
    return key;
}

static struct policy_key key_of_claim(const json_t *claims, const char *name, struct arena *arena) {
    return key_of(&(struct claim){.name = name, .value = json_object_get(claims, name)}, 1, arena);
}

struct writer {
    const char *issuer;
    struct arena *arena;
    struct policy_key *keys;
    size_t n;
};

static void put(struct writer *writer, const char *claim, struct policy_key key) {
    if (key.n > 0 && !poses_as_service(writer->issuer, claim)) {
        key.name = arena_printf(writer->arena, "%s:%s", writer->issuer, claim);
        writer->keys[writer->n] = key;
        writer->n += key.name != NULL ? 1 : 0;
    }
}

static int compare_claims(const void *a, const void *b) {
    return strcasecmp(((const struct claim *)a)->name, ((const struct claim *)b)->name);
}

/* Adds condition keys for the claims other than "sub" and "aud". */
static void put_others(struct writer *writer, const json_t *claims) {
    struct claim *sorted =
        arena_alloc(writer->arena, (json_object_size(claims) + 1) * sizeof(*sorted));
    const char *name;
    json_t *value;
    size_t n = 0;

    if (sorted == NULL) {
        return;
    }
    json_object_foreach((json_t *)(uintptr_t)claims, name, value) {
        if (!poses_as_mapped(name) && !poses_as_other_port(writer->issuer, name)) {
            sorted[n++] = (struct claim){.name = name, .value = value};
        }
    }
    qsort(sorted, n, sizeof(*sorted), compare_claims);
    for (size_t from = 0, to = 0; from < n; from = to) {
        while (to < n && compare_claims(&sorted[from], &sorted[to]) == 0) {
            to++;
        }
        put(writer, sorted[from].name, key_of(&sorted[from], to - from, writer->arena));
    }
}

void web_conditions_of_token(const char *issuer, const json_t *claims, const char *audience,
                             struct arena *arena, struct web_conditions *ret) {
    enum { MAPPED = 3 };
    const size_t room = json_object_size(claims) + MAPPED;
    struct writer writer = {.issuer = issuer,
                            .arena = arena,
                            .keys = arena_alloc(arena, room * sizeof(struct policy_key))};
    const char **audiences = arena_alloc(arena, sizeof(*audiences));
    const struct policy_key methods = key_of_claim(claims, "amr", arena);

    if (writer.keys != NULL && audiences != NULL) {
        audiences[0] = audience;
        put(&writer, "aud", (struct policy_key){.values = audiences, .n = 1});
        put(&writer, "oaud", key_of_claim(claims, "aud", arena));
        put(&writer, "sub", key_of_claim(claims, "sub", arena));
        put_others(&writer, claims);
    }
    *ret = (struct web_conditions){
        .keys = writer.keys, .n = writer.n, .methods = methods.values, .n_methods = methods.n};
}

size_t web_conditions_of_session(const struct caller *caller, struct arena *arena,
                                 struct policy_key ret[WEB_SESSION_CONDITIONS]) {
    const struct caller_claims *claims = &caller->claims;
    /* The provider's ARN ends in "oidc-provider/ISSUER". */
    const char *slash = caller->provider != NULL ? strchr(caller->provider, '/') : NULL;
    struct writer writer = {.arena = arena, .keys = ret};

    if (slash == NULL || claims->subject == NULL || claims->audience == NULL) {
        return 0;
    }
    writer.issuer = slash + 1;
    put(&writer, "aud", (struct policy_key){.values = &claims->audience, .n = 1});
    put(&writer, "sub", (struct policy_key){.values = &claims->subject, .n = 1});
    put(&writer, "amr", (struct policy_key){.values = claims->methods, .n = claims->n_methods});
    return writer.n;
}
