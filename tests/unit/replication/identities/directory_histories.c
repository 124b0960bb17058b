/* Random histories of the identities' home (replication/PROTOCOL.md), with the real followers and
 * state machines of three regions. Regions start at any time, lose their leaders and connections,
 * and receive moves that were planned from outdated surveys. The tests check three properties:
 *
 * 1. A region that has had the first users never loses them, because nobody deletes them.
 * 2. After the network heals, all regions have one home and the same users.
 * 3. A history without forced moves and new stores keeps every acknowledged change.
 *
 * REDOUBT_HISTORIES sets the number of histories in each test. */
#include "tests/unit/replication/identities/directory_sites.h"

#include "base/log.h"
#include "replication/identities/directory_survey.h"
#include "tests/unit/support/rng.h"
#include "tests/unit/support/seed.h"

enum { HISTORIES = 100, STEPS = 400, FIRST_USERS = 3, HEAL_MS = 40 * 1000 };

/* A move that a command has planned, but not yet sent to its source. */
struct plan {
    const char *home; /* NULL if the command has nothing to send */
    const char *source;
    uint64_t epoch;
    bool only_at_home;
};

struct history {
    bool may_force;
    bool may_replace_store;
    bool may_replace_first_home;
    bool has_lost_first_home;
    bool has_moved;
    uint64_t seed;
    struct rng rng;
    unsigned n_users;
    bool had_first_users[SITES];
    struct plan plans[2];
};

static uint64_t first_seed;
static uint64_t n_histories;

/* These counts show that the histories of a test are not trivial. */
static unsigned n_accepted_moves;
static unsigned n_replaced_stores;

static bool has_user(struct site *site, unsigned number) {
    char name[LIMIT_DIRECTORY_NAME + 1];

    user_name(name, number);
    Redoubt__DirectoryEntry *entry = entry_of(&site->region, name);
    const bool has = entry != NULL;

    redoubt__directory_entry__free_unpacked(entry, NULL);
    return has;
}

static bool has_users(struct site *site, unsigned n) {
    for (unsigned i = 0; i < n; i++) {
        if (!has_user(site, i)) {
            return false;
        }
    }
    return true;
}

static bool is_home(struct site *site) {
    Redoubt__Directory *head = head_of(&site->region);
    const bool is = strcmp(head->home, site->region.m.region) == 0 &&
                    !directory_awaits_setting(head, site->region.m.region, site->home);

    redoubt__directory__free_unpacked(head, NULL);
    return is;
}

static void expect(const struct history *history, bool holds, const char *property) {
    if (!holds) {
        fail_msg("%s. To repeat: REDOUBT_SEED=%" PRIu64 " REDOUBT_HISTORIES=1", property,
                 history->seed);
    }
}

/* ---- The command `redoubt region move-home` ---- */

/* Returns the move that the command sends. A forced command abandons an unfinished move when it has
 * waited for that move in vain. `has_waited` simulates that wait. */
static struct plan decide(const struct directory_survey *survey, const char *target, bool is_forced,
                          bool has_waited) {
    const struct directory_plan plan =
        directory_survey_plan(survey, target, is_forced && has_waited ? survey->last->epoch : 0);
    const bool needs_force =
        plan.kind == DIRECTORY_PLAN_FORCED || plan.kind == DIRECTORY_PLAN_RECOVER;

    if (plan.move.home == NULL || (needs_force && !is_forced)) {
        return (struct plan){.home = NULL};
    }
    /* The names in the survey do not outlive it. */
    return (struct plan){site_names[site_of(plan.move.home) - sites],
                         site_names[site_of(plan.move.source) - sites], plan.move.epoch,
                         plan.kind == DIRECTORY_PLAN_HANDOVER};
}

static struct plan plan_move(const struct site *asker, const char *target, bool is_forced,
                             bool has_waited) {
    struct directory_site reports[SITES];
    Redoubt__Directory *heads[SITES];
    size_t n = 0;

    for (size_t i = 0; i < SITES; i++) {
        struct site *site = &sites[((size_t)(asker - sites) + i) % SITES];

        if (site == asker || reaches(asker, site)) {
            heads[n] = head_of(&site->region);
            reports[n] = directory_site_of_head(heads[n], site_names[site - sites], site->home,
                                                command_levels.newest);
            n++;
        }
    }
    const struct directory_survey survey = directory_survey_of(reports, n);
    const struct plan plan = decide(&survey, target, is_forced, has_waited);

    for (size_t i = 0; i < n; i++) {
        redoubt__directory__free_unpacked(heads[i], NULL);
    }
    return plan;
}

