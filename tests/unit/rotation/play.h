/* Rotations over a real store and state machine, with a clock, a node and functions that the test
 * plays. Included by tests/unit/rotation/attempt.c and runner.c. */
#ifndef TESTS_UNIT_ROTATION_PLAY_H
#define TESTS_UNIT_ROTATION_PLAY_H

#define KIT_TWINS 1
#include "tests/unit/state/commands/commands.h"
#include "tests/unit/state/commands/rotate.h"
#include "tests/unit/support/open_keyring.h"
#include "tests/unit/support/proposals_fake.h"

#include "base/log.h"
#include "model/stages.h"
#include "rotation/managed.h"
#include "rotation/runner.h"
#include "state/commands/secret_ops.h"
#include "storage/rotation.h"

#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

enum {
    WAIT_MS = 20000,
    PARALLEL = 8,
    RETRY_MS = 60000,
    TOLD = 1 << 14,
    NAME = 32,
};
#define FUNCTION "arn:aws:lambda:us-east-1:123456789012:function:rotate"
#define OTHER    "210987654321" /* an account */
#define THIRD    "333333333333"

/* What happens while a function is at work. */
typedef void event_fn(const char *name, const char *token);

static struct {
    struct machine m;
    pthread_mutex_t lock; /* of the machine and of what is told */
    struct runner *runner;
    struct scheduler *scheduler;
    struct quotas quotas;
    _Atomic int64_t now_ms;
    _Atomic uint64_t mono_ms; /* of a paced runner */
    unsigned commit_ms;       /* that clock goes on so far with each proposal */
    atomic_bool is_leader;
    atomic_bool is_far; /* the region's time is behind this node's clock */
    char calls[TOLD];   /* of functions, and not yet looked at */
    char event[TOLD];
    atomic_uint at_work; /* functions */
    atomic_uint most_at_work;
    atomic_uint n_calls;
    char latest[LIMIT_ACCOUNT + 1]; /* whose function was called last */
    enum rotation_step at;          /* the step in which ... */
    event_fn *happens;              /* ... this happens, once, */
    unsigned failures;              /* or which fails, so many times */
    atomic_bool is_slow;            /* functions wait until they are cancelled */
    bool is_idle;                   /* functions do nothing, and say that they have */
    void (*before)(
        enum rotation_step step); /* each call; may change all that. NULL: nothing does */
} fake;

static inline void lock(void) {
    assert_int_equal(pthread_mutex_lock(&fake.lock), 0);
}

static inline void unlock(void) {
    assert_int_equal(pthread_mutex_unlock(&fake.lock), 0);
}

static inline void append(char *text, const char *more) {
    size_t len = strlen(text);

    (void)snprintf(text + len, TOLD - len, "%s%s", len > 0 ? " " : "", more);
}

/* ---- What the runner is linked against here ---- */

struct node {
    int unused;
};
static struct node the_node;

enum errc node_propose(struct node *node, struct proposal *proposal) {
    if (!atomic_load(&fake.is_leader)) {
        proposal->code = ERR_NOT_LEADER;
    } else {
        fake.mono_ms += fake.commit_ms;
        lock();
        proposal->result =
            machine_apply_bytes(&fake.m, proposal->command.data, proposal->command.len);
        unlock();
    }
    proposal->done_cb(proposal);
    return OK;
}

bool node_is_leader(const struct node *node) {
    return false;
}

bool node_is_current_leader(const struct node *node) {
    return atomic_load(&fake.is_leader);
}

int64_t region_clock_date_ms(const struct region_clock *clock) {
    return atomic_load(&fake.now_ms);
}

bool region_clock_reaches(const struct region_clock *clock, int64_t date_ms) {
    return !atomic_load(&fake.is_far);
}

bool region_clock_may_remove(const struct region_clock *clock, int64_t date_ms) {
    return region_clock_reaches(clock, date_ms);
}

bool managed_is(const char *arn) {
    return strcmp(arn, "redoubt-single-user") == 0;
}

enum errc managed_step(const struct managed_context *context, enum rotation_step step,
                       struct err *err) {
    lock();
    append(fake.calls, "managed");
    unlock();
    return err_set(err, ERR_UNAVAILABLE, "no such database");
}

bool managed_catch_up(const struct managed_context *context) {
    return false;
}

/* ---- The function: as AWS's published ones ---- */

static inline const Redoubt__Version *version_of(const Redoubt__Secret *secret, const char *label) {
    for (size_t i = 0; i < secret->n_versions; i++) {
        if (version_carries(secret->versions[i], label)) {
            return secret->versions[i];
        }
    }
    return NULL;
}

/* What lies between two texts in the event. */
static inline void part(const struct function_call *call, const char *from, const char *to,
                        char *ret, size_t size) {
    const char *begin = memmem(call->event, call->len, from, strlen(from));
    const char *end;

    assert_non_null(begin);
    begin += strlen(from);
    end = memmem(begin, call->len - (size_t)(begin - (const char *)call->event), to, strlen(to));
    assert_non_null(end);
    (void)snprintf(ret, size, "%.*s", (int)(end - begin), begin);
}

