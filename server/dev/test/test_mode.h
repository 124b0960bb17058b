/* The state that `redoubt dev` has only with --test (docs/reference/test-mode.md). */
#ifndef SERVER_DEV_TEST_TEST_MODE_H
#define SERVER_DEV_TEST_TEST_MODE_H

#include "net/test_controls.h"
#include "server/dev/dev_internal.h"
#include "server/dev/test/launcher.h"

struct dev_test {
    struct test_controls *controls; /* shared with the nodes */
    int controls_fd;
    bool has_new_stores; /* this start or reset has created stores, and has not finished */
    bool has_chores;     /* a start or a reset has finished, and has left work for the next turn */
    bool has_swept;
    struct launcher launcher;
    struct control *control; /* runs the calls of the control API */
};

/* Sets dev->test, which lasts until the process ends. */
MUSTCHECK enum errc test_mode_open(struct dev *dev, struct err *err);
/* Returns false while the nodes must not send anything to each other yet. */
bool test_mode_may_link(const struct dev *dev);
/* Does the work of one turn of the main loop. */
void test_mode_turn(struct dev *dev);
/* Ends the calls that are in progress, refuses further ones, and stops the launcher. */
void test_mode_close(struct dev *dev);

#endif
