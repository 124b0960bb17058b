#include "net/curl_library.h"

#include "base/limits.h"
#include "base/wipe.h"
#include "base/world.h"
#include "crypto/tls/system_authorities.h"
#include "crypto/tls/tls.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static pthread_once_t once = PTHREAD_ONCE_INIT;
static CURLcode once_code;

static void set_up(void) {
    tls_global_init();
    once_code = curl_global_init_mem(CURL_GLOBAL_DEFAULT, wipe_malloc, wipe_free, wipe_realloc,
                                     wipe_strdup, wipe_calloc);
}

CURLcode curl_library_setup(void) {
    CHECK(pthread_once(&once, set_up) == 0);
    return once_code;
}

bool curl_library_reset(CURL *easy) {
    curl_easy_reset(easy);
    /* The libcurl of the portable builds knows only Debian's path. */
    return curl_easy_setopt(easy, CURLOPT_CAINFO, tls_system_authorities()) == CURLE_OK;
}

CURL *curl_library_new_handle(void) {
    CURL *easy = curl_library_setup() == CURLE_OK ? curl_easy_init() : NULL;

    if (easy != NULL && !curl_library_reset(easy)) {
        curl_easy_cleanup(easy);
        return NULL;
    }
    return easy;
}

bool curl_library_set_up_call(CURL *easy, const char *url) {
    return curl_easy_setopt(easy, CURLOPT_URL, url) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 1L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 2L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 0L) == CURLE_OK &&
           /* Web application firewalls commonly refuse requests without a User-Agent. */
           curl_easy_setopt(easy, CURLOPT_USERAGENT, "redoubt/" REDOUBT_VERSION) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_PROXY, "") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_NOPROXY, "*") == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)LIMIT_PEER_CONNECT_MS) ==
               CURLE_OK;
}

static size_t collect(char *data, size_t size, size_t n, void *arg) {
    struct buf *out = arg;

    buf_append(out, data, size * n);
    return out->failed ? 0 : size * n;
}

bool curl_library_collect(CURL *easy, struct buf *out) {
    return curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, collect) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_WRITEDATA, out) == CURLE_OK;
}

bool curl_library_set_blob(CURL *easy, CURLoption option, const struct buf *bytes) {
    struct curl_blob blob = {.data = bytes->data, .len = bytes->len, .flags = CURL_BLOB_COPY};

    return curl_easy_setopt(easy, option, &blob) == CURLE_OK;
}

enum errc curl_library_set_file(CURL *easy, CURLoption option, const char *path, struct err *err) {
    struct buf pem;
    enum errc code;

    if (path == NULL) {
        return OK;
    }
    buf_init(&pem, LIMIT_PEM);
    code = tls_file_read(path, &pem, err);
    if (code == OK && !curl_library_set_blob(easy, option, &pem)) {
        code = err_default(err, ERR_NO_MEMORY);
    }
    buf_fini(&pem);
    return code;
}

/* --- trusted CAs --- */

static bool distrust_system(CURL *easy) {
    return curl_easy_setopt(easy, CURLOPT_CAINFO, NULL) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_CAPATH, NULL) == CURLE_OK;
}

bool curl_library_trust_only(CURL *easy, const struct buf *pem) {
    return distrust_system(easy) && curl_library_set_blob(easy, CURLOPT_CAINFO_BLOB, pem);
}

