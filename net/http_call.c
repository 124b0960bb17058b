#include "net/http_call.h"

#include "base/world.h"
#include "crypto/tls/tls.h"
#include "net/curl_library.h"
#include "net/outbound.h"

#include <arpa/inet.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* --- URLs --- */

/* Returns false if the URL lacks the part, or the part does not fit. */
static bool get_part(CURLU *parts, CURLUPart part, char *out, size_t room) {
    char *text = NULL;
    const bool is_there = curl_url_get(parts, part, &text, 0) == CURLUE_OK;
    const int len = is_there ? snprintf(out, room, "%s", text) : 0;

    out[is_there ? strlen(out) : 0] = '\0';
    curl_free(text);
    return is_there && (size_t)len < room;
}

static bool has_part(CURLU *parts, CURLUPart part) {
    char text[2];

    return get_part(parts, part, text, sizeof(text)) || text[0] != '\0';
}

static void judge_host(const char *host, struct http_url *url) {
    struct in_addr v4;
    struct in6_addr v6;

    if (strcmp(host, "localhost") == 0) {
        url->is_address = url->is_loopback = true;
    } else if (inet_pton(AF_INET, host, &v4) == 1) {
        url->is_address = true;
        url->is_loopback = ntohl(v4.s_addr) >> 24 == 127;
    } else if (host[0] == '[') {
        char inner[INET6_ADDRSTRLEN];
        (void)snprintf(inner, sizeof(inner), "%.*s", (int)strcspn(host + 1, "]"), host + 1);
        url->is_address = inet_pton(AF_INET6, inner, &v6) == 1;
        url->is_loopback = url->is_address && IN6_IS_ADDR_LOOPBACK(&v6);
    }
}

static bool read_parts(CURLU *parts, const char *url, struct http_url *ret) {
    char scheme[16], host[LIMIT_ADDRESS + 1], port[8];
    size_t len;

    if (curl_url_set(parts, CURLUPART_URL, url, 0) != CURLUE_OK ||
        !get_part(parts, CURLUPART_SCHEME, scheme, sizeof(scheme)) ||
        !get_part(parts, CURLUPART_HOST, host, sizeof(host)) ||
        !get_part(parts, CURLUPART_PATH, ret->path, sizeof(ret->path)) ||
        has_part(parts, CURLUPART_USER) || has_part(parts, CURLUPART_PASSWORD) ||
        has_part(parts, CURLUPART_FRAGMENT)) {
        return false;
    }
    ret->is_https = strcmp(scheme, "https") == 0;
    ret->has_query = has_part(parts, CURLUPART_QUERY);
    judge_host(host, ret);
    for (len = strlen(ret->path); len > 0 && ret->path[len - 1] == '/'; len--) {
        ret->path[len - 1] = '\0';
    }
    if (!get_part(parts, CURLUPART_PORT, port, sizeof(port)) ||
        strcmp(port, ret->is_https ? "443" : "80") == 0) {
        port[0] = '\0';
    }
    return (ret->is_https || strcmp(scheme, "http") == 0) &&
           snprintf(ret->host, sizeof(ret->host), "%s%s%s", host, port[0] != '\0' ? ":" : "",
                    port) < (int)sizeof(ret->host);
}

enum errc http_url_read(const char *url, struct http_url *ret, struct err *err) {
    CURLU *parts = curl_library_setup() == CURLE_OK ? curl_url() : NULL;
    bool is_good;

    if (parts == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    *ret = (struct http_url){.is_https = false};
    is_good = read_parts(parts, url, ret);
    curl_url_cleanup(parts);
    return is_good
               ? OK
               : err_set(err, ERR_INVALID_PARAMETER,
                         "must be https://HOST/PATH or http://HOST/PATH, optionally with a port");
}

/* --- calls --- */

enum { CA_KEPT_MS = 60 * 1000, POLL_IDLE_S = 15 };

struct http_connections {
    CURLM *multi; /* owned */
    /* The last CA file, cached because reading a bundle takes longer than a call. */
    struct buf ca;
    char ca_path[PATH_MAX];
    uint64_t ca_read_ms;
};

struct http_connections *http_connections_new(void) {
    struct http_connections *connections =
        curl_library_setup() == CURLE_OK ? calloc(1, sizeof(*connections)) : NULL;

    if (connections != NULL) {
        buf_init(&connections->ca, LIMIT_PEM);
        connections->multi = curl_multi_init();
        if (connections->multi == NULL) {
            free(connections);
            return NULL;
        }
    }
    return connections;
}

void http_connections_free(struct http_connections *connections) {
    if (connections != NULL) {
        (void)curl_multi_cleanup(connections->multi);
        buf_fini(&connections->ca);
        free(connections);
    }
}

static enum errc set_authorities(CURL *easy, struct http_connections *kept, const char *path,
                                 struct err *err) {
    const uint64_t now_ms = world_mono_ms(world_system());
    enum errc code = OK;

