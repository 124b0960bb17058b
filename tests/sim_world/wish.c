#include "wish.h"

#include "storage/vault.h"
#include "world.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { DIGEST = 32, RESEALS = 3, CLOUD_PER_MILLE = 400 };
static const int64_t day_ms = 24LL * 60 * 60 * 1000;

const char *const wish_words[WISH_KINDS] = {
    "create",    "put",    "update",  "key",        "stage", "tag",   "untag",
    "policy",    "rotate", "delete",  "restore",    "purge", "prune", "touch",
    "replicate", "remove", "promote", "promoteall", "keep",  "newkey"};

/* What a command is made of. All of it dies with the preparation. */
struct desk {
    struct region *region;
    struct dice *dice;
    struct view *view;
    Redoubt__Secret *secret; /* as it is at this node; NULL: there is none */
    const char *name;
    int64_t now_ms;
    char suffix[LIMIT_ARN_SUFFIX + 1];
    char token[WORLD_TOKEN];
    char text[WORLD_VALUE];
    Redoubt__SecretRef ref;
    Redoubt__NewValue value;
    uint8_t digests[RESEALS][DIGEST];
    bool lacks_key;
};

/* protobuf-c has no const; nothing here is written to. */
static char *text_of(const char *text) {
    return (char *)(uintptr_t)text;
}

void value_of_token(const char *token, char ret[WORLD_VALUE]) {
    (void)snprintf(ret, WORLD_VALUE, "of %s", token);
}

static Redoubt__ValueKind kind_of_token(const char *token) {
    return token[strlen(token) - 1] % 4 == 0 ? REDOUBT__VALUE_KIND__VALUE_BINARY
                                             : REDOUBT__VALUE_KIND__VALUE_STRING;
}

static void new_token(struct desk *desk) {
    (void)snprintf(desk->token, sizeof(desk->token), "00000000-0000-4000-8000-%012" PRIx64,
                   ++desk->region->world->next_token);
}

static const Redoubt__Version *any_version(const struct desk *desk) {
    const Redoubt__Secret *secret = desk->secret;

    return secret == NULL || secret->n_versions == 0
               ? NULL
               : secret->versions[dice_roll(desk->dice, 0, secret->n_versions - 1)];
}

/* ---- values ---- */

static struct vault_place place_of(const struct desk *desk, const char *token) {
    return (struct vault_place){desk->region->group.name, WORLD_ACCOUNT, desk->name, desk->suffix,
                                token};
}

/* NULL: there is no such key. */
static Redoubt__Sealed *seal(struct desk *desk, const char *token, const char *kms_key_id,
                             uint8_t digest[DIGEST]) {
    const struct vault_place place = place_of(desk, token);
    Redoubt__Sealed *sealed = NULL;
    struct secret plain;
    char text[WORLD_VALUE];
    char *key_id = NULL;
    struct err err;
    enum errc code = vault_resolve_key(desk->view, WORLD_ACCOUNT, kms_key_id, &key_id, &err);

    if (code != OK) {
        desk->lacks_key = code == ERR_RESOURCE_NOT_FOUND;
        return NULL;
    }
    value_of_token(token, text);
    CHECK(secret_init_copy(&plain, text, strlen(text)));
    must(vault_seal(desk->region->keyring, desk->view, &place, key_id, kind_of_token(token), &plain,
                    &sealed, digest, &err),
         "a seal");
    secret_fini(&plain);
    free(key_id);
    return sealed;
}

/* The value of desk->token. False without a key. */
static bool set_value(struct desk *desk, const char *kms_key_id) {
    redoubt__new_value__init(&desk->value);
    desk->value.sealed = seal(desk, desk->token, kms_key_id, desk->digests[0]);
    desk->value.version_id = desk->token;
    desk->value.has_kind = true;
    desk->value.kind = kind_of_token(desk->token);
    desk->value.has_digest = true;
    desk->value.digest = (ProtobufCBinaryData){DIGEST, desk->digests[0]};
    return desk->value.sealed != NULL;
}

static struct proposal *finish(struct desk *desk, enum command_type type,
                               const ProtobufCMessage *command) {
    struct proposal *proposal = proposal_new(type, command);

    CHECK(proposal != NULL);
    redoubt__sealed__free_unpacked(desk->value.sealed, NULL);
    desk->value.sealed = NULL;
    return proposal;
}

