#include "transfer/vault/vault_client.h"

#include "base/pause.h"
#include "base/world.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WORDS = 300 };

/* The meaning of an HTTP status, according to Vault's documentation. */
struct meaning {
    long status;
    enum errc code;
    bool passes;
    const char *sentence; /* used if the response has no message */
};

static const struct meaning *find_meaning(long status) {
    static const struct meaning meanings[] = {
        {403, ERR_ACCESS_DENIED, false, "permission denied"},
        {404, ERR_RESOURCE_NOT_FOUND, false, "the path does not exist"},
        {412, ERR_UNAVAILABLE, true, "the Vault node does not have the latest data yet"},
        {429, ERR_THROTTLING, true, "its rate limit is reached"},
        {472, ERR_UNAVAILABLE, false,
         "it is a disaster recovery secondary; use the primary's address"},
        {473, ERR_UNAVAILABLE, true, "the Vault node is a standby"},
        {500, ERR_INTERNAL_SERVICE, true, "internal server error"},
        {502, ERR_UNAVAILABLE, true, "a service that Vault depends on has failed"},
        {503, ERR_UNAVAILABLE, true, "it is sealed or under maintenance"},
        {504, ERR_UNAVAILABLE, true, "a proxy in front of Vault timed out"},
    };
    static const struct meaning redirection = {
        0, ERR_UNAVAILABLE, false, "it redirects the request; use the address of the active node"};
    static const struct meaning refusal = {0, ERR_INVALID_REQUEST, false, "refused"};

    for (size_t i = 0; i < ARRAY_LEN(meanings); i++) {
        if (meanings[i].status == status) {
            return &meanings[i];
        }
    }
    return status / 100 == 3 ? &redirection : &refusal;
}

/* Appends a message as one line, without Vault's preamble "2 errors occurred:". */
static void add_words(char out[WORDS], const char *text) {
    static const char head[] = "occurred:\n\t* ";
    const char *const list = strstr(text, head);
    size_t len = strlen(out);

    text = list != NULL ? list + strlen(head) : text;
    if (len > 0 && len + 2 < WORDS) {
        out[len++] = ';';
        out[len++] = ' ';
    }
    for (; *text != '\0' && len + 1 < WORDS; text++) {
        const bool is_blank = (unsigned char)*text <= ' ' || *text == 0x7f;
        if (!is_blank || (len > 0 && out[len - 1] != ' ')) {
            out[len++] = is_blank ? ' ' : *text;
        }
    }
    while (len > 0 && out[len - 1] == ' ') {
        len--;
    }
    out[len] = '\0';
}

/* Collects the response's error messages, except any that contain the token. */
static void find_words(const struct buf *answer, const char *token, char out[WORDS]) {
    struct raw_json whole, errors = {.text = "null", .len = 4}, each;
    struct raw_json_items items;

    out[0] = '\0';
    if (raw_json_check(answer->data, answer->len, &whole, NULL) == OK) {
        (void)raw_json_member(&whole, "errors", &errors);
    }
    items = raw_json_items(&errors);
    while (raw_json_next(&items, NULL, &each)) {
        struct secret text = {.len = 0};
        if (raw_json_kind(&each) == RAW_STRING && raw_json_string(&each, &text) &&
            strstr((const char *)text.data, token) == NULL) {
            add_words(out, (const char *)text.data);
        }
        secret_fini(&text);
    }
}

struct attempt {
    bool passes;
    uint64_t pause_ms; /* from the header Retry-After */
};

static void write_url(const struct vault_place *place, const struct vault_read *read,
                      struct buf *out) {
    static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
                                "/-._~+=@";

    buf_printf(out, "%s/v1/", place->url);
    for (const char *at = read->path; *at != '\0'; at++) {
        if (strchr(plain, *at) != NULL) {
            buf_append_u8(out, (uint8_t)*at);
        } else {
            buf_printf(out, "%%%02X", (unsigned char)*at);
        }
    }
    if (read->query != NULL) {
        buf_printf(out, "?%s", read->query);
    }
    buf_append_u8(out, '\0');
}

static enum errc judge(struct vault_client *client, const struct vault_read *read,
                       const struct http_answer *answer, struct attempt *attempt, struct err *err) {
    const struct meaning *const meaning = find_meaning(answer->status);
    char words[WORDS];

    attempt->passes = answer->status != 200 && meaning->passes;
    if (!attempt->passes) {
        atomic_store(&client->pace->answered_ms, world_mono_ms(world_system()));
    }
    if (answer->status == 200) {
        return OK;
    }
    attempt->pause_ms = strtoul(answer->asked[0], NULL, 10) * 1000;
    find_words(&answer->body, client->place->token, words);
    return err_set(err, meaning->code, "%s: Vault says %ld, %s", read->path, answer->status,
                   words[0] != '\0' ? words : meaning->sentence);
}

