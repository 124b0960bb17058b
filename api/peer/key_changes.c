#include "api/peer/key_changes.h"

#include "api/service_event.h"
#include "base/metrics.h"
#include "cluster/scheduler/scheduler.h"
#include "model/partition.h"
#include "storage/groups/groups.h"
#include "storage/vault.h"

#include <stdio.h>
#include <string.h>

enum errc key_change_begin(const struct kms_site *site, const char *key_id,
                           struct key_change *ret) {
    Redoubt__Key *was = NULL;
    const enum errc code = kms_site_read(site, key_id, &was);

    *ret = (struct key_change){
        .account = site->account, .was = was, .key = was != NULL ? kms_site_copy(site, was) : NULL};
    return was != NULL && ret->key == NULL ? err_default(site->err, ERR_NO_MEMORY) : code;
}

static bool shared_has_changed(const struct key_change *change) {
    return kms_shared_digest(change->was) != kms_shared_digest(change->key) ||
           change->was->state != change->key->state;
}

static bool has_changed(const struct key_change *change) {
    bool ret = shared_has_changed(change);

    for (size_t i = 0; !ret && i < change->was->multi_region->n_regions; i++) {
        const Redoubt__KeyRegion *entry = change->was->multi_region->regions[i];
        ret = kms_region_find(change->key, entry->name)->confirmed != entry->confirmed;
    }
    return ret;
}

enum errc key_change_propose(const struct kms_site *site, struct key_change *change) {
    Redoubt__KeyPut put = REDOUBT__KEY_PUT__INIT;

    if (!has_changed(change)) {
        return OK;
    }
    put.account = op_lend(change->account);
    put.key = change->key;
    FIELD_SET(&put, from_revision, change->was->revision);
    FIELD_SET(&put, now_ms, site->now_ms);
    FIELD_SET(change->key, revision, change->was->revision + 1);
    struct proposal *proposal = proposal_new(COMMAND_KEY_PUT, &put.base);

    if (proposal == NULL || !arena_at_end(site->arena, proposal_release, proposal)) {
        return err_default(site->err, ERR_NO_MEMORY);
    }
    change->proposal = proposal;
    return OK;
}

/* Returns the ARN of the caller whose request has led to the change, or NULL. */
static const char *requested_by(const struct key_change *change) {
    const Redoubt__MultiRegion *was = change->was->multi_region;
    const Redoubt__MultiRegion *is = change->key->multi_region;

    if (was->epoch != is->epoch) {
        return is->moved_by;
    }
    if (was->changed_ms != is->changed_ms || change->was->n_versions != change->key->n_versions) {
        return is->changed_by;
    }
    for (size_t i = 0; i < is->n_regions; i++) {
        const Redoubt__KeyRegion *entry = kms_region_find(change->was, is->regions[i]->name);
        if (entry == NULL || entry->generation != is->regions[i]->generation) {
            return is->regions[i]->added_by;
        }
    }
    return NULL;
}

/* The event borrows `arn`, which this function fills. */
static struct service_event event_about(const struct service *service, const char *account,
                                        const char *key_id, char arn[LIMIT_SECRET_ID + 1]) {
    (void)snprintf(arn, LIMIT_SECRET_ID + 1, "arn:%s:kms:%s:%s:key/%s",
                   partition_of_region(service->region), service->region, account, key_id);
    return (struct service_event){.world = service->world,
                                  .service = AWS_KMS,
                                  .name = "SynchronizeMultiRegionKey",
                                  .region = service->region,
                                  .account = account,
                                  .arn = arn,
                                  .time_ms = world_wall_ms(service->world)};
}

void key_change_report_return(const struct service *service, const char *account,
                              const char *key_id) {
    char arn[LIMIT_SECRET_ID + 1];
    const struct service_event event = event_about(service, account, key_id, arn);
    struct buf events;

    if (service->trail != NULL) {
        buf_init(&events, LIMIT_AUDIT_EVENTS);
        service_event_write(&events, &event);
        trail_tell(service->trail, &events);
    }
}

bool key_change_report(const struct service *service, const struct key_change *change) {
    const Redoubt__Key *key = change->key;
    char arn[LIMIT_SECRET_ID + 1];
    struct buf events;

    if (change->proposal == NULL || change->proposal->result == NULL ||
        change->proposal->result->code != OK) {
        return false;
    }
    const Redoubt__KeyVersion *sealing = vault_sealing_version(key);
    const bool is_rotated = sealing->number != vault_sealing_version(change->was)->number;
    struct service_event event = event_about(service, change->account, key->id, arn);

    scheduler_wake(service->scheduler, JOB_KEY_COPIES, NULL);
    event.reason = requested_by(change);
    metric_add(METRIC_JOBS_KEYS_ROTATED, is_rotated && !sealing->on_demand ? 1 : 0);
    if (service->trail == NULL || !shared_has_changed(change)) {
        return true;
    }
    buf_init(&events, LIMIT_AUDIT_EVENTS);
    service_event_write(&events, &event);
    if (is_rotated) {
        event.name = "RotateKey";
        event.rotation = sealing->on_demand ? "ON_DEMAND" : "AUTOMATIC";
        event.reason = NULL;
        service_event_write(&events, &event);
    }
    trail_tell(service->trail, &events);
    return true;
}
