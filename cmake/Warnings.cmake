# The strict set, for our own sources only; generated ones are compiled without it. They are errors in the presets
# (CMAKE_COMPILE_WARNING_AS_ERROR): another compiler, or a packager's flags, may find more than we have seen.
set(REDOUBT_WARNINGS
    -Wall -Wextra -Wshadow -Wconversion -Wsign-conversion -Wstrict-prototypes -Wmissing-prototypes
    -Wold-style-definition -Wformat=2 -Wvla -Wimplicit-fallthrough -Wpointer-arith -Wwrite-strings -Wundef
    -Wcast-qual -Wswitch-enum -Wno-unused-parameter -Wno-enum-float-conversion)
# -Wno-unused-parameter: callbacks of vendors and of tables have fixed signatures.
# -Wno-enum-float-conversion: our integer constants are members of unnamed enums, and clang would refuse them beside a double.
# -Wswitch-enum is about our own enums; libevent's and OpenSSL's are not switched over.
