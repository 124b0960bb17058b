/* Lists by hand: every filter, every length of a prefix, links, and the bounds of what is looked
 * at. What random work finds is in index.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/groups/groups.h"
#include "tests/unit/storage/index.h"
#include "tests/unit/storage/raw_rows.h"

#include <stdio.h>

static struct engine *engine;
static struct txn *txn;
static uint64_t applied;

static int setup(void **state) {
    Redoubt__Region region = REDOUBT__REGION__INIT;

    engine = scratch_open(NULL);
    txn = txn_new(engine);
    region.name = (char *)(uintptr_t)HERE;
    txn_put_region(txn, &region);
    return 0;
}

static int teardown(void **state) {
    txn_free(txn);
    engine_close(engine);
    return 0;
}

static void put(uint64_t seq, const char *name, const char *description, const char *tag_key,
                const char *tag_value) {
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Tag tag = REDOUBT__TAG__INIT;
    Redoubt__Tag *tags[] = {&tag};

    secret.name = (char *)(uintptr_t)name;
    secret.description = (char *)(uintptr_t)description;
    tag.key = (char *)(uintptr_t)tag_key;
    tag.value = (char *)(uintptr_t)tag_value;
    secret.tags = tags;
    secret.n_tags = tag_key != NULL ? 1 : 0;
    secret.has_created_seq = 1;
    secret.created_seq = seq;
    secret.has_changed_ms = 1;
    secret.changed_ms = (int64_t)seq;
    secret.has_created_ms = 1;
    secret.created_ms = (int64_t)seq;
    txn_put_secret(txn, index_accounts[0], &secret);
}

struct names {
    char text[8192];
    size_t len;
};

static bool add_name(void *arg, const Redoubt__Secret *secret, const char *primary_region) {
    struct names *names = arg;

    names->len += (size_t)snprintf(names->text + names->len, sizeof(names->text) - names->len,
                                   "%s%s", names->len > 0 ? " " : "", secret->name);
    assert_true(names->len < sizeof(names->text));
    return true;
}

static struct list_query query_of(enum list_order order, const struct filter *filters, size_t n) {
    return (struct list_query){
        .order = order, .with_scheduled = true, .filters = filters, .n_filters = n, .region = HERE};
}

/* Exactly these, in every order. */
static void assert_filters(const struct filter *filters, size_t n, const char *expected) {
    struct view *view;

    txn_commit(txn, ++applied);
    view = view_new(engine);
    for (int order = LIST_BY_CREATED; order <= LIST_BY_NAME; order++) {
        const struct list_query query = query_of((enum list_order)order, filters, n);
        struct list_cursor cursor = {.effort = LIMIT_LIST_EFFORT};
        struct names names = {.len = 0};
        assert_int_equal(view_list(view, index_accounts[0], &query, &cursor, add_name, &names), OK);
        assert_string_equal(names.text, expected);
        assert_false(cursor.has_more);
    }
    view_free(view);
}

static void assert_value(enum filter_key key, const char *value, const char *expected) {
    const struct filter filter = {.key = key, .values = &value, .n_values = 1};

    assert_filters(&filter, 1, expected);
}

static void test_every_field(void **state) {
    put(1, "a/one", "first secret", "team", "core");
    put(2, "b/two", "Second", "Team", "coreless");
    put(3, "c/three", NULL, NULL, NULL);
    assert_value(FILTER_NAME, "a", "a/one");
    assert_value(FILTER_NAME, "a/one", "a/one");
    assert_value(FILTER_NAME, "a/one/", "");
    assert_value(FILTER_NAME, "A", "");
    assert_value(FILTER_TAG_KEY, "t", "a/one");
    assert_value(FILTER_TAG_KEY, "Team", "b/two");
    assert_value(FILTER_TAG_VALUE, "core", "a/one b/two");
    assert_value(FILTER_TAG_VALUE, "corel", "b/two");
    assert_value(FILTER_ALL, "s", "a/one b/two");
    assert_value(FILTER_ALL, "second", "b/two");
    assert_value(FILTER_ALL, "team", "a/one b/two");
    assert_value(FILTER_ALL, "thr", "c/three");
    assert_value(FILTER_ALL, "hree", "");
    assert_value(FILTER_DESCRIPTION, "f", "a/one");
    assert_value(FILTER_DESCRIPTION, "!f", "b/two");
    assert_value(FILTER_PRIMARY_REGION, "eu", "");
}

