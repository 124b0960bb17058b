#include "model/policy_blanket.h"

#include "model/policy_holds.h"
#include "model/policy_pattern.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

enum { SERVICE_ROOM = 64 };

/* A blanket request stands for a set of requests. This enum says whether a pattern, or a policy
 * element such as Action, matches none, some or all of that set. */
enum share { SHARE_NONE, SHARE_SOME, SHARE_ALL };

/* The action of a blanket request. */
struct blanket {
    const char *action;
    char service[SERVICE_ROOM];
    bool is_whole_service;
};

typedef enum share share_fn(const char *pattern, const struct blanket *blanket);

static enum share share_of_action(const char *pattern, const struct blanket *blanket) {
    const char *name = strchr(pattern, ':');
    const size_t len = strlen(blanket->service);

    if (name == NULL || !blanket->is_whole_service) {
        return policy_pattern_matches(pattern, blanket->action, true) ? SHARE_ALL : SHARE_NONE;
    }
    /* In a valid policy, the service prefix is either exactly "*" or has no wildcard. */
    if (pattern[0] != '*' &&
        ((size_t)(name - pattern) != len || strncasecmp(pattern, blanket->service, len) != 0)) {
        return SHARE_NONE;
    }
    return name[1 + strspn(name + 1, "*")] == '\0' ? SHARE_ALL : SHARE_SOME;
}

/* A pattern matches none of the requests only if it names another service, without wildcards. */
static enum share share_of_resource(const char *pattern, const struct blanket *blanket) {
    const char *partition = strchr(pattern, ':');
    const char *service = partition != NULL ? strchr(partition + 1, ':') : NULL;
    size_t len = 0;

    if (service == NULL) {
        return strcmp(pattern, "*") == 0 ? SHARE_ALL : SHARE_SOME;
    }
    service++;
    len = strcspn(service, ":*?$");
    if (service[len] != ':' || memchr(pattern, '$', (size_t)(service - pattern)) != NULL) {
        return SHARE_SOME;
    }
    return len == strlen(blanket->service) && strncmp(service, blanket->service, len) == 0
               ? SHARE_SOME
               : SHARE_NONE;
}

static enum share share_of_element(const struct policy_texts *patterns, bool is_negated,
                                   share_fn *share_of, const struct blanket *blanket) {
    enum share most = SHARE_NONE;

    for (size_t i = 0; i < patterns->n; i++) {
        const enum share share = share_of(patterns->items[i], blanket);
        most = share > most ? share : most;
    }
    if (!is_negated || most == SHARE_SOME) {
        return most;
    }
    return most == SHARE_ALL ? SHARE_NONE : SHARE_ALL;
}

/* Returns true if `text` begins with a condition key whose value can depend on the request's
 * resource or parameters. */
static bool key_varies(const char *text, const struct blanket *blanket) {
    static const char *const prefixes[] = {"aws:Resource", "aws:RequestTag/", "aws:TagKeys"};
    const size_t len = strlen(blanket->service);

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
        if (strncasecmp(text, prefixes[i], strlen(prefixes[i])) == 0) {
            return true;
        }
    }
    return strncasecmp(text, blanket->service, len) == 0 && text[len] == ':';
}

static bool condition_varies(const struct policy_condition *condition,
                             const struct blanket *blanket) {
    for (size_t i = 0; i < condition->n_values; i++) {
        for (const char *at = strstr(condition->values[i].text, "${"); at != NULL;
             at = strstr(at + 2, "${")) {
            if (key_varies(at + 2 + strspn(at + 2, " "), blanket)) {
                return true;
            }
        }
    }
    return key_varies(condition->key, blanket);
}

bool policy_blanket_applies(const struct policy *policy, const struct policy_statement *statement,
                            const struct policy_request *request) {
    const bool denies = statement->effect == POLICY_DENY;
    const enum share needed = denies ? SHARE_SOME : SHARE_ALL;
    const size_t len = strcspn(request->action, ":");
    struct blanket blanket = {.action = request->action,
                              .is_whole_service = strcmp(request->action + len, ":*") == 0};

    (void)snprintf(blanket.service, sizeof(blanket.service), "%.*s", (int)len, request->action);
    if (share_of_element(&statement->actions, statement->not_action, share_of_action, &blanket) <
            needed ||
        share_of_element(&statement->resources, statement->not_resource, share_of_resource,
                         &blanket) < needed) {
        return false;
    }
    for (size_t i = 0; i < statement->n_conditions; i++) {
        const struct policy_condition *condition = &statement->conditions[i];
        const bool holds =
            condition_varies(condition, &blanket)
                ? denies
                : policy_condition_holds(policy, condition, statement->effect, request);
        if (!holds) {
            return false;
        }
    }
    return true;
}
