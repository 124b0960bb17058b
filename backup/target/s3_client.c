#include "backup/target/s3_client.h"

#include "backup/target/s3_key.h"
#include "backup/target/s3_place.h"
#include "backup/target/s3_refusal.h"
#include "backup/target/s3_sign.h"
#include "base/limits.h"
#include "base/pause.h"
#include "base/world.h"
#include "crypto/tls/tls.h"
#include "net/curl_library.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { URL = 16 * 1024 }; /* a query may hold a continuation token of about 1 KB */

struct s3_client {
    struct s3_place place;
    struct buf ca;     /* the content of the file place.ca */
    char *credentials; /* owned path of the credentials file; "": use the environment */
    bool is_keys_only;
    const atomic_bool *is_cancelled; /* borrowed; may be NULL */
    CURL *easy;                      /* owned */
    CURLM *connections;              /* owned; keeps the connection open between calls */
    char error[CURL_ERROR_SIZE];
};

const char *s3_client_prefix(const struct s3_client *client) {
    return client->place.prefix;
}

void s3_client_free(struct s3_client *client) {
    if (client != NULL) {
        curl_easy_cleanup(client->easy);
        (void)curl_multi_cleanup(client->connections);
        buf_fini(&client->ca);
        free(client->credentials);
        free(client);
    }
}

static enum errc set_up(struct s3_client *client, const struct target_options *options,
                        struct err *err) {
    enum errc code = s3_place_read(options->place, &client->place, err);

    if (code == OK) {
        code = s3_key_check((struct s3_key_file){options->credentials, options->is_keys_only},
                            &client->place, err);
    }
    if (code != OK) {
        return code;
    }
    client->is_keys_only = options->is_keys_only;
    client->is_cancelled = options->is_cancelled;
    client->credentials = strdup(options->credentials != NULL ? options->credentials : "");
    if (curl_library_setup() == CURLE_OK) {
        client->easy = curl_library_new_handle();
        client->connections = curl_multi_init();
    }
    if (client->credentials == NULL || client->easy == NULL || client->connections == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    return client->place.ca[0] != '\0' ? tls_file_read(client->place.ca, &client->ca, err) : OK;
}

enum errc s3_client_new(const struct target_options *options, struct s3_client **ret,
                        struct err *err) {
    struct s3_client *client = calloc(1, sizeof(*client));
    enum errc code;

    if (client == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    buf_init(&client->ca, LIMIT_PEM);
    code = set_up(client, options, err);
    if (code != OK) {
        s3_client_free(client);
        return code;
    }
    *ret = client;
    return OK;
}

struct attempt {
    struct s3_client *client;
    const struct s3_call *call;
    struct curl_slist *headers; /* owned */
    struct buf refusal;         /* the response body, if the status is not 2xx */
    long status;
    bool is_too_large;
    bool passes; /* the failure is transient */
};

static size_t take_answer(char *data, size_t size, size_t n, void *arg) {
    struct attempt *attempt = arg;
    struct buf *out = attempt->call->answer;
    size_t len = size * n;
    long status = 0;

    (void)curl_easy_getinfo(attempt->client->easy, CURLINFO_RESPONSE_CODE, &status);
    if (status / 100 != 2) { /* keep only the start of an error response */
        /* Leave room for a NUL. */
        const size_t room = attempt->refusal.cap - attempt->refusal.len - 1;
        buf_append(&attempt->refusal, data, len < room ? len : room);
        return size * n;
    }
    if (out == NULL) {
        return len;
    }
    attempt->is_too_large = len > out->cap - out->len;
    buf_append(out, data, len);
    return out->failed ? 0 : len;
}

/* Writes the URL without its query, and points *ret_path at the path within the URL. */
static bool write_url(const struct s3_client *client, const struct s3_call *call, char url[URL],
                      const char **ret_path) {
    const int begin = snprintf(url, URL, "%s", client->place.url);
    const int len = snprintf(url + begin, URL - (size_t)begin, "%s%s%s", client->place.path,
                             call->name[0] != '\0' ? client->place.prefix : "", call->name);

    *ret_path = url + begin;
    return begin + len + 1 + (int)strlen(call->query) < URL;
}

static bool set_headers(struct attempt *attempt, const char *path, const struct aws_key *key) {
    const struct s3_signed_call call = {.place = &attempt->client->place,
                                        .method = attempt->call->method,
                                        .path = path,
                                        .query = attempt->call->query,
                                        .body = attempt->call->body,
                                        .len = attempt->call->len};

    return s3_sign(&call, key, world_wall_ms(world_system()), &attempt->headers) &&
           curl_easy_setopt(attempt->client->easy, CURLOPT_HTTPHEADER, attempt->headers) ==
               CURLE_OK;
}

static bool set_authorities(struct s3_client *client) {
    return client->place.ca[0] == '\0' || curl_library_trust_only(client->easy, &client->ca);
}

static bool set_body(CURL *easy, const struct s3_call *call) {
    if (call->body == NULL) {
        return curl_easy_setopt(easy, CURLOPT_HTTPGET, 1L) == CURLE_OK &&
               curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, call->method) == CURLE_OK;
    }
    return curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->len) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_POSTFIELDS, call->body) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, call->method) == CURLE_OK;
}

