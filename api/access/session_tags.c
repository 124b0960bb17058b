#include "api/access/session_tags.h"

#include "model/tags.h"

#include <string.h>
#include <strings.h>

#define TAG_CLASS "[\\p{L}\\p{Z}\\p{N}_.:/=+\\-@]"

static bool is_name(const char *text) {
    return text[strspn(text, WORD_CHARACTERS "+=,.@-")] == '\0';
}

const struct str_rule sts_name_rule = {.matches = is_name, .pattern = "[\\w+=,.@-]*"};
const struct str_rule sts_tag_key_rule = {
    .matches = tag_text_is_valid, .pattern = TAG_CLASS "+", .min = 1, .max = LIMIT_TAG_KEY};
const struct str_rule sts_tag_value_rule = {.matches = tag_text_is_valid, .pattern = TAG_CLASS "*"};

static bool is_transitive(const struct sts_tags *tags, const char *key) {
    for (size_t i = 0; i < tags->n_transitive; i++) {
        if (strcasecmp(tags->transitive[i], key) == 0) {
            return true;
        }
    }
    return false;
}

static bool has_tag(const Redoubt__Session *session, const char *key) {
    for (size_t i = 0; i < session->n_tags; i++) {
        if (strcasecmp(session->tags[i]->key, key) == 0) {
            return true;
        }
    }
    return false;
}

static bool add_tag(struct op_context *context, Redoubt__Session *session, const char *key,
                    const char *value) {
    Redoubt__Tag *tag = op_new_tag(context->arena, key, value);

    if (tag != NULL) {
        session->tags[session->n_tags++] = tag;
    }
    return tag != NULL;
}

static enum errc add_tags(struct op_context *context, const struct sts_tags *tags, bool transitive,
                          Redoubt__Session *session) {
    for (size_t i = 0; i < tags->n; i++) {
        const struct sts_tag *tag = &tags->items[i];
        if (is_transitive(tags, tag->key) != transitive) {
            continue;
        }
        if (tag_key_is_reserved(tag->key)) {
            return err_set(context->err, ERR_VALIDATION,
                           "Tag keys beginning with aws: are reserved for system use.");
        }
        if (has_tag(session, tag->key)) {
            return err_set(context->err, ERR_VALIDATION,
                           "The tag key '%s' is given twice, or is already inherited from the "
                           "calling session.",
                           tag->key);
        }
        if (!add_tag(context, session, tag->key, tag->value)) {
            return op_no_memory(context);
        }
    }
    return OK;
}

enum errc sts_tags_fill(struct op_context *context, const struct sts_tags *tags,
                        Redoubt__Session *session) {
    const struct caller *caller = context->caller;
    size_t room = caller->n_transitive_tags + tags->n;
    enum errc code;

    session->tags = arena_alloc(context->arena, room * sizeof(*session->tags) + 1);
    if (session->tags == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; i < caller->n_transitive_tags; i++) {
        if (!add_tag(context, session, caller->tags[i].key, caller->tags[i].value)) {
            return op_no_memory(context);
        }
    }
    code = add_tags(context, tags, true, session);
    if (code != OK) {
        return code;
    }
    if (session->n_tags != caller->n_transitive_tags + tags->n_transitive) {
        return err_set(context->err, ERR_VALIDATION,
                       "The specified transitive tag keys must be included in the requested tags.");
    }
    session->has_transitive_tags = session->n_tags > 0;
    session->transitive_tags = (uint32_t)session->n_tags;
    return add_tags(context, tags, false, session);
}
