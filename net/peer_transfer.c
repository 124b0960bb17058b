#include "net/peer_transfer.h"

#include "base/limits.h"
#include "base/world.h"
#include "net/curl_library.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

enum { SMALL_BODY_MAX = 1024 };

struct link transfer_link(const struct transfer *transfer) {
    return link_faults_find(transfer->faults, transfer->call->region, transfer->call->node);
}

static size_t take_body(char *data, size_t size, size_t n, void *arg) {
    struct transfer *transfer = arg;

    buf_append(&transfer->call->response, data, size * n);
    if (transfer->call->response.failed) {
        transfer->is_over_limit = true;
        return 0;
    }
    return size * n;
}

static size_t take_head(char *data, size_t size, size_t n, void *arg) {
    struct transfer *transfer = arg;

    (void)data;
    transfer->head_len += size * n;
    if (transfer->head_len > LIMIT_HTTP_HEAD) {
        transfer->is_over_limit = true;
        return 0;
    }
    return size * n;
}

/* A small body shares a packet with the head. libcurl may then repeat the request by itself, so a
 * call that must be sent only once always uses give_body. */
static const uint8_t *small_body(const struct peer_call *call) {
    return !call->send_once && call->body.len <= SMALL_BODY_MAX ? call->body.data : NULL;
}

/* The body, straight from the call. There is no way back on purpose: when a kept connection breaks
 * under a request, curl would send it again on another, unasked, though it may have been applied. A
 * body that cannot be rewound makes it an error of the call. */
static size_t give_body(char *out, size_t size, size_t n, void *arg) {
    struct transfer *transfer = arg;
    const struct buf *body = &transfer->call->body;
    size_t left = body->len - transfer->sent;
    size_t len = left < size * n ? left : size * n;

    if (len > 0) {
        memcpy(out, body->data + transfer->sent, len);
        transfer->sent += len;
    }
    return len;
}

/* Refuses to go back over bytes that were sent. Newer releases of curl remember a refusal, and ask
 * again before the handle's next request, which has sent nothing yet. */
static int rewind_body(void *arg, curl_off_t offset, int origin) {
    const struct transfer *transfer = arg;

    (void)offset, (void)origin;
    return transfer->sent == 0 ? CURL_SEEKFUNC_OK : CURL_SEEKFUNC_FAIL;
}

/* A link that is cut takes no connections. */
static curl_socket_t open_socket(void *arg, curlsocktype purpose, struct curl_sockaddr *address) {
    struct transfer *transfer = arg;

    (void)purpose;
    if (transfer_link(transfer).to.is_cut) {
        transfer->is_refused = true;
        return CURL_SOCKET_BAD;
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

/* A connection that is given up takes along what it has not delivered. The system would go on
 * sending that, and a write would be done long after its client was told that nobody knows, and had
 * undone it. */
static int drop_on_close(void *arg, curl_socket_t fd, curlsocktype purpose) {
    const struct linger now = {.l_onoff = 1, .l_linger = 0};

    (void)arg, (void)purpose;
    return setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof(now)) == 0 ? CURL_SOCKOPT_OK
                                                                         : CURL_SOCKOPT_ERROR;
}

/* The address of a removed node may stay in [peers], and its certificate stays valid. */
static bool meets_removed_node(const struct transfer *transfer) {
    const struct peer_call *call = transfer->call;
    const struct curl_tlssessioninfo *session = NULL;

    if (call->node != 0 || !peer_regions_have_removed(transfer->regions, call->region, 0) ||
        curl_easy_getinfo(transfer->easy, CURLINFO_TLS_SSL_PTR, &session) != CURLE_OK ||
        session->backend != CURLSSLBACKEND_OPENSSL || session->internals == NULL) {
        return false;
    }
    const uint64_t node = tls_peer_node(session->internals);

    return node != 0 && peer_regions_have_removed(transfer->regions, call->region, node);
}

/* Called when a connection stands and nothing of this request has been written to it, and never
 * again before it is. */
static int note_begin(void *arg, char *local_ip, char *remote_ip, int local_port, int remote_port) {
    struct transfer *transfer = arg;

    (void)local_ip, (void)remote_ip, (void)local_port, (void)remote_port;
    transfer->is_shunned = meets_removed_node(transfer);
    if (transfer->is_shunned) {
        return CURL_PREREQFUNC_ABORT;
    }
    transfer->is_begun = true;
    transfer->sent = small_body(transfer->call) != NULL ? transfer->call->body.len : transfer->sent;
    transfer->begun_ms = world_mono_ms(world_system());
    if (transfer->faults != NULL) {
        const struct link link = transfer_link(transfer);
        transfer->is_refused = link_faults_lose(transfer->faults, &link.to);
    }
    return transfer->is_refused ? CURL_PREREQFUNC_ABORT : CURL_PREREQFUNC_OK;
}

/* A connection that was made with another certificate or authority is not used with this one. */
static bool transfer_set_identity(struct transfer *transfer, const struct transfer_terms *terms) {
    if (transfer->identity == terms->identity_number) {
        return true;
    }
    transfer->identity = terms->identity_number;
    return curl_library_trust_only(transfer->easy, &terms->identity->ca) &&
           curl_library_set_blob(transfer->easy, CURLOPT_SSLCERT_BLOB, &terms->identity->cert) &&
           curl_library_set_blob(transfer->easy, CURLOPT_SSLKEY_BLOB, &terms->identity->key);
}

static bool transfer_set_security(CURL *easy) {
    /* No resumed sessions and no cached authorities: each new connection verifies anew, so that
       changed certificates count at once. */
    return curl_easy_setopt(easy, CURLOPT_CA_CACHE_TIMEOUT, 0L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_3) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 1L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 2L) == CURLE_OK;
}

