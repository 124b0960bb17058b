#include "api/sts/sts_session.h"

#include "api/access/directory_position.h"
#include "api/access/lineage.h"
#include "api/access/managed_policy.h"
#include "api/access/used_keys.h"
#include "api/iam/iam_directory.h"
#include "api/operations/op.h"
#include "crypto/digest.h"
#include "model/policy_evaluate.h"
#include "model/policy_principal.h"
#include "storage/directory.h"

#include <string.h>

enum { HOUR_S = 3600, POLICY_ARNS_MAX = 10 };

/* --- the role --- */

/* "arn:PARTITION:iam::ACCOUNT:role/PATH/NAME" */
static bool role_name(const char *arn, struct directory_name *ret) {
    struct policy_principal principal;

    return policy_principal_read(arn, &principal) && principal.kind == PRINCIPAL_ROLE &&
           directory_name(ret, DIRECTORY_ROLE, principal.account, strrchr(arn, '/') + 1);
}

/* The path is a part of the ARN, and so is the case of the name. */
static bool is_role_of(const Redoubt__Role *role, const char *arn) {
    const char *path = role->path != NULL ? role->path : "/";
    const char *at = strstr(arn, ":role/") + strlen(":role");
    size_t len = strlen(path);

    return strncmp(at, path, len) == 0 && strcmp(at + len, role->name) == 0;
}

enum errc sts_find_role(struct op_context *context, const char *arn, const Redoubt__Role **ret,
                        Redoubt__Session *session) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;
    enum errc code;

    *ret = NULL;
    if (!role_name(arn, &name)) {
        return OK;
    }
    code = view_directory_entry(context->view, name.text, &entry);
    if (code != OK) {
        return err_default(context->err, code);
    }
    if (entry == NULL) {
        return OK;
    }
    session->entry = arena_strdup(context->arena, name.text);
    if (!op_keep(context->arena, entry) || session->entry == NULL) {
        return op_no_memory(context);
    }
    session->account = entry->role->account;
    session->entry_id = entry->role->id;
    *ret = is_role_of(entry->role, arn) ? entry->role : NULL;
    return OK;
}

static bool allows_service(const struct policy *policy, const struct policy_request *request) {
    for (size_t i = 0; i < policy->n_statements; i++) {
        const struct policy_statement *statement = &policy->statements[i];

        if (statement->effect != POLICY_ALLOW || statement->not_principal) {
            continue;
        }
        for (size_t k = 0; k < statement->n_principals; k++) {
            if (statement->principals[k].kind == PRINCIPAL_SERVICE &&
                policy_principal_covers(&statement->principals[k], request->caller) &&
                policy_statement_speaks(policy, statement, request)) {
                return true;
            }
        }
    }
    return false;
}

bool sts_role_admits(struct op_context *context, const Redoubt__Role *role,
                     const struct sts_asker *asker, const char *action) {
    const char *text = role->trust_policy != NULL ? role->trust_policy : "";
    const struct policy_request request = {.action = action,
                                           .caller = &asker->principal,
                                           .keys = asker->keys,
                                           .n_keys = asker->n_keys,
                                           .scratch = context->arena};
    struct policy_verdict verdict = {.denies = true};
    struct policy *policy = NULL;
    enum policy_fault fault = policy_parse(POLICY_OF_ROLE, text, strlen(text), &policy);

    if (fault == POLICY_SOUND && (!asker->must_be_named || allows_service(policy, &request))) {
        verdict = policy_evaluate(policy, &request);
    } else if (fault == POLICY_NO_MEMORY) {
        context->arena->failed = true;
    }
    policy_free(policy);
    return !verdict.denies && verdict.grant != GRANT_NONE && !context->arena->failed;
}

/* --- the session --- */

static enum errc check_document(struct op_context *context, const char *text) {
    struct policy *policy = NULL;
    enum policy_fault fault = policy_parse(POLICY_OF_IDENTITY, text, strlen(text), &policy);

