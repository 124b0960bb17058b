/* SimulatePrincipalPolicy and SimulateCustomPolicy, which test policies before they are used.
 *
 * The evaluation is the one that real requests get (api/access/simulation.h). Condition keys come
 * from the simulated caller's directory entry, the current time, and the request's ContextEntries.
 * Any other key that a condition needs is reported as missing. */
#include "api/iam/iam_resources.h"
#include "api/iam/simulation_run.h"
#include "model/partition.h"
#include "model/policy_principal.h"

#include <string.h>

static bool document_matches(const char *text) {
    return iam_document_rule.matches(text);
}

static const char *const types[] = {
    "string", "stringList", "numeric",    "numericList", "boolean",  "booleanList", "ip",
    "ipList", "binary",     "binaryList", "date",        "dateList", NULL};
static const struct str_rule type_rule = {.values = types};
static const struct str_rule document_rule = {.matches = document_matches,
                                              .pattern = "[\\u0009\\u000A\\u000D\\u0020-\\u00FF]+",
                                              .min = 1,
                                              .max = 131072};
static const struct str_rule action_rule = {.min = 3, .max = 128};
static const struct str_rule resource_rule = {.min = 1, .max = 2048};
static const struct str_rule value_rule = {.max = SHAPE_NO_MAX};

#define ENTRY(...) IAM_FIELD(struct context_entry, __VA_ARGS__)
#define ASKED(...) IAM_FIELD(struct simulation_asked, __VA_ARGS__)
#define SHOWN(...) IAM_SHOWN(struct evaluation, __VA_ARGS__)

static const struct shape entry_shape =
    IAM_SHAPE(struct context_entry, ENTRY(STR, name, "ContextKeyName", F_NONE, 5, 256, NULL),
              ENTRY(STRS, values, "ContextKeyValues", F_NONE, 0, SHAPE_NO_MAX, &value_rule),
              ENTRY(STR, type, "ContextKeyType", F_NONE, 0, SHAPE_NO_MAX, &type_rule));

#define DOCUMENTS(flags)                                                                           \
    ASKED(STRS, policies, "PolicyInputList", flags, 0, SHAPE_NO_MAX, &document_rule)
#define ALWAYS_ASKED                                                                               \
    ASKED(STRS, boundaries, "PermissionsBoundaryPolicyInputList", F_NONE, 0, SHAPE_NO_MAX,         \
          &document_rule),                                                                         \
        ASKED(STRS, actions, "ActionNames", F_REQ, 0, SHAPE_NO_MAX, &action_rule),                 \
        ASKED(STRS, resources, "ResourceArns", F_NONE, 0, SHAPE_NO_MAX, &resource_rule),           \
        ASKED(STR, resource_policy, "ResourcePolicy", F_NONE, 1, 131072, &iam_document_rule),      \
        ASKED(STR, owner, "ResourceOwner", F_NONE, 1, 2048, NULL),                                 \
        ASKED(STR, caller, "CallerArn", F_NONE, 1, 2048, NULL),                                    \
        ASKED(LIST, entries, "ContextEntries", F_NONE, 0, SHAPE_NO_MAX, &entry_shape),             \
        SHAPE_REFUSED(ASKED, refused, "ResourceHandlingOption"), /* EC2 only */                    \
        ASKED(INT, max_items, "MaxItems", F_NONE, 1, 1000, NULL),                                  \
        ASKED(STR, marker, "Marker", F_NONE, 1, 320, &iam_marker_rule)

static const struct shape position_shape =
    IAM_SHAPE(struct position, IAM_SHOWN(struct position, INT, line, "Line", NULL),
              IAM_SHOWN(struct position, INT, column, "Column", NULL));
static const struct shape matched_shape =
    IAM_SHAPE(struct matched, IAM_SHOWN(struct matched, STR, policy, "SourcePolicyId", NULL),
              IAM_SHOWN(struct matched, STR, type, "SourcePolicyType", NULL),
              IAM_SHOWN(struct matched, STRUCT, start, "StartPosition", &position_shape),
              IAM_SHOWN(struct matched, STRUCT, end, "EndPosition", &position_shape));
static const struct shape boundary_shape =
    IAM_SHAPE(struct boundary_detail, IAM_SHOWN(struct boundary_detail, BOOL, allows,
                                                "AllowedByPermissionsBoundary", NULL));

