#include "net/web_fetch.h"

#include "base/limits.h"
#include "crypto/tls/tls.h"
#include "net/curl_library.h"
#include "net/outbound.h"

#include <string.h>
#include <strings.h>
#include <sys/socket.h>

struct fetching {
    const struct web_place *place;
    const struct proxy *proxy; /* NULL: no proxy */
    bool only_looks;           /* only fetch the certificate chain, without verifying it */
    bool is_refused;           /* an address was refused because it is not public */
};

/* Refuses addresses that are not public. libcurl then tries the host's next address. */
static curl_socket_t open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *address) {
    struct fetching *fetching = arg;

    (void)purpose;
    if (fetching->place->is_public && fetching->proxy == NULL &&
        !outbound_may_call("", &address->addr)) {
        fetching->is_refused = true;
        return CURL_SOCKET_BAD;
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

static bool set_bearer_token(CURL *easy, const char *token) {
    return token == NULL ||
           (curl_easy_setopt(easy, CURLOPT_HTTPAUTH, CURLAUTH_BEARER) == CURLE_OK &&
            curl_easy_setopt(easy, CURLOPT_XOAUTH2_BEARER, token) == CURLE_OK);
}

static bool set_up(CURL *easy, struct fetching *fetching, char *error) {
    return curl_library_set_up_call(easy, fetching->place->url) &&
           curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "https") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, open_socket) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, fetching) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error) == CURLE_OK &&
           (!fetching->only_looks ||
            (curl_easy_setopt(easy, CURLOPT_CONNECT_ONLY, 1L) == CURLE_OK &&
             curl_easy_setopt(easy, CURLOPT_CERTINFO, 1L) == CURLE_OK &&
             curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L) == CURLE_OK &&
             curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L) == CURLE_OK));
}

/* An API client chose this host, so the proxy must not resolve it: the result could be a private
 * address. This resolves and checks the address, and passes it to the proxy. The caller frees
 * *ret. */
static enum errc pin_public_address(CURL *easy, const char *url, const atomic_bool *is_cancelled,
                                    struct curl_slist **ret, struct err *err) {
    char host[LIMIT_ADDRESS + 1], address[OUTBOUND_TEXT], line[OUTBOUND_TEXT + 8];
    struct err why;
    unsigned port;
    const enum errc code = curl_library_split_place(url, host, &port)
                               ? outbound_resolve("", host, is_cancelled, address, &why)
                               : ERR_UNAVAILABLE;

    if (code != OK) {
        return err_set(err, ERR_UNAVAILABLE, "%s: %s", url,
                       code == ERR_ACCESS_DENIED
                           ? "the server's address is not public"
                           : "this node cannot resolve its host. To let the proxy resolve it, list "
                             "the host by its name in [identity] provider_hosts");
    }
    (void)snprintf(line, sizeof(line), strchr(address, ':') != NULL ? "::[%s]:" : "::%s:", address);
    *ret = curl_slist_append(NULL, line);
    return *ret != NULL && curl_easy_setopt(easy, CURLOPT_CONNECT_TO, *ret) == CURLE_OK
               ? OK
               : err_default(err, ERR_NO_MEMORY);
}

static enum errc perform(CURL *easy, const struct web_place *place, bool only_looks,
                         const atomic_bool *is_cancelled, struct err *err) {
    char error[CURL_ERROR_SIZE] = "";
    struct fetching fetching = {
        .place = place, .proxy = proxy_for(place->url), .only_looks = only_looks};
    const struct curl_wait wait = {.place = place->url,
                                   .timeout_ms = LIMIT_WEB_FETCH_MS,
                                   .connect_ms = LIMIT_WEB_FETCH_MS,
                                   .is_cancelled = is_cancelled,
                                   .error = error,
                                   .proxy = fetching.proxy};
    struct curl_slist *pinned = NULL;
    CURLcode code;

    if (!set_up(easy, &fetching, error)) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: cannot set up a request to this URL",
                       place->url);
    }
    if (place->is_public && fetching.proxy != NULL &&
        pin_public_address(easy, place->url, is_cancelled, &pinned, err) != OK) {
        curl_slist_free_all(pinned);
        return ERR_UNAVAILABLE;
    }
    code = curl_library_perform(easy, &wait);
    (void)curl_easy_setopt(easy, CURLOPT_CONNECT_TO, NULL);
    curl_slist_free_all(pinned);
    if (code == CURLE_OK) {
        return OK;
    }
    return err_set(err, code == CURLE_PEER_FAILED_VERIFICATION ? ERR_CRYPTO : ERR_UNAVAILABLE,
                   "%s: %s", place->url,
                   fetching.is_refused ? "the server's address is not public"
                   : error[0] != '\0'  ? error
                                       : curl_easy_strerror(code));
}

