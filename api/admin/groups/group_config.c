/* Creates, updates and deletes failover groups (docs/failover-groups.md). */
#include "api/access/writer.h"
#include "api/admin/groups/group_checks.h"
#include "api/admin/groups/group_mappings.h"
#include "api/admin/groups/group_names.h"
#include "api/admin/groups/group_options.h"
#include "api/admin/groups/group_scope.h"
#include "api/admin/groups/group_witnesses.h"
#include "api/admin_effects.h"
#include "base/shell.h"
#include "model/secret_id.h"
#include "state/commands/groups/group_valid.h"
#include "storage/groups/group_quorum.h"

enum {
    MAPPINGS_TEXT = 8192,         /* both kinds fit into one request; an update can add more */
    MAJORITY_WAIT_MS = 20 * 1000, /* leaves time for two surveys within LIMIT_ADMIN_MS */
    REMOVAL_WAIT_MS = 5 * 1000,
};

/* `regions` is "A,B,C". group_mappings.h describes the mappings. */
#define MAPPINGS_IN(X)                                                                             \
    IN_TEXT(X, keys, F_NONE, MAPPINGS_TEXT) IN_TEXT(X, functions, F_NONE, MAPPINGS_TEXT)
#define NEW_IN(X)    IN_TEXT(X, regions, F_REQ, GROUP_REGIONS_TEXT) IN_ACCOUNT(X)
#define SCOPE_IN(X)  IN_TEXT(X, prefix, F_NONE, LIMIT_NAME) GROUP_KEYS_IN(X)
/* An update keeps the prefix if `prefix` is empty, unless `whole_account` is set. */
#define WIDEN_IN(X)  OP_PLAIN(X, BOOL, whole_account, "whole_account")
#define FORMER_IN(X) OP_PLAIN(X, BOOL, former_keys, "former_keys")
#define MEMBER_IN(X)                                                                               \
    IN_TEXT(X, add_region, F_NONE, LIMIT_REGION_NAME)                                              \
    IN_TEXT(X, remove_region, F_NONE, LIMIT_REGION_NAME)
#define NAMES_IN(X)                                                                                \
    IN_TEXT(X, keep_name, F_NONE, LIMIT_REGION_NAME)                                               \
    IN_TEXT(X, drop_name, F_NONE, LIMIT_REGION_NAME)
#define WITNESS_IN(X) IN_TEXT(X, witness, F_NONE, LIMIT_REGION_NAME)
#define WITNESSES_IN(X)                                                                            \
    IN_TEXT(X, add_witness, F_NONE, LIMIT_REGION_NAME)                                             \
    IN_TEXT(X, remove_witness, F_NONE, LIMIT_REGION_NAME)
#define RESTARTS_IN(X)                                                                             \
    X(BOOL, trusts_restarts, "trusts_restarts", F_KEEPS_FALSE, 0, SHAPE_NO_MAX, NULL)
#define CREATE_IN(X)                                                                               \
    IN_GROUP(X, F_REQ)                                                                             \
    NEW_IN(X)                                                                                      \
    SCOPE_IN(X)                                                                                    \
    MAPPINGS_IN(X)                                                                                 \
    GROUP_OPTIONS_IN(X) IN_HOW(X, F_NONE) WITNESS_IN(X) OP_PLAIN(X, BOOL, forecast, "forecast")
#define UPDATE_IN(X)                                                                               \
    IN_GROUP(X, F_REQ)                                                                             \
    MEMBER_IN(X)                                                                                   \
    NAMES_IN(X)                                                                                    \
    MAPPINGS_IN(X)                                                                                 \
    GROUP_OPTIONS_IN(X)                                                                            \
    RESTARTS_IN(X) IN_HOW(X, F_NONE) SCOPE_IN(X) WIDEN_IN(X) WITNESSES_IN(X) FORMER_IN(X)
