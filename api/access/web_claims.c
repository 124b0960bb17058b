#include "api/access/web_claims.h"

#include "model/json_text.h"
#include "model/partition.h"

#include <string.h>

#define NAMESPACE       "https://aws.amazon.com/"
#define TAGS            NAMESPACE "tags"
#define FLAT_TAG        TAGS "/principal_tags/"
#define FLAT_TRANSITIVE TAGS "/transitive_tag_keys"
#define SOURCE_IDENTITY NAMESPACE "source_identity"
#define ROLES           NAMESPACE "roles"

enum { TAGS_MAX = 50, ROLES_MAX = 100, SOURCE_MIN = 2, SOURCE_MAX = 64 };

struct reader {
    struct arena *arena;
    struct web_claims *ret;
    struct sts_tag *tags; /* has room for TAGS_MAX tags */
    struct err *err;
};

static enum errc bad(struct reader *reader, const char *claim, const char *what) {
    return err_set(reader->err, ERR_INVALID_IDENTITY_TOKEN, "The token's claim %.200s must be %s.",
                   claim, what);
}

static enum errc read_texts(struct reader *reader, const char *claim, const json_t *json,
                            size_t max, struct str_list *ret) {
    size_t n = json_is_array(json) ? json_array_size(json) : 1;

    if (n > max) {
        return bad(reader, claim, "shorter");
    }
    ret->items = arena_alloc(reader->arena, n * sizeof(*ret->items) + 1);
    if (ret->items == NULL) {
        return err_default(reader->err, ERR_NO_MEMORY);
    }
    ret->present = true;
    for (size_t i = 0; i < n; i++) {
        const char *text = json_string_value(json_is_array(json) ? json_array_get(json, i) : json);
        if (text == NULL) {
            return bad(reader, claim, "a string or a list of strings");
        }
        ret->items[ret->n++] = arena_strdup(reader->arena, text);
    }
    return reader->arena->failed ? err_default(reader->err, ERR_NO_MEMORY) : OK;
}

static bool fits(const char *text, const struct str_rule *rule, int64_t min, int64_t max) {
    int64_t len = json_text_characters(text, strlen(text));

    return len >= min && len <= max && (len == 0 || rule->matches(text));
}

/* A tag has exactly one value, but most providers send it as an array with one element. */
static enum errc add_tag(struct reader *reader, const char *key, const json_t *value) {
    const char *text =
        json_string_value(json_array_size(value) == 1 ? json_array_get(value, 0) : value);
    struct sts_tag *tag = &reader->tags[reader->ret->tags.n];

    if (reader->ret->tags.n == TAGS_MAX) {
        return bad(reader, TAGS, "at most 50 tags");
    }
    if (text == NULL || !fits(key, &sts_tag_key_rule, 1, LIMIT_TAG_KEY) ||
        !fits(text, &sts_tag_value_rule, 0, LIMIT_TAG_VALUE)) {
        return bad(reader, TAGS, "valid IAM tags, each with a key and one value");
    }
    *tag = (struct sts_tag){.key = arena_strdup(reader->arena, key),
                            .value = arena_strdup(reader->arena, text)};
    reader->ret->tags.n++;
    return reader->arena->failed ? err_default(reader->err, ERR_NO_MEMORY) : OK;
}

static enum errc read_nested(struct reader *reader, const json_t *tags, const json_t **transitive) {
    const json_t *named = json_object_get(tags, "principal_tags");
    enum errc code = OK;
    const char *key;
    json_t *value;

    if (tags == NULL) {
        return OK;
    }
    if (!json_is_object(tags) || (named != NULL && !json_is_object(named))) {
        return bad(reader, TAGS, "an object with principal_tags");
    }
    json_object_foreach((json_t *)(uintptr_t)named, key, value) {
        code = code == OK ? add_tag(reader, key, value) : code;
    }
    *transitive = json_object_get(tags, "transitive_tag_keys");
    return code;
}

static enum errc read_tags(struct reader *reader, const json_t *claims) {
    const json_t *transitive = NULL;
    struct str_list keys = {.n = 0};
    enum errc code = read_nested(reader, json_object_get(claims, TAGS), &transitive);
    const char *name;
    json_t *value;

    json_object_foreach((json_t *)(uintptr_t)claims, name, value) {
        if (code == OK && strncmp(name, FLAT_TAG, sizeof(FLAT_TAG) - 1) == 0) {
            code = add_tag(reader, name + sizeof(FLAT_TAG) - 1, value);
        }
    }
    transitive = transitive != NULL ? transitive : json_object_get(claims, FLAT_TRANSITIVE);
    if (code == OK && transitive != NULL) {
        code = read_texts(reader, FLAT_TRANSITIVE, transitive, TAGS_MAX, &keys);
    }
    reader->ret->tags.items = reader->tags;
    reader->ret->tags.transitive = keys.items;
    reader->ret->tags.n_transitive = keys.n;
    return code;
}

static enum errc read_source(struct reader *reader, const json_t *claim) {
    const char *text = json_string_value(claim);

    if (claim == NULL) {
        return OK;
    }
    if (text == NULL || !fits(text, &sts_name_rule, SOURCE_MIN, SOURCE_MAX)) {
        return bad(reader, SOURCE_IDENTITY, "a string of 2 to 64 letters, digits and _+=,.@-");
    }
    reader->ret->source_identity = arena_strdup(reader->arena, text);
    return reader->arena->failed ? err_default(reader->err, ERR_NO_MEMORY) : OK;
}

enum errc web_claims_read(const json_t *claims, struct arena *arena, struct web_claims *ret,
                          struct err *err) {
    struct reader reader = {.arena = arena,
                            .ret = ret,
                            .tags = arena_alloc(arena, TAGS_MAX * sizeof(struct sts_tag)),
                            .err = err};
    const json_t *roles = json_object_get(claims, ROLES);
    enum errc code;

    *ret = (struct web_claims){.source_identity = NULL};
    if (reader.tags == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = read_tags(&reader, claims);
    if (code == OK) {
        code = read_source(&reader, json_object_get(claims, SOURCE_IDENTITY));
    }
    return code == OK && roles != NULL ? read_texts(&reader, ROLES, roles, ROLES_MAX, &ret->roles)
                                       : code;
}

bool web_claims_admit(const struct web_claims *claims, const char *role_arn) {
    for (size_t i = 0; i < claims->roles.n; i++) {
        if (arn_is_same(claims->roles.items[i], role_arn)) {
            return true;
        }
    }
    return !claims->roles.present;
}
