/* What owners of KMS keys keep: a ciphertext of today opens for ever, with its key and nowhere
 * else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/bytes.h"
#include "storage/kms.h"
#include "storage/vault.h"

#include <string.h>

#define ACCOUNT "123456789012"
#define KEY_ID  "11111111-2222-4333-8444-555555555555"

static const uint8_t root[KEYRING_KEY] = {1, 2, 3};

/* Made by the first release that had them. */
static const char wrapped[] =
    "096093c6fceb369fdefc46a5f33f02f11f3907659d0287ab6ad11685bfa585b100f389306f0d07a1"
    "f3f8275c4492f8bd56fa164502c7dc9ec9ce56e5";
static const char sealed[] =
    "01030000002431313131313131312d323232322d343333332d383434342d35353535353535353535"
    "3535f8833a0ea887b6f7459bfd1fd6ced058be4ab7cc373ca8b99e306b44f317c2667686baa52dc8"
    "d4f2cf0558baf1116f8bef4a";

static size_t unhex(const char *text, uint8_t *out) {
    size_t len = strlen(text) / 2;

    assert_true(hex_decode(text, strlen(text), out, len));
    return len;
}

static void test_a_ciphertext_opens_for_ever(void **state) {
    struct keyring *keyring = keyring_new(root, "us-east-1", world_system());
    Redoubt__Key key = REDOUBT__KEY__INIT;
    Redoubt__KeyVersion version = REDOUBT__KEY_VERSION__INIT;
    Redoubt__KeyVersion *versions[] = {&version};
    uint8_t material[256];
    uint8_t message[256];
    struct kms_ciphertext parts;
    struct secret plain = {.data = NULL};

    version.has_number = true;
    version.number = 3;
    version.has_wrapped = true;
    version.wrapped = (ProtobufCBinaryData){unhex(wrapped, material), material};
    key.id = (char *)(uintptr_t)KEY_ID;
    key.versions = versions;
    key.n_versions = 1;
    assert_true(kms_ciphertext_read(message, unhex(sealed, message), &parts));
    assert_string_equal(parts.key_id, KEY_ID);
    assert_int_equal(parts.version, 3);
    assert_int_equal(kms_decrypt(keyring, ACCOUNT, &key, "1:a1:b", &parts, &plain), OK);
    assert_int_equal(plain.len, 6);
    assert_memory_equal(plain.data, "secret", 6);
    secret_fini(&plain);
    assert_int_equal(kms_decrypt(keyring, ACCOUNT, &key, "1:a1:c", &parts, &plain), ERR_CRYPTO);
    assert_int_equal(kms_decrypt(keyring, "999999999999", &key, "1:a1:b", &parts, &plain),
                     ERR_CRYPTO);
    parts.version = 2;
    assert_int_equal(kms_decrypt(keyring, ACCOUNT, &key, "1:a1:b", &parts, &plain), ERR_CRYPTO);
    keyring_free(keyring);
}

/* Every beginning of a ciphertext is refused, by whoever looks at it first. */
static void test_what_is_cut_is_refused(void **state) {
    uint8_t message[256];
    size_t len = unhex(sealed, message);
    struct kms_ciphertext parts;

    for (size_t i = 0; i < KMS_HEAD + strlen(KEY_ID) + KEYRING_MESSAGE_OVERHEAD; i++) {
        assert_false(kms_ciphertext_read(message, i, &parts));
    }
    assert_true(kms_ciphertext_read(message, len, &parts));
    message[0] = 2; /* of a release to come */
    assert_false(kms_ciphertext_read(message, len, &parts));
}

static void test_rotation(void **state) {
    struct keyring *keyring = keyring_new(root, "us-east-1", world_system());
    Redoubt__Key *key = NULL;
    int64_t next_ms = 0;
    struct err err;

    assert_int_equal(vault_new_key(keyring, world_system(), ACCOUNT, &key, &err), OK);
    key->created_ms = 1000;
    assert_true(kms_next_rotation(key, &next_ms)); /* the service's own */
    assert_int_equal(next_ms, 1000 + 365LL * 86400000);
    assert_int_equal(kms_rotate(keyring, world_system(), ACCOUNT, key, 5000, false, &err), OK);
    assert_true(kms_next_rotation(key, &next_ms));
    assert_int_equal(next_ms, 5000 + 365LL * 86400000);
    key->is_customers = true;
    assert_false(kms_next_rotation(key, &next_ms));
    for (int i = 2; i < LIMIT_KEY_VERSIONS; i++) {
        assert_int_equal(kms_rotate(keyring, world_system(), ACCOUNT, key, 5000, true, &err), OK);
    }
    assert_int_equal(key->versions[LIMIT_KEY_VERSIONS - 1]->number, LIMIT_KEY_VERSIONS);
    assert_int_equal(kms_rotate(keyring, world_system(), ACCOUNT, key, 5000, true, &err),
                     ERR_KMS_LIMIT_EXCEEDED);
    redoubt__key__free_unpacked(key, NULL);
    keyring_free(keyring);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_ciphertext_opens_for_ever),
        cmocka_unit_test(test_what_is_cut_is_refused),
        cmocka_unit_test(test_rotation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
