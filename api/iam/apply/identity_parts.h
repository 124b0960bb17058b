/* A document of accounts, users, roles and policies that is too large to happen at once, as
 * documents that are not.
 *
 * What an entry refers to is in its part or an earlier one: policies that are attached, and whom a
 * role trusts. For the command line; any thread. */
#ifndef API_IAM_APPLY_IDENTITY_PARTS_H
#define API_IAM_APPLY_IDENTITY_PARTS_H

#include "api/iam/apply/identity_wire.h"

struct identity_parts;

/* The document that `text` holds; `name` is that of its file. Returns owned. ERR_INVALID_PARAMETER
 * with line and column: it is no JSON, or has a member twice. */
MUSTCHECK enum errc identity_parts_read(const char *name, const char *text, size_t len,
                                        struct identity_parts **ret, struct err *err);
/* Takes NULL too. */
void identity_parts_free(struct identity_parts *parts);
/* The document without blanks, appended; false: `out` has no room for it. Whether it may happen at
 * once the server says. */
MUSTCHECK bool identity_parts_whole(const struct identity_parts *parts, struct buf *out);

/* Before a division: are there accounts, and nothing beside them? The server sees only these.
 * ERR_INVALID_PARAMETER. */
MUSTCHECK enum errc identity_parts_check(const struct identity_parts *parts, struct err *err);
/* The id of the account at `i`; NULL: there are no more. */
const char *identity_parts_account(const struct identity_parts *parts, size_t i);
/* Divides what is to be in an account. `is_alone`: each part has all that it refers to, for a dry
 * run, after which nothing is there. */
MUSTCHECK enum errc identity_parts_divide(struct identity_parts *parts, const char *account,
                                          bool is_alone);
/* Divides what goes from it, of what `book` says is there: what the document has as null, and with
 * `prunes` what it does not name. */
MUSTCHECK enum errc identity_parts_remove(struct identity_parts *parts, const char *account,
                                          const struct identity_book *book, bool prunes);
/* The next part of the last division, appended; false: that was all, or there is no memory. */
MUSTCHECK bool identity_parts_next(struct identity_parts *parts, struct buf *out);

/* What the server answers to a part, kept with the answers before; a change that was told already
 * is not told again. */
MUSTCHECK enum errc identity_parts_answer(struct identity_parts *parts, const struct buf *answer);
/* The same of a division by identity_parts_remove, as if the server had carried it out. */
void identity_parts_tell_removed(struct identity_parts *parts);
/* All of it, as one answer. Appended. */
void identity_parts_answers(const struct identity_parts *parts, bool is_done, struct buf *out);
/* A new run begins: nothing was answered yet. */
void identity_parts_again(struct identity_parts *parts);

#endif
