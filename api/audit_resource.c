#include "api/audit_resource.h"

#include "api/audit_shape.h"
#include "base/limits.h"
#include "model/partition.h"

#include <string.h>

static const struct kind {
    const char *service;
    const char *thing; /* what stands behind the account */
    const char *type;
} kinds[] = {
    {"secretsmanager:", "secret:", "AWS::SecretsManager::Secret"},
    {"kms:", "key/", "AWS::KMS::Key"},
    {"iam:", "role/", "AWS::IAM::Role"},
    {"rolesanywhere:", "trust-anchor/", "AWS::RolesAnywhere::TrustAnchor"},
    {"rolesanywhere:", "profile/", "AWS::RolesAnywhere::Profile"},
    {"rolesanywhere:", "crl/", "AWS::RolesAnywhere::CRL"},
};

static bool begins(const char *text, const char *begin) {
    return strncmp(text, begin, strlen(begin)) == 0;
}

/* *ret_account, ended by a colon: in arn:PARTITION:SERVICE:REGION:ACCOUNT:THING... */
static const struct kind *kind_of(const char *arn, const char **ret_account) {
    const char *service = arn_behind_partition(arn);
    const char *at = service != NULL ? service : "";

    for (int i = 0; i < 2 && at != NULL; i++) {
        at = strchr(at, ':');
        at = at != NULL ? at + 1 : NULL;
    }
    if (at == NULL || at[strspn(at, "0123456789")] != ':') {
        return NULL;
    }
    *ret_account = at;
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
        if (begins(service, kinds[i].service) && begins(strchr(at, ':') + 1, kinds[i].thing)) {
            return &kinds[i];
        }
    }
    return NULL;
}

void audit_resource_write(struct buf *out, const char *arn) {
    const char *account = NULL;
    const struct kind *kind = arn != NULL ? kind_of(arn, &account) : NULL;

    if (kind == NULL) {
        return;
    }
    buf_printf(out, ",\"resources\":[{\"accountId\":\"%.*s\",\"type\":\"%s\",\"ARN\":",
               (int)strcspn(account, ":"), account, kind->type);
    audit_text_write(out, arn, strlen(arn), LIMIT_SECRET_ID);
    buf_append_str(out, "}]");
}
