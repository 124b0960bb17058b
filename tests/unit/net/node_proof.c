/* A node's proof of the root key holds for one caller and one call, also while the key changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "net/node_proof.h"

static uint8_t bytes[] = "a request";
static const struct buf body = {.data = bytes, .len = sizeof(bytes)};
static const struct proven_call call = {7, "/v1/admin", 9, &body};

/* Returns owned. The keyring has one or two root keys, and the first is in force. */
static struct keyring *keyring_of(uint8_t first, uint8_t second) {
    const struct root_keys keys = {.n = second != 0 ? 2 : 1, .keys = {{first}, {second}}};
    struct keyring *keyring = keyring_new_sealed("us-east-1", world_system());

    assert_int_equal(keyring_unseal(keyring, &keys, 0, NULL, 0), OK);
    return keyring;
}

static void test_a_proof_holds_for_one_call(void **state) {
    static const struct buf shorter = {.data = bytes, .len = sizeof(bytes) - 1};
    static const struct proven_call others[] = {
        {8, "/v1/admin", 9, &body}, {7, "/v1/touch", 9, &body}, {7, "/v1/admin", 9, &shorter}};
    struct keyring *keyring = keyring_of(1, 0);
    char proof[NODE_PROOF_TEXT + 1];

    node_proof_write(keyring, &call, proof);
    assert_true(node_proof_is_valid(keyring, &call, proof, strlen(proof)));
    assert_false(node_proof_is_valid(keyring, &call, proof, strlen(proof) - 2));
    for (size_t i = 0; i < ARRAY_LEN(others); i++) {
        assert_false(node_proof_is_valid(keyring, &others[i], proof, strlen(proof)));
    }
    keyring_forget(keyring);
    assert_false(node_proof_is_valid(keyring, &call, proof, strlen(proof)));
    node_proof_write(keyring, &call, proof);
    assert_string_equal(proof, "");
    keyring_free(keyring);
}

static void test_a_former_root_key_counts_until_it_is_removed(void **state) {
    struct keyring *before = keyring_of(1, 2);
    struct keyring *during = keyring_of(2, 1);
    struct keyring *after = keyring_of(2, 0);
    char proof[NODE_PROOF_TEXT + 1];

    node_proof_write(before, &call, proof);
    assert_true(node_proof_is_valid(during, &call, proof, strlen(proof)));
    assert_false(node_proof_is_valid(after, &call, proof, strlen(proof)));
    node_proof_write(during, &call, proof);
    assert_true(node_proof_is_valid(before, &call, proof, strlen(proof)));
    keyring_free(before);
    keyring_free(during);
    keyring_free(after);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_proof_holds_for_one_call),
        cmocka_unit_test(test_a_former_root_key_counts_until_it_is_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
