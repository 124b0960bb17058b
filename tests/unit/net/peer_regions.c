/* Who is a peer: the commands by which administrators say it, and the table that a node makes of
 * its configuration and of what the state says. */
#include "net/peer_regions.h"

#include "tests/unit/state/commands/commands.h"

#include <pthread.h>
#include <stdatomic.h>

static int setup(void **state) {
    struct machine *m = malloc(sizeof(*m));

    machine_init(m, EAST);
    *state = m;
    return 0;
}

static int teardown(void **state) {
    machine_fini(*state);
    free(*state);
    return 0;
}

/* ---- Commands ---- */

enum word { SAME, YES, NO };

static Redoubt__Result *set_peer(struct machine *m, const char *name, const char *addresses,
                                 enum word paused) {
    Redoubt__PeerSet command = REDOUBT__PEER_SET__INIT;
    Redoubt__Peer peer = REDOUBT__PEER__INIT;

    peer.name = (char *)(uintptr_t)name;
    peer.addresses = (char *)(uintptr_t)addresses;
    peer.has_paused = paused != SAME;
    peer.paused = paused == YES;
    command.peer = &peer;
    return machine_apply(m, COMMAND_PEER_SET, &command.base);
}

/* Links of `secret` (NULL: none) fail with it. */
static Redoubt__Result *remove_peer(struct machine *m, const char *name, const char *secret) {
    Redoubt__PeerRemove command = REDOUBT__PEER_REMOVE__INIT;
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__SecretRef *refs[] = {&ref};

    ref.account = (char *)(uintptr_t)ACCOUNT;
    ref.name = (char *)(uintptr_t)secret;
    command.name = (char *)(uintptr_t)name;
    command.refs = refs;
    command.n_refs = secret != NULL;
    command.has_now_ms = true;
    command.now_ms = m->now_ms;
    return machine_apply(m, COMMAND_PEER_REMOVE, &command.base);
}

static void expect_peer(const struct machine *m, const char *name, const char *addresses,
                        bool is_paused, bool is_removed) {
    Redoubt__Peer *peer = NULL;

    assert_int_equal(view_peer(machine_view(m), name, &peer), OK);
    assert_non_null(peer);
    assert_string_equal(peer->name, name);
    if (addresses == NULL) {
        assert_null(peer->addresses);
    } else {
        assert_string_equal(peer->addresses, addresses);
    }
    assert_int_equal(peer->paused, is_paused);
    assert_int_equal(peer->removed, is_removed);
    redoubt__peer__free_unpacked(peer, NULL);
}

static void test_what_is_said_stays_until_something_else_is(void **state) {
    struct machine *m = *state;

    expect_ok(set_peer(m, WEST, "a:1", SAME));
    expect_peer(m, WEST, "a:1", false, false);
    expect_ok(set_peer(m, WEST, NULL, YES));
    expect_peer(m, WEST, "a:1", true, false);
    expect_ok(set_peer(m, WEST, "b:1,c:1", SAME));
    expect_peer(m, WEST, "b:1,c:1", true, false);
    expect_ok(set_peer(m, WEST, NULL, NO));
    expect_peer(m, WEST, "b:1,c:1", false, false);
    /* One of the configuration, of which the state does not know where it is. */
    expect_ok(set_peer(m, SOUTH, NULL, YES));
    expect_peer(m, SOUTH, NULL, true, false);

    expect_ok(remove_peer(m, WEST, NULL));
    expect_peer(m, WEST, NULL, false, true);
    expect_ok(remove_peer(m, WEST, NULL));
    expect_refusal(set_peer(m, WEST, NULL, YES), ERR_INVALID_REQUEST,
                   "The region eu-west-1 was removed. Add it again.");
    expect_ok(set_peer(m, WEST, "d:1", SAME));
    expect_peer(m, WEST, "d:1", false, false);
}

