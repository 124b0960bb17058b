/* `redoubt node prepare`: gives a node its beginning without an operator, before each start of its
 * server. The node is the one that its certificate names.
 *
 *   it has a store                 the store stays as it is
 *   a node of the region answers   it joins as a learner, also when it was a voter before
 *   it is the first of --nodes     it founds the region, unless the record says that this was done
 *   else                           it waits, says why, and looks again
 *
 * Only the record keeps a node from founding the region again: silence of the other nodes proves
 * nothing. Every step may be cut short and repeated. */
#include "server/cli/node_cli.h"
#include "server/cli/node_cli_internal.h"

#include "base/bytes.h"
#include "base/folder.h"
#include "base/print.h"
#include "base/text_file.h"
#include "base/world.h"
#include "cluster/raft/bootstrap.h"
#include "cluster/raft/join_client.h"
#include "cluster/raft/transport/member.h"
#include "crypto/key_file.h"
#include "crypto/tls/tls.h"
#include "server/node/founding_record.h"
#include "server/config/node_identity.h"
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
    struct node_cli cli;
    const char *record, *hold; /* NULL: not given */
    char nodes[LIMIT_PEERS][LIMIT_ADDRESS + 1];
    size_t n_nodes;
    size_t next;                 /* of the nodes: the one that is asked first in the next round */
    bool may_found;              /* this node is the first of them, and there is a record */
    char attempt_path[PATH_MAX]; /* of an attempt to found the region that has not ended */
};

/* --- the options --- */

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
    const enum errc code = node_cli_own_address(&self->cli, false, own, err);

    if (code != OK) {
        return code;
    }
    if (member_address_parse(own, &address) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "[raft] listen must be given: other nodes have to reach this one");
    }
    for (size_t i = 0; i < self->n_nodes; i++) {
        if (strcmp(self->nodes[i], address.peer) == 0) {
            self->may_found = i == 0 && self->record != NULL;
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

/* Kubernetes opens all files of a volume to the pod's group when it finds the volume's root with
 * another group, and the server refuses keys that are open. The folder itself is closed last. */
static enum errc make_data(const char *data, struct err *err) {
    struct stat st;
    const enum errc code = folder_make(data, err);

    if (code == OK && stat(data, &st) == 0 && (st.st_mode & S_IRWXG) != 0 &&
        nftw(data, close_one, WALK_FILES, FTW_DEPTH | FTW_PHYS) != 0) {
        return err_set(err, ERR_IO, "cannot close %s to its group: %s", data, strerror(errno));
    }
    return code;
}

/* The certificate may be issued after the node has started. */
static enum errc learn_id(struct node_cli *cli, struct err *err) {
    const struct config *config = cli->config;
    struct tls_name name;
    enum errc code;

    if (access(config->peer_cert, F_OK) != 0) {
        return err_set(err, ERR_UNAVAILABLE, "the certificate %s is not there yet",
                       config->peer_cert);
    }
    code = tls_cert_name(config->peer_cert, &name, err);
    if (code == OK && (name.node == 0 || strcmp(name.region, config->region) != 0)) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s names no node of region %s: it needs the names %s.redoubt and "
                       "ID.%s.redoubt",
                       config->peer_cert, config->region, config->region, config->region);
    }
    if (code == OK) {
        code = node_identity_restore(config->data, name.node, err);
    }
    if (code == OK) {
        code = node_identity_load(config->data, &cli->id, err);
    }
    if (code == OK && cli->id != name.node) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "%s is the data folder of node %016" PRIx64 ", but %s names node "
                       "%016" PRIx64,
                       config->data, cli->id, config->peer_cert, name.node);
    }
    return code;
}

/* A server that was started on an empty folder leaves a store without a beginning. */
static enum errc has_store(const struct node_cli *cli, bool *ret, struct err *err) {
    char path[PATH_MAX];
    struct engine *engine = NULL;
    bool was_switched = false;
    enum errc code = node_cli_store_path(cli, path, err);

    *ret = false;
    if (code == OK) {
        code = store_switch(cli->config->data, &was_switched, err);
    }
    if (code != OK || (access(path, F_OK) != 0 && errno == ENOENT)) {
        return code;
    }
    code = node_cli_open_store(cli, &engine, err);
    if (code == OK) {
        code = node_has_beginning(engine, ret, err);
    }
    engine_close(engine);
    return code;
}

/* --- founding --- */

static void make_attempt(char out[FOUNDING_ATTEMPT + 1]) {
    uint8_t raw[FOUNDING_ATTEMPT / 2];

    world_random(world_system(), raw, sizeof(raw));
    hex_encode(raw, sizeof(raw), out);
}

/* On disk before the record names it, so that a founding that is cut short can go on. */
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
        code = founding_record_claim(self->record, attempt, err);
    }
    if (code == ERR_RESOURCE_EXISTS) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this node has no store and no other node answers, but %s says that the "
                       "region was founded before. Start the other nodes, or restore a backup. To "
                       "begin an empty region, delete that record",
                       self->record);
    }
    if (code == OK) {
        code = node_cli_bootstrap_store(&self->cli, err);
    }
    if (code == OK) {
        print(stdout, "Node %016" PRIx64 " has founded region %s.\n", self->cli.id,
              self->cli.config->region);
    }
    return code;
}

