#include "api/admin/groups/group_checks.h"

#include "api/admin/groups/group_needs.h"
#include "api/admin/groups/group_options.h"
#include "api/admin/groups/group_scope.h"
#include "api/admin/groups/group_witnesses.h"
#include "base/node_id.h"
#include "base/shell.h"
#include "model/secret_id.h"
#include "state/commands/groups/group_valid.h"
#include "state/commands/state.h"
#include "storage/groups/owned_keys.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    KEY_PAUSE_MS = 50,
    KEY_PAUSES_MAX = 80,
    OBSTACLES_MAX = 100, /* listed by one member; the rest are only counted */
    /* A check reads every secret under the prefix. The primary's check and the others' must both
     * fit into one request. */
    CHECK_MS = LIMIT_ADMIN_MS / 2 - LIMIT_PEER_CONNECT_MS,
};

/* `document` is the group's configuration, and `region` is its primary. `needs` is the list of
 * group_needs.h. */
#define IN(X)                                                                                      \
    IN_ID(X, id, F_NONE)                                                                           \
    IN_REGION(X, F_REQ)                                                                            \
    IN_DOCUMENT(X)                                                                                 \
    IN_TEXT(X, needs, F_UNTOLD, LIMIT_IDENTITY_DOCUMENT)                                           \
    IN_TEXT(X, add_keys, F_NONE, LIMIT_GROUP_NEW_KEYS *LIMIT_ALIAS)                                \
    IN_TEXT(X, writer, F_UNTOLD, LIMIT_IDENTITY_DOCUMENT)                                          \
    OP_PLAIN(X, BOOL, forecast, "forecast")
OP_IN(IN)

#define SHAPE_SELF struct group_obstacle
DEFINE_SHAPE(group_obstacle, GROUP_OBSTACLE)

/* `id` is set if the region is the primary of exactly this group already. The caller checks
 * `level`, because an older release does not see the options in `document`. `needs_former_keys`
 * means that an older release would not understand `needs`. */
#define OUT(X)                                                                                     \
    OUT_LIST(X, obstacles, group_obstacle_shape)                                                   \
    OUT_MEMBER(X, INT, count)                                                                      \
    OUT_MEMBER(X, INT, secrets)                                                                    \
    OUT_MEMBER(X, BOOL, needs_former_keys)                                                         \
    OUT_MEMBER(X, STR, needs)                                                                      \
    OUT_MEMBER(X, BOOL, is_partial) OUT_MEMBER(X, STR, id) OUT_MEMBER(X, INT, level)
OP_OUT(OUT)

/* The check of this region. */
struct member_check {
    struct task *task;
    struct out out;
    struct group_needs needs; /* its list is filled if this region is the primary */
    const Redoubt__Groups *groups;
    unsigned n_pauses;
    char after[LIMIT_NAME + 1];
    unsigned scanned;
    size_t next_function;
    task_fn *then;
};

static void object(struct member_check *check, const char *reason) {
    struct group_obstacle *items = check->out.obstacles.items;

    check->out.count.value++;
    if (check->out.obstacles.n < OBSTACLES_MAX) {
        items[check->out.obstacles.n++] =
            (struct group_obstacle){check->task->service->region, reason};
    }
}

#define OBJECT(check, ...)                                                                         \
    object(check, (check)->out.obstacles.n < OBSTACLES_MAX                                         \
                      ? arena_printf((check)->task->arena, __VA_ARGS__)                            \
                      : NULL)

/* Returns the message of the task's error as the reason of an obstacle, and clears the error. */
static const char *take_error(struct task *task) {
    const char *reason = arena_strdup(task->arena, task->err->message);

    *task->err = (struct err){.code = OK};
    return reason;
}

static bool is_primary(const struct task *task) {
    return strcmp(((const struct group_checks *)task->work)->primary, task->service->region) == 0;
}

static bool is_checked(const struct group_checks *checks, const char *region) {
    return strcmp(region, checks->primary) != 0 &&
           (checks->newcomer == NULL || strcmp(region, checks->newcomer) == 0);
}

