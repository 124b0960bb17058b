/* The directory as operations of IAM use it: entries to look at and to change, the one command that
 * changes them, names and ids, and pages of lists.
 *
 * What comes from here lies in the request's arena, as the caller's own copy. Worker threads; see
 * op.h, also for errors. */
#ifndef API_IAM_IAM_DIRECTORY_H
#define API_IAM_IAM_DIRECTORY_H

#include "api/iam/iam_shapes.h"
#include "api/operations/op.h"
#include "storage/directory.h"

/* --- a change --- */

/* What a command will rest on and do: every entry that is read for it is expected to be as it was
 * read, or the operation decides again. */
struct iam_change;

/* NULL: no memory. */
struct iam_change *iam_change_new(struct op_context *context);
/* The entry of the account that is meant; *ret NULL: there is none. `change` NULL: nothing will
 * rest on it. At most once for an entry and a change. */
MUSTCHECK enum errc iam_read(struct op_context *context, struct iam_change *change,
                             enum directory_kind kind, const char *name,
                             Redoubt__DirectoryEntry **ret);
/* The caller's own copy of an entry. NULL: no memory. */
Redoubt__DirectoryEntry *iam_copy(struct op_context *context, const Redoubt__DirectoryEntry *entry);
/* Of entries that were read (or found to be missing) for this change. Borrowed until it is
 * proposed. */
void iam_put(struct iam_change *change, Redoubt__DirectoryEntry *entry);
void iam_delete(struct iam_change *change, const Redoubt__DirectoryEntry *entry);
/* A user joins the group (`by` 1), or leaves it (-1): the group stays as it is but for the number
 * of its members, which others may change at the same time. Was it read for the change? Exactly
 * where there are pending changes. */
MUSTCHECK enum errc iam_count_member(struct op_context *context, struct iam_change *change,
                                     Redoubt__DirectoryEntry *group, int by);
/* `made`: for the reply. ERR_IAM_LIMIT_EXCEEDED: an entry has grown too large. ERR_UNAVAILABLE: one
 * is of a kind that a region does not know yet. */
MUSTCHECK enum errc iam_propose(struct op_context *context, struct iam_change *change,
                                const void *made, struct op_command *ret);
/* Call this before a managed policy is attached or becomes a boundary. A node that does not know a
 * built-in policy refuses every request of whoever has it, so the result is ERR_UNAVAILABLE while a
 * region may still have such nodes. */
MUSTCHECK enum errc iam_check_policy_known(struct op_context *context, const char *arn);
/* Returns ERR_UNAVAILABLE while any region is below `level`. */
MUSTCHECK enum errc iam_require_level(struct op_context *context, unsigned level);

/* --- names --- */

/* arn:PARTITION:iam::ACCOUNT:WORD/PATH/NAME, as the caller writes it */
const char *iam_arn(struct op_context *context, const char *account, const char *word,
                    const char *path, const char *name);
/* A policy's ARN as records hold it, which all regions read: in the partition of most. NULL: no
 * memory. */
char *iam_arn_stored(struct op_context *context, const char *arn);
/* Such an ARN as the caller writes it. NULL: no memory. */
const char *iam_arn_shown(struct op_context *context, const char *arn);
/* A copy of `n` pointers with room for one more. NULL: no memory. */
void *iam_with_room(struct op_context *context, const void *items, size_t n);
/* Removes the element `at` from an array of `*n` pointers. */
void iam_drop(void *items, size_t *n, size_t at);
/* Returns the index of `text` in `texts`, or `n` if it is missing. */
size_t iam_text_index(char *const *texts, size_t n, const char *text);

/* --- pages --- */

struct iam_span {
    size_t from;
    size_t n;
};
/* The part of a short list that a request asks for; the reply tells whether more follows. */
MUSTCHECK enum errc iam_span(struct op_context *context, const struct iam_request *in, size_t n,
                             struct iam_reply *reply, struct iam_span *ret);

/* Entries of one kind in the account, in order of name. */
struct iam_walk {
    enum directory_kind kind;
    const char *after; /* name of the last one that was seen; NULL: from the start */
    size_t max;        /* to be shown */
    /* Borrows the entry. False: it is not to be shown. */
    bool (*show)(struct op_context *context, void *arg, const Redoubt__DirectoryEntry *entry);
    void *arg;
};
size_t iam_max_items(const struct iam_request *in);
/* *ret_last: where the next walk goes on; NULL: everything was seen. ERR_VALIDATION for an `after`
 * that no entry can have. */
MUSTCHECK enum errc iam_walk(struct op_context *context, const struct iam_walk *walk,
                             const char **ret_last);

#endif
