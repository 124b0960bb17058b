#include "net/aws/machine_renewal.h"

#include "base/folder.h"
#include "base/iso_time.h"
#include "base/log.h"
#include "base/world.h"
#include "crypto/key_file.h"
#include "crypto/pki/pki_issue.h"
#include "crypto/pki/pki_trust.h"
#include "net/aws/machine_endpoints.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    WAIT_MIN_MS = 1000,
    WAIT_MAX_MS = 60 * 1000,
    /* A renewal or a report that only accompanies other work must not delay that work for long. */
    BRIEF_MS = 2000,
    REPORT_PAUSE_MS = 10 * 60 * 1000,
};

static bool is_due(const struct enrolment *enrolment) {
    return world_wall_ms(world_system()) >= enrolment_due_ms(enrolment);
}

static bool is_young(const struct enrolment *enrolment) {
    return world_wall_ms(world_system()) <
           enrolment_certificate(enrolment)->not_before_ms + MACHINE_BACKDATE_MS + WAIT_MAX_MS;
}

static bool find_files(const struct enrolment *enrolment, char identity[PATH_MAX],
                       char unreported[PATH_MAX]) {
    return folder_path(identity, enrolment->folder, MACHINE_IDENTITY_FILE, NULL, NULL) == OK &&
           folder_path(unreported, enrolment->folder, MACHINE_UNREPORTED_FILE, NULL, NULL) == OK;
}

/* The report puts the certificate on record, so that it outlasts `redoubt rekey`. It fails while
 * the home of the identities is lost, and right after another renewal. A file then reminds
 * repeat_report of it, and keeps the identity that is on record. Returns false if that identity has
 * been put back, because `rekey` has made the new one worthless. The caller has the lock. */
static bool report(struct enrolment *enrolment, size_t n_attempts,
                   const atomic_bool *is_cancelled) {
    AUTO(json_text_release) json_t *response = NULL;
    struct machine_route route = machine_route_of(enrolment, is_cancelled);
    struct endpoints *endpoints = enrolment->endpoints;
    enum errc code = ERR_UNAVAILABLE;
    char path[PATH_MAX], identity[PATH_MAX];
    struct err why = {.message = ""};
    struct stat file;
    long status = 0;

    route.once_ms = BRIEF_MS;
    route.ret_status = &status;
    for (size_t i = 0; code == ERR_UNAVAILABLE && i < n_attempts; i++) {
        endpoints->current = (endpoints->current + (i > 0 ? 1 : 0)) % endpoints->n;
        code = machine_post(&route, "/machines/report",
                            json_pack("{ss}", "machineArn", enrolment->arn), &response, &why);
    }
    if (code != OK) {
        LOG_DEBUG("machine.renewal_not_reported", F_STR("error", why.message));
    }
    if (!find_files(enrolment, identity, path)) {
        return true;
    }
    if (status == 403 && strstr(why.message, PKI_UNTRUSTED) != NULL && stat(path, &file) == 0 &&
        file.st_size > 0 && rename(path, identity) == 0) {
        (void)!enrolment_read_key(enrolment, NULL);
        return false;
    }
    if (code != ERR_UNAVAILABLE && !(status == 400 && is_young(enrolment))) {
        (void)unlink(path);
    } else if (utimensat(AT_FDCWD, path, NULL, 0) != 0) {
        (void)!key_file_replace(path, KEY_FILE_PUBLIC, "", 0, NULL);
    }
    return true;
}

static void repeat_report(struct enrolment *enrolment, int64_t pause_ms,
                          const atomic_bool *is_cancelled) {
    char path[PATH_MAX];
    struct stat file;
    int lock = -1;

    if (folder_path(path, enrolment->folder, MACHINE_UNREPORTED_FILE, NULL, NULL) != OK ||
        stat(path, &file) != 0 ||
        llabs(world_wall_ms(world_system()) - file.st_mtim.tv_sec * 1000LL) < pause_ms ||
        machine_folder_lock(enrolment->folder, false, &lock, NULL) != OK) {
        return;
    }
    if (enrolment_read_key(enrolment, NULL) == OK) {
        (void)report(enrolment, enrolment->endpoints->n, is_cancelled);
    }
    (void)close(lock);
}

enum errc machine_catch_up(struct enrolment *enrolment, int64_t pause_ms,
                           const atomic_bool *is_cancelled) {
    repeat_report(enrolment, pause_ms, is_cancelled);

    struct machine_route route = machine_route_of(enrolment, is_cancelled);

    route.connections = http_connections_new();
    const enum errc code = machine_endpoints_follow(enrolment, &route, enrolment->endpoints->n);

    http_connections_free(route.connections);
    return code;
}

/* The caller has the lock. The former certificate stays valid, so a failure at any point leaves the
 * machine with an identity that works. */
