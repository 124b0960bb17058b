/* Converts the caller of a change to a record and back. The member of a failover group that has a
 * copy in another account uses the record to check the permissions of a caller whom the primary has
 * served. Results live in the context's arena, and borrow from the arguments. Any thread. */
#ifndef API_ACCESS_WRITER_H
#define API_ACCESS_WRITER_H

#include "api/operations/op.h"

/* Describes the context's caller. Returns NULL if memory runs out. */
Redoubt__Writer *writer_of(const struct op_context *context);
/* Makes `writer` the context's caller. Fails with ERR_ACCESS_DENIED if this region does not have
 * that identity. */
MUSTCHECK enum errc writer_become(struct op_context *context, const Redoubt__Writer *writer);

#endif
