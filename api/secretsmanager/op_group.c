#include "api/secretsmanager/op_group.h"

#include "api/access/key_access.h"
#include "api/access/member_keys.h"
#include "api/access/remote_keys.h"
#include "state/commands/link_message.h"
#include "state/commands/state.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/owned_keys.h"

#include <string.h>

/* A secret has at most LIMIT_REPLICAS + 1 entries, and a request adds at most LIMIT_REPLICAS and
 * the signing region. The state machine refuses a request that leaves too many. */
enum { DRAFT_REPLICAS_MAX = 2 * (LIMIT_REPLICAS + 1) };

/* A secret's group state that can be changed without changing the record. It borrows all texts. */
struct draft {
    Redoubt__Grouped grouped;
    Redoubt__RegionalName key;
    Redoubt__GroupReplica items[DRAFT_REPLICAS_MAX];
    Redoubt__GroupReplica *ptrs[DRAFT_REPLICAS_MAX];
};

/* --- the group of a secret --- */

bool op_is_for_other_member(const struct op_context *context) {
    return context->signed_region != context->region &&
           strcmp(context->signed_region, context->region) != 0;
}

const Redoubt__Group *op_group_in(const struct op_context *context, const Redoubt__Groups *groups,
                                  const char *name, const Redoubt__Secret *secret) {
    const Redoubt__Group *group = groups_find_secret(groups, context->account, name);

    /* A secret of a deleted group keeps its group state until the scan has released it. */
    if (secret != NULL && secret->group != NULL) {
        return group;
    }
    return group_role(group, context->region, secret) != GROUP_OUTSIDE ? group : NULL;
}

static enum errc load_groups(struct op_context *context, Redoubt__Groups **ret) {
    const enum errc rc = view_groups(context->view, ret);

    return rc == OK ? OK : err_default(context->err, rc);
}

enum errc op_group_check_id(struct op_context *context, const struct secret_id *id) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(secret_release) Redoubt__Secret *secret = NULL;
    const bool is_for_other = op_is_for_other_member(context);
    const bool names_other = id->is_arn && strcmp(id->region, context->signed_region) != 0;

    if (!is_for_other && !names_other) {
        return OK;
    }
    enum errc rc = view_groups(context->view, &groups);
    if (groups_find_secret(groups, context->account, id->name) != NULL) {
        rc = view_secret_labelled(context->view, context->account, id->name, &secret);
    }
    if (rc != OK) {
        return err_default(context->err, rc);
    }
    const Redoubt__Group *group = op_group_in(context, groups, id->name, secret);
    if (is_for_other && (group == NULL || !group_has_name(group->config, context->signed_region))) {
        return err_default(context->err, ERR_REGION_UNREACHABLE);
    }
    if (names_other && (group == NULL || !group_has_name(group->config, id->region))) {
        return err_default(context->err, ERR_RESOURCE_NOT_FOUND);
    }
    return OK;
}

/* --- drafts --- */

static Redoubt__GroupReplica *draft_put(struct draft *draft, const char *region) {
    Redoubt__GroupReplica *replica = grouped_replica(&draft->grouped, region);

    if (replica == NULL) {
        const size_t n = draft->grouped.n_replicas++;
        CHECK(n < DRAFT_REPLICAS_MAX);
        replica = draft->ptrs[n] = &draft->items[n];
        redoubt__group_replica__init(replica);
        replica->region = op_lend(region);
    }
    return replica;
}

static void draft_set_key(struct draft *draft, const char *region, const char *key) {
    Redoubt__GroupReplica *replica = grouped_replica(&draft->grouped, region);

    draft->key.region = op_lend(region);
    draft->key.name = op_lend(key);
    draft->grouped.key = key != NULL ? &draft->key : NULL;
    draft->grouped.key_id = NULL;
    if (replica != NULL) {
        replica->kms_key_id = NULL;
    }
}

/* Puts the request's KmsKeyId into the draft. If that is the ARN of a key that the group owns, the
 * ARN's region must be a member or a kept name. */