#define DELETE_IN(X) IN_GROUP(X, F_REQ) IN_FORCE(X)
#define IN(X)                                                                                      \
    CREATE_IN(X)                                                                                   \
    MEMBER_IN(X) NAMES_IN(X) RESTARTS_IN(X) WIDEN_IN(X) WITNESSES_IN(X) FORMER_IN(X) IN_FORCE(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(create, CREATE_IN)
OP_IN_SUBSET(update, UPDATE_IN)
OP_IN_SUBSET(delete, DELETE_IN)

/* `obstacle_count` also counts the obstacles that are not listed. `is_partial` means that the
 * secrets use more keys or functions than were checked. `turned_off` lists the options that the
 * change turns off although the request does not name them. `low_region` is a member whose level
 * is an obstacle. */
#define NAMED_OUT(X) OUT_MEMBER(X, STR, group) OUT_MEMBER(X, STR, primary)
#define CHANGED_OUT(X)                                                                             \
    NAMED_OUT(X)                                                                                   \
    OUT_MEMBER(X, BOOL, is_changed)                                                                \
    OUT_MEMBER(X, INT, secrets)                                                                    \
    OUT_MEMBER(X, BOOL, is_partial)                                                                \
    OUT_MEMBER(X, INT, obstacle_count)                                                             \
    OUT_LIST(X, obstacles, group_obstacle_shape)                                                   \
    OUT_MEMBER(X, STR, low_region)                                                                 \
    GROUP_OPTIONS_OUT(X) GROUP_NAMES_OUT(X) OUT_MEMBER(X, STRS, turned_off) GROUP_WITNESSES_OUT(X)
#define DELETED_OUT(X) NAMED_OUT(X) OUT_MEMBER(X, BOOL, is_deleted)
#define OUT(X)         CHANGED_OUT(X) OUT_MEMBER(X, BOOL, is_deleted)
DECLARE_SHAPE_STRUCT(out, OUT)
OP_OUT_SUBSET(changed, CHANGED_OUT)
OP_OUT_SUBSET(deleted, DELETED_OUT)

/* The work of these operations. */
struct change {
    struct group_checks checks;
    const Redoubt__GroupConfig *before; /* NULL for a new group */
    const char *turned_off[2];
    uint64_t stamp, until_ms; /* a majority has to reach this stamp before this time */
};

/* --- Building a configuration --- */

/* Returns a copy of `base` whose arrays have room for the limits. `base` may be NULL. */
static Redoubt__GroupConfig *config_new(struct task *task, const Redoubt__GroupConfig *base) {
    static const Redoubt__GroupConfig empty = REDOUBT__GROUP_CONFIG__INIT;
    struct {
        Redoubt__GroupConfig config;
        Redoubt__GroupMember *members[LIMIT_GROUP_MEMBERS];
        Redoubt__GroupMapping *keys[LIMIT_GROUP_MAPPINGS], *functions[LIMIT_GROUP_MAPPINGS];
    } *room = arena_alloc(task->arena, sizeof(*room));

    base = base != NULL ? base : &empty;
    if (room == NULL || base->n_keys > LIMIT_GROUP_MAPPINGS ||
        base->n_functions > LIMIT_GROUP_MAPPINGS) {
        return NULL;
    }
    room->config = *base;
    room->config.members = room->members;
    room->config.keys = room->keys;
    room->config.functions = room->functions;
    for (size_t i = 0; i < base->n_members; i++) {
        room->members[i] = base->members[i];
    }
    for (size_t i = 0; i < base->n_keys; i++) {
        room->keys[i] = base->keys[i];
    }
    for (size_t i = 0; i < base->n_functions; i++) {
        room->functions[i] = base->functions[i];
    }
    return &room->config;
}

static enum errc add_member(struct task *task, Redoubt__GroupConfig *config, const char *region) {
    Redoubt__GroupMember *member = arena_alloc(task->arena, sizeof(*member));

    if (member == NULL) {
        return ERR_NO_MEMORY;
    }
    if (!region_name_is_valid(region) || group_find_participant(config, region) != NULL) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "\"%s\" is not the name of a region, or is named twice. List the members "
                       "as in us-east-1,eu-west-1.",
                       region);
    }
    if (group_count_participants(config) == LIMIT_GROUP_MEMBERS) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED, "A failover group has at most %d members.",
                       LIMIT_GROUP_MEMBERS);
    }
    redoubt__group_member__init(member);
    member->region = op_lend(region);
    member->has_is_joining = member->is_joining = config->n_members > 0;
    config->members[config->n_members++] = member;
    return OK;
}

static struct group_options_in options_of(const struct in *in) {
    return (struct group_options_in){.acks = in->acks,
                                     .automatic = in->automatic,
                                     .preferred = in->preferred,
                                     .reads = in->reads};
}

/* Applies the request's mappings and options. The configuration must have its final members. */
static enum errc complete_config(struct task *task, Redoubt__GroupConfig *config) {
    const struct in *in = task->in;
    struct group_checks *checks = task->work;
    const struct group_options_in options = options_of(in);
    enum errc code = group_mappings_merge(task, config, in->keys, in->functions);

