# Compiler flags that make an overflow harder to exploit. A flag is added only if the compiler supports it for this processor, and the
# packager's own flags do not set it already.
include(CheckCCompilerFlag)
foreach(flag
    -fstack-protector-strong
    -fstack-clash-protection # a large frame touches each of its pages, and cannot jump over the guard page into other memory
    -ftrivial-auto-var-init=zero # a forgotten initializer cannot reveal what an earlier call has left on the stack
    -fzero-init-padding-bits=unions # since GCC 15, an initializer otherwise clears only the first member of a union
    -fcf-protection # amd64
    -mbranch-protection=standard) # arm64
  string(MAKE_C_IDENTIFIER "REDOUBT_HAS${flag}" has)
  check_c_compiler_flag(${flag} ${has})
  if(${has})
    add_compile_options(${flag})
  endif()
endforeach()
# It needs an optimizer, and sanitizers have their own checks.
if(NOT REDOUBT_SANITIZE AND NOT CMAKE_C_FLAGS MATCHES "_FORTIFY_SOURCE")
  add_compile_options("$<$<CONFIG:Release,RelWithDebInfo,MinSizeRel>:-U_FORTIFY_SOURCE;-D_FORTIFY_SOURCE=3>")
endif()
add_link_options(-Wl,-z,relro,-z,now)
# The sanitizers' metadata needs half a million relocations in a position-independent program, and the tests start it thousands of times.
if(REDOUBT_SANITIZE MATCHES "address")
  add_link_options(-no-pie)
else()
  add_link_options(-pie)
endif()
