/* Nodes of a region in one process: real stores, real TLS between them on loopback, the real Raft
 * thread of each. Included by the programs that need it. */
#ifndef TESTS_UNIT_CLUSTER_RAFT_GROUP_H
#define TESTS_UNIT_CLUSTER_RAFT_GROUP_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <arpa/inet.h>
#include <cmocka.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/log.h"
#include "base/world.h"
#include "cluster/raft/bootstrap.h"
#include "cluster/raft/node.h"
#include "crypto/tls/tls.h"
#include "storage/open.h"
#include "storage/view.h"
#include "tests/unit/support/port.h"

#define ACCOUNT "123456789012"
#define REGION  "us-east-1"

enum {
    NODES = 4,
    FOUNDERS = 3,
    WAIT_MS = 30000,
    ELECTION_MS = 150,
    CALM_MS = 1000, /* an election timeout for tests that need the same leader to the end */
    SHORT_LOG = 160,
    SHORT_BYTES = 20000, /* a little more than so many entries have; those that stay have more */
    TRAIL = 512,         /* entries: as many as may be in flight, fewer are never kept */
    STABLE_MS = 3000,    /* as node_members.c has it */
};

struct member {
    struct engine *engine;
    struct node *node;
    struct peer_client *peers; /* of its installer; both NULL but in a group of short logs */
    struct installer *installer;
    uint64_t id;
    unsigned port;
    char data[96], store[112];
    char cert[96], key[96];
    char listen[64], address[LIMIT_ADDRESS + 1];
};

static char folder[64];
static char ca[96], ca_key[96];
static struct member members[NODES];
static bool has_short_logs;

/* ---- the group ---- */

static inline void move(struct member *member) {
    member->port = reserve_port();
    (void)snprintf(member->listen, sizeof(member->listen), "127.0.0.1:%u", member->port);
    (void)snprintf(member->address, sizeof(member->address), "127.0.0.1:%u,127.0.0.1:%u",
                   member->port, member->port + 1 > 65535 ? 1 : member->port + 1);
}

static inline void on_fetched(void *arg) {
}

/* It looks for nodes that its client was never told of: whoever must install a snapshot goes on
 * trying to fetch it. */
static inline void start_installer(struct member *member) {
    const struct peer_client_options peers = {
        .tls = {.ca_path = ca, .cert_path = member->cert, .key_path = member->key},
        .own_region = REGION,
    };
    struct installer_options options = {
        .data = member->data, .world = world_system(), .ready_cb = on_fetched};
    struct err err;

    assert_int_equal(peer_client_new(&peers, &member->peers, &err), OK);
    assert_int_equal(peer_client_start(member->peers, &err), OK);
    options.peers = member->peers;
    assert_int_equal(installer_new(&options, &member->installer, &err), OK);
}

/* `places`: where the operator says that the founders are; NULL: he says nothing. */
static inline void start_reporting(struct member *member, const struct core_server *places) {
    const struct engine_options engine = {.path = member->store};
    struct node_options options = {
        .region = REGION,
        .id = member->id,
        .world = world_system(),
        .election_timeout_ms = ELECTION_MS,
        .data = member->data,
        .listen = member->listen,
        .address = member->address,
        .places = places,
        .n_places = places != NULL ? FOUNDERS : 0,
        .tls = {.ca_path = ca, .cert_path = member->cert, .key_path = member->key},
    };
    struct err err;

    if (has_short_logs) {
        start_installer(member);
        options.installer = member->installer;
        options.election_timeout_ms = CALM_MS;
        options.snapshot_entries = SHORT_LOG;
        options.snapshot_bytes = SHORT_BYTES;
        options.snapshot_trailing = TRAIL;
    }
    assert_int_equal(engine_open(&engine, &member->engine, &err), OK);
    options.engine = member->engine;
    assert_int_equal(node_start(&options, &member->node, &err), OK);
}

static inline void start(struct member *member) {
    start_reporting(member, NULL);
}

static inline void stop(struct member *member) {
    node_stop(member->node);
    node_free(member->node);
    engine_close(member->engine);
    installer_free(member->installer);
    peer_client_stop(member->peers);
    member->node = NULL;
    member->installer = NULL;
    member->peers = NULL;
}

