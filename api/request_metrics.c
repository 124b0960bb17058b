#include "api/request_metrics.h"

#include "api/protocol/error_body.h"
#include "api/routing/request_groups.h"

#include <stdio.h>

/* These label slots follow the slots of all AWS operations. */
enum { OPERATION_ADMINISTRATION = METRIC_PLACES_OPERATION - 2, OPERATION_NONE };

/* Services share operation names, so every service but Secrets Manager gets a prefix. */
static void operation_label(const struct op *op, char label[LIMIT_METRIC_LABEL + 1]) {
    bool is_first = op->service == AWS_SECRETSMANAGER;

    (void)snprintf(label, LIMIT_METRIC_LABEL + 1, "%s%s%s",
                   is_first ? "" : aws_services[op->service].name, is_first ? "" : ":", op->name);
}

void request_metrics_init(void) {
    char label[LIMIT_METRIC_LABEL + 1];

    CHECK(op_table_len <= OPERATION_ADMINISTRATION);
    for (unsigned i = 0; i < op_table_len; i++) {
        operation_label(op_table[i], label);
        metrics_label(METRIC_BY_OPERATION, i, label);
    }
    metrics_label(METRIC_BY_OPERATION, OPERATION_ADMINISTRATION, "redoubt");
    metrics_label(METRIC_BY_OPERATION, OPERATION_NONE, "none");
}

static unsigned operation_place(const struct op *op) {
    for (unsigned i = 0; i < op_table_len; i++) {
        if (op_table[i] == op) {
            return i;
        }
    }
    return op != NULL && op->service == AWS_REDOUBT ? OPERATION_ADMINISTRATION : OPERATION_NONE;
}

static void count(unsigned operation, enum errc code, enum errc cause, uint64_t us) {
    metric_add_at2(METRIC_REQUESTS, operation, metric_code(code), 1);
    metric_observe_us_at(METRIC_REQUEST_SECONDS, operation, us);
    if (code != OK && errc_http_status(code) >= 500) {
        metric_add_at(METRIC_REQUESTS_UNSERVED, metric_reason(cause), 1);
    }
}

void request_count(const struct request *request, uint64_t us) {
    const char *message;
    enum errc code = request->code == OK ? OK : request_public_error(request, &message);

    metric_add(METRIC_REQUESTS_RUNNING, -1);
    if (code == OK && request->call != NULL) { /* the node that served the request counts it */
        metric_add_at(METRIC_REQUESTS_FORWARDED, METRIC_OUTCOME_OK, 1);
        metric_observe_us(METRIC_FORWARD_SECONDS, us);
        return;
    }
    if (request->call != NULL) {
        metric_add_at(METRIC_REQUESTS_FORWARDED, METRIC_OUTCOME_FAILED, 1);
    }
    if ((request->from == FROM_NODE && request->code == ERR_NOT_LEADER) ||
        request_missed_primary(request)) {
        return; /* the client does not see this error, because the forwarding node retries */
    }
    count(operation_place(request->op), code, request->code, us);
}
