/* Three regions with real state machines and directory followers. The test controls the network,
 * the settings and the time. A program includes this header once. */
#ifndef TESTS_UNIT_REPLICATION_IDENTITIES_DIRECTORY_SITES_H
#define TESTS_UNIT_REPLICATION_IDENTITIES_DIRECTORY_SITES_H

#include "tests/unit/replication/directories.h"
#include "tests/unit/support/proposals_fake.h"

#include "net/peer_client.h"
#include "replication/identities/directory_news.h"
#include "storage/directory_seal.h"

enum { SITES = 3, STEP_MS = 50, TAKEOVER_MS = 30 * 1000, A_WHILE_MS = 25 * 1000 };

/* A region that is one process. It is its own node and its own peer client, too. */
struct site {
    struct region region;
    struct peer_regions *peers;
    struct directory_follower *follower; /* NULL: it does not run */
    const char *home;                    /* as its settings say */
    bool is_cut_off;
    const char *unreached;              /* its calls to this region fail; may be NULL */
    bool is_follower;                   /* its node does not lead */
    bool misses_news;                   /* only its queries for pages are answered */
    struct peer_call *calls[2 * SITES]; /* under way */
    size_t n_calls;
};

static const char *const site_names[SITES] = {EAST, WEST, SOUTH};
static struct site sites[SITES];
static uint64_t now_ms;

/* ---- In the place of the node, the client and the clock ---- */

enum errc node_propose(struct node *node, struct proposal *proposal) {
    struct site *site = (struct site *)node;

    proposal->result =
        machine_apply_bytes(&site->region.m, proposal->command.data, proposal->command.len);
    proposal->done_cb(proposal);
    return OK;
}

enum errc peer_client_call(struct peer_client *client, struct peer_call *call) {
    assert_false(call->send_once); /* a kept connection may break under it */
    struct site *site = (struct site *)client;

    assert_true(site->n_calls < ARRAY_LEN(site->calls));
    site->calls[site->n_calls++] = call;
    return OK;
}

void peer_client_wake(struct peer_client *client) {
}

static inline struct site *site_of(const char *region) {
    for (size_t i = 0; i < SITES; i++) {
        if (strcmp(sites[i].region.m.region, region) == 0) {
            return &sites[i];
        }
    }
    return NULL;
}

bool peer_client_knows(const struct peer_client *client, const char *region) {
    return site_of(region) != NULL;
}

static inline int64_t wall_ms(void *ctx) {
    return KIT_NOW + (int64_t)now_ms;
}

static inline uint64_t mono_ms(void *ctx) {
    return now_ms;
}

static const struct world world = {.wall_ms = wall_ms, .mono_ms = mono_ms};

static inline bool asks_for_news(const struct peer_call *call) {
    Redoubt__DirectoryAsk *ask =
        redoubt__directory_ask__unpack(NULL, call->body.len, call->body.data);
    const bool does = ask->wants_no_entries;

    redoubt__directory_ask__free_unpacked(ask, NULL);
    return does;
}

static inline bool reaches(const struct site *site, const struct site *other) {
    return other->follower != NULL && !other->is_cut_off && !site->is_cut_off &&
           (site->unreached == NULL || site_of(site->unreached) != other);
}

/* Answers the site's last call in the place of the peer listener. */
static inline void answer(struct site *site) {
    struct peer_call *call = site->calls[--site->n_calls];
    struct site *other = site_of(call->region);

    call->code = ERR_REGION_UNREACHABLE;
    if (reaches(site, other) && !(site->misses_news && asks_for_news(call))) {
        const struct directory_eyes eyes = {other->region.m.region, machine_view(&other->region.m),
                                            other->region.keyring, other->home, false};
        call->code = OK;
        call->status = 200;
        buf_init(&call->response, LIMIT_PEER_BODY);
        assert_int_equal(
            directory_ask_answer(&eyes, call->body.data, call->body.len, &call->response), OK);
    }
    call->done_cb(call);
}

static inline void run(uint64_t ms) {
    for (const uint64_t end = now_ms + ms; now_ms < end; now_ms += STEP_MS) {
        for (size_t i = 0; i < SITES; i++) {
            if (sites[i].follower != NULL) {
                (void)directory_follower_tick(
                    sites[i].follower, sites[i].is_follower ? NULL : (struct node *)&sites[i]);
            }
            while (sites[i].n_calls > 0) {
                answer(&sites[i]);
            }
        }
    }
}

/* ---- What an operator does ---- */

static inline void stop(const char *region) {
    struct site *site = site_of(region);

    while (site->n_calls > 0) {
        answer(site);
    }
    if (site->follower != NULL) {
        (void)directory_follower_tick(site->follower, NULL);
        directory_follower_free(site->follower);
        site->follower = NULL;
    }
}

static inline void start(const char *region, const char *home) {
    struct site *site = site_of(region);
    const struct directory_follower_options options = {.region = site->region.m.region,
                                                       .home = home,
                                                       .engine = site->region.m.engines[0],
                                                       .keyring = site->region.keyring,
                                                       .client = (struct peer_client *)site,
                                                       .regions = site->peers,
                                                       .world = &world};

    stop(region);
    site->home = home;
    site->follower = directory_follower_new(&options);
    assert_non_null(site->follower);
}