/* --- The secrets under the prefix --- */

static void check_secret_of_member(struct member_check *check, const Redoubt__Secret *secret) {
    const struct group_checks *checks = check->task->work;
    const char *here = check->task->service->region;
    Redoubt__Link *link = NULL;

    check->needs.code =
        view_link(check->task->view, checks->config->account, secret->name, checks->primary, &link);
    if (link != NULL) {
        OBJECT(check,
               "The primary of the secret %s is in %s. Move the secret to %s, or choose %s as the "
               "group's primary.",
               secret->name, here, checks->primary, here);
    } else {
        OBJECT(check,
               "%s has a secret of its own named %s, and only %s may create the group's secrets. "
               "Delete that secret, move it to %s, or choose another prefix.",
               here, secret->name, checks->primary, checks->primary);
    }
    redoubt__link__free_unpacked(link, NULL);
}

static bool has_secret_already(const struct member_check *check, const Redoubt__Secret *secret,
                               const char *region) {
    return secret->group != NULL && check->needs.present != NULL &&
           group_find_member(check->needs.present->config, region) != NULL;
}

static bool check_secret(void *arg, const Redoubt__Secret *secret) {
    struct member_check *check = arg;
    const struct group_checks *checks = check->task->work;
    const bool is_own =
        secret->group != NULL || (secret->replica_of == NULL && secret->account_origin == NULL);

    if (is_own && is_primary(check->task)) {
        check->out.secrets.value++;
        for (size_t i = 0; i < checks->config->n_members; i++) {
            const char *region = checks->config->members[i]->region;

            if (is_checked(checks, region) && !has_secret_already(check, secret, region)) {
                group_needs_add_secret(&check->needs, secret, region);
            } else if (is_checked(checks, region) && checks->restores_keys) {
                group_needs_add_unmarked(&check->needs, secret, region);
            }
        }
    } else if (is_own && secret->group == NULL && !checks->config->gathers) {
        check_secret_of_member(check, secret);
    }
    (void)snprintf(check->after, sizeof(check->after), "%s", secret->name);
    return check->needs.code == OK && ++check->scanned < LIMIT_LIST_SCAN;
}

/* --- A member's keys and functions --- */

static bool has_usable_key(struct member_check *check, const char *name, bool in_any_state) {
    const struct group_checks *checks = check->task->work;
    const char *key_id = group_needs_key_id(&check->needs, name);
    Redoubt__Key *key = NULL;

    if (key_id != NULL && check->needs.code == OK) {
        check->needs.code = view_key(check->task->view, checks->config->account, key_id, &key);
    }
    const bool is_usable =
        key != NULL && (in_any_state || key->state == REDOUBT__KEY_STATE__KEY_ENABLED);
    redoubt__key__free_unpacked(key, NULL);
    return is_usable;
}

static bool is_needed_here(const struct task *task, const Redoubt__GroupMapping *need) {
    return need->n_names > 0 && strcmp(need->names[0]->region, task->service->region) == 0;
}

static void check_key(struct member_check *check, const Redoubt__GroupMapping *need) {
    const struct group_checks *checks = check->task->work;

    for (size_t i = 1; i < need->n_names; i++) {
        if (has_usable_key(check, need->names[i]->name, group_need_is_former(need))) {
            return;
        }
    }
    if (group_need_is_former(need)) {
        const char *key = need->names[0]->name + strlen(GROUP_NEED_FORMER),
                   *here = need->names[0]->region;

        OBJECT(check,
               "Secrets in %s have versions under their former KMS key %s, and %s has no key for "
               "them. Add that key to the group with --add-key %s, or map it with --map-key "
               "%s=%s,%s=KEY.",
               checks->primary, key, here, SHELL(key), SHELL(checks->primary), SHELL(key),
               SHELL(here));
        return;
    }
    OBJECT(check,
           "Secrets in %s use the KMS key %s, and %s has no enabled key %s%s. %s with --map-key, "
           "or add the key to the group with --add-key.",
           checks->primary, need->names[0]->name, need->names[0]->region,
           need->n_names > 1 ? "named " : "for them", need->n_names > 1 ? need->names[1]->name : "",
           need->n_names > 1 ? "Create that key, or map another one" : "Map a key of that region");
}

