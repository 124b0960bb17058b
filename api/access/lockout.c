#include "api/access/lockout.h"

#include "api/access/condition_keys.h"
#include "model/partition.h"
#include "model/policy_evaluate.h"
#include "model/policy_holds.h"
#include "model/policy_pattern.h"
#include "model/policy_reach.h"
#include "storage/kms.h"
#include "storage/related_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SERVICE "secretsmanager:"

enum { CAUSE = 160, SCRATCH = 64 * 1024 };

struct check {
    struct lockout_checker *checker;
    const struct view *view;
    const char *account;
    const Redoubt__Secret *secret; /* NULL for a KMS key */
    Redoubt__Tag *const *tags;
    size_t n_tags;
    char arn[ARN_MAX];
    /* A clause that starts with ", because" and explains why the Deny being checked applies to
     * every caller on this server but perhaps not in AWS. Empty if there is no such difference. */
    char cause[CAUSE];
};

static const char *behind(const char *text, const char *head) {
    return strncasecmp(text, head, strlen(head)) == 0 ? text + strlen(head) : NULL;
}

/* Sets check->cause to ", because KEY REASON" unless it is already set. The parser may have
 * lowercased `key`, so its original spelling is looked up in the policy text. */
static void blame(struct check *check, const char *key, const char *reason) {
    const char *spelled = strcasestr(check->checker->text, key);

    if (check->cause[0] == '\0') {
        (void)snprintf(check->cause, sizeof(check->cause), ", because %.*s %s",
                       (int)strnlen(key, 64), spelled != NULL ? spelled : key, reason);
    }
}

static bool has_account(struct check *check, const char *account) {
    return strcmp(account, check->account) == 0 ||
           principal_index_has_account(&check->checker->principals, check->view, account);
}

/* Returns whether `pattern` matches the root user of an existing account. Searching the principal
 * index is not enough, because the secret's account and the accounts in the credentials file may
 * have no entry in the IAM directory. */
static bool matches_root(struct check *check, const char *pattern) {
    const char *named = pattern + strlen("iam::");
    const bool is_named = strspn(named, "0123456789") == LIMIT_ACCOUNT;
    char account[LIMIT_ACCOUNT + 1];
    char root[sizeof("iam:::root") + LIMIT_ACCOUNT];

    (void)snprintf(account, sizeof(account), "%.*s", LIMIT_ACCOUNT,
                   is_named ? named : check->account);
    (void)snprintf(root, sizeof(root), "iam::%s:root", account);
    return policy_pattern_matches(pattern, root, true) && has_account(check, account);
}

static bool arn_can_match(struct check *check, const char *text) {
    const char *pattern = arn_behind_partition(text);

    return pattern == NULL || behind(pattern, "iam::") == NULL || matches_root(check, pattern) ||
           principal_index_matches(&check->checker->principals, check->view, pattern);
}

static bool account_can_match(struct check *check, const char *text) {
    return !account_is_valid(text) || has_account(check, text);
}

/* The value of aws:userid is an account id, a user id, or "ROLE_ID:SESSION_NAME". */
static bool id_can_match(struct check *check, const char *text) {
    char id[CAUSE];

    if (behind(text, "AROA") == NULL && behind(text, "AIDA") == NULL) {
        return account_can_match(check, text);
    }
    (void)snprintf(id, sizeof(id), "%.*s", (int)strcspn(text, ":"), text);
    return principal_index_matches(&check->checker->principals, check->view, id);
}

static bool principal_can_call(struct check *check, const struct policy_principal *principal) {
    switch (principal->kind) {
    case PRINCIPAL_ANYBODY:
        return true;
    case PRINCIPAL_USER:
    case PRINCIPAL_ROLE:
        return arn_can_match(check, principal->text);
    case PRINCIPAL_ACCOUNT:
    case PRINCIPAL_SESSION:
    case PRINCIPAL_FEDERATED_USER:
        return has_account(check, principal->account);
    case PRINCIPAL_SERVICE:
    case PRINCIPAL_FEDERATED:
    case PRINCIPAL_ID:
        break;
    }
    return false;
}

static bool allows_other_accounts(struct check *check) {
    const struct policy *policy = check->checker->policy;

    for (size_t i = 0; i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];
        for (size_t k = 0; statement->effect == POLICY_ALLOW && k < statement->n_principals; k++) {
            if (strcmp(statement->principals[k].account, check->account) != 0 &&
                principal_can_call(check, &statement->principals[k])) {
                return true;
            }
        }
    }
    return false;
}

