/* The rules that failover groups add to authorization (replication/GROUPS.md). A group's secret has
 * an ARN in each member region, and a member does not answer for a secret that it lacks. Worker
 * threads. */
#ifndef API_ACCESS_GROUP_ACCESS_H
#define API_ACCESS_GROUP_ACCESS_H

#include "api/operations/op.h"
#include "model/access.h"

/* This text stands in a key's ARN for an id that only the key's region knows. */
#define GROUP_UNKNOWN_KEY "unknown"

/* Changes *decision to a denial if a Deny statement names the target by its ARN in another member
 * region or under a kept name, in Resource or in a condition on secretsmanager:SecretId. A
 * statement that names only its exceptions, such as one with NotResource, applies only to the
 * signed ARN. A key's alias in a request for another member meets every Deny on a
 * secretsmanager:KmsKeyArn of that member. A write also meets the Denies on the primary's
 * aws:RequestedRegion. A key whose id is GROUP_UNKNOWN_KEY meets every Deny on a key of its region.
 *
 * A key that a group owns meets the Denies that name it in any member: in Resource, or by
 * kms:ViaService, the SecretARN of the encryption context or secretsmanager:KmsKeyArn.
 *
 * In a group with fixed regions, the primary's region does not count, and a request that is signed
 * for a home of the secret or key meets only that region's Denies. */
MUSTCHECK enum errc group_access_narrow(struct op_context *context, const struct op_target *target,
                                        const struct access_policies *policies,
                                        const struct policy_request *request,
                                        struct access_decision *decision);

/* Returns an error with status 503 if this region cannot answer for `secret_id`, and otherwise
 * `outcome`, the result of authorization. A refused caller from another account always gets the
 * refusal, and so learns nothing about the name. */
MUSTCHECK enum errc group_access_check(struct op_context *context, const char *secret_id,
                                       const struct op_target *target, enum errc outcome);

/* Checks a read that has not found a version of context->secret. Returns ERR_RESOURCE_NOT_FOUND, or
 * an error with status 503 if this region knows that its state of the secret is incomplete. */
MUSTCHECK enum errc group_access_not_found(struct op_context *context);

/* Returns the secretsmanager:SecretPrimaryRegion of a group's secret, or NULL. The string lives as
 * long as the request. */
const char *group_access_primary(struct op_context *context, const struct op_target *target);

/* Returns false for a group's key if Denies on its ARNs in other members apply in `region`. */
bool group_key_is_at_home(const Redoubt__Key *key, const char *region);
/* Sets *ret to true if the secret's name belongs to a group with fixed regions. A `name` of NULL
 * stands for the account's KMS keys. */
MUSTCHECK enum errc group_access_is_fixed(struct op_context *context, const char *account,
                                          const char *name, bool *ret);

#endif
