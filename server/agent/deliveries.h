/* Remembers which values the running units have received, and when each unit must be checked.
 *
 * A file in the state folder preserves this across restarts of the agent. The file holds a keyed
 * digest of each value, and never the value. Its times are monotonic, so the folder must not
 * survive a reboot. Any thread may call these functions. */
#ifndef SERVER_AGENT_DELIVERIES_H
#define SERVER_AGENT_DELIVERIES_H

#include "crypto/digest.h"
#include "server/agent/agent_options.h"
#include "server/agent/systemd.h"

enum {
    DELIVERIES_MAX = 4096, /* credentials of all units; the file is rewritten for each */
    /* A unit may take this long to stop before it loses the values that were read for it. */
    DELIVERIES_RESERVE_MS = 5 * 60 * 1000,
    DIGEST_TEXT = 2 * DIGEST_SIZE + 1,
};

struct credential_value {
    struct secret bytes; /* owned */
    int64_t created_ms;  /* the CreatedDate of the secret's version */
};

/* Copies the part of `whole` that the reference selects. The caller owns `ret->bytes`. */
MUSTCHECK enum errc credential_value_select(const struct secret_value *whole,
                                            const struct secret_reference *reference,
                                            struct credential_value *ret, struct err *err);

struct deliveries;

/* Creates the state folder or loads its file. All loaded units are due. The caller owns *ret. */
MUSTCHECK enum errc deliveries_open(const struct agent_options *options, struct deliveries **ret,
                                    struct err *err);
/* Accepts NULL. */
void deliveries_close(struct deliveries *deliveries);

/* Records a value that is about to be sent. A new `invocation` replaces the unit's earlier records,
 * and "" means that it is unknown. Fails if a followed credential would exceed DELIVERIES_MAX. */
MUSTCHECK enum errc deliveries_note(struct deliveries *deliveries,
                                    const struct credential_request *request,
                                    const char *invocation, bool is_followed,
                                    const struct credential_value *value, struct err *err);
/* Copies a value from deliveries_reserve to *ret. Returns false if there is none, or if another new
 * invocation has used the reservation. */
bool deliveries_find_reserved(struct deliveries *deliveries,
                              const struct credential_request *request, const char *invocation,
                              struct credential_value *ret);

/* Returns an owned object whose keys are the ids of all followed secrets. */
json_t *deliveries_followed(struct deliveries *deliveries);
/* Makes the units due that follow the secret `id`. NULL selects all secrets. */
void deliveries_suspect(struct deliveries *deliveries, const char *id);

/* A copy of one unit's records. */
struct unit_check {
    char unit[CREDENTIAL_TEXT];
    char invocation[INVOCATION_TEXT];
    int64_t serial;  /* changes whenever the unit receives a value */
    bool is_suspect; /* a value may have changed; otherwise only the unit's state is in question */
    uint64_t age_ms; /* since the unit last received a value */
    unsigned n_failures;
    size_t n_credentials;
    struct checked_credential {
        char name[CREDENTIAL_TEXT];
        bool is_followed;
        char digest[DIGEST_TEXT];
        int64_t created_ms;
        bool is_read; /* the caller sets this member and the next */
        struct credential_value current;
    } * credentials; /* owned */
};

/* Fills the zeroed *ret with a unit that is due. If there is none, returns false and the time to
 * wait. The unit is not due again until a secret changes or a long time has passed. */
bool deliveries_next_check(struct deliveries *deliveries, struct unit_check *ret,
                           uint64_t *ret_wait_ms);
void unit_check_fini(struct unit_check *check);
/* Compares `credential->current` with the value that the unit has received. */
bool deliveries_has_changed(const struct deliveries *deliveries,
                            const struct checked_credential *credential);

/* The following functions do nothing if the unit has received a value since the check began. */

void deliveries_forget(struct deliveries *deliveries, const struct unit_check *check);
/* Repeats the check after `wait_ms` at the latest, and gives it that number of failures. */
void deliveries_repeat(struct deliveries *deliveries, const struct unit_check *check,
                       uint64_t wait_ms, unsigned n_failures);
/* Keeps all current values in memory for the unit's next start, which then needs no server. Returns
 * false if the check is outdated, or if the restart for the same values was requested less than
 * that request's `wait_ms` ago. */
bool deliveries_reserve(struct deliveries *deliveries, const struct unit_check *check,
                        uint64_t wait_ms);
/* Undoes deliveries_reserve. */
void deliveries_release(struct deliveries *deliveries, const struct unit_check *check);

#endif
