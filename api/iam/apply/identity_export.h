/* The directory as a document that identity_plan.h reads: applied where it came from, it changes
 * nothing. In pages, since an account may have any number of users. */
#ifndef API_IAM_APPLY_IDENTITY_EXPORT_H
#define API_IAM_APPLY_IDENTITY_EXPORT_H

#include "base/buf.h"
#include "storage/directory.h"

/* What a page is about. Borrowed. */
struct identity_choice {
    const char *account; /* NULL: all of them */
    const char *entry;   /* the name of one entry, and nothing else; NULL: not */
    const char *after;   /* the "next" of the page before; "": from the start */
    bool has_anywhere;   /* includes OpenID Connect providers and Roles Anywhere */
};

/* Appends (look at out->failed) {"document": {"accounts": {...}}, "next": NAME}; without "next" it
 * is the last page. Worker threads. */
MUSTCHECK enum errc identity_export(const struct view *view, const struct identity_choice *choice,
                                    struct buf *out);

#endif
