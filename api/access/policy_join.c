#include "api/access/policy_join.h"

#include "base/wipe.h"
#include "model/json_guard.h"

#include <string.h>

/* Returns the statements as an owned array, even if the document has a single statement object. */
static json_t *statements_of(const json_t *document) {
    json_t *value = json_object_get(document, "Statement");

    return json_is_array(value) ? json_incref(value) : json_pack("[O*]", value);
}

const char *policy_join(struct arena *arena, const char *policy, const char *more) {
    json_t *document = json_guard_load(policy, strlen(policy), 0, NULL);
    json_t *added = json_guard_load(more, strlen(more), 0, NULL);
    json_t *all = statements_of(document);
    json_t *others = statements_of(added);
    const char *ret = document == NULL ? policy : NULL;
    char *text = NULL;

    if (document != NULL && added != NULL && json_array_extend(all, others) == 0 &&
        json_object_set(document, "Statement", all) == 0) {
        text = json_guard_dump(document, JSON_COMPACT);
    }
    if (text != NULL) {
        ret = arena_strdup(arena, text);
    }
    wipe_free(text);
    json_decref(others);
    json_decref(all);
    json_decref(added);
    json_decref(document);
    return ret;
}