    policy_free(policy);
    if (fault == POLICY_NO_MEMORY) {
        return op_no_memory(context);
    }
    if (fault == POLICY_SOUND) {
        return OK;
    }
    if (fault == POLICY_NOT_JSON) {
        return err_set(context->err, ERR_IAM_MALFORMED_POLICY,
                       "The policy is not in the valid JSON format.");
    }
    char mistake[POLICY_MISTAKE];

    policy_find_mistake(POLICY_OF_IDENTITY, text, mistake);
    return err_set(context->err, ERR_IAM_MALFORMED_POLICY, "Syntax errors in policy. %s", mistake);
}

enum errc sts_narrow(struct op_context *context, const char *account, const char *policy,
                     const struct shape_list *policy_arns, Redoubt__Session *session) {
    const struct sts_policy_arn *items = policy_arns->items;
    enum errc code = policy != NULL ? check_document(context, policy) : OK;

    if (policy_arns->n > POLICY_ARNS_MAX) {
        return err_set(context->err, ERR_VALIDATION, "At most %d policy ARNs can be given.",
                       POLICY_ARNS_MAX);
    }
    session->policy = op_lend(policy);
    session->policy_arns =
        arena_alloc(context->arena, policy_arns->n * sizeof(*session->policy_arns) + 1);
    if (session->policy_arns == NULL) {
        return op_no_memory(context);
    }
    for (size_t i = 0; code == OK && i < policy_arns->n; i++) {
        const char *document = NULL;
        const char *arn = items[i].arn != NULL ? items[i].arn : "";
        code = managed_policy_document(context->view, account, arn, context->arena, &document);
        if (code != OK) {
            return err_default(context->err, code);
        }
        /* `redoubt apply` checks this itself, because the policy may be in the same file. */
        if (document == NULL && context->pending == NULL) {
            return err_set(context->err, ERR_VALIDATION, "The policy %s does not exist.", arn);
        }
        session->policy_arns[session->n_policy_arns++] = iam_arn_stored(context, arn);
    }
    return code;
}

enum errc sts_role_seconds(struct op_context *context, const Redoubt__Role *role,
                           struct opt_int asked, int64_t *ret) {
    int64_t most = role->has_max_session_seconds ? role->max_session_seconds : HOUR_S;

    *ret = asked.present ? asked.value : HOUR_S;
    if (*ret > most) {
        return err_set(context->err, ERR_VALIDATION,
                       "The requested DurationSeconds exceeds the MaxSessionDuration set for this "
                       "role.");
    }
    if (context->caller->kind == CALLER_ROLE && *ret > HOUR_S) {
        return err_set(context->err, ERR_VALIDATION,
                       "The requested DurationSeconds exceeds the 1 hour session limit for roles "
                       "assumed by role chaining.");
    }
    return OK;
}

int64_t sts_own_seconds(const struct op_context *context, struct opt_int asked) {
    int64_t seconds = asked.present ? asked.value : 12 * HOUR_S;

    return context->caller->kind == CALLER_ROOT && seconds > HOUR_S ? HOUR_S : seconds;
}

/* For a key in the credentials file, a fingerprint is stored too, because the file can give the
 * same key id a new secret key. */
enum errc sts_bind_to_key(struct op_context *context, Redoubt__Session *session) {
    const struct caller *caller = context->caller;
    const struct identity *identity =
        context->credentials != NULL ? credentials_find(context->credentials, caller->access_key_id)
                                     : NULL;

    session->account = op_lend(caller->account);
    session->parent_key = op_lend(caller->access_key_id);
    if (caller->kind == CALLER_USER && caller->entry != NULL) {
        session->entry = op_lend(caller->entry);
        session->entry_id = op_lend(caller->user_id);
    }
    if (identity == NULL) {
        return lineage_note_key(context, session);
    }
    uint8_t *fingerprint = arena_alloc(context->arena, DIGEST_SIZE);

