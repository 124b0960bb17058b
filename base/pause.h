/* A cancellable sleep. Any thread may call these functions. */
#ifndef BASE_PAUSE_H
#define BASE_PAUSE_H

#include <stdatomic.h>
#include <stdint.h>

/* Returns within LIMIT_CANCEL_LOOK_MS after `is_cancelled` is set. `is_cancelled` may be NULL. */
void pause_for(uint64_t ms, const atomic_bool *is_cancelled);

#endif
