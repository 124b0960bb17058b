#include "server/config/member_list.h"

#include "base/node_id.h"
#include "cluster/raft/transport/member.h"

#include <stdio.h>
#include <string.h>

/* Parses "ID=HOST:RAFTPORT,HOST:PEERPORT". */
static bool member_read(const char *text, size_t len, struct member_list *ret) {
    char *address = ret->addresses[ret->n];
    struct core_server *server = &ret->servers[ret->n];
    struct member_address parts;
    char id[NODE_ID_TEXT + 1];

    if (len <= NODE_ID_TEXT + 1 || len > NODE_ID_TEXT + 1 + LIMIT_ADDRESS ||
        text[NODE_ID_TEXT] != '=') {
        return false;
    }
    (void)snprintf(id, sizeof(id), "%.*s", NODE_ID_TEXT, text);
    (void)snprintf(address, sizeof(ret->addresses[0]), "%.*s", (int)(len - NODE_ID_TEXT - 1),
                   text + NODE_ID_TEXT + 1);
    server->address = address;
    ret->n++;
    return node_id_read(id, &server->id) && member_address_parse(address, &parts) == OK;
}

enum errc member_list_read(const char *what, const char *text, struct member_list *ret,
                           struct err *err) {
    ret->n = 0;
    do {
        size_t len = strcspn(text, ";");
        if (ret->n == LIMIT_PEERS || !member_read(text, len, ret)) {
            return err_set(err, ERR_INVALID_PARAMETER,
                           "%s: '%.*s' is not ID=HOST:RAFTPORT,HOST:PEERPORT", what, (int)len,
                           text);
        }
        text += len;
    } while (*text++ == ';');
    return OK;
}

enum errc member_list_own_address(const struct config *config, char ret[LIMIT_ADDRESS + 1],
                                  struct err *err) {
    struct member_address address = {.is_learner = false};
    const char *raft, *peer;

    ret[0] = '\0';
    if (config->raft_listen[0] == '\0') {
        return OK;
    }
    raft = config->raft_address[0] != '\0' ? config->raft_address : config->raft_listen;
    peer = config->peer_address[0] != '\0' ? config->peer_address : config->peer_listen;
    if (strlen(raft) < sizeof(address.raft) && strlen(peer) < sizeof(address.peer)) {
        memcpy(address.raft, raft, strlen(raft) + 1);
        memcpy(address.peer, peer, strlen(peer) + 1);
    }
    if (member_address_format(&address, ret) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "the [raft] or [peer] address is too long, or is not an address that other "
                       "nodes can reach");
    }
    return OK;
}
