/* What a page of ListSecrets costs in the store, by filter and order, with few and with many
 * secrets in one account, side by side; and what writing costs. Directly over the write
 * transaction: no HTTP, no log.
 *
 *   lists [FEW MANY [FILTER]]       (default 5000 500000, and all filters)
 *
 * A page is 100 secrets that match, from the first one and from the middle of the list; where a
 * call ends early (LIMIT_LIST_EFFORT) the next ones are part of the page. Each row is the median
 * over several values of the filter; beside it, how many calls the page took, and the longest of
 * them. Databases lie in a temporary folder (TMPDIR) and are removed. */
#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"
#include "model/filter.h"
#include "storage/engine/engine_inner.h"
#include "storage/open.h"
#include "storage/txn.h"

#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define ACCOUNT "123456789012"

enum {
    PAGE = 100,
    PER_GROUP = 200, /* secrets of a selective value, whatever the size */
    VARIANTS = 9,    /* values of a filter that a row is the median of */
    BATCH = 64,      /* commands that share a log entry while the store is busy */
    PUTS = 5000,
    SIZES = 2,
};
static const int64_t START_MS = 1700000000000;

static const char *const areas[10] = {"prod", "staging", "dev", "test", "qa",
                                      "perf", "demo",    "dr",  "lab",  "shared"};
static const char *const teams[10] = {"payments", "identity", "search",  "catalog", "checkout",
                                      "shipping", "reports",  "billing", "support", "platform"};
static const char *const leaves[5] = {"db", "api", "cache", "queue", "signing-key"};

/* Time of this thread on a processor, so that neighbours do not count; RocksDB's own threads do not
 * either. Nothing here waits for the disk: reads come out of the page cache, writes are not synced.
 */
static double now_us(void) {
    struct timespec now;

    CHECK(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now) == 0);
    return (double)now.tv_sec * 1e6 + (double)now.tv_nsec / 1e3;
}

static uint64_t mix(uint64_t z) {
    z += 0x9e3779b97f4a7c15u;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
}

/* ---- One store ---- */

struct store {
    uint64_t n;
    uint64_t groups;
    char folder[256];
    struct engine *engine;
    struct txn *txn;
    uint64_t index;
    uint64_t writes;
};

/* The i-th secret, with memory of its own. */
struct sample {
    char name[128];
    char description[128];
    char keys[3][32];
    char values[3][32];
    Redoubt__Tag tag[3];
    Redoubt__Tag *tags[3];
    char version_ids[2][64];
    Redoubt__Version version[2];
    Redoubt__Version *versions[2];
    char *stages[2];
    Redoubt__Secret secret;
};

static void sample_name(const struct store *store, uint64_t i, char *out, size_t room) {
    const char *area = areas[mix(i) % 10];
    const char *team = teams[mix(i) / 10 % 10];
    const char *leaf = leaves[mix(i) / 100 % 5];

    if (mix(i) % 10 == 9) { /* hierarchies of many small folders */
        (void)snprintf(out, room, "%s/cluster-%04" PRIu64 "/service-%06" PRIu64 "/%s", area,
                       mix(i) / 1000 % (store->groups / 10), i, leaf);
    } else {
        (void)snprintf(out, room, "%s/%s/service-%06" PRIu64 "/%s", area, team, i, leaf);
    }
}

