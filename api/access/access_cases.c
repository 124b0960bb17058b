#include "api/access/access_cases.h"

#include "api/access/access_target.h"
#include "api/access/authorize.h"
#include "api/access/group_access.h"
#include "api/access/key_access.h"
#include "api/access/key_grants.h"
#include "api/access/kms_key.h"
#include "model/partition.h"
#include "model/secret_id.h"
#include "model/stages.h"
#include "state/commands/secret_ops.h"
#include "state/commands/state.h"
#include "storage/engine/key.h"
#include "storage/groups/group_keys.h"
#include "storage/groups/group_role.h"
#include "storage/groups/owned_keys.h"
#include "storage/related_keys.h"

#include <string.h>

enum { SECRET_KEYS_MAX = 16 }; /* a secret's further keys count as one that allows anybody */

static const Redoubt__Groups no_groups = REDOUBT__GROUPS__INIT;
static const Redoubt__Key default_key = {.id = (char[]){GROUP_UNKNOWN_KEY}};

/* --- keys --- */

struct known_key {
    struct known_key *next;
    const char *region;                 /* selects among related keys */
    const Redoubt__Key *before, *after; /* `after` is `before` for a key that stays as it is */
    bool is_regional;                   /* the other members will have keys of their own */
    bool names_secrets;                 /* its policy or a grant may single out a secret */
    uint64_t kind, detail;
};

static uint64_t hash_text(uint64_t hash, const char *text) {
    return text != NULL ? key_hash(hash, text, strlen(text) + 1) : hash + 1;
}

static uint64_t hash_tags(uint64_t hash, Redoubt__Tag *const *tags, size_t n) {
    for (size_t i = 0; i < n; i++) {
        hash = hash_text(hash_text(hash, tags[i]->key), tags[i]->value);
    }
    return hash;
}

static bool note_constraint(void *arg, const Redoubt__Grant *grant) {
    return !(*(bool *)arg = grant->n_context > 0);
}

static const Redoubt__Key *as_joined(struct access_cases *cases, const Redoubt__Key *key) {
    struct {
        Redoubt__Key key;
        Redoubt__KeyGroup group;
    } *joined = arena_alloc(cases->context->arena, sizeof(*joined));

    if (joined == NULL) {
        return NULL;
    }
    joined->key = *key;
    joined->group = (Redoubt__KeyGroup){.id = cases->planned->items[0]->id,
                                        .origin = op_lend(cases->context->region)};
    joined->key.group = &joined->group;
    return &joined->key;
}

/* Takes `key`. */
static enum errc know_key(struct access_cases *cases, Redoubt__Key *key, const char *region) {
    struct op_context *context = cases->context;
    struct known_key *known = arena_alloc(context->arena, sizeof(*known));
    const bool is_owned = groups_find_owner(cases->present, key) != NULL;

    if (!op_keep(context->arena, key) || known == NULL) {
        return op_no_memory(context);
    }
    (void)key_select(key, key_region_for_secrets(key, region));
    *known = (struct known_key){
        .next = cases->keys,
        .region = arena_strdup(context->arena, region),
        .before = key,
        .after = key->is_customers && !is_owned && cases->takes_keys ? as_joined(cases, key) : key,
        .is_regional = key->is_customers && !is_owned && !cases->takes_keys,
        .names_secrets = key->policy != NULL && strcasestr(key->policy, "SecretARN") != NULL};
    known->kind = hash_text(hash_text(key->is_customers ? 1 : 0, key->policy), key->region);
    known->kind = hash_text(known->kind + is_owned, is_owned ? key->group->origin : NULL);
    known->detail = hash_text(known->kind, key->id);
    /* A policy of the key can look at the key's tags, aliases and ARN. */
    if (key->grants > 0 || key->multi_region != NULL ||
        (key->policy != NULL &&
         (strstr(key->policy, "Condition") != NULL || strstr(key->policy, ":kms:") != NULL))) {
        known->kind = known->detail;
    }
    cases->keys = known;
    const enum errc code = key->grants > 0 && !known->names_secrets
                               ? view_each_grant(context->view, context->account, key->id, "", "",
                                                 note_constraint, &known->names_secrets)
                               : OK;