/* ---- links ---- */

static const char *any_key(struct desk *desk) {
    return dice_chance(desk->dice, 250) ? desk->region->world->other_alias : NULL;
}

/* Now and then one that nobody knows; now and then the own one, which is refused. */
static const char *any_region(const struct desk *desk) {
    unsigned n = desk->region->world->n_regions;
    unsigned other = (unsigned)dice_roll(desk->dice, 1, n - 1);

    if (desk->region->world->cloud != NULL && dice_chance(desk->dice, CLOUD_PER_MILLE)) {
        return region_names[CLOUD_REGION];
    }
    if (dice_chance(desk->dice, 30)) {
        return region_names[dice_chance(desk->dice, 700) ? WORLD_REGIONS : desk->region->id];
    }
    return region_names[(desk->region->id + other) % n];
}

/* One that has just been removed, and may not have heard of it yet; else any. */
static const char *region_to_add(const struct desk *desk) {
    const struct ledger *ledger = &desk->region->ledger;

    for (size_t i = ledger->n_bonds; i-- > 0 && dice_chance(desk->dice, 900);) {
        const struct bond *bond = &ledger->bonds[i];
        if (bond->is_gone && !bond->is_settled && strcmp(bond->suffix, desk->suffix) == 0) {
            return region_names[bond->to];
        }
    }
    return any_region(desk);
}

struct targets {
    Redoubt__ReplicaTarget items[2];
    Redoubt__ReplicaTarget *list[2];
    size_t n;
};

static void some_targets(struct desk *desk, struct targets *targets) {
    targets->n = dice_chance(desk->dice, 300) ? 2 : 1;
    for (size_t i = 0; i < targets->n; i++) {
        redoubt__replica_target__init(&targets->items[i]);
        targets->items[i].region = text_of(region_to_add(desk));
        targets->items[i].kms_key_id = text_of(any_key(desk));
        targets->list[i] = &targets->items[i];
    }
}

static struct proposal *replicate(struct desk *desk) {
    Redoubt__LinksAdd add = REDOUBT__LINKS_ADD__INIT;
    struct targets targets;

    some_targets(desk, &targets);
    add.ref = &desk->ref;
    add.targets = targets.list;
    add.n_targets = targets.n;
    add.has_force_overwrite = true;
    add.force_overwrite = dice_chance(desk->dice, 250);
    add.has_now_ms = true;
    add.now_ms = desk->now_ms;
    return finish(desk, COMMAND_LINKS_ADD, &add.base);
}

/* Mostly one that has a replica. */
static const char *region_to_remove(const struct desk *desk, unsigned name) {
    const struct sight *sight = &desk->region->ledger.sights[name];

    return sight->n_links == 0 || dice_chance(desk->dice, 100)
               ? any_region(desk)
               : region_names[sight->links[dice_roll(desk->dice, 0, sight->n_links - 1)].to];
}

static struct proposal *remove_links(struct desk *desk, unsigned name) {
    Redoubt__LinksRemove remove = REDOUBT__LINKS_REMOVE__INIT;
    char *regions[2] = {text_of(region_to_remove(desk, name)),
                        text_of(region_to_remove(desk, name))};

    remove.ref = &desk->ref;
    remove.regions = regions;
    remove.n_regions = dice_roll(desk->dice, 1, 2);
    remove.has_now_ms = true;
    remove.now_ms = desk->now_ms;
    return finish(desk, COMMAND_LINKS_REMOVE, &remove.base);
}

static struct proposal *promote(struct desk *desk) {
    Redoubt__SecretPromote promote = REDOUBT__SECRET_PROMOTE__INIT;

    promote.ref = &desk->ref;
    promote.has_now_ms = true;
    promote.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRET_PROMOTE, &promote.base);
}

/* All that this region has of a lost one: here, one secret. */
static struct proposal *promote_all(struct desk *desk) {
    Redoubt__SecretsPromote promote = REDOUBT__SECRETS_PROMOTE__INIT;
    Redoubt__SecretRef *refs = &desk->ref;

