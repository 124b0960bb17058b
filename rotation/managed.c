#include "rotation/managed.h"

#include "base/limits.h"
#include "base/log.h"
#include "cluster/raft/decide.h"
#include "crypto/digest.h"
#include "model/function_arn.h"
#include "model/stages.h"
#include "net/outbound.h"
#include "rotation/database/database_password.h"
#include "rotation/majority.h"
#include "rotation/managed_values.h"
#include "rotation/rotation_quotas.h"
#include "state/commands/secret_ops.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

static const char *const way_names[] = {
    [MANAGED_SINGLE] = "redoubt-single-user", [MANAGED_ALTERNATING] = "redoubt-alternating-users"};

static bool read_way(const char *arn, enum managed_way *ret) {
    struct function_parts parts;

    if (!function_arn_parse(arn, &parts) || parts.qualifier[0] != '\0') {
        return false;
    }
    for (size_t i = 0; i < ARRAY_LEN(way_names); i++) {
        if (strcmp(parts.name, way_names[i]) == 0) {
            *ret = (enum managed_way)i;
            return true;
        }
    }
    return false;
}

bool managed_is(const char *arn) {
    enum managed_way way;

    return read_way(arn, &way);
}

bool managed_is_alternating(const char *arn) {
    enum managed_way way;

    return read_way(arn, &way) && way == MANAGED_ALTERNATING;
}

/* --- commands --- */

static bool majority_has(const struct managed_context *context,
                         const Redoubt__GroupTicket *ticket) {
    const struct rotation_majority majority = {.engine = context->engine,
                                               .node = context->node,
                                               .world = context->world,
                                               .is_cancelled = context->is_cancelled};

    return rotation_majority_await(&majority, ticket, LIMIT_ELECTION_WAIT_MS);
}

/* Takes the proposal (NULL: there was no memory for it) and waits until it is decided. In a
 * failover group that needs a majority, also waits for that majority, because the next action may
 * end the former password. */
static enum errc decide(const struct managed_context *context, struct proposal *proposal,
                        struct err *err) {
    enum errc code;

    if (proposal == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = node_decide(context->node, proposal);
    if (code != OK) {
        code = err_set(
            err, ERR_UNAVAILABLE,
            "the change to the secret was not confirmed, possibly because the leader changed");
    } else if (proposal->result->code != OK) {
        code = err_set(err, ERR_INVALID_REQUEST, "%s", proposal->result->message);
    } else if (proposal->result->group_ticket != NULL &&
               !majority_has(context, proposal->result->group_ticket)) {
        code = err_set(
            err, ERR_UNAVAILABLE,
            "no majority of the failover group's members has confirmed the change to the secret");
    }
    proposal_free(proposal);
    return code;
}

static int64_t now_ms(const struct managed_context *context) {
    return context->clock != NULL ? region_clock_date_ms(context->clock)
                                  : world_wall_ms(context->world);
}

static Redoubt__SecretRef ref_of(const struct managed_context *context) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;

    ref.account = (char *)(uintptr_t)context->account;
    ref.name = (char *)(uintptr_t)context->name;
    ref.suffix = (char *)(uintptr_t)context->suffix;
    return ref;
}

/* --- createSecret --- */

/* The current value with another password and, alternating, the other user's name. */
static enum errc make_value(const struct managed_state *state, struct secret *ret,
                            struct err *err) {
    char password[DATABASE_PASSWORD_LENGTH + 1] = "";
    struct database_secret current = {.json = NULL};
    struct secret text = {NULL, 0};
    char *other = NULL;
    enum errc code = managed_value(state, STAGE_CURRENT, &text, err);

    if (code == OK) {
        code = database_secret_read(text.data, text.len, &current, err);
    }
    if (code == OK && state->way == MANAGED_ALTERNATING) {
        code = database_other_name(&current, &other, err);
    }
    if (code == OK) {
        code = database_password_make(state->context->world, password, err);
    }
    if (code == OK) {
        code = database_secret_change(text.data, text.len, other, password, ret, err);
    }
    wipe(password, sizeof(password));
    wipe_free(other);
    database_secret_fini(&current);
    secret_fini(&text);
    return code;
}