static void test_refusals(void **state) {
    struct machine *m = *state;
    char name[LIMIT_REGION_NAME + 1];
    char *addresses = malloc(LIMIT_PEER_ADDRESSES + 2);

    assert_non_null(addresses);
    memset(addresses, 'a', LIMIT_PEER_ADDRESSES + 1);
    addresses[LIMIT_PEER_ADDRESSES + 1] = '\0';
    expect_refusal(set_peer(m, EAST, "a:1", SAME), ERR_INVALID_PARAMETER,
                   "us-east-1 is this region itself.");
    expect_refusal(remove_peer(m, EAST, NULL), ERR_INVALID_PARAMETER,
                   "us-east-1 is this region itself.");
    expect_refusal(set_peer(m, "no region", "a:1", SAME), ERR_MALFORMED, NULL);
    expect_refusal(set_peer(m, WEST, "", SAME), ERR_MALFORMED, NULL);
    expect_refusal(set_peer(m, WEST, addresses, SAME), ERR_MALFORMED, NULL);
    expect_refusal(remove_peer(m, "", NULL), ERR_MALFORMED, NULL);
    expect_refusal(remove_peer(m, WEST, ""), ERR_MALFORMED, NULL);
    addresses[LIMIT_PEER_ADDRESSES] = '\0';
    expect_ok(set_peer(m, WEST, addresses, SAME));
    free(addresses);

    for (int i = 1; i < LIMIT_PEERS; i++) {
        (void)snprintf(name, sizeof(name), "xx-test-%d", i);
        expect_ok(i % 2 ? set_peer(m, name, "a:1", SAME) : remove_peer(m, name, NULL));
    }
    expect_refusal(set_peer(m, SOUTH, "a:1", SAME), ERR_LIMIT_EXCEEDED, NULL);
    expect_refusal(remove_peer(m, SOUTH, NULL), ERR_LIMIT_EXCEEDED, NULL);
    expect_ok(set_peer(m, "xx-test-2", "a:1", SAME));
}

/* The shipper finds that they fail as it does after a change: they must be due. */
static void test_links_to_a_removed_region_are_due_again(void **state) {
    struct machine *m = *state;
    const struct call call = {
        .name = "a", .suffix = "AbCdEf", .token = "1", .text = "v", .targets = {WEST, SOUTH}};
    Redoubt__Link *link;
    Redoubt__Outbox *entry;

    expect_ok(do_create(m, &call));
    for (int i = 0; i < KIT_TWINS; i++) { /* as if both had acknowledged it */
        Redoubt__Link *links[] = {machine_link(m, "a", WEST), machine_link(m, "a", SOUTH)};
        for (size_t k = 0; k < ARRAY_LEN(links); k++) {
            links[k]->acked_revision = 1;
            txn_put_link(m->txns[i], ACCOUNT, "a", links[k]);
            txn_delete_outbox(m->txns[i], links[k]->region, ACCOUNT, "a", "AbCdEf");
            redoubt__link__free_unpacked(links[k], NULL);
        }
    }
    expect_ok(remove_peer(m, WEST, "a"));
    expect_ok(remove_peer(m, WEST, "none such"));
    link = machine_link(m, "a", WEST);
    assert_int_equal(link->acked_revision, 0);
    redoubt__link__free_unpacked(link, NULL);
    entry = machine_outbox(m, WEST, "a", "AbCdEf");
    assert_non_null(entry);
    assert_int_equal(entry->kind, REDOUBT__OUTBOX_KIND__OUTBOX_UPSERT);
    redoubt__outbox__free_unpacked(entry, NULL);
    assert_null(machine_outbox(m, SOUTH, "a", "AbCdEf"));
}

/* ---- The table ---- */

static const struct peer configured[] = {{WEST, "a:1,b:1,c:1", 0}, {SOUTH, "[::1]:7", 0}};

static struct peer_regions *table_new(void) {
    struct peer_regions *regions = NULL;
    struct err err;

    assert_int_equal(peer_regions_new(configured, ARRAY_LEN(configured), &regions, &err), OK);
    return regions;
}

/* `first` is where the next call to the region begins. */
static void expect_first(struct peer_regions *regions, const char *name, const char *first) {
    struct peer_turn turn = {0};
    char address[LIMIT_ADDRESS + 1];

    assert_true(peer_regions_address(regions, name, &turn, address));
    assert_string_equal(address, first);
}

