/* Fetches this node's root key, seals and unseals the node, and follows root key changes.
 *
 * A thread queries the key source (crypto/root_key/root_source.h), retrying on failure, and unseals
 * the keyring with the region's root key. The Root record (record.proto) in the replicated state
 * identifies that key. Until the record exists, a root key is accepted if it decrypts a stored KMS
 * key.
 *
 * On the leader, the thread also writes the first Root record. After a root key change, it rewraps
 * the KMS keys and the identity directory's secrets in batches. A sealed leader transfers the
 * leadership to an unsealed voter. */
#ifndef CLUSTER_ROOT_KEY_ROOT_KEY_MANAGER_H
#define CLUSTER_ROOT_KEY_ROOT_KEY_MANAGER_H

#include "base/errc.h"
#include "base/mailbox.h"
#include "base/world.h"
#include "cluster/raft/node.h"
#include "crypto/keyring.h"
#include "crypto/root_key/recovery_key.h"
#include "crypto/root_key/root_source.h"
#include "net/peer_client.h"
#include "storage/engine/engine.h"

#include <stdbool.h>
#include <stdint.h>

struct root_key_manager;

/* Holds a node's root keys for the lifetime of the process, so that nobody has to enter them again
 * when the server reinitializes itself without exiting. */
struct root_key_cache;
struct root_key_cache *root_key_cache_new(void); /* NULL without memory */
void root_key_cache_free(struct root_key_cache *cache);

struct root_key_manager_options {
    const char *region; /* all members are borrowed and must outlive the manager */
    const struct root_source *source;
    struct root_key_cache *cache;
    struct keyring *keyring;
    struct engine *engine;
    struct node *node;
    struct peer_client *peers;
    const struct world *world;
};

/* Does not start the thread. Returns owned; NULL without memory. */
struct root_key_manager *root_key_manager_new(const struct root_key_manager_options *options);
/* Starts the thread. If the root key is in a file or in the cache, this first tries to unseal. */
void root_key_manager_start(struct root_key_manager *manager);
/* Asks the thread to stop, without waiting. Any thread. Stop, join and free accept NULL. */
void root_key_manager_stop(struct root_key_manager *manager);
/* Waits for the thread to end; later requests are refused. Call node_stop and peer_client_close
 * first, because they complete the calls that the thread may be waiting for. */
void root_key_manager_join(struct root_key_manager *manager);
void root_key_manager_free(struct root_key_manager *manager);

enum { ROOT_WHY = 512 };

struct root_key_status {
    bool is_sealed;
    bool is_closed;     /* sealed by an operator: the source is not queried until the next unseal */
    char why[ROOT_WHY]; /* the last error, or "" */
    size_t n_roots;     /* number of root keys that this node holds */
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID];
    bool is_named; /* the region has a Root record, and `in_force` is the key id in it */
    uint8_t in_force[KEYRING_ROOT_ID];
    uint64_t keys;   /* number of KMS keys. The next two counts are set only on an unsealed node. */
    uint64_t behind; /* KMS keys and directory secrets that a previous root key wraps */
    uint64_t lost;   /* KMS keys and directory secrets that no held root key decrypts */
};

/* Fills `is_named`, `in_force`, `keys`, `behind` and `lost` from the store and the keyring. It
 * needs no running server, because it uses only `region`, `keyring`, `engine` and `world` of
 * `options`. */
void root_key_look(const struct root_key_manager_options *options, struct root_key_status *ret);

enum root_ask_kind {
    ROOT_LOOK,   /* query the source again and report the status */
    ROOT_UNSEAL, /* unseal with the key text in `typed` */
    ROOT_SEAL,
    ROOT_RECOVERY /* encrypt the root keys to `recovery_key`; the status gets only their ids */
};
struct root_ask {
    struct message message; /* used by the manager while the request is pending */
    enum root_ask_kind kind;
    const char *typed; /* `typed` and `recovery_key` are borrowed until done_cb */
    const struct recovery_key *recovery_key;
    /* Called once, on the manager's thread, if root_key_manager_ask returned OK. Must not block. */
    void (*done_cb)(struct root_ask *ask);
    void *arg;
    /* Filled before done_cb. */
    enum errc code;
    struct root_key_status status;
    /* ROOT_RECOVERY: the encrypted root keys, in the order of `status.ids`. The caller frees
     * them. */
    struct buf sealed[KEYRING_ROOTS];
};
/* Queues `ask`. After OK, the manager owns it until `done_cb`. Errors: ERR_BUSY, or ERR_UNAVAILABLE
 * while the manager is stopping. Any thread. */
MUSTCHECK enum errc root_key_manager_ask(struct root_key_manager *manager, struct root_ask *ask);

#endif
