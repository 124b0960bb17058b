#include "server/cli/signed_client.h"

#include "api/admin/admin_request.h"
#include "net/aws/aws_credentials.h"
#include "net/signed_call.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PATIENCE_MS = LIMIT_ADMIN_MS + 10 * 1000, TARGET = 128, SENTENCE = 1024 };

static struct aws_profile profile;
static enum { UNREAD, READ } state;
static struct err profile_err; /* its code: OK, or why not */
/* Kept between calls, because a helper program may take seconds or prompt for a code. */
static struct aws_credentials *credentials;

static void forget(void) {
    aws_credentials_free(credentials);
}

static enum errc read_profile(struct err *err) {
    if (state == UNREAD) {
        state = READ;
        profile_err.code = aws_profile_read(NULL, &profile, &profile_err);
    }
    if (profile_err.code != OK) {
        *err = profile_err;
    }
    return profile_err.code;
}

const char *signed_client_endpoint(void) {
    struct err ignored;

    return read_profile(&ignored) == OK && profile.endpoint[0] != '\0' ? profile.endpoint : NULL;
}

enum errc signed_client_region(const char **ret, struct err *err) {
    enum errc code = read_profile(err);

    if (code == OK && profile.region[0] == '\0') {
        code = err_set(err, ERR_INVALID_PARAMETER,
                       "of which region? Set AWS_REGION, or region in the profile");
    }
    *ret = profile.region;
    return code;
}

bool signed_client_is_for(const char *place) {
    return strncmp(place, "http://", 7) == 0 || strncmp(place, "https://", 8) == 0;
}

/* What the socket would have answered with, of an error that has its word. Others are the
 * pipeline's: whoever asks too early may try again. */
static int status_of(const struct http_answer *answer) {
    char word[ADMIN_ERROR_WORD];

    if (answer->status / 100 == 2) {
        return (int)answer->status;
    }
    if (admin_text_read(&answer->body, "error", word, sizeof(word))) {
        return admin_error_status(word, (int)answer->status);
    }
    return answer->status / 100 == 5 ? admin_status_of(ERR_UNAVAILABLE) : (int)answer->status;
}

static void write_reason(const struct http_answer *answer, const char *endpoint, struct err *err) {
    char reason[SENTENCE];

    if (!admin_text_read(&answer->body, "Message", reason, sizeof(reason)) &&
        !admin_text_read(&answer->body, "message", reason, sizeof(reason))) {
        (void)err_set(err, ERR_INVALID_REQUEST,
                      "%s does not take administrators' requests (HTTP status %ld). Is it the API "
                      "of a node of this release, and does [api] administrators allow them?",
                      endpoint, answer->status);
        return;
    }
    (void)err_set(err, ERR_INVALID_REQUEST, "%s", reason);
}

static enum errc get_key(const char *endpoint, struct aws_key *ret, struct err *err) {
    const struct credential_options options = {.endpoint = endpoint};
    enum errc code;

    if (credentials == NULL) {
        credentials = aws_credentials_new(&options, false);
        if (credentials == NULL) {
            return err_default(err, ERR_NO_MEMORY);
        }
        (void)atexit(forget);
    }
    code = aws_credentials_get(credentials, NULL, ret, err);
    /* Callers would read the other codes as answers of the node. */
    if (code != OK && code != ERR_NO_MEMORY) {
        err->code = code = ERR_INVALID_PARAMETER;
    }
    return code;
}

static enum errc send_signed(const char *endpoint, const char *operation, const struct aws_key *key,
                             const struct buf *body, struct http_answer *answer, struct err *err) {
    const struct sigv4_signer signer = aws_key_signer(key);
    struct http_url url;
    char target[TARGET];
    const struct signed_call call = {.endpoint = endpoint,
                                     .target = target,
                                     .service = "redoubt",
                                     .region = profile.region,
                                     .body = body->data,
                                     .len = body->len,
                                     .ca = profile.ca[0] != '\0' ? profile.ca : NULL,
                                     .timeout_ms = PATIENCE_MS};
    struct err why;
    enum errc code;

    if (http_url_read(endpoint, &url, err) != OK) {
        return err_set(err, ERR_INVALID_PARAMETER, "--endpoint %s: %s", endpoint,
                       "must be https://HOST or http://HOST, maybe with a port");
    }
    (void)snprintf(target, sizeof(target), "redoubt.%s", operation);
    code = signed_call(&call, &signer, answer, &why);
    return code == OK ? OK : err_set(err, code, "%s: %.400s", endpoint, why.message);
}

enum errc signed_client_call(const char *endpoint, const char *method, const char *path,
                             const struct buf *body, struct buf *answer, int *ret_status,
                             struct err *err) {
    const struct admin_row *row = admin_row_find(method, path, strlen(path));
    struct aws_key key = {.id = ""};
    struct buf nothing;
    struct http_answer got = {.status = 0};
    enum errc code;

    *ret_status = 0;
    buf_init(answer, ADMIN_ANSWER_MAX);
    if (row == NULL || row->op == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "this is done at a node alone, with --config FILE there");
    }
    code = get_key(endpoint, &key, err);
    if (code != OK) {
        aws_key_fini(&key);
        return code;
    }
    buf_init(&nothing, 2);
    buf_append_str(&nothing, "{}");
    buf_init(&got.body, ADMIN_ANSWER_MAX);
    code = send_signed(endpoint, row->op->name, &key, body != NULL ? body : &nothing, &got, err);
    aws_key_fini(&key);
    if (code == OK) {
        *ret_status = status_of(&got);
        buf_append(answer, got.body.data, got.body.len);
        if (*ret_status / 100 != 2) {
            write_reason(&got, endpoint, err);
            code = err->code;
        }
    }
    buf_fini(&got.body);
    buf_fini(&nothing);
    return code;
}
