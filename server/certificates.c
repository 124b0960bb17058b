#include "server/certificates.h"

#include "base/log.h"
#include "base/metrics.h"
#include "base/world.h"

#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

static struct tls_files api_files(const struct config *config) {
    return (struct tls_files){.ca_path =
                                  config->api_client_ca[0] != '\0' ? config->api_client_ca : NULL,
                              .cert_path = config->api_cert,
                              .key_path = config->api_key};
}

struct tls_files certificates_peer_files(const struct config *config) {
    return (struct tls_files){
        .ca_path = config->peer_ca, .cert_path = config->peer_cert, .key_path = config->peer_key};
}

/* --- the files --- */

static void read_stamps(const struct config *config, struct file_stamp out[CERTIFICATES_FILES]) {
    const char *const paths[] = {config->api_cert, config->api_key,   config->api_client_ca,
                                 config->peer_ca,  config->peer_cert, config->peer_key};
    struct stat st;

    _Static_assert(ARRAY_LEN(paths) == CERTIFICATES_FILES, "a stamp for each");
    for (size_t i = 0; i < CERTIFICATES_FILES; i++) {
        out[i] = (struct file_stamp){.size = 0};
        /* Behind symbolic links, which is how tools that renew certificates switch them. */
        if (paths[i][0] != '\0' && stat(paths[i], &st) == 0) {
            out[i] = (struct file_stamp){st.st_dev, st.st_ino, st.st_size, st.st_ctim};
        }
    }
}

static bool stamps_equal(const struct file_stamp *a, const struct file_stamp *b) {
    for (size_t i = 0; i < CERTIFICATES_FILES; i++) {
        if (a[i].device != b[i].device || a[i].inode != b[i].inode || a[i].size != b[i].size ||
            a[i].changed.tv_sec != b[i].changed.tv_sec ||
            a[i].changed.tv_nsec != b[i].changed.tv_nsec) {
            return false;
        }
    }
    return true;
}

bool certificates_check(struct certificates *certificates) {
    struct file_stamp now[CERTIFICATES_FILES];
    bool rests;

    read_stamps(certificates->config, now);
    rests = stamps_equal(now, certificates->seen);
    memcpy(certificates->seen, now, sizeof(now));
    return rests && !stamps_equal(now, certificates->read);
}

/* --- the listeners --- */

/* Nobody would trust one that has ended, while the one before may have days left. */
static enum errc check_life(const char *path, int64_t *ret_end_s, struct err *err) {
    enum errc code = tls_cert_expiry(path, ret_end_s, err);

    return code == OK && *ret_end_s <= world_wall_ms(world_system()) / 1000
               ? err_set(err, ERR_INVALID_PARAMETER, "the certificate has expired")
               : code;
}

/* There is none before it at a start: the listener opens, so that the region goes on where others
 * still take it, and the log says why clients do not. */
static void tell_of_expired(const struct config *config) {
    const char *const paths[] = {config->api_cert, config->peer_cert, config->peer_ca};

    for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
        int64_t end_s = 0;
        struct err err;
        if (paths[i][0] != '\0' && check_life(paths[i], &end_s, &err) != OK && end_s != 0) {
            LOG_ERROR(
                "server.certificate_expired", F_STR("path", paths[i]), F_I64("ended", end_s),
                F_STR("detail",
                      "clients and other nodes will reject this certificate: replace the file"));
        }
    }
}

static enum errc open_api(struct certificates *certificates, struct err *err) {
    const struct config *config = certificates->config;
    const struct tls_files files = api_files(config);
    enum errc code;

    if (config->api_cert[0] == '\0') {
        return OK;
    }
    code = files.ca_path != NULL && config->api_client_optional
               ? tls_server_new_open(&files, &certificates->api, err)
               : tls_server_new(&files, &certificates->api, err);
    if (code == OK && config->api_tls_1_2) {
        tls_allow_1_2(certificates->api);
    }
    return code;
}

enum errc certificates_check_kind(const struct config *config, struct err *err) {
    struct tls_name name;
    struct err ignored; /* other checks report a certificate that names no region */