    checks->writer = in->writer;
    checks->is_forecast = in->forecast.value;
    code = code == OK ? group_scope_set_regions(task, checks, in->fixed_regions.value, in->gathers)
                      : code;
    code = code == OK ? group_scope_set_keys(task, checks, in->takes_keys, in->add_keys) : code;
    code = code == OK ? group_options_apply(&options, task->arena, config, task->err) : code;
    /* A group may keep its witness with --acks 1, which is the way out of a lost majority. */
    if (code == OK && !config->acks_majority &&
        (in->witness != NULL ? in->witness : in->add_witness)[0] != '\0') {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "A witness needs --acks majority, because it only serves to form a majority.");
    }
    return code;
}

/* --- Waiting for a majority --- */

/* Returns true if a majority has the primary's configuration, and all changes up to `stamp`. */
static bool majority_is_current(const struct member_state *primary, uint64_t stamp) {
    const Redoubt__Group *group = primary->group;
    size_t n = 1;

    for (size_t i = 0; i < primary->log->n_peers; i++) {
        const Redoubt__GroupPeer *peer = primary->log->peers[i];
        const bool is_current = group_peer_counts(group, peer) && group_peer_agrees(group, peer) &&
                                peer->version == group->config->version &&
                                peer->complete >= stamp && peer->pending == 0;

        n += is_current ? 1 : 0;
    }
    return n >= group_majority(group->config);
}

static task_fn poll_majority;

static enum errc majority_polled(struct task *task) {
    struct change *change = task->work;
    const struct group_survey *survey = task->work;
    const struct member_state *primary = group_survey_state(survey, survey->newest->epoch->region);

    if (group_survey_is_led_by(survey, primary->region) && !primary->log->has_scan &&
        primary->group->config->acks_majority) {
        change->stamp = change->stamp != 0 ? change->stamp : primary->own->cursor;
        if (majority_is_current(primary, change->stamp)) {
            return OK;
        }
    }
    if (world_mono_ms(task->service->world) >= change->until_ms) {
        return err_set(
            task->err, ERR_UNAVAILABLE,
            "The change is saved, but a majority of the group %s does not have it and "
            "all earlier writes yet. A failover could still lose them. To go on waiting, "
            "run: redoubt failover-group update %s --acks majority",
            survey->name, SHELL(survey->name));
    }
    return task_pause(task, GROUP_POLL_MS, poll_majority);
}

static enum errc poll_majority(struct task *task) {
    return group_survey_run(task, majority_polled);
}

/* --- Committing a configuration --- */

static bool widens(const struct in *in) {
    return in->prefix[0] != '\0' || in->whole_account.value;
}

/* `in` must be an update. A removed member may have been the only one besides the primary that has
 * some writes. An adoption with fixed regions keeps pace with the members, so it can outlast a
 * request. */
static bool changes_majority(const struct in *in, const Redoubt__GroupConfig *config) {
    return strcmp(in->acks, "majority") == 0 ||
           (config->acks_majority &&
            (in->remove_region[0] != '\0' || in->remove_witness[0] != '\0' ||
             in->add_keys[0] != '\0' || in->takes_keys.present || in->former_keys.value ||
             (widens(in) && config->fixed_home == NULL)));
}

static enum errc reply_changed(struct task *task) {
    struct change *change = task->work;

    ((struct out *)task->out)->is_changed = op_bool(true);
    /* The other members of a new group are still joining, so its caller waits for their copies. */
    if (change->before == NULL || !changes_majority(task->in, change->checks.config)) {
        return OK;
    }
    change->until_ms = world_mono_ms(task->service->world) + MAJORITY_WAIT_MS;
    change->checks.survey.timeout_ms = GROUP_PROBE_MS;
    change->checks.survey.awaited = change->checks.primary;
    return poll_majority(task);
}

static struct str_list list_turned_off(struct task *task) {
    const struct in *in = task->in;
    struct change *change = task->work;
    struct str_list list = {.present = true, .items = change->turned_off};

    if (change->before != NULL && !change->checks.config->acks_majority) {
        if (change->before->is_automatic && !in->automatic.present) {
            list.items[list.n++] = "automatic";
        }
        if (change->before->reads_linearizable && in->reads[0] == '\0') {
            list.items[list.n++] = "reads";
        }
    }
    return list;
}