static void test_the_state_overlays_the_configuration(void **state) {
    struct machine *m = *state;
    struct peer_regions *regions = table_new();

    assert_true(peer_regions_know(regions, WEST));
    assert_false(peer_regions_know(regions, "xx-new-1"));
    assert_false(peer_regions_know(regions, ""));
    assert_false(peer_regions_know(NULL, WEST));
    expect_ok(remove_peer(m, WEST, NULL));
    expect_ok(set_peer(m, SOUTH, NULL, YES));
    expect_ok(set_peer(m, "xx-new-1", "n:1", SAME));
    expect_ok(set_peer(m, "xx-nowhere-1", NULL, YES));
    assert_true(peer_regions_know(regions, WEST)); /* nobody has looked */
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    assert_false(peer_regions_know(regions, WEST));
    assert_true(peer_regions_know(regions, SOUTH));
    assert_true(peer_regions_is_paused(regions, SOUTH));
    assert_true(peer_regions_know(regions, "xx-new-1"));
    assert_false(peer_regions_is_paused(regions, "xx-new-1"));
    assert_false(peer_regions_know(regions, "xx-nowhere-1"));
    assert_int_equal(peer_regions_count(regions), 2);
    expect_first(regions, SOUTH, "[::1]:7");
    expect_first(regions, "xx-new-1", "n:1");

    expect_ok(set_peer(m, WEST, "d:1", SAME));
    expect_ok(set_peer(m, SOUTH, NULL, NO));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    expect_first(regions, WEST, "d:1");
    assert_false(peer_regions_is_paused(regions, SOUTH));
    peer_regions_free(regions);
}

/* What is known of a region outlasts what administrators say of others, and goes with the region.
 */
static void test_a_region_of_a_lower_level_is_found(void **state) {
    struct peer_regions *regions = table_new();
    struct machine *m = *state;
    char name[LIMIT_REGION_NAME + 1];
    unsigned level = 0;

    assert_false(peer_regions_find_below(regions, 7, name, &level)); /* nobody has said anything */
    peer_regions_note_level(regions, WEST, 7);
    peer_regions_note_level(regions, SOUTH, 6);
    peer_regions_note_level(regions, "nowhere", 1);
    expect_ok(set_peer(m, WEST, "west:2", SAME));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    assert_true(peer_regions_find_below(regions, 7, name, &level));
    assert_string_equal(name, SOUTH);
    assert_int_equal(level, 6);
    assert_false(peer_regions_find_below(regions, 6, name, &level));
    expect_ok(remove_peer(m, SOUTH, NULL));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    assert_false(peer_regions_find_below(regions, 7, name, &level));
    assert_false(peer_regions_find_below(NULL, 7, name, &level));
    peer_regions_free(regions);
}

static void test_addresses_are_tried_in_turn(void **state) {
    struct machine *m = *state;
    struct peer_regions *regions = table_new();
    struct peer_turn turn = {0};
    char address[LIMIT_ADDRESS + 1];

    assert_true(peer_regions_address(regions, WEST, &turn, address));
    assert_true(peer_regions_address(regions, WEST, &turn, address));
    assert_string_equal(address, "b:1");
    peer_regions_prefer(regions, WEST, &turn);
    expect_first(regions, WEST, "b:1");
    assert_true(peer_regions_address(regions, WEST, &turn, address));
    assert_string_equal(address, "c:1");
    assert_false(peer_regions_address(regions, WEST, &turn, address));
    /* Others are read anew, and where it was found is still known. */
    expect_ok(set_peer(m, SOUTH, "s:1", SAME));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    expect_first(regions, WEST, "b:1");
    expect_ok(remove_peer(m, WEST, NULL));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    turn = (struct peer_turn){0};
    assert_false(peer_regions_address(regions, WEST, &turn, address));
    peer_regions_free(regions);
}

static void count_removed(void *arg, const struct peer_region *region) {
    *(size_t *)arg += region->is_removed;
}