static void check_alias(struct member_check *check, const char *pair) {
    const struct group_checks *checks = check->task->work;
    const char *here = check->task->service->region;
    const size_t id_len = strcspn(pair, "=");
    const char *alias = pair[id_len] != '\0' ? pair + id_len + 1 : "alias/";
    const char *key_id = group_needs_key_id(&check->needs, alias);

    if (key_id != NULL && (strlen(key_id) != id_len || strncmp(key_id, pair, id_len) != 0)) {
        OBJECT(check,
               "The group would give %s the alias %s of %s, but %s has that alias for a key of its "
               "own. Delete one of the two aliases.",
               here, alias, checks->primary, here);
    }
}

/* The primary has not listed its aliases from this name on, so any of them could replace `alias`.
 */
static bool check_unlisted_alias(void *arg, const char *alias, const char *key_id) {
    struct member_check *check = arg;
    const struct group_checks *checks = check->task->work;
    AUTO(key_release) Redoubt__Key *key = NULL;

    check->needs.code = view_key(check->task->view, checks->config->account, key_id, &key);
    if (key != NULL && key->is_customers && !key_is_from_group(key, checks->id) &&
        strcmp(alias, checks->needs->prefix) >= 0) {
        OBJECT(check,
               "The keys of %s have more than %d aliases, so the alias %s of %s could not be "
               "compared with them. Delete that alias, and create it again afterwards.",
               checks->primary, GROUP_ALIASES_MAX, alias, check->task->service->region);
    }
    return check->needs.code == OK;
}

static task_fn probe_next_function;

static enum errc function_probed(struct task *task) {
    const struct group_checks *checks = task->work;
    struct member_check *check = checks->here;

    if (task->probe.code != OK) {
        OBJECT(check,
               "Secrets in %s are rotated by %s, and %s cannot call %s. Provide that function, or "
               "map the functions with --map-function.",
               checks->primary, checks->needs->functions[check->next_function]->names[0]->name,
               task->service->region, task->probe.name.arn);
    }
    check->next_function++;
    return probe_next_function(task);
}

static enum errc probe_next_function(struct task *task) {
    const struct group_checks *checks = task->work;
    struct member_check *check = checks->here;

    for (; check->next_function < checks->needs->n_functions; check->next_function++) {
        const Redoubt__GroupMapping *need = checks->needs->functions[check->next_function];

        if (is_needed_here(task, need) && need->n_names > 1) {
            return task_probe(task, checks->config->account, need->names[1]->name, function_probed);
        }
    }
    return task->arena->failed ? ERR_NO_MEMORY : check->then(task);
}

/* --- The check of this region --- */

static enum errc scan_secrets(struct task *task) {
    const struct group_checks *checks = task->work;
    struct member_check *check = checks->here;
    char after[LIMIT_NAME + 1];

    memcpy(after, check->after, sizeof(after));
    check->scanned = 0;
    enum errc code = view_each_prefixed(task->view, checks->config->account, checks->config->prefix,
                                        after, check_secret, check);
    if (code == OK && check->needs.code == OK && check->scanned == LIMIT_LIST_SCAN) {
        return task_pause(task, 0, scan_secrets);
    }
    for (size_t i = 0; i < checks->needs->n_keys; i++) {
        if (is_needed_here(task, checks->needs->keys[i])) {
            check_key(check, checks->needs->keys[i]);
        }
    }
    for (size_t i = 0; i < checks->needs->n_kept_names; i++) {
        check_alias(check, checks->needs->kept_names[i]);
    }
    if (code == OK && check->needs.code == OK && checks->needs->prefix != NULL) {
        code =
            view_each_alias(task->view, checks->config->account, "", check_unlisted_alias, check);
    }
    if (code == OK && is_primary(task) && checks->config->owns_keys && !checks->config->gathers) {
        code = group_needs_add_aliases(&check->needs);
    }
    if (code != OK || check->needs.code != OK) {
        return code != OK ? code : check->needs.code;
    }
    check->out.needs = is_primary(task) ? op_pack(task->arena, &check->needs.list.base) : NULL;
    check->out.is_partial = op_bool(check->needs.is_partial);
    check->out.needs_former_keys = op_bool(check->needs.needs_former_keys);
    return probe_next_function(task);
}

