/* Finds the failover group that a decoded KMS request concerns (replication/GROUPS.md, "KMS keys").
 * Private to the pipeline. */
#ifndef API_ROUTING_REQUEST_KMS_H
#define API_ROUTING_REQUEST_KMS_H

#include "api/routing/request_coverage.h"
#include "storage/groups/owned_keys.h"

enum kms_subject_kind {
    SUBJECT_REGIONAL, /* the request needs a regional key, or the account has no group for keys */
    SUBJECT_OWNED,    /* the group owns every key that the request names or creates */
    SUBJECT_UNKNOWN,  /* this region lacks a key, an alias or a version that the request names */
    SUBJECT_LIST,     /* the request names no key */
};

struct kms_subject {
    enum kms_subject_kind kind;
    Redoubt__Group *group;     /* borrowed from the groups; NULL for SUBJECT_REGIONAL */
    struct key_item_name item; /* the item that the request reads or changes; "" for a list */
    bool is_foreign_alias;     /* the caller must not learn whether this alias exists */
    bool is_joining;           /* the group has the key, but lacks the signing region's part */
};

/* `groups` may be NULL. */
MUSTCHECK enum errc request_kms_subject(const struct request *request, const struct view *view,
                                        const Redoubt__Groups *groups, struct kms_subject *ret);
/* Returns ERR_NOT_PRIMARY for a request that has waited for the primary in vain. The message names
 * an unfinished `redoubt protect` if that is why the primary cannot serve the key. */
MUSTCHECK enum errc request_kms_refuse_late(struct request *request);

/* These functions do for KMS what their namesakes in request_coverage.h do for secrets. */
MUSTCHECK enum errc request_kms_coverage(const struct request *request, const struct view *view,
                                         enum coverage *ret);
MUSTCHECK enum errc request_kms_group_of_write(struct request *request, const struct view *view,
                                               struct group_lookup *ret, const char **ret_name);
MUSTCHECK enum errc request_kms_check_read(struct request *request, const struct view *view);

#endif