static bool follow(struct site *site, const struct plan *plan, bool only_at_home) {
    const Redoubt__DirectoryMove move = directory_move_of(plan->home, plan->epoch, plan->source);
    Redoubt__Directory *head = head_of(&site->region);
    const bool may_follow = directory_may_follow(head, site->region.m.region, site->home);

    redoubt__directory__free_unpacked(head, NULL);
    if (!may_follow) {
        return false;
    }
    Redoubt__Result *result =
        region_propose(&site->region, directory_follow_new(&move, site->home, only_at_home));
    const bool follows = result->code == OK;

    command_result_free(result);
    return follows;
}

/* Tells the source first, and then `site`. A region that is not told hears of the move through its
 * queries for news. */
static void send_plan(struct history *history, struct plan *plan, struct site *site) {
    if (plan->home != NULL && follow(site_of(plan->source), plan, plan->only_at_home)) {
        history->has_moved = true;
        n_accepted_moves++;
        (void)follow(site, plan, false);
    }
    plan->home = NULL;
}

/* ---- Histories ---- */

/* Returns true if `site` has the users, awaits no move, and has another home than `region`. */
static bool does_without(struct site *site, const char *region) {
    Redoubt__Directory *head = head_of(&site->region);
    const bool does = strcmp(head->home, region) != 0 && !directory_is_moving(head) &&
                      has_users(site, FIRST_USERS);

    redoubt__directory__free_unpacked(head, NULL);
    return does;
}

/* Gives `site` an empty store, and sets its [identity] home to `setting`. Pending plans are
 * dropped. */
static void rebuild(struct history *history, struct site *site, const char *setting) {
    now_ms += 1000;
    replace_store(site_names[site - sites]);
    site->home = setting;
    history->had_first_users[site - sites] = false;
    memset(history->plans, 0, sizeof(history->plans));
    n_replaced_stores++;
}

/* Replaces at most one store in a history. It follows docs/disasters.md: another region has become
 * the home, and the setting of the rebuilt region does not name that region itself. */
static void lose_store(struct history *history, size_t own) {
    if (!history->may_replace_store || is_home(&sites[own]) ||
        !does_without(&sites[(own + 1) % SITES], site_names[own]) ||
        !does_without(&sites[(own + 2) % SITES], site_names[own])) {
        return;
    }
    rebuild(history, &sites[own], &sites[own] == site_of(EAST) ? WEST : EAST);
    history->may_replace_store = false;
}

/* Replaces the store of the first home before any move, and keeps its setting. The other regions
 * then refuse its pages until a forced move. */
static void lose_first_home(struct history *history) {
    if (!history->may_replace_first_home || history->has_lost_first_home || history->has_moved ||
        !has_users(site_of(WEST), FIRST_USERS) || !has_users(site_of(SOUTH), FIRST_USERS)) {
        return;
    }
    rebuild(history, site_of(EAST), EAST);
    history->has_lost_first_home = true;
}

/* A forced move can only choose among the regions that answer. After the loss of the first home,
 * the operator therefore forces a move only if a region with the first users answers. */
static bool may_force(const struct history *history, const struct site *asker) {
    if (!history->has_lost_first_home) {
        return history->may_force;
    }
    for (struct site *site = sites; site < sites + SITES; site++) {
        if (has_users(site, FIRST_USERS) && (site == asker || reaches(asker, site))) {
            return true;
        }
    }
    return false;
}

