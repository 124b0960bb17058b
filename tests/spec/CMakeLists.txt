# The specification of the replication, in every state it has (check.py says more). It does not depend on the build, so it runs in one.
set(CHECK ${PYTHON} ${CMAKE_CURRENT_SOURCE_DIR}/check.py)
set(SPIN COMPILES PACKAGES spin FILES replication/spec) # SPIN compiles each model into a program
suite_test(spec/names COMMAND ${CHECK} names RELEASE quick FIRST)
foreach(what names_again writes both taken)
  suite_test(spec/${what} COMMAND ${CHECK} ${what} ${CMAKE_C_COMPILER} RELEASE full ${SPIN})
endforeach()
suite_test(spec/planted COMMAND ${CHECK} planted ${CMAKE_C_COMPILER} RELEASE all ${SPIN})
foreach(what groups recovery distance identities members witness doubt)
  suite_test(spec/${what}_planted COMMAND ${CHECK} ${what}_planted ${CMAKE_C_COMPILER} RELEASE all ${SPIN})
endforeach()
foreach(what switchover failovers pages snapshot majority restart three_commands rewinds failing_items late_messages restore restore_decline restore_failover
        restore_pages elections snapshot_failover majority_pages majority_restore majority_switchover majority_failing majority_reads
        majority_late_pages majority_pipeline majority_elections power_cut rollback heir rebuild identities witness witness_restart witness_lies
        pulls_ahead vouches)
  suite_test(spec/groups_${what} COMMAND ${CHECK} groups_${what} ${CMAKE_C_COMPILER} RELEASE full ${SPIN})
endforeach()
foreach(what identities_deltas identities_records members_promotion members_replacement doubt_losses)
  suite_test(spec/${what} COMMAND ${CHECK} ${what} ${CMAKE_C_COMPILER} RELEASE full ${SPIN})
endforeach()
# These are the configurations in BEYOND_CI of check.py.
foreach(what groups_trusted_restarts groups_rollback_failover groups_rollback_restart groups_rollback_late_messages groups_rollback_late_receipt
        groups_rollback_heir groups_heir_pages groups_rebuild_late_messages groups_majority_rebuild groups_identities_failovers
        identities_takeovers identities_three_entries identities_restore identities_late_pages members_addition members_joining_primary
        members_removal members_two_removals members_promotion_removal members_deposed_primary groups_witness_pages groups_witness_rebuild
        groups_witness_rollback groups_vouches_failovers groups_vouches_restore groups_vouches_rollback)
  suite_test(spec/${what} COMMAND ${CHECK} ${what} ${CMAKE_C_COMPILER} RELEASE all ${SPIN})
endforeach()