    if (tls_cert_name(config->peer_cert, &name, &ignored) != OK ||
        name.is_witness == config->is_witness) {
        return OK;
    }
    return err_set(err, ERR_INVALID_PARAMETER,
                   name.is_witness ? "%s is the certificate of a witness: set [node] witness = true"
                                   : "%s is the certificate of a full region, and must not be on a "
                                     "witness: create one with `redoubt region cert --witness`",
                   config->peer_cert);
}

enum errc certificates_open(struct certificates *certificates, const struct config *config,
                            struct err *err) {
    const struct tls_files files = certificates_peer_files(config);
    enum errc code;

    *certificates = (struct certificates){.config = config,
                                          .generation = tls_cert_generation(config->peer_cert)};
    read_stamps(config, certificates->read); /* first: what changes from now on is seen */
    memcpy(certificates->seen, certificates->read, sizeof(certificates->seen));
    code = tls_server_new_open(&files, &certificates->peer, err);
    code = code == OK ? certificates_check_kind(config, err) : code;
    if (code == OK) {
        metric_set_at(METRIC_CERTIFICATE_REFUSED, METRIC_CERTIFICATE_PEER, 0);
        code = open_api(certificates, err);
    }
    if (code == OK && certificates->api != NULL) {
        metric_set_at(METRIC_CERTIFICATE_REFUSED, METRIC_CERTIFICATE_API, 0);
    }
    if (code == OK) {
        tell_of_expired(config);
    }
    return code;
}

void certificates_close(struct certificates *certificates) {
    tls_context_free(certificates->api);
    tls_context_free(certificates->peer);
    *certificates = (struct certificates){.config = NULL};
}

/* `code` is what came of it. */
static bool tell(unsigned listener, const char *path, enum errc code, const struct err *err) {
    metric_set_at(METRIC_CERTIFICATE_REFUSED, listener, code != OK);
    if (code != OK) {
        LOG_ERROR("server.certificate_kept", F_STR("path", path), F_STR("error", err->message));
    }
    return code == OK;
}

static bool reload_peer(struct certificates *certificates) {
    const struct config *config = certificates->config;
    const struct tls_files files = certificates_peer_files(config);
    struct tls_name name;
    int64_t end_s = 0;
    struct err err;
    enum errc code = tls_cert_name(config->peer_cert, &name, &err);

    if (code == OK && strcmp(name.region, config->region) != 0) {
        code = err_set(&err, ERR_INVALID_PARAMETER,
                       "the certificate is for region %s, but this node is in region %s",
                       name.region, config->region);
    }
    if (code == OK && name.generation != certificates->generation) {
        code = err_set(&err, ERR_INVALID_PARAMETER,
                       "the certificate is for another generation of this site. Create it with "
                       "`redoubt region cert --generation %" PRIu64 "`",
                       certificates->generation);
    }
    code = code == OK ? certificates_check_kind(config, &err) : code;
    code = code == OK ? check_life(config->peer_cert, &end_s, &err) : code;
    if (code == OK) {
        code = tls_reload(certificates->peer, &files, &err);
    }
    return tell(METRIC_CERTIFICATE_PEER, config->peer_cert, code, &err);
}

static void reload_api(struct certificates *certificates) {
    const char *path = certificates->config->api_cert;
    const struct tls_files files = api_files(certificates->config);
    int64_t end_s = 0;
    struct err err;
    enum errc code = check_life(path, &end_s, &err);

    if (code == OK && certificates->admit_cb != NULL) {
        code = certificates->admit_cb(certificates->admit_arg, path, &err);
    }
    if (code == OK) {
        code = tls_reload(certificates->api, &files, &err);
    }
    if (tell(METRIC_CERTIFICATE_API, path, code, &err)) {
        LOG_INFO("server.certificate", F_STR("path", path), F_I64("ends", end_s));
    }
}

bool certificates_reload(struct certificates *certificates) {
    read_stamps(certificates->config, certificates->read);
    if (certificates->api != NULL) {
        reload_api(certificates);
    }
    return reload_peer(certificates);
}
