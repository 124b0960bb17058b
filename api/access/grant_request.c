#include "api/access/grant_request.h"

#include <string.h>

/* Returns the request's member with this name and kind, or NULL if the client did not send it. */
static const void *member(const struct shape *shape, const void *in, const char *wire,
                          enum field_kind kind, const struct field **ret) {
    for (size_t i = 0; shape != NULL && i < shape->n_fields; i++) {
        const struct field *field = &shape->fields[i];
        const void *at = (const char *)in + field->offset;
        if (field->kind == kind && strcmp(field->wire, wire) == 0 && field_is_present(field, at)) {
            *ret = field;
            return at;
        }
    }
    return NULL;
}

const struct text_map *grant_request_constraint(const struct access_question *question,
                                                const char **ret_type) {
    static const char *const types[] = {"EncryptionContextEquals", "EncryptionContextSubset"};
    const struct field *field = NULL;
    const void *at = member(question->shape, question->in, "Constraints", FIELD_STRUCT, &field);

    for (size_t i = 0; at != NULL && i < ARRAY_LEN(types); i++) {
        const struct field *pairs;
        const struct text_map *map =
            member(field->extra, *(void *const *)at, types[i], FIELD_TEXTS, &pairs);
        /* Clients send an empty map for the constraint type that they do not use. */
        if (map != NULL && map->n > 0) {
            if (ret_type != NULL) {
                *ret_type = types[i];
            }
            return map;
        }
    }
    return NULL;
}

const struct str_list *grant_request_operations(const struct access_question *question) {
    const struct field *field;

    return member(question->shape, question->in, "Operations", FIELD_STRS, &field);
}
