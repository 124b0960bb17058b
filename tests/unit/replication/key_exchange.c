/* Three regions exchange one multi-Region key through the real messages, with their own root keys.
 * Each region's state is its packed key record, so a copy of it is a backup. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replication/key_exchange.h"
#include "state/commands/valid.h"
#include "storage/groups/groups.h"
#include "storage/kms.h"
#include "storage/txn.h"
#include "storage/vault.h"
#include "tests/unit/storage/scratch.h"
#include "tests/unit/support/rng.h"
#include "tests/unit/support/seed.h"

#include <string.h>

#define ACCOUNT "123456789012"
#define CALLER  "arn:aws:iam::" ACCOUNT ":root"

enum { A, B, C, REGIONS, DAY_MS = 86400000, RECORD_MAX = 32 * 1024, CIPHERTEXT_MAX = 256 };

static const char *const names[REGIONS] = {"us-east-1", "us-west-2", "eu-west-1"};

struct record {
    uint8_t data[RECORD_MAX];
    size_t len; /* 0: the region has no key */
};

struct ciphertext {
    uint8_t data[CIPHERTEXT_MAX];
    size_t len;
};

static struct engine *engine;
static struct view *view;
static struct arena arena;
static struct err err;
static struct keyring *keyrings[REGIONS];
static struct record records[REGIONS];
static int64_t now_ms;

static struct kms_site site_of(int region) {
    return (struct kms_site){.region = names[region],
                             .account = ACCOUNT,
                             .view = view,
                             .keyring = keyrings[region],
                             .world = world_system(),
                             .arena = &arena,
                             .now_ms = now_ms,
                             .err = &err};
}

#define SITE(region) ((const struct kms_site[]){site_of(region)})

static Redoubt__Key *load(int region) {
    Redoubt__Key *key = redoubt__key__unpack(NULL, records[region].len, records[region].data);
    Redoubt__Key *copy = records[region].len > 0 ? kms_site_copy(SITE(region), key) : NULL;

    redoubt__key__free_unpacked(key, NULL);
    return copy;
}

static void store(int region, const Redoubt__Key *key) {
    assert_true(kms_key_is_valid(key));
    assert_true(redoubt__key__get_packed_size(key) <= RECORD_MAX);
    records[region].len = redoubt__key__pack(key, records[region].data);
}

static Redoubt__SharedKey *describe(int from, int to, const Redoubt__Key *known) {
    Redoubt__SharedKey *shared = NULL;

    assert_int_equal(shared_key_describe(SITE(from), load(from), names[to], known, &shared), OK);
    return shared;
}

/* Returns the response, which is empty if `to` has no key. */
static Redoubt__SharedKey *deliver(int from, int to, const Redoubt__SharedKey *shared) {
    static Redoubt__SharedKey absent = REDOUBT__SHARED_KEY__INIT;
    Redoubt__Key *key = load(to);

    if (key == NULL) {
        return &absent;
    }
    assert_int_equal(shared_key_accept(SITE(to), key, names[from], shared), OK);
    store(to, key);
    return describe(to, from, shared->key);
}

/* Runs an exchange, of which only the first `messages` messages arrive. A whole one has four. */
static void exchange_partly(int from, int to, unsigned messages) {
    const Redoubt__Key *known = NULL;

    for (; messages > 0; messages -= 2) {
        const Redoubt__SharedKey *sent = describe(from, to, known);
        const Redoubt__SharedKey *response = deliver(from, to, sent);
        Redoubt__Key *key = load(from);
        if (messages == 1) {
            return;
        }
        assert_int_equal(
            shared_key_accept_response(SITE(from), key, sent->key, names[to], response), OK);
        store(from, key);
        known = response->key;
    }
}

static void exchange(int from, int to) {
    exchange_partly(from, to, 4);
}

/* The first step of ReplicateKey. */
static void create_replica(int from, int to) {
    static const Redoubt__Key nothing = REDOUBT__KEY__INIT;
    const Redoubt__SharedKey *shared = describe(from, to, &nothing);
    Redoubt__Key *key = kms_regions_empty_key(SITE(to), shared->key->id);

    assert_int_equal(shared_key_accept(SITE(to), key, names[from], shared), OK);
    assert_int_equal(kms_regions_join(SITE(to), key, CALLER), OK);
    key->state = REDOUBT__KEY_STATE__KEY_CREATING;
    store(to, key);
}

