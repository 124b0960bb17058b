/* The folder in which an enrolled machine keeps its identity (docs/machines.md):
 *
 *   machine.json   the machine's ARN, its role's ARN, the endpoints, and what it has learned
 *   ca.crt         the authorities of the servers' certificates, unless the system's are used
 *   identity.pem   the certificate and its key, in one file so that they are replaced together
 *   lock           locked by the process that enrols or renews
 *   unreported     exists until the home of the identities has heard of the last renewal
 *   unfinished     exists while the machine cannot follow a change of the URLs or authorities
 *
 * A machine is enrolled if it has identity.pem. Any thread may call these functions. */
#ifndef NET_AWS_MACHINE_FOLDER_H
#define NET_AWS_MACHINE_FOLDER_H

#include "crypto/pki/pki_key.h"
#include "model/machine_name.h"
#include "net/aws/endpoints.h"

#define MACHINE_FOLDER          "/var/lib/redoubt-machine"
#define MACHINE_FOLDER_VARIABLE "REDOUBT_MACHINE_DIR"
#define MACHINE_SETTINGS_FILE   "machine.json"
#define MACHINE_CA_FILE         "ca.crt"
#define MACHINE_IDENTITY_FILE   "identity.pem"
#define MACHINE_UNREPORTED_FILE "unreported"

enum { MACHINE_FILE_MAX = 128 * 1024 };

/* All pointers point into the arena. */
struct enrolment {
    struct arena arena;
    const char *folder;
    const char *arn, *role_arn;
    struct machine_name name;
    struct endpoints *endpoints;
    bool follows_nodes;        /* renewals replace the endpoints with those of the present nodes */
    const char *ca;            /* a path; NULL selects the system's authorities */
    const struct pki_key *key; /* NULL until enrolment_read_key has succeeded */
    /* These texts belong to machine_endpoints.h. They are "" if the file lacks them. */
    struct {
        const char *digest;      /* identifies the deployment's settings that the machine follows */
        const char *authorities; /* the ids of the authorities that the deployment has supplied */
        const char *former_urls; /* the machine has left these URLs, but they still work */
    } learned;
};

/* Returns `given` unless it is NULL, then $REDOUBT_MACHINE_DIR, and then the default folder. */
const char *machine_folder(const char *given);
bool machine_is_enrolled(const char *folder);

/* Reads the settings, which are not secret. Returns ERR_MISSING_AUTHENTICATION if the machine is
 * not enrolled or a file is unusable. Call enrolment_fini afterwards, even after an error. */
MUSTCHECK enum errc enrolment_read(const char *folder, struct enrolment *ret, struct err *err);
/* Reads the certificate and the key, or reads them again. Fails like enrolment_read. */
MUSTCHECK enum errc enrolment_read_key(struct enrolment *enrolment, struct err *err);
void enrolment_fini(struct enrolment *enrolment);

const struct pki_certificate *enrolment_certificate(const struct enrolment *enrolment);
/* Returns the Unix time from which the certificate should be renewed. */
int64_t enrolment_due_ms(const struct enrolment *enrolment);
/* Returns the index of an endpoint with this URL, or ENDPOINTS_MAX. Several regions can share a
 * URL, and then `region` chooses among them. Both strings may be NULL. */
size_t enrolment_find_endpoint(const struct enrolment *enrolment, const char *url,
                               const char *region);

/* Locks the folder until *ret_fd is closed. Returns ERR_BUSY if another process has the lock and
 * `waits` is false, and ERR_IO if this process may not change the folder. */
MUSTCHECK enum errc machine_folder_lock(const char *folder, bool waits, int *ret_fd,
                                        struct err *err);
/* The next three functions need the lock. `authorities` is PEM text, and may be empty. */
MUSTCHECK enum errc machine_authorities_write(const char *folder, const struct buf *authorities,
                                              struct err *err);
/* Writes machine.json. The enrolment needs no arena, authority or key. */
MUSTCHECK enum errc machine_settings_write(const struct enrolment *enrolment, struct err *err);
/* Replaces the identity atomically, after checking that the certificate is for the key. */
MUSTCHECK enum errc machine_identity_write(const char *folder, const char *certificate,
                                           const struct secret *key, struct err *err);

#endif
