/* The steps that restore_plan.c and import_plan.c share while they plan one secret.
 *
 * The first error is kept in plan->code, and later steps produce no command. */
#ifndef API_RESTORE_PLAN_H
#define API_RESTORE_PLAN_H

#include "api/restore/restore_plan.h"
#include "crypto/digest.h"
#include "state/commands/secret_ops.h"
#include "storage/groups/group_role.h"
#include "storage/vault.h"

struct plan {
    const struct restore_context *context;
    const Redoubt__PastSecret *past;
    const Redoubt__Secret *then; /* the secret in the backup, or in the source of an import */
    Redoubt__Secret *now;        /* owned: this region's secret with the same name, or NULL */
    Redoubt__SecretRef ref;      /* the secret that the commands change */
    struct group_lookup group;   /* owned: the failover group of the secret's name */
    Redoubt__Quotas quotas;
    const char *kms_key_id; /* the KmsKeyId that the secret will have; NULL for the default key */
    char *key;              /* owned: the resolved KMS key, or NULL before it is needed */
    struct restore_commands *commands;
    size_t steps; /* the number of commands planned; a dry run counts them too */
    struct restore_row *row;
    enum errc code;
    struct err *err;

    /* Only a restore uses these members. */
    struct past_version *versions; /* owned: an entry for each version of `then` */
    struct past_version *current;  /* the entry with AWSCURRENT, or NULL */
    struct stages stages;          /* the labels after the commands planned so far */
    char left[RESTORE_NOTE / 4];   /* a list of the settings that differ, and stay as they are */

    /* Only an import uses these members. */
    bool names_other_arn;           /* the policy names the secret by another region's ARN */
    char stand_in[LIMIT_ALIAS + 1]; /* the alias that can stand for the source's key */
};

#define PLAN_COMMAND(plan, command)                                                                \
    ((command).ref = &(plan)->ref, (command).has_now_ms = true,                                    \
     (command).now_ms = (plan)->context->now_ms)

/* Loads this region's secret into plan->now. plan->ref then identifies that secret, or the incoming
 * secret if this region has none. */
void plan_begin(struct plan *plan);
/* Frees what the plan owns, and returns its error. */
MUSTCHECK enum errc plan_end(struct plan *plan);
/* Records `code` with its default message, unless the code is OK or the plan has failed already. */
void plan_check(struct plan *plan, enum errc code);
/* Sets the outcome RESTORE_REFUSED, with the reason as the row's note. */
#define plan_refuse(plan, ...)                                                                     \
    ((plan)->row->outcome = RESTORE_REFUSED, restore_row_note((plan)->row, __VA_ARGS__))
/* Returns false, and records the refusal in plan->row, if the secret belongs to a failover group
 * and this region may not change it. */
bool plan_may_change(struct plan *plan);
/* Appends the command, unless this is a dry run. */
void plan_add(struct plan *plan, enum command_type type, const ProtobufCMessage *command);

struct vault_place plan_place(const struct plan *plan, const char *version_id);
/* Returns NULL if the request has no value for this version. */
const Redoubt__WireValue *plan_find_value(const struct plan *plan, const char *version_id);
/* Returns whether the stored version `present` contains `value`, by comparing digests. */
bool plan_holds(struct plan *plan, const Redoubt__Version *present,
                const Redoubt__WireValue *value);
/* Returns the homes and guards that the restored secret gets, or NULL. */
Redoubt__Grouped *plan_regions(const struct plan *plan);
/* Returns the region for which plan->kms_key_id counts as named, or NULL for this region. */
const char *plan_naming_region(const struct plan *plan);
/* Resolves plan->kms_key_id into plan->key. Does nothing if plan->key is already set. */
void plan_resolve_key(struct plan *plan);
/* Returns true if the key with this resolved id can encrypt and decrypt the secret's values. */
bool plan_can_use_key(struct plan *plan, const char *key);
/* Returns false if plan->kms_key_id names a customer key that is missing or cannot be used. */
bool plan_key_is_usable(struct plan *plan);
/* Returns true if no other key than plan->kms_key_id decrypts the stored version `present`. */
bool plan_key_guards(struct plan *plan, const Redoubt__Version *present);
/* Returns true in the dry run of an undo that makes plan->kms_key_id usable first. */
bool plan_key_returns(const struct plan *plan);
#define PLAN_NO_FALLBACK "is disabled or missing, and secrets never fall back to the default key."
/* Refuses a secret that exists, because it needs a key that cannot be used. */
void plan_refuse_key(struct plan *plan, const char *key);
/* Encrypts `value`, unless this is a dry run. The result borrows `version_id` and `digest`. The
 * caller must free the result's `sealed` field. */
Redoubt__NewValue plan_seal(struct plan *plan, const char *version_id,
                            const Redoubt__WireValue *value, uint8_t digest[DIGEST_SIZE]);

/* Returns true if the version's former key (storage/former_keys.h) is a customer key. */
bool plan_keeps_former_key(const Redoubt__Version *version);
/* Finds the key for a version that keeps its former key. *ret is borrowed, and is NULL if the
 * version goes under the secret's key. Returns false, with a note in the row, if this region or
 * another member of the secret's failover group lacks the former key. */
bool plan_find_former_key(struct plan *plan, const Redoubt__Version *version, const char **ret);
/* Works like plan_seal, but uses `key` from plan_find_former_key unless that is NULL. The result
 * also borrows from `version`. */
Redoubt__NewValue plan_seal_version(struct plan *plan, const Redoubt__Version *version,
                                    const char *key, const char *version_id,
                                    const Redoubt__WireValue *value, uint8_t digest[DIGEST_SIZE]);

/* The regions to which a command adds replicas. */
struct plan_targets {
    Redoubt__ReplicaTarget items[LIMIT_REPLICAS];
    Redoubt__ReplicaTarget *ptrs[LIMIT_REPLICAS];
    size_t n;
};
/* Appends a target, which borrows `region` and `kms_key_id`. The list must not be full. */
void plan_add_target(struct plan_targets *targets, char *region, char *kms_key_id);
/* Returns whether the secret's failover group replicates it to the region without a link of this
 * region: the region is a member, or another member feeds it. */
bool plan_group_serves(const struct plan *plan, const char *region);
/* Returns whether the secret has a replication link to the region, even a failed one. */
bool plan_has_link(struct plan *plan, const char *region);

/* A restore plans the secret's settings with these functions. They add a setting that they leave
 * alone to plan->left. */

/* Finds the regions that had a replica at the restored time, and are to get one again. */
void plan_find_targets(struct plan *plan, struct plan_targets *ret);
/* Plans the resource policy. If the secret exists, it also plans the tags and the replicas. */
void plan_restore_access(struct plan *plan);
/* Plans the rotation. The secret's labels must have been planned. */
void plan_restore_rotation(struct plan *plan);

#endif