    if (desk->secret == NULL || desk->secret->replica_of == NULL) {
        return NULL;
    }
    promote.from_region = desk->secret->replica_of->region;
    promote.refs = &refs;
    promote.n_refs = 1;
    promote.has_now_ms = true;
    promote.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRETS_PROMOTE, &promote.base);
}

static struct proposal *keep(struct desk *desk) {
    Redoubt__SecretsKeep keep = REDOUBT__SECRETS_KEEP__INIT;
    Redoubt__SecretRef *refs = &desk->ref;

    keep.refs = &refs;
    keep.n_refs = 1;
    keep.has_now_ms = true;
    keep.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRETS_KEEP, &keep.base);
}

/* ---- the secret ---- */

static struct proposal *create(struct desk *desk) {
    Redoubt__SecretCreate create = REDOUBT__SECRET_CREATE__INIT;
    struct targets targets = {.n = 0};

    /* Unique in the world, so that a former secret can be told from its namesakes. */
    (void)snprintf(desk->suffix, sizeof(desk->suffix), "%06" PRIx64,
                   ++desk->region->world->next_token);
    new_token(desk);
    if (!set_value(desk, NULL)) {
        return NULL;
    }
    if (dice_chance(desk->dice, 600)) {
        some_targets(desk, &targets);
    }
    create.ref = &desk->ref;
    create.token = desk->token;
    create.value = dice_chance(desk->dice, 900) ? &desk->value : NULL;
    create.description = dice_chance(desk->dice, 300) ? desk->text : NULL;
    create.targets = targets.list;
    create.n_targets = targets.n;
    create.has_force_overwrite = true;
    create.force_overwrite = dice_chance(desk->dice, 200);
    create.has_now_ms = true;
    create.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRET_CREATE, &create.base);
}

static struct proposal *put(struct desk *desk) {
    static const char *const labels[] = {"AWSPENDING", "blue", "green"};
    Redoubt__SecretPut put = REDOUBT__SECRET_PUT__INIT;
    const Redoubt__Version *version = any_version(desk);
    char *label = text_of(labels[dice_roll(desk->dice, 0, ARRAY_LEN(labels) - 1)]);

    if (desk->secret == NULL) {
        return NULL;
    }
    new_token(desk);
    /* The empty version of a rotation gets its value; or the same is said once more. */
    if (version != NULL && (!version->has_kind || dice_chance(desk->dice, 50))) {
        (void)snprintf(desk->token, sizeof(desk->token), "%s", version->id);
    }
    if (!set_value(desk, desk->secret->kms_key_id)) {
        return NULL;
    }
    put.ref = &desk->ref;
    put.value = &desk->value;
    put.stages = &label;
    put.n_stages = dice_chance(desk->dice, 250);
    put.has_now_ms = true;
    put.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRET_PUT, &put.base);
}

static struct proposal *update(struct desk *desk) {
    Redoubt__SecretUpdate update = REDOUBT__SECRET_UPDATE__INIT;

    update.ref = &desk->ref;
    update.description = dice_chance(desk->dice, 850) ? desk->text : text_of("");
    update.has_now_ms = true;
    update.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRET_UPDATE, &update.base);
}

static bool is_in_use(const Redoubt__Version *version) {
    for (size_t i = 0; i < version->n_stages; i++) {
        if (strncmp(version->stages[i], "AWS", 3) == 0) {
            return version->has_kind;
        }
    }
    return false;
}

/* As UpdateSecret looks before it proposes. */
static bool key_exists(struct desk *desk, const char *kms_key_id) {
    char *key_id = NULL;
    struct err err;
    enum errc code = vault_resolve_key(desk->view, WORLD_ACCOUNT, kms_key_id, &key_id, &err);

    free(key_id);
    desk->lacks_key = code == ERR_RESOURCE_NOT_FOUND;
    return code == OK;
}

/* Another key, with the versions in use sealed anew. A replica takes it too. */
static struct proposal *change_key(struct desk *desk) {
    Redoubt__SecretUpdate update = REDOUBT__SECRET_UPDATE__INIT;
    Redoubt__Reseal reseals[RESEALS];
    Redoubt__Reseal *list[RESEALS];
    const char *key = dice_chance(desk->dice, 500) ? desk->region->world->other_alias : "";
    struct proposal *proposal = NULL;
    bool has_key = desk->secret != NULL && key_exists(desk, key);

