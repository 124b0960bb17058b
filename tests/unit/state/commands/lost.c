/* A region is lost: its replicas are promoted by the page, and it learns of it when it comes back.
 * What becomes of the two is decided by somebody, once. */
#include "tests/unit/state/commands/regions.h"

#include "base/bytes.h"
#include "storage/successors.h"

static void expect_verdicts(Redoubt__Result *result, const int *verdicts, size_t n) {
    assert_int_equal(result->code, OK);
    assert_int_equal(result->n_verdicts, n);
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(result->verdicts[i]->verdict, verdicts[i]);
    }
    command_result_free(result);
}

static void create_named(struct machine *m, const char *name, const char *suffix,
                         const char *target) {
    struct call call = {
        .name = name, .suffix = suffix, .token = "t1", .text = "v1", .targets = {target}};
    expect_ok(do_create(m, &call));
}

static const struct call a_only[] = {{.name = "a", .suffix = "AAAAAA"}, {.name = NULL}};

static void promote_a(struct machine *m, const char *from) {
    const int applied[] = {V(APPLIED)};
    expect_verdicts(do_promote_all(m, from, a_only), applied, 1);
}

/* NULL: there must be none. Revision and time of promotion 0: it must not know them. */
static void expect_successor(const struct machine *m, const char *region, uint64_t revision,
                             int64_t promoted_ms) {
    Redoubt__Secret *secret = machine_secret(m, "a");

    assert_non_null(secret);
    if (region == NULL) {
        assert_null(secret->successor);
    } else {
        assert_non_null(secret->successor);
        assert_string_equal(secret->successor->region, region);
        assert_int_equal(secret->successor->revision, revision);
        assert_int_equal(secret->successor->promoted_ms, promoted_ms);
        assert_true(secret->successor->told_ms >= KIT_NOW);
    }
    redoubt__secret__free_unpacked(secret, NULL);
}

static void test_malformed_pages(void **state) {
    struct regions *r = *state;
    static const struct call without_suffix[] = {{.name = "a"}, {.name = NULL}};
    static const struct call none[] = {{.name = NULL}};

    replicate(r);
    expect_refusal(do_promote_all(&r->west, WEST, a_only), ERR_MALFORMED, NULL);
    expect_refusal(do_promote_all(&r->west, "", a_only), ERR_MALFORMED, NULL);
    expect_refusal(do_promote_all(&r->west, EAST, without_suffix), ERR_MALFORMED, NULL);
    expect_refusal(do_promote_all(&r->west, EAST, none), ERR_MALFORMED, NULL);
    expect_refusal(do_keep(&r->west, none), ERR_MALFORMED, NULL);
    expect_role(&r->west, "AAAAAA", REPLICA_OF_EAST);
}

/* Only what is a replica of the lost region, each with the suffix that was seen; again is harmless.
 */
static void test_a_page_of_replicas(void **state) {
    struct regions *r = *state;
    static const struct call page[] = {
        {.name = "a", .suffix = "AAAAAA"},    {.name = "south", .suffix = "SSSSSS"},
        {.name = "own", .suffix = "OOOOOO"},  {.name = "b", .suffix = "XXXXXX"},
        {.name = "gone", .suffix = "GGGGGG"}, {.name = NULL}};
    const int first[] = {V(APPLIED), V(REFUSED), V(REFUSED), V(REFUSED), V(REFUSED)};
    const int again[] = {V(PROMOTED), V(REFUSED), V(REFUSED), V(REFUSED), V(REFUSED)};
    uint64_t hash;

    replicate(r);
    create_named(&r->east, "b", "BBBBBB", WEST);
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    create_named(&r->south, "south", "SSSSSS", WEST);
    assert_int_equal(exchange(&r->south, &r->west), V(APPLIED));
    create_named(&r->west, "own", "OOOOOO", NULL);
    r->west.now_ms += 77;
    expect_verdicts(do_promote_all(&r->west, EAST, page), first, 5);
    expect_role(&r->west, "AAAAAA", STANDALONE);
    expect_stored(&r->west, "a", "t1", "v1");
    hash = machine_hash(&r->west);
    r->west.now_ms += 77;
    expect_verdicts(do_promote_all(&r->west, EAST, page), again, 5);
    assert_true(machine_hash(&r->west) == hash);
}

