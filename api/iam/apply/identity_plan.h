/* Compares a document of accounts, users, roles and policies with the directory, and makes the
 * changes that it asks for.
 *
 *   {"accounts": {"111122223333": {
 *       "name": "payments",
 *       "policies": {"read": {"document": {...}, "path", "description", "tags"}},
 *       "users": {"alice": {"path": "/", "tags": {"team": "a"}, "permissions_boundary": ARN,
 *                           "policies": {"own": {...}}, "attached": [ARN or name, ...]}},
 *       "roles": {"deploy": {"trust": {...}, "description", "max_session": 3600, and as a user}}}}}
 *
 * What is not named is left alone, or goes with IDENTITY_PRUNE: then an account that is named is
 * what the document says of it. null removes; a list is the whole list. Access keys are in no
 * document: a user's go with the user. The manual is docs/access.md. */
#ifndef API_IAM_APPLY_IDENTITY_PLAN_H
#define API_IAM_APPLY_IDENTITY_PLAN_H

#include "api/operations/pending_changes.h"
#include "base/buf.h"
#include "base/errc.h"
#include "base/quotas.h"
#include "base/world.h"
#include "crypto/keyring.h"

enum identity_how {
    IDENTITY_PRUNE = 1,
    IDENTITY_NEW = 2, /* the accounts must not be there yet */
    /* A part of a document that has more (api/iam/apply/identity_parts.h): with IDENTITY_PRUNE
     * for each entry that it names, while the others stay. */
    IDENTITY_PART = 4,
};

/* What decisions rest on. Borrowed. */
struct identity_ground {
    const struct view *view;
    const struct world *world;
    struct keyring *keyring;
    const struct quotas *quotas;
    const char *region;
    struct peer_regions *regions; /* the others; NULL: none */
    int64_t now_ms;
};

/* Everything is checked here; pending_changes_command then has the one command that does it, or
 * none. Appended to `changes` (look at its `failed`): [{"change": "+", "-" or "~", "account",
 * "kind", "name", "members": [...]}], the last for "~"; to `removed`, likewise, accounts that go, a
 * line each, which have no secrets in this region. Errors: ERR_MALFORMED for the document's form,
 * else what the operations of IAM say; the sentence begins with the place in the document. Worker
 * threads; borrows. */
MUSTCHECK enum errc identity_plan(const struct identity_ground *ground, const char *document,
                                  size_t len, unsigned how, struct pending_changes *pending,
                                  struct buf *changes, struct buf *removed, struct err *err);

#endif
