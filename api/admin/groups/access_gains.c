/* Lists the users and roles who would gain access if `redoubt protect` put a region's secrets and
 * KMS keys into one failover group.
 *
 * A table of all callers and secrets would be far too large. Each caller's policies tell only a few
 * classes of secrets apart, so one secret of each class is evaluated. */
#include "api/access/access_cases.h"
#include "api/access/principal_scan.h"
#include "api/admin/groups/group_options.h"
#include "api/admin/groups/group_survey.h"
#include "api/secretsmanager/list_page.h"
#include "base/metrics.h"
#include "model/policy_evaluate.h"
#include "model/policy_pattern.h"
#include "model/secret_id.h"
#include "state/commands/state.h"
#include "storage/engine/key.h"

#include <stdio.h>
#include <string.h>

enum {
    PAGE = 2000,       /* secrets or keys that one request examines */
    LISTED_MAX = 1000, /* gains in one response */
    REQUEST_MS = 1500, /* a request ends in time for the region that has relayed it */
    PATTERNS_MAX = 512,
};

/* `group` is the name of the planned group, and `regions` are its members. With `of_keys` the
 * request is about the keys themselves. `takes_keys` says that the existing keys join the group. */
#define IN(X)                                                                                      \
    IN_ACCOUNT(X)                                                                                  \
    IN_REGION(X, F_NONE)                                                                           \
    IN_GROUP(X, F_REQ)                                                                             \
    IN_TEXT(X, regions, F_REQ, GROUP_REGIONS_TEXT)                                                 \
    OP_PLAIN(X, BOOL, of_keys, "of_keys")                                                          \
    OP_PLAIN(X, BOOL, takes_keys, "takes_keys") IN_TEXT(X, after, F_NONE, 2 * LIMIT_ADMIN_CURSOR)
OP_IN(IN)

/* `resource` is one of the secrets or keys, and `region` is a region for which `arn` could sign. */
#define GAIN(X)                                                                                    \
    OUT_MEMBER(X, STR, arn)                                                                        \
    OUT_MEMBER(X, STR, action) OUT_MEMBER(X, STR, resource) OUT_MEMBER(X, STR, region)
OP_PART(GAIN)

#define OUT(X) OUT_LIST(X, gains, part_shape) OUT_MEMBER(X, STR, next)
OP_OUT(OUT)

static const char *const actions[2][USES] = {
    {"secretsmanager:GetSecretValue", "secretsmanager:PutSecretValue"},
    {"kms:Decrypt", "kms:Encrypt"}};

/* The group that the plan leads to. */
struct planned {
    Redoubt__Groups groups;
    Redoubt__Group group, *pointer;
    Redoubt__GroupConfig config;
    Redoubt__GroupEpoch epoch;
    Redoubt__GroupMember members[LIMIT_GROUP_MEMBERS], *member_pointers[LIMIT_GROUP_MEMBERS];
    char *kept_names[2 * LIMIT_GROUP_MEMBERS];
};

struct search {
    struct task *task;
    struct op_context context;
    struct planned planned;
    struct access_cases cases;
    struct list_turns turns;
    uint64_t turn_until_us, until_ms;
    enum errc code;
    /* The cursor is "FIRST PRINCIPAL". The page has the names after `first`, up to `last`. */
    char first[LIMIT_NAME + 1], last[LIMIT_NAME + 1];
    size_t n_seen;
    struct directory_name principal;
    uint64_t *classes; /* an open hash table of the classes that have been evaluated for a caller */
    size_t n_classes;
};

static void search_fini(void *arg) {
    struct search *search = arg;

    list_turns_end(&search->turns);
    policy_cache_free(search->context.policies);
}

/* --- the classes of one caller --- */

/* The parts of a caller's policies that tell secrets and keys apart. */
struct outlook {
    const char *of_secrets[PATTERNS_MAX], *of_keys[PATTERNS_MAX];
    size_t n_of_secrets, n_of_keys;
    bool sees_details; /* a condition may look at tags or aliases */
    bool sees_all;     /* every case is a class of its own */
};

