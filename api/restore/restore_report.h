/* What becomes of secrets that `redoubt backup restore-secret` brings back: a row for each, as the
 * leader answers it. Pure; any thread. */
#ifndef API_RESTORE_RESTORE_REPORT_H
#define API_RESTORE_RESTORE_REPORT_H

#include "base/limits.h"
#include "model/json_struct.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>

enum {
    RESTORE_ROWS = 128,   /* of one admin request */
    RESTORE_LABELS = 256, /* characters that tell which labels are where */
    RESTORE_NOTE = 512,
};

/* Of a dry run: what would be. */
enum restore_outcome {
    RESTORE_UNCHANGED, /* it is as it was then */
    RESTORE_RECREATED, /* it was gone */
    RESTORE_CHANGED,
    RESTORE_LEFT,    /* not for this region to bring back */
    RESTORE_REFUSED, /* `note` says why */
};
/* "unchanged", "recreated", ... */
const char *restore_outcome_name(unsigned outcome);

/* A secret at one time; of one that is not there all is 0. */
struct restore_side {
    uint64_t versions;
    char labels[RESTORE_LABELS]; /* such as "AWSCURRENT 1f0b3c9a, AWSPREVIOUS 77e01a2b" */
};

struct restore_row {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1]; /* of the secret that gets the versions */
    enum restore_outcome outcome;
    struct restore_side then;
    struct restore_side now; /* before anything is done */
    bool is_deleted;         /* its ARN is gone now, or scheduled for deletion */
    char note[RESTORE_NOTE]; /* sentences */
};
extern const struct json_struct restore_row_json;

/* The secret's names, and what it has then and now. `now` NULL: there is none. */
void restore_row_fill(struct restore_row *row, const char *account, const char *suffix,
                      const Redoubt__Secret *then, const Redoubt__Secret *now);
/* One more sentence, as far as there is room. */
void restore_row_note(struct restore_row *row, const char *fmt, ...) PRINTF_LIKE(2, 3);

struct restore_page {
    struct restore_row rows[RESTORE_ROWS];
    size_t n;
};
extern const struct json_struct restore_page_json;

#endif