static void test_every_length(void **state) {
    char name[LIMIT_NAME + 1];
    char other[LIMIT_NAME + 1];
    char value[257];

    for (size_t i = 0; i < LIMIT_NAME; i++) {
        name[i] = (char)('a' + i % 26);
    }
    name[LIMIT_NAME] = '\0';
    memcpy(value, name, 256);
    value[256] = '\0';
    put(1, name, NULL, value + 128, value);
    for (size_t len = 1; len <= LIMIT_NAME; len++) {
        memcpy(other, name, len);
        other[len] = '\0';
        assert_value(FILTER_NAME, other, name);
        if (len <= 256) {
            assert_value(FILTER_TAG_VALUE, other, name);
        }
        other[len - 1] = '!';
        assert_value(FILTER_NAME, other, "");
        assert_value(FILTER_TAG_VALUE, other, "");
    }
}

/* Texts that begin alike, in one secret: each of them is found, and nothing between them. */
static void test_shared_beginnings(void **state) {
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Tag tag[4];
    Redoubt__Tag *tags[4];
    static const char *const values[4] = {"a value of 16 by", "a value of 16 bytes",
                                          "a value of 16 bypassed", "a value of 16 byt"};

    for (size_t i = 0; i < 4; i++) {
        redoubt__tag__init(&tag[i]);
        tag[i].key = (char *)(uintptr_t) "k";
        tag[i].value = (char *)(uintptr_t)values[i];
        tags[i] = &tag[i];
    }
    secret.name = (char *)(uintptr_t) "s";
    secret.tags = tags;
    secret.n_tags = 4;
    secret.has_created_seq = 1;
    secret.created_seq = 1;
    txn_put_secret(txn, index_accounts[0], &secret);
    assert_value(FILTER_TAG_VALUE, "a value of 16 by", "s");
    assert_value(FILTER_TAG_VALUE, "a value of 16 byt", "s");
    assert_value(FILTER_TAG_VALUE, "a value of 16 byte", "s");
    assert_value(FILTER_TAG_VALUE, "a value of 16 bypas", "s");
    assert_value(FILTER_TAG_VALUE, "a value of 16 bypassed", "s");
    assert_value(FILTER_TAG_VALUE, "a value of 16 byx", "");
    assert_value(FILTER_TAG_VALUE, "a value of 16 bytf", "");
    assert_index_is_true(engine);
}

/* primary-region: replicas by where they come from; primaries with replicas are here (3.10). */
static void test_primary_region_follows_links(void **state) {
    Redoubt__Link link = REDOUBT__LINK__INIT;
    Redoubt__Secret replica = REDOUBT__SECRET__INIT;
    Redoubt__Origin origin = REDOUBT__ORIGIN__INIT;

    put(1, "a", NULL, NULL, NULL);
    put(2, "b", NULL, NULL, NULL);
    link.region = (char *)(uintptr_t) "us-east-1";
    txn_put_link(txn, index_accounts[0], "a", &link);
    assert_value(FILTER_PRIMARY_REGION, HERE, "a");
    link.region = (char *)(uintptr_t) "us-east-2";
    txn_put_link(txn, index_accounts[0], "a", &link);
    txn_delete_link(txn, index_accounts[0], "a", "us-east-1");
    assert_value(FILTER_PRIMARY_REGION, "eu-n", "a");
    assert_value(FILTER_PRIMARY_REGION, "us", "");
    txn_delete_link(txn, index_accounts[0], "a", "us-east-2");
    assert_value(FILTER_PRIMARY_REGION, "eu-n", "");
    /* A link may be there before its secret, and outlive it. */
    txn_put_link(txn, index_accounts[0], "c", &link);
    put(3, "c", NULL, NULL, NULL);
    assert_value(FILTER_PRIMARY_REGION, "eu-n", "c");
    replica.name = (char *)(uintptr_t) "c";
    replica.has_created_seq = 1;
    replica.created_seq = 3;
    txn_delete_secret(txn, index_accounts[0], &replica);
    assert_value(FILTER_PRIMARY_REGION, "eu-n", "");
    origin.region = (char *)(uintptr_t) "us-west-2";
    replica.replica_of = &origin;
    replica.created_seq = 4;
    txn_put_secret(txn, index_accounts[0], &replica);
    assert_value(FILTER_PRIMARY_REGION, "us-west", "c");
    assert_value(FILTER_PRIMARY_REGION, "eu-n", "");
    replica.replica_of = NULL; /* promoted, with a link of its own */
    txn_put_secret(txn, index_accounts[0], &replica);
    assert_value(FILTER_PRIMARY_REGION, "eu-n", "c");
    assert_value(FILTER_PRIMARY_REGION, "us-west", "");
    assert_index_is_true(engine);
}

