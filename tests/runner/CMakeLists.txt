# The runner of tests/run is tested on a small project of its own.
suite_pytest(runner/runner ${CMAKE_CURRENT_SOURCE_DIR}/test_runner.py RELEASE full)