/* ---- Setup ---- */

static inline void site_init(size_t own) {
    struct site *site = &sites[own];
    Redoubt__SetLevel level = REDOUBT__SET_LEVEL__INIT;
    struct peer peers[SITES];
    struct err err;
    size_t n = 0;

    memset(site, 0, sizeof(*site));
    region_init(&site->region, site_names[own]);
    site->region.m.now_ms = wall_ms(NULL) + (int64_t)own; /* the east has the oldest store */
    region_restart(&site->region);                        /* a new store begins a life, too */
    level.has_level = true;
    level.level = command_levels.newest;
    expect_ok(machine_apply(&site->region.m, COMMAND_SET_LEVEL, &level.base));
    for (size_t i = 0; i < SITES; i++) {
        if (i != own) {
            peers[n++] = (struct peer){.region = site_names[i], .address = "127.0.0.1:1"};
        }
    }
    assert_int_equal(peer_regions_new(peers, n, &site->peers, &err), OK);
}

static inline void site_fini(struct site *site) {
    stop(site->region.m.region);
    peer_regions_free(site->peers);
    region_fini(&site->region);
}

/* Stops the region and gives it an empty store, as after the loss of its root key. */
static inline void replace_store(const char *region) {
    struct site *site = site_of(region);

    site_fini(site);
    site_init((size_t)(site - sites));
}

static inline int setup(void **state) {
    now_ms = 1000;
    for (size_t i = 0; i < SITES; i++) {
        site_init(i);
    }
    return 0;
}

static inline int teardown(void **state) {
    for (size_t i = 0; i < SITES; i++) {
        stop(site_names[i]); /* the last calls of a region still read the other regions' stores */
    }
    for (size_t i = 0; i < SITES; i++) {
        site_fini(&sites[i]);
    }
    return 0;
}

/* All have what the east has, which is the home. */
static inline void begin_in_the_east(void) {
    for (unsigned i = 0; i < 10; i++) {
        put_user(&site_of(EAST)->region, i, "/");
    }
    start(EAST, EAST);
    start(WEST, EAST);
    start(SOUTH, EAST);
    run(5000);
}

static inline void expect_home(const char *region, const char *home) {
    Redoubt__Directory *head = head_of(&site_of(region)->region);

    assert_string_equal(head->home, home);
    redoubt__directory__free_unpacked(head, NULL);
}

/* In all regions: so many users, the same ones, and this home. */
static inline void expect_everywhere(const char *home, unsigned n_users) {
    for (size_t i = 0; i < SITES; i++) {
        expect_home(sites[i].region.m.region, home);
        expect_alike(&sites[0].region, &sites[i].region);
        assert_int_equal(count_common(&sites[i].region, &sites[i].region), n_users);
    }
}

static inline void tell(const char *region, const char *home, uint64_t epoch, const char *source) {
    Redoubt__DirectoryFollow command = REDOUBT__DIRECTORY_FOLLOW__INIT;
    Redoubt__DirectoryMove move = REDOUBT__DIRECTORY_MOVE__INIT;

    move.home = (char *)(uintptr_t)home;
    move.source = (char *)(uintptr_t)source;
    move.has_epoch = true;
    move.epoch = epoch;
    command.move = &move;
    command.setting = (char[]){EAST};
    expect_ok(machine_apply(&site_of(region)->region.m, COMMAND_DIRECTORY_FOLLOW, &command.base));
}

/* Tells only the source, as a command does that is interrupted right afterwards. */
static inline void order(const char *home, uint64_t epoch, const char *source) {
    tell(source, home, epoch, source);
}

static inline void put_key(const char *region, bool is_active) {
    Redoubt__DirectoryEntry entry = REDOUBT__DIRECTORY_ENTRY__INIT;
    Redoubt__AccessKey key = REDOUBT__ACCESS_KEY__INIT;
    struct region *at = &site_of(region)->region;
    struct secret secret = {.data = (uint8_t[]){"secret"}, .len = 6};
    struct buf sealed;

    key.id = (char[]){"AKIA1"};
    key.account = (char[]){ACCOUNT};
    key.has_active = key.has_secret = true;
    key.active = is_active;
    entry.who_case = REDOUBT__DIRECTORY_ENTRY__WHO_ACCESS_KEY;
    entry.access_key = &key;
    buf_init(&sealed, LIMIT_DIRECTORY_ENTRY);
    assert_int_equal(
        directory_secret_seal(at->keyring, command_levels.newest, &entry, &secret, &sealed), OK);
    key.secret = (ProtobufCBinaryData){.data = sealed.data, .len = sealed.len};
    expect_ok(change(at, "access-key/AKIA1", &entry));
    buf_fini(&sealed);
}

static inline bool key_works(const char *region) {
    Redoubt__DirectoryEntry *entry = entry_of(&site_of(region)->region, "access-key/AKIA1");
    const bool works = entry != NULL && entry->access_key->active;

    redoubt__directory_entry__free_unpacked(entry, NULL);
    return works;
}

static inline void expect_key_everywhere(bool is_active) {
    for (size_t i = 0; i < SITES; i++) {
        assert_int_equal(key_works(sites[i].region.m.region), is_active);
    }
}

#endif