/* Returns true if an earlier run of the same command has created `other`. */
static bool is_repetition(struct task *task, const Redoubt__Group *other) {
    const struct group_checks *checks = task->work;

    return checks->id == 0 && is_primary(task) && group_is_led_by(other, checks->primary) &&
           group_options_repeat(task->arena, *checks->config, other->config);
}

static void check_region(struct member_check *check, const Redoubt__Groups *groups) {
    struct task *task = check->task;
    const struct group_checks *checks = task->work;
    const char *here = task->service->region;
    const Redoubt__Group *other = groups_find_overlap(groups, checks->config, checks->id);

    if (task_status(task)->level < LEVEL_OF_GROUPS) {
        OBJECT(check,
               "%s is at level %u, and failover groups need level %d. Run `redoubt node "
               "raise-level` in that region.",
               here, task->status.level, LEVEL_OF_GROUPS);
    }
    for (size_t i = 0; i < checks->config->n_members; i++) {
        const char *region = checks->config->members[i]->region;

        if (strcmp(region, here) != 0 && group_require_trust(task, region) != OK) {
            object(check, take_error(task));
        }
        if (checks->is_forecast && peer_regions_is_paused(task->service->regions, region)) {
            OBJECT(check, "%s has paused replication to %s. In %s, run: redoubt region resume %s",
                   here, region, here, SHELL(region));
        }
    }
    for (size_t i = 0; i < checks->config->n_witnesses; i++) {
        const char *obstacle = group_witness_obstacle(task, checks->config->witnesses[i]->region);

        if (obstacle != NULL) {
            object(check, obstacle);
        }
    }
    if (other != NULL && checks->is_forecast &&
        strcmp(other->config->account, checks->config->account) == 0) {
        return;
    }
    if (other != NULL && other->is_leaving) {
        OBJECT(check, "%s is still leaving the group %s. Try again in a moment.", here,
               other->config->name);
    } else if (other != NULL && is_repetition(task, other)) {
        check->out.id = arena_printf(task->arena, "%016" PRIx64, other->id);
    } else if (other != NULL && other->id != checks->id && checks->config->owns_keys &&
               strcmp(other->config->name, checks->config->name) != 0 &&
               !prefixes_overlap(other->config->prefix, checks->config->prefix)) {
        OBJECT(check,
               "The group %s of %s owns KMS keys of account %s, which only one group can do.",
               other->config->name, here, other->config->account);
    } else if (other != NULL && other->id != checks->id) {
        OBJECT(check,
               "The group overlaps the group %s of %s (account %s, prefix \"%s\"). Choose another "
               "name or prefix.",
               other->config->name, here, other->config->account, other->config->prefix);
    } else if (other == NULL && groups != NULL && groups->n_items >= LIMIT_GROUPS) {
        OBJECT(check, "%s is a member of %d groups, which is the limit. Delete one of them.", here,
               LIMIT_GROUPS);
    }
}

/* Waits briefly for the encryption key for witnesses. The home of the identities creates that key
 * only after the first witness has been registered, so it may still be on its way. */
static enum errc check_when_ready(struct task *task) {
    struct group_checks *checks = task->work;
    struct member_check *check = checks->here;

    if (group_witness_key_is_awaited(task, checks->config) && check->n_pauses++ < KEY_PAUSES_MAX) {
        return task_pause(task, KEY_PAUSE_MS, check_when_ready);
    }
    check_region(check, check->groups);
    const enum errc code = is_primary(task) ? group_scope_check_keys(task, checks) : OK;

