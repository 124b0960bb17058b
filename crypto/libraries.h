/* Reports the versions of the loaded cryptographic libraries. Any thread may call these functions.
 */
#ifndef CRYPTO_LIBRARIES_H
#define CRYPTO_LIBRARIES_H

#include "base/library.h"

void crypto_libraries(library_cb *each, void *arg);

#endif
