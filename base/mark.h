/* Marks name the rare branches of the protocols (base/marks.def), as TigerBeetle's marks do. The
 * simulated worlds count them, and thereby show which of these branches their faults have reached.
 *
 * Only the simulator's library defines the function that counts. Without that library, a mark tests
 * one pointer and does not evaluate its condition. A condition must have no side effects. */
#ifndef BASE_MARK_H
#define BASE_MARK_H

#include <stddef.h>

enum mark {
#define X(name) MARK_##name,
#include "base/marks.def"
#undef X
};

extern void simulator_count_mark(unsigned mark) __attribute__((weak));

#define MARK_IF(condition, name)                                                                   \
    (simulator_count_mark != NULL && (condition) ? simulator_count_mark(MARK_##name) : (void)0)
#define MARK(name) MARK_IF(1, name)

#endif