    if (code != OK && errc_http_status(code) >= 500) {
        return code;
    }
    if (code != OK) {
        object(check, take_error(task));
    }
    return scan_secrets(task);
}

static enum errc check_here(struct task *task, task_fn *then) {
    struct group_checks *checks = task->work;
    struct member_check *check = checks->here = arena_alloc(task->arena, sizeof(*check));
    Redoubt__Groups *groups = NULL;
    enum errc code = group_read_all(task, &groups);

    if (code != OK || check == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    *check = (struct member_check){.task = task,
                                   .out = {.count = op_int(0),
                                           .secrets = op_int(0),
                                           .level = op_int(task_status(task)->level)},
                                   .groups = groups,
                                   .then = then};
    group_needs_init(&check->needs, task,
                     checks->is_forecast ? groups_find_keys(groups, checks->config->account)
                                         : groups_find_id(groups, checks->id));
    code = task->arena->failed
               ? ERR_NO_MEMORY
               : admin_list_new(task, &check->out.obstacles, &group_obstacle_shape, OBSTACLES_MAX);
    return code == OK ? check_when_ready(task) : code;
}

static const Redoubt__GroupConfig no_needs = REDOUBT__GROUP_CONFIG__INIT;

static bool needs_are_readable(Redoubt__GroupMapping *const *needs, size_t n) {
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < needs[i]->n_names; k++) {
            if (needs[i]->names[k]->region == NULL || needs[i]->names[k]->name == NULL) {
                return false;
            }
        }
    }
    return true;
}

/* Returns NULL if the text cannot be read. */
static const Redoubt__GroupConfig *needs_of(struct task *task, const char *text) {
    if (text == NULL || text[0] == '\0') {
        return &no_needs;
    }
    const Redoubt__GroupConfig *needs =
        op_unpack(task->arena, &redoubt__group_config__descriptor, text);

    return needs != NULL && needs_are_readable(needs->keys, needs->n_keys) &&
                   needs_are_readable(needs->functions, needs->n_functions)
               ? needs
               : NULL;
}

static enum errc reply_checked(struct task *task) {
    *(struct out *)task->out = ((const struct group_checks *)task->work)->here->out;
    return OK;
}

static enum errc check_group_member(struct task *task) {
    const struct in *in = task->in;
    struct group_checks *checks = task_work_new(task, sizeof(*checks), NULL);

    if (checks == NULL) {
        return ERR_NO_MEMORY;
    }
    checks->id = admin_id(in->id);
    checks->config = op_unpack(task->arena, &redoubt__group_config__descriptor, in->document);
    checks->primary = in->region;
    checks->needs = needs_of(task, in->needs);
    checks->add_keys = in->add_keys;
    checks->writer = in->writer;
    checks->is_forecast = in->forecast.value;
    if (!group_config_is_valid(checks->config) || !region_name_is_valid(in->region) ||
        checks->needs == NULL) {
        return err_set(task->err, ERR_MALFORMED,
                       "\"document\" and \"needs\" must be configurations of a group.");
    }
    return check_here(task, reply_checked);
}

const struct op op_admin_check_group_member = {
    ADMIN_OP(READ, "CheckGroupMember", "POST /v1/groups/check", VIA_PEER),
    .summary = "List the obstacles to this region's membership in a failover group",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.run = check_group_member,
};

/* --- The check of all members --- */

static void collect(struct task *task, const struct out *out) {
    struct group_checks *checks = task->work;
    struct group_obstacle *items = checks->obstacles.items;

    for (size_t i = 0; i < out->obstacles.n && i < OBSTACLES_MAX; i++) {
        items[checks->obstacles.n++] = ((const struct group_obstacle *)out->obstacles.items)[i];
    }
    checks->n_obstacles += out->count.value;
    checks->is_partial = checks->is_partial || out->is_partial.value;
    if (out->id != NULL) {
        checks->id = admin_id(out->id);
        checks->exists = true;
    }
}

