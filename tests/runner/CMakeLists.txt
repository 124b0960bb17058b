# The runner of tests/run is tested on a small project of its own.
foreach(what runner parts)
  suite_pytest(runner/${what} ${CMAKE_CURRENT_SOURCE_DIR}/test_${what}.py RELEASE full FILES tests/runner tests/suite.cmake)
endforeach()
