/* `redoubt fault play`: runs a timetable of faults, for unattended tests.
 *
 * Each line has the time since the start, and the arguments of `redoubt fault`. A # starts a
 * comment.
 *
 *   +0s     delay us-east-1 eu-west-1 100ms
 *   +10s    partition us-east-1 eu-west-1 --one-way
 *   +1m     heal
 *   +1500ms ...                                  h, m, s or ms; times must not decrease
 */
#ifndef SERVER_DEV_FAULT_PLAY_H
#define SERVER_DEV_FAULT_PLAY_H

#include "base/errc.h"
#include "server/dev/fault.h"

#include <stddef.h>
#include <stdint.h>

enum { PLAY_STEPS_MAX = 1000 };

struct play_step {
    uint64_t at_ms;        /* since the start */
    unsigned number;       /* the line number in the file */
    char line[FAULT_LINE]; /* the request line for fault_ask */
};

struct play {
    struct play_step steps[PLAY_STEPS_MAX];
    size_t n;
};

/* Parses one line of the file and adds its step. An empty line adds nothing. */
MUSTCHECK enum errc play_read_line(struct play *play, const char *text, unsigned number,
                                   struct err *err);
/* Writes the request line that ends the fault of `line`, or "" if `line` causes no fault. */
void play_undo_of(const char *line, char out[FAULT_LINE]);

/* Checks the whole file with the dev process of this folder, and then plays it. Faults that the
 * file does not heal remain. SIGINT and SIGTERM stop the timetable and undo its faults. *ret_status
 * is EXIT_FAILURE if a step failed or the timetable was interrupted. */
MUSTCHECK enum errc fault_play(const char *path, const char *folder, int *ret_status,
                               struct err *err);

#endif
