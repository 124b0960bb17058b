/* The peer listener, row by row: who gets through with which certificate, and why another region
 * that means harm does none with what it may ask. A row that is not in the list here fails. */
#include "api/listeners/peer_listener.h"

#include "api/listeners/admin_listener.h"
#include "api/peer/compare_endpoint.h"
#include "api/peer/directory_endpoint.h"
#include "api/peer/duplicate_endpoint.h"
#include "api/peer/key_use_endpoint.h"
#include "api/peer/known_node_lists.h"
#include "api/peer/ping_endpoint.h"
#include "api/peer/primaries_endpoint.h"
#include "api/peer/probe_endpoint.h"
#include "api/peer/replicate_endpoint.h"
#include "api/peer/settings_endpoint.h"
#include "api/peer/snapshot_endpoint.h"
#include "api/peer/touch_endpoint.h"
#include "api/pipeline/request_state.h"
#include "api/serving/currency_check.h"
#include "api/serving/recovery.h"
#include "api/serving/vitals.h"
#include "tests/unit/support/admin_ops_fake.h"
#include "tests/unit/support/open_keyring.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

/* ---- In the place of what lies behind and before the listener ---- */

struct exchange {
    struct http_request request;
    const char *region; /* of the certificate */
    uint64_t node;
    int status;      /* 0: somebody behind the listener has it */
    unsigned n_seen; /* by somebody behind the listener, or answered */
    enum request_from from;
};

enum { MEMBER = 0x11, FORMER_MEMBER = 0x12, STOLEN = 0x13 };

static bool has_witness_certificate, is_witness;
static uint64_t shown_generation;

const struct http_request *exchange_request(const struct exchange *exchange) {
    return &exchange->request;
}
const char *exchange_peer_region(const struct exchange *exchange) {
    return exchange->region;
}
uint64_t exchange_peer_generation(const struct exchange *exchange) {
    return shown_generation;
}
uint64_t exchange_peer_node(const struct exchange *exchange) {
    return exchange->node;
}
bool exchange_peer_is_witness(const struct exchange *exchange) {
    return has_witness_certificate;
}
void exchange_reply(struct exchange *exchange, const struct http_response *response) {
    exchange->status = response->status;
    exchange->n_seen++;
}
void exchange_reply_raw(struct exchange *exchange, const uint8_t *data, size_t len) {
    exchange->n_seen++;
}
void node_status(const struct node *node, struct node_status *ret) {
    *ret = (struct node_status){.n_members = 1};
}
bool node_has_member(const struct node *node, uint64_t id) {
    return id == MEMBER;
}
void ping_handle(struct exchange *exchange, const struct service *service) {
    exchange->n_seen++;
}
void own_certificate_handle(struct exchange *exchange, const struct service *service) {
    exchange->n_seen++;
}
int64_t region_clock_own_ms(struct region_clock *clock) {
    return 1;
}
void request_start(struct exchange *exchange, const struct service *service, enum request_from from,
                   struct http_request *forwarded) {
    exchange->from = from;
    exchange->n_seen++;
    http_request_fini(forwarded);
}
static void see(struct exchange *exchange) {
    exchange->n_seen++;
}
void request_start_admin(struct exchange *exchange, const struct service *service,
                         const struct op *op, enum op_via via, struct http_request *forwarded) {
    assert_int_equal(via, VIA_PEER);
    see(exchange);
}
void replicate_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void replicate_for_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void compare_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void directory_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}

void key_uses_page_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}

void key_uses_store_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void touch_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void primaries_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void recovery_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void duplicate_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void duplicate_check_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void recovery_note_claim(const struct service *service, const char *claimant) {
    fail();
}
void currency_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void vitals_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void probe_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void probe_for_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void snapshot_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void witness_settings_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
void admin_forwarded_handle(struct exchange *exchange, const struct service *service) {
    see(exchange);
}
enum errc view_each_peer(const struct view *view,
                         bool (*each)(void *arg, const Redoubt__Peer *peer), void *arg) {
    return OK;
}

