#include "net/aws/assumed_role.h"

#include "base/text_file.h"
#include "model/partition.h"
#include "net/signed_call.h"

#include <stdio.h>
#include <string.h>

enum {
    URL_MAX = 1024,
    ANSWER_MAX = 64 * 1024,
    WEB_TOKEN_MAX = 64 * 1024, /* AWS accepts tokens of at most 20,000 characters */
    FORM_MAX = 4 * WEB_TOKEN_MAX,
    TIMEOUT_MS = 20 * 1000,
};

/* Returns a copy of the text of the first XML element called `name`, or NULL. The caller frees it
 * with wipe_free. */
static char *copy_element(const struct buf *xml, const char *name) {
    char open[64];
    const uint8_t *at, *end;
    char *text;

    (void)snprintf(open, sizeof(open), "<%s>", name);
    at = xml->len > 0 ? memmem(xml->data, xml->len, open, strlen(open)) : NULL;
    if (at == NULL) {
        return NULL;
    }
    at += strlen(open);
    end = memchr(at, '<', xml->len - (size_t)(at - xml->data));
    text = end != NULL ? wipe_calloc((size_t)(end - at) + 1, 1) : NULL;
    return text != NULL ? memcpy(text, at, (size_t)(end - at)) : NULL;
}

static enum errc take_key(const struct buf *xml, struct aws_key *ret, struct err *err) {
    char *id = copy_element(xml, "AccessKeyId"), *secret = copy_element(xml, "SecretAccessKey");
    char *token = copy_element(xml, "SessionToken"), *expiration = copy_element(xml, "Expiration");
    const enum errc code =
        id != NULL && id[0] != '\0' && secret != NULL && token != NULL
            ? aws_key_set(ret, id, secret, token, expiration, "the STS response", err)
            : err_set(err, ERR_ACCESS_DENIED, "the response contains no credentials");

    wipe_free(id);
    wipe_free(secret);
    wipe_free(token);
    wipe_free(expiration);
    return code;
}

/* Turns an STS error response into `err`. STS's message is omitted if it quotes `web_token`. */
static enum errc explain_refusal(const struct http_answer *answer, const char *web_token,
                                 struct err *err) {
    char *name = copy_element(&answer->body, "Code");
    char *message = copy_element(&answer->body, "Message");
    const bool is_temporary = answer->status >= 500 || answer->status == 429 ||
                              (name != NULL && (strcmp(name, "Throttling") == 0 ||
                                                strcmp(name, "IDPCommunicationError") == 0));
    const bool has_message =
        message != NULL && (web_token == NULL || strstr(message, web_token) == NULL);
    const enum errc code = err_set(
        err, is_temporary ? ERR_UNAVAILABLE : ERR_ACCESS_DENIED, "%.300s (HTTP status %ld%s%.64s)",
        has_message ? message : "the request was refused", answer->status, name != NULL ? ", " : "",
        name != NULL ? name : "");

    wipe_free(name);
    wipe_free(message);
    return code;
}

/* Appends `prefix` and then `text`, with everything but letters and digits escaped. Appends nothing
 * if `text` is NULL. */
static void write_escaped(struct buf *out, const char *prefix, const char *text) {
    if (text == NULL) {
        return;
    }
    buf_append_str(out, prefix);
    for (const char *at = text; *at != '\0'; at++) {
        const bool is_plain =
            (*at >= 'a' && *at <= 'z') || (*at >= 'A' && *at <= 'Z') || (*at >= '0' && *at <= '9');
        if (is_plain) {
            buf_append_u8(out, (uint8_t)*at);
        } else {
            buf_printf(out, "%%%02X", (unsigned)(uint8_t)*at);
        }
    }
}

static void begin_form(struct buf *form, const char *action, const struct aws_role *role) {
    const char *const seconds = role->duration_seconds;

    buf_init(form, FORM_MAX);
    buf_printf(form, "Action=%s&Version=2011-06-15", action);
    write_escaped(form, "&RoleArn=", role->arn);
    write_escaped(form,
                  "&RoleSessionName=", role->session_name != NULL ? role->session_name : "redoubt");
    write_escaped(form, "&ExternalId=", role->external_id);
    write_escaped(form, "&SerialNumber=", role->mfa_serial);
    /* Like botocore, ignore a duration that is not a number. */
    if (seconds != NULL && seconds[strspn(seconds, "0123456789")] == '\0') {
        write_escaped(form, "&DurationSeconds=", seconds);
    }
}

