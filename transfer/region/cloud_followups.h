/* The table of AWS secrets that the reader must read again, because the service has refused them or
 * its response may have lagged. Later polls might never list them as changed again.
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

/* Secrets beyond this limit are only counted, and are read again by the hourly full scan. */
enum { FOLLOWUPS_MAX = 4096 };

enum followup_kind {
    FOLLOWUP_PULL,    /* a listed change has not reached the replica yet */
    FOLLOWUP_CONFIRM, /* a change has arrived, but its policy or pending value may have lagged */
    FOLLOWUP_DROP,    /* the list lacks a secret that has a local replica */
    FOLLOWUP_CHECK,   /* our replica in AWS is listed with an unexpected state */
};

struct followup {
    char account[LIMIT_ACCOUNT + 1]; /* in this region */
    char name[LIMIT_NAME + 1];
    enum followup_kind kind;
    uint64_t since_ms, due_ms; /* monotonic */
    unsigned n_refusals; /* consecutive refusals; above 0, the secret is reported as unreadable */
    char reason[SHIP_ERROR + 1];
    int64_t complete_ms; /* the replica has all changes up to this wall-clock time */
    /* The listed secret, for PULL and CONFIRM. */
    char owner[LIMIT_ACCOUNT + 1]; /* its account in the service */
    char suffix[LIMIT_ARN_SUFFIX + 1];
    int64_t changed_ms;
    /* The state of the link, for CHECK. */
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
/* Starts or replaces the secret's entry, which becomes due after the read lag. Returns it borrowed,
 * or NULL if the table is full. */
struct followup *followups_start(struct followups *followups, const struct cloud_context *context,
                                 const char *account, const char *name, enum followup_kind kind);
/* Accepts NULL. */
void followups_end(struct followups *followups, struct followup *followup);
/* Reports the secret as unreadable, and schedules the next try. */
void followups_refuse(struct followups *followups, const struct cloud_context *context,
                      struct followup *followup, const char *reason);

/* Returns the time up to which all changes have arrived, taking open follow-ups into account. */
int64_t followups_complete_ms(const struct followups *followups);
void followups_report(const struct followups *followups, struct ship_unreadable *ret);

#endif
