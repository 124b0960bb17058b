#include "api/protocol/aws_service.h"

const struct aws_service aws_services[AWS_SERVICES] = {
#define X(symbol, id, begin, since, space, regional)                                               \
    {.name = (id),                                                                                 \
     .target = (begin),                                                                            \
     .version = (since),                                                                           \
     .xml_namespace = (space),                                                                     \
     .is_regional = (regional)},
#include "api/protocol/aws_service.def"
#undef X
};

bool aws_service_speaks_xml(enum aws_service_id id) {
    return aws_services[id].xml_namespace[0] != '\0';
}

bool aws_service_speaks_rest(enum aws_service_id id) {
    return aws_services[id].target[0] == '\0' && !aws_service_speaks_xml(id);
}