static enum errc commit_config(struct task *task) {
    struct group_checks *checks = task->work;
    const struct group_obstacle *first = checks->obstacles.items;
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    *(struct out *)task->out = (struct out){
        .group = checks->survey.name,
        .primary = checks->primary,
        .is_changed = op_bool(false),
        .secrets = {.present = checks->obstacles.present, .value = checks->n_secrets},
        .is_partial = op_bool(checks->is_partial),
        .obstacle_count = op_int(checks->n_obstacles),
        .obstacles = {.present = true, .items = checks->obstacles.items, .n = checks->obstacles.n},
        .low_region = checks->low_region,
        GROUP_OPTIONS_OF(checks->config),
        GROUP_NAMES_OF(checks->config),
        .turned_off = list_turned_off(task),
        .witnesses = group_witnesses_of(task, checks->config)};
    task->record.account = admin_text_or_null(checks->config->account);
    if (admin_how_has(((const struct in *)task->in)->how, "dry-run")) {
        task->record.is_skipped = true;
        return OK;
    }
    if (checks->obstacles.n > 0) {
        (void)err_set(task->err, ERR_INVALID_REQUEST, "Nothing was changed. %s%s", first->reason,
                      checks->n_obstacles > 1 ? " A dry run lists the other obstacles." : "");
        return group_advise_level(task, checks->low_region);
    }
    if (checks->exists) {
        return OK;
    }
    FIELD_SET(&order, kind,
              checks->id != 0 ? REDOUBT__GROUP_ORDER_KIND__GROUP_UPDATE
                              : REDOUBT__GROUP_ORDER_KIND__GROUP_CREATE);
    FIELD_SET(&order, id, checks->id);
    while (order.id == 0) {
        world_random(task->service->world, &order.id, sizeof(order.id));
    }
    order.config = checks->config;
    order.keys = checks->new_keys;
    order.n_keys = checks->n_new_keys;
    order.has_restores_keys = order.restores_keys = checks->restores_keys;
    order.has_adopts = order.adopts = checks->adopts;
    return group_order_send(task, checks->primary, &order, reply_changed);
}

static enum errc check_request(struct task *task) {
    struct in *in = task->in;

    if (!group_name_is_valid(in->group) &&
        (in->add_region == NULL || strcmp(in->group, IDENTITY_GROUP) != 0)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "The name of a failover group consists of letters, digits, - and _ only.");
    }
    if (in->prefix != NULL && in->prefix[0] != '\0' &&
        !op_is_made_of(in->prefix, LETTERS_AND_DIGITS "/_+=.@-!")) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "The prefix is the beginning of a secret's name, without wildcards. It "
                       "consists of letters, digits and /_+=.@-! only.");
    }
    enum errc code =
        in->regions != NULL
            ? group_authorize(task, NULL, in->regions)
            : group_authorize(task, in->group, in->add_region != NULL ? in->add_region : "");

    if (code == OK && in->add_keys != NULL) {
        code = group_scope_authorize(task, in->add_keys, in->group, in->account, in->regions,
                                     in->gathers.value);
    }
    if (code == OK && task->via == VIA_SIGNATURE && in->add_keys != NULL &&
        in->add_keys[0] != '\0') {
        const Redoubt__Writer *writer = writer_of(task->context);

        in->writer = writer != NULL ? op_pack(task->arena, &writer->base) : NULL;
        code = in->writer != NULL ? OK : ERR_NO_MEMORY;
    }
    return code == OK && in->how != NULL ? admin_check_how(task, in->how, "dry-run") : code;
}

/* --- CreateFailoverGroup --- */

/* A group of a whole account takes the new keys by default, if all members can store them. */
static enum errc creation_checked(struct task *task) {
    const struct in *in = task->in;
    struct group_checks *checks = task->work;
    const bool takes_keys = !in->takes_keys.present && in->prefix[0] == '\0' &&
                            checks->lowest_level >= LEVEL_OF_GROUP_KEYS;

    if (takes_keys) {
        FIELD_SET(checks->config, takes_keys, true);
        FIELD_SET(checks->config, owns_keys, true);
    }
    if (checks->lowest_level >= LEVEL_OF_FORMER_KEYS) {
        FIELD_SET(checks->config, marks_former_keys, true);
    }
    return commit_config(task);
}

