/* The names and ARNs of enrolled machines (docs/machines.md). All functions are pure. */
#ifndef MODEL_MACHINE_NAME_H
#define MODEL_MACHINE_NAME_H

#include "base/check.h"
#include "base/limits.h"

#include <stdbool.h>

enum {
    MACHINE_NAME_MAX = 64, /* the limit of a certificate's common name, and of a session's name */
    MACHINE_ARN_MAX = 256,
    MACHINE_TICKET = 16, /* the length of an invitation's secret, in bytes */
    /* A certificate is valid from this long before its issue, because the clocks of regions differ.
     */
    MACHINE_BACKDATE_MS = 5 * 60 * 1000,
};

#define MACHINE_NAME_RULE                                                                          \
    "1 to 64 letters, digits, dots, hyphens and underscores, and begin with a letter or a digit"

struct machine_name {
    char region[LIMIT_REGION_NAME + 1];
    char account[LIMIT_ACCOUNT + 1];
    char name[MACHINE_NAME_MAX + 1];
};

bool machine_name_is_valid(const char *name);
/* Writes "arn:PARTITION:rolesanywhere:REGION:ACCOUNT:machine/NAME". */
void machine_arn_write(const char *region, const char *account, const char *name,
                       char out[MACHINE_ARN_MAX + 1]);
/* Returns false unless the text is such an ARN. */
MUSTCHECK bool machine_arn_read(const char *text, struct machine_name *ret);

#endif
