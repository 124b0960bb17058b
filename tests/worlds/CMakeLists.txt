# Random worlds in the simulator. README.md describes them.
suite_pytest(sim/worlds ${CMAKE_CURRENT_SOURCE_DIR}/test_worlds.py RELEASE full BACKGROUND PROGRAMS redoubt simulate
             ENVIRONMENT REDOUBT_BUILD=${CMAKE_BINARY_DIR})

# The script `coverage` sets this option in a build folder of its own. The simulator calls __gcov_dump() before it kills a node.
if(REDOUBT_COVERAGE)
  file(GLOB routing ${CMAKE_SOURCE_DIR}/api/routing/*.c)
  set_source_files_properties(${routing} TARGET_DIRECTORY api PROPERTIES COMPILE_OPTIONS --coverage)
  target_compile_options(replication PRIVATE --coverage)
  target_compile_options(state PRIVATE --coverage)
  target_link_options(redoubt PRIVATE --coverage -Wl,--undefined=__gcov_dump)
endif()
