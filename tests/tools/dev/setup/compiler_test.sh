#!/usr/bin/env bash
# Checks that a project gets Clang if it names no compiler, and that it does not configure with a faulty one.
set -euo pipefail
modules=$TROUPE_SOURCE_DIR/framework/cmake
flag=TROUPE_ALLOW_MISCOMPILED_CO_AWAIT
unset CXX CXXFLAGS "$flag"
gcc=$(command -v g++) && clang=$(command -v clang++-19) || { echo "skipped: it needs GCC and Clang 19"; exit 77; }

project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
cd "$project"
fail() { cat errors; echo "FAILED: $*"; exit 1; }
configure() { cmake -G Ninja -B "$@" >/dev/null 2>errors; }
has_error() { [[ $(tr -s ' \n' ' ' <errors) == *"$1"* ]]; }
is_refused() { ! configure "$@" && has_error "-D$flag=ON"; }

# add_compiler NAME COMMAND...
add_compiler() { printf '#!/bin/sh\nexec %s "$@"\n' "${*:2}" >"bin/$1" && chmod +x "bin/$1"; }

# expect_choice NAME REASON: checks which of the compilers in bin is chosen.
expect_choice() {
  PATH=$project/bin "$(command -v cmake)" -P choose.cmake 2>errors && [ "$(<errors)" = "$1" ] || fail "$2"
}

mkdir bin
ln -s "$(command -v as)" "$(command -v ld)" bin
printf '%s\n' 'cmake_minimum_required(VERSION 3.25)' "include(\"$modules/ChooseCompiler.cmake\")" \
  'get_filename_component(name "${CMAKE_CXX_COMPILER}" NAME)' 'message("${name}")' >choose.cmake

add_compiler c++ "$gcc" -U__GNUC__ -D__GNUC__=12
add_compiler g++-15 "$clang"
expect_choice g++-15 "GCC 12 was preferred to a later version"
add_compiler c++ "$clang"
add_compiler clang++ "$clang" -U__clang_major__ -D__clang_major__=18
add_compiler clang++-19 "$clang" -nostdinc++
expect_choice c++ "an old Clang, or one without a standard library, was chosen"
add_compiler clang++-22 "$clang"
expect_choice clang++-22 "the system's default was preferred to Clang"
add_compiler clang++ "$clang"
expect_choice clang++ "a Clang without a version in its name was not found"
CXX=g++ expect_choice '' "the compiler that the user named was replaced"

# Every GCC has the fault, so the installed one can stand in for any version.
cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 3.25)
include("$modules/ChooseCompiler.cmake")
project(user CXX)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  set(CMAKE_CXX_COMPILER_VERSION 14)
endif()
if(version)
  set(CMAKE_CXX_COMPILER_VERSION \${version})
endif()
if(embeds_troupe)
  add_subdirectory("$TROUPE_SOURCE_DIR" troupe)
else()
  include("$modules/CheckCompiler.cmake")
endif()
END

configure chosen && [ ! -s errors ] || fail "the chosen compiler was not accepted silently"

export CXX=$gcc
is_refused build -DCMAKE_PREFIX_PATH='/my prefix' || fail "a compiler that miscompiles co_await was accepted"
is_refused build || fail "a second run accepted it"
! configure build -Dversion=12 -D$flag=ON && has_error 'needs GCC 13' || fail "the flag made GCC 12 acceptable"
configure build -Uversion && [ ! -s errors ] || fail "the flag was ignored"
is_refused build -U$flag || fail "a cached result of the test was accepted without the flag"
(export "$flag=ON" && configure build) || fail "the environment variable was ignored"
configure build || fail "the environment variable was not remembered"
is_refused build -D$flag=OFF -Dembeds_troupe=ON || fail "a project that embeds Troupe was not checked"
eval "$(grep 'cmake --fresh' errors)" >/dev/null || fail "the command in the error message does not work"
grep -q 'CMAKE_PREFIX_PATH.*=/my prefix$' build/CMakeCache.txt || fail "that command lost the prefix path"

is_refused cross -DCMAKE_SYSTEM_NAME=Linux && has_error 'toolchain file' || fail "GCC was accepted as a cross compiler"
CXX=$clang configure emulated -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_CROSSCOMPILING_EMULATOR=false ||
  fail "a broken emulator was taken for a fault of Clang"

for form in await_in_branch await_chosen_branch; do
  sed "/^  await_.*(true);/{/$form/!d}" "$modules/conditional_co_await.cpp" | "$gcc" -std=c++20 -x c++ - -o "$form"
  ! "./$form" || fail "the test program misses the fault in $form"
done