/* Posts `form` to STS. The request is signed with the key `own`, or unsigned if `own` is NULL. */
static enum errc post(const struct sts_place *sts, const char *endpoint, const struct aws_key *own,
                      const struct buf *form, struct http_answer *answer, struct err *err) {
    static const char *const headers[] = {"Content-Type: application/x-www-form-urlencoded", NULL};
    const unsigned timeout_ms = sts->timeout_ms != 0 ? sts->timeout_ms : TIMEOUT_MS;

    if (form->failed) {
        return err_default(err, ERR_NO_MEMORY);
    }
    if (own != NULL) {
        const struct sigv4_signer signer = aws_key_signer(own);
        const struct signed_call call = {.endpoint = endpoint,
                                         .service = "sts",
                                         .region = sts->region,
                                         .body = form->data,
                                         .len = form->len,
                                         .ca = sts->ca,
                                         .timeout_ms = timeout_ms,
                                         .is_cancelled = sts->is_cancelled};
        return signed_call(&call, &signer, answer, err);
    }
    const struct http_call call = {.url = endpoint,
                                   .headers = headers,
                                   .body = form->data,
                                   .len = form->len,
                                   .networks = HTTP_ANY_NETWORK,
                                   .ca = sts->ca,
                                   .timeout_ms = timeout_ms,
                                   .is_cancelled = sts->is_cancelled};
    return http_call(&call, answer, err);
}

/* Sends the request in `form` to STS, stores the returned key in *ret, and frees `form`. The caller
 * authenticates with either the key `own` or `web_token`; the other must be NULL. */
static enum errc exchange(const struct sts_place *sts, const struct aws_role *role,
                          const struct aws_key *own, const char *web_token, struct buf *form,
                          struct aws_key *ret, struct err *err) {
    char usual[URL_MAX] = "https://";
    const char *const endpoint = sts->endpoint != NULL ? sts->endpoint : usual;
    struct http_answer answer = {.status = 0};
    struct err why;
    enum errc code;

    aws_host_write("sts", sts->region, usual + strlen(usual), sizeof(usual) - strlen(usual));
    buf_init(&answer.body, ANSWER_MAX);
    code = post(sts, endpoint, own, form, &answer, &why);
    if (code == OK) {
        code = answer.status == 200 ? take_key(&answer.body, ret, &why)
                                    : explain_refusal(&answer, web_token, &why);
    }
    buf_fini(&answer.body);
    buf_fini(form);
    return code == OK ? OK
                      : err_set(err, code, "the role %.300s cannot be assumed at %.300s: %.500s",
                                role->arn, endpoint, why.message);
}

enum errc assumed_role_get(const struct sts_place *sts, const struct aws_role *role,
                           const char *mfa_code, const struct aws_key *own, struct aws_key *ret,
                           struct err *err) {
    struct buf form;

    begin_form(&form, "AssumeRole", role);
    write_escaped(&form, "&TokenCode=", mfa_code);
    return exchange(sts, role, own, NULL, &form, ret, err);
}

enum errc assumed_role_get_by_token(const struct sts_place *sts, const struct aws_role *role,
                                    const char *token_file, struct aws_key *ret, struct err *err) {
    struct secret token = {NULL, 0};
    struct buf form;
    struct err why;
    enum errc code = text_line_read(token_file, WEB_TOKEN_MAX, &token, &why);

    if (code != OK) {
        return err_set(err, ERR_INVALID_PARAMETER, "the web identity token is missing: %.600s",
                       why.message);
    }
    if (token.len == 0) {
        code = err_set(err, ERR_INVALID_PARAMETER, "the web identity token file %s is empty",
                       token_file);
    } else {
        begin_form(&form, "AssumeRoleWithWebIdentity", role);
        write_escaped(&form, "&WebIdentityToken=", (const char *)token.data);
        code = exchange(sts, role, NULL, (const char *)token.data, &form, ret, err);
    }
    secret_fini(&token);
    return code;
}