static enum errc exchange_key(struct enrolment *enrolment, unsigned once_ms,
                              const atomic_bool *is_cancelled, struct err *err) {
    AUTO(secret_fini) struct secret key = {NULL, 0};
    char identity[PATH_MAX], unreported[PATH_MAX];
    AUTO(json_text_release) json_t *response = NULL;
    struct machine_route route = machine_route_of(enrolment, is_cancelled);
    enum errc code = pki_private_key_new(&key, err);
    struct err why;

    route.once_ms = once_ms;
    if (code == OK) {
        code = machine_post(&route, "/machines/renew", machine_key_request(enrolment->arn, &key),
                            &response, err);
    }
    const char *certificate = json_string_value(json_object_get(response, "certificate"));

    if (code == OK && find_files(enrolment, identity, unreported)) {
        (void)!link(identity, unreported);
    }
    if (code == OK) {
        code = machine_identity_write(enrolment->folder, certificate != NULL ? certificate : "",
                                      &key, err);
    }
    code = code == OK ? enrolment_read_key(enrolment, err) : code;
    if (code != OK) {
        return code;
    }
    if (!report(enrolment, 1, is_cancelled)) {
        return err_set(
            err, ERR_UNAVAILABLE,
            "the new certificate was refused, so the machine keeps its former one. Try again");
    }
    route.key = enrolment->key;
    code = machine_endpoints_update(enrolment, &route, true, &why);
    if (code != OK && code != ERR_BUSY) {
        LOG_WARN("machine.endpoints_not_updated", F_STR("error", why.message));
    }
    return OK;
}

struct renewal {
    bool is_forced; /* waits for the lock, and renews a certificate that is not due */
    unsigned once_ms;
    const atomic_bool *is_cancelled;
};

static enum errc renew(struct enrolment *enrolment, const struct renewal *how, struct err *err) {
    int lock = -1;
    enum errc code = machine_folder_lock(enrolment->folder, how->is_forced, &lock, err);

    if (code != OK) {
        return code;
    }
    code = enrolment_read_key(enrolment, err); /* another process may have renewed it */
    if (code == OK && (how->is_forced || is_due(enrolment))) {
        code = exchange_key(enrolment, how->once_ms, how->is_cancelled, err);
    }
    (void)close(lock);
    return code;
}

enum errc machine_renew(struct enrolment *enrolment, struct err *err) {
    repeat_report(enrolment, 0, NULL);
    return renew(enrolment, &(struct renewal){.is_forced = true}, err);
}

/* After a failure, a short-lived certificate gets several more attempts before it expires. */
static unsigned wait_ms(const struct enrolment *enrolment) {
    const int64_t now_ms = world_wall_ms(world_system());
    const int64_t left_ms = enrolment_certificate(enrolment)->not_after_ms - now_ms;
    const int64_t ms = is_due(enrolment) ? left_ms / 8 : enrolment_due_ms(enrolment) - now_ms;

    if (left_ms <= 0 || ms > WAIT_MAX_MS) {
        return WAIT_MAX_MS;
    }
    return ms < WAIT_MIN_MS ? WAIT_MIN_MS : (unsigned)ms;
}

enum errc machine_renew_if_due(const char *folder, const atomic_bool *is_cancelled,
                               unsigned *ret_wait_ms, struct err *err) {
    char expires[ISO_TIME];

    *ret_wait_ms = WAIT_MAX_MS;
    if (!machine_is_enrolled(machine_folder(folder))) {
        return OK;
    }
    AUTO(enrolment_fini) struct enrolment enrolment;
    enum errc code = enrolment_read(machine_folder(folder), &enrolment, err);

    code = code == OK ? enrolment_read_key(&enrolment, err) : code;
    if (code == OK && is_due(&enrolment)) {
        code = renew(&enrolment, &(struct renewal){.is_cancelled = is_cancelled}, err);
        if (code == OK) {
            iso_time(enrolment_certificate(&enrolment)->not_after_ms, expires);
            LOG_INFO("machine.renewed", F_STR("machine", enrolment.name.name),
                     F_STR("expires", expires));
        }
    } else if (code == OK) {
        (void)machine_catch_up(&enrolment, REPORT_PAUSE_MS, is_cancelled);
    }
    if (enrolment.key != NULL) {
        *ret_wait_ms = wait_ms(&enrolment);
    }
    if (code == OK || code == ERR_BUSY) {
        return OK;
    }
    if (is_cancelled == NULL || !atomic_load(is_cancelled)) {
        LOG_WARN("machine.not_renewed", F_STR("error", err->message));
    }
    return code;
}

enum errc machine_credentials_get(const char *folder, const struct credential_options *options,
                                  const atomic_bool *is_cancelled, struct aws_key *ret,
                                  struct err *err) {
    AUTO(enrolment_fini) struct enrolment enrolment;
    enum errc code = enrolment_read(folder, &enrolment, err);
    struct err why;

    code = code == OK ? enrolment_read_key(&enrolment, err) : code;
    if (code != OK) {
        return code;
    }
    struct machine_route route = machine_route_of(&enrolment, is_cancelled);
    const size_t at = enrolment_find_endpoint(&enrolment, options->endpoint, options->region);

    if (at != ENDPOINTS_MAX) {
        enrolment.endpoints->current = at;
        route.once_ms = options->is_failover ? options->timeout_ms : 0;
    }
    route.connections = http_connections_new(); /* the check for changes needs no new connection */
    code = machine_session_get(&enrolment, &route, ret, err);
    if (code == OK && !is_due(&enrolment)) {
        (void)machine_endpoints_follow(&enrolment, &route, 1);
    }
    http_connections_free(route.connections);
    if (code == OK && is_due(&enrolment) && access(folder, W_OK) == 0) {
        const struct renewal brief = {.once_ms = BRIEF_MS, .is_cancelled = is_cancelled};
        const enum errc renewal = renew(&enrolment, &brief, &why);

        if (renewal != OK && renewal != ERR_BUSY) {
            LOG_WARN("machine.not_renewed", F_STR("error", why.message));
        }
    }
    return code;
}