static inline void begin(struct member *member) {
    const struct engine_options options = {.path = member->store};
    struct core_server voters[FOUNDERS];
    struct engine *engine;
    struct err err;

    for (size_t i = 0; i < FOUNDERS; i++) {
        voters[i] = (struct core_server){.id = members[i].id, .address = members[i].address};
    }
    assert_int_equal(engine_open(&options, &engine, &err), OK);
    if (member < members + FOUNDERS) {
        assert_int_equal(node_bootstrap(engine, voters, FOUNDERS, &err), OK);
    } else {
        assert_int_equal(node_await_join(engine, &err), OK);
    }
    engine_close(engine);
}

static inline int setup(void **state) {
    struct err err;

    tls_global_init();
    (void)snprintf(folder, sizeof(folder), "/tmp/redoubt-group-XXXXXX");
    assert_non_null(mkdtemp(folder));
    (void)snprintf(ca, sizeof(ca), "%s/ca.crt", folder);
    (void)snprintf(ca_key, sizeof(ca_key), "%s/ca.key", folder);
    assert_int_equal(tls_ca_create(ca, ca_key, &err), OK);
    for (unsigned i = 0; i < NODES; i++) {
        struct member *member = &members[i];
        *member = (struct member){.id = 0x1000 + i};
        (void)snprintf(member->data, sizeof(member->data), "%s/%u", folder, i);
        (void)snprintf(member->store, sizeof(member->store), "%s/store", member->data);
        assert_int_equal(mkdir(member->data, 0700), 0);
        (void)snprintf(member->cert, sizeof(member->cert), "%s/%u.crt", folder, i);
        (void)snprintf(member->key, sizeof(member->key), "%s/%u.key", folder, i);
        assert_int_equal(
            tls_cert_create(ca, ca_key, REGION, member->id, member->cert, member->key, &err), OK);
        move(member);
    }
    for (size_t i = 0; i < NODES; i++) {
        begin(&members[i]);
    }
    for (size_t i = 0; i < FOUNDERS; i++) {
        start(&members[i]);
    }
    return 0;
}

static inline int setup_short_logs(void **state) {
    has_short_logs = true;
    return setup(state);
}

/* Its exit status. */
static inline int run(const char *program, const char *option, const char *from, const char *to) {
    const pid_t child = fork();
    int status;

    if (child == 0) {
        (void)execlp(program, program, option, from, to, (char *)NULL);
        _exit(1);
    }
    return waitpid(child, &status, 0) == child ? status : 1;
}

static inline int teardown(void **state) {
    for (size_t i = 0; i < NODES; i++) {
        if (members[i].node != NULL) {
            stop(&members[i]);
        }
    }
    has_short_logs = false;
    return run("rm", "-rf", folder, NULL);
}

/* ---- waiting for answers ---- */

struct waiter {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    bool is_done;
};

static inline void waiter_done(struct waiter *waiter) {
    CHECK(pthread_mutex_lock(&waiter->lock) == 0);
    waiter->is_done = true;
    CHECK(pthread_cond_signal(&waiter->changed) == 0);
    CHECK(pthread_mutex_unlock(&waiter->lock) == 0);
}

static inline void waiter_wait(struct waiter *waiter) {
    CHECK(pthread_mutex_lock(&waiter->lock) == 0);
    while (!waiter->is_done) {
        CHECK(pthread_cond_wait(&waiter->changed, &waiter->lock) == 0);
    }
    CHECK(pthread_mutex_unlock(&waiter->lock) == 0);
}

#define WAITER                                                                                     \
    (struct waiter) {                                                                              \
        PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, false                                 \
    }

static inline void ticket_done(struct ticket *ticket) {
    waiter_done(ticket->arg);
}