static enum errc draft_name_key(struct draft *draft, struct op_context *context,
                                const Redoubt__Group *group, const char *name) {
    AUTO(key_release) Redoubt__Key *key = NULL;
    unsigned level = 0;
    enum errc rc = view_common_key(context->view, group, name, context->signed_region, &key);
    const char *service = key != NULL ? strstr(name, ":kms:") : NULL;
    const char *at = service != NULL ? service + strlen(":kms:") : NULL;
    const char *region = at != NULL ? arena_strndup(context->arena, at, strcspn(at, ":")) : NULL;

    draft_set_key(draft, context->signed_region, name);
    if (region != NULL && !group_has_name(group->config, region)) {
        return err_set(context->err, ERR_INVALID_PARAMETER,
                       "KMS key %.200s belongs to failover group %s, which has no member in that "
                       "region. Name the key by its id, its alias, or its ARN in a member.",
                       name, group->config->name);
    }
    draft->grouped.key_id = key != NULL ? arena_strdup(context->arena, key->id) : NULL;
    /* group_change_key makes the same change to the record. */
    rc = rc == OK && key != NULL ? view_level(context->view, &level) : rc;
    for (size_t i = 0; level >= LEVEL_OF_UNIFIED_KEYS && i < draft->grouped.n_replicas; i++) {
        if (group_find_member(group->config, draft->items[i].region) != NULL) {
            draft->items[i].kms_key_id = NULL;
        }
    }
    return rc == OK ? op_done(context) : err_default(context->err, rc);
}

/* Copies the secret's group state. For a secret that the group has not adopted yet, derives the
 * state as the adoption will. `secret` and `links` may be NULL. */
static void draft_init(struct draft *draft, const struct op_context *context,
                       const Redoubt__Secret *secret, const struct view_links *links) {
    const Redoubt__Grouped *grouped = secret != NULL ? secret->group : NULL;

    redoubt__grouped__init(&draft->grouped);
    redoubt__regional_name__init(&draft->key);
    draft->grouped.replicas = draft->ptrs;
    if (grouped != NULL) {
        draft->grouped.key = grouped->key;
        draft->grouped.key_id = grouped->key_id;
        for (size_t i = 0; i < grouped->n_replicas && i <= LIMIT_REPLICAS; i++) {
            *draft_put(draft, grouped->replicas[i]->region) = *grouped->replicas[i];
        }
    } else if (secret != NULL) {
        draft_set_key(draft, context->region, secret->kms_key_id);
        for (size_t i = 0; links != NULL && i < links->n && i < LIMIT_REPLICAS; i++) {
            (void)draft_put(draft, context->region);
            Redoubt__GroupReplica *replica = draft_put(draft, links->items[i]->region);
            replica->kms_key_id = links->items[i]->kms_key_id;
            replica->via = op_lend(context->region);
        }
    }
}

/* A secret without requested replicas lists all members. */
static void draft_fill(struct draft *draft, const Redoubt__GroupConfig *config) {
    const bool lists_all = draft->grouped.n_replicas == 0;

    for (size_t i = 0; lists_all && i < config->n_members; i++) {
        (void)draft_put(draft, config->members[i]->region);
    }
}

static void draft_add(struct draft *draft, const struct op_context *context,
                      Redoubt__ReplicaTarget *const *targets, size_t n) {
    for (size_t i = 0; i < n; i++) {
        (void)draft_put(draft, context->signed_region);
        Redoubt__GroupReplica *replica = draft_put(draft, targets[i]->region);
        replica->kms_key_id = targets[i]->kms_key_id;
        replica->guard = targets[i]->guard;
        replica->is_unlisted = false;
        replica->via = replica->via != NULL ? replica->via : op_lend(context->region);
    }
}

/* --- keys --- */

enum errc op_group_shown_key(struct op_context *context, const Redoubt__Secret *secret,
                             const char **key) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct draft draft;
    const Redoubt__RegionKey *guard = grouped_guard(secret->group, context->signed_region);
    const char *shown = NULL;

    if (guard != NULL) {
        *key = op_kms_key_id(arena_strdup(context->arena, guard->name));
        return op_done(context);
    }
    if (!op_is_for_other_member(context)) {
        return OK;
    }
    const enum errc rc = load_groups(context, &groups);
    const Redoubt__Group *group = op_group_in(context, groups, secret->name, secret);
    if (group == NULL) {
        return rc;
    }
    draft_init(&draft, context, secret, NULL);
    /* An absent KmsKeyId would claim the default key, so show the key as it was named instead. */
    if (!group_key_in(group->config, &draft.grouped, context->signed_region, &shown)) {
        shown = draft.grouped.key->name;
    }
    *key = shown != NULL ? arena_strdup(context->arena, shown) : NULL;
    return op_done(context);
}

