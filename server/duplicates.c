#include "server/duplicates.h"

#include "api/peer/duplicate_endpoint.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/node_id.h"
#include "cluster/raft/transport/member.h"
#include "crypto/key_file.h"
#include "net/resolver.h"
#include "server/config/members_file.h"
#include "server/config/node_identity.h"
#include "server/subsystems.h"
#include "storage/engine/key.h"
#include "storage/lives.h"

#include <ifaddrs.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

enum {
    UNSURE_MS = 1000,    /* the interval of the queries until the peer has reached this process */
    SURE_MS = 10 * 1000, /* and afterwards */
};

/* --- the machine --- */

/* The sum does not depend on the order of the interfaces. */
static uint64_t machine_digest(const struct config *config) {
    uint64_t digest = key_hash(1, config->peer_listen, strlen(config->peer_listen));
    struct ifaddrs *interfaces = NULL;

    if (getifaddrs(&interfaces) != 0) {
        return digest;
    }
    for (const struct ifaddrs *at = interfaces; at != NULL; at = at->ifa_next) {
        union resolved_address address;

        if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET) {
            memcpy(&address, at->ifa_addr, sizeof(address.v4));
            digest += key_hash(1, &address.v4.sin_addr, sizeof(address.v4.sin_addr));
        } else if (at->ifa_addr != NULL && at->ifa_addr->sa_family == AF_INET6) {
            memcpy(&address, at->ifa_addr, sizeof(address.v6));
            digest += key_hash(1, &address.v6.sin6_addr, sizeof(address.v6.sin6_addr));
        }
    }
    freeifaddrs(interfaces);
    return digest;
}

enum machine { MACHINE_UNKNOWN, MACHINE_SAME, MACHINE_OTHER };

/* <data>/machine has the digest of the machine on which this node was last known to be no clone. It
 * only decides when and whom the node asks, so errors do not matter. */
static enum machine compare_machine(const struct config *config, bool may_replace) {
    char path[PATH_MAX], present[NODE_ID_TEXT + 1];
    struct secret saved = {.data = NULL};
    enum machine machine = MACHINE_UNKNOWN;
    struct err err;

    if (folder_path(path, config->data, "machine", NULL, &err) != OK) {
        return machine;
    }
    (void)node_id_text(machine_digest(config), present);
    if (key_file_read(path, KEY_FILE_PUBLIC, sizeof(present), &saved, &err) == OK) {
        machine = strcmp((const char *)saved.data, present) == 0 ? MACHINE_SAME : MACHINE_OTHER;
        secret_fini(&saved);
    }
    if (machine != MACHINE_SAME && may_replace &&
        key_file_replace(path, KEY_FILE_PRIVATE, present, strlen(present), &err) != OK) {
        LOG_DEBUG("server.machine_file", F_STR("error", err.message));
    }
    return machine;
}

/* --- the query --- */

struct survey {
    char peers[LIMIT_PEERS][LIMIT_REGION_NAME + 1];
    bool is_witness[LIMIT_PEERS];
    size_t n;
    bool has_moved;
};

/* This node exits if a peer calls it a clone, so it normally asks only trusted peers. It also asks
 * the witnesses if its machine's addresses have changed. */
static void add_peer(void *arg, const struct peer_region *region) {
    struct survey *survey = arg;
    const bool is_witness = peer_region_is_witness(region);

    if (peer_region_is_trusted(region) || (is_witness && survey->has_moved)) {
        survey->is_witness[survey->n] = is_witness;
        memcpy(survey->peers[survey->n++], region->name, sizeof(region->name));
    }
}

struct findings {
    struct duplicate_answer answer;
    /* There are peers, but the query has reached none. A missing answer does not count, because a
     * peer may be waiting for the former address of a node that has really moved. */
    bool is_unheard;
};

/* Asks the peers whether this process is a clone, and merges their answers. A witness's answer is
 * ignored if a trusted peer confirms that this process is the original. */
static struct findings ask_peers(struct peer_client *client, struct duplicate_query query,
                                 bool has_moved) {
    struct duplicate_answer all = {.is_copy = false};
    bool is_heard = false;
    struct peer_call *calls[LIMIT_PEERS];
    struct survey survey = {.has_moved = has_moved};
    bool is_copy_by_witness = false;

    peer_regions_each(peer_client_regions(client), add_peer, &survey);
    for (size_t i = 0; i < survey.n; i++) {
        calls[i] = duplicate_call_new(survey.peers[i], DUPLICATE_PATH, &query);
    }
    peer_client_call_all(client, calls, survey.n);
    for (size_t i = 0; i < survey.n; i++) {
        const struct duplicate_answer one = duplicate_answer_of(calls[i]);

        is_heard |= calls[i] != NULL && (calls[i]->code == OK || !calls[i]->is_unsent);
        if (survey.is_witness[i]) {
            is_copy_by_witness |= one.is_copy;
        } else {
            all.is_original |= one.is_original;
            all.is_copy |= one.is_copy;
            all.is_overtaken |= one.is_original && one.is_overtaken;
        }
        peer_call_free(calls[i]);
    }
    all.is_copy |= is_copy_by_witness && !all.is_original;
    return (struct findings){.answer = all, .is_unheard = survey.n > 0 && !is_heard};
}

