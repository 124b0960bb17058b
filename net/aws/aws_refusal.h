/* Reads an error response of AWS's JSON protocol. Any thread may call this function. */
#ifndef NET_AWS_AWS_REFUSAL_H
#define NET_AWS_AWS_REFUSAL_H

#include "base/errc.h"

#include <jansson.h>

enum { AWS_REFUSAL_NAME = 64 };

struct aws_refusal {
    enum errc code;              /* the errc of the same name, or else one for the HTTP status */
    char name[AWS_REFUSAL_NAME]; /* "" if the response names no error */
    /* Borrowed from the body, or NULL. It may name secrets, but never contains their values. */
    const char *message;
};

/* `response` may be NULL. */
struct aws_refusal aws_refusal_read(long status, const json_t *response);

#endif
