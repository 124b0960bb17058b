/* The index behind lists, counts and due work: after random work on secrets and links, every list
 * agrees with a slow look at all secrets, and the rows are, byte by byte, those of an index that is
 * built from the state.
 *
 * Seeds are fixed; REDOUBT_SEED=n takes another one, and the one that fails is printed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "model/words.h"
#include "tests/unit/storage/index.h"

#include <stdio.h>

enum {
    SECRETS_MAX = 4096,
    MANY = 4000,
    FILTERS = 3,
    VALUES = 3,
    QUERIES = 12,
    QUERIES_OF_MANY = 40,
    STEPS = 160,
    SEEDS = 3,
};

static const int64_t DAY_MS = 24LL * 60 * 60 * 1000;

/* ---- a slow look at all secrets ---- */

struct fact {
    Redoubt__Secret *secret;
    bool has_links;
    char account[LIMIT_ACCOUNT + 1];
};

struct facts {
    struct fact items[SECRETS_MAX];
    size_t n;
};

static void facts_read(const struct view *view, const char *account, struct facts *ret) {
    struct key prefix;
    struct scan scan;
    const uint8_t *key;
    size_t key_len;

    ret->n = 0;
    assert_true(key_secret(&prefix, account, "x"));
    prefix.len--;
    scan_begin(&scan, view, &prefix, NULL);
    for (; scan_get(&scan, &key, &key_len); scan_next(&scan)) {
        struct fact *fact = &ret->items[ret->n++];
        ProtobufCMessage *message = NULL;
        struct view_links links;
        size_t len;
        const uint8_t *value = scan_value(&scan, &len);
        assert_true(ret->n <= SECRETS_MAX);
        assert_int_equal(record_unpack(RECORD_SECRET, value, len, &message), OK);
        fact->secret = (Redoubt__Secret *)(void *)message;
        (void)snprintf(fact->account, sizeof(fact->account), "%s", account);
        assert_int_equal(view_links(view, account, fact->secret->name, &links), OK);
        fact->has_links = links.n > 0;
        view_links_free(&links);
    }
    assert_int_equal(scan_end(&scan), OK);
}

static void facts_free(struct facts *facts) {
    for (size_t i = 0; i < facts->n; i++) {
        redoubt__secret__free_unpacked(facts->items[i].secret, NULL);
    }
    facts->n = 0;
}

