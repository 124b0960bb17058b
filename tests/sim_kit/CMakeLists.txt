# What the simulations of whole regions share: nodes with the real driver, state machine and store, their disks, network and faults.
# The program that links it is its host (host.h).
file(GLOB SIM_KIT_SOURCES CONFIGURE_DEPENDS *.c)
list(FILTER SIM_KIT_SOURCES EXCLUDE REGEX "/fibers\\.c$") # it replaces the product's threads, so only programs that want that compile it
add_library(sim_kit STATIC ${SIM_KIT_SOURCES})
target_compile_options(sim_kit PRIVATE ${REDOUBT_WARNINGS})
target_include_directories(sim_kit PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(sim_kit PUBLIC cluster)
# What the store writes passes through disk.c, which knows what a loss of power would leave of it.
target_link_options(sim_kit INTERFACE
                    -Wl,--wrap=rocksdb_write,--wrap=rocksdb_flush_wal,--wrap=rocksdb_create_mem_env,--wrap=rocksdb_env_destroy)
