/* Reports the versions of the loaded libraries that cluster/ uses. Any thread may call these
 * functions. */
#ifndef CLUSTER_LIBRARIES_H
#define CLUSTER_LIBRARIES_H

#include "base/library.h"

void cluster_libraries(library_cb *each, void *arg);

#endif
