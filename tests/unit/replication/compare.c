/* Two regions compared: every kind of difference, planted in a store behind the back of the
 * commands, is found, and what can be is made good; nothing that is only on its way is taken for
 * one; and neither side learns what is not replicated between them. */
#include "tests/unit/replication/comparing.h"

#include "replication/compare.pb-c.h"

#define TOKEN_1 "11111111-0000-4000-8000-000000000000"
#define TOKEN_2 "22222222-0000-4000-8000-000000000000"

struct pair {
    struct region east, west, south;
};

static int setup(void **state) {
    struct pair *pair = malloc(sizeof(*pair));

    region_init(&pair->east, EAST);
    region_init(&pair->west, WEST);
    region_init(&pair->south, SOUTH);
    *state = pair;
    return 0;
}

static int teardown(void **state) {
    struct pair *pair = *state;

    region_fini(&pair->east);
    region_fini(&pair->west);
    region_fini(&pair->south);
    free(pair);
    return 0;
}

static void settle_two(struct region *a, struct region *b) {
    while (region_exchange(a, b) + region_exchange(b, a) > 0) {
    }
}

static void create(struct region *r, const char *name, const char *to) {
    const struct call call = {
        .name = name, .suffix = "AbCdEf", .token = TOKEN_1, .text = "one", .targets = {to}};

    expect_ok(region_create(r, &call));
}

static void put(struct region *r, const char *name, const char *token, const char *text) {
    const struct call call = {.name = name, .suffix = "AbCdEf", .token = token, .text = text};

    expect_ok(region_put(r, &call));
}

/* Secrets of east, of which the replicas in west are equal. */
static void create_settled(struct pair *pair, const char *const *names, size_t n) {
    for (size_t i = 0; i < n; i++) {
        create(&pair->east, names[i], WEST);
    }
    settle_two(&pair->east, &pair->west);
    assert_int_equal(region_compare(&pair->east, &pair->west, kit_salt, NULL, NULL, NULL), 0);
}

/* Writes behind the back of the commands. */
static void plant(struct region *r, const Redoubt__Secret *secret) {
    txn_put_secret(r->m.txns[0], ACCOUNT, secret);
    txn_commit(r->m.txns[0], ++r->m.index);
}

