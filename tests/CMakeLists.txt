# There is one doctest program for each module of the framework, plus the end-to-end tests. To run one, use
# `tools/test -R router`.
find_package(doctest REQUIRED)
include(support/TroupeTests.cmake)
# Generated code compiles faster with a precompiled header. The tests of the generators compile it as users do.
set(_TROUPE_IDL_USES_PRECOMPILED ON)

# add_tests(<name> DIRECTORIES <directory>... NEEDS <component>...)
#
# Adds the tests in the directories. If a component is not part of this build, the test <name> is reported as skipped.
function(add_tests name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "DIRECTORIES;NEEDS")
  foreach(component IN LISTS arg_NEEDS)
    if(NOT TARGET troupe::${component})
      troupe_skip_test(${name} unit "it needs troupe::${component}")
      return()
    endif()
  endforeach()
  foreach(directory IN LISTS arg_DIRECTORIES)
    add_subdirectory(${directory})
  endforeach()
endfunction()

# Like add_tests, for all test programs in and below one directory.
function(add_tests_below directory)
  file(GLOB_RECURSE directories CONFIGURE_DEPENDS "${directory}/CMakeLists.txt")
  list(TRANSFORM directories REPLACE "/CMakeLists.txt$" "")
  cmake_path(GET directory FILENAME name)
  add_tests(${name} DIRECTORIES ${directories} ${ARGN})
endfunction()

add_subdirectory(support/schemas)
add_tests_below(core NEEDS testing)
add_tests_below(components/testing NEEDS testing)
add_tests_below(components/reflection NEEDS reflection)
add_tests_below(components/virtual_actors NEEDS sqlite postgres testing)
add_tests_below(components/http NEEDS http)
add_tests_below(components/monitoring NEEDS monitoring sqlite)
add_tests_below(components/gateway NEEDS gateway sqlite)
add_tests_below(components/dashboard NEEDS dashboard sqlite)
add_tests_below(components/caf NEEDS caf testing)
add_tests(python DIRECTORIES components/python NEEDS dashboard sqlite postgres testing caf)
add_tests(simulation DIRECTORIES simulation NEEDS testing)
add_tests(end_to_end
  DIRECTORIES
    tools tools/attach tools/dev/checks tools/dev/checks/layering tools/dev/setup guides examples compatibility
    end_to_end/cluster end_to_end/partition end_to_end/pods end_to_end/package end_to_end/documentation end_to_end/page
    end_to_end/interop end_to_end/kubernetes reported
  NEEDS dashboard sqlite postgres testing caf)
