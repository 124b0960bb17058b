/* Routes and decodes an HTTP request as REST-JSON, against the real table of operations. A request
 * that is decoded has all its required members. The body of the input also serves as an ARN. */
#include "api/operations/op_route.h"
#include "api/rolesanywhere/anywhere_resource.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode(const struct op *op, const struct wire *wire, const struct http_request *http,
                   struct arena *arena) {
    char *in = arena_alloc(arena, op->in->size);
    struct err err = {.code = OK};
    const enum errc code = wire_decode(wire, http, op->in, &quotas_default, arena, in, &err);

    CHECK(code == OK || err.code == code);
    for (size_t i = 0; code == OK && i < op->in->n_fields; i++) {
        const struct field *field = &op->in->fields[i];

        CHECK((field->flags & F_REQ) == 0 || field_is_present(field, in + field->offset));
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct http_request http;
    struct anywhere_arn arn;
    struct arena arena;
    struct wire wire;

    if (size > LIMIT_HTTP_BODY || http_request_read(data, size, &http) != OK) {
        return 0;
    }
    arena_init(&arena, LIMIT_REQUEST_ARENA);
    const struct op *op = op_find_route(&http, &wire);
    const char *text =
        http.body.len > 0 ? arena_strndup(&arena, (const char *)http.body.data, http.body.len) : "";

    if (anywhere_arn_parse(text, &arn)) {
        CHECK(strlen(arn.id) == ANYWHERE_ID && strstr(text, arn.account) != NULL);
    }
    if (op != NULL && op->in != NULL) {
        decode(op, &wire, &http, &arena);
    }
    arena_fini(&arena);
    http_request_fini(&http);
    return 0;
}
