/* The job gives places to threads, and takes them back when their threads have left. */
#include "rotation/runner.h"

#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "base/priority.h"
#include "cluster/raft/pace.h"
#include "rotation/due_list.h"
#include "rotation/group_rules.h"
#include "rotation/promotion_check.h"
#include "rotation/tally.h"
#include "state/commands/state.h"
#include "storage/rotation.h"
#include "storage/view.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LOOK_MS = 1000,
    /* While rotations are under way: a leader that was deposed lets go of them. */
    WATCH_MS = 100,
};
#define NO_COMMIT UINT64_MAX

struct place {
    struct runner *runner;
    bool is_given;        /* only the job changes it */
    atomic_bool has_left; /* the thread's last word */
    pthread_t thread;
    atomic_bool is_cancelled;
    atomic_bool has_begun; /* see rotation/attempt.h */
    uint64_t commit_ms;    /* likewise; the thread's until it has left */
    int64_t now_ms;
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char token[LIMIT_TOKEN + 1]; /* valid once `has_begun` is set */
};

struct runner {
    struct runner_options options;
    struct place *places; /* owned; `parallel` of them */
    /* The job holds this lock while it gives a place away or takes it back. Other threads
     * hold it to read `is_given`, `account` and `name`. */
    pthread_mutex_t lock;
    bool is_hurried;      /* a test waits for the job to catch up */
    struct due_list list; /* only the job uses this and the remaining members */
    int rest_ms;          /* the list is not new; 0: it is */
    uint64_t watched_ms;  /* monotonic: when places were last looked through */
    struct tally tally;
    struct pace pace;
    struct paced beginnings;
    unsigned paced_ms; /* the last look has left something for so much later; 0: nothing */
    struct promotion_check promotions;
    int64_t started_ms; /* by the wall clock */
};

struct runner *runner_new(const struct runner_options *options) {
    struct runner *runner = calloc(1, sizeof(*runner));

    CHECK(options->parallel <= LIMIT_ROTATION_PARALLEL);
    if (runner == NULL) {
        return NULL;
    }
    runner->options = *options;
    runner->promotions.regions = options->regions;
    runner->promotions.world = options->tools.world;
    runner->started_ms = world_wall_ms(options->tools.world);
    runner->pace = (struct pace){.commits = options->paced_commits,
                                 .gap_max_ms = LIMIT_ROTATION_PACED_GAP_MS,
                                 .burst = options->parallel};
    runner->places = calloc(options->parallel, sizeof(*runner->places));
    if (!due_list_init(&runner->list) || runner->places == NULL) {
        due_list_fini(&runner->list);
        free(runner->places);
        free(runner);
        return NULL;
    }
    for (unsigned i = 0; i < options->parallel; i++) {
        runner->places[i].runner = runner;
    }
    CHECK(pthread_mutex_init(&runner->lock, NULL) == 0);
    return runner;
}

/* ---- The places ---- */

/* A place's thread. What could not be decided now waits for the next look. */
static void *run_place(void *arg) {
    struct place *place = arg;
    struct runner *runner = place->runner;
    const struct rotation_attempt attempt = {.tools = &runner->options.tools,
                                             .account = place->account,
                                             .name = place->name,
                                             .now_ms = place->now_ms,
                                             .is_cancelled = &place->is_cancelled,
                                             .has_begun = &place->has_begun,
                                             .token = place->token,
                                             .commit_ms = &place->commit_ms};
    bool is_settled = rotation_attempt(&attempt);

    metric_add(METRIC_ROTATIONS_RUNNING, -1);
    atomic_store(&place->has_left, true);
    if (is_settled) {
        scheduler_wake(runner->options.scheduler, JOB_ROTATIONS, NULL);
    }
    return NULL;
}

static void set_given(struct place *place, bool is_given) {
    CHECK(pthread_mutex_lock(&place->runner->lock) == 0);
    place->is_given = is_given;
    CHECK(pthread_mutex_unlock(&place->runner->lock) == 0);
}

bool runner_is_rotating(struct runner *runner, const char *account, const char *prefix) {
    bool ret = false;

    if (runner == NULL) {
        return false;
    }
    CHECK(pthread_mutex_lock(&runner->lock) == 0);
    for (unsigned i = 0; i < runner->options.parallel && !ret; i++) {
        const struct place *place = &runner->places[i];
        ret = place->is_given && !atomic_load(&place->has_left) &&
              strcmp(place->account, account) == 0 &&
              strncmp(place->name, prefix, strlen(prefix)) == 0;
    }
    CHECK(pthread_mutex_unlock(&runner->lock) == 0);
    return ret;
}