/* OK, or what the function makes of a refusal. */
static inline enum errc outcome(Redoubt__Result *result) {
    enum errc code = result->code == OK ? OK : ERR_INVALID_REQUEST;

    command_result_free(result);
    return code;
}

/* Under the lock. It refuses what the templates refuse. */
static inline enum errc play(const char *account, const char *name, const char *token,
                             enum rotation_step step) {
    struct call put = {.name = name, .token = token, .text = token, .labels = {STAGE_PENDING}};
    Redoubt__Secret *secret = NULL;
    const Redoubt__Version *version;
    enum errc code = ERR_INVALID_REQUEST;

    assert_int_equal(view_secret(machine_view(&fake.m), account, name, &secret), OK);
    version = secret == NULL ? NULL : version_find(secret, token);
    fake.m.now_ms = fake.now_ms;
    if (version != NULL && version_carries(version, STAGE_CURRENT)) {
        code = OK;
    } else if (version != NULL && version_carries(version, STAGE_PENDING)) {
        code = OK;
        if (strcmp(account, ACCOUNT) != 0) {
            /* The kit speaks for one account: these rotations fail at their end. */
        } else if (step == ROTATION_CREATE) {
            code = version->has_kind ? OK : outcome(do_put(&fake.m, &put));
        } else if (!version->has_kind) {
            code = ERR_INVALID_REQUEST;
        } else if (step == ROTATION_FINISH) {
            struct call move = {.name = name,
                                .stage = STAGE_CURRENT,
                                .from = version_of(secret, STAGE_CURRENT)->id,
                                .to = token};
            code = outcome(do_stage(&fake.m, &move));
        }
    }
    redoubt__secret__free_unpacked(secret, NULL);
    return code;
}

static inline enum rotation_step step_of(const char *name) {
    enum rotation_step step = ROTATION_CREATE;

    while (strcmp(rotation_step_name(step), name) != 0) {
        step++;
    }
    return step;
}

static inline void note_at_work(void) {
    unsigned n = atomic_fetch_add(&fake.at_work, 1) + 1;
    unsigned most = atomic_load(&fake.most_at_work);

    while (n > most && !atomic_compare_exchange_weak(&fake.most_at_work, &most, n)) {
    }
    atomic_fetch_add(&fake.n_calls, 1);
}

enum errc functions_call(struct functions *functions, const struct function_call *call,
                         struct err *err) {
    char step_name[NAME], name[NAME], token[LIMIT_TOKEN + 1];
    enum errc code = OK;
    enum rotation_step step;

    assert_string_equal(call->name.region, EAST);
    part(call, "\"Step\":\"", "\"", step_name, sizeof(step_name));
    part(call, ":secret:", "-", name, sizeof(name));
    part(call, "\"ClientRequestToken\":\"", "\"", token, sizeof(token));
    step = step_of(step_name);
    lock();
    (void)snprintf(fake.latest, sizeof(fake.latest), "%s", call->name.account);
    unlock();
    note_at_work();
    while (atomic_load(&fake.is_slow) && !atomic_load(call->is_cancelled)) {
        (void)poll(NULL, 0, 1);
    }
    lock();
    if (fake.before != NULL) {
        fake.before(step);
    }
    append(fake.calls, step_name);
    if (atomic_load(call->is_cancelled)) {
        code = err_set(err, ERR_UNAVAILABLE, "cancelled");
    } else if (fake.happens != NULL && step == fake.at) {
        fake.happens(name, token);
        fake.happens = NULL;
    } else if (fake.failures > 0 && step == fake.at) {
        fake.failures--;
        code = err_set(err, ERR_INVALID_REQUEST, "it failed: KeyError");
    }
    if (code == OK && !fake.is_idle) {
        code = play(call->name.account, name, token, step);
        (void)err_set(err, ERR_INVALID_REQUEST, "it failed: ValueError");
    }
    unlock();
    atomic_fetch_sub(&fake.at_work, 1);
    return code;
}

static inline void on_told(void *arg, const struct rotation_event *event) {
    lock();
    append(fake.event, rotation_event_name(event));
    if (event->reason != NULL) {
        append(fake.event, "(");
        append(fake.event, event->reason);
        append(fake.event, ")");
    }
    unlock();
}

/* ---- The test's hand ---- */

static live_networks no_networks = "";

static inline struct runner *new_runner_in(const struct world *world, unsigned parallel,
                                           unsigned paced_commits) {
    const struct runner_options options = {.scheduler = fake.scheduler,
                                           .tools = {.engine = fake.m.engines[0],
                                                     .node = &the_node,
                                                     .keyring = open_keyring(),
                                                     .world = world,
                                                     .quotas = &fake.quotas,
                                                     .region = EAST,
                                                     .networks = &no_networks,
                                                     .retry_ms = RETRY_MS,
                                                     .told_cb = on_told},
                                           .parallel = parallel,
                                           .paced_commits = paced_commits};
    struct runner *runner = runner_new(&options);

    assert_non_null(runner);
    return runner;
}

