/* Receives the authorization code of a login: from the browser, which is redirected to a port on
 * loopback (RFC 8252, section 7.3), or from text that the user pastes. Calls block. */
#ifndef SERVER_APP_LOGIN_CALLBACK_H
#define SERVER_APP_LOGIN_CALLBACK_H

#include "base/errc.h"
#include "base/wipe.h"

#define LOGIN_CALLBACK_PATH "/oauth/callback"

enum { LOGIN_CODE_TEXT = 8192, LOGIN_WAIT_MINUTES = 10 };

/* Both functions write the code to `out`, which the caller wipes. They return ERR_ACCESS_DENIED if
 * the person has declined. */

/* Serves the non-blocking listening socket until a request has the expected `state`. Other requests
 * are refused, and do not end the wait. Returns ERR_UNAVAILABLE after LOGIN_WAIT_MINUTES. */
MUSTCHECK enum errc login_callback_wait(int listener, const char *state, char out[LOGIN_CODE_TEXT],
                                        struct err *err);
/* Decodes the text that the console shows for a remote login. Returns ERR_INVALID_PARAMETER if it
 * is incomplete or belongs to another login. */
MUSTCHECK enum errc login_callback_decode(const struct secret *pasted, const char *state,
                                          char out[LOGIN_CODE_TEXT], struct err *err);

#endif