static bool transfer_set_protocol(CURL *easy) {
    return curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "https") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 0L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_PROXY, "") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_NOPROXY, "*") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_TCP_NODELAY, 1L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SOCKOPTFUNCTION, drop_on_close) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)LIMIT_PEER_CONNECT_MS) ==
               CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_MAXFILESIZE_LARGE, (curl_off_t)LIMIT_PEER_BODY) ==
               CURLE_OK;
}

static bool transfer_set_callbacks(struct transfer *transfer) {
    return curl_easy_setopt(transfer->easy, CURLOPT_PRIVATE, transfer) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_ERRORBUFFER, transfer->error) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_PREREQFUNCTION, note_begin) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_PREREQDATA, transfer) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_READFUNCTION, give_body) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_READDATA, transfer) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_SEEKFUNCTION, rewind_body) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_SEEKDATA, transfer) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_WRITEFUNCTION, take_body) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_WRITEDATA, transfer) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_HEADERFUNCTION, take_head) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_HEADERDATA, transfer) == CURLE_OK;
}

static bool transfer_set_faults(struct transfer *transfer) {
    return curl_easy_setopt(transfer->easy, CURLOPT_OPENSOCKETFUNCTION, open_socket) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_OPENSOCKETDATA, transfer) == CURLE_OK;
}

void transfer_free(struct transfer *transfer) {
    if (transfer->easy != NULL) {
        curl_easy_cleanup(transfer->easy);
    }
    curl_slist_free_all(transfer->headers);
    curl_slist_free_all(transfer->connect_to);
    curl_slist_free_all(transfer->addresses);
    free(transfer);
}

struct transfer *transfer_new(struct peer_regions *regions, struct link_faults *faults) {
    struct transfer *transfer = calloc(1, sizeof(*transfer));

    if (transfer == NULL) {
        return NULL;
    }
    transfer->regions = regions;
    transfer->faults = faults;
    transfer->easy = curl_library_new_handle();
    if (transfer->easy == NULL || !transfer_set_security(transfer->easy) ||
        !transfer_set_protocol(transfer->easy) || !transfer_set_callbacks(transfer) ||
        (faults != NULL && !transfer_set_faults(transfer))) {
        transfer_free(transfer);
        return NULL;
    }
    return transfer;
}

void transfer_clear(struct transfer *transfer) {
    curl_slist_free_all(transfer->headers);
    curl_slist_free_all(transfer->connect_to);
    curl_slist_free_all(transfer->addresses);
    transfer->headers = NULL;
    transfer->connect_to = NULL;
    transfer->addresses = NULL;
    transfer->call = NULL;
}

/* The head fields of one call. "Expect:" without a value takes curl's own away: waiting for a 100
 * would cost a round. Headers that only state HTTP's defaults are left out too, because they would
 * be a good part of an idle deployment's traffic. */
static bool transfer_set_headers(struct transfer *transfer, const char *content_type) {
    char line[256];
    struct curl_slist *list;
    int len = strcmp(content_type, "application/octet-stream") == 0
                  ? snprintf(line, sizeof(line), "Content-Type:")
                  : snprintf(line, sizeof(line), "Content-Type: %s", content_type);

    if (len < 0 || (size_t)len >= sizeof(line)) {
        return false;
    }
    transfer->headers = curl_slist_append(NULL, line);
    if (transfer->headers == NULL) {
        return false;
    }
    list = curl_slist_append(transfer->headers, "Expect:");
    list = list != NULL ? curl_slist_append(transfer->headers, "Accept:") : NULL;
    if (list != NULL && transfer->call->is_probe) { /* TLS has named the peer already */
        list = curl_slist_append(transfer->headers, "Host: redoubt");
    }
    if (list != NULL && transfer->call->proof[0] != '\0') {
        (void)snprintf(line, sizeof(line), NODE_PROOF_HEADER ": %s", transfer->call->proof);
        list = curl_slist_append(transfer->headers, line);
    }
    return list != NULL &&
           curl_easy_setopt(transfer->easy, CURLOPT_HTTPHEADER, transfer->headers) == CURLE_OK;
}

