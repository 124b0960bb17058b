/* The leader's response to a restore or an import: one row for each secret. The functions have no
 * side effects, and any thread may call them. */
#ifndef API_RESTORE_RESTORE_REPORT_H
#define API_RESTORE_RESTORE_REPORT_H

#include "base/limits.h"
#include "model/json_struct.h"
#include "storage/record.pb-c.h"

#include <stdbool.h>

enum {
    RESTORE_ROWS = 128,   /* the most secrets in one request */
    RESTORE_LABELS = 256, /* the size of a text that lists labels */
    RESTORE_NOTE = 512,
};

/* In a dry run, the outcome says what a real run would do. */
enum restore_outcome {
    RESTORE_UNCHANGED, /* the secret already matches */
    RESTORE_RECREATED, /* the secret did not exist */
    RESTORE_CHANGED,
    RESTORE_LEFT,    /* the secret was a replica, so its primary region must restore it */
    RESTORE_REFUSED, /* `note` says why */
};
const char *restore_outcome_name(unsigned outcome);

/* A summary of a secret's versions. It is zeroed if the secret does not exist. */
struct restore_side {
    uint64_t versions;
    char labels[RESTORE_LABELS]; /* such as "AWSCURRENT 1f0b3c9a, AWSPREVIOUS 77e01a2b" */
};

struct restore_row {
    char account[LIMIT_ACCOUNT + 1];
    char name[LIMIT_NAME + 1];
    char suffix[LIMIT_ARN_SUFFIX + 1]; /* the ARN suffix of the secret that is written */
    enum restore_outcome outcome;
    struct restore_side then;
    struct restore_side now; /* the region's secret before the change */
    bool is_deleted;         /* the region no longer has this ARN, or has scheduled its deletion */
    char note[RESTORE_NOTE]; /* warnings, or the reason for a refusal */
};
extern const struct json_struct restore_row_json;

/* Fills in the row from the secret in the backup or import source (`then`) and the secret in the
 * region (`now`). `now` is NULL if the region has no such secret. */
void restore_row_fill(struct restore_row *row, const char *account, const char *suffix,
                      const Redoubt__Secret *then, const Redoubt__Secret *now);
/* Appends a sentence to row->note, and replaces what does not fit by "...". */
void restore_row_note(struct restore_row *row, const char *fmt, ...) PRINTF_LIKE(2, 3);

struct restore_page {
    struct restore_row rows[RESTORE_ROWS];
    size_t n;
};
extern const struct json_struct restore_page_json;

#endif