static void add_pattern(struct outlook *outlook, const struct policy *policy,
                        const struct policy_request *request, const char *text) {
    const char *pattern = text;

    if (!policy_request_expand(request, policy, text, true, &pattern) ||
        outlook->n_of_secrets == PATTERNS_MAX || outlook->n_of_keys == PATTERNS_MAX) {
        outlook->sees_all = true;
        return;
    }
    const char *service = strncmp(pattern, "arn:", 4) == 0 ? strchr(pattern + 4, ':') : NULL;
    const bool is_open =
        service == NULL ||
        strcspn(pattern, "*?") <= (size_t)(service - pattern) + 1 + strcspn(service + 1, ":");

    if (strcmp(pattern, "*") != 0 && (is_open || strncmp(service, ":secretsmanager:", 16) == 0)) {
        outlook->of_secrets[outlook->n_of_secrets++] = pattern;
    }
    if (strcmp(pattern, "*") != 0 && (is_open || strncmp(service, ":kms:", 5) == 0)) {
        outlook->of_keys[outlook->n_of_keys++] = pattern;
    }
}

static void add_condition(struct outlook *outlook, const struct policy *policy,
                          const struct policy_request *request,
                          const struct policy_condition *condition) {
    const char *key = condition->key;
    const bool names_secret = strstr(key, "secretid") != NULL || strstr(key, "secretarn") != NULL;

    outlook->sees_details |= strstr(key, "resource") != NULL || strstr(key, "type") != NULL;
    outlook->sees_all |=
        names_secret && policy_operator_kinds[condition->op].relation != RELATION_EQUAL;
    for (size_t i = 0; i < condition->n_values; i++) {
        outlook->sees_details |= strstr(condition->values[i].text, "${") != NULL;
        if (names_secret) {
            add_pattern(outlook, policy, request, condition->values[i].text);
        }
    }
}

/* A variable that stands for something of the caller is replaced with the keys of any request. */
static enum errc read_outlook(struct simulation *simulation, struct outlook *ret) {
    struct simulated any;
    const enum errc code = simulation_decide(
        simulation, &(struct access_question){.action = "secretsmanager:ListSecrets"}, &any);

    ret->n_of_secrets = ret->n_of_keys = 0;
    ret->sees_details = ret->sees_all = false;
    for (size_t i = 0; code == OK && i < simulation->n; i++) {
        const struct policy *policy = simulation->policies[i].policy;

        for (size_t k = 0; k < policy->n_statements; k++) {
            const struct policy_statement *statement = &policy->statements[k];
            bool is_relevant = policy_statement_is_about(statement, "kms:GenerateDataKey");

            for (size_t a = 0; a < 2 * USES; a++) {
                is_relevant |= policy_statement_is_about(statement, actions[a / USES][a % USES]);
            }
            for (size_t r = 0; is_relevant && r < statement->resources.n; r++) {
                add_pattern(ret, policy, &any.request, statement->resources.items[r]);
            }
            for (size_t c = 0; is_relevant && c < statement->n_conditions; c++) {
                add_condition(ret, policy, &any.request, &statement->conditions[c]);
            }
        }
    }
    return code;
}

static uint64_t hash_matches(uint64_t hash, const char *const *patterns, size_t n,
                             const char *arn) {
    for (size_t i = 0; arn != NULL && i < n; i++) {
        hash = policy_pattern_means(patterns[i], arn) ? key_hash(hash, &i, sizeof(i)) : hash;
    }
    return hash * 31 + 1;
}

static bool is_new_class(struct search *search, const struct outlook *outlook,
                         const struct access_case *one) {
    uint64_t hash = outlook->sees_details ? one->detail : one->kind;

    for (size_t i = 0; i < one->after.n_regions; i++) {
        hash = hash_matches(hash, outlook->of_secrets, outlook->n_of_secrets, one->secret_arns[i]);
        hash = hash_matches(hash, outlook->of_keys, outlook->n_of_keys, one->key_arns[i]);
    }
    hash = key_hash(0, &hash, sizeof(hash)) | 1;
    size_t at = (hash >> 1) % search->n_classes;

    while (search->classes[at] != 0 && search->classes[at] != hash) {
        at = (at + 1) % search->n_classes;
    }
    const bool is_new = search->classes[at] == 0;

    search->classes[at] = hash;
    return is_new;
}

