/* The rotation of a secret that is under way.
 *
 * It has a version, which carries AWSPENDING until it is the current one, and ends when its steps
 * are done, or when it cannot go on: then its version has lost the label. Works on records in
 * memory. Raft thread. */
#ifndef STATE_COMMANDS_ROTATION_WORK_H
#define STATE_COMMANDS_ROTATION_WORK_H

#include "model/levels.h"
#include "state/commands/command.h"

#include <stdbool.h>
#include <stdint.h>

/* What a rotation begins with. Borrows. */
struct rotation_version {
    const char *account;
    const char *token;
    const Redoubt__NewValue *value; /* valid, and of this id; NULL: its function gives it one */
    const Redoubt__Quotas *quotas;  /* may be NULL */
    int64_t now_ms;
};
/* A new version, under AWSPENDING. False when a quota refuses: the refusal is in `result`, and the
 * record must be forgotten. */
MUSTCHECK bool rotation_add_version(struct txn *txn, const struct rotation_version *new,
                                    Redoubt__Secret *secret, Redoubt__Result *result);

/* One begins, for the version `token`, which is in the record. None may be under way. */
void rotation_work_begin(Redoubt__Secret *secret, const char *token, bool is_test, int64_t now_ms);

/* It is over, if there is one; then the schedule goes on. The version of a test goes with it. One
 * whose version has become the current one by its last step has succeeded, whatever ends it.
 * `reason` may be NULL. */
void rotation_work_end(struct txn *txn, const char *account, Redoubt__Secret *secret,
                       Redoubt__RotationOutcome outcome, const char *reason, int64_t now_ms,
                       Redoubt__Result *result);

/* For every command that moves labels, after rotation_note_current: a rotation that cannot go on is
 * over, and the schedule counts as it does now. `reason` says what took it its label. */
void rotation_review(struct txn *txn, const char *account, Redoubt__Secret *secret,
                     const char *reason, int64_t now_ms, Redoubt__Result *result);

/* rotation_review for a command that has given a value to the version `version_id`. */
void rotation_review_value(struct txn *txn, const struct apply_context *context,
                           const char *account, Redoubt__Secret *secret, const char *version_id,
                           int64_t now_ms, Redoubt__Result *result);

/* An attempt has failed, or has a step to come. If the version is current already, that alone is no
 * success. */
void rotation_note_steps_left(const struct apply_context *context, Redoubt__Secret *secret);

/* A replica is about to be promoted: what its result tells of the rotation that was under way in
 * its primary's region, and of which nothing comes here any more (rotation_leave_primary). Returns
 * owned; NULL: none was. */
Redoubt__RotationRun *rotation_tell_promoted(const Redoubt__Secret *secret, int64_t now_ms);
/* Result.ended_rotations of a command that is about many secrets. Takes `run`; NULL: none. */
void rotation_add_ended(Redoubt__Result *result, const char *account, const Redoubt__Secret *secret,
                        Redoubt__RotationRun *run);

#endif
