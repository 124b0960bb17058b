#include "api/admin/identity_regions.h"

#include "api/admin/identity_endpoint.h"
#include "api/admin/join_endpoint.h"
#include "api/identity_home.h"
#include "api/operations/op.h"
#include "api/response.h"
#include "base/log.h"

#include <stdio.h>
#include <string.h>

/* A region looks so long whether its state is current. Less than LIMIT_PEER_CALL_MS, so that a
 * region that hangs is told of in time to the one that has asked the home. */
enum { SECRETS_MS = LIMIT_ELECTION_WAIT_MS + LIMIT_PEER_CONNECT_MS };
enum { SENTENCE = 256 + 3 * LIMIT_REGION_NAME };

/* --- to the home --- */

static void home_has_failed(struct admin_request *admin) {
    const struct peer_call *call = admin->call;
    const char *home = admin->ask.region;

    if (call->code == OK) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "Identities change in the region %s, which does not take this from here (HTTP "
                   "status %d). Ask a node there.",
                   home, call->status);
    } else if (call->is_unsent) {
        admin_fail(admin, ERR_UNAVAILABLE,
                   "Identities change in the region %s, which cannot be reached from here. Try "
                   "again.",
                   home);
    } else {
        admin_fail(admin, ERR_OUTCOME_UNKNOWN,
                   "Identities change in the region %s, which has not answered. The change may "
                   "have been made: look before you try again.",
                   home);
    }
}

static void home_has_answered(struct admin_request *admin) {
    if (!admin_reply_called(admin)) {
        home_has_failed(admin);
    }
}

static void home_has_judged(struct admin_request *admin) {
    static const char wrong_scope[] = "Credential should be scoped to a valid Region";
    static const char success[] = "HTTP/1.1 200 ";
    const struct peer_call *call = admin->call;
    const struct buf *response = &call->response;

    if (call->code != OK || call->status != 200 || response->len < strlen(success)) {
        home_has_failed(admin);
    } else if (memcmp(response->data, success, strlen(success)) != 0 &&
               memmem(response->data, response->len, wrong_scope, strlen(wrong_scope)) != NULL) {
        admin_fail(admin, ERR_INVALID_REQUEST,
                   "Identities change in the region %s, which takes no request that is signed for "
                   "%s: it runs a former release, or does not share its identities with that "
                   "region. Sign the request for %s.",
                   admin->ask.region, admin->service->region, admin->ask.region);
    } else {
        admin_reply_forwarded(admin);
    }
}

/* This region has authorized the request. The home verifies the signature again, applies its own
 * rules, and records the signer. */
static void send_signed(struct admin_request *admin) {
    const struct region_question question = {.path = admin->from.forward_path, .send_once = true};

    admin_ask_region(admin, admin->ask.region, &question, &admin->from.forward, home_has_judged);
}

static void send_unsigned(struct admin_request *admin) {
    const struct region_question question = {.path = admin->row->path, .send_once = true};
    struct buf body;

    buf_init(&body, LIMIT_HTTP_BODY);
    admin_ask_write(&body, &admin->ask);
    admin_ask_region(admin, admin->ask.region, &question, &body, home_has_answered);
}

/* The leader refuses a sealed node itself. This check is for a sealed leader, and for the way to
 * the home, which cannot verify that a node of another region has its root key. */
static void refuse_sealed(struct admin_request *admin, bool is_passed_on) {
    admin_fail(admin, is_passed_on ? ERR_UNAVAILABLE : ERR_ACCESS_DENIED,
               "Identities cannot be changed through a sealed node of %s. Unseal the node (redoubt "
               "key unseal), or run the command on an unsealed node.",
               admin->service->region);
}

void identity_change_check(struct admin_request *admin) {
    struct admin_ask *ask = &admin->ask;
    /* A request that another region or node has passed on goes to no further region. */
    const bool is_passed_on = ask->region[0] != '\0' || admin->is_forwarded;
    enum errc code;

    admin->event.from_region = ask->region[0] != '\0' ? ask->region : NULL;
    if (keyring_is_sealed(admin->service->keyring)) {
        refuse_sealed(admin, is_passed_on);
        return;
    }
    if (is_passed_on) {
        admin_lead(admin);
        return;
    }
    code = identity_home_elsewhere(admin->service, ask->region, sizeof(ask->region));
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
    } else if (ask->region[0] == '\0') {
        admin_lead(admin);
    } else if (admin->from.op != NULL) {
        send_signed(admin);
    } else {
        send_unsigned(admin);
    }
}

void identity_apply_check(struct admin_request *admin) {
    if (admin_needs_how(admin, "dry-run prune exact new")) {
        identity_change_check(admin);
    }
}

void identity_call_check(struct admin_request *admin) {
    const struct op *op = op_find(AWS_IAM, admin->ask.how);

    if (op != NULL && op->class == OP_WRITE) {
        identity_change_check(admin);
    } else {
        admin_lead(admin);
    }
}

bool identity_op_goes_home(const struct op *op) {
    admin_fn *const look = admin_row_of(op)->look;

    return look == identity_change_check || look == identity_apply_check ||
           look == identity_call_check;
}

