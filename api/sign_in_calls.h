/* The threads that call identity providers for the console's sign-in, so that no HTTP worker
 * blocks. Anybody can cause such a call, so their number is bounded, in total and for each client
 * network. Any thread. */
#ifndef API_SIGN_IN_CALLS_H
#define API_SIGN_IN_CALLS_H

#include "api/access/code_flow.h"

enum {
    SIGN_IN_THREADS = 4,
    SIGN_IN_CALLS_MAX = 64,       /* waiting or running */
    SIGN_IN_CALLS_PER_CLIENT = 8, /* waiting or running, for one client network */
    SIGN_IN_QUEUE_MS = 10 * 1000, /* a call that has waited longer fails with ERR_BUSY */
};

struct sign_in_call {
    struct web_providers *providers; /* borrowed; flow.provider is one of them */
    struct code_flow flow;           /* if flow.code is NULL, the call only discovers `endpoints` */
    char client[LIMIT_ACCOUNT + 1];  /* see throttle_payer */
    void (*done_cb)(struct sign_in_call *call); /* runs once, on any thread */
    void *arg;

    enum errc code; /* ERR_BUSY means that the provider was not called */
    struct err err; /* may be empty if the provider was not called */
    struct web_endpoints endpoints;
    json_t *claims; /* owned by the caller */

    /* The remaining members belong to the queue. */
    uint64_t queued_ms;
    bool is_running;
};

struct sign_in_calls;

/* Starts the threads. Returns owned, or NULL without memory. */
struct sign_in_calls *sign_in_calls_new(void);
/* Borrows `call` until its callback runs. After ERR_BUSY or ERR_UNAVAILABLE it never runs. */
MUSTCHECK enum errc sign_in_calls_submit(struct sign_in_calls *calls, struct sign_in_call *call);
/* Cancels all calls and refuses new ones. It does not wait. Accepts NULL. */
void sign_in_calls_stop(struct sign_in_calls *calls);
void sign_in_calls_free(struct sign_in_calls *calls); /* accepts NULL */

#endif
