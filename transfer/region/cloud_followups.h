/* The table of "follow-ups": AWS secrets that must be read again because a read was refused or may
 * have been stale. Polling alone would miss them, since it reads only newly changed secrets.
 *
 * The table is kept only in memory. A new leader finds the same secrets in its first full scan. One
 * thread. */
#ifndef TRANSFER_REGION_CLOUD_FOLLOWUPS_H
#define TRANSFER_REGION_CLOUD_FOLLOWUPS_H

#include "base/limits.h"
#include "replication/ship_board.h"
#include "transfer/region/cloud_context.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* If the table is full, further secrets are only counted. The hourly full scan retries them. */
enum { FOLLOWUPS_MAX = 4096 };

enum followup_kind {
    FOLLOWUP_PULL,    /* ListSecrets shows a change that the local replica lacks */
    FOLLOWUP_CONFIRM, /* a change was copied, but its policy or pending value may be stale */
    FOLLOWUP_DROP,    /* a secret with a local replica is missing from ListSecrets */
    FOLLOWUP_CHECK,   /* our replica in AWS is listed with an unexpected state */
};

struct followup {
    char account[LIMIT_ACCOUNT + 1]; /* the local account */
    char name[LIMIT_NAME + 1];
    enum followup_kind kind;
    uint64_t since_ms, due_ms; /* monotonic */
    unsigned n_refusals; /* consecutive refusals; above 0, the secret is reported as unreadable */
    char reason[SHIP_ERROR + 1];
    int64_t complete_ms; /* the replica has all changes up to this wall-clock time */
    /* The secret's entry in ListSecrets, for FOLLOWUP_PULL and FOLLOWUP_CONFIRM. */
    char owner[LIMIT_ACCOUNT + 1]; /* its account in the service */
    char suffix[LIMIT_ARN_SUFFIX + 1];
    int64_t changed_ms;
    /* For FOLLOWUP_CHECK: the link's generation and the primary's revision at `since_ms`. */
    uint64_t generation, revision;
};

/* A zeroed struct is an empty table. */
struct followups {
    struct followup *items[FOLLOWUPS_MAX]; /* owned */
    size_t n;
    int64_t listed_ms; /* all changes up to this wall-clock time have been listed */
    /* The secrets that did not fit into the table since the last complete scan began. */
    uint64_t n_untracked_refused;
    bool has_untracked;
    int64_t untracked_complete_ms;
};

void followups_clear(struct followups *followups);
/* Returns a borrowed entry, or NULL. */
struct followup *followups_find(const struct followups *followups, const char *account,
                                const char *name);
/* Creates or replaces the secret's entry, and schedules it for cloud_read_lag_ms from now. Returns
 * the entry (borrowed), or NULL if the table is full. */
struct followup *followups_start(struct followups *followups, const struct cloud_context *context,
                                 const char *account, const char *name, enum followup_kind kind);
/* Accepts NULL. */
void followups_end(struct followups *followups, struct followup *followup);
/* Reports the secret as unreadable, and schedules the next try. */
void followups_refuse(struct followups *followups, const struct cloud_context *context,
                      struct followup *followup, const char *reason);

/* Returns the latest wall-clock time before which every change in AWS has been applied locally. */
int64_t followups_complete_ms(const struct followups *followups);
void followups_report(const struct followups *followups, struct ship_unreadable *ret);

#endif
