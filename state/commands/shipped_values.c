#include "state/commands/shipped_values.h"

#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "state/commands/valid.h"

#include <string.h>

const Redoubt__NewValue *shipped_value(Redoubt__NewValue *const *values, size_t n, const char *id) {
    for (size_t i = 0; i < n; i++) {
        if (strcmp(values[i]->version_id, id) == 0) {
            return values[i];
        }
    }
    return NULL;
}

bool shipped_values_are_valid(const Redoubt__Secret *secret, Redoubt__NewValue *const *values,
                              size_t n) {
    if (n > secret->n_versions) {
        return false;
    }
    for (size_t i = 0; i < n; i++) {
        const Redoubt__Version *version;
        if (!copied_value_is_valid(values[i])) {
            return false;
        }
        version = version_find(secret, values[i]->version_id);
        if (version == NULL || !version->has_kind || version->kind != values[i]->kind ||
            shipped_value(values, n, values[i]->version_id) != values[i]) {
            return false;
        }
    }
    return true;
}

const Redoubt__Version *shipped_stored(const Redoubt__Secret *base,
                                       const Redoubt__Version *shipped) {
    const Redoubt__Version *version = base == NULL ? NULL : version_find(base, shipped->id);

    return version != NULL && version->has_kind && version->kind == shipped->kind ? version : NULL;
}

void shipped_keep_value(Redoubt__Version *version, const Redoubt__Version *mine) {
    version->has_digest = mine->has_digest;
    version->has_group_stamp = mine->has_group_stamp;
    version->group_stamp = mine->group_stamp;
    bytes_set(&version->digest, &mine->digest);
    version_set_keys(version, NULL);
    text_set(&version->key_id, mine->key_id);
    version_set_former_key(version, mine->former_key);
    if (mine->n_other_key_ids > 0) {
        version->other_key_ids =
            must_calloc(mine->n_other_key_ids, sizeof(*version->other_key_ids));
        for (size_t i = 0; i < mine->n_other_key_ids; i++) {
            version->other_key_ids[version->n_other_key_ids++] = text_dup(mine->other_key_ids[i]);
        }
    }
}

bool shipped_is_missing(Redoubt__NewValue *const *values, size_t n, const Redoubt__Version *version,
                        const Redoubt__Secret *base) {
    return version->has_kind && shipped_value(values, n, version->id) == NULL &&
           shipped_stored(base, version) == NULL;
}

size_t shipped_leave_out_missing(Redoubt__Secret *secret, Redoubt__NewValue *const *values,
                                 size_t n, const Redoubt__Secret *base) {
    const size_t before = secret->n_versions;
    size_t kept = 0;

    for (size_t i = 0; i < before; i++) {
        Redoubt__Version *version = secret->versions[i];
        if (shipped_is_missing(values, n, version, base)) {
            redoubt__version__free_unpacked(version, NULL);
        } else {
            secret->versions[kept++] = version;
        }
    }
    secret->n_versions = kept;
    return before - kept;
}

void shipped_localize(Redoubt__Version *version, const Redoubt__NewValue *value,
                      const Redoubt__Secret *base) {
    static const ProtobufCBinaryData none = {0, NULL};
    const Redoubt__Version *mine = base == NULL ? NULL : version_find(base, version->id);

    if (value != NULL) {
        version_set_value(version, value, version->revision);
    } else if (version->has_kind && mine != NULL) {
        shipped_keep_value(version, mine);
    } else {
        version->has_digest = false;
        bytes_set(&version->digest, &none);
        version_set_keys(version, NULL);
    }
    version->has_last_accessed_day = mine != NULL && mine->has_last_accessed_day;
    version->last_accessed_day = mine != NULL ? mine->last_accessed_day : 0;
}
