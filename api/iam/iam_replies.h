/* Converts directory entries to IAM replies. Worker threads; see iam_directory.h. */
#ifndef API_IAM_IAM_REPLIES_H
#define API_IAM_IAM_REPLIES_H

#include "api/iam/iam_directory.h"

/* Converts `entry` for a reply; *ret borrows from it. If `is_listed` is set, the tags and the
 * permissions boundary are omitted, as they are in AWS's list operations. */
void iam_entry_out(struct op_context *context, const Redoubt__DirectoryEntry *entry, bool is_listed,
                   struct iam_entity *ret);
/* Replies with the resource that the request names. */
op_read_fn iam_get;
/* Replies with the entry that iam_save has stored in op_context.made. */
op_reply_fn iam_reply_entry;

/* Selects one page of the account's entries of one kind, in name order. */
struct iam_listing {
    enum directory_kind kind;
    const char *after; /* the request's Marker, or NULL */
    size_t max;
    bool (*is_wanted)(const void *arg, const Redoubt__DirectoryEntry *entry);
    const void *arg;
};
/* Fills in out->list, out->marker and out->is_truncated. Allocates listing->max list items. */
MUSTCHECK enum errc iam_list(struct op_context *context, const struct iam_listing *listing,
                             struct iam_reply *out);

/* Percent-encodes a policy document (RFC 3986), as IAM does in replies. */
const char *iam_document_out(struct op_context *context, const char *document);
struct shape_list iam_tags_out(struct op_context *context, Redoubt__Tag *const *tags, size_t n);

#endif
