/* Simulates many independent clients on loopback, each with its own TLS connection. A client
 * connects, logs in if it has a token, and makes its calls one after another. It repeats a failed
 * call as AWS's SDKs do. bench/cold_start.py uses this program.
 *
 *   crowd [OPTIONS] redoubt|vault|nginx PORT...       The clients use the ports in turn.
 *
 *   -n CLIENTS    default: 1
 *   -r RATE       clients that start in a second; default: all start at once
 *   -m CLIENTS    a client starts only while fewer than so many are running
 *   -c CALLS      calls of each client, not counting its login; default: 1
 *   -i MS         the time between the starts of a client's calls; default: no pause
 *   -p SECONDS    after its first call, a client pauses until so much of the run has passed
 *   -s SECRETS    the number of secrets to choose from; default: 1
 *   -o NUMBER     the first of those secrets; default: 0
 *   -t FILE       web identity tokens, one on each line; default: the environment's access key
 *   -w            write instead of reading
 *   -R            resume the TLS session of an earlier client
 *   -g GROUP      the group of the key exchange; default: X25519
 *   -a ATTEMPTS   of one call; default: 3
 *   -T SECONDS    the timeout of an attempt; default: 60
 *   -b SECONDS    count nothing until so much time has passed
 *   -e SECONDS    end after so much time; SIGTERM also ends the run
 *
 * The output is one JSON object. The time of a call includes its retries, and the handshake if the
 * call has opened the connection. The clients do not verify the server's certificate chain, because
 * they share the processors with the server. */
#include "base/bytes.h"
#include "base/check.h"
#include "bench/crowd_calls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <event2/event.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PORTS_MAX = 8, ANSWER_MAX = 4096, SAMPLES_MAX = 10 * 1000 * 1000, BACKOFF_MS = 1000 };
#define MS UINT64_C(1000000)

static char default_group[] = "X25519";

static struct {
    enum product product;
    unsigned ports[PORTS_MAX], n_ports;
    uint64_t clients, rate, running_max, calls, interval_ns, pause_ns, secrets, first_secret;
    uint64_t attempts, timeout_ns, begin_ns, end_ns;
    char *group;
    char **tokens;
    size_t n_tokens;
    bool writes, resumes;
} options = {.clients = 1,
             .calls = 1,
             .secrets = 1,
             .attempts = 3,
             .timeout_ns = 60000 * MS,
             .group = default_group};

struct counts {
    uint64_t finished; /* clients whose calls have all succeeded */
    uint64_t failed;   /* calls that have used all their attempts */
    uint64_t refused;  /* attempts that were answered with a retryable error */
    uint64_t broken;   /* attempts whose connection was closed */
    uint64_t late;     /* attempts that have timed out */
    uint64_t resumed;  /* handshakes */
    uint64_t refusal_ns_max;
};

static struct {
    struct event_base *base;
    SSL_CTX *tls;
    SSL_SESSION *sessions[PORTS_MAX]; /* the newest of each port */
    uint64_t start_ns, started, ended;
    struct counts counts;
    uint32_t *samples_us; /* the durations of successful calls */
    size_t n_samples;
} crowd;

struct client {
    struct caller caller;
    uint64_t number, calls_made, attempts;
    uint64_t due_ns;     /* when the current call was due */
    uint64_t attempt_ns; /* when the current attempt began; 0 between two attempts */
    SSL *tls;            /* NULL without a connection */
    struct event *event;
    bool is_sent, has_failed;
    size_t received;
    char answer[ANSWER_MAX];
};

static void start_client(uint64_t due_ns);
static void on_socket(evutil_socket_t fd, short what, void *arg);

static struct timeval time_until(uint64_t ns) {
    const uint64_t now = now_ns(), us = ns > now ? (ns - now) / 1000 : 0;

    return (struct timeval){.tv_sec = (time_t)(us / 1000000),
                            .tv_usec = (suseconds_t)(us % 1000000)};
}

static void run_at(uint64_t ns, event_callback_fn run, void *arg) {
    const struct timeval after = time_until(ns);

    CHECK(event_base_once(crowd.base, -1, EV_TIMEOUT, run, arg, &after) == 0);
}

/* --- connections --- */

static int on_ticket(SSL *tls, SSL_SESSION *session) {
    SSL_SESSION **slot = SSL_get_app_data(tls);

    SSL_SESSION_free(*slot);
    *slot = session;
    return 1;
}

