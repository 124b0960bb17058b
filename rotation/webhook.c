#include "rotation/webhook.h"

#include "base/bytes.h"
#include "base/limits.h"
#include "base/text_file.h"
#include "crypto/digest.h"
#include "crypto/key_file.h"
#include "net/http_call.h"
#include "rotation/http_judge.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { KEY_LEAST = 16, KEY_MOST = 1024 };

struct webhook {
    char *url;
    struct secret key; /* empty: nothing is signed */
    const live_networks *networks;
    const struct world *world;
};

static enum errc check_url(const char *url, struct err *err) {
    struct http_url parts;
    enum errc code = http_url_read(url, &parts, err);

    return code != OK || parts.is_https || parts.is_loopback
               ? code
               : err_set(err, ERR_INVALID_PARAMETER, "%s: must begin with https://", url);
}

static void keep_first_line(struct secret *key) {
    const uint8_t *end = key->len > 0 ? memchr(key->data, '\n', key->len) : NULL;

    key->len = end != NULL ? (size_t)(end - key->data) : key->len;
}

static bool is_text(const struct secret *key) {
    for (size_t i = 0; i < key->len; i++) {
        if (key->data[i] < ' ' || key->data[i] > '~') {
            return false;
        }
    }
    return key->len > 0;
}

/* The first line: of a text as it was meant, however it was saved; of random bytes as they are. */
static enum errc read_key(const char *path, struct secret *ret, struct err *err) {
    enum errc code = key_file_read_bytes(path, KEY_FILE_PRIVATE, KEY_MOST, ret, err);
    struct secret text = {NULL, 0};

    if (code != OK) {
        return code;
    }
    if (!secret_init_copy(&text, ret->data, ret->len)) {
        secret_fini(ret);
        return err_default(err, ERR_NO_MEMORY);
    }
    if (text_decode(&text, NULL) == OK) {
        keep_first_line(&text);
        if (is_text(&text)) {
            secret_fini(ret);
            *ret = text;
            text = (struct secret){NULL, 0};
        }
    }
    secret_fini(&text);
    keep_first_line(ret);
    if (ret->len < KEY_LEAST) {
        secret_fini(ret);
        return err_set(err, ERR_INVALID_PARAMETER, "%s: the key must have %d characters or more",
                       path, KEY_LEAST);
    }
    return OK;
}

enum errc webhook_new(const char *url, const char *key_path, const live_networks *networks,
                      const struct world *world, struct webhook **ret, struct err *err) {
    struct webhook *webhook;
    enum errc code = check_url(url, err);

    if (code != OK) {
        return code;
    }
    webhook = calloc(1, sizeof(*webhook));
    if (webhook == NULL || (webhook->url = strdup(url)) == NULL) {
        free(webhook);
        return err_default(err, ERR_NO_MEMORY);
    }
    webhook->networks = networks;
    webhook->world = world;
    code = key_path[0] != '\0' ? read_key(key_path, &webhook->key, err) : OK;
    if (code != OK) {
        webhook_free(webhook);
        return code;
    }
    *ret = webhook;
    return OK;
}

void webhook_free(struct webhook *webhook) {
    if (webhook != NULL) {
        secret_fini(&webhook->key);
        free(webhook->url);
        free(webhook);
    }
}

static void sign(const struct webhook *webhook, const struct webhook_message *letter,
                 const char *seconds, char out[2 * DIGEST_SIZE + 1]) {
    const struct digest_piece pieces[] = {
        {seconds, strlen(seconds)}, {".", 1}, {letter->body, letter->len}};
    uint8_t digest[DIGEST_SIZE];

    digest_hmac_pieces(webhook->key.data, webhook->key.len, pieces, ARRAY_LEN(pieces), digest);
    hex_encode(digest, sizeof(digest), out);
}

enum errc webhook_post(const struct webhook *webhook, const struct webhook_message *letter,
                       struct err *err) {
    char seconds[32], hex[2 * DIGEST_SIZE + 1] = "", time_line[64], signature_line[128];
    const char *const headers[] = {"Content-Type: application/json", time_line,
                                   webhook->key.len > 0 ? signature_line : NULL, NULL};
    const struct http_call call = {.url = webhook->url,
                                   .headers = headers,
                                   .body = letter->body,
                                   .len = letter->len,
                                   .networks = *webhook->networks,
                                   .timeout_ms = letter->timeout_ms,
                                   .is_cancelled = letter->is_cancelled};
    struct http_answer answer = {.body = {.cap = 0}};
    enum errc code;

    (void)snprintf(seconds, sizeof(seconds), "%" PRId64, world_wall_ms(webhook->world) / 1000);
    if (webhook->key.len > 0) {
        sign(webhook, letter, seconds, hex);
    }
    (void)snprintf(time_line, sizeof(time_line), "x-redoubt-timestamp: %s", seconds);
    (void)snprintf(signature_line, sizeof(signature_line), "x-redoubt-signature: v1=%s", hex);
    code = http_call(&call, &answer, err);
    return code == OK ? http_judge_call(answer.status, err) : code;
}

enum errc webhook_probe(const struct webhook *webhook, const struct webhook_message *letter,
                        struct err *err) {
    const struct http_call call = {.method = "OPTIONS",
                                   .url = webhook->url,
                                   .networks = *webhook->networks,
                                   .timeout_ms = letter->timeout_ms,
                                   .is_cancelled = letter->is_cancelled};
    struct http_answer answer = {.body = {.cap = 0}};
    enum errc code = http_call(&call, &answer, err);

    return code == OK ? http_judge_probe(answer.status, err) : code;
}
