/* Reads a secret through a Parameter Store name: /aws/reference/secretsmanager/NAME[:SELECTOR]. The
 * selector is a version id or a staging label. Parameter Store holds no other parameters here.
 *
 * The caller needs the SSM action on the parameter's ARN, and also everything that GetSecretValue
 * would require. Results live in the request's arena. Worker threads. */
#ifndef API_SSM_SECRET_REFERENCE_H
#define API_SSM_SECRET_REFERENCE_H

#include "api/operations/op.h"

enum { PARAMETER_NAME_MAX = 2048, PARAMETERS_MAX = 10 }; /* AWS's limits for one request */

#define PARAMETER(X)                                                                               \
    OP_PLAIN(X, STR, name, "Name")                                                                 \
    OP_PLAIN(X, STR, type, "Type")                                                                 \
    OP_PLAIN(X, SECRET, value, "Value")                                                            \
    OP_PLAIN(X, INT, version, "Version")                                                           \
    OP_PLAIN(X, STR, selector, "Selector")                                                         \
    OP_PLAIN(X, SECRET, source, "SourceResult")                                                    \
    OP_PLAIN(X, TIME, modified, "LastModifiedDate")                                                \
    OP_PLAIN(X, STR, arn, "ARN")

DECLARE_SHAPE_STRUCT(parameter, PARAMETER)

extern const struct shape parameter_shape;

/* Copies the secret's name into `room` and returns it. The result is empty if `parameter` is not a
 * valid reference. */
const char *secret_reference_name(const char *parameter, char room[LIMIT_SECRET_ID + 1]);

/* Finds the parameter's ARN, which policies name as the resource of the SSM action. */
MUSTCHECK enum errc secret_reference_target(struct op_context *context, const char *parameter,
                                            struct op_target *ret);

/* Reads the secret, after the SSM action has been authorized. Returns ERR_PARAMETER_NOT_FOUND if
 * there is no such secret or version, ERR_VALIDATION for a name that is not a reference, and
 * otherwise the errors of GetSecretValue. */
MUSTCHECK enum errc secret_reference_read(struct op_context *context, const char *parameter,
                                          bool decrypts, struct parameter *ret);

#endif