static inline struct runner *new_runner(unsigned parallel) {
    return new_runner_in(world_system(), parallel, 0);
}

static inline void raise_level(void) {
    Redoubt__SetLevel set = REDOUBT__SET_LEVEL__INIT;

    set.has_level = true;
    set.level = command_levels.newest;
    expect_ok(machine_apply(&fake.m, COMMAND_SET_LEVEL, &set.base));
}

static inline int setup(void **state) {
    memset(&fake, 0, sizeof(fake));
    assert_int_equal(pthread_mutex_init(&fake.lock, NULL), 0);
    machine_init(&fake.m, EAST);
    raise_level();
    fake.quotas = quotas_default;
    fake.now_ms = KIT_NOW;
    fake.is_leader = true;
    fake.scheduler = scheduler_new();
    fake.runner = new_runner(PARALLEL);
    return 0;
}

static inline int teardown(void **state) {
    scheduler_join(fake.scheduler);
    runner_free(fake.runner);
    scheduler_free(fake.scheduler);
    machine_fini(&fake.m);
    return 0;
}

static inline void time_passes(int64_t ms) {
    fake.now_ms += ms;
    fake.m.now_ms = fake.now_ms;
}

/* Looks, until nothing is due or can be done. */
static inline void let_run(void) {
    for (int i = 0; runner_poll(fake.runner) > 0; i++) {
        assert_true(i < WAIT_MS);
        (void)poll(NULL, 0, 1);
    }
}

static inline void create(const char *name) {
    struct call call = {.name = name, .suffix = "AAAAAA", .token = "v1", .text = "v1"};

    expect_ok(do_create(&fake.m, &call));
}

static inline void rotate(const char *name, const char *token) {
    struct rotation_call call = {.name = name, .token = token, .function = FUNCTION, .days = 30};

    expect_ok(do_rotate(&fake.m, &call));
}

/* Not immediately. The current version is v1. */
static inline void only_test(const char *name, const char *token) {
    struct call call = {.name = name};
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__Rotation rules = REDOUBT__ROTATION__INIT;

    rules.has_automatically_after_days = true;
    rules.automatically_after_days = 30;
    set.ref = kit_ref(&call);
    set.rules = &rules;
    set.function_arn = (char *)(uintptr_t)FUNCTION;
    set.token = (char *)(uintptr_t)token;
    set.has_immediately = true;
    set.test = kit_value(EAST, token, "v1", REDOUBT__VALUE_KIND__VALUE_STRING);
    set.test_of = (char *)(uintptr_t) "v1";
    set.has_now_ms = true;
    set.now_ms = fake.now_ms;
    expect_ok(machine_apply(&fake.m, COMMAND_ROTATION_SET, &set.base));
    redoubt__new_value__free_unpacked(set.test, NULL);
    redoubt__secret_ref__free_unpacked(set.ref, NULL);
}

/* What was called since the last time, and what was told; blanks between. */
static inline void expect_calls(const char *calls) {
    assert_string_equal(fake.calls, calls);
    fake.calls[0] = '\0';
}

static inline void expect_told(const char *event) {
    assert_string_equal(fake.event, event);
    fake.event[0] = '\0';
}

/* "": no version is. */
static inline void expect_current(const char *name, const char *token) {
    Redoubt__Secret *secret = machine_secret(&fake.m, name);
    unsigned n = 0;

    for (size_t i = 0; i < secret->n_versions; i++) {
        n += version_carries(secret->versions[i], STAGE_CURRENT) ? 1 : 0;
    }
    assert_int_equal(n, 1);
    assert_string_equal(version_of(secret, STAGE_CURRENT)->id, token);
    redoubt__secret__free_unpacked(secret, NULL);
}

static inline bool is_under_way(const char *name) {
    Redoubt__Secret *secret = machine_secret(&fake.m, name);
    bool ret = secret != NULL && rotation_run(secret) != NULL;

    redoubt__secret__free_unpacked(secret, NULL);
    return ret;
}

/* ---- What may happen meanwhile ---- */

static inline void is_deleted(const char *name, const char *token) {
    struct call call = {.name = name, .force = true};

    (void)outcome(do_delete(&fake.m, &call));
}

static inline void is_scheduled(const char *name, const char *token) {
    struct call call = {.name = name, .deletion_ms = fake.now_ms + 7 * KIT_DAY_MS};

    (void)outcome(do_delete(&fake.m, &call));
}

static inline void is_written(const char *name, const char *token) {
    struct call call = {.name = name, .token = "by hand", .text = "by hand"};

    (void)outcome(do_put(&fake.m, &call));
}

static inline void is_stripped(const char *name, const char *token) {
    struct call call = {.name = name, .stage = STAGE_PENDING, .from = token};

    (void)outcome(do_stage(&fake.m, &call));
}

static inline void is_called_off(const char *name, const char *token) {
    (void)outcome(do_cancel(&fake.m, name));
}

static inline void is_deposed(const char *name, const char *token) {
    fake.is_leader = false;
}

#endif
