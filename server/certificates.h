/* The certificates of the listeners: what the API and the peer listener show, and when it is read
 * anew.
 *
 * That is when the operator says so (SIGHUP), and when the files have changed and then stayed as
 * they are between two looks, so that a key and its certificate can be replaced one after the
 * other. What is no good is not taken: the listener goes on with what it has, and the log and
 * redoubt_certificate_refused tell. Connections that stand are left alone. Main thread. */
#ifndef SERVER_CERTIFICATES_H
#define SERVER_CERTIFICATES_H

#include "crypto/tls/tls.h"
#include "server/config/config.h"

#include <time.h>

enum { CERTIFICATES_FILES = 6 };

/* What tells a file from the one that was there before. All 0: there is none. */
struct file_stamp {
    uint64_t device, inode;
    int64_t size;
    struct timespec changed;
};

struct certificates {
    const struct config *config; /* borrowed */
    struct tls_context *api;     /* owned; NULL: the API is plain */
    struct tls_context *peer;    /* owned */
    uint64_t generation;         /* a new certificate between nodes must have it too */
    struct file_stamp read[CERTIFICATES_FILES]; /* when the listeners last read them */
    struct file_stamp seen[CERTIFICATES_FILES]; /* at the last look */
    /* Decides whether the API may take the certificate in a file. May be NULL. */
    enum errc (*admit_cb)(void *arg, const char *cert_path, struct err *err);
    void *admit_arg;
};

/* What this node shows other nodes, as a server and as a client. Borrows the settings. */
struct tls_files certificates_peer_files(const struct config *config);
/* Reads all of them. On an error, too, certificates_close is due. */
MUSTCHECK enum errc certificates_open(struct certificates *certificates,
                                      const struct config *config, struct err *err);
/* After the listeners. Takes one that is all 0. */
void certificates_close(struct certificates *certificates);
/* Every few seconds: true when it is time for certificates_reload. */
MUSTCHECK bool certificates_check(struct certificates *certificates);
/* Returns whether the peer listener has taken its files. */
bool certificates_reload(struct certificates *certificates);

/* Returns ERR_INVALID_PARAMETER if [peer] cert and [node] witness contradict each other. */
MUSTCHECK enum errc certificates_check_kind(const struct config *config, struct err *err);

#endif
