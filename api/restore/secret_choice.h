/* Which secrets a command is about: by name, pattern, ARN, account and tag. Any thread. */
#ifndef API_RESTORE_SECRET_CHOICE_H
#define API_RESTORE_SECRET_CHOICE_H

#include "base/errc.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>

/* All borrowed. */
struct secret_choice {
    const char *region;
    const char *account; /* NULL: of any, unless an ARN says it */
    const char *tag;     /* KEY or KEY=VALUE; NULL: whatever tags it has */
    /* Names, patterns with '*', ARNs, of which one has to fit; none: every secret. */
    char *const *words;
    size_t n_words;
    bool *found; /* of each word: a secret fitted */
};

/* ERR_INVALID_PARAMETER: a word is an ARN that no secret of the region can have, or the account is
 * none. */
MUSTCHECK enum errc secret_choice_check(const struct secret_choice *choice, struct err *err);
/* Also notes the words that fit. */
bool secret_choice_takes(const struct secret_choice *choice, const char *account,
                         const Redoubt__Secret *secret);

#endif
