#include "net/peer_regions.h"

#include "base/check.h"
#include "base/log.h"
#include "base/metrics.h"
#include "model/json_struct.h"
#include "net/cloud_address.h"
#include "net/peer_route.h"
#include "storage/known_nodes.h"

#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Those of the configuration, and as many records of others. */
enum { ENTRIES = 2 * LIMIT_PEERS };

struct table {
    struct peer_region entries[ENTRIES];
    size_t n;
    size_t n_peers; /* of them */
};

struct peer_regions {
    pthread_mutex_t lock;
    struct table *table; /* owned; changed as a whole */
    unsigned version;    /* from 1 on */
};

/* ---- Addresses ---- */

/* The one at `place`, which is there. */
static void address_at(const char *addresses, size_t place, char out[LIMIT_ADDRESS + 1]) {
    while (place-- > 0) {
        addresses += strcspn(addresses, ",") + 1;
    }
    (void)snprintf(out, LIMIT_ADDRESS + 1, "%.*s", (int)strcspn(addresses, ","), addresses);
}

static size_t address_count(const char *addresses) {
    size_t n = 1;

    for (const char *at = addresses; (at = strchr(at, ',')) != NULL; at++) {
        n++;
    }
    return n;
}

const char *peer_addresses_bare(const char *addresses) {
    const size_t len = strlen(WITNESS_PREFIX);

    return strncmp(addresses, WITNESS_PREFIX, len) == 0 ? addresses + len : addresses;
}

enum errc peer_addresses_check(const char *region, const char *addresses, struct err *err) {
    const char *at = peer_addresses_bare(addresses);

    if (cloud_address_is(addresses)) {
        struct cloud_address address;
        struct err why;
        return cloud_address_read(addresses, &address, &why) == OK &&
                       cloud_address_check_tls(&address, &why) == OK
                   ? OK
                   : err_set(err, ERR_INVALID_PARAMETER, "address of %s: %s", region, why.message);
    }
    if (address_count(addresses) > LIMIT_PEERS) {
        return err_set(err, ERR_LIMIT_EXCEEDED, "more than %d addresses for %s", LIMIT_PEERS,
                       region);
    }
    for (;;) {
        char one[LIMIT_ADDRESS + 1];
        size_t len = strcspn(at, ",");
        if (len < sizeof(one)) {
            memcpy(one, at, len);
            one[len] = '\0';
        }
        if (len >= sizeof(one) || !route_address_is_valid(one)) {
            return err_set(err, ERR_INVALID_PARAMETER, "address of %s is not host:port: %.*s",
                           region, len < sizeof(one) ? (int)len : LIMIT_ADDRESS, at);
        }
        if (at[len] == '\0') {
            return OK;
        }
        at += len + 1;
    }
}

/* Where `address` is among them; their number: nowhere. */
static size_t address_place(const char *addresses, const char *address) {
    const size_t n = address_count(addresses);
    char one[LIMIT_ADDRESS + 1];
    size_t place = 0;

    for (; place < n; place++) {
        address_at(addresses, place, one);
        if (strcmp(one, address) == 0) {
            break;
        }
    }
    return place;
}

/* Those of `given`, then those of `learned` that are others; at most LIMIT_PEERS. Owned; NULL
 * without memory. */
static char *addresses_join(const char *given, const char *learned) {
    size_t len = strlen(given), n = address_count(given);
    char *all = malloc(len + 1 + strlen(learned) + 1);
    char one[LIMIT_ADDRESS + 1];

    if (all == NULL) {
        return NULL;
    }
    memcpy(all, given, len + 1);
    for (size_t i = 0; i < address_count(learned) && n < LIMIT_PEERS; i++) {
        address_at(learned, i, one);
        if (address_place(given, one) == address_count(given)) {
            all[len++] = ',';
            memcpy(all + len, one, strlen(one) + 1);
            len += strlen(one);
            n++;
        }
    }
    return all;
}

/* ---- A table ---- */

bool peer_region_can_be_called(const struct peer_region *region) {
    return !region->is_removed && region->all != NULL;
}

bool peer_region_is_peer(const struct peer_region *region) {
    return peer_region_can_be_called(region) && !region->is_witness;
}

bool peer_region_is_witness(const struct peer_region *region) {
    return peer_region_can_be_called(region) && region->is_witness;
}

bool peer_region_is_cloud(const struct peer_region *region) {
    return peer_region_is_peer(region) && cloud_address_is(region->all);
}

