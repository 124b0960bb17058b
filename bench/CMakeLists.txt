# The load generators, and the forwarder that delays packets. The generators speak HTTP only; from the product they take the signer, so that every
# request carries a real signature.
if(TARGET crypto)
  foreach(generator load lag function wan)
    add_executable(${generator} ${generator}.c request.c)
    target_compile_options(${generator} PRIVATE ${REDOUBT_WARNINGS})
    target_link_libraries(${generator} PRIVATE crypto)
  endforeach()
  add_executable(crowd crowd.c crowd_calls.c request.c)
  target_compile_options(crowd PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(crowd PRIVATE crypto PkgConfig::EVENT)
endif()

# Pages of ListSecrets in the store.
if(TARGET storage)
  add_executable(lists lists.c)
  target_compile_options(lists PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(lists PRIVATE storage)
endif()

# A node's whole state, given to another one, and to a folder; what policies add to a request.
if(TARGET api)
  add_library(bench_store OBJECT store.c)
  target_compile_options(bench_store PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(bench_store PUBLIC storage)
  foreach(part snapshot state_backup access)
    add_executable(${part} ${part}.c)
    target_compile_options(${part} PRIVATE ${REDOUBT_WARNINGS})
    target_link_libraries(${part} PRIVATE api)
  endforeach()
  target_link_libraries(snapshot PRIVATE bench_store)
  target_link_libraries(state_backup PRIVATE bench_store)
endif()

# Messages between two nodes.
if(TARGET cluster)
  add_executable(transport transport.c)
  target_compile_options(transport PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(transport PRIVATE cluster)
endif()

# Access decisions.
if(TARGET model)
  add_executable(decisions decisions.c)
  target_compile_options(decisions PRIVATE ${REDOUBT_WARNINGS})
  target_link_libraries(decisions PRIVATE model)
endif()