static bool names_everybody(struct check *check, const struct policy_statement *statement) {
    for (size_t i = 0; i < statement->n_principals; i++) {
        const struct policy_principal *principal = &statement->principals[i];
        if (statement->not_principal) {
            if (principal_can_call(check, principal)) {
                return false;
            }
        } else if (principal->kind == PRINCIPAL_ANYBODY ||
                   (principal->kind == PRINCIPAL_ACCOUNT &&
                    strcmp(principal->account, check->account) == 0 &&
                    !allows_other_accounts(check))) {
            return true;
        }
    }
    if (statement->not_principal) {
        blame(check, "NotPrincipal", "exempts no principal that exists on this server");
    }
    return statement->not_principal;
}

/* Evaluates `condition` as if its key had `value`. A NULL `value` means that the key is absent. */
static bool holds_with(const struct check *check, const struct policy_condition *condition,
                       const char *value) {
    const struct policy_key key = {.name = condition->key, .values = &value, .n = value != NULL};
    struct arena scratch;
    const struct policy_request request = {.keys = &key, .n_keys = 1, .scratch = &scratch};

    arena_init(&scratch, SCRATCH);
    const bool holds =
        policy_condition_holds(check->checker->policy, condition, POLICY_DENY, &request) &&
        !scratch.failed;
    arena_fini(&scratch);
    return holds;
}

static bool has_variables(const struct policy_condition *condition) {
    for (size_t i = 0; i < condition->n_values; i++) {
        if (strstr(condition->values[i].text, "${") != NULL) {
            return true;
        }
    }
    return false;
}

/* A secret can have several tags whose keys equal `name` except for case. The condition of a Deny
 * holds if it holds for any of these tags. */
static bool holds_for_tag(const struct check *check, const struct policy_condition *condition,
                          const char *name) {
    bool is_there = false;

    for (size_t i = 0; i < check->n_tags; i++) {
        const Redoubt__Tag *tag = check->tags[i];
        if (tag->key != NULL && strcasecmp(tag->key, name) == 0) {
            is_there = true;
            if (holds_with(check, condition, tag->value != NULL ? tag->value : "")) {
                return true;
            }
        }
    }
    return !is_there && holds_with(check, condition, NULL);
}

/* Returns the value that the condition key `key` has in every request for the secret, or NULL if
 * the value varies between requests. */
static const char *fixed_value(const struct check *check, const char *key) {
    if (check->secret == NULL) {
        return strcasecmp(key, "aws:ResourceAccount") == 0 ? check->account : NULL;
    }
    const Redoubt__Origin *origin = check->secret->replica_of;
    const char *const primary = origin != NULL ? origin->region : check->checker->region;
    const char *const values[][2] = {
        {"aws:PrincipalIsAWSService", "false"},
        {"aws:ViaAWSService", "false"},
        {"aws:RequestedRegion", check->checker->region},
        {"aws:ResourceAccount", check->account},
        {SERVICE "SecretId", check->arn},
        /* The primary of a failover group can move at any time. */
        {SERVICE "SecretPrimaryRegion", check->secret->group == NULL ? primary : NULL},
    };

    for (size_t i = 0; i < ARRAY_LEN(values); i++) {
        if (strcasecmp(key, values[i][0]) == 0) {
            return values[i][1];
        }
    }
    return NULL;
}

/* Returns true for a negated condition on the caller's identity, such as ArnNotEquals on
 * aws:PrincipalArn, that lists no existing principal. Such a condition holds for every caller. */
static bool spares_nobody(struct check *check, const struct policy_condition *condition) {
    const struct policy_operator_kind *kind = &policy_operator_kinds[condition->op];
    bool (*can_match)(struct check *, const char *) =
        strcmp(condition->key, "aws:principalarn") == 0       ? arn_can_match
        : strcmp(condition->key, "aws:userid") == 0           ? id_can_match
        : strcmp(condition->key, "aws:principalaccount") == 0 ? account_can_match
                                                              : NULL;

    if (can_match == NULL || !kind->negated) {
        return false;
    }
    for (size_t i = 0; i < condition->n_values; i++) {
        if (can_match(check, condition->values[i].text)) {
            return false;
        }
    }
    blame(check, condition->key, "exempts no principal that exists on this server");
    return true;
}

