/* Delays and loses the peer client's transfers, as the injected faults say (link_faults.h). */
#include "net/peer_client_inner.h"

#include "base/world.h"

#include <stdio.h>

/* To the caller, a lost transfer looks like a connection that never opens or stays silent. */
static void transfer_lose(struct peer_client *client, struct transfer *transfer, bool is_cut) {
    const size_t n = transfer->turn.n > 0 ? transfer->turn.n : 1;
    const uint64_t wait_ms = !transfer->is_begun ? n * LIMIT_PEER_CONNECT_MS
                             : is_cut            ? UINT32_MAX
                                                 : LINK_LOSS_NOTICED_MS;

    transfer_keep(client, transfer, HOLD_LOST, wait_ms);
}

/* Sends the request, at once if the link has no fault. */
void transfer_depart(struct peer_client *client, struct transfer *transfer) {
    const struct link link = transfer_link(transfer);
    unsigned wait_ms = link_faults_wait_ms(client->faults);

    if (wait_ms > 0) {
        transfer_keep(client, transfer, HOLD_UNTOLD, wait_ms);
    } else if (link.to.delay_ms > 0) {
        transfer_keep(client, transfer, HOLD_REQUEST, link.to.delay_ms);
    } else {
        transfer_go(client, transfer);
    }
}

/* Runs when curl has finished. Returns true if a fault keeps the result from the caller. */
bool transfer_meets_fault(struct peer_client *client, struct transfer *transfer, CURLcode result) {
    const struct link link = transfer_link(transfer);

    if (transfer->is_refused) {
        transfer_lose(client, transfer, link.to.is_cut);
        return true;
    }
    if (result != CURLE_OK) {
        return false;
    }
    if (link_faults_lose(client->faults, &link.from)) {
        transfer_lose(client, transfer, link.from.is_cut);
    } else if (link.from.delay_ms > 0) {
        transfer_keep(client, transfer, HOLD_ANSWER, link.from.delay_ms);
    } else {
        return false;
    }
    return true;
}

/* Runs when a transfer's hold has expired, or the faults have changed. */
static void transfer_release(struct peer_client *client, struct transfer *transfer) {
    const struct link link = transfer_link(transfer);
    const bool is_due = world_mono_ms(world_system()) >= transfer->hold_until_ms;
    const enum transfer_hold hold = transfer->hold;
    /* A lost transfer fails at once when its link is healthy again. */
    const bool is_over =
        is_due || hold == HOLD_UNTOLD ||
        (hold == HOLD_LOST && !link_fault_is_lossy(&link.to) && !link_fault_is_lossy(&link.from));

    if (!is_over) {
        return;
    }
    (void)transfer_detach(client, transfer);
    if (hold == HOLD_LOST || (is_due && transfer->hold_until_ms == transfer->deadline_ms)) {
        (void)snprintf(transfer->error, sizeof(transfer->error), "%s in time (injected fault)",
                       transfer->is_begun ? "no answer" : "no connection");
        transfer_finish(client, transfer, CURLE_OPERATION_TIMEDOUT);
    } else if (hold == HOLD_UNTOLD) {
        transfer_depart(client, transfer);
    } else if (hold == HOLD_REQUEST) {
        transfer_go(client, transfer);
    } else if (link.from.is_cut) {
        transfer_lose(client, transfer, true);
    } else {
        transfer_finish(client, transfer, CURLE_OK);
    }
}

/* The last transfer takes the place of a removed one, and a restarted one goes to the end. */
void transfers_meet_faults(struct peer_client *client) {
    unsigned number = link_faults_version(client->faults);
    bool is_changed = number != client->table_number;

    if (!is_changed && client->n_held == 0) {
        return;
    }
    client->table_number = number;
    for (size_t i = client->n_active; i > 0; i--) {
        struct transfer *transfer = client->active[i - 1];
        if (transfer->hold == HOLD_NAME) {
            continue; /* meet_names */
        }
        if (transfer->hold != HOLD_NONE) {
            transfer_release(client, transfer);
        } else if (is_changed && transfer_link(transfer).to.is_cut &&
                   (!transfer->is_begun || transfer->sent < transfer->call->body.len)) {
            (void)transfer_detach(client, transfer);
            transfer_lose(client, transfer, true);
        }
    }
}
