#include "bench/request.h"

#include "base/bytes.h"
#include "base/check.h"
#include "base/format.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

uint64_t now_ns(void) {
    struct timespec now;

    CHECK(clock_gettime(CLOCK_MONOTONIC, &now) == 0);
    return (uint64_t)now.tv_sec * 1000000000U + (uint64_t)now.tv_nsec;
}

/* ---- requests ---- */

static const char *from_environment(const char *name) {
    const char *value = getenv(name);
    return value ? value : "";
}

void signer_init(struct signer *signer, const char *host, unsigned port, const char *region) {
    const char *secret = from_environment("AWS_SECRET_ACCESS_KEY");

    *signer = (struct signer){.host = host, .port = port, .region = region};
    signer->key_id = from_environment("AWS_ACCESS_KEY_ID");
    CHECK(secret_init_copy(&signer->secret_key, secret, strlen(secret)));
}

void signer_set_session(struct signer *signer, const char *key_id, const char *secret,
                        const char *token) {
    secret_fini(&signer->secret_key);
    CHECK(secret_init_copy(&signer->secret_key, secret, strlen(secret)));
    signer->key_id = key_id;
    signer->session_token = token;
    signer->date[0] = '\0';
}

void signer_fini(struct signer *signer) {
    secret_fini(&signer->secret_key);
}

static void fill_key(struct signer *signer, const char *date) {
    if (strcmp(signer->date, date) != 0) {
        memcpy(signer->date, date, sizeof(signer->date));
        sigv4_signing_key(&signer->secret_key, date, signer->region, "secretsmanager", signer->key);
    }
}

size_t plain_request(const struct signer *signer, char out[REQUEST_MAX], const char *method,
                     const char *path, const char *headers, const char *body) {
    const size_t len = format_text(
        out, REQUEST_MAX, "%s %s HTTP/1.1\r\nHost: %s:%u\r\n%sContent-Length: %zu\r\n\r\n%s",
        method, path, signer->host, signer->port, headers, strlen(body), body);

    CHECK(len < REQUEST_MAX);
    return len;
}

size_t signed_request(struct signer *signer, char *out, const char *operation, const char *body) {
    const bool is_session = signer->session_token != NULL;
    const char *token = is_session ? signer->session_token : "";
    struct sigv4_claim claim = {.service = "secretsmanager"};
    char host[64], target[64], authorization[512];
    time_t seconds = time(NULL);
    struct tm utc;
    size_t len;

    if (seconds != signer->seconds) {
        signer->seconds = seconds;
        CHECK(gmtime_r(&seconds, &utc) != NULL);
        (void)strftime(signer->timestamp, sizeof(signer->timestamp), "%Y%m%dT%H%M%SZ", &utc);
    }
    memcpy(claim.timestamp, signer->timestamp, sizeof(claim.timestamp));
    memcpy(claim.date, signer->timestamp, sizeof(claim.date) - 1);
    (void)format_text(claim.region, sizeof(claim.region), "%s", signer->region);
    (void)format_text(claim.access_key_id, sizeof(claim.access_key_id), "%s", signer->key_id);
    claim.signed_headers = is_session
                               ? "content-type;host;x-amz-date;x-amz-security-token;x-amz-target"
                               : "content-type;host;x-amz-date;x-amz-target";
    claim.signed_headers_len = strlen(claim.signed_headers);
    fill_key(signer, claim.date);
    (void)format_text(host, sizeof(host), "%s:%u", signer->host, signer->port);
    (void)format_text(target, sizeof(target), "secretsmanager.%s", operation);
    const struct sigv4_header headers[] = {
        {"content-type", 12, "application/x-amz-json-1.1", 26},
        {"host", 4, host, strlen(host)},
        {"x-amz-date", 10, claim.timestamp, strlen(claim.timestamp)},
        {"x-amz-target", 12, target, strlen(target)},
        {"x-amz-security-token", 20, token, strlen(token)},
    };
    const struct sigv4_request request = {.method = "POST",
                                          .path = "/",
                                          .path_len = 1,
                                          .query = "",
                                          .headers = headers,
                                          .n_headers = ARRAY_LEN(headers) - (is_session ? 0 : 1),
                                          .body = (const uint8_t *)body,
                                          .body_len = strlen(body)};
    CHECK(sigv4_sign(&request, &claim, signer->key, authorization, sizeof(authorization)));
    len = format_text(
        out, REQUEST_MAX,
        "POST / HTTP/1.1\r\nHost: %s\r\nContent-Type: application/x-amz-json-1.1\r\nX-Amz-Date: "
        "%s\r\nX-Amz-Target: %s%s%s\r\nAuthorization: %s\r\nContent-Length: %zu\r\n\r\n%s",
        host, claim.timestamp, target, is_session ? "\r\nX-Amz-Security-Token: " : "", token,
        authorization, strlen(body), body);
    CHECK(len < REQUEST_MAX);
    return len;
}

/* ---- connections ---- */

int open_socket(const char *host, unsigned port) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    int one = 1;

    CHECK(inet_pton(AF_INET, host, &address.sin_addr) == 1);
    CHECK(fd >= 0);
    if (connect(fd, (const struct sockaddr *)&address, sizeof(address)) != 0) {
        (void)fprintf(stderr, "cannot connect to %s:%u: %s\n", host, port, strerror(errno));
        exit(1);
    }
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    return fd;
}

size_t answer_length(const char *response, size_t received) {
    const char *end = memmem(response, received, "\r\n\r\n", 4);
    const char *length;

    if (end == NULL) {
        return 0;
    }
    length = strcasestr(response, "\r\nContent-Length:");
    CHECK(length != NULL && length < end); /* all servers send one for these requests */
    return (size_t)(end - response) + 4 + strtoul(length + 17, NULL, 10);
}

/* ---- numbers ---- */

/* splitmix64 */
uint64_t any_number(uint64_t seed) {
    uint64_t z = seed * 0x9e3779b97f4a7c15U;

    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9U;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebU;
    return z ^ (z >> 31);
}

int compare_samples(const void *a, const void *b) {
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

uint32_t percentile(const uint32_t *samples, size_t n, double part) {
    size_t at = (size_t)(part * (double)n);
    return n > 0 ? samples[at < n ? at : n - 1] : 0;
}
