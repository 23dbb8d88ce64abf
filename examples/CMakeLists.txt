# Each example is a folder with a README, a cluster file and a test that runs it. starter is a project of its own,
# which `troupe new` writes and tests/package builds.
add_subdirectory(bank)
add_subdirectory(feed)
add_subdirectory(hello)
add_subdirectory(policy)
add_subdirectory(search)
add_subdirectory(shop)

# Installed, an example is its folder with its programs in it, where `troupe up` looks first.
if(TROUPE_INSTALL)
  set(home "${CMAKE_INSTALL_LIBDIR}/troupe/examples")
  foreach(example bank feed hello policy search shop)
    install(DIRECTORY ${example} DESTINATION "${home}" COMPONENT examples PATTERN .troupe EXCLUDE)
    get_directory_property(targets DIRECTORY ${example} BUILDSYSTEM_TARGETS)
    foreach(target IN LISTS targets)
      get_target_property(kind ${target} TYPE)
      if(kind STREQUAL "EXECUTABLE")
        # It comes before the rooms, so nothing is taken from these: the tests of clusters run on what is shipped.
        target_link_libraries(${target} PRIVATE troupe_shared)
        set_target_properties(${target} PROPERTIES INSTALL_RPATH "$ORIGIN/../../..")
        install(TARGETS ${target} DESTINATION "${home}/${example}" COMPONENT examples)
      endif()
    endforeach()
  endforeach()
  install(DIRECTORY kubernetes monitoring DESTINATION "${home}" COMPONENT examples)
endif()
