# What comes with the command: the pages that `troupe docs` reads, manual pages, completion, the unit for systemd.

# The command finds the pages in a build as it does where it is installed.
file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/share/troupe")
file(CREATE_LINK "${PROJECT_SOURCE_DIR}/framework/docs" "${PROJECT_BINARY_DIR}/share/troupe/docs" SYMBOLIC)

if(NOT TROUPE_INSTALL)
  return()
endif()
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME command)

set(made "${CMAKE_CURRENT_BINARY_DIR}")
add_custom_command(OUTPUT troupe _troupe troupe.fish
  COMMAND "${CMAKE_COMMAND}" -E rm -rf man1
  COMMAND troupe_command man man1
  COMMAND gzip -9nr man1
  COMMAND troupe_command completion bash > troupe
  COMMAND troupe_command completion zsh > _troupe
  COMMAND troupe_command completion fish > troupe.fish
  DEPENDS troupe_command
  COMMENT "Writing manual pages and completion" VERBATIM)
add_custom_target(troupe_manual ALL DEPENDS "${made}/troupe.fish")

install(DIRECTORY "${made}/man1" TYPE MAN)
install(FILES "${made}/troupe" DESTINATION "${CMAKE_INSTALL_DATADIR}/bash-completion/completions")
install(FILES "${made}/_troupe" DESTINATION "${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions")
install(FILES "${made}/troupe.fish" DESTINATION "${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d")
install(DIRECTORY "${PROJECT_SOURCE_DIR}/framework/docs" DESTINATION share/troupe)
install(FILES troupe-node@.service DESTINATION lib/systemd/system)
# Where tools/packaging/build_site has made it.
install(DIRECTORY "${PROJECT_SOURCE_DIR}/build/site/" DESTINATION "${CMAKE_INSTALL_DOCDIR}/html"
  OPTIONAL COMPONENT documentation)