static bool always_holds(struct check *check, const struct policy_condition *condition) {
    const char *key = condition->key;
    const char *fixed = fixed_value(check, key);
    const char *tag = behind(key, "aws:ResourceTag/");

    if (!condition_key_is_supplied(key)) {
        blame(check, key, "is never set in requests to this server");
        return holds_with(check, condition, NULL);
    }
    if (has_variables(condition)) {
        return false;
    }
    if (strcmp(key, "aws:multifactorauthpresent") == 0) {
        blame(check, key, "is never true on this server");
        return holds_with(check, condition, NULL) && holds_with(check, condition, "false");
    }
    tag = tag != NULL ? tag : behind(key, SERVICE "ResourceTag/");
    if (tag != NULL) {
        return holds_for_tag(check, condition, tag);
    }
    return fixed != NULL ? holds_with(check, condition, fixed) : spares_nobody(check, condition);
}

static bool denies_everybody(struct check *check, const struct policy_statement *statement) {
    check->cause[0] = '\0';
    if (statement->effect != POLICY_DENY ||
        !policy_statement_is_about_secret(check->checker->policy, statement, check->arn)) {
        return false;
    }
    for (size_t i = 0; i < statement->n_conditions; i++) {
        if (!always_holds(check, &statement->conditions[i])) {
            return false;
        }
    }
    return names_everybody(check, statement);
}

/* A Deny that blocks neither reads nor policy changes is reported only if it would behave
 * differently in AWS. Otherwise it is probably deliberate, such as a ban on deletion. */
static void check_statement(struct check *check, const struct policy_statement *statement,
                            struct lockout *ret) {
    if (!denies_everybody(check, statement)) {
        return;
    }
    const bool is_stuck = policy_statement_is_about(statement, SERVICE "PutResourcePolicy") &&
                          policy_statement_is_about(statement, SERVICE "DeleteResourcePolicy");
    const char *actions = NULL;
    if (policy_statement_is_about(statement, SERVICE "GetSecretValue")) {
        ret->kind = LOCKOUT_READS;
        actions = is_stuck ? "GetSecretValue and changes of the policy" : "GetSecretValue";
    } else if (ret->kind == LOCKOUT_NONE && (is_stuck || check->cause[0] != '\0')) {
        const bool is_single = !statement->not_action && statement->actions.n == 1;
        ret->kind = LOCKOUT_OTHER;
        actions = is_stuck    ? "changes of the policy"
                  : is_single ? statement->actions.items[0]
                              : "some actions";
    }
    if (actions != NULL) {
        (void)snprintf(ret->why, sizeof(ret->why),
                       "Its resource policy denies %.48s to everybody%s.", actions, check->cause);
    }
}

static enum errc compile(struct lockout_checker *checker, enum policy_use use, const char *text) {
    if (checker->text != NULL && checker->use == use && strcmp(checker->text, text) == 0) {
        return OK;
    }
    free(checker->text);
    policy_free(checker->policy);
    checker->policy = NULL;
    checker->use = use;
    checker->fault = policy_parse(use, text, strlen(text), &checker->policy);
    checker->text = checker->fault != POLICY_NO_MEMORY ? strdup(text) : NULL;
    return checker->text != NULL ? OK : ERR_NO_MEMORY;
}

/* `why` quotes untrusted policy text, and is printed on terminals. */
static void make_printable(char *why) {
    for (char *at = why; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            *at = '?';
        }
    }
}

/* A cheap test that avoids compiling most policies. A policy can lock callers out only if it
 * contains a Deny or fails to compile. Only a policy that was replicated from another region can
 * fail to compile. */
static bool is_harmless(const Redoubt__Secret *secret) {
    return secret->policy == NULL || secret->has_deletion_ms ||
           (secret->replica_of == NULL && secret->promoted_from == NULL &&
            strstr(secret->policy, "Deny") == NULL && strchr(secret->policy, '\\') == NULL);
}