static void sample_make(const struct store *store, uint64_t i, int generation, struct sample *out) {
    static const char *const labels[2] = {"AWSPREVIOUS", "AWSCURRENT"};
    uint64_t r = mix(i ^ 0x5eed);

    redoubt__secret__init(&out->secret);
    sample_name(store, i, out->name, sizeof(out->name));
    (void)snprintf(out->description, sizeof(out->description),
                   "Credentials of %s for the %s service, rotated by hand", leaves[r % 5],
                   teams[r / 5 % 10]);
    (void)snprintf(out->keys[0], 32, "group-%02" PRIu64, r / 50 % 100);
    (void)snprintf(out->values[0], 32, "owner-%04" PRIu64, r / 5000 % store->groups);
    (void)snprintf(out->keys[1], 32, "zone-%" PRIu64, mix(r) % 10);
    (void)snprintf(out->values[1], 32, "cost-%02" PRIu64, mix(r) / 10 % 100);
    (void)snprintf(out->keys[2], 32, "app-%04" PRIu64, mix(r) / 1000 % store->groups);
    (void)snprintf(out->values[2], 32, "rack-%" PRIu64, mix(mix(r)) % 10);
    for (size_t k = 0; k < 3; k++) {
        redoubt__tag__init(&out->tag[k]);
        out->tag[k].key = out->keys[k];
        out->tag[k].value = out->values[k];
        out->tags[k] = &out->tag[k];
    }
    for (size_t k = 0; k < 2; k++) {
        redoubt__version__init(&out->version[k]);
        (void)snprintf(out->version_ids[k], sizeof(out->version_ids[k]),
                       "%08" PRIx64 "-0000-4000-8000-%012x", i, generation + (int)k);
        out->version[k].id = out->version_ids[k];
        out->stages[k] = (char *)(uintptr_t)labels[k];
        out->version[k].stages = &out->stages[k];
        out->version[k].n_stages = 1;
        out->version[k].has_created_ms = true;
        out->version[k].created_ms = START_MS;
        out->versions[k] = &out->version[k];
    }
    out->secret.name = out->name;
    out->secret.suffix = (char *)(uintptr_t) "AbCdEf";
    out->secret.description = out->description;
    out->secret.tags = out->tags;
    out->secret.n_tags = 3;
    out->secret.versions = out->versions;
    out->secret.n_versions = 2;
    out->secret.has_created_ms = true;
    out->secret.created_ms = START_MS + (int64_t)i;
    out->secret.has_changed_ms = true;
    out->secret.changed_ms = START_MS + (int64_t)store->writes * 1000;
    out->secret.has_last_accessed_day = r % 3 != 0;
    out->secret.last_accessed_day = 19700 + (int64_t)(mix(r + 2) % 90);
    out->secret.has_created_seq = true;
    out->secret.created_seq = (i + 1) << 9;
    out->secret.has_revision = true;
    out->secret.revision = 1 + (uint64_t)generation;
}

/* As SECRET_CREATE and SECRET_PUT write: the record that is there is read first, a value and the
 * record are written. */
static void store_put(struct store *store, uint64_t i, int generation) {
    static uint8_t bytes[260];
    struct sample sample;
    Redoubt__Sealed sealed = REDOUBT__SEALED__INIT;
    Redoubt__Secret *former = NULL;

    store->writes++;
    sample_make(store, i, generation, &sample);
    CHECK(view_secret(txn_view(store->txn), ACCOUNT, sample.name, &former) == OK);
    CHECK((former != NULL) == (generation > 0));
    if (former != NULL) {
        redoubt__secret__free_unpacked(former, NULL);
    }
    put_le64(bytes, mix(i));
    sealed.has_ciphertext = true;
    sealed.ciphertext = (ProtobufCBinaryData){.len = sizeof(bytes), .data = bytes};
    txn_put_value(store->txn, ACCOUNT, sample.name, sample.version_ids[1], &sealed);
    txn_put_secret(store->txn, ACCOUNT, &sample.secret);
}

static void store_open(struct store *store, uint64_t n) {
    const char *parent = getenv("TMPDIR");
    char path[300];
    struct engine_options options = {.path = path};
    struct err err;

    store->n = n;
    store->groups = n / PER_GROUP;
    (void)snprintf(store->folder, sizeof(store->folder), "%s/redoubt-lists.XXXXXX",
                   parent != NULL ? parent : P_tmpdir);
    CHECK(mkdtemp(store->folder) != NULL);
    (void)snprintf(path, sizeof(path), "%s/db", store->folder);
    if (engine_open(&options, &store->engine, &err) != OK) {
        (void)fprintf(stderr, "%s\n", err.message);
        exit(1);
    }
    store->txn = txn_new(store->engine);
}

static int remove_one(const char *path, const struct stat *status, int type, struct FTW *walk) {
    (void)status;
    (void)type;
    (void)walk;
    return remove(path);
}