    for (size_t i = 0; has_key && i < desk->secret->n_versions; i++) {
        const Redoubt__Version *version = desk->secret->versions[i];
        size_t n = update.n_reseals;
        if (n == RESEALS || !is_in_use(version)) {
            continue;
        }
        redoubt__reseal__init(&reseals[n]);
        reseals[n].version_id = version->id;
        reseals[n].sealed = seal(desk, version->id, key, desk->digests[n]);
        reseals[n].has_digest = true;
        reseals[n].digest = (ProtobufCBinaryData){DIGEST, desk->digests[n]};
        has_key = reseals[n].sealed != NULL;
        list[n] = &reseals[n];
        update.n_reseals += has_key;
    }
    if (has_key) {
        update.ref = &desk->ref;
        update.kms_key_id = text_of(key);
        update.reseals = list;
        update.has_now_ms = true;
        update.now_ms = desk->now_ms;
        proposal = finish(desk, COMMAND_SECRET_UPDATE, &update.base);
    }
    for (size_t i = 0; i < update.n_reseals; i++) {
        redoubt__sealed__free_unpacked(reseals[i].sealed, NULL);
    }
    return proposal;
}

static struct proposal *stage(struct desk *desk) {
    static const char *const labels[] = {"AWSCURRENT", "AWSPENDING", "blue", "green"};
    Redoubt__StageUpdate stage = REDOUBT__STAGE_UPDATE__INIT;
    const Redoubt__Version *to = any_version(desk);

    if (to == NULL) {
        return NULL;
    }
    stage.ref = &desk->ref;
    stage.stage = text_of(labels[dice_roll(desk->dice, 0, ARRAY_LEN(labels) - 1)]);
    stage.move_to = to->id;
    for (size_t i = 0; i < desk->secret->n_versions; i++) {
        const Redoubt__Version *version = desk->secret->versions[i];
        for (size_t k = 0; k < version->n_stages; k++) {
            if (strcmp(version->stages[k], stage.stage) == 0) {
                stage.remove_from = version->id;
            }
        }
    }
    stage.has_now_ms = true;
    stage.now_ms = desk->now_ms;
    return finish(desk, COMMAND_STAGE_UPDATE, &stage.base);
}

static struct proposal *tag(struct desk *desk, bool is_set) {
    Redoubt__TagsSet set = REDOUBT__TAGS_SET__INIT;
    Redoubt__TagsRemove remove = REDOUBT__TAGS_REMOVE__INIT;
    Redoubt__Tag item = REDOUBT__TAG__INIT;
    Redoubt__Tag *items = &item;

    item.key = text_of(dice_chance(desk->dice, 500) ? "team" : "stage");
    item.value = desk->text;
    if (is_set) {
        set.ref = &desk->ref;
        set.tags = &items;
        set.n_tags = 1;
        set.has_now_ms = true;
        set.now_ms = desk->now_ms;
        return finish(desk, COMMAND_TAGS_SET, &set.base);
    }
    remove.ref = &desk->ref;
    remove.keys = &item.key;
    remove.n_keys = 1;
    remove.has_now_ms = true;
    remove.now_ms = desk->now_ms;
    return finish(desk, COMMAND_TAGS_REMOVE, &remove.base);
}

static struct proposal *policy(struct desk *desk) {
    Redoubt__PolicySet set = REDOUBT__POLICY_SET__INIT;

    set.ref = &desk->ref;
    set.policy = dice_chance(desk->dice, 700) ? desk->text : NULL;
    set.has_now_ms = true;
    set.now_ms = desk->now_ms;
    return finish(desk, COMMAND_POLICY_SET, &set.base);
}

static struct proposal *rotate(struct desk *desk) {
    Redoubt__RotationSet set = REDOUBT__ROTATION_SET__INIT;
    Redoubt__RotationCancel cancel = REDOUBT__ROTATION_CANCEL__INIT;
    Redoubt__Rotation rules = REDOUBT__ROTATION__INIT;

