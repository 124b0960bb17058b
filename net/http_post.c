#include "net/http_post.h"

#include "base/limits.h"
#include "net/curl_library.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HEADER_MAX = 128 };

struct http_post {
    CURL *easy;         /* owned */
    CURLM *connections; /* owned; kept between calls */
    char *url;          /* owned */
    char error[CURL_ERROR_SIZE];
};

static size_t drop_answer(char *data, size_t size, size_t n, void *arg) {
    (void)data, (void)arg;
    return size * n;
}

static bool set_up(struct http_post *post, const char *url) {
    return curl_library_set_up_call(post->easy, url) &&
           curl_easy_setopt(post->easy, CURLOPT_WRITEFUNCTION, drop_answer) == CURLE_OK &&
           curl_easy_setopt(post->easy, CURLOPT_ERRORBUFFER, post->error) == CURLE_OK;
}

enum errc http_post_new(const char *url, struct http_post **ret, struct err *err) {
    struct http_post *post;

    if (strncmp(url, "https://", 8) != 0 && strncmp(url, "http://", 7) != 0) {
        return err_set(err, ERR_INVALID_PARAMETER, "%s: must begin with https:// or http://", url);
    }
    post = calloc(1, sizeof(*post));
    if (post != NULL && curl_library_setup() == CURLE_OK) {
        post->easy = curl_easy_init();
        post->connections = curl_multi_init();
        post->url = strdup(url);
    }
    if (post == NULL || post->easy == NULL || post->connections == NULL || post->url == NULL) {
        http_post_free(post);
        return err_default(err, ERR_NO_MEMORY);
    }
    if (!set_up(post, url)) {
        http_post_free(post);
        return err_set(err, ERR_INVALID_PARAMETER, "%s: cannot be called", url);
    }
    *ret = post;
    return OK;
}

void http_post_free(struct http_post *post) {
    if (post != NULL) {
        curl_easy_cleanup(post->easy);
        (void)curl_multi_cleanup(post->connections);
        free(post->url);
        free(post);
    }
}

static enum errc perform(struct http_post *post, unsigned timeout_ms,
                         const atomic_bool *is_cancelled, struct err *err) {
    const struct curl_wait wait = {.place = post->url,
                                   .timeout_ms = timeout_ms,
                                   .connect_ms = LIMIT_PEER_CONNECT_MS,
                                   .is_cancelled = is_cancelled,
                                   .error = post->error,
                                   .connections = post->connections,
                                   .proxy = proxy_for(post->url)};
    CURLcode code = curl_library_perform(post->easy, &wait);
    long status = 0;

    if (code == CURLE_ABORTED_BY_CALLBACK) {
        return err_set(err, ERR_UNAVAILABLE, "cancelled");
    }
    if (code != CURLE_OK) {
        return err_set(err, ERR_UNAVAILABLE, "%s",
                       post->error[0] != '\0' ? post->error : curl_easy_strerror(code));
    }
    (void)curl_easy_getinfo(post->easy, CURLINFO_RESPONSE_CODE, &status);
    return status / 100 == 2 ? OK : err_set(err, ERR_UNAVAILABLE, "the answer was %ld", status);
}

enum errc http_post_send(struct http_post *post, const char *content_type, const void *data,
                         size_t len, unsigned timeout_ms, const atomic_bool *is_cancelled,
                         struct err *err) {
    char type[HEADER_MAX];
    struct curl_slist *headers, *all;
    enum errc code = ERR_NO_MEMORY;

    (void)snprintf(type, sizeof(type), "Content-Type: %s", content_type);
    headers = curl_slist_append(NULL, type);
    /* Without a question whether the body is wanted, which servers answer late or never. */
    all = headers != NULL ? curl_slist_append(headers, "Expect:") : NULL;
    post->error[0] = '\0';
    if (all == NULL || curl_easy_setopt(post->easy, CURLOPT_HTTPHEADER, all) != CURLE_OK ||
        curl_easy_setopt(post->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)len) != CURLE_OK ||
        curl_easy_setopt(post->easy, CURLOPT_POSTFIELDS, data) != CURLE_OK) {
        (void)err_default(err, code);
    } else {
        code = perform(post, timeout_ms, is_cancelled, err);
    }
    (void)curl_easy_setopt(post->easy, CURLOPT_HTTPHEADER, NULL);
    curl_slist_free_all(headers);
    return code;
}
