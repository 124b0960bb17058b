#include "server/node/prepare.h"

#include "base/bytes.h"
#include "base/folder.h"
#include "base/print.h"
#include "base/text_file.h"
#include "base/world.h"
#include "cluster/raft/bootstrap.h"
#include "cluster/raft/transport/member.h"
#include "crypto/key_file.h"
#include "replication/groups/doubt.h"
#include "server/config/node_identity.h"
#include "server/node/founding_record.h"
#include "server/node/join.h"
#include "server/node/kubernetes_claim.h"
#include "storage/checkpoint/checkpoint.h"

#include <errno.h>
#include <ftw.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PAUSE_S = 1, PROBE_MS = 5000, WALK_FILES = 16 };

struct preparation {
    struct local_node node;
    const struct prepare_options *options;
    char nodes[LIMIT_PEERS][LIMIT_ADDRESS + 1];
    size_t n_nodes;
    size_t next;                 /* the index in `nodes` of the next node to probe */
    bool may_found;              /* this node is first in `nodes`, and --record was given */
    char attempt_path[PATH_MAX]; /* the file with the id of an unfinished founding attempt */
};

static enum errc read_nodes(struct preparation *self, const char *text, struct err *err) {
    char host[LIMIT_ADDRESS + 1], port[6];
    size_t len;

    do {
        len = strcspn(text, ",");
        if (self->n_nodes == LIMIT_PEERS) {
            return err_set(err, ERR_INVALID_PARAMETER, "--nodes names more than %d nodes",
                           LIMIT_PEERS);
        }
        (void)snprintf(self->nodes[self->n_nodes], LIMIT_ADDRESS + 1, "%.*s", (int)len, text);
        if (len > LIMIT_ADDRESS || !member_address_split(self->nodes[self->n_nodes], host, port)) {
            return err_set(err, ERR_INVALID_PARAMETER, "--nodes: '%s' is not HOST:PEERPORT",
                           self->nodes[self->n_nodes]);
        }
        self->n_nodes++;
        text += len;
    } while (*text++ == ',');
    return OK;
}

static enum errc find_self(struct preparation *self, struct err *err) {
    char own[LIMIT_ADDRESS + 1];
    struct member_address address;
    const enum errc code = local_node_address(&self->node, false, own, err);

    if (code != OK) {
        return code;
    }
    if (member_address_parse(own, &address) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[raft] listen must be set, so that other nodes can reach this node");
    }
    for (size_t i = 0; i < self->n_nodes; i++) {
        if (strcmp(self->nodes[i], address.peer) == 0) {
            self->may_found = i == 0 && self->options->record != NULL;
            return OK;
        }
    }
    return err_set(err, ERR_INVALID_PARAMETER, "--nodes does not name this node, which is at %s",
                   address.peer);
}

/* --- the data folder --- */

static int close_one(const char *path, const struct stat *st, int kind, struct FTW *at) {
    const bool is_ours = (kind == FTW_F || kind == FTW_DP) && st->st_uid == geteuid();

    return is_ours ? chmod(path, st->st_mode & S_IRWXU) : 0;
}

/* Creates the data folder and makes its files private. Kubernetes may have made all files of the
 * volume accessible to the pod's group (fsGroup), and the server refuses key files with such
 * permissions. The folder's own mode is changed last, so that an interrupted walk is repeated at
 * the next start. */
static enum errc make_data(const char *data, struct err *err) {
    struct stat st;
    const enum errc code = folder_make(data, err);

    if (code == OK && stat(data, &st) == 0 && (st.st_mode & S_IRWXG) != 0 &&
        nftw(data, close_one, WALK_FILES, FTW_DEPTH | FTW_PHYS) != 0) {
        return err_set(err, ERR_IO, "cannot remove the group's permissions from %s: %s", data,
                       strerror(errno));
    }
    return code;
}

/* Reads the node's id from its certificate. Returns ERR_UNAVAILABLE if the certificate is missing,
 * because it may be issued after the node has started. */
