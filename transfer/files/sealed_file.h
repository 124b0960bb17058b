/* The encrypted file that `redoubt export secrets` writes and `redoubt import file` reads. It holds
 * complete secrets, and opens only with its passphrase or private key. One thread.
 *
 * The header is text: the line "redoubt-secrets 1", one of these key lines, and an empty line.
 *
 *   scrypt LOG2N R P SALT CHECK     see crypto/root_key/passphrase_key.h
 *   recovery KEY SEALED             the public key's id and the sealed file key (recovery_key.h)
 *
 * Pieces follow. Each is a little-endian u32 length and that many bytes of AES-256-GCM under the
 * file key, bound to "redoubt secrets file" and the piece's index from 0. The plaintext is an
 * encoded PastSecrets (api/restore/past_secrets.proto). The last piece is empty, so that truncation
 * is detected. Data after that piece is an error. */
#ifndef TRANSFER_FILES_SEALED_FILE_H
#define TRANSFER_FILES_SEALED_FILE_H

#include "base/errc.h"
#include "base/wipe.h"
#include "transfer/source.h"

/* Exactly one member is set. Both are borrowed. */
struct sealed_file_key {
    const struct secret *passphrase;
    const char *pem; /* the path of the public key for writing, or the private key for reading */
};

struct sealed_file;
/* Creates the file with mode 0600, and fails if it exists. The caller owns *ret. */
MUSTCHECK enum errc sealed_file_create(const char *path, const struct sealed_file_key *key,
                                       struct sealed_file **ret, struct err *err);
MUSTCHECK enum errc sealed_file_add(struct sealed_file *file, const struct moved_secret *secret,
                                    struct err *err);
/* Finishes and syncs the file, and frees `file`. After an error the file is removed. */
MUSTCHECK enum errc sealed_file_close(struct sealed_file *file, struct err *err);
/* Removes the unfinished file, and frees `file`. */
void sealed_file_discard(struct sealed_file *file);

/* The caller frees *ret with source_free. ERR_INVALID_PARAMETER means a wrong passphrase or key,
 * and ERR_CORRUPT a damaged file. */
MUSTCHECK enum errc sealed_file_open(const char *path, const struct sealed_file_key *key,
                                     struct source **ret, struct err *err);

#endif