static enum errc call(struct vault_client *client, const struct vault_read *read, const char *url,
                      struct attempt *attempt, struct err *err) {
    const struct http_call call = {
        .method = "GET",
        .url = url,
        .headers = client->place->headers,
        .networks = HTTP_ANY_NETWORK,
        .ca = client->place->ca,
        .timeout_ms = LIMIT_VAULT_CALL_MS,
        .is_cancelled = client->is_cancelled,
        .asked = {"Retry-After"},
        .connections = client->connections,
        .tls = &client->place->tls,
        .proxy = client->place->proxy.name[0] != '\0' ? &client->place->proxy : NULL};
    struct http_answer answer = {.body = *read->answer};
    struct err reason;
    enum errc code;

    buf_reset(&answer.body);
    code = http_call(&call, &answer, &reason);
    *read->answer = answer.body;
    if (answer.body.failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (answer.body.len == answer.body.cap) { /* the body may have been cut off */
        return err_set(err, ERR_LIMIT_EXCEEDED, "%s: Vault's response is too long", read->path);
    }
    if (code == OK) {
        return judge(client, read, &answer, attempt, err);
    }
    if (code == ERR_INVALID_PARAMETER) { /* the base URL is valid, so the path is at fault */
        return err_set(err, ERR_LIMIT_EXCEEDED, "%s: the path is too long", read->path);
    }
    attempt->passes = code == ERR_UNAVAILABLE;
    return err_set(err, code, "%s at %s: %s", read->path, client->place->url, reason.message);
}

static bool is_cancelled(const struct vault_client *client) {
    return client->is_cancelled != NULL && atomic_load(client->is_cancelled);
}

/* Until Vault has responded once, only throttling is retried, so that a wrong address or a sealed
 * Vault is reported at once. */
static bool may_try_again(const struct vault_client *client, int n_tries, enum errc code) {
    const uint64_t answered_ms = atomic_load(&client->pace->answered_ms);

    if (is_cancelled(client)) {
        return false;
    }
    if (n_tries < LIMIT_VAULT_TRIES) {
        return answered_ms != 0 || code == ERR_THROTTLING;
    }
    return code == ERR_THROTTLING && answered_ms != 0 &&
           world_mono_ms(world_system()) - answered_ms < LIMIT_VAULT_PATIENCE_MS;
}

static enum errc read_url(struct vault_client *client, const struct vault_read *read,
                          const char *url, struct err *err) {
    uint64_t pause_ms = LIMIT_VAULT_PAUSE_MS;

    for (int n_tries = 1;; n_tries++) {
        struct attempt attempt = {.passes = false};
        const enum errc code = call(client, read, url, &attempt, err);
        if (!attempt.passes || !may_try_again(client, n_tries, code)) {
            return code;
        }
        if (attempt.pause_ms > LIMIT_VAULT_PATIENCE_MS) {
            attempt.pause_ms = LIMIT_VAULT_PATIENCE_MS;
        }
        pause_for(attempt.pause_ms > pause_ms ? attempt.pause_ms : pause_ms, client->is_cancelled);
        if (is_cancelled(client)) {
            return code; /* reports the last attempt's error */
        }
        pause_ms =
            2 * pause_ms < LIMIT_VAULT_PAUSE_MS_MAX ? 2 * pause_ms : LIMIT_VAULT_PAUSE_MS_MAX;
    }
}

/* Finds the "data" member of the response. The body is validated, because a server that is not
 * Vault may return an arbitrary page with status 200. */
static enum errc find_data(const struct vault_client *client, const struct buf *answer,
                           struct raw_json *ret, struct err *err) {
    struct raw_json whole;

    if (raw_json_check(answer->data, answer->len, &whole, NULL) != OK ||
        !raw_json_member(&whole, "data", ret)) {
        return err_set(err, ERR_UNAVAILABLE, "the server at %s is not Vault", client->place->url);
    }
    return OK;
}

enum errc vault_client_read(struct vault_client *client, const struct vault_read *read,
                            struct raw_json *ret, struct err *err) {
    struct buf url;
    enum errc code;

    buf_init(&url, VAULT_URL + 3 * HTTP_PATH);
    write_url(client->place, read, &url);
    code = url.failed ? err_set(err, ERR_LIMIT_EXCEEDED, "%s: the path is too long", read->path)
                      : read_url(client, read, (const char *)url.data, err);
    buf_fini(&url);
    return code == OK ? find_data(client, read->answer, ret, err) : code;
}
