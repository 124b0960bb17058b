#include "net/node_proof.h"

#include "base/bytes.h"
#include "base/wipe.h"

struct proof {
    uint8_t root_id[KEYRING_ROOT_ID];
    uint8_t mac[DIGEST_SIZE];
};

/* Computes the HMAC of `call` with the root key `root_id`, or with the active root key if `root_id`
 * is NULL. Returns false if the keyring does not have that key. */
static bool compute(struct keyring *keyring, const uint8_t *root_id, const struct proven_call *call,
                    struct proof *ret) {
    uint8_t head[2 * sizeof(uint64_t)];
    const struct digest_piece pieces[] = {{head, sizeof(head)},
                                          {call->target, call->target_len},
                                          {call->body->data, call->body->len}};
    uint8_t key[KEYRING_KEY];

    if (keyring == NULL ||
        keyring_derived_key(keyring, KEYRING_FOR_NODE_PROOFS, root_id, ret->root_id, key) != OK) {
        return false;
    }
    put_be64(head, call->from_node);
    put_be64(head + sizeof(uint64_t), call->target_len);
    digest_hmac_pieces(key, sizeof(key), pieces, ARRAY_LEN(pieces), ret->mac);
    wipe(key, sizeof(key));
    return true;
}

void node_proof_write(struct keyring *keyring, const struct proven_call *call,
                      char out[NODE_PROOF_TEXT + 1]) {
    struct proof proof;

    out[0] = '\0';
    if (compute(keyring, NULL, call, &proof)) {
        hex_encode((const uint8_t *)&proof, sizeof(proof), out);
    }
}

bool node_proof_is_valid(struct keyring *keyring, const struct proven_call *call, const char *proof,
                         size_t len) {
    struct proof given;
    struct proof expected;

    return len == NODE_PROOF_TEXT && hex_decode(proof, len, (uint8_t *)&given, sizeof(given)) &&
           compute(keyring, given.root_id, call, &expected) &&
           digest_equal(given.mac, expected.mac, sizeof(expected.mac));
}