static uint64_t folder_bytes;

static int add_bytes(const char *path, const struct stat *status, int type, struct FTW *walk) {
    (void)path;
    (void)type;
    (void)walk;
    folder_bytes += (uint64_t)status->st_size;
    return 0;
}

static void store_close(struct store *store) {
    txn_free(store->txn);
    engine_close(store->engine);
    CHECK(nftw(store->folder, remove_one, 16, FTW_DEPTH | FTW_PHYS) == 0);
}

/* Microseconds a secret. */
static double write_many(struct store *store, uint64_t n, uint64_t batch, int generation,
                         bool is_random) {
    double begin = now_us();

    for (uint64_t i = 0; i < n; i++) {
        store_put(store, is_random ? mix(i + 77 * (uint64_t)generation) % store->n : i, generation);
        if ((i + 1) % batch == 0 || i + 1 == n) {
            txn_commit(store->txn, ++store->index);
        }
    }
    return (now_us() - begin) / (double)n;
}

/* ---- One page ---- */

struct page {
    size_t n;
    size_t calls;
    double us; /* of all calls */
    double longest_us;
};

static bool page_add(void *arg, const Redoubt__Secret *secret, const char *primary_region) {
    struct page *page = arg;

    (void)secret;
    (void)primary_region;
    return page->n < PAGE && ++page->n > 0;
}

/* Up to PAGE matches behind `at`. */
static struct page read_page(struct store *store, const struct list_query *query,
                             const struct list_position *at) {
    struct page page = {.n = 0};
    struct list_cursor cursor = {.at = *at};

    do {
        double begin = now_us();
        double us;
        struct view *view = view_new(store->engine);
        cursor.effort = LIMIT_LIST_EFFORT;
        CHECK(view_list(view, ACCOUNT, query, &cursor, page_add, &page) == OK);
        view_free(view);
        us = now_us() - begin;
        page.us += us;
        page.longest_us = us > page.longest_us ? us : page.longest_us;
        page.calls++;
    } while (cursor.has_more && page.n < PAGE);
    return page;
}

/* ---- Rows of the table ---- */

enum scope { NONE, GROUP, ONE_IN_100, ONE_IN_10, NOTHING };

struct shape {
    const char *what;
    enum filter_key key;
    enum scope scope;
};

static const struct shape shapes[] = {
    {"no filter", FILTER_NAME, NONE},
    {"name, 200 secrets", FILTER_NAME, GROUP},
    {"name, 1 in 100", FILTER_NAME, ONE_IN_100},
    {"name, 1 in 10", FILTER_NAME, ONE_IN_10},
    {"tag key, 200 secrets", FILTER_TAG_KEY, GROUP},
    {"tag key, 1 in 100", FILTER_TAG_KEY, ONE_IN_100},
    {"tag key, 1 in 10", FILTER_TAG_KEY, ONE_IN_10},
    {"tag key, none", FILTER_TAG_KEY, NOTHING},
    {"tag value, 200 secrets", FILTER_TAG_VALUE, GROUP},
    {"tag value, 1 in 100", FILTER_TAG_VALUE, ONE_IN_100},
    {"tag value, 1 in 10", FILTER_TAG_VALUE, ONE_IN_10},
    {"two words, 200 secrets", FILTER_ALL, GROUP},
    {"two words, 1 in 100", FILTER_ALL, ONE_IN_100},
    {"two words, none", FILTER_ALL, NOTHING},
};