    if (path == NULL || kept == NULL) {
        return curl_library_trust_only_file(easy, path, err);
    }
    if (strcmp(kept->ca_path, path) != 0 || now_ms > kept->ca_read_ms + CA_KEPT_MS) {
        buf_reset(&kept->ca);
        code = tls_file_read(path, &kept->ca, err);
        (void)snprintf(kept->ca_path, sizeof(kept->ca_path), "%s", code == OK ? path : "");
        kept->ca_read_ms = now_ms;
    }
    if (code == OK && !curl_library_trust_only(easy, &kept->ca)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    return code;
}

struct calling {
    const struct http_call *call;
    struct http_answer *answer;
    const char *place;             /* the URL whose host is resolved */
    const struct proxy *proxy;     /* NULL: no proxy */
    struct curl_slist *connect_to; /* owned */
    /* Set if the host is numeric or the URL is trusted. Any address is then allowed. */
    bool is_own_address;
    bool is_refused; /* an address was refused */
    size_t came;     /* bytes of the response body received so far */
};

/* Refuses addresses that may not be called. libcurl then tries the host's next address. */
static curl_socket_t open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *address) {
    struct calling *calling = arg;
    const char *networks = calling->call->networks != NULL ? calling->call->networks : "";

    if (calling->proxy == NULL && !calling->is_own_address &&
        !outbound_may_call(networks, &address->addr)) {
        calling->is_refused = true;
        return CURL_SOCKET_BAD;
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* Keeps as much of the body as the buffer holds. Returning 0 aborts the call. */
static size_t take(char *data, size_t size, size_t n, void *arg) {
    struct calling *calling = arg;
    struct buf *body = &calling->answer->body;
    const size_t len = size * n, room = body->cap - body->len;

    calling->came += len;
    if (calling->came > LIMIT_FUNCTION_ANSWER) {
        return 0;
    }
    buf_append(body, data, len < room ? len : room);
    return len;
}

static bool set_request(CURL *easy, const struct http_call *call, struct curl_slist *headers) {
    if (curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers) != CURLE_OK ||
        curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, call->method) != CURLE_OK) {
        return false;
    }
    if (call->method != NULL && call->len == 0) {
        return true;
    }
    return curl_easy_setopt(easy, CURLOPT_POST, 1L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->len) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_POSTFIELDS, call->len > 0 ? call->body : "") == CURLE_OK;
}

static bool set_up(CURL *easy, struct calling *calling, struct curl_slist *headers) {
    const struct http_call *call = calling->call;

    return curl_library_set_up_call(easy, call->url) && set_request(easy, call, headers) &&
           /* A rotation function can be silent for minutes, and firewalls drop idle connections. */
           curl_easy_setopt(easy, CURLOPT_TCP_KEEPALIVE, 1L) == CURLE_OK &&
           (!call->is_long_poll ||
            (curl_easy_setopt(easy, CURLOPT_TCP_KEEPIDLE, (long)POLL_IDLE_S) == CURLE_OK &&
             curl_easy_setopt(easy, CURLOPT_TCP_KEEPINTVL, 1L) == CURLE_OK)) &&
           curl_easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, open_socket) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_OPENSOCKETDATA, calling) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, take) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_WRITEDATA, calling) == CURLE_OK;
}

/* Disables "Expect: 100-continue", which many servers answer late or never. */
static struct curl_slist *make_headers(const char *const *headers) {
    struct curl_slist *all = curl_slist_append(NULL, "Expect:");

    for (size_t i = 0; all != NULL && headers != NULL && headers[i] != NULL; i++) {
        struct curl_slist *more = curl_slist_append(all, headers[i]);
        if (more == NULL) {
            curl_slist_free_all(all);
        }
        all = more;
    }
    return all;
}

/* Applies `tls->server_name`. libcurl takes the TLS server name from the URL, so this puts the name
 * into the URL, and keeps the real host for the connection and the Host header. `headers` is not
 * empty, so appending to it does not change the head of the list. */