static uint64_t hash_of_secret(struct machine *machine) {
    Redoubt__Secret *secret = NULL;
    uint8_t bytes[4096];

    assert_int_equal(view_secret(machine_view(machine), ACCOUNT, only_name.name, &secret), OK);
    assert_in_range(redoubt__secret__get_packed_size(secret), 1, sizeof(bytes));
    const uint64_t hash = fnv1a(FNV1A_START, bytes, redoubt__secret__pack(secret, bytes));

    redoubt__secret__free_unpacked(secret, NULL);
    return hash;
}

/* Both commands give the same secret. Only their notices to the primary differ. */
static void test_both_commands_make_the_same(void **state) {
    struct regions *r = *state;
    struct shipment shipment;
    struct machine other;

    machine_init(&other, WEST);
    create(&r->east, "AAAAAA", "v1");
    expect_ok(do_add(&r->east, &to_west));
    shipment = ship(&r->east, WEST);
    other.index = r->west.index; /* or the order of creation would differ */
    assert_int_equal(redeliver(&r->west, &shipment), V(APPLIED));
    assert_int_equal(redeliver(&other, &shipment), V(APPLIED));
    promote_a(&r->west, EAST);
    expect_ok(do_promote(&other, &only_name));
    assert_true(hash_of_secret(&r->west) == hash_of_secret(&other));
    shipment_free(&shipment);
    machine_fini(&other);
}

static void test_the_returned_region_learns(void **state) {
    struct regions *r = *state;
    Redoubt__Secret *secret;

    replicate(r);
    r->west.now_ms += 5000;
    promote_a(&r->west, EAST);
    put(&r->east, "t2", "never seen in the west");
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_no_link(&r->east, WEST);
    expect_successor(&r->east, WEST, 1, KIT_NOW + 5000);
    secret = machine_secret(&r->east, "a");
    assert_int_equal(secret->revision, 2); /* to know it is no change */
    assert_int_equal(secret->successor->told_ms, KIT_NOW + 5000);
    redoubt__secret__free_unpacked(secret, NULL);

    /* It is this region's knowledge alone. */
    expect_ok(do_add(&r->east, &(struct call){.name = "a", .targets = {SOUTH}}));
    assert_int_equal(exchange(&r->east, &r->south), V(APPLIED));
    expect_successor(&r->south, NULL, 0, 0);
    expect_successor(&r->east, WEST, 1, KIT_NOW + 5000);
}

/* It finds out when it ships, before the notice comes, which knows when and how much. */
static void test_learned_before_it_is_told(void **state) {
    struct regions *r = *state;

    replicate(r);
    promote_a(&r->west, EAST);
    put(&r->east, "t2", "v2");
    assert_int_equal(exchange(&r->east, &r->west), V(PROMOTED));
    expect_successor(&r->east, WEST, 0, 0);
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_successor(&r->east, WEST, 1, KIT_NOW);

    /* Its owner takes the other way: the survivor's becomes a replica again. */
    expect_ok(do_add(&r->east, &force_west));
    expect_successor(&r->east, WEST, 1, KIT_NOW);
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    expect_successor(&r->east, NULL, 0, 0);
    expect_role(&r->west, "AAAAAA", REPLICA_OF_EAST);
}