/* Sets the curl options, which are reset after every attempt. For a body over 1 MiB, curl sends
 * "Expect: 100-continue", so the server can reject the request before the body is uploaded. */
static bool set_call(struct attempt *attempt, const char *url) {
    struct s3_client *client = attempt->client;
    CURL *easy = client->easy;

    client->error[0] = '\0';
    return curl_library_set_up_call(easy, url) && set_authorities(client) &&
           set_body(easy, attempt->call) &&
           curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, (long)LIMIT_TARGET_BYTES_S) ==
               CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, (long)LIMIT_TARGET_STALL_S) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, client->error) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, take_answer) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_WRITEDATA, attempt) == CURLE_OK;
}

/* The timeout allows for the connection, the first byte, and a transfer at the minimum speed. */
static unsigned patience_ms(const struct s3_call *call) {
    const size_t answer = call->answer != NULL ? call->answer->cap - call->answer->len : 0;
    const size_t seconds = LIMIT_TARGET_STALL_S + (call->len + answer) / LIMIT_TARGET_BYTES_S;

    return LIMIT_TARGET_CONNECT_MS + 1000 * (unsigned)seconds;
}

static CURLcode perform(struct attempt *attempt, const struct aws_key *key) {
    struct s3_client *client = attempt->client;
    const struct curl_wait wait = {.place = client->place.url,
                                   .timeout_ms = patience_ms(attempt->call),
                                   .connect_ms = LIMIT_TARGET_CONNECT_MS,
                                   .is_cancelled = client->is_cancelled,
                                   .error = client->error,
                                   .connections = client->connections,
                                   .proxy = proxy_for(client->place.url)};
    char url[URL];
    const char *path;
    CURLcode code = CURLE_OUT_OF_MEMORY;

    if (!write_url(client, attempt->call, url, &path)) {
        return CURLE_URL_MALFORMAT;
    }
    if (curl_library_reset(client->easy) && set_headers(attempt, path, key)) {
        if (attempt->call->query[0] != '\0') {
            (void)snprintf(url + strlen(url), URL - strlen(url), "?%s", attempt->call->query);
        }
        code = set_call(attempt, url) ? curl_library_perform(client->easy, &wait)
                                      : CURLE_OUT_OF_MEMORY;
        (void)curl_easy_getinfo(client->easy, CURLINFO_RESPONSE_CODE, &attempt->status);
    }
    curl_easy_reset(client->easy); /* drop the handle's pointers to the headers and the body */
    return code;
}

