/* How a secret looks in a state: what travels as a digest, and every value opened once. */
#include "ledger.h"

#include "model/stages.h"
#include "state/commands/secret_ops.h"
#include "storage/vault.h"
#include "world.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- the digest ---- */

static uint64_t add_text(uint64_t hash, const char *text) {
    return text == NULL ? hash_bytes(hash, "\1", 1) : hash_bytes(hash, text, strlen(text) + 1);
}

static uint64_t add_number(uint64_t hash, bool has, int64_t number) {
    number = has ? number : INT64_MIN;
    return hash_bytes(hash, &number, sizeof(number));
}

static uint64_t add_tags(uint64_t hash, Redoubt__Tag *const *tags, size_t n) {
    for (size_t i = 0; i < n; i++) {
        hash = add_text(add_text(hash, tags[i]->key), tags[i]->value);
    }
    return add_number(hash, true, (int64_t)n);
}

static uint64_t add_rotation(uint64_t hash, const Redoubt__Rotation *rotation) {
    if (rotation == NULL) {
        return add_text(hash, NULL);
    }
    hash = add_number(hash, rotation->has_enabled, rotation->enabled);
    hash = add_text(add_text(hash, rotation->function_arn), rotation->schedule_expression);
    hash = add_number(hash, rotation->has_automatically_after_days,
                      rotation->automatically_after_days);
    hash = add_number(hash, rotation->has_last_rotated_ms, rotation->last_rotated_ms);
    return add_number(hash, rotation->has_next_rotation_ms, rotation->next_rotation_ms);
}

static uint64_t add_version(uint64_t hash, const Redoubt__Version *version) {
    hash = add_text(hash, version->id);
    for (size_t i = 0; i < version->n_stages; i++) {
        hash = add_text(hash, version->stages[i]);
    }
    hash = add_number(hash, version->has_created_ms, version->created_ms);
    hash = add_number(hash, version->has_revision, (int64_t)version->revision);
    return add_number(hash, version->has_kind, version->kind);
}

static uint64_t digest_of(const Redoubt__Secret *secret) {
    uint64_t hash = add_text(add_text(HASH_START, secret->name), secret->suffix);

    hash = add_text(add_text(add_text(hash, secret->description), secret->type), secret->policy);
    hash = add_tags(hash, secret->tags, secret->n_tags);
    hash = add_number(hash, secret->has_created_ms, secret->created_ms);
    hash = add_number(hash, secret->has_changed_ms, secret->changed_ms);
    hash = add_number(hash, secret->has_deletion_ms, secret->deletion_ms);
    hash = add_rotation(hash, secret->rotation);
    for (size_t i = 0; i < secret->n_versions; i++) {
        hash = add_version(hash, secret->versions[i]);
    }
    return hash;
}

uint64_t kept_fact(char kind, const char *name, const char *value) {
    return add_text(add_text(hash_bytes(HASH_START, &kind, 1), name), value);
}

static uint64_t kept_of(const Redoubt__Secret *secret) {
    uint64_t kept = kept_fact('d', "", secret->description != NULL ? secret->description : "");

    for (size_t i = 0; i < secret->n_versions; i++) {
        const Redoubt__Version *version = secret->versions[i];
        const char kind = version->kind == REDOUBT__VALUE_KIND__VALUE_BINARY ? 'b' : 's';
        for (size_t k = 0; k < version->n_stages && version->has_kind; k++) {
            kept += kept_fact(kind, version->stages[k], version->id);
        }
    }
    for (size_t i = 0; i < secret->n_tags; i++) {
        kept += kept_fact('t', secret->tags[i]->key, secret->tags[i]->value);
    }
    return kept;
}

/* ---- the values ---- */

/* True the first time. */
static bool remember(struct ledger *ledger, uint64_t hash) {
    size_t at;

    if (2 * (ledger->n_opened + 1) > ledger->opened_room) {
        uint64_t *former = ledger->opened;
        size_t n = ledger->opened_room;
        ledger->opened_room = n == 0 ? 256 : 2 * n;
        ledger->opened = calloc(ledger->opened_room, sizeof(ledger->opened[0]));
        CHECK(ledger->opened != NULL);
        ledger->n_opened = 0;
        for (size_t i = 0; i < n; i++) {
            if (former[i] != 0) {
                (void)remember(ledger, former[i]);
            }
        }
        free(former);
    }
    for (at = hash % ledger->opened_room; ledger->opened[at] != 0;
         at = (at + 1) % ledger->opened_room) {
        if (ledger->opened[at] == hash) {
            return false;
        }
    }
    ledger->opened[at] = hash;
    ledger->n_opened++;
    return true;
}

