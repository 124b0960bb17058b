/* A closed-loop HTTP load generator: C connections, one request in flight on each, for S seconds;
 * prints rate and latencies.
 *
 *   load HOST PORT WHAT CONNECTIONS SECONDS [SECRETS [BYTES of a value [FOLDER of the names [REGION
 *        that gets a replica of what prepare creates...]]]]
 *
 * WHAT: prepare (create SECRETS secrets), once, change, rotate (get each of them once, put a value
 * to each once, RotateSecret by the function "bench"), get, put (any of them, all alike). Of other
 * servers: file (GET /file), etcd-prepare, etcd-range, etcd-put (JSON gateway), vault-prepare,
 * vault-get, vault-put (KV version 2 at secret/, with VAULT_TOKEN).
 * Redoubt's requests are signed one by one, with a signing key that is derived once, as an SDK
 * does, for AWS_DEFAULT_REGION or us-east-1. Credentials come from AWS_ACCESS_KEY_ID and
 * AWS_SECRET_ACCESS_KEY. Every answer must be 200: anything else is counted and makes the exit
 * status 1. */
#include "base/buf.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/format.h"
#include "bench/request.h"
#include "crypto/digest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

enum {
    VALUE_BYTES = 200, /* as everything beside it carries */
    CONNECTIONS_MAX = 1024,
    SAMPLES_MAX = 20 * 1000 * 1000,
    WARM_UP_MS = 500,
};

struct connection {
    int fd;
    uint64_t sent_ns;
    size_t sent, request_len, received;
    char request[REQUEST_MAX];
    char response[RESPONSE_MAX];
};

struct load {
    struct signer signer;
    const char *what;
    uint64_t secrets;
    uint64_t next; /* number of the next request */
    uint64_t last; /* prepare, once, change: stop after this one; 0: until the time is over */
    uint64_t failures;
    uint64_t answered; /* those of the warm-up too */
    uint32_t *samples_us;
    size_t n_samples;
    const char *folder;                        /* of the names */
    char replicas[BODY_MAX - VALUE_MAX - 512]; /* a member of CreateSecret, or nothing */
    char value[VALUE_MAX + 1];
    char token[256]; /* Vault's header, or nothing */
};

/* ---- requests ---- */

static size_t rotate_request(struct load *load, char *out, uint64_t secret) {
    char body[BODY_MAX], token[UUID_TEXT];

    world_uuid(world_system(), token);
    (void)format_text(
        body, sizeof(body),
        "{\"SecretId\":\"%s/%06llu\",\"ClientRequestToken\":\"%s\","
        "\"RotationLambdaARN\":\"bench\",\"RotationRules\":{\"AutomaticallyAfterDays\":30}}",
        load->folder, (unsigned long long)secret, token);
    return signed_request(&load->signer, out, "RotateSecret", body);
}

static size_t redoubt_request(struct load *load, char *out, uint64_t number) {
    char body[BODY_MAX], token[UUID_TEXT];
    uint64_t secret = number % load->secrets;
    bool is_new = strcmp(load->what, "prepare") == 0;

    if (strcmp(load->what, "rotate") == 0) {
        return rotate_request(load, out, secret);
    }
    if (strcmp(load->what, "get") == 0 || strcmp(load->what, "once") == 0) {
        (void)format_text(body, sizeof(body), "{\"SecretId\":\"%s/%06llu\"}", load->folder,
                          (unsigned long long)secret);
        return signed_request(&load->signer, out, "GetSecretValue", body);
    }
    world_uuid(world_system(), token);
    (void)format_text(
        body, sizeof(body),
        "{\"%s\":\"%s/%06llu\",\"ClientRequestToken\":\"%s\",\"SecretString\":\"%s\"%s}",
        is_new ? "Name" : "SecretId", load->folder, (unsigned long long)secret, token, load->value,
        is_new ? load->replicas : "");
    return signed_request(&load->signer, out, is_new ? "CreateSecret" : "PutSecretValue", body);
}

