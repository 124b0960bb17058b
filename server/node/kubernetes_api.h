/* Calls the Kubernetes API from inside a pod, with the token of its service account. The call
 * blocks. */
#ifndef SERVER_NODE_KUBERNETES_API_H
#define SERVER_NODE_KUBERNETES_API_H

#include "base/errc.h"
#include "model/json_text.h"

#define KUBERNETES_APPS "apis/apps/v1"

struct kubernetes_call {
    const char *method; /* NULL means GET */
    const char *group;  /* KUBERNETES_APPS, or NULL for the core API */
    json_t *body;       /* may be NULL; the call takes ownership */
    bool is_apply;      /* a PATCH is a server-side apply instead of a merge patch */
    json_t **ret; /* if not NULL, it receives the owned response, and releases its former value */
};

/* The path is relative to the pod's namespace. A 404 is ERR_RESOURCE_NOT_FOUND, and a 409 is
 * ERR_RESOURCE_EXISTS. ERR_UNAVAILABLE means that a later attempt may succeed. */
MUSTCHECK enum errc kubernetes_call(struct kubernetes_call call, struct err *err, const char *fmt,
                                    ...) PRINTF_LIKE(3, 4);

#endif
