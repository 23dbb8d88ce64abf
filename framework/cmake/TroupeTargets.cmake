# Build settings for Troupe's own targets (language standard, warnings, compiler cache, linker), and helper functions
# such as troupe_add_tool. Not installed.

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)

# task.hpp rejects GCC without this macro, for builds that do not use CMake. Here CheckCompiler.cmake has decided.
set(TROUPE_COMPILER_IS_CHECKED $<$<CXX_COMPILER_ID:GNU>:TROUPE_ALLOW_MISCOMPILED_CO_AWAIT>)
add_compile_definitions(${TROUPE_COMPILER_IS_CHECKED})

find_program(TROUPE_CCACHE ccache)
if(TROUPE_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  # Depend mode saves a preprocessor run on each cache miss. The sloppiness settings let ccache cache translation units
  # that use a precompiled header.
  set(CMAKE_CXX_COMPILER_LAUNCHER "${CMAKE_COMMAND}" -E env CCACHE_DEPEND=1
    CCACHE_SLOPPINESS=pch_defines,time_macros "${TROUPE_CCACHE}")
  add_compile_options($<$<CXX_COMPILER_ID:GNU>:-fpch-preprocess>
    "$<$<CXX_COMPILER_ID:Clang>:SHELL:-Xclang -fno-pch-timestamp>")
endif()

# GCC compiles large translation units faster if its garbage collector starts only at a heap size of 512 MiB.
add_compile_options($<$<CXX_COMPILER_ID:GNU>:--param=ggc-min-heapsize=524288>)

find_program(TROUPE_MOLD mold)
find_program(TROUPE_LLD ld.lld)
if(TROUPE_MOLD)
  add_link_options(-fuse-ld=mold)
elseif(TROUPE_LLD)
  add_link_options(-fuse-ld=lld)
endif()

# Ninja runs the compiler through a pipe, so colored diagnostics must be requested explicitly.
set(CMAKE_COLOR_DIAGNOSTICS ON)

# Forwards to install() if TROUPE_INSTALL is on. By default it is off when Troupe is built as a subproject.
function(troupe_install)
  if(TROUPE_INSTALL)
    install(${ARGN})
  endif()
endfunction()

function(troupe_set_warnings target)
  target_compile_options(${target} PRIVATE -Wall -Wextra -Wpedantic -Wshadow -Wconversion -Wundef
    # Designated initializers deliberately omit members that have a default.
    -Wno-missing-field-initializers
    # KJ's macros use statement expressions.
    $<$<CXX_COMPILER_ID:Clang>:-Wno-gnu-statement-expression>
    # Clang 19 warns inside the std::stable_sort of libstdc++ 12.
    $<$<CXX_COMPILER_ID:Clang>:-Wno-deprecated-declarations>
    # GCC warns about any function that takes a temporary and returns a reference.
    $<$<CXX_COMPILER_ID:GNU>:-Wno-dangling-reference>
    # GCC reports false positives for the inactive alternatives of a std::variant.
    $<$<CXX_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>
    # In a unity build, GCC treats the included source files as headers.
    $<$<AND:$<CXX_COMPILER_ID:GNU>,$<BOOL:${CMAKE_UNITY_BUILD}>>:-Wno-subobject-linkage>)
  if(TROUPE_WERROR)
    target_compile_options(${target} PRIVATE -Werror)
  endif()
endfunction()

# troupe_add_precompiled(<target> HEADERS <header>... [LINKS <target>...])
#
# Adds a precompiled header for troupe_use_precompiled. LINKS are the libraries of those headers.
function(troupe_add_precompiled target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;LINKS")
  file(CONFIGURE OUTPUT "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp" CONTENT "")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL "${CMAKE_CURRENT_BINARY_DIR}/${target}.cpp")
  target_link_libraries(${target} PRIVATE ${arg_LINKS})
  target_precompile_headers(${target} PRIVATE ${arg_HEADERS})
  troupe_set_warnings(${target})
endfunction()

# troupe_use_precompiled(<precompiled header> <target>...)
#
# A compiler accepts a precompiled header only with the same definitions and optimization level. This function therefore
# links the header's libraries, and ignores a target with another level, or one that does not exist in this build.
function(troupe_use_precompiled header)
  get_target_property(libraries ${header} LINK_LIBRARIES)
  _troupe_optimization_of(${header} header_level)
  foreach(target IN LISTS ARGN)
    if(TARGET ${target})
      _troupe_optimization_of(${target} level)
      if(level STREQUAL header_level)
        target_link_libraries(${target} PRIVATE ${libraries})
        target_precompile_headers(${target} REUSE_FROM ${header})
      endif()
    endif()
  endforeach()
endfunction()

function(_troupe_optimization_of target result)
  get_target_property(options ${target} COMPILE_OPTIONS)
  string(REGEX MATCH "-O[0-3]" level "${options} ${CMAKE_CXX_FLAGS_RELWITHDEBINFO}")
  set(${result} "${level}" PARENT_SCOPE)
endfunction()

# troupe_optimize_lightly(<target>...)
#
# Uses -O1 instead of -O2, to reduce the compile time of code that is not performance-critical. Does nothing if the
# build already uses a lower level, and ignores a target that does not exist in this build.
function(troupe_optimize_lightly)
  foreach(target IN LISTS ARGN)
    if(TARGET ${target} AND CMAKE_CXX_FLAGS_RELWITHDEBINFO MATCHES "-O[23]")
      target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O1>)
    endif()
  endforeach()
endfunction()

# troupe_optimize_fully(<target>...)
#
# Uses -O3 instead of -O2, and lets GCC inline larger functions. Does nothing if the build uses a lower level.
function(troupe_optimize_fully)
  if(NOT CMAKE_CXX_FLAGS_RELWITHDEBINFO MATCHES "-O[23]")
    return()
  endif()
  set(gcc_options --param=max-inline-insns-auto=500 --param=max-inline-insns-single=500 --param=inline-unit-growth=200)
  foreach(target IN LISTS ARGN)
    target_compile_options(${target} PRIVATE $<$<CONFIG:RelWithDebInfo>:-O3> "$<$<CXX_COMPILER_ID:GNU>:${gcc_options}>")
  endforeach()
endfunction()

# troupe_add_tool(<executable> SOURCES <file>... [LINKS <target>...])
#
# Adds an executable in <build>/bin, compiled with the project's warnings.
function(troupe_add_tool name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "SOURCES;LINKS")
  add_executable(${name} ${arg_SOURCES})
  target_link_libraries(${name} PRIVATE ${arg_LINKS})
  troupe_set_warnings(${name})
endfunction()

# troupe_skip_optimization(<target>...)
#
# Compiles the targets as fast as possible, for code whose speed does not matter. GCC's sanitizer builds keep their
# level, because it takes longer to instrument unoptimized code.
function(troupe_skip_optimization)
  foreach(target IN LISTS ARGN)
    if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" OR NOT CMAKE_CXX_FLAGS MATCHES "-fsanitize")
      target_compile_options(${target} PRIVATE -O0)
    endif()
  endforeach()
endfunction()
