/* Serves GET /v1/authorize, the address that `aws login` opens in a browser. A valid request is
 * redirected to the console's page for approval. An invalid request gets an error text, and is
 * never redirected to its client. Worker threads. */
#ifndef API_LISTENERS_LOGIN_PAGE_H
#define API_LISTENERS_LOGIN_PAGE_H

#include "api/request.h"

/* Returns false, without answering, for any other request. */
bool login_page_handle(struct exchange *exchange);

#endif
