#include "cluster/raft/join_client.h"

#include "base/limits.h"
#include "net/curl_library.h"

#include <stdio.h>
#include <string.h>

enum { URL_MAX = 512 };

static enum errc set_files(CURL *easy, const struct join_call *call, struct err *err) {
    enum errc errc = curl_library_trust_only_file(easy, call->ca_path, err);

    if (errc == OK) {
        errc = curl_library_set_file(easy, CURLOPT_SSLCERT_BLOB, call->cert_path, err);
    }
    return errc == OK ? curl_library_set_file(easy, CURLOPT_SSLKEY_BLOB, call->key_path, err)
                      : errc;
}

static bool set_security(CURL *easy, const struct join_call *call) {
    long verify = call->ca_path != NULL ? 1L : 0L;

    return curl_easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_3) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, verify) == CURLE_OK &&
           curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 2 * verify) == CURLE_OK;
}

static bool set_up(CURL *easy, struct join_call *call, struct curl_slist *connect_to,
                   struct curl_slist *headers, char *error) {
    char url[URL_MAX];
    bool fits = snprintf(url, sizeof(url), "https://%s.redoubt:443%s", call->region, call->path) <
                (int)sizeof(url);
    bool is_set =
        fits && curl_library_set_up_call(easy, url) && set_security(easy, call) &&
        curl_easy_setopt(easy, CURLOPT_CONNECT_TO, connect_to) == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "https") == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) == CURLE_OK &&
        curl_library_collect(easy, &call->answer) &&
        curl_easy_setopt(easy, CURLOPT_WRITEDATA, &call->answer) == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers) == CURLE_OK &&
        curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, error) == CURLE_OK;

    if (is_set && call->body != NULL) {
        is_set = curl_easy_setopt(easy, CURLOPT_POST, 1L) == CURLE_OK &&
                 curl_easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)call->body->len) ==
                     CURLE_OK &&
                 curl_easy_setopt(easy, CURLOPT_POSTFIELDS, call->body->data) == CURLE_OK;
    }
    return is_set && curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, call->method) == CURLE_OK;
}

/* What the failure says about the other side. Not a word of what was sent is in curl's texts. */
static enum errc failed(CURLcode code, const struct join_call *call, const char *error,
                        struct err *err) {
    const char *reason = error[0] != '\0' ? error : curl_easy_strerror(code);
    enum errc errc = ERR_OUTCOME_UNKNOWN;

    if (code == CURLE_PEER_FAILED_VERIFICATION) {
        errc = ERR_ACCESS_DENIED;
    } else if (code == CURLE_COULDNT_RESOLVE_HOST || code == CURLE_COULDNT_CONNECT ||
               code == CURLE_SSL_CONNECT_ERROR || code == CURLE_SSL_CERTPROBLEM) {
        errc = ERR_UNAVAILABLE;
    }
    return err_set(err, errc, "%s: %s", call->address, reason);
}

static enum errc perform(CURL *easy, struct join_call *call, struct err *err) {
    char place[LIMIT_ADDRESS + 16];
    char error[CURL_ERROR_SIZE] = "";
    struct curl_slist *connect_to = NULL;
    struct curl_slist *headers = curl_slist_append(NULL, "Content-Type: application/json");
    enum errc errc = OK;
    long status = 0, verified = 0;

    if (snprintf(place, sizeof(place), "::%s", call->address) < (int)sizeof(place)) {
        connect_to = curl_slist_append(NULL, place);
    }
    if (headers == NULL || connect_to == NULL || !set_up(easy, call, connect_to, headers, error)) {
        errc = err_set(err, ERR_INVALID_PARAMETER, "%s: cannot set up a request to this address",
                       call->address);
    } else {
        const struct curl_wait wait = {.place = call->address,
                                       .timeout_ms = call->timeout_ms,
                                       .connect_ms = LIMIT_PEER_CONNECT_MS,
                                       .is_cancelled = call->is_cancelled,
                                       .error = error};
        CURLcode code = curl_library_perform(easy, &wait);
        if (code != CURLE_OK) {
            errc = failed(code, call, error, err);
        }
        (void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
        (void)curl_easy_getinfo(easy, CURLINFO_SSL_VERIFYRESULT, &verified);
        call->distrust = tls_distrust_of(verified);
        call->status = (int)status;
    }
    curl_slist_free_all(connect_to);
    curl_slist_free_all(headers);
    return errc;
}

enum errc join_call_run(struct join_call *call, struct err *err) {
    CURL *easy;
    enum errc errc;

    buf_init(&call->answer, JOIN_ANSWER_MAX);
    easy = curl_library_new_handle();
    if (easy == NULL) {
        return err_default(err, ERR_NO_MEMORY);
    }
    errc = set_files(easy, call, err);
    if (errc == OK) {
        errc = perform(easy, call, err);
    }
    curl_easy_cleanup(easy);
    return errc;
}