static void collect_failure(struct task *task, const char *region, const char *reason) {
    struct group_obstacle obstacle = {region, reason};

    collect(task, &(struct out){.obstacles = {.items = &obstacle, .n = 1}, .count = op_int(1)});
}

const char *group_level_obstacle(struct task *task, const char *region) {
    return arena_printf(task->arena,
                        "%s is below level %d, which --acks majority and --prefer need in every "
                        "member. Upgrade that region, and run `redoubt node raise-level` in it.",
                        region, LEVEL_OF_MAJORITIES);
}

enum errc group_advise_level(struct task *task, const char *region) {
    if (region != NULL) {
        advice_set(&task->err->advice, ADVICE_LEVEL_TOO_LOW, region, "node raise-level");
    }
    return task->err->code;
}

static bool is_below(struct group_checks *checks, const char *region, const struct out *out,
                     int64_t level) {
    const bool is_low = out->level.value < level;

    checks->low_region = is_low && checks->low_region == NULL ? region : checks->low_region;
    return is_low;
}

static void collect_member(struct task *task, const char *region, const struct out *out) {
    struct group_checks *checks = task->work;

    const Redoubt__GroupConfig *needs = needs_of(task, out->needs);

    collect(task, out);
    if (needs == NULL) {
        collect_failure(task, region, "The region's answer cannot be read.");
    } else if (out->needs != NULL) {
        checks->needs = needs;
        checks->n_secrets = out->secrets.value;
        checks->needs_former_keys = out->needs_former_keys.value;
    }
    if ((checks->needs_former_keys || checks->restores_keys) &&
        is_below(checks, region, out, LEVEL_OF_FORMER_KEYS)) {
        collect_failure(
            task, region,
            arena_printf(
                task->arena,
                "%s is below level %d, which every member needs if secrets have versions "
                "under former KMS keys that the group does not own, or if the group's keys "
                "have more than %d aliases. Upgrade that region, and run `redoubt node "
                "raise-level` in it.",
                region, LEVEL_OF_FORMER_KEYS, GROUP_ALIASES_MAX));
    }
    if ((checks->config->fixed_home != NULL ||
         (checks->config->owns_keys && group_has_alias_targets(checks->config))) &&
        is_below(checks, region, out, LEVEL_OF_FIXED_REGIONS)) {
        collect_failure(
            task, region,
            arena_printf(task->arena,
                         "%s is below level %d, which every member needs if the group "
                         "has fixed regions, or has been created at that level and owns "
                         "KMS keys. Upgrade that region, and run `redoubt node "
                         "raise-level` in it.",
                         region, LEVEL_OF_FIXED_REGIONS));
    }
    if (checks->lowest_level == 0 || out->level.value < checks->lowest_level) {
        checks->lowest_level = out->level.value > 0 ? out->level.value : LEVEL_OF_GROUPS;
    }
    if ((checks->config->owns_keys || checks->config->is_widened || checks->adopts) &&
        is_below(checks, region, out, LEVEL_OF_GROUP_KEYS)) {
        collect_failure(
            task, region,
            arena_printf(task->arena,
                         "%s is below level %d, which a group needs in every member in order "
                         "to own KMS keys or to widen its prefix. Upgrade that region, and run "
                         "`redoubt node raise-level` in it.",
                         region, LEVEL_OF_GROUP_KEYS));
    }
    /* A region of an older release does not see the witnesses, and reports no obstacle itself. */
    if (checks->config->n_witnesses > 0 && is_below(checks, region, out, LEVEL_OF_WITNESSES) &&
        out->count.value == 0) {
        collect_failure(task, region, group_witness_level_obstacle(task, region));
    }
    if (group_options_are_used(checks->config) &&
        is_below(checks, region, out, LEVEL_OF_MAJORITIES)) {
        collect_failure(task, region, group_level_obstacle(task, region));
    }
}

