/* Drives the admin requests of the administrator's listener over the fakes: a request, what comes
 * back from below, and the answer. For one program only, as the fakes are. */
#ifndef TESTS_UNIT_API_ADMIN_ADMIN_RIG_H
#define TESTS_UNIT_API_ADMIN_ADMIN_RIG_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "api/listeners/admin_listener.h"
#include "api/listeners/peer_listener.h"
#include "api/protocol/admin_wire.h"
#include "base/bytes.h"
#include "base/wipe.h"
#include "crypto/digest.h"
#include "crypto/tls/tls.h"
#include "tests/unit/api/admin/admin_fakes.h"
#include "tests/unit/support/open_keyring.h"
#include "tests/unit/support/peer_names.h"

/* --- driving it --- */

static const char *const peers[] = {"eu-west-1"};
static struct service service;
static struct exchange exchange;
static struct { char folder[64], ca[96], ca_key[96], key[96]; } pki;

static inline int setup_all(void **state) {
    struct err err;

    (void)snprintf(pki.folder, sizeof(pki.folder), "/tmp/redoubt-admin-XXXXXX");
    if (mkdtemp(pki.folder) == NULL) {
        return 1;
    }
    (void)snprintf(pki.ca, sizeof(pki.ca), "%s/ca.pem", pki.folder);
    (void)snprintf(pki.ca_key, sizeof(pki.ca_key), "%s/ca.key", pki.folder);
    (void)snprintf(pki.key, sizeof(pki.key), "%s/node.key", pki.folder);
    return tls_ca_create(pki.ca, pki.ca_key, &err) != OK;
}

static inline int teardown_all(void **state) {
    (void)unlink(pki.ca);
    (void)unlink(pki.ca_key);
    (void)unlink(pki.key);
    return rmdir(pki.folder);
}

static inline int setup(void **state) {
    memset(&fake, 0, sizeof(fake));
    memset(&exchange, 0, sizeof(exchange));
    exchange.peer_region = "";
    service = (struct service){.region = "us-east-1",
                               .world = &world,
                               .regions = peer_names(peers, 1),
                               .keyring = open_keyring(),
                               .peer_ca = pki.ca,
                               .peer_ca_key = pki.ca_key};
    fake.status = (struct node_status){.role = "leader",
                                       .id = SELF,
                                       .leader = SELF,
                                       .term = 7,
                                       .age_ms = UINT64_MAX,
                                       .level = 3,
                                       .is_voter = true,
                                       .disk_free = UINT64_MAX,
                                       .n_members = 2};
    fake.status.members[0] = (struct node_member){.id = SELF,
                                                  .address = "a:1,a:2",
                                                  .is_voter = true,
                                                  .is_self = true,
                                                  .is_leader = true,
                                                  .is_live = true,
                                                  .match = 99};
    fake.status.members[1] = (struct node_member){.id = OTHER,
                                                  .address = "b:1,b:2",
                                                  .is_voter = true,
                                                  .is_disk_full = true,
                                                  .heard_ago_ms = UINT64_MAX};
    return 0;
}

static inline int teardown(void **state) {
    assert_int_equal(exchange.replies, 1);
    assert_null(fake.posted);
    assert_null(fake.ticket);
    assert_null(fake.change);
    assert_null(fake.proposal);
    assert_null(fake.call);
    assert_int_equal(fake.views, 0);
    assert_false(fake.timer_runs);
    assert_false(fake.again_runs);
    return 0;
}

static inline void load(const char *method, const char *path, const char *body) {
    char text[32 * 1024];

    (void)snprintf(text, sizeof(text), "%s %s HTTP/1.1\r\nHost: h\r\nContent-Length: %zu\r\n\r\n%s",
                   method, path, strlen(body), body);
    assert_int_equal(http_request_read((const uint8_t *)text, strlen(text), &exchange.request), OK);
}

/* At the administrator's listener. */
static inline void ask(const char *method, const char *path, const char *body) {
    load(method, path, body);
    admin_handle(&exchange, &service);
}

/* At the peer listener, as a node of a region; "" and 0: without a certificate. */
static inline void knock(const char *region, uint64_t node, const char *method, const char *path,
                         const char *body) {
    load(method, path, body);
    exchange.peer_region = region;
    exchange.peer_node = node;
    exchange.is_remote = true;
    peer_handle(&exchange, &service);
}

static inline void run_posted(void) {
    struct worker_task *task = fake.posted;

    assert_non_null(task);
    fake.posted = NULL;
    task->run(task);
}

static inline void leader_is(enum errc code, uint64_t leader) {
    struct ticket *ticket = fake.ticket;

    assert_non_null(ticket);
    fake.ticket = NULL;
    ticket->code = code;
    ticket->leader = leader;
    ticket->is_self = leader == SELF;
    ticket->done_cb(ticket);
    run_posted();
}

/* Runs the timer that is not the request's deadline. */
static inline void some_time_passes(void) {
    assert_true(fake.again_runs);
    fake.again_runs = false;
    fake.passed_ms += fake.again_ms;
    fake.again.run(fake.again.arg);
}

static inline void changed(enum errc code, const char *reason) {
    struct node_change *change = fake.change;

    assert_non_null(change);
    fake.change = NULL;
    change->code = code;
    (void)snprintf(change->reason, sizeof(change->reason), "%s", reason);
    change->done_cb(change);
    run_posted();
}

static inline void committed(enum errc code, int result, const char *message) {
    struct proposal *proposal = fake.proposal;

    assert_non_null(proposal);
    fake.proposal = NULL;
    proposal->code = code;
    if (code == OK) {
        proposal->result = malloc(sizeof(*proposal->result));
        assert_non_null(proposal->result);
        redoubt__result__init(proposal->result);
        proposal->result->code = (uint32_t)result;
        proposal->result->message = (char *)(uintptr_t)message;
    }
    proposal->done_cb(proposal);
    run_posted();
}

static inline void answered(enum errc code, int status, const char *body) {
    struct peer_call *call = fake.call;

    assert_non_null(call);
    fake.call = NULL;
    call->code = code;
    call->status = status;
    buf_init(&call->response, 4096);
    buf_append_str(&call->response, body);
    call->done_cb(call);
    run_posted();
}

static inline void expect(int status, const char *part) {
    assert_int_equal(exchange.replies, 1);
    if (exchange.status != status || strstr(exchange.body, part) == NULL) {
        fail_msg("expected %d with %s, got %d: %s", status, part, exchange.status, exchange.body);
    }
}

static inline bool call_has(const char *text) {
    return memmem(fake.call->body.data, fake.call->body.len, text, strlen(text)) != NULL;
}

#endif
