#include "replication/groups/group_discovery.h"

#include "base/limits.h"
#include "cluster/raft/node.h"
#include "model/levels.h"
#include "replication/wire.h"
#include "state/commands/groups/group_report.h"
#include "state/commands/groups/group_valid.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/group_role.h"
#include "storage/groups/groups.h"

#include <stdio.h>
#include <string.h>

void group_discovery_ask(struct buf *out) {
    Redoubt__WireBatch part = REDOUBT__WIRE_BATCH__INIT;

    FIELD_SET(&part, wants_groups, true);
    (void)wire_append(out, &part.base);
}

static enum errc append_report(const struct view *view, const Redoubt__Group *group,
                               const char *region, const char *asker, struct buf *out) {
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;
    Redoubt__WireVerdicts part = REDOUBT__WIRE_VERDICTS__INIT;
    struct group_report report;
    Redoubt__GroupReport *message = &report.message;
    uint64_t head = 0;
    enum errc code = view_group_log(view, group->id, &log);

    code = code == OK ? view_group_head(view, group->id, &head) : code;
    if (code != OK || log == NULL) {
        return code != OK ? code : ERR_CORRUPT;
    }
    group_report_init(&report, group, log, region, head, asker, NULL);
    part.groups = &message;
    part.n_groups = 1;
    return wire_append(out, &part.base) ? OK : ERR_NO_MEMORY;
}

static void list_names(const Redoubt__GroupConfig *config, char names[REGION_LIST]) {
    for (size_t i = 0; i < config->n_members; i++) {
        region_list_add(names, REGION_LIST, config->members[i]->region);
    }
    for (size_t i = 0; i < config->n_kept_names; i++) {
        region_list_add(names, REGION_LIST, config->kept_names[i]);
    }
}

enum errc group_discovery_answer(const struct view *view, const char *asker, struct buf *out) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    Redoubt__WireVerdicts part = REDOUBT__WIRE_VERDICTS__INIT;
    char names[REGION_LIST] = "";
    enum errc code = view_all_groups(view, &groups);

    for (size_t i = 0; code == OK && groups != NULL && i < groups->n_items; i++) {
        const Redoubt__Group *group = groups->items[i];

        if (!group->is_leaving && group_has_voter(group->config, asker)) {
            code = append_report(view, group, groups->region, asker, out);
        } else if (!group->is_leaving && !config_is_of_identities(group->config) &&
                   group->config->prefix[0] == '\0') {
            list_names(group->config, names);
            part.protected_names = names;
        }
    }
    return code != OK || part.protected_names == NULL || wire_append(out, &part.base)
               ? code
               : ERR_NO_MEMORY;
}

static bool join(struct job *job, Redoubt__GroupReport *report) {
    Redoubt__GroupReceive command = REDOUBT__GROUP_RECEIVE__INIT;

    command.from_region = report->self->region;
    command.report = report;
    FIELD_SET(&command, now_ms, world_wall_ms(job_host(job)->world));
    struct proposal *proposal = proposal_new(COMMAND_GROUP_RECEIVE, &command.base);
    const enum errc code = job_propose(job, proposal);

    proposal_free(proposal);
    return code == OK;
}

bool group_discovery_join(struct job *job, const struct buf *response,
                          char protected_names[REGION_LIST]) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct view *view = view_new(job_host(job)->engine);
    Redoubt__WireVerdicts *answer = NULL;
    struct wire_memory memory;
    unsigned level = 0;
    bool is_done =
        view != NULL && view_level(view, &level) == OK && view_all_groups(view, &groups) == OK;

    view_free(view);
    wire_memory_init(&memory, LIMIT_PEER_DECODE);
    if (!is_done || level < LEVEL_OF_TRUSTED_RESTARTS ||
        wire_read_verdicts(&memory, response->data, response->len, &answer) != OK) {
        return is_done && level > 0;
    }
    for (size_t i = 0; is_done && i < answer->n_groups; i++) {
        Redoubt__GroupReport *report = answer->groups[i];

        if (group_report_is_valid(report) && report->self->refusal == NULL &&
            strcmp(report->self->region, job_peer(job)) == 0 &&
            groups_find_id(groups, report->id) == NULL) {
            is_done = join(job, report);
        }
    }
    if (answer->protected_names != NULL) {
        (void)snprintf(protected_names, REGION_LIST, "%s", answer->protected_names);
    }
    redoubt__wire_verdicts__free_unpacked(answer, &memory.allocator);
    return is_done;
}
