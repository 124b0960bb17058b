#include "api/status/failover_callers.h"

#include "api/access/principal_scan.h"
#include "model/policy_evaluate.h"
#include "storage/groups/group_role.h"

#include <stdio.h>
#include <string.h>

struct search {
    const Redoubt__GroupConfig *config;
    struct failover_callers *found;
};

/* Returns true if the condition holds for some of the group's regions, and not for others. */
static bool tells_regions_apart(const Redoubt__GroupConfig *config, const struct policy *policy,
                                struct policy_condition condition, struct policy_request request) {
    const char *anything = "*";
    const struct policy_statement statement = {.actions = {&anything, 1},
                                               .resources = {&anything, 1},
                                               .conditions = &condition,
                                               .n_conditions = 1};
    size_t n_true = 0;

    for (size_t i = 0; i < group_count_names(config); i++) {
        const char *region = group_name_at(config, i);

        request.keys = &(struct policy_key){.name = condition.key, .values = &region, .n = 1};
        request.n_keys = 1;
        n_true += policy_statement_speaks(policy, &statement, &request) ? 1 : 0;
    }
    return n_true > 0 && n_true < group_count_names(config);
}

/* A write meets the Denies on the primary's region, also those on its key. */
static bool depends_on_primary(const struct policy_statement *statement, const char *key) {
    return strcmp(key, "secretsmanager:secretprimaryregion") == 0 ||
           (strcmp(key, "aws:requestedregion") == 0 && statement->effect == POLICY_DENY &&
            (policy_statement_is_about(statement, "secretsmanager:PutSecretValue") ||
             policy_statement_is_about(statement, "kms:GenerateDataKey")));
}

static enum errc visit_caller(void *arg, struct simulation *simulation, const char *arn,
                              bool *ret_stops) {
    const struct search *search = arg;
    struct policy_principal caller;
    const struct policy_request request = {.action = "secretsmanager:PutSecretValue",
                                           .caller = &caller,
                                           .scratch = simulation->context->arena};
    const size_t n = authorize_principal(simulation->context->caller, &caller) ? simulation->n : 0;
    bool is_affected = false;

    for (size_t i = 0; i < n; i++) {
        const struct policy *policy = simulation->policies[i].policy;

        for (size_t k = 0; k < policy->n_statements; k++) {
            const struct policy_statement *statement = &policy->statements[k];

            for (size_t c = 0; !is_affected && c < statement->n_conditions; c++) {
                is_affected =
                    depends_on_primary(statement, statement->conditions[c].key) &&
                    tells_regions_apart(search->config, policy, statement->conditions[c], request);
            }
        }
    }
    char *names = search->found->names;
    const size_t len = strlen(names);
    const char *name = strrchr(arn, '/') + 1;

    search->found->n += is_affected ? 1 : 0;
    if (is_affected && len + sizeof(", user/") + strlen(name) <= FAILOVER_CALLERS_TEXT) {
        (void)snprintf(names + len, FAILOVER_CALLERS_TEXT - len, "%s%s/%s", len > 0 ? ", " : "",
                       simulation->role_arn != NULL ? "role" : "user", name);
    }
    *ret_stops = false;
    return OK;
}

enum errc failover_callers_find(const struct view *view, const char *region,
                                const Redoubt__GroupConfig *config, struct failover_callers *ret) {
    struct directory_name after = {.text = ""};
    struct err err = {.code = OK};
    const struct op_context context = {.view = view,
                                       .region = region,
                                       .signed_region = region,
                                       .account = config->account,
                                       .err = &err};

    *ret = (struct failover_callers){.n = 0};
    const enum errc code = config->fixed_home == NULL && config->account[0] != '\0'
                               ? principal_scan(&context, config->account, &after, visit_caller,
                                                &(struct search){.config = config, .found = ret})
                               : OK;

    if (ret->n > 0) {
        (void)snprintf(ret->group, sizeof(ret->group), "%s", config->name);
        ret->has_whole_account = config->prefix[0] == '\0';
    }
    return code;
}