/* A region that came from a backup, or moved here with its volumes, gets its record too. A node
 * that has its beginning starts even when that fails. */
static void renew_record(const struct preparation *self) {
    char attempt[FOUNDING_ATTEMPT + 1];
    struct err err;
    enum errc code;

    make_attempt(attempt);
    code = founding_record_claim(self->record, attempt, &err);
    if (code != OK && code != ERR_RESOURCE_EXISTS) {
        print(stderr, "redoubt: the record of the founding is not checked: %s\n", err.message);
    }
}

/* --- joining --- */

/* Anything but silence counts: a node with another authority is a reason to stop and look. */
static bool answers(const struct node_cli *cli, const char *address) {
    struct join_call call = {.address = address,
                             .region = cli->config->region,
                             .ca_path = cli->config->peer_ca,
                             .method = "GET",
                             .path = "/v1/ca",
                             .timeout_ms = PROBE_MS};
    struct err err;
    const enum errc code = join_call_run(&call, &err);

    buf_fini(&call.answer);
    return code == OK || code == ERR_ACCESS_DENIED;
}

/* In turn, so that a node that is cut off from the leader is not asked for ever. NULL: none. */
static const char *find_node(struct preparation *self) {
    for (size_t i = 0; i < self->n_nodes; i++) {
        const char *address = self->nodes[self->next];
        self->next = (self->next + 1) % self->n_nodes;
        if (answers(&self->cli, address)) {
            return address;
        }
    }
    return NULL;
}

static void print_moved(const char *place) {
    print(stdout, "A store that never had a beginning is now %s.\n", place);
}

static enum errc join(struct node_cli *cli, struct err *err) {
    struct err why;

    cli->moved_cb = print_moved;
    if (node_cli_rebuild_store(cli, &why) != OK) {
        return err_set(err, ERR_UNAVAILABLE, "the region does not take this node in: %s",
                       why.message);
    }
    print(stdout, "Node %016" PRIx64 " has joined region %s. It votes when it has the data.\n",
          cli->id, cli->config->region);
    return OK;
}

/* --- the rounds --- */

/* ERR_UNAVAILABLE: the next round may do better. */
static enum errc prepare(struct preparation *self, struct err *err) {
    struct node_cli *cli = &self->cli;
    bool is_stored = false;
    /* First, because a command that somebody runs while the node is held would invent an id. */
    enum errc code = learn_id(cli, err);

    if (self->hold != NULL && access(self->hold, F_OK) == 0) {
        return err_set(err, ERR_UNAVAILABLE, "this node is held while %s exists", self->hold);
    }
    if (code == OK) {
        code = has_store(cli, &is_stored, err);
    }
    if (code != OK) {
        return code;
    }
    if (is_stored) {
        print(stdout, "Node %016" PRIx64 " of region %s has its store.\n", cli->id,
              cli->config->region);
        return OK;
    }
    cli->address = find_node(self);
    if (cli->address != NULL) {
        return join(cli, err);
    }
    return self->may_found ? found(self, err)
                           : err_set(err, ERR_UNAVAILABLE,
                                     "this node has no store, and no node of region %s answers",
                                     cli->config->region);
}

/* Signals are taken between rounds: as process 1 of a container it would ignore them otherwise. */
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
            return err_set(err, ERR_UNAVAILABLE, "stopped before the node had its beginning");
        }
    }
    return code;
}

static enum errc run(struct preparation *self, const char *nodes, struct err *err) {
    struct node_cli *cli = &self->cli;
    enum errc code = read_nodes(self, nodes, err);

    code = code == OK ? config_load(cli->config_path, &cli->config, err) : code;
    code = code == OK ? find_self(self, err) : code;
    code = code == OK ? node_cli_must_not_run(cli, err) : code;
    code = code == OK ? make_data(cli->config->data, err) : code;
    if (code == OK) {
        code = folder_path(self->attempt_path, cli->config->data, "founding", NULL, err);
    }
    code = code == OK ? prepare_until_done(self, err) : code;
    if (code != OK || !self->may_found) {
        return code;
    }
    renew_record(self);
    /* With its attempt, a node that loses only its store would found the region again. */
    if (unlink(self->attempt_path) != 0 && errno != ENOENT) {
        return err_set(err, ERR_IO, "cannot remove %s: %s", self->attempt_path, strerror(errno));
    }
    return folder_sync(cli->config->data, err);
}

int node_cli_prepare(const char *name, int argc, char **argv) {
    struct preparation self = {.cli.verb = name};
    const char *nodes = NULL;
    const struct option_slot slots[] = {
        {"config", &self.cli.config_path, OPTION_NEEDED},
        {"nodes", &nodes, OPTION_NEEDED},
        {"record", &self.record, OPTION_FREE},
        {"hold", &self.hold, OPTION_FREE},
    };
    struct err err;
    int status;

    if (!read_options(argc, argv, slots, ARRAY_LEN(slots))) {
        return CLI_USAGE;
    }
    status = cli_end(run(&self, nodes, &err), &err);
    if (self.cli.config != NULL) {
        status = cli_hand_over(self.cli.config->data, status);
    }
    config_free(self.cli.config);
    return status;
}
