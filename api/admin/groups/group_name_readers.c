/* Lists who can read a failover group's secrets only by signing for one region. Removing that
 * member ends their access, unless the group keeps its name. */
#include "api/access/access_policies.h"
#include "api/access/access_target.h"
#include "api/access/principal_scan.h"
#include "api/access/simulation.h"
#include "api/admin/groups/group_survey.h"
#include "api/secretsmanager/list_page.h"
#include "base/metrics.h"
#include "model/secret_id.h"
#include "storage/directory.h"

#include <stdio.h>
#include <string.h>

enum { LISTED_MAX = 100, SEARCH_MS = 5000 }; /* a lost site's replacement waits for the answer */

#define IN(X) IN_GROUP(X, F_REQ) IN_TEXT(X, name, F_REQ, LIMIT_REGION_NAME)
OP_IN(IN)

/* `secret` is one of the secrets that the user or role can read only under the name. */
#define READER(X) OUT_MEMBER(X, STR, arn) OUT_MEMBER(X, STR, secret)
OP_PART(READER)

/* `policies` lists the secrets whose own policies mention the name. */
#define OUT(X)                                                                                     \
    OUT_LIST(X, readers, part_shape) OUT_MEMBER(X, STRS, policies) OUT_MEMBER(X, BOOL, is_partial)
OP_OUT(OUT)

struct search {
    struct task *task;
    const Redoubt__GroupConfig *config;
    struct policy_cache *policies; /* owned, so that the node's cache keeps its real callers */
    struct list_turns turns;
    uint64_t turn_until_us, until_ms;
    bool is_paused;
    enum errc code;
    /* The next turn goes on with these principals and secrets. */
    struct directory_name after;
    struct directory_name done; /* the last principal whose secrets have all been visited */
    char secret[LIMIT_NAME + 1];
    struct simulation *simulation; /* the principal whose secrets are being visited */
};

static void search_fini(void *arg) {
    struct search *search = arg;

    list_turns_end(&search->turns);
    policy_cache_free(search->policies);
}

static bool goes_on(struct search *search) {
    search->is_paused = metric_clock_us() >= search->turn_until_us;
    return search->code == OK && !search->is_paused;
}

static enum errc visit_secrets(struct search *search,
                               bool (*each)(void *arg, const Redoubt__Secret *secret)) {
    char after[LIMIT_NAME + 1];

    memcpy(after, search->secret, sizeof(after));
    const enum errc code = view_each_prefixed(search->task->view, search->config->account,
                                              search->config->prefix, after, each, search);

    if (!search->is_paused) {
        search->secret[0] = '\0';
    }
    return code != OK ? code : search->code;
}

/* --- users and roles --- */

static bool names_region(const char *pattern) {
    for (int i = 0; i < 3 && pattern != NULL; i++) {
        pattern = strchr(pattern, ':');
        pattern = pattern != NULL ? pattern + 1 : NULL;
    }
    return pattern != NULL && pattern[0] != ':' && strncmp(pattern, "*:", 2) != 0;
}

/* Returns false if the policy decides alike in all regions, which saves a visit of every secret. */
static bool may_depend_on_region(const struct policy *policy) {
    bool depends = false;

    for (size_t i = 0; !depends && i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];

        for (size_t k = 0; k < statement->resources.n; k++) {
            depends = depends || names_region(statement->resources.items[k]);
        }
        for (size_t k = 0; k < statement->n_conditions; k++) {
            depends = depends || strcmp(statement->conditions[k].key, "aws:requestedregion") == 0 ||
                      strcmp(statement->conditions[k].key, "secretsmanager:secretid") == 0;
        }
    }
    return depends;
}

/* The decision assumes the most favourable request, and leaves the KMS key out. */
static bool may_read(struct search *search, const Redoubt__Secret *secret, const char *region) {
    struct simulation simulation = *search->simulation;
    struct op_context context = *simulation.context;
    struct simulated_policy own = {.source = ACCESS_BY_RESOURCE};
    struct simulated result;
    struct arena scratch;
    char arn[ARN_MAX + 1];

    arena_init(&scratch, LIMIT_REQUEST_ARENA);
    secret_arn(arn, sizeof(arn), region, context.account, secret->name, secret->suffix);
    context.arena = &scratch;
    context.signed_region = region;
    simulation.context = &context;
    const struct access_question question = {
        .action = "secretsmanager:GetSecretValue",
        .target = access_target_of_record(arn, context.account, secret)};

    if (search->code == OK && secret->policy != NULL) {
        search->code =
            access_policy_of_text(&context, POLICY_OF_SECRET, secret->policy, &own.policy);
        simulation.room = simulation.n; /* the principal's own list must stay as it is */
        search->code = search->code == OK ? simulation_add(&simulation, &own) : search->code;
    }
    search->code =
        search->code == OK ? simulation_decide(&simulation, &question, &result) : search->code;
    arena_fini(&scratch);
    return search->code == OK && result.decision.answer == ACCESS_ALLOWED;
}

