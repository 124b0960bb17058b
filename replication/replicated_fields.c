#include "replication/replicated_fields.h"

#include <stdlib.h>

static void version_strip(Redoubt__Version *version) {
    version->has_digest = false;
    version->key_id = NULL;
    version->other_key_ids = NULL;
    version->n_other_key_ids = 0;
    version->has_last_accessed_day = false;
    version->has_group_stamp = false;
    version->former_key = NULL;
}

bool replicated_fields_init(struct replicated_fields *replicated_fields,
                            const Redoubt__Secret *secret) {
    size_t n = secret->n_versions == 0 ? 1 : secret->n_versions;

    replicated_fields->versions = calloc(n, sizeof(*replicated_fields->versions));
    replicated_fields->version_ptrs = calloc(n, sizeof(*replicated_fields->version_ptrs));
    if (replicated_fields->versions == NULL || replicated_fields->version_ptrs == NULL) {
        replicated_fields_fini(replicated_fields);
        return false;
    }
    replicated_fields->secret = *secret;
    replicated_fields->secret.kms_key_id = NULL;
    replicated_fields->secret.has_last_accessed_day = false;
    replicated_fields->secret.replica_of = NULL;
    replicated_fields->secret.promoted_from = NULL;
    replicated_fields->secret.successor = NULL;
    replicated_fields->secret.rotation_work = NULL;
    replicated_fields->secret.has_created_seq = false;
    replicated_fields->secret.has_own_kms_key = false;
    replicated_fields->secret.has_imported_ms = false;
    replicated_fields->secret.link_kms_key_id = NULL;
    replicated_fields->secret.account_link = NULL;
    replicated_fields->secret.group = NULL;
    replicated_fields->secret.account_origin = NULL;
    replicated_fields->secret.versions = replicated_fields->version_ptrs;
    for (size_t i = 0; i < secret->n_versions; i++) {
        replicated_fields->versions[i] = *secret->versions[i];
        version_strip(&replicated_fields->versions[i]);
        replicated_fields->version_ptrs[i] = &replicated_fields->versions[i];
    }
    return true;
}

void replicated_fields_fini(struct replicated_fields *replicated_fields) {
    free(replicated_fields->versions);
    free(replicated_fields->version_ptrs);
    replicated_fields->versions = NULL;
    replicated_fields->version_ptrs = NULL;
}
