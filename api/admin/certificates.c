/* Signs the successor of a node's certificate (docs/certificates.md). Only a node that has the
 * authority's key can do this, and server/renewal.c looks for such a node.
 *
 * The caller must still be a member of its region. The successor has the identity of the old
 * certificate. A certificate for the API may also get the names in [api] tls_names and
 * public_url. */
#include "api/admin/admin.h"
#include "api/rekey_order.h"
#include "api/shared_settings.h"
#include "api/status/overview.h"
#include "base/folder.h"
#include "base/log.h"
#include "base/node_id.h"
#include "crypto/tls/tls_hosts.h"
#include "crypto/tls/tls_renewal.h"
#include "net/public_urls.h"

#include <inttypes.h>

#define IN(X)                                                                                      \
    IN_TEXT(X, certificate, F_REQ | F_UNTOLD, TLS_RENEWAL_TEXT)                                    \
    IN_TEXT(X, request, F_REQ | F_UNTOLD, TLS_RENEWAL_TEXT)                                        \
    IN_TEXT(X, proof, F_REQ | F_UNTOLD, TLS_RENEWAL_TEXT) IN_TEXT(X, hosts, F_NONE, TLS_HOSTS_MAX)
#define OUT(X) OUT_MEMBER(X, STR, certificate)
OP_IN(IN)
OP_OUT(OUT)

struct renewal {
    struct tls_facts former;
    struct overview_region report; /* the caller's region, if that is another one */
};

static void renewal_fini(void *renewal) {
    overview_region_fini(&((struct renewal *)renewal)->report);
}

static bool is_from_own_region(const struct task *task) {
    return strcmp(task->peer_region, task->service->region) == 0;
}

static bool is_from_witness(const struct task *task) {
    return peer_regions_have_witness(task->service->regions, task->peer_region);
}

static enum errc sign(struct task *task) {
    const struct in *in = task->in;
    const struct tls_name *name = &((struct renewal *)task->work)->former.name;
    const struct tls_order order = {.ca_cert_path = task->service->peer_ca,
                                    .ca_key_path = task->service->peer_ca_key,
                                    .region = task->peer_region,
                                    .node = name->node,
                                    .is_witness = name->is_witness,
                                    .generation = name->generation,
                                    .hosts = name->region[0] == '\0' ? in->hosts : NULL};
    AUTO(buf_fini) struct buf pem;
    struct err why = {.message = "the setting [peer] ca_key was removed"};

    buf_init(&pem, TLS_RENEWAL_TEXT);
    if (order.ca_key_path == NULL || tls_request_sign(&order, (const uint8_t *)in->request,
                                                      strlen(in->request), &pem, &why) != OK) {
        return err_set(task->err, ERR_UNAVAILABLE, "Cannot issue the certificate: %.900s",
                       why.message);
    }
    ((struct out *)task->out)->certificate = task_keep_text(task, &pem);
    LOG_INFO("admin.certificate_signed", F_STR("region", task->peer_region),
             F_NODE("node", task->peer_node), F_STR("hosts", order.hosts != NULL ? in->hosts : ""));
    return op_done(task->context);
}

static enum errc refuse_stranger(struct task *task) {
    return err_set(task->err, ERR_ACCESS_DENIED, "Node %016" PRIx64 " is not a member of %s.",
                   task->peer_node, task->peer_region);
}

/* A removed node knows no leader, so its own report does not count. */
static enum errc region_answered(struct task *task) {
    struct overview_region *report = &((struct renewal *)task->work)->report;

    if (!task_call_read(task->call, &overview_region_json, report) || report->leader == 0) {
        return err_set(task->err, ERR_UNAVAILABLE, "No leader of %s has confirmed its members.",
                       task->peer_region);
    }
    for (size_t i = 0; i < report->n_nodes; i++) {
        if (report->nodes[i].id == task->peer_node) {
            return sign(task);
        }
    }
    return refuse_stranger(task);
}

/* A certificate that names no node belongs to the region, which the listener has found to be a
 * peer. */
static enum errc check_member(struct task *task) {
    const struct task_call call = {
        .region = task->peer_region, .op = &op_admin_read_region_status, .may_be_to_witness = true};

    if (is_from_own_region(task)) {
        return node_status_member(task_status(task), task->peer_node) != NULL
                   ? sign(task)
                   : refuse_stranger(task);
    }
    return task->peer_node != 0 ? task_call(task, &call, region_answered) : sign(task);
}

/* An isolated region gets no new name, because it could pose as the deployment's balancer. */
static enum errc check_hosts(struct task *task, struct tls_facts *former) {
    const struct in *in = task->in;
    AUTO(shared_settings_fini) struct shared_settings settings;
    const enum errc code = shared_settings_read(task->view, task->peer_region, &settings);
    char names[TLS_HOSTS_MAX + 1] = "";
    const char *own_names = task->service->tls_names;
    const char *rest = in->hosts, *host;
    size_t len;