enum errc view_removed_nodes(const struct view *view, const char *region,
                             struct removed_nodes *ret) {
    *ret = (struct removed_nodes){.n = strcmp(region, "eu-west-1") == 0, .ids = {STOLEN}};
    return OK;
}

/* ---- The rows ---- */

static struct peer_regions *known_regions(void) {
    static const struct peer peers[] = {{"eu-west-1", "127.0.0.1:1", 0},
                                        {"eu-north-1", WITNESS_PREFIX "127.0.0.1:1", 0},
                                        {"us-west-2", "127.0.0.1:1", 5}};
    static struct peer_regions *regions;
    struct err err;

    if (regions == NULL) {
        assert_int_equal(peer_regions_new(peers, ARRAY_LEN(peers), &regions, &err), OK);
    }
    return regions;
}

/* Another region, the own one, nobody. */
static const struct expected {
    const char *method, *path;
    bool region, member, anybody;
} rows[] = {
    /* What is in there was signed by a client, with a key that the request must show here too; it
       is judged as if the client had come, at this region's time, and goes to no third region. */
    {"POST", "/v1/forward", true, true, false},
    /* Says no more than the certificate of this listener. */
    {"GET", "/v1/region", true, false, false},
    /* Writes replicas of that region's own secrets, and reads verdicts: PROTOCOL.md, "Who may say
       what". */
    {"POST", "/v1/replicate", true, false, false},
    /* Digests and revisions of replicas of that region's own secrets, names of links to it, and the
       same from the other side: PROTOCOL.md, "Comparison". */
    {"POST", "/v1/compare", true, false, false},
    {"POST", "/v1/compare/page", true, false, false},
    /* Whether it has been told of all its secrets that were promoted here. */
    {"POST", "/v1/promotions/notices", true, false, false},
    /* Makes this region send an empty batch to one of its own peers, and tells whether that peer
       took it. The caller names a region, never an address. */
    {"POST", "/v1/promotions/witness", true, false, false},
    /* Where its own nodes are. Who answers there needs a certificate of that region all the same.
     */
    /* Who there is, with the secrets of access keys, without which no region could check a
       signature: only where the settings share them (PROTOCOL.md, "The directory"). It changes
       nothing; what a region sends of the directory is read where that region is the home alone. */
    {"POST", "/v1/directory", true, false, false},
    /* What an administrator there wants of the identities that both regions share: only where the
       settings share them. It is no more than a region can do that says it is their home, and
       reads what its copy has anyway (docs/security.md). */
    {"POST", "/v1/identities/apply", true, false, false},
    {"POST", "/v1/identities/call", true, false, false},
    {"POST", "/v1/identities/end-sessions", true, false, false},
    {"POST", "/v1/identities/follow", true, false, false},
    {"POST", "/v1/machines/invite", true, false, false},
    {"POST", "/v1/machines/revoke", true, false, false},
    {"POST", "/v1/settings/change", true, false, false},
    /* A region that shares the identities learns the URLs at which clients reach the nodes. */
    {"POST", "/v1/endpoints", true, false, false},
    {"POST", "/v1/endpoints/check", true, false, false},
    /* The caller must know the link, with which it could sign in anyway. */
    {"POST", "/v1/console/redeem", true, false, false},
    /* A new Redoubt region under a new name, which still needs a certificate of the authority. Only
       where the settings share the identities, as above. */
    {"POST", "/v1/regions/introduce", true, false, false},
    /* A region that shares the identities can be a member of failover groups. It learns names of
       secrets, and may order what an administrator in that region may. */
    {"POST", "/v1/groups/list", true, false, false},
    {"POST", "/v1/groups/regional-keys", true, false, false},
    {"POST", "/v1/groups/regional-secrets", true, false, false},
    {"POST", "/v1/groups/state", true, false, false},
    {"POST", "/v1/groups/check", true, false, false},
    {"POST", "/v1/groups/matches", true, false, false},
    {"POST", "/v1/groups/access-gains", true, false, false},
    {"POST", "/v1/groups/drill", true, false, false},
    {"POST", "/v1/groups/order", true, false, false},
    {"POST", "/v1/groups/conflicts", true, false, false},
    {"POST", "/v1/groups/resolve", true, false, false},
    {"POST", "/v1/groups/value", true, false, false},
    /* A member has its group's primary apply a restore, or remove a key's policy. */
    {"POST", "/v1/backup/secrets", true, false, false},
    {"POST", "/v1/backup/identities", true, false, false},
    {"POST", "/v1/backup/identities/list", true, false, false},
    {"POST", "/v1/backup/items", true, false, false},
    {"POST", "/v1/backup/items/list", true, false, false},
    {"POST", "/v1/key-policies/remove", true, false, false},
    /* A region gets the material of the multi-Region keys that it proves to have. */
    {"POST", "/v1/keys/exchange", true, false, false},
    {"POST", "/v1/keys/check", true, false, false},
    {"POST", "/v1/groups/access-days", true, false, false},
    {"POST", "/v1/keys/copies", true, false, false},
    /* Any peer learns the time, and whether this node is ready. */
    {"POST", "/v1/vitals", true, true, false},
    /* A member learns this region's opinion about the primaries of their groups. */
    {"POST", "/v1/groups/probe", true, false, false},
    /* Whether accounts that it names have secrets here; not how many, nor which. */
    {"POST", "/v1/identities/secrets", true, false, false},
    /* How it stands with the region and its nodes, for whoever may read the status there:
       addresses, disks, releases and certificates, but no name of a secret. */
    {"POST", "/v1/overview/region", true, false, false},
    /* A region gets that report of a third region, if the third one lists it as a peer. */
    {"POST", "/v1/overview/relay", true, false, false},
    /* A region learns who answers at its own address, and whether a node id is this node's. */
    {"POST", "/v1/duplicate", true, false, false},
    {"POST", "/v1/duplicate/check", true, true, false},
    /* A region learns that its requests arrive. */
    {"POST", "/v1/ping", true, false, false},
    {"POST", "/v1/ping/retry", true, false, false},
    /* Whether this region keeps overwritten secrets. If it does not: the revision of each secret
       that the caller names, and its KMS key if the caller knows its full ARN. No value. */
    {"POST", "/v1/overwritten/check", true, false, false},
    /* A region learns whether secrets are writable here, but only if it knows their ARNs. */
    {"POST", "/v1/primaries", true, false, false},
    /* A region learns when access keys were used, but only if it shares the identities. */
    {"POST", "/v1/key-uses", true, false, false},
    {"POST", "/v1/key-uses/store", false, true, false},
    /* The caller must have the key of the old certificate, and gets one with the same identity. */
    {"POST", "/v1/certificates/renew", true, true, false},
    /* A proof of the key is enough for a member of this region whose certificate has expired. */
    {"POST", "/v1/certificates/revive", true, true, true},
    /* Certificates and the addresses of nodes are no secret. */
    {"POST", "/v1/certificates/own", false, true, false},
    {"POST", "/v1/nodes/known", true, false, false},
    /* An order counts only with the signature of a node that is on record. */
    {"POST", "/v1/rekey/exchange", true, false, false},
    /* The caller must show a certificate that the order pins, or one of the new authority. */
    {"POST", "/v1/rekey/authority-key", true, true, false},
    /* A region that shares the identities has their home replace its keys. */
    {"POST", "/v1/rekey/keys", true, false, false},
    /* A member of a failover group reads the audit records, which have no secret values. */
    {"POST", "/v1/audit/events", true, false, false},
    /* Only a witness gets these settings, which name no destination. */
    {"POST", "/v1/settings/witness", false, false, false},
    /* Speaks for any region, so it must not be for another one. */
    {"POST", "/v1/replicate/for", false, true, false},
    {"POST", "/v1/groups/probe/for", false, true, false},
    {"POST", "/v1/groups/verdict", false, true, false},
    {"POST", "/v1/groups/doubt", false, true, false},
    {"POST", "/v1/touch", false, true, false},
    {"POST", "/v1/clock", false, true, false},
    /* The whole state. */
    {"POST", "/v1/snapshot", false, true, false},
    {"POST", "/v1/admin", false, true, false},
    /* Whether this node has the region's root key, and so may lead. */
    {"POST", "/v1/root", false, true, false},
    {"POST", "/v1/rejoin", false, true, false},
    /* A token says who may. */
    {"POST", "/v1/join", true, true, true},
    /* It is no secret. */
    {"GET", "/v1/ca", true, true, true},
    /* A ticket says who may, and the answer is sealed. */
    {"POST", "/v1/invitation", true, true, true},
};