enum errc curl_library_trust_only_file(CURL *easy, const char *path, struct err *err) {
    if (path != NULL && !distrust_system(easy)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return curl_library_set_file(easy, CURLOPT_CAINFO_BLOB, path, err);
}

/* --- name resolution --- */

/* Returns false for a numeric address, which needs no lookup. */
static bool is_name(const char *host) {
    struct in_addr v4;

    return host[0] != '[' && inet_pton(AF_INET, host, &v4) != 1;
}

/* Writes a CURLOPT_RESOLVE entry: "host:port:address,[address]". */
static bool write_addresses(const char *host, unsigned port, const struct resolved *addresses,
                            char *out, size_t size) {
    int len = snprintf(out, size, "%s:%u:", host, port);

    for (size_t i = 0; i < addresses->n && len > 0 && (size_t)len < size; i++) {
        const union resolved_address *address = &addresses->addresses[i];
        const bool is_v4 = address->any.sa_family == AF_INET;
        const void *number =
            is_v4 ? (const void *)&address->v4.sin_addr : (const void *)&address->v6.sin6_addr;
        char text[INET6_ADDRSTRLEN];
        if (inet_ntop(address->any.sa_family, number, text, sizeof(text)) == NULL) {
            return false;
        }
        len += snprintf(out + len, size - (size_t)len, is_v4 ? "%s%s" : "%s[%s]", i > 0 ? "," : "",
                        text);
    }
    return len > 0 && (size_t)len < size;
}

bool curl_library_set_addresses(CURL *easy, const char *host, unsigned port,
                                const struct resolved *addresses, struct curl_slist **list) {
    char line[LIMIT_ADDRESS + 16 + RESOLVED_MAX * (INET6_ADDRSTRLEN + 3)];

    curl_slist_free_all(*list);
    *list = NULL;
    if (is_name(host)) {
        *list = write_addresses(host, port, addresses, line, sizeof(line))
                    ? curl_slist_append(NULL, line)
                    : NULL;
        if (*list == NULL) {
            return false;
        }
    }
    return curl_easy_setopt(easy, CURLOPT_RESOLVE, *list) == CURLE_OK;
}

/* --- blocking calls --- */

bool curl_library_split_place(const char *place, char host[LIMIT_ADDRESS + 1], unsigned *ret_port) {
    CURLU *parts = curl_url();
    char *name = NULL, *port = NULL;
    const bool is_good =
        parts != NULL &&
        curl_url_set(parts, CURLUPART_URL, place, CURLU_DEFAULT_SCHEME) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_HOST, &name, 0) == CURLUE_OK &&
        curl_url_get(parts, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
        snprintf(host, LIMIT_ADDRESS + 1, "%s", name) <= LIMIT_ADDRESS;

    *ret_port = is_good ? (unsigned)strtoul(port, NULL, 10) : 0;
    curl_free(name);
    curl_free(port);
    curl_url_cleanup(parts);
    return is_good;
}

static bool is_cancelled(const struct curl_wait *wait) {
    return wait->is_cancelled != NULL && atomic_load(wait->is_cancelled);
}

static CURLcode find_name(CURL *easy, const struct curl_wait *wait, struct curl_slist **list) {
    const unsigned patience_ms =
        wait->connect_ms < wait->timeout_ms ? wait->connect_ms : wait->timeout_ms;
    char host[LIMIT_ADDRESS + 1];
    struct resolved addresses;
    struct err err;
    unsigned port;

    /* With a proxy, only the proxy's name is resolved. The proxy resolves the server's name. */
    if (!curl_library_split_place(wait->proxy != NULL ? wait->proxy->name : wait->place, host,
                                  &port) ||
        !is_name(host)) {
        return CURLE_OK;
    }
    if (resolver_wait(host, patience_ms, wait->is_cancelled, &addresses, &err) == OK) {
        return curl_library_set_addresses(easy, host, port, &addresses, list) ? CURLE_OK
                                                                              : CURLE_OUT_OF_MEMORY;
    }
    if (is_cancelled(wait)) {
        return CURLE_ABORTED_BY_CALLBACK;
    }
    if (wait->error != NULL) {
        (void)snprintf(wait->error, CURL_ERROR_SIZE, "Could not resolve host: %.*s (%.*s)", 100,
                       host, 100, err.message);
    }
    return CURLE_COULDNT_RESOLVE_HOST;
}

/* Drives the only transfer in `connections` until it ends or is cancelled. */
static CURLcode run(CURLM *connections, const struct curl_wait *wait) {
    int n_running = 1, n_left;
    const CURLMsg *message;

    while (curl_multi_perform(connections, &n_running) == CURLM_OK && n_running > 0) {
        if (is_cancelled(wait)) {
            return CURLE_ABORTED_BY_CALLBACK;
        }
        if (curl_multi_poll(connections, NULL, 0, LIMIT_CANCEL_LOOK_MS, NULL) != CURLM_OK) {
            break;
        }
    }
    message = curl_multi_info_read(connections, &n_left);
    return message != NULL ? message->data.result : CURLE_OUT_OF_MEMORY;
}

/* Uses the multi interface, because curl_easy_perform notices a cancellation only once a second. */
static CURLcode call(CURL *easy, const struct curl_wait *wait) {
    CURLM *connections = wait->connections != NULL ? wait->connections : curl_multi_init();
    CURLcode code = CURLE_OUT_OF_MEMORY;

    if (connections != NULL && curl_multi_add_handle(connections, easy) == CURLM_OK) {
        code = run(connections, wait);
        (void)curl_multi_remove_handle(connections, easy);
    }
    if (wait->connections == NULL) {
        (void)curl_multi_cleanup(connections);
    }
    return code;
}

static CURLcode perform(CURL *easy, const struct curl_wait *wait) {
    const uint64_t begun_ms = world_mono_ms(world_system());
    struct curl_slist *addresses = NULL;
    CURLcode code = find_name(easy, wait, &addresses);
    const uint64_t gone_ms = world_mono_ms(world_system()) - begun_ms;

    if (code == CURLE_OK && gone_ms >= wait->timeout_ms) {
        code = CURLE_OPERATION_TIMEDOUT;
    }
    if (code == CURLE_OK) {
        code = curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)(wait->timeout_ms - gone_ms));
    }
    if (code == CURLE_OK) {
        code = curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)wait->connect_ms);
    }
    if (code == CURLE_OK) {
        code = call(easy, wait);
    }
    (void)curl_easy_setopt(easy, CURLOPT_RESOLVE, NULL);
    curl_slist_free_all(addresses);
    return code;
}