static enum errc learn_id(struct local_node *node, struct err *err) {
    const struct config *config = node->config;
    struct tls_name name;
    enum errc code;

    if (access(config->peer_cert, F_OK) != 0) {
        return err_set(err, ERR_UNAVAILABLE, "the certificate %s is not there yet",
                       config->peer_cert);
    }
    code = tls_cert_name(config->peer_cert, &name, err);
    if (code == OK && (name.node == 0 || strcmp(name.region, config->region) != 0)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s names no node of region %s: the certificate must have the DNS names "
                       "%s.redoubt and ID.%s.redoubt",
                       config->peer_cert, config->region, config->region, config->region);
    }
    if (code == OK) {
        code = node_identity_restore(config->data, name.node, err);
    }
    if (code == OK) {
        code = node_identity_load(config->data, &node->id, err);
    }
    if (code == OK && node->id != name.node) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s is the data folder of node %016" PRIx64 ", but %s names node "
                       "%016" PRIx64,
                       config->data, node->id, config->peer_cert, name.node);
    }
    return code;
}

static bool has_store_folder(const struct local_node *node) {
    char path[PATH_MAX];

    return local_node_store_path(node, path, NULL) != OK || access(path, F_OK) == 0;
}

/* Sets *ret if the node has an initialized store. A server that was started on an empty folder
 * leaves an uninitialized store behind, which is treated as no store. */
static enum errc has_store(const struct local_node *node, bool *ret, struct err *err) {
    char path[PATH_MAX];
    struct engine *engine = NULL;
    bool was_switched = false;
    enum errc code = local_node_store_path(node, path, err);

    *ret = false;
    if (code == OK) {
        code = store_switch(node->config->data, &was_switched, err);
    }
    if (code != OK || (access(path, F_OK) != 0 && errno == ENOENT)) {
        return code;
    }
    code = local_node_open_store(node, &engine, err);
    if (code == OK) {
        code = node_has_beginning(engine, ret, err);
    }
    engine_close(engine);
    return code;
}

/* Refuses a store of another generation, because a lost site's volume must not join the site that
 * replaced it. The file `generation` in the data folder is written before the store is created. A
 * missing file means generation 0. */
static enum errc check_generation(const struct preparation *self, bool is_stored, struct err *err) {
    const struct config *config = self->node.config;
    const uint64_t wanted = self->options->generation;
    AUTO(secret_fini) struct secret line = {NULL, 0};
    char path[PATH_MAX], text[32];
    const enum errc code = folder_path(path, config->data, "generation", NULL, err);
    const uint64_t kept = code == OK && text_line_read(path, sizeof(text), &line, NULL) == OK
                              ? strtoull((const char *)line.data, NULL, 10)
                              : 0;

    if (wanted != 0 && tls_cert_generation(config->peer_cert) != wanted) {
        return err_set(err, ERR_UNAVAILABLE, "the certificate %s lacks generation %" PRIu64,
                       config->peer_cert, wanted);
    }
    if (code != OK || kept == wanted) {
        return code;
    }
    if (is_stored) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this node's store is of generation %" PRIu64 ", not %" PRIu64 ". %s", kept,
                       wanted,
                       kept > wanted ? "Set the region's generation again"
                                     : "Delete the volume, because its site was replaced");
    }
    (void)snprintf(text, sizeof(text), "%" PRIu64 "\n", wanted);
    return key_file_replace(path, KEY_FILE_PUBLIC, text, strlen(text), err);
}

/* --- founding --- */

/* The successor of a lost site serves nothing until the home of the identities has answered. */
static enum errc note_replacement(const struct config *config, struct err *err) {
    if (config->is_witness) {
        return OK;
    }
    if (config->identity_home[0] == '\0' || strcmp(config->identity_home, config->region) == 0) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "--generation needs another region in [identity] home");
    }
    return doubt_note_loss(config->data, config->region, config->identity_home, err);
}

