#include "rotation/managed_values.h"

#include "model/policy_evaluate.h"
#include "model/secret_id.h"
#include "state/commands/secret_ops.h"
#include "storage/groups/group_role.h"
#include "storage/vault.h"

#include <string.h>

#define SERVICE "secretsmanager.amazonaws.com"
#define READ    "secretsmanager:GetSecretValue"

enum { SCRATCH = 64 * 1024 };

/* --- the secret --- */

static enum errc find_pending(struct managed_state *state, struct err *err) {
    const struct managed_context *context = state->context;
    const Redoubt__Secret *secret = state->secret;

    if (secret == NULL || strcmp(secret->suffix, context->suffix) != 0 || secret->has_deletion_ms ||
        secret->replica_of != NULL) {
        return err_set(err, ERR_INVALID_REQUEST, "the secret was deleted or has become a replica");
    }
    state->pending = version_find(secret, context->token);
    if (state->pending == NULL || (!version_carries(state->pending, STAGE_PENDING) &&
                                   !version_carries(state->pending, STAGE_CURRENT))) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the rotation's new version was removed or has lost its label");
    }
    return OK;
}

enum errc managed_state_read(const struct managed_context *context, struct managed_state *ret,
                             struct err *err) {
    struct managed_state state = {.context = context, .view = view_new(context->engine)};
    enum errc code = state.view == NULL
                         ? ERR_NO_MEMORY
                         : view_secret(state.view, context->account, context->name, &state.secret);

    code = code != OK ? err_default(err, code) : find_pending(&state, err);
    if (code != OK) {
        managed_state_fini(&state);
        return code;
    }
    *ret = state;
    return OK;
}

void managed_state_fini(struct managed_state *state) {
    redoubt__secret__free_unpacked(state->secret, NULL);
    view_free(state->view);
    *state = (struct managed_state){.context = NULL};
}

bool managed_is_current(const struct managed_state *state) {
    return version_carries(state->pending, STAGE_CURRENT);
}

/* --- values --- */

/* `label` is for the error: of a version without a value, or of none. */
static enum errc open_version(const struct managed_state *state, const Redoubt__Secret *secret,
                              const Redoubt__Version *version, const char *label,
                              struct secret *ret, struct err *err) {
    const struct managed_context *context = state->context;
    Redoubt__Sealed *sealed = NULL;
    struct vault_place place = {.region = context->region,
                                .account = context->account,
                                .name = secret->name,
                                .suffix = secret->suffix};
    enum errc code;

    if (version == NULL || !version->has_kind) {
        return err_set(err, ERR_INVALID_REQUEST, "the secret has no value with the label %s",
                       label);
    }
    place.version_id = version->id;
    code = view_value(state->view, context->account, secret->name, version->id, &sealed);
    if (code != OK || sealed == NULL) {
        return err_default(err, code != OK ? code : ERR_CORRUPT);
    }
    code = vault_open(context->keyring, state->view, &place, sealed, ret, err);
    redoubt__sealed__free_unpacked(sealed, NULL);
    return code;
}

enum errc managed_value(const struct managed_state *state, const char *label, struct secret *ret,
                        struct err *err) {
    return open_version(state, state->secret, version_labelled(state->secret, label), label, ret,
                        err);
}

static enum errc read_version(const struct managed_state *state, const Redoubt__Secret *secret,
                              const Redoubt__Version *version, const char *label,
                              struct database_secret *ret, struct err *err) {
    struct secret text = {NULL, 0};
    enum errc code = open_version(state, secret, version, label, &text, err);

    if (code == OK) {
        code = database_secret_read(text.data, text.len, ret, err);
    }
    secret_fini(&text);
    return code;
}

static enum errc read_login(const struct managed_state *state, const Redoubt__Secret *secret,
                            const char *label, struct database_secret *ret, struct err *err) {
    return read_version(state, secret, version_labelled(secret, label), label, ret, err);
}

/* What worked before the rotation. */
static const char *former_label(const struct managed_state *state) {
    return managed_is_current(state) && version_labelled(state->secret, STAGE_PREVIOUS) != NULL
               ? STAGE_PREVIOUS
               : STAGE_CURRENT;
}

