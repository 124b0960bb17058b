/* CheckCertificate tells `redoubt certificate install` whether this node may present a certificate
 * to clients, and later whether the node does so. InstallCertificate makes the same check, and
 * writes the audit record of the change. The command then replaces the files, because the server
 * may not write to them. */
#include "api/admin/admin.h"
#include "api/admin/endpoint_guard.h"
#include "api/machine_lag.h"
#include "crypto/tls/tls_hosts.h"

#define IN(X) IN_TEXT(X, certificate, F_REQ | F_UNTOLD, TLS_CHAIN_TEXT) IN_HOW(X, F_NONE)
/* "reached_ms" is the time since a balancer has last reached the node. "reached_since" says whether
 * that was after the node took its present certificate. */
#define OUT(X)                                                                                     \
    OUT_MEMBER(X, BOOL, in_use) OUT_MEMBER(X, INT, reached_ms) OUT_MEMBER(X, BOOL, reached_since)
OP_IN(IN)
OP_OUT(OUT)

struct candidate {
    const struct public_endpoint *endpoint;
    const char *chain;
    char id[AUTHORITY_ID + 1]; /* identifies the authority that vouches for the chain */
    bool has_other_authority;
    char lost_url[PUBLIC_URL]; /* the node's own URL, if the chain lacks its host; or "" */
};

static bool would_refuse(const void *arg, const Redoubt__Machine *machine) {
    const struct candidate *candidate = arg;
    const char *urls = candidate->endpoint->urls;
    struct public_url url;

    if (candidate->has_other_authority && !machine_trusts(machine, candidate->id)) {
        return true;
    }
    /* A machine that knows a public URL does not need the node's own URL. */
    while (machine->endpoints != NULL && public_urls_next(&urls, &url)) {
        if (tls_hosts_have(machine->endpoints, url.text, strlen(url.text))) {
            return false;
        }
    }
    return candidate->lost_url[0] != '\0' &&
           (machine->endpoints == NULL ||
            tls_hosts_have(machine->endpoints, candidate->lost_url, strlen(candidate->lost_url)));
}

static enum errc check_machines(struct task *task, struct candidate *candidate) {
    const struct public_endpoint *endpoint = candidate->endpoint;
    char id[AUTHORITY_ID + 1], machines[MACHINE_TALLY_TEXT];
    struct machine_tally tally = {.n = 0};
    struct public_report report;
    struct public_url url;

    endpoint_board_read_report(task->service->endpoint, &report);
    /* A node that is out of service has no clients to lose. */
    if (candidate->id[0] == '\0' || report.refusal[0] != '\0') {
        return OK;
    }
    candidate->has_other_authority =
        tls_chain_verify(endpoint->chain, endpoint->authorities, id, NULL) != OK ||
        strcmp(id, candidate->id) != 0;
    if (public_url_read(report.node_url, strlen(report.node_url), &url) &&
        tls_chain_has_host(endpoint->chain, url.host) &&
        !tls_chain_has_host(candidate->chain, url.host)) {
        memcpy(candidate->lost_url, url.text, sizeof(url.text));
    }
    const enum errc code =
        machines_count(task->view, task->context->now_ms, would_refuse, candidate, &tally);

    return code == OK && tally.n > 0
               ? err_set(task->err, ERR_INVALID_REQUEST,
                         "The certificate may be refused by %s, for its authority%s%s. Wait until "
                         "`redoubt machine list` shows each machine as current. To lock such "
                         "machines out, add --" HOW_ACCEPT_LOCKOUT ".",
                         machine_tally_text(&tally, machines),
                         candidate->lost_url[0] != '\0' ? " or because it does not cover " : "",
                         candidate->lost_url)
               : code;
}

/* If `how` is "progress", the caller has replaced the files and is waiting. The node then reloads
 * them without its usual delay. */
static enum errc check_certificate(struct task *task) {
    const struct in *in = task->in;
    struct endpoint_board *board = task->service->endpoint;
    struct candidate candidate = {.endpoint = admin_public_endpoint(task),
                                  .chain = in->certificate};
    struct out *out = task->out;
    struct err why;
    const enum errc code = admin_check_how(task, in->how, "progress " HOW_ACCEPT_LOCKOUT);

    if (code != OK || candidate.endpoint == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (board == NULL || candidate.endpoint->chain[0] == '\0') {
        return err_set(
            task->err, ERR_INVALID_REQUEST,
            "This node's API has no TLS. Set [api] tls_cert and tls_key in its file, and "
            "restart it.");
    }
    const uint64_t reached_ms = board->reached_ms;

    out->in_use = op_bool(strcmp(candidate.endpoint->chain, in->certificate) == 0);
    out->reached_since = op_bool(endpoint_board_was_reached(board));
    if (reached_ms != 0) {
        out->reached_ms = op_int((int64_t)(world_mono_ms(task->service->world) - reached_ms));
    }
    if (admin_how_has(in->how, "progress")) {
        board->wants_scan = true;
        return OK;
    }
    if (public_chain_admit(candidate.endpoint, in->certificate, candidate.id, &why) != OK) {
        return err_set(task->err, ERR_INVALID_REQUEST,
                       "Clients would refuse the certificate, because %.600s. It must have the "
                       "names in " SETTING_PUBLIC_URL ", its intermediate certificates must follow "
                       "it in the file, and `redoubt authority add` must have added its root.",
                       why.message);
    }
    return admin_how_has(in->how, HOW_ACCEPT_LOCKOUT) ? OK : check_machines(task, &candidate);
}

const struct op op_admin_check_certificate = {
    ADMIN_OP(READ, "CheckCertificate", "POST /v1/certificates/check", FOR_SOCKET),
    .summary = "Check whether clients and machines would accept `certificate`, a chain in PEM, at "
               "this node's API",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = check_certificate,
};

static enum errc install_certificate(struct task *task) {
    const struct in *in = task->in;
    const struct public_endpoint *endpoint = admin_public_endpoint(task);
    char id[AUTHORITY_ID + 1], former[AUTHORITY_ID + 1];
    enum errc code = admin_check_how(task, in->how, HOW_ACCEPT_LOCKOUT);

    code = code == OK ? check_certificate(task) : code;
    if (code != OK || endpoint == NULL) {
        return code != OK ? code : ERR_NO_MEMORY;
    }
    if (!tls_chain_id(in->certificate, id) || !tls_chain_id(endpoint->chain, former)) {
        return err_set(task->err, ERR_MALFORMED, "\"certificate\" must be a chain in PEM.");
    }
    buf_printf(&task->record.results, "{\"certificate\":\"%s\",\"former\":\"%s\"}\n", id, former);
    return OK;
}

const struct op op_admin_install_certificate = {
    ADMIN_OP(WRITE, "InstallCertificate", "POST /v1/certificates/install", FOR_SOCKET),
    .summary = "Check `certificate` like CheckCertificate, and record that the caller installs it",
    .in = &in_shape,
    .out = &out_shape,
    .admin.site = RUNS_HERE,
    .admin.skips_barrier = true,
    .admin.run = install_certificate,
};