/* A copy sends a second query, so that the peers and the original can name it. */
static struct findings check_node(struct peer_client *client, uint64_t node, uint64_t life,
                                  bool has_moved) {
    struct duplicate_query query = {.node = node, .process = duplicate_process_id(), .life = life};
    const struct findings found = ask_peers(client, query, has_moved);

    if (found.answer.is_copy) {
        query.is_stopping = true;
        (void)ask_peers(client, query, has_moved);
    }
    return found;
}

/* --- before the start --- */

/* A node of a larger region calls the address that its region has for it. The node's own port is
 * still closed, so any process that answers with its id is the original. */
static bool is_copy_of_member(struct peer_client *client, uint64_t node,
                              const struct members_file *members) {
    const struct duplicate_query query = {
        .node = node, .process = duplicate_process_id(), .is_stopping = true};
    struct peer_call *call = duplicate_call_new("", DUPLICATE_CHECK_PATH, &query);
    struct member_address address;

    for (size_t i = 0; call != NULL && i < members->n; i++) {
        if (members->members[i].id == node &&
            member_address_parse(members->members[i].address, &address) == OK) {
            peer_client_set_node(client, node, address.peer);
            call->node = node;
            peer_client_call_all(client, &call, 1);
            break;
        }
    }
    const bool is_copy = duplicate_answer_of(call).is_copy;

    peer_call_free(call);
    return is_copy;
}

/* The check uses a temporary peer client. The service's client would start replication, and the
 * peers would then take a clone for the region's newest incarnation. */
static struct findings check_at_start(const struct parts *parts,
                                      const struct members_file *members) {
    const struct config *config = parts->config;
    struct peer_client_options options = {.tls = certificates_peer_files(config),
                                          .peers = config->peers,
                                          .n_peers = config->n_peers,
                                          .own_region = config->region};
    struct view *view = view_new(parts->service.engine);
    struct peer_client *client = NULL;
    struct err ignored; /* the following subsystems meet the same errors, and report them */
    const bool is_ready = view != NULL &&
                          node_identity_load(config->data, &options.own_node, &ignored) == OK &&
                          peer_client_new(&options, &client, &ignored) == OK &&
                          peer_regions_read(peer_client_regions(client), view) == OK &&
                          peer_client_start(client, &ignored) == OK;
    struct findings found = {.is_unheard = false};

    if (is_ready && members->n > 1) {
        found.answer.is_copy = is_copy_of_member(client, options.own_node, members);
    } else if (is_ready) {
        found = check_node(client, options.own_node, 0, true);
    }
    view_free(view);
    peer_client_stop(client);
    return found;
}

/* Nodes that join by certificate skip the check, because their orchestrator changes their addresses
 * at every start, and runs each node only once. */
enum errc duplicates_check_start(struct parts *parts, struct err *err) {
    const struct config *config = parts->config;
    struct members_file members;
    struct err ignored;

    if (config->join_by_certificate || parts->service.test != NULL ||
        members_file_read(config->data, &members, &ignored) != OK) {
        return OK;
    }
    const enum machine machine = compare_machine(config, false);

    if (machine == MACHINE_OTHER) {
        const struct findings found = check_at_start(parts, &members);

        parts->is_copy = found.answer.is_copy;
        parts->others.may_be_clone = found.is_unheard && members.n == 1;
    }
    if (parts->is_copy) {
        return err_set(err, ERR_RESOURCE_EXISTS, DUPLICATE_REFUSAL);
    }
    /* A region's only node that has moved records its new machine when a peer has reached it. */
    if (machine == MACHINE_UNKNOWN || (machine == MACHINE_OTHER && members.n > 1)) {
        (void)compare_machine(config, true);
    }
    return OK;
}

/* --- while the node runs --- */

static uint64_t present_life(struct engine *engine) {
    struct view *view = view_new(engine);
    Redoubt__Lives *lives = NULL;
    const uint64_t life = view != NULL && view_lives(view, &lives) == OK ? lives_present(lives) : 0;

    redoubt__lives__free_unpacked(lives, NULL);
    view_free(view);
    return life;
}

void duplicates_job(struct job *job, void *arg) {
    const struct job_host *host = job_host(job);
    struct duplicate_answer answer = {.is_copy = false};
    struct parts *parts = arg;
    bool has_moved = compare_machine(parts->config, false) == MACHINE_OTHER;
    struct node_status status;

    while (!answer.is_copy && !answer.is_overtaken) {
        if (!job_sleep(job, answer.is_original ? SURE_MS : UNSURE_MS)) {
            return;
        }
        const bool was_original = answer.is_original;

        node_status(host->node, &status);
        if (status.n_members == 1) {
            const struct findings found =
                check_node(host->peers, status.id, present_life(host->engine), has_moved);

            answer = found.answer;
            parts->others.may_be_clone =
                parts->others.may_be_clone && (found.is_unheard || answer.is_copy);
        } else {
            parts->others.may_be_clone = false;
        }
        if (answer.is_original && !answer.is_copy && !was_original) {
            (void)compare_machine(parts->config, true);
            has_moved = false;
        }
    }
    if (!answer.is_copy) {
        LOG_WARN("node.overtaken",
                 F_STR("detail", "a peer has heard from a clone of this node, and refuses its "
                                 "changes. The server starts again to outrank the clone"));
    }
    parts->is_copy = answer.is_copy;
    CHECK(kill(getpid(), SIGUSR2) == 0); /* the main thread stops all subsystems */
    while (job_pause(job, SURE_MS)) {
    }
}
