/* The public URLs, the authorities that clients trust, and whether this node's certificate fits
 * them (docs/reference/endpoint.md).
 *
 * The main thread derives a struct public_endpoint from the settings and from the API's
 * certificate, and publishes it (server/endpoint_keeper.c). Any thread may call these functions. */
#ifndef API_PUBLIC_ENDPOINT_H
#define API_PUBLIC_ENDPOINT_H

#include "api/shared_settings.h"
#include "crypto/tls/tls_authorities.h"
#include "net/public_urls.h"

#include <stdatomic.h>

/* The settings for AUTHORITY_DEPLOYMENT and AUTHORITY_SYSTEM have this value. */
#define AUTHORITY_TRUSTED   "trusted"

/* A node's own calls to the public URL request /health with this parameter. */
#define URL_PROBE_PARAMETER "public-url"

enum {
    ENDPOINT_LIST = 8 * 1024,
    ENDPOINT_WHY = 320,
    LOAD_MARGIN_MS = 500,
    PUBLIC_STORED_IDS = 256
};

/* All lists are separated by commas. */
struct public_endpoint {
    /* The following members are equal on all nodes that have the same settings. */
    char moves[ENDPOINT_LIST];       /* FORMER=CURRENT for each former URL of any region */
    char former_urls[ENDPOINT_LIST]; /* the left sides of `moves` */
    char authorities[AUTHORITIES_TEXT];
    char authority_ids[AUTHORITY_IDS];
    char stored_ids[PUBLIC_STORED_IDS]; /* the ids in the settings; "" if none is stored */
    char digest[ENDPOINT_DIGEST + 1];
    /* The result of public_settings_hash for these settings, or "" until the node has read them. */
    char stored_hash[ENDPOINT_DIGEST + 1];

    char urls[PUBLIC_URLS]; /* this region's [api] public_url */
    /* The current URLs for a new machine, with this region's first. A URL that is stored for one
     * region has the form REGION=URL. The list is empty if this region has no public URL. */
    char current_urls[ENDPOINT_LIST];
    char own_authorities[AUTHORITIES_TEXT]; /* the certificates in [peer] ca */
    char chain[TLS_CHAIN_TEXT];             /* the API presents this chain; "" without TLS */
    bool is_own;                            /* the deployment's authority has signed the chain */
    bool gets_names;                        /* the node gets further names by a renewal */
    bool is_behind_proxy; /* a balancer ends TLS, so clients see its certificate */
    bool has_balancer;    /* a setting lists balancers */
    bool needs_client_certificate;
};

/* Returns true if the operator has set a public URL or an authority. */
static inline bool public_endpoint_is_declared(const struct public_endpoint *endpoint) {
    return endpoint->urls[0] != '\0' || endpoint->stored_ids[0] != '\0';
}

/* Checks the new value of a setting for which setting_is_authority holds. */
setting_check_fn authority_setting_check;
/* Writes the authorities that the settings of all regions name, or `own` if they name none. `entry`
 * may be NULL. Returns false if they do not fit. */
bool authorities_of_settings(const Redoubt__DirectoryEntry *entry, const char *own,
                             char out[AUTHORITIES_TEXT], char out_stored_ids[PUBLIC_STORED_IDS]);
/* Writes a hash of the public URLs and authorities that the settings of all regions contain. Two
 * results differ if one of those settings has changed in between. */
MUSTCHECK enum errc public_settings_hash(const struct view *view, char out[ENDPOINT_DIGEST + 1]);

/* Checks a chain as the clients of `urls` would that trust `authorities`. Writes the id of the
 * authority that vouches for it. Fails with ERR_ACCESS_DENIED and a clause that gives the reason.
 */
MUSTCHECK enum errc public_chain_check(const char *chain, const char *authorities, const char *urls,
                                       char out_id[AUTHORITY_ID + 1], struct err *err);
/* Checks whether `chain` may replace the chain that the node presents. Fails like
 * public_chain_check. `out_id` is "" if clients do not see the node's certificate. */
MUSTCHECK enum errc public_chain_admit(const struct public_endpoint *endpoint, const char *chain,
                                       char out_id[AUTHORITY_ID + 1], struct err *err);

/* A node's part of `redoubt status`. */
struct public_report {
    bool is_there;
    char urls[PUBLIC_URLS];
    bool is_for_region;         /* the URLs are stored for this region alone */
    char node_url[PUBLIC_URLS]; /* "" if only the public URL leads to this node */
    char stored_ids[PUBLIC_STORED_IDS];
    char authority[AUTHORITY_ID + 1]; /* the stored id that vouches for the certificate, or "" */
    char refusal[ENDPOINT_WHY];       /* why clients would refuse the certificate, or "" */
    bool has_tls, is_own, is_behind_proxy, has_balancer, needs_client_certificate;
    /* The remaining members are the results of api/status/url_probes.h. */
    struct url_probe_result {
        bool is_known;
        char failing_url[PUBLIC_URL]; /* "" if all URLs work */
        char error[ENDPOINT_WHY];
        bool is_unreached; /* the URL works, but never leads to this node */
    } probe;
};

struct endpoint_board {
    pthread_mutex_t lock;
    struct public_endpoint *endpoint; /* owned; NULL until the first publication */
    struct public_report report;
    _Atomic uint64_t digest;     /* the value for ENDPOINT_DIGEST_HEADER; 0 if none is sent */
    _Atomic uint64_t reached_ms; /* monotonic; a balancer last reached the node then, or 0 */
    _Atomic uint64_t loaded_ms;  /* monotonic; the node took its certificate then */
    atomic_bool wants_scan;      /* somebody waits for the node to take a new certificate */
    atomic_bool is_stopping;
};

void endpoint_board_init(struct endpoint_board *board);
void endpoint_board_fini(struct endpoint_board *board);
/* Takes `endpoint`. The report's `probe` is ignored. */
void endpoint_board_publish(struct endpoint_board *board, struct public_endpoint *endpoint,
                            const struct public_report *report);
/* The result is dropped if the node's URLs are no longer `urls`. */
void endpoint_board_note_probe(struct endpoint_board *board, const char *urls,
                               const struct url_probe_result *result);
/* Returns true if a balancer has reached the node since the node took its certificate. A call that
 * arrives right after the change does not count, because its handshake may be older. */
bool endpoint_board_was_reached(const struct endpoint_board *board);
/* The next two functions set *ret to zero if the board is NULL. */
void endpoint_board_read(struct endpoint_board *board, struct public_endpoint *ret);
void endpoint_board_read_report(struct endpoint_board *board, struct public_report *ret);

#endif