/* Trusts only `anchor` if it is set, or else the CAs of `place`. Returns ERR_CRYPTO if the server's
 * certificate is not trusted. */
static enum errc get(const struct web_place *place, const struct buf *anchor,
                     const atomic_bool *is_cancelled, struct buf *out, struct err *err) {
    CURL *easy = curl_library_new_handle();
    long status = 0;
    enum errc code;

    if (easy == NULL || !curl_library_collect(easy, out) ||
        !set_bearer_token(easy, place->bearer_token)) {
        curl_easy_cleanup(easy);
        return err_default(err, ERR_NO_MEMORY);
    }
    if (anchor != NULL) {
        code = curl_library_trust_only(easy, anchor) ? OK : err_default(err, ERR_NO_MEMORY);
    } else {
        code = curl_library_trust_only_file(easy, place->ca_path, err);
    }
    if (code == OK) {
        code = perform(easy, place, false, is_cancelled, err);
    }
    if (out->failed) {
        code = err_set(err, ERR_UNAVAILABLE, "%s: the response is too large", place->url);
    }
    (void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    curl_easy_cleanup(easy);
    return code != OK || status == 200
               ? code
               : err_set(err, ERR_UNAVAILABLE, "%s: HTTP status %ld", place->url, status);
}

/* --- trust by thumbprint --- */

static const char certificate_field[] = "Cert:";

static bool is_listed(const struct web_place *place, const char *pem) {
    char thumbprint[TLS_THUMBPRINT + 1];

    if (!tls_thumbprint(pem, strlen(pem), thumbprint)) {
        return false;
    }
    for (size_t i = 0; i < place->n_thumbprints; i++) {
        if (strcasecmp(place->thumbprints[i], thumbprint) == 0) {
            return true;
        }
    }
    return false;
}

static bool find_listed(const struct web_place *place, const struct curl_certinfo *chain,
                        struct buf *ret) {
    for (int i = 0; chain != NULL && i < chain->num_of_certs; i++) {
        for (const struct curl_slist *at = chain->certinfo[i]; at != NULL; at = at->next) {
            const char *pem = at->data + sizeof(certificate_field) - 1;
            if (strncmp(at->data, certificate_field, sizeof(certificate_field) - 1) == 0 &&
                is_listed(place, pem)) {
                buf_append_str(ret, pem);
                return !ret->failed;
            }
        }
    }
    return false;
}

/* Connects without verification and sends no request, to find a certificate with a listed
 * thumbprint in the server's chain. The real request is then verified against that certificate. */
static enum errc find_anchor(const struct web_place *place, const atomic_bool *is_cancelled,
                             struct buf *ret, struct err *err) {
    CURL *easy = curl_library_new_handle();
    struct curl_certinfo *chain = NULL;
    enum errc code;

    if (easy == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = perform(easy, place, true, is_cancelled, err);
    if (code == OK && (curl_easy_getinfo(easy, CURLINFO_CERTINFO, &chain) != CURLE_OK ||
                       !find_listed(place, chain, ret))) {
        code = err_set(
            err, ERR_UNAVAILABLE,
            "%s: the server's certificate is not from a trusted CA and matches no thumbprint",
            place->url);
    }
    curl_easy_cleanup(easy);
    return code;
}

enum errc web_fetch(const struct web_place *place, const atomic_bool *is_cancelled, struct buf *out,
                    struct err *err) {
    struct buf anchor;
    enum errc code;

    CHECK(place->bearer_token == NULL || place->n_thumbprints == 0);
    if (curl_library_setup() != CURLE_OK) {
        return err_default(err, ERR_NO_MEMORY);
    }
    code = get(place, NULL, is_cancelled, out, err);
    if (code == ERR_CRYPTO && place->n_thumbprints > 0) {
        buf_init(&anchor, LIMIT_PEM);
        code = find_anchor(place, is_cancelled, &anchor, err);
        code = code == OK ? get(place, &anchor, is_cancelled, out, err) : code;
        buf_fini(&anchor);
    }
    if (code == ERR_CRYPTO) {
        err->code = ERR_UNAVAILABLE;
        code = ERR_UNAVAILABLE;
    }
    return code;
}