/* False without memory. */
static bool join_addresses(struct peer_region *entry) {
    const char *given = entry->added != NULL ? entry->added : entry->configured;

    /* Only a Redoubt region reports its nodes. Its replicas must not go to another service because
     * a line of the configuration was changed. */
    if (given != NULL && entry->learned != NULL && cloud_address_is(given)) {
        LOG_ERROR(
            "peers.aws_address_ignored", F_STR("region", entry->name),
            F_STR("detail",
                  "the aws: address is ignored, because this peer is a Redoubt region. Correct "
                  "[peers], or run redoubt region remove and then redoubt region add"));
        given = entry->learned;
    }
    entry->is_witness = given != NULL && peer_addresses_are_of_witness(given);
    if (entry->is_witness) {
        entry->all = strdup(peer_addresses_bare(given));
    } else if (given != NULL) {
        entry->all = entry->learned != NULL ? addresses_join(given, entry->learned) : strdup(given);
    }
    return given == NULL || entry->all != NULL;
}

static void table_free(struct table *table) {
    for (size_t i = 0; table != NULL && i < table->n; i++) {
        free(table->entries[i].configured);
        free(table->entries[i].added);
        free(table->entries[i].learned);
        free(table->entries[i].all);
        free(table->entries[i].removed_nodes);
    }
    free(table);
}

static struct peer_region *table_find(struct table *table, const char *name) {
    for (size_t i = 0; i < table->n; i++) {
        if (strcmp(table->entries[i].name, name) == 0) {
            return &table->entries[i];
        }
    }
    return NULL;
}

/* NULL: there is no room. */
static struct peer_region *table_add(struct table *table, const char *name) {
    struct peer_region *entry = table->n < ENTRIES ? &table->entries[table->n++] : NULL;

    if (entry != NULL) {
        (void)snprintf(entry->name, sizeof(entry->name), "%s", name);
    }
    return entry;
}

/* A place in labels, which a region keeps as long as the process runs. */
static void name_in_metrics(const char *region) {
    char text[LIMIT_METRIC_LABEL + 1];

    for (unsigned i = 0; i < LIMIT_PEERS && metrics_place(METRIC_BY_REGION, region) == UINT_MAX;
         i++) {
        if (!metrics_label_text(METRIC_BY_REGION, i, text)) {
            metrics_label(METRIC_BY_REGION, i, region);
        }
    }
}

/* Configurations of nodes may differ, so that one of them has more peers than the region was
 * allowed to add. False without memory. */
static bool table_close(struct table *table) {
    table->n_peers = 0;
    for (size_t i = 0; i < table->n; i++) {
        struct peer_region *entry = &table->entries[i];
        if (!join_addresses(entry)) {
            return false;
        }
        if (!peer_region_can_be_called(entry)) {
            continue;
        }
        if (table->n_peers == LIMIT_PEERS) {
            LOG_ERROR("peers.too_many", F_STR("region", entry->name),
                      F_STR("detail",
                            "there are too many peer regions, so this node ignores the region"));
            entry->is_removed = true;
            continue;
        }
        table->n_peers++;
        name_in_metrics(entry->name);
    }
    return true;
}

static enum errc add_configured(struct table *table, const struct peer *peer, struct err *err) {
    struct peer_region *entry;
    enum errc code = peer_addresses_check(peer->region, peer->address, err);

    if (code != OK) {
        return code;
    }
    if (table->n == LIMIT_PEERS) {
        return err_set(err, ERR_LIMIT_EXCEEDED, "more than %d peer regions", LIMIT_PEERS);
    }
    if (strlen(peer->region) > LIMIT_REGION_NAME || table_find(table, peer->region) != NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "peer region %s is listed twice, or its name is too long", peer->region);
    }
    entry = table_add(table, peer->region);
    CHECK(entry != NULL);
    entry->generation = entry->configured_generation = peer->generation;
    entry->configured = strdup(peer->address);
    return entry->configured != NULL ? OK : err_default(err, ERR_NO_MEMORY);
}

