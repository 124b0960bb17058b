# Access decisions, compared with a reference that is written from the rules and not from the code.
add_executable(policy_judge judge.c)
target_compile_options(policy_judge PRIVATE ${REDOUBT_WARNINGS})
target_link_libraries(policy_judge PRIVATE model)
set(COMPARE ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/compare.py --judge $<TARGET_FILE:policy_judge>)
suite_test(policy/compare COMMAND ${COMPARE} DEV full PROGRAMS policy_judge)
suite_test(policy/properties COMMAND ${COMPARE} --properties DEV full PROGRAMS policy_judge)
# The reference does not depend on the build, so its tests run in one.
suite_pytest(policy/reference ${CMAKE_CURRENT_SOURCE_DIR}/test_reference.py RELEASE full)
suite_test(policy/mutants COMMAND ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/mutants.py RELEASE all)