/* It opens under this region's keys, to what belongs to its version wherever it is. */
static void open_value(struct region *region, const struct view *view,
                       const Redoubt__Secret *secret, const Redoubt__Version *version) {
    const struct vault_place place = {region->group.name, WORLD_ACCOUNT, secret->name,
                                      secret->suffix, version->id};
    Redoubt__Sealed *sealed = NULL;
    char should[WORLD_VALUE];
    struct secret is;
    struct err err;

    must(view_value(view, WORLD_ACCOUNT, secret->name, version->id, &sealed), "a value");
    if (sealed == NULL) {
        sim_fail("%s has no value of version %s of %s", region->group.name, version->id,
                 secret->name);
    }
    if (remember(&region->ledger,
                 hash_bytes(HASH_START, sealed->ciphertext.data, sealed->ciphertext.len) | 1)) {
        value_of_token(version->id, should);
        if (vault_open(region->keyring, view, &place, sealed, &is, &err) != OK) {
            sim_fail("%s cannot open version %s of %s: %s", region->group.name, version->id,
                     secret->name, err.message);
        }
        if (is.len != strlen(should) || memcmp(is.data, should, is.len) != 0) {
            sim_fail("%s has another value in version %s of %s", region->group.name, version->id,
                     secret->name);
        }
        secret_fini(&is);
        region->world->counts.opened++;
    }
    redoubt__sealed__free_unpacked(sealed, NULL);
}

/* ---- the sight ---- */

static struct source source_of(const Redoubt__Origin *origin) {
    return origin == NULL ? (struct source){.region = NO_REGION}
                          : (struct source){region_of_name(origin->region), origin->generation,
                                            origin->revision};
}

static void read_links(const struct view *view, const char *name, struct sight *sight) {
    struct view_links links;

    must(view_links(view, WORLD_ACCOUNT, name, &links), "links");
    CHECK(links.n <= LEDGER_REGIONS);
    for (size_t i = 0; i < links.n; i++) {
        const Redoubt__Link *link = links.items[i];
        sight->links[sight->n_links++] =
            (struct link_sight){.to = region_of_name(link->region),
                                .generation = link->generation,
                                .acked = link->acked_revision,
                                .failure = link->has_failure ? link->failure : 0,
                                .force = link->has_force && link->force};
    }
    view_links_free(&links);
}

void sight_read(struct region *region, const struct view *view, unsigned name, struct sight *ret) {
    Redoubt__Secret *secret = NULL;

    memset(ret, 0, sizeof(*ret));
    ret->origin.region = NO_REGION;
    ret->promoted.region = NO_REGION;
    must(view_secret(view, WORLD_ACCOUNT, secret_names[name], &secret), "a secret");
    read_links(view, secret_names[name], ret);
    if (secret == NULL) {
        return;
    }
    ret->exists = true;
    memcpy(ret->suffix, secret->suffix, sizeof(ret->suffix));
    ret->revision = secret->revision;
    ret->digest = digest_of(secret);
    ret->kept = region->world->cloud != NULL ? kept_of(secret) : 0;
    ret->has_value = version_labelled(secret, STAGE_CURRENT) != NULL;
    ret->is_scheduled = secret->has_deletion_ms;
    ret->origin = source_of(secret->replica_of);
    ret->promoted = source_of(secret->promoted_from);
    for (size_t i = 0; i < secret->n_versions; i++) {
        if (secret->versions[i]->has_kind) {
            open_value(region, view, secret, secret->versions[i]);
        }
    }
    redoubt__secret__free_unpacked(secret, NULL);
}

/* ---- what is new ---- */

const struct link_sight *link_in(const struct sight *sight, uint64_t generation) {
    for (unsigned i = 0; i < sight->n_links; i++) {
        if (sight->links[i].generation == generation) {
            return &sight->links[i];
        }
    }
    return NULL;
}

static void tell_link(struct region *region, unsigned name, const struct link_sight *former,
                      const struct link_sight *link, uint64_t revision) {
    if (former != NULL && former->acked == link->acked && former->failure == link->failure) {
        return;
    }
    group_note(&region->group, 0, "link %s>%s %" PRIx64 ": %" PRIu64 "/%" PRIu64 " !%u",
               secret_names[name], region_names[link->to], link->generation, link->acked, revision,
               link->failure);
    if (link->failure != 0 && (former == NULL || former->failure != link->failure)) {
        region->world->counts.failures[link->failure]++;
    }
}

void sight_tell(struct region *region, unsigned name, const struct sight *was,
                const struct sight *now) {
    if (was->exists != now->exists || strcmp(was->suffix, now->suffix) != 0 ||
        was->origin.region != now->origin.region ||
        was->origin.generation != now->origin.generation) {
        group_note(&region->group, 0, "%s-%s is %s %" PRIx64, secret_names[name], now->suffix,
                   !now->exists                      ? "gone"
                   : now->origin.region == NO_REGION ? "own"
                                                     : region_names[now->origin.region],
                   now->origin.generation);
    }
    for (unsigned i = 0; i < now->n_links; i++) {
        const struct link_sight *link = &now->links[i];
        tell_link(region, name, link_in(was, link->generation), link, now->revision);
    }
}
