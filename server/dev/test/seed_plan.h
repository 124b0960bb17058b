/* Reads a seed file (docs/reference/test-mode.md) and turns it into the calls that load it.
 *
 * The requests are built once, so that a reset only has to send them. They hold the values, in
 * wiped memory. No message quotes a value. */
#ifndef SERVER_DEV_TEST_SEED_PLAN_H
#define SERVER_DEV_TEST_SEED_PLAN_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/wipe.h"

#include <jansson.h>

enum {
    SEED_SECRETS_MAX = 100000,
    SEED_ACCESS_KEYS_MAX = 1000, /* each key takes a call of its own at every reset */
    SEED_KMS_KEYS_MAX = 100,     /* each key takes two calls in every region */
};

/* The deployment that the seed is for. All members are borrowed. */
struct seed_target {
    const char *account;
    const char *const *regions; /* the first one is the default */
    size_t n_regions;
    const char *witness; /* may be NULL */
};

enum seed_call_kind {
    SEED_IDENTITIES,
    SEED_ACCESS_KEY,
    SEED_KMS_KEY, /* the request has only the member "AliasName" */
    SEED_GROUP,
    SEED_SECRETS,
    SEED_ROTATING_SECRETS,
};

struct seed_call {
    enum seed_call_kind kind;
    size_t region;   /* an index into the target's regions */
    json_t *request; /* owned */
    /* The line of the entry in the file. A call with secrets has an array with a line for each. */
    json_t *lines; /* owned */
};

struct seed_plan {
    char *name;       /* owned: the file's name for messages */
    struct buf calls; /* an array of struct seed_call, in the order in which they must be sent */
    /* Only the nodes can check identities. This object maps the places that their messages name,
     * such as "accounts.123456789012.users.ann.path", to lines. */
    json_t *identity_lines; /* owned */
    char
        identity_prefix[32]; /* the place that the file calls "iam"; "" if it has no such section */
};

/* `bytes` is the file's content, and is borrowed. The caller calls seed_plan_fini even after a
 * failure. ERR_INVALID_PARAMETER reports a mistake in the file, and its message begins with
 * `name`. */
MUSTCHECK enum errc seed_plan_read(const char *name, const struct secret *bytes,
                                   const struct seed_target *target, struct seed_plan *ret,
                                   struct err *err);
void seed_plan_fini(struct seed_plan *plan);

static inline size_t seed_plan_count(const struct seed_plan *plan) {
    return plan->calls.len / sizeof(struct seed_call);
}

static inline const struct seed_call *seed_plan_call(const struct seed_plan *plan, size_t index) {
    return (const struct seed_call *)(const void *)plan->calls.data + index;
}

#endif
