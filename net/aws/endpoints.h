/* A list of API endpoints, and the failover between them.
 *
 * The list is written as "URL,URL,..." and an entry may name its region: "eu-west-1=https://HOST".
 * Calls block. One thread at a time may use a list. */
#ifndef NET_AWS_ENDPOINTS_H
#define NET_AWS_ENDPOINTS_H

#include "base/limits.h"
#include "net/aws/aws_profile.h"
#include "net/http_call.h"

#define ENDPOINTS_VARIABLE "REDOUBT_ENDPOINTS"

enum {
    ENDPOINTS_MAX = 64,
    ENDPOINTS_TOTAL_MS = 30 * 1000,
    ENDPOINTS_ATTEMPT_MS = 3 * 1000, /* enough for a TLS handshake between continents */
    ENDPOINTS_ROUNDS = 5,
};

struct endpoint {
    char url[AWS_PROFILE_URL];          /* without a trailing slash */
    char region[LIMIT_REGION_NAME + 1]; /* "" until the list or endpoint_probe has named it */
    bool is_labelled;                   /* the list named the region */
};

/* A zeroed struct is an empty list. */
struct endpoints {
    struct endpoint all[ENDPOINTS_MAX];
    size_t n;
    size_t current;    /* the endpoint that answered last, which is tried first */
    bool has_answered; /* `current` has answered the last call */
};

/* Appends the entries of `text`, which commas or white space separate. Repeated URLs are dropped.
 * Returns ERR_INVALID_PARAMETER for an invalid entry, an empty list or too many entries. */
MUSTCHECK enum errc endpoints_add(struct endpoints *endpoints, const char *text, struct err *err);

/* Holds the results of one call of endpoint_probe, which may have run on another thread. */
struct endpoint_report {
    enum errc code;
    bool is_ready;
    struct err err;
};

struct endpoint_attempt {
    struct endpoint *endpoint;
    const struct endpoint_report *report; /* an answered probe of this round, or NULL */
    unsigned timeout_ms;                  /* the time that this attempt may take */
    unsigned round;                       /* counts from 0 */
    unsigned pass;                        /* counts from 0 in each round */
};

/* Makes one attempt. ERR_UNAVAILABLE moves on to the next endpoint, and any other result is final.
 * To skip an endpoint without a new reason, return ERR_UNAVAILABLE and leave `err` alone. */
typedef enum errc endpoint_attempt_fn(void *arg, const struct endpoint_attempt *attempt,
                                      struct err *err);

/* A zeroed struct selects the defaults. */
struct endpoints_policy {
    /* If this is set, rounds continue until the time is over. Otherwise they end after
     * ENDPOINTS_TOTAL_MS or ENDPOINTS_ROUNDS, whichever comes first. */
    uint64_t total_ms;
    unsigned attempt_ms; /* in the first round; doubles in each. 0: ENDPOINTS_ATTEMPT_MS */
    unsigned n_passes;   /* how often a round goes through the list. 0: once */
    const atomic_bool *is_cancelled; /* may be NULL */
    /* If this is set, the endpoints are probed in parallel, with its CA file and TLS settings, and
     * are tried in the order in which they answer. Short-lived threads make the probes. */
    const struct http_call *probes;
};

/* Calls `attempt` for one endpoint after another, in rounds with a growing pause between them.
 * Returns the first final result, or ERR_UNAVAILABLE with the last failure of each endpoint. */
MUSTCHECK enum errc endpoints_try(struct endpoints *endpoints,
                                  const struct endpoints_policy *policy,
                                  endpoint_attempt_fn *attempt, void *arg, struct err *err);

/* Requests /health, and notes the region that the node reports. `how` supplies the CA file, the
 * timeout, the connections and the cancellation flag. Returns ERR_UNAVAILABLE if there is no
 * response. A server that has no such path counts as ready. */
MUSTCHECK enum errc endpoint_probe(struct endpoint *endpoint, const struct http_call *how,
                                   bool *ret_is_ready, struct err *err);
/* Works like endpoint_probe, but sends nothing if this round has already probed the endpoint. */
MUSTCHECK enum errc endpoint_check(const struct endpoint_attempt *attempt,
                                   const struct http_call *how, bool *ret_is_ready,
                                   struct err *err);

#endif
