/* Managed policies that belong to no account and are there for all:
 * arn:aws:iam::aws:policy/PATH/NAME. Static, pure. */
#ifndef MODEL_AWS_POLICIES_H
#define MODEL_AWS_POLICIES_H

#include <stddef.h>
#include <stdint.h>

#define AWS_POLICY_ARN "arn:aws:iam::aws:policy/"

struct aws_policy {
    const char *name; /* behind its path, if it has one: "job-function/ViewOnlyAccess" */
    const char *id;
    uint32_t version;    /* the only one that is there */
    const char *created; /* ISO 8601 */
    const char *changed; /* when that version came */
    const char *description;
    const char *document; /* a sound one for POLICY_OF_IDENTITY */
};

/* In order of name. */
extern const struct aws_policy aws_policies[];
extern const size_t aws_policies_len;

/* The lowest region level at which every node knows the policy; 0: all releases know it. */
unsigned aws_policy_level(const struct aws_policy *policy);

/* NULL: `arn`, of any partition, is none of theirs. */
const struct aws_policy *aws_policy_find(const char *arn);

#endif