static void plant_nothing(struct region *r, const char *name) {
    Redoubt__Secret *secret = machine_secret(&r->m, name);

    txn_delete_secret(r->m.txns[0], ACCOUNT, secret);
    txn_commit(r->m.txns[0], ++r->m.index);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* The first difference found, as text: "kind name revision replica's revision". */
static void note(void *arg, const struct differences *found) {
    char *out = arg;

    for (size_t i = 0; i < found->n; i++) {
        const struct difference *item = &found->items[i];
        size_t len = strlen(out);
        (void)snprintf(out + len, 512 - len, "%s%s %s %llu %llu", len > 0 ? ", " : "",
                       difference_name(item->kind), item->place.name,
                       (unsigned long long)item->revision,
                       (unsigned long long)item->replica_revision);
    }
}

static void expect_found(struct region *from, struct region *to, const uint8_t *salt,
                         const char *expected) {
    char text[512] = "";

    (void)region_compare(from, to, salt, note, text, NULL);
    assert_string_equal(text, expected);
}

struct cure {
    struct region *from, *to;
    bool removes_orphans;
    bool did;
};

static void cure(void *arg, const struct differences *found) {
    struct cure *cure = arg;

    cure->did = region_renew(cure->from, cure->to, found, cure->removes_orphans) || cure->did;
}

/* Finds it, makes it good, and finds nothing any more. */
static void expect_cured(struct pair *pair, const uint8_t *salt, const char *expected) {
    struct cure arg = {.from = &pair->east, .to = &pair->west};

    expect_found(&pair->east, &pair->west, salt, expected);
    (void)region_compare(&pair->east, &pair->west, salt, cure, &arg, NULL);
    assert_true(arg.did);
    settle_two(&pair->east, &pair->west);
    expect_found(&pair->east, &pair->west, kit_salt, "");
}

/* Nothing is proposed for it. */
static void expect_left_alone(struct pair *pair, const uint8_t *salt, const char *expected) {
    struct cure arg = {.from = &pair->east, .to = &pair->west};

    expect_found(&pair->east, &pair->west, salt, expected);
    (void)region_compare(&pair->east, &pair->west, salt, cure, &arg, NULL);
    assert_false(arg.did);
}

/* ---- What is found and made good ---- */

static void test_a_missing_replica_comes_back(void **state) {
    static const char *const names[] = {"a", "b", "c"};
    struct pair *pair = *state;

    create_settled(pair, names, 3);
    plant_nothing(&pair->west, "b");
    assert_int_equal(region_link_status(&pair->east, "b", WEST), LINK_IN_SYNC); /* a lie */
    expect_cured(pair, NULL, "missing b 1 0");
    expect_opens(&pair->west, "b", "AbCdEf", TOKEN_1, "one");
    assert_int_equal(region_link_status(&pair->east, "b", WEST), LINK_IN_SYNC);
}

static void test_an_older_replica_catches_up(void **state) {
    static const char *const names[] = {"a"};
    struct pair *pair = *state;
    Redoubt__Secret *old;

    create_settled(pair, names, 1);
    old = machine_secret(&pair->west.m, "a");
    put(&pair->east, "a", TOKEN_2, "two");
    settle_two(&pair->east, &pair->west);
    plant(&pair->west, old); /* a store that was restored */
    redoubt__secret__free_unpacked(old, NULL);
    expect_cured(pair, NULL, "older a 2 1");
    expect_opens(&pair->west, "a", "AbCdEf", TOKEN_2, "two");
}

static void test_other_metadata_are_found(void **state) {
    static const char *const names[] = {"a", "b"};
    char text[] = "not what the primary says";
    struct pair *pair = *state;
    Redoubt__Secret *secret;
    char *was;

    create_settled(pair, names, 2);
    secret = machine_secret(&pair->west.m, "b");
    was = secret->description;
    secret->description = text;
    plant(&pair->west, secret);
    secret->description = was;
    redoubt__secret__free_unpacked(secret, NULL);
    expect_cured(pair, NULL, "differs b 1 1");
}

static void test_a_missing_value_is_found(void **state) {
    static const char *const names[] = {"a", "b"};
    struct pair *pair = *state;

    create_settled(pair, names, 2);
    txn_delete_value(pair->west.m.txns[0], ACCOUNT, "a", TOKEN_1);
    txn_commit(pair->west.m.txns[0], ++pair->west.m.index);
    expect_cured(pair, NULL, "differs a 1 1");
    expect_opens(&pair->west, "a", "AbCdEf", TOKEN_1, "one");
}

/* Only a comparison that opens values can see it. */
static void test_another_value_is_found(void **state) {
    static const char *const names[] = {"a", "b"};
    const struct call call = {.name = "a", .suffix = "AbCdEf", .token = TOKEN_1, .text = "other"};
    struct pair *pair = *state;
    Redoubt__NewValue *value;

    create_settled(pair, names, 2);
    value = region_seal(&pair->west, &call);
    txn_put_value(pair->west.m.txns[0], ACCOUNT, "a", TOKEN_1, value->sealed);
    txn_commit(pair->west.m.txns[0], ++pair->west.m.index);
    redoubt__new_value__free_unpacked(value, NULL);
    expect_opens(&pair->west, "a", "AbCdEf", TOKEN_1, "other");
    expect_found(&pair->east, &pair->west, NULL, "");
    expect_cured(pair, kit_salt, "differs a 1 1");
    expect_opens(&pair->west, "a", "AbCdEf", TOKEN_1, "one");
}

static void test_a_value_that_does_not_open_is_found(void **state) {
    static const char *const names[] = {"a", "b"};
    struct pair *pair = *state;
    Redoubt__Sealed *sealed = NULL;

    create_settled(pair, names, 2);
    assert_int_equal(view_value(machine_view(&pair->west.m), ACCOUNT, "b", TOKEN_1, &sealed), OK);
    sealed->ciphertext.data[sealed->ciphertext.len - 1] ^= 1;
    txn_put_value(pair->west.m.txns[0], ACCOUNT, "b", TOKEN_1, sealed);
    txn_commit(pair->west.m.txns[0], ++pair->west.m.index);
    redoubt__sealed__free_unpacked(sealed, NULL);
    expect_found(&pair->east, &pair->west, NULL, "");
    expect_cured(pair, kit_salt, "differs b 1 1");
}

/* ---- What is found and needs a person ---- */

/* No link knows it: it may be the last copy of a secret that its primary's region has lost. */
static void test_an_orphan_goes_by_decision_only(void **state) {
    static const char *const names[] = {"a", "b"};
    struct pair *pair = *state;
    struct cure arg = {.from = &pair->east, .to = &pair->west, .removes_orphans = true};
    Redoubt__Secret *secret;

    create_settled(pair, names, 2);
    txn_delete_link(pair->east.m.txns[0], ACCOUNT, "b", WEST);
    txn_commit(pair->east.m.txns[0], ++pair->east.m.index);
    expect_left_alone(pair, NULL, "orphan b 0 1");
    plant_nothing(&pair->east, "b"); /* the same without its primary */
    expect_left_alone(pair, NULL, "orphan b 0 1");
    (void)region_compare(&pair->east, &pair->west, NULL, cure, &arg, NULL);
    assert_true(arg.did);
    expect_found(&pair->east, &pair->west, NULL, ""); /* its tombstone is on the way */
    settle_two(&pair->east, &pair->west);
    expect_found(&pair->east, &pair->west, NULL, "");
    assert_null(machine_secret(&pair->west.m, "b"));
    secret = machine_secret(&pair->west.m, "a");
    assert_non_null(secret);
    redoubt__secret__free_unpacked(secret, NULL);
}

/* The primary's region was restored from an old copy. */
static void test_a_newer_replica_is_left_alone(void **state) {
    static const char *const names[] = {"a"};
    struct pair *pair = *state;
    Redoubt__Secret *old;
    Redoubt__Link *link;

    create_settled(pair, names, 1);
    old = machine_secret(&pair->east.m, "a");
    link = machine_link(&pair->east.m, "a", WEST);
    put(&pair->east, "a", TOKEN_2, "two");
    settle_two(&pair->east, &pair->west);
    plant(&pair->east, old);
    txn_put_link(pair->east.m.txns[0], ACCOUNT, "a", link);
    txn_commit(pair->east.m.txns[0], ++pair->east.m.index);
    redoubt__secret__free_unpacked(old, NULL);
    redoubt__link__free_unpacked(link, NULL);
    expect_left_alone(pair, NULL, "newer a 1 2");
    expect_opens(&pair->west, "a", "AbCdEf", TOKEN_2, "two");
}

/* Sending it again would end in a failed link; the replica may have the only good value. */
static void test_a_damaged_primary_is_told_of(void **state) {
    static const char *const names[] = {"a"};
    struct pair *pair = *state;

    create_settled(pair, names, 1);
    txn_delete_value(pair->east.m.txns[0], ACCOUNT, "a", TOKEN_1);
    txn_commit(pair->east.m.txns[0], ++pair->east.m.index);
    expect_left_alone(pair, NULL, "damaged a 1 1");
    txn_delete_value(pair->west.m.txns[0], ACCOUNT, "a", TOKEN_1); /* equal, and still no good */
    txn_commit(pair->west.m.txns[0], ++pair->west.m.index);
    expect_left_alone(pair, NULL, "damaged a 1 1");
}

/* ---- What is only on its way ---- */

static void test_changes_under_way_are_no_differences(void **state) {
    static const char *const names[] = {"a", "b", "c", "d", "e"};
    const struct call deleted = {.name = "d", .force = true, .invented = "iiiiii"};
    const struct call promoted_too = {.name = "d"};
    const struct call away = {.name = "b", .targets = {WEST}};
    const struct call promoted = {.name = "c"};
    const struct call again = {.name = "e", .targets = {WEST}};
    struct pair *pair = *state;
    Redoubt__Secret *secret;

    create_settled(pair, names, 5);
    put(&pair->east, "a", TOKEN_2, "two");           /* not shipped yet */
    expect_ok(do_remove(&pair->east.m, &away));      /* the tombstone waits */
    expect_ok(do_promote(&pair->west.m, &promoted)); /* the notice waits */
    expect_ok(do_promote(&pair->west.m, &promoted_too));
    expect_ok(do_delete(&pair->west.m, &deleted)); /* nothing there tells of it but the notice */
    create(&pair->east, "new", WEST);              /* nothing of it is there */
    expect_ok(do_remove(&pair->east.m, &again));   /* another link of the same secret */
    expect_ok(do_add(&pair->east.m, &again));
    expect_left_alone(pair, kit_salt, "");
    settle_two(&pair->east, &pair->west);
    expect_left_alone(pair, kit_salt, "");
    secret = machine_secret(&pair->west.m, "c");
    assert_null(secret->replica_of); /* it stays what it became */
    redoubt__secret__free_unpacked(secret, NULL);
}

static void test_a_failed_link_is_no_difference(void **state) {
    struct pair *pair = *state;
    const struct call own = {.name = "a", .suffix = "WwWwWw", .token = TOKEN_2, .text = "mine"};

    expect_ok(region_create(&pair->west, &own));
    create(&pair->east, "a", WEST);
    settle_two(&pair->east, &pair->west);
    assert_int_equal(region_link_status(&pair->east, "a", WEST), LINK_FAILED);
    expect_left_alone(pair, kit_salt, "");
    expect_opens(&pair->west, "a", "WwWwWw", TOKEN_2, "mine");
}

/* Nothing was found in them, because nobody looked: their numbers say so. */
static void test_what_is_not_compared_is_counted(void **state) {
    static const char *const names[] = {"a", "b", "c", "d"};
    const struct call own = {.name = "taken", .suffix = "WwWwWw", .token = TOKEN_2, .text = "mine"};
    struct pair *pair = *state;
    struct compare_range range;

    create_settled(pair, names, 4);
    expect_ok(region_create(&pair->west, &own));
    create(&pair->east, "taken", WEST);
    create(&pair->east, "elsewhere", SOUTH);
    settle_two(&pair->east, &pair->west);
    put(&pair->east, "b", TOKEN_2, "two");
    put(&pair->east, "d", TOKEN_2, "two");
    region_ask(&pair->east, &pair->west, NULL, NULL, &range);
    assert_true(range.n == 2 && range.unsettled.waiting == 2 && range.unsettled.failed == 1);
    assert_false(compare_range_cut(&range, &range.last));
    assert_true(compare_range_cut(&range, &(struct name_place){ACCOUNT, "c"}));
    region_go_on_asking(&pair->east, &pair->west, &range);
    assert_true(range.n == 2 && range.unsettled.waiting == 1 && range.unsettled.failed == 0);
    compare_range_fini(&range);
}

/* Between the question, the answer, the judgement and the command, everything may go on. */
static void test_races_do_nothing(void **state) {
    static const char *const names[] = {"a", "b"};
    struct pair *pair = *state;
    const struct call gone = {.name = "b", .targets = {WEST}};
    struct compare_range range;
    struct differences found;
    struct buf answer;
    uint64_t before;

    create_settled(pair, names, 2);
    region_ask(&pair->east, &pair->west, NULL, NULL, &range);
    put(&pair->east, "a", TOKEN_2, "two");
    settle_two(&pair->east, &pair->west);
    expect_ok(do_remove(&pair->east.m, &gone));
    settle_two(&pair->east, &pair->west);
    assert_int_equal(
        region_answer(&pair->west, &pair->east, range.body.data, range.body.len, &answer), OK);
    region_judge(&pair->east, &pair->west, &range, &answer, &found);
    assert_int_equal(found.n, 0);
    free(found.items);
    buf_fini(&answer);
    compare_range_fini(&range);

    plant_nothing(&pair->west, "a");
    region_ask(&pair->east, &pair->west, NULL, NULL, &range);
    assert_int_equal(
        region_answer(&pair->west, &pair->east, range.body.data, range.body.len, &answer), OK);
    region_judge(&pair->east, &pair->west, &range, &answer, &found);
    assert_int_equal(found.n, 1);
    put(&pair->east, "a", "33333333-0000-4000-8000-000000000000", "three");
    before = machine_hash(&pair->east.m);
    assert_true(region_renew(&pair->east, &pair->west, &found, false));
    assert_int_equal(machine_hash(&pair->east.m), before);
    settle_two(&pair->east,
               &pair->west); /* the change alone: the region asks for the other values */
    expect_opens(&pair->west, "a", "AbCdEf", TOKEN_1, "one");
    before = machine_hash(&pair->east.m);
    assert_true(region_renew(&pair->east, &pair->west, &found, false)); /* late, and twice */
    assert_int_equal(machine_hash(&pair->east.m), before);
    free(found.items);
    buf_fini(&answer);
    compare_range_fini(&range);
}

/* ---- Ranges ---- */

enum { MANY = 3 * LIMIT_COMPARE_LINKS + 5 };

static void test_many_secrets_take_several_ranges(void **state) {
    struct pair *pair = *state;
    char name[32];
    size_t ranges = 0;

    for (int i = 0; i < MANY; i++) {
        (void)snprintf(name, sizeof(name), "many/%04d", i);
        create(&pair->east, name, i % 2 == 0 ? WEST : SOUTH);
        (void)snprintf(name, sizeof(name), "many/%04d-own", i);
        create(&pair->west, name, NULL);
    }
    settle_two(&pair->east, &pair->west);
    assert_int_equal(region_compare(&pair->east, &pair->west, NULL, NULL, NULL, &ranges), 0);
    assert_int_equal(ranges, 2);
    plant_nothing(&pair->west, "many/0000");
    plant_nothing(&pair->west, "many/0256");
    plant_nothing(&pair->west, "many/0388");
    expect_cured(pair, NULL, "missing many/0000 1 0, missing many/0256 1 0, missing many/0388 1 0");
}

/* More replicas than an answer holds, none of which the primary's region knows. */
static void test_a_long_answer_goes_on(void **state) {
    struct pair *pair = *state;
    size_t ranges = 0;
    char name[32];

    for (int i = 0; i < LIMIT_COMPARE_REPLICAS + 10; i++) {
        (void)snprintf(name, sizeof(name), "many/%04d", i);
        create(&pair->east, name, WEST);
    }
    settle_two(&pair->east, &pair->west);
    region_fini(&pair->east);
    region_init(&pair->east, EAST); /* a region that lost everything */
    assert_int_equal(region_compare(&pair->east, &pair->west, NULL, NULL, NULL, &ranges),
                     LIMIT_COMPARE_REPLICAS + 10);
    assert_int_equal(ranges, 2);
}

/* ---- Who learns what ---- */

static Redoubt__CompareAsk *read_ask(const struct buf *body) {
    Redoubt__CompareAsk *ask = redoubt__compare_ask__unpack(NULL, body->len, body->data);

    assert_non_null(ask);
    return ask;
}

/* Neither the ends of a question nor those of an answer name what the other side has not. */
static void test_no_name_is_told_that_is_not_replicated(void **state) {
    struct pair *pair = *state;
    struct compare_range range;
    Redoubt__CompareAsk *ask;
    Redoubt__CompareAnswer *answer;
    struct buf bytes;
    char name[32];

    for (int i = 0; i < LIMIT_COMPARE_LINKS; i++) {
        (void)snprintf(name, sizeof(name), "shared/%04d", i);
        create(&pair->east, name, WEST);
    }
    create(&pair->east, "shared/0127-private", SOUTH);
    create(&pair->east, "zzz", WEST);
    create(&pair->west, "shared/0003-own", NULL);
    create(&pair->south, "from/south", WEST);
    settle_two(&pair->east, &pair->west);
    settle_two(&pair->south, &pair->west);
    region_ask(&pair->east, &pair->west, NULL, NULL, &range);
    ask = read_ask(&range.body);
    assert_string_equal(ask->last_name, "shared/0127");
    memset(ask->digest.data, 0, ask->digest.len); /* so that everything is listed */
    buf_reset(&range.body);
    range.body.len = redoubt__compare_ask__pack(
        ask, buf_reserve(&range.body, redoubt__compare_ask__get_packed_size(ask)));
    redoubt__compare_ask__free_unpacked(ask, NULL);
    assert_int_equal(
        region_answer(&pair->west, &pair->east, range.body.data, range.body.len, &bytes), OK);
    answer = redoubt__compare_answer__unpack(NULL, bytes.len, bytes.data);
    assert_int_equal(answer->n_items, LIMIT_COMPARE_LINKS);
    for (size_t i = 0; i < answer->n_items; i++) {
        (void)snprintf(name, sizeof(name), "shared/%04d", (int)i);
        assert_string_equal(answer->items[i]->name, name);
    }
    redoubt__compare_answer__free_unpacked(answer, NULL);
    buf_fini(&bytes);
    /* The certificate is another region's than the question says. */
    assert_int_equal(
        region_answer(&pair->west, &pair->south, range.body.data, range.body.len, &bytes),
        ERR_ACCESS_DENIED);
    buf_fini(&bytes);
    compare_range_fini(&range);
}

static enum errc ask_with(struct pair *pair, void (*change)(Redoubt__CompareAsk *ask)) {
    char from[] = EAST, to[] = WEST;
    uint8_t digest[DIGEST_SIZE] = {0};
    Redoubt__CompareAsk ask = REDOUBT__COMPARE_ASK__INIT;
    uint8_t bytes[4096];
    struct buf answer;
    enum errc code;

    ask.from_region = from;
    ask.to_region = to;
    ask.has_form = true;
    ask.form = COMPARE_FORM;
    ask.has_digest = true;
    ask.digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
    change(&ask);
    code = region_answer(&pair->west, &pair->east, bytes, redoubt__compare_ask__pack(&ask, bytes),
                         &answer);
    buf_fini(&answer);
    return code;
}

static char text_account[] = ACCOUNT, text_name[] = "a", text_bad[] = "a b", text_south[] = SOUTH;

static void as_it_is(Redoubt__CompareAsk *ask) {
    (void)ask;
}
static void other_form(Redoubt__CompareAsk *ask) {
    ask->form = COMPARE_FORM + 1;
}
static void other_target(Redoubt__CompareAsk *ask) {
    ask->to_region = text_south;
}
static void no_sender(Redoubt__CompareAsk *ask) {
    ask->from_region = NULL;
}
static void half_a_place(Redoubt__CompareAsk *ask) {
    ask->after_account = text_account;
}
static void bad_name(Redoubt__CompareAsk *ask) {
    ask->last_account = text_account;
    ask->last_name = text_bad;
}
static void bad_account(Redoubt__CompareAsk *ask) {
    ask->last_account = text_bad;
    ask->last_name = text_name;
}
static void short_digest(Redoubt__CompareAsk *ask) {
    ask->digest.len--;
}
static void short_salt(Redoubt__CompareAsk *ask) {
    ask->has_salt = true;
    ask->salt = (ProtobufCBinaryData){.len = 1, .data = ask->digest.data};
}

static void test_malformed_questions_are_refused(void **state) {
    struct pair *pair = *state;
    struct buf answer;

    assert_int_equal(ask_with(pair, as_it_is), OK);
    assert_int_equal(ask_with(pair, other_form), ERR_LEVEL);
    assert_int_equal(ask_with(pair, other_target), ERR_MALFORMED);
    assert_int_equal(ask_with(pair, no_sender), ERR_ACCESS_DENIED);
    assert_int_equal(ask_with(pair, half_a_place), ERR_MALFORMED);
    assert_int_equal(ask_with(pair, bad_name), ERR_MALFORMED);
    assert_int_equal(ask_with(pair, bad_account), ERR_MALFORMED);
    assert_int_equal(ask_with(pair, short_digest), ERR_MALFORMED);
    assert_int_equal(ask_with(pair, short_salt), ERR_MALFORMED);
    assert_int_equal(
        region_answer(&pair->west, &pair->east, (const uint8_t *)"\xff\xff", 2, &answer),
        ERR_MALFORMED);
    buf_fini(&answer);
}

/* An answer to a question from behind "b" to "m", with these names. */
static enum errc judge_names(struct pair *pair, const char *const *names, size_t n,
                             const char *last) {
    const struct compare_eyes eyes = region_eyes(&pair->east, &pair->west);
    char region[] = WEST, suffix[] = "AbCdEf", texts[4][16], last_text[16];
    uint8_t digest[DIGEST_SIZE] = {0};
    Redoubt__CompareItem items[4], *ptrs[4];
    Redoubt__CompareAnswer answer = REDOUBT__COMPARE_ANSWER__INIT;
    const struct name_place after = {ACCOUNT, "b"};
    struct compare_range range;
    struct differences found = {.n = 0};
    uint8_t bytes[4096];
    struct err err;
    enum errc code;

    assert_true(compare_range_init(&range, &after, NULL));
    range.last = (struct name_place){ACCOUNT, "m"};
    answer.region = region;
    answer.has_form = true;
    answer.form = COMPARE_FORM;
    answer.items = ptrs;
    answer.n_items = n;
    for (size_t i = 0; i < n; i++) {
        redoubt__compare_item__init(&items[i]);
        (void)snprintf(texts[i], sizeof(texts[i]), "%s", names[i]);
        items[i].account = text_account;
        items[i].name = texts[i];
        items[i].suffix = suffix;
        items[i].has_generation = items[i].has_revision = items[i].has_digest = true;
        items[i].digest = (ProtobufCBinaryData){.len = sizeof(digest), .data = digest};
        ptrs[i] = &items[i];
    }
    if (last != NULL) {
        (void)snprintf(last_text, sizeof(last_text), "%s", last);
        answer.last_account = text_account;
        answer.last_name = last_text;
    }
    code = compare_judge(&eyes, &range, bytes, redoubt__compare_answer__pack(&answer, bytes),
                         &found, &err);
    free(found.items);
    compare_range_fini(&range);
    return code;
}

static void test_answers_to_something_else_are_refused(void **state) {
    static const char *const good[] = {"c", "d", "m"};
    static const char *const doubled[] = {"c", "c"};
    static const char *const backwards[] = {"d", "c"};
    static const char *const before[] = {"b", "c"};
    static const char *const behind[] = {"c", "n"};
    static const char *const bad[] = {"c d"};
    struct pair *pair = *state;

    assert_int_equal(judge_names(pair, good, 3, NULL), OK);
    assert_int_equal(judge_names(pair, good, 2, "d"), OK);
    assert_int_equal(judge_names(pair, good, 3, "d"), ERR_MALFORMED);
    assert_int_equal(judge_names(pair, good, 0, "b"), ERR_MALFORMED); /* it would never end */
    assert_int_equal(judge_names(pair, good, 0, "n"), ERR_MALFORMED);
    assert_int_equal(judge_names(pair, doubled, 2, NULL), ERR_MALFORMED);
    assert_int_equal(judge_names(pair, backwards, 2, NULL), ERR_MALFORMED);
    assert_int_equal(judge_names(pair, before, 2, NULL), ERR_MALFORMED);
    assert_int_equal(judge_names(pair, behind, 2, NULL), ERR_MALFORMED);
    assert_int_equal(judge_names(pair, bad, 1, NULL), ERR_MALFORMED);
}

/* A field that is new in these records travels, or replication/replicated_fields.c leaves it out.
 * If it travels, regions of the release before have other digests: COMPARE_FORM must rise with it.
 */
static void test_every_field_was_thought_of(void **state) {
    assert_int_equal(COMPARE_FORM, 1);
    assert_int_equal(redoubt__secret__descriptor.n_fields, 26);
    assert_int_equal(redoubt__version__descriptor.n_fields, 11);
    assert_int_equal(redoubt__rotation__descriptor.n_fields, 10);
    assert_int_equal(redoubt__tag__descriptor.n_fields, 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_a_missing_replica_comes_back),
        TEST(test_an_older_replica_catches_up),
        TEST(test_other_metadata_are_found),
        TEST(test_a_missing_value_is_found),
        TEST(test_another_value_is_found),
        TEST(test_a_value_that_does_not_open_is_found),
        TEST(test_an_orphan_goes_by_decision_only),
        TEST(test_a_newer_replica_is_left_alone),
        TEST(test_a_damaged_primary_is_told_of),
        TEST(test_changes_under_way_are_no_differences),
        TEST(test_a_failed_link_is_no_difference),
        TEST(test_what_is_not_compared_is_counted),
        TEST(test_races_do_nothing),
        TEST(test_many_secrets_take_several_ranges),
        TEST(test_a_long_answer_goes_on),
        TEST(test_no_name_is_told_that_is_not_replicated),
        TEST(test_malformed_questions_are_refused),
        TEST(test_answers_to_something_else_are_refused),
        cmocka_unit_test(test_every_field_was_thought_of),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