#define ALWAYS_SHOWN                                                                               \
    SHOWN(STR, resource, "EvalResourceName", NULL),                                                \
        SHOWN(LIST, matched, "MatchedStatements", &matched_shape),                                 \
        SHOWN(STRS, missing, "MissingContextValues", NULL),                                        \
        SHOWN(STRUCT, boundary, "PermissionsBoundaryDecisionDetail", &boundary_shape),             \
        SHOWN(TEXTS, details, "EvalDecisionDetails", NULL)

static const struct shape specific_shape =
    IAM_SHAPE(struct evaluation, SHOWN(STR, decision, "EvalResourceDecision", NULL), ALWAYS_SHOWN);
static const struct shape evaluation_shape =
    IAM_SHAPE(struct evaluation, SHOWN(STR, action, "EvalActionName", NULL),
              SHOWN(STR, decision, "EvalDecision", NULL), ALWAYS_SHOWN,
              SHOWN(LIST, specific, "ResourceSpecificResults", &specific_shape));

static enum errc invalid(struct simulation_run *run, const char *what, const char *text) {
    return err_set(run->context.err, ERR_INVALID_INPUT, "%s: %.*s", what, LIMIT_ECHO, text);
}

static enum errc add_given(struct simulation_run *run, const struct str_list *documents,
                           const char *member, enum access_source source) {
    enum errc code = OK;

    for (size_t i = 0; code == OK && i < documents->n; i++) {
        struct simulated_policy policy = {
            .document = documents->items[i],
            .source = source,
            .name = arena_printf(run->arena, "%s.%zu", member, i + 1),
        };
        code = policy.name != NULL ? simulation_read_policy(run, POLICY_OF_IDENTITY, policy.name,
                                                            policy.document, &policy.policy)
                                   : op_no_memory(&run->context);
        if (code == OK) {
            code = simulation_add(&run->simulation, &policy);
        }
    }
    return code;
}

/* Returns the group's name, or NULL if `arn` does not name a group in this account. */
static const char *group_in(const struct op_context *context, const char *arn) {
    static const char service[] = "iam::";
    static const char word[] = ":group/";
    const char *rest = arn_behind_partition(arn);
    const size_t account = strlen(context->account);

    if (rest == NULL || strncmp(rest, service, sizeof(service) - 1) != 0) {
        return NULL;
    }
    rest += sizeof(service) - 1;
    return strncmp(rest, context->account, account) == 0 &&
                   strncmp(rest + account, word, sizeof(word) - 1) == 0
               ? strrchr(rest, '/') + 1
               : NULL;
}

/* Adds the group's policies. The simulated caller stays anonymous. */
static enum errc take_group(struct simulation_run *run, const char *name) {
    struct iam_resource group;
    const enum errc code = iam_find_named(&run->context, NULL, DIRECTORY_GROUP, name, &group);

    return code == OK ? simulation_add_entry(&run->simulation, group.entry) : code;
}

/* Loads the identity in PolicySourceArn and its policies, as if it had signed a request. */
static enum errc take_source(struct simulation_run *run) {
    const Redoubt__DirectoryEntry *entry = NULL;
    struct policy_principal principal;
    const char *arn = run->in->source;
    const char *group = group_in(&run->context, arn);
    enum errc code;

    if (group != NULL) {
        return take_group(run, group);
    }
    if (!policy_principal_read(arn, &principal) ||
        (principal.kind != PRINCIPAL_USER && principal.kind != PRINCIPAL_ROLE)) {
        return err_set(run->context.err, ERR_INVALID_INPUT,
                       "Invalid Entity Arn: %s does not clearly define entity type and name.", arn);
    }
    code = strcmp(principal.account, run->context.account) == 0
               ? simulation_caller(&run->context, arn, &run->caller, &entry)
               : ERR_RESOURCE_NOT_FOUND;
    if (code == ERR_RESOURCE_NOT_FOUND) {
        return err_set(run->context.err, ERR_NO_SUCH_ENTITY, "The %s with name %s cannot be found.",
                       principal.kind == PRINCIPAL_USER ? "user" : "role", strrchr(arn, '/') + 1);
    }
    if (code != OK) {
        return code;
    }
    run->context.caller = &run->caller;
    run->simulation.role_arn = run->caller.issuer_arn;
    return simulation_add_entry(&run->simulation, entry);
}

/* Sets the simulated caller from CallerArn. If CallerArn differs from PolicySourceArn, only the
 * name and account in CallerArn are used: that user's policies and tags are not loaded. */
static enum errc take_caller(struct simulation_run *run) {
    const char *arn = run->in->caller;
    struct policy_principal principal;

