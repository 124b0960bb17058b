#include "storage/incident.h"

#include "crypto/digest.h"

#include <stdio.h>
#include <string.h>

static void copy_record(const Redoubt__Incident *record, struct incident *ret) {
    *ret = (struct incident){.is_there = true,
                             .is_accepted = record->is_accepted,
                             .started_ms = record->started_ms,
                             .closed_ms = record->closed_ms,
                             .keys_ms = record->keys_ms,
                             .safe_ms = record->safe_ms,
                             .rotate_ms = record->rotate_ms};
    (void)snprintf(ret->stolen, sizeof(ret->stolen), "%s", record->stolen);
    (void)snprintf(ret->regions, sizeof(ret->regions), "%s", record->regions);
    for (size_t i = 0; i < record->n_credentials && i < INCIDENT_CREDENTIALS; i++) {
        ret->credentials[ret->n_credentials++] = record->credentials[i];
    }
    if (record->token_salt.len == sizeof(ret->token_salt)) {
        memcpy(ret->token_salt, record->token_salt.data, sizeof(ret->token_salt));
    }
}

enum errc view_incident(const struct view *view, struct incident *ret) {
    Redoubt__DirectoryEntry *entry = NULL;
    struct directory_name name;

    CHECK(directory_name(&name, DIRECTORY_INCIDENT, "", INCIDENT_ID));
    const enum errc code = view_directory_entry(view, name.text, &entry);

    *ret = (struct incident){.is_there = false};
    if (entry != NULL) {
        copy_record(entry->incident, ret);
    }
    redoubt__directory_entry__free_unpacked(entry, NULL);
    return code;
}

int64_t incident_keys_ms(const struct view *view) {
    struct incident incident;

    return view_incident(view, &incident) == OK ? incident.keys_ms : 0;
}

bool incident_exposes_access_key(const struct incident *incident, const Redoubt__AccessKey *key) {
    return incident->is_there && key->active && key->created_ms < incident->closed_ms;
}

bool incident_exposes_machine(const struct incident *incident, const Redoubt__Machine *machine) {
    return incident->is_there && machine->invited_ms < incident->closed_ms &&
           machine->authority_ms < incident->closed_ms;
}

static bool is_old(const struct incident *incident, const Redoubt__Version *version) {
    return incident->safe_ms == 0 || version->created_ms < incident->safe_ms;
}

/* A new version that repeats an old value is exposed too. */
bool incident_exposes_version(const struct incident *incident, const Redoubt__Secret *secret,
                              const Redoubt__Version *version) {
    if (!incident->is_there || version == NULL || !version->has_kind) {
        return false;
    }
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *other = secret->versions[i];

        if (is_old(incident, other) &&
            (other == version ||
             (other->digest.len > 0 && other->digest.len == version->digest.len &&
              digest_equal(other->digest.data, version->digest.data, other->digest.len)))) {
            return true;
        }
    }
    return false;
}