static const struct expected *expected_of(const struct peer_path *row) {
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (strcmp(rows[i].method, row->method) == 0 && strcmp(rows[i].path, row->path) == 0) {
            return &rows[i];
        }
    }
    fail_msg("%s %s: what may another region do with it?", row->method, row->path);
    return NULL;
}

static bool joins_by_certificate;

static struct exchange knock(const char *region, uint64_t node, const char *method,
                             const char *path) {
    static const char inner[] = "GET / HTTP/1.1\r\nHost: x\r\n\r\n";
    struct service service = {.region = "us-east-1",
                              .regions = known_regions(),
                              .is_witness = is_witness,
                              .keyring = open_keyring(),
                              .peer_ca = "/nowhere/ca.pem",
                              .joins_by_certificate = joins_by_certificate};
    struct exchange exchange = {.region = region, .node = node};
    char text[512];

    (void)snprintf(text, sizeof(text), "%s %s HTTP/1.1\r\nHost: h\r\nContent-Length: %zu\r\n\r\n%s",
                   method, path, strlen(inner), inner);
    assert_int_equal(http_request_read((const uint8_t *)text, strlen(text), &exchange.request), OK);
    peer_handle(&exchange, &service);
    http_request_fini(&exchange.request);
    assert_int_equal(exchange.n_seen, 1);
    return exchange;
}