static enum errc create_group(struct task *task) {
    const struct in *in = task->in;
    struct group_checks *checks = task_work_new(task, sizeof(struct change), NULL);
    Redoubt__GroupConfig *config = config_new(task, NULL);
    char *regions = arena_strdup(task->arena, in->regions);
    enum errc code = OK;

    if (checks == NULL || config == NULL || regions == NULL) {
        return ERR_NO_MEMORY;
    }
    config->name = op_lend(in->group);
    config->account = op_lend(in->account);
    config->prefix = op_lend(in->prefix);
    FIELD_SET(config, version, 1);
    FIELD_SET(config, created_ms, task->context->now_ms);
    config->has_trusts_restarts = config->trusts_restarts =
        task_status(task)->level >= LEVEL_OF_TRUSTED_RESTARTS;
    while (code == OK && regions != NULL) {
        code = add_member(task, config, strsep(&regions, ","));
    }
    if (code == OK && config->n_members < 2) {
        code = err_set(task->err, ERR_INVALID_PARAMETER,
                       "A failover group needs at least two regions, as in us-east-1,eu-west-1.");
    }
    code =
        code == OK && in->witness[0] != '\0' ? group_witness_add(task, config, in->witness) : code;
    if (code != OK) {
        return code;
    }
    checks->survey.name = in->group;
    checks->config = config;
    checks->primary = config->members[0]->region;
    code = complete_config(task, config);
    return code == OK ? group_checks_run(task, creation_checked) : code;
}

static enum errc check_create(struct task *task) {
    struct in *in = task->in;

    if (in->account[0] == '\0') {
        in->account = arena_strdup(task->arena, admin_default_account(task->service));
    }
    if (in->account == NULL) {
        return ERR_NO_MEMORY;
    }
    if (in->forecast.value && !admin_how_has(in->how, "dry-run")) {
        return err_set(task->err, ERR_INVALID_PARAMETER, "A forecast must be a dry run.");
    }
    if (!account_is_valid(in->account)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "A failover group belongs to one account. Name its twelve digits.");
    }
    return check_request(task);
}

/* A group sends secrets to other regions, where other statements of the policies apply, and its
 * mappings choose their keys and rotation functions. The operations therefore equal root. */
const struct op op_admin_create_failover_group = {
    ADMIN_OP(WRITE, "CreateFailoverGroup", "POST /v1/groups/create", FOR_ADMINISTRATORS),
    .summary = "Create a failover group whose primary is the first of `regions`. If `how` is "
               "dry-run, only list the obstacles. With `forecast`, ignore the account's groups",
    .in = &create_shape,
    .out = &changed_shape,
    .equals_root = true,
    .effects = EFFECTS(ON_ANY("ReplicateSecretToRegions", NULL)),
    .admin.check = check_create,
    .admin.run = create_group,
};

/* --- UpdateFailoverGroup --- */

/* Advises to move the primary to a member that answers and has every secret, if there is one. */
static enum errc advise_move(struct task *task, enum advice_kind kind, const char *command) {
    const struct group_survey *survey = task->work;

    for (size_t i = 0; i < survey->n; i++) {
        const struct member_state *state = &survey->states[i];

        if (state->group != NULL && state->group->has_copy && !state->group->is_leaving &&
            state->log->failed == 0 &&
            group_find_member(survey->newest->config, state->region) != NULL &&
            strcmp(state->region, survey->newest->epoch->region) != 0) {
            const bool has_name = !config_is_of_identities(survey->newest->config);

            return err_advise(task->err, kind, task->service->region, "%s --to %s%s%s", command,
                              state->region, has_name ? " --group " : "",
                              has_name ? survey->name : "");
        }
    }
    return task->err->code;
}

static enum errc remove_member(struct task *task, Redoubt__GroupConfig *config,
                               const char *region) {
    const struct group_checks *checks = task->work;
    size_t n = 0;

    if (group_find_member(config, region) == NULL) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       group_find_witness(config, region) != NULL
                           ? "%s is a witness of the group %s. Remove it with --remove-witness."
                           : "%s is not a member of the group %s.",
                       region, config->name);
    }
    if (strcmp(region, checks->primary) == 0) {
        (void)err_set(task->err, ERR_INVALID_REQUEST, "%s is the primary of the group %s.", region,
                      config->name);
        return advise_move(task, ADVICE_NEEDS_OTHER_PRIMARY, "switchover");
    }
    if (config->n_members == 2) {
        (void)err_set(task->err, ERR_INVALID_REQUEST,
                      "A failover group needs at least two regions. Add another region first.");
        return err_advise(task->err, ADVICE_LAST_TWO_MEMBERS, task->service->region,
                          "failover-group delete %s", config->name);
    }
    for (size_t i = 0; i < config->n_members; i++) {
        if (strcmp(config->members[i]->region, region) != 0) {
            config->members[n++] = config->members[i];
        }
    }
    config->n_members = n;
    return OK;
}