enum errc managed_logins_read(const struct managed_state *state, struct managed_logins *ret,
                              struct err *err) {
    struct managed_logins logins = {.next.json = NULL};
    enum errc code =
        read_version(state, state->secret, state->pending, STAGE_PENDING, &logins.next, err);

    if (code == OK) {
        code = read_login(state, state->secret, former_label(state), &logins.current, err);
    }
    if (code == OK && !database_secret_is_same_server(&logins.next, &logins.current)) {
        code = err_set(err, ERR_INVALID_REQUEST,
                       "the AWSPENDING and AWSCURRENT values name different databases");
    }
    if (code != OK) {
        managed_logins_fini(&logins);
        return code;
    }
    if (!managed_is_current(state) &&
        read_login(state, state->secret, STAGE_PREVIOUS, &logins.previous, NULL) == OK &&
        !database_secret_is_same_user(&logins.previous, &logins.next)) {
        database_secret_fini(&logins.previous);
    }
    *ret = logins;
    return OK;
}

void managed_logins_fini(struct managed_logins *logins) {
    database_secret_fini(&logins->next);
    database_secret_fini(&logins->current);
    database_secret_fini(&logins->previous);
    database_secret_fini(&logins->master);
}

/* --- the master --- */

/* The request with which the service reads the master for the rotating secret, as AWS's services
 * do on somebody's behalf. The request points into this struct. */
struct master_question {
    char source_arn[ARN_MAX + 1], master_arn[ARN_MAX + 1];
    const char *source;
    struct policy_key keys[4];
    struct policy_request request;
};

/* Both secrets are named by their ARNs in `region`. */
static void question_init(struct master_question *question, const struct managed_context *context,
                          const Redoubt__Secret *master, const char *region,
                          struct arena *scratch) {
    static const char *const yes = "true", *const service = SERVICE;
    static const struct policy_principal caller = {.kind = PRINCIPAL_SERVICE, .text = SERVICE};

    *question = (struct master_question){
        .source = question->source_arn,
        .keys = {{.name = "aws:SourceArn", .values = &question->source, .n = 1},
                 {.name = "aws:SourceAccount", .values = &context->account, .n = 1},
                 {.name = "aws:PrincipalIsAWSService", .values = &yes, .n = 1},
                 {.name = "aws:PrincipalServiceName", .values = &service, .n = 1}},
        .request = {.action = READ,
                    .resource = question->master_arn,
                    .caller = &caller,
                    .keys = question->keys,
                    .n_keys = ARRAY_LEN(question->keys),
                    .scratch = scratch}};
    secret_arn(question->source_arn, sizeof(question->source_arn), region, context->account,
               context->name, context->suffix);
    secret_arn(question->master_arn, sizeof(question->master_arn), region, context->account,
               master->name, master->suffix);
}

/* Returns true if the secret belongs to a failover group that has `region` as a member. */
static bool is_kept_in(const Redoubt__Groups *groups, const char *account,
                       const Redoubt__Secret *secret, const char *region) {
    const Redoubt__Group *group = groups_find_secret(groups, account, secret->name);

    return secret->group != NULL && group != NULL &&
           group_find_member(group->config, region) != NULL;
}

/* If both secrets belong to failover groups, the policy may name them in any member that has both.
 * A Deny that names them in one of those regions holds in all of them. */
static bool master_allows(const struct managed_state *state, const Redoubt__Groups *groups,
                          const Redoubt__Secret *master) {
    const struct managed_context *context = state->context;
    const Redoubt__Group *group = groups_find_secret(groups, context->account, master->name);
    struct policy *policy = NULL;

    if (master->policy == NULL || policy_parse(POLICY_OF_SECRET, master->policy,
                                               strlen(master->policy), &policy) != POLICY_SOUND) {
        return false;
    }
    struct master_question named, unnamed;
    struct arena scratch;

    arena_init(&scratch, SCRATCH);
    question_init(&named, context, master, context->region, &scratch);
    question_init(&unnamed, context, master, "", &scratch);
    struct policy_verdict verdict = policy_evaluate(policy, &named.request);
    bool is_granted = verdict.grant != GRANT_NONE, is_denied = verdict.denies || scratch.failed;

    for (size_t i = 0; master->group != NULL && group != NULL && i < group->config->n_members;
         i++) {
        const char *region = group->config->members[i]->region;
        if (is_kept_in(groups, context->account, state->secret, region)) {
            question_init(&named, context, master, region, &scratch);
            verdict = policy_evaluate(policy, &named.request);
            is_granted = is_granted || (verdict.grant != GRANT_NONE && !verdict.denies);
            is_denied = is_denied || policy_singles_out(policy, &named.request, &unnamed.request) ||
                        scratch.failed;
        }
    }
    arena_fini(&scratch);
    policy_free(policy);
    return is_granted && !is_denied;
}

