# The simulator, which runs unchanged programs on virtual time. `simulate` expects the library and the network in its own folder.
# The sanitizers of a build do not apply to these targets, because they replace functions of the C library themselves.
file(GLOB LIBRARY_SOURCES CONFIGURE_DEPENDS library/*.c)
add_library(simulator MODULE scheduler.c ${LIBRARY_SOURCES})
add_executable(simulated_network scheduler.c network.c)
add_executable(simulate scheduler.c launcher.c)
add_dependencies(simulate simulator simulated_network)

# With _FORTIFY_SOURCE, glibc's headers define some of the functions that the library replaces.
set(options -O2 -Wall -Wextra -Werror -Wno-unused-parameter -Wp,-U_FORTIFY_SOURCE -fvisibility=hidden -ftls-model=initial-exec)
foreach(target simulator simulated_network simulate)
  set_target_properties(${target} PROPERTIES COMPILE_OPTIONS "${options}" LINK_OPTIONS "")
  target_include_directories(${target} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_link_libraries(${target} PRIVATE ${CMAKE_DL_LIBS})
endforeach()
