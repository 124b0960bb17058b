/* The parts of KMS's operations that deal with multi-Region keys. Results live in the arena. */
#ifndef API_KMS_OP_KMS_REGIONS_H
#define API_KMS_OP_KMS_REGIONS_H

#include "api/kms/op_kms.h"
#include "net/peer_client.h"
#include "replication/key_exchange.h"

#define KMS_REGION(X, wire) X(STR, region, wire, F_REQ, 1, 32, &kms_region_rule)
extern const struct str_rule kms_region_rule;

struct kms_site kms_site_of(struct op_context *context);
/* Replaces a multi-Region key by a copy that storage/kms_regions.h can change. */
MUSTCHECK enum errc kms_make_changeable(struct op_context *context, Redoubt__Key **key);
/* Like kms_find_enabled, for a change of the key's rotation. It refuses a replica key, and makes a
 * primary key changeable. */
MUSTCHECK enum errc kms_find_rotatable(struct op_context *context, const void *in,
                                       Redoubt__Key **ret);
/* Like kms_put, after a change of the rotation settings. */
MUSTCHECK enum errc kms_put_rotation(struct op_context *context, Redoubt__Key *key,
                                     struct op_command *ret);
/* Fails with ERR_KMS_UNSUPPORTED, because the key is not a primary key. */
MUSTCHECK enum errc kms_refuse_replica(struct op_context *context, const Redoubt__Key *key);

/* Returns a copy of `context` for the part of a request that concerns `region`, if a failover group
 * owns the key. The group's primary then performs both parts. */
struct op_context kms_context_in(const struct op_context *context, const char *region);

/* --- Requests that another region takes part in --- */

/* Refuses a region that cannot have a key that is related to a key of this region. */
MUSTCHECK enum errc kms_check_region(struct op_context *context, const char *region);
/* Asks `region` to merge the shared state of `key`, with the material that `known` lacks. Unless
 * `in` is NULL, that region also performs its part of the request. */
MUSTCHECK enum errc kms_call_region(struct op_context *context, const char *region,
                                    const Redoubt__Key *key, const Redoubt__Key *known,
                                    const void *in, struct op_command *ret);
/* Reads the outcome of kms_call_region, and merges it into `key`. *ret is the other region's shared
 * state. A refusal by that region becomes the error. */
MUSTCHECK enum errc kms_merge_answer(struct op_context *context, const char *region,
                                     Redoubt__Key *key, const Redoubt__Key **ret);

/* The part of an operation that runs in the other region. It authorizes context->caller, and builds
 * a KEY_PUT. `shared` is valid, and comes from the region `from`. */
typedef enum errc kms_remote_fn(struct op_context *context, const void *in, const char *from,
                                const Redoubt__SharedKey *shared, struct op_command *ret);
kms_remote_fn kms_create_replica, kms_take_over;

/* --- The encoding of messages: {"document": BASE64} --- */

/* Returns NULL if memory runs out. */
const char *key_exchange_encode(struct arena *arena, const Redoubt__KeyExchange *message);
/* Decodes the value of "document". Returns NULL if it is malformed, or if memory runs out. */
Redoubt__KeyExchange *key_exchange_decode(struct arena *arena, const char *document);
/* Decodes the response to a call about `n` keys, or explains why there is none. */
MUSTCHECK enum errc key_exchange_response(struct arena *arena, const struct peer_call *call,
                                          size_t n, Redoubt__KeyExchange **ret, struct err *err);

#endif