static void begin_rotation(int region) {
    Redoubt__Key *key = load(region);

    assert_int_equal(kms_regions_begin_rotation(SITE(region), key, CALLER), OK);
    store(region, key);
}

static void advance(int region) {
    Redoubt__Key *key = load(region);
    const bool has_work = kms_regions_have_work(SITE(region), key);
    const struct record before = records[region];

    assert_int_equal(kms_regions_advance(SITE(region), key), OK);
    store(region, key);
    assert_int_equal(has_work, before.len != records[region].len ||
                                   memcmp(before.data, records[region].data, before.len) != 0);
}

static void take_over(int region) {
    Redoubt__Key *key = load(region);

    kms_regions_take_over(SITE(region), key, CALLER);
    store(region, key);
}

static void settle_all(void) {
    for (int round = 0; round < 8; round++) {
        for (int from = 0; from < REGIONS; from++) {
            exchange(from, (from + 1) % REGIONS);
            exchange(from, (from + 2) % REGIONS);
            advance(from);
        }
    }
}

static struct ciphertext encrypt_in(int region) {
    static uint8_t text[] = "plaintext";
    const struct secret plain = {.data = text, .len = sizeof(text)};
    struct ciphertext ret;
    struct buf out;

    buf_init(&out, CIPHERTEXT_MAX);
    assert_int_equal(kms_encrypt(keyrings[region], ACCOUNT, load(region), "", &plain, &out), OK);
    memcpy(ret.data, out.data, out.len);
    ret.len = out.len;
    buf_fini(&out);
    return ret;
}

static bool decrypts_in(int region, const struct ciphertext *ciphertext) {
    struct kms_ciphertext parts;
    struct secret plain = {.data = NULL};

    assert_true(kms_ciphertext_read(ciphertext->data, ciphertext->len, &parts));
    const bool ret =
        kms_decrypt(keyrings[region], ACCOUNT, load(region), "", &parts, &plain) == OK &&
        strcmp((const char *)plain.data, "plaintext") == 0;

    secret_fini(&plain);
    return ret;
}

static uint32_t sealing(int region) {
    return vault_sealing_version(load(region))->number;
}

static void create_keys(void) {
    Redoubt__Key *key = NULL;

    memset(records, 0, sizeof(records));
    assert_int_equal(kms_regions_create(SITE(A), CALLER, &key), OK);
    store(A, key);
    for (int region = B; region < REGIONS; region++) {
        create_replica(A, region);
        exchange(region, A);
    }
    settle_all();
}

static int setup(void **state) {
    engine = scratch_open(NULL);
    view = view_new(engine);
    arena_init(&arena, 1024 * 1024 * 1024);
    now_ms = 1700000000000;
    for (int i = 0; i < REGIONS; i++) {
        const uint8_t root[KEYRING_KEY] = {(uint8_t)(i + 1)};
        keyrings[i] = keyring_new(root, names[i], world_system());
    }
    create_keys();
    return 0;
}

static int teardown(void **state) {
    for (int i = 0; i < REGIONS; i++) {
        keyring_free(keyrings[i]);
    }
    arena_fini(&arena);
    view_free(view);
    engine_close(engine);
    return 0;
}

static void a_replica_is_enabled_only_when_the_primary_lists_it(void **state) {
    const struct ciphertext ciphertext = encrypt_in(A);

    records[C].len = 0;
    exchange(A, C);
    assert_true(kms_region_find(load(A), names[C])->is_deleted);
    create_replica(A, C);
    exchange(C, B);
    assert_int_equal(load(C)->state, REDOUBT__KEY_STATE__KEY_CREATING);
    exchange(C, A);
    assert_int_equal(load(C)->state, REDOUBT__KEY_STATE__KEY_ENABLED);
    assert_false(kms_region_find(load(A), names[C])->is_deleted);
    assert_true(decrypts_in(C, &ciphertext));
}