    return code == OK ? op_done(context) : err_default(context->err, code);
}

/* Sets *ret to NULL for a key that is deleted, or belongs to another account. */
static enum errc find_key(struct access_cases *cases, const char *key_id, const char *region,
                          const struct known_key **ret) {
    Redoubt__Key *key = NULL;

    for (*ret = cases->keys; *ret != NULL; *ret = (*ret)->next) {
        if (strcmp((*ret)->before->id, key_id) == 0 && strcmp((*ret)->region, region) == 0) {
            return OK;
        }
    }
    enum errc code = view_key(cases->context->view, cases->context->account, key_id, &key);

    if (code != OK || key == NULL) {
        return code == OK ? OK : err_default(cases->context->err, code);
    }
    code = know_key(cases, key, region);
    *ret = cases->keys;
    return code;
}

/* --- collecting cases --- */

static unsigned add_region(struct case_state *state, const char *region) {
    if (state->n_regions == CASE_REGIONS_MAX) {
        return 0;
    }
    state->regions[state->n_regions] = region;
    return 1U << state->n_regions++;
}

static void add_names(struct case_state *state, const Redoubt__GroupConfig *config) {
    for (size_t i = 0; i < group_count_names(config); i++) {
        const char *region = group_name_at(config, i);
        const unsigned bit = add_region(state, region);

        state->unreadable |=
            state->secret != NULL && grouped_guard(state->secret->group, region) != NULL ? bit : 0;
    }
}

static unsigned mask_of(const struct case_state *state, const char *region) {
    for (size_t i = 0; i < state->n_regions; i++) {
        if (strcmp(state->regions[i], region) == 0) {
            return 1U << i;
        }
    }
    return 0;
}

/* Returns true if the plan leaves the group's names and its rules as they are. */
static bool stays(const struct access_cases *cases, const Redoubt__Group *group) {
    const Redoubt__Group *planned = cases->planned->items[0];

    return group->id == planned->id && group->config->fixed_home != NULL &&
           group_count_names(group->config) == group_count_names(planned->config);
}

static uint64_t hash_state(uint64_t hash, const struct case_state *state) {
    const unsigned masks[] = {state->replicas, state->by_default, state->unreadable,
                              state->unknown_key, state->counterpart};
    const Redoubt__Grouped *grouped = state->secret != NULL ? state->secret->group : NULL;

    for (size_t i = 0; i < state->n_regions; i++) {
        hash = hash_text(hash, state->regions[i]);
    }
    for (size_t i = 0; grouped != NULL && i < grouped->n_homes; i++) {
        hash = hash_text(hash, grouped->homes[i]);
    }
    return key_hash(hash + (grouped != NULL), masks, sizeof(masks));
}

static void hash_case(struct access_case *one, const struct known_key *key) {
    const Redoubt__Secret *secret = one->before.secret;
    uint64_t hash = hash_state(hash_state(0, &one->before), &one->after);

    hash = key_hash(hash, one->has_use, sizeof(one->has_use));
    one->kind = hash + (key != NULL ? key->kind : 0);
    one->detail = hash + (key != NULL ? key->detail : 0);
    if (secret == NULL) {
        return;
    }
    one->detail = hash_tags(hash_text(one->detail, secret->type), secret->tags, secret->n_tags);
    one->detail =
        hash_text(one->detail, secret->rotation != NULL ? secret->rotation->function_arn : NULL);
    if (secret->policy != NULL) {
        one->kind = one->detail = hash_text(one->detail, secret->policy);
    }
    if ((key != NULL && key->names_secrets) ||
        (secret->policy != NULL && strstr(secret->policy, ":secret:") != NULL)) {
        one->kind = one->detail = hash_text(one->detail, secret->name);
    }
}