static enum errc refuse_key(struct op_context *context, const Redoubt__Group *group,
                            const char *key) {
    return err_set(context->err, ERR_INVALID_PARAMETER,
                   "KMS key %.200s of region %s has no counterpart in region %s, the primary of "
                   "failover group %s. Use a multi-Region key or an alias that exists in every "
                   "member region, or map the "
                   "key with redoubt failover-group update --map-key.",
                   key, context->signed_region, context->region, group->config->name);
}

static bool has_key(const struct op_context *context, const Redoubt__Secret *secret,
                    const char *key) {
    const Redoubt__RegionalName *present =
        secret != NULL && secret->group != NULL ? secret->group->key : NULL;

    return present != NULL && secret->kms_key_id != NULL &&
           strcmp(present->region, context->signed_region) == 0 && strcmp(present->name, key) == 0;
}

/* The signing region resolves only its own ARNs, so it could never store the secret. */
static enum errc check_key_region(struct op_context *context, const char *key) {
    const char *service = key != NULL && strncmp(key, "arn:", 4) == 0 ? strchr(key + 4, ':') : NULL;
    const char *own = arena_printf(context->arena, ":kms:%s:", context->signed_region);

    if (service == NULL || own == NULL || strncmp(service, own, strlen(own)) == 0) {
        return op_done(context);
    }
    return err_set(context->err, ERR_INVALID_PARAMETER,
                   "KMS key %.200s is not in region %s, for which the request is signed. Name the "
                   "key by its id, its alias, or its ARN in that region.",
                   key, context->signed_region);
}

enum errc op_group_local_key(struct op_context *context, const char *name,
                             const Redoubt__Secret *secret, Redoubt__ReplicaTarget *const *targets,
                             size_t n_targets, const char **key) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    struct op_command unused;
    struct draft draft;
    const char *local = NULL;
    const char *key_id = NULL;

    if (!op_is_for_other_member(context)) {
        return OK;
    }
    enum errc rc = load_groups(context, &groups);
    const Redoubt__Group *group = op_group_in(context, groups, name, secret);
    if (group == NULL) {
        return rc != OK ? rc : err_default(context->err, ERR_REGION_UNREACHABLE);
    }
    draft_init(&draft, context, secret, NULL);
    rc = draft_name_key(&draft, context, group, *key);
    draft_add(&draft, context, targets, n_targets);
    if (rc != OK || group_key_is_shared(&draft.grouped, context->region)) {
        return rc;
    }
    if (!group_key_in(group->config, &draft.grouped, context->region, &local)) {
        if (!has_key(context, secret, *key)) {
            return refuse_key(context, group, *key);
        }
        local = secret->kms_key_id; /* replication has found this key by one of its aliases */
    }
    rc = draft.grouped.key_id == NULL ? check_key_region(context, *key) : OK;
    if (rc != OK) {
        return rc;
    }
    local = op_kms_key_id(local);
    const Redoubt__GroupReplica *own = grouped_replica(&draft.grouped, context->region);
    if (local != NULL && (own == NULL || own->kms_key_id == NULL)) {
        rc = op_resolve_key(context, local, &key_id, &unused);
    }
    if (rc != OK) {
        return rc == ERR_INVALID_PARAMETER ? refuse_key(context, group, *key) : rc;
    }
    *key = local != NULL ? arena_strdup(context->arena, local) : NULL;
    return op_done(context);
}

enum errc op_group_note_local_key(struct op_context *context, const void *in, const char *key) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(key_release) Redoubt__Key *common = NULL;
    const struct shape *shape = context->op->in;
    const char *named = *shape_member(shape, (void *)(uintptr_t)in, "KmsKeyId");
    enum errc rc = view_groups(context->view, &groups);

    if (rc == OK && texts_are_equal(key, named)) {
        rc = view_common_key(context->view, groups_find_keys(groups, context->account), key,
                             context->signed_region, &common);
    }
    if (rc != OK) {
        return err_default(context->err, rc);
    }
    void *copy = key != NULL && common == NULL ? arena_alloc(context->arena, shape->size) : NULL;

    if (copy != NULL) {
        memcpy(copy, in, shape->size);
        *shape_member(shape, copy, "KmsKeyId") = key;
        context->local_in = copy;
    }
    return op_done(context);
}

