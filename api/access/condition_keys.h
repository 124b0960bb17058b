/* Computes the condition keys of a request (docs/reference/aws.md 8.2). They come from the tables
 * condition_facts.def and condition_members.def, and from the tags of the caller, the request and
 * the resource. Worker threads. */
#ifndef API_ACCESS_CONDITION_KEYS_H
#define API_ACCESS_CONDITION_KEYS_H

#include "api/access/authorize.h"
#include "model/policy_request.h"

struct condition_keys {
    struct policy_key *items;
    size_t n;
};

/* `role_arn` is the caller's role, or NULL if the caller is not a role session. The keys live in
 * the request's arena. If the arena has failed, they are incomplete and must not be evaluated. */
void condition_keys_tell(struct op_context *context, const struct access_question *question,
                         const char *role_arn, struct condition_keys *ret);

/* Returns false if no request to Secrets Manager ever has this key, such as aws:SourceVpce. */
bool condition_key_is_supplied(const char *name);

/* Returns the encryption context of a KMS request, or NULL. For CreateGrant, this is the context in
 * the constraint. ReEncrypt has a separate context for each of its two actions. */
const struct text_map *condition_encryption(const struct access_question *question);

/* Returns whether the request has the member `wire`. A string's value is put in *ret_text. */
bool condition_member_is_sent(const struct access_question *question, const char *wire,
                              const char **ret_text);

#endif