/* `key` is NULL if it is unknown. */
static enum errc add_case(struct access_cases *cases, const struct access_case *form,
                          const struct known_key *key) {
    struct op_context *context = cases->context;
    const Redoubt__Secret *secret = form->before.secret;
    struct access_case *one = arena_alloc(context->arena, sizeof(*one));

    CHECK(cases->n < cases->room);
    if (one == NULL) {
        return op_no_memory(context);
    }
    *one = *form;
    one->before.key = key != NULL ? key->before : &default_key;
    one->after.key = key != NULL ? key->after : &default_key;
    if (key != NULL && key->is_regional) {
        one->after.unknown_key = ~mask_of(&one->after, context->region);
    }
    for (size_t i = 0; i < one->after.n_regions; i++) {
        const char *region = one->after.regions[i];
        char arn[ARN_MAX + 1];

        if (secret != NULL) {
            secret_arn(arn, sizeof(arn), region, context->account, secret->name, secret->suffix);
            one->secret_arns[i] = arena_strdup(context->arena, arn);
        }
        one->key_arns[i] =
            arena_printf(context->arena, "arn:%s:kms:%s:%s:key/%s", partition_of_region(region),
                         region, context->account, one->after.key->id);
    }
    hash_case(one, key);
    cases->items[cases->n++] = one;
    return op_done(context);
}

/* Describes an ordinary secret and its replicas. A replica's region decides about reads as before,
 * so no caller gains anything there. */
static enum errc describe_links(struct access_cases *cases, struct access_case *form,
                                Redoubt__Grouped *grouped) {
    struct op_context *context = cases->context;
    struct view_links links = {.n = 0};
    const enum errc code = view_links(context->view, context->account, form->name, &links);

    form->before.groups = &no_groups;
    (void)add_region(&form->before, context->region);
    for (size_t i = 0; code == OK && i < links.n && !context->arena->failed; i++) {
        const Redoubt__Link *link = links.items[i];
        const char *key =
            link->replica_key != NULL ? link->replica_key->kms_key_id : link->kms_key_id;
        const unsigned bit = add_region(&form->before, arena_strdup(context->arena, link->region));

        form->before.replicas |= bit;
        *(kms_key_or_default(key) != NULL ? &form->before.unreadable : &form->before.by_default) |=
            bit;
        form->after.unreadable |= mask_of(&form->after, link->region);
    }
    view_links_free(&links);
    grouped->homes = (char **)(uintptr_t)form->before.regions;
    grouped->n_homes = form->before.n_regions;
    return code == OK ? op_done(context) : err_default(context->err, code);
}

/* A deleted group leaves an ordinary primary with a replica in each member. */
static void describe_group(struct access_cases *cases, const Redoubt__Group *group,
                           struct access_case *form, Redoubt__Grouped *grouped) {
    form->before.groups = cases->present;
    (void)add_region(&form->before, cases->context->region);
    add_names(&form->before, group->config);
    if (group->id == cases->planned->items[0]->id) {
        *grouped = *form->before.secret->group;
        if (grouped->key != NULL && grouped->key_id == NULL) {
            form->after.counterpart = ~mask_of(&form->after, cases->context->region);
        }
    } else {
        grouped->homes = (char **)(uintptr_t)form->before.regions;
        grouped->n_homes = form->before.n_regions;
    }
}

static void add_key_id(const char **ids, size_t *n, const char *id) {
    size_t i = 0;

    while (i < *n && !texts_are_equal(ids[i], id)) {
        i++;
    }
    if (i == *n && *n < SECRET_KEYS_MAX) {
        ids[*n] = *n + 1 < SECRET_KEYS_MAX ? id : NULL;
        (*n)++;
    }
}