    if (dice_chance(desk->dice, 300)) {
        cancel.ref = &desk->ref;
        cancel.has_now_ms = true;
        cancel.now_ms = desk->now_ms;
        return finish(desk, COMMAND_ROTATION_CANCEL, &cancel.base);
    }
    new_token(desk);
    rules.has_automatically_after_days = true;
    rules.automatically_after_days = (int64_t)dice_roll(desk->dice, 1, 30);
    set.ref = &desk->ref;
    set.token = desk->token;
    set.function_arn = text_of("arn:aws:lambda:us-east-1:123456789012:function:f");
    set.rules = &rules;
    set.has_immediately = true;
    set.immediately = dice_chance(desk->dice, 500);
    set.has_now_ms = true;
    set.now_ms = desk->now_ms;
    return finish(desk, COMMAND_ROTATION_SET, &set.base);
}

/* ---- its end ---- */

/* The service has made its replica a secret of its own. */
static bool lives_on_there(const struct desk *desk) {
    const Redoubt__Successor *successor = desk->secret != NULL ? desk->secret->successor : NULL;

    return successor != NULL && region_of_name(successor->region) == CLOUD_REGION;
}

static struct proposal *delete (struct desk *desk) {
    Redoubt__SecretDelete delete = REDOUBT__SECRET_DELETE__INIT;

    delete.ref = &desk->ref;
    delete.has_force = true;
    delete.force = dice_chance(desk->dice, 600);
    delete.has_deletion_ms = true;
    delete.deletion_ms = desk->now_ms + (delete.force ? 0 : 7 * day_ms);
    delete.has_now_ms = true;
    delete.now_ms = desk->now_ms;
    delete.invented_suffix = text_of("iiiiii");
    delete.has_gives = lives_on_there(desk);
    delete.gives = delete.has_gives && dice_chance(desk->dice, 500);
    return finish(desk, COMMAND_SECRET_DELETE, &delete.base);
}

static struct proposal *restore(struct desk *desk) {
    Redoubt__SecretRestore restore = REDOUBT__SECRET_RESTORE__INIT;

    restore.ref = &desk->ref;
    restore.has_now_ms = true;
    restore.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRET_RESTORE, &restore.base);
}

/* What the leader's jobs propose. */
static struct proposal *purge(struct desk *desk) {
    Redoubt__SecretPurge purge = REDOUBT__SECRET_PURGE__INIT;

    if (desk->secret == NULL || !desk->secret->has_deletion_ms ||
        desk->secret->deletion_ms > desk->now_ms) {
        return NULL;
    }
    purge.ref = &desk->ref;
    purge.has_deletion_ms = true;
    purge.deletion_ms = desk->secret->deletion_ms;
    purge.has_now_ms = true;
    purge.now_ms = desk->now_ms;
    return finish(desk, COMMAND_SECRET_PURGE, &purge.base);
}

static struct proposal *prune(struct desk *desk) {
    Redoubt__VersionsPrune prune = REDOUBT__VERSIONS_PRUNE__INIT;
    Redoubt__Quotas quotas = REDOUBT__QUOTAS__INIT;

    if (desk->secret == NULL) {
        return NULL;
    }
    quotas.has_versions_kept = true;
    quotas.versions_kept = 2;
    prune.ref = &desk->ref;
    prune.has_now_ms = true;
    prune.now_ms = desk->now_ms;
    prune.quotas = &quotas;
    return finish(desk, COMMAND_VERSIONS_PRUNE, &prune.base);
}

static struct proposal *touch(struct desk *desk) {
    Redoubt__SecretTouch touch = REDOUBT__SECRET_TOUCH__INIT;

    touch.ref = &desk->ref;
    touch.has_day = true;
    touch.day = desk->now_ms / day_ms;
    return finish(desk, COMMAND_SECRET_TOUCH, &touch.base);
}

/* ---- keys ---- */

static struct proposal *new_key(struct desk *desk, const char *alias) {
    Redoubt__KeyCreate create = REDOUBT__KEY_CREATE__INIT;
    struct proposal *proposal;
    struct err err;

