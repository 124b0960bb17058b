# Simulations of cluster/raft/core/core with a virtual clock, disk and network. Label `sim`. Without arguments a fixed list of seeds runs, and
# the seed of tests/unit/support/seed.h.
add_executable(raft_sim raft_sim.c sim_group.c sim_check.c sim_disk.c sim_past.c sim_queue.c sim_room.c sim_sick.c ../sim_kit/seeds.c)
target_compile_options(raft_sim PRIVATE ${REDOUBT_WARNINGS})
target_link_libraries(raft_sim PRIVATE cluster)
suite_test(sim/raft COMMAND raft_sim RELEASE quick BACKGROUND)

# Under sanitizers the simulations run against libraft's own source, built with assertions and sanitizers. Fetching that source needs the network.
if(REDOUBT_SANITIZE MATCHES "address")
  set(LIBRAFT_CHECKED ${CMAKE_SOURCE_DIR}/scripts/libraft-checked ${CMAKE_BINARY_DIR}/libraft-checked)
  set(LIBRAFT_CHECKED ${LIBRAFT_CHECKED} PARENT_SCOPE)
  suite_test(sim/libraft_checked COMMAND ${LIBRAFT_CHECKED} DEV full COMPILES PACKAGES dpkg-dev)
  suite_test(sim/raft_checked COMMAND ${LIBRAFT_CHECKED} $<TARGET_FILE:raft_sim> --from 1 --to 100 DEV full BACKGROUND PROGRAMS raft_sim FILES tests/sim)
  set_tests_properties(sim/libraft_checked PROPERTIES FIXTURES_SETUP libraft_checked)
  set_tests_properties(sim/raft_checked PROPERTIES FIXTURES_REQUIRED libraft_checked)
endif()