/* A member that does not answer has told the primary whether it has the level. */
static bool has_level(const struct member_state *primary, const struct member_state *state,
                      const char *region) {
    const Redoubt__GroupPeer *peer = group_peer(primary->log, region);

    return state->group != NULL ? state->level >= LEVEL_OF_MAJORITIES
                                : peer != NULL && peer->has_is_recovering;
}

/* Checks the present members before the group begins to use the options, or to need a majority. */
static enum errc check_new_options(struct task *task) {
    const struct change *change = task->work;
    const struct group_survey *survey = task->work;
    const Redoubt__GroupConfig *config = change->checks.config;
    const struct member_state *primary = group_survey_state(survey, change->checks.primary);
    size_t answering = 0, storing = 0, recovered = 0;

    if (change->before->acks_majority || !group_options_are_used(config)) {
        return OK;
    }
    for (size_t i = 0; i < group_count_participants(config); i++) {
        const Redoubt__GroupMember *member = group_participant(config, i);
        const struct member_state *state = group_survey_state(survey, member->region);

        if (group_find_participant(change->before, member->region) != NULL &&
            !has_level(primary, state, member->region)) {
            const char *obstacle = group_level_obstacle(task, member->region);

            if (obstacle == NULL) {
                return ERR_NO_MEMORY;
            }
            (void)err_set(task->err, ERR_INVALID_REQUEST, "Nothing was changed. %s", obstacle);
            return group_advise_level(task, member->region);
        }
        answering += state->group != NULL ? 1 : 0;
        if (!member->is_joining && state->group != NULL && state->log->failed == 0) {
            storing++;
            recovered += group_is_recovering(state->group, state->log) ? 0 : 1;
        }
    }
    /* A restarted member recovers in a moment if all members answer. */
    const size_t ready =
        answering >= group_count_participants(change->before) ? storing : recovered;
    const size_t needed = group_majority(config) > 1 ? group_majority(config) : 2;

    if (config->acks_majority && ready < needed) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "Nothing was changed, because writes would stop. --acks majority needs %zu "
                       "members of the group %s that answer and have every secret, and it has %zu. "
                       "See: redoubt failover-group show %s",
                       needed, config->name, ready, SHELL(config->name));
    }
    return OK;
}

/* A region that is a member already is no error, so that the command can be repeated. */
static enum errc change_members(struct task *task, Redoubt__GroupConfig *config) {
    const struct in *in = task->in;
    struct group_checks *checks = task->work;

    if (in->add_region[0] != '\0' && group_find_member(config, in->add_region) == NULL) {
        checks->newcomer = in->add_region;
        return add_member(task, config, in->add_region);
    }
    if (in->add_witness[0] != '\0' && group_find_witness(config, in->add_witness) == NULL) {
        return group_witness_add(task, config, in->add_witness);
    }
    if (in->remove_witness[0] != '\0') {
        return group_witness_remove(task, config, in->remove_witness);
    }
    return in->remove_region[0] != '\0' ? remove_member(task, config, in->remove_region) : OK;
}

/* The primary refuses to remove a voter until a majority has confirmed the current configuration.
 * The confirmation takes a round trip after every update or takeover, so a removal waits for up to
 * REMOVAL_WAIT_MS. The first call starts that time. */
static bool removal_must_wait(struct task *task, const struct member_state *primary) {
    struct change *change = task->work;
    const Redoubt__GroupConfig *wanted = change->checks.config;
    const uint64_t now_ms = world_mono_ms(task->service->world);

    change->until_ms = change->until_ms != 0 ? change->until_ms : now_ms + REMOVAL_WAIT_MS;
    return now_ms < change->until_ms && wanted->acks_majority &&
           group_removed_voter(change->before, wanted) != NULL &&
           !group_may_change_voters(primary->group, primary->log, primary->region);
}

static task_fn update_surveyed;

static enum errc survey_again(struct task *task) {
    return group_survey_run(task, update_surveyed);
}

