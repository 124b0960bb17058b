/* The commands of rotation for the tests of the commands. */
#ifndef TESTS_UNIT_STATE_COMMANDS_ROTATE_H
#define TESTS_UNIT_STATE_COMMANDS_ROTATE_H

#include "tests/unit/state/commands/commands.h"

/* Zero is absent. */
struct rotation_call {
    const char *name;
    const char *token;
    const char *function;
    int64_t days;
    const char *expression;
    const char *duration;
    const char *role;
    const char *metadata_key; /* value "v" */
    bool later;               /* not immediately */
    uint32_t labels;          /* quota; 0: none */
};

/* What the API does for a test: a copy of the current value, if there is one. */
static inline void kit_copy_current(const struct machine *m, Redoubt__RotationSet *set) {
    Redoubt__Secret *secret = machine_secret(m, set->ref->name);

    for (size_t i = 0; secret != NULL && i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        for (size_t k = 0; k < version->n_stages; k++) {
            if (strcmp(version->stages[k], "AWSCURRENT") == 0) {
                set->test_of = strdup(version->id);
                set->test =
                    kit_value(m->region, set->token, "copy", REDOUBT__VALUE_KIND__VALUE_STRING);
            }
        }
    }
    redoubt__secret__free_unpacked(secret, NULL);
}

static inline Redoubt__Result *do_rotate(struct machine *m, const struct rotation_call *call) {
    Redoubt__RotationSet *set = malloc(sizeof(*set));
    struct call named = {.name = call->name};

    redoubt__rotation_set__init(set);
    set->ref = kit_ref(&named);
    set->token = call->token == NULL ? NULL : strdup(call->token);
    set->function_arn = call->function == NULL ? NULL : strdup(call->function);
    set->external_role_arn = call->role == NULL ? NULL : strdup(call->role);
    if (call->days != 0 || call->expression != NULL || call->duration != NULL) {
        set->rules = malloc(sizeof(*set->rules));
        redoubt__rotation__init(set->rules);
        set->rules->has_automatically_after_days = call->days != 0;
        set->rules->automatically_after_days = call->days;
        set->rules->schedule_expression =
            call->expression == NULL ? NULL : strdup(call->expression);
        set->rules->duration = call->duration == NULL ? NULL : strdup(call->duration);
    }
    if (call->metadata_key != NULL) {
        set->external_metadata = malloc(sizeof(*set->external_metadata));
        set->external_metadata[0] = malloc(sizeof(Redoubt__Tag));
        redoubt__tag__init(set->external_metadata[0]);
        set->external_metadata[0]->key = strdup(call->metadata_key);
        set->external_metadata[0]->value = strdup("v");
        set->n_external_metadata = 1;
    }
    if (call->later && call->name != NULL && call->token != NULL) {
        kit_copy_current(m, set);
    }
    set->has_immediately = true;
    set->immediately = !call->later;
    set->has_now_ms = true;
    set->now_ms = m->now_ms;
    if (call->labels != 0) {
        set->quotas = malloc(sizeof(*set->quotas));
        redoubt__quotas__init(set->quotas);
        set->quotas->has_labels = true;
        set->quotas->labels = call->labels;
    }
    return kit_apply_owned(m, COMMAND_ROTATION_SET, &set->base);
}

static inline Redoubt__Result *do_cancel(struct machine *m, const char *name) {
    Redoubt__RotationCancel *cancel = malloc(sizeof(*cancel));
    struct call named = {.name = name};

    redoubt__rotation_cancel__init(cancel);
    cancel->ref = kit_ref(&named);
    cancel->has_now_ms = true;
    cancel->now_ms = m->now_ms;
    return kit_apply_owned(m, COMMAND_ROTATION_CANCEL, &cancel->base);
}

/* The leader begins what is due; `token` is for a new version. */
static inline Redoubt__Result *do_begin(struct machine *m, const char *name, const char *suffix,
                                        const char *token) {
    Redoubt__RotationBegin *begin = malloc(sizeof(*begin));
    struct call named = {.name = name, .suffix = suffix};

    redoubt__rotation_begin__init(begin);
    begin->ref = kit_ref(&named);
    begin->token = strdup(token);
    begin->has_now_ms = true;
    begin->now_ms = m->now_ms;
    begin->has_retry_ms = true;
    begin->retry_ms = m->now_ms + 60000;
    return kit_apply_owned(m, COMMAND_ROTATION_BEGIN, &begin->base);
}

/* An attempt is over; `failure` NULL: all went well. */
static inline Redoubt__Result *do_end(struct machine *m, const char *name, const char *suffix,
                                      const char *token, const char *failure) {
    Redoubt__RotationEnd *end = malloc(sizeof(*end));
    struct call named = {.name = name, .suffix = suffix};

    redoubt__rotation_end__init(end);
    end->ref = kit_ref(&named);
    end->token = strdup(token);
    end->failure = failure != NULL ? strdup(failure) : NULL;
    end->has_now_ms = true;
    end->now_ms = m->now_ms;
    end->has_retry_ms = true;
    end->retry_ms = m->now_ms + 60000;
    return kit_apply_owned(m, COMMAND_ROTATION_END, &end->base);
}

/* A region with the secret "a", whose value "v1" is the version "t1". */
static inline int rotation_setup(void **state) {
    struct machine *m = malloc(sizeof(*m));
    struct call call = {.name = "a", .suffix = "AAAAAA", .token = "t1", .text = "v1"};

    machine_init(m, EAST);
    expect_ok(do_create(m, &call));
    *state = m;
    return 0;
}

static inline int rotation_teardown(void **state) {
    machine_fini(*state);
    free(*state);
    return 0;
}

static inline void put_value(struct machine *m, const char *token, const char *label) {
    struct call call = {.name = "a", .token = token, .text = token, .labels = {label}};

    expect_ok(do_put(m, &call));
}

#endif
