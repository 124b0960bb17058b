#include "api/iam/simulation_run.h"

#include "model/policy_evaluate.h"
#include "model/policy_position.h"

#include <string.h>
#include <strings.h>

enum { MISSING_NAMED = 64 };

static void free_hook(void *policy) {
    policy_free(policy);
}

enum errc simulation_read_policy(struct simulation_run *run, enum policy_use use,
                                 const char *member, const char *document,
                                 const struct policy **ret) {
    struct policy *policy = NULL;
    enum policy_fault fault = policy_parse(use, document, strlen(document), &policy);

    if (fault == POLICY_NO_MEMORY) {
        return op_no_memory(&run->context);
    }
    if (fault != POLICY_SOUND) {
        return err_set(run->context.err, ERR_INVALID_INPUT, "%s is not a valid policy: %s", member,
                       policy_fault_sentence(fault));
    }
    *ret = policy;
    return arena_at_end(run->arena, free_hook, policy) ? OK : op_no_memory(&run->context);
}

static const char *const words[] = {"allowed", "implicitDeny",
                                    "explicitDeny"}; /* in order of severity */
enum { ALLOWED, IMPLICIT_DENY, EXPLICIT_DENY };

static int word_of(const struct access_decision *decision) {
    if (decision->answer == ACCESS_ALLOWED) {
        return ALLOWED;
    }
    return decision->answer == ACCESS_DENIED ? EXPLICIT_DENY : IMPLICIT_DENY;
}

static const char *word_of_verdict(struct policy_verdict verdict) {
    return words[verdict.denies                ? EXPLICIT_DENY
                 : verdict.grant != GRANT_NONE ? ALLOWED
                                               : IMPLICIT_DENY];
}

static struct position *new_position(struct simulation_run *run,
                                     const struct policy_position *from) {
    struct position *position = arena_alloc(run->arena, sizeof(*position));

    if (position != NULL) {
        position->line = (struct opt_int){.present = true, .value = (int64_t)from->line};
        position->column = (struct opt_int){.present = true, .value = (int64_t)from->column};
    }
    return position;
}

/* Names a policy as AWS does: "user_alice_NAME" for an inline policy of the user alice, and only
 * "NAME" for a managed policy. */
static const char *policy_id(struct simulation_run *run, const struct simulated_policy *policy) {
    const char *slash = strrchr(policy->name, '/');

    if (policy->owner_kind != NULL) {
        return arena_printf(run->arena, "%s_%s_%s", policy->owner_kind, policy->owner,
                            policy->name);
    }
    return slash != NULL ? slash + 1 : policy->name;
}

static void put_matched(struct simulation_run *run, const struct simulated_policy *policy,
                        size_t statement, struct matched *out) {
    struct policy_position start;
    struct policy_position end;

    *out = (struct matched){
        .policy = policy_id(run, policy),
        .type = policy->source == ACCESS_BY_RESOURCE ? "Resource Policy" : "IAM Policy",
    };
    if (policy_statement_position(policy->document, statement, &start, &end)) {
        out->start = new_position(run, &start);
        out->end = new_position(run, &end);
    }
}

/* Returns the number of statements that caused the decision, and writes them to `out` unless it is
 * NULL. An Allow in a permissions boundary is left out, because it grants nothing. */
static size_t match(struct simulation_run *run, const struct simulated *made, struct matched *out) {
    const int word = word_of(&made->decision);
    const enum policy_effect effect = word == ALLOWED ? POLICY_ALLOW : POLICY_DENY;
    size_t n = 0;

    for (size_t i = 0; word != IMPLICIT_DENY && i < run->simulation.n; i++) {
        const struct simulated_policy *from = &run->simulation.policies[i];
        if (!simulation_counts(&run->simulation, from) ||
            (effect == POLICY_ALLOW && from->source == ACCESS_BY_BOUNDARY)) {
            continue;
        }
        for (size_t k = 0; k < from->policy->n_statements; k++) {
            const struct policy_statement *statement = &from->policy->statements[k];
            if (statement->effect == effect &&
                policy_statement_speaks(from->policy, statement, &made->request)) {
                if (out != NULL) {
                    put_matched(run, from, k, &out[n]);
                }
                n++;
            }
        }
    }
    return n;
}