static void make_attempt(char out[FOUNDING_ATTEMPT + 1]) {
    uint8_t raw[FOUNDING_ATTEMPT / 2];

    world_random(world_system(), raw, sizeof(raw));
    hex_encode(raw, sizeof(raw), out);
}

/* The attempt id is saved before the founding record is written, so that an interrupted founding
 * can resume with the same id. */
static enum errc keep_attempt(const char *path, char out[FOUNDING_ATTEMPT + 1], struct err *err) {
    struct secret line = {NULL, 0};
    const bool is_kept = text_line_read(path, FOUNDING_ATTEMPT + 1, &line, err) == OK &&
                         line.len == FOUNDING_ATTEMPT &&
                         strspn((const char *)line.data, "0123456789abcdef") == FOUNDING_ATTEMPT;

    if (is_kept) {
        memcpy(out, line.data, FOUNDING_ATTEMPT + 1);
    } else {
        make_attempt(out);
    }
    secret_fini(&line);
    return is_kept ? OK : key_file_replace(path, KEY_FILE_PUBLIC, out, FOUNDING_ATTEMPT, err);
}

static enum errc found(struct preparation *self, struct err *err) {
    char attempt[FOUNDING_ATTEMPT + 1];
    enum errc code = keep_attempt(self->attempt_path, attempt, err);

    if (code == OK) {
        code = founding_record_claim(self->options->record, attempt, err);
    }
    if (code == ERR_RESOURCE_EXISTS) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this node has no store and no other node answers, but %s says that the "
                       "region was founded before. Start the other nodes, restore a backup, or "
                       "replace the site after `redoubt region retire`. To "
                       "begin an empty region, delete that record",
                       self->options->record);
    }
    if (code == OK && self->options->generation != 0) {
        code = note_replacement(self->node.config, err);
    }
    if (code == OK) {
        code = local_node_bootstrap(&self->node, NULL, err);
    }
    if (code == OK) {
        print(stdout, "Node %016" PRIx64 " has founded region %s.\n", self->node.id,
              self->node.config->region);
    }
    return code;
}

/* Writes the founding record (founding_record.h) if it is missing. That happens after a region was
 * restored from a backup, or its volumes were moved. A failure is not fatal, because the node
 * already has a store. */
static void renew_record(const struct preparation *self) {
    char attempt[FOUNDING_ATTEMPT + 1];
    struct err err;
    enum errc code;

    make_attempt(attempt);
    code = founding_record_claim(self->options->record, attempt, &err);
    if (code != OK && code != ERR_RESOURCE_EXISTS) {
        print(stderr, "redoubt: cannot check the founding record: %s\n", err.message);
    }
}

/* --- joining --- */

/* Returns whether a node responds at `address`. A node with a certificate from another CA is
 * treated as responding, so that this node does not found a second region beside it. */
static bool answers(const struct local_node *node, const char *address) {
    struct join_call call = {.address = address,
                             .region = node->config->region,
                             .ca_path = node->config->peer_ca,
                             .method = "GET",
                             .path = "/v1/ca",
                             .timeout_ms = PROBE_MS};
    struct err err;
    const enum errc code = join_call_run(&call, &err);

    buf_fini(&call.answer);
    return code == OK || code == ERR_ACCESS_DENIED;
}

/* Returns the address of a node that responds, or NULL. Successive calls rotate through the nodes,
 * because a node that is cut off from the leader responds but cannot admit a member. */
static const char *find_node(struct preparation *self) {
    for (size_t i = 0; i < self->n_nodes; i++) {
        const char *address = self->nodes[self->next];
        self->next = (self->next + 1) % self->n_nodes;
        if (answers(&self->node, address)) {
            return address;
        }
    }
    return NULL;
}

static void print_moved(const char *place) {
    print(stdout, "An uninitialized store was moved to %s.\n", place);
}

static enum errc join(const struct local_node *node, const char *address, struct err *err) {
    struct err why;

