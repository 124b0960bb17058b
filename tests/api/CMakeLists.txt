# The conformance suite (README.md). Each file is one ctest with regions of its own.
add_executable(tamper tamper.c)
target_compile_options(tamper PRIVATE ${REDOUBT_WARNINGS})
target_link_libraries(tamper PRIVATE storage)

file(GLOB API_SOURCES CONFIGURE_DEPENDS test_*.py)
foreach(source ${API_SOURCES})
  get_filename_component(name ${source} NAME_WE)
  string(REPLACE "test_" "" what ${name})
  suite_pytest(api/${what} ${source} RELEASE quick DEV all SUITES 1 PROGRAMS redoubt tamper PACKAGES python3-boto3 awscli
    ENVIRONMENT REDOUBT_BINARY=$<TARGET_FILE:redoubt> REDOUBT_TAMPER=$<TARGET_FILE:tamper> REDOUBT_BUILD=${CMAKE_BINARY_DIR})
endforeach()
