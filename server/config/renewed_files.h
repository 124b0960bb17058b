/* Finds the certificates that a node has renewed (docs/certificates.md).
 *
 * The service cannot write to its configuration folder, so a renewed certificate and its key share
 * one file in the data folder. The file's first line has the fingerprint of the configured
 * certificate. If an operator replaces that certificate, the renewed one is no longer used. The
 * authority from `redoubt rekey` takes the place of [peer] ca in the same way. */
#ifndef SERVER_CONFIG_RENEWED_FILES_H
#define SERVER_CONFIG_RENEWED_FILES_H

#include "crypto/tls/tls.h"
#include "server/config/config.h"

/* `redoubt rekey files` keeps each file that it replaces under this suffix. */
#define RENEWED_FORMER ".former"

/* Points the settings of each certificate and key at the renewed file if there is one, and
 * otherwise at the configured files. */
void renewed_files_select(struct config *config);

/* Returns true if `redoubt rekey` has replaced the authority, and the configured files would no
 * longer work without the data folder. */
bool renewed_files_are_needed(const struct config *config);

/* Appends the first line of a file that takes the place of the certificate at `configured`. */
MUSTCHECK enum errc renewed_files_begin(const char *configured, struct buf *out, struct err *err);

/* Returns the files in use, with their authorities. Borrows the configuration. */
struct tls_files config_files_in_use(const struct config *config, enum certificate_kind kind);

/* Starts the content of a renewed file in `ret`. The content begins with a line that identifies the
 * configured certificate from which the certificate in use descends. If an operator installs
 * another certificate, that line no longer matches, and the node ignores the renewed file.
 *
 * Call this function before reading the certificate in use. The caller must finalize `ret`, also
 * after a failure. */
MUSTCHECK enum errc renewed_files_prepare(const struct config *config, enum certificate_kind kind,
                                          struct buf *ret, struct err *err);

/* Writes the renewed file into the data folder, unless the certificate or its key is unusable.
 * `text` is the buffer from renewed_files_prepare, to which this function appends both in PEM. */
MUSTCHECK enum errc renewed_files_store(const struct config *config, enum certificate_kind kind,
                                        struct buf *text, const char *certificate, const char *key,
                                        struct err *err);

#endif