static void put_grouped(uint64_t seq, const char *name, bool is_suspect) {
    Redoubt__Secret secret = REDOUBT__SECRET__INIT;
    Redoubt__Grouped grouped = REDOUBT__GROUPED__INIT;

    FIELD_SET(&grouped, stamp, seq);
    FIELD_SET(&grouped, first_stamp, seq);
    FIELD_SET(&grouped, is_suspect, is_suspect);
    secret.name = (char *)(uintptr_t)name;
    secret.group = &grouped;
    FIELD_SET(&secret, created_seq, seq);
    FIELD_SET(&secret, changed_ms, (int64_t)seq);
    FIELD_SET(&secret, created_ms, (int64_t)seq);
    txn_put_secret(txn, index_accounts[0], &secret);
}

/* This member has received the secrets in the opposite order of their creation, which took less
 * than a millisecond. */
static void test_a_groups_secrets_keep_the_order_of_the_primary(void **state) {
    static const char *const names[] = {"e", "d", "c", "b", "a"};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        Redoubt__Secret secret = REDOUBT__SECRET__INIT;
        Redoubt__Grouped grouped = REDOUBT__GROUPED__INIT;

        FIELD_SET(&grouped, first_stamp, ARRAY_LEN(names) - i);
        secret.name = (char *)(uintptr_t)names[i];
        secret.group = &grouped;
        FIELD_SET(&secret, created_seq, i + 1);
        txn_put_secret(txn, index_accounts[0], &secret);
    }
    assert_filters(NULL, 0, "a b c d e");
}

/* Suspect secrets are not listed. A standalone secret under the prefix is not part of the group. */
static void test_group_decides_primary_region(void **state) {
    Redoubt__GroupConfig config = REDOUBT__GROUP_CONFIG__INIT;
    Redoubt__GroupEpoch epoch = REDOUBT__GROUP_EPOCH__INIT;
    Redoubt__Group group = REDOUBT__GROUP__INIT;
    Redoubt__Groups groups = REDOUBT__GROUPS__INIT;

    config.name = (char[]){"apps"};
    config.account = (char *)(uintptr_t)index_accounts[0];
    config.prefix = (char[]){"g/"};
    epoch.region = (char[]){"us-west-2"};
    group.config = &config;
    group.epoch = group.promised = &epoch;
    groups.region = (char[]){HERE};
    groups.items = (Redoubt__Group *[]){&group};
    groups.n_items = 1;
    txn_put_groups(txn, &groups);
    put(1, "g/a", NULL, NULL, NULL);
    put_grouped(2, "g/b", false);
    put_grouped(3, "g/c", true);
    put_grouped(4, "g/d", false);
    assert_filters(NULL, 0, "g/a g/b g/d");
    assert_value(FILTER_PRIMARY_REGION, "us-west", "g/b g/d");
    assert_value(FILTER_PRIMARY_REGION, "!us-west", "g/a");
    FIELD_SET(&group, rewind_to, 3);
    txn_put_groups(txn, &groups);
    assert_value(FILTER_NAME, "g/", "g/a g/b");
}

/* What says nothing is left out; a filter that nothing can satisfy leaves nothing. */
static void test_empty_filters(void **state) {
    const char *const either[] = {"", "a"};
    const char *const a = "a";
    const struct filter all = {.key = FILTER_NAME, .values = either, .n_values = 2};
    const struct filter both[] = {all, {.key = FILTER_NAME, .values = &a, .n_values = 1}};
    const struct filter none = {.key = FILTER_NAME};

    put(1, "a", NULL, NULL, NULL);
    put(2, "b", NULL, NULL, NULL);
    assert_filters(&all, 1, "a b");
    assert_filters(both, 2, "a");
    assert_filters(&none, 1, "");
}

/* As many as the service allows. */
static void test_many_filters(void **state) {
    const char *values[10];
    struct filter filters[10];

    for (size_t i = 0; i < 10; i++) {
        values[i] = i == 9 ? "alpha" : "nowhere";
        filters[i] = (struct filter){
            .key = i % 2 == 0 ? FILTER_ALL : FILTER_NAME, .values = values, .n_values = 10};
    }
    put(1, "alpha", NULL, NULL, NULL);
    put(2, "Beta", NULL, NULL, NULL);
    assert_filters(filters, 1, "alpha");
    assert_filters(filters, 10, "alpha");
}

struct counter {
    size_t n;
    uint64_t last_seq;
};

