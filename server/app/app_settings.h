/* Decides the endpoints, the region and the authorities of a client. */
#ifndef SERVER_APP_APP_SETTINGS_H
#define SERVER_APP_APP_SETTINGS_H

#include "server/app/app_client.h"

#include <time.h>

struct app_settings {
    struct endpoints endpoints;
    char region[LIMIT_REGION_NAME + 1]; /* "" if only a server can tell */
    char ca[PATH_MAX];                  /* "" selects the system's authorities */
    const char *config; /* borrowed; the configuration file if the endpoint is the local node */
    /* The flags say which settings come from the enrolled machine's files. The version is the time
     * of the last change of machine.json. */
    bool has_machine_endpoints, has_machine_ca;
    struct timespec machine_version;
};

/* Reads the enrolled machine's endpoints and authorities again if its files have changed, and then
 * returns true. */
bool app_settings_refresh(struct app_settings *settings);

/* Fills the zeroed *ret. Returns ERR_INVALID_PARAMETER if a setting is invalid or missing. */
MUSTCHECK enum errc app_settings_find(const struct app_options *options, struct app_settings *ret,
                                      struct err *err);

#endif
