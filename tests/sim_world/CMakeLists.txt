# The simulation of the world: regions that replicate to each other. Label `sim`. Without arguments a fixed list of seeds runs, and a few
# that begin at fresh_seed().
file(GLOB SIM_WORLD_SOURCES CONFIGURE_DEPENDS *.c ../sim_kit/fibers.c)
add_library(sim_world_objects OBJECT ${SIM_WORLD_SOURCES})
target_compile_options(sim_world_objects PRIVATE ${REDOUBT_WARNINGS})
target_include_directories(sim_world_objects PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(sim_world_objects PUBLIC sim_kit replication transfer)
# What the shipper takes for its node and its peer client is sim_server.c's.
target_link_options(sim_world_objects INTERFACE
                    -Wl,--wrap=node_is_leader,--wrap=node_is_current_leader,--wrap=node_status,--wrap=node_propose,--wrap=node_ask,--wrap=node_read_barrier
                    -Wl,--wrap=peer_client_call,--wrap=peer_client_wake,--wrap=peer_client_knows
                    -Wl,--wrap=peer_client_is_paused,--wrap=peer_client_set_ticker,--wrap=peer_client_give_back
                    -Wl,--wrap=cloud_look,--wrap=service_pace_sleep)

# These sources take the place of the libraries' members: see small_limits.h.
set(small_options "SHELL:-include ${CMAKE_CURRENT_SOURCE_DIR}/small_limits.h" -DWITH_SMALL_LIMITS)
set(small_sources replication/groups/group_page.c state/commands/groups/group_epochs.c state/commands/groups/group_exchange.c state/commands/groups/group_step.c)
list(TRANSFORM small_sources PREPEND ${CMAKE_SOURCE_DIR}/)
add_library(sim_world_small OBJECT ${small_sources})
target_compile_options(sim_world_small PRIVATE ${small_options})
set_source_files_properties(${CMAKE_SOURCE_DIR}/replication/groups/group_page.c PROPERTIES COMPILE_DEFINITIONS WITH_SMALL_PAGES)
set_target_properties(sim_world_small PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
target_link_libraries(sim_world_small PRIVATE replication)

add_executable(sim_world)
target_link_libraries(sim_world PRIVATE sim_world_objects sim_world_small)

# With sanitizers on it takes many times as long, and runs a few seeds, against libraft's own source with assertions and sanitizers.
if(REDOUBT_SANITIZE MATCHES "address")
  suite_test(sim/world_checked COMMAND ${LIBRAFT_CHECKED} $<TARGET_FILE:sim_world> --from 1 --to 5 DEV full BACKGROUND PROGRAMS sim_world
             FILES tests/sim_world tests/sim_kit)
  set_tests_properties(sim/world_checked PROPERTIES FIXTURES_REQUIRED libraft_checked)
  return()
endif()
suite_test(sim/world COMMAND sim_world RELEASE quick BACKGROUND)
suite_test(sim/world_past COMMAND sim_world --past RELEASE quick BACKGROUND)
suite_test(sim/world_groups COMMAND sim_world --groups RELEASE quick BACKGROUND)
suite_test(sim/world_majority COMMAND sim_world --majority RELEASE quick BACKGROUND)

# Bugs on purpose, each a program with one source changed: what defines the same as a member of a library takes its place.
set(mutants ${CMAKE_CURRENT_SOURCE_DIR}/mutants.py)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${mutants})
execute_process(COMMAND ${PYTHON} ${mutants} names OUTPUT_VARIABLE names COMMAND_ERROR_IS_FATAL ANY)
foreach(line ${names})
  string(REPLACE "=" ";" line ${line})
  list(GET line 0 name)
  list(GET line 1 source)
  set(changed ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
  add_custom_command(OUTPUT ${changed} COMMAND ${PYTHON} ${mutants} make ${name} ${changed}
                     DEPENDS ${mutants} ${CMAKE_SOURCE_DIR}/${source} VERBATIM)
  add_executable(sim_world_${name} ${changed})
  target_link_libraries(sim_world_${name} PRIVATE sim_world_objects)
  target_sources(sim_world_${name} PRIVATE $<FILTER:$<TARGET_OBJECTS:sim_world_small>,EXCLUDE,/${source}>)
  if(${CMAKE_SOURCE_DIR}/${source} IN_LIST small_sources)
    target_compile_options(sim_world_${name} PRIVATE ${small_options})
  endif()
  suite_test(sim/world_finds_${name} COMMAND ${PYTHON} ${mutants} catch ${name} $<TARGET_FILE:sim_world_${name}> RELEASE all BACKGROUND
             PROGRAMS sim_world_${name})
endforeach()