static void test_there_are_never_too_many(void **state) {
    struct machine *m = *state;
    struct peer_regions *regions = table_new();
    char last[LIMIT_REGION_NAME + 1] = "";
    char next[LIMIT_REGION_NAME + 1];
    size_t n_removed = 0;
    size_t n = 0;

    for (int i = 0; i < LIMIT_PEERS; i++) {
        char name[LIMIT_REGION_NAME + 1];
        (void)snprintf(name, sizeof(name), "xx-test-%d", i);
        expect_ok(set_peer(m, name, "a:1", SAME));
    }
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    assert_int_equal(peer_regions_count(regions), LIMIT_PEERS);
    peer_regions_each(regions, count_removed, &n_removed);
    assert_int_equal(n_removed, ARRAY_LEN(configured));
    /* One after the other, without those that were removed. */
    for (peer_regions_next(regions, last, next); next[0] != '\0';
         peer_regions_next(regions, last, next)) {
        assert_true(strcmp(next, last) > 0 && peer_regions_know(regions, next));
        memcpy(last, next, sizeof(last));
        n++;
    }
    assert_int_equal(n, LIMIT_PEERS);
    peer_regions_free(regions);
}

/* ---- Where regions say that their nodes are ---- */

static Redoubt__Result *learn(struct machine *m, const char *name, const char *learned) {
    Redoubt__PeerSet command = REDOUBT__PEER_SET__INIT;
    Redoubt__Peer peer = REDOUBT__PEER__INIT;

    peer.name = (char *)(uintptr_t)name;
    peer.learned = (char *)(uintptr_t)learned;
    command.peer = &peer;
    return machine_apply(m, COMMAND_PEER_SET, &command.base);
}

static void expect_tried(struct peer_regions *regions, const char *name, const char *addresses) {
    struct peer_turn turn = {0};
    char address[LIMIT_ADDRESS + 1];
    struct buf all;

    buf_init(&all, 1024);
    while (peer_regions_address(regions, name, &turn, address)) {
        buf_append_str(&all, all.len > 0 ? "," : "");
        buf_append_str(&all, address);
    }
    buf_append_u8(&all, '\0');
    assert_string_equal((const char *)all.data, addresses);
    buf_fini(&all);
}

/* The nodes of a region move one by one, until none is where it was. */
/* Neither a changed line of the configuration nor the region's own word makes it AWS's service. */
static void test_a_redoubt_region_stays_one(void **state) {
    static const struct peer changed[] = {{WEST, "aws:?name=a", 0}, {SOUTH, "aws:?name=a", 0}};
    struct machine *m = *state;
    struct peer_regions *regions = NULL;

    assert_int_equal(peer_regions_new(changed, ARRAY_LEN(changed), &regions, NULL), OK);
    expect_ok(learn(m, WEST, "b:1,c:1"));
    expect_ok(set_peer(m, "xx-new-1", "n:1", SAME));
    expect_ok(learn(m, "xx-new-1", "aws:?name=a"));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    assert_false(peer_regions_have_cloud(regions, WEST));
    expect_tried(regions, WEST, "b:1,c:1");
    expect_tried(regions, "xx-new-1", "n:1");
    assert_true(peer_regions_have_cloud(regions, SOUTH));
    peer_regions_free(regions);
}

/* Isolates WEST, removes it twice, and expects the marks or none of them. */
static void expect_marks(struct machine *m, bool has_marks) {
    Redoubt__PeerSet command = REDOUBT__PEER_SET__INIT;
    Redoubt__Peer given = REDOUBT__PEER__INIT, *peer = NULL;

    given.name = (char[]){WEST};
    given.addresses = (char[]){"a:1"};
    given.has_isolated = given.isolated = true;
    command.peer = &given;
    expect_ok(machine_apply(m, COMMAND_PEER_SET, &command.base));
    expect_ok(remove_peer(m, WEST, NULL));
    expect_ok(set_peer(m, WEST, "b:1", SAME));
    expect_ok(learn(m, WEST, "c:1"));
    expect_ok(remove_peer(m, WEST, NULL));
    expect_ok(remove_peer(m, WEST, NULL)); /* a further page of the same removal */
    assert_int_equal(view_peer(machine_view(m), WEST, &peer), OK);
    assert_int_equal(peer->isolated, has_marks);
    assert_int_equal(peer->removals, has_marks ? 2 : 0);
    assert_int_equal(peer->has_was_cloud, has_marks);
    assert_false(peer->was_cloud);
    redoubt__peer__free_unpacked(peer, NULL);
}

