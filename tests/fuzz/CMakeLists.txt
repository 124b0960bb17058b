# tests/fuzz/fuzz_<what>.c defines LLVMFuzzerTestOneInput. Its corpus, tests/fuzz/corpus/<what>/, runs as an ordinary test with any
# compiler; with -DREDOUBT_FUZZ=ON (clang) the same file becomes a libFuzzer target, which begins with the corpus.
set(REDOUBT_FUZZ_SECONDS 5 CACHE STRING "How long each libFuzzer target runs as a test")
file(GLOB FUZZ_SOURCES CONFIGURE_DEPENDS fuzz_*.c)
foreach(source ${FUZZ_SOURCES})
  get_filename_component(name ${source} NAME_WE)
  string(REPLACE "fuzz_" "" what ${name})
  if(NOT REDOUBT_FUZZ)
    add_executable(corpus_${what} ${source} driver.c)
    target_compile_options(corpus_${what} PRIVATE ${REDOUBT_WARNINGS} -Wno-missing-prototypes)
    target_link_libraries(corpus_${what} PRIVATE server)
    suite_test(fuzz/${what} COMMAND corpus_${what} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${what} RELEASE quick DEV full TIMEOUT 120 FIRST)
    continue()
  endif()
  add_executable(${name} ${source})
  target_compile_options(${name} PRIVATE ${REDOUBT_WARNINGS} -Wno-missing-prototypes -fsanitize=fuzzer)
  target_link_options(${name} PRIVATE -fsanitize=fuzzer)
  target_link_libraries(${name} PRIVATE server)
  # A short live run each time: what it finds new stays in the build folder. libFuzzer prints its seed.
  set(found ${CMAKE_CURRENT_BINARY_DIR}/found/${what})
  file(MAKE_DIRECTORY ${found})
  math(EXPR timeout "${REDOUBT_FUZZ_SECONDS} + 120")
  suite_test(fuzz-live/${what} CLANG all TIMEOUT ${timeout}
             COMMAND ${name} -max_total_time=${REDOUBT_FUZZ_SECONDS} -print_final_stats=0 -artifact_prefix=${found}/ -timeout=20 -rss_limit_mb=4096
                     ${found} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${what})
endforeach()