enum errc op_group_check_keys(struct op_context *context, const Redoubt__SecretRef *ref,
                              const struct op_replica_change *change, bool *ret_is_grouped) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    const enum errc rc = load_groups(context, &groups);
    const Redoubt__Group *group = op_group_in(context, groups, change->name, change->secret);
    struct draft draft;

    *ret_is_grouped = group != NULL;
    if (group == NULL || change->kms_key_id == NULL) {
        return rc;
    }
    draft_init(&draft, context, change->secret, NULL);
    enum errc code = draft_name_key(&draft, context, group, change->kms_key_id);

    if (code != OK || draft.grouped.key_id != NULL) {
        return code; /* all members have the group's own key, and decide alike */
    }
    draft_add(&draft, context, change->added, change->n_added);
    code = remote_keys_of_members(context, ref, group->config, &draft.grouped);

    /* The members keep the key that they have, unless the caller names another one. */
    return code == OK && !has_key(context, change->secret, change->kms_key_id)
               ? member_keys_check(context, ref, group->config, &draft.grouped)
               : code;
}

/* A request without a key leaves a replica under the default key, as in AWS. */
static enum errc find_guard(struct op_context *context, const Redoubt__Group *group,
                            const Redoubt__SecretRef *ref, const Redoubt__Secret *secret,
                            Redoubt__ReplicaTarget *target) {
    const struct vault_place place = {.region = target->region,
                                      .account = context->account,
                                      .name = ref->name,
                                      .suffix = ref->suffix,
                                      .version_id = KEY_CHECK_VERSION};
    const Redoubt__RegionKey *present =
        grouped_guard(secret != NULL ? secret->group : NULL, target->region);
    AUTO(key_release) Redoubt__Key *key = NULL;
    const enum errc rc =
        view_common_key(context->view, group, target->kms_key_id, target->region, &key);
    const bool stays_default = target->kms_key_id == NULL && present != NULL &&
                               strcmp(present->id, VAULT_DEFAULT_ALIAS) == 0;

    if (rc != OK || (key == NULL && !stays_default)) {
        return rc == OK ? OK : err_default(context->err, rc);
    }
    Redoubt__RegionKey *guard = arena_alloc(context->arena, sizeof(*guard));
    const char *id = arena_strdup(context->arena, key != NULL ? key->id : VAULT_DEFAULT_ALIAS);
    struct op_context there = *context;

    if (guard == NULL || id == NULL) {
        return op_no_memory(context);
    }
    redoubt__region_key__init(guard);
    guard->id = op_lend(id);
    guard->name = key != NULL ? target->kms_key_id : guard->id;
    target->guard = guard;
    target->kms_key_id = NULL;
    there.signed_region = target->region;
    return key != NULL ? key_access_by_guard(&there, &place, id, target->region,
                                             REDOUBT__KEY_PURPOSE__KEY_TO_REPLICATE)
                       : OK;
}

enum errc op_group_find_guards(struct op_context *context, const Redoubt__SecretRef *ref,
                               const Redoubt__Secret *secret,
                               Redoubt__ReplicaTarget *const *targets, size_t n) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc rc = n > 0 ? load_groups(context, &groups) : OK;
    const Redoubt__Group *group = op_group_in(context, groups, ref->name, secret);

    for (size_t i = 0; rc == OK && group != NULL && group->config->fixed_home != NULL && i < n;
         i++) {
        if (group_find_member(group->config, targets[i]->region) != NULL) {
            rc = find_guard(context, group, ref, secret, targets[i]);
        }
    }
    return rc;
}

/* --- ReplicationStatus --- */

/* The inputs of a secret's ReplicationStatus. */
struct listing {
    struct op_context *context;
    const Redoubt__Group *group;
    const Redoubt__GroupLog *log;  /* NULL if the status follows a change that no member has yet */
    const Redoubt__Secret *secret; /* NULL only if `log` is */
    struct view_links links;
    struct draft draft;
};

