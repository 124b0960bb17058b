#include "server/certificate_check.h"

#include "base/folder.h"
#include "base/iso_time.h"
#include "base/world.h"
#include "cluster/raft/transport/transport.h"
#include "crypto/tls/tls_verify.h"
#include "net/peer_identity.h"
#include "server/certificates.h"
#include "server/config/node_identity.h"

#include <string.h>
#include <unistd.h>

enum { EXPIRY_NOTICE_S = 30 * 24 * 60 * 60 };

enum condition { UNREADABLE, EXPIRED, GOOD };

static enum condition check_certificate(struct findings *findings, const char *setting,
                                        const char *path) {
    const int64_t now_s = world_wall_ms(world_system()) / 1000;
    char end[ISO_TIME];
    int64_t end_s = 0;
    struct err err;

    if (path[0] == '\0' ||
        !findings_pass(findings, setting, tls_cert_expiry(path, &end_s, &err), &err)) {
        return UNREADABLE;
    }
    iso_time(end_s * 1000, end);
    if (end_s <= now_s) {
        findings_error(findings, "%s: %s expired at %s", setting, path, end);
        return EXPIRED;
    }
    if (end_s - now_s < EXPIRY_NOTICE_S) {
        findings_warning(findings, "%s: %s expires at %s", setting, path, end);
    }
    return GOOD;
}

/* Returns whether the key is readable and belongs to the certificate. */
static bool check_key(struct findings *findings, const char *setting, const char *cert_path,
                      const char *key_path) {
    const struct tls_files files = {.cert_path = cert_path, .key_path = key_path};
    struct tls_context *context = NULL;
    struct err err;
    bool fits;

    if (key_path[0] == '\0') {
        return false;
    }
    fits = findings_pass(findings, setting, tls_server_new(&files, &context, &err), &err);
    tls_context_free(context);
    return fits;
}

/* Checks that the CA bundle is readable. Expiry is ignored, because a bundle may hold expired
 * certificates beside valid ones. */
static bool check_authorities(struct findings *findings, const char *setting, const char *path) {
    int64_t end_s = 0;
    struct err err;

    return path[0] != '\0' &&
           findings_pass(findings, setting, tls_cert_expiry(path, &end_s, &err), &err);
}

void certificate_check_api(const struct config *config, struct findings *findings) {
    const struct tls_files files = {config->api_client_ca, config->api_cert, config->api_key};
    const bool has_pair =
        check_certificate(findings, "[api] tls_cert", config->api_cert) != UNREADABLE &&
        check_key(findings, "[api] tls_key", config->api_cert, config->api_key);
    struct tls_context *context = NULL;
    struct err err;

    if (check_authorities(findings, "[api] tls_client_ca", config->api_client_ca) && has_pair) {
        (void)findings_pass(findings, "[api] tls_client_ca", tls_server_new(&files, &context, &err),
                            &err);
        tls_context_free(context);
    }
}

/* Returns 0 if the node has no id yet. Checks first that the id file exists, because
 * node_identity_load would otherwise create it. */
static uint64_t node_id_of(const struct config *config, struct findings *findings) {
    char path[PATH_MAX];
    uint64_t id = 0;
    struct err err;

    if (config->data[0] != '\0' && folder_path(path, config->data, "node-id", NULL, &err) == OK &&
        access(path, F_OK) == 0) {
        (void)findings_pass(findings, "[node] data", node_identity_load(config->data, &id, &err),
                            &err);
    }
    return id;
}

/* Loads the files with the code that the peer client and the Raft transport use at startup. */
static void check_names(const struct config *config, struct findings *findings) {
    const struct tls_files files = certificates_peer_files(config);
    const uint64_t id = node_id_of(config, findings);
    struct peer_identity *identity = NULL;
    struct tls_context *context = NULL;
    struct tls_name name;
    struct err err;
    enum errc code = peer_identity_read(&files, config->region, &identity, &err);

    if (code == OK) {
        code = tls_cert_name(config->peer_cert, &name, &err);
    }
    code = code == OK ? certificates_check_kind(config, &err) : code;
    if (code == OK && config->raft_listen[0] != '\0' && config->region[0] != '\0' && id != 0) {
        code = transport_identity_load(&files, config->region, id, &context, &err);
    }
    (void)findings_pass(findings, "[peer] cert", code, &err);
    tls_context_free(context);
    peer_identity_free(identity);
}

void certificate_check_peer(const struct config *config, struct findings *findings) {
    const bool has_authority = check_authorities(findings, "[peer] ca", config->peer_ca);
    const enum condition cert = check_certificate(findings, "[peer] cert", config->peer_cert);
    struct err err;

    if (cert != UNREADABLE &&
        check_key(findings, "[peer] key", config->peer_cert, config->peer_key) && has_authority) {
        check_names(config, findings);
    }
    if (has_authority && cert == GOOD) {
        (void)findings_pass(findings, "[peer] cert",
                            tls_verify(config->peer_ca, config->peer_cert, &err), &err);
    }
}

static bool differs(const char *a, const char *b) {
    return strcmp(a, b) != 0;
}

void certificate_check_new_paths(const struct config *running, const struct config *next,
                                 struct findings *findings) {
    if (differs(running->api_cert, next->api_cert) || differs(running->api_key, next->api_key) ||
        differs(running->api_client_ca, next->api_client_ca)) {
        certificate_check_api(next, findings);
    }
    if (differs(running->peer_ca, next->peer_ca) || differs(running->peer_cert, next->peer_cert) ||
        differs(running->peer_key, next->peer_key)) {
        certificate_check_peer(next, findings);
    }
}

/* Problems are only warnings: the server needs the CA key to admit new nodes, but not to start. */
void certificate_check_authority_key(const struct config *config, struct findings *findings) {
    const struct tls_files files = {.cert_path = config->peer_ca, .key_path = config->peer_ca_key};
    struct tls_context *context = NULL;
    int64_t end_s = 0;
    struct err err;

    if (config->peer_ca_key[0] != '\0' && tls_cert_expiry(config->peer_ca, &end_s, &err) == OK &&
        tls_server_new(&files, &context, &err) != OK) {
        findings_warning(findings, "[peer] ca_key: this node cannot sign certificates: %s",
                         err.message);
    }
    tls_context_free(context);
}