static void a_rotation_waits_for_every_region(void **state) {
    begin_rotation(A);
    exchange(A, B);
    advance(A);
    advance(B);
    assert_int_equal(load(B)->n_versions, 2);
    assert_true(sealing(A) == 1 && sealing(B) == 1);
    exchange_partly(A, C, 3); /* the confirmation is lost */
    advance(A);
    assert_int_equal(sealing(A), 1);
    exchange(A, C);
    advance(A);
    assert_int_not_equal(sealing(A), 1);
    const struct ciphertext ciphertext = encrypt_in(A);

    assert_true(decrypts_in(B, &ciphertext) && decrypts_in(C, &ciphertext));
}

static void a_removed_region_is_not_waited_for(void **state) {
    Redoubt__Peer peer = REDOUBT__PEER__INIT;
    struct txn *txn = txn_new(engine);

    begin_rotation(A);
    exchange(A, B);
    peer.name = (char *)(uintptr_t)names[C];
    FIELD_SET(&peer, removed, true);
    txn_put_peer(txn, &peer);
    txn_commit(txn, 1);
    txn_free(txn);
    view_free(view);
    view = view_new(engine);
    advance(A);
    assert_int_not_equal(sealing(A), 1);
}

static void only_the_primary_begins_a_rotation_that_is_due(void **state) {
    Redoubt__Key *key = load(A);

    FIELD_SET(key, rotation_days, 90);
    FIELD_SET(key, next_rotation_ms, now_ms + 90LL * DAY_MS);
    kms_regions_note_change(SITE(A), key, CALLER);
    store(A, key);
    settle_all();
    now_ms += 91LL * DAY_MS;
    advance(B);
    assert_int_equal(load(B)->n_versions, 1);
    settle_all();
    key = load(C);
    assert_true(key->n_rotations == 1 && !key->rotations[0]->on_demand);
    assert_int_equal(key->next_rotation_ms, now_ms + 90LL * DAY_MS);
}

static void a_restored_primary_rotates_without_replacing_material(void **state) {
    const struct record backup = records[A];

    begin_rotation(A);
    settle_all();
    const struct ciphertext lost = encrypt_in(B);

    records[A] = backup;
    assert_false(decrypts_in(A, &lost));
    now_ms++;
    begin_rotation(A);
    settle_all();
    const struct ciphertext later = encrypt_in(A);

    for (int region = 0; region < REGIONS; region++) {
        assert_int_equal(load(region)->n_rotations, 2);
        assert_true(decrypts_in(region, &lost) && decrypts_in(region, &later));
    }
}

static void different_material_under_one_number_is_refused(void **state) {
    static const uint8_t other[KEYRING_KEY] = {9};
    Redoubt__Key *key = load(B);

    begin_rotation(A);
    assert_int_equal(kms_regions_add_version(SITE(B), key, load(A)->versions[1], other),
                     ERR_MALFORMED);
    store(B, key); /* this simulates that B has drawn the same number */
    assert_int_equal(shared_key_accept(SITE(A), load(A), names[B], describe(B, A, NULL)),
                     ERR_MALFORMED);
    assert_non_null(strstr(err.message, "different material"));
}

static void a_sender_must_prove_that_it_has_the_key(void **state) {
    Redoubt__SharedKey *shared = describe(B, C, NULL);

    assert_int_equal(shared_key_accept(SITE(A), load(A), names[C], shared), ERR_MALFORMED);
    assert_int_equal(shared_key_accept(SITE(A), load(A), names[B], shared), ERR_MALFORMED);
    assert_int_equal(shared_key_accept(SITE(C), load(C), names[B], shared), OK);
    shared->key->versions[0]->fingerprint.len--;
    assert_false(shared_key_is_valid(shared, names[B]));
}