/* --- calls through a proxy --- */

enum { HTTP_PROXY_AUTHENTICATION_REQUIRED = 407 };

/* Returns CURLE_PROXY with a message if the call has failed at the proxy, and `code` otherwise. */
static CURLcode blame_proxy(CURL *easy, const struct curl_wait *wait, CURLcode code,
                            char message[CURL_ERROR_SIZE]) {
    long refusal = 0, status = 0;

    if (code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST ||
        code == CURLE_COULDNT_RESOLVE_PROXY) {
        (void)snprintf(message, CURL_ERROR_SIZE, "the proxy %.100s cannot be reached",
                       wait->proxy->name);
        return CURLE_PROXY;
    }
    (void)curl_easy_getinfo(easy, CURLINFO_HTTP_CONNECTCODE, &refusal);
    (void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    refusal = status == HTTP_PROXY_AUTHENTICATION_REQUIRED ? status : refusal;
    if (refusal == 0 || refusal / 100 == 2 || code == CURLE_ABORTED_BY_CALLBACK) {
        return code;
    }
    (void)snprintf(
        message, CURL_ERROR_SIZE, "the proxy %.100s refused the call (HTTP status %ld)%s",
        wait->proxy->name, refusal,
        refusal == HTTP_PROXY_AUTHENTICATION_REQUIRED ? ": check the user and password in its URL"
                                                      : "");
    return CURLE_PROXY;
}

CURLcode curl_library_perform(CURL *easy, const struct curl_wait *wait) {
    char unused[CURL_ERROR_SIZE];
    char *const message = wait->error != NULL ? wait->error : unused;

    if (wait->proxy == NULL) {
        return perform(easy, wait);
    }
    if (wait->proxy->url[0] == '\0') {
        (void)snprintf(message, CURL_ERROR_SIZE,
                       "%.100s must be a proxy's URL, such as http://HOST:PORT", wait->proxy->name);
        return CURLE_PROXY;
    }
    if (curl_easy_setopt(easy, CURLOPT_PROXY, wait->proxy->url) != CURLE_OK ||
        curl_easy_setopt(easy, CURLOPT_NOPROXY, "") != CURLE_OK) {
        return CURLE_OUT_OF_MEMORY;
    }
    return blame_proxy(easy, wait, perform(easy, wait), message);
}