static bool count(void *arg, const Redoubt__Secret *secret, const char *primary_region) {
    struct counter *counter = arg;

    counter->last_seq = secret->created_seq;
    counter->n++;
    return true;
}

/* `n` of them, the first `others` without the tag "t". */
static void put_many(unsigned n, unsigned others) {
    for (unsigned i = 1; i <= n; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "%c%05u", i <= others ? 'a' : 'b', i);
        put(i, name, NULL, i <= others ? "other" : "t", NULL);
        if (i % 500 == 0) {
            txn_commit(txn, ++applied);
        }
    }
    txn_commit(txn, ++applied);
}

/* A list that finds nothing ends early, again and again, and comes to its end. */
static void test_a_fruitless_list_ends_early(void **state) {
    enum { N = 12000 };
    const char *values[10];
    struct filter filters[10];
    struct view *view;

    for (size_t i = 0; i < 10; i++) {
        values[i] = "nothing has these words";
        filters[i] = (struct filter){.key = FILTER_ALL, .values = values, .n_values = 10};
    }
    put_many(N, N);
    view = view_new(engine);
    for (int order = LIST_BY_CREATED; order <= LIST_BY_NAME; order++) {
        for (int descending = 0; descending < 2; descending++) {
            struct list_query query = query_of((enum list_order)order, filters, 10);
            struct list_cursor cursor = {.has_more = true};
            struct counter counter = {.n = 0};
            size_t pages = 0;
            query.descending = descending != 0;
            for (; cursor.has_more; pages++) {
                cursor.effort = LIMIT_LIST_EFFORT;
                assert_int_equal(
                    view_list(view, index_accounts[0], &query, &cursor, count, &counter), OK);
            }
            assert_int_equal(counter.n, 0);
            assert_in_range(pages, 5, N / 100);
        }
    }
    view_free(view);
}

/* So does one of few names, when it takes long to look at them. */
static void test_few_names_with_long_texts(void **state) {
    enum { N = 900 };
    static char description[LIMIT_DESCRIPTION + 1];
    const char *const b = "b";
    const char *values[10];
    const struct filter filters[] = {{.key = FILTER_NAME, .values = &b, .n_values = 1},
                                     {.key = FILTER_ALL, .values = values, .n_values = 10}};
    struct view *view;

    for (size_t i = 0; i < 10; i++) {
        values[i] = i < 9 ? "nothing has these words" : "last";
    }
    for (size_t i = 0; i < LIMIT_DESCRIPTION; i++) {
        description[i] = i % 8 == 7 ? ' ' : 'x';
    }
    for (unsigned i = 1; i <= N; i++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "b%u%s", i, i == N / 2 || i == N ? "/last" : "");
        put(i, name, description, NULL, NULL);
    }
    txn_commit(txn, ++applied);
    view = view_new(engine);
    for (int order = LIST_BY_CREATED; order <= LIST_BY_NAME; order++) {
        const struct list_query query = query_of((enum list_order)order, filters, 2);
        struct list_cursor cursor = {.has_more = true};
        struct counter counter = {.n = 0};
        size_t pages = 0;
        for (; cursor.has_more; pages++) {
            cursor.effort = LIMIT_LIST_EFFORT;
            assert_int_equal(view_list(view, index_accounts[0], &query, &cursor, count, &counter),
                             OK);
        }
        assert_int_equal(counter.n, 2);
        assert_in_range(pages, 3, N / 10);
    }
    view_free(view);
}

/* More names than are sorted, in every order: none is left out. */
static void test_many_names(void **state) {
    enum { N = 50500 };
    const char *const b = "b";
    const char *const t = "t";
    const struct filter filters[] = {{.key = FILTER_NAME, .values = &b, .n_values = 1},
                                     {.key = FILTER_TAG_KEY, .values = &t, .n_values = 1}};
    struct view *view;

    put_many(N + 1, 1);
    view = view_new(engine);
    for (int order = LIST_BY_CREATED; order <= LIST_BY_NAME; order++) {
        const struct list_query query = query_of((enum list_order)order, filters, 2);
        struct list_cursor cursor = {.effort = UINT64_MAX};
        struct counter counter = {.n = 0};
        assert_int_equal(view_list(view, index_accounts[0], &query, &cursor, count, &counter), OK);
        assert_int_equal(counter.n, N);
    }
    view_free(view);
}