/* The first key is that of the next value. */
static enum errc add_cases(struct access_cases *cases, const Redoubt__Secret *secret,
                           struct access_case *form) {
    const char *named = vault_naming_region(secret), *ids[SECRET_KEYS_MAX];
    AUTO(text_release) char *next_id = NULL;
    struct err unused;
    size_t n = 0;
    enum errc code = vault_resolve_key_of(cases->context->view, cases->context->account, secret,
                                          &next_id, &unused);

    code =
        code != OK && errc_http_status(code) >= 500 ? err_default(cases->context->err, code) : OK;
    add_key_id(ids, &n, next_id);
    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];

        for (size_t k = 0; version->key_id != NULL && k <= version->n_other_key_ids; k++) {
            add_key_id(ids, &n, k == 0 ? version->key_id : version->other_key_ids[k - 1]);
        }
    }
    for (size_t i = 0; code == OK && i < n; i++) {
        const struct known_key *key = NULL;

        form->has_use[USE_READ] = true;
        form->has_use[USE_WRITE] = i == 0;
        code = ids[i] != NULL
                   ? find_key(cases, ids[i], named != NULL ? named : cases->context->region, &key)
                   : OK;
        code = code == OK ? add_case(cases, form, key) : code;
    }
    return code;
}

static enum errc make_room(struct access_cases *cases) {
    if (cases->n + SECRET_KEYS_MAX <= cases->room) {
        return OK;
    }
    struct access_case **items = cases->items;

    cases->room = 2 * cases->room + SECRET_KEYS_MAX;
    cases->items = arena_alloc(cases->context->arena, cases->room * sizeof(struct access_case *));
    for (size_t i = 0; cases->items != NULL && i < cases->n; i++) {
        cases->items[i] = items[i];
    }
    return op_done(cases->context);
}

enum errc access_cases_add_secret(struct access_cases *cases, const Redoubt__Secret *secret) {
    struct op_context *context = cases->context;
    const Redoubt__Group *group =
        secret->group != NULL ? groups_find_secret(cases->present, context->account, secret->name)
                              : NULL;

    if (secret->replica_of != NULL || secret->account_origin != NULL ||
        (group != NULL &&
         (stays(cases, group) || strcmp(group->epoch->region, context->region) != 0))) {
        return OK;
    }
    Redoubt__Secret brief = *secret;

    brief.n_versions = 0;
    Redoubt__Secret *kept = message_copy(&brief.base);
    struct {
        struct access_case form;
        Redoubt__Secret after;
        Redoubt__Grouped grouped;
    } *room = arena_alloc(context->arena, sizeof(*room));

    if (!op_keep(context->arena, kept) || room == NULL || make_room(cases) != OK) {
        return op_no_memory(context);
    }
    room->form = (struct access_case){.before = {.secret = kept},
                                      .after = {.groups = cases->planned, .secret = kept},
                                      .name = kept->name};
    add_names(&room->form.after, cases->planned->items[0]->config);
    room->after = *kept;
    room->after.group = &room->grouped;
    room->form.after.secret = &room->after;
    redoubt__grouped__init(&room->grouped);
    if (group != NULL) {
        describe_group(cases, group, &room->form, &room->grouped);
    }
    const enum errc code = group == NULL ? describe_links(cases, &room->form, &room->grouped) : OK;

    return code == OK ? add_cases(cases, secret, &room->form) : code;
}

/* A multi-Region key answers only for the regions that have it, so nobody gains its use. */
enum errc access_cases_add_key(struct access_cases *cases, const Redoubt__Key *key) {
    const Redoubt__Group *group = groups_find_owner(cases->present, key);
    struct access_case form = {.before = {.groups = group != NULL ? cases->present : &no_groups},
                               .after = {.groups = cases->planned},
                               .has_use = {true, true}};

    if (!key->is_customers || key->multi_region != NULL ||
        (group != NULL
             ? stays(cases, group) || strcmp(group->epoch->region, cases->context->region) != 0
             : !cases->takes_keys)) {
        return OK;
    }
    enum errc code = make_room(cases);