static inline enum errc ask(struct member *member, enum ticket_kind kind, unsigned wait_ms,
                            struct ticket *ticket) {
    struct waiter waiter = WAITER;
    enum errc code;

    *ticket = (struct ticket){.kind = kind,
                              .deadline_ms = world_mono_ms(world_system()) + wait_ms,
                              .done_cb = ticket_done,
                              .arg = &waiter};
    code = node_ask(member->node, ticket);
    if (code != OK) {
        return code;
    }
    waiter_wait(&waiter);
    return ticket->code;
}

static inline struct member *leader(void) {
    for (int i = 0; i < WAIT_MS; i++) {
        for (size_t k = 0; k < NODES; k++) {
            struct ticket ticket;
            if (members[k].node != NULL && ask(&members[k], TICKET_LEADER, 1000, &ticket) == OK &&
                ticket.is_self) {
                return &members[k];
            }
        }
        (void)poll(NULL, 0, 1);
    }
    fail_msg("no leader");
    return NULL;
}

static inline struct member *follower(void) {
    const struct member *first = leader();

    for (size_t k = 0; k < NODES; k++) {
        if (members[k].node != NULL && &members[k] != first) {
            return &members[k];
        }
    }
    fail_msg("no follower");
    return NULL;
}

static inline void proposal_done(struct proposal *proposal) {
    waiter_done(proposal->arg);
}

static inline bool exists_at(struct member *member, const char *name) {
    struct view *view = view_new(member->engine);
    Redoubt__Secret *secret = NULL;
    bool found;

    assert_non_null(view);
    assert_int_equal(view_secret(view, ACCOUNT, name, &secret), OK);
    found = secret != NULL;
    redoubt__secret__free_unpacked(secret, NULL);
    view_free(view);
    return found;
}

static inline enum errc create_at(struct member *member, const char *name) {
    Redoubt__SecretRef ref = REDOUBT__SECRET_REF__INIT;
    Redoubt__SecretCreate create = REDOUBT__SECRET_CREATE__INIT;
    char account[] = ACCOUNT, suffix[] = "AbCdEf", token[] = "11111111-2222-3333-4444-555555555555";
    struct waiter waiter = WAITER;
    struct proposal *proposal;
    enum errc code;

    ref.account = account;
    ref.name = (char *)(uintptr_t)name;
    ref.suffix = suffix;
    create.ref = &ref;
    create.token = token;
    create.has_now_ms = 1;
    create.now_ms = 1700000000000;
    proposal = proposal_new(COMMAND_SECRET_CREATE, &create.base);
    assert_non_null(proposal);
    proposal->done_cb = proposal_done;
    proposal->arg = &waiter;
    assert_int_equal(node_propose(member->node, proposal), OK);
    waiter_wait(&waiter);
    code = proposal->code;
    proposal_free(proposal);
    /* Perhaps since an attempt whose outcome was unknown: then this one was refused. */
    assert_true(code != OK || exists_at(member, name));
    return code;
}

/* At whoever leads, until it is acknowledged. */
static inline void create(const char *name) {
    for (int i = 0; i < 1000; i++) {
        if (create_at(leader(), name) == OK) {
            return;
        }
    }
    fail_msg("%s was never acknowledged", name);
}

static inline void assert_readable_at(struct member *member, const char *name) {
    struct ticket ticket;

    assert_int_equal(ask(member, TICKET_READ, WAIT_MS, &ticket), OK);
    assert_true(exists_at(member, name));
}

static inline void change_done(struct node_change *change) {
    waiter_done(change->arg);
}

static inline enum errc change_at(struct member *member, enum node_change_kind kind, uint64_t id,
                                  const char *address, struct node_change *change) {
    struct waiter waiter = WAITER;

    *change = (struct node_change){.kind = kind, .id = id, .done_cb = change_done, .arg = &waiter};
    (void)snprintf(change->address, sizeof(change->address), "%s", address ? address : "");
    assert_int_equal(node_change_ask(member->node, change), OK);
    waiter_wait(&waiter);
    return change->code;
}

static inline bool is_voter(struct member *at, uint64_t id) {
    static struct node_status status;

    node_status(at->node, &status);
    for (size_t i = 0; i < status.n_members; i++) {
        if (status.members[i].id == id) {
            return status.members[i].is_voter;
        }
    }
    return false;
}

#endif
