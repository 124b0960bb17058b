/* Checks whether a pattern in a policy matches any existing account, user or role. The index reads
 * the IAM directory once, on first use, and does not see later changes. If the directory cannot be
 * loaded completely, every pattern is assumed to match. One thread at a time. */
#ifndef API_ACCESS_PRINCIPAL_INDEX_H
#define API_ACCESS_PRINCIPAL_INDEX_H

#include "base/arena.h"
#include "crypto/sigv4/credentials.h"
#include "storage/view.h"

/* To initialize an index, zero the struct and then set `credentials`. */
struct principal_index {
    const struct credentials *credentials; /* borrowed, optional; its accounts count as existing */
    struct arena arena;
    const char **names; /* unique ids and ARNs (without "arn:PARTITION:"), sorted */
    size_t n;
    bool is_loaded;
    bool is_partial; /* the directory has more names than the index can hold */
    enum errc code;  /* the result of reading the directory */
};

void principal_index_fini(struct principal_index *index);

/* Returns whether the account exists. `account` must be a twelve-digit id. */
bool principal_index_has_account(struct principal_index *index, const struct view *view,
                                 const char *account);
/* `pattern` may have wildcards. It is matched against unique ids, and against ARNs without
 * "arn:PARTITION:", such as "iam::111122223333:role/app". */
bool principal_index_matches(struct principal_index *index, const struct view *view,
                             const char *pattern);

#endif