struct missing {
    struct simulation_run *run;
    const char *document;
    struct str_list *names; /* has room for MISSING_NAMED names */
};

/* Returns the condition key as the policy document spells it. The parser lowercases key names. */
static const char *spelled(const struct missing *missing, const char *name, size_t len) {
    for (const char *at = strchr(missing->document, ':'); at != NULL; at = strchr(at + 1, ':')) {
        const size_t before = strcspn(name, ":");
        if (before < len && (size_t)(at - missing->document) >= before &&
            strncasecmp(at - before, name, len) == 0) {
            return at - before;
        }
    }
    return name;
}

static void note_missing(void *arg, const char *name, size_t len) {
    struct missing *missing = arg;
    struct str_list *names = missing->names;

    for (size_t i = 0; i < names->n; i++) {
        if (strncasecmp(names->items[i], name, len) == 0 && names->items[i][len] == '\0') {
            return;
        }
    }
    if (names->n < MISSING_NAMED) {
        names->items[names->n] =
            arena_strndup(missing->run->arena, spelled(missing, name, len), len);
        names->n += names->items[names->n] != NULL ? 1 : 0;
    }
}

static void find_missing(struct simulation_run *run, const struct simulated *made,
                         struct str_list *out) {
    *out = (struct str_list){.present = true,
                             .items = arena_alloc(run->arena, MISSING_NAMED * sizeof(*out->items))};
    for (size_t i = 0; out->items != NULL && i < run->simulation.n; i++) {
        const struct simulated_policy *from = &run->simulation.policies[i];
        struct missing missing = {.run = run, .document = from->document, .names = out};
        for (size_t k = 0;
             simulation_counts(&run->simulation, from) && k < from->policy->n_statements; k++) {
            policy_statement_lacks(from->policy, &from->policy->statements[k], &made->request,
                                   note_missing, &missing);
        }
    }
}

static void tell_boundary(struct simulation_run *run, const struct simulated *made,
                          struct evaluation *out) {
    const struct policy *boundary = run->simulation.sums.boundary;
    struct boundary_detail *detail;
    struct policy_verdict verdict;

    if (boundary == NULL) {
        return;
    }
    verdict = policy_evaluate(boundary, &made->request);
    detail = arena_alloc(run->arena, sizeof(*detail));
    if (detail != NULL) {
        detail->allows = (struct opt_bool){.present = true,
                                           .value = !verdict.denies && verdict.grant != GRANT_NONE};
    }
    out->boundary = detail;
}

/* For a cross-account request, reports the identity and resource verdicts separately. */
static void tell_details(struct simulation_run *run, const struct simulated *made,
                         const char *account, struct evaluation *out) {
    const struct access_policies *sums = &run->simulation.sums;
    struct policy_verdict own = {.grant = GRANT_NONE};
    struct policy_verdict theirs = {.grant = GRANT_NONE};

    out->details.present = true;
    if (strcmp(account, run->caller.account) == 0) {
        return;
    }
    for (size_t i = 0; i < sums->n_identity; i++) {
        struct policy_verdict verdict = policy_evaluate(sums->identity[i], &made->request);
        own.denies = own.denies || verdict.denies;
        own.grant = verdict.grant > own.grant ? verdict.grant : own.grant;
    }
    if (sums->resource != NULL) {
        theirs = policy_evaluate(sums->resource, &made->request);
    }
    out->details.rows = arena_alloc(run->arena, 2 * sizeof(*out->details.rows));
    if (out->details.rows != NULL) {
        out->details.rows[0] = (struct text_map_row){"IAM Policy", word_of_verdict(own)};
        out->details.rows[1] = (struct text_map_row){"Resource Policy", word_of_verdict(theirs)};
        out->details.n = 2;
    }
}

static enum policy_use use_for(const char *action) {
    static const struct {
        const char *service;
        enum policy_use use;
    } uses[] = {
        {"secretsmanager:", POLICY_OF_SECRET}, {"kms:", POLICY_OF_KEY}, {"sts:", POLICY_OF_ROLE}};

