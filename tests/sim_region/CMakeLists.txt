# The simulation of a whole region. Label `sim`. Without arguments a fixed list of seeds runs, and a few that begin at fresh_seed().
file(GLOB SIM_REGION_SOURCES CONFIGURE_DEPENDS *.c)
add_executable(sim_region ${SIM_REGION_SOURCES})
target_compile_options(sim_region PRIVATE ${REDOUBT_WARNINGS})
target_include_directories(sim_region PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(sim_region PRIVATE sim_kit)

# With sanitizers on it takes seven times as long, and runs a few seeds against libraft's own source with assertions and sanitizers
# (the fixture is in tests/sim).
if(REDOUBT_SANITIZE MATCHES "address")
  suite_test(sim/region_checked COMMAND ${LIBRAFT_CHECKED} $<TARGET_FILE:sim_region> --from 1 --to 5 DEV full BACKGROUND PROGRAMS sim_region
             FILES tests/sim_region tests/sim_kit)
  set_tests_properties(sim/region_checked PROPERTIES FIXTURES_REQUIRED libraft_checked)
else()
  suite_test(sim/region COMMAND sim_region RELEASE quick BACKGROUND)
endif()
