/* The ciphertext of an access key is bound to the key's owner from level 8 on, and older keys keep
 * working. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "storage/directory_seal.h"

static char id[] = "AKIAEXAMPLE", account[] = "123456789012", other_account[] = "210987654321";
static char alice[] = "alice", bob[] = "bob", root[] = "root";
static uint8_t text[] = "the secret of an access key";

struct fixture {
    struct keyring *keyring;
    Redoubt__AccessKey key;
    Redoubt__DirectoryEntry entry;
    struct buf stored;
};

static int setup(void **state) {
    static const uint8_t root_key[KEYRING_KEY] = {1};
    static struct fixture f;

    f.keyring = keyring_new(root_key, "us-east-1", world_system());
    redoubt__access_key__init(&f.key);
    f.key.id = id;
    f.key.account = account;
    f.key.user = alice;
    redoubt__directory_entry__init(&f.entry);
    f.entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    f.entry.access_key = &f.key;
    buf_init(&f.stored, 1024);
    *state = &f;
    return 0;
}

static int teardown(void **state) {
    struct fixture *f = *state;

    buf_fini(&f->stored);
    keyring_free(f->keyring);
    return 0;
}

static void store(struct fixture *f, unsigned level) {
    const struct secret value = {text, sizeof(text)};

    buf_reset(&f->stored);
    assert_int_equal(directory_secret_seal(f->keyring, level, &f->entry, &value, &f->stored), OK);
    f->key.secret = (ProtobufCBinaryData){.len = f->stored.len, .data = f->stored.data};
}

static enum errc open_as(struct fixture *f, char *owner_account, char *user) {
    struct secret value = {NULL, 0};
    enum errc code = OK;

    f->key.account = owner_account;
    f->key.user = user;
    code = directory_secret_open(f->keyring, &f->entry, &value);
    if (code == OK) {
        assert_int_equal(value.len, sizeof(text));
        assert_memory_equal(value.data, text, sizeof(text));
    }
    secret_fini(&value);
    return code;
}

/* Stores the renewed ciphertext. Returns false if nothing had to be renewed. */
static bool renew(struct fixture *f, unsigned level) {
    struct buf renewed;

    buf_init(&renewed, 1024);
    assert_int_equal(directory_secret_renew(f->keyring, level, &f->entry, &renewed), OK);
    if (renewed.len == 0) {
        buf_fini(&renewed);
        return false;
    }
    assert_int_equal(renewed.len, f->stored.len); /* OWN_SEAL requires the same length */
    buf_fini(&f->stored);
    f->stored = renewed;
    f->key.secret.data = renewed.data;
    return true;
}

static void test_a_key_decrypts_only_for_its_owner(void **state) {
    struct fixture *f = *state;

    store(f, LEVEL_OF_OWNED_KEYS);
    assert_int_equal(open_as(f, account, alice), OK);
    assert_int_equal(open_as(f, account, bob), ERR_CRYPTO);
    assert_int_equal(open_as(f, account, NULL), ERR_CRYPTO);
    assert_int_equal(open_as(f, other_account, alice), ERR_CRYPTO);
}

static void test_a_user_named_root_is_not_the_root(void **state) {
    struct fixture *f = *state;

    f->key.user = root;
    store(f, LEVEL_OF_OWNED_KEYS);
    assert_int_equal(open_as(f, account, NULL), ERR_CRYPTO);
}

static void test_former_releases_decrypt_a_key_of_level_7(void **state) {
    struct fixture *f = *state;
    struct secret value = {NULL, 0};

    store(f, LEVEL_OF_OWNED_KEYS - 1);
    assert_false(renew(f, LEVEL_OF_OWNED_KEYS - 1));
    assert_int_equal(
        keyring_open_own(f->keyring, "access key", id, f->stored.data, f->stored.len, &value), OK);
    secret_fini(&value);
}

static void test_an_older_key_works_and_is_bound_once(void **state) {
    struct fixture *f = *state;

    store(f, LEVEL_OF_OWNED_KEYS - 1);
    assert_int_equal(open_as(f, account, alice), OK);
    assert_true(renew(f, LEVEL_OF_OWNED_KEYS));
    assert_false(renew(f, LEVEL_OF_OWNED_KEYS));
    assert_int_equal(open_as(f, account, alice), OK);
    assert_int_equal(open_as(f, account, NULL), ERR_CRYPTO);
}

static void test_a_new_root_key_keeps_the_binding(void **state) {
    struct fixture *f = *state;
    const struct root_keys both = {.n = 2, .keys = {{1}, {2}}};
    const struct root_keys last = {.n = 1, .keys = {{2}}};

    store(f, LEVEL_OF_OWNED_KEYS);
    assert_int_equal(keyring_unseal(f->keyring, &both, 1, NULL, 0), OK);
    assert_true(renew(f, LEVEL_OF_OWNED_KEYS));
    assert_int_equal(keyring_unseal(f->keyring, &last, 0, NULL, 0), OK);
    assert_int_equal(open_as(f, account, alice), OK);
    assert_int_equal(open_as(f, account, bob), ERR_CRYPTO);
}

#define TEST(function) cmocka_unit_test_setup_teardown(test_##function, setup, teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        TEST(a_key_decrypts_only_for_its_owner),        TEST(a_user_named_root_is_not_the_root),
        TEST(former_releases_decrypt_a_key_of_level_7), TEST(an_older_key_works_and_is_bound_once),
        TEST(a_new_root_key_keeps_the_binding),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