    code = code == OK ? know_key(cases, message_copy(&key->base), cases->context->region) : code;
    if (code != OK) {
        return code;
    }
    form.name = cases->keys->before->id;
    (void)add_region(&form.before, cases->context->region);
    if (group != NULL) {
        add_names(&form.before, group->config);
    }
    add_names(&form.after, cases->planned->items[0]->config);
    return add_case(cases, &form, cases->keys);
}

/* --- deciding --- */

static enum errc check_key_itself(struct op_context *there, const Redoubt__Key *key,
                                  enum access_use use) {
    struct access_question question = {.action = use == USE_READ ? "kms:Decrypt" : "kms:Encrypt",
                                       .target = kms_target_of(there, key)};
    const enum errc code = there->arena->failed
                               ? op_no_memory(there)
                               : key_grants_add(there, key, &question, NULL, &question.target);

    return code == OK ? authorize(there, &question) : code;
}

static enum errc check_secret(struct op_context *there, const struct case_state *state, size_t at,
                              enum access_use use) {
    static const char *const current = STAGE_CURRENT;
    const struct policy_key stage = {
        .name = "secretsmanager:VersionStage", .values = &current, .n = 1};
    const unsigned bit = 1U << at;
    Redoubt__Origin origin = {.region = op_lend(state->regions[0])};
    Redoubt__Secret secret = *state->secret;
    const struct vault_place place = {there->region, there->account, secret.name, secret.suffix,
                                      KEY_CHECK_VERSION};
    const Redoubt__Key *key = (state->by_default & bit) != 0 ? &default_key : state->key;
    char arn[ARN_MAX + 1];

    if (((use == USE_READ ? state->unreadable : state->replicas) & bit) != 0) {
        return ERR_ACCESS_DENIED;
    }
    secret.replica_of = (state->replicas & bit) != 0 ? &origin : NULL;
    secret_arn(arn, sizeof(arn), there->region, there->account, secret.name, secret.suffix);
    enum errc code = authorize(
        there,
        &(struct access_question){.action = use == USE_READ ? "secretsmanager:GetSecretValue"
                                                            : "secretsmanager:PutSecretValue",
                                  .target = access_target_of_record(arn, there->account, &secret),
                                  .more = &stage,
                                  .n_more = use == USE_READ ? 1 : 0});

    if (code != OK ||
        ((state->unknown_key | (use == USE_WRITE ? state->counterpart : 0)) & bit) != 0) {
        return code;
    }
    code = use == USE_WRITE ? key_access_ask(there, "kms:GenerateDataKey", &place, key, false) : OK;
    return code == OK ? key_access_ask(there, "kms:Decrypt", &place, key, false) : code;
}

/* Sets *ret to the first region for which the caller may sign, or to NULL. */
static enum errc find_region(const struct op_context *context, const struct case_state *state,
                             enum access_use use, const char **ret) {
    enum errc code = ERR_ACCESS_DENIED;

    *ret = NULL;
    for (size_t i = 0; code == ERR_ACCESS_DENIED && i < state->n_regions; i++) {
        struct op_context there = *context;
        struct err err = {.code = OK};
        AUTO(arena_fini) struct arena scratch;

        arena_init(&scratch, LIMIT_REQUEST_ARENA);
        there.arena = &scratch;
        there.err = &err;
        there.region = there.signed_region = state->regions[i];
        there.assumed_groups = state->groups;
        code = state->secret != NULL ? check_secret(&there, state, i, use)
                                     : check_key_itself(&there, state->key, use);
        *ret = code == OK ? state->regions[i] : NULL;
    }
    return code == OK || code == ERR_ACCESS_DENIED ? OK : err_default(context->err, code);
}

enum errc access_case_find_gain(const struct op_context *context, const struct access_case *one,
                                enum access_use use, const char **ret) {
    const char *today = NULL;
    const enum errc code = find_region(context, &one->before, use, &today);

    *ret = NULL;
    return code == OK && today == NULL ? find_region(context, &one->after, use, ret) : code;
}