/* A decision holds, however late the same notice comes again. */
static void test_kept_is_kept(void **state) {
    struct regions *r = *state;
    struct shipment notice;
    uint64_t hash;

    replicate(r);
    promote_a(&r->west, EAST);
    notice = ship(&r->west, EAST);
    assert_int_equal(redeliver(&r->east, &notice), V(APPLIED));
    expect_successor(&r->east, WEST, 1, KIT_NOW);
    expect_ok(do_keep(&r->east, a_only));
    expect_successor(&r->east, NULL, 0, 0);
    hash = machine_hash(&r->east);
    assert_int_equal(redeliver(&r->east, &notice), V(APPLIED));
    expect_ok(do_keep(&r->east, a_only));
    assert_true(machine_hash(&r->east) == hash);
    shipment_free(&notice);
}

static void expect_successors(const struct machine *m, const char *regions) {
    Redoubt__Secret *secret = machine_secret(m, "a");
    char text[SUCCESSORS_TEXT];

    successors_write(secret, text);
    assert_string_equal(text, regions);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* The west promotes its replica at revision 1, and the south at revision 2. */
static void promote_in_two_regions(struct regions *r) {
    replicate(r);
    expect_ok(do_add(&r->east, &(struct call){.name = "a", .targets = {SOUTH}}));
    assert_int_equal(exchange(&r->east, &r->south), V(APPLIED));
    put(&r->east, "t2", "v2");
    assert_int_equal(exchange(&r->east, &r->south), V(APPLIED));
    promote_a(&r->west, EAST);
    promote_a(&r->south, EAST);
}

/* Both regions are recorded, and the one with the higher revision comes first. */
static void test_two_survivors(void **state) {
    struct regions *r = *state;

    promote_in_two_regions(r);
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_successor(&r->east, WEST, 1, KIT_NOW);
    assert_int_equal(exchange(&r->south, &r->east), V(APPLIED));
    expect_successor(&r->east, SOUTH, 2, KIT_NOW);
    expect_successors(&r->east, SOUTH ", " WEST);
    expect_ok(do_keep(&r->east, a_only));
    expect_successors(&r->east, "");
}

static void test_one_survivor_at_a_former_level(void **state) {
    struct regions *r = *state;

    r->east.level = LEVEL_OF_SUCCESSORS - 1;
    promote_in_two_regions(r);
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    put(&r->east, "t3", "v3");
    assert_int_equal(exchange(&r->east, &r->south), V(PROMOTED));
    expect_successors(&r->east, WEST);
    assert_int_equal(exchange(&r->south, &r->east), V(APPLIED));
    expect_successors(&r->east, SOUTH);
}

/* A notice completes the record of its own region, also when that is not the first. */
static void test_two_survivors_are_found_before_their_notices(void **state) {
    struct regions *r = *state;

    promote_in_two_regions(r);
    put(&r->east, "t3", "v3");
    assert_int_equal(exchange(&r->east, &r->west), V(PROMOTED));
    assert_int_equal(exchange(&r->east, &r->south), V(PROMOTED));
    expect_successors(&r->east, WEST ", " SOUTH);
    assert_int_equal(exchange(&r->south, &r->east), V(APPLIED));
    expect_successor(&r->east, SOUTH, 2, KIT_NOW);
    expect_successors(&r->east, SOUTH ", " WEST);
}

/* The other survivor is still to be decided on, and a late notice does not undo the decision. */
static void test_one_of_two_survivors_becomes_a_replica_again(void **state) {
    struct regions *r = *state;
    struct shipment notice;

    promote_in_two_regions(r);
    notice = ship(&r->south, EAST);
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    assert_int_equal(exchange(&r->south, &r->east), V(APPLIED));
    expect_ok(do_add(&r->east, &(struct call){.name = "a", .targets = {SOUTH}, .force = true}));
    assert_int_equal(exchange(&r->east, &r->south), V(APPLIED));
    expect_successor(&r->east, WEST, 1, KIT_NOW);
    assert_int_equal(redeliver(&r->east, &notice), V(APPLIED));
    expect_successors(&r->east, WEST);
    shipment_free(&notice);
}

/* The survivor's secret goes back by force; a primary that still has replicas stands in the way. */
static void test_overwritten_from_the_survivor(void **state) {
    struct regions *r = *state;
    struct call south = {.name = "a", .targets = {SOUTH}};

    replicate(r);
    expect_ok(do_add(&r->east, &south));
    assert_int_equal(exchange(&r->east, &r->south), V(APPLIED));
    promote_a(&r->west, EAST);
    put(&r->west, "w2", "west");
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_ok(do_add(&r->west, &force_east));
    assert_int_equal(exchange(&r->west, &r->east), V(NAME_TAKEN));
    expect_successor(&r->east, WEST, 1, KIT_NOW);
    expect_ok(do_remove(&r->east, &south));
    expect_ok(do_add(&r->west, &force_east));
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_role(&r->east, "AAAAAA", REPLICA_OF_WEST);
    expect_successor(&r->east, NULL, 0, 0);
    expect_stored(&r->east, "a", "w2", "west");
}

/* The survivor asks for a replica in the east, without force. */
static int return_gently(struct regions *r) {
    expect_ok(do_add(&r->west, &(struct call){.name = "a", .targets = {EAST}}));
    return exchange(&r->west, &r->east);
}

/* The survivor's secret comes back without force if the owner here has given it the name, with the
 * very deletion that the secret is scheduled for. */
static void test_a_name_that_was_given(void **state) {
    struct regions *r = *state;
    const struct call plain = {.name = "a", .deletion_ms = KIT_NOW + 5000};
    struct call giving = plain;

    giving.gives = true;
    replicate(r);
    promote_a(&r->west, EAST);
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    assert_int_equal(return_gently(r), V(NAME_TAKEN));

    expect_ok(do_delete(&r->east, &giving));
    expect_ok(do_restore(&r->east, &only_name));
    assert_int_equal(return_gently(r), V(NAME_TAKEN));
    expect_ok(do_delete(&r->east, &plain));
    assert_int_equal(return_gently(r), V(NAME_TAKEN));
    expect_role(&r->east, "AAAAAA", STANDALONE);

    expect_ok(do_restore(&r->east, &only_name));
    expect_ok(do_delete(&r->east, &giving));
    assert_int_equal(return_gently(r), V(APPLIED));
    expect_role(&r->east, "AAAAAA", REPLICA_OF_WEST);
}

/* Regions below level 7 do not know such a gift. */
static void test_no_gifts_at_a_former_level(void **state) {
    struct regions *r = *state;
    const struct call giving = {.name = "a", .deletion_ms = KIT_NOW + 5000, .gives = true};

    r->east.level = 6;
    replicate(r);
    promote_a(&r->west, EAST);
    assert_int_equal(exchange(&r->west, &r->east), V(APPLIED));
    expect_ok(do_delete(&r->east, &giving));
    assert_int_equal(return_gently(r), V(NAME_TAKEN));
}

/* A page against a removal that was on its way when the region was cut off: whoever comes first. */
static void test_promotion_against_removal(void **state) {
    struct regions *r = *state;
    const int refused[] = {V(REFUSED)};
    struct shipment removal;

    replicate(r);
    expect_ok(do_remove(&r->east, &to_west));
    removal = ship(&r->east, WEST);
    promote_a(&r->west, EAST);
    assert_int_equal(redeliver(&r->west, &removal), V(PROMOTED));
    expect_role(&r->west, "AAAAAA", STANDALONE);
    shipment_free(&removal);

    expect_ok(do_delete(&r->west, &drop));
    expect_ok(do_add(&r->east, &to_west));
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    expect_ok(do_remove(&r->east, &to_west));
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    expect_verdicts(do_promote_all(&r->west, EAST, a_only), refused, 1);
    expect_role(&r->west, "", GONE);
}

/* Writes and force that were under way do not reach what was promoted. */
static void test_promotion_against_writes_and_force(void **state) {
    struct regions *r = *state;
    struct shipment late;

    create(&r->east, "AAAAAA", "v1");
    expect_ok(do_add(&r->east, &force_west));
    assert_int_equal(exchange(&r->east, &r->west), V(APPLIED));
    put(&r->east, "t2", "v2");
    expect_ok(do_add(&r->east, &force_west));
    late = ship(&r->east, WEST);
    promote_a(&r->west, EAST);
    put(&r->west, "w2", "west");
    assert_int_equal(redeliver(&r->west, &late), V(PROMOTED));
    expect_stored(&r->west, "a", "w2", "west");
    assert_false(machine_has_value(&r->west, "a", "t2"));
    shipment_free(&late);
}

/* ---- How much of a region is here ---- */

static void hear(struct machine *m, int64_t complete_ms, uint64_t waiting) {
    Redoubt__InboundBatch batch = REDOUBT__INBOUND_BATCH__INIT;
    char from[] = EAST;

    batch.from_region = from;
    batch.has_now_ms = true;
    batch.now_ms = m->now_ms;
    batch.has_complete_ms = complete_ms != 0;
    batch.complete_ms = complete_ms;
    batch.has_waiting = true;
    batch.waiting = waiting;
    expect_ok(machine_apply(m, COMMAND_INBOUND_BATCH, &batch.base));
}

static void expect_watermark(const struct machine *m, int64_t complete_ms, uint64_t waiting,
                             int64_t heard_ms) {
    Redoubt__Watermark *watermark = NULL;

    assert_int_equal(view_watermark(machine_view(m), EAST, &watermark), OK);
    assert_non_null(watermark);
    assert_int_equal(watermark->complete_ms, complete_ms);
    assert_int_equal(watermark->waiting, waiting);
    assert_int_equal(watermark->heard_ms, heard_ms);
    redoubt__watermark__free_unpacked(watermark, NULL);
}

static void test_heard(void **state) {
    struct regions *r = *state;
    Redoubt__Watermark *watermark = NULL;

    hear(&r->west, 0, 0); /* of a release that does not tell, or a mere question */
    assert_int_equal(view_watermark(machine_view(&r->west), EAST, &watermark), OK);
    assert_null(watermark);
    hear(&r->west, KIT_NOW - 20, 3);
    expect_watermark(&r->west, KIT_NOW - 20, 3, KIT_NOW);
    r->west.now_ms += 10;
    hear(&r->west, KIT_NOW - 30, 5);
    expect_watermark(&r->west, KIT_NOW - 20, 5, KIT_NOW + 10);
    hear(&r->west, -1, 0);
    expect_watermark(&r->west, KIT_NOW - 20, 5, KIT_NOW + 10);

    /* A clock over there was a year ahead for a moment. */
    hear(&r->west, KIT_NOW + 365 * 86400000LL, 0);
    hear(&r->west, KIT_NOW + 5, 2);
    expect_watermark(&r->west, KIT_NOW + 5, 2, KIT_NOW + 10);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_malformed_pages, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_page_of_replicas, setup, teardown),
        cmocka_unit_test_setup_teardown(test_both_commands_make_the_same, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_returned_region_learns, setup, teardown),
        cmocka_unit_test_setup_teardown(test_learned_before_it_is_told, setup, teardown),
        cmocka_unit_test_setup_teardown(test_kept_is_kept, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_survivors, setup, teardown),
        cmocka_unit_test_setup_teardown(test_one_survivor_at_a_former_level, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_survivors_are_found_before_their_notices, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_one_of_two_survivors_becomes_a_replica_again, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_overwritten_from_the_survivor, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_name_that_was_given, setup, teardown),
        cmocka_unit_test_setup_teardown(test_no_gifts_at_a_former_level, setup, teardown),
        cmocka_unit_test_setup_teardown(test_promotion_against_removal, setup, teardown),
        cmocka_unit_test_setup_teardown(test_promotion_against_writes_and_force, setup, teardown),
        cmocka_unit_test_setup_teardown(test_heard, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
