# Files installed with the troupe command: man pages, shell completions, a systemd unit and the Helm chart.

if(NOT TROUPE_INSTALL)
  return()
endif()
set(CMAKE_INSTALL_DEFAULT_COMPONENT_NAME command)

set(output_dir "${CMAKE_CURRENT_BINARY_DIR}")
add_custom_command(OUTPUT troupe _troupe troupe.fish
  COMMAND "${CMAKE_COMMAND}" -E rm -rf man1
  COMMAND troupe_command man man1
  COMMAND gzip -9nr man1
  COMMAND troupe_command completion bash > troupe
  COMMAND troupe_command completion zsh > _troupe
  COMMAND troupe_command completion fish > troupe.fish
  DEPENDS troupe_command
  COMMENT "Generating man pages and shell completions" VERBATIM)
add_custom_target(troupe_manual ALL DEPENDS "${output_dir}/troupe.fish")

install(DIRECTORY "${output_dir}/man1" TYPE MAN)
install(FILES "${output_dir}/troupe" DESTINATION "${CMAKE_INSTALL_DATADIR}/bash-completion/completions")
install(FILES "${output_dir}/_troupe" DESTINATION "${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions")
install(FILES "${output_dir}/troupe.fish" DESTINATION "${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d")
install(FILES troupe-node@.service DESTINATION lib/systemd/system)
install(DIRECTORY "${PROJECT_SOURCE_DIR}/tools/helm" DESTINATION "${CMAKE_INSTALL_DATADIR}/troupe")
# The HTML site is installed only if tools/dev/packaging/build_site has built it.
install(DIRECTORY "${PROJECT_SOURCE_DIR}/build/site/" DESTINATION "${CMAKE_INSTALL_DOCDIR}/html"
  OPTIONAL COMPONENT documentation)