enum errc identity_home_check(const struct service *service, struct err *err) {
    char home[LIMIT_REGION_NAME + 1];
    enum errc code = identity_home_elsewhere(service, home, sizeof(home));

    if (code != OK) {
        return err_default(err, code);
    }
    return home[0] == '\0' ? OK
                           : err_set(err, ERR_INVALID_REQUEST,
                                     "Identities change in the region %s. Ask a node there.", home);
}

/* --- secrets of accounts --- */

bool identity_secrets_ask(struct admin_request *admin, char region[LIMIT_REGION_NAME + 1],
                          const struct buf *accounts, admin_fn *then) {
    static const struct region_question question = {.path = IDENTITY_SECRETS_PATH,
                                                    .timeout_ms = SECRETS_MS};
    const struct service *service = admin->service;
    char next[LIMIT_REGION_NAME + 1] = "";
    struct admin_ask ask = {.document = (char *)accounts->data};
    struct buf body;

    if (service->identity_home != NULL) {
        peer_regions_next(service->regions, region, next);
    }
    if (next[0] == '\0') {
        return false;
    }
    memcpy(region, next, sizeof(next));
    buf_init(&body, LIMIT_HTTP_BODY);
    admin_ask_write(&body, &ask);
    admin_ask_region(admin, region, &question, &body, then);
    return true;
}

enum errc identity_secrets_answered(const struct admin_request *admin,
                                    char account[LIMIT_ACCOUNT + 1]) {
    const struct peer_call *call = admin->call;

    return call->code == OK && call->status == 200 &&
                   admin_text_read(&call->response, "account", account, LIMIT_ACCOUNT + 1)
               ? OK
               : ERR_UNAVAILABLE;
}

/* The first of the lines whose account has secrets here; "" none. */
static enum errc find_secrets(const struct view *view, const char *accounts,
                              char ret[LIMIT_ACCOUNT + 1]) {
    uint64_t n = 0;
    enum errc code = OK;

    for (const char *at = accounts; *at != '\0' && n == 0 && code == OK;) {
        size_t len = strcspn(at, "\n");
        (void)snprintf(ret, LIMIT_ACCOUNT + 1, "%.*s", (int)len, at);
        if (strspn(ret, "0123456789") != LIMIT_ACCOUNT) {
            return ERR_MALFORMED;
        }
        code = view_secret_count(view, ret, &n);
        at += len + (at[len] == '\n' ? 1 : 0);
    }
    if (n == 0) {
        ret[0] = '\0';
    }
    return code;
}

static void count(struct admin_request *admin) {
    const struct service *service = admin->service;
    const char *accounts = admin->ask.document != NULL ? admin->ask.document : "";
    struct view *view = view_new(service->engine);
    char account[LIMIT_ACCOUNT + 1] = "";
    struct buf answer;
    enum errc code = view == NULL ? ERR_NO_MEMORY : OK;

    /* A region with identities of its own has its own accounts, whatever their numbers. */
    if (code == OK && service->identity_home != NULL) {
        code = find_secrets(view, accounts, account);
    }
    view_free(view);
    if (code != OK) {
        admin_fail(admin, code, "%s", errc_sentence(code));
        return;
    }
    buf_init(&answer, LIMIT_ADMIN_BODY);
    buf_printf(&answer, "{\"account\":\"%s\"}", account);
    admin_reply(admin, &answer);
    buf_fini(&answer);
}

void identity_secrets_check(struct admin_request *admin) {
    admin_read(admin, count);
}

/* --- the peer listener --- */

static void refuse_without_signature(struct exchange *exchange, const struct service *service) {
    char reason[SENTENCE];

    (void)snprintf(reason, sizeof(reason),
                   "Identities change in the region %s. The region %s runs a former release, which "
                   "does not pass on the request's signature. Sign the request for %s.",
                   service->region, exchange_peer_region(exchange), service->region);
    LOG_INFO("admin.refused", F_STR("error", admin_error_name(ERR_ACCESS_DENIED)),
             F_STR("reason", reason));
    admin_refuse(exchange, ERR_ACCESS_DENIED, reason);
}

void identity_handle(struct exchange *exchange, const struct service *service) {
    const struct http_request *request = exchange_request(exchange);
    const struct admin_row *row =
        admin_row_find(request->method, request->target, request->path_len);
    struct admin_ask ask;
    struct err err;

    CHECK(row != NULL);
    if (service->identity_home == NULL && row->run != NULL) {
        response_send_text(exchange, 403, "the identities of this region are not shared");
        return;
    }
    if (admin_ask_read(request->body.data, request->body.len, &ask, &err) != OK) {
        response_send_text(exchange, 400, err.message);
        return;
    }
    if (ask.signer != NULL) {
        /* Release 0.2.0 sends the signer's name without the signature. */
        admin_ask_fini(&ask);
        refuse_without_signature(exchange, service);
        return;
    }
    (void)snprintf(ask.region, sizeof(ask.region), "%s", exchange_peer_region(exchange));
    admin_begin(exchange, service, row, &ask, false);
}
