/* The agent's interfaces to systemd: passed descriptors, notifications, the journal and systemctl.
 * The protocols are those of sd_listen_fds(3), sd_notify(3) and systemd.journal-fields(7). Any
 * thread may call these functions. */
#ifndef SERVER_AGENT_SYSTEMD_H
#define SERVER_AGENT_SYSTEMD_H

#include "base/errc.h"
#include "base/log.h"

#include <stdatomic.h>

enum { SYSTEMD_FIRST_FD = 3, INVOCATION_TEXT = 33 };

/* Returns how many descriptors systemd has passed, starting at SYSTEMD_FIRST_FD. */
int systemd_count_passed(void);
/* These three functions do nothing unless systemd has started this process. */
void systemd_notify_ready(void);
void systemd_notify_alive(void);
/* Makes systemd hold a copy of a connection until either end shuts it down. If this process dies,
 * its successor receives the copy. */
void systemd_store_connection(int fd);

/* Writes one line to standard error. If that is the journal, the line also appears in
 * `journalctl -u UNIT` and `systemctl status UNIT`. `unit` may be NULL. */
void agent_report(enum log_level level, const char *unit, const char *fmt, ...) PRINTF_LIKE(3, 4);

struct unit_state {
    bool is_running;                  /* the unit is neither inactive nor failed */
    bool is_starting;                 /* the unit is activating */
    char invocation[INVOCATION_TEXT]; /* differs for each start; "" if there is none */
};

/* `systemctl` is the program's absolute path. */
MUSTCHECK enum errc systemd_query_unit(const char *systemctl, const char *unit,
                                       const atomic_bool *is_cancelled, struct unit_state *ret,
                                       struct err *err);
/* Queues a restart if the unit is running, and does not wait for it. */
MUSTCHECK enum errc systemd_restart_unit(const char *systemctl, const char *unit,
                                         const atomic_bool *is_cancelled, struct err *err);

#endif
