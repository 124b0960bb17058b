/* What the root key manager does in the leader (root_duties.c, root_own.c). Internal to root_*.c.
 */
#ifndef CLUSTER_ROOT_KEY_ROOT_KEY_MANAGER_INNER_H
#define CLUSTER_ROOT_KEY_ROOT_KEY_MANAGER_INNER_H

#include "cluster/root_key/root_key_manager.h"
#include "storage/view.h"

#include <semaphore.h>
#include <stdatomic.h>

struct root_duties {
    const struct root_key_manager_options *options;
    const atomic_bool *stopping;
    sem_t done; /* of the one thing that is waited for */
    uint64_t sweep_at_ms;
    uint64_t bind_at_ms;
    uint8_t swept[KEYRING_ROOT_ID]; /* the root key that was in force then */
};

/* Says for the first time which root key is in force. */
void root_duty_name(struct root_duties *duties);
/* KMS keys and secrets of the directory that lie under another root key of ours, to the one in
 * force. */
void root_duty_wrap(struct root_duties *duties);
/* Binds access keys that were encrypted below LEVEL_OF_OWNED_KEYS to their owners, as soon as the
 * region has that level. */
void root_duty_bind(struct root_duties *duties);
/* Another voter leads that has a root key, if there is one. */
void root_duty_hand_over(struct root_duties *duties);

/* Counts what root_key_status tells of what lies under root keys. */
void root_count_keys(const struct root_key_manager_options *options, struct root_key_status *ret);

/* Returns when it is decided. False: it was not, or refused; somebody tries again. */
bool root_propose(struct root_duties *duties, enum command_type type,
                  const ProtobufCMessage *command);
/* The directory's part of root_duty_wrap: how many secrets it has given to the one in force. */
size_t root_own_seal(struct root_duties *duties);
/* And of root_count_keys. */
void root_own_count(const struct root_key_manager_options *options, const struct view *view,
                    struct root_key_status *ret);

#endif
