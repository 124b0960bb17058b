/* Checks the certificates that a configuration names, without installing them in a listener.
 *
 * Each problem is reported with the name of the setting that causes it. Empty settings are skipped.
 * Call these functions on the main thread. */
#ifndef SERVER_CERTIFICATE_CHECK_H
#define SERVER_CERTIFICATE_CHECK_H

#include "server/config/config.h"
#include "server/config/findings.h"

/* Checks [api] tls_cert, tls_key and tls_client_ca. */
void certificate_check_api(const struct config *config, struct findings *findings);
/* Checks [peer] ca, cert and key, the certificate's region and node, and the CA's signature. */
void certificate_check_peer(const struct config *config, struct findings *findings);
/* Checks the certificates whose paths differ. They must be valid, because afterwards the server no
 * longer knows the old paths. At an unchanged path, an invalid certificate is merely not loaded. */
void certificate_check_new_paths(const struct config *running, const struct config *next,
                                 struct findings *findings);
void certificate_check_authority_key(const struct config *config, struct findings *findings);

#endif