void runner_name_running(struct runner *runner, char ret[LIMIT_NAME + 1]) {
    ret[0] = '\0';
    CHECK(pthread_mutex_lock(&runner->lock) == 0);
    for (unsigned i = 0; i < runner->options.parallel && ret[0] == '\0'; i++) {
        if (runner->places[i].is_given) {
            (void)snprintf(ret, LIMIT_NAME + 1, "%s", runner->places[i].name);
        }
    }
    CHECK(pthread_mutex_unlock(&runner->lock) == 0);
}

/* False: the system gives no thread now. */
static bool give_place(struct place *place, const struct due *due, int64_t now_ms) {
    int status;

    (void)snprintf(place->account, sizeof(place->account), "%s", due->account);
    (void)snprintf(place->name, sizeof(place->name), "%s", due->name);
    place->now_ms = now_ms;
    place->commit_ms = NO_COMMIT;
    atomic_store(&place->has_left, false);
    atomic_store(&place->is_cancelled, false);
    atomic_store(&place->has_begun, false);
    /* The place is marked before the attempt reads the state. A switchover therefore either sees
     * the attempt, or is seen by it. */
    set_given(place, true);
    status = pthread_create(&place->thread, NULL, run_place, place);
    if (status != 0) {
        set_given(place, false);
        LOG_WARN("rotation.no_thread", F_STR("error", strerror(status)));
        return false;
    }
    (void)pthread_setname_np(place->thread, "rotation");
    metric_add(METRIC_ROTATIONS_RUNNING, 1);
    return true;
}

/* Returns how many are free. */
static unsigned take_back_places(struct runner *runner) {
    unsigned n_free = 0;

    for (unsigned i = 0; i < runner->options.parallel; i++) {
        struct place *place = &runner->places[i];
        if (place->is_given && atomic_load(&place->has_left)) {
            CHECK(pthread_join(place->thread, NULL) == 0);
            set_given(place, false);
            if (place->commit_ms != NO_COMMIT) {
                pace_note_commit(&runner->pace, place->commit_ms);
            }
        }
        n_free += place->is_given ? 0 : 1;
    }
    return n_free;
}

static void cancel_places(struct runner *runner) {
    for (unsigned i = 0; i < runner->options.parallel; i++) {
        atomic_store(&runner->places[i].is_cancelled, true);
    }
}

/* An attempt is obsolete if its rotation has ended or another one has begun, which must not wait
 * for this attempt's function. A step is also cancelled, before it can change a password, if the
 * rotation is paused or this region is no longer the primary of the secret's failover group. */
static bool is_obsolete(const struct place *place, const struct view *view,
                        const Redoubt__Groups *groups) {
    Redoubt__Secret *secret = NULL;
    const Redoubt__RotationRun *run;
    struct group_lookup lookup;
    bool ret;

    if (!place->is_given || !atomic_load(&place->has_begun) ||
        view_secret(view, place->account, place->name, &secret) != OK) {
        return false;
    }
    run = secret != NULL ? rotation_run(secret) : NULL;
    ret = run == NULL || strcmp(run->token, place->token) != 0 || rotation_is_paused(secret) ||
          (view_group_in(view, groups, place->account, place->name, &lookup) == OK &&
           !group_lets_step(&lookup));
    redoubt__secret__free_unpacked(secret, NULL);
    return ret;
}

static void cancel_obsolete(struct runner *runner, const struct view *view,
                            const Redoubt__Groups *groups) {
    const uint64_t mono_ms = world_mono_ms(runner->options.tools.world);

    if (mono_ms < runner->watched_ms + WATCH_MS) {
        return; /* one ends every few milliseconds, perhaps */
    }
    runner->watched_ms = mono_ms;
    for (unsigned i = 0; i < runner->options.parallel; i++) {
        if (is_obsolete(&runner->places[i], view, groups)) {
            atomic_store(&runner->places[i].is_cancelled, true);
        }
    }
}

/* ---- A look ---- */

struct look {
    struct runner *runner;
    const struct view *records;    /* for reading secrets, while another view walks the index */
    const Redoubt__Groups *groups; /* may be NULL */
    int64_t now_ms;
    uint64_t mono_ms;
    unsigned n_free;    /* places */
    unsigned kept_free; /* of them */
    unsigned most;      /* of one account */
    bool has_held_back; /* somebody who had so many */
    char held_back[LIMIT_ACCOUNT + 1];
    bool is_over;  /* the system gives no thread now */
    bool is_early; /* for the next one, by the pace */
};

static bool has_room(const struct look *look) {
    return look->n_free > look->kept_free && !look->is_over && !look->is_early;
}

