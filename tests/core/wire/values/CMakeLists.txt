# Tests of the generated value types, of their codec, and of the services and stubs that use them.
add_library(troupe_test_value_schemas STATIC)
troupe_add_idl(troupe_test_value_schemas
  schemas/common.capnp schemas/depot.capnp schemas/legacy.capnp schemas/sample.capnp
  IMPORT_DIRS schemas)
target_link_libraries(troupe_test_value_schemas PUBLIC troupe_static_troupe)
troupe_skip_optimization(troupe_test_value_schemas)

troupe_add_test(values
  SOURCES
    codec_test.cpp
    format_test.cpp
    hostile_input_test.cpp
    kept_reader_test.cpp
    service_test.cpp
  LINKS troupe_test_value_schemas troupe_static_testing
  SUITES slow)

# The remaining tests run the compiler, with the options in this file.
set(options "${CMAKE_CURRENT_BINARY_DIR}/compiler_options.txt")
set(definitions "$<TARGET_PROPERTY:troupe_test_value_schemas,COMPILE_DEFINITIONS>")
set(directories "$<REMOVE_DUPLICATES:$<TARGET_PROPERTY:troupe_test_value_schemas,INCLUDE_DIRECTORIES>>")
list(TRANSFORM CMAKE_CXX_IMPLICIT_INCLUDE_DIRECTORIES REPLACE "[+]" "[+]" OUTPUT_VARIABLE system_directories)
list(JOIN system_directories "|" system_directories)
if(TROUPE_KJ_OPERATORS)
  set(first_include "-include ${TROUPE_KJ_OPERATORS}")
endif()
file(GENERATE OUTPUT "${options}" CONTENT "-std=c++20 ${first_include}
-D$<JOIN:${definitions}, -D> \"-I${PROJECT_SOURCE_DIR}/tests\"
\"-I$<JOIN:$<FILTER:${directories},EXCLUDE,^(${system_directories})$>,\" \"-I>\"\n")
set(compiler "${CMAKE_CXX_COMPILER}" "@${options}")

set(inputs "${CMAKE_CURRENT_SOURCE_DIR}/compiler")
function(add_compiler_test name)
  add_test(NAME values_${name} COMMAND ${ARGN} WORKING_DIRECTORY "${inputs}")
  troupe_configure_test(values_${name} NEEDS troupe_test_value_schemas
    ENVIRONMENT "CAPNP_INCLUDE_DIRECTORY=${CAPNP_INCLUDE_DIRECTORY}")
endfunction()

add_compiler_test(import_cycle "${inputs}/check_import_cycle.sh" "$<TARGET_FILE:capnpc-troupe>" ${compiler})
if(TARGET import-proto AND TARGET troupe_generate_topics_stubs)
  add_compiler_test(uncommitted_import
    "${inputs}/check_uncommitted_import.sh" "$<TARGET_FILE:import-proto>" "$<TARGET_FILE:capnpc-troupe>" ${compiler})
  add_dependencies(troupe_test_value_schemas import-proto troupe_generate_topics_stubs)
else()
  troupe_skip_test(values_uncommitted_import unit "it needs libprotobuf and virtual actors")
endif()

add_compiler_test(warnings ${compiler} -Wall -Wextra -Wshadow -Wconversion -Werror -fsyntax-only warnings.cpp)
# GCC does not check the result of a co_await.
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compiler_test(mistakes "${inputs}/check_mistakes.sh" ${compiler})
endif()