    if (arn == NULL) {
        return run->in->resource_policy == NULL || run->in->source != NULL
                   ? OK
                   : err_set(run->context.err, ERR_INVALID_INPUT,
                             "CallerArn is required when ResourcePolicy is given.");
    }
    if (!policy_principal_read(arn, &principal) || principal.kind != PRINCIPAL_USER) {
        return invalid(run, "CallerArn must be the ARN of a user", arn);
    }
    if (run->in->source == NULL || strcmp(arn, run->in->source) != 0) {
        run->caller = (struct caller){.kind = CALLER_USER,
                                      .arn = arn,
                                      .account = arena_strdup(run->arena, principal.account),
                                      .name = strrchr(arn, '/') + 1};
        run->simulation.role_arn = NULL;
        run->context.caller = &run->caller;
    }
    return op_done(&run->context);
}

static enum errc take_owner(struct simulation_run *run) {
    struct policy_principal principal;

    run->owner = run->caller.account;
    if (run->in->owner == NULL) {
        return OK;
    }
    if (!policy_principal_read(run->in->owner, &principal) || principal.kind != PRINCIPAL_ACCOUNT) {
        return invalid(run, "ResourceOwner must be an account id or the ARN of a root user",
                       run->in->owner);
    }
    run->owner = arena_strdup(run->arena, principal.account);
    return op_done(&run->context);
}

static enum errc take_context(struct simulation_run *run) {
    const struct context_entry *entries = run->in->entries.items;
    const size_t n = run->in->entries.n;

    run->keys = arena_alloc(run->arena, (n + 1) * sizeof(*run->keys));
    for (size_t i = 0; run->keys != NULL && i < n; i++) {
        if (entries[i].name == NULL || entries[i].type == NULL) {
            return err_set(run->context.err, ERR_INVALID_INPUT,
                           "ContextEntries need ContextKeyName and ContextKeyType.");
        }
        run->keys[i] = (struct policy_key){
            .name = entries[i].name, .values = entries[i].values.items, .n = entries[i].values.n};
    }
    return op_done(&run->context);
}

static size_t bytes_of(const struct str_list *texts) {
    size_t sum = 0;

    for (size_t i = 0; i < texts->n; i++) {
        sum += strlen(texts->items[i]);
    }
    return sum;
}

static enum errc check(struct simulation_run *run) {
    const struct simulation_asked *in = run->in;
    const struct context_entry *entries = in->entries.items;
    size_t values = 0;

    for (size_t i = 0; i < in->actions.n; i++) {
        const char *action = in->actions.items[i];
        if (strchr(action, ':') == NULL || strpbrk(action, "*? ") != NULL) {
            return invalid(run, "An action must have the form service:Action, without wildcards",
                           action);
        }
    }
    for (size_t i = 0; i < in->resources.n; i++) {
        if (strcmp(in->resources.items[i], "*") != 0 &&
            strncmp(in->resources.items[i], "arn:", 4) != 0) {
            return invalid(run, "A resource must be an ARN or *", in->resources.items[i]);
        }
    }
    for (size_t i = 0; i < in->entries.n; i++) {
        values += bytes_of(&entries[i].values);
    }
    if (in->boundaries.n > 1) {
        return err_set(run->context.err, ERR_INVALID_INPUT,
                       "PermissionsBoundaryPolicyInputList can have only one policy.");
    }
    if (values > LIMIT_SIMULATED_VALUES ||
        bytes_of(&in->policies) + bytes_of(&in->boundaries) +
                (in->resource_policy != NULL ? strlen(in->resource_policy) : 0) >
            LIMIT_SIMULATED_POLICIES) {
        return err_set(run->context.err, ERR_INVALID_INPUT,
                       "The simulation is too large: the limits are %d bytes for all policies and "
                       "%d bytes for all values of ContextEntries.",
                       LIMIT_SIMULATED_POLICIES, LIMIT_SIMULATED_VALUES);
    }
    return OK;
}

static enum errc prepare(struct simulation_run *run) {
    enum errc code = check(run);

    if (code == OK && run->in->source != NULL) {
        code = take_source(run);
    }
    if (code == OK) {
        code = take_caller(run);
    }
    if (code == OK) {
        code = take_owner(run);
    }
    if (code == OK) {
        code = take_context(run);
    }
    if (code == OK) {
        code = add_given(run, &run->in->policies, "PolicyInputList", ACCESS_BY_IDENTITY);
    }
    if (code == OK) {
        code = add_given(run, &run->in->boundaries, "PermissionsBoundaryPolicyInputList",
                         ACCESS_BY_BOUNDARY);
    }
    run->n_policies = run->simulation.n;
    return code;
}

