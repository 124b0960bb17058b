/* The table of failed links: what it takes, what it says, and how often a message is lost. */
#include "net/link_faults.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static uint64_t now_ms = 1000;
static uint32_t next_random;

static uint64_t mono(void *ctx) {
    return now_ms;
}

/* Every number in turn. */
static void count(void *ctx, void *out, size_t len) {
    assert_int_equal(len, sizeof(next_random));
    memcpy(out, &next_random, len);
    next_random++;
}

static const struct world world = {.mono_ms = mono, .random = count};

static void test_the_table(void **state) {
    struct link_faults *faults = link_faults_new(&world);
    const struct link links[] = {{.region = "eu-west-1", .to = {.is_cut = true}},
                                 {.region = "us-west-2", .from = {.delay_ms = 7, .loss = 9}}};
    const struct link node = {.node = 0x11, .to = {.is_cut = true}};
    unsigned version;
    struct link link;
    struct err err;

    assert_non_null(faults);
    assert_int_equal(link_faults_set(faults, links, 2, &err), OK);
    version = link_faults_version(faults);
    link = link_faults_find(faults, "eu-west-1", 0);
    assert_true(link.to.is_cut && !link.from.is_cut);
    link = link_faults_find(faults, "us-west-2", 0);
    assert_int_equal(link.from.delay_ms, 7);
    assert_int_equal(link.from.loss, 9);
    assert_false(link_fault_is_lossy(&link.to));
    assert_true(link_fault_is_lossy(&link.from));
    link = link_faults_find(faults, "eu-west-2", 0);
    assert_false(link.to.is_cut || link.from.is_cut || link.to.delay_ms || link.to.loss);

    /* The next one replaces all of it. */
    assert_int_equal(link_faults_set(faults, links + 1, 1, &err), OK);
    assert_false(link_faults_find(faults, "eu-west-1", 0).to.is_cut);
    assert_int_not_equal(link_faults_version(faults), version);

    /* A node of our own region, which is not the region. */
    assert_int_equal(link_faults_set(faults, &node, 1, &err), OK);
    assert_true(link_faults_find(faults, "us-east-1", 0x11).to.is_cut);
    assert_true(link_faults_find(faults, NULL, 0x11).to.is_cut);
    assert_false(link_faults_find(faults, "us-east-1", 0x12).to.is_cut);
    assert_false(link_faults_find(faults, "us-east-1", 0).to.is_cut);
    link_faults_free(faults);
    link_faults_free(NULL);
}

static void test_without_a_table(void **state) {
    assert_false(link_faults_find(NULL, "eu-west-1", 0).to.is_cut);
    assert_int_equal(link_faults_wait_ms(NULL), 0);
    assert_int_equal(link_faults_version(NULL), 0);
}

static void expect_refused(struct link_faults *faults, const struct link *links, size_t n,
                           const char *why) {
    const unsigned version = link_faults_version(faults);
    struct err err;

    assert_int_equal(link_faults_set(faults, links, n, &err), ERR_INVALID_PARAMETER);
    assert_non_null(strstr(err.message, why));
    assert_int_equal(link_faults_version(faults), version);
    assert_true(link_faults_find(faults, "a-1", 0).to.is_cut); /* as it was */
}

static void test_what_it_refuses(void **state) {
    struct link_faults *faults = link_faults_new(&world);
    const struct link before = {.region = "a-1", .to = {.is_cut = true}};
    struct link many[LIMIT_PEERS + 1] = {{.region = ""}};
    struct link bad[2] = {{.region = "b-1"}, {.region = "b-1"}};
    struct err err;

    assert_non_null(faults);
    assert_int_equal(link_faults_set(faults, &before, 1, &err), OK);
    for (unsigned i = 0; i <= LIMIT_PEERS; i++) {
        (void)snprintf(many[i].region, sizeof(many[i].region), "r-%u", i);
    }
    expect_refused(faults, many, LIMIT_PEERS + 1, "at most");
    expect_refused(faults, bad, 2, "twice");
    bad[0].region[0] = '\0';
    expect_refused(faults, bad, 1, "either a region or a node");
    bad[1].to.delay_ms = LINK_DELAY_MS_MAX + 1;
    expect_refused(faults, bad + 1, 1, "delay");
    bad[1].to.delay_ms = LINK_DELAY_MS_MAX;
    bad[1].from.loss = LINK_LOSS_MAX + 1;
    expect_refused(faults, bad + 1, 1, "loss");
    assert_int_equal(link_faults_set(faults, many, LIMIT_PEERS, &err), OK);
    link_faults_free(faults);
}

static void test_the_first_table_is_waited_for(void **state) {
    struct link_faults *faults = link_faults_new(&world);
    struct err err;

    assert_non_null(faults);
    assert_int_equal(link_faults_wait_ms(faults), LINK_FIRST_TABLE_MS);
    now_ms += LINK_FIRST_TABLE_MS - 1;
    assert_int_equal(link_faults_wait_ms(faults), 1);
    now_ms += 1;
    assert_int_equal(link_faults_wait_ms(faults), 0);
    link_faults_free(faults);

    faults = link_faults_new(&world);
    assert_non_null(faults);
    assert_int_equal(link_faults_set(faults, NULL, 0, &err), OK);
    assert_int_equal(link_faults_wait_ms(faults), 0);
    link_faults_free(faults);
}

static unsigned losses(struct link_faults *faults, struct link_fault fault) {
    unsigned n = 0;

    for (unsigned i = 0; i < 10 * LINK_LOSS_MAX; i++) {
        n += link_faults_lose(faults, &fault) ? 1 : 0;
    }
    return n;
}

static void test_how_much_is_lost(void **state) {
    struct link_faults *faults = link_faults_new(&world);

    assert_non_null(faults);
    assert_int_equal(losses(faults, (struct link_fault){.delay_ms = 5}), 0);
    assert_int_equal(losses(faults, (struct link_fault){.loss = 1}), 10);
    assert_int_equal(losses(faults, (struct link_fault){.loss = 50}), 500);
    assert_int_equal(losses(faults, (struct link_fault){.loss = LINK_LOSS_MAX}),
                     10 * LINK_LOSS_MAX);
    assert_int_equal(losses(faults, (struct link_fault){.is_cut = true}), 10 * LINK_LOSS_MAX);
    link_faults_free(faults);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_table),
        cmocka_unit_test(test_without_a_table),
        cmocka_unit_test(test_what_it_refuses),
        cmocka_unit_test(test_the_first_table_is_waited_for),
        cmocka_unit_test(test_how_much_is_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