    for (size_t i = 0; i < ARRAY_LEN(uses); i++) {
        if (strncasecmp(action, uses[i].service, strlen(uses[i].service)) == 0) {
            return uses[i].use;
        }
    }
    return POLICY_OF_OTHER;
}

/* Parses the resource policy by the rules of the action's service, and adds it to the run. */
static enum errc take_resource_policy(struct simulation_run *run, const char *action) {
    const enum policy_use use = use_for(action);
    struct simulated_policy policy = {.document = run->in->resource_policy,
                                      .source = ACCESS_BY_RESOURCE,
                                      .name = "ResourcePolicy"};
    enum errc code = OK;

    if (policy.document == NULL) {
        return OK;
    }
    if (run->resource_policies[use] == NULL) {
        code = simulation_read_policy(run, use, policy.name, policy.document,
                                      &run->resource_policies[use]);
    }
    policy.policy = run->resource_policies[use];
    run->simulation.n = run->n_policies;
    return code == OK ? simulation_add(&run->simulation, &policy) : code;
}

/* Returns the account in the ARN, or ResourceOwner if the ARN has none. */
static const char *account_in(struct simulation_run *run, const char *arn) {
    const char *at = arn;

    for (int colons = 0; colons < 4 && at != NULL; colons++) {
        at = strchr(at, ':');
        at = at != NULL ? at + 1 : NULL;
    }
    return at != NULL && strcspn(at, ":") > 0 ? arena_strndup(run->arena, at, strcspn(at, ":"))
                                              : run->owner;
}

static enum errc evaluate(struct simulation_run *run, const char *action, const char *resource,
                          struct evaluation *out, int *ret_word) {
    struct access_question question = {
        .action = action,
        .target = {.arn = resource, .account = account_in(run, resource), .use = use_for(action)},
        .more = run->keys,
        .n_more = run->in->entries.n,
    };
    struct simulated made;
    enum errc code = question.target.account != NULL
                         ? simulation_decide(&run->simulation, &question, &made)
                         : op_no_memory(&run->context);

    if (code != OK) {
        return code;
    }
    *ret_word = word_of(&made.decision);
    *out = (struct evaluation){.resource = resource, .decision = words[*ret_word]};
    out->matched = (struct shape_list){.present = true, .n = match(run, &made, NULL)};
    out->matched.items = arena_alloc(run->arena, (out->matched.n + 1) * sizeof(struct matched));
    if (out->matched.items != NULL) {
        (void)match(run, &made, out->matched.items);
    }
    find_missing(run, &made, &out->missing);
    tell_boundary(run, &made, out);
    if (strcmp(resource, "*") != 0 || strcmp(question.target.account, run->caller.account) != 0) {
        tell_details(run, &made, question.target.account, out);
    }
    return op_done(&run->context);
}

/* If the request names no resource, "*" is evaluated. If it names several, the overall decision is
 * the most severe one, and the matched statements appear only in the per-resource results. */
enum errc simulation_evaluate(struct simulation_run *run, const char *action,
                              struct evaluation *out) {
    const struct str_list *resources = &run->in->resources;
    struct evaluation *each;
    int worst = ALLOWED;
    enum errc code = take_resource_policy(run, action);

    if (code == OK && resources->n == 0) {
        code = evaluate(run, action, "*", out, &worst);
        out->action = action;
        return code;
    }
    each = arena_alloc(run->arena, resources->n * sizeof(*each) + 1);
    if (code != OK || each == NULL) {
        return code != OK ? code : op_no_memory(&run->context);
    }
    for (size_t i = 0; code == OK && i < resources->n; i++) {
        int word = ALLOWED;
        code = evaluate(run, action, resources->items[i], &each[i], &word);
        worst = word > worst ? word : worst;
    }
    *out = resources->n == 1 ? each[0] : (struct evaluation){.resource = "*"};
    out->action = action;
    out->decision = words[worst];
    out->matched.present = true;
    out->missing = (struct str_list){.present = true}; /* missing keys are in `specific` */
    out->specific = (struct shape_list){.present = true, .items = each, .n = resources->n};
    return code;
}
