#include "server/node/local_node.h"

#include "base/folder.h"
#include "base/local_socket.h"
#include "cluster/raft/bootstrap.h"
#include "cluster/raft/transport/member.h"
#include "crypto/tls/tls.h"
#include "server/config/member_list.h"
#include "server/config/node_identity.h"
#include "server/config/replacement_files.h"
#include "storage/checkpoint/checkpoint.h"
#include "storage/open.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { CONNECT_MS = 10 * 1000 };

/* A node that lost its data folder takes its id from its certificate. With a new id it would join
 * as an additional member, and the region would keep waiting for the former member. */
static enum errc restore_id(const struct config *config, struct err *err) {
    struct tls_name name;
    const enum errc code = tls_cert_name(config->peer_cert, &name, err);

    if (code != OK || name.node == 0 || strcmp(name.region, config->region) != 0) {
        /* A certificate with the wrong region or without a node id is reported when it is used. */
        return code;
    }
    return node_identity_restore(config->data, name.node, err);
}

enum errc local_node_open(const struct config *config, enum node_id_source source,
                          struct local_node *ret, struct err *err) {
    const bool uses_certificate =
        source == NODE_ID_CERTIFICATE ||
        (source == NODE_ID_CERTIFICATE_OR_RANDOM && access(config->peer_cert, F_OK) == 0);
    enum errc code = folder_make(config->data, err);

    ret->config = config;
    if (code == OK && uses_certificate) {
        code = restore_id(config, err);
    }
    return code == OK ? node_identity_load(config->data, &ret->id, err) : code;
}

enum errc local_node_check_stopped(const struct local_node *node, struct err *err) {
    char path[PATH_MAX];
    int fd = -1;
    enum errc code = folder_path(path, node->config->data, "admin.sock", NULL, err);

    code = code == OK ? local_socket_connect(path, CONNECT_MS, &fd, err) : code;
    if (code != OK) {
        return code == ERR_UNAVAILABLE ? OK : code;
    }
    (void)close(fd);
    return err_set(err, ERR_INVALID_REQUEST,
                   "a server runs on %s: stop it first, because this command needs exclusive "
                   "access to the data folder",
                   node->config->data);
}

enum errc local_node_store_path(const struct local_node *node, char out[PATH_MAX],
                                struct err *err) {
    return folder_path(out, node->config->data, "store", NULL, err);
}

enum errc local_node_open_store(const struct local_node *node, struct engine **ret,
                                struct err *err) {
    char path[PATH_MAX];
    const struct engine_options options = {.path = path};
    bool was_switched = false;
    enum errc code = local_node_store_path(node, path, err);

    /* A downloaded snapshot may be waiting to replace the store. Finish that switch first, so that
     * the caller writes to the store that the server will open. */
    if (code == OK) {
        code = store_switch(node->config->data, &was_switched, err);
    }
    return code == OK ? engine_open(&options, ret, err) : code;
}

enum errc local_node_address(const struct local_node *node, bool is_learner,
                             char out[LIMIT_ADDRESS + 1], struct err *err) {
    const struct config *config = node->config;
    const char *raft = config->raft_address[0] != '\0' ? config->raft_address : config->raft_listen;
    const char *peer = config->peer_address[0] != '\0' ? config->peer_address : config->peer_listen;
    struct member_address address = {.is_learner = is_learner};

    if (raft[0] == '\0') {
        (void)snprintf(out, LIMIT_ADDRESS + 1, "self");
        return OK;
    }
    (void)snprintf(address.raft, sizeof(address.raft), "%.*s", LIMIT_ADDRESS, raft);
    (void)snprintf(address.peer, sizeof(address.peer), "%.*s", LIMIT_ADDRESS, peer);
    if (strlen(raft) > LIMIT_ADDRESS || strlen(peer) > LIMIT_ADDRESS ||
        member_address_format(&address, out) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "other nodes cannot use %s and %s as the addresses of this node: set [raft] "
                       "address and [peer] address",
                       raft, peer);
    }
    return OK;
}

static enum errc check_first_members(const struct member_list *members, uint64_t id,
                                     const char *own_address, struct err *err) {
    for (size_t i = 0; i < members->n; i++) {
        if (members->servers[i].id != id) {
            continue;
        }
        return strcmp(members->servers[i].address, own_address) == 0
                   ? OK
                   : err_set(err, ERR_INVALID_PARAMETER,
                             "--members gives this node the address %s, but its configuration "
                             "says %s",
                             members->servers[i].address, own_address);
    }
    return err_set(err, ERR_INVALID_PARAMETER,
                   "--members does not name this node, which is %016" PRIx64, id);
}

enum errc local_node_bootstrap(const struct local_node *node, const char *members,
                               struct err *err) {
    static struct member_list list;
    char own[LIMIT_ADDRESS + 1];
    struct engine *engine = NULL;
    enum errc code = local_node_address(node, false, own, err);

    if (code == OK && members != NULL) {
        code = member_list_read("--members", members, &list, err);
        code = code == OK ? check_first_members(&list, node->id, own, err) : code;
    } else {
        list.servers[0] = (struct core_server){node->id, own};
        list.n = 1;
    }
    code = code == OK ? local_node_open_store(node, &engine, err) : code;
    code = code == OK ? node_bootstrap(engine, list.servers, list.n, err) : code;
    engine_close(engine);
    return code;
}

enum errc local_node_recover(const struct local_node *node, struct err *err) {
    char own[LIMIT_ADDRESS + 1];
    struct engine *engine = NULL;
    enum errc code = local_node_address(node, false, own, err);

    code = code == OK ? local_node_open_store(node, &engine, err) : code;
    code = code == OK ? replacement_go_alone(node->config->data, node->id, err) : code;
    code = code == OK ? node_force_single(engine, node->id, own, err) : code;
    engine_close(engine);
    return code;
}
