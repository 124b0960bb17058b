#include "replication/groups/group_audit.h"

#include "base/check.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/metrics.h"
#include "storage/groups/groups.h"

#include <inttypes.h>
#include <stdio.h>

enum { NUMBER_TEXT = 21, REQUEST_ID = 16 + 3 * NUMBER_TEXT };

static const struct {
    const char *name;
    enum metric_value place;
} causes[] = {
    [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_RESTART] = {"restart", METRIC_CAUSE_RESTART},
    [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_SWITCHOVER] = {"switchover", METRIC_CAUSE_SWITCHOVER},
    [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_FAILOVER] = {"failover", METRIC_CAUSE_FAILOVER},
    [REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC] = {"automatic", METRIC_CAUSE_AUTOMATIC},
};

static void audit_home(const struct region_auditor *auditor, const Redoubt__GroupTakeover *takeover,
                       const char *id, const char *cause) {
    const char *home = takeover->epoch->region;
    const uint64_t epoch = (uint64_t)takeover->epoch->began_ms;
    char number[NUMBER_TEXT];
    const struct region_event_detail details[] = {
        {"group", IDENTITY_GROUP},
        {"formerHome", takeover->former},
        {"home", home},
        {"source", home},
        {"epoch", number},
        {"cause", cause},
        {"forced", takeover->is_forced ? "true" : NULL},
    };

    (void)snprintf(number, sizeof(number), "%" PRIu64, epoch);
    region_auditor_write(auditor, &(struct region_event){.name = "IdentityHomeMoved",
                                                         .request_id = id,
                                                         .time_ms = takeover->time_ms,
                                                         .details = details,
                                                         .n_details = ARRAY_LEN(details)});
    if (takeover->cause == REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC) {
        LOG_WARN(
            "directory.automatic_move", F_STR("from", takeover->former), F_STR("to", home),
            F_STR("source", home), F_U64("epoch", epoch), F_STR("group", IDENTITY_GROUP),
            F_STR("detail",
                  "the home of the identities could not serve, so this region has taken over"));
    }
    LOG_INFO("directory.move", F_STR("to", home), F_U64("epoch", epoch),
             F_STR("detail", "this region is the home of the identities"));
}

void group_audit_takeover(const struct region_auditor *auditor, const Redoubt__Group *group,
                          const Redoubt__GroupTakeover *takeover) {
    const Redoubt__GroupEpoch *epoch = takeover->epoch;
    const size_t cause = (size_t)takeover->cause;
    const bool is_automatic = takeover->cause == REDOUBT__GROUP_CAUSE__GROUP_CAUSE_AUTOMATIC;
    char number[NUMBER_TEXT];
    char id[REQUEST_ID];

    CHECK(cause < ARRAY_LEN(causes) && causes[cause].name != NULL);
    const struct region_event_detail details[] = {
        {"group", group->config->name}, {"formerPrimary", takeover->former},
        {"newPrimary", epoch->region},  {"epoch", number},
        {"cause", causes[cause].name},  {"forced", takeover->is_forced ? "true" : NULL},
    };

    (void)snprintf(number, sizeof(number), "%" PRIu64, epoch->number);
    (void)snprintf(id, sizeof(id), "Takeover-%016" PRIx64 "-%" PRIu64 "-%" PRId64, group->id,
                   epoch->number, epoch->began_ms);
    if (config_is_of_identities(group->config)) {
        audit_home(auditor, takeover, id, causes[cause].name);
        return;
    }
    region_auditor_write(auditor, &(struct region_event){.name = "FailoverGroupTakeover",
                                                         .account = group->config->account,
                                                         .request_id = id,
                                                         .time_ms = takeover->time_ms,
                                                         .details = details,
                                                         .n_details = ARRAY_LEN(details)});
    LOG_AT(is_automatic ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, "group.takeover",
           F_STR("group", group->config->name), F_STR("from", takeover->former),
           F_STR("to", epoch->region), F_U64("epoch", epoch->number),
           F_STR("cause", causes[cause].name));
    metric_add_at(METRIC_GROUP_TAKEOVERS, causes[cause].place, 1);
}