static bool set_server_name(CURL *easy, struct calling *calling, const struct http_url *url,
                            struct curl_slist *headers) {
    char host[LIMIT_ADDRESS + 1], line[LIMIT_ADDRESS + 16];
    CURLU *parts = curl_url();
    char *renamed = NULL;
    unsigned port;
    bool is_good = parts != NULL && curl_library_split_place(calling->call->url, host, &port);

    if (is_good) {
        (void)snprintf(line, sizeof(line), "::%s:", host);
        calling->connect_to = curl_slist_append(NULL, line);
        (void)snprintf(line, sizeof(line), "Host: %s", url->host);
    }
    is_good =
        calling->connect_to != NULL && curl_slist_append(headers, line) != NULL &&
        curl_url_set(parts, CURLUPART_URL, calling->call->url, 0) == CURLUE_OK &&
        curl_url_set(parts, CURLUPART_HOST, calling->call->tls->server_name, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_URL, &renamed, 0) == CURLUE_OK &&
        curl_easy_setopt(easy, CURLOPT_URL, renamed) == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_CONNECT_TO, calling->connect_to) == CURLE_OK;
    curl_free(renamed);
    curl_url_cleanup(parts);
    return is_good;
}

static struct {
    char place[LIMIT_ADDRESS + 1];
    char url[LIMIT_ADDRESS + 16]; /* has the address to which calls for `place` connect */
} diversion;

void http_call_divert(const char *place, const char *address) {
    if (strcmp(place, diversion.place) != 0) { /* a further client of the process changes nothing */
        (void)snprintf(diversion.place, sizeof(diversion.place), "%s", place);
        (void)snprintf(diversion.url, sizeof(diversion.url), "https://%s", address);
    }
}

static bool set_diversion(CURL *easy, struct calling *calling, const struct http_url *url) {
    char line[sizeof(diversion.url)];

    if (diversion.place[0] == '\0' || calling->connect_to != NULL ||
        strcmp(url->host, diversion.place) != 0) {
        return true;
    }
    (void)snprintf(line, sizeof(line), "::%s", diversion.url + strlen("https://"));
    calling->place = diversion.url;
    calling->connect_to = curl_slist_append(NULL, line);
    return calling->connect_to != NULL &&
           curl_easy_setopt(easy, CURLOPT_CONNECT_TO, calling->connect_to) == CURLE_OK;
}

static bool set_tls(CURL *easy, struct calling *calling, const struct http_url *url,
                    struct curl_slist *headers) {
    const struct http_tls *tls = calling->call->tls;

    if (tls == NULL || !url->is_https) {
        return true;
    }
    return (tls->authorities.len == 0 || curl_library_trust_only(easy, &tls->authorities)) &&
           (tls->cert.len == 0 || (curl_library_set_blob(easy, CURLOPT_SSLCERT_BLOB, &tls->cert) &&
                                   curl_library_set_blob(easy, CURLOPT_SSLKEY_BLOB, &tls->key))) &&
           (tls->server_name[0] == '\0' || set_server_name(easy, calling, url, headers)) &&
           (!tls->skips_verification ||
            (curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L) == CURLE_OK &&
             curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L) == CURLE_OK));
}

/* Checks the server's address for a call through a proxy. open_socket cannot do that, because it
 * sees only the proxy's address. */
static bool is_refused_before_proxy(const struct calling *calling) {
    const struct http_call *call = calling->call;
    const char *networks = call->networks != NULL ? call->networks : "";
    char host[LIMIT_ADDRESS + 1], address[OUTBOUND_TEXT];
    struct err ignored;
    unsigned port;

    return calling->proxy != NULL && !calling->is_own_address &&
           strcmp(networks, HTTP_ANY_NETWORK) != 0 &&
           curl_library_split_place(call->url, host, &port) &&
           outbound_resolve(networks, host, call->is_cancelled, address, &ignored) ==
               ERR_ACCESS_DENIED;
}

static void take_asked(CURL *easy, const char *name, char out[HTTP_ASKED]) {
    struct curl_header *header;

    if (name != NULL && curl_easy_header(easy, name, 0, CURLH_HEADER, -1, &header) == CURLHE_OK) {
        (void)snprintf(out, HTTP_ASKED, "%s", header->value);
    }
}

/* OpenSSL checks the chain, and libcurl checks the name afterwards. If no error of the chain is
 * recorded, the name was therefore wrong. */
static const char *distrust_of(CURL *easy) {
    enum { NO_ERROR_MAX = 1 }; /* libcurl reports 0 or 1 if the chain has no error */
    long result = 0;

    (void)curl_easy_getinfo(easy, CURLINFO_PROXY_SSL_VERIFYRESULT, &result);
    if (result <= NO_ERROR_MAX) {
        (void)curl_easy_getinfo(easy, CURLINFO_SSL_VERIFYRESULT, &result);
    }
    if (result <= NO_ERROR_MAX) {
        return "the server's certificate is for another name than the one in the URL";
    }
    return tls_distrust_of(result) == TLS_DISTRUST_TIME
               ? "the server's certificate has expired or is not valid yet"
               : "the server's certificate is not from a trusted CA";
}

