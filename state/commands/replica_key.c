#include "state/commands/replica_key.h"

#include "base/check.h"
#include "base/limits.h"
#include "state/commands/valid.h"
#include "storage/vault.h"

#include <stdlib.h>
#include <string.h>

static Redoubt__ReplicaKey report_of(char *kms_key_id, uint64_t revision, uint64_t choice) {
    Redoubt__ReplicaKey report = REDOUBT__REPLICA_KEY__INIT;

    report.kms_key_id = kms_key_id;
    report.has_revision = report.has_choice = true;
    report.revision = revision;
    report.choice = choice;
    return report;
}

bool replica_key_report(const Redoubt__Secret *replica, Redoubt__ReplicaKey *ret) {
    if (replica->replica_of == NULL || !replica->own_kms_key) {
        return false;
    }
    *ret = report_of(replica->kms_key_id, replica->revision, replica->replica_of->key_choice);
    return true;
}

bool replica_key_is_valid(const Redoubt__ReplicaKey *report) {
    return report != NULL && report->has_revision &&
           text_is_at_most(report->kms_key_id, LIMIT_KMS_KEY_ID);
}

Redoubt__ReplicaKey *replica_key_copy(const Redoubt__ReplicaKey *report) {
    Redoubt__ReplicaKey *copy = malloc(sizeof(*copy));
    char *kms_key_id = report->kms_key_id != NULL ? strdup(report->kms_key_id) : NULL;

    if (copy == NULL || (kms_key_id == NULL && report->kms_key_id != NULL)) {
        free(copy);
        free(kms_key_id);
        return NULL;
    }
    *copy = report_of(kms_key_id, report->revision, report->choice);
    return copy;
}

bool link_take_replica_key(Redoubt__Link *link, const Redoubt__ReplicaKey *report) {
    const Redoubt__ReplicaKey *known = link->replica_key;

    /* A report is stale if the replica has acknowledged a later revision, because that
     * acknowledgement also reported the replica's key. */
    if (!replica_key_is_valid(report) || report->revision < link->acked_revision) {
        return false;
    }
    if (known != NULL &&
        (report->revision < known->revision ||
         (report->revision == known->revision && report->choice <= known->choice))) {
        return false;
    }
    redoubt__replica_key__free_unpacked(link->replica_key, NULL);
    link->replica_key = replica_key_copy(report);
    CHECK(link->replica_key != NULL); /* abort: failing on one node only would fork the state */
    return true;
}

void link_drop_replica_key(Redoubt__Link *link, uint64_t revision) {
    if (link->replica_key != NULL && link->replica_key->revision < revision) {
        redoubt__replica_key__free_unpacked(link->replica_key, NULL);
        link->replica_key = NULL;
    }
}

const char *link_key_name(const Redoubt__Link *link) {
    /* Ignore a key that the replica's region chose before the link's key was last changed. */
    const bool is_chosen =
        link->replica_key != NULL && link->replica_key->revision >= link->reseal_revision;
    const char *name = is_chosen ? link->replica_key->kms_key_id : link->kms_key_id;

    return name != NULL ? name : VAULT_DEFAULT_ALIAS;
}