    if (fingerprint == NULL) {
        return op_no_memory(context);
    }
    credentials_fingerprint(context->credentials, identity, fingerprint);
    session->has_parent_fingerprint = true;
    session->parent_fingerprint = (ProtobufCBinaryData){DIGEST_SIZE, fingerprint};
    return OK;
}

enum errc sts_check_factor(struct op_context *context, const char *device, const char *code) {
    if (device == NULL && code == NULL) {
        return OK;
    }
    return err_set(context->err, ERR_ACCESS_DENIED,
                   "MultiFactorAuthentication failed with invalid MFA one time pass code.");
}

/* A home that is cut off can have a role, or a trust policy, that the other members never get. A
 * session would either stop working, or keep a right that was never granted. */
static enum errc check_role_is_confirmed(struct op_context *context, const char *name) {
    Redoubt__DirectoryEntry *entry = NULL;
    bool is_unconfirmed = false;
    enum errc code = view_directory_entry(context->view, name, &entry);

    if (entry != NULL) {
        code = directory_entry_is_unconfirmed(context->view, entry->revision, &is_unconfirmed);
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    if (code != OK || !is_unconfirmed) {
        return code == OK ? OK : err_default(context->err, code);
    }
    context->awaits_arrival = true;
    return err_set(context->err, ERR_UNAVAILABLE,
                   "The latest change of the role has not reached a majority of the regions, so %s "
                   "issues no session for it. Try another region, or see `redoubt status`.",
                   context->region);
}

/* Returns the issue time of a new session. After the wall clock was set back, context->now_ms stays
 * in the future for some seconds. A session's dates are checked against the wall clock, so such a
 * session would be refused or last too long. */
static int64_t issue_time_ms(const struct op_context *context) {
    const int64_t wall_ms = world_wall_ms(context->world);

    return context->now_ms > wall_ms + LIMIT_CLOCK_APART_MS ? wall_ms : context->now_ms;
}

enum errc sts_issue(struct op_context *context, Redoubt__Session *session, int64_t seconds,
                    struct sts_issued **ret) {
    struct sts_issued *issued = arena_alloc(context->arena, sizeof(*issued));
    struct secret *secret = arena_alloc(context->arena, sizeof(*secret));
    struct session_credentials sealed;
    const bool is_role =
        session->entry != NULL && directory_kind_of(session->entry) == DIRECTORY_ROLE;
    enum errc code = is_role ? check_role_is_confirmed(context, session->entry) : OK;

    if (issued == NULL || secret == NULL) {
        return op_no_memory(context);
    }
    session->has_issued_ms = true;
    session->issued_ms = issue_time_ms(context);
    session->has_expires_ms = true;
    session->expires_ms = (session->issued_ms / 1000 + seconds) * 1000; /* whole seconds */
    code = code == OK ? session_seal(context, session, &sealed) : code;
    if (code != OK) {
        return code;
    }
    if (is_role) {
        used_keys_note(context->used_keys, session->entry, AWS_STS, context->now_ms);
    }
    *secret =
        (struct secret){(uint8_t *)session->secret, strlen(session->secret)}; /* the arena's */
    issued->credentials =
        (struct sts_credentials){.access_key_id = sealed.access_key_id,
                                 .secret = secret,
                                 .token = sealed.token,
                                 .expiration = {.present = true, .value = session->expires_ms}};
    issued->packed = (struct opt_int){.present = session->policy != NULL ||
                                                 session->n_policy_arns > 0 || session->n_tags > 0,
                                      .value = sealed.packed_percent};
    *ret = issued;
    return OK;
}

struct sts_assumed_role_user *sts_assumed(struct op_context *context, const Redoubt__Role *role,
                                          const char *session_name) {
    struct sts_assumed_role_user *user = arena_alloc(context->arena, sizeof(*user));

    if (user != NULL) {
        user->id = arena_printf(context->arena, "%s:%s", role->id, session_name);
        user->arn = arena_printf(context->arena, "arn:%s:sts::%s:assumed-role/%s/%s",
                                 op_partition(context), role->account, role->name, session_name);
    }
    return user;
}
