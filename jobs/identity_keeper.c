#include "jobs/identity_keeper.h"

#include "api/request.h"
#include "base/log.h"
#include "base/metrics.h"
#include "jobs/witness_key.h"
#include "replication/directory_page.h"
#include "replication/identities/directory_news.h"
#include "replication/identities/directory_survey.h"
#include "state/commands/state.h"
#include "storage/groups/group_quorum.h"
#include "storage/groups/group_role.h"
#include "storage/groups/groups.h"

#include <string.h>

enum {
    PAUSE_MS = 50, /* every change of a group wakes the job, so this limits its rate */
    REST_MS = LIMIT_DIRECTORY_ASK_MS,
    AUTOMATIC_MEMBERS_MIN = 3,
};

/* The records of one round. */
struct round {
    struct job *job;
    const struct service *service;
    Redoubt__Directory *head;
    Redoubt__Groups *groups, *built_in;
    Redoubt__Group *group;  /* the group of the identities, or NULL */
    Redoubt__GroupLog *log; /* present with `group` */
    Redoubt__Group
        *left_model; /* the last record of its model, if this region has left that group */
};

static void round_fini(struct round *round) {
    directory_release(&round->head);
    groups_release(&round->groups);
    groups_release(&round->built_in);
    group_log_release(&round->log);
    group_release(&round->left_model);
}

static enum errc round_read(struct round *round) {
    struct view *view = view_new(round->service->engine);
    enum errc code =
        view != NULL ? directory_head(view, round->service->region, &round->head) : ERR_NO_MEMORY;

    code = code == OK ? view_groups(view, &round->groups) : code;
    code = code == OK ? view_identity_group(view, &round->built_in) : code;
    if (code == OK && round->built_in != NULL) {
        round->group = round->built_in->items[0];
        code = view_group_log(view, round->group->id, &round->log);
        code = code == OK ? view_left_group(view, round->group->config->model, &round->left_model)
                          : code;
    }
    view_free(view);
    return code;
}

static bool propose(const struct round *round, struct proposal *proposal) {
    const enum errc code = job_propose(round->job, proposal);

    proposal_free(proposal);
    return code == OK;
}

/* `config` and `region` are NULL unless the kind needs them. */
static bool order(const struct round *round, Redoubt__GroupOrderKind kind,
                  Redoubt__GroupConfig *config, char *region) {
    Redoubt__GroupOrder command = REDOUBT__GROUP_ORDER__INIT;

    FIELD_SET(&command, kind, kind);
    FIELD_SET(&command, id, round->group != NULL ? round->group->id : 0);
    FIELD_SET(&command, now_ms, world_wall_ms(round->service->world));
    while (command.id == 0) {
        world_random(round->service->world, &command.id, sizeof(command.id));
    }
    command.config = config;
    command.region = region;
    LOG_INFO("directory.group",
             F_STR("order", protobuf_c_enum_descriptor_get_value(
                                &redoubt__group_order_kind__descriptor, (int)kind)
                                ->name));
    return propose(round, proposal_new(COMMAND_GROUP_ORDER, &command.base));
}

/* --- The model --- */

/* An automatic group comes first, and then the present model. Returns NULL if there is no group. */
static const Redoubt__Group *choose_model(const struct round *round) {
    const Redoubt__Group *best = NULL;
    int best_rank = 0;

    for (size_t i = 0; round->groups != NULL && i < round->groups->n_items; i++) {
        const Redoubt__Group *group = round->groups->items[i];
        const int rank = 1 + (group->config->is_automatic ? 2 : 0) +
                         (round->group != NULL && round->group->config->model == group->id);

        if (!group->is_leaving && rank > best_rank) {
            best = group;
            best_rank = rank;
        }
    }
    return best;
}

/* A configuration that borrows from the group's and from the model's. */
struct draft {
    Redoubt__GroupConfig config;
    Redoubt__GroupMember added[LIMIT_GROUP_MEMBERS];
    Redoubt__GroupMember *members[LIMIT_GROUP_MEMBERS], *witnesses[LIMIT_GROUP_MEMBERS];
};