static void connect_client(struct client *client) {
    SSL_SESSION **session = &crowd.sessions[client->number % options.n_ports];
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons((uint16_t)client->caller.signer.port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), on = 1;

    CHECK(fd >= 0 && setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)) == 0);
    CHECK(connect(fd, (const struct sockaddr *)&address, sizeof(address)) == 0 ||
          errno == EINPROGRESS);
    client->tls = SSL_new(crowd.tls);
    client->event =
        event_new(crowd.base, fd, EV_READ | EV_WRITE | EV_ET | EV_PERSIST, on_socket, client);
    CHECK(client->tls != NULL && client->event != NULL && SSL_set_fd(client->tls, fd) == 1);
    SSL_set_connect_state(client->tls);
    CHECK(SSL_set_app_data(client->tls, session) == 1);
    if (options.resumes && *session != NULL) {
        /* OpenSSL's client uses a session only once, so each connection gets a copy. */
        SSL_SESSION *copy = SSL_SESSION_dup(*session);
        CHECK(copy != NULL && SSL_set_session(client->tls, copy) == 1);
        SSL_SESSION_free(copy);
    }
}

static void disconnect_client(struct client *client) {
    /* A reset leaves no socket in TIME_WAIT, so a long run does not exhaust the local ports. */
    static const struct linger reset = {.l_onoff = 1, .l_linger = 0};

    if (client->tls != NULL) {
        const int fd = SSL_get_fd(client->tls);
        crowd.counts.resumed += SSL_session_reused(client->tls) == 1 ? 1 : 0;
        SSL_set_shutdown(client->tls, SSL_SENT_SHUTDOWN); /* or OpenSSL discards the session */
        SSL_free(client->tls);
        client->tls = NULL;
        event_free(client->event);
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
        (void)close(fd);
    }
}

/* --- calls --- */

static void on_attempt_due(evutil_socket_t fd, short what, void *arg) {
    struct client *client = arg;

    client->attempts++;
    client->attempt_ns = now_ns();
    client->is_sent = false;
    client->received = 0;
    if (client->tls == NULL) {
        connect_client(client);
    }
    const struct timeval timeout = time_until(client->attempt_ns + options.timeout_ns);
    CHECK(event_add(client->event, &timeout) == 0);
    event_active(client->event, EV_WRITE, 0);
}

static void end_client(struct client *client) {
    crowd.counts.finished += client->has_failed ? 0 : 1;
    disconnect_client(client);
    caller_fini(&client->caller);
    free(client);
    if (++crowd.ended == options.clients) {
        CHECK(event_base_loopbreak(crowd.base) == 0);
    } else if (options.running_max != 0 && crowd.started < options.clients) {
        start_client(now_ns());
    }
}

/* A client that has fallen behind its schedule calls at once, but does not try to catch up. */
static void begin_call(struct client *client, uint64_t due_ns) {
    const uint64_t now = now_ns();

    client->attempts = 0;
    client->attempt_ns = 0;
    client->due_ns = due_ns > now ? due_ns : now;
    run_at(client->due_ns, on_attempt_due, client);
}

static void end_call(struct client *client) {
    if (++client->calls_made == options.calls) {
        end_client(client);
    } else if (client->calls_made == 1 && options.pause_ns != 0) {
        const uint64_t offset_ns = options.interval_ns * client->number / options.clients;
        begin_call(client, crowd.start_ns + options.pause_ns + offset_ns);
    } else {
        begin_call(client, client->due_ns + options.interval_ns);
    }
}

/* Backs off for a random time below a limit that doubles with each attempt. */
static void fail_attempt(struct client *client, uint64_t *count) {
    const uint64_t limit_ns = BACKOFF_MS * MS << (client->attempts - 1);

    ++*count;
    client->attempt_ns = 0;
    if (client->attempts < options.attempts) {
        run_at(now_ns() + any_number(now_ns()) % limit_ns, on_attempt_due, client);
        return;
    }
    crowd.counts.failed++;
    client->has_failed = true;
    if (client->caller.web_token != NULL) {
        end_client(client);
    } else {
        end_call(client);
    }
}