static void test_marks_need_their_level(void **state) {
    struct machine *m = *state;

    m->level = LEVEL_OF_PEER_MARKS - 1;
    expect_marks(m, false);
    m->level = LEVEL_OF_PEER_MARKS;
    expect_marks(m, true);
}

static void test_a_region_says_where_it_is(void **state) {
    struct machine *m = *state;
    struct peer_regions *regions = table_new();
    struct peer_turn turn = {0};
    char address[LIMIT_ADDRESS + 1];

    expect_ok(set_peer(m, WEST, "a:1,b:1", SAME));
    expect_ok(learn(m, WEST, "b:1,c:1"));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    expect_tried(regions, WEST, "a:1,b:1,c:1");

    /* The address that worked last is the first one after a change, too. */
    for (int i = 0; i < 3; i++) {
        assert_true(peer_regions_address(regions, WEST, &turn, address));
    }
    peer_regions_prefer(regions, WEST, &turn);
    expect_ok(learn(m, WEST, "d:1,c:1"));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    expect_tried(regions, WEST, "c:1,a:1,b:1,d:1");

    /* What administrators say begins anew; a region that was removed cannot speak itself back. */
    expect_ok(set_peer(m, WEST, "e:1", SAME));
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    expect_tried(regions, WEST, "e:1");
    expect_ok(remove_peer(m, WEST, NULL));
    expect_refusal(learn(m, WEST, "f:1"), ERR_INVALID_REQUEST,
                   "The region eu-west-1 was removed. Add it again.");
    assert_int_equal(peer_regions_read(regions, machine_view(m)), OK);
    assert_false(peer_regions_know(regions, WEST));
    peer_regions_free(regions);
}

/* ---- Threads: who asks sees the table before or after, never between ---- */

struct race {
    struct peer_regions *regions;
    atomic_bool is_over;
};

static void *ask_always(void *arg) {
    struct race *race = arg;
    size_t n = 0;

    while (!atomic_load(&race->is_over)) {
        struct peer_turn turn = {0};
        char address[LIMIT_ADDRESS + 1];
        CHECK(peer_regions_know(race->regions, SOUTH));
        if (peer_regions_address(race->regions, WEST, &turn, address)) {
            CHECK(strcmp(address, "x:1") == 0 || address[1] == ':');
            peer_regions_prefer(race->regions, WEST, &turn);
        }
        n += peer_regions_count(race->regions);
    }
    return (void *)(uintptr_t)n;
}

static void test_it_changes_under_those_who_ask(void **state) {
    struct machine *m = *state;
    struct race race = {.regions = table_new()};
    pthread_t threads[3];

    for (size_t i = 0; i < ARRAY_LEN(threads); i++) {
        assert_int_equal(pthread_create(&threads[i], NULL, ask_always, &race), 0);
    }
    for (int i = 0; i < 200; i++) {
        expect_ok(i % 2 ? set_peer(m, WEST, "x:1", SAME) : remove_peer(m, WEST, NULL));
        assert_int_equal(peer_regions_read(race.regions, machine_view(m)), OK);
    }
    atomic_store(&race.is_over, true);
    for (size_t i = 0; i < ARRAY_LEN(threads); i++) {
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    }
    peer_regions_free(race.regions);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_said_stays_until_something_else_is, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_refusals, setup, teardown),
        cmocka_unit_test_setup_teardown(test_links_to_a_removed_region_are_due_again, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_the_state_overlays_the_configuration, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_region_of_a_lower_level_is_found, setup, teardown),
        cmocka_unit_test_setup_teardown(test_addresses_are_tried_in_turn, setup, teardown),
        cmocka_unit_test_setup_teardown(test_there_are_never_too_many, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_region_says_where_it_is, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_redoubt_region_stays_one, setup, teardown),
        cmocka_unit_test_setup_teardown(test_marks_need_their_level, setup, teardown),
        cmocka_unit_test_setup_teardown(test_it_changes_under_those_who_ask, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