static bool begins(const char *text, const char *prefix) {
    return text != NULL && strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool text_has_word(const char *text, const char *prefix) {
    struct word word;

    for (size_t at = 0; text != NULL && words_next(text, &at, &word);) {
        if (begins(word.text, prefix)) {
            return true;
        }
    }
    return false;
}

/* All words of `wanted` begin words of the one text. */
static bool has_words(const char *text, const char *wanted) {
    struct word word;
    bool has = false;

    for (size_t at = 0; words_next(wanted, &at, &word);) {
        has = true;
        if (!text_has_word(text, word.text)) {
            return false;
        }
    }
    return has;
}

static const char *primary_region(const struct fact *fact) {
    if (fact->secret->replica_of != NULL) {
        return fact->secret->replica_of->region;
    }
    return fact->has_links ? HERE : NULL;
}

static bool has_value(const struct fact *fact, enum filter_key key, const char *value) {
    const Redoubt__Secret *secret = fact->secret;
    bool has = false;

    switch (key) {
    case FILTER_NAME:
        return begins(secret->name, value);
    case FILTER_PRIMARY_REGION:
        return begins(primary_region(fact), value);
    case FILTER_DESCRIPTION:
        return has_words(secret->description, value);
    case FILTER_OWNING_SERVICE:
        return false;
    case FILTER_ALL:
        has = has_words(secret->name, value) || has_words(secret->description, value);
        break;
    case FILTER_TAG_KEY:
    case FILTER_TAG_VALUE:
        break;
    }
    for (size_t i = 0; i < secret->n_tags; i++) {
        const char *tag_key = secret->tags[i]->key;
        const char *tag_value = secret->tags[i]->value != NULL ? secret->tags[i]->value : "";
        has = has || (key == FILTER_TAG_KEY ? begins(tag_key, value)
                      : key == FILTER_TAG_VALUE
                          ? begins(tag_value, value)
                          : has_words(tag_key, value) || has_words(tag_value, value));
    }
    return has;
}

static bool satisfies(const struct fact *fact, const struct list_query *query) {
    if (fact->secret->has_deletion_ms && !query->with_scheduled) {
        return false;
    }
    for (size_t i = 0; i < query->n_filters; i++) {
        const struct filter *filter = &query->filters[i];
        bool any = false;
        for (size_t k = 0; k < filter->n_values; k++) {
            const char *value = filter->values[k];
            any = any || (value[0] == '!' ? !has_value(fact, filter->key, value + 1)
                                          : has_value(fact, filter->key, value));
        }
        if (!any || (filter->key == FILTER_DESCRIPTION && fact->secret->description == NULL)) {
            return false;
        }
    }
    return true;
}

static int compare(enum list_order order, const Redoubt__Secret *a, const Redoubt__Secret *b) {
    int64_t left = 0;
    int64_t right = 0;

    switch (order) {
    case LIST_BY_NAME:
        return strcmp(a->name, b->name);
    case LIST_BY_CHANGED:
        left = a->changed_ms;
        right = b->changed_ms;
        break;
    case LIST_BY_ACCESSED:
        left = a->has_last_accessed_day ? a->last_accessed_day : -1;
        right = b->has_last_accessed_day ? b->last_accessed_day : -1;
        break;
    case LIST_BY_CREATED:
        left = a->created_ms;
        right = b->created_ms;
        break;
    }
    if (left != right) {
        return left < right ? -1 : 1;
    }
    if (list_rank_of(a) != list_rank_of(b)) {
        return list_rank_of(a) < list_rank_of(b) ? -1 : 1;
    }
    return a->created_seq < b->created_seq ? -1 : a->created_seq > b->created_seq ? 1 : 0;
}

/* ---- random queries ---- */

struct sample {
    struct list_query query;
    struct filter filters[FILTERS];
    const char *values[FILTERS][VALUES];
    char texts[FILTERS][VALUES][LIMIT_NAME + 2];
};

/* Something that a secret has, whole or in part; sometimes something that none has, and sometimes
 * what it has not. */
static void random_value(struct rng *rng, const struct facts *facts, enum filter_key key,
                         char out[LIMIT_NAME + 2]) {
    const struct fact *fact = facts->n > 0 ? &facts->items[rng_below(rng, facts->n)] : NULL;
    bool by_words = key == FILTER_ALL || key == FILTER_DESCRIPTION;
    const char *text = random_tag_text(rng);
    size_t len;

    if (key == FILTER_PRIMARY_REGION) {
        text = rng_below(rng, 2) == 0 ? HERE : "eu-west-1";
    } else if (fact == NULL || rng_below(rng, 10) == 0) {
        text = random_tag_text(rng);
    } else if (key == FILTER_NAME || (key == FILTER_ALL && rng_below(rng, 2) == 0)) {
        text = fact->secret->name;
    } else if (key != FILTER_DESCRIPTION && fact->secret->n_tags > 0) {
        const Redoubt__Tag *tag = fact->secret->tags[0];
        text = key == FILTER_TAG_KEY || tag->value == NULL ? tag->key : tag->value;
    } else if (by_words && fact->secret->description != NULL) {
        text = fact->secret->description;
    }
    len = strlen(text);
    len = rng_below(rng, 2) == 0 || len == 0 ? len : rng_below(rng, len) + 1;
    (void)snprintf(out, LIMIT_NAME + 2, "%s%.*s", rng_below(rng, 12) == 0 ? "!" : "", (int)len,
                   len > 0 ? text : "x");
}

static void random_query(struct rng *rng, const struct facts *facts, struct sample *ret) {
    *ret = (struct sample){.query = {.order = (enum list_order)rng_below(rng, 4),
                                     .descending = rng_below(rng, 2) == 0,
                                     .with_scheduled = rng_below(rng, 4) != 0,
                                     .filters = ret->filters,
                                     .n_filters = rng_below(rng, FILTERS + 1),
                                     .region = HERE}};
    for (size_t i = 0; i < ret->query.n_filters; i++) {
        struct filter *filter = &ret->filters[i];
        *filter = (struct filter){.key = (enum filter_key)rng_below(rng, FILTER_OWNING_SERVICE + 1),
                                  .values = ret->values[i],
                                  .n_values = rng_below(rng, VALUES) + 1};
        for (size_t k = 0; k < filter->n_values; k++) {
            random_value(rng, facts, filter->key, ret->texts[i][k]);
            ret->values[i][k] = ret->texts[i][k];
        }
    }
}

/* ---- lists ---- */

struct seen {
    const struct facts *facts;
    size_t items[SECRETS_MAX]; /* places in facts */
    size_t n;
    size_t max;
};

static int compare_name_of_fact(const void *name, const void *fact) {
    return strcmp(name, ((const struct fact *)fact)->secret->name);
}

static bool see(void *arg, const Redoubt__Secret *secret, const char *region) {
    struct seen *seen = arg;
    const struct fact *fact = bsearch(secret->name, seen->facts->items, seen->facts->n,
                                      sizeof(seen->facts->items[0]), compare_name_of_fact);

    if (seen->n == seen->max) {
        return false;
    }
    assert_non_null(fact);
    assert_true(seen->n < SECRETS_MAX);
    seen->items[seen->n++] = (size_t)(fact - seen->facts->items);
    assert_true((region == NULL) == (primary_region(fact) == NULL));
    assert_true(region == NULL || strcmp(region, primary_region(fact)) == 0);
    return true;
}

static const Redoubt__Secret *seen_secret(const struct seen *seen, size_t i) {
    return seen->facts->items[seen->items[i]].secret;
}

/* What is shown satisfies the query, and stands in its order. */
static struct seen list(const struct view *view, const struct facts *facts,
                        const struct list_query *query, struct list_cursor *cursor, size_t max) {
    struct seen seen = {.facts = facts, .max = max};

    assert_int_equal(view_list(view, index_accounts[0], query, cursor, see, &seen), OK);
    for (size_t i = 0; i < seen.n; i++) {
        assert_true(satisfies(&facts->items[seen.items[i]], query));
    }
    for (size_t i = 1; i < seen.n; i++) {
        int side = compare(query->order, seen_secret(&seen, i - 1), seen_secret(&seen, i));
        assert_true(query->descending ? side > 0 : side < 0);
    }
    return seen;
}

/* In order, each once, none left out. */
static void assert_list(const struct view *view, const struct facts *facts,
                        const struct list_query *query) {
    struct list_cursor cursor = {.effort = UINT64_MAX};
    struct seen seen = list(view, facts, query, &cursor, SIZE_MAX);
    size_t expected = 0;

    for (size_t i = 0; i < facts->n; i++) {
        expected += satisfies(&facts->items[i], query) ? 1 : 0;
    }
    assert_int_equal(seen.n, expected);
    assert_false(cursor.has_more);
}

/* Page by page, each ended by its size or its effort, each secret comes once. */
static void assert_pages(const struct view *view, const struct facts *facts,
                         const struct list_query *query, struct rng *rng, size_t most) {
    struct list_cursor cursor = {.has_more = true};
    bool is_seen[SECRETS_MAX] = {false};

    while (cursor.has_more) {
        struct seen page;
        cursor.effort = rng_below(rng, 2) == 0 ? UINT64_MAX : rng_below(rng, 1000 * most) + 1;
        page = list(view, facts, query, &cursor, rng_below(rng, most) + 1);
        for (size_t i = 0; i < page.n; i++) {
            assert_false(is_seen[page.items[i]]);
            is_seen[page.items[i]] = true;
        }
    }
    for (size_t i = 0; i < facts->n; i++) {
        assert_true(is_seen[i] == satisfies(&facts->items[i], query));
    }
}

/* A position may be of a secret that is gone or has moved: what is behind it comes. */
static void assert_from_anywhere(const struct view *view, const struct facts *facts,
                                 const struct list_query *query, struct rng *rng) {
    Redoubt__Secret mark = REDOUBT__SECRET__INIT;
    struct list_cursor cursor = {.effort = UINT64_MAX, .at.is_set = true};
    char name[LIMIT_NAME + 1];
    struct seen seen;
    size_t wanted = 0;
    size_t found = 0;

    random_name(rng, name);
    mark.name = name;
    mark.created_seq = facts->n > 0 ? facts->items[0].secret->created_seq : 1;
    mark.created_seq += rng_below(rng, 100000);
    mark.created_seq -= rng_below(rng, 100000);
    mark.created_ms = facts->n > 0 ? facts->items[0].secret->created_ms : 0;
    mark.has_changed_ms = 1;
    mark.changed_ms = 1700000000000 + (int64_t)rng_below(rng, 400000);
    mark.has_last_accessed_day = rng_below(rng, 2) == 0;
    mark.last_accessed_day = 19700 + (int64_t)rng_below(rng, 4);
    cursor.at.seq = query->order == LIST_BY_NAME ? 0 : mark.created_seq;
    if (query->order == LIST_BY_NAME) {
        (void)snprintf(cursor.at.name, sizeof(cursor.at.name), "%s", name);
    } else if (query->order == LIST_BY_CHANGED) {
        cursor.at.when = mark.changed_ms;
    } else if (query->order == LIST_BY_ACCESSED) {
        cursor.at.when = mark.has_last_accessed_day ? mark.last_accessed_day : INT64_MIN;
    } else {
        cursor.at.when = mark.created_ms;
    }
    seen = list(view, facts, query, &cursor, SIZE_MAX);
    for (size_t i = 0; i < seen.n; i++) {
        int side = compare(query->order, seen_secret(&seen, i), &mark);
        assert_true(query->descending ? side < 0 : side > 0);
        found++;
    }
    for (size_t i = 0; i < facts->n; i++) {
        int side = compare(query->order, facts->items[i].secret, &mark);
        if (satisfies(&facts->items[i], query) && (query->descending ? side < 0 : side > 0)) {
            wanted++;
        }
    }
    assert_int_equal(found, wanted);
}

/* ---- what is due ---- */

struct due_row {
    struct due due;
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
};
struct due_list {
    struct due_row items[2 * SECRETS_MAX];
    size_t n;
    size_t max;
};

static void due_add(struct due_list *list, enum due_kind kind, int64_t due_ms, const char *account,
                    const char *name) {
    struct due_row *row = &list->items[list->n++];

    assert_true(list->n <= ARRAY_LEN(list->items));
    (void)snprintf(row->account, sizeof(row->account), "%s", account);
    (void)snprintf(row->name, sizeof(row->name), "%s", name);
    row->due =
        (struct due){.kind = kind, .due_ms = due_ms, .account = row->account, .name = row->name};
}

static bool see_due(void *arg, const struct due *due) {
    struct due_list *list = arg;

    due_add(list, due->kind, due->due_ms, due->account, due->name);
    return list->n < list->max;
}

static int due_compare(const void *a, const void *b) {
    const struct due_row *left = a;
    const struct due_row *right = b;
    int side;

    if (left->due.due_ms != right->due.due_ms) {
        return left->due.due_ms < right->due.due_ms ? -1 : 1;
    }
    if (left->due.kind != right->due.kind) {
        return left->due.kind < right->due.kind ? -1 : 1;
    }
    side = strcmp(left->account, right->account);
    return side != 0 ? side : strcmp(left->name, right->name);
}

static void due_expect(const struct facts *facts, int64_t now_ms, struct due_list *list) {
    for (size_t i = 0; i < facts->n; i++) {
        const Redoubt__Secret *secret = facts->items[i].secret;
        int64_t oldest = INT64_MAX;
        for (size_t k = 0; k < secret->n_versions; k++) {
            if (secret->versions[k]->n_stages == 0 && secret->versions[k]->created_ms < oldest) {
                oldest = secret->versions[k]->created_ms;
            }
        }
        if (secret->replica_of == NULL && secret->has_deletion_ms &&
            secret->deletion_ms <= now_ms) {
            due_add(list, DUE_PURGE, secret->deletion_ms, facts->items[i].account, secret->name);
        }
        if (secret->replica_of == NULL && secret->n_versions > LIMIT_VERSIONS_KEPT &&
            oldest < INT64_MAX && oldest + DAY_MS <= now_ms) {
            due_add(list, DUE_PRUNE, oldest + DAY_MS, facts->items[i].account, secret->name);
        }
        if (secret->replica_of == NULL && !secret->has_deletion_ms && secret->rotation != NULL &&
            secret->rotation->enabled && secret->rotation_work->due_ms <= now_ms) {
            due_add(list, DUE_ROTATE, secret->rotation_work->due_ms, facts->items[i].account,
                    secret->name);
        }
    }
}

/* Read `max` at a time, each time from behind the last one. */
static void due_read(const struct view *view, int64_t now_ms, size_t max, struct due_list *ret) {
    size_t before;

    ret->n = 0;
    do {
        before = ret->n;
        ret->max = before + max;
        assert_int_equal(view_each_due(view, now_ms,
                                       before > 0 ? &ret->items[before - 1].due : NULL, see_due,
                                       ret),
                         OK);
    } while (ret->n == before + max);
}

static void assert_due(const struct view *view, int64_t now_ms, struct rng *rng) {
    static struct due_list expected;
    static struct due_list got;
    static struct facts facts;

    expected.n = 0;
    for (size_t i = 0; i < ARRAY_LEN(index_accounts); i++) {
        facts_read(view, index_accounts[i], &facts);
        due_expect(&facts, now_ms, &expected);
        facts_free(&facts);
    }
    qsort(expected.items, expected.n, sizeof(expected.items[0]), due_compare);
    due_read(view, now_ms, rng_below(rng, 5) + 1, &got);
    assert_int_equal(got.n, expected.n);
    for (size_t i = 0; i < got.n; i++) {
        assert_int_equal(due_compare(&got.items[i], &expected.items[i]), 0);
    }
}

/* ---- random work ---- */

struct tally {
    size_t queries;
    size_t matches;
    size_t due;
};

static void assert_view(const struct view *view, struct worker *worker, struct tally *tally) {
    static struct facts facts;
    static struct sample sample;
    uint64_t count = UINT64_MAX;

    facts_read(view, index_accounts[0], &facts);
    assert_int_equal(view_secret_count(view, index_accounts[0], &count), OK);
    assert_int_equal(count, facts.n);
    for (size_t i = 0; i < QUERIES; i++) {
        random_query(&worker->rng, &facts, &sample);
        assert_list(view, &facts, &sample.query);
        assert_pages(view, &facts, &sample.query, &worker->rng, 7);
        assert_from_anywhere(view, &facts, &sample.query, &worker->rng);
        if (view != txn_view(worker->txn)) {
            tally->queries++;
        }
        for (size_t k = 0; k < facts.n; k++) {
            tally->matches += satisfies(&facts.items[k], &sample.query) ? 1 : 0;
        }
    }
    facts_free(&facts);
    assert_due(view, worker->now_ms + (int64_t)rng_below(&worker->rng, 4000) - 1000, &worker->rng);
    assert_due(view, worker->now_ms + DAY_MS + 500, &worker->rng);
}

static void run_seed(uint64_t seed) {
    struct engine *engine = scratch_open(NULL);
    struct worker worker;
    struct tally tally = {.queries = 0};

    worker_begin(&worker, engine, seed);
    for (int step = 0; step < STEPS; step++) {
        struct view *view;
        for (size_t n = rng_below(&worker.rng, 6) + 1; n > 0; n--) {
            worker_step(&worker);
        }
        if (rng_below(&worker.rng, 8) == 0) {
            assert_view(txn_view(worker.txn), &worker, &tally);
        }
        if (rng_below(&worker.rng, 20) == 0) { /* dropped, terms and all */
            txn_free(worker.txn);
            worker.txn = txn_new(engine);
        }
        worker_commit(&worker);
        if (step % 8 == 0) {
            view = view_new(engine);
            assert_view(view, &worker, &tally);
            view_free(view);
        }
        if (step % 25 == 24) {
            assert_index_is_true(engine);
        }
    }
    worker_end(&worker);
    engine_close(engine);
    assert_true(tally.matches > tally.queries); /* the queries find something */
}

static void test_random_work(void **state) {
    uint64_t first = seed_of(1);

    for (uint64_t seed = first; seed < first + SEEDS; seed++) {
        (void)printf("  seed %" PRIu64 "\n", seed);
        run_seed(seed);
    }
}

/* So many that names are found by their beginnings in more ways than one. */
static void test_many_secrets(void **state) {
    static struct facts facts;
    static struct sample sample;
    struct engine *engine = scratch_open(NULL);
    struct worker worker;
    struct view *view;
    size_t matches = 0;

    worker_begin(&worker, engine, seed_of(100));
    for (unsigned i = 0; i < MANY; i++) {
        char base[LIMIT_NAME + 1];
        char name[LIMIT_NAME + 1];
        Redoubt__Secret *secret;
        random_name(&worker.rng, base);
        (void)snprintf(name, sizeof(name), "%.500s%u", base, i);
        secret = worker_new_secret(&worker, name);
        secret->changed_ms += (int64_t)rng_below(&worker.rng, MANY);
        txn_put_secret(worker.txn, index_accounts[0], secret);
        redoubt__secret__free_unpacked(secret, NULL);
        if (i % 200 == 0) {
            worker_commit(&worker);
        }
    }
    worker_commit(&worker);
    view = view_new(engine);
    facts_read(view, index_accounts[0], &facts);
    assert_int_equal(facts.n, MANY);
    for (size_t i = 0; i < QUERIES_OF_MANY; i++) {
        random_query(&worker.rng, &facts, &sample);
        if (i % 3 == 0) {
            sample.query.n_filters = 1;
        }
        assert_list(view, &facts, &sample.query);
        assert_pages(view, &facts, &sample.query, &worker.rng, 1000);
        assert_from_anywhere(view, &facts, &sample.query, &worker.rng);
        for (size_t k = 0; k < facts.n; k++) {
            matches += satisfies(&facts.items[k], &sample.query) ? 1 : 0;
        }
    }
    facts_free(&facts);
    view_free(view);
    assert_index_is_true(engine);
    worker_end(&worker);
    engine_close(engine);
    (void)printf("%zu matches\n", matches);
    assert_true(matches > MANY);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_random_work),
        cmocka_unit_test(test_many_secrets),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
