/* Gets this node its root key, and looks after it: sealed and unsealed, and the change of the
 * region's root key.
 *
 * A thread asks the source (crypto/root_key/root_source.h), again and again while it fails, and
 * unseals the keyring with what is the region's root key; which one that is says the state
 * (record.proto, Root; in a region that has no such record yet, a KMS key has to open). It notices
 * when another one becomes the region's. In the leader it names the root key for the first time,
 * gives KMS keys and secrets of the directory that lie under the one before to the one in force, a
 * batch a command, and while this node is sealed hands over to a voter that is not. */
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

/* The root keys that a node was given, for as long as the process lives. When the server starts
 * again in the same process, nobody has to type them again. */
struct root_key_cache;
struct root_key_cache *root_key_cache_new(void); /* NULL without memory */
void root_key_cache_free(struct root_key_cache *cache);

struct root_key_manager_options {
    const char *region; /* all borrowed for the root key manager's life */
    const struct root_source *source;
    struct root_key_cache *cache;
    struct keyring *keyring;
    struct engine *engine;
    struct node *node;
    struct peer_client *peers;
    const struct world *world;
};

/* Without its thread. Returns owned; NULL without memory. */
struct root_key_manager *root_key_manager_new(const struct root_key_manager_options *options);
/* Has looked once when it returns, unless the source may take its time. */
void root_key_manager_start(struct root_key_manager *manager);
/* Nothing new is begun. Does not wait. Takes NULL too, as the two below. Any thread. */
void root_key_manager_stop(struct root_key_manager *manager);
/* After node_stop and peer_client_close, which answer what is under way: the thread has ended, and
 * whoever asks is refused. */
void root_key_manager_join(struct root_key_manager *manager);
void root_key_manager_free(struct root_key_manager *manager);

enum { ROOT_WHY = 512 };

/* How it stands with this node's root keys. */
struct root_key_status {
    bool is_sealed;
    bool is_closed;     /* by hand: the source is not asked until somebody unseals the node */
    char why[ROOT_WHY]; /* of what went wrong last; "" */
    size_t n_roots;     /* that this node has */
    uint8_t ids[KEYRING_ROOTS][KEYRING_ROOT_ID];
    bool is_named; /* the state says which is in force: */
    uint8_t in_force[KEYRING_ROOT_ID];
    uint64_t keys; /* of KMS, with all their versions; the rest only where it is unsealed */
    uint64_t
        behind;    /* of them and of the directory's secrets, that lie under another one of ours */
    uint64_t lost; /* and that none of ours opens */
};

/* What lies in a store under which root keys, where no server runs on it: `is_named`, `in_force`,
 * `keys`, `behind` and `lost`, by the keyring as it is. Of the options only region, keyring, engine
 * and world count. */
void root_key_look(const struct root_key_manager_options *options, struct root_key_status *ret);

enum root_ask_kind {
    ROOT_LOOK,   /* read the source again, and tell */
    ROOT_UNSEAL, /* with `typed` */
    ROOT_SEAL,
    ROOT_RECOVERY /* this node's root keys, sealed to `recovery_key`; of the status only their ids
                   */
};
struct root_ask {
    struct message message; /* the root key manager's while it is pending */
    enum root_ask_kind kind;
    const char *typed; /* borrowed until done, as the next one */
    const struct recovery_key *recovery_key;
    /* The root key manager's thread, exactly once after root_key_manager_ask returned OK; only
     * passes on. */
    void (*done_cb)(struct root_ask *ask);
    void *arg;
    /* Filled before done_cb. */
    enum errc code;
    struct root_key_status status;
    struct buf sealed[KEYRING_ROOTS]; /* ROOT_RECOVERY: in the order of the ids; the caller's */
};
/* Takes the ask when OK. ERR_BUSY, ERR_UNAVAILABLE (stopping). Any thread. */
MUSTCHECK enum errc root_key_manager_ask(struct root_key_manager *manager, struct root_ask *ask);

#endif