static size_t etcd_request(const struct load *load, char *out, uint64_t number) {
    char key[128], body[BODY_MAX];
    struct buf key64, value64;
    size_t len;

    (void)format_text(key, sizeof(key), "%s/%06llu", load->folder,
                      (unsigned long long)(number % load->secrets));
    buf_init(&key64, 2 * sizeof(key));
    buf_init(&value64, 2 * VALUE_MAX);
    base64_encode(&key64, key, strlen(key));
    base64_encode(&value64, load->value, strlen(load->value));
    if (strcmp(load->what, "etcd-range") != 0) {
        (void)format_text(body, sizeof(body), "{\"key\":\"%.*s\",\"value\":\"%.*s\"}",
                          (int)key64.len, (const char *)key64.data, (int)value64.len,
                          (const char *)value64.data);
        len = plain_request(&load->signer, out, "POST", "/v3/kv/put", load->token, body);
    } else {
        (void)format_text(body, sizeof(body), "{\"key\":\"%.*s\"}", (int)key64.len,
                          (const char *)key64.data);
        len = plain_request(&load->signer, out, "POST", "/v3/kv/range", load->token, body);
    }
    buf_fini(&key64);
    buf_fini(&value64);
    return len;
}

static size_t vault_request(const struct load *load, char *out, uint64_t number) {
    char path[128], body[BODY_MAX];

    (void)format_text(path, sizeof(path), "/v1/secret/data/%s/%06llu", load->folder,
                      (unsigned long long)(number % load->secrets));
    if (strcmp(load->what, "vault-get") == 0) {
        return plain_request(&load->signer, out, "GET", path, load->token, "");
    }
    (void)format_text(body, sizeof(body), "{\"data\":{\"value\":\"%s\"}}", load->value);
    return plain_request(&load->signer, out, "POST", path, load->token, body);
}

static size_t make_request(struct load *load, char *out) {
    uint64_t number = load->next++;

    if (load->last == 0) {
        number = any_number(number);
    }

    if (strcmp(load->what, "file") == 0) {
        return plain_request(&load->signer, out, "GET", "/file", load->token, "");
    }
    if (strncmp(load->what, "etcd", 4) == 0) {
        return etcd_request(load, out, number);
    }
    if (strncmp(load->what, "vault", 5) == 0) {
        return vault_request(load, out, number);
    }
    return redoubt_request(load, out, number);
}

/* ---- connections ---- */

static void send_next(struct load *load, struct connection *connection) {
    connection->request_len = make_request(load, connection->request);
    connection->received = 0;
    connection->sent_ns = now_ns();
    CHECK(send(connection->fd, connection->request, connection->request_len, 0) ==
          (ssize_t)connection->request_len);
}

/* True when an answer is complete. */
static bool receive(struct load *load, struct connection *connection, bool warm) {
    ssize_t got = recv(connection->fd, connection->response + connection->received,
                       RESPONSE_MAX - 1 - connection->received, 0);
    size_t whole;

    if (got <= 0) {
        (void)fprintf(stderr, "load: the server closed a connection\n");
        exit(1);
    }
    connection->received += (size_t)got;
    connection->response[connection->received] = '\0';
    whole = answer_length(connection->response, connection->received);
    if (whole == 0 || connection->received < whole) {
        return false;
    }
    load->answered++;
    if (strncmp(connection->response, "HTTP/1.1 200", 12) != 0) {
        if (load->failures++ == 0) {
            (void)fprintf(stderr, "load: %s\n", connection->response);
        }
    } else if (warm && load->n_samples < SAMPLES_MAX) {
        load->samples_us[load->n_samples++] = (uint32_t)((now_ns() - connection->sent_ns) / 1000);
    }
    return true;
}

static void report(struct load *load, unsigned connections, double seconds) {
    qsort(load->samples_us, load->n_samples, sizeof(uint32_t), compare_samples);
    (void)printf(
        "%-12s %4u connections %9.0f /s   p50 %6u us   p99 %6u us   p99.9 %6u us   failures %llu"
        "   answered %llu\n",
        load->what, connections, (double)load->n_samples / seconds,
        percentile(load->samples_us, load->n_samples, 0.5),
        percentile(load->samples_us, load->n_samples, 0.99),
        percentile(load->samples_us, load->n_samples, 0.999), (unsigned long long)load->failures,
        (unsigned long long)load->answered);
}

