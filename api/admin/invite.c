/* Creates, lists, revokes and hands out invitations. Each node keeps its own invitations. */
#include "api/admin/admin.h"
#include "api/invitations.h"
#include "api/serving/verdict.h"
#include "base/node_id.h"
#include "model/secret_id.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* `document` is a struct invitation_row as JSON. `id` is a node's id, `how` an invitation's id. */
#define LIST_IN(X)   IN_ID(X, id, F_NONE)
#define REVOKE_IN(X) LIST_IN(X) IN_ID(X, how, F_REQ)
#define IN(X)        REVOKE_IN(X) IN_DOCUMENT(X)
DECLARE_SHAPE_STRUCT(in, IN)
OP_IN_SUBSET(create, IN_DOCUMENT)
OP_IN_SUBSET(list, LIST_IN)
OP_IN_SUBSET(revoke, REVOKE_IN)

/* Makes the audit record show the invitation instead of the request's parameters. */
static enum errc record_row(struct task *task, const struct invitation_row *row) {
    struct buf text;

    buf_init(&text, LIMIT_ADMIN_BODY);
    json_struct_write(&text, &invitation_row_json, row);
    task->record.parameters = task_keep_text(task, &text);
    return task->record.parameters != NULL ? OK : ERR_NO_MEMORY;
}

static enum errc read_removals(struct task *task, struct invitation_row *row) {
    Redoubt__Peer *peer = NULL;
    enum errc code = view_peer(task->view, row->region, &peer);

    if (code == OK && (peer == NULL || peer->removed)) {
        code = err_set(task->err, ERR_INVALID_REQUEST, "%s is not a peer of %s: invite it again.",
                       row->region, task->service->region);
    } else if (code == OK) {
        row->removals = peer->removals;
        row->generation = peer->generation;
    }
    redoubt__peer__free_unpacked(peer, NULL);
    return code;
}

/* Revokes older invitations for the same region, or for the same node of this region. A spare
 * invitation would outlast the removal of its node. Removing a region normally invalidates its
 * invitations, but below level 8 this node cannot detect a removal that was undone. */
static enum errc revoke_earlier(struct task *task, const struct invitation_row *row) {
    struct invitation_rows *rows = arena_alloc(task->arena, sizeof(*rows));
    enum errc code =
        rows != NULL ? invitations_list(task->service, rows, task->err) : ERR_NO_MEMORY;
    struct invitation_row revoked;

    for (size_t i = 0; code == OK && i < rows->n; i++) {
        if (strcmp(rows->rows[i].region, row->region) == 0 &&
            (row->kind != INVITATION_NODE || strcmp(rows->rows[i].address, row->address) == 0)) {
            code = invitations_revoke(task->service, rows->rows[i].id, &revoked, task->err);
            code = code == ERR_RESOURCE_NOT_FOUND ? OK : code;
        }
    }
    return code;
}

static enum errc create_invitation(struct task *task) {
    const struct service *service = task->service;
    const struct in *in = task->in;
    struct invitation_row *row = task->out;
    enum errc code = json_struct_read(&invitation_row_json, (const uint8_t *)in->document,
                                      strlen(in->document), row, task->err);

    if (code != OK) {
        return code;
    }
    if (!region_name_is_valid(row->region) ||
        (row->kind == INVITATION_NODE) != (strcmp(row->region, service->region) == 0)) {
        return err_set(task->err, ERR_INVALID_PARAMETER,
                       "An invitation must be for a node of %s, or for another region.",
                       service->region);
    }
    row->node = task_status(task)->id;
    row->expires_ms = world_wall_ms(service->world) + INVITATION_LIFETIME_S * 1000LL;
    row->removals = row->generation = 0;
    (void)snprintf(row->by, sizeof(row->by), "%s", task->by);
    code = row->kind != INVITATION_NODE ? read_removals(task, row) : OK;
    code = code == OK ? revoke_earlier(task, row) : code;
    if (code == OK && invitations_sweep(service) >= LIMIT_INVITATIONS) {
        return err_set(task->err, ERR_LIMIT_EXCEEDED,
                       "There are already %d pending invitations. Let them expire, or run `redoubt "
                       "invitation revoke`.",
                       LIMIT_INVITATIONS);
    }
    return code == OK ? record_row(task, row) : code;
}

