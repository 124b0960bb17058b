#include "api/access/anywhere_access.h"

#include "model/policy_evaluate.h"
#include "model/policy_pattern.h"

#include <string.h>
#include <strings.h>

#define SERVICE "rolesanywhere:"

static bool begins_with(const char *text, const char *prefix) {
    return strncasecmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_change(const char *action) {
    return begins_with(action, SERVICE) && !begins_with(action, SERVICE "Get") &&
           !begins_with(action, SERVICE "List");
}

static bool allows_by_name(const struct policy *policy, const struct policy_request *request) {
    for (size_t i = 0; i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];

        if (statement->effect != POLICY_ALLOW || statement->not_action) {
            continue;
        }
        for (size_t k = 0; k < statement->actions.n; k++) {
            const char *pattern = statement->actions.items[k];

            if (begins_with(pattern, SERVICE) &&
                policy_pattern_matches(pattern, request->action, true) &&
                policy_statement_speaks(policy, statement, request)) {
                return true;
            }
        }
    }
    return false;
}

/* Decides for the policies of one source. An empty source does not restrict the caller. */
static enum access_answer answer_of(const struct policy *const *policies, size_t n,
                                    const struct policy_request *request,
                                    const struct policy_request *passing) {
    const struct access_policies alone = {.identity = policies, .n_identity = n};

    for (size_t i = 0; i < n; i++) {
        if (allows_by_name(policies[i], request)) {
            return ACCESS_ALLOWED;
        }
    }
    return n == 0 ? ACCESS_ALLOWED
                  : access_decide(&alone, passing, request->caller->account).answer;
}

const char *anywhere_access_narrow(const struct access_policies *policies,
                                   struct policy_request *request,
                                   struct access_decision *decision) {
    if (decision->answer != ACCESS_ALLOWED || !is_change(request->action)) {
        return NULL;
    }
    const struct {
        enum access_source source;
        const struct policy *const *items;
        size_t n;
    } sources[] = {{ACCESS_BY_IDENTITY, policies->identity, policies->n_identity},
                   {ACCESS_BY_BOUNDARY, &policies->boundary, policies->boundary != NULL ? 1 : 0},
                   {ACCESS_BY_SESSION, policies->session, policies->n_session}};
    struct policy_request passing = *request;

    passing.action = "iam:PassRole";
    passing.resource = NULL;
    passing.is_blanket = true;
    for (size_t i = 0; i < ARRAY_LEN(sources); i++) {
        const enum access_answer answer =
            answer_of(sources[i].items, sources[i].n, request, &passing);

        if (answer != ACCESS_ALLOWED) {
            *request = passing;
            *decision = (struct access_decision){.answer = answer, .source = sources[i].source};
            return "A change of Roles Anywhere can give access to roles. Allow the action by a "
                   "name that begins with " SERVICE ", or allow iam:PassRole on every resource.";
        }
    }
    return NULL;
}
