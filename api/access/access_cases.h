/* Compares who may use a secret or a KMS key today, and after it has joined a failover group with
 * fixed regions. The comparison runs the code that authorizes real requests. Worker threads. */
#ifndef API_ACCESS_ACCESS_CASES_H
#define API_ACCESS_ACCESS_CASES_H

#include "api/operations/op.h"
#include "storage/groups/groups.h"

enum access_use { USE_READ, USE_WRITE, USES };
enum { CASE_REGIONS_MAX = 2 * LIMIT_GROUP_MEMBERS };

/* A secret under one of its keys, or a key by itself, before or after the change. */
struct case_state {
    const Redoubt__Groups *groups;
    const Redoubt__Secret *secret; /* NULL for a key by itself */
    const Redoubt__Key *key;
    const char *regions[CASE_REGIONS_MAX]; /* a caller can sign for these regions */
    size_t n_regions;
    /* These masks have a bit for each of the regions. */
    unsigned replicas;    /* the region only has a replica */
    unsigned by_default;  /* a read there needs the default key */
    unsigned unreadable;  /* a read there needs another key, which this region cannot evaluate */
    unsigned unknown_key; /* the region has a key of its own, which may allow anybody */
    unsigned counterpart; /* such a key decided only about reads, and will allow writes too */
};

struct access_case {
    struct case_state before, after;
    bool has_use[USES];
    const char *name; /* the secret's name, or the key's id */
    /* These ARNs are in the order of after.regions. */
    const char *secret_arns[CASE_REGIONS_MAX], *key_arns[CASE_REGIONS_MAX];
    /* Cases with equal hashes are decided alike, if a caller's policies treat their ARNs alike.
     * `detail` also covers tags and aliases, for callers whose policies look at those. */
    uint64_t kind, detail;
};

/* The cases of a page of secrets or keys. All memory comes from context->arena. */
struct access_cases {
    struct op_context *context;     /* context->account owns the secrets and keys */
    const Redoubt__Groups *present; /* may be NULL */
    const Redoubt__Groups *planned; /* has the account's only group */
    bool takes_keys;                /* the existing keys join that group */
    struct access_case **items;
    size_t n, room;
    struct known_key *keys;
};

/* These functions add nothing for a secret or key that another region answers for, or that the
 * plan leaves as it is. `secret` has all its versions. */
MUSTCHECK enum errc access_cases_add_secret(struct access_cases *cases,
                                            const Redoubt__Secret *secret);
MUSTCHECK enum errc access_cases_add_key(struct access_cases *cases, const Redoubt__Key *key);

/* Sets *ret to a region for which context->caller could sign afterwards, if that caller has the use
 * in no region today. Sets *ret to NULL otherwise. */
MUSTCHECK enum errc access_case_find_gain(const struct op_context *context,
                                          const struct access_case *one, enum access_use use,
                                          const char **ret);

#endif