    must(vault_new_key(desk->region->keyring, &desk->region->servers[1].clock, WORLD_ACCOUNT,
                       &create.key, &err),
         "a key");
    create.account = text_of(WORLD_ACCOUNT);
    create.alias = text_of(alias);
    proposal = finish(desk, COMMAND_KEY_CREATE, &create.base);
    redoubt__key__free_unpacked(create.key, NULL);
    return proposal;
}

/* ---- the desk ---- */

static void desk_open(struct desk *desk, struct region *region, struct sim_node *node,
                      unsigned name) {
    memset(desk, 0, sizeof(*desk));
    desk->region = region;
    desk->dice = &region->group.dice;
    desk->view = view_new(node->engine);
    CHECK(desk->view != NULL);
    desk->name = secret_names[name];
    desk->now_ms = sim_node_wall_ms(&region->group, node);
    must(view_secret(desk->view, WORLD_ACCOUNT, desk->name, &desk->secret), "a secret");
    (void)snprintf(desk->suffix, sizeof(desk->suffix), "%s",
                   desk->secret == NULL ? "none00" : desk->secret->suffix);
    (void)snprintf(desk->text, sizeof(desk->text), "text %" PRIu64, ++region->world->next_token);
    redoubt__secret_ref__init(&desk->ref);
    desk->ref.account = text_of(WORLD_ACCOUNT);
    desk->ref.name = text_of(desk->name);
    /* What is sealed for one secret must not become another's of the same name. */
    desk->ref.suffix = desk->secret == NULL ? NULL : desk->suffix;
}

static void desk_close(struct desk *desk) {
    redoubt__secret__free_unpacked(desk->secret, NULL);
    view_free(desk->view);
}

static struct proposal *prepare(struct desk *desk, enum wish_kind kind, unsigned name) {
    switch (kind) {
    case WISH_CREATE:
        desk->ref.suffix = desk->suffix;
        return create(desk);
    case WISH_PUT:
        return put(desk);
    case WISH_UPDATE:
        return update(desk);
    case WISH_KEY:
        return change_key(desk);
    case WISH_STAGE:
        return stage(desk);
    case WISH_TAG:
    case WISH_UNTAG:
        return tag(desk, kind == WISH_TAG);
    case WISH_POLICY:
        return policy(desk);
    case WISH_ROTATE:
        return rotate(desk);
    case WISH_DELETE:
        return delete (desk);
    case WISH_RESTORE:
        return restore(desk);
    case WISH_PURGE:
        return purge(desk);
    case WISH_PRUNE:
        return prune(desk);
    case WISH_TOUCH:
        return touch(desk);
    case WISH_REPLICATE:
        return replicate(desk);
    case WISH_REMOVE:
        return remove_links(desk, name);
    case WISH_PROMOTE:
        return promote(desk);
    case WISH_PROMOTE_ALL:
        return promote_all(desk);
    case WISH_KEEP:
        return keep(desk);
    case WISH_NEW_KEY:
    case WISH_KINDS:
        break;
    }
    return new_key(desk, desk->region->world->other_alias);
}

struct proposal *wish_prepare(struct region *region, struct sim_node *node, enum wish_kind kind,
                              unsigned name) {
    struct proposal *proposal;
    struct desk desk;

    desk_open(&desk, region, node, name);
    proposal = prepare(&desk, kind, name);
    if (proposal == NULL && desk.lacks_key) {
        proposal = new_key(&desk, VAULT_DEFAULT_ALIAS);
    }
    desk_close(&desk);
    return proposal;
}

struct proposal *wish_retry(struct region *region, struct sim_node *node, unsigned name,
                            const Redoubt__Link *link) {
    Redoubt__LinksAdd add = REDOUBT__LINKS_ADD__INIT;
    Redoubt__ReplicaTarget target = REDOUBT__REPLICA_TARGET__INIT;
    Redoubt__ReplicaTarget *targets = &target;
    struct proposal *proposal;
    struct desk desk;

    desk_open(&desk, region, node, name);
    target.region = link->region;
    target.kms_key_id = link->kms_key_id;
    add.ref = &desk.ref;
    add.targets = &targets;
    add.n_targets = 1;
    add.has_now_ms = true;
    add.now_ms = desk.now_ms;
    proposal = finish(&desk, COMMAND_LINKS_ADD, &add.base);
    desk_close(&desk);
    return proposal;
}