static enum errc update_surveyed(struct task *task) {
    const struct in *in = task->in;
    struct group_checks *checks = task->work;
    enum errc code = OK;

    checks->primary = checks->survey.newest->epoch->region;
    if (!group_survey_state(&checks->survey, checks->primary)->answers &&
        checks->survey.awaited == NULL) {
        checks->survey.awaited = checks->primary;
        return survey_again(task);
    }
    if (!group_survey_is_led_by(&checks->survey, checks->primary)) {
        (void)err_set(task->err, ERR_INVALID_REQUEST,
                      "Only the primary can change the group %s, and %s does not answer as its "
                      "primary. Try again later.",
                      in->group, checks->primary);
        return advise_move(task, ADVICE_PRIMARY_SILENT, "failover");
    }
    const struct member_state *primary = group_survey_state(&checks->survey, checks->primary);
    const Redoubt__Group *group = primary->group;
    const struct group_names_change names = {.removed = in->remove_region,
                                             .kept = in->keep_name,
                                             .dropped = in->drop_name,
                                             .primary = primary->region,
                                             .primary_level = (unsigned)primary->level};

    checks->id = group->id;
    ((struct change *)task->work)->before = group->config;
    checks->config = config_new(task, group->config);
    if (checks->config == NULL) {
        return ERR_NO_MEMORY;
    }
    if (config_is_of_identities(group->config)) {
        FIELD_SET(checks->config, is_customized, true);
    }
    code = change_members(task, checks->config);
    code = code == OK ? group_names_apply(task, &names, checks->config) : code;
    if (code == OK && in->trusts_restarts.present) {
        if (!group->config->has_trusts_restarts && primary->level >= LEVEL_OF_OLD_GROUP_MARKS) {
            FIELD_SET(checks->config, predates_names, true);
        }
        FIELD_SET(checks->config, trusts_restarts, in->trusts_restarts.value);
        code = task_require_level(task, LEVEL_OF_TRUSTED_RESTARTS, "--trust-restarts");
    }
    code = code == OK && widens(in) ? group_scope_widen(task, checks, in->prefix) : code;
    code = code == OK && in->former_keys.value ? group_scope_restore_keys(task, checks) : code;
    code = code == OK ? complete_config(task, checks->config) : code;
    code = code == OK ? check_new_options(task) : code;
    if (code != OK) {
        return code;
    }
    if (!admin_how_has(in->how, "dry-run") && removal_must_wait(task, primary)) {
        return task_pause(task, GROUP_POLL_MS, survey_again);
    }
    const bool adds_witness = checks->config->n_witnesses > group->config->n_witnesses;

    return checks->newcomer != NULL || checks->adopts || adds_witness
               ? group_checks_run(task, commit_config)
               : commit_config(task);
}

static enum errc survey_then(struct task *task, unsigned timeout_ms, task_fn *then) {
    struct group_checks *checks = task_work_new(task, sizeof(struct change), NULL);

    if (checks == NULL) {
        return ERR_NO_MEMORY;
    }
    checks->survey.name = ((const struct in *)task->in)->group;
    checks->survey.timeout_ms = timeout_ms;
    checks->survey.allows_identities = true;
    return group_survey_run(task, then);
}

/* Only the primary gets more time, so that a primary that reaches nobody is changed quickly. */
static enum errc update_group(struct task *task) {
    return survey_then(task, LIMIT_PEER_CONNECT_MS, update_surveyed);
}

static enum errc check_update(struct task *task) {
    const struct in *in = task->in;
    const struct group_options_in options = options_of(in);
    const int members = (in->add_region[0] != '\0') + (in->remove_region[0] != '\0') +
                        (in->add_witness[0] != '\0') + (in->remove_witness[0] != '\0');
    const int names = (in->keep_name[0] != '\0') + (in->drop_name[0] != '\0');
    const bool changes_scope = widens(in) || in->former_keys.value || in->takes_keys.present ||
                               in->add_keys[0] != '\0' || in->fixed_regions.value ||
                               in->gathers.present;