static struct op_replication_status member_status(const struct listing *listing,
                                                  const char *region) {
    struct op_context *context = listing->context;
    const Redoubt__Grouped *grouped = &listing->draft.grouped;
    Redoubt__Link link = REDOUBT__LINK__INIT;
    char failure[LINK_MESSAGE + 1] = "";
    enum link_status status = LINK_IN_PROGRESS;
    const char *key = NULL;
    bool knows_key = group_key_in(listing->group->config, grouped, region, &key);
    const Redoubt__RegionKey *guard = grouped_guard(grouped, region);

    if (guard != NULL) {
        key = op_kms_key_id(guard->name);
        knows_key = true;
    }
    if (!knows_key && listing->secret != NULL && strcmp(region, context->region) == 0) {
        key = listing->secret->kms_key_id;
        knows_key = true;
    }
    if (listing->log != NULL) {
        status = group_secret_status(listing->group, listing->log, context->region, listing->secret,
                                     region, context->now_ms, &link.failure);
        link.region = op_lend(region);
        link.kms_key_id = knows_key ? op_lend(key) : grouped->key->name;
        group_failure_message(listing->secret->name, &link, failure);
    }
    struct op_replication_status out = op_status_out(context, region, key, status, failure);
    if (!knows_key) {
        out.kms_key_id = NULL;
    }
    op_status_show_fault(context, listing->group->epoch->region, &out);
    return out;
}

static const Redoubt__Link *find_link(const struct view_links *links, const char *region) {
    for (size_t i = 0; i < links->n; i++) {
        if (strcmp(links->items[i]->region, region) == 0) {
            return links->items[i];
        }
    }
    return NULL;
}

/* Describes a replica in a region outside the group. Returns false if a promotion has ended it. */
static bool outsider_status(const struct listing *listing, const Redoubt__GroupReplica *replica,
                            struct op_replication_status *ret) {
    struct op_context *context = listing->context;
    const Redoubt__Group *group = listing->group;
    const bool is_primary = group_is_led_by(group, context->region);
    const bool is_claimed = is_primary && texts_are_equal(replica->via, context->region) &&
                            (!replica->has_epoch_ms || replica->epoch_ms == group->epoch->began_ms);
    const Redoubt__Link *link = find_link(&listing->links, replica->region);

    *ret = op_status_out(context, replica->region, replica->kms_key_id, LINK_IN_PROGRESS, NULL);
    if (listing->log == NULL || (is_primary && !is_claimed)) {
        return true;
    }
    /* A link compares the replica with its own region, whose state may be behind the primary's. */
    if (!is_primary) {
        ret->message = arena_printf(context->arena,
                                    "Region %s feeds this replica as the primary of failover group "
                                    "%s. Its status is known only in that region.",
                                    group->promised->region, group->config->name);
        return true;
    }
    if (link == NULL) {
        return false;
    }
    *ret = op_link_out(context, listing->secret, link);
    if (link->failure == REDOUBT__VERDICT__VERDICT_OTHER_PRIMARY) {
        ret->message = arena_printf(
            context->arena,
            "%s If a former primary of failover group %s made that replica, region %s does not "
            "know yet that the primary can move. Finish that region's upgrade, and repeat "
            "ReplicateSecretToRegions while the former primary is running.",
            ret->message, group->config->name, replica->region);
    }
    return true;
}

static bool is_among(char *const *regions, size_t n, const char *region) {
    for (size_t i = 0; i < n; i++) {
        if (strcmp(regions[i], region) == 0) {
            return true;
        }
    }
    return false;
}

static struct shape_list list_statuses(struct listing *listing, char *const *removed,
                                       size_t n_removed) {
    struct op_context *context = listing->context;
    const Redoubt__Grouped *grouped = &listing->draft.grouped;
    size_t n = 0;

    draft_fill(&listing->draft, listing->group->config);
    struct op_replication_status *out =
        arena_alloc(context->arena, grouped->n_replicas * sizeof(*out));
    for (size_t i = 0; out != NULL && i < grouped->n_replicas; i++) {
        const Redoubt__GroupReplica *replica = grouped->replicas[i];
        if (strcmp(replica->region, context->signed_region) == 0 || replica->is_unlisted ||
            is_among(removed, n_removed, replica->region)) {
            continue;
        }
        if (group_find_member(listing->group->config, replica->region) != NULL) {
            out[n++] = member_status(listing, replica->region);
        } else if (replica->via != NULL && outsider_status(listing, replica, &out[n])) {
            n++;
        }
    }
    return (struct shape_list){.present = n > 0, .items = out, .n = n};
}