/* Sealed under the secret's key, as PutSecretValue does it. *ret owned; NULL: no memory. */
static enum errc propose_value(const struct managed_state *state, const struct secret *value,
                               struct proposal **ret, struct err *err) {
    const struct managed_context *context = state->context;
    const struct vault_place place = {.region = context->region,
                                      .account = context->account,
                                      .name = context->name,
                                      .suffix = context->suffix,
                                      .version_id = context->token};
    char pending[] = STAGE_PENDING;
    char *stages[] = {pending};
    uint8_t digest[DIGEST_SIZE];
    Redoubt__SecretRef ref = ref_of(context);
    Redoubt__SecretPut put = REDOUBT__SECRET_PUT__INIT;
    Redoubt__NewValue new_value = REDOUBT__NEW_VALUE__INIT;
    Redoubt__Quotas quotas;
    char *key = NULL;
    enum errc code = vault_resolve_key_of(state->view, context->account, state->secret, &key, err);

    if (code == OK) {
        code = vault_seal(context->keyring, state->view, &place, key,
                          REDOUBT__VALUE_KIND__VALUE_STRING, value, &new_value.sealed, digest, err);
    }
    free(key);
    if (code != OK) {
        return code;
    }
    new_value.version_id = (char *)(uintptr_t)context->token;
    new_value.has_kind = true;
    new_value.kind = REDOUBT__VALUE_KIND__VALUE_STRING;
    new_value.has_digest = true;
    new_value.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    rotation_quotas(context->quotas, context->clock, &quotas);
    put.ref = &ref;
    put.value = &new_value;
    put.stages = stages;
    put.n_stages = ARRAY_LEN(stages);
    put.has_now_ms = true;
    put.now_ms = now_ms(context);
    put.quotas = &quotas;
    *ret = proposal_new(COMMAND_SECRET_PUT, &put.base);
    redoubt__sealed__free_unpacked(new_value.sealed, NULL);
    return OK;
}

static enum errc create_secret(struct managed_state *state, struct err *err) {
    const struct managed_context *context = state->context;
    struct proposal *proposal = NULL;
    struct secret value = {NULL, 0};
    enum errc code;

    if (state->pending->has_kind) {
        return OK; /* by an attempt that failed later */
    }
    code = make_value(state, &value, err);
    if (code == OK) {
        code = propose_value(state, &value, &proposal, err);
    }
    secret_fini(&value);
    managed_state_fini(state);
    return code == OK ? decide(context, proposal, err) : code;
}

/* --- the database --- */

/* By a child process, which gets the address that was judged here. */
static enum errc run_task(const struct managed_context *context, enum database_act act,
                          const struct managed_logins *logins, struct err *err) {
    char address[OUTBOUND_TEXT];
    const struct database_task task = {
        .act = act,
        .address = address,
        .ca = database_authorities(context->ca),
        .next = &logins->next,
        .current = logins->current.json != NULL ? &logins->current : NULL,
        .previous = logins->previous.json != NULL ? &logins->previous : NULL,
        .master = logins->master.json != NULL ? &logins->master : NULL,
    };
    const enum errc code = outbound_resolve(context->networks != NULL ? context->networks : "",
                                            logins->next.host, context->is_cancelled, address, err);

    return code == OK ? database_run(&task, context->is_cancelled, err) : code;
}

/* Both values are the same user's. Somebody may have written another one meanwhile. */
static enum errc check_single(const struct managed_logins *logins, struct err *err) {
    return database_secret_is_same_user(&logins->next, &logins->current)
               ? OK
               : err_set(err, ERR_INVALID_REQUEST,
                         "the AWSPENDING and AWSCURRENT values name different users");
}

static enum errc check_alternating(const struct managed_logins *logins, struct err *err) {
    char *other = NULL;
    enum errc code = database_other_name(&logins->current, &other, err);

    if (code == OK && strcmp(other, logins->next.username) != 0) {
        code = err_set(err, ERR_INVALID_REQUEST,
                       "the AWSPENDING value does not name the alternate user");
    }
    wipe_free(other);
    return code;
}

static enum errc set_secret(struct managed_state *state, struct err *err) {
    const struct managed_context *context = state->context;
    const bool is_single = state->way == MANAGED_SINGLE;
    /* Readers of the secret have the new password already: it must not wait for finishSecret. */
    const enum database_act prepare =
        managed_is_current(state) ? DATABASE_CHANGE : DATABASE_PREPARE;
    struct managed_logins logins;
    enum errc code = managed_logins_read(state, &logins, err);

    if (code != OK) {
        return code;
    }
    code = is_single ? check_single(&logins, err) : check_alternating(&logins, err);
    if (code == OK && !is_single) {
        code = managed_master_read(state, &logins, err);
    }
    managed_state_fini(state);
    if (code == OK) {
        code = run_task(context, is_single ? prepare : DATABASE_GIVE, &logins, err);
    }
    managed_logins_fini(&logins);
    return code;
}

/* Of a test run, both values are the same. A single user may have his former password until
 * finishSecret. */
