/* Lets root check files with the server's permissions, as the user who owns the data folder. */
#ifndef SERVER_CONFIG_SERVICE_USER_H
#define SERVER_CONFIG_SERVICE_USER_H

#include "base/errc.h"

enum { SERVICE_USER_NAME = 64 };

/* Switches to the user and groups of the owner of `data`, or of its parent if `data` is missing.
 * `out` receives the user's name. If the process does not run as root, or root owns the folder,
 * nothing changes and `out` is "". Call before any thread starts. Error: ERR_ACCESS_DENIED. */
MUSTCHECK enum errc service_user_become(const char *data, char out[SERVICE_USER_NAME],
                                        struct err *err);

#endif