static void collect_calls(struct task *task) {
    const struct group_survey *survey = task->work;

    for (size_t i = 0; i < survey->n_calls; i++) {
        const struct peer_call *call = survey->calls[i];
        struct out out = {.needs = NULL};

        if (call->may_be_to_witness && call->code == OK && call->status == 200) {
            continue;
        }
        if (!call->may_be_to_witness && group_call_read(task, call, &out_shape, &out)) {
            collect_member(task, call->region, &out);
        } else {
            collect_failure(task, call->region,
                            group_call_outcome(task, call) != OK
                                ? take_error(task)
                                : "The region's answer cannot be read.");
        }
    }
}

static void add_call(struct task *task, const char *region) {
    struct group_checks *checks = task->work;
    char id[NODE_ID_TEXT + 1];
    const struct in in = {.id = checks->id != 0 ? node_id_text(checks->id, id) : NULL,
                          .region = checks->primary,
                          .document = op_pack(task->arena, &checks->config->base),
                          .needs = op_pack(task->arena, &checks->needs->base),
                          .add_keys = admin_text_or_null(checks->add_keys),
                          .writer = admin_text_or_null(checks->writer),
                          .forecast = op_bool(checks->is_forecast)};
    const struct task_call spec = {
        .region = region, .op = &op_admin_check_group_member, .in = &in, .timeout_ms = CHECK_MS};
    /* In this case check_region reports every member that is not trusted. */
    const bool is_reported = group_find_member(checks->config, task->service->region) != NULL &&
                             (is_primary(task) || is_checked(checks, task->service->region));

    if (service_shares_identities(task->service, region)) {
        checks->survey.calls[checks->survey.n_calls++] = task_call_new(task, &spec);
    } else if (!is_reported && group_require_trust(task, region) != OK) {
        collect_failure(task, region, take_error(task));
    }
}

static enum errc others_checked(struct task *task) {
    collect_calls(task);
    return task->arena->failed ? ERR_NO_MEMORY : ((struct group_checks *)task->work)->then(task);
}

static enum errc check_others(struct task *task) {
    struct group_checks *checks = task->work;

    if (checks->here != NULL) {
        collect_member(task, task->service->region, &checks->here->out);
    }
    checks->survey.n_calls = 0;
    for (size_t i = 0; i < checks->config->n_members; i++) {
        const char *region = checks->config->members[i]->region;

        if (is_checked(checks, region) && strcmp(region, task->service->region) != 0) {
            add_call(task, region);
        }
    }
    /* A new witness only has to answer. The full members report a witness that they do not know. */
    for (size_t i = 0; i < checks->config->n_witnesses; i++) {
        const Redoubt__GroupMember *witness = checks->config->witnesses[i];

        if (witness->is_joining &&
            peer_regions_have_witness(task->service->regions, witness->region)) {
            checks->survey.calls[checks->survey.n_calls++] =
                group_state_call_new(task, witness->region, checks->config->name, GROUP_PATIENT_MS);
        }
    }
    return task_call_all(task, checks->survey.calls, checks->survey.n_calls, others_checked);
}

static enum errc primary_checked(struct task *task) {
    const struct group_checks *checks = task->work;
    const char *here = task->service->region;

    collect_calls(task);
    return group_find_member(checks->config, here) != NULL && is_checked(checks, here)
               ? check_here(task, check_others)
               : check_others(task);
}

enum errc group_checks_run(struct task *task, task_fn *then) {
    struct group_checks *checks = task->work;
    const enum errc code = admin_list_new(task, &checks->obstacles, &group_obstacle_shape,
                                          (size_t)LIMIT_GROUP_MEMBERS * (OBSTACLES_MAX + 1));

    checks->then = then;
    checks->needs = &no_needs;
    checks->survey.n_calls = 0;
    if (code != OK || is_primary(task)) {
        return code != OK ? code : check_here(task, check_others);
    }
    add_call(task, checks->primary);
    return task_call_all(task, checks->survey.calls, checks->survey.n_calls, primary_checked);
}
