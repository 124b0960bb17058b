#include "api/operations/op_route.h"

#include "api/protocol/rest.h"

#include <stdio.h>

const struct op *op_find_route(const struct http_request *http, struct wire *ret) {
    for (size_t i = 0; i < op_table_len; i++) {
        const struct op *op = op_table[i];

        if (op->rest.route != NULL && rest_route_matches(op->rest.route, http)) {
            *ret = (struct wire){.service = op->service, .route = op->rest.route};
            (void)snprintf(ret->op_name, sizeof(ret->op_name), "%s", op->name);
            return op;
        }
    }
    return NULL;
}