enum errc peer_regions_new(const struct peer *configured, size_t n, struct peer_regions **ret,
                           struct err *err) {
    struct peer_regions *regions = calloc(1, sizeof(*regions));
    enum errc code = OK;

    if (regions == NULL || (regions->table = calloc(1, sizeof(*regions->table))) == NULL) {
        free(regions);
        return err_default(err, ERR_NO_MEMORY);
    }
    CHECK(pthread_mutex_init(&regions->lock, NULL) == 0);
    regions->version = 1;
    for (size_t i = 0; i < n && code == OK; i++) {
        code = add_configured(regions->table, &configured[i], err);
    }
    if (code == OK && !table_close(regions->table)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    if (code != OK) {
        peer_regions_free(regions);
        return code;
    }
    *ret = regions;
    return OK;
}

void peer_regions_free(struct peer_regions *regions) {
    if (regions != NULL) {
        table_free(regions->table);
        CHECK(pthread_mutex_destroy(&regions->lock) == 0);
        free(regions);
    }
}

/* ---- What the state says ---- */

struct overlay {
    struct table *table;
    enum errc code;
};

static bool overlay_record(void *arg, const Redoubt__Peer *record) {
    struct overlay *overlay = arg;
    struct peer_region *entry = table_find(overlay->table, record->name);

    if (entry == NULL) {
        entry = table_add(overlay->table, record->name);
    }
    if (entry == NULL) {
        overlay->code = ERR_LIMIT_EXCEEDED; /* the command that writes them has a bound */
        return false;
    }
    entry->is_paused = record->has_paused && record->paused;
    entry->is_removed = record->has_removed && record->removed;
    entry->is_isolated = record->has_isolated && record->isolated;
    entry->removals = record->removals;
    entry->is_invited = record->invited;
    if (record->generation > entry->generation) {
        entry->generation = record->generation;
    }
    /* A restored store may have the addresses of a site that was replaced later. */
    if (record->addresses != NULL && record->generation == entry->generation) {
        entry->added = strdup(record->addresses);
        overlay->code = entry->added != NULL ? OK : ERR_NO_MEMORY;
    }
    /* A peer cannot declare itself to be AWS's service, or a witness. */
    if (record->learned != NULL && !cloud_address_is(record->learned) &&
        !peer_addresses_are_of_witness(record->learned) && overlay->code == OK) {
        entry->learned = strdup(record->learned);
        overlay->code = entry->learned != NULL ? OK : ERR_NO_MEMORY;
    }
    return overlay->code == OK;
}

static enum errc read_removed_nodes(const struct view *view, struct peer_region *entry) {
    struct removed_nodes removed;
    const enum errc code = view_removed_nodes(view, entry->name, &removed);

    if (code != OK || removed.n == 0) {
        return code;
    }
    entry->removed_nodes = malloc(sizeof(removed));
    if (entry->removed_nodes == NULL) {
        return ERR_NO_MEMORY;
    }
    *entry->removed_nodes = removed;
    return OK;
}

/* The configuration's, as they were before anything was said about them. */
static enum errc copy_configured(const struct table *from, struct table *to) {
    for (size_t i = 0; i < from->n; i++) {
        struct peer_region *entry;
        if (from->entries[i].configured == NULL) {
            continue;
        }
        entry = table_add(to, from->entries[i].name);
        CHECK(entry != NULL);
        entry->generation = entry->configured_generation = from->entries[i].configured_generation;
        entry->configured = strdup(from->entries[i].configured);
        if (entry->configured == NULL) {
            return ERR_NO_MEMORY;
        }
    }
    return OK;
}

/* Under the lock: a region is called where it was called last, if it still has that address, and
 * keeps its level. */
static void keep_current(struct table *from, struct table *to) {
    for (size_t i = 0; i < to->n; i++) {
        struct peer_region *entry = &to->entries[i];
        const struct peer_region *former = table_find(from, entry->name);
        char address[LIMIT_ADDRESS + 1];
        if (former != NULL) {
            entry->level = former->level;
            entry->quiet_until_ms = former->quiet_until_ms;
        }
        if (former != NULL && peer_region_can_be_called(former)) {
            entry->probes = former->probes;
            entry->arrival = former->arrival;
            entry->position = former->position;
            entry->position_ms = former->position_ms;
        }
        if (former != NULL && former->all != NULL && entry->all != NULL) {
            address_at(former->all, former->current, address);
            entry->current = address_place(entry->all, address) % address_count(entry->all);
        }
    }
}

enum errc peer_regions_read(struct peer_regions *regions, const struct view *view) {
    struct table *former = regions->table; /* only we put another one there */
    struct overlay overlay = {.table = calloc(1, sizeof(*former)), .code = OK};
    enum errc code = ERR_NO_MEMORY;

    if (overlay.table != NULL) {
        code = copy_configured(former, overlay.table);
    }
    if (code == OK) {
        code = view_each_peer(view, overlay_record, &overlay);
    }
    if (code == OK) {
        code = overlay.code;
    }
    for (size_t i = 0; code == OK && i < overlay.table->n; i++) {
        code = read_removed_nodes(view, &overlay.table->entries[i]);
    }
    if (code == OK && !table_close(overlay.table)) {
        code = ERR_NO_MEMORY;
    }
    if (code != OK) {
        table_free(overlay.table);
        return code;
    }
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    keep_current(former, overlay.table);
    regions->table = overlay.table;
    regions->version++;
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    table_free(former);
    return OK;
}

/* ---- Asking ---- */

static bool has_region(struct peer_regions *regions, const char *name,
                       bool (*is_so)(const struct peer_region *region)) {
    const struct peer_region *entry;
    bool has;

    if (regions == NULL) {
        return false;
    }
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    entry = table_find(regions->table, name);
    has = entry != NULL && is_so(entry);
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return has;
}

bool peer_regions_know(struct peer_regions *regions, const char *name) {
    return has_region(regions, name, peer_region_is_peer);
}

bool peer_regions_have_witness(struct peer_regions *regions, const char *name) {
    return has_region(regions, name, peer_region_is_witness);
}

bool peer_regions_can_call(struct peer_regions *regions, const char *name) {
    return has_region(regions, name, peer_region_can_be_called);
}

bool peer_regions_have_cloud(struct peer_regions *regions, const char *name) {
    return has_region(regions, name, peer_region_is_cloud);
}

static bool is_isolated(const struct peer_region *region) {
    return region->is_isolated;
}

bool peer_regions_is_isolated(struct peer_regions *regions, const char *name) {
    return has_region(regions, name, is_isolated);
}

bool peer_region_is_trusted(const struct peer_region *region) {
    return peer_region_is_peer(region) && !peer_region_is_cloud(region) && !region->is_isolated;
}

bool peer_regions_trust(struct peer_regions *regions, const char *name) {
    return has_region(regions, name, peer_region_is_trusted);
}

uint64_t peer_regions_generation(struct peer_regions *regions, const char *name) {
    if (regions == NULL) {
        return 0;
    }
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    const struct peer_region *entry = table_find(regions->table, name);
    const uint64_t generation = entry != NULL ? entry->generation : 0;

    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return generation;
}

bool peer_regions_have_removed(struct peer_regions *regions, const char *name, uint64_t node) {
    if (regions == NULL) {
        return false;
    }
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    const struct peer_region *entry = table_find(regions->table, name);
    const bool has = entry != NULL && entry->removed_nodes != NULL &&
                     (node == 0 || removed_nodes_have(entry->removed_nodes, node));

    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return has;
}

bool peer_regions_is_paused(struct peer_regions *regions, const char *name) {
    const struct peer_region *entry;
    bool is_paused;

    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    entry = table_find(regions->table, name);
    is_paused = entry != NULL && entry->is_paused;
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return is_paused;
}

unsigned peer_regions_version(struct peer_regions *regions) {
    unsigned version;

    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    version = regions->version;
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return version;
}

size_t peer_regions_count(struct peer_regions *regions) {
    size_t n;

    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    n = regions->table->n_peers;
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return n;
}

void peer_regions_each(struct peer_regions *regions,
                       void (*each)(void *arg, const struct peer_region *region), void *arg) {
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    for (size_t i = 0; i < regions->table->n; i++) {
        each(arg, &regions->table->entries[i]);
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
}

void peer_regions_note_level(struct peer_regions *regions, const char *name, unsigned level) {
    struct peer_region *entry;

    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    entry = table_find(regions->table, name);
    if (entry != NULL) {
        entry->level = level;
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
}

void peer_regions_note_quiet(struct peer_regions *regions, const char *name, uint64_t until_ms) {
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    struct peer_region *entry = table_find(regions->table, name);

    if (entry != NULL) {
        entry->quiet_until_ms = until_ms;
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
}

void peer_regions_note_probes(struct peer_regions *regions, const char *name,
                              const struct peer_probes *probes) {
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    struct peer_region *entry = table_find(regions->table, name);

    if (entry != NULL) {
        entry->probes = *probes;
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
}

void peer_regions_note_arrival(struct peer_regions *regions, const char *name,
                               const struct peer_arrival *arrival) {
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    struct peer_region *entry = table_find(regions->table, name);

    if (entry != NULL) {
        entry->arrival = *arrival;
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
}

uint32_t peer_regions_position(struct peer_regions *regions, const char *name, uint64_t now_ms) {
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    const struct peer_region *entry = table_find(regions->table, name);
    const uint32_t position =
        entry != NULL && now_ms < entry->position_ms + LIMIT_DIRECTORY_ASK_MS ? entry->position : 0;

    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return position;
}

void peer_regions_note_position(struct peer_regions *regions, const char *name, uint32_t position,
                                uint64_t now_ms) {
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    struct peer_region *entry = table_find(regions->table, name);

    if (entry != NULL) {
        entry->position = position;
        entry->position_ms = now_ms;
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
}

bool peer_regions_may_wait_for(struct peer_regions *regions, const char *name, uint64_t now_ms,
                               unsigned quiet_ms) {
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    struct peer_region *entry = table_find(regions->table, name);
    const bool may_wait = entry != NULL && now_ms >= entry->quiet_until_ms;

    if (may_wait && entry->quiet_until_ms != 0) {
        entry->quiet_until_ms = now_ms + quiet_ms;
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return may_wait;
}

struct lower {
    unsigned than;
    char *name;
    unsigned *level;
    bool is_found;
};

static void look_for_lower(void *arg, const struct peer_region *region) {
    struct lower *lower = arg;

    if (!lower->is_found && peer_region_is_peer(region) && region->level != 0 &&
        region->level < lower->than) {
        lower->is_found = true;
        (void)snprintf(lower->name, LIMIT_REGION_NAME + 1, "%s", region->name);
        *lower->level = region->level;
    }
}

bool peer_regions_find_below(struct peer_regions *regions, unsigned level,
                             char ret_name[LIMIT_REGION_NAME + 1], unsigned *ret_level) {
    struct lower lower = {.than = level, .name = ret_name, .level = ret_level};

    if (regions != NULL) {
        peer_regions_each(regions, look_for_lower, &lower);
    }
    return lower.is_found;
}

struct next_peer {
    const char *after;
    char *name;
};

static void look_at_peer(void *arg, const struct peer_region *region) {
    struct next_peer *next = arg;

    if (peer_region_is_peer(region) && strcmp(region->name, next->after) > 0 &&
        (next->name[0] == '\0' || strcmp(region->name, next->name) < 0)) {
        (void)snprintf(next->name, LIMIT_REGION_NAME + 1, "%s", region->name);
    }
}

void peer_regions_next(struct peer_regions *regions, const char *after,
                       char out[LIMIT_REGION_NAME + 1]) {
    struct next_peer next = {.after = after, .name = out};

    out[0] = '\0';
    peer_regions_each(regions, look_at_peer, &next);
}

bool peer_regions_address(struct peer_regions *regions, const char *name, struct peer_turn *turn,
                          char out[LIMIT_ADDRESS + 1]) {
    const struct peer_region *entry;
    bool found = false;

    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    entry = table_find(regions->table, name);
    if (entry != NULL && peer_region_can_be_called(entry)) {
        size_t n = address_count(entry->all);
        turn->n = n;
        turn->is_witness = entry->is_witness;
        turn->generation = entry->generation;
        if (turn->tried == 0) {
            turn->first = turn->wanted > 0 ? (turn->wanted - 1) % n : entry->current;
        }
        found = turn->tried < n;
        address_at(entry->all, (turn->first + turn->tried) % n, out);
        turn->tried++;
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
    return found;
}

void peer_regions_prefer(struct peer_regions *regions, const char *name,
                         const struct peer_turn *turn) {
    struct peer_region *entry;

    CHECK(turn->tried > 0);
    CHECK(pthread_mutex_lock(&regions->lock) == 0);
    entry = table_find(regions->table, name);
    if (entry != NULL && entry->all != NULL) {
        entry->current = (turn->first + turn->tried - 1) % address_count(entry->all);
    }
    CHECK(pthread_mutex_unlock(&regions->lock) == 0);
}

#define SELF struct region_risks
static const struct json_member risks_members[] = {
    {"counted", MEMBER_FLAG, AT(is_there)},
    {"secrets", MEMBER_COUNT, AT(secrets)},
    {"replicated_secrets", MEMBER_COUNT, AT(replicated)},
    {"keys", MEMBER_COUNT, AT(keys)},
};
const struct json_struct region_risks_json = JSON_STRUCT(risks_members);
#undef SELF
