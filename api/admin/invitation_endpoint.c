#include "api/admin/invitation_endpoint.h"

#include "api/admin/invitations.h"
#include "api/response.h"
#include "base/bytes.h"
#include "base/log.h"
#include "base/node_id.h"
#include "model/secret_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The audit record has the description in place of the request. */
static void record_row(struct admin_request *admin, const struct invitation_row *row) {
    buf_fini(&admin->event.asked);
    buf_init(&admin->event.asked, LIMIT_ADMIN_BODY);
    json_struct_write(&admin->event.asked, &invitation_row_json, row);
}

/* --- create --- */

static enum errc read_removals(const struct service *service, struct invitation_row *row,
                               struct err *err) {
    struct view *view = view_new(service->engine);
    Redoubt__Peer *peer = NULL;
    enum errc code = view != NULL ? view_peer(view, row->region, &peer) : ERR_NO_MEMORY;

    if (code != OK) {
        (void)err_default(err, code);
    } else if (peer == NULL || peer->removed) {
        code = err_set(err, ERR_INVALID_REQUEST, "%s is no peer of %s: invite it again.",
                       row->region, service->region);
    } else {
        row->removals = peer->removals;
    }
    redoubt__peer__free_unpacked(peer, NULL);
    view_free(view);
    return code;
}

/* A region can be invited again only after its removal, which has ended the earlier invitations.
 * Below level 8 this node may have missed that moment. */
static enum errc revoke_earlier(const struct service *service, const char *region,
                                struct err *err) {
    struct invitation_rows *rows = calloc(1, sizeof(*rows));
    struct invitation_row revoked;
    enum errc code;

    if (rows == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = invitations_list(service, rows, err);
    for (size_t i = 0; code == OK && i < rows->n; i++) {
        if (strcmp(rows->rows[i].region, region) == 0) {
            code = invitations_revoke(service, rows->rows[i].id, &revoked, err);
            code = code == ERR_RESOURCE_NOT_FOUND ? OK : code;
        }
    }
    free(rows);
    return code;
}

static enum errc complete_row(const struct admin_request *admin, struct invitation_row *row,
                              struct err *err) {
    const struct service *service = admin->service;
    const char *document = admin->ask.document != NULL ? admin->ask.document : "";
    enum errc code = json_struct_read(&invitation_row_json, (const uint8_t *)document,
                                      strlen(document), row, err);

    if (code != OK) {
        return code;
    }
    if (!region_name_is_valid(row->region) ||
        (row->kind == INVITATION_NODE) != (strcmp(row->region, service->region) == 0)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "An invitation is for a node of %s, or for another region.",
                       service->region);
    }
    row->node = admin->seen->id;
    row->expires_ms = world_wall_ms(service->world) + INVITATION_LIFETIME_S * 1000LL;
    row->removals = 0;
    memcpy(row->by, admin->ask.by, sizeof(row->by));
    if (row->kind != INVITATION_NODE) {
        code = read_removals(service, row, err);
        code = code == OK ? revoke_earlier(service, row->region, err) : code;
    }
    if (code == OK && invitations_sweep(service) >= LIMIT_INVITATIONS) {
        code = err_set(err, ERR_LIMIT_EXCEEDED,
                       "%d invitations wait already: let them expire, or run `redoubt invitation "
                       "revoke`.",
                       LIMIT_INVITATIONS);
    }
    return code;
}

static void create(struct admin_request *admin) {
    struct invitation_row row;
    struct err err;
    enum errc code;

    if (admin_look(admin) == NULL) {
        return;
    }
    code = complete_row(admin, &row, &err);
    if (code != OK) {
        admin_fail(admin, code, "%s", err.message);
        return;
    }
    record_row(admin, &row);
    admin_reply_json(admin, &invitation_row_json, &row);
}

void invitation_create_look(struct admin_request *admin) {
    admin_read(admin, create);
}

/* --- list and revoke --- */

static void other_node_failed(struct admin_request *admin) {
    if (!admin_reply_called(admin)) {
        admin_fail(admin, ERR_UNAVAILABLE, "Node %016" PRIx64 " did not answer.", admin->ask.id);
    }
}

/* False: the request was passed on to the node that it names, or answered. */
static bool is_for_this_node(struct admin_request *admin) {
    const struct node_status *status = admin_look(admin);

    if (status == NULL) {
        return false;
    }
    if (admin->is_forwarded || admin->ask.id == 0 || admin->ask.id == status->id) {
        return true;
    }
    admin_forward(admin, admin->ask.id, other_node_failed);
    return false;
}

