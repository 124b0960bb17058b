#include "server/dev/test/injected_error.h"

#include "api/protocol/error_body.h"
#include "api/protocol/rest.h"
#include "api/protocol/xml_reply.h"
#include "api/response.h"
#include "base/format.h"
#include "server/command/help.h"
#include "server/dev/test/control_body.h"

#include <string.h>
#include <strings.h>

#define USUAL_MESSAGE "This error was injected by a rule of redoubt dev --test."

enum {
    STATUS_MIN = 400,
    STATUS_MAX = 599,
    BODY_MAX = 8 * FATE_MESSAGE_MAX, /* a byte of the message can become an escape of six */
};

/* If several rows have one name, the first row counts. */
static const struct known_error {
    const char *name;
    int status;
    enum errc code; /* OK if base/err.def lacks the error */
} known_errors[] = {
    {"InternalFailure", 500, ERR_INTERNAL_SERVICE},
#define X(symbol, number, name, status, sentence) {(name), (status), (symbol)},
#include "base/err.def"
#undef X
#define X(symbol, name, status) {(name), (status), (symbol)},
#include "api/protocol/xml_errors.def"
#undef X
#define X(name, status) {(name), (status), OK},
#include "server/dev/test/injected_errors.def"
#undef X
};

static const struct known_error *find_known(const char *name) {
    for (size_t i = 0; i < ARRAY_LEN(known_errors); i++) {
        if (strcmp(known_errors[i].name, name) == 0) {
            return &known_errors[i];
        }
    }
    return NULL;
}

/* The classes of SDKs often add "Exception" to the code, as NoSuchEntityException does. */
static const char *suggest_code(const char *typed) {
    struct suggestion suggestion = {.word = typed};

    for (size_t i = 0; i < ARRAY_LEN(known_errors); i++) {
        const char *name = known_errors[i].name;
        const size_t len = strlen(name);

        if (strncasecmp(typed, name, len) == 0 &&
            (typed[len] == '\0' || strcmp(typed + len, "Exception") == 0)) {
            return name;
        }
        (void)suggestion_consider(&suggestion, name);
    }
    return suggestion.best;
}

static enum errc refuse_code(const char *typed, struct err *err) {
    const char *meant = suggest_code(typed);

    return err_set(err, ERR_INVALID_PARAMETER,
                   "\"%s\" is not a known error code of AWS.%s%s%s To send an unknown code, also "
                   "give its HTTP \"status\".",
                   typed, meant != NULL ? " Did you mean \"" : "", meant != NULL ? meant : "",
                   meant != NULL ? "\"?" : "");
}

static bool has_json_service(unsigned services) {
    for (int id = 0; id < AWS_SERVICES; id++) {
        if ((services & (1U << id)) != 0 && !aws_service_speaks_xml((enum aws_service_id)id)) {
            return true;
        }
    }
    return false;
}

enum errc injected_error_read(const json_t *body, unsigned services, struct injected_error *ret,
                              struct err *err) {
    const char *name = NULL;
    const char *message = NULL;
    int64_t status = 0;
    enum errc code = body_text(body, "code", FATE_CODE_MAX, &name, err);

    memset(ret, 0, sizeof(*ret));
    code = code == OK ? body_text(body, "message", FATE_MESSAGE_MAX, &message, err) : code;
    code = code == OK ? body_integer(body, "status", STATUS_MIN, STATUS_MAX, &status, err) : code;
    if (code != OK || (name == NULL && message == NULL && status == 0)) {
        return code;
    }
    if (name == NULL) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "\"%s\" belongs to an error, so the rule also needs a \"code\", such as "
                       "\"InternalServiceError\".",
                       message != NULL ? "message" : "status");
    }
    if (!op_is_made_of(name, WORD_CHARACTERS ".-")) {
        return err_set(err, ERR_INVALID_PARAMETER,
                       "\"code\" may have only letters, digits and the characters _ . and -.");
    }
    const struct known_error *known = find_known(name);

    if (known == NULL && status == 0) {
        return refuse_code(name, err);
    }
    if (message == NULL) {
        message = known != NULL && known->code != OK ? errc_sentence(known->code) : USUAL_MESSAGE;
    }
    (void)format_text(ret->code, sizeof(ret->code), "%s", name);
    (void)format_text(ret->message, sizeof(ret->message), "%s", message);
    ret->status = status != 0 ? (int)status : known->status;
    /* A rule that has a status, or matches only calls of STS and IAM, is taken literally. */
    if (status == 0 && has_json_service(services)) {
        ret->for_query = known->code;
    }
    return OK;
}

void injected_error_for_call(const struct injected_error *error, const struct api_call *call,
                             struct fate_error *ret) {
    const bool is_renamed = error->for_query != OK && aws_service_speaks_xml(call->op->service);

    ret->service = call->op->service;
    ret->wants_json = call->wants_json;
    ret->status = is_renamed ? xml_error_status(error->for_query) : error->status;
    if (error->for_query != OK && aws_service_speaks_rest(call->op->service)) {
        ret->status = error->for_query == ERR_RESOURCE_NOT_FOUND
                          ? errc_http_status(ERR_ANYWHERE_NOT_FOUND)
                          : rest_error_status(error->for_query);
    }
    (void)format_text(ret->code, sizeof(ret->code), "%s",
                      is_renamed ? xml_error_name(error->for_query) : error->code);
    (void)format_text(ret->message, sizeof(ret->message), "%s", error->message);
}

void injected_error_send(const struct fate_error *error, const char *request_id,
                         struct exchange *exchange) {
    const struct xml_error named = {.name = error->code, .status = error->status};
    struct response response = {.status = error->status, .request_id = request_id};
    AUTO(buf_fini) struct buf body;

    buf_init(&body, BODY_MAX);
    if (aws_service_speaks_rest(error->service)) {
        response.error_type = error->code;
        response.is_plain_json = true;
        rest_error_write(&body, error->message, NULL);
    } else if (!aws_service_speaks_xml(error->service)) {
        const bool is_modelled =
            error->service != AWS_KMS && errc_is_modelled(errc_of_name(error->code));

        response.error_type = error->code;
        error_body_write_named(&body, error->code, is_modelled, error->message);
    } else if (error->wants_json) {
        response.is_plain_json = true;
        xml_error_write_named_json(&body, named, error->message, request_id);
    } else {
        response.is_xml = true;
        xml_error_write_named(&body, error->service, named, error->message, request_id);
    }
    if (body.failed) {
        response_send_no_memory(exchange);
        return;
    }
    response.body = body.data;
    response.body_len = body.len;
    response_send(exchange, false, world_system(), &response);
}
