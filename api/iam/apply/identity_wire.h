/* What the identity endpoints answer (identity_endpoint.h), printed for administrators and scripts.
 * Any thread. */
#ifndef API_IAM_APPLY_IDENTITY_WIRE_H
#define API_IAM_APPLY_IDENTITY_WIRE_H

#include "base/buf.h"
#include "base/errc.h"
#include "base/wipe.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

/* The changes line by line, under their accounts: "+ user alice", "~ policy read: document".
 * `out` NULL: only their number. */
MUSTCHECK enum errc identity_changes_print(const struct buf *answer, FILE *out, size_t *ret_n);

/* --- a document that comes in pages --- */

struct identity_book;

/* Returns owned; NULL without memory. */
struct identity_book *identity_book_new(void);
/* Takes NULL too. */
void identity_book_free(struct identity_book *book);
/* `next` ("": this was the last page) is for the next question. ERR_MALFORMED. */
MUSTCHECK enum errc identity_book_add(struct identity_book *book, const struct buf *answer,
                                      char *next, size_t next_size);
MUSTCHECK enum errc identity_book_print(const struct identity_book *book, FILE *out);

struct identity_row {
    const char *account;
    const char *name;   /* of an account: what it is called, perhaps "" */
    const char *path;   /* as all below, not of accounts */
    const char *detail; /* description */
    size_t policies;    /* of its own */
    size_t attached;
    size_t users, roles, managed; /* of an account */
};
/* `section`: "users", "roles", "policies"; NULL: the accounts. */
void identity_book_each(const struct identity_book *book, const char *section,
                        void (*each)(void *arg, const struct identity_row *row), void *arg);

/* --- access keys --- */

enum identity_key_form { IDENTITY_KEY_TEXT, IDENTITY_KEY_JSON, IDENTITY_KEY_FILE };

/* The key in the reply of CreateAccessKey; the id has a zero behind it. Both are the caller's in
 * any case. */
MUSTCHECK enum errc identity_key_read(const struct buf *answer, struct secret *ret_id,
                                      struct secret *ret_secret);
/* The reply of CreateAccessKey, with the secret: for people, as it came, or as a section of an AWS
 * credentials file. */
MUSTCHECK enum errc identity_key_print(const struct buf *answer, enum identity_key_form form,
                                       const char *profile, FILE *out);
/* The reply of ListAccessKeys. */
MUSTCHECK enum errc identity_keys_each(const struct buf *answer,
                                       void (*each)(void *arg, const char *id, const char *status),
                                       void *arg);

/* --- requests --- */

/* {"name": "value", ...} from pairs of texts that NULL ends; a pair without a value is left out.
 * Appends (look at out->failed). */
void identity_request_write(struct buf *out, const char *const *pairs);

#endif
