# Rules that scripts check. They do not depend on the build, so they run in the release build alone.
foreach(rule includes purity banned timing cleanups sizes references secrets libraft test_rules)
  suite_test(lint/${rule} COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/house.py ${rule} RELEASE quick FIRST)
endforeach()
# Each version of clang-format formats differently, and Debian 13 lacks the one that the project uses.
cmake_host_system_information(RESULT DEBIAN QUERY DISTRIB_VERSION_ID)
if(DEBIAN STREQUAL 12)
  suite_test(lint/format COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/house.py format RELEASE quick FIRST PACKAGES clang-format-14)
endif()
foreach(what status_messages cures manual comments quoting)
  suite_test(lint/${what} COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${what}.py RELEASE quick FIRST)
endforeach()
suite_test(lint/promises COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/promises.py ${SUITE_LIST} RELEASE quick FIRST)
foreach(what comments promises quoting)
  suite_pytest(lint/${what}_test ${CMAKE_CURRENT_SOURCE_DIR}/test_${what}.py RELEASE quick FIRST)
endforeach()

# These compare the program with botocore's model of the service, with the pages that it generates, and with the metrics that it counts.
foreach(what operations_vs_botocore generated_pages metrics_page)
  suite_test(lint/${what} COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/${what}.py $<TARGET_FILE:redoubt> RELEASE quick FIRST
             PROGRAMS redoubt PACKAGES python3-boto3)
endforeach()
suite_test(lint/stack_probes COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/stack_probes.py $<TARGET_FILE:redoubt> RELEASE quick PROGRAMS redoubt)

set(LINTERS ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/linters.py --build ${CMAKE_BINARY_DIR})
foreach(linter flake8 mypy shellcheck)
  suite_test(lint/${linter} COMMAND ${LINTERS} ${linter} RELEASE full BACKGROUND PACKAGES ${linter})
endforeach()
suite_test(lint/console COMMAND ${LINTERS} console RELEASE full BACKGROUND PROGRAMS redoubt)

# The C linters need the generated headers, which are built with the program and with the fuzzers' inputs.
foreach(linter clang clang_tidy)
  string(REPLACE "_" "-" package ${linter}-22)
  set(shared COMPILES PROGRAMS redoubt fuzz_inputs PACKAGES ${package})
  suite_test(lint/${linter}.recent COMMAND ${LINTERS} ${linter} --recent RELEASE full ${shared})
  suite_test(lint/${linter} COMMAND ${LINTERS} ${linter} RELEASE full ${shared})
  suite_test(lint/${linter}.all COMMAND ${LINTERS} ${linter} --unchanged RELEASE all ${shared})
endforeach()
