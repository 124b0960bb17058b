/* Reads the secrets of `redoubt run`, and follows their changes in a thread.
 *
 * A secret keeps its last usable value while it cannot be read, or while its new value does not fit
 * the plan. The other secrets are still updated. Problems are reported on standard error. Call
 * these functions on the main thread. */
#ifndef SERVER_APP_RUN_SOURCE_H
#define SERVER_APP_RUN_SOURCE_H

#include "server/app/run_plan.h"

struct run_source;

/* Sends no request. Borrows `plan`. The caller owns *ret. */
MUSTCHECK enum errc run_source_new(const struct run_plan *plan, const struct app_options *options,
                                   struct run_source **ret, struct err *err);
/* Accepts NULL. Must not be called after run_source_follow has succeeded. */
void run_source_free(struct run_source *source);

/* Reads all secrets. Call run_values_fini on *ret, even after an error. */
MUSTCHECK enum errc run_source_read(struct run_source *source, struct run_values *ret,
                                    struct err *err);

/* Starts the thread, which runs until the process ends. Call run_source_read first. *ret_fd is
 * borrowed, and becomes readable whenever run_source_take should be called. */
MUSTCHECK enum errc run_source_follow(struct run_source *source, int *ret_fd, struct err *err);
/* Replaces *values and returns true if secrets were read again. The values may be unchanged. The
 * caller must call again at the monotonic time *ret_next_ms, which may be UINT64_MAX. */
bool run_source_take(struct run_source *source, struct run_values *values, uint64_t *ret_next_ms);

#endif