/* To its address, under the name that its certificate must have. */
static bool transfer_set_place(struct transfer *transfer, const struct resolved *addresses) {
    const struct route *route = &transfer->route;
    char line[ROUTE_NAME + ROUTE_ADDRESS + 64];
    int len = snprintf(line, sizeof(line), "%s:%u:%s:%u", route->name, route->port, route->host,
                       route->port);

    CHECK(len > 0 && (size_t)len < sizeof(line));
    curl_slist_free_all(transfer->connect_to);
    transfer->connect_to = curl_slist_append(NULL, line);
    return transfer->connect_to != NULL &&
           curl_easy_setopt(transfer->easy, CURLOPT_CONNECT_TO, transfer->connect_to) == CURLE_OK &&
           curl_library_set_addresses(transfer->easy, route->host, route->port, addresses,
                                      &transfer->addresses);
}

bool transfer_set_route(struct transfer *transfer, const struct resolved *addresses,
                        const struct transfer_terms *terms) {
    char url[1024];
    uint64_t now_ms = world_mono_ms(world_system());
    int len = snprintf(url, sizeof(url), "https://%s:%u%s", transfer->route.name,
                       transfer->route.port, transfer->call->path);

    if (len < 0 || (size_t)len >= sizeof(url) || now_ms >= transfer->deadline_ms) {
        return false;
    }
    transfer->error[0] = '\0';
    transfer->is_shunned = false;
    transfer->routed_ms = now_ms;
    return transfer_set_place(transfer, addresses) && transfer_set_identity(transfer, terms) &&
           curl_easy_setopt(transfer->easy, CURLOPT_URL, url) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_FRESH_CONNECT, (long)transfer->is_repeated) ==
               CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_MAXLIFETIME_CONN, terms->age_s) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_MAXAGE_CONN, terms->idle_s) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_TIMEOUT_MS,
                            (long)(transfer->deadline_ms - now_ms)) == CURLE_OK;
}

bool transfer_set_call(struct transfer *transfer, struct peer_call *call) {
    unsigned timeout_ms = call->timeout_ms == 0 ? LIMIT_PEER_CALL_MS : call->timeout_ms;

    transfer->call = call;
    transfer->sent = 0;
    transfer->head_len = 0;
    transfer->is_over_limit = transfer->is_shunned = false;
    transfer->error[0] = '\0';
    transfer->is_begun = false;
    transfer->is_refused = false;
    transfer->is_repeated = false;
    transfer->turn = (struct peer_turn){.wanted = call->address};
    transfer->deadline_ms = world_mono_ms(world_system()) + timeout_ms;
    return transfer_set_headers(transfer, call->content_type) &&
           curl_easy_setopt(transfer->easy, CURLOPT_POSTFIELDS, small_body(call)) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_POST, 1L) == CURLE_OK &&
           curl_easy_setopt(transfer->easy, CURLOPT_POSTFIELDSIZE_LARGE,
                            (curl_off_t)call->body.len) == CURLE_OK;
}

bool transfer_repeat(struct transfer *transfer, CURLcode result) {
    if (result != CURLE_SEND_FAIL_REWIND || transfer->call->send_once || transfer->is_repeated) {
        return false;
    }
    transfer->is_repeated = true;
    transfer->sent = 0;
    transfer->head_len = 0;
    return true;
}

/* Connections that stood before the last reload are not used any more: by their age, which curl
 * counts in whole seconds, so that the youngest of them may be for two more. */
long connection_age_s(uint64_t reloaded_ms) {
    uint64_t age_s;

    if (reloaded_ms == 0) {
        return 0; /* any */
    }
    age_s = (world_mono_ms(world_system()) - reloaded_ms) / 1000;
    return age_s == 0 ? 1 : age_s > INT32_MAX ? INT32_MAX : (long)age_s;
}

/* When a link is cut, TCP tells of it much later than a call's time is over, and each connection
 * that was kept would cost another call its whole time. So when one had no answer in time, what has
 * brought none since that request left is not used again, wherever it leads: a connection more is
 * cheap, and curl looks at all of them by the terms of one. It counts whole seconds; the youngest
 * may be used for two more. */
long connection_idle_s(uint64_t unanswered_ms) {
    uint64_t since_s = (world_mono_ms(world_system()) - unanswered_ms) / 1000;

    if (unanswered_ms == 0 || since_s > CONNECTION_IDLE_S) {
        return CONNECTION_IDLE_S;
    }
    return since_s <= 2 ? 1 : (long)since_s - 1;
}