/* --- the callers --- */

/* Another account needs a policy of the secret, or a policy or a grant of the key. */
static bool admits_others(const struct access_case *one) {
    return one->before.secret != NULL
               ? one->before.secret->policy != NULL
               : one->before.key->policy != NULL || one->before.key->grants > 0;
}

static enum errc visit_caller(void *arg, struct simulation *simulation, const char *arn,
                              bool *ret_stops) {
    struct search *search = arg;
    struct task *task = search->task;
    struct shape_list *gains = &((struct out *)task->out)->gains;
    const struct op_context *context = simulation->context;
    const bool is_foreign = strcmp(context->caller->account, context->account) != 0;
    const char *found[USES] = {NULL};
    struct outlook outlook;
    enum errc code = read_outlook(simulation, &outlook);

    memset(search->classes, 0, search->n_classes * sizeof(*search->classes));
    for (size_t i = 0; code == OK && i < search->cases.n && (found[0] == NULL || found[1] == NULL);
         i++) {
        const struct access_case *one = search->cases.items[i];
        const bool is_evaluated = (!is_foreign || admits_others(one)) &&
                                  (outlook.sees_all || is_new_class(search, &outlook, one));

        for (enum access_use use = 0; code == OK && is_evaluated && use < USES; use++) {
            if (found[use] != NULL || !one->has_use[use]) {
                continue;
            }
            code = access_case_find_gain(context, one, use, &found[use]);
            if (found[use] != NULL) {
                ((struct part *)gains->items)[gains->n++] =
                    (struct part){.arn = arena_strdup(task->arena, arn),
                                  .action = actions[one->before.secret == NULL][use],
                                  .resource = one->name,
                                  .region = found[use]};
            }
        }
    }
    *ret_stops = gains->n + USES > LISTED_MAX || metric_clock_us() >= search->turn_until_us;
    return code;
}

static enum errc search_callers(struct task *task) {
    struct search *search = task->work;
    struct out *out = task->out;

    search->context.view = task->view;
    search->turn_until_us = metric_clock_us() + list_turns_us(&search->turns);
    const enum errc code =
        search->cases.n > 0
            ? principal_scan(&search->context, NULL, &search->principal, visit_caller, search)
            : OK;
    const bool is_at_end = search->cases.n == 0 || search->principal.text[0] == '\0';

    if (code == OK && !is_at_end && out->gains.n + USES <= LISTED_MAX &&
        world_mono_ms(task->service->world) < search->until_ms) {
        list_turns_share(&search->turns);
        return task_pause(task, 0, search_callers);
    }
    if (!is_at_end) {
        out->next = arena_printf(task->arena, "%s %s", search->first, search->principal.text);
    } else if (search->n_seen == PAGE) {
        out->next = arena_printf(task->arena, "%s ", search->last);
    }
    return code == OK ? op_done(task->context) : code;
}

/* --- the page --- */

static bool goes_on(struct search *search, const char *name) {
    (void)snprintf(search->last, sizeof(search->last), "%s", name);
    return search->code == OK && ++search->n_seen < PAGE;
}

static bool add_secret(void *arg, const Redoubt__Secret *labelled) {
    struct search *search = arg;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;

    if (labelled->replica_of == NULL) {
        search->code =
            view_secret(search->task->view, search->context.account, labelled->name, &secret);
    }
    if (secret != NULL) {
        search->code = access_cases_add_secret(&search->cases, secret);
    }
    return goes_on(search, labelled->name);
}

static bool add_key(void *arg, const char *account, const Redoubt__Key *key) {
    struct search *search = arg;

    search->code = access_cases_add_key(&search->cases, key);
    return goes_on(search, key->id);
}

/* The group keeps the names of the members that the plan removes. */
static enum errc plan_group(struct task *task, const Redoubt__Group *present, struct planned *ret) {
    const struct in *in = task->in;
    char *rest = arena_strdup(task->arena, in->regions);

