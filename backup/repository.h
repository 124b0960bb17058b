/* A repository is one region's folder in a target. Every object is encrypted and authenticated with
 * a key derived from the root key, and bound to its region and name, so a changed, moved or renamed
 * object fails to decrypt. Names reveal only numbers and times. See FORMAT.md. Use from one thread
 * at a time. */
#ifndef BACKUP_REPOSITORY_H
#define BACKUP_REPOSITORY_H

#include "backup/target/target.h"
#include "base/limits.h"
#include "base/world.h"
#include "crypto/keyring.h"

#include <stdbool.h>
#include <stdint.h>

struct repository;

struct repository_options {
    struct target_options target;
    const char *region;      /* copied */
    struct keyring *keyring; /* borrowed; must be unsealed for reading and writing */
    const struct world *world;
    /* Called when an object needs a root key that the keyring lacks. Returns true after adding the
     * key to the keyring. May be NULL, for example if the keyring is shared. */
    bool (*need_root)(void *arg, const uint8_t id[KEYRING_ROOT_ID]);
    void *need_root_arg;
};

/* The caller owns *ret. Returns the errors of target_open. */
MUSTCHECK enum errc repository_open(const struct repository_options *options,
                                    struct repository **ret, struct err *err);
/* Accepts NULL. */
void repository_close(struct repository *repository);
const struct world *repository_world(const struct repository *repository);
const char *repository_region(const struct repository *repository);

/* Encrypts with the current root key and writes. Returns ERR_SEALED or an error of target_put. */
MUSTCHECK enum errc repository_put(struct repository *repository, const char *name,
                                   const struct buf *plain, struct err *err);
uint64_t repository_put_retries(const struct repository *repository);
/* Reads and decrypts an object, replacing the content of `ret`, whose cap limits the size. Returns
 * ERR_RESOURCE_NOT_FOUND, ERR_CRYPTO if the object's root key is unavailable, or ERR_CORRUPT if the
 * object is damaged or was renamed. */
MUSTCHECK enum errc repository_get(struct repository *repository, const char *name, struct buf *ret,
                                   struct err *err);
/* Works like repository_put, but uploads in the background (target/carriers.h). A later call
 * reports a failure. All uploads are complete when repository_end_sending returns OK. */
MUSTCHECK enum errc repository_send(struct repository *repository, const char *name,
                                    const struct buf *plain, struct err *err);
MUSTCHECK enum errc repository_end_sending(struct repository *repository, struct err *err);
/* Prefetches an object that repository_get will soon read into a buffer of at most `cap` bytes.
 * repository_expect_nothing discards all prefetched objects. */
void repository_expect(struct repository *repository, const char *name, size_t cap);
void repository_expect_nothing(struct repository *repository);
/* Returns the bytes that repository_get has fetched so far, including unreadable objects. */
uint64_t repository_received(const struct repository *repository);
/* These functions write and read an object's raw bytes, without encrypting or decrypting. */
MUSTCHECK enum errc repository_put_sealed(struct repository *repository, const char *name,
                                          const struct buf *sealed, struct err *err);
MUSTCHECK enum errc repository_get_sealed(struct repository *repository, const char *name,
                                          struct buf *ret, struct err *err);
/* Returns whether the error concerns the object rather than the target: the object is missing, is
 * damaged, or needs an unavailable root key. */
MUSTCHECK bool object_is_damaged(enum errc code);
/* Returns whether object_is_damaged holds, or a newer release wrote the object. */
MUSTCHECK bool object_is_unreadable(enum errc code);
MUSTCHECK enum errc repository_remove(struct repository *repository, const char *name,
                                      struct err *err);
/* Works like target_list, within the region's folder. */
MUSTCHECK enum errc repository_list(struct repository *repository, const char *folder,
                                    target_list_fn *each, void *arg, struct err *err);

/* Gets the id of the root key that encrypts new objects. Returns false if the keyring is sealed. */
MUSTCHECK bool repository_root_in_force(struct repository *repository,
                                        uint8_t ret[KEYRING_ROOT_ID]);
/* Returns whether a root key other than `before` now encrypts new objects. */
MUSTCHECK bool repository_root_has_changed(struct repository *repository,
                                           const uint8_t before[KEYRING_ROOT_ID]);
/* Sets *ret to whether the object is encrypted with the current root key. */
MUSTCHECK enum errc repository_is_current(struct repository *repository, const char *name,
                                          bool *ret, struct err *err);

/* Gets the id of the root key that encrypts an object. */
MUSTCHECK enum errc repository_root(struct repository *repository, const char *name,
                                    uint8_t ret[KEYRING_ROOT_ID], struct err *err);

/* Calls `need_root` to load the root key that encrypts the object `name`, so that later writes use
 * the same key. Returns the errors of repository_get. */
MUSTCHECK enum errc repository_follow_root(struct repository *repository, const char *name,
                                           struct err *err);

/* Backups, layers and series have numbered names. Two writers may choose the same number, but a
 * random part keeps their names distinct. */
enum { NUMBERED_NAME = 64 };
/* Writes NUMBER-MILLISECONDS-RANDOM, in hexadecimal digits. */
void numbered_name(char out[NUMBERED_NAME], uint64_t number, int64_t at_ms,
                   const struct world *world);
/* Parses a numbered name, which may end with '/'. Returns false for any other name. `ret_at_ms` may
 * be NULL. */
MUSTCHECK bool numbered_name_read(const char *name, uint64_t *ret_number, int64_t *ret_at_ms);
/* Returns the date in a numbered name, or 0 if `name` is not a numbered name. */
int64_t numbered_name_ms(const char *name);

#endif
