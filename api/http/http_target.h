/* Normalizes the target of a request line to origin form, "/path?query".
 *
 * Proxies send absolute targets, and clients that join a base URL and a path send "//". All later
 * code, on this node or another, sees only the normalized form. The functions have no side effects.
 */
#ifndef API_HTTP_HTTP_TARGET_H
#define API_HTTP_HTTP_TARGET_H

#include "base/buf.h"

/* `head` holds the request line and all headers, with CRLF line ends. Removes the scheme and
 * authority, and empty, "." and ".." segments, as SigV4 does (crypto/sigv4/sigv4.h). A malformed
 * target is left for the parser to refuse. */
void http_target_simplify(struct buf *head);

#endif
