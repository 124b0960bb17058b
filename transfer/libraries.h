/* Reports the run-time versions of the libraries that this folder uses. Any thread may call these
 * functions. */
#ifndef TRANSFER_LIBRARIES_H
#define TRANSFER_LIBRARIES_H

#include "base/library.h"

void transfer_libraries(library_cb *each, void *arg);

#endif