/* Adds `region` as a witness if it is one in `source`, and otherwise as a full member. */
static void draft_add(struct draft *draft, const Redoubt__GroupConfig *source, char *region) {
    Redoubt__GroupConfig *config = &draft->config;
    Redoubt__GroupMember *member = &draft->added[group_count_participants(config)];

    redoubt__group_member__init(member);
    member->region = region;
    config->members = draft->members;
    config->witnesses = draft->witnesses;
    if (group_find_witness(source, region) != NULL) {
        config->witnesses[config->n_witnesses++] = member;
    } else {
        config->members[config->n_members++] = member;
    }
}

static void draft_options(struct draft *draft, const Redoubt__Group *model) {
    Redoubt__GroupConfig *config = &draft->config;

    FIELD_SET(config, model, model->id);
    if (!config->is_customized) {
        FIELD_SET(config, acks_majority, model->config->is_automatic);
        FIELD_SET(config, is_automatic, model->config->is_automatic);
        FIELD_SET(config, trusts_restarts, true);
        config->preferred = model->config->preferred;
        config->n_preferred = model->config->n_preferred;
    }
    config->is_automatic =
        config->is_automatic && group_count_participants(config) >= AUTOMATIC_MEMBERS_MIN;
}

/* Returns the first member of `config` that `other` lacks, or NULL. */
static char *find_extra(const Redoubt__GroupConfig *config, const Redoubt__GroupConfig *other) {
    for (size_t i = 0; i < group_count_participants(config); i++) {
        if (group_find_participant(other, group_participant(config, i)->region) == NULL) {
            return group_participant(config, i)->region;
        }
    }
    return NULL;
}

static bool options_differ(const Redoubt__GroupConfig *a, const Redoubt__GroupConfig *b) {
    bool differ = a->model != b->model || a->acks_majority != b->acks_majority ||
                  a->is_automatic != b->is_automatic || a->n_preferred != b->n_preferred;

    for (size_t i = 0; !differ && i < a->n_preferred; i++) {
        differ = strcmp(a->preferred[i], b->preferred[i]) != 0;
    }
    return differ;
}

/* The options come first, because --acks 1 must not wait for a change of the members. Then one
 * member is added, or else one is removed. */
static bool follow_model(const struct round *round, const Redoubt__Group *model) {
    const Redoubt__GroupConfig *config = round->group->config;
    char *missing = group_count_participants(config) < LIMIT_GROUP_MEMBERS
                        ? find_extra(model->config, config)
                        : NULL;
    const char *extra = missing == NULL ? find_extra(config, model->config) : NULL;
    struct draft draft = {.config = *config};

    draft_options(&draft, model);
    if (!options_differ(&draft.config, config)) {
        if (missing == NULL && extra == NULL) {
            return true;
        }
        draft.config.n_members = draft.config.n_witnesses = 0;
        for (size_t i = 0; i < group_count_participants(config); i++) {
            if (group_participant(config, i)->region != extra) {
                draft_add(&draft, config, group_participant(config, i)->region);
            }
        }
        if (missing != NULL) {
            draft_add(&draft, model->config, missing);
        }
        draft_options(&draft, model);
    }
    return order(round, REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE, &draft.config, NULL);
}

/* A home that has merely lost its model in a restore has no record of leaving it, and waits. */
static bool keep_group(const struct round *round) {
    const Redoubt__Group *model = choose_model(round), *left = round->left_model;
    const bool has_model = model != NULL && model->id == round->group->config->model;
    const bool was_removed = left != NULL && groups_find_id(round->groups, left->id) == NULL;

    if (was_removed && !left->config->is_deleted && round->group->config->is_automatic &&
        (model == NULL || !model->config->is_automatic) &&
        group_has_voter(round->group->config, left->epoch->region)) {
        return order(round, REDOUBT__GROUP_ORDER_KIND__GROUP_SWITCHOVER, NULL, left->epoch->region);
    }
    if (model == NULL) {
        return !was_removed || order(round, REDOUBT__GROUP_ORDER_KIND__GROUP_DELETE, NULL, NULL);
    }
    return !model->has_copy || !model->is_confirmed ||
           !(has_model || was_removed || model->config->is_automatic) || follow_model(round, model);
}