/* The caller frees listing->links after a success. */
static enum errc listing_load(struct listing *listing) {
    struct op_context *context = listing->context;
    const Redoubt__Secret *secret = listing->secret;
    const enum errc rc =
        secret != NULL ? view_links(context->view, context->account, secret->name, &listing->links)
                       : OK;

    if (rc != OK) {
        return err_default(context->err, rc);
    }
    draft_init(&listing->draft, context, secret, &listing->links);
    return OK;
}

static enum errc describe_group(struct op_context *context, const Redoubt__Secret *secret,
                                const struct view_links *links, struct op_summary *out) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    AUTO(group_log_release) Redoubt__GroupLog *log = NULL;

    /* Until a secret is adopted, its links give the right answer for this region. */
    if (secret->group == NULL && !op_is_for_other_member(context)) {
        return OK;
    }
    enum errc rc = load_groups(context, &groups);
    const Redoubt__Group *group = op_group_in(context, groups, secret->name, secret);
    if (group == NULL) {
        return rc;
    }
    rc = view_group_log(context->view, group->id, &log);
    if (rc != OK || log == NULL) {
        return err_default(context->err, rc != OK ? rc : ERR_CORRUPT);
    }
    struct listing listing = {
        .context = context, .group = group, .log = log, .secret = secret, .links = *links};
    draft_init(&listing.draft, context, secret, links);
    out->primary_region = arena_strdup(context->arena, group->epoch->region);
    out->replication = list_statuses(&listing, NULL, 0);
    return op_done(context);
}

enum errc op_describe_regions(struct op_context *context, const Redoubt__Secret *secret,
                              const struct view_links *links, struct op_summary *out) {
    const enum errc rc = describe_group(context, secret, links, out);

    /* A replica names its primary (op_summary). A primary with replicas names itself and them. */
    if (rc == OK && out->primary_region == NULL && secret->replica_of == NULL && links->n > 0) {
        out->primary_region = context->region;
        out->replication = op_links_out(context, secret, links);
    }
    return rc == OK ? op_done(context) : rc;
}

enum errc op_group_plan_reply(struct op_context *context, const struct op_replica_change *change,
                              struct op_command *command) {
    AUTO(groups_release) Redoubt__Groups *groups = NULL;
    enum errc rc = load_groups(context, &groups);
    const Redoubt__Group *group = op_group_in(context, groups, change->name, change->secret);

    if (group == NULL) {
        return rc;
    }
    struct listing listing = {.context = context, .group = group, .secret = change->secret};
    struct shape_list *planned = arena_alloc(context->arena, sizeof(*planned));
    rc = planned != NULL ? listing_load(&listing) : op_no_memory(context);
    if (rc != OK) {
        return rc;
    }
    if (change->secret == NULL) { /* the new secret has no links, so nothing has to be freed */
        rc = draft_name_key(&listing.draft, context, group, change->kms_key_id);
    }
    if (rc != OK) {
        return rc;
    }
    draft_add(&listing.draft, context, change->added, change->n_added);
    *planned = list_statuses(&listing, change->removed, change->n_removed);
    view_links_free(&listing.links);
    command->made = planned;
    return op_done(context);
}

static const struct op_replication_status *find_status(const struct shape_list *list,
                                                       const char *region) {
    const struct op_replication_status *items = list->items;

    for (size_t i = 0; i < list->n; i++) {
        if (strcmp(items[i].region, region) == 0) {
            return &items[i];
        }
    }
    return NULL;
}

enum errc op_replicas_reply(struct op_context *context, const void *in,
                            const Redoubt__Result *result, void *out) {
    struct shape_list *shown = &((struct op_changed *)out)->replication;
    const struct shape_list *planned = context->made;
    const enum errc rc = op_changed_reply(context, in, result, out);

    if (rc != OK || planned == NULL || !result->has_group_id) {
        return rc;
    }
    const struct op_replication_status *items = planned->items;
    struct op_replication_status *merged =
        arena_alloc(context->arena, planned->n * sizeof(*merged));
    if (merged == NULL) {
        return op_no_memory(context);
    }
    /* The result has the status of each link to a region outside the group. */
    for (size_t i = 0; i < planned->n; i++) {
        const struct op_replication_status *linked = find_status(shown, items[i].region);
        merged[i] = linked != NULL ? *linked : items[i];
    }
    *shown = (struct shape_list){.present = true, .items = merged, .n = planned->n};
    return OK;
}
