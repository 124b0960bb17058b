/* One attempt of the peer client at one call: a handle of libcurl, with what never changes set
 * once, that serves call after call. The peer client's thread. */
#ifndef NET_PEER_TRANSFER_H
#define NET_PEER_TRANSFER_H

#include "net/link_faults.h"
#include "net/peer_client.h"
#include "net/peer_identity.h"
#include "net/peer_route.h"
#include "net/resolver.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <curl/curl.h>

/* Why a transfer is not curl's at the moment; all but the name are link_faults.h's. */
enum transfer_hold {
    HOLD_NONE,    /* it is */
    HOLD_NAME,    /* the name of where it goes is being looked up */
    HOLD_UNTOLD,  /* it is not known yet which links are failed */
    HOLD_REQUEST, /* its request travels */
    HOLD_ANSWER,  /* its answer does */
    HOLD_LOST,    /* one of them is lost: it waits in vain */
};

struct transfer {
    CURL *easy; /* owned */
    struct transfer *next_idle;
    unsigned identity;             /* the number of the one that it has */
    size_t at;                     /* index in the client's `active` */
    struct peer_call *call;        /* NULL while idle */
    struct curl_slist *headers;    /* owned, of this call */
    struct route route;            /* of this attempt */
    struct curl_slist *connect_to; /* owned, of this attempt */
    struct curl_slist *addresses;  /* owned, of this attempt; NULL: the route has a number */
    struct peer_turn turn;         /* which of the region's addresses is tried */
    uint64_t deadline_ms;
    uint64_t routed_ms; /* the start of this attempt */
    bool is_begun;      /* a connection stands: from here on something may have been sent */
    uint64_t begun_ms;
    size_t sent;     /* bytes of the body so far */
    size_t head_len; /* bytes of response head so far */
    bool is_over_limit;
    bool is_shunned;  /* this attempt has met a node that its region has removed */
    bool is_repeated; /* on a connection of its own, as the kept one was closed */
    char error[CURL_ERROR_SIZE];

    struct peer_regions *regions; /* borrowed */
    struct link_faults *faults;   /* borrowed; NULL: there are none */
    bool is_refused;              /* by a fault: a connection, or the request on one */
    enum transfer_hold hold;
    uint64_t hold_until_ms;
};

enum {
    /* A kept connection is given up well before the other side's idle limit does it, because a
       request sent into a closing connection has an unknown outcome. */
    CONNECTION_IDLE_S = LIMIT_HTTP_IDLE_MS / 2000,
};

/* What a connection must be like. */
struct transfer_terms {
    const struct peer_identity *identity;
    unsigned identity_number; /* another one for another identity */
    long age_s;               /* the oldest that may be used again; 0: any */
    long idle_s;              /* without an answer for longer, it is not; 1 to CONNECTION_IDLE_S */
};

/* Returns owned; NULL without memory. Borrows both arguments. `faults` may be NULL. */
struct transfer *transfer_new(struct peer_regions *regions, struct link_faults *faults);
void transfer_free(struct transfer *transfer);
/* Without what was of the last call; idle. */
void transfer_clear(struct transfer *transfer);
/* For a new call. False: no memory, or the call cannot be made. */
MUSTCHECK bool transfer_set_call(struct transfer *transfer, struct peer_call *call);
/* What is of one attempt: to connect to `route`, which has these addresses, and for how long. */
MUSTCHECK bool transfer_set_route(struct transfer *transfer, const struct resolved *addresses,
                                  const struct transfer_terms *terms);
/* True: it is made ready for another attempt. A kept connection was closed before any of the answer
 * came: curl would send the request again if it could (see give_body), and this one may be. */
MUSTCHECK bool transfer_repeat(struct transfer *transfer, CURLcode result);

/* The link that its call takes, as it is now. */
struct link transfer_link(const struct transfer *transfer);

/* For transfer_terms, by monotonic times; 0: there was no reload, or every call had its answer. */
long connection_age_s(uint64_t reloaded_ms);
long connection_idle_s(uint64_t unanswered_ms);

#endif
