# Every test is a ctest. tests/unit/ has the product's folders; each source there is a cmocka program, linked with the library of its first folder.
include(suite.cmake)
find_library(CMOCKA_LIBRARY cmocka REQUIRED)

# The tests are some 300 programs, and gold links one in a third of the time that the default linker takes.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=gold HAS_GOLD)
if(HAS_GOLD AND NOT CMAKE_EXE_LINKER_FLAGS MATCHES "-fuse-ld")
  add_link_options(-fuse-ld=gold)
endif()

# These unit tests start threads of the product, so they also run under ThreadSanitizer. The list leaves out the tests that such a slow build
# fails: the timing of calls to other nodes, the order of rotations, and a checkpoint under load.
set(WITH_THREADS api/http/http_admission api/http/http_aside api/http/http_limits api/http/http_server api/http/http_stop api/http/http_tls
    api/throttle audit/trail backup/manager/backup_manager backup/target/carriers base/child base/metrics base/threads net/http_call net/peer_regions
    net/resolver cluster/raft/silent_names cluster/raft/group
    cluster/raft/installer cluster/raft/node cluster/raft/standing cluster/raft/transport/transport_names cluster/root_key/root_key_manager
    crypto/keyring crypto/sigv4/credentials cluster/scheduler/scheduler replication/shipper rotation/event_hook rotation/functions server/cli/node_cli
    storage/engine/hot_records transfer/vault/vault_source)
# These unit tests compute for long. Their second run, under AddressSanitizer, is in the tier all.
set(SANITIZED_LATE api/access/permissions api/admin/events_pages api/secretsmanager/list_random backup/manager/holes crypto/root_key/root_source
    model/policy_reach model/schedule_random replication/identities/directory_histories replication/exchange replication/lives_random storage/index
    storage/index_build storage/view_list transfer/files/sealed_file transfer/files/secret_file rotation/runner replication/shipper_pace
    replication/shipper_turns api/admin/identity backup/damage backup/moments cluster/raft/group cluster/raft/standing
    cluster/raft/transport/transport_refusals crypto/tls/tls_node server/dev/test/seed_plan state/commands/grants
    storage/checkpoint/checkpoint storage/switch)
# These unit tests run jobs on their own clock (unit/support/job_rig.h).
set(WITH_FIBERS jobs/expiry replication/backlog replication/shipper_turns replication/watermarks)
set(WITH_OPENSSL backup/manager/holes backup/recovery)

file(GLOB_RECURSE UNIT_SOURCES RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/unit CONFIGURE_DEPENDS unit/*.c)
foreach(source ${UNIT_SOURCES})
  string(REGEX REPLACE "/.*" "" folder ${source})
  string(REGEX REPLACE "\\.c$" "" name ${source})
  string(REPLACE "/" "_" program unit/${name})
  add_executable(${program} unit/${source})
  # A test compiles in half the time without the optimizer, and the libraries that it tests stay optimized. Without the optimizer,
  # _FORTIFY_SOURCE does not work and the two warnings are often wrong.
  target_compile_options(${program} PRIVATE ${REDOUBT_WARNINGS} -O0 -Wp,-U_FORTIFY_SOURCE -Wno-format-truncation -Wno-restrict)
  target_link_libraries(${program} PRIVATE ${folder} ${CMOCKA_LIBRARY})
  if(name IN_LIST WITH_FIBERS)
    target_sources(${program} PRIVATE sim_kit/fibers.c)
  endif()
  set(more "")
  if(name IN_LIST WITH_THREADS)
    list(APPEND more TSAN full)
  endif()
  if(name IN_LIST WITH_OPENSSL)
    list(APPEND more PACKAGES openssl)
  endif()
  set(sanitized full)
  if(name IN_LIST SANITIZED_LATE)
    set(sanitized all)
  endif()
  suite_test(unit/${name} COMMAND ${program} RELEASE quick DEV ${sanitized} TIMEOUT 400 FIRST FILES tests/unit/${source} ${more})
endforeach()
target_link_libraries(unit_net_peer_regions PRIVATE state) # it applies the commands that change peers
target_link_options(unit_api_admin_faults PRIVATE -Wl,--wrap=peer_client_knows,--wrap=peer_client_wake)
target_link_options(unit_api_admin_replication PRIVATE -Wl,--wrap=peer_client_knows)
target_link_options(unit_backup_target_carriers PRIVATE -Wl,--wrap=pthread_create)
target_link_options(unit_rotation_runner PRIVATE -Wl,--wrap=metric_clock_us)
# These programs link every administrative operation, and replace some functions below them. The linker takes the first definition, which is the test's.
foreach(name admin admin_audit admin_task compare failover identity_move region_endpoint)
  target_link_options(unit_api_admin_${name} PRIVATE -Wl,--allow-multiple-definition)
endforeach()

foreach(part sim sim_kit sim_region sim_world simulator worlds spec policy fuzz process api lint runner)
  add_subdirectory(${part})
endforeach()
