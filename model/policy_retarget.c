#include "model/policy_retarget.h"

#include "model/policy_pattern.h"

#include <string.h>

/* The grammar of policies allows a single value wherever it allows a list. */
static size_t count_of(const json_t *values) {
    return json_is_array(values) ? json_array_size(values) : 1;
}

static json_t *item_of(json_t *values, size_t index) {
    return json_is_array(values) ? json_array_get(values, index) : values;
}

static bool is_arn(const char *text) {
    return strncmp(text, "arn:", strlen("arn:")) == 0;
}

static bool selects_original(const char *pattern, const char *from) {
    enum { FIELDS_BEFORE_RESOURCE = 5 };
    static const char kind[] = "secret:";

    if (is_arn(from)) {
        return policy_pattern_means(pattern, from);
    }
    for (int i = 0; i < FIELDS_BEFORE_RESOURCE && strchr(pattern, ':') != NULL; i++) {
        pattern = strchr(pattern, ':') + 1;
    }
    pattern += strncmp(pattern, kind, strlen(kind)) == 0 ? strlen(kind) : 0;
    return policy_pattern_matches(pattern, from, false);
}

/* Replaces each pattern that matches the original secret but not its copy with the copy's ARN.
 * `narrows` is true if the replacement can only remove permissions, as in the Resource of a Deny or
 * the NotResource of an Allow. */
static void retarget_patterns(struct retargeting *retargeting, json_t *patterns, bool narrows) {
    for (size_t i = 0; i < count_of(patterns); i++) {
        json_t *item = item_of(patterns, i);
        const char *pattern = json_string_value(item);
        if (pattern == NULL || !selects_original(pattern, retargeting->from) ||
            policy_pattern_matches(pattern, retargeting->to, false)) {
            continue;
        }
        if (narrows || is_arn(retargeting->from)) {
            retargeting->has_changed = true;
            retargeting->has_failed |= json_string_set(item, retargeting->to) != 0;
        } else {
            retargeting->has_skipped |= !policy_pattern_means(pattern, retargeting->to);
        }
    }
}

void policy_retarget(json_t *policy, struct retargeting *retargeting) {
    json_t *statements = json_object_get(policy, "Statement");

    for (size_t i = 0; i < count_of(statements); i++) {
        const json_t *statement = item_of(statements, i);
        const char *effect = json_string_value(json_object_get(statement, "Effect"));
        const bool is_deny = effect != NULL && strcmp(effect, "Deny") == 0;
        retarget_patterns(retargeting, json_object_get(statement, "Resource"), is_deny);
        retarget_patterns(retargeting, json_object_get(statement, "NotResource"), !is_deny);
    }
}
