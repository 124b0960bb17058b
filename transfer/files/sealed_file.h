/* A file of secrets that only its passphrase or private key opens: what `redoubt export secrets`
 * writes and `redoubt import file` reads. Everything that a secret has is in it.
 *
 * Text: "redoubt-secrets 1", then how the file's key is sealed,
 *
 *   scrypt LOG2N R P SALT CHECK        as crypto/root_key/passphrase_key.h has it, or
 *   recovery KEY SEALED                recovery_key.h: the id of the public key, and what it sealed
 *
 * and an empty line. Then pieces: u32 length (little endian), and so many bytes of AES-256-GCM
 * under the file's key, bound to "redoubt secrets file" and the piece's number from 0 on. What is
 * in them is encoded PastSecrets (api/restore/past_secrets.proto); the last piece is empty, so that
 * a file that was cut off is told from a whole one. Data after that piece is an error. One
 * thread. */
#ifndef TRANSFER_FILES_SEALED_FILE_H
#define TRANSFER_FILES_SEALED_FILE_H

#include "base/errc.h"
#include "base/wipe.h"
#include "transfer/source.h"

/* One of the two; borrowed. */
struct sealed_file_key {
    const struct secret *passphrase;
    const char *pem; /* file of the public key to write, of the private one to read */
};

struct sealed_file;
/* A new file, which nobody else can read; there must be none. Returns owned. */
MUSTCHECK enum errc sealed_file_create(const char *path, const struct sealed_file_key *key,
                                       struct sealed_file **ret, struct err *err);
MUSTCHECK enum errc sealed_file_add(struct sealed_file *file, const struct moved_secret *secret,
                                    struct err *err);
/* Ends the file, which is whole and on the disk when it returns OK, and else is gone. Frees. */
MUSTCHECK enum errc sealed_file_close(struct sealed_file *file, struct err *err);
/* Removes what there is of it, and frees. */
void sealed_file_discard(struct sealed_file *file);

/* *ret is owned (source_free). ERR_INVALID_PARAMETER: another passphrase or key; ERR_CORRUPT. */
MUSTCHECK enum errc sealed_file_open(const char *path, const struct sealed_file_key *key,
                                     struct source **ret, struct err *err);

#endif
