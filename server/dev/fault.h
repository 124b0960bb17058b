/* `redoubt fault`: what fails on purpose in a running `redoubt dev`. Nodes are killed, started,
 * paused and resumed; links between regions, and between the nodes of one, are cut, slow or lossy,
 * and healed; `list` shows it all, `play` does it by a timetable (server/dev/fault_play.h). dev
 * does it itself, so that it does not start again what was killed on purpose.
 *
 * dev listens on the socket FAULT_SOCKET in its data folder (0600; the other side must be of the
 * same user, or root). A connection carries one line, a verb and its words between single blanks,
 * as on the command line:
 *
 *   kill|start|pause|resume TARGET      REGION or REGION/NODE, nodes counted from 0; a region is
 *                                       all its nodes
 *   partition A B | delay A B 200ms | drop A B 5%     two regions, or two nodes of one; then
 *                                       "--one-way": only what A sends to B
 *   heal [A B]
 *   check LINE                          "ok" if that makes sense here; nothing is done
 *   list
 *
 * and the answer: "ok" or "no", a blank and a sentence, a line end; then for `list` a line a node,
 * "NODE STATE PID URL HOST:PORT" (of its API, and of the listener that tells its health), and a
 * line a failed link, "link A <-> B: FAULTS" or "link A -> B: ...".
 */
#ifndef SERVER_DEV_FAULT_H
#define SERVER_DEV_FAULT_H

#include "base/errc.h"

#include <stdbool.h>
#include <stddef.h>

#define FAULT_SOCKET          "dev.sock"
#define FAULT_SOCKET_VARIABLE "REDOUBT_DEV_SOCKET" /* its path, in the environment of the nodes */
enum { FAULT_LINE = 256 };

/* Asks the dev of this folder. `line` has its line end, `answer` becomes a text. False, with a
 * reason: there is no answer. */
MUSTCHECK bool fault_ask(const char *folder, const char *line, char *answer, size_t size,
                         struct err *err);

#endif
