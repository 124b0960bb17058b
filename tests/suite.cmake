# suite_test() defines a ctest test together with what tests/run must know about it. tests/README.md describes the tiers and the builds.
#
#   suite_test(NAME COMMAND ...
#     [RELEASE tier] [DEV tier] [TSAN tier] [CLANG tier]   the lowest tier that runs the test in that build: quick, full or all. A build that
#                                                          is not named runs the test only when somebody selects it, for example with -R
#     [PROGRAMS target...]    what must be built first, besides a target that COMMAND begins with
#     [PACKAGES package...]   Debian packages that the test needs beyond those of `scripts/deps test`
#     [RELEASES version...]   former releases that must be built first (process/releases.py)
#     [FILES path...]         the test's own files and folders, besides those in COMMAND. CI runs the test when one of them has changed
#     [ENVIRONMENT name=value...] [TIMEOUT seconds]
#     [FIRST]                 the test starts before the others, because it usually takes less than a second
#     [SUITES number]         the test runs nodes on real time, and counts as this many of the three such suites that may run at once
#     [BACKGROUND]            the test computes for long and has no limit on real time, so it takes the processor time that other tests leave
#     [COMPILES])             the test runs a compiler. It is like BACKGROUND, but runs before the other tests and not beside them
find_program(PYTHON /usr/bin/python3 REQUIRED)

if(REDOUBT_FUZZ)
  set(SUITE_BUILD CLANG)
elseif(REDOUBT_SANITIZE MATCHES "thread")
  set(SUITE_BUILD TSAN)
  list(APPEND SUITE_ENVIRONMENT "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_LIST_DIR}/tsan.supp")
elseif(REDOUBT_SANITIZE)
  set(SUITE_BUILD DEV)
else()
  set(SUITE_BUILD RELEASE)
endif()

# ctest starts the tests with the highest cost first. A test's cost is its time in passed.tsv, so that no long test is left running alone at the end.
set(SUITE_TIMES "")
if(EXISTS ${CMAKE_CURRENT_LIST_DIR}/passed.tsv)
  file(READ ${CMAKE_CURRENT_LIST_DIR}/passed.tsv SUITE_TIMES)
endif()
set(SUITE_FIRST_COST 5000)

# The tests with BACKGROUND start first too, but tests/run lets only one of them run for each processor. They therefore spread over the whole stage.
# Their share of the processors is small, so their timeout is long.
set(SUITE_BACKGROUND_COST 10000)
set(SUITE_BACKGROUND_TIMEOUT 5400)

# This file has a line "BUILD TIER NAME" for each build that runs a test, for lint/promises.py.
set(SUITE_LIST ${CMAKE_BINARY_DIR}/tests-by-tier.txt)
file(WRITE ${SUITE_LIST} "")

