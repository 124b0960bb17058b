# `cmake --install build [--prefix DIR]`: the program, its systemd unit and user, man pages, completions, the files for monitoring, and below
# share/doc/redoubt the documents, laid out as here so that their links work, with example configurations and the Helm chart in packaging/. Nothing in /etc
# is touched.
include(GNUInstallDirs)
install(TARGETS redoubt RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
install(PROGRAMS packaging/restart DESTINATION ${CMAKE_INSTALL_LIBEXECDIR}/redoubt)
install(FILES packaging/redoubt.sysusers DESTINATION lib/sysusers.d RENAME redoubt.conf)
# The chart must contain its alerts, so the file in packaging/monitoring is only a link.
foreach(folder ${CMAKE_INSTALL_DATADIR}/redoubt ${CMAKE_INSTALL_DOCDIR}/packaging)
  install(DIRECTORY packaging/monitoring packaging/balancers DESTINATION ${folder} PATTERN alerts.yml EXCLUDE)
  install(FILES packaging/helm/redoubt/files/alerts.yml DESTINATION ${folder}/monitoring)
endforeach()
install(FILES packaging/redoubt.conf packaging/programs.conf DESTINATION ${CMAKE_INSTALL_DOCDIR}/packaging)
install(DIRECTORY packaging/helm DESTINATION ${CMAKE_INSTALL_DOCDIR}/packaging)
install(FILES README.md ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md SECURITY.md DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(DIRECTORY examples DESTINATION ${CMAKE_INSTALL_DOCDIR} PATTERN node_modules EXCLUDE PATTERN target EXCLUDE PATTERN __pycache__ EXCLUDE)
install(FILES backup/FORMAT.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/backup)
install(FILES cluster/REGION.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/cluster)
install(FILES console/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/console)
install(FILES replication/PROTOCOL.md replication/GROUPS.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/replication)
install(FILES storage/FORMAT.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/storage)
foreach(folder tests tests/simulator tests/worlds)
  install(FILES ${folder}/README.md DESTINATION ${CMAKE_INSTALL_DOCDIR}/${folder})
endforeach()
install(FILES packaging/redoubt-agent.socket DESTINATION lib/systemd/system)
# A unit names the program where this installation puts it, which is known only now: --prefix may say another place.
foreach(name redoubt.service redoubt-agent.service)
  install(CODE "
    file(READ \"${CMAKE_SOURCE_DIR}/packaging/${name}\" unit)
    string(REPLACE \"/usr/bin/redoubt\" \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/redoubt\" unit \"\${unit}\")
    file(WRITE \"${CMAKE_BINARY_DIR}/generated/${name}\" \"\${unit}\")
    file(INSTALL \"${CMAKE_BINARY_DIR}/generated/${name}\" DESTINATION \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system\")")
endforeach()

# The program writes its man pages and completions itself, so a build for another processor has none. Builds with sanitizers are not installed.
if(NOT CMAKE_CROSSCOMPILING AND NOT REDOUBT_SANITIZE)
  set(share ${CMAKE_BINARY_DIR}/generated/share)
  add_custom_command(TARGET redoubt POST_BUILD
    COMMAND ${CMAKE_COMMAND} -E rm -rf ${share}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${share}
    COMMAND redoubt manual --out ${share}/man
    COMMAND redoubt completion bash > ${share}/redoubt.bash
    COMMAND redoubt completion zsh > ${share}/_redoubt
    COMMAND redoubt completion fish > ${share}/redoubt.fish)
  install(DIRECTORY ${share}/man/ DESTINATION ${CMAKE_INSTALL_MANDIR})
  install(FILES ${share}/redoubt.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME redoubt)
  install(FILES ${share}/_redoubt DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/site-functions)
  install(FILES ${share}/redoubt.fish DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)
endif()
