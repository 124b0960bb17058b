# Tests of real processes with real clients, driven by pytest. Each file is one ctest and makes its own regions on free ports. Nothing here
# knows which build it drives.
# Preloaded into a server, by test_sick_disk.py; without the sanitizers of the build, which are the server's.
add_library(failing_disk MODULE failing_disk.c)
set_target_properties(failing_disk PROPERTIES COMPILE_OPTIONS "-Wall;-Wextra" LINK_OPTIONS "")
target_link_libraries(failing_disk PRIVATE ${CMAKE_DL_LIBS})
# Likewise, by test_audit.py and test_history_machines.py.
add_library(slow_disk MODULE slow_disk.c)
set_target_properties(slow_disk PROPERTIES COMPILE_OPTIONS "-Wall;-Wextra" LINK_OPTIONS "")
# Releases that do not exist yet, to upgrade to: state/commands/command.c is the only object that knows the level.
foreach(ahead 1 2)
  add_executable(redoubt_ahead_${ahead} ${CMAKE_SOURCE_DIR}/server/main.c ${CMAKE_SOURCE_DIR}/state/commands/command.c)
  target_compile_definitions(redoubt_ahead_${ahead} PRIVATE REDOUBT_RELEASES_AHEAD=${ahead})
  target_compile_options(redoubt_ahead_${ahead} PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(redoubt_ahead_${ahead} PRIVATE server)
  target_link_options(redoubt_ahead_${ahead} PRIVATE -rdynamic)
endforeach()
# The reader of AWS's credentials and the choice of a proxy, by test_aws_credentials.py and test_proxies.py.
add_executable(credentials_program credentials_program.c)
target_compile_options(credentials_program PRIVATE ${REDOUBT_WARNINGS})
target_link_libraries(credentials_program PRIVATE net)
# A target for backups by itself, by test_backup_targets.py.
add_executable(target_program target_program.c)
target_compile_options(target_program PRIVATE ${REDOUBT_WARNINGS})
target_link_libraries(target_program PRIVATE backup)
# States of a region's past, by test_backup_moments.py.
add_executable(moments_program moments_program.c)
target_compile_options(moments_program PRIVATE ${REDOUBT_WARNINGS})
target_link_libraries(moments_program PRIVATE server)
# The server with an allocator that fails on demand, by test_failing_memory.py. It stands before AddressSanitizer's, which finds the leaks.
if(REDOUBT_SANITIZE MATCHES "address" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
  add_executable(redoubt_failing_memory ${CMAKE_SOURCE_DIR}/server/main.c failing_memory.c)
  set_source_files_properties(failing_memory.c PROPERTIES COMPILE_OPTIONS "-Wall;-Wextra;-fno-sanitize=all;-fno-builtin;-O2")
  target_link_libraries(redoubt_failing_memory PRIVATE server)
  target_link_options(redoubt_failing_memory PRIVATE -rdynamic)
endif()

# A file runs in the tier full unless one of these lists names it. A single case can have a higher tier than its file (tests/suite.cmake).
set(QUICK any_node backup crash golden health lost_regions readme replication roundtrip versions wire)
# Only the tests of packaging and of other projects' tools may stay outside CI, and the one that takes the whole machine for ten minutes.
set(CLIENTS tools_go tools_java tools_python tools_rust)
set(ALL bare_debian false_alarms helm helm_former helm_regions helm_upgrades install kit_downloads packages portable
    signing_helper tools_ansible tools_group_keys tools_keys tools_models tools_sdks tools_tofu tools_tofu_groups tools_vault ${CLIENTS})

# These files never run under AddressSanitizer and UndefinedBehaviorSanitizer. They measure time, take long, or need what
# the sanitizers change: locked memory and resource limits. The quick tier always runs the program that ships.
set(WITHOUT_SANITIZERS bare_debian production production_backup production_endpoint production_stolen stolen endpoint cures_endpoint agent_systemd back_in_time balancers backup backup_drill backup_moments backup_page backup_secrets backup_undo_load budget build_scripts canary clients crash databases dev dev_faults
    dev_moves dev_nodes directory false_alarms faults_page helm helm_former helm_regions helm_upgrades help history_groups history_kept history_machines history_members history_regions identities_regions import_vault
    install js kit_cli kit_downloads kit_guide kit_neighbours kit_python link_faults listing lost_regions manual_nodes manual_pages manual_regions manual_tools monitoring monitoring_expiry packages partitions quotas readme
    replication_status root_key root_key_away rotation_databases rotation_faults rotation_page roundtrip runbooks runbooks_machines runbooks_quorum
    database_mariadb database_postgres group_rotation sandbox surface throttle tls_clients tools_ansible tools_group_keys tools_keys tools_models tools_sdks tools_tofu tools_tofu_groups
    guarantees soak tools_vault upgrade portable witness_losses witness_secrecy ${CLIENTS})
# A process starts slowly under the sanitizers, so CI uses them only for the files in this list. Those files send bad input or cover the main paths.
# CI runs all other files with the release build, and the tier all repeats them under the sanitizers.
set(SANITIZED_IN_CI attacks bad_input failing_memory feed group_automatic group_majority group_pipeline groups harness iam import_files parameters rotation
    apply_deployment settings stops sts trust_anchors web_tokens wire)
# These files also run under ThreadSanitizer: a region of three nodes with writes, settings that change during requests, the leader's background
# checks, waiting watchers, the tests' helpers, and failover groups.
# The longer ones do so in the tier all.
set(WITH_THREADS any_node feed harness group_automatic group_majority group_pipeline)
set(WITH_THREADS_LATE damaged_stores failover_groups group_home kit_front reload renewal settings sick_nodes status)

# The Debian packages that a file needs besides the common ones.
set(COMMON_PACKAGES python3-boto3 awscli libfaketime openssl)
function(needs packages)
  foreach(what ${ARGN})
    set(PACKAGES_${what} ${PACKAGES_${what}} ${packages} PARENT_SCOPE)
  endforeach()
endfunction()
needs("python3-cryptography;ca-certificates" cures_endpoint endpoint)
needs("pebble;certbot" endpoint)
needs(python3-cryptography monitoring production_endpoint production_stolen stolen cures_theft)
needs(python3-cryptography login login_command login_keys sign_in)
needs(chromium kit_front)
needs(chromium-headless-shell console login sign_in)
needs(python3-seccomp console databases kit_front login sign_in)
needs("fonts-inter;fonts-jetbrains-mono" console)
needs("postgresql;mariadb-server-core;mariadb-client-core" canary databases group_drill rotation_databases rotation_page sandbox)
needs(postgresql group_rotation)
needs(libpq5 production production_backup production_endpoint production_stolen)
needs("postgresql;libc-ares2" database_postgres) # the second is for PgBouncer, which the test unpacks
needs("mariadb-server-core;mariadb-client-core;cracklib-runtime" database_mariadb)
needs("systemd;libseccomp2" sandbox)
needs("softhsm2;opensc" root_key)
needs(python3-cryptography apply_deployment backup_restore backup_undo backup_undo_load create_session signing_helper trust_anchors)
needs("softhsm2;iproute2;golang-go;ca-certificates;jq" signing_helper)
needs(valgrind budget)
needs("mount;procps" run)
needs(libinih-dev group_copies groups upgrade) # to build release 0.1.0
needs("zsh;fish;mandoc;man-db;shellcheck" help)
needs("curl;jq" backup_page helm helm_former helm_regions helm_upgrades manual_nodes manual_pages manual_regions manual_tools monitoring moving_page rotation_page tls_clients)
needs(mount cures_nodes audit authorities proxies backup_targets databases full_disk monitoring runbooks_machines)
needs("mount;e2fsprogs" backup_target_faults sick_nodes)
needs(iproute2 cut_off dev_moves helm helm_former helm_regions helm_upgrades history history_regions manual_tools packages tools_ansible tools_group_keys tools_keys tools_models tools_sdks tools_tofu tools_tofu_groups tools_vault)
needs(g++ tools_sdks)
needs(iproute2 ${CLIENTS})
needs(postgresql tools_java)
needs(python3-pip tools_keys)
needs(nginx-light balancers history_groups tools_group_keys)
needs(haproxy balancers)
needs(python3-venv balancers)
needs("iproute2;ca-certificates" soak)
needs("build-essential;debhelper;rpm;mmdebstrap;systemd;systemd-container;skopeo;umoci" packages portable)
needs("mmdebstrap;systemd;systemd-container;iproute2;mount" agent_systemd production production_backup production_endpoint production_stolen)
needs("mmdebstrap;mount" bare_debian)
needs("mount;procps;binutils" helm helm_former helm_regions helm_upgrades)
needs("lintian;curl;jq" packages)
needs("cpio;iproute2;mount;qemu-user-static;python3-pip;python3-venv;softhsm2;opensc;postgresql;mariadb-server-core;mariadb-client-core;cracklib-runtime" portable)

# The former releases that a file runs, besides those that it names in a call of release_binary().
set(RELEASES_first_site 0.3.0 e472c3b1)
set(RELEASES_monitoring 0.2.0)
set(RELEASES_protect_access e472c3b1)
set(RELEASES_upgrade 0.1.0 0.2.0 0.3.0 0.4.0)

# The folders that hold a file's cases or data.
set(FILES_console tests/process/browser)
set(FILES_js tests/process/js)
set(FILES_soak tests/process/porcupine)
set(FILES_surface tests/golden/surface_0.2.0.txt tests/golden/surface_0.3.0.txt tests/golden/surface_0.4.0.txt tests/process/surface_scenario.py)

# No other suite on real time runs beside these files. `production` runs eleven machines, and took five times as long beside two browsers. The others
# compile programs, as `soak` does with its checker, or run nodes under qemu, which may otherwise miss the timeout of a TLS handshake.
set(ALONE production production_backup production_endpoint production_stolen soak bare_debian install kit_downloads packages portable signing_helper tools_go tools_java tools_rust tools_sdks)

# These files can come near the usual timeout on a slow machine. They build, wait for many failovers, or check a hundred views.
set(LONG console group_automatic group_home guarantees history_groups machines_deployed one_name production soak stolen upgrade witness)

set(PROGRAMS redoubt redoubt_crash redoubt_ahead_1 redoubt_ahead_2 failing_disk slow_disk load credentials_program target_program moments_program)
if(TARGET redoubt_failing_memory)
  list(APPEND PROGRAMS redoubt_failing_memory)
endif()
set(ENVIRONMENT REDOUBT_BINARY=$<TARGET_FILE:redoubt> REDOUBT_CRASH_BINARY=$<TARGET_FILE:redoubt_crash>
    REDOUBT_FAILING_DISK_LIBRARY=$<TARGET_FILE:failing_disk> REDOUBT_SLOW_DISK_LIBRARY=$<TARGET_FILE:slow_disk> REDOUBT_LOAD=$<TARGET_FILE:load>
    REDOUBT_TARGET_PROGRAM=$<TARGET_FILE:target_program> REDOUBT_BUILD=${CMAKE_BINARY_DIR})

file(GLOB PROCESS_SOURCES CONFIGURE_DEPENDS test_*.py)
foreach(source ${PROCESS_SOURCES})
  get_filename_component(name ${source} NAME_WE)
  string(REPLACE "test_" "" what ${name})
  if(what STREQUAL "failing_memory" AND NOT TARGET redoubt_failing_memory)
    continue()
  endif()

  set(tier full)
  if(what IN_LIST ALL)
    set(tier all)
  endif()
  set(more "")
  if(what IN_LIST QUICK)
    list(APPEND more RELEASE quick)
  elseif(NOT what IN_LIST SANITIZED_IN_CI)
    list(APPEND more RELEASE ${tier})
  endif()
  if(what IN_LIST SANITIZED_IN_CI)
    list(APPEND more DEV ${tier})
  elseif(NOT what IN_LIST WITHOUT_SANITIZERS)
    list(APPEND more DEV all)
  endif()
  if(what IN_LIST WITH_THREADS)
    list(APPEND more TSAN full)
  elseif(what IN_LIST WITH_THREADS_LATE)
    list(APPEND more TSAN all)
  endif()

  if(what IN_LIST ALONE)
    list(APPEND more SUITES 3)
  else()
    list(APPEND more SUITES 1)
  endif()
  file(READ ${source} text)
  string(REGEX MATCHALL "release_binary\\(\"[0-9.]+" releases "${text}")
  list(TRANSFORM releases REPLACE ".*\"" "")
  if(what STREQUAL "false_alarms")
    list(APPEND more TIMEOUT 900)
  elseif(what IN_LIST ALL) # most of these compile the program or another project's tools first
    list(APPEND more TIMEOUT 5400)
  elseif(what IN_LIST LONG)
    list(APPEND more TIMEOUT 3600)
  endif()
  suite_pytest(process/${what} ${source} ${more} PROGRAMS ${PROGRAMS} RELEASES ${releases} ${RELEASES_${what}} FILES ${FILES_${what}}
               PACKAGES ${COMMON_PACKAGES} ${PACKAGES_${what}} ENVIRONMENT ${ENVIRONMENT})
endforeach()
if(TEST process/false_alarms)
  set_tests_properties(process/false_alarms PROPERTIES RUN_SERIAL ON)
endif()
# Beside more than one other test, a node under ThreadSanitizer may not finish a TLS handshake within the peers' timeout.
if(SUITE_BUILD STREQUAL TSAN)
  get_property(tests DIRECTORY PROPERTY TESTS)
  set_tests_properties(${tests} PROPERTIES PROCESSORS 2)
endif()