/* --- Creating the group --- */

/* Returns true if every other member of the model follows this home, has the level, and is in no
 * such group. A home that was restored or rebuilt thus never starts a second one. */
static bool members_agree(const struct round *round, const Redoubt__GroupConfig *config) {
    const struct service *service = round->service;
    struct peer_call *calls[LIMIT_GROUP_MEMBERS] = {NULL};
    struct directory_answer answers[LIMIT_GROUP_MEMBERS] = {{.page = NULL}};
    struct directory_site sites[LIMIT_GROUP_MEMBERS] = {directory_site_of_head(
        round->head, service->region, service->identity_home, LEVEL_OF_IDENTITY_GROUP)};

    for (size_t i = 1; i < config->n_members; i++) {
        calls[i] = peer_call_to(config->members[i]->region, DIRECTORY_PATH, WIRE_CONTENT_TYPE);
        if (calls[i] != NULL) {
            directory_ask_write_news(&calls[i]->body, calls[i]->region, NULL,
                                     LEVEL_OF_IDENTITY_GROUP);
            calls[i]->timeout_ms = LIMIT_DIRECTORY_AWAY_MS;
        }
    }
    bool agree = job_call(round->job, calls, config->n_members);

    for (size_t i = 1; agree && i < config->n_members; i++) {
        agree = calls[i] != NULL && peer_call_has_succeeded(calls[i]) &&
                directory_answer_read(&answers[i], calls[i]->region, calls[i]->response.data,
                                      calls[i]->response.len) == OK;
        if (agree) {
            sites[i] = directory_site_of_page(answers[i].page);
            agree = sites[i].level >= LEVEL_OF_IDENTITY_GROUP && !sites[i].is_grouped &&
                    strcmp(sites[i].home, service->region) == 0;
        }
    }
    if (agree) {
        const struct directory_survey survey = directory_survey_of(sites, config->n_members);

        agree = directory_survey_plan(&survey, service->region, 0).kind == DIRECTORY_PLAN_AT_HOME;
    }
    for (size_t i = 1; i < config->n_members; i++) {
        directory_answer_fini(&answers[i]);
        peer_call_free(calls[i]);
    }
    return agree;
}

static bool create_group(const struct round *round) {
    const Redoubt__Directory *head = round->head;
    const char *region = round->service->region;
    const char *setting = round->service->identity_home;
    const Redoubt__Group *model = choose_model(round);
    struct draft draft = {.config = REDOUBT__GROUP_CONFIG__INIT};
    char name[] = IDENTITY_GROUP, nothing[] = "";

    if (model == NULL || strcmp(head->home, region) != 0 || directory_is_moving(head) ||
        strcmp(directory_move(head) != NULL ? head->overridden : region, setting) != 0) {
        return true;
    }
    draft.config.name = name;
    draft.config.account = draft.config.prefix = nothing;
    draft_add(&draft, model->config, head->home);
    for (size_t i = 0; i < group_count_participants(model->config); i++) {
        if (strcmp(group_participant(model->config, i)->region, region) != 0) {
            draft_add(&draft, model->config, group_participant(model->config, i)->region);
        }
    }
    draft_options(&draft, model);
    return members_agree(round, &draft.config) &&
           order(round, REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE, &draft.config, NULL);
}

/* --- The key for witnesses --- */

/* A home that was rebuilt must get its key back, and not create a second one. Outside a group, it
 * therefore asks a peer whether it is still the home. */