static void only_shared_state_leaves_a_region(void **state) {
    static const Redoubt__Key nothing = REDOUBT__KEY__INIT;
    Redoubt__Key *key = load(A);
    uint8_t packed[RECORD_MAX];

    key->policy = key->description = (char *)(uintptr_t) "private";
    store(A, key);
    const Redoubt__SharedKey *shared = describe(A, B, NULL);
    const size_t len = redoubt__shared_key__pack(shared, packed);
    const uint8_t *material = describe(A, B, &nothing)->materials[0]->plaintext.data;

    assert_null(memmem(packed, len, "private", strlen("private")));
    assert_null(memmem(packed, len, key->versions[0]->wrapped.data, KEYRING_KEY));
    assert_null(memmem(packed, len, material, KEYRING_KEY));
    for (int region = 0; region < REGIONS; region++) {
        assert_null(memmem(records[region].data, records[region].len, material, KEYRING_KEY));
    }
}

static void a_primary_is_deleted_after_its_replicas(void **state) {
    const struct record backup = records[C];
    Redoubt__Key *key = load(A);

    key->state = REDOUBT__KEY_STATE__KEY_PENDING_REPLICA_DELETION;
    FIELD_SET(key, pending_window_days, 9);
    store(A, key);
    records[B].len = records[C].len = 0;
    exchange(A, B);
    assert_false(load(A)->has_deletion_ms);
    exchange(A, C);
    assert_int_equal(load(A)->deletion_ms, now_ms + 9LL * DAY_MS);
    records[C] = backup;
    exchange(C, A);
    assert_int_equal(load(A)->state, REDOUBT__KEY_STATE__KEY_PENDING_REPLICA_DELETION);
}

enum { STEPS = 150, RUNS = 40 };

static void random_step(struct rng *rng, bool restores, struct record backups[REGIONS]) {
    const int region = (int)rng_below(rng, REGIONS);
    const int other = (region + 1 + (int)rng_below(rng, REGIONS - 1)) % REGIONS;
    const unsigned choice = (unsigned)rng_below(rng, 40);
    const Redoubt__Key *key = load(region);

    now_ms += (int64_t)rng_below(rng, 5) - 2; /* clocks also go back */
    if (choice < 22) {
        exchange_partly(region, other, 1 + (unsigned)rng_below(rng, 4));
    } else if (choice < 31) {
        advance(region);
    } else if (choice < 36 && kms_is_primary(key, names[region]) && !kms_pending_version(key)) {
        begin_rotation(region);
    } else if (choice == 36) {
        take_over(region);
    } else if (choice == 37) {
        backups[region] = records[region];
    } else if (choice == 38 && restores && region != C) { /* one region keeps all material */
        records[region] = backups[region];
    }
}

/* Without restores, every region can decrypt every ciphertext at once. With restores, it can when
 * the regions have exchanged their states. */
static void random_histories_lose_no_material(void **state) {
    struct rng rng = {fresh_seed()};
    size_t rotations = 0;

    for (int run = 0; run < RUNS; run++) {
        static struct record backups[REGIONS];
        struct ciphertext made[STEPS];
        create_keys();
        memcpy(backups, records, sizeof(backups));
        for (int step = 0; step < STEPS; step++) {
            random_step(&rng, run % 2 == 1, backups);
            made[step] = encrypt_in(step % REGIONS);
            for (int region = 0; run % 2 == 0 && region < REGIONS; region++) {
                assert_true(decrypts_in(region, &made[step]));
            }
        }
        settle_all();
        for (int region = 0; region < REGIONS; region++) {
            assert_int_equal(kms_shared_digest(load(region)), kms_shared_digest(load(A)));
            for (int step = 0; step < STEPS; step++) {
                assert_true(decrypts_in(region, &made[step]));
            }
        }
        rotations += load(A)->n_rotations;
        arena_fini(&arena);
        arena_init(&arena, 1024 * 1024 * 1024);
    }
    assert_true(rotations > RUNS);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(a_replica_is_enabled_only_when_the_primary_lists_it),
        TEST(a_rotation_waits_for_every_region),
        TEST(a_removed_region_is_not_waited_for),
        TEST(only_the_primary_begins_a_rotation_that_is_due),
        TEST(a_restored_primary_rotates_without_replacing_material),
        TEST(different_material_under_one_number_is_refused),
        TEST(a_sender_must_prove_that_it_has_the_key),
        TEST(only_shared_state_leaves_a_region),
        TEST(a_primary_is_deleted_after_its_replicas),
        TEST(random_histories_lose_no_material),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