static void take_answer(struct client *client) {
    const unsigned long status = strtoul(client->answer + strlen("HTTP/1.1 "), NULL, 10);
    const uint64_t now = now_ns();

    if (status >= 500 || status == 429 || status == 412) { /* Vault's standbys use 412 */
        if (now - client->attempt_ns > crowd.counts.refusal_ns_max) {
            crowd.counts.refusal_ns_max = now - client->attempt_ns;
        }
        fail_attempt(client, &crowd.counts.refused);
        return;
    }
    if (status != 200) {
        (void)fprintf(stderr, "crowd: %s\n", client->answer);
        exit(1);
    }
    if (crowd.n_samples < SAMPLES_MAX) {
        crowd.samples_us[crowd.n_samples++] = (uint32_t)((now - client->due_ns) / 1000);
    }
    if (client->caller.web_token != NULL) {
        caller_log_in(&client->caller, client->answer);
        begin_call(client, now);
    } else {
        end_call(client);
    }
}

/* Returns 1 when the answer is complete, and otherwise the result of OpenSSL's last call. */
static int advance(struct client *client) {
    int result = SSL_do_handshake(client->tls);

    if (result == 1 && !client->is_sent) {
        const uint64_t secret = any_number(client->number * options.calls + client->calls_made);
        char request[REQUEST_MAX];
        const size_t len =
            caller_request(&client->caller, options.first_secret + secret % options.secrets,
                           options.writes, request);
        client->is_sent = true;
        result = SSL_write(client->tls, request, (int)len);
    }
    while (result > 0) {
        const size_t whole = answer_length(client->answer, client->received);
        if (whole != 0 && client->received >= whole) {
            return 1;
        }
        result = SSL_read(client->tls, client->answer + client->received,
                          (int)(ANSWER_MAX - 1 - client->received));
        client->received += result > 0 ? (size_t)result : 0;
        client->answer[client->received] = '\0';
    }
    return result;
}

static void on_socket(evutil_socket_t fd, short what, void *arg) {
    struct client *client = arg;

    if (client->attempt_ns == 0) {
        return; /* the client is between two attempts */
    }
    const bool is_late = (what & EV_TIMEOUT) != 0;
    const int result = is_late ? 0 : advance(client);
    const int error = SSL_get_error(client->tls, result);

    if (result == 1) {
        take_answer(client);
    } else if (is_late || (error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)) {
        ERR_clear_error();
        disconnect_client(client);
        fail_attempt(client, is_late ? &crowd.counts.late : &crowd.counts.broken);
    }
}

/* --- the crowd --- */

static void start_client(uint64_t due_ns) {
    struct client *client = calloc(1, sizeof(*client));

    CHECK(client != NULL);
    client->number = crowd.started++;
    caller_init(&client->caller, options.product, options.ports[client->number % options.n_ports],
                options.n_tokens > 0 ? options.tokens[client->number % options.n_tokens] : NULL);
    begin_call(client, due_ns);
}

static void on_counting_begins(evutil_socket_t fd, short what, void *arg) {
    crowd.counts = (struct counts){0};
    crowd.n_samples = 0;
    crowd.start_ns = now_ns();
}

static void on_end(evutil_socket_t fd, short what, void *arg) {
    CHECK(event_base_loopbreak(crowd.base) == 0);
}

static void report(void) {
    const struct counts *counts = &crowd.counts;
    const double seconds = (double)(now_ns() - crowd.start_ns) / 1e9;

    qsort(crowd.samples_us, crowd.n_samples, sizeof(uint32_t), compare_samples);
    (void)printf("{\"seconds\":%.3f,\"calls\":%zu,\"p50_us\":%u,\"p99_us\":%u,\"finished\":%" PRIu64
                 ",\"failed\":%" PRIu64 ",\"refused\":%" PRIu64 ",\"broken\":%" PRIu64
                 ",\"late\":%" PRIu64 ",\"resumed\":%" PRIu64 ",\"slowest_refusal_ms\":%" PRIu64
                 "}\n",
                 seconds, crowd.n_samples, percentile(crowd.samples_us, crowd.n_samples, 0.5),
                 percentile(crowd.samples_us, crowd.n_samples, 0.99), counts->finished,
                 counts->failed, counts->refused, counts->broken, counts->late, counts->resumed,
                 counts->refusal_ns_max / MS);
}

static void read_tokens(const char *path) {
    FILE *file = fopen(path, "re");
    char *token = NULL;

    CHECK(file != NULL);
    for (size_t size = 0; getline(&token, &size, file) > 0; token = NULL) {
        token[strcspn(token, "\n")] = '\0';
        options.tokens = reallocarray(options.tokens, options.n_tokens + 1, sizeof(token));
        CHECK(options.tokens != NULL);
        options.tokens[options.n_tokens++] = token;
    }
    free(token);
    (void)fclose(file);
}