static bool is_true_home(const struct round *round) {
    const struct service *service = round->service;
    char after[LIMIT_REGION_NAME + 1] = "", peer[LIMIT_REGION_NAME + 1];

    if (strcmp(round->head->home, service->region) != 0 ||
        directory_awaits_setting(round->head, service->region, service->identity_home)) {
        return false;
    }
    if (round->group != NULL) {
        return group_role(round->group, service->region, NULL) == GROUP_PRIMARY;
    }
    for (peer_regions_next(service->regions, after, peer); peer[0] != '\0';
         peer_regions_next(service->regions, after, peer)) {
        struct draft pair = {.config = REDOUBT__GROUP_CONFIG__INIT};

        draft_add(&pair, &pair.config, round->head->home);
        draft_add(&pair, &pair.config, peer);
        if (service_shares_identities(service, peer) && members_agree(round, &pair.config)) {
            return true;
        }
        memcpy(after, peer, sizeof(after));
    }
    return false;
}

/* --- Every member --- */

/* A changed setting still moves the home. The member that it names takes over. If it names a
 * region outside the group, the primary ends the group, and the settings decide again. */
static bool follow_setting(const struct round *round) {
    const char *region = round->service->region, *setting = round->service->identity_home;
    const bool has_changed = round->head->overridden[0] != '\0';

    if (has_changed && group_is_recovering(round->group, round->log)) {
        return true; /* a restore may only have brought the former setting back */
    }
    if (has_changed && group_find_member(round->group->config, setting) == NULL) {
        return !group_is_led_by(round->group, region) ||
               order(round, REDOUBT__GROUP_ORDER_KIND__GROUP_DELETE, NULL, NULL);
    }
    if (has_changed && strcmp(setting, region) == 0 &&
        !order(round, REDOUBT__GROUP_ORDER_KIND__GROUP_FAILOVER, NULL, NULL)) {
        return false;
    }
    Redoubt__DirectoryFollow command = REDOUBT__DIRECTORY_FOLLOW__INIT;

    command.move = round->head->move;
    command.setting = (char *)(uintptr_t)setting;
    return propose(round, proposal_new(COMMAND_DIRECTORY_FOLLOW, &command.base));
}

/* The copy was last up to date when the primary's latest complete page arrived. */
static void set_metrics(const struct round *round) {
    const Redoubt__GroupPeer *primary = group_peer(round->log, round->group->epoch->region);

    metric_set(METRIC_DIRECTORY_HOME, primary == NULL ? 1 : 0);
    if (primary == NULL) {
        metric_unset(METRIC_DIRECTORY_AGE);
    } else if (round->group->has_copy && round->log->pending == 0 && round->log->complete_ms != 0) {
        const int64_t age_ms = world_wall_ms(round->service->world) - round->log->complete_ms;

        metric_set(METRIC_DIRECTORY_AGE, age_ms > 0 ? age_ms : 0);
    }
}

/* Returns false if something has failed, and must not be repeated at once. */
static bool run_round(struct job *job, const struct service *service) {
    AUTO(round_fini) struct round round = {.job = job, .service = service};

    if (round_read(&round) != OK) {
        return false;
    }
    if (witness_key_is_missing(job_host(job)) && is_true_home(&round)) {
        witness_key_create(job);
    }
    if (round.group == NULL) {
        return create_group(&round);
    }
    if (!round.head->is_grouped) {
        return true; /* the region is leaving the group */
    }
    set_metrics(&round);
    if (strcmp(round.head->overridden, service->identity_home) != 0) {
        return follow_setting(&round);
    }
    return group_role(round.group, service->region, NULL) != GROUP_PRIMARY ||
           round.group->handover != NULL || keep_group(&round);
}

void identity_keeper_job(struct job *job, void *service) {
    bool has_succeeded;

    do {
        has_succeeded = run_round(job, service);
    } while (job_pause(job, has_succeeded ? PAUSE_MS : REST_MS) &&
             job_sleep(job, has_succeeded ? REST_MS : 0));
}
