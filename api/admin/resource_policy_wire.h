/* The JSON of the administrator's requests about resource policies. Pure; any thread. */
#ifndef API_ADMIN_RESOURCE_POLICY_WIRE_H
#define API_ADMIN_RESOURCE_POLICY_WIRE_H

#include "api/access/lockout.h"
#include "base/limits.h"
#include "model/json_struct.h"

#define LOCKOUT_LIST_PATH  "/v1/resource-policies/lockouts"
#define POLICY_REMOVE_PATH "/v1/resource-policies/remove"

struct lockout_row {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char primary_region[LIMIT_REGION_NAME + 1]; /* "" unless the secret is a replica */
    bool denies_reads;
    char why[LOCKOUT_WHY];
};

struct lockout_page {
    struct lockout_row rows[LIMIT_BATCH_ITEMS];
    size_t n;
    char next[LIMIT_ACCOUNT + 1 + LIMIT_NAME + 1]; /* "after" of the next page; "" on the last */
};

struct policy_removal {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1];
    char *policy; /* owned (wipe_free): the removed document; NULL if the secret had none */
};

extern const struct json_struct lockout_row_json, lockout_page_json, policy_removal_json;

#endif