static enum errc explain(struct attempt *attempt, CURLcode code, const char *what,
                         struct err *err) {
    const char *error = attempt->client->error;

    if (code == CURLE_ABORTED_BY_CALLBACK) {
        return err_set(err, ERR_UNAVAILABLE, "%s: cancelled", what);
    }
    if (attempt->is_too_large) {
        return err_set(err, ERR_CORRUPT, "%s: the response is larger than expected", what);
    }
    if (code == CURLE_OUT_OF_MEMORY) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (code == CURLE_PEER_FAILED_VERIFICATION) {
        return err_set(err, ERR_UNAVAILABLE,
                       "%s: %s. If the server uses a private CA, add ca=FILE to the target", what,
                       error[0] != '\0' ? error : curl_easy_strerror(code));
    }
    attempt->passes = code != CURLE_URL_MALFORMAT && code != CURLE_SSL_CACERT_BADFILE;
    return err_set(err, ERR_UNAVAILABLE, "%s: %s", what,
                   error[0] != '\0' ? error : curl_easy_strerror(code));
}

static enum errc judge(struct attempt *attempt, const char *what, struct err *err) {
    struct s3_refusal refusal;

    if (attempt->status / 100 == 2) {
        return OK;
    }
    buf_append_u8(&attempt->refusal, '\0');
    s3_refusal_read(attempt->status,
                    attempt->refusal.failed ? "" : (const char *)attempt->refusal.data, &refusal);
    attempt->passes = s3_refusal_passes(&refusal);
    return s3_refusal_explain(&refusal, what, err);
}

static enum errc try_once(struct s3_client *client, const struct s3_call *call, const char *what,
                          bool *ret_passes, struct err *err) {
    struct attempt attempt = {.client = client, .call = call};
    const size_t before = call->answer != NULL ? call->answer->len : 0;
    struct aws_key key;
    CURLcode curl_code;
    struct err reason;
    enum errc code = s3_key_read((struct s3_key_file){client->credentials, client->is_keys_only},
                                 &client->place, client->is_cancelled, &key, &reason);

    *ret_passes = code == ERR_UNAVAILABLE;
    if (code != OK) {
        return err_set(err, *ret_passes ? code : ERR_ACCESS_DENIED, "%s: %s", what, reason.message);
    }
    buf_init(&attempt.refusal, LIMIT_TARGET_ERROR);
    curl_code = perform(&attempt, &key);
    aws_key_fini(&key);
    code = curl_code == CURLE_OK ? judge(&attempt, what, err)
                                 : explain(&attempt, curl_code, what, err);
    if (code != OK && call->answer != NULL) { /* discard a partial response */
        call->answer->len = before;
        call->answer->failed = false;
    }
    *ret_passes = attempt.passes;
    curl_slist_free_all(attempt.headers);
    buf_fini(&attempt.refusal);
    return code;
}

static bool is_cancelled(const struct s3_client *client) {
    return client->is_cancelled != NULL && atomic_load(client->is_cancelled);
}

enum errc s3_client_call(struct s3_client *client, const struct s3_call *call, struct err *err) {
    const uint64_t begun_ms = world_mono_ms(world_system());
    const unsigned pause_min_ms = call->body != NULL ? LIMIT_TARGET_REWRITE_MS : 0;
    unsigned pause_ms = LIMIT_TARGET_PAUSE_MS;
    char what[S3_BUCKET + 2 * TARGET_NAME + 64];
    bool passes = true;
    enum errc code = OK;

    (void)snprintf(what, sizeof(what), "cannot %s s3://%s/%s%s", call->verb, client->place.bucket,
                   client->place.prefix, call->name);
    for (int i = 0; passes && i < LIMIT_TARGET_TRIES; i++) {
        if (i > 0) {
            pause_for(pause_ms > pause_min_ms ? pause_ms : pause_min_ms, client->is_cancelled);
            pause_ms *= 2;
        }
        if (i > 0 && (is_cancelled(client) ||
                      world_mono_ms(world_system()) - begun_ms > LIMIT_TARGET_TRIES_MS)) {
            return code; /* `err` describes the last attempt */
        }
        if (i > 0 && call->retries != NULL) {
            ++*call->retries;
        }
        code = try_once(client, call, what, &passes, err);
    }
    return code;
}
