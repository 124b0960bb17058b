/* The interface between the request pipeline (request.c), which authorizes signed requests of
 * administrators, and the administrator's API (api/admin/), which carries them out. */
#ifndef API_ADMINISTRATION_H
#define API_ADMINISTRATION_H

#include "api/forward.h"
#include "api/http/http_server.h"
#include "api/operations/op.h"
#include "base/buf.h"
#include "base/limits.h"

struct service;

/* A request that was let in, without what its pipeline had. */
struct signed_ask {
    const struct op *op; /* static */
    bool is_raw;         /* another region's node passes the answer on: it goes into a body */
    uint64_t start_us;   /* by metric_clock_us */
    char request_id[UUID_TEXT];
    /* Whose session a link to the console becomes. */
    char account[LIMIT_ACCOUNT + 1];
    char *entry, *entry_id;            /* owned (wipe_free); NULL: the root's */
    char key_id[SIGV4_KEY_ID_MAX + 1]; /* the access key that signed */
    bool is_temporary;
    char *signer; /* owned (wipe_free): who asked, and from where, as members of an audit record */
    struct buf body; /* owned: what was asked, a JSON object */
    /* The request as it was signed, and the path under which the identities' home takes it. Both
     * are set only if administration.goes_home is true for the operation. */
    struct buf forward; /* owned */
    char forward_path[FORWARD_PATH];
};

void signed_ask_fini(struct signed_ask *ask);

/* For op_context.administration. Borrows from the service. */
struct op_administration administration_of(const struct service *service);

struct administration {
    const struct op *(*find)(const char *name);        /* NULL: there is no such operation */
    const struct op *(*of_action)(const char *action); /* see struct op_administration */
    /* Refuses a request if a Deny applies to a secret that it names (struct op_effect). `in` is the
     * decoded request; the function completes its account. */
    enum errc (*check_secrets)(struct op_context *context, const struct service *service, void *in);
    /* Answers the exchange, now or later. Takes what is owned in `ask`. */
    void (*begin)(struct exchange *exchange, const struct service *service, struct signed_ask *ask);
    /* Whether the operation can change identities, which happens in their home region. */
    bool (*goes_home)(const struct op *op);
};

#endif