/* Evaluates one page of actions. Each action is evaluated for every resource, which can be slow, so
 * the page ends early after LIMIT_SIMULATIONS evaluations or LIMIT_SIMULATION_MS. */
static enum errc answer(struct simulation_run *run, struct iam_reply *out) {
    const struct iam_request page = {.marker = run->in->marker, .max_items = run->in->max_items};
    const struct world *world = run->context.world;
    const uint64_t end_ms = world_mono_ms(world) + LIMIT_SIMULATION_MS;
    const size_t each = run->in->resources.n > 0 ? run->in->resources.n : 1;
    struct evaluation *items;
    struct iam_span span;
    size_t n = 0;
    enum errc code = iam_span(&run->context, &page, run->in->actions.n, out, &span);

    if (code != OK) {
        return code;
    }
    items = arena_alloc(run->arena, (span.n + 1) * sizeof(*items));
    if (items == NULL) {
        return op_no_memory(&run->context);
    }
    while (code == OK && n < span.n &&
           (n == 0 || (n * each < LIMIT_SIMULATIONS && world_mono_ms(world) < end_ms))) {
        code = simulation_evaluate(run, run->in->actions.items[span.from + n], &items[n]);
        n++;
    }
    if (code == OK && n < span.n) {
        out->is_truncated.value = true;
        out->marker = arena_printf(run->arena, "%zu", span.from + n);
    }
    out->list = (struct shape_list){.present = true, .items = items, .n = n};
    return code == OK ? op_done(&run->context) : code;
}

static enum errc simulate(struct op_context *context, const void *in, void *out) {
    struct simulation_run *run = arena_alloc(context->arena, sizeof(*run));
    enum errc code;

    if (run == NULL) {
        return op_no_memory(context);
    }
    *run = (struct simulation_run){.in = in, .context = *context, .arena = context->arena};
    /* Hide the real request's IP address and TLS state from policy conditions. */
    run->context.origin = NULL;
    /* The simulated caller is anonymous unless the request names one. */
    run->caller = (struct caller){
        .kind = CALLER_NOBODY,
        .account = context->account,
        .arn = arena_printf(run->arena, "arn:aws:iam::%s:user/simulated", context->account)};
    run->context.caller = &run->caller;
    run->simulation.context = &run->context;
    code = run->caller.arn != NULL ? prepare(run) : op_no_memory(context);
    return code == OK ? answer(run, out) : code;
}

/* Authorizes the request against the user, group or role in PolicySourceArn. */
static enum errc source_target(struct op_context *context, const void *in_any,
                               struct op_target *ret) {
    const struct simulation_asked *in = in_any;
    struct policy_principal principal;
    struct iam_request named = {.arn = in->source};

    if (policy_principal_read(in->source, &principal) &&
        strcmp(principal.account, context->account) == 0) {
        named.user = principal.kind == PRINCIPAL_USER ? strrchr(in->source, '/') + 1 : NULL;
        named.role = principal.kind == PRINCIPAL_ROLE ? strrchr(in->source, '/') + 1 : NULL;
    }
    named.group = group_in(context, in->source);
    if (named.user != NULL || named.role != NULL || named.group != NULL) {
        return iam_target(context, &named, ret);
    }
    ret->arn = in->source;
    return OK;
}

#define REPLY IAM_OUT_LIST("EvaluationResults", &evaluation_shape)

const struct op op_iam_simulate_principal_policy = IAM_OP(
    "SimulatePrincipalPolicy",
    "Simulate the policies of a user, group or role, and show the deciding statements",
    .class = OP_READ, .target = source_target,
    .in = (&(const struct shape)IAM_SHAPE(
        struct simulation_asked, ASKED(STR, source, "PolicySourceArn", F_REQ, 20, 2048, NULL),
        DOCUMENTS(F_NONE), SHAPE_REFUSED(ASKED, refused, "PolicyExclusionList"), ALWAYS_ASKED)),
    .out = REPLY, .errors = ERRS(ERR_NO_SUCH_ENTITY, ERR_INVALID_INPUT), .read = simulate);
const struct op op_iam_simulate_custom_policy = IAM_OP(
    "SimulateCustomPolicy", "Simulate policies that are given in the request", .class = OP_READ,
    .in = (&(const struct shape)IAM_SHAPE(
        struct simulation_asked, DOCUMENTS(F_REQ),
        SHAPE_REFUSED(ASKED, refused, "OrderedOrganizationPolicyInputList"), ALWAYS_ASKED)),
    .out = REPLY, .errors = ERRS(ERR_INVALID_INPUT), .read = simulate);
