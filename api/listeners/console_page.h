/* Serves the console's embedded files at /console/ of the API listener. The files are static: the
 * page fetches all data with signed API requests. Runs on worker threads. */
#ifndef API_LISTENERS_CONSOLE_PAGE_H
#define API_LISTENERS_CONSOLE_PAGE_H

#include "api/request.h"

/* Written by console/build.mjs; empty in a build without npm. */
struct console_file {
    const char *path; /* relative to /console/; "" for the main page */
    const char *type;
    const char *etag;
    const uint8_t *plain, *gzip;
    size_t plain_len, gzip_len;
};
extern const struct console_file console_files[];
extern const size_t console_files_len;

/* The exchange_handler_fn of the API's listener, whose argument is a struct service. It passes all
 * requests that are not for the console to api_handle. */
void api_listener_handle(struct exchange *exchange, void *service);

#endif
