/* Reports the run-time versions of the libraries that api/ uses. Any thread may call these
 * functions. */
#ifndef API_LIBRARIES_H
#define API_LIBRARIES_H

#include "base/library.h"

void api_libraries(library_cb *each, void *arg);

#endif
