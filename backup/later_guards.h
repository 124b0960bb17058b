/* Finds the secrets whose KMS keys, resource policy or tags were changed after a restored time.
 *
 * A secret that is deleted for good leaves no record, so only the backed-up log can show that its
 * owner had restricted it first. The log does not say whether a command was refused, or taken back
 * later, so such a command counts as a change too. Use from one thread. */
#ifndef BACKUP_LATER_GUARDS_H
#define BACKUP_LATER_GUARDS_H

#include "backup/since.h"

struct later_change {
    int64_t last_ms;  /* the state at this time includes all changes that were found */
    bool has_new_key; /* the secret has got another customer key, in any region */
};

struct later_guards {
    void *tree; /* owned */
    size_t n;
    bool is_incomplete; /* a part of the log is unreadable, or too many secrets have changed */
};

/* *ret must be zeroed first. A failure sets ret->is_incomplete. */
void later_guards_read(const struct since_options *options, struct later_guards *ret);
/* Returns NULL if no change of the secret was found. The result is borrowed from `guards`. */
const struct later_change *later_guards_find(const struct later_guards *guards, const char *account,
                                             const char *name);
void later_guards_fini(struct later_guards *guards);

#endif