/* All that satisfy stand together at the far end: each comes once, and nothing else. */
static void test_crowd_at_the_end(void **state) {
    enum { OTHERS = 20000, CROWD = 1100 };
    const char *const t = "t";
    const struct filter filter = {.key = FILTER_TAG_KEY, .values = &t, .n_values = 1};
    struct view *view;

    put_many(OTHERS + CROWD, OTHERS);
    view = view_new(engine);
    for (int order = LIST_BY_CREATED; order <= LIST_BY_NAME; order++) {
        for (int descending = 0; descending < 2; descending++) {
            struct list_query query = query_of((enum list_order)order, &filter, 1);
            struct list_cursor cursor = {.effort = UINT64_MAX};
            struct counter counter = {.n = 0};
            query.descending = descending != 0;
            assert_int_equal(view_list(view, index_accounts[0], &query, &cursor, count, &counter),
                             OK);
            assert_int_equal(counter.n, CROWD);
            assert_int_equal(counter.last_seq, descending ? OTHERS + 1 : OTHERS + CROWD);
            /* From a place among the others; what was never accessed is before every day. */
            cursor = (struct list_cursor){
                .at = {.is_set = true, .when = 50, .seq = 50, .name = "a00050"},
                .effort = UINT64_MAX};
            counter.n = 0;
            assert_int_equal(view_list(view, index_accounts[0], &query, &cursor, count, &counter),
                             OK);
            assert_int_equal(counter.n,
                             (order == LIST_BY_ACCESSED) == (descending != 0) ? CROWD : 0);
        }
    }
    view_free(view);
}

/* The tokens of release 0.3.0 have only the created_seq of a secret, which may be gone. */
static void test_a_position_without_a_time(void **state) {
    static const uint64_t seqs[] = {10, 15, 20, 35};
    static const size_t later[] = {2, 2, 1, 0};
    struct list_query query = query_of(LIST_BY_CREATED, NULL, 0);

    query.is_by_seq = true;
    put(10, "a", NULL, NULL, NULL);
    put(20, "b", NULL, NULL, NULL);
    put(30, "c", NULL, NULL, NULL);
    txn_commit(txn, ++applied);
    struct view *view = view_new(engine);
    for (size_t i = 0; i < ARRAY_LEN(seqs); i++) {
        struct list_cursor cursor = {.at = {.is_set = true, .seq = seqs[i]}, .effort = UINT64_MAX};
        struct counter counter = {.n = 0};

        assert_int_equal(view_list(view, index_accounts[0], &query, &cursor, count, &counter), OK);
        assert_int_equal(counter.n, later[i]);
    }
    view_free(view);
}

/* Names that cannot be are in no list; asking is no error. */
static void test_accounts_that_cannot_be(void **state) {
    const struct list_query query = query_of(LIST_BY_NAME, NULL, 0);
    struct list_cursor cursor = {.effort = LIMIT_LIST_EFFORT};
    struct counter counter = {.n = 0};
    struct view *view = view_new(engine);
    uint64_t n = 7;

    assert_int_equal(view_list(view, "nobody", &query, &cursor, count, &counter), OK);
    assert_int_equal(view_list(view, "1234567890123", &query, &cursor, count, &counter), OK);
    assert_int_equal(counter.n, 0);
    assert_int_equal(view_secret_count(view, "nobody", &n), OK);
    assert_int_equal(n, 0);
    view_free(view);
}

/* A row without its secret is damage, and is said. */
static void test_damage(void **state) {
    const struct list_query query = query_of(LIST_BY_CHANGED, NULL, 0);
    struct list_cursor cursor = {.effort = LIMIT_LIST_EFFORT};
    struct counter counter = {.n = 0};
    struct view *view;
    struct key key;

    put(1, "a", NULL, NULL, NULL);
    txn_commit(txn, ++applied);
    assert_true(key_secret(&key, index_accounts[0], "a"));
    raw_delete(engine, (const char *)key.data, key.len);
    view = view_new(engine);
    assert_int_equal(view_list(view, index_accounts[0], &query, &cursor, count, &counter),
                     ERR_CORRUPT);
    view_free(view);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(test_every_field),
        TEST(test_every_length),
        TEST(test_shared_beginnings),
        TEST(test_primary_region_follows_links),
        TEST(test_a_groups_secrets_keep_the_order_of_the_primary),
        TEST(test_group_decides_primary_region),
        TEST(test_empty_filters),
        TEST(test_many_filters),
        TEST(test_a_fruitless_list_ends_early),
        TEST(test_few_names_with_long_texts),
        TEST(test_many_names),
        TEST(test_crowd_at_the_end),
        TEST(test_a_position_without_a_time),
        TEST(test_accounts_that_cannot_be),
        TEST(test_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
