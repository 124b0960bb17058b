#include "net/aws/machine_call.h"

#include "base/world.h"
#include "crypto/pki/pki_issue.h"
#include "crypto/sigv4/sigv4_x509.h"
#include "net/aws/aws_refusal.h"

#include <string.h>

enum { BODY_MAX = 64 * 1024, MEMORY_MAX = 256 * 1024, HEADERS_MAX = 6 };

struct posting {
    const struct machine_route *route;
    const char *path;
    struct buf body;
    json_t **response;
};

struct machine_route machine_route_of(const struct enrolment *enrolment,
                                      const atomic_bool *is_cancelled) {
    return (struct machine_route){.endpoints = enrolment->endpoints,
                                  .ca = enrolment->ca,
                                  .key = enrolment->key,
                                  .is_cancelled = is_cancelled};
}

/* Writes the signature's headers, which live in the arena, to `out`. */
static enum errc sign(const struct posting *posting, const struct endpoint *endpoint,
                      const char *address, struct arena *arena, const char **out, struct err *err) {
    struct sigv4_x509_lines lines;
    struct http_url url;
    const enum errc code = http_url_read(address, &url, err);

    if (code != OK) {
        return code;
    }
    /* Every region accepts a signature for any region. */
    const struct sigv4_call call = {.method = "POST",
                                    .host = url.host,
                                    .path = url.path,
                                    .query = "",
                                    .body = posting->body.data,
                                    .len = posting->body.len,
                                    .region = endpoint->region[0] != '\0' ? endpoint->region
                                                                          : "us-east-1",
                                    .service = "rolesanywhere",
                                    .now_ms = world_wall_ms(world_system())};

    if (!sigv4_x509_call_sign(posting->route->key, &call, arena, &lines)) {
        return err_default(err, ERR_NO_MEMORY);
    }
    for (size_t i = 0; i < lines.n; i++) {
        out[i] = lines.items[i];
    }
    return OK;
}

static enum errc read_response(const struct http_answer *answer, json_t **ret, struct err *err) {
    json_decref(*ret);
    *ret = NULL;
    if (json_text_parse(answer->body.data, answer->body.len, ret, NULL) == OK &&
        answer->status / 100 == 2) {
        return OK;
    }
    const struct aws_refusal refusal = aws_refusal_read(answer->status, *ret);

    if (refusal.message == NULL || answer->status == 404) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the response is not from a Redoubt that enrols machines (HTTP status %ld)",
                       answer->status);
    }
    return err_set(err,
                   answer->status >= 500 || answer->status == 429 || refusal.code == ERR_THROTTLING
                       ? ERR_UNAVAILABLE
                       : ERR_ACCESS_DENIED,
                   "%s", refusal.message);
}

static enum errc attempt_post(void *arg, const struct endpoint_attempt *attempt, struct err *err) {
    const struct posting *posting = arg;
    const struct machine_route *route = posting->route;
    const char *headers[HEADERS_MAX] = {"Content-Type: application/json"};
    struct http_answer answer = {.status = 0};
    AUTO(arena_fini) struct arena arena;

    arena_init(&arena, MEMORY_MAX);
    const struct http_call call = {
        .url = arena_printf(&arena, "%s%s", attempt->endpoint->url, posting->path),
        .headers = headers,
        .body = posting->body.data,
        .len = posting->body.len,
        .networks = HTTP_ANY_NETWORK,
        .ca = route->ca,
        .tls = route->tls,
        .connections = route->connections,
        .timeout_ms = attempt->timeout_ms,
        .is_cancelled = route->is_cancelled};
    enum errc code = call.url != NULL ? OK : err_default(err, ERR_NO_MEMORY);

    if (code == OK && route->key != NULL) {
        code = sign(posting, attempt->endpoint, call.url, &arena, headers + 1, err);
    }
    buf_init(&answer.body, BODY_MAX);
    code = code == OK ? http_call(&call, &answer, err) : code;
    code = code == OK ? read_response(&answer, posting->response, err) : code;
    if (route->ret_status != NULL) {
        *route->ret_status = answer.status;
    }
    buf_fini(&answer.body);
    return code;
}

enum errc machine_post(const struct machine_route *route, const char *path, json_t *body,
                       json_t **ret, struct err *err) {
    struct posting posting = {.route = route, .path = path, .response = ret};
    const struct http_call probes = {.ca = route->ca, .tls = route->tls};
    const struct endpoints_policy policy = {.is_cancelled = route->is_cancelled, .probes = &probes};
    const struct endpoint_attempt once = {.endpoint =
                                              &route->endpoints->all[route->endpoints->current],
                                          .timeout_ms = route->once_ms};
    enum errc code;

    buf_init(&posting.body, BODY_MAX);
    if (body == NULL || !json_text_write(&posting.body, body, JSON_COMPACT)) {
        code = err_default(err, ERR_NO_MEMORY);
    } else if (route->once_ms != 0) {
        code = attempt_post(&posting, &once, err);
    } else {
        code = endpoints_try(route->endpoints, &policy, attempt_post, &posting, err);
    }
    buf_fini(&posting.body);
    json_decref(body);
    return code;
}

json_t *machine_blob(const void *data, size_t len) {
    AUTO(buf_fini) struct buf text;

    buf_init(&text, BODY_MAX);
    base64_encode(&text, data, len);
    return text.failed ? NULL : json_stringn((const char *)text.data, text.len);
}

json_t *machine_key_request(const char *arn, const struct secret *private_key) {
    AUTO(buf_fini) struct buf der;

    buf_init(&der, PKI_PUBLIC_KEY_MAX);
    return pki_public_key_write(private_key, &der, NULL) == OK
               ? json_pack("{ssso}", "machineArn", arn, "publicKey",
                           machine_blob(der.data, der.len))
               : NULL;
}

const char *machine_text(const json_t *object, const char *name) {
    const char *text = json_string_value(json_object_get(object, name));

    return text != NULL ? text : "";
}

enum errc machine_session_get(const struct enrolment *enrolment, const struct machine_route *route,
                              struct aws_key *ret, struct err *err) {
    AUTO(json_text_release) json_t *response = NULL;
    struct err why;
    const enum errc code =
        machine_post(route, "/sessions",
                     json_pack("{ssssss}", "trustAnchorArn", enrolment->arn, "profileArn",
                               enrolment->arn, "roleArn", enrolment->role_arn),
                     &response, &why);

    *ret = (struct aws_key){.id = ""};
    /* Only the server can say that the certificate has expired: this machine's clock may be off. */
    if (code == ERR_ACCESS_DENIED) {
        return err_set(err, code, "the machine %s was refused%s: %.800s", enrolment->name.name,
                       strstr(why.message, "certificate expired") != NULL
                           ? ". Revoke it and invite it again, because it did not renew its "
                             "certificate in time"
                           : "",
                       why.message);
    }
    if (code != OK) {
        return err_set(err, code, "%s", why.message);
    }
    const json_t *given = json_object_get(
        json_array_get(json_object_get(response, "credentialSet"), 0), "credentials");

    return aws_key_set(ret, machine_text(given, "accessKeyId"),
                       machine_text(given, "secretAccessKey"), machine_text(given, "sessionToken"),
                       machine_text(given, "expiration"), "the response of CreateSession", err);
}
