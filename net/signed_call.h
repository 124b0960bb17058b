/* Sends a SigV4-signed request in AWS's JSON or Query protocol. The call blocks. Any thread may
 * call these functions. */
#ifndef NET_SIGNED_CALL_H
#define NET_SIGNED_CALL_H

#include "crypto/sigv4/sigv4_client.h"
#include "net/http_call.h"

/* All members are borrowed. */
struct signed_call {
    const char *endpoint;
    const char *target; /* such as "secretsmanager.GetSecretValue"; NULL: Query protocol */
    const char *service, *region;
    const void *body;
    size_t len;
    const char *ca; /* file of trusted CA certificates; NULL: the system's CAs */
    unsigned timeout_ms;
    const atomic_bool *is_cancelled;      /* may be NULL */
    struct http_connections *connections; /* may be NULL */
    bool is_direct;                       /* no proxy is used */
    bool wants_json;                      /* asks for JSON in place of the Query protocol's XML */
    bool is_long_poll;                    /* see struct http_call */
    bool needs_current, wants_position;   /* these add the headers of net/member_headers.h */
    const char *same_as;                  /* the value of MEMBER_SAME_HEADER, or NULL */
};

/* The indexes of the response headers in http_answer.asked. */
enum { SIGNED_CALL_BEHIND, SIGNED_CALL_POSITION, SIGNED_CALL_SAME };

/* The results and errors are those of http_call. */
MUSTCHECK enum errc signed_call(const struct signed_call *call, const struct sigv4_signer *signer,
                                struct http_answer *ret, struct err *err);

#endif
