/* REAL(name) is the C library's function of a name that the simulator's library replaces. */
#ifndef TESTS_SIMULATOR_REAL_H
#define TESTS_SIMULATOR_REAL_H

#include <dlfcn.h>

#define REAL(name)                                                                                 \
    ({                                                                                             \
        static __typeof__(name) *real;                                                             \
        real != NULL ? real : (real = dlsym(RTLD_NEXT, #name));                                    \
    })

#endif