/* The secret has no place yet, and its account fewer than it may have. */
static bool may_begin(struct look *look, const struct due *due) {
    unsigned n = 0;

    if (strcmp(look->held_back, due->account) == 0) {
        return false;
    }
    for (unsigned i = 0; i < look->runner->options.parallel; i++) {
        const struct place *place = &look->runner->places[i];
        if (place->is_given && strcmp(place->account, due->account) == 0) {
            if (strcmp(place->name, due->name) == 0) {
                return false;
            }
            n++;
        }
    }
    if (n >= look->most) {
        look->has_held_back = true;
        (void)snprintf(look->held_back, sizeof(look->held_back), "%s", due->account);
    }
    return n < look->most;
}

static struct place *free_place(const struct look *look) {
    struct place *place = look->runner->places;

    while (place->is_given) {
        place++;
    }
    return place;
}

static bool must_wait(const struct look *look) {
    look->runner->paced_ms =
        pace_wait_ms(&look->runner->pace, &look->runner->beginnings, look->mono_ms);
    return look->runner->paced_ms > 0;
}

static bool secret_is(const struct look *look, const struct due *due,
                      bool (*test)(const Redoubt__Secret *secret)) {
    Redoubt__Secret *secret = NULL;
    const bool ret = view_secret(look->records, due->account, due->name, &secret) == OK &&
                     secret != NULL && test(secret);

    redoubt__secret__free_unpacked(secret, NULL);
    return ret;
}

static bool is_under_way(const Redoubt__Secret *secret) {
    return rotation_run(secret) != NULL;
}

/* Every member of a failover group has the rotations of its secrets, but only the primary runs
 * them. */
static bool is_ours(void *arg, const struct due *due) {
    const struct look *look = arg;
    struct group_lookup lookup;

    return view_group_in(look->records, look->groups, due->account, due->name, &lookup) == OK &&
           group_lets_begin(&lookup);
}

/* A rotation that has begun since this node started was checked, or requested by a caller. */
static bool awaits_promotions(const struct look *look, const struct due *due) {
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const Redoubt__RotationRun *run =
        view_secret(look->records, due->account, due->name, &secret) == OK && secret != NULL
            ? rotation_run(secret)
            : NULL;

    return (run == NULL || run->began_ms < look->runner->started_ms) &&
           promotion_check_holds(&look->runner->promotions, look->records, due->account, due->name);
}

/* A schedule waits for the region's time, because this node's clock may be far ahead. A rotation
 * that was requested or has begun does not wait: after a clock was corrected, the region's time
 * lags for up to two hours. Returns false if the rotation has to be checked again. */
static bool try_to_begin(struct look *look, const struct due *due) {
    if (!may_begin(look, due) ||
        (!region_clock_reaches(look->runner->options.tools.clock, due->due_ms) &&
         !secret_is(look, due, is_under_way))) {
        return false;
    }
    /* A paused rotation stays due. It is given no worker, so that it does not delay the others. */
    if (secret_is(look, due, rotation_is_paused) || !is_ours(look, due) ||
        awaits_promotions(look, due)) {
        return true;
    }
    look->is_over = !give_place(free_place(look), due, look->now_ms);
    if (look->is_over) {
        return false;
    }
    look->n_free--;
    pace_begin(&look->runner->pace, &look->runner->beginnings, look->mono_ms);
    look->is_early = must_wait(look);
    return true;
}

static void go_through_list(struct look *look, unsigned most) {
    struct due_list *list = &look->runner->list;

    look->most = most;
    look->held_back[0] = '\0';
    for (size_t i = list->n_gone; i < list->n && has_room(look); i++) {
        if (!list->items[i].is_taken) {
            list->items[i].is_taken = try_to_begin(look, &list->items[i].due);
        }
    }
}

static bool consider(void *arg, const struct due *due) {
    (void)try_to_begin(arg, due);
    return has_room(arg);
}

/* Of those behind the list, who may have so many. Where the list has used up the pace, one account
 * without a place may still begin: it would else wait until the whole list is done. */
static enum errc look_behind(struct look *look, const struct view *view, unsigned most) {
    struct runner *runner = look->runner;
    enum errc code = OK;

    look->most = look->is_early ? 1 : most;
    look->held_back[0] = '\0';
    look->is_early = false;
    if (has_room(look) && runner->rest_ms == 0) {
        code = due_list_behind(&runner->list, view, look->now_ms, consider, look);
    }
    look->is_early = must_wait(look);
    return code;
}

/* Who has no place yet comes first: two accounts whose functions hang would else share them all for
 * ever. Then each account up to its half, then whoever is left. */
static enum errc give_places(struct look *look, const struct view *view) {
    struct runner *runner = look->runner;
    const unsigned parallel = runner->options.parallel, half = (parallel + 1) / 2;
    bool is_scarce;
    enum errc code;

