/* Whose request it is, and which region's: from the signature alone (docs/reference/aws.md 1.6, in
 * its order). Nothing of the body is believed before this has said OK. Any thread. */
#ifndef API_ACCESS_AUTHENTICATE_H
#define API_ACCESS_AUTHENTICATE_H

#include "api/access/signer.h"
#include "api/http/http_parse.h"
#include "api/operations/caller.h"
#include "base/arena.h"
#include "base/errc.h"
#include "crypto/sigv4/sigv4.h"
#include "net/peer_regions.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Which regions there are, and what to do about the others. Borrowed. */
struct region_rules {
    const char *own;
    struct peer_regions *regions;
    bool forward;
    bool is_test; /* a refusal then says how to start more regions */
};

/* *ret_forward: the request belongs to another region that we know and forward to. A region that is
 * neither gives ERR_INVALID_SIGNATURE. */
MUSTCHECK enum errc authenticate_region(const struct region_rules *rules,
                                        const struct sigv4_claim *claim, bool *ret_forward,
                                        struct err *err);

/* Refuses a request that is signed for `region`, with ERR_INVALID_SIGNATURE. */
MUSTCHECK enum errc authenticate_wrong_region(const char *region, bool is_test, struct err *err);

/* Scope, clock, key, session, signature. `service`: what the request must be signed for. *ret lives
 * in the arena and borrows from the credentials. A key that is unknown, inactive or without its
 * token takes as long as a bad signature. `now_ms` is real time. */
MUSTCHECK enum errc authenticate_caller(const struct signers *signers, const char *service,
                                        const struct sigv4_request *request,
                                        const struct sigv4_claim *claim, int64_t now_ms,
                                        struct arena *arena, const struct caller **ret,
                                        struct err *err);

/* Gives a request that authenticate_caller has refused with `err` a second chance. Only a node of
 * `redoubt dev --test` may call this. With `is_accepted`, a made-up key counts as the root's,
 * whatever its signature and its time. Otherwise the refusal names the option for that. */
MUSTCHECK enum errc authenticate_made_up(const struct signers *signers, bool is_accepted,
                                         const char *service, const struct sigv4_claim *claim,
                                         struct arena *arena, const struct caller **ret,
                                         struct err *err);

#endif
