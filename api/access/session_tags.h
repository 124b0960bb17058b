/* Builds a new session's tags from the calling session's transitive tags and the tags in the
 * request or identity token. A session tag overrides a user or role tag with the same key
 * (api/access/signer.c).
 *
 * Tag keys are case-insensitive. All results live in the request's arena. Worker threads. */
#ifndef API_ACCESS_SESSION_TAGS_H
#define API_ACCESS_SESSION_TAGS_H

#include "api/access/session.pb-c.h"
#include "api/operations/op.h"

#define STS_TAG(X)                                                                                 \
    X(STR, key, "Key", F_REQ, 1, LIMIT_TAG_KEY, &sts_tag_key_rule)                                 \
    X(STR, value, "Value", F_REQ, 0, LIMIT_TAG_VALUE, &sts_tag_value_rule)

DECLARE_SHAPE_STRUCT(sts_tag, STS_TAG)

extern const struct str_rule sts_name_rule;    /* for session names and source identities */
extern const struct str_rule sts_tag_key_rule; /* validates tag keys */
extern const struct str_rule sts_tag_value_rule;

/* All pointers are borrowed. */
struct sts_tags {
    const struct sts_tag *items;
    size_t n;
    const char *const *transitive; /* keys of the tags that are passed on in role chaining */
    size_t n_transitive;
};

/* Fails with ERR_VALIDATION if a key starts with "aws:", is repeated, or is already inherited from
 * the calling session, or if a transitive key has no tag. */
MUSTCHECK enum errc sts_tags_fill(struct op_context *context, const struct sts_tags *tags,
                                  Redoubt__Session *session);

#endif
