/* Renews this node's certificates before they expire, and gives the API's certificate the names in
 * [api] tls_names and public_url (docs/certificates.md).
 *
 * A thread asks the other nodes in turn until one signs (api/admin/certificates.c). It only writes
 * a file, which the server then loads like any changed certificate. Main thread. */
#ifndef SERVER_RENEWAL_H
#define SERVER_RENEWAL_H

#include "api/request.h"
#include "base/thread.h"
#include "crypto/tls/tls.h"
#include "server/config/config.h"

/* A zeroed struct is idle. It must not move while an attempt runs. */
struct renewal {
    bool is_failing;
    bool lacks_names;     /* the API's certificate lacks a name that a renewal would add */
    uint64_t rekey_stage; /* the stage of the order that the node follows, or 0 */
    bool wants_key;       /* the node has the former authority's key, and lacks the new one's */
    uint64_t next_ms, pause_ms; /* no attempt begins before `next_ms` */

    /* The thread uses the following members while `config` is set. */
    struct config *config; /* owned; a copy without peers */
    const struct service *service;
    enum certificate_kind kind;    /* CERTIFICATE_KINDS stands for the authority's key */
    char hosts[TLS_HOSTS_MAX + 1]; /* for the API's new certificate */
    struct thread thread;
    struct err outcome;
    atomic_bool is_done, is_cancelled;
};

/* Begins an attempt if a certificate is due, and no attempt runs or has just failed. */
void renewal_look(struct renewal *renewal, const struct service *service,
                  const struct config *config);
/* Ends an attempt that is over. Returns true if there was one. */
bool renewal_collect(struct renewal *renewal);
/* Returns true if the pause after an attempt has ended. */
bool renewal_wants_look(const struct renewal *renewal);
/* Lets the next renewal_look try at once. */
void renewal_hurry(struct renewal *renewal);
/* Cancels a running attempt, and waits for it. */
void renewal_stop(struct renewal *renewal);

#endif