enum errc lockout_check(struct lockout_checker *checker, const struct view *view,
                        const char *account, const Redoubt__Secret *secret, struct lockout *ret) {
    ret->kind = LOCKOUT_NONE;
    ret->why[0] = '\0';
    if (is_harmless(secret)) {
        return OK;
    }
    const enum errc code = compile(checker, POLICY_OF_SECRET, secret->policy);
    if (code != OK) {
        return code;
    }
    if (checker->fault != POLICY_SOUND) {
        ret->kind = LOCKOUT_READS;
        (void)snprintf(ret->why, sizeof(ret->why),
                       "Its resource policy cannot be evaluated, so it denies everybody but the "
                       "account's root. %s",
                       policy_fault_sentence(checker->fault));
        return OK;
    }
    struct check check = {.checker = checker,
                          .view = view,
                          .account = account,
                          .secret = secret,
                          .tags = secret->tags,
                          .n_tags = secret->n_tags};
    secret_arn(check.arn, sizeof(check.arn), checker->region, account, secret->name,
               secret->suffix);
    for (size_t i = 0; ret->kind != LOCKOUT_READS && i < checker->policy->n_statements; i++) {
        check_statement(&check, &checker->policy->statements[i], ret);
    }
    make_printable(ret->why);
    return checker->principals.code;
}

/* --- KMS keys --- */

static bool denies_action(struct check *check, const char *action) {
    const struct policy *policy = check->checker->policy;

    for (size_t i = 0; i < policy->n_statements; i++) {
        if (policy_statement_is_about(&policy->statements[i], action) &&
            denies_everybody(check, &policy->statements[i])) {
            return true;
        }
    }
    check->cause[0] = '\0';
    return false;
}

/* Conditions and resources are ignored, so the answer errs towards true. */
static bool allows_action(struct check *check, const char *action) {
    const struct policy *policy = check->checker->policy;

    for (size_t i = 0; i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];

        if (statement->effect != POLICY_ALLOW || !policy_statement_is_about(statement, action)) {
            continue;
        }
        for (size_t k = 0; k < statement->n_principals; k++) {
            if (statement->not_principal || principal_can_call(check, &statement->principals[k])) {
                return true;
            }
        }
    }
    return false;
}

/* A key that nobody may use yet is no lockout, as long as somebody can change its policy. */
static void check_key_policy(struct check *check, bool has_grants, struct lockout *ret) {
    const bool is_stuck =
        denies_action(check, "kms:PutKeyPolicy") || !allows_action(check, "kms:PutKeyPolicy");
    char cause[CAUSE];

    memcpy(cause, check->cause, sizeof(cause));
    if (denies_action(check, "kms:Decrypt") ||
        (is_stuck && !has_grants && !allows_action(check, "kms:Decrypt"))) {
        ret->kind = LOCKOUT_READS;
        (void)snprintf(ret->why, sizeof(ret->why), "Its key policy lets nobody decrypt%s%s.",
                       is_stuck ? " or change the policy" : "", check->cause);
    } else if (is_stuck) {
        ret->kind = LOCKOUT_OTHER;
        (void)snprintf(ret->why, sizeof(ret->why),
                       "Its key policy lets nobody change the policy%s.", cause);
    }
    make_printable(ret->why);
}

enum errc lockout_check_key(struct lockout_checker *checker, const struct view *view,
                            const char *account, const Redoubt__Key *key, size_t part,
                            char ret_arn[ARN_MAX], struct lockout *ret) {
    const Redoubt__Key *own = key_part_at(key, part);
    const char *region = own->region != NULL ? own->region : checker->region;
    struct check check = {.checker = checker,
                          .view = view,
                          .account = account,
                          .tags = own->tags,
                          .n_tags = own->n_tags};

    *ret = (struct lockout){.kind = LOCKOUT_NONE};
    if (own->policy == NULL || kms_is_scheduled(own)) {
        return OK;
    }
    const enum errc code = compile(checker, POLICY_OF_KEY, own->policy);

    (void)snprintf(check.arn, sizeof(check.arn), "arn:%s:kms:%s:%s:key/%s",
                   partition_of_region(region), region, account, key->id);
    memcpy(ret_arn, check.arn, sizeof(check.arn));
    if (code == OK && checker->fault == POLICY_SOUND) {
        check_key_policy(&check, key->grants > 0, ret);
    } else if (code == OK) {
        ret->kind = LOCKOUT_READS;
        (void)snprintf(ret->why, sizeof(ret->why),
                       "Its key policy cannot be evaluated, so it allows nothing. %s",
                       policy_fault_sentence(checker->fault));
    }
    return code == OK ? checker->principals.code : code;
}

void lockout_checker_fini(struct lockout_checker *checker) {
    principal_index_fini(&checker->principals);
    free(checker->text);
    policy_free(checker->policy);
}