static void expect(const struct peer_path *row, const char *region, uint64_t node, bool may_pass) {
    struct exchange exchange = knock(region, node, row->method, row->path);

    if ((exchange.status != 403) != may_pass) {
        fail_msg("%s %s with a certificate of '%s', node %llx: %d", row->method, row->path, region,
                 (unsigned long long)node, exchange.status);
    }
}

static void test_every_row(void **state) {
    assert_int_equal(peer_paths_len, ARRAY_LEN(rows));
    for (size_t i = 0; i < peer_paths_len; i++) {
        const struct peer_path *row = &peer_paths[i];
        const struct expected *expected = expected_of(row);
        expect(row, "eu-west-1", 0, expected->region);
        expect(row, "eu-west-1", MEMBER, expected->region); /* a number of ours is none of theirs */
        expect(row, "us-east-1", MEMBER, expected->member);
        /* Like nobody: no certificate, one of a region that is no peer (any more), of a node that
           is no member (any more), and the region's own of no node. */
        expect(row, "", 0, expected->anybody);
        expect(row, "ap-south-1", 0, expected->anybody);
        expect(row, "ap-south-1", MEMBER, expected->anybody);
        expect(row, "us-east-1", FORMER_MEMBER, expected->anybody);
        expect(row, "us-east-1", 0, expected->anybody);
    }
}

static bool is_among(const char *paths, const struct peer_path *row) {
    char word[64];

    (void)snprintf(word, sizeof(word), " %s ", row->path);
    return expected_of(row)->anybody || strstr(paths, word) != NULL;
}

/* A witness's messages to /v1/replicate must belong to a failover group, and pass the checks of
 * replication/groups/witness_inbound.h. The other paths only show that a node is alive. */
#define OF_A_VOTE                                                                                  \
    " /v1/duplicate /v1/duplicate/check /v1/replicate /v1/groups/probe /v1/ping /v1/ping/retry "   \
    "/v1/vitals "

static void test_the_certificate_of_a_witness(void **state) {
    for (size_t i = 0; i < peer_paths_len; i++) {
        const struct peer_path *row = &peer_paths[i];

        has_witness_certificate = true;
        expect(row, "eu-north-1", MEMBER,
               is_among(OF_A_VOTE "/v1/certificates/renew /v1/settings/witness /v1/nodes/known ",
                        row));
        expect(row, "eu-west-1", MEMBER, is_among("", row));
        expect(row, "us-east-1", MEMBER, is_among("", row));
        has_witness_certificate = false;
        expect(row, "eu-north-1", MEMBER, is_among("", row));
    }
}