void invitation_list_look(struct admin_request *admin) {
    struct invitation_rows *rows;
    struct err err;

    if (!is_for_this_node(admin)) {
        return;
    }
    rows = calloc(1, sizeof(*rows));
    if (rows == NULL) {
        admin_fail(admin, ERR_NO_MEMORY, "%s", errc_sentence(ERR_NO_MEMORY));
    } else if (invitations_list(admin->service, rows, &err) != OK) {
        admin_fail(admin, ERR_IO, "%s", err.message);
    } else {
        admin_reply_json(admin, &invitation_rows_json, rows);
    }
    free(rows);
}

void invitation_revoke_look(struct admin_request *admin) {
    struct invitation_row row;
    uint8_t id[sizeof(uint64_t)];
    struct err err;
    enum errc code;

    if (!hex_decode(admin->ask.how, strlen(admin->ask.how), id, sizeof(id))) {
        admin_fail(admin, ERR_MALFORMED,
                   "\"how\" must be the id of an invitation: 16 hexadecimal digits.");
        return;
    }
    if (!is_for_this_node(admin)) {
        return;
    }
    code = invitations_revoke(admin->service, get_be64(id), &row, &err);
    if (code != OK) {
        admin_fail(admin, code, "%s", err.message);
        return;
    }
    admin->is_committed = true;
    record_row(admin, &row);
    admin_reply_json(admin, &invitation_row_json, &row);
}

/* --- handing out --- */

static void hand_out(struct admin_request *admin) {
    const struct trail *trail = admin->service->trail;
    uint8_t ticket[DIGEST_SIZE];
    struct buf sealed;
    struct err err;
    enum errc code;

    /* Refuse before the invitation is deleted. Without a working audit sink the response would be
     * withheld, and the invitation would be lost. */
    if (trail != NULL && !trail_is_working(trail)) {
        admin_fail(admin, ERR_UNAVAILABLE, "%s", errc_sentence(ERR_UNRECORDED));
        return;
    }
    CHECK(hex_decode(admin->ask.token, strlen(admin->ask.token), ticket, sizeof(ticket)));
    buf_init(&sealed, LIMIT_INVITATION);
    code = invitations_take(admin->service, ticket, &sealed, &err);
    wipe(ticket, sizeof(ticket));
    if (code != OK) {
        admin_fail(admin, code, "%s", err.message);
    } else {
        LOG_INFO("admin.invitation_taken", F_NODE("invitation", admin->ask.id));
        admin->is_committed = true;
        admin_reply(admin, &sealed);
    }
    buf_fini(&sealed);
}

/* A node that is cut off from its region, or was removed from it, hands out nothing. */
static void fetch_look(struct admin_request *admin) {
    struct invitation_row row;
    uint8_t ticket[DIGEST_SIZE];

    CHECK(hex_decode(admin->ask.token, strlen(admin->ask.token), ticket, sizeof(ticket)));
    if (invitations_find(admin->service, ticket, &row)) {
        record_row(admin, &row);
    }
    wipe(ticket, sizeof(ticket));
    buf_init(&admin->event.who, LIMIT_ADMIN_BODY);
    buf_printf(&admin->event.who, "{\"type\":\"Invitation\",\"principalId\":\"%016" PRIx64 "\"}",
               admin->ask.id);
    admin_read(admin, hand_out);
}

/* The row is not in the table, so that neither the socket nor another node can ask for it. */
static const struct admin_row fetch_row = {.method = "POST",
                                           .path = INVITATION_PATH,
                                           .look = fetch_look,
                                           .event = "FetchInvitation",
                                           .needs_record = true};

/* Anybody can invent tickets, so a wrong one leaves neither a record nor a line in the log. */
void invitation_handle(struct exchange *exchange, const struct service *service) {
    const struct buf *ticket = &exchange_request(exchange)->body;
    struct admin_ask ask = {.id = 0};
    struct invitation_row row;

    _Static_assert(ADMIN_TOKEN_TEXT == 2 * DIGEST_SIZE, "a ticket fits the place of a token");
    if (ticket->len != DIGEST_SIZE || !invitations_find(service, ticket->data, &row)) {
        response_send_text(exchange, 404, "no such invitation");
        return;
    }
    ask.id = row.id;
    hex_encode(ticket->data, DIGEST_SIZE, ask.token);
    (void)snprintf(ask.by, sizeof(ask.by), "%s", exchange_remote(exchange));
    admin_begin(exchange, service, &fetch_row, &ask, false);
}
