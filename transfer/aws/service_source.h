/* An import source (transfer/source.h) for a Secrets Manager service. It lists the secrets first,
 * and then reads the requested ones in parallel. */
#ifndef TRANSFER_AWS_SERVICE_SOURCE_H
#define TRANSFER_AWS_SERVICE_SOURCE_H

#include "transfer/aws/service.h"
#include "transfer/source.h"

/* Opens a source for the secrets that match a pattern in `names`, or for all secrets if `n_names`
 * is 0. Borrows its arguments until source_free. The caller owns *ret. */
MUSTCHECK enum errc service_source_open(struct service *service, const char *const *names,
                                        size_t n_names, struct source **ret, struct err *err);

#endif
