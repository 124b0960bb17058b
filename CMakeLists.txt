# Redoubt. Presets: release, dev (ASan and UBSan), tsan; see CMakePresets.json. `tests/run` runs the tests.
cmake_minimum_required(VERSION 3.25...4.4) # CONTRIBUTING.md, "Toolchains", says why 3.25 must still work
project(redoubt VERSION 0.4.0 LANGUAGES C)

set(CMAKE_C_STANDARD 23)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
# `cmake -B build && cmake --build build` makes the program with what `scripts/deps build` installs. The presets add the tests.
option(BUILD_TESTING "Build the tests and benchmarks, with what `scripts/deps test` installs" OFF)
if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "None, Debug, Release, RelWithDebInfo or MinSizeRel" FORCE)
endif()
include(CTest)
include(cmake/Warnings.cmake)
include(cmake/Hardening.cmake)
include(cmake/Protobuf.cmake)

set(REDOUBT_SANITIZE "" CACHE STRING "Sanitizers for everything, e.g. address,undefined")
option(REDOUBT_FUZZ "Build the libFuzzer targets (clang)" OFF)

find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET libcrypto libssl)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
# Headers alone: these libraries are opened when they are needed.
pkg_check_modules(P11_KIT REQUIRED p11-kit-1)
pkg_check_modules(POSTGRES REQUIRED libpq)
pkg_check_modules(MARIADB REQUIRED libmariadb)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(EVENT REQUIRED IMPORTED_TARGET libevent_core)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft>=0.22.1 raft<0.22.2) # docs/reference/libraft.md says why there is an upper bound
pkg_check_modules(PROTOBUF_C REQUIRED IMPORTED_TARGET libprotobuf-c>=1.4.1)
find_library(ROCKSDB_LIBRARY rocksdb REQUIRED)
find_library(TCMALLOC_LIBRARY tcmalloc_minimal REQUIRED)

