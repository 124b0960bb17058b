#include "server/dev/test/test_mode.h"

#include "base/print.h"
#include "server/config/config.h"
#include "server/dev/test/clock.h"
#include "server/dev/test/control.h"
#include "server/dev/test/reset.h"
#include "server/dev/test/test_folder.h"
#include "server/dev/test/timetable.h"

enum errc test_mode_open(struct dev *dev, struct err *err) {
    static struct dev_test test;
    enum errc code = test_controls_create(&test.controls, &test.controls_fd, err);

    if (code == OK) {
        code = launcher_open(&test.launcher, test.controls_fd, err);
    }
    if (code == OK) {
        test.control = control_new(dev);
        code = test.control != NULL ? OK : err_default(err, ERR_NO_MEMORY);
    }
    if (code != OK) {
        return code;
    }
    atomic_store(&test.controls->takes_any_key, dev->options->takes_any_key);
    if (!host_is_loopback(dev->options->bind)) {
        print(stderr,
              "redoubt: warning: the access key of --test is public, so anybody who can reach "
              "%s:%u can read, change and reset everything\n",
              dev->options->bind, dev->port);
    }
    test_folder_list(dev);
    dev->test = &test;
    code = clock_load(dev, err);
    return code == OK ? reset_begin_first_start(dev, err) : code;
}

/* A node sends nothing until it has its first table of links. A call to a node that does not listen
 * yet would fail, and would be repeated only a second later. */
bool test_mode_may_link(const struct dev *dev) {
    for (size_t i = 0; !dev->is_ready && i < dev->n_all; i++) {
        if (dev->all[i].fault == DEV_NO_FAULT && !dev->all[i].is_listening) {
            return false;
        }
    }
    return true;
}

/* This work comes a turn after readiness, so that it does not delay the answer. */
static void do_chores(struct dev *dev) {
    launcher_add_standbys(dev);
    test_folder_empty_trash(dev);
    if (!dev->test->has_swept) {
        test_folder_sweep();
    }
    dev->test->has_swept = true;
    dev->test->has_chores = false;
}

void test_mode_turn(struct dev *dev) {
    struct dev_test *test = dev->test;

    if (test->has_chores) {
        do_chores(dev);
    }
    control_run(test->control);
}

void test_mode_close(struct dev *dev) {
    test_folder_unlist(dev);
    timetable_reset();
    control_close(dev->test->control);
    launcher_close(dev);
    test_folder_empty_trash(dev);
}