function(suite_test name)
  cmake_parse_arguments(PARSE_ARGV 1 test "FIRST;BACKGROUND;COMPILES" "RELEASE;DEV;TSAN;CLANG;TIMEOUT;SUITES"
                        "COMMAND;PROGRAMS;PACKAGES;RELEASES;FILES;ENVIRONMENT")
  foreach(argument ${test_COMMAND})
    string(FIND "${argument}" ${CMAKE_SOURCE_DIR}/tests/ position)
    if(position EQUAL 0)
      file(RELATIVE_PATH path ${CMAKE_SOURCE_DIR} ${argument})
      list(APPEND test_FILES ${path})
    endif()
  endforeach()

  set(cost 0)
  if(SUITE_TIMES MATCHES " ${name}=([0-9]+)")
    set(cost ${CMAKE_MATCH_1})
  endif()
  if(test_FIRST)
    math(EXPR cost "${SUITE_FIRST_COST} + ${cost}")
  endif()

  list(POP_FRONT test_COMMAND program)
  if(TARGET ${program})
    list(APPEND test_PROGRAMS ${program})
    set(program $<TARGET_FILE:${program}>)
  endif()
  list(TRANSFORM test_PROGRAMS REPLACE ".+" "$<TARGET_FILE:\\0>")

  if(test_BACKGROUND OR test_COMPILES)
    add_test(NAME ${name} COMMAND nice -n 8 ${program} ${test_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    set_tests_properties(${name} PROPERTIES RESOURCE_GROUPS background:1)
    math(EXPR cost "${SUITE_BACKGROUND_COST} + ${cost}")
    set(test_TIMEOUT ${SUITE_BACKGROUND_TIMEOUT})
  else()
    add_test(NAME ${name} COMMAND ${program} ${test_COMMAND} WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
    if(test_SUITES)
      set_tests_properties(${name} PROPERTIES RESOURCE_GROUPS real_time:${test_SUITES})
    endif()
  endif()

  string(REGEX MATCH "^[a-z]+" labels ${name})
  if(test_${SUITE_BUILD})
    list(APPEND labels tier-${test_${SUITE_BUILD}})
  endif()
  if(test_TSAN)
    list(APPEND labels threads)
  endif()
  if(test_COMPILES)
    list(APPEND labels compiles)
  endif()
  foreach(build RELEASE DEV TSAN CLANG)
    if(test_${build})
      string(TOLOWER ${build} preset)
      file(APPEND ${SUITE_LIST} "${preset} ${test_${build}} ${name}\n")
    endif()
  endforeach()

  # ctest lists no custom properties, so tests/run reads these lists from the test's environment.
  set(environment ${SUITE_ENVIRONMENT} ${test_ENVIRONMENT})
  foreach(what PACKAGES RELEASES FILES)
    list(JOIN test_${what} " " words)
    list(APPEND environment "REDOUBT_TEST_${what}=${words}")
  endforeach()

  if(NOT test_TIMEOUT)
    set(test_TIMEOUT 900)
  endif()
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" REQUIRED_FILES "${test_PROGRAMS}" ENVIRONMENT "${environment}"
                       TIMEOUT ${test_TIMEOUT} COST ${cost} SKIP_RETURN_CODE 77)
endfunction()

# suite_pytest(NAME FILE [OPTIONS pytest-option...] ...) runs a pytest file as one test, and takes the other arguments of suite_test().
# The file's marked cases become tests of their own: NAME.slow, NAME.full, NAME.all and NAME.simulated. pytest.ini describes the marks.
function(suite_pytest name file)
  cmake_parse_arguments(PARSE_ARGV 2 test "" "RELEASE;DEV;TSAN" "OPTIONS;PACKAGES")
  set(pytest ${PYTHON} -m pytest -q ${file} ${test_OPTIONS})
  set(shared ${test_UNPARSED_ARGUMENTS} PACKAGES python3-pytest ${test_PACKAGES})
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
  file(STRINGS ${file} marks REGEX "mark\\.(slow|tier_|simulated)")
  set(sanitized "")
  if(test_DEV)
    set(sanitized all)
  endif()

  set(real "")
  if(marks MATCHES "mark\\.simulated")
    set(real " and also_real")
    suite_test(${name}.simulated COMMAND simulate ${pytest} RELEASE full BACKGROUND ${shared})
    if(marks MATCHES "pytestmark = [^;]*only_simulated") # no case of the file runs on real time
      return()
    endif()
    suite_test(${name}.all COMMAND ${pytest} -m "not also_real and not only_simulated" RELEASE all DEV "${sanitized}" ${shared})
  endif()
  suite_test(${name} COMMAND ${pytest} -m "not slow and not tier_full and not tier_all${real}"
             RELEASE "${test_RELEASE}" DEV "${test_DEV}" TSAN "${test_TSAN}" ${shared})
  if(marks MATCHES "mark\\.slow")
    suite_test(${name}.slow COMMAND ${pytest} -m "slow and not tier_all${real}" RELEASE full DEV "${sanitized}" ${shared})
  endif()
  foreach(tier full all)
    if(marks MATCHES "mark\\.tier_${tier}")
      set(builds "")
      foreach(build RELEASE DEV)
        if(test_${build})
          list(APPEND builds ${build} ${tier})
        endif()
      endforeach()
      suite_test(${name}.${tier} COMMAND ${pytest} -m tier_${tier} ${builds} ${shared})
    endif()
  endforeach()
endfunction()
