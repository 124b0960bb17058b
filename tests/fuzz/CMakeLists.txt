# tests/fuzz/fuzz_<what>.c defines LLVMFuzzerTestOneInput. Its corpus, tests/fuzz/corpus/<what>/, runs as an ordinary test with any
# compiler; with -DREDOUBT_FUZZ=ON (clang) the same file becomes a libFuzzer target, which begins with the corpus.
set(REDOUBT_FUZZ_SECONDS 5 CACHE STRING "How long each libFuzzer target runs as a test")

# The targets that get past authentication take protobuf messages (support/inputs.proto). Each has its further sources in SUPPORT_<what>,
# and the functions of the product that it replaces in WRAPPED_<what>.
house_protobuf(fuzz tests/fuzz/support/inputs.proto)
add_library(fuzz_inputs STATIC ${HOUSE_GENERATED_fuzz})
target_link_libraries(fuzz_inputs PUBLIC server)
foreach(what group_peer from_witness to_witness)
  set(SUPPORT_${what} support/member.c support/states.c support/witness_plain.c)
  set(WRAPPED_${what} view_new view_free node_propose node_status peer_client_call peer_client_knows peer_client_is_paused
                      peer_regions_have_witness job_host job_peer job_propose)
endforeach()
foreach(what page_token feed_cursor)
  set(SUPPORT_${what} support/reader.c support/states.c)
  set(WRAPPED_${what} next_token_open feed_cursor_open group_cursor_open)
endforeach()
set(WRAPPED_renewal node_status task_call peer_regions_have_witness)

function(fuzz_wrap target)
  list(TRANSFORM ARGN PREPEND -Wl,--wrap= OUTPUT_VARIABLE options)
  target_link_options(${target} PRIVATE ${options})
  target_link_libraries(${target} PRIVATE fuzz_inputs)
endfunction()

function(fuzz_support target what)
  if(what STREQUAL web_identity) # its inputs are text, so it needs no mutator
    fuzz_wrap(${target} web_keys_verify)
  endif()
  if(WRAPPED_${what})
    target_sources(${target} PRIVATE ${SUPPORT_${what}} $<$<BOOL:${REDOUBT_FUZZ}>:support/mutator.c>)
    target_compile_definitions(${target} PRIVATE FUZZ_STATES="${CMAKE_CURRENT_SOURCE_DIR}/corpus/${what}.states")
    fuzz_wrap(${target} ${WRAPPED_${what}})
  endif()
endfunction()

# The script `record` runs worlds with this program.
add_executable(redoubt_recording EXCLUDE_FROM_ALL ${CMAKE_SOURCE_DIR}/server/main.c support/recorder.c support/witness_plain.c)
target_compile_options(redoubt_recording PRIVATE ${REDOUBT_WARNINGS} -Wno-missing-prototypes)
target_compile_definitions(redoubt_recording PRIVATE RECORDED_FOLDER="${CMAKE_CURRENT_BINARY_DIR}/recorded")
fuzz_wrap(redoubt_recording keyring_unseal group_driver_new inbound_prepare wire_read_verdicts peer_client_call request_check_list
          next_token_open feed_cursor_open group_cursor_open task_work_new)

file(GLOB FUZZ_SOURCES CONFIGURE_DEPENDS fuzz_*.c)
foreach(source ${FUZZ_SOURCES})
  get_filename_component(name ${source} NAME_WE)
  string(REPLACE "fuzz_" "" what ${name})
  if(NOT REDOUBT_FUZZ)
    add_executable(corpus_${what} ${source} driver.c)
    target_compile_options(corpus_${what} PRIVATE ${REDOUBT_WARNINGS} -Wno-missing-prototypes)
    target_link_libraries(corpus_${what} PRIVATE server)
    fuzz_support(corpus_${what} ${what})
    suite_test(fuzz/${what} COMMAND corpus_${what} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${what} RELEASE quick DEV full TIMEOUT 120 FIRST)
    continue()
  endif()
  add_executable(${name} ${source})
  target_compile_options(${name} PRIVATE ${REDOUBT_WARNINGS} -Wno-missing-prototypes -fsanitize=fuzzer)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name} PRIVATE server)
  fuzz_support(${name} ${what})
  # A short live run each time: what it finds new stays in the build folder. libFuzzer prints its seed.
  set(found ${CMAKE_CURRENT_BINARY_DIR}/found/${what})
  file(MAKE_DIRECTORY ${found})
  math(EXPR timeout "${REDOUBT_FUZZ_SECONDS} + 120")
  suite_test(fuzz-live/${what} CLANG all TIMEOUT ${timeout}
             COMMAND ${name} -max_total_time=${REDOUBT_FUZZ_SECONDS} -print_final_stats=0 -artifact_prefix=${found}/ -timeout=20 -rss_limit_mb=4096
                     ${found} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${what})
endforeach()