    if (is_from_own_region(task) || service_shares_identities(task->service, task->peer_region)) {
        public_hosts_add(shared_settings_find(&settings, SETTING_PUBLIC_URL),
                         shared_settings_find(&settings, SETTING_TLS_NAMES), names);
    }
    own_names = own_names != NULL && is_from_own_region(task) ? own_names : "";
    while (code == OK && tls_hosts_next(&rest, &host, &len)) {
        if (!tls_hosts_have(former->hosts, host, len) && !tls_hosts_have(names, host, len) &&
            !tls_hosts_have(own_names, host, len)) {
            return err_set(task->err, ERR_ACCESS_DENIED,
                           "The signing node does not have %.*s in [api] tls_names. Store the name "
                           "with `redoubt config set`.",
                           (int)len, host);
        }
    }
    return code;
}

/* While the authority is replaced, a former one still vouches for the names of an API. The caller's
 * own certificate is pinned then. */
static enum errc verify_former(struct task *task, struct tls_facts *ret) {
    const struct rekey_progress progress = rekey_board_read(task->service->rekey);
    const struct in *in = task->in;
    char path[PATH_MAX];

    if (rekey_is_open(&progress) &&
        folder_path(path, task->service->data, REKEY_CLIENTS_FILE, NULL, NULL) == OK &&
        tls_renewal_verify(path, in->certificate, in->request, in->proof, ret, NULL) == OK &&
        ret->name.region[0] == '\0') {
        return OK;
    }
    return tls_renewal_verify(task->service->peer_ca, in->certificate, in->request, in->proof, ret,
                              task->err);
}

static enum errc renew(struct task *task) {
    struct renewal *renewal = task_work_new(task, sizeof(*renewal), renewal_fini);

    if (renewal == NULL) {
        return ERR_NO_MEMORY;
    }
    const struct tls_name *name = &renewal->former.name;
    enum errc code = verify_former(task, &renewal->former);

    if (code != OK) {
        return code;
    }
    if (name->region[0] == '\0'
            ? is_from_witness(task)
            : strcmp(name->region, task->peer_region) != 0 || name->node != task->peer_node ||
                  name->is_witness != is_from_witness(task) ||
                  name->generation != task->peer_generation) {
        return err_set(task->err, ERR_ACCESS_DENIED, "A node can renew only its own certificates.");
    }
    code = name->region[0] == '\0' ? check_hosts(task, &renewal->former) : OK;
    return code == OK ? check_member(task) : code;
}

static void record_caller(struct task *task) {
    task->record.identity = arena_printf(
        task->arena, "{\"type\":\"Node\",\"principalId\":\"%016" PRIx64 "\",\"region\":\"%s\"}",
        task->peer_node, task->peer_region);
}

/* Most nodes have no key, and are asked all the same. That leaves no record. */
static enum errc check_renewal(struct task *task) {
    record_caller(task);
    if (task->service->peer_ca_key == NULL) {
        task->record.is_quiet = task->record.is_skipped = true;
        return err_set(task->err, ERR_RESOURCE_NOT_FOUND, "This node signs no certificates.");
    }
    return op_done(task->context);
}

const struct op op_admin_renew_certificate = {
    ADMIN_OP(WRITE, "RenewCertificate", "POST /v1/certificates/renew", VIA_PEER),
    .summary = "Sign the successor of the calling node's certificate, if this node has the "
               "authority's key",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.check = check_renewal,
    .admin.run = renew,
};

/* A node cannot open a connection with an expired certificate, so it proves in the request that it
 * has that certificate's key. Anybody can call, so a refusal is neither audited nor logged. The
 * region may have no leader, and this node's own list of members has to do. */
static enum errc revive(struct task *task) {
    const struct service *service = task->service;
    const struct in *in = task->in;
    struct renewal *renewal = task_work_new(task, sizeof(*renewal), renewal_fini);

    if (renewal == NULL) {
        return ERR_NO_MEMORY;
    }
    const struct tls_name *name = &renewal->former.name;
    const enum errc code = tls_renewal_verify(service->peer_ca, in->certificate, in->request,
                                              in->proof, &renewal->former, task->err);
    if (code != OK || strcmp(name->region, service->region) != 0 || name->is_witness ||
        name->generation != service->generation ||
        renewal->former.ends_s > world_wall_ms(world_system()) / 1000 ||
        node_status_member(task_status(task), name->node) == NULL) {
        task->record.is_quiet = task->record.is_skipped = true;
        return err_set(
            task->err, ERR_ACCESS_DENIED,
            "Only a member of %s whose certificate has expired gets a new one in this way.",
            service->region);
    }
    task->peer_region = service->region;
    task->peer_node = name->node;
    record_caller(task);
    return sign(task);
}

const struct op op_admin_revive_certificate = {
    ADMIN_OP(WRITE, "ReviveCertificate", "POST /v1/certificates/revive", VIA_PEER),
    .summary = "Sign the successor of a member's expired certificate, if this node has the "
               "authority's key",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.check = check_renewal,
    .admin.run = revive,
};
