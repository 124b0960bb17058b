/* A secret's rotation: its schedule, and what a new current version means to it.
 * docs/reference/aws.md 3.14. Works on records in memory. Raft thread, but for what is pure. */
#ifndef STATE_COMMANDS_ROTATION_H
#define STATE_COMMANDS_ROTATION_H

#include "state/commands/command.h"

#include <stdbool.h>
#include <stdint.h>

/* The days, expression and duration of a call: present and good. */
bool rotation_rules_are_valid(const Redoubt__Rotation *rules);

/* The version under AWSPENDING where that is another than the current one: a rotation has begun and
 * is not complete. Borrowed; NULL: none. */
const Redoubt__Version *rotation_unfinished(const Redoubt__Secret *secret);

/* The stored schedule begins to count now, and is on. */
void rotation_start_counting(Redoubt__Secret *secret, int64_t now_ms);

/* For every command that gives a value to the version `version_id`, or moves AWSCURRENT there,
 * after the labels are in the record and before it is written. Does nothing unless rotation is on
 * and the version is the current one. The next rotation is then counted from now. The last one was
 * now only if the version is also AWSPENDING, which a rotation's version still is when its function
 * makes it current; any other value came by hand, which the schedule takes for a rotation but
 * LastRotatedDate does not. */
void rotation_note_current(Redoubt__Secret *secret, const char *version_id, int64_t now_ms);

/* The record of what is under way and due, made where there is none. Borrowed. */
Redoubt__RotationWork *rotation_work_of(Redoubt__Secret *secret);
/* The service is to go on when the schedule says. */
void rotation_set_due(Redoubt__Secret *secret, int64_t now_ms);

/* When a rotation that is due now may begin: now, or where its window was missed at its moment in
 * the next one, so that after an outage not all of them begin at once. Pure, any thread. */
int64_t rotation_due_really(const Redoubt__Secret *secret, int64_t now_ms);

/* Finds the start of the window in which the next scheduled rotation begins. If a window was
 * missed, that is the window around `now_ms` or the next one. Returns false if a rotation is under
 * way or none is scheduled. Pure, any thread. */
bool rotation_window_start(const Redoubt__Secret *secret, int64_t now_ms, int64_t *ret_ms);

/* When a rotation of which an attempt has failed now is tried again: `first_ms` after the first
 * failure and twice as long after each further one, but not behind the window that it began in;
 * after LIMIT_ROTATION_TRIES in a row in the next window. Pure, any thread. */
int64_t rotation_retry(const Redoubt__Secret *secret, int64_t first_ms, int64_t now_ms);

void rotation_clear_metadata(Redoubt__Rotation *rotation);

/* A replica becomes a secret of its own here: its function and role are those of the former
 * primary's region, so rotation is off and must be set up anew. Its rules and dates stay to be
 * seen. One that was under way there is none here: its version loses AWSPENDING, which would keep
 * every further one from beginning. */
void rotation_leave_primary(Redoubt__Secret *secret);

/* Returns true if the secret has a scheduled rotation, and only a clock that was ahead explains its
 * dates. Any thread may call this function. */
bool rotation_is_misdated(const Redoubt__Secret *secret, int64_t now_ms);
/* Dates the future events of such a rotation at `now_ms`, and schedules the next one from there. */
void rotation_redate(Redoubt__Secret *secret, int64_t now_ms);

#endif
