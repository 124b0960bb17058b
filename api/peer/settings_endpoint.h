/* Gives a witness its stored settings (jobs/witness_settings.h). Only the home of the identities
 * answers, so that a site that lags cannot take a change back. */
#ifndef API_PEER_SETTINGS_ENDPOINT_H
#define API_PEER_SETTINGS_ENDPOINT_H

#include "api/request.h"

#define WITNESS_SETTINGS_PATH "/v1/settings/witness"

void witness_settings_handle(struct exchange *exchange, const struct service *service);

#endif