static void run(struct load *load, struct connection *connections, unsigned n, double seconds) {
    int epoll = epoll_create1(0);
    uint64_t start, warm_at, end;
    unsigned busy = n;
    struct epoll_event events[64];

    CHECK(epoll >= 0);
    for (unsigned i = 0; i < n; i++) {
        struct epoll_event event = {.events = EPOLLIN, .data.u32 = i};
        connections[i].fd = open_socket(load->signer.host, load->signer.port);
        CHECK(epoll_ctl(epoll, EPOLL_CTL_ADD, connections[i].fd, &event) == 0);
    }
    start = now_ns();
    warm_at = start + (load->last ? 0 : WARM_UP_MS * 1000000ULL);
    end = load->last ? UINT64_MAX : warm_at + (uint64_t)(seconds * 1e9);
    for (unsigned i = 0; i < n; i++) {
        send_next(load, &connections[i]);
    }
    while (busy > 0) {
        int got = epoll_wait(epoll, events, ARRAY_LEN(events), 10000);
        if (got <= 0) {
            (void)fprintf(stderr, "load: no answer within 10 s\n");
            exit(1);
        }
        for (int i = 0; i < got; i++) {
            struct connection *connection = &connections[events[i].data.u32];
            uint64_t now = now_ns();
            if (!receive(load, connection, now >= warm_at && now < end)) {
                continue;
            }
            if (now >= end || (load->last && load->next >= load->last)) {
                busy--;
            } else {
                send_next(load, connection);
            }
        }
    }
    report(load, n, load->last ? (double)(now_ns() - start) / 1e9 : seconds);
    (void)close(epoll);
}

/* The regions of argv from `first` on. */
static void set_replicas(struct load *load, int first, int argc, char **argv) {
    size_t used = 0;

    for (int i = first; i < argc; i++) {
        int len = snprintf(load->replicas + used, sizeof(load->replicas) - used,
                           "%s{\"Region\":\"%s\"}%s", i == first ? ",\"AddReplicaRegions\":[" : ",",
                           argv[i], i == argc - 1 ? "]" : "");
        CHECK(len > 0 && (size_t)len < sizeof(load->replicas) - used);
        used += (size_t)len;
    }
}

int main(int argc, char **argv) {
    struct load load = {.secrets = 1, .folder = "bench"};
    struct connection *connections;
    size_t bytes = VALUE_BYTES;
    const char *region, *token = getenv("VAULT_TOKEN");
    unsigned n;

    if (argc < 6) {
        (void)fprintf(stderr, "usage: load HOST PORT WHAT CONNECTIONS SECONDS [SECRETS [BYTES "
                              "[FOLDER [REGION...]]]]\n");
        return 2;
    }
    region = getenv("AWS_DEFAULT_REGION");
    signer_init(&load.signer, argv[1], (unsigned)strtoul(argv[2], NULL, 10),
                region ? region : "us-east-1");
    load.what = argv[3];
    if (strncmp(load.what, "vault", 5) == 0 && token != NULL) {
        (void)format_text(load.token, sizeof(load.token), "X-Vault-Token: %s\r\n", token);
    }
    n = (unsigned)strtoul(argv[4], NULL, 10);
    if (argc > 6) {
        load.secrets = strtoull(argv[6], NULL, 10);
    }
    if (argc > 7) {
        bytes = strtoul(argv[7], NULL, 10);
    }
    if (argc > 8 && strlen(argv[8]) < BODY_MAX - VALUE_MAX - 512) {
        load.folder = argv[8];
    }
    set_replicas(&load, 9, argc, argv);
    if (n == 0 || n > CONNECTIONS_MAX || load.secrets == 0 || bytes > VALUE_MAX) {
        return 2;
    }
    for (size_t i = 0; i < bytes; i++) {
        load.value[i] = (char)('0' + i % 10);
    }
    if (strstr(load.what, "prepare") != NULL || strcmp(load.what, "once") == 0 ||
        strcmp(load.what, "change") == 0 || strcmp(load.what, "rotate") == 0) {
        load.last = load.secrets;
    } else {
        world_random(world_system(), &load.next, sizeof(load.next));
    }
    load.samples_us = calloc(SAMPLES_MAX, sizeof(uint32_t));
    connections = calloc(n, sizeof(*connections));
    CHECK(load.samples_us != NULL && connections != NULL);
    run(&load, connections, n, strtod(argv[5], NULL));
    free(connections);
    free(load.samples_us);
    signer_fini(&load.signer);
    return load.failures != 0;
}
