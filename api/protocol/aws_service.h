/* The services of AWS that this server speaks for: one table for routing, signatures and the form
 * of replies. Pure. */
#ifndef API_PROTOCOL_AWS_SERVICE_H
#define API_PROTOCOL_AWS_SERVICE_H

#include <stdbool.h>
#include <stddef.h>

enum aws_service_id {
#define X(symbol, name, target, version, xml_namespace, regional) AWS_##symbol,
#include "api/protocol/aws_service.def"
#undef X
    AWS_SERVICES
};

struct aws_service {
    const char *name;
    const char *target; /* "" for a service of the Query or the REST-JSON protocol */
    const char *version;
    const char *xml_namespace;
    bool is_regional;
};

extern const struct aws_service aws_services[AWS_SERVICES];

/* Returns true if the service's operations read secrets, so that the rules of failover groups and
 * of restored regions apply to them. */
static inline bool aws_service_has_secrets(enum aws_service_id id) {
    return id == AWS_SECRETSMANAGER || id == AWS_SSM;
}

/* Replies and errors are XML. */
bool aws_service_speaks_xml(enum aws_service_id id);
/* Returns true if the method and the path name the operation (api/protocol/rest.h). */
bool aws_service_speaks_rest(enum aws_service_id id);

#endif