add_compile_definitions(_GNU_SOURCE REDOUBT_VERSION="${PROJECT_VERSION}")
# Nothing replaces our functions when the program is loaded, and libraries are bound then: calls need no detour.
add_compile_options(-fno-semantic-interposition -fno-plt)
add_compile_options(-pipe) # the compiler passes its output to the assembler without a temporary file, which is faster
add_link_options(LINKER:--build-id) # debugging symbols are found by this id, and only some compilers add it unasked
if(REDOUBT_SANITIZE)
  add_compile_options(-fsanitize=${REDOUBT_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${REDOUBT_SANITIZE})
endif()
if(REDOUBT_SANITIZE MATCHES "address" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-Wno-format-truncation) # with -Og, gcc does not know the ranges of numbers, and the warning is often wrong
endif()
if(REDOUBT_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link) # the libraries too: a fuzzer sees only what is instrumented
endif()

# One static library a folder. The order here is that of the dependencies: each may use those before it.
# A folder's CMakeLists is this one line; tests/lint holds the includes to the same direction.
function(house_folder name)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${name}/*.c)
  list(FILTER sources EXCLUDE REGEX "/server/main\\.c$") # a program's, see below
  if(NOT sources)
    return()
  endif()
  add_library(${name} STATIC ${sources} ${HOUSE_GENERATED_${name}})
  target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR}/generated)
  target_compile_options(${name} PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(${name} PUBLIC ${ARGN})
endfunction()

house_folder(base Threads::Threads)
house_folder(crypto base PkgConfig::OPENSSL PkgConfig::SODIUM ${CMAKE_DL_LIBS})
target_include_directories(crypto SYSTEM PRIVATE ${P11_KIT_INCLUDE_DIRS})
house_folder(model base PkgConfig::JANSSON)
house_protobuf(storage storage/record.proto storage/directory.proto storage/life.proto storage/group.proto)
house_folder(storage crypto model PkgConfig::PROTOBUF_C ${ROCKSDB_LIBRARY})
house_folder(net storage PkgConfig::CURL)
house_protobuf(state state/commands/command.proto)
house_folder(state net)
house_folder(cluster state PkgConfig::RAFT PkgConfig::UV)
house_folder(audit net PkgConfig::JANSSON)
house_protobuf(replication replication/batch.proto replication/compare.proto replication/directory_page.proto
               replication/group_probe.proto replication/key_exchange.proto)
house_folder(replication cluster)
house_folder(rotation cluster PkgConfig::JANSSON ${CMAKE_DL_LIBS})
target_include_directories(rotation SYSTEM PRIVATE ${POSTGRES_INCLUDE_DIRS} ${MARIADB_INCLUDE_DIRS})
house_protobuf(backup backup/backup.proto)
house_folder(backup cluster PkgConfig::CURL)
house_protobuf(api api/access/key_questions.proto api/access/session.proto api/restore/past_secrets.proto
               api/restore/undo/items.proto)
# The console: scripts/console says what becomes of it without npm.
set(CONSOLE_FILES ${CMAKE_BINARY_DIR}/generated/console_files.c)
file(GLOB_RECURSE CONSOLE_SOURCES CONFIGURE_DEPENDS console/src/*)
file(GLOB CONSOLE_TOP CONFIGURE_DEPENDS console/*.json console/*.mjs console/*.html console/*.svg)
add_custom_command(OUTPUT ${CONSOLE_FILES} COMMAND ${CMAKE_SOURCE_DIR}/scripts/console ${CONSOLE_FILES}
                   DEPENDS ${CONSOLE_SOURCES} ${CONSOLE_TOP} scripts/console COMMENT "Building the console")
list(APPEND HOUSE_GENERATED_api ${CONSOLE_FILES})
house_folder(api audit backup replication rotation PkgConfig::EVENT PkgConfig::JANSSON)

house_folder(jobs api)
house_folder(transfer api PkgConfig::JANSSON PkgConfig::YAML)

house_folder(server jobs transfer)
include(cmake/Version.cmake)
if(EXISTS ${CMAKE_SOURCE_DIR}/server/main.c)
  add_executable(redoubt server/main.c)
  target_compile_options(redoubt PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(redoubt PRIVATE server)
  # An allocator as RocksDB and records of many small parts want it: it saves a tenth of what a write costs. (Not jemalloc, which asks for
  # the time before it can be asked for memory: under libfaketime the process hangs at its start.) A sanitizer brings its own.
  if(NOT REDOUBT_SANITIZE)
    target_link_libraries(redoubt PRIVATE ${TCMALLOC_LIBRARY})
  endif()
  target_link_options(redoubt PRIVATE -rdynamic) # names in the backtrace of a failed CHECK
endif()

# `redoubt_crash`, for tests alone: the sources with crash points (base/crashpoint.h) compiled once more, with them. What defines the same
# as a member of a library takes its place, so that everything else is shared with `redoubt`.
if(BUILD_TESTING AND TARGET redoubt)
  add_executable(redoubt_crash server/main.c base/crashpoint.c storage/engine/log_store.c storage/txn.c storage/engine/engine.c storage/index_build.c
    storage/checkpoint/checkpoint.c storage/checkpoint/checkpoint_incoming.c storage/checkpoint/checkpoint_switch.c cluster/raft/log_writer.c cluster/raft/installer.c cluster/root_key/root_duties.c
    crypto/key_file.c replication/shipper_batch.c api/admin/join.c api/peer/replicate_endpoint.c server/node/node_rebuild.c
    backup/take.c backup/archive.c backup/recovery.c backup/retention.c backup/series.c backup/rebuild.c backup/verify.c backup/manager/manager_proofs.c
    server/cli/backup_restore_cli.c server/node/join.c server/dev/dev_layout.c server/dev/dev_group.c)
  target_compile_definitions(redoubt_crash PRIVATE REDOUBT_CRASHPOINTS)
  target_compile_options(redoubt_crash PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(redoubt_crash PRIVATE server)
  target_link_options(redoubt_crash PRIVATE -rdynamic)
endif()

if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
if(BUILD_TESTING)
  add_subdirectory(bench)
else()
  add_subdirectory(bench EXCLUDE_FROM_ALL)
endif()
include(cmake/Portable.cmake)
include(cmake/Install.cmake)