static enum errc test_secret(struct managed_state *state, struct err *err) {
    const struct managed_context *context = state->context;
    const bool is_single = state->way == MANAGED_SINGLE;
    struct managed_logins logins;
    enum errc code = managed_logins_read(state, &logins, err);

    if (code != OK) {
        return code;
    }
    if (is_single) {
        code = check_single(&logins, err);
    } else {
        database_secret_fini(&logins.current);
        database_secret_fini(&logins.previous);
    }
    managed_state_fini(state);
    if (code == OK) {
        code = run_task(context, DATABASE_LOG_IN, &logins, err);
    }
    managed_logins_fini(&logins);
    return code;
}

/* --- finishSecret --- */

static struct proposal *propose_current(const struct managed_state *state) {
    const struct managed_context *context = state->context;
    const Redoubt__Version *from = version_labelled(state->secret, STAGE_CURRENT);
    char current[] = STAGE_CURRENT;
    Redoubt__SecretRef ref = ref_of(context);
    Redoubt__StageUpdate update = REDOUBT__STAGE_UPDATE__INIT;
    Redoubt__Quotas quotas;

    if (from != NULL) {
        update.remove_from = from->id;
    }
    rotation_quotas(context->quotas, context->clock, &quotas);
    update.ref = &ref;
    update.stage = current;
    update.move_to = (char *)(uintptr_t)context->token;
    update.has_now_ms = true;
    update.now_ms = now_ms(context);
    update.quotas = &quotas;
    return proposal_new(COMMAND_STAGE_UPDATE, &update.base);
}

/* Everything is at hand before the password changes: readers of the secret miss a single user's
 * from then on until the new version is current. */
static enum errc finish_secret(struct managed_state *state, struct err *err) {
    const struct managed_context *context = state->context;
    const bool is_single = state->way == MANAGED_SINGLE;
    struct proposal *proposal;
    struct managed_logins logins;
    struct err late;
    enum errc code;

    if (managed_is_current(state)) {
        return OK;
    }
    code = managed_logins_read(state, &logins, err);
    if (code != OK) {
        return code;
    }
    proposal = propose_current(state);
    managed_state_fini(state);
    code = proposal == NULL ? err_default(err, ERR_NO_MEMORY)
           : is_single      ? check_single(&logins, err)
                            : check_alternating(&logins, err);
    if (code == OK && is_single) {
        code = run_task(context, DATABASE_CHANGE, &logins, err);
    }
    if (code == OK) {
        code = decide(context, proposal, err);
    } else {
        proposal_free(proposal);
    }
    /* The rotation is over, whatever becomes of the former password: the next one ends it. */
    if (code == OK && is_single && logins.next.engine == DATABASE_MYSQL &&
        run_task(context, DATABASE_END_FORMER, &logins, &late) != OK) {
        LOG_WARN("rotation.former_password", F_STR("secret", context->name),
                 F_STR("error", late.message));
    }
    managed_logins_fini(&logins);
    return code;
}

static enum errc try_login(const struct managed_context *context,
                           const struct database_secret *login) {
    const struct managed_logins only = {.next = *login};
    struct err unused;

    return run_task(context, DATABASE_LOG_IN, &only, &unused);
}

bool managed_catch_up(const struct managed_context *context) {
    struct managed_state state;
    struct managed_logins logins;
    struct err unused;
    enum managed_way way;

    if (!read_way(context->function, &way) || way != MANAGED_SINGLE ||
        managed_state_read(context, &state, &unused) != OK) {
        return false;
    }
    if (managed_is_current(&state) || managed_logins_read(&state, &logins, &unused) != OK) {
        managed_state_fini(&state);
        return false;
    }
    struct proposal *proposal = propose_current(&state);

    managed_state_fini(&state);
    const bool is_set = check_single(&logins, &unused) == OK &&
                        try_login(context, &logins.current) == ERR_INVALID_REQUEST &&
                        try_login(context, &logins.next) == OK;
    managed_logins_fini(&logins);
    if (!is_set) {
        proposal_free(proposal);
        return false;
    }
    return decide(context, proposal, &unused) == OK;
}

enum errc managed_step(const struct managed_context *context, enum rotation_step step,
                       struct err *err) {
    static enum errc (*const steps[ROTATION_STEPS])(struct managed_state *, struct err *) = {
        [ROTATION_CREATE] = create_secret,
        [ROTATION_SET] = set_secret,
        [ROTATION_TEST] = test_secret,
        [ROTATION_FINISH] = finish_secret,
    };
    struct managed_state state;
    enum errc code = managed_state_read(context, &state, err);

    if (code != OK) {
        return code;
    }
    CHECK(read_way(context->function, &state.way));
    code = steps[step](&state, err);
    managed_state_fini(&state);
    return code;
}