/* Whether there is such a secret is not told apart from whether it may be read. The ARN's region is
 * not looked at: after a promotion the value still names the master by his former one. */
static enum errc find_master(const struct managed_state *state, const Redoubt__Groups *groups,
                             const char *name, Redoubt__Secret **ret, struct err *err) {
    const struct managed_context *context = state->context;
    char master_arn[ARN_MAX + 1];
    Redoubt__Secret *master = NULL;
    struct secret_id id;
    bool is_good = secret_id_parse(name, &id, NULL) == OK &&
                   (!id.is_arn || strcmp(id.account, context->account) == 0) &&
                   strlen(id.name) <= LIMIT_NAME;

    if (is_good) {
        const enum errc code = view_secret(state->view, context->account, id.name, &master);
        if (code != OK) {
            return err_default(err, code);
        }
    }
    is_good = master != NULL && !master->has_deletion_ms &&
              (id.suffix[0] == '\0' || strcmp(id.suffix, master->suffix) == 0);
    if (is_good) {
        secret_arn(master_arn, sizeof(master_arn), context->region, context->account, master->name,
                   master->suffix);
        is_good = master_allows(state, groups, master);
    }
    if (is_good && context->master != NULL) {
        memcpy(context->master, master_arn, strlen(master_arn) + 1);
    }
    if (!is_good) {
        redoubt__secret__free_unpacked(master, NULL);
        return err_set(
            err, ERR_INVALID_REQUEST,
            "the secret in masterarn must be in this account, with a policy that allows " SERVICE
            " to call " READ " if aws:SourceArn is this secret's ARN");
    }
    *ret = master;
    return OK;
}

enum errc managed_master_read(const struct managed_state *state, struct managed_logins *logins,
                              struct err *err) {
    struct database_secret *master = &logins->master;
    Redoubt__Secret *secret = NULL;
    Redoubt__Groups *groups = NULL;
    enum errc code;

    if (logins->current.master == NULL) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the secret's JSON needs \"masterarn\", the ARN of a secret whose user may "
                       "change other users' passwords");
    }
    code = view_groups(state->view, &groups);
    code = code == OK ? find_master(state, groups, logins->current.master, &secret, err)
                      : err_default(err, code);
    if (code == OK &&
        group_suspects(groups_find_secret(groups, state->context->account, secret->name), secret)) {
        code = err_set(err, ERR_UNAVAILABLE,
                       "the master secret cannot be read until its failover group's primary has "
                       "sent it again");
    }
    groups_release(&groups);
    if (code == OK) {
        code = read_login(state, secret, STAGE_CURRENT, master, err);
    }
    redoubt__secret__free_unpacked(secret, NULL);
    if (code != OK) {
        return code;
    }
    if (!database_secret_is_same_server(master, &logins->next)) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the master secret names a different engine, host or port than this secret");
    }
    if (strcmp(master->username, logins->next.username) == 0) {
        return err_set(err, ERR_INVALID_REQUEST,
                       "the alternate user is the master secret's user, whose password this "
                       "rotation must not change");
    }
    return OK;
}

enum errc managed_login_check(const struct managed_context *context, struct view *view,
                              const Redoubt__Secret *secret, struct database_secret *ret,
                              struct err *err) {
    Redoubt__Secret borrowed = *secret;
    const struct managed_state state = {.context = context, .view = view, .secret = &borrowed};
    struct managed_logins logins = {.next.json = NULL};
    char *other = NULL;
    enum errc code = read_login(&state, secret, STAGE_CURRENT, &logins.current, err);

    if (code == OK && managed_is_alternating(context->function)) {
        code = database_other_name(&logins.current, &other, err);
    }
    if (code == OK && other != NULL) {
        logins.next = logins.current;
        logins.next.json = NULL; /* `current` owns the texts */
        logins.next.username = other;
        code = managed_master_read(&state, &logins, err);
    }
    if (code == OK) {
        *ret = logins.current;
        logins.current.json = NULL;
    }
    managed_logins_fini(&logins);
    wipe_free(other);
    return code;
}