/* The value of the v-th variant. */
static void shape_value(const struct store *store, const struct shape *shape, uint64_t v,
                        char out[64]) {
    uint64_t group = (v * 7 + 1) % store->groups;
    const char *area = areas[v % 9];
    const char *team = teams[(v + 3) % 10];

    if (shape->scope == NOTHING) {
        (void)snprintf(out, 64, "nothing has%" PRIu64, v);
        return;
    }
    switch (shape->key) {
    case FILTER_NAME:
        if (shape->scope == GROUP) {
            (void)snprintf(out, 64, "shared/cluster-%04" PRIu64, group % (store->groups / 10));
        } else {
            (void)snprintf(out, 64, "%s/%s", area, shape->scope == ONE_IN_100 ? team : "");
        }
        break;
    case FILTER_TAG_KEY:
        (void)snprintf(out, 64,
                       shape->scope == GROUP        ? "app-%04" PRIu64
                       : shape->scope == ONE_IN_100 ? "group-%02" PRIu64
                                                    : "zone-%" PRIu64,
                       shape->scope == GROUP ? group : v);
        break;
    case FILTER_TAG_VALUE:
        (void)snprintf(out, 64,
                       shape->scope == GROUP        ? "owner-%04" PRIu64
                       : shape->scope == ONE_IN_100 ? "cost-%02" PRIu64
                                                    : "rack-%" PRIu64,
                       shape->scope == GROUP ? group : v);
        break;
    case FILTER_ALL: /* words of one text */
        if (shape->scope == GROUP) {
            (void)snprintf(out, 64, "owner %04" PRIu64, group);
        } else {
            (void)snprintf(out, 64, "%s %s", area, team);
        }
        break;
    case FILTER_DESCRIPTION:
    case FILTER_PRIMARY_REGION:
    case FILTER_OWNING_SERVICE:
        break;
    }
}

/* A place near the middle of the list. */
static void middle_of(const struct store *store, const struct shape *shape, enum list_order order,
                      const char *prefix, struct list_position *ret) {
    *ret = (struct list_position){.is_set = true};
    switch (order) {
    case LIST_BY_CREATED:
        ret->when = START_MS + (int64_t)store->n / 2;
        ret->seq = (store->n / 2) << 9;
        break;
    case LIST_BY_CHANGED:
        ret->when = START_MS + (int64_t)store->writes / 2 * 1000;
        ret->seq = 1;
        break;
    case LIST_BY_ACCESSED:
        ret->when = 19700 + 22; /* a third was never accessed */
        ret->seq = (store->n / 2) << 9;
        break;
    case LIST_BY_NAME:
        if (shape->key != FILTER_NAME || shape->scope == NONE) {
            (void)snprintf(ret->name, sizeof(ret->name), "prod/platform");
        } else if (shape->scope == ONE_IN_10) {
            (void)snprintf(ret->name, sizeof(ret->name), "%sn", prefix);
        } else {
            (void)snprintf(ret->name, sizeof(ret->name), "%s/service-%06" PRIu64, prefix,
                           store->n / 2);
        }
        break;
    }
}

static int double_compare(const void *a, const void *b) {
    double left = *(const double *)a;
    double right = *(const double *)b;

    return left < right ? -1 : left > right ? 1 : 0;
}

static int page_compare(const void *a, const void *b) {
    return double_compare(&((const struct page *)a)->us, &((const struct page *)b)->us);
}

struct cell {
    struct page first; /* as it comes */
    struct page again; /* out of the cache */
    struct page middle;
};

static void measure(struct store *store, const struct shape *shape, enum list_order order,
                    bool descending, struct cell *ret) {
    const struct list_position start = {.is_set = false};
    struct page first[VARIANTS];
    struct page again[VARIANTS];
    struct page middle[VARIANTS];

    for (uint64_t v = 0; v < VARIANTS; v++) {
        char text[64] = "";
        const char *value = text;
        const struct filter filter = {.key = shape->key, .values = &value, .n_values = 1};
        const struct list_query query = {.order = order,
                                         .descending = descending,
                                         .filters = &filter,
                                         .n_filters = shape->scope != NONE ? 1 : 0};
        struct list_position half;
        shape_value(store, shape, v, text);
        middle_of(store, shape, order, text, &half);
        first[v] = read_page(store, &query, &start);
        again[v] = read_page(store, &query, &start);
        middle[v] = read_page(store, &query, &half);
    }
    qsort(first, VARIANTS, sizeof(first[0]), page_compare);
    qsort(again, VARIANTS, sizeof(again[0]), page_compare);
    qsort(middle, VARIANTS, sizeof(middle[0]), page_compare);
    ret->first = first[VARIANTS / 2];
    ret->again = again[VARIANTS / 2];
    ret->middle = middle[VARIANTS / 2];
}