static bool visit_readable(void *arg, const Redoubt__Secret *secret) {
    struct search *search = arg;
    const char *name = ((const struct in *)search->task->in)->name;
    struct shape_list *readers = &((struct out *)search->task->out)->readers;
    bool needs_name = secret->group != NULL && may_read(search, secret, name);

    for (size_t i = 0; needs_name && i < search->config->n_members; i++) {
        const char *region = search->config->members[i]->region;

        needs_name = strcmp(region, name) == 0 || !may_read(search, secret, region);
    }
    if (needs_name) {
        ((struct part *)readers->items)[readers->n++].secret =
            arena_strdup(search->task->arena, secret->name);
        return false;
    }
    (void)snprintf(search->secret, sizeof(search->secret), "%s", secret->name);
    return goes_on(search);
}

static enum errc visit_principal(void *arg, struct simulation *simulation, const char *arn,
                                 bool *ret_stops) {
    struct search *search = arg;
    struct shape_list *readers = &((struct out *)search->task->out)->readers;
    const size_t n_before = readers->n;
    bool depends = false;

    for (size_t i = 0; i < simulation->n; i++) {
        depends = depends || may_depend_on_region(simulation->policies[i].policy);
    }
    search->done = search->after;
    search->simulation = simulation;
    const enum errc code = depends ? visit_secrets(search, visit_readable) : OK;

    search->simulation = NULL;
    if (readers->n > n_before) {
        ((struct part *)readers->items)[n_before].arn = arena_strdup(search->task->arena, arn);
    }
    *ret_stops = search->is_paused || readers->n == LISTED_MAX || !goes_on(search);
    return code;
}

/* Returns false, and marks the answer as partial, if the search has to end. */
static bool begin_turn(struct search *search) {
    struct out *out = search->task->out;

    search->turn_until_us = metric_clock_us() + list_turns_us(&search->turns);
    search->is_paused = false;
    if (world_mono_ms(search->task->service->world) >= search->until_ms ||
        out->readers.n == LISTED_MAX) {
        out->is_partial = op_bool(true);
        return false;
    }
    return true;
}

static enum errc pause_turn(struct search *search, task_fn *then) {
    list_turns_share(&search->turns);
    return task_pause(search->task, 0, then);
}

static enum errc search_principals(struct task *task) {
    struct search *search = task->work;
    struct op_context context = *task->context;

    if (!begin_turn(search)) {
        return op_done(task->context);
    }
    context.policies = search->policies;
    context.account = search->config->account;
    const enum errc code =
        principal_scan(&context, context.account, &search->after, visit_principal, search);

    if (code != OK || search->after.text[0] == '\0') {
        return code != OK ? code : op_done(task->context);
    }
    if (search->secret[0] != '\0') {
        search->after = search->done;
    }
    return pause_turn(search, search_principals);
}

/* --- the secrets' own policies, which can admit other accounts --- */

static bool visit_policy(void *arg, const Redoubt__Secret *secret) {
    struct search *search = arg;
    struct out *out = search->task->out;

    if (secret->group != NULL && secret->policy != NULL &&
        strstr(secret->policy, ((const struct in *)search->task->in)->name) != NULL) {
        if (out->policies.n == LISTED_MAX) {
            out->is_partial = op_bool(true);
            return false;
        }
        out->policies.items[out->policies.n++] = arena_strdup(search->task->arena, secret->name);
    }
    (void)snprintf(search->secret, sizeof(search->secret), "%s", secret->name);
    return goes_on(search);
}

static enum errc search_policies(struct task *task) {
    struct search *search = task->work;
    const enum errc code = begin_turn(search) ? visit_secrets(search, visit_policy) : OK;

    if (code != OK) {
        return code;
    }
    return search->is_paused ? pause_turn(search, search_policies) : search_principals(task);
}

static enum errc list_name_readers(struct task *task) {
    const struct in *in = task->in;
    struct out *out = task->out;
    struct search *search = task_work_new(task, sizeof(*search), search_fini);
    Redoubt__Groups *groups = NULL;
    enum errc code = search != NULL ? group_read_all(task, &groups) : ERR_NO_MEMORY;
    const Redoubt__Group *group = groups_find_name(groups, in->group);

    if (code != OK) {
        return code;
    }
    if (group == NULL || !group_has_name(group->config, in->name)) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "%s is in no failover group %s that has the member or the kept name %s.",
                       task->service->region, in->group, in->name);
    }
    search->task = task;
    search->config = group->config;
    search->policies = policy_cache_new();
    search->until_ms = world_mono_ms(task->service->world) + SEARCH_MS;
    out->is_partial = op_bool(false);
    out->policies = (struct str_list){
        .present = true, .items = arena_alloc(task->arena, LISTED_MAX * sizeof(const char *))};
    code = out->policies.items != NULL
               ? admin_list_new(task, &out->readers, &part_shape, LISTED_MAX)
               : ERR_NO_MEMORY;
    return code == OK ? search_policies(task) : code;
}

const struct op op_admin_list_name_readers = {
    ADMIN_OP(READ, "ListNameReaders", "POST /v1/groups/name-readers", FOR_ADMINISTRATORS),
    .summary = "List the users and roles whose policies allow a secret of a failover group only "
               "under the member or kept name `name`",
    .in = &in_shape,
    .out = &out_shape,
    .equals_root = true,
    .admin.site = RUNS_HERE,
    .admin.run = list_name_readers,
};
