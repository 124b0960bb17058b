/* Selects secrets by name, pattern, ARN, account and tag. Any thread may call these functions. */
#ifndef API_RESTORE_SECRET_CHOICE_H
#define API_RESTORE_SECRET_CHOICE_H

#include "base/errc.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>
#include <stddef.h>

/* All borrowed. */
struct secret_choice {
    const char *region;
    const char *other_region; /* ARNs may name this region too; may be NULL */
    const char *account;      /* NULL selects all accounts */
    const char *tag;          /* KEY or KEY=VALUE; NULL ignores tags */
    /* Secret names, patterns with '*', or ARNs. If any are given, a secret must match one. */
    char *const *words;
    size_t n_words;
    bool *found; /* found[i] is set once a secret has matched words[i] */
};

/* Returns ERR_INVALID_PARAMETER if `choice` has a malformed account, a malformed ARN, or an ARN
 * outside choice->region. */
MUSTCHECK enum errc secret_choice_check(const struct secret_choice *choice, struct err *err);
/* Returns whether `choice` selects the secret. If so, sets choice->found[i] for each name, pattern
 * or ARN in choice->words that the secret matches. */
bool secret_choice_takes(const struct secret_choice *choice, const char *account,
                         const Redoubt__Secret *secret);

#endif
