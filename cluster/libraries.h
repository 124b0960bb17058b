/* The versions of the libraries that cluster/ uses, as they are loaded. Any thread. */
#ifndef CLUSTER_LIBRARIES_H
#define CLUSTER_LIBRARIES_H

#include "base/library.h"

void cluster_libraries(library_cb *each, void *arg);

#endif
