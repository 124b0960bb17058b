#include "api/admin/groups/group_witnesses.h"

#include "model/secret_id.h"
#include "replication/groups/witness_reports.h"

struct str_list group_witnesses_of(struct task *task, const Redoubt__GroupConfig *config) {
    const char **names = arena_alloc(task->arena, (config->n_witnesses + 1) * sizeof(*names));

    for (size_t i = 0; names != NULL && i < config->n_witnesses; i++) {
        names[i] = config->witnesses[i]->region;
    }
    return (struct str_list){.present = names != NULL, .items = names, .n = config->n_witnesses};
}

/* Gives `config` a list of its own that lacks `region`, and has room for one more witness. */
static enum errc copy_without(struct task *task, Redoubt__GroupConfig *config, const char *region) {
    Redoubt__GroupMember **witnesses =
        arena_alloc(task->arena, (config->n_witnesses + 1) * sizeof(Redoubt__GroupMember *));
    size_t n = 0;

    if (witnesses == NULL) {
        return ERR_NO_MEMORY;
    }
    for (size_t i = 0; i < config->n_witnesses; i++) {
        if (strcmp(config->witnesses[i]->region, region) != 0) {
            witnesses[n++] = config->witnesses[i];
        }
    }
    config->witnesses = witnesses;
    config->n_witnesses = n;
    return OK;
}

enum errc group_witness_add(struct task *task, Redoubt__GroupConfig *config, const char *region) {
    Redoubt__GroupMember *witness = arena_alloc(task->arena, sizeof(*witness));

    if (!region_name_is_valid(region) || group_find_member(config, region) != NULL) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "\"%s\" is not the name of a region, or is a full member of the group. A "
                       "witness is a region of its own.",
                       region);
    }
    if (group_count_participants(config) >= LIMIT_GROUP_MEMBERS) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED,
                       "A failover group has at most %d members, witnesses included.",
                       LIMIT_GROUP_MEMBERS);
    }
    if (witness == NULL || copy_without(task, config, region) != OK) {
        return ERR_NO_MEMORY;
    }
    redoubt__group_member__init(witness);
    witness->region = op_lend(region);
    FIELD_SET(witness, is_joining, true);
    config->witnesses[config->n_witnesses++] = witness;
    return OK;
}

enum errc group_witness_remove(struct task *task, Redoubt__GroupConfig *config,
                               const char *region) {
    return group_find_witness(config, region) != NULL
               ? copy_without(task, config, region)
               : err_set(task->err, ERR_INVALID_PARAMETER, "%s is not a witness of the group %s.",
                         region, config->name);
}

const char *group_witness_level_obstacle(struct task *task, const char *region) {
    return arena_printf(task->arena,
                        "%s is below level %d, which a witness needs in every member. Upgrade that "
                        "region, and run `redoubt node raise-level` in it.",
                        region, LEVEL_OF_WITNESSES);
}

bool group_witness_key_is_awaited(struct task *task, const Redoubt__GroupConfig *config) {
    bool has_key = true;

    return config->n_witnesses > 0 &&
           peer_regions_have_witness(task->service->regions, config->witnesses[0]->region) &&
           witness_key_exists(task->view, &has_key) == OK && !has_key;
}

const char *group_witness_obstacle(struct task *task, const char *region) {
    const char *here = task->service->region;
    bool has_key = false;

    if (task_status(task)->level < LEVEL_OF_WITNESSES) {
        return group_witness_level_obstacle(task, here);
    }
    if (!peer_regions_have_witness(task->service->regions, region)) {
        return arena_printf(task->arena,
                            "%s knows no witness %s. Run `redoubt invite --witness`, or `redoubt "
                            "region add --witness` if the witness exists.",
                            here, region);
    }
    return witness_key_exists(task->view, &has_key) == OK && has_key
               ? NULL
               : arena_printf(task->arena,
                              "The identities of %s have no key for witnesses yet. Their home "
                              "creates it when it knows a witness. Check `redoubt status`, and try "
                              "again.",
                              here);
}

static void list_reached(void *arg, const struct peer_region *region) {
    struct buf *names = arg;

    if (region->probes.failures == 0 && !region->probes.is_refused && peer_region_is_peer(region)) {
        buf_printf(names, "%s%s", names->len > 0 ? "," : "", region->name);
    }
}

const char *group_witness_reaches(struct task *task) {
    struct buf names;

    buf_init(&names, LIMIT_PEERS * (LIMIT_REGION_NAME + 1) + 1);
    peer_regions_each(task->service->regions, list_reached, &names);
    return task_keep_text(task, &names);
}

/* Returns a copy of `message` that lives as long as the request. */
static void *keep_copy(struct task *task, const ProtobufCMessage *message) {
    return op_unpack(task->arena, message->descriptor, op_pack(task->arena, message));
}

/* A survey takes the newest configuration and the highest promise from any member. The witness's
 * records therefore pass the same checks as its messages. */
bool group_witness_state_open(struct task *task, struct member_state *state) {
    Redoubt__GroupReport report = REDOUBT__GROUP_REPORT__INIT;
    Redoubt__GroupPeer self = *state->own;
    Redoubt__Group *group = arena_alloc(task->arena, sizeof(*group));
    AUTO(witness_seal_fini) struct witness_seal seal;

    self.region = op_lend(state->region);
    self.epoch = state->group->epoch;
    self.promised = state->group->promised;
    self.version = state->group->config->version;
    FIELD_SET(&report, id, state->group->id);
    report.self = &self;
    report.config = state->group->config;
    witness_seal_init(&seal, task->view, task->service->keyring, report.id);
    const Redoubt__GroupReport *opened = witness_report_open(&seal, &report);
    const Redoubt__GroupReport *kept = opened != NULL ? keep_copy(task, &opened->base) : NULL;

    if (group == NULL || kept == NULL) {
        return false;
    }
    *group = *state->group;
    group->config = kept->config;
    group->epoch = kept->self->epoch;
    group->promised = kept->self->promised;
    group->handover = NULL;
    state->group = group;
    state->own = kept->self;
    state->paused = NULL;
    for (size_t i = 0; i < state->log->n_peers; i++) {
        state->log->peers[i]->promised = NULL;
    }
    return true;
}
