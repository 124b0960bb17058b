# The specification of the replication, in every state it has (check.py says more). It does not depend on the build, so it runs in one.
set(CHECK ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
suite_test(spec/names COMMAND ${CHECK} names RELEASE quick COST ${SUITE_FIRST})
foreach(what names_again writes both taken)
  suite_test(spec/${what} COMMAND ${CHECK} ${what} ${CMAKE_C_COMPILER} RELEASE full COST 30 PACKAGES spin)
endforeach()
suite_test(spec/planted COMMAND ${CHECK} planted ${CMAKE_C_COMPILER} RELEASE all COST 30 PACKAGES spin)
suite_test(spec/groups_planted COMMAND ${CHECK} groups_planted ${CMAKE_C_COMPILER} RELEASE all COST 30 PACKAGES spin)
foreach(what switchover failovers pages snapshot majority restart three_commands rewinds failing_items late_messages restore restore_decline restore_failover
        restore_pages elections snapshot_failover majority_pages majority_restore majority_switchover majority_failing majority_reads
        majority_late_pages majority_elections)
  suite_test(spec/groups_${what} COMMAND ${CHECK} groups_${what} ${CMAKE_C_COMPILER} RELEASE full COST 30 PACKAGES spin)
endforeach()