    if (changes_scope && (members > 0 || strcmp(in->group, IDENTITY_GROUP) == 0 ||
                          (in->prefix[0] != '\0' && in->whole_account.value))) {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "An update that changes the prefix or the KMS keys needs a group of secrets, "
            "names at most one prefix, and adds or removes no region.");
    }
    if (names > 1) {
        return err_set(task->err, ERR_INVALID_PARAMETER, "An update keeps or drops one name.");
    }
    if (members > 1 ||
        (members + names == 0 && in->keys[0] == '\0' && in->functions[0] == '\0' &&
         !changes_scope && !in->trusts_restarts.present && !group_options_are_given(&options))) {
        return err_set(
            task->err, ERR_INVALID_PARAMETER,
            "An update adds one region, removes one region, or changes mappings or options.");
    }
    if (strcmp(in->group, IDENTITY_GROUP) == 0 &&
        (members + names > 0 || in->keys[0] != '\0' || in->functions[0] != '\0' ||
         in->reads[0] != '\0')) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "The group " IDENTITY_GROUP " takes its members from a failover group of "
                       "its home, and has no mappings and no --reads.");
    }
    return check_request(task);
}

const struct op op_admin_update_failover_group = {
    ADMIN_OP(WRITE, "UpdateFailoverGroup", "POST /v1/groups/update", FOR_ADMINISTRATORS),
    .summary =
        "Add or remove one member or witness of a failover group, keep or drop the name of a "
        "former member, "
        "widen its prefix, add KMS keys to it, or change its options or its mappings of keys and "
        "functions",
    .in = &update_shape,
    .out = &changed_shape,
    .equals_root = true,
    .effects = EFFECTS(ON_ANY("ReplicateSecretToRegions", NULL),
                       ON_ANY("RemoveRegionsFromReplication", NULL)),
    .admin.check = check_update,
    .admin.run = update_group,
};

/* --- DeleteFailoverGroup --- */

static const char *find_failed_member(const struct group_survey *survey) {
    for (size_t i = 0; i < survey->n; i++) {
        const struct member_state *state = &survey->states[i];

        for (size_t k = 0; state->group != NULL && k < state->own->n_names; k++) {
            if (state->own->names[k]->failure == REDOUBT__VERDICT__VERDICT_DENIED_THERE) {
                return state->region;
            }
        }
    }
    return NULL;
}

static enum errc delete_surveyed(struct task *task) {
    const struct in *in = task->in;
    const struct group_survey *survey = task->work;
    const char *primary = survey->newest->epoch->region;
    const char *here = task->service->region;
    const bool is_led = group_survey_is_led_by(survey, primary);
    Redoubt__GroupOrder order = REDOUBT__GROUP_ORDER__INIT;

    *(struct out *)task->out =
        (struct out){.group = in->group,
                     .primary = primary,
                     .is_deleted = op_bool(is_led || survey->newest->config->is_deleted)};
    task->record.account = survey->newest->config->account;
    if (survey->newest->config->is_deleted) {
        return OK;
    }
    if (!is_led && (!in->force.value || group_survey_state(survey, here)->group == NULL)) {
        (void)err_set(task->err, ERR_INVALID_REQUEST,
                      "Only the primary can delete the group %s, and %s does not answer as its "
                      "primary. With --force, a member leaves the group by itself.",
                      in->group, primary);
        return advise_move(task, ADVICE_PRIMARY_SILENT, "failover");
    }
    const char *failed = is_led && !in->force.value ? find_failed_member(survey) : NULL;

    if (failed != NULL) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "%s cannot store some secrets of the group %s, and their ordinary replicas "
                       "could get the default KMS key. Correct the failures that `redoubt "
                       "failover-group show` lists, remove that member first, or add --force.",
                       failed, in->group);
    }
    FIELD_SET(&order, kind,
              is_led ? REDOUBT__GROUP_ORDER_KIND__GROUP_DELETE
                     : REDOUBT__GROUP_ORDER_KIND__GROUP_LEAVE);
    FIELD_SET(&order, id, survey->newest->id);
    return group_order_send(task, is_led ? primary : here, &order, task_done);
}

static enum errc delete_group(struct task *task) {
    return survey_then(task, GROUP_PATIENT_MS, delete_surveyed);
}

const struct op op_admin_delete_failover_group = {
    ADMIN_OP(WRITE, "DeleteFailoverGroup", "POST /v1/groups/delete", FOR_ADMINISTRATORS),
    .summary = "Delete a failover group, and leave ordinary primaries and replicas. With `force`, "
               "this region leaves a group whose primary does not answer",
    .in = &delete_shape,
    .out = &deleted_shape,
    .effects = EFFECTS(ON_ANY("RemoveRegionsFromReplication", NULL)),
    .admin.check = check_request,
    .admin.run = delete_group,
};