    if (look->n_free == 0 || must_wait(look)) {
        return OK;
    }
    if (runner->options.is_held_cb != NULL &&
        runner->options.is_held_cb(runner->options.tools.told_arg)) {
        runner->rest_ms = WATCH_MS;
        return OK;
    }
    /* The list limits its scans to save CPU time, which would only delay a test that waits. */
    if (look->n_free == parallel && runner->is_hurried) {
        due_list_forget(&runner->list);
    }
    code = due_list_refresh(&runner->list, view, look->now_ms, is_ours, look, &runner->rest_ms);
    if (code != OK) {
        return code;
    }
    is_scarce = look->n_free <= parallel / 4;
    go_through_list(look, 1);
    if (is_scarce) {
        code = look_behind(look, view, 1);
    }
    look->has_held_back = false;
    go_through_list(look, half);
    if (!is_scarce) {
        code = look_behind(look, view, half);
    }
    look->kept_free = parallel / 4;
    if (look->has_held_back) {
        go_through_list(look, parallel);
    }
    return code;
}

unsigned runner_poll(struct runner *runner) {
    const struct rotation_tools *tools = &runner->options.tools;
    struct look look = {.runner = runner,
                        .now_ms = region_clock_date_ms(tools->clock),
                        .mono_ms = world_mono_ms(tools->world),
                        .n_free = take_back_places(runner)};
    struct view *view = node_is_current_leader(tools->node) ? view_new(tools->engine) : NULL;
    struct view *records = view != NULL ? view_new(tools->engine) : NULL;
    Redoubt__Groups *groups = NULL;
    enum errc code = records != NULL ? view_groups(records, &groups) : OK;

    look.records = records;
    look.groups = groups;
    runner->rest_ms = 0;
    runner->paced_ms = 0;
    if (records != NULL && code == OK && !keyring_is_sealed(tools->keyring)) {
        cancel_obsolete(runner, view, groups);
        code = give_places(&look, view);
        tally_go_on(&runner->tally, tools->engine, look.now_ms, world_mono_ms(tools->world));
    } else {
        cancel_places(runner);
        due_list_forget(&runner->list);
        tally_forget(&runner->tally);
    }
    groups_release(&groups);
    view_free(records);
    view_free(view);
    if (code != OK) {
        LOG_ERROR("rotation.read", F_STR("error", errc_sentence(code)));
    }
    return runner->options.parallel - look.n_free;
}

/* ---- The job ---- */

/* Returns the time until the next turn. */
static uint64_t turn(struct runner *runner, struct job *job) {
    const uint64_t began_ms = job_now_ms(job);

    runner->is_hurried = job_is_hurried(job);
    const bool is_busy = runner_poll(runner) > 0;
    const uint64_t took_ms = job_now_ms(job) - began_ms;
    unsigned rest_ms = is_busy ? WATCH_MS : LOOK_MS;

    if (promotion_check_ask(&runner->promotions, job)) {
        due_list_forget(&runner->list);
        return 9 * took_ms;
    }
    if (!is_busy && runner->rest_ms == 0 && runner->paced_ms == 0) {
        job_caught_up(job);
    }
    if (runner->rest_ms > 0 && (unsigned)runner->rest_ms < rest_ms) {
        rest_ms = (unsigned)runner->rest_ms; /* the list may lack the rotation that woke the job */
    }
    if (runner->paced_ms > 0 && runner->paced_ms < rest_ms) {
        rest_ms = runner->paced_ms;
    }
    /* If very many rotations are due, the scans take a tenth of a core. */
    return took_ms > LOOK_MS ? (uint64_t)9 * LOOK_MS : rest_ms + 9 * took_ms;
}

void runner_job(struct job *job, void *arg) {
    struct runner *runner = arg;

    if (!runner->options.keeps_priority) {
        priority_lower(); /* the threads of the places, and their programs, inherit it */
    }
    while (job_sleep(job, turn(runner, job))) {
    }
}

void runner_stop(struct runner *runner) {
    if (runner != NULL) {
        cancel_places(runner);
    }
}

void runner_join(struct runner *runner) {
    if (runner == NULL) {
        return;
    }
    cancel_places(runner); /* an attempt may have begun since runner_stop */
    for (unsigned i = 0; i < runner->options.parallel; i++) {
        if (runner->places[i].is_given) {
            CHECK(pthread_join(runner->places[i].thread, NULL) == 0);
            set_given(&runner->places[i], false);
        }
    }
    tally_forget(&runner->tally);
}

void runner_free(struct runner *runner) {
    if (runner == NULL) {
        return;
    }
    runner_join(runner);
    (void)pthread_mutex_destroy(&runner->lock);
    due_list_fini(&runner->list);
    free(runner->places);
    free(runner);
}