    if (join_again(node, address, print_moved, &why) != OK) {
        return err_set(err, ERR_UNAVAILABLE, "this node could not join its region: %s",
                       why.message);
    }
    print(stdout, "Node %016" PRIx64 " has joined region %s. It votes when it has the data.\n",
          node->id, node->config->region);
    return OK;
}

/* --- the rounds --- */

/* Returns ERR_UNAVAILABLE if a later round may succeed. */
static enum errc prepare(struct preparation *self, struct err *err) {
    struct local_node *node = &self->node;
    const char *address;
    bool is_stored = false;
    /* Save the node's id before waiting for the file `options->hold` to disappear. Otherwise a
     * command that an operator runs during the wait would give the node a random id. */
    enum errc code = learn_id(node, err);

    if (self->options->hold != NULL && access(self->options->hold, F_OK) == 0) {
        if (code == OK) {
            (void)!check_generation(self, has_store_folder(node), err); /* a restore may follow */
        }
        return err_set(err, ERR_UNAVAILABLE, "this node is held while %s exists",
                       self->options->hold);
    }
    if (code == OK) {
        code = has_store(node, &is_stored, err);
    }
    code = code == OK ? check_generation(self, is_stored, err) : code;
    if (code != OK) {
        return code;
    }
    if (is_stored) {
        print(stdout, "Node %016" PRIx64 " of region %s has its store.\n", node->id,
              node->config->region);
        return OK;
    }
    address = find_node(self);
    if (address != NULL) {
        return join(node, address, err);
    }
    return self->may_found ? found(self, err)
                           : err_set(err, ERR_UNAVAILABLE,
                                     "this node has no store, and no node of region %s answers",
                                     node->config->region);
}

/* SIGTERM and SIGINT are blocked and polled between attempts. Their default action would not work,
 * because PID 1 of a container ignores signals for which it has no handler. */
static enum errc prepare_until_done(struct preparation *self, struct err *err) {
    const struct timespec pause = {.tv_sec = PAUSE_S};
    struct err said = {.code = OK};
    sigset_t signals;
    enum errc code;

    CHECK(sigemptyset(&signals) == 0 && sigaddset(&signals, SIGTERM) == 0 &&
          sigaddset(&signals, SIGINT) == 0 && pthread_sigmask(SIG_BLOCK, &signals, NULL) == 0);
    while ((code = prepare(self, err)) == ERR_UNAVAILABLE) {
        if (strcmp(said.message, err->message) != 0) {
            print(stdout, "Waiting: %s.\n", err->message);
            said = *err;
        }
        if (sigtimedwait(&signals, NULL, &pause) > 0) {
            return err_set(err, ERR_UNAVAILABLE, "interrupted before the node had a store");
        }
    }
    return code;
}

enum errc node_prepare(const struct config *config, const struct prepare_options *options,
                       struct err *err) {
    struct preparation self = {.node.config = config, .options = options};
    enum errc code = read_nodes(&self, options->nodes, err);

    /* A new claim has the size of the StatefulSet's template. The next upgrade tries again. */
    if (code == OK && options->claim != NULL && kubernetes_claim_grow(options->claim, err) != OK) {
        print(stderr, "redoubt: cannot enlarge the volume: %s\n", err->message);
    }
    code = code == OK ? find_self(&self, err) : code;
    code = code == OK ? local_node_check_stopped(&self.node, err) : code;
    code = code == OK ? make_data(config->data, err) : code;
    code = code == OK ? folder_path(self.attempt_path, config->data, "founding", NULL, err) : code;
    code = code == OK ? prepare_until_done(&self, err) : code;
    if (code != OK || !self.may_found) {
        return code;
    }
    renew_record(&self);
    /* Delete the saved attempt id. If it were kept and the node later lost its store, the id would
     * match the founding record, and the node would found the region a second time. */
    if (unlink(self.attempt_path) != 0 && errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot remove %s: %s", self.attempt_path, strerror(errno));
    }
    return folder_sync(config->data, err);
}