/* No region can send a client's request, an identity or a key to a witness by mistake. */
static void test_the_paths_of_a_witness(void **state) {
    is_witness = true;
    for (size_t i = 0; i < peer_paths_len; i++) {
        expect(
            &peer_paths[i], "eu-west-1", MEMBER,
            is_among(OF_A_VOTE
                     "/v1/region /v1/promotions/witness /v1/overview/region "
                     "/v1/regions/introduce /v1/groups/state /v1/nodes/known /v1/rekey/exchange ",
                     &peer_paths[i]));
    }
    is_witness = false;
}

/* The setting opens one path, and only to nodes of this region. */
static void test_joining_by_certificate(void **state) {
    joins_by_certificate = true;
    for (size_t i = 0; i < peer_paths_len; i++) {
        const struct peer_path *row = &peer_paths[i];
        const bool anybody = expected_of(row)->anybody;
        expect(row, "us-east-1", FORMER_MEMBER, anybody || strcmp(row->path, "/v1/rejoin") == 0);
        expect(row, "us-east-1", 0, anybody);
        expect(row, "ap-south-1", FORMER_MEMBER, anybody);
        expect(row, "eu-west-1", FORMER_MEMBER, expected_of(row)->region);
    }
    joins_by_certificate = false;
}

/* A replaced site is told so. Its successor may only introduce itself, until it is stored. */
static void test_the_generations_of_a_site(void **state) {
    for (size_t i = 0; i < peer_paths_len; i++) {
        const struct peer_path *row = &peer_paths[i];

        shown_generation = 4;
        assert_int_equal(knock("us-west-2", 1, row->method, row->path).status == 410,
                         !expected_of(row)->anybody);
        shown_generation = 5;
        expect(row, "us-west-2", 1, expected_of(row)->region);
        shown_generation = 6;
        assert_int_equal(expected_of(row)->anybody ||
                             knock("us-west-2", 1, row->method, row->path).status != 503,
                         is_among(" /v1/ping /v1/ping/retry /v1/regions/introduce ", row));
    }
    shown_generation = 0;
}

static void test_a_node_that_its_region_has_removed(void **state) {
    assert_int_equal(peer_regions_read(known_regions(), NULL), OK);
    for (size_t i = 0; i < peer_paths_len; i++) {
        const struct peer_path *row = &peer_paths[i];

        expect(row, "eu-west-1", STOLEN, expected_of(row)->anybody);
        expect(row, "eu-west-1", MEMBER, expected_of(row)->region);
    }
}

/* Strangers learn of no path. */
static void test_other_paths(void **state) {
    assert_int_equal(knock("eu-west-1", 0, "GET", "/v1/nothing").status, 404);
    assert_int_equal(knock("us-east-1", MEMBER, "GET", "/v1/replicate").status, 404);
    assert_int_equal(knock("ap-south-1", 0, "GET", "/v1/nothing").status, 403);
    assert_int_equal(knock("", 0, "GET", "/health").status, 403);
}

/* A region's request is no node's: it is not believed when it says when it was taken. */
static void test_whose_request_it_is(void **state) {
    assert_int_equal(knock("eu-west-1", MEMBER, "POST", "/v1/forward").from, FROM_REGION);
    assert_int_equal(knock("us-east-1", MEMBER, "POST", "/v1/forward").from, FROM_NODE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_row),
        cmocka_unit_test(test_joining_by_certificate),
        cmocka_unit_test(test_the_certificate_of_a_witness),
        cmocka_unit_test(test_the_paths_of_a_witness),
        cmocka_unit_test(test_the_generations_of_a_site),
        cmocka_unit_test(test_a_node_that_its_region_has_removed),
        cmocka_unit_test(test_other_paths),
        cmocka_unit_test(test_whose_request_it_is),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