const struct op op_admin_create_invitation = {
    ADMIN_OP(WRITE, "CreateInvitation", "POST /v1/invitations/create", VIA_SOCKET),
    .summary = "Complete and record the description of a new invitation",
    .in = &create_shape,
    .admin.report = &invitation_row_json,
    .admin.site = RUNS_HERE,
    .admin.needs_audit_sink = true,
    .admin.run = create_invitation,
};

static enum errc list_invitations(struct task *task) {
    return invitations_list(task->service, task->out, task->err);
}

const struct op op_admin_list_invitations = {
    ADMIN_OP(READ, "ListInvitations", "POST /v1/invitations/list", FOR_SOCKET),
    .summary = "List a node's pending invitations",
    .in = &list_shape,
    .admin.report = &invitation_rows_json,
    .admin.site = RUNS_AT_NAMED_NODE,
    .admin.skips_barrier = true,
    .admin.run = list_invitations,
};

static enum errc revoke_invitation(struct task *task) {
    const struct in *in = task->in;
    const enum errc code =
        invitations_revoke(task->service, admin_id(in->how), task->out, task->err);

    task->is_committed = code == OK;
    return code == OK ? record_row(task, task->out) : code;
}

const struct op op_admin_revoke_invitation = {
    ADMIN_OP(WRITE, "RevokeInvitation", "POST /v1/invitations/revoke", FOR_SOCKET),
    .summary = "Delete a pending invitation of a node",
    .in = &revoke_shape,
    .admin.report = &invitation_row_json,
    .admin.site = RUNS_AT_NAMED_NODE,
    .admin.skips_barrier = true,
    .admin.run = revoke_invitation,
};

/* The body is the invitation's ticket. Anybody can send made-up tickets, so a wrong ticket is
 * neither audited nor logged. */
static enum errc check_ticket(struct task *task) {
    const struct buf *ticket = &task->http->body;
    struct invitation_row row;

    if (ticket->len != DIGEST_SIZE || !invitations_find(task->service, ticket->data, &row)) {
        task->record.is_quiet = task->record.is_skipped = true;
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND, "There is no such invitation.");
    }
    task->record.identity = arena_printf(
        task->arena, "{\"type\":\"Invitation\",\"principalId\":\"%016" PRIx64 "\"}", row.id);
    return task->record.identity != NULL ? record_row(task, &row) : ERR_NO_MEMORY;
}

/* This runs after a read barrier, which fails on a partitioned or removed node. Such a node
 * therefore cannot hand out an invitation. A retired site passes its own barrier. */
static enum errc fetch_invitation(struct task *task) {
    const uint8_t *ticket = task->http->body.data;

    if (serving_find(task->service, NULL, REASON(REPLACED)) != NULL) {
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND,
                       "This site was retired or replaced, so its invitations are void.");
    }
    const enum errc code = invitations_take(task->service, ticket, task->body, task->err);

    if (code == OK) {
        LOG_INFO("admin.invitation_taken", F_NODE("invitation", invitation_id(ticket)));
        task->is_committed = true;
    }
    return code;
}

const struct op op_admin_fetch_invitation = {
    ADMIN_OP(WRITE, "FetchInvitation", "POST " INVITATION_PATH, VIA_PEER),
    .summary = "Return the encrypted invitation for a ticket, and delete it",
    .admin.site = RUNS_HERE,
    .admin.needs_audit_sink = true,
    .admin.check = check_ticket,
    .admin.run = fetch_invitation,
};