static void step(struct history *history) {
    struct rng *rng = &history->rng;
    const size_t own = rng_below(rng, SITES);
    struct site *site = &sites[own];
    const size_t roll = rng_below(rng, 100);

    if (site->follower == NULL) {
        if (roll < 20) {
            start(site_names[own], site->home);
            site->is_follower = roll < 10;
        }
    } else if (roll < 40) {
        (void)directory_follower_tick(site->follower,
                                      site->is_follower ? NULL : (struct node *)site);
    } else if (roll < 68) {
        if (site->n_calls > 0) {
            answer(site);
        }
    } else if (roll < 80) {
        now_ms += rng_below(rng, roll == 79 ? 2 * LIMIT_DIRECTORY_TAKEOVER_MS : 1500);
    } else if (roll < 84) {
        site->is_cut_off = rng_below(rng, 3) == 0;
    } else if (roll < 87) {
        site->is_follower = rng_below(rng, 3) == 0;
    } else if (roll < 88) {
        stop(site_names[own]);
    } else if (roll < 90) {
        lose_store(history, own);
        lose_first_home(history);
    } else if (roll < 92) {
        if (is_home(site)) {
            put_user(&site->region, history->n_users++, "/");
        }
    } else if (roll < 96) {
        const char *target = PICK(rng, site_names);
        const bool has_waited = rng_below(rng, 2) == 0;

        PICK(rng, history->plans) = plan_move(site, target, may_force(history, site), has_waited);
    } else {
        send_plan(history, &PICK(rng, history->plans), site);
    }
}

static void expect_first_users(struct history *history) {
    for (size_t i = 0; i < SITES; i++) {
        const bool has = has_users(&sites[i], FIRST_USERS);

        expect(history, has || !history->had_first_users[i], "A region has lost the first users");
        history->had_first_users[i] = has;
    }
}

static void heal(void) {
    for (size_t i = 0; i < SITES; i++) {
        sites[i].is_cut_off = sites[i].is_follower = false;
        if (sites[i].follower == NULL) {
            start(site_names[i], sites[i].home);
        }
    }
    run(HEAL_MS);
}

static void expect_convergence(struct history *history) {
    unsigned n_homes = 0;

    for (size_t i = 0; i < SITES; i++) {
        n_homes += is_home(&sites[i]) ? 1 : 0;
        for (unsigned user = 0; user < history->n_users; user++) {
            expect(history, has_user(&sites[i], user) == has_user(&sites[0], user),
                   "The regions have different users");
        }
    }
    expect(history, n_homes == 1, "The regions do not have exactly one home");
}

static void play(struct history history) {
    const bool is_lossless = !history.may_force && !history.may_replace_store;

    history.rng.state = history.seed;
    for (size_t i = 0; i < SITES; i++) {
        sites[i].home = EAST;
    }
    while (history.n_users < FIRST_USERS) {
        put_user(&site_of(EAST)->region, history.n_users++, "/");
    }
    for (unsigned i = 0; i < STEPS; i++) {
        step(&history);
        expect_first_users(&history);
    }
    heal();
    if (history.has_lost_first_home && !history.has_moved) {
        struct plan plan = plan_move(site_of(WEST), WEST, true, false);

        send_plan(&history, &plan, site_of(WEST));
        heal();
    }
    expect_first_users(&history);
    expect_convergence(&history);
    expect(&history, !is_lossless || has_users(&sites[0], history.n_users),
           "An acknowledged change is lost");
}

static void play_all(struct history rules) {
    n_accepted_moves = n_replaced_stores = 0;
    for (uint64_t i = 0; i < n_histories; i++) {
        rules.seed = first_seed + i;
        play(rules);
        (void)teardown(NULL);
        (void)setup(NULL);
    }
    if (n_histories >= HISTORIES) {
        assert_true(n_accepted_moves >= n_histories / 4);
        assert_int_equal(n_replaced_stores > 0,
                         rules.may_replace_store || rules.may_replace_first_home);
    }
}

static void test_planned_moves_lose_nothing(void **state) {
    play_all((struct history){.may_force = false});
}

static void test_forced_moves_converge(void **state) {
    play_all((struct history){.may_force = true});
}

static void test_a_new_store_takes_no_users_away(void **state) {
    play_all((struct history){.may_force = true, .may_replace_store = true});
}

static void test_a_home_with_a_new_store_takes_no_users_away(void **state) {
    play_all((struct history){.may_force = true, .may_replace_first_home = true});
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_planned_moves_lose_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_forced_moves_converge, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_new_store_takes_no_users_away, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_home_with_a_new_store_takes_no_users_away, setup,
                                        teardown),
    };
    const char *wanted = getenv("REDOUBT_HISTORIES");

    log_set_level(LOG_LEVEL_ERROR);
    first_seed = fresh_seed();
    n_histories = wanted != NULL ? strtoull(wanted, NULL, 10) : HISTORIES;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