/* Returns a fixed sentence for the error. libcurl's detailed message is not used, because it may
 * quote the server. */
static const char *sentence_of(CURL *easy, CURLcode code) {
    static const struct {
        CURLcode code;
        const char *sentence;
    } rows[] = {
        {CURLE_ABORTED_BY_CALLBACK, "cancelled"},
        {CURLE_OPERATION_TIMEDOUT, "no answer in time"},
        {CURLE_COULDNT_CONNECT, "cannot connect to the server"},
        {CURLE_GOT_NOTHING, "the server closed the connection without a response"},
        {CURLE_RECV_ERROR, "the server closed the connection without a response"},
        {CURLE_UNSUPPORTED_PROTOCOL, "the response is not HTTP"},
        {CURLE_WEIRD_SERVER_REPLY, "the response is not HTTP"},
        {CURLE_WRITE_ERROR, "the response is too long"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (rows[i].code == code) {
            return rows[i].sentence;
        }
    }
    return code == CURLE_PEER_FAILED_VERIFICATION ? distrust_of(easy) : curl_easy_strerror(code);
}

static enum errc perform(CURL *easy, const struct calling *calling, struct err *err) {
    char error[CURL_ERROR_SIZE] = "";
    const struct http_call *call = calling->call;
    const struct curl_wait wait = {
        .place = calling->place,
        .timeout_ms = call->timeout_ms,
        .connect_ms = call->connect_ms != 0 ? call->connect_ms : LIMIT_FUNCTION_CONNECT_MS,
        .is_cancelled = call->is_cancelled,
        .connections = call->connections != NULL ? call->connections->multi : NULL,
        .error = error,
        .proxy = calling->proxy};
    const CURLcode code =
        calling->is_refused ? CURLE_COULDNT_CONNECT : curl_library_perform(easy, &wait);

    if (code == CURLE_OK) {
        (void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &calling->answer->status);
        for (size_t i = 0; i < HTTP_ASKED_MAX; i++) {
            take_asked(easy, call->asked[i], calling->answer->asked[i]);
        }
        return OK;
    }
    if (code == CURLE_COULDNT_CONNECT && calling->is_refused) {
        return err_set(
            err, ERR_ACCESS_DENIED,
            "the server's address is in a network that [rotation] private_networks does not list");
    }
    if (code != CURLE_PROXY && calling->proxy != NULL) {
        return err_set(err, ERR_UNAVAILABLE, "%s (through the proxy %s)", sentence_of(easy, code),
                       calling->proxy->name);
    }
    return err_set(err, ERR_UNAVAILABLE, "%s",
                   code == CURLE_PROXY ? error : sentence_of(easy, code));
}

enum errc http_call(const struct http_call *call, struct http_answer *ret, struct err *err) {
    struct calling calling = {.call = call, .answer = ret, .place = call->url};
    struct http_url url = {.is_https = false};
    struct curl_slist *headers;
    enum errc code = call->is_url_trusted ? OK : http_url_read(call->url, &url, err);
    CURL *easy;

    ret->status = 0;
    memset(ret->asked, 0, sizeof(ret->asked));
    if (code != OK) {
        return code;
    }
    calling.is_own_address = url.is_address || call->is_url_trusted;
    if (!call->is_direct) {
        calling.proxy = call->proxy != NULL ? call->proxy : proxy_for(call->url);
    }
    calling.is_refused = is_refused_before_proxy(&calling);
    easy = curl_library_new_handle();
    headers = make_headers(call->headers);
    code = easy != NULL && headers != NULL && set_up(easy, &calling, headers) &&
                   set_tls(easy, &calling, &url, headers) && set_diversion(easy, &calling, &url)
               ? set_authorities(easy, call->connections, url.is_https ? call->ca : NULL, err)
               : err_default(err, ERR_NO_MEMORY);
    if (code == OK) {
        code = perform(easy, &calling, err);
    }
    curl_easy_cleanup(easy);
    curl_slist_free_all(calling.connect_to);
    curl_slist_free_all(headers);
    return code;
}

enum errc http_get_direct(const char *url, unsigned timeout_ms, struct http_answer *ret,
                          struct err *err) {
    const struct http_call call = {.method = "GET",
                                   .url = url,
                                   .networks = HTTP_ANY_NETWORK,
                                   .timeout_ms = timeout_ms,
                                   .is_direct = true};

    return http_call(&call, ret, err);
}