static const char *const order_names[] = {"created", "changed", "accessed", "name"};

static void print_page(const struct page *page) {
    (void)printf(" %7.0f %3zu %6.0f %3zu |", page->us, page->calls, page->longest_us, page->n);
}

static void print_row(const struct shape *shape, enum list_order order, bool descending,
                      const struct cell cells[SIZES]) {
    (void)printf("%-22s %-8s %-4s | %6.0f |", shape->what, order_names[order],
                 descending ? "desc" : "asc", cells[0].first.us);
    print_page(&cells[1].first);
    print_page(&cells[1].again);
    print_page(&cells[1].middle);
    (void)printf("\n");
}

/* RocksDB tidies up behind a filling; that is no part of a page. */
static void settle(struct store *store) {
    static const char *const properties[] = {"rocksdb.num-running-compactions",
                                             "rocksdb.num-running-flushes",
                                             "rocksdb.compaction-pending"};
    const struct timespec moment = {.tv_nsec = 200L * 1000 * 1000};
    uint64_t busy = 1;

    while (busy > 0) {
        busy = 0;
        (void)nanosleep(&moment, NULL);
        for (size_t i = 0; i < ARRAY_LEN(properties); i++) {
            for (size_t f = 0; f < FAMILY_COUNT; f++) {
                uint64_t value = 0;
                (void)rocksdb_property_int_cf(store->engine->db, store->engine->families[f],
                                              properties[i], &value);
                busy += value;
            }
        }
    }
}

static void fill(struct store *store, uint64_t n) {
    double create_us;

    store_open(store, n);
    create_us = write_many(store, n, BATCH, 0, false);
    (void)printf("%8" PRIu64 " secrets: create %6.1f us (%d a commit)", n, create_us, BATCH);
    (void)fflush(stdout);
    settle(store);
    (void)printf(", put %5.1f us (%d a commit)", write_many(store, PUTS, BATCH, 1, true), BATCH);
    (void)printf(", put %5.1f us (1 a commit)", write_many(store, PUTS, 1, 2, true));
    settle(store);
    folder_bytes = 0;
    CHECK(nftw(store->folder, add_bytes, 16, FTW_PHYS) == 0);
    (void)printf(", %" PRIu64 " MiB\n", folder_bytes >> 20);
    (void)fflush(stdout);
}

int main(int argc, char **argv) {
    static struct store stores[SIZES];
    uint64_t sizes[SIZES] = {5000, 500000};

    for (int i = 0; i < SIZES && i + 1 < argc; i++) {
        sizes[i] = strtoull(argv[i + 1], NULL, 10);
        if (sizes[i] < 10UL * PER_GROUP) {
            (void)fprintf(stderr, "lists: at least %d secrets\n", 10 * PER_GROUP);
            return 1;
        }
    }
    for (size_t s = 0; s < SIZES; s++) {
        fill(&stores[s], sizes[s]);
    }
    (void)printf("us a page with %" PRIu64 " secrets, and with %" PRIu64
                 ": us, calls, the longest call, matches\n"
                 "%-36s | %6s | %-22s | %-22s | %-22s |\n",
                 sizes[0], sizes[1], "filter, order", "few", "the first page, cold",
                 "the same again", "from the middle, cold");
    for (size_t i = 0; i < ARRAY_LEN(shapes); i++) {
        if (argc > 3 && strstr(shapes[i].what, argv[3]) == NULL) {
            continue;
        }
        for (int order = LIST_BY_CREATED; order <= LIST_BY_NAME; order++) {
            for (int descending = 0; descending < 2; descending++) {
                struct cell cells[SIZES];
                for (size_t s = 0; s < SIZES; s++) {
                    measure(&stores[s], &shapes[i], (enum list_order)order, descending != 0,
                            &cells[s]);
                }
                print_row(&shapes[i], (enum list_order)order, descending != 0, cells);
                (void)fflush(stdout);
            }
        }
    }
    for (size_t s = 0; s < SIZES; s++) {
        store_close(&stores[s]);
    }
    return 0;
}