    ret->epoch = (Redoubt__GroupEpoch){.region = op_lend(task->service->region)};
    ret->config = (Redoubt__GroupConfig){.account = op_lend(in->account),
                                         .prefix = op_lend(""),
                                         .members = ret->member_pointers,
                                         .kept_names = ret->kept_names,
                                         .owns_keys = true,
                                         .fixed_home = present == NULL ? ret->epoch.region
                                                       : present->config->fixed_home != NULL
                                                           ? present->config->fixed_home
                                                           : present->epoch->region};
    ret->group = (Redoubt__Group){.id = present != NULL ? present->id : 0,
                                  .config = &ret->config,
                                  .epoch = &ret->epoch,
                                  .promised = &ret->epoch};
    ret->pointer = &ret->group;
    ret->groups = (Redoubt__Groups){.items = &ret->pointer, .n_items = 1};
    for (size_t n = 0; rest != NULL; ret->config.n_members = ++n) {
        char *region = strsep(&rest, ",");

        if (n == LIMIT_GROUP_MEMBERS || !region_name_is_valid(region)) {
            return err_set(task->err, ERR_INVALID_PARAMETER,
                           "\"regions\" must list at most %d regions, as in us-east-1,eu-west-1.",
                           LIMIT_GROUP_MEMBERS);
        }
        ret->members[n] = (Redoubt__GroupMember){.region = region};
        ret->member_pointers[n] = &ret->members[n];
    }
    for (size_t i = 0; present != NULL && i < group_count_names(present->config); i++) {
        if (!group_has_name(&ret->config, group_name_at(present->config, i))) {
            ret->kept_names[ret->config.n_kept_names++] =
                op_lend(group_name_at(present->config, i));
        }
    }
    return op_done(task->context);
}

static enum errc list_gains(struct task *task) {
    const struct in *in = task->in;
    const size_t first_len = strcspn(in->after, " ");
    Redoubt__Groups *groups = NULL;

    if (group_is_for_peer(task)) {
        return group_relay_read(task);
    }
    struct search *search = task_work_new(task, sizeof(*search), search_fini);
    enum errc code = search != NULL ? group_read_all(task, &groups) : ERR_NO_MEMORY;

    code =
        code == OK ? plan_group(task, groups_find_name(groups, in->group), &search->planned) : code;
    code = code == OK
               ? admin_list_new(task, &((struct out *)task->out)->gains, &part_shape, LISTED_MAX)
               : code;
    if (code != OK) {
        return code;
    }
    search->task = task;
    search->until_ms = world_mono_ms(task->service->world) + REQUEST_MS;
    search->context = *task->context;
    search->context.view = task->view;
    search->context.account = in->account;
    search->context.policies = policy_cache_new(); /* the node's cache keeps its real callers */
    search->cases = (struct access_cases){.context = &search->context,
                                          .present = groups,
                                          .planned = &search->planned.groups,
                                          .takes_keys = in->takes_keys.value};
    (void)snprintf(search->first, sizeof(search->first), "%.*s", (int)first_len, in->after);
    (void)snprintf(search->principal.text, sizeof(search->principal.text), "%s",
                   in->after + first_len + (in->after[first_len] != '\0' ? 1 : 0));
    code = in->of_keys.value
               ? view_each_key(task->view, in->account, search->first, add_key, search)
               : view_each_prefixed(task->view, in->account, "", search->first, add_secret, search);
    search->n_classes = 2 * search->cases.n + 1;
    search->classes = arena_alloc(task->arena, search->n_classes * sizeof(*search->classes));
    code = code == OK ? search->code : code;
    return code != OK ? code : search->classes != NULL ? search_callers(task) : ERR_NO_MEMORY;
}

const struct op op_admin_list_access_gains = {
    ADMIN_OP(READ, "ListAccessGains", "POST /v1/groups/access-gains",
             FOR_ADMINISTRATORS | VIA_PEER),
    .summary =
        "List the users and roles who would gain access to the secrets or keys of this region "
        "or the peer `region`, if they joined a group of `regions` with fixed regions",
    .in = &in_shape,
    .out = &out_shape,
    .equals_root = true,
    .admin.check = group_check_account,
    .admin.run = list_gains,
};