static bool read_option(int letter) {
    const struct {
        int letter;
        uint64_t *value, unit;
    } numbers[] = {
        {'n', &options.clients, 1},          {'r', &options.rate, 1},
        {'m', &options.running_max, 1},      {'c', &options.calls, 1},
        {'i', &options.interval_ns, MS},     {'s', &options.secrets, 1},
        {'p', &options.pause_ns, 1000 * MS}, {'o', &options.first_secret, 1},
        {'a', &options.attempts, 1},         {'T', &options.timeout_ns, 1000 * MS},
        {'b', &options.begin_ns, 1000 * MS}, {'e', &options.end_ns, 1000 * MS},
    };

    for (size_t i = 0; i < ARRAY_LEN(numbers); i++) {
        if (numbers[i].letter == letter) {
            *numbers[i].value = (uint64_t)(strtod(optarg, NULL) * (double)numbers[i].unit);
            return *numbers[i].value > 0;
        }
    }
    if (letter == 't') {
        read_tokens(optarg);
    } else if (letter == 'g') {
        options.group = optarg;
    }
    options.writes = options.writes || letter == 'w';
    options.resumes = options.resumes || letter == 'R';
    return letter != '?';
}

static bool read_arguments(int argc, char **argv) {
    static const char *const products[] = {
        [PRODUCT_REDOUBT] = "redoubt", [PRODUCT_VAULT] = "vault", [PRODUCT_NGINX] = "nginx"};

    for (int letter; (letter = getopt(argc, argv, "n:r:m:c:i:p:s:o:a:T:b:e:t:g:wR")) != -1;) {
        if (!read_option(letter)) {
            return false;
        }
    }
    for (int i = optind + 1; i < argc && options.n_ports < PORTS_MAX; i++) {
        options.ports[options.n_ports++] = (unsigned)strtoul(argv[i], NULL, 10);
    }
    for (size_t i = 0; i < ARRAY_LEN(products) && options.n_ports > 0; i++) {
        if (strcmp(argv[optind], products[i]) == 0) {
            options.product = (enum product)i;
            return true;
        }
    }
    return false;
}

static void open_crowd(void) {
    struct event_config *config = event_config_new();

    CHECK(config != NULL && event_config_set_flag(config, EVENT_BASE_FLAG_PRECISE_TIMER) == 0 &&
          event_config_set_flag(config, EVENT_BASE_FLAG_NO_CACHE_TIME) == 0);
    crowd.base = event_base_new_with_config(config);
    event_config_free(config);
    crowd.tls = SSL_CTX_new(TLS_client_method());
    crowd.samples_us = calloc(SAMPLES_MAX, sizeof(uint32_t));
    CHECK(crowd.base != NULL && crowd.tls != NULL && crowd.samples_us != NULL);
    CHECK(SSL_CTX_set1_groups_list(crowd.tls, options.group) == 1);
    SSL_CTX_set_read_ahead(crowd.tls, 1);
    (void)SSL_CTX_set_session_cache_mode(crowd.tls,
                                         SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
    SSL_CTX_sess_set_new_cb(crowd.tls, on_ticket);
    CHECK(signal(SIGPIPE, SIG_IGN) != SIG_ERR);
    CHECK(evsignal_add(evsignal_new(crowd.base, SIGTERM, on_end, NULL), NULL) == 0);
}

int main(int argc, char **argv) {
    if (!read_arguments(argc, argv)) {
        (void)fprintf(stderr, "usage: crowd [OPTIONS] redoubt|vault|nginx PORT...\n"
                              "bench/crowd.c describes the options.\n");
        return 2;
    }
    open_crowd();
    const uint64_t start_ns = crowd.start_ns = now_ns();
    while (crowd.started < options.clients &&
           (options.running_max == 0 || crowd.started < options.running_max)) {
        start_client(start_ns + (options.rate != 0 ? crowd.started * 1000 * MS / options.rate : 0));
    }
    if (options.begin_ns != 0) {
        run_at(start_ns + options.begin_ns, on_counting_begins, NULL);
    }
    if (options.end_ns != 0) {
        run_at(start_ns + options.end_ns, on_end, NULL);
    }
    CHECK(event_base_dispatch(crowd.base) == 0);
    report();
    return 0;
}
