/* The client of the commands for programs and people: `redoubt secret`, `run`, `login` and others.
 * It calls the public API with the caller's credentials, and fails over between endpoints.
 *
 * A request is signed for the client's region at whichever endpoint answers. A node of another
 * region forwards it, or answers it as a member of a failover group. If that fails everywhere, a
 * read falls back to the other regions of the list, and is signed for them, so that it finds their
 * replicas. That region must confirm that its secret is no mere namesake (MEMBER_SAME_HEADER). A
 * write never falls back, so it cannot create or change a namesake in another region.
 *
 * The client moves on after a refused connection, a timeout, a 5xx or throttling, and never after
 * another refusal. It stays with the endpoint that answered. Credentials are renewed before they
 * expire, at the endpoint that is being tried.
 *
 * The client asks for a member that is current (docs/reference/balancers.md), and says on standard
 * error when it has to leave or use one that is not. GetSecretValue never goes back to an older
 * version.
 *
 * Calls block. One thread at a time may use a client. No thread outlasts a call. */
#ifndef SERVER_APP_APP_CLIENT_H
#define SERVER_APP_APP_CLIENT_H

#include "model/json_text.h"
#include "net/aws/endpoints.h"

/* The strings are borrowed until app_client_new returns. Every member may be zero. */
struct app_options {
    /* Each element is a list for endpoints_add. The defaults are $REDOUBT_ENDPOINTS, then the
     * endpoint of AWS's settings, and then the endpoints of the enrolled machine. */
    const char *const *endpoints;
    size_t n_endpoints;
    /* A node's configuration file. The client then calls that node, as the root of its account. */
    const char *config;
    bool may_use_node;  /* this machine's node is used if no server and no identity are set */
    const char *region; /* default: AWS's settings, then the region of the first endpoint */
    const char *profile;
    bool may_be_new_profile; /* a profile that does not exist counts as empty */
    const char *ca;
    uint64_t timeout_ms; /* the `total_ms` of struct endpoints_policy, for each call */
    /* When the flag is set, a call returns ERR_UNAVAILABLE within LIMIT_CANCEL_LOOK_MS. A signal
     * handler or another thread may set it. The flag must outlive the client. */
    const atomic_bool *is_cancelled;
};

struct app_client;

/* Sends no request and fetches no credentials. The caller owns *ret. Returns ERR_INVALID_PARAMETER
 * if a setting is invalid or no endpoint is set. */
MUSTCHECK enum errc app_client_new(const struct app_options *options, struct app_client **ret,
                                   struct err *err);
/* Accepts NULL. */
void app_client_free(struct app_client *client);
/* Frees *client, for AUTO(). */
void app_client_release(struct app_client **client);
/* Replaces the `timeout_ms` of the options for later calls. */
void app_client_set_timeout(struct app_client *client, uint64_t timeout_ms);

enum app_kind {
    APP_READ,  /* is retried, and may fall back to another region */
    APP_WRITE, /* is retried, so it must be idempotent, for example by a ClientRequestToken */
    /* Is sent at most once, to a node that has just reported that it is ready. The result is
     * ERR_OUTCOME_UNKNOWN if that node gives no clear answer. */
    APP_WRITE_ONCE,
};

/* All members are borrowed. Either `target` or `form` is required. */
struct app_request {
    const char *target; /* the X-Amz-Target, such as "secretsmanager.GetSecretValue" */
    const char *form; /* a request in AWS's Query protocol, which STS uses; the response is JSON */
    const char *service; /* the name in the signature; NULL: "secretsmanager" */
    /* If "SecretId" or an element of "SecretIdList" is an ARN, the request is signed for the region
     * of the first ARN. A fallback replaces that region in the ARNs. */
    const json_t *body;
    enum app_kind kind;
    const char *region; /* signs for this region only, without a fallback */
    bool has_no_fallback;
    bool may_go_back; /* an older version is better than none (server/app/secret_order.h) */
    bool is_local;    /* signs for the region of the endpoint, whichever region that is */
    unsigned wait_ms; /* how long the server may hold a long poll; extends each timeout */
    const atomic_bool *is_cancelled; /* replaces the client's flag for this call */
};

/* Sends a request in AWS's JSON protocol. The caller owns *ret, whose memory is wiped when it is
 * freed. `ret` may be NULL.
 *
 * ERR_UNAVAILABLE means that no endpoint answered or that the call was cancelled. A later call may
 * succeed, and a write may have taken effect. A refusal has the errc of its AWS name, such as
 * ERR_RESOURCE_NOT_FOUND or ERR_ACCESS_DENIED, and the server's message. A secret of which
 * a fallback region has no replica gives ERR_UNAVAILABLE. ERR_MISSING_AUTHENTICATION means that no
 * credentials could be obtained. */
MUSTCHECK enum errc app_call(struct app_client *client, const struct app_request *request,
                             json_t **ret, struct err *err);

/* Describes who gave the last response. The strings are valid until the next call. */
struct app_origin {
    const char *url;
    const char *region; /* the region for which the request was signed */
    bool is_fallback;   /* the client's own region did not answer */
    bool is_behind;     /* the region that has answered is not current */
    /* No region was set and the first endpoint did not answer, so another endpoint decided. Writes
     * and reads with `has_no_fallback` are then refused, and other reads find only a secret that
     * all regions share. */
    bool is_region_guessed;
    /* The call's long polls have broken off after this time, as at a balancer's idle timeout, or
     * this is 0. It is set after an error too. */
    uint64_t idle_limit_ms;
};
struct app_origin app_client_origin(const struct app_client *client);

/* Makes one attempt at a request that the caller builds and signs. `call` is prepared with the CA
 * file, the timeout, the connections and the cancellation flag: copy it, and set `url` from
 * `endpoint->url`. `endpoint->region` is "" if the server did not name its region. Return
 * ERR_UNAVAILABLE, also for a 5xx, to move on to the next endpoint. */
typedef enum errc app_attempt_fn(void *arg, const struct endpoint *endpoint,
                                 const struct http_call *call, struct err *err);
/* Fails over like app_call, and needs no credentials. The request must be safe to repeat. */
MUSTCHECK enum errc app_try(struct app_client *client, app_attempt_fn *attempt, void *arg,
                            struct err *err);

#endif
